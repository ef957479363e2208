/* The functions by which a dump of version 18 restores and clears statistics.
 * As in PostgreSQL, a bad statistic gives a warning and the result false, so
 * that a restore continues. So does one that is not kept. A missing or foreign
 * table is an error. */
#include "base/guard.h"
#include "cluster/oid.h"
#include "cluster/privilege.h"
#include "expr/array/array.h"
#include "expr/array/item.h"
#include "expr/text/collation.h"
#include "gateway/analyze/analyze.h"
#include "gateway/system/acl.h"
#include "gateway/system/caller.h"
#include "gateway/txn/temp.h"
#include "gateway/worker/catalog.h"
#include "sql/bind/system.h"

#include <float.h>

#define VALUES_MAX 10001u /* what the largest statistics target gives */

#define F4        EX_FLOAT4
#define F4_ARRAY  1021u
#define COUNT(xs) (sizeof(xs) / sizeof *(xs))

struct field {
	const char *name;
	uint32_t type;
};

enum { SCHEMA, RELATION, SOURCE_VERSION, TUPLES };
static const struct field of_relation[] = {{"schemaname", EX_TEXT},
    {"relname", EX_TEXT}, {"version", EX_INT4}, {"reltuples", F4},
    {"relpages", EX_INT4}, {"relallvisible", EX_INT4},
    {"relallfrozen", EX_INT4}};

enum {
	ATTNAME = SOURCE_VERSION + 1,
	INHERITED,
	ATTNUM,
	NULLS,
	WIDTH,
	DISTINCT,
	CORRELATION,
	COMMON,
	FREQUENCIES,
	BOUNDS,
	UNUSED_FROM /* the planner has no use for the rest in this form */
};
static const struct field of_column[] = {{"schemaname", EX_TEXT},
    {"relname", EX_TEXT}, {"version", EX_INT4}, {"attname", EX_TEXT},
    {"inherited", EX_BOOL}, {"attnum", EX_INT2}, {"null_frac", F4},
    {"avg_width", EX_INT4}, {"n_distinct", F4}, {"correlation", F4},
    {"most_common_vals", EX_TEXT}, {"most_common_freqs", F4_ARRAY},
    {"histogram_bounds", EX_TEXT}, {"most_common_elems", EX_TEXT},
    {"most_common_elem_freqs", F4_ARRAY}, {"elem_count_histogram", F4_ARRAY},
    {"range_length_histogram", EX_TEXT}, {"range_empty_frac", F4},
    {"range_bounds_histogram", EX_TEXT}};

struct import {
	const struct ex_ctx *ctx;
	struct arena *arena;
	struct gw_session *session;
	const struct field *fields;
	struct val given[COUNT(of_column)];
	const struct cl_table *table; /* NULL: the relation is an index */
	struct sql_statistics statistics;
	bool complete;
};

static void
warn(struct import *x, const char *sqlstate, const char *message)
{
	gw_session_warn(x->session, x->arena, sqlstate, "%s", message);
	x->complete = false;
}
#define SKIP(x, ...)                                                           \
	warn(x, ERRCODE_WARNING, arena_printf((x)->arena, __VA_ARGS__))
#define BAD(x, ...)                                                            \
	ERR((x)->arena, ERRCODE_INVALID_PARAMETER_VALUE, __VA_ARGS__)

/* ---- arguments ---- */

static struct err *
begin(struct import *x, const struct ex_ctx *ctx, const struct field *fields)
{
	*x = (struct import){.ctx = ctx,
	    .arena = ctx->arena,
	    .fields = fields,
	    .complete = true};
	for (size_t i = 0; i < COUNT(x->given); i++)
		x->given[i] = val_null(EX_TEXT);
	return gw_running_session(ctx, &x->session);
}

static bool
has_type(struct val v, uint32_t type)
{
	return v.type == type || (type == EX_TEXT && v.type == EX_UNKNOWN);
}

