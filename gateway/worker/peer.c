#include "gateway/worker/peer_int.h"

#include "base/metrics.h"
#include "base/mutate.h"

void
gw_peer_conf_defaults(struct gw_peer_conf *c)
{
	*c = (struct gw_peer_conf){
	    .greet_us = 1500000,
	    /* A hung leader's requests move on soon after its lease. */
	    .ping_us = 500000,
	    .silence_us = 1500000,
	    .backoff_min_us = 50000,
	    .backoff_max_us = 1000000,
	    .inflight_max = 1024,
	    .waiting_max = 65536,
	    .backlog_max = 8u << 20,
	};
}

static const struct cl_catalog *
catalog_ev(void *owner)
{
	return TAKE(struct gw_peers, owner, GW_PEERS_MAGIC)->newest;
}

static bool
reaches_ev(void *owner, const struct cl_member *m)
{
	struct gw_peers *ps = TAKE(struct gw_peers, owner, GW_PEERS_MAGIC);
	const struct gw_peer *p = map_get(ps->by_addr, m->addr);

	/* A node that the worker has not needed yet is worth a try. */
	return !p || (!p->links[GW_LANE_SHORT].failures &&
			 !p->links[GW_LANE_SHORT].suspected);
}

static void
rerouted_ev(void *owner, const char *addr)
{
	struct gw_peers *ps = TAKE(struct gw_peers, owner, GW_PEERS_MAGIC);

	for (struct gw_peer *p = map_get(ps->by_addr, str_c(addr)); p;
	     p = p->next)
		for (int i = 0; i < GW_LANES; i++) {
			gw_link_close(&p->links[i], "the route has changed");
			gw_link_want(&p->links[i]);
		}
}

uint32_t
gw_peers_via(const struct gw_peers *ps, struct str addr)
{
	return cl_route_via(&ps->router, addr);
}

struct gw_peers *
gw_peers_new(struct world *w, const struct gw_peer_conf *conf, uint32_t thread)
{
	struct arena *a = arena_new(w->arena, "peers");
	struct gw_peers *ps = NEW(a, struct gw_peers);

	ASSERT(conf->silence_us > conf->ping_us && conf->inflight_max > 0);
	ps->magic = GW_PEERS_MAGIC;
	ps->world = w;
	ps->arena = a;
	ps->in = arena_new(a, "frame in");
	ps->out = arena_new(a, "frame out");
	ps->conf = *conf;
	ps->by_addr = map_new(a);
	list_init(&ps->observers);
	ps->id = (uint32_t)world_random_below(w, UINT32_MAX) + 1;
	ps->thread = thread;
	ps->router = (struct cl_router){.world = w,
	    .arena = a,
	    .keyring = cl_keyring_or(a, conf->key),
	    .cluster = ps->cluster,
	    .owner = ps,
	    .catalog = catalog_ev,
	    .reaches = reaches_ev,
	    .rerouted = rerouted_ev};
	return ps;
}

void
gw_peers_close(struct gw_peers *ps)
{
	size_t at = 0;
	struct str addr;
	void *v;

	timer_clear(ps->world, &ps->ask);
	cl_router_close(&ps->router);
	while (map_next(ps->by_addr, &at, &addr, &v))
		for (struct gw_peer *p = v; p; p = p->next)
			for (int i = 0; i < GW_LANES; i++)
				gw_link_close(
				    &p->links[i], "the gateway is stopping");
}

/* A seed address is that of whoever is its newest member. Who must be one
 * member takes over the connections of a seed, unless another answered there.
 */
static struct gw_peer *
find_peer(struct gw_peer *first, uint32_t member)
{
	struct gw_peer *best = NULL;

	for (struct gw_peer *p = first; p; p = p->next) {
		/* After nodes have swapped addresses, only a seed can supply
		 * the catalog that says so. */
		if (!member && p->displaced && !mutate("seed_keeps_its_member"))
			continue;
		if (member ? p->expect == member
			   : !best || p->expect > best->expect)
			best = p;
		else if (member && !best && !p->expect &&
			 (!p->member || p->member == member))
			best = p;
	}
	return best;
}

