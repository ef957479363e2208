#include "cluster/entry_table.h"

#include "cluster/catalog_codec.h"
#include "cluster/catalog_link.h"
#include "cluster/journal.h"
#include "cluster/loss.h"
#include "cluster/parent_name.h"
#include "cluster/publication.h"
#include "cluster/shards.h"

/* Adjacent shards tend to have one owner, so a search for different ones jumps.
 * A prime above CL_SHARDS_MAX reaches each shard of any list once. */
#define STRIDE 2654435761u

/* ---- lookups ---- */

const struct cl_entry_table *
cl_entry_table_find(const struct cl_catalog *c, uint32_t id)
{
	const struct cl_object *o = cl_find(c, CL_ENTRY_TABLE, id);

	return o ? &o->u.entry_table : NULL;
}

const struct cl_entry_table *
cl_entry_table_each(const struct cl_catalog *c, uint32_t table, size_t *at)
{
	const struct cl_object *o;

	while ((o = cl_linked(c, CL_LINK_ENTRY_TABLES, table, at)))
		if (o->u.entry_table.def.entries)
			return &o->u.entry_table;
	return NULL;
}

const struct cl_entry_table *
cl_entry_table_of(const struct cl_catalog *c, const struct cl_index *x)
{
	const struct cl_object *o;
	size_t at = 0;

	while ((o = cl_linked(c, CL_LINK_ENTRY_TABLES, x->table, &at)))
		if (o->u.entry_table.index == x->id)
			return &o->u.entry_table;
	return NULL;
}

const struct cl_entry_table *
cl_ready_entry_table(const struct cl_catalog *c, const struct cl_index *x)
{
	const struct cl_entry_table *e = cl_entry_table_of(c, x);

	return e && e->state == CL_ENTRIES_READY && e->def.entries &&
		       !cl_rows_are_lost(c, e->def.id)
		   ? e
		   : NULL;
}

bool
cl_index_reads(const struct cl_index *x, uint32_t column)
{
	for (uint32_t i = 0; i < x->n_columns; i++)
		if (x->columns[i].column == column)
			return true;
	for (uint32_t i = 0; i < x->n_inputs; i++)
		if (x->inputs[i] == column)
			return true;
	return false;
}

bool
cl_index_projects(const struct cl_index *x, uint32_t column)
{
	if (!x->covering || !column)
		return false;
	for (uint32_t i = 0; i < x->n_columns; i++)
		if (x->columns[i].column == column)
			return true;
	return cl_ids_have(x->include, x->n_include, column);
}

bool
cl_entry_tables_read(
    const struct cl_catalog *c, uint32_t table, uint32_t column)
{
	const struct cl_entry_table *e;

	for (size_t at = 0; (e = cl_entry_table_each(c, table, &at));)
		if (cl_index_reads(&e->def, column) ||
		    cl_index_projects(&e->def, column))
			return true;
	return false;
}

const struct cl_table *
cl_entries_each(const struct cl_catalog *c, uint32_t table, size_t *at)
{
	size_t from = *at;
	const struct cl_entry_table *e = cl_entry_table_each(c, table, &from);
	const struct cl_index *x;

	from = *at;
	while ((x = cl_index_each(c, table, &from)) && !x->entries)
		continue;
	if (e && (!x || e->def.id < x->id))
		x = &e->def;
	if (!x)
		return NULL;
	*at = (size_t)x->id + 1;
	return x->entries;
}

const struct cl_index *
cl_backfill_of(const struct cl_catalog *c, uint32_t id)
{
	const struct cl_entry_table *e = cl_entry_table_find(c, id);
	const struct cl_index *x = cl_catalog_index(c, id);

	if (e)
		return e->state == CL_ENTRIES_BUILDING ? &e->def : NULL;
	return x && x->state == CL_INDEX_BUILDING ? x : NULL;
}

bool
cl_builds_entry_table(const struct cl_catalog *c, uint32_t table)
{
	const struct cl_entry_table *e;

	for (size_t at = 0; (e = cl_entry_table_each(c, table, &at));)
		if (e->state == CL_ENTRIES_BUILDING)
			return true;
	return false;
}

uint32_t
cl_entry_table_newest(
    const struct cl_catalog *c, uint32_t table, uint32_t below)
{
	const struct cl_entry_table *e;
	uint32_t newest = 0;
	size_t at = 0;

	while ((e = cl_entry_table_each(c, table, &at))) {
		uint32_t birth = cl_entry_table_birth(e);

		if (birth < below && birth > newest)
			newest = birth;
	}
	return newest;
}

uint32_t
cl_schema_duties(const struct cl_catalog *c, uint32_t table, uint32_t below)
{
	uint32_t entries = cl_entry_table_newest(c, table, below);
	uint32_t journal = cl_journal_fence_of(c, table, below);
	uint32_t duties = entries > journal ? entries : journal;
	uint32_t net = duties ? cl_net_fence_of(c, table, below) : 0;

	return duties > net ? duties : net;
}

