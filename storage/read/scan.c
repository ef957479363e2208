/* Scans: pages over the slots asked for, in the order of primary keys or of an
 * index.  The resume key is all that the next page needs. */
#include <inttypes.h>

#include "base/log.h"
#include "base/metrics.h"
#include "base/mutate.h"
#include "cluster/chunk.h"
#include "cluster/key.h"
#include "cluster/object_ids.h"
#include "cluster/scan_hints.h"
#include "expr/series/layout.h"
#include "storage/index/fill.h"
#include "storage/index/folding.h"
#include "storage/placement/past_drops.h"
#include "storage/read/read.h"
#include "storage/read/scan_entry.h"
#include "storage/read/scan_follower.h"
#include "storage/read/scan_postings.h"
#include "storage/read/scan_unapplied.h"
#include "storage/read/series_compact.h"
#include "storage/read/snapshot.h"
#include "storage/runtime/catalog.h"
#include "storage/runtime/suspects.h"
#include "storage/serving/demand.h"
#include "storage/serving/entry_fence.h"
#include "storage/serving/lost_rows.h"
#include "storage/txn/tablelocks.h"

/* How long a request waits for an index that is being filled in here. */
#define INDEX_US 1000000u

static struct err *
read_resume(struct st_scan *s, struct str resume)
{
	s->at.key = s->m->after;
	s->at.begun = s->at.key.len > 0;
	if (resume.len && !cl_resume_get(resume, s->n_walks, &s->at))
		return st_scan_malformed(s->arena, "a resume key of no page");
	return NULL;
}

static struct err *
write_resume(struct st_scan *s, struct cl_page *out)
{
	struct buf b;

	buf_init(&b, s->arena);
	cl_resume_put(&b, &s->at);
	out->resume = buf_view(&b);
	if (b.len > CL_SCAN_KEY_MAX)
		return ERR(s->arena, ERRCODE_PROGRAM_LIMIT_EXCEEDED,
		    "a key of %zu bytes is too long to scan from",
		    s->at.key.len);
	return NULL;
}

static bool
is_raw(const struct st_scan *s)
{
	return s->m->flags & CL_SCAN_VERSIONS;
}

/* The table as this node knows it; a refusal when it does not, or no more. */
static enum cl_refusal
find_table(struct st_scan *s, uint64_t catalog, uint64_t deadline_us)
{
	const struct cl_catalog *c;

	if (is_raw(s)) {
		st_catalog_wait(s->node, catalog, deadline_us);
		return st_scan_raw_table(s);
	}
	if (s->m->placement == CL_PLACEMENT_CATALOG)
		return s->m->table == CL_TABLE_OBJECTS ||
			       s->m->table == CL_TABLE_NAMES
			   ? CL_REFUSE_NONE
			   : CL_REFUSE_CATALOG;
	st_catalog_wait(s->node, catalog, deadline_us);
	c = st_catalog_pin(s->node, s->arena);
	if (s->m->table == CL_TABLE_OUTCOMES &&
	    s->m->placement == CL_PLACEMENT_DEFAULT)
		return CL_REFUSE_NONE;
	s->table = cl_catalog_table(c, s->m->table);
	if (s->table)
		return s->table->placement == s->m->placement ? CL_REFUSE_NONE
							      : CL_REFUSE_EPOCH;
	return cl_id_is_assigned(c, s->m->table) ? CL_REFUSE_DROPPED
						 : CL_REFUSE_CATALOG;
}

/* The index as this node knows it. Which state it is in there is not asked: its
 * record is. */
static enum cl_refusal
find_index(struct st_scan *s, uint32_t id)
{
	const struct cl_catalog *c = st_catalog_pin(s->node, s->arena);

	s->index = cl_catalog_index(c, id);
	return s->index && s->index->state != CL_INDEX_FAILED &&
		       s->index->table == s->m->table && s->table
		   ? CL_REFUSE_NONE
		   : CL_REFUSE_CATALOG;
}

static bool
has_candidate_indexes(const struct st_scan *s, const struct cl_catalog *c)
{
	for (uint32_t i = 0; i < s->n_candidates; i++) {
		const struct cl_index *index =
		    cl_catalog_index(c, s->candidates[i].index);

		if (s->candidates[i].index &&
		    (!index || index->state == CL_INDEX_FAILED ||
			index->table != s->m->table))
			return false;
	}
	return true;
}

