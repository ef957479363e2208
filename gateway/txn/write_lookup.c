#include "gateway/txn/write_lookup.h"

#include "base/mutate.h"
#include "cluster/pending.h"
#include "cluster/row.h"
#include "gateway/kv/snapshot.h"
#include "gateway/lock/rowlocks.h"
#include "gateway/lock/uses.h"
#include "gateway/lock/writers.h"
#include "gateway/txn/conflict.h"
#include "gateway/txn/exclusion.h"
#include "gateway/txn/guess.h"
#include "gateway/txn/later_index.h"
#include "gateway/txn/new_parent.h"
#include "sql/constraint/lock_order.h"
#include "sql/constraint/unique.h"

/* The range of positions that has all writes which are alike to its first. */
struct kind {
	size_t first, end;
};

/* Its items are the edits, each with the writes of its row and its entries. */
struct lookup {
	struct sql_lock_batch batch;
	struct writing *wr;
	struct kind *kinds;
	size_t n_kinds;
	struct str *keys; /* room for those of one get, ... */
	size_t *at;       /* ... and for the positions of their writes */
	/* By edit: its row has changed, so the executor will not write its
	 * present unique values, and they need no locks. */
	bool *outdated;
	bool may_yield;
	bool starts_over; /* it has begun to take locks, which need an order */
	/* A key is taken, so the statement needs no further lock, unless ON
	 * CONFLICT still finds a conflict of that row. */
	bool fails;
	/* Of the present step: its edits, and its sql_lock_req.busy. */
	size_t first_edit, end_edit;
	bool *busy;
	/* If not NULL, it is the `busy` of the referenced values that go. */
	bool *in_use;
	const struct kind *used; /* the writes for which that was set */
};

static const struct gw_row_change *
change_now(const struct writing *wr, const struct sql_write *w)
{
	return gw_overlay_get(wr->os->overlay, w->table->id, w->key);
}

static enum sql_row_lock
lock_for(const struct sql_write *w)
{
	return w->kind == SQL_UPDATE && w->key_stays &&
		       !mutate("update_locks_key")
		   ? SQL_ROW_NO_KEY_UPDATE
		   : SQL_ROW_UPDATE;
}

/* Whether one request can look up both. A row that moves is locked before its
 * new key, which the holder of the row may be about to insert. */
static bool
is_alike(const struct sql_write *x, const struct sql_write *y)
{
	return x->table == y->table && lock_for(x) == lock_for(y) &&
	       (x->table->index ||
		   (x->kind == SQL_INSERT) == (y->kind == SQL_INSERT));
}

/* Whether the transaction is known to have locked another version of the row
 * than the one that w was made of, as a subquery with FOR UPDATE does after a
 * wait. */
static bool
is_outdated(const struct writing *wr, const struct sql_write *w)
{
	const struct gw_row_change *c =
	    gw_overlay_any(wr->os->overlay, w->table->id, w->key);
	struct cl_row_head head;
	struct str row;

	if (c && c->cond == GW_IF_STAMP && c->stamp != w->stamp)
		return true;
	return gw_rowlocks_value(
		   wr->os->src.stmt->locks, w->table, w->key, &row) &&
	       (!cl_row_head(row, &head) || head.stamp != w->stamp);
}

/* During a schema change or a table lock, a block locks its first row in a
 * table without a primary key. It then waits instead of failing at COMMIT. */
static bool
must_pass_barrier(const struct writing *wr, const struct sql_write *w)
{
	const struct gw_stmt *s = wr->os->src.stmt;

	return s->locks && !cl_table_has_key(w->table) &&
	       (w == wr->w || w[-1].table != w->table) &&
	       !gw_rowlocks_in_table(s->locks, w->table->id) &&
	       (cl_pending_any(gw_catalog_now(s->worker->catalog)) ||
		   gw_gates_show_lock(s, w->table));
}

enum sql_row_lock
gw_write_lock_held(const struct gw_stmt *s, const struct sql_write *w)
{
	enum sql_row_lock has = gw_rowlocks_has(s->locks, w->table->id, w->key);
	enum sql_row_lock due =
	    gw_guesses_lock(s->ops->guesses, w->table->id, w->key);

	return has > due ? has : due;
}

/* An INSERT finds out whether its key is taken; rows that are changed get their
 * locks. What the transaction has touched it has looked at, but it may need a
 * stronger lock now. */
