/* A bank whose accounts lie in several groups: money moves by transactions
 * (bank.h), and in the end every transfer was done in all its groups or in
 * none, as its client was told.
 *
 * Each row of an account names the transfer that wrote it, and each entry of
 * the ledger the two transfers before it: so the order of all transfers of an
 * account is known in the end, and every read can be held against it. */
#include <inttypes.h>
#include <stdlib.h>

#include "base/map.h"
#include "cluster/transfer.h"
#include "regress/sim/bank.h"
#include "regress/sim/mirrored.h"
#include "regress/sim/rest.h"
#include "regress/sim/scenarios.h"
#include "storage/raft/group.h"

#define SECOND   1000000ull
#define BALANCE  1000
#define CLAIM_US (SECOND / 2)

/* A read of an account, or a transfer, at its place in the account's order. */
struct seen {
	uint32_t account;
	uint64_t id; /* who wrote what was read */
	uint64_t start, end;
	uint64_t place;
	bool wrote; /* not read: a transfer that was acknowledged */
};

/* What the ledger says of a transfer. */
struct entry {
	uint64_t id;
	uint32_t from, to;
	int64_t amount;
	uint64_t before[2];
	uint64_t claim;
};

struct bank {
	uint64_t next_id;
	struct map *transfers; /* by id */
	struct bank_transfer **all;
	size_t n_all, cap_all;
	struct seen *seen;
	size_t n_seen, cap_seen;
	/* What was under way between may be lost: a witness had it or not. */
	uint64_t lost_from, lost_to;
	uint64_t opened_ms; /* all accounts were there, by a right clock */
};

static struct bank *
bank_of(struct run *r)
{
	struct bank *b = r->state;

	if (b)
		return b;
	r->state = b = NEW(sim_arena(r->sim), struct bank);
	b->transfers = map_new(sim_arena(r->sim));
	return b;
}

static void *
grown(struct run *r, void *p, size_t n, size_t *cap, size_t size)
{
	size_t old = *cap;

	if (n < old)
		return p;
	*cap = old ? 2 * old : 1024;
	return arena_grow(sim_arena(r->sim), p, old * size, *cap * size);
}

static void
note_seen(struct run *r, const struct seen *x)
{
	struct bank *b = bank_of(r);

	b->seen = grown(r, b->seen, b->n_seen, &b->cap_seen, sizeof *b->seen);
	b->seen[b->n_seen++] = *x;
}

/* ---- setup ---- */

static void
setup(struct client *c)
{
	struct sim_pg_result r;

	(void)bank_of(c->run);
	if (!client_insist(c, &r,
		"CREATE TABLE IF NOT EXISTS l (id bigint PRIMARY KEY, "
		"f bigint, t bigint, n bigint, pf bigint, pt bigint, "
		"c bigint)") ||
	    !client_insist(c, &r,
		"CREATE TABLE IF NOT EXISTS u (k bigint PRIMARY KEY, "
		"id bigint)"))
		return;
	for (uint32_t t = 0; t < BANK_ACCOUNTS; t += BANK_KEYS)
		if (!client_insist(c, &r,
			"CREATE TABLE IF NOT EXISTS %s (k bigint PRIMARY KEY, "
			"v bigint, w bigint, x bigint)",
			bank_table(t)))
			return;
	for (uint32_t i = 0; i < BANK_ACCOUNTS; i++)
		if (!client_insist(c, &r,
			"INSERT INTO %s (k, v, w, x) VALUES (%u, %d, 0, 0) "
			"ON CONFLICT (k) DO UPDATE SET v = %d",
			bank_table(i), i % BANK_KEYS, BALANCE, BALANCE))
			return;
}

/* ---- work ---- */

