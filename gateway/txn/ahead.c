#include "gateway/txn/ahead.h"

#include "cluster/row.h"
#include "gateway/kv/assumed_draw.h"
#include "gateway/kv/snapshot.h"
#include "gateway/kv/snapshot_schema.h"
#include "gateway/kv/source_int.h"
#include "gateway/kv/source_points.h"
#include "gateway/lock/registration.h"
#include "gateway/lock/rowlocks.h"
#include "gateway/lock/tablelock.h"
#include "gateway/txn/exclusion.h"
#include "gateway/txn/new_parent.h"

/* A statement with more keys gains little from saving a few requests. */
#define KEYS_MAX  256u
#define BYTES_MAX (256u << 10)

/* ---- answering from locked rows ---- */

/* KEY SHARE only keeps a row from being deleted. */
static bool
is_known(const struct gw_rowlocks *l, const struct sql_get_req *what,
    struct str key, struct str *value)
{
	enum sql_row_lock has = gw_rowlocks_value(l, what->table, key, value);

	if (has < what->lock.strength)
		return false;
	return has >= SQL_ROW_NO_KEY_UPDATE ||
	       (what->lock.stays && !what->n_columns && value->len);
}

/* Values that are computed from an old row could fail with 23505, which no
 * client retries, before COMMIT finds the conflict. */
static bool
feeds_unique_values(const struct gw_stmt *s, const struct sql_get_req *what)
{
	const struct cl_index *x;
	size_t at = 0;

	while (what->n_columns &&
	       (x = cl_index_each(s->catalog, what->table->id, &at)))
		if (x->unique || x->exclusion)
			return true;
	return false;
}

/* A lock may have been lost. A write or a foreign key check that uses the old
 * row then fails at COMMIT. Other reads have no such check, so they always go
 * to the node. */
static bool
all_known(const struct gw_rowlocks *l, const struct sql_get_req *what,
    const struct str *keys, size_t n)
{
	struct str value;

	if (!l || !what->lock.strength || what->lock.relies ||
	    (what->lock.wait != SQL_ROW_WAIT &&
		what->lock.wait != SQL_ROW_THERE))
		return false;
	for (size_t i = 0; i < n; i++)
		if (!is_known(l, what, keys[i], &value))
			return false;
	return true;
}

/* Whether gw_source_get would compare the rows with the block's snapshot. */
static bool
is_compared(const struct gw_stmt *s, const struct sql_get_req *what)
{
	return s->snapshot && s->snapshot->lasting &&
	       (what->in_snapshot || (what->fresh && what->rewrites));
}

/* Whether the locked rows are the snapshot's versions. An absent row may have
 * been deleted since. */
static bool
all_in_snapshot(const struct gw_stmt *s, const struct sql_get_req *what,
    const struct str *keys, size_t n)
{
	for (size_t i = 0; i < n; i++) {
		struct cl_row_head head;
		struct str value;

		(void)gw_rowlocks_value(s->locks, what->table, keys[i], &value);
		if (!value.len && !what->in_snapshot)
			continue;
		if (!s->snapshot || !cl_row_head(value, &head) ||
		    head.stamp > s->snapshot->kept.stamp)
			return false;
	}
	return true;
}

bool
gw_ahead_knows(const struct gw_stmt *s, const struct sql_get_req *what,
    const struct str *keys, size_t n)
{
	if (s->worker->conf->no_shortcuts ||
	    !all_known(s->locks, what, keys, n) ||
	    gw_rowlocks_tried_commit(s->locks) || feeds_unique_values(s, what))
		return false;
	/* gw_source_get handles rows that are newer than the snapshot. */
	return !(is_compared(s, what) || s->alone) ||
	       all_in_snapshot(s, what, keys, n);
}

