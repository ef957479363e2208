#include "gateway/worker/stats.h"

#include <stdatomic.h>

#include "cluster/feature.h"
#include "cluster/shard_walk.h"
#include "gateway/worker/latency.h"
#include "gateway/worker/route.h"
#include "gateway/worker/worker.h"

/* Both tables are indexed by table id modulo their size. A collision only
 * causes another fetch. */
#define ENTRIES 1024u
/* How long planning waits for the nodes. */
#define WAIT_US 250000u
/* A small table can grow tenfold through another gateway in little time, so the
 * lifetime of a count grows with the count. */
#define AGE_MIN_US     1000000u
#define AGE_MAX_US     60000000u
#define AGE_PER_ROW_US 100u
/* A count expires after this many writes plus a fraction of the count. */
#define WRITES_MIN     20u
#define WRITES_DIVISOR 4u
/* A second such limit. A few new rows of a large table matter to the ranges
 * beyond its histograms. */
#define LARGE_WRITES_MIN     500u
#define LARGE_WRITES_DIVISOR 32u
#define WRITES_EXPIRE        (UINT64_C(1) << 48)
#define WRITES_BULK          1000u
#define WRITES_REPORTED      32u /* to the watcher, at a time */
/* The estimate for a table that no node has reported on. */
#define ROWS_UNKNOWN 1000u

struct gw_write_counts {
	_Atomic uint64_t rows[ENTRIES];
	/* The session of the last bulk write; 0 if that was no load. */
	_Atomic uint64_t loader[ENTRIES];
};

struct entry {
	uint32_t table;
	uint32_t uncached; /* a percentage */
	uint64_t rows;
	uint64_t written; /* the write counter when the count was fetched */
	uint64_t fetched_us;
};

struct gw_stats {
	struct gw_write_counts *writes;
	struct entry entries[ENTRIES];
	void (*watcher)(void *arg, uint32_t table);
	void *watcher_arg;
	uint64_t unreported[ENTRIES];
};

/* A request for one member's count. */
struct request {
	uint32_t member;
	uint32_t slots; /* that the member has replicas of */
	struct gw_call call;
};

struct gw_write_counts *
gw_write_counts_new(struct arena *a)
{
	return NEW(a, struct gw_write_counts);
}

struct gw_stats *
gw_stats_new(struct arena *a)
{
	struct gw_stats *st = NEW(a, struct gw_stats);

	st->writes = gw_write_counts_new(a);
	return st;
}

void
gw_stats_share(struct gw_stats *st, struct gw_write_counts *shared)
{
	st->writes = shared;
}

void
gw_stats_wrote(struct gw_stats *st, uint32_t table, uint64_t n)
{
	atomic_fetch_add_explicit(
	    &st->writes->rows[table % ENTRIES], n, memory_order_relaxed);
	if (n % WRITES_EXPIRE >= WRITES_BULK)
		atomic_store_explicit(&st->writes->loader[table % ENTRIES], 0,
		    memory_order_relaxed);
	st->unreported[table % ENTRIES] += n % WRITES_EXPIRE;
	if (st->watcher && st->unreported[table % ENTRIES] >= WRITES_REPORTED) {
		st->unreported[table % ENTRIES] = 0;
		st->watcher(st->watcher_arg, table);
	}
}

static uint64_t
session_of(const struct gw_stmt *s)
{
	uint64_t id;

	memcpy(&id, s->ops->session, sizeof id);
	return id;
}

void
gw_stats_loaded(const struct gw_stmt *s, uint32_t table, uint64_t n)
{
	struct gw_stats *st = s->worker->stats;

	gw_stats_wrote(st, table, n);
	if (n >= WRITES_BULK)
		atomic_store_explicit(&st->writes->loader[table % ENTRIES],
		    session_of(s), memory_order_relaxed);
}

bool
gw_stats_has_other_loader(const struct gw_stmt *s, uint32_t table)
{
	uint64_t loader = atomic_load_explicit(
	    &s->worker->stats->writes->loader[table % ENTRIES],
	    memory_order_relaxed);

	return loader && loader != session_of(s);
}

uint64_t
gw_stats_written(const struct gw_stats *st, uint32_t table)
{
	return atomic_load_explicit(
		   &st->writes->rows[table % ENTRIES], memory_order_relaxed) %
	       WRITES_EXPIRE;
}

void
gw_stats_watch(
    struct gw_stats *st, void (*fn)(void *arg, uint32_t table), void *arg)
{
	st->watcher = fn;
	st->watcher_arg = arg;
}

void
gw_stats_expire(struct gw_stats *st, uint32_t table)
{
	gw_stats_wrote(st, table, WRITES_EXPIRE);
}

/* Lists the members that have replicas of a table's shards. */
static struct request *
list_members(struct arena *a, const struct cl_placement *p,
    const uint32_t *shares, uint32_t *n)
{
	struct request *list = NULL;
	uint32_t cap = 0;

	*n = 0;
	for (uint32_t slot = 0; slot < p->n_slots; slot++)
		for (unsigned i = 0; i < p->slots[slot].n; i++) {
			uint32_t member = p->slots[slot].members[i], at = 0;

			if (!shares[slot] ||
			    !cl_placement_counts(p, slot, member))
				continue;
			while (at < *n && list[at].member != member)
				at++;
			if (at == *n)
				list = arena_more(
				    a, list, (*n)++, &cap, sizeof *list);
			list[at].member = member;
			list[at].slots += shares[slot];
		}
	return list;
}

