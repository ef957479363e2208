/* ORDER BY, DISTINCT, DISTINCT ON and LIMIT. */
#include "base/arena_room.h"
#include "expr/pushdown/ranked.h"
#include "sql/exec/build.h"
#include "sql/exec/row_key.h"
#include "sql/exec/spill/hasher.h"
#include "sql/exec/spill/sorter.h"
#include "sql/exec/spill/store.h"

/* ---- comparing adjacent rows ---- */

struct neighbors {
	const struct sql_sort_key *keys;
	uint32_t n_keys;
	struct buf previous, present;
};

static struct neighbors
neighbors_of(struct arena *a, const struct sql_sort_key *keys, uint32_t n)
{
	return (struct neighbors){keys, n, {.arena = a}, {.arena = a}};
}

/* Whether the row has the keys of the row given before it. */
static struct err *
repeats(struct neighbors *t, const struct val *row, bool *out)
{
	struct buf spare = t->previous;

	t->previous = t->present;
	t->present = spare;
	t->present.len = 0;
	TRY(sql_sort_key_put(&t->present, t->keys, t->n_keys, row));
	*out = str_eq(buf_view(&t->present), buf_view(&t->previous));
	return NULL;
}

/* ---- ORDER BY ---- */

struct sort {
	struct sql_node node;
	bool started;
	struct sql_sorter *sorter; /* NULL after the last row */
	struct buf key;
	struct neighbors runs;
	struct val *next_run; /* its first row, which the child has returned */
	/* The first rows of each group are selected before they are sorted. */
	uint64_t per_group; /* 0: they are not */
	struct arena *ranked_arena;
	struct ex_ranked *ranked; /* NULL: it is empty */
	uint64_t offered;
	struct buf packed;
};

/* Moves the selected rows to the sorter. */
static struct err *
flush_ranked(struct sort *s)
{
	const struct cl_row *rows = ex_ranked_rows(s->ranked);

	for (uint32_t i = 0; i < ex_ranked_count(s->ranked); i++) {
		TRY(sql_sorter_add_packed(
		    s->sorter, rows[i].key, rows[i].value));
		TRY(sql_tick(s->node.x));
	}
	arena_free(s->ranked_arena);
	s->ranked = NULL;
	return NULL;
}

/* s->key has the row's sort key, of which `group` bytes name its group. */
static struct err *
offer_ranked(struct sort *s, size_t group, const struct val *row)
{
	const struct sql_plan_node *plan = s->node.plan;
	struct sql_temp *temp = sql_temp_of(s->node.x);
	struct str key = buf_view(&s->key);

	if (!s->ranked) {
		s->ranked_arena = arena_new(s->node.x->work, "first rows");
		s->ranked = ex_ranked_new(
		    s->ranked_arena, s->per_group, plan->u.sort.ties);
		s->offered = 0;
	}
	s->offered++;
	if (!ex_ranked_admits(
		s->ranked, str_of(key.p, group), str_skip(key, group)))
		return NULL;
	TRY(arena_room(
	    s->ranked_arena, 2 * key.len + sql_row_bytes(row, plan->width)));
	s->packed.len = 0;
	sql_row_pack(&s->packed, row, plan->width);
	ex_ranked_keep(s->ranked, (struct cl_row){key, buf_view(&s->packed)});
	if (arena_bytes(s->ranked_arena) <= sql_temp_work_mem(temp) &&
	    !sql_temp_should_spill(temp, arena_bytes(s->ranked_arena)))
		return sql_temp_check(temp, s->ranked_arena);
	if (ex_ranked_count(s->ranked) > s->offered / 2)
		s->per_group = 0; /* there are too many groups to gain */
	return flush_ranked(s);
}

