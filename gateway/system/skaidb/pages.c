#include "gateway/system/skaidb/pages.h"

/* One member, and what it is asked next. */
struct asked {
	uint32_t member;
	struct gw_call call;
	void *question;
	bool more;
};

static void
ask(struct gw_worker *w, struct asked *m, uint16_t kind)
{
	struct gw_peer *peer =
	    gw_peers_member(w->peers, gw_catalog_now(w->catalog), m->member);

	m->more = peer != NULL; /* no member any more */
	if (peer)
		gw_call_begin(peer, &m->call, kind, m->question);
}

static struct asked *
all_members(struct gw_worker *w, struct arena *a, const struct gw_pages *what,
    uint32_t *n)
{
	const struct cl_catalog *c = gw_catalog_now(w->catalog);
	const struct cl_object *o;
	struct asked *all = NULL;
	uint32_t cap = 0;
	size_t at = 0;

	*n = 0;
	while ((o = cl_each(c, CL_MEMBER, &at))) {
		all = arena_more(a, all, *n, &cap, sizeof *all);
		all[(*n)++] = (struct asked){.member = o->id,
		    .question = arena_dup(a, what->first, what->size),
		    .more = true};
	}
	return all;
}

void
gw_pages_ask(struct gw_worker *w, struct arena *a, uint64_t deadline_us,
    const struct gw_pages *what)
{
	struct asked *all;
	struct cond wake;
	bool more = true;
	uint32_t n;

	cond_init(&wake, w->world);
	all = all_members(w, a, what, &n);
	while (more) {
		more = false;
		for (uint32_t i = 0; i < n; i++) {
			all[i].call =
			    (struct gw_call){.arena = a, .wake = &wake};
			if (all[i].more)
				ask(w, &all[i], what->ask);
		}
		for (uint32_t i = 0; i < n; i++) {
			struct asked *m = &all[i];

			if (!m->more)
				continue;
			(void)gw_call_wait(&m->call, deadline_us);
			m->more = m->call.result == GW_OK &&
				  m->call.reply_kind == what->answer &&
				  what->take(what->arg, m->member,
				      m->call.reply, m->question);
			more = more || m->more;
		}
	}
}
