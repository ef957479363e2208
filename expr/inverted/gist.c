#include "expr/inverted/gist.h"

#include "base/float_bits.h"

#include <math.h>
#include <xxhash.h>

#include "cluster/feature.h"
#include "expr/array/item.h"
#include "expr/datetime/infinity.h"
#include "expr/extension/extension.h"
#include "expr/index_libraries.h"
#include "expr/inverted/opclass.h"
#include "expr/inverted/region.h"
#include "expr/inverted/request.h"
#include "expr/numeric/numeric.h"
#include "expr/range/range.h"

#define ZERO (UINT64_C(1) << 63) /* the coordinate of the number 0 */
/* A numeric's coordinate has so many digits, and an exponent up to this. */
#define DIGITS       16u
#define MANTISSA_MIN UINT64_C(1000000000000000)
#define EXPONENT_MAX 500
/* A multirange with more ranges is searched for as one interval. */
#define SPANS_MAX 64u
/* The boxes that a list of scalars may multiply those of a condition to. */
#define BOXES_MAX 256u

static const struct ex_term_query any = {.op = EX_TERM_ANY};
static const struct ex_term_query none = {.op = EX_TERM_NONE};

/* ---- columns ---- */

static enum cl_tag
tag_of(uint32_t type)
{
	return ex_type(type) ? ex_type(type)->tag : CL_TAG_NONE;
}

static bool
has_spans(uint32_t type)
{
	return tag_of(type) == CL_TAG_RANGE ||
	       tag_of(type) == CL_TAG_MULTIRANGE;
}

bool
ex_gist_is_scalar(uint32_t type)
{
	enum cl_tag tag = tag_of(type);

	return ((tag >= CL_TAG_BOOL && tag <= CL_TAG_INTERVAL) ||
		   tag == CL_TAG_TIMETZ || tag == CL_TAG_ENUM ||
		   tag == CL_TAG_INET || tag == CL_TAG_BITS ||
		   tag == CL_TAG_MONEY || tag == CL_TAG_MACADDR ||
		   tag == CL_TAG_MACADDR8) &&
	       ex_type(type)->key_enc;
}

bool
ex_gist_column_is_scalar(const struct cl_index *x, uint32_t column)
{
	const struct cl_index_column *c = &x->columns[column];

	/* gist has a class of its own for inet. */
	return ex_gist_is_scalar(c->type) && !ex_opclass_of(x, column) &&
	       (str_eq(x->method, STR("gist"))
		       ? !str_eq(c->opclass, STR("inet_ops"))
		       : x->all_classes || str_eq(x->method, STR("gin")));
}

/* Returns n_columns if the index has no scalar column. */
static uint32_t
first_scalar(const struct cl_index *x)
{
	uint32_t i = 0;

	while (i < x->n_columns && !ex_gist_column_is_scalar(x, i))
		i++;
	return i;
}

static uint32_t
columns_with_terms(const struct cl_index *x)
{
	uint32_t n = 0;

	if (str_eq(x->method, STR("brin")) && !x->all_classes)
		return 0;
	for (uint32_t i = 0; i < x->n_columns; i++)
		n += has_spans(x->columns[i].type) ||
		     ex_gist_column_is_scalar(x, i) || ex_opclass_of(x, i);
	return n;
}

/* A btree serves only its first column, and refuses long keys and rows on which
 * an expression fails. Where none of that matters, it is the better index. */
static bool
fits_btree(const struct cl_index *x)
{
	const struct cl_index_column *c = x->columns;

	return str_eq(x->method, STR("brin")) && x->n_columns == 1 &&
	       c->column && !x->where.len && ex_gist_is_scalar(c->type) &&
	       (!val_has_bytes(c->type) || c->type == EX_UUID);
}

void
ex_gist_define(struct arena *a, const struct cl_table *t, uint32_t level,
    struct cl_index *x)
{
	if (!ex_index_is_gist(x) || level < CL_FEATURE_GIST_INDEXES)
		return;
	x->all_classes = level >= CL_FEATURE_ALL_INDEX_CLASSES;
	if (t->open || !columns_with_terms(x))
		x->all_classes = x->inverted = false;
	else
		x->inverted = !fits_btree(x);
	x->term_libraries = x->inverted ? ex_index_libraries(a, x) : STR_NONE;
}

