/* Which replica has all rows of a hash slot or an ordered shard, and as of
 * when. The catalog may be ahead of a replica or behind it. In case of doubt no
 * replica covers the rows: the merge then keeps every row, and the report
 * promises nothing. */
#include "base/mutate.h"
#include "cluster/chunk.h"
#include "cluster/shard_walk.h"
#include "storage/placement/handover.h"
#include "storage/recover/state.h"
#include "storage/rows/books.h"

#define SLOT_ROWS_MAX  (INT64_C(1) << 44) /* so that sums do not overflow */
#define SLOT_BYTES_MAX (INT64_C(1) << 46)

/* ---- quorums ---- */

static struct st_members
newest_voters(const struct st_recovery *r, const struct st_rc_replica *x)
{
	const struct st_gid gid = x->group->gid;
	const struct cl_placement *p =
	    cl_catalog_placement(r->catalog, gid.placement);
	struct st_members m = x->members;

	if ((!m.n || gid.placement == CL_PLACEMENT_CATALOG) && p &&
	    gid.slot < p->n_slots)
		m.n = cl_slot_from(&p->slots[gid.slot], m.ids);
	for (uint32_t i = 0; i < x->n_tail; i++)
		if (x->tail[i].kind == ST_ENTRY_MEMBERS)
			m = *x->tail[i].members;
	return m;
}

/* The replicas of a group that was declared lost lack all later writes. */
static bool
was_replaced(const struct st_recovery *r, struct st_gid gid)
{
	const struct cl_placement *p =
	    cl_catalog_placement(r->catalog, gid.placement);
	const uint32_t epoch =
	    p && gid.slot < p->n_slots ? p->slots[gid.slot].epoch : 0;

	return epoch >= CL_EPOCH_FOUNDED && epoch > gid.epoch;
}

/* A majority intersects every quorum of these voters and of the next change.
 * Half of them would miss that change. */
bool
st_rc_has_quorum(const struct st_recovery *r, const struct st_rc_group *g)
{
	struct st_members voters;
	uint32_t n = 0;

	if (!g->best || was_replaced(r, g->gid))
		return false;
	ASSERT(st_rc_is_complete(g->best));
	voters = newest_voters(r, g->best);
	for (uint32_t i = 0; i < r->n; i++)
		n += st_rc_is_complete(g->replicas[i]) &&
		     st_members_has(&voters, r->survivors[i].id.member);
	return 2 * n > voters.n || mutate("recover_minority_is_exact");
}

/* A replica that has never received a message has no record. */
static void
add_idle_replicas(
    struct st_recovery *r, const struct cl_placement *p, uint16_t slot)
{
	const struct st_gid gid = {p->id, slot, p->slots[slot].epoch};
	struct st_members m;

	m.n = cl_slot_from(&p->slots[slot], m.ids);
	for (uint32_t i = 0; i < r->n; i++) {
		struct st_rc_replica *x;

		if (!st_members_has(&m, r->survivors[i].id.member))
			continue;
		x = st_rc_replica_of(r, &r->survivors[i], gid);
		if (!x->group->best && st_rc_is_complete(x))
			x->group->best = x;
	}
}

/* ---- row counts ---- */

static uint32_t
count_shards(const struct st_recovery *r, uint32_t table)
{
	return cl_rows_are_ordered(r->catalog, table)
		   ? cl_shards_of(r->catalog, table)->n
		   : r->slots;
}

/* A bucket that has not yet been cut at a new bound counts for its last shard.
 */
static uint32_t
shard_of_bucket(const struct cl_shards *m, struct str end)
{
	uint32_t at;

	if (str_cmp(end, CL_CHUNKS_FROM) >= 0)
		return m->n - 1;
	at = cl_shard_at(m, end);
	return at - (at && str_eq(m->list[at].start, end));
}

