/* The catalogs, views and functions of statistics objects. */
#include "gateway/system/pg_catalog/pg_stats.h"

#include "cluster/catalog_kind.h"
#include "expr/array/array.h"
#include "gateway/system/caller.h"
#include "gateway/system/describing.h"
#include "sql/bind/statistics_name.h"
#include "sql/bind/user_type.h"

const char *const gw_statistics_kinds[GW_STATISTICS_KINDS] = {
    "ndistinct", "dependencies", "mcv"};

struct object {
	const struct cl_statistics *def;
	const struct cl_table *table;
	uint32_t n_columns; /* the other keys are expressions */
	const struct sql_extended_statistics *data;
};

static bool
find_object(const struct sql_env *env, uint32_t id, struct object *out)
{
	const struct cl_object *o = cl_find(env->catalog, CL_STATISTICS, id);
	const struct cl_object *t =
	    o ? cl_relation_by_oid(env->catalog, o->u.statistics.table) : NULL;

	if (!t || !cl_object_shown_in(env->catalog, o, env->database))
		return false;
	*out = (struct object){.def = &o->u.statistics, .table = &t->u.table};
	while (out->n_columns < out->def->keys.n_columns &&
	       out->def->keys.columns[out->n_columns].column)
		out->n_columns++;
	return true;
}

/* ---- definitions ---- */

/* Returns the column's name or the expression's text for key i. */
static struct err *
key_text(const struct sql_print *p, const struct object *x, uint32_t i,
    bool as_key, struct str *out)
{
	const struct cl_column *c =
	    cl_table_column_id(x->table, x->def->keys.columns[i].column);

	if (!c)
		return sql_print_index_key(
		    p, x->table, &x->def->keys, i, as_key, out);
	*out = as_key ? str_c(sql_print_ident(p->arena, c->name)) : c->name;
	return NULL;
}

static struct err *
put_keys(
    const struct sql_print *p, const struct object *x, bool all, struct buf *b)
{
	for (uint32_t first = all ? 0 : x->n_columns, i = first;
	     i < x->def->keys.n_columns; i++) {
		struct str text;

		TRY(key_text(p, x, i, all, &text));
		buf_printf(b, "%s%.*s", i > first ? ", " : "", STR_FMT(text));
	}
	return NULL;
}

struct err *
gw_statistics_exprs(const struct sql_print *p, uint32_t id, struct str *out)
{
	struct object x;
	struct buf b;

	buf_init(&b, p->arena);
	if (find_object(p->env, id, &x))
		TRY(put_keys(p, &x, false, &b));
	*out = buf_view(&b);
	return NULL;
}

static struct err *
definition(const struct ex_ctx *ctx, struct val id, bool whole, struct val *out)
{
	struct gw_caller call;
	struct sql_print p = {ctx->arena, &call.env, true};
	struct object x;
	struct buf b;

	TRY(gw_caller_of(ctx, &call));
	if (!find_object(&call.env, (uint32_t)id.u.i, &x))
		return NULL;
	buf_init(&b, ctx->arena);
	if (whole) {
		uint32_t kinds =
		    x.def->kinds == CL_STATISTICS_KINDS ? 0 : x.def->kinds;

		buf_printf(&b, "CREATE STATISTICS %s%s",
		    gw_qualified_name(
			ctx->arena, call.catalog, x.def->schema, x.def->name),
		    kinds ? " (" : "");
		for (uint32_t bit = 0; bit < GW_STATISTICS_KINDS; bit++)
			if (kinds >> bit & 1)
				buf_printf(&b, "%s%s", gw_statistics_kinds[bit],
				    kinds >> bit > 1 ? ", " : ")");
		buf_str(&b, STR(" ON "));
	}
	TRY(put_keys(&p, &x, true, &b));
	if (whole)
		buf_printf(&b, " FROM %s",
		    sql_object_name(ctx->arena, call.catalog, &call.env,
			cl_find(call.catalog, CL_TABLE, x.table->id)));
	ex_set_str(out, buf_view(&b));
	return NULL;
}

DEFINITION_BODY(get_definition)
{
	UNUSED(n);
	return definition(ctx, args[0], true, out);
}