static struct err *
read_pairs(
    struct import *x, size_t n_fields, const struct val *args, uint32_t n)
{
	if (n % 2)
		return BAD(x, "variadic arguments must be name/value pairs");
	for (uint32_t i = 0; i < n; i += 2) {
		size_t k = 0;

		if (args[i].null || !has_type(args[i], EX_TEXT))
			return BAD(x,
			    "name at variadic position %u must be text", i + 1);
		while (k < n_fields &&
		       !str_ieq(args[i].u.s, str_c(x->fields[k].name)))
			k++;
		if (args[i + 1].null)
			continue;
		if (k == n_fields)
			SKIP(x, "unrecognized argument name: \"%.*s\"",
			    STR_FMT(args[i].u.s));
		else if (!has_type(args[i + 1], x->fields[k].type))
			SKIP(x, "argument \"%s\" has type %s, expected type %s",
			    x->fields[k].name,
			    ex_type_format(x->arena, args[i + 1].type, -1),
			    ex_type_format(x->arena, x->fields[k].type, -1));
		else
			x->given[k] = args[i + 1];
	}
	return NULL;
}

static struct err *
require(struct import *x, unsigned field)
{
	return x->given[field].null ? BAD(x, "argument \"%s\" must not be null",
					  x->fields[field].name)
				    : NULL;
}

/* Finds the table, and reads its present statistics. */
static struct err *
open_table(struct import *x)
{
	const struct cl_object *o, *db;
	const struct sql_statistics *old;
	const struct cl_table *t;
	struct gw_caller call;
	struct buf name;
	uint32_t oid;

	TRY(require(x, SCHEMA));
	TRY(require(x, RELATION));
	if (gw_settings_derived(gw_session_settings(x->session))->read_only)
		return ERR(x->arena, ERRCODE_READ_ONLY_SQL_TRANSACTION,
		    "cannot change statistics in a read-only transaction");
	buf_init(&name, x->arena);
	ex_quote_ident(&name, x->given[SCHEMA].u.s, true);
	buf_u8(&name, '.');
	ex_quote_ident(&name, x->given[RELATION].u.s, true);
	TRY(gw_class_named(x->ctx, buf_view(&name), &oid));
	TRY(gw_caller_of(x->ctx, &call));
	/* The table must outlast the waits for nodes. */
	call.catalog = gw_catalog_retain(
	    gw_temp_newest(gw_session_stmt(x->session)), x->arena);
	o = cl_relation_by_oid(call.catalog, oid);
	/* The planner derives the size of an index from that of its table. */
	if (o ? o->kind == CL_INDEX : sql_pkey_table(oid) != 0)
		return NULL;
	if (!o || o->kind != CL_TABLE)
		return ERR(x->arena, ERRCODE_WRONG_OBJECT_TYPE,
		    "cannot modify statistics for relation \"%.*s\"",
		    STR_FMT(x->given[RELATION].u.s));
	t = &o->u.table;
	db = cl_find(call.catalog, CL_DATABASE, t->database);
	if (!cl_may(
		call.catalog, call.env.role, CL_TABLE, t->id, CL_MAINTAIN) &&
	    !gw_acts_for(&call.env, t->owner) &&
	    !(db && gw_acts_for(&call.env, db->u.database.owner)))
		return ERR(x->arena, ERRCODE_INSUFFICIENT_PRIVILEGE,
		    "permission denied for table %.*s", STR_FMT(t->name));
	x->table = t;
	old = gw_statistics_newest(gw_session_stmt(x->session), x->arena, t);
	if (old)
		x->statistics = *old;
	return NULL;
}

static void
store(struct import *x)
{
	struct sql_statistics *s = &x->statistics;
	struct str body;

	/* The planner ignores statistics without sampled rows. */
	s->sampled = s->rows < UINT32_MAX ? (uint32_t)s->rows : UINT32_MAX;
	if (s->n_sample > s->sampled) {
		struct sql_column_statistics *columns = arena_dup(
		    x->arena, s->columns, s->n_columns * sizeof *columns);

		for (uint32_t i = 0; i < s->n_columns; i++)
			columns[i].sample = NULL;
		s->columns = columns;
		s->n_sample = 0;
	}
	body = sql_statistics_encode(x->arena, s);
	if (body.len > SQL_STATISTICS_BYTES_MAX ||
	    !sql_statistics_decode(x->arena, body)) {
		SKIP(x, "these statistics cannot be stored");
		return;
	}
	gw_statistics_import(
	    gw_session_stmt(x->session), x->table, body, s->rows);
}

