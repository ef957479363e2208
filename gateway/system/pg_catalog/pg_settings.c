/* pg_settings, pg_db_role_setting and pg_prepared_statements. */
#include "expr/array/array.h"
#include "gateway/schema/ddl_settings.h"
#include "gateway/session/cursor.h"
#include "gateway/system/caller.h"
#include "gateway/system/pg_catalog/pg_options.h"

#define TEXT_COLUMN(name)                                                      \
	{                                                                      \
		name, EX_TEXT, -1                                              \
	}
static const struct ex_field setting_columns[] = {TEXT_COLUMN("name"),
    TEXT_COLUMN("setting"), TEXT_COLUMN("unit"), TEXT_COLUMN("category"),
    TEXT_COLUMN("short_desc"), TEXT_COLUMN("extra_desc"),
    TEXT_COLUMN("context"), TEXT_COLUMN("vartype"), TEXT_COLUMN("source"),
    TEXT_COLUMN("min_val"), TEXT_COLUMN("max_val"),
    {"enumvals", EX_TEXT_ARRAY, -1}, TEXT_COLUMN("boot_val"),
    TEXT_COLUMN("reset_val"), TEXT_COLUMN("sourcefile"),
    {"sourceline", EX_INT4, -1}, {"pending_restart", EX_BOOL, -1}};
#define N_COLUMNS       (sizeof setting_columns / sizeof *setting_columns)
#define COLUMN_ENUMVALS 11
#define COLUMN_LINE     15

/* Splits `list` at each separator; one at its end adds no element. */
static struct err *
text_array(struct arena *a, struct str list, char separator, struct val *out)
{
	struct val *items = NULL;
	uint32_t n = 0, cap = 0;

	while (list.len) {
		const char *end = memchr(list.p, separator, list.len);
		size_t len = end ? (size_t)(end - list.p) : list.len;

		items = arena_more(a, items, n, &cap, sizeof *items);
		items[n++] = val_str(EX_TEXT, str_of(list.p, len));
		list = str_skip(list, len + (end != NULL));
	}
	return ex_array_make(a, EX_TEXT, items, n, out);
}

static struct err *
setting_row(const struct gw_settings_row *r, struct arena *a, struct val *row)
{
	const struct gw_setting_info *x = &r->info;
	const char *texts[N_COLUMNS] = {x->name, x->value, x->unit, x->category,
	    x->help, NULL, x->context, x->type, x->source, x->min, x->max, NULL,
	    x->boot, x->reset, r->file};

	for (size_t k = 0; k < N_COLUMNS; k++)
		row[k] = texts[k] ? val_str(EX_TEXT, str_c(texts[k]))
				  : val_null(setting_columns[k].type);
	if (r->line)
		row[COLUMN_LINE] = val_int(EX_INT4, r->line);
	row[N_COLUMNS - 1] = val_bool(r->pending_restart);
	if (!x->choices)
		return NULL;
	return text_array(a, str_c(x->choices), ',', &row[COLUMN_ENUMVALS]);
}

static struct err *
fill_settings(struct gw_fill *f)
{
	uint32_t n;
	const struct gw_settings_row *rows = gw_settings_rows(
	    f->session, f->arena, gw_wants(f, "pending_restart"), &n);

	for (uint32_t i = 0; i < n; i++) {
		struct val row[N_COLUMNS];

		TRY(setting_row(&rows[i], f->scratch, row));
		for (size_t k = 0; k < N_COLUMNS; k++)
			gw_set(f, setting_columns[k].name, row[k]);
		TRY(gw_emit(f));
	}
	return NULL;
}

static struct err *
emit_defaults(struct gw_fill *f, uint32_t database, uint32_t role)
{
	struct str list = gw_defaults_of(
	    f->scratch, f->catalog, (struct gw_defaults_key){database, role});
	struct val config;

	if (!list.len)
		return NULL;
	TRY(text_array(f->scratch, list, '\0', &config));
	gw_set_int(f, "setdatabase", database);
	gw_set_int(f, "setrole", role);
	gw_set(f, "setconfig", config);
	return gw_emit(f);
}