static bool
must_look(const struct writing *wr, const struct sql_write *w)
{
	const struct gw_rowlocks *locks = wr->os->src.stmt->locks;
	enum sql_row_lock has;
	bool touched;

	if (!locks && !wr->rereads && w->kind != SQL_INSERT &&
	    !sql_unique_is_guard(w))
		return false;
	touched = change_now(wr, w) != NULL;
	has = locks ? gw_write_lock_held(wr->os->src.stmt, w) : SQL_ROW_FREE;
	if (wr->rereads)
		return !touched && w->kind != SQL_INSERT && w->stamp &&
		       !w->table->index && !wr->changed[w - wr->w];
	if (sql_unique_is_guard(w))
		return !touched;
	if (gw_adds_exclusion(w))
		return false;
	if (w->kind == SQL_INSERT && !touched && must_pass_barrier(wr, w))
		return true;
	if (w->kind == SQL_INSERT && !touched)
		/* A random key of 64 bits is not looked for: COMMIT does that.
		 */
		return cl_table_has_key(w->table) &&
		       (!w->looked || (locks && has < SQL_ROW_NO_KEY_UPDATE)) &&
		       (has || !gw_is_below_new_parent(wr->os->src.stmt,
				   wr->arena, wr->os->overlay, w));
	if (!locks || w->table->series.window_us)
		return false;
	if (has && !touched && w->stamp && is_outdated(wr, w))
		return true;
	return has < lock_for(w) && (has || !touched);
}

static bool
any(const bool *found, size_t n)
{
	while (n-- > 0)
		if (found[n])
			return true;
	return false;
}

/* Whether w inserts a key that had a row when the transaction locked it. The
 * lock may have been lost since, and COMMIT cannot take back a false 23505. */
static bool
was_taken(const struct writing *wr, const struct sql_write *w)
{
	const struct gw_rowlocks *locks = wr->os->src.stmt->locks;
	struct str row;

	return w->kind == SQL_INSERT && locks &&
	       gw_rowlocks_value(locks, w->table, w->key, &row) && row.len;
}

/* Whether w would be a duplicate if its key were taken. */
static bool
needs_free_key(const struct sql_write *w)
{
	return w->kind == SQL_INSERT && !w->looked;
}

/* Whether no write of the call frees a key that another one takes. Changes
 * precede inserts. Only the rows of an INSERT have an order, and ON CONFLICT
 * writes those with a common key in separate calls. */
static bool
frees_no_key(const struct writing *wr)
{
	return wr->w->kind == SQL_INSERT || wr->w->order != SQL_IN_KEY_ORDER;
}

static bool
fails_if_taken(const struct writing *wr, const struct sql_write *w)
{
	return frees_no_key(wr) && needs_free_key(w);
}

/* The locking get of one kind of writes. */
struct keys_get {
	struct gw_duplicates duplicates;
	struct sql_get_req what;
	const struct str *keys;
	size_t n;
	struct sql_row *rows;
	bool *found;
	bool *is_new; /* it needs a free key, and does not have its lock yet */
	bool *chosen; /* for get_chosen */
};

/* Locks the chosen keys, or else finds the duplicates among them. */
static struct err *
get_chosen(const struct keys_get *g, bool lock)
{
	struct sql_source *src = g->duplicates.src;
	struct arena *a = g->duplicates.arena;
	struct str *keys = NEW_N(a, struct str, g->n);
	struct sql_row *rows = NEW_N(a, struct sql_row, g->n);
	bool *found = NEW_N(a, bool, g->n);
	size_t n = 0;

	for (size_t i = 0; i < g->n; i++)
		if (g->chosen[i])
			keys[n++] = g->keys[i];
	if (!n)
		return NULL;
	TRY(lock ? src->ops->get(src, a, &g->what, keys, n, rows, found)
		 : gw_duplicates_find(&g->duplicates, keys, n, rows, found));
	for (size_t i = g->n; i-- > 0;)
		if (g->chosen[i]) {
			g->rows[i] = rows[--n];
			g->found[i] = found[n];
		}
	return NULL;
}

/* Follows the locking of the chosen keys. Sets *busy if one is a taken entry,
 * and another transaction has written its owner. */
static struct err *
check_owners(struct keys_get *g, bool *busy)
{
	for (size_t i = 0; i < g->n; i++)
		g->chosen[i] &= g->is_new[i] && g->found[i];
	if (!any(g->chosen, g->n) || !gw_duplicates_have_owners(&g->duplicates))
		return NULL;
	g->duplicates.busy = busy;
	return get_chosen(g, false);
}

