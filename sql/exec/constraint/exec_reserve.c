/* Makes nextval() in a select list cost one round trip per batch of rows.
 *
 * The node reads ahead only to count the rows. The select list still calls
 * nextval() row by row, so currval() is unaffected, and exactly the values that
 * it uses are drawn. */
#include "sql/exec/exec_int.h"
#include "sql/exec/spill/store.h"
#include "sql/plan/timing.h"

#define BATCH_MAX 50000u

/* ---- whether rows may be read ahead ---- */

/* Deeper queries and joins count as volatile. */
#define DEPTH_MAX 16

static bool query_is_volatile(const struct sql_query *q, int depth);

static bool
is_volatile(const struct expr *e)
{
	return e && sql_expr_volatile(e);
}

static bool
from_is_volatile(const struct sql_join_node *j, int depth)
{
	const struct sql_rel *r = j->rel;

	if (depth > DEPTH_MAX)
		return true;
	if (j->kind != SQL_FROM_REL)
		return is_volatile(j->on) ||
		       from_is_volatile(j->left, depth + 1) ||
		       from_is_volatile(j->right, depth + 1);
	for (uint32_t i = 0; i < r->n_calls; i++)
		if (is_volatile(r->calls[i].call))
			return true;
	if (r->kind == SQL_REL_CTE)
		return r->with->boundary->volatile_;
	return r->kind == SQL_REL_QUERY &&
	       query_is_volatile(r->query, depth + 1);
}

static bool
input_is_volatile(const struct sql_query *q, int depth)
{
	return q->kind != SQL_SELECT_PLAIN || is_volatile(q->where) ||
	       is_volatile(q->having) || q->returns_sets ||
	       (q->from && from_is_volatile(q->from, depth));
}

static bool
query_is_volatile(const struct sql_query *q, int depth)
{
	for (uint32_t i = 0; i < q->n_outs; i++)
		if (is_volatile(q->outs[i].expr))
			return true;
	for (uint32_t i = 0; i < q->n_rows * q->width; i++)
		if (is_volatile(q->rows[i / q->width][i % q->width]))
			return true;
	return q->kind != SQL_SELECT_VALUES && input_is_volatile(q, depth);
}

bool
sql_input_is_volatile(const struct sql_query *q)
{
	return input_is_volatile(q, 0);
}

/* ---- the node ---- */

struct reserve {
	struct sql_node node;
	struct ex_sequence *draws; /* `value` is the number of calls per row */
	uint32_t n_draws, width;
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

		TRY(sql_pull(r->node.left, &row));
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
		r->batch =
		    sql_store_new(sql_temp_of(n->x), n->x->work, r->width);
		r->reader = sql_reader_new(r->batch);
	}
	if (sql_reader_position(r->reader) == sql_store_count(r->batch))
		TRY(read_batch(r));
	return sql_reader_next(r->reader, row);
}

struct sql_node *
sql_reserve_node(struct sql_exec *x, struct sql_node *child, uint32_t width,
    struct expr *const *es, uint32_t n, uint64_t limit, bool to_client)
{
	struct reserve *r = NULL;

	for (uint32_t i = 0; i < n && x->env->ex->sequence; i++) {
		uint32_t id = ex_draws(es[i]), k = 0;

		if (!id)
			continue;
		if (!r) {
			r = sql_node_new(x, sizeof *r, NULL, reserve_next);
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
	r->width = width;
	r->left = limit ? limit : UINT64_MAX;
	r->batch_max = BATCH_MAX;
	r->to_client = to_client;
	r->node.left = child;
	return &r->node;
}

struct sql_node *
sql_buffer_node(
    struct sql_exec *x, struct sql_node *child, uint32_t width, uint64_t limit)
{
	struct reserve *r = sql_node_new(x, sizeof *r, NULL, reserve_next);

	r->width = width;
	r->left = r->batch_max = limit ? limit : UINT64_MAX;
	r->node.left = child;
	return &r->node;
}