struct gw_peer *
gw_peers_at(struct gw_peers *ps, struct str addr, uint32_t member)
{
	struct gw_peer *first = map_get(ps->by_addr, addr);
	struct gw_peer *p = find_peer(first, member);

	if (!p) {
		p = NEW(ps->arena, struct gw_peer);
		p->all = ps;
		p->addr = arena_cstr(ps->arena, addr);
		p->next = first;
		for (int i = 0; i < GW_LANES; i++)
			gw_link_init(&p->links[i], p);
		map_put(ps->by_addr, addr, p);
	}
	if (member)
		p->expect = member;
	return p;
}

struct gw_peer *
gw_peers_member(
    struct gw_peers *ps, const struct cl_catalog *c, uint32_t member)
{
	const struct cl_object *o = cl_find(c, CL_MEMBER, member);

	return o ? gw_peers_at(ps, o->u.member.addr, member) : NULL;
}

/* ---- cluster time ---- */

#define CLOCKS_MAX 64u
/* All are looked at no more often. */
#define CLOCK_EVERY_US 100000u
/* Who has said nothing for so long is asked, ... */
#define CLOCK_ASK_US 2000000u
/* ... and counts no more. */
#define CLOCK_GONE_US 10000000u

/* What they say now; members only, or whoever answers at a seed address: that
 * may be a member once more. */
static size_t
clocks(const struct gw_peers *ps, uint64_t now, bool members, cl_stamp *said)
{
	struct str addr;
	size_t n = 0, at = 0;
	void *v;

	while (map_next(ps->by_addr, &at, &addr, &v))
		for (struct gw_peer *p = v; p && n < CLOCKS_MAX; p = p->next)
			if (p->clock.since_us && (p->expect || !members) &&
			    now - p->clock.since_us < CLOCK_GONE_US)
				said[n++] = gw_clock_said(&p->clock, now);
	return n;
}

/* A node whose clock is further ahead of the cluster time is not followed. */
#define LATEST_LEAD CL_STAMP_OF_MS(5)

cl_stamp
gw_peers_latest(const struct gw_peers *ps)
{
	uint64_t now = world_mono_us(ps->world), us = now - ps->latest.seen_us;
	cl_stamp middle = gw_clock_now(&ps->clock, now);
	/* It runs a little slow, so that it does not overtake the nodes. */
	cl_stamp latest = cl_stamp_max(ps->latest.stamp,
	    cl_stamp_of_us(cl_stamp_us(ps->latest.stamp) + us - us / 1000));

	return latest > middle && latest <= middle + LATEST_LEAD ? latest
								 : middle;
}

cl_stamp
gw_peer_time_since(const struct gw_peer *p, uint64_t since_us)
{
	return p->said.seen_us >= since_us ? p->said.stamp : 0;
}

void
gw_peer_said(struct gw_peer *p, cl_stamp s)
{
	struct gw_peers *ps = p->all;
	uint64_t now = world_mono_us(ps->world);
	bool is_new = !p->clock.since_us;
	cl_stamp said[CLOCKS_MAX];
	size_t n;

	gw_clock_observe(&p->clock, s, now);
	p->said = (struct gw_clock){s, now};
	if (s > gw_peers_latest(ps) &&
	    s <= gw_clock_now(&ps->clock, now) + LATEST_LEAD)
		ps->latest = (struct gw_clock){s, now};
	if (!is_new && now - ps->clock.seen_us < CLOCK_EVERY_US)
		return;
	n = clocks(ps, now, true, said);
	if (!n)
		n = clocks(ps, now, false, said);
	ps->clock = (struct gw_clock){
	    gw_clock_choose(said, n, gw_clock_now(&ps->clock, now)), now};
}

