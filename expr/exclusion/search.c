/* A skip scan. The search advances to the box of the first interval, within one
 * value of that to the box of the second, and so on. */
#include "expr/exclusion/search.h"

#include "base/ordered_map.h"
#include "cluster/key.h"
#include "cluster/msg.h"
#include "expr/array/item.h"
#include "expr/exclusion/footprint.h"
#include "expr/inverted/box.h"
#include "expr/range/range.h"

#define BYTES_TERMINATOR 2u /* its length, in cl_key_bytes */

bool
ex_seek_ordered(void *set, struct str from, struct str *key)
{
	const struct ordered_item *item = ordered_from(set, from);

	if (item)
		*key = item->key;
	return item != NULL;
}

/* ---- keys ---- */

static bool
read_marker(struct cur *c)
{
	struct cl_key_head head;

	return cl_key_read_head(c, CL_KEY_ASC, &head) && !head.null;
}

static bool
skip_bucket(struct cur *c)
{
	int64_t bucket;

	return read_marker(c) && cl_key_read_int(c, CL_KEY_ASC, &bucket);
}

static bool
read_bytes(struct arena *a, struct cur *c, struct str *out)
{
	return read_marker(c) && cl_key_read_bytes(c, CL_KEY_ASC, a, out);
}

static size_t
tests_offset(struct str footprint)
{
	return EX_FOOTPRINT_HEAD +
	       (size_t)(uint8_t)footprint.p[1] * EX_FOOTPRINT_INTERVAL;
}

static bool
read_footprint(struct ex_conflict_search *s, struct str key, struct str *out)
{
	struct cur c = cur_of(str_skip(key, s->bucket.len));

	arena_reset(s->scratch);
	return read_bytes(s->scratch, &c, out) &&
	       out->len >= EX_FOOTPRINT_HEAD &&
	       out->p[0] == EX_FOOTPRINT_FORMAT &&
	       out->len >= tests_offset(*out);
}

bool
ex_conflict_alike(struct arena *a, struct str x, struct str y)
{
	struct cur c = cur_of(x);
	struct str footprint;

	return skip_bucket(&c) &&
	       str_has_prefix(y, str_of(x.p, x.len - c.left)) &&
	       read_bytes(a, &c, &footprint) &&
	       str_has_prefix(y, str_of(x.p, x.len - c.left));
}

struct str
ex_conflict_owner(struct arena *a, struct str key)
{
	struct cur c = cur_of(key);
	struct str footprint, owner;

	return skip_bucket(&c) && read_bytes(a, &c, &footprint) &&
		       read_bytes(a, &c, &owner)
		   ? owner
		   : STR_NONE;
}

/* ---- exact tests ---- */

struct spans {
	struct cur rest;
	struct str lower, upper;
};

static bool
next_span(struct spans *s)
{
	s->lower = cur_lenstr(&s->rest);
	s->upper = cur_lenstr(&s->rest);
	return cur_ok(&s->rest);
}

static bool
read_bound(
    struct arena *a, uint32_t subtype, struct str bytes, struct ex_bound *b)
{
	struct cur c = cur_of(bytes);

	b->v = val_null(subtype);
	if (!bytes.len || (uint8_t)bytes.p[0] == EX_ABOVE_ALL)
		return true;
	if (!ex_item_key_get(&c, a, subtype, &b->v))
		return false;
	b->inclusive = (cur_u8(&c) == EX_AFTER_VALUE) == b->upper;
	return cur_ok(&c);
}

static bool
read_period(struct arena *a, uint32_t type, struct str operand, struct val *out)
{
	struct spans in = {.rest = cur_of(operand)};
	struct ex_spans all;

	if (ex_spans_begin(a, type, &all))
		return false;
	while (next_span(&in)) {
		struct ex_span span = {.upper.upper = true};

		if (!read_bound(a, all.subtype, in.lower, &span.lower) ||
		    !read_bound(a, all.subtype, in.upper, &span.upper))
			return false;
		ex_spans_add(a, &all, span);
	}
	ex_spans_merge(&all);
	return (all.n == 1 || ex_is_multirange(type)) &&
	       !ex_spans_finish(a, &all, out);
}

bool
ex_footprint_values(
    struct arena *a, const struct cl_index *x, struct str key, struct val *vals)
{
	struct cur c = cur_of(key);
	struct str footprint;
	bool ok = skip_bucket(&c) && read_bytes(a, &c, &footprint) &&
		  footprint.len >= EX_FOOTPRINT_HEAD &&
		  footprint.len >= tests_offset(footprint);

