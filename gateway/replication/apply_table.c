/* Maps the publisher's tables and columns to the local ones, by name. */
#include "cluster/hierarchy.h"
#include "cluster/oid.h"
#include "cluster/publication.h"
#include "gateway/replication/apply_int.h"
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
	struct gw_client_rows types = {.width = 2};
	uint32_t *ids = NEW_N(a, uint32_t, r->n_columns + 1);
	struct buf oids, modifiers;

	t->columns =
	    NEW_N(t->mapping, struct gw_apply_column, r->n_columns + 1);
	t->has_text_casts = false;
	buf_init(&oids, a);
	buf_init(&modifiers, a);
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
		buf_printf(&oids, "%s%u", i ? "," : "", column->type);
		buf_printf(&modifiers, "%s%d", i ? "," : "",
		    limits_length(column->type) ? -1 : column->typmod);
	}
	inspect_tree(t, c, local);
	choose_key(t, c, local, ids);
	TRY(gw_client_query(x->local, a,
	    arena_printf(a,
		"SELECT pg_catalog.format_type(t, -1), "
		"pg_catalog.format_type(t, m) FROM ROWS FROM ("
		"pg_catalog.unnest('{%s}'::pg_catalog.oid[]), "
		"pg_catalog.unnest('{%s}'::pg_catalog.int4[])) u (t, m)",
		buf_cstr(&oids), buf_cstr(&modifiers)),
	    &types));
	ASSERT(types.n == r->n_columns);
	for (size_t i = 0; i < types.n; i++) {
		t->columns[i].type =
		    arena_cstr(t->mapping, types.values[2 * i]);
		t->columns[i].stored_type =
		    arena_cstr(t->mapping, types.values[2 * i + 1]);
	}
	return NULL;
}

static struct err *
map_table(struct gw_apply *x, struct arena *a, struct gw_apply_table *t)
{
	const struct cl_catalog *c = gw_apply_catalog(x);
	const struct wire_relation *r = &t->remote;
	const struct cl_table *local = find_local(x, c, r);

	if (!local)
		return ERR(a, ERRCODE_UNDEFINED_TABLE,
		    "logical replication target relation \"%.*s.%.*s\" does "
		    "not exist",
		    STR_FMT(r->schema), STR_FMT(r->name));
	arena_free(t->mapping);
	t->mapping = arena_new(t->arena, "mapping");
	t->catalog = cl_catalog_version(c);
	t->name = gw_quoted_name(t->mapping, r->schema, r->name);
	t->only = local->partitioning.strategy ? "" : "ONLY ";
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
	if (!t->mapping ||
	    (!t->n_rows &&
		t->catalog != cl_catalog_version(gw_apply_catalog(x))))
		TRY(map_table(x, a, t));
	if (t->subscribed && x->commit_lsn >= t->from_lsn)
		*out = t;
	return NULL;
}
