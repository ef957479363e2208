/* Writes of a transaction go into its overlay.  A statement that is a
 * transaction by itself is committed when it finishes. */
#include "base/mutate.h"
#include "cluster/entry_table.h"
#include "cluster/feature.h"
#include "cluster/row.h"
#include "expr/large.h"
#include "gateway/kv/commit_path.h"
#include "gateway/kv/key_share.h"
#include "gateway/kv/source_large.h"
#include "gateway/kv/watch.h"
#include "gateway/kv/xmin.h"
#include "gateway/lock/parent_uses.h"
#include "gateway/lock/registration.h"
#include "gateway/lock/rowlocks.h"
#include "gateway/lock/tablelock.h"
#include "gateway/lock/uses.h"
#include "gateway/txn/capture.h"
#include "gateway/txn/capture_rows.h"
#include "gateway/txn/commit.h"
#include "gateway/txn/departure.h"
#include "gateway/txn/entry_writes.h"
#include "gateway/txn/exclusion.h"
#include "gateway/txn/fence.h"
#include "gateway/txn/guess.h"
#include "gateway/txn/later_index.h"
#include "gateway/txn/lock_only.h"
#include "gateway/txn/nested_ddl.h"
#include "gateway/txn/overlay_int.h"
#include "gateway/txn/overwrite.h"
#include "gateway/txn/rekey.h"
#include "gateway/txn/series_write.h"
#include "gateway/txn/stream.h"
#include "gateway/txn/write_lookup.h"
#include "gateway/worker/view.h"
#include "gateway/worker/worker.h"
#include "sql/access/usage.h"
#include "sql/constraint/published.h"
#include "sql/constraint/unique.h"

/* A call with this many writes is part of a bulk load. */
#define BULK_WRITES 1024u
#define SAMPLE_KEYS 256u

/* ---- writes ---- */

static bool
has_changes(struct gw_overlay *o, uint32_t table)
{
	return gw_overlay_count(gw_overlay_now(o), table, STR_NONE, STR_NONE) >
	       0;
}

/* A transaction that wrote the table before another one took hold of it cannot
 * commit, so it does not wait. */
static struct err *
may_write(struct writing *wr, const struct cl_table *t)
{
	struct gw_stmt *stmt = wr->os->src.stmt;
	struct err *e = gw_view_may_write(stmt, wr->arena, t);

	if (e && gw_overlay_count(wr->os->view, t->id, STR_NONE, STR_NONE) &&
	    !gw_lock_only(
		stmt, wr->os->view, gw_overlay_table(wr->os->overlay, t->id))) {
		(void)gw_view_take_blocker(stmt->view);
		stmt->stale = false;
	}
	return e;
}

/* The transaction's entry of the table, with a catalog that stays. */
static struct err *
entry_of(struct writing *wr, const struct cl_table *t,
    const struct gw_overlay_table **out)
{
	struct gw_stmt *stmt = wr->os->src.stmt;
	const struct cl_table *newest;
	struct cl_catalog *now;

	TRY(gw_nested_ddl_adopt(wr->os, wr->arena, wr->w, wr->n, &t));
	now = gw_catalog_now(stmt->worker->catalog);
	newest = cl_catalog_table(now, t->id);
	*out = gw_overlay_table(wr->os->overlay, t->id);
	if (*out &&
	    ((*out)->t->version != t->version ||
		(newest && newest->version != t->version)) &&
	    !has_changes(wr->os->overlay, t->id))
		*out = NULL; /* what it wrote was cut */
	if (*out && (*out)->t->version < t->version)
		(void)gw_later_index_adopt(stmt, *out);
	if (*out && (*out)->t->version > t->version)
		return gw_source_stale(&wr->os->src, wr->arena);
	if (*out && (*out)->t->version != t->version)
		return err_hint(ERR(wr->arena, ERRCODE_SERIALIZATION_FAILURE,
				    "table \"%.*s\" was altered after the "
				    "transaction wrote to it",
				    STR_FMT(t->name)),
		    "Roll back and retry the transaction.");
	if (*out)
		return NULL;
	if (!newest || newest->version != t->version)
		return gw_source_stale(&wr->os->src, wr->arena);
	*out = gw_overlay_add_table(wr->os->overlay, newest, now);
	return NULL;
}

/* The same, as a writer of the table. A statement with an old plan must not
 * become one, because after its restart it may only lock rows. */
static struct err *
table_of(struct writing *wr, const struct cl_table *t,
    const struct gw_overlay_table **out)
{
	struct gw_stmt *stmt = wr->os->src.stmt;
	bool waited;

	if (stmt->atomic_locks)
		TRY(gw_table_register_writer(stmt, wr->arena,
		    t->index ? t->index->table : t->id, &waited));
	TRY(may_write(wr, t));
	TRY(entry_of(wr, t, out));
	return gw_uses_reach_write(stmt, wr->arena, t, false);
}

/* What w makes of a key that the transaction has not touched. False: nothing,
 * since the key is taken. */