	if (ok)
		c = cur_of(str_skip(footprint, tests_offset(footprint)));
	for (uint32_t i = 0; ok && i < x->n_columns; i++) {
		const uint8_t op = cur_u8(&c);
		const struct str operand = cur_lenstr(&c);
		struct cur item = cur_of(operand);

		ok = i + 1 < x->n_columns
			 ? ex_item_key_get(
			       &item, a, x->columns[i].type, &vals[i])
			 : op == EX_EXCLUDE_OVERLAP &&
			       read_period(
				   a, x->columns[i].type, operand, &vals[i]);
	}
	return ok;
}

struct str
ex_footprint_bucket(struct str key)
{
	struct cur c = cur_of(key);

	return skip_bucket(&c) ? str_of(key.p, key.len - c.left) : key;
}

static bool
test_holds(uint8_t op, struct str left, struct str right)
{
	struct spans x = {.rest = cur_of(left)}, y = {.rest = cur_of(right)};
	bool more;

	if (op == EX_EXCLUDE_EQUAL || op == EX_EXCLUDE_UNEQUAL)
		return str_eq(left, right) == (op == EX_EXCLUDE_EQUAL);
	more = next_span(&x) && next_span(&y);
	if (op == EX_EXCLUDE_ADJACENT)
		return more &&
		       (str_eq(x.upper, y.lower) || str_eq(y.upper, x.lower));
	while (more) {
		if (str_cmp(x.upper, y.lower) <= 0)
			more = next_span(&x);
		else if (str_cmp(y.upper, x.lower) <= 0)
			more = next_span(&y);
		else
			return true;
	}
	return false;
}

/* Returns the length of `other` up to the end of the first test that fails, or
 * 0 if the footprints conflict. */
static size_t
failed_test(struct str own, struct str other)
{
	struct cur x = cur_of(str_skip(own, tests_offset(own)));
	struct cur y = cur_of(str_skip(other, tests_offset(other)));

	do {
		uint8_t op = cur_u8(&x), same = cur_u8(&y);
		struct str left = cur_lenstr(&x), right = cur_lenstr(&y);

		if (!cur_ok(&x) || !cur_ok(&y) || op != same)
			return other.len;
		if (!test_holds(op, left, right))
			return other.len - y.left;
	} while (x.left);
	return 0;
}

/* ---- advancing ---- */

static void
seek_to(struct ex_conflict_search *s, struct str start)
{
	buf_set(&s->from, s->bucket);
	cl_key_bytes(&s->from, CL_TAG_NONE, CL_KEY_ASC, start);
	s->from.len -= BYTES_TERMINATOR;
}

/* Skips the footprints that begin with these bytes. */
static void
seek_past(struct ex_conflict_search *s, struct str start)
{
	seek_to(s, start);
	while ((uint8_t)s->from.p[s->from.len - 1] == UINT8_MAX)
		s->from.len--;
	((uint8_t *)s->from.p)[s->from.len - 1]++;
}

static struct ex_box_point
point_at(struct str footprint, size_t at)
{
	struct ex_box_point p;

	(void)ex_box_get_point(
	    str_of(footprint.p + at + 1, EX_FOOTPRINT_INTERVAL - 1), &p);
	return p;
}

static bool
precedes(struct ex_box_point x, struct ex_box_point y)
{
	if (x.scale != y.scale)
		return x.scale < y.scale;
	return x.lower != y.lower ? x.lower < y.lower : x.upper < y.upper;
}

/* Returns whether the interval of `other` at this offset may conflict. If not,
 * it sets the next seek. */
static bool
interval_fits(struct ex_conflict_search *s, struct str other, size_t at)
{
	const struct ex_box_point own = point_at(buf_view(&s->footprint), at);
	const struct ex_box boxes[] = {
	    {0, {0, own.upper}, {own.lower, UINT64_MAX}},
	    {0, {0, own.lower}, {own.lower, own.lower}},
	    {0, {own.upper, own.upper}, {own.upper, UINT64_MAX}}};
	bool adjacent = s->footprint.p[at] == EX_EXCLUDE_ADJACENT;
	struct ex_box_point next = {.scale = UINT8_MAX};

	for (unsigned i = adjacent; i <= (adjacent ? 2u : 0u); i++) {
		struct ex_box_point p = point_at(other, at);

		if (ex_box_has(&boxes[i], p))
			return true;
		if (ex_box_advance(&boxes[i], &p) && precedes(p, next))
			next = p;
	}
	if (next.scale == UINT8_MAX) {
		seek_past(s, str_of(other.p, at));
		return false;
	}
	s->target.len = 0;
	buf_put(&s->target, other.p, at + 1);
	buf_u8(&s->target, next.scale);
	buf_be64(&s->target, next.lower);
	buf_be64(&s->target, next.upper);
	seek_to(s, buf_view(&s->target));
	return false;
}

