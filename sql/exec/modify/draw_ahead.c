/* Overlaps an INSERT's request for sequence values with its first request for
 * rows. Trial rows with predicted values yield a hint for the table source, and
 * are then discarded. The real rows get their values from nextval. */
#include "base/mutate.h"
#include "cluster/entry_table.h"
#include "sql/constraint/ahead.h"
#include "sql/constraint/exclusion.h"
#include "sql/constraint/lock_order.h"
#include "sql/exec/constraint/ties_int.h"
#include "sql/exec/modify/load.h"
#include "sql/exec/modify/modify.h"
#include "sql/exec/prediction.h"
#include "sql/rewrite/target.h"
#include "sql/trigger/fire.h"

/* With more rows, computing their keys twice costs as much as a round trip. */
#define ROWS_MAX 32u

struct trial {
	struct sql_overlap overlap;
	struct sql_batch *batch;
	uint32_t column;         /* whose default draws */
	const struct expr *cast; /* around its nextval, or NULL */
	struct ex_sequence call;
	bool predicts; /* the keys depend on the values, ... */
	int64_t first; /* ... which should begin with this */
	struct err *err;
};

/* Whether the column's value decides which keys a new row locks. */
static bool
selects_keys(const struct sql_batch *b, uint32_t column)
{
	const struct cl_catalog *c = b->x->env->catalog;
	uint32_t id = b->table->columns[column].id;

	return cl_table_in_key(b->table, id) ||
	       sql_unique_needs(c, b->table, id) ||
	       sql_foreign_needs(c, b->table, id);
}

/* A plain INSERT outside a block sends nothing before its commit. */
static bool
suits_batch(const struct sql_batch *b)
{
	const struct sql_arbiters *on = &b->ch->arbiters;
	const struct sql_source *src = b->x->src;
	const struct cl_table *t = b->table;

	if (!src || !src->ops->ahead ||
	    (b->ch->conflict == SQL_DO_ERROR
		    ? !src->locks_rows
		    : b->n_waiting > 1 || on->all || on->pkey || on->n != 1))
		return false;
	return b->n_waiting && b->n_waiting <= ROWS_MAX && !b->n &&
	       !src->stepwise && b->x->env->ex->sequence &&
	       cl_table_has_key(t) && !t->open && !t->series.window_us &&
	       !t->partitioning.strategy && !b->ch->row_checks &&
	       !sql_fires_before_row(b->on_insert) &&
	       !sql_has_exclusion(b->x->env->catalog, t);
}

/* The first pending default must be nextval, and no key may depend on another
 * value that is still to be computed. */
static bool
find_draw(struct trial *t)
{
	const struct sql_batch *b = t->batch;
	const struct expr *e;

	while (!b->late[t->column])
		t->column++;
	e = b->late[t->column];
	t->call.id = ex_draws(e);
	if (!t->call.id || e->node != EX_CALL)
		return false;
	if (e->u.func->volatility == EX_IMMUTABLE && !e->u.func->stored &&
	    e->n_args == 1) {
		t->cast = e;
		e = e->args[0];
	}
	if (e->node != EX_CALL || e->u.func->volatility != EX_VOLATILE)
		return false;
	t->call.is_called = ex_draws_identity(e);
	for (uint32_t i = 0; i < b->table->n_columns; i++)
		if (i != t->column &&
		    (b->late[i] || b->table->columns[i].generated) &&
		    (b->n_waiting > 1 || selects_keys(b, i)))
			return false;
	t->predicts = b->ch->conflict == SQL_DO_ERROR
			  ? selects_keys(b, t->column)
			  : cl_index_reads(b->ch->arbiters.indexes[0],
				b->table->columns[t->column].id);
	return true;
}

/* A predicted parent would be a row that the statement has no reason to lock.
 */
static bool
predicts_parent(
    const struct cl_catalog *c, const struct cl_table *table, uint32_t column)
{
	const struct cl_foreign *f;

	for (size_t at = 0; (f = cl_foreign_of(c, table->id, &at));)
		for (uint32_t i = 0; i < f->n_columns; i++)
			if (f->columns[i] == table->columns[column].id)
				return true;
	return false;
}

static bool
predict_value(struct trial *t, uint32_t row, struct val *out)
{
	struct ex_ctx ctx = sql_ctx(t->batch->x, t->batch->late_arena, NULL, 0);
	const struct ex_env *env = t->batch->x->env->ex;
	struct ex_sequence call = t->call;
	struct expr cast, *value;

	call.op = EX_PREDICT;
	call.value = row;
	if (env->sequence(env->arg, ctx.arena, &call) || !call.id ||
	    (t->predicts && !call.is_called))
		return false;
	if (!row)
		t->first = call.value;
	*out = val_int(EX_INT8, call.value);
	if (!t->cast)
		return true;
	value = ex_const(ctx.arena, *out);
	cast = *t->cast;
	cast.args = &value;
	return !ex_eval(&ctx, &cast, out);
}