/* What was dropped meanwhile is being swept, and a page without that would be
 * an answer. */
static enum cl_refusal
find_again(const struct st_scan *s)
{
	const struct cl_catalog *now = s->node->catalog.snap;
	const struct cl_index *index;

	if (is_raw(s))
		return st_scan_raw_table(s);
	if (s->table && !cl_catalog_table(now, s->m->table))
		return CL_REFUSE_DROPPED;
	if (!has_candidate_indexes(s, now))
		return CL_REFUSE_CATALOG;
	if (!s->index)
		return CL_REFUSE_NONE;
	index = cl_catalog_index(now, s->index->id);
	return index && index->state != CL_INDEX_FAILED ? CL_REFUSE_NONE
							: CL_REFUSE_CATALOG;
}

static struct err *
give_page(struct st_scan *s, bool finished, struct cl_page *out)
{
	if (s->err)
		return err_copy(s->arena, s->err);
	if (s->mismatch) {
		out->reason = CL_REFUSE_CATALOG;
		return NULL;
	}
	if (s->program)
		TRY(st_scan_program_end(s));
	out->count = s->count;
	out->scanned = s->scanned - s->passed;
	if (s->m->hints & CL_HINT_COUNT_ROWS) {
		out->removed = s->removed;
		out->taken = s->taken;
		out->joined = s->joined;
	}
	out->n_rows = s->n_rows;
	out->rows = s->rows;
	out->done = finished;
	if (finished)
		return NULL;
	st_scan_list_keep(s);
	return write_resume(s, out);
}

/* The page; waits a little for an index that is being filled in. */
static void
run_page(struct st_scan *s, uint64_t deadline_us, bool *finished)
{
	struct world *w = s->node->world;
	uint64_t until = world_mono_us(w) + INDEX_US;
	struct st_scan first = *s;

	if (deadline_us < until)
		until = deadline_us;
	do {
		*s = first;
		if (s->program)
			st_scan_program_begin(s);
		*finished = s->m->since && !s->series ? st_scan_versions_run(s)
						      : st_scan_run(s);
		metric_add(M_NODE_ROWS_SCANNED, s->scanned);
	} while (s->unready && st_fill_wait(s->node, until));
	st_folding_note_fillers(s->node, s->filler_index, s->fillers);
	if (s->index && (s->entries_only || s->entries))
		st_folding_note_walk(s->node, s->index, s->scanned);
	if (s->astray)
		LOG(s->node->world, LOG_ERROR, "index", "astray",
		    "index=%u table=%u entries=%" PRIu64, s->index->id,
		    s->m->table, s->astray);
}

static struct err *
scan_page(struct st_scan *s, struct st_serving *on, struct cl_page *out)
{
	struct st_scratch *scratch = st_scratch_new(s->node, "scan");
	struct err *e = NULL;
	bool finished = false;

	st_scan_begin(s, scratch->arena);
	if (s->m->snapshot == CL_SNAPSHOT_NEW)
		out->snapshot = s->as_of.stamp;
	run_page(s, on->deadline_us, &finished);
	st_scan_unapplied_release(s);
	st_scan_unapplied_ahead(s, on);
	st_suspects_note(s->node, s->err, s->m->table, s->calls);
	if (!st_serving_end(on))
		out->reason = (uint8_t)on->why;
	else
		out->reason = (uint8_t)st_scan_check_owners(s, on);
	if (!out->reason && s->versions)
		st_scan_versions_end(s, on, out);
	if (!out->reason)
		out->reason = (uint8_t)st_snapshot_end(on, &s->as_of);
	if (!out->reason && s->unready) {
		out->reason = CL_REFUSE_INDEX;
		for (size_t i = 0; i < on->n; i++)
			st_fill_demand(on->groups[i], s->index);
	}
	if (!out->reason && s->spoiled)
		out->reason = CL_REFUSE_BUSY;
	if (find_again(s))
		out->reason = (uint8_t)find_again(s);
	if (!out->reason && s->join)
		e = st_scan_join_check(s, on, &out->reason);
	if (!e && !out->reason)
		e = give_page(s, finished, out);
	/* The page's rows stay where the jobs have put them. */
	list_del(&scratch->link);
	arena_adopt(s->arena, scratch->arena);
	return e;
}

