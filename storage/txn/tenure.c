#include "storage/txn/tenure.h"

#include <xxhash.h>

#include "base/mutate.h"
#include "base/probe.h"
#include "cluster/feature.h"
#include "cluster/marks.h"
#include "storage/serving/adopted.h"
#include "storage/txn/escalated.h"
#include "storage/txn/mark.h"
#include "storage/txn/propose.h"
#include "storage/txn/rowlocks_int.h"

/* Of all groups on a node; about 100 bytes each. */
#define RIVALS_MAX 65536u

struct st_tenure *
st_tenure_get(struct st_node *n, struct st_gid gid)
{
	const uint32_t key[] = {gid.placement, gid.slot, gid.epoch};
	struct st_tenure *t = map_get(n->rowlocks->tenures, MAP_KEY(&key));

	if (t)
		return t;
	t = NEW(n->arena, struct st_tenure);
	*t = (struct st_tenure){.node = n, .gid = gid};
	map_put(n->rowlocks->tenures, MAP_KEY(&key), t);
	return t;
}

struct st_tenure *
st_tenure_of(struct st_group *g)
{
	if (!g->tenure || g->tenure->gid.epoch != g->gid.epoch)
		g->tenure = st_tenure_get(g->node, g->gid);
	return g->tenure;
}

bool
st_locks_travel(const struct st_node *n)
{
	return cl_has_level(n->catalog.snap, CL_FEATURE_LOCK_TRANSFER);
}

uint64_t
st_tenure_token(const struct st_group *g)
{
	const uint64_t fields[] = {g->gid.placement, g->gid.slot, g->gid.epoch,
	    g->raft->last_term.round, g->raft->last_term.member,
	    g->raft->last_term.incarnation, st_adopted_number(g, g->raft->last),
	    st_group_schema(g, CL_MARK_REVOCATIONS)};

	return (XXH3_64bits(fields, sizeof fields) | UINT64_C(1) << 63) &
	       ~CL_TOKEN_STRENGTH;
}

bool
st_grant_is_valid(const struct st_row_grant *x, const struct st_tenure *t)
{
	return x && x->tenure == t &&
	       (x->generation == t->generation || mutate("stale_lock_trusted"));
}

struct st_row_grant *
st_grant_of(const struct st_lock_want *w)
{
	if (w->req->granted != st_held_granted_ev)
		return NULL;
	return &CONTAINER(w->req, struct st_held, req)
		    ->grants[w - w->req->wants];
}

/* ---- the rivals of lost locks ---- */

static uint64_t
hash_of_key(struct str key)
{
	return XXH3_64bits(key.p, key.len);
}

static size_t
count_rivals(const struct st_tenure *t)
{
	return t->rivals ? map_count(t->rivals) : 0;
}

void
st_tenure_set_lost(struct st_tenure *t, uint64_t token)
{
	t->node->rowlocks->n_rivals -= count_rivals(t);
	if (t->arena)
		arena_free(t->arena);
	t->arena = NULL;
	t->rivals = NULL;
	t->lost = token;
}

/* The lost locks of the group with the most rivals can no longer commit. */
static void
shed_rivals(struct st_tenure *fullest)
{
	const struct map *all = fullest->node->rowlocks->tenures;
	size_t at = 0;
	void *t;

	while (map_next(all, &at, NULL, &t))
		if (count_rivals(t) > count_rivals(fullest))
			fullest = t;
	st_tenure_set_lost(fullest, 0);
}

void
st_tenure_add_rival(struct st_tenure *t, uint64_t key_hash,
    const struct st_lock_owner *by, enum cl_row_lock lock)
{
	struct st_rivals *r;
	uint8_t rank = (uint8_t)(lock + 1);

	if (!t->lost || mutate("rivals_unrecorded"))
		return;
	if (!t->rivals) {
		t->arena = arena_new(t->node->arena, "rivals of lost locks");
		t->rivals = map_new(t->arena);
	}
	r = map_get(t->rivals, MAP_KEY(&key_hash));
	if (!r) {
		r = NEW(t->arena, struct st_rivals);
		map_put(t->rivals, MAP_KEY(&key_hash), r);
		t->node->rowlocks->n_rivals++;
	}
	if (st_lock_same_owner(&r->first, by))
		r->of_first = rank > r->of_first ? rank : r->of_first;
	else if (rank > r->of_first)
		*r = (struct st_rivals){*by, rank, r->of_first};
	else if (rank > r->of_others)
		r->of_others = rank;
	if (t->node->rowlocks->n_rivals > RIVALS_MAX)
		shed_rivals(t);
}