static void
work_transfer(struct client *c)
{
	struct bank *b = bank_of(c->run);
	struct bank_transfer *t =
	    NEW(sim_arena(c->run->sim), struct bank_transfer);
	struct run *r = c->run;

	t->id = ++b->next_id;
	t->from = (uint32_t)rng_below(&c->rng, BANK_ACCOUNTS);
	t->to =
	    (t->from + 1 + (uint32_t)rng_below(&c->rng, BANK_ACCOUNTS - 1)) %
	    BANK_ACCOUNTS;
	t->amount = (int64_t)rng_between(&c->rng, 1, 100);
	if (rng_below(&c->rng, 3) == 0)
		t->claim = run_now(r) / CLAIM_US + 1;
	t->parent = BANK_NONE;
	if (rng_below(&c->rng, 4) == 0)
		t->parent = (uint32_t)rng_below(&c->rng, BANK_ACCOUNTS);
	if (t->parent == t->from || t->parent == t->to)
		t->parent = BANK_NONE;
	map_put(b->transfers, MAP_KEY(&t->id), t);
	b->all = grown(
	    r, b->all, b->n_all, &b->cap_all, sizeof(struct bank_transfer *));
	b->all[b->n_all++] = t;
	(void)bank_do(c, t);
	r->acked += t->outcome == BANK_APPLIED;
	r->unknown += t->outcome == BANK_UNKNOWN;
	r->refused += t->outcome > BANK_APPLIED;
}

static void
work_read(struct client *c)
{
	uint32_t account = (uint32_t)rng_below(&c->rng, BANK_ACCOUNTS);
	struct sim_pg_result r;
	struct seen x = {.account = account};

	if (!client_query(c, &r, &x.start, "SELECT w FROM %s WHERE k = %u",
		bank_table(account), account % BANK_KEYS))
		return;
	client_expect_fair(c, &r);
	if (r.status != SIM_PG_OK)
		return;
	x.end = sim_now(c->run->sim);
	if (r.n_rows != 1 || !str_number(sim_pg_value(&r, 0, 0), &x.id))
		run_fail(c->run, "account %u is not there", account);
	else
		note_seen(c->run, &x);
}

static void
work_scan(struct client *c)
{
	uint32_t first = rng_below(&c->rng, 2) ? BANK_KEYS : 0;
	struct sim_pg_result r;
	uint64_t start, key;

	if (!client_query(
		c, &r, &start, "SELECT k, w FROM %s", bank_table(first)))
		return;
	client_expect_fair(c, &r);
	if (r.status != SIM_PG_OK)
		return;
	if (r.n_rows != BANK_KEYS)
		run_fail(c->run, "a scan of accounts gave %u rows", r.n_rows);
	for (uint32_t i = 0; i < r.n_rows; i++) {
		struct seen x = {.start = start, .end = sim_now(c->run->sim)};

		if (!str_number(sim_pg_value(&r, i, 0), &key) ||
		    !str_number(sim_pg_value(&r, i, 1), &x.id))
			continue;
		x.account = first + (uint32_t)key;
		note_seen(c->run, &x);
	}
}

/* A proposal of one group, in the way of transfers and they in its. */
static void
work_touch(struct client *c)
{
	uint32_t account = (uint32_t)rng_below(&c->rng, BANK_ACCOUNTS);
	struct sim_pg_result r;
	uint64_t started;

	if (client_query(c, &r, &started, "UPDATE %s SET x = %u WHERE k = %u",
		bank_table(account), (unsigned)rng_below(&c->rng, 1000),
		account % BANK_KEYS))
		client_expect_fair(c, &r);
}

static void
work(struct client *c)
{
	switch (rng_below(&c->rng, 10)) {
	case 0:
		work_touch(c);
		break;
	case 1:
	case 2:
		work_read(c);
		break;
	case 3:
		work_scan(c);
		break;
	default:
		work_transfer(c);
		break;
	}
}

/* ---- the ledger ---- */

struct audit {
	struct client *c;
	struct entry *entries;
	uint32_t n;
	struct map *by_id;
	struct map *next[BANK_ACCOUNTS]; /* id before -> entry */
	struct map *place[BANK_ACCOUNTS];
	uint64_t *places; /* memory of them */
};

