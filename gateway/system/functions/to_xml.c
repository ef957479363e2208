/* query_to_xml and its relatives, which map rows to XML. They read through SQL,
 * so privileges and policies apply. */
#include "expr/guarded.h"
#include "expr/xml/xml.h"
#include "gateway/system/functions/query_text.h"
#include "gateway/system/relation.h"

/* Each of these lists an OID, a name, and the name as SQL text. */
#define TABLES                                                                 \
	"SELECT oid, relname, oid::pg_catalog.regclass::pg_catalog.text FROM " \
	"pg_catalog.pg_class WHERE "
#define SCHEMAS "SELECT oid, nspname, '' FROM pg_catalog.pg_namespace WHERE "
#define EQUALS  " OPERATOR(pg_catalog.=) "

struct mapping {
	const struct ex_ctx *ctx;
	bool nulls, forest;
	struct str namespace;
	unsigned depth;
	const char *row_name;
	struct buf out;
};

/* All functions end with the same three arguments. */
static struct mapping
mapping_of(const struct ex_ctx *ctx, const struct val *args, uint32_t n)
{
	return (struct mapping){.ctx = ctx,
	    .nulls = args[n - 3].u.b,
	    .forest = args[n - 2].u.b,
	    .namespace = args[n - 1].u.s,
	    .out = {.arena = ctx->arena}};
}

static struct err *
finish(const struct mapping *m, struct val *out)
{
	ex_set_str(out, buf_view(&m->out));
	return ex_room(m->ctx, m->out.len);
}

static void
open_element(struct mapping *m, const char *name, const char *after)
{
	buf_printf(&m->out, "<%s", name);
	if (!m->depth)
		ex_xml_put_attribute(&m->out, STR("xmlns:xsi"),
		    STR("http://www.w3.org/2001/XMLSchema-instance"));
	if (!m->depth++ && m->namespace.len)
		ex_xml_put_attribute(&m->out, STR("xmlns"), m->namespace);
	buf_printf(&m->out, ">%s", after);
}

static void
close_element(struct mapping *m, const char *name, const char *after)
{
	m->depth--;
	buf_printf(&m->out, "</%s>%s", name, after);
}

/* ---- rows ---- */

struct row {
	struct mapping *mapping;
	struct ex_ctx ctx;
	const struct gw_plan *plan;
	const struct val *values;
};

static struct err *
put_row(void *arg)
{
	const struct row *r = arg;
	struct mapping *m = r->mapping;

	open_element(m, m->row_name, "\n");
	for (uint32_t i = 0; i < r->plan->n_columns; i++) {
		const char *name =
		    ex_xml_name(r->ctx.arena, r->plan->columns[i].name, true);

		if (!r->values[i].null) {
			buf_printf(&m->out, "  <%s>", name);
			TRY(ex_xml_put_value(
			    &r->ctx, &m->out, r->values[i], true));
			buf_printf(&m->out, "</%s>\n", name);
		} else if (m->nulls) {
			buf_printf(&m->out, "  <%s xsi:nil=\"true\"/>\n", name);
		}
	}
	close_element(m, m->row_name, "\n\n");
	return ex_room(&r->ctx, m->out.len);
}

static struct err *
row_ev(void *arg, struct arena *a, const struct gw_plan *plan,
    const struct val *values)
{
	struct mapping *m = arg;
	struct row r = {m, {.arena = a, .env = m->ctx->env}, plan, values};

	return ex_guarded(a, r.ctx.env, put_row, &r);
}

/* `name` is NULL unless the rows are those of a table. */
static struct err *
put_rows(struct mapping *m, const char *name, struct str sql, bool is_fetch)
{
	struct gw_query_text q = {sql, is_fetch, NULL, {row_ev, m, NULL}};

	m->row_name = name && m->forest ? name : "row";
	if (!m->forest)
		open_element(m, name ? name : "table", "\n\n");
	TRY(gw_query_text_run(m->ctx, &q));
	if (!m->forest)
		close_element(m, name ? name : "table", "\n");
	return NULL;
}

/* ---- tables and schemas ---- */

struct object {
	uint32_t oid;
	const char *name, *sql;
};

struct objects {
	struct arena *arena;
	struct object *items;
	uint32_t n, cap;
};

typedef struct err *put_fn(struct mapping *m, const struct object *o);

static struct err *
object_ev(void *arg, struct arena *a, const struct gw_plan *plan,
    const struct val *values)
{
	struct objects *l = arg;

	UNUSED(plan);
	l->items =
	    arena_more(l->arena, l->items, l->n, &l->cap, sizeof *l->items);
	l->items[l->n++] = (struct object){(uint32_t)values[0].u.i,
	    ex_xml_name(l->arena, arena_cstr(a, values[1].u.s), true),
	    arena_cstr(l->arena, values[2].u.s)};
	return NULL;
}

static struct err *
list_objects(const struct ex_ctx *ctx, const char *sql, struct objects *out)
{
	*out = (struct objects){.arena = ctx->arena};
	return gw_query_text_run(
	    ctx, &(struct gw_query_text){
		     .text = str_c(sql), .sink = {object_ev, out}});
}

/* An element that holds the objects which `sql` lists. */
static struct err *
put_container(struct mapping *m, const char *name, const char *sql, put_fn *put)
{
	struct objects l;

	TRY(list_objects(m->ctx, sql, &l));
	open_element(m, name, "\n\n");
	for (uint32_t i = 0; i < l.n; i++) {
		TRY(put(m, &l.items[i]));
		buf_u8(&m->out, '\n');
	}
	close_element(m, name, "\n");
	return NULL;
}

