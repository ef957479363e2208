/* What INSERT, UPDATE and DELETE share: whole rows, their checks and errors.
 */
#include "base/map.h"
#include "base/not_zeroed.h"
#include "base/spill.h"
#include "base/utf8.h"
#include "expr/guarded.h"
#include "expr/index.h"
#include "expr/inverted/gist.h"
#include "expr/large.h"
#include "expr/record/record.h"
#include "expr/table.h"
#include "sql/access/need.h"
#include "sql/bind/check.h"
#include "sql/bind/new_refusal.h"
#include "sql/exec/constraint/exec_check.h"
#include "sql/exec/modify/fields.h"
#include "sql/exec/modify/modify.h"
#include "sql/exec/partition/route.h"

/* PostgreSQL shows no more of a value in "Failing row contains". */
#define SHOWN_MAX 64

struct map *
sql_written_keys(struct sql_exec *x)
{
	struct arena *a = arena_new(x->work, "written keys");

	arena_spill(a, x->env->spill);
	return map_new(a);
}

bool
sql_batch_must_end(const struct sql_exec *x, const struct arena *batch)
{
	const struct spill *spill = x->env->spill;

	return spill && !x->src->bit_by_bit &&
	       arena_bytes(batch) + arena_spilled(batch) > 4 * spill->memory;
}

struct err *
sql_twice_error(struct arena *a)
{
	return err_hint(ERR(a, ERRCODE_CARDINALITY_VIOLATION,
			    "ON CONFLICT DO UPDATE command cannot affect row a "
			    "second time"),
	    "Ensure that no rows proposed for insertion within the same "
	    "command have duplicate constrained values.");
}

/* ---- errors with the row in them ---- */

static void
name_table(struct err *e, const struct sql_env *env, const struct cl_table *t)
{
	const struct cl_object *s = cl_find(env->catalog, CL_SCHEMA, t->schema);

	if (s)
		e->schema = arena_cstr(e->arena, s->u.schema.name);
	e->table = arena_cstr(e->arena, t->name);
}

static void
show_value(struct buf *b, const struct sql_env *env, struct val v)
{
	size_t from = b->len, cut;

	if (v.null) {
		buf_str(b, STR("null"));
		return;
	}
	if (v.type == EX_CARRIED) {
		buf_str(b, STR("..."));
		return;
	}
	ex_out_in_message(b, env->ex, v);
	cut = from + SHOWN_MAX;
	if (b->len <= cut)
		return;
	b->len = utf8_clip(buf_view(b), cut).len;
	buf_str(b, STR("..."));
}

/* Whether the statement itself gives column `index` of t its value. */
static bool
is_given(const struct sql_exec *x, const struct cl_table *t, uint32_t index)
{
	const struct sql_change *ch = x->plan ? x->plan->change : NULL;

	if (!ch || ch->table->id != t->id || t->columns[index].generated ||
	    sql_row_security_active(x->env->catalog, x->env->role, t))
		return false;
	for (uint32_t i = 0; i < ch->n_targets; i++)
		if (ch->targets[i] == index)
			return true;
	for (uint32_t i = 0; i < ch->n_set; i++)
		if (ch->set[i].index == index)
			return true;
	return false;
}

/* Adds the failing row and its table to the error of a constraint. The row has
 * only the columns that the role may read or has assigned. */
struct err *
sql_with_row(struct sql_exec *x, const struct cl_table *t,
    const struct val *vals, struct err *e)
{
	bool all = sql_may_see(x->env, t->id, NULL, 0);
	struct buf names, b;

	buf_init(&names, x->arena);
	buf_init(&b, x->arena);
	for (uint32_t i = 0; i < t->n_columns; i++) {
		const struct cl_column *c = &t->columns[i];

		if (!sql_column_visible(c) ||
		    !(all || is_given(x, t, i) ||
			sql_may_see(x->env, t->id, &c->id, 1)))
			continue;
		buf_str(&b, names.len ? STR(", ") : STR(""));
		buf_str(&names, names.len ? STR(", ") : STR(""));
		buf_str(&names, c->name);
		if (c->is_virtual)
			buf_str(&b, STR("virtual"));
		else
			show_value(&b, x->env, vals[i]);
	}
	if (all)
		err_detail(e, "Failing row contains (%s).", buf_cstr(&b));
	else if (names.len)
		err_detail(e, "Failing row contains (%s) = (%s).",
		    buf_cstr(&names), buf_cstr(&b));
	name_table(e, x->env, t);
	return e;
}

