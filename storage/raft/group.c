#include "storage/raft/group.h"

#include <inttypes.h>

#include <xxhash.h>

#include "base/log.h"
#include "base/metrics.h"
#include "base/mutate.h"
#include "base/order.h"
#include "cluster/object_ids.h"
#include "storage/raft/apply.h"
#include "storage/raft/config.h"
#include "storage/raft/driver.h"
#include "storage/raft/link.h"
#include "storage/raft/pace.h"
#include "storage/raft/replicate.h"
#include "storage/raft/riders.h"
#include "storage/runtime/catalog.h"
#include "storage/state/txns.h"

#define RING_MIN        8u
#define FORGET_GRAIN_MS 1000u

uint64_t
st_group_lane(struct st_gid gid)
{
	return ((uint64_t)gid.placement << 16 | gid.slot) + 1;
}

/* ---- states ---- */

static const char *const state_names[] = {
    "closed", "loading", "following", "campaigning", "elected", "leading"};

void
st_group_move(struct st_group *g, enum st_group_state to)
{
	static const bool allowed[6][6] = {
	    [ST_GROUP_CLOSED] = {[ST_GROUP_LOADING] = true},
	    [ST_GROUP_LOADING] =
		{[ST_GROUP_FOLLOWING] = true, [ST_GROUP_CLOSED] = true},
	    [ST_GROUP_FOLLOWING] = {[ST_GROUP_CAMPAIGNING] = true},
	    [ST_GROUP_CAMPAIGNING] =
		{[ST_GROUP_FOLLOWING] = true, [ST_GROUP_ELECTED] = true},
	    [ST_GROUP_ELECTED] =
		{[ST_GROUP_FOLLOWING] = true, [ST_GROUP_LEADING] = true},
	    [ST_GROUP_LEADING] = {[ST_GROUP_FOLLOWING] = true},
	};

	ASSERT(allowed[g->state][to]);
	LOG(g->node->world, LOG_TRACE, "group", "state",
	    "placement=%u slot=%u epoch=%u from=%s to=%s round=%" PRIu64
	    " last=%" PRIu64,
	    g->gid.placement, g->gid.slot, g->gid.epoch, state_names[g->state],
	    state_names[to], g->raft->vote.round, g->raft->last);
	if (to == ST_GROUP_LEADING)
		g->node->n_leading++;
	else if (g->state == ST_GROUP_LEADING)
		g->node->n_leading--;
	metric_set(M_NODE_GROUPS_LEADING, g->node->n_leading);
	g->state = to;
	cond_broadcast(&g->changed);
}

bool
st_group_loaded(const struct st_group *g)
{
	return g->state >= ST_GROUP_FOLLOWING;
}

bool
st_group_is_leader(const struct st_group *g)
{
	return g->state >= ST_GROUP_ELECTED;
}

bool
st_group_is_leading(const struct st_group *g)
{
	return g && g->state == ST_GROUP_LEADING;
}

bool
st_group_leads(const struct st_group *g, const struct raft_term *b)
{
	return g->state == ST_GROUP_LEADING &&
	       raft_term_cmp(&g->raft->term, b) == 0;
}

uint32_t
st_group_rank(const struct st_group *g, uint32_t member)
{
	uint32_t i = 0;

	while (i < g->raft->n_members && g->raft->members[i] != member)
		i++;
	return i;
}

struct raft_position
st_group_log(const struct st_group *g)
{
	return (struct raft_position){g->raft->last_term, g->raft->last};
}

struct raft_position
st_group_acknowledged(const struct st_group *g)
{
	return g->incomplete ? g->resync.place : st_group_log(g);
}

static struct str
map_key(uint32_t placement, uint16_t slot, uint8_t *bytes)
{
	for (int i = 0; i < 4; i++)
		bytes[i] = (uint8_t)(placement >> (8 * i));
	bytes[4] = (uint8_t)slot;
	bytes[5] = (uint8_t)(slot >> 8);
	return str_of(bytes, 6);
}

