#include "gateway/task/task.h"

#include "base/conf.h"
#include "cluster/locks.h"
#include "gateway/relay/relay.h"
#include "gateway/task/ended.h"
#include "gateway/worker/shortened.h"

/* Ids are above those of the catalog, which name builds without a statement,
 * and short enough for a double. */
#define ID_FIRST (UINT64_C(1) << 40)
#define ID_COUNT (UINT64_C(1) << 48)
/* A worker's answer has at most so many tasks, so that it fits a letter. */
#define LISTED_MAX 512u

static struct list *
tasks_of(struct gw_worker *w)
{
	if (!w->tasks) {
		w->tasks = NEW(w->world->arena, struct list);
		list_init(w->tasks);
	}
	return w->tasks;
}

static void
end_ev(void *arg)
{
	list_del(&((struct gw_task *)arg)->link);
}

struct gw_task *
gw_task_begin(struct gw_stmt *s, struct arena *a, enum cl_task_kind kind)
{
	struct gw_worker *w = s->worker;
	struct gw_task *t = NEW(a, struct gw_task);

	t->stmt = s;
	t->fiber = fiber_self();
	t->info = (struct cl_task_info){
	    .id = ID_FIRST + world_random_below(w->world, ID_COUNT),
	    .kind = (uint8_t)kind,
	    .pid = s->ops->usage ? cl_session_pid(s->ops->session) : 0,
	    .role = s->as_role,
	    .started = world_wall_us(w->world),
	    .gateway =
		str_c(w->settings ? conf_text(w->settings, "listen") : "")};
	list_push(tasks_of(w), &t->link);
	arena_cleanup(a, end_ev, t);
	return t;
}

void
gw_task_end(struct gw_task *t, const struct err *e)
{
	gw_ended_add(t->stmt->worker, &t->info, e);
	list_del(&t->link);
}

struct gw_task *
gw_task_current(struct gw_worker *w, enum cl_task_kind kind)
{
	LIST_FOREACH(at, tasks_of(w))
	{
		struct gw_task *t = LIST_ENTRY(at, struct gw_task, link);

		if (t->fiber == fiber_self() && t->info.kind == kind)
			return t;
	}
	return NULL;
}

struct str
gw_task_clipped(struct arena *a, struct str text)
{
	size_t bad;

	if (text.len > CL_NAME_MAX)
		text.len = CL_NAME_MAX;
	if (!str_utf8(text, &bad))
		text.len = bad;
	return arena_str(a, text);
}

static struct cl_tasks
serve_here(struct gw_worker *w, struct arena *a, uint64_t cancel)
{
	struct cl_tasks out = {.n_items = 0};
	uint32_t cap = 0;

	LIST_FOREACH(at, tasks_of(w))
	{
		const struct gw_task *t = LIST_ENTRY(at, struct gw_task, link);
		struct cl_task_info *x;

		if (t->info.id == cancel)
			fiber_cancel(t->fiber);
		if (out.n_items == LISTED_MAX)
			continue;
		out.items = arena_more(
		    a, out.items, out.n_items, &cap, sizeof *out.items);
		x = &out.items[out.n_items++];
		*x = t->info;
		x->gateway = gw_task_clipped(a, x->gateway);
		x->phase = gw_task_clipped(a, x->phase);
		x->detail = gw_task_clipped(a, x->detail);
	}
	return out;
}

void
gw_tasks_serve(
    struct gw_worker *w, const struct cl_tasks_get *m, struct buf *answer)
{
	struct cl_tasks out = serve_here(w, answer->arena, m->cancel);

	if (out.n_items)
		cl_msg_encode(answer, CL_MSG_TASKS, &out);
}

struct listing {
	struct arena *arena;
	struct cl_tasks all;
	uint32_t cap;
	bool shortened;
};

static void
add_tasks(void *arg, void *msg)
{
	const struct cl_tasks *in = msg;
	struct listing *out = arg;
	struct cl_tasks *all = &out->all;

	out->shortened |= in->n_items >= LISTED_MAX;
	for (uint32_t i = 0; i < in->n_items; i++) {
		all->items = arena_more(out->arena, all->items, all->n_items,
		    &out->cap, sizeof *all->items);
		all->items[all->n_items++] = in->items[i];
	}
}

static struct err *
ask_workers(
    struct gw_stmt *s, struct arena *a, uint64_t cancel, struct listing *out)
{
	struct gw_relay *relay = s->worker->relay;
	const struct cl_tasks_get get = {cancel};
	struct cl_tasks own;

	if (relay && gw_has_level(s, CL_FEATURE_TASKS) &&
	    gw_relay_possible(relay))
		return gw_relay_gather(s, a,
		    (struct gw_letter){.kind = CL_MSG_TASKS_GET, .msg = &get},
		    CL_MSG_TASKS, add_tasks, out);
	own = serve_here(s->worker, a, cancel);
	add_tasks(out, &own);
	return NULL;
}

struct err *
gw_tasks_ask(
    struct gw_stmt *s, struct arena *a, uint64_t cancel, struct cl_tasks *out)
{
	struct listing listing = {.arena = a};

	TRY(ask_workers(s, a, cancel, &listing));
	if (listing.shortened && !cancel)
		gw_warn_shortened(s, a, "jobs", "gateway thread", LISTED_MAX);
	*out = listing.all;
	return NULL;
}

bool
gw_tasks_have(const struct cl_tasks *all, uint64_t id)
{
	for (uint32_t i = 0; i < all->n_items; i++)
		if (all->items[i].id == id)
			return true;
	return false;
}
