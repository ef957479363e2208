/* JSON_EXISTS, JSON_QUERY and JSON_VALUE: from the items that a path finds to a
 * value of an SQL type. */
#include "expr/domain.h"
#include "expr/func_int.h"
#include "expr/input.h"
#include "expr/input_error.h"
#include "expr/json/json_int.h"
#include "expr/json/jsonb.h"
#include "expr/json/jsonpath.h"
#include "expr/json/sql_json.h"

enum { DOCUMENT, PATH, OPTIONS, TYPMOD, DOMAIN };

/* Bounds the recursion through defaults that have defaults of their own. */
#define INNER_CALLS_MAX 8u

/* ---- variables ---- */

static struct err *
item_of(const struct ex_ctx *ctx, struct val v, struct jp_item *out)
{
	struct ex_env env = *ex_env_of(ctx);
	struct ex_ctx in_utc = *ctx;
	struct str text;
	struct buf b;

	/* A path sees a timestamptz in UTC, whatever the session's zone. */
	env.timezone = "UTC";
	in_utc.env = &env;
	buf_init(&b, ctx->arena);
	TRY(ex_json_put(v.type == EX_TIMESTAMPTZ ? &in_utc : ctx, &b, v));
	*out = (struct jp_item){buf_view(&b), NULL};
	if (v.null || v.type == EX_JSONB)
		return NULL;
	if (ex_type(v.type)->category != 'D')
		return jsonb_parse(ctx->arena, out->json, &out->json);
	TRY(ex_json_unquote(ctx->arena, out->json, &text));
	return ex_jsonpath_moment(ctx->arena, text, STR_NONE, out);
}

struct err *
ex_json_pass(const struct ex_ctx *ctx, const struct val *pairs, uint32_t n,
    struct jp_query *q)
{
	struct jp_variable *all = NEW_N(ctx->arena, struct jp_variable, n / 2);

	q->variables = STR("{}");
	q->passed = all;
	for (uint32_t i = 0; i + 1 < n; i += 2) {
		if (pairs[i].null || pairs[i].type != EX_TEXT)
			return ERR(ctx->arena, ERRCODE_INVALID_PARAMETER_VALUE,
			    "the name of a jsonpath variable must be a text");
		all[q->n_passed].name = pairs[i].u.s;
		TRY(item_of(ctx, pairs[i + 1], &all[q->n_passed++].item));
	}
	return NULL;
}

/* ---- conversions ---- */

static struct err *
check_domain(
    const struct ex_ctx *ctx, const struct ex_json_output *o, struct val v)
{
	return o->domain ? ex_domain_check(ctx->arena, o->domain, v) : NULL;
}

static struct err *
from_text(const struct ex_ctx *ctx, const struct ex_json_output *o,
    struct str text, struct val *out)
{
	const struct ex_field *f = &o->field;
	struct ex_env env = *ex_env_of(ctx);

	env.no_compat = true; /* an index may store what ON ERROR gives */
	TRY(ex_in_field(ctx->arena, &env, f, EX_FORMER_ARRAYS, text, out));
	return check_domain(ctx, o, *out);
}

static struct err *
from_json(const struct ex_ctx *ctx, const struct ex_json_output *o,
    struct str json, bool omit_quotes, struct val *out)
{
	uint32_t type = o->field.type;

	if (omit_quotes && json_kind(json) == JSON_STRING)
		TRY(ex_json_unquote(ctx->arena, json, &json));
	if (omit_quotes || (!ex_type_elem(type) && !ex_type_is_record(type)))
		return from_text(ctx, o, json, out);
	*out = val_null(type);
	TRY(ex_json_container(
	    ctx, &(struct ex_field){NULL, type, o->field.typmod}, json, out));
	return check_domain(ctx, o, *out);
}

