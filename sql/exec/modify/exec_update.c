/* UPDATE and DELETE: rows are read, changed, and written under the condition
 * that they still have the stamp that was read.  Where one has not, it is read
 * and judged again, as READ COMMITTED does.  A statement that changes one row
 * by its key may leave all that to the row's leader instead. */
#include <stdlib.h>

#include "base/map.h"
#include "cluster/hierarchy.h"
#include "cluster/row.h"
#include "expr/large.h"
#include "expr/pushdown/change.h"
#include "expr/table.h"
#include "sql/access/need.h"
#include "sql/access/usage.h"
#include "sql/bind/check.h"
#include "sql/bind/modify/carried.h"
#include "sql/constraint/vanished.h"
#include "sql/define/column_expr.h"
#include "sql/define/computed.h"
#include "sql/exec/batch/lookahead.h"
#include "sql/exec/modify/modify.h"
#include "sql/exec/modify/system_values.h"
#include "sql/exec/partition/route.h"
#include "sql/plan/point.h"
#include "sql/plan/scan.h"
#include "sql/trigger/fire.h"

struct update {
	struct sql_node node;
	const struct sql_change *ch;
	const struct cl_table *table;
	struct sql_plan_node *scan;
	bool is_delete;
	struct expr *where; /* made when a row is first judged again */
	struct expr **set;
	struct arena *arena; /* of the batch */
	struct sql_edit *rows;
	uint32_t n, cap;
	size_t bytes;
	uint64_t done;
	struct sql_returning returning;
	struct sql_indexes indexes;
	struct sql_triggers *triggers;
	/* A row that it changes might be met again further on: all are read
	 * before the first is written. */
	bool reads_first;
	struct sql_steps steps;
	/* The correlated subqueries of SET and RETURNING; NULL: none. */
	struct sql_sites *set_sites, *returning_sites;
};

/* ---- one row ---- */

/* For expressions over the row as it was. */
static struct err *
old_ctx(struct update *u, const struct sql_edit *v, struct ex_ctx *out)
{
	struct val *row;

	if (u->ch->system) {
		row = sql_system_widen(u->arena, u->ch, v->old);
		sql_system_fill_old(
		    u->node.x, u->arena, u->table, u->ch->system, v, row);
		*out = sql_ctx(u->node.x, u->arena, row, u->ch->system->width);
		return NULL;
	}
	TRY(sql_row_shown(u->arena, u->table, v->old, &row));
	*out = sql_ctx(u->node.x, u->arena, row, u->table->n_columns);
	return NULL;
}

/* The row to be, and its key. *keep is false if a trigger skips the row. */
static struct err *
set_row(struct update *u, struct sql_edit *v, bool *keep)
{
	struct ex_ctx ctx;

	if (!u->is_delete) {
		TRY(old_ctx(u, v, &ctx));
		TRY(sql_apply_set(&ctx, u->ch, u->set, v));
	}
	TRY(sql_fire_before_row(u->triggers, u->arena, v, keep));
	TRY(sql_route_triggers(u->node.x, u->ch, u->arena, v, keep));
	if (!v->next || !*keep)
		return NULL;
	return sql_check_update(u->node.x, u->ch, &u->indexes, u->arena, v);
}

/* Rows that triggers skip leave the list. */
static struct err *
set_rows(struct update *u, struct sql_edit **es, uint32_t *n)
{
	uint32_t left = 0;

	for (uint32_t i = 0; i < *n; i++) {
		bool keep;

		TRY(set_row(u, es[i], &keep));
		if (keep)
			es[left++] = es[i];
	}
	*n = left;
	return NULL;
}

/* Whether only the row that has one primary key now can match, so that there is
 * no need to find out what became of the row that was read. */
static bool
wants_one_key(const struct update *u)
{
	struct expr *rest;
	struct str key;

	return u->node.left && !u->node.x->src->repeatable &&
	       !u->table->partitioning.parent &&
	       sql_scan_one_key(u->scan, &key, &rest);
}

/* What somebody else made of the rows meanwhile: those that are gone, or match
 * no more, leave the list. */
