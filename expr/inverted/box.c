#include "expr/inverted/box.h"

#include "base/err.h"

uint64_t
ex_box_longest(unsigned scale)
{
	return scale == EX_BOX_CLASS_MAX ? UINT64_MAX
					 : (UINT64_C(1) << 2 * scale) - 1;
}

struct ex_box_point
ex_box_point_of(struct ex_extent interval)
{
	struct ex_box_point p = {0, interval.min, interval.max};

	while (p.upper - p.lower > ex_box_longest(p.scale))
		p.scale += 1;
	return p;
}

void
ex_box_put_term(struct buf *b, uint32_t group, struct ex_box_point p)
{
	buf_be32(b, group);
	buf_u8(b, p.scale);
	buf_be64(b, p.lower);
	buf_be64(b, p.upper);
}

bool
ex_box_get_point(struct str rest, struct ex_box_point *out)
{
	struct cur in = cur_of(rest);

	out->scale = cur_u8(&in);
	out->lower = cur_be64(&in);
	out->upper = cur_be64(&in);
	return cur_done(&in);
}

struct str
ex_box_encode(struct arena *a, const struct ex_box *box)
{
	struct buf b;

	buf_init(&b, a);
	buf_be32(&b, box->group);
	buf_be64(&b, box->lower.min);
	buf_be64(&b, box->lower.max);
	buf_be64(&b, box->upper.min);
	buf_be64(&b, box->upper.max);
	return buf_view(&b);
}

struct ex_box
ex_box_decode(struct str bytes)
{
	struct cur in = cur_of(bytes);
	struct ex_box box;

	box.group = cur_be32(&in);
	box.lower.min = cur_be64(&in);
	box.lower.max = cur_be64(&in);
	box.upper.min = cur_be64(&in);
	box.upper.max = cur_be64(&in);
	ASSERT(cur_done(&in));
	return box;
}

static bool
advance_in_class(const struct ex_box *box, struct ex_box_point *p)
{
	uint64_t most = ex_box_longest(p->scale);
	uint64_t least = p->scale ? ex_box_longest(p->scale - 1u) + 1 : 0;
	uint64_t first = box->upper.min > most ? box->upper.min - most : 0;

	if (first < box->lower.min)
		first = box->lower.min;
	if (p->lower < first) {
		p->lower = first;
		p->upper = 0;
	} else if (p->upper > box->upper.max) {
		if (p->lower == UINT64_MAX)
			return false;
		p->lower++;
		p->upper = 0;
	}
	if (p->upper < box->upper.min)
		p->upper = box->upper.min;
	return p->lower <= box->lower.max && least <= box->upper.max &&
	       p->lower <= box->upper.max - least;
}

bool
ex_box_advance(const struct ex_box *box, struct ex_box_point *p)
{
	while (p->scale <= EX_BOX_CLASS_MAX && !advance_in_class(box, p))
		*p = (struct ex_box_point){.scale = (uint8_t)(p->scale + 1)};
	return p->scale <= EX_BOX_CLASS_MAX;
}
