/* The gateway's part in converting the rows of a table rewrite: what only a
 * session can bind or compute, and the errors for duplicates. */
#include "expr/by_host.h"
#include "expr/index.h"
#include "expr/record/layout.h"
#include "expr/record/stored.h"
#include "gateway/commands/index/index_create.h"
#include "gateway/commands/table/rewrite_int.h"
#include "gateway/routine/maintenance.h"
#include "sql/ast/columns.h"
#include "sql/bind/check.h"
#include "sql/bind/compatibility.h"
#include "sql/bind/new_refusal.h"
#include "sql/bind/stored.h"
#include "sql/exec/modify/fields.h"
#include "sql/routine/call.h"

struct gw_converter {
	const struct gw_rewrite *r;
	const struct sql_env *env;
	struct sql_source *target;
	struct ex_conversion def;
	struct ex_converter core;
	struct sql_computed *computed_indexes;
	struct arena *scratch; /* reset for each row */
};

/* ---- preparation ---- */

static void
plan_columns(struct gw_converter *c, struct arena *a)
{
	const struct gw_rewrite *r = c->r;

	c->def.n_columns = r->computes ? r->table.n_columns : 0;
	c->def.columns = NEW_N(a, struct ex_new_column, c->def.n_columns + 1);
	for (uint32_t i = 0; i < c->def.n_columns; i++) {
		const struct gw_rewrite_value *v = &r->values[i];

		c->def.columns[i] = (struct ex_new_column){r->columns[i].id,
		    r->columns[i].type, v->requested ? r->columns[i].domain : 0,
		    v->expr, v->generated};
	}
}

/* Old rows may violate a check that is NOT VALID. As in PostgreSQL, one that
 * reads a changed column only in the whole row is not tested either. */
static bool
needs_test(const struct gw_rewrite *r, const struct cl_check *c)
{
	for (uint32_t i = 0; c->validated && i < r->table.n_columns; i++)
		if (r->values[i].requested &&
		    sql_text_names(
			r->arena, c->condition.text, r->columns[i].name))
			return true;
	return false;
}

/* A program of 0.4.0 may leave a row constant that no longer binds. */
bool
gw_rewrite_postpones(const struct gw_rewrite *r, const struct cl_check *c)
{
	const struct sql_expr *e;

	return gw_rewrite_changes_types(r) && needs_test(r, c) &&
	       !sql_written_for(r->arena, r->env, SQL_RELEASE_10) &&
	       !sql_stored_expr(r->arena, c->condition.text, &e) &&
	       sql_expr_has_star(r->arena, e);
}

/* A check that the copy does not test must still bind. */
static struct err *
plan_checks(struct gw_converter *c, struct arena *a, const struct cl_table *t)
{
	struct cl_table *typed = arena_dup(a, t, sizeof *t);

	typed->row_type = cl_table_row_type(c->r->bound);
	c->def.n_checks = c->r->computes ? t->n_checks : 0;
	c->def.checks = NEW_N(a, const struct expr *, t->n_checks + 1);
	for (uint32_t i = 0; i < c->def.n_checks; i++) {
		struct expr *condition;
		struct err *e =
		    sql_check_bind(a, c->env, typed, &t->checks[i], &condition);

		if (e) {
			e->position = 0;
			return e;
		}
		if (needs_test(c->r, &t->checks[i]) &&
		    !gw_rewrite_postpones(c->r, &t->checks[i]))
			c->def.checks[i] = condition;
	}
	return NULL;
}

struct err *
gw_converter_new(const struct gw_rewrite *r, struct arena *a,
    const struct sql_env *env, struct sql_source *target,
    struct gw_converter **out)
{
	struct gw_converter *c = *out = NEW(a, struct gw_converter);
	const struct cl_table *to = cl_catalog_table(env->catalog, r->id);

	*c = (struct gw_converter){.r = r,
	    .env = env,
	    .target = target,
	    .def = {r->bound->id, r->id, .row_max = env->row_max},
	    .scratch = arena_new(a, "row")};
	plan_columns(c, a);
	TRY(plan_checks(c, a, to));
	TRY(ex_converter_open(a, env->catalog, env->ex, &c->def, &c->core));
	if (sql_table_has_computed(to))
		TRY(gw_maintenance_check(a, env));
	return sql_computed_open(
	    a, env, gw_rewrite_typed(a, r, to), &c->computed_indexes);
}

struct err *
gw_converter_reopen(struct gw_converter *c, struct arena *a)
{
	return ex_converter_open(
	    a, c->env->catalog, c->env->ex, &c->def, &c->core);
}

bool
gw_converter_has_entries(const struct gw_converter *c)
{
	for (uint32_t i = 0; i < c->core.n_indexes; i++)
		if (ex_index_definition(c->core.indexes[i])->entries)
			return true;
	return false;
}