struct err *
gw_ahead_get(struct sql_source *s, struct arena *a,
    const struct sql_get_req *what, const struct str *keys, size_t n,
    struct sql_row *rows, bool *found)
{
	struct gw_source *src = gw_source_of(s);
	const struct gw_rowlocks *l = src->stmt->locks;
	bool hidden;

	TRY(gw_snapshot_hides(src->stmt, a, &what->read, &hidden));
	if (hidden || !gw_ahead_knows(src->stmt, what, keys, n))
		return gw_source_get(s, a, what, keys, n, rows, found);
	/* The table may have been replaced since the snapshot. */
	if (is_compared(src->stmt, what))
		TRY(gw_snapshot_read(
		    src->stmt, a, &what->read, NULL, &(struct gw_as_of){0}));
	for (size_t i = 0; i < n; i++) {
		struct gw_row_in in = {.what = &what->read,
		    .key = keys[i],
		    .filter = what->filter};

		(void)gw_rowlocks_value(l, what->table, keys[i], &in.value);
		if (in.value.len)
			in.value = arena_str(a, in.value);
		TRY(gw_source_row(src, a, &in, &rows[i], &found[i]));
	}
	return NULL;
}

struct sql_source *
gw_ahead_source(struct arena *a, struct gw_stmt *s)
{
	struct sql_source *src = gw_source_new(a, s);
	struct sql_source_ops *ops = arena_dup(a, src->ops, sizeof *ops);

	ops->get = gw_ahead_get;
	src->ops = ops;
	return src;
}

/* ---- which locks are missing ---- */

struct want {
	const struct cl_table *table;
	struct str key;
	enum sql_row_lock lock;
	cl_stamp stamp; /* that the row was read with; 0: none */
	bool absent;    /* the key was read without a lock, and had no row */
	bool yields;    /* a row that is there must not be locked */
};

struct wanting {
	struct gw_stmt *stmt;
	struct arena *arena;
	const struct gw_overlay *overlay;
	struct want *wants;
	uint32_t n;
	size_t bytes;
	bool predicted; /* the keys of its writes are */
	bool several;   /* LOCK would take more than one request */
};

static void
add_want(struct wanting *w, struct want want)
{
	w->several |= w->n && (want.table != w->wants[0].table ||
				  want.lock != w->wants[0].lock);
	w->bytes += want.key.len;
	w->wants[w->n++] = want;
}

/* The lock that overlay_write.c would ask for. */
static void
want_write(struct wanting *w, const struct sql_write *x)
{
	bool touched = gw_overlay_get(w->overlay, x->table->id, x->key) != NULL;
	enum sql_row_lock has =
	    gw_rowlocks_has(w->stmt->locks, x->table->id, x->key);
	struct want want = {x->table, x->key, .lock = SQL_ROW_UPDATE};

	if (x->kind == SQL_UPDATE && x->key_stays)
		want.lock = SQL_ROW_NO_KEY_UPDATE;
	if (has >= want.lock || (touched && !has) || gw_adds_exclusion(x))
		return;
	if (x->kind == SQL_INSERT && !touched &&
	    (!cl_table_has_key(x->table) ||
		(x->looked && has >= SQL_ROW_NO_KEY_UPDATE) ||
		gw_is_below_new_parent(w->stmt, w->arena, w->overlay, x)))
		return;
	if (!touched) {
		want.stamp = x->stamp;
		want.absent = x->kind == SQL_INSERT && x->looked;
		/* The writer of a taken entry's row may need that entry. */
		want.yields =
		    (want.absent ? x->yields
				 : x->kind == SQL_INSERT && x->table->index) &&
		    gw_has_level(w->stmt, CL_FEATURE_PREDICTED_KEYS);
	}
	add_want(w, want);
}

static void
want_key(struct wanting *w, const struct cl_table *t, struct str key,
    enum sql_row_lock lock)
{
	if (!gw_overlay_get(w->overlay, t->id, key) &&
	    gw_rowlocks_has(w->stmt->locks, t->id, key) < lock)
		add_want(w, (struct want){t, key, .lock = lock});
}

