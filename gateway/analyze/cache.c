/* A worker's cache of statistics, which evicts the least recently used. */
#include "cluster/object_ids.h"
#include "gateway/analyze/analyze_int.h"

#define ENTRIES_MAX 8192u
#define BYTES_MAX   (32u << 20)

/* A statement may ask many times, so each arena has only one reference. */
struct pin {
	struct list link;
	struct gw_held *held;
	const struct arena *arena;
	const struct sql_statistics *fitted;
};

struct gw_held *
gw_held_new(struct str body)
{
	struct arena *a = arena_new(NULL, "statistics");
	struct gw_held *h = NEW(a, struct gw_held);

	h->arena = a;
	h->references = 1;
	list_init(&h->pins);
	h->body = arena_str(a, body);
	h->statistics = sql_statistics_decode(a, h->body);
	return h;
}

void
gw_held_release(struct gw_held *h)
{
	if (h && !--h->references)
		arena_free(h->arena);
}

static void
unpin_ev(void *arg)
{
	struct pin *p = arg;

	list_del(&p->link);
	gw_held_release(p->held);
}

const struct sql_statistics *
gw_held_pin(struct gw_held *h, struct arena *a, const struct cl_catalog *c,
    const struct cl_table *t)
{
	struct pin *p;

	if (!h || !h->statistics || !h->statistics->sampled)
		return NULL;
	for (struct list *l = h->pins.prev; l != &h->pins; l = l->prev)
		if (LIST_ENTRY(l, struct pin, link)->arena == a)
			return LIST_ENTRY(l, struct pin, link)->fitted;
	p = NEW(a, struct pin);
	*p = (struct pin){.held = h,
	    .arena = a,
	    .fitted = sql_statistics_fit(a, h->statistics, c, t)};
	arena_cleanup(a, unpin_ev, p);
	h->references++;
	list_push(&h->pins, &p->link);
	return p->fitted;
}

static void
empty(struct gw_analyzer *z, struct gw_cached *e)
{
	z->bytes -= e->held ? arena_bytes(e->held->arena) : 0;
	gw_held_release(e->held);
	e->held = NULL;
	e->version = 0;
}

static void
free_ev(void *arg)
{
	struct gw_analyzer *z = arg;

	LIST_FOREACH(l, &z->by_use)
	empty(z, LIST_ENTRY(l, struct gw_cached, use));
}

void
gw_cache_init(struct gw_analyzer *z)
{
	for (uint32_t i = 0; i < GW_CACHE_CHAINS; i++)
		list_init(&z->chains[i]);
	list_init(&z->by_use);
	arena_cleanup(z->arena, free_ev, z);
}

void
gw_analyze_forget_listed(
    struct gw_worker *w, const struct cl_catalog *c, uint32_t lap)
{
	struct gw_analyzer *z = w->analyzer;

	if (!z)
		return;
	LIST_FOREACH(l, &z->by_use)
	{
		struct gw_cached *e = LIST_ENTRY(l, struct gw_cached, use);

		if (!cl_id_is_listed_since(c, lap, e->table))
			continue;
		empty(z, e);
		e->current = false;
	}
}

static struct gw_cached *
unused_entry(struct gw_analyzer *z)
{
	struct list *l = z->by_use.next;
	struct gw_cached *e;

	if (z->entries < ENTRIES_MAX) {
		z->entries++;
		return NEW(z->arena, struct gw_cached);
	}
	while (LIST_ENTRY(l, struct gw_cached, use)->busy)
		l = l->next;
	e = LIST_ENTRY(l, struct gw_cached, use);
	empty(z, e);
	list_del(&e->chain);
	list_del(&e->use);
	list_del(&e->queue);
	return e;
}

struct gw_cached *
gw_cache_find(struct gw_analyzer *z, uint32_t table, bool add)
{
	struct list *chain = &z->chains[table % GW_CACHE_CHAINS];
	struct gw_cached *e = NULL;

	LIST_FOREACH(l, chain)
	if (LIST_ENTRY(l, struct gw_cached, chain)->table == table)
		e = LIST_ENTRY(l, struct gw_cached, chain);
	if (!add)
		return e;
	if (!e) {
		e = unused_entry(z);
		*e = (struct gw_cached){.table = table};
		list_push(chain, &e->chain);
	}
	list_del(&e->use);
	list_push(&z->by_use, &e->use);
	return e;
}

void
gw_cache_put(
    struct gw_analyzer *z, const struct cl_analysis *head, struct str body)
{
	struct gw_cached *e = gw_cache_find(z, head->table, true);

	if (head->version <= e->version)
		return;
	empty(z, e);
	e->held = gw_held_new(body);
	e->version = head->version;
	e->rows = head->rows;
	z->bytes += arena_bytes(e->held->arena);
	for (struct list *l = z->by_use.next;
	     z->bytes > BYTES_MAX && l != &e->use; l = l->next) {
		struct gw_cached *old = LIST_ENTRY(l, struct gw_cached, use);

		old->current &= !old->held;
		empty(z, old);
	}
}
