#include "gateway/system/dump.h"

#include "gateway/schema/table_options.h"
#include "gateway/session/context.h"
#include "gateway/session/txn/txn_definitions.h"
#include "gateway/session/txn/txn_travel.h"
#include "gateway/system/caller.h"
#include "gateway/system/objects.h"
#include "sql/parse/annotation.h"

static bool
is_dumper(const struct gw_session *s, const char *program)
{
	const char *mode =
	    gw_setting_get(gw_session_settings(s), "skaidb.dump_mode");

	if (strcmp(mode, "auto") != 0)
		return strcmp(mode, "on") == 0;
	return !strcmp(
	    gw_setting_get(gw_session_settings(s), "application_name"),
	    program);
}

bool
gw_session_dumps(const struct gw_session *s)
{
	return is_dumper(s, "pg_dump");
}

bool
gw_session_dumps_roles(const struct gw_session *s)
{
	return is_dumper(s, "pg_dumpall");
}

static void
put_columns(struct buf *b, const char *name, const struct cl_table *t,
    const uint32_t *ids, uint32_t n)
{
	for (uint32_t i = 0; i < n; i++)
		sql_annotation_put(
		    b, i ? NULL : name, cl_table_column_id(t, ids[i])->name);
}

bool
gw_dump_creates_key(const struct cl_table *t)
{
	uint32_t n = 0;

	for (uint32_t i = 0; i < t->n_columns; i++)
		n += sql_column_visible(&t->columns[i]);
	return t->open || t->series.window_us || n + 2 > CL_COLUMNS_MAX;
}

static void
put_flagged(
    struct buf *b, const char *name, const struct cl_table *t, uint32_t flag)
{
	for (uint32_t i = 0; i < t->n_columns; i++) {
		if (!sql_column_visible(&t->columns[i]) ||
		    !(t->columns[i].flags & flag))
			continue;
		sql_annotation_put(b, name, t->columns[i].name);
		name = NULL;
	}
}

static const char *
annotation(
    struct arena *a, const struct cl_catalog *c, const struct cl_table *t)
{
	const char *untyped = "untyped";
	struct buf b;

	buf_init(&b, a);
	if (gw_dump_creates_key(t) && cl_table_has_key(t)) {
		put_columns(
		    &b, t->open ? "open" : "key", t, t->pkey, t->n_pkey);
		sql_annotation_put(&b, "constraint", t->pkey_name);
	} else if (t->open) {
		sql_annotation_put(&b, "keyless", STR("true"));
	}
	put_flagged(&b, "mixed", t, CL_COL_MIXED);
	for (uint32_t i = 0; t->open && i < t->n_columns; i++) {
		if (!sql_column_visible(&t->columns[i]) ||
		    t->columns[i].type != EX_UNKNOWN)
			continue;
		sql_annotation_put(&b, untyped, t->columns[i].name);
		untyped = NULL;
	}
	gw_table_options_annotate(&b, c, t);
	return sql_annotation_text(&b);
}

static const struct cl_column *
first_column(const struct cl_table *t)
{
	for (uint32_t i = 0; i < t->n_columns; i++)
		if (sql_column_visible(&t->columns[i]))
			return &t->columns[i];
	return NULL;
}

int32_t
gw_dump_typmod(struct arena *a, const struct cl_catalog *catalog,
    const struct cl_table *t, const struct cl_column *c)
{
	if (c == first_column(t) && *annotation(a, catalog, t))
		return -(int32_t)cl_table_oid(t);
	return c->domain ? -1 : c->typmod;
}

uint32_t
gw_dump_result_type(const struct gw_session *s,
    const struct cl_catalog *catalog, uint32_t table, uint32_t type)
{
	const struct cl_object *o;

	if (!table ||
	    (type != EX_FLOAT4 && type != EX_FLOAT8 && type != EX_NUMERIC &&
		type != EX_VARBIT) ||
	    !gw_session_dumps(s))
		return type;
	o = cl_relation_by_oid(catalog, table);
	return o && o->kind == CL_TABLE && o->u.table.open ? EX_TEXT : type;
}

struct str
gw_dump_query(struct arena *a, const struct cl_catalog *catalog,
    const struct cl_table *t, struct str query)
{
	return str_c(arena_printf(a, "%.*s%s;", (int)query.len - 1, query.p,
	    annotation(a, catalog, t)));
}

/* pg_dump --jobs asks for one. */
BODY(export_snapshot)
{
	struct gw_session *s;
	struct str id;

	UNUSED(args);
	UNUSED(n);
	TRY(gw_running_session(ctx, &s));
	TRY(gw_travel_export(s, ctx->arena, &id));
	*out = val_str(EX_TEXT, id);
	return NULL;
}

static const struct ex_func funcs[] = {
    FN_VOLATILE(3809, "pg_export_snapshot", export_snapshot, EX_TEXT),
};
GW_FUNCTIONS(dump);

const char *
gw_dump_type(void *session, struct arena *a, int32_t typmod)
{
	struct gw_session *s = gw_session_of(session);
	const struct cl_catalog *catalog = gw_names_catalog(s);
	const struct cl_object *o =
	    gw_session_dumps(s) ? cl_relation_by_oid(catalog, -(uint32_t)typmod)
				: NULL;
	const struct cl_column *c =
	    o && o->kind == CL_TABLE ? first_column(&o->u.table) : NULL;

	if (!c)
		return NULL;
	return arena_printf(a, "%s%s",
	    c->domain               ? sql_print_type(a, c->domain, -1)
	    : c->type == EX_UNKNOWN ? "text"
				    : sql_print_type(a, c->type, c->typmod),
	    annotation(a, catalog, &o->u.table));
}