static bool
first_change(const struct writing *wr, const struct sql_write *w,
    struct gw_row_change *c)
{
	switch (w->kind) {
	case SQL_INSERT:
		/* An upsert is an update that found nothing: the last writer
		 * wins, unless something goes with the row. */
		if (!w->upsert || wr->os->rules.validate ||
		    (w->tied && !mutate("upsert_unconditioned")))
			c->cond = w->looked ? GW_IF_STILL_ABSENT : GW_IF_ABSENT;
		return !wr->taken[w - wr->w];
	case SQL_UPDATE:
	case SQL_DELETE:
		/* A value that goes with its row follows the row's fate. */
		if (w->stamp && (wr->os->rules.validate || w->tied)) {
			c->cond = GW_IF_STAMP;
			c->stamp = w->stamp;
		}
		return true;
	case SQL_UPSERT:
		return true;
	}
	UNREACHABLE();
}

/* What w makes of a change that is there already: what the cluster's row must
 * be stays as it was. False: nothing, as in first_change. */
static bool
next_change(const struct sql_write *w, const struct gw_row_change *old,
    struct gw_row_change *c)
{
	c->cond = old->cond;
	c->stamp = old->stamp;
	switch (w->kind) {
	case SQL_INSERT:
		return gw_change_deletes(old);
	case SQL_UPDATE:
	case SQL_DELETE:
		if (w->stamp &&
		    (gw_change_deletes(old) || old->seq != w->stamp))
			return false;
		c->idle = w->kind == SQL_DELETE &&
			  (old->cond == GW_IF_ABSENT ||
			      old->cond == GW_IF_STILL_ABSENT);
		/* If others have made the row meanwhile, the entries and the
		 * children that go with it are theirs. */
		if (c->idle && w->tied)
			c->cond = GW_IF_NEVER_THERE;
		return true;
	case SQL_UPSERT:
		return true;
	}
	UNREACHABLE();
}

static bool
asks_for_row(const struct gw_row_change *c)
{
	return c->cond == GW_IF_STAMP || c->cond == GW_IF_PRESENT;
}

static bool
is_backfilled(const struct cl_table *t)
{
	return t->index && t->index->state == CL_INDEX_BUILDING;
}

/* The state of the index does not matter: its build may have ended between the
 * statement's plan and its guard. */
static bool
guards_absent_entry(const struct gw_row_change *c)
{
	return c->idle && c->cond == GW_IF_NEVER_THERE && c->table->t->index;
}

/* c takes the place of an idle change, if there is one. What was done since
 * rests on that, and its lock may have been lost: so c has to ask as much. */
static void
keep_asking(const struct gw_overlay *o, struct gw_row_change *c)
{
	const struct gw_row_change *old =
	    gw_overlay_any(o, c->table->t->id, c->key);

	if (!old || !old->idle || !gw_change_matters(old))
		return;
	/* An insert replaces a guard. If the guard found no entry, one that has
	 * appeared since may be the backfill's, and so no duplicate. */
	if (c->cond == GW_IF_ABSENT &&
	    (guards_absent_entry(old) || is_backfilled(old->table->t))) {
		if (old->cond == GW_IF_NEVER_THERE)
			c->cond = GW_IF_STILL_ABSENT;
		return;
	}
	c->locked |= c->idle && old->locked;
	if (c->cond != GW_IF_ANY && asks_for_row(c) != asks_for_row(old)) {
		/* There and not there: COMMIT finds no row with this stamp. */
		c->cond = GW_IF_STAMP;
		c->stamp = 0;
		c->guarded = c->idle;
	} else if (old->guarded ||
		   (c->cond == GW_IF_ANY && !asks_for_row(old))) {
		c->cond = old->cond;
		c->stamp = old->stamp;
		c->guarded = c->idle && old->guarded;
	}
}

static struct err *
too_much(const struct writing *wr)
{
	const struct gw_overlay_rules *rules = &wr->os->rules;
	struct err *e = ERR(wr->arena, ERRCODE_PROGRAM_LIMIT_EXCEEDED,
	    "the %s's writes exceed %s",
	    rules->applied == GW_AT_COMMIT ? "transaction" : "statement",
	    rules->bytes_name);

	return err_hint(e, "%s",
	    rules->applied == GW_AT_COMMIT
		? "The statement had no effect. The transaction's earlier "
		  "writes are kept."
		: GW_BIT_BY_BIT_HINT);
}

static struct err *
mark_ignored_keys(struct writing *wr, const struct sql_write *w,
    const struct gw_row_change *old, struct gw_row_change *c)
{
	if (w->kind != SQL_DELETE) {
		if (old)
			gw_fence_mark_child(wr->os->env, w->table, old, c);
	} else if (wr->asked == w->table) {
		c->unfenced = wr->unfenced;
		c->keys_off = wr->keys_off;
	} else {
		TRY(gw_fence_mark_parent(
		    wr->os->src.stmt, wr->arena, wr->os->env, w->table, c));
		wr->asked = w->table;
		wr->unfenced = c->unfenced;
		wr->keys_off = c->keys_off;
	}
	return NULL;
}

