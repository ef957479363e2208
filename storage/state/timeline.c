#include "storage/state/timeline.h"

#include <string.h>

#include "base/arena.h"

#define SPANS_MAX  128u
#define SPANS_KEPT 96u
/* Merged spans cover at most this part of their age. */
#define AGE_PART 4u

/* The state at `last_us` stands for all times from `first_us` on. */
struct st_timeline_span {
	uint64_t first_us, last_us;
	struct st_moment state;
};

static void
thin(struct st_timeline *t, uint64_t now_us)
{
	uint32_t n = 1;

	for (uint32_t i = 1; i < t->n; i++) {
		struct st_timeline_span next = t->spans[i];

		if (next.last_us - t->spans[n - 1].first_us <=
		    (now_us - next.last_us) / AGE_PART)
			next.first_us = t->spans[--n].first_us;
		t->spans[n++] = next;
	}
	t->n = n < SPANS_KEPT ? n : SPANS_KEPT;
	memmove(t->spans, t->spans + n - t->n, t->n * sizeof *t->spans);
}

void
st_timeline_add(
    struct st_timeline *t, struct arena *a, uint64_t now_us, cl_stamp applied)
{
	cl_stamp committed = t->n ? t->spans[t->n - 1].state.committed : 0;

	if (t->n == SPANS_MAX)
		thin(t, now_us);
	t->spans = arena_more(a, t->spans, t->n, &t->cap, sizeof *t->spans);
	t->spans[t->n++] = (struct st_timeline_span){
	    now_us, now_us, {applied, cl_stamp_max(applied, committed)}};
}

void
st_timeline_resolve(
    struct st_timeline *t, cl_stamp prepared, cl_stamp committed)
{
	for (uint32_t i = t->n; i-- && t->spans[i].state.applied >= prepared;)
		if (t->spans[i].state.committed < committed)
			t->spans[i].state.committed = committed;
}

bool
st_timeline_at(const struct st_timeline *t, uint64_t us, struct st_moment *out)
{
	for (uint32_t i = t->n; i--;)
		if (t->spans[i].first_us <= us) {
			*out = t->spans[i].state;
			return true;
		}
	return false;
}
