#include "storage/runtime/generation.h"

#include "base/mutate.h"
#include "cluster/feature.h"
#include "storage/engine/damage.h"
#include "storage/runtime/introduction.h"
#include "storage/runtime/life_int.h"
#include "storage/runtime/record.h"

/* The Raft log writes only the generation, which is cheaper than the roster. */
#define KEY_ROSTER      STR("m")
#define KEY_LOGGED      STR("g")
#define KEY_WHEREABOUTS STR("mw")

#define LOG_EVERY_US 10000u
/* A member is a contact if it was heard within so many heartbeat intervals. */
#define CONTACT_BEATS 4u

static bool
is_enabled(const struct st_node *n)
{
	return cl_has_level(n->catalog.snap, CL_FEATURE_GENERATIONS);
}

uint64_t
st_generation(const struct st_node *n)
{
	if (!is_enabled(n))
		return 0;
	return mutate("generation_unflushed") ? n->lives->issued
					      : n->lives->flushed;
}

void
st_generation_seen(struct st_node *n, uint32_t member, uint32_t incarnation,
    uint64_t generation)
{
	struct st_known *k = st_known_find(n, member);

	if (k && n->introduced)
		k->contact_until_us =
		    world_mono_us(n->world) + CONTACT_BEATS * n->conf.beat_us;
	if (k && k->incarnation == incarnation && generation > k->generation)
		k->generation = generation;
}

/* ---- with the Raft log ---- */

uint64_t
st_generation_take(struct st_node *n)
{
	struct st_lives *l = n->lives;

	if (!l->has_peers || !st_generation(n) ||
	    world_mono_us(n->world) < l->issued_us + LOG_EVERY_US)
		return 0;
	l->issued_us = world_mono_us(n->world);
	return ++l->issued;
}

void
st_generation_write(struct kv *kv, uint64_t generation)
{
	uint8_t bytes[8];

	for (unsigned i = 0; i < sizeof bytes; i++)
		bytes[i] = (uint8_t)(generation >> (8 * i));
	kv_put(kv, KV_META, KEY_LOGGED, str_of(bytes, sizeof bytes));
}

void
st_generation_flushed(struct st_node *n, uint64_t generation)
{
	ASSERT(generation <= n->lives->issued);
	if (generation > n->lives->flushed)
		n->lives->flushed = generation;
}

/* ---- the whereabouts ---- */

static uint64_t
inode_of(const struct st_node *n)
{
	return n->engine->damage ? n->engine->damage->inode : 0;
}

bool
st_has_moved(const struct st_node *n)
{
	const struct st_whereabouts *was = &n->lives->former;

	return was->addr.len && (was->inode != inode_of(n) ||
				    !str_eq(was->addr, n->lives->addr));
}

/* Appends nothing if the record is to stay as it is. A stopping node has closed
 * its links, and so keeps the contacts that it had before. */
static void
put_whereabouts(struct st_node *n, struct arena *a, const struct st_roster *r,
    struct buf *b)
{
	struct st_whereabouts w = {.inode = inode_of(n),
	    .addr = n->lives->addr,
	    .contacts = NEW_N(a, uint32_t, r->n + 1)};

	if (n->state > ST_NODE_SERVING ||
	    !(n->lives->former.addr.len ||
		cl_has_level(n->catalog.snap, CL_FEATURE_WHEREABOUTS)))
		return;
	for (uint32_t i = 0; i < r->n; i++) {
		uint32_t member = r->entries[i].member;

		if (st_known(n, member)->contact_until_us >
			world_mono_us(n->world) ||
		    mutate("absent_member_vouches"))
			w.contacts[w.n_contacts++] = member;
	}
	st_whereabouts_put(b, &w);
}

/* ---- the roster ---- */

