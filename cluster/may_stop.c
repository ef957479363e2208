#include "cluster/may_stop.h"

#include "base/mutate.h"
#include "cluster/voters.h"

/* Why the i-th voter cannot stand in for `member`, or NULL. If neither of them
 * has disk space, the stop makes nothing worse. */
static const char *
defect_of(const struct cl_survey *s, const struct cl_voters *v, uint32_t i,
    uint32_t member)
{
	const struct cl_health *other = cl_survey_reply(s, v->ids[i]);
	const struct cl_health *own = cl_survey_reply(s, member);

	if (!other)
		return "is down";
	if (!other->headroom && own && own->headroom)
		return "is starting, stopping or out of disk space";
	return v->healthy[i] ? NULL : "lacks replicas";
}

static const char *
blame(struct arena *a, const struct cl_survey *s, uint32_t member,
    const char *defect)
{
	const struct cl_object *o =
	    cl_find(cl_survey_catalog(s), CL_MEMBER, member);

	return o ? arena_printf(
		       a, "node %.*s %s", STR_FMT(o->u.member.alias), defect)
		 : arena_printf(a, "node %u %s", member, defect);
}

static void
judge_group(struct arena *a, const struct cl_survey *s,
    const struct cl_placement *p, uint32_t slot, uint32_t member,
    struct cl_stop_verdict *out)
{
	struct cl_voters v = cl_survey_voters(s, p, slot);
	uint32_t usable = 0, missing = 0, targets[CL_COPIES_MAX];
	const char *why = NULL;
	bool votes = false;

	for (uint32_t i = 0; i < v.n; i++) {
		const char *defect = defect_of(s, &v, i, member);

		if (!defect && cl_survey_abstains(s, p->id, slot, v.ids[i]))
			defect = "cannot vote yet after a start or a torn log";
		if (v.ids[i] == member) {
			votes = true;
		} else if (defect && !mutate("stops_with_any_voters")) {
			missing = v.ids[i];
			why = defect;
		} else {
			usable++;
		}
	}
	if (!votes || usable * 2 > v.n)
		return;
	if (cl_slot_to(&p->slots[slot], targets) < CL_FEWEST_VOTERS) {
		out->unprotected++;
		return;
	}
	if (out->waiting++ == 0)
		out->reason = why ? blame(a, s, missing, why)
				  : "replicas are being added";
}

struct cl_stop_verdict
cl_may_stop(struct arena *a, const struct cl_survey *s, uint32_t member)
{
	struct cl_stop_verdict verdict = {.reason = NULL};
	const struct cl_object *o;

	for (size_t at = 0;
	     (o = cl_each(cl_survey_catalog(s), CL_PLACEMENT, &at));) {
		const struct cl_placement *p = &o->u.placement;

		for (uint32_t i = 0; i < p->n_slots && !p->waits && !p->retired;
		     i++)
			judge_group(a, s, p, i, member, &verdict);
	}
	if (!verdict.waiting && verdict.unprotected)
		verdict.reason =
		    "some of its shards have fewer than three replicas";
	return verdict;
}