static void
tick_ev(void *arg)
{
	struct gw_peers *ps = TAKE(struct gw_peers, arg, GW_PEERS_MAGIC);
	uint64_t now = world_mono_us(ps->world);
	struct str addr;
	size_t at = 0;
	void *v;

	while (map_next(ps->by_addr, &at, &addr, &v))
		for (struct gw_peer *p = v; p; p = p->next) {
			for (int i = 0; i < GW_LANES; i++)
				gw_link_review(&p->links[i]);
			if (p->expect &&
			    (now - p->clock.since_us >= CLOCK_ASK_US ||
				now - p->latency.noted_us >= CLOCK_ASK_US))
				gw_link_ask(&p->links[GW_LANE_SHORT]);
		}
	timer_set(ps->world, &ps->ask, now + CLOCK_ASK_US / 2, tick_ev, ps);
}

/* The members of the catalog's group tell the time, be there anything else to
 * ask them or not: they are as many as it takes to outvote one. */
static void
meet_clocks(struct gw_peers *ps, const struct cl_catalog *c)
{
	const struct cl_placement *p =
	    cl_catalog_placement(c, CL_PLACEMENT_CATALOG);

	for (uint32_t i = 0; p && i < p->slots[0].n; i++)
		(void)gw_peers_member(ps, c, p->slots[0].members[i]);
	if (!ps->catalog)
		tick_ev(ps);
}

const struct gw_clock *
gw_peers_clock(const struct gw_peers *ps)
{
	return &ps->clock;
}

uint64_t
gw_peers_time_us(const struct gw_peers *ps)
{
	return cl_stamp_us(gw_clock_now(&ps->clock, world_mono_us(ps->world)));
}

/* Members that were removed have no clock that counts, and nobody waits for
 * their return. The same holds for a member's former address. */
static void
part_with_removed(struct gw_peers *ps, const struct cl_catalog *c)
{
	struct str addr;
	size_t at = 0;
	void *v;

	while (map_next(ps->by_addr, &at, &addr, &v))
		for (struct gw_peer *p = v; p; p = p->next) {
			const struct cl_object *o =
			    cl_find(c, CL_MEMBER, p->expect);

			if (!p->expect || (o && str_eq(o->u.member.addr, addr)))
				continue;
			p->expect = 0;
			p->displaced = false;
			p->clock = (struct gw_clock_node){.since_us = 0};
			for (int i = 0; i < GW_LANES; i++)
				gw_link_close(&p->links[i],
				    o ? "the node has another address"
				      : "the node was removed from the "
					"cluster");
		}
}

void
gw_peers_set_catalog(struct gw_peers *ps, const struct cl_catalog *c)
{
	ASSERT(cl_catalog_version(c) >= ps->catalog);
	ps->newest = c;
	part_with_removed(ps, c);
	meet_clocks(ps, c);
	ps->catalog = cl_catalog_version(c);
}

void
gw_peers_on_catalog(
    struct gw_peers *ps, void (*fn)(void *arg, uint64_t version), void *arg)
{
	ps->on_catalog = fn;
	ps->on_catalog_arg = arg;
}

const char *
gw_peer_addr(const struct gw_peer *p)
{
	return p->addr;
}

uint32_t
gw_peer_member(const struct gw_peer *p)
{
	return p->member;
}

const char *
gw_peer_why(const struct gw_peer *p)
{
	const char *why = p->links[GW_LANE_SHORT].why;

	return *why ? why : NULL;
}

/* ---- calls ---- */

