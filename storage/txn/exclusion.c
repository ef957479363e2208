#include "storage/txn/exclusion.h"

#include "base/mutate.h"
#include "cluster/key.h"
#include "cluster/row.h"
#include "expr/exclusion/search.h"
#include "storage/engine/kv.h"
#include "storage/raft/lease.h"
#include "storage/txn/rowlocks_int.h"

/* A search with more seeks does not run on the node's loop. */
#define INLINE_SEEKS  1024u
#define SEEKS_PER_KEY 8u
#define REPLY_BYTES   (512u << 10)
#define LIMIT_MAX     64u

/* ---- the applied entries ---- */

struct lookup {
	struct arena *arena; /* a root */
	const struct cl_propose *m;
	const struct cl_conflicts_get *request; /* NULL: it checks m */
	struct ex_conflict_search search;
	struct kv_cur *cursor;
	bool positioned; /* by the present search */
	struct str value;
	uint64_t seeks_left;
	uint32_t done; /* keys that were searched, or preconditions that hold */
	struct cl_row *rows;
	uint32_t n_rows, cap;
	size_t bytes;
};

/* A search only moves forwards, and often by one entry. */
static bool
seek_stored(void *arg, struct str from, struct str *key)
{
	struct lookup *l = arg;

	if (!l->seeks_left)
		return false;
	l->seeks_left--;
	if (l->positioned && !kv_next(l->cursor, key, &l->value))
		return false;
	if (l->positioned && cl_key_cmp(*key, from) >= 0)
		return true;
	l->positioned = true;
	return kv_seek(l->cursor, from, key, &l->value);
}

static void
add_row(struct lookup *l, struct str key, cl_stamp stamp)
{
	struct buf value;

	buf_init(&value, l->arena);
	buf_varint(&value, l->done);
	buf_varint(&value, stamp);
	l->rows =
	    arena_more(l->arena, l->rows, l->n_rows, &l->cap, sizeof *l->rows);
	l->rows[l->n_rows++] =
	    (struct cl_row){arena_str(l->arena, key), buf_view(&value)};
	l->bytes += key.len + value.len + sizeof *l->rows;
}

/* Returns whether more than c->arg entries conflict with the key. */
static bool
exceeds(struct lookup *l, const struct cl_cond *c)
{
	struct cl_row_head h;
	struct str key;
	uint64_t n = 0;

	l->positioned = false;
	ex_conflict_begin(&l->search, c->key);
	if (l->request)
		ex_conflict_skip(&l->search, l->request->keys[l->done].value);
	while (
	    n <= c->arg && ex_conflict_next(&l->search, seek_stored, l, &key)) {
		kv_need_row(l->cursor->kv, l->value);
		if (!cl_row_head(l->value, &h) || h.flags & CL_ROW_TOMBSTONE)
			continue;
		n++;
		if (l->request)
			add_row(l, key, h.stamp);
	}
	return n > c->arg;
}

static void
lookup_job(struct kv *kv, void *arg)
{
	struct lookup *l = arg;

	l->cursor = kv_open(kv, KV_ROWS);
	l->bytes = l->n_rows = l->done = 0;
	for (; l->done < l->m->n_conds && l->bytes < REPLY_BYTES; l->done++) {
		const struct cl_cond *c = &l->m->conds[l->done];

		if (c->kind == CL_COND_EXCLUDES && exceeds(l, c) && !l->request)
			break;
	}
	kv_close(l->cursor);
}

static bool
run_lookup(struct st_node *n, struct lookup *l)
{
	ex_conflict_init(&l->search, l->arena, CL_KEY_PREFIX);
	l->seeks_left = INLINE_SEEKS;
	if (l->m->n_conds <= INLINE_SEEKS / SEEKS_PER_KEY &&
	    engine_run(n->engine, ENGINE_LANE_ANY, ENGINE_READ, lookup_job,
		l) == ENGINE_OK &&
	    l->seeks_left)
		return true;
	l->seeks_left = UINT64_MAX;
	return engine_run(n->engine, ENGINE_LANE_POOL, ENGINE_READ, lookup_job,
		   l) == ENGINE_OK;
}

