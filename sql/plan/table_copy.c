/* Copies of tables that nested runs read again and again.
 *
 * Each read in a correlated subquery costs a round trip. Once the reads of one
 * relation have cost more than reading all of it, the statement reads all of it
 * and answers the remaining runs from memory, through hash indexes that it
 * builds for the columns that they compare. */
#include "sql/exec/nested.h"
#include "sql/exec/spill/temp.h"
#include "sql/plan/estimate.h"
#include "sql/plan/path.h"
#include "sql/plan/virtual_key.h"

#define READS_MIN       16u /* before a copy is considered */
#define LOOKUPS_MIN     64u /* the same for lookups in a virtual table */
#define WORK_MEM_FACTOR 8u  /* a copy may be so many times work_mem */
#define INDEXES_MAX     4u
#define MATCHES_MAX     1000.0 /* per read; beyond, an index at the nodes wins */

struct copied_row {
	struct copied_row *next;
	struct val *vals; /* by the index in rel->used */
};

struct row_list {
	struct copied_row *first, *last;
};

struct copy_index {
	uint32_t col;     /* in rel->used */
	struct map *rows; /* key -> struct row_list */
};

struct table_copy {
	struct arena *arena; /* NULL: there is no copy */
	uint32_t reads;
	double spent;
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

static struct err *
read_rows(struct table_copy *c, const struct sql_rel *r, struct sql_node *scan)
{
	size_t most = WORK_MEM_FACTOR * sql_temp_work_mem(sql_temp_of(scan->x));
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
	struct sql_exec *top = sql_home(p->x, NULL);
	struct sql_exec *run = sql_nested_open(p->x, NULL, NULL);
	struct val *flat = NEW_N(run->arena, struct val, p->q->width + 1);
	struct sql_conjs none = {0};
	struct sql_node *scan;
	struct err *e = NULL;

	c->arena = arena_new(top->work, "table copy");
	c->impossible =
	    (r->virtual
		    ? sql_virtual_node(run, r, &none, flat, &scan)
		    : sql_scan_node(run, p->q, r, &none, flat, &scan)) != NULL;
	if (!c->impossible)
		e = read_rows(c, r, scan);
	if (e || c->impossible) {
		arena_free(c->arena);
		*c = (struct table_copy){.impossible = true};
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
};

static struct err *
copy_next(struct sql_node *n, struct val **row)
{
	struct copy_scan *s = (struct copy_scan *)(void *)n;
	const struct sql_rel *r = s->rel;

	*row = s->at ? s->flat : NULL;
	if (!s->at)
		return NULL;
	for (uint32_t i = 0; i < r->n_used; i++)
		s->flat[r->cols[r->used[i]].pos - 1] = s->at->vals[i];
	s->at = s->at->next;
	return sql_tick(n->x);
}

/* Returns the index in r->used of the column that e equates with one constant,
 * and that constant in the column's type; n_used if e is no such condition. */
static uint32_t
equated_column(const struct sql_rel *r, const struct expr *e, struct val *value)
{
	const struct expr *column;
	uint32_t at, i = 0;

	if (e->n_args != 2 || (e->node != EX_IN && !sql_is_hashable(e)))
		return r->n_used;
	at = e->node == EX_CALL && e->args[0]->node == EX_CONST;
	column = e->args[at];
	if (column->node == EX_TYPMOD && column->typmod < 0 &&
	    column->args[0]->type == EX_VARCHAR && column->type == EX_TEXT)
		column = column->args[0];
	if (column->node != EX_COLUMN || e->args[!at]->node != EX_CONST)
		return r->n_used;
	*value = e->args[!at]->u.con;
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

/* Finds the rows of the most selective equality; all rows if there is none. */
static void
find_rows(const struct sql_planning *p, const struct sql_rel *r,
    const struct sql_conjs *conjs, struct table_copy *c,
    const struct copied_row **out)
{
	const struct map *index = NULL;
	const struct row_list *list;
	uint32_t col = r->n_used;
	struct val value, v;
	double least = 2;
	struct buf key;

	for (uint32_t i = 0; i < conjs->n; i++) {
		uint32_t k = equated_column(r, conjs->items[i].e, &v);
		double share =
		    k < r->n_used
			? share_of_rows(p, r, conjs->items[i].e, r->used[k])
			: 2;

		if (share >= least)
			continue;
		least = share;
		col = k;
		value = v;
	}
	if (col < r->n_used)
		index = index_on(c, col);
	*out = c->all.first;
	if (!index)
		return;
	buf_init(&key, p->x->arena);
	ex_key_put(&key, CL_TAG_NONE, CL_KEY_ASC, value);
	list = value.null ? NULL : map_get(index, buf_view(&key));
	*out = list ? list->first : NULL;
}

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
	struct val v;

	for (uint32_t i = 0; i < conjs->n; i++)
		if (equated_column(r, conjs->items[i].e, &v) < r->n_used)
			return true;
	return false;
}

/* Whether this read of a stored table should go to its copy. */
static bool
copy_pays(const struct sql_planning *p, const struct sql_rel *r,
    const struct sql_conjs *conjs, struct table_copy *c)
{
	struct sql_estimate read, whole;

	sql_estimate_scan(p->x, p->q, r, conjs->items, conjs->n, &read);
	if (read.access == SQL_ACCESS_NONE ||
	    (read.table_rows > MATCHES_MAX && read.access != SQL_ACCESS_FULL &&
		(read.rows > MATCHES_MAX || !has_equality(r, conjs))))
		return false;
	if (c->arena)
		return true;
	sql_estimate_scan(p->x, p->q, r, NULL, 0, &whole);
	c->spent += read.cost;
	return c->spent >= whole.cost;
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
	struct copy_scan *s;

	*out = NULL;
	if (!x->parent || x->explain || r->lock || (r->table && r->table->open))
		return NULL;
	c = state_of(x, r);
	c->reads++;
	if (c->impossible ||
	    !(r->virtual ? virtual_copy_pays(x, r, conjs, c)
			 : c->reads > READS_MIN && copy_pays(p, r, conjs, c)))
		return NULL;
	if (!c->arena)
		TRY(make_copy(p, r, c));
	if (c->impossible)
		return NULL;
	s = sql_node_new(x, sizeof *s, "Copy Scan", copy_next);
	if (x->plan->explain)
		s->node.title =
		    arena_printf(x->arena, "Copy Scan on %s", r->name);
	s->rel = r;
	s->flat = p->flat;
	find_rows(p, r, conjs, c, &s->at);
	*out = &s->node;
	return NULL;
}
