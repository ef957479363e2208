#include "storage/task/resident.h"

#include "base/arena_sized.h"
#include "base/priority.h"

struct unit {
	struct st_resident public;
	struct list link; /* in a list of its queue, except during its turn */
	bool awaited, idle;
	bool woken;         /* since its turn began */
	uint64_t *progress; /* by group */
	uint32_t n_groups, cap;
};

/* The units of one kind. */
struct queue {
	struct st_node *node;
	const struct st_page_kind *kind;
	struct arena *arena; /* of `units`; it is reset when they have ended */
	struct map *units;   /* by id */
	/* Units that are ready for a turn, by whether they are awaited. */
	struct list ready[2];
	struct list idle, delayed;
	uint64_t due_us;   /* no unit of these two lists is due earlier */
	size_t turns_left; /* in the cycle of take_next */
	bool woken;        /* a survey is due */
	struct cond wake;
};

struct st_residents {
	struct queue queues[ST_RESIDENT_END - ST_RESIDENT_FIRST];
};

static struct queue *
queue_of(struct st_node *n, enum st_resident_kind kind)
{
	ASSERT(kind >= ST_RESIDENT_FIRST && kind < ST_RESIDENT_END);
	return &n->residents->queues[kind - ST_RESIDENT_FIRST];
}

static uint64_t
now_us(const struct queue *q)
{
	return world_mono_us(q->node->world);
}

/* ---- the lists ---- */

static struct unit *
unit_of(struct list *link)
{
	return link ? LIST_ENTRY(link, struct unit, link) : NULL;
}

static void
put_aside(struct queue *q, struct list *list, struct unit *u, uint64_t due_us)
{
	list_push(list, &u->link);
	if (due_us < q->due_us)
		q->due_us = due_us;
}

static void
enqueue(struct queue *q, struct unit *u)
{
	list_del(&u->link);
	u->idle = false;
	if (u->public.not_before_us > now_us(q))
		put_aside(q, &q->delayed, u, u->public.not_before_us);
	else
		list_push(&q->ready[u->awaited], &u->link);
}

/* Enqueues the units of `idle` or `delayed` that are due, or all of them. */
static void
release(struct queue *q, struct list *list, bool all)
{
	uint64_t now = now_us(q);

	LIST_FOREACH_SAFE(at, list)
	{
		struct unit *u = LIST_ENTRY(at, struct unit, link);
		uint64_t due_us = list == &q->idle ? u->public.wake_us
						   : u->public.not_before_us;

		if (all || due_us <= now)
			enqueue(q, u);
		else if (due_us < q->due_us)
			q->due_us = due_us;
	}
}

/* Awaited units go first, but do not starve the others: a long build would
 * otherwise keep a repaired replica from serving its indexes. A cycle gives a
 * turn to each awaited unit that is ready, and then to one other unit. */
static struct unit *
take_next(struct queue *q)
{
	struct list *link;

	if (list_empty(&q->ready[false])) {
		q->turns_left = 0;
		return unit_of(list_pop(&q->ready[true]));
	}
	if (!q->turns_left) {
		q->turns_left = 1;
		LIST_FOREACH(at, &q->ready[true])
		q->turns_left++;
	}
	link = --q->turns_left ? list_pop(&q->ready[true]) : NULL;
	if (link)
		return unit_of(link);
	q->turns_left = 0;
	return unit_of(list_pop(&q->ready[false]));
}

/* ---- the fiber ---- */

static void
run_page(struct queue *q, struct st_task_page *p)
{
	struct err *e = st_page_run(p, q->kind->page);

	if (!e)
		return;
	p->unit->not_before_us = now_us(q) + ST_RETRY_US;
	if (err_is(e, ERRCODE_DISK_FULL))
		st_rest_until(q->node, p->unit->not_before_us);
}

/* Returns the unit's last plan. The turn's time starts with the work of its
 * first page, because the pause before that is mostly owed by other units. */
static enum st_unit_plan
run_turn(struct queue *q, struct unit *u)
{
	uint64_t until_us = 0;
	enum st_unit_plan plan;

	u->woken = false;
	u->public.wake_us = WORLD_FOREVER;
	do {
		struct st_task_page p = {.node = q->node,
		    .arena = arena_new(q->node->arena, "page"),
		    .unit = &u->public,
		    .begins_turn = !until_us};

		plan = q->kind->resident->plan(&p);
		if (plan == ST_UNIT_PAGE)
			run_page(q, &p);
		if (!until_us)
			until_us = p.begun_us + ST_TURN_US;
		arena_free(p.arena);
	} while (plan == ST_UNIT_PAGE && q->node->state == ST_NODE_SERVING &&
		 now_us(q) < until_us && u->public.not_before_us <= now_us(q));
	return plan;
}

