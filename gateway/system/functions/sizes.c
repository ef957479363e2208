/* The size functions. */
#include "gateway/system/functions/sizes.h"

#include "cluster/oid.h"
#include "gateway/stats/row_counts.h"
#include "gateway/system/caller.h"
#include "gateway/txn/temp.h"

#define TABLESPACE_DEFAULT 1663u
#define TABLESPACE_GLOBAL  1664u
/* What precedes the columns in the key of a local index's entry. */
#define ENTRY_PREFIX 8u

static struct gw_table_count
count_rows(struct gw_session *s, uint32_t id)
{
	struct gw_table_count sum = {.table = id};
	struct gw_temp_cursor cursor;
	struct gw_temp_row row;

	if (!cl_id_is_temp(id))
		return gw_counts_of(s, id);
	cursor = gw_temp_cursor(gw_txn_info(s).temp, id);
	while (gw_temp_next(&cursor, &row)) {
		sum.rows++;
		sum.bytes += row.key.len + row.value.len;
	}
	return sum;
}

/* The nodes do not count the entries of a local index. There is one for each
 * row, with the indexed columns and the primary key; each of these is taken to
 * be as wide as the table's average column. */
static struct gw_table_count
estimate_local_index(struct gw_session *s, const struct cl_index *x)
{
	const struct cl_table *t =
	    cl_catalog_table(gw_session_catalog(s), x->table);
	struct gw_table_count c = count_rows(s, x->table);

	if (!t || !t->n_columns)
		return (struct gw_table_count){0};
	c.bytes = c.rows * ENTRY_PREFIX +
		  c.bytes / t->n_columns * (x->n_columns + t->n_pkey);
	return c;
}

static struct gw_table_count
count_index(struct gw_session *s, const struct cl_index *x)
{
	return cl_index_has_entries(x) ? count_rows(s, x->id)
				       : estimate_local_index(s, x);
}

void
gw_relation_estimate(struct gw_session *s, const struct cl_object *o,
    uint64_t *rows, uint64_t *bytes)
{
	struct gw_table_count c = {0};

	if (gw_session_stmt(s) && o->kind == CL_TABLE)
		c = count_rows(s, o->id);
	if (gw_session_stmt(s) && o->kind == CL_INDEX)
		c = count_index(s, &o->u.index);
	*rows = c.rows;
	*bytes = c.bytes;
}

static uint64_t
index_bytes(struct gw_session *s, uint32_t table)
{
	const struct cl_index *x;
	uint64_t sum = 0;
	size_t at = 0;

	while ((x = cl_index_each(gw_session_catalog(s), table, &at)))
		sum += count_index(s, x).bytes;
	return sum;
}

/* ---- relations ---- */

#define OWN     1u
#define INDEXES 2u

static void
await_replicas(struct gw_session *s, const struct cl_object *o, unsigned parts)
{
	const struct cl_catalog *c = gw_session_catalog(s);
	const struct cl_index *x;
	size_t at = 0;

	if (o->kind == CL_INDEX)
		gw_counts_await(s, o->u.index.entries
				       ? o->u.index.entries
				       : cl_catalog_table(c, o->u.index.table));
	if (o->kind != CL_TABLE)
		return;
	gw_counts_await(s, &o->u.table);
	while ((parts & INDEXES) && (x = cl_index_each(c, o->id, &at)))
		gw_counts_await(s, x->entries);
}

/* NULL if there is no such relation. System relations are computed, and the
 * index of a primary key is the table itself: neither takes space. */
static struct err *
relation_size(
    const struct ex_ctx *ctx, uint32_t oid, unsigned parts, struct val *out)
{
	const struct cl_object *o;
	struct gw_session *s;
	uint64_t rows, bytes = 0;

	TRY(gw_running_session(ctx, &s));
	o = cl_relation_by_oid(gw_session_catalog(s), oid);
	if (o)
		await_replicas(s, o, parts);
	if (o && (parts & OWN))
		gw_relation_estimate(s, o, &rows, &bytes);
	if (o && (parts & INDEXES) && o->kind == CL_TABLE)
		bytes += index_bytes(s, o->id);
	ex_set_int(out, (int64_t)bytes);
	out->null =
	    !o && !gw_system_by_oid(oid) &&
	    !cl_find(gw_session_catalog(s), CL_TYPE, oid) &&
	    !cl_relation_by_oid(gw_session_catalog(s), sql_pkey_table(oid));
	return gw_stmt_breathe(gw_session_stmt(s), ctx->arena);
}

BODY(own_size)
{
	struct str fork = n > 1 ? args[1].u.s : STR("main");
	bool is_main = str_eq(fork, STR("main"));

	if (!is_main && !str_eq(fork, STR("fsm")) && !str_eq(fork, STR("vm")) &&
	    !str_eq(fork, STR("init")))
		return err_hint(ERR(ctx->arena, ERRCODE_INVALID_PARAMETER_VALUE,
				    "invalid fork name"),
		    "Valid fork names are \"main\", \"fsm\", \"vm\", and "
		    "\"init\".");
	return relation_size(
	    ctx, (uint32_t)args[0].u.i, is_main ? OWN : 0, out);
}

