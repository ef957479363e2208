/* The conversion of one row in a table rewrite, and its errors. */
#include "expr/domain.h"
#include "expr/index.h"
#include "expr/large.h"
#include "expr/table.h"
#include "gateway/commands/index/index_create.h"
#include "gateway/commands/table/rewrite_int.h"
#include "sql/bind/check.h"

#define NOWHERE UINT32_MAX

struct gw_converter {
	const struct gw_rewrite *r;
	const struct sql_env *env;
	struct sql_source *target;
	const struct cl_table *from, *to;
	struct sql_scan_req request;
	uint32_t *read_to; /* position in `from` of each column that is read */
	/* The row before and after its values are computed, by position in
	 * `from` and in r->table; one array if nothing is computed. */
	struct val *old, *computed;
	struct val *shown; /* `old` as expressions see it (ex_table_present) */
	uint32_t *origin;  /* in `computed`, by position in `to`; or NOWHERE */
	uint32_t key_at[CL_KEY_COLUMNS_MAX];
	struct expr **checks; /* by check of `to`; NULL: not evaluated */
	struct ex_index **indexes;
	struct sql_computed *computed_indexes;
	const struct cl_table **entries; /* by index; NULL: it has none */
	struct arena *scratch;           /* reset for each row */
};

/* ---- preparation ---- */

static void
plan_reading(struct gw_converter *c, struct arena *a)
{
	const struct cl_table *t = c->from;
	uint32_t *ids = NEW_N(a, uint32_t, t->n_columns), n = 0;

	c->read_to = NEW_N(a, uint32_t, t->n_columns);
	c->old = NEW_N(a, struct val, t->n_columns);
	for (uint32_t i = 0; i < t->n_columns; i++) {
		const struct cl_column *column = &t->columns[i];

		c->old[i] = val_null(column->type);
		if (column->flags & CL_COL_DROPPED)
			continue;
		ids[n] = column->id;
		c->read_to[n++] = i;
	}
	c->request = (struct sql_scan_req){
	    .table = t, .columns = ids, .n_columns = n, .ordered = true};
}

static void
plan_columns(struct gw_converter *c, struct arena *a)
{
	const struct cl_table *t = c->r->computes ? &c->r->table : c->from;
	const struct cl_table *to = c->to;

	c->computed =
	    c->r->computes ? NEW_N(a, struct val, t->n_columns) : c->old;
	c->origin = NEW_N(a, uint32_t, to->n_columns);
	for (uint32_t i = 0; i < to->n_columns; i++) {
		const struct cl_column *same =
		    cl_table_column_id(t, to->columns[i].id);

		c->origin[i] = same ? (uint32_t)(same - t->columns) : NOWHERE;
	}
	for (uint32_t i = 0; i < to->n_pkey; i++)
		c->key_at[i] = (uint32_t)(cl_table_column_id(to, to->pkey[i]) -
					  to->columns);
}

/* A check that is NOT VALID must still bind, but old rows may violate it. */
static struct err *
plan_constraints(struct gw_converter *c, struct arena *a)
{
	const struct gw_rewrite *r = c->r;
	const struct cl_table *t = c->to;

	c->checks = NEW_N(a, struct expr *, t->n_checks + 1);
	for (uint32_t i = 0; r->computes && i < t->n_checks; i++) {
		struct expr *condition;
		struct err *e =
		    sql_check_bind(a, c->env, t, &t->checks[i], &condition);

		if (e) {
			e->position = 0;
			return e;
		}
		if (t->checks[i].validated)
			c->checks[i] = condition;
	}
	c->indexes = NEW_N(a, struct ex_index *, r->n_indexes + 1);
	c->entries = NEW_N(a, const struct cl_table *, r->n_indexes + 1);
	for (uint32_t i = 0; i < r->n_indexes; i++) {
		const struct cl_index *x =
		    cl_catalog_index(c->env->catalog, r->indexes[i].id);

		c->entries[i] = x->entries;
		TRY(ex_index_open(a, t, x, &c->indexes[i]));
	}
	return sql_computed_open(
	    a, c->env, gw_rewrite_typed(a, r, t), &c->computed_indexes);
}

struct err *
gw_converter_new(const struct gw_rewrite *r, const struct sql_env *env,
    struct sql_source *target, struct gw_converter **out)
{
	struct gw_converter *c = *out = NEW(r->arena, struct gw_converter);