struct st_group *
st_group_find(struct st_node *n, uint32_t placement, uint16_t slot)
{
	uint8_t bytes[6];

	return map_get(n->groups, map_key(placement, slot, bytes));
}

struct st_group *
st_group_exactly(struct st_node *n, struct st_gid gid)
{
	struct st_group *g = st_group_find(n, gid.placement, gid.slot);

	return g && st_gid_eq(g->gid, gid) && st_group_loaded(g) ? g : NULL;
}

static struct st_group *
new_group(struct st_node *n, struct st_gid gid)
{
	struct st_group *g = NEW(n->arena, struct st_group);
	uint8_t bytes[6];

	g->magic = ST_GROUP_MAGIC;
	g->node = n;
	g->gid = gid;
	g->core = raft_new(n->arena);
	g->raft = raft_status(g->core);
	cond_init(&g->changed, n->world);
	cond_init(&g->settled, n->world);
	list_init(&g->operations);
	map_put(n->groups, map_key(gid.placement, gid.slot, bytes), g);
	return g;
}

struct st_group *
st_group_make(struct st_node *n, struct st_gid gid)
{
	struct st_group *g = st_group_find(n, gid.placement, gid.slot);

	return g ? g : new_group(n, gid);
}

void
st_group_renew(struct st_node *n, struct st_gid gid)
{
	const struct st_group *g = st_group_find(n, gid.placement, gid.slot);

	if (g && g->gid.epoch >= gid.epoch)
		return;
	ASSERT(!g || g->ended || g->state == ST_GROUP_CLOSED);
	(void)new_group(n, gid);
}

struct st_group *
st_group_next(const struct st_node *n, size_t *at)
{
	void *v;

	return map_next(n->groups, at, NULL, &v)
		   ? TAKE(struct st_group, v, ST_GROUP_MAGIC)
		   : NULL;
}

/* ---- entries that are not applied yet ---- */

static bool
is_of_schemas(const struct st_entry *e)
{
	return e->kind == ST_ENTRY_SCHEMA || st_entry_changes_owner(e);
}

void
st_pending_unref(struct st_pending *p)
{
	ASSERT(p->refs > 0);
	if (--p->refs == 0)
		arena_free(p->arena);
}

struct st_pending *
st_group_pending(const struct st_group *g, uint64_t index)
{
	ASSERT(index > g->raft->applied && index <= g->raft->last);
	return g->ring[index & (g->ring_size - 1)];
}

static void
grow_ring(struct st_group *g)
{
	uint32_t size = g->ring_size ? g->ring_size * 2 : RING_MIN;
	struct arena *a = g->state_arena ? g->state_arena : g->arena;
	struct st_pending **ring = NEW_N(a, struct st_pending *, size);

	for (uint64_t i = g->raft->applied + 1; i <= g->raft->last; i++)
		ring[i & (size - 1)] = st_group_pending(g, i);
	g->ring = ring;
	g->ring_size = size;
}

static void
note_write(struct st_node *n, cl_stamp stamp)
{
	if (stamp <= n->newest_write)
		return;
	n->newest_write = stamp;
	if (n->writes.n)
		st_timeline_add(
		    &n->writes, n->arena, world_mono_us(n->world), stamp);
}

void
st_group_inherit(struct st_group *g)
{
	g->inherited_stamp = g->last_stamp;
	if (!mutate("timeline_outlives_term"))
		g->timeline.n = 0;
}

/* The entry is the group's newest from here on; `write` = it has yet to go to
 * disk. */
