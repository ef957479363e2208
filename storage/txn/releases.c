#include "storage/txn/releases.h"

#include <xxhash.h>

#include "base/mutate.h"
#include "storage/txn/key_leases.h"
#include "storage/txn/rowlocks_int.h"

#define SLOTS 8192u
/* Recording ends so long after the last question. */
#define RECORD_US 10000000u
/* A longer period would exceed the reach of st_key_leases_recent. */
#define FREE_MAX_US 250000u
/* Releases of KEY SHARE are recorded under another hash, because they do not
 * matter to a request for the same mode. */
#define SHARED 0x9e3779b97f4a7c15u

struct slot {
	uint64_t hash, at_us; /* of its last release */
	uint64_t evicted_us;  /* the last release with any other hash */
};

struct st_releases {
	struct st_node *node;
	struct slot *slots; /* NULL before the first question */
	uint64_t all_us;    /* any key may have been released until then */
	uint64_t until_us;
};

static void
note(struct st_releases *r, uint64_t hash, uint64_t now)
{
	struct slot *s = &r->slots[hash % SLOTS];

	if (s->hash != hash && !mutate("release_evicted"))
		s->evicted_us = s->at_us;
	s->hash = hash;
	s->at_us = now;
}

static uint64_t
last_release(const struct st_releases *r, uint64_t hash)
{
	const struct slot *s = &r->slots[hash % SLOTS];

	return s->hash == hash ? s->at_us : s->evicted_us;
}

static void
released_ev(void *arg, const struct st_lock_req *req)
{
	struct st_releases *r = arg;
	uint64_t now = world_mono_us(r->node->world);

	if (now > r->until_us)
		r->node->lock_observer.active = false;
	if (req->list || req->n_runs || req->set)
		r->all_us = now;
	for (uint32_t i = 0; i < req->n && !mutate("release_unrecorded"); i++) {
		const struct st_lock_want *w = &req->wants[i];

		note(r, w->hash ^ (w->lock == CL_ROW_KEY_SHARE ? SHARED : 0),
		    now);
	}
}

struct st_releases *
st_releases_new(struct st_node *n)
{
	struct st_releases *r = NEW(n->arena, struct st_releases);

	r->node = n;
	n->lock_observer =
	    (struct st_lock_observer){.released = released_ev, .arg = r};
	return r;
}

void
st_releases_note_all(struct st_node *n)
{
	if (!mutate("table_release_unrecorded"))
		n->rowlocks->releases->all_us = world_mono_us(n->world);
}

void
st_releases_note_look(struct st_node *n, const struct cl_lock *m)
{
	if (!n->lock_observer.active || mutate("look_unrecorded"))
		return;
	for (uint32_t i = 0; i < m->n_points; i++)
		note(n->rowlocks->releases,
		    XXH3_64bits(m->points[i].key.p, m->points[i].key.len),
		    world_mono_us(n->world));
}

static void
keep_recording(struct st_releases *r, uint64_t now)
{
	struct st_node *n = r->node;

	if (!r->slots)
		r->slots = NEW_N(n->arena, struct slot, SLOTS);
	if (!n->lock_observer.active && !mutate("unrecorded_time_free"))
		r->all_us = now;
	n->lock_observer.active = true;
	r->until_us = now + RECORD_US;
}

static uint64_t
later(uint64_t x, uint64_t y)
{
	return x > y ? x : y;
}

/* A commit in progress has only key locks, and a child on a key lease none. */
static uint64_t
free_since(const struct st_granting *x, uint32_t i, uint64_t now)
{
	const struct st_releases *r = x->node->rowlocks->releases;
	const struct cl_point *p = &x->points[i];
	struct st_group *g = st_group_find(x->node, p->placement, p->slot);
	enum cl_row_lock lock = st_granting_strength(x, i);
	bool shares = lock == CL_ROW_KEY_SHARE;
	uint64_t hash = XXH3_64bits(p->key.p, p->key.len);
	uint64_t since = last_release(r, hash);

	ASSERT(g && g->state == ST_GROUP_LEADING);
	if (!st_locks_free(&g->locks, NULL, p->key,
		shares ? CL_ROW_KEY_SHARE : CL_ROW_UPDATE) &&
	    !mutate("free_beside_commit"))
		return now;
	if (lock == CL_ROW_UPDATE && st_key_leases_recent(x->node, p->key))
		return now;
	if (!shares)
		since = later(since, last_release(r, hash ^ SHARED));
	/* Another leader has seen the earlier releases. */
	return mutate("free_before_tenure")
		   ? since
		   : later(since, later(g->led_us, g->adopted_us));
}

uint64_t
st_releases_free_us(const struct st_granting *x)
{
	struct st_node *n = x->node;
	struct st_releases *r = n->rowlocks->releases;
	uint64_t now = world_mono_us(n->world), since;

	/* Without leases, no guarantee may depend on the rates of clocks. */
	if (!n->conf.leader_lease_us || !n->conf.row_locks_max)
		return 0;
	keep_recording(r, now);
	/* A barrier may be that of a table that the transaction only reads. */
	since = n->rowlocks->n_barriers ? now : r->all_us;
	for (uint32_t i = 0; i < x->n && since < now; i++)
		since = later(since, free_since(x, i, now));
	ASSERT(since <= now);
	return now - since < FREE_MAX_US ? now - since : FREE_MAX_US;
}