static struct err *
judge_again(struct update *u, struct sql_edit **es, uint32_t *n)
{
	/* The rows are locked outside blocks, too: the changes that a leader
	 * evaluates leave no pause for a compare-and-set. A stronger lock is
	 * taken when the row is written. */
	static const struct sql_get_req how = {
	    .lock.strength = SQL_ROW_NO_KEY_UPDATE,
	    .untouched = true,
	    .lock.always = true};
	struct sql_exec *x = u->node.x;
	cl_stamp *read = NEW_N(u->arena, cl_stamp, *n + 1);
	bool locks_only = sql_fires_stepwise(u->triggers) || x->src->stepwise;
	uint32_t left = 0;

	if (!u->where)
		u->where = sql_retest(x, u->ch->query, u->ch->query->where);
	for (uint32_t i = 0; i < *n; i++)
		read[i] = es[i]->stamp;
	TRY(sql_check_untriggered(x, u->table, u->arena, es, *n, u->is_delete));
	TRY((wants_one_key(u) ? sql_read_edits : sql_recheck_edits)(
	    x, u->table, u->arena, es, *n, &how));
	for (uint32_t i = 0; i < *n; i++) {
		struct sql_edit *v = es[i];
		struct ex_ctx ctx;
		bool match = v->old != NULL;

		if (match && u->where && !(locks_only && v->stamp == read[i])) {
			TRY(old_ctx(u, v, &ctx));
			TRY(ex_test(&ctx, u->where, &match));
		}
		if (match)
			es[left++] = v;
	}
	*n = left;
	return NULL;
}

/* ---- batches ---- */

static const struct val *
old_row(const void *edits, uint32_t i)
{
	return ((struct sql_edit *const *)edits)[i]->old;
}

static const struct val *
returned_row(const void *arg, uint32_t i)
{
	const struct update *u = arg;
	const struct sql_edit *v = &u->rows[i];

	return !v->done ? NULL : u->is_delete ? v->old : v->next;
}

static struct err *
keep_returning(struct update *u)
{
	struct sql_held_rows held = {returned_row, u, u->table->n_columns, 0};

	for (uint32_t i = 0; i < u->n; i++) {
		const struct sql_edit *v = &u->rows[i];

		if (!v->done)
			continue;
		TRY(sql_fire_after_row(u->triggers, v));
		if (!returned_row(u, i))
			continue;
		u->done++;
		TRY(sql_sites_prepare(u->returning_sites, &held, i, u->n));
		TRY(sql_return_edit(
		    u->node.x, &u->returning, u->ch, u->arena, v));
	}
	return NULL;
}

/* The rows have been through set_rows. */
static struct err *
write_set_rows(struct update *u, struct sql_edit **left, uint32_t n, bool last)
{
	for (int tries = 0;; tries++) {
		if (tries == SQL_RETRY_MAX)
			return sql_lost_race(u->node.x->arena);
		TRY(sql_write_batch(
		    u->node.x, u->table, u->arena, left, &n, last));
		if (!n)
			return NULL;
		TRY(judge_again(u, left, &n));
		TRY(set_rows(u, left, &n));
	}
}

/* Computes es[0]. If a trigger has seen it without its lock, and it is skipped
 * or rejected, no write would notice that it is outdated. So that row and the
 * *rest after it are then locked, and it is computed again if it has changed.
 */
static struct err *
set_first(struct update *u, struct sql_edit **es, uint32_t *rest, bool *locked,
    bool *keep)
{
	struct err *e = set_row(u, es[0], keep);
	cl_stamp read = es[0]->stamp;
	uint32_t n = 1;

	/* A routine that has run or failed must not run again. */
	if (*locked || !sql_fires_before_row(u->triggers) ||
	    (e ? u->node.x->plan->calls_routines || !sql_is_about_row(e)
	       : *keep))
		return e;
	*locked = true;
	*keep = false;
	TRY(judge_again(u, es, &n));
	if (e && n && es[0]->stamp == read)
		return e;
	TRY(judge_again(u, es + 1, rest));
	return n && es[0]->stamp != read ? set_row(u, es[0], keep) : NULL;
}

/* Once the source goes stepwise, the remaining rows are locked, and each is
 * written before the next one is computed. */
static struct err *
write_rows(struct update *u, struct sql_edit **es, uint32_t n, bool last)
{
	struct sql_held_rows held = {old_row, es, u->table->n_columns, 0};
	uint32_t ready = 0;
	bool locked = sql_fires_stepwise(u->triggers);

	for (uint32_t i = 0; i < n; i++) {
		uint32_t rest = n - i - 1;
		bool keep;

		TRY(sql_sites_prepare(u->set_sites, &held, i, n));
		TRY(set_first(u, es + i, &rest, &locked, &keep));
		n = i + 1 + rest;
		if (keep)
			es[ready++] = es[i];
		if (!rest || !u->node.x->src->stepwise)
			continue;
		TRY(write_set_rows(u, es, ready, false));
		ready = 0;
		if (!locked)
			TRY(judge_again(u, es + i + 1, &rest));
		locked = true;
		n = i + 1 + rest;
	}
	return write_set_rows(u, es, ready, last);
}

