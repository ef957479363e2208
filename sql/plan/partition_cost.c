/* The rows are estimated from the partitioned table's statistics. The cost is
 * scaled up from one partition, because partitions may have their own indexes
 * and are too many to price each. */
#include "sql/plan/partition_cost.h"

#include <math.h>

#include "sql/partition/tree.h"
#include "sql/plan/leaves.h"
#include "sql/plan/methods.h"
#include "sql/plan/pushdown.h"

#define COUNTED_MAX 8u   /* partitions whose rows are counted */
#define ROWS_AHEAD  20.0 /* in the first page of a merged partition */

struct pricing {
	struct sql_exec *x;
	struct sql_partition_demand how;
	struct sql_leaves leaves;
	double rows; /* in all of them */
	/* The largest of the counted partitions. */
	struct sql_rel *rel;
	struct sql_conjs conjs;
	double scale; /* from its rows to those of the average partition */
	double trip;
};

/* Returns false if no partition can be read. */
static bool
choose_example(struct pricing *p)
{
	uint32_t n = p->leaves.n, largest = 0;
	uint32_t counted = n < COUNTED_MAX ? n : COUNTED_MAX;
	double most = 0, sum = 0;

	for (uint32_t k = 0; k < counted; k++) {
		uint32_t i = (2 * k + 1) * n / (2 * counted);
		double rows = sql_table_rows(p->x, p->leaves.items[i].table);

		sum += rows;
		largest = rows > most ? i : largest;
		most = fmax(most, rows);
	}
	if (!n ||
	    sql_leaves_bind(p->x, &p->leaves, largest, &p->rel, &p->conjs))
		return false;
	p->rows = sum / counted * n;
	p->scale = sum / counted / most;
	p->trip = sql_round_trip_cost(p->x, p->rel->table);
	return true;
}

/* The cost of n partitions, if that of the example is `one`. */
static double
cost_of(const struct pricing *p, double one, double scale, double n)
{
	double disabled = one >= SQL_COST_DISABLED ? SQL_COST_DISABLED : 0;
	bool overlap = !(p->x->env->disabled & SQL_METHOD_ASYNC_APPEND);

	return disabled + fmax(0, one - disabled - p->trip) * scale * n +
	       p->trip * (1 + (n - 1) * (overlap ? SQL_OVERLAPPED_TRIP : 1));
}

static bool
is_column(const struct sql_rel *r, const struct expr *e, uint32_t id)
{
	for (uint32_t i = 0; e && e->node == EX_COLUMN && i < r->n_used; i++)
		if (r->cols[r->used[i]].pos == e->u.col + 1)
			return r->cols[r->used[i]].id == id;
	return false;
}

/* Whether each value of the lookup goes to one partition. */
static bool
is_routed(const struct sql_rel *r, const struct sql_lookup *l)
{
	const struct sql_part_key *key = &r->partitions->key;

	for (uint32_t k = 0; k < key->n; k++) {
		bool found = key->strategy == 'r' && l->lower && l->upper &&
			     is_column(r, l->range, key->columns[k]);

		for (uint32_t i = 0; i < l->n_exprs; i++)
			found |= is_column(r, l->exprs[i], key->columns[k]);
		if (!found)
			return false;
	}
	return key->n > 0;
}

static void
price_all(const struct pricing *p, struct sql_estimate *out)
{
	const struct sql_lookup *lookup = p->how.lookup;
	double n = p->leaves.n;
	struct sql_lookup share;
	struct sql_estimate one;

	if (lookup && is_routed(p->leaves.rel, lookup)) {
		n = fmax(1, fmin(n, lookup->n_values));
		share = *lookup;
		share.n_values = (uint32_t)ceil(lookup->n_values / n);
		lookup = &share;
	}
	sql_estimate_lookup(
	    p->x, p->rel, p->conjs.items, p->conjs.n, lookup, &one);
	out->access = one.access;
	out->startup = one.startup;
	out->cost = cost_of(p, one.cost, p->scale, n);
	if (p->leaves.n == 1)
		out->rows = one.rows;
	else if (cl_is_hierarchy(p->leaves.rel->table))
		out->rows = fmax(1, one.rows * p->scale * n);
}

/* Takes the estimate for all rows in any order. */
static bool
price_order(const struct pricing *p, struct sql_estimate *out)
{
	const struct sql_leaves *all = &p->leaves;
	double wanted = p->how.wanted, each = out->rows / all->n;
	bool limited = wanted > 0 && wanted <= SQL_MERGE_LIMIT_MAX;
	double share = wanted > 0 ? fmin(1, wanted / out->rows) : 1;
	double opened = fmax(all->merged, ceil(share * all->n));
	/* A merge reads ahead in every partition. */
	double taken = fmin(wanted, wanted / opened + ROWS_AHEAD);
	struct sql_estimate one;

	if (!sql_leaves_can_merge(all, limited))
		return false;
	if (sql_estimate_ordered(p->x, p->how.order, p->rel, p->conjs.items,
		p->conjs.n, taken, &one)) {
		out->cost =
		    cost_of(p, one.cost, share < 1 ? 1 : p->scale, opened);
		out->startup = cost_of(p, one.startup, 1, all->merged);
		return true;
	}
	one.cost = out->cost / all->n + sql_sort_cost(each, wanted);
	out->cost = p->trip + one.cost * opened;
	out->startup = p->trip + one.cost * all->merged;
	return limited && sql_leaves_can_sort(all, p->how.order);
}

bool
sql_estimate_partitions(struct sql_exec *x, const struct sql_rel *r,
    const struct sql_conj *conjs, uint32_t n, struct sql_partition_demand how,
    struct sql_estimate *out)
{
	struct sql_exec trial = *x;
	struct pricing p = {&trial, .how = how};
	struct sql_rel whole = *r;
	bool found = true;

	trial.arena = arena_new(x->arena, "partition estimate");
	whole.partitions = NULL;
	sql_estimate_lookup(&trial, &whole, conjs, n, how.lookup, out);
	sql_leaves_find(&trial, r, conjs, n, how.order, &p.leaves);
	if (choose_example(&p)) {
		if (p.leaves.n <= COUNTED_MAX)
			out->rows = fmin(out->rows, p.rows);
		price_all(&p, out);
		found = !how.order || price_order(&p, out);
	} else {
		*out = (struct sql_estimate){out->table_rows, .rows = 1};
	}
	arena_free(trial.arena);
	return found;
}

double
sql_tables_read(
    struct sql_exec *x, const struct sql_rel *r, const struct sql_conjs *conjs)
{
	struct sql_leaves leaves = {.n = 1};

	if (r->partitions)
		sql_leaves_find(x, r, conjs->items, conjs->n, NULL, &leaves);
	return leaves.n;
}

bool
sql_can_push_to_partitions(struct sql_exec *x, const struct sql_rel *r)
{
	struct sql_rel whole = *r;

	whole.partitions = NULL;
	return sql_can_push(x, &whole);
}
