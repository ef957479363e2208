#include "storage/member/successor.h"

#include "base/log.h"
#include "base/metrics.h"
#include "base/mutate.h"
#include "cluster/event_log.h"
#include "cluster/identity.h"
#include "cluster/succession.h"
#include "storage/engine/damage.h"
#include "storage/member/join.h"
#include "storage/raft/elect.h"
#include "storage/raft/lease.h"
#include "storage/raft/replicate.h"
#include "storage/runtime/catalog.h"
#include "storage/runtime/life.h"
#include "storage/runtime/peer.h"

#define SEEDS_MAX 16u
#define POLL_US   1000000u
#define CALL_US   3000000u
#define REMIND_US 600000000u

struct st_successor {
	uint64_t rebuilt_s[ST_REBUILDS_PER_DAY];
	struct buf recorded; /* the membership on disk */
	bool has_files_aside;
	bool has_damaged_page;
};

static void
update_metrics(const struct st_successor *s)
{
	metric_set(M_NODE_DAMAGED, s->has_files_aside || s->has_damaged_page);
	metric_set(M_NODE_LAST_REBUILD, s->rebuilt_s[0]);
}

void
st_successor_note_damage(struct st_node *n, bool damaged)
{
	n->successor->has_damaged_page = damaged;
	update_metrics(n->successor);
}

bool
st_placement_needs(const struct cl_placement *p, uint32_t member)
{
	for (uint32_t i = 0; i < p->n_slots; i++)
		if (cl_slot_has(&p->slots[i], member) &&
		    cl_placement_fewest_voters(p, i) < 3)
			return true;
	return false;
}

/* ---- joining ---- */

static void
prepare_to_join(struct st_node *n, const struct st_membership *was)
{
	struct st_conf *c = &n->conf;

	c->init = c->init_if_empty = c->rebuild = c->rebuild_anyway = false;
	c->bootstrap = false;
	c->witness = was->witness;
	c->cluster_id = cl_cluster_id_text(n->arena, was->cluster);
	c->join = arena_printf(n->arena, "%.*s%s%s", STR_FMT(was->seeds),
	    *c->join ? "," : "", c->join);
	LOG(n->world, LOG_WARN, "node", "rebuilding",
	    "predecessor=%u message=\"this node's files were damaged; it joins "
	    "again as soon as the other nodes have a quorum\"",
	    was->member);
}

void
st_successor_open(struct st_node *n)
{
	struct engine_damage *d = n->engine->damage;
	struct st_successor *s;

	if (!d)
		return;
	if (d->own.member && !n->id.known)
		d->abandon(d, "the data files are damaged: they have lost the "
			      "node's identity");
	s = n->successor = NEW(n->arena, struct st_successor);
	s->has_files_aside = d->predecessor.member != 0;
	buf_init(&s->recorded, n->arena);
	if (d->own.member) {
		st_membership_put(&s->recorded, &d->own);
		memcpy(s->rebuilt_s, d->own.rebuilt_s, sizeof s->rebuilt_s);
	} else if (s->has_files_aside) {
		s->rebuilt_s[0] = st_wall_ms(n) / 1000;
		for (uint32_t i = 1; i < ST_REBUILDS_PER_DAY; i++)
			s->rebuilt_s[i] = d->predecessor.rebuilt_s[i - 1];
	}
	if (s->has_files_aside && !n->id.known)
		prepare_to_join(n, &d->predecessor);
	update_metrics(s);
}

const struct cl_rejoin *
st_successor_request(
    const struct st_node *n, struct arena *a, const struct cl_join *join)
{
	const struct st_membership *was;
	struct cl_rejoin *m;
	struct buf b;

	if (!n->successor || !n->successor->has_files_aside)
		return NULL;
	was = &n->engine->damage->predecessor;
	buf_init(&b, a);
	cl_msg_encode(&b, CL_MSG_JOIN, join);
	m = NEW(a, struct cl_rejoin);
	m->cluster = str_of(was->cluster, sizeof was->cluster);
	m->member = was->member;
	m->addr = was->addr;
	m->join = buf_view(&b);
	return m;
}