/* What may be long, or wait long at the node, goes by the bulk link. */
static enum gw_lane
lane_of(uint16_t kind)
{
	switch (kind) {
	case CL_MSG_SCAN:
	case CL_MSG_SCAN_MORE:
	case CL_MSG_SCAN_INDEX:
	case CL_MSG_SCAN_AMONG:
	case CL_MSG_SCAN_PLAN:
	case CL_MSG_SCAN_TERMS:
	case CL_MSG_READ_WITHIN:
	case CL_MSG_READ_AS:
	case CL_MSG_CATALOG_GET:
	case CL_MSG_RELAY_POLL:
	case CL_MSG_RELAY_SEND:
	case CL_MSG_COUNTS_GET:
	case CL_MSG_CHANGED_GET:
	case CL_MSG_LINKS_GET:
	case CL_MSG_INDEX_CHECK:
	case CL_MSG_TASK_PAGE:
	case CL_MSG_EXCHANGE_PUT:
	case CL_MSG_EXCHANGE_RUN:
	case CL_MSG_EXCHANGE_GET:
	case CL_MSG_SAMPLE_GET:
	case CL_MSG_ANALYSES_GET:
	case CL_MSG_ANALYSIS_PUT:
	case CL_MSG_COUNTERS_PUT:
	case CL_MSG_PREPARE:
		return GW_LANE_BULK;
	default:
		return GW_LANE_SHORT;
	}
}

uint64_t
gw_peer_away_us(const struct gw_peer *p, uint64_t since_us)
{
	const struct gw_link *l = &p->links[GW_LANE_SHORT];

	return l->state != GW_LINK_UP && l->failures && l->failed_us >= since_us
		   ? world_mono_us(p->all->world) - l->down_us
		   : 0;
}

bool
gw_peer_lost(struct gw_peer *p, uint16_t kind)
{
	struct gw_link *l = &p->links[lane_of(kind)];

	if (l->state == GW_LINK_UP || !l->failures)
		return false;
	gw_link_want(l);
	return true;
}

static struct list *
call_bucket(struct gw_link *l, uint64_t request)
{
	return &l->sent[request % GW_LINK_BUCKETS];
}

void
gw_peers_observe(struct gw_peers *ps, struct gw_call_observer *o)
{
	list_push(&ps->observers, &o->link);
}

static void
notify_observers(const struct gw_call *c)
{
	struct gw_peer *p = c->on->peer;

	LIST_FOREACH(n, &p->all->observers)
	{
		struct gw_call_observer *o =
		    LIST_ENTRY(n, struct gw_call_observer, link);

		if (c->state == GW_CALL_DONE)
			o->ended(o, c);
		else
			o->begun(o, c, gw_peer_member(p));
	}
}

static void
call_end(struct gw_call *c, enum gw_result r, const char *why)
{
	ASSERT(c->state != GW_CALL_DONE);
	if (c->state == GW_CALL_WAITING)
		c->on->n_waiting--;
	if (c->state == GW_CALL_SENT) {
		c->on->inflight--;
		gw_window_ended(&c->on->window, c->kind, c->request);
	}
	list_del(&c->link);
	c->state = GW_CALL_DONE;
	c->result = r;
	c->why = why ? arena_strdup(c->arena, why) : NULL;
	if (r == GW_UNKNOWN)
		metric_inc(M_GW_CALLS_UNKNOWN);
	if (r == GW_NOT_SENT)
		metric_inc(M_GW_CALLS_NOT_SENT);
	notify_observers(c);
	cond_broadcast(c->wake);
}

void
gw_call_end_all(struct gw_link *l, const char *why)
{
	struct list *n;

	for (unsigned i = 0; i < GW_LINK_BUCKETS; i++) {
		while (!list_empty(&l->sent[i])) {
			n = l->sent[i].next;
			call_end(LIST_ENTRY(n, struct gw_call, link),
			    GW_UNKNOWN, why);
		}
	}
	while ((n = list_pop(&l->held)))
		list_push(&l->waiting, n);
	while (!list_empty(&l->waiting)) {
		n = l->waiting.next;
		call_end(LIST_ENTRY(n, struct gw_call, link), GW_NOT_SENT, why);
	}
	ASSERT(l->inflight == 0 && l->n_waiting == 0);
	l->window.size = 0;
	timer_clear(l->peer->all->world, &l->window_timer);
}

