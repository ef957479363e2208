#include "cluster/sickness.h"

#include "base/mutate.h"

/* The disks of a busy cluster slow down and fill up together. These margins
 * keep a node from yielding only because it was the first to cross a limit. */
#define FASTER_TIMES  4u
#define ROOMIER_TIMES 3u

enum grade { WELL, SLOW, FULL, UNUSABLE };

static enum grade
grade_of(const struct cl_condition *c)
{
	if (c->flags & (CL_SICK_GRAVE | CL_SICK_CLOCK))
		return UNUSABLE;
	if (c->flags & CL_SICK_DISK_FULL)
		return FULL;
	return c->flags & (CL_SICK_DISK_SLOW | CL_SICK_SLOW) ? SLOW : WELL;
}

bool
cl_is_quicker(const struct cl_condition *other, uint64_t delay_us)
{
	return other->delay_us && (other->delay_us <= delay_us / FASTER_TIMES ||
				      mutate("slow_without_margin"));
}

bool
cl_is_fitter(const struct cl_condition *other, const struct cl_condition *sick)
{
	if (!(other->flags & CL_SICK_REPORTED) ||
	    grade_of(other) >= grade_of(sick))
		return false;
	if (sick->flags &
		(CL_SICK_NO_INBOUND | CL_SICK_NO_OUTBOUND | CL_SICK_CLOCK) ||
	    mutate("yields_without_margin"))
		return true;
	if (sick->flags & CL_SICK_NO_PROGRESS)
		return cl_is_quicker(other, sick->delay_us);
	if (grade_of(sick) == FULL)
		return other->headroom == UINT64_MAX ||
		       other->headroom / ROOMIER_TIMES >= sick->headroom;
	/* A load that slows any leader must not chase the leadership around. */
	if (sick->flags & CL_SICK_SLOW)
		return cl_is_quicker(other, sick->delay_us) &&
		       !(other->flags & CL_SICK_RECOVERING);
	return other->flush_us <= sick->flush_us / FASTER_TIMES;
}

void
cl_sickness_describe(struct buf *out, uint64_t flags)
{
	static const struct {
		unsigned flag;
		const char *text;
	} names[] = {
	    {CL_SICK_DISK_STALLED, "disk stalled"},
	    {CL_SICK_DISK_FULL, "disk full"},
	    {CL_SICK_DISK_SLOW, "disk slow"},
	    {CL_SICK_NO_INBOUND, "incoming connections blocked"},
	    {CL_SICK_NO_OUTBOUND, "outgoing connections blocked"},
	    {CL_SICK_NO_PROGRESS, "no progress"},
	    {CL_SICK_SLOW, "slow"},
	    {CL_SICK_CLOCK, "clock wrong"},
	    {CL_SICK_CLOCK_IGNORED, "system clock ignored"},
	    {CL_SICK_RECOVERING, "recovering"},
	};

	for (size_t i = 0; i < sizeof names / sizeof *names; i++)
		if (flags & names[i].flag)
			buf_printf(
			    out, "%s%s", out->len ? ", " : "", names[i].text);
}
