/* Serves requests by one ordered scan of the union of their key ranges.
 *
 * Under a LIMIT, the ranges are cut at each other's ends, and the nodes return
 * the first rows of each piece. These include the first rows of each range,
 * even where ranges overlap, as those of "the previous row" do. */
#include <stdlib.h>

#include "base/guard.h"
#include "base/order.h"
#include "cluster/key.h"
#include "sql/exec/batch/batch_int.h"
#include "sql/exec/batch/lookahead.h"
#include "sql/plan/path.h"
#include "sql/plan/plan_int.h"
#include "sql/plan/plan_tid.h"
#include "sql/plan/scan.h"

#define RANGES_MAX (32 * SQL_RANGES_MAX) /* of all requests */

struct edge {
	struct str key;
	int opens; /* 1 at the start of a range, -1 at its end */
};

struct reading {
	struct sql_exec *run;
	struct sql_batch_fetch *f;
	const struct sql_requests *rs;
	struct sql_conjs
	    fixed; /* taken: the ranges of all requests ensure it */
	struct sql_conj *conjs; /* the fixed ones, then those of one request */
	uint32_t n_conjs;
	struct sql_reach reach;
	struct sql_key_col *cols;  /* room for those of its key */
	struct expr **index_cond;  /* room for that of one request */
	struct sql_ranges *ranges; /* by request */
	struct edge *edges;
	uint32_t n_edges, edges_cap;
	bool sorted, reverse, exact;
	uint32_t limit;
	struct sql_node *scan;
	/* The rows and their keys, in the order of the scan. */
	struct val **rows;
	struct str *keys;
	uint32_t n_rows;
};

/* ---- the key ---- */

static void
list_conditions(struct reading *g, const struct sql_request *r)
{
	for (uint32_t i = 0; i < g->n_conjs; i++)
		g->conjs[i] = (struct sql_conj){.rels = 1,
		    .e = i < g->fixed.n
			     ? g->fixed.items[i].e
			     : sql_fetch_fill(g->run, g->f,
				   g->f->templates.items[i - g->fixed.n], r)};
}

/* Makes the constants of a comparison count as unknown values (sql_sample). */
static struct expr *
generalize(struct arena *a, struct expr *e)
{
	if (e->node != EX_CALL || e->n_args != 2)
		return e;
	e = arena_dup(a, e, sizeof *e);
	e->args = arena_dup(a, e->args, 2 * sizeof *e->args);
	for (uint32_t i = 0; i < e->n_args; i++)
		if (e->args[i]->node == EX_CONST) {
			e->args[i] = arena_dup(a, e->args[i], sizeof *e);
			e->args[i]->position = -1;
		}
	return e;
}

/* Whether the inputs bound the key: by an equality, if they have one. */
static bool
follows_inputs(const struct reading *g)
{
	bool bounded = false, has_equality = false;

	for (uint32_t i = g->fixed.n; i < g->n_conjs; i++) {
		bool equality = sql_is_hashable(g->conjs[i].e), used = false;

		for (uint32_t k = 0; k < g->reach.n_index_cond; k++)
			used |= g->reach.index_cond[k] == g->conjs[i].e;
		if (used && equality)
			return true;
		bounded |= used;
		has_equality |= equality;
	}
	return bounded && !has_equality;
}

/* Lets the optimizer choose the key, for the first request that can have rows.
 */
