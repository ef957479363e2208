/* SERIALIZABLE: transactions read sets of numbers and add their own to some.
 * What committed must be equal to some order: who saw another's number comes
 * after it, who read a set without it before.  So a circle of these is an
 * error, whatever became of the rest (the idea of Elle, for sets that only
 * grow).  Some are READ COMMITTED: what they read says nothing of their place,
 * but must have been committed, and be what was committed last by its writer.
 *
 * One row is in one of two rooms, and moves all the time: who looks into both,
 * and commits, has seen it once. */
#include <inttypes.h>

#include "base/map.h"
#include "cluster/feature.h"
#include "regress/sim/scenarios.h"

#define SETS  9 /* by range of the key, by an index, in a text */
#define READS 3
#define ADDS  2

enum end { COMMITTED = 1, UNKNOWN, NOT_COMMITTED };

struct number {
	uint64_t id;
	enum end end;
	bool loose; /* READ COMMITTED, or a writer at REPEATABLE READ */
	/* What it read, and what it saw there. */
	struct seen {
		unsigned set;
		uint64_t *ids;
		uint32_t n;
	} reads[READS];
	unsigned n_reads;
	unsigned adds[ADDS];
	unsigned n_adds;
	/* In the end. */
	unsigned there; /* sets that have it */
	uint32_t seen_by;
	struct order *orders; /* who has to come after it */
	uint32_t n_before;
};

struct order {
	struct number *after;
	struct order *more;
};

struct sets {
	struct map *by_id;
	/* Of each set, who is in it, in the end. */
	struct number **members[SETS];
	uint32_t n_members[SETS];
	uint32_t read; /* that is being looked at, by number */
};

static struct sets *
history_of(struct run *r)
{
	struct sets *h = r->state;

	if (!h) {
		r->state = h = NEW(sim_arena(r->sim), struct sets);
		h->by_id = map_new(sim_arena(r->sim));
	}
	return h;
}

static void
serial_setup(struct client *c)
{
	static const char *const steps[] = {
	    "CREATE TABLE IF NOT EXISTS e (k int, id bigint, PRIMARY KEY (k, "
	    "id))",
	    "CREATE TABLE IF NOT EXISTS f (id bigint, k int, PRIMARY KEY (id, "
	    "k))",
	    "CREATE INDEX IF NOT EXISTS f_k ON f (k)",
	    "CREATE TABLE IF NOT EXISTS guest (id int PRIMARY KEY, room int)",
	    "CREATE INDEX IF NOT EXISTS guest_room ON guest (room)",
	    "INSERT INTO guest VALUES (1, 1) ON CONFLICT DO NOTHING",
	    "CREATE TABLE IF NOT EXISTS visit (id bigint PRIMARY KEY)",
	    "CREATE TABLE IF NOT EXISTS t (k int PRIMARY KEY, v text)",
	    "INSERT INTO t SELECT g, '' FROM generate_series(6, 8) g ON "
	    "CONFLICT DO NOTHING",
	};
	struct sim_pg_result r;

	(void)history_of(c->run);
	for (size_t i = 0; i < sizeof steps / sizeof *steps; i++)
		if (!client_insist(c, &r, "%s", steps[i]))
			return;
}

/* ---- what a transaction does ---- */

static const char *
read_of(struct client *c, unsigned set)
{
	static const char *const from[] = {
	    "id FROM e", "id FROM f", "v FROM t"};

	return arena_printf(
	    c->arena, "SELECT %s WHERE k = %u", from[set / 3], set);
}

/* To a text it first adds a 0, which nobody else may ever see. */
static bool
add_to(struct client *c, uint64_t connection, unsigned set, uint64_t id)
{
	const char *const steps[] = {
	    arena_printf(
		c->arena, "UPDATE t SET v = v || ' 0' WHERE k = %u", set),
	    arena_printf(c->arena,
		"UPDATE t SET v = left(v, -1) || '%" PRIu64 "' WHERE k = %u",
		id, set)};
	struct sim_pg_result r;

	if (set / 3 != 2)
		return client_in_block(c, connection, &r,
			   arena_printf(c->arena,
			       "INSERT INTO %c (k, id) VALUES (%u, %" PRIu64
			       ")",
			       set / 3 ? 'f' : 'e', set, id)) &&
		       client_went_well(c, &r);
	for (int i = 0; i < 2; i++)
		if (!client_in_block(c, connection, &r, steps[i]) ||
		    !client_went_well(c, &r))
			return false;
	return true;
}

static void
add_seen(struct client *c, struct seen *to, struct str word)
{
	int64_t id;

	if (!str_i64(word, &id)) {
		run_fail(c->run, "a set has what is no number");
		return;
	}
	to->ids[to->n++] = (uint64_t)id;
}