static int
by_key(const void *x, const void *y)
{
	return str_cmp(((const struct sql_edit *)x)->key,
	    ((const struct sql_edit *)y)->key);
}

/* Rows are locked before triggers with effects fire, so that these fire once.
 * Each such trigger sees the rows before its own as written. */
static struct err *
write_batch(struct update *u, bool last)
{
	struct sql_edit **left = NEW_N(u->arena, struct sql_edit *, u->n + 1);
	uint32_t n = u->n;

	/* Triggers often lock other rows; one order makes deadlocks rarer. */
	if (n > 1 && sql_fires_on_rows(u->triggers))
		qsort(u->rows, n, sizeof *u->rows, by_key);
	for (uint32_t i = 0; i < n; i++)
		left[i] = &u->rows[i];
	if (!sql_fires_stepwise(u->triggers)) {
		TRY(write_rows(u, left, n, last));
		return keep_returning(u);
	}
	TRY(judge_again(u, left, &n));
	for (uint32_t i = 0; i < n; i++) {
		TRY(write_rows(u, &left[i], 1, false));
		TRY(sql_tick(u->node.x));
	}
	return keep_returning(u);
}

static struct err *
flush(struct update *u, bool last)
{
	TRY(write_batch(u, last));
	/* A full batch is likely to be followed by another. */
	u->cap = u->n == SQL_WRITE_BATCH ? u->n : 0;
	u->n = 0;
	u->bytes = 0;
	arena_reset(u->arena);
	u->rows = u->cap ? NEW_N(u->arena, struct sql_edit, u->cap) : NULL;
	return NULL;
}

static struct err *
add(struct update *u)
{
	const struct sql_row *at = sql_scan_row(u->node.left);
	struct sql_edit *v;

	u->rows = arena_more(u->arena, u->rows, u->n, &u->cap, sizeof *u->rows);
	v = &u->rows[u->n++];
	v->key = arena_str(u->arena, at->key);
	v->stamp = at->stamp;
	v->old = sql_scan_stored(u->node.left, u->arena);
	if (u->ch->system)
		sql_system_read_version(u->ch, v->old, v);
	if (u->node.x->src->stepwise)
		return flush(u, false);
	if (u->reads_first && sql_batch_must_end(u->node.x, u->arena))
		u->reads_first = false;
	if (u->reads_first)
		return sql_work_check(u->node.x);
	if (u->n >= SQL_WRITE_BATCH || arena_bytes(u->arena) > SQL_WRITE_BYTES)
		return flush(u, false);
	return NULL;
}

/* ---- one row, at its leader (doc/internals/leader-evaluation.md) ---- */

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