bool
cl_schema_lacks_entry_table(
    const struct cl_catalog *c, const struct cl_cond *schema)
{
	struct cur key = cur_of(schema->key);
	uint32_t table = cur_be32(&key), known = cl_schema_entry_table(schema);

	if (cl_cond_is_name(schema))
		return false;
	return cl_schema_duties(c, table, UINT32_MAX) > known ||
	       (known && cl_net_fence_of(c, table, UINT32_MAX) > known);
}

/* ---- which indexes have one ---- */

uint32_t
cl_local_index_nodes(const struct cl_catalog *c)
{
	const struct cl_cluster *cluster = cl_catalog_cluster(c);

	return cluster && cluster->local_index_nodes
		   ? cluster->local_index_nodes - 1
		   : CL_LOCAL_INDEX_NODES;
}

uint32_t
cl_entry_table_nodes(const struct cl_catalog *c, bool covering, bool has)
{
	uint32_t nodes = cl_local_index_nodes(c);

	if (covering)
		nodes -= nodes / 3;
	/* A table near the limit is not to build and drop them in turn. */
	return has ? nodes - nodes / 3 : nodes;
}

bool
cl_table_is_wider(
    const struct cl_catalog *c, const struct cl_table *t, uint32_t nodes)
{
	const struct cl_placement *p = cl_catalog_placement(c, t->placement);
	struct cl_owners owners = cl_owners_of(c, p, t);
	uint32_t found = 0;
	/* By member id. Ids that share a bit count once, which is harmless. */
	uint8_t seen[512] = {0};

	if (owners.n <= nodes || cl_kind_count(c, CL_MEMBER) <= nodes)
		return false;
	for (uint64_t i = 0; i < owners.n && found <= nodes; i++) {
		uint16_t group =
		    cl_owner_at(owners, (uint32_t)(i * STRIDE % owners.n));
		uint32_t bit =
		    cl_slot_leader(&p->slots[group]) % (8 * sizeof seen);

		found += !(seen[bit / 8] >> bit % 8 & 1);
		seen[bit / 8] |= (uint8_t)(1u << bit % 8);
	}
	return found > nodes;
}

/* With `by_value`, only equal values have to lie together. */
static bool
follows_rows(const struct cl_table *t, const struct cl_index *x, bool by_value)
{
	uint32_t n = t->ordered ? 1 : cl_table_placing(t);

	if (x->n_columns < n || !t->n_pkey)
		return false;
	for (uint32_t i = 0; i < n; i++) {
		uint32_t k = 0;

		while (k < n && x->columns[k].column != t->pkey[i])
			k++;
		if (k == n || x->columns[k].locale.len ||
		    (x->columns[k].order_locale.len && !by_value))
			return false;
	}
	return true;
}

bool
cl_index_follows_rows(const struct cl_table *t, const struct cl_index *x)
{
	return follows_rows(t, x, false);
}

uint32_t
cl_index_collated_width(const struct cl_index *x)
{
	uint32_t n = x->n_columns;

	while (n && !x->columns[n - 1].order_locale.len)
		n--;
	return n;
}

bool
cl_index_entries_in_order(const struct cl_table *t, const struct cl_index *x)
{
	if (!x->entries || !x->entries->ordered || x->deferrable)
		return false;
	for (uint32_t i = 0; i < x->n_columns; i++) {
		const struct cl_index_column *c = &x->columns[i];
		const struct cl_column *of = cl_table_column_id(t, c->column);

		if (x->entries->pkey[i] != i + 1 || c->desc || c->nulls_first ||
		    cl_index_column_is_keyed(c))
			return false;
		if (x->n_columns > 1 && !x->nulls_not_distinct &&
		    !(of && of->flags & CL_COL_NOT_NULL))
			return false;
	}
	return true;
}

bool
cl_index_names_owners(const struct cl_index *x)
{
	return x->entries && x->unique && !x->deferrable;
}

/* Keys that depend on a library are left out: a gateway with another version of
 * it could no longer write the table. So under a language's order an entry
 * table has plain values, and serves only lookups of those. A primary key may
 * serve them already, or with `own_entries` the index's own entry rows, which
 * have no projections. */
static bool
suits_entry_table(
    const struct cl_table *t, const struct cl_index *x, bool own_entries)
{
	uint32_t collated = cl_index_collated_width(x);

	if (x->state != CL_INDEX_PUBLIC || x->copy_of || x->exclusion ||
	    t->partitioning.strategy || t->series.window_us ||
	    (x->term_libraries.len && !x->portable_values))
		return false;
	if (collated && (follows_rows(t, x, true) ||
			    (own_entries && collated == x->n_columns)))
		return false;
	return (!x->method.len || str_eq(x->method, STR("hash"))) &&
	       !cl_index_follows_rows(t, x) &&
	       (x->covering || !cl_index_entries_in_order(t, x));
}

