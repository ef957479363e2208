#include "gateway/standby/role.h"

#include "base/mutate.h"
#include "cluster/event_log.h"
#include "cluster/identity.h"
#include "gateway/kv/propose.h"
#include "gateway/relay/relay.h"
#include "gateway/worker/retry.h"
#include "gateway/worker/worker.h"

#define NEWS_US 2000000u /* how long a change that came first is awaited */

/* ---- changes ---- */

void
gw_site_change_begin(
    struct gw_site_change *x, struct gw_stmt *s, struct arena *a)
{
	struct gw_change *ch = &x->ch;

	*x = (struct gw_site_change){.ch = {.stmt = s, .arena = a}};
	ch->own = arena_new(a, "site change");
	ch->catalog = ch->base = ch->stored =
	    gw_catalog_retain_now(s->worker->catalog, ch->own);
	ch->ddl = cl_ddl_new(ch->own, ch->stored);
	x->cluster = *cl_find(ch->stored, CL_CLUSTER, 0);
	x->site = &x->cluster.u.cluster.site;
}

/* *again: another change came first. */
static struct err *
propose(struct gw_site_change *x, bool *again)
{
	struct gw_change *ch = &x->ch;
	struct gw_proposal p = {.msg = {.placement = CL_PLACEMENT_CATALOG}};

	cl_ddl_in_turn(ch->ddl);
	cl_ddl_replace(ch->ddl, &x->cluster);
	TRY(cl_ddl_propose(ch->ddl, &p.msg));
	if (x->replays) {
		struct cl_cond *all =
		    NEW_N(ch->own, struct cl_cond, p.msg.n_conds + 1);

		all[0] = cl_site_cond(cl_site_of(ch->stored)->era);
		memcpy(all + 1, p.msg.conds, p.msg.n_conds++ * sizeof *all);
		p.msg.conds = all;
	}
	gw_propose_run(ch->stmt, ch->own, &p, 1);
	*again = p.outcome == GW_END_FALSE || gw_proposal_held(&p);
	if (*again || p.err)
		return *again ? NULL : p.err;
	gw_stmt_progress(ch->stmt);
	if (!gw_catalog_wait(ch->stmt->worker->catalog, p.answer->index,
		ch->stmt->deadline_us))
		return gw_stmt_unreached(ch->stmt, ch->own,
		    "The change is applied, but has not reached this gateway.");
	if (ch->stmt->worker->relay)
		gw_relay_announce_catalog(ch->stmt->worker->relay);
	return NULL;
}

struct err *
gw_site_change_run(
    struct gw_stmt *s, struct arena *a, gw_site_decide *decide, void *arg)
{
	struct gw_catalog *catalog = s->worker->catalog;

	gw_stmt_progress(s);
	for (;;) {
		uint64_t version = gw_catalog_version(catalog);
		struct gw_site_change x;
		bool again = false;
		struct err *e;

		gw_site_change_begin(&x, s, a);
		e = decide(&x, arg);
		if (!e && !x.ch.nothing)
			e = propose(&x, &again);
		e = e ? err_copy(a, e) : NULL;
		arena_free(x.ch.own);
		if (!again)
			return e;
		gw_catalog_refresh(catalog);
		(void)gw_catalog_wait(
		    catalog, version + 1, gw_stmt_within(s, NEWS_US));
		TRY(gw_stmt_check(s, a));
	}
}

struct err *
gw_site_expect(const struct gw_site_change *x, uint32_t era, uint32_t role)
{
	if (x->site->era == era && x->site->role == role)
		return NULL;
	return ERR(x->ch.arena, ERRCODE_SERIALIZATION_FAILURE,
	    "the cluster's role has changed");
}

/* ---- roles ---- */

static void
drop_all(struct gw_site_change *x, enum cl_kind kind)
{
	const struct cl_object *o;

	for (size_t at = 0; (o = cl_each(x->ch.stored, kind, &at));)
		cl_ddl_drop(x->ch.ddl, kind, o->id);
}

/* The replay maintains neither entry tables nor the journal of slots. */
static void
stop_being_primary(struct gw_site_change *x)
{
	const char *id = cl_cluster_id_text(x->ch.own, x->cluster.u.cluster.id);

	if (!mutate("demotion_keeps_entry_tables"))
		drop_all(x, CL_ENTRY_TABLE);
	drop_all(x, CL_REPLICATION_SLOT);
	if (!x->site->name.len)
		x->site->name = str_c(arena_printf(x->ch.own, "site-%.8s", id));
}

