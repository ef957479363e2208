#include "sql/partition/cache.h"

#include "sql/partition/tree.h"

#define ENTRIES 32u

/* A tree points into its catalog, so the entry holds a reference to that. */
struct entry {
	struct arena *arena;
	uint32_t refs;
	const struct cl_catalog *catalog;
	const struct sql_part_node *tree;
};

struct sql_part_cache {
	struct entry *entries[ENTRIES];
	uint32_t next; /* to be replaced */
};

static void
release(void *arg)
{
	struct entry *e = arg;

	if (e && !--e->refs)
		arena_free(e->arena);
}

static void
evict_below(struct sql_part_cache *c, uint64_t version)
{
	for (uint32_t i = 0; i < ENTRIES; i++)
		if (c->entries[i] &&
		    cl_catalog_version(c->entries[i]->catalog) < version) {
			release(c->entries[i]);
			c->entries[i] = NULL;
		}
}

static void
evict_all(void *arg)
{
	evict_below(arg, UINT64_MAX);
}

struct sql_part_cache *
sql_part_cache_new(struct arena *a)
{
	struct sql_part_cache *c = NEW(a, struct sql_part_cache);

	arena_cleanup(a, evict_all, c);
	return c;
}

/* Binding an expression may depend on the session's role and settings. */
static bool
has_plain_keys(const struct sql_part_node *node)
{
	for (uint32_t i = 0; i < node->key.n; i++)
		if (!node->key.columns[i])
			return false;
	for (uint32_t i = 0; i < node->n_children; i++)
		if (!has_plain_keys(node->children[i]))
			return false;
	return true;
}

static void
insert(struct sql_part_cache *c, struct entry *e)
{
	struct entry **slot = &c->entries[c->next++ % ENTRIES];

	cl_catalog_keep(
	    cl_catalog_ref((struct cl_catalog *)(uintptr_t)e->catalog),
	    e->arena);
	evict_below(c, cl_catalog_version(e->catalog));
	release(*slot);
	*slot = e;
	e->refs++;
}

struct err *
sql_part_cached(struct arena *a, const struct sql_env *env,
    const struct cl_table *t, const struct sql_part_node **out)
{
	struct sql_part_cache *c = env->partitions;
	struct arena *own;
	struct entry *e;
	struct err *failure;

	if (!c || t != cl_catalog_table(env->catalog, t->id))
		return sql_part_load(a, env, t, out);
	for (uint32_t i = 0; i < ENTRIES; i++) {
		e = c->entries[i];
		if (!e || e->catalog != env->catalog || e->tree->table != t)
			continue;
		e->refs++;
		arena_cleanup(a, release, e);
		*out = e->tree;
		return NULL;
	}
	own = arena_new(NULL, "partition tree");
	e = NEW(own, struct entry);
	*e = (struct entry){own, 1, env->catalog, NULL};
	arena_cleanup(a, release, e);
	failure = sql_part_load(own, env, t, &e->tree);
	if (failure)
		return err_copy(a, failure);
	if (has_plain_keys(e->tree))
		insert(c, e);
	*out = e->tree;
	return NULL;
}
