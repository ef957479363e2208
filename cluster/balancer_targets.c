/* The balancer's choice of a home group for each shard. All nodes have equal
 * shares of the home groups and of their leaders (placement.c), so it balances
 * the nodes by balancing the groups. */
#include "cluster/balancer_int.h"

#include <stdlib.h>

#include "base/mutate.h"
#include "base/order.h"

/* A group sheds load above the first percentage of the mean, and takes loaded
 * shards for their bytes only up to the second. So the two rules do not undo
 * each other. */
#define LOAD_HIGH 125u
#define LOAD_FULL 115u
/* Groups may differ by one full shard, or by the mean size divided by this. */
#define SLACK_DIVISOR 5u
/* So many full shards, but at least so many bytes, may be on their way to one
 * group. Transfers wait while a carrier moves, so its trips should be short. */
#define TRIP_SHARDS 4u
#define TRIP_BYTES  (64u << 20)
/* The last shard of a load moves if it is the gap between two groups divided by
 * this, or less. */
#define TAIL_DIVISOR 8u
/* Shards and groups that one plan looks at, since it does not yield. */
#define STEPS_MAX 2000000u

struct home {
	uint16_t group;
	double position; /* of the part of each table that suits it best */
	uint64_t bytes, load, incoming;
	struct plan_shard **movable; /* by position */
	uint32_t n_movable, cap_movable;
	bool up, busy;
	bool spent; /* it has no shard to give in this pass */
};

struct homes {
	struct plan *plan;
	struct home *list, *end;
	struct home **of_group; /* NULL for other groups */
	uint64_t mean_bytes, mean_load;
	uint32_t steps, n_movable;
};

/* The last part goes to group 0, where growth would leave it too. New rows of
 * tables with ascending keys then commit together. */
void
cl_plan_deal(const struct plan *p, struct plan_table *t)
{
	uint32_t parts = t->n_kept ? t->n_kept : 1, later = 0;

	t->dealt = true;
	for (uint32_t i = t->n; i-- > 0;) {
		t->shards[i].is.target = p->homes[later * p->n_homes / parts];
		t->shards[i].stays = true;
		later += t->shards[i].is.kept && later + 1 < parts;
	}
}

static void
count_in(struct home *h, const struct plan_shard *s)
{
	h->bytes += s->fact.bytes;
	h->load += s->fact.load;
	if (s->is.group != h->group)
		h->incoming += s->fact.bytes;
}

/* Ascending keys load the last shard, wherever it is. */
static bool
is_tail(const struct plan_shard *s)
{
	const struct plan_table *t = s->table;

	return t->n > 1 && s == &t->shards[t->n - 1] && !s->fact.load_cut.len &&
	       !mutate("last_shard_moves");
}

static bool
may_move(const struct plan_shard *s)
{
	return !s->stays && !s->follows && !s->table->frozen &&
	       !s->table->parts && s->is.group == s->is.target;
}

static void
add_table(struct homes *x, struct plan_table *t)
{
	uint64_t below = 0;

	for (struct plan_shard *s = t->shards; s < t->shards + t->n; s++) {
		struct home *h = x->of_group[s->is.target];

		s->table = t;
		s->position = ((double)below + (double)s->fact.bytes / 2) /
			      (double)(t->bytes + 1);
		below += s->fact.bytes;
		if (!h || s->follows)
			continue;
		count_in(h, s);
		h->busy |= s->fact.busy;
		if (may_move(s) && !is_tail(s)) {
			h->movable =
			    arena_more(x->plan->arena, h->movable, h->n_movable,
				&h->cap_movable, sizeof(struct plan_shard *));
			h->movable[h->n_movable++] = s;
			s->number = x->n_movable++;
		}
	}
}

static int
by_position(const void *left, const void *right)
{
	const struct plan_shard *x = *(struct plan_shard *const *)left;
	const struct plan_shard *y = *(struct plan_shard *const *)right;

	return (x->position > y->position) - (x->position < y->position);
}

static struct homes
homes_of(struct plan *p)
{
	struct homes x = {.plan = p,
	    .list = NEW_N(p->arena, struct home, p->n_homes),
	    .of_group = NEW_N(p->arena, struct home *, p->placement.n_slots)};

	x.end = x.list + p->n_homes;
	for (uint32_t i = 0; i < p->n_homes; i++) {
		struct home *h = x.of_group[p->homes[i]] = &x.list[i];

		h->group = p->homes[i];
		h->position = 1 - (i + 0.5) / p->n_homes;
		h->up =
		    cl_group_is_up(&p->placement.slots[h->group], p->in->down);
	}
	for (uint32_t i = 0; i < p->n_tables; i++)
		add_table(&x, &p->tables[i]);
	for (struct plan_family *f = p->families; f; f = f->next)
		add_table(&x, &f->bands);
	for (struct home *h = x.list; h < x.end; h++)
		if (h->n_movable)
			qsort(h->movable, h->n_movable,
			    sizeof(struct plan_shard *), by_position);
	x.mean_bytes = p->bytes / p->n_homes;
	x.mean_load = p->load / p->n_homes;
	return x;
}

