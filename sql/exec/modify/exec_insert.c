/* INSERT: rows are collected and written in batches; conflicts are settled row
 * by row after each. */
#include "base/map.h"
#include "expr/load_key.h"
#include "expr/table.h"
#include "expr/val_set.h"
#include "sql/bind/modify/series_rules.h"
#include "sql/constraint/lock_order.h"
#include "sql/exec/batch/lookahead.h"
#include "sql/exec/constraint/exec_check.h"
#include "sql/exec/modify/fields.h"
#include "sql/exec/modify/load.h"
#include "sql/exec/modify/load_keys.h"
#include "sql/exec/modify/modify.h"
#include "sql/exec/modify/system_values.h"
#include "sql/exec/nested.h"
#include "sql/exec/partition/route.h"
#include "sql/exec/spill/store.h"
#include "sql/plan/traits.h"
#include "sql/routine/effects.h"
#include "sql/trigger/fire.h"

void
sql_batch_init(
    struct sql_batch *b, struct sql_exec *x, const struct sql_change *ch)
{
	*b = (struct sql_batch){.x = x, .ch = ch, .table = ch->table};
	b->arena = arena_new(x->arena, "batch");
	/* The source knows what earlier batches wrote. */
	b->keys = map_new(b->arena);
	b->touched = ch->conflict == SQL_DO_UPDATE ? sql_written_keys(x)
						   : map_new(x->work);
	b->bytes_max =
	    x->env->batch_bytes ? x->env->batch_bytes : SQL_INSERT_BYTES;
	if (ch->where)
		b->where = sql_fold(x, ch->where);
	b->set = sql_fold_set(x, ch);
	sql_returning_init(&b->returning, x, ch);
}

/* ---- triggers ---- */

struct err *
sql_batch_triggers(struct sql_batch *b)
{
	const struct sql_change *ch = b->ch;

	TRY(sql_triggers_open(
	    b->x, b->table, CL_TRIGGER_INSERT, NULL, 0, &b->on_insert));
	if (ch->conflict == SQL_DO_UPDATE)
		TRY(sql_triggers_open(b->x, b->table, CL_TRIGGER_UPDATE,
		    ch->set, ch->n_set, &b->on_update));
	b->ch = sql_change_under(b->on_update, ch);
	return NULL;
}

struct err *
sql_batch_begin(struct sql_batch *b)
{
	if (b->begun)
		return NULL;
	b->begun = true;
	TRY(sql_fire_before_statement(b->on_insert));
	return sql_fire_before_statement(b->on_update);
}

static bool
is_stepwise(const struct sql_batch *b)
{
	return (b->x->src && b->x->src->stepwise) ||
	       sql_fires_stepwise(b->on_insert) ||
	       sql_fires_stepwise(b->on_update);
}

/* ---- batches ---- */

static const struct val *
written_row(const void *edits, uint32_t i)
{
	const struct sql_edit *e = (const struct sql_edit *)edits + i;

	return e->done ? e->next : NULL;
}

static struct err *
return_rows(struct sql_batch *b, struct sql_sites *sites)
{
	struct sql_held_rows held = {
	    written_row, b->rows, b->table->n_columns, 0};

	for (uint32_t i = 0; i < b->n; i++) {
		const struct sql_edit *e = &b->rows[i];

		if (!e->done)
			continue;
		b->done++;
		TRY(sql_fire_after_row(
		    e->old ? b->on_update : b->on_insert, e));
		TRY(sql_sites_prepare(sites, &held, i, b->n));
		TRY(sql_return_edit(b->x, &b->returning, b->arena, e));
	}
	return NULL;
}

static struct err *
keep_returning(struct sql_batch *b)
{
	struct sql_exec *run;

	if (b->n < 2 || !b->returning.n || !sql_may_prefetch(b->x))
		return return_rows(b, NULL);
	run = sql_nested_open(b->x, NULL, NULL);
	return sql_nested_close(
	    run, return_rows(b, sql_sites_of_returning(run, b->ch)));
}

static const struct sql_get_req to_lock = {
    .lock.strength = SQL_ROW_NO_KEY_UPDATE, .lock.always = true};