static bool
number(const struct sim_pg_result *r, uint32_t row, uint32_t col, uint64_t *out)
{
	return str_number(sim_pg_value(r, row, col), out);
}

/* The first entry that has that one before it. */
static void
link_entry(struct audit *a, uint32_t account, uint64_t before, struct entry *e)
{
	if (map_get(a->next[account], MAP_KEY(&before)))
		run_fail(a->c->run,
		    "two transfers follow %" PRIu64 " at account %u, one is "
		    "%" PRIu64,
		    before, account, e->id);
	map_put(a->next[account], MAP_KEY(&before), e);
}

static void
check_entry(struct audit *a, struct entry *e)
{
	const struct bank_transfer *t =
	    map_get(bank_of(a->c->run)->transfers, MAP_KEY(&e->id));

	if (!t || t->from != e->from || t->to != e->to ||
	    t->amount != e->amount || t->claim != e->claim) {
		run_fail(a->c->run, "the ledger has a strange entry %" PRIu64,
		    e->id);
		return;
	}
	if (t->outcome == BANK_FALSE || t->outcome == BANK_REFUSED)
		run_fail(a->c->run,
		    "transfer %" PRIu64 " was done, but its client was told "
		    "that it %s",
		    e->id,
		    t->outcome == BANK_FALSE ? "was false" : "was refused");
	map_put(a->by_id, MAP_KEY(&e->id), e);
	link_entry(a, e->from, e->before[0], e);
	link_entry(a, e->to, e->before[1], e);
}

static bool
read_ledger(struct audit *a)
{
	struct client *c = a->c;
	struct sim_pg_result r;
	uint64_t v[7];

	if (!client_insist(c, &r, "SELECT id, f, t, n, pf, pt, c FROM l"))
		return false;
	a->entries = NEW_N(c->arena, struct entry, r.n_rows + 1);
	for (uint32_t i = 0; i < r.n_rows; i++) {
		struct entry *e = &a->entries[a->n++];

		for (uint32_t k = 0; k < 7; k++)
			if (!number(&r, i, k, &v[k]))
				return false;
		*e = (struct entry){v[0], (uint32_t)v[1], (uint32_t)v[2],
		    (int64_t)v[3], {v[4], v[5]}, v[6]};
		if (e->from < BANK_ACCOUNTS && e->to < BANK_ACCOUNTS)
			check_entry(a, e);
	}
	return true;
}

static bool
may_be_lost(const struct bank *b, uint64_t start, uint64_t end)
{
	return end >= b->lost_from && start <= b->lost_to;
}

static void
check_answers(struct audit *a)
{
	const struct bank *b = bank_of(a->c->run);

	for (size_t i = 0; i < b->n_all; i++) {
		const struct bank_transfer *t = b->all[i];

		if (t->outcome == BANK_APPLIED &&
		    !may_be_lost(b, t->start, t->end) &&
		    !map_get(a->by_id, MAP_KEY(&t->id)))
			run_fail(a->c->run,
			    "transfer %" PRIu64 " was acknowledged and is not "
			    "in the ledger",
			    t->id);
	}
}

/* Who claimed what is in the ledger, and the other way round. */
static bool
check_claims(struct audit *a)
{
	struct client *c = a->c;
	struct map *claimed = map_new(c->arena);
	struct sim_pg_result r;
	uint64_t key, id;

	if (!client_insist(c, &r, "SELECT k, id FROM u"))
		return false;
	for (uint32_t i = 0; i < r.n_rows; i++) {
		struct entry *e;

		if (!number(&r, i, 0, &key) || !number(&r, i, 1, &id))
			return false;
		e = map_get(a->by_id, MAP_KEY(&id));
		if (!e || e->claim != key)
			run_fail(c->run,
			    "key %" PRIu64 " is claimed by transfer %" PRIu64
			    ", which the ledger does not have",
			    key, id);
		else
			map_put(claimed, MAP_KEY(&key), e);
	}
	for (uint32_t i = 0; i < a->n; i++) {
		const struct entry *e = &a->entries[i];

		if (e->claim && map_get(claimed, MAP_KEY(&e->claim)) != e)
			run_fail(c->run,
			    "transfer %" PRIu64 " has no claim on %" PRIu64,
			    e->id, e->claim);
	}
	return true;
}

