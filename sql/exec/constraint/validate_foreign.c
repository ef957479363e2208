/* The validation of a foreign key, in two passes while others write.
 *
 * The merge takes the distinct values of the children in order, and reads the
 * parent of each one once. Writers already obey the constraint, so a value that
 * had a parent at any moment has no orphans. The merge usually finds them all.
 *
 * Otherwise the search reads the children row by row, for the first one that
 * has a missed value and still lacks its parent. */
#include "cluster/scan_hints.h"
#include "cluster/skip.h"
#include "sql/constraint/foreign_all.h"
#include "sql/constraint/foreign_loose.h"
#include "sql/constraint/position.h"
#include "sql/exec/exec_int.h"
#include "sql/exec/key_set.h"

#define BATCH 1000u
#define TRIES 100 /* for a child that others keep changing */

struct validation {
	const struct sql_foreign *k;
	struct sql_exec x;             /* for the key sets */
	struct sql_position *position; /* NULL: it is not advanced */
	struct sql_children *children;
	struct arena *batch, *row;

	struct str keys[BATCH]; /* of the parents that the merge reads next */
	uint32_t n_keys;
	struct buf last; /* the key before, as duplicates are neighbours */
	/* The keys that had no parent. NULL: the merge has not missed any, and
	 * no child has values that cannot form a key. */
	struct sql_key_set *missed;

	struct sql_row suspects[BATCH]; /* whose parent has not been seen */
	uint32_t n_suspects;
};

/* Sets *key to that of the row's parent. It is empty if no parent can match. */
static struct err *
parent_of(const struct validation *v, struct arena *a,
    const struct sql_row *row, struct str *key, bool *needed)
{
	*needed = sql_foreign_refers(v->k, row->vals) != SQL_REFERS_NOT;
	return *needed ? sql_foreign_of_child(a, v->k, row->vals, key) : NULL;
}

static struct err *
advance(struct validation *v, struct str key, uint32_t rows)
{
	TRY(v->x.src->ops->check(v->x.src, v->batch));
	return v->position
		   ? v->position->passed(v->position, v->batch, key, rows)
		   : NULL;
}

/* ---- the merge ---- */

/* The scan has no snapshot. In an index with further columns, an update could
 * therefore move a value's only entry behind it. */
static bool
has_order(const struct sql_foreign *k)
{
	return k->order && !k->f->period && !sql_foreign_is_open(k) &&
	       !sql_foreign_is_collated(k) &&
	       !k->child->partitioning.strategy &&
	       (!k->index || k->index->n_columns == k->f->n_columns);
}

const struct cl_index *
sql_foreign_merged_index(const struct sql_foreign *k)
{
	return has_order(k) ? k->index : NULL;
}

static void
need_search(struct validation *v)
{
	if (!v->missed)
		v->missed = sql_key_set_new(&v->x);
	v->position = NULL;
}

static struct err *
have_children(
    struct validation *v, const struct str *keys, uint32_t n, bool *any)
{
	*any = false;
	while (n && !*any) {
		const struct sql_children_req req = {
		    .keys = keys, .n_keys = sql_children_most(keys, n)};
		struct sql_children *c = NULL;
		struct sql_row row;
		struct err *e =
		    sql_children_open(v->k, v->x.src, v->batch, &req, &c);

		if (!e)
			e = sql_children_next(c, v->batch, &row, any);
		sql_children_close(c);
		TRY(e);
		keys += req.n_keys;
		n -= req.n_keys;
	}
	return NULL;
}

/* Parents that were just deleted with their children are worth no search. */
static struct err *
read_parents(struct validation *v)
{
	bool *found = NEW_N(v->batch, bool, v->n_keys + 1), matters = true;
	uint32_t n = 0;

	TRY(sql_foreign_peek(
	    v->k, v->x.src, v->batch, v->keys, NULL, v->n_keys, found));
	for (uint32_t i = 0; i < v->n_keys; i++)
		if (!found[i])
			v->keys[n++] = v->keys[i];
	v->n_keys = 0;
	if (!v->missed && has_order(v->k))
		TRY(have_children(v, v->keys, n, &matters));
	for (uint32_t i = 0; matters && i < n; i++) {
		need_search(v);
		TRY(sql_key_set_add(v->missed, v->keys[i]));
	}
	return NULL;
}

