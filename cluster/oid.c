#include "cluster/oid.h"

#include "cluster/catalog_link.h"

const struct cl_object *
cl_relation_by_oid(const struct cl_catalog *c, uint32_t oid)
{
	const struct cl_object *o = cl_relation_by_id(c, oid);

	if (o && !o->unnamed && cl_object_oid(o) == oid)
		return o;
	if (oid < CL_ID_FIRST)
		return NULL;
	for (size_t at = 0; (o = cl_linked(c, CL_LINK_OID, oid, &at));)
		if (!o->unnamed && o->kind != CL_FOREIGN)
			return o;
	return NULL;
}

uint32_t
cl_column_attnum(const struct cl_table *t, const struct cl_column *c)
{
	uint32_t attnum = 0;

	if (c->flags & CL_COL_HIDDEN)
		return 0;
	for (uint32_t i = 0; i < t->n_columns && t->columns[i].id <= c->id; i++)
		attnum += !(t->columns[i].flags & CL_COL_HIDDEN);
	return attnum;
}

const struct cl_column *
cl_column_by_attnum(const struct cl_table *t, uint32_t attnum)
{
	for (uint32_t i = 0; attnum && i < t->n_columns; i++)
		if (!(t->columns[i].flags & CL_COL_HIDDEN) && !--attnum)
			return &t->columns[i];
	return NULL;
}
