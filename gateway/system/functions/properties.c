/* Functions that answer questions about relations, indexes and keywords. */
#include <strings.h>

#include "cluster/publication.h"
#include "expr/array/array.h"
#include "expr/text/locale.h"
#include "gateway/system/objects.h"
#include "sql/access/need.h"
#include "sql/bind/locale.h"
#include "sql/bind/text_object.h"
#include "sql/parse/pgparse.h"
#include "sql/rewrite/target.h"

static struct err *
class_argument(const struct ex_ctx *ctx, struct val v, struct gw_class *c)
{
	uint32_t oid = (uint32_t)v.u.i;
	struct gw_caller call;

	if (v.type == EX_TEXT)
		TRY(gw_class_named(ctx, v.u.s, &oid));
	TRY(gw_caller_of(ctx, &call));
	*c = gw_class_of(ctx->arena, &call.env, oid);
	return NULL;
}

/* ---- relations ---- */

/* *out has CL_TRIGGER_ bits. */
static struct err *
events_of(const struct ex_ctx *ctx, struct val relation, uint32_t column,
    bool triggers, uint32_t *out)
{
	struct gw_caller call;
	struct gw_class c;

	TRY(class_argument(ctx, relation, &c));
	TRY(gw_caller_of(ctx, &call));
	*out = c.object && c.kind != 'i'
		   ? sql_updatable_events(
			 ctx->arena, &call.env, c.object, column, triggers)
		   : 0;
	return NULL;
}

/* The result has 4 for UPDATE, 8 for INSERT and 16 for DELETE. */
BODY(relation_is_updatable)
{
	uint32_t events;

	UNUSED(n);
	TRY(events_of(ctx, args[0], 0, args[1].u.b, &events));
	ex_set_int(out, (events & CL_TRIGGER_UPDATE ? 4 : 0) |
			    (events & CL_TRIGGER_INSERT ? 8 : 0) |
			    (events & CL_TRIGGER_DELETE ? 16 : 0));
	return NULL;
}

BODY(column_is_updatable)
{
	uint32_t events = 0;

	UNUSED(n);
	if (args[1].u.i > 0)
		TRY(events_of(
		    ctx, args[0], (uint32_t)args[1].u.i, args[2].u.b, &events));
	ex_set_bool(out, sql_is_updatable(events));
	return NULL;
}

BODY(relation_is_publishable)
{
	struct gw_caller call;
	struct gw_class c;

	UNUSED(n);
	TRY(gw_caller_of(ctx, &call));
	TRY(class_argument(ctx, args[0], &c));
	if (c.kind)
		ex_set_bool(out, (c.kind == 'r' || c.kind == 'p') &&
				     !c.system &&
				     cl_is_publishable(call.catalog, c.table));
	return NULL;
}

BODY(row_security_active)
{
	struct gw_caller call;
	struct gw_class c;

	UNUSED(n);
	TRY(class_argument(ctx, args[0], &c));
	TRY(gw_caller_of(ctx, &call));
	ex_set_bool(out,
	    c.table && c.kind != 'i' &&
		sql_row_security_active(call.catalog, call.env.role, c.table));
	return NULL;
}

/* The number under which the rows are stored, which a rewrite changes. */
BODY(relation_filenode)
{
	struct gw_class c;

	UNUSED(n);
	TRY(class_argument(ctx, args[0], &c));
	if (c.object && c.kind != 'v' && c.kind != 'c')
		ex_set_int(out, sql_pkey_table((uint32_t)args[0].u.i)
				    ? sql_pkey_oid(c.object->id)
				    : c.object->id);
	return NULL;
}

BODY(replica_identity_index)
{
	struct gw_caller call;
	struct cl_primary key;
	struct gw_class c;

	UNUSED(n);
	TRY(class_argument(ctx, args[0], &c));
	TRY(gw_caller_of(ctx, &call));
	if (c.kind != 'r' || c.system)
		return NULL;
	if (c.table->replica_identity == 'i')
		ex_set_int(out, c.table->replica_index);
	else if (!c.table->replica_identity &&
		 cl_table_primary(call.catalog, c.table, &key))
		ex_set_int(out, key.index
				    ? cl_index_oid(key.index)
				    : sql_pkey_oid(cl_table_oid(c.table)));
	return NULL;
}

