#include "gateway/backup/changed.h"

#include "base/map.h"
#include "base/mutate.h"
#include "cluster/catalog_link.h"
#include "gateway/worker/worker.h"

/* The leaders get about as much time as the scans of all tables would take. */
#define PATIENCE_US   2000000u
#define PER_OBJECT_US 50u
#define ANSWER_US     1000000u

struct group {
	struct gw_aim aim;
	bool answered;
};

/* The answers of one placement. They hold for one version of it, because keys
 * pass between its groups. */
struct answers {
	uint64_t version;
	struct group *groups;
	uint32_t missing;
	bool given_up;
};

/* For the groups of one placement that one node leads. */
struct request {
	struct answers *answers;
	uint32_t member;
	struct cl_changed_get m;
	uint32_t cap_slots;
	struct gw_call call;
};

struct search {
	struct gw_job *job;
	struct arena *arena;
	cl_stamp since, until;
	uint64_t give_up_us;
	struct map *answers; /* by placement */
	struct gw_changed out;
	uint32_t cap_tables, cap_placements;
};

static void
pin_catalog(struct search *s)
{
	s->out.catalog =
	    gw_catalog_retain_now(s->job->worker->catalog, s->arena);
}

/* The default placement also has the sequences and the outcome rows. */
static bool
has_rows(const struct cl_catalog *c, uint32_t placement)
{
	const struct cl_object *t;

	for (size_t at = 0;
	     (t = cl_linked(c, CL_LINK_PLACED_TABLES, placement, &at));)
		if (t->u.table.placement == placement)
			return placement != CL_PLACEMENT_CATALOG;
	return placement == CL_PLACEMENT_DEFAULT;
}

/* Returns NULL for a placement without rows. */
static struct answers *
answers_of(struct search *s, const struct cl_object *o)
{
	struct answers *x = map_get(s->answers, MAP_KEY(&o->id));
	uint32_t n = o->u.placement.n_slots;

	if (!has_rows(s->out.catalog, o->id))
		return NULL;
	if (x && x->version == o->version)
		return x;
	x = NEW(s->arena, struct answers);
	*x = (struct answers){.version = o->version,
	    .groups = NEW_N(s->arena, struct group, n + 1),
	    .missing = n,
	    .given_up = !n};
	map_put(s->answers, MAP_KEY(&o->id), x);
	return x;
}

/* ---- one round of requests ---- */

static void
add_group(struct search *s, struct arena *a, struct map *requests,
    struct answers *x, const struct gw_route *to)
{
	const uint32_t key[] = {to->placement,
	    gw_aim_at(&x->groups[to->slot].aim, s->job->worker->leaders, to)};
	struct request *r = map_get(requests, str_of(key, sizeof key));

	if (!r) {
		r = NEW(a, struct request);
		*r = (struct request){.answers = x,
		    .member = key[1],
		    .m = {.placement = to->placement,
			.since = s->since,
			.until = s->until}};
		map_put(requests, str_of(key, sizeof key), r);
	}
	r->m.slots = arena_more(
	    a, r->m.slots, r->m.n_slots, &r->cap_slots, sizeof *r->m.slots);
	r->m.slots[r->m.n_slots++] = (struct cl_slot_ref){to->slot, to->epoch};
}

static struct map *
plan_requests(struct search *s, struct arena *a)
{
	struct map *requests = map_new(a);
	const struct cl_object *o;

	for (size_t at = 0; (o = cl_each(s->out.catalog, CL_PLACEMENT, &at));) {
		struct answers *x = answers_of(s, o);
		struct gw_route to;

		if (!x || !x->missing)
			continue;
		x->given_up = x->given_up || gw_job_lacks_quorum(s->job, o->id);
		for (uint16_t i = 0; !x->given_up && i < o->u.placement.n_slots;
		     i++)
			if (!x->groups[i].answered &&
			    gw_route_slot(s->out.catalog, o->id, i, &to))
				add_group(s, a, requests, x, &to);
	}
	return requests;
}

static void
take_tables(struct search *s, struct answers *x, const struct cl_changed *in)
{
	struct gw_changed *out = &s->out;

	x->given_up |= !in->complete;
	for (uint32_t i = 0; i < in->n_tables; i++) {
		out->tables = arena_more(s->arena, out->tables, out->n_tables,
		    &s->cap_tables, sizeof *out->tables);
		out->tables[out->n_tables++] = in->tables[i].id;
	}
}

/* `in` is NULL without an answer. Returns false if the group's next attempt
 * needs a pause. */