/* Walks an account's transfers in their order; returns what it should hold. */
static int64_t
walk(struct audit *a, uint32_t account, uint64_t *last)
{
	int64_t balance = BALANCE;
	uint64_t *place = NEW(a->c->arena, uint64_t);
	struct entry *e;

	*last = 0;
	map_put(a->place[account], MAP_KEY(last), place);
	while ((e = map_get(a->next[account], MAP_KEY(last)))) {
		uint64_t before = *place;

		balance += e->to == account ? e->amount : -e->amount;
		*last = e->id;
		if (map_get(a->place[account], MAP_KEY(last)))
			break; /* a circle: its balance will not fit */
		place = NEW(a->c->arena, uint64_t);
		*place = before + 1;
		map_put(a->place[account], MAP_KEY(last), place);
	}
	if (map_count(a->place[account]) != map_count(a->next[account]) + 1)
		run_fail(a->c->run,
		    "the transfers of account %u are no chain: %zu of %zu "
		    "follow each other",
		    account, map_count(a->place[account]) - 1,
		    map_count(a->next[account]));
	return balance;
}

static bool
check_balances(struct audit *a, uint32_t first)
{
	struct client *c = a->c;
	struct sim_pg_result r;
	uint64_t key, id, last;
	int64_t want, have;

	if (!client_insist(c, &r, "SELECT k, v, w FROM %s", bank_table(first)))
		return false;
	if (r.n_rows != BANK_KEYS)
		run_fail(c->run, "table %s has %u rows", bank_table(first),
		    r.n_rows);
	for (uint32_t i = 0; i < r.n_rows; i++) {
		struct str v = sim_pg_value(&r, i, 1);

		if (!number(&r, i, 0, &key) || !number(&r, i, 2, &id) ||
		    key >= BANK_KEYS)
			return false;
		have = strtoll(arena_cstr(c->arena, v), NULL, 10);
		want = walk(a, first + (uint32_t)key, &last);
		if (have != want || id != last)
			run_fail(c->run,
			    "account %u holds %" PRId64 " by transfer "
			    "%" PRIu64 ", and the ledger says %" PRId64
			    " by %" PRIu64,
			    first + (unsigned)key, have, id, want, last);
	}
	return true;
}

/* ---- reads ---- */

static int
by_end(const void *x, const void *y)
{
	const struct seen *a = x, *b = y;

	return a->end < b->end ? -1 : a->end > b->end;
}

/* What ended before another began is not behind it. */
static void
check_order(struct run *r, struct seen *s, size_t n)
{
	uint64_t *most = NEW_N(sim_arena(r->sim), uint64_t, n + 1);

	if (n)
		qsort(s, n, sizeof *s, by_end);
	for (size_t i = 0; i < n; i++) {
		most[i + 1] = s[i].place > most[i] ? s[i].place : most[i];
	}
	for (size_t i = 0; i < n; i++) {
		size_t lo = 0, hi = n;

		while (lo < hi) {
			size_t mid = (lo + hi) / 2;

			if (s[mid].end < s[i].start)
				lo = mid + 1;
			else
				hi = mid;
		}
		if (s[i].place >= most[lo])
			continue;
		run_fail(r,
		    "account %u: %s from %.6f to %.6f is of place %" PRIu64
		    ", and %" PRIu64 " was known before",
		    s[i].account, s[i].wrote ? "a transfer" : "a read",
		    (double)s[i].start / 1e6, (double)s[i].end / 1e6,
		    s[i].place, most[lo]);
		return;
	}
}