static void
add_pending(struct st_group *g, struct st_pending *p, bool write)
{
	const struct st_entry *e = &p->entry;

	if (g->raft->last - g->raft->applied + 1 >= g->ring_size)
		grow_ring(g);
	g->ring[e->index & (g->ring_size - 1)] = p;
	raft_append(g->core, (struct raft_position){e->ballot, e->index});
	g->last_stamp = e->stamp;
	/* A parallel commit is acknowledged with the stamp of a Prepare. */
	if (e->kind == ST_ENTRY_PROPOSAL || e->kind == ST_ENTRY_DECIDE ||
	    e->kind == ST_ENTRY_ADOPT || e->committed ||
	    (e->parallel && !mutate("round_without_prepares")))
		note_write(g->node, st_entry_row_stamp(e));
	for (uint32_t i = 0; i < e->n_riders; i++)
		note_write(g->node, e->riders[i].committed);
	g->born = true;
	if (e->kind == ST_ENTRY_MEMBERS || st_entry_changes_owner(e))
		g->moved_at = e->index;
	if (e->kind == ST_ENTRY_ADOPT)
		st_group_inherit(g);
	g->log_bytes += p->bytes.len;
	g->node->log.bytes += p->bytes.len;
	g->n_schemas_ahead += is_of_schemas(e);
	p->refs++; /* the ring's */
	if (!write)
		return;
	st_config_appended(g, e);
	p->refs++;
	p->item = (struct st_log_item){
	    .kind = ST_LOG_ENTRY, .group = g, .index = e->index};
	st_log_add(g->node, &p->item);
}

static struct st_pending *
new_pending(struct st_group *g)
{
	struct arena *a = arena_new(g->arena, "entry");
	struct st_pending *p = NEW(a, struct st_pending);

	p->arena = a;
	p->group = g;
	cond_init(&p->waiter, g->node->world);
	return p;
}

/* Room for most entries, so that encoding does not move them. */
static size_t
size_about(const struct st_entry *e)
{
	size_t size = 88 + (size_t)e->n_riders * 80;

	if (e->block.len)
		return size + e->block.len;
	for (uint32_t i = 0; i < e->n_writes; i++)
		size += e->writes[i].key.len + e->writes[i].value.len + 6;
	return size;
}

static void
begin_rider(struct st_group *g, const struct st_entry *r)
{
	st_txns_begin(g->txns, r);
	if (r->with_op && !mutate("result_not_kept"))
		st_results_begin(g->results, &r->op, r->index, r->stamp);
}

struct st_pending *
st_group_append(struct st_group *g, const struct st_entry *entry)
{
	struct st_pending *p = new_pending(g);
	struct st_entry e = *entry;
	struct buf b;
	struct err *err;

	ASSERT(st_group_is_leader(g));
	ASSERT(e.stamp > g->last_stamp || mutate("stamp_below_group"));
	ASSERT(st_group_allows(g, &e));
	e.index = g->raft->last + 1;
	e.ballot = g->raft->term;
	e.summed = e.n_writes &&
		   st_catalog_has_level(g->node, CL_FEATURE_ROW_CHECKSUMS);
	st_riders_board(g, p->arena, &e);
	buf_init(&b, p->arena);
	buf_reserve(&b, size_about(&e));
	st_entry_encode(&b, &e);
	p->bytes = buf_view(&b);
	/* What is applied is what the log says, not what was handed in. */
	err = st_entry_decode(p->arena, p->bytes, &p->entry);
	ASSERT(!err);
	p->refs = 1;
	add_pending(g, p, true);
	for (uint32_t i = 0; i < e.n_riders; i++)
		begin_rider(g, &p->entry.riders[i]);
	if (st_entry_of_txn(e.kind))
		st_txns_begin(st_group_txns(g), &p->entry);
	st_replicate_appended(g, st_entry_size(p->bytes));
	return p;
}

static struct err *
take(struct st_group *g, struct arena *a, struct str bytes, bool write)
{
	struct st_pending *p = new_pending(g);
	struct err *e;

	p->bytes = arena_str(p->arena, bytes);
	e = st_entry_decode(p->arena, p->bytes, &p->entry);
	if (e || p->entry.index != g->raft->last + 1) {
		e = e ? err_copy(a, e)
		      : ERR(a, ERRCODE_PROTOCOL_VIOLATION,
			    "an entry that does not follow");
		arena_free(p->arena);
		return e;
	}
	add_pending(g, p, write);
	return NULL;
}

struct err *
st_group_take(struct st_group *g, struct arena *a, struct str bytes)
{
	return take(g, a, bytes, true);
}

