/* pg_stats, and the functions about a table's latest analysis. Statistics hold
 * values of the rows, so a role sees only those of columns that it may read
 * in all rows. */
#include "gateway/system/pg_catalog/pg_stats.h"

#include "base/guard.h"
#include "cluster/catalog_kind.h"
#include "cluster/catalog_link.h"
#include "expr/array/array.h"
#include "expr/array/item.h"
#include "expr/guarded.h"
#include "gateway/system/caller.h"
#include "sql/access/need.h"

#define BATCH_TABLES 1024u

struct element {
	struct val value;
	float frequency;
};

struct err *
gw_set_values(struct gw_fill *f, const char *column, const struct val *values,
    uint32_t n, const struct ex_dims *dims)
{
	struct ex_array_builder array;
	struct buf text;
	struct val out;

	if (!n || !gw_wants(f, column))
		return NULL;
	ex_array_begin(&array, f->scratch, EX_TEXT);
	buf_init(&text, f->scratch);
	for (uint32_t i = 0; i < n; i++) {
		text.len = 0;
		if (!values[i].null)
			TRY(ex_output(
			    &text, f->arena, f->env->ex, values[i], false));
		TRY(ex_array_add(&array,
		    values[i].null ? val_null(EX_TEXT)
				   : val_str(EX_TEXT, buf_view(&text))));
	}
	TRY(ex_array_finish(&array, f->scratch, dims, &out));
	gw_set(f, column, out);
	return NULL;
}

struct err *
gw_set_fractions(struct gw_fill *f, const char *column, uint32_t type,
    const float *fractions, uint32_t n)
{
	struct val *values = NEW_N(f->scratch, struct val, n + 1), out;

	if (!n)
		return NULL;
	for (uint32_t i = 0; i < n; i++)
		values[i] = val_double(type, fractions[i]);
	TRY(ex_array_make(f->scratch, type, values, n, &out));
	gw_set(f, column, out);
	return NULL;
}

static int
by_value(const void *left, const void *right)
{
	const struct element *x = left, *y = right;

	return ex_item_cmp(x->value, y->value);
}

/* The view lists elements in ascending order, with their frequencies among the
 * arrays that are not NULL, and then the lowest and the highest of these. */
static struct err *
set_elements(struct gw_fill *f, const struct sql_distribution *d)
{
	uint32_t n = d->n_elements;
	struct element *list = NEW_N(f->scratch, struct element, n);
	struct val *values = NEW_N(f->scratch, struct val, n);
	float *frequencies = NEW_N(f->scratch, float, n + 2);

	for (uint32_t i = 0; i < n; i++)
		list[i] = (struct element){d->elements[i],
		    (float)(d->element_frequencies[i] / (1 - d->nulls))};
	frequencies[n] = list[n - 1].frequency;
	frequencies[n + 1] = list[0].frequency;
	guard_sort(list, n, sizeof *list, by_value);
	for (uint32_t i = 0; i < n; i++) {
		values[i] = list[i].value;
		frequencies[i] = list[i].frequency;
	}
	TRY(gw_set_values(f, "most_common_elems", values, n, NULL));
	return gw_set_fractions(
	    f, "most_common_elem_freqs", EX_FLOAT4, frequencies, n + 2);
}

struct err *
gw_set_distribution(struct gw_fill *f, const struct cl_table *t,
    const struct sql_distribution *d)
{
	gw_set_bool(f, "inherited", t->partitioning.strategy);
	gw_set(f, "null_frac", val_double(EX_FLOAT4, (float)d->nulls));
	gw_set_int(f, "avg_width", d->width);
	gw_set(f, "n_distinct", val_double(EX_FLOAT4, (float)d->distinct));
	TRY(gw_set_values(f, "most_common_vals", d->common, d->n_common, NULL));
	TRY(gw_set_fractions(
	    f, "most_common_freqs", EX_FLOAT4, d->frequencies, d->n_common));
	TRY(gw_set_values(f, "histogram_bounds", d->bounds, d->n_bounds, NULL));
	if (d->n_common || d->n_bounds)
		gw_set(f, "correlation",
		    val_double(EX_FLOAT4, (float)d->correlation));
	return d->n_elements ? set_elements(f, d) : NULL;
}

bool
gw_sees_all_rows(const struct gw_fill *f, const struct cl_table *t)
{
	const struct cl_acl_context x = {f->catalog, t->database, t->owner};

	return (!f->env->role || cl_acl_applies(&x, f->env->role, t->owner)) &&
	       !sql_row_security_active(f->catalog, f->env->role, t);
}

struct err *
gw_each_analysis(struct gw_fill *f, const struct gw_candidates *list,
    gw_analysis_visit *visit)
{
	struct arena *a = arena_new(f->arena, "analyses");
	const struct cl_object *o;
	size_t at = 0;

	do {
		const struct cl_table **tables =
		    NEW_N(a, const struct cl_table *, BATCH_TABLES);
		const struct cl_analysis *latest;
		uint32_t n = 0;

		while (n < BATCH_TABLES &&
		       (o = gw_next_candidate(list, CL_TABLE, &at)))
			if (gw_shown_table(f->env, o->id))
				tables[n++] = &o->u.table;
		latest = n ? gw_analyses_of(
				 gw_session_stmt(f->session), a, tables, n)
			   : NULL;
		for (uint32_t i = 0; i < n; i++)
			TRY(visit(f,
			    cl_find(f->catalog, CL_TABLE, tables[i]->id),
			    latest ? &latest[i] : NULL));
		arena_reset(a);
	} while (o);
	arena_free(a);
	return NULL;
}

/* ---- pg_stats ---- */