static void
add_key(struct validation *v, struct str key)
{
	if (str_eq(key, buf_view(&v->last)))
		return;
	buf_set(&v->last, key);
	v->keys[v->n_keys++] = arena_str(v->batch, key);
}

/* Reads a child. *key is empty unless there is a parent to look for. */
static struct err *
next_key(struct validation *v, struct sql_row *row, struct str *key, bool *more)
{
	bool needed = false;

	*key = STR_NONE;
	arena_reset(v->row);
	TRY(sql_children_next(v->children, v->row, row, more));
	if (*more)
		TRY(parent_of(v, v->row, row, key, &needed));
	if (needed && !key->len)
		need_search(v);
	return NULL;
}

/* A skip scan makes the values distinct at each node. */
static struct err *
merge_in_order(struct validation *v, struct str start)
{
	const struct cl_skip first = {
	    .columns = (uint8_t)v->k->f->n_columns, .rows = 1};
	uint32_t rows = 0;

	TRY(sql_children_scan(v->k, v->x.src, v->x.arena,
	    (struct sql_scan_req){.index = v->k->index,
		.start = start,
		.ordered = true,
		.skip = cl_skip_pack(first),
		.hints = v->k->index ? CL_HINT_INDEX_ONLY : 0},
	    &v->children));
	for (bool more = true;;) {
		struct sql_row row;
		struct str key;

		TRY(next_key(v, &row, &key, &more));
		if (!more)
			return read_parents(v);
		if (key.len)
			add_key(v, key);
		if (++rows < 8 * BATCH && v->n_keys < BATCH)
			continue;
		TRY(read_parents(v));
		TRY(advance(v, row.order, rows));
		arena_reset(v->batch);
		rows = 0;
	}
}

/* No row is known to be valid before the end, so the position stays at the
 * first one. */
static struct err *
merge_sorted(struct validation *v, struct str start)
{
	struct sql_key_set *all = sql_key_set_new(&v->x);
	struct str key;
	bool more = true;

	TRY(sql_children_scan(v->k, v->x.src, v->x.arena,
	    (struct sql_scan_req){.start = start}, &v->children));
	for (uint64_t rows = 1; more; rows++) {
		struct sql_row row;

		TRY(next_key(v, &row, &key, &more));
		if (key.len)
			TRY(sql_key_set_add(all, key));
		if (more && rows % BATCH == 0) {
			TRY(advance(v, STR_NONE, BATCH));
			arena_reset(v->batch);
		}
	}
	for (;;) {
		TRY(sql_key_set_next(all, &key));
		if (!key.p)
			return read_parents(v);
		add_key(v, key);
		if (v->n_keys < BATCH)
			continue;
		TRY(read_parents(v));
		TRY(advance(v, STR_NONE, 0));
		arena_reset(v->batch);
	}
}

/* ---- the search ---- */

static struct err *
suspect(struct validation *v, const struct sql_row *row)
{
	struct str key;
	bool needed;

	arena_reset(v->row);
	TRY(parent_of(v, v->row, row, &key, &needed));
	if (needed && key.len && v->missed)
		TRY(sql_key_set_has(v->missed, key, &needed));
	if (needed)
		v->suspects[v->n_suspects++] = *row;
	return NULL;
}