/* A taken key is a duplicate unless another transaction has written its row. So
 * it needs no lock, and a mere lock on it is not awaited. */
static struct err *
lock_new_keys(const struct lookup *l, struct keys_get *g)
{
	struct sql_source *src = g->duplicates.src;
	struct arena *a = g->duplicates.arena;
	struct sql_lock_mark mark = sql_lock_mark(src, a, &g->what.lock);
	bool busy = false;
	struct err *e;

	g->what.lock.busy = l->busy ? l->busy : &busy;
	memset(g->chosen, true, g->n);
	e = src->ops->get(src, a, &g->what, g->keys, g->n, g->rows, g->found);
	e = e ? e : check_owners(g, g->what.lock.busy);
	g->what.lock.busy = NULL;
	while (busy) {
		sql_unlock_since(src, mark);
		busy = false;
		g->duplicates.busy = NULL;
		memcpy(g->chosen, g->is_new, g->n);
		memset(g->found, false, g->n);
		TRY(get_chosen(g, false));
		if (frees_no_key(l->wr) && any(g->found, g->n))
			return NULL;
		for (size_t i = 0; i < g->n; i++)
			g->chosen[i] = !g->found[i];
		TRY(get_chosen(g, true));
		e = check_owners(g, &busy);
	}
	return e;
}

static struct err *
get_keys(struct lookup *l, const struct sql_get_req *what, size_t n,
    struct sql_row *rows, bool *found)
{
	struct writing *wr = l->wr;
	struct sql_source *src = wr->os->cluster;
	const struct gw_stmt *s = wr->os->src.stmt;
	struct keys_get g = {{src, wr->arena, wr->os->env, what->table, NULL},
	    *what, l->keys, n, rows, found, NULL, NULL};

	if (!s->locks || !gw_has_level(s, CL_FEATURE_ROW_HOLDERS))
		return src->ops->get(
		    src, wr->arena, what, l->keys, n, rows, found);
	g.is_new = NEW_N(wr->arena, bool, 2 * n);
	g.chosen = g.is_new + n;
	for (size_t i = 0; i < n; i++)
		g.is_new[i] =
		    needs_free_key(&wr->w[l->at[i]]) &&
		    gw_write_lock_held(s, &wr->w[l->at[i]]) < SQL_ROW_UPDATE;
	if (!s->ops->guesses && any(g.is_new, n))
		return lock_new_keys(l, &g);
	/* A speculative pass ends if it has to examine an owner. */
	TRY(src->ops->get(src, wr->arena, what, l->keys, n, rows, found));
	memset(g.chosen, true, n);
	return check_owners(&g, NULL);
}

/* A duplicate key contradicts no query if the snapshot has that key too. */
static struct err *
check_seen(const struct writing *wr, const struct sql_write *w, cl_stamp stamp)
{
	const struct sql_get_req then = {
	    .table = w->table, .in_snapshot = true};
	struct sql_source *cluster = wr->os->cluster;
	struct err *e = gw_conflict_unseen(wr->os, wr->arena, w->table, stamp);
	struct sql_row row = {0};
	bool found = false;

	if (e && fails_if_taken(wr, w))
		TRY(cluster->ops->get(
		    cluster, wr->arena, &then, &w->key, 1, &row, &found));
	return found ? NULL : e;
}

/* The error for a duplicate has read only the key. */
static struct err *
note_taken(const struct writing *wr, const struct sql_write *w, cl_stamp stamp)
{
	const struct gw_snapshot *snap = wr->os->src.stmt->snapshot;
	bool only_key = snap && snap->lasting && fails_if_taken(wr, w);

	return (only_key ? gw_reads_key : gw_reads_row)(
	    wr->os->rules.reads, wr->arena, w->table, w->key, stamp);
}

/* The transaction's own row is a duplicate that needs no request, and no
 * stronger lock. Returns whether write i has met one. */
static bool
note_own_duplicate(struct lookup *l, size_t i)
{
	struct writing *wr = l->wr;
	const struct gw_row_change *c;

	if (!wr->os->src.stmt->locks || !fails_if_taken(wr, &wr->w[i]))
		return false;
	c = change_now(wr, &wr->w[i]);
	if (!c || gw_change_deletes(c))
		return false;
	l->fails = wr->taken[i] = true;
	return true;
}

/* Among several rows, an earlier one may be a duplicate by a later index. */
static bool
is_moot(const struct lookup *l, const struct sql_write *w)
{
	return l->fails && l->end_edit - l->first_edit == 1 && !w->looked;
}

