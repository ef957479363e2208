#include "storage/detour.h"

#include "cluster/detour.h"
#include "storage/raft/link.h"
#include "storage/runtime/callback.h"
#include "storage/runtime/introduction.h"
#include "storage/runtime/peer.h"

/* A node forwards only to a member that replies to it directly, or calls it
 * back. So detours form no chains, and reach no address outside the cluster. */
static struct st_link *
direct_link(struct st_node *n, struct str addr)
{
	LIST_FOREACH(at, &n->links)
	{
		struct st_link *l = LIST_ENTRY(at, struct st_link, link);

		if (str_eq(st_member_addr(n, l->member), addr) &&
		    !l->beat_failed && st_link_is_recent(n, l->outbound_us) &&
		    !st_peer_via(n, addr))
			return l;
	}
	return NULL;
}

struct err *
st_forward_serve(struct st_request *r, void *msg)
{
	const struct cl_forward *m = msg;
	struct st_node *n = r->node;
	struct st_link *l = direct_link(n, m->addr);
	bool calls_back = st_callback_is_offered(n, m->addr) ||
			  st_peer_via(n, m->addr) == CL_VIA_CALLBACK;
	bool unreachable = false;
	struct err *e;

	if (calls_back && n->conf.forwarding)
		return st_conn_forward(r, m->addr, true, &unreachable);
	if (!l || !n->conf.forwarding)
		return ERR(r->arena, ERRCODE_CONNECTION_FAILURE, "%s",
		    l || calls_back ? "storage.forwarding is off"
				    : "it does not reach that node either");
	e = st_conn_forward(r, m->addr, false, &unreachable);
	/* A firewall may let old connections live and block only new ones. The
	 * heartbeats alone would not show that. */
	if (!e)
		l->connect_failed_us = 0;
	else if (unreachable && !l->beat_failed)
		l->connect_failed_us = world_mono_us(n->world);
	return e;
}
