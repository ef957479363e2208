/* A primary and a standby, both under faults, while an operator changes their
 * roles. Clients make transfers (accounts.h), insert marks, overwrite samples
 * of a time series, run migrations and move tables.
 *
 * Each read of the standby must equal the archive at the replay time, also by
 * index. A switchover loses no mark, and a failover only those that are newer
 * than its reported time. In the end both clusters are equal. */
#include <inttypes.h>

#include "base/order.h"
#include "cluster/key.h"
#include "cluster/msg.h"
#include "cluster/pending.h"
#include "expr/table.h"
#include "regress/sim/accounts.h"
#include "regress/sim/scenarios.h"
#include "regress/sim/site_operator.h"
#include "storage/raft/group.h"
#include "storage/rows/history.h"

#define SECOND       UINT64_C(1000000)
#define BEHIND_US    (3 * SECOND) /* the second site's clocks, in some runs */
#define RETENTION_US (300 * SECOND)
#define CATCH_UP_US  (100 * SECOND)
#define STALL_US     (12 * SECOND)
#define MAX_LAG      "4s"
#define SERIES       3u
#define MARKS_MAX    4096u
#define COLUMNS_MAX  5u

enum role { OPERATOR = 1, READER, MARKER, SAMPLER, MIGRATOR, TRANSFERRER };

/* A row of the table `marks`. Wall times. */
struct mark {
	struct site *site;
	uint64_t begun_us;
	uint64_t acked_us; /* 0: never */
	bool refused;
};

struct state {
	struct sites *sites;
	struct site_operator op;
	bool limits_lag;
	uint64_t margin_us;       /* between a timestamp and the true time */
	struct sim_host *stalled; /* an applier's gateway */
	uint64_t stall_until_us;
	uint32_t marks_id;
	struct mark marks[MARKS_MAX];
	uint32_t n_marks;
	uint32_t tables, dropped; /* d1, d2, ...: begun, and perhaps dropped */
	cl_stamp replayed;        /* the highest that a reader has seen */
	uint32_t comparisons;
};

static struct state *
state_of(struct run *r)
{
	return accounts_of(r)->scenario;
}

static bool
is_state(const struct sim_pg_result *r, const char *sqlstate)
{
	return strcmp(r->sqlstate, sqlstate) == 0;
}

static bool
attempt(struct client *c, struct sim_pg_result *r, const char *sql)
{
	uint64_t started;

	return client_query(c, r, &started, "%s", sql) &&
	       client_went_well(c, r);
}

/* ---- digests ---- */

/* A digest is the sum of a table's columns, each times its weight. */
static const char *const digested[] = {"a", "b", "last", "marks"};
#define DIGESTS (sizeof digested / sizeof *digested)
static const int64_t weights[COLUMNS_MAX] = {1, 101, 1009, 10007, 100003};

#define ACCOUNT_SUM "sum(k + 101 * account + 1009 * v + 10007 * u + 100003 * t)"
/* The digests, and then four numbers that must be 0: the total's error, two
 * differences between an index and its table, and the wrong samples. */
#define QUERY                                                                  \
	"SELECT (SELECT " ACCOUNT_SUM " FROM a), (SELECT " ACCOUNT_SUM         \
	" FROM b), (SELECT sum(s + 101 * v) FROM last), (SELECT "              \
	"coalesce(sum(k), 0) FROM marks), (SELECT sum(v - 1000) FROM a) + "    \
	"(SELECT sum(v - 1000) FROM b), (SELECT sum(t) FROM a WHERE v > "      \
	"-99999999) - (SELECT sum(t) FROM a), (SELECT sum(t) FROM b WHERE "    \
	"account = ANY (ARRAY(SELECT generate_series(0, 15)))) - (SELECT "     \
	"sum(t) FROM b), (SELECT count(*) FROM last FULL JOIN m USING (s) "    \
	"WHERE s < 100 AND last.v IS DISTINCT FROM coalesce(m.v, 0))"
#define ZEROS 4u

struct content {
	struct arena *arena;
	struct cl_object tables[DIGESTS];
	int64_t sums[DIGESTS];
	bool marks[MARKS_MAX];
};