static bool
is_oversize(const struct gw_stmt *s, const struct cl_table *t, size_t bytes)
{
	return bytes && (bytes > ex_large_target(t) || bytes > s->row_max) &&
	       ex_large_allowed(s->catalog, t);
}

/* A pointer that is carried on is good only while the row is the one read. */
static void
note_large(const struct gw_overlay_source *os, const struct sql_write *w,
    const struct gw_row_change *old, struct gw_row_change *c)
{
	if (!old && c->cond == GW_IF_ANY && cl_row_is_large(c->value) &&
	    !mutate("pointer_carried_blindly")) {
		c->cond = GW_IF_STAMP;
		c->stamp = w->stamp;
	}
	c->large = (old && old->large) ||
		   is_oversize(os->src.stmt, w->table, c->value.len) ||
		   gw_large_was_seen(&os->src, w->table, w->key);
}

static bool
has_nested_writes(const struct gw_overlay_source *os)
{
	for (const struct gw_row_change *c = gw_overlay_newest(os->overlay);
	     c && c != os->newest; c = c->older)
		if (c->depth > os->rules.depth)
			return true;
	return false;
}

struct err *
gw_overlay_check_nested(const struct gw_overlay_source *os, struct arena *a,
    const struct sql_write *w)
{
	const struct gw_row_change *now =
	    gw_overlay_any(os->overlay, w->table->id, w->key);
	const struct gw_row_change *then =
	    gw_overlay_find(os->view, w->table->id, w->key);

	if (w->kind == SQL_INSERT || !now || now->depth <= os->rules.depth ||
	    (then && then->seq == now->seq))
		return NULL;
	return err_hint(
	    ERR(a, ERRCODE_TRIGGERED_DATA_CHANGE_VIOLATION,
		"tuple to be %s was already modified by an operation "
		"triggered by the current command",
		w->kind == SQL_UPDATE ? "updated" : "deleted"),
	    "Consider using an AFTER trigger instead of a BEFORE trigger to "
	    "propagate changes to other rows.");
}

static struct err *
run_again(struct gw_overlay_source *os, struct arena *a)
{
	os->src.stmt->again = true;
	return err_hint(ERR(a, ERRCODE_SERIALIZATION_FAILURE,
			    "could not serialize access due to concurrent "
			    "update"),
	    "Nothing was applied; the statement may be retried.");
}

/* A guard that fails is no conflict with the snapshot: the executor only looks
 * the entry up again. An earlier change of the entry makes the guard needless,
 * since its precondition, or that of the owning row, excludes the backfill. */
static struct err *
guard_entry(struct writing *wr, struct sql_write *w)
{
	const struct gw_row_change *old =
	    gw_overlay_any(wr->os->overlay, w->table->id, w->key);
	struct gw_row_change c = {.key = w->key,
	    .cond = w->stamp ? GW_IF_STAMP : GW_IF_NEVER_THERE,
	    .stamp = w->stamp,
	    .idle = true,
	    .guarded = w->stamp != 0};

	if (old && gw_change_matters(old) && old->cond != GW_IF_PRESENT)
		return NULL;
	if (wr->changed[w - wr->w]) {
		w->result = SQL_WRITE_CHANGED;
		return NULL;
	}
	TRY(table_of(wr, w->table, &c.table));
	keep_asking(wr->os->overlay, &c);
	return gw_overlay_put(wr->os->overlay, &c);
}

/* w has found its key taken. If a guard had found that entry absent, it may
 * belong to a row version that the transaction replaces: 23505 would be false.
 */
static struct err *
check_guard(struct writing *wr, const struct sql_write *w)
{
	struct gw_overlay_source *os = wr->os;
	const struct gw_row_change *c =
	    gw_overlay_any(os->overlay, w->table->id, w->key);

	if (!c || !guards_absent_entry(c))
		return NULL;
	return os->rules.applied == GW_AT_COMMIT ? gw_reads_changed(wr->arena)
						 : run_again(os, wr->arena);
}

/* w changes a row that the transaction has changed before. */
static struct err *
check_published(const struct writing *wr, const struct sql_write *w,
    const struct gw_row_change *old)
{
	uint32_t first = CL_PUBLISH_UPDATE, second = CL_PUBLISH_UPDATE;

	if (gw_change_deletes(old))
		first = CL_PUBLISH_DELETE;
	else if (old->inserted)
		first = CL_PUBLISH_INSERT;
	if (w->kind == SQL_DELETE)
		second = CL_PUBLISH_DELETE;
	else if (first == CL_PUBLISH_DELETE)
		second = CL_PUBLISH_INSERT;
	return gw_capture_require(wr->os->src.stmt, wr->os->overlay,
	    w->table->database,
	    sql_check_published_again(
		wr->arena, wr->os->src.stmt->catalog, w->table, first, second));
}

/* Whether the commit must wait for KEY SHARE locks on the row. A leader takes
 * any new row version for a change of non-key columns, unless it is told. */
