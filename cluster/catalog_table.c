/* The columns and the primary key of a table. */
#include "base/order.h"
#include "cluster/catalog.h"
#include "cluster/system_column.h"
#include "cluster/temporal.h"

const struct cl_column *
cl_table_column(const struct cl_table *t, struct str name)
{
	for (uint32_t i = 0; i < t->n_columns; i++) {
		const struct cl_column *k = &t->columns[i];

		if (!(k->flags & (CL_COL_DROPPED | CL_COL_HIDDEN)) &&
		    str_eq(k->name, name))
			return k;
	}
	return NULL;
}

const struct cl_column *
cl_table_column_id(const struct cl_table *t, uint32_t id)
{
	const struct cl_column *all = t->columns, *found;
	uint32_t n = t->n_columns;

	/* Ids count from 1, and have gaps only after DROP COLUMN. */
	if (id && id <= n && all[id - 1].id == id)
		return &all[id - 1];
	found = n ? bsearch(&id, all, n, sizeof *all, order_u32) : NULL;
	return found ? found : cl_system_column(id);
}

bool
cl_table_has_key(const struct cl_table *t)
{
	const struct cl_column *first =
	    t->n_pkey ? cl_table_column_id(t, t->pkey[0]) : NULL;

	return first && !(first->flags & CL_COL_HIDDEN);
}

static const struct cl_index *
primary_index(const struct cl_catalog *c, uint32_t table)
{
	const struct cl_index *x;
	size_t at = 0;

	while ((x = cl_index_each(c, table, &at)) && !x->primary)
		continue;
	return x;
}

static bool
describe_primary(const struct cl_index *x, struct cl_primary *out)
{
	if (!x)
		return false;
	out->index = x;
	out->name = x->name;
	out->n = x->n_columns;
	for (uint32_t i = 0; i < x->n_columns; i++)
		out->columns[i] = x->columns[i].column;
	return true;
}

bool
cl_table_primary(const struct cl_catalog *c, const struct cl_table *t,
    struct cl_primary *out)
{
	*out = (struct cl_primary){.name = t->pkey_name};
	if (cl_table_has_key(t)) {
		out->n = t->n_pkey;
		memcpy(out->columns, t->pkey, t->n_pkey * sizeof *t->pkey);
		return true;
	}
	return describe_primary(primary_index(c, t->id), out);
}

const struct cl_index *
cl_temporal_primary(const struct cl_catalog *c, const struct cl_table *t)
{
	const struct cl_index *x;

	for (size_t at = 0; (x = cl_index_each(c, t->id, &at));)
		if (x->temporal == 'p' && !x->copy_of)
			break;
	return x;
}

bool
cl_declared_primary(const struct cl_catalog *c, const struct cl_table *t,
    struct cl_primary *out)
{
	return cl_table_primary(c, t, out) ||
	       describe_primary(cl_temporal_primary(c, t), out);
}

bool
cl_table_in_key(const struct cl_table *t, uint32_t column)
{
	for (uint32_t i = 0; i < t->n_pkey; i++)
		if (t->pkey[i] == column)
			return true;
	return false;
}

uint32_t
cl_table_placing(const struct cl_table *t)
{
	if (!cl_table_has_key(t))
		return 0;
	return t->n_distribute ? t->n_distribute : t->n_pkey;
}