static bool
add_term(struct st_recovery *r, struct st_survivor *s,
    const struct st_count_term *t, struct str key)
{
	const uint32_t slots = count_shards(r, t->table);
	const uint32_t slot =
	    t->slot == CL_SLOT_ORDERED
		? shard_of_bucket(cl_shards_of(r->catalog, t->table),
		      str_skip(key, CL_KEY_PREFIX))
		: cl_slot_number(t->slot, r->slots);
	struct st_count **counts = map_get(r->counts, MAP_KEY(&t->table)), *sum;

	if (slot >= slots || t->n.rows > SLOT_ROWS_MAX ||
	    t->n.rows < -SLOT_ROWS_MAX)
		return false;
	if (!counts) {
		counts = NEW_N(r->arena, struct st_count *, r->n);
		map_put(r->counts, MAP_KEY(&t->table), counts);
	}
	counts += s - r->survivors;
	if (!*counts)
		*counts = NEW_N(r->arena, struct st_count, slots);
	sum = &(*counts)[slot];
	st_count_add(sum, &t->n);
	return sum->rows <= SLOT_ROWS_MAX && sum->rows >= -SLOT_ROWS_MAX;
}

static struct err *
take_count(void *arg, struct st_survivor *s, struct cur *key, struct str value)
{
	struct st_count_record record;
	struct st_count_term t;
	bool sound = true;

	st_count_open(&record, *key, value);
	while (sound && st_count_next(&record, &t))
		sound = add_term(arg, s, &t, str_of(key->p, key->left));
	return sound && cur_ok(&record.terms)
		   ? NULL
		   : st_rc_malformed(arg, s, "row count");
}

/* By slot; NULL if the survivor has never had a row of the table. */
static const struct st_count *
counts_of(
    const struct st_recovery *r, const struct st_survivor *s, uint32_t table)
{
	struct st_count **counts = map_get(r->counts, MAP_KEY(&table));

	return counts ? counts[s - r->survivors] : NULL;
}

struct st_count
st_rc_size_of(const struct st_recovery *r, uint32_t table, uint32_t number)
{
	struct st_count most = {0};

	for (uint32_t i = 0; i < r->n; i++) {
		const struct st_count *n =
		    counts_of(r, &r->survivors[i], table);

		if (n && n[number].rows > most.rows)
			most.rows = n[number].rows;
		if (n && n[number].bytes > most.bytes &&
		    n[number].bytes <= SLOT_BYTES_MAX)
			most.bytes = n[number].bytes;
	}
	return most;
}

struct err *
st_rc_coverage_load(struct st_recovery *r)
{
	const struct cl_object *o;
	struct st_rc_group *g;

	for (size_t at = 0; (o = cl_each(r->catalog, CL_PLACEMENT, &at));)
		for (uint32_t i = 0; i < o->u.placement.n_slots; i++)
			add_idle_replicas(r, &o->u.placement, (uint16_t)i);
	for (size_t at = 0; (g = st_rc_group_next(r, &at));)
		g->has_quorum = st_rc_has_quorum(r, g);
	return st_rc_each_record(r, 'C', take_count, r);
}

/* ---- slots and shards ---- */

struct st_rc_shard
st_rc_shard_of(const struct st_recovery *r, struct str key)
{
	struct cur c = cur_of(key);
	struct st_rc_shard s = {.table = cur_be32(&c)};

	s.key_slot = cur_be16(&c);
	s.number = cl_key_is_ordered(key)
		       ? cl_shard_at(cl_shards_of(r->catalog, s.table),
			     str_skip(key, CL_KEY_PREFIX))
		       : cl_slot_number(s.key_slot, r->slots);
	return s;
}

/* Returns NULL for a hash slot. */
static const struct cl_shard *
listed(const struct st_recovery *r, struct st_rc_shard s)
{
	return s.key_slot == CL_SLOT_ORDERED
		   ? &cl_shards_of(r->catalog, s.table)->list[s.number]
		   : NULL;
}

static bool
has_left(const struct st_rc_replica *x, uint32_t table)
{
	const uint32_t *version = map_get(x->schemas, MAP_KEY(&table));

	return version && st_table_state_of(*version) == ST_TABLE_LEFT;
}

static bool
passed_since(const struct st_recovery *r, const struct st_passages *p,
    uint32_t since, struct st_rc_shard s)
{
	return st_passages_concern(p, since, s.table,
	    cl_shard_keys(cl_shards_of(r->catalog, s.table), s.number));
}

