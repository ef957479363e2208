#include "storage/raft/apply.h"

#include "base/log.h"
#include "base/metrics.h"
#include "base/mutate.h"
#include "base/probe.h"
#include "cluster/chunk.h"
#include "cluster/row.h"
#include "cluster/shards.h"
#include "storage/engine/prefetch.h"
#include "storage/raft/config.h"
#include "storage/rows/books.h"
#include "storage/rows/extent.h"
#include "storage/rows/index_cost.h"
#include "storage/rows/part_record.h"
#include "storage/rows/slice.h"
#include "storage/rows/written.h"
#include "storage/runtime/analyses.h"
#include "storage/runtime/catalog.h"
#include "storage/runtime/merger.h"
#include "storage/state/overtaken.h"
#include "storage/state/pass.h"
#include "storage/state/passed.h"
#include "storage/state/skipped.h"
#include "storage/state/txns.h"

#define RECORD_FORMAT 2
#define BATCH_BYTES   (1u << 20)
#define BATCH_ENTRIES 512u
/* Each change may keep a page of its own in the cache until its job commits. A
 * job that fills the cache makes the engine thrash. */
#define CACHE_PER_CHANGE (256u << 10)
#define CHANGES_LEAST    128u
#define FULL_PAUSE_US    100000u
/* A job of no more than this is light: one batch of single-row writes. */
/* A posting takes about 500 bytes until its job commits. */
#define CACHE_A_POSTING    2000u
#define EXTRA_POSTINGS_MIN (1u << 17)
#define EXTRA_POSTINGS_MAX (1u << 20)
#define LIGHT_WRITES       64u
#define LIGHT_BYTES        (32u << 10)
/* See any_has_computed_index. */
#define SEARCHED_INDEXES 1000u
/* For a part whose rows are not in memory. */
#define ASSUMED_ROW_BYTES 512u
/* A transaction whose deadline passed so long ago is stuck. */
#define STUCK_AFTER CL_STAMP_OF_MS(30000)

void
st_group_record_put(struct buf *b, const struct st_group_record *r)
{
	buf_u8(b, RECORD_FORMAT);
	st_ballot_put(b, &r->ballot);
	buf_le64(b, r->applied);
	buf_le64(b, r->stamp);
	buf_le64(b, r->floor);
	buf_le64(b, r->catalog_version);
}

bool
st_group_record_get(struct str bytes, struct st_group_record *r)
{
	struct cur c = cur_of(bytes);

	memset(r, 0, sizeof *r);
	if (cur_u8(&c) != RECORD_FORMAT)
		return false;
	r->ballot = st_ballot_get(&c);
	r->applied = cur_le64(&c);
	r->stamp = cur_le64(&c);
	r->floor = cur_le64(&c);
	r->catalog_version = cur_le64(&c);
	return cur_done(&c);
}

cl_stamp
st_apply_floor(const struct st_group *g)
{
	cl_stamp floor = g->floor;

	for (uint64_t i = g->raft->applied + 1; i <= g->raft->committed; i++) {
		const struct st_entry *e = &st_group_pending(g, i)->entry;

		if (e->kind == ST_ENTRY_FORGET && e->floor > floor)
			floor = e->floor;
	}
	return floor;
}

/* ---- the job: runs on an engine thread, over what was prepared ---- */

/* An entry, or a part of what it does. */
struct step {
	const struct st_entry *e;
	struct str record; /* its writes are those of the Prepare there */
};