/* Whether the change writes no other row, and relies on none. While an index is
 * being built or is deferrable, every writer looks after the row's entry. */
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
			index->state != CL_INDEX_PUBLIC))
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
		if (col->domain || sql_unique_needs(c, t, col->id) ||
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
		TRY(sql_generated_bind(
		    x->arena, x->env, t, &t->columns[i], &e));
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
	return sql_keep_returning(s->x, s->returning, t, a, row);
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

static struct err *
update_at_leader(struct update *u, bool *handled)
{
	struct sending s = {.x = u->node.x,
	    .ch = u->ch,
	    .set = u->set,
	    .returning = &u->returning,
	    .change.deletes = u->is_delete};

	*handled = false;
	return !u->triggers && sql_scan_one_key(u->scan, &s.key, &s.where) &&
		       may_send(s.x, s.ch)
		   ? send_change(&s, &u->done, handled)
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

/* ---- the node ---- */

/* WHERE CURRENT OF: the newest version of the cursor's row, if it still exists.
 */
static struct err *
run_current(struct update *u)
{
	static const struct sql_get_req how = {
	    .lock.strength = SQL_ROW_NO_KEY_UPDATE, .untouched = true};
	const struct sql_env *env = u->node.x->env;
	struct ex_ctx ctx;
	bool visible = true;

	if (!env->current_of)
		return ERR(u->arena, ERRCODE_INVALID_CURSOR_NAME,
		    "cursor \"%s\" does not exist", u->ch->current_of);
	u->rows = NEW(u->arena, struct sql_edit);
	TRY(env->current_of(env->ex->arg, u->arena, u->ch->current_of, u->table,
	    &u->rows->key));
	/* The key is empty if the transaction has deleted the row. */
	if (u->rows->key.len)
		TRY(sql_recheck_edits(
		    u->node.x, u->table, u->arena, &u->rows, 1, &how));
	/* WHERE has the table's policies. */
	if (u->rows->old && u->ch->query->where) {
		TRY(old_ctx(u, u->rows, &ctx));
		TRY(ex_test(&ctx, u->ch->query->where, &visible));
	}
	u->n = u->rows->old && visible;
	return flush(u, sql_change_ends_writes(u->node.x));
}

static struct err *
begin(struct sql_node *n)
{
	struct update *u = (struct update *)(void *)n;

	TRY(sql_fire_before_statement(u->triggers));
	u->steps.ended = u->ch->current_of != NULL;
	TRY(u->steps.ended ? run_current(u)
			   : update_at_leader(u, &u->steps.ended));
	if (u->steps.ended)
		return sql_fire_after_statement(u->triggers);
	if (!u->is_delete && !sql_fires_on_rows(u->triggers))
		sql_scan_carries(u->node.left, u->ch);
	return NULL;
}

static struct err *
step(struct sql_node *n)
{
	struct update *u = (struct update *)(void *)n;
	struct val *row;

	TRY(sql_pull(u->node.left, &row));
	if (row)
		return add(u);
	u->steps.ended = true;
	TRY(flush(u, sql_change_ends_writes(u->node.x)));
	return sql_fire_after_statement(u->triggers);
}

static struct err *
update_next(struct sql_node *n, struct val **row)
{
	struct update *u = (struct update *)(void *)n;

	return sql_change_next(n, &u->steps, &u->returning, row);
}

/* NULLs of the columns' types: what the scan does not fill in. */
static struct val *
null_row(struct sql_exec *x, const struct cl_table *t)
{
	struct val *row =
	    NEW_N(x->arena, struct val, t->n_columns + CL_SYSTEM_COLUMNS + 1);

	for (uint32_t i = 0; i < t->n_columns; i++)
		row[i] = val_null(t->columns[i].type);
	return row;
}

struct err *
sql_update_node(struct sql_exec *x, const struct sql_change *ch, bool is_delete,
    struct sql_node **out)
{
	struct update *u = sql_node_new(x, sizeof *u,
	    sql_change_title(x, is_delete ? "Delete" : "Update", ch),
	    update_next);
	struct val *flat = null_row(x, ch->table);
	struct sql_conjs conjs = {0};
	const struct cl_index *index;

	*out = &u->node;
	if (!x->no_ties)
		TRY(sql_triggers_open(x, ch->table,
		    is_delete ? CL_TRIGGER_DELETE : CL_TRIGGER_UPDATE, ch->set,
		    ch->n_set, &u->triggers));
	u->ch = ch = sql_change_under(u->triggers, ch);
	u->table = ch->table;
	u->is_delete = is_delete;
	u->steps = (struct sql_steps){.begin = begin, .step = step};
	u->node.changed = &u->done;
	TRY(sql_plan_point(x, ch->query, flat, &u->scan));
	if (ch->query->where && !u->scan)
		sql_split_and(
		    x, ch->query, sql_fold(x, ch->query->where), &conjs);
	sql_returning_init(&u->returning, x, ch);
	u->set = sql_fold_set(x, ch);
	u->set_sites = sql_sites_of_set(x, NULL, ch, NULL);
	u->returning_sites = sql_sites_of_returning(x, ch);
	if (ch->current_of) {
		sql_node_prop(&u->node, "Current Of", ch->current_of);
		u->arena = arena_new(x->arena, "batch");
		return NULL;
	}
	if (!u->scan)
		TRY(sql_scan_plan(
		    x, ch->query, ch->query->rels[0], &conjs, flat, &u->scan));
	/* A row that a policy hides must not be locked. */
	if (!ch->need ||
	    !sql_row_security_active(x->env->catalog,
		ch->need->role ? ch->need->role : x->env->role, ch->table))
		sql_scan_lock(u->scan,
		    is_delete ? SQL_ROW_UPDATE : SQL_ROW_NO_KEY_UPDATE);
	if (!is_delete)
		sql_scan_rewrites(u->scan);
	index = sql_scan_index(u->scan);
	u->reads_first =
	    ch->key_set || (index && sql_index_is_set(index, ch)) ||
	    (x->src && x->src->bit_by_bit && sql_also_reads(x, ch->table));
	u->arena = arena_new(u->reads_first ? x->work : x->arena, "batch");
	if (u->reads_first)
		arena_spill(u->arena, x->env->spill);
	return sql_build(x, u->scan, &u->node.left);
}
