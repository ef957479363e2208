#include "gateway/system/skaidb/facts.h"

#include "cluster/report_limits.h"
#include "expr/func.h"
#include "gateway/system/skaidb/virtual.h"
#include "gateway/t/bench_world.h"
#include "gateway/task/task.h"
#include "regress/lib/cu.h"
#include "sql/sql.h"

static void
all_members_tell_body(struct bench *b)
{
	struct gw_member_info *infos;
	struct cl_member_seen seen;
	uint32_t n;

	gw_facts_infos(
	    b->worker, b->arena, gw_facts_deadline(&b->stmt), &infos, &n);
	MUST(n == 3);
	for (uint32_t i = 0; i < n; i++) {
		CHECK(infos[i].member == i + 1);
		MUST(infos[i].info != NULL);
		CHECK(infos[i].info->leading == i + 1);
	}
	/* The farthest behind that anybody knows it to be. */
	gw_facts_seen(infos, n, 2, &seen);
	CHECK(seen.lag == 302 && seen.lag_us == 2000000);
	CHECK(seen.follows == 2 && seen.heard_us == 0);
}

static void
all_members_tell_what_they_know(void)
{
	bench_copies(3, 3, NULL, all_members_tell_body);
}

static void
deaf_member_body(struct bench *b)
{
	struct gw_member_info *infos;
	struct cl_member_seen seen;
	uint64_t until = world_mono_us(b->world) + 3000000;
	uint32_t n;

	b->store.nodes[2]->deaf = true;
	gw_facts_infos(
	    b->worker, b->arena, gw_facts_deadline(&b->stmt), &infos, &n);
	CHECK(world_mono_us(b->world) < until);
	MUST(n == 3);
	CHECK(infos[0].info && infos[1].info && !infos[2].info);
	gw_facts_seen(infos, n, 3, &seen);
	CHECK(seen.lag == 203 && seen.heard_us == 1000);
	gw_facts_seen(infos, n, 1, &seen);
	CHECK(seen.lag == 201 && seen.heard_us == 0);
}

static void
a_deaf_member_is_known_by_what_others_say(void)
{
	bench_copies(3, 3, NULL, deaf_member_body);
}

/* ---- skaidb.groups ---- */

static struct sql_cursor *
run(struct bench *b, const char *query, uint32_t *columns)
{
	static struct sql_env env;
	struct sql_source *src = gw_source_new(b->arena, &b->stmt);
	struct sql_prepared *p;
	struct sql_cursor *c;
	struct sql_stmt *stmts;
	size_t n;

	env = (struct sql_env){.catalog = gw_catalog_now(b->worker->catalog),
	    .database = CL_DB_POSTGRES,
	    .find_virtual = gw_virtual_find,
	    .ex = &ex_env_default};
	MUST(!sql_parse(b->arena, str_c(query), &stmts, &n) && n == 1);
	MUST(!sql_prepare(b->arena, &env, stmts, NULL, 0, &p));
	MUST(!sql_open(b->arena, &env, p, NULL, 0, src, &c));
	*columns = p->n_columns;
	return c;
}

static struct val *
first_row(struct bench *b, const char *query)
{
	struct val *vals;
	uint32_t n;

	MUST(!sql_next(run(b, query, &n), b->arena, &vals) && vals);
	return vals;
}

/* All rows, as "a|b|c\n". */
static const char *
all_rows(struct bench *b, const char *query)
{
	struct val *vals;
	struct buf out;
	uint32_t n;
	struct sql_cursor *c = run(b, query, &n);

	buf_init(&out, b->arena);
	for (;;) {
		MUST(!sql_next(c, b->arena, &vals));
		if (!vals)
			return buf_cstr(&out);
		for (uint32_t i = 0; i < n; i++) {
			if (!vals[i].null)
				ex_out(&out, &ex_env_default, vals[i]);
			buf_u8(&out, i + 1 < n ? '|' : '\n');
		}
	}
}

static void
groups_body(struct bench *b)
{
	struct val *v;

	bench_split_table(b);
	bench_stmt(b, 5000000);
	v = first_row(b, "SELECT count(*), count(leader), min(epoch), "
			 "min(round), max(last_index), min(commit_index), "
			 "sum(lag), sum(incomplete), max(age_ms) "
			 "FROM skaidb.groups WHERE placement = 1");
	CHECK(v[0].u.i == FAKE_SLOTS && v[1].u.i == FAKE_SLOTS);
	CHECK(v[2].u.i == 1 && v[3].u.i == 7 && v[4].u.i == 20);
	CHECK(v[5].u.i == 19 && v[8].u.i == 5);
	/* Of a slot whose leader does not answer, the members are known. */
	b->store.led_by[2] = 3;
	b->store.nodes[2]->deaf = true;
	v = first_row(b, "SELECT slot, leader, members, lag, epoch FROM "
			 "skaidb.groups WHERE placement = 1 AND leader IS NULL "
			 "ORDER BY slot LIMIT 1");
	CHECK(v[0].u.i <= 2 && v[1].null && !v[2].null && v[3].null);
	CHECK(v[2].u.s.len == 5 && !v[4].null);
}

static void
groups_are_a_relation_whoever_leads_them(void)
{
	bench_copies(3, 3, NULL, groups_body);
}

/* ---- skaidb.transactions, __txnlog__ ---- */

/* Transaction number n, whose age is 100 + n. */
#define TXN(n) .txn_placement = 1, .txn_slot = (n), .txn_stamp = (n)
#define IN(s)  .placement = 1, .slot = (s)

static struct str
outcome_key(struct bench *b)
{
	struct buf key;

	buf_init(&key, b->arena);
	ex_key_put(&key, CL_TAG_NONE, CL_KEY_ASC,
	    val_str(EX_UUID, STR("0123456789abcdef")));
	return buf_view(&key);
}

