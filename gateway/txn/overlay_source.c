#include "gateway/txn/overlay_source.h"
#include "cluster/key.h"
#include "cluster/oid.h"
#include "cluster/pending.h"
#include "gateway/kv/assumed_draw.h"
#include "gateway/kv/change_row.h"
#include "gateway/kv/commit_path.h"
#include "gateway/kv/early_rows.h"
#include "gateway/kv/exchange.h"
#include "gateway/kv/retained.h"
#include "gateway/kv/snapshot.h"
#include "gateway/kv/source_large.h"
#include "gateway/kv/source_network.h"
#include "gateway/kv/xmin.h"
#include "gateway/lock/partner_uses.h"
#include "gateway/lock/tablelock.h"
#include "gateway/lock/uses.h"
#include "gateway/txn/ahead.h"
#include "gateway/txn/capture_rows.h"
#include "gateway/txn/conflict.h"
#include "gateway/txn/exclusion.h"
#include "gateway/txn/guess.h"
#include "gateway/txn/lock_mark.h"
#include "gateway/txn/overlay_read.h"
#include "gateway/txn/own_rows.h"
#include "gateway/txn/series_view.h"
#include "gateway/txn/truncated.h"
#include "gateway/worker/view.h"
#include "sql/plan/plan_tid.h"

/* Nodes run programs over a table with at most so many uncommitted writes. */
#define PROGRAM_WRITES_MAX 8192u

struct gw_overlay_source *
gw_overlay_source_of(struct sql_source *s)
{
	return CONTAINER(gw_source_of(s), struct gw_overlay_source, src);
}

/* ---- the partition ---- */

struct err *
gw_overlay_pinned(struct gw_overlay_source *os, struct arena *a,
    const struct cl_table *t, const struct gw_pinned **out)
{
	struct gw_pinned *p = os->pinned;
	struct err *e;

	*out = NULL;
	/* Values of unique indexes go with rows, but may lie elsewhere. */
	if (!os->rules.pins || t->index)
		return NULL;
	while (p && p->t != t)
		p = p->next;
	if (!p) {
		e = gw_pins_table(
		    os->rules.pins, os->src.arena, os->env, t, &p);
		if (e)
			return err_copy(a, e);
		p->next = os->pinned;
		os->pinned = p;
	}
	*out = p;
	return NULL;
}

static struct err *
overlay_reach(
    struct sql_source *s, struct arena *a, const struct sql_bounds *what)
{
	struct gw_overlay_source *os = gw_overlay_source_of(s);
	const struct gw_pinned *p;

	if (what->n_ranges)
		TRY(gw_table_await_early(os->src.stmt, a, what->table));
	else if (!what->n_keys && gw_uses_is_strict(os->src.stmt))
		TRY(gw_table_await_insert(os->src.stmt, a, what->table));
	TRY(gw_overlay_pinned(os, a, what->table, &p));
	if (p)
		TRY(gw_pins_reach(os->rules.pins, a, p, what));
	return os->below->ops->reach ? os->below->ops->reach(os->below, a, what)
				     : NULL;
}

struct err *
gw_overlay_admit(struct gw_overlay_source *os, struct arena *a,
    const struct sql_read *what, const struct gw_pinned **out)
{
	*out = NULL;
	TRY(gw_uses_reach_read(os->src.stmt, a, what->table));
	if (os->rules.applied == GW_AT_COMMIT && what->in_snapshot)
		TRY(gw_truncated_check(
		    os->src.stmt, a, os->overlay, what->table));
	return what->anywhere ? NULL
			      : gw_overlay_pinned(os, a, what->table, out);
}

/* ---- rows ---- */

struct err *
gw_overlay_row_of(struct gw_overlay_source *os, struct arena *a,
    const struct sql_read *what, const struct gw_row_change *c,
    struct sql_row *row, bool *found)
{
	struct gw_row_in in = {
	    what, c->key, c->value, .filter = what->filter, .own = true};