static void
send(struct homes *x, struct plan_shard *s, struct home *to)
{
	struct home *from = x->of_group[s->is.target];

	if (from) {
		from->bytes -= s->fact.bytes;
		from->load -= s->fact.load;
	}
	if (s->table->n == 1 && !s->is.target &&
	    x->plan->small_bytes >= s->fact.bytes)
		x->plan->small_bytes -= s->fact.bytes;
	s->is.target = to->group;
	s->stays = true;
	count_in(to, s);
}

/* A small table takes the small entry rows of its indexes along. */
static void
send_with_entries(struct homes *x, struct plan_shard *s, struct home *to)
{
	const struct plan *p = x->plan;

	send(x, s, to);
	if (s->table->n > 1)
		return;
	x->steps += p->n_tables;
	for (struct plan_table *t = p->tables; t < p->tables + p->n_tables; t++)
		if (t->def->index &&
		    t->def->index->table == s->table->def->id && t->n == 1 &&
		    may_move(t->shards))
			send(x, t->shards, to);
}

static uint64_t
weight(const struct home *h, bool by_load)
{
	return by_load ? h->load : h->bytes;
}

/* NULL if the lightest group has to receive earlier shards first. */
static struct home *
lightest(struct homes *x, bool by_load)
{
	struct home *best = NULL;

	x->steps += x->plan->n_homes;
	for (struct home *h = x->list; h < x->end; h++)
		if (h->up &&
		    (!best || weight(h, by_load) < weight(best, by_load)))
			best = h;
	if (best && x->steps < STEPS_MAX &&
	    (best->incoming < TRIP_BYTES ||
		best->incoming < TRIP_SHARDS * x->plan->in->shard_bytes))
		return best;
	x->plan->waits = true;
	return NULL;
}

static struct home *
heaviest(const struct homes *x, bool by_load)
{
	struct home *best = NULL;

	for (struct home *h = x->list; h < x->end; h++)
		if (h->up && !h->spent &&
		    (!best || weight(h, by_load) > weight(best, by_load)))
			best = h;
	return best;
}

/* Transactions write the newest or the hot rows of such a table together with
 * rows of other tables, also if none did during the survey. */
static bool
commits_with_others(const struct plan *p, const struct plan_shard *s)
{
	uint32_t id = s->table->def->id;

	return !s->fact.load_cut.len &&
	       (cl_foreign_of(p->catalog, id, &(size_t){0}) ||
		   cl_foreign_to(p->catalog, id, &(size_t){0}));
}

/* Both rules move at most two thirds of the difference between two groups. The
 * reverse move is then far from worthwhile. */
static bool
evens_load(const struct homes *x, const struct plan_shard *s, uint64_t gap)
{
	if (s->table->n == 1 &&
	    (!cl_shard_is_narrow(&s->fact) ||
		s->fact.load <= x->plan->in->busy_load / CL_IDLE_DIVISOR * 2 ||
		commits_with_others(x->plan, s)))
		return false;
	return s->fact.load && s->fact.load * 3 <= gap * 2;
}

static bool
evens_bytes(const struct homes *x, const struct plan_shard *s,
    const struct home *to, uint64_t gap)
{
	uint64_t load = to->load + s->fact.load;

	if (s->table->n == 1 && !mutate("small_tables_scatter") &&
	    (s->table->def->index ||
		(!s->is.target && !plan_is_overfull(x->plan))))
		return false;
	if (s->table->n == 1 && !to->group)
		return false;
	/* The load's next rows can close such a gap without a copy. */
	if (s->table->loading && gap <= TRIP_SHARDS * x->plan->in->shard_bytes)
		return false;
	if (s->fact.load && load * 2 > x->plan->in->busy_load &&
	    load * 100 > x->mean_load * LOAD_FULL)
		return false;
	return s->fact.bytes && s->fact.bytes * 3 <= gap * 2;
}

/* Lower is better. A group prefers the same part of every table, so that it
 * gets long runs, and equal key ranges of different tables meet. Of small
 * tables the largest go first, and only after the shards of large ones. */
static double
cost(const struct plan_shard *s, const struct home *to, bool by_load)
{
	double distance = s->position - to->position;

	if (by_load)
		return -(double)s->fact.load;
	return s->table->n > 1 ? distance * distance
			       : 1 + 1 / (double)s->fact.bytes;
}

