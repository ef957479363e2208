/* Types of parameters, and coercions that may settle them. */
#include "expr/corrected.h"
#include "expr/domain.h"
#include "expr/text/collation.h"
#include "sql/bind/breathe.h"
#include "sql/bind/collate.h"
#include "sql/bind/domain_input.h"
#include "sql/bind/literal.h"
#include "sql/bind/locale.h"
#include "sql/bind/user_cast.h"
#include "sql/routine/domains.h"
#include "sql/routine/inline_set.h"
#include "sql/routine/literal_input.h"
#include "sql/routine/resolve.h"

struct err *
sql_param_ref(struct sql_bind *b, const struct sql_expr *e, struct expr **out)
{
	const struct expr *inlined = b->env->body ? b->env->body->call : NULL;
	uint32_t n = e->u.param;
	struct sql_param *p;
	struct expr *x;

	if (n == 0 || n > (inlined ? inlined->n_args : b->n_params))
		return err_at(ERR(b->arena, ERRCODE_UNDEFINED_PARAMETER,
				  "there is no parameter $%u", n),
		    e->position);
	if (inlined) {
		*out = sql_inlined_argument(b, n);
		return NULL;
	}
	p = &b->params[n - 1];
	x = NEW(b->arena, struct expr);
	x->node = EX_PARAM;
	x->u.param = n;
	x->type = p->type ? p->type : EX_UNKNOWN;
	x->typmod = -1;
	x->position = e->position;
	if (b->env->body && ex_type_is_collatable(x->type))
		x->collation.id = b->env->body->callable->collation;
	*out = p->domain ? ex_domain_cast(b->arena, x, p->domain) : x;
	if (p->domain && !x->collation.id)
		(*out)->collation = sql_declared_collation(b, p->domain, NULL);
	else if (p->domain &&
		 sql_routine_is_exact(b->env->body->callable->routine))
		(*out)->collation = x->collation;
	if (x->collation.id == SQL_FORCED_DEFAULT)
		x->collation = (*out)->collation =
		    sql_collation_unpack(SQL_FORCED_DEFAULT);
	return NULL;
}

/* The node is private to its place in the tree, so it may be changed. */
static struct err *
settle_param(struct sql_bind *b, struct expr *e, uint32_t type)
{
	struct sql_param *p = &b->params[e->u.param - 1];

	if (!p->type) {
		p->type = type;
	} else if (p->type != type) {
		struct err *r = ERR(b->arena, ERRCODE_AMBIGUOUS_PARAMETER,
		    "inconsistent types deduced for parameter $%u", e->u.param);

		err_detail(r, "%s versus %s",
		    ex_type_format(b->arena, p->type, -1),
		    ex_type_format(b->arena, type, -1));
		return err_at(r, e->position);
	}
	e->type = type;
	return NULL;
}

struct err *
sql_coerce(struct sql_bind *b, struct expr *e, uint32_t type, int32_t typmod,
    enum ex_coercion c, struct expr **out)
{
	struct expr *cast = e;
	struct err *r;

	if (e->node == EX_PARAM && e->type == EX_UNKNOWN &&
	    e->u.param <= b->n_params && type != EX_UNKNOWN && type != EX_ANY &&
	    !ex_type_is_polymorphic(type))
		TRY(settle_param(b, e, type));
	if (sql_is_row(e) && type != EX_RECORD && ex_type_is_record(type))
		return sql_coerce_row(b, e, type, c, out);
	r = sql_apply_user_cast(b, &cast, type, typmod, c);
	if (!r)
		r = sql_literal_coerce(b, cast, type, typmod, c, out);
	if (r)
		return err_at(r, e->position);
	ex_correct_call(b->env->catalog, *out);
	if (b->literals)
		sql_literal_note(b, e, *out);
	*out = sql_with_collation(b, *out, e->collation);
	return NULL;
}

struct err *
sql_coerce_bool(
    struct sql_bind *b, struct expr *e, const char *what, struct expr **out)
{
	if (b->calls_routines &&
	    (strcmp(what, "WHERE") == 0 || strcmp(what, "POLICY") == 0))
		sql_routines_in_condition(e, 0);
	if (e->type == EX_BOOL || e->type == EX_UNKNOWN ||
	    sql_can_cast(b->env, e->type, EX_BOOL, EX_ASSIGNMENT))
		return sql_coerce(b, e, EX_BOOL, -1, EX_ASSIGNMENT, out);
	return err_at(ERR(b->arena, ERRCODE_DATATYPE_MISMATCH,
			  "argument of %s must be type boolean, not type %s",
			  what, ex_type_format(b->arena, e->type, -1)),
	    sql_leftmost(e));
}

struct err *
sql_settle_text(struct sql_bind *b, struct expr *e, struct expr **out)
{
	*out = e;
	if (e->type != EX_UNKNOWN)
		return NULL;
	return sql_coerce(b, e, EX_TEXT, -1, EX_IMPLICIT, out);
}

struct err *
sql_common(struct sql_bind *b, struct expr **es, uint32_t n,
    const char *context, uint32_t *type)
{
	uint32_t *types = NEW_N(b->arena, uint32_t, n), array;
	struct err *r;

	sql_domain_operands(b, es, n);
	*type = EX_TEXT;
	for (uint32_t i = 0; i < n; i++)
		types[i] = es[i]->type;
	r = ex_common_type_by(
	    b->arena, sql_user_casts(b->env), types, n, context, type);
	if (r) {
		/* PostgreSQL points at the first that does not fit. */
		for (uint32_t i = 1; i < n; i++) {
			uint32_t t;

			if (ex_common_type_by(b->arena, sql_user_casts(b->env),
				types, i + 1, context, &t))
				return err_at(r, sql_leftmost(es[i]));
		}
		return r;
	}
	array = sql_leading_array(b, es, n, *type);
	for (uint32_t i = 0; i < n; i++) {
		TRY(sql_bind_breathe(b, i));
		TRY(sql_coerce(b, es[i], *type, -1, EX_IMPLICIT, &es[i]));
		if (array)
			TRY(sql_to_domain_array(b, array, &es[i]));
	}
	return NULL;
}

struct err *
sql_params_settle(struct sql_bind *b)
{
	for (uint32_t i = 0; i < b->n_params; i++) {
		if (b->params[i].type)
			continue;
		/* PostgreSQL gives no position here. */
		return ERR(b->arena, ERRCODE_INDETERMINATE_DATATYPE,
		    "could not determine data type of parameter $%u", i + 1);
	}
	return NULL;
}
