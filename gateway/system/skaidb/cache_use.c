#include "gateway/system/skaidb/cache_use.h"

#include <jansson.h>

#include "gateway/system/skaidb/facts.h"

/* Sums of this much from every node do not overflow. */
#define PAGES_MAX (INT64_C(1) << 48)

/* The status of an older release has no resources. */
static void
add_status(struct gw_cache_use *use, struct str status)
{
	json_t *all = json_loadb(status.p, status.len, 0, NULL);
	json_int_t requests, misses;

	if (json_unpack(all, "{s{sIsI}}", "resources", "cache_requests",
		&requests, "cache_misses", &misses) == 0 &&
	    misses >= 0 && misses <= requests && requests < PAGES_MAX) {
		use->known = true;
		use->hits += requests - misses;
		use->misses += misses;
	}
	json_decref(all);
}

struct err *
gw_cache_use_read(struct gw_stmt *s, struct arena *a, struct gw_cache_use *out)
{
	struct arena *scratch = arena_new(a, "node status");
	struct gw_member_fact *facts;
	uint32_t n;

	*out = (struct gw_cache_use){0};
	gw_stmt_progress(s);
	gw_facts_members(s->worker, scratch, gw_facts_deadline(s), &facts, &n);
	for (uint32_t i = 0; i < n; i++)
		if (facts[i].up)
			add_status(out, facts[i].json);
	arena_free(scratch);
	return gw_stmt_breathe(s, a);
}