/* Whether the table may have come by an adoption that `x` has not applied. */
static bool
awaits_adoption(const struct st_rc_replica *x, const struct cl_placement *p,
    const struct cl_table *t)
{
	const struct cl_adoptions *a = &p->adoptions;
	uint32_t applied = x->owned.adopted;

	if (t->placement != p->id)
		return !p->waits && applied < a->begun;
	if (x->group->gid.slot >= a->groups || applied >= a->done)
		return false;
	return applied + 1 != a->begun ||
	       a->table == (t->index ? t->index->table : t->id);
}

/* Whether the log of `x` has a Freeze by which the shard may have left without
 * the catalog's knowledge. If the Freeze lists no ranges, only a committed
 * intent tells which shards it took. */
static bool
may_have_sent(const struct st_recovery *r, const struct st_rc_replica *x,
    struct st_rc_shard s)
{
	const struct cl_placement *p =
	    cl_catalog_placement(r->catalog, x->group->gid.placement);
	const struct cl_shard *shard =
	    &cl_shards_of(r->catalog, s.table)->list[s.number];
	const uint32_t frozen = st_passages_last(&x->passed.frozen);

	if (!passed_since(
		r, &x->passed.frozen, st_rc_known_transfers(r, p), s) ||
	    mutate("recover_ignores_freeze"))
		return false;
	return frozen != p->adoptions.begun || shard->goes_to != shard->group ||
	       map_get(r->tail_placements, MAP_KEY(&p->id));
}

/* Whether the shard came by no arrival that is uncertain, or that `x` has not
 * applied. Any log of the group that reaches the last arrival can tell. */
static bool
has_received(const struct st_recovery *r, const struct st_rc_replica *x,
    const struct cl_placement *p, struct st_rc_shard s)
{
	const uint32_t last = p->slots[x->group->gid.slot].received;
	const uint32_t known = st_rc_known_transfers(r, p);
	const uint32_t certain =
	    known < x->owned.adopted ? known : x->owned.adopted;

	if (last <= certain || mutate("recover_ignores_arrival"))
		return true;
	for (uint32_t i = 0; i < r->n; i++) {
		const struct st_rc_replica *y = x->group->replicas[i];

		if (y && st_passages_last(&y->passed.adopted) >= last &&
		    !passed_since(r, &y->passed.adopted, certain, s))
			return true;
	}
	return false;
}

/* Whether another group on the same disk has adopted the shard without the
 * catalog's knowledge. Its snapshot may have removed the rows of `x`. */
static bool
is_overtaken(const struct st_recovery *r, const struct st_rc_replica *x,
    const struct cl_placement *p, struct st_rc_shard s)
{
	const uint32_t known = st_rc_known_transfers(r, p);
	const struct st_rc_group *g;

	for (size_t at = 0; (g = st_rc_group_next(r, &at));) {
		const struct st_rc_replica *y =
		    g->replicas[x->survivor - r->survivors];

		if (y && y != x && g->gid.placement == p->id &&
		    y->passed.adopted.n &&
		    passed_since(r, &y->passed.adopted, known, s))
			return !mutate("recover_ignores_adopter");
	}
	return false;
}

/* Whether `x` has skipped writes because of a change that the catalog may lack.
 */
static bool
has_skipped(
    const struct st_recovery *r, const struct st_rc_replica *x, uint32_t table)
{
	const cl_stamp *change = map_get(x->skipped, MAP_KEY(&table));

	return change && !r->catalog_exact && *change > r->catalog_stamp;
}

/* Whether `x` has all rows of the table that its own group has had. */
static bool
has_table(
    const struct st_recovery *r, const struct st_rc_replica *x, uint32_t table)
{
	const struct cl_placement *p =
	    cl_catalog_placement(r->catalog, x->group->gid.placement);
	const struct cl_table *t = cl_catalog_table(r->catalog, table);

	if (!st_rc_is_complete(x) || has_left(x, table) ||
	    (t && awaits_adoption(x, p, t)) || has_skipped(r, x, table))
		return false;
	/* A witness may leave tables out. */
	return !x->survivor->witness || counts_of(r, x->survivor, table);
}

