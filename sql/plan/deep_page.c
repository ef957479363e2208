/* A page at a large OFFSET of an order that no key has. The sort gets only the
 * columns that it needs, and the page's rows are then read by key. */
#include "sql/plan/estimate.h"
#include "sql/plan/goal.h"
#include "sql/plan/scan.h"

/* The plan must save so many bytes of each row, and fetch only few of them. */
#define SAVED_BYTES_MIN 32u
#define FETCHED_SHARE   10u

bool
sql_conditions_read(const struct sql_conjs *conjs, uint32_t position)
{
	for (uint32_t i = 0; i < conjs->n; i++)
		if (sql_expr_reads(conjs->items[i].e, position))
			return true;
	return false;
}

struct sql_rel *
sql_narrowed_rel(struct sql_exec *x, const struct sql_path *table,
    const struct sql_term *terms, uint32_t n)
{
	const struct sql_rel *wide = table->rel;
	struct sql_rel *r = arena_dup(x->arena, wide, sizeof *r);

	r->used = NEW_N(x->arena, uint32_t, wide->n_used + 1);
	r->cols = arena_dup(x->arena, r->cols, r->n_cols * sizeof *r->cols);
	r->n_used = 0;
	for (uint32_t i = 0; i < wide->n_used; i++) {
		uint32_t position = r->cols[wide->used[i]].pos - 1;
		bool read = sql_conditions_read(&table->filter, position);

		for (uint32_t k = 0; k < n && !read; k++)
			read = sql_expr_reads(terms[k].e, position);
		if (read)
			r->used[r->n_used++] = wide->used[i];
		else
			r->cols[wide->used[i]].pos = 0;
	}
	return r;
}

/* Returns the terms and the primary key of each row of the page. */
static struct sql_plan_node *
page_keys(struct sql_plan_node *scan, const struct sql_query *q,
    const struct sql_goal *g)
{
	struct sql_exec *x = scan->x;
	struct expr **es = NEW_N(x->arena, struct expr *, g->n_terms);
	struct sql_sort_key *keys =
	    NEW_N(x->arena, struct sql_sort_key, g->n_terms);
	uint64_t count = g->first - g->offset;
	struct sql_plan_node *n;

	for (uint32_t i = 0; i < g->n_terms; i++) {
		es[i] = sql_fold(x, g->terms[i].e);
		keys[i] = (struct sql_sort_key){.out = i,
		    .desc = g->terms[i].desc,
		    .nulls_first = g->terms[i].nulls_first};
	}
	n = SQL_PLAN(x, KEYED, .left = scan, .width = q->width,
	    .u.select = {.es = es, .n = g->n_terms});
	n = sql_sort_plan(x, n, g->n_terms + 1, keys, g->n_terms, g->first);
	sql_note_sort(n, q, es);
	return sql_limit_plan(x, n, g->offset, count, NULL, 0);
}

struct err *
sql_try_deep_page(struct sql_exec *x, const struct sql_query *q,
    const struct sql_goal *g, struct sql_input *in)
{
	const struct sql_rel *r = q->rels[0];
	struct sql_path *table;
	struct sql_planning p;
	struct sql_part part;
	struct sql_plan_node *scan;

	if (g->offset < SQL_OFFSET_BY_KEYS_MIN || g->first <= g->offset ||
	    g->ties || g->first - g->offset > g->offset / FETCHED_SHARE ||
	    r->partitions || r->table->open || !r->n_used ||
	    !sql_may_pass_offset(x, r->table))
		return NULL;
	sql_begin_from(x, q, &p, &part);
	TRY(sql_best_path(&p, &part, &table));
	table->rel = sql_narrowed_rel(x, table, g->terms, g->n_terms);
	if (sql_row_width(x, r) <
	    sql_row_width(x, table->rel) + SAVED_BYTES_MIN)
		return NULL;
	TRY(sql_goal_scan(
	    &p, table, sql_sorted_query(&p, table->rel, NULL, 0, 0), &scan));
	if (!sql_is_scan_plan(scan))
		return NULL;
	sql_push_first_rows(scan, q, g);
	*in = (struct sql_input){
	    .node = SQL_PLAN(x, LATE_FETCH, .left = page_keys(scan, q, g),
		.width = g->n_terms + 1, .flat = p.flat, .u.rel.rel = r),
	    .terms = g->terms,
	    .n_sorted = g->n_terms,
	    .offset_done = true};
	return NULL;
}