struct gw_call *
gw_call_sent_up_to(const struct gw_link *l, uint64_t last)
{
	/* Each bucket is in the order of its requests. */
	for (unsigned i = 0; i < GW_LINK_BUCKETS; i++) {
		struct gw_call *c;

		if (list_empty(&l->sent[i]))
			continue;
		c = LIST_ENTRY(l->sent[i].next, struct gw_call, link);
		if (c->request <= last)
			return c;
	}
	return NULL;
}

static void
forget_calls(struct list *calls)
{
	while (!list_empty(calls)) {
		LIST_ENTRY(calls->next, struct gw_call, link)->state =
		    GW_CALL_DONE;
		list_del(calls->next);
	}
}

void
gw_peers_forget_calls(struct gw_peers *ps)
{
	void *first;

	while (list_pop(&ps->observers))
		continue;
	for (size_t at = 0; map_next(ps->by_addr, &at, NULL, &first);)
		for (struct gw_peer *p = first; p; p = p->next)
			for (unsigned lane = 0; lane < GW_LANES; lane++) {
				forget_calls(&p->links[lane].waiting);
				forget_calls(&p->links[lane].held);
				for (unsigned i = 0; i < GW_LINK_BUCKETS; i++)
					forget_calls(&p->links[lane].sent[i]);
			}
}

static void
call_send(struct gw_link *l, struct gw_call *c)
{
	ASSERT(l->state == GW_LINK_UP && c->state == GW_CALL_WAITING);
	list_del(&c->link);
	l->n_waiting--;
	c->state = GW_CALL_SENT;
	c->request = ++l->next_request;
	gw_window_sent(&l->window, c->kind);
	list_push(call_bucket(l, c->request), &c->link);
	if (l->inflight++ == 0)
		gw_link_watch(l);
	metric_inc(M_GW_CALLS);
	gw_link_send(l, c->kind, c->request, c->msg);
}

/* Returns the next call to send, or NULL. Calls that the window does not limit
 * pass the held ones. */
static struct gw_call *
next_call(struct gw_link *l)
{
	bool full = gw_window_is_full(&l->window);

	if (!full && !list_empty(&l->held))
		return LIST_ENTRY(l->held.next, struct gw_call, link);
	while (!list_empty(&l->waiting)) {
		struct gw_call *c =
		    LIST_ENTRY(l->waiting.next, struct gw_call, link);

		if (!full || !gw_window_holds(c->kind, c->msg))
			return c;
		list_del(&c->link);
		list_push(&l->held, &c->link);
		metric_inc(M_GW_CALLS_HELD);
	}
	return NULL;
}

void
gw_link_pump(struct gw_link *l)
{
	const struct gw_peers *all = l->peer->all;
	struct gw_call *c;

	while (l->state == GW_LINK_UP && l->n_waiting &&
	       !l->former.awaits_pong && l->inflight < all->conf.inflight_max &&
	       net_backlog(all->world, l->conn) < all->conf.backlog_max &&
	       (c = next_call(l)))
		call_send(l, c);
}

static void
window_ev(void *arg)
{
	struct gw_link *l = TAKE(struct gw_link, arg, GW_LINK_MAGIC);
	struct world *w = l->peer->all->world;

	gw_window_adjust(&l->window, l->next_request);
	if (l->window.size)
		timer_set(w, &l->window_timer,
		    world_mono_us(w) + GW_WINDOW_PERIOD_US, window_ev, l);
	gw_link_pump(l);
}

void
gw_call_begin(
    struct gw_peer *p, struct gw_call *c, uint16_t kind, const void *msg)
{
	/* The parts of a parallel commit are small. */
	bool small = kind == CL_MSG_PREPARE &&
		     ((const struct cl_prepare *)msg)->parallel;
	struct gw_link *l = &p->links[small ? GW_LANE_SHORT : lane_of(kind)];

