/* Commits the entries of a batch in one transaction. If a row is in the way,
 * the rows before it are committed first, and then that row is tried alone. */
#include <stdlib.h>

#include "base/map.h"
#include "base/mutate.h"
#include "cluster/row.h"
#include "storage/index/unique_int.h"
#include "storage/runtime/clock.h"
#include "storage/txn/coordinate.h"
#include "storage/txn/propose.h"
#include "storage/txn/rowlocks.h"

#define DEADLINE_MS 10000u

enum purpose {
	CLAIM,
	CONFIRM, /* changes nothing: are both rows there, at one time? */
	PEEK     /* the same, without the row: who has its value? */
};

/* What one transaction is about: the first rows that are left. */
struct asking {
	struct st_claims *c;
	struct st_claim **of;
	uint32_t n;
	enum purpose to;
	struct cl_commit m;
};

/* ---- the message ---- */

static void
add_cond(
    struct cl_commit *m, enum cl_cond_kind kind, struct str key, uint64_t arg)
{
	m->conds[m->n_conds++] = (struct cl_cond){(uint8_t)kind, key, arg};
	m->parts[m->n_parts - 1].conds++;
}

static void
add_write(struct cl_commit *m, enum cl_write_kind kind, struct str key,
    struct str value)
{
	m->writes[m->n_writes++] = (struct cl_write){(uint8_t)kind, key, value};
	m->parts[m->n_parts - 1].writes++;
}

static void
add_entry(struct asking *x, const struct st_claim *k)
{
	if (x->to == CONFIRM) {
		add_cond(&x->m, CL_COND_STAMP, k->entry_key, k->taken);
		return;
	}
	if (!mutate("unique_claim_unconditioned"))
		add_cond(&x->m, CL_COND_ABSENT, k->entry_key, 0);
	if (x->to == CLAIM)
		add_write(&x->m, CL_WRITE_PUT, k->entry_key, k->entry);
}

/* Adds the rows of one shard, which start at of[first]. They are conditional on
 * the table's present version, because a newer one may have other columns. */
static void
add_rows(struct asking *x, uint32_t first)
{
	const struct cl_table *t = x->c->table;
	uint16_t slot = x->of[first]->row_slot;
	/* Gateways of earlier levels set no guards. They notice the entry only
	 * by a new version of the row. */
	bool touch = !cl_has_level(x->c->catalog, CL_FEATURE_ONLINE_DDL) ||
		     mutate("unique_rows_touched");
	struct buf id;

	buf_init(&id, x->c->arena);
	buf_be32(&id, t->id);
	add_cond(&x->m, CL_COND_SCHEMA, buf_view(&id), t->version);
	for (uint32_t i = first;
	     i < x->n && x->of[i]->row_slot == slot && x->to != PEEK; i++) {
		const struct st_claim *k = x->of[i];

		add_cond(&x->m, CL_COND_STAMP, k->key, k->stamp);
		if (x->to == CLAIM)
			add_write(&x->m, touch ? CL_WRITE_TOUCH : CL_WRITE_LOCK,
			    k->key, STR_NONE);
	}
}

/* The first claim whose row, and whose entry, is in a shard. Claims are counted
 * from 1 here; 0 means none. */
struct shard {
	uint32_t row, entry;
};

static int
by_entry_key(const void *left, const void *right)
{
	const struct st_claim *const *x = left, *const *y = right;

	return cl_key_cmp((*x)->entry_key, (*y)->entry_key);
}

/* The engine checks and inserts keys faster in their order. */
static struct st_claim **
sorted_entries(const struct asking *x)
{
	size_t size = sizeof(struct st_claim *);
	struct st_claim **all = arena_dup(x->c->arena, x->of, x->n * size);

	qsort(all, x->n, size, by_entry_key);
	return all;
}

/* The group of the first row is the coordinator: this node leads it. */
static void
make_message(struct asking *x)
{
	struct arena *a = x->c->arena;
	const struct cl_placement *p = x->c->placement;
	struct shard *shards = NEW_N(a, struct shard, p->n_slots);
	uint32_t *next_entry = NEW_N(a, uint32_t, x->n + 1);
	struct st_claim **entries = sorted_entries(x);
	struct cl_commit *m = &x->m;

	for (uint32_t i = x->n; i > 0; i--) {
		const struct st_claim *k = entries[i - 1];

		shards[x->of[i - 1]->row_slot].row = i;
		next_entry[i] = shards[k->slot].entry;
		shards[k->slot].entry = i;
	}
	m->parts = NEW_N(a, struct cl_part_head, p->n_slots);
	m->conds = NEW_N(a, struct cl_cond, 2 * x->n + p->n_slots);
	m->writes = NEW_N(a, struct cl_write, 2 * x->n);
	for (uint32_t i = 0; i < p->n_slots; i++) {
		uint16_t slot =
		    (uint16_t)((x->of[0]->row_slot + i) % p->n_slots);
		const struct shard *s = &shards[slot];

		if (!s->row && !s->entry)
			continue;
		m->parts[m->n_parts++] =
		    (struct cl_part_head){.placement = p->id,
			.slot = slot,
			.epoch = p->slots[slot].epoch};
		if (s->row)
			add_rows(x, s->row - 1);
		for (uint32_t e = s->entry; e; e = next_entry[e])
			add_entry(x, entries[e - 1]);
	}
}

