/* Lookups in a catalog snapshot. Each takes logarithmic time. */
#include "cluster/catalog_int.h"
#include "cluster/hierarchy.h"
#include "cluster/roles.h"

const struct cl_object *
cl_find(const struct cl_catalog *c, enum cl_kind kind, uint32_t id)
{
	const struct cl_object *o;

	if ((unsigned)kind > CL_KIND_MAX)
		return NULL;
	o = cl_item_object(tree_get(c->live[kind], id));
	return !o && kind == CL_ROLE ? cl_predefined_role(id) : o;
}

static const struct cl_object *
find_name(const struct cl_catalog *c, enum cl_kind kind, uint32_t parent,
    struct str name)
{
	uint32_t hash = cl_name_hash(kind, parent, name), its_parent;
	const struct cl_object *o;
	struct str its_name;

	for (size_t at = 0; (o = cl_linked(c, CL_LINK_NAME, hash, &at));)
		if (cl_object_name(o, &its_parent, &its_name) &&
		    its_parent == parent && str_eq(its_name, name))
			return o;
	return NULL;
}

bool
cl_member_named(struct str alias)
{
	uint64_t id;

	return alias.len && alias.len <= CL_ALIAS_MAX && !str_u64(alias, &id) &&
	       !memchr(alias.p, ',', alias.len);
}

const struct cl_object *
cl_find_name(const struct cl_catalog *c, enum cl_kind kind, uint32_t parent,
    struct str name)
{
	const struct cl_object *o = find_name(c, kind, parent, name);

	if (!o && kind == CL_ROLE)
		return cl_predefined_role_named(name);
	return o && o->kind == kind ? o : NULL;
}

const struct cl_object *
cl_find_relation(const struct cl_catalog *c, uint32_t schema, struct str name)
{
	return find_name(c, CL_TABLE, schema, name);
}

const struct cl_object *
cl_relation_by_id(const struct cl_catalog *c, uint32_t id)
{
	static const enum cl_kind kinds[] = {
	    CL_TABLE, CL_SEQUENCE, CL_INDEX, CL_VIEW};
	const struct cl_object *o = NULL;

	for (size_t i = 0; !o && i < sizeof kinds / sizeof *kinds; i++)
		o = cl_find(c, kinds[i], id);
	return o;
}

const struct cl_object *
cl_row_type_owner(const struct cl_catalog *c, uint32_t id)
{
	const struct cl_object *o = cl_relation_by_id(c, id);
	size_t at = 0;

	if (o)
		return o->kind == CL_TABLE || o->kind == CL_VIEW ? o : NULL;
	return cl_linked(c, CL_LINK_ROW_TYPE, id, &at);
}

const struct cl_object *
cl_each(const struct cl_catalog *c, enum cl_kind kind, size_t *at)
{
	const struct tree_item *item;
	uint64_t id = *at;

	ASSERT((unsigned)kind <= CL_KIND_MAX);
	item = tree_next(c->live[kind], &id, 0);
	if (item)
		*at = id + 1;
	return cl_item_object(item);
}

size_t
cl_kind_count(const struct cl_catalog *c, enum cl_kind kind)
{
	ASSERT((unsigned)kind <= CL_KIND_MAX);
	return tree_count(c->live[kind]);
}

bool
cl_catalog_is_mirror(const struct cl_catalog *c)
{
	const struct cl_object *o;
	bool some = false;
	size_t at = 0;

	while ((o = cl_each(c, CL_MEMBER, &at))) {
		if (!o->u.member.witness)
			return false;
		some = true;
	}
	return some;
}

const struct cl_cluster *
cl_catalog_cluster(const struct cl_catalog *c)
{
	const struct cl_object *o = cl_find(c, CL_CLUSTER, 0);

	return o ? &o->u.cluster : NULL;
}

bool
cl_has_level(const struct cl_catalog *c, uint32_t level)
{
	const struct cl_cluster *cluster = c ? cl_catalog_cluster(c) : NULL;

	return cluster && cluster->level >= level;
}

const struct cl_table *
cl_catalog_table(const struct cl_catalog *c, uint32_t id)
{
	const struct cl_object *o = cl_find(c, CL_TABLE, id);
	const struct cl_index *x;

	if (o)
		return &o->u.table;
	x = cl_catalog_index(c, id);
	if (!x && (o = cl_find(c, CL_ENTRY_TABLE, id)))
		x = &o->u.entry_table.def;
	return x ? x->entries : NULL;
}

const struct cl_sequence *
cl_catalog_sequence(const struct cl_catalog *c, uint32_t id)
{
	const struct cl_object *o = cl_find(c, CL_SEQUENCE, id);

	return o ? &o->u.sequence : NULL;
}

const struct cl_index *
cl_catalog_index(const struct cl_catalog *c, uint32_t id)
{
	const struct cl_object *o = cl_find(c, CL_INDEX, id);

	return o ? &o->u.index : NULL;
}

const struct cl_index *
cl_index_each(const struct cl_catalog *c, uint32_t table, size_t *at)
{
	const struct cl_object *o = cl_linked(c, CL_LINK_INDEXES, table, at);

	return o ? &o->u.index : NULL;
}

