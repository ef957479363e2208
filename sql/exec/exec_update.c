/* UPDATE and DELETE: rows are read, changed, and written under the condition
 * that they still have the stamp that was read.  Where one has not, it is read
 * and judged again, as READ COMMITTED does. */
#include "expr/table.h"
#include "sql/exec/modify.h"

struct update {
	struct sql_node node;
	const struct sql_change *ch;
	const struct cl_table *table;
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
	/* A row that it changes might be met again further on: all are read
	 * before the first is written. */
	bool reads_first;
	bool ran;
};

/* ---- one row ---- */

/* For expressions over the row as it was. */
static struct err *
old_ctx(struct update *u, const struct sql_edit *v, struct ex_ctx *out)
{
	struct val *row;

	TRY(sql_row_shown(u->arena, u->table, v->old, &row));
	*out = sql_ctx(u->node.x, u->arena, row, u->table->n_columns);
	return NULL;
}

/* The row to be, and its key. */
static struct err *
set_row(struct update *u, struct sql_edit *v)
{
	struct ex_ctx ctx;

	if (u->is_delete)
		return NULL;
	TRY(old_ctx(u, v, &ctx));
	TRY(sql_apply_set(&ctx, u->ch, u->set, v));
	return sql_check_update(u->node.x, u->ch, &u->indexes, u->arena, v);
}

/* What somebody else made of the rows meanwhile: those that are gone, or match
 * no more, leave the list. */
static struct err *
judge_again(struct update *u, struct sql_edit **es, uint32_t *n)
{
	/* Who needs a stronger lock gets it when the row is written. */
	static const struct sql_scan_req how = {
	    .lock = SQL_ROW_NO_KEY_UPDATE, .untouched = true};
	struct sql_exec *x = u->node.x;
	uint32_t left = 0;

	if (!u->where)
		u->where = sql_retest(x, u->ch->query, u->ch->query->where);
	TRY(sql_read_edits(x, u->table, u->arena, es, *n, &how));
	for (uint32_t i = 0; i < *n; i++) {
		struct sql_edit *v = es[i];
		struct ex_ctx ctx;
		bool match = v->old != NULL;

		if (match && u->where) {
			TRY(old_ctx(u, v, &ctx));
			TRY(ex_test(&ctx, u->where, &match));
		}
		if (!match)
			continue;
		TRY(set_row(u, v));
		es[left++] = v;
	}
	*n = left;
	return NULL;
}

/* ---- batches ---- */

static struct err *
keep_returning(struct update *u)
{
	for (uint32_t i = 0; i < u->n; i++) {
		const struct sql_edit *v = &u->rows[i];

		if (!v->done)
			continue;
		u->done++;
		TRY(sql_keep_returning(u->node.x, &u->returning, u->table,
		    u->arena, u->is_delete ? v->old : v->next));
	}
	return NULL;
}

static struct err *
write_batch(struct update *u, bool last)
{
	struct sql_edit **left = NEW_N(u->arena, struct sql_edit *, u->n + 1);
	uint32_t n = u->n;

	for (uint32_t i = 0; i < n; i++) {
		left[i] = &u->rows[i];
		TRY(set_row(u, left[i]));
	}
	for (int tries = 0;; tries++) {
		if (tries == SQL_RETRY_MAX)
			return sql_lost_race(u->node.x->arena);
		TRY(sql_write_batch(
		    u->node.x, u->table, u->arena, left, &n, last));
		if (!n)
			return keep_returning(u);
		TRY(judge_again(u, left, &n));
	}
}

static struct err *
flush(struct update *u, bool last)
{
	TRY(write_batch(u, last));
	u->n = 0;
	u->bytes = 0;
	u->rows = NULL;
	u->cap = 0;
	arena_reset(u->arena);
	return NULL;
}

