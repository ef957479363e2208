/* How a write passes the row locks of sessions (rowlocks.h). */
#include "base/metrics.h"
#include "base/mutate.h"
#include "cluster/key.h"
#include "cluster/site.h"
#include "storage/txn/rowlocks_int.h"
#include "storage/txn/settle.h"
#include "storage/txn/tablelocks.h"
#include "storage/txn/watch.h"

/* How long CL_PRESENT_UNLOCKED waits for a lock before it passes. */
#define SEARCH_US 20000u
/* A write of so many rows first looks whether its table has any row lock. */
#define BULK_WRITES 256u

/* Whether the proposal's CL_WRITE_LOCKs are those of an index backfill, which
 * checks row versions. The locks on parent keys that are being removed come
 * without such preconditions. */
static bool
checks_versions(const struct cl_propose *m)
{
	for (uint32_t i = 0; i < m->n_conds; i++)
		if (m->conds[i].kind == CL_COND_STAMP)
			return true;
	return false;
}

static bool
keeps_values(const struct cl_write *w, bool backfill)
{
	return w->kind == CL_WRITE_TOUCH || w->kind == CL_WRITE_RESTAMP ||
	       (w->kind == CL_WRITE_LOCK && backfill);
}

/* What is put under a key that is there leaves that as it is; unique values
 * have rows of their own, which are made and deleted. */
static enum cl_row_lock
lock_of(const struct cl_write *w, bool backfill)
{
	return w->kind == CL_WRITE_PUT || keeps_values(w, backfill)
		   ? CL_ROW_NO_KEY_UPDATE
		   : CL_ROW_UPDATE;
}

bool
st_cond_shares_row(const struct cl_cond *c)
{
	return c->kind == CL_COND_PRESENT && c->arg != CL_PRESENT_UNLOCKED;
}

static bool
is_unlocked(const struct cl_cond *c)
{
	return c->kind == CL_COND_PRESENT && !st_cond_shares_row(c);
}

/* The rows that it writes, and the parents of such; with `all`, also those of
 * CL_PRESENT_UNLOCKED. */
static uint32_t
wants_of(const struct cl_propose *m, bool all, struct st_lock_want *wants)
{
	bool backfill = checks_versions(m);
	uint32_t n = 0;

	for (uint32_t i = 0; i < m->n_conds; i++)
		if (st_cond_shares_row(&m->conds[i]) ||
		    (all && is_unlocked(&m->conds[i]))) {
			wants[n].lock = CL_ROW_KEY_SHARE;
			wants[n++].key = m->conds[i].key;
		} else if (m->conds[i].kind == CL_COND_UNSHARED) {
			wants[n].lock = CL_ROW_UPDATE;
			wants[n++].key = m->conds[i].key;
		}
	for (uint32_t i = 0; i < m->n_writes; i++) {
		wants[n].lock = lock_of(&m->writes[i], backfill);
		wants[n++].key = m->writes[i].key;
	}
	return n;
}

/* A unique index's backfill locks the rows of a table that the transaction
 * which creates the index may have locked. That changes no value. */
static bool
only_touches(const struct cl_propose *m, uint32_t table)
{
	bool touches = false, backfill = checks_versions(m);

	for (uint32_t i = 0; i < m->n_writes; i++) {
		if (cl_key_table(m->writes[i].key) != table)
			continue;
		if (!keeps_values(&m->writes[i], backfill))
			return false;
		touches = true;
	}
	return touches;
}

/* The gateway waits for a table lock as it does for a locked row. */
static bool
is_barred(struct st_node *n, struct st_row_pass *p, const struct cl_propose *m)
{
	uint32_t passed = 0;

	for (uint32_t i = 0; i < p->req.n; i++) {
		const struct st_lock_want *w = &p->req.wants[i];

		if (cl_key_table(w->key) == passed ||
		    !st_barriers_block(n, &p->by, w->key, w->lock))
			continue;
		passed = cl_key_table(w->key);
		if (only_touches(m, passed))
			continue;
		p->held = w->key;
		p->needs = w->lock;
		return true;
	}
	return false;
}

static void
passed_ev(struct st_lock_req *req)
{
	cond_signal(&CONTAINER(req, struct st_row_pass, req)->granted);
}

static bool
pass(struct st_node *n, struct arena *a, struct st_row_pass *p,
    const struct cl_propose *m, bool all, uint64_t deadline_us)
{
	struct st_lock_want *wants =
	    NEW_N(a, struct st_lock_want, (size_t)m->n_conds + m->n_writes + 1);
	st_lock_req_init(&p->req, wants, wants_of(m, all, wants));
	cond_init(&p->granted, n->world);
	p->req.by = &p->by;
	p->req.granted = passed_ev;
	if ((st_locks_acquire(&n->rowlocks->locks, &p->req) ||
		!st_rowlocks_wait(
		    n, &p->req, &p->granted, deadline_us, NULL)) &&
	    !is_barred(n, p, m))
		return true;
	for (uint32_t i = p->req.n; i-- > 0;)
		if (p->req.wants[i].blocked) {
			p->held = p->req.wants[i].key;
			p->needs = p->req.wants[i].lock;
		}
	st_locks_release(&n->rowlocks->locks, &p->req);
	return false;
}