/* Keeps the suspects that have no parent. */
static struct err *
look_at_parents(struct validation *v)
{
	struct arena *a = v->batch;
	uint32_t n = v->n_suspects, k = 0;
	struct str *keys = NEW_N(a, struct str, n);
	const struct val **rows = NEW_N(a, const struct val *, n);
	bool *found = NEW_N(a, bool, n);

	for (uint32_t i = 0; i < n; i++) {
		rows[k] = v->suspects[i].vals;
		TRY(sql_foreign_of_child(a, v->k, rows[k], &keys[i]));
		if (keys[i].len)
			v->keys[k++] = keys[i];
	}
	TRY(sql_foreign_peek(v->k, v->x.src, a, v->keys, rows, k, found));
	v->n_suspects = k = 0;
	for (uint32_t i = 0; i < n; i++)
		if (!keys[i].len || !found[k++])
			v->suspects[v->n_suspects++] = v->suspects[i];
	return NULL;
}

/* A missing parent may just have taken its child along. So an orphan is a child
 * that is the same before and after its parent was missed. One that has changed
 * stays a suspect, because a writer of other columns reads no parent. */
static struct err *
look_again(struct validation *v, const struct val **orphan)
{
	uint32_t n = v->n_suspects;
	struct sql_row *rows = NEW_N(v->batch, struct sql_row, n + 1);
	bool *found = NEW_N(v->batch, bool, n + 1);

	if (!n)
		return NULL;
	for (uint32_t i = 0; i < n; i++)
		v->keys[i] = v->suspects[i].key;
	TRY(sql_children_get(v->children, v->batch, v->keys, n, rows, found));
	v->n_suspects = 0;
	for (uint32_t i = 0; i < n && !*orphan; i++)
		if (found[i] && rows[i].stamp == v->suspects[i].stamp)
			*orphan = v->suspects[i].vals;
		else if (found[i])
			TRY(suspect(v, &rows[i]));
	return NULL;
}

static struct err *
search(struct validation *v, struct sql_scan_req how, const struct val **orphan)
{
	TRY(sql_children_scan(v->k, v->x.src, v->x.arena, how, &v->children));
	for (bool more = true; more && !*orphan;) {
		struct sql_row row;

		arena_reset(v->batch);
		for (uint32_t i = 0; more && i < BATCH; i++) {
			TRY(sql_children_next(
			    v->children, v->batch, &row, &more));
			if (more)
				TRY(suspect(v, &row));
		}
		for (int tries = 0; v->n_suspects && !*orphan; tries++) {
			if (tries == TRIES)
				return sql_lost_race(v->batch);
			TRY(look_at_parents(v));
			TRY(look_again(v, orphan));
			TRY(v->x.src->ops->check(v->x.src, v->batch));
		}
		if (more && !*orphan)
			TRY(advance(v, row.key, BATCH));
	}
	return NULL;
}

/* With `equality`, the children of one key can have different verdicts, so the
 * search looks at every row. */
static struct err *
find_orphan(struct validation *v, const struct val **orphan)
{
	struct sql_scan_req how = {.ordered = v->position != NULL,
	    .start = v->position ? v->position->start : STR_NONE};

	if (!v->k->equality) {
		TRY((has_order(v->k) ? merge_in_order : merge_sorted)(
		    v, how.start));
		if (!v->missed)
			return NULL;
		sql_children_close(v->children);
		v->children = NULL;
	}
	if (sql_foreign_merged_index(v->k))
		how.start = STR_NONE;
	return search(v, how, orphan);
}

struct err *
sql_foreign_validate(struct arena *a, const struct sql_env *env,
    const struct sql_foreign *k, struct sql_source *src,
    struct sql_position *from)
{
	struct arena *own = arena_new(a, "children");
	struct validation *v = NEW(own, struct validation);
	const struct val *orphan = NULL;
	struct err *e;

	v->k = k;
	v->x.arena = own;
	v->x.work = arena_new(own, "keys");
	v->x.env = env;
	v->x.src = src;
	v->position = from;
	v->batch = arena_new(own, "batch");
	v->row = arena_new(own, "row");
	buf_init(&v->last, own);
	e = find_orphan(v, &orphan);
	sql_children_close(v->children);
	if (orphan)
		e = sql_missing_parent_error(a, env, k, src, orphan);
	if (e)
		e = err_copy(a, e);
	arena_free(own);
	return e;
}
