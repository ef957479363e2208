/* Rows of a table: by keys, or by one or more ranges of keys. */
#include <stdlib.h>

#include "base/guard_copy.h"
#include "base/map.h"
#include "base/mutate.h"
#include "cluster/scan_hints.h"
#include "cluster/skip.h"
#include "expr/table.h"
#include "sql/access/usage.h"
#include "sql/bind/match.h"
#include "sql/bind/modify/carried.h"
#include "sql/exec/batch/lookahead.h"
#include "sql/exec/modify/modify.h"
#include "sql/exec/ordered.h"
#include "sql/exec/partition/append.h"
#include "sql/exec/pushdown.h"
#include "sql/plan/condition.h"
#include "sql/plan/fallible.h"
#include "sql/plan/plan_int.h"
#include "sql/plan/plan_tid.h"
#include "sql/plan/point.h"
#include "sql/plan/session_use.h"
#include "sql/plan/step_cost.h"
#include "sql/plan/time_zone.h"
#include "sql/plan/timing.h"
#include "sql/rewrite/value_types.h"

/* Keys per call of the source: one batch of a lookup join. */
#define POINTS_BATCH 1024u

struct scan {
	struct sql_node node;
	const struct sql_rel *rel;
	struct sql_scan_req req;
	struct sql_reach access;
	struct expr *residual; /* what the source does not test; or NULL */
	struct val *flat;      /* the base row */
	uint32_t width;
	uint32_t *pos;      /* of each column asked for */
	bool identity;      /* they are the base row, in order */
	uint32_t next;      /* key or range */
	uint64_t offset;    /* rows that are still to be omitted */
	uint64_t uncounted; /* rows of `open`, for sql_count_rows */
	struct sql_scan *open;
	struct sql_scan_ahead *ahead; /* for subqueries in `residual` */
	struct expr
	    *whole; /* all conditions, if rows are looked for by entries */
	bool probed;
	struct map *seen; /* primary keys, if a row may come twice; or NULL */
	struct sql_prop *probing; /* EXPLAIN: for how many values */
	struct sql_prop *asked;   /* EXPLAIN VERBOSE: how many places */
	struct sql_prop *pushed;  /* EXPLAIN: what the nodes compute */
	struct sql_prop *search;  /* EXPLAIN: where a search ends */
	/* a batch of points */
	struct sql_row *rows;
	bool *found;
	uint32_t n_rows, at;
	struct sql_row cur;
	/* Of a Tid Scan: where ctid is among the columns, from 1, and
	 * `residual` for a row that has the ctid that it was looked up by. */
	uint32_t ctid;
	struct expr *besides_tid;
};

static struct err *scan_next(struct sql_node *n, struct val **row);

static struct scan *
scan_of(const struct sql_node *n)
{
	ASSERT(sql_is_scan(n));
	return (struct scan *)(uintptr_t)n;
}

bool
sql_is_scan(const struct sql_node *n)
{
	return n->next == scan_next;
}

const struct sql_row *
sql_scan_row(const struct sql_node *n)
{
	return sql_is_scan(n) ? &scan_of(n)->cur : sql_append_row(n);
}

struct val *
sql_scan_stored(const struct sql_node *n, struct arena *a)
{
	const struct scan *s = scan_of(n);
	struct val *row = NEW_N(a, struct val, s->width + 1);

	/* In place, which is several times faster than passing values. */
	for (uint32_t i = 0; i < s->width; i++) {
		row[i].type = s->flat[i].type;
		row[i].null = true;
	}
	for (uint32_t i = 0; i < s->req.n_columns; i++) {
		struct val *v = &row[s->pos[i]];

		*v = s->cur.stored[i];
		if (!v->null && val_has_bytes(v->type))
			v->u.s =
			    guard_copy(arena_alloc_raw(a, v->u.s.len), v->u.s);
	}
	return row;
}

/* ---- points ---- */

static struct err *
points_fetch(struct scan *s)
{
	struct sql_exec *x = s->node.x;
	struct arena *a = s->node.scratch;
	uint32_t left = s->access.n_keys - s->next, n = left;
	const struct str *keys;

	if (n > POINTS_BATCH)
		n = POINTS_BATCH;
	arena_reset(a);
	/* Keys stand in key order; backwards they are taken from the end. */
	keys = &s->access.keys[s->req.reverse ? left - n : s->next];
	s->rows = NEW_N(a, struct sql_row, n);
	s->found = NEW_N(a, bool, n);
	s->n_rows = n;
	s->at = 0;
	s->next += n;
	TRY(x->src->ops->get(x->src, a, &s->req, keys, n, s->rows, s->found));
	if (!s->access.probe)
		sql_count_found(x->src, s->req.table, s->found, n);
	return s->req.lock && n > 1 && !s->access.probe
		   ? sql_recheck_absent(x, a, &s->req, keys, s->found, n)
		   : NULL;
}

