/* JSON objects as records: populate_record, to_record and their set forms.
 * Recursion follows the nesting of the record's type, not of the document. */
#include "expr/array/array.h"
#include "expr/domain.h"
#include "expr/func_int.h"
#include "expr/input.h"
#include "expr/input_error.h"
#include "expr/json/json_int.h"
#include "expr/record/layout.h"
#include "expr/record/record.h"

static struct err *field_value(const struct ex_ctx *ctx,
    const struct ex_field *f, struct str json, struct val *v);

/* ---- arrays ---- */

struct filling {
	const struct ex_ctx *ctx;
	struct ex_field element; /* with the name of the array's field */
	struct ex_dims dims;
	int32_t at[EX_DIMS_MAX];
	struct ex_array_builder items;
};

static struct err *
not_array(const struct filling *x, int dim)
{
	struct err *err = ERR(x->ctx->arena,
	    ERRCODE_INVALID_TEXT_REPRESENTATION, "expected JSON array");
	struct buf b;

	if (!x->element.name)
		return err;
	if (!dim)
		return err_hint(
		    err, "See the value of key \"%s\".", x->element.name);
	buf_init(&b, x->ctx->arena);
	for (int i = 0; i < dim; i++)
		buf_printf(&b, "[%d]", x->at[i]);
	return err_hint(err, "See the array element %s of key \"%s\".",
	    buf_cstr(&b), x->element.name);
}

static struct err *
fill_dimension(struct filling *x, struct str json, int dim)
{
	struct json_iter it = json_iter(json);
	struct str key, part;

	if (json_kind(json) != JSON_ARRAY)
		return not_array(x, dim);
	for (x->at[dim] = 0; json_next(&it, &key, &part); x->at[dim]++) {
		struct val v = val_null(x->element.type);

		if (dim + 1 < x->dims.n) {
			TRY(fill_dimension(x, part, dim + 1));
			continue;
		}
		TRY(field_value(x->ctx, &x->element, part, &v));
		TRY(ex_array_add(&x->items, v));
	}
	if (x->at[dim] == x->dims.length[dim])
		return NULL;
	return err_detail(
	    ERR(x->ctx->arena, ERRCODE_INVALID_TEXT_REPRESENTATION,
		"malformed JSON array"),
	    "Multidimensional arrays must have sub-arrays with matching "
	    "dimensions.");
}

/* The first element at each level sets the dimensions. */
static struct err *
array_value(const struct ex_ctx *ctx, const struct ex_field *f, struct str json,
    struct val *v)
{
	struct filling x = {
	    .ctx = ctx, .element = {f->name, ex_type_elem(f->type), f->typmod}};
	struct str key, first = json;

	while (json_kind(first) == JSON_ARRAY) {
		struct json_iter it = json_iter(first);

		if (x.dims.n == EX_DIMS_MAX)
			return ex_dims_too_many(ctx->arena, EX_DIMS_MAX + 1);
		x.dims.lower[x.dims.n] = 1;
		x.dims.length[x.dims.n++] = (int32_t)ex_json_length(first);
		if (!json_next(&it, &key, &first))
			break;
	}
	ex_array_begin(&x.items, ctx->arena, x.element.type);
	TRY(fill_dimension(&x, json, 0));
	return ex_array_finish(
	    &x.items, ctx->arena, x.items.n ? &x.dims : NULL, v);
}

/* ---- records ---- */

static struct err *
misapplied(const struct ex_ctx *ctx, const char *function, const char *what)
{
	return ERR(ctx->arena, ERRCODE_INVALID_PARAMETER_VALUE,
	    "cannot call %s on %s", function, what);
}

/* Describes the type of the record v. `given` is a column definition list. */
static struct err *
describe(const struct ex_ctx *ctx, struct val v, const struct ex_shape *given,
    struct ex_user_type *out)
{
	*out = (struct ex_user_type){0};
	if (v.type != EX_RECORD)
		return ex_user_type_get(ctx->arena, v.type, out);
	if (v.null && !given)
		return err_hint(
		    ERR(ctx->arena, ERRCODE_FEATURE_NOT_SUPPORTED,
			"could not determine row type for result of %s",
			ctx->call->u.func->name),
		    "Provide a non-null record argument, or call the function "
		    "in the FROM clause using a column definition list.");
	out->shape = v.null ? *given : ex_record_shape(ctx->arena, v);
	return NULL;
}

/* Replaces the fields of *v, which may be NULL, that the object names. */
static struct err *
populate(const struct ex_ctx *ctx, const struct ex_user_type *t,
    struct str object, struct val *v)
{
	struct arena *a = ctx->arena;
	struct val *fields = NEW_N(a, struct val, t->shape.n);

	if (json_kind(object) != JSON_OBJECT)
		return misapplied(ctx, "populate_composite",
		    json_kind(object) == JSON_ARRAY ? "an array" : "a scalar");
	TRY(ex_record_spread(a, ex_record_present(a, *v), &t->shape, fields));
	for (uint32_t i = 0; i < t->shape.n; i++) {
		const struct ex_field *f = &t->shape.fields[i];
		struct str part;

		TRY(ex_json_member(a, object, str_c(f->name), &part));
		if (part.p)
			TRY(field_value(ctx, f, part, &fields[i]));
		if (part.p || v->null)
			TRY(ex_user_field_check(a, t, i, fields[i]));
	}
	return ex_record_make_planned(
	    a, v->type, &t->shape, fields, t->shape.n, v);
}