DEFINITION_BODY(get_columns)
{
	UNUSED(n);
	return definition(ctx, args[0], false, out);
}

DEFINITION_BODY(get_expressions)
{
	struct val texts[CL_STATISTICS_KEYS_MAX];
	struct gw_caller call;
	struct sql_print p = {ctx->arena, &call.env, false};
	struct object x;

	TRY(gw_caller_of(ctx, &call));
	if (!find_object(&call.env, (uint32_t)args[0].u.i, &x))
		return NULL;
	for (n = 0; x.n_columns + n < x.def->keys.n_columns; n++) {
		texts[n] = val_str(EX_TEXT, STR_NONE);
		TRY(key_text(&p, &x, x.n_columns + n, false, &texts[n].u.s));
	}
	return n ? ex_array_make(ctx->arena, EX_TEXT, texts, n, out) : NULL;
}

BODY(is_visible)
{
	const struct cl_object *seen;
	struct gw_caller call;
	struct object x;

	UNUSED(n);
	TRY(gw_caller_of(ctx, &call));
	if (!find_object(&call.env, (uint32_t)args[0].u.i, &x))
		return NULL;
	seen = sql_visible_statistics(&call.env, x.def->name);
	ex_set_bool(out, seen && seen->id == x.def->id);
	return NULL;
}

static const struct ex_func funcs[] = {
    FN_STABLE(
	3403, "pg_statistics_obj_is_visible", is_visible, EX_BOOL, EX_OID),
    FN_STABLE(3415, "pg_get_statisticsobjdef", get_definition, EX_TEXT, EX_OID),
    FN_STABLE(
	6174, "pg_get_statisticsobjdef_columns", get_columns, EX_TEXT, EX_OID),
    FN_STABLE(6173, "pg_get_statisticsobjdef_expressions", get_expressions,
	EX_TEXT_ARRAY, EX_OID),
};
GW_FUNCTIONS(stats_ext);

static void
set_kinds(struct gw_fill *f, const char *column, const struct object *x)
{
	uint32_t bits = x->def->kinds, n = 0;
	struct str letters[GW_STATISTICS_KINDS + 1];

	if (x->n_columns < x->def->keys.n_columns)
		bits |= 1u << GW_STATISTICS_KINDS;
	for (uint32_t bit = 0; bit <= GW_STATISTICS_KINDS; bit++)
		if (bits >> bit & 1)
			letters[n++] = str_of(&"dfme"[bit], 1);
	gw_set_strs(f, column, letters, n);
}

static struct err *
fill_definitions(struct gw_fill *f)
{
	const struct cl_object *o;
	struct object x;

	for (size_t at = 0; (o = cl_each(f->catalog, CL_STATISTICS, &at));) {
		uint32_t attnums[CL_STATISTICS_KEYS_MAX] = {0};

		if (!find_object(f->env, o->id, &x))
			continue;
		for (uint32_t i = 0; i < x.n_columns; i++)
			attnums[i] =
			    gw_attnum(x.table, x.def->keys.columns[i].column);
		gw_set_int(f, "oid", o->id);
		gw_set_int(f, "stxrelid", x.def->table);
		gw_set_str(f, "stxname", x.def->name);
		gw_set_int(f, "stxnamespace", x.def->schema);
		gw_set_int(f, "stxowner", x.def->owner);
		if (f->system->version < 17 || x.def->target)
			gw_set_int(
			    f, "stxstattarget", (int64_t)x.def->target - 1);
		gw_set_ints(f, "stxkeys", attnums, x.n_columns);
		set_kinds(f, "stxkind", &x);
		if (x.n_columns < x.def->keys.n_columns)
			gw_set_tree(f, "stxexprs", "STATISTICS", o->id, 0);
		TRY(gw_emit(f));
	}
	return NULL;
}

/* ---- what ANALYZE has collected ---- */

/* A column shows as its number, and expressions count down from -1. */
static void
put_set(struct buf *b, const struct object *x, uint32_t set)
{
	for (uint32_t i = 0; set >> i; i++)
		if (set >> i & 1)
			buf_printf(b, "%d%s",
			    i < x->n_columns
				? (int)gw_attnum(
				      x->table, x->def->keys.columns[i].column)
				: (int)x->n_columns - (int)i - 1,
			    set >> i > 1 ? ", " : "");
}

