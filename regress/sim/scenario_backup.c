/* Backups and the archive under faults, read with the restore's reader. Clients
 * make transfers (accounts.h), add and remove families of a parent and its
 * children, and create, fill and drop tables.  The first gateway runs an
 * archiver.
 *
 * Every backup, and every cut of the archive that is not refused, has the exact
 * totals, whole families, and what was acknowledged before it. */
#include <inttypes.h>

#include "base/filestore_conf.h"
#include "cluster/backup/reader.h"
#include "cluster/key.h"
#include "expr/table.h"
#include "gateway/backup/archiver.h"
#include "regress/lib/filestore_memory.h"
#include "regress/sim/accounts.h"
#include "regress/sim/backup_job.h"
#include "regress/sim/scenarios.h"
#include "storage/raft/group.h"
#include "storage/rows/history.h"

#define SECOND       1000000ull
#define MARGIN_US    ACCOUNTS_MARGIN_US
#define CATCH_UP_US  (120 * SECOND)
#define HOLD_US      (15 * 60 * SECOND) /* of an archiver */
#define RETENTION_US (300 * SECOND)
#define CUTS         24u
#define FAMILIES     8u
#define CHILDREN     3u
#define BRIEF_MAX    64u /* tables d0, d1, ... */
#define BRIEF_ROWS   5u
#define COLUMNS_MAX  5u
#define QUIET_TABLES 8u /* q0, q1, ... */
#define PAIRS_MAX    512u

/* A table that is dropped soon. Wall times; 0 = not yet. */
struct brief {
	uint64_t filled_us, dropping_us;
};

struct state {
	struct filestore *archive;
	struct gw_archiver_conf conf;
	struct gw_archiver *archiver; /* NULL while its gateway is down */
	struct brief briefs[BRIEF_MAX];
	uint32_t n_briefs;
	/* When the rows with that key in two quiet tables were acknowledged. */
	uint64_t pairs_us[PAIRS_MAX];
	uint32_t n_pairs;
	bool quiet;                /* the scenario has such tables */
	struct filestore *backups; /* has a folder for each */
	uint32_t n_backups;
	const char *last_backup; /* the path of the last whole one */
};

static struct state *
state_of(struct run *r)
{
	struct accounts *a = accounts_of(r);

	if (!a->scenario)
		a->scenario = NEW(sim_arena(r->sim), struct state);
	return a->scenario;
}

/* ---- reading a cut ---- */

struct content {
	struct run *run;
	struct arena *arena;
	const char *name;
	struct cl_object *tables;
	uint32_t n_tables, cap_tables;
	uint32_t found[ACCOUNTS];
	int64_t t[ACCOUNTS], v, u[2];
	uint32_t parents[FAMILIES], children[FAMILIES];
	uint32_t brief_rows[BRIEF_MAX];
	uint32_t pair_rows[PAIRS_MAX];
};

static struct err *
take_object(struct content *x, struct str key, struct str value)
{
	struct cl_object o = {.id = 0};
	enum cl_kind kind;
	uint32_t id;

	if (!cl_object_key_read(key, &kind, &id) || kind != CL_TABLE)
		return NULL;
	TRY(cl_object_row_read(x->arena, arena_str(x->arena, key),
	    arena_str(x->arena, value), &o));
	x->tables = arena_more(x->arena, x->tables, x->n_tables, &x->cap_tables,
	    sizeof *x->tables);
	x->tables[x->n_tables++] = o;
	return NULL;
}

/* All columns of these tables are integers. */
static void
take_values(struct content *x, const char *table, const struct val *vals)
{
	uint64_t i;

	if (strcmp(table, "a") == 0 || strcmp(table, "b") == 0) {
		i = (uint64_t)vals[1].u.i % ACCOUNTS;
		x->found[i]++;
		x->v += vals[2].u.i;
		x->u[i / ACCOUNTS_EACH] += vals[3].u.i;
		x->t[i] = vals[4].u.i;
	} else if (strcmp(table, "parent") == 0) {
		x->parents[(uint64_t)vals[0].u.i % FAMILIES]++;
	} else if (strcmp(table, "child") == 0) {
		x->children[(uint64_t)vals[1].u.i % FAMILIES]++;
	} else if (table[0] == 'd' && str_u64(str_c(table + 1), &i)) {
		x->brief_rows[i % BRIEF_MAX]++;
	} else if (table[0] == 'q') {
		x->pair_rows[(uint64_t)vals[0].u.i % PAIRS_MAX]++;
	}
}

