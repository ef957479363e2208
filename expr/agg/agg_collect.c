/* Aggregates that collect their input into one value, in order: string_agg,
 * array_agg, range_agg, xmlagg and those of JSON. */
#include "base/map.h"
#include "expr/agg/agg_int.h"
#include "expr/array/array.h"
#include "expr/json/jsonb.h"
#include "expr/json/to_json.h"
#include "expr/range/range.h"
#include "expr/type_impl.h"
#include "expr/xml/xml.h"

/* ---- text ---- */

static struct err *
check_size(const struct ex_agg_ctx *c, const struct buf *b)
{
	struct err *e = arena_check(c->keep);

	return e ? err_copy(c->ex.arena, e) : ex_room(&c->ex, b->len);
}

AGG_ADD(string_add)
{
	struct buf *b = state;

	if (!b->arena)
		buf_init(b, c->keep);
	else if (!args[1].null)
		buf_str(b, args[1].u.s);
	buf_str(b, args[0].u.s);
	return check_size(c, b);
}

AGG_FINISH(string_finish)
{
	const struct buf *b = state;

	if (b->arena)
		ex_set_str(out, arena_str(c->ex.arena, buf_view(b)));
	return NULL;
}

static const struct ex_agg_ops strings = {.size = sizeof(struct buf),
    .strict = 1,
    .add = string_add,
    .finish = string_finish};

/* ---- XML ---- */

AGG_ADD(xml_add)
{
	struct ex_xml_concat *s = state;

	ex_xml_concat_add(s, c->keep, args[0].u.s);
	return check_size(c, &s->body);
}

AGG_FINISH(xml_finish)
{
	ex_xml_concat_finish(state, c->ex.arena, out);
	return NULL;
}

static const struct ex_agg_ops xml = {.size = sizeof(struct ex_xml_concat),
    .strict = 1,
    .add = xml_add,
    .finish = xml_finish};

/* ---- arrays ---- */

struct collected {
	struct ex_array_builder items; /* elem 0: no row yet */
	struct ex_dims dims;           /* of each input array */
	int32_t n_arrays;
};

static struct err *
in_scratch(const struct ex_agg_ctx *c, struct err *e)
{
	return e ? err_copy(c->ex.arena, e) : NULL;
}

AGG_ADD(element_add)
{
	struct collected *s = state;

	if (!s->items.elem)
		ex_array_begin(&s->items, c->keep, ex_type_elem(c->type));
	return in_scratch(c, ex_array_add(&s->items, args[0]));
}

AGG_ADD(array_add)
{
	struct collected *s = state;
	struct arena *a = c->ex.arena;
	struct ex_dims dims;

	if (args[0].null)
		return ERR(a, ERRCODE_NULL_VALUE_NOT_ALLOWED,
		    "cannot accumulate null arrays");
	dims = ex_array_open(args[0]).dims;
	if (s->n_arrays == 0) {
		if (dims.n == 0)
			return ERR(a, ERRCODE_ARRAY_SUBSCRIPT_ERROR,
			    "cannot accumulate empty arrays");
		if (dims.n == EX_DIMS_MAX)
			return ex_dims_too_many(a, dims.n + 1);
		ex_array_begin(&s->items, c->keep, ex_type_elem(c->type));
		s->dims = dims;
	}
	if (!ex_dims_equal(&dims, &s->dims))
		return ERR(a, ERRCODE_ARRAY_SUBSCRIPT_ERROR,
		    "cannot accumulate arrays of different dimensionality");
	s->n_arrays++;
	return in_scratch(c, ex_array_add_all(&s->items, args[0]));
}

AGG_FINISH(array_finish)
{
	const struct collected *s = state;
	struct ex_dims dims = {s->dims.n + 1, {s->n_arrays}, {1}};

	if (!s->items.elem)
		return NULL;
	for (int i = 0; i < s->dims.n; i++) {
		dims.length[i + 1] = s->dims.length[i];
		dims.lower[i + 1] = s->dims.lower[i];
	}
	return ex_array_finish(
	    &s->items, c->ex.arena, s->n_arrays ? &dims : NULL, out);
}

static const struct ex_agg_ops elements = {.size = sizeof(struct collected),
    .add = element_add,
    .finish = array_finish};
static const struct ex_agg_ops arrays = {
    .size = sizeof(struct collected), .add = array_add, .finish = array_finish};

/* ---- ranges ---- */

AGG_ADD(range_add)
{
	struct ex_spans *s = state;

	if (!s->type)
		TRY(in_scratch(c, ex_spans_begin(c->keep, c->type, s)));
	ex_spans_add_all(c->keep, s, val_copy(c->keep, args[0]));
	return in_scratch(c, arena_check(c->keep));
}

AGG_FINISH(range_finish)
{
	struct ex_spans all = *(const struct ex_spans *)state;

	if (!all.type)
		return NULL;
	all.p = arena_dup(c->ex.arena, all.p, all.n * sizeof *all.p);
	all.cap = all.n;
	ex_spans_merge(&all);
	return ex_spans_finish(c->ex.arena, &all, out);
}

static const struct ex_agg_ops ranges = {.size = sizeof(struct ex_spans),
    .strict = 1,
    .add = range_add,
    .finish = range_finish};

/* ---- JSON ---- */

/* The bits of `variant`. */
enum { OMITS_NULLS = 1, UNIQUE_KEYS = 2 };

struct document {
	struct buf text; /* without its closing bracket */
	bool has_parts;
	struct map
	    *keys; /* with UNIQUE_KEYS, including those of omitted NULLs */
};

/* Starts the next element or member. */
static void
separate(struct document *d)
{
	if (d->has_parts)
		buf_str(&d->text, STR(", "));
	d->has_parts = true;
}