static struct err *
emit_role_defaults(struct gw_fill *f, uint32_t database)
{
	const struct cl_object *role;
	size_t at = 0;

	while ((role = cl_each(f->catalog, CL_ROLE, &at)))
		TRY(emit_defaults(f, database, role->id));
	return NULL;
}

static struct err *
fill_defaults(struct gw_fill *f)
{
	const struct cl_object *o;
	size_t at = 0;

	while ((o = cl_each(f->catalog, CL_DATABASE, &at))) {
		if (!o->u.database.settings.len)
			continue;
		TRY(emit_defaults(f, o->id, 0));
		TRY(emit_role_defaults(f, o->id));
	}
	return emit_role_defaults(f, 0);
}

static void
set_result_types(struct gw_fill *f, const struct sql_prepared *pr)
{
	uint32_t *types = NEW_N(f->scratch, uint32_t, pr->n_columns + 1);

	for (uint32_t i = 0; i < pr->n_columns; i++)
		types[i] = pr->columns[i].type;
	gw_set_ints(f, "result_types", types, pr->n_columns);
}

static struct err *
fill_prepared(struct gw_fill *f)
{
	struct str name;
	void *value;
	size_t at = 0;

	while (map_next(
	    gw_session_info(f->session).prepared, &at, &name, &value)) {
		const struct gw_statement *st = value;
		const struct sql_prepared *pr =
		    st->plan ? st->plan->prepared : NULL;

		gw_set_str(f, "name", name);
		gw_set_str(f, "statement", gw_statement_source(st));
		gw_set_int(f, "prepare_time",
		    gw_timestamp_of((uint64_t)st->prepared_us));
		gw_set_ints(f, "parameter_types", pr ? pr->params : NULL,
		    pr ? pr->n_params : 0);
		if (pr && pr->returns_rows)
			set_result_types(f, pr);
		gw_set_bool(f, "from_sql", st->by_sql);
		TRY(gw_emit(f));
	}
	return NULL;
}

static const struct gw_relation relations[] = {
    {.oid = 12104,
	.name = "pg_settings",
	.columns = "name text, setting text, unit text, category text, "
		   "short_desc text, extra_desc text, context text, "
		   "vartype text, source text, min_val text, max_val text, "
		   "enumvals text[], boot_val text, reset_val text, "
		   "sourcefile text, sourceline int4, pending_restart bool",
	.fill = fill_settings,
	.rows = 200},
    {GW_TABLE(2964, "pg_db_role_setting", 10054, 10053),
	.columns = "setdatabase oid!, setrole oid!, setconfig text[]",
	.fill = fill_defaults, .rows = 4, .shared = true},
    {.oid = 12095,
	.name = "pg_prepared_statements",
	.columns = "name text, statement text, prepare_time timestamptz, "
		   "parameter_types regtype[], from_sql bool, "
		   "generic_plans int8, custom_plans int8",
	.fill = fill_prepared,
	.rows = 20},
};
GW_RELATIONS(settings);

struct showing {
	const struct gw_settings_row *rows;
	uint32_t n, next;
};

SET_OPEN(show_open)
{
	struct showing *x = NEW(ctx->arena, struct showing);
	struct gw_caller call;

	UNUSED(args);
	UNUSED(n);
	TRY(gw_caller_of(ctx, &call));
	x->rows = gw_settings_rows(call.session, ctx->arena, false, &x->n);
	*state = x;
	return NULL;
}

SET_NEXT(show_next)
{
	struct showing *x = state;

	*done = x->next == x->n;
	return *done ? NULL : setting_row(&x->rows[x->next++], ctx->arena, out);
}

static const struct ex_set show_all = {show_open, show_next, NULL};

static const struct ex_func funcs[] = {
    {FN_HEAD(2084, "pg_show_all_settings", EX_RECORD), .set = &show_all,
	.strict = true, .volatility = EX_STABLE,
	.columns = {N_COLUMNS, setting_columns, NULL}},
};
GW_FUNCTIONS(settings);
