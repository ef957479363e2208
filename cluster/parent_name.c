#include "cluster/parent_name.h"

#include <xxhash.h>

#include "cluster/hierarchy.h"
#include "cluster/pending.h"
#include "cluster/site.h"

uint32_t
cl_table_name_hash(const struct cl_table *t)
{
	uint32_t hash =
	    (uint32_t)XXH3_64bits_withSeed(t->name.p, t->name.len, t->schema);

	return hash ? hash : 1;
}

struct cl_cond
cl_name_cond(struct arena *a, uint32_t oid, uint32_t hash)
{
	struct buf key;

	buf_init(&key, a);
	buf_be32(&key, oid);
	return (struct cl_cond){
	    CL_COND_SCHEMA, buf_view(&key), (uint64_t)hash << 32};
}

bool
cl_cond_is_name(const struct cl_cond *c)
{
	return c->kind == CL_COND_SCHEMA && c->arg && !(uint32_t)c->arg &&
	       !cl_cond_is_site(c);
}

const struct cl_table *
cl_name_cond_table(const struct cl_catalog *stored, const struct cl_cond *c)
{
	struct cur key = cur_of(c->key);
	const struct cl_table *t = cl_table_by_oid(stored, cur_be32(&key));

	return t && cl_table_name_hash(t) == c->arg >> 32 &&
		       !cl_table_renamer(stored, t->id)
		   ? t
		   : NULL;
}

uint32_t
cl_table_renamer(const struct cl_catalog *stored, uint32_t id)
{
	const struct cl_object *hold = cl_find(stored, CL_HOLD, id);
	struct arena *a;
	struct cl_hold h;
	bool renames;

	if (!hold)
		return 0;
	a = arena_new(NULL, "hold");
	renames = cl_hold_read(a, hold, &h) && h.renames_parent;
	arena_free(a);
	return renames ? h.txn : 0;
}

static void
add_ancestor(struct arena *a, const struct cl_catalog *c, uint32_t oid,
    struct cl_ancestors *to)
{
	const struct cl_table *t = cl_table_by_oid(c, oid);

	for (uint32_t i = 0; t && i < to->n; i++)
		if (to->items[i] == t)
			return;
	if (!t)
		return;
	to->items = arena_more(
	    a, to->items, to->n, &to->cap, sizeof(const struct cl_table *));
	to->items[to->n++] = t;
	cl_ancestors_add(a, c, t, to);
}

void
cl_ancestors_add(struct arena *a, const struct cl_catalog *c,
    const struct cl_table *t, struct cl_ancestors *to)
{
	add_ancestor(a, c, t->partitioning.parent, to);
	for (uint32_t i = 0; i < t->n_parents; i++)
		add_ancestor(a, c, t->parents[i], to);
}