static bool
needs_unshared(const struct gw_stmt *s, const struct sql_write *w,
    const struct gw_row_change *old)
{
	bool changes_key =
	    (w->kind == SQL_UPDATE && w->tied && !w->key_stays) ||
	    (old && (old->unshared || gw_change_deletes(old)));

	return changes_key && !w->table->index &&
	       (!s->locks || gw_write_lock_held(s, w) < SQL_ROW_UPDATE) &&
	       gw_has_level(s, CL_FEATURE_IMPLIED_LOCKS) &&
	       !mutate("key_change_shared");
}

/* The row is encoded in `scratch`. */
static struct err *
write_one(struct writing *wr, struct arena *scratch, struct sql_write *w)
{
	struct gw_overlay_source *os = wr->os;
	const struct gw_row_change *known =
	    gw_overlay_any(os->overlay, w->table->id, w->key);
	const struct gw_row_change *old = known && !known->idle ? known : NULL;
	struct gw_row_change c = {.key = w->key, .depth = os->rules.depth};
	bool fits = old ? next_change(w, old, &c)
			: !wr->changed[w - wr->w] && first_change(wr, w, &c);

	w->result = SQL_WRITE_DONE;
	if (gw_entries_abandoned(os->src.stmt, os->src.stmt->catalog, w->table))
		return NULL;
	if (sql_unique_is_guard(w))
		return guard_entry(wr, w);
	if (wr->taken[w - wr->w])
		TRY(check_guard(wr, w));
	/* A row that the transaction had inserted leaves no change if it goes.
	 */
	if (!fits || (!old && w->kind != SQL_INSERT &&
			 gw_overlay_find(os->view, w->table->id, w->key)))
		TRY(gw_overlay_check_nested(os, wr->arena, w));
	if (!fits) {
		w->result = w->kind == SQL_INSERT ? SQL_WRITE_EXISTS
						  : SQL_WRITE_CHANGED;
		/* With `old`, another part of the statement was first. */
		return w->kind != SQL_INSERT && os->rules.repeatable && !old
			   ? gw_reads_changed(wr->arena)
			   : NULL;
	}
	if (old)
		TRY(check_published(wr, w, old));
	/* Its INSERT has seen that the key was free. */
	if (c.idle && os->rules.reads)
		TRY(gw_reads_row(
		    os->rules.reads, wr->arena, w->table, w->key, 0));
	if (wr->recent != w->table)
		TRY(table_of(wr, w->table, &wr->entry));
	wr->recent = w->table;
	c.table = wr->entry;
	if (known && !old)
		keep_asking(os->overlay, &c);
	c.unshared =
	    w->kind != SQL_DELETE && needs_unshared(os->src.stmt, w, old);
	if (old || c.stamp == w->stamp)
		c.same_columns = gw_same_columns(os->src.stmt, w) &
				 (old ? old->same_columns : UINT32_MAX);
	c.inserted = old ? old->inserted : w->kind == SQL_INSERT;
	TRY(mark_ignored_keys(wr, w, old, &c));
	TRY(gw_source_encode_large(&os->src, scratch, w, &c.value));
	sql_count_write(&os->src.base, w->key.len + c.value.len);
	note_large(os, w, old, &c);
	if (wr->captured && !old)
		gw_overwrite_note(os->overlay, w, &c);
	c.value = gw_xmin_for_write(os->src.stmt, scratch, w, c.value);
	TRY(gw_overlay_put(os->overlay, &c));
	if (wr->captured)
		gw_capture_row(wr->captured, w, c.value);
	gw_overlay_note_departure(os->overlay, w, wr->first_seq);
	if (w->kind == SQL_INSERT && os->rules.applied == GW_AT_COMMIT &&
	    !cl_table_has_key(w->table))
		gw_rowlocks_note_insert(os->src.stmt, w->table, w->key);
	if (!os->rules.bytes_max ||
	    gw_overlay_bytes(os->overlay) <= os->rules.bytes_max)
		return NULL;
	return too_much(wr);
}

/* The commit checks that the keys are free, so a load that is a transaction by
 * itself looks up only its first few. These show at once if the data has been
 * loaded before. A duplicate must still be reported before a missing parent. */
static struct err *
look_early(struct writing *wr)
{
	const struct gw_overlay_source *os = wr->os;
	struct writing sample = *wr;

	if (os->rules.applied != GW_AT_ITS_END || os->src.stmt->locks ||
	    wr->n < BULK_WRITES || wr->w[0].whole)
		return gw_writes_look_up(wr);
	sample.n = os->wrote ? 0 : SAMPLE_KEYS;
	return gw_writes_look_up(&sample);
}

/* Whether the call changes a row that the backfill of an index may reach. */
static bool
meets_backfill(const struct writing *wr)
{
	const struct cl_catalog *c = wr->os->env->catalog;
	const struct cl_table *t = NULL;
	const struct cl_index *x;

	for (size_t i = 0; i < wr->n; i++) {
		if (wr->w[i].kind == SQL_INSERT || wr->w[i].table == t)
			continue;
		t = wr->w[i].table;
		for (size_t at = 0; (x = cl_index_each(c, t->id, &at));)
			if (x->entries && x->state == CL_INDEX_BUILDING)
				return true;
	}
	return false;
}

/* A backfilled entry would fail BEGIN ATOMIC's COMMIT. So beside a backfill it
 * locks its rows and entries as other blocks do, and the backfill waits. */
