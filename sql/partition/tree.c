/* Loads partition trees from the catalog, and finds the partition of a row. */
#include "sql/partition/tree.h"

#include <stdlib.h>

#include "cluster/msg.h"
#include "cluster/oid.h"
#include "cluster/pending.h"
#include "cluster/system_column.h"
#include "sql/constraint/author.h"

/* ---- the catalog ---- */

const struct cl_table *
sql_part_parent(const struct cl_catalog *c, const struct cl_table *t)
{
	const struct cl_object *o =
	    t->partitioning.parent
		? cl_relation_by_oid(c, t->partitioning.parent)
		: NULL;

	return o && o->kind == CL_TABLE ? &o->u.table : NULL;
}

/* The hold is passive until the writers have ended. */
bool
sql_part_is_detaching(
    struct arena *a, const struct cl_catalog *c, const struct cl_table *t)
{
	const struct cl_object *after;
	struct cl_pending record;
	struct cl_hold h;

	if (!t->partitioning.parent ||
	    !cl_hold_read(a, cl_find(c, CL_HOLD, t->id), &h) ||
	    !cl_pending_read(cl_find(c, CL_PENDING, h.txn), &record) ||
	    record.decision || !(h.passive || record.concurrent))
		return false;
	after = cl_hold_image(a, c, &h, h.after);
	return after && !after->u.table.partitioning.parent;
}

bool
sql_part_is_leaving(
    struct arena *a, const struct cl_catalog *c, const struct cl_table *t)
{
	return t->partitioning.detach_pending || sql_part_is_detaching(a, c, t);
}

bool
sql_part_is_pending_below(const struct cl_catalog *c,
    const struct cl_table *root, const struct cl_table *t)
{
	for (; t && t->id != root->id; t = sql_part_parent(c, t))
		if (t->partitioning.detach_pending)
			return true;
	return false;
}

const struct cl_table **
sql_part_tables(struct arena *a, const struct cl_catalog *c,
    const struct cl_table *t, uint32_t *n)
{
	const struct cl_table **all = arena_dup(a, &t, sizeof t);
	uint32_t cap = *n = 1;

	for (uint32_t i = 0; i < *n; i++) {
		size_t at = 0;

		while (all[i]->partitioning.strategy &&
		       (t = cl_partition_each(c, cl_table_oid(all[i]), &at))) {
			all = arena_more(a, all, *n, &cap, sizeof t);
			all[(*n)++] = t;
		}
	}
	return all;
}

const struct cl_column *
sql_part_column(
    const struct cl_table *from, uint32_t id, const struct cl_table *to)
{
	const struct cl_column *c = cl_table_column_id(from, id);

	if (cl_is_system_column(id))
		return c;
	return c && sql_column_visible(c) ? cl_table_column(to, c->name) : NULL;
}

struct err *
sql_part_match(struct arena *a, const struct cl_table *from, uint32_t id,
    const struct cl_table *to, const struct cl_column **out)
{
	const struct cl_column *c = cl_table_column_id(from, id);

	*out = sql_part_column(from, id, to);
	if (!c || !sql_column_visible(c) || (*out && (*out)->type == c->type))
		return NULL;
	return ERR(a, ERRCODE_OBJECT_IN_USE,
	    "cannot use table \"%.*s\" while its columns are being changed",
	    STR_FMT(from->name));
}

/* ---- loading ---- */

static struct val
least_value(const struct sql_part_bound *b)
{
	struct val least = b->from[0].order;

	for (uint32_t i = 1; i < b->n; i++)
		if (sql_part_compare(b->from[i].order, least) < 0)
			least = b->from[i].order;
	return least;
}

static int
by_bound(const void *left, const void *right)
{
	const struct sql_part_bound *x =
	    &(*(struct sql_part_node *const *)left)->bound;
	const struct sql_part_bound *y =
	    &(*(struct sql_part_node *const *)right)->bound;

	if (!x->strategy || !y->strategy)
		return !x->strategy - !y->strategy;
	if (x->strategy == 'l')
		return sql_part_compare(least_value(x), least_value(y));
	if (x->strategy == 'r')
		return sql_part_compare_ends(x->from, y->from, x->n);
	if (x->modulus != y->modulus)
		return x->modulus < y->modulus ? -1 : 1;
	return (x->remainder > y->remainder) - (x->remainder < y->remainder);
}

static int
by_value(const void *x, const void *y)
{
	return sql_part_compare(((const struct sql_part_value *)x)->order,
	    ((const struct sql_part_value *)y)->order);
}

