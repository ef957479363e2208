#include "gateway/kv/source_points.h"

#include "base/mutate.h"
#include "cluster/key.h"
#include "cluster/row.h"
#include "expr/table.h"
#include "gateway/kv/parallel.h"
#include "gateway/kv/snapshot.h"
#include "gateway/kv/snapshot_schema.h"
#include "gateway/kv/source_int.h"
#include "gateway/kv/trace.h"
#include "gateway/lock/rowlocks.h"
#include "gateway/worker/worker.h"

/* The points of one leader. */
struct request {
	uint32_t member;
	struct gw_peer *peer;
	struct cl_read read;
	struct cl_lock_all lock;
	uint32_t *at; /* their positions among all points */
	struct gw_call call;
	struct request *next;
};

struct asking {
	struct gw_stmt *stmt;
	struct arena *arena;
	struct gw_point *points;
	uint32_t n;
	struct request *requests;
	struct gw_route group; /* of the first point */
	bool one_group, asks_free;
	struct cond answered;
	uint64_t begun_us;
};

static struct request *
request_to(struct asking *k, uint32_t member)
{
	struct request *r = k->requests;

	while (r && r->member != member)
		r = r->next;
	if (r)
		return r;
	r = NEW(k->arena, struct request);
	r->member = member;
	r->read.consistency = CL_QUORUM;
	r->read.points =
	    arena_alloc_raw(k->arena, k->n * sizeof *r->read.points);
	r->at = arena_alloc_raw(k->arena, k->n * sizeof *r->at);
	r->call = (struct gw_call){.arena = k->arena, .wake = &k->answered};
	r->next = k->requests;
	return k->requests = r;
}

static bool
route(struct asking *k)
{
	struct gw_worker *w = k->stmt->worker;
	const struct cl_catalog *now = gw_catalog_now(w->catalog);

	k->one_group = true;
	for (uint32_t i = 0; i < k->n; i++) {
		const struct gw_point *p = &k->points[i];
		struct request *r;
		struct gw_route to;
		struct buf key;

		if (CL_KEY_PREFIX + p->key.len > CL_KEY_MAX ||
		    !gw_route_row(now, p->table, p->key, &to))
			return false;
		if (!i)
			k->group = to;
		k->one_group &= to.placement == k->group.placement &&
				to.slot == k->group.slot;
		r = request_to(k, gw_leaders_find(w->leaders, &to));
		buf_init(&key, k->arena);
		ex_table_row_key(&key, p->table, to.key_slot, p->key);
		r->at[r->read.n_points] = i;
		r->read.points[r->read.n_points++] = (struct cl_point){
		    to.placement, to.slot, to.epoch, buf_view(&key)};
	}
	return true;
}

/* Precedes the sending, without a yield in between. */
static bool
find_peers(struct asking *k, uint16_t kind)
{
	struct gw_worker *w = k->stmt->worker;

	for (struct request *r = k->requests; r; r = r->next) {
		r->peer = gw_peers_member(
		    w->peers, gw_catalog_now(w->catalog), r->member);
		if (!r->peer || gw_peer_lost(r->peer, kind))
			return false;
	}
	cond_init(&k->answered, w->world);
	k->begun_us = world_mono_us(w->world);
	return true;
}

/* Returns the reply of a finished call, or NULL. */
static const struct cl_rows *
reply_of(const struct request *r)
{
	return r->call.result == GW_OK && r->call.reply_kind == CL_MSG_ROWS
		   ? r->call.reply
		   : NULL;
}

static bool
take_rows(const struct asking *k, const struct request *r)
{
	const struct cl_rows *in = reply_of(r);

	if (!in || in->reason || in->n_rows != r->read.n_points)
		return false;
	for (uint32_t i = 0; i < in->n_rows; i++) {
		struct str value = in->rows[i].value;
		struct cl_row_head head = {0};

		if (value.len && !cl_row_head(value, &head))
			return false;
		k->points[r->at[i]].value =
		    head.flags & CL_ROW_TOMBSTONE ? STR_NONE : value;
		k->points[r->at[i]].token =
		    i < in->n_grants ? in->grants[i].token : 0;
	}
	return true;
}

/* Waits for all calls, and returns whether each one brought all its rows. */
static bool
collect(const struct asking *k, struct sql_overlap *overlap)
{
	struct gw_stmt *s = k->stmt;
	uint64_t until = k->begun_us + s->worker->conf->answer_us;
	bool complete = !overlap || overlap->run(overlap);

	for (struct request *r = k->requests; r; r = r->next) {
		(void)gw_call_wait(
		    &r->call, until < s->deadline_us ? until : s->deadline_us);
		complete &= take_rows(k, r);
		gw_trace_add(
		    s->trace, &(struct gw_span){.call = &r->call,
				  .begun_us = k->begun_us,
				  .node = r->member,
				  .placement = r->read.points->placement,
				  .slot = r->read.points->slot,
				  .n_slots = 1});
	}
	return complete;
}

/* Fails if a table is to be read without the snapshot that another one needs.
 */