struct job {
	struct arena *arena; /* a root: the job's while it runs */
	const struct st_hooks *hooks;
	struct st_gid gid;
	const struct cl_catalog *catalog; /* pinned; says which indexes */
	struct st_written *written;
	struct st_changed *changed;
	struct st_analyses *analyses;
	struct st_derive_cache *precomputed;
	struct st_history *history;
	uint64_t history_index; /* as for st_books_history */
	struct step *steps;
	uint32_t n_steps, cap_steps;
	uint32_t n_entries;
	struct st_meta_op *ops; /* sessions, schemas, transactions */
	uint32_t n_ops, cap_ops;
	struct str record_key, record;
	struct st_part *detached; /* from the log by this job; or NULL */
	struct str detached_key;
	const struct st_entry *fence; /* the last in its job; or NULL */
	struct st_handover *handover; /* NULL unless it may start a group */
	struct st_group_record at_fence;
	bool started; /* the new group */
	/* A Freeze or Adopt that lists ranges, also the last; or NULL. */
	const struct st_entry *passage;
	struct st_owned owned; /* before the job */
	/* The table that was looked up last, and whether it has left. */
	uint32_t table;
	bool left, gone;
	uint32_t skipped;        /* the table of the last skipped write */
	struct cl_extent extent; /* of that table, by the catalog */
	bool lags;               /* behind a transfer that the catalog has */
	const struct st_overtaken *overtaken; /* or NULL */
	bool with_rows, with_record;
	bool incomplete; /* the copy: some rows are not to be changed */
	bool keeps;      /* tombstones, whatever entries say (a mutation) */
	size_t bytes;    /* of the entries, and the rows they change */
	uint32_t n_changes;
	uint64_t dropped; /* tombstones; filled by the job */
	uint64_t postings_max;
	struct st_postings_budget postings; /* filled by the job */
};

/* Whether the row on this disk may be another group's by now, although this
 * replica has yet to apply the entry that says so. */
static bool
has_left(struct job *j, struct str key)
{
	struct cur c = cur_of(key);
	uint32_t table = cur_be32(&c), placement;

	if (table != j->table) {
		enum st_owner owner =
		    st_slice_owner(j->catalog, table, &placement);

		j->table = table;
		j->extent = st_extent_to_write(j->catalog, j->gid, table);
		j->gone = owner == ST_OWNER_GONE;
		j->left = owner == ST_OWNER_KNOWN &&
			  placement != j->gid.placement &&
			  !mutate("late_entries_written");
	}
	if (j->left)
		return true;
	if (cl_extent_has(
		&j->extent, cur_be16(&c), str_skip(key, CL_KEY_PREFIX)) ||
	    mutate("late_entries_written"))
		return false;
	if (!j->overtaken || j->gone || !cl_key_is_ordered(key) ||
	    st_overtaken_has(j->overtaken, table, str_skip(key, CL_KEY_PREFIX)))
		return true;
	CODE_PROBE("departed_key_written", true);
	return false;
}

/* The catalog does not say whether a dropped table had left this group. If so,
 * another group may have stored newer rows here, which a backup still reads. */
static bool
is_superseded(struct kv *kv, struct str key, cl_stamp stamp)
{
	struct cl_row_head h;
	struct str row;

	return kv_get(kv, KV_ROWS, key, &row) && cl_row_head(row, &h) &&
	       h.stamp > stamp;
}

static bool
skips_write(struct job *j, struct kv *kv, const struct cl_write *w)
{
	if (w->kind == CL_WRITE_LOCK)
		return true;
	if (!has_left(j, w->key))
		return false;
	ASSERT(st_skip_is_harmless(j->catalog, j->gid, &j->owned, w->key));
	if (!j->gone && j->skipped != j->table)
		st_skipped_note(kv, j->arena, j->catalog, j->gid, j->table);
	j->skipped = j->table;
	return true;
}

static void
apply_writes(struct job *j, struct st_books *b, const struct st_pass *p,
    const struct st_entry *e)
{
	if (e->op.outcome != CL_APPLIED)
		return;
	st_analyses_count(j->analyses, j->catalog, e->writes, e->n_writes);
	/* A run ends at the catalog's shard bounds. The bounds of a lagging log
	 * may be gone, and another lane may be writing beyond them. */
	st_books_begin_run(b, j->lags ? 0 : e->n_writes);
	for (uint32_t i = 0, ahead = 0; i < e->n_writes && !kv_failed(b->kv);
	     i++) {
		const struct cl_write *w = &e->writes[i];

		while (kv_look_ahead(b->kv, &ahead, i, e->n_writes))
			kv_prefetch(b->kv, KV_ROWS, e->writes[ahead].key);
		if ((p && !st_pass_takes(p, w->key, e->index)) ||
		    skips_write(j, b->kv, w) ||
		    (j->gone && is_superseded(b->kv, w->key, e->stamp)))
			continue;
		st_written_add(j->written, w->key);
		if (w->kind == CL_WRITE_DELETE)
			st_books_delete(b, w->key, e->stamp);
		else if (w->kind == CL_WRITE_TOUCH ||
			 w->kind == CL_WRITE_RESTAMP)
			st_books_touch(
			    b, w->key, e->stamp, w->kind == CL_WRITE_RESTAMP);
		else if (w->kind == CL_WRITE_PUT)
			st_books_put(b, w->key, w->value);
	}
	st_books_end_run(b);
}

