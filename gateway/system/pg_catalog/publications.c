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
		gw_set_char(f, "pubgencols", p->generated ? 's' : 'n');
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
		    cl_entry_lists(how->entry, t->columns[i].id) &&
		    (f->env->postgres < 18 ||
			cl_column_is_published(
			    &t->columns[i], pub->u.publication.generated)))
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

/* Fills relid, attrs and qual. Without a column list, attrs is NULL unless
 * `all_columns` is set. */
static struct err *
describe_published(const struct ex_ctx *ctx, const struct cl_catalog *c,
    const struct cl_object *pub, const struct cl_coverage *how,
    bool all_columns, struct val *row)
{
	const struct cl_table *t = how->as;
	const struct cl_object *o =
	    how->unfiltered ? NULL
			    : cl_publication_entry(c, CL_PUBLICATION_TABLE,
				  pub->id, cl_table_oid(t));
	uint32_t n_listed = o ? o->u.entry.n_columns : 0;
	struct buf numbers;

	row[0] = val_int(EX_OID, cl_table_oid(t));
	row[1] = val_null(EX_INT2VECTOR);
	row[2] = o && o->u.entry.filter
		     ? val_str(EX_PG_NODE_TREE, str_c(gw_tree_handle(ctx->arena,
						    "PUBLICATION", o->id, 0)))
		     : val_null(EX_PG_NODE_TREE);
	buf_init(&numbers, ctx->arena);
	for (uint32_t i = 0; i < n_listed; i++)
		buf_printf(&numbers, " %u",
		    cl_column_attnum(
			t, cl_table_column_id(t, o->u.entry.columns[i])));
	for (uint32_t i = 0; all_columns && !n_listed && i < t->n_columns; i++)
		if (cl_table_column(t, t->columns[i].name) == &t->columns[i] &&
		    cl_column_is_published(
			&t->columns[i], pub->u.publication.generated))
			buf_printf(&numbers, " %u",
			    cl_column_attnum(t, &t->columns[i]));
	return numbers.len ? ex_in(ctx->arena, ctx->env, EX_INT2VECTOR, -1,
				 buf_view(&numbers), &row[1])
			   : NULL;
}

static struct err *
find_publication(struct arena *a, const struct gw_caller *call, struct str name,
    const struct cl_object **out)
{
	*out = cl_find_name(
	    call->catalog, CL_PUBLICATION, call->env.database, name);
	return *out ? NULL : cl_undefined(a, CL_PUBLICATION, name);
}

/* A PostgreSQL subscriber reads column lists and row filters through this. */
SET_OPEN(publication_tables)
{
	struct gw_row_list *rows = gw_row_list_new(ctx->arena, 3);
	const struct cl_object *pub;
	struct cl_coverage how;
	struct gw_caller call;
	struct val row[3];

	UNUSED(n);
	TRY(gw_caller_of(ctx, &call));
	TRY(find_publication(ctx->arena, &call, args[0].u.s, &pub));
	for (size_t at = 0; next_published(call.catalog, pub, &at, &how);) {
		TRY(describe_published(
		    ctx, call.catalog, pub, &how, false, row));
		gw_row_list_add(ctx->arena, rows, row);
	}
	*state = rows;
	return NULL;
}

/* Whether one of the publications sends t under the name of an ancestor. */
static bool
is_sent_as_ancestor(const struct cl_catalog *c,
    const struct cl_object *const *pubs, uint32_t n, const struct cl_table *t)
{
	struct cl_coverage how;

	for (uint32_t i = 0; i < n; i++)
		if (cl_publishes(c, pubs[i], t, &how) && how.depth)
			return true;
	return false;
}

/* Since version 16, a subscriber lists all its publications in one call. */
SET_OPEN(tables_of_publications)
{
	struct gw_row_list *rows = gw_row_list_new(ctx->arena, 4);
	struct ex_array names = ex_array_open(args[0]);
	const struct cl_object **pubs = NULL;
	uint32_t n_pubs = 0, cap = 0;
	struct val name, row[4];
	struct cl_coverage how;
	struct gw_caller call;

	UNUSED(n);
	TRY(gw_caller_of(ctx, &call));
	while (ex_array_next(&names, &name)) {
		const struct cl_object *pub;
		uint32_t i = 0;

		if (name.null)
			return ERR(ctx->arena, ERRCODE_NULL_VALUE_NOT_ALLOWED,
			    "null array element not allowed in this context");
		TRY(find_publication(ctx->arena, &call, name.u.s, &pub));
		while (i < n_pubs && pubs[i] != pub)
			i++;
		pubs = arena_more(
		    ctx->arena, pubs, n_pubs, &cap, sizeof(struct cl_object *));
		pubs[i] = pub;
		n_pubs += i == n_pubs;
	}
	for (uint32_t i = 0; i < n_pubs; i++)
		for (size_t at = 0;
		     next_published(call.catalog, pubs[i], &at, &how);) {
			if (is_sent_as_ancestor(
				call.catalog, pubs, n_pubs, how.as))
				continue;
			row[0] = val_int(EX_OID, pubs[i]->id);
			TRY(describe_published(
			    ctx, call.catalog, pubs[i], &how, true, row + 1));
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
    {GW_SET_FUNCTION(2120002, "pg_get_publication_tables",
	 tables_of_publications, EX_RECORD, EX_TEXT_ARRAY),
	.typed_args = 1, FN_NAMES("pubname"),
	FN_COLUMNS({"pubid", EX_OID, -1}, {"relid", EX_OID, -1},
	    {"attrs", EX_INT2VECTOR, -1}, {"qual", EX_PG_NODE_TREE, -1})},
};
GW_FUNCTIONS(publications);
