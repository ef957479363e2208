#include "storage/txn/inserts.h"

#include <stdlib.h>

#include "cluster/row.h"
#include "cluster/shards.h"
#include "cluster/write_block.h"
#include "expr/table.h"
#include "storage/runtime/yield.h"
#include "storage/txn/propose.h"
#include "storage/txn/reach.h"

/* Of the keys and values in one proposal, which its group applies at once. */
#define PROPOSAL_BYTES (1u << 20)
#define PROPOSAL_ROWS  8192u
#define YIELDING_ROWS  1024u /* if clients are active */
#define IN_FLIGHT_MAX  32u
/* For shared keys. Each attempt leaves out those that stopped the one before.
 */
#define SHARED_ATTEMPTS    4u
#define SHARED_DEADLINE_MS 3000u

struct writing {
	struct st_inserts *inserts;
	struct st_node *node;
	struct arena *arena;
	struct st_insert **sorted;
	uint32_t n, taken, fibers;
	struct cond ended;
	struct err *error;
};

struct st_insert *
st_inserts_add(struct st_inserts *x, const struct cl_table *t, struct str pk,
    struct str value)
{
	uint32_t slots = cl_catalog_cluster(x->catalog)->slots;
	uint16_t slot = ex_table_key_slot(t, x->placement, slots, pk);
	uint8_t *key = arena_alloc_raw(x->arena, CL_KEY_PREFIX + pk.len);
	const uint8_t prefix[CL_KEY_PREFIX] = {(uint8_t)(t->id >> 24),
	    (uint8_t)(t->id >> 16), (uint8_t)(t->id >> 8), (uint8_t)t->id,
	    (uint8_t)(slot >> 8), (uint8_t)slot};
	struct str whole = str_of(key, CL_KEY_PREFIX + pk.len);

	memcpy(key, prefix, sizeof prefix);
	if (pk.len)
		memcpy(key + sizeof prefix, pk.p, pk.len);
	x->list = arena_more(x->arena, x->list, x->n, &x->cap, sizeof *x->list);
	x->list[x->n] = (struct st_insert){.key = whole,
	    .value = value,
	    .group = cl_key_group(x->catalog, x->placement, whole)};
	return &x->list[x->n++];
}

static struct err *
unavailable(struct arena *a)
{
	return ERR(a, ERRCODE_CANNOT_CONNECT_NOW,
	    "a shard of the new table did not take the copied rows");
}

static struct cl_propose
proposal_of(const struct writing *w, struct arena *a, struct st_insert **run,
    uint32_t n)
{
	const struct st_inserts *x = w->inserts;
	struct cl_propose m = {.placement = x->placement->id,
	    .slot = run[0]->group,
	    .epoch = x->placement->slots[run[0]->group].epoch,
	    .conds = NEW_N(a, struct cl_cond, n + 1),
	    .writes = NEW_N(a, struct cl_write, n),
	    .after = x->after};
	struct buf id;

	st_propose_own(w->node, a, &m);
	if (x->shared)
		m.deadline = st_propose_deadline(w->node, SHARED_DEADLINE_MS);
	buf_init(&id, a);
	buf_be32(&id, x->table);
	m.conds[m.n_conds++] =
	    (struct cl_cond){CL_COND_SCHEMA, buf_view(&id), x->version};
	for (uint32_t i = 0; i < n; i++) {
		if (x->cond)
			m.conds[m.n_conds++] = (struct cl_cond){
			    (uint8_t)x->cond, run[i]->key, x->as_of};
		m.writes[m.n_writes++] =
		    (struct cl_write){CL_WRITE_PUT, run[i]->key, run[i]->value};
	}
	return m;
}

struct compression {
	struct arena *arena; /* a root */
	struct cl_write_set set;
};

static void
compress_job(struct kv *kv, void *arg)
{
	struct compression *c = arg;

	(void)kv;
	(void)cl_block_make(c->arena, &c->set);
}

/* On an engine thread, because the loop serves Raft. */
static void
compress(const struct writing *w, struct arena *root, struct cl_propose *m)
{
	struct compression c = {root, CL_WRITE_SET(m)};

	if (m->n_writes < cl_block_writes_min ||
	    !cl_has_level(w->inserts->catalog, CL_FEATURE_WRITE_BLOCKS))
		return;
	engine_run(
	    w->node->engine, ENGINE_LANE_POOL, ENGINE_READ, compress_job, &c);
	CL_SET_WRITES(m, c.set);
}

static void
note_taken(struct st_inserts *x, struct st_insert *insert, struct str there)
{
	struct str value = insert->value;

	insert->found = arena_str(x->arena, there);
	insert->outcome =
	    there.len == value.len && str_eq(str_skip(there, CL_ROW_HEADER),
					  str_skip(value, CL_ROW_HEADER))
		? ST_INSERT_EQUAL
		: ST_INSERT_TAKEN;
}

/* Keeps the inserts that the answer has not decided, and returns their number.
 * An answer names some of the keys that are taken or locked. */
static uint32_t
take_answer(struct st_inserts *x, const struct cl_proposed *answer,
    struct st_insert **run, uint32_t n)
{
	uint32_t n_named =
	    answer->outcome == CL_FALSE || x->shared ? answer->n_rows : 0;
	uint32_t named = 0, left = 0;

