/* pg_inherits, pg_partitioned_table and the functions on partition trees. */
#include "gateway/system/pg_catalog/partitions.h"

#include "sql/bind/locale.h"
#include "sql/constraint/opclass.h"
#include "sql/partition/tree.h"

/* ---- parents and children ---- */

uint32_t
gw_class_parent(const struct cl_catalog *catalog, const struct gw_pg_class *c)
{
	const struct cl_table *parent;

	if (!c->table || !c->table->partitioning.parent)
		return 0;
	if (c->kind != 'i')
		return c->table->partitioning.parent;
	if (c->index)
		return c->index->inherited_from;
	parent = sql_part_parent(catalog, c->table);
	return parent && cl_table_has_key(parent)
		   ? sql_pkey_oid(cl_table_oid(parent))
		   : 0;
}

/* The OID of what partition t has of the table or index c, or 0. */
static uint32_t
part_of(const struct cl_catalog *catalog, const struct gw_pg_class *c,
    const struct cl_table *t)
{
	const struct cl_index *x;
	size_t at = 0;

	if (c->kind != 'i')
		return cl_table_oid(t);
	if (!c->index)
		return cl_table_has_key(t) ? sql_pkey_oid(cl_table_oid(t)) : 0;
	while ((x = cl_index_each(catalog, t->id, &at)))
		if (x->inherited_from == c->oid)
			return cl_index_oid(x);
	return 0;
}

static const struct cl_table *
next_partition(
    const struct cl_catalog *catalog, const struct gw_pg_class *c, size_t *at)
{
	return cl_partition_each(catalog, cl_table_oid(c->table), at);
}

bool
gw_index_is_complete(struct gw_fill *f, const struct gw_pg_class *index)
{
	const struct cl_table *t;
	struct gw_pg_class part;
	size_t at = 0;

	while ((t = next_partition(f->catalog, index, &at)))
		if (!gw_class_by_oid(
			f->env, part_of(f->catalog, index, t), &part) ||
		    !gw_index_is_complete(f, &part))
			return false;
	return true;
}

void
gw_describe_partitioning(struct gw_fill *f, const struct gw_pg_class *c)
{
	if (!c->table)
		return;
	if (gw_class_parent(f->catalog, c))
		gw_set_bool(f, "relispartition", true);
	if (c->kind != 'i' && c->table->partitioning.parent)
		gw_set_tree(f, "relpartbound", "BOUND", c->table->id, 0);
	if (c->kind != 'i' && (c->table->was_inherited ||
				  cl_has_inheritors(f->catalog, c->table)))
		gw_set_bool(f, "relhassubclass", true);
	if (!c->table->partitioning.strategy)
		return;
	gw_set_char(f, "relkind", c->kind == 'i' ? 'I' : 'p');
	gw_set_int(f, "relfilenode", 0);
	gw_set_bool(f, "relhassubclass",
	    next_partition(f->catalog, c, &(size_t){0}) != NULL);
	if (c->kind != 'i')
		gw_set_int(f, "relam", 0);
}

void
gw_constraint_inherited(struct gw_fill *f, uint32_t parent)
{
	gw_set_int(f, "conparentid", parent);
	gw_set_bool(f, "conislocal", false);
	gw_set_int(f, "coninhcount", 1);
	gw_set_bool(f, "connoinherit", false);
}

void
gw_check_inheritance(
    struct gw_fill *f, const struct cl_table *t, const struct cl_check *check)
{
	uint32_t parents = cl_check_parents(f->catalog, t, check->name);

	gw_set_bool(
	    f, "conislocal", !parents || (t->n_parents && !check->inherited));
	gw_set_int(f, "coninhcount", parents);
	gw_set_bool(f, "connoinherit", check->no_inherit);
}

/* ---- relations ---- */