static void
not_kept(struct import *x, const char *what)
{
	warn(x, ERRCODE_FEATURE_NOT_SUPPORTED,
	    arena_printf(x->arena,
		"%s of \"%.*s\" are not imported, because the planner does not "
		"use them",
		what, STR_FMT(x->given[RELATION].u.s)));
}

/* ---- tables ---- */

/* Every dump has the size of each index, and nothing is lost with it. */
static void
skip_index_size(struct import *x)
{
	struct err *notice = ERR(x->arena, ERRCODE_FEATURE_NOT_SUPPORTED,
	    "the size of index \"%.*s\" is not imported, because it follows "
	    "from that of its table",
	    STR_FMT(x->given[RELATION].u.s));

	notice->severity = ERR_NOTICE;
	gw_session_notice(x->session, notice);
	x->complete = false;
}

BODY(restore_relation)
{
	struct import x;
	struct val tuples;

	TRY(begin(&x, ctx, of_relation));
	TRY(read_pairs(&x, COUNT(of_relation), args, n));
	TRY(open_table(&x));
	tuples = x.given[TUPLES];
	if (!tuples.null && !(tuples.u.d >= -1 && tuples.u.d < 0x1p63)) {
		SKIP(&x, "argument \"reltuples\" must not be less than -1.0");
	} else if (!x.table) {
		skip_index_size(&x);
	} else if (!tuples.null && tuples.u.d >= 0) {
		x.statistics.rows = (uint64_t)tuples.u.d;
		store(&x);
	}
	ex_set_bool(out, x.complete);
	return NULL;
}

BODY(clear_relation)
{
	struct import x;

	TRY(begin(&x, ctx, of_relation));
	memcpy(x.given, args, n * sizeof *args);
	TRY(open_table(&x));
	ex_set_str(out, STR(""));
	x.statistics.rows = 0;
	if (x.table)
		store(&x);
	return NULL;
}

/* ---- columns ---- */

static struct err *
find_column(struct import *x, const struct cl_column **out)
{
	const struct val name = x->given[ATTNAME], number = x->given[ATTNUM];
	struct gw_caller call;
	struct gw_class c;

	if (name.null == number.null)
		return BAD(x, "must specify either \"attname\" or \"attnum\"");
	TRY(require(x, INHERITED));
	TRY(gw_caller_of(x->ctx, &call));
	c = gw_class_of(x->arena, &call.env, cl_table_oid(x->table));
	*out = name.null ? gw_class_column(&c, number.u.i) : NULL;
	for (uint32_t i = 0; !name.null && i < x->table->n_columns; i++)
		if (sql_column_visible(&x->table->columns[i]) &&
		    str_eq(x->table->columns[i].name, name.u.s))
			*out = &x->table->columns[i];
	if (*out)
		return NULL;
	return ERR(x->arena, ERRCODE_UNDEFINED_COLUMN,
	    "column %s of relation \"%.*s\" does not exist",
	    name.null ? arena_printf(x->arena, "%d", (int)number.u.i)
		      : arena_printf(x->arena, "\"%.*s\"", STR_FMT(name.u.s)),
	    STR_FMT(x->table->name));
}

/* Only a partitioned table has statistics that cover other tables. */
static bool
is_kept(const struct import *x)
{
	return x->given[INHERITED].u.b == !!x->table->partitioning.strategy;
}

