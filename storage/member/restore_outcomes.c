/* A new leader cannot tell a transaction without an outcome from a running one
 * until the gateways have had time to renew their locks. No gateway of the old
 * cluster ever will, so the restore decides. A gateway then undoes the schema
 * change as soon as a session needs its objects. */
#include "storage/member/restore_outcomes.h"

#include "cluster/pending.h"
#include "cluster/row.h"
#include "expr/outcome_row.h"
#include "storage/rows/books.h"
#include "storage/rows/slice.h"

/* The default placement must have groups. */
static struct str
row_key(struct arena *a, const struct cl_catalog *c, const uint8_t id[16])
{
	const struct cl_placement *p =
	    cl_catalog_placement(c, ex_outcomes.placement);
	uint32_t slots = cl_catalog_cluster(c)->slots;
	struct buf key;
	struct str pk;

	ASSERT(!ex_outcome_key(a, id, &pk));
	buf_init(&key, a);
	ex_table_row_key(&key, &ex_outcomes,
	    cl_key_slot(p, ex_table_slot(&ex_outcomes, slots, pk), slots), pk);
	return buf_view(&key);
}

void
st_restore_outcomes(
    struct kv *kv, struct arena *a, const struct st_restored_catalog *made)
{
	const struct cl_catalog *c = made->catalog;
	const struct cl_object *o;
	size_t at = 0;

	if (!cl_catalog_placement(c, ex_outcomes.placement)->n_slots)
		return;
	while ((o = cl_each(c, CL_PENDING, &at))) {
		struct cl_pending txn;
		struct st_books books;
		struct str key, outcome;
		struct st_gid gid;
		struct buf row;

		if (!cl_pending_read(o, &txn))
			continue;
		key = row_key(a, c, txn.outcome);
		if (kv_get(kv, KV_ROWS, key, &outcome) ||
		    !st_slice_group_of(c, key, &gid) ||
		    !st_restored_has(made, gid))
			continue;
		buf_init(&row, a);
		ASSERT(!ex_outcome_row(a, txn.outcome, val_bool(false), &row));
		cl_row_set_stamp(row.p, made->stamp);
		st_books_open(&books, kv, a, c, gid);
		st_books_put(&books, key, buf_view(&row));
		st_books_close(&books);
	}
}
