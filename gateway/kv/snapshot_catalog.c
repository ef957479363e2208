#include "gateway/kv/snapshot_catalog.h"

#include "base/mutate.h"
#include "gateway/kv/snapshot.h"
#include "gateway/relay/relay.h"
#include "gateway/worker/retry.h"

#define ROUNDS  3u
#define WAIT_US 1000000u /* for answers, and for a catalog that a node has */
/* The margin is for the time between a request and the node's last frame. */
#define ADOPTED_MS (CL_MAX_CLOCK_SKEW_MS / 2)

static bool
confirms(const struct gw_everyone *all, uint32_t member, cl_stamp stamp)
{
	for (uint32_t i = 0; i < all->n; i++) {
		const struct cl_newest *in =
		    gw_everyone_reply(all, i, CL_MSG_NEWEST);

		if (in && all->members[i] == member)
			return in->logged && in->stamp >= stamp &&
			       in->logged <= cl_catalog_version(all->catalog);
	}
	return false;
}

/* A move of the catalog begins with a catalog change. So the first change that
 * the gateway lacks was committed by replicas that it knows. */
bool
gw_replicas_confirm(const struct gw_everyone *all, cl_stamp stamp)
{
	const struct cl_placement *p =
	    cl_catalog_placement(all->catalog, CL_PLACEMENT_CATALOG);
	uint32_t others = 0;

	if (!p || !p->n_slots)
		return false;
	for (uint32_t i = 0; i < p->slots->n; i++)
		others += !confirms(all, p->slots->members[i], stamp);
	return others <= cl_placement_fewest_voters(p, 0) / 2 ||
	       (others < p->slots->n && mutate("catalog_by_minority"));
}

static bool
shows_change(const struct gw_everyone *all)
{
	for (uint32_t i = 0; i < all->n; i++) {
		const struct cl_newest *in =
		    gw_everyone_reply(all, i, CL_MSG_NEWEST);

		if (in && in->catalog > cl_catalog_version(all->catalog))
			return true;
	}
	return false;
}

static bool
ask_replicas(struct gw_stmt *s, struct arena *parent)
{
	static const struct cl_newest_get get;
	struct arena *a = arena_new(parent, "catalog round");
	uint64_t until = gw_stmt_within(s, WAIT_US);
	struct gw_everyone all;
	bool confirmed;

	gw_everyone_ask_in(&all, s->worker, a,
	    cl_scope_of(CL_PLACEMENT_CATALOG), CL_MSG_NEWEST_GET, &get);
	while (!(confirmed = gw_replicas_confirm(&all, 0)) &&
	       !shows_change(&all) && gw_everyone_wait(&all, until))
		continue;
	gw_everyone_end(&all);
	arena_free(a);
	return confirmed;
}

static bool
confirm(struct gw_stmt *s, struct arena *a)
{
	struct gw_catalog *c = s->worker->catalog;

	for (unsigned i = 0;
	     i < ROUNDS && gw_has_level(s, CL_FEATURE_CATALOG_FRESHNESS); i++) {
		uint64_t known = gw_catalog_version(c);

		if (ask_replicas(s, a))
			return true;
		/* Only a leader can decide a change that no node has applied.
		 */
		if (gw_catalog_shown(c) <= known ||
		    !gw_catalog_wait(
			c, gw_catalog_shown(c), gw_stmt_within(s, WAIT_US)))
			break;
	}
	return gw_catalog_confirm(c, s->deadline_us);
}

struct gw_sent
gw_sent_now(const struct gw_worker *w)
{
	return (struct gw_sent){
	    world_mono_us(w->world), gw_peers_latest(w->peers)};
}

/* A request carries the gateway's timestamp, and not the snapshot's. A node
 * adopts it only up to CL_MAX_CLOCK_SKEW_MS ahead of its own time. */
bool
gw_is_ahead_of_catalog(
    const struct gw_stmt *s, cl_stamp stamp, struct gw_sent sent)
{
	const struct cl_catalog *c = gw_catalog_now(s->worker->catalog);
	const struct cl_placement *p =
	    cl_catalog_placement(c, CL_PLACEMENT_CATALOG);

	for (uint32_t i = 0; p && p->n_slots && i < p->slots->n; i++) {
		const struct gw_peer *peer =
		    gw_peers_member(s->worker->peers, c, p->slots->members[i]);
		cl_stamp time = peer ? gw_peer_time_since(peer, sent.us) : 0;

		if (time && stamp > time + CL_STAMP_OF_MS(ADOPTED_MS))
			return true;
	}
	return stamp > sent.stamp;
}

bool
gw_snapshot_fence_catalog(
    struct gw_stmt *s, struct arena *a, struct gw_sent sent)
{
	struct gw_catalog_read read = {.patience_us = WAIT_US,
	    .snapshot = s->snapshot ? s->snapshot->kept.stamp : 0};
	struct buf key;

	if (!gw_is_ahead_of_catalog(s, read.snapshot, sent) ||
	    mutate("catalog_behind_snapshot"))
		return true;
	buf_init(&key, a);
	cl_object_key(&key, CL_COUNTER, 0);
	read.key = buf_view(&key);
	for (unsigned n = 1; !read.reply; n++)
		if (!gw_attempt_read(s->worker, a, &read, s->deadline_us) &&
		    !read.reply && gw_retry(s, a, n, NULL))
			return false;
	return gw_catalog_confirm(s->worker->catalog, s->deadline_us);
}

bool
gw_snapshot_confirm_catalog(struct gw_stmt *s, struct arena *a)
{
	struct gw_sent sent = gw_sent_now(s->worker);

	return confirm(s, a) && gw_snapshot_fence_catalog(s, a, sent);
}

bool
gw_catalog_is_leased(struct gw_worker *w)
{
	return w->relay && gw_level(w) >= CL_FEATURE_LOCAL_SNAPSHOTS &&
	       gw_relay_await_catalog(w->relay, world_mono_us(w->world));
}
