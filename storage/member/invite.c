#include "storage/member/invite.h"

#include "base/log.h"
#include "storage/member/catalog.h"
#include "storage/member/join.h"
#include "storage/runtime/peer.h"

/* It answers when it has joined, or knows that it cannot. */
#define ANSWER_US 10000000u

struct st_invitation {
	const char *alias; /* as it was configured */
	struct cond ended;
	struct err *err; /* NULL: it has joined */
	bool is_over;
};

/* ---- the node that waits ---- */

struct err *
st_invited(struct st_node *n, struct arena *a)
{
	LOG(n->world, LOG_INFO, "node", "waits",
	    "for=\"ALTER CLUSTER ADD NODE\" addr=%.*s",
	    STR_FMT(st_own_addr(n)));
	n->waits = true;
	for (;;) {
		struct st_invitation *i;
		struct err *e;

		while (!n->invitation && n->state == ST_NODE_STARTING)
			cond_wait(&n->wakeup, WORLD_FOREVER);
		if (n->state != ST_NODE_STARTING)
			return ERR(a, ERRCODE_CANNOT_CONNECT_NOW,
			    "this node was stopped before it was added to a "
			    "cluster");
		i = n->invitation;
		e = st_join(n, a);
		i->err = e ? err_copy(n->arena, e) : NULL;
		i->is_over = true;
		n->invitation = NULL;
		n->conf.alias = i->alias;
		cond_broadcast(&i->ended);
		/* Also when it could not write that down. */
		if (!e || n->id.known) {
			n->waits = false;
			return e;
		}
		LOG(n->world, LOG_WARN, "node", "not_added", "why=\"%s\"",
		    e->message);
	}
}

static struct err *
accept(struct st_node *n, struct arena *a, const struct cl_invite *m,
    uint64_t deadline_us)
{
	struct st_invitation *i = NEW(n->arena, struct st_invitation);

	i->alias = n->conf.alias;
	cond_init(&i->ended, n->world);
	n->conf.join = arena_cstr(n->arena, m->seeds);
	if (m->alias.len)
		n->conf.alias = arena_cstr(n->arena, m->alias);
	n->conf.invited = true;
	n->invitation = i;
	cond_broadcast(&n->wakeup);
	while (!i->is_over)
		if (cond_wait(&i->ended, deadline_us) != WAKE_EVENT)
			break;
	if (i->is_over)
		return i->err ? err_copy(a, i->err) : NULL;
	return ERR(a, ERRCODE_QUERY_CANCELED,
	    "the node is still joining; SHOW CLUSTER lists it once it has "
	    "joined");
}

/* ---- a member that asks it ---- */

static struct err *
pass_on(struct st_node *n, struct arena *a, const struct cl_invite *m,
    uint64_t deadline_us, struct cl_joined *out)
{
	struct str own = st_own_addr(n), others = st_catalog_addrs(n, a);
	struct cl_invite ask = {.alias = m->alias};
	uint64_t until = world_mono_us(n->world) + ANSWER_US;
	struct st_reply_msg reply;

	if (str_has_prefix(own, STR("unix:")) &&
	    !str_has_prefix(m->addr, STR("unix:")))
		return err_hint(ERR(a, ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE,
				    "this server does not listen for "
				    "connections from other nodes"),
		    "Start it with --node-listen HOST:PORT.");
	ask.seeds = str_c(arena_printf(a, "%.*s%s%.*s", STR_FMT(own),
	    others.len ? "," : "", STR_FMT(others)));
	if (until < deadline_us)
		deadline_us = until;
	TRY(st_peer_call(
	    n, a, m->addr, CL_MSG_INVITE, &ask, deadline_us, &reply));
	if (reply.kind != CL_MSG_JOINED)
		return ERR(a, ERRCODE_PROTOCOL_VIOLATION,
		    "unexpected answer to INVITE");
	*out = *(struct cl_joined *)reply.msg;
	return NULL;
}

struct err *
st_invite_serve(struct st_node *n, struct arena *a, const struct cl_invite *m,
    uint64_t deadline_us, struct cl_joined *out)
{
	if (n->id.known && m->addr.len && !m->seeds.len)
		return pass_on(n, a, m, deadline_us, out);
	if (n->id.known)
		return ERR(a, ERRCODE_DUPLICATE_OBJECT,
		    "the node at that address is member %u of this cluster "
		    "already",
		    n->id.member);
	if (n->invitation && m->seeds.len) {
		/* Those it asks may never have been there. */
		n->conf.join = arena_cstr(n->arena, m->seeds);
		return ERR(a, ERRCODE_CANNOT_CONNECT_NOW,
		    "the node is already joining; SHOW CLUSTER lists it once "
		    "it has joined");
	}
	if (!n->waits || !m->seeds.len)
		return ERR(a, ERRCODE_CANNOT_CONNECT_NOW,
		    "the node at that address is not waiting to be added");
	TRY(accept(n, a, m, deadline_us));
	*out = (struct cl_joined){
	    .cluster = str_of(n->id.cluster, sizeof n->id.cluster),
	    .member = n->id.member};
	return NULL;
}
