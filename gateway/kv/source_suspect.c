/* Decides which requests of a scan a node evaluates in its sandbox. */
#include "gateway/kv/scan_int.h"

#include "base/mutate.h"
#include "cluster/scan_hints.h"
#include "gateway/kv/propose.h"

/* A feed stays suspect for as many rows as a lost page is likely to cover. */
#define SUSPECT_ROWS       450000u
#define SUSPECT_RESTART_US 1000000u

/* A node that was lost during a call may have died of it. Nodes evaluate the
 * next pages in the sandbox (doc/internals/crash-containment.md). */
void
gw_feed_suspect(struct feed *st)
{
	struct sql_scan *sc = st->scan;
	struct gw_stmt *stmt = sc->src->stmt;

	if (st->call.result != GW_UNKNOWN || mutate("scan_retry_trusted") ||
	    (!sc->filter.len && !sc->program.len))
		return;
	sc->suspect = gw_has_level(stmt, CL_FEATURE_SCAN_OPTIONS);
	st->tried = 0;
}

/* A refusal may restart the statement, with a new scan. */
void
gw_scan_pass_on_suspicion(const struct sql_scan *sc)
{
	struct gw_stmt *stmt = sc->src->stmt;

	if (!sc->suspect || !stmt->ops)
		return;
	stmt->ops->suspect_table = sc->what->table->id;
	stmt->ops->suspect_until_us =
	    world_mono_us(stmt->worker->world) + SUSPECT_RESTART_US;
}

bool
gw_scan_inherits_suspicion(const struct sql_scan *sc)
{
	const struct gw_stmt *stmt = sc->src->stmt;

	return stmt->ops && stmt->ops->suspect_table == sc->what->table->id &&
	       world_mono_us(stmt->worker->world) < stmt->ops->suspect_until_us;
}

/* Several groups count even if one node seems to lead them all, since the
 * gateway's record of leaders may be stale. After a change of leaders they can
 * each have a feed of their own. Eager scans run beside those of other
 * partitions. */
static bool
feed_fans_out(const struct feed *st)
{
	const struct sql_scan *sc = st->scan;
	bool several = sc->what->eager;

	for (size_t i = 0; i < sc->n; i++) {
		const struct feed *other = sc->feeds[i];
		bool replaced = other->done && !other->resumed;

		if (other->leader != st->leader && !replaced)
			return true;
		several |= other->msg.n_slots > 1 ||
			   other->msg.slots[0].slot != st->msg.slots[0].slot;
	}
	return st->others && several;
}

void
gw_feed_ask_containment(struct feed *st)
{
	const struct sql_scan *sc = st->scan;

	st->msg.suspect = sc->suspect && st->tried < SUSPECT_ROWS;
	if ((sc->filter.len || sc->program.len) && feed_fans_out(st) &&
	    gw_has_level(sc->src->stmt, CL_FEATURE_FAN_OUT))
		st->msg.hints |= CL_HINT_FAN_OUT;
}