/* The two built-in tablespaces have no directory of their own. */
BODY(tablespace_location)
{
	UNUSED(ctx);
	UNUSED(args);
	UNUSED(n);
	ex_set_str(out, STR(""));
	return NULL;
}

/* ---- indexes ---- */

/* `properties` lists "name=" and then b, h or both for the methods that have
 * the property. Leaves *out NULL for a name that it does not list. */
static void
look_up(const char *properties, struct str name, bool hash, struct val *out)
{
	for (const char *p = properties; *p; p += strspn(p, " ")) {
		size_t len = strcspn(p, "="), all = strcspn(p, " ");

		if (len == name.len &&
		    strncasecmp(p, (const char *)name.p, len) == 0)
			ex_set_bool(
			    out, memchr(p + len, hash ? 'h' : 'b', all - len));
		p += all;
	}
}

static bool
is_hash(const struct cl_index *x)
{
	return str_eq(x->method, STR("hash"));
}

BODY(indexam_has_property)
{
	UNUSED(ctx);
	UNUSED(n);
	if (args[0].u.i == GW_AM_BTREE || args[0].u.i == GW_AM_HASH)
		look_up("can_order=b can_unique=b can_multi_col=b "
			"can_exclude=bh can_include=b",
		    args[1].u.s, args[0].u.i == GW_AM_HASH, out);
	return NULL;
}

BODY(index_has_property)
{
	struct gw_class c;

	UNUSED(n);
	TRY(class_argument(ctx, args[0], &c));
	if (c.kind == 'i')
		look_up("clusterable=b index_scan=bh bitmap_scan=bh "
			"backward_scan=bh",
		    args[1].u.s, is_hash(c.index), out);
	return NULL;
}

BODY(index_column_has_property)
{
	const struct cl_index_column *k;
	int64_t i = args[1].u.i;
	struct gw_class c;

	UNUSED(n);
	TRY(class_argument(ctx, args[0], &c));
	if (c.kind != 'i' || i < 1 ||
	    i > c.index->n_columns + c.index->n_include)
		return NULL;
	if (i > c.index->n_columns) {
		look_up("returnable=b orderable= distance_orderable=",
		    args[2].u.s, false, out);
		return NULL;
	}
	k = &c.index->columns[i - 1];
	look_up(arena_printf(ctx->arena,
		    "asc=%s desc=%s nulls_first=%s nulls_last=%s orderable=b "
		    "distance_orderable= returnable=b search_array=b "
		    "search_nulls=b",
		    k->desc ? "" : "b", k->desc ? "b" : "",
		    k->nulls_first ? "b" : "", k->nulls_first ? "" : "b"),
	    args[2].u.s, is_hash(c.index), out);
	return NULL;
}

/* ---- options and keywords ---- */

SET_OPEN(options_to_table)
{
	struct ex_array options = ex_array_open(args[0]);
	struct val v;

	UNUSED(n);
	*state = gw_row_list_new(ctx->arena, 2);
	while (ex_array_next(&options, &v)) {
		struct val row[2] = {v, val_null(EX_TEXT)};
		size_t i = 0;

		if (v.null)
			return ERR(ctx->arena, ERRCODE_NULL_VALUE_NOT_ALLOWED,
			    "null array element not allowed in this context");
		while (i < v.u.s.len && v.u.s.p[i] != '=')
			i++;
		row[0].u.s.len = i;
		if (i < v.u.s.len)
			row[1] = val_str(EX_TEXT, str_skip(v.u.s, i + 1));
		gw_row_list_add(ctx->arena, *state, row);
	}
	return NULL;
}

/* Whether the grammar takes the word as a column label without AS. */
static bool
is_bare_label(struct arena *a, const char *word)
{
	struct arena *scratch = arena_new(a, "keyword");
	struct sql_stmt *s;
	size_t n;
	bool bare =
	    !sql_parse(scratch,
		str_c(arena_printf(scratch, "SELECT 1 %s", word)), &s, &n) &&
	    s->kind == SQL_STMT_SELECT && s->u.select->targets.items[0].alias;

	arena_free(scratch);
	return bare;
}