/* Returns the n-th set in descending order of the mirrored bits, which lists
 * the sets of one size in lexicographic order. */
static uint32_t
nth_set(uint32_t n, uint32_t n_keys)
{
	uint32_t set = 0;

	for (uint32_t i = 0; i < n_keys; i++)
		set = set << 1 | (~n >> i & 1);
	return set;
}

static void
set_lists(struct gw_fill *f, const struct object *x, double rows,
    const char *distinct_column, const char *dependencies_column)
{
	const struct sql_extended_statistics *s = x->data;
	struct buf counts, degrees;

	buf_init(&counts, f->scratch);
	buf_init(&degrees, f->scratch);
	for (uint32_t n = 0; n < (s->n_keys + 1) << s->n_keys; n++) {
		uint32_t set = nth_set(n, s->n_keys), size = n >> s->n_keys;

		if ((uint32_t)__builtin_popcount(set) != size)
			continue;
		if (s->distinct && size > 1) {
			buf_printf(&counts, counts.len ? ", \"" : "{\"");
			put_set(&counts, x, set);
			buf_printf(&counts, "\": %.0f",
			    sql_distinct_count(s->distinct[set], rows));
		}
		for (uint32_t i = 0; i < s->n_dependencies; i++) {
			if (s->dependencies[i].from != set)
				continue;
			buf_printf(&degrees, degrees.len ? ", \"" : "{\"");
			put_set(&degrees, x, set);
			buf_printf(&degrees, " => ");
			put_set(&degrees, x, 1u << s->dependencies[i].to);
			buf_printf(
			    &degrees, "\": %f", s->dependencies[i].degree);
		}
	}
	buf_u8(&counts, '}');
	buf_u8(&degrees, '}');
	if (counts.len > 1)
		gw_set_str(f, distinct_column, buf_view(&counts));
	if (degrees.len > 1)
		gw_set_str(f, dependencies_column, buf_view(&degrees));
}

static struct err *
set_common(struct gw_fill *f, const struct sql_extended_statistics *s)
{
	const struct ex_dims dims = {
	    2, {(int32_t)s->n_common, (int32_t)s->n_keys}, {1, 1}};
	struct ex_array_builder nulls;
	struct val array;

	TRY(gw_set_values(
	    f, "most_common_vals", s->common, s->n_common * s->n_keys, &dims));
	ex_array_begin(&nulls, f->scratch, EX_BOOL);
	for (uint32_t i = 0; i < s->n_common * s->n_keys; i++)
		TRY(ex_array_add(&nulls, val_bool(s->common[i].null)));
	TRY(ex_array_finish(&nulls, f->scratch, &dims, &array));
	gw_set(f, "most_common_val_nulls", array);
	TRY(gw_set_fractions(
	    f, "most_common_freqs", EX_FLOAT8, s->frequencies, s->n_common));
	return gw_set_fractions(f, "most_common_base_freqs", EX_FLOAT8,
	    s->base_frequencies, s->n_common);
}

static void
set_names(struct gw_fill *f, const struct object *x)
{
	gw_set_str(
	    f, "schemaname", sql_schema_name(f->catalog, x->table->schema));
	gw_set_str(f, "tablename", x->table->name);
	gw_set_str(f, "statistics_schemaname",
	    sql_schema_name(f->catalog, x->def->schema));
	gw_set_str(f, "statistics_name", x->def->name);
	gw_set_str(
	    f, "statistics_owner", gw_role_name(f->catalog, x->def->owner));
}

static struct err *
emit_data(struct gw_fill *f, const struct object *x, double rows)
{
	if (!x->data)
		return NULL;
	gw_set_int(f, "stxoid", x->def->id);
	gw_set_bool(f, "stxdinherit", x->table->partitioning.strategy);
	set_lists(f, x, rows, "stxdndistinct", "stxddependencies");
	return gw_emit(f);
}

