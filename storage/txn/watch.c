#include "storage/txn/watch.h"

#include <xxhash.h>

#include "base/mutate.h"
#include "storage/raft/elect.h"
#include "storage/txn/key_leases.h"
#include "storage/txn/settle.h"
#include "storage/txn/tablelocks.h"

/* Keys with the same hash share a mark, which can only invalidate a token that
 * was still good. */
#define MARKS 16384u

struct st_watches {
	uint64_t serial;  /* of the next WATCH */
	uint64_t revoked; /* the serials below it */
	uint64_t tables;  /* that were ever watched, as a set of table_bits */
	uint64_t *marks;  /* `serial` when a write last named the key */
	struct arena *arena;
};

struct st_watches *
st_watches_new(struct arena *a)
{
	struct st_watches *w = NEW(a, struct st_watches);

	w->arena = a;
	w->serial = UINT32_MAX; /* so every test sees the tokens wrap */
	return w;
}

static uint64_t
table_bit(struct str key)
{
	return 1ull << cl_key_table(key) % 64;
}

static uint64_t *
mark_of(const struct st_watches *w, struct str key)
{
	return &w->marks[XXH3_64bits(key.p, key.len) % MARKS];
}

/* A token has the low halves of the term's first index and of the serial. No
 * two terms that serve begin at the same index. An Adopt entry counts as a new
 * term, because the key may have been written in another group. */
static uint64_t
token_of(const struct st_group *g, uint64_t serial)
{
	bool adopted = g->adopted_at > g->raft->term_start &&
		       !mutate("watch_across_adoption");

	return (adopted ? g->adopted_at : g->raft->term_start) << 32 |
	       (uint32_t)serial;
}

void
st_watch_serve(struct st_node *n, const struct cl_watch *m, uint64_t catalog,
    uint64_t deadline_us, struct cl_proposed *out)
{
	struct st_gid gid = {m->placement, m->slot, m->epoch};
	struct st_watches *w = n->rowlocks->watches;
	struct st_refusal why;
	struct st_group *g = st_group_lead(n, gid, catalog, deadline_us, &why);
	cl_stamp leased;

	*out = (struct cl_proposed){.outcome = CL_REFUSED};
	if (!g) {
		out->reason = (uint8_t)why.why;
		out->leader = why.leader;
		return;
	}
	leased = st_key_leases_end(g, m->keys, m->n_keys);
	out->leased = st_key_leases_report(n, leased);
	if (leased >= st_now(n)) {
		out->reason = CL_REFUSE_BUSY;
		return;
	}
	if (!w->marks)
		w->marks = NEW_N(w->arena, uint64_t, MARKS);
	for (uint32_t i = 0; i < m->n_keys; i++) {
		struct str key = m->keys[i].key;

		if (!st_locks_free(&g->locks, NULL, key, CL_ROW_UPDATE) &&
		    !mutate("watch_past_writes")) {
			st_settle_hurry(g);
			out->reason = CL_REFUSE_BUSY;
			return;
		}
		w->tables |= table_bit(key);
	}
	out->outcome = CL_APPLIED;
	out->stamp = token_of(g, w->serial++);
}

/* `own` has the keys that the write watches itself; it may be NULL. */
static void
mark(struct st_watches *w, const struct map *own, struct str key)
{
	if ((w->tables & table_bit(key)) && !(own && map_get(own, key)))
		*mark_of(w, key) = w->serial;
}

void
st_watch_mark(struct st_node *n, struct arena *a, const struct cl_propose *m)
{
	struct st_watches *w = n->rowlocks->watches;
	struct map *own = NULL;

	if (!w->tables || mutate("watch_unmarked"))
		return;
	for (uint32_t i = 0; i < m->n_conds; i++) {
		if (m->conds[i].kind != CL_COND_WATCHED)
			continue;
		if (!own)
			own = map_new(a);
		map_put(own, m->conds[i].key, w);
	}
	for (uint32_t i = 0; i < m->n_conds; i++)
		if (m->conds[i].kind == CL_COND_PRESENT ||
		    m->conds[i].kind == CL_COND_STAMP)
			mark(w, own, m->conds[i].key);
	for (uint32_t i = 0; i < m->n_writes; i++)
		if (m->writes[i].kind == CL_WRITE_PUT)
			mark(w, own, m->writes[i].key);
}

void
st_watch_revoke_all(struct st_node *n)
{
	n->rowlocks->watches->revoked = n->rowlocks->watches->serial;
}

static bool
is_valid(const struct st_watches *w, const struct st_group *g,
    const struct cl_cond *c)
{
	uint64_t serial = w->serial - (uint32_t)(w->serial - c->arg);

	if (token_of(g, serial) != c->arg)
		return mutate("watch_any_term");
	return serial >= w->revoked && serial < w->serial &&
	       (w->tables & table_bit(c->key)) && *mark_of(w, c->key) <= serial;
}

bool
st_watch_holds(struct st_prop *p)
{
	const struct cl_propose *m = p->m;

	for (uint32_t i = 0; i < m->n_conds; i++) {
		if (m->conds[i].kind != CL_COND_WATCHED ||
		    is_valid(
			p->node->rowlocks->watches, p->group, &m->conds[i]))
			continue;
		p->out->failed = i;
		return false;
	}
	return true;
}