static bool
reply_rows(const struct request *r, uint64_t *rows)
{
	const struct cl_counts *in;

	if (r->call.state != GW_CALL_DONE || r->call.result != GW_OK ||
	    r->call.reply_kind != CL_MSG_COUNTS)
		return false;
	in = r->call.reply;
	*rows = in->n_tables ? in->tables[0].rows % WRITES_EXPIRE : 0;
	return true;
}

static bool
expects_reply(const struct request *list, uint32_t n)
{
	bool any = false, overdue = false;
	uint64_t rows;

	for (uint32_t i = 0; i < n; i++) {
		const struct gw_call *c = &list[i].call;

		if (c->state == GW_CALL_NEW || c->state == GW_CALL_DONE)
			any |= reply_rows(&list[i], &rows);
		else if (gw_call_is_overdue(c))
			overdue = true;
		else
			return true;
	}
	return overdue && !any;
}

/* Scales what the members that answer hold to the whole table. A follower
 * may be behind, so the result is at least the largest single count. */
static bool
fetch(struct gw_stmt *s, struct arena *a, const struct cl_table *t,
    struct entry *out)
{
	struct gw_worker *w = s->worker;
	const struct cl_catalog *now = gw_catalog_now(w->catalog);
	const struct cl_placement *p =
	    cl_catalog_placement(now, gw_route_placement(now, t));
	struct cl_counts_get msg = {.table = t->id,
	    .for_planner = gw_has_level(s, CL_FEATURE_SCAN_PRICES)};
	uint64_t deadline_us = world_mono_us(w->world) + WAIT_US;
	uint64_t sum = 0, most = 0, replicas = 0, uncached = 0, rows;
	uint32_t n = 0;
	struct cl_owners owners = cl_owners_of(now, p, t);
	const uint32_t *shares = cl_owners_by_group(a, owners);
	struct request *list = p ? list_members(a, p, shares, &n) : NULL;
	struct cond wake;

	cond_init(&wake, w->world);
	if (deadline_us > s->deadline_us)
		deadline_us = s->deadline_us;
	for (uint32_t i = 0; i < n; i++) {
		struct gw_peer *peer =
		    gw_peers_member(w->peers, now, list[i].member);

		list[i].call = (struct gw_call){.arena = a, .wake = &wake};
		if (peer && !gw_peer_lost(peer, CL_MSG_COUNTS_GET))
			gw_call_begin(
			    peer, &list[i].call, CL_MSG_COUNTS_GET, &msg);
	}
	while (expects_reply(list, n) &&
	       cond_wait(&wake, deadline_us) == WAKE_EVENT)
		continue;
	for (uint32_t i = 0; i < n; i++) {
		const struct cl_counts *in = list[i].call.reply;

		gw_call_time_out(&list[i].call);
		if (!reply_rows(&list[i], &rows))
			continue;
		sum += rows;
		replicas += list[i].slots;
		most = rows > most ? rows : most;
		/* Only the leaders see scans. */
		uncached = in->uncached > uncached ? in->uncached : uncached;
	}
	if (!replicas)
		return false;
	rows = (uint64_t)((double)sum * owners.n / (double)replicas);
	out->rows = rows > most ? rows : most;
	out->uncached = uncached < 100 ? (uint32_t)uncached : 100;
	return true;
}

static bool
is_fresh(const struct entry *e, uint64_t written, uint64_t now_us)
{
	uint64_t age_us = AGE_MIN_US + e->rows * AGE_PER_ROW_US;

	return written - e->written <= WRITES_MIN + e->rows / WRITES_DIVISOR &&
	       written - e->written <=
		   LARGE_WRITES_MIN + e->rows / LARGE_WRITES_DIVISOR &&
	       now_us - e->fetched_us <
		   (age_us < AGE_MAX_US ? age_us : AGE_MAX_US);
}

bool
gw_stats_is_outrun(const struct gw_stats *st, uint32_t table)
{
	const struct entry *e = &st->entries[table % ENTRIES];

	return (gw_stats_written(st, table) - e->written) % WRITES_EXPIRE >
	       WRITES_BULK + (e->table == table ? e->rows : 0);
}

uint64_t
gw_stats_rows(struct gw_stmt *s, const struct cl_table *t)
{
	struct gw_worker *w = s->worker;
	struct entry *e = &w->stats->entries[t->id % ENTRIES];
	uint64_t now_us = world_mono_us(w->world);
	uint64_t written = atomic_load_explicit(
	    &w->stats->writes->rows[t->id % ENTRIES], memory_order_relaxed);
	struct entry got;
	struct arena *a;

	if (e->table == t->id && is_fresh(e, written, now_us))
		return e->rows;
	/* Other sessions use the old count while this one waits, and after it
	 * has timed out. */
	got = e->table == t->id ? *e : (struct entry){.rows = ROWS_UNKNOWN};
	*e = (struct entry){t->id, got.uncached, got.rows, written, now_us};
	a = arena_new(w->world->arena, "row counts");
	if (fetch(s, a, t, &got) && e->table == t->id) {
		e->rows = got.rows;
		e->uncached = got.uncached;
	}
	arena_free(a);
	return got.rows;
}

uint32_t
gw_stats_uncached(const struct gw_stats *st, uint32_t table)
{
	const struct entry *e = &st->entries[table % ENTRIES];

	return e->table == table ? e->uncached : 0;
}