struct err *
st_generation_load(struct st_node *n, struct arena *a)
{
	struct st_lives *l = n->lives;
	struct cl_process *last;
	struct st_roster r;
	struct str bytes;

	if (!st_record_get(n, KEY_ROSTER, n->arena, &bytes))
		return NULL;
	if (!st_roster_get(n->arena, bytes, &r) ||
	    (st_record_get(n, KEY_WHEREABOUTS, n->arena, &bytes) &&
		!st_whereabouts_get(n->arena, bytes, &l->former)))
		return ERR(a, ERRCODE_DATA_CORRUPTED,
		    "the node's record of the cluster's members is malformed");
	last = &r.lineage.processes[r.lineage.n - 1];
	if (st_record_get(n, KEY_LOGGED, a, &bytes)) {
		struct cur c = cur_of(bytes);
		uint64_t logged = cur_le64(&c);

		if (logged > last->generation)
			last->generation = logged;
	}
	l->has_roster = true;
	l->lineage = r.lineage;
	l->issued = last->generation;
	for (struct st_roster_entry *e = r.entries; e < r.entries + r.n; e++) {
		st_known(n, e->member)->stored_addr = e->addr;
		if (!mutate("generations_forgotten"))
			st_generation_seen(
			    n, e->member, e->incarnation, e->generation);
	}
	return NULL;
}

static struct st_roster
roster_of(struct st_node *n, struct arena *a)
{
	struct st_roster r = {.lineage = n->lives->lineage};
	const struct cl_object *o;
	void *v;

	for (size_t at = 0; (o = cl_each(n->catalog.snap, CL_MEMBER, &at));)
		(void)st_known(n, o->id);
	r.entries =
	    NEW_N(a, struct st_roster_entry, map_count(n->lives->known) + 1);
	for (size_t at = 0; map_next(n->lives->known, &at, NULL, &v);) {
		const struct st_known *k = v;
		uint32_t member = k->announced.member;
		struct str addr = st_member_addr(n, member);

		if (!st_life_removed(n, member))
			r.entries[r.n++] = (struct st_roster_entry){member,
			    k->incarnation, k->generation,
			    addr.len ? addr : k->stored_addr};
	}
	return r;
}

struct records {
	struct buf roster, whereabouts;
};

static void
save_job(struct kv *kv, void *arg)
{
	const struct records *r = arg;

	kv_put(kv, KV_META, KEY_ROSTER, buf_view(&r->roster));
	if (r->whereabouts.len)
		kv_put(kv, KV_META, KEY_WHEREABOUTS, buf_view(&r->whereabouts));
}

/* On a full disk the generation stays, and the next save tries again. */
static bool
save(struct st_node *n)
{
	struct arena *a = arena_new(n->arena, "roster");
	struct st_roster r = roster_of(n, a);
	uint64_t generation = ++n->lives->issued;
	struct records records;
	bool saved;

	r.lineage.processes[r.lineage.n - 1].generation = generation;
	buf_init(&records.roster, a);
	st_roster_put(&records.roster, &r);
	buf_init(&records.whereabouts, a);
	put_whereabouts(n, a, &r, &records.whereabouts);
	saved = st_disk_probe(n, save_job, &records) == ENGINE_OK;
	if (saved) {
		n->lives->has_peers = r.n > 1;
		st_generation_flushed(n, generation);
	}
	arena_free(a);
	return saved;
}

/* The last save, during the stop, keeps the peers' final generations. A node
 * without peers saves only when its address may have changed. */
static void
save_fiber(void *arg)
{
	struct st_node *n = TAKE(struct st_node, arg, ST_NODE_MAGIC);
	uint64_t saved = 0; /* version of the catalog's members */
	bool stops;

	do {
		uint64_t members = n->catalog.members_version;
		uint64_t due_us = world_mono_us(n->world) + ST_DISK_PROBE_US;

		stops = n->state > ST_NODE_SERVING;
		if (is_enabled(n) &&
		    (n->lives->has_peers || members != saved) && save(n))
			saved = members;
		while (n->state <= ST_NODE_SERVING &&
		       members == n->catalog.members_version &&
		       cond_wait(&n->wakeup, due_us) == WAKE_EVENT)
			continue;
	} while (!stops);
	st_background_end(n);
}

void
st_generation_start(struct st_node *n)
{
	if (n->lives->has_roster)
		(void)save(n);
	st_background(n, "generation", save_fiber, n);
}
