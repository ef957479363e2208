#include "gateway/system/skaidb/problems.h"

#include "cluster/sickness.h"

struct gw_problems {
	struct gw_worker *worker;
	struct gw_asked *asked;
	uint32_t n;
};

struct gw_problems *
gw_problems_ask(struct gw_stmt *s, struct arena *a,
    const struct gw_member_info *infos, uint32_t n)
{
	struct gw_problems *p = NEW(a, struct gw_problems);
	struct cl_problems_get get = {.unused = 0};
	uint64_t until = gw_facts_deadline(s);
	struct gw_worker *w = s->worker;
	struct cond wake;

	p->worker = w;
	p->asked = NEW_N(a, struct gw_asked, n + 1);
	cond_init(&wake, w->world);
	for (uint32_t i = 0; i < n; i++) {
		struct gw_peer *peer = gw_peers_member(
		    w->peers, gw_catalog_now(w->catalog), infos[i].member);
		struct gw_asked *k = &p->asked[p->n];

		if (!peer || !infos[i].info || !infos[i].info->has_problems)
			continue;
		k->member = infos[i].member;
		k->call = (struct gw_call){.arena = a, .wake = &wake};
		gw_call_begin(peer, &k->call, CL_MSG_PROBLEMS_GET, &get);
		p->n++;
	}
	for (uint32_t i = 0; i < p->n; i++)
		(void)gw_call_wait(&p->asked[i].call, until);
	return p;
}

/* What the node that was asked says about `member`. */
static struct cl_problem
told_of(const struct gw_asked *k, uint32_t member)
{
	const struct cl_problems *all = k->call.reply;

	if (k->call.result == GW_OK && k->call.reply_kind == CL_MSG_PROBLEMS)
		for (uint32_t i = 0; i < all->n_items; i++)
			if (all->items[i].member == member)
				return all->items[i];
	return (struct cl_problem){.member = member};
}

static void
add_broken_link(struct buf *out, struct str from)
{
	buf_printf(
	    out, "%sno link from %.*s", out->len ? ", " : "", STR_FMT(from));
}

struct str
gw_problems_of(const struct gw_problems *p, struct arena *a,
    const struct cl_catalog *c, const struct cl_member *m)
{
	uint64_t flags = 0;
	struct buf out;

	buf_init(&out, a);
	for (uint32_t i = 0; i < p->n; i++)
		flags |= told_of(&p->asked[i], m->id).flags;
	/* The nodes' reports differ in age. */
	cl_sickness_describe(
	    &out, flags & CL_SICK_CAUSES ? flags & CL_SICK_CAUSES : flags);
	for (uint32_t i = 0; i < p->n; i++) {
		const struct cl_object *from =
		    cl_find(c, CL_MEMBER, p->asked[i].member);

		if (from && told_of(&p->asked[i], m->id).via)
			add_broken_link(&out, from->u.member.alias);
	}
	if (gw_peers_via(p->worker->peers, m->addr))
		add_broken_link(&out, STR("this gateway"));
	return buf_view(&out);
}
