/* What a node tells of transactions and of locks: what is in the logs of the
 * groups that it leads, and in its memory. */
#include "base/metrics.h"
#include "cluster/key.h"
#include "cluster/report_limits.h"
#include "storage/facts.h"
#include "storage/raft/group.h"
#include "storage/state/txns.h"
#include "storage/txn/rowlocks_int.h"

/* What was given up before has no parts any more, but by accident. */
#define ABORTED_MS 60000u
/* Beyond so many decisions of a group, the search goes on only for unsettled
 * ones. An older abort shows by its parts, if it has any left. */
#define LOOK_MAX 100000u
/* Others have their turn after so long. */
#define TURN_US 1000u

/* A walk over the groups that this member leads. */
struct walk {
	struct st_node *node;
	uint64_t since_us;
};

static struct walk
walk_of(struct st_node *n)
{
	return (struct walk){n, world_mono_us(n->world)};
}

static const struct st_group *
next_group(struct walk *w, const struct st_group *g)
{
	struct world *world = w->node->world;
	struct st_gid at = g->gid;

	if (world_mono_us(world) - w->since_us >= TURN_US) {
		fiber_yield(world);
		w->since_us = world_mono_us(world);
	}
	return st_facts_led(w->node, at.placement, at.slot + 1u);
}

/* ---- who waits ---- */

/* By who is in the way: a session, or else a request. */
static const void *
who(const struct st_lock_req *req)
{
	return req->by ? (const void *)req->by : (const void *)req;
}

/* NULL: nobody waits. */
static struct map *
count_waits(struct arena *a, const struct st_locks *l)
{
	struct map *m = list_empty(&l->waiting) ? NULL : map_new(a);

	LIST_FOREACH(at, &l->waiting)
	{
		const struct st_lock_req *ahead =
		    st_locks_ahead(l, LIST_ENTRY(at, struct st_lock_req, wait));
		const void *in_the_way = ahead ? who(ahead) : NULL;
		uint32_t *n = map_get(m, MAP_KEY(&in_the_way));

		if (!n) {
			n = NEW(a, uint32_t);
			map_put(m, MAP_KEY(&in_the_way), n);
		}
		++*n;
	}
	return m;
}

static uint32_t
waits_for(const struct map *m, const void *in_the_way)
{
	const uint32_t *n = m ? map_get(m, MAP_KEY(&in_the_way)) : NULL;

	return n ? *n : 0;
}

/* ---- transactions ---- */

struct txns {
	struct arena *arena;
	struct cl_txns *out;
	uint32_t cap;
};

static struct cl_txn_info *
add(struct txns *t)
{
	struct cl_txns *out = t->out;

	out->txns = arena_more(
	    t->arena, out->txns, out->n_txns, &t->cap, sizeof *out->txns);
	out->txns[out->n_txns] = (struct cl_txn_info){.txn_placement = 0};
	return &out->txns[out->n_txns++];
}

static struct cl_txn_info *
add_txn(struct txns *t, const struct st_group *g, const struct st_txn *id)
{
	struct cl_txn_info *i = add(t);

	i->txn_placement = id->gid.placement;
	i->txn_slot = id->gid.slot;
	i->txn_epoch = id->gid.epoch;
	i->txn_stamp = id->stamp;
	i->txn_member = id->member;
	i->placement = g->gid.placement;
	i->slot = g->gid.slot;
	i->epoch = g->gid.epoch;
	return i;
}

/* The key of the row by which a session asks how its transaction ended. Keys
 * are sorted, and those of that table come first. */
static struct str
outcome_of(const struct st_lock_req *r)
{
	struct str key = r->n ? r->wants[0].key : STR_NONE;
	uint32_t table;
	uint16_t slot;
	struct str pk;

	for (uint32_t i = 0; i < r->n_runs; i++)
		if (!i || str_cmp(r->runs[i].first, key) < 0)
			key = r->runs[i].first;
	if (!cl_key_split(key, &table, &slot, &pk) ||
	    table != CL_TABLE_OUTCOMES || pk.len > CL_NAME_MAX)
		return STR_NONE;
	return pk;
}

