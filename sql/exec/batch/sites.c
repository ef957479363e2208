/* Chooses the parts of expressions that trials evaluate.
 *
 * A site is a subquery, or the outermost conditional expression around it. A
 * trial thus runs a subquery only for the rows that reach it, and never for a
 * row that a policy hides. */
#include "expr/by_host.h"
#include "sql/exec/batch/batch_int.h"
#include "sql/exec/batch/library_calls.h"
#include "sql/exec/batch/lookahead.h"
#include "sql/plan/condition.h"
#include "sql/rewrite/replace.h"

#define DEPTH_MAX 16u

struct sql_sites {
	struct sql_operands exprs;
	struct arena *scratch;
	struct sql_trials trials; /* of `held` */
	const struct sql_held_rows *held;
	struct sql_library_calls *library;
};

static bool
is_correlated(const struct expr *e, void *arg)
{
	const struct sql_sub *sub = sql_sub_of(e);
	const struct sql_exec *x = arg;

	return sub && (sub->boundary->n_captures ||
			  (x->trial && sub->boundary->needs));
}

/* Leaves out the conjuncts that must not run ahead. */
static struct expr *
harmless_conjuncts(struct sql_exec *x, const struct expr *e)
{
	struct sql_operands kept = {0};

	for (uint32_t i = 0; i < e->n_args; i++)
		if (!(sql_expr_traits(x, e->args[i]) &
			(SQL_HAS_EFFECTS | SQL_CALLS_ROUTINE)))
			sql_operands_add(x->arena, &kept, e->args[i]);
	return sql_join_and(x, kept.items, kept.n);
}

static struct sql_sites *
sites_new(struct sql_exec *x)
{
	struct sql_sites *s = NEW(x->arena, struct sql_sites);

	s->scratch = arena_new(x->arena, "trial");
	s->trials.x = x;
	return s;
}

static struct sql_sites *
collect(struct sql_exec *x, struct sql_sites *s, struct expr *e, unsigned depth)
{
	if (!sql_expr_any(e, is_correlated, x))
		return s;
	if (depth < DEPTH_MAX && !sql_sub_of(e) &&
	    (e->node == EX_CALL || e->n_args == 1)) {
		for (uint32_t i = 0; i < e->n_args; i++)
			s = collect(x, s, e->args[i], depth + 1);
		return s;
	}
	if (e->node == EX_AND && !x->trial)
		e = harmless_conjuncts(x, e);
	if (!sql_suits_trial(sql_expr_traits(x, e)) || e->node == EX_SPREAD ||
	    sql_expr_returns_set(e))
		return s;
	s = s ? s : sites_new(x);
	sql_operands_add(x->arena, &s->exprs, e);
	return s;
}

struct sql_sites *
sql_sites_add(struct sql_exec *x, struct sql_sites *sites, struct expr *e)
{
	struct sql_library_calls *library;

	if (!e || e->node <= EX_PARAM)
		return sites;
	library = sql_library_calls_add(x, sql_sites_library_calls(sites), e);
	if (library) {
		sites = sites ? sites : sites_new(x);
		sites->library = library;
	}
	if (!x->plan->nested.n_subs || !sql_may_prefetch(x))
		return sites;
	return collect(x, sites, e, 0);
}

struct sql_library_calls *
sql_sites_library_calls(const struct sql_sites *sites)
{
	return sites ? sites->library : NULL;
}

bool
sql_sites_have_subqueries(const struct sql_sites *sites)
{
	return sites && sites->exprs.n;
}

struct within {
	struct sql_exec *x;
	struct sql_sites *sites;
	const struct sql_query *q;
	uint64_t rels;
};

static struct err *
add_if_within(struct expr *e, void *arg, struct expr **out)
{
	struct within *w = arg;

	*out = sql_has_subquery(e) ? NULL : e;
	if (*out || sql_rels_of(w->q, e) & ~w->rels ||
	    sql_expr_has(e, EX_BOUND))
		return NULL;
	w->sites = sql_sites_add(w->x, w->sites, e);
	*out = e;
	return NULL;
}

struct sql_sites *
sql_sites_within(struct sql_exec *x, struct sql_sites *sites,
    const struct sql_query *q, uint64_t rels, struct expr *e)
{
	struct within w = {x, sites, q, rels};
	struct sql_rewrite how = {.before = add_if_within, .arg = &w};

	if (e && x->plan->nested.n_slots)
		(void)sql_rewritten(x->arena, e, &how);
	return w.sites;
}

/* The rows of an open table are held with other types than expressions see. */
static bool
may_have_sites(const struct sql_change *ch)
{
	return !ch->table->open && !ch->system && !ch->conflict_system;
}

struct sql_sites *
sql_sites_of_set(struct sql_exec *x, struct sql_sites *sites,
    const struct sql_change *ch, struct expr *guard)
{
	if (!may_have_sites(ch))
		return sites;
	sites = sql_sites_add(x, sites, guard);
	for (uint32_t i = 0; i < ch->n_set; i++)
		if (ch->set[i].source != SQL_ASSIGN_FIELD &&
		    ((x->plan->nested.n_slots &&
			 sql_has_subquery(ch->set[i].expr)) ||
			ex_is_sandboxed(ch->set[i].expr)))
			sites = sql_sites_add(x, sites,
			    sql_only_if(x->arena, guard, ch->set[i].expr));
	return sites;
}

struct sql_sites *
sql_sites_of_returning(struct sql_exec *x, const struct sql_change *ch)
{
	struct sql_sites *sites = NULL;

	/* The held rows have only one side. */
	if (!x->plan->nested.n_slots || sql_returns_sides(ch))
		return NULL;
	for (uint32_t i = 0; i < ch->n_returning && may_have_sites(ch); i++)
		sites = sql_sites_add(x, sites, ch->returning[i].expr);
	return sites;
}

/* A site that fails does not keep the others from being batched. */
struct err *
sql_sites_try(struct sql_sites *sites, struct sql_exec *trial,
    const struct val *row, uint32_t width)
{
	struct ex_ctx ctx = sql_ctx(trial, sites->scratch, row, width);
	struct err *pending = NULL;
	bool any = false;
	struct val v;

	arena_reset(sites->scratch);
	for (uint32_t i = 0; i < sites->exprs.n; i++) {
		struct err *e = sql_defer_pending(
		    trial, ex_eval(&ctx, sites->exprs.items[i], &v), &pending);

		if (e && !sql_is_local_error(e))
			return e;
		any |= !e;
	}
	return any ? pending : sql_trial_refuse(trial);
}

static struct err *
try_held(void *arg, struct sql_exec *trial, uint32_t i)
{
	struct sql_sites *s = arg;
	const struct val *row = s->held->row(s->held->arg, i);

	return row ? sql_sites_try(s, trial, row, s->held->width) : NULL;
}

struct err *
sql_sites_prepare(
    struct sql_sites *sites, struct sql_held_rows *rows, uint32_t i, uint32_t n)
{
	if (!sites)
		return NULL;
	if (sites->exprs.n && i >= rows->prepared &&
	    sql_may_prefetch(sites->trials.x)) {
		sites->held = rows;
		sites->trials.fn = try_held;
		sites->trials.arg = sites;
		TRY(sql_prefetch(&sites->trials, i, n, &rows->prepared));
	}
	return sites->library
		   ? sql_library_calls_prepare(sites->library, rows, i, n)
		   : NULL;
}
