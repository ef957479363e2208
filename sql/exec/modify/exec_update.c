/* Lets the leader of a row evaluate an UPDATE, a DELETE or an upsert that names
 * the row by its key (doc/internals/leader-evaluation.md). */
#include "base/map.h"
#include "cluster/entry_table.h"
#include "cluster/hierarchy.h"
#include "cluster/row.h"
#include "expr/large.h"
#include "expr/pushdown/change.h"
#include "expr/record/layout.h"
#include "expr/record/stored.h"
#include "expr/table.h"
#include "sql/access/usage.h"
#include "sql/bind/check.h"
#include "sql/constraint/backfilled.h"
#include "sql/define/computed.h"
#include "sql/exec/constraint/exec_check.h"
#include "sql/exec/modify/modify.h"
#include "sql/plan/scan.h"

/* A change while it is put into the leader's form. */
struct sending {
	struct sql_exec *x;
	const struct sql_change *ch;
	struct expr *const *set; /* folded */
	struct expr *where;
	struct val *excluded; /* the row that INSERT proposes, or NULL */
	struct str key;
	struct sql_returning *returning;
	struct ex_change change;
};

static bool
may_send(struct sql_exec *x, const struct sql_change *ch)
{
	const struct sql_source_ops *ops = x->src->ops;

	/* The leader knows no partition bounds. */
	if (ch->table->partitioning.strategy ||
	    (ch->table->partitioning.parent && ch->kind != SQL_STMT_DELETE))
		return false;
	return ops->changes_rows && !ch->key_set && !ch->row_checks &&
	       !ch->system && !ch->conflict_system && !x->env->no_pushdown &&
	       !x->plan->explain && sql_change_ends_writes(x) &&
	       ops->changes_rows(x->src, ch->table);
}

/* Whether the change writes no other row, and relies on none. */
static bool
stands_alone(const struct sending *s)
{
	const struct cl_catalog *c = s->x->env->catalog;
	const struct cl_table *t = s->ch->table;
	const struct cl_index *index;
	size_t at = 0, to = 0, of = 0;

	while ((index = cl_index_each(c, t->id, &at)))
		if (index->entries &&
		    (s->change.deletes || s->excluded || index->deferrable ||
			(index->state != CL_INDEX_PUBLIC &&
			    !sql_unique_may_leave(s->x->env, index))))
			return false;
	if ((s->change.deletes || s->excluded) && cl_has_entry_tables(c, t->id))
		return false;
	if (!s->change.deletes && sql_table_has_computed(t))
		return false;
	if ((s->change.deletes && cl_foreign_to_rows(c, t->id, &to)) ||
	    (s->excluded && cl_foreign_of(c, t->id, &of)))
		return false;
	for (uint32_t i = 0; i < s->ch->n_set; i++) {
		const struct sql_set_col *set = &s->ch->set[i];
		const struct cl_column *col;

		if (set->source == SQL_ASSIGN_RECORD ||
		    set->source == SQL_ASSIGN_FIELD)
			return false;
		col = &t->columns[set->index];
		if (col->domain || ex_may_hold_records(col->type) ||
		    sql_unique_needs(c, t, col->id) ||
		    cl_entry_tables_read(c, t->id, col->id) ||
		    sql_foreign_needs(c, t, col->id))
			return false;
	}
	return true;
}

static struct err *
excluded_column(struct expr *e, void *arg, struct expr **out)
{
	const struct sending *s = arg;
	uint32_t n = s->ch->table->n_columns;

	*out = e->node == EX_COLUMN && e->u.col >= n
		   ? ex_const(s->x->arena, s->excluded[e->u.col - n])
		   : NULL;
	return NULL;
}

/* Replaces the columns of EXCLUDED by their values. */
static struct err *
over_old_row(struct sending *s, struct expr *e, struct expr **out)
{
	struct sql_rewrite how = {.before = excluded_column, .arg = s};

	*out = e;
	if (!e || !s->excluded)
		return NULL;
	TRY(sql_expr_rewrite(s->x->arena, e, &how, &e));
	*out = sql_fold(s->x, e);
	return NULL;
}

/* Generated columns come last, since they read the others. */
static struct err *
describe_sets(struct sending *s)
{
	struct sql_exec *x = s->x;
	const struct cl_table *t = s->ch->table;
	struct ex_change *c = &s->change;
	struct expr *e;

	c->sets = NEW_N(x->arena, struct ex_change_set, t->n_columns);
	for (uint32_t i = 0; i < s->ch->n_set; i++) {
		uint32_t column = s->ch->set[i].index;

		if (t->columns[column].generated)
			continue;
		TRY(over_old_row(s, s->set[i], &e));
		c->sets[c->n_sets++] = (struct ex_change_set){column, false, e};
	}
	for (uint32_t i = 0; i < t->n_columns; i++) {
		if (!t->columns[i].generated)
			continue;
		TRY(sql_generation_of(x, t, s->ch->assigned, i, &e));
		if (e)
			c->sets[c->n_sets++] =
			    (struct ex_change_set){i, true, sql_fold(x, e)};
	}
	c->checks = NEW_N(x->arena, struct expr *, t->n_checks + 1);
	for (; c->n_checks < t->n_checks; c->n_checks++) {
		TRY(sql_check_bind(
		    x->arena, x->env, t, &t->checks[c->n_checks], &e));
		c->checks[c->n_checks] = sql_fold(x, e);
	}
	return NULL;
}

