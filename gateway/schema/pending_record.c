/* The flags of a transaction's pending record, by which it asks other sessions
 * to register their writes, to read its outcome, or to delay their DDL. */
#include "gateway/lock/objlocks.h"
#include "gateway/lock/registration.h"
#include "gateway/lock/rowlocks.h"
#include "gateway/schema/event_log.h"
#include "gateway/schema/pending_change.h"
#include "gateway/txn/capture.h"
#include "gateway/worker/worker.h"

/* Each batch renews a reservation. Revoking one is always safe, because the
 * next batch is conditional on it. */
#define RESERVATION_US 10000000u
#define POLL_US        50000u

enum flag { CONCURRENT, COMMITTING, RESERVED };

struct flagging {
	const struct gw_pending *pending;
	enum flag flag;
};

static struct err *
decide_flag(struct gw_change *ch, void *arg)
{
	const struct flagging *f = arg;
	const struct gw_pending *p = f->pending;
	struct cl_pending record;
	bool exists = cl_pending_find(ch->stored, p->outcome, &record), own;
	struct cl_object o;

	ch->unchecked = true;
	if (exists ? record.decision != CL_PENDING_OPEN : p->view->txn != 0)
		return gw_pending_lost(ch->arena);
	if (f->flag == COMMITTING)
		TRY(gw_capture_check(ch->stmt, ch->arena, p->block));
	ch->nothing =
	    f->flag == RESERVED && gw_reservation(ch->stored, p, &own);
	if (!exists) {
		record = (struct cl_pending){
		    .id = cl_ddl_ids(ch->ddl, 1), .database = p->database};
		memcpy(record.outcome, p->outcome, sizeof record.outcome);
	}
	record.concurrent |= f->flag == CONCURRENT;
	record.committing |= f->flag == COMMITTING;
	record.reserved |= f->flag == RESERVED;
	if (f->flag == COMMITTING)
		record.events = gw_events_encode(p, ch->own);
	o = cl_pending_object(ch->own, &record);
	(exists ? cl_ddl_replace : cl_ddl_create)(ch->ddl, &o);
	return NULL;
}

static struct err *
set_flag(struct gw_stmt *s, struct arena *a, enum flag flag)
{
	struct gw_pending *p = s->pending;
	struct flagging f = {p, flag};
	struct gw_stmt own = gw_stmt_without_view(s);

	if (!p->identified)
		TRY(gw_pending_identify(
		    p, s, a, gw_rowlocks_of(s), p->outcome));
	p->proposed = true;
	return gw_change_run(&own, a, decide_flag, &f);
}

struct err *
gw_pending_announce(struct gw_stmt *s, struct arena *a)
{
	if (s->pending->announced)
		return NULL;
	TRY(set_flag(s, a, CONCURRENT));
	TRY(gw_registration_await(s, a));
	s->pending->announced = true;
	return gw_stmt_check(s, a);
}

struct err *
gw_pending_seal(struct gw_stmt *s, struct arena *a)
{
	return set_flag(s, a, COMMITTING);
}

/* ---- the reservation ---- */

const struct cl_object *
gw_reservation(
    const struct cl_catalog *c, const struct gw_pending *p, bool *own)
{
	const struct cl_object *o;
	struct cl_pending record;
	size_t at = 0;

	while ((o = cl_each(c, CL_PENDING, &at)))
		if (cl_pending_read(o, &record) && record.reserved)
			break;
	*own = o && p && p->identified &&
	       memcmp(record.outcome, p->outcome, sizeof p->outcome) == 0;
	return o;
}

/* A reservation changes no definition, so the statement has a known outcome. */
static struct err *
plain_failure(struct gw_stmt *s, struct arena *a, struct err *e)
{
	if (err_is(e, ERRCODE_STATEMENT_COMPLETION_UNKNOWN))
		return gw_stmt_unreached(
		    s, a, "The catalog leader did not answer.");
	return e ? e : gw_stmt_check(s, a);
}

struct err *
gw_pending_reserve(struct gw_stmt *s, struct arena *a)
{
	s->pending->reserved = true;
	gw_stmt_progress(s);
	return plain_failure(s, a, set_flag(s, a, RESERVED));
}

/* Ends the reservation that has this owner, or this stamp. */
struct ending {
	const struct gw_pending *owner;
	cl_stamp stamp;
};

static struct err *
decide_end(struct gw_change *ch, void *arg)
{
	const struct ending *x = arg;
	bool own;
	const struct cl_object *now =
	    gw_reservation(ch->stored, x->owner, &own);
	struct cl_pending record;
	struct cl_object o;

	ch->unchecked = true;
	ch->nothing =
	    !cl_pending_read(now, &record) || (!own && now->stamp != x->stamp);
	if (ch->nothing)
		return NULL;
	record.reserved = false;
	o = cl_pending_object(ch->own, &record);
	cl_ddl_replace(ch->ddl, &o);
	return NULL;
}

void
gw_pending_unreserve(struct gw_pending *p)
{
	struct ending x = {.owner = p};
	struct gw_chore chore;

	if (!p || !p->reserved)
		return;
	p->reserved = false;
	gw_chore_begin(&chore, p->worker, p->ops, GW_CHORE_US);
	(void)gw_change_run(&chore.stmt, chore.arena, decide_end, &x);
	gw_chore_end(&chore);
}

struct err *
gw_reservation_await(struct gw_stmt *s, struct arena *a)
{
	struct gw_catalog *catalog = s->worker->catalog;
	uint64_t timeout_at = gw_lock_timeout_at(s), revoke_at = 0;
	const struct cl_object *o;
	struct ending x = {0};
	bool own;

	while (
	    (o = gw_reservation(gw_catalog_now(catalog), s->pending, &own)) &&
	    !own) {
		uint64_t now = world_mono_us(s->worker->world);
		struct gw_stmt direct = gw_stmt_without_view(s);

		if (o->stamp != x.stamp)
			revoke_at = now + RESERVATION_US;
		x.stamp = o->stamp;
		if (now >= timeout_at)
			return gw_lock_timeout_error(a);
		if (now >= revoke_at)
			return plain_failure(
			    s, a, gw_change_run(&direct, a, decide_end, &x));
		(void)fiber_sleep(s->worker->world, now + POLL_US);
		gw_stmt_progress(s);
		TRY(gw_stmt_check(s, a));
	}
	return NULL;
}