/* Only the log says which tombstones are frozen, also for a table that the
 * catalog lacks so far. Those of a dropped table pass to no other group. */
static bool
keeps_tombstone(struct job *j, struct kv *kv, struct str key)
{
	const bool left = has_left(j, key);

	if (j->gone || (mutate("frozen_by_catalog") &&
			   !cl_catalog_table(j->catalog, j->table)))
		return false;
	return left ||
	       j->hooks->is_frozen(kv, j->arena, j->catalog, j->gid, key);
}

static void
apply_forget(struct job *j, struct st_books *b, const struct st_pass *p,
    const struct st_entry *e)
{
	for (uint32_t i = 0, ahead = 0; i < e->n_forget && !kv_failed(b->kv);
	     i++) {
		const struct st_forget *f = &e->forget[i];
		struct cl_row_head h;
		struct str row;
		struct buf k;

		while (kv_look_ahead(b->kv, &ahead, i, e->n_forget))
			kv_prefetch(b->kv, KV_ROWS, e->forget[ahead].key);
		if ((p && !st_pass_takes(p, f->key, e->index)) ||
		    keeps_tombstone(j, b->kv, f->key))
			continue;
		buf_init(&k, j->arena);
		st_key_tombstone(&k, j->gid, f->stamp, f->key);
		kv_del(b->kv, KV_META, buf_view(&k));
		if (has_left(j, f->key) ||
		    !kv_get(b->kv, KV_ROWS, f->key, &row) ||
		    !cl_row_head(row, &h) || h.stamp != f->stamp ||
		    !(h.flags & CL_ROW_TOMBSTONE))
			continue;
		st_books_drop(b, f->key);
		j->dropped++;
	}
}

/* How far this copy's resync has come, as of the jobs before this one; NULL:
 * the copy is complete. */
static const struct st_pass *
read_pass(struct kv *kv, struct job *j)
{
	struct st_pass *p;
	struct buf key;
	struct str v;

	if (!j->incomplete)
		return NULL;
	buf_init(&key, j->arena);
	st_key_pass(&key, j->gid);
	if (!kv_get(kv, KV_META, buf_view(&key), &v))
		return NULL;
	p = NEW(j->arena, struct st_pass);
	/* It was read before, when the group was loaded. */
	return st_pass_get(arena_str(j->arena, v), p) ? p : NULL;
}

/* The rows of a large part are not kept in memory. They are on disk since its
 * Prepare was applied, by a job before this one. */
static const struct st_entry *
read_part(struct kv *kv, struct job *j, const struct step *s)
{
	struct st_entry *w = NEW(j->arena, struct st_entry), prepared;
	struct str record;
	struct err *e;

	*w = *s->e;
	if (!st_part_record_read(kv, j->arena, s->record, &record)) {
		ASSERT(kv_failed(kv));
		return w;
	}
	e = st_entry_decode(j->arena, record, &prepared);
	ASSERT(!e);
	for (uint32_t i = 0; i < prepared.n_writes; i++)
		if (prepared.writes[i].kind == CL_WRITE_PUT)
			cl_row_set_stamp(
			    (uint8_t *)(uintptr_t)prepared.writes[i].value.p,
			    w->stamp);
	w->writes = prepared.writes;
	w->n_writes = prepared.n_writes;
	return w;
}

static void
prefetch_first_row(struct kv *kv, const struct step *s)
{
	if (!s->record.len && s->e->n_writes)
		kv_prefetch(kv, KV_ROWS, s->e->writes->key);
}