/* Replaces the column's statistics, or removes them if d is NULL. */
static void
put_column(struct import *x, uint32_t id, const struct sql_distribution *d)
{
	struct sql_statistics *s = &x->statistics;
	struct sql_column_statistics *columns =
	    NEW_N(x->arena, struct sql_column_statistics, s->n_columns + 1);
	uint32_t n = 0;

	for (uint32_t i = 0; i < s->n_columns; i++)
		if (s->columns[i].column != id)
			columns[n++] = s->columns[i];
	if (d)
		columns[n++] = (struct sql_column_statistics){id, *d, NULL};
	s->columns = columns;
	s->n_columns = n;
	store(x);
}

static void
read_number(
    struct import *x, unsigned field, double min, double max, double *to)
{
	const struct val v = x->given[field];

	if (!v.null && v.u.d >= min && v.u.d <= max)
		*to = v.u.d;
	else if (!v.null)
		SKIP(x, "argument \"%s\" is out of range",
		    x->fields[field].name);
}

/* Returns the elements of a list without NULLs, or NULL after a warning. */
static const struct val *
elements_of(struct import *x, unsigned field, struct val array, uint32_t *n)
{
	const struct ex_array r = ex_array_open(array);
	const struct val *values = r.dims.n == 1 && r.n <= VALUES_MAX
				       ? ex_array_values(x->arena, array, n)
				       : NULL;

	for (uint32_t i = 0; values && i < *n; i++)
		if (values[i].null)
			values = NULL;
	if (!values)
		SKIP(x,
		    "argument \"%s\" must be a list of up to %u values that "
		    "are not null",
		    x->fields[field].name, VALUES_MAX);
	return values;
}

/* Each value has the input form of the column's type, which may be an array. */
static struct err *
read_values(struct import *x, unsigned field, uint32_t type,
    const struct val **out, uint32_t *n)
{
	const struct val *texts;
	struct val array, *values = NULL;
	struct err *e = ex_in(x->arena, x->ctx->env, EX_TEXT_ARRAY, -1,
	    x->given[field].u.s, &array);

	*out = NULL;
	texts = e ? NULL : elements_of(x, field, array, n);
	if (texts)
		values = NEW_N(x->arena, struct val, *n);
	for (uint32_t i = 0; values && !e && i < *n; i++)
		e = ex_in(
		    x->arena, x->ctx->env, type, -1, texts[i].u.s, &values[i]);
	if (e && strncmp(e->sqlstate, "22", 2) != 0)
		return e;
	if (e)
		warn(x, e->sqlstate, e->message);
	else
		*out = values;
	return NULL;
}

static struct err *
read_common(struct import *x, struct sql_distribution *d)
{
	const struct val *values, *fractions;
	uint32_t n = 0, n_fractions = 0;
	float *frequencies;

	if (x->given[COMMON].null != x->given[FREQUENCIES].null)
		SKIP(x, "arguments \"most_common_vals\" and "
			"\"most_common_freqs\" must be specified together");
	if (x->given[COMMON].null || x->given[FREQUENCIES].null)
		return NULL;
	TRY(read_values(x, COMMON, d->type, &values, &n));
	fractions =
	    elements_of(x, FREQUENCIES, x->given[FREQUENCIES], &n_fractions);
	if (!values || !fractions)
		return NULL;
	if (n != n_fractions) {
		SKIP(x, "arguments \"most_common_vals\" and "
			"\"most_common_freqs\" must have the same length");
		return NULL;
	}
	d->frequencies = frequencies = NEW_N(x->arena, float, n);
	for (uint32_t i = 0; i < n; i++)
		frequencies[i] = (float)fractions[i].u.d;
	d->common = values;
	d->n_common = n;
	return NULL;
}

static int
by_value(const void *left, const void *right)
{
	return ex_item_cmp(
	    *(const struct val *)left, *(const struct val *)right);
}

/* The source may have had another collation. The planner uses only a histogram
 * in the order of bytes, so only that one is sorted again. */