static void
add_parts(struct txns *t, const struct st_group *g, uint32_t most)
{
	const struct map *waits = count_waits(t->arena, &g->locks);

	LIST_FOREACH(at, st_txns_parts(g->txns))
	{
		const struct st_part *p = LIST_ENTRY(at, struct st_part, link);
		struct cl_txn_info *i;

		if (t->out->n_txns == most)
			return;
		if (p->gone)
			continue;
		i = add_txn(t, g, &p->e.txn);
		i->state = CL_TXN_PREPARED;
		i->stamp = p->e.stamp;
		i->age = p->e.age;
		i->keys = p->n_keys;
		i->bytes = p->size;
		i->waiting = waits_for(waits, &p->locks);
		i->outcome = arena_str(t->arena, outcome_of(&p->locks));
	}
}

static uint32_t
groups_left(const struct st_decision *d)
{
	uint32_t n = 0;

	for (uint32_t i = 0; i < d->n_participants; i++)
		n += !d->told[i];
	return n;
}

static void
add_decision(
    struct txns *t, const struct st_group *g, const struct st_decision *d)
{
	struct cl_txn_info *i = add_txn(t, g, &d->id);

	i->stamp = d->stamp;
	i->bytes = (uint64_t)d->n_participants * ST_GID_LEN;
	if (d->outcome == CL_ABORT) {
		i->state = CL_TXN_ABORTED;
	} else if (d->settled) {
		i->state = CL_TXN_SETTLED;
	} else {
		i->state = CL_TXN_COMMITTED;
		i->groups = groups_left(d);
	}
}

/* The newest first: nearly all that are older are settled, and there may be
 * many. */
static void
add_decisions(struct txns *t, const struct st_group *g, bool all, uint32_t most)
{
	const struct list *decisions = st_txns_decisions(g->txns);
	size_t unsettled = st_txns_n_unsettled(g->txns);
	cl_stamp now = st_now(g->node);
	uint32_t looked = 0;

	for (struct list *at = decisions->prev;
	     at != decisions && t->out->n_txns < most;
	     at = at->prev, looked++) {
		const struct st_decision *d =
		    LIST_ENTRY(at, struct st_decision, link);
		bool is_new = d->stamp + CL_STAMP_OF_MS(ABORTED_MS) > now;
		bool open = d->outcome == CL_COMMIT && !d->settled;

		if (!all && !unsettled && (!is_new || looked >= LOOK_MAX))
			return;
		unsettled -= open;
		/* What everybody has written is over, be it noted or not. */
		if (all || (open && groups_left(d)) ||
		    (is_new && d->outcome == CL_ABORT))
			add_decision(t, g, d);
	}
}

static void
add_blocks(struct txns *t, const struct st_node *n)
{
	const struct map *waits = count_waits(t->arena, &n->rowlocks->locks);

	for (size_t i = 0; i < ST_HOLDER_LISTS; i++)
		LIST_FOREACH(at, &n->rowlocks->holders[i])
		{
			const struct st_holder *h =
			    LIST_ENTRY(at, struct st_holder, link);
			struct cl_txn_info *b;

			if (t->out->n_txns == CL_REPORT_ENTRIES)
				return;
			if (h->over)
				continue;
			b = add(t);
			b->state =
			    st_holder_waits(h) ? CL_TXN_WAITING : CL_TXN_OPEN;
			b->age = h->by.age;
			b->keys = h->n;
			b->waiting = waits_for(waits, &h->by);
			LIST_FOREACH(held, &h->held)
			{
				struct str o = outcome_of(
				    &LIST_ENTRY(held, struct st_held, link)
					 ->req);

				if (o.len)
					b->outcome = arena_str(t->arena, o);
			}
		}
}

void
st_facts_txns(struct st_node *n, struct arena *a,
    const struct cl_txns_get *from, struct cl_txns *out)
{
	const struct st_group *g = st_facts_led(n, from->placement, from->slot);
	struct txns t = {.arena = a, .out = out};
	struct walk w = walk_of(n);

	st_rowlocks_forget(n);
	*out = (struct cl_txns){.more = 0};
	if (!from->placement && !from->slot && !from->all)
		add_blocks(&t, n);
	for (; g && out->n_txns + CL_REPORT_ENTRIES <= CL_OBJECTS_MAX;
	     g = next_group(&w, g)) {
		uint32_t most = out->n_txns + CL_REPORT_ENTRIES;

		if (!g->txns)
			continue;
		add_parts(&t, g, most);
		add_decisions(&t, g, from->all, most);
	}
	if (!g)
		return;
	out->more = 1;
	out->next_placement = g->gid.placement;
	out->next_slot = g->gid.slot;
}

