/* ORDER BY ... LIMIT with a filter: whether to read rows in the wanted order
 * until enough of them pass, or to read all matches by a more selective key and
 * sort them.
 *
 * Reading in order wins if the other key's ranges hold many rows. There are no
 * histograms to tell, so the nodes count a sample of these ranges. */
#include <math.h>

#include "sql/plan/plan_int.h"

static bool
constant_count(struct sql_exec *x, struct expr *e, double *out)
{
	*out = 0;
	if (!e)
		return true;
	e = sql_fold(x, e);
	if (e->node != EX_CONST || e->u.con.null || e->u.con.u.i < 0)
		return false;
	*out = (double)e->u.con.u.i;
	return true;
}

static double
row_cost(const struct sql_key *k)
{
	return k->index ? SQL_COST_POINT : 1;
}

/* With B rows in the ranges of the best key, of which the fraction s passes the
 * other conditions, each node reads wanted * R / (B * s) of the R rows in the
 * ranges of the sorted key. Returns the B at which both ways cost the same. */
static double
break_even(struct sql_exec *x, const struct sql_choice *c, double wanted)
{
	struct sql_estimate sorted;
	double passing = sql_key_passing(c->best, c);

	sql_key_estimate(c->sorted, c->pkey, &sorted);
	return sqrt(wanted * sorted.rows * sql_nodes_asked(x->env->catalog) *
		    (row_cost(c->sorted) + 1) /
		    (fmax(passing, 1 / sorted.table_rows) * row_cost(c->best)));
}

/* Estimates the rows in the ranges of the best key, up to about `enough`. */
static struct err *
sample(
    struct sql_exec *x, const struct sql_choice *c, double enough, double *rows)
{
	struct sql_scan_req req = {.table = c->rel->table,
	    .index = c->best->index,
	    .limit = (uint64_t)enough + 1};
	struct sql_reach where = {.key = NULL};
	struct sql_ranges r = {0};
	uint64_t count = 0;

	*rows = 0;
	sql_key_ranges(c->best, &r);
	sql_ranges_merge(&r);
	if (!r.n || !sql_ranges_fit(r.items, r.n))
		return NULL;
	sql_key_places(c->pkey, &where);
	req.places = where.places;
	req.n_places = where.n_places;
	req.start = r.items[0].start;
	req.end = r.items[r.n - 1].end;
	req.among = r.items;
	req.n_among = r.n > 1 ? r.n : 0;
	TRY(x->src->ops->scan_sample(x->src, x->arena, &req, &count));
	*rows = (double)count;
	return NULL;
}

struct err *
sql_choose_order(struct sql_exec *x, struct sql_choice *c)
{
	const struct sql_query *q = c->query;
	struct sql_estimate best;
	double limit, offset, enough, rows;

	if (!c->sorted || c->sorted == c->best || !q->limit ||
	    sql_key_is_exact(c->best) || !constant_count(x, q->limit, &limit) ||
	    !constant_count(x, q->offset, &offset))
		return NULL;
	sql_key_estimate(c->best, c->pkey, &best);
	enough = break_even(x, c, limit + offset);
	if (enough >= best.table_rows)
		return NULL;
	rows = best.rows;
	if (sql_key_rank(c->best) && x->src && x->src->ops->scan_sample)
		TRY(sample(x, c, enough, &rows));
	if (rows > enough)
		c->best = c->sorted;
	return NULL;
}
