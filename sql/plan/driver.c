/* Chooses the driving relation of a join whose reader stops early. */
#include "sql/plan/driver.h"

/* Without ORDER BY, so many tables are tried as the first under a LIMIT. */
#define DRIVERS_MAX 4u

/* Whether the query ends after a known number of joined rows. */
static bool
is_limited(const struct sql_planning *p, double *wanted)
{
	const struct sql_query *q = p->q;
	struct expr *const counts[2] = {q->limit, q->offset};

	if (q->n_rels < 2 || !q->limit || q->distinct ||
	    !sql_select_is_projection(q))
		return false;
	*wanted = 0;
	for (int i = 0; i < 2 && counts[i]; i++) {
		const struct expr *e = sql_fold(p->x, counts[i]);

		if (e->node != EX_CONST || e->u.con.null)
			return false;
		*wanted += (double)e->u.con.u.i;
	}
	return true;
}

/* Sets *out to the cheapest path that streams a table and stops early, if it is
 * cheaper than `best`. All sort keys must be about that table. */
static struct err *
early_path(const struct sql_planning *p, const struct sql_part *part,
    const struct sql_path *best, struct sql_path **out)
{
	const struct sql_query *q = p->q;
	uint64_t sorted = 0;
	double wanted;

	*out = NULL;
	if (!is_limited(p, &wanted))
		return NULL;
	for (uint32_t i = 0; i < q->n_sort; i++)
		sorted |= sql_rels_of(q, q->outs[q->sort[i].out].expr);
	for (uint32_t i = 0; i < q->n_rels; i++) {
		const struct sql_rel *r = q->rels[i];
		struct sql_path *path;

		if (r->kind != SQL_REL_TABLE || r->mark.pos ||
		    (q->n_sort ? sorted != (uint64_t)1 << i : i >= DRIVERS_MAX))
			continue;
		TRY(sql_ordered_path(p, part, r, wanted, best, &path));
		if (path && (!*out || path->cost < (*out)->cost))
			*out = path;
	}
	return NULL;
}

struct err *
sql_choose_driver(const struct sql_planning *p, const struct sql_part *part,
    struct sql_path **path, struct sql_driver *out)
{
	struct sql_exec *x = p->x;
	struct sql_path *ordered, *first;
	struct sql_query *alone;
	struct sql_conjs conjs = {0};
	struct sql_node *scan;

	TRY(early_path(p, part, *path, &ordered));
	if (!ordered)
		return NULL;
	for (first = ordered; first->outer;)
		first = first->outer;
	/* The choice of an index weighs ORDER BY in a query of one table. */
	alone = arena_dup(x->arena, p->q, sizeof *alone);
	alone->rels = &first->rel;
	alone->n_rels = 1;
	for (uint32_t i = 0; i < first->filter.n; i++)
		sql_conjs_add(x, &conjs, first->filter.items[i]);
	for (uint32_t i = 0; i < conjs.n; i++)
		conjs.items[i].rels = conjs.items[i].rels != 0;
	TRY(sql_scan_node(x, alone, first->rel, &conjs, p->flat, &scan));
	if (!sql_is_scan(scan) ||
	    (alone->n_sort && !sql_scan_order(scan, alone)))
		return NULL;
	sql_scan_expect_few(scan);
	out->path = first;
	out->node = scan;
	*path = ordered;
	return NULL;
}
