/* Decides the rows of ON CONFLICT DO NOTHING in their order.
 *
 * A skipped row is not locked, so its conflict can end while the statement
 * waits for another row. The statement therefore skips a row only after all its
 * waits for earlier ones: each row is an item of sql/constraint/lock_order.h,
 * which either conflicts or gets its keys locked. */
#include <stdlib.h>

#include "sql/constraint/lock_order.h"
#include "sql/exec/modify/modify.h"
#include "sql/exec/partition/route.h"

struct skipping {
	struct sql_lock_batch batch;
	struct sql_batch *b;
	struct sql_edit **es;
	bool examined; /* all rows are, and nothing has happened since */
};

static struct err *
examine(struct sql_batch *b, struct sql_edit **es, uint32_t n, bool *busy)
{
	const struct sql_get_req how = {.lock.busy = busy};

	return sql_find_met(b->x, b->table, b->arena, es, n, &how);
}

struct err *
sql_lock_new_rows(struct sql_batch *b, struct sql_edit *const *es, uint32_t n,
    bool *busy, bool *all)
{
	struct sql_edit **new = NEW_N(b->arena, struct sql_edit *, n);
	struct sql_writes ws = {0};
	uint32_t k = 0;

	for (uint32_t i = 0; i < n; i++)
		if (!es[i]->old)
			new[k++] = es[i];
	if (k)
		TRY((b->table->partitioning.strategy ? sql_route_new_row_writes
						     : sql_new_row_writes)(
		    b->x, b->table, b->arena, new, k, &ws));
	return sql_lock_writes(b->x->src, b->arena, ws, busy, all);
}

static int
by_key(const void *x, const void *y)
{
	return str_cmp((*(struct sql_edit *const *)x)->given_key,
	    (*(struct sql_edit *const *)y)->given_key);
}

/* Follows the last back-off. Rows without an order of their own get one that
 * all statements share. */
static struct err *
decide_in_turn(struct skipping *s)
{
	struct sql_batch *b = s->b;

	if (sql_given_order(b->x, b->arena) == SQL_IN_GIVEN_ORDER) {
		s->es = arena_dup(b->arena, s->es, s->batch.n * sizeof *s->es);
		qsort(s->es, s->batch.n, sizeof *s->es, by_key);
	}
	s->batch.order = SQL_IN_GIVEN_ORDER;
	return sql_lock_in_order(&s->batch);
}

static struct err *
decide_some(struct sql_lock_batch *batch, size_t from, size_t n, bool *busy)
{
	struct skipping *s = CONTAINER(batch, struct skipping, batch);
	struct sql_edit **es = s->es + from;

	if (n > 1 && !busy)
		return decide_in_turn(s);
	if (!busy && sql_postpone_wait(s->b, batch, s->es, from))
		return NULL;
	for (int tries = 0; tries < SQL_RETRY_MAX; tries++) {
		bool all = true;

		if (!s->examined)
			TRY(examine(s->b, es, (uint32_t)n, busy));
		s->examined = false;
		TRY(sql_lock_new_rows(s->b, es, (uint32_t)n, busy, &all));
		if (all)
			return NULL;
	}
	return sql_lost_race(s->b->x->arena);
}

static bool
is_mixed(struct sql_edit *const *es, uint32_t n)
{
	for (uint32_t i = 1; i < n; i++)
		if (!es[i]->old != !es[0]->old)
			return true;
	return false;
}

/* If all rows are new, their write takes the locks. It yields if it finds a key
 * taken, and the rows then come here again. */
struct err *
sql_find_skipped(struct sql_batch *b, struct sql_edit **es, uint32_t *count)
{
	const uint32_t n = *count;
	struct skipping s = {.b = b, .es = es};
	bool busy = false;
	struct err *e = examine(b, es, n, n > 1 ? &busy : NULL);

	if (!busy && (e || !is_mixed(es, n)))
		return e;
	s.examined = !busy;
	s.batch = (struct sql_lock_batch){.src = b->x->src,
	    .arena = b->arena,
	    .how = {.strength = SQL_ROW_UPDATE, .always = true},
	    .order = es[0]->order,
	    .n = n,
	    .lock = decide_some};
	/* A source without locks does not wait. */
	if (!sql_lock_mark(s.batch.src, b->arena, &s.batch.how).savepoint)
		return e;
	ASSERT(s.batch.order != SQL_IN_KEY_ORDER);
	TRY(sql_lock_in_order(&s.batch));
	*count = (uint32_t)s.batch.n;
	return NULL;
}
