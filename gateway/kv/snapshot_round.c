/* A round: the newest write stamps of enough nodes to meet every quorum. Each
 * acknowledged commit is in the log of one of them, whatever the clocks say. */
#include "base/mutate.h"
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
	       mutate("round_without_quorums");
}

static bool
is_covered(const struct gw_everyone *all, const struct cl_placement *p)
{
	for (uint32_t i = 0; i < p->n_slots && !p->retired; i++)
		if (!meets_quorums(all, p, i))
			return false;
	return true;
}

/* Returns the next placement that the answers so far do not cover. */
static const struct cl_object *
next_uncovered(const struct gw_everyone *all, size_t *at)
{
	const struct cl_object *o;

	while ((o = cl_each(all->catalog, CL_PLACEMENT, at)) &&
	       is_covered(all, &o->u.placement))
		continue;
	return o;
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
		out->capped |= in->stamp > cap;
		if (in->stamp <= cap && in->stamp > out->stamp)
			out->stamp = in->stamp;
		if (in->retention_us < out->retention_us)
			out->retention_us = in->retention_us;
		if (in->catalog > out->catalog)
			out->catalog = in->catalog;
	}
}

static void
ask_once(struct gw_snapshot *snap, struct gw_stmt *s, struct gw_round *out)
{
	static const struct cl_newest_get get;
	struct gw_worker *w = s->worker;
	struct arena *a = arena_new(snap->arena, "round");
	const struct cl_object *o;
	struct gw_everyone all;
	uint32_t cap = 0;
	uint64_t until;
	size_t at;
	cl_stamp now, seen = s->ops ? s->ops->seen : 0;

	gw_everyone_ask(&all, w, a, CL_MSG_NEWEST_GET, &get);
	until = all.begun_us + ANSWER_US;
	do
		at = 0;
	while (next_uncovered(&all, &at) &&
	       gw_everyone_wait(
		   &all, until < s->deadline_us ? until : s->deadline_us));
	gw_everyone_end(&all);
	now = gw_clock_now(gw_peers_clock(w->peers), world_mono_us(w->world));
	take_answers(&all, snap->uncapped ? UINT64_MAX : now + AHEAD_MAX, out);
	snap->uncovered = NULL;
	snap->n_uncovered = 0;
	for (at = 0; (o = next_uncovered(&all, &at));) {
		snap->uncovered = arena_more(snap->arena, snap->uncovered,
		    snap->n_uncovered, &cap, sizeof *snap->uncovered);
		snap->uncovered[snap->n_uncovered++] = o->id;
	}
	/* What the silent nodes have is then probably below the stamp. */
	if ((snap->n_uncovered || out->capped) && now > out->stamp)
		out->stamp = now;
	out->outdated = out->catalog > cl_catalog_version(all.catalog);
	/* A replica that has answered before the stamp existed says nothing
	 * about the catalog changes below it. */
	if (!out->capped &&
	    gw_replicas_confirm(
		&all, out->stamp <= seen || mutate("catalog_before_stamp")
			  ? 0
			  : out->stamp))
		out->confirmed = out->stamp;
	arena_free(a);
}

struct err *
gw_snapshot_round(struct gw_snapshot *snap, struct gw_stmt *s, struct arena *a,
    struct gw_round *out)
{
	struct gw_worker *w = s->worker;

	gw_stmt_progress(s);
	for (unsigned tries = 1, news = 0;; tries++) {
		ask_once(snap, s, out);
		if (gw_stmt_cancelled(s))
			return gw_stmt_check(s, a);
		if (!out->answers)
			TRY(gw_retry(s, a, tries,
			    "No node answered the request for a snapshot."));
		else if (!out->outdated || news++ == CATALOG_ROUNDS ||
			 !gw_catalog_wait(w->catalog, out->catalog,
			     world_mono_us(w->world) + CATALOG_US))
			break;
	}
	gw_stmt_progress(s);
	return NULL;
}
