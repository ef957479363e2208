#include "storage/member/bootstrap.h"

#include "base/log.h"
#include "base/mutate.h"
#include "cluster/feature.h"
#include "storage/member/join.h"
#include "storage/runtime/peer.h"
#include "storage/runtime/record.h"

#define FORMAT       1u
#define ANSWER_US    2000000u
#define PAUSE_MIN_US 100000u
#define PAUSE_MAX_US 1000000u
#define REMIND_US    10000000u

/* Of a node whose directory is known to have no identity, until it decides to
 * create or to join a cluster. */
struct st_bootstrap {
	bool has_consented;
	struct st_consent consent;
};

struct err *
st_bootstrap_check(struct arena *a, const struct st_conf *c)
{
	if (!c->bootstrap)
		return NULL;
	if (c->init || c->witness)
		return ERR(a, ERRCODE_CONFIG_FILE_ERROR,
		    "the setting bootstrap cannot be combined with %s",
		    c->init ? "init" : "witness");
	if (!c->join[strspn(c->join, ", ")])
		return err_hint(
		    ERR(a, ERRCODE_CONFIG_FILE_ERROR,
			"the setting bootstrap needs the setting join"),
		    "List the advertised addresses of the cluster's nodes, in "
		    "the same order on each.");
	if (c->level < CL_FEATURE_BOOTSTRAP)
		return ERR(a, ERRCODE_FEATURE_NOT_SUPPORTED,
		    "the setting bootstrap needs feature level %u",
		    CL_FEATURE_BOOTSTRAP);
	return NULL;
}

/* ---- the stored consent ---- */

void
st_consent_put(struct buf *b, const struct st_consent *c)
{
	buf_u8(b, FORMAT);
	buf_put(b, c->cluster, sizeof c->cluster);
	buf_u8(b, c->proposed);
}

bool
st_consent_get(struct str bytes, struct st_consent *c)
{
	struct cur at = cur_of(bytes);
	unsigned format = cur_u8(&at);
	struct str cluster = cur_bytes(&at, sizeof c->cluster);
	unsigned proposed = cur_u8(&at);

	if (!cur_done(&at) || format != FORMAT || proposed > 1)
		return false;
	memcpy(c->cluster, cluster.p, sizeof c->cluster);
	c->proposed = proposed;
	return true;
}

static struct err *
load(struct st_node *n, struct arena *a, struct st_bootstrap *b)
{
	struct str bytes;

	b->has_consented = st_record_get(n, STR("b"), a, &bytes);
	if (b->has_consented && !st_consent_get(bytes, &b->consent))
		return ERR(a, ERRCODE_DATA_CORRUPTED,
		    "the node's record of its consent to a cluster is "
		    "malformed");
	return NULL;
}

/* Yields, and returns once the consent is on disk. */
static struct err *
store(struct st_node *n, struct arena *a, const struct st_consent *c)
{
	struct buf b;

	buf_init(&b, a);
	st_consent_put(&b, c);
	if (st_record_put(n, STR("b"), buf_view(&b)) != ENGINE_OK)
		return ERR(
		    a, ERRCODE_DISK_FULL, "the data directory's disk is full");
	return NULL;
}

static struct str
cluster_of(const struct st_bootstrap *b)
{
	return str_of(b->consent.cluster, sizeof b->consent.cluster);
}

static struct err *
other_cluster(struct arena *a, struct str addr, const struct st_bootstrap *b)
{
	return ERR(a, ERRCODE_OBJECT_IN_USE,
	    "node %.*s has already consented to the creation of cluster %s",
	    STR_FMT(addr), cl_cluster_id_text(a, b->consent.cluster));
}

struct err *
st_consent_serve(struct st_request *r, void *msg)
{
	const struct cl_consent_get *m = msg;
	struct st_node *n = r->node;
	struct st_bootstrap *b = n->bootstrap;
	struct arena *a = r->arena;

	if (m->cluster.len && m->cluster.len != CL_CLUSTER_ID)
		return ERR(
		    a, ERRCODE_PROTOCOL_VIOLATION, "malformed CONSENT_GET");
	/* An outdated DNS record can lead two names to one node. */
	if (!str_eq(m->addr, st_own_addr(n)) &&
	    !mutate("consent_under_any_name"))
		return ERR(a, ERRCODE_CANNOT_CONNECT_NOW,
		    "the node at %.*s advertises the address %.*s",
		    STR_FMT(m->addr), STR_FMT(st_own_addr(n)));
	if (!b)
		return ERR(a, ERRCODE_CANNOT_CONNECT_NOW,
		    "node %.*s is not waiting for a new cluster",
		    STR_FMT(m->addr));
	if (b->has_consented && !str_eq(m->cluster, cluster_of(b)) &&
	    !mutate("consent_given_twice"))
		return other_cluster(a, m->addr, b);
	if (m->cluster.len) {
		/* Before the write yields to another request. */
		b->has_consented = true;
		memcpy(b->consent.cluster, m->cluster.p, CL_CLUSTER_ID);
		if (!mutate("consent_not_stored"))
			TRY(store(n, a, &b->consent));
	}
	st_reply(r, CL_MSG_PONG, &(struct cl_pong){0});
	return NULL;
}

/* ---- creating or finding the cluster ---- */

/* Returns the next address of the list that is not this node's, or none. */
static struct str
next_peer(const struct st_node *n, struct str *list)
{
	struct str addr;

	do
		addr = str_next_item(list);
	while (addr.len && str_eq(addr, st_own_addr(n)));
	return addr;
}

