/* Loads the sorted entries of a batch, with no lock on a table row.
 *
 * A row may have lost its value since it was read. Its writer has then left a
 * tombstone or another row's entry under the entry's key, or is prepared and
 * has that key locked. So it is enough that each key is vacant as of the read
 * (CL_COND_VACANT). That also makes a late or repeated proposal harmless. */
#include "base/mutate.h"
#include "cluster/pending.h"
#include "storage/index/unique_int.h"
#include "storage/txn/inserts.h"
#include "storage/txn/rowlocks.h"

bool
st_claims_pass_locks(const struct st_claims *c)
{
	struct cl_hold h;

	return cl_hold_read(
		   c->arena, cl_find(c->catalog, CL_HOLD, c->table->id), &h) &&
	       h.lockable && !h.exposed && !h.passive &&
	       !mutate("locked_rows_unloaded");
}

/* A row that a writer has locked is about to change, so it is left to a
 * transaction that waits for the lock. The writers of an entry table set no
 * guards that a load could break.
 *
 * The entries are stamped above their rows, so a snapshot with an entry has its
 * row. */
static void
list_inserts(struct st_claims *c, struct st_inserts *x)
{
	bool all = c->def->ordered || st_claims_pass_locks(c);

	x->list = arena_alloc_raw(c->arena, (c->n + 1) * sizeof *x->list);
	for (uint32_t i = 0; i < c->n; i++) {
		struct st_claim *k = c->sorted[i];

		if (k->done || (!all && st_rowlocks_holders(c->node, k->key) ==
					    ST_ROW_WRITER))
			continue;
		x->list[x->n++] = (struct st_insert){.key = k->entry_key,
		    .value = k->entry,
		    .owner = k,
		    .group = k->slot};
		x->after = cl_stamp_max(x->after, k->stamp);
	}
}

void
st_claims_load(struct st_claims *c)
{
	struct st_inserts x = {.node = c->node,
	    .catalog = c->catalog,
	    .placement = c->placement,
	    .table = c->table->id,
	    .version = c->table->version,
	    .cond = mutate("unique_claim_unconditioned") ? 0 : CL_COND_VACANT,
	    .as_of = c->as_of,
	    .shared = true,
	    .arena = c->arena};

	list_inserts(c, &x);
	(void)st_inserts_write(&x, c->arena);
	for (const struct st_insert *i = x.list; i < x.list + x.n; i++) {
		struct st_claim *k = i->owner;

		if (i->outcome == ST_INSERT_WRITTEN)
			k->done = true;
		else if (i->outcome == ST_INSERT_PENDING)
			k->unanswered = true;
		else
			(void)st_claim_found(c, k, i->found);
	}
	c->sorted = NULL; /* a batch is loaded once */
}
