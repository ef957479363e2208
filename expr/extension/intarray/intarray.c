/* intarray: its functions, operators and operator classes. */
#include "expr/extension/intarray/intarray.h"

#include <stdlib.h>
#include <strings.h>

#include "base/guard.h"

enum {
	FN_ARRAY_EQ = 744,
	FN_OVERLAP = 2140100,
	FN_CONTAINS,
	FN_CONTAINED,
	FN_MATCHES,
	FN_MATCHED,
	FN_SAME
};

/* ---- lists ---- */

/* Concatenates n arguments, each of which is an array or an integer. */
static struct err *
read_list(
    struct arena *a, const struct val *args, uint32_t n, struct ia_list *out)
{
	size_t total = 1;

	for (uint32_t i = 0; i < n; i++)
		total += args[i].type == EX_INT4 ? 1 : ex_array_open(args[i]).n;
	*out = (struct ia_list){.items = NEW_N(a, int32_t, total)};
	for (uint32_t i = 0; i < n; i++) {
		struct ex_array array;
		struct val v;

		if (args[i].type == EX_INT4) {
			out->items[out->n++] = (int32_t)args[i].u.i;
			continue;
		}
		array = ex_array_open(args[i]);
		out->dims = array.dims;
		while (ex_array_next(&array, &v)) {
			if (v.null)
				return ERR(a, ERRCODE_NULL_VALUE_NOT_ALLOWED,
				    "array must not contain nulls");
			out->items[out->n++] = (int32_t)v.u.i;
		}
	}
	return NULL;
}

static int
ascending(const void *x, const void *y)
{
	int32_t i = *(const int32_t *)x, k = *(const int32_t *)y;

	return (i > k) - (i < k);
}

static int
descending(const void *x, const void *y)
{
	return -ascending(x, y);
}

static struct err *
read_sorted(
    struct arena *a, const struct val *args, uint32_t n, struct ia_list *out)
{
	TRY(read_list(a, args, n, out));
	guard_sort(out->items, out->n, sizeof *out->items, ascending);
	return NULL;
}

bool
ex_intarray_has(const struct ia_list *sorted, int32_t item)
{
	guard_poll();
	return bsearch(&item, sorted->items, sorted->n, sizeof item, ascending);
}

static struct ia_list
without_repeats(struct ia_list x)
{
	uint32_t kept = 0;

	for (uint32_t i = 0; i < x.n; i++)
		if (!kept || x.items[kept - 1] != x.items[i])
			x.items[kept++] = x.items[i];
	x.n = kept;
	return x;
}

/* Lists the elements of x that y has or, if not `shared`, that y lacks. */
static struct err *
select_items(struct arena *a, struct val x, struct val y, bool shared,
    struct ia_list *out)
{
	struct ia_list other;
	uint32_t kept = 0;

	TRY(read_list(a, &x, 1, out));
	TRY(read_sorted(a, &y, 1, &other));
	for (uint32_t i = 0; i < out->n; i++)
		if (ex_intarray_has(&other, out->items[i]) == shared)
			out->items[kept++] = out->items[i];
	out->n = kept;
	return NULL;
}

static struct err *
make_array(struct arena *a, struct ia_list x, const struct ex_dims *dims,
    struct val *out)
{
	struct ex_array_builder b;

	ex_array_begin(&b, a, EX_INT4);
	for (uint32_t i = 0; i < x.n; i++)
		TRY(ex_array_add(&b, val_int(EX_INT4, x.items[i])));
	return ex_array_finish(&b, a, x.n ? dims : NULL, out);
}

/* Keeps the lower bounds. A list that has shrunk lies along the first
 * dimension. */
static struct err *
make_edited(struct arena *a, struct ia_list x, struct val *out)
{
	uint32_t before;

	TRY(ex_dims_count(a, &x.dims, &before));
	for (int i = 0; x.n != before && i < x.dims.n; i++)
		x.dims.length[i] = i ? 1 : (int32_t)x.n;
	return make_array(a, x, &x.dims, out);
}

static struct err *
make_set(struct arena *a, struct ia_list x, struct val *out)
{
	guard_sort(x.items, x.n, sizeof *x.items, ascending);
	return make_array(a, without_repeats(x), NULL, out);
}

/* ---- functions ---- */

BODY(icount)
{
	UNUSED(ctx);
	UNUSED(n);
	ex_set_int(out, ex_array_open(args[0]).n);
	return NULL;
}