static bool
take_result(struct search *s, const struct request *r,
    const struct cl_changed *in, const struct gw_route *to)
{
	struct gw_leaders *leaders = s->job->worker->leaders;
	struct group *g = &r->answers->groups[to->slot];

	if (!in)
		return gw_aim_missed(
		    &g->aim, leaders, to, r->call.result != GW_FAILED);
	if (!in->reason) {
		gw_aim_served(&g->aim, leaders, to);
		g->answered = true;
		r->answers->missing--;
		return true;
	}
	if (in->reason == CL_REFUSE_LEFT) {
		gw_aim_wait(&g->aim);
		return false;
	}
	for (uint32_t i = 0; i < in->n_elsewhere; i++)
		if (in->elsewhere[i].slot == to->slot)
			return gw_aim_refused(
			    &g->aim, leaders, to, in->elsewhere[i].leader);
	/* The node may lead this group, if it has named others. */
	return in->n_elsewhere || gw_aim_refused(&g->aim, leaders, to, 0);
}

static bool
take_reply(struct search *s, const struct request *r)
{
	const struct cl_changed *in =
	    r->call.result == GW_OK && r->call.reply_kind == CL_MSG_CHANGED
		? r->call.reply
		: NULL;
	bool at_once = true;
	struct gw_route to;

	if (in && !in->reason)
		take_tables(s, r->answers, in);
	for (uint32_t i = 0; i < r->m.n_slots; i++)
		if (gw_route_slot(s->out.catalog, r->m.placement,
			r->m.slots[i].slot, &to))
			at_once &= take_result(s, r, in, &to);
	return at_once;
}

/* Also a cleanup, for a world that ends during the round. */
static void
abandon_ev(void *arg)
{
	gw_call_abandon(arg, "the archiver has stopped");
}

/* Returns false if the next round needs a pause. */
static bool
send_requests(struct search *s, struct arena *a, const struct map *requests)
{
	struct gw_worker *w = s->job->worker;
	uint64_t until_us = world_mono_us(w->world) + ANSWER_US;
	struct cond *wake = NEW(a, struct cond);
	bool at_once = true;
	void *v;

	cond_init(wake, w->world);
	for (size_t at = 0; map_next(requests, &at, NULL, &v);) {
		struct request *r = v;

		r->call = (struct gw_call){.arena = a, .wake = wake};
		arena_cleanup(a, abandon_ev, &r->call);
		gw_call_begin(
		    gw_peers_member(w->peers, s->out.catalog, r->member),
		    &r->call, CL_MSG_CHANGED_GET, &r->m);
	}
	for (size_t at = 0; map_next(requests, &at, NULL, &v);) {
		struct request *r = v;

		(void)gw_call_wait(&r->call, until_us);
		at_once &= take_reply(s, r);
	}
	return at_once;
}

/* ---- all rounds ---- */

/* Asks until each placement has answered for its present version, or time is
 * up. The catalog is confirmed after each round, so it has every change of
 * ownership and every drop that a leader knew when it answered. Returns false
 * if the last confirmation has failed. */
static bool
ask_leaders(struct search *s)
{
	struct gw_job *j = s->job;
	unsigned pauses = 0;

	while (world_mono_us(j->world) < s->give_up_us) {
		struct arena *a = arena_new(s->arena, "round");
		const struct map *requests = plan_requests(s, a);
		bool asks = map_count(requests) > 0;
		bool at_once = send_requests(s, a, requests);

		arena_free(a);
		if (!asks)
			break;
		if (!at_once)
			(void)fiber_sleep(
			    j->world, gw_stmt_retry_at(j->stmt, ++pauses));
		if (fiber_cancelled(fiber_self()) ||
		    !gw_catalog_confirm(j->worker->catalog,
			world_mono_us(j->world) + PATIENCE_US))
			return false;
		pin_catalog(s);
	}
	return true;
}

static void
list_unanswered(struct search *s)
{
	struct gw_changed *out = &s->out;
	const struct cl_object *o;

	for (size_t at = 0; (o = cl_each(out->catalog, CL_PLACEMENT, &at));) {
		const struct answers *x = answers_of(s, o);

		if (!x || (!x->missing && !x->given_up) ||
		    mutate("unanswered_placement_skipped"))
			continue;
		out->placements = arena_more(s->arena, out->placements,
		    out->n_placements, &s->cap_placements, sizeof o->id);
		out->placements[out->n_placements++] = o->id;
	}
}

const struct gw_changed *
gw_changed_find(
    struct gw_job *j, struct arena *a, cl_stamp since, cl_stamp until)
{
	struct search *s = NEW(a, struct search);
	bool asked;

	if (!gw_has_level(j->stmt, CL_FEATURE_CHANGED_TABLES))
		return NULL;
	*s = (struct search){j, a, since, until, .answers = map_new(a)};
	pin_catalog(s);
	s->out.asked = cl_catalog_version(s->out.catalog);
	s->give_up_us = world_mono_us(j->world) + PATIENCE_US +
			PER_OBJECT_US * cl_catalog_count(s->out.catalog);
	asked = ask_leaders(s);
	gw_stmt_progress(j->stmt);
	if (!asked || s->out.asked < cl_catalog_floor(s->out.catalog))
		return NULL;
	list_unanswered(s);
	return &s->out;
}