static struct err *
choose_key(struct reading *g, bool in_order, bool *found)
{
	struct arena *a = g->run->arena;
	struct sql_query *q = arena_dup(a, &g->f->query, sizeof *q);
	uint32_t wanted = sql_fetch_limit(g->f, g->rs, true);
	struct sql_reach *r = &g->reach;

	/* A negative limit asks for a key in the wanted order, if there is one.
	 */
	if (wanted && q->n_sort && in_order)
		q->limit = ex_const(a, val_int(EX_INT8, -(int64_t)wanted));
	r->empty = true;
	for (uint32_t i = 0; i < g->rs->n && r->empty; i++) {
		list_conditions(g, g->rs->items[i]);
		for (uint32_t k = g->fixed.n; k < g->n_conjs; k++)
			g->conjs[k].e = generalize(a, g->conjs[k].e);
		/* It may reorder the conditions. */
		TRY(sql_plan_access(g->run, q, q->rels[0],
		    arena_dup(a, g->conjs, g->n_conjs * sizeof *g->conjs),
		    g->n_conjs, r));
	}
	*found = !r->empty && !r->n_candidates && !r->inverted &&
		 !sql_key_is_tid(r->key) && follows_inputs(g);
	g->sorted = *found && wanted && !r->points &&
		    sql_key_order(r->key, r->n_pinned, q, &g->reverse);
	g->reverse &= g->sorted;
	return NULL;
}

/* ---- ranges ---- */

/* Returns the chosen key as g->conjs bound it. */
static struct sql_key
bound_key(struct reading *g)
{
	const struct sql_key *from = g->reach.key;
	struct sql_key k = {.x = g->run,
	    .rel = from->rel,
	    .t = from->t,
	    .index = from->index,
	    .n = from->n,
	    .n_all = from->n_all,
	    .cols = g->cols,
	    .where = from->where};

	for (uint32_t i = 0; i < k.n_all; i++)
		k.cols[i] = (struct sql_key_col){.col = from->cols[i].col,
		    .tree = from->cols[i].tree,
		    .type = from->cols[i].type,
		    .order = from->cols[i].order,
		    .order_locale = from->cols[i].order_locale,
		    .nullable = from->cols[i].nullable};
	for (uint32_t i = 0; i < g->n_conjs; i++)
		sql_key_note(&k, &g->conjs[i]);
	for (uint32_t i = 0; i < g->n_conjs; i++)
		sql_key_note_or(&k, &g->conjs[i]);
	return k;
}

/* A partial index may have the rows of one request and not those of another. */
static bool
has_rows(const struct reading *g, struct expr *where)
{
	bool several = where && where->node == EX_AND;

	for (uint32_t i = 0; where && i < (several ? where->n_args : 1); i++)
		if (!sql_implied(g->run, several ? where->args[i] : where,
			g->conjs, g->n_conjs))
			return false;
	return true;
}

static void
add_edge(struct reading *g, struct str key, int opens)
{
	g->edges = arena_more(g->run->arena, g->edges, g->n_edges,
	    &g->edges_cap, sizeof *g->edges);
	g->edges[g->n_edges++] = (struct edge){key, opens};
}

static void
note_ranges(
    struct reading *g, const struct sql_reach *r, struct sql_ranges *out)
{
	struct arena *a = g->run->arena;

	out->n = r->points ? r->n_keys : r->n_ranges;
	out->items =
	    r->points ? NEW_N(a, struct cl_key_range, out->n + 1) : r->ranges;
	for (uint32_t i = 0; i < out->n; i++) {
		if (r->points)
			out->items[i] = (struct cl_key_range){
			    r->keys[i], cl_key_after(a, r->keys[i])};
		add_edge(g, out->items[i].start, 1);
		if (out->items[i].end.len)
			add_edge(g, out->items[i].end, -1);
	}
}

struct reaching {
	struct sql_key *key;
	struct sql_reach *out;
};

static struct err *
make_keys(void *arg)
{
	const struct reaching *r = arg;

	sql_key_reach(r->key, r->out);
	return NULL;
}