static bool
has_rival(const struct st_tenure *t, const struct st_lock_owner *by,
    struct str key, enum cl_row_lock lock)
{
	uint64_t hash = hash_of_key(key);
	const struct st_rivals *r =
	    t->rivals ? map_get(t->rivals, MAP_KEY(&hash)) : NULL;
	uint8_t strongest = r ? r->of_others : 0;

	if (r && !st_lock_same_owner(&r->first, by))
		strongest = r->of_first;
	return strongest &&
	       cl_row_lock_excludes(lock, (enum cl_row_lock)(strongest - 1));
}

/* ---- revocation ---- */

void
st_grant_revoke(const struct st_row_grant *x)
{
	if (x->tenure && st_grant_is_valid(x, x->tenure))
		x->tenure->revoked = !mutate("revocation_unlogged");
}

void
st_tenure_revoke(const struct st_holder *h)
{
	LIST_FOREACH(at, &h->held)
	{
		const struct st_held *x = LIST_ENTRY(at, struct st_held, link);

		for (uint32_t i = 0; i < x->req.n; i++)
			st_grant_revoke(&x->grants[i]);
		if (x->req.set)
			st_escalated_revoke(x);
	}
}

/* A rival of a revoked lock may pass only when the log has ended that lock's
 * tenure. Otherwise a successor would accept the token, and not know the rival.
 */
static bool
log_revocation(struct st_group *g, uint64_t deadline_us)
{
	struct st_entry e = {
	    .kind = ST_ENTRY_SCHEMA, .table = CL_MARK_REVOCATIONS};
	struct st_tenure *t = st_tenure_of(g);
	struct raft_term term = g->raft->term;

	while (t->revoked && g->gid.placement != CL_PLACEMENT_CATALOG &&
	       st_locks_travel(g->node)) {
		if (!st_group_leads(g, &term) ||
		    g->node->state != ST_NODE_SERVING ||
		    !st_propose_stamp(g, 0, &e.stamp))
			return false;
		if (!e.stamp)
			continue;
		st_tenure_set_lost(t, st_tenure_token(g));
		e.version = st_mark_next(st_group_schema(g, e.table));
		st_pending_unref(st_group_append(g, &e));
		t->revoked = false;
		t->revoked_at = g->raft->last;
		t->unguarded = true;
	}
	return g->raft->applied >= t->revoked_at ||
	       st_propose_applied(g, &term, t->revoked_at, deadline_us);
}

/* ---- granting ---- */

enum cl_row_lock
st_granting_strength(const struct st_granting *x, uint32_t i)
{
	return x->strengths ? (enum cl_row_lock)(uint8_t)x->strengths[i]
			    : x->strength;
}

bool
st_granting_awaits_sharers(
    const struct st_granting *x, uint32_t i, struct st_group *g)
{
	enum cl_row_lock weakest =
	    st_tenure_of(g)->unguarded ? CL_ROW_NO_KEY_UPDATE : CL_ROW_UPDATE;

	return st_granting_strength(x, i) >= weakest &&
	       !mutate("sharers_passed");
}

static bool
is_in_group(const struct cl_point *p, const struct st_group *g)
{
	return g && p->placement == g->gid.placement && p->slot == g->gid.slot;
}

/* A node that is stopping has passed its locks on, and must not add any. */
static struct st_group *
granting_group(struct st_node *n, const struct cl_point *p)
{
	struct st_group *g = st_group_find(n, p->placement, p->slot);

	return g && g->state == ST_GROUP_LEADING && n->state == ST_NODE_SERVING
		   ? g
		   : NULL;
}

bool
st_granting_begin(struct st_granting *x, uint64_t deadline_us)
{
	struct st_group *g = NULL;
	uint64_t token = 0;

	for (uint32_t i = 0; i < x->n; i++) {
		if (!is_in_group(&x->points[i], g)) {
			g = granting_group(x->node, &x->points[i]);
			if (!g || !log_revocation(g, deadline_us))
				return false;
			token = st_tenure_token(g);
		}
		x->grants[i].token = token;
		if (g->tenure->lost)
			st_tenure_add_rival(g->tenure,
			    hash_of_key(x->points[i].key), x->by,
			    st_granting_strength(x, i));
	}
	return true;
}

/* Returns the grant of the session's lock on the point, a valid one if there is
 * a choice. An escalated lock has none. */