struct err *
st_group_restore(struct st_group *g, struct arena *a, struct str bytes)
{
	return take(g, a, bytes, false);
}

static void
end_pending(struct st_pending *p, enum st_fate fate)
{
	if (p->fate == ST_UNDER_WAY) {
		p->fate = fate;
		cond_broadcast(&p->waiter);
	}
}

void
st_group_truncated(struct st_group *g, uint64_t old_last)
{
	const uint64_t last = g->raft->last;

	LOG(g->node->world, LOG_TRACE, "group", "cut",
	    "placement=%u slot=%u from=%" PRIu64 " last=%" PRIu64,
	    g->gid.placement, g->gid.slot, last + 1, old_last);
	for (uint64_t i = old_last; i > last; i--) {
		struct st_pending *p = g->ring[i & (g->ring_size - 1)];

		end_pending(p, ST_LOST);
		g->n_schemas_ahead -= is_of_schemas(&p->entry);
		g->log_bytes -= p->bytes.len;
		g->node->log.bytes -= p->bytes.len;
		st_pending_unref(p);
	}
	g->last_stamp = last == g->raft->applied
			    ? g->applied_stamp
			    : st_group_pending(g, last)->entry.stamp;
	st_log_cut(g, last + 1);
	st_config_load(g);
}

enum st_fate
st_pending_wait(struct st_pending *p)
{
	enum st_fate fate;

	while (p->fate == ST_UNDER_WAY)
		cond_wait_hard(&p->waiter);
	fate = p->fate;
	st_pending_unref(p);
	return fate;
}

/* ---- the way of an entry ---- */

static void
observe_applied(struct st_group *g, const struct st_pending *p)
{
	const struct st_observer *o = g->node->conf.observer;

	if (!o || !o->applied)
		return;
	o->applied(o->arg, &(struct st_observed){.member = g->node->id.member,
			       .placement = g->gid.placement,
			       .slot = g->gid.slot,
			       .epoch = g->gid.epoch,
			       .round = p->entry.ballot.round,
			       .ballot_member = p->entry.ballot.member,
			       .incarnation = p->entry.ballot.incarnation,
			       .index = p->entry.index,
			       .entry = p->bytes});
}

/* Entries up to `to` are applied: who waits for them goes on. */
static void
retire(struct st_group *g, uint64_t to)
{
	while (g->raft->applied < to) {
		struct st_pending *p =
		    st_group_pending(g, g->raft->applied + 1);

		observe_applied(g, p);
		g->n_schemas_ahead -= is_of_schemas(&p->entry);
		st_pace_keep(p);
		raft_applied(g->core, p->entry.index);
		end_pending(p, ST_APPLIED);
		st_riders_applied(g, &p->entry);
		st_pending_unref(p);
	}
}

/* What may be applied now: committed, and written here too. Which indexes rows
 * have is said by the catalog, so none of a table's before the newest that an
 * earlier process here knew (index.h) is known again. */
static uint64_t
may_apply(struct st_group *g)
{
	uint64_t index = g->raft->committed < g->raft->flushed
			     ? g->raft->committed
			     : g->raft->flushed;

	if (g->holds ||
	    (g->gid.placement != CL_PLACEMENT_CATALOG &&
		!g->node->catalog.followed && !mutate("index_catalog_behind")))
		return g->raft->applied;
	if (g->stop_at && g->stop_at < index)
		index = g->stop_at;
	return g->node->witness ? g->node->hooks->witness_may_apply(g, index)
				: index;
}

/* Precedes every reply that depends on the entries up to `applied`. */
static void
extend_timeline(struct st_group *g, uint64_t applied)
{
	if (!st_group_is_leader(g) || applied < g->raft->term_start)
		return;
	/* Until an adoption, another leader acknowledges writes to its rows. */
	if (g->applied_stamp < g->inherited_stamp)
		return;
	st_timeline_add(&g->timeline, g->arena, world_mono_us(g->node->world),
	    g->applied_stamp);
	if (!g->txns || mutate("timeline_without_commits"))
		return;
	LIST_FOREACH(at, st_txns_parts(g->txns))
	{
		const struct st_part *p = LIST_ENTRY(at, struct st_part, link);

		if (p->committed)
			st_timeline_resolve(&g->timeline,
			    st_txns_prepared_at(
				st_txns_find(g->txns, &p->e.txn)),
			    p->committed);
	}
}

