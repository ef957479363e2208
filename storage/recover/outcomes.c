/* Decides each two-phase commit once for all groups, from the traces that any
 * survivor has of it, and replays the writes that have not reached the rows. */
#include <stdlib.h>

#include "base/mutate.h"
#include "base/order.h"
#include "storage/recover/state.h"
#include "storage/rows/slice.h"
#include "storage/state/part.h"
#include "storage/state/txns_load.h"

/* A Prepare, Decide or Resolve at one replica. */
struct trace {
	struct trace *next;
	const struct st_rc_replica *replica;
	struct st_entry entry;
	bool in_rows; /* the replica has applied its writes */
};

struct txn {
	struct st_txn id;
	struct trace *traces;
	uint8_t outcome; /* CL_UNDECIDED: no trace tells */
	bool final;      /* the trace that tells was committed */
	cl_stamp committed;
	struct map *tables;
};

struct settling {
	struct st_recovery *recovery;
	struct arena *scratch;
	struct map *txns;
	char letter;
};

static struct txn *
txn_of(struct settling *s, const struct st_txn *id, bool add)
{
	const uint64_t key[] = {st_group_lane(id->gid), id->stamp, id->member};
	struct txn *t = map_get(s->txns, MAP_KEY(&key));

	if (t || !add)
		return t;
	t = NEW(s->recovery->arena, struct txn);
	*t = (struct txn){.id = *id, .outcome = CL_UNDECIDED};
	map_put(s->txns, MAP_KEY(&key), t);
	return t;
}

static void
note_tables(struct st_recovery *r, struct txn *t, const struct st_entry *e)
{
	for (uint32_t i = 0; i < e->n_writes; i++) {
		uint32_t table = cl_key_table(e->writes[i].key);

		if (!t->tables)
			t->tables = map_new(r->arena);
		map_put(t->tables, MAP_KEY(&table), t);
	}
}

/* A Decide in a tail may never have been committed. A Resolve, wherever it is,
 * follows a Decide that was. */
static void
add_trace(struct settling *s, const struct st_rc_replica *x,
    const struct st_entry *e, bool in_rows)
{
	struct txn *t = txn_of(s, &e->txn, true);
	struct trace *trace = NEW(s->recovery->arena, struct trace);
	bool final = in_rows || st_entry_resolves(e->kind);

	*trace = (struct trace){t->traces, x, *e, in_rows};
	t->traces = trace;
	note_tables(s->recovery, t, e);
	if (e->kind == ST_ENTRY_PREPARE || e->outcome == CL_UNDECIDED ||
	    t->final || (t->outcome != CL_UNDECIDED && !final))
		return;
	t->outcome = e->outcome;
	t->committed = e->committed;
	t->final = final;
}

/* ---- replaying ---- */

/* A lagging replica applies an entry without the writes that its catalog places
 * in another group. Its log may then have their only copy. */
static bool
may_be_skipped(const struct st_recovery *r, const struct st_rc_replica *x,
    const struct cl_write *w)
{
	struct st_gid owner;

	return st_slice_group_of(r->catalog, w->key, &owner) &&
	       !st_gid_eq(owner, x->group->gid) &&
	       !st_rc_authority(r, st_rc_shard_of(r, w->key));
}

static void
replay(struct st_recovery *r, const struct trace *t, cl_stamp committed)
{
	const struct st_entry *e = &t->entry;
	cl_stamp stamp = st_entry_row_stamp(e);

	if (e->kind == ST_ENTRY_PREPARE && committed > stamp)
		stamp = committed;
	for (uint32_t i = 0; i < e->n_writes; i++)
		if (!t->in_rows || may_be_skipped(r, t->replica, &e->writes[i]))
			st_rc_merge_add(
			    r->merge, t->replica, e, &e->writes[i], stamp);
}

static bool
is_trace(const struct st_entry *e)
{
	return st_entry_of_txn(e->kind) && e->kind != ST_ENTRY_SETTLED &&
	       !st_entry_is_veto(e);
}