static struct err *
not_null_error(struct sql_exec *x, const struct cl_table *t, uint32_t col,
    const struct val *vals)
{
	struct err *e = ERR(x->arena, ERRCODE_NOT_NULL_VIOLATION,
	    "null value in column \"%.*s\" of relation \"%.*s\" violates "
	    "not-null constraint",
	    STR_FMT(t->columns[col].name), STR_FMT(t->name));

	e->column = arena_cstr(x->arena, t->columns[col].name);
	return sql_with_row(x, t, vals, e);
}

static struct err *
check_error(struct sql_exec *x, const struct cl_table *t,
    const struct cl_check *check, const struct val *vals)
{
	const struct cl_column *c =
	    check->not_null
		? cl_table_column(t, sql_not_null_column(x->arena, check))
		: NULL;
	struct err *e;

	if (c)
		return not_null_error(x, t, (uint32_t)(c - t->columns), vals);
	e = ERR(x->arena, ERRCODE_CHECK_VIOLATION,
	    "new row for relation \"%.*s\" violates check constraint \"%.*s\"",
	    STR_FMT(t->name), STR_FMT(check->name));
	e->constraint = arena_cstr(x->arena, check->name);
	return sql_with_row(x, t, vals, e);
}

struct err *
sql_check_not_null(
    struct sql_exec *x, const struct cl_table *t, const struct val *vals)
{
	const struct cl_check *violated;

	for (uint32_t i = 0; i < t->n_columns; i++) {
		const struct cl_column *c = &t->columns[i];

		if (!vals[i].null || !sql_column_visible(c))
			continue;
		if (c->flags & CL_COL_NOT_NULL || cl_table_in_key(t, c->id))
			return not_null_error(x, t, i, vals);
	}
	TRY(sql_check_conditions(x, t, vals, &violated));
	return violated ? check_error(x, t, violated, vals)
			: sql_check_partition(x, t, vals);
}

static uint32_t
column_index(const struct cl_table *t, uint32_t id)
{
	for (uint32_t i = 0; i < t->n_columns; i++)
		if (t->columns[i].id == id)
			return i;
	UNREACHABLE();
}

struct err *
sql_duplicate_error(struct arena *a, const struct sql_env *env,
    const struct cl_table *t, const struct val *vals)
{
	struct err *e = ERR(a, ERRCODE_UNIQUE_VIOLATION,
	    "duplicate key value violates unique constraint \"%.*s\"",
	    STR_FMT(t->pkey_name));
	struct buf names, values;

	buf_init(&names, a);
	buf_init(&values, a);
	for (uint32_t i = 0; i < t->n_pkey; i++) {
		uint32_t col = column_index(t, t->pkey[i]);

		buf_str(&names, i ? STR(", ") : STR(""));
		buf_str(&names, t->columns[col].name);
		buf_str(&values, i ? STR(", ") : STR(""));
		ex_out_in_message(&values, env->ex, vals[col]);
	}
	if (sql_may_see(env, t->id, t->pkey, t->n_pkey))
		err_detail(e, "Key (%s)=(%s) already exists.", buf_cstr(&names),
		    buf_cstr(&values));
	name_table(e, env, t);
	e->constraint = arena_cstr(a, t->pkey_name);
	return e;
}

/* ---- whole rows ---- */

