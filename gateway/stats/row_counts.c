#include "gateway/stats/row_counts.h"

#include "gateway/kv/first_row.h"
#include "gateway/session/activity.h"
#include "gateway/session/context.h"

#define SINGLES_MAX        8u
#define TABLES_PER_REQUEST 256u /* their counts cost about one request */
#define AWAITED_MAX        8u
#define AWAIT_US           2000000u /* for all tables of a statement */

struct gw_counts_cache {
	struct arena *arena;
	uint64_t statement;
	uint64_t until_us;
	struct map *counts; /* by id; NULL: to be fetched */
	bool complete;      /* `counts` has all tables */
	uint32_t singles;   /* requests for one table */
	uint32_t awaited[AWAITED_MAX], n_awaited;
};

void
gw_counts_forget(struct gw_counts_cache **cache)
{
	if (*cache)
		arena_free((*cache)->arena);
	*cache = NULL;
}

static struct gw_counts_cache *
cache_of(struct gw_session *s)
{
	struct gw_counts_cache **cache = gw_activity_counts(s);
	struct arena *a;

	if (*cache && (*cache)->statement == gw_session_info(s).statements_run)
		return *cache;
	gw_counts_forget(cache);
	a = arena_new(gw_session_caches(s)->arena, "row counts");
	*cache = NEW(a, struct gw_counts_cache);
	(*cache)->arena = a;
	(*cache)->statement = gw_session_info(s).statements_run;
	(*cache)->until_us =
	    world_mono_us(gw_session_worker(s)->world) + AWAIT_US;
	return *cache;
}

/* The first tables are fetched one by one, so that a question about one table
 * does not pay for all. */
static void
fetch(struct gw_counts_cache *c, struct gw_stmt *stmt, uint32_t id)
{
	struct gw_table_count *counts,
	    *none = NEW(c->arena, struct gw_table_count);
	uint32_t n, missing = 0;

	c->complete = c->singles == SINGLES_MAX ||
		      c->singles > cl_kind_count(stmt->catalog, CL_TABLE) /
				       TABLES_PER_REQUEST;
	c->singles += !c->complete;
	none->table = id;
	map_put(c->counts, MAP_KEY(&id), none);
	/* It fails only for a cancel, which ends the statement. */
	if (gw_counts_for(
		stmt, c->arena, c->complete ? 0 : id, &counts, &n, &missing))
		n = 0;
	/* Each further request would wait for the unreachable node again. */
	if (missing)
		c->singles = SINGLES_MAX;
	for (uint32_t i = 0; i < n; i++)
		map_put(c->counts, MAP_KEY(&counts[i].table), &counts[i]);
}

struct gw_table_count
gw_counts_of(struct gw_session *s, uint32_t id)
{
	struct gw_counts_cache *c = cache_of(s);
	const struct gw_table_count *found;

	if (!c->counts) {
		c->counts = map_new(c->arena);
		c->complete = false;
	}
	if (!c->complete && !map_get(c->counts, MAP_KEY(&id)))
		fetch(c, gw_session_stmt(s), id);
	found = map_get(c->counts, MAP_KEY(&id));
	return found ? *found : (struct gw_table_count){.table = id};
}

/* With CONSISTENCY ALL, the scan also waits for all replicas. */
void
gw_counts_await(struct gw_session *s, const struct cl_table *t)
{
	struct gw_counts_cache *c = cache_of(s);
	struct gw_stmt stmt;

	if (!t || cl_id_is_temp(t->id) || c->n_awaited == AWAITED_MAX ||
	    world_mono_us(gw_session_worker(s)->world) >= c->until_us)
		return;
	for (uint32_t i = 0; i < c->n_awaited; i++)
		if (c->awaited[i] == t->id)
			return;
	c->awaited[c->n_awaited++] = t->id;
	c->counts = NULL;
	stmt = *gw_session_stmt(s);
	stmt.consistency = CL_ALL;
	if (c->until_us < stmt.end_us)
		gw_stmt_end_by(&stmt, c->until_us);
	/* After an error the counts are merely older. */
	if (gw_scan_first_row(stmt, t) == GW_ROW_UNKNOWN)
		c->until_us = 0;
}