/* ---- asking ---- */

static bool
has_changed(const struct want *x, const struct gw_point *p)
{
	struct cl_row_head head;

	return x->stamp &&
	       (!cl_row_head(p->value, &head) || head.stamp != x->stamp);
}

/* A write checks what it has read only when it lacks the lock. So the lock of a
 * row that has appeared since the read is not recorded. */
static void
take_row(struct gw_rowlocks *l, const struct want *x, const struct gw_point *p)
{
	gw_rowlocks_imply(
	    l, x->table->id, (enum cl_row_lock)(x->lock - SQL_ROW_KEY_SHARE));
	if (!x->absent || !p->value.len)
		gw_rowlocks_have(
		    l, x->table, x->key, x->lock, p->value, p->token);
}

/* The wanted keys follow from the rows as they were read. If one of those has
 * changed, its key may be vacant or another row's, and its unique values and
 * parents may be others. So no lock is kept, and the writes ask with LOCK. */
static void
ask(const struct wanting *w, struct arena *a, struct sql_overlap *overlap)
{
	struct gw_point *points = NEW_N(a, struct gw_point, w->n);
	uint32_t before = gw_rowlocks_savepoint(w->stmt->locks);

	for (uint32_t i = 0; i < w->n; i++)
		points[i] = (struct gw_point){w->wants[i].table,
		    w->wants[i].key, w->wants[i].lock, STR_NONE, 0,
		    .if_absent =
			w->wants[i].yields ||
			(w->predicted && w->wants[i].lock > SQL_ROW_KEY_SHARE)};
	if (!gw_points_lock(w->stmt, a, points, w->n, overlap, NULL))
		return;
	for (uint32_t i = 0; i < w->n; i++)
		if (has_changed(&w->wants[i], &points[i])) {
			gw_rowlocks_back(w->stmt->locks, before);
			return;
		}
	for (uint32_t i = 0; i < w->n; i++)
		take_row(w->stmt->locks, &w->wants[i], &points[i]);
}

void
gw_ahead_lock(struct gw_stmt *s, struct arena *a, const struct gw_overlay *o,
    const struct sql_ahead *next)
{
	size_t most = next->n_writes + next->n_parents;
	struct wanting w = {.stmt = s,
	    .arena = a,
	    .overlay = o,
	    .predicted = next->confirm && !next->lookup};
	struct sql_overlap *overlap = next->confirm;

	if (!overlap && s->ops->assumed) {
		overlap = &s->ops->assumed->beside_locks;
		w.predicted = true;
	}
	if (!s->locks || (most < 2 && !overlap) || most > KEYS_MAX ||
	    !gw_rowlocks_keeps_values(s->locks) ||
	    (next->lookup && gw_table_entry_must_wait(s, next->writes->table)))
		return;
	for (size_t i = 0; i < next->n_writes; i++)
		if ((!i ||
			next->writes[i].table != next->writes[i - 1].table) &&
		    gw_table_child_must_register(
			s, a, next->writes[i].table->id))
			return;
	w.wants = NEW_N(a, struct want, most);
	for (uint32_t i = 0; i < next->n_parents; i++)
		want_key(&w, next->parents[i].table, next->parents[i].key,
		    SQL_ROW_KEY_SHARE);
	for (size_t i = 0; i < next->n_writes; i++)
		if (next->lookup)
			want_key(&w, next->writes[i].table, next->writes[i].key,
			    next->lookup->lock.strength);
		else
			want_write(&w, &next->writes[i]);
	if (!overlap && w.n && next->n_writes)
		overlap = gw_new_parent_early_probe(s, a, o, next->writes);
	if (!w.n || (!w.several && !overlap) || w.bytes > BYTES_MAX ||
	    !gw_has_level(s, CL_FEATURE_LOCKING_READS))
		return;
	ask(&w, a, overlap);
}