static struct st_row_grant *
own_grant(const struct st_granting *x, uint32_t i, const struct st_tenure *t)
{
	struct st_locks *locks = &x->node->rowlocks->locks;
	const struct st_lock_want *w = NULL;
	struct st_row_grant *found = NULL;

	while (!st_grant_is_valid(found, t) &&
	       (w = st_locks_next_own(locks, x->by, x->points[i].key, w)))
		if (w->lock >= st_granting_strength(x, i) && st_grant_of(w))
			found = st_grant_of(w);
	return found;
}

bool
st_granting_end(struct st_granting *x)
{
	struct st_rowlocks *all = x->node->rowlocks;
	struct st_group *g = NULL;

	for (uint32_t i = 0; i < x->n; i++) {
		struct st_row_grant *own;

		if (!is_in_group(&x->points[i], g)) {
			g = granting_group(x->node, &x->points[i]);
			if (!g || st_tenure_token(g) != x->grants[i].token)
				return false;
		}
		own = own_grant(x, i, g->tenure);
		if (own && st_grant_is_valid(own, g->tenure)) {
			x->grants[i].token = own->token;
			continue;
		}
		if (!own && !st_escalated_grant(x, i, g->tenure)) {
			x->grants[i].token = 0;
			continue;
		}
		/* The key's true holder may have arrived meanwhile. */
		if (all->n_copies &&
		    !st_locks_free(&all->locks, x->by, x->points[i].key,
			st_granting_strength(x, i)))
			return false;
		if (own)
			*own = (struct st_row_grant){g->tenure,
			    g->tenure->generation, x->grants[i].token};
	}
	return true;
}

/* ---- committing ---- */

/* Other writes conflict only with locks whose holders check the row's version.
 */
static void
add_writer(struct st_tenure *t, const struct st_prop *p)
{
	for (uint32_t i = 0; i < p->m->n_conds; i++) {
		const struct cl_cond *c = &p->m->conds[i];

		if (st_cond_shares_row(c) || c->kind == CL_COND_UNSHARED)
			st_tenure_add_rival(t, hash_of_key(c->key), &p->rows.by,
			    c->kind == CL_COND_PRESENT ? CL_ROW_KEY_SHARE
						       : CL_ROW_UPDATE);
	}
	for (uint32_t i = 0; i < p->m->n_writes; i++)
		if (p->m->writes[i].kind == CL_WRITE_DELETE)
			st_tenure_add_rival(t, hash_of_key(p->m->writes[i].key),
			    &p->rows.by, CL_ROW_UPDATE);
}

bool
st_tenure_admit_write(struct st_prop *p)
{
	if (!log_revocation(p->group, p->deadline_us))
		return false;
	if (p->group->tenure->lost && !mutate("writer_is_no_rival"))
		add_writer(p->group->tenure, p);
	return true;
}

/* For a lock that an earlier tenure has granted. */
static bool
has_lasted(struct st_prop *p, const struct cl_cond *c)
{
	enum cl_row_lock lock = (enum cl_row_lock)(c->arg & CL_TOKEN_STRENGTH);
	uint64_t token = c->arg & ~CL_TOKEN_STRENGTH;
	struct st_tenure *t = st_tenure_of(p->group);
	const struct st_lock_want *w = NULL;

	while ((w = st_locks_next_own(
		    &p->node->rowlocks->locks, &p->rows.by, c->key, w))) {
		const struct st_row_grant *x = st_grant_of(w);

		if (x && w->lock >= lock && st_grant_is_valid(x, t) &&
		    x->token == token)
			return true;
	}
	if (st_escalated_proves(t, &p->rows.by, c))
		return true;
	if (!token || token != t->lost ||
	    has_rival(t, &p->rows.by, c->key, lock))
		return false;
	CODE_PROBE("lost_lock_unrivalled", true);
	t->unguarded = true;
	return true;
}

bool
st_tenure_locks_hold(struct st_prop *p)
{
	uint64_t token = 0;

	for (uint32_t i = 0; i < p->m->n_conds; i++) {
		const struct cl_cond *c = &p->m->conds[i];

		if (c->kind != CL_COND_LOCKED)
			continue;
		if (!token)
			token = st_tenure_token(p->group);
		if ((c->arg & ~CL_TOKEN_STRENGTH) != token &&
		    !has_lasted(p, c)) {
			p->out->failed = i;
			return false;
		}
	}
	return true;
}