static struct err *
read_bounds(struct import *x, struct sql_distribution *d)
{
	const struct val *values = NULL;
	struct val *sorted;
	uint32_t n = 0;

	if (!x->given[BOUNDS].null)
		TRY(read_values(x, BOUNDS, d->type, &values, &n));
	if (!values || n < 2)
		return NULL;
	sorted = arena_dup(x->arena, values, n * sizeof *values);
	if (!ex_type_is_collatable(d->type) ||
	    ex_collation_orders_bytes(d->collation))
		guard_sort(sorted, n, sizeof *sorted, by_value);
	d->bounds = sorted;
	d->n_bounds = n;
	return NULL;
}

static struct err *
import_column(struct import *x)
{
	const struct sql_column_statistics *old;
	const struct cl_column *c = NULL;
	struct sql_distribution d;

	TRY(find_column(x, &c));
	if (!is_kept(x) || x->table->open || c->is_virtual) {
		not_kept(x, x->given[INHERITED].u.b && !is_kept(x)
				? "the inheritance statistics"
				: "these column statistics");
		return NULL;
	}
	for (size_t i = UNUSED_FROM; i < COUNT(of_column); i++)
		if (!x->given[i].null) {
			not_kept(x, "the statistics on elements and ranges");
			break;
		}
	old = sql_statistics_column(&x->statistics, c->id);
	d = old ? old->values
		: (struct sql_distribution){
		      .type = c->type, .collation = c->collation};
	read_number(x, NULLS, 0, 1, &d.nulls);
	read_number(x, DISTINCT, -1, FLT_MAX, &d.distinct);
	read_number(x, CORRELATION, -1, 1, &d.correlation);
	if (!x->given[WIDTH].null && x->given[WIDTH].u.i >= 0)
		d.width = (uint32_t)x->given[WIDTH].u.i;
	if (ex_type(d.type)->cmp && !c->domain) {
		TRY(read_common(x, &d));
		TRY(read_bounds(x, &d));
	} else if (!x->given[COMMON].null || !x->given[BOUNDS].null) {
		not_kept(x, arena_printf(x->arena,
				"the common values and the histogram of column "
				"\"%.*s\"",
				STR_FMT(c->name)));
	}
	put_column(x, c->id, &d);
	return NULL;
}

BODY(restore_column)
{
	struct import x;

	TRY(begin(&x, ctx, of_column));
	TRY(read_pairs(&x, COUNT(of_column), args, n));
	TRY(open_table(&x));
	if (x.table)
		TRY(import_column(&x));
	else
		not_kept(&x, "the index statistics");
	ex_set_bool(out, x.complete);
	return NULL;
}

BODY(clear_column)
{
	const struct cl_column *c = NULL;
	struct import x;

	UNUSED(n);
	TRY(begin(&x, ctx, of_column));
	x.given[SCHEMA] = args[0];
	x.given[RELATION] = args[1];
	x.given[ATTNAME] = args[2];
	x.given[INHERITED] = args[3];
	TRY(open_table(&x));
	ex_set_str(out, STR(""));
	if (!x.table)
		return NULL;
	TRY(find_column(&x, &c));
	if (is_kept(&x))
		put_column(&x, c->id, NULL);
	return NULL;
}

#define TXT EX_TEXT

static const struct ex_func funcs[] = {
    FN_VARIADIC(6362, "pg_restore_relation_stats", restore_relation,
	EX_VOLATILE, EX_BOOL, EX_ANY),
    FN_VARIADIC(6363, "pg_restore_attribute_stats", restore_column, EX_VOLATILE,
	EX_BOOL, EX_ANY),
    {FN_HEAD(6397, "pg_clear_relation_stats", EX_VOID, TXT, TXT),
	.fn = clear_relation, .volatility = EX_VOLATILE,
	FN_NAMES("schemaname", "relname")},
    {FN_HEAD(6398, "pg_clear_attribute_stats", EX_VOID, TXT, TXT, TXT, EX_BOOL),
	.fn = clear_column, .volatility = EX_VOLATILE,
	FN_NAMES("schemaname", "relname", "attname", "inherited")},
};
GW_FUNCTIONS(import_statistics);
