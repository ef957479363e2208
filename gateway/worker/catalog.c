#include "gateway/worker/catalog.h"

#include "base/log.h"
#include "base/metrics.h"
#include "cluster/catalog_build.h"
#include "expr/text/compiled_rules.h"
#include "gateway/worker/catalog_pace.h"
#include "gateway/worker/catalog_share.h"
#include "gateway/worker/options.h"
#include "gateway/worker/pin.h"
#include "gateway/worker/retry.h"

#define CATALOG_MAGIC 0x63617467u
/* How long a node holds a poll without news. */
#define POLL_US (10u * 1000000u)
/* The same when frames show that there is news. */
#define POLL_NEWS_US 300000u
/* Beyond that, an answer is late. */
#define POLL_GRACE_US (3u * 1000000u)
/* Between polls after a failure, and after a refresh. */
#define RETRY_US   200000u
#define REFRESH_US 100000u
/* Between the polls of a paced cache. */
#define PACE_US 20000u

struct gw_catalog {
	uint32_t magic;
	struct world *world;
	struct gw_peers *peers;
	struct gw_worker *worker;
	struct cl_catalog *now;
	struct cl_catalog *next; /* being built under a claim, or NULL */
	struct gw_share *share;
	struct gw_sharer sharer;
	bool released; /* the claim that it waits for has ended */
	struct str *seeds;
	size_t n_seeds;
	struct cond changed; /* a new snapshot, or refresh or stop was asked */
	uint64_t wanted;     /* highest version seen on a frame */
	uint64_t awaited;    /* highest version that a fiber has waited for */
	bool paced;
	bool refresh;
	bool stop;
	size_t turn; /* whose turn it is among those who can be asked */
	uint64_t heard_us;
	bool heard;
	struct gw_peer *source;
};

struct cl_catalog *
gw_catalog_now(const struct gw_catalog *c)
{
	return c->now;
}

uint64_t
gw_catalog_version(const struct gw_catalog *c)
{
	return cl_catalog_version(c->now);
}

uint64_t
gw_catalog_shown(const struct gw_catalog *c)
{
	return c->wanted;
}

/* Somebody showed a version that we do not have. */
static bool
catalog_behind(const struct gw_catalog *c)
{
	return c->wanted > gw_catalog_version(c);
}

static bool
catalog_route(const struct gw_catalog *c, struct gw_route *out)
{
	return gw_route_slot(c->now, CL_PLACEMENT_CATALOG, 0, out);
}

uint32_t
gw_catalog_leader(const struct gw_catalog *c)
{
	struct gw_route to;

	return catalog_route(c, &to) ? gw_leaders_find(c->worker->leaders, &to)
				     : 0;
}

/* ---- whom to ask ---- */

/* The place of a member in the order: the leader, the group's others in their
 * order, the other members. */
static size_t
source_rank(const struct gw_route *to, uint32_t leader, uint32_t member)
{
	size_t i = 0;

	if (member == leader)
		return 0;
	while (i < to->n && to->members[i] != member)
		i++;
	return i < to->n ? 1 : 2;
}

/* The n-th of: the leader, the group's other members, the other nodes, the
 * seeds. */
static struct gw_peer *
source_at(struct gw_catalog *c, size_t n)
{
	uint32_t leader = gw_catalog_leader(c);
	const struct cl_object *o;
	struct gw_route to = {.n = 0};
	bool mirror = cl_catalog_is_mirror(c->now);

	(void)catalog_route(c, &to);
	for (size_t rank = 0; rank < 3; rank++) {
		size_t at = 0;

		while ((o = cl_each(c->now, CL_MEMBER, &at))) {
			/* It shows another one. */
			if (o->u.member.witness && !mirror)
				continue;
			if (source_rank(&to, leader, o->id) == rank && n-- == 0)
				return gw_peers_member(c->peers, c->now, o->id);
		}
	}
	if (n < c->n_seeds)
		return gw_peers_at(c->peers, c->seeds[n], 0);
	return NULL;
}

/* From the one whose turn it is on, the first that is not known to be away;
 * when all are, that one. */
static struct gw_peer *
source_next(struct gw_catalog *c)
{
	struct gw_peer *p = source_at(c, c->turn), *first;
	size_t turn;

	if (!p) {
		c->turn = 0;
		p = source_at(c, 0);
	}
	first = p;
	for (turn = c->turn; p && gw_peer_lost(p, CL_MSG_CATALOG_GET);)
		p = source_at(c, ++turn);
	if (!p)
		return first;
	c->turn = turn;
	return p;
}

