/* A virtual table computes its rows for each read. If nested runs read it again
 * and again, the statement keeps a copy, hashed by the column that they
 * compare.
 */
#include "sql/exec/build.h"
#include "sql/exec/join_table.h"
#include "sql/exec/nested.h"
#include "sql/plan/condition.h"
#include "sql/plan/methods.h"
#include "sql/plan/plan_int.h"
#include "sql/plan/virtual_key.h"

#define LOOKUPS_MIN     64u /* before a table with a key is copied */
#define WORK_MEM_FACTOR 8u  /* a copy may be so many times work_mem */

struct copy {
	struct sql_join_table rows; /* by the index in rel->used */
	uint32_t reads;
	bool made, too_large;
};

/* Without a value, a read takes all rows, and `column` is rel->n_used. */
struct equality {
	const struct expr *e;
	const struct val *value;
	uint32_t column; /* in rel->used */
};

struct copy_scan {
	struct sql_node node;
	/* The next row, and the last one with its key or else NULL. */
	const struct sql_join_row *at, *last;
};

/* The keys of the table, and then its first columns, tell rows apart best. */
static struct equality
best_equality(const struct sql_rel *r, const struct sql_conjs *conjs)
{
	struct equality best = {.column = r->n_used};
	uint32_t least = UINT32_MAX;

	for (uint32_t i = 0; i < 2 * conjs->n; i++) {
		const struct expr *e = conjs->items[i / 2].e, *column;

		if (e->n_args != 2 ||
		    (e->node != EX_IN && !sql_is_hashable(e)) ||
		    e->args[i % 2]->node != EX_CONST ||
		    e->args[i % 2]->u.con.null)
			continue;
		column = e->args[1 - i % 2];
		if (column->type == EX_TEXT && sql_behind_cast(column) &&
		    column->args[0]->type == EX_VARCHAR)
			column = column->args[0];
		for (uint32_t k = 0; column->node == EX_COLUMN && k < r->n_used;
		     k++) {
			uint32_t at = r->used[k];
			uint32_t rank = at < 64 && r->virtual->keys >> at & 1
					    ? at
					    : r->n_cols + at;

			if (r->cols[at].pos != column->u.col + 1 ||
			    rank > least)
				continue;
			least = rank;
			best = (struct equality){e, &e->args[i % 2]->u.con, k};
		}
	}
	return best;
}

static struct copy *
copy_of(struct sql_exec *x, const struct sql_rel *r, uint32_t column)
{
	const uintptr_t key[] = {(uintptr_t)r, column};
	struct sql_exec *top = sql_home(x, NULL);
	struct sql_states *states = sql_states_of(top);
	struct copy *c;

	if (!states->copies)
		states->copies = map_new(top->arena);
	c = map_get(states->copies, MAP_KEY(&key));
	if (!c)
		map_put(states->copies, MAP_KEY(&key),
		    c = NEW(top->arena, struct copy));
	return c;
}

static struct err *
read_rows(struct sql_exec *run, const struct sql_plan_node *plan,
    uint32_t column, struct copy *c)
{
	const struct sql_rel *r = plan->u.rel.rel;
	struct val *row = NEW_N(run->arena, struct val, plan->query->width + 1);
	struct val *vals = NEW_N(run->arena, struct val, r->n_used + 1);
	struct buf b = {.arena = run->arena};
	struct sql_hashed_key key;
	struct sql_node *scan;

	vals[r->n_used].null = true;
	TRY(sql_virtual_node(run, r, &(struct sql_conjs){0}, row, &scan));
	while (!c->too_large) {
		TRY(sql_pull(scan, &row));
		c->made = !row;
		if (c->made)
			break;
		for (uint32_t i = 0; i < r->n_used; i++)
			vals[i] = row[r->cols[r->used[i]].pos - 1];
		if (!vals[column].null)
			TRY(sql_hash_values(&b, &vals[column], 1, &key));
		sql_join_table_add(
		    &c->rows, vals[column].null ? NULL : &key, vals);
		c->too_large = arena_check(c->rows.arena) ||
			       arena_bytes(c->rows.arena) >
				   WORK_MEM_FACTOR * sql_work_mem(run->env);
	}
	return NULL;
}