static void
apply_rows(struct kv *kv, struct job *j)
{
	const struct st_pass *p = read_pass(kv, j);
	struct st_books b;

	j->extent = st_extent_of(j->catalog, j->gid, j->table);
	st_books_open(&b, kv, j->arena, j->catalog, j->gid);
	j->lags = st_lags_behind_transfer(j->catalog, j->gid, &j->owned);
	j->overtaken =
	    j->lags && !j->incomplete
		? st_overtaken_read(kv, j->arena, j->catalog, j->gid, &j->owned)
		: NULL;
	b.takes_departed = j->overtaken != NULL;
	st_books_history(&b, j->history, j->history_index);
	j->postings = (struct st_postings_budget){.left = j->postings_max};
	b.budget = &j->postings;
	b.precomputed = j->precomputed;
	b.changed = j->changed;
	for (uint32_t i = 0, ahead = 0; i < j->n_steps; i++) {
		const struct step *s = &j->steps[i];
		const struct st_entry *e =
		    s->record.len ? read_part(kv, j, s) : s->e;

		while (kv_look_ahead(kv, &ahead, i, j->n_steps))
			prefetch_first_row(kv, &j->steps[ahead]);
		if (e->kind == ST_ENTRY_PROPOSAL)
			apply_writes(j, &b, p, e);
		else if (e->kind == ST_ENTRY_FORGET && !j->keeps)
			apply_forget(j, &b, p, e);
	}
	st_books_close(&b);
}

static void
store_ranges(struct kv *kv, const struct job *j)
{
	struct st_passed *passed =
	    st_passed_read(kv, j->arena, j->gid, &j->owned);
	struct buf key, value;

	buf_init(&key, j->arena);
	st_key_passed(&key, j->gid);
	st_passed_take(passed, j->passage);
	buf_init(&value, j->arena);
	st_passed_put(&value, passed);
	kv_put(kv, KV_META, buf_view(&key), buf_view(&value));
}

static void
apply_job(struct kv *kv, void *arg)
{
	struct job *j = arg;

	j->dropped = 0;
	j->table = j->skipped = 0;
	if (j->with_rows)
		apply_rows(kv, j);
	if (!j->with_record)
		return;
	j->started = j->handover && j->hooks->start_handover(kv, j->arena,
					j->catalog, j->handover, &j->at_fence);
	if (j->passage)
		store_ranges(kv, j);
	if (j->detached)
		st_part_record_detach(kv, j->arena, j->detached_key);
	for (uint32_t i = 0; i < j->n_ops; i++)
		if (j->ops[i].del)
			kv_del(kv, KV_META, j->ops[i].key);
		else
			kv_put(kv, KV_META, j->ops[i].key, j->ops[i].value);
	kv_put(kv, KV_META, j->record_key, j->record);
}

/* ---- preparing it, on the loop ---- */

static struct st_meta_op *
add_op(struct job *j)
{
	j->ops =
	    arena_more(j->arena, j->ops, j->n_ops, &j->cap_ops, sizeof *j->ops);
	j->ops[j->n_ops] = (struct st_meta_op){.del = false};
	return &j->ops[j->n_ops++];
}

static void
collect_sessions(struct st_group *g, struct job *j)
{
	uint8_t session[16];
	struct buf record, key;
	bool gone;

	buf_init(&record, j->arena);
	while (st_results_take(g->results, session, &gone, &record)) {
		struct st_meta_op *op = add_op(j);

		buf_init(&key, j->arena);
		st_key_session(&key, g->gid, session);
		op->key = buf_view(&key);
		op->value = buf_view(&record);
		op->del = gone;
		buf_init(&record, j->arena);
	}
}

static void
put_schema(struct job *j, struct st_gid gid, const struct st_schema *s)
{
	struct st_meta_op *op = add_op(j);
	struct buf key, value;

	buf_init(&key, j->arena);
	st_key_schema(&key, gid, s->table);
	buf_init(&value, j->arena);
	buf_le32(&value, s->version);
	op->key = buf_view(&key);
	op->value = buf_view(&value);
}

static void
collect_schema(struct st_group *g, struct job *j, const struct st_entry *e)
{
	uint32_t tables[ST_SCHEMAS_SWEPT];
	struct buf key;

	/* What has left does not come back, whoever wanted to close it once
	 * more. */
	if (st_group_left(g, e->table))
		return;
	put_schema(j, g->gid, &(struct st_schema){e->table, e->version});
	for (uint32_t n = st_group_obsolete_schemas(g, e, tables); n--;) {
		buf_init(&key, j->arena);
		st_key_schema(&key, g->gid, tables[n]);
		*add_op(j) =
		    (struct st_meta_op){.key = buf_view(&key), .del = true};
	}
}