/* Returns NULL if the row cannot be predicted. */
static struct sql_edit *
trial_row(struct trial *t, uint32_t row)
{
	struct sql_batch *b = t->batch;
	struct arena *a = b->late_arena;
	struct sql_edit *e = NEW(a, struct sql_edit);

	e->next = arena_dup(
	    a, b->waiting[row], b->table->n_columns * sizeof *e->next);
	if (!predict_value(t, row, &e->next[t->column]) ||
	    e->next[t->column].null ||
	    sql_row_key(b->x, b->table, e->next, a, &e->key))
		return NULL;
	e->next_key = e->key;
	return e;
}

static bool
draw_and_compare(struct sql_overlap *o)
{
	struct trial *t = CONTAINER(o, struct trial, overlap);
	const struct sql_exec *x = t->batch->x;
	struct ex_sequence call = t->call;

	call.op = EX_PREFETCH;
	t->err = x->env->ex->sequence(x->env->ex->arg, x->arena, &call);
	return !t->err && call.is_called &&
	       (!t->predicts || call.value == t->first ||
		   mutate("mispredicted_key_kept"));
}

/* Leaves only the write of the arbiter's entry, if the row has one. */
static bool
keep_arbiter(const struct sql_arbiters *on, struct sql_ahead *next)
{
	for (; next->n_writes; next->writes++, next->n_writes--) {
		const struct cl_index *index = next->writes->table->index;

		if (index && sql_is_arbiter(on, index)) {
			next->n_writes = 1;
			return true;
		}
	}
	return false;
}

/* DO UPDATE may have to release the lock that is taken ahead, and with it all
 * later ones. So no default or check may take one in between. */
static bool
mark_locks(struct sql_batch *b, const struct sql_get_req *lookup)
{
	struct sql_lock_mark mark =
	    sql_lock_mark(b->x->src, b->x->arena, &lookup->lock);

	if (!mark.savepoint)
		return true;
	if (b->x->plan->calls_routines || b->x->plan->has_side_effects)
		return false;
	b->lock_mark = arena_dup(b->x->arena, &mark, sizeof mark);
	return true;
}

struct err *
sql_draw_ahead(struct sql_batch *b)
{
	struct trial t = {.overlap.run = draw_and_compare, .batch = b};
	struct sql_ahead next = {.confirm = &t.overlap};
	bool upsert = b->ch->conflict != SQL_DO_ERROR;
	struct sql_edit *rows[ROWS_MAX];
	struct sql_get_req lookup;

	if (!suits_batch(b) || sql_load_is_direct(b->x) || !find_draw(&t) ||
	    (upsert ? t.predicts
		    : predicts_parent(b->x->env->catalog, b->table, t.column)))
		return NULL;
	for (uint32_t i = 0; i < b->n_waiting; i++)
		if (!(rows[i] = trial_row(&t, i)))
			return NULL;
	if (!sql_foresee_writes(b->x, b->table, b->late_arena, rows,
		b->n_waiting, !upsert && sql_change_ends_writes(b->x), &next))
		return NULL;
	if (upsert) {
		lookup = sql_conflict_lookup(b);
		if (!keep_arbiter(&b->ch->arbiters, &next) ||
		    !mark_locks(b, &lookup))
			return NULL;
		next.lookup = &lookup;
	}
	b->x->src->ops->ahead(b->x->src, b->late_arena, &next);
	return t.err;
}

/* The second run needs as many values as the first, which a query does not
 * ensure. A leader may commit an upsert without a write set. */
bool
sql_may_assume_draw(const struct cl_catalog *c, const struct sql_prepared *pr)
{
	const struct sql_change *ch = pr->plan ? pr->plan->change : NULL;

	if (!ch || pr->plan->writing_ctes || sql_change_is_instead(ch) ||
	    ch->conflict != SQL_DO_ERROR || !ch->query ||
	    ch->query->kind != SQL_SELECT_VALUES || ch->query->outs ||
	    ch->query->n_rows > ROWS_MAX || ch->table->open ||
	    ch->table->series.window_us || cl_id_is_temp(ch->table->id))
		return false;
	for (uint32_t i = 0; i < ch->table->n_columns; i++)
		if (ch->defaults[i] && ex_draws(ch->defaults[i]) &&
		    predicts_parent(c, ch->table, i))
			return false;
	return true;
}
