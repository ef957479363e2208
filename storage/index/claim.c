/* Values of rows, claimed: one transaction for a batch, and for less and less
 * of it when that finds one that is taken. */
#include "base/mutate.h"
#include "cluster/row.h"
#include "expr/table.h"
#include "storage/index/unique_int.h"
#include "storage/runtime/clock.h"
#include "storage/txn/coordinate.h"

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
begin_part(struct asking *x, uint16_t slot)
{
	const struct cl_placement *p =
	    cl_catalog_placement(x->c->catalog, x->c->gid.placement);

	x->m.parts[x->m.n_parts++] = (struct cl_part_head){
	    .placement = p->id, .slot = slot, .epoch = p->slots[slot].epoch};
}

/* The entries that lie in the slot of the part that was begun. */
static void
add_entries(struct asking *x, uint16_t slot)
{
	for (uint32_t i = 0; i < x->n; i++) {
		const struct st_claim *k = x->of[i];

		if (k->slot != slot)
			continue;
		if (x->to == CONFIRM) {
			add_cond(&x->m, CL_COND_STAMP, k->entry_key, k->taken);
			continue;
		}
		if (!mutate("unique_claim_unconditioned"))
			add_cond(&x->m, CL_COND_ABSENT, k->entry_key, 0);
		if (x->to == CLAIM)
			add_write(&x->m, CL_WRITE_PUT, k->entry_key, k->entry);
	}
}

/* By the present version of the table: a newer one may have other columns. */
static void
add_rows(struct asking *x)
{
	const struct cl_table *t = x->c->table;
	struct buf id;

	buf_init(&id, x->c->arena);
	buf_be32(&id, t->id);
	begin_part(x, x->c->gid.slot);
	add_cond(&x->m, CL_COND_SCHEMA, buf_view(&id), t->version);
	for (uint32_t i = 0; i < x->n && x->to != PEEK; i++) {
		const struct st_claim *k = x->of[i];

		add_cond(&x->m, CL_COND_STAMP, k->key, k->stamp);
		if (x->to == CLAIM && !mutate("unique_untouched"))
			add_write(&x->m, CL_WRITE_TOUCH, k->key, STR_NONE);
	}
}

static bool
has_part(const struct cl_commit *m, uint16_t slot)
{
	for (uint32_t i = 0; i < m->n_parts; i++)
		if (m->parts[i].slot == slot)
			return true;
	return false;
}

/* The group of the rows decides: it is led here. */
static void
make_message(struct asking *x)
{
	struct arena *a = x->c->arena;
	struct cl_commit *m = &x->m;

	m->parts = NEW_N(a, struct cl_part_head, x->n + 1);
	m->conds = NEW_N(a, struct cl_cond, 2 * x->n + 1);
	m->writes = NEW_N(a, struct cl_write, 2 * x->n);
	add_rows(x);
	add_entries(x, x->c->gid.slot);
	for (uint32_t i = 0; i < x->n; i++) {
		if (has_part(m, x->of[i]->slot))
			continue;
		begin_part(x, x->of[i]->slot);
		add_entries(x, x->of[i]->slot);
	}
}

static enum cl_outcome
ask(struct asking *x, struct cl_proposed *out)
{
	struct st_claims *c = x->c;
	struct st_node *n = c->node;

	make_message(x);
	x->m.session = str_of(c->session, sizeof c->session);
	x->m.sequence = x->m.answered = ++*c->sequence;
	x->m.send = 1;
	x->m.deadline = st_now(n) + CL_STAMP_OF_MS(DEADLINE_MS);
	if (st_commit(n, c->arena, &x->m, cl_catalog_version(c->catalog), out))
		return CL_REFUSED;
	return (enum cl_outcome)out->outcome;
}

/* ---- what the answer says ---- */

/* Who has the value, by the row of its entry. */
static bool
is_mine(struct st_claims *c, const struct st_claim *k, struct str entry)
{
	const struct cl_table *t = c->def->entries;
	uint32_t last = t->n_columns;
	struct val owner;

	return !ex_table_read(c->arena, t,
		   str_skip(k->entry_key, CL_KEY_PREFIX), entry, &last, 1,
		   &owner) &&
	       !owner.null && str_eq(owner.u.s, k->pk);
}

/* Entries that were there already: true when some are those that were to be. */
static bool
look(struct asking *x, const struct cl_proposed *out)
{
	bool some = false;

	for (uint32_t r = 0; r < out->n_rows; r++)
		for (uint32_t i = 0; i < x->n; i++) {
			struct st_claim *k = x->of[i];
			struct cl_row_head h;

			if (!str_eq(k->entry_key, out->rows[r].key) ||
			    !cl_row_head(out->rows[r].value, &h))
				continue;
			k->done = is_mine(x->c, k, out->rows[r].value);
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
 * its writers have given it its entry. */
static void
peek_first(struct st_claims *c)
{
	struct asking x = {.c = c, .to = PEEK};
	struct cl_proposed out;

	take_left(&x, 1);
	if (ask(&x, &out) == CL_FALSE)
		(void)look(&x, &out);
}

/* Which row it is that stands in the way is found by halving. */
enum st_claimed
st_claim_all(struct st_claims *c)
{
	uint32_t most = c->n;

	if (c->again)
		peek_first(c);
	for (;;) {
		struct asking x = {.c = c};
		struct cl_proposed out = {0};

		take_left(&x, most);
		if (!x.n)
			return ST_CLAIMED;
		switch (ask(&x, &out)) {
		case CL_APPLIED:
			for (uint32_t i = 0; i < x.n; i++)
				x.of[i]->done = true;
			break;
		case CL_FALSE:
			if (look(&x, &out))
				break;
			if (x.n == 1)
				return x.of[0]->taken ? confirm(c, x.of[0])
						      : ST_CLAIM_AGAIN;
			most = x.n / 2;
			break;
		default:
			if (out.reason != CL_REFUSE_LOCKED || x.n == 1)
				return ST_CLAIM_LATER;
			most = x.n / 2;
			break;
		}
	}
}
