/* Merges a scan of the cluster with the rows of the write buffer. */
#include "base/guard.h"
#include "base/map.h"
#include "base/mutate.h"
#include "cluster/key.h"
#include "cluster/skip.h"
#include "expr/inverted/terms.h"
#include "expr/pushdown/program.h"
#include "gateway/lock/uses.h"
#include "gateway/txn/overlay_index.h"
#include "gateway/txn/overlay_read.h"
#include "gateway/txn/overlay_skip.h"
#include "gateway/txn/own_candidates.h"
#include "gateway/txn/own_rows.h"
#include "gateway/txn/series_view.h"
#include "gateway/txn/stream.h"
#include "gateway/txn/superseded.h"

/* A scan with a limit up to GUESS_LIMIT_MAX first assumes that the transaction
 * hides at most GUESS_HIDDEN of the cluster's rows. */
#define GUESS_LIMIT_MAX 4096u
#define GUESS_HIDDEN    16u
/* Naming so many of them in a program costs as much as one row that it saves.
 */
#define KEYS_PER_ROW 8.0
/* A scan tests so many of them rather than follow its hints. */
#define TESTED_MAX 32u

/* Rows of the cluster that the overlay has not touched, merged with those that
 * it has. */
struct sql_scan {
	struct gw_overlay_source *os;
	struct arena *arena;
	const struct sql_scan_req *what;
	struct gw_overlay_view view;
	struct sql_scan_req req; /* what the cluster is asked for */
	struct sql_scan *below;  /* NULL: it is not asked */
	bool through;            /* the overlay has nothing here */
	bool below_done;
	const struct expr *recheck; /* see superseded.h; may be NULL */
	struct arena *held_arena;   /* of the row that waits for its turn */
	struct sql_row held;
	bool has_held;
	/* The overlay's next row, and its position in the scan's order. */
	const struct gw_row_change *next;
	struct str next_order;
	struct gw_own_index *own;  /* of a scan by an index */
	struct gw_own_keys listed; /* of a scan that follows its hints */
	/* If the cluster's limit is a guess: the keys that it has returned, the
	 * position of the last one, and the limit that is surely enough. */
	struct map *seen;
	struct str seen_order;
	uint64_t n_seen, safe_limit;
	bool reopened;
	struct gw_skip_guess *guess; /* or NULL */
	bool marks;  /* the cluster's last row is hidden: it only has a position
		      */
	bool doubts; /* the guess may fail after that row */
	struct gw_skip_tally *tally; /* or NULL */
	/* Where the own rows resume after the last group that had enough, and
	 * the request by primary key from there on. */
	struct buf bound;
	struct sql_scan_req *rest;
	struct str prefix; /* of the pinned partition, where the range may be
			    * more */
	uint64_t emitted;
};

static struct err *
next_own(struct sql_scan *sc, struct arena *a)
{
	if (!sc->what->index) {
		sc->next = gw_own_row_after(sc->view,
		    sc->rest ? sc->rest : sc->what, &sc->listed, sc->next);
		sc->next_order = sc->next ? sc->next->key : STR_NONE;
		return NULL;
	}
	sc->next = NULL;
	return sc->own
		   ? gw_own_index_next(sc->own, a, &sc->next, &sc->next_order)
		   : NULL;
}

/* As next_own, but passes the rest of a group of a skip scan. */
static struct err *
next_own_group(
    struct sql_scan *sc, struct arena *a, const struct cl_key_range *group)
{
	const struct sql_scan_req *what = sc->what;
	struct str bound = what->reverse ? group->start : group->end;

	sc->next = NULL;
	if (!bound.len)
		return NULL;
	buf_set(&sc->bound, bound);
	bound = buf_view(&sc->bound);
	if (what->index) {
		gw_own_index_seek(sc->own, bound);
	} else {
		if (!sc->rest)
			sc->rest = arena_dup(sc->arena, what, sizeof *what);
		*(what->reverse ? &sc->rest->end : &sc->rest->start) = bound;
	}
	return next_own(sc, a);
}