/* A table is copied when it has to compute all its rows a second time, or after
 * many lookups or reads of a few schemas. The cost of a copy grows with the
 * number of tables. */
static struct err *
count_read(struct sql_exec *x, const struct sql_plan_node *plan,
    struct equality by, struct copy *c)
{
	const struct sql_rel *r = plan->u.rel.rel;
	struct sql_virtual_lookup lookup;
	struct sql_exec *run;
	struct err *e;

	if (c->made || c->too_large || ++c->reads < 2)
		return NULL;
	lookup = sql_virtual_lookup(x, r, &plan->u.rel.conjs);
	if ((by.value && lookup.keys.n &&
		c->reads <=
		    LOOKUPS_MIN + cl_kind_count(x->env->catalog, CL_TABLE)) ||
	    c->reads * sql_virtual_schema_share(x->env, &lookup.schemas) < 1)
		return NULL;
	sql_join_table_init(&c->rows,
	    arena_new(sql_home(x, NULL)->work, "table copy"), r->n_used);
	run = sql_nested_open(x, NULL, NULL);
	e = sql_nested_close(run, read_rows(run, plan, by.column, c));
	if (!c->made)
		arena_free(c->rows.arena);
	return e;
}

static struct err *
copy_next(struct sql_node *n, struct val **row)
{
	struct copy_scan *s = CONTAINER(n, struct copy_scan, node);
	const struct sql_rel *r = n->plan->u.rel.rel;

	*row = s->at ? n->plan->flat : NULL;
	if (!s->at)
		return NULL;
	for (uint32_t i = 0; i < r->n_used; i++)
		(*row)[r->cols[r->used[i]].pos - 1] = s->at->vals[i];
	s->at = s->at == s->last ? NULL
		: s->last        ? s->at->same_key
				 : s->at->next;
	return sql_tick(n->x);
}

/* A lookup would have kept rows from a condition that may fail. This returns
 * the later conditions that can do the same for a copy, or NULL. */
static struct expr *
guards_of(struct arena *a, const struct sql_plan_node *plan, struct equality by)
{
	struct expr *guards = NULL;
	bool needed = false;

	for (uint32_t i = 0; i < plan->u.rel.conjs.n; i++) {
		struct expr *e = plan->u.rel.conjs.items[i].e;

		if (e == by.e || sql_is_hint(e))
			continue;
		if (!sql_may_test_early(plan->query, e))
			needed = true;
		else if (needed)
			guards = sql_both(a, guards, e);
	}
	return guards;
}

struct err *
sql_build_virtual(
    struct sql_exec *x, const struct sql_plan_node *plan, struct sql_node **out)
{
	const struct sql_conjs *conjs = &plan->u.rel.conjs;
	const struct sql_rel *r = plan->u.rel.rel;
	const struct equality by = best_equality(r, conjs);
	struct sql_hashed_key key;
	struct copy *c = NULL;
	struct copy_scan *s;
	struct expr *guards;

	if (x->parent && !x->explain && !r->lock &&
	    !(x->env->disabled & SQL_METHOD_MATERIAL) &&
	    (by.value || !sql_virtual_lookup(x, r, conjs).keys.n)) {
		c = copy_of(x, r, by.column);
		TRY(count_read(x, plan, by, c));
	}
	if (!c || !c->made)
		return sql_virtual_node(x, r, conjs, plan->flat, out);
	s = sql_node_new(x, sizeof *s,
	    arena_printf(x->arena, "Copy Scan on %s", r->name), copy_next);
	s->node.plan = plan;
	s->at = c->rows.first;
	if (by.value) {
		TRY(sql_hash_values(
		    &(struct buf){.arena = x->arena}, by.value, 1, &key));
		s->last = sql_join_table_find(&c->rows, &key)->last;
		s->at = s->last ? s->last->same_key : NULL;
	}
	*out = &s->node;
	guards = guards_of(x->arena, plan, by);
	if (guards)
		*out = sql_build_filter(sql_filter_plan(x, plan->query, NULL,
					    guards, plan->query->width),
		    *out);
	return NULL;
}