bool
ex_gist_lacks_entries(const struct cl_index *x)
{
	struct cl_index rebuilt = *x;

	rebuilt.all_classes = true;
	return ex_index_is_gist(x) && !x->all_classes &&
	       columns_with_terms(&rebuilt) >
		   (x->inverted ? columns_with_terms(x) : 0);
}

/* Every replica has to get the same postings, so the row alone must cause the
 * error. */
bool
ex_gist_tolerates_error(const struct err *e)
{
	return e && (strncmp(e->sqlstate, "22", 2) == 0 ||
			strncmp(e->sqlstate, "23", 2) == 0 ||
			err_is(e, ERRCODE_FEATURE_NOT_SUPPORTED) ||
			err_is(e, ERRCODE_SYNTAX_ERROR) ||
			err_is(e, ERRCODE_PROGRAM_LIMIT_EXCEEDED));
}

bool
ex_gist_tolerates(const struct cl_index *x, const struct err *e)
{
	return ex_gist_tolerates_error(e) && ex_index_is_gist(x);
}

/* ---- coordinates ---- */

static struct str
key_of(struct arena *a, struct val v)
{
	struct buf b;

	buf_init(&b, a);
	ex_item_key_put(&b, v);
	return buf_view(&b);
}

static uint64_t
of_double(double d)
{
	uint64_t bits = double_bits(d);

	if (isnan(d))
		return UINT64_MAX;
	return bits & ZERO ? ZERO - (bits & ~ZERO) : ZERO + bits;
}

static uint64_t
of_numeric(struct arena *a, struct str packed)
{
	uint64_t size = 0;
	struct cl_num n;

	num_to_key(a, packed, &n);
	if (n.cls != CL_NUM_FINITE)
		return n.cls == CL_NUM_NEG_INF ? 0 : UINT64_MAX;
	if (!n.sign || n.exp < -EXPONENT_MAX)
		return ZERO;
	if (n.exp > EXPONENT_MAX)
		return n.sign < 0 ? 0 : UINT64_MAX;
	for (size_t i = 0; i < DIGITS; i++)
		size = size * 10 +
		       (i < n.digits.len ? (uint64_t)(n.digits.p[i] - '0') : 0);
	size += (uint64_t)(n.exp + EXPONENT_MAX) * 9 * MANTISSA_MIN;
	return n.sign < 0 ? ZERO - size : ZERO + size;
}

/* In milliseconds, which cannot overflow. */
static uint64_t
of_interval(struct ex_interval iv)
{
	int64_t days = (int64_t)iv.months * 30 + iv.days;
	int64_t ms = iv.us / 1000 - (iv.us % 1000 < 0);

	if (dt_infinite(iv))
		return iv.us > 0 ? UINT64_MAX : 0;
	return (uint64_t)(days * 86400000 + ms) ^ ZERO;
}

/* The first eight bytes after the key's marker. */
static uint64_t
of_key(struct str key)
{
	uint64_t n = 0;

	for (size_t i = 1; i <= sizeof n; i++)
		n = n << 8 | (i < key.len ? (uint8_t)key.p[i] : 0u);
	return n;
}

uint64_t
ex_gist_coordinate(struct arena *scratch, struct val v)
{
	switch (v.type) {
	case EX_INT2:
	case EX_INT4:
	case EX_INT8:
	case EX_DATE:
	case EX_TIME:
	case EX_TIMESTAMP:
	case EX_TIMESTAMPTZ:
		return (uint64_t)v.u.i ^ ZERO;
	case EX_FLOAT4:
	case EX_FLOAT8:
		return of_double(v.u.d);
	case EX_NUMERIC:
		return of_numeric(scratch, v.u.s);
	case EX_INTERVAL:
		return of_interval(v.u.iv);
	default:
		return of_key(key_of(scratch, v));
	}
}

/* The interval includes both bounds, whether the span does or not. */
static struct ex_extent
extent_of(
    struct arena *a, const struct ex_span *first, const struct ex_span *last)
{
	return (struct ex_extent){
	    first->lower.v.null ? 0 : ex_gist_coordinate(a, first->lower.v),
	    last->upper.v.null ? UINT64_MAX
			       : ex_gist_coordinate(a, last->upper.v)};
}

/* ---- terms ---- */

/* The result is less than EX_BOX_ALL_ROWS. */
static uint32_t
group_of(struct str key)
{
	return (uint32_t)XXH3_64bits(key.p, key.len) >> 1;
}