static void
txns_body(struct bench *b)
{
	const struct cl_txn_info one[] = {
	    {TXN(1), IN(1), .state = CL_TXN_PREPARED, .age = 101, .keys = 3,
		.bytes = 30, .waiting = 1},
	    {TXN(1), IN(1), .state = CL_TXN_PREPARED, .age = 101, .keys = 1},
	    {TXN(2), IN(2), .state = CL_TXN_COMMITTED, .groups = 1,
		.bytes = 10},
	    {TXN(3), IN(3), .state = CL_TXN_ABORTED},
	    {TXN(4), IN(4), .state = CL_TXN_ABORTED},
	};
	const struct cl_txn_info two[] = {
	    {.state = CL_TXN_OPEN,
		.age = 101,
		.keys = 5,
		.waiting = 2,
		.outcome = outcome_key(b)},
	    {.state = CL_TXN_OPEN, .age = 109, .keys = 2, .waiting = 1},
	    {TXN(1), IN(5), .state = CL_TXN_PREPARED, .age = 101, .keys = 2},
	    {TXN(4), IN(5), .state = CL_TXN_PREPARED, .age = 104, .keys = 7},
	};
	const struct cl_txn_info three[] = {
	    {.state = CL_TXN_WAITING, .age = 109, .keys = 1},
	    {TXN(6), IN(6), .state = CL_TXN_SETTLED},
	};

	bench_split_table(b);
	bench_stmt(b, 5000000);
	b->store.nodes[0]->txns = one;
	b->store.nodes[0]->n_txns = 5;
	b->store.nodes[1]->txns = two;
	b->store.nodes[1]->n_txns = 4;
	b->store.nodes[2]->txns = three;
	/* A row for each, whoever knows a piece of it; the block that commits
	 * number 1 is a part of that, and of 3 nothing is left. */
	b->store.nodes[2]->n_txns = 1;
	CHECK_STR(all_rows(b, "SELECT slot, state, groups, keys, bytes, "
			      "waiting, id FROM skaidb.transactions "
			      "ORDER BY slot"),
	    "1|prepared|2|6|30|3|30313233-3435-3637-3839-616263646566\n"
	    "2|committing|1|0|0|0|\n"
	    "4|aborting|1|7|0|0|\n"
	    "|waiting||3||1|\n");
	b->store.nodes[2]->n_txns = 2;
	CHECK_STR(all_rows(b, "SELECT state, count(*), count(DISTINCT name) "
			      "FROM __txnlog__ GROUP BY state ORDER BY state"),
	    "aborted|2|2\ncommitted|1|1\nprepared|4|2\nsettled|1|1\n");
}

static void
a_transaction_is_one_row_whoever_knows_of_it(void)
{
	bench_copies(3, 3, NULL, txns_body);
}

/* ---- shortened reports ---- */

static void
check_txns_warn(struct bench *b, const char *query, uint32_t n, int warnings)
{
	b->warnings = 0;
	b->store.nodes[0]->n_txns = (uint16_t)n;
	(void)first_row(b, query);
	CHECK(b->warnings == warnings);
}

static void
shortened_txns_body(struct bench *b)
{
	const uint32_t most = CL_REPORT_ENTRIES;
	struct cl_txn_info *all = NEW_N(b->arena, struct cl_txn_info, 2 * most);
	const char *open = "SELECT count(*) FROM skaidb.transactions";

	/* One block too few, and then a full group. */
	for (uint32_t i = 0; i < most - 1; i++)
		all[i] =
		    (struct cl_txn_info){.state = CL_TXN_OPEN, .age = i + 1};
	for (uint32_t i = most - 1; i < 2 * most; i++)
		all[i] = (struct cl_txn_info){
		    .txn_stamp = i, IN(1), .state = CL_TXN_PREPARED};
	bench_split_table(b);
	bench_stmt(b, 5000000);
	b->store.nodes[0]->txns = all;
	check_txns_warn(b, open, 2 * most - 2, 0);
	check_txns_warn(b, open, 2 * most - 1, 1);
	check_txns_warn(b, "SELECT count(*) FROM __txnlog__", 2 * most - 1, 1);
	all[most - 1] = all[0];
	check_txns_warn(b, open, most, 1);
}

static void
shortened_jobs_body(struct bench *b)
{
	struct arena *a = arena_new(b->arena, "jobs");
	struct cl_tasks all;
	uint32_t n = 0;

	do {
		(void)gw_task_begin(&b->stmt, a, CL_TASK_BACKUP);
		MUST(!gw_tasks_ask(&b->stmt, a, 0, &all));
		MUST(all.n_items == ++n);
	} while (!b->warnings);
	(void)gw_task_begin(&b->stmt, a, CL_TASK_BACKUP);
	MUST(!gw_tasks_ask(&b->stmt, a, 0, &all));
	CHECK(all.n_items == n && b->warnings == 2);
	CHECK(b->warning->severity == ERR_WARNING);
	arena_free(a);
}

static void
a_shortened_report_has_a_warning(void)
{
	bench_copies(3, 3, NULL, shortened_txns_body);
	bench_copies(3, 3, NULL, shortened_jobs_body);
}

CU_MAIN("facts",
    {"a_shortened_report_has_a_warning", a_shortened_report_has_a_warning},
    {"all_members_tell_what_they_know", all_members_tell_what_they_know},
    {"a_deaf_member_is_known_by_what_others_say",
	a_deaf_member_is_known_by_what_others_say},
    {"groups_are_a_relation_whoever_leads_them",
	groups_are_a_relation_whoever_leads_them},
    {"a_transaction_is_one_row_whoever_knows_of_it",
	a_transaction_is_one_row_whoever_knows_of_it})
