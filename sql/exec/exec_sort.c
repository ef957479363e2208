/* ORDER BY, DISTINCT, DISTINCT ON and LIMIT. */
#include "sql/exec/exec_int.h"
#include "sql/exec/row_key.h"
#include "sql/exec/spill/hasher.h"
#include "sql/exec/spill/sorter.h"

/* ---- ORDER BY ---- */

struct sort {
	struct sql_node node;
	const struct sql_sort_key *keys;
	uint32_t n_keys, width;
	uint64_t top;
	bool started;
	struct sql_sorter *sorter; /* NULL after the last row */
};

static struct err *
sort_input(struct sort *s)
{
	struct sql_node *n = &s->node;
	struct buf key;
	struct val *row;

	TRY(sql_check_stack(n->x->arena, 0));
	s->started = true;
	s->sorter = sql_sorter_new(n->x, s->width, s->top);
	buf_init(&key, n->scratch);
	for (;;) {
		TRY(sql_pull(n->left, &row));
		if (!row)
			return NULL;
		key.len = 0;
		TRY(sql_sort_key_put(&key, s->keys, s->n_keys, row));
		TRY(sql_sorter_add(s->sorter, buf_view(&key), row));
		TRY(sql_tick(n->x));
	}
}

static struct err *
sort_next(struct sql_node *n, struct val **row)
{
	struct sort *s = (struct sort *)(void *)n;
	struct str key;

	*row = NULL;
	if (!s->started)
		TRY(sort_input(s));
	if (!s->sorter)
		return NULL;
	TRY(sql_sorter_next(s->sorter, &key, row));
	if (!*row) {
		sql_sorter_free(s->sorter);
		s->sorter = NULL;
	}
	return sql_tick(n->x);
}

struct sql_node *
sql_sort_node(struct sql_exec *x, struct sql_node *child, uint32_t width,
    const struct sql_sort_key *keys, uint32_t n, uint64_t top)
{
	struct sort *s = sql_node_new(x, sizeof *s, "Sort", sort_next);

	s->keys = keys;
	s->n_keys = n;
	s->width = width;
	s->top = top;
	s->node.left = child;
	return &s->node;
}

void
sql_explain_sort(struct sql_node *n, const struct sql_query *q,
    struct expr *const *es, const struct sql_sort_key *keys, uint32_t n_keys)
{
	struct arena *a = n->x->arena;
	struct buf b;

	buf_init(&b, a);
	for (const struct sql_sort_key *k = keys; k < keys + n_keys; k++)
		buf_printf(&b, "%s%s%s%s", k > keys ? ", " : "",
		    sql_expr_text(a, q, es[k->out], q->grouped),
		    k->desc ? " DESC" : "",
		    k->nulls_first == k->desc ? ""
		    : k->nulls_first          ? " NULLS FIRST"
					      : " NULLS LAST");
	sql_node_prop(n, "Sort Key", buf_cstr(&b));
}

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

/* ---- DISTINCT ---- */

/* Sorted input is deduplicated one run of equal sort keys at a time, so that
 * deferred rows come out before the next run. */
struct distinct {
	struct sql_node node;
	uint32_t width, n_keys;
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

		TRY(sql_pull(d->node.left, row));
		if (*row && d->runs.n_keys)
			TRY(repeats(&d->runs, *row, &same));
		if (!same) {
			d->next_run = *row;
			*row = NULL;
		}
	}
	d->key.len = 0;
	if (*row)
		TRY(sql_hash_key(&d->key, *row, d->n_keys));
	*key = buf_view(&d->key);
	return NULL;
}

static struct err *
distinct_next(struct sql_node *n, struct val **row)
{
	struct distinct *d = (struct distinct *)(void *)n;

	*row = NULL;
	if (!d->seen)
		d->seen = sql_hasher_new(n->x, 0, d->width);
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
sql_distinct_node(
    struct sql_exec *x, struct sql_node *child, uint32_t width, uint32_t n)
{
	struct distinct *d =
	    sql_node_new(x, sizeof *d, "HashAggregate", distinct_next);

	d->width = width;
	d->n_keys = n;
	d->node.left = child;
	buf_init(&d->key, d->node.scratch);
	return &d->node;
}

void
sql_distinct_keep_order(
    struct sql_node *n, const struct sql_sort_key *keys, uint32_t n_keys)
{
	ASSERT(n->next == distinct_next);
	((struct distinct *)(void *)n)->runs =
	    neighbors_of(n->scratch, keys, n_keys);
}

/* ---- DISTINCT ON ---- */

struct unique {
	struct sql_node node;
	struct neighbors rows;
};

static struct err *
unique_next(struct sql_node *n, struct val **row)
{
	struct unique *u = (struct unique *)(void *)n;

	for (bool same = true; same;) {
		TRY(sql_pull(n->left, row));
		if (!*row)
			break;
		TRY(repeats(&u->rows, *row, &same));
	}
	return NULL;
}

struct sql_node *
sql_unique_node(struct sql_exec *x, struct sql_node *child,
    const struct sql_sort_key *keys, uint32_t n)
{
	struct unique *u = sql_node_new(x, sizeof *u, "Unique", unique_next);

	ASSERT(n > 0);
	u->rows = neighbors_of(u->node.scratch, keys, n);
	u->node.left = child;
	return &u->node;
}

/* ---- LIMIT ---- */

struct limit {
	struct sql_node node;
	uint64_t skip, left;
	struct neighbors ties;
	bool done;
};

static struct err *
limit_next(struct sql_node *n, struct val **row)
{
	struct limit *l = (struct limit *)(void *)n;
	bool tied = true;

	*row = NULL;
	if (l->done)
		return NULL;
	for (;; l->skip--) {
		TRY(sql_pull(n->left, row));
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
sql_limit_node(struct sql_exec *x, struct sql_node *child, uint64_t skip,
    uint64_t count, const struct sql_sort_key *ties, uint32_t n_ties)
{
	struct limit *l = sql_node_new(x, sizeof *l, "Limit", limit_next);

	l->skip = skip;
	l->left = count;
	l->done = count == 0;
	l->ties = neighbors_of(l->node.scratch, ties, n_ties);
	l->node.left = child;
	return &l->node;
}