/* ---- the membership record ---- */

struct file_job {
	struct engine_damage *damage;
	struct arena *arena; /* a root */
	struct str membership;
	struct err *error;
};

static void
record_job(void *arg)
{
	struct file_job *j = arg;

	j->error = j->damage->record(j->damage, j->arena, j->membership);
}

static void
discard_job(void *arg)
{
	struct file_job *j = arg;

	j->error = j->damage->discard(j->damage, j->arena);
}

static bool
change_files(struct st_node *n, void (*job)(void *arg), struct str membership)
{
	struct st_scratch *s = st_scratch_new(n, "membership");
	struct file_job j = {n->engine->damage, s->arena, membership, NULL};
	bool done;

	fiber_compute(n->world, job, &j);
	done = !j.error;
	if (!done)
		LOG(n->world, LOG_WARN, "node", "file_change_failed",
		    "why=\"%s\"", j.error->message);
	st_scratch_free(s);
	return done;
}

static enum st_standing
standing_of(const struct cl_catalog *c, const struct cl_member *m)
{
	const uint32_t system[] = {CL_PLACEMENT_CATALOG, CL_PLACEMENT_DEFAULT};

	if (!cl_has_level(c, CL_FEATURE_DAMAGE_REPAIR))
		return ST_OLD_LEVEL;
	if (m->leaves)
		return ST_LEAVING;
	for (size_t i = 0; i < sizeof system / sizeof *system; i++) {
		const struct cl_placement *p =
		    cl_catalog_placement(c, system[i]);

		if (p && st_placement_needs(p, m->id))
			return ST_INDISPENSABLE;
	}
	return ST_REPLACEABLE;
}

static struct str
other_addresses(const struct st_node *n, struct arena *a)
{
	const struct cl_object *o;
	uint32_t count = 0;
	struct buf b;
	size_t at = 0;

	buf_init(&b, a);
	while (
	    count < SEEDS_MAX && (o = cl_each(n->catalog.snap, CL_MEMBER, &at)))
		if (o->id != n->id.member && cl_member_stays(&o->u.member))
			buf_printf(&b, "%s%.*s", count++ ? "," : "",
			    STR_FMT(o->u.member.addr));
	return buf_view(&b);
}

/* Returns false if it has to be tried again. */
static bool
record(struct st_node *n, struct arena *a)
{
	const struct cl_catalog *c = n->catalog.snap;
	const struct cl_object *own = cl_find(c, CL_MEMBER, n->id.member);
	struct st_membership m = {.member = n->id.member,
	    .addr = st_own_addr(n),
	    .seeds = other_addresses(n, a)};
	struct st_successor *s = n->successor;
	struct buf b;

	if (!own)
		return true;
	m.witness = own->u.member.witness;
	m.standing = standing_of(c, &own->u.member);
	if (m.standing == ST_OLD_LEVEL && !s->recorded.len &&
	    !s->has_files_aside)
		return true;
	memcpy(m.cluster, n->id.cluster, sizeof m.cluster);
	memcpy(m.rebuilt_s, s->rebuilt_s, sizeof m.rebuilt_s);
	buf_init(&b, a);
	st_membership_put(&b, &m);
	if (str_eq(buf_view(&b), buf_view(&s->recorded)))
		return true;
	if (!change_files(n, record_job, buf_view(&b)))
		return false;
	buf_set(&s->recorded, buf_view(&b));
	return true;
}

static void
record_fiber(void *arg)
{
	struct st_node *n = TAKE(struct st_node, arg, ST_NODE_MAGIC);
	struct arena *a = arena_new(n->arena, "membership");

	while (n->state == ST_NODE_SERVING) {
		uint64_t version = cl_catalog_version(n->catalog.snap);

		if (!record(n, a))
			st_rest_until(n, world_mono_us(n->world) + CALL_US);
		else if (version == cl_catalog_version(n->catalog.snap))
			cond_wait(&n->catalog.changed, WORLD_FOREVER);
		arena_reset(a);
	}
	arena_free(a);
	st_background_end(n);
}

/* ---- whether the cluster can do without a member ---- */

