/* Conflicting entries have different keys, so key locks and row locks do not
 * order their writers. This file adds the counterpart of each. */
#include "base/mutate.h"
#include "base/ordered_map.h"
#include "cluster/key.h"
#include "cluster/shards.h"
#include "expr/exclusion/search.h"
#include "storage/state/txns.h"
#include "storage/txn/exclusion.h"
#include "storage/txn/lock_copy.h"
#include "storage/txn/rowlocks_int.h"
#include "storage/txn/settle.h"

#define FIRST_PAUSE_US 500u

/* The entries that a write in flight adds. */
struct st_new_entries {
	struct list link;        /* st_rowlocks.new_entries, once granted */
	struct st_lock_req keys; /* sorted, and never queued */
	struct ex_conflict_search search;
};

/* The entries that an open transaction is going to add. The value of each key
 * is the row lock (struct st_held) that others wait for in its place. */
struct st_entry_claims {
	struct list link; /* st_rowlocks.claims */
	struct st_rowlocks *all;
	const struct st_holder *holder;
	struct ordered_item *keys;
	size_t bytes;
};

/* ---- commits in flight ---- */

static bool
seek_want(void *set, struct str from, struct str *key)
{
	const struct st_lock_req *r = set;
	uint32_t at = st_lock_req_from(r, from);

	if (at < r->n)
		*key = r->wants[at].key;
	return at < r->n;
}

/* A run does not list its keys, so it may have any in the buckets that it
 * spans. */
static bool
meets_run(struct st_new_entries *own, const struct st_key_run *run)
{
	struct str key;

	ex_conflict_begin(&own->search, run->first);
	if (!seek_want(&own->keys, own->search.bucket, &key))
		return false;
	ex_conflict_begin(&own->search, key);
	return cl_key_cmp(own->search.bucket, run->last) <= 0;
}

static bool
meets(struct st_new_entries *own, struct st_lock_req *other)
{
	struct st_lock_req *few = own->keys.n < other->n ? &own->keys : other;
	struct st_lock_req *many = few == other ? &own->keys : other;
	struct str found;

	if (own->keys.txn.stamp && st_txn_eq(&own->keys.txn, &other->txn))
		return false;
	for (uint32_t i = 0; i < other->n_runs; i++)
		if (meets_run(own, &other->runs[i]) &&
		    !mutate("exclusion_past_runs"))
			return true;
	for (uint32_t i = 0; i < few->n; i++) {
		ex_conflict_begin(&own->search, few->wants[i].key);
		if (ex_conflict_next(&own->search, seek_want, many, &found))
			return true;
	}
	return false;
}

/* Prepared deletions count too: their commit may have been acknowledged. */
static const struct st_lock_req *
find_rival(const struct st_prop *p)
{
	LIST_FOREACH(at, &p->node->rowlocks->new_entries)
	{
		struct st_lock_req *other =
		    &LIST_ENTRY(at, struct st_new_entries, link)->keys;

		if (meets(p->entries, other) &&
		    !mutate("exclusion_past_proposals"))
			return other;
	}
	if (!p->group->txns || mutate("exclusion_past_prepared"))
		return NULL;
	LIST_FOREACH(at, st_txns_parts(p->group->txns))
	{
		struct st_lock_req *other =
		    &LIST_ENTRY(at, struct st_part, link)->locks;

		if (meets(p->entries, other))
			return other;
	}
	return NULL;
}

/* ---- claims ---- */

static const struct st_held *
claim_against(struct st_new_entries *own, const struct st_entry_claims *c)
{
	struct str found;

	for (uint32_t i = 0; i < own->keys.n; i++) {
		ex_conflict_begin(&own->search, own->keys.wants[i].key);
		while (ex_conflict_next(
		    &own->search, ex_seek_ordered, c->keys, &found)) {
			const struct st_held *lock =
			    ordered_from(c->keys, found)->value;

			if (!lock->over)
				return lock;
		}
	}
	return NULL;
}

/* Sets the row lock that the sender has to wait for. BEGIN ATOMIC only retries,
 * so an unresponsive holder is evicted here. */
