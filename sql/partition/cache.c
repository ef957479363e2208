#include "sql/partition/cache.h"

#include "cluster/catalog_stamp.h"
#include "expr/extension/extension.h"
#include "expr/property.h"
#include "sql/partition/representatives.h"
#include "sql/partition/tree.h"

#define ENTRIES   256u
#define BYTES_MAX (16u << 20) /* of all trees but the newest */
/* An entry keeps objects alive that later catalogs have replaced, so it expires
 * after so many versions. */
#define AGE_MAX 4096u

/* What a tree depends on, apart from its keys that each statement binds. */
struct basis {
	const struct cl_table *table;
	const struct cl_locale *locale; /* of the database */
	uint64_t collations;            /* this and the next are stamps */
	uint32_t partitions;
	uint32_t level;
};

/* A tree points into its catalog, so the entry holds a reference to that. */
struct entry {
	struct arena *arena;
	uint32_t refs;
	uint64_t version; /* of that catalog */
	struct basis basis;
	const struct sql_part_node *tree;
	bool binds_below; /* a key below the root's cannot be shared */
	const struct cl_table **representatives; /* NULL until a write asks */
	uint32_t n_representatives;
	size_t bytes;
};

struct sql_part_cache {
	struct entry *entries[ENTRIES]; /* the most recently used one first */
	uint32_t n;
};

/* ---- entries ---- */

static void
release(void *arg)
{
	struct entry *e = arg;

	if (!--e->refs)
		arena_free(e->arena);
}

static void
evict_all(void *arg)
{
	struct sql_part_cache *c = arg;

	while (c->n)
		release(c->entries[--c->n]);
}

struct sql_part_cache *
sql_part_cache_new(struct arena *a)
{
	struct sql_part_cache *c = NEW(a, struct sql_part_cache);

	arena_cleanup(a, evict_all, c);
	return c;
}

static struct basis
basis_of(const struct sql_env *env, const struct cl_table *t)
{
	const struct cl_catalog *c = env->catalog;
	const struct cl_cluster *cluster = cl_catalog_cluster(c);

	return (struct basis){t, cl_database_locale(c, t->database),
	    cl_kind_stamp(c, CL_COLLATION), cl_partitions_stamp(c, t->id),
	    cluster ? cluster->level : 0};
}

static bool
same_basis(const struct basis *x, const struct basis *y)
{
	return x->table == y->table && x->partitions == y->partitions &&
	       x->collations == y->collations && x->level == y->level &&
	       (x->locale == y->locale ||
		   (cl_locale_same(x->locale, y->locale) &&
		       x->locale->libc_order == y->locale->libc_order &&
		       str_eq(x->locale->version, y->locale->version)));
}

static void
move_to_front(struct sql_part_cache *c, uint32_t i)
{
	struct entry *e = c->entries[i];

	memmove(c->entries + 1, c->entries, i * sizeof e);
	c->entries[0] = e;
}

static struct entry *
find(struct sql_part_cache *c, const struct basis *basis, uint64_t version)
{
	for (uint32_t i = 0; i < c->n; i++)
		if (same_basis(&c->entries[i]->basis, basis) &&
		    c->entries[i]->version + AGE_MAX > version) {
			move_to_front(c, i);
			return c->entries[0];
		}
	return NULL;
}

/* Also evicts the trees that the same table had in earlier versions. */
static void
insert(struct sql_part_cache *c, struct entry *e)
{
	size_t bytes = 0;
	uint32_t kept = 0;

	for (uint32_t i = 0; i < c->n; i++) {
		struct entry *old = c->entries[i];
		uint32_t age_max =
		    old->basis.table->id == e->basis.table->id ? 1 : AGE_MAX;

		if (old->version + age_max <= e->version ||
		    bytes + old->bytes > BYTES_MAX || kept == ENTRIES - 1) {
			release(old);
		} else {
			bytes += old->bytes;
			c->entries[kept++] = old;
		}
	}
	c->entries[kept] = e;
	c->n = kept + 1;
	move_to_front(c, kept);
	e->refs++;
}

/* ---- keys ---- */

static bool
is_private_ev(const struct expr *e, void *arg)
{
	(void)arg;
	return e->site || ex_type_kind(e->type) != EX_KIND_BUILTIN ||
	       (e->node == EX_CALL && ex_extension_of_name(e->u.func->name));
}

