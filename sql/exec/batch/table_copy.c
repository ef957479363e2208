/* Copies of tables that nested runs read again and again.
 *
 * Each read in a recursion, or in a subquery that is not batched, costs a round
 * trip. Once a copy would have saved more than it costs, the statement makes it
 * and answers the remaining runs from memory, through hash indexes that it
 * builds for the columns that they compare. */
#include "sql/exec/batch/prefetch.h"
#include "sql/exec/batch/read_ahead.h"
#include "sql/exec/build.h"
#include "sql/exec/nested.h"
#include "sql/exec/spill/temp.h"
#include "sql/plan/estimate.h"
#include "sql/plan/methods.h"
#include "sql/plan/path.h"
#include "sql/plan/scan.h"
#include "sql/plan/virtual_key.h"

#define READS_MIN       2u  /* before a copy is considered */
#define BATCHES_MIN     16u /* the same for the batches of a join */
#define LOOKUPS_MIN     64u /* the same for lookups in a virtual table */
#define WORK_MEM_FACTOR 8u  /* a copy may be so many times work_mem */
#define INDEXES_MAX     4u
#define COST_COPIED_ROW SQL_COST_ROW_SENT /* keeping and indexing it */
#define COST_TESTED_ROW (0.25 * SQL_COST_ROW_SENT)

struct copied_row {
	struct copied_row *next;
	struct val *vals; /* by the index in rel->used */
};

struct row_list {
	struct copied_row *first, *last;
	uint32_t read; /* the last one that has listed it */
};

struct copy_index {
	uint32_t col;     /* in rel->used */
	struct map *rows; /* key -> struct row_list */
};

struct table_copy {
	struct arena *arena; /* NULL: there is no copy */
	uint32_t reads;
	double saved; /* by a copy, in the reads so far */
	bool impossible;
	struct row_list all;
	struct copy_index indexes[INDEXES_MAX];
	uint32_t n_indexes;
};

static void
append(struct arena *a, struct row_list *list, struct val *vals)
{
	struct copied_row *row = NEW(a, struct copied_row);

	row->vals = vals;
	*(list->last ? &list->last->next : &list->first) = row;
	list->last = row;
}

/* ---- making the copy ---- */

static size_t
bytes_max(struct sql_exec *x)
{
	return WORK_MEM_FACTOR * sql_temp_work_mem(sql_temp_of(x));
}

static struct err *
read_rows(struct table_copy *c, const struct sql_rel *r, struct sql_node *scan,
    size_t most)
{
	struct val *row, *vals;

	for (;;) {
		TRY(sql_pull(scan, &row));
		if (!row)
			return NULL;
		vals = NEW_N(c->arena, struct val, r->n_used + 1);
		for (uint32_t i = 0; i < r->n_used; i++)
			vals[i] = val_copy(
			    c->arena, row[r->cols[r->used[i]].pos - 1]);
		append(c->arena, &c->all, vals);
		c->impossible = arena_bytes(c->arena) > most ||
				arena_check(c->arena) != NULL;
		if (c->impossible)
			return NULL;
	}
}

/* A source that refuses the whole table, as BEGIN ATOMIC PARTITION does, or a
 * table that is too large, leaves the runs to their own reads. */
static struct err *
make_copy(const struct sql_planning *p, struct sql_rel *r, struct table_copy *c)
{
	struct sql_conjs none = {0};
	struct sql_exec *top = sql_home(p->x, NULL);
	struct sql_exec *run = sql_nested_open(p->x, NULL, NULL);
	struct val *flat = NEW_N(run->arena, struct val, p->q->width + 1);
	struct sql_plan_node *plan;
	struct sql_node *scan = NULL;
	struct err *e = NULL;

	c->arena = arena_new(top->work, "table copy");
	c->impossible = r->virtual
			    ? sql_virtual_node(run, r, &none, flat, &scan) !=
				  NULL
			    : sql_scan_plan(run, p->q, r, &none, flat, &plan) ||
				  sql_build(run, plan, &scan);
	if (!c->impossible)
		e = read_rows(c, r, scan, bytes_max(p->x));
	if (e || c->impossible) {
		arena_free(c->arena);
		c->arena = NULL;
		c->impossible = true;
	}
	return sql_nested_close(run, e);
}

static const struct map *
index_on(struct table_copy *c, uint32_t col)
{
	struct copy_index *index = c->indexes;
	struct buf key;

	while (index < c->indexes + c->n_indexes && index->col != col)
		index++;
	if (index < c->indexes + c->n_indexes)
		return index->rows;
	if (c->n_indexes == INDEXES_MAX)
		return NULL;
	c->n_indexes++;
	*index = (struct copy_index){col, map_new(c->arena)};
	buf_init(&key, c->arena);
	for (const struct copied_row *row = c->all.first; row;
	     row = row->next) {
		struct row_list *list;

		key.len = 0;
		ex_key_put(&key, CL_TAG_NONE, CL_KEY_ASC, row->vals[col]);
		list = map_get(index->rows, buf_view(&key));
		if (!list)
			map_put(index->rows, buf_view(&key),
			    list = NEW(c->arena, struct row_list));
		append(c->arena, list, row->vals);
	}
	return index->rows;
}