	*c = (struct gw_converter){.r = r,
	    .env = env,
	    .target = target,
	    .from = cl_catalog_table(env->catalog, r->bound->id),
	    .to = cl_catalog_table(env->catalog, r->id),
	    .scratch = arena_new(r->arena, "row")};
	ASSERT(c->from && c->to);
	plan_reading(c, r->arena);
	plan_columns(c, r->arena);
	return plan_constraints(c, r->arena);
}

struct sql_scan_req
gw_converter_request(const struct gw_converter *c)
{
	return c->request;
}

/* ---- errors ---- */

static struct err *
about_table(const struct gw_converter *c, struct arena *a, struct err *e)
{
	const struct cl_object *schema =
	    cl_find(c->env->catalog, CL_SCHEMA, c->to->schema);

	if (schema)
		e->schema = arena_cstr(a, schema->u.schema.name);
	e->table = arena_cstr(a, c->to->name);
	return e;
}

static struct err *
null_error(const struct gw_converter *c, const struct cl_column *column)
{
	struct err *e = ERR(c->scratch, ERRCODE_NOT_NULL_VIOLATION,
	    "column \"%.*s\" of relation \"%.*s\" contains null values",
	    STR_FMT(column->name), STR_FMT(c->to->name));

	e->column = arena_cstr(c->scratch, column->name);
	return about_table(c, c->scratch, e);
}

static struct err *
check_error(const struct gw_converter *c, const struct cl_check *check)
{
	struct err *e = ERR(c->scratch, ERRCODE_CHECK_VIOLATION,
	    "check constraint \"%.*s\" of relation \"%.*s\" is violated by "
	    "some row",
	    STR_FMT(check->name), STR_FMT(c->to->name));

	e->constraint = arena_cstr(c->scratch, check->name);
	return about_table(c, c->scratch, e);
}

/* Describes the primary key as ex_entry_text does the key of an entry. */
static void
key_text(struct buf *out, struct arena *a, const struct gw_converter *c,
    const struct val *row)
{
	uint32_t n = c->to->n_pkey;
	struct cl_column *columns = NEW_N(a, struct cl_column, n);
	const struct cl_table key = {
	    .columns = columns, .n_columns = n, .n_pkey = n};
	struct val vals[CL_KEY_COLUMNS_MAX];

	for (uint32_t i = 0; i < n; i++) {
		columns[i] = c->to->columns[c->key_at[i]];
		vals[i] = row[c->key_at[i]];
	}
	ex_entry_text(out, c->env->ex, &key, vals);
}

struct err *
gw_converter_duplicate(
    const struct gw_converter *c, struct arena *a, const struct sql_write *w)
{
	struct str name =
	    w->table->index ? w->table->index->name : c->r->key_name;
	struct err *e = ERR(a, ERRCODE_UNIQUE_VIOLATION,
	    "could not create unique index \"%.*s\"", STR_FMT(name));
	struct buf key;

	buf_init(&key, a);
	if (w->table->index)
		ex_entry_text(&key, c->env->ex, w->table, w->vals);
	else
		key_text(&key, a, c, w->vals);
	e->constraint = arena_cstr(a, name);
	return about_table(
	    c, a, err_detail(e, "%s is duplicated.", buf_cstr(&key)));
}

/* ---- one row ---- */

static struct err *
evaluate(struct gw_converter *c, bool generated)
{
	const struct gw_rewrite *r = c->r;
	struct ex_ctx ctx = {.arena = c->scratch,
	    .env = c->env->ex,
	    .row = generated ? c->computed : c->shown,
	    .n_row = generated ? r->table.n_columns : c->from->n_columns};

	for (uint32_t i = 0; i < r->table.n_columns; i++) {
		const struct gw_rewrite_value *v = &r->values[i];

		if (!v->requested || v->generated != generated)
			continue;
		if (v->expr)
			TRY(ex_eval(&ctx, v->expr, &c->computed[i]));
		if (r->columns[i].domain)
			TRY(ex_domain_check(
			    c->scratch, r->columns[i].domain, c->computed[i]));
	}
	return NULL;
}