static bool
leads_without(struct st_node *n, const struct cl_redundancy_check *m)
{
	uint64_t until = world_mono_us(n->world) + POLL_US;
	struct st_gid gid = {m->placement, m->slot, m->epoch};
	struct st_refusal why;
	struct st_group *g = st_group_lead(n, gid, 0, until, &why);
	struct raft_term ballot;
	uint32_t complete = 0;

	if (!g)
		return false;
	for (uint32_t i = 0; i < g->raft->n_members; i++) {
		uint32_t voter = g->raft->members[i];

		if (voter != m->member && st_replicate_keeps_up(g, voter))
			complete +=
			    g->raft->committed <=
			    (voter == n->id.member
				    ? g->raft->flushed
				    : st_replicate_peer(g, voter)->raft->match);
	}
	ballot = g->raft->term;
	return complete * 2 > g->raft->n_members &&
	       st_group_confirm(g, &ballot, until);
}

struct err *
st_redundancy_serve(struct st_request *r, void *msg)
{
	if (!leads_without(r->node, msg))
		return ERR(r->arena, ERRCODE_CANNOT_CONNECT_NOW,
		    "this node leads no quorum without that member");
	st_reply(r, CL_MSG_PONG, &(struct cl_pong){0});
	return NULL;
}

static bool
group_is_redundant(struct st_node *n, struct arena *a,
    const struct cl_slot_map *map, const struct cl_redundancy_check *m)
{
	for (uint32_t i = 0; i < map->n && n->state == ST_NODE_SERVING; i++) {
		uint32_t asked = map->members[i];
		struct st_reply_msg reply;

		if (asked == n->id.member) {
			if (leads_without(n, m))
				return true;
		} else if (st_link_alive(n, asked) &&
			   !st_member_call(n, a, asked, CL_MSG_REDUNDANCY_CHECK,
			       m, world_mono_us(n->world) + CALL_US, &reply) &&
			   reply.kind == CL_MSG_PONG) {
			return true;
		}
	}
	return false;
}

static bool
is_redundant(
    struct st_node *n, struct arena *a, const struct st_membership *was)
{
	const struct cl_catalog *c = st_catalog_pin(n, a);
	const struct cl_object *o;
	size_t at = 0;

	if (!cl_has_level(c, CL_FEATURE_DAMAGE_REPAIR))
		return false;
	while ((o = cl_each(c, CL_PLACEMENT, &at))) {
		const struct cl_placement *p = &o->u.placement;

		for (uint32_t i = 0; i < p->n_slots; i++) {
			const struct cl_slot_map *map = &p->slots[i];
			struct cl_redundancy_check m = {
			    p->id, (uint16_t)i, map->epoch, was->member};

			if (!was->witness && !cl_slot_has(map, was->member))
				continue;
			/* Groups that are being created cannot be asked. */
			if (p->waits || p->splits_to ||
			    !group_is_redundant(n, a, map, &m))
				return false;
		}
	}
	return true;
}

/* ---- the predecessor's files ---- */

static bool
may_discard(struct st_node *n, struct arena *a)
{
	const struct engine_damage *d = n->engine->damage;
	const struct st_membership *was = &d->predecessor;
	bool removed = st_life_removed(n, was->member);

	/* Without a record the count of rebuilds would be lost. A recovery into
	 * a new cluster removes members without moving their replicas. */
	if (!n->successor->recorded.len ||
	    memcmp(was->cluster, n->id.cluster, sizeof was->cluster) != 0)
		return false;
	/* A voter is removed only after all its replicas have moved. */
	if ((removed && !was->witness) || mutate("discarded_at_join"))
		return true;
	/* Those moves cannot finish without room for the new replicas. */
	if (!removed && engine_writable(n->engine) &&
	    engine_headroom(n->engine) > d->aside_bytes)
		return false;
	/* A predecessor that runs may acknowledge more during the check. */
	if (!removed && st_link_alive(n, was->member))
		return false;
	return mutate("discarded_for_space") || is_redundant(n, a, was);
}

