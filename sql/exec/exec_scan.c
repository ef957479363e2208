/* Rows of a table: by keys, or by one or more ranges of keys. */
#include <stdlib.h>

#include "base/guard_copy.h"
#include "base/map.h"
#include "base/mutate.h"
#include "cluster/key.h"
#include "cluster/scan_hints.h"
#include "expr/table.h"
#include "sql/access/usage.h"
#include "sql/bind/modify/carried.h"
#include "sql/constraint/lock_order.h"
#include "sql/constraint/vanished.h"
#include "sql/exec/batch/lookahead.h"
#include "sql/exec/batch/read_ahead.h"
#include "sql/exec/build.h"
#include "sql/exec/meter.h"
#include "sql/exec/modify/modify.h"
#include "sql/exec/partition/append.h"
#include "sql/plan/plan_tid.h"
#include "sql/plan/scan.h"
#include "sql/plan/traits.h"
#include "sql/rewrite/value_types.h"

struct scan {
	struct sql_node node;
	const struct sql_scan_spec *spec;
	struct sql_scan_req req;
	struct sql_lock_req lock;
	struct sql_reach access;
	struct expr *residual; /* what the source does not test; or NULL */
	struct val *flat;      /* the base row */
	uint32_t next;         /* key or range */
	uint64_t offset;       /* rows that are still to be omitted */
	uint64_t uncounted;    /* rows of `open`, for sql_count_rows */
	struct sql_scan *open;
	struct sql_scan_ahead *ahead; /* for subqueries in `residual` */
	bool probed;
	struct map *seen; /* primary keys, if a row may come twice; or NULL */
	uint32_t passes;  /* of access.passes, those that have begun */
	bool begun;
	struct sql_window_rows cached;
	/* a batch of points */
	struct sql_row *rows;
	bool *found;
	/* The rows that those shadow and that are yet to come; or NULL. */
	struct sql_row *shadowed;
	bool *has_shadowed;
	uint32_t n_rows, at;
	bool replaced; /* its keys may have other rows than in the snapshot */
	struct sql_row cur;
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
	struct val *row = NEW_N(a, struct val, s->spec->node.width + 1);

	/* In place, which is several times faster than passing values. */
	for (uint32_t i = 0; i < s->spec->node.width; i++) {
		row[i].type = s->flat[i].type;
		row[i].null = true;
	}
	for (uint32_t i = 0; i < s->req.n_columns; i++) {
		struct val *v = &row[s->spec->pos[i]];

		*v = s->cur.stored[i];
		if (!v->null && val_has_bytes(v->type))
			v->u.s =
			    guard_copy(arena_alloc_raw(a, v->u.s.len), v->u.s);
	}
	return row;
}

/* ---- points ---- */

static bool
reads_elsewhere(const struct sql_exec *x)
{
	return x->plan && (x->plan->nested.n_subs || x->plan->calls_routines);
}

static bool
any_replaced(const struct scan *s)
{
	for (uint32_t i = 0; s->lock.strength && i < s->n_rows; i++)
		if (!s->found[i] || s->rows[i].occupant == CL_OCCUPANT_OTHER)
			return true;
	return false;
}

static struct val *place(struct scan *s);

/* Whether the scan may test a condition a second time without being noticed. */
static bool
may_test_twice(const struct scan *s)
{
	unsigned traits = sql_expr_traits(s->node.x, s->residual);

	return !(traits & ~(s->n_rows == 1 ? SQL_READS_TABLE : 0u));
}

/* An error counts as no match. It recurs when the row's turn comes. */
static bool
all_match(struct scan *s)
{
	bool pass = true;

	for (uint32_t i = 0; pass && i < s->n_rows; i++) {
		struct ex_ctx ctx;

		if (!s->found[i])
			continue;
		s->cur = s->rows[i];
		ctx = sql_ctx(
		    s->node.x, s->node.scratch, place(s), s->spec->node.width);
		if (ex_test(&ctx, s->residual, &pass))
			return false;
	}
	return pass;
}

/* Locking rows as they are read saves a round trip. But a row that fails the
 * condition must be neither awaited nor left locked. So with a condition the
 * locks are only tried, and kept if all rows match. Otherwise the write locks
 * the rows that do. The same goes for a lock that the write may have to raise.
 */