BODY(indexes_size)
{
	UNUSED(n);
	return relation_size(ctx, (uint32_t)args[0].u.i, INDEXES, out);
}

BODY(total_size)
{
	UNUSED(n);
	return relation_size(ctx, (uint32_t)args[0].u.i, OWN | INDEXES, out);
}

BODY(live_tuples)
{
	const struct cl_object *o;
	struct gw_session *s;
	uint64_t rows = 0, bytes;

	UNUSED(n);
	TRY(gw_running_session(ctx, &s));
	o = cl_relation_by_oid(gw_session_catalog(s), (uint32_t)args[0].u.i);
	if (o)
		gw_relation_estimate(s, o, &rows, &bytes);
	ex_set_int(out, (int64_t)rows);
	return NULL;
}

/* ---- databases ---- */

/* Database 0 stands for all. */
static int64_t
database_bytes(struct gw_session *s, uint32_t database)
{
	const struct cl_object *o;
	uint64_t sum = 0;
	size_t at = 0;

	while ((o = cl_each(gw_session_catalog(s), CL_TABLE, &at)))
		if (!database || o->u.table.database == database)
			sum +=
			    count_rows(s, o->id).bytes + index_bytes(s, o->id);
	return (int64_t)sum;
}

BODY(database_size)
{
	bool named = args[0].type == EX_NAME;
	const struct cl_object *o;
	struct gw_session *s;

	UNUSED(n);
	TRY(gw_running_session(ctx, &s));
	o = named ? cl_find_name(
			gw_session_catalog(s), CL_DATABASE, 0, args[0].u.s)
		  : cl_find(gw_session_catalog(s), CL_DATABASE,
			(uint32_t)args[0].u.i);
	if (!o && named)
		return ERR(ctx->arena, ERRCODE_INVALID_CATALOG_NAME,
		    "database \"%.*s\" does not exist", STR_FMT(args[0].u.s));
	*out =
	    o ? val_int(EX_INT8, database_bytes(s, o->id)) : val_null(EX_INT8);
	return gw_stmt_breathe(gw_session_stmt(s), ctx->arena);
}

BODY(tablespace_size)
{
	bool named = args[0].type == EX_NAME;
	bool all = named ? str_eq(args[0].u.s, STR("pg_default"))
			 : args[0].u.i == TABLESPACE_DEFAULT;
	bool global = named ? str_eq(args[0].u.s, STR("pg_global"))
			    : args[0].u.i == TABLESPACE_GLOBAL;
	struct gw_session *s;

	UNUSED(n);
	TRY(gw_running_session(ctx, &s));
	if (named && !all && !global)
		return ERR(ctx->arena, ERRCODE_UNDEFINED_OBJECT,
		    "tablespace \"%.*s\" does not exist", STR_FMT(args[0].u.s));
	ex_set_int(out, all ? database_bytes(s, 0) : 0);
	out->null = !all && !global;
	return gw_stmt_breathe(gw_session_stmt(s), ctx->arena);
}

/* ---- values ---- */

/* A value of variable length counts as its binary form and a length word. */
BODY(column_size)
{
	const struct ex_type *t = ex_type(args[0].type);
	struct buf b;

	UNUSED(n);
	if (t->len > 0) {
		ex_set_int(out, t->len);
		return NULL;
	}
	buf_init(&b, ctx->arena);
	ex_send(&b, args[0]);
	ex_set_int(out, (int64_t)b.len + (t->len == -1 ? 4 : 1));
	return NULL;
}

#define SIZE(id, name, body, ...)                                              \
	FN_VOLATILE(id, name, body, EX_INT8, __VA_ARGS__)

static const struct ex_func funcs[] = {
    SIZE(2325, "pg_relation_size", own_size, EX_REGCLASS),
    SIZE(2332, "pg_relation_size", own_size, EX_REGCLASS, EX_TEXT),
    SIZE(2997, "pg_table_size", own_size, EX_REGCLASS),
    SIZE(2998, "pg_indexes_size", indexes_size, EX_REGCLASS),
    SIZE(2286, "pg_total_relation_size", total_size, EX_REGCLASS),
    SIZE(2168, "pg_database_size", database_size, EX_NAME),
    SIZE(2324, "pg_database_size", database_size, EX_OID),
    SIZE(2323, "pg_tablespace_size", tablespace_size, EX_NAME),
    SIZE(2322, "pg_tablespace_size", tablespace_size, EX_OID),
    FN_STABLE(2878, "pg_stat_get_live_tuples", live_tuples, EX_INT8, EX_OID),
    FN_STABLE(1269, "pg_column_size", column_size, EX_INT4, EX_ANY),
};
GW_FUNCTIONS(sizes);