/* By an index it waits for all of the table, since a row's place in the index
 * may be a new one. So it does for an unknown table, which may hold samples. */
static bool
wait_for_tables(struct st_scan *s, struct st_serving *on, bool by_index)
{
	uint32_t joined = s->program ? s->program->join.table : 0;
	const struct cl_table *t =
	    cl_catalog_table(s->node->catalog.snap, s->m->table);
	bool all = by_index || (!t && s->m->placement != CL_PLACEMENT_CATALOG &&
				   !is_raw(s));

	return st_scan_wait_for_prepared(s, on, s->m->table, all) &&
	       (!s->uses_index || st_scan_wait_for_chunks(s, on)) &&
	       (!joined || st_scan_wait_for_prepared(s, on, joined, true));
}

/* A stamp that this leader chooses must have no prepared part of either table
 * below it. The wait for the second table may have let one of the first in. */
static bool
wait_for_snapshot(struct st_scan *s, struct st_serving *on, bool by_index)
{
	uint64_t applied;

	if (is_raw(s) && st_scan_raw_table(s) == CL_REFUSE_BUSY)
		(void)st_past_drops_learn(s->node, UINT64_MAX);
	/* Its parts may never be resolved. */
	if (is_raw(s) && st_scan_raw_table(s) == CL_REFUSE_DROPPED) {
		on->why = CL_REFUSE_DROPPED;
		return false;
	}
	do {
		applied = on->groups[0]->raft->applied;
		if (!wait_for_tables(s, on, by_index))
			return false;
	} while (s->m->snapshot == CL_SNAPSHOT_NEW &&
		 applied != on->groups[0]->raft->applied);
	return true;
}

static void
tell_changes(
    const struct st_scan *s, struct st_serving *on, struct cl_page *out)
{
	const struct cl_placement *p =
	    cl_catalog_placement(s->catalog, s->m->placement);
	enum cl_refusal why;

	for (size_t i = 0; i < on->n; i++) {
		out->count += st_group_changes(on->groups[i], s->m->table);
		/* A shard may have left, been written, and come back. */
		if (s->m->n_shards && on->gids[i].slot < p->n_slots)
			out->count += p->slots[on->gids[i].slot].sent;
	}
	out->done = 1;
	why = st_serving_end(on) ? st_scan_check_owners(s, on) : on->why;
	if (why)
		*out = (struct cl_page){.reason = (uint8_t)why};
}

/* For VACUUM. The resume key holds a whole row key. A node that has lost a
 * group's leadership has skipped its windows, so the new leader must be asked.
 */
static struct err *
compact_series(struct st_scan *s, struct st_serving *on, struct cl_page *out)
{
	if (!s->series)
		return st_scan_malformed(s->arena, "no time-series table");
	s->at.key = st_series_compact(s->node, s->arena, s->table, s->at.key);
	if (!st_serving_end(on)) {
		out->reason = (uint8_t)on->why;
		return NULL;
	}
	s->at.begun = true;
	out->done = !s->at.key.len;
	return out->done ? NULL : write_resume(s, out);
}

/* In order and apart, so that a cursor meets each once. */
static struct err *
read_ranges(struct st_scan *s, const struct st_scan_ask *ask)
{
	s->among = ask->among;
	s->n_among = ask->n_among;
	for (uint32_t i = 0; i + 1 < s->n_among; i++)
		if (!s->among[i].end.len ||
		    str_cmp(s->among[i].end, s->among[i + 1].start) > 0)
			return st_scan_malformed(
			    s->arena, "ranges out of order");
	return NULL;
}