static bool
choose_snapshot(const struct asking *k, struct gw_as_of *out)
{
	for (uint32_t i = 0; i < k->n; i++) {
		const struct sql_read what = {
		    .table = k->points[i].table, .in_snapshot = true};
		struct gw_as_of as_of;
		bool hidden;

		if (i && what.table == k->points[i - 1].table)
			continue;
		if (gw_snapshot_hides(k->stmt, k->arena, &what, &hidden) ||
		    hidden ||
		    gw_snapshot_read(k->stmt, k->arena, &what,
			k->one_group ? &k->group : NULL, &as_of) ||
		    (i && as_of.snapshot != out->snapshot))
			return false;
		out->snapshot = as_of.snapshot;
		out->strict |= as_of.strict;
	}
	return true;
}

static void
send_read(const struct asking *k, struct request *r, struct gw_as_of as_of)
{
	struct cl_read *m = &r->read;

	m->snapshot = as_of.snapshot;
	for (uint32_t i = 0; as_of.snapshot && !m->strict && i < m->n_points;
	     i++) {
		struct gw_as_of one = gw_snapshot_request(
		    k->stmt, as_of, m->points[i].placement, m->points[i].slot);

		m->strict = one.strict;
		m->ceiling = one.ceiling;
	}
	gw_parallel_report(k->stmt->ops, k->arena, m);
	gw_source_call(k->stmt, r->peer, &r->call, CL_MSG_READ, m);
}

bool
gw_points_read(struct gw_stmt *s, struct arena *a, struct gw_point *points,
    uint32_t n, struct sql_overlap *overlap)
{
	struct asking k = {.stmt = s, .arena = a, .points = points, .n = n};
	struct gw_as_of as_of = {0};
	const struct cl_rows *in;

	gw_stmt_progress(s);
	if (!route(&k) || !choose_snapshot(&k, &as_of) ||
	    !find_peers(&k, CL_MSG_READ))
		return false;
	for (struct request *r = k.requests; r; r = r->next)
		send_read(&k, r, as_of);
	if (!collect(&k, overlap))
		return false;
	if (as_of.snapshot != CL_SNAPSHOT_NEW)
		return true;
	ASSERT(k.requests);
	in = k.requests->call.reply;
	return !gw_snapshot_chosen(s, a,
	    &(struct gw_anchor){
		k.group.placement, k.group.slot, !in->unsettled, 0},
	    in->snapshot);
}

unsigned
gw_point_strength(const struct gw_point *p)
{
	return (unsigned)(p->lock - SQL_ROW_KEY_SHARE) |
	       (p->lock_only ? CL_LOCK_ONLY : 0);
}

static void
send_lock(const struct asking *k, struct request *r, uint32_t savepoint)
{
	const struct gw_stmt *s = k->stmt;
	uint32_t n = r->read.n_points;
	uint8_t *strengths = arena_alloc_raw(k->arena, n);

	for (uint32_t i = 0; i < n; i++)
		strengths[i] =
		    (uint8_t)(gw_point_strength(&k->points[r->at[i]]) |
			      (k->points[r->at[i]].if_absent ? CL_LOCK_IF_ABSENT
							     : 0));
	r->lock = (struct cl_lock_all){
	    .session = str_of(s->ops->session, sizeof s->ops->session),
	    .age = gw_rowlocks_age(s->locks),
	    .savepoint = savepoint,
	    .strengths = str_of(strengths, n),
	    .points = r->read.points,
	    .n_points = n,
	    .asks_free = k->asks_free};
	gw_rowlocks_at(s->locks, r->member);
	gw_call_begin(r->peer, &r->call, CL_MSG_LOCK_ALL, &r->lock);
}

/* Each leader's period ended before now. A tenth of it is the margin for the
 * clocks' rates, as with leases. */
static uint64_t
free_since(const struct asking *k)
{
	uint64_t now = world_mono_us(k->stmt->worker->world), least = now;

	for (const struct request *r = k->requests; r; r = r->next) {
		const struct cl_rows *in = r->call.reply;

		least = in->free_us < least ? in->free_us : least;
	}
	return mutate("locks_always_free") ? 0 : now - least / 10 * 9;
}

bool
gw_points_lock(struct gw_stmt *s, struct arena *a, struct gw_point *points,
    uint32_t n, struct sql_overlap *overlap, uint64_t *free_since_us)
{
	struct asking k = {.stmt = s,
	    .arena = a,
	    .points = points,
	    .n = n,
	    .asks_free = free_since_us != NULL};
	bool may_hold = false;
	uint32_t savepoint;

	gw_stmt_progress(s);
	if (!route(&k) || !find_peers(&k, CL_MSG_LOCK_ALL))
		return false;
	savepoint = gw_rowlocks_savepoint(s->locks);
	for (struct request *r = k.requests; r; r = r->next)
		send_lock(&k, r, savepoint);
	if (collect(&k, overlap)) {
		if (free_since_us)
			*free_since_us = free_since(&k);
		return true;
	}
	/* The caller is about to wait for the locks in their usual order. */
	for (const struct request *r = k.requests; r; r = r->next)
		may_hold |= !reply_of(r) || !reply_of(r)->reason;
	if (may_hold)
		gw_rowlocks_back(s->locks, savepoint);
	return false;
}