/* ---- reading it ---- */

struct copy_scan {
	struct sql_node node;
	const struct sql_rel *rel;
	struct val *flat;
	const struct copied_row *at;
	/* The lists of further values, each of which is read once. */
	const struct row_list **lists;
	uint32_t n_lists;
};

static struct err *
copy_next(struct sql_node *n, struct val **row)
{
	struct copy_scan *s = (struct copy_scan *)(void *)n;
	const struct sql_rel *r = s->rel;

	if (!s->at && s->n_lists) {
		s->at = (*s->lists++)->first;
		s->n_lists--;
	}
	*row = s->at ? s->flat : NULL;
	if (!s->at)
		return NULL;
	for (uint32_t i = 0; i < r->n_used; i++)
		s->flat[r->cols[r->used[i]].pos - 1] = s->at->vals[i];
	s->at = s->at->next;
	return sql_tick(n->x);
}

/* Returns the index in r->used of the column that e equates with constants;
 * n_used if e is no such condition. */
static uint32_t
equated_column(const struct sql_rel *r, const struct expr *e)
{
	const struct expr *column;
	uint32_t at, i = 0;

	if (e->node != EX_IN && !sql_is_hashable(e))
		return r->n_used;
	at = e->node == EX_CALL && e->args[0]->node == EX_CONST;
	column = e->args[at];
	if (column->node == EX_TYPMOD && column->typmod < 0 &&
	    column->args[0]->type == EX_VARCHAR && column->type == EX_TEXT)
		column = column->args[0];
	if (column->node != EX_COLUMN || (r->virtual && e->n_args != 2))
		return r->n_used;
	for (uint32_t k = 0; k < e->n_args; k++)
		if (k != at && e->args[k]->node != EX_CONST)
			return r->n_used;
	while (i < r->n_used && r->cols[r->used[i]].pos != column->u.col + 1)
		i++;
	return i;
}

/* The keys of a virtual table, and then its first columns, tell rows apart
 * best.
 */
static double
share_of_rows(const struct sql_planning *p, const struct sql_rel *r,
    struct expr *e, uint32_t column)
{
	if (!r->virtual)
		return sql_selectivity(p->x, r, e);
	if (column < 64 && r->virtual->keys >> column & 1)
		return column / (2.0 * r->n_cols);
	return 0.5 + column / (2.0 * r->n_cols);
}

/* Returns the most selective equality, or NULL, and its share of the rows. */
static const struct expr *
best_equality(const struct sql_planning *p, const struct sql_rel *r,
    const struct sql_conjs *conjs, double *least)
{
	const struct expr *best = NULL;

	*least = 1;
	for (uint32_t i = 0; i < conjs->n; i++) {
		struct expr *e = conjs->items[i].e;
		uint32_t k = equated_column(r, e);
		double share =
		    k < r->n_used ? share_of_rows(p, r, e, r->used[k]) : 2;

		if (share > *least)
			continue;
		*least = share;
		best = e;
	}
	return best;
}

/* Finds the rows of such an equality; all rows if e is NULL. */
static void
find_rows(const struct sql_planning *p, const struct sql_rel *r,
    const struct expr *e, struct table_copy *c, struct copy_scan *s)
{
	const struct map *index = e ? index_on(c, equated_column(r, e)) : NULL;
	struct buf key;

	if (!index) {
		s->at = c->all.first;
		return;
	}
	s->lists = NEW_N(p->x->arena, const struct row_list *, e->n_args);
	buf_init(&key, p->x->arena);
	for (uint32_t i = 0; i < e->n_args; i++) {
		struct row_list *list;

		if (e->args[i]->node != EX_CONST || e->args[i]->u.con.null)
			continue;
		key.len = 0;
		ex_key_put(&key, CL_TAG_NONE, CL_KEY_ASC, e->args[i]->u.con);
		list = map_get(index, buf_view(&key));
		if (!list || list->read == c->reads)
			continue;
		list->read = c->reads;
		s->lists[s->n_lists++] = list;
	}
}

/* The bounds of a key would have kept rows from a condition that may fail. This
 * returns the later conditions that can do the same for a copy, or NULL. */
static struct expr *
guards_of(const struct sql_planning *p, const struct sql_conjs *conjs,
    const struct expr *equality)
{
	struct expr *guards = NULL;
	bool needed = false;

	for (uint32_t i = 0; i < conjs->n; i++) {
		struct expr *e = conjs->items[i].e;

		if (e == equality || sql_is_hint(e))
			continue;
		if (!sql_may_test_early(p->q, e))
			needed = true;
		else if (needed)
			guards = sql_both(p->x->arena, guards, e);
	}
	return guards;
}

static struct sql_node *
copy_scan_node(const struct sql_planning *p, const struct sql_rel *r,
    const struct sql_conjs *conjs, const struct expr *equality,
    struct table_copy *c)
{
	struct expr *guards = guards_of(p, conjs, equality);
	struct copy_scan *s =
	    sql_node_new(p->x, sizeof *s, "Copy Scan", copy_next);