static void
collect_members(struct st_group *g, struct job *j, const struct st_entry *e)
{
	struct st_meta_op *op = add_op(j);
	struct buf key, value;

	buf_init(&key, j->arena);
	st_key_members(&key, g->gid);
	buf_init(&value, j->arena);
	st_members_put(&value, e->members);
	op->key = buf_view(&key);
	op->value = buf_view(&value);
}

static void
collect_ownership(struct st_group *g, struct job *j, const struct st_entry *e,
    const struct st_group_record *r)
{
	struct st_schema stored;

	for (uint32_t at = 0; st_owned_stores(e, &at, &stored);)
		put_schema(j, g->gid, &stored);
	if (e->ranges.len)
		j->passage = e;
	if (!st_entry_is_fence(e->kind))
		return;
	j->fence = e;
	j->at_fence = *r;
	j->handover = j->hooks->plan_handover(g, j->arena, e);
}

static bool
changes_catalog(const struct st_group *g, const struct st_entry *e)
{
	uint32_t table;
	uint16_t slot;
	struct str rest;

	if (g->gid.placement != CL_PLACEMENT_CATALOG ||
	    e->kind != ST_ENTRY_PROPOSAL || e->op.outcome != CL_APPLIED)
		return false;
	for (uint32_t i = 0; i < e->n_writes; i++)
		if (cl_key_split(e->writes[i].key, &table, &slot, &rest) &&
		    table == CL_TABLE_OBJECTS)
			return true;
	return false;
}

uint64_t
st_logged_catalog(struct st_node *n)
{
	const struct st_group *g = st_group_find(n, CL_PLACEMENT_CATALOG, 0);
	const struct cl_cluster *c =
	    n->catalog.snap ? cl_catalog_cluster(n->catalog.snap) : NULL;

	if (!c || c->level < CL_FEATURE_CATALOG_FRESHNESS || !g ||
	    !st_group_loaded(g) || !st_group_complete(g))
		return 0;
	for (uint64_t i = g->raft->last; i > g->raft->applied; i--)
		if (changes_catalog(g, &st_group_pending(g, i)->entry) &&
		    !mutate("catalog_log_ignored"))
			return i;
	return g->catalog_version;
}

static void
add_step(struct job *j, const struct st_entry *e, struct str record)
{
	j->steps = arena_more(
	    j->arena, j->steps, j->n_steps, &j->cap_steps, sizeof *j->steps);
	j->steps[j->n_steps++] = (struct step){e, record};
}

/* What the engine is to do for an entry of a transaction: what a proposal with
 * the same writes would be; nothing of the entry itself. */
static void
add_writes(struct job *j, const struct st_entry *e, const struct st_effect *f)
{
	for (uint32_t i = 0; i < f->n_rows; i++) {
		const struct st_effect_rows *r = &f->rows[i];
		struct st_entry *w = NEW(j->arena, struct st_entry);

		w->kind = ST_ENTRY_PROPOSAL;
		w->index = e->index;
		w->stamp = st_entry_row_stamp(e);
		w->op.outcome = CL_APPLIED;
		w->writes = r->writes;
		w->n_writes = r->n_writes;
		j->bytes +=
		    r->bytes + cl_chunk_deletions(r->writes, r->n_writes);
		j->n_changes += r->record.len
				    ? (uint32_t)(r->bytes / ASSUMED_ROW_BYTES)
				    : r->n_writes;
		add_step(j, w, r->record);
	}
	j->n_changes += f->n_ops;
}

/* A follower mostly applies a Prepare and its outcome in one job. The part's
 * record then never reaches the engine. Returns whether there was a write. */
static bool
cancel_write(struct job *j, struct str key)
{
	for (uint32_t i = j->n_ops; i-- > 0;) {
		if (j->ops[i].del || !str_eq(j->ops[i].key, key))
			continue;
		memmove(&j->ops[i], &j->ops[i + 1],
		    (--j->n_ops - i) * sizeof *j->ops);
		return true;
	}
	return false;
}