static struct err *
take_object(struct content *x, struct str key, struct str value)
{
	struct cl_object o = {.id = 0};

	if (!cl_object_key_read(key, &o.kind, &o.id) || o.kind != CL_TABLE)
		return NULL;
	TRY(cl_object_row_read(x->arena, arena_str(x->arena, key),
	    arena_str(x->arena, value), &o));
	for (size_t i = 0; i < DIGESTS; i++)
		if (str_eq(o.u.table.name, str_c(digested[i])))
			x->tables[i] = o;
	return NULL;
}

static struct err *
take_row(struct content *x, struct str key, struct str value)
{
	struct val vals[COLUMNS_MAX] = {0};
	uint32_t id, ids[COLUMNS_MAX];
	uint16_t slot;
	struct str pk;

	ASSERT(cl_key_split(key, &id, &slot, &pk));
	if (id == CL_TABLE_OBJECTS)
		return take_object(x, key, value);
	for (size_t i = 0; i < DIGESTS; i++) {
		const struct cl_table *t = &x->tables[i].u.table;

		if (x->tables[i].id != id)
			continue;
		for (uint32_t k = 0; k < t->n_columns; k++)
			ids[k] = t->columns[k].id;
		TRY(ex_table_read(
		    x->arena, t, pk, value, ids, t->n_columns, vals));
		for (uint32_t k = 0; k < t->n_columns; k++)
			x->sums[i] += weights[k] * vals[k].u.i;
		if (i == DIGESTS - 1)
			x->marks[(uint64_t)vals[0].u.i % MARKS_MAX] = true;
	}
	return NULL;
}

static struct err *
read_cut(struct content *x, struct filestore *store, cl_stamp until)
{
	struct str key, value;
	struct cl_cut *cut;

	TRY(cl_cut_open(store, x->arena, until, &cut));
	for (;;) {
		TRY(cl_cut_next(cut, &key, &value));
		if (!key.len)
			return NULL;
		TRY(take_row(x, key, value));
	}
}

/* Returns NULL if the run has failed. */
static const struct content *
archive_at(struct client *c, cl_stamp stamp)
{
	struct content *x = NEW(c->arena, struct content);
	struct err *e;

	x->arena = c->arena;
	e = read_cut(x, state_of(c->run)->sites->archive, stamp);
	if (e)
		run_fail(c->run, "the archive cannot be read at %s: %s",
		    cl_backup_time(c->arena, stamp), e->message);
	return e ? NULL : x;
}

static void
check_zeros(struct client *c, const struct sim_pg_result *r)
{
	for (uint32_t i = DIGESTS; i < DIGESTS + ZEROS; i++)
		if (accounts_number(c, r, 0, i))
			run_fail(c->run, "a read is inconsistent in column %u",
			    i + 1);
}

static void
compare(struct client *c, const struct sim_pg_result *r, cl_stamp stamp)
{
	const struct content *x = archive_at(c, stamp);

	for (uint32_t i = 0; x && i < DIGESTS; i++)
		if (accounts_number(c, r, 0, i) != x->sums[i])
			run_fail(c->run,
			    "table %s differs from the archive at %s",
			    digested[i], cl_backup_time(c->arena, stamp));
	state_of(c->run)->comparisons++;
}

/* ---- reading the standby ---- */

/* Returns 0 if the site is no standby, or does not answer. */
static cl_stamp
replay_time(struct client *c)
{
	struct sim_pg_result r;
	uint64_t lsn;

	return attempt(c, &r, "SELECT pg_last_wal_replay_lsn() - '0/0'") &&
		       str_number(sim_pg_value(&r, 0, 0), &lsn)
		   ? lsn - 1
		   : 0;
}

