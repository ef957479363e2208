#include "gateway/txn/ahead.h"

#include "cluster/key.h"
#include "cluster/row.h"
#include "expr/table.h"
#include "gateway/kv/snapshot.h"
#include "gateway/kv/source_int.h"
#include "gateway/kv/trace.h"
#include "gateway/lock/registration.h"
#include "gateway/lock/rowlocks.h"
#include "gateway/txn/exclusion.h"
#include "gateway/worker/worker.h"

/* A statement with more keys gains little from saving a few requests. */
#define KEYS_MAX  256u
#define BYTES_MAX (256u << 10)

/* ---- answering from locked rows ---- */

/* KEY SHARE only keeps a row from being deleted. */
static bool
is_known(const struct gw_rowlocks *l, const struct sql_scan_req *what,
    struct str key, struct str *value)
{
	enum sql_row_lock has = gw_rowlocks_value(l, what->table, key, value);

	if (has < what->lock)
		return false;
	return has >= SQL_ROW_NO_KEY_UPDATE ||
	       (what->stays && !what->n_columns && value->len);
}

/* Values that are computed from an old row could fail with 23505, which no
 * client retries, before COMMIT finds the conflict. */
static bool
feeds_unique_values(const struct gw_stmt *s, const struct sql_scan_req *what)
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
all_known(const struct gw_rowlocks *l, const struct sql_scan_req *what,
    const struct str *keys, size_t n)
{
	struct str value;

	if (!l || !what->lock || what->relies ||
	    (what->lock_wait != SQL_ROW_WAIT &&
		what->lock_wait != SQL_ROW_THERE))
		return false;
	for (size_t i = 0; i < n; i++)
		if (!is_known(l, what, keys[i], &value))
			return false;
	return true;
}

static struct err *
ahead_get(struct sql_source *s, struct arena *a,
    const struct sql_scan_req *what, const struct str *keys, size_t n,
    struct sql_row *rows, bool *found)
{
	struct gw_source *src = gw_source_of(s);
	const struct gw_rowlocks *l = src->stmt->locks;
	const struct gw_snapshot *snap = src->stmt->snapshot;

	/* A locked row may be newer than the block's snapshot. */
	if ((snap && snap->lasting) || !all_known(l, what, keys, n) ||
	    feeds_unique_values(src->stmt, what))
		return gw_source_get(s, a, what, keys, n, rows, found);
	for (size_t i = 0; i < n; i++) {
		struct gw_row_in in = {
		    .what = what, .key = keys[i], .filter = what->filter};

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

	ops->get = ahead_get;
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
};

struct wanting {
	struct gw_stmt *stmt;
	const struct gw_overlay *overlay;
	struct want *wants;
	uint32_t n;
	size_t bytes;
	bool several; /* LOCK would take more than one request */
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
	struct want want = {x->table, x->key, SQL_ROW_UPDATE, 0, false};

