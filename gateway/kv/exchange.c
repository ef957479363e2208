/* Opens an exchange on its nodes, renews it, and closes it. */
#include "base/metrics.h"
#include "base/probe.h"
#include "cluster/publication.h"
#include "gateway/kv/exchange_int.h"
#include "gateway/worker/renewal.h"
#include "gateway/worker/worker.h"

/* An exchange does without a node that takes longer to open it. */
#define OPEN_US 1000000u
#define POLL_US 250000u

/* It outlives the statement by one round, which closes the exchange. */
struct gw_exchange_lease {
	struct gw_worker *worker;
	struct arena *arena;
	struct gw_renewal renewal;
	struct gw_exchange *owner; /* NULL: the exchange is to be closed */
	uint64_t id;
	uint32_t *members; /* that were asked to open it */
	uint32_t n, cap;
};

/* ---- the lease ---- */

/* Returns the finished calls, by member. */
static struct gw_call *
ask_all(struct gw_exchange_lease *l, struct arena *a,
    enum cl_exchange_action action, uint64_t for_us)
{
	struct gw_worker *w = l->worker;
	struct cl_exchange_hold m = {l->id, (uint8_t)action, 0};
	struct gw_call *calls = NEW_N(a, struct gw_call, l->n + 1);
	uint64_t until_us = world_mono_us(w->world) + for_us;
	struct cond *wake = NEW(a, struct cond);

	cond_init(wake, w->world);
	for (uint32_t i = 0; i < l->n; i++) {
		struct gw_peer *peer = gw_peers_member(
		    w->peers, gw_catalog_now(w->catalog), l->members[i]);

		calls[i] = (struct gw_call){
		    .arena = a, .wake = wake, .result = GW_NOT_SENT};
		if (peer && (action != CL_EXCHANGE_OPEN ||
				!gw_peer_lost(peer, CL_MSG_EXCHANGE_HOLD)))
			gw_call_begin(
			    peer, &calls[i], CL_MSG_EXCHANGE_HOLD, &m);
	}
	for (uint32_t i = 0; i < l->n; i++)
		if (calls[i].state != GW_CALL_NEW)
			(void)gw_call_wait(&calls[i], until_us);
	return calls;
}

static void
note_broken(struct gw_exchange *x, uint32_t member)
{
	for (uint32_t i = 0; i < x->base.n_nodes && !x->broken; i++)
		if (x->members[i] == member)
			x->broken = member;
}

static uint64_t
renew_step(void *arg, struct arena *a)
{
	struct gw_exchange_lease *l = arg;
	bool closes = !l->owner;
	const struct gw_call *calls =
	    ask_all(l, a, closes ? CL_EXCHANGE_CLOSE : CL_EXCHANGE_RENEW,
		CL_EXCHANGE_RENEW_US);

	if (!l->owner)
		return closes ? GW_RENEW_END : GW_RENEW_NOW;
	/* A reply that is only late proves nothing. */
	for (uint32_t i = 0; i < l->n; i++)
		if (calls[i].result == GW_FAILED ||
		    calls[i].result == GW_NOT_SENT)
			note_broken(l->owner, l->members[i]);
	return world_mono_us(l->worker->world) + CL_EXCHANGE_RENEW_US;
}

static void
lease_ended(void *arg)
{
	arena_free(((struct gw_exchange_lease *)arg)->arena);
}

static const struct gw_renewal_ops renewal_ops = {
    "exchange", FIBER_STACK_GATEWAY, renew_step, lease_ended};

/* A worker that ends frees the two arenas in any order. */
static void
lease_gone_ev(void *arg)
{
	struct gw_exchange_lease *l = arg;

	if (l->owner)
		l->owner->lease = NULL;
}

/* If the executor has not closed the exchange, the next renewal does. */
static void
owner_gone_ev(void *arg)
{
	struct gw_exchange *x = arg;

	if (x->lease)
		x->lease->owner = NULL;
	x->lease = NULL;
}

static void
exchange_close(struct sql_exchange *base)
{
	struct gw_exchange *x = CONTAINER(base, struct gw_exchange, base);
	struct gw_exchange_lease *l = x->lease;

	LIST_FOREACH(at, &x->calls)
	gw_call_abandon(
	    &LIST_ENTRY(at, struct gw_exchange_call, link)->call, NULL);
	owner_gone_ev(x);
	if (l)
		gw_renewal_wake(&l->renewal);
}

/* ---- opening ---- */

static void
add_member(struct gw_exchange_lease *l, uint32_t member)
{
	if (cl_ids_have(l->members, l->n, member))
		return;
	l->members =
	    arena_more(l->arena, l->members, l->n, &l->cap, sizeof member);
	l->members[l->n++] = member;
}

/* Rows go only to nodes that store one of the tables, and so stay in their
 * zones. */
static void
find_members(struct gw_exchange_lease *l, const struct cl_table *const *tables,
    uint32_t n)
{
	const struct cl_catalog *c = gw_catalog_now(l->worker->catalog);
	const struct cl_placement *last = NULL;

	for (uint32_t i = 0; i < n; i++) {
		const struct cl_placement *p =
		    cl_catalog_placement(c, gw_route_placement(c, tables[i]));

		for (uint32_t k = 0; p && p != last && k < p->n_slots; k++)
			for (uint32_t j = 0; j < p->slots[k].n; j++)
				add_member(l, p->slots[k].members[j]);
		last = p;
	}
}