static struct err *
take_row(struct content *x, struct str key, struct str value)
{
	struct val vals[COLUMNS_MAX] = {0};
	uint32_t id, ids[COLUMNS_MAX];
	uint16_t slot;
	struct str pk;

	if (!cl_key_split(key, &id, &slot, &pk))
		return ERR(x->arena, ERRCODE_DATA_CORRUPTED, "malformed key");
	if (id == CL_TABLE_OBJECTS)
		return take_object(x, key, value);
	for (uint32_t i = 0; i < x->n_tables; i++) {
		const struct cl_table *t = &x->tables[i].u.table;

		if (x->tables[i].id != id || t->n_columns > COLUMNS_MAX)
			continue;
		for (uint32_t k = 0; k < t->n_columns; k++)
			ids[k] = t->columns[k].id;
		TRY(ex_table_read(
		    x->arena, t, pk, value, ids, t->n_columns, vals));
		take_values(
		    x, arena_printf(x->arena, "%.*s", STR_FMT(t->name)), vals);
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

static void
check_accounts(const struct content *x, uint64_t acknowledged_us)
{
	const int64_t each = (int64_t)ACCOUNTS_EACH * ACCOUNTS_BALANCE;
	int64_t known[ACCOUNTS];

	for (uint32_t i = 0; i < ACCOUNTS; i++)
		if (x->found[i] != 1)
			run_fail(x->run, "%s has account %u %u times", x->name,
			    i, x->found[i]);
	if (x->v != 2 * each || x->u[0] != each || x->u[1] != each)
		run_fail(x->run,
		    "%s has the totals %" PRId64 ", %" PRId64 " and %" PRId64,
		    x->name, x->v, x->u[0], x->u[1]);
	accounts_known_at(x->run, acknowledged_us, known);
	for (uint32_t i = 0; i < ACCOUNTS; i++)
		if (x->t[i] < known[i])
			run_fail(x->run,
			    "%s lacks version %" PRId64 " of account %u",
			    x->name, known[i], i);
}

/* The cut is of some moment between the two wall times. */
static void
check_content(const struct content *x, uint64_t from_us, uint64_t to_us)
{
	const struct state *s = state_of(x->run);

	check_accounts(x, from_us);
	for (uint32_t i = 0; i < FAMILIES; i++)
		if (x->children[i] != CHILDREN * x->parents[i])
			run_fail(x->run,
			    "%s has %u parents and %u children of family %u",
			    x->name, x->parents[i], x->children[i], i);
	for (uint32_t i = 0; i < s->n_briefs; i++) {
		const struct brief *b = &s->briefs[i];
		bool expected = b->filled_us && b->filled_us < from_us &&
				(!b->dropping_us || b->dropping_us > to_us);

		if (x->brief_rows[i] != BRIEF_ROWS &&
		    (expected || x->brief_rows[i]))
			run_fail(x->run, "%s has %u rows of table d%u", x->name,
			    x->brief_rows[i], i);
	}
	for (uint32_t i = 0; i < s->n_pairs; i++)
		if (x->pair_rows[i] != 2 &&
		    (x->pair_rows[i] ||
			(s->pairs_us[i] && s->pairs_us[i] < from_us)))
			run_fail(x->run, "%s has %u rows of pair %u", x->name,
			    x->pair_rows[i], i);
}

static void
check_cut(struct client *c, const char *name, struct filestore *store,
    cl_stamp until, uint64_t from_us, uint64_t to_us)
{
	struct content x = {
	    .run = c->run, .arena = arena_new(c->arena, "cut"), .name = name};
	struct err *e = read_cut(&x, store, until);

	if (e)
		run_fail(c->run, "%s cannot be read: %s", name, e->message);
	else
		check_content(&x, from_us, to_us);
	arena_free(x.arena);
}

/* ---- backups ---- */

/* Takes a backup at a random gateway and checks it. Two of three are
 * incremental. Returns whether the gateway reported success. */
static bool
back_up(struct client *c)
{
	struct sim *sim = c->run->sim;
	struct state *s = state_of(c->run);
	uint64_t began = sim_wall_us(sim);
	struct cl_backup_report report;
	struct filestore *store;
	struct backup_job *j;

	if (s->n_backups++ % 3 == 0 || c->run->fleet->conf.level)
		s->last_backup = NULL;
	ASSERT(!filestore_sub(s->backups, sim_arena(sim),
	    arena_printf(c->arena, "%u", s->n_backups), true, &store));
	j = backup_job_start_to(c,
	    (uint32_t)rng_below(&c->rng, c->run->fleet->conf.gateways), store);
	if (!j)
		return false;
	j->parent = s->last_backup;
	j->file_bytes = 1u << s->n_backups % 4 * 5;
	(void)backup_job_join(c, j);
	client_expect_fair(c, &j->result);
	if (j->succeeded)
		s->last_backup = filestore_path(store);
	/* What a failed backup leaves behind is refused, or it is exact. */
	if (j->succeeded || !cl_backup_verify(j->store, c->arena, &report))
		check_cut(c, "a backup", j->store, CL_CUT_LATEST, began,
		    sim_wall_us(sim) + MARGIN_US);
	return j->succeeded;
}

/* ---- the archive ---- */

static void
started_ev(void *arg, struct fleet_gateway *g)
{
	struct state *s = arg;

	if (g->index == 0)
		s->archiver =
		    gw_archiver_start(g->worker, s->archive, &s->conf);
}

static void
ended_ev(void *arg, struct fleet_gateway *g)
{
	struct state *s = arg;

	if (g->index != 0)
		return;
	s->archiver = NULL;
	filestore_memory_crash(s->archive);
}

static bool
archive_reaches(struct client *c, uint64_t wall_us)
{
	const struct state *s = state_of(c->run);
	uint64_t until = run_now(c->run) + CATCH_UP_US;

	while (!s->archiver ||
	       gw_archiver_until(s->archiver) < cl_stamp_of_us(wall_us)) {
		if (run_now(c->run) > until) {
			run_fail(c->run, "the archive does not catch up");
			return false;
		}
		client_sleep(c, SECOND / 5);
	}
	return true;
}

static void
check_time(struct client *c, cl_stamp stamp)
{
	uint64_t us = cl_stamp_us(stamp);

	check_cut(c,
	    arena_printf(c->arena, "the archive at %s (stamp %" PRIu64 ")",
		cl_backup_time(c->arena, stamp), stamp),
	    state_of(c->run)->archive, stamp, us - MARGIN_US, us + MARGIN_US);
}

static bool
is_restorable(const struct cl_backup_report *r, cl_stamp stamp)
{
	for (size_t i = 0; i < r->n_periods; i++)
		if (r->periods[i].from <= stamp && stamp <= r->periods[i].to)
			return true;
	return false;
}

static void
check_any_time(
    struct client *c, const struct cl_backup_report *report, uint64_t wall_us)
{
	cl_stamp stamp = cl_stamp_of_us(wall_us);
	struct cl_cut *cut;
	struct err *e;

	if (is_restorable(report, stamp)) {
		check_time(c, stamp);
		return;
	}
	e = cl_cut_open(state_of(c->run)->archive, c->arena, stamp, &cut);
	if (!e || strcmp(e->sqlstate, ERRCODE_INVALID_PARAMETER_VALUE) != 0)
		run_fail(c->run, "a time in a gap is not refused as such");
}

/* With a short retention the archive depends on its hold, which is lost if the
 * nodes restart while its gateway is down. */
static void
check_no_gap(struct client *c, const struct cl_backup_report *r)
{
	if (r->n_periods > 1 && accounts_history_is_reliable(c->run) &&
	    c->run->fleet->conf.history_retention_us == RETENTION_US)
		run_fail(c->run, "the archive has a gap from %s to %s",
		    cl_backup_time(c->arena, r->periods[0].to),
		    cl_backup_time(c->arena, r->periods[1].from));
}

/* Cuts fall next to acknowledged commits, before each DROP TABLE, and on the
 * ends of the restorable periods. */
static void
check_archive(struct client *c)
{
	const struct accounts *a = accounts_of(c->run);
	const struct state *s = state_of(c->run);
	struct cl_backup_report report;
	struct err *e = cl_backup_verify(s->archive, c->arena, &report);

	if (e) {
		run_fail(c->run, "the archive is damaged: %s", e->message);
		return;
	}
	sim_trace(c->run->sim, "run", "archive: %u bases, %zu periods",
	    report.bases, report.n_periods);
	check_no_gap(c, &report);
	for (size_t i = 0; i < report.n_periods; i++) {
		check_time(c, report.periods[i].from);
		check_time(c, report.periods[i].to);
	}
	for (uint32_t i = 0; i < CUTS && a->n_versions; i++)
		check_any_time(c, &report,
		    a->versions[rng_below(&c->rng, a->n_versions)].wall_us -
			rng_below(&c->rng, 5000));
	for (uint32_t i = 0; i < s->n_briefs; i++)
		if (s->briefs[i].filled_us && s->briefs[i].dropping_us)
			check_any_time(c, &report,
			    s->briefs[i].dropping_us - MARGIN_US - 1000);
}

/* ---- the work ---- */

static void
end_simulated_store_ev(void *arg)
{
	(void)arg;
	filestore_simulate(NULL);
}

static void
setup(struct client *c)
{
	struct fleet *f = c->run->fleet;
	struct state *s = state_of(c->run);
	struct sim_pg_result r;

	accounts_setup(c);
	if (!client_insist(c, &r,
		"CREATE TABLE IF NOT EXISTS parent (id int PRIMARY KEY)") ||
	    !client_insist(c, &r,
		"CREATE TABLE IF NOT EXISTS child (id int PRIMARY KEY, "
		"parent int REFERENCES parent ON DELETE CASCADE)"))
		return;
	/* The nodes can write the backups, but cannot see the archive. */
	s->backups = filestore_memory(sim_arena(c->run->sim), "/backups");
	s->archive = filestore_memory(sim_arena(c->run->sim), "/archive");
	filestore_simulate(s->backups);
	arena_cleanup(sim_arena(c->run->sim), end_simulated_store_ev, NULL);
	s->conf.file_bytes = 1;
	s->conf.interval_us = SECOND / 2 + rng_exp(&c->rng, 2 * SECOND);
	s->conf.chain_bytes = 1024u << rng_below(&c->rng, 10);
	s->conf.pack_window = 2;
	if (s->quiet) {
		/* A new base would bring back what a segment has missed. */
		s->conf.interval_us /= 10;
		s->conf.chain_bytes = UINT64_MAX;
	}
	f->gateway_started = started_ev;
	f->gateway_ended = ended_ev;
	f->gateway_arg = s;
	fleet_crash_gateway(&f->gateways[0], false, 0);
	(void)archive_reaches(c, sim_wall_us(c->run->sim) + MARGIN_US);
}

/* Runs a statement that may collide with another client's, or with its own
 * earlier attempt. */
static bool
attempt(struct client *c, const char *sql)
{
	struct sim_pg_result r;
	uint64_t started;

	return client_query(c, &r, &started, "%s", sql) &&
	       strncmp(r.sqlstate, "23", 2) != 0 && client_went_well(c, &r);
}

static void
change_family(struct client *c)
{
	unsigned id = (unsigned)rng_below(&c->rng, FAMILIES);

	if (rng_below(&c->rng, 2))
		(void)attempt(c, arena_printf(c->arena,
				     "DELETE FROM parent WHERE id = %u", id));
	else
		(void)attempt(
		    c, arena_printf(c->arena,
			   "INSERT INTO parent VALUES (%u); INSERT INTO child "
			   "SELECT %u + g, %u FROM generate_series(1, %u) g",
			   id, id * CHILDREN, id, CHILDREN));
}

static void
use_brief_table(struct client *c)
{
	struct state *s = state_of(c->run);
	unsigned i = s->n_briefs;
	struct brief *b;

	if (i == BRIEF_MAX)
		return;
	b = &s->briefs[s->n_briefs++];
	if (attempt(c, arena_printf(c->arena,
			   "CREATE TABLE d%u (k int PRIMARY KEY)", i)) &&
	    attempt(c, arena_printf(c->arena,
			   "INSERT INTO d%u SELECT generate_series(1, %u)", i,
			   BRIEF_ROWS)))
		b->filled_us = sim_wall_us(c->run->sim);
	client_sleep(c, rng_exp(&c->rng, 3 * SECOND));
	b->dropping_us = sim_wall_us(c->run->sim);
	(void)attempt(c, arena_printf(c->arena, "DROP TABLE IF EXISTS d%u", i));
}

static void
work(struct client *c)
{
	switch (c->index) {
	case 1:
		(void)back_up(c);
		client_sleep(c, rng_exp(&c->rng, 3 * SECOND));
		break;
	case 2:
		use_brief_table(c);
		break;
	case 3:
		change_family(c);
		break;
	default:
		accounts_write(c);
	}
}

/* Whatever the faults have caused, a time after them can be restored. */
static void
check_quiet_time(struct client *c)
{
	uint64_t at;

	/* At older levels, any burst of writes may cause a resync and a gap. */
	if (c->run->fleet->conf.level)
		return;
	/* A move to a node that has lost its disk never ends. */
	if ((!chaos_count(c->run->chaos, CHAOS_K_DISK_LOSS) && !move_ends(c)) ||
	    !archive_reaches(c, sim_wall_us(c->run->sim) + MARGIN_US))
		return;
	/* A base that has just ended a gap may be stamped ahead of real time.
	 */
	client_sleep(c, MARGIN_US);
	for (int i = 0; i < 5; i++)
		accounts_write(c);
	at = sim_wall_us(c->run->sim);
	for (int i = 0; i < 5; i++)
		accounts_write(c);
	if (archive_reaches(c, at + MARGIN_US))
		check_time(c, cl_stamp_of_us(at));
}

static void
check(struct client *c)
{
	unsigned attempts = 0;

	while (!back_up(c)) {
		if (++attempts == 5) {
			run_fail(
			    c->run, "without faults, backups keep failing");
			return;
		}
		client_sleep(c, 10 * SECOND);
	}
	check_quiet_time(c);
	(void)archive_reaches(c, sim_wall_us(c->run->sim));
	check_archive(c);
}

static void
shape(struct fleet_conf *f)
{
	accounts_shape(f);
	if (f->history_grace_us % 4)
		f->history_retention_us = RETENTION_US;
	else if (f->history_grace_us % 3 && !f->ordered && !f->entry_tables)
		f->level = CL_LEVEL_8; /* moves leave the history behind */
}

#define BACKUP_SCENARIO                                                        \
	.faults = CHAOS_SKEW, .think_us = 80000, .holds_us = HOLD_US,          \
	.shape = shape, .setup = setup, .check = check

const struct scenario scenario_backup = {
    .name = "backup",
    .claim = "every backup and every cut of the archive is exact",
    .clients = 5,
    .faults_not = CHAOS_JUMP | CHAOS_WILD_DRIFT,
    BACKUP_SCENARIO,
    .work = work,
};

static void
move_work(struct client *c)
{
	static const char *const what[] = {
	    "CLUSTER", "TABLE a", "TABLE b", "TABLE child"};
	static const char *const tables[] = {"a", "b", "parent"};

	if (c->index != 6)
		work(c);
	else if (rng_below(&c->rng, 3))
		move_somewhere(c, what, 4);
	else
		leave_and_return(c, tables, 3);
}

const struct scenario scenario_backup_move = {
    .name = "backup_move",
    .claim = "backups and the archive are exact while tables move",
    .clients = 6,
    .faults_not = CHAOS_APART | CHAOS_DISK_LOSS,
    BACKUP_SCENARIO,
    .work = move_work,
};

static void
shape_merging(struct fleet_conf *f)
{
	shape(f);
	merge_shape(f);
}

static void
setup_merging(struct client *c)
{
	setup(c);
	merge_setup(c);
}

static void
work_merging(struct client *c)
{
	if (c->index == 6)
		grow_and_shrink(c);
	else
		work(c);
}

const struct scenario scenario_backup_merge = {
    .name = "backup_merge",
    .claim = "backups and the archive are exact while groups split and merge",
    .clients = 6,
    .faults = CHAOS_SKEW,
    .faults_not = CHAOS_APART | CHAOS_DISK_LOSS,
    .think_us = 80000,
    .holds_us = HOLD_US,
    .shape = shape_merging,
    .setup = setup_merging,
    .work = work_merging,
    .check = check,
};

/* ---- tables that seldom change ---- */

/* Each segment scans the busy tables anyway. Only a table with a single write
 * shows whether the archiver learns of every change. */
static void
setup_quiet(struct client *c)
{
	struct fleet *f = c->run->fleet;
	struct sim_pg_result r;

	state_of(c->run)->quiet = true;
	for (uint32_t i = 0; i < QUIET_TABLES; i++) {
		const char *option =
		    i % 2   ? arena_printf(c->arena, "replication = %u",
				  f->conf.replication)
		    : i % 4 ? "sharding = 'hash'"
			    : "fillfactor = 100";

		if (!client_insist(c, &r,
			"CREATE TABLE IF NOT EXISTS q%u (k int PRIMARY KEY) "
			"WITH (%s)",
			i, option))
			return;
	}
	setup(c);
	if (f->conf.merge_after_us)
		merge_setup(c);
}

/* The archiver asks only leaders, and seldom one that has just installed a Raft
 * snapshot. So this compares every node's record with its history. */
static void
check_record(struct client *c, struct st_node *n)
{
	const struct cl_object *o;

	for (size_t at = 0; (o = cl_each(n->catalog.snap, CL_TABLE, &at));) {
		cl_stamp newest = st_history_newest(n->history, o->id);
		struct st_id_set set = {.arena = c->arena};
		bool noted = false;

		if (!newest || !st_changed_since(n->changed, newest - 1, &set))
			continue;
		/* Several ids may share that figure. */
		for (uint32_t i = 0; i < set.n; i++)
			noted |=
			    st_history_newest(n->history, set.ids[i]) == newest;
		if (!noted)
			run_fail(c->run, "node %u has not noted a write of %u",
			    n->id.member, o->id);
	}
}

static void
write_pair(struct client *c)
{
	struct state *s = state_of(c->run);
	unsigned first = (unsigned)rng_below(&c->rng, QUIET_TABLES);
	unsigned step = 1 + (unsigned)rng_below(&c->rng, QUIET_TABLES - 1);
	unsigned k = s->n_pairs;

	if (k == PAIRS_MAX)
		return;
	s->n_pairs++;
	if (attempt(c, arena_printf(c->arena,
			   "INSERT INTO q%u VALUES (%u); INSERT INTO q%u "
			   "VALUES (%u)",
			   first, k, (first + step) % QUIET_TABLES, k)))
		s->pairs_us[k] = sim_wall_us(c->run->sim);
	client_sleep(c, rng_exp(&c->rng, SECOND / 2));
}

static void
raise_level(struct client *c)
{
	struct fleet *f = c->run->fleet;
	struct sim_pg_result r;
	uint64_t started;

	client_sleep(c, rng_exp(&c->rng, 5 * SECOND));
	for (uint32_t i = 0; !f->upgraded && i < f->conf.nodes; i++)
		fleet_crash_node(&f->nodes[i], false, SECOND / 10);
	f->upgraded = true;
	(void)client_query(c, &r, &started,
	    "ALTER CLUSTER SET FEATURE LEVEL %d", CL_FEATURE_LEVEL);
}

static void
work_quietly(struct client *c)
{
	static const char *const what[] = {"CLUSTER", "TABLE q1", "TABLE q2"};
	static const char *const tables[] = {"q0", "q2", "q4"};
	const struct fleet_conf *f = &c->run->fleet->conf;
	const struct fleet_node *n =
	    &c->run->fleet->nodes[rng_below(&c->rng, f->nodes)];

	if (n->ready && n->node)
		check_record(c, n->node);
	if (c->index == 1)
		use_brief_table(c);
	else if (c->index != 2)
		write_pair(c);
	else if (f->level)
		raise_level(c);
	else if (f->merge_after_us)
		grow_and_shrink(c);
	else if (rng_below(&c->rng, 2))
		move_somewhere(c, what, 3);
	else
		leave_and_return(c, tables, 3);
}

static void
shape_quiet(struct fleet_conf *f)
{
	accounts_shape(f);
	f->history_retention_us = RETENTION_US;
	if (f->history_grace_us % 4 == 0)
		merge_shape(f);
	else if (f->history_grace_us % 4 == 1)
		f->level = CL_LEVEL_10;
}

const struct scenario scenario_quiet_tables = {
    .name = "quiet_tables",
    .claim = "the archive misses no change of a table that seldom changes",
    .clients = 4,
    .faults = CHAOS_SKEW,
    .faults_not = CHAOS_APART | CHAOS_DISK_LOSS,
    .think_us = 80000,
    .holds_us = HOLD_US,
    .shape = shape_quiet,
    .setup = setup_quiet,
    .work = work_quietly,
    .check = check,
};