	if (x->kind == SQL_UPDATE && x->key_stays)
		want.lock = SQL_ROW_NO_KEY_UPDATE;
	if (has >= want.lock || (touched && !has) || gw_adds_exclusion(x))
		return;
	if (x->kind == SQL_INSERT && !touched &&
	    (!cl_table_has_key(x->table) ||
		(x->looked && has >= SQL_ROW_NO_KEY_UPDATE)))
		return;
	if (!touched) {
		want.stamp = x->stamp;
		want.absent = x->kind == SQL_INSERT && x->looked;
	}
	add_want(w, want);
}

static void
want_parent(struct wanting *w, const struct sql_parent *p)
{
	if (!gw_overlay_get(w->overlay, p->table->id, p->key) &&
	    !gw_rowlocks_has(w->stmt->locks, p->table->id, p->key))
		add_want(w, (struct want){
				p->table, p->key, SQL_ROW_KEY_SHARE, 0, false});
}

/* ---- asking ---- */

/* Returns the node that leads all the keys, or 0 if there is none. */
static uint32_t
make_request(const struct wanting *w, struct arena *a, struct cl_lock_all *m)
{
	const struct gw_stmt *s = w->stmt;
	const struct cl_catalog *now = gw_catalog_now(s->worker->catalog);
	uint8_t *strengths = arena_alloc_raw(a, w->n);
	uint32_t member = 0;

	*m = (struct cl_lock_all){
	    .session = str_of(s->ops->session, sizeof s->ops->session),
	    .age = gw_rowlocks_age(s->locks),
	    .savepoint = gw_rowlocks_savepoint_now(s->locks),
	    .strengths = str_of(strengths, w->n),
	    .points = NEW_N(a, struct cl_point, w->n),
	    .n_points = w->n};
	for (uint32_t i = 0; i < w->n; i++) {
		const struct want *x = &w->wants[i];
		struct gw_route to;
		uint32_t leader;
		struct buf key;

		if (CL_KEY_PREFIX + x->key.len > CL_KEY_MAX ||
		    !gw_route_row(now, x->table, x->key, &to))
			return 0;
		leader = gw_leaders_find(s->worker->leaders, &to);
		if (member && leader != member)
			return 0;
		member = leader;
		buf_init(&key, a);
		ex_table_row_key(&key, x->table, to.key_slot, x->key);
		m->points[i] = (struct cl_point){
		    to.placement, to.slot, to.epoch, buf_view(&key)};
		strengths[i] = (uint8_t)(x->lock - SQL_ROW_KEY_SHARE);
	}
	return member;
}

/* A write checks what it has read only when it lacks the lock. So the lock of a
 * row that has changed or appeared since the read is not recorded. */
static void
take_rows(const struct wanting *w, const struct cl_rows *in)
{
	struct gw_rowlocks *l = w->stmt->locks;

	for (uint32_t i = 0; i < in->n_rows && i < w->n; i++) {
		const struct want *x = &w->wants[i];
		struct str value = in->rows[i].value;
		struct cl_row_head head;

		gw_rowlocks_imply(l, x->table->id,
		    (enum cl_row_lock)(x->lock - SQL_ROW_KEY_SHARE));
		if (x->absent && value.len)
			continue;
		if (x->stamp &&
		    (!cl_row_head(value, &head) || head.stamp != x->stamp))
			continue;
		gw_rowlocks_have(l, x->table, x->key, x->lock, value);
	}
}

static void
ask(const struct wanting *w, struct arena *a)
{
	struct gw_stmt *s = w->stmt;
	struct gw_worker *worker = s->worker;
	struct cl_lock_all m;
	struct cond answered;
	struct gw_call call = {.arena = a, .wake = &answered};
	struct gw_span span = {.call = &call,
	    .begun_us = world_mono_us(worker->world),
	    .node = make_request(w, a, &m),
	    .n_slots = 1};
	uint64_t until = span.begun_us + worker->conf->answer_us;
	struct gw_peer *peer = gw_peers_member(
	    worker->peers, gw_catalog_now(worker->catalog), span.node);

	if (!peer || gw_peer_lost(peer, CL_MSG_LOCK_ALL))
		return;
	cond_init(&answered, worker->world);
	gw_rowlocks_at(s->locks, span.node);
	gw_call_begin(peer, &call, CL_MSG_LOCK_ALL, &m);
	if (gw_call_wait(&call,
		until < s->deadline_us ? until : s->deadline_us) == GW_OK &&
	    call.reply_kind == CL_MSG_ROWS &&
	    !((const struct cl_rows *)call.reply)->reason)
		take_rows(w, call.reply);
	span.placement = m.points[0].placement;
	span.slot = m.points[0].slot;
	gw_trace_add(s->trace, &span);
}

void
gw_ahead_lock(struct gw_stmt *s, struct arena *a, const struct gw_overlay *o,
    const struct sql_ahead *next)
{
	size_t most = next->n_writes + next->n_parents;
	struct wanting w = {.stmt = s, .overlay = o};

	if (!s->locks || most < 2 || most > KEYS_MAX ||
	    !gw_rowlocks_keeps_values(s->locks))
		return;
	for (size_t i = 0; i < next->n_writes; i++)
		if ((!i ||
			next->writes[i].table != next->writes[i - 1].table) &&
		    gw_table_child_must_register(
			s, a, next->writes[i].table->id))
			return;
	w.wants = NEW_N(a, struct want, most);
	for (uint32_t i = 0; i < next->n_parents; i++)
		want_parent(&w, &next->parents[i]);
	for (size_t i = 0; i < next->n_writes; i++)
		want_write(&w, &next->writes[i]);
	if (!w.several || w.bytes > BYTES_MAX ||
	    !gw_has_level(s, CL_LEVEL_RANGES))
		return;
	gw_stmt_progress(s);
	ask(&w, a);
}