/* ---- locks ---- */

struct locks {
	struct arena *arena;
	struct cl_locks *out;
	uint32_t cap;
	size_t bytes;
	struct str prefix;             /* of the table's keys */
	struct st_locked_key *scratch; /* CL_REPORT_ENTRIES */
};

static void
add_locks(struct locks *x, struct st_locks *l)
{
	struct cl_locks *out = x->out;
	size_t most = x->bytes + CL_REPORT_KEY_BYTES;
	uint32_t n = st_locks_list(l, x->prefix, x->scratch, CL_REPORT_ENTRIES);

	for (uint32_t i = 0; i < n && x->bytes < most; i++) {
		const struct st_locked_key *k = &x->scratch[i];
		uint32_t table;
		uint16_t slot;
		struct str pk;

		if (!cl_key_split(k->key, &table, &slot, &pk))
			continue;
		out->locks = arena_more(x->arena, out->locks, out->n_locks,
		    &x->cap, sizeof *out->locks);
		out->locks[out->n_locks++] =
		    (struct cl_key_lock){arena_str(x->arena, pk), k->shared,
			k->exclusive, k->waiting, k->age};
		x->bytes += pk.len;
	}
}

void
st_facts_locks(struct st_node *n, struct arena *a,
    const struct cl_locks_get *from, struct cl_locks *out)
{
	struct locks x = {.arena = a, .out = out};
	struct walk w = walk_of(n);
	const struct st_group *g;
	uint32_t placement;
	struct buf prefix;

	*out = (struct cl_locks){.more = 0};
	if (!cl_catalog_rows_of(n->catalog.snap, from->table, &placement))
		return;
	buf_init(&prefix, a);
	buf_be32(&prefix, from->table);
	x.prefix = buf_view(&prefix);
	x.scratch = NEW_N(a, struct st_locked_key, CL_REPORT_ENTRIES);
	if (!from->slot)
		add_locks(&x, &n->rowlocks->locks);
	for (g = st_facts_led(n, placement, from->slot);
	     g && g->gid.placement == placement; g = next_group(&w, g)) {
		if (out->n_locks + CL_REPORT_ENTRIES > CL_OBJECTS_MAX ||
		    x.bytes >= 2 * CL_REPORT_KEY_BYTES) {
			out->more = 1;
			out->next_slot = g->gid.slot;
			return;
		}
		add_locks(&x, &st_group_find(n, placement, g->gid.slot)->locks);
	}
}

/* ---- metrics ---- */

static uint32_t
rows_locked(const struct st_node *n)
{
	uint32_t rows = 0;

	for (size_t i = 0; i < ST_HOLDER_LISTS; i++)
		LIST_FOREACH(at, &n->rowlocks->holders[i])
	rows += LIST_ENTRY(at, struct st_holder, link)->n;
	return rows;
}

void
st_facts_measure_txns(struct st_node *n)
{
	cl_stamp now = st_now(n), oldest = now;
	size_t parts = 0, unsettled = 0;
	const struct st_group *g = st_facts_led(n, 0, 0);

	for (; g; g = st_facts_led(n, g->gid.placement, g->gid.slot + 1u)) {
		if (!g->txns)
			continue;
		unsettled += st_txns_n_unsettled(g->txns);
		LIST_FOREACH(at, st_txns_parts(g->txns))
		{
			const struct st_part *p =
			    LIST_ENTRY(at, struct st_part, link);

			parts++;
			if (p->e.stamp < oldest)
				oldest = p->e.stamp;
		}
	}
	metric_set(M_NODE_PARTS, (int64_t)parts);
	metric_set(
	    M_NODE_PARTS_AGE, (int64_t)(CL_STAMP_MS(now - oldest) / 1000));
	metric_set(M_NODE_UNSETTLED, (int64_t)unsettled);
	metric_set(M_NODE_ROW_LOCKS, rows_locked(n));
}
