#include "storage/runtime/dropped.h"

#include <stdlib.h>

#include "base/mutate.h"
#include "base/order.h"
#include "cluster/object_ids.h"
#include "storage/rows/slice.h"
#include "storage/runtime/holds.h"
#include "storage/runtime/record.h"

/* Further drops are not recorded, so their rows are purged at once. */
#define RECORDS_MAX 65536u
/* Of a table that was created and dropped between two versions. */
#define ANY_PLACEMENT CL_PLACEMENT_NOWHERE
/* In KV_META. Its value: format, horizon (8), whether a hold keeps dropped
 * tables (1). */
#define HORIZON_KEY    STR("h")
#define HORIZON_FORMAT 1u
/* The number of a listed record, which no resynchronization spoils. */
#define LISTED UINT64_MAX

struct record {
	uint32_t table; /* first, as the sort key */
	uint32_t placement;
	cl_stamp seen;   /* not below the stamp of the drop */
	uint64_t number; /* of drops that were noted up to this one */
	bool moving;     /* its last rows may be in another placement */
};

/* Slots in which the rows of the first `upto` drops may be incomplete. */
struct spoiled {
	uint32_t placement;
	struct cl_span span;
	uint64_t upto;
};

struct st_dropped {
	struct record *records; /* by table */
	uint32_t n, cap;
	uint64_t drops;
	/* At most one for each range that a group has had. */
	struct spoiled *spoiled;
	uint32_t n_spoiled, cap_spoiled;

	cl_stamp horizon;
	cl_stamp stored; /* the horizon on disk is at least this */
	bool stored_keeping, storing;
	struct cond store_ended;
	cl_stamp listed_until;
	uint64_t listed_version; /* of the catalog at that stamp */
	uint64_t drop_version;   /* the last one that may have dropped rows */
	struct st_drops_fetch fetch;
};

static struct st_dropped *
state_of(struct st_node *n)
{
	if (!n->dropped) {
		n->dropped = NEW(n->arena, struct st_dropped);
		n->dropped->horizon = n->dropped->stored = ST_DROPS_ALL;
		cond_init(&n->dropped->store_ended, n->world);
		cond_init(&n->dropped->fetch.ended, n->world);
	}
	return n->dropped;
}

/* The index of the first record whose table is not below that one. */
static uint32_t
position(const struct st_dropped *d, uint32_t table)
{
	return order_rank(
	    &table, d->records, d->n, sizeof *d->records, order_u32);
}

static const struct record *
find(const struct st_node *n, uint32_t table)
{
	const struct st_dropped *d = n->dropped;
	uint32_t at = d ? position(d, table) : 0;

	return d && at < d->n && d->records[at].table == table ? &d->records[at]
							       : NULL;
}

/* Returns false if there is no room. */
static bool
add(struct st_node *n, struct record r)
{
	struct st_dropped *d = n->dropped;
	uint32_t at;

	if (find(n, r.table))
		return true;
	if (d->n == RECORDS_MAX)
		return false;
	at = position(d, r.table);
	d->records = arena_more(n->arena, d->records, d->n, &d->cap, sizeof r);
	memmove(d->records + at + 1, d->records + at, (d->n++ - at) * sizeof r);
	d->records[at] = r;
	return true;
}

/* Removes the records of one kind up to that stamp. */
static void
remove_records(struct st_dropped *d, bool listed, cl_stamp upto)
{
	uint32_t kept = 0;

	for (uint32_t i = 0; i < d->n; i++)
		if (d->records[i].seen > upto ||
		    (d->records[i].number == LISTED) != listed)
			d->records[kept++] = d->records[i];
	d->n = kept;
}

/* ---- the horizon ---- */

bool
st_dropped_load(struct st_node *n, struct arena *a, bool empty)
{
	struct st_dropped *d = state_of(n);
	struct str v = STR_NONE;
	cl_stamp horizon;
	struct cur c;

	if (!st_record_get(n, HORIZON_KEY, a, &v) && empty)
		d->horizon = 0;
	c = cur_of(v);
	if (cur_u8(&c) != HORIZON_FORMAT)
		return false;
	horizon = cur_le64(&c);
	d->stored_keeping = cur_u8(&c);
	if (cur_done(&c))
		d->horizon = d->stored =
		    mutate("drop_horizon_forgotten") ? 0 : horizon;
	return d->stored_keeping;
}

