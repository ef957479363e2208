/* Maps the publisher's tables and columns to the local ones, by name. */
#include "base/log.h"
#include "cluster/hierarchy.h"
#include "cluster/oid.h"
#include "cluster/publication.h"
#include "expr/scalar/reg.h"
#include "gateway/replication/apply_int.h"
#include "gateway/replication/publisher.h"
#include "sql/bind/extension.h"
#include "sql/bind/system.h"

#define TABLES_MAX                                                             \
	(4 * CL_SUBSCRIBED_MAX) /* that one connection may describe */

struct err *
gw_apply_describe(
    struct gw_apply *x, struct arena *a, const struct wire_logical *m)
{
	struct gw_apply_table *t = map_get(x->tables, MAP_KEY(&m->relation));
	struct arena *own;
	struct wire_relation *r;

	if (t && t->n_rows)
		TRY(gw_apply_flush(x, a));
	if (t)
		arena_free(t->arena);
	else if (map_count(x->tables) == TABLES_MAX)
		return ERR(a, ERRCODE_CONFIGURATION_LIMIT_EXCEEDED,
		    "the publisher has described too many tables");
	own = arena_new(x->arena, "table");
	t = NEW(own, struct gw_apply_table);
	t->arena = own;
	r = &t->remote;
	*r = m->description;
	r->schema =
	    arena_str(own, r->schema.len ? r->schema : STR("pg_catalog"));
	r->name = arena_str(own, r->name);
	r->columns =
	    arena_dup(own, r->columns, (r->n_columns + 1) * sizeof *r->columns);
	for (uint32_t i = 0; i < r->n_columns; i++)
		r->columns[i].name = arena_str(own, r->columns[i].name);
	map_put(x->tables, MAP_KEY(&m->relation), t);
	return NULL;
}

/* ---- the local table ---- */

static const struct cl_table *
find_local(const struct gw_apply *x, const struct cl_catalog *c,
    const struct wire_relation *r)
{
	const struct cl_object *o = cl_find_relation(
	    c, sql_schema_id(c, x->subscription->database, r->schema), r->name);

	return o && o->kind == CL_TABLE && !o->u.table.query ? &o->u.table
							     : NULL;
}

static void
find_entry(const struct gw_apply *x, struct gw_apply_table *t, uint32_t oid)
{
	const struct cl_subscription *s = x->subscription;

	t->subscribed = false;
	for (uint32_t i = 0; i < s->n_tables; i++)
		if (s->tables[i].table == oid)
			t->subscribed = gw_progress_table(
			    &x->progress, &s->tables[i], &t->from_lsn);
}

static void
inspect_tree(struct gw_apply_table *t, const struct cl_catalog *c,
    const struct cl_table *local)
{
	uint32_t n;
	const struct cl_table **all = cl_descendants(t->mapping, c, local, &n);
	const struct cl_trigger *trigger;
	const struct cl_index *x;

	t->has_triggers = t->has_uniques = false;
	while (n--) {
		for (size_t at = 0;
		     (trigger = cl_trigger_each(c, cl_table_oid(all[n]), &at));)
			t->has_triggers |= trigger->type & CL_TRIGGER_ROW &&
					   (trigger->enabled == 'R' ||
					       trigger->enabled == 'A');
		for (size_t at = 0; (x = cl_index_each(c, all[n]->id, &at));)
			t->has_uniques |= x->unique || x->exclusion;
	}
}

/* The local key serves if the publisher's identity includes it. Otherwise rows
 * are looked up by that identity. */
static void
choose_key(struct gw_apply_table *t, const struct cl_catalog *c,
    const struct cl_table *local, const uint32_t *ids)
{
	struct cl_replica_identity id = cl_replica_identity(c, local);
	const struct wire_relation *r = &t->remote;
	uint32_t found = 0, identifying = 0;
	struct cl_primary key;

	if (!id.n && cl_table_primary(c, local, &key) &&
	    !(key.index && key.index->deferrable))
		memcpy(id.columns, key.columns,
		    (id.n = key.n) * sizeof *key.columns);
	for (uint32_t i = 0; i < r->n_columns; i++) {
		identifying += r->columns[i].is_key;
		found += t->columns[i].finds =
		    r->columns[i].is_key &&
		    cl_ids_have(id.columns, id.n, ids[i]);
	}
	t->has_key = id.n && found == id.n;
	if (t->has_key)
		return;
	for (uint32_t i = 0; i < r->n_columns; i++)
		t->columns[i].finds = r->columns[i].is_key;
	t->has_key = identifying && !r->full;
	t->has_uniques |= id.n > 0;
}

/* The search path is empty, so "=" alone would miss an extension's operator,
 * and compare citext as text. */