static void
end_turn(struct queue *q, struct unit *u, enum st_unit_plan plan)
{
	if (plan == ST_UNIT_PAGE || u->woken) {
		enqueue(q, u);
	} else if (plan == ST_UNIT_IDLE) {
		u->idle = true;
		put_aside(q, &q->idle, u, u->public.wake_us);
	} else {
		map_del(q->units, MAP_KEY(&u->public.id));
		arena_free(u->public.arena);
	}
	if (!map_count(q->units)) {
		arena_reset(q->arena);
		q->units = map_new(q->arena);
	}
}

static void
runner(void *arg)
{
	struct queue *q = arg;
	struct st_node *n = q->node;

	while (n->state == ST_NODE_SERVING) {
		struct unit *u;

		if (q->woken) {
			q->woken = false;
			if (q->kind->resident->survey)
				q->kind->resident->survey(n);
			release(q, &q->idle, true);
		}
		if (q->due_us <= now_us(q)) {
			q->due_us = WORLD_FOREVER;
			release(q, &q->idle, false);
			release(q, &q->delayed, false);
		}
		u = take_next(q);
		if (u) {
			end_turn(q, u, run_turn(q, u));
			/* A turn need not wait, and each index of a new node
			 * has one after every wake-up. */
			(void)priority_poll(now_us(q));
		} else {
			cond_wait(&q->wake, q->due_us);
			priority_reset();
		}
	}
	st_background_end(n);
}

void
st_residents_init(struct st_node *n, const struct st_page_kind *kind)
{
	struct queue *q;

	if (!n->residents)
		n->residents = NEW(n->arena, struct st_residents);
	q = queue_of(n, (enum st_resident_kind)kind->number);
	*q = (struct queue){.node = n,
	    .kind = kind,
	    .arena = arena_new(n->arena, "resident units"),
	    .due_us = WORLD_FOREVER,
	    .woken = true};
	q->units = map_new(q->arena);
	list_init(&q->ready[false]);
	list_init(&q->ready[true]);
	list_init(&q->idle);
	list_init(&q->delayed);
	cond_init(&q->wake, n->world);
}

void
st_residents_start(struct st_node *n, enum st_resident_kind kind)
{
	struct queue *q = queue_of(n, kind);

	st_background(n, q->kind->resident->name, runner, q);
}

void
st_residents_wake(struct st_node *n, enum st_resident_kind kind)
{
	struct queue *q = queue_of(n, kind);

	q->woken = true;
	if (q->kind->resident->survey || map_count(q->units) ||
	    n->state > ST_NODE_SERVING)
		cond_signal(&q->wake);
}

/* ---- units ---- */

struct st_resident *
st_resident_add(
    struct st_node *n, enum st_resident_kind kind, uint32_t id, bool awaited)
{
	struct queue *q = queue_of(n, kind);
	struct unit *u = map_get(q->units, MAP_KEY(&id));
	/* A unit that is ready keeps its place in the order of turns. */
	bool moves =
	    !u || u->idle || (list_linked(&u->link) && u->awaited != awaited);

	if (!u) {
		/* A node that starts has a unit for each index. */
		struct arena *a =
		    arena_new_sized(n->arena, "resident unit", sizeof *u);

		u = NEW(a, struct unit);
		u->public = (struct st_resident){.id = id, .arena = a};
		map_put(q->units, MAP_KEY(&id), u);
	}
	u->awaited = awaited;
	u->woken = true;
	if (moves) {
		enqueue(q, u);
		cond_signal(&q->wake);
	}
	return &u->public;
}

uint64_t *
st_resident_progress(struct st_resident *resident, uint16_t group)
{
	struct unit *u = CONTAINER(resident, struct unit, public);

	while (u->n_groups <= group) {
		u->progress = arena_more(resident->arena, u->progress,
		    u->n_groups, &u->cap, sizeof *u->progress);
		u->progress[u->n_groups++] = 0;
	}
	return &u->progress[group];
}

uint64_t
st_resident_rows(
    struct st_node *n, enum st_resident_kind kind, uint32_t id, uint16_t group)
{
	const struct unit *u = map_get(queue_of(n, kind)->units, MAP_KEY(&id));

	return u && group < u->n_groups ? u->progress[group] / 2 : 0;
}