static struct err *
add(struct update *u)
{
	const struct sql_row *at = sql_scan_row(u->node.left);
	struct sql_edit *v;

	u->rows = arena_more(u->arena, u->rows, u->n, &u->cap, sizeof *u->rows);
	v = &u->rows[u->n++];
	*v = (struct sql_edit){.key = arena_str(u->arena, at->key),
	    .stamp = at->stamp,
	    .old = sql_scan_stored(u->node.left, u->arena)};
	if (u->reads_first)
		return sql_work_check(u->node.x);
	if (u->n == SQL_WRITE_BATCH || arena_bytes(u->arena) > SQL_WRITE_BYTES)
		return flush(u, false);
	return NULL;
}

/* ---- the node ---- */

/* WHERE CURRENT OF: the newest version of the cursor's row, if it still exists.
 */
static struct err *
run_current(struct update *u)
{
	static const struct sql_scan_req how = {
	    .lock = SQL_ROW_NO_KEY_UPDATE, .untouched = true};
	const struct sql_env *env = u->node.x->env;

	if (!env->current_of)
		return ERR(u->arena, ERRCODE_INVALID_CURSOR_NAME,
		    "cursor \"%s\" does not exist", u->ch->current_of);
	u->rows = NEW(u->arena, struct sql_edit);
	TRY(env->current_of(env->ex->arg, u->arena, u->ch->current_of, u->table,
	    &u->rows->key));
	TRY(sql_read_edits(u->node.x, u->table, u->arena, &u->rows, 1, &how));
	u->n = u->rows->old != NULL;
	return flush(u, sql_change_ends_writes(u->node.x));
}

static struct err *
run(struct update *u)
{
	struct val *row;

	if (u->ch->current_of)
		return run_current(u);
	for (;;) {
		TRY(sql_pull(u->node.left, &row));
		if (!row)
			return flush(u, sql_change_ends_writes(u->node.x));
		TRY(add(u));
	}
}

static struct err *
update_next(struct sql_node *n, struct val **row)
{
	struct update *u = (struct update *)(void *)n;

	*row = NULL;
	if (!u->ran) {
		u->ran = true;
		TRY(run(u));
	}
	return sql_next_returned(&u->returning, row);
}

/* NULLs of the columns' types: what the scan does not fill in. */
static struct val *
null_row(struct sql_exec *x, const struct cl_table *t)
{
	struct val *row = NEW_N(x->arena, struct val, t->n_columns + 1);

	for (uint32_t i = 0; i < t->n_columns; i++)
		row[i] = val_null(t->columns[i].type);
	return row;
}

struct err *
sql_update_node(struct sql_exec *x, const struct sql_change *ch, bool is_delete,
    struct sql_node **out)
{
	struct update *u = sql_node_new(x, sizeof *u,
	    arena_printf(x->arena, "%s on %.*s",
		is_delete ? "Delete" : "Update", STR_FMT(ch->table->name)),
	    update_next);
	struct sql_conjs conjs = {0};
	const struct cl_index *index;

	u->ch = ch;
	u->table = ch->table;
	u->is_delete = is_delete;
	u->node.changed = &u->done;
	if (ch->query->where)
		sql_split_and(
		    x, ch->query, sql_fold(x, ch->query->where), &conjs);
	sql_returning_init(&u->returning, x, ch);
	u->set = sql_fold_set(x, ch);
	*out = &u->node;
	if (ch->current_of) {
		sql_node_prop(&u->node, "Current Of", ch->current_of);
		u->arena = arena_new(x->arena, "batch");
		return NULL;
	}
	TRY(sql_scan_node(x, ch->query, ch->query->rels[0], &conjs,
	    null_row(x, ch->table), &u->node.left));
	sql_scan_lock(
	    u->node.left, is_delete ? SQL_ROW_UPDATE : SQL_ROW_NO_KEY_UPDATE);
	if (!is_delete)
		sql_scan_rewrites(u->node.left);
	index = sql_scan_index(u->node.left);
	u->reads_first =
	    ch->key_set || (index && sql_index_is_set(index, ch)) ||
	    (x->src && x->src->bit_by_bit && sql_also_reads(x, ch->table));
	u->arena = arena_new(u->reads_first ? x->work : x->arena, "batch");
	return NULL;
}
