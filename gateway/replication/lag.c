#include "gateway/replication/lag.h"

#include "gateway/replication/journal.h"

uint64_t
gw_lag_bytes(struct gw_worker *w, struct arena *parent, uint32_t database,
    uint64_t lower, uint64_t upper)
{
	uint64_t counted = 0, all;
	struct gw_owner o;
	struct arena *a;

	if (lower >= upper || gw_journal_count(w, parent, database, lower - 1,
				  upper - 1, &counted))
		return counted;
	a = arena_new(parent, "journal");
	gw_owner_init(&o, w, a, 0);
	all = gw_journal_bytes(&o, a);
	arena_free(a);
	return all > counted ? all : counted;
}

uint64_t
gw_lag_between(const struct ex_env *env, struct arena *a, uint32_t database,
    uint64_t lower, uint64_t upper)
{
	struct gw_session *s = gw_session_of(env->arg);
	uint64_t bytes =
	    gw_lag_bytes(gw_session_worker(s), a, database, lower, upper);

	if (gw_session_stmt(s))
		gw_stmt_progress(gw_session_stmt(s));
	return bytes;
}
