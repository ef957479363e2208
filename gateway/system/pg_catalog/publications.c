/* pg_publication and the catalogs of its tables and schemas. */
#include "cluster/catalog_kind.h"
#include "cluster/hierarchy.h"
#include "cluster/oid.h"
#include "cluster/publication.h"
#include "expr/array/array.h"
#include "gateway/system/objects.h"

static const struct cl_object *
next_shown(const struct gw_fill *f, enum cl_kind kind, size_t *at)
{
	const struct cl_object *o;

	while ((o = cl_each(f->catalog, kind, at)) &&
	       !cl_object_shown_in(f->catalog, o, f->env->database))
		continue;
	return o;
}

static struct err *
fill_publications(struct gw_fill *f)
{
	const struct cl_object *o;

	for (size_t at = 0; (o = next_shown(f, CL_PUBLICATION, &at));) {
		const struct cl_publication *p = &o->u.publication;

		gw_set_int(f, "oid", o->id);
		gw_set_str(f, "pubname", p->name);
		gw_set_int(f, "pubowner", p->owner);
		gw_set_bool(f, "puballtables", p->all_tables);
		gw_set_bool(f, "pubinsert", p->operations & CL_PUBLISH_INSERT);
		gw_set_bool(f, "pubupdate", p->operations & CL_PUBLISH_UPDATE);
		gw_set_bool(f, "pubdelete", p->operations & CL_PUBLISH_DELETE);
		gw_set_bool(
		    f, "pubtruncate", p->operations & CL_PUBLISH_TRUNCATE);
		gw_set_bool(f, "pubviaroot", p->via_root);
		TRY(gw_emit(f));
	}
	return NULL;
}

static struct err *
fill_schemas(struct gw_fill *f)
{
	const struct cl_object *o;

	for (size_t at = 0; (o = next_shown(f, CL_PUBLICATION_SCHEMA, &at));) {
		gw_set_int(f, "oid", o->id);
		gw_set_int(f, "pnpubid", o->u.entry.publication);
		gw_set_int(f, "pnnspid", o->u.entry.target);
		TRY(gw_emit(f));
	}
	return NULL;
}

static struct err *
fill_entries(struct gw_fill *f)
{
	const struct cl_object *o;

	for (size_t at = 0; (o = next_shown(f, CL_PUBLICATION_TABLE, &at));) {
		const struct cl_publication_entry *e = &o->u.entry;
		const struct cl_table *t =
		    cl_table_by_oid(f->catalog, e->target);
		uint32_t *numbers =
		    NEW_N(f->scratch, uint32_t, e->n_columns + 1);

		if (!t)
			continue;
		for (uint32_t i = 0; i < e->n_columns; i++)
			numbers[i] = cl_column_attnum(
			    t, cl_table_column_id(t, e->columns[i]));
		gw_set_int(f, "oid", o->id);
		gw_set_int(f, "prpubid", e->publication);
		gw_set_int(f, "prrelid", e->target);
		if (e->filter)
			gw_set_tree(f, "prqual", "PUBLICATION", o->id, 0);
		if (e->n_columns)
			gw_set_ints(f, "prattrs", numbers, e->n_columns);
		TRY(gw_emit(f));
	}
	return NULL;
}

struct err *
gw_publication_expr(const struct sql_print *p, uint32_t id, struct str *out)
{
	const struct cl_catalog *c = p->env->catalog;
	const struct cl_object *o = cl_find(c, CL_PUBLICATION_TABLE, id);
	const struct cl_table *t =
	    o ? cl_table_by_oid(c, o->u.entry.target) : NULL;

	return t && o->u.entry.filter && t->database == p->env->database
		   ? sql_print_policy(p, t, o->u.entry.filter, out)
		   : NULL;
}

/* Returns the next table under whose name the publication sends changes. */
static const struct cl_table *
next_published(const struct cl_catalog *c, const struct cl_object *pub,
    size_t *at, struct cl_coverage *how)
{
	const struct cl_object *o;

	while ((o = cl_each(c, CL_TABLE, at)))
		if (!o->unnamed && cl_publishes(c, pub, &o->u.table, how) &&
		    !how->depth &&
		    (!o->u.table.partitioning.strategy ||
			pub->u.publication.via_root))
			return &o->u.table;
	return NULL;
}