	for (uint32_t i = 0; i < n; i++)
		if (answer->outcome == CL_APPLIED)
			run[i]->outcome = ST_INSERT_WRITTEN;
		else if (named < n_named &&
			 str_eq(answer->rows[named].key, run[i]->key))
			note_taken(x, run[i], answer->rows[named++].value);
		else
			run[left++] = run[i];
	return left;
}

/* Proposes inserts of one group, and updates *n to those that are left. */
static struct err *
propose(struct writing *w, struct st_insert **run, uint32_t *n)
{
	struct st_scratch *s = st_scratch_new(w->node, "proposal");
	struct cl_propose m = proposal_of(w, s->arena, run, *n);
	const struct cl_proposed *answer;
	struct st_reached got;
	uint32_t before = *n;
	bool full = false;

	compress(w, s->arena, &m);
	if (st_reach(w->node, s->arena,
		(struct st_gid){m.placement, m.slot, m.epoch}, CL_MSG_PROPOSE,
		&m, st_mono_of(w->node, m.deadline), &got) &&
	    got.kind == CL_MSG_PROPOSED) {
		answer = got.msg;
		full = answer->reason == CL_REFUSE_FULL;
		*n = take_answer(w->inserts, answer, run, before);
	}
	st_scratch_free(s);
	if (*n < before)
		return NULL;
	return full ? ERR(w->arena, ERRCODE_DISK_FULL,
			  "a storage node has no disk space for the copy of "
			  "the table")
		    : unavailable(w->arena);
}

/* How many of the first `n` inserts the next proposal takes. */
static uint32_t
proposal_length(const struct writing *w, struct st_insert **run, uint32_t n)
{
	uint32_t most =
	    st_yield_is_wanted(w->node) ? YIELDING_ROWS : PROPOSAL_ROWS;
	size_t bytes = 0;
	uint32_t i;

	for (i = 0; i < n && i < most; i++) {
		bytes += 2 * run[i]->key.len + run[i]->value.len;
		if (i && bytes > PROPOSAL_BYTES)
			break;
	}
	return i;
}

static bool
is_stopped(const struct writing *w)
{
	return w->error && !w->inserts->shared;
}

static struct err *
write_group(struct writing *w, struct st_insert **run, uint32_t n)
{
	for (uint32_t at = 0; at < n && !is_stopped(w);) {
		uint32_t length = proposal_length(w, run + at, n - at);

		for (uint32_t left = length, attempts = 0; left; attempts++) {
			if (w->inserts->shared && attempts == SHARED_ATTEMPTS)
				return unavailable(w->arena);
			TRY(propose(w, run + at, &left));
		}
		at += length;
	}
	return NULL;
}

static void
writer(void *arg)
{
	struct writing *w = arg;

	while (w->taken < w->n && !is_stopped(w)) {
		struct st_insert **run = &w->sorted[w->taken];
		struct err *e;
		uint32_t n = 0;

		for (; w->taken < w->n && run[n]->group == run[0]->group;
		     w->taken++)
			n++;
		e = write_group(w, run, n);
		if (e)
			w->error = e;
	}
	if (--w->fibers == 0)
		cond_signal(&w->ended);
}

/* Equal keys stay in the order of their inserts. */
static int
by_group_and_key(const void *left, const void *right)
{
	const struct st_insert *x = *(struct st_insert *const *)left;
	const struct st_insert *y = *(struct st_insert *const *)right;
	int order = x->group != y->group ? x->group - y->group
					 : cl_key_cmp(x->key, y->key);

	return order ? order : (x > y) - (x < y);
}

/* Sorts the pending inserts, and leaves out duplicates. */
static void
sort_pending(struct writing *w)
{
	const struct st_inserts *x = w->inserts;
	struct st_insert **all = w->sorted;
	bool in_order = true;
	uint32_t n = 0;

	for (uint32_t i = 0; i < x->n; i++) {
		if (x->list[i].outcome != ST_INSERT_PENDING)
			continue;
		all[n++] = &x->list[i];
		in_order &=
		    n == 1 || by_group_and_key(&all[n - 2], &all[n - 1]) < 0;
	}
	if (!in_order)
		qsort(all, n, sizeof(struct st_insert *), by_group_and_key);
	for (uint32_t i = 0; i < n; i++)
		if (w->n && str_eq(all[i]->key, all[w->n - 1]->key))
			all[i]->outcome = ST_INSERT_TAKEN;
		else
			all[w->n++] = all[i];
}

struct err *
st_inserts_write(struct st_inserts *x, struct arena *a)
{
	struct writing w = {x, x->node, a,
	    NEW_N(x->arena, struct st_insert *, x->n + 1), .error = NULL};
	uint32_t groups = 0;

	sort_pending(&w);
	for (uint32_t i = 0; i < w.n; i++) {
		if (w.sorted[i]->group >= x->placement->n_slots)
			return unavailable(w.arena);
		groups += !i || w.sorted[i]->group != w.sorted[i - 1]->group;
	}
	cond_init(&w.ended, w.node->world);
	w.fibers = groups < IN_FLIGHT_MAX ? groups : IN_FLIGHT_MAX;
	for (uint32_t i = w.fibers; i > 0; i--)
		fiber_spawn(
		    w.node->world, "inserts", FIBER_STACK_NODE, writer, &w);
	while (w.fibers)
		cond_wait_hard(&w.ended);
	return w.error;
}