static struct err *
look_locked(struct writing *wr)
{
	struct gw_stmt *s = wr->os->src.stmt;
	struct gw_rowlocks *before = s->locks;
	struct err *e;

	s->locks = s->atomic_locks;
	e = gw_writes_look_up(wr);
	s->locks = before;
	return e;
}

/* A speculative pass leaves all waits to the statements' ordinary run. */
static struct err *
begin_write(const struct writing *wr, const struct cl_table *t)
{
	struct gw_stmt *s = wr->os->src.stmt;

	return s->ops->guesses && gw_table_write_may_wait(s, t)
		   ? gw_guesses_reject(s->ops->guesses, wr->arena)
		   : gw_table_begin_write(s, wr->arena, t);
}

/* All rows are looked at before the first one is kept. */
static struct err *
write_check(struct writing *wr)
{
	const struct gw_overlay_rules *rules = &wr->os->rules;

	TRY(gw_stmt_check(wr->os->src.stmt, wr->arena));
	for (size_t i = 0; i < wr->n; i++) {
		const struct sql_write *w = &wr->w[i];
		const struct gw_pinned *p;

		if (!i || w->table != w[-1].table) {
			if (wr->os->src.stmt->atomic_locks)
				TRY(gw_table_register_child(
				    wr->os->src.stmt, wr->arena, w->table->id));
			TRY(gw_nested_ddl_check_write(
			    wr->os->src.stmt, wr->arena, w->table));
			TRY(may_write(wr, w->table));
			TRY(gw_parent_may_write(
			    wr->os->src.stmt, wr->arena, w->table));
			TRY(begin_write(wr, w->table));
		}
		TRY(gw_overlay_pinned(wr->os, wr->arena, w->table, &p));
		if (p)
			TRY(gw_pins_row(rules->pins, wr->arena, p, w->key));
	}
	if (wr->os->src.stmt->atomic_locks && meets_backfill(wr))
		return look_locked(wr);
	/* What is committed right after is told by that, unless it is to be
	 * locked before. With the commit of a locked row all locks go, which a
	 * statement that is applied bit by bit has for its parents. */
	return rules->applied == GW_AT_COMMIT || !wr->last ||
		       (wr->os->src.stmt->locks && !wr->os->src.base.bit_by_bit)
		   ? look_early(wr)
		   : NULL;
}

/* A key may be taken by the very row that others changed: all is judged again.
 */
static void
judge_again(struct sql_write *w, size_t n)
{
	bool changed = false;

	for (size_t i = 0; i < n; i++)
		changed |= w[i].result == SQL_WRITE_CHANGED;
	for (size_t i = 0; i < n && changed; i++)
		if (w[i].result == SQL_WRITE_EXISTS)
			w[i].result = SQL_WRITE_CHANGED;
}

/* If only an absent entry has appeared, the executor evaluates nothing again.
 */
static bool
any_row_changed(const struct writing *wr)
{
	for (size_t i = 0; i < wr->n; i++)
		if (wr->changed[i] &&
		    (!sql_unique_is_guard(&wr->w[i]) || wr->w[i].stamp))
			return true;
	return false;
}

/* An entry may conflict with a newer version of a row that this call replaces,
 * if that row is not locked or its lock was lost. */
static struct err *
confirm_conflict(struct writing *wr)
{
	struct gw_overlay_source *os = wr->os;
	bool outdated = false;

	for (size_t i = 0; i < wr->n; i++)
		if (wr->w[i].conflict)
			TRY(gw_exclusion_outdated(
			    os, wr->arena, &wr->w[i], &outdated));
	if (!outdated)
		return NULL;
	return os->rules.applied == GW_AT_COMMIT ? gw_reads_changed(wr->arena)
						 : run_again(os, wr->arena);
}

static struct writing
writing_of(struct gw_overlay_source *os, struct arena *a, struct sql_write *w,
    size_t n)
{
	return (struct writing){.os = os,
	    .arena = a,
	    .w = w,
	    .n = n,
	    .first_seq = gw_overlay_next_seq(os->overlay),
	    .taken = NEW_N(a, bool, n + 1),
	    .changed = NEW_N(a, bool, n + 1)};
}

struct err *
gw_overlay_lock_writes(struct sql_source *s, struct arena *a,
    struct sql_write *w, size_t n, bool *busy, bool *all)
{
	struct writing wr = writing_of(gw_overlay_source_of(s), a, w, n);

	wr.busy = busy;
	if (wr.os->src.stmt->locks && !wr.os->src.stmt->ops->guesses)
		TRY(write_check(&wr));
	*all = !wr.yielded;
	for (size_t i = 0; i < n; i++)
		if (wr.taken[i])
			w[i].result = SQL_WRITE_EXISTS;
	return NULL;
}

/* The overlay copies each encoded row, so all rows can use the same memory. The
 * capture for a slot keeps them until the end of the call. */
