#include "gateway/replication/lag.h"

#include "expr/scalar/lsn.h"
#include "gateway/replication/journal.h"
#include "gateway/replication/slot.h"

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

/* ---- copies of LSNs ---- */

/* Enough for every column of every slot, read several times. */
#define READINGS_MAX (32u * GW_SLOTS_MAX)

/* A transaction's latest readings, oldest first. */
struct gw_lsn_readings {
	int64_t transaction_us; /* its start */
	struct reading {
		uint64_t lsn;
		uint32_t database;
	} * items;
	uint32_t n, cap;
	bool has_warned; /* of a value that several databases have */
};

static void
note_reading(struct gw_session *s, const struct ex_env *env, uint32_t database,
    uint64_t lsn)
{
	struct gw_session_caches *caches = gw_session_caches(s);
	const struct reading reading = {lsn, database};
	struct gw_lsn_readings *r;
	uint32_t at = 0;

	if (!caches->lsns)
		caches->lsns = NEW(caches->arena, struct gw_lsn_readings);
	r = caches->lsns;
	if (r->transaction_us != env->now_us) {
		r->n = 0;
		r->has_warned = false;
	}
	r->transaction_us = env->now_us;
	while (at < r->n &&
	       (r->items[at].lsn != lsn || r->items[at].database != database))
		at++;
	if (at == READINGS_MAX)
		at = 0;
	if (at < r->n)
		memmove(r->items + at, r->items + at + 1,
		    (--r->n - at) * sizeof reading);
	r->items =
	    arena_more(caches->arena, r->items, r->n, &r->cap, sizeof reading);
	r->items[r->n++] = reading;
}

struct val
gw_lag_lsn(
    const struct ex_env *env, struct arena *a, uint32_t database, uint64_t lsn)
{
	note_reading(gw_session_of(env->arg), env, database, lsn);
	return ex_live_lsn(a, lsn, database);
}

/* Lists the databases of the slots that have shown the LSN. Returns false if
 * the transaction has not read it at all. */
static bool
find_readings(const struct gw_lsn_readings *r, uint64_t lsn,
    uint32_t databases[GW_SLOTS_MAX], uint32_t *n)
{
	bool found = false;

	*n = 0;
	for (uint32_t i = 0; i < r->n && *n < GW_SLOTS_MAX; i++) {
		if (r->items[i].lsn != lsn)
			continue;
		found = true;
		if (r->items[i].database)
			databases[(*n)++] = r->items[i].database;
	}
	return found;
}

/* A slot that is behind lags by at least 1, so no wait for it ends early. */
bool
gw_lag_between_copies(const struct ex_env *env, struct arena *a, uint64_t lower,
    uint64_t upper, uint64_t *bytes)
{
	struct gw_session *s = gw_session_of(env->arg);
	struct gw_lsn_readings *r = gw_session_caches(s)->lsns;
	uint32_t databases[GW_SLOTS_MAX], n;
	bool is_behind;

	if (!r || r->transaction_us != env->now_us ||
	    !find_readings(r, upper, databases, &n) ||
	    !find_readings(r, lower, databases, &n))
		return false;
	is_behind = n > 0;
	if (!is_behind)
		(void)find_readings(r, upper, databases, &n);
	*bytes = 0;
	for (uint32_t i = 0; i < n; i++)
		*bytes += gw_lag_between(env, a, databases[i], lower, upper);
	if (n > 1 && *bytes && !r->has_warned) {
		r->has_warned = true;
		gw_session_warn(s, a, ERRCODE_WARNING,
		    "slots of %u databases have this LSN, so the difference "
		    "counts the changes of all of them",
		    n);
	}
	if (is_behind && !*bytes)
		*bytes = 1;
	return n > 0;
}
