#include "gateway/kv/key_share.h"

#include "cluster/locks.h"
#include "gateway/kv/forward.h"
#include "gateway/kv/snapshot.h"
#include "gateway/kv/snapshot_schema.h"
#include "gateway/kv/source_int.h"

bool
gw_has_unique_index(const struct gw_stmt *s, const struct cl_table *t)
{
	const struct cl_index *x;

	for (size_t at = 0; (x = cl_index_each(s->catalog, t->id, &at));)
		if (x->unique)
			return true;
	return false;
}

/* Only the lock's token shows that no unique value has changed. */
bool
gw_key_share_applies(const struct gw_stmt *s, const struct sql_get_req *what)
{
	return what->lock.strength == SQL_ROW_KEY_SHARE && what->lock.relies &&
	       what->in_snapshot &&
	       gw_has_level(s, gw_has_unique_index(s, what->table)
				   ? CL_FEATURE_LOCK_TRANSFER
				   : CL_FEATURE_PARENT_KEY_LOCKS);
}

/* Requests the columns, apart from t's own key, whose update conflicts with FOR
 * KEY SHARE: those that a foreign key could refer to. Of an index entry, that
 * is the primary key of its row. */
static struct sql_get_req
key_columns(struct gw_stmt *s, struct arena *a, const struct cl_table *t)
{
	uint32_t *ids = NEW_N(a, uint32_t, t->n_columns);
	bool *listed = NEW_N(a, bool, t->n_columns);
	struct sql_get_req what = {.table = t, .columns = ids};
	const struct cl_index *x;

	if (t->index) {
		ids[what.n_columns++] = t->n_columns;
		return what;
	}
	for (size_t at = 0; (x = cl_index_each(s->catalog, t->id, &at));) {
		if (!cl_index_is_key(x) || x->state != CL_INDEX_PUBLIC ||
		    !gw_snapshot_has_index(s, x))
			continue;
		for (uint32_t i = 0; i < x->n_columns; i++) {
			const struct cl_column *c =
			    cl_table_column_id(t, x->columns[i].column);

			if (c && !listed[c - t->columns]) {
				listed[c - t->columns] = true;
				ids[what.n_columns++] = c->id;
			}
		}
	}
	return what;
}

struct err *
gw_keys_kept(struct sql_source *src, struct arena *a, const struct cl_table *t,
    const struct str *keys, size_t n, bool *kept)
{
	struct sql_get_req what = key_columns(gw_source_of(src)->stmt, a, t);
	struct sql_row *now = NEW_N(a, struct sql_row, n);
	struct sql_row *then = NEW_N(a, struct sql_row, n);
	bool *is = NEW_N(a, bool, n), *was = NEW_N(a, bool, n);

	*kept = true;
	if (!what.n_columns)
		return NULL;
	TRY(src->ops->get(src, a, &what, keys, n, now, is));
	what.in_snapshot = true;
	TRY(src->ops->get(src, a, &what, keys, n, then, was));
	for (size_t i = 0; *kept && i < n; i++) {
		*kept = is[i] && was[i];
		for (uint32_t c = 0; *kept && c < what.n_columns; c++) {
			struct val x = now[i].vals[c], y = then[i].vals[c];

			*kept = (x.null && y.null) ||
				ex_equal(ex_const(a, x), ex_const(a, y));
		}
	}
	return NULL;
}

struct err *
gw_key_share_rewind(struct sql_source *src, struct arena *a,
    const struct sql_get_req *what, struct str key, struct sql_row *row)
{
	const struct gw_snapshot *snap = gw_source_of(src)->stmt->snapshot;
	struct sql_row_trace trace = {
	    .table = what->table, .key = key, .occupied = true};
	struct sql_get_req then = *what;
	struct sql_row old = {.stamp = 0};
	bool found, kept;

	if (!snap || !snap->kept.stamp || row->stamp <= snap->kept.stamp)
		return NULL;
	then.lock.strength = SQL_ROW_FREE;
	TRY(gw_source_get(src, a, &then, &key, 1, &old, &found));
	if (!found)
		return NULL;
	trace.stamp = old.stamp;
	TRY(gw_forward_trace(src, a, &trace, 1));
	if (trace.fate != SQL_FATE_STAYED)
		return NULL;
	TRY(gw_keys_kept(src, a, what->table, &key, 1, &kept));
	if (kept)
		*row = old;
	return NULL;
}