/* ---- fetching ---- */

static void
discard_next(struct gw_catalog *c)
{
	cl_catalog_unref(c->next);
	c->next = NULL;
}

/* A page of another version than the earlier ones starts the fetch again. */
static struct err *
fetch_page(
    struct gw_catalog *c, struct arena *a, const struct cl_catalog_page *page)
{
	if (c->next && page->version != cl_catalog_version(c->next))
		discard_next(c);
	if (!c->next)
		c->next = cl_catalog_derive(
		    page->full ? NULL : c->now, page->version);
	return cl_catalog_add_changes(
	    c->next, a, page->objects, page->n_objects);
}

static void
released_ev(void *arg)
{
	struct gw_catalog *c = TAKE(struct gw_catalog, arg, CATALOG_MAGIC);

	c->released = true;
	cond_broadcast(&c->changed);
}

/* Returns whether this worker is to build the snapshot that begins with the
 * page. If another one is building, it waits for the result and returns false.
 */
static bool
fetch_claim(struct gw_catalog *c, const struct cl_catalog_page *first)
{
	enum gw_claim claim;

	if (c->stop)
		return false;
	c->released = false;
	claim = gw_share_claim(
	    c->share, &c->sharer, gw_catalog_version(c), first->more);
	while (claim == GW_CLAIM_BUSY && !c->released && !c->stop &&
	       cond_wait(&c->changed, WORLD_FOREVER) == WAKE_EVENT)
		;
	return claim == GW_CLAIM_GRANTED;
}

/* Waits for the answer to a poll; NULL when there is none, or something else
 * is to be done first. A refresh does not interrupt a fetch that has `begun`,
 * or frequent ones would never let a long fetch end. */
static const struct cl_catalog_page *
poll_wait(struct gw_catalog *c, struct gw_call *call, bool begun,
    uint64_t deadline_us)
{
	while (call->state != GW_CALL_DONE) {
		enum wake w = cond_wait(&c->changed, deadline_us);

		if (call->state == GW_CALL_DONE)
			break;
		if (w != WAKE_EVENT || c->stop || (c->refresh && !begun)) {
			gw_call_abandon(call, "poll given up");
			break;
		}
	}
	if (call->result != GW_OK || call->reply_kind != CL_MSG_CATALOG)
		return NULL;
	return call->reply;
}

/* Sets *ok if the node has answered. c->next is then complete, or NULL if this
 * worker has nothing to publish. `a` holds one page at a time. */
static struct err *
fetch_run(struct gw_catalog *c, struct gw_peer *p, struct arena *a, bool *ok)
{
	struct cl_catalog_get get = {.since = gw_catalog_version(c),
	    .wait_us = catalog_behind(c) ? POLL_NEWS_US : POLL_US};
	const struct cl_catalog_page *page;

	*ok = false;
	for (;; arena_reset(a)) {
		struct gw_call call = {.arena = a, .wake = &c->changed};

		gw_call_begin(p, &call, CL_MSG_CATALOG_GET, &get);
		page = poll_wait(c, &call, get.version != 0,
		    world_mono_us(c->world) + get.wait_us + POLL_GRACE_US);
		if (!page)
			return NULL;
		/* A node that is behind reports an older version. */
		if (page->version <= get.since ||
		    (!get.version && !fetch_claim(c, page))) {
			discard_next(c);
			break;
		}
		TRY(fetch_page(c, a, page));
		if (!page->more)
			break;
		if (!page->n_objects)
			return NULL;
		get.version = page->version;
		get.wait_us = 0;
		get.after_kind = page->objects[page->n_objects - 1].kind;
		get.after_id = page->objects[page->n_objects - 1].id;
	}
	*ok = true;
	return NULL;
}

/* Those that can be written to. */
static bool
has_nodes(const struct cl_catalog *c)
{
	const struct cl_object *o;
	size_t at = 0;

	while ((o = cl_each(c, CL_MEMBER, &at)))
		if (!o->u.member.witness)
			return true;
	return false;
}

/* A witness among the seeds may answer when no other node does, and a witness
 * that was removed shows a cluster without members. */