/* A table that `last` names is whole, whatever migration it is in. */
static void
read_migrated(struct client *c)
{
	const struct state *s = state_of(c->run);
	struct sim_pg_result r;
	uint64_t started;
	int64_t n;

	if (!attempt(c, &r, "SELECT v FROM last WHERE s = 100") ||
	    !(n = accounts_number(c, &r, 0, 0)) ||
	    !client_query(c, &r, &started,
		"SELECT (SELECT sum(v) FROM d%" PRId64 " WHERE v > 0), (SELECT "
		"sum(k) FROM d%" PRId64 ")",
		n, n))
		return;
	/* A failover can take the table back. */
	if (is_state(&r, ERRCODE_UNDEFINED_TABLE) &&
	    (n <= s->dropped || s->op.fails_over))
		return;
	if (client_went_well(c, &r) && (accounts_number(c, &r, 0, 0) != 15 ||
					   accounts_number(c, &r, 0, 1) != 15))
		run_fail(c->run, "table d%" PRId64 " is not whole", n);
}

static void
read_standby(struct client *c)
{
	struct state *s = state_of(c->run);
	struct site *x = site_other(operator_primary(&s->op));
	uint32_t terms = s->op.n_terms;
	bool is_steady = !s->op.is_changing;
	cl_stamp known = s->replayed, before;
	struct sim_pg_result r;

	site_visit(c, x);
	before = replay_time(c);
	if (!attempt(c, &r, "SET enable_seqscan = off; " QUERY))
		return;
	check_zeros(c, &r);
	if (before && replay_time(c) == before && is_steady &&
	    !s->op.is_changing && s->op.n_terms == terms) {
		if (before < known)
			run_fail(c->run, "the replay time has fallen");
		s->replayed = before;
		compare(c, &r, cl_stamp_max(before, x->restored_at));
	}
	read_migrated(c);
}

/* ---- writing ---- */

#define MARK "INSERT INTO marks VALUES (#)"

/* Some writes go to the other site, which may not know its role yet. */
static struct site *
visit_for_write(struct client *c)
{
	struct site *x = operator_primary(&state_of(c->run)->op);

	if (!rng_below(&c->rng, 4))
		x = site_other(x);
	site_visit(c, x);
	return x;
}

static void
write_mark(struct client *c, const char *sql)
{
	struct state *s = state_of(c->run);
	struct mark *m = &s->marks[s->n_marks];
	struct sim_pg_result r;

	if (s->n_marks == MARKS_MAX)
		return;
	*m = (struct mark){
	    visit_for_write(c), .begun_us = sim_wall_us(c->run->sim)};
	if (attempt(c, &r, client_numbered(c, sql, s->n_marks++)))
		m->acked_us = sim_wall_us(c->run->sim);
	m->refused = r.status == SIM_PG_ERROR;
}

static void
write_sample(struct client *c)
{
	struct sim_pg_result r;

	(void)visit_for_write(c);
	(void)attempt(c, &r,
	    client_numbered(c,
		"WITH u AS (UPDATE last SET v = v + 1 WHERE s = # RETURNING s, "
		"v) INSERT INTO m SELECT s, '2000-01-01', v FROM u",
		(uint32_t)rng_below(&c->rng, SERIES)));
}

#define FILL "INSERT INTO d# (k, v) SELECT g, g FROM generate_series(1, 5) g"

/* A failover can undo any of these, and an earlier one may still be running. */
static void
change_schema(struct client *c, const char *sql, uint32_t n)
{
	struct sim_pg_result r;
	uint64_t started;

	site_visit(c, operator_primary(&state_of(c->run)->op));
	if (client_query(c, &r, &started, "%s", client_numbered(c, sql, n)) &&
	    !is_state(&r, ERRCODE_UNDEFINED_TABLE) &&
	    !is_state(&r, ERRCODE_OBJECT_IN_USE) &&
	    !is_state(&r, ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE))
		(void)client_went_well(c, &r);
	client_sleep(c, rng_exp(&c->rng, SECOND));
}

static void
move_table(struct client *c)
{
	const struct sites *s = state_of(c->run)->sites;
	uint32_t most = (uint32_t)u64_min(
	    s->site[0].fleet->conf.nodes, s->site[1].fleet->conf.nodes);

	change_schema(c,
	    rng_below(&c->rng, 2) ? "ALTER TABLE a SET (replication = #)"
				  : "ALTER TABLE b SET (replication = #)",
	    (uint32_t)rng_between(&c->rng, 1, most));
}

