#include "gateway/task/ended.h"

#include <pthread.h>

#include "base/map.h"
#include "gateway/relay/relay.h"
#include "gateway/task/task.h"
#include "sql/parse/redact.h"

/* Each kind has its own ring, so index builds do not displace backups. */
#define KINDS CL_TASK_VALIDATION
#define KEPT  32u

struct place {
	struct cl_ended_task task; /* kind 0: the place is empty */
	char gateway[CL_NAME_MAX], detail[CL_NAME_MAX], message[CL_NAME_MAX];
	char sqlstate[5];
};

struct gw_ended_tasks {
	pthread_mutex_t lock;
	uint32_t next[KINDS];
	struct place places[KINDS][KEPT];
};

struct gw_ended_tasks *
gw_ended_new(struct arena *a)
{
	struct gw_ended_tasks *all = NEW(a, struct gw_ended_tasks);

	pthread_mutex_init(&all->lock, NULL);
	return all;
}

static struct str
keep(char *room, struct str text)
{
	if (text.len)
		memcpy(room, text.p, text.len);
	return str_of(room, text.len);
}

static void
store(struct gw_ended_tasks *all, const struct cl_ended_task *x)
{
	struct place *p;

	ASSERT(x->kind >= 1 && x->kind <= KINDS);
	pthread_mutex_lock(&all->lock);
	p = &all->places[x->kind - 1][all->next[x->kind - 1]++ % KEPT];
	p->task = *x;
	p->task.gateway = keep(p->gateway, x->gateway);
	p->task.detail = keep(p->detail, x->detail);
	p->task.sqlstate = keep(p->sqlstate, x->sqlstate);
	p->task.message = keep(p->message, x->message);
	pthread_mutex_unlock(&all->lock);
}

void
gw_ended_add(
    struct gw_worker *w, const struct cl_task_info *t, const struct err *e)
{
	struct arena *a = arena_new(NULL, "ended task");
	struct cl_ended_task x = {.id = t->id,
	    .kind = t->kind,
	    .role = t->role,
	    .database = t->database,
	    .relation = t->relation,
	    .started = t->started,
	    .ended = world_wall_us(w->world),
	    .rows = t->rows,
	    .bytes = t->bytes,
	    .gateway = gw_task_clipped(a, t->gateway),
	    .detail = gw_task_clipped(a, t->detail)};

	if (e) {
		x.detail = gw_task_clipped(a, sql_redact_urls(a, t->detail));
		x.sqlstate = str_c(e->sqlstate);
		x.message = gw_task_clipped(
		    a, sql_redact_error(a, e, x.detail, false).message);
	}
	if (!w->ended_tasks)
		w->ended_tasks = gw_ended_new(w->world->arena);
	store(w->ended_tasks, &x);
	arena_free(a);
}

void
gw_ended_serve(const struct gw_worker *w, struct buf *answer)
{
	struct gw_ended_tasks *all = w->ended_tasks;
	struct cl_ended_tasks out = {.n_items = 0};

	if (!all)
		return;
	out.items = NEW_N(answer->arena, struct cl_ended_task, KINDS * KEPT);
	pthread_mutex_lock(&all->lock);
	for (uint32_t i = 0; i < KINDS * KEPT; i++)
		if (all->places[i / KEPT][i % KEPT].task.kind)
			out.items[out.n_items++] =
			    all->places[i / KEPT][i % KEPT].task;
	cl_msg_encode(answer, CL_MSG_ENDED_TASKS, &out);
	pthread_mutex_unlock(&all->lock);
}

struct collection {
	struct arena *arena;
	struct cl_ended_tasks all;
	uint32_t cap;
	struct map *seen;
};

/* Each worker of a gateway answers with the same tasks. A task that another
 * gateway has continued ends once on each. */
static void
add_answer(void *arg, void *msg)
{
	const struct cl_ended_tasks *in = msg;
	struct collection *c = arg;

	for (uint32_t i = 0; i < in->n_items; i++) {
		const uint64_t key[] = {in->items[i].id, in->items[i].ended};

		if (map_get(c->seen, MAP_KEY(&key)))
			continue;
		map_put(c->seen, MAP_KEY(&key), c);
		c->all.items = arena_more(c->arena, c->all.items,
		    c->all.n_items, &c->cap, sizeof *in->items);
		c->all.items[c->all.n_items++] = in->items[i];
	}
}

struct err *
gw_ended_collect(struct gw_stmt *s, struct arena *a, struct cl_ended_tasks *out)
{
	const struct cl_ended_tasks_get get = {0};
	struct collection c = {.arena = a, .seen = map_new(a)};

	TRY(gw_relay_gather(s, a,
	    (struct gw_letter){.kind = CL_MSG_ENDED_TASKS_GET, .msg = &get},
	    CL_MSG_ENDED_TASKS, add_answer, &c));
	*out = c.all;
	return NULL;
}