static struct err *
sort_add(struct sort *s, const struct val *row)
{
	const struct sql_plan_node *plan = s->node.plan;
	uint32_t at = s->runs.n_keys, n_group = plan->u.sort.n_group;
	size_t group = 0;

	s->key.len = 0;
	if (at < n_group) {
		TRY(sql_sort_key_put(
		    &s->key, plan->keys + at, n_group - at, row));
		at = n_group;
		group = s->key.len;
	}
	TRY(sql_sort_key_put(&s->key, plan->keys + at, plan->n_keys - at, row));
	return s->per_group ? offer_ranked(s, group, row)
			    : sql_sorter_add(s->sorter, buf_view(&s->key), row);
}

/* Sets s->next_run to the child's next row; *same: it continues the run. */
static struct err *
sort_pull(struct sort *s, bool *same)
{
	TRY(sql_pull(s->node.left, &s->next_run));
	*same = s->next_run != NULL;
	if (*same && s->runs.n_keys)
		TRY(repeats(&s->runs, s->next_run, same));
	return sql_tick(s->node.x);
}

static struct err *
sort_run(struct sort *s)
{
	for (bool same = s->next_run != NULL; same;) {
		TRY(sort_add(s, s->next_run));
		TRY(sort_pull(s, &same));
	}
	return s->ranked ? flush_ranked(s) : NULL;
}

static struct err *
sort_start(struct sort *s)
{
	struct sql_node *n = &s->node;
	uint64_t top = n->plan->u.sort.top;
	bool same;

	TRY(sql_check_stack(n->x->arena, 0));
	s->started = true;
	/* A run is within one group, so the sorter's own bound does. */
	if (s->per_group && !n->plan->u.sort.ties &&
	    n->plan->u.sort.n_group <= s->runs.n_keys) {
		top = s->per_group;
		s->per_group = 0;
	}
	s->sorter = sql_sorter_new(n->x, n->plan->width, top);
	buf_init(&s->key, n->scratch);
	buf_init(&s->packed, n->scratch);
	TRY(sort_pull(s, &same));
	return sort_run(s);
}

static struct err *
sort_next(struct sql_node *n, struct val **row)
{
	struct sort *s = (struct sort *)(void *)n;
	struct str key;

	*row = NULL;
	if (!s->started)
		TRY(sort_start(s));
	if (!s->sorter)
		return NULL;
	TRY(sql_sorter_next(s->sorter, &key, row));
	if (!*row && s->next_run) {
		sql_sorter_reset(s->sorter);
		TRY(sort_run(s));
		TRY(sql_sorter_next(s->sorter, &key, row));
	}
	if (!*row) {
		sql_sorter_free(s->sorter);
		s->sorter = NULL;
	}
	return sql_tick(n->x);
}

struct sql_node *
sql_build_sort(const struct sql_plan_node *plan, struct sql_node *child)
{
	struct sort *s =
	    sql_node_above(plan, child, sizeof *s, "Sort", sort_next);

	s->per_group = plan->u.sort.per_group;
	s->runs =
	    neighbors_of(s->node.scratch, plan->keys, plan->u.sort.presorted);
	if (s->runs.n_keys)
		s->node.title = "Incremental Sort";
	return &s->node;
}

/* ---- DISTINCT ---- */

/* Sorted input is deduplicated one run of equal sort keys at a time, so that
 * deferred rows come out before the next run. */
struct distinct {
	struct sql_node node;
	struct sql_hasher *seen;
	struct buf key;
	struct neighbors runs;
	struct val *next_run; /* its first row, which the child has returned */
	bool deferred;        /* rows come from partitions */
	bool done;
};

/* The next row and its key; *row is NULL when a run or a partition ends. */
static struct err *
distinct_input(struct distinct *d, struct str *key, struct val **row)
{
	if (d->deferred)
		return sql_hasher_next_row(d->seen, key, row);
	*row = d->next_run;
	d->next_run = NULL;
	if (!*row) {
		bool same = true;

		TRY(sql_pull_some(d->node.left, d->node.wanted, row));
		if (*row && d->runs.n_keys)
			TRY(repeats(&d->runs, *row, &same));
		if (!same) {
			d->next_run = *row;
			*row = NULL;
		}
	}
	d->key.len = 0;
	if (*row)
		TRY(sql_hash_key(&d->key, *row, d->node.plan->u.n_distinct));
	*key = buf_view(&d->key);
	return NULL;
}