static void
migrate(struct client *c)
{
	static const char *const changes[] = {"CREATE INDEX ON d# (v)",
	    "CREATE UNIQUE INDEX CONCURRENTLY ON d# (v)",
	    "ALTER TABLE d# ADD w int DEFAULT 7; UPDATE d# SET w = k",
	    "ALTER TABLE d# ALTER v TYPE bigint", "TRUNCATE d#; " FILL};
	struct state *s = state_of(c->run);
	uint32_t n = ++s->tables;

	change_schema(c,
	    "CREATE TABLE d# (k int PRIMARY KEY, v int, id serial); " FILL
	    "; UPDATE last SET v = # WHERE s = 100",
	    n);
	for (size_t i = 0; i < sizeof changes / sizeof *changes; i++)
		if (rng_below(&c->rng, 2) && c->run->phase == RUN_WORK)
			change_schema(c, changes[i], n);
	if (n > 1)
		change_schema(c, "DROP TABLE d#", s->dropped = n - 1);
	if (!rng_below(&c->rng, 2))
		move_table(c);
	/* Most failovers should find the definitions unchanged. */
	if (s->op.fails_over)
		client_sleep(c, rng_below(&c->rng, 40 * SECOND));
}

static void
operate(struct client *c)
{
	struct state *s = state_of(c->run);

	client_sleep(c, rng_below(&c->rng, 12 * SECOND));
	if (!rng_below(&c->rng, 3))
		site_cut_store(&s->sites->site[rng_below(&c->rng, 2)],
		    rng_below(&c->rng, 2) ? OBJECT_LINK_HUNG
					  : OBJECT_LINK_REFUSED,
		    rng_exp(&c->rng, 2 * SECOND));
	if (c->run->phase == RUN_WORK)
		operator_change(c, &s->op);
}

static void
work(struct client *c)
{
	switch (c->index) {
	case OPERATOR:
		operate(c);
		break;
	case READER:
		read_standby(c);
		client_sleep(c, rng_exp(&c->rng, SECOND / 4));
		break;
	case MARKER:
		write_mark(c, MARK);
		break;
	case SAMPLER:
		write_sample(c);
		break;
	case MIGRATOR:
		migrate(c);
		break;
	default:
		(void)visit_for_write(c);
		accounts_write(c);
	}
}

/* ---- the end ---- */

/* Whether a failover that followed, or overlapped, may have dropped it. */
static bool
may_be_lost(const struct state *s, const struct mark *m)
{
	for (uint32_t i = 1; i < s->op.n_terms; i++) {
		const struct term *t = &s->op.terms[i];
		bool is_last = i + 1 == s->op.n_terms;

		if (t->kept_until_us && m->site != t->primary &&
		    m->acked_us + s->margin_us > t->kept_until_us &&
		    (s->limits_lag ? m->begun_us < t->begun_us
				   : is_last || m->begun_us < t[1].begun_us))
			return true;
	}
	return false;
}

static void
check_marks(struct client *c, cl_stamp stamp, uint64_t wall_us)
{
	const struct state *s = state_of(c->run);
	const struct content *x = archive_at(c, stamp);

	for (uint32_t i = 0; x && i < s->n_marks; i++) {
		const struct mark *m = &s->marks[i];

		if (x->marks[i] &&
		    (m->refused || m->begun_us > wall_us + 2 * s->margin_us))
			run_fail(c->run, "mark %u exists at %s", i,
			    cl_backup_time(c->arena, stamp));
		if (!x->marks[i] && m->acked_us &&
		    m->acked_us + s->margin_us < wall_us && !may_be_lost(s, m))
			run_fail(c->run, "mark %u is lost at %s", i,
			    cl_backup_time(c->arena, stamp));
	}
}

/* Returns 0 if the run has failed. */
static cl_stamp
await_replay(struct client *c)
{
	cl_stamp now = cl_stamp_of_us(
		     sim_wall_us(c->run->sim) + state_of(c->run)->margin_us),
		 at;
	uint64_t until = run_now(c->run) + CATCH_UP_US;

	while ((at = replay_time(c)) < now) {
		if (run_now(c->run) > until) {
			run_fail(c->run, "the standby does not catch up");
			return 0;
		}
		client_sleep(c, SECOND / 2);
	}
	return at;
}