/* RETURNING has only columns and constants (sql_change_ends_writes). */
static struct err *
describe(struct sending *s)
{
	struct arena *a = s->x->arena;
	struct ex_change *c = &s->change;
	struct buf row;

	c->row_max = s->x->env->row_max ? s->x->env->row_max : CL_VALUE_MAX;
	TRY(over_old_row(s, s->where, &c->where));
	if (!c->deletes)
		TRY(describe_sets(s));
	c->returned = NEW_N(a, uint32_t, s->returning->n + 1);
	for (uint32_t i = 0; i < s->returning->n; i++)
		if (s->returning->es[i]->node == EX_COLUMN)
			c->returned[c->n_returned++] =
			    s->returning->es[i]->u.col;
	if (!s->excluded)
		return NULL;
	buf_init(&row, a);
	TRY(ex_table_row(a, s->ch->table, s->excluded, c->row_max, &row));
	c->inserted = buf_view(&row);
	return NULL;
}

static struct err *
keep_returned(struct sending *s, struct str value)
{
	struct arena *a = s->x->arena;
	const struct cl_table *t = s->ch->table;
	struct val *row = NEW_N(a, struct val, t->n_columns + 1);

	for (uint32_t i = 0; i < s->change.n_returned; i++) {
		uint32_t at = s->change.returned[i];

		TRY(ex_table_read(
		    a, t, s->key, value, &t->columns[at].id, 1, &row[at]));
	}
	return sql_return_edit(
	    s->x, s->returning, a, &(struct sql_edit){.next = row});
}

static void
count_change(const struct sending *s, const struct sql_row_change *c)
{
	struct sql_source *src = s->x->src;
	bool inserted = cl_row_is_newcomer(c->returned);

	sql_count_searches(src, c->table, 1, c->done && !inserted);
	if (!c->done)
		return;
	sql_count_write(src, c->key.len + c->program.len);
	sql_count_change(src, c->table,
	    inserted            ? CL_N_INSERTED
	    : s->change.deletes ? CL_N_DELETED
				: CL_N_UPDATED);
}

static bool
needs_conversion(const struct ex_change *c, const struct cl_table *t)
{
	bool needs = ex_needs_conversion(c->where, t, NULL, t->n_columns);

	for (uint32_t i = 0; i < c->n_sets; i++)
		needs |=
		    ex_needs_conversion(c->sets[i].e, t, NULL, t->n_columns);
	for (uint32_t i = 0; i < c->n_checks; i++)
		needs |=
		    ex_needs_conversion(c->checks[i], t, NULL, t->n_columns);
	return needs;
}

/* An error in describing the change is left for the usual path to report, if it
 * finds a row. */
static struct err *
send_change(struct sending *s, uint64_t *done, bool *handled)
{
	struct sql_exec *x = s->x;
	struct sql_row_change c = {.table = s->ch->table, .key = s->key};
	struct buf program;

	buf_init(&program, x->arena);
	if (!stands_alone(s) || describe(s) ||
	    needs_conversion(&s->change, c.table) ||
	    s->change.inserted.len > ex_large_target(c.table) ||
	    !ex_change_encode(&program, &s->change))
		return NULL;
	c.program = buf_view(&program);
	TRY(x->src->ops->change_row(x->src, x->arena, &c));
	*handled = !c.declined;
	if (*handled)
		count_change(s, &c);
	*done += c.done;
	return c.done && s->returning->n ? keep_returned(s, c.returned) : NULL;
}

struct err *
sql_change_at_leader(const struct sql_plan_node *scan,
    const struct sql_change *ch, struct expr *const *set,
    struct sql_returning *returning, uint64_t *done, bool *handled)
{
	struct sending s = {.x = scan->x,
	    .ch = ch,
	    .set = set,
	    .returning = returning,
	    .change.deletes = ch->kind == SQL_STMT_DELETE};

	*handled = false;
	return sql_scan_one_key(scan, &s.key, &s.where) && may_send(s.x, ch)
		   ? send_change(&s, done, handled)
		   : NULL;
}

struct err *
sql_upsert_at_leader(struct sql_batch *b, bool *handled)
{
	struct sending s = {.x = b->x,
	    .ch = b->ch,
	    .set = b->set,
	    .where = b->where,
	    .returning = &b->returning};

	*handled = false;
	if (b->n != 1 || map_count(b->touched) || !b->ch->arbiters.pkey ||
	    !may_send(s.x, s.ch))
		return NULL;
	s.excluded = b->rows[0].given;
	s.key = b->rows[0].given_key;
	return send_change(&s, &b->done, handled);
}
