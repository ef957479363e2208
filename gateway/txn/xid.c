#include "gateway/txn/xid.h"

#include <stdlib.h>

#include "base/mutate.h"
#include "cluster/system_column.h"
#include "expr/outcome_row.h"
#include "gateway/kv/snapshot.h"
#include "gateway/kv/source.h"
#include "gateway/kv/xmin.h"
#include "gateway/lock/rowlocks.h"
#include "gateway/txn/overlay.h"
#include "gateway/worker/worker.h"

/* The first byte of the registry's keys. Other outcomes begin with the time. */
#define REGISTRY 0xf0
/* The last bytes of a key only decide its slot. */
#define NONCE_AT 13
/* The time that a transaction has to lock its new registration. */
#define GRACE_MS   2000u
#define ABORTS_MAX 64u
/* The longest wait for work that others can also do. */
#define CLEANUP_US 1000000u

/* ---- keys ---- */

static struct str
encoded(struct arena *a, const uint8_t id[16])
{
	struct str key;
	struct err *e = ex_outcome_key(a, id, &key);

	ASSERT(!e);
	return key;
}

/* All rows are in slot 0. One Raft log then orders the registrations, which
 * makes their timestamps distinct. */
static void
move_to_first_slot(uint32_t slots, uint8_t key[16])
{
	struct arena *a = arena_new(NULL, "transaction key");

	for (uint32_t nonce = 0;; nonce++) {
		for (int i = NONCE_AT; i < 16; i++)
			key[i] = (uint8_t)(nonce >> 8 * (15 - i));
		if (!ex_table_slot(&ex_outcomes, slots, encoded(a, key)))
			break;
		arena_reset(a);
	}
	arena_free(a);
}

static uint32_t
slots_of(const struct gw_worker *w)
{
	return cl_catalog_cluster(gw_worker_catalog(w))->slots;
}

/* A UUID of version 8 that begins with the time, by which outcomes expire. */
void
gw_xid_commit_key(uint32_t slots, uint64_t xid, uint8_t key[16])
{
	uint64_t ms = xid / CL_XIDS_PER_MS;

	memset(key, 0, 16);
	for (int i = 0; i < 6; i++)
		key[i] = (uint8_t)(ms >> (40 - 8 * i));
	key[6] = 0x80;
	for (int i = 0; i < 3; i++)
		key[7 + i] = (uint8_t)(xid >> (16 - 8 * i));
	move_to_first_slot(slots, key);
}

/* ---- the transaction itself ---- */

static struct sql_write
upsert(struct arena *a, const uint8_t key[16], struct val committed)
{
	struct val vals[] = {val_str(EX_UUID, str_of(key, 16)), committed};

	return (struct sql_write){.kind = SQL_UPSERT,
	    .table = &ex_outcomes,
	    .key = encoded(a, key),
	    .vals = arena_dup(a, vals, sizeof vals)};
}

static struct sql_write
removal(struct str key, cl_stamp stamp)
{
	return (struct sql_write){.kind = SQL_DELETE,
	    .table = &ex_outcomes,
	    .key = key,
	    .stamp = stamp};
}

static struct err *
commit(struct gw_stmt *s, struct arena *a, struct sql_write *w, size_t n)
{
	struct sql_source *src = gw_source_new(a, s);

	return src->ops->finish(src, a, w, n);
}

struct err *
gw_xid_register(const struct gw_stmt *s, struct arena *a,
    struct gw_rowlocks *locks, struct gw_xid *x)
{
	struct gw_stmt own = gw_outcome_stmt(s, locks);
	struct sql_write w;

	ASSERT(!x->stamp);
	if (!x->key[0]) {
		world_random(s->worker->world, x->key, sizeof x->key);
		x->key[0] = REGISTRY;
		move_to_first_slot(slots_of(s->worker), x->key);
	}
	/* A slow session may find that it was aborted before it had the lock.
	 */
	while (!x->stamp) {
		w = upsert(a, x->key, val_null(EX_BOOL));
		TRY(gw_stmt_check(&own, a));
		TRY(commit(&own, a, &w, 1));
		TRY(gw_outcome_lock_row(s, a, locks, x->key, &x->stamp));
	}
	return NULL;
}

struct err *
gw_xid_put(struct gw_worker *w, struct arena *a, struct gw_overlay *o,
    const struct gw_xid *x)
{
	struct gw_row_change c = {.key = encoded(a, x->key),
	    .cond = mutate("xid_commit_unfenced") ? GW_IF_ANY : GW_IF_STAMP,
	    .stamp = x->stamp};
	uint8_t key[16];

	gw_xid_commit_key(slots_of(w), cl_xid_of_stamp(x->stamp), key);
	TRY(gw_outcome_put(w, a, o, key, false, val_bool(true)));
	c.table = gw_overlay_table(o, ex_outcomes.id);
	return gw_overlay_put(o, &c);
}

void
gw_xid_release(const struct gw_stmt *s, struct arena *a, const struct gw_xid *x,
    bool committed)
{
	struct sql_write w[2] = {removal(encoded(a, x->key), x->stamp)};
	struct gw_stmt own;
	uint8_t key[16];

	gw_stmt_begin(&own, s->worker, s->ops, s->catalog, CLEANUP_US);
	own.row_max = s->row_max;
	if (committed) {
		gw_xid_commit_key(
		    slots_of(s->worker), cl_xid_of_stamp(x->stamp), key);
		w[1] = upsert(a, key, val_bool(true));
	}
	(void)commit(&own, a, w, 1u + committed);
}