/* All that was seen of an account, and who wrote it, at their places. */
static void
check_reads(struct audit *a, uint32_t account)
{
	struct run *r = a->c->run;
	struct bank *b = bank_of(r);
	struct seen *s =
	    NEW_N(sim_arena(r->sim), struct seen, b->n_seen + b->n_all + 1);
	size_t n = 0;

	for (size_t i = 0; i < b->n_seen; i++) {
		const struct seen *x = &b->seen[i];
		const uint64_t *place =
		    map_get(a->place[account], MAP_KEY(&x->id));
		const struct bank_transfer *t =
		    map_get(b->transfers, MAP_KEY(&x->id));

		if (x->account != account ||
		    (!place && may_be_lost(b, x->start, x->end)))
			continue;
		if (!place || (t && t->start > x->end)) {
			run_fail(r,
			    "account %u: transfer %" PRIu64 " was read, which "
			    "%s",
			    account, x->id,
			    place ? "began later" : "was never done");
			return;
		}
		s[n] = *x;
		s[n++].place = *place;
	}
	for (size_t i = 0; i < b->n_all; i++) {
		const struct bank_transfer *t = b->all[i];
		const uint64_t *place =
		    map_get(a->place[account], MAP_KEY(&t->id));

		if (t->outcome == BANK_APPLIED && place)
			s[n++] = (struct seen){.account = account,
			    .id = t->id,
			    .start = t->start,
			    .end = t->end,
			    .place = *place,
			    .wrote = true};
	}
	check_order(r, s, n);
}

static bool
audit(struct client *c)
{
	struct audit *a;

	arena_reset(c->arena);
	a = NEW(c->arena, struct audit);
	a->c = c;
	a->by_id = map_new(c->arena);
	for (uint32_t i = 0; i < BANK_ACCOUNTS; i++) {
		a->next[i] = map_new(c->arena);
		a->place[i] = map_new(c->arena);
	}
	if (!read_ledger(a) || !check_claims(a) || !check_balances(a, 0) ||
	    !check_balances(a, BANK_KEYS))
		return false;
	check_answers(a);
	for (uint32_t i = 0; i < BANK_ACCOUNTS; i++)
		check_reads(a, i);
	return true;
}

static void
check(struct client *c)
{
	uint64_t until = sim_now(c->run->sim) + REST_US;

	if (!audit(c))
		return;
	while (
	    sim_now(c->run->sim) < until && rest_left(c->run->fleet, c->arena))
		client_sleep(c, SECOND / 4);
	/* What is late must not come after the last word. */
	client_sleep(c, 5 * SECOND);
	(void)audit(c);
}

/* Several groups in most seeds; decisions are given up, and forgotten, early in
 * some. */
static void
shape(struct fleet_conf *f)
{
	f->transactions = true;
	f->slots = f->slots < 4 ? f->slots * 4 : f->slots;
	if (f->sweep_interval_us % 3)
		f->txn_abort_after_us = 2 * SECOND + f->sweep_interval_us;
	if (f->sweep_interval_us % 2)
		f->decision_age_us = 3 * SECOND;
}

/* Some gateways send transactions in stages, others in one message. */
static void
shape_staged(struct fleet_conf *f)
{
	shape(f);
	f->staged = (uint32_t)(f->sweep_interval_us / 7);
	f->staged |= 1u << f->sweep_interval_us % f->gateways;
}

const struct scenario scenario_bank = {
    .name = "bank",
    .claim = "a transfer is done in all its groups or in none",
    .clients = 6,
    .faults_not = CHAOS_APART,
    .think_us = 30000,
    .shape = shape,
    .setup = setup,
    .work = work,
    .check = check,
    .apart = true,
};

/* Who coordinates, prepares, asks or answers is struck between any two steps.
 */
const struct scenario scenario_bank_takeover = {
    .name = "bank_takeover",
    .claim = "transfers are whole whoever leads, and whoever goes",
    .clients = 6,
    .faults = CHAOS_TAKEOVER | CHAOS_LEASE_PAUSE | CHAOS_NODE_KILL |
	      CHAOS_PARTITION | CHAOS_ONE_WAY,
    .faults_not = CHAOS_APART,
    .think_us = 20000,
    .replication = 3,
    .shape = shape,
    .setup = setup,
    .work = work,
    .check = check,
    .apart = true,
};