static struct err *
write_each(struct writing *wr)
{
	bool reuses = wr->n > 1 && !wr->captured;
	struct arena *scratch =
	    reuses ? arena_new(wr->arena, "row") : wr->arena;

	for (size_t i = 0; i < wr->n; i++) {
		TRY(write_one(wr, scratch, &wr->w[i]));
		if (reuses)
			arena_reset(scratch);
		if ((i + 1) % BULK_WRITES == 0)
			TRY(gw_stmt_breathe(wr->os->src.stmt, wr->arena));
	}
	return NULL;
}

static struct err *
keep(struct gw_overlay_source *os, struct arena *a, struct sql_write *w,
    size_t n, bool last)
{
	struct arena *own = arena_new(a, "writing");
	struct writing wr = writing_of(os, own, w, n);
	struct err *e;

	wr.last = last;
	e = write_check(&wr);
	if (!e && wr.yielded) {
		for (size_t i = 0; i < n; i++)
			w[i].result = SQL_WRITE_CHANGED;
		arena_free(own);
		return NULL;
	}
	if (!e)
		e = gw_capture_prepare(os, own, w, n, &wr.captured);
	if (!e)
		e = write_each(&wr);
	if (!e)
		e = gw_exclusion_check(os, a, w, n, wr.looked_up);
	if (!e)
		e = confirm_conflict(&wr);
	if (!e)
		e = gw_rekey_note(os, own, w, n);
	if (!e && wr.captured)
		e = gw_capture_rows(wr.captured);
	/* Evaluating rows again would repeat the writes of their routines. The
	 * rows are locked now, so a second run gets further. */
	if (!e && any_row_changed(&wr) && has_nested_writes(os) &&
	    !mutate("routine_repeated"))
		e = run_again(os, own);
	judge_again(w, n);
	if (e)
		e = err_copy(a, e);
	arena_free(own);
	return e;
}

struct err *
gw_overlay_rely(struct gw_overlay_source *os, struct arena *a,
    const struct cl_table *t, const struct sql_row *row, enum sql_row_lock lock)
{
	struct writing wr = {.os = os, .arena = a};
	struct gw_row_change c = {.key = row->key,
	    .cond = GW_IF_STAMP,
	    .stamp = row->stamp,
	    .idle = true,
	    .guarded = lock >= SQL_ROW_SHARE,
	    .locked = os->src.stmt->locks && lock >= SQL_ROW_NO_KEY_UPDATE};

	os->relied = true;
	c.table = gw_lock_only_table(os->src.stmt, os->overlay, t);
	if (!c.table)
		TRY(table_of(&wr, t, &c.table));
	keep_asking(os->overlay, &c);
	return gw_overlay_put(os->overlay, &c);
}

/* As table_of, for a key that only has to stay. That means the same under a
 * newer version, and a deferred check cannot be planned again. */
static struct err *
parent_of(struct writing *wr, const struct cl_table *t,
    const struct gw_overlay_table **out)
{
	struct gw_stmt *s = wr->os->src.stmt;
	const struct cl_table *newest;
	bool waited;

	if (wr->os->rules.applied != GW_AT_COMMIT || cl_id_is_temp(t->id) ||
	    !gw_has_level(s, CL_FEATURE_PARENT_KEY_LOCKS))
		return table_of(wr, t, out);
	/* Afterwards table_of does not yield for a new entry. */
	if (s->atomic_locks)
		TRY(gw_table_register_writer(
		    s, wr->arena, t->index ? t->index->table : t->id, &waited));
	*out = gw_overlay_table(wr->os->overlay, t->id);
	/* Kept parents have not met the table's hold. */
	if (*out && gw_has_level(s, CL_FEATURE_KEPT_PARENTS) &&
	    gw_lock_only_kept(gw_overlay_now(wr->os->overlay), t->id))
		*out = NULL;
	if (*out && ((*out)->t->version > t->version ||
			(t->index && (*out)->t->version == t->version)))
		return NULL;
	newest = cl_catalog_table(gw_catalog_now(s->worker->catalog), t->id);
	return table_of(wr, !*out && newest ? newest : t, out);
}

struct err *
gw_overlay_stays(struct gw_overlay_source *os, struct arena *a,
    const struct sql_get_req *what, const struct sql_row *row)
{
	const struct cl_table *t = what->table;
	const bool for_child = what->lock.stays;
	struct writing wr = {.os = os, .arena = a};
	struct gw_row_change c = {.key = row->key,
	    .cond = GW_IF_PRESENT,
	    .unlocked = !what->lock.strength,
	    .idle = true};
	const struct gw_row_change *old =
	    gw_overlay_any(os->overlay, t->id, row->key);

	if (!for_child && gw_has_unique_index(os->src.stmt, t))
		c.stamp = row->stamp;
	/* What is asked of it already is as much. */
	if (old &&
	    (!old->idle || old->cond == GW_IF_STAMP ||
		(old->cond == GW_IF_PRESENT && (old->stamp || !c.stamp) &&
		    (c.unlocked || !old->unlocked))))
		return NULL;
	if (c.unlocked)
		TRY(gw_lock_only_keep(
		    os->src.stmt, a, os->overlay, t, &c.table));
	else if (!for_child ||
		 gw_has_level(os->src.stmt, CL_FEATURE_LOCK_RULES))
		c.table = gw_lock_only_table(os->src.stmt, os->overlay, t);
	if (!c.table)
		TRY(parent_of(&wr, t, &c.table));
	keep_asking(os->overlay, &c);
	return gw_overlay_put(os->overlay, &c);
}

