/* A time-series table whose samples are overwritten by single inserts, bulk
 * inserts and transaction blocks, while nodes compact it and it moves. Each
 * write has its own value, so a read tells which write it has seen. */
#include <inttypes.h>

#include "regress/sim/scenarios.h"

#define SERIES     4u
#define TIMES      60u /* minutes; a window has 20 */
#define WRITES_MAX 8192u
#define NEVER      UINT64_MAX
#define EPOCH      "timestamptz '2000-01-01 00:00+00'"

/* It covers every `step`-th time of a range, in a range of series. */
struct write {
	uint32_t first_series, last_series, first, last, step;
	uint64_t begun_us;
	uint64_t done_us; /* when it was acknowledged or seen */
	bool refused;
};

struct model {
	struct write writes[WRITES_MAX]; /* by value, from 1 */
	uint32_t n;
};

static void
series_shape(struct fleet_conf *f)
{
	f->level = 0;
	if (f->sweep_interval_us % 3 == 0)
		f->page_bytes = 16;
}

static void
series_setup(struct client *c)
{
	struct sim_pg_result r;

	c->run->state = NEW(sim_arena(c->run->sim), struct model);
	client_insist(c, &r,
	    "CREATE TABLE IF NOT EXISTS m (s int, ts timestamptz, v int) "
	    "WITH (series_key = 's', chunk_interval = '20 minutes')");
}

/* ---- writes ---- */

static bool
covers(const struct write *w, uint32_t series, uint32_t time)
{
	return series >= w->first_series && series <= w->last_series &&
	       time >= w->first && time <= w->last &&
	       (time - w->first) % w->step == 0;
}

static struct write
draw_write(struct client *c)
{
	struct write w = {.first_series = (uint32_t)rng_below(&c->rng, SERIES),
	    .first = (uint32_t)rng_below(&c->rng, TIMES),
	    .step = 1 + (uint32_t)rng_below(&c->rng, 3),
	    .begun_us = run_now(c->run),
	    .done_us = NEVER};
	uint64_t kind = rng_below(&c->rng, 8);

	/* Some samples are overwritten so often that compaction meets that. */
	if (kind < 3)
		w.first = w.first % 2 * 25;
	w.last_series = kind < 4 ? w.first_series : SERIES - 1;
	w.last = kind < 6 ? w.first
			  : (uint32_t)rng_between(&c->rng, w.first, TIMES - 1);
	return w;
}

static void
write_samples(struct client *c)
{
	struct model *m = c->run->state;
	bool block = !rng_below(&c->rng, 4);
	struct sim_pg_result r;
	uint64_t started;
	struct write *w;

	if (m->n + 1 == WRITES_MAX)
		return;
	w = &m->writes[++m->n];
	*w = draw_write(c);
	if (!client_query(c, &r, &started,
		"%sINSERT INTO m SELECT s, " EPOCH
		" + t * interval '1 min', %u "
		"FROM generate_series(%u, %u) s, generate_series(%u, %u, %u) "
		"t%s",
		block ? "BEGIN; " : "", m->n, w->first_series, w->last_series,
		w->first, w->last, w->step, block ? "; COMMIT" : "")) {
		w->refused = true;
		return;
	}
	client_expect_fair(c, &r);
	if (r.status == SIM_PG_OK && w->done_us == NEVER)
		w->done_us = run_now(c->run);
	if (r.status != SIM_PG_OK && block)
		client_leave(c);
}

/* ---- reads ---- */

/* `value` is 0 if the read has not found the sample. */
static void
check_sample(struct client *c, uint32_t series, uint32_t time, uint64_t value,
    uint64_t begun_us)
{
	struct model *m = c->run->state;
	struct write *seen = &m->writes[value <= m->n ? value : 0];

	if (value &&
	    (value > m->n || seen->refused || !covers(seen, series, time))) {
		run_fail(c->run, "sample (%u, %u) was never %" PRIu64, series,
		    time, value);
		return;
	}
	for (uint32_t i = m->n; i > value; i--) {
		const struct write *w = &m->writes[i];

		if (w->done_us >= begun_us || !covers(w, series, time) ||
		    (value && w->begun_us <= seen->done_us))
			continue;
		run_fail(c->run,
		    "sample (%u, %u) is %" PRIu64 ", which write %u replaced",
		    series, time, value, i);
		return;
	}
	if (seen->done_us == NEVER)
		seen->done_us = run_now(c->run);
}

/* The rows are (series, minute, value), for the minutes from `first` on. */
static void
check_rows(struct client *c, const struct sim_pg_result *r, uint32_t first,
    uint64_t begun_us)
{
	uint64_t values[SERIES][TIMES] = {{0}}, s, t, v;

	for (uint32_t i = 0; i < r->n_rows; i++) {
		if (!str_number(sim_pg_value(r, i, 0), &s) || s >= SERIES ||
		    !str_number(sim_pg_value(r, i, 1), &t) || t >= TIMES ||
		    t < first || !str_number(sim_pg_value(r, i, 2), &v) || !v ||
		    values[s][t]) {
			run_fail(c->run, "row %u is wrong or a duplicate", i);
			return;
		}
		values[s][t] = v;
	}
	for (uint32_t i = 0; i < SERIES && !c->run->n_failures; i++)
		for (uint32_t k = first; k < TIMES; k++)
			check_sample(c, i, k, values[i][k], begun_us);
}