static struct err *
points_next(struct scan *s, bool *more)
{
	for (;;) {
		uint32_t i;

		if (s->at == s->n_rows) {
			*more = s->next < s->access.n_keys;
			if (!*more)
				return NULL;
			TRY(points_fetch(s));
		}
		i = s->req.reverse ? s->n_rows - 1 - s->at : s->at;
		s->at++;
		if (!s->found[i])
			continue;
		s->cur = s->rows[i];
		s->cur.computed = false;
		*more = true;
		return NULL;
	}
}

/* ---- ranges ---- */

/* The next ranges that one scan can do, which are in order and apart. */
static void
take_ranges(struct scan *s)
{
	const struct cl_key_range *r = s->access.ranges;
	uint32_t left = s->access.n_ranges - s->next, n = 1;
	/* Backwards they are taken from the end. */
	uint32_t at = s->req.reverse ? left - 1 : s->next;
	size_t bytes = r[at].start.len + r[at].end.len;

	for (; n < left && n < CL_RANGES_MAX && bytes < SQL_AMONG_BYTES; n++) {
		uint32_t lo = s->req.reverse ? at - 1 : at + n - 1;
		uint32_t added = s->req.reverse ? lo : lo + 1;

		if (!r[lo].end.len || str_cmp(r[lo].end, r[lo + 1].start) > 0)
			break;
		at -= s->req.reverse;
		bytes += r[added].start.len + r[added].end.len;
	}
	s->next += n;
	s->req.start = r[at].start;
	s->req.end = r[at + n - 1].end;
	s->req.among = &r[at];
	s->req.n_among = n > 1 ? n : 0;
}

static struct err *
range_open(struct scan *s)
{
	struct sql_exec *x = s->node.x;
	bool left = true;

	take_ranges(s);
	s->req.counted = sql_count_scan(x->src, &s->req);
	if (s->offset)
		TRY(sql_pass_offset(x, &s->req, &s->offset, &left));
	return left
		   ? x->src->ops->scan_open(x->src, x->arena, &s->req, &s->open)
		   : NULL;
}

static void
range_close(struct scan *s)
{
	struct sql_source *src = s->node.x->src;

	sql_count_rows(src, &s->req, s->uncounted);
	s->uncounted = 0;
	src->ops->scan_close(s->open);
	s->open = NULL;
}

static struct err *
ranges_next(struct scan *s, bool *more)
{
	const struct sql_source_ops *ops = s->node.x->src->ops;

	for (;;) {
		while (!s->open) {
			*more = s->next < s->access.n_ranges;
			if (!*more)
				return NULL;
			TRY(range_open(s));
		}
		arena_reset(s->node.scratch);
		TRY(ops->scan_next(s->open, s->node.scratch, &s->cur, more));
		s->uncounted += *more && !s->req.program;
		if (*more && s->seen && map_get(s->seen, s->cur.key))
			continue;
		if (*more && s->seen)
			map_put(s->seen, s->cur.key, s);
		if (*more)
			return NULL;
		range_close(s);
	}
}

static struct val *
place(struct scan *s)
{
	if (s->identity)
		return s->cur.vals;
	for (uint32_t i = 0; i < s->req.n_columns; i++)
		s->flat[s->pos[i]] = s->cur.vals[i];
	if (s->rel->table->open)
		sql_place_types(
		    s->node.scratch, s->rel, s->cur.stored, s->flat);
	if (s->rel->lock) {
		struct val *id = &s->flat[s->rel->lock_pos];

		id[0] = val_str(EX_BYTEA, s->cur.key);
		id[1] = val_int(EX_INT8, (int64_t)s->cur.stamp);
	}
	return s->flat;
}

/* ---- by entries ---- */

/* Between two looks a value may go from one row to another. */
#define PROBE_TRIES 3

/* Has every row one of the values, and an entry at all? */
static struct err *
still_own(struct scan *s, bool *all)
{
	struct sql_exec *x = s->node.x;
	const struct sql_probe *p = s->access.probe;
	struct expr *cond =
	    sql_join_and(x, s->access.index_cond, s->access.n_index_cond);

	*all = true;
	for (uint32_t i = 0; i < s->n_rows && *all && !mutate("probed_once");
	     i++) {
		struct ex_ctx ctx;

		*all = s->found[i];
		if (!*all)
			break;
		s->cur = s->rows[i];
		ctx = sql_ctx(x, s->node.scratch, place(s), s->width);
		if (s->req.table->open)
			*all = sql_probe_has(&s->access, ctx.arena,
			    sql_scan_stored(&s->node, ctx.arena));
		else
			TRY(ex_test(&ctx, cond, all));
		if (*all && p->where && !mutate("predicate_kept"))
			TRY(ex_test(&ctx, p->where, all));
	}
	return NULL;
}

