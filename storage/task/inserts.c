#include "storage/task/inserts.h"

#include <stdlib.h>

#include "cluster/row.h"
#include "cluster/shards.h"
#include "expr/table.h"
#include "storage/runtime/yield.h"
#include "storage/txn/propose.h"
#include "storage/txn/reach.h"

/* Of the keys and values in one proposal, which its group applies at once. */
#define PROPOSAL_BYTES (1u << 20)
#define PROPOSAL_ROWS  8192u
#define YIELDING_ROWS  1024u /* if clients are active */
#define IN_FLIGHT_MAX  16u

struct writing {
	const struct st_inserts *inserts;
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
	    .after = x->as_of};
	struct buf id;

	st_propose_own(w->node, a, &m);
	buf_init(&id, a);
	buf_be32(&id, x->table);
	m.conds[m.n_conds++] =
	    (struct cl_cond){CL_COND_SCHEMA, buf_view(&id), x->version};
	for (uint32_t i = 0; i < n; i++) {
		m.conds[m.n_conds++] =
		    (struct cl_cond){(uint8_t)x->cond, run[i]->key, x->as_of};
		m.writes[m.n_writes++] =
		    (struct cl_write){CL_WRITE_PUT, run[i]->key, run[i]->value};
	}
	return m;
}

static enum st_insert_outcome
compare(struct str value, struct str there)
{
	return there.len == value.len && str_eq(str_skip(there, CL_ROW_HEADER),
					     str_skip(value, CL_ROW_HEADER))
		   ? ST_INSERT_EQUAL
		   : ST_INSERT_TAKEN;
}

/* Proposes inserts of one group, and returns how many are left. A false answer
 * names some of the keys that are taken. */
static uint32_t
propose(struct writing *w, struct arena *a, struct st_insert **run, uint32_t n)
{
	struct cl_propose m = proposal_of(w, a, run, n);
	const struct cl_proposed *answer = NULL;
	uint32_t named = 0, left = 0;
	struct st_reached got;

	if (st_reach(w->node, a, (struct st_gid){m.placement, m.slot, m.epoch},
		CL_MSG_PROPOSE, &m, st_mono_of(w->node, m.deadline), &got) &&
	    got.kind == CL_MSG_PROPOSED)
		answer = got.msg;
	for (uint32_t i = 0; answer && i < n; i++)
		if (answer->outcome == CL_APPLIED)
			run[i]->outcome = ST_INSERT_WRITTEN;
		else if (answer->outcome == CL_FALSE &&
			 named < answer->n_rows &&
			 str_eq(answer->rows[named].key, run[i]->key))
			run[i]->outcome =
			    compare(run[i]->value, answer->rows[named++].value);
		else
			run[left++] = run[i];
	if (answer && left < n)
		return left;
	w->error = answer && answer->reason == CL_REFUSE_FULL
		       ? ERR(w->arena, ERRCODE_DISK_FULL,
			     "a storage node has no disk space for the copy of "
			     "the table")
		       : unavailable(w->arena);
	return 0;
}

static void
writer(void *arg)
{
	struct writing *w = arg;

	while (w->taken < w->n && !w->error) {
		struct arena *a = arena_new(w->arena, "proposal");
		struct st_insert **run = &w->sorted[w->taken];
		uint32_t most =
		    st_yield_is_wanted(w->node) ? YIELDING_ROWS : PROPOSAL_ROWS;
		size_t bytes = 0;
		uint32_t n = 0;

		for (; w->taken < w->n && n < most &&
		       run[n]->group == run[0]->group;
		     w->taken++, n++) {
			bytes += 2 * run[n]->key.len + run[n]->value.len;
			if (n && bytes > PROPOSAL_BYTES)
				break;
		}
		while (n) {
			n = propose(w, a, run, n);
			arena_reset(a);
		}
		arena_free(a);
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
st_inserts_write(struct st_inserts *x)
{
	struct writing w = {x, x->page->node, x->page->arena,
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