cl_stamp
st_dropped_horizon(const struct st_node *n)
{
	return n->dropped && st_shares_history(n) ? n->dropped->horizon
						  : ST_DROPS_ALL;
}

void
st_dropped_store(struct st_node *n)
{
	struct st_dropped *d = state_of(n);
	struct arena *a;
	struct buf value;
	cl_stamp horizon;
	bool keeping;

	while (d->storing)
		cond_wait_hard(&d->store_ended);
	horizon = d->horizon;
	keeping = st_holds_do_keep_dropped(n);
	if (!st_shares_history(n) ||
	    (horizon == d->stored && keeping == d->stored_keeping))
		return;
	a = arena_new(n->arena, "drop horizon");
	buf_init(&value, a);
	buf_u8(&value, HORIZON_FORMAT);
	buf_le64(&value, horizon);
	buf_u8(&value, keeping);
	d->storing = true;
	if (horizon < d->stored)
		d->stored = horizon;
	if (st_record_put(n, HORIZON_KEY, buf_view(&value)) == ENGINE_OK) {
		d->stored = horizon;
		d->stored_keeping = keeping;
	}
	d->storing = false;
	cond_broadcast(&d->store_ended);
	arena_free(a);
}

void
st_dropped_give_up(struct st_node *n, cl_stamp horizon)
{
	struct st_dropped *d = state_of(n);

	if (horizon <= d->horizon)
		return;
	d->horizon = horizon;
	remove_records(d, true, horizon);
}

/* ---- listed drops ---- */

static bool
is_listed_for(const struct st_dropped *d, uint64_t version)
{
	return d->listed_version >= version ||
	       d->listed_version >= d->drop_version;
}

bool
st_dropped_covers(const struct st_node *n, uint64_t version)
{
	const struct st_dropped *d = n->dropped;

	return !st_shares_history(n) ||
	       (d->stored >= d->horizon &&
		   (d->horizon == ST_DROPS_ALL || is_listed_for(d, version)));
}

struct st_drops_fetch *
st_dropped_fetch(struct st_node *n)
{
	return &state_of(n)->fetch;
}

bool
st_dropped_needs_list(const struct st_node *n, uint64_t version)
{
	if (!st_shares_history(n) || !n->catalog.followed)
		return false;
	return n->dropped->horizon == ST_DROPS_ALL
		   ? engine_writable(n->engine)
		   : !is_listed_for(n->dropped, version);
}

cl_stamp
st_dropped_listed_until(const struct st_node *n)
{
	const struct st_dropped *d = n->dropped;

	return d->horizon > d->listed_until ? d->horizon : d->listed_until;
}

void
st_dropped_learn(struct st_node *n, const struct cl_past_drops *list)
{
	struct st_dropped *d = n->dropped;

	if (!list->catalog || list->until < d->listed_until)
		return;
	if (d->horizon == ST_DROPS_ALL) {
		if (list->catalog < d->drop_version)
			return;
		/* This is above every drop that the node has acted on. */
		d->horizon = list->until;
	}
	if (list->since > d->listed_until)
		st_dropped_give_up(n, list->since);
	for (uint32_t i = 0; i < list->n_drops; i++) {
		const struct cl_past_drop *x = &list->drops[i];

		if (x->stamp > d->horizon && x->table >= CL_ID_FIRST &&
		    !add(n, (struct record){x->table, x->placement, x->stamp,
				LISTED, false}))
			st_dropped_give_up(n, x->stamp);
	}
	d->listed_until = list->until;
	d->listed_version = list->catalog;
}