static int
by_order(const void *x, const void *y)
{
	return str_cmp(((const struct sql_row *)x)->order,
	    ((const struct sql_row *)y)->order);
}

/* As the index has them: by the values that they have now. All were found. */
static struct err *
sort_owners(struct scan *s)
{
	for (uint32_t i = 0; i < s->n_rows; i++) {
		struct ex_ctx ctx;

		s->cur = s->rows[i];
		ctx = sql_ctx(s->node.x, s->node.scratch, place(s), s->width);
		TRY(sql_key_of_row(
		    s->access.key, &ctx, s->cur.key, &s->rows[i].order));
	}
	qsort(s->rows, s->n_rows, sizeof *s->rows, by_order);
	return NULL;
}

/* The rows that entries name, as one batch of points. */
static struct err *
fetch_owners(struct scan *s, enum sql_probed *how)
{
	struct sql_exec *x = s->node.x;
	struct sql_owners *owners = NEW(x->arena, struct sql_owners);
	struct sql_reach *r = &s->access;
	bool sure = false;

	for (int i = 0; i < PROBE_TRIES && !sure; i++) {
		arena_reset(s->node.scratch);
		TRY(sql_probe_owners(
		    x, s->node.scratch, r->probe, owners, how));
		if (*how != SQL_PROBE_SURE)
			return NULL;
		r->keys = owners->keys;
		r->n_keys = owners->n;
		s->next = s->at = s->n_rows = 0;
		if (r->n_keys)
			TRY(points_fetch(s));
		TRY(still_own(s, &sure));
	}
	*how = sure ? SQL_PROBE_SURE : SQL_PROBE_WRITTEN;
	return NULL;
}

/* For EXPLAIN ANALYZE. */
static void
say_given_up(struct scan *s, enum sql_probed how)
{
	if (s->probing)
		sql_node_prop(&s->node, "Probe Given Up",
		    how == SQL_PROBE_MANY ? "too many rows"
					  : "concurrent writes or replica lag");
}

/* Entries and then rows, instead of a question to all nodes. If values move, or
 * rows are many, it is that question after all. */
static struct err *
probe(struct scan *s)
{
	struct sql_scan_req by_index = s->req;
	enum sql_probed how;

	s->probed = true;
	/* Rows that other conditions reject must not be locked, or waited for.
	 */
	if (s->req.filter || s->residual)
		s->req.lock = SQL_ROW_FREE;
	s->req.index = NULL;
	s->req.filter = NULL;
	TRY(fetch_owners(s, &how));
	if (how != SQL_PROBE_SURE) {
		say_given_up(s, how);
		s->req = by_index;
		s->next = 0;
		return NULL;
	}
	s->access.points = true;
	s->residual = s->whole;
	return s->req.ordered && s->n_rows > 1 ? sort_owners(s) : NULL;
}

/* ---- the node ---- */

static struct err *
source_next(struct sql_node *n, bool *more)
{
	struct scan *s = CONTAINER(n, struct scan, node);

	return s->access.points ? points_next(s, more) : ranges_next(s, more);
}

/* Returns what the current row has yet to satisfy, or NULL. */
static struct expr *
row_condition(const struct scan *s)
{
	struct str key;

	if (!s->ctid || !s->residual || !s->access.points || s->req.reverse)
		return s->residual;
	key = s->access.keys[s->next - s->n_rows + s->at - 1];
	return sql_tid_matches(key, s->cur.vals[s->ctid - 1]) ? s->besides_tid
							      : s->residual;
}

static struct err *
scan_next(struct sql_node *n, struct val **row)
{
	struct scan *s = scan_of(n);
	bool more = false, pass;

	*row = NULL;
	if (s->access.empty)
		return NULL;
	if (s->access.probe && !s->probed)
		TRY(probe(s));
	for (;;) {
		struct expr *condition;
		struct val *vals;

		TRY(sql_tick(n->x));
		TRY(s->ahead ? sql_scan_ahead_next(s->ahead, &more)
			     : source_next(n, &more));
		if (!more)
			return NULL;
		vals = s->cur.computed ? s->cur.vals : place(s);
		condition = row_condition(s);
		pass = true;
		if (condition) {
			struct ex_ctx ctx =
			    sql_ctx(n->x, n->scratch, vals, s->width);

			TRY(ex_test(&ctx, condition, &pass));
		}
		if (!pass)
			continue;
		/* A row without columns still is a row. */
		*row = vals ? vals : s->flat;
		return NULL;
	}
}

static void
scan_close(struct sql_node *n)
{
	struct scan *s = scan_of(n);

	if (s->open)
		range_close(s);
}

/* ---- making one ---- */

struct localising {
	const struct scan *scan;
	const struct sql_rel
	    *joined; /* its columns follow the scan's; or NULL */
	const struct ex_program *program; /* or those of its sides do */
	bool missing;
};