/* Each key that the overlay has may hide a row that the cluster gives. */
static void
limit_below(struct sql_scan *sc, size_t hidden)
{
	uint64_t limit = sc->what->limit;

	if (sc->os->src.stmt->snapshot && !sc->what->fresh)
		sc->guess = gw_skip_guess_new(sc->arena, sc->what, hidden);
	sc->req.skip = sc->guess ? gw_skip_guess_field(sc->guess)
				 : cl_skip_widen(sc->what->skip, hidden);
	if (!limit || __builtin_add_overflow(limit, hidden, &sc->safe_limit))
		sc->safe_limit = 0;
	sc->req.limit = sc->safe_limit;
	if (!limit || limit > GUESS_LIMIT_MAX || hidden <= GUESS_HIDDEN)
		return;
	sc->req.limit = limit + GUESS_HIDDEN;
	sc->seen = map_new(sc->arena);
}

/* Returns the scan's program, changed so that it leaves the rows that the
 * transaction has written for `untouched` to drop; or NULL. A search omits rows
 * that lose against others, among which these may be. */
static const struct ex_program *
program_around_writes(const struct sql_scan *sc, size_t written)
{
	const struct sql_scan_req *what = sc->what;
	const struct gw_row_change *c = NULL;
	struct ex_program *p;
	size_t bytes = 0;
	uint32_t cap = 0;

	if (!what->program ||
	    (what->terms && what->terms->op != EX_TERM_NEAREST) ||
	    (what->rows > 0 && written > TESTED_MAX &&
		!mutate("all_writes_named") &&
		(double)written > KEYS_PER_ROW * what->rows))
		return NULL;
	p = arena_dup(sc->arena, what->program, sizeof *p);
	while ((c = what->index ? gw_overlay_from(sc->view, what->table->id,
				      c ? c->key : STR_NONE, c != NULL)
				: gw_own_write_after(sc->view, what, c))) {
		bytes += c->key.len + 2;
		if (bytes > EX_PROGRAM_PLAIN_BYTES)
			return NULL;
		p->plain = arena_more(
		    sc->arena, p->plain, p->n_plain, &cap, sizeof *p->plain);
		p->plain[p->n_plain++] = c->key;
	}
	return p;
}

static struct err *
scan_begin(struct sql_scan *sc, struct arena *a)
{
	struct gw_overlay_source *os = sc->os;
	const struct sql_scan_req *what = sc->what;
	size_t mine =
	    gw_overlay_count(sc->view, what->table->id, what->start, what->end);

	sc->through = mine == 0;
	sc->req = *what;
	if (!sc->through) {
		limit_below(sc, mine);
		sc->req.count_only = false;
		sc->req.program = program_around_writes(sc, mine);
		if (mine > TESTED_MAX && !what->reverse)
			TRY(gw_own_candidates(
			    os, sc->arena, sc->view, what, mine, &sc->listed));
		TRY(gw_superseded_shield(
		    os, sc->arena, sc->view, &sc->req, &sc->recheck));
		TRY(next_own(sc, a));
		sc->held_arena = arena_new(sc->arena, "row");
	}
	return os->below->ops->scan_open(os->below, a, &sc->req, &sc->below);
}

/* By a secondary index: its keys do not say whose partition a row is of. */
static struct err *
index_begin(struct sql_scan *sc, struct arena *a, const struct gw_pinned *p)
{
	struct gw_overlay_source *os = sc->os;
	size_t touched =
	    gw_overlay_count(sc->view, sc->what->table->id, STR_NONE, STR_NONE);

	if (gw_overlay_row_from(sc->view, sc->what->table->id, STR_NONE, false))
		TRY(gw_own_index_open(os->src.stmt, sc->arena, os->overlay,
		    sc->view, sc->what, &sc->own));
	TRY(next_own(sc, a));
	sc->req = *sc->what;
	sc->through = !p && !touched;
	if (!sc->through) {
		sc->prefix = p ? p->prefix : STR_NONE;
		sc->req.limit = sc->req.skip = 0;
		sc->req.program = program_around_writes(sc, touched);
		TRY(gw_superseded_shield(
		    os, sc->arena, sc->view, &sc->req, &sc->recheck));
		if (!p)
			limit_below(sc, touched);
		sc->held_arena = arena_new(sc->arena, "row");
	}
	return os->below->ops->scan_open(os->below, a, &sc->req, &sc->below);
}

void
gw_overlay_scan_close(struct sql_scan *sc)
{
	if (sc->below)
		sc->os->below->ops->scan_close(sc->below);
	arena_free(sc->arena);
}

/* Of several ranges by primary key, those in the pinned partition: the others
 * are for equal values of another type (pin.h). False: there is none. */