/* Outside a block, DO UPDATE computes rows before it has their locks. An error
 * then counts only if the rows are unchanged once they are locked. */
static struct err *
resolve_conflicts(struct sql_batch *b, struct sql_edit **es, uint32_t *n)
{
	struct sql_exec *x = b->x;
	struct sql_edit **all, **met;
	uint32_t k = 0;
	cl_stamp *read;
	struct err *e;

	/* A routine that has run or failed must not run again. */
	if (!*n || b->ch->conflict != SQL_DO_UPDATE || x->src->locks_rows ||
	    x->plan->calls_routines || is_stepwise(b))
		return sql_conflicts(b, es, n);
	all = arena_dup(b->arena, es, *n * sizeof *es);
	e = sql_conflicts(b, es, n);
	if (!e || !sql_is_about_row(e) || is_stepwise(b))
		return e;
	met = NEW_N(b->arena, struct sql_edit *, *n);
	read = NEW_N(b->arena, cl_stamp, *n);
	for (uint32_t i = 0; i < *n; i++) {
		es[i] = all[i];
		if (es[i]->old) {
			read[k] = es[i]->stamp;
			met[k++] = es[i];
		}
	}
	TRY(sql_read_edits(x, b->table, b->arena, met, k, &to_lock));
	for (uint32_t i = 0; i < k; i++)
		if (!met[i]->old || met[i]->stamp != read[i])
			return sql_conflicts(b, es, n);
	return e;
}

static bool
is_repeated(struct sql_batch *b, const struct sql_edit *e)
{
	for (uint32_t i = 0; i < b->table->n_columns; i++)
		if (!(e->old[i].null && e->next[i].null) &&
		    !ex_equal(ex_const(b->arena, e->old[i]),
			ex_const(b->arena, e->next[i])))
			return false;
	return true;
}

/* For a role that may not replace samples. An exact repeat counts as inserted,
 * so that a load can be retried. The others are written as with ON CONFLICT,
 * on the condition that their keys are still free. */
static struct err *
protect_samples(struct sql_batch *b, struct sql_edit **es, uint32_t *n)
{
	static const struct sql_arbiters by_key = {.pkey = true};
	static const struct sql_get_req unlocked;
	uint32_t left = 0;

	TRY(sql_read_edits(b->x, b->table, b->arena, es, *n, &unlocked));
	for (uint32_t i = 0; i < *n; i++) {
		struct sql_edit *e = es[i];

		if (e->old && !is_repeated(b, e))
			return err_hint(sql_duplicate_error(b->x->arena,
					    b->x->env, b->table, e->next),
			    "Replacing a sample requires the UPDATE "
			    "privilege.");
		e->done = e->old != NULL;
		e->old = NULL;
		e->on = &by_key;
		if (!e->done)
			es[left++] = e;
	}
	*n = left;
	return NULL;
}

/* A row that meets another one waits for the next round, so there may be as
 * many rounds as rows; those that write nothing were lost to others. */
static struct err *
write_edits(struct sql_batch *b, struct sql_edit **left, uint32_t n, bool last)
{
	struct sql_edit **round = NEW_N(b->arena, struct sql_edit *, n + 1);

	for (int lost = 0; lost < SQL_RETRY_MAX;) {
		uint32_t before = n, tried;

		if (b->ch->conflict != SQL_DO_ERROR)
			TRY(resolve_conflicts(b, left, &n));
		else if (b->table->series.window_us &&
			 !sql_series_may_replace(b->x->env, b->ch))
			TRY(protect_samples(b, left, &n));
		tried = n;
		memcpy(round, left, n * sizeof *left);
		TRY(sql_write_batch(b->x, b->table, b->arena, left, &n,
		    last && !b->n_postponed));
		TRY(sql_conflicts_met(b, round, tried));
		if (!n)
			return NULL;
		lost = n < before ? 0 : lost + 1;
		b->contended |= lost > 0;
	}
	return sql_lost_race(b->x->arena);
}

/* Whether the statement decides the order of q's rows. Otherwise the shards do,
 * and it differs from run to run. COPY has no query. */
