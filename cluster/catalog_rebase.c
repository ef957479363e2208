#include "cluster/catalog_rebase.h"

#include "cluster/catalog_int.h"

struct difference {
	struct arena *arena;
	const struct cl_object **items;
	uint32_t n, cap, most;
};

bool
cl_catalog_has_same(const struct cl_catalog *c, const struct cl_object *o)
{
	const struct cl_object *own = cl_find(c, o->kind, o->id);

	return own == o || (own && o->stamp && own->stamp == o->stamp);
}

/* Returns false if there are too many. */
static bool
add(struct difference *d, const struct cl_object *o)
{
	if (d->n == d->most)
		return false;
	d->items = arena_more(d->arena, d->items, d->n, &d->cap,
	    sizeof(const struct cl_object *));
	d->items[d->n++] = o;
	return true;
}

/* Lists the changes that lead from `base` to `c`. */
static bool
compare(struct difference *d, const struct cl_catalog *c,
    const struct cl_catalog *base, enum cl_kind kind)
{
	const struct tree *own = c->live[kind], *other = base->live[kind];
	const struct cl_object *o;

	for (uint64_t id = 0;
	     (o = cl_item_object(tree_next_unshared(own, other, &id))); id++)
		if (!cl_catalog_has_same(base, o) && !add(d, o))
			return false;
	for (uint64_t id = 0; tree_next_unshared(other, own, &id); id++) {
		struct cl_object *gone;

		if (tree_get(own, id))
			continue;
		gone = NEW(d->arena, struct cl_object);
		*gone = (struct cl_object){
		    .kind = kind, .id = (uint32_t)id, .deleted = true};
		if (!add(d, gone))
			return false;
	}
	return true;
}

struct cl_catalog *
cl_catalog_rebase(
    struct cl_catalog *c, const struct cl_catalog *base, uint32_t most)
{
	struct difference d = {
	    arena_new(NULL, "catalog difference"), .most = most};
	bool few = c->version >= base->version;
	struct cl_catalog *out;

	for (enum cl_kind kind = CL_COUNTER; few && kind <= CL_KIND_MAX; kind++)
		few = compare(&d, c, base, kind);
	out = few ? cl_catalog_apply(base, c->version, d.items, d.n)
		  : cl_catalog_ref(c);
	arena_free(d.arena);
	return out;
}