/* Whether only the checks of a foreign key use the index, which was created for
 * them. PostgreSQL would read the whole table for each, so they must be rare.
 */
static bool
is_seldom_read(const struct cl_catalog *c, const struct cl_index *x)
{
	const struct cl_index *other;
	const struct cl_foreign *f;
	size_t at = 0;

	while ((f = cl_foreign_of(c, x->table, &at)) && f->index != x->id)
		continue;
	if (!f || (f->on_delete != CL_NO_ACTION && f->on_delete != CL_RESTRICT))
		return false;
	/* A plan may take it in place of the user's index. */
	for (at = 0; (other = cl_index_each(c, x->table, &at));)
		if (other->id != x->id &&
		    cl_index_reads(other, x->columns->column))
			return false;
	return true;
}

bool
cl_index_wants_entry_table(
    const struct cl_catalog *c, const struct cl_index *x, bool has)
{
	const struct cl_table *t = cl_catalog_table(c, x->table);
	const struct cl_placement *p =
	    t ? cl_catalog_placement(c, t->placement) : NULL;
	uint32_t nodes = cl_entry_table_nodes(c, x->covering, has);

	return p && p->ranged && cl_has_level(c, CL_FEATURE_ENTRY_TABLES) &&
	       suits_entry_table(t, x, x->entries && !x->covering) &&
	       (!nodes || !is_seldom_read(c, x)) &&
	       cl_table_is_wider(c, t, nodes);
}

bool
cl_outdated_index_wants_entry_table(
    const struct cl_catalog *c, const struct cl_index *x)
{
	const struct cl_table *t = cl_catalog_table(c, x->table);
	const struct cl_placement *p =
	    t ? cl_catalog_placement(c, t->placement) : NULL;

	return p && p->ranged && cl_has_level(c, CL_FEATURE_OUTDATED_LOOKUPS) &&
	       suits_entry_table(t, x, cl_index_names_owners(x));
}

struct cl_object
cl_entry_table_new(
    const struct cl_catalog *c, const struct cl_index *x, uint32_t id)
{
	return (struct cl_object){.kind = CL_ENTRY_TABLE,
	    .id = id,
	    .u.entry_table = {.index = x->id,
		.state = CL_ENTRIES_BUILDING,
		.placement = cl_catalog_table(c, x->table)->placement,
		.fence = id,
		.def = {.id = id,
		    .schema = x->schema,
		    .table = x->table,
		    .name = x->name,
		    .state = CL_INDEX_PUBLIC,
		    .n_columns = x->n_columns,
		    .columns = x->columns,
		    .n_inputs = x->n_inputs,
		    .inputs = x->inputs,
		    .where_sql = x->where_sql,
		    .where = x->where,
		    .n_include = x->covering ? x->n_include : 0,
		    .include = x->include,
		    .covering = x->covering,
		    .global = true,
		    .ordered = true}}};
}

/* ---- the stored form ---- */

/* Added to the state. No optional field can follow the index's own. */
#define HAS_BIRTH 8u

void
cl_entry_table_put(struct buf *b, const struct cl_object *o)
{
	const struct cl_entry_table *e = &o->u.entry_table;

	buf_varint(b, e->index);
	buf_varint(b, e->state | (e->birth ? HAS_BIRTH : 0));
	if (e->birth)
		buf_varint(b, e->birth);
	buf_varint(b, e->placement);
	buf_varint(b, e->fence);
	buf_le64(b, e->since);
	cl_object_encode(
	    b, &(struct cl_object){CL_INDEX, o->id, .u.index = e->def});
}

void
cl_entry_table_read(struct reader *r, struct cl_object *o)
{
	struct cl_entry_table *e = &o->u.entry_table;
	struct cl_object def;
	uint32_t state;

	e->index = read_u32(r);
	state = read_u32(r);
	if (state & HAS_BIRTH) {
		e->birth = read_u32(r);
		r->c.bad |= !e->birth;
		state -= HAS_BIRTH;
	}
	e->placement = read_u32(r);
	e->fence = read_u32(r);
	e->since = cur_le64(&r->c);
	if (state < CL_ENTRIES_BUILDING || state > CL_ENTRIES_FAILED ||
	    cl_object_decode(
		r->arena, CL_INDEX, o->id, cur_bytes(&r->c, r->c.left), &def) ||
	    !def.u.index.global || !def.u.index.ordered ||
	    def.u.index.exclusion || def.comment.len || def.unnamed) {
		r->c.bad = true;
		return;
	}
	e->state = (enum cl_entries_state)state;
	e->def = def.u.index;
}