/* The writes of one kind, as the cluster has them, locked in a block. What is
 * written is not remembered as read: it has conditions of its own. A key that
 * is taken stays as it is, so that this has to. */
static struct err *
look_below(struct lookup *l, struct kind kind)
{
	size_t from = kind.first;
	struct writing *wr = l->wr;
	const struct gw_snapshot *snap = wr->os->src.stmt->snapshot;
	struct gw_reads *reads = wr->os->rules.reads;
	struct sql_get_req what = {.table = wr->w[from].table,
	    .lock.strength = lock_for(&wr->w[from]),
	    .lock.busy = l->busy,
	    .lock.unchanged = wr->os->rules.repeatable && snap,
	    .untouched = !wr->rereads && !wr->w[from].table->index};
	struct str *keys = l->keys;
	size_t *at = l->at;
	struct sql_row *rows;
	bool *found, own = false;
	size_t n = 0;

	for (size_t i = from; i < kind.end; i++) {
		if (wr->w[i].edit < l->first_edit ||
		    wr->w[i].edit >= l->end_edit ||
		    (what.table->index && l->outdated[wr->w[i].edit]) ||
		    is_moot(l, &wr->w[i]) || !is_alike(&wr->w[i], &wr->w[from]))
			continue;
		if (note_own_duplicate(l, i) || !must_look(wr, &wr->w[i]))
			continue;
		/* This makes the leader answer, not the row that was kept. */
		what.lock.relies |= wr->rereads || was_taken(wr, &wr->w[i]) ||
				    sql_unique_is_guard(&wr->w[i]);
		what.untouched &= wr->w[i].stamp != 0;
		what.lock.unchanged = what.lock.unchanged && wr->w[i].stamp &&
				      wr->w[i].stamp <= snap->kept.stamp;
		own |= change_now(wr, &wr->w[i]) != NULL;
		what.lock.read = cl_stamp_max(what.lock.read, wr->w[i].stamp);
		keys[n] = wr->w[i].key;
		at[n++] = i;
	}
	if (!n)
		return NULL;
	/* The stamp of a row in the write buffer is no version. */
	if (own || !what.untouched || wr->os->rules.repeatable)
		what.lock.read = 0;
	rows = NEW_N(wr->arena, struct sql_row, n);
	found = NEW_N(wr->arena, bool, n);
	TRY(get_keys(l, &what, n, rows, found));
	/* The holder of a row's lock may be about to free its key. */
	if (what.lock.strength == SQL_ROW_UPDATE && any(found, n) &&
	    !wr->os->src.stmt->locks && gw_rowlocks_of(wr->os->src.stmt)) {
		l->starts_over = l->batch.order == SQL_IN_GIVEN_ORDER;
		if (l->starts_over)
			return NULL;
		TRY(get_keys(l, &what, n, rows, found));
	}
	for (size_t i = 0; i < n; i++) {
		const struct sql_write *w = &wr->w[at[i]];

		if (change_now(wr, w))
			continue;
		if (w->kind == SQL_INSERT)
			wr->taken[at[i]] = found[i];
		else if (w->stamp)
			wr->changed[at[i]] =
			    !found[i] || rows[i].stamp != w->stamp;
		else if (sql_unique_is_guard(w))
			wr->changed[at[i]] = found[i];
		l->outdated[w->edit] |= !w->table->index && wr->changed[at[i]];
		wr->yielded |=
		    l->may_yield && wr->taken[at[i]] && w->yields && w->looked;
		l->fails |= wr->taken[at[i]] && fails_if_taken(wr, w) &&
			    wr->os->src.stmt->locks;
		if (wr->taken[at[i]])
			TRY(check_seen(wr, w, rows[i].stamp));
		if (wr->taken[at[i]] && reads)
			TRY(note_taken(wr, w, rows[i].stamp));
	}
	return NULL;
}

/* The build of an index may fail while a statement writes its entries. */
static struct err *
look_unless_abandoned(struct lookup *l, struct kind kind)
{
	struct gw_stmt *s = l->wr->os->src.stmt;
	const struct cl_table *t = l->wr->w[kind.first].table;
	struct err *e =
	    gw_entries_abandoned(s, s->catalog, t) ? NULL : look_below(l, kind);

	if (!e || !s->stale || !gw_entries_refused(s, s->catalog, t))
		return e;
	s->stale = false;
	return NULL;
}