static void
take_entry(struct settling *s, const struct st_rc_replica *x,
    const struct st_entry *e, bool in_rows)
{
	for (uint32_t i = 0; i < e->n_riders; i++)
		add_trace(s, x, &e->riders[i], in_rows);
	if (is_trace(e))
		add_trace(s, x, e, in_rows);
	else if (e->kind == ST_ENTRY_PROPOSAL && e->op.outcome == CL_APPLIED)
		replay(s->recovery, &(struct trace){NULL, x, *e, in_rows}, 0);
}

/* ---- collecting ---- */

static struct err *
copy_entry(void *arg, struct st_rc_replica *x, struct str bytes)
{
	(void)x;
	buf_str(arg, bytes);
	return NULL;
}

/* A part's record has its entry, or refers to that in the replica's log. */
static struct err *
read_part(struct st_recovery *r, struct st_rc_replica *x, struct str record,
    struct st_entry *e)
{
	struct buf entry;
	uint64_t index;

	buf_init(&entry, r->arena);
	if (st_part_reference_get(record, &index))
		TRY(st_rc_each_entry(r, x, index, index, copy_entry, &entry));
	else
		buf_str(&entry, record);
	return st_entry_decode(r->arena, buf_view(&entry), e);
}

static struct err *
take_record(
    void *arg, struct st_survivor *from, struct cur *key, struct str value)
{
	struct settling *s = arg;
	struct st_recovery *r = s->recovery;
	struct st_entry e;
	struct st_gid gid;
	struct st_txn id;
	bool settled;

	(void)st_gid_get(key, &gid);
	id = st_txn_get(key);
	if (s->letter == 'Y')
		TRY(read_part(r, st_rc_replica_of(r, from, gid), value, &e));
	else if (s->letter == 'D'
		     ? !st_decision_get(r->arena, &id, value, &e, &settled)
		     : !st_resolved_get(&id, value, &e))
		return st_rc_malformed(r, from, "record of a transaction");
	add_trace(s, st_rc_replica_of(r, from, gid), &e, s->letter != 'Y');
	return NULL;
}

static void
trace_applied(struct settling *s, struct st_rc_replica *x, struct st_entry e)
{
	struct st_recovery *r = s->recovery;
	struct txn *t;

	if (!is_trace(&e) || !(t = txn_of(s, &e.txn, false)))
		return;
	note_tables(r, t, &e);
	e.n_writes = 0;
	if (e.n_participants)
		e.participants = arena_dup(r->arena, e.participants,
		    e.n_participants * sizeof *e.participants);
	if (e.parts)
		e.parts = arena_dup(
		    r->arena, e.parts, e.n_participants * sizeof *e.parts);
	if (e.kind != ST_ENTRY_PREPARE)
		add_trace(s, x, &e, true);
}

/* Applied entries tell what the records do not: the outcome with which a part
 * was resolved, and the number of parts that a decision covers. */
static struct err *
take_applied(void *arg, struct st_rc_replica *x, struct str bytes)
{
	struct settling *s = arg;
	struct st_recovery *r = s->recovery;
	struct st_entry e;

	arena_reset(s->scratch);
	TRY(st_entry_decode(s->scratch, bytes, &e));
	for (uint32_t i = 0; i < e.n_writes; i++) {
		if (!may_be_skipped(r, x, &e.writes[i]))
			continue;
		TRY(st_entry_decode(r->arena, arena_str(r->arena, bytes), &e));
		take_entry(s, x, &e, true);
		return NULL;
	}
	for (uint32_t i = 0; i < e.n_riders; i++)
		trace_applied(s, x, e.riders[i]);
	trace_applied(s, x, e);
	return NULL;
}

static struct err *
take_logs(struct settling *s, bool applied)
{
	struct st_recovery *r = s->recovery;
	const struct st_rc_group *g;

	for (size_t at = 0; (g = st_rc_group_next(r, &at));)
		for (uint32_t i = 0; i < r->n; i++) {
			struct st_rc_replica *x = g->replicas[i];

			if (!x || g->gid.placement == CL_PLACEMENT_CATALOG)
				continue;
			if (applied)
				TRY(st_rc_each_entry(r, x, 0, x->record.applied,
				    take_applied, s));
			for (uint32_t k = 0; !applied && k < x->n_tail; k++)
				take_entry(s, x, &x->tail[k], false);
		}
	return NULL;
}

/* ---- judging ---- */