/* Most nodes share no group: they seldom look whether the others are there. */
static void
shape_wide(struct fleet_conf *f)
{
	shape(f);
	f->nodes = 10;
	if (f->slots > 8)
		f->slots = 8;
}

const struct scenario scenario_bank_wide = {
    .name = "bank_wide",
    .claim = "transfers are whole between nodes that share nothing else",
    .clients = 6,
    .faults = CHAOS_NODE_KILL | CHAOS_PARTITION,
    .faults_not = CHAOS_APART,
    .think_us = 30000,
    .replication = 3,
    .shape = shape_wide,
    .setup = setup,
    .work = work,
    .check = check,
    .apart = true,
};

static void
move_work(struct client *c)
{
	static const char *const what[] = {
	    "CLUSTER", "TABLE a", "TABLE b", "TABLE l", "TABLE u"};

	if (c->index == 1)
		move_somewhere(c, what, 5);
	else
		work(c);
}

static void
move_check(struct client *c)
{
	if (move_ends(c))
		check(c);
}

/* Accounts leave the groups in which transfers of theirs are prepared. */
const struct scenario scenario_bank_move = {
    .name = "bank_move",
    .claim = "transfers are whole while their tables move",
    .clients = 6,
    .faults_not = CHAOS_APART | CHAOS_DISK_LOSS,
    .think_us = 20000,
    .shape = shape_staged,
    .setup = setup,
    .work = move_work,
    .check = move_check,
    .apart = true,
};

static const char *const returning[] = {"a", "b", "l", "u"};

static void
return_work(struct client *c)
{
	if (c->index == 1)
		leave_and_return(c, returning, 4);
	else
		work(c);
}

static void
return_check(struct client *c)
{
	if (all_return(c, returning, 4))
		check(c);
}

static void
shape_return(struct fleet_conf *f)
{
	shape_staged(f);
	return_shape(f);
}

const struct scenario scenario_bank_return = {
    .name = "bank_return",
    .claim = "transfers are whole while their tables leave and return",
    .clients = 6,
    .faults_not = CHAOS_APART | CHAOS_DISK_LOSS,
    .think_us = 20000,
    .shape = shape_return,
    .upgrades = true,
    .setup = setup,
    .work = return_work,
    .check = return_check,
    .apart = true,
};

static void
shape_merging(struct fleet_conf *f)
{
	shape_staged(f);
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
	if (c->index == 1)
		grow_and_shrink(c);
	else
		work(c);
}

static void
check_merged(struct client *c)
{
	if (all_merge(c))
		check(c);
}

const struct scenario scenario_bank_merge = {
    .name = "bank_merge",
    .claim = "transfers are whole while groups split and merge",
    .clients = 6,
    .faults_not = CHAOS_APART | CHAOS_DISK_LOSS,
    .think_us = 50000,
    .shape = shape_merging,
    .setup = setup_merging,
    .work = work_merging,
    .check = check_merged,
    .apart = true,
};

static void
replace_work(struct client *c)
{
	if (c->index == 1)
		replace_somebody(c);
	else
		work(c);
}

static void
replace_check(struct client *c)
{
	if (replace_ends(c))
		check(c);
}

/* Decisions and prepared parts go to the member that takes a lost one's place.
 */
const struct scenario scenario_bank_replace = {
    .name = "bank_replace",
    .claim = "transfers are whole while a lost member is replaced",
    .clients = 6,
    .faults = CHAOS_DISK_LOSS,
    .faults_not = CHAOS_APART,
    .think_us = 20000,
    .replication = 3,
    .shape = shape_staged,
    .setup = setup,
    .work = replace_work,
    .check = replace_check,
    .apart = true,
};

const struct scenario scenario_staged = {
    .name = "staged",
    .claim = "transfers are whole that gateways drive in stages",
    .clients = 6,
    .faults_not = CHAOS_APART,
    .think_us = 30000,
    .shape = shape_staged,
    .setup = setup,
    .work = work,
    .check = check,
    .apart = true,
};

