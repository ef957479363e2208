/* A round: the newest write stamps of enough nodes to meet every quorum. Each
 * acknowledged commit is in the log of one of them, whatever the clocks say. */
#include "base/map.h"
#include "base/metrics.h"
#include "base/mutate.h"
#include "cluster/holders.h"
#include "gateway/kv/everyone.h"
#include "gateway/kv/snapshot.h"
#include "gateway/kv/snapshot_catalog.h"
#include "gateway/worker/retry.h"

/* For a node that is up and needed. */
#define ANSWER_US 3000000u
/* For a catalog that a node has already, which may list other replicas. */
#define CATALOG_US     1000000u
#define CATALOG_ROUNDS 3u
/* No clock within the allowed skew issues stamps further ahead. */
#define AHEAD_MAX CL_STAMP_OF_MS(2 * CL_MAX_CLOCK_SKEW_MS)

/* While a round of more than FEW_NODES is in flight, the next one waits for it
 * up to GATHER_US, and serves all statements that arrive in that time. */
#define FEW_NODES 3u
#define GATHER_US 2000u
/* For so long the retention that a round has found is taken as current. */
#define RETENTION_KEPT_US 60000000u

/* Statements join it only before it is sent. Each one then waits for the
 * answers until its own deadline. */
struct round {
	struct arena *arena;
	uint32_t refs;
	cl_scope scope;
	struct cl_newest_get get;
	struct gw_everyone all; /* `catalog` is NULL until it is sent */
	/* The groups before this one are covered. */
	size_t next_placement;
	uint32_t next_slot;
};

struct gw_rounds {
	struct round *flying, *gathering; /* both may be NULL */
	struct cond turn;                 /* one of them has changed */
	uint64_t retention_us, retention_until_us;
};

static bool
has_answered(const struct gw_everyone *all, uint32_t member)
{
	for (uint32_t i = 0; i < all->n; i++)
		if (all->members[i] == member)
			return gw_everyone_reply(all, i, CL_MSG_NEWEST) != NULL;
	return false;
}

/* During a move, a quorum of any intermediate set of voters may have committed.
 */
static bool
meets_quorums(
    const struct gw_everyone *all, const struct cl_placement *p, uint32_t slot)
{
	const struct cl_slot_map *s = &p->slots[slot];
	uint32_t silent = 0;

	for (uint32_t i = 0; i < s->n; i++)
		silent += !has_answered(all, s->members[i]);
	return silent <= cl_placement_fewest_voters(p, slot) / 2 ||
	       cl_group_is_spare(all->catalog, p, slot) ||
	       mutate("round_without_quorums");
}

/* Advances *slot to the first group that the answers do not cover. */
static bool
is_covered(
    const struct gw_everyone *all, const struct cl_placement *p, uint32_t *slot)
{
	for (; *slot < p->n_slots && !p->retired; ++*slot)
		if (!meets_quorums(all, p, *slot))
			return false;
	return true;
}

static bool
is_complete(struct round *r)
{
	const struct cl_object *o;
	size_t at = r->next_placement;

	while ((o = cl_each(r->all.catalog, CL_PLACEMENT, &at))) {
		if (cl_scope_of(o->id) & r->scope &&
		    !is_covered(&r->all, &o->u.placement, &r->next_slot))
			return false;
		r->next_placement = at;
		r->next_slot = 0;
	}
	return true;
}

/* Reads outside the scope are strict, so it is used only if it spares a node.
 */
static bool
is_worth_narrowing(const struct gw_worker *w, cl_scope scope)
{
	const struct cl_catalog *c = gw_worker_catalog(w);
	const struct cl_object *o;

	if (scope == CL_SCOPE_ALL || !gw_snapshots_are_local(w))
		return false;
	for (size_t at = 0; (o = cl_each(c, CL_MEMBER, &at));)
		if (!o->u.member.witness && !gw_scope_has_node(c, scope, o->id))
			return true;
	return false;
}

static struct gw_rounds *
rounds_of(struct gw_worker *w)
{
	if (!w->rounds) {
		w->rounds = NEW(w->world->arena, struct gw_rounds);
		cond_init(&w->rounds->turn, w->world);
	}
	return w->rounds;
}