static struct err *
get_points(struct scan *s, struct sql_get_req *get, const struct str *keys)
{
	struct sql_exec *x = s->node.x;
	struct arena *a = s->node.scratch;
	struct sql_lock_mark mark = {0};
	struct sql_get_req at_once = *get;
	bool busy = false;

	if (get->lock.strength && (s->residual || get->lock.if_alone))
		mark = sql_lock_mark(x->src, a, &get->lock);
	if (mark.savepoint && (!s->residual || may_test_twice(s))) {
		struct err *e;

		at_once.lock.busy = &busy;
		e = x->src->ops->get(
		    x->src, a, &at_once, keys, s->n_rows, s->rows, s->found);
		if (!busy && (e || !s->residual || all_match(s)))
			return e;
		/* A single row that is busy has not been locked. */
		if (!busy || s->n_rows > 1 || x->src->repeatable)
			sql_unlock_since(x->src, mark);
		if (!busy)
			return NULL;
		memset(s->rows, 0, s->n_rows * sizeof *s->rows);
	}
	if (mark.savepoint)
		get->lock.strength = s->lock.strength = SQL_ROW_FREE;
	return sql_read_ahead_get(
	    x, a, get, keys, s->n_rows, s->rows, s->found);
}

/* The transaction has reused some of the keys, which then have two rows. */
static struct err *
get_reused(struct scan *s, struct sql_get_req *get, const struct str *keys)
{
	struct sql_source *src = s->node.x->src;
	struct arena *a = s->node.scratch;

	s->shadowed = NEW_N(a, struct sql_row, s->n_rows);
	s->has_shadowed = NEW_N(a, bool, s->n_rows);
	TRY(src->ops->get(src, a,
	    &(struct sql_get_req){
		.read = get->read, .reused = SQL_REUSED_SHADOWED},
	    keys, s->n_rows, s->shadowed, s->has_shadowed));
	get->reused = SQL_REUSED_OWN;
	return get_points(s, get, keys);
}

static struct err *
points_fetch(struct scan *s)
{
	struct sql_exec *x = s->node.x;
	struct arena *a = s->node.scratch;
	uint32_t left = s->access.n_keys - s->next, n = left;
	struct sql_get_req get = {
	    .read = s->req.read, .lock = s->lock, .untouched = s->lock.relies};
	const struct str *keys;
	struct err *e;

	if (n > SQL_POINTS_BATCH)
		n = SQL_POINTS_BATCH;
	if (n > s->spec->first_keys && s->spec->first_keys && !s->next &&
	    !s->lock.strength && !mutate("limit_reads_whole_batch"))
		n = s->spec->first_keys;
	arena_reset(a);
	/* Keys stand in key order; backwards they are taken from the end. */
	keys = &s->access.keys[s->req.reverse ? left - n : s->next];
	s->rows = NEW_N(a, struct sql_row, n);
	s->found = NEW_N(a, bool, n);
	s->n_rows = n;
	s->at = 0;
	s->next += n;
	get.lock.early_snapshot = !s->access.probe && !reads_elsewhere(x);
	s->shadowed = NULL;
	e = get_points(s, &get, keys);
	TRY(err_has_reason(e, ERR_REASON_KEY_REUSED) ? get_reused(s, &get, keys)
						     : e);
	s->replaced = any_replaced(s);
	if (!s->access.probe)
		sql_count_found(x->src, s->req.table, s->found, n);
	return s->lock.strength && n > 1 && !s->access.probe
		   ? sql_recheck_absent(x, a, &get, keys, s->found, n)
		   : NULL;
}

/* Clears *same if the snapshot's row has left the key to another row. If it may
 * match under its new key, the statement restarts. */
static struct err *
check_same_row(struct scan *s, cl_stamp then, bool *same)
{
	const struct sql_get_req get = {.table = s->req.table, .lock = s->lock};
	struct sql_recheck r = {.key = s->cur.key, .stamp = then};

	TRY(sql_recheck_rows(s->node.x, s->node.scratch, &get, &r, 1));
	*same = r.found && str_eq(r.key, s->cur.key);
	return r.found && !*same && (s->access.n_keys > 1 || s->access.probe)
		   ? sql_vanished_error(s->node.x->arena, true)
		   : NULL;
}