/* Only in groups that have seen a transaction over several. *results is the
 * entry for the results. */
static void
take_txn(struct st_group *g, struct job *j, const struct st_entry *e,
    const struct st_entry **results)
{
	struct st_effect f;
	struct st_entry *bare;

	st_txns_take(st_group_txns(g), j->arena, g->gid, e, &f);
	for (uint32_t i = 0; i < f.n_ops; i++)
		if (!f.ops[i].undoes || !cancel_write(j, f.ops[i].key))
			*add_op(j) = f.ops[i];
	if (!st_entry_of_txn(e->kind)) {
		add_step(j, e, STR_NONE);
		return;
	}
	if (e->with_op && !f.counts) {
		bare = NEW(j->arena, struct st_entry);
		*bare = *e;
		bare->with_op = false;
		*results = bare;
	}
	add_writes(j, e, &f);
}

static void
take_effects(struct st_group *g, struct job *j, const struct st_entry *e)
{
	const struct st_entry *results = e;

	if (g->txns || st_entry_of_txn(e->kind))
		take_txn(g, j, e, &results);
	else
		add_step(j, e, STR_NONE);
	if (!mutate("result_not_kept"))
		st_results_apply(g->results, results);
}

/* What the group will be once the entry is applied. Only the apply fiber
 * changes these, and nobody reads them as applied before g->applied moves. */
static void
take_entry(struct st_group *g, struct job *j, const struct st_entry *e,
    struct st_group_record *r)
{
	ASSERT(e->index == r->applied + 1);
	/* A group that was started late has a later first stamp (handover.c).
	 */
	ASSERT(e->stamp > r->stamp || mutate("stamp_below_group") ||
	       (e->index == 2 && g->gid.epoch == CL_EPOCH_CONTINUED));
	r->applied = e->index;
	r->ballot = e->ballot;
	r->stamp = e->stamp;
	if ((e->kind == ST_ENTRY_FORGET || e->kind == ST_ENTRY_ADOPT) &&
	    e->floor > r->floor)
		r->floor = e->floor;
	if (changes_catalog(g, e))
		r->catalog_version = e->index;
	if (e->kind == ST_ENTRY_SCHEMA)
		collect_schema(g, j, e);
	if (e->kind == ST_ENTRY_MEMBERS)
		collect_members(g, j, e);
	if (st_entry_changes_owner(e))
		collect_ownership(g, j, e, r);
	for (uint32_t i = 0; i < e->n_riders; i++)
		take_effects(g, j, &e->riders[i]);
	take_effects(g, j, e);
	j->n_entries++;
}

/* A transaction whose coordinator group is unavailable must not keep the log
 * from being compacted. So each job copies one of its parts out of the log. */
static void
choose_stuck_part(const struct st_group *g, struct job *j)
{
	struct st_part *p = st_txns_oldest_in_log(g->txns);
	const struct st_tx *x;
	struct buf key;

	if (!p || p->e.index > g->raft->compacted ||
	    p->e.deadline + STUCK_AFTER > g->applied_stamp)
		return;
	x = st_txns_find(g->txns, &p->e.txn);
	if (x->resolved ||
	    st_txns_deadline(x, 0) + STUCK_AFTER > g->applied_stamp)
		return;
	buf_init(&key, j->arena);
	st_key_part(&key, g->gid, &x->id, p->e.part);
	j->detached = p;
	j->detached_key = buf_view(&key);
	j->bytes += p->size;
}

static void
prepare(
    struct st_group *g, struct job *j, uint64_t upto, struct st_group_record *r)
{
	struct buf key, record;

