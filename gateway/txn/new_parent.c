#include "gateway/txn/new_parent.h"

#include "expr/table.h"
#include "gateway/lock/rowlocks.h"
#include "gateway/txn/guess.h"

/* Whether the foreign key holds at all times, and its columns begin the child's
 * primary key as they form the parent's. */
static bool
leads_key(const struct cl_foreign *f, const struct cl_table *child,
    const struct cl_table *parent)
{
	if (!f->validated || f->deferrable || f->child_disabled ||
	    f->parent_disabled || f->key || parent->open ||
	    f->n_columns != parent->n_pkey || f->n_columns > child->n_pkey)
		return false;
	for (uint32_t i = 0; i < f->n_columns; i++)
		if (f->columns[i] != child->pkey[i] ||
		    f->refs[i] != parent->pkey[i] ||
		    cl_table_column_id(child, f->columns[i])->type !=
			cl_table_column_id(parent, f->refs[i])->type)
			return false;
	return true;
}

static bool
is_new(const struct gw_overlay *o, struct arena *a,
    const struct cl_table *parent, const struct sql_write *w)
{
	const struct cl_table *t = w->table;
	struct val *pk = NEW_N(a, struct val, parent->n_pkey);
	const struct gw_row_change *c;
	struct buf key;

	for (uint32_t i = 0; i < parent->n_pkey; i++)
		pk[i] = w->vals[cl_table_column_id(t, t->pkey[i]) - t->columns];
	buf_init(&key, a);
	ex_table_key_prefix(&key, parent, pk, parent->n_pkey);
	c = gw_overlay_get(o, parent->id, buf_view(&key));
	return c && c->value.len &&
	       (c->cond == GW_IF_ABSENT || c->cond == GW_IF_STILL_ABSENT);
}

/* The transaction's first row in the table is locked all the same, so that it
 * waits for table locks, and they wait for it. */
bool
gw_is_below_new_parent(const struct gw_stmt *s, struct arena *a,
    const struct gw_overlay *o, const struct sql_write *w)
{
	const struct cl_table *t = w->table, *parent;
	const struct cl_foreign *f;

	if (!s->locks || w->kind != SQL_INSERT || w->looked || w->upsert ||
	    !w->whole || t->index || t->open ||
	    !(gw_rowlocks_writes_table(s->locks, t->id) ||
		gw_guesses_write_table(s->ops->guesses, t->id)))
		return false;
	for (size_t at = 0; (f = cl_foreign_of(s->catalog, t->id, &at));)
		if (gw_overlay_table(o, f->parent) &&
		    (parent = cl_catalog_table(s->catalog, f->parent)) &&
		    leads_key(f, t, parent) && is_new(o, a, parent, w))
			return true;
	return false;
}