/* ---- other sessions ---- */

struct registry {
	struct sql_row *rows; /* oldest first */
	uint32_t n, cap;
};

static int
by_stamp(const void *x, const void *y)
{
	const struct sql_row *p = x, *q = y;

	return (p->stamp > q->stamp) - (p->stamp < q->stamp);
}

static struct err *
read_registry(const struct gw_stmt *s, struct arena *a, bool in_snapshot,
    struct registry *out)
{
	uint8_t first[16] = {REGISTRY};
	struct gw_stmt own = gw_outcome_stmt(s, NULL);
	struct sql_source *src = gw_source_new(a, &own);
	struct sql_scan_req what = {.table = &ex_outcomes,
	    .start = encoded(a, first),
	    .end = encoded(a, (uint8_t[16]){REGISTRY + 1}),
	    .n_places = 1,
	    .in_snapshot = in_snapshot};
	struct sql_scan *scan;
	struct sql_row row;
	struct str place;
	struct err *e;
	bool more;

	move_to_first_slot(slots_of(s->worker), first);
	place = encoded(a, first);
	what.places = &place;
	*out = (struct registry){0};
	TRY(src->ops->scan_open(src, a, &what, &scan));
	while (!(e = src->ops->scan_next(scan, a, &row, &more)) && more) {
		out->rows =
		    arena_more(a, out->rows, out->n, &out->cap, sizeof row);
		row.key = arena_str(a, row.key);
		out->rows[out->n++] = row;
	}
	if (e)
		e = err_copy(a, e);
	src->ops->scan_close(scan);
	if (out->n)
		qsort(out->rows, out->n, sizeof row, by_stamp);
	return e;
}

/* Deletes a registration that its session has not locked. Returns whether it is
 * gone. A mistake costs that transaction a 40001. */
static bool
abort_if_orphaned(
    const struct gw_stmt *s, struct arena *a, const struct sql_row *r)
{
	const struct sql_get_req probe = {.table = &ex_outcomes,
	    .lock.strength = SQL_ROW_KEY_SHARE,
	    .lock.wait = SQL_ROW_NOWAIT};
	struct sql_write w = removal(r->key, r->stamp);
	struct sql_source *src;
	struct gw_stmt own;
	struct sql_row now;
	struct gw_ops ops;
	struct err *e;
	bool found;

	if (cl_xid_of_stamp(r->stamp + CL_STAMP_OF_MS(GRACE_MS)) >
		gw_xid_now(s->worker) ||
	    mutate("xid_orphan_kept"))
		return false;
	gw_ops_init(&ops, s->worker);
	gw_stmt_begin(&own, s->worker, &ops, s->catalog, CLEANUP_US);
	own.locks = gw_rowlocks_new(s->worker, &ops);
	src = gw_source_new(a, &own);
	e = src->ops->get(src, a, &probe, &r->key, 1, &now, &found);
	gw_rowlocks_end(own.locks);
	own.locks = NULL;
	if (!e && found && now.stamp == r->stamp)
		e = commit(&own, a, &w, 1);
	return !e;
}

struct err *
gw_xid_snapshot(
    const struct gw_stmt *s, struct arena *a, struct ex_xid_snapshot *out)
{
	struct registry r;

	ASSERT(s->snapshot->kept.stamp);
	TRY(read_registry(s, a, !mutate("xid_registry_newest"), &r));
	*out = (struct ex_xid_snapshot){
	    .xmax = cl_xid_of_stamp(s->snapshot->kept.stamp) + 1,
	    .running = NEW_N(a, uint64_t, r.n + 1)};
	for (uint32_t i = 0; i < r.n; i++)
		if (r.rows[i].stamp <= s->snapshot->kept.stamp)
			out->running[out->n++] =
			    cl_xid_of_stamp(r.rows[i].stamp);
	if (mutate("xid_bound_by_clock") && gw_xid_now(s->worker) > out->xmax)
		out->xmax = gw_xid_now(s->worker);
	out->xmin = out->n ? out->running[0] : out->xmax;
	for (uint32_t i = 0; i < r.n && i < ABORTS_MAX; i++)
		if (!abort_if_orphaned(s, a, &r.rows[i]))
			break;
	return NULL;
}

/* The registry comes first: once an id has left it, its record is final. */
struct err *
gw_xid_status(const struct gw_stmt *s, struct arena *a, uint64_t xid,
    enum gw_outcome *out)
{
	struct registry r;
	uint8_t key[16];

	TRY(read_registry(s, a, false, &r));
	*out = GW_OUTCOME_RUNNING;
	for (uint32_t i = 0; i < r.n; i++)
		if (cl_xid_of_stamp(r.rows[i].stamp) == xid &&
		    !abort_if_orphaned(s, a, &r.rows[i]))
			return NULL;
	gw_xid_commit_key(slots_of(s->worker), xid, key);
	return gw_outcome_read(s, a, key, out);
}