static struct err *
localise_node(struct expr *e, void *arg, struct expr **out)
{
	struct localising *l = arg;
	const struct scan *s = l->scan;
	const struct sql_rel *j = l->joined;
	uint32_t at = UINT32_MAX;

	*out = NULL;
	if (e->node != EX_COLUMN)
		return NULL;
	for (uint32_t i = 0; i < s->req.n_columns; i++)
		if (s->pos[i] == e->u.col)
			at = i;
	for (uint32_t i = 0; j && i < j->n_used; i++)
		if (j->cols[j->used[i]].pos == e->u.col + 1)
			at = s->req.n_columns + i;
	if (at == UINT32_MAX && l->program)
		at = ex_program_side_column(
		    l->program, s->req.n_columns, e->u.col);
	l->missing |= at == UINT32_MAX;
	*out = arena_dup(s->node.x->arena, e, sizeof *e);
	(*out)->u.col = at;
	return NULL;
}

/* e (may be NULL) over the columns asked for instead of the base row. */
static struct expr *
localise(struct localising *l, struct expr *e)
{
	struct sql_rewrite how = {.before = localise_node, .arg = l};
	struct err *r =
	    e ? sql_expr_rewrite(l->scan->node.x->arena, e, &how, &e) : NULL;

	ASSERT(!r); /* nothing in it can fail */
	return sql_with_zone(l->scan->node.x, e);
}

static void
set_columns(struct scan *s, bool alone)
{
	struct arena *a = s->node.x->arena;
	const struct sql_rel *r = s->rel;
	uint32_t *ids = NEW_N(a, uint32_t, r->n_used + 1);

	s->pos = NEW_N(a, uint32_t, r->n_used + 1);
	s->identity =
	    alone && s->width == r->n_used && !sql_has_types_column(r->table);
	for (uint32_t i = 0; i < r->n_used; i++) {
		ids[i] = r->cols[r->used[i]].id;
		s->pos[i] = r->cols[r->used[i]].pos - 1;
		s->identity = s->identity && s->pos[i] == i;
	}
	s->req.columns = ids;
	s->req.n_columns = r->n_used;
}

static void
set_title(struct scan *s)
{
	struct arena *a = s->node.x->arena;
	const struct cl_table *t = s->rel->table;
	struct str key = s->access.index ? s->access.index->name : t->pkey_name;
	bool keyed = s->access.index || s->access.points || s->req.ordered ||
		     s->access.n_index_cond > 0;
	const char *alias;

	if (!s->node.x->plan->explain)
		return;
	alias = s->rel->aliased ? arena_printf(a, " %s", s->rel->name) : "";
	if (s->access.empty)
		s->node.title = "Result";
	else if (s->access.key && sql_key_is_tid(s->access.key))
		s->node.title = arena_printf(
		    a, "Tid Scan on %.*s%s", STR_FMT(t->name), alias);
	else if (s->access.inverted)
		s->node.title = arena_printf(a,
		    "Inverted Index Scan using %.*s on %.*s%s",
		    STR_FMT(s->access.inverted->name), STR_FMT(t->name), alias);
	else if (s->access.n_candidates)
		s->node.title = arena_printf(
		    a, "Bitmap Heap Scan on %.*s%s", STR_FMT(t->name), alias);
	else if (keyed && key.len)
		s->node.title =
		    arena_printf(a, "Index %sScan %susing %.*s on %.*s%s",
			s->req.hints & CL_HINT_INDEX_ONLY ? "Only " : "",
			s->req.reverse ? "Backward " : "", STR_FMT(key),
			STR_FMT(t->name), alias);
	else
		s->node.title = arena_printf(
		    a, "Seq Scan on %.*s%s", STR_FMT(t->name), alias);
}

/* What a query costs the cluster, whatever its size. `rows`: they are read, not
 * just counted. */
static void
say_asked(struct scan *s, bool rows)
{
	struct arena *a = s->node.x->arena;
	const struct sql_reach *r = &s->access;
	uint32_t n = r->n_places || !r->points ? r->n_places : r->n_keys;
	const char *then = "";

	if (r->probe)
		n = r->probe->n_values;
	if (s->probing)
		s->probing->text = r->probe ? arena_printf(a, "%u value%s", n,
						  n > 1 ? "s" : "")
					    : NULL;
	if (!s->asked)
		return;
	if (r->probe && rows)
		then = n > 1 ? ", then those of the rows that they name"
			     : ", then those of the rows that it names";
	s->asked->text =
	    n ? arena_printf(a, "%u place%s%s", n, n > 1 ? "s" : "", then)
	      : "all places";
}