static struct ex_term
interval_term(struct arena *a, uint32_t group, struct ex_extent e)
{
	struct buf b;

	buf_init(&b, a);
	ex_box_put_term(&b, group, ex_box_point_of(e));
	return (struct ex_term){buf_view(&b), 1};
}

struct ex_terms
ex_gist_terms(struct arena *a, const struct cl_index *x, const struct val *row,
    uint32_t column)
{
	struct ex_terms out = {.list = NEW_N(a, struct ex_term, 2)};
	uint32_t by = first_scalar(x);
	struct ex_spans spans;
	struct ex_extent e;

	if (ex_gist_column_is_scalar(x, column))
		out.list[out.n++].bytes = key_of(a, row[column]);
	if (!has_spans(x->columns[column].type))
		return out;
	spans = ex_spans_of(a, row[column]);
	if (!spans.n) {
		out.list[out.n++].bytes = STR("");
		return out;
	}
	e = extent_of(a, spans.p, &spans.p[spans.n - 1]);
	if (by < x->n_columns && !row[by].null)
		out.list[out.n++] =
		    interval_term(a, group_of(key_of(a, row[by])), e);
	out.list[out.n++] = interval_term(a, EX_BOX_ALL_ROWS, e);
	return out;
}

/* ---- conditions ---- */

/* A limit of a box: none, or a bound of the constant. */
enum limit { OPEN, LOW, HIGH };

/* What `column op constant` implies for the column's bounds if neither is
 * empty. An operator with several rules implies one of them. */
static const struct rule {
	const char *op; /* NULL: it has only the flipped form */
	const char
	    *flipped; /* the same as `constant flipped column`; or NULL */
	enum limit lower_min, lower_max, upper_min, upper_max;
} rules[] = {
    {"&&", "&&", OPEN, HIGH, LOW, OPEN},
    {"@>", "<@", OPEN, LOW, HIGH, OPEN},
    {"<@", "@>", LOW, HIGH, LOW, HIGH},
    {"=", "=", LOW, LOW, HIGH, HIGH},
    {"<<", ">>", OPEN, LOW, OPEN, LOW},
    {">>", "<<", HIGH, OPEN, HIGH, OPEN},
    {"&<", NULL, OPEN, HIGH, OPEN, HIGH},
    {"&>", NULL, LOW, OPEN, LOW, OPEN},
    {NULL, "&<", OPEN, OPEN, HIGH, OPEN},
    {NULL, "&>", OPEN, LOW, OPEN, OPEN},
    {"-|-", "-|-", OPEN, LOW, LOW, LOW},
    {"-|-", "-|-", HIGH, HIGH, HIGH, OPEN},
};

static bool
is_op(const char *op, const char *name)
{
	return op && strcmp(op, name) == 0;
}

static struct ex_term_query
box_query(
    struct arena *a, uint32_t column, const struct rule *r, struct ex_extent e)
{
	const uint64_t min[] = {0, e.min, e.max};
	const uint64_t max[] = {UINT64_MAX, e.min, e.max};
	const struct ex_box box = {EX_BOX_ALL_ROWS,
	    {min[r->lower_min], max[r->lower_max]},
	    {min[r->upper_min], max[r->upper_max]}};

	return (struct ex_term_query){
	    EX_TERM_BOX, column, .term = ex_box_encode(a, &box)};
}

static struct ex_term_query
rule_query(struct arena *a, uint32_t column, const struct rule *r,
    const struct ex_spans *s)
{
	bool apart = is_op(r->op, "&&") && s->n <= SPANS_MAX;
	struct ex_term_query *args =
	    NEW_N(a, struct ex_term_query, (apart ? s->n : 1) + 1);
	uint32_t n = 0;

	if (!s->n && is_op(r->op, "@>"))
		return any;
	for (; apart && n < s->n; n++)
		args[n] =
		    box_query(a, column, r, extent_of(a, &s->p[n], &s->p[n]));
	if (!apart && s->n)
		args[n++] = box_query(
		    a, column, r, extent_of(a, s->p, &s->p[s->n - 1]));
	if (is_op(r->op, "<@") || (!s->n && is_op(r->op, "=")))
		args[n++] =
		    (struct ex_term_query){EX_TERM_IS, column, .term = STR("")};
	return ex_term_combine(EX_TERM_OR, args, n);
}

static uint32_t
range_type_of(uint32_t type)
{
	return tag_of(type) == CL_TAG_MULTIRANGE ? ex_multirange_range(type)
						 : type;
}

