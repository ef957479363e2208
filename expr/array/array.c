/* Reading, building and validating the flat form of arrays. */
#include "expr/array/array_int.h"
#include "expr/outline.h"
#include "expr/type_impl.h"

#define FORMAT 1

/* ---- dimensions ---- */

struct err *
ex_dims_too_many(struct arena *a, int64_t n)
{
	return ERR(a, ERRCODE_PROGRAM_LIMIT_EXCEEDED,
	    "number of array dimensions (%lld) exceeds the maximum allowed "
	    "(%d)",
	    (long long)n, EX_DIMS_MAX);
}

struct err *
ex_dims_count(struct arena *a, const struct ex_dims *dims, uint32_t *n)
{
	int64_t count = dims->n > 0;

	*n = 0;
	for (int i = 0; i < dims->n && count >= 0 && count <= INT32_MAX; i++)
		count = dims->length[i] < 0 ? -1 : count * dims->length[i];
	if (count < 0 || count > EX_ELEMENTS_MAX)
		return ERR(a, ERRCODE_PROGRAM_LIMIT_EXCEEDED,
		    "array size exceeds the maximum allowed (%d)",
		    EX_ELEMENTS_MAX);
	for (int i = 0; i < dims->n; i++)
		if ((int64_t)dims->lower[i] + dims->length[i] > INT32_MAX)
			return ERR(a, ERRCODE_PROGRAM_LIMIT_EXCEEDED,
			    "array lower bound is too large: %d",
			    dims->lower[i]);
	*n = (uint32_t)count;
	return NULL;
}

bool
ex_dims_equal(const struct ex_dims *x, const struct ex_dims *y)
{
	if (x->n != y->n)
		return false;
	for (int i = 0; i < x->n; i++)
		if (x->length[i] != y->length[i] || x->lower[i] != y->lower[i])
			return false;
	return true;
}

void
ex_dims_text(struct buf *b, const struct ex_dims *dims)
{
	for (int i = 0; i < dims->n; i++)
		buf_printf(b, "[%d:%d]", dims->lower[i],
		    dims->lower[i] + (dims->length[i] - 1));
}

/* ---- reading ---- */

static bool
read_head(struct str bytes, struct ex_array *r)
{
	struct cur c = cur_of(bytes);
	bool ok = cur_u8(&c) == FORMAT;
	uint64_t elem, n;

	(void)cur_u8(&c); /* depth */
	elem = cur_varint(&c);
	r->elem = (uint32_t)elem;
	r->dims.n = cur_u8(&c);
	if (!ok || elem > UINT32_MAX || r->dims.n > EX_DIMS_MAX)
		return false;
	n = r->dims.n > 0;
	for (int i = 0; i < r->dims.n; i++) {
		uint64_t length = cur_varint(&c);
		int64_t lower = ex_unzigzag(cur_varint(&c));

		if (!length || length > EX_ELEMENTS_MAX || lower < INT32_MIN ||
		    lower > INT32_MAX - (int64_t)length)
			return false;
		n *= length;
		if (n > EX_ELEMENTS_MAX)
			return false;
		r->dims.length[i] = (int32_t)length;
		r->dims.lower[i] = (int32_t)lower;
	}
	r->n = (uint32_t)n;
	r->items = c;
	return cur_ok(&c);
}

struct ex_array
ex_array_open(struct val v)
{
	struct ex_array r = {0};

	if (v.null || !read_head(v.u.s, &r))
		UNREACHABLE();
	return r;
}

bool
ex_array_next(struct ex_array *r, struct val *out)
{
	if (!r->items.left)
		return false;
	ex_item_get(&r->items, r->elem, out);
	return true;
}

void
ex_array_skip(struct ex_array *r, uint32_t n)
{
	while (n-- > 0)
		ex_item_skip(&r->items);
	ASSERT(cur_ok(&r->items));
}

/* The outline counts from the first item, because the header can grow. */
void
ex_array_seek(struct ex_array *r, struct ex_outline *o, uint32_t n)
{
	size_t all = r->items.left;

	if (!o) {
		ex_array_skip(r, n);
		return;
	}
	if (!o->n)
		ex_outline_add(o, 0);
	(void)cur_bytes(&r->items, o->starts[n < o->n ? n : o->n - 1]);
	while (o->n <= n) {
		ex_array_skip(r, 1);
		ex_outline_add(o, all - r->items.left);
	}
	ASSERT(cur_ok(&r->items));
}