static bool
is_acceptable(const struct gw_catalog *c, const struct cl_catalog *next)
{
	return !gw_catalog_version(c) ||
	       cl_catalog_is_mirror(next) == cl_catalog_is_mirror(c->now) ||
	       has_nodes(next);
}

/* Installs the gateway's newest snapshot, whichever worker has built it. */
static void
catalog_install(struct gw_catalog *c)
{
	struct cl_catalog *next =
	    gw_share_take(c->share, gw_catalog_version(c));
	uint64_t version;

	if (!next)
		return;
	version = cl_catalog_version(next);
	ex_rules_let_fibers_sleep(c->world);
	ex_rules_follow(next, gw_catalog_version(c));
	cl_catalog_unref(c->now);
	c->now = next;
	if (version > c->wanted)
		c->wanted = version;
	gw_options_follow(c->worker, c->now);
	if (c->worker->follow_ids)
		c->worker->follow_ids(c->worker->services, c->now);
	gw_peers_set_catalog(c->peers, c->now);
	metric_peak(M_GW_CATALOG_VERSION, version);
	LOG(c->world, LOG_TRACE, "catalog", "installed", "version=%llu",
	    (unsigned long long)version);
	gw_leaders_trim(c->worker->leaders, c->now);
	cond_broadcast(&c->changed);
}

static bool
catalog_poll(struct gw_catalog *c)
{
	struct arena *a = arena_new(c->world->arena, "catalog fetch");
	struct err *e = NULL;
	bool ok = false;

	c->source = source_next(c);
	if (c->source)
		e = fetch_run(c, c->source, a, &ok);
	if (e)
		LOG(c->world, LOG_ERROR, "catalog", "unreadable",
		    "addr=%s why=\"%s\"", gw_peer_addr(c->source), e->message);
	arena_free(a);
	gw_share_release(c->share, &c->sharer,
	    ok && c->next && is_acceptable(c, c->next) ? c->next : NULL);
	discard_next(c);
	if (ok) {
		c->heard = true;
		c->heard_us = world_mono_us(c->world);
		catalog_install(c);
	}
	return ok;
}

static void
catalog_pause(struct gw_catalog *c, uint64_t us)
{
	uint64_t jitter = world_random_below(c->world, us / 2 + 1);
	uint64_t until = world_mono_us(c->world) + us / 2 + jitter;

	while (!c->stop && cond_wait(&c->changed, until) == WAKE_EVENT)
		;
}

static void
pace(struct gw_catalog *c)
{
	uint64_t until = world_mono_us(c->world) + PACE_US;

	while (!c->stop && !c->refresh && c->awaited <= gw_catalog_version(c) &&
	       cond_wait(&c->changed, until) == WAKE_EVENT)
		;
}

static void
catalog_fiber(void *arg)
{
	struct gw_catalog *c = TAKE(struct gw_catalog, arg, CATALOG_MAGIC);

	gw_pin_choose(c->peers, c->seeds, c->n_seeds, &c->stop);
	while (!c->stop) {
		uint64_t before = gw_catalog_version(c);
		bool ok;

		c->refresh = false;
		ok = catalog_poll(c);
		/* Who failed, or had nothing though a frame showed more,
		 * loses its turn; after anybody else the leader has it. */
		if (!ok ||
		    (gw_catalog_version(c) == before && c->wanted > before))
			c->turn++;
		else
			c->turn = 0;
		if (!ok)
			catalog_pause(c, c->refresh ? REFRESH_US : RETRY_US);
		else if (c->paced)
			pace(c);
	}
}

/* ---- outside ---- */

static void
catalog_seen(void *arg, uint64_t version)
{
	struct gw_catalog *c = TAKE(struct gw_catalog, arg, CATALOG_MAGIC);

	if (version > c->wanted)
		c->wanted = version;
}

static void
seeds_read(struct gw_catalog *c, const char *seeds)
{
	struct arena *a = c->world->arena;
	size_t max = strlen(seeds) / 2 + 1;

	c->seeds = NEW_N(a, struct str, max);
	while (*seeds) {
		size_t skip = strspn(seeds, ", \t");
		size_t len = strcspn(seeds + skip, ", \t");

		if (len)
			c->seeds[c->n_seeds++] =
			    arena_str(a, str_of(seeds + skip, len));
		seeds += skip + len;
	}
	ASSERT(c->n_seeds > 0);
}