	ASSERT(c->state == GW_CALL_NEW || c->state == GW_CALL_DONE);
	ASSERT(c->arena && c->wake);
	c->on = l;
	c->kind = kind;
	c->msg = msg;
	c->reply = NULL;
	c->failure = NULL;
	c->state = GW_CALL_NEW;
	notify_observers(c);
	if (l->state == GW_LINK_BACKOFF) {
		call_end(c, GW_NOT_SENT, l->why);
		return;
	}
	if (l->n_waiting >= p->all->conf.waiting_max) {
		call_end(c, GW_NOT_SENT, "has too many pending requests");
		return;
	}
	c->state = GW_CALL_WAITING;
	list_push(&l->waiting, &c->link);
	l->n_waiting++;
	if (l->state == GW_LINK_UP)
		gw_link_pump(l);
	else
		gw_link_want(l);
}

static struct gw_call *
call_find(struct gw_link *l, uint64_t request)
{
	struct list *head = call_bucket(l, request);

	LIST_FOREACH(n, head)
	{
		struct gw_call *c = LIST_ENTRY(n, struct gw_call, link);

		if (c->request == request)
			return c;
	}
	return NULL;
}

void
gw_call_answer(struct gw_link *l, const struct cl_frame *f)
{
	struct gw_call *c = call_find(l, f->request);
	struct err *e;

	if (!c || !(f->flags & CL_FLAG_REPLY)) {
		metric_inc(M_GW_CALLS_LATE);
		return;
	}
	/* The frame lives in this turn only, the reply as long as its call. */
	e = cl_msg_decode(
	    c->arena, f->kind, arena_str(c->arena, f->body), &c->reply);
	if (e) {
		metric_inc(M_NET_REFUSED);
		gw_link_break(l, e->message);
		return;
	}
	c->reply_kind = f->kind;
	if (f->kind == CL_MSG_FAIL) {
		c->failure = c->reply;
		call_end(
		    c, GW_FAILED, arena_cstr(c->arena, c->failure->message));
	} else {
		call_end(c, GW_OK, NULL);
	}
	l->window.busy |=
	    f->flags & CL_FLAG_BUSY && !mutate("overload_ignored");
	if (l->window.busy && !l->window.size)
		window_ev(l);
	else
		gw_link_pump(l);
}

void
gw_call_abandon(struct gw_call *c, const char *why)
{
	/* Otherwise impatient callers would keep restarting the link's timer,
	 * and none would learn that the node is silent. */
	if (c->state == GW_CALL_SENT && !mutate("abandoned_call_unwatched"))
		c->on->owes = true;
	if (c->state == GW_CALL_WAITING)
		call_end(c, GW_NOT_SENT, why);
	else if (c->state == GW_CALL_SENT)
		call_end(c, GW_UNKNOWN, why);
}

void
gw_call_abandon_ev(void *call)
{
	gw_call_abandon(call, NULL);
}

enum gw_result
gw_call_wait(struct gw_call *c, uint64_t deadline_us)
{
	while (c->state != GW_CALL_DONE) {
		enum wake w = cond_wait(c->wake, deadline_us);

		if (c->state == GW_CALL_DONE)
			break;
		if (w == WAKE_DEADLINE)
			gw_call_abandon(c, "did not answer in time");
		else if (w == WAKE_CANCEL)
			gw_call_abandon(c, "the statement was cancelled");
	}
	return c->result;
}

enum gw_result
gw_call(struct gw_peer *p, const struct gw_call_opts *o, void **reply,
    const char **why)
{
	struct cond wake;
	struct gw_call c = {.arena = o->arena, .wake = &wake};
	enum gw_result r;

	*reply = NULL;
	*why = NULL;
	cond_init(&wake, p->all->world);
	gw_call_begin(p, &c, o->kind, o->msg);
	r = gw_call_wait(&c, o->deadline_us);
	*why = c.why;
	if (r == GW_OK && c.reply_kind != o->expect) {
		*why = "sent a reply of an unexpected type";
		return GW_UNKNOWN;
	}
	*reply = c.reply;
	return r;
}