static bool
is_better(const struct plan_shard *s, const struct plan_shard *best,
    const struct home *to, bool by_load)
{
	double own = cost(s, to, by_load), other = cost(best, to, by_load);

	return own < other || (!(own > other) && s->number > best->number);
}

/* The index of the first movable shard at or after the position. */
static uint32_t
first_at(const struct home *h, double position)
{
	uint32_t at;

	BISECT(at, h->n_movable, h->movable[at]->position < position);
	return at;
}

/* Searches in both directions from the target's position. No shard costs less
 * than its squared distance, so a choice for bytes looks at few of them. */
static struct plan_shard *
choose(struct homes *x, const struct home *from, const struct home *to,
    bool by_load)
{
	uint64_t gap = weight(from, by_load) - weight(to, by_load);
	int64_t start = first_at(from, to->position);
	struct plan_shard *best = NULL;

	if (by_load
		? !from->busy || from->load * 100 <= x->mean_load * LOAD_HIGH ||
		      gap * 2 < x->plan->in->busy_load
		: gap <= x->plan->in->shard_bytes ||
		      gap <= x->mean_bytes / SLACK_DIVISOR)
		return NULL;
	for (int step = -1; step <= 1; step += 2)
		for (int64_t i = step < 0 ? start - 1 : start;
		     i >= 0 && i < from->n_movable; i += step, x->steps++) {
			struct plan_shard *s = from->movable[i];
			double distance = s->position - to->position;

			if (!by_load && best &&
			    distance * distance > cost(best, to, false))
				break;
			if (!s->stays &&
			    (by_load ? evens_load(x, s, gap)
				     : evens_bytes(x, s, to, gap)) &&
			    (!best || is_better(s, best, to, by_load)))
				best = s;
		}
	return best;
}

static void
even_out(struct homes *x, bool by_load)
{
	struct home *from, *to;

	for (struct home *h = x->list; h < x->end; h++)
		h->spent = by_load && !h->busy;
	while ((from = heaviest(x, by_load)) && (to = lightest(x, by_load))) {
		struct plan_shard *s = choose(x, from, to, by_load);

		if (s)
			send_with_entries(x, s, to);
		else
			from->spent = true;
	}
}

/* A load with ascending keys fills the last shard. While that is small, it goes
 * to the lightest group, so that the rows arrive where they can stay. */
static void
steer_load(struct homes *x, struct plan_table *t)
{
	struct plan_shard *s = &t->shards[t->n - 1];
	const struct home *from = x->of_group[s->is.target];
	struct home *to;
	uint64_t gap;

	if (!t->loading || t->n == 1 || t->frozen || t->parts || s->follows ||
	    !from || s->is.group != s->is.target || !(to = lightest(x, false)))
		return;
	gap = from->bytes > to->bytes ? from->bytes - to->bytes : 0;
	if (gap > x->plan->in->shard_bytes / 2 &&
	    s->fact.bytes <= gap / TAIL_DIVISOR && !mutate("load_not_steered"))
		send(x, s, to);
}

/* Empties the groups that are not in use as homes. */
static void
evacuate(struct homes *x, struct plan_table *t)
{
	struct home *to;

	for (struct plan_shard *s = t->shards; s < t->shards + t->n; s++)
		if (!t->frozen && !s->follows && !x->of_group[s->is.target] &&
		    (to = lightest(x, false)))
			send(x, s, to);
}

static void
shuffle(struct homes *x, struct plan_table *t)
{
	const struct plan *p = x->plan;
	struct plan_shard *s =
	    &t->shards[cl_plan_random(p->in, t->def->id, 2) % t->n];
	struct home *to =
	    &x->list[cl_plan_random(p->in, t->def->id, 3) % p->n_homes];

	if (to->up && t->rows && !t->stored->parts)
		send(x, s, to);
}

void
cl_plan_targets(struct plan *p)
{
	struct homes x = homes_of(p);

	for (struct plan_table *t = p->tables; t < p->tables + p->n_tables; t++)
		evacuate(&x, t);
	for (struct plan_family *f = p->families; f; f = f->next)
		evacuate(&x, &f->bands);
	if (p->n_homes > 1 && !p->partial) {
		for (uint32_t i = 0; p->by_bytes && i < p->n_tables; i++)
			steer_load(&x, &p->tables[i]);
		even_out(&x, true);
		if (p->by_bytes)
			even_out(&x, false);
	}
	for (struct plan_table *t = p->tables; t < p->tables + p->n_tables; t++)
		if (!t->frozen && p->in->shuffle_seed)
			shuffle(&x, t);
}