/* A statement makes the primary undo the schema changes that a change of roles
 * has interrupted. The standby keeps their partial indexes until then. */
static void
await_no_pending(struct client *c, const struct site *primary)
{
	struct sim_pg_result r;

	site_visit(c, primary);
	while (client_insist(c, &r, "SELECT count(*) FROM last") &&
	       cl_pending_any(scenario_newest_catalog(primary->fleet)))
		client_sleep(c, SECOND);
}

static void
check(struct client *c)
{
	struct state *s = state_of(c->run);
	struct site *primary = operator_primary(&s->op);
	struct sim_pg_result r;
	cl_stamp end;

	await_no_pending(c, primary);
	site_visit(c, site_other(primary));
	if (!(end = await_replay(c)))
		return;
	for (uint32_t i = 0; i < 2; i++) {
		site_visit(c, &s->sites->site[i]);
		if (!client_insist(c, &r, "SET enable_seqscan = off; " QUERY))
			return;
		check_zeros(c, &r);
		compare(c, &r, end);
		read_migrated(c);
	}
	check_marks(c, end, cl_stamp_us(end));
	for (uint32_t i = 1; i < s->op.n_terms; i++) {
		uint64_t us =
		    s->op.terms[i].begun_us - rng_below(&c->rng, 3 * SECOND);

		if (us > accounts_of(c->run)->opened_us)
			check_marks(c, cl_stamp_of_us(us), us);
	}
	sim_trace(c->run->sim, "run", "%u terms, %u rejoins, %u comparisons",
	    s->op.n_terms, s->op.rejoins, s->comparisons);
	sites_stop(c, s->sites);
}

/* ---- the start ---- */

static void
setup(struct client *c)
{
	static const char *const statements[] = {
	    "CREATE TABLE IF NOT EXISTS marks (k int PRIMARY KEY)",
	    "CREATE TABLE IF NOT EXISTS last (s int PRIMARY KEY, v int)",
	    "INSERT INTO last VALUES (0, 0), (1, 0), (2, 0), (100, 0) ON "
	    "CONFLICT DO NOTHING",
	    "CREATE TABLE IF NOT EXISTS m (s int, ts timestamptz, v int) WITH "
	    "(series_key = 's')"};
	struct state *s = NEW(sim_arena(c->run->sim), struct state);
	struct sim_pg_result r;

	accounts_of(c->run)->scenario = s;
	s->margin_us = ACCOUNTS_MARGIN_US;
	accounts_setup(c);
	for (size_t i = 0; i < sizeof statements / sizeof *statements; i++)
		(void)client_insist(c, &r, "%s", statements[i]);
	s->sites = sites_start(c);
	accounts_of(c->run)->opened_us = sim_wall_us(c->run->sim);
	operator_init(&s->op, s->sites,
	    c->run->opts.scenario == &scenario_standby_failover);
	s->limits_lag = s->op.fails_over && rng_below(&c->rng, 2);
	if (s->limits_lag)
		(void)client_insist(c, &r,
		    "ALTER CLUSTER SET (archive_max_lag = '" MAX_LAG "')");
}

/* The history outlasts the faults, so the archive has no gap. */
static void
shape(struct fleet_conf *f)
{
	accounts_shape(f);
	f->history_retention_us = RETENTION_US;
}

#define STANDBY_SCENARIO                                                       \
	.clients = TRANSFERRER + 1,                                            \
                                                                               \
	.think_us = 200000, .holds_us = 15 * 60 * SECOND, .shape = shape,      \
	.check = check, .apart = true,                                         \
	.also_fair = ERRCODE_READ_ONLY_SQL_TRANSACTION

#define STANDBY_FAULTS                                                         \
	.faults = CHAOS_SKEW,                                                  \
	.faults_not = CHAOS_APART | CHAOS_DISK_LOSS | CHAOS_HOUR,              \
	.setup = setup, .work = work