static void
send_round(struct gw_worker *w, struct round *r)
{
	struct gw_rounds *rounds = w->rounds;

	metric_inc(M_GW_SNAPSHOT_ROUNDS);
	r->get.scope = r->scope == CL_SCOPE_ALL ? 0 : r->scope;
	gw_everyone_ask_in(
	    &r->all, w, r->arena, r->scope, CL_MSG_NEWEST_GET, &r->get);
	if (r->all.n > FEW_NODES)
		rounds->flying = r;
	if (rounds->gathering == r) {
		rounds->gathering = NULL;
		cond_broadcast(&rounds->turn);
	}
}

/* Returns a round that was sent after this call began, with a reference. */
static struct round *
join_round(struct gw_worker *w, cl_scope scope)
{
	struct gw_rounds *rounds = rounds_of(w);
	uint64_t until = world_mono_us(w->world) + GATHER_US;
	struct round *r =
	    mutate("round_joined_late") ? rounds->flying : rounds->gathering;

	if (!r || r->scope != scope) {
		struct arena *a = arena_new(w->world->arena, "round");

		r = NEW(a, struct round);
		r->arena = a;
		r->scope = scope;
		if (!rounds->gathering)
			rounds->gathering = r;
	}
	r->refs++;
	while (rounds->gathering == r && rounds->flying &&
	       rounds->flying->scope == scope &&
	       cond_wait(&rounds->turn, until) == WAKE_EVENT)
		continue;
	if (!r->all.catalog)
		send_round(w, r);
	return r;
}

static void
leave_round(struct gw_rounds *rounds, struct round *r)
{
	if (--r->refs)
		return;
	if (rounds->flying == r) {
		rounds->flying = NULL;
		cond_broadcast(&rounds->turn);
	}
	gw_everyone_end(&r->all);
	arena_free(r->arena);
}

static void
note_gaps(struct gw_round_gaps *gaps, struct round *r)
{
	const struct cl_object *o;

	arena_reset(gaps->arena);
	gaps->catalog = NULL;
	if (is_complete(r))
		return;
	gaps->catalog = gw_catalog_retain(r->all.catalog, gaps->arena);
	gaps->groups = map_new(gaps->arena);
	for (size_t at = 0; (o = cl_each(gaps->catalog, CL_PLACEMENT, &at));)
		for (uint32_t key[] = {o->id, 0};
		     !is_covered(&r->all, &o->u.placement, &key[1]); key[1]++)
			map_put(gaps->groups, str_of(key, sizeof key), gaps);
}

/* Lists the placements in which the snapshot's reads are strict. */
static void
note_uncovered(struct gw_snapshot *snap, struct round *r)
{
	bool complete = is_complete(r);
	const struct cl_object *o;
	uint32_t cap = 0;

	snap->uncovered = NULL;
	snap->n_uncovered = 0;
	snap->scoped_by = NULL;
	if (r->scope != CL_SCOPE_ALL) {
		snap->scoped_by =
		    gw_catalog_retain(r->all.catalog, snap->arena);
	}
	for (size_t at = 0; (o = cl_each(r->all.catalog, CL_PLACEMENT, &at));) {
		if (cl_scope_of(o->id) & r->scope &&
		    (complete ||
			is_covered(&r->all, &o->u.placement, &(uint32_t){0})))
			continue;
		snap->uncovered = arena_more(snap->arena, snap->uncovered,
		    snap->n_uncovered, &cap, sizeof *snap->uncovered);
		snap->uncovered[snap->n_uncovered++] = o->id;
	}
}

static void
take_answers(const struct gw_everyone *all, cl_stamp cap, struct gw_round *out)
{
	*out = (struct gw_round){.retention_us = UINT64_MAX};
	for (uint32_t i = 0; i < all->n; i++) {
		const struct cl_newest *in =
		    gw_everyone_reply(all, i, CL_MSG_NEWEST);

		if (!in)
			continue;
		out->answers++;
		out->exceeds |= in->exceeds != 0;
		out->capped |= in->stamp > cap;
		if (in->stamp <= cap && in->stamp > out->stamp)
			out->stamp = in->stamp;
		if (in->retention_us < out->retention_us)
			out->retention_us = in->retention_us;
		if (in->catalog > out->catalog)
			out->catalog = in->catalog;
	}
}

