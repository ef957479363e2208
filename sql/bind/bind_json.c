/* Binds the constructors of SQL/JSON, and IS JSON. */
#include "sql/bind/bind_json.h"

#include "cluster/feature.h"
#include "expr/domain.h"
#include "sql/bind/breathe.h"
#include "sql/bind/stored.h"
#include "sql/bind/user_cast.h"
#include "sql/bind/value.h"
#include "sql/routine/call.h"

#define FN_CONVERT_FROM 1714u
#define FN_CONVERT_TO   1717u

static bool
is_string(uint32_t type)
{
	return ex_type(type)->category == 'S';
}

static bool
is_json(uint32_t type)
{
	return type == EX_JSON || type == EX_JSONB;
}

bool
sql_json_reads_settings(uint32_t from, uint32_t to)
{
	const struct ex_func *cast;

	from = ex_type_elem(from) ? ex_type_elem(from) : from;
	to = ex_type_elem(to) ? ex_type_elem(to) : to;
	/* JSON has dates and times in ISO 8601, whatever DateStyle is. */
	if (from == EX_DATE || from == EX_TIMESTAMP || from == EX_TIME ||
	    from == EX_TIMETZ)
		return false;
	return ex_type_is_record(from) || ex_type_is_record(to) ||
	       (ex_find_cast(from, to, EX_EXPLICIT, &cast) && cast &&
		   cast->volatility != EX_IMMUTABLE);
}

/* Calls convert_from or convert_to. */
static struct err *
recode(struct sql_bind *b, uint32_t func, const char *encoding, struct expr **e)
{
	struct expr *args[] = {
	    *e, ex_const(b->arena,
		    val_str(EX_NAME, str_c(encoding ? encoding : "UTF8")))};

	return sql_make_call(b, ex_func(func), args, 2, (*e)->position, e);
}

static struct err *
cannot_cast(struct arena *a, const struct expr *e, uint32_t type)
{
	return err_at(
	    ERR(a, ERRCODE_CANNOT_COERCE, "cannot cast type %s to %s",
		ex_type_format(a, e->type, -1), ex_type_format(a, type, -1)),
	    sql_leftmost(e));
}

/* ---- input and output ---- */

struct err *
sql_json_value(struct sql_json_call *x, uint32_t i, uint32_t type)
{
	struct sql_json_format f =
	    x->j->formats ? x->j->formats[i] : (struct sql_json_format){0};
	bool implied =
	    x->j->kind == SQL_JSON_PARSE || x->j->kind == SQL_JSON_SERIALIZE;
	struct expr **e = &x->args[i];
	struct arena *a = x->b->arena;

	TRY(sql_bind_breathe(x->b, i));
	TRY(sql_settle_text(x->b, *e, e));
	if (f.encoding && (*e)->type != EX_BYTEA)
		return err_at(ERR(a, ERRCODE_DATATYPE_MISMATCH,
				  "JSON ENCODING clause is only allowed for "
				  "bytea input type"),
		    f.position);
	if (!type && (is_json((*e)->type) || (!f.given && !implied)))
		return NULL;
	if (!type && (*e)->type != EX_BYTEA && !is_string((*e)->type))
		return err_at(ERR(a, ERRCODE_DATATYPE_MISMATCH,
				  "cannot use non-string types with %s FORMAT "
				  "JSON clause",
				  f.given ? "explicit" : "implicit"),
		    f.given ? f.position : sql_leftmost(*e));
	if ((*e)->type == EX_BYTEA && (f.given || implied))
		TRY(recode(x->b, FN_CONVERT_FROM, f.encoding, e));
	type = type ? type : EX_JSON;
	if (!sql_can_cast(x->b->env, (*e)->type, type, EX_EXPLICIT))
		return cannot_cast(a, *e, type);
	return sql_coerce(x->b, *e, type, -1, EX_EXPLICIT, e);
}

