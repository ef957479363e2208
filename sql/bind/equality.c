#include "sql/bind/equality.h"

#include "cluster/catalog_kind.h"
#include "expr/record/record.h"
#include "expr/text/collated_search.h"
#include "expr/text/collation.h"
#include "expr/text/equality.h"
#include "sql/bind/stored.h"
#include "sql/bind/text_object.h"
#include "sql/bind/user_type.h"
#include "sql/bind/version.h"

static struct err *
unsupported(struct sql_bind *b, const char *what)
{
	return ERR(b->arena, ERRCODE_FEATURE_NOT_SUPPORTED,
	    "nondeterministic collations are not supported for %s", what);
}

static struct str
locale_of(struct sql_bind *b, uint32_t collation)
{
	return sql_equality_locale(b->arena, b->env->catalog, collation);
}

/* ---- keys ---- */

bool
sql_needs_equality_key(struct sql_bind *b, const struct expr *e)
{
	if (e->collation.id)
		return !ex_collation_is_deterministic(e->collation.id) ||
		       !ex_collation_is_deterministic(e->collation.rival);
	return !ex_collation_is_deterministic(sql_field_collation(b, e));
}

static struct err *
unsupported_record(struct sql_bind *b)
{
	return err_hint(unsupported(b, "fields of nested or anonymous records"),
	    "Compare or group by the individual fields.");
}

static struct err *
composite_key(struct sql_bind *b, struct expr **e)
{
	const struct cl_object *o =
	    sql_type_object(b->env->catalog, (*e)->type);
	const struct cl_column *c;
	uint32_t n, field = 0;

	if (!o || ex_type_elem((*e)->type))
		return unsupported_record(b);
	for (c = cl_object_columns(o, &n); n; c++, n--) {
		struct str locale = locale_of(b, c->collation);
		struct expr *args[3] = {*e};

		if (!sql_column_visible(c))
			continue;
		if (sql_needs_equality_key(b, &(struct expr){.type = c->type}))
			return unsupported_record(b);
		args[1] = ex_const(b->arena, val_int(EX_INT4, field++));
		args[2] = ex_const(b->arena, val_str(EX_TEXT, locale));
		if (locale.len)
			*e = sql_call_of(b, EX_FN_FIELD_KEY, (*e)->type, args,
			    3, (*e)->position);
	}
	return NULL;
}

struct err *
sql_equality_key(struct sql_bind *b, struct expr **e)
{
	const struct expr *row = *e;

	if (!sql_needs_equality_key(b, *e))
		return NULL;
	if ((*e)->collation.id)
		return sql_equality_keys(b, e, 1);
	if (row->type != EX_RECORD || row->node != EX_CALL ||
	    (row->u.func->id != EX_FN_ROW &&
		row->u.func->id != EX_FN_NAMED_ROW))
		return composite_key(b, e);
	TRY(sql_check_stack(b->arena, row->position));
	*e = sql_call_of(
	    b, EX_FN_ROW, EX_RECORD, row->args, row->n_args, row->position);
	for (uint32_t i = 0; i < row->n_args; i++)
		TRY(sql_equality_key(b, &(*e)->args[i]));
	return NULL;
}

struct err *
sql_equality_keys(struct sql_bind *b, struct expr **es, uint32_t n)
{
	struct ex_collation c;
	struct str locale;

	TRY(sql_common_collation(b, es, n, &c));
	TRY(sql_collation_determined(b, c, "string comparison"));
	locale = locale_of(b, c.id);
	for (uint32_t i = 0; locale.len && i < n; i++)
		es[i] = ex_equality_key_of(b->arena, es[i], locale);
	return NULL;
}

struct err *
sql_check_key_fields(struct arena *a, const struct cl_catalog *c, uint32_t type)
{
	struct sql_bind b = {
	    .arena = a, .env = &(struct sql_env){.catalog = c}};

	return sql_needs_equality_key(&b, &(struct expr){.type = type})
		   ? unsupported(&b, "fields of indexed records")
		   : NULL;
}

/* ---- calls ---- */

static const struct {
	const char *operations, *description;
} refused[] = {
    {"~~, !~~, like, notlike", "LIKE"},
    {"~~*, !~~*", "ILIKE"},
    {"^@, starts_with, strpos, position, replace, split_part, string_to_array, "
     "string_to_table",
	"substring searches"},
    {"array_remove, array_replace", "array_remove and array_replace"},
};

/* Since version 18, these compare substrings by the collation. */
static const struct {
	const char *operations;
	uint32_t func;
} searches[] = {
    {"~~, like", EX_FN_COLLATED_LIKE},
    {"!~~, notlike", EX_FN_COLLATED_NOT_LIKE},
    {"strpos, position", EX_FN_COLLATED_POSITION},
    {"replace", EX_FN_COLLATED_REPLACE},
    {"split_part", EX_FN_COLLATED_SPLIT_PART},
};

static struct err *
search_by_collation(struct sql_bind *b, uint32_t func, struct expr *call)
{
	struct expr **args = NEW_N(b->arena, struct expr *, call->n_args + 1);
	struct ex_collation c;

	TRY(sql_common_collation(b, call->args, call->n_args, &c));
	memcpy(args, call->args, call->n_args * sizeof *args);
	args[call->n_args++] =
	    ex_const(b->arena, val_str(EX_TEXT, locale_of(b, c.id)));
	call->args = args;
	call->u.func = ex_func(func);
	return NULL;
}

static struct err *
compare_records(struct sql_bind *b, struct expr *call)
{
	if (call->args[0]->type != call->args[1]->type)
		return unsupported_record(b);
	TRY(composite_key(b, &call->args[0]));
	return composite_key(b, &call->args[1]);
}