static struct err *
from_truth(const struct ex_ctx *ctx, const struct ex_json_output *o, bool truth,
    struct val *out)
{
	if (o->field.type != EX_INT4 && o->field.type != EX_BOOL)
		return from_json(
		    ctx, o, truth ? STR("true") : STR("false"), false, out);
	*out = o->field.type == EX_INT4 ? val_int(EX_INT4, truth)
					: val_bool(truth);
	return check_domain(ctx, o, *out);
}

/* JSON_VALUE reads the text that the item's own SQL type would print. */
static struct err *
from_scalar(const struct ex_ctx *ctx, const struct ex_json_output *o,
    struct jp_item v, struct val *out)
{
	const struct jp_moment *m = v.moment;
	struct val moment;
	struct str text;
	struct buf b;

	if (json_kind(v.json) == JSON_NULL)
		return check_domain(ctx, o, *out);
	if (o->field.type == EX_JSON || o->field.type == EX_JSONB)
		return from_text(ctx, o, v.json, out);
	if (json_kind(v.json) == JSON_BOOL && !o->domain)
		return from_text(ctx, o, str_of(v.json.p, 1), out);
	if (!m || o->domain)
		return from_json(ctx, o, v.json, true, out);
	TRY(ex_json_unquote(ctx->arena, v.json, &text));
	TRY(ex_in(ctx->arena, ex_env_of(ctx),
	    !m->has_time  ? EX_DATE
	    : m->has_date ? (m->has_zone ? EX_TIMESTAMPTZ : EX_TIMESTAMP)
			  : (m->has_zone ? EX_TIMETZ : EX_TIME),
	    -1, text, &moment));
	buf_init(&b, ctx->arena);
	ex_out(&b, ex_env_of(ctx), moment);
	return from_text(ctx, o, buf_view(&b), out);
}

/* ---- results ---- */

static struct err *
not_single(struct arena *a, const struct ex_json_output *o, const char *state)
{
	bool query = o->task == EX_JSON_QUERY;
	struct err *e = ERR(a, state, "JSON path expression %s must return %s",
	    o->field.name ? arena_printf(a, "for column \"%s\"", o->field.name)
	    : query       ? "in JSON_QUERY"
			  : "in JSON_VALUE",
	    query ? "single item when no wrapper is requested"
		  : "single scalar item");

	return query ? err_hint(e, "Use the WITH WRAPPER clause to wrap "
				   "SQL/JSON items into an array.")
		     : e;
}

static struct err *
from_items(const struct ex_ctx *ctx, const struct ex_json_output *o,
    struct jp_items found, struct val *out)
{
	struct buf b;

	if (o->task == EX_JSON_EXISTS)
		return from_truth(ctx, o, found.n > 0, out);
	if (found.n > 1 && o->wrapper == EX_JSON_UNWRAPPED)
		return not_single(
		    ctx->arena, o, ERRCODE_MORE_THAN_ONE_SQL_JSON_ITEM);
	if (o->task == EX_JSON_VALUE)
		return ex_json_is_container(found.p->json)
			   ? not_single(ctx->arena, o,
				 ERRCODE_SQL_JSON_SCALAR_REQUIRED)
			   : from_scalar(ctx, o, *found.p, out);
	if (found.n == 1 && o->wrapper != EX_JSON_WRAP_ALWAYS)
		return from_json(ctx, o, found.p->json, o->omit_quotes, out);
	buf_init(&b, ctx->arena);
	for (uint32_t i = 0; i < found.n; i++) {
		buf_str(&b, i ? STR(", ") : STR("["));
		buf_str(&b, found.p[i].json);
		TRY(ex_room(ctx, b.len));
	}
	buf_u8(&b, ']');
	return from_json(ctx, o, buf_view(&b), false, out);
}