static void
index_children(struct arena *a, struct sql_part_node *node)
{
	uint32_t cap = 0;

	if (node->n_children)
		qsort(node->children, node->n_children,
		    sizeof(struct sql_part_node *), by_bound);
	for (uint32_t i = 0; i < node->n_children; i++) {
		const struct sql_part_bound *b = &node->children[i]->bound;

		node->n_bounded += b->strategy != 0;
		for (uint32_t k = 0; b->strategy == 'l' && k < b->n; k++) {
			node->values = arena_more(a, node->values,
			    node->n_values, &cap, sizeof *node->values);
			node->values[node->n_values++] =
			    (struct sql_part_value){b->from[k].order, i};
		}
	}
	if (node->n_values)
		qsort(node->values, node->n_values, sizeof *node->values,
		    by_value);
}

struct err *
sql_part_node_bind(struct arena *a, const struct sql_env *env,
    struct sql_part_node *node, const struct cl_table *layout)
{
	struct sql_part_key *key = &node->key;
	uint32_t author = sql_key_author(env, node->table);
	struct ex_role_switch *entered = sql_author_enter(a, env->ex, author);
	struct err *e = sql_part_key_bind(
	    a, sql_author_env(a, env, author), node->table, layout, key);

	sql_author_leave(env->ex, entered);
	for (uint32_t i = 0; !e && i < key->n; i++) {
		bool collated = key->orders[i] != key->values[i];

		/* Other sessions share a tree whose keys are columns. */
		if (key->columns[i])
			continue;
		key->values[i] =
		    sql_authored(a, key->values[i], layout->n_columns, author);
		key->orders[i] = collated ? sql_authored(a, key->orders[i],
						layout->n_columns, author)
					  : key->values[i];
	}
	return e;
}

static struct err *
fill_level(struct arena *a, const struct sql_env *env,
    struct sql_part_node *node, const struct cl_table *layout,
    const struct cl_table *only)
{
	uint32_t oid = cl_table_oid(node->table), cap = 0;
	const struct cl_table *t;
	size_t at = only ? only->id : 0;

	TRY(sql_part_node_bind(a, env, node, layout));
	while ((t = cl_partition_each(env->catalog, oid, &at))) {
		struct sql_part_node *child;

		if (only && t->id != only->id)
			break;
		child = NEW(a, struct sql_part_node);
		child->table = t;
		TRY(sql_part_bound_decode(
		    a, env, &node->key, t, &child->bound));
		if (only && !child->bound.strategy)
			return fill_level(a, env, node, layout, NULL);
		node->children = arena_more(
		    a, node->children, node->n_children, &cap, sizeof child);
		node->children[node->n_children++] = child;
	}
	index_children(a, node);
	return NULL;
}

struct err *
sql_part_load_level(struct arena *a, const struct sql_env *env,
    const struct cl_table *t, const struct cl_table *layout,
    const struct cl_table *only, struct sql_part_node **out)
{
	*out = NEW(a, struct sql_part_node);
	(*out)->table = t;
	return fill_level(a, env, *out, layout, only);
}

static bool
has_before_triggers(const struct cl_catalog *c, const struct cl_table *t)
{
	const struct cl_trigger *g;

	for (size_t at = 0; (g = cl_trigger_each(c, cl_table_oid(t), &at));)
		if (g->type & CL_TRIGGER_BEFORE && g->type & CL_TRIGGER_ROW)
			return true;
	return false;
}

static struct err *
fill_tree(struct arena *a, const struct sql_env *env,
    struct sql_part_node *node, const struct cl_table *layout)
{
	TRY(sql_check_stack(a, 0));
	TRY(fill_level(a, env, node, layout, NULL));
	for (uint32_t i = 0; i < node->n_children; i++) {
		struct sql_part_node *child = node->children[i];

		if (child->table->partitioning.strategy)
			TRY(fill_tree(a, env, child, layout));
		node->has_before_triggers |=
		    child->has_before_triggers ||
		    has_before_triggers(env->catalog, child->table);
		node->scope |=
		    child->scope | cl_scope_of(child->table->placement);
	}
	return NULL;
}

const struct cl_table *
sql_hierarchy_of(struct arena *a, const struct cl_table *t)
{
	struct cl_table *copy = arena_dup(a, t, sizeof *t);

	copy->partitioning.strategy = CL_BY_INHERITANCE;
	return copy;
}

static void
fill_hierarchy(
    struct arena *a, const struct cl_catalog *c, struct sql_part_node *root)
{
	const struct cl_table **all = cl_descendants(
	    a, c, cl_catalog_table(c, root->table->id), &root->n_children);