static struct err *
compute(struct gw_converter *c)
{
	const struct cl_table *t = &c->r->table;

	for (uint32_t i = 0; i < t->n_columns; i++)
		c->computed[i] = i < c->from->n_columns
				     ? c->old[i]
				     : val_null(t->columns[i].type);
	TRY(ex_table_present(
	    c->scratch, c->from, NULL, c->from->n_columns, c->old, &c->shown));
	TRY(evaluate(c, false));
	return evaluate(c, true);
}

static struct val *
new_row(const struct gw_converter *c)
{
	const struct cl_table *t = c->to;
	struct val *row = NEW_N(c->scratch, struct val, t->n_columns);
	uint64_t block;
	uint32_t counter;

	for (uint32_t i = 0; i < t->n_columns; i++)
		row[i] = c->origin[i] == NOWHERE ||
				 t->columns[i].flags & CL_COL_DROPPED
			     ? val_null(t->columns[i].type)
			     : c->computed[c->origin[i]];
	if (c->origin[c->key_at[0]] != NOWHERE)
		return row;
	c->target->ops->hidden_key(c->target, t, &block, &counter);
	row[c->key_at[0]] = val_int(EX_INT8, (int64_t)block);
	row[c->key_at[1]] = val_int(EX_INT4, (int32_t)counter);
	return row;
}

static struct err *
check_row(const struct gw_converter *c, const struct val *row)
{
	const struct cl_table *t = c->to;
	struct ex_ctx ctx = {.arena = c->scratch,
	    .env = c->env->ex,
	    .row = row,
	    .n_row = t->n_columns};

	for (uint32_t i = 0; i < t->n_columns; i++)
		if (row[i].null && t->columns[i].flags & CL_COL_NOT_NULL)
			return null_error(c, &t->columns[i]);
	for (uint32_t i = 0; i < t->n_checks; i++) {
		bool violated = false;

		if (c->checks[i])
			TRY(sql_check_test(&ctx, c->checks[i], &violated));
		if (violated)
			return check_error(c, &t->checks[i]);
	}
	return NULL;
}

/* The nodes derive the index keys, and must not meet a row that has none. */
static struct err *
make_keys(const struct gw_converter *c, const struct val *row, struct str *out)
{
	struct val pk[CL_KEY_COLUMNS_MAX];
	struct buf key;
	bool in;

	for (uint32_t i = 0; i < c->to->n_pkey; i++)
		pk[i] = row[c->key_at[i]];
	buf_init(&key, c->scratch);
	TRY(ex_table_key(c->scratch, c->to, pk, &key));
	*out = buf_view(&key);
	for (uint32_t i = 0; i < c->r->n_indexes; i++) {
		buf_init(&key, c->scratch);
		TRY(ex_index_key(
		    c->scratch, c->indexes[i], row, *out, &key, &in));
	}
	return NULL;
}

struct err *
gw_convert_row(struct gw_converter *c, const struct sql_row *old,
    struct str *key, struct str *value)
{
	struct val *row;
	struct buf stored;

	arena_reset(c->scratch);
	for (uint32_t i = 0; i < c->request.n_columns; i++)
		c->old[c->read_to[i]] = old->stored[i];
	if (c->r->computes)
		TRY(compute(c));
	row = new_row(c);
	TRY(check_row(c, row));
	TRY(gw_computed_fill(
	    c->scratch, c->env, c->to, c->computed_indexes, row));
	TRY(make_keys(c, row, key));
	buf_init(&stored, c->scratch);
	TRY(ex_table_row(c->scratch, c->to, row,
	    ex_large_allowed(c->env->catalog, c->to) ? SIZE_MAX
						     : c->env->row_max,
	    &stored));
	*value = buf_view(&stored);
	return NULL;
}

struct err *
gw_convert_entries(const struct gw_converter *c, struct arena *a,
    struct str key, const struct val *row, struct sql_writes *out)
{
	for (uint32_t i = 0; i < c->r->n_indexes; i++) {
		struct ex_entry entry = {.in = false};

		if (c->entries[i])
			TRY(ex_index_entry(a, c->indexes[i], row, key, &entry));
		if (!entry.in)
			continue;
		out->items = arena_more(
		    a, out->items, out->n, &out->cap, sizeof *out->items);
		out->items[out->n++] = (struct sql_write){.kind = SQL_INSERT,
		    .table = c->entries[i],
		    .key = entry.key,
		    .vals = entry.vals};
	}
	return NULL;
}