static struct err *
emit_inherits(struct gw_fill *f, const struct gw_pg_class *c)
{
	uint32_t parent = gw_class_parent(f->catalog, c);
	bool inherits = c->kind != 'i' && c->table && c->table->n_parents;
	uint32_t n = inherits ? c->table->n_parents : parent != 0;

	for (uint32_t i = 0; i < n; i++) {
		gw_set_int(f, "inhrelid", c->oid);
		gw_set_int(
		    f, "inhparent", inherits ? c->table->parents[i] : parent);
		gw_set_int(f, "inhseqno", i + 1);
		gw_set_bool(f, "inhdetachpending",
		    c->kind != 'i' && c->table->partitioning.detach_pending);
		TRY(gw_emit(f));
	}
	return NULL;
}

static struct err *
fill_inherits(struct gw_fill *f)
{
	struct gw_pg_class parent, part;
	const struct cl_table *t;
	uint32_t oid;

	if (!gw_key_oid(f, "inhparent", &oid))
		return gw_each_class(f, "inhrelid", emit_inherits);
	if (!gw_class_by_oid(f->env, oid, &parent) || !parent.table)
		return NULL;
	for (size_t at = 0; (t = cl_child_each(f->catalog, parent.table, &at));)
		if (gw_class_by_oid(f->env, cl_table_oid(t), &part))
			TRY(parent.kind == 'i'
				? gw_each_index_of(f, &part, emit_inherits)
				: emit_inherits(f, &part));
	return NULL;
}

static struct err *
emit_partitioned(struct gw_fill *f, const struct gw_pg_class *c)
{
	uint32_t attnums[SQL_PART_KEY_MAX], classes[SQL_PART_KEY_MAX];
	uint32_t collations[SQL_PART_KEY_MAX];
	const struct cl_table *t = c->table;
	const struct sql_index_method *method;
	struct sql_part_node *level;

	if (c->kind == 'i' || !t || !t->partitioning.strategy)
		return NULL;
	TRY(sql_part_load_level(f->arena, f->env, t, t, NULL, &level));
	method = sql_index_method(
	    level->key.strategy == 'h' ? STR("hash") : STR_NONE);
	for (uint32_t i = 0; i < level->key.n; i++) {
		const struct expr *e = level->key.values[i];
		const struct sql_opclass *class =
		    sql_default_opclass(method, e->type);

		attnums[i] =
		    gw_attnum(t, sql_part_key_written_column(&level->key, i));
		classes[i] = class ? class->oid : 0;
		collations[i] = gw_collation_oid(
		    e->type, sql_collation_pack(e->type, e->collation));
		if (!attnums[i])
			gw_set_tree(f, "partexprs", "PARTITION", t->id, 0);
	}
	gw_set_int(f, "partrelid", c->oid);
	gw_set_char(f, "partstrat", level->key.strategy);
	gw_set_int(f, "partnatts", level->key.n);
	if (level->n_bounded < level->n_children)
		gw_set_int(f, "partdefid",
		    cl_table_oid(level->children[level->n_bounded]->table));
	gw_set_ints(f, "partattrs", attnums, level->key.n);
	gw_set_ints(f, "partclass", classes, level->key.n);
	gw_set_ints(f, "partcollation", collations, level->key.n);
	return gw_emit(f);
}

static struct err *
fill_partitioned(struct gw_fill *f)
{
	return gw_each_class(f, "partrelid", emit_partitioned);
}

static const struct gw_relation relations[] = {
    {GW_TABLE(2611, "pg_inherits", 10005, 10004), .fill = fill_inherits,
	.rows = 100,
	.columns = "inhrelid oid!*, inhparent oid!*, inhseqno int4!, "
		   "inhdetachpending bool!"},
    {GW_TABLE(3350, "pg_partitioned_table", 10099, 10098),
	.fill = fill_partitioned, .rows = 10,
	.columns = "partrelid oid!*, partstrat char!, partnatts int2!, "
		   "partdefid oid!, partattrs int2vector!, "
		   "partclass oidvector!, partcollation oidvector!, "
		   "partexprs pg_node_tree"},
};
GW_RELATIONS(partitions);