/* Follows the commit index; ends when nothing is left to apply for now. */
static void
apply_fiber(void *arg)
{
	struct st_group *g = TAKE(struct st_group, arg, ST_GROUP_MAGIC);
	uint64_t due = may_apply(g);

	while (g->raft->applied < may_apply(g) &&
	       (g->raft->applied < due || !st_pace_apply_later(g))) {
		uint64_t applied, warmed;
		bool bulk;

		due = may_apply(g);
		warmed = g->node->hooks->warm(g, due);
		/* The group may have been put on hold during that wait. */
		if (warmed && may_apply(g) < warmed)
			continue;
		applied = st_apply(g, warmed ? warmed : due);
		if (applied == g->raft->applied)
			break; /* the node stopped */
		extend_timeline(g, applied);
		st_results_applied(g->results, applied);
		if (g->txns && st_txns_applied(g->txns, applied))
			cond_broadcast(&g->settled);
		st_log_applied(g->node, g);
		/* The catalog is news before its proposer hears of it. */
		if (g->gid.placement == CL_PLACEMENT_CATALOG && !g->incomplete)
			g->node->hooks->catalog_applied(g->node, g, applied);
		bulk = st_pace_is_bulk(g, applied);
		retire(g, applied);
		if (st_group_is_leader(g))
			st_replicate_applied_here(g);
		/* Otherwise followers would apply it while they should flush
		 * the next entry, which brings the commit index. */
		if (bulk && applied == g->raft->last && st_group_is_leader(g))
			st_replicate_wake(g);
		cond_broadcast(&g->changed);
		if (g->node->witness)
			st_groups_resume_held(g->node);
	}
	g->applying = false;
	cond_broadcast(&g->changed);
	st_background_end(g->node);
}

void
st_group_committed(struct st_group *g)
{
	if (g->applying || g->raft->applied >= may_apply(g) ||
	    st_pace_apply_later(g))
		return;
	g->applying = true;
	st_background(g->node, "apply", apply_fiber, g);
}

void
st_group_step_down(struct st_group *g)
{
	raft_step_down(g->core);
	st_group_drive(g);
}

void
st_group_stepped_down(struct st_group *g)
{
	if (st_group_is_leader(g)) {
		LOG(g->node->world, LOG_INFO, "group", "step_down",
		    "placement=%u slot=%u round=%" PRIu64, g->gid.placement,
		    g->gid.slot, g->raft->term.round);
		metric_inc(M_NODE_STEP_DOWNS);
		for (uint64_t i = g->raft->applied + 1; i <= g->raft->last; i++)
			end_pending(st_group_pending(g, i), ST_LOST);
		st_results_abandon(g->results);
		st_riders_drop(g);
		if (g->txns)
			st_txns_abandon(g->txns);
		cond_broadcast(&g->settled);
		st_replicate_stop(g);
		g->node->hooks->stepped_down(g);
		/* The node must poll for the catalog from now on. */
		if (g->gid.placement == CL_PLACEMENT_CATALOG)
			cond_broadcast(&g->node->catalog.changed);
	}
	st_group_move(g, ST_GROUP_FOLLOWING);
}

bool
st_group_end(struct st_group *g)
{
	if (g->ended || g->state == ST_GROUP_CLOSED)
		return true;
	st_group_step_down(g);
	if (!st_group_loaded(g) || g->applying ||
	    g->raft->flushed < g->raft->last || g->resync.running)
		return false;
	g->ended = g->resync.deaf = true;
	g->holds++;
	g->node->log.bytes -= g->log_bytes;
	g->log_bytes = 0;
	st_txns_free(g->txns);
	g->txns = NULL;
	return true;
}

/* ---- copies that are replaced ---- */

void
st_group_hold(struct st_group *g)
{
	g->holds++;
	while (g->applying)
		cond_wait_hard(&g->changed);
}

