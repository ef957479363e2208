/* ltree: the functions that compare, cut and join paths. */
#include "expr/extension/ltree/ltree.h"

#include "base/guard.h"

static uint32_t
levels_of(struct str text)
{
	uint32_t n = text.len > 0;

	for (size_t i = 0; i < text.len; i++)
		n += text.p[i] == '.';
	return n;
}

/* Returns the labels from `start` up to but not including `end`. */
static struct str
labels_between(struct lt_path p, uint32_t start, uint32_t end)
{
	if (start == end)
		return STR("");
	return str_of(p.labels[start].p,
	    (size_t)(p.labels[end - 1].p - p.labels[start].p) +
		p.labels[end - 1].len);
}

/* Counts the leading labels of y that x has from position `at` on. */
static uint32_t
common_labels(struct lt_path x, uint32_t at, struct lt_path y)
{
	uint32_t n = 0;

	guard_poll();
	while (at + n < x.n && n < y.n && str_eq(x.labels[at + n], y.labels[n]))
		n++;
	return n;
}

static struct err *
cut(struct arena *a, struct lt_path p, int64_t start, int64_t end,
    struct val *out)
{
	if (start < 0 || start >= p.n || end < start || end > INT32_MAX)
		return ERR(
		    a, ERRCODE_INVALID_PARAMETER_VALUE, "invalid positions");
	ex_set_str(out, labels_between(p, (uint32_t)start,
			    end < p.n ? (uint32_t)end : p.n));
	return NULL;
}

BODY(subltree)
{
	UNUSED(n);
	return cut(ctx->arena, ex_ltree_split(ctx->arena, args[0].u.s),
	    args[1].u.i, args[2].u.i, out);
}

BODY(subpath)
{
	struct lt_path p = ex_ltree_split(ctx->arena, args[0].u.s);
	int64_t start = args[1].u.i, length = n > 2 ? args[2].u.i : p.n;

	/* In PostgreSQL 15, a negative offset may wrap around twice. */
	for (int i = 0; i < 2 && start < 0; i++)
		start += p.n;
	return cut(
	    ctx->arena, p, start, (length < 0 ? p.n : start) + length, out);
}

BODY(position)
{
	struct lt_path x = ex_ltree_split(ctx->arena, args[0].u.s);
	struct lt_path y = ex_ltree_split(ctx->arena, args[1].u.s);
	int64_t at = n > 2 ? args[2].u.i : 0;

	if (at < 0)
		at = at + x.n > 0 ? at + x.n : 0;
	while (at < x.n && common_labels(x, (uint32_t)at, y) < y.n)
		at++;
	ex_set_int(out, y.n && at < x.n ? at : -1);
	return NULL;
}

BODY(nlevel)
{
	UNUSED(ctx);
	UNUSED(n);
	ex_set_int(out, levels_of(args[0].u.s));
	return NULL;
}

/* ltree2text and text2ltree */
BODY(convert)
{
	UNUSED(n);
	return ex_in(
	    ctx->arena, &ex_env_default, out->type, -1, args[0].u.s, out);
}

BODY(concatenate)
{
	uint32_t levels = levels_of(args[0].u.s) + levels_of(args[1].u.s);
	struct buf b;

	for (uint32_t i = 0; i < n; i++)
		if (args[i].type == EX_TEXT)
			TRY(convert(ctx, &args[i], 1, out));
	if (levels > LT_LEVELS_MAX)
		return ERR(ctx->arena, ERRCODE_PROGRAM_LIMIT_EXCEEDED,
		    "number of ltree levels (%u) exceeds the maximum allowed "
		    "(%u)",
		    levels, LT_LEVELS_MAX);
	buf_init(&b, ctx->arena);
	buf_str(&b, args[0].u.s);
	buf_put(&b, ".", args[0].u.s.len && args[1].u.s.len);
	buf_str(&b, args[1].u.s);
	ex_set_str(out, buf_view(&b));
	return NULL;
}

/* The longest common proper ancestor. The empty path has none. */
BODY(lca)
{
	struct lt_path common = {.n = 0};

	if (n == 1)
		TRY(ex_ltree_values(ctx->arena, args, &args, &n));
	for (uint32_t i = 0; i < n; i++) {
		struct lt_path parent = ex_ltree_split(ctx->arena, args[i].u.s);

		if (!parent.n)
			return NULL;
		parent.n--;
		if (i)
			parent.n = common_labels(common, 0, parent);
		common = parent;
	}
	if (n)
		ex_set_str(out, labels_between(common, 0, common.n));
	return NULL;
}

#define P  EX_LTREE
#define I4 EX_INT4

static const struct ex_func funcs[] = {
    ORDER_FUNCS("ltree.ltree_", P, LT_FN_EQUAL, 2030151, 2030152, 2030153,
	2030154, 2030155),
    FN(2030156, "ltree.ltree_cmp", ex_order_cmp, I4, P, P),
    FN(2030157, "ltree.subltree", subltree, P, P, I4, I4),
    FN(2030158, "ltree.subpath", subpath, P, P, I4, I4),
    FN(2030159, "ltree.subpath", subpath, P, P, I4),
    FN(2030160, "ltree.index", position, I4, P, P),
    FN(2030161, "ltree.index", position, I4, P, P, I4),
    FN(2030162, "ltree.nlevel", nlevel, I4, P),
    FN(2030163, "ltree.ltree2text", convert, EX_TEXT, P),
    FN(2030164, "ltree.text2ltree", convert, P, EX_TEXT),
    FN_ROBUST(2030165, "ltree.ltree_addltree", concatenate, P, P, P),
    FN_ROBUST(2030166, "ltree.ltree_addtext", concatenate, P, P, EX_TEXT),
    FN_ROBUST(2030167, "ltree.ltree_textadd", concatenate, P, EX_TEXT, P),
    FN(2030171, "ltree.lca", lca, P, P + 1),
    FN(2030172, "ltree.lca", lca, P, P, P),
    FN(2030173, "ltree.lca", lca, P, P, P, P),
    FN(2030174, "ltree.lca", lca, P, P, P, P, P),
    FN(2030175, "ltree.lca", lca, P, P, P, P, P, P),
    FN(2030176, "ltree.lca", lca, P, P, P, P, P, P, P),
    FN(2030177, "ltree.lca", lca, P, P, P, P, P, P, P, P),
    FN(2030178, "ltree.lca", lca, P, P, P, P, P, P, P, P, P),
};

static const struct ex_op ops[] = {
    ORDER_OPS(P, LT_FN_EQUAL, 2030151, 2030152, 2030153, 2030154, 2030155),
    {"||", P, P, 2030165},
    {"||", P, EX_TEXT, 2030166},
    {"||", EX_TEXT, P, 2030167},
};

static const struct ex_opclass opclasses[] = {
    {2030190, "ltree_ops", EX_BTREE, P, .is_default = true},
    {2030193, "hash_ltree_ops", EX_HASH, P, .is_default = true},
    {2030191, "gist_ltree_ops", EX_GIST, P, .is_default = true, .siglen = 4,
	.terms = ex_ltree_terms, .query = ex_ltree_query},
    {2030192, "gist__ltree_ops", EX_GIST, P + 1, .is_default = true,
	.siglen = 1, .terms = ex_ltree_terms, .query = ex_ltree_query},
};

static EX_AREA(area, EX_WITH(ops));
static const struct ex_funcs *const areas[] = {
    &area, &ex_ltree_types, &ex_ltree_tests};
EX_EXTENSION(ltree, .name = "ltree", .version = "1.2",
    .comment = "paths of labels in a hierarchy", EX_WITH(areas),
    EX_WITH(opclasses));