static struct err *
distinct_next(struct sql_node *n, struct val **row)
{
	struct distinct *d = (struct distinct *)(void *)n;

	*row = NULL;
	if (!d->seen)
		d->seen = sql_hasher_new(n->x, 0, n->plan->width);
	while (!d->done) {
		struct str key;
		void *entry;
		bool added;

		TRY(sql_tick(n->x));
		TRY(distinct_input(d, &key, row));
		if (*row) {
			TRY(sql_hasher_find(
			    d->seen, key, *row, &entry, &added));
			if (added)
				return NULL;
			continue;
		}
		TRY(sql_hasher_next_partition(d->seen, &d->deferred));
		d->done = !d->deferred && !d->next_run;
	}
	return NULL;
}

struct sql_node *
sql_build_distinct(const struct sql_plan_node *plan, struct sql_node *child)
{
	struct distinct *d = sql_node_above(
	    plan, child, sizeof *d, "HashAggregate", distinct_next);

	d->runs = neighbors_of(d->node.scratch, plan->keys, plan->n_keys);
	buf_init(&d->key, d->node.scratch);
	return &d->node;
}

/* ---- DISTINCT ON ---- */

struct unique {
	struct sql_node node;
	struct neighbors rows;
	uint64_t seen;
};

static struct err *
unique_next(struct sql_node *n, struct val **row)
{
	struct unique *u = (struct unique *)(void *)n;
	bool same;

	do {
		TRY(sql_pull_some(n->left, n->wanted, row));
		if (!*row)
			break;
		TRY(repeats(&u->rows, *row, &same));
		u->seen = same ? u->seen + 1 : 1;
	} while (u->seen > n->plan->u.limit.count);
	return NULL;
}

struct sql_node *
sql_build_run_limit(const struct sql_plan_node *plan, struct sql_node *child)
{
	struct unique *u = sql_node_above(plan, child, sizeof *u,
	    plan->u.limit.count == 1 ? "Unique" : "Group Limit", unique_next);

	u->rows = neighbors_of(u->node.scratch, plan->keys, plan->n_keys);
	return &u->node;
}

/* ---- LIMIT ---- */

struct limit {
	struct sql_node node;
	uint64_t skip, left;
	struct neighbors ties;
	bool done;
};

/* Past the limit, each further row may be the first that is no tie. */
static uint64_t
limit_wants(const struct limit *l)
{
	uint64_t rows = l->left ? l->left : 1;

	if (l->node.wanted && l->node.wanted < rows)
		rows = l->node.wanted;
	return rows > INT64_MAX ? 0 : l->skip + rows;
}

static struct err *
limit_next(struct sql_node *n, struct val **row)
{
	struct limit *l = (struct limit *)(void *)n;
	bool tied = true;

	*row = NULL;
	if (l->done)
		return NULL;
	for (;; l->skip--) {
		TRY(sql_pull_some(n->left, limit_wants(l), row));
		if (!*row || l->skip == 0)
			break;
	}
	if (*row && l->left == 0)
		TRY(repeats(&l->ties, *row, &tied));
	if (!tied)
		*row = NULL;
	if (*row && l->left > 0 && --l->left == 0) {
		l->done = l->ties.n_keys == 0;
		TRY(repeats(&l->ties, *row, &tied));
	}
	l->done |= !*row;
	return NULL;
}

struct sql_node *
sql_build_limit(const struct sql_plan_node *plan, struct sql_node *child)
{
	struct limit *l =
	    sql_node_above(plan, child, sizeof *l, "Limit", limit_next);

	l->skip = plan->u.limit.skip;
	l->left = plan->u.limit.count;
	l->done = l->left == 0;
	l->ties = neighbors_of(l->node.scratch, plan->keys, plan->n_keys);
	return &l->node;
}