struct err *
sql_json_returning(struct sql_json_call *x, const struct sql_json *j,
    uint32_t otherwise, struct sql_declared *out)
{
	const char *encoding = j->returning.encoding, *refusal = NULL;
	struct arena *a = x->b->arena;
	struct err *e;

	*out = (struct sql_declared){.type = otherwise, .typmod = -1};
	if (!j->type)
		return NULL;
	if (j->type->setof)
		return ERR(a, ERRCODE_FEATURE_NOT_SUPPORTED,
		    "returning SETOF types is not supported in SQL/JSON "
		    "functions");
	TRY(sql_type_find(a, x->b->env, j->type, out));
	if (ex_type(out->type)->category == 'P' || out->type == EX_UNKNOWN)
		return ERR(a, ERRCODE_FEATURE_NOT_SUPPORTED,
		    "returning pseudo-types is not supported in SQL/JSON "
		    "functions");
	x->b->calls_routines |= sql_type_calls_routines(
	    x->b->env->catalog, out->domain ? out->domain : out->type);
	if (j->kind == SQL_JSON_QUERY && j->returning.given &&
	    out->type != EX_BYTEA && !is_json(out->type) &&
	    !is_string(out->type))
		refusal = "cannot use JSON format with non-string output types";
	else if (encoding && out->type != EX_BYTEA)
		refusal = "cannot set JSON encoding for non-bytea output types";
	else if (encoding && strcmp(encoding, "UTF8") != 0)
		refusal = "unsupported JSON encoding";
	if (!refusal)
		return NULL;
	e = err_at(ERR(a, ERRCODE_FEATURE_NOT_SUPPORTED, "%s", refusal),
	    j->returning.position);
	return out->type == EX_BYTEA
		   ? err_hint(e, "Only UTF8 JSON encoding is supported.")
		   : e;
}

/* Converts the json or jsonb that a constructor has made. */
static struct err *
deliver(struct sql_bind *b, struct sql_declared to, struct expr **e)
{
	if (to.type == EX_BYTEA) {
		TRY(sql_coerce(b, *e, EX_TEXT, -1, EX_EXPLICIT, e));
		TRY(recode(b, FN_CONVERT_TO, NULL, e));
	}
	if (!sql_can_cast(b->env, (*e)->type, to.type, EX_ASSIGNMENT))
		return cannot_cast(
		    b->arena, *e, to.domain ? to.domain : to.type);
	TRY(sql_coerce(b, *e, to.type, to.typmod, EX_ASSIGNMENT, e));
	if (to.domain)
		*e = ex_domain_cast(b->arena, *e, to.domain);
	return NULL;
}

/* Argument i of a constructor. A user's scalar type may have a function that
 * casts it to json. */
static struct err *
bind_member(struct sql_json_call *x, uint32_t i)
{
	const struct cl_cast *k;
	uint32_t type;

	TRY(sql_json_value(x, i, 0));
	type = x->args[i]->type;
	if (ex_type_kind(type) == EX_KIND_BUILTIN || ex_type_elem(type) ||
	    ex_type_is_record(type))
		return NULL;
	k = sql_user_cast(x->b->env, type, EX_JSON, EX_EXPLICIT);
	return k && k->method == 'f' ? sql_coerce(x->b, x->args[i], EX_JSON, -1,
					   EX_EXPLICIT, &x->args[i])
				     : NULL;
}

/* ---- objects and arrays ---- */

static struct err *
bind_aggregate(struct sql_json_call *x, uint32_t type, struct expr **out)
{
	struct sql_call call = *x->e->u.call;
	struct sql_expr e = *x->e;

	call.json = NULL;
	call.name.schema = "pg_catalog";
	call.name.name = arena_printf(x->b->arena, "%s%s_agg%s%s",
	    type == EX_JSONB ? "jsonb" : "json",
	    x->j->kind == SQL_JSON_OBJECTAGG ? "_object" : "",
	    x->j->options & EX_JSON_UNIQUE_KEYS ? "_unique" : "",
	    x->j->options & EX_JSON_ABSENT_ON_NULL ? "_strict" : "");
	e.u.call = &call;
	return sql_bind_aggregate(x->c, &e, x->args, e.n_args, out);
}

static struct err *
bind_container(struct sql_json_call *x, struct expr **out)
{
	const struct sql_json *j = x->j;
	uint32_t n = x->e->n_args, type = EX_JSON;
	struct expr **args = NEW_N(x->b->arena, struct expr *, n + 1);
	struct sql_declared to;
	bool stable = false;

	args[0] = ex_const(x->b->arena, val_int(EX_INT4, j->options));
	for (uint32_t i = 0; i < n; i++) {
		TRY(bind_member(x, i));
		args[i + 1] = x->args[i];
		type = x->args[i]->type == EX_JSONB ? EX_JSONB : type;
		stable |= sql_json_reads_settings(x->args[i]->type, EX_TEXT);
	}
	TRY(sql_json_returning(x, j, type, &to));
	type = to.type == EX_JSONB ? EX_JSONB : EX_JSON;
	if (j->kind == SQL_JSON_OBJECTAGG || j->kind == SQL_JSON_ARRAYAGG)
		TRY(bind_aggregate(x, type, out));
	else
		*out = sql_call_of(x->b,
		    (j->kind == SQL_JSON_OBJECT ? EX_FN_JSON_OBJECT
						: EX_FN_JSON_ARRAY) +
			(uint32_t)stable,
		    type, args, n + 1, x->e->position);
	return deliver(x->b, to, out);
}