static struct err *
not_coerced(const struct ex_ctx *ctx, const struct ex_json_output *o, int event,
    struct err *cause)
{
	if (o->on[EX_JSON_ON_ERROR] == EX_JSON_GIVE_ERROR)
		return cause;
	return err_detail(ERR(ctx->arena, ERRCODE_DATATYPE_MISMATCH,
			      "could not coerce ON %s expression (%s) to the "
			      "RETURNING type",
			      event == EX_JSON_ON_EMPTY ? "EMPTY" : "ERROR",
			      ex_json_behavior_name(o->on[event])),
	    "%s", cause->message);
}

static bool
exceeds_inner_calls(const struct expr *e, void *count)
{
	return e->node == EX_CALL && e->u.func->properties & EX_LAZY_LAST_TWO &&
	       ++*(uint32_t *)count > INNER_CALLS_MAX;
}

/* As in PostgreSQL, a text or a domain that rejects a value anywhere in the
 * expression counts as a failed coercion. */
static struct err *
compute_default(const struct ex_ctx *ctx, const struct ex_json_output *o,
    int event, const struct expr *given, struct val *out)
{
	struct ex_ctx outside = *ctx;
	struct err *e;

	outside.call = NULL;
	if (given->n_args &&
	    ex_any_node(given, exceeds_inner_calls, &(uint32_t){0}))
		return ERR(ctx->arena, ERRCODE_STATEMENT_TOO_COMPLEX,
		    "a DEFAULT expression can have at most %u SQL/JSON query "
		    "functions",
		    INNER_CALLS_MAX);
	e = ex_eval(&outside, given, out);
	return err_is(e, ERRCODE_INVALID_TEXT_REPRESENTATION) ||
		       err_is(e, ERRCODE_INVALID_DATETIME_FORMAT) ||
		       err_is(e, ERRCODE_CHECK_VIOLATION) ||
		       err_is(e, ERRCODE_NOT_NULL_VIOLATION)
		   ? not_coerced(ctx, o, event, e)
		   : e;
}

/* The value of a behavior other than ERROR. */
static struct err *
substitute(const struct ex_ctx *ctx, const struct ex_json_output *o, int event,
    struct expr *const *defaults, struct val *out)
{
	enum ex_json_behavior how = o->on[event];
	struct val given = *out = val_null(o->field.type);
	struct err *e;

	if (how == EX_JSON_GIVE_DEFAULT)
		TRY(compute_default(ctx, o, event, defaults[event], &given));
	if (how == EX_JSON_GIVE_TRUE || how == EX_JSON_GIVE_FALSE)
		e = from_truth(ctx, o, how == EX_JSON_GIVE_TRUE, out);
	else if (how == EX_JSON_GIVE_ARRAY || how == EX_JSON_GIVE_OBJECT)
		e = from_json(ctx, o,
		    how == EX_JSON_GIVE_ARRAY ? STR("[]") : STR("{}"),
		    o->omit_quotes, out);
	else if (given.null)
		e = check_domain(ctx, o, *out);
	else if (given.type == EX_JSONB && o->field.type != EX_JSONB)
		e = from_json(ctx, o, given.u.s, o->omit_quotes, out);
	else
		e = check_domain(ctx, o, *out = given);
	return e && ex_is_input_error(e) ? not_coerced(ctx, o, event, e) : e;
}

static struct err *
no_item(struct arena *a, const char *column)
{
	return ERR(a, ERRCODE_NO_SQL_JSON_ITEM,
	    "no SQL/JSON item found for specified path%s",
	    column ? arena_printf(a, " of column \"%s\"", column) : "");
}

struct err *
ex_json_extract(const struct ex_ctx *ctx, const struct ex_json_output *o,
    struct jp_query q, struct expr *const *defaults, struct val *out)
{
	struct err *e;