/* Snapshots are not of the world's arena: they end with it, too. */
static void
catalog_cleanup(void *arg)
{
	struct gw_catalog *c = arg;

	discard_next(c);
	cl_catalog_unref(c->now);
	c->now = NULL;
}

struct gw_catalog *
gw_catalog_start(struct gw_worker *worker, const char *seeds)
{
	struct world *w = worker->world;
	struct gw_catalog *c = NEW(w->arena, struct gw_catalog);

	c->magic = CATALOG_MAGIC;
	c->world = w;
	c->peers = worker->peers;
	c->worker = worker;
	c->now = cl_catalog_new();
	c->share = gw_share_new(w->arena, world_post);
	c->sharer =
	    (struct gw_sharer){.world = w, .released = released_ev, .arg = c};
	arena_cleanup(w->arena, catalog_cleanup, c);
	cond_init(&c->changed, w);
	seeds_read(c, seeds);
	/* Gateways started together begin with different seeds. */
	c->turn = (size_t)world_random_below(w, c->n_seeds);
	gw_peers_on_catalog(c->peers, catalog_seen, c);
	(void)fiber_spawn(w, "catalog", FIBER_STACK_GATEWAY, catalog_fiber, c);
	return c;
}

void
gw_catalog_use_share(struct gw_catalog *c, struct gw_share *s)
{
	ASSERT(!c->source);
	c->share = s;
}

void
gw_catalog_pace_polls(struct gw_catalog *c)
{
	c->paced = true;
}

void
gw_catalog_stop(struct gw_catalog *c)
{
	c->stop = true;
	gw_share_release(c->share, &c->sharer, NULL);
	cond_broadcast(&c->changed);
}

bool
gw_catalog_wait(struct gw_catalog *c, uint64_t version, uint64_t deadline_us)
{
	if (c->paced && version > c->awaited) {
		c->awaited = version;
		cond_broadcast(&c->changed);
	}
	while (gw_catalog_version(c) < version && !c->stop) {
		if (cond_wait(&c->changed, deadline_us) != WAKE_EVENT)
			break;
	}
	return gw_catalog_version(c) >= version;
}

/* ---- how new it is ---- */

/* How long one member is waited for when there are others. */
#define CONFIRM_US 500000u
/* Between rounds that found no leader. */
#define CONFIRM_PAUSE_US 30000u

/* Only the leader answers the read, and the reply's frame carries its catalog
 * version: see catalog_seen. */
static bool
confirm_run(struct gw_catalog *c, struct arena *a, uint64_t deadline_us)
{
	struct gw_catalog_read read = {.patience_us = CONFIRM_US};
	struct buf key;

	buf_init(&key, a);
	cl_object_key(&key, CL_COUNTER, 0);
	read.key = buf_view(&key);
	while (!c->stop) {
		uint64_t now = world_mono_us(c->world);
		bool at_once;

		if (now >= deadline_us)
			return false;
		at_once = gw_attempt_read(c->worker, a, &read, deadline_us);
		if (read.reply)
			return true;
		now = world_mono_us(c->world);
		if (!at_once && fiber_sleep(c->world, now + CONFIRM_PAUSE_US) !=
				    WAKE_DEADLINE)
			return false;
		if (fiber_cancelled(fiber_self()))
			return false;
	}
	return false;
}

bool
gw_catalog_confirm(struct gw_catalog *c, uint64_t deadline_us)
{
	struct arena *a = arena_new(c->world->arena, "catalog confirm");
	bool ok = confirm_run(c, a, deadline_us);

	arena_free(a);
	/* Who is being polled may be the one that is gone. */
	if (ok)
		gw_catalog_refresh(c);
	return ok && gw_catalog_wait(c, c->wanted, deadline_us);
}

void
gw_catalog_refresh(struct gw_catalog *c)
{
	/* A poll under way brings news by itself, unless who was asked lags. */
	if (!catalog_behind(c))
		return;
	c->refresh = true;
	cond_broadcast(&c->changed);
}

uint64_t
gw_catalog_age_us(const struct gw_catalog *c)
{
	return c->heard ? world_mono_us(c->world) - c->heard_us : UINT64_MAX;
}

const struct gw_peer *
gw_catalog_source(const struct gw_catalog *c)
{
	return c->source;
}