bool
ex_array_position(const struct ex_dims *dims, const int64_t *subscripts,
    uint32_t n, uint32_t *out)
{
	*out = 0;
	if (!n || n != (uint32_t)dims->n)
		return false;
	for (uint32_t i = 0; i < n; i++) {
		int64_t at = subscripts[i], lower = dims->lower[i];

		if (at < lower || at >= lower + dims->length[i])
			return false;
		*out =
		    *out * (uint32_t)dims->length[i] + (uint32_t)(at - lower);
	}
	return true;
}

struct val *
ex_array_values(struct arena *a, struct val v, uint32_t *n)
{
	struct ex_array r = ex_array_open(v);
	struct val *values = NEW_N(a, struct val, r.n + 1);

	for (*n = 0; ex_array_next(&r, &values[*n]); ++*n)
		continue;
	return values;
}

bool
ex_array_row_dec(struct arena *a, struct str bytes, struct val *v)
{
	struct ex_array r;
	unsigned depth = 0;

	if (!read_head(bytes, &r) || !ex_item_type(r.elem) ||
	    !ex_type_array(r.elem))
		return false;
	for (uint32_t i = 0; i < r.n; i++) {
		struct val x;

		if (!ex_item_check(&r.items, a, r.elem, &x))
			return false;
		if (ex_item_depth(x) > depth)
			depth = ex_item_depth(x);
	}
	if (!cur_done(&r.items) || (uint8_t)bytes.p[1] != depth + 1 ||
	    !ex_item_fits(bytes.len, depth + 1))
		return false;
	*v = val_str(ex_type_array(r.elem), arena_str(a, bytes));
	return true;
}

/* ---- building ---- */

struct err *
ex_array_type_of(struct arena *a, uint32_t elem, uint32_t *out)
{
	*out = ex_type_array(elem);
	if (*out)
		return NULL;
	return ERR(a, ERRCODE_UNDEFINED_OBJECT,
	    "could not find array type for data type %s",
	    ex_type_format(a, elem, -1));
}

void
ex_array_begin(struct ex_array_builder *b, struct arena *a, uint32_t elem)
{
	ASSERT(ex_type_array(elem));
	*b = (struct ex_array_builder){.elem = elem};
	buf_init(&b->items, a);
}

/* Tests the limits after adding to a buffer that had room for `cap` bytes. */
static struct err *
grown(struct ex_array_builder *b, size_t cap, unsigned depth)
{
	size_t size = b->items.len + EX_ARRAY_HEAD_MAX;

	if (depth > b->depth)
		b->depth = (uint8_t)depth;
	if (cap == b->items.cap && ex_item_fits(size, b->depth + 1u))
		return NULL;
	return ex_item_room(b->items.arena, size, b->depth + 1u);
}

struct err *
ex_array_add(struct ex_array_builder *b, struct val v)
{
	size_t cap = b->items.cap;

	v.type = b->elem;
	ex_item_put(&b->items, v);
	b->n++;
	return grown(b, cap, ex_item_depth(v));
}

struct err *
ex_array_add_all(struct ex_array_builder *b, struct val array)
{
	struct ex_array r = ex_array_open(array);

	ASSERT(r.elem == b->elem);
	buf_put(&b->items, r.items.p, r.items.left);
	b->n += r.n;
	return grown(b, 0, ex_item_depth(array) - 1u);
}

struct err *
ex_array_finish(const struct ex_array_builder *b, struct arena *a,
    const struct ex_dims *dims, struct val *out)
{
	struct ex_dims list = {1, {(int32_t)b->n}, {1}};
	struct buf bytes;
	uint32_t n;

	if (!dims)
		dims = &list;
	TRY(ex_dims_count(a, dims, &n));
	ASSERT(n == b->n);
	buf_init(&bytes, a);
	(void)buf_reserve(&bytes, 8 + 10 * (size_t)dims->n + b->items.len);
	buf_u8(&bytes, FORMAT);
	buf_u8(&bytes, (uint8_t)(b->depth + 1));
	buf_varint(&bytes, b->elem);
	buf_u8(&bytes, n ? (uint8_t)dims->n : 0);
	for (int i = 0; n && i < dims->n; i++) {
		buf_varint(&bytes, (uint64_t)dims->length[i]);
		buf_varint(&bytes, ex_zigzag(dims->lower[i]));
	}
	buf_str(&bytes, buf_view(&b->items));
	*out = val_str(ex_type_array(b->elem), buf_view(&bytes));
	return NULL;
}

struct err *
ex_array_make(struct arena *a, uint32_t elem, const struct val *values,
    uint32_t n, struct val *out)
{
	struct ex_array_builder b;

	ex_array_begin(&b, a, elem);
	for (uint32_t i = 0; i < n; i++)
		TRY(ex_array_add(&b, values[i]));
	return ex_array_finish(&b, a, NULL, out);
}