	*out = val_null(o->field.type);
	q.silent = o->on[EX_JSON_ON_ERROR] != EX_JSON_GIVE_ERROR;
	q.any = o->task == EX_JSON_EXISTS;
	q.uses_zone = true;
	if (q.target.p)
		TRY(ex_jsonpath_run(ctx, &q));
	if (q.target.p && !q.failed && !q.found.n && !q.any)
		return o->on[EX_JSON_ON_EMPTY] == EX_JSON_GIVE_ERROR
			   ? no_item(ctx->arena, o->field.name)
			   : substitute(
				 ctx, o, EX_JSON_ON_EMPTY, defaults, out);
	if (!q.failed) {
		e = q.target.p ? from_items(ctx, o, q.found, out)
			       : check_domain(ctx, o, *out);
		if (!e || !q.silent || !ex_is_input_error(e))
			return e;
	}
	return substitute(ctx, o, EX_JSON_ON_ERROR, defaults, out);
}

/* ---- the function ---- */

int32_t
ex_json_options(const struct ex_json_output *o)
{
	return (int32_t)(o->task | o->wrapper << 2 |
			 (unsigned)o->omit_quotes << 4 |
			 o->on[EX_JSON_ON_EMPTY] << 5 |
			 o->on[EX_JSON_ON_ERROR] << 8);
}

/* The call may have come from a socket. */
static bool
read_output(const struct val *args, struct expr *const *defaults, uint32_t type,
    struct ex_json_output *o)
{
	uint32_t bits = (uint32_t)args[OPTIONS].u.i;

	if (args[OPTIONS].null || args[TYPMOD].null || args[DOMAIN].null ||
	    !ex_type(type) || ex_type(type)->category == 'P')
		return false;
	*o = (struct ex_json_output){bits & 3, bits >> 2 & 3, bits >> 4 & 1,
	    {bits >> 5 & 7, bits >> 8 & 7},
	    {NULL, type, (int32_t)args[TYPMOD].u.i},
	    (uint32_t)args[DOMAIN].u.i};
	for (int i = 0; i < 2; i++)
		if (defaults[i]->type != type && defaults[i]->type != EX_JSONB)
			return false;
	return bits >> 11 == 0 && o->task <= EX_JSON_VALUE &&
	       o->wrapper <= EX_JSON_WRAP_ALWAYS;
}

BODY(by_path)
{
	struct expr *const *defaults = ctx->call->args + n;
	struct jp_query q = {0};
	struct ex_json_output o;

	if (n < EX_JSON_PATH_ARGS || n + 2 != ctx->call->n_args ||
	    !read_output(args, defaults, out->type, &o))
		return ERR(ctx->arena, ERRCODE_INVALID_PARAMETER_VALUE,
		    "malformed call of an SQL/JSON query function");
	if (!args[DOCUMENT].null && !args[PATH].null) {
		q.target = args[DOCUMENT].u.s;
		TRY(ex_jsonpath_of_call(ctx, args[PATH].u.s, &q.path));
		TRY(ex_json_pass(
		    ctx, args + EX_JSON_PATH_ARGS, n - EX_JSON_PATH_ARGS, &q));
	}
	TRY(ex_json_extract(ctx, &o, q, defaults, out));
	/* An item may point into the path, which the call site owns. */
	*out = val_copy(ctx->arena, *out);
	return NULL;
}

#define BY_PATH(id, name, volatility_)                                         \
	{                                                                      \
		FN_HEAD(id, name, EX_ANY, EX_JSONB, EX_JSONPATH, EX_INT4,      \
		    EX_INT4, EX_OID, EX_ANY),                                  \
		    .fn = by_path, .variadic = true, .wants_call = true,       \
		    .volatility = volatility_,                                 \
		    .properties = EX_BY_LOCALE | EX_LAZY_LAST_TWO              \
	}

static const struct ex_func funcs[] = {
    BY_PATH(EX_FN_JSON_PATH, "skaidb.json_by_path", EX_IMMUTABLE),
    BY_PATH(EX_FN_JSON_PATH + 1, "skaidb.json_by_path_stable", EX_STABLE),
};
EX_FUNCS(ex_funcs_sql_json_query);