void
st_group_release(struct st_group *g)
{
	ASSERT(g->holds > 0);
	if (--g->holds == 0)
		st_group_committed(g);
}

static void
drop_pending(struct st_group *g)
{
	for (uint64_t i = g->raft->applied + 1; i <= g->raft->last; i++) {
		struct st_pending *p = st_group_pending(g, i);

		end_pending(p, ST_LOST);
		st_pending_unref(p);
	}
	g->n_schemas_ahead = 0;
	g->node->log.bytes -= g->log_bytes;
	g->log_bytes = 0;
}

void
st_group_reset(struct st_group *g, const struct st_group_record *r)
{
	ASSERT(g->holds && !g->applying && g->state == ST_GROUP_FOLLOWING);
	drop_pending(g);
	raft_install(g->core, (struct raft_position){r->ballot, r->applied});
	g->durable = g->erased = g->moved_at = r->applied;
	g->last_stamp = g->applied_stamp = r->stamp;
	note_write(g->node, r->stamp);
	g->floor = r->floor;
	g->catalog_version = r->catalog_version;
	st_txns_free(g->txns);
	g->txns = NULL;
	arena_free(g->state_arena);
	g->state_arena = arena_new(g->arena, "state");
	g->ring = NULL;
	g->ring_size = 0;
	g->owned = (struct st_owned){0};
	g->fenced = (struct st_fenced){0};
	g->schemas = NULL;
	g->n_schemas = g->cap_schemas = 0;
	g->results = NULL;
}

bool
st_group_complete(const struct st_group *g)
{
	return !g->incomplete && !g->resync.damaged &&
	       (g->raft->last || g->gid.epoch < CL_EPOCH_CONTINUED ||
		   mutate("left_by_few"));
}

/* ---- schema versions ---- */

/* The position of the first version whose table id is not below `table`. */
static uint32_t
schema_position(const struct st_group *g, uint32_t table)
{
	return order_rank(
	    &table, g->schemas, g->n_schemas, sizeof *g->schemas, order_u32);
}

void
st_group_set_schema(struct st_group *g, uint32_t table, uint32_t version)
{
	uint32_t at = schema_position(g, table);

	if (st_owned_load(
		&g->owned, g->gid, (struct st_schema){table, version}))
		return;
	if (at < g->n_schemas && g->schemas[at].table == table) {
		g->schemas[at].version = version;
		return;
	}
	g->schemas = arena_more(g->state_arena ? g->state_arena : g->arena,
	    g->schemas, g->n_schemas, &g->cap_schemas, sizeof *g->schemas);
	memmove(g->schemas + at + 1, g->schemas + at,
	    (g->n_schemas++ - at) * sizeof *g->schemas);
	g->schemas[at] = (struct st_schema){table, version};
}

static bool
is_dropped_before(const struct st_group *g, uint32_t table, uint32_t by)
{
	const struct cl_catalog *c = g->node->catalog.snap;
	uint32_t placement;

	/* One that this node has yet to hear of is not there either. */
	return table >= CL_ID_FIRST && cl_id_precedes(c, table, by) &&
	       cl_id_is_assigned(c, table) &&
	       !cl_catalog_rows_of(c, table, &placement);
}

/* Each entry examines a few versions, chosen by its index, so that its cost
 * does not depend on the number of tables. */
uint32_t
st_group_obsolete_schemas(const struct st_group *g, const struct st_entry *by,
    uint32_t tables[ST_SCHEMAS_SWEPT])
{
	uint32_t n = 0;

	for (uint32_t i = 0; i < ST_SCHEMAS_SWEPT && i < g->n_schemas; i++) {
		uint64_t at = (by->index * ST_SCHEMAS_SWEPT + i) % g->n_schemas;

		if (is_dropped_before(g, g->schemas[at].table, by->table))
			tables[n++] = g->schemas[at].table;
	}
	return n;
}

