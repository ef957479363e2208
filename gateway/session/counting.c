#include "gateway/session/counting.h"

#include "gateway/session/login.h"
#include "gateway/session/services.h"
#include "gateway/session/session_int.h"
#include "gateway/stats/counters.h"
#include "gateway/worker/retry.h"
#include "sql/access/usage.h"

#define SINGLE_READS_MAX 8u /* then a snapshot fetches the whole database */
#define TEMP_SLACK       64u

struct counting {
	struct sql_usage usage;
	struct gw_session *session;
	enum cl_count_kind ending; /* CL_N_KINDS: a normal disconnect */
	bool rolled_back;          /* since the last ReadyForQuery */
	struct gw_tally_set temp;  /* the totals of temporary relations */
	size_t temp_kept;          /* their number after the last pruning */
	struct snapshot {
		struct gw_tally_set totals;
		uint32_t reads;
		bool warned, unknown;
	} snapshot;
};

static const struct cl_tally zeros;

static struct counting *
counting_of(const struct gw_session *s)
{
	return s->ops.usage ? CONTAINER(s->ops.usage, struct counting, usage)
			    : NULL;
}

static bool
is_temp(uint32_t id)
{
	return cl_id_is_temp(id & ~CL_TALLY_KEY);
}

/* ---- counting ---- */

static const struct cl_catalog *
catalog_of(struct sql_usage *u)
{
	return gw_session_catalog(
	    CONTAINER(u, struct counting, usage)->session);
}

static struct cl_tally *
shared(const struct gw_session *s, uint32_t id)
{
	return gw_counters_at(s->w->services->counters, id);
}

void
gw_counting_start(struct gw_session *s)
{
	struct counting *c = NEW(s->arena, struct counting);

	sql_usage_init(&c->usage, s->arena);
	c->usage.catalog = catalog_of;
	c->session = s;
	c->ending = s->login->http ? CL_N_KINDS : CL_N_ABANDONED;
	s->ops.usage = &c->usage;
	shared(s, s->database)->n[CL_N_SESSIONS]++;
}

void
gw_counting_time(
    struct gw_session *s, bool active, uint64_t from_us, uint64_t to_us)
{
	uint64_t us = to_us > from_us ? to_us - from_us : 0;
	uint64_t *n = s->ops.usage->database.n;

	counting_of(s)->rolled_back = false;
	n[CL_N_SESSION_US] += us;
	if (active || s->txn != GW_TXN_IDLE)
		n[active ? CL_N_ACTIVE_US : CL_N_IDLE_IN_TXN_US] += us;
}

void
gw_counting_prune(struct gw_session *s)
{
	struct counting *c = counting_of(s);
	struct gw_tally_set all = c->temp;

	if (!all.arena)
		return;
	c->temp = (struct gw_tally_set){0};
	gw_tally_set_move(
	    &c->temp, c->session->arena, all, gw_txn_catalog(c->session));
	c->temp_kept = c->temp.arena ? map_count(c->temp.map) : 0;
}

static void
pass_on(struct counting *c)
{
	struct gw_session *s = c->session;
	struct cl_tally *database = shared(s, s->database);
	const struct cl_tally *own = &c->usage.database;

	cl_tally_add(database, own);
	for (const struct sql_used *x = c->usage.used; x; x = x->next) {
		cl_tally_add(database, &x->tally);
		cl_tally_add(is_temp(x->oid)
				 ? gw_tally_set_at(&c->temp, s->arena, x->oid)
				 : shared(s, x->oid),
		    &x->tally);
	}
	if (own->n[CL_N_WRITES]) {
		struct cl_tally *writes = shared(s, CL_TALLY_WRITES);

		writes->n[CL_N_WRITES] += own->n[CL_N_WRITES];
		writes->n[CL_N_WRITTEN_BYTES] += own->n[CL_N_WRITTEN_BYTES];
	}
	sql_usage_clear(&c->usage);
}

void
gw_counting_transaction(struct gw_session *s, bool committed)
{
	struct counting *c = counting_of(s);

	if (!c)
		return;
	c->usage.database.n[committed ? CL_N_COMMITS : CL_N_ROLLBACKS]++;
	c->rolled_back = !committed;
	pass_on(c);
	if (c->temp.arena &&
	    map_count(c->temp.map) >= 2 * c->temp_kept + TEMP_SLACK)
		gw_counting_prune(s);
	gw_counting_forget(s);
}

void
gw_counting_error(struct gw_session *s, const struct err *e)
{
	struct counting *c = counting_of(s);

	if (!c)
		return;
	if (e->severity == ERR_FATAL)
		c->ending = err_is(e, ERRCODE_ADMIN_SHUTDOWN) ? CL_N_KILLED
							      : CL_N_FATAL;
	if (e->severity != ERR_ERROR)
		return;
	if (err_is(e, ERRCODE_DEADLOCK_DETECTED))
		shared(s, s->database)->n[CL_N_DEADLOCKS]++;
	/* The statement has failed before it began to run. */
	if (s->txn == GW_TXN_IDLE && !c->rolled_back)
		gw_counting_transaction(s, false);
}

void
gw_counting_goodbye(struct gw_session *s)
{
	counting_of(s)->ending = CL_N_KINDS;
}