	root->key.strategy = CL_BY_INHERITANCE;
	root->children = NEW_N(a, struct sql_part_node *, root->n_children);
	for (uint32_t i = 0; i < root->n_children; i++) {
		root->children[i] = NEW(a, struct sql_part_node);
		root->children[i]->table = all[i];
		root->has_before_triggers |= has_before_triggers(c, all[i]);
	}
}

struct err *
sql_part_load(struct arena *a, const struct sql_env *env,
    const struct cl_table *t, const struct sql_part_node **out)
{
	struct sql_part_node *root = NEW(a, struct sql_part_node);

	*out = root;
	root->table = t;
	if (!cl_is_hierarchy(t))
		return fill_tree(a, env, root, t);
	fill_hierarchy(a, env->catalog, root);
	return NULL;
}

/* ---- searching ---- */

static uint32_t
find_in_list(const struct sql_part_node *node, struct val key)
{
	const struct sql_part_value *found =
	    node->n_values
		? bsearch(&(struct sql_part_value){.order = key}, node->values,
		      node->n_values, sizeof *node->values, by_value)
		: NULL;

	return found ? found->child : node->n_bounded;
}

static uint32_t
find_in_ranges(const struct sql_part_node *node, const struct val *key)
{
	struct sql_part_datum point[SQL_PART_KEY_MAX];
	uint32_t n = node->key.n, low = 0, high = node->n_bounded;

	for (uint32_t i = 0; i < n; i++) {
		if (key[i].null)
			return node->n_bounded;
		point[i] = (struct sql_part_datum){.order = key[i]};
	}
	while (low < high) {
		uint32_t middle = low + (high - low) / 2;
		const struct sql_part_bound *b = &node->children[middle]->bound;

		if (sql_part_compare_ends(point, b->from, n) < 0)
			high = middle;
		else if (sql_part_compare_ends(point, b->to, n) >= 0)
			low = middle + 1;
		else
			return middle;
	}
	return node->n_bounded;
}

/* Returns the first child whose modulus and remainder are not below these. */
static uint32_t
seek_hash(const struct sql_part_node *node, uint32_t modulus, uint32_t rest)
{
	uint32_t low = 0, high = node->n_bounded;

	while (low < high) {
		uint32_t middle = low + (high - low) / 2;
		const struct sql_part_bound *b = &node->children[middle]->bound;

		if (b->modulus < modulus ||
		    (b->modulus == modulus && b->remainder < rest))
			low = middle + 1;
		else
			high = middle;
	}
	return low;
}

static uint32_t
find_by_hash(const struct sql_part_node *node, uint64_t hash)
{
	for (uint32_t i = 0; i < node->n_bounded;) {
		uint32_t modulus = node->children[i]->bound.modulus;
		uint32_t rest = (uint32_t)(hash % modulus);

		i = seek_hash(node, modulus, rest);
		if (i < node->n_bounded &&
		    node->children[i]->bound.modulus == modulus &&
		    node->children[i]->bound.remainder == rest)
			return i;
		i = seek_hash(node, modulus, modulus);
	}
	return node->n_bounded;
}

uint32_t
sql_part_find(
    struct arena *a, const struct sql_part_node *node, const struct val *key)
{
	/* A new row goes to the parent itself. */
	if (node->key.strategy == CL_BY_INHERITANCE)
		return 0;

	if (node->key.strategy == 'l')
		return find_in_list(node, key[0]);
	if (node->key.strategy == 'r')
		return find_in_ranges(node, key);
	return find_by_hash(node, sql_part_hash(a, key, node->key.n));
}

struct err *
sql_part_child(const struct ex_ctx *ctx, const struct sql_part_node *node,
    const struct sql_part_node **out)
{
	struct val key[SQL_PART_KEY_MAX] = {{0}};
	uint32_t found;

	TRY(sql_part_check_icu(ctx->arena, node));
	for (uint32_t i = 0; i < node->key.n; i++)
		TRY(ex_eval(ctx, node->key.orders[i], &key[i]));
	found = sql_part_find(ctx->arena, node, key);
	*out = found < node->n_children ? node->children[found] : NULL;
	return NULL;
}

struct err *
sql_part_descend(const struct ex_ctx *ctx, const struct sql_part_node *root,
    const struct sql_part_node **out)
{
	for (const struct sql_part_node *next = root; next;) {
		*out = next;
		next = NULL;
		if ((*out)->key.strategy)
			TRY(sql_part_child(ctx, *out, &next));
	}
	return NULL;
}