static struct err *
emit_table(struct gw_fill *f, const struct cl_object *pub,
    const struct cl_coverage *how)
{
	const struct cl_table *t = how->as;
	struct str *names = NEW_N(f->scratch, struct str, t->n_columns + 1),
		   filter;
	uint32_t n = 0;

	for (uint32_t i = 0; i < t->n_columns; i++)
		if (cl_table_column(t, t->columns[i].name) == &t->columns[i] &&
		    cl_entry_lists(how->entry, t->columns[i].id))
			names[n++] = t->columns[i].name;
	gw_set_str(f, "pubname", pub->u.publication.name);
	gw_set_str(f, "schemaname", sql_schema_name(f->catalog, t->schema));
	gw_set_str(f, "tablename", t->name);
	if (n)
		gw_set_strs(f, "attnames", names, n);
	if (how->entry && how->entry->filter && !how->unfiltered) {
		TRY(sql_print_policy(
		    &(struct sql_print){f->arena, f->env, false}, t,
		    how->entry->filter, &filter));
		gw_set_str(f, "rowfilter", filter);
	}
	return gw_emit(f);
}

static struct err *
fill_tables(struct gw_fill *f)
{
	const struct cl_object *pub;
	struct cl_coverage how;
	struct str name;
	bool keyed = gw_key_name(f, "tablename", &name);

	for (size_t at = 0; (pub = next_shown(f, CL_PUBLICATION, &at));)
		for (size_t k = 0; next_published(f->catalog, pub, &k, &how);)
			if (!keyed || str_eq(name, how.as->name))
				TRY(emit_table(f, pub, &how));
	return NULL;
}

static const struct gw_relation relations[] = {
    {GW_TABLE(6104, "pg_publication", 10107, 10106), .fill = fill_publications,
	.rows = 5,
	.columns = "oid oid!, pubname name!, pubowner oid!, "
		   "puballtables bool!, pubinsert bool!, pubupdate bool!, "
		   "pubdelete bool!, pubtruncate bool!, pubviaroot bool!"},
    {GW_TABLE(6237, "pg_publication_namespace", 10109, 10108),
	.fill = fill_schemas, .rows = 5,
	.columns = "oid oid!, pnpubid oid!, pnnspid oid!"},
    {GW_TABLE(6106, "pg_publication_rel", 10111, 10110), .fill = fill_entries,
	.rows = 20,
	.columns = "oid oid!, prpubid oid!, prrelid oid!, "
		   "prqual pg_node_tree, prattrs int2vector"},
    {.oid = 12068,
	.name = "pg_publication_tables",
	.fill = fill_tables,
	.rows = 20,
	.columns = "pubname name, schemaname name, tablename name+, attnames "
		   "name[], rowfilter text"},
};
GW_RELATIONS(publications);

/* A PostgreSQL subscriber reads column lists and row filters through this. */
SET_OPEN(publication_tables)
{
	struct gw_row_list *rows = gw_row_list_new(ctx->arena, 3);
	const struct cl_object *pub;
	struct cl_coverage how;
	struct gw_caller call;

	UNUSED(n);
	TRY(gw_caller_of(ctx, &call));
	pub = cl_find_name(
	    call.catalog, CL_PUBLICATION, call.env.database, args[0].u.s);
	if (!pub)
		return cl_undefined(ctx->arena, CL_PUBLICATION, args[0].u.s);
	for (size_t at = 0; next_published(call.catalog, pub, &at, &how);) {
		const struct cl_table *t = how.as;
		const struct cl_object *entry =
		    how.unfiltered
			? NULL
			: cl_publication_entry(call.catalog,
			      CL_PUBLICATION_TABLE, pub->id, cl_table_oid(t));
		struct val row[] = {val_int(EX_OID, cl_table_oid(t)),
		    val_null(EX_INT2VECTOR), val_null(EX_PG_NODE_TREE)};
		struct buf numbers;

		buf_init(&numbers, ctx->arena);
		for (uint32_t i = 0; entry && i < entry->u.entry.n_columns; i++)
			buf_printf(&numbers, " %u",
			    cl_column_attnum(
				t, cl_table_column_id(
				       t, entry->u.entry.columns[i])));
		if (numbers.len)
			TRY(ex_in(ctx->arena, ctx->env, EX_INT2VECTOR, -1,
			    buf_view(&numbers), &row[1]));
		if (entry && entry->u.entry.filter)
			row[2] = val_str(
			    EX_PG_NODE_TREE, str_c(gw_tree_handle(ctx->arena,
						 "PUBLICATION", entry->id, 0)));
		gw_row_list_add(ctx->arena, rows, row);
	}
	*state = rows;
	return NULL;
}

static const struct ex_func funcs[] = {
    {GW_SET_FUNCTION(6119, "pg_get_publication_tables", publication_tables,
	 EX_RECORD, EX_TEXT),
	FN_NAMES("pubname"),
	FN_COLUMNS({"relid", EX_OID, -1}, {"attrs", EX_INT2VECTOR, -1},
	    {"qual", EX_PG_NODE_TREE, -1})},
};
GW_FUNCTIONS(publications);