struct err *
sql_row_shown(struct arena *a, const struct cl_table *t, struct val *stored,
    struct val **out)
{
	*out = stored;
	return t->open ? ex_table_present(a, t, NULL, t->n_columns, stored, out)
		       : NULL;
}

struct expr **
sql_fold_set(struct sql_exec *x, const struct sql_change *ch)
{
	struct expr **set = NEW_N(x->arena, struct expr *, ch->n_set + 1);

	for (uint32_t i = 0; i < ch->n_set; i++)
		set[i] = sql_fold(x, ch->set[i].expr);
	return set;
}

/* Makes the fields of a record the row of *fields. A subquery without a row
 * gives NULL for each. */
static struct err *
spread_source(const struct ex_ctx *ctx, const struct sql_set_col *s,
    const struct expr *folded, struct ex_ctx *fields)
{
	struct val *vals = NEW_N(ctx->arena, struct val, s->n_fields), record;

	TRY(ex_eval(ctx, folded, &record));
	fields->row = vals;
	fields->n_row = s->n_fields;
	return ex_record_spread(ctx->arena, record, s->expr->shape, vals);
}

/* Whether the expression can only be, or choose, a value that exists. */
static bool
only_selects(const struct expr *e)
{
	if (e->node != EX_COALESCE && e->node != EX_CASE)
		return e->node == EX_COLUMN;
	for (uint32_t i = 0; i < e->n_args; i++) {
		bool is_test =
		    e->node == EX_CASE && i % 2 == 0 && i + 1 < e->n_args;

		if (!is_test && e->args[i]->n_args)
			return false;
	}
	return true;
}

/* Logical replication takes a value at the old one's address for unchanged, but
 * must send one that was computed, even if a function returned its argument. */
static void
copy_if_computed(struct arena *a, const struct sql_set_col *s, struct val old,
    struct val *next)
{
	if (!next->null && !old.null && val_has_bytes(next->type) &&
	    next->u.s.p == old.u.s.p &&
	    (s->source == SQL_ASSIGN_FIELD || !only_selects(s->expr)))
		next->u.s = arena_str(a, next->u.s);
}

struct err *
sql_apply_set(const struct ex_ctx *ctx, const struct sql_change *ch,
    struct expr *const *set, struct sql_edit *v)
{
	uint32_t n = ch->table->n_columns;
	struct ex_ctx fields = *ctx;

	v->next = NEW_N(ctx->arena, struct val, n + 1);
	for (uint32_t i = 0; i < n; i++)
		v->next[i] =
		    v->old ? v->old[i] : val_null(ch->table->columns[i].type);
	for (uint32_t i = 0; i < ch->n_set; i++) {
		const struct sql_set_col *s = &ch->set[i];

		if (s->source == SQL_ASSIGN_RECORD)
			TRY(spread_source(ctx, s, set[i], &fields));
		else if (v->old && ch->table->columns[s->index].generated)
			continue; /* sql_compute_generated decides */
		else if (s->source != SQL_ASSIGN_ITSELF)
			TRY(ex_eval(
			    s->source == SQL_ASSIGN_FIELD ? &fields : ctx,
			    set[i], &v->next[s->index]));
		else if (s->expr->u.col >= n)
			v->next[s->index] = v->given[s->index];
		if (v->old && s->source != SQL_ASSIGN_RECORD &&
		    s->source != SQL_ASSIGN_ITSELF)
			copy_if_computed(ctx->arena, s, v->old[s->index],
			    &v->next[s->index]);
	}
	return NULL;
}

struct err *
sql_check_update(struct sql_exec *x, const struct sql_change *ch,
    struct sql_indexes *ix, struct arena *a, struct sql_edit *e)
{
	size_t size;