AGG_ADD(json_element_add)
{
	struct document *d = state;
	uint32_t type = args[0].type;
	bool later = d->has_parts;

	if (!d->text.arena) {
		buf_init(&d->text, c->keep);
		buf_u8(&d->text, '[');
	}
	if (args[0].null && c->agg->variant & OMITS_NULLS)
		return NULL;
	separate(d);
	if (later && !args[0].null &&
	    (ex_type_elem(type) || ex_type_is_record(type)))
		buf_str(&d->text, STR("\n "));
	TRY(ex_json_put(&c->ex, &d->text, args[0]));
	return check_size(c, &d->text);
}

static struct err *
claim_key(const struct ex_agg_ctx *c, struct document *d, struct val key)
{
	struct buf quoted;

	buf_init(&quoted, c->ex.arena);
	TRY(ex_json_put_key(&c->ex, &quoted, key));
	if (!d->keys)
		d->keys = map_new(c->keep);
	if (map_get(d->keys, buf_view(&quoted)))
		return ERR(c->ex.arena, ERRCODE_DUPLICATE_JSON_OBJECT_KEY_VALUE,
		    "duplicate JSON object key value%s%s",
		    c->type == EX_JSON ? ": " : "",
		    c->type == EX_JSON ? buf_cstr(&quoted) : "");
	map_put(d->keys, buf_view(&quoted), d);
	return check_size(c, &d->text);
}

/* As in PostgreSQL, a jsonb object omits JSON's null too. */
static bool
omits_member(const struct ex_agg_ctx *c, struct val v)
{
	return c->agg->variant & OMITS_NULLS &&
	       (v.null || (c->type == EX_JSONB &&
			      (v.type == EX_JSONB || v.type == EX_JSON) &&
			      str_eq(ex_trim(v.u.s), STR("null"))));
}

AGG_ADD(json_member_add)
{
	struct document *d = state;

	if (args[0].null && c->agg->variant && c->type == EX_JSON)
		return ERR(c->ex.arena, ERRCODE_NULL_VALUE_NOT_ALLOWED,
		    "null value not allowed for object key");
	if (args[0].null)
		return ERR(c->ex.arena, ERRCODE_INVALID_PARAMETER_VALUE,
		    "field name must not be null");
	if (!d->text.arena) {
		buf_init(&d->text, c->keep);
		buf_str(&d->text, STR("{ "));
	}
	if (c->agg->variant & UNIQUE_KEYS)
		TRY(claim_key(c, d, args[0]));
	if (omits_member(c, args[1]))
		return NULL;
	separate(d);
	TRY(ex_json_put_key(&c->ex, &d->text, args[0]));
	buf_str(&d->text, STR(" : "));
	TRY(ex_json_put(&c->ex, &d->text, args[1]));
	return check_size(c, &d->text);
}

AGG_FINISH(json_finish)
{
	const struct document *d = state;
	struct buf text;

	if (!d->text.arena)
		return NULL;
	buf_init(&text, c->ex.arena);
	buf_str(&text, buf_view(&d->text));
	buf_str(&text, c->agg->n_args == 1 ? STR("]") : STR(" }"));
	ex_set_str(out, buf_view(&text));
	return c->type == EX_JSONB
		   ? jsonb_parse(c->ex.arena, out->u.s, &out->u.s)
		   : NULL;
}

static const struct ex_agg_ops json_elements = {.size = sizeof(struct document),
    .add = json_element_add,
    .finish = json_finish};
static const struct ex_agg_ops json_members = {.size = sizeof(struct document),
    .add = json_member_add,
    .finish = json_finish};

/* The ids are those of the json and of the jsonb form. */
#define OBJECT_AGGS(id, id_b, name, variant)                                   \
	AGG(id, "json_" name, json_members, variant, EX_JSON, EX_ANY, EX_ANY), \
	    AGG(id_b, "jsonb_" name, json_members, variant, EX_JSONB, EX_ANY,  \
		EX_ANY)

static const struct ex_agg aggs[] = {
    AGG(3175, "json_agg", json_elements, 0, EX_JSON, EX_ANYELEMENT),
    AGG(3267, "jsonb_agg", json_elements, 0, EX_JSONB, EX_ANYELEMENT),
    AGG(6276, "json_agg_strict", json_elements, OMITS_NULLS, EX_JSON,
	EX_ANYELEMENT),
    AGG(6284, "jsonb_agg_strict", json_elements, OMITS_NULLS, EX_JSONB,
	EX_ANYELEMENT),
    OBJECT_AGGS(3197, 3270, "object_agg", 0),
    OBJECT_AGGS(6280, 6288, "object_agg_strict", OMITS_NULLS),
    OBJECT_AGGS(6281, 6289, "object_agg_unique", UNIQUE_KEYS),
    OBJECT_AGGS(
	6282, 6290, "object_agg_unique_strict", UNIQUE_KEYS | OMITS_NULLS),
    AGG(3538, "string_agg", strings, 0, EX_TEXT, EX_TEXT, EX_TEXT),
    AGG(3545, "string_agg", strings, 0, EX_BYTEA, EX_BYTEA, EX_BYTEA),
    AGG(2901, "xmlagg", xml, 0, EX_XML, EX_XML),
    AGG(2335, "array_agg", elements, 0, EX_ANYARRAY, EX_ANYNONARRAY),
    AGG(4053, "array_agg", arrays, 0, EX_ANYARRAY, EX_ANYARRAY),
    AGG(4301, "range_agg", ranges, 0, EX_ANYMULTIRANGE, EX_ANYRANGE),
    AGG(6227, "range_agg", ranges, 0, EX_ANYMULTIRANGE, EX_ANYMULTIRANGE),
};
EX_AGGS(ex_aggs_collect);