static struct err *
read_request(struct st_scan *s, const struct st_scan_ask *ask, uint32_t index)
{
	const struct cl_scan *m = s->m;
	struct ex_program *program = NULL;

	if (m->consistency > CL_ALL)
		return st_scan_malformed(s->arena, "unknown consistency");
	if (index && (m->flags & CL_SCAN_REVERSE) &&
	    !(m->flags & CL_SCAN_ORDERED))
		return st_scan_malformed(s->arena, "backwards, in no order");
	if (ask->n_candidates &&
	    (index || m->flags & (CL_SCAN_ORDERED | CL_SCAN_REVERSE)))
		return st_scan_malformed(s->arena, "candidates in an order");
	if (ask->program.len)
		TRY(ex_program_decode(s->arena, ask->program, &program));
	/* The gateway then reads the table itself, and waits for the lock. */
	if (program && program->join.table && ask->obeys_locks &&
	    st_table_unreadable(s->node, ask->session, program->join.table, 0))
		return st_scan_join_refused(s->arena);
	s->program = program;
	s->program_bytes = ask->program;
	s->candidates = ask->candidates;
	s->n_candidates = ask->n_candidates;
	s->uses_index = index || ask->n_candidates || ask->inverted;
	TRY(st_scan_read_slots(s));
	TRY(read_resume(s, ask->resume));
	TRY(read_ranges(s, ask));
	TRY(st_scan_raw_check(s, index));
	st_scan_read_shards(s, index != 0);
	return NULL;
}

static struct err *
prepare(struct st_scan *s, enum cl_refusal *why)
{
	const struct cl_catalog *c = st_catalog_pin(s->node, s->arena);

	s->catalog = c;
	/* Candidates are a hint. */
	if (!s->table || !has_candidate_indexes(s, c))
		s->n_candidates = 0;
	TRY(st_scan_open(s, c, why));
	s->entries = *why ? NULL : st_entry_reader_new(s);
	/* An attempt on the loop would be thrown away, or hold it up. */
	if (s->m->hints & CL_HINT_MANY && s->ranged && !s->entries_only &&
	    !(s->m->flags & CL_SCAN_ORDERED) &&
	    (s->n_candidates || !s->m->limit))
		s->pooled = true;
	return NULL;
}

/* Only a backup reads the chunks of large values, which follow all rows. */
static void
end_before_chunks(struct st_scan *s, uint32_t index)
{
	struct cl_scan *m;

	if (index || s->m->end.len || s->m->flags & CL_SCAN_VERSIONS ||
	    !st_history_has_large(s->node->history))
		return;
	s->m = m = arena_dup(s->arena, s->m, sizeof *m);
	m->end = CL_CHUNKS_FROM;
}

/* Writers stop maintaining an entry table once every group has logged the fence
 * of its retirement. */
static bool
may_be_retired(const struct st_scan *s, const struct st_serving *on)
{
	const struct cl_entry_table *e =
	    cl_entry_table_find(s->node->catalog.snap, s->table->id);

	for (size_t i = 0; i < on->n; i++)
		if (st_entry_fence_is_ahead(on->groups[i]))
			return true;
	return !e || e->state == CL_ENTRIES_RETIRING;
}

/* A replica that lags may have old rows without the entry rows that a build has
 * added for them. Those are stamped below the index's publication. */
static bool
may_lack_entry_rows(const struct st_scan *s, const struct st_serving *on)
{
	const struct cl_object *o;

	if (s->table && s->table->index && s->table->index->ordered)
		return !is_raw(s) && may_be_retired(s, on);
	if (on->consistency != CL_ONE || s->node->witness || !s->table ||
	    !s->table->index || mutate("probe_of_lagging_replica"))
		return false;
	o = cl_find(s->node->catalog.snap, CL_INDEX, s->table->id);
	return !o || o->u.index.state != CL_INDEX_PUBLIC ||
	       !st_snapshot_reached(on, o->stamp);
}

/* Waits until the groups may be read. Returns false with on->why. A follower
 * reports a purged table at once, since its parts may never be resolved. */
static bool
admit(const struct st_scan_ask *ask, struct st_scan *s, struct st_serving *on,
    bool by_index)
{
	if (ask->delegated)
		return wait_for_snapshot(s, on, false) &&
		       st_scan_catch_up(ask, on);
	on->reads_parts = !is_raw(s);
	on->estimates = s->m->hints & CL_HINT_ESTIMATE;
	return st_snapshot_fence(on, s->m->snapshot, s->m->strict) &&
	       (s->m->flags & CL_SCAN_CHANGES ||
		   wait_for_snapshot(s, on, by_index));
}