	j->gid = g->gid;
	j->owned = g->owned;
	j->incomplete = g->incomplete;
	j->keeps = mutate("tombstones_apart") && !st_group_is_leader(g);
	for (uint64_t i = g->raft->applied + 1; i <= upto; i++) {
		const struct st_pending *p = st_group_pending(g, i);
		size_t size = st_entry_size(p->bytes);

		if (j->n_entries == BATCH_ENTRIES ||
		    (j->bytes && j->bytes + size > BATCH_BYTES) ||
		    (j->n_changes >= CHANGES_LEAST &&
			j->n_changes >=
			    g->node->conf.cache_bytes / CACHE_PER_CHANGE))
			break;
		/* Only a fault in memory changes a decoded entry. The next
		 * process reads it from the disk. */
		ASSERT(st_entry_is_intact(p->bytes) &&
		       st_entry_block_is_intact(&p->entry));
		j->bytes += size;
		if (!st_entry_of_txn(p->entry.kind)) {
			j->n_changes += p->entry.n_writes + p->entry.n_forget;
			j->bytes += cl_chunk_deletions(
			    p->entry.writes, p->entry.n_writes);
		}
		take_entry(g, j, &p->entry, r);
		/* Later entries depend on which tables are the group's. */
		if (st_entry_changes_owner(&p->entry))
			break;
	}
	ASSERT(j->n_entries > 0);
	choose_stuck_part(g, j);
	collect_sessions(g, j);
	buf_init(&key, j->arena);
	st_key_group(&key, g->gid);
	j->record_key = buf_view(&key);
	buf_init(&record, j->arena);
	st_group_record_put(&record, r);
	j->record = buf_view(&record);
}

static bool
has_computed_index(const struct cl_catalog *c, uint32_t table)
{
	const struct cl_index *x;
	size_t at = 0;

	while ((x = cl_index_each(c, table, &at)))
		if (st_index_is_slow(x))
			return true;
	return false;
}

/* This runs on the loop, so it assumes one rather than search a large catalog.
 */
static bool
any_has_computed_index(const struct job *j)
{
	const struct cl_object *o;

	if (cl_kind_count(j->catalog, CL_INDEX) > SEARCHED_INDEXES)
		return true;
	for (size_t at = 0; (o = cl_each(j->catalog, CL_INDEX, &at));)
		if (st_index_is_slow(&o->u.index) &&
		    st_slice_has(j->catalog, j->gid, o->u.index.table))
			return true;
	return false;
}

/* The rows of a large part are not in memory, so they may be of any table. */
static bool
may_compute(const struct job *j)
{
	uint32_t checked = 0;

	for (const struct step *s = j->steps; s != j->steps + j->n_steps; s++) {
		if (s->record.len)
			return any_has_computed_index(j);
		for (uint32_t i = 0; i < s->e->n_writes; i++) {
			struct cur key = cur_of(s->e->writes[i].key);
			uint32_t table = cur_be32(&key);

			if (table != checked &&
			    has_computed_index(j->catalog, table))
				return true;
			checked = table;
		}
	}
	return false;
}

static enum engine_result
submit(struct st_node *n, struct job *j)
{
	uint64_t lane = st_group_lane(j->gid);

	if (may_compute(j))
		return engine_run_slow(
		    n->engine, lane, ENGINE_WRITE, apply_job, j);
	if (!j->fence && !j->passage && j->n_changes <= LIGHT_WRITES &&
	    j->bytes <= LIGHT_BYTES) {
		n->short_work_us = world_mono_us(n->world);
		return engine_run_light(n->engine, lane, apply_job, j);
	}
	return engine_run(n->engine, lane, ENGINE_WRITE, apply_job, j);
}

/* The engine lets a job exceed its cache, so this limit bounds the memory. The
 * postings beyond it are left to a backfill. */
static uint64_t
postings_max(uint64_t cache_bytes)
{
	uint64_t cached = cache_bytes / CACHE_A_POSTING, extra = 2 * cached;

	if (extra < EXTRA_POSTINGS_MIN)
		extra = EXTRA_POSTINGS_MIN;
	return cached +
	       (extra < EXTRA_POSTINGS_MAX ? extra : EXTRA_POSTINGS_MAX);
}