const struct scenario scenario_staged_takeover = {
    .name = "staged_takeover",
    .claim = "such a transfer is whole, whoever goes between two stages",
    .clients = 6,
    .faults = CHAOS_TAKEOVER | CHAOS_LEASE_PAUSE | CHAOS_NODE_KILL |
	      CHAOS_PARTITION | CHAOS_ONE_WAY,
    .faults_not = CHAOS_APART,
    .think_us = 20000,
    .replication = 3,
    .shape = shape_staged,
    .upgrades = true,
    .setup = setup,
    .work = work,
    .check = check,
    .apart = true,
};

/* ---- a witness ---- */

static void
shape_witness(struct fleet_conf *f)
{
	shape_staged(f);
	f->witness = true;
	f->nodes++;
}

/* When everything else is lost: at any time, or when that is hardest. */
enum moment {
	MOMENT_ANY,
	MOMENT_LATE, /* it stood still, and catches up */
	MOMENT_SAID, /* it has just said up to when it has everything */
	MOMENTS
};

/* In the fiber of a client. */
static void
stand_still(struct client *c)
{
	struct sim *sim = c->run->sim;
	uint64_t us = SECOND / 5 + rng_below(&c->rng, 5 * SECOND);

	sim_pause(c->run->fleet->nodes[0].host, sim_now(sim) + us);
	client_sleep(c, us + rng_below(&c->rng, SECOND / 50));
}

static void
rebuild_from(struct client *c, const struct st_node *witness)
{
	struct bank *b = bank_of(c->run);
	const uint64_t now = sim_now(c->run->sim);

	b->lost_from = CL_STAMP_MS(witness->mirrored.upto) * 1000 + now -
		       sim_wall_us(c->run->sim);
	b->lost_to = now;
	fleet_rebuild(c->run->fleet);
}

/* What the witness says that it has must be there, by its clock, which is
 * right. Not before it has the accounts: all checks take them for granted. */
static void
lose_all(struct client *c)
{
	struct bank *b = bank_of(c->run);
	const struct st_node *n = mirrored_whole(c->run);
	uint64_t until = sim_now(c->run->sim) + 2 * SECOND;
	enum moment m;
	cl_stamp said;

	if (b->lost_to || !n || rng_below(&c->rng, 100) ||
	    CL_STAMP_MS(n->mirrored.upto) <= b->opened_ms)
		return;
	m = (enum moment)rng_below(&c->rng, MOMENTS);
	said = n->mirrored.upto;
	if (m == MOMENT_LATE)
		stand_still(c);
	while (!(n = mirrored_whole(c->run)) ||
	       (m == MOMENT_SAID && n->mirrored.upto == said)) {
		if (sim_now(c->run->sim) >= until)
			return;
		client_sleep(c, 200);
	}
	rebuild_from(c, n);
}

static void
witness_setup(struct client *c)
{
	mirrored_watch(c->run);
	setup(c);
	bank_of(c->run)->opened_ms = sim_wall_us(c->run->sim) / 1000;
}

static void
witness_work(struct client *c)
{
	if (c->index == 1)
		lose_all(c);
	work(c);
}

static void
witness_move_work(struct client *c)
{
	if (c->index == 2)
		lose_all(c);
	if (bank_of(c->run)->lost_to && c->index == 1)
		work(c);
	else
		move_work(c);
}

const struct scenario scenario_bank_witness_move = {
    .name = "bank_witness_move",
    .claim = "the same, while tables move",
    .clients = 6,
    .faults_not = CHAOS_APART | CHAOS_DISK_LOSS | CHAOS_SKEW | CHAOS_DRIFT,
    .think_us = 20000,
    .shape = shape_witness,
    .setup = witness_setup,
    .work = witness_move_work,
    .check = move_check,
    .apart = true,
};