struct err *
ex_json_container(const struct ex_ctx *ctx, const struct ex_field *f,
    struct str json, struct val *v)
{
	struct ex_user_type record;

	if (ex_type_elem(f->type))
		return array_value(ctx, f, json, v);
	TRY(describe(ctx, *v, NULL, &record));
	return populate(ctx, &record, json, v);
}

/* Converts a JSON value. On entry *v is the field's old value. */
static struct err *
field_value(const struct ex_ctx *ctx, const struct ex_field *f, struct str json,
    struct val *v)
{
	enum json_kind kind = json_kind(json);

	if (kind == JSON_NULL) {
		*v = val_null(f->type);
		return NULL;
	}
	if (kind != JSON_STRING &&
	    (ex_type_elem(f->type) || ex_type_is_record(f->type)))
		return ex_json_container(ctx, f, json, v);
	if (kind == JSON_STRING && f->type != EX_JSON && f->type != EX_JSONB)
		TRY(ex_json_unquote(ctx->arena, json, &json));
	return ex_in_field(
	    ctx->arena, ex_env_of(ctx), f, EX_FORMER_ALL, json, v);
}

/* The arguments of a call: (base, json, ...) or (json). */
struct source {
	struct val base, json;
	struct ex_user_type type;
	uint32_t domain; /* of the base, and so of the result; or 0 */
	struct json_iter objects;
};

static struct err *
open_source(const struct ex_ctx *ctx, const struct val *args, uint32_t n,
    struct source *s)
{
	s->base = n > 1 ? args[0] : val_null(EX_RECORD);
	s->json = args[n > 1];
	s->domain = n > 1 ? ctx->call->args[0]->domain : 0;
	if (!ex_type_is_record(s->base.type))
		return ERR(ctx->arena, ERRCODE_DATATYPE_MISMATCH,
		    "first argument of %s must be a row type",
		    ctx->call->u.func->name);
	return describe(ctx, s->base, ctx->call->shape, &s->type);
}

static struct err *
make_result(const struct ex_ctx *ctx, const struct source *s, struct str object,
    struct val *out)
{
	*out = s->base;
	TRY(populate(ctx, &s->type, object, out));
	return s->domain ? ex_domain_check(ctx->arena, s->domain, *out) : NULL;
}

BODY(one_record)
{
	struct source s;

	TRY(open_source(ctx, args, n, &s));
	*out = s.base;
	return s.json.null ? NULL : make_result(ctx, &s, s.json.u.s, out);
}

BODY(record_is_valid)
{
	struct source s;
	struct val record;
	struct err *e;

	TRY(open_source(ctx, args, n, &s));
	if (s.json.null)
		return NULL;
	e = make_result(ctx, &s, s.json.u.s, &record);
	ex_set_bool(out, !e);
	return e && ex_is_input_error(e) ? NULL : e;
}

SET_OPEN(records_open)
{
	struct source *s = NEW(ctx->arena, struct source);
	enum json_kind kind;

	*state = s;
	TRY(open_source(ctx, args, n, s));
	if (s->json.null)
		return NULL;
	kind = json_kind(s->json.u.s);
	if (kind != JSON_ARRAY)
		return misapplied(ctx, ctx->call->u.func->name,
		    s->json.type == EX_JSONB ? "a non-array"
		    : kind == JSON_OBJECT    ? "an object"
					     : "a scalar");
	s->objects = json_iter(s->json.u.s);
	return NULL;
}

SET_NEXT(records_next)
{
	struct source *s = state;
	struct str key, object;

	*done = !json_next(&s->objects, &key, &object);
	if (*done)
		return NULL;
	if (json_kind(object) != JSON_OBJECT)
		return ERR(ctx->arena, ERRCODE_INVALID_PARAMETER_VALUE,
		    "argument of %s must be an array of objects",
		    ctx->call->u.func->name);
	return make_result(ctx, s, object, out);
}

static const struct ex_set records = {records_open, records_next, NULL};

#define ANY EX_ANYELEMENT
#define ONE .fn = one_record, .wants_call = true, .volatility = EX_STABLE
#define SET .set = &records, .volatility = EX_STABLE
#define JSON_ARGUMENTS                                                         \
	FN_NAMES("base", "from_json", "use_json_as_text"), FN_DEFAULTS("fals"  \
								       "e")

static const struct ex_func funcs[] = {
    {FN_HEAD(3960, "json_populate_record", ANY, ANY, EX_JSON, EX_BOOL), ONE,
	JSON_ARGUMENTS},
    {FN_HEAD(3961, "json_populate_recordset", ANY, ANY, EX_JSON, EX_BOOL), SET,
	JSON_ARGUMENTS},
    {FN_HEAD(3209, "jsonb_populate_record", ANY, ANY, EX_JSONB), ONE},
    {FN_HEAD(6338, "jsonb_populate_record_valid", EX_BOOL, ANY, EX_JSONB),
	.fn = record_is_valid, .wants_call = true, .volatility = EX_STABLE},
    {FN_HEAD(3475, "jsonb_populate_recordset", ANY, ANY, EX_JSONB), SET},
    {FN_HEAD(3204, "json_to_record", EX_RECORD, EX_JSON), ONE, .strict = true},
    {FN_HEAD(3205, "json_to_recordset", EX_RECORD, EX_JSON), SET},
    {FN_HEAD(3490, "jsonb_to_record", EX_RECORD, EX_JSONB), ONE,
	.strict = true},
    {FN_HEAD(3491, "jsonb_to_recordset", EX_RECORD, EX_JSONB), SET},
};
EX_FUNCS(ex_funcs_json_record);