struct sql_scan_req
gw_converter_request(const struct gw_converter *c)
{
	return (struct sql_scan_req){.table = c->core.from,
	    .columns = c->core.reads,
	    .n_columns = c->core.n_reads,
	    .ordered = true};
}

bool
gw_converter_encode(const struct gw_converter *c, struct buf *out)
{
	for (uint32_t i = 0; i < c->core.n_indexes; i++) {
		const struct cl_index *x =
		    ex_index_definition(c->core.indexes[i]);

		if (sql_index_is_computed(x) || x->exclusion)
			return false;
	}
	for (uint32_t i = 0; i < c->def.n_columns; i++)
		if (ex_reads_zone_rules(c->def.columns[i].e) &&
		    !sql_session_is_for_11(c->scratch, c->env))
			return false;
	/* The nodes do not know uncommitted layouts. */
	return !ex_table_has_layouts(c->core.from) &&
	       !c->core.adds_hidden_key && ex_conversion_encode(out, &c->def);
}

/* ---- errors ---- */

/* Describes the primary key as ex_entry_text does the key of an entry. */
static void
key_text(struct buf *out, struct arena *a, const struct gw_converter *c,
    const struct val *row)
{
	uint32_t n = c->core.to->n_pkey;
	struct cl_column *columns = NEW_N(a, struct cl_column, n);
	const struct cl_table key = {
	    .columns = columns, .n_columns = n, .n_pkey = n};
	struct val vals[CL_KEY_COLUMNS_MAX];

	for (uint32_t i = 0; i < n; i++) {
		columns[i] = c->core.to->columns[c->core.key_at[i]];
		vals[i] = row[c->core.key_at[i]];
	}
	ex_entry_text(out, c->env->ex, &key, vals);
}

struct err *
gw_converter_duplicate(
    const struct gw_converter *c, struct arena *a, const struct sql_write *w)
{
	const struct cl_index *index = w ? w->table->index : NULL;
	struct str name = index ? index->name : c->r->key_name;
	struct err *e = ERR(a, ERRCODE_UNIQUE_VIOLATION,
	    "could not create unique index \"%.*s\"", STR_FMT(name));
	struct buf key;

	buf_init(&key, a);
	if (index)
		ex_entry_text(&key, c->env->ex, w->table, w->vals);
	else if (w)
		key_text(&key, a, c, w->vals);
	e->constraint = arena_cstr(a, name);
	return ex_converter_name_table(&c->core, a,
	    err_detail(e, "%s is duplicated.", w ? buf_cstr(&key) : "A row"));
}

/* ---- one row ---- */

/* Only a routine can return a value that is older than its fields' types. */
static struct err *
fit_results(const struct gw_converter *c, struct val *row)
{
	for (uint32_t i = 0; c->def.n_columns && i < c->core.to->n_columns;
	     i++) {
		const struct expr *e;

		if (!ex_may_hold_records(row[i].type))
			continue;
		e = gw_rewrite_value_of(c->r, c->core.to->columns[i].id).expr;
		if (e && sql_expr_calls_routines(e))
			TRY(sql_fit_fields(c->scratch, c->env, &row[i]));
	}
	return NULL;
}

struct err *
gw_convert_row(struct gw_converter *c, const struct sql_row *old,
    struct str *key, struct str *value)
{
	const struct ex_converter *core = &c->core;
	struct val *row;
	uint64_t block;
	uint32_t counter = 0;

	arena_reset(c->scratch);
	TRY(ex_convert_values(core, c->scratch, old->stored, &row));
	TRY(fit_results(c, row));
	if (core->adds_hidden_key) {
		c->target->ops->hidden_key(
		    c->target, core->to, &block, &counter);
		row[core->key_at[0]] = val_int(EX_INT8, (int64_t)block);
		row[core->key_at[1]] = val_int(EX_INT4, (int32_t)counter);
	}
	TRY(ex_convert_check(core, c->scratch, row));
	TRY(gw_computed_fill(
	    c->scratch, c->env, core->to, c->computed_indexes, row));
	return ex_convert_encode(core, c->scratch, row, key, value);
}

struct err *
gw_convert_entries(const struct gw_converter *c, struct arena *a,
    struct str key, const struct val *row, struct sql_writes *out)
{
	for (uint32_t i = 0; i < c->core.n_indexes; i++) {
		const struct ex_index *x = c->core.indexes[i];
		const struct cl_table *entries =
		    ex_index_definition(x)->entries;
		struct ex_entry entry = {.in = false};

		if (entries)
			TRY(ex_index_entry(a, x, row, key, &entry));
		if (!entry.in)
			continue;
		out->items = arena_more(
		    a, out->items, out->n, &out->cap, sizeof *out->items);
		out->items[out->n++] = (struct sql_write){.kind = SQL_INSERT,
		    .table = entries,
		    .key = entry.key,
		    .vals = entry.vals};
	}
	return NULL;
}