void
gw_role_set(struct gw_site_change *x, enum cl_site_role role)
{
	struct cl_site *site = x->site;
	struct cl_logged_event event = {.category = CL_EVENT_MEMBERSHIP,
	    .command = STR("ROLE CHANGED"),
	    .objects = str_c(cl_site_role_name(role))};

	if (site->role == CL_SITE_PRIMARY)
		stop_being_primary(x);
	if (!(cl_role_follows(site->role) && cl_role_follows(role)) &&
	    !(cl_role_is_displaced(site->role) && cl_role_is_displaced(role))) {
		site->era++;
		site->boundary = 0;
		site->origins = site->moves = STR_NONE;
	}
	site->role = role;
	site->promoted_at = 0;
	site->accepts_loss = site->paused = false;
	site->outcome = STR_NONE;
	(void)cl_ddl_log(x->ch.ddl, &event);
}

void
gw_role_set_outcome(struct gw_site_change *x, const struct err *e)
{
	x->site->outcome = str_c(arena_printf(x->ch.own, "%.5s%s\n%s",
	    e->sqlstate, e->message, e->hint ? e->hint : ""));
}

struct err *
gw_role_outcome(struct arena *a, const struct cl_site *site)
{
	char *text, *hint;
	struct err *e;

	if (!site->outcome.len)
		return NULL;
	text = arena_cstr(a, str_skip(site->outcome, 5));
	hint = strrchr(text, '\n');
	if (hint)
		*hint++ = 0;
	e = ERR(a, arena_cstr(a, str_of(site->outcome.p, 5)), "%s", text);
	return hint && *hint ? err_hint(e, "%s", hint) : e;
}

/* ---- the fence ---- */

/* A group that is not in this catalog gets a leader only with a later one. */
static struct err *
fence_once(struct gw_stmt *s, struct arena *a, uint32_t era, cl_stamp *above)
{
	const struct cl_catalog *c =
	    gw_catalog_retain_now(s->worker->catalog, a);
	struct cl_cond cond = cl_site_cond(era);
	struct gw_proposal *all = NULL;
	const struct cl_object *o;
	uint32_t n = 0, cap = 0;

	for (size_t at = 0; (o = cl_each(c, CL_PLACEMENT, &at));) {
		const struct cl_placement *p = &o->u.placement;

		for (uint32_t g = 0; !p->waits && !p->retired && g < p->n_slots;
		     g++) {
			all = arena_more(a, all, n, &cap, sizeof *all);
			all[n++] =
			    (struct gw_proposal){.msg = {.placement = p->id,
						     .slot = (uint16_t)g,
						     .conds = &cond,
						     .n_conds = 1}};
		}
	}
	gw_stmt_progress(s);
	gw_propose_run(s, a, all, n);
	s->stale = false;
	for (uint32_t i = 0; i < n; i++) {
		if (all[i].outcome != GW_END_APPLIED)
			return gw_is_unknown_outcome(all[i].err)
				   ? gw_stmt_unreached(s, a,
					 "A shard's leader did not confirm the "
					 "cluster's role.")
				   : all[i].err;
		*above = cl_stamp_max(*above, all[i].answer->stamp);
	}
	return NULL;
}

/* A transaction that the first round awaits may commit above that round. */
struct err *
gw_role_fence(struct gw_stmt *s, struct arena *a, uint32_t era, cl_stamp *above)
{
	*above = 0;
	TRY(fence_once(s, a, era, above));
	return mutate("demotion_fences_once") ? NULL
					      : fence_once(s, a, era, above);
}

/* ---- the end of a promotion ---- */

static struct err *
decide_primary(struct gw_site_change *x, void *arg)
{
	const struct gw_site_position *at = arg;
	struct cl_site *site = x->site;
	int64_t requested = site->promoted_at;

	x->ch.nothing = site->era != at->era;
	if (x->ch.nothing)
		return NULL;
	gw_role_set(x, CL_SITE_PRIMARY);
	site->position = (int64_t)at->stamp;
	site->boundary = (int64_t)at->ended_at;
	if (!at->without_archive)
		return NULL;
	/* The archiver takes the archive over when it reaches the store. */
	site->promoted_at = requested ? requested : (int64_t)at->stamp + 1;
	site->accepts_loss = true;
	site->max_lag_ms = 0;
	return NULL;
}

struct err *
gw_role_become_primary(
    struct gw_stmt *s, struct arena *a, const struct gw_site_position *at)
{
	struct gw_site_position own = *at;

	ASSERT(at->ended_at);
	return gw_site_change_run(s, a, decide_primary, &own);
}