static bool
pin_ranges(struct sql_scan *sc, const struct gw_pinned *p)
{
	struct sql_scan_req *what =
	    arena_dup(sc->arena, sc->what, sizeof *what);
	struct cl_key_range *among =
	    NEW_N(sc->arena, struct cl_key_range, what->n_among + 1);
	uint32_t n = 0;

	if (!what->n_among)
		return str_has_prefix(what->start, p->prefix);
	for (uint32_t i = 0; i < what->n_among; i++)
		if (str_has_prefix(what->among[i].start, p->prefix))
			among[n++] = what->among[i];
	if (!n)
		return false;
	what->start = among[0].start;
	what->end = among[n - 1].end;
	what->among = among;
	what->n_among = n;
	sc->what = what;
	return true;
}

struct err *
gw_overlay_scan_open(struct sql_source *s, struct arena *a,
    const struct sql_scan_req *what, struct sql_scan **out)
{
	struct gw_overlay_source *os = gw_overlay_source_of(s);
	struct arena *own = arena_new(a, "overlay scan");
	struct sql_scan *sc = NEW(own, struct sql_scan);
	const struct gw_pinned *p;
	struct err *e;

	*out = NULL;
	gw_stream_stop_for(os->overlay, what->read.table->id);
	if (what->anywhere && os->rules.applied == GW_AT_COMMIT)
		gw_uses_search(os->src.stmt, what->table, what->rewrites);
	sc->os = os;
	sc->arena = own;
	sc->what = what;
	sc->view = what->fresh ? gw_overlay_now(os->overlay) : os->view;
	e = gw_overlay_admit(os, a, &what->read, &p);
	if (!e && gw_series_has_chunks(os, what->table))
		e = gw_series_view(os, own, what->table,
		    (struct cl_key_range){what->start, what->end}, &sc->view);
	if (!e && what->index)
		e = index_begin(sc, a, p);
	else if (!e && p && !pin_ranges(sc, p))
		sc->through = sc->below_done = true;
	else if (!e)
		e = scan_begin(sc, a);
	if (e) {
		e = err_copy(a, e);
		gw_overlay_scan_close(sc);
		return e;
	}
	if (sc->next && (sc->tally = gw_skip_tally_new(own, sc->what)))
		buf_init(&sc->bound, own);
	*out = sc;
	return NULL;
}

static struct err *
below_next(
    struct sql_scan *sc, struct arena *a, struct sql_row *row, bool *more)
{
	const struct sql_source_ops *ops = sc->os->below->ops;

	*more = false;
	if (sc->below_done)
		return NULL;
	TRY(ops->scan_next(sc->below, a, row, more));
	sc->below_done = !*more;
	return NULL;
}

/* A guess has failed: starts again with the safe limit, or the next skip. */
static struct err *
reopen(struct sql_scan *sc)
{
	struct sql_source *below = sc->os->below;

	below->ops->scan_close(sc->below);
	sc->below = NULL;
	sc->req.limit = sc->safe_limit;
	sc->reopened = true;
	if (sc->guess)
		sc->req.skip = gw_skip_guess_field(sc->guess);
	TRY(below->ops->scan_open(below, sc->arena, &sc->req, &sc->below));
	sc->below_done = false;
	return NULL;
}

/* Whether the scan has passed the row before it was reopened. */
static bool
is_passed(const struct sql_scan *sc, const struct sql_row *row)
{
	int order = sc->what->ordered ? str_cmp(row->order, sc->seen_order) : 0;

	return (sc->what->reverse ? order > 0 : order < 0) ||
	       map_get(sc->seen, row->key);
}

/* As below_next, past a guessed limit. */
static struct err *
below_all(struct sql_scan *sc, struct arena *a, struct sql_row *row, bool *more)
{
	if (!sc->seen)
		return below_next(sc, a, row, more);
	if (!sc->reopened) {
		TRY(below_next(sc, a, row, more));
		if (*more) {
			map_put(sc->seen, row->key, sc);
			sc->seen_order = arena_str(sc->arena, row->order);
			sc->n_seen++;
		}
		if (*more || sc->n_seen < sc->req.limit)
			return NULL;
		TRY(reopen(sc));
	}
	do
		TRY(below_next(sc, a, row, more));
	while (*more && is_passed(sc, row));
	return NULL;
}