const struct cl_foreign *
cl_foreign_of(const struct cl_catalog *c, uint32_t table, size_t *at)
{
	const struct cl_object *o = cl_linked(c, CL_LINK_FOREIGN_OF, table, at);

	return o ? &o->u.foreign : NULL;
}

const struct cl_foreign *
cl_foreign_to(const struct cl_catalog *c, uint32_t parent, size_t *at)
{
	const struct cl_object *o =
	    cl_linked(c, CL_LINK_FOREIGN_TO, parent, at);

	return o ? &o->u.foreign : NULL;
}

const struct cl_trigger *
cl_trigger_each(const struct cl_catalog *c, uint32_t oid, size_t *at)
{
	const struct cl_object *o = cl_linked(c, CL_LINK_TRIGGERS, oid, at);

	return o ? &o->u.trigger : NULL;
}

const struct cl_policy *
cl_policy_each(const struct cl_catalog *c, uint32_t oid, size_t *at)
{
	const struct cl_object *o;

	while ((o = cl_linked(c, CL_LINK_ATTACHED, oid, at)))
		if (o->kind == CL_POLICY)
			return &o->u.policy;
	return NULL;
}

const struct cl_rule *
cl_rule_each(const struct cl_catalog *c, uint32_t oid, size_t *at)
{
	const struct cl_object *o;

	while ((o = cl_linked(c, CL_LINK_ATTACHED, oid, at)))
		if (o->kind == CL_RULE)
			return &o->u.rule;
	return NULL;
}

const struct cl_statistics *
cl_statistics_each(const struct cl_catalog *c, uint32_t oid, size_t *at)
{
	const struct cl_object *o;

	while ((o = cl_linked(c, CL_LINK_ATTACHED, oid, at)))
		if (o->kind == CL_STATISTICS)
			return &o->u.statistics;
	return NULL;
}

const struct cl_table *
cl_partition_each(const struct cl_catalog *c, uint32_t oid, size_t *at)
{
	const struct cl_object *o = cl_linked(c, CL_LINK_PARTITIONS, oid, at);

	return o ? &o->u.table : NULL;
}

const struct cl_routine *
cl_routine_each(
    const struct cl_catalog *c, uint32_t schema, struct str name, size_t *at)
{
	uint32_t hash = cl_name_hash(CL_ROUTINE, schema, name);
	const struct cl_object *o;

	while ((o = cl_linked(c, CL_LINK_NAME, hash, at)))
		if (o->u.routine.schema == schema &&
		    str_eq(o->u.routine.name, name))
			return &o->u.routine;
	return NULL;
}

bool
cl_is_referred(const struct cl_catalog *c, uint32_t table)
{
	const struct cl_index *x = cl_catalog_index(c, table);
	const struct cl_table *t = cl_catalog_table(c, x ? x->table : table);
	const struct cl_foreign *f;
	size_t at = 0;

	if (!t || !t->partitioning.parent)
		return cl_linked(c, CL_LINK_FOREIGN_TO_KEY, table, &at) != NULL;
	while ((f = cl_foreign_to_rows(c, t->id, &at)))
		if (cl_foreign_key_in(c, f, t) == table)
			return true;
	return false;
}

bool
cl_catalog_rows_of(const struct cl_catalog *c, uint32_t id, uint32_t *placement)
{
	const struct cl_table *t = cl_catalog_table(c, id);

	*placement = t ? t->placement : CL_PLACEMENT_DEFAULT;
	return t || id == CL_TABLE_OUTCOMES || cl_catalog_sequence(c, id);
}

/* The lowest id above `after` of a kind under which there may be rows;
 * `limit` if there is none below that. */
static uint32_t
id_after(const struct cl_catalog *c, enum cl_kind kind, uint32_t after,
    uint32_t limit)
{
	const struct cl_object *o;
	size_t at = (size_t)after + 1;

	while ((o = cl_each(c, kind, &at)) && o->id < limit)
		if (kind == CL_ENTRY_TABLE
			? o->u.entry_table.def.entries != NULL
			: kind != CL_INDEX || o->u.index.entries)
			return o->id;
	return limit;
}

bool
cl_catalog_rows_next(
    const struct cl_catalog *c, uint32_t *id, uint32_t *placement)
{
	static const enum cl_kind kinds[] = {
	    CL_TABLE, CL_SEQUENCE, CL_INDEX, CL_ENTRY_TABLE};
	uint32_t next =
	    *id < CL_TABLE_OUTCOMES ? CL_TABLE_OUTCOMES : UINT32_MAX;

	for (size_t i = 0; i < sizeof kinds / sizeof *kinds; i++)
		next = id_after(c, kinds[i], *id, next);
	*id = next;
	return cl_catalog_rows_of(c, *id, placement);
}

bool
cl_table_replaced(const struct cl_catalog *c, const struct cl_table *t)
{
	return t->index || cl_find_name(c, CL_TABLE, t->schema, t->name);
}

const struct cl_placement *
cl_catalog_placement(const struct cl_catalog *c, uint32_t id)
{
	const struct cl_object *o = cl_find(c, CL_PLACEMENT, id);

	return o ? &o->u.placement : NULL;
}

const struct cl_placement *
cl_table_destination(const struct cl_catalog *c, const struct cl_table *t)
{
	return cl_catalog_placement(c, t->goes_to ? t->goes_to : t->placement);
}