/* ---- functions ---- */

static bool
in_tree(const struct gw_caller *call, uint32_t oid, struct gw_pg_class *c)
{
	return oid && gw_class_by_oid(&call->env, oid, c) && c->table &&
	       (c->table->partitioning.strategy ||
		   gw_class_parent(call->catalog, c));
}

/* Returns 0 for a partition whose detach is pending. */
static uint32_t
attached_to(const struct gw_caller *call, const struct gw_pg_class *c)
{
	return c->table->partitioning.detach_pending
		   ? 0
		   : gw_class_parent(call->catalog, c);
}

static struct val
class_value(uint32_t oid)
{
	return oid ? val_int(EX_REGCLASS, oid) : val_null(EX_REGCLASS);
}

BODY(partition_root)
{
	struct gw_caller call;
	struct gw_pg_class c;

	UNUSED(n);
	TRY(gw_caller_of(ctx, &call));
	for (uint32_t oid = (uint32_t)args[0].u.i; in_tree(&call, oid, &c);
	     oid = attached_to(&call, &c))
		ex_set_int(out, oid);
	return NULL;
}

SET_OPEN(partition_ancestors)
{
	struct gw_caller call;
	struct gw_pg_class c;

	UNUSED(n);
	TRY(gw_caller_of(ctx, &call));
	*state = gw_row_list_new(ctx->arena, 1);
	for (uint32_t oid = (uint32_t)args[0].u.i; in_tree(&call, oid, &c);
	     oid = attached_to(&call, &c))
		gw_row_list_add(
		    ctx->arena, *state, (struct val[]){class_value(oid)});
	return NULL;
}

static void
add_member(const struct ex_ctx *ctx, const struct gw_caller *call,
    struct gw_row_list *rows, uint32_t oid, int64_t level)
{
	struct gw_pg_class c;

	if (in_tree(call, oid, &c))
		gw_row_list_add(ctx->arena, rows,
		    (struct val[]){class_value(oid),
			class_value(attached_to(call, &c)),
			val_bool(!c.table->partitioning.strategy),
			val_int(EX_INT4, level)});
}

SET_OPEN(partition_tree)
{
	struct gw_row_list *rows = *state = gw_row_list_new(ctx->arena, 4);
	struct gw_caller call;

	UNUSED(n);
	TRY(gw_caller_of(ctx, &call));
	add_member(ctx, &call, rows, (uint32_t)args[0].u.i, 0);
	for (uint32_t i = 0; i < rows->n; i += rows->width) {
		int64_t level = rows->values[i + 3].u.i;
		const struct cl_table *t;
		struct gw_pg_class c;
		size_t at = 0;

		if (!in_tree(&call, (uint32_t)rows->values[i].u.i, &c))
			continue;
		while ((t = next_partition(call.catalog, &c, &at)))
			if (!t->partitioning.detach_pending)
				add_member(ctx, &call, rows,
				    part_of(call.catalog, &c, t), level + 1);
	}
	return NULL;
}

#define CLASS EX_REGCLASS
static const struct ex_func funcs[] = {
    {GW_SET_FUNCTION(
	 3425, "pg_partition_ancestors", partition_ancestors, CLASS, CLASS),
	FN_COLUMNS({"relid", CLASS, -1})},
    {GW_SET_FUNCTION(
	 3423, "pg_partition_tree", partition_tree, EX_RECORD, CLASS),
	FN_COLUMNS({"relid", CLASS, -1}, {"parentrelid", CLASS, -1},
	    {"isleaf", EX_BOOL, -1}, {"level", EX_INT4, -1})},
    FN_STABLE(3424, "pg_partition_root", partition_root, CLASS, CLASS),
};
GW_FUNCTIONS(partitions);