static const char *
equality_of(const struct gw_apply *x, struct arena *a,
    const struct cl_catalog *c, uint32_t type)
{
	const struct sql_env env = {
	    .catalog = c, .database = x->subscription->database};
	uint32_t schema = sql_member_schema(
	    &env, ex_type_elem(type) ? NULL : ex_extension_of_type(type));

	return arena_printf(a, "OPERATOR(%s.=)",
	    gw_quoted_name(a, STR_NONE, sql_schema_name(c, schema)));
}

/* Sets column->indexed. Returns the OID of the collation that the index of the
 * replica identity names for the column, or 0. */
static uint32_t
inspect_indexes(const struct cl_catalog *c, const struct cl_table *local,
    uint32_t id, struct gw_apply_column *column)
{
	const struct cl_index *x;
	uint32_t collation = 0;

	column->indexed = cl_table_in_key(local, id);
	for (size_t at = 0; (x = cl_index_each(c, local->id, &at));) {
		bool is_identity = local->replica_identity == 'i' &&
				   local->replica_index == cl_index_oid(x);

		if (x->method.len && !str_eq(x->method, STR("btree")))
			continue;
		for (uint32_t i = 0; i < x->n_columns; i++) {
			const struct cl_index_column *k = &x->columns[i];

			column->indexed |= k->column == id;
			if (k->column == id && cl_index_column_collates(k) &&
			    is_identity)
				collation = ex_collation_oid(k->collation);
		}
	}
	return collation;
}

/* A cast with these modifiers would cut a long value, and find another row. */
static bool
limits_length(uint32_t type)
{
	uint32_t t = ex_type_elem(type) ? ex_type_elem(type) : type;

	return t == EX_VARCHAR || t == EX_BPCHAR || t == EX_BIT ||
	       t == EX_VARBIT;
}

static bool
has_text_cast(
    const struct gw_apply *x, const struct cl_catalog *c, uint32_t type)
{
	uint32_t database = x->subscription->database;

	return cl_find_cast(c, database, EX_TEXT, type) ||
	       cl_find_cast(c, database, type, EX_TEXT);
}

/* Values are cast to the base type without its modifier. The assignment then
 * applies the column's checks, where a cast would cut a long value. */
static struct err *
map_columns(struct gw_apply *x, struct arena *a, struct gw_apply_table *t,
    const struct cl_catalog *c, const struct cl_table *local)
{
	const struct wire_relation *r = &t->remote;
	struct gw_client_rows types = {.width = 3};
	uint32_t *ids = NEW_N(a, uint32_t, r->n_columns + 1);
	struct buf oids, modifiers, collations;

	t->columns =
	    NEW_N(t->mapping, struct gw_apply_column, r->n_columns + 1);
	t->has_text_casts = false;
	buf_init(&oids, a);
	buf_init(&modifiers, a);
	buf_init(&collations, a);
	for (uint32_t i = 0; i < r->n_columns; i++) {
		const struct cl_column *column =
		    cl_table_column(local, r->columns[i].name);

		if (!column || column->generated)
			return ERR(a, ERRCODE_UNDEFINED_COLUMN,
			    "logical replication target relation \"%.*s.%.*s\" "
			    "is missing "
			    "replicated column: \"%.*s\"",
			    STR_FMT(r->schema), STR_FMT(r->name),
			    STR_FMT(r->columns[i].name));
		ids[i] = column->id;
		t->has_text_casts |= has_text_cast(x, c, column->type);
		t->columns[i].name =
		    gw_quoted_name(t->mapping, STR_NONE, column->name);
		t->columns[i].equals =
		    equality_of(x, t->mapping, c, column->type);
		buf_printf(&collations, "%s%u", i ? "," : "",
		    inspect_indexes(c, local, column->id, &t->columns[i]));
		buf_printf(&oids, "%s%u", i ? "," : "", column->type);
		buf_printf(&modifiers, "%s%d", i ? "," : "",
		    limits_length(column->type) ? -1 : column->typmod);
	}
	inspect_tree(t, c, local);
	choose_key(t, c, local, ids);
	TRY(gw_client_query(x->local, a,
	    arena_printf(a,
		"SELECT pg_catalog.format_type(t, -1), "
		"pg_catalog.format_type(t, m), CASE k WHEN 0 THEN '' ELSE "
		"' COLLATE ' || k::pg_catalog.regcollation::pg_catalog.text "
		"END FROM ROWS FROM ("
		"pg_catalog.unnest('{%s}'::pg_catalog.oid[]), "
		"pg_catalog.unnest('{%s}'::pg_catalog.int4[]), "
		"pg_catalog.unnest('{%s}'::pg_catalog.oid[])) u (t, m, k)",
		buf_cstr(&oids), buf_cstr(&modifiers), buf_cstr(&collations)),
	    &types));
	ASSERT(types.n == r->n_columns);
	for (size_t i = 0; i < types.n; i++) {
		t->columns[i].type =
		    arena_cstr(t->mapping, types.values[3 * i]);
		t->columns[i].stored_type =
		    arena_cstr(t->mapping, types.values[3 * i + 1]);
		t->columns[i].collate =
		    arena_cstr(t->mapping, types.values[3 * i + 2]);
	}
	return NULL;
}