static const struct st_rc_group *
group_of(const struct st_recovery *r, struct st_gid gid)
{
	static const struct st_rc_group lost;
	const struct st_rc_group *g =
	    st_rc_group_find(r, gid.placement, gid.slot);

	return g ? g : &lost;
}

/* Whether the group's committed entries up to that stamp have survived. */
static bool
reaches(const struct st_recovery *r, struct st_gid gid, cl_stamp stamp)
{
	const struct st_rc_group *g = group_of(r, gid);

	return g->has_quorum || (g->best && g->best->record.stamp >= stamp) ||
	       cl_placement_retired(r->catalog, gid.placement);
}

static bool
is_unresolved(const struct trace *t)
{
	return t->entry.kind == ST_ENTRY_PREPARE && !t->in_rows;
}

/* Returns the unresolved Prepare in the group's best replica, or NULL. */
static const struct st_entry *
prepared_in(const struct st_recovery *r, const struct txn *t, struct st_gid gid)
{
	for (const struct trace *x = t->traces; x; x = x->next)
		if (is_unresolved(x) && x->replica == group_of(r, gid)->best)
			return &x->entry;
	return NULL;
}

static const struct st_entry *
commit_record(const struct st_recovery *r, const struct txn *t)
{
	const struct st_entry *e = prepared_in(r, t, t->id.gid);

	return e && st_entry_is_commit_record(e) ? e : NULL;
}

/* A parallel commit without a Decide may be acknowledged. It commits if all its
 * parts are prepared and no abort can be lost. Returns false if a lost part
 * leaves the outcome open. */
static bool
decide_parallel(const struct st_recovery *r, struct txn *t)
{
	const struct st_entry *record = commit_record(r, t);
	cl_stamp committed;
	bool complete = true;

	if (t->outcome != CL_UNDECIDED || !record ||
	    !group_of(r, t->id.gid)->has_quorum ||
	    mutate("recover_aborts_parallel"))
		return true;
	committed = record->stamp;
	for (uint32_t i = 0; i < record->n_participants; i++) {
		struct st_gid gid = record->participants[i];
		const struct st_entry *part = prepared_in(r, t, gid);

		if (!part && group_of(r, gid)->has_quorum)
			return true;
		complete = complete && part;
		if (part && part->stamp > committed)
			committed = part->stamp;
	}
	if (complete) {
		/* A transaction has one outcome, at or above its commit record.
		 */
		ASSERT(
		    t->outcome == CL_UNDECIDED && committed >= record->stamp);
		t->outcome = CL_COMMIT;
		t->committed = committed;
	}
	return complete;
}

/* Whether the outcome comes from a tail that a later leader may have replaced
 * with the opposite decision. */
static bool
is_tentative(const struct st_recovery *r, const struct txn *t)
{
	return !t->final && !group_of(r, t->id.gid)->has_quorum &&
	       !mutate("recover_trusts_tail");
}

/* Whether the i-th participant of a decision has all its parts. If the commit
 * is tentative, parts that are no longer prepared may have been aborted. */
static bool
has_parts(const struct st_recovery *r, const struct txn *t,
    const struct st_entry *decide, uint32_t i)
{
	const struct st_gid gid = decide->participants[i];
	uint32_t parts = 0;

	if (!is_tentative(r, t) && reaches(r, gid, st_entry_row_stamp(decide)))
		return true;
	for (const struct trace *x = t->traces; x; x = x->next) {
		if (x->replica != group_of(r, gid)->best)
			continue;
		if (st_entry_resolves(x->entry.kind))
			return !is_tentative(r, t);
		parts += is_unresolved(x);
	}
	/* A decision's record has neither a term nor the numbers of parts. */
	return decide->ballot.round &&
	       parts >= (decide->parts ? decide->parts[i] : 1);
}