static const struct {
	const char *value, *tail;
} reads[] = {{"v", ""}, {"v", "ORDER BY s, ts"},
    {"v", "ORDER BY s DESC, ts DESC"}, {"v", "AND s IN (0, 1, 2, 3)"},
    {"sum(v)", "GROUP BY s, ts"}};
#define N_READS (sizeof reads / sizeof *reads)

static char *
read_sql(struct client *c, size_t how, uint32_t first)
{
	return arena_printf(c->arena,
	    "SELECT s, (extract(epoch FROM ts - " EPOCH ") / 60)::int, %s "
	    "FROM m WHERE ts >= timestamptz '2000-01-01 00:%02u+00' %s",
	    reads[how].value, first, reads[how].tail);
}

static void
read_samples(struct client *c)
{
	size_t how = rng_below(&c->rng, N_READS);
	uint32_t first =
	    rng_below(&c->rng, 2) ? 0 : (uint32_t)rng_below(&c->rng, TIMES);
	uint64_t begun_us = run_now(c->run), started;
	struct sim_pg_result r;

	if (!client_query(c, &r, &started, "%s", read_sql(c, how, first)))
		return;
	client_expect_fair(c, &r);
	if (r.status == SIM_PG_OK)
		check_rows(c, &r, first, begun_us);
}

static void
series_work(struct client *c)
{
	static const char *const what[] = {"CLUSTER", "TABLE m"};
	struct sim_pg_result r;
	uint64_t started;

	if (c->index == 6 && c->run->opts.seed % 2)
		move_somewhere(c, what, 2);
	else if (c->index == 1)
		read_samples(c);
	else if (c->index > 2)
		write_samples(c);
	else if (client_query(c, &r, &started, "VACUUM m"))
		client_expect_fair(c, &r);
}

/* The first sample expires while the cluster is idle. The second one keeps
 * their chunk from being deleted. */
static void
check_expiry(struct client *c)
{
	struct sim_pg_result r;

	if (!client_insist(c, &r,
		"CREATE TABLE IF NOT EXISTS e (s int, ts timestamptz) "
		"WITH (series_key = 's', retention = '9 days')") ||
	    !client_insist(c, &r,
		"INSERT INTO e VALUES (1, now() - 9d + 1s), (1, now() - 9d + "
		"1m)"))
		return;
	client_sleep(c, 4000000);
	if (client_insist(c, &r,
		"SELECT ts FROM e WHERE s = 1 AND ts < now() - 9d - 2s") &&
	    r.n_rows)
		run_fail(c->run, "an expired sample was returned");
}

static void
series_check(struct client *c)
{
	struct sim_pg_result r;

	if (!move_ends(c))
		return;
	for (size_t how = 0; how < N_READS; how++) {
		uint64_t begun_us = run_now(c->run);

		if (!client_insist(c, &r, "%s", read_sql(c, how, 0)))
			return;
		check_rows(c, &r, 0, begun_us);
		if (!client_insist(c, &r, "VACUUM m"))
			return;
	}
	check_expiry(c);
}

const struct scenario scenario_series = {
    .name = "series",
    .claim = "a sample has its last write's value, before and after compaction",
    .clients = 6,
    .faults_not = CHAOS_APART | CHAOS_DISK_LOSS,
    .think_us = 150000,
    .shape = series_shape,
    .setup = series_setup,
    .work = series_work,
    .check = series_check,
};

/* ---- conditional inserts ---- */

/* One client loads a series after the other in chunks, and the rest insert
 * samples of the same series if they are absent. In either order the chunk's
 * value remains. */
static void
absent_work(struct client *c)
{
	struct model *m = c->run->state;
	bool loads = c->index == 1, block = !loads && !rng_below(&c->rng, 3);
	uint32_t first = loads ? 0 : (uint32_t)rng_below(&c->rng, TIMES);
	uint32_t last = loads ? TIMES - 1 : first;
	struct sim_pg_result r;
	uint64_t started;

	if (!client_query(c, &r, &started,
		"%sINSERT INTO m SELECT s, " EPOCH
		" + t * interval '1 min', %d "
		"FROM generate_series(%u, %u) s, generate_series(%u, %u) t%s%s",
		block ? "BEGIN; " : "", loads, m->n,
		m->n + (uint32_t)rng_below(&c->rng, SERIES), first, last,
		loads ? "" : " ON CONFLICT DO NOTHING",
		block ? "; COMMIT" : ""))
		return;
	if (!client_went_well(c, &r) && block)
		client_leave(c);
	if (loads)
		m->n += SERIES;
}

static void
absent_check(struct client *c)
{
	struct sim_pg_result r;

	if (client_insist(
		c, &r, "SELECT s FROM m GROUP BY s HAVING min(v) < max(v)") &&
	    r.n_rows)
		run_fail(c->run, "a conditional insert replaced a sample");
}

const struct scenario scenario_absent = {
    .name = "absent",
    .claim = "a conditional insert replaces no sample of a concurrent load",
    .clients = 4,
    .faults_not = CHAOS_APART | CHAOS_DISK_LOSS,
    .think_us = 50000,
    .shape = series_shape,
    .setup = series_setup,
    .work = absent_work,
    .check = absent_check,
};