/* Numbers come as rows, or as words of one. */
static struct seen
take_seen(struct client *c, unsigned set, const struct sim_pg_result *r)
{
	struct arena *a = sim_arena(c->run->sim);
	struct seen out = {.set = set};
	struct str text, word;

	if (set / 3 != 2) {
		out.ids = NEW_N(a, uint64_t, r->n_rows + 1);
		for (uint32_t i = 0; i < r->n_rows; i++)
			add_seen(c, &out, sim_pg_value(r, i, 0));
		return out;
	}
	if (r->n_rows != 1) {
		run_fail(c->run, "%u rows of one", r->n_rows);
		return out;
	}
	text = sim_pg_value(r, 0, 0);
	out.ids = NEW_N(a, uint64_t, text.len / 2 + 1);
	while (text.len) {
		const char *space;

		text = str_skip(text, 1);
		space = memchr(text.p, ' ', text.len);
		word =
		    str_of(text.p, space ? (size_t)(space - text.p) : text.len);
		add_seen(c, &out, word);
		text = str_skip(text, word.len);
	}
	return out;
}

static enum end
run_number(struct client *c, struct number *x)
{
	static const char *const levels[] = {"READ COMMITTED",
	    "REPEATABLE READ", "SERIALIZABLE", "SERIALIZABLE"};
	uint64_t connection = c->connects, level = rng_below(&c->rng, 4);
	struct sim_pg_result r;

	/* Without snapshots, REPEATABLE READ is SERIALIZABLE. */
	x->loose = level == 0 || (level == 1 && x->n_adds &&
				     c->run->fleet->conf.level != CL_LEVEL_2);
	if (!client_in_block(c, connection, &r,
		arena_printf(
		    c->arena, "BEGIN ISOLATION LEVEL %s", levels[level])) ||
	    !client_went_well(c, &r))
		return NOT_COMMITTED;
	for (unsigned i = 0; i < x->n_reads; i++) {
		if (!client_in_block(
			c, connection, &r, read_of(c, x->reads[i].set)) ||
		    !client_went_well(c, &r))
			return NOT_COMMITTED;
		x->reads[i] = take_seen(c, x->reads[i].set, &r);
	}
	for (unsigned i = 0; i < x->n_adds; i++)
		if (!add_to(c, connection, x->adds[i], x->id))
			return NOT_COMMITTED;
	if (!client_in_block(c, connection, &r, "COMMIT"))
		return NOT_COMMITTED;
	if (client_went_well(c, &r))
		return COMMITTED;
	return r.status == SIM_PG_ERROR ? NOT_COMMITTED : UNKNOWN;
}

static void
add_number(struct client *c)
{
	struct number *x = NEW(sim_arena(c->run->sim), struct number);
	struct sim_pg_result r;

	x->id = client_value(c);
	x->n_reads = 1 + (unsigned)rng_below(&c->rng, READS);
	x->n_adds = (unsigned)rng_below(&c->rng, ADDS + 1);
	for (unsigned i = 0; i < x->n_reads; i++)
		x->reads[i].set = (unsigned)rng_below(&c->rng, SETS);
	for (unsigned i = 0; i < x->n_adds; i++)
		x->adds[i] = (unsigned)rng_below(&c->rng, SETS);
	if (x->n_adds == 2 && x->adds[0] == x->adds[1])
		x->n_adds = 1;
	x->end = NOT_COMMITTED;
	map_put(history_of(c->run)->by_id, MAP_KEY(&x->id), x);
	if (!client_connect(c))
		return;
	x->end = run_number(c, x);
	if (x->end != COMMITTED &&
	    !(client_in_block(c, c->connects, &r, "ROLLBACK") &&
		r.status == SIM_PG_OK))
		client_leave(c);
}

static void
move_guest(struct client *c)
{
	struct sim_pg_result r;
	uint64_t started;

	for (int i = 0; i < 10; i++)
		if (client_query(c, &r, &started,
			"UPDATE guest SET room = 3 - room WHERE id = 1"))
			client_expect_fair(c, &r);
}

/* One of two who look also writes: that is committed in another way. */
static void
look_for_guest(struct client *c)
{
	const char *const steps[] = {"BEGIN ISOLATION LEVEL SERIALIZABLE",
	    "SELECT id FROM guest WHERE room = 1",
	    "SELECT id FROM guest WHERE room = 2",
	    arena_printf(c->arena,
		rng_below(&c->rng, 2) ? "INSERT INTO visit VALUES (%" PRIu64 ")"
				      : "SELECT %" PRIu64,
		client_value(c)),
	    "COMMIT"};
	uint32_t seen = 0;
	struct sim_pg_result r;
	uint64_t connection;

	if (!client_connect(c))
		return;
	connection = c->connects;
	for (size_t i = 0; i < sizeof steps / sizeof *steps; i++) {
		if (!client_in_block(c, connection, &r, steps[i]) ||
		    !client_went_well(c, &r)) {
			client_leave(c);
			return;
		}
		seen += i == 1 || i == 2 ? r.n_rows : 0;
	}
	if (seen != 1)
		run_fail(c->run, "the guest was in %u rooms", seen);
}