void
st_group_forget_schemas(struct st_group *g, const struct st_entry *by)
{
	uint32_t tables[ST_SCHEMAS_SWEPT];

	for (uint32_t n = st_group_obsolete_schemas(g, by, tables); n--;) {
		uint32_t at = schema_position(g, tables[n]);

		memmove(g->schemas + at, g->schemas + at + 1,
		    (--g->n_schemas - at) * sizeof *g->schemas);
	}
}

void
st_group_forget_ids(struct st_group *g, struct str ranges)
{
	uint32_t kept = 0;

	if (!st_group_loaded(g))
		return;
	for (uint32_t i = 0; i < g->n_schemas; i++)
		if (!cl_id_ranges_have(ranges, g->schemas[i].table))
			g->schemas[kept++] = g->schemas[i];
	g->n_schemas = kept;
}

uint32_t
st_group_applied_schema(const struct st_group *g, uint32_t table)
{
	uint32_t at = schema_position(g, table);

	return at < g->n_schemas && g->schemas[at].table == table
		   ? g->schemas[at].version
		   : 0;
}

enum st_table_state
st_group_table(const struct st_group *g, uint32_t table)
{
	return st_table_state_of(st_group_schema(g, table));
}

enum st_table_state
st_group_applied_table(const struct st_group *g, uint32_t table)
{
	return st_table_state_of(st_group_applied_schema(g, table));
}

bool
st_group_left(const struct st_group *g, uint32_t table)
{
	return st_group_applied_table(g, table) == ST_TABLE_LEFT;
}

struct st_owned
st_group_logged(const struct st_group *g)
{
	struct st_owned o = g->owned;

	for (uint64_t i = g->raft->applied + 1;
	     g->n_schemas_ahead && i <= g->raft->last; i++)
		st_owned_take(&o, &st_group_pending(g, i)->entry);
	return o;
}

bool
st_group_allows(const struct st_group *g, const struct st_entry *e)
{
	struct st_owned logged;

	if (e->kind == ST_ENTRY_SCHEMA)
		return st_table_allows(st_group_table(g, e->table), e);
	if (!st_entry_changes_owner(e))
		return true;
	for (uint32_t i = 0; i < e->n_leaves; i++)
		if (!st_table_allows(st_group_table(g, e->leaves[i].table), e))
			return false;
	logged = st_group_logged(g);
	return st_owned_allows(&logged, e);
}

struct cl_span
st_group_span(const struct st_group *g)
{
	const struct cl_placement *p =
	    cl_catalog_placement(g->node->catalog.snap, g->gid.placement);
	uint32_t groups = g->owned.groups;

	if (g->gid.placement == CL_PLACEMENT_CATALOG)
		return (struct cl_span){0, 0};
	if (!p || g->gid.slot >= p->n_slots)
		return CL_SPAN_NONE;
	if (groups < cl_hash_groups(p) || groups > CL_SLOTS_MAX)
		groups = cl_hash_groups(p);
	return cl_group_span_at(p, g->gid.slot, groups);
}

uint32_t
st_group_schema(const struct st_group *g, uint32_t table)
{
	uint32_t version = st_group_applied_schema(g, table);

	for (uint64_t i = g->raft->applied + 1;
	     g->n_schemas_ahead && i <= g->raft->last; i++) {
		const struct st_entry *e = &st_group_pending(g, i)->entry;
		struct st_schema left;

		if (e->kind == ST_ENTRY_SCHEMA && e->table == table)
			version = e->version;
		for (uint32_t k = 0;
		     e->n_leaves && st_owned_stores(e, &k, &left);)
			if (left.table == table)
				version = left.version;
	}
	return version;
}

/* Keys that may_be_written examines before it assumes the worst. */
#define KEYS_EXAMINED 4096u

/* May an entry that is committed, and not counted as applied, write the table?
 * Readers may see its rows already. */
static bool
may_be_written(const struct st_group *g, uint32_t table)
{
	uint32_t examined = 0;

	for (uint64_t i = g->raft->applied + 1; i <= g->raft->committed; i++) {
		const struct st_entry *e = &st_group_pending(g, i)->entry;

		examined += 1 + e->n_writes;
		if (e->kind != ST_ENTRY_PROPOSAL || examined > KEYS_EXAMINED)
			return true;
		for (uint32_t k = 0; k < e->n_writes; k++) {
			struct cur key = cur_of(e->writes[k].key);

			if (cur_be32(&key) == table)
				return true;
		}
	}
	return false;
}