/* ---- a statement by itself ---- */

/* Nothing of it was applied. What it wrote in earlier calls cannot be judged
 * again here: it has to run once more as a whole. */
static struct err *
lost_race(struct gw_overlay_source *os, struct arena *a, struct sql_write *w,
    size_t n)
{
	for (size_t i = 0; i < n; i++)
		w[i].result = SQL_WRITE_CHANGED;
	return os->wrote || os->relied ? run_again(os, a) : NULL;
}

bool
gw_all_done(const struct sql_write *w, size_t n)
{
	for (size_t i = 0; i < n; i++)
		if (w[i].result != SQL_WRITE_DONE)
			return false;
	return true;
}

/* A commit waits for rows in any order. So a statement that needs an order
 * writes its rows again instead, this time with locks. DO NOTHING must also
 * wait for a key before it skips later rows; it has locks once it has skipped
 * one. An UPDATE has its rows before it waits for their parents. */
static enum gw_patience
patience_of(
    const struct gw_overlay_source *os, const struct sql_write *w, size_t n)
{
	const struct gw_stmt *s = os->src.stmt;

	if (!s->alone || os->src.base.bit_by_bit)
		return GW_WAITS_ALWAYS;
	if (s->locks)
		return os->claims_unlocked ? GW_WAITS_NEVER : GW_WAITS_ALWAYS;
	if (n && w->order == SQL_IN_GIVEN_ORDER && !os->wrote && !os->relied)
		return GW_WAITS_NEVER;
	return !s->atomic_locks && gw_uses_is_strict(s) &&
		       gw_uses_can_restart(s->view->uses)
		   ? GW_WAITS_NOT_FOR_PARENT
		   : GW_WAITS_ALWAYS;
}

/* Applies what is in the overlay, which is empty then. */
static struct err *
apply(struct gw_overlay_source *os, struct arena *a, struct sql_write *w,
    size_t n)
{
	static const struct gw_overlay_mark nothing;
	struct arena *own = arena_new(a, "commit");
	struct gw_commit c;
	bool lost = false;
	struct err *e;

	do {
		e = gw_commit_parts(os->src.stmt, own, os->env,
		    gw_overlay_now(os->overlay), &c);
		c.watches = os->watches;
		c.patience = patience_of(os, w, n);
		os->watches = NULL;
		if (!e)
			e = gw_commit_statement(os->src.stmt, own, &c, &lost);
	} while (!e && c.moved);
	if (os->src.stmt->alone)
		gw_rowlocks_forget_tokens(os->src.stmt->locks);
	/* A second run records its changes. */
	if (err_is(e, ERRCODE_SERIALIZATION_FAILURE) &&
	    gw_capture_check(os->src.stmt, own, os->overlay))
		os->src.stmt->again = true;
	gw_overlay_capture(os->overlay)->missed = false;
	gw_overlay_cut(os->overlay, nothing);
	gw_overlay_tidy(os->overlay);
	if (e)
		e = err_copy(a, e);
	arena_free(own);
	if (!e && lost)
		e = lost_race(os, a, w, n);
	os->wrote = os->claims_unlocked = false;
	return e;
}

static bool
is_whole(const struct sql_write *w, size_t n)
{
	for (size_t i = 0; i < n; i++)
		if (w[i].whole)
			return true;
	return false;
}

static bool
is_tied(const struct sql_write *w, size_t n)
{
	for (size_t i = 0; i < n; i++)
		if (w[i].tied)
			return true;
	return false;
}

/* Keeps the writes; when some of those that are tied could not be, none. */
static struct err *
keep_tied(struct gw_overlay_source *os, struct arena *a, struct sql_write *w,
    size_t n, bool last)
{
	struct gw_overlay_mark before = gw_overlay_mark(os->overlay);

	TRY(keep(os, a, w, n, last));
	if (gw_all_done(w, n))
		return NULL;
	gw_overlay_cut(os->overlay, before);
	for (size_t i = 0; i < n; i++)
		if (w[i].result == SQL_WRITE_DONE)
			w[i].result = SQL_WRITE_CHANGED;
	return NULL;
}

/* Whether one of the rows may have chunks, or need them. */
static bool
any_large(
    const struct gw_overlay_source *os, const struct sql_write *w, size_t n)
{
	for (; n > 0; n--, w++) {
		size_t bytes = 0;

		for (uint32_t i = 0; w->vals && i < w->table->n_columns; i++)
			if (!w->vals[i].null && val_has_bytes(w->vals[i].type))
				bytes += w->vals[i].u.s.len;
		if (is_oversize(os->src.stmt, w->table, bytes) ||
		    gw_large_was_seen(&os->src, w->table, w->key))
			return true;
	}
	return false;
}

/* A row and its chunks need a transaction. If the batch fails as one, each row
 * gets its own, and so its own result. */
