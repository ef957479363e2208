/* ts_rewrite with the targets and substitutes that a query returns. */
#include "expr/fts/ts_rewrite.h"

#include "base/guard.h"
#include "gateway/system/functions/query_text.h"
#include "gateway/system/relation.h"

struct rewriting {
	struct buf query;
	struct arena *scratch;
	const struct val *row;
	struct val *out;
};

static struct err *
apply_rule(void *arg)
{
	struct rewriting *r = arg;
	const struct val args[] = {
	    val_str(EX_TSQUERY, arena_str(r->scratch, buf_view(&r->query))),
	    r->row[0], r->row[1]};
	struct str result;

	TRY(ex_ts_rewrite(r->scratch, args, &result));
	buf_set(&r->query, result);
	return NULL;
}

static struct err *
take_rule(void *arg, struct arena *a, const struct gw_plan *plan,
    const struct val *row)
{
	struct rewriting *r = arg;
	struct err *e;

	if (plan->n_columns != 2 || row[0].type != EX_TSQUERY ||
	    row[1].type != EX_TSQUERY || row[0].null || row[1].null)
		return NULL;
	r->row = row;
	r->scratch = arena_new(a, "rewrite rule");
	e = guard_run_ambient(r->scratch, apply_rule, r);
	e = e ? err_copy(a, e) : NULL;
	arena_free(r->scratch);
	return e;
}

static struct err *
check_columns(struct arena *a, const struct gw_plan *plan)
{
	if (plan->n_columns != 2 || plan->columns[0].type != EX_TSQUERY ||
	    plan->columns[1].type != EX_TSQUERY)
		return ERR(a, ERRCODE_INVALID_PARAMETER_VALUE,
		    "ts_rewrite query must return two tsquery columns");
	return NULL;
}

static struct err *
sort_result(void *arg)
{
	struct rewriting *r = arg;
	struct str query = buf_view(&r->query);

	TRY(ex_ts_sort(r->query.arena, &query));
	ex_set_str(r->out, query);
	return NULL;
}

BODY(rewrite_by_query)
{
	struct rewriting r = {.out = out};
	const struct gw_query_text q = {.text = args[1].u.s,
	    .check = check_columns,
	    .sink = {take_rule, &r}};

	UNUSED(n);
	buf_init(&r.query, ctx->arena);
	buf_str(&r.query, args[0].u.s);
	TRY(gw_query_text_run(ctx, &q));
	return guard_run_ambient(ctx->arena, sort_result, &r);
}

static const struct ex_func funcs[] = {
    FN_VOLATILE_IS(EX_RUNS_QUERY, 3685, "ts_rewrite", rewrite_by_query,
	EX_TSQUERY, EX_TSQUERY, EX_TEXT),
};
GW_FUNCTIONS(ts_rewrite);
