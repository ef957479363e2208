/* Assignment to one element of an array whose bytes the caller owns. */
#include "expr/array/array_int.h"
#include "expr/outline.h"

static bool
is_next(const struct ex_array *r, const int64_t *subscripts, uint32_t n)
{
	return n == 1 && r->dims.n == 1 && r->n < EX_ELEMENTS_MAX &&
	       *subscripts == (int64_t)r->dims.lower[0] + r->n &&
	       *subscripts < INT32_MAX;
}

/* Fails if the new length of the list takes more bytes than the old one. */
static bool
count_one_more(struct arena *scratch, struct str array, char *bytes)
{
	struct cur head = cur_of(array);
	size_t at;
	struct buf length;

	(void)cur_bytes(&head, 2); /* format and depth */
	(void)cur_varint(&head);   /* element type */
	(void)cur_u8(&head);       /* dimensions */
	at = array.len - head.left;
	buf_init(&length, scratch);
	buf_varint(&length, cur_varint(&head) + 1);
	if (at + length.len != array.len - head.left)
		return false;
	memcpy(bytes + at, length.p, length.len);
	return true;
}

bool
ex_array_put(struct arena *scratch, struct val *array, char *bytes, size_t room,
    struct ex_outline *o, const int64_t *subscripts, uint32_t n, struct val v)
{
	struct ex_array r = ex_array_open(*array);
	size_t len = array->u.s.len, start = len, end = len, total;
	uint32_t position = r.n;
	bool appends = is_next(&r, subscripts, n);
	struct buf item;

	ASSERT(array->u.s.p == bytes && len <= room);
	/* Another depth could change that of the array. */
	if (v.type != r.elem || ex_item_depth(v) + 1 != ex_item_depth(*array) ||
	    !(appends || ex_array_position(&r.dims, subscripts, n, &position)))
		return false;
	if (!appends) {
		ex_array_seek(&r, o, position);
		start = len - r.items.left;
		ex_array_skip(&r, 1);
		end = len - r.items.left;
	}
	/* v may point into the array. */
	buf_init(&item, scratch);
	ex_item_put(&item, v);
	total = len - (end - start) + item.len;
	if (total > room ||
	    !ex_item_fits(total + EX_ARRAY_HEAD_MAX, ex_item_depth(*array)) ||
	    (appends && !count_one_more(scratch, array->u.s, bytes)))
		return false;
	if (total != len) {
		memmove(bytes + start + item.len, bytes + end, len - end);
		for (uint32_t i = position + 1; o && i < o->n; i++)
			o->starts[i] += (uint32_t)(total - len);
	}
	memcpy(bytes + start, item.p, item.len);
	array->u.s.len = total;
	return true;
}