static struct err *
emit(struct gw_fill *f, const struct cl_table *t, struct str relation,
    struct str column, const struct sql_distribution *d)
{
	gw_set_str(f, "schemaname", sql_schema_name(f->catalog, t->schema));
	gw_set_str(f, "tablename", relation);
	gw_set_str(f, "attname", column);
	TRY(gw_set_distribution(f, t, d));
	return gw_emit(f);
}

static struct err *
emit_columns(struct gw_fill *f, const struct cl_object *o,
    const struct sql_statistics *s)
{
	const struct cl_table *t = &o->u.table;
	uint32_t role = f->env->role;
	bool all = cl_may(f->catalog, role, CL_TABLE, o->id, CL_SELECT);
	struct cl_securable on;

	if (!cl_securable_of(f->catalog, o, &on) ||
	    sql_row_security_active(f->catalog, role, t))
		return NULL;
	for (uint32_t i = 0; i < s->n_columns; i++) {
		const struct cl_column *c =
		    cl_table_column_id(t, s->columns[i].column);

		if (c && (all || cl_column_rights(&on, c, role) & CL_SELECT))
			TRY(emit(
			    f, t, t->name, c->name, &s->columns[i].values));
	}
	return NULL;
}

static struct err *
emit_expressions(struct gw_fill *f, const struct cl_table *t,
    const struct sql_index_statistics *s)
{
	const struct cl_object *o = cl_find(f->catalog, CL_INDEX, s->index);

	if (!o || o->unnamed || t->partitioning.strategy ||
	    !gw_sees_all_rows(f, t))
		return NULL;
	for (uint32_t i = 0; i < s->n_columns && i < o->u.index.n_columns;
	     i++) {
		struct gw_index_column c = {.key = &o->u.index.columns[i]};

		if (s->expressions[i])
			TRY(emit(f, t, o->u.index.name, gw_index_column_name(c),
			    s->expressions[i]));
	}
	return NULL;
}

static struct err *
emit_table(struct gw_fill *f, const struct cl_object *o,
    const struct cl_analysis *latest)
{
	struct arena *a = arena_new(f->arena, "statistics");
	const struct sql_statistics *s =
	    latest && !latest->version
		? NULL
		: gw_statistics_newest(
		      gw_session_stmt(f->session), a, &o->u.table);

	if (s)
		TRY(emit_columns(f, o, s));
	for (uint32_t i = 0; s && i < s->n_indexes; i++)
		TRY(emit_expressions(f, &o->u.table, &s->indexes[i]));
	arena_free(a);
	return NULL;
}

static struct err *
fill_stats(struct gw_fill *f)
{
	struct gw_candidates list;
	const struct cl_object *o;
	struct str name;

	if (!gw_key_name(f, "tablename", &name)) {
		list = gw_in_database(f);
		return gw_each_analysis(f, &list, emit_table);
	}
	for (size_t at = 0; (o = cl_each_with_name(f->catalog, name, &at));) {
		uint32_t table = o->kind == CL_INDEX ? o->u.index.table : o->id;

		if (str_eq(cl_object_label(o), name) &&
		    gw_shown_table(f->env, table))
			TRY(emit_table(
			    f, cl_find(f->catalog, CL_TABLE, table), NULL));
	}
	return NULL;
}

static const struct gw_relation relations[] = {
    {.oid = 12053,
	.name = "pg_stats",
	.columns = "schemaname name, tablename name*, attname "
		   "name, " GW_DISTRIBUTION_COLUMNS,
	.fill = fill_stats},
};
GW_RELATIONS(stats);

/* ---- functions ---- */

static struct err *
latest_of(const struct ex_ctx *ctx, struct val oid, struct cl_analysis *out)
{
	const struct cl_analysis *latest = NULL;
	const struct cl_object *o;
	struct gw_session *s;

	TRY(gw_running_session(ctx, &s));
	o = cl_relation_by_oid(gw_session_catalog(s), (uint32_t)oid.u.i);
	if (o && o->kind == CL_TABLE)
		latest = gw_analyses_of(gw_session_stmt(s), ctx->arena,
		    &(const struct cl_table *){&o->u.table}, 1);
	*out = latest ? *latest : (struct cl_analysis){0};
	return NULL;
}

static struct val
as_time(uint64_t us)
{
	return us ? val_int(EX_TIMESTAMPTZ, gw_timestamp_of(us))
		  : val_null(EX_TIMESTAMPTZ);
}

#define FIELD(field, as)                                                       \
	BODY(get_##field)                                                      \
	{                                                                      \
		struct cl_analysis latest;                                     \
                                                                               \
		UNUSED(n);                                                     \
		TRY(latest_of(ctx, args[0], &latest));                         \
		*out = as(latest.field);                                       \
		return NULL;                                                   \
	}
FIELD(changes, val_count)
FIELD(manual_count, val_count)
FIELD(automatic_count, val_count)
FIELD(manual_us, as_time)
FIELD(automatic_us, as_time)

static const struct ex_func funcs[] = {
    FN_STABLE(
	3177, "pg_stat_get_mod_since_analyze", get_changes, EX_INT8, EX_OID),
    FN_STABLE(
	3056, "pg_stat_get_analyze_count", get_manual_count, EX_INT8, EX_OID),
    FN_STABLE(3057, "pg_stat_get_autoanalyze_count", get_automatic_count,
	EX_INT8, EX_OID),
    FN_STABLE(2783, "pg_stat_get_last_analyze_time", get_manual_us,
	EX_TIMESTAMPTZ, EX_OID),
    FN_STABLE(2784, "pg_stat_get_last_autoanalyze_time", get_automatic_us,
	EX_TIMESTAMPTZ, EX_OID),
};
GW_FUNCTIONS(stats);