static bool
has_own_order(struct sql_exec *x, const struct sql_query *q)
{
	while (
	    q && !q->n_sort && q->n_rels == 1 && !q->grouped && !q->distinct) {
		const struct sql_rel *r = q->rels[0];

		if (r->kind == SQL_REL_QUERY)
			q = r->query;
		else if (r->kind == SQL_REL_CTE && !r->with->change)
			q = r->with->query;
		else
			break;
	}
	return !q || q->n_sort || !(sql_input_traits(x, q) & SQL_READS_TABLE);
}

/* Counts the rows before the first one that may have to wait for a change of
 * its partition, or returns 0. They are written first, so that their errors
 * precede that wait. A statement that has applied them could not restart. */
static uint32_t
rows_before_change(const struct sql_batch *b)
{
	struct sql_source *src = b->x->src;

	if (b->n < 2 || !b->table->partitioning.strategy || src->bit_by_bit ||
	    b->ch->conflict != SQL_DO_ERROR ||
	    !sql_is_changing(src, b->arena, b->table))
		return 0;
	for (uint32_t i = 0, previous = 0; i < b->n; i++) {
		uint32_t id = sql_routed_table(b->rows[i].key);
		const struct cl_table *t =
		    id == previous ? NULL
				   : cl_catalog_table(b->x->env->catalog, id);

		if (t && sql_is_changing(src, b->arena, t))
			return i;
		previous = id;
	}
	return 0;
}

static struct err *
write_rows(struct sql_batch *b, bool last)
{
	struct sql_edit **all = NEW_N(b->arena, struct sql_edit *, b->n + 1);
	enum sql_lock_order order = SQL_BACKING_OFF;
	uint32_t first = rows_before_change(b);

	b->writing = true;
	if (b->n > 1 && has_own_order(b->x, b->ch->query))
		order = sql_given_order(b->x, b->arena);
	for (uint32_t i = 0; i < b->n; i++) {
		all[i] = &b->rows[i];
		all[i]->order = order;
	}
	if (b->ch->conflict != SQL_DO_ERROR)
		b->postponed = NEW_N(b->arena, struct sql_edit *, b->n + 1);
	if (first)
		TRY(write_edits(b, all, first, false));
	TRY(write_edits(b, all + first, b->n - first, last));
	while (b->n_postponed) {
		uint32_t n = b->x->src->stepwise ? 1 : b->n_postponed;

		memcpy(all, b->postponed, n * sizeof *all);
		b->n_postponed -= n;
		memmove(b->postponed, b->postponed + n,
		    b->n_postponed * sizeof *all);
		TRY(write_edits(b, all, n, last));
	}
	TRY(keep_returning(b));
	b->writing = false;
	return NULL;
}

static struct err *
write_batch(struct sql_batch *b, bool last)
{
	bool handled = false;

	if (last && b->ch->conflict == SQL_DO_UPDATE && !b->on_update)
		TRY(sql_upsert_at_leader(b, &handled));
	if (!handled && (b->n || last))
		TRY(write_rows(b, last));
	b->n = 0;
	arena_reset(b->arena);
	b->keys = map_new(b->arena);
	return NULL;
}

static void
fill_hidden(struct sql_exec *x, const struct cl_table *t, struct arena *a,
    struct val *vals)
{
	uint64_t block = 0;
	uint32_t counter = 0;

	if (t->n_pkey != 2)
		return;
	for (uint32_t i = 0; i < t->n_columns; i++) {
		if (!(t->columns[i].flags & CL_COL_HIDDEN))
			continue;
		if (t->columns[i].id == t->pkey[0]) {
			x->src->ops->hidden_key(x->src, t, &block, &counter);
			vals[i] = ex_block_value(a, t->columns[i].type, block);
		} else if (t->columns[i].id == t->pkey[1]) {
			val_set_int(&vals[i], EX_INT4, (int32_t)counter);
		}
	}
}

/* For a row that has its hidden key. */
static struct err *
check_row(struct sql_exec *x, const struct sql_change *ch,
    struct sql_indexes *ix, struct arena *a, struct sql_edit *e)
{
	const struct cl_table *t = ch->table;
	size_t bytes;