static bool
is_claimed(struct st_prop *p)
{
	LIST_FOREACH(at, &p->node->rowlocks->claims)
	{
		const struct st_entry_claims *c =
		    LIST_ENTRY(at, struct st_entry_claims, link);
		const struct st_held *lock;

		if (st_lock_same_owner(&c->holder->by, &p->rows.by) ||
		    !(lock = claim_against(p->entries, c)))
			continue;
		p->rows.held = arena_str(p->arena, lock->req.wants->key);
		p->rows.needs = CL_ROW_SHARE;
		st_holders_evict(p->node,
		    &(struct st_blockers){.owners = {c->holder->by}, .n = 1});
		return true;
	}
	return false;
}

static void
claims_end_ev(void *arg)
{
	struct st_entry_claims *c = arg;

	c->all->claim_bytes -= c->bytes;
	list_del(&c->link);
}

static struct st_entry_claims *
claims_of(struct st_rowlocks *all, struct st_holder *h)
{
	if (!h->claims) {
		h->claims = NEW(h->arena, struct st_entry_claims);
		h->claims->all = all;
		h->claims->holder = h;
		list_push(&all->claims, &h->claims->link);
		arena_cleanup(h->arena, claims_end_ev, h->claims);
	}
	return h->claims;
}

static void
count_claim(struct st_entry_claims *c, size_t bytes)
{
	c->bytes += bytes;
	c->all->claim_bytes += bytes;
}

/* Takes the row lock that stands for some claims. Its key is unique, and in the
 * Raft group of `entry`. Returns NULL if the node has no room for claims. */
static struct st_held *
claim_lock(struct st_tenure *t, struct st_holder *h, struct str entry,
    uint32_t savepoint)
{
	struct st_node *n = t->node;
	struct st_entry_claims *c = claims_of(n->rowlocks, h);
	struct ex_conflict_search first;
	struct st_held *lock;
	struct arena *a;
	struct buf key;

	/* One large load leaves room for the claims of others. */
	if (n->rowlocks->claim_bytes + c->bytes >= n->conf.lock_memory / 4)
		return NULL;
	a = arena_new(h->arena, "claim");
	ex_conflict_init(&first, a, CL_KEY_PREFIX);
	ex_conflict_begin(&first, entry);
	buf_init(&key, a);
	buf_str(&key, first.bucket);
	buf_be64(&key, world_random_below(n->world, UINT64_MAX));
	buf_be64(&key, c->bytes);
	lock = st_holder_try_lock(n, h, buf_view(&key), savepoint);
	arena_free(a);
	count_claim(c, sizeof *lock);
	if (lock)
		*lock->grants = (struct st_row_grant){t, t->generation, 0};
	return lock;
}

/* A lock that is not valid for the group would not follow it. */
static void
add_claim(struct st_holder *h, struct str entry, struct st_held *lock)
{
	struct ordered_item *item =
	    ordered_put(&h->claims->keys, h->arena, entry);
	const struct st_held *earlier = item->value;

	if (!earlier)
		count_claim(h->claims, sizeof *item + entry.len);
	if (!earlier || earlier->over ||
	    (lock->savepoint <= earlier->savepoint &&
		!st_grant_is_valid(earlier->grants, lock->grants->tenure)))
		item->value = lock;
}

void
st_exclusion_claim(struct st_group *g, const struct cl_conflicts_get *m)
{
	struct st_holder *h =
	    st_holder_enter(g->node, (const uint8_t *)m->session.p, m->age);
	struct st_held *lock = NULL;

	if (!h)
		return;
	if (!m->savepoint || m->savepoint > h->back)
		lock =
		    claim_lock(st_tenure_of(g), h, m->keys->key, m->savepoint);
	for (uint32_t i = 0; lock && i < m->n_keys; i++)
		add_claim(h, m->keys[i].key, lock);
	st_holder_leave(g->node, h);
}

/* One lock stands for entries that may have gone to several groups since. So
 * the catalog decides, except for a new group, which it does not have yet. */
static bool
claim_is_in(const struct st_tenure *t, const struct ordered_item *claim)
{
	const struct cl_catalog *c = t->node->catalog.snap;
	const struct cl_placement *p =
	    cl_catalog_placement(c, t->gid.placement);
	const struct st_held *lock = claim->value;
	uint32_t of;

	if (p && t->gid.slot < p->n_slots &&
	    cl_catalog_rows_of(c, cl_key_table(claim->key), &of) &&
	    of == t->gid.placement)
		return cl_key_group(c, p, claim->key) == t->gid.slot;
	return st_grant_is_valid(lock->grants, t);
}