static const char *
candidate_keys(const struct scan *s)
{
	const struct cl_index_range *r = s->access.candidates;
	struct buf b;

	buf_init(&b, s->node.x->arena);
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

/* On a distribute_by table the nodes only filter the rows of a search. */
static bool
gathers_search(const struct scan *s)
{
	return s->rel->table->n_distribute && sql_has_search(s->req.filter);
}

static void
explain(struct scan *s, const struct sql_query *q, struct expr *filter)
{
	struct sql_exec *x = s->node.x;

	set_title(s);
	if (!x->plan->explain)
		return;
	if (s->access.empty) {
		sql_node_prop(&s->node, "One-Time Filter", "false");
		return;
	}
	if (s->access.n_index_cond)
		sql_node_prop(&s->node, "Index Cond",
		    sql_expr_text(x->arena, q,
			sql_join_and(
			    x, s->access.index_cond, s->access.n_index_cond),
			false));
	if (filter)
		sql_node_prop(&s->node, "Filter",
		    sql_expr_text(x->arena, q, filter, false));
	if (s->access.n_candidates)
		sql_node_prop(&s->node, "Candidates From", candidate_keys(s));
	if (sql_has_search(filter))
		s->search = sql_node_prop(&s->node, "Search Path",
		    gathers_search(s) ? "row gather (distribute_by table)"
				      : "row gather");
	s->pushed = sql_node_prop(&s->node, "Computed At Nodes", NULL);
	s->probing = sql_node_prop(&s->node, "Probe", NULL);
	if (x->plan->verbose)
		s->asked = sql_node_prop(&s->node, "Asked", NULL);
	say_asked(s, true);
}

static struct expr *
all_of(struct sql_exec *x, const struct sql_conj *mine, uint32_t n)
{
	struct expr **all = NEW_N(x->arena, struct expr *, n + 1);

	for (uint32_t i = 0; i < n; i++)
		all[i] = mine[i].e;
	return sql_join_and(x, all, n);
}

/* Takes the condition that has supplied the keys out of the n residual ones. */
static void
set_tid_shortcut(struct scan *s, struct expr *const *residual, uint32_t n)
{
	const struct sql_conj *by = s->access.key->cols->eq_conj;
	struct expr **rest = NEW_N(s->node.x->arena, struct expr *, n + 1);
	uint32_t n_rest = 0;

	for (uint32_t i = 0; by && i < n; i++)
		if (residual[i] != by->e)
			rest[n_rest++] = residual[i];
	s->besides_tid = sql_join_and(s->node.x, rest, n_rest);
	for (uint32_t i = 0; by && i < s->req.n_columns; i++)
		if (s->req.columns[i] == CL_COLUMN_CTID)
			s->ctid = i + 1;
}

/* The conditions that the access leaves over: the source tests those that can
 * travel, unless it is asked for single keys. */
static void
set_filters(struct scan *s, const struct sql_query *q, struct sql_conj *mine,
    uint32_t n)
{
	struct sql_exec *x = s->node.x;
	struct expr **push = NEW_N(x->arena, struct expr *, n + 1);
	struct expr **keep = NEW_N(x->arena, struct expr *, n + 1);
	struct expr **all = NEW_N(x->arena, struct expr *, n + 1);
	uint32_t n_push = 0, n_keep = 0, n_all = 0;
	struct localising l = {.scan = s};
	struct expr *filter;

	for (uint32_t i = 0; i < n; i++) {
		if (mine[i].taken || sql_is_hint(mine[i].e))
			continue;
		all[n_all++] = mine[i].e;
		if (!s->access.points && !x->env->no_pushdown &&
		    sql_nodes_can_test(x, sql_with_zone(x, mine[i].e)))
			push[n_push++] = localise(&l, mine[i].e);
		else
			keep[n_keep++] = mine[i].e;
	}
	if (s->access.probe)
		s->whole = all_of(x, mine, n);
	filter = sql_join_and(x, push, n_push);
	if (filter && !ex_can_travel(filter)) {
		/* Each can, all together are too much. */
		filter = NULL;
		memcpy(keep, all, n_all * sizeof *all);
		n_keep = n_all;
	}
	s->req.filter = filter;
	s->residual = sql_join_and(x, keep, n_keep);
	if (s->residual)
		s->ahead = sql_scan_ahead_new(
		    &(struct sql_scan_input){&s->node, source_next, &s->cur,
			s->pos, s->req.n_columns, s->req.index != NULL},
		    q, s->residual);
	if (s->access.points && s->access.key && !s->ahead &&
	    sql_key_is_tid(s->access.key))
		set_tid_shortcut(s, keep, n_keep);
	explain(s, q, sql_join_and(x, all, n_all));
}

static uint64_t
rel_mask(const struct sql_query *q, const struct sql_rel *r)
{
	for (uint32_t i = 0; i < q->n_rels; i++)
		if (q->rels[i] == r)
			return UINT64_C(1) << i;
	UNREACHABLE();
}

static void
points_to_ranges(struct arena *a, struct sql_reach *r)
{
	r->ranges = NEW_N(a, struct cl_key_range, r->n_keys + 1);
	for (uint32_t i = 0; i < r->n_keys; i++)
		r->ranges[i] = (struct cl_key_range){
		    r->keys[i], cl_key_after(a, r->keys[i])};
	if (!sql_ranges_fit(r->ranges, r->n_keys))
		return;
	r->points = false;
	r->places = r->keys;
	r->n_places = r->n_ranges = r->n_keys;
}

/* Only a scan can be in flight beside others, so it replaces points and probes.
 */
struct err *
sql_scan_start(struct sql_node *n)
{
	struct scan *s = scan_of(n);

	if (s->access.points) {
		points_to_ranges(n->x->arena, &s->access);
		s->req.places = s->access.places;
		s->req.n_places = s->access.n_places;
	}
	if (s->access.empty || s->access.points || !s->access.n_ranges)
		return NULL;
	s->probed = s->req.eager = true;
	return range_open(s);
}

static struct err *
plan_scan(struct scan *s, const struct sql_query *q, struct sql_conjs *conjs,
    bool by_ranges)
{
	struct sql_exec *x = s->node.x;
	const struct sql_rel *r = s->rel;
	struct sql_conj *mine = NEW_N(x->arena, struct sql_conj, conjs->n + 1);
	uint64_t mask = rel_mask(q, r);
	uint32_t n = 0;

	s->width = q->width;
	s->req.table = r->table;
	s->req.in_snapshot = true;
	set_columns(s, q->n_rels == 1);
	for (uint32_t i = 0; i < conjs->n; i++)
		if (!conjs->items[i].taken && !(conjs->items[i].rels & ~mask)) {
			mine[n++] = conjs->items[i];
			conjs->items[i].taken = true;
		}
	if (!s->access.key) {
		TRY(sql_tell_reach(x, r, mine, n));
		TRY(sql_plan_access(x, q, r, mine, n, &s->access));
	}
	if (by_ranges && s->access.points)
		points_to_ranges(x->arena, &s->access);
	s->req.index = s->access.index;
	s->req.candidates = s->access.candidates;
	s->req.n_candidates = s->access.n_candidates;
	s->req.hints = s->access.hints;
	s->node.estimate = s->access.estimate;
	s->req.inverted = s->access.inverted;
	s->req.terms = s->access.terms;
	s->req.places = s->access.places;
	s->req.n_places = s->access.n_places;
	/* These rows cannot be sorted before they are locked (plan_query.c). */
	if (sql_locks_in_steps(x->plan, q) && !q->n_sort &&
	    sql_input_varies(x->plan, q))
		s->req.ordered = !s->access.n_candidates && !s->access.inverted;
	set_filters(s, q, mine, n);
	return NULL;
}

static struct scan *
scan_new(struct sql_exec *x, const struct sql_rel *r, struct val *flat,
    struct sql_node **out)
{
	struct scan *s = sql_node_new(x, sizeof *s, "Seq Scan", scan_next);

	s->node.close = scan_close;
	s->rel = r;
	s->flat = flat;
	*out = &s->node;
	return s;
}

struct err *
sql_scan_node(struct sql_exec *x, const struct sql_query *q, struct sql_rel *r,
    struct sql_conjs *conjs, struct val *flat, struct sql_node **out)
{
	if (r->partitions)
		return sql_append_node(x, q, r, conjs, flat, out);
	return plan_scan(scan_new(x, r, flat, out), q, conjs, false);
}

struct sql_node *
sql_point_scan_node(struct sql_exec *x, const struct sql_query *q,
    struct str *key, struct val *flat)
{
	struct sql_node *node;
	struct scan *s = scan_new(x, q->rels[0], flat, &node);

	s->width = q->width;
	s->req.table = s->rel->table;
	s->req.in_snapshot = true;
	s->access.points = true;
	s->access.keys = key;
	s->access.n_keys = 1;
	set_columns(s, true);
	return node;
}

struct err *
sql_range_scan_node(struct sql_exec *x, const struct sql_query *q,
    struct sql_rel *r, struct sql_conjs *conjs, struct val *flat,
    struct sql_node **out)
{
	return plan_scan(scan_new(x, r, flat, out), q, conjs, true);
}

struct err *
sql_reach_scan_node(struct sql_exec *x, const struct sql_query *q,
    const struct sql_reach *reach, struct sql_conjs *conjs, uint32_t each,
    bool reverse, struct sql_node **out)
{
	struct scan *s = scan_new(
	    x, q->rels[0], NEW_N(x->arena, struct val, q->width + 1), out);

	s->access = *reach;
	s->req.ordered = true;
	s->req.reverse = reverse;
	TRY(plan_scan(s, q, conjs, false));
	if (!s->residual)
		s->req.skip = cl_skip_pack((struct cl_skip){.rows = each});
	return NULL;
}

/* ---- what the planner asks of it ---- */

/* Only then do the nodes read candidates in the order of an ordered scan. */
static bool
is_ranged(const struct scan *s)
{
	const struct cl_placement *p = cl_catalog_placement(
	    s->node.x->env->catalog, s->rel->table->placement);

	return p && p->ranged;
}

bool
sql_scan_order(struct sql_node *n, const struct sql_query *q)
{
	struct scan *s = scan_of(n);
	bool reverse;

	if (s->access.empty || (s->access.points && s->access.n_keys <= 1))
		return true;
	if (s->access.n_candidates ||
	    !sql_key_order(s->access.key, s->access.n_pinned, q, &reverse) ||
	    ((s->access.points || s->access.inverted) && reverse) ||
	    (s->access.inverted && !is_ranged(s)))
		return false;
	s->req.ordered = true;
	s->req.reverse = reverse;
	if (q->limit)
		sql_scan_expect_few(n);
	set_title(s);
	return true;
}

bool
sql_scan_take_filter(struct sql_node *n, struct expr **filter)
{
	struct scan *s = scan_of(n);

	if (s->access.probe || s->req.lock)
		return false;
	*filter = s->residual;
	s->residual = NULL;
	s->ahead = NULL;
	return true;
}

const struct cl_index *
sql_scan_index(const struct sql_node *n)
{
	return scan_of(n)->access.index;
}

void
sql_scan_lock(struct sql_node *n, enum sql_row_lock lock)
{
	struct scan *s = scan_of(n);

	/* Rows that a range finds are locked when they are written. So are rows
	 * that could move unnoticed: out of a partition, or to another batch.
	 */
	if (s->req.table->partitioning.parent ||
	    s->access.n_keys > POINTS_BATCH)
		return;
	s->req.lock = lock;
	s->req.lock_wait = SQL_ROW_THERE;
}

bool
sql_scan_one_key(const struct sql_node *n, struct str *key, struct expr **rest)
{
	const struct scan *s = scan_of(n);
	const struct sql_reach *r = &s->access;

	if (r->empty || !r->points || r->index || r->probe || r->n_keys != 1 ||
	    s->req.filter)
		return false;
	*key = r->keys[0];
	*rest = s->residual;
	return true;
}

void
sql_scan_lock_key(struct sql_node *n)
{
	struct scan *s = scan_of(n);
	struct expr *rest;
	struct str key;

	if (!s->rel->lock || s->rel->lock_wait != SQL_ROW_WAIT ||
	    !sql_scan_one_key(n, &key, &rest) || rest)
		return;
	sql_scan_lock(n, s->rel->lock);
	if (s->req.lock)
		s->req.fresh = s->req.untouched = s->req.relies = true;
}

bool
sql_scan_locks(const struct sql_node *n, const struct sql_rel *rel)
{
	return sql_is_scan(n) && scan_of(n)->rel == rel &&
	       scan_of(n)->req.relies;
}

void
sql_scan_rewrites(struct sql_node *n)
{
	scan_of(n)->req.rewrites = true;
}

void
sql_scan_carries(struct sql_node *n, const struct sql_change *ch)
{
	struct sql_scan_req *req = &scan_of(n)->req;

	req->carried =
	    sql_carried_columns(n->x->arena, n->x->env, ch, &req->n_carried);
}

/* With SKIP LOCKED the scan follows its key in small pages, so that a claim
 * costs the same however many rows wait. Between two pages a row may move in an
 * index, and come again. */
void
sql_scan_expect_few(struct sql_node *n)
{
	struct scan *s = scan_of(n);

	s->req.few = true;
	if (!s->rel->lock || s->rel->lock_wait != SQL_ROW_SKIP ||
	    s->access.points || s->access.n_candidates || s->access.inverted)
		return;
	s->req.ordered = true;
	s->req.lock_wait = SQL_ROW_SKIP;
	if (s->req.index && !s->seen)
		s->seen = map_new(n->x->arena);
}

void
sql_scan_limit(struct sql_node *n, uint64_t limit)
{
	struct scan *s = scan_of(n);

	if (!s->residual && !s->access.points)
		s->req.limit = limit;
}

const struct sql_key *
sql_scan_plain_key(const struct sql_node *scan)
{
	const struct scan *s = scan_of(scan);
	const struct sql_reach *r = &s->access;

	return r->empty || r->points || r->probe || r->n_candidates ||
		       r->inverted || s->residual
		   ? NULL
		   : r->key;
}

void
sql_scan_expect_more(struct sql_node *scan, uint16_t kib)
{
	scan_of(scan)->req.hints |= kib * CL_HINT_PAGE_UNIT;
}

void
sql_scan_skip(struct sql_node *scan, uint64_t skip, bool reverse)
{
	struct scan *s = scan_of(scan);

	ASSERT(sql_scan_plain_key(scan) && !s->req.limit);
	s->req.ordered = true;
	s->req.reverse = reverse;
	s->req.skip = skip;
	set_title(s);
}

bool
sql_scan_offset(struct sql_node *scan, uint64_t offset)
{
	struct scan *s = scan_of(scan);

	if (!sql_scan_plain_key(scan) || !s->req.ordered || s->req.skip ||
	    !sql_may_pass_offset(scan->x, s->rel->table))
		return false;
	if (scan->x->plan->explain)
		sql_node_prop(scan, "Rows Skipped By Key",
		    arena_printf(
			scan->x->arena, "%llu", (unsigned long long)offset));
	s->offset = offset;
	return true;
}

static struct expr *
localise_in_program(void *l, struct expr *e)
{
	return localise(l, e);
}

static const char *
program_text(struct arena *a, const struct ex_program *p)
{
	if (p->kind == EX_PROGRAM_TOP)
		return arena_printf(a, "top %u%s%s", p->limit,
		    p->n_group_keys ? " of each group" : "",
		    p->ties ? ", with ties" : "");
	if (p->kind == EX_PROGRAM_ROWS)
		return "join";
	return p->join.table || p->n_sides ? "join, partial aggregates"
					   : "partial aggregates";
}

bool
sql_scan_run(struct sql_node *scan, const struct ex_program *base,
    const struct sql_rel *joined)
{
	struct scan *s = scan_of(scan);
	struct localising l = {.scan = s, .joined = joined, .program = base};
	const struct ex_program *p;

	if (s->access.empty || s->access.points || s->access.probe ||
	    s->residual || s->req.ordered || s->req.limit ||
	    !sql_can_run(scan->x, s->rel, base->kind) || gathers_search(s))
		return false;
	p = ex_program_rewrite(scan->x->arena, base, localise_in_program, &l);
	if (l.missing || !ex_program_can_travel(scan->x->arena, p))
		return false;
	if (!s->req.program)
		sql_cost_unsent(scan);
	s->req.program = p;
	if (s->search && p->kind != EX_PROGRAM_ROWS)
		s->search->text = p->kind == EX_PROGRAM_TOP
				      ? "sharded top-k"
				      : "sharded aggregation";
	if (s->pushed)
		s->pushed->text = program_text(scan->x->arena, p);
	return true;
}

bool
sql_scan_may_omit(const struct sql_node *n)
{
	const struct scan *s = sql_is_scan(n) ? scan_of(n) : NULL;

	return s && !s->access.empty && !s->access.points && !s->access.probe &&
	       !s->residual && !s->req.table->series.window_us &&
	       sql_can_push(n->x, s->rel) && sql_has_extended_programs(n->x);
}

void
sql_scan_send_only(struct sql_node *scan, const struct expr **read)
{
	struct scan *s = scan_of(scan);

	for (uint32_t i = 0; i < s->req.n_columns && i < 64; i++)
		s->req.unsent |= (uint64_t)!read[s->pos[i]] << i;
}

/* ---- counting ---- */

struct count {
	struct sql_node node;
	struct scan *scan;
	struct val result;
	bool done;
};

static struct err *
count_rows(struct scan *s, struct arena *a, uint64_t *total)
{
	struct sql_exec *x = s->node.x;
	enum sql_probed how;

	if (s->access.probe) { /* a row has one entry */
		TRY(sql_probe_count(x, a, s->access.probe, total, &how));
		if (how == SQL_PROBE_SURE)
			return NULL;
		say_given_up(s, how);
	}
	*total = 0;
	while (!s->access.empty && s->next < s->access.n_ranges) {
		uint64_t part = 0;

		arena_reset(a);
		take_ranges(s);
		s->req.count_only = true;
		s->req.counted = sql_count_scan(x->src, &s->req);
		TRY(x->src->ops->scan_count(x->src, a, &s->req, &part));
		sql_count_rows(x->src, &s->req, part);
		*total += part;
	}
	return NULL;
}

static struct err *
count_next(struct sql_node *n, struct val **row)
{
	struct count *c = (struct count *)(void *)n;
	uint64_t total;

	*row = NULL;
	if (c->done)
		return NULL;
	c->done = true;
	TRY(count_rows(c->scan, n->scratch, &total));
	c->result = val_int(EX_INT8, (int64_t)total);
	*row = &c->result;
	return NULL;
}

struct sql_node *
sql_count_node(struct sql_node *scan)
{
	struct scan *s = scan_of(scan);
	struct count *c;

	if (s->residual || s->access.points || scan->x->env->no_pushdown ||
	    gathers_search(s))
		return NULL;
	if (s->access.probe && s->req.filter) {
		if (s->access.index->unique)
			return NULL;    /* one row for a value at most */
		s->access.probe = NULL; /* they may be many */
	}
	say_asked(s, false);
	if (s->search)
		s->search->text = "sharded aggregation";
	c = sql_node_new(scan->x, sizeof *c, "Aggregate", count_next);
	c->scan = s;
	c->node.left = scan;
	return &c->node;
}