static bool
finds_cluster(struct st_node *n, struct arena *a, const struct st_bootstrap *b)
{
	struct str list = str_c(n->conf.join), addr;
	uint8_t id[CL_CLUSTER_ID];

	while ((addr = next_peer(n, &list)).len && n->state == ST_NODE_STARTING)
		if (!st_peer_cluster(
			n, a, addr, world_mono_us(n->world) + ANSWER_US, id) &&
		    (!b->has_consented ||
			str_eq(cluster_of(b), str_of(id, sizeof id))))
			return true;
	return false;
}

/* Returns the first refusal. A node that does not answer refuses, because it
 * may be a member of a cluster. */
static struct err *
ask_all(struct st_node *n, struct arena *a, struct str cluster)
{
	struct cl_consent_get m = {.cluster = cluster};
	struct str list = str_c(n->conf.join);

	while ((m.addr = next_peer(n, &list)).len) {
		struct st_reply_msg reply;
		struct err *e;

		if (m.addr.len > CL_NAME_MAX)
			return ERR(a, ERRCODE_CONFIG_FILE_ERROR,
			    "an address in the setting join is longer than %u "
			    "bytes",
			    CL_NAME_MAX);
		if (n->state != ST_NODE_STARTING)
			return ERR(
			    a, ERRCODE_ADMIN_SHUTDOWN, "this node is stopping");
		e = st_peer_call(n, a, m.addr, CL_MSG_CONSENT_GET, &m,
		    world_mono_us(n->world) + ANSWER_US, &reply);
		if (e && mutate("silence_is_consent") &&
		    err_is(e, ERRCODE_CONNECTION_FAILURE))
			continue;
		if (e)
			return e;
		if (reply.kind != CL_MSG_PONG)
			return ERR(a, ERRCODE_PROTOCOL_VIOLATION,
			    "unexpected answer to CONSENT_GET");
	}
	return NULL;
}

/* Returns NULL if this node may create the cluster of its consent. */
static struct err *
gather_consent(struct st_node *n, struct arena *a, struct st_bootstrap *b)
{
	struct str list = str_c(n->conf.join), first = str_next_item(&list);

	if (!str_eq(first, st_own_addr(n)))
		return ERR(a, ERRCODE_CANNOT_CONNECT_NOW,
		    "only the first node, %.*s, can create a cluster, and this "
		    "node is %.*s",
		    STR_FMT(first), STR_FMT(st_own_addr(n)));
	/* A consent is final, so nobody gives one until all nodes are free. */
	if (!b->has_consented)
		TRY(ask_all(n, a, STR("")));
	if (!b->has_consented) {
		b->has_consented = b->consent.proposed = true;
		world_random(n->world, b->consent.cluster, CL_CLUSTER_ID);
	}
	if (!b->consent.proposed)
		return other_cluster(a, first, b);
	TRY(store(n, a, &b->consent));
	return ask_all(n, a, cluster_of(b));
}

/* Returns true to create the cluster, and false to join it or to stop. */
static bool
await_peers(struct st_node *n, struct arena *parent, struct st_bootstrap *b)
{
	struct arena *a = arena_new(parent, "bootstrap");
	uint64_t pause = PAUSE_MIN_US, remind_us = 0;
	bool creates = false;

	while (!finds_cluster(n, a, b) && n->state == ST_NODE_STARTING) {
		const struct err *e = gather_consent(n, a, b);
		uint64_t now = world_mono_us(n->world);

		creates = !e;
		if (creates)
			break;
		if (now >= remind_us) {
			LOG(n->world, LOG_WARN, "node", "bootstrap_waits",
			    "message=\"no node of an existing cluster has "
			    "answered\" why=\"%s\"",
			    e->message);
			remind_us = now + REMIND_US;
		}
		arena_reset(a);
		st_rest_until(n, now + pause);
		pause = pause * 2 < PAUSE_MAX_US ? pause * 2 : PAUSE_MAX_US;
	}
	arena_free(a);
	return creates;
}

struct err *
st_bootstrap(struct st_node *n, struct arena *a)
{
	struct st_bootstrap *b = NEW(n->arena, struct st_bootstrap);
	bool creates;

	if (n->conf.cluster_id[0])
		return st_join(n, a);
	TRY(load(n, a, b));
	n->bootstrap = b;
	creates = await_peers(n, a, b);
	/* A node that may be about to become a member consents no more. */
	n->bootstrap = NULL;
	st_peers_close(n);
	if (n->state != ST_NODE_STARTING)
		return ERR(a, ERRCODE_ADMIN_SHUTDOWN,
		    "the node was stopped before it joined a cluster");
	if (creates)
		return st_form(n, a, b->consent.cluster);
	if (b->has_consented)
		n->conf.cluster_id =
		    cl_cluster_id_text(n->arena, b->consent.cluster);
	return st_join(n, a);
}

/* ---- replacing a member ---- */

const struct cl_rejoin *
st_bootstrap_replaces(
    const struct st_node *n, struct arena *a, const struct cl_join *m)
{
	const struct cl_cluster *cluster = cl_catalog_cluster(n->catalog.snap);
	const struct cl_object *o;
	struct cl_rejoin *found = NULL;

	if (!(m->how & CL_JOIN_REPLACES) || cluster->closed ||
	    cluster->level < CL_FEATURE_BOOTSTRAP)
		return NULL;
	/* After a replacement by hand, several members can have the address.
	 * The newest one had it last. */
	for (size_t at = 0; (o = cl_each(n->catalog.snap, CL_MEMBER, &at));) {
		if (o->u.member.leaves || o->u.member.witness ||
		    !str_eq(o->u.member.addr, m->addr) ||
		    (found && found->member > o->id))
			continue;
		found = NEW(a, struct cl_rejoin);
		found->cluster = str_of(n->id.cluster, sizeof n->id.cluster);
		found->member = o->id;
		found->addr = m->addr;
	}
	return found;
}