	if (!sql_has_plain_columns(x, t)) {
		TRY(sql_fit_row(x, t, a, NULL, e->next));
		TRY(sql_compute_generated(x, t, NULL, a, e->next));
		TRY(sql_check_domains(x, ch, NULL, e->next));
	}
	TRY(sql_check_policies(x, ch, SQL_CHECK_INSERTED, a, e->next));
	TRY(sql_check_not_null(x, t, e->next));
	/* With ON CONFLICT, only once the row is known to be inserted. */
	if (ch->conflict == SQL_DO_ERROR)
		TRY(sql_check_options(x, ch, a, e->next));
	TRY(sql_check_size(x, t, e->next, a, &bytes));
	TRY(sql_row_key(x, t, e->next, a, &e->key));
	e->next_key = e->key;
	return sql_check_indexes(x, ix, t, e->next, e->key);
}

struct err *
sql_check_insert(struct sql_exec *x, const struct sql_change *ch,
    struct sql_indexes *ix, struct arena *a, struct sql_edit *e)
{
	if (ch->table->partitioning.strategy)
		return sql_route_insert(x, ch, a, e);
	fill_hidden(x, ch->table, a, e->next);
	return check_row(x, ch, ix, a, e);
}

/* Whether the batch has a row with that key. The map is filled only once the
 * keys have ceased to ascend. */
static bool
repeats_key(struct sql_batch *b, struct str key)
{
	if (!map_count(b->keys)) {
		if (!b->n || str_cmp(key, b->rows[b->n - 1].key) > 0)
			return false;
		for (uint32_t i = 0; i < b->n; i++)
			map_put(b->keys, b->rows[i].key, b);
	}
	if (map_get(b->keys, key))
		return true;
	map_put(b->keys, key, b);
	return false;
}

static struct err *
add_row(struct sql_batch *b, const struct val *given)
{
	struct val *vals = sql_row_copy(b->arena, given, b->table->n_columns);
	struct sql_edit e = {.next = vals};
	struct str key;
	bool keep, full;

	TRY(sql_fire_before_row(b->on_insert, b->arena, &e, &keep));
	TRY(sql_route_triggers(b->x, b->ch, b->arena, &e, &keep));
	if (!keep)
		return arena_bytes(b->arena) >= b->bytes_max
			   ? write_batch(b, false)
			   : NULL;
	TRY(b->load_keys && sql_load_keys_next(b->load_keys, e.next)
		? check_row(b->x, b->ch, &b->indexes, b->arena, &e)
		: sql_check_insert(b->x, b->ch, &b->indexes, b->arena, &e));
	key = e.key;
	/* A sample replaces an earlier one of the same time. The keys of
	 * partitions are compared when they are written. */
	if (b->ch->conflict == SQL_DO_ERROR && !b->table->series.window_us &&
	    !b->table->partitioning.strategy && !b->load_keys &&
	    repeats_key(b, key))
		return sql_duplicate_error(
		    b->x->arena, b->x->env, b->table, vals);
	b->rows =
	    arena_more(b->x->arena, b->rows, b->n, &b->cap, sizeof *b->rows);
	b->rows[b->n++] = (struct sql_edit){.key = key,
	    .next = vals,
	    .next_key = key,
	    .given = vals,
	    .given_key = key,
	    .on = b->ch->conflict == SQL_DO_ERROR ? NULL : &b->ch->arbiters,
	    .lock_mark = b->lock_mark,
	    .upsert = b->ch->conflict == SQL_DO_UPDATE};
	full =
	    b->n == SQL_INSERT_BATCH || arena_bytes(b->arena) >= b->bytes_max;
	if (!b->done &&
	    (b->n == SQL_LOAD_ROWS || (full && b->n < SQL_LOAD_ROWS)))
		TRY(sql_load_keys_begin(b));
	if (full || is_stepwise(b))
		return write_batch(b, false);
	b->x->batched = true;
	return NULL;
}

/* ---- values of sequences ---- */