static struct err *
reach_request(struct reading *g, struct sql_request *r, struct sql_ranges *out)
{
	struct sql_reach reach = {.index_cond = g->index_cond};
	bool reverse = g->reverse;
	struct sql_key k;

	list_conditions(g, r);
	TRY(sql_tell_reach(g->run, g->reach.key->rel, g->conjs, g->n_conjs));
	k = bound_key(g);
	if (k.empty)
		return NULL;
	r->state = SQL_REQUEST_REFUSED;
	if (!has_rows(g, k.where))
		return NULL;
	/* Only a guard lets a cancel end a list of costly sort keys. */
	TRY(guard_run(&(struct guard){.arena = g->run->arena}, make_keys,
	    &(struct reaching){&k, &reach}));
	if (reach.points != g->reach.points ||
	    (g->sorted &&
		(!sql_key_order(&k, reach.n_pinned, &g->f->query, &reverse) ||
		    reverse != g->reverse)))
		return NULL;
	r->state = SQL_REQUEST_OPEN;
	r->exact = true;
	for (uint32_t i = 0; i < g->n_conjs; i++)
		if (i < g->fixed.n)
			g->fixed.items[i].taken &= g->conjs[i].taken;
		else
			r->exact &= g->conjs[i].taken;
	g->exact &= r->exact;
	note_ranges(g, &reach, out);
	return NULL;
}

/* Gives the scan the pieces between the edges that some range covers. */
static void
cut_pieces(struct reading *g)
{
	struct sql_reach *r = &g->reach;
	int depth = 0;

	if (g->n_edges)
		qsort(g->edges, g->n_edges, sizeof *g->edges, order_str);
	r->ranges = NEW_N(g->run->arena, struct cl_key_range, g->n_edges + 1);
	r->keys = NEW_N(g->run->arena, struct str, g->n_edges + 1);
	r->n_ranges = r->n_keys = r->n_places = 0;
	r->probe = NULL;
	for (uint32_t i = 0; i < g->n_edges; i++) {
		bool last = i + 1 == g->n_edges;
		struct cl_key_range piece = {
		    g->edges[i].key, last ? STR_NONE : g->edges[i + 1].key};

		depth += g->edges[i].opens;
		if (depth <= 0 || (!last && str_eq(piece.start, piece.end)))
			continue;
		if (r->points)
			r->keys[r->n_keys++] = piece.start;
		else if (!g->limit && r->n_ranges &&
			 str_eq(r->ranges[r->n_ranges - 1].end, piece.start))
			r->ranges[r->n_ranges - 1].end = piece.end;
		else
			r->ranges[r->n_ranges++] = piece;
	}
}

/* ---- rows ---- */

/* Sets f->no_ranges if there are more rows than separate runs would cost. */
static struct err *
read_rows(struct reading *g)
{
	struct sql_batch_fetch *f = g->f;
	struct arena *a = g->run->arena, *kept = f->owner->arena;
	struct val *vals = NEW_N(a, struct val, f->side.n + 1), *row;
	uint64_t most =
	    (uint64_t)(g->rs->n + 8) * (SQL_ROWS_PER_RUN + g->limit);
	uint32_t rows_cap = 0, keys_cap = 0;

	while (!f->no_ranges && !sql_batch_is_full(f->owner)) {
		const struct sql_row *at;

		TRY(sql_pull(g->scan, &row));
		if (!row)
			break;
		at = sql_scan_row(g->scan);
		sql_side_save(&f->side, row, vals);
		g->rows = arena_more(
		    kept, g->rows, g->n_rows, &rows_cap, sizeof *g->rows);
		g->keys = arena_more(
		    kept, g->keys, g->n_rows, &keys_cap, sizeof *g->keys);
		g->rows[g->n_rows] = sql_row_copy(kept, vals, f->side.n);
		g->keys[g->n_rows++] =
		    arena_str(kept, g->reach.index ? at->order : at->key);
		f->no_ranges = g->n_rows > most;
	}
	return NULL;
}

static uint32_t
rows_below(const struct reading *g, struct str key)
{
	uint32_t at;

	BISECT(at, g->n_rows,
	    str_cmp(g->keys[g->reverse ? g->n_rows - 1 - at : at], key) < 0);
	return at;
}