/* Returns a round with a reference, once it is complete or cannot become so. */
static struct round *
await_round(struct gw_stmt *s, cl_scope scope)
{
	struct round *r = join_round(s->worker, scope);
	uint64_t until = r->all.begun_us + ANSWER_US;

	while (!is_complete(r) &&
	       gw_everyone_wait(
		   &r->all, until < s->deadline_us ? until : s->deadline_us))
		continue;
	return r;
}

static void
ask_once(struct gw_snapshot *snap, struct gw_stmt *s, struct gw_round *out)
{
	struct gw_worker *w = s->worker;
	cl_stamp now, seen = s->ops ? s->ops->seen : 0;
	struct gw_sent sent = gw_sent_now(w);
	struct round *r = await_round(s, snap->scope);

	/* In a rolling restart the next node may stop before this worker has
	 * connected to the previous one again. */
	if (!is_complete(r) && !gw_stmt_cancelled(s) &&
	    !mutate("returned_node_omitted") &&
	    gw_everyone_await_omitted(&r->all, w, r->scope, s->deadline_us)) {
		leave_round(w->rounds, r);
		r = await_round(s, snap->scope);
	}
	now = gw_clock_now(gw_peers_clock(w->peers), world_mono_us(w->world));
	take_answers(
	    &r->all, snap->uncapped ? UINT64_MAX : now + AHEAD_MAX, out);
	note_uncovered(snap, r);
	if (snap->gaps)
		note_gaps(snap->gaps, r);
	/* What the silent nodes have is then probably below the stamp. */
	if ((!is_complete(r) || out->capped) && now > out->stamp)
		out->stamp = now;
	out->outdated = out->catalog > cl_catalog_version(r->all.catalog);
	if (out->answers && r->scope == CL_SCOPE_ALL) {
		w->rounds->retention_us = out->retention_us;
		w->rounds->retention_until_us =
		    r->all.begun_us + RETENTION_KEPT_US;
	}
	/* A replica that has answered before the stamp existed says nothing
	 * about the catalog changes below it. Nor does one that has not adopted
	 * it. */
	if (gw_is_ahead_of_catalog(s, out->stamp, sent) &&
	    !mutate("seen_stamp_trusted"))
		seen = 0;
	if (!out->capped &&
	    gw_replicas_confirm(
		&r->all, out->stamp <= seen || mutate("catalog_before_stamp")
			     ? 0
			     : out->stamp))
		out->confirmed = out->stamp;
	leave_round(w->rounds, r);
}

struct err *
gw_snapshot_round(struct gw_snapshot *snap, struct gw_stmt *s, struct arena *a,
    struct gw_round *out)
{
	struct gw_worker *w = s->worker;

	gw_stmt_progress(s);
	if (!is_worth_narrowing(w, snap->scope))
		snap->scope = CL_SCOPE_ALL;
	for (unsigned tries = 1, news = 0;; tries++) {
		ask_once(snap, s, out);
		if (gw_stmt_cancelled(s))
			return gw_stmt_check(s, a);
		if (snap->scope != CL_SCOPE_ALL &&
		    (out->exceeds || !out->answers))
			snap->scope = CL_SCOPE_ALL;
		else if (!out->answers)
			TRY(gw_retry(s, a, tries,
			    "No node answered the request for a snapshot."));
		else if (!out->outdated || news++ == CATALOG_ROUNDS ||
			 !gw_catalog_wait(w->catalog, out->catalog,
			     world_mono_us(w->world) + CATALOG_US)) {
			if (!out->outdated || snap->scope == CL_SCOPE_ALL)
				break;
			/* The tables may have left the scope already. */
			snap->scope = CL_SCOPE_ALL;
			news = CATALOG_ROUNDS;
		}
	}
	gw_stmt_progress(s);
	return NULL;
}

uint64_t
gw_snapshots_retention_us(const struct gw_worker *w)
{
	return w->rounds &&
		       world_mono_us(w->world) < w->rounds->retention_until_us
		   ? w->rounds->retention_us
		   : 0;
}

bool
gw_rounds_are_costly(const struct gw_worker *w)
{
	const struct cl_catalog *c = gw_worker_catalog(w);
	const struct cl_object *o;
	uint32_t n = 0;

	for (size_t at = 0; n <= FEW_NODES && (o = cl_each(c, CL_MEMBER, &at));)
		n += !o->u.member.witness;
	return n > FEW_NODES && gw_snapshots_are_local(w);
}