/* The holder of a parent may be searching for its children. If it misses one
 * that moves meanwhile, its commit fails. So a move lets a short search end. */
static bool
pass_after_searches(struct st_node *n, struct arena *a, struct st_row_pass *p,
    const struct cl_propose *m, uint64_t deadline_us)
{
	uint64_t until_us = world_mono_us(n->world) + SEARCH_US;
	uint32_t i = 0;

	while (i < m->n_conds && !is_unlocked(&m->conds[i]))
		i++;
	if (i < m->n_conds && until_us < deadline_us &&
	    pass(n, a, p, m, true, until_us))
		return true;
	p->held = STR_NONE;
	return pass(n, a, p, m, false, deadline_us);
}

/* Returns false if the proposal has keys of several tables. */
static bool
has_one_table(const struct cl_propose *m, struct str table)
{
	for (uint32_t i = 0; i < m->n_conds; i++)
		if (!str_has_prefix(m->conds[i].key, table))
			return false;
	for (uint32_t i = 0; i < m->n_writes; i++)
		if (!str_has_prefix(m->writes[i].key, table))
			return false;
	return true;
}

/* A write that meets no lock needs no place in the lock table, because later
 * row locks wait for its key locks. A load always has other locks beside it,
 * such as that of its own schema change. */
static bool
may_meet_locks(
    struct st_node *n, const struct st_row_pass *p, const struct cl_propose *m)
{
	struct st_locks *locks = &n->rowlocks->locks;
	struct st_locked_key found;
	struct str table;

	if (!st_rowlocks_count(n) && !n->rowlocks->n_barriers)
		return false;
	/* Locks from before a demotion must not hold up the replay. */
	if (cl_propose_site_cond(m))
		return false;
	if (m->n_writes < BULK_WRITES || locks->n_wants > m->n_writes ||
	    !list_empty(&locks->sets))
		return true;
	table = str_of(m->writes->key.p, sizeof(uint32_t));
	return !has_one_table(m, table) ||
	       st_barriers_block(n, &p->by, m->writes->key, CL_ROW_UPDATE) ||
	       (st_locks_list(locks, table, &found, 1) &&
		   !mutate("bulk_write_passes_locks"));
}

bool
st_rowlocks_pass(struct st_node *n, struct arena *a, struct st_row_pass *p,
    const struct cl_propose *m, uint64_t deadline_us)
{
	if (may_meet_locks(n, p, m) &&
	    !pass_after_searches(n, a, p, m, deadline_us))
		return false;
	st_watch_mark(n, a, m);
	st_settle_for_write(n, m);
	return true;
}

enum st_row_holders
st_rowlocks_holders(struct st_node *n, struct str key)
{
	struct st_locks *locks = &n->rowlocks->locks;

	if (!st_rowlocks_count(n) ||
	    st_locks_free(locks, NULL, key, CL_ROW_NO_KEY_UPDATE))
		return ST_ROW_FREE;
	for (size_t i = 0; i < ST_HOLDER_LISTS; i++)
		LIST_FOREACH(at, &n->rowlocks->holders[i])
		{
			const struct st_holder *h =
			    LIST_ENTRY(at, struct st_holder, link);

			if (st_holder_implies(
				h, cl_key_table(key), CL_ROW_EXCLUSIVE) &&
			    st_locks_has(
				locks, &h->by, key, CL_ROW_NO_KEY_UPDATE))
				return ST_ROW_WRITER;
		}
	return mutate("locked_rows_unloaded") ? ST_ROW_WRITER : ST_ROW_LOCKERS;
}

bool
st_rowlocks_leave(struct st_node *n, struct st_row_pass *p, bool ended)
{
	struct st_holder *h = ended ? st_holder_find(n, p->by.session) : NULL;
	bool has = false;

	if (!p->req.queued)
		return false;
	st_locks_release(&n->rowlocks->locks, &p->req);
	for (uint32_t i = 0; h && i < p->req.n && !has; i++)
		has = st_locks_has(&n->rowlocks->locks, &h->by,
		    p->req.wants[i].key, CL_ROW_NO_KEY_UPDATE);
	/* Table locks last until UNLOCK: a schema change commits in steps. */
	return has && st_rowlocks_committed(n, p->by.session, h->by.age);
}

void
st_count_lock_wait(const struct st_node *n, const struct st_lock_req *req)
{
	uint32_t last = 0;

	for (uint32_t i = 0; i < req->n; i++) {
		const struct st_lock_want *w = &req->wants[i];
		uint32_t table;
		uint16_t slot;
		struct str pk;

		if (!w->blocked || !cl_key_split(w->key, &table, &slot, &pk) ||
		    table == last)
			continue;
		if (cl_is_referred(n->catalog.snap, table)) {
			metric_inc(M_NODE_FK_WAITS);
			return;
		}
		last = table;
	}
}