	/* An unpacked sample may live no longer than its scan. */
	if (gw_series_has_chunks(os, what->table)) {
		in.key = arena_str(a, in.key);
		in.value = arena_str(a, in.value);
	}
	in.value = gw_xmin_for_read(os->src.stmt, a, what, in.value);
	TRY(gw_source_row(&os->src, a, &in, row, found));
	row->stamp = c->seq;
	return NULL;
}

bool
gw_overlay_may_hide(const struct gw_overlay_source *os,
    const struct sql_read *what, enum sql_row_lock lock,
    const struct gw_row_change *c)
{
	const struct gw_snapshot *snap = os->src.stmt->snapshot;
	const struct cl_table *t = what->table;

	return snap && snap->lasting && what->in_snapshot &&
	       (t->index ? t->index->unique && !lock
			 : cl_table_has_key(t) && !t->series.window_us) &&
	       (c->cond == GW_IF_ABSENT || c->cond == GW_IF_STILL_ABSENT);
}

/* ---- the rest ---- */

/* A commit that fails cannot be repeated in place after earlier writes. */
static bool
may_assume(const struct gw_overlay_source *os, const struct sql_ahead *next)
{
	return next->retries && os->rules.applied == GW_AT_ITS_END &&
	       !os->src.base.bit_by_bit && !os->wrote && !os->has_assumed &&
	       !os->src.stmt->locks;
}

static void
overlay_ahead(
    struct sql_source *s, struct arena *a, const struct sql_ahead *next)
{
	struct gw_overlay_source *os = gw_overlay_source_of(s);

	if (os->src.stmt->worker->conf->no_shortcuts)
		return;
	for (uint32_t i = 0; i < next->n_reads; i++)
		if (gw_overlay_any(os->overlay, next->reads[i].table->id,
			next->reads[i].key))
			return;
	if (next->lookup && gw_overlay_get(os->overlay, next->writes->table->id,
				next->writes->key))
		return;
	if (!os->src.stmt->ops->guesses && !os->rules.pins)
		gw_early_rows_announce(os->cluster, a, next);
	os->assumes = may_assume(os, next);
	os->has_assumed |= os->assumes;
	if (os->rules.applied == GW_AT_COMMIT && !os->src.stmt->ops->guesses)
		gw_ahead_lock(os->src.stmt, a, os->overlay, next);
}

/* Only a statement that commits by itself, and claims no keys before that, can
 * leave the draw of assumed sequence values to its commit. That needs the
 * operator's consent, because a lost answer then leaves the values unknown. */
static struct err *
confirm_for_writes(const struct gw_overlay_source *os, struct arena *a,
    const struct sql_write *w, size_t n)
{
	const struct gw_stmt *s = os->src.stmt;
	bool later = s->ops->assumed && s->worker->conf->fast.attached_draw &&
		     os->rules.applied == GW_AT_ITS_END &&
		     !os->src.base.bit_by_bit && !s->locks;

	for (size_t i = 0; later && i < n; i++)
		later = !gw_adds_exclusion(&w[i]);
	return later ? NULL : gw_confirm_assumed(s->ops, a);
}

static struct err *
overlay_write(
    struct sql_source *s, struct arena *a, struct sql_write *w, size_t n)
{
	TRY(confirm_for_writes(gw_overlay_source_of(s), a, w, n));
	return gw_overlay_write(s, a, w, n);
}

static struct err *
overlay_finish(
    struct sql_source *s, struct arena *a, struct sql_write *w, size_t n)
{
	gw_overlay_source_of(s)->assumes = false;
	TRY(confirm_for_writes(gw_overlay_source_of(s), a, w, n));
	return gw_overlay_finish(s, a, w, n);
}

static void
overlay_hidden_key(struct sql_source *s, const struct cl_table *t,
    uint64_t *block, uint32_t *counter)
{
	struct sql_source *below = gw_overlay_source_of(s)->below;

	below->ops->hidden_key(below, t, block, counter);
}

static struct err *
overlay_check(struct sql_source *s, struct arena *a)
{
	struct sql_source *below = gw_overlay_source_of(s)->below;
	struct gw_guesses *g = gw_source_of(s)->stmt->ops->guesses;

	if (g)
		TRY(gw_guesses_check(g, a));
	return below->ops->check(below, a);
}