struct err *
sql_equality_call(struct sql_bind *b, const char *op, struct expr *call)
{
	struct expr **args = call->args;
	bool compares = sql_name_listed(op, "=, <>, <, <=, >, >=");
	uint32_t type;

	for (size_t i = 0; i < sizeof searches / sizeof *searches; i++)
		if (sql_name_listed(op, searches[i].operations) &&
		    !call->u.func->stored && args[0]->type == EX_TEXT &&
		    sql_rules_version(b->env) >= 18)
			return search_by_collation(b, searches[i].func, call);
	for (size_t i = 0; i < sizeof refused / sizeof *refused; i++)
		if (sql_name_listed(op, refused[i].operations))
			return unsupported(b, refused[i].description);
	if (ex_unicode_variant(call->u.func))
		return unsupported(b, "regular expressions");
	if (sql_name_listed(op, "hashtext, hashtextextended"))
		return sql_equality_key(b, args);
	if (call->n_args < 2 ||
	    (!compares &&
		!sql_name_listed(op, "@>, <@, &&, array_position, "
				     "array_positions, width_bucket")))
		return NULL;
	type = args[0]->type;
	if (!ex_type_is_collatable(type))
		return compare_records(b, call);
	TRY(sql_equality_keys(b, args, 2));
	if (compares && !ex_type_elem(type))
		return ex_find_op(
		    b->arena, str_c(op), EX_TEXT, EX_TEXT, &call->u.func);
	/* The key of a single element is text, whatever the array's type is. */
	for (uint32_t i = 0; i < 2 && args[0]->type != args[1]->type; i++)
		if (ex_type_elem(args[i]->type))
			TRY(sql_coerce(b, args[i], EX_TEXT_ARRAY, -1,
			    EX_EXPLICIT, &args[i]));
	return NULL;
}

/* ---- keyed values ---- */

/* A query that is bound only to be printed keeps its written form. */
bool
sql_groups_by_key(struct sql_bind *b, const struct expr *e)
{
	return sql_needs_equality_key(b, e) &&
	       !(b->env->stored && b->env->stored->trace);
}

struct err *
sql_keyed(struct sql_bind *b, struct expr **e)
{
	struct sql_shared shared = {0};
	struct expr *pair[2];

	pair[0] = pair[1] =
	    sql_expr_volatile(*e) ? sql_share(b, &shared, *e) : *e;
	TRY(sql_equality_key(b, &pair[0]));
	*e = sql_with_shared(b, &shared,
	    sql_call_of(b, EX_FN_KEYED, EX_KEYED, pair, 2, (*e)->position));
	return NULL;
}

struct expr *
sql_keyed_column(struct sql_bind *b, uint32_t column, const struct expr *like)
{
	struct expr *e = sql_column_for(b->arena, 0, like);

	e->node = EX_CALL;
	e->u.func = ex_func(EX_FN_KEYED_VALUE);
	e->n_args = 1;
	e->args = NEW(b->arena, struct expr *);
	e->args[0] = ex_column(b->arena, column, EX_KEYED, -1);
	return e;
}

struct keying {
	struct sql_bind *b;
	uint32_t column;
};

static struct err *
read_keyed(struct expr *e, void *arg, struct expr **out)
{
	const struct keying *k = arg;

	*out = e->node == EX_COLUMN && e->u.col == k->column
		   ? sql_keyed_column(k->b, k->column, e)
		   : NULL;
	return NULL;
}

/* Makes column i of a set operation keyed, in each of its branches. */
static struct err *
key_branches(struct sql_bind *b, struct sql_query *q, uint32_t i)
{
	struct sql_rewrite how = {
	    .before = read_keyed, .arg = &(struct keying){b, i}};

	if (q->setop->recursion)
		return err_hint(unsupported(b, "a recursive UNION"),
		    "Use UNION ALL, or COLLATE \"C\".");
	for (uint32_t k = 0; k < q->setop->n; k++) {
		struct sql_query **branch = &q->setop->branches[k];
		struct expr **e;

		if (!sql_query_is_simple(*branch))
			TRY(sql_wrap_query(b, branch));
		e = &(*branch)->outs[i].expr;
		*e = sql_with_collation(b, *e, q->outs[i].expr->collation);
		TRY(sql_keyed(b, e));
	}
	q->outs[i].expr = ex_column(b->arena, i, EX_KEYED, -1);
	for (uint32_t k = q->n_visible; k < q->n_outs; k++)
		TRY(sql_expr_rewrite(
		    b->arena, q->outs[k].expr, &how, &q->outs[k].expr));
	return NULL;
}

struct err *
sql_key_query(struct sql_bind *b, struct sql_query **query)
{
	struct sql_query *q = *query;
	struct sql_out *written = NULL;

	if (q->setop ? q->kind == SQL_SELECT_UNION && q->setop->all
		     : !q->distinct)
		return NULL;
	for (uint32_t i = 0; i < q->n_visible; i++) {
		if (!sql_groups_by_key(b, q->outs[i].expr))
			continue;
		if (!written)
			written = arena_dup(
			    b->arena, q->outs, q->n_visible * sizeof *written);
		TRY(q->setop ? key_branches(b, q, i)
			     : sql_keyed(b, &q->outs[i].expr));
	}
	if (!written)
		return NULL;
	TRY(sql_wrap_query(b, query));
	for (uint32_t i = 0; i < q->n_visible; i++) {
		struct expr *column = (*query)->outs[i].expr;

		written[i].expr =
		    column->type == written[i].expr->type
			? column
			: sql_keyed_column(b, column->u.col, written[i].expr);
		(*query)->outs[i] = written[i];
	}
	return NULL;
}
