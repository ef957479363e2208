/* array_sort and array_reverse. Both rearrange the first dimension, and keep
 * the bounds. The binder applies collations (sql/bind/collate.c). */
#include "base/guard.h"
#include "expr/array/array_int.h"
#include "expr/func_int.h"
#include "expr/record/record.h"

struct ordering {
	size_t stride; /* elements in an item */
	bool descending, nulls_first;
	bool nested; /* the items are arrays, in which NULL is the largest */
};

/* A member of the first dimension. */
struct item {
	const struct val *values;
	const struct ordering *by;
};

static int
compare_items(const void *left, const void *right)
{
	const struct item *x = left, *y = right;
	const struct ordering *by = x->by;
	int order = 0;

	if (!by->nested && x->values->null != y->values->null)
		return x->values->null == by->nulls_first ? -1 : 1;
	for (size_t i = 0; !order && i < by->stride; i++)
		order = ex_item_cmp(x->values[i], y->values[i]);
	return by->descending ? (order < 0) - (order > 0) : order;
}

/* Anonymous records can differ in their fields. */
static struct err *
check_order(struct arena *a, uint32_t elem, const struct val *v, uint32_t n)
{
	const struct val *last = NULL;
	int order;

	if (!ex_type(elem)->cmp)
		return ex_no_comparison(a, elem, false);
	for (uint32_t i = 0; ex_type_is_record(elem) && i < n; i++) {
		if (v[i].null)
			continue;
		if (last)
			TRY(ex_record_compare(a, *last, v[i], false, &order));
		last = &v[i];
	}
	return NULL;
}

/* Reverses the array unless it `sorts`. */
static struct err *
rearrange(struct arena *a, struct val array, struct ordering by, bool sorts,
    struct val *out)
{
	const struct ex_array r = ex_array_open(array);
	uint32_t length = r.dims.n ? (uint32_t)r.dims.length[0] : 0, count;
	const struct val *values;
	struct ex_array_builder b;
	struct item *items;

	*out = array;
	if (length < 2)
		return NULL;
	values = ex_array_values(a, array, &count);
	by.stride = count / length;
	by.nested = r.dims.n > 1;
	items = NEW_N(a, struct item, length);
	for (uint32_t i = 0; i < length; i++)
		items[sorts ? i : length - 1 - i] =
		    (struct item){values + i * by.stride, &by};
	if (sorts) {
		TRY(check_order(a, r.elem, values, count));
		guard_sort(items, length, sizeof *items, compare_items);
	}
	ex_array_begin(&b, a, r.elem);
	for (uint32_t i = 0; i < length; i++)
		for (size_t k = 0; k < by.stride; k++)
			TRY(ex_array_add(&b, items[i].values[k]));
	return ex_array_finish(&b, a, &r.dims, out);
}

BODY(array_sort)
{
	struct ordering by = {.descending = n > 1 && args[1].u.b};

	by.nulls_first = n > 2 ? args[2].u.b : by.descending;
	return rearrange(ctx->arena, args[0], by, true, out);
}

BODY(array_reverse)
{
	UNUSED(n);
	return rearrange(ctx->arena, args[0], (struct ordering){0}, false, out);
}

#define A EX_ANYARRAY
#define SORT(id, ...)                                                          \
	{                                                                      \
		FN_HEAD(id, "array_sort", A, __VA_ARGS__),                     \
		    .fn = array_sort, .strict = true,                          \
		    FN_NAMES("array", "descending", "nulls_first")             \
	}

static const struct ex_func funcs[] = {
    FN(6381, "array_reverse", array_reverse, A, A),
    SORT(6388, A),
    SORT(6389, A, EX_BOOL),
    SORT(6390, A, EX_BOOL, EX_BOOL),
};
EX_FUNCS(ex_funcs_array_order);