static struct err *
write_large(struct gw_overlay_source *os, struct arena *a, struct sql_write *w,
    size_t n)
{
	struct err *e;

	TRY(keep_tied(os, a, w, n, true));
	e = gw_all_done(w, n) ? apply(os, a, w, n) : NULL;
	if (e ? !err_is(e, ERRCODE_UNIQUE_VIOLATION) : gw_all_done(w, n))
		return e;
	if (n == 1 && e)
		w->result = SQL_WRITE_EXISTS;
	for (size_t i = 0; n > 1 && i < n; i++)
		TRY(write_large(os, a, &w[i], 1));
	return NULL;
}

/* Whether the commit adds rows of entry tables, or of the journal. */
static bool
any_derived(
    const struct gw_overlay_source *os, const struct sql_write *w, size_t n)
{
	const struct cl_catalog *c =
	    gw_catalog_now(os->src.stmt->worker->catalog);

	if (n && gw_captures(os, w->table))
		return true;
	for (size_t i = 0; i < n && cl_kind_count(c, CL_ENTRY_TABLE); i++)
		if (cl_has_entry_tables(c, w[i].table->id))
			return true;
	return false;
}

/* Rows need a transaction for those too. If an entry table or a slot appears
 * during the batch, the rows that were not applied get one. */
static struct err *
write_by_group(struct gw_overlay_source *os, struct arena *a,
    struct sql_write *w, size_t n)
{
	struct gw_stmt *s = os->src.stmt;
	struct err *e;

	if (!gw_commit_by_group(s, any_large(os, w, n)) ||
	    any_derived(os, w, n))
		return write_large(os, a, w, n);
	for (size_t i = 0; i < n; i++)
		w[i].result = SQL_WRITE_CHANGED;
	e = os->below->ops->write(os->below, a, w, n);
	if (!e || !s->stale || !err_is(e, ERRCODE_SERIALIZATION_FAILURE) ||
	    !any_derived(os, w, n))
		return e;
	s->stale = false;
	for (size_t i = 0; i < n; i++)
		if (w[i].result == SQL_WRITE_CHANGED)
			TRY(write_large(os, a, &w[i], 1));
	return NULL;
}

/* Whether the statement inserts, and has written more than a slice. */
static bool
is_load(const struct gw_overlay_source *os, const struct sql_write *w)
{
	return w->kind == SQL_INSERT &&
	       gw_overlay_bytes(os->overlay) >
		   gw_overlay_view_bytes(os->view) +
		       os->src.stmt->worker->conf->staged_bytes;
}

static struct err *
write_rows(struct sql_source *s, struct arena *a, struct sql_write *w, size_t n,
    bool last)
{
	struct gw_overlay_source *os = gw_overlay_source_of(s);
	enum gw_applied applied;
	bool tied = is_tied(w, n);

	/* The time spent computing these rows was no wait on a node. */
	gw_stmt_progress(os->src.stmt);
	if (os->rules.applied == GW_BATCH_BY_BATCH && is_whole(w, n))
		os->rules.applied = GW_AT_ITS_END;
	applied = os->rules.applied;
	if (applied == GW_BATCH_BY_BATCH && !tied)
		return write_by_group(os, a, w, n);
	last = last || applied == GW_BATCH_BY_BATCH;
	TRY((tied ? keep_tied : keep)(os, a, w, n, last));
	if (!gw_all_done(w, n))
		return NULL;
	if (n && (!last || applied == GW_AT_COMMIT) && is_load(os, w))
		gw_stream_feed(
		    os->src.stmt, os->env, os->overlay, w->table->id);
	if (applied == GW_AT_COMMIT)
		return NULL;
	if (last)
		return apply(os, a, w, n);
	if (!os->src.stmt->locks && !s->bit_by_bit)
		gw_watch_early(os->src.stmt, os->src.arena, w, n, &os->watches);
	os->wrote = os->wrote || n;
	os->claims_unlocked |= n && w->yields && !os->src.stmt->locks;
	return NULL;
}

struct err *
gw_overlay_store(struct gw_overlay_source *os, struct arena *a,
    struct sql_write *w, size_t n)
{
	return write_rows(&os->src.base, a, w, n, false);
}

struct err *
gw_overlay_write(
    struct sql_source *s, struct arena *a, struct sql_write *w, size_t n)
{
	TRY(gw_guesses_admit(gw_source_of(s)->stmt->ops->guesses, a, w, n));
	if (n && w[0].table->series.window_us)
		return gw_series_write(gw_overlay_source_of(s), a, w, n, false);
	return write_rows(s, a, w, n, false);
}

struct err *
gw_overlay_finish(
    struct sql_source *s, struct arena *a, struct sql_write *w, size_t n)
{
	struct gw_overlay_source *os = gw_overlay_source_of(s);

	TRY(gw_guesses_admit(os->src.stmt->ops->guesses, a, w, n));
	if (n && w[0].table->series.window_us) {
		TRY(gw_series_write(os, a, w, n, true));
		n = 0;
	}
	TRY(gw_series_flush(os, a));
	return write_rows(s, a, w, n, true);
}