/* Binding an expression may depend on the session's role and settings, and on
 * routines and types, unless it is made of immutable built-in parts alone. */
static bool
has_shared_key(const struct sql_part_node *node)
{
	const struct sql_part_key *key = &node->key;

	for (uint32_t i = 0; i < key->n; i++)
		if (!sql_part_key_written_column(key, i) &&
		    (node->table->partitioning.key->n_references ||
			!ex_can_travel(key->orders[i]) ||
			ex_any_node(key->orders[i], is_private_ev, NULL)))
			return false;
	return true;
}

static bool
has_private_key_below(const struct sql_part_node *node)
{
	for (uint32_t i = 0; i < node->n_children; i++)
		if (!has_shared_key(node->children[i]) ||
		    has_private_key_below(node->children[i]))
			return true;
	return false;
}

/* Replaces *node by a copy with the session's own keys, where it needs them.
 * The bounds stay, because they depend only on the keys' types and collations.
 */
static struct err *
bind_keys(struct arena *a, const struct sql_env *env,
    const struct cl_table *layout, bool below, struct sql_part_node **node)
{
	bool shared = has_shared_key(*node);
	struct sql_part_node *own;

	if (!(*node)->key.strategy || (shared && !below))
		return NULL;
	TRY(sql_check_stack(a, 0));
	own = *node = arena_dup(a, *node, sizeof *own);
	if (!shared)
		TRY(sql_part_node_bind(a, env, own, layout));
	if (!below || !own->n_children)
		return NULL;
	own->children = arena_dup(
	    a, own->children, own->n_children * sizeof *own->children);
	for (uint32_t i = 0; i < own->n_children; i++)
		TRY(bind_keys(a, env, layout, true, &own->children[i]));
	return NULL;
}

/* ---- lookups ---- */

static struct err *
load(struct arena *a, const struct sql_env *env, const struct basis *basis,
    struct entry **out)
{
	struct arena *own = arena_new(NULL, "partition tree");
	struct entry *e = NEW(own, struct entry);
	struct err *failure;

	*e = (struct entry){
	    own, 1, cl_catalog_version(env->catalog), .basis = *basis};
	arena_cleanup(a, release, e);
	cl_catalog_keep(
	    cl_catalog_ref((struct cl_catalog *)(uintptr_t)env->catalog), own);
	failure = sql_part_load(own, env, basis->table, &e->tree);
	if (failure)
		return err_copy(a, failure);
	e->binds_below = has_private_key_below(e->tree);
	e->bytes = arena_bytes(own);
	insert(env->partitions, e);
	*out = e;
	return NULL;
}

struct err *
sql_part_cached(struct arena *a, const struct sql_env *env,
    const struct cl_table *t, const struct sql_part_node **out)
{
	struct sql_part_node *root;
	struct basis basis;
	struct entry *e;

	if (!env->partitions || t != cl_catalog_table(env->catalog, t->id))
		return sql_part_load(a, env, t, out);
	basis = basis_of(env, t);
	e = find(env->partitions, &basis, cl_catalog_version(env->catalog));
	if (!e) {
		TRY(load(a, env, &basis, &e));
		*out = e->tree;
		return NULL;
	}
	e->refs++;
	arena_cleanup(a, release, e);
	root = (struct sql_part_node *)(uintptr_t)e->tree;
	TRY(bind_keys(a, env, t, e->binds_below, &root));
	*out = root;
	return NULL;
}

/* It loads only whole trees. A foreign key's action may reach every table of a
 * tree, and their subtrees would evict all other entries. */
const struct cl_table *const *
sql_part_representatives(struct arena *a, const struct sql_env *env,
    const struct cl_table *t, uint32_t *n)
{
	const struct cl_catalog *c = env->catalog;
	const struct cl_table *stored = cl_catalog_table(c, t->id);
	struct basis basis;
	struct entry *e;

	if (!env->partitions || !stored || !stored->partitioning.strategy)
		return cl_descendants(a, c, t, n);
	basis = basis_of(env, stored);
	e = find(env->partitions, &basis, cl_catalog_version(c));
	if (!e && (stored->partitioning.parent || load(a, env, &basis, &e)))
		return sql_part_find_representatives(a, c, stored, n);
	if (!e->representatives)
		e->representatives = sql_part_find_representatives(
		    e->arena, c, stored, &e->n_representatives);
	*n = e->n_representatives;
	return arena_dup(
	    a, e->representatives, *n * sizeof *e->representatives);
}