/* ---- the others ---- */

/* The text that IS JSON or WITH UNIQUE KEYS tests. */
static struct err *
text_of(struct sql_json_call *x, struct expr **out)
{
	const struct sql_json_format *f = x->j->formats;
	uint32_t type = x->args[0]->type;

	*out = x->args[0];
	if (type == EX_BYTEA)
		return recode(x->b, FN_CONVERT_FROM, f->encoding, out);
	if (f->encoding)
		return err_at(ERR(x->b->arena, ERRCODE_FEATURE_NOT_SUPPORTED,
				  "cannot use JSON FORMAT ENCODING clause for "
				  "non-bytea input types"),
		    f->position);
	if (type == EX_UNKNOWN || is_string(type) ||
	    (is_json(type) && x->j->kind == SQL_JSON_IS))
		return sql_coerce(x->b, *out, EX_TEXT, -1, EX_EXPLICIT, out);
	if (x->j->kind == SQL_JSON_IS)
		return ERR(x->b->arena, ERRCODE_DATATYPE_MISMATCH,
		    "cannot use type %s in IS JSON predicate",
		    ex_type_format(x->b->arena, type, -1));
	return err_at(
	    ERR(x->b->arena, ERRCODE_DATATYPE_MISMATCH,
		"cannot use non-string types with WITH UNIQUE KEYS clause"),
	    x->e->position);
}

static struct err *
bind_test(struct sql_json_call *x, struct expr **out)
{
	bool predicate = x->j->kind == SQL_JSON_IS;
	struct expr *args[] = {
	    NULL, ex_const(x->b->arena, val_int(EX_INT4, x->j->options))};

	TRY(text_of(x, &args[0]));
	return sql_make_call(x->b,
	    ex_func(predicate ? EX_FN_JSON_IS : EX_FN_JSON_UNIQUE), args,
	    predicate ? 2 : 1, x->e->position, out);
}

static struct err *
bind_serialize(struct sql_json_call *x, struct expr **out)
{
	struct arena *a = x->b->arena;
	struct sql_declared to;

	TRY(sql_json_value(x, 0, 0));
	TRY(sql_json_returning(x, x->j, EX_TEXT, &to));
	if (to.type != EX_BYTEA && !is_string(to.type))
		return err_hint(ERR(a, ERRCODE_DATATYPE_MISMATCH,
				    "cannot use type %s in RETURNING clause of "
				    "JSON_SERIALIZE()",
				    ex_type_format(a, to.type, -1)),
		    "Try returning a string type or bytea.");
	*out = x->args[0];
	return deliver(x->b, to, out);
}

static struct err *
bind_construct(struct sql_json_call *x, struct expr **out)
{
	switch (x->j->kind) {
	case SQL_JSON_PARSE:
		if (x->j->options)
			return bind_test(x, out);
		TRY(sql_json_value(x, 0, EX_JSON));
		*out = x->args[0];
		return NULL;
	case SQL_JSON_SCALAR:
		TRY(bind_member(x, 0));
		return sql_make_call(x->b,
		    ex_func(
			EX_FN_JSON_SCALAR + (uint32_t)sql_json_reads_settings(
						x->args[0]->type, EX_TEXT)),
		    x->args, 1, x->e->position, out);
	case SQL_JSON_SERIALIZE:
		return bind_serialize(x, out);
	case SQL_JSON_IS:
		return bind_test(x, out);
	default:
		return x->j->kind < SQL_JSON_EXISTS
			   ? bind_container(x, out)
			   : sql_bind_json_path(x, out);
	}
}

struct err *
sql_bind_json(struct sql_ectx *c, const struct sql_expr *e, struct expr **args,
    struct expr **out)
{
	struct sql_json_call x = {c, c->b, e, sql_json_of(e), args};

	if (x.j->kind != SQL_JSON_OBJECTAGG && x.j->kind != SQL_JSON_ARRAYAGG)
		TRY(sql_check_plain_call(c, e));
	TRY(sql_stored_need_level(
	    c->b->arena, c->b->env, CL_FEATURE_GRAMMAR_17, e->position));
	return bind_construct(&x, out);
}