/* Adds the index entries of committed parts, or else waits for the parts. */
static enum cl_refusal
admit_parts(struct st_scan *s, struct st_serving *on, struct cl_page *out)
{
	if (!on->unapplied || st_scan_unapplied(s, on->unapplied))
		return CL_REFUSE_NONE;
	st_scan_unapplied_release(s);
	on->reads_parts = false;
	on->unapplied = NULL;
	if (!wait_for_snapshot(s, on, s->index != NULL))
		return on->why;
	s->as_of = st_snapshot_begin(
	    on, s->m->snapshot, s->m->strict, &out->unsettled);
	return CL_REFUSE_NONE;
}

/* index 0: by primary key. */
static struct err *
scan(const struct st_scan_ask *ask, uint32_t index, struct cl_page *out)
{
	struct st_node *n = ask->node;
	struct arena *a = ask->arena;
	const struct cl_scan *m = ask->m;
	struct st_scan *s = NEW(a, struct st_scan);
	struct st_serving on = {.node = n,
	    .arena = a,
	    .as = ask->as,
	    .consistency = ask->delegated ? CL_ONE : m->consistency,
	    .n = m->n_slots,
	    .deadline_us = ask->deadline_us,
	    .ceiling = m->ceiling};
	enum cl_refusal why;

	memset(out, 0, sizeof *out);
	s->node = n;
	s->arena = a;
	s->m = m;
	TRY(read_request(s, ask, index));
	end_before_chunks(s, index);
	if (!m->n_slots) {
		out->done = 1;
		return NULL;
	}
	on.why = st_scan_find_groups(s, &on, ask->catalog);
	if (on.why || !st_serving_begin(&on, ask->catalog) || ask->locked) {
		out->reason = ask->locked && (!on.why || !on.n_elsewhere)
				  ? CL_REFUSE_LOCKED
				  : (uint8_t)on.why;
		out->elsewhere = on.elsewhere;
		out->n_elsewhere = on.n_elsewhere;
		return NULL;
	}
	for (size_t i = 0; i < on.n && !is_raw(s); i++)
		TRY(st_loss_check_read(&on, i, m->table, ask->catalog));
	if (!admit(ask, s, &on, index != 0)) {
		out->reason = (uint8_t)on.why;
		out->elsewhere = on.elsewhere;
		out->n_elsewhere = on.n_elsewhere;
		return is_raw(s) ? st_scan_delegate(ask, &on, false, out)
				 : NULL;
	}
	/* Nothing has yielded since the wait for prepared parts. */
	s->as_of =
	    st_snapshot_begin(&on, m->snapshot, m->strict, &out->unsettled);
	st_demand_note_scan(on.groups, on.n, m, index);
	why = find_table(s, ask->catalog, ask->deadline_us);
	if (!why && s->ranged)
		why = st_scan_check_owners(s, &on);
	if (!why && may_lack_entry_rows(s, &on))
		why = CL_REFUSE_INDEX;
	if (!why && index)
		why = find_index(s, index);
	if (!why)
		TRY(prepare(s, &why));
	if (!why && ask->inverted)
		TRY(st_scan_terms_open(s, ask->inverted, ask->term_request));
	if (!why && !(m->flags & EX_SERIES_SCAN_COMPACT))
		why = admit_parts(s, &on, out);
	if (why) {
		out->reason = (uint8_t)why;
		metric_inc(M_NODE_REFUSED);
		return is_raw(s) ? st_scan_delegate(ask, &on, true, out) : NULL;
	}
	if (m->flags & CL_SCAN_CHANGES) {
		tell_changes(s, &on, out);
		return NULL;
	}
	if (m->flags & EX_SERIES_SCAN_COMPACT)
		return compact_series(s, &on, out);
	TRY(scan_page(s, &on, out));
	return is_raw(s) ? st_scan_delegate(ask, &on, true, out)
			 : st_scan_at_follower(ask, index, &on, &s->as_of, out);
}

struct err *
st_scan(const struct st_scan_ask *ask, struct cl_page *out)
{
	return scan(ask, 0, out);
}

struct err *
st_scan_index(
    const struct st_scan_ask *ask, uint32_t index, struct cl_page *out)
{
	if (!index)
		return st_scan_malformed(ask->arena, "no index");
	return scan(ask, index, out);
}
