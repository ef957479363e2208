#include "gateway/session/services.h"

#include "base/log.h"
#include "cluster/oid.h"
#include "gateway/analyze/analyze.h"
#include "gateway/lock/registration.h"
#include "gateway/lock/rowlocks.h"
#include "gateway/lock/uses.h"
#include "gateway/relay/marker.h"
#include "gateway/replication/journal.h"
#include "gateway/session/activity.h"
#include "gateway/session/id_reuse.h"
#include "gateway/session/session_int.h"
#include "gateway/stats/counters.h"
#include "gateway/stats/failures.h"
#include "gateway/stats/statement_stats.h"
#include "gateway/task/ended.h"
#include "gateway/task/task.h"
#include "gateway/worker/secrets.h"
#include "sql/access/need.h"

/* A CancelRequest needs no login, so few are relayed at a time, and briefly. */
#define RELAYING_MAX 16u
#define CANCELS_MAX  4096u
#define CANCEL_US    3000000u
/* How long a statement waits for the catalog lease: longer than an election. */
#define LEASE_WAIT_US 10000000u

static void
serve_users(
    struct gw_worker *w, const struct cl_users_get *m, struct buf *answer)
{
	gw_uses_serve(w, m, answer);
	gw_rowlocks_serve_gate(w, m, answer);
}

static void
letter_ev(void *arg, uint16_t kind, const void *msg, struct buf *answer)
{
	struct gw_services *v = arg;

	if (kind == CL_MSG_NOTIFY)
		gw_inbox_receive(v->inbox, msg);
	else if (kind == GW_LETTER_SURVEY)
		gw_outbox_report(v->outbox, answer);
	else if (kind == CL_MSG_USERS_GET)
		serve_users(v->w, msg, answer);
	else if (kind == CL_MSG_USES_GET)
		gw_uses_serve_list(v->w, msg, answer);
	else if (kind == GW_LETTER_REGISTER)
		gw_registration_serve(v->w, msg, answer);
	else if (kind == GW_LETTER_JOURNAL)
		gw_activity_serve_journal(v, msg, answer);
	else if (kind == CL_MSG_SEQUENCE_USERS)
		gw_activity_serve_sequence(v, msg, answer);
	else if (kind == CL_MSG_ROW_HOLDERS_GET)
		gw_activity_serve_holders(v, msg, answer);
	else if (kind == CL_MSG_SESSIONS_GET)
		gw_activity_serve_list(v, msg, answer);
	else if (kind == CL_MSG_STATEMENTS_GET)
		gw_statement_stats_serve(v->statements, msg, answer);
	else if (kind == CL_MSG_STATEMENTS_RESET)
		gw_statement_stats_serve_reset(v->statements, msg);
	else if (kind == CL_MSG_SESSIONS_TLS_GET)
		gw_activity_serve_tls(v, msg, answer);
	else if (kind == CL_MSG_COPIES_GET)
		gw_activity_serve_copies(v, msg, answer);
	else if (kind == CL_MSG_COUNTERS_FLUSH)
		gw_counters_serve(v->counters, msg, answer);
	else if (kind == CL_MSG_ANALYZED)
		gw_analyze_receive(v->w, msg);
	else if (kind == CL_MSG_TASKS_GET)
		gw_tasks_serve(v->w, msg, answer);
	else if (kind == CL_MSG_ENDED_TASKS_GET)
		gw_ended_serve(v->w, answer);
	else if (kind == CL_MSG_FAILURES_GET)
		gw_failures_serve(v->failures, answer);
	else if (kind == CL_MSG_SECRETS_GET)
		gw_secrets_serve(v->w, answer);
	else if (kind == CL_MSG_SIGNAL)
		gw_activity_serve_signal(v, msg);
}

static void
missed_ev(void *arg)
{
	struct gw_services *v = arg;

	gw_inbox_missed(v->inbox);
}

static void
roster_ev(void *arg)
{
	struct gw_services *v = arg;

	gw_inbox_roster(v->inbox, v->relay);
}

struct cancel {
	struct list link;
	struct arena *arena;
	struct cl_signal signal;
	uint64_t deadline_us; /* later it might hit another statement */
};

static void
cancel_fiber(void *arg)
{
	struct gw_services *v = arg;
	struct list *first;

	while ((first = list_pop(&v->cancels))) {
		struct cancel *c = LIST_ENTRY(first, struct cancel, link);
		struct gw_letter letter = {.kind = CL_MSG_SIGNAL,
		    .msg = &c->signal,
		    .deadline_us = c->deadline_us};

		if (!v->w->stopping &&
		    world_mono_us(v->w->world) < c->deadline_us)
			(void)gw_relay_send(v->relay, c->arena, &letter);
		v->n_cancels--;
		arena_free(c->arena);
	}
	v->n_relaying--;
}