static bool
covers(const struct st_recovery *r, const struct st_rc_replica *x,
    struct st_rc_shard s)
{
	const struct st_gid gid = x->group->gid;
	const struct cl_placement *p =
	    cl_catalog_placement(r->catalog, gid.placement);
	const struct cl_shard *shard = listed(r, s);
	const uint16_t position = cl_group_position(p, gid.slot);
	uint32_t groups = x->owned.groups;

	if (!has_table(r, x, s.table))
		return false;
	if (shard)
		return gid.slot < p->n_slots && has_received(r, x, p, s) &&
		       !may_have_sent(r, x, s) && !is_overtaken(r, x, p, s);
	return groups <= position || groups > CL_SLOTS_MAX ||
	       cl_group_of(s.key_slot, groups) == position;
}

static const struct st_rc_replica *
replica_at(const struct st_recovery *r, const struct cl_placement *p,
    uint16_t group, uint32_t survivor)
{
	const struct st_rc_group *g = st_rc_group_find(r, p->id, group);

	return g ? g->replicas[survivor] : NULL;
}

/* The number of positions whose groups are certain. A group that the catalog
 * lacks may be slotless, which shifts all later ones, unless a survivor shows
 * that it began with a split. */
static uint32_t
known_positions(const struct st_recovery *r, const struct cl_placement *p)
{
	const struct st_rc_group *g;
	uint32_t n = p->n_slots;

	while (n < CL_SLOTS_MAX &&
	       (g = st_rc_group_find(r, p->id, (uint16_t)n)) &&
	       g->gid.epoch == CL_EPOCH_CONTINUED)
		n++;
	return n - p->n_slotless;
}

/* Looks at the group that the catalog names, and at those that may have split
 * off since. */
static const struct st_rc_replica *
replica_of_slot(const struct st_recovery *r, const struct cl_placement *p,
    uint16_t key_slot, uint32_t survivor)
{
	const uint16_t owner = cl_group_of(key_slot, cl_hash_groups(p));

	for (uint16_t at = cl_group_of(key_slot, known_positions(r, p));;
	     at = cl_split_parent(at)) {
		const struct st_rc_replica *x =
		    replica_at(r, p, cl_group_at(p, at), survivor);

		if (x || at <= owner)
			return x;
	}
}

/* Stamps keep rising across a handover, so they compare groups. An ordered
 * shard keeps its group's number when its table changes the placement. */
static const struct st_rc_replica *
newest_cover(const struct st_recovery *r, uint32_t placement,
    struct st_rc_shard s, const struct st_rc_replica *best)
{
	const struct cl_placement *p =
	    cl_catalog_placement(r->catalog, placement);
	const struct cl_shard *shard = listed(r, s);

	for (uint32_t i = 0; p && p->n_slots && i < r->n; i++) {
		const struct st_rc_replica *x =
		    shard ? replica_at(r, p, shard->group, i)
			  : replica_of_slot(r, p, s.key_slot, i);

		if (x && covers(r, x, s) &&
		    (!best || x->record.stamp > best->record.stamp))
			best = x;
	}
	for (uint32_t i = 0; best && best->corrupt && i < r->n; i++) {
		const struct st_rc_replica *x = best->group->replicas[i];

		if (st_rc_stands_in(x, best) && covers(r, x, s))
			best = x;
	}
	return best;
}

const struct st_rc_replica *
st_rc_authority(const struct st_recovery *r, struct st_rc_shard s)
{
	const struct cl_table *t = cl_catalog_table(r->catalog, s.table);
	const struct st_rc_replica *best = NULL;
	uint32_t placement;

	if (t && t->goes_to)
		best = newest_cover(r, t->goes_to, s, NULL);
	return cl_catalog_rows_of(r->catalog, s.table, &placement)
		   ? newest_cover(r, placement, s, best)
		   : NULL;
}