	if (ch->table->partitioning.strategy)
		return sql_route_update(x, ch, a, e);
	TRY(sql_fit_row(x, ch->table, a, e->old, e->next));
	TRY(sql_compute_generated(x, ch->table, ch->assigned, a, e->next));
	TRY(sql_check_domains(x, ch, e->old, e->next));
	TRY(sql_check_policies(x, ch, SQL_CHECK_UPDATED, a, e->next));
	TRY(sql_check_not_null(x, ch->table, e->next));
	TRY(sql_check_options(x, ch, a, e->next));
	TRY(sql_check_size(x, ch->table, e->next, a, &size));
	e->next_key = e->key;
	if (ch->key_set)
		TRY(sql_row_key(x, ch->table, e->next, a, &e->next_key));
	if (x->plan && x->plan->keeps_indexes && ch == x->plan->change)
		return NULL;
	return sql_check_indexes(x, ix, ch->table, e->next, e->next_key);
}

struct err *
sql_row_key(struct sql_exec *x, const struct cl_table *t,
    const struct val *vals, struct arena *a, struct str *out)
{
	struct val pk[CL_KEY_COLUMNS_MAX] NOT_ZEROED;
	struct err *e;
	struct buf b;

	ASSERT(t->n_pkey <= CL_KEY_COLUMNS_MAX);
	for (uint32_t i = 0; i < t->n_pkey; i++)
		pk[i] = vals[column_index(t, t->pkey[i])];
	buf_init(&b, a);
	e = ex_table_key(x->arena, t, pk, &b);
	*out = buf_view(&b);
	return e;
}

/* Roughly what the row takes. */
static size_t
size_of(const struct val *vals, uint32_t n)
{
	size_t bytes = 0;

	for (uint32_t i = 0; i < n; i++) {
		const struct ex_type *t = vals[i].null || !vals[i].u.s.len
					      ? NULL
					      : ex_type(vals[i].type);

		bytes += 16;
		if (t && t->len < 0)
			bytes += vals[i].u.s.len;
	}
	return bytes;
}

/* Only a row that might be too big is encoded to see. */
struct err *
sql_check_size(struct sql_exec *x, const struct cl_table *t,
    const struct val *vals, struct arena *scratch, size_t *estimate)
{
	size_t max = x->env->row_max;
	struct buf row;

	*estimate = size_of(vals, t->n_columns);
	if (!max || *estimate <= max / 2 ||
	    ex_large_allowed(x->env->catalog, t))
		return NULL;
	buf_init(&row, scratch);
	return ex_table_row(x->arena, t, vals, max, &row);
}

/* ---- indexes ---- */

static struct err *
open_indexes(
    struct sql_exec *x, struct sql_indexes *ix, const struct cl_table *t)
{
	const struct cl_catalog *c = x->env->catalog;
	const struct cl_index *index;
	uint32_t n = 0;
	size_t at = 0;

	ix->open = true;
	while (cl_index_each(c, t->id, &at))
		n++;
	if (!n)
		return NULL;
	ix->items = NEW_N(x->arena, struct ex_index *, n);
	ix->scratch = arena_new(x->arena, "index keys");
	at = 0;
	/* One that is to be dropped holds nobody up any more. */
	while ((index = cl_index_each(c, t->id, &at)))
		if (index->state != CL_INDEX_FAILED)
			TRY(ex_index_open(
			    x->arena, t, index, &ix->items[ix->n++]));
	return NULL;
}

struct err *
sql_check_indexes(struct sql_exec *x, struct sql_indexes *ix,
    const struct cl_table *t, const struct val *vals, struct str key)
{
	if (!ix->open)
		TRY(open_indexes(x, ix, t));
	for (uint32_t i = 0; i < ix->n; i++) {
		const struct cl_index *index =
		    ex_index_definition(ix->items[i]);
		struct err *e;

		arena_reset(ix->scratch);
		e = ex_index_check_row(ix->scratch, ix->items[i], vals, key);
		if (!ex_gist_tolerates(index, e)) {
			TRY(e);
		} else if (!ix->warned) {
			TRY(sql_refuse_or_warn(ix->scratch, x->env, e));
			ix->warned = true;
		}
	}
	return NULL;
}