uint64_t
st_group_changes(const struct st_group *g, uint32_t table)
{
	struct {
		struct raft_term ballot;
		uint64_t writes;
	} x = {g->raft->term, g->writes[table % ST_GROUP_WRITES]};

	_Static_assert(sizeof x == 3 * sizeof(uint64_t),
	    "hashed by its bytes: no padding");
	if (may_be_written(g, table) && !mutate("changes_of_applied"))
		return world_random_u64(g->node->world);
	return XXH3_64bits_withSeed(&x, sizeof x, table);
}

/* ---- transactions ---- */

struct st_txns *
st_group_txns(struct st_group *g)
{
	const struct st_conf *c = &g->node->conf;
	struct st_txns_conf conf = {.locks = &g->locks,
	    .retention = CL_STAMP_OF_MS(c->decision_age_us / 1000),
	    .grain = CL_STAMP_OF_MS(FORGET_GRAIN_MS),
	    .small = c->part_small,
	    .memory = &g->node->lock_memory,
	    .fingerprint_memory = c->lock_memory / 4};

	if (!g->txns) {
		g->txns = st_txns_new(
		    g->state_arena ? g->state_arena : g->arena, &conf);
		st_txns_loaded(g->txns, g->raft->applied);
	}
	return g->txns;
}

/* ---- all of them ---- */

void
st_groups_committed(struct st_node *n)
{
	size_t at = 0;
	void *v;

	while (map_next(n->groups, &at, NULL, &v)) {
		struct st_group *g = TAKE(struct st_group, v, ST_GROUP_MAGIC);

		if (st_group_loaded(g))
			st_group_committed(g);
	}
}

bool
st_groups_idle(const struct st_node *n)
{
	size_t at = 0;
	void *v;

	while (map_next(n->groups, &at, NULL, &v)) {
		const struct st_group *g =
		    TAKE(struct st_group, v, ST_GROUP_MAGIC);

		if (g->applying || g->state == ST_GROUP_LOADING ||
		    g->state == ST_GROUP_CAMPAIGNING)
			return false;
		/* What no majority will take stays in the log. */
		if ((g->state == ST_GROUP_ELECTED ||
			(g->state == ST_GROUP_LEADING &&
			    g->raft->applied < g->raft->last)) &&
		    st_group_heard(g))
			return false;
	}
	return list_empty(&n->log.queue) && list_empty(&n->log.trims) &&
	       !n->log.busy;
}

void
st_groups_close(struct st_node *n)
{
	size_t at = 0;
	void *v;

	while (map_next(n->groups, &at, NULL, &v)) {
		struct st_group *g = TAKE(struct st_group, v, ST_GROUP_MAGIC);

		st_group_step_down(g);
		st_pace_stop(g);
	}
}

/* Rows are written in the lanes of their groups. A table that is changing its
 * placement has writers in two. */
void
st_groups_await_writers(struct st_node *n, struct arena *a)
{
	uint64_t *lanes = NEW_N(a, uint64_t, map_count(n->groups) + 1);
	size_t count = 0, at = 0;
	struct st_group *g;

	while ((g = st_group_next(n, &at))) {
		const struct cl_placement *p =
		    cl_catalog_placement(n->catalog.snap, g->gid.placement);

		if (p && p->ranged)
			lanes[count++] = st_group_lane(g->gid);
	}
	for (size_t i = 0; i < count; i++)
		st_lane_await(n, lanes[i]);
}

void
st_groups_resume_held(struct st_node *n)
{
	struct list held;
	struct list *at;

	list_init(&held);
	while ((at = list_pop(&n->held)))
		list_push(&held, at);
	while ((at = list_pop(&held)))
		st_group_committed(LIST_ENTRY(at, struct st_group, held));
}