static void
list_claims(struct st_copies *c, const struct ordered_item *claim,
    const struct st_tenure *t, const struct st_key_filter *f)
{
	for (; claim; claim = claim->right) {
		const struct st_held *lock = claim->value;
		struct cl_lock_copy y;

		list_claims(c, claim->left, t, f);
		if (lock->over || !claim_is_in(t, claim) ||
		    (f && !f->has(f, claim->key)))
			continue;
		y = st_copy_for(c, lock->req.by, ST_COPY_CLAIM, CL_ROW_UPDATE);
		y.savepoint = lock->savepoint;
		y.key = arena_str(c->arena, claim->key);
		st_copies_add(c, y);
	}
}

void
st_claims_list(struct st_copies *c, const struct st_tenure *t,
    const struct st_key_filter *f)
{
	LIST_FOREACH(at, &t->node->rowlocks->claims)
	{
		list_claims(c,
		    LIST_ENTRY(at, struct st_entry_claims, link)->keys, t, f);
	}
}

void
st_claims_install(struct st_tenure *t, struct st_holder *h,
    const struct cl_lock_copy *list, uint32_t n)
{
	struct st_held *lock =
	    mutate("claims_stay_behind")
		? NULL
		: claim_lock(t, h, list->key, list->savepoint);

	for (uint32_t i = 0; lock && i < n; i++)
		add_claim(h, list[i].key, lock);
}

/* ---- waiting ---- */

static struct st_new_entries *
new_entries_of(const struct st_prop *p)
{
	const struct cl_propose *m = p->m;
	struct st_lock_want *wants = NULL;
	struct st_new_entries *own;
	uint32_t n = 0;

	for (uint32_t i = 0; i < m->n_conds; i++) {
		if (m->conds[i].kind != CL_COND_EXCLUDES)
			continue;
		if (!wants)
			wants = NEW_N(
			    p->arena, struct st_lock_want, m->n_conds - i);
		wants[n++].key = m->conds[i].key;
	}
	if (!n)
		return NULL;
	own = NEW(p->arena, struct st_new_entries);
	st_lock_req_init(&own->keys, wants, n);
	own->keys.age = p->age;
	own->keys.txn = p->txn;
	ex_conflict_init(&own->search, p->arena, CL_KEY_PREFIX);
	return own;
}

/* Transactions follow wait-die. A request without an age waits only briefly,
 * because the conflicting request may need the key locks that it holds. */
enum st_locked
st_exclusion_await(struct st_prop *p, bool claims)
{
	const struct st_lock_req *rival;
	uint64_t pause = FIRST_PAUSE_US;

	if (!p->entries && !(p->entries = new_entries_of(p)))
		return ST_LOCKS_GRANTED;
	while ((rival = find_rival(p))) {
		uint64_t until = world_mono_us(p->node->world) + pause;
		bool slow = pause > ST_SETTLE_PAUSE_US / 2;
		bool dies = p->age ? rival->age && rival->age <= p->age : slow;

		if (st_prop_owns(p))
			return ST_LOCKS_BUSY;
		st_settle_hurry(p->group);
		if (slow)
			st_settle_old(p->group);
		else
			pause *= 2;
		if (dies || until > p->deadline_us ||
		    cond_wait(&p->granted, until) == WAKE_CANCEL ||
		    st_prop_owns(p))
			return ST_LOCKS_BUSY;
	}
	return claims && is_claimed(p) ? ST_LOCKS_HELD : ST_LOCKS_GRANTED;
}

enum st_locked
st_exclusion_lock(struct st_prop *p)
{
	enum st_locked got = st_exclusion_await(p, true);

	if (p->entries && got == ST_LOCKS_GRANTED)
		list_push(&p->node->rowlocks->new_entries, &p->entries->link);
	return got;
}

void
st_exclusion_unlock(struct st_prop *p)
{
	if (p->entries)
		list_del(&p->entries->link);
}