const struct cl_catalog *
st_dropped_view(const struct st_node *n, struct arena *a,
    const struct cl_catalog *c, uint32_t placement)
{
	const struct st_dropped *d = n->dropped;
	const struct cl_object **tables = NULL;
	uint32_t count = 0, cap = 0, unused;
	struct cl_catalog *view;

	for (uint32_t i = 0; d && i < d->n; i++) {
		const struct record *r = &d->records[i];
		struct cl_object *o;

		if (r->number != LISTED || r->placement != placement ||
		    st_slice_owner(c, r->table, &unused) != ST_OWNER_GONE)
			continue;
		o = NEW(a, struct cl_object);
		o->kind = CL_TABLE;
		o->id = o->u.table.id = r->table;
		o->u.table.placement = placement;
		o->u.table.next_column = 1;
		tables = arena_more(
		    a, tables, count, &cap, sizeof(const struct cl_object *));
		tables[count++] = o;
	}
	if (!count || mutate("dropped_rows_not_copied"))
		return c;
	view = cl_catalog_apply(c, cl_catalog_version(c), tables, count);
	cl_catalog_keep(view, a);
	return view;
}

/* ---- noted drops ---- */

/* Returns false if further drops of this version need not be noted. */
static bool
note(struct st_node *n, const struct cl_catalog *after, struct record r)
{
	struct st_dropped *d = n->dropped;

	d->drop_version = cl_catalog_version(after);
	r.seen = st_now(n) + CL_STAMP_OF_MS(CL_MAX_CLOCK_SKEW_MS);
	r.number = ++d->drops;
	return d->horizon == ST_DROPS_ALL && add(n, r);
}

static void
note_if_dropped(struct st_node *n, const struct cl_catalog *before,
    const struct cl_catalog *after, uint32_t id)
{
	const struct cl_table *t = cl_catalog_table(before, id);
	struct record r = {.table = id, .moving = t && t->goes_to};
	uint32_t placement;

	if (cl_catalog_rows_of(before, id, &r.placement) &&
	    !cl_catalog_rows_of(after, id, &placement))
		(void)note(n, after, r);
}

/* A snapshot that was fetched whole does not know what was deleted. */
static void
note_kind(struct st_node *n, const struct cl_catalog *before,
    const struct cl_catalog *after, enum cl_kind kind)
{
	uint64_t since = cl_catalog_version(before);
	const struct cl_object *o;
	size_t at = 0;

	while ((o = since < cl_catalog_floor(after)
			? cl_each(before, kind, &at)
			: cl_catalog_next_change(after, kind, since, &at)))
		note_if_dropped(n, before, after, o->id);
}

/* A node applies the rows of a table that it has never heard of. */
static void
note_unseen(struct st_node *n, const struct cl_catalog *before,
    const struct cl_catalog *after)
{
	struct cl_counter k = cl_find(before, CL_COUNTER, 0)->u.counter;
	uint32_t id;

	/* The lap may not have been ready before. */
	if (cl_ids_lap(after) != k.lap)
		n->dropped->drop_version = cl_catalog_version(after);
	while ((id = cl_ids_take(&k, cl_id_reuse_of(before), 1)) &&
	       cl_id_is_assigned(after, id))
		if (!cl_relation_by_id(after, id) &&
		    !note(n, after,
			(struct record){
			    .table = id, .placement = ANY_PLACEMENT}))
			break;
}

void
st_dropped_note(struct st_node *n, const struct cl_catalog *before,
    const struct cl_catalog *after)
{
	struct st_dropped *d = state_of(n);

	/* An earlier process may have seen the drop, and begun to purge. */
	if (n->witness || !cl_find(before, CL_COUNTER, 0) ||
	    !n->catalog.followed) {
		d->drop_version = cl_catalog_version(after);
		return;
	}
	if (!st_shares_history(n))
		st_dropped_give_up(n, ST_DROPS_ALL);
	note_kind(n, before, after, CL_TABLE);
	note_kind(n, before, after, CL_INDEX);
	note_kind(n, before, after, CL_SEQUENCE);
	note_unseen(n, before, after);
}

