#include "gateway/txn/conflict.h"

#include "cluster/row.h"
#include "gateway/kv/forward.h"
#include "gateway/kv/key_share.h"
#include "gateway/kv/snapshot.h"
#include "gateway/kv/snapshot_schema.h"
#include "gateway/kv/source.h"
#include "sql/bind/compatibility.h"

#define PEEK_BATCH 1024u

/* Whether the transaction's own write explains why the row is not as read. */
static bool
is_own(const struct gw_overlay_source *os, const struct sql_row_trace *r)
{
	const struct gw_row_change *c =
	    gw_overlay_any(os->overlay, r->table->id, r->key);

	if (gw_overlay_find(os->view, r->table->id, r->key))
		return true;
	if (!c || c->cond == GW_IF_PRESENT)
		return false;
	if (c->cond != GW_IF_STAMP)
		return true;
	/* The statement may have followed another row to this key. */
	return !c->idle &&
	       (c->stamp == r->stamp || os->rules.repeatable ||
		   !gw_has_level(os->src.stmt, CL_FEATURE_KEY_FORWARDING));
}

/* Returns 40001 unless the rows are unchanged, as SKIP LOCKED may leave them.
 */
static struct err *
check_unchanged(struct sql_source *cluster, struct arena *a,
    const struct sql_row_trace *rows, size_t n)
{
	struct sql_row *now = NEW_N(a, struct sql_row, n + 1);
	struct str *keys = NEW_N(a, struct str, n + 1);
	bool *found = NEW_N(a, bool, n + 1);

	for (size_t k; n; rows += k, n -= k) {
		const struct sql_get_req what = {.table = rows->table};

		for (k = 0; k < n && rows[k].table == what.table; k++)
			keys[k] = rows[k].key;
		TRY(cluster->ops->get(cluster, a, &what, keys, k, now, found));
		for (size_t i = 0; i < k; i++)
			if (!found[i] || now[i].stamp != rows[i].stamp)
				return gw_reads_changed(a);
	}
	return NULL;
}

struct err *
gw_conflict_trace(
    struct sql_source *s, struct arena *a, struct sql_row_trace *rows, size_t n)
{
	struct gw_overlay_source *os = gw_overlay_source_of(s);
	struct sql_row_trace *others = NEW_N(a, struct sql_row_trace, n);
	size_t *at = NEW_N(a, size_t, n), k = 0;

	for (size_t i = 0; i < n; i++) {
		if (!is_own(os, &rows[i])) {
			others[k] = rows[i];
			at[k++] = i;
		}
	}
	if (os->rules.repeatable)
		return check_unchanged(os->cluster, a, others, k);
	TRY(gw_forward_trace(s, a, others, k));
	while (k-- > 0)
		rows[at[k]] = others[k];
	return NULL;
}

static bool
replaces_row(const struct gw_row_change *c)
{
	const struct cl_table *t = c->table->t;

	return c->cond == GW_IF_STAMP && !c->idle && !t->index &&
	       !t->series.window_us;
}

/* Examines the next changes that share a table, and advances
 * *at past them. */
static struct err *
peek_batch(struct gw_overlay_source *os, struct arena *a,
    const struct gw_row_change **at, bool *contended)
{
	struct sql_get_req what = {.lock.strength = SQL_ROW_UPDATE,
	    .lock.wait = SQL_ROW_PEEK,
	    .lock.always = true};
	struct str *keys = NEW_N(a, struct str, PEEK_BATCH);
	cl_stamp *read = NEW_N(a, cl_stamp, PEEK_BATCH);
	struct sql_row *rows;
	size_t n = 0;
	bool *found;

	for (size_t i = 0; *at && i < PEEK_BATCH; i++, *at = (*at)->older) {
		const struct gw_row_change *c = *at;

		gw_overlay_paged_in(
		    os->overlay, sizeof *c + gw_change_bytes(c));
		if (!replaces_row(c))
			continue;
		if (n && c->table->t != what.table)
			break;
		what.table = c->table->t;
		keys[n] = c->key;
		read[n++] = c->stamp;
	}
	gw_stmt_progress(os->src.stmt);
	if (!n)
		return gw_stmt_breathe(os->src.stmt, a);
	rows = NEW_N(a, struct sql_row, n);
	found = NEW_N(a, bool, n);
	TRY(os->cluster->ops->get(os->cluster, a, &what, keys, n, rows, found));
	for (size_t i = 0; i < n; i++)
		*contended |= !found[i] || rows[i].stamp != read[i];
	return NULL;
}

/* The list of changes includes those that a duplicate key has undone. */
bool
gw_conflict_unlocked(struct sql_source *s)
{
	struct gw_overlay_source *os = gw_overlay_source_of(s);
	const struct gw_row_change *at = gw_overlay_newest(os->overlay);
	bool contended = false;
	struct arena *a;

	if (s->locks_rows)
		return false;
	a = arena_new(os->src.arena, "unlocked rows");
	while (at && !contended && !peek_batch(os, a, &at, &contended))
		arena_reset(a);
	arena_free(a);
	return contended;
}

/* Gives the stamp as of which the block reads t, or 0 if there is none. A check
 * needs only the newest rows of a table that the snapshot has lost. */
