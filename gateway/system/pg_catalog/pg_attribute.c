/* pg_attribute and pg_attrdef. */
#include <ctype.h>

#include "cluster/hierarchy.h"
#include "expr/array/array.h"
#include "expr/table_missing.h"
#include "gateway/schema/not_null.h"
#include "gateway/schema/version.h"
#include "gateway/system/acl.h"
#include "gateway/system/dump.h"
#include "gateway/system/pg_catalog/class.h"
#include "gateway/system/pg_catalog/pg_stats.h"
#include "sql/bind/locale.h"
#include "sql/partition/tree.h"
#include "sql/rewrite/value_types.h"

/* ---- pg_attribute ---- */

static void
set_type(struct gw_fill *f, const struct cl_column *c)
{
	uint32_t type = c->type == EX_UNKNOWN ? EX_TEXT : c->type;
	struct gw_type_form form = gw_type_form(type);

	gw_set_int(f, "atttypid", c->domain ? c->domain : type);
	gw_set_int(f, "attlen", form.length);
	gw_set_int(
	    f, "attndims", ex_type_elem(c->domain ? c->domain : type) != 0);
	gw_set_int(f, "attcacheoff", -1);
	gw_set_int(f, "atttypmod", c->domain ? -1 : c->typmod);
	gw_set_bool(f, "attbyval", form.by_value);
	gw_set_char(f, "attalign", form.align);
	gw_set_char(
	    f, "attstorage", c->storage ? (char)c->storage : form.storage);
	gw_set_char(f, "attcompression", (char)c->compression);
}

/* attmissingval is an array of one element. An array cannot be an element, so
 * its text takes that place, which prints the same. */
static struct err *
set_missing(
    struct gw_fill *f, const struct cl_table *t, const struct cl_column *c)
{
	struct val v, array;
	struct buf text;

	gw_set_bool(f, "atthasmissing", true);
	if (!gw_wants(f, "attmissingval"))
		return NULL;
	TRY(ex_table_read_missing(f->scratch, t, c, &v));
	if (!ex_type_array(v.type)) {
		buf_init(&text, f->scratch);
		ex_out(&text, f->env->ex, v);
		v = val_str(EX_TEXT, buf_view(&text));
	}
	TRY(ex_array_make(f->scratch, v.type, &v, 1, &array));
	gw_set(f, "attmissingval", array);
	return NULL;
}

/* `t` is NULL unless the column is one of a table. */
static struct err *
emit_attribute(struct gw_fill *f, const struct cl_table *t, uint32_t oid,
    int64_t attnum, const struct cl_column *c)
{
	bool dropped = c->flags & CL_COL_DROPPED;
	uint32_t parents =
	    t && !dropped ? cl_column_parents(f->catalog, t, c->name) : 0;
	uint32_t identity =
	    dropped ? 0 : sql_shown_identity(f->scratch, f->env, t, c);

	gw_set_int(f, "attrelid", oid);
	gw_set_str(f, "attname",
	    dropped ? str_c(arena_printf(f->scratch,
			  "........pg.dropped.%lld........", (long long)attnum))
		    : c->name);
	/* PostgreSQL 17 has NULL for the default. */
	if (f->system->version < 17 || (c->statistics && !dropped))
		gw_set_int(f, "attstattarget",
		    dropped || attnum < 0 ? 0 : (int64_t)c->statistics - 1);
	set_type(f, c);
	gw_set_bool(f, "attnotnull",
	    !dropped &&
		(t && f->env->postgres >= 18 ? gw_has_not_null(f->scratch, t, c)
					     : c->flags & CL_COL_NOT_NULL));
	gw_set_bool(f, "atthasdef", gw_has_default(c));
	if (t && !t->partitioning.strategy && !dropped && c->missing.len)
		TRY(set_missing(f, t, c));
	if (identity)
		gw_set_char(
		    f, "attidentity", identity & CL_COL_ALWAYS ? 'a' : 'd');
	if (!dropped && c->generated)
		gw_set_char(f, "attgenerated", c->is_virtual ? 'v' : 's');
	gw_set_bool(f, "attisdropped", dropped);
	gw_set_bool(
	    f, "attislocal", !parents || (t->n_parents && !c->inherited));
	gw_set_int(f, "attinhcount", parents);
	gw_set_int(f, "attcollation",
	    gw_collation_oid(c->type, sql_column_packed_collation(c)));
	if (!dropped)
		TRY(gw_set_acl(f, "attacl", c->acl));
	gw_set_options(f, "attoptions", c->options);
	if (dropped)
		gw_set_int(f, "atttypid", 0);
	gw_set_int(f, "attnum", attnum);
	if (t && gw_session_dumps(f->session))
		gw_set_int(f, "atttypmod",
		    gw_dump_typmod(f->scratch, f->catalog, t, c));
	if (t && attnum == 1 && gw_session_dumps(f->session))
		TRY(gw_check_table_version(f->arena, f->env, t));
	return gw_emit(f);
}