static void
serial_work(struct client *c)
{
	uint64_t what = rng_below(&c->rng, 8);

	if (what == 0)
		move_guest(c);
	else if (what < 3)
		look_for_guest(c);
	else
		add_number(c);
}

/* ---- in the end ---- */

static void
gather_set(struct client *c, struct sets *h, unsigned set)
{
	struct sim_pg_result r;
	struct seen all;

	if (!client_insist(c, &r, "%s", read_of(c, set)))
		return;
	all = take_seen(c, set, &r);
	h->members[set] =
	    NEW_N(sim_arena(c->run->sim), struct number *, all.n + 1);
	for (uint32_t i = 0; i < all.n; i++) {
		struct number *x = map_get(h->by_id, MAP_KEY(&all.ids[i]));

		if (!x) {
			run_fail(c->run, "a number that nobody added");
			continue;
		}
		x->there++;
		h->members[set][h->n_members[set]++] = x;
	}
}

/* Who added something is where it said, everywhere or nowhere. */
static void
check_end(struct run *r, const struct number *x)
{
	if (!x->n_adds)
		return;
	if (x->there != 0 && x->there != x->n_adds)
		run_fail(r, "number %" PRIu64 " is in %u sets of %u", x->id,
		    x->there, x->n_adds);
	if (x->end != UNKNOWN && (x->there != 0) != (x->end == COMMITTED))
		run_fail(r, "number %" PRIu64 " was %s", x->id,
		    x->there ? "not added, and is there"
			     : "acknowledged, and is gone");
}

static bool
is_committed(const struct number *x)
{
	return x->n_adds ? x->there != 0 : x->end == COMMITTED;
}

static void
add_order(struct run *r, struct number *before, struct number *after)
{
	struct order *o;

	if (before == after)
		return;
	o = NEW(sim_arena(r->sim), struct order);
	*o = (struct order){after, before->orders};
	before->orders = o;
	after->n_before++;
}

/* Who is in the set, and was seen there or was not. */
static void
order_by_read(
    struct run *r, struct sets *h, struct number *x, const struct seen *s)
{
	h->read++;
	for (uint32_t i = 0; i < s->n; i++) {
		struct number *y = map_get(h->by_id, MAP_KEY(&s->ids[i]));

		if (!y || (y != x && !is_committed(y))) {
			run_fail(
			    r, "%" PRIu64 " saw what was not committed", x->id);
			return;
		}
		y->seen_by = h->read;
	}
	if (x->loose)
		return;
	for (uint32_t i = 0; i < h->n_members[s->set]; i++) {
		struct number *y = h->members[s->set][i];

		if (y->seen_by == h->read)
			add_order(r, y, x);
		else
			add_order(r, x, y);
	}
}

/* Takes away whoever has nobody left before it. Who stays is in a circle, or
 * behind one. */
static void
check_order(struct run *r, struct sets *h, uint32_t n)
{
	struct number **next = NEW_N(sim_arena(r->sim), struct number *, n + 1);
	uint32_t at = 0, end = 0;
	struct str key;
	size_t i = 0;
	void *v;

	while (map_next(h->by_id, &i, &key, &v)) {
		struct number *x = v;

		if (is_committed(x) && !x->n_before)
			next[end++] = x;
	}
	for (; at < end; at++)
		for (const struct order *o = next[at]->orders; o; o = o->more)
			if (--o->after->n_before == 0)
				next[end++] = o->after;
	if (end < n)
		run_fail(r,
		    "no order explains what %u of %u transactions have seen",
		    n - end, n);
}

static void
serial_check(struct client *c)
{
	struct sets *h = history_of(c->run);
	uint32_t n = 0;
	struct str key;
	size_t at = 0;
	void *v;

	for (unsigned set = 0; set < SETS; set++)
		gather_set(c, h, set);
	while (map_next(h->by_id, &at, &key, &v))
		check_end(c->run, v);
	at = 0;
	while (map_next(h->by_id, &at, &key, &v)) {
		struct number *x = v;

		if (!is_committed(x))
			continue;
		n++;
		for (unsigned i = 0; i < x->n_reads; i++)
			order_by_read(c->run, h, x, &x->reads[i]);
	}
	check_order(c->run, h, n);
}

const struct scenario scenario_serial = {
    .name = "serial",
    .claim = "serializable transactions are equal to some order of them",
    .clients = 5,
    .faults_not = CHAOS_APART,
    .think_us = 40000,
    .setup = serial_setup,
    .work = serial_work,
    .check = serial_check,
    .apart = true,
};