static struct err *
put_table(struct mapping *m, const struct object *o)
{
	return put_rows(m, o->name,
	    str_c(arena_printf(m->ctx->arena, "SELECT * FROM %s", o->sql)),
	    false);
}

static struct err *
put_schema(struct mapping *m, const struct object *o)
{
	const char *sql = arena_printf(m->ctx->arena,
	    TABLES "relnamespace" EQUALS "'%u' AND relkind" EQUALS
		   "ANY ('{r,m,v}') AND "
		   "pg_catalog.has_table_privilege(oid, 'SELECT') ORDER BY 2",
	    o->oid);

	return put_container(m, o->name, sql, put_table);
}

/* ---- the functions ---- */

BODY(query_to_xml)
{
	struct mapping m = mapping_of(ctx, args, n);

	TRY(put_rows(&m, NULL, args[0].u.s, false));
	return finish(&m, out);
}

BODY(cursor_to_xml)
{
	struct mapping m = mapping_of(ctx, args, n);
	struct buf sql = {.arena = ctx->arena};

	buf_printf(&sql, "FETCH %d FROM ", (int)args[1].u.i);
	ex_quote_ident(&sql, args[0].u.s, true);
	TRY(put_rows(&m, NULL, buf_view(&sql), true));
	return finish(&m, out);
}

BODY(table_to_xml)
{
	struct mapping m = mapping_of(ctx, args, n);
	uint32_t oid = (uint32_t)args[0].u.i;
	struct objects l;

	TRY(list_objects(ctx,
	    arena_printf(ctx->arena, TABLES "oid" EQUALS "'%u'", oid), &l));
	if (!l.n)
		return ERR(ctx->arena, ERRCODE_UNDEFINED_TABLE,
		    "relation with OID %u does not exist", oid);
	TRY(put_table(&m, l.items));
	return finish(&m, out);
}

BODY(schema_to_xml)
{
	struct mapping m = mapping_of(ctx, args, n);
	const char *given = arena_cstr(ctx->arena, args[0].u.s);
	const char *name = ex_xml_name(ctx->arena, given, true);
	struct objects l;

	TRY(list_objects(ctx, SCHEMAS "true", &l));
	for (uint32_t i = 0; i < l.n; i++) {
		if (strcmp(l.items[i].name, name) != 0)
			continue;
		TRY(put_schema(&m, &l.items[i]));
		return finish(&m, out);
	}
	return ERR(ctx->arena, ERRCODE_INVALID_SCHEMA_NAME,
	    "schema \"%s\" does not exist", given);
}

BODY(database_to_xml)
{
	static const char sql[] =
	    SCHEMAS "nspname OPERATOR(pg_catalog.!~) "
		    "'^(pg_|information_schema$|skaidb$)' AND "
		    "pg_catalog.has_schema_privilege(oid, 'USAGE') ORDER BY 2";
	struct mapping m = mapping_of(ctx, args, n);
	struct gw_caller call;

	TRY(gw_caller_of(ctx, &call));
	TRY(put_container(&m,
	    ex_xml_name(
		ctx->arena, arena_cstr(ctx->arena, ctx->env->database), true),
	    sql, put_schema));
	return finish(&m, out);
}

BODY(refuse)
{
	UNUSED(args);
	UNUSED(n);
	UNUSED(out);
	return ERR(ctx->arena, ERRCODE_FEATURE_NOT_SUPPORTED,
	    "generating an XML Schema is not supported");
}

#define TYPES EX_BOOL, EX_BOOL, EX_TEXT
#define NAMES "nulls", "tableforest", "targetns"
#define HEAD(id, name, body, ...)                                              \
	FN_HEAD(id, name, EX_XML, __VA_ARGS__), .fn = body, .strict = true,    \
						.volatility = EX_VOLATILE,     \
						.properties = EX_RUNS_QUERY
#define OF(id, name, body, type, arg)                                          \
	{                                                                      \
		HEAD(id, name, body, type, TYPES), FN_NAMES(arg, NAMES)        \
	}

static const struct ex_func funcs[] = {
    OF(2923, "table_to_xml", table_to_xml, EX_REGCLASS, "tbl"),
    OF(2924, "query_to_xml", query_to_xml, EX_TEXT, "query"),
    {HEAD(2925, "cursor_to_xml", cursor_to_xml, EX_REFCURSOR, EX_INT4, TYPES),
	FN_NAMES("cursor", "count", NAMES)},
    OF(2933, "schema_to_xml", schema_to_xml, EX_NAME, "schema"),
    {HEAD(2936, "database_to_xml", database_to_xml, TYPES), FN_NAMES(NAMES)},
    OF(2926, "table_to_xmlschema", refuse, EX_REGCLASS, "tbl"),
    OF(2927, "query_to_xmlschema", refuse, EX_TEXT, "query"),
    OF(2928, "cursor_to_xmlschema", refuse, EX_REFCURSOR, "cursor"),
    OF(2929, "table_to_xml_and_xmlschema", refuse, EX_REGCLASS, "tbl"),
    OF(2930, "query_to_xml_and_xmlschema", refuse, EX_TEXT, "query"),
    OF(2934, "schema_to_xmlschema", refuse, EX_NAME, "schema"),
    OF(2935, "schema_to_xml_and_xmlschema", refuse, EX_NAME, "schema"),
    {HEAD(2937, "database_to_xmlschema", refuse, TYPES), FN_NAMES(NAMES)},
    {HEAD(2938, "database_to_xml_and_xmlschema", refuse, TYPES),
	FN_NAMES(NAMES)},
};
GW_FUNCTIONS(to_xml);