/* A quorum proves nothing about rows that have passed to another group. */
static bool
is_exact(const struct st_recovery *r, const struct st_rc_replica *authority,
    struct st_rc_shard s)
{
	const struct cl_shard *shard = listed(r, s);

	for (uint32_t i = 0; i < r->n; i++) {
		const struct st_rc_replica *x = authority->group->replicas[i];

		if (!st_rc_is_complete(x) || x->survivor->witness)
			continue;
		if (x->record.applied > authority->record.applied &&
		    !covers(r, x, s))
			return false;
		if (shard && may_have_sent(r, x, s))
			return false;
		for (uint32_t k = 0; k < x->n_tail; k++)
			if (st_entry_is_fence(x->tail[k].kind))
				return false;
	}
	return authority->group->has_quorum;
}

/* Whether the shard has moved away from that replica, which stays on disk until
 * RECLAIM. A voter that is ahead of the catalog may be a new replica instead.
 */
static bool
is_former(const struct st_recovery *r, const struct st_rc_replica *x)
{
	const struct st_gid gid = x->group->gid;
	const struct cl_placement *p =
	    cl_catalog_placement(r->catalog, gid.placement);
	uint32_t member = x->survivor->id.member;

	if (x->survivor->witness || gid.slot >= p->n_slots ||
	    cl_slot_has(&p->slots[gid.slot], member))
		return false;
	return x->record.stamp <= r->catalog_stamp ||
	       !st_members_has(&x->members, member);
}

bool
st_rc_may_have_moved(const struct st_recovery *r, struct st_rc_shard s)
{
	const struct cl_shard *shard = listed(r, s);
	const struct cl_placement *p = NULL;
	uint32_t placement;

	if (shard && cl_catalog_rows_of(r->catalog, s.table, &placement))
		p = cl_catalog_placement(r->catalog, placement);
	for (uint32_t i = 0; p && i < r->n; i++) {
		const struct st_rc_replica *x =
		    replica_at(r, p, shard->group, i);

		if (x && has_table(r, x, s.table) && !is_former(r, x))
			return true;
	}
	return false;
}

static int64_t
rows_in(const struct st_recovery *r, const struct st_rc_replica *authority,
    uint32_t table, uint32_t slot)
{
	const struct st_count *own;

	if (!authority)
		return st_rc_size_of(r, table, slot).rows;
	own = counts_of(r, authority->survivor, table);
	return own && own[slot].rows > 0 ? own[slot].rows : 0;
}

struct st_rc_loss
st_rc_loss_of(const struct st_recovery *r, uint32_t table)
{
	const bool ordered = cl_rows_are_ordered(r->catalog, table);
	struct st_rc_loss l = {.slots = count_shards(r, table),
	    .in_doubt = map_get(r->doubted, MAP_KEY(&table)) != NULL};
	const struct cl_placement *p = NULL;
	uint32_t placement;

	if (cl_catalog_rows_of(r->catalog, table, &placement))
		p = cl_catalog_placement(r->catalog, placement);
	for (uint32_t i = 0; i < l.slots; i++) {
		struct st_rc_shard s = {table, CL_SLOT_ORDERED, i};
		const struct st_rc_replica *x;
		int64_t rows;

		if (!ordered)
			s.key_slot =
			    p ? cl_key_slot(p, (uint16_t)i, r->slots) : 0;
		x = st_rc_authority(r, s);
		rows = rows_in(r, x, table, i);
		l.rows += rows;
		l.slots_corrupt += x && x->corrupt;
		if (!x) {
			l.slots_lost++;
			l.rows_of_lost += rows;
			if (st_rc_may_have_moved(r, s)) {
				l.slots_moving++;
				l.rows_of_moving += rows;
			}
		} else if (!is_exact(r, x, s)) {
			l.slots_former += is_former(r, x);
			if (!l.slots_behind++ || x->record.stamp < l.since)
				l.since = x->record.stamp;
		} else {
			/* Only a majority proves that nothing is lost. */
			ASSERT(st_rc_is_complete(x) && x->group->has_quorum);
		}
	}
	ASSERT(l.slots_lost + l.slots_behind <= l.slots);
	return l;
}