/* Tells the operator if the rebuild cannot finish by itself. */
static void
warn_of_last_copy(struct st_node *n, uint32_t predecessor)
{
	const struct cl_object *o;
	size_t at = 0;

	while ((o = cl_each(n->catalog.snap, CL_PLACEMENT, &at)))
		if (st_placement_needs(&o->u.placement, predecessor))
			LOG(n->world, LOG_ERROR, "node", "last_copy",
			    "placement=%u predecessor=%u why=\"tables with "
			    "fewer than three replicas need the damaged files, "
			    "which are kept\" hint=\"follow the manual's "
			    "recovery procedure for a damaged file\"",
			    o->id, predecessor);
}

static void
discard_fiber(void *arg)
{
	struct st_node *n = TAKE(struct st_node, arg, ST_NODE_MAGIC);
	uint32_t predecessor = n->engine->damage->predecessor.member;
	struct st_successor *s = n->successor;
	uint64_t remind_us = 0;

	while (n->state == ST_NODE_SERVING && s->has_files_aside) {
		struct arena *a = arena_new(n->arena, "discard");
		uint64_t now = world_mono_us(n->world);

		if (may_discard(n, a) &&
		    change_files(n, discard_job, STR_NONE)) {
			s->has_files_aside = false;
			update_metrics(s);
			LOG(n->world, LOG_INFO, "node", "damaged_files_deleted",
			    "predecessor=%u", predecessor);
		} else if (now >= remind_us) {
			warn_of_last_copy(n, predecessor);
			remind_us = now + REMIND_US;
		}
		arena_free(a);
		/* It looks at once when the predecessor has been removed. */
		cond_wait(&n->catalog.changed, now + POLL_US);
	}
	st_background_end(n);
}

/* ---- the return of a replaced member ---- */

/* Takes this member's place back from its successor. The successor's silence is
 * no reason: the address that both advertise must lead to this process. */
static bool
reinstate(struct st_node *n, struct arena *a, struct cl_catalog *c,
    const struct cl_member *successor)
{
	struct cl_object own = *cl_find(c, CL_MEMBER, n->id.member);
	struct st_visit seen;
	struct cl_ddl *d;

	if (st_peer_visit(n, a, successor->addr,
		world_mono_us(n->world) + CALL_US, &seen) ||
	    seen.member != own.id || n->state != ST_NODE_SERVING)
		return false;
	d = cl_ddl_new(a, c);
	cl_ddl_succeed(d, a, successor->id, CL_FATE_LOST, &own);
	cl_ddl_members(d);
	(void)cl_ddl_follow(d);
	cl_ddl_log_members(d);
	if (!st_catalog_change(n, a, d))
		return false;
	LOG(n->world, LOG_WARN, "node", "reinstated",
	    "successor=%u message=\"another data directory had replaced this "
	    "node, and is now being removed\"",
	    successor->id);
	return true;
}

/* It succeeds at most once, so that two processes cannot keep taking turns if
 * each resolves the address to itself. */
static void
reinstate_fiber(void *arg)
{
	struct st_node *n = TAKE(struct st_node, arg, ST_NODE_MAGIC);
	bool done = mutate("never_reinstated");

	while (n->state == ST_NODE_SERVING && !done) {
		struct arena *a = arena_new(n->arena, "reinstate");
		struct cl_catalog *c = st_catalog_pin(n, a);
		const struct cl_object *o = cl_successor_of(a, c, n->id.member);
		bool replaced = o != NULL;

		done = replaced && reinstate(n, a, c, &o->u.member);
		arena_free(a);
		if (replaced)
			st_rest_until(n, world_mono_us(n->world) + POLL_US);
		else
			cond_wait(&n->catalog.changed, WORLD_FOREVER);
	}
	st_background_end(n);
}

void
st_successor_start(struct st_node *n)
{
	if (!n->engine->damage || !n->engine->damage->is_set_aside)
		st_background(n, "reinstate", reinstate_fiber, n);
	if (!n->successor)
		return;
	st_background(n, "membership", record_fiber, n);
	if (n->successor->has_files_aside)
		st_background(n, "discard", discard_fiber, n);
}