/* A scan that locks its rows gets their newest versions, as if the statement
 * had begun after the wait. But subqueries and stable routines read the
 * snapshot, which also decides what becomes of a replaced row. Beside those, a
 * row counts only if it matched in the snapshot too. */
static bool
needs_snapshot(const struct scan *s)
{
	if (!s->cur.after_snapshot || (s->cur.occupant == CL_OCCUPANT_SAME &&
					  !s->residual && !s->req.filter))
		return false;
	return (s->replaced && s->cur.occupant != CL_OCCUPANT_UNKNOWN) ||
	       (!s->lock.relies && reads_elsewhere(s->node.x));
}

static struct err *
matched_in_snapshot(struct scan *s, bool *pass)
{
	struct sql_get_req get = {.read = s->req.read};
	struct sql_row newest = s->cur, then = {.stamp = 0};
	struct sql_node *n = &s->node;
	struct ex_ctx ctx;

	get.fresh = false;
	TRY(n->x->src->ops->get(
	    n->x->src, n->scratch, &get, &newest.key, 1, &then, pass));
	if (*pass && newest.occupant != CL_OCCUPANT_SAME)
		TRY(check_same_row(s, then.stamp, pass));
	if (!*pass || !s->residual)
		return NULL;
	s->cur = then;
	ctx = sql_ctx(n->x, n->scratch, place(s), s->spec->node.width);
	TRY(ex_test(&ctx, s->residual, pass));
	s->cur = newest;
	return NULL;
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
		if (s->shadowed && s->has_shadowed[i]) {
			s->has_shadowed[i] = false;
			s->cur = s->shadowed[i];
			*more = true;
			return NULL;
		}
		s->at++;
		if (!s->found[i])
			continue;
		s->cur = s->rows[i];
		s->cur.computed = false;
		*more = true;
		if (s->lock.strength && needs_snapshot(s))
			TRY(matched_in_snapshot(s, more));
		if (*more)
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

/* A key with two rows is no position, so ranges_next then omits the rows. */
static struct err *
pass_offset(struct scan *s, bool *left)
{
	uint64_t offset = s->offset;
	struct err *e = sql_pass_offset(s->node.x, &s->req, &s->offset, left);

	if (!err_has_reason(e, ERR_REASON_KEY_REUSED))
		return e;
	s->offset = offset;
	s->req.limit = 0;
	s->req.with_shadowed = *left = true;
	return NULL;
}

static struct err *
range_open(struct scan *s)
{
	struct sql_exec *x = s->node.x;
	bool left = true;

	take_ranges(s);
	s->req.counted = sql_count_scan(x->src, &s->req);
	if (s->offset && !s->req.with_shadowed)
		TRY(pass_offset(s, &left));
	s->req.with_shadowed = s->req.with_shadowed || !s->offset;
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

/* Starts the ranges again with the next hints, if there are any. Once `seen` is
 * full, one pass without hints finds all remaining rows. */
static bool
next_pass(struct scan *s)
{
	static const struct sql_pass everything;
	const struct sql_pass *p = &everything;

	if (s->passes == s->access.n_passes)
		return false;
	if (map_count(s->seen) < CL_LISTED_MAX)
		p = &s->access.passes[s->passes++];
	else
		s->passes = s->access.n_passes;
	s->req.candidates = p->candidates;
	s->req.n_candidates = p->n_candidates;
	s->req.terms = p->terms;
	s->req.inverted = p->terms ? s->access.inverted : NULL;
	s->next = 0;
	return s->access.n_ranges > 0;
}

/* Whether the current row is new. No later scan can repeat a row of the last
 * pass. An earlier pass ends when `seen` is full. */
static bool
is_unseen(struct scan *s)
{
	struct str name = s->cur.stamp == SQL_STAMP_SHADOWED
			      ? cl_key_after(s->node.scratch, s->cur.key)
			      : s->cur.key;

	if (map_get(s->seen, name))
		return false;
	if (s->access.n_passes && s->passes == s->access.n_passes)
		return true;
	if (s->access.n_passes && map_count(s->seen) == CL_LISTED_MAX) {
		range_close(s);
		s->next = s->access.n_ranges;
		return false;
	}
	map_put(s->seen, name, s);
	return true;
}

static struct err *
ranges_next(struct scan *s, bool *more)
{
	const struct sql_source_ops *ops = s->node.x->src->ops;

	for (;;) {
		while (!s->open) {
			*more = s->next < s->access.n_ranges || next_pass(s);
			if (!*more)
				return NULL;
			TRY(range_open(s));
		}
		arena_reset(s->node.scratch);
		TRY(ops->scan_next(s->open, s->node.scratch, &s->cur, more));
		s->uncounted += *more && !s->req.program;
		if (*more && s->seen && !is_unseen(s))
			continue;
		if (*more && s->offset) {
			s->offset--;
			continue;
		}
		if (*more)
			return NULL;
		range_close(s);
	}
}

static struct val *
place(struct scan *s)
{
	for (uint32_t i = 0; i < s->req.n_columns; i++)
		s->flat[s->spec->pos[i]] = s->cur.vals[i];
	if (s->spec->rel->table->open)
		sql_place_types(
		    s->node.scratch, s->spec->rel, s->cur.stored, s->flat);
	if (s->spec->rel->lock) {
		struct val *id = &s->flat[s->spec->rel->lock_pos];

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

	*all = !s->shadowed;
	for (uint32_t i = 0; i < s->n_rows && *all && !mutate("probed_once");
	     i++) {
		struct ex_ctx ctx;

		*all = s->found[i];
		if (!*all)
			break;
		s->cur = s->rows[i];
		ctx =
		    sql_ctx(x, s->node.scratch, place(s), s->spec->node.width);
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
		ctx = sql_ctx(
		    s->node.x, s->node.scratch, place(s), s->spec->node.width);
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
	if (s->node.x->plan->explain)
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
		s->lock.strength = SQL_ROW_FREE;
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
	s->residual = s->spec->whole;
	return s->req.ordered && s->n_rows > 1 ? sort_owners(s) : NULL;
}

/* ---- the node ---- */

/* A read that is repeated may find all its rows in memory. */
static struct err *
try_window(struct scan *s)
{
	struct sql_exec *x = s->node.x;

	s->begun = true;
	if (s->access.empty || s->access.points || s->next || s->offset ||
	    s->spec->rel->lock || s->lock.strength)
		return NULL;
	TRY(sql_read_ahead_scan(
	    x, &s->req, s->access.ranges, s->access.n_ranges, &s->cached));
	if (!s->cached.hit)
		return NULL;
	s->probed = true;
	take_ranges(s);
	s->req.counted = sql_count_scan(x->src, &s->req);
	sql_count_rows(x->src, &s->req, s->cached.n);
	return NULL;
}

/* For EXPLAIN ANALYZE: returns the source's totals, if the run is measured. */
static struct sql_unreturned
unreturned_now(const struct sql_exec *x)
{
	return x->meter && x->src->unreturned ? *x->src->unreturned
					      : (struct sql_unreturned){0};
}

static struct err *
measured_next(struct scan *s, bool *more)
{
	struct sql_exec *x = s->node.x;
	struct sql_program_rows *program = &x->meter->program;
	struct sql_unreturned before = unreturned_now(x), after;

	TRY(s->access.points ? points_next(s, more) : ranges_next(s, more));
	after = unreturned_now(x);
	s->node.actual.removed += after.removed - before.removed;
	program->absorbed += after.absorbed - before.absorbed;
	program->joined += after.joined - before.joined;
	program->computed = after.wanted && *more && s->cur.computed;
	return NULL;
}

static struct err *
source_next(struct sql_node *n, bool *more)
{
	struct scan *s = CONTAINER(n, struct scan, node);

	if (!s->cached.hit && n->x->meter)
		return measured_next(s, more);
	if (!s->cached.hit)
		return s->access.points ? points_next(s, more)
					: ranges_next(s, more);
	arena_reset(n->scratch);
	*more = s->at < s->cached.n;
	if (*more)
		s->cur = s->cached.items[s->at++];
	return NULL;
}

/* Returns what the current row has yet to satisfy, or NULL. */
static struct expr *
row_condition(const struct scan *s)
{
	struct str key;

	if (!s->spec->ctid || s->ahead || !s->residual || !s->access.points ||
	    s->req.reverse || s->shadowed)
		return s->residual;
	key = s->access.keys[s->next - s->n_rows + s->at - 1];
	return sql_tid_matches(key, s->cur.vals[s->spec->ctid - 1])
		   ? s->spec->besides_tid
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
	if (!s->begun)
		TRY(try_window(s));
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
			struct ex_ctx ctx = sql_ctx(
			    n->x, n->scratch, vals, s->spec->node.width);

			TRY(ex_test(&ctx, condition, &pass));
		}
		if (!pass) {
			n->actual.removed++;
			continue;
		}
		if (s->lock.relies)
			TRY(sql_check_unshadowed(n->scratch, s->cur.stamp));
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

struct err *
sql_build_scan(
    struct sql_exec *x, const struct sql_plan_node *plan, struct sql_node **out)
{
	const struct sql_scan_spec *spec = plan->u.scan;
	struct scan *s = sql_node_new(x, sizeof *s, "Seq Scan", scan_next);

	*out = &s->node;
	s->node.close = scan_close;
	s->node.role = SQL_PROGRAM_INPUT;
	s->spec = spec;
	s->req = spec->req;
	s->lock = spec->lock;
	s->access = spec->access;
	s->residual = spec->residual;
	s->flat = plan->flat;
	s->offset = spec->offset;
	if (spec->may_repeat || spec->access.n_passes)
		s->seen = map_new(x->arena);
	if (s->residual)
		s->ahead = sql_scan_ahead_new(
		    &(struct sql_scan_input){&s->node, source_next, &s->cur,
			s->spec->pos, s->req.n_columns, s->req.index != NULL},
		    plan->query, s->residual);
	return NULL;
}

/* Only a scan can be in flight beside others, so it replaces points and probes.
 */
struct err *
sql_scan_start(struct sql_node *n)
{
	struct scan *s = scan_of(n);

	if (s->access.points) {
		sql_points_to_ranges(n->x->arena, &s->access);
		s->req.places = s->access.places;
		s->req.n_places = s->access.n_places;
	}
	if (s->access.empty || s->access.points || !s->access.n_ranges)
		return NULL;
	s->probed = s->req.eager = true;
	return range_open(s);
}

bool
sql_scan_locks(const struct sql_node *n, const struct sql_rel *rel)
{
	return sql_is_scan(n) && scan_of(n)->spec->rel == rel &&
	       scan_of(n)->lock.relies;
}

void
sql_scan_carries(struct sql_node *n, const struct sql_change *ch)
{
	struct sql_scan_req *req = &scan_of(n)->req;

	req->carried =
	    sql_carried_columns(n->x->arena, n->x->env, ch, &req->n_carried);
}

/* ---- counting ---- */

struct count {
	struct sql_node node;
	struct val result;
	bool done;
};

static struct err *
count_rows(struct scan *s, struct arena *a, uint64_t *total)
{
	struct sql_exec *x = s->node.x;
	enum sql_probed how;

	TRY(try_window(s));
	*total = s->cached.n;
	if (s->cached.hit)
		return NULL;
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
		s->req.count_only = s->req.with_shadowed = true;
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
	struct sql_unreturned before = unreturned_now(n->x);
	struct sql_spent begun = sql_meter_read(n->x);
	uint64_t total;

	*row = NULL;
	if (c->done)
		return NULL;
	c->done = true;
	TRY(count_rows(scan_of(n->left), n->scratch, &total));
	/* The scan has done the work without being pulled. */
	if (n->x->meter) {
		sql_meter_charge(n->left, &begun);
		n->left->actual.rows = total;
		n->left->actual.removed =
		    unreturned_now(n->x).removed - before.removed;
	}
	c->result = val_int(EX_INT8, (int64_t)total);
	*row = &c->result;
	return NULL;
}

struct sql_node *
sql_build_count(const struct sql_plan_node *plan, struct sql_node *child)
{
	ASSERT(plan->left->u.scan->counted);
	return sql_node_above(
	    plan, child, sizeof(struct count), "Aggregate", count_next);
}