static struct ex_term_query
range_query(struct arena *a, uint32_t type, uint32_t column, const char *op,
    struct val v, bool flipped)
{
	struct ex_term_query *args = NEW_N(a, struct ex_term_query, 2);
	struct ex_span element = {{.v = v}, {.v = v}};
	struct ex_spans spans = {.p = &element, .n = 1};
	uint32_t n = 0;

	/* Otherwise it is an element of a range whose subtype is a range. */
	if (has_spans(v.type) && range_type_of(v.type) != range_type_of(type))
		return any;
	if (has_spans(v.type))
		spans = ex_spans_of(a, v);
	for (size_t i = 0; i < sizeof rules / sizeof *rules; i++)
		if (is_op(flipped ? rules[i].flipped : rules[i].op, op))
			args[n++] = rule_query(a, column, &rules[i], &spans);
	return n ? ex_term_combine(EX_TERM_OR, args, n) : any;
}

/* Whether equal values of the two types have equal keys. */
static bool
share_keys(uint32_t x, uint32_t y)
{
	return x == y ||
	       (tag_of(x) == tag_of(y) && !ex_is_extension_type(x) &&
		   !ex_is_extension_type(y) &&
		   (tag_of(x) == CL_TAG_INT || tag_of(x) == CL_TAG_TEXT));
}

struct ex_term_query
ex_gist_query(struct arena *a, const struct cl_index *x, uint32_t column,
    const char *op, struct val v, bool flipped)
{
	uint32_t type = x->columns[column].type;

	if (v.null)
		return is_op(op, "=") || has_spans(type) ? none : any;
	if (has_spans(type))
		return range_query(a, type, column, op, v, flipped);
	if (!ex_gist_column_is_scalar(x, column) || !is_op(op, "=") ||
	    !share_keys(type, v.type))
		return any;
	return (struct ex_term_query){EX_TERM_IS, column, .term = key_of(a, v)};
}

struct ex_term_query
ex_gist_between(struct arena *a, uint32_t column, const struct val *low,
    const struct val *high)
{
	return ex_term_range(a, column, low ? key_of(a, *low) : STR(""),
	    high ? key_of(a, *high) : STR(""));
}

/* Returns the arms of an OR, or else q itself. */
static const struct ex_term_query *
arms_of(const struct ex_term_query *q, uint32_t *n)
{
	*n = q->op == EX_TERM_OR ? q->n_args : 1;
	return q->op == EX_TERM_OR ? q->args : q;
}

static bool
lists_values(const struct ex_term_query *q, uint32_t column)
{
	uint32_t n;
	const struct ex_term_query *arms = arms_of(q, &n);

	for (uint32_t i = 0; i < n; i++)
		if (arms[i].op != EX_TERM_IS || arms[i].column != column)
			return false;
	return true;
}

/* Replaces each box among the arms of q by one for each listed value. Returns
 * whether q has only rows of their groups afterwards. */
static bool
confine(
    struct arena *a, struct ex_term_query *q, const struct ex_term_query *list)
{
	uint32_t n_arms, n_values, n = 0;
	const struct ex_term_query *arms = arms_of(q, &n_arms);
	const struct ex_term_query *values = arms_of(list, &n_values);
	size_t most = (size_t)n_arms * n_values;
	struct ex_term_query *out;
	bool all = true;

	if (n_values > 1 && most > BOXES_MAX)
		return false;
	out = NEW_N(a, struct ex_term_query, most);
	for (uint32_t i = 0; i < n_arms; i++) {
		if (arms[i].op != EX_TERM_BOX ||
		    ex_box_decode(arms[i].term).group != EX_BOX_ALL_ROWS) {
			out[n++] = arms[i];
			all = false;
			continue;
		}
		for (uint32_t k = 0; k < n_values; k++) {
			struct ex_box box = ex_box_decode(arms[i].term);

			box.group = group_of(values[k].term);
			out[n] = arms[i];
			out[n++].term = ex_box_encode(a, &box);
		}
	}
	*q = ex_term_combine(EX_TERM_OR, out, n);
	return all;
}

void
ex_gist_narrow(struct arena *a, const struct cl_index *x,
    struct ex_term_query *args, uint32_t n)
{
	uint32_t by = first_scalar(x), at = 0;
	bool implied = false;

	while (at < n && !lists_values(&args[at], by))
		at++;
	for (uint32_t i = 0; at < n && i < n; i++)
		implied |= i != at && confine(a, &args[i], &args[at]);
	if (implied)
		args[at] = any;
}