/* The direction of a list with one element is not checked. */
BODY(sort)
{
	const char *order = n > 1 ? arena_cstr(ctx->arena, args[1].u.s) : "asc";
	bool down = strcasecmp(order, "desc") == 0;
	struct ia_list x;

	TRY(read_list(ctx->arena, args, 1, &x));
	if (x.n > 1 && !down && strcasecmp(order, "asc") != 0)
		return ERR(ctx->arena, ERRCODE_INVALID_PARAMETER_VALUE,
		    "second parameter must be \"ASC\" or \"DESC\"");
	guard_sort(
	    x.items, x.n, sizeof *x.items, down ? descending : ascending);
	return make_edited(ctx->arena, x, out);
}

BODY(sort_desc)
{
	const struct val both[] = {args[0], val_str(EX_TEXT, STR("desc"))};

	return sort(ctx, both, n + 1, out);
}

BODY(uniq)
{
	struct ia_list x;

	TRY(read_list(ctx->arena, args, n, &x));
	return make_edited(ctx->arena, without_repeats(x), out);
}

BODY(idx)
{
	struct ia_list x;
	uint32_t i = 0;

	/* The item that is looked for ends the list, as a sentinel. */
	TRY(read_list(ctx->arena, args, n, &x));
	while (x.items[i] != args[1].u.i)
		i++;
	ex_set_int(out, i + 1 < x.n ? i + 1 : 0);
	return NULL;
}

/* A negative start, and a length that is not positive, count from the end. */
BODY(subarray)
{
	int64_t start = args[1].u.i, length = n > 2 ? args[2].u.i : 0, end;
	struct ia_list x;
	uint32_t kept = 0;

	TRY(read_list(ctx->arena, args, 1, &x));
	start = start < 0 ? start + x.n : start - (start > 0);
	end = (length > 0 ? start : x.n) + length;
	for (int64_t i = start < 0 ? 0 : start; i < end && i < x.n; i++)
		x.items[kept++] = x.items[i];
	x.n = kept;
	return make_array(ctx->arena, x, NULL, out);
}

BODY(concatenate)
{
	struct ia_list x;

	TRY(read_list(ctx->arena, args, n, &x));
	return make_array(ctx->arena, x, NULL, out);
}

BODY(set_union)
{
	struct ia_list x;

	TRY(read_list(ctx->arena, args, n, &x));
	return make_set(ctx->arena, x, out);
}

/* Subtracting an integer keeps the order and the duplicates of the others. */
BODY(subtract)
{
	struct ia_list x;

	UNUSED(n);
	TRY(select_items(ctx->arena, args[0], args[1], false, &x));
	return (args[1].type == EX_INT4 ? make_edited : make_set)(
	    ctx->arena, x, out);
}

BODY(intersect)
{
	struct ia_list x;

	UNUSED(n);
	TRY(select_items(ctx->arena, args[0], args[1], true, &x));
	return make_set(ctx->arena, x, out);
}

BODY(overlap)
{
	struct ia_list x;

	UNUSED(n);
	TRY(select_items(ctx->arena, args[0], args[1], true, &x));
	ex_set_bool(out, x.n > 0);
	return NULL;
}

BODY(contained)
{
	struct ia_list x;

	UNUSED(n);
	TRY(select_items(ctx->arena, args[0], args[1], false, &x));
	ex_set_bool(out, x.n == 0);
	return NULL;
}

BODY(contains)
{
	return contained(ctx, (const struct val[]){args[1], args[0]}, n, out);
}

BODY(same_or_different)
{
	struct ia_list x, y;
	bool same;

	UNUSED(n);
	TRY(read_sorted(ctx->arena, &args[0], 1, &x));
	TRY(read_sorted(ctx->arena, &args[1], 1, &y));
	same =
	    x.n == y.n && memcmp(x.items, y.items, x.n * sizeof *x.items) == 0;
	ex_set_bool(out, same == (ctx->call->u.func->id == FN_SAME));
	return NULL;
}

BODY(matches)
{
	bool query_first = args[0].type == EX_QUERY_INT;
	struct ia_list x;

	UNUSED(n);
	TRY(read_sorted(ctx->arena, &args[query_first], 1, &x));
	ex_set_bool(
	    out, ex_intarray_matches(ctx->arena, &x, args[!query_first]));
	return NULL;
}

/* ---- indexes ---- */

void
ex_intarray_add_term(struct ex_term_set *s, int32_t item)
{
	buf_be32(&s->term, (uint32_t)item);
	ex_term_set_add(s);
}

/* The term of an empty array, which every array contains. */
static void
add_empty(struct ex_term_set *s)
{
	buf_u8(&s->term, 'e');
	ex_term_set_add(s);
}

static void
terms(struct ex_term_set *out, struct val v)
{
	struct ex_array array = ex_array_open(v);

	if (!array.n)
		add_empty(out);
	while (ex_array_next(&array, &v))
		if (!v.null)
			ex_intarray_add_term(out, (int32_t)v.u.i);
}