/* Whether the reader can only tell how many rows there are, as EXISTS does. */
static bool
reads_no_values(const struct sql_scan_req *what)
{
	return what->n_columns < 64 && !what->program &&
	       what->unsent == (UINT64_C(1) << what->n_columns) - 1;
}

/* Whether a hidden row lets the own rows up to it pass, which may be all that
 * the reader wants. Without an order they come last, as in PostgreSQL's heap.
 */
static bool
lets_own_rows_pass(const struct sql_scan *sc)
{
	return sc->next && (sc->what->ordered || reads_no_values(sc->what));
}

/* The cluster's next row that is to be seen, or one that sets sc->marks. */
static struct err *
untouched(struct sql_scan *sc, struct arena *a, struct sql_row *row, bool *more)
{
	for (;;) {
		enum gw_skip_verdict verdict = GW_SKIP_NEW;
		const struct gw_row_change *c;

		TRY(below_all(sc, a, row, more));
		if (!*more || row->computed)
			return NULL;
		c = gw_overlay_find(sc->view, sc->what->table->id, row->key);
		guard_count(c && c->value.len && sc->what->ordered);
		if (c && gw_overlay_may_hide(
			     sc->os, &sc->what->read, SQL_ROW_FREE, c)) {
			if (!sc->what->with_shadowed)
				return err_because(
				    gw_reads_changed(a), ERR_REASON_KEY_REUSED);
			row->stamp = SQL_STAMP_SHADOWED;
			c = NULL;
		}
		if (sc->guess)
			verdict = gw_skip_guess_note(
			    sc->guess, row->order, c != NULL);
		sc->doubts = verdict == GW_SKIP_DOUBT;
		sc->marks =
		    sc->doubts || (c && lets_own_rows_pass(sc) &&
				      !mutate("own_rows_await_cluster"));
		if (sc->marks)
			return NULL;
		if (!c && verdict == GW_SKIP_NEW &&
		    str_has_prefix(row->key, sc->prefix))
			break;
	}
	return sc->recheck ? gw_superseded_recheck(sc->os->src.stmt, a,
				 sc->recheck, row->vals, sc->what->n_columns)
			   : NULL;
}

static struct err *
own_next(struct sql_scan *sc, struct arena *a, struct sql_row *row, bool *more)
{
	*more = false;
	while (sc->next && !*more) {
		TRY(gw_overlay_row_of(
		    sc->os, a, &sc->what->read, sc->next, row, more));
		TRY(next_own(sc, a));
	}
	return NULL;
}

/* In any order: the cluster's first, unless a hidden row lets the others pass.
 */
static struct err *
append_next(
    struct sql_scan *sc, struct arena *a, struct sql_row *row, bool *more)
{
	if (!sc->marks)
		TRY(untouched(sc, a, row, more));
	if (sc->marks) {
		TRY(own_next(sc, a, row, more));
		if (*more)
			return NULL;
		sc->marks = false;
		return untouched(sc, a, row, more);
	}
	return *more ? NULL : own_next(sc, a, row, more);
}

static struct val *
copy_values(struct arena *a, const struct val *vals, uint32_t n)
{
	struct val *out = NEW_N(a, struct val, n + 1);

	for (uint32_t i = 0; i < n; i++)
		out[i] = val_copy(a, vals[i]);
	return out;
}

static void
give_held(struct sql_scan *sc, struct arena *a, struct sql_row *row)
{
	uint32_t n = sc->what->n_columns;

	row->key = arena_str(a, sc->held.key);
	row->order = arena_str(a, sc->held.order);
	row->stamp = sc->held.stamp;
	row->computed = false;
	row->vals = row->stored = copy_values(a, sc->held.vals, n);
	if (sc->held.stored != sc->held.vals)
		row->stored = copy_values(a, sc->held.stored, n);
	sc->has_held = false;
}

/* All own rows up to the held one have been returned, and may be enough. */
static struct err *
pass_mark(struct sql_scan *sc)
{
	sc->has_held = sc->marks = false;
	if (!sc->doubts ||
	    (sc->tally && gw_skip_tally_is_full(sc->tally, sc->held.order)))
		return NULL;
	gw_skip_guess_widen(sc->guess, sc->held.order);
	return reopen(sc);
}

/* Returns the next own row, unless the filter rejects it or its group has had
 * enough. */