void
st_dropped_spoil(struct st_node *n, struct st_gid gid)
{
	struct st_dropped *d = n->dropped;
	const struct cl_placement *p;
	struct cl_span span;
	uint32_t i = 0;

	if (!d || !d->n || gid.placement == CL_PLACEMENT_CATALOG ||
	    mutate("dropped_read_after_resync"))
		return;
	span = st_slice_span(n->catalog.snap, gid);
	p = cl_catalog_placement(n->catalog.snap, gid.placement);
	/* The catalog lacks the group, or its slots do not tell its shards. */
	if (st_span_is_empty(span) ||
	    (p && p->ranged && p->slots[gid.slot].received))
		span = (struct cl_span){0, UINT16_MAX};
	while (i < d->n_spoiled && (d->spoiled[i].placement != gid.placement ||
				       d->spoiled[i].span.first != span.first ||
				       d->spoiled[i].span.last != span.last))
		i++;
	if (i == d->n_spoiled)
		d->spoiled = arena_more(n->arena, d->spoiled, d->n_spoiled++,
		    &d->cap_spoiled, sizeof *d->spoiled);
	d->spoiled[i] = (struct spoiled){gid.placement, span, d->drops};
}

/* Forgets the ranges that concern no record any more. */
static void
release_spoiled(struct st_dropped *d)
{
	uint64_t oldest = UINT64_MAX;
	uint32_t kept = 0;

	for (uint32_t i = 0; i < d->n; i++)
		if (d->records[i].number < oldest)
			oldest = d->records[i].number;
	for (uint32_t i = 0; i < d->n_spoiled; i++)
		if (d->spoiled[i].upto >= oldest)
			d->spoiled[kept++] = d->spoiled[i];
	d->n_spoiled = kept;
}

/* ---- both kinds ---- */

bool
st_dropped_release(struct st_node *n, cl_stamp upto)
{
	struct st_dropped *d = state_of(n);
	uint32_t had = d->n;

	st_dropped_give_up(n, upto < d->listed_until ? upto : d->listed_until);
	remove_records(d, false, upto);
	release_spoiled(d);
	return d->n < had;
}

bool
st_dropped_is_kept(const struct st_node *n, uint32_t table)
{
	return find(n, table) || !st_dropped_covers(n, UINT64_MAX);
}

bool
st_dropped_is_listed(const struct st_node *n, uint32_t table)
{
	const struct record *r = find(n, table);

	return r && r->number == LISTED;
}

static bool
spoils(const struct spoiled *x, const struct record *r, struct cl_span span)
{
	return x->upto >= r->number && (r->placement == ANY_PLACEMENT ||
					   (x->placement == r->placement &&
					       x->span.first <= span.last &&
					       span.first <= x->span.last));
}

bool
st_dropped_is_complete(const struct st_node *n, uint32_t table,
    uint32_t placement, struct cl_span span)
{
	const struct record *r = find(n, table);

	if (!r)
		return mutate("dropped_read_after_purge");
	if (r->moving || placement == CL_PLACEMENT_CATALOG ||
	    (r->placement != placement && r->placement != ANY_PLACEMENT))
		return false;
	for (uint32_t i = 0; i < n->dropped->n_spoiled; i++)
		if (spoils(&n->dropped->spoiled[i], r, span))
			return false;
	return true;
}

bool
st_dropped_forgot_held(struct st_node *n)
{
	return st_shares_history(n) && st_holds_do_keep_dropped(n) &&
	       st_holds_keep_dropped(n) < st_dropped_horizon(n);
}

bool
st_dropped_keeps_placement(const struct st_node *n, uint32_t placement)
{
	const struct st_dropped *d = n->dropped;

	for (uint32_t i = 0; d && i < d->n; i++)
		if (d->records[i].placement == placement)
			return true;
	return false;
}

struct st_kept
st_dropped_kept(const struct st_node *n, struct arena *a)
{
	const struct st_dropped *d = n->dropped;
	uint32_t count = d ? d->n : 0;
	uint32_t *ids = NEW_N(a, uint32_t, count + 1);

	for (uint32_t i = 0; i < count; i++)
		ids[i] = d->records[i].table;
	return (struct st_kept){ids, count};
}

bool
st_kept_has(struct st_kept kept, uint32_t table)
{
	return kept.n &&
	       bsearch(&table, kept.ids, kept.n, sizeof table, order_u32);
}
