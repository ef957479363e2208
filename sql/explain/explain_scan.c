/* The title and the lines of a table scan. */
#include <inttypes.h>

#include "cluster/scan_hints.h"
#include "cluster/skip.h"
#include "expr/inverted/terms.h"
#include "sql/bind/match.h"
#include "sql/explain/explain_plan.h"
#include "sql/plan/plan_tid.h"
#include "sql/plan/scan.h"

static void
set_title(struct sql_node *n, const struct sql_scan_spec *s)
{
	struct arena *a = n->x->arena;
	const struct cl_table *t = s->rel->table;
	struct str key = s->access.index ? s->access.index->name : t->pkey_name;
	bool keyed = s->access.index || s->access.points || s->req.ordered ||
		     s->access.n_index_cond > 0;
	const char *alias;

	alias = s->rel->aliased ? arena_printf(a, " %s", s->rel->name) : "";
	if (s->access.empty)
		n->title = "Result";
	else if (s->access.key && sql_key_is_tid(s->access.key))
		n->title = arena_printf(
		    a, "Tid Scan on %.*s%s", STR_FMT(t->name), alias);
	else if (s->req.terms && s->req.terms->op == EX_TERM_NEAREST)
		n->title = arena_printf(a, "Index Scan using %.*s on %.*s%s",
		    STR_FMT(s->req.inverted->name), STR_FMT(t->name), alias);
	else if (s->access.inverted)
		n->title = arena_printf(a,
		    "Inverted Index Scan using %.*s on %.*s%s",
		    STR_FMT(s->access.inverted->name), STR_FMT(t->name), alias);
	else if (s->access.n_candidates)
		n->title = arena_printf(
		    a, "Bitmap Heap Scan on %.*s%s", STR_FMT(t->name), alias);
	else if (keyed && key.len)
		n->title =
		    arena_printf(a, "Index %sScan %susing %.*s on %.*s%s",
			s->req.hints & CL_HINT_INDEX_ONLY ? "Only " : "",
			s->req.reverse ? "Backward " : "", STR_FMT(key),
			STR_FMT(t->name), alias);
	else
		n->title = arena_printf(
		    a, "Seq Scan on %.*s%s", STR_FMT(t->name), alias);
}

static const char *
candidate_keys(struct arena *a, const struct sql_scan_spec *s)
{
	const struct cl_index_range *r = s->access.candidates;
	struct buf b;

	buf_init(&b, a);
	for (uint32_t i = 0; i < s->access.n_candidates; i++) {
		const struct cl_index *index =
		    cl_catalog_index(s->node.x->env->catalog, r[i].index);

		if (i && r[i].index == r[i - 1].index)
			continue;
		if (i)
			buf_str(&b, s->req.hints & CL_HINT_INTERSECT
					? STR(" AND ")
					: STR(", "));
		buf_str(&b, index ? index->name : s->rel->table->pkey_name);
	}
	if (s->req.hints & CL_HINT_SKIP_FIRST)
		buf_str(&b, STR(" (skipping its first column)"));
	return buf_cstr(&b);
}

static const char *
program_text(struct arena *a, const struct ex_program *p)
{
	if (p->kind == EX_PROGRAM_TOP)
		return arena_printf(a, "top %u%s%s", p->limit,
		    p->n_group_keys ? " of each group" : "",
		    p->ties ? ", with ties" : "");
	if (p->kind == EX_PROGRAM_ROWS && p->outlet)
		return "rows to repartition";
	if (p->kind == EX_PROGRAM_ROWS)
		return p->join.table || p->n_sides ? "join" : "distances";
	return p->join.table || p->n_sides ? "join, partial aggregates"
					   : "partial aggregates";
}

static const char *
search_path(const struct sql_scan_spec *s)
{
	const struct ex_program *p = s->req.program;

	if (p && p->kind == EX_PROGRAM_TOP)
		return "sharded top-k";
	if (s->counted || (p && p->kind != EX_PROGRAM_ROWS))
		return "sharded aggregation";
	return sql_scan_gathers_search(s) ? "row gather (distribute_by table)"
					  : "row gather";
}

/* Shows what a query costs the cluster, whatever its size. */
static void
explain_places(struct sql_node *node, const struct sql_scan_spec *s)
{
	struct arena *a = node->x->arena;
	const struct sql_reach *r = &s->access;
	uint32_t n = r->n_places || !r->points ? r->n_places : r->n_keys;
	const char *then = "";

	if (r->probe) {
		n = r->probe->n_values;
		sql_node_prop(node, "Probe",
		    arena_printf(a, "%u value%s", n, n > 1 ? "s" : ""));
	}
	if (!node->x->plan->verbose)
		return;
	if (r->probe && !s->counted)
		then = n > 1 ? ", then those of the rows that they name"
			     : ", then those of the rows that it names";
	sql_node_prop(node, "Asked",
	    n ? arena_printf(a, "%u place%s%s", n, n > 1 ? "s" : "", then)
	      : "all places");
}

static void
explain_skip(struct sql_node *n, const struct sql_scan_spec *s)
{
	struct cl_skip skip = cl_skip_unpack(s->req.skip);
	struct buf b = {.arena = n->x->arena};

	buf_printf(&b, "first %" PRIu64 "%s of each", skip.rows,
	    skip.tie_columns ? " with ties" : "");
	for (uint32_t i = 0; i < skip.columns; i++)
		buf_printf(&b, "%s %s", i ? "," : "",
		    sql_expr_text(
			b.arena, s->node.query, s->skipped[i], false));
	sql_node_prop(n, "Skip Scan", buf_cstr(&b));
}

void
sql_explain_scan(struct sql_node *n, const struct sql_scan_spec *s)
{
	const struct sql_query *q = s->node.query;
	struct sql_exec *x = n->x;

	set_title(n, s);
	if (s->access.empty) {
		sql_node_prop(n, "One-Time Filter", "false");
		return;
	}
	if (s->access.n_index_cond)
		sql_node_prop(n, "Index Cond",
		    sql_expr_text(x->arena, q,
			sql_join_and(
			    x, s->access.index_cond, s->access.n_index_cond),
			false));
	if (s->filter)
		sql_node_prop(
		    n, "Filter", sql_expr_text(x->arena, q, s->filter, false));
	if (s->access.n_candidates)
		sql_node_prop(
		    n, "Candidates From", candidate_keys(x->arena, s));
	if (sql_has_search(s->filter))
		sql_node_prop(n, "Search Path", search_path(s));
	if (s->req.program)
		sql_node_prop(n, "Computed At Nodes",
		    program_text(x->arena, s->req.program));
	explain_places(n, s);
	if (s->skipped && s->req.skip)
		explain_skip(n, s);
	if (s->offset)
		sql_node_prop(n, "Rows Skipped By Key",
		    arena_printf(x->arena, "%" PRIu64, s->offset));
}