/* All volatile ones wait if one does: a row's keep their order. */
void
sql_batch_defaults(struct sql_batch *b, struct expr **defaults)
{
	uint32_t n = b->table->n_columns, draws = 0;

	for (uint32_t i = 0; i < n; i++)
		draws += defaults[i] && ex_draws(defaults[i]);
	if (!draws || is_stepwise(b) ||
	    b->x->plan->effects & (SQL_SETS_CONFIG | SQL_USES_SEQUENCE_STATE))
		return;
	b->late = NEW_N(b->x->arena, struct expr *, n);
	b->late_arena = arena_new(b->x->arena, "waiting rows");
	for (uint32_t i = 0; i < n; i++) {
		if (!defaults[i] || !sql_expr_volatile(defaults[i]))
			continue;
		b->late[i] = defaults[i];
		defaults[i] = NULL;
	}
}

/* Tells each sequence how many values are going to be asked for. */
static struct err *
reserve(struct sql_batch *b, uint32_t column)
{
	const struct ex_env *env = b->x->env->ex;
	uint32_t id = ex_draws(b->late[column]);
	struct ex_sequence s = {.op = EX_RESERVE, .id = id};

	if (!id || !env->sequence)
		return NULL;

	for (uint32_t i = 0; i < b->table->n_columns; i++) {
		if (!b->late[i] || ex_draws(b->late[i]) != id)
			continue;
		if (i < column)
			return NULL; /* told with that one */
		s.value += b->n_waiting;
	}
	return env->sequence(env->arg, b->x->arena, &s);
}

/* Rows keep their order, and so do the values they get. */
static struct err *
add_waiting(struct sql_batch *b, bool last)
{
	struct ex_ctx ctx = sql_ctx(b->x, b->late_arena, NULL, 0);
	uint32_t n = b->n_waiting;

	for (uint32_t i = 0; n && i < b->table->n_columns; i++)
		if (b->late[i])
			TRY(reserve(b, i));
	if (last)
		TRY(sql_draw_ahead(b));
	b->adding_waiting = true;
	for (uint32_t r = 0; r < n; r++) {
		struct val *vals = b->waiting[r];

		for (uint32_t i = 0; i < b->table->n_columns; i++)
			if (b->late[i])
				TRY(ex_eval(&ctx, b->late[i], &vals[i]));
		TRY(add_row(b, vals));
	}
	b->adding_waiting = false;
	b->n_waiting = 0;
	if (n)
		arena_reset(b->late_arena);
	return NULL;
}

/* A row that will be refused is so while its line of a COPY is known. */
static bool
will_fail(const struct sql_batch *b, const struct val *vals)
{
	for (uint32_t i = 0; i < b->table->n_columns; i++)
		if (vals[i].null && !b->late[i] &&
		    sql_column_visible(&b->table->columns[i]) &&
		    b->table->columns[i].flags & CL_COL_NOT_NULL)
			return true;
	return false;
}

static struct err *
wait_row(struct sql_batch *b, const struct val *vals)
{
	uint32_t n = b->table->n_columns;
	size_t bytes;

	TRY(sql_check_size(b->x, b->table, vals, b->late_arena, &bytes));
	b->waiting = arena_more(b->x->arena, b->waiting, b->n_waiting,
	    &b->waiting_cap, sizeof *b->waiting);
	b->waiting[b->n_waiting++] = sql_row_copy(b->late_arena, vals, n);
	if (b->n_waiting < SQL_INSERT_BATCH &&
	    arena_bytes(b->late_arena) < b->bytes_max && !will_fail(b, vals) &&
	    !is_stepwise(b)) {
		b->x->batched = true;
		return NULL;
	}
	return add_waiting(b, false);
}

struct err *
sql_batch_add(struct sql_batch *b, const struct val *vals)
{
	TRY(sql_batch_begin(b));
	return b->late ? wait_row(b, vals) : add_row(b, vals);
}

struct err *
sql_batch_go_stepwise(struct sql_batch *b)
{
	ASSERT(!b->writing);
	if (b->n)
		TRY(write_rows(b, false));
	b->n = 0;
	b->keys = map_new(b->arena);
	b->x->src->stepwise = true;
	b->x->batched = false;
	return b->late && !b->adding_waiting ? add_waiting(b, false) : NULL;
}