void
gw_counting_end(struct gw_session *s)
{
	struct counting *c = counting_of(s);

	if (c->ending != CL_N_KINDS)
		c->usage.database.n[c->ending]++;
	c->usage.database.n[CL_N_ROLLBACKS] += s->txn != GW_TXN_IDLE;
	pass_on(c);
}

/* ---- reading ---- */

static const struct cl_tally *
find(const struct gw_tally_set *set, uint32_t id)
{
	return set->arena ? map_get(set->map, MAP_KEY(&id)) : NULL;
}

static void
warn_incomplete(struct gw_session *s, struct arena *a, const char *why)
{
	struct snapshot *snap = &counting_of(s)->snapshot;

	if (!snap->warned)
		gw_session_warn(s, a, ERRCODE_WARNING,
		    "cumulative statistics may be incomplete because %s", why);
	snap->warned = true;
}

static struct err *
flush_all(struct gw_session *s, struct arena *a)
{
	bool complete = gw_counters_flush_all(s->w, a, s->stmt->end_us);

	TRY(gw_stmt_breathe(s->stmt, a));
	if (!complete)
		warn_incomplete(s, a, "a gateway has not reported");
	return NULL;
}

static struct err *
run_at_majority(struct gw_session *s, struct arena *a,
    enum gw_tally_action action, struct map *tallies)
{
	uint64_t begun_us = world_mono_us(s->world);

	for (unsigned n = 1;
	     gw_tallies_run(s->w, action, tallies) != GW_REACHED_MAJORITY; n++)
		TRY(gw_retry_briefly(s->stmt, a, n, begun_us,
		    "Cumulative statistics need a majority of the nodes."));
	return NULL;
}

static struct err *
fetch(struct gw_session *s, struct arena *a, uint32_t id)
{
	struct snapshot *snap = &counting_of(s)->snapshot;
	enum gw_tally_reach reach;
	struct arena *scratch;
	struct map *wanted;
	struct str key;
	void *tally;

	if (!snap->reads)
		TRY(flush_all(s, a));
	scratch = arena_new(a, "counters");
	wanted = snap->reads++ == SINGLE_READS_MAX
		     ? gw_tallies_of(scratch, s->stmt->catalog, s->database)
		     : map_new(scratch);
	(void)gw_tally_at(scratch, wanted, id);
	reach = gw_tallies_run(s->w, GW_TALLY_READ, wanted);
	TRY(gw_stmt_breathe(s->stmt, a));
	snap->unknown = reach == GW_REACHED_NONE;
	if (reach != GW_REACHED_MAJORITY)
		warn_incomplete(s, a, "too few nodes have answered");
	for (size_t at = 0; reach && map_next(wanted, &at, &key, &tally);) {
		memcpy(&id, key.p, sizeof id);
		if (!find(&snap->totals, id))
			*gw_tally_set_at(&snap->totals, s->arena, id) =
			    *(struct cl_tally *)tally;
	}
	arena_free(scratch);
	return NULL;
}

struct err *
gw_counting_read(struct gw_session *s, struct arena *a, uint32_t id,
    const struct cl_tally **out)
{
	struct counting *c = counting_of(s);

	*out = find(is_temp(id) ? &c->temp : &c->snapshot.totals, id);
	if (!*out && is_temp(id))
		*out = &zeros;
	if (*out || c->snapshot.unknown || gw_level(s->w) < CL_FEATURE_COUNTERS)
		return NULL;
	TRY(fetch(s, a, id));
	*out = find(&c->snapshot.totals, id);
	return NULL;
}

void
gw_counting_forget(struct gw_session *s)
{
	struct snapshot *snap = &counting_of(s)->snapshot;

	arena_free(snap->totals.arena);
	*snap = (struct snapshot){0};
}

const struct cl_tally *
gw_counting_own(struct gw_session *s, uint32_t oid)
{
	const struct map *used = s->ops.usage->by_oid;
	const struct sql_used *x = used ? map_get(used, MAP_KEY(&oid)) : NULL;

	return x ? &x->tally : &zeros;
}

/* ---- resetting ---- */

/* The database's stats_reset moves first, so that no reset goes unnoticed. */
static struct err *
note_reset(struct gw_session *s, struct arena *a)
{
	struct map *one = map_new(a);
	struct cl_tally *database = gw_tally_at(a, one, s->database);

	TRY(run_at_majority(s, a, GW_TALLY_READ, one));
	database->n[CL_N_RESET_US] = gw_tally_time(s->w);
	return run_at_majority(s, a, GW_TALLY_READ, one);
}

struct err *
gw_counting_reset(struct gw_session *s, struct arena *a, uint32_t oid)
{
	struct counting *c = counting_of(s);
	struct map *tallies =
	    oid ? map_new(a) : gw_tallies_of(a, s->stmt->catalog, s->database);

	TRY(gw_need(s->w, a, GW_NEED_STATS_RESET));
	TRY(flush_all(s, a));
	TRY(note_reset(s, a));
	gw_counting_forget(s);
	if (!oid) {
		arena_free(c->temp.arena);
		c->temp = (struct gw_tally_set){0};
	} else if (is_temp(oid)) {
		*gw_tally_set_at(&c->temp, s->arena, oid) = zeros;
	} else {
		(void)gw_tally_at(a, tallies, oid);
	}
	return run_at_majority(s, a, GW_TALLY_RESET, tallies);
}