static struct err *
give_own(struct sql_scan *sc, struct arena *a, struct sql_row *row, bool *more)
{
	const struct cl_key_range *finished =
	    sc->tally ? gw_skip_tally_finished(sc->tally, sc->next_order)
		      : NULL;

	*more = false;
	if (finished)
		return next_own_group(sc, a, finished);
	TRY(gw_overlay_row_of(sc->os, a, &sc->what->read, sc->next, row, more));
	row->order = arena_str(a, sc->next_order);
	return next_own(sc, a);
}

/* By key. A change that the filter then rejects only costs its turn. */
static struct err *
merge_next(
    struct sql_scan *sc, struct arena *a, struct sql_row *row, bool *more)
{
	for (;;) {
		const struct gw_row_change *c = sc->next;
		int r;

		if (!sc->has_held) {
			arena_reset(sc->held_arena);
			TRY(untouched(
			    sc, sc->held_arena, &sc->held, &sc->has_held));
		}
		*more = sc->has_held;
		if (!c && !sc->has_held)
			return NULL;
		r = !c              ? -1
		    : !sc->has_held ? 1
				    : str_cmp(sc->held.order, sc->next_order);
		if (c && sc->has_held && sc->what->reverse)
			r = -r;
		if (r < 0 && sc->marks) {
			TRY(pass_mark(sc));
			continue;
		}
		if (r < 0)
			give_held(sc, a, row);
		else
			TRY(give_own(sc, a, row, more));
		if (!*more)
			continue;
		if (sc->tally && !row->computed)
			gw_skip_tally_add(sc->tally, row->order);
		return NULL;
	}
}

struct err *
gw_overlay_scan_next(
    struct sql_scan *sc, struct arena *a, struct sql_row *row, bool *more)
{
	uint64_t limit = sc->what->limit;
	struct err *e;

	if (sc->through)
		return below_next(sc, a, row, more);
	*more = false;
	if (limit && sc->emitted >= limit)
		return NULL;
	if (sc->what->ordered && (sc->next || sc->has_held || sc->guess))
		e = merge_next(sc, a, row, more);
	else
		e = append_next(sc, a, row, more);
	if (e)
		return err_copy(a, e);
	sc->emitted += *more;
	return NULL;
}

/* ---- counting ---- */

static struct err *
count_rows(struct sql_scan *sc, struct arena *a, uint64_t *count)
{
	struct arena *row_arena = arena_new(a, "row");
	struct err *e = NULL;

	for (;;) {
		struct sql_row row;
		bool more;

		arena_reset(row_arena);
		TRY_TO(
		    out, e, gw_overlay_scan_next(sc, row_arena, &row, &more));
		if (!more)
			break;
		++*count;
		TRY_TO(out, e, gw_stmt_breathe(sc->os->src.stmt, a));
	}
out:
	if (e)
		e = err_copy(a, e);
	arena_free(row_arena);
	return e;
}

/* Nodes may count when there is nothing to leave out, or to add. */
static bool
nodes_count(const struct gw_overlay_source *os, const struct sql_scan_req *what,
    const struct gw_pinned *p)
{
	uint32_t t = what->table->id;

	if (what->index || gw_series_has_chunks(os, what->table))
		return !p && !gw_overlay_count(os->view, t, STR_NONE, STR_NONE);
	return !gw_overlay_count(os->view, t, what->start, what->end) &&
	       (!p ||
		   (!what->n_among && str_has_prefix(what->start, p->prefix)));
}

/* Otherwise rows come here, and are counted here. */
struct err *
gw_overlay_scan_count(struct sql_source *s, struct arena *a,
    const struct sql_scan_req *what, uint64_t *count)
{
	struct gw_overlay_source *os = gw_overlay_source_of(s);
	struct sql_scan_req req = *what;
	const struct gw_pinned *p;
	struct sql_scan *sc;
	struct err *e;

	*count = 0;
	gw_stream_stop_for(os->overlay, what->read.table->id);
	TRY(gw_overlay_admit(os, a, &what->read, &p));
	if (nodes_count(os, what, p))
		return os->below->ops->scan_count(os->below, a, what, count);
	req.count_only = req.ordered = req.reverse = false;
	TRY(gw_overlay_scan_open(s, a, &req, &sc));
	e = count_rows(sc, a, count);
	gw_overlay_scan_close(sc);
	return e;
}
