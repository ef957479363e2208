#include "expr/exclusion/footprint.h"

#include <xxhash.h>

#include "expr/array/item.h"
#include "expr/inverted/box.h"
#include "expr/inverted/gist.h"
#include "expr/net/inet.h"
#include "expr/range/range.h"

struct making {
	struct buf head; /* and the intervals */
	struct buf tests, operand, bound;
};

enum ex_exclusion_op
ex_exclusion_op(struct str name, uint32_t type)
{
	enum cl_tag tag = ex_type(type) ? ex_type(type)->tag : CL_TAG_NONE;
	bool spans = tag == CL_TAG_RANGE || tag == CL_TAG_MULTIRANGE;

	if (tag == CL_TAG_NONE || !ex_type(type)->key_enc)
		return EX_EXCLUDE_NONE;
	if (str_eq(name, STR("=")))
		return EX_EXCLUDE_EQUAL;
	if (str_eq(name, STR("<>")))
		return EX_EXCLUDE_UNEQUAL;
	if (str_eq(name, STR("&&")) && (spans || tag == CL_TAG_INET))
		return EX_EXCLUDE_OVERLAP;
	return str_eq(name, STR("-|-")) && spans ? EX_EXCLUDE_ADJACENT
						 : EX_EXCLUDE_NONE;
}

static void
put_interval(struct making *m, enum ex_exclusion_op op, struct ex_extent e)
{
	struct ex_box_point p = ex_box_point_of(e);

	m->head.p[1]++;
	buf_u8(&m->head, (uint8_t)op);
	buf_u8(&m->head, p.scale);
	buf_be64(&m->head, p.lower);
	buf_be64(&m->head, p.upper);
}

static void
put_bound(struct making *m, const struct ex_bound *b, bool upper)
{
	m->bound.len = 0;
	if (!b->v.null) {
		ex_item_key_put(&m->bound, b->v);
		buf_u8(&m->bound,
		    b->inclusive == upper ? EX_AFTER_VALUE : EX_BEFORE_VALUE);
	} else if (upper) {
		buf_u8(&m->bound, EX_ABOVE_ALL);
	}
	buf_lenstr(&m->operand, buf_view(&m->bound));
}

/* Only the outer bounds of a multirange count for adjacency. Returns false for
 * an empty value. */
static bool
put_spans(struct making *m, enum ex_exclusion_op op, struct val v)
{
	struct arena *a = m->head.arena;
	struct ex_spans s = ex_spans_of(a, v);
	struct ex_extent e = {0, UINT64_MAX};

	if (!s.n)
		return false;
	for (uint32_t i = 0; i < s.n; i++) {
		if (op == EX_EXCLUDE_OVERLAP || i == 0)
			put_bound(m, &s.p[i].lower, false);
		if (op == EX_EXCLUDE_OVERLAP || i == s.n - 1)
			put_bound(m, &s.p[i].upper, true);
	}
	if (!s.p[0].lower.v.null)
		e.min = ex_gist_coordinate(a, s.p[0].lower.v);
	if (!s.p[s.n - 1].upper.v.null)
		e.max = ex_gist_coordinate(a, s.p[s.n - 1].upper.v);
	put_interval(m, op, e);
	return true;
}

/* A network is the span of its addresses. If two overlap, so do both halves of
 * their addresses, and each half fits an interval. */
static void
put_network(struct making *m, struct val v)
{
	struct ex_inet x = ex_inet_network(ex_inet_of(v));
	uint64_t halves[2][2] = {{0}};

	for (unsigned upper = 0; upper < 2; upper++) {
		buf_varint(&m->operand, x.size + 2);
		buf_u8(&m->operand, (uint8_t)x.size);
		for (unsigned i = 0; i < x.size; i++) {
			uint64_t *half = &halves[i / 8][upper];

			if (upper)
				x.addr[i] |= (uint8_t)~ex_inet_mask(x.bits, i);
			*half = *half << 8 | x.addr[i];
			buf_u8(&m->operand, x.addr[i]);
		}
		buf_u8(&m->operand, upper ? EX_AFTER_VALUE : EX_BEFORE_VALUE);
	}
	for (unsigned i = 0; i < 2; i++)
		put_interval(m, EX_EXCLUDE_OVERLAP,
		    (struct ex_extent){halves[i][0], halves[i][1]});
}

struct val *
ex_footprint_entry(struct arena *a, const struct cl_index *x,
    const struct val *vals, struct str pk)
{
	struct val *entry = NEW_N(a, struct val, 3);
	uint64_t bucket = 0;
	struct making m;

	buf_init(&m.head, a);
	buf_init(&m.tests, a);
	buf_init(&m.operand, a);
	buf_init(&m.bound, a);
	buf_u8(&m.head, EX_FOOTPRINT_FORMAT);
	buf_u8(&m.head, 0);
	for (uint32_t i = 0; i < x->n_columns; i++) {
		enum ex_exclusion_op op =
		    ex_exclusion_op(x->columns[i].excludes, x->columns[i].type);

		ASSERT(op != EX_EXCLUDE_NONE && !vals[i].null);
		m.operand.len = 0;
		if (op == EX_EXCLUDE_EQUAL || op == EX_EXCLUDE_UNEQUAL)
			ex_item_key_put(&m.operand, vals[i]);
		else if (ex_type(vals[i].type)->tag == CL_TAG_INET)
			put_network(&m, vals[i]);
		else if (!put_spans(&m, op, vals[i]))
			return NULL;
		if (op == EX_EXCLUDE_EQUAL)
			bucket = XXH3_64bits_withSeed(
			    m.operand.p, m.operand.len, bucket);
		buf_u8(&m.tests, (uint8_t)op);
		buf_lenstr(&m.tests, buf_view(&m.operand));
	}
	buf_str(&m.head, buf_view(&m.tests));
	entry[0] = val_int(EX_INT8, (int64_t)bucket);
	entry[1] = val_str(EX_BYTEA, buf_view(&m.head));
	entry[2] = val_str(EX_BYTEA, pk);
	return entry;
}