const struct scenario scenario_bank_witness = {
    .name = "bank_witness",
    .claim = "what a witness has when all else is lost is whole",
    .clients = 6,
    .faults_not = CHAOS_APART | CHAOS_DISK_LOSS | CHAOS_SKEW | CHAOS_DRIFT,
    .think_us = 20000,
    .shape = shape_witness,
    .setup = witness_setup,
    .work = witness_work,
    .check = check,
    .apart = true,
};

/* ---- a witness amid transfers of shards ---- */

#define WITNESS_POLL_US 100u

/* Hash splits would make the witness possibly inconsistent. */
static void
shape_witness_shards(struct fleet_conf *f)
{
	shape_witness(f);
	f->level = 0;
	f->ordered = f->shuffle_shards = true;
	f->shard_bytes = 400;
	f->split_bytes = 0;
}

static const struct cl_placement *
placement_at(const struct st_group *g)
{
	return cl_catalog_placement(g->node->catalog.snap, g->gid.placement);
}

static bool
is_adopting(const struct st_group *g)
{
	const struct cl_placement *p = placement_at(g);

	return p && cl_transfer_in_progress(p) && st_group_loaded(g) &&
	       st_group_logged(g).adopted == p->adoptions.begun;
}

/* Waits until a consistent witness has logged the Adopt of the transfer in
 * progress. Returns NULL if the work ends first. */
static struct st_group *
await_adopt(struct client *c)
{
	for (; c->run->phase == RUN_WORK; client_sleep(c, WITNESS_POLL_US)) {
		const struct st_node *n = mirrored_whole(c->run);
		struct st_group *g;

		if (!n ||
		    CL_STAMP_MS(n->mirrored.upto) <= bank_of(c->run)->opened_ms)
			continue;
		for (size_t at = 0; (g = st_group_next(n, &at));)
			if (is_adopting(g))
				return g;
	}
	return NULL;
}

/* The cluster is lost after an arrival that the witness has applied only in the
 * catalog, or only in the target. */
static void
lose_at_arrival(struct client *c, struct st_group *target)
{
	struct st_group *catalog =
	    st_group_find(target->node, CL_PLACEMENT_CATALOG, 0);
	struct st_group *slow = rng_below(&c->rng, 2) ? catalog : target;
	uint64_t before;

	slow->holds++;
	while (is_adopting(target))
		client_sleep(c, WITNESS_POLL_US);
	before = target->raft->last;
	for (uint64_t i = rng_below(&c->rng, 3000);
	     i > 0 && target->raft->last - target->raft->applied < 3; i--)
		client_sleep(c, WITNESS_POLL_US);
	if (!mirrored_whole(c->run)) {
		slow->holds--;
		return;
	}
	if (target->raft->applied > before &&
	    placement_at(target)->slots[target->gid.slot].received ==
		target->owned.adopted)
		run_fail(c->run, "the witness applies entries that follow an "
				 "arrival which its disk lacks");
	rebuild_from(c, target->node);
}

/* Other events can raise a doubt during one transfer, but not during each. */
static void
witness_shards_work(struct client *c)
{
	struct st_group *target;
	unsigned doubted = 0;

	if (c->index != 1 || bank_of(c->run)->lost_to) {
		work(c);
		return;
	}
	while ((target = await_adopt(c))) {
		while (is_adopting(target))
			client_sleep(c, WITNESS_POLL_US);
		if (mirrored_whole(c->run))
			break;
		if (++doubted == 5)
			run_fail(c->run,
			    "the witness is not caught up after any transfer");
	}
	target = await_adopt(c);
	if (target)
		lose_at_arrival(c, target);
}

const struct scenario scenario_bank_witness_shards = {
    .name = "bank_witness_shards",
    .claim = "a witness stays caught up and consistent while shards move",
    .clients = 6,
    .faults_not = CHAOS_ALL,
    .think_us = 20000,
    .shape = shape_witness_shards,
    .setup = witness_setup,
    .work = witness_shards_work,
    .check = check,
    .apart = true,
};