	if (p->x->plan->explain)
		s->node.title =
		    arena_printf(p->x->arena, "Copy Scan on %s", r->name);
	s->rel = r;
	s->flat = p->flat;
	find_rows(p, r, equality, c, s);
	return guards ? sql_build_filter(sql_filter_plan(p->x, p->q, NULL,
					     guards, p->q->width),
			    &s->node)
		      : &s->node;
}

/* ---- the choice ---- */

static struct table_copy *
state_of(struct sql_exec *x, const struct sql_rel *r)
{
	struct sql_exec *top = sql_home(x, NULL);
	struct sql_states *states = sql_states_of(top);
	struct table_copy *c;

	if (!states->copies)
		states->copies = map_new(top->arena);
	c = map_get(states->copies, MAP_KEY(&r));
	if (!c)
		map_put(states->copies, MAP_KEY(&r),
		    c = NEW(top->arena, struct table_copy));
	return c;
}

static bool
has_equality(const struct sql_rel *r, const struct sql_conjs *conjs)
{
	for (uint32_t i = 0; i < conjs->n; i++)
		if (equated_column(r, conjs->items[i].e) < r->n_used)
			return true;
	return false;
}

/* Under a LIMIT the nodes may stop at the first row, of a range or of a key
 * that has the order. */
static double
cost_of_read(const struct sql_planning *p, const struct sql_rel *r,
    const struct sql_conjs *conjs, const struct sql_estimate *all)
{
	const struct sql_query *q = p->q;
	struct sql_estimate first;

	if (q->limit && all->access != SQL_ACCESS_FULL)
		return sql_round_trip_cost(p->x, r->table);
	if (q->limit && q->n_sort && q->n_rels == 1 &&
	    sql_select_is_projection(q) &&
	    sql_estimate_ordered(
		p->x, q, r, conjs->items, conjs->n, 1, &first) &&
	    first.cost < all->cost)
		return first.cost;
	return all->cost;
}

/* Whether this read of a stored table should go to its copy. */
static bool
copy_pays(const struct sql_planning *p, const struct sql_rel *r,
    const struct sql_conjs *conjs, struct table_copy *c)
{
	const struct sql_query *q = p->q;
	struct sql_estimate read, whole;
	double share, saving;
	size_t row_bytes;

	if (c->reads <= (sql_repeated_by(p->x) ? READS_MIN : BATCHES_MIN) ||
	    (!c->arena && sql_read_ahead_serves(p->x, r->table)))
		return false;
	best_equality(p, r, conjs, &share);
	saving = -COST_TESTED_ROW * share * sql_table_rows(p->x, r->table);
	if (c->arena && sql_round_trip_cost(p->x, r->table) + saving > 0)
		return true;
	sql_estimate_scan(p->x, q, r, conjs->items, conjs->n, &read);
	saving += cost_of_read(p, r, conjs, &read);
	if (read.access == SQL_ACCESS_NONE || saving <= 0 || c->arena)
		return c->arena && saving > 0;
	row_bytes =
	    (r->n_used + 2) * sizeof(struct val) + sql_row_width(p->x, r);
	c->impossible =
	    read.table_rows * (double)row_bytes > (double)bytes_max(p->x);
	sql_estimate_scan(p->x, q, r, NULL, 0, &whole);
	c->saved += saving;
	return !c->impossible &&
	       c->saved >= whole.cost + COST_COPIED_ROW * whole.rows;
}

/* A virtual table is copied when it has to make all its rows a second time, or
 * after many lookups, unless the copy has no index for them. The cost of a copy
 * grows with the number of tables. */
static bool
virtual_copy_pays(struct sql_exec *x, const struct sql_rel *r,
    const struct sql_conjs *conjs, const struct table_copy *c)
{
	if (!sql_virtual_lookup(x, r, conjs).n)
		return c->reads > 1;
	return c->reads >
		   LOOKUPS_MIN + cl_kind_count(x->env->catalog, CL_TABLE) &&
	       has_equality(r, conjs);
}

struct err *
sql_copy_node(const struct sql_planning *p, struct sql_rel *r,
    const struct sql_conjs *conjs, struct sql_node **out)
{
	struct sql_exec *x = p->x;
	struct table_copy *c;
	double share;

	*out = NULL;
	if (!x->parent || x->explain ||
	    x->env->disabled & SQL_METHOD_MATERIAL || r->lock ||
	    (r->table && r->table->open))
		return NULL;
	c = state_of(x, r);
	c->reads++;
	if (c->impossible || !(r->virtual ? virtual_copy_pays(x, r, conjs, c)
					  : copy_pays(p, r, conjs, c)))
		return NULL;
	if (!c->arena)
		TRY(make_copy(p, r, c));
	if (!c->impossible)
		*out = copy_scan_node(
		    p, r, conjs, best_equality(p, r, conjs, &share), c);
	return NULL;
}