static struct ex_term_query
query(struct arena *a, const struct ex_term_condition *c)
{
	struct ex_term_set s = ex_term_set_new(a);
	uint32_t id = c->call->u.func->id;
	bool within = id == (c->side ? FN_CONTAINS : FN_CONTAINED);
	bool around = id == (c->side ? FN_CONTAINED : FN_CONTAINS);
	bool some = within || id == FN_OVERLAP;

	if (id == FN_MATCHES || id == FN_MATCHED)
		return ex_intarray_term_query(a, c->value, c->column);
	if (around ? !ex_array_open(c->value).n : !some && id != FN_ARRAY_EQ)
		return (struct ex_term_query){.op = EX_TERM_ANY};
	terms(&s, c->value);
	if (within)
		add_empty(&s);
	return ex_term_set_query(
	    &s, some ? EX_TERM_OR : EX_TERM_AND, c->column);
}

#define A  EX_INT4_ARRAY
#define I4 EX_INT4
#define Q  EX_QUERY_INT

static const struct ex_func funcs[] = {
    EX_TYPE_IO("intarray.bqarr_", Q),
    FN_ROBUST(FN_OVERLAP, "intarray._int_overlap", overlap, EX_BOOL, A, A),
    FN_ROBUST(FN_CONTAINS, "intarray._int_contains", contains, EX_BOOL, A, A),
    FN_ROBUST(
	FN_CONTAINED, "intarray._int_contained", contained, EX_BOOL, A, A),
    FN_ROBUST(FN_MATCHES, "intarray.boolop", matches, EX_BOOL, A, Q),
    FN_ROBUST(FN_MATCHED, "intarray.rboolop", matches, EX_BOOL, Q, A),
    {FN_HEAD(FN_SAME, "intarray._int_same", EX_BOOL, A, A),
	.fn = same_or_different, .strict = true, .wants_call = true},
    {FN_HEAD(2140110, "intarray._int_different", EX_BOOL, A, A),
	.fn = same_or_different, .strict = true, .wants_call = true},
    FN(2140111, "intarray.icount", icount, I4, A),
    FN(2140112, "intarray.idx", idx, I4, A, I4),
    FN_ROBUST(2140113, "intarray.intarray_push_elem", concatenate, A, A, I4),
    FN_ROBUST(2140114, "intarray.intarray_push_array", concatenate, A, A, A),
    FN_ROBUST(2140115, "intarray.intarray_del_elem", subtract, A, A, I4),
    FN_ROBUST(2140116, "intarray.intset_subtract", subtract, A, A, A),
    FN_ROBUST(2140117, "intarray.intset_union_elem", set_union, A, A, I4),
    FN_ROBUST(2140118, "intarray._int_union", set_union, A, A, A),
    FN_ROBUST(2140119, "intarray._int_inter", intersect, A, A, A),
    FN(2140120, "intarray.intset", concatenate, A, I4),
    FN(2140121, "intarray.sort", sort, A, A),
    FN(2140122, "intarray.sort", sort, A, A, EX_TEXT),
    FN(2140123, "intarray.sort_asc", sort, A, A),
    FN(2140124, "intarray.sort_desc", sort_desc, A, A),
    FN(2140125, "intarray.subarray", subarray, A, A, I4),
    FN(2140126, "intarray.subarray", subarray, A, A, I4, I4),
    FN(2140127, "intarray.uniq", uniq, A, A),
};

static const struct ex_op ops[] = {
    {"&&", A, A, FN_OVERLAP},
    {"@>", A, A, FN_CONTAINS},
    {"<@", A, A, FN_CONTAINED},
    {"@@", A, Q, FN_MATCHES},
    {"~~", Q, A, FN_MATCHED},
    {"#", 0, A, 2140111},
    {"#", A, I4, 2140112},
    {"+", A, I4, 2140113},
    {"+", A, A, 2140114},
    {"-", A, I4, 2140115},
    {"-", A, A, 2140116},
    {"|", A, I4, 2140117},
    {"|", A, A, 2140118},
    {"&", A, A, 2140119},
};

static const struct ex_opclass opclasses[] = {
    {2140190, "gin__int_ops", EX_GIN, A, .terms = terms, .query = query},
    {2140191, "gist__int_ops", EX_GIST, A, .is_default = true, .terms = terms,
	.query = query},
    {2140192, "gist__intbig_ops", EX_GIST, A, .siglen = 1, .terms = terms,
	.query = query},
};

static const struct ex_type *const types[] = {&ex_type_def_query_int};
static EX_AREA(area, EX_WITH(ops), EX_WITH(types));
static const struct ex_funcs *const areas[] = {&area};
EX_EXTENSION(intarray, .name = "intarray", .version = "1.5",
    .comment = "integer arrays as lists and sets", EX_WITH(areas),
    EX_WITH(opclasses));