static bool
run(struct st_group *g, struct job *j, bool rows, bool record)
{
	struct st_node *n = g->node;

	/* A committed entry is applied whatever memory it takes. */
	arena_limit(j->arena, 0);
	j->analyses = n->analyses;
	j->precomputed = n->precomputed;
	j->postings_max = postings_max(n->conf.cache_bytes);
	j->with_rows = rows;
	j->with_record = record;
	for (;;) {
		/* The newest each time: jobs that were handed in meanwhile know
		 * no more than this one (index.h). */
		j->catalog = st_catalog_pin(n, j->arena);
		j->history = n->history;
		j->written = n->fill.written;
		j->changed = n->changed;
		/* On a full disk a deletion has to free space. */
		j->history_index =
		    st_keeps_history(n) ? g->raft->applied + j->n_entries : 0;
		if (submit(n, j) != ENGINE_FULL)
			break;
		if (n->state >= ST_NODE_STOPPED)
			return false;
		fiber_sleep(n->world, world_mono_us(n->world) + FULL_PAUSE_US);
	}
	if (rows && (j->postings.n || j->postings.failed))
		j->hooks->indexes_cleared(
		    g, j->postings.abandoned, j->postings.n);
	return true;
}

/* A fill-in may have waited for it. */
static void
take_schema(struct st_group *g, const struct st_entry *e)
{
	if (st_group_left(g, e->table))
		return;
	st_group_forget_schemas(g, e);
	st_group_set_schema(g, e->table, e->version);
	g->node->hooks->wake_backfills(g->node);
}

static void
take_adoption(struct st_group *g, const struct st_entry *e)
{
	LOG(g->node->world, LOG_TRACE, "group", "adopted",
	    "placement=%u slot=%u table=%u from=%u", g->gid.placement,
	    g->gid.slot, e->adopted[0].table, e->comes_from);
	g->adopted_at = e->index;
	g->adopted_us = world_mono_us(g->node->world);
	/* The tables may have changed since they left. */
	for (uint32_t i = 0; i < e->n_adopted; i++)
		g->writes[e->adopted[i].table % ST_GROUP_WRITES]++;
}

static void
take_ownership(struct st_group *g, const struct st_entry *e)
{
	struct st_schema stored;

	for (uint32_t at = 0; st_owned_stores(e, &at, &stored);)
		st_group_set_schema(g, stored.table, stored.version);
	if (e->kind == ST_ENTRY_ADOPT)
		take_adoption(g, e);
}

/* The rows of a large part are not in memory: they may be of any table. */
static void
count_writes(struct st_group *g, const struct step *s)
{
	uint32_t table;
	uint16_t slot;
	struct str rest;

	for (uint32_t i = 0; s->record.len && i < ST_GROUP_WRITES; i++)
		g->writes[i]++;
	for (uint32_t i = 0; i < s->e->n_writes; i++)
		if (cl_key_split(s->e->writes[i].key, &table, &slot, &rest))
			g->writes[table % ST_GROUP_WRITES]++;
}

uint64_t
st_apply(struct st_group *g, uint64_t upto)
{
	struct st_scratch *s = st_scratch_new(g->node, "apply");
	const struct st_hooks *hooks = g->node->hooks;
	struct job j = {.arena = s->arena, .hooks = hooks};
	struct st_group_record r = {.ballot = g->raft->applied_term,
	    .applied = g->raft->applied,
	    .stamp = g->applied_stamp,
	    .floor = g->floor,
	    .catalog_version = g->catalog_version};
	bool ok;

	ASSERT(upto > g->raft->applied);
	prepare(g, &j, upto, &r);
	if (mutate("apply_index_apart"))
		ok = run(g, &j, true, false) && run(g, &j, false, true);
	else
		ok = run(g, &j, true, true);
	if (ok) {
		for (uint32_t i = 0; i < j.n_steps; i++) {
			count_writes(g, &j.steps[i]);
			hooks->applied(g, j.steps[i].e, !j.steps[i].record.len);
			if (j.steps[i].e->kind == ST_ENTRY_SCHEMA)
				take_schema(g, j.steps[i].e);
			if (st_entry_changes_owner(j.steps[i].e))
				take_ownership(g, j.steps[i].e);
			st_config_applied(g, j.steps[i].e);
		}
		if (j.detached)
			j.detached->in_log = false;
		if (j.started)
			hooks->handover_started(g->node, j.handover);
		g->applied_stamp = r.stamp;
		g->floor = r.floor;
		g->catalog_version = r.catalog_version;
		st_merger_wake(g->node);
		metric_add(M_NODE_APPLIED, j.n_entries);
		metric_add(M_NODE_TOMBSTONES_DROPPED, j.dropped);
	}
	st_scratch_free(s);
	return ok ? r.applied : g->raft->applied;
}