static bool
has_slot(const struct cl_catalog *c, uint32_t database)
{
	const struct cl_object *o;

	for (size_t at = 0; (o = cl_each(c, CL_REPLICATION_SLOT, &at));)
		if (o->u.slot.database == database)
			return true;
	return false;
}

/* Whether each subscribed table is fed by another of the published ones. */
static bool
feeds_none(const struct gw_apply *x, struct arena *a,
    const struct gw_client_rows *published, uint32_t oid)
{
	const struct cl_subscription *s = x->subscription;
	struct map *fed = map_new(a);

	for (size_t i = 0; i < published->n; i++) {
		const struct str *row = &published->values[3 * i];
		const struct cl_table *local = find_local(x,
		    gw_apply_catalog(x),
		    &(struct wire_relation){.schema = row[0], .name = row[1]});
		uint32_t target = local ? cl_table_oid(local) : 0;
		uint64_t source;

		if (str_u64(row[2], &source) && source != oid)
			map_put(fed, MAP_KEY(&target), fed);
	}
	for (uint32_t i = 0; i < s->n_tables; i++)
		if (!map_get(fed, MAP_KEY(&s->tables[i].table)))
			return false;
	return true;
}

/* The changes of a table that the publication has gained are skipped until a
 * REFRESH, so it need not exist here. But a subscribed table that was renamed
 * on either side must stop the stream, or its changes would be lost. */
static struct err *
ignore_missing(
    struct gw_apply *x, struct arena *a, struct gw_apply_table *t, uint32_t oid)
{
	const struct wire_relation *r = &t->remote;
	struct gw_client *l = gw_client_new(x->worker, a);
	struct gw_client_rows published;
	struct err *e;

	l->waiting = x->remote->waiting;
	l->arg = x->remote->arg;
	e = gw_publisher_connect(l, a, x->catalog, x->subscription);
	if (!e)
		e = gw_publisher_tables(l, a, x->subscription, &published);
	gw_client_close(l);
	TRY(e);
	if (t->subscribed || !feeds_none(x, a, &published, oid))
		return ERR(a, ERRCODE_UNDEFINED_TABLE,
		    "logical replication target relation \"%.*s.%.*s\" does "
		    "not exist",
		    STR_FMT(r->schema), STR_FMT(r->name));
	LOG(x->worker->world, LOG_INFO, "replication", "table_not_subscribed",
	    "subscription=%u oid=%u", x->id, oid);
	t->ignored = true;
	return NULL;
}

static struct err *
map_table(
    struct gw_apply *x, struct arena *a, struct gw_apply_table *t, uint32_t oid)
{
	const struct cl_catalog *c = gw_apply_catalog(x);
	const struct wire_relation *r = &t->remote;
	const struct cl_table *local = find_local(x, c, r);

	if (!local)
		return ignore_missing(x, a, t, oid);
	arena_free(t->mapping);
	t->mapping = arena_new(t->arena, "mapping");
	t->catalog = cl_catalog_version(c);
	t->name = gw_quoted_name(t->mapping, r->schema, r->name);
	t->only = local->partitioning.strategy ? "" : "ONLY ";
	t->is_streamed = has_slot(c, local->database);
	find_entry(x, t, cl_table_oid(local));
	return t->subscribed ? map_columns(x, a, t, c, local) : NULL;
}

struct err *
gw_apply_find(struct gw_apply *x, struct arena *a, uint32_t oid,
    struct gw_apply_table **out)
{
	struct gw_apply_table *t = map_get(x->tables, MAP_KEY(&oid));

	*out = NULL;
	if (!t)
		return ERR(a, ERRCODE_PROTOCOL_VIOLATION,
		    "the publisher has not described the table with OID %u",
		    oid);
	if (t->ignored)
		return NULL;
	if (!t->mapping ||
	    (!t->n_rows &&
		t->catalog != cl_catalog_version(gw_apply_catalog(x))))
		TRY(map_table(x, a, t, oid));
	if (t->subscribed && x->commit_lsn >= t->from_lsn)
		*out = t;
	return NULL;
}