struct err *
sql_batch_flush(struct sql_batch *b)
{
	TRY(sql_batch_begin(b));
	if (b->late)
		TRY(add_waiting(b, true));
	TRY(write_batch(b, sql_change_ends_writes(b->x)));
	TRY(sql_fire_after_statement(b->on_update));
	return sql_fire_after_statement(b->on_insert);
}

/* ---- the node ---- */

struct insert {
	struct sql_node node;
	const struct sql_change *ch;
	struct sql_batch batch;
	struct expr **defaults; /* of columns that the source does not give */
	struct expr **values;
	/* `defaults` also has the only row of VALUES, so that all columns are
	 * computed in the table's order: currval() may follow a serial column.
	 */
	bool merged;
	/* It reads the table it writes to: all rows come before the first is
	 * written, or it would meet its own. */
	bool spools;
	struct sql_reader *spool;
	struct sql_steps steps;
};

static struct err *
insert_row(struct insert *in, const struct val *src)
{
	const struct sql_change *ch = in->ch;
	struct sql_exec *x = in->node.x;
	uint32_t n = ch->table->n_columns;
	struct ex_ctx ctx;
	struct val *vals;

	arena_reset(in->node.scratch);
	ctx = sql_ctx(x, in->node.scratch, src, ch->n_targets);
	vals = arena_alloc_raw(in->node.scratch, n * sizeof *vals);
	for (uint32_t i = 0; i < n; i++) {
		val_set_null(&vals[i], ch->table->columns[i].type);
		if (in->defaults[i])
			TRY(ex_eval(&ctx, in->defaults[i], &vals[i]));
	}
	for (uint32_t i = 0; src && i < ch->n_targets; i++) {
		uint32_t to = ch->targets[i];

		if (to == UINT32_MAX)
			continue;
		vals[to] = src[i];
		if (in->values)
			TRY(ex_eval(&ctx, in->values[i], &vals[to]));
	}
	return sql_batch_add(&in->batch, vals);
}

static struct err *
spool_all(struct insert *in)
{
	struct sql_exec *x = in->node.x;
	struct sql_store *rows =
	    sql_store_new(sql_temp_of(x), x->work, in->ch->n_targets);
	struct val *row;

	in->spool = sql_reader_new(rows);
	for (;;) {
		TRY(sql_pull(in->node.left, &row));
		if (!row)
			return NULL;
		TRY(sql_store_add(rows, row));
		TRY(sql_tick(x));
	}
}

static struct err *
next_source(struct insert *in, struct val **row)
{
	return in->spools ? sql_reader_next(in->spool, row)
			  : sql_pull(in->node.left, row);
}

static struct err *
insert_begin(struct sql_node *n)
{
	struct insert *in = (struct insert *)(void *)n;

	TRY(sql_batch_begin(&in->batch));
	if (in->merged)
		return insert_row(in, NULL);
	return in->spools ? spool_all(in) : NULL;
}

static struct err *
insert_step(struct sql_node *n)
{
	struct insert *in = (struct insert *)(void *)n;
	struct val *row = NULL;

	if (!in->merged)
		TRY(next_source(in, &row));
	in->steps.ended = !row;
	if (!row)
		return sql_batch_flush(&in->batch);
	TRY(insert_row(in, row));
	return sql_tick(in->node.x);
}

static struct err *
insert_next(struct sql_node *n, struct val **row)
{
	struct insert *in = (struct insert *)(void *)n;
	struct sql_load *load = sql_load_of(n->x);
	struct err *e =
	    sql_change_next(n, &in->steps, &in->batch.returning, row);

	/* Without RETURNING, the first pull has done all. */
	return load ? load->end(load, e) : e;
}

static bool
is_one_volatile_row(const struct sql_change *ch)
{
	const struct sql_query *q = ch->query;
	bool found = false;

	if (q->kind != SQL_SELECT_VALUES || q->outs || q->n_rows != 1 ||
	    ch->values)
		return false;
	for (uint32_t i = 0; i < ch->n_targets; i++) {
		if (ch->targets[i] == UINT32_MAX)
			return false;
		found |= sql_expr_volatile(q->rows[0][i]);
	}
	return found;
}

static bool
draws_from_ev(const struct expr *e, void *sequence)
{
	return e->node == EX_CALL && ex_draws(e) == *(const uint32_t *)sequence;
}