static bool
removes_referenced(const struct lookup *l, const struct kind *k)
{
	const struct sql_write *w = &l->wr->w[k->first];

	return w->kind == SQL_DELETE && w->table->index &&
	       cl_is_referred(l->wr->os->env->catalog, w->table->id);
}

/* Rows are locked before their unique values. */
static struct err *
look_at_edits(struct sql_lock_batch *b, size_t from, size_t n, bool *busy)
{
	struct lookup *l = CONTAINER(b, struct lookup, batch);
	struct sql_lock_mark mark = {0};

	l->first_edit = from;
	l->end_edit = from + n;
	l->fails = false;
	if (l->may_yield)
		mark = sql_lock_mark(b->src, b->arena, &b->how);
	for (size_t k = 0; k < l->n_kinds && !l->wr->yielded && !l->starts_over;
	     k++) {
		l->used = &l->kinds[k];
		l->busy = l->in_use && removes_referenced(l, l->used)
			      ? l->in_use
			      : busy;
		TRY(look_unless_abandoned(l, l->kinds[k]));
	}
	b->stop = l->wr->yielded || l->fails;
	if (l->wr->yielded)
		sql_unlock_since(b->src, mark);
	return NULL;
}

/* A new child locks only the unique value that it references, and its
 * transaction may then update the parent. So a write that removes the value
 * releases its rows while it waits for that lock. */
static struct err *
lock_batch(struct lookup *l)
{
	struct sql_lock_batch *b = &l->batch;
	bool backs_off = false;

	for (size_t k = 0; b->order == SQL_IN_KEY_ORDER && k < l->n_kinds; k++)
		backs_off |= removes_referenced(l, &l->kinds[k]);
	for (unsigned waits = 0; backs_off && waits < SQL_BACK_OFFS_MAX;
	     waits++) {
		struct sql_lock_mark mark =
		    sql_lock_mark(b->src, b->arena, &b->how);
		bool in_use = false;
		struct err *e;

		if (!mark.savepoint)
			break;
		l->in_use = &in_use;
		e = sql_lock_in_order(b);
		l->in_use = l->busy = NULL;
		if (!in_use)
			return e;
		sql_unlock_since(b->src, mark);
		TRY(look_unless_abandoned(l, *l->used));
		sql_unlock_since(b->src, mark);
		l->wr->yielded = l->fails = false;
	}
	return sql_lock_in_order(b);
}

static void
add_write(struct lookup *l, size_t i)
{
	const struct sql_write *w = l->wr->w;
	size_t k = l->n_kinds;

	if (w[i].edit >= l->batch.n)
		l->batch.n = (size_t)w[i].edit + 1;
	while (k && !is_alike(&w[l->kinds[k - 1].first], &w[i]))
		k--;
	if (k)
		l->kinds[k - 1].end = i + 1;
	else
		l->kinds[l->n_kinds++] = (struct kind){i, i + 1};
}

struct err *
gw_writes_look_up(struct writing *wr)
{
	struct lookup l = {.wr = wr};

	wr->looked_up = true;
	if (!wr->n)
		return NULL;
	l.batch = (struct sql_lock_batch){.src = &wr->os->src.base,
	    .arena = wr->arena,
	    .how.strength = SQL_ROW_UPDATE,
	    .order = wr->w->order,
	    .lock = look_at_edits};
	l.kinds = arena_alloc_raw(wr->arena, wr->n * sizeof *l.kinds);
	l.keys = arena_alloc_raw(wr->arena, wr->n * sizeof *l.keys);
	l.at = arena_alloc_raw(wr->arena, wr->n * sizeof *l.at);
	l.may_yield = wr->w->yields && wr->os->src.stmt->locks;
	for (size_t i = 0; i < wr->n; i++)
		add_write(&l, i);
	l.outdated = NEW_N(wr->arena, bool, l.batch.n);
	TRY(gw_new_parent_probe(wr->os, wr->arena, wr->w));
	if (wr->busy)
		return look_at_edits(&l.batch, 0, l.batch.n, wr->busy);
	TRY(lock_batch(&l));
	if (l.starts_over)
		return gw_writes_look_up(wr);
	/* A row whose lock was lost with its leader may have changed, and taken
	 * the key or value itself. That is a conflict and not a duplicate. */
	wr->rereads = !wr->yielded && any(wr->taken, wr->n) &&
		      !mutate("duplicate_of_own_row");
	if (wr->rereads)
		TRY(look_at_edits(&l.batch, 0, l.batch.n, NULL));
	wr->rereads = false;
	return NULL;
}