/* The next two ask the nodes about changes, which guesses do not cover. */
static struct err *
overlay_trace(
    struct sql_source *s, struct arena *a, struct sql_row_trace *rows, size_t n)
{
	struct gw_guesses *g = gw_source_of(s)->stmt->ops->guesses;

	return g ? gw_guesses_reject(g, a) : gw_conflict_trace(s, a, rows, n);
}

static struct err *
overlay_changes(struct sql_source *s, struct arena *a,
    const struct sql_scan_req *what, uint64_t *changes)
{
	struct gw_guesses *g = gw_source_of(s)->stmt->ops->guesses;

	return g ? gw_guesses_reject(g, a)
		 : gw_scan_changes(s, a, what, changes);
}

/* Whether every row that a scan of t matches has to reach the gateway. */
static bool
needs_all_rows(const struct gw_overlay_source *os, const struct cl_table *t)
{
	return os->src.stmt->ops->guesses ||
	       (os->rules.reads && !gw_reads_may_omit(os->src.stmt, t));
}

/* Nodes know nothing of a pinned partition. */
static bool
overlay_runs_programs(struct sql_source *s, const struct cl_table *t)
{
	const struct gw_overlay_source *os = gw_overlay_source_of(s);
	size_t written = gw_overlay_count(os->view, t->id, STR_NONE, STR_NONE);

	if (written &&
	    (written > PROGRAM_WRITES_MAX || t->series.window_us ||
		!gw_has_level(os->src.stmt, CL_FEATURE_SCAN_OPTIONS)))
		return false;
	return !os->rules.pins && !needs_all_rows(os, t) &&
	       gw_source_runs_programs(s, t);
}

/* A read set would miss the rows that a program joins to. */
static bool
overlay_has_written(struct sql_source *s, const struct cl_table *t)
{
	return gw_overlay_source_of(s)->rules.reads ||
	       gw_overlay_count(gw_overlay_source_of(s)->view, t->id, STR_NONE,
		   STR_NONE) > 0;
}

static bool
overlay_wrote_row(
    struct sql_source *s, const struct cl_table *t, struct str key)
{
	return gw_overlay_get(gw_overlay_source_of(s)->overlay, t->id, key);
}

/* A table lock above SHARE keeps a gate for loads. */
static bool
overlay_is_changing(
    struct sql_source *s, struct arena *a, const struct cl_table *t)
{
	const struct gw_stmt *stmt = gw_overlay_source_of(s)->src.stmt;

	if (!stmt->view || !stmt->view->uses)
		return false;
	if (t->partitioning.strategy)
		return cl_pending_any(gw_catalog_now(stmt->worker->catalog)) ||
		       gw_gates_any(stmt->view->uses);
	return gw_view_holder(stmt->view, stmt->worker, a, t->id) ||
	       (gw_gates_any(stmt->view->uses) &&
		   gw_gates_keep(
		       stmt->view->uses, cl_table_oid(t), GW_TO_LOAD));
}

static void
overlay_enter_partition(struct sql_source *s, const struct cl_table *top,
    const struct cl_table *t, bool writes)
{
	gw_partner_use_ancestors(
	    gw_overlay_source_of(s)->src.stmt, top, t, writes);
}

/* Each uncommitted write counts as a new row. */
static uint64_t
overlay_table_rows(struct sql_source *s, const struct cl_table *t)
{
	return gw_source_table_rows(s, t) +
	       gw_overlay_count(
		   gw_overlay_source_of(s)->view, t->id, STR_NONE, STR_NONE);
}

static void
overlay_network(
    struct sql_source *s, const struct cl_table *t, struct sql_network *out)
{
	gw_source_network(s, t, out);
	if (needs_all_rows(gw_overlay_source_of(s), t))
		out->takes_candidates = out->takes_hints = false;
}

/* The leader commits the change at once, so it must be all that the transaction
 * does. */
static bool
changes_rows(struct sql_source *s, const struct cl_table *t)
{
	const struct gw_overlay_source *os = gw_overlay_source_of(s);

	return os->rules.applied != GW_AT_COMMIT && !os->wrote && !os->relied &&
	       !gw_captures(os, t) && gw_commit_at_leader(os->src.stmt, t);
}