static enum cl_outcome
ask(struct asking *x, struct cl_proposed *out)
{
	struct st_claims *c = x->c;
	struct st_node *n = c->node;

	make_message(x);
	x->m.session = str_of(c->session, 16);
	x->m.sequence = x->m.answered = ++*c->sequence;
	x->m.send = 1;
	x->m.deadline = st_propose_deadline(n, DEADLINE_MS);
	if (st_commit(n, c->arena, &x->m, cl_catalog_version(c->catalog), out))
		return CL_REFUSED;
	return (enum cl_outcome)out->outcome;
}

/* ---- what the answer says ---- */

/* Marks the claims as done whose entries the answer shows, and returns whether
 * there are any. *obstacle becomes the position of the first claim that the
 * answer names, or x->n. */
static bool
look(struct asking *x, const struct cl_proposed *out, uint32_t *obstacle)
{
	struct map *rows = map_new(x->c->arena);
	bool some = false;

	for (uint32_t r = 0; r < out->n_rows; r++)
		map_put(rows, out->rows[r].key, &out->rows[r]);
	*obstacle = x->n;
	for (uint32_t i = x->n; i-- > 0;) {
		struct st_claim *k = x->of[i];
		const struct cl_row *entry = map_get(rows, k->entry_key);
		struct cl_row_head h;

		if (entry || map_get(rows, k->key))
			*obstacle = i;
		if (out->outcome != CL_FALSE || !entry ||
		    !cl_row_head(entry->value, &h))
			continue;
		k->done = st_claim_owns(x->c, k, entry->value);
		k->taken = h.stamp;
		some |= k->done;
	}
	return some;
}

/* Did both rows have it at one time? One that gave it up meanwhile does no
 * harm.
 */
static enum st_claimed
confirm(struct st_claims *c, struct st_claim *k)
{
	struct asking x = {.c = c, .of = &k, .n = 1, .to = CONFIRM};
	struct cl_proposed out;

	switch (ask(&x, &out)) {
	case CL_APPLIED:
		return ST_CLAIM_TAKEN;
	case CL_FALSE:
		return ST_CLAIM_AGAIN;
	default:
		return ST_CLAIM_LATER;
	}
}

static void
take_left(struct asking *x, uint32_t most)
{
	struct st_claims *c = x->c;

	x->of = NEW_N(c->arena, struct st_claim *, c->n + 1);
	for (uint32_t i = 0; i < c->n && x->n < most; i++)
		if (!c->list[i].done)
			x->of[x->n++] = &c->list[i];
}

/* A row that is locked or changed all the time is never had as it was read. But
 * sooner or later one of its writers gives it its entry. */
static void
peek_first(struct st_claims *c)
{
	struct asking x = {.c = c, .to = PEEK};
	struct cl_proposed out;
	uint32_t obstacle;

	take_left(&x, 1);
	if (x.n && ask(&x, &out) == CL_FALSE)
		(void)look(&x, &out, &obstacle);
}

/* Whether a duplicate is reported without a wait for the row's locks. */
static bool
passes_locks(const struct st_claims *c, const struct st_claim *k)
{
	return st_claims_pass_locks(c) ||
	       (c->loads &&
		   st_rowlocks_holders(c->node, k->key) == ST_ROW_LOCKERS);
}

enum st_claimed
st_claim_all(struct st_claims *c)
{
	uint32_t most = c->n, obstacle;
	bool looked_up = c->resumed;

	if (c->resumed)
		c->resumed = st_claims_lookup(c);
	if (c->loads && c->sorted)
		st_claims_load(c);
	if (c->again)
		peek_first(c);
	for (;;) {
		struct asking x = {.c = c};
		struct cl_proposed out = {0};
		enum cl_outcome outcome;

		take_left(&x, most);
		if (!x.n)
			return ST_CLAIMED;
		if (x.of[0]->taken && passes_locks(c, x.of[0]))
			return confirm(c, x.of[0]);
		c->locked = true;
		outcome = ask(&x, &out);
		if (outcome == CL_APPLIED) {
			for (uint32_t i = 0; i < x.n; i++)
				x.of[i]->done = true;
			most = most < c->n / 2 ? 2 * most : c->n;
			continue;
		}
		if (outcome != CL_FALSE &&
		    (out.reason != CL_REFUSE_LOCKED || x.n == 1))
			return ST_CLAIM_LATER;
		if (look(&x, &out, &obstacle)) {
			if (!looked_up)
				c->resumed = st_claims_lookup(c);
			looked_up = true;
		} else if (x.n == 1) {
			return x.of[0]->taken ? confirm(c, x.of[0])
					      : ST_CLAIM_AGAIN;
		} else {
			most = obstacle == x.n ? x.n / 2
			       : obstacle      ? obstacle
					       : 1;
		}
	}
}
