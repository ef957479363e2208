#include "gateway/txn/lock_mark.h"

#include "gateway/txn/guess.h"
#include "gateway/txn/overlay_int.h"

/* A speculative pass only records its locks. A locking clause and a foreign
 * key's check also leave preconditions in the buffer, which would fail the
 * COMMIT without their locks. */
struct sql_lock_mark
gw_overlay_lock_mark(
    struct sql_source *s, struct arena *a, const struct sql_lock_req *lock)
{
	struct gw_overlay_source *os = gw_overlay_source_of(s);
	const struct gw_guesses *guesses = os->src.stmt->ops->guesses;
	struct sql_lock_mark mark = {0};
	struct gw_overlay_mark *buffer;

	if (guesses)
		mark.savepoint = gw_guesses_mark(guesses) + 1;
	else
		mark = gw_source_lock_mark(s, a, lock);
	if (!mark.savepoint || !(lock->relies || lock->stays))
		return mark;
	mark.state = buffer = NEW(a, struct gw_overlay_mark);
	*buffer = gw_overlay_mark(os->overlay);
	return mark;
}

void
gw_overlay_unlock_since(struct sql_source *s, struct sql_lock_mark mark)
{
	struct gw_overlay_source *os = gw_overlay_source_of(s);
	struct gw_guesses *guesses = os->src.stmt->ops->guesses;
	const struct gw_overlay_mark *buffer = mark.state;

	if (buffer)
		gw_overlay_cut(os->overlay, *buffer);
	if (guesses)
		gw_guesses_unlock(guesses, mark.savepoint - 1);
	else
		gw_source_unlock_since(s, mark);
}
