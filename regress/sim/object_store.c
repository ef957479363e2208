#include "regress/sim/object_store.h"

#include <errno.h>

#include "base/buf.h"
#include "base/filestore_backend.h"

#define SCHEME     "s3://"
#define LATENCY_US 30000u

struct view {
	struct filestore store;
	struct object_link *link;
	struct filestore *objects;
};

struct request {
	struct arena *arena;
	struct filestore *objects;
	const char *name;
	struct str bytes; /* empty: remove the file */
	bool conditional;
	struct str expected;
};

static struct view *
view_of(struct filestore *s)
{
	return CONTAINER(s, struct view, store);
}

/* Returns NULL if the link fails. */
static struct filestore *
reach(struct filestore *s)
{
	const struct view *v = view_of(s);

	return v->link->state == OBJECT_LINK_REFUSED ||
		       v->link->state == OBJECT_LINK_DEAD
		   ? NULL
		   : v->objects;
}

static int
apply(const struct request *r)
{
	const struct filestore_ops *ops = r->objects->ops;

	if (!r->bytes.len)
		return ops->remove(r->objects, r->name);
	return ops->replace(r->objects, r->arena, r->name,
	    r->conditional ? &r->expected : NULL, r->bytes);
}

static void
late_ev(void *arg)
{
	struct request *r = arg;

	(void)apply(r);
	arena_free(r->arena);
}

static int
change(struct filestore *s, const char *name, const struct str *expected,
    struct str bytes)
{
	struct object_link *l = view_of(s)->link;
	struct sim *sim = sim_host_sim(l->host);
	struct world *w = sim_host_world(l->host);
	struct request *r;
	struct arena *a;
	bool late;
	int code;

	/* A process that ends frees its writers outside any fiber. */
	if (!reach(s) || !fiber_self())
		return ECONNREFUSED;
	do
		(void)fiber_sleep(
		    w, world_mono_us(w) + rng_exp(&l->rng, LATENCY_US));
	while (l->state == OBJECT_LINK_HUNG);
	a = arena_new(sim_arena(sim), "request");
	r = NEW(a, struct request);
	*r = (struct request){a, l->objects,
	    arena_printf(a, "%s/%s", s->path + strlen(SCHEME), name),
	    arena_str(a, bytes), expected != NULL,
	    expected && expected->p ? arena_str(a, *expected) : STR_NONE};
	late = rng_below(&l->rng, 100) < l->late_percent;
	code = late && rng_below(&l->rng, 2) ? ETIMEDOUT : apply(r);
	sim_trace(sim, sim_host_name(l->host), "store: %s %s: %d%s",
	    bytes.len ? "put" : "remove", r->name, code, late ? ", late" : "");
	if (late)
		sim_at(sim, sim_now(sim) + rng_below(&l->rng, OBJECT_LATE_US),
		    late_ev, r);
	else
		arena_free(a);
	return code;
}

static int
view_create(struct filestore_file *f)
{
	f->state = NEW(f->arena, struct buf);
	buf_init(f->state, f->arena);
	return 0;
}

static int
view_append(struct filestore_file *f, struct str bytes)
{
	buf_str(f->state, bytes);
	return 0;
}

static int
view_close(struct filestore_file *f, bool durable)
{
	return durable ? change(f->store, f->name, NULL, buf_view(f->state))
		       : 0;
}

static int
view_size(struct filestore *s, const char *name, uint64_t *size)
{
	s = reach(s);
	return s ? s->ops->size(s, name, size) : ECONNREFUSED;
}

static int
view_read(struct filestore *s, const char *name, uint64_t offset, void *to,
    size_t len, size_t *got)
{
	s = reach(s);
	return s ? s->ops->read(s, name, offset, to, len, got) : ECONNREFUSED;
}

static int
view_list(
    struct filestore *s, const char *folder, struct filestore_names *names)
{
	s = reach(s);
	return s ? s->ops->list(s, folder, names) : ECONNREFUSED;
}

static int
view_remove(struct filestore *s, const char *name)
{
	return change(s, name, NULL, STR_NONE);
}

static int
view_replace(struct filestore *s, struct arena *a, const char *name,
    const struct str *expected, struct str bytes)
{
	(void)a;
	return change(s, name, expected, bytes);
}

static int
view_lock(struct filestore *s, enum filestore_locking how)
{
	(void)how;
	return reach(s) ? 0 : ECONNREFUSED;
}

static struct err *
view_sub(struct filestore *s, struct arena *a, const char *folder, bool create,
    struct filestore **out)
{
	(void)create;
	*out = object_store_open(view_of(s)->link, a,
	    filestore_join(a, s->path + strlen(SCHEME), folder));
	return NULL;
}

struct filestore *
object_store_open(struct object_link *link, struct arena *a, const char *folder)
{
	static const struct filestore_ops ops = {.create = view_create,
	    .append = view_append,
	    .close = view_close,
	    .size = view_size,
	    .read = view_read,
	    .list = view_list,
	    .remove = view_remove,
	    .replace = view_replace,
	    .lock = view_lock,
	    .sub = view_sub,
	    .remove_folder = filestore_remove_each};
	struct view *v = NEW(a, struct view);

	v->store.ops = &ops;
	v->store.path = arena_printf(a, SCHEME "%s", folder);
	v->link = link;
	ASSERT(!filestore_sub(link->objects, a, folder, true, &v->objects));
	return &v->store;
}
