/* Makes nextval() in a select list cost one round trip per batch of rows.
 *
 * The node reads ahead only to count the rows. The select list still calls
 * nextval() row by row, so currval() is unaffected, and exactly the values that
 * it uses are drawn. */
#include "sql/exec/build.h"
#include "sql/exec/spill/store.h"

#define BATCH_MAX 50000u

struct reserve {
	struct sql_node node;
	struct ex_sequence *draws; /* `value` is the number of calls per row */
	uint32_t n_draws;
	uint64_t left; /* rows that may still be read ahead */
	uint64_t batch_max;
	bool to_client, ended;
	struct sql_store *batch;
	struct sql_reader *reader;
};

static struct err *
read_batch(struct reserve *r)
{
	struct sql_exec *x = r->node.x;
	const struct ex_env *env = x->env->ex;
	uint64_t n = 0, most = r->left < r->batch_max ? r->left : r->batch_max;

	if (r->to_client && x->asked && x->asked < most)
		most = x->asked;
	sql_store_clear(r->batch);
	for (; n < most && !r->ended; n += !r->ended) {
		struct val *row;

		TRY(sql_pull_some(r->node.left, most - n, &row));
		r->ended = !row;
		if (row)
			TRY(sql_store_add(r->batch, row));
	}
	r->left -= n;
	for (uint32_t i = 0; n > 1 && i < r->n_draws; i++) {
		struct ex_sequence call = r->draws[i];

		call.value *= (int64_t)n;
		TRY(env->sequence(env->arg, x->arena, &call));
	}
	return NULL;
}

static struct err *
reserve_next(struct sql_node *n, struct val **row)
{
	struct reserve *r = (struct reserve *)(void *)n;

	if (!r->batch) {
		r->batch = sql_store_new(
		    sql_temp_of(n->x), n->x->work, n->plan->width);
		r->reader = sql_reader_new(r->batch);
	}
	if (sql_reader_position(r->reader) == sql_store_count(r->batch))
		TRY(read_batch(r));
	return sql_reader_next(r->reader, row);
}

struct sql_node *
sql_build_reserve(const struct sql_plan_node *plan, struct sql_node *child)
{
	uint64_t limit = plan->u.select.limit;
	uint32_t n = plan->u.select.n;
	struct sql_exec *x = child->x;
	struct reserve *r = NULL;

	for (uint32_t i = 0; i < n && x->env->ex->sequence; i++) {
		uint32_t id = ex_draws(plan->u.select.es[i]), k = 0;

		if (!id)
			continue;
		if (!r) {
			r = sql_node_above(
			    plan, child, sizeof *r, NULL, reserve_next);
			r->draws = NEW_N(x->arena, struct ex_sequence, n);
		}
		while (k < r->n_draws && r->draws[k].id != id)
			k++;
		r->n_draws += k == r->n_draws;
		r->draws[k].op = EX_RESERVE;
		r->draws[k].id = id;
		r->draws[k].value++;
	}
	if (!r)
		return child;
	r->left = limit ? limit : UINT64_MAX;
	r->batch_max = BATCH_MAX;
	r->to_client = plan->u.select.to_client;
	return &r->node;
}

struct sql_node *
sql_build_buffer(const struct sql_plan_node *plan, struct sql_node *child)
{
	uint64_t limit = plan->u.limit.count;
	struct reserve *r =
	    sql_node_above(plan, child, sizeof *r, NULL, reserve_next);

	r->left = r->batch_max = limit ? limit : UINT64_MAX;
	return &r->node;
}