static const struct sql_exchange_ops exchange_ops = {gw_exchange_stream,
    gw_exchange_put, gw_exchange_run, gw_exchange_next, exchange_close};

struct sql_exchange *
gw_exchange_open(struct sql_source *s, struct arena *a,
    const struct cl_table *const *tables, uint32_t n)
{
	struct gw_source *src = gw_source_of(s);
	struct gw_worker *w = src->stmt->worker;
	struct gw_exchange *x = NEW(a, struct gw_exchange);
	struct arena *own = arena_new(w->world->arena, "exchange lease");
	struct gw_exchange_lease *l = NEW(own, struct gw_exchange_lease);
	const struct gw_call *calls;

	*x = (struct gw_exchange){.base.ops = &exchange_ops,
	    .src = src,
	    .arena = a,
	    .lease = l,
	    .id = world_random_u64(w->world) | 1};
	*l = (struct gw_exchange_lease){w, own, .owner = x, .id = x->id};
	cond_init(&x->wake, w->world);
	list_init(&x->calls);
	gw_renewal_init(&l->renewal, w->world, own, &renewal_ops, l);
	arena_cleanup(own, lease_gone_ev, l);
	arena_cleanup(a, owner_gone_ev, x);
	metric_inc(M_GW_EXCHANGES);
	find_members(l, tables, n);
	calls = ask_all(l, a, CL_EXCHANGE_OPEN, OPEN_US);
	++*src->base.round_trips;
	gw_renewal_start(&l->renewal, CL_EXCHANGE_RENEW_US);
	x->members = NEW_N(a, uint32_t, l->n + 1);
	for (uint32_t i = 0; i < l->n; i++)
		if (calls[i].result == GW_OK)
			x->members[x->base.n_nodes++] = l->members[i];
	if (!x->base.n_nodes)
		(void)gw_exchange_lose(x, a, 0, "No node has opened it.");
	return &x->base;
}

/* ---- requests ---- */

struct err *
gw_exchange_lose(
    struct gw_exchange *x, struct arena *a, uint32_t member, const char *why)
{
	if (!x->base.lost) {
		CODE_PROBE("exchange_lost", true);
		metric_inc(M_GW_EXCHANGES_LOST);
		x->base.lost =
		    member ? gw_stmt_at_node(x->arena, member, why) : why;
	}
	return err_hint(
	    err_detail(ERR(a, ERRCODE_CANNOT_CONNECT_NOW,
			   "the storage nodes lost the intermediate rows of a "
			   "repartitioned query"),
		"%s", x->base.lost),
	    "Retry the statement.");
}

struct gw_exchange_call *
gw_exchange_call_new(struct gw_exchange *x)
{
	struct gw_exchange_call *c = NEW(x->arena, struct gw_exchange_call);

	c->call.arena = arena_new(x->arena, "reply");
	arena_cleanup(x->arena, gw_call_abandon_ev, &c->call);
	list_push(&x->calls, &c->link);
	return c;
}

void
gw_exchange_send(struct gw_exchange *x, struct gw_exchange_call *c,
    uint32_t node, uint16_t kind, const void *msg)
{
	struct gw_worker *w = x->src->stmt->worker;
	struct gw_peer *peer = gw_peers_member(
	    w->peers, gw_catalog_now(w->catalog), x->members[node]);

	ASSERT(!c->busy);
	arena_reset(c->call.arena);
	c->call = (struct gw_call){.arena = c->call.arena, .wake = &x->wake};
	c->member = x->members[node];
	c->busy = true;
	++*x->src->base.round_trips;
	if (peer) {
		gw_call_begin(peer, &c->call, kind, msg);
		return;
	}
	c->call.state = GW_CALL_DONE;
	c->call.result = GW_NOT_SENT;
	c->call.why = "has left the cluster";
}

struct err *
gw_exchange_wait(struct gw_exchange *x, struct arena *a)
{
	struct gw_stmt *s = x->src->stmt;
	uint64_t until_us = world_mono_us(s->worker->world) + POLL_US;

	cond_wait(&x->wake, until_us < s->end_us ? until_us : s->end_us);
	gw_stmt_progress(s);
	return gw_stmt_check(s, a);
}

struct err *
gw_exchange_reply(struct gw_exchange *x, struct arena *a,
    struct gw_exchange_call *c, uint16_t kind)
{
	struct err *e;

	while (c->call.state != GW_CALL_DONE)
		TRY(gw_exchange_wait(x, a));
	c->busy = false;
	if (c->call.result == GW_OK)
		return c->call.reply_kind == kind
			   ? NULL
			   : gw_exchange_lose(x, a, c->member,
				 "sent a reply of an unexpected type");
	if (c->call.result != GW_FAILED)
		return gw_exchange_lose(x, a, c->member, c->call.why);
	e = gw_source_failure(a, c->call.failure);
	/* An expression that has crashed at a node must not run here. After any
	 * other error, the gateway's own plan decides whether the query fails.
	 */
	return err_is(e, ERRCODE_INTERNAL_ERROR)
		   ? e
		   : gw_exchange_lose(x, a, c->member, e->message);
}
