#include "sql/constraint/lock_order.h"

#include "base/mutate.h"

struct sql_lock_mark
sql_lock_mark(
    struct sql_source *src, struct arena *a, const struct sql_lock_req *how)
{
	return src->ops->lock_mark ? src->ops->lock_mark(src, a, how)
				   : (struct sql_lock_mark){0};
}

void
sql_unlock_since(struct sql_source *src, struct sql_lock_mark mark)
{
	if (mark.savepoint)
		src->ops->unlock_since(src, mark);
}

bool
sql_takes_locks(struct sql_source *src, struct arena *a)
{
	const struct sql_lock_req of_write = {.strength = SQL_ROW_UPDATE};

	/* The commit of a locked row would also release the parents that a
	 * non-atomic statement holds. */
	return src->locks_rows ||
	       (!src->bit_by_bit && sql_lock_mark(src, a, &of_write).savepoint);
}

void
sql_enter_partition(struct sql_source *src, const struct cl_table *top,
    const struct cl_table *t, bool writes)
{
	if (src->ops->enter_partition)
		src->ops->enter_partition(src, top, t, writes);
}

bool
sql_is_changing(
    struct sql_source *src, struct arena *a, const struct cl_table *t)
{
	return src->ops->is_changing && src->ops->is_changing(src, a, t);
}

/* Locks the items from *at up to `end` and advances *at, or else locks none. */
static struct err *
try_items(struct sql_lock_batch *b, size_t *at, size_t end)
{
	struct sql_lock_mark mark = sql_lock_mark(b->src, b->arena, &b->how);
	bool busy = false;
	struct err *e = b->lock(b, *at, end - *at, &busy);

	if (!busy) {
		*at = end;
		return e;
	}
	if (!mutate("later_rows_kept"))
		sql_unlock_since(b->src, mark);
	return NULL;
}

/* Locks the items from *at on that are free, and leaves *at at the one to wait
 * for, or at the end. */
static struct err *
lock_free_items(struct sql_lock_batch *b, size_t *at)
{
	size_t end = b->n;

	if (end - *at > 1)
		TRY(try_items(b, at, end));
	while (end - *at > 1 && !b->stop) {
		size_t middle = *at + (end - *at) / 2;

		TRY(try_items(b, at, middle));
		if (*at < middle)
			end = middle;
	}
	return NULL;
}

static struct err *
lock_in_turn(struct sql_lock_batch *b)
{
	for (size_t at = 0; at < b->n && !b->stop; at++) {
		TRY(lock_free_items(b, &at));
		if (at < b->n && !b->stop)
			TRY(b->lock(b, at, 1, NULL));
	}
	return NULL;
}

/* The awaited item stays locked for the next attempt. */
static struct err *
lock_backing_off(struct sql_lock_batch *b, struct sql_lock_mark start)
{
	for (unsigned waits = 0; !b->stop; waits++) {
		size_t at = 0;

		TRY(lock_free_items(b, &at));
		if (at == b->n || b->stop)
			break;
		sql_unlock_since(b->src, start);
		if (waits == SQL_BACK_OFFS_MAX)
			return b->lock(b, 0, b->n, NULL);
		TRY(b->lock(b, at, 1, NULL));
	}
	return NULL;
}

struct err *
sql_lock_in_order(struct sql_lock_batch *b)
{
	struct sql_lock_mark start = {0};

	if (b->n > 1 && b->order != SQL_IN_KEY_ORDER)
		start = sql_lock_mark(b->src, b->arena, &b->how);
	if (!start.savepoint)
		return b->lock(b, 0, b->n, NULL);
	return b->order == SQL_BACKING_OFF ? lock_backing_off(b, start)
					   : lock_in_turn(b);
}