/* Whether the source calls nextval() on the sequence of a column that it leaves
 * to its default. */
static bool
shares_sequence(const struct insert *in)
{
	const struct sql_query *q = in->ch->query;

	for (uint32_t c = 0; c < in->ch->table->n_columns; c++) {
		uint32_t id = in->defaults[c] ? ex_draws(in->defaults[c]) : 0;

		for (uint32_t i = 0; id && q->outs && i < q->n_outs; i++)
			if (sql_expr_any(q->outs[i].expr, draws_from_ev, &id))
				return true;
		for (uint32_t i = 0; id && i < q->n_rows * q->width; i++)
			if (sql_expr_any(q->rows[i / q->width][i % q->width],
				draws_from_ev, &id))
				return true;
	}
	return false;
}

static bool
in_table_order(const struct sql_change *ch)
{
	for (uint32_t i = 1; i < ch->n_targets; i++)
		if (ch->targets[i] < ch->targets[i - 1])
			return false;
	return true;
}

/* Decides when the defaults are computed. */
static void
order_defaults(struct insert *in)
{
	const struct sql_change *ch = in->ch;
	struct sql_exec *x = in->node.x;
	bool shares = shares_sequence(in);

	in->merged = (shares || x->plan->effects || x->plan->calls_routines ||
			 !in_table_order(ch)) &&
		     is_one_volatile_row(ch);
	for (uint32_t i = 0; in->merged && i < ch->n_targets; i++)
		in->defaults[ch->targets[i]] =
		    sql_fold(x, ch->query->rows[0][i]);
	if (!in->merged && !shares)
		sql_batch_defaults(&in->batch, in->defaults);
}

static void
fold_insert(struct insert *in)
{
	const struct sql_change *ch = in->ch;
	struct sql_exec *x = in->node.x;

	in->defaults = NEW_N(x->arena, struct expr *, ch->table->n_columns + 1);
	for (uint32_t i = 0; i < ch->table->n_columns; i++)
		if (ch->defaults[i])
			in->defaults[i] = sql_fold(x, ch->defaults[i]);
	for (uint32_t i = 0; i < ch->n_targets; i++)
		if (ch->targets[i] != UINT32_MAX)
			in->defaults[ch->targets[i]] = NULL;
	order_defaults(in);
	if (!ch->values)
		return;
	in->values = NEW_N(x->arena, struct expr *, ch->n_targets + 1);
	for (uint32_t i = 0; i < ch->n_targets; i++)
		in->values[i] = sql_fold(x, ch->values[i]);
}

struct err *
sql_insert_node(
    struct sql_exec *x, const struct sql_change *ch, struct sql_node **out)
{
	struct insert *in = sql_node_new(x, sizeof *in, "Insert", insert_next);

	in->ch = ch;
	/* A routine has to see the rows before its own. Its statement is
	 * atomic, so the scans read the write buffer as it was at the start. */
	in->spools = sql_also_reads(x, ch->table) &&
		     (!(x->plan->calls_routines || x->plan->effects) ||
			 (x->src && x->src->bit_by_bit));
	in->steps =
	    (struct sql_steps){.begin = insert_begin, .step = insert_step};
	in->node.changed = &in->batch.done;
	sql_batch_init(&in->batch, x, ch);
	TRY(sql_batch_triggers(&in->batch));
	fold_insert(in);
	if (x->plan->explain && ch->conflict != SQL_DO_ERROR)
		sql_node_prop(&in->node, "Conflict Resolution",
		    ch->conflict == SQL_DO_UPDATE ? "UPDATE" : "NOTHING");
	*out = &in->node;
	if (x->src && x->src->ops->reach)
		TRY(x->src->ops->reach(x->src, x->arena,
		    &(struct sql_bounds){.table = ch->table}));
	/* Plain VALUES have no outputs of their own: see bind_insert.c. */
	if (ch->query->kind == SQL_SELECT_VALUES && !ch->query->outs) {
		in->node.left = sql_values_node(x, ch->query);
		return NULL;
	}
	return sql_query_node(x, ch->query, &in->node.left);
}