SET_OPEN(get_keywords)
{
	static const char *const categories[] = {"unreserved",
	    "unreserved (cannot be function or type name)",
	    "reserved (can be function or type name)", "reserved"};
	const char *word;
	struct gw_caller call;
	int category;

	UNUSED(args);
	UNUSED(n);
	TRY(gw_caller_of(ctx, &call));
	*state = gw_row_list_new(ctx->arena, 5);
	for (int i = 0;
	     (word = sql_pg_keyword(i, call.env.postgres >= 17, &category));
	     i++) {
		bool bare = is_bare_label(ctx->arena, word);

		gw_row_list_add(ctx->arena, *state,
		    (struct val[]){val_str(EX_TEXT, str_c(word)),
			val_str(EX_CHAR, str_of(&"UCTR"[category], 1)),
			val_bool(bare),
			val_str(EX_TEXT, str_c(categories[category])),
			val_str(EX_TEXT, bare ? STR("can be bare label")
					      : STR("requires AS"))});
	}
	return NULL;
}

#define CLASS EX_REGCLASS
#define ABSENT(id, name, ...)                                                  \
	FN_STABLE(id, name, gw_no_such_object, __VA_ARGS__)

BODY(collation_version)
{
	struct cl_collation c;
	struct gw_caller call;

	UNUSED(n);
	TRY(gw_caller_of(ctx, &call));
	c = sql_collation(ctx->arena, call.catalog,
	    sql_collation_number(call.catalog, (uint32_t)args[0].u.i));
	TRY(sql_collation_version(
	    ctx->arena, sql_locale(&call.env), &c, &out->u.s));
	out->null = !out->u.s.len;
	return NULL;
}

BODY(database_collation_version)
{
	uint32_t database = (uint32_t)args[0].u.i;
	struct gw_caller call;

	UNUSED(n);
	TRY(gw_caller_of(ctx, &call));
	TRY(ex_locale_actual_version(
	    ctx->arena, cl_database_locale(call.catalog, database), &out->u.s));
	out->null = !out->u.s.len;
	return NULL;
}

static const struct ex_func funcs[] = {
    FN_STABLE(3842, "pg_relation_is_updatable", relation_is_updatable, EX_INT4,
	CLASS, EX_BOOL),
    FN_STABLE(3843, "pg_column_is_updatable", column_is_updatable, EX_BOOL,
	CLASS, EX_INT2, EX_BOOL),
    FN_STABLE(6121, "pg_relation_is_publishable", relation_is_publishable,
	EX_BOOL, CLASS),
    FN_STABLE(
	3298, "row_security_active", row_security_active, EX_BOOL, EX_OID),
    FN_STABLE(
	3299, "row_security_active", row_security_active, EX_BOOL, EX_TEXT),
    FN_STABLE(2999, "pg_relation_filenode", relation_filenode, EX_OID, CLASS),
    FN_STABLE(6120, "pg_get_replica_identity_index", replica_identity_index,
	CLASS, CLASS),
    FN_STABLE(
	3778, "pg_tablespace_location", tablespace_location, EX_TEXT, EX_OID),
    FN_STABLE(636, "pg_indexam_has_property", indexam_has_property, EX_BOOL,
	EX_OID, EX_TEXT),
    FN_STABLE(637, "pg_index_has_property", index_has_property, EX_BOOL, CLASS,
	EX_TEXT),
    FN_STABLE(638, "pg_index_column_has_property", index_column_has_property,
	EX_BOOL, CLASS, EX_INT4, EX_TEXT),
    {GW_SET_FUNCTION(2289, "pg_options_to_table", options_to_table, EX_RECORD,
	 EX_TEXT_ARRAY),
	FN_NAMES("options_array"),
	FN_COLUMNS(
	    {"option_name", EX_TEXT, -1}, {"option_value", EX_TEXT, -1})},
    {GW_SET_FUNCTION(1686, "pg_get_keywords", get_keywords, EX_RECORD),
	FN_COLUMNS({"word", EX_TEXT, -1}, {"catcode", EX_CHAR, -1},
	    {"barelabel", EX_BOOL, -1}, {"catdesc", EX_TEXT, -1},
	    {"baredesc", EX_TEXT, -1})},
    ABSENT(3034, "pg_relation_filepath", EX_TEXT, CLASS),
    FN_VOLATILE(3448, "pg_collation_actual_version", collation_version, EX_TEXT,
	EX_OID),
    FN_VOLATILE(6249, "pg_database_collation_actual_version",
	database_collation_version, EX_TEXT, EX_OID),
};
GW_FUNCTIONS(properties);