bool
st_exclusion_holds(struct st_prop *p)
{
	struct lookup l = {.m = p->m};
	struct st_scratch *s;
	bool holds;

	if (!p->entries || mutate("exclusion_unchecked"))
		return true;
	s = st_scratch_new(p->node, "exclusion");
	l.arena = s->arena;
	p->corrupt |= !run_lookup(p->node, &l);
	holds = !p->corrupt && l.done == p->m->n_conds;
	if (!holds)
		p->out->failed = l.done;
	st_scratch_free(s);
	return holds;
}

/* ---- CONFLICTS_GET ---- */

/* A transaction locks an entry only in order to delete it. */
static void
answer(struct st_prop *p, const struct lookup *l)
{
	struct cl_row *rows = NEW_N(p->arena, struct cl_row, l->n_rows + 1);

	for (uint32_t i = 0; i < l->n_rows; i++) {
		rows[i].key = arena_str(p->arena, l->rows[i].key);
		rows[i].value = arena_str(p->arena, l->rows[i].value);
		if (l->request->mode == CL_CONFLICTS_READ ||
		    st_locks_free(&p->node->rowlocks->locks, &p->rows.by,
			rows[i].key, CL_ROW_SHARE))
			continue;
		p->rows.held = rows[i].key;
		p->rows.needs = CL_ROW_SHARE;
		st_prop_held(p);
		return;
	}
	*p->out = (struct cl_proposed){.outcome = CL_APPLIED,
	    .failed = l->done,
	    .rows = rows,
	    .n_rows = l->n_rows};
}

static enum cl_refusal
search(struct st_prop *p, const struct cl_conflicts_get *m)
{
	struct lookup l = {.m = p->m, .request = m};
	enum st_locked got =
	    st_exclusion_await(p, m->mode != CL_CONFLICTS_READ);
	enum cl_refusal why = CL_REFUSE_LEADER;
	struct st_scratch *s;

	if (got == ST_LOCKS_HELD)
		st_prop_held(p);
	if (got != ST_LOCKS_GRANTED)
		return got == ST_LOCKS_HELD ? CL_REFUSE_NONE : CL_REFUSE_BUSY;
	if (m->mode == CL_CONFLICTS_CLAIM)
		st_exclusion_claim(p->group, m);
	s = st_scratch_new(p->node, "conflicts");
	l.arena = s->arena;
	if (run_lookup(p->node, &l) &&
	    st_group_confirm(p->group, &p->ballot, p->deadline_us))
		why = st_prop_owns(p);
	if (!why)
		answer(p, &l);
	st_scratch_free(s);
	return why;
}

struct err *
st_conflicts_serve(struct st_node *n, struct arena *a,
    const struct cl_conflicts_get *m, uint64_t catalog, uint64_t deadline_us,
    struct cl_proposed *out)
{
	struct cl_propose as = {.placement = m->placement,
	    .slot = m->slot,
	    .epoch = m->epoch,
	    .session = m->session,
	    .send = 1,
	    .conds = NEW_N(a, struct cl_cond, m->n_keys + 1),
	    .n_conds = m->n_keys};
	struct st_prop p = {.node = n,
	    .arena = a,
	    .m = &as,
	    .out = out,
	    .deadline_us = deadline_us,
	    .rows.by.age = m->age};
	enum cl_refusal why;

	memset(out, 0, sizeof *out);
	if (!m->n_keys || !m->limit || m->limit > LIMIT_MAX ||
	    m->mode > (m->age ? CL_CONFLICTS_CLAIM : CL_CONFLICTS_WAIT))
		return ERR(a, ERRCODE_PROTOCOL_VIOLATION,
		    "malformed search for conflicts");
	for (uint32_t i = 0; i < m->n_keys; i++)
		as.conds[i] = (struct cl_cond){
		    CL_COND_EXCLUDES, m->keys[i].key, m->limit - 1};
	TRY(st_prop_message(a, &as));
	memcpy(p.rows.by.session, m->session.p, sizeof p.rows.by.session);
	if (!st_prop_open(&p, catalog))
		return NULL;
	why = st_prop_owns(&p);
	if (!why)
		why = search(&p, m);
	if (why)
		st_prop_refuse(&p, why);
	return NULL;
}
