/* Building, reading and checking the values of ranges and multiranges. */
#include "expr/range/range.h"

#include "base/guard.h"
#include "expr/array/item.h"
#include "expr/datetime/datetime.h"
#include "expr/input.h"

#define FORMAT          1
#define LOWER_INCLUSIVE 1
#define UPPER_INCLUSIVE 2

/* ---- bounds ---- */

/* Whether a finite bound lies just after its value rather than just before. */
static int
is_after(const struct ex_bound *x)
{
	return x->upper == x->inclusive;
}

static int
infinity_of(const struct ex_bound *x)
{
	return !x->v.null ? 0 : x->upper ? 1 : -1;
}

int
ex_bound_cmp(const struct ex_bound *x, const struct ex_bound *y)
{
	int order;

	if (x->v.null || y->v.null)
		return infinity_of(x) - infinity_of(y);
	/* Only corrupt bytes give one range type two subtypes. */
	if (x->v.type != y->v.type)
		return x->v.type < y->v.type ? -1 : 1;
	order = ex_item_cmp(x->v, y->v);
	return order ? order : is_after(x) - is_after(y);
}

bool
ex_span_touches(const struct ex_span *x, const struct ex_span *y)
{
	return ex_bound_cmp(&x->upper, &y->lower) == 0;
}

/* ---- reading ---- */

struct ex_span_reader
ex_span_open(struct val v)
{
	struct ex_span_reader r = {.rest = cur_of(str_skip(v.u.s, 2))};

	r.type = (uint32_t)cur_varint(&r.rest);
	r.subtype = (uint32_t)cur_varint(&r.rest);
	ASSERT(!v.null && cur_ok(&r.rest));
	return r;
}

static struct ex_span
span_of_flags(uint8_t flags)
{
	return (struct ex_span){{.inclusive = flags & LOWER_INCLUSIVE},
	    {.inclusive = flags & UPPER_INCLUSIVE, .upper = true}};
}

bool
ex_span_next(struct ex_span_reader *r, struct ex_span *out)
{
	if (!r->rest.left)
		return false;
	*out = span_of_flags(cur_u8(&r->rest));
	ex_item_get(&r->rest, r->subtype, &out->lower.v);
	ex_item_get(&r->rest, r->subtype, &out->upper.v);
	return true;
}

struct ex_spans
ex_spans_of(struct arena *a, struct val v)
{
	struct ex_spans s = {
	    .type = v.type, .subtype = ex_span_open(v).subtype};

	ex_spans_add_all(a, &s, v);
	return s;
}

/* ---- building ---- */

struct err *
ex_spans_begin(struct arena *a, uint32_t type, struct ex_spans *out)
{
	uint32_t range =
	    ex_is_multirange(type) ? ex_multirange_range(type) : type;

	*out = (struct ex_spans){
	    .type = type, .subtype = ex_range_subtype(a, range)};
	if (out->subtype)
		return NULL;
	return ERR(a, ERRCODE_UNDEFINED_OBJECT,
	    "type with OID %u does not exist", type);
}

static bool
is_over_domain(struct arena *a, uint32_t type, struct ex_user_type *t)
{
	return ex_type_kind(type) != EX_KIND_BUILTIN &&
	       ex_user_type(a,
		   ex_is_multirange(type) ? ex_multirange_range(type) : type,
		   t) &&
	       t->domains;
}

int32_t
ex_bound_typmod(struct arena *a, uint32_t type)
{
	struct ex_user_type t;

	return is_over_domain(a, type, &t) ? t.base_typmod : -1;
}

struct err *
ex_bound_check(struct arena *a, uint32_t type, struct val *bound)
{
	struct ex_user_type t;

	if (bound->null || !is_over_domain(a, type, &t))
		return NULL;
	TRY(ex_assign_typmod(a, t.base_typmod, bound));
	return ex_user_field_check(a, &t, 0, *bound);
}

void
ex_spans_add(struct arena *a, struct ex_spans *s, struct ex_span span)
{
	span.lower.upper = false;
	span.upper.upper = true;
	span.lower.inclusive &= !span.lower.v.null;
	span.upper.inclusive &= !span.upper.v.null;
	if (ex_bound_cmp(&span.lower, &span.upper) >= 0)
		return;
	s->p = arena_more(a, s->p, s->n, &s->cap, sizeof *s->p);
	s->p[s->n++] = span;
}

void
ex_spans_add_all(struct arena *a, struct ex_spans *s, struct val v)
{
	struct ex_span_reader r = ex_span_open(v);
	struct ex_span span;

	while (ex_span_next(&r, &span)) {
		guard_poll();
		s->p = arena_more(a, s->p, s->n, &s->cap, sizeof *s->p);
		s->p[s->n++] = span;
	}
}

/* Moves a bound that lies just after a value to just before the next value. */
static struct err *
canonical(struct arena *a, struct ex_bound *x)
{
	int64_t i = x->v.u.i;
	bool date = x->v.type == EX_DATE;

	if (x->v.null || !is_after(x) ||
	    (date && (i == EX_DATE_MIN || i == EX_DATE_MAX)))
		return NULL;
	if (date && !dt_date_ok(i + 1))
		return ERR(
		    a, ERRCODE_DATETIME_FIELD_OVERFLOW, "date out of range");
	if (i == (x->v.type == EX_INT8 ? INT64_MAX : INT32_MAX))
		return ERR(a, ERRCODE_NUMERIC_VALUE_OUT_OF_RANGE,
		    "%s out of range", ex_type(x->v.type)->sql_name);
	x->v.u.i++;
	x->inclusive = !x->inclusive;
	return NULL;
}