/* A load balancer can send a CancelRequest to any gateway. */
static void
cancel_elsewhere(struct gw_services *v, uint32_t pid, uint32_t secret)
{
	struct world *w = v->w->world;
	struct arena *a;
	struct cancel *c;

	if (!gw_relay_possible(v->relay))
		return;
	if (v->n_cancels == CANCELS_MAX) {
		LOG(w, LOG_WARN, "session", "cancel_dropped",
		    "pid=%u why=\"%u requests wait for other gateways\"", pid,
		    CANCELS_MAX);
		return;
	}
	a = arena_new(w->arena, "cancel request");
	c = NEW(a, struct cancel);
	*c = (struct cancel){.arena = a,
	    .signal = {GW_SIGNAL_REQUEST, pid, secret},
	    .deadline_us = world_mono_us(w) + CANCEL_US};
	list_push(&v->cancels, &c->link);
	v->n_cancels++;
	if (v->n_relaying == RELAYING_MAX)
		return;
	v->n_relaying++;
	(void)fiber_spawn(w, "cancel", FIBER_STACK_GATEWAY, cancel_fiber, v);
}

static void
stop(struct gw_services *v)
{
	gw_counters_stop(v->counters);
	gw_outbox_stop(v->outbox);
	gw_relay_stop(v->relay);
}

struct gw_services *
gw_services_of(struct gw_worker *w)
{
	struct gw_services *v = w->services;

	if (v)
		return v;
	v = w->services = NEW(w->world->arena, struct gw_services);
	w->stop_services = stop;
	w->cancel_elsewhere = cancel_elsewhere;
	v->w = w;
	list_init(&v->sessions);
	list_init(&v->cancels);
	w->follow_ids = gw_ids_follow;
	gw_ids_follow(v, gw_catalog_now(w->catalog));
	v->statements = gw_statement_stats_new(w->world);
	v->failures = gw_failures_new(w->world);
	v->counters = gw_counters_start(w);
	v->relay = w->relay = gw_relay_start(
	    w, &(struct gw_relay_events){letter_ev, missed_ev, roster_ev, v});
	v->inbox = gw_inbox_new(w->world);
	v->outbox = gw_outbox_new(w->world, v->relay);
	return v;
}

void
gw_services_allow_cancels(struct gw_worker *w)
{
	if (!w->stopping && gw_catalog_version(w->catalog) > 0)
		(void)gw_services_of(w);
}

/* ---- the catalog lease ---- */

static bool
table_needs_lease(const struct cl_catalog *c, const struct cl_table *t)
{
	size_t at = 0;

	for (uint32_t i = 0; i < t->n_columns; i++)
		if (t->columns[i].domain ||
		    ex_type_kind(t->columns[i].type) >= EX_KIND_ENUM)
			return true;
	return cl_policy_each(c, cl_table_oid(t), &at) ||
	       cl_rule_each(c, cl_table_oid(t), &(size_t){0});
}

bool
gw_services_needs_lease(const struct gw_plan *plan)
{
	const struct sql_prepared *pr = plan->prepared;

	for (const struct sql_need *n = pr->needs; n; n = n->next) {
		const struct cl_object *o =
		    n->system || cl_id_is_temp(n->id)
			? NULL
			: cl_find(plan->catalog, n->kind, n->id);

		if (o &&
		    (o->kind == CL_ROUTINE || o->kind == CL_VIEW ||
			(o->kind == CL_TABLE &&
			    table_needs_lease(plan->catalog, &o->u.table))))
			return true;
	}
	return pr->fires_triggers || (pr->writes && pr->calls_routines);
}

static struct err *
await_relay(struct gw_session *s, struct arena *a,
    bool (*await)(struct gw_relay *r, uint64_t deadline_us))
{
	const struct gw_derived *d = gw_settings_derived(s->settings);
	uint64_t wait = s->w->conf->statement_timeout_us;
	bool timed;

	/* Such a session has chosen availability over the newest state. */
	if (str_ieq(str_c(d->consistency), STR("one")))
		return NULL;
	wait = wait < LEASE_WAIT_US ? wait : LEASE_WAIT_US;
	timed = d->statement_timeout_us && d->statement_timeout_us <= wait;
	if (await(gw_services_of(s->w)->relay,
		world_mono_us(s->world) +
		    (timed ? d->statement_timeout_us : wait)))
		return NULL;
	if (timed || fiber_cancelled(s->fiber))
		return ERR(a, ERRCODE_QUERY_CANCELED,
		    "canceling statement due to %s",
		    fiber_cancelled(s->fiber) ? "user request"
					      : "statement timeout");
	return err_hint(ERR(a, ERRCODE_CANNOT_CONNECT_NOW,
			    "could not reach the catalog leader to verify the "
			    "definitions that the statement uses"),
	    "Connect to another gateway, or accept the cached definitions with "
	    "SET skaidb.consistency = one.");
}

struct err *
gw_services_await_lease(struct gw_session *s, struct arena *a)
{
	return await_relay(s, a, gw_relay_await_catalog);
}

struct err *
gw_services_await_definitions(struct gw_session *s, struct arena *a)
{
	return await_relay(s, a, gw_relay_await_definitions);
}

void
gw_services_announce(struct gw_session *s, bool visible)
{
	if (s->ops.changed_catalog && visible)
		gw_relay_announce_catalog(gw_services_of(s->w)->relay);
	s->ops.changed_catalog = false;
}