static struct err *
emit_plain(struct gw_fill *f, uint32_t oid, int64_t attnum,
    struct sql_virtual_column column, bool not_null)
{
	const struct cl_column c = {.name = str_c(column.name),
	    .type = column.type,
	    .typmod = -1,
	    .flags = not_null ? CL_COL_NOT_NULL : 0};

	return emit_attribute(f, NULL, oid, attnum, &c);
}

/* The name of the function that an expression calls last, or else "expr". */
static struct str
expression_name(struct str sql)
{
	size_t len = 0, i;
	int depth = 0;

	while (len < sql.len &&
	       (isalnum((unsigned char)sql.p[len]) || sql.p[len] == '_'))
		len++;
	if (!len || len == sql.len || sql.p[len] != '(')
		return STR("expr");
	for (i = len; i < sql.len && (i == len || depth); i++)
		depth += (sql.p[i] == '(') - (sql.p[i] == ')');
	return i == sql.len ? str_of(sql.p, len) : STR("expr");
}

struct str
gw_index_column_name(struct gw_index_column x)
{
	return x.column ? x.column->name
			: expression_name(x.key ? x.key->expr_sql : STR_NONE);
}

static struct err *
emit_index_columns(struct gw_fill *f, const struct gw_pg_class *index)
{
	for (uint32_t i = 0; i < gw_index_n_columns(index); i++) {
		struct gw_index_column x = gw_index_column(index, i);
		struct cl_column c = {.name = gw_index_column_name(x),
		    .type = x.type,
		    .typmod = -1};

		if (x.column) {
			c.typmod = x.column->typmod;
			c.domain = x.column->domain;
			c.collation = sql_column_packed_collation(x.column);
		}
		if (x.key) {
			c.options = x.key->opclass_options;
			c.statistics = x.key->statistics;
		}
		if (x.key && x.key->collation)
			c.collation = x.key->collation;
		TRY(emit_attribute(f, NULL, index->oid, i + 1, &c));
	}
	return NULL;
}

static const struct sql_virtual_column sequence[] = {
    {"last_value", EX_INT8}, {"log_cnt", EX_INT8}, {"is_called", EX_BOOL}};

bool
gw_has_attribute(const struct gw_pg_class *c, struct str name)
{
	const struct gw_system *s = c->system;

	for (uint32_t i = 0; c->kind == 'i' && i < gw_index_n_columns(c); i++)
		if (str_eq(gw_index_column_name(gw_index_column(c, i)), name))
			return true;
	for (uint32_t i = 0; c->kind != 'i' && i < c->n_columns; i++)
		if (!(c->columns[i].flags & (CL_COL_HIDDEN | CL_COL_DROPPED)) &&
		    str_eq(c->columns[i].name, name))
			return true;
	for (uint32_t i = 0; s && i < s->table.n_columns; i++)
		if (str_eq(str_c(s->table.columns[i].name), name))
			return true;
	for (uint32_t i = 0; c->kind == 'S' && i < 3; i++)
		if (str_eq(str_c(sequence[i].name), name))
			return true;
	return false;
}

