/* Plans the scan of an UPDATE or DELETE that has no joins. */
#include "cluster/locks.h"
#include "cluster/system_column.h"
#include "sql/access/need.h"
#include "sql/plan/point.h"
#include "sql/plan/scan.h"

/* NULLs of the columns' types: what the scan does not fill in. */
static struct val *
null_row(struct sql_exec *x, const struct cl_table *t)
{
	struct val *row =
	    NEW_N(x->arena, struct val, t->n_columns + CL_SYSTEM_COLUMNS + 1);

	for (uint32_t i = 0; i < t->n_columns; i++)
		row[i] = val_null(t->columns[i].type);
	return row;
}

static bool
sets_column(const struct sql_change *ch, uint32_t id)
{
	const struct cl_column *c = cl_table_column_id(ch->table, id);

	return c && (c->generated ||
			(ch->assigned && ch->assigned[c - ch->table->columns]));
}

/* Only the new values tell whether such an UPDATE changes a key. */
static bool
sets_key(const struct sql_exec *x, const struct sql_change *ch)
{
	const struct cl_index *key;

	for (size_t at = 0;
	     (key = cl_index_each(x->env->catalog, ch->table->id, &at));)
		for (uint32_t i = 0; cl_index_is_key(key) && i < key->n_columns;
		     i++)
			if (sets_column(ch, key->columns[i].column))
				return true;
	for (uint32_t i = 0; i < ch->table->n_pkey; i++)
		if (sets_column(ch, ch->table->pkey[i]))
			return true;
	return false;
}

static bool
has_referenced_values(const struct sql_exec *x, const struct cl_table *t)
{
	const struct cl_index *key;

	for (size_t at = 0; (key = cl_index_each(x->env->catalog, t->id, &at));)
		if (key->entries && cl_is_referred(x->env->catalog, key->id))
			return true;
	return false;
}

/* A row that a policy hides must not be locked. A write that removes a
 * referenced unique value has to be able to release its row (write_lookup.c).
 */
static bool
may_lock_early(
    const struct sql_exec *x, const struct sql_change *ch, bool takes_key)
{
	if (takes_key && has_referenced_values(x, ch->table))
		return false;
	return !ch->need ||
	       !sql_row_security_active(x->env->catalog,
		   ch->need->role ? ch->need->role : x->env->role, ch->table);
}

struct err *
sql_plan_target(
    struct sql_exec *x, const struct sql_change *ch, struct sql_plan_node **out)
{
	const struct sql_query *q = ch->query;
	struct val *flat = null_row(x, ch->table);
	bool deletes = ch->kind == SQL_STMT_DELETE;
	bool may_rise = !deletes && sets_key(x, ch);
	struct sql_conjs conjs = {0};

	TRY(sql_plan_point(x, q, flat, out));
	if (!*out && q->where)
		sql_split_and(x, q, sql_fold_condition(x, q->where), &conjs);
	if (!*out)
		TRY(sql_scan_plan(x, q, q->rels[0], &conjs, flat, out));
	if (may_lock_early(x, ch, deletes || may_rise))
		sql_scan_lock(*out,
		    deletes ? SQL_ROW_UPDATE : SQL_ROW_NO_KEY_UPDATE, may_rise);
	if (!deletes)
		sql_scan_rewrites(*out);
	return NULL;
}