static struct err *
change_at_leader(
    struct sql_source *s, struct arena *a, struct sql_row_change *c)
{
	return gw_change_row(gw_source_of(s)->stmt, a, c);
}

static const struct sql_source_ops overlay_ops = {
    .get = gw_overlay_get_rows,
    .trace = overlay_trace,
    .scan_open = gw_overlay_scan_open,
    .scan_next = gw_overlay_scan_next,
    .scan_close = gw_overlay_scan_close,
    .scan_count = gw_overlay_scan_count,
    .changes = overlay_changes,
    .write = overlay_write,
    .finish = overlay_finish,
    .ahead = overlay_ahead,
    .hidden_key = overlay_hidden_key,
    .reach = overlay_reach,
    .statistics = gw_overlay_statistics,
    .check = overlay_check,
    .network = overlay_network,
    .scan_sample = gw_scan_sample,
    .term_statistics = gw_source_statistics,
    .runs_programs = overlay_runs_programs,
    .has_written = overlay_has_written,
    .wrote_row = overlay_wrote_row,
    .is_changing = overlay_is_changing,
    .enter_partition = overlay_enter_partition,
    .follow = gw_source_follow,
    .lock_mark = gw_overlay_lock_mark,
    .unlock_since = gw_overlay_unlock_since,
    .lock_writes = gw_overlay_lock_writes,
    .exchange = gw_exchange_open,
    .table_rows = overlay_table_rows,
    .changes_rows = changes_rows,
    .change_row = change_at_leader,
};

struct sql_source *
gw_overlay_source_new(struct arena *a, struct gw_stmt *s, struct gw_overlay *o,
    const struct gw_overlay_rules *rules, const struct sql_env *env)
{
	struct gw_overlay_source *os = NEW(a, struct gw_overlay_source);
	struct gw_large_seen *seen = NEW(a, struct gw_large_seen);

	if (rules->applied == GW_BATCH_BY_BATCH)
		os->cluster = gw_source_new(a, s);
	else if (rules->applied == GW_AT_COMMIT && s->ops->guesses)
		os->cluster = gw_guess_source(a, s);
	else
		os->cluster = gw_ahead_source(a, s);
	os->below = os->cluster;
	seen->arena = a;
	gw_source_of(os->cluster)->large_seen = seen;
	if (rules->reads)
		os->below = gw_reads_source(a, os->below, rules->reads);
	os->src = *gw_source_of(os->below);
	os->src.base.ops = &overlay_ops;
	os->src.base.bit_by_bit = rules->applied == GW_BATCH_BY_BATCH;
	os->src.base.ignores_reach = !rules->pins;
	os->src.base.repeatable = rules->repeatable;
	os->src.base.locks_rows = s->locks != NULL;
	os->overlay = o;
	os->view = rules->view ? *rules->view : gw_overlay_now(o);
	os->newest = gw_overlay_newest(o);
	os->follows = gw_overlay_follows(o);
	os->rules = *rules;
	os->env = env;
	/* A statement's own one lasts as long as `a`. */
	if (rules->applied == GW_AT_COMMIT) {
		gw_overlay_ref(o);
		arena_cleanup(a, gw_overlay_unref_ev, o);
	}
	return &os->src.base;
}

void
gw_overlay_source_expect(struct sql_source *s, const struct sql_plan *plan)
{
	bool whole;

	if (plan && !gw_source_of(s)->stmt->worker->conf->no_shortcuts &&
	    sql_may_change_by_tid(plan, &whole))
		gw_retained_enable(
		    gw_source_of(gw_overlay_source_of(s)->cluster), whole);
}

struct gw_overlay *
gw_overlay_source_buffer(struct sql_source *s)
{
	return gw_overlay_source_of(s)->overlay;
}

struct gw_overlay *
gw_overlay_source_promote(
    struct sql_source *s, const struct gw_overlay_rules *rules)
{
	struct gw_overlay_source *os = gw_overlay_source_of(s);

	os->rules = *rules;
	os->assumes = os->wrote = false;
	gw_overlay_ref(os->overlay);
	return os->overlay;
}