/* May advance the next seek if it returns false. */
static bool
conflicts(struct ex_conflict_search *s, struct str key)
{
	struct str own = buf_view(&s->footprint), other;
	size_t failed;

	if (!read_footprint(s, key, &other) ||
	    tests_offset(own) != tests_offset(other))
		return false;
	for (size_t at = EX_FOOTPRINT_HEAD; at < tests_offset(own);
	     at += EX_FOOTPRINT_INTERVAL)
		if (!interval_fits(s, other, at))
			return false;
	failed = failed_test(own, other);
	if (failed)
		seek_past(s, str_of(other.p, failed));
	return !failed && !str_eq(key, s->key);
}

void
ex_conflict_init(struct ex_conflict_search *s, struct arena *a, size_t prefix)
{
	*s = (struct ex_conflict_search){
	    .scratch = arena_new(a, "footprint"), .prefix = prefix};
	buf_init(&s->footprint, a);
	buf_init(&s->target, a);
	buf_init(&s->from, a);
}

void
ex_conflict_begin(struct ex_conflict_search *s, struct str key)
{
	struct cur c =
	    cur_of(key.len > s->prefix ? str_skip(key, s->prefix) : STR(""));
	struct str footprint;

	s->key = s->bucket = key;
	s->from.len = s->footprint.len = 0;
	if (!skip_bucket(&c))
		return;
	s->bucket.len -= c.left;
	if (!read_footprint(s, key, &footprint))
		return;
	buf_str(&s->footprint, footprint);
	buf_str(&s->from, s->bucket);
}

uint32_t
ex_overlap_ranges(struct arena *a, struct str key, struct cl_key_range *out)
{
	const size_t at = EX_FOOTPRINT_HEAD;
	struct ex_conflict_search s;
	struct ex_box_point own;

	_Static_assert(
	    EX_OVERLAP_RANGES == EX_BOX_CLASS_MAX + 1, "one a class");
	ex_conflict_init(&s, a, 0);
	ex_conflict_begin(&s, key);
	arena_free(s.scratch);
	if (!s.from.len || tests_offset(buf_view(&s.footprint)) == at) {
		*out = (struct cl_key_range){
		    s.bucket, cl_key_after_prefix(a, s.bucket)};
		return 1;
	}
	own = point_at(buf_view(&s.footprint), at);
	for (uint8_t scale = 0; scale <= EX_BOX_CLASS_MAX; scale++) {
		const uint64_t most = ex_box_longest(scale);

		buf_set(&s.target, str_of(s.footprint.p, at + 1));
		buf_u8(&s.target, scale);
		buf_be64(&s.target, own.lower > most ? own.lower - most : 0);
		seek_to(&s, buf_view(&s.target));
		out[scale].start = arena_str(a, buf_view(&s.from));
		s.target.len -= sizeof own.lower;
		buf_be64(&s.target, own.upper);
		seek_past(&s, buf_view(&s.target));
		out[scale].end = arena_str(a, buf_view(&s.from));
	}
	return EX_OVERLAP_RANGES;
}

void
ex_conflict_skip(struct ex_conflict_search *s, struct str key)
{
	if (!s->from.len || str_cmp(buf_view(&s->from), key) > 0 ||
	    !str_has_prefix(key, s->bucket))
		return;
	buf_set(&s->from, key);
	buf_u8(&s->from, 0);
}

bool
ex_conflict_next(struct ex_conflict_search *s, ex_key_seek *seek, void *set,
    struct str *found)
{
	while (s->from.len && seek(set, buf_view(&s->from), found) &&
	       str_has_prefix(*found, s->bucket)) {
		bool hit = conflicts(s, *found);

		ex_conflict_skip(s, *found);
		if (hit)
			return true;
	}
	return false;
}