const struct scenario scenario_standby = {
    .name = "standby",
    .claim = "a standby equals its primary, and switchovers lose nothing",
    STANDBY_SCENARIO,
    STANDBY_FAULTS,
};

const struct scenario scenario_standby_failover = {
    .name = "standby_failover",
    .claim = "a failover loses only what the archive lacks, and the old "
	     "primary rejoins",
    STANDBY_SCENARIO,
    STANDBY_FAULTS,
};

/* ---- standby_switches ----
 *
 * One switchover follows the other, amid commits over several groups and
 * stalled connections. Now and then an applier's commit is delayed past a
 * takeover. */

static bool
is_commit(struct run *r, struct str bytes)
{
	struct cl_frame frame;

	return !cl_frame_read(sim_arena(r->sim), bytes, &frame) &&
	       (frame.kind == CL_MSG_PROPOSE || frame.kind == CL_MSG_COMMIT);
}

/* Holds back an applier's next commit, and all that its gateway sends later. */
static bool
may_arrive(
    void *arg, struct sim_host *from, struct sim_host *to, struct str bytes)
{
	struct run *r = arg;
	struct state *s = state_of(r);
	const struct fleet *f = site_other(operator_primary(&s->op))->fleet;

	(void)to;
	if (sim_now(r->sim) >= s->stall_until_us)
		return true;
	for (uint32_t i = 0; i < f->conf.gateways && !s->stalled; i++)
		if (from == f->gateways[i].host && is_commit(r, bytes))
			s->stalled = from;
	return from != s->stalled;
}

/* No node may have a mark above the boundary of a demotion. */
static void
check_boundary_ev(
    void *arg, struct sim_host *from, struct sim_host *to, struct str bytes)
{
	struct run *r = arg;
	struct state *s = state_of(r);
	const struct site *x = operator_primary(&s->op);
	const struct cl_site *site = site_state(x);

	(void)from;
	(void)to;
	(void)bytes;
	if (!site || site->role != CL_SITE_DEMOTING || !site->boundary)
		return;
	for (uint32_t i = 0; i < x->fleet->conf.nodes && !r->n_failures; i++)
		if (x->fleet->nodes[i].ready &&
		    st_history_newest(x->fleet->nodes[i].node->history,
			s->marks_id) > (cl_stamp)site->boundary)
			run_fail(
			    r, "a commit is above the boundary of a demotion");
}

static void
switches_setup(struct client *c)
{
	struct sim_pg_result r;
	const struct fleet *f;
	struct state *s;

	setup(c);
	s = state_of(c->run);
	f = c->run->second;
	s->op.stalls = true;
	if (client_insist(c, &r, "SELECT 'marks'::regclass::oid"))
		s->marks_id = (uint32_t)accounts_number(c, &r, 0, 0);
	sim_net_tap(c->run->sim, check_boundary_ev, c->run);
	sim_net_gate(c->run->sim, may_arrive, c->run);
	if (rng_below(&c->rng, 2))
		return;
	s->margin_us += BEHIND_US;
	for (uint32_t i = 0; i < f->conf.nodes; i++)
		sim_clock_skew(f->nodes[i].host, -(int64_t)BEHIND_US);
}

static void
switches_work(struct client *c)
{
	struct state *s = state_of(c->run);

	if (c->index == READER) {
		read_standby(c);
	} else if (c->index != OPERATOR) {
		write_mark(
		    c, rng_below(&c->rng, 2) ? MARK
					     : MARK
			   "; UPDATE b SET t = t + 1 WHERE k = 16 + # % 4 * 2");
	} else if (rng_below(&c->rng, 6)) {
		operator_change(c, &s->op);
	} else {
		s->stalled = NULL;
		s->stall_until_us = sim_now(c->run->sim) + STALL_US;
		client_sleep(c, STALL_US + SECOND);
	}
}

const struct scenario scenario_standby_switches = {
    .name = "standby_switches",
    .claim =
	"a demotion leaves no commit out, and a late applier changes nothing",
    STANDBY_SCENARIO,
    .faults_not = CHAOS_ALL & ~CHAOS_LATENCY,
    .setup = switches_setup,
    .work = switches_work,
};
