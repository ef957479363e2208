/* Loads the sorted entries of a batch, with one proposal for each shard and no
 * lock on a table row.
 *
 * A row may have lost its value since it was read. Its writer has then left a
 * tombstone or another row's entry under the entry's key, or is prepared and
 * has that key locked. So it is enough that each key is vacant as of the read
 * (CL_COND_VACANT). That also makes a late or repeated proposal harmless. */
#include "base/mutate.h"
#include "cluster/pending.h"
#include "storage/index/unique_int.h"
#include "storage/txn/propose.h"
#include "storage/txn/reach.h"
#include "storage/txn/rowlocks.h"

#define DEADLINE_MS 3000u
/* Each attempt leaves out the keys that stopped the one before. */
#define ATTEMPTS_MAX  4u
#define IN_FLIGHT_MAX 32u

struct loading {
	struct st_claims *c;
	uint32_t next; /* in c->sorted: the first claim of the next shard */
	uint32_t fibers;
	struct cond ended;
};

/* The claims of one shard that are yet to be loaded, in key order. */
struct run {
	uint16_t slot;
	struct st_claim **of;
	uint32_t n;
};

/* A row that a writer has locked is about to change, so it is left to a
 * transaction that waits for the lock. The writers of an entry table set no
 * guards that a load could break. */
static struct run
next_run(struct loading *l)
{
	struct st_claims *c = l->c;
	struct run r = {c->sorted[l->next]->slot, &c->sorted[l->next], 0};
	bool all = c->def->ordered || st_claims_pass_locks(c);

	for (; l->next < c->n && c->sorted[l->next]->slot == r.slot; l->next++)
		if (!c->sorted[l->next]->done &&
		    (all || st_rowlocks_holders(c->node,
				c->sorted[l->next]->key) != ST_ROW_WRITER))
			r.of[r.n++] = c->sorted[l->next];
	return r;
}

/* The entries are stamped above their rows, so a snapshot with an entry has its
 * row. */
static struct cl_propose
proposal_of(struct st_claims *c, const struct run *r)
{
	struct cl_propose m = {.placement = c->placement->id,
	    .slot = r->slot,
	    .epoch = c->placement->slots[r->slot].epoch,
	    .session = str_of(c->session, 16),
	    .send = 1,
	    .deadline = st_propose_deadline(c->node, DEADLINE_MS),
	    .conds = NEW_N(c->arena, struct cl_cond, r->n + 1),
	    .writes = NEW_N(c->arena, struct cl_write, r->n)};
	struct buf id;

	m.sequence = m.answered = ++*c->sequence;
	buf_init(&id, c->arena);
	buf_be32(&id, c->table->id);
	m.conds[m.n_conds++] =
	    (struct cl_cond){CL_COND_SCHEMA, buf_view(&id), c->table->version};
	for (uint32_t i = 0; i < r->n; i++) {
		const struct st_claim *k = r->of[i];

		if (!mutate("unique_claim_unconditioned"))
			m.conds[m.n_conds++] = (struct cl_cond){
			    CL_COND_VACANT, k->entry_key, c->as_of};
		m.writes[m.n_writes++] =
		    (struct cl_write){CL_WRITE_PUT, k->entry_key, k->entry};
		if (k->stamp > m.after)
			m.after = k->stamp;
	}
	return m;
}

/* Removes the claims whose keys the answer names: they are locked or not
 * vacant. Returns whether there were any. */
static bool
leave_out(struct st_claims *c, struct run *r, const struct cl_proposed *answer)
{
	uint32_t named = 0, left = 0;

	for (uint32_t i = 0; i < r->n; i++) {
		struct st_claim *k = r->of[i];

		if (named < answer->n_rows &&
		    str_eq(answer->rows[named].key, k->entry_key))
			(void)st_claim_found(c, k, answer->rows[named++].value);
		else
			r->of[left++] = k;
	}
	r->n = left;
	return named > 0;
}

static void
load_run(struct st_claims *c, struct run r)
{
	for (uint32_t i = 0; i < ATTEMPTS_MAX && r.n; i++) {
		struct cl_propose m = proposal_of(c, &r);
		struct st_gid gid = {m.placement, m.slot, m.epoch};
		const struct cl_proposed *answer;
		struct st_reached got;

		if (!st_reach(c->node, c->arena, gid, CL_MSG_PROPOSE, &m,
			st_mono_of(c->node, m.deadline), &got) ||
		    got.kind != CL_MSG_PROPOSED)
			break;
		answer = got.msg;
		while (answer->outcome == CL_APPLIED && r.n)
			r.of[--r.n]->done = true;
		if (!leave_out(c, &r, answer))
			break;
	}
	while (r.n)
		r.of[--r.n]->unanswered = true;
}

bool
st_claims_pass_locks(const struct st_claims *c)
{
	struct cl_hold h;

	return cl_hold_read(
		   c->arena, cl_find(c->catalog, CL_HOLD, c->table->id), &h) &&
	       h.lockable && !h.exposed && !h.passive &&
	       !mutate("locked_rows_unloaded");
}

static void
loader(void *arg)
{
	struct loading *l = arg;

	while (l->next < l->c->n)
		load_run(l->c, next_run(l));
	if (--l->fibers == 0)
		cond_signal(&l->ended);
}

void
st_claims_load(struct st_claims *c)
{
	struct loading l = {.c = c};
	uint32_t shards = 0;

	for (uint32_t i = 0; i < c->n && shards < IN_FLIGHT_MAX; i++)
		shards += !i || c->sorted[i]->slot != c->sorted[i - 1]->slot;
	cond_init(&l.ended, c->node->world);
	for (l.fibers = shards; shards > 0; shards--)
		fiber_spawn(
		    c->node->world, "load", FIBER_STACK_NODE, loader, &l);
	while (l.fibers)
		cond_wait_hard(&l.ended);
	c->sorted = NULL; /* the runs have reused it */
}