static bool
is_discrete(const struct ex_spans *s)
{
	return ex_type_kind(s->type) == EX_KIND_BUILTIN &&
	       (s->subtype == EX_INT4 || s->subtype == EX_INT8 ||
		   s->subtype == EX_DATE);
}

struct err *
ex_spans_add_given(struct arena *a, struct ex_spans *s, struct ex_span span)
{
	span.lower.upper = false;
	span.upper.upper = true;
	if (!span.lower.v.null && !span.upper.v.null &&
	    ex_item_cmp(span.lower.v, span.upper.v) > 0)
		return ERR(a, ERRCODE_DATA_EXCEPTION,
		    "range lower bound must be less than or equal to range "
		    "upper bound");
	if (is_discrete(s) && ex_bound_cmp(&span.lower, &span.upper) < 0) {
		TRY(canonical(a, &span.lower));
		TRY(canonical(a, &span.upper));
	}
	ex_spans_add(a, s, span);
	return arena_check(a);
}

static int
by_lower_bound(const void *x, const void *y)
{
	return ex_bound_cmp(&((const struct ex_span *)x)->lower,
	    &((const struct ex_span *)y)->lower);
}

void
ex_spans_merge(struct ex_spans *s)
{
	uint32_t last = 0;

	if (s->n < 2)
		return;
	guard_sort(s->p, s->n, sizeof *s->p, by_lower_bound);
	for (uint32_t i = 1; i < s->n; i++) {
		guard_poll();
		if (ex_bound_cmp(&s->p[last].upper, &s->p[i].lower) < 0)
			s->p[++last] = s->p[i];
		else if (ex_bound_cmp(&s->p[last].upper, &s->p[i].upper) < 0)
			s->p[last].upper = s->p[i].upper;
	}
	s->n = last + 1;
}

static unsigned
depth_with(unsigned depth, const struct ex_span *span)
{
	unsigned lower = ex_item_depth(span->lower.v),
		 upper = ex_item_depth(span->upper.v);
	unsigned own = (lower > upper ? lower : upper) + 1;

	return own > depth ? own : depth;
}

struct err *
ex_spans_finish(struct arena *a, const struct ex_spans *s, struct val *out)
{
	unsigned depth = 1;
	struct buf b;

	ASSERT(s->n <= 1 || ex_is_multirange(s->type));
	buf_init(&b, a);
	buf_u8(&b, FORMAT);
	buf_u8(&b, 0);
	buf_varint(&b, s->type);
	buf_varint(&b, s->subtype);
	for (uint32_t i = 0; i < s->n; i++) {
		const struct ex_span *span = &s->p[i];

		guard_poll();
		if ((!span->lower.v.null && span->lower.v.type != s->subtype) ||
		    (!span->upper.v.null && span->upper.v.type != s->subtype))
			return ERR(a, ERRCODE_DATATYPE_MISMATCH,
			    "range types do not match");
		buf_u8(&b, (uint8_t)(span->lower.inclusive * LOWER_INCLUSIVE |
				     span->upper.inclusive * UPPER_INCLUSIVE));
		ex_item_put(&b, span->lower.v);
		ex_item_put(&b, span->upper.v);
		depth = depth_with(depth, span);
		TRY(ex_item_room(a, b.len, depth));
	}
	b.p[1] = (uint8_t)depth;
	*out = val_str(s->type, buf_view(&b));
	return NULL;
}

/* ---- checking ---- */

/* Whether a stored type and subtype fit the type that the reader expects.  The
 * entry of a user's kind without an id stands for any type with its tag. */
static bool
types_fit(uint32_t expected, uint64_t type, uint64_t subtype)
{
	const struct ex_type *t = ex_item_type(type),
			     *sub = ex_item_type(subtype);
	bool any = ex_type_kind(expected) != EX_KIND_BUILTIN &&
		   !ex_user_type_id(expected);

	if (!t || !sub || !sub->row_dec || t->tag != ex_type(expected)->tag ||
	    (!any && type != expected))
		return false;
	if (ex_type_kind(t->oid) != EX_KIND_BUILTIN)
		return true;
	return subtype == (t->tag == CL_TAG_RANGE ? t : ex_type(t->elem))->elem;
}

static bool
check_bound(
    struct cur *c, struct arena *a, uint32_t subtype, struct ex_bound *x)
{
	return ex_item_check(c, a, subtype, &x->v) &&
	       !(x->v.null && x->inclusive);
}

bool
ex_range_row_dec(struct arena *a, struct str bytes, struct val *v)
{
	struct cur c = cur_of(bytes);
	uint8_t format = cur_u8(&c), stated = cur_u8(&c);
	uint64_t type = cur_varint(&c), subtype = cur_varint(&c);
	struct ex_bound last = {0};
	unsigned depth = 1;

	if (!cur_ok(&c) || format != FORMAT ||
	    !ex_item_fits(bytes.len, stated) ||
	    !types_fit(v->type, type, subtype))
		return false;
	for (uint32_t i = 0; c.left; i++) {
		uint8_t flags = cur_u8(&c);
		struct ex_span span = span_of_flags(flags);

		if (flags > (LOWER_INCLUSIVE | UPPER_INCLUSIVE) ||
		    !check_bound(&c, a, (uint32_t)subtype, &span.lower) ||
		    !check_bound(&c, a, (uint32_t)subtype, &span.upper) ||
		    ex_bound_cmp(&span.lower, &span.upper) >= 0)
			return false;
		if (i && (!ex_is_multirange(v->type) ||
			     ex_bound_cmp(&last, &span.lower) >= 0))
			return false;
		last = span.upper;
		depth = depth_with(depth, &span);
	}
	*v = val_str((uint32_t)type, arena_str(a, bytes));
	return depth == stated;
}