static void
serve(struct reading *g, struct sql_request *r, const struct sql_ranges *ranges)
{
	struct arena *a = g->f->owner->arena;

	r->state = SQL_REQUEST_SERVED;
	r->sorted = g->sorted;
	for (uint32_t i = 0; i < ranges->n && g->n_rows && !r->truncated; i++) {
		struct cl_key_range range =
		    ranges->items[g->reverse ? ranges->n - 1 - i : i];
		uint32_t lo = rows_below(g, range.start);
		uint32_t hi =
		    range.end.len ? rows_below(g, range.end) : g->n_rows;
		struct val **rows =
		    g->rows + (g->reverse ? g->n_rows - hi : lo);
		uint32_t n = hi - lo;

		r->truncated = g->limit && n >= g->limit;
		n = r->truncated ? g->limit : n;
		if (ranges->n == 1) {
			r->rows = rows;
			r->n = n;
		}
		for (uint32_t k = 0; ranges->n > 1 && k < n; k++)
			sql_request_add_row(a, r, rows[k]);
	}
}

static struct err *
scan_ranges(struct reading *g)
{
	struct arena *a = g->run->arena;
	struct sql_batch_fetch *f = g->f;
	struct sql_plan_node *plan;

	g->cols = NEW_N(a, struct sql_key_col, g->reach.key->n_all + 1);
	g->index_cond = NEW_N(a, struct expr *, g->n_conjs + 1);
	g->ranges = NEW_N(a, struct sql_ranges, g->rs->n);
	for (uint32_t i = 0; i < g->fixed.n; i++)
		g->fixed.items[i].taken = true;
	for (uint32_t i = 0; i < g->rs->n; i++) {
		TRY(sql_tick(g->run));
		TRY(reach_request(g, g->rs->items[i], &g->ranges[i]));
		f->owner->full |= g->n_edges > 2 * RANGES_MAX;
		if (f->owner->full)
			return NULL;
	}
	g->limit = g->sorted ? sql_fetch_limit(f, g->rs, g->exact) : 0;
	cut_pieces(g);
	TRY(sql_reach_scan_plan(g->run, &f->query, &g->reach, &g->fixed,
	    g->limit, g->reverse, &plan));
	TRY(sql_build(g->run, plan, &g->scan));
	TRY(read_rows(g));
	for (uint32_t i = 0;
	     i < g->rs->n && !f->no_ranges && !sql_batch_is_full(f->owner); i++)
		if (g->rs->items[i]->state == SQL_REQUEST_OPEN)
			serve(g, g->rs->items[i], &g->ranges[i]);
	return NULL;
}

static struct err *
plan_and_scan(struct reading *g, bool only_sorted)
{
	struct sql_path *path;
	bool found;

	TRY(sql_fetch_path(g->run, g->f, NULL, &path));
	g->fixed = path->filter;
	g->n_conjs = g->fixed.n + g->f->templates.n;
	g->conjs = NEW_N(g->run->arena, struct sql_conj, g->n_conjs + 1);
	TRY(choose_key(g, true, &found));
	if (!found && g->f->query.n_sort)
		TRY(choose_key(g, false, &found));
	return found && (g->sorted || !only_sorted) ? scan_ranges(g) : NULL;
}

struct err *
sql_fetch_by_ranges(
    struct sql_batch_fetch *f, const struct sql_requests *rs, bool only_sorted)
{
	const struct sql_rel *r = sql_fetch_table(f);
	struct reading g = {.f = f, .rs = rs, .exact = true};
	struct err *e;

	if (!r || r->partitions || r->table->open || r->mark.pos ||
	    !f->templates.n)
		return NULL;
	g.run = sql_nested_open(f->owner->x, NULL, NULL);
	e = plan_and_scan(&g, only_sorted);
	return sql_fetch_end(g.run, g.scan, e, &f->no_ranges);
}