static struct err *
emit_attributes(struct gw_fill *f, const struct gw_pg_class *c)
{
	const struct gw_system *s = c->system;
	uint32_t attnum = 0;

	if (c->kind == 'i')
		return emit_index_columns(f, c);
	for (uint32_t i = 0; i < c->n_columns; i++)
		if (!(c->columns[i].flags & CL_COL_HIDDEN))
			TRY(emit_attribute(
			    f, c->table, c->oid, ++attnum, &c->columns[i]));
	if (c->table && sql_has_types_column(c->table) &&
	    gw_session_dumps(f->session))
		TRY(emit_plain(f, c->oid, attnum + 1,
		    (struct sql_virtual_column){SQL_TYPES_COLUMN, EX_TEXT},
		    false));
	for (uint32_t i = 0; s && i < s->table.n_columns; i++)
		TRY(emit_plain(f, c->oid, i + 1, s->table.columns[i],
		    c->kind == 'r' && i < 64 && s->not_null >> i & 1));
	for (uint32_t i = 0; c->kind == 'S' && i < 3; i++)
		TRY(emit_plain(f, c->oid, i + 1, sequence[i], true));
	for (int i = 0; c->kind == 'r' && i < SQL_SYSTEM_COLUMNS; i++)
		TRY(emit_plain(f, c->oid, -1 - i, sql_system_columns[i], true));
	return NULL;
}

static struct err *
fill_attribute(struct gw_fill *f)
{
	return gw_each_class(f, "attrelid", emit_attributes);
}

/* ---- pg_attrdef ---- */

static struct err *
emit_defaults(struct gw_fill *f, const struct gw_pg_class *c)
{
	uint32_t attnum = 0;

	for (uint32_t i = 0; i < c->n_columns; i++) {
		const struct cl_column *column = &c->columns[i];

		attnum += !(column->flags & CL_COL_HIDDEN);
		if (!gw_has_default(column))
			continue;
		gw_set_int(f, "oid", sql_default_oid(c->oid, attnum));
		gw_set_int(f, "adrelid", c->oid);
		gw_set_int(f, "adnum", attnum);
		gw_set_tree(f, "adbin", "DEFAULT", c->object->id, column->id);
		TRY(gw_emit(f));
	}
	return NULL;
}

static struct err *
fill_attrdef(struct gw_fill *f)
{
	struct gw_candidates list = gw_candidates(f);

	return gw_each_class_in(f, &list, emit_defaults);
}

static const struct gw_relation relations[] = {
    {GW_TABLE(1249, "pg_attribute", 75, 270), .fill = fill_attribute,
	.rows = 20000,
	.columns = "attrelid oid!*, attname name!, atttypid oid!, "
		   "attstattarget int4!, attlen int2!, attnum int2!, "
		   "attndims int4!, attcacheoff int4!, atttypmod int4!, "
		   "attbyval bool!, attalign char!, attstorage char!, "
		   "attcompression char!, attnotnull bool!, atthasdef bool!, "
		   "atthasmissing bool!, attidentity char!, "
		   "attgenerated char!, attisdropped bool!, "
		   "attislocal bool!, attinhcount int4!, attcollation oid!, "
		   "attacl aclitem[], attoptions text[], "
		   "attfdwoptions text[], attmissingval anyarray"},
    {GW_TABLE(2604, "pg_attrdef", 10001, 10000), .fill = fill_attrdef,
	.rows = 1000,
	.columns =
	    "oid oid!*, adrelid oid!*, adnum int2!, adbin pg_node_tree!"},
};
GW_RELATIONS(attribute);