static bool
has_all_writes(const struct st_recovery *r, const struct txn *t)
{
	const struct st_entry *decide = NULL, *record = commit_record(r, t);
	struct st_entry implied;

	/* Traces from logs were added last, and so come first. */
	for (const struct trace *x = t->traces; x && !decide; x = x->next)
		if (x->entry.kind == ST_ENTRY_DECIDE &&
		    x->entry.outcome == CL_COMMIT &&
		    st_rc_is_complete(x->replica))
			decide = &x->entry;
	/* The Decide of a parallel commit may follow the deadline. */
	if (!decide && record) {
		implied = *record;
		implied.committed = t->committed;
		decide = &implied;
	}
	if (!decide)
		return reaches(r, t->id.gid, t->traces->entry.deadline);
	for (uint32_t i = 0; i < decide->n_participants; i++)
		if (!has_parts(r, t, decide, i))
			return false;
	return true;
}

/* Without a decision: whether there never was one. It may be forgotten after
 * the deadline, but only once the part's group has resolved it. */
static bool
never_decided(const struct st_recovery *r, const struct trace *part)
{
	const struct st_rc_group *g = group_of(r, part->entry.txn.gid);

	ASSERT(is_unresolved(part));
	return g->has_quorum &&
	       (part->replica->group->has_quorum ||
		   g->best->record.stamp <= part->entry.deadline);
}

static struct map *
placements_of(struct st_recovery *r, const struct txn *t)
{
	struct map *ids = map_new(r->arena);

	map_put(ids, MAP_KEY(&t->id.gid.placement), r);
	for (const struct trace *x = t->traces; x; x = x->next) {
		const struct st_entry *e = &x->entry;

		map_put(ids, MAP_KEY(&x->replica->group->gid.placement), r);
		for (uint32_t i = 0; i < e->n_participants; i++)
			map_put(ids, MAP_KEY(&e->participants[i].placement), r);
	}
	return ids;
}

static void
add_doubt(struct st_recovery *r, const struct txn *t, const char *fate)
{
	struct str table;
	void *any;

	if (mutate("recover_hides_doubts"))
		return;
	r->doubts = arena_more(r->arena, r->doubts, r->n_doubts, &r->cap_doubts,
	    sizeof *r->doubts);
	r->doubts[r->n_doubts++] = (struct st_rc_doubt){
	    t->id.stamp, fate, t->tables, placements_of(r, t)};
	for (size_t at = 0;
	     t->tables && map_next(t->tables, &at, &table, &any);)
		map_put(r->doubted, table, any);
}

static void
settle(struct st_recovery *r, struct txn *t)
{
	bool certain = decide_parallel(r, t);
	bool commits = t->outcome == CL_COMMIT;
	bool open = false, resolved = false;

	if (t->outcome == CL_UNDECIDED && mutate("recover_commits_undecided"))
		commits = true;
	for (const struct trace *x = t->traces; x; x = x->next) {
		const struct st_rc_replica *best = x->replica->group->best;

		if (commits &&
		    !(is_unresolved(x) && mutate("recover_drops_prepared")))
			replay(r, x, t->committed);
		resolved |= st_entry_resolves(x->entry.kind);
		if (!is_unresolved(x) || (best && best != x->replica))
			continue;
		open = true;
		certain = certain && never_decided(r, x);
	}
	r->committed += open && commits;
	r->aborted += open && !commits;
	if (t->outcome == CL_COMMIT && !has_all_writes(r, t))
		add_doubt(r, t, "committed, but some writes may be lost");
	if (t->outcome == CL_COMMIT ||
	    (t->outcome != CL_UNDECIDED && !is_tentative(r, t)))
		return;
	if (resolved && (!certain || !has_all_writes(r, t)))
		add_doubt(r, t, "outcome lost; it may be partial");
	else if (!certain)
		add_doubt(
		    r, t, "outcome lost; its prepared writes are dropped");
}

struct err *
st_rc_outcomes_settle(struct st_recovery *r)
{
	struct settling s = {.recovery = r,
	    .scratch = arena_new(r->arena, "entry"),
	    .txns = map_new(r->arena)};
	void *t;

	for (const char *letter = "DEY"; *letter; letter++) {
		s.letter = *letter;
		TRY(st_rc_each_record(r, s.letter, take_record, &s));
	}
	TRY(take_logs(&s, false));
	TRY(take_logs(&s, true));
	for (size_t at = 0; map_next(s.txns, &at, NULL, &t);)
		settle(r, t);
	if (r->n_doubts)
		qsort(r->doubts, r->n_doubts, sizeof *r->doubts, order_u64);
	return NULL;
}
