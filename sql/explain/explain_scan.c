/* The title and the lines of a table scan. */
#include <inttypes.h>

#include "cluster/scan_hints.h"
#include "cluster/skip.h"
#include "expr/inverted/terms.h"
#include "sql/bind/match.h"
#include "sql/explain/explain_plan.h"
#include "sql/plan/plan_tid.h"
#include "sql/plan/scan.h"
#include "sql/rewrite/leakproof.h"

/* Returns the kind of scan, and sets *index if its title names one. */
static const char *
scan_kind(struct arena *a, const struct sql_scan_spec *s, struct str *index)
{
	struct str key =
	    s->access.index ? s->access.index->name : s->rel->table->pkey_name;
	bool keyed = s->access.index || s->access.points || s->req.ordered ||
		     s->access.n_index_cond > 0;

	if (s->access.key && sql_key_is_tid(s->access.key))
		return "Tid Scan";
	if (s->req.terms && s->req.terms->op == EX_TERM_NEAREST) {
		*index = s->req.inverted->name;
		return "Index Scan";
	}
	if (s->access.inverted) {
		*index = s->access.inverted->name;
		return "Inverted Index Scan";
	}
	if (s->access.n_candidates)
		return "Bitmap Heap Scan";
	if (!keyed || !key.len)
		return "Seq Scan";
	*index = key;
	return arena_printf(a, "Index %sScan%s",
	    s->req.hints & CL_HINT_INDEX_ONLY ? "Only " : "",
	    s->req.reverse ? " Backward" : "");
}

static void
set_title(struct sql_node *n, const struct sql_scan_spec *s)
{
	struct buf b = {.arena = n->x->arena};
	const struct sql_rel *r = s->rel;
	struct str index = STR_NONE;

	buf_str(&b, str_c(scan_kind(b.arena, s, &index)));
	if (index.len) {
		buf_printf(&b, " using %.*s", STR_FMT(index));
		sql_node_field(n, "Index Name", arena_cstr(b.arena, index));
	}
	buf_printf(&b, " on %.*s", STR_FMT(r->table->name));
	if (r->aliased)
		buf_printf(&b, " %s", r->name);
	n->title = buf_cstr(&b);
	sql_explain_table(n, r->table, r->aliased ? r->name : NULL);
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

static struct expr *
index_condition(struct sql_exec *x, const struct sql_reach *r)
{
	struct expr **all = NEW_N(x->arena, struct expr *, r->n_index_cond);

	for (uint32_t i = 0; i < r->n_index_cond; i++)
		all[i] = sql_unguarded(r->index_cond[i]);
	return sql_join_and(x, all, r->n_index_cond);
}

void
sql_explain_scan(struct sql_node *n, const struct sql_scan_spec *s)
{
	const struct sql_query *q = s->node.query;
	struct sql_exec *x = n->x;

	if (s->access.empty) {
		n->title = "Result";
		sql_node_prop(n, "One-Time Filter", "false");
		return;
	}
	set_title(n, s);
	if (s->access.n_index_cond)
		sql_node_prop(n, "Index Cond",
		    sql_expr_text(
			x->arena, q, index_condition(x, &s->access), false));
	if (s->filter)
		sql_node_prop(
		    n, "Filter", sql_expr_text(x->arena, q, s->filter, false));
	if (s->access.n_candidates)
		sql_node_prop(
		    n, "Candidates From", candidate_keys(x->arena, s));
	if (s->access.n_passes)
		sql_node_prop(n, "Passes",
		    arena_printf(x->arena, "%u", s->access.n_passes + 1));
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