static struct err *
snapshot_of(
    struct gw_stmt *s, struct arena *a, const struct cl_table *t, cl_stamp *out)
{
	bool lost;

	*out = 0;
	if (!s->snapshot || !s->snapshot->lasting ||
	    (t->index && !gw_snapshot_has_index(s, t->index)))
		return NULL;
	TRY(gw_snapshot_of_table(s, a, t, out, &lost));
	if (lost)
		*out = 0;
	return NULL;
}

/* Returns 40001 if another row has taken the parent's primary key. The number
 * of updates has no limit, or a long transaction could never use a busy parent.
 */
static struct err *
check_not_replaced(struct gw_stmt *s, struct arena *a, const struct cl_table *t,
    struct str key, cl_stamp then, cl_stamp now)
{
	const struct sql_row_trace r = {.table = t, .key = key, .stamp = then};
	bool same = true;

	if (!t->index)
		TRY(gw_forward_same_row(s, a, &r, now, UINT64_MAX, &same));
	return same ? NULL : gw_reads_changed(a);
}

static bool
was_compared(const struct gw_overlay_source *os, const struct cl_table *t,
    struct str key)
{
	const struct gw_row_change *c = gw_overlay_any(os->overlay, t->id, key);

	return c && !c->unlocked;
}

static struct err *
compare_parents(struct gw_overlay_source *os, struct arena *a,
    const struct sql_get_req *check, const struct str *keys, size_t n,
    const struct sql_row *rows, bool *found)
{
	const struct cl_table *t = check->table;
	const struct sql_get_req what = {.table = t, .in_snapshot = true};
	struct str *changed;
	struct sql_row *old;
	cl_stamp snapshot = 0;
	size_t *at, k = 0, updated = 0;
	bool *then, kept = true;

	if (os->rules.repeatable)
		TRY(snapshot_of(os->src.stmt, a, t, &snapshot));
	if (!snapshot)
		return NULL;
	changed = NEW_N(a, struct str, n);
	at = NEW_N(a, size_t, n);
	then = NEW_N(a, bool, n);
	for (size_t i = 0; i < n; i++)
		if (!found[i] || rows[i].stamp > snapshot) {
			changed[k] = keys[i];
			at[k++] = i;
		}
	old = NEW_N(a, struct sql_row, k + 1);
	if (k)
		TRY(os->cluster->ops->get(
		    os->cluster, a, &what, changed, k, old, then));
	for (size_t i = 0; i < k; i++) {
		if (then[i] && !found[at[i]])
			return gw_reads_changed(a);
		if (!then[i] && check->lock.admits_newer)
			continue;
		found[at[i]] = then[i];
		if (!then[i] || was_compared(os, t, changed[i]))
			continue;
		TRY(check_not_replaced(os->src.stmt, a, t, changed[i],
		    old[i].stamp, rows[at[i]].stamp));
		changed[updated++] = changed[i];
	}
	if (updated)
		TRY(gw_keys_kept(os->cluster, a, t, changed, updated, &kept));
	return kept ? NULL : gw_reads_changed(a);
}

struct sql_get_req
gw_conflict_request(const struct gw_overlay_source *os, struct arena *a,
    const struct sql_get_req *what)
{
	struct sql_get_req out = *what;

	if (what->lock.stays && os->src.stmt->locks &&
	    !sql_written_for(a, os->env, SQL_RELEASE_11))
		out.lock.wait = SQL_ROW_THERE;
	return out;
}

struct err *
gw_conflict_parents(struct gw_overlay_source *os, struct arena *a,
    const struct sql_get_req *check, const struct str *keys, size_t n,
    const struct sql_row *rows, bool *found)
{
	const struct gw_snapshot *snap = os->src.stmt->snapshot;

	TRY(compare_parents(os, a, check, keys, n, rows, found));
	for (size_t i = 0; os->rules.reads && i < n; i++)
		TRY((snap && snap->lasting ? gw_reads_key : gw_reads_row)(
		    os->rules.reads, a, check->table, keys[i],
		    found[i] ? rows[i].stamp : 0));
	return NULL;
}

struct err *
gw_conflict_unseen(struct gw_overlay_source *os, struct arena *a,
    const struct cl_table *t, cl_stamp stamp)
{
	cl_stamp snapshot;

	if (!os->rules.reads || !gw_reads_queried(os->rules.reads, t))
		return NULL;
	TRY(snapshot_of(os->src.stmt, a, t, &snapshot));
	return snapshot && stamp > snapshot ? gw_reads_changed(a) : NULL;
}

struct err *
gw_conflict_table(struct gw_stmt *s, struct arena *a, struct gw_snapshot *snap,
    const struct cl_table *t)
{
	struct sql_scan_req what = {.table = t, .in_snapshot = true};
	struct sql_source *src = gw_source_new(a, s);
	struct gw_snapshot *own = s->snapshot;
	uint64_t then, now;
	struct err *e;

	s->snapshot = snap;
	e = gw_scan_digest(src, a, &what, &then);
	s->snapshot = own;
	TRY(e);
	what.in_snapshot = false;
	TRY(gw_scan_digest(src, a, &what, &now));
	return then == now ? NULL : gw_reads_changed(a);
}