static struct err *
emit_combinations(struct gw_fill *f, const struct object *x, double rows)
{
	const struct sql_print p = {f->scratch, f->env, false};
	struct str keys[CL_STATISTICS_KEYS_MAX];
	uint32_t n = x->def->keys.n_columns;

	if (!x->data)
		return NULL;
	for (uint32_t i = 0; i < n; i++)
		TRY(key_text(&p, x, i, false, &keys[i]));
	set_names(f, x);
	if (x->n_columns)
		gw_set_strs(f, "attnames", keys, x->n_columns);
	if (x->n_columns < n)
		gw_set_strs(f, "exprs", keys + x->n_columns, n - x->n_columns);
	set_kinds(f, "kinds", x);
	gw_set_bool(f, "inherited", x->table->partitioning.strategy);
	set_lists(f, x, rows, "n_distinct", "dependencies");
	if (x->data->n_common)
		TRY(set_common(f, x->data));
	return gw_emit(f);
}

static struct err *
emit_expressions(struct gw_fill *f, const struct object *x, double rows)
{
	const struct sql_print p = {f->scratch, f->env, false};
	struct str text;

	UNUSED(rows);
	for (uint32_t i = x->n_columns; i < x->def->keys.n_columns; i++) {
		TRY(key_text(&p, x, i, false, &text));
		set_names(f, x);
		gw_set_str(f, "expr", text);
		if (x->data && x->data->keys[i].values)
			TRY(gw_set_distribution(
			    f, x->table, x->data->keys[i].values));
		TRY(gw_emit(f));
	}
	return NULL;
}

static struct err *
each_collected(struct gw_fill *f,
    struct err *(*emit)(struct gw_fill *f, const struct object *x, double rows))
{
	struct arena *a = arena_new(f->arena, "statistics");
	const struct cl_object *o;
	struct object x;

	for (size_t at = 0; (o = cl_each(f->catalog, CL_STATISTICS, &at));
	     arena_reset(a)) {
		const struct sql_statistics *s;

		if (!find_object(f->env, o->id, &x) ||
		    !gw_sees_all_rows(f, x.table))
			continue;
		s = gw_statistics_newest(
		    gw_session_stmt(f->session), a, x.table);
		for (uint32_t i = 0; s && i < s->n_extended; i++)
			if (s->extended[i].id == o->id)
				x.data = &s->extended[i];
		TRY(emit(f, &x, s ? (double)s->rows : 0));
	}
	return NULL;
}

static struct err *
fill_data(struct gw_fill *f)
{
	return each_collected(f, emit_data);
}

static struct err *
fill_combinations(struct gw_fill *f)
{
	return each_collected(f, emit_combinations);
}

static struct err *
fill_expressions(struct gw_fill *f)
{
	return each_collected(f, emit_expressions);
}

#define NAME_COLUMNS                                                           \
	"schemaname name, tablename name, statistics_schemaname name, "        \
	"statistics_name name, statistics_owner name, "

static const struct gw_relation relations[] = {
    {GW_TABLE(3381, "pg_statistic_ext", 10031, 10030),
	.columns = "oid oid!, stxrelid oid!, stxname name!, "
		   "stxnamespace oid!, stxowner oid!, stxstattarget int4!, "
		   "stxkeys int2vector!, stxkind char[]!, "
		   "stxexprs pg_node_tree",
	.fill = fill_definitions, .rows = 10},
    {GW_TABLE(3429, "pg_statistic_ext_data", 10033, 10032), .restricted = true,
	.columns = "stxoid oid!, stxdinherit bool!, "
		   "stxdndistinct pg_ndistinct, "
		   "stxddependencies pg_dependencies, stxdmcv pg_mcv_list, "
		   "stxdexpr anyarray",
	.fill = fill_data, .rows = 10},
    {.oid = 12058,
	.name = "pg_stats_ext",
	.columns = NAME_COLUMNS
	"attnames name[], exprs text[], kinds char[], inherited bool, "
	"n_distinct pg_ndistinct, dependencies pg_dependencies, "
	"most_common_vals text[], most_common_val_nulls bool[], "
	"most_common_freqs float8[], most_common_base_freqs float8[]",
	.fill = fill_combinations},
    {.oid = 12063,
	.name = "pg_stats_ext_exprs",
	.columns = NAME_COLUMNS "expr text, " GW_DISTRIBUTION_COLUMNS,
	.fill = fill_expressions},
};
GW_RELATIONS(stats_ext);
