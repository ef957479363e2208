#include "gateway/schema/empty.h"

#include "base/mutate.h"
#include "cluster/publication.h"
#include "gateway/kv/first_row.h"
#include "gateway/schema/pending_change.h"
#include "gateway/schema/pending_read.h"
#include "gateway/worker/worker.h"

/* After so long, a table counts as having rows. */
#define ANSWER_US 1000000u

/* Returns a statement for the newest rows of stored tables. The caller can do
 * without its answers, so it waits only briefly, and for no table lock. */
static struct gw_stmt
brief_stmt(const struct gw_change *ch)
{
	struct gw_stmt s = gw_stmt_without_view(ch->stmt);
	uint64_t until = world_mono_us(s.worker->world) + ANSWER_US;

	s.snapshot = NULL;
	s.consistency = CL_QUORUM;
	s.lock_timeout_us = 1;
	gw_stmt_end_by(&s, until < s.end_us ? until : s.end_us);
	return s;
}

static bool
is_empty(const struct gw_change *ch, uint32_t table)
{
	struct gw_stmt s = brief_stmt(ch);
	struct cl_catalog *stored = gw_catalog_now(s.worker->catalog);
	const struct cl_table *t = cl_catalog_table(stored, table);
	bool empty;

	cl_catalog_keep(cl_catalog_ref(stored), ch->own);
	s.catalog = stored;
	/* A scan omits the rows of partitions, and expired ones. */
	empty = t && !t->partitioning.strategy && !t->series.window_us &&
		gw_scan_first_row(s, t) == GW_NO_ROW;
	gw_stmt_progress(ch->stmt);
	return empty;
}

bool
gw_assume_empty(struct gw_change *ch, uint32_t table)
{
	const struct gw_stmt *s = ch->stmt;

	if (ch->found_rows || s->worker->conf->no_shortcuts ||
	    !gw_has_level(s, CL_FEATURE_LOCK_RULES) ||
	    gw_pending_has_written(s, table))
		return false;
	if (cl_ids_have(ch->empty, ch->n_empty, table))
		return true;
	if (!is_empty(ch, table))
		return false;
	ch->empty = arena_more(
	    ch->own, ch->empty, ch->n_empty, &ch->empty_cap, sizeof table);
	ch->empty[ch->n_empty++] = table;
	return true;
}

/* A table that is drained already is announced again, because replicas complete
 * a new index only once their log has its version. The other held tables share
 * the entry, which saves a later validation its own. */
static bool
announce(struct gw_change *ch, const struct gw_claims *claims)
{
	struct gw_stmt s = brief_stmt(ch);
	uint32_t *ids = NEW_N(ch->own, uint32_t, claims->n + 1), n = 0;
	bool done;

	for (uint32_t i = 0; i < claims->n; i++) {
		const struct cl_object *o = claims->items[i].after;

		if (o->kind == CL_TABLE &&
		    gw_pending_excludes_writers(ch->stmt, o->id) &&
		    !gw_pending_is_new(ch->stmt, o->id))
			ids[n++] = o->id;
	}
	done = !gw_tell_groups(&s, ch->own, ids, n);
	gw_stmt_progress(ch->stmt);
	for (uint32_t i = 0; done && i < n; i++)
		gw_pending_note_drained(ch->stmt, ids[i]);
	return done;
}

bool
gw_confirm_empty(struct gw_change *ch, const struct gw_claims *claims)
{
	const struct gw_stmt *s = ch->stmt;

	if (ch->n_empty && !announce(ch, claims))
		return false;
	for (uint32_t i = 0; i < ch->n_empty; i++) {
		uint32_t id = ch->empty[i];

		if (gw_pending_is_new(s, id) ||
		    mutate("empty_table_unconfirmed"))
			continue;
		if (!gw_pending_is_drained(s, id) || !is_empty(ch, id))
			return false;
	}
	return true;
}
