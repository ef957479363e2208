/* Finds the partition that has a referenced key. A unique key includes all
 * columns of the partition keys, so its values alone decide that. */
#include "base/map.h"
#include "base/mutate.h"
#include "cluster/hierarchy.h"
#include "cluster/oid.h"
#include "expr/extension/extension.h"
#include "expr/index_libraries.h"
#include "expr/table.h"
#include "expr/text/collation.h"
#include "sql/bind/compatibility.h"
#include "sql/bind/text_object.h"
#include "sql/constraint/foreign_locale.h"
#include "sql/constraint/foreign_loose.h"
#include "sql/constraint/foreign_route.h"
#include "sql/partition/cache.h"
#include "sql/partition/tree.h"

void
sql_foreign_choose_equality(
    struct arena *a, const struct cl_catalog *c, struct sql_foreign *k)
{
	struct str *own;
	bool differs = false;

	if (!sql_foreign_has_locale(k) || sql_foreign_is_open(k))
		return;
	own = NEW_N(a, struct str, k->f->n_columns);
	for (uint32_t i = 0; i < k->f->n_columns; i++) {
		struct str indexed = sql_foreign_locale(k, i);

		own[i] = sql_equality_locale(
		    a, c, k->parent->columns[k->ref_at[i]].collation);
		differs |= indexed.len && !str_eq(indexed, own[i]);
	}
	if (!differs)
		return;
	if (sql_written_for(a, &(struct sql_env){.ex = k->ex}, SQL_RELEASE_10))
		k->matching = NULL;
	else
		k->equality = own;
}

/* The equality key of another collation does not lead back to the value. */
void
sql_foreign_choose_loose(
    struct arena *a, const struct cl_catalog *c, struct sql_foreign *k)
{
	struct str *own = NEW_N(a, struct str, k->f->n_columns);
	bool looser = false;

	for (uint32_t i = 0; i < k->f->n_columns; i++) {
		struct str indexed = sql_foreign_locale(k, i);

		own[i] = sql_equality_locale(
		    a, c, k->parent->columns[k->ref_at[i]].collation);
		if (indexed.len && !str_eq(indexed, own[i]))
			return;
		looser |= own[i].len && !indexed.len;
	}
	if (looser && !sql_foreign_is_open(k))
		k->loose = own;
}

struct sql_foreign *
sql_foreign_matching(
    struct arena *a, const struct cl_catalog *c, const struct sql_foreign *k)
{
	struct str *locales = NEW_N(a, struct str, k->f->n_columns);
	struct sql_foreign form = *k;
	bool differs = false;

	form.loose = locales;
	for (uint32_t i = 0; i < k->f->n_columns; i++) {
		const struct cl_column *above =
		    &k->parent->columns[k->ref_at[i]];
		struct str indexed = sql_foreign_locale(k, i);

		locales[i] = sql_equality_locale(a, c, above->collation);
		if (!locales[i].len && ex_type_is_collatable(above->type) &&
		    !ex_is_citext(above->type))
			locales[i] = sql_equality_locale(
			    a, c, k->child->columns[k->at[i]].collation);
		differs |= !str_eq(locales[i], sql_children_locale(k, i));
		form.by_value |= indexed.len && !str_eq(indexed, locales[i]);
	}
	return differs && !sql_foreign_is_open(k)
		   ? arena_dup(a, &form, sizeof form)
		   : NULL;
}

struct err *
sql_foreign_open_in(struct arena *a, const struct sql_env *env,
    const struct cl_foreign *f, struct sql_foreign **out)
{
	TRY(sql_foreign_open(a, env->ex, env->catalog, f, out));
	sql_foreign_choose_equality(a, env->catalog, *out);
	if ((*out)->routes)
		(*out)->routes->env = env;
	return NULL;
}

struct err *
sql_foreign_in_partition(const struct sql_foreign *k, const struct cl_table *t,
    const struct sql_foreign **out)
{
	struct sql_foreign_routes *r = k->routes;
	struct sql_foreign *own;
	struct cl_foreign *f;
	uint32_t *refs, key;

	*out = t->id == k->parent->id ? k
				      : map_get(r->partitions, MAP_KEY(&t->id));
	if (*out)
		return NULL;
	key = cl_foreign_key_in(r->catalog, k->f, t);
	if (!key)
		return ERR(r->arena, ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE,
		    "partition \"%.*s\" lacks the key that constraint \"%.*s\" "
		    "refers to",
		    STR_FMT(t->name), STR_FMT(k->f->name));
	f = arena_dup(r->arena, k->f, sizeof *f);
	f->parent = t->id;
	f->key = key == t->id ? 0 : key;
	f->refs = refs = NEW_N(r->arena, uint32_t, f->n_columns);
	for (uint32_t i = 0; i < f->n_columns; i++) {
		const struct cl_column *c;

		TRY(sql_part_match(r->arena, k->parent, k->f->refs[i], t, &c));
		refs[i] = c->id;
	}
	TRY(sql_foreign_open(r->arena, k->ex, r->catalog, f, &own));
	own->equality = k->equality;
	map_put(r->partitions, MAP_KEY(&t->id), own);
	*out = own;
	return NULL;
}

/* A row of k->parent that has only these values, which are by pair. */
static const struct val *
row_of(struct arena *a, const struct sql_foreign *k, const struct val *vals)
{
	struct val *row = NEW_N(a, struct val, k->parent->n_columns);

	for (uint32_t i = 0; i < k->parent->n_columns; i++)
		row[i] = val_null(k->parent->columns[i].type);
	for (uint32_t i = 0; i < k->f->n_columns; i++)
		row[k->ref_at[i]] = vals[i];
	return row;
}

static struct err *
load_tree(const struct sql_foreign *k)
{
	struct sql_foreign_routes *r = k->routes;
	const struct sql_env bare = {.catalog = r->catalog,
	    .database = k->parent->database,
	    .ex = k->ex};
	const struct sql_part_node *tree;

	TRY(sql_part_cached(
	    r->arena, r->env ? r->env : &bare, k->parent, &tree));
	r->tree = tree;
	return NULL;
}

static bool
is_hidden(
    struct arena *a, const struct sql_foreign *k, const struct cl_table *t)
{
	const struct sql_env *env = k->routes->env;

	/* Even for an older snapshot, or the detach could not be completed. */
	if (sql_part_is_pending_below(k->routes->catalog, k->parent, t))
		return !mutate("pending_parent_found");
	for (; env && env->may_route && t && t->id != k->parent->id;
	     t = sql_part_parent(env->catalog, t))
		if (sql_part_is_detaching(a, env->catalog, t) &&
		    env->may_route(env, a, k->parent, t))
			return true;
	return false;
}

/* Whether a key has the equality key of this column instead of its value. */
static bool
has_equality_key(const struct sql_foreign *k, const struct sql_part_node *node,
    uint32_t column)
{
	const struct cl_column *c =
	    sql_part_column(node->table, column, k->parent);

	for (uint32_t i = 0; c && i < k->f->n_columns; i++)
		if (k->f->refs[i] == c->id)
			return sql_foreign_locale(k, i).len > 0;
	return false;
}

/* As sql_part_descend, for a row that was decoded from a key. An equality key
 * is already what the bounds are compared with, because a unique index and the
 * partition key must agree on a nondeterministic collation. */
static struct err *
descend(const struct ex_ctx *ctx, const struct sql_foreign *k,
    const struct sql_part_node **out)
{
	const struct sql_part_node *node = k->routes->tree;

	if (!sql_foreign_has_locale(k))
		return sql_part_descend(ctx, node, out);
	while (node->key.strategy) {
		const struct sql_part_key *by = &node->key;
		struct val key[SQL_PART_KEY_MAX] = {{0}};
		uint32_t found;

		TRY(sql_part_check_icu(ctx->arena, node));
		for (uint32_t i = 0; i < by->n; i++) {
			bool ready = has_equality_key(k, node, by->columns[i]);

			TRY(ex_eval(ctx, ready ? by->values[i] : by->orders[i],
			    &key[i]));
			key[i].type = by->orders[i]->type;
		}
		found = sql_part_find(ctx->arena, node, key);
		if (found == node->n_children)
			break;
		node = node->children[found];
	}
	*out = node;
	return NULL;
}

/* The reverse of sql_foreign_values. */
static struct err *
encode_key(struct arena *a, const struct sql_foreign *k, const struct val *vals,
    struct str *out)
{
	struct val ordered[CL_KEY_COLUMNS_MAX];
	struct buf b;

	if (sql_foreign_has_locale(k))
		TRY(ex_index_check_libraries(a, k->key->index));
	for (uint32_t i = 0; i < k->key->n_pkey; i++)
		ordered[i] = vals[k->pair[i]];
	buf_init(&b, a);
	TRY(ex_table_key(a, k->key, ordered, &b));
	*out = buf_view(&b);
	return NULL;
}

struct err *
sql_foreign_route(
    struct arena *a, const struct sql_foreign **k, struct str *key)
{
	const struct sql_foreign *top = *k;
	struct val vals[CL_KEY_COLUMNS_MAX];
	const struct sql_part_node *node;
	struct ex_ctx ctx;

	if (!top->routes)
		return NULL;
	if (!top->routes->tree)
		TRY(load_tree(top));
	TRY(sql_foreign_values(a, top, *key, vals));
	ctx = (struct ex_ctx){.arena = a,
	    .env = top->ex,
	    .row = row_of(a, top, vals),
	    .n_row = top->parent->n_columns};
	TRY(descend(&ctx, top, &node));
	*k = NULL;
	if (node->key.strategy || is_hidden(a, top, node->table))
		return NULL;
	TRY(sql_foreign_in_partition(top, node->table, k));
	return encode_key(a, *k, vals, key);
}

/* ---- names ---- */

#define NAME_BYTES_MAX 63u

const struct cl_foreign *
sql_foreign_declared(const struct cl_catalog *c, const struct cl_foreign *f)
{
	while (f->inherited_from) {
		const struct cl_table *t =
		    sql_part_parent(c, cl_catalog_table(c, f->table));
		const struct cl_foreign *above = NULL;

		for (size_t at = 0;
		     t && (above = cl_foreign_of(c, t->id, &at));)
			if ((above->oid ? above->oid : above->id) ==
			    f->inherited_from)
				break;
		if (!above)
			break;
		f = above;
	}
	return f;
}

/* It is the default name with a number, in the order of the partitions' ages.
 */
struct str
sql_foreign_derived_name(
    struct arena *a, const struct sql_foreign *k, const struct cl_table *t)
{
	const struct cl_catalog *c = k->routes->catalog;
	const struct cl_foreign *f = sql_foreign_declared(c, k->f);
	uint32_t n, number;
	const struct cl_table **all = sql_part_tables(a, c, k->parent, &n);
	struct buf name;

	buf_init(&name, a);
	buf_str(&name, cl_catalog_table(c, f->table)->name);
	for (uint32_t i = 0; i < f->n_columns; i++)
		buf_printf(
		    &name, "_%.*s", STR_FMT(k->child->columns[k->at[i]].name));
	buf_str(&name, STR("_fkey"));
	number = cl_find_name(c, CL_FOREIGN, f->table, buf_view(&name)) != NULL;
	for (uint32_t i = 1; i < n; i++)
		number += cl_table_oid(all[i]) < cl_table_oid(t);
	if (number)
		buf_printf(&name, "%u", number);
	return name.len > NAME_BYTES_MAX ? f->name : buf_view(&name);
}

struct err *
sql_still_referenced(struct arena *a, const struct sql_env *env,
    const struct sql_foreign *k, struct str key, struct str to,
    const struct val *vals)
{
	const struct sql_foreign *from, *into;
	struct sql_foreign *top, shown;
	struct cl_foreign named;

	TRY(sql_foreign_open_in(
	    a, env, sql_foreign_declared(env->catalog, k->f), &top));
	from = into = top;
	if (top->key == k->key)
		TRY(sql_foreign_route(a, &from, &key));
	if (from != top && to.len)
		TRY(sql_foreign_route(a, &into, &to));
	if (!from || from == top || (to.len && into != from))
		return sql_referenced_error(a, env, top, vals);
	shown = *from;
	named = *from->f;
	named.name = sql_foreign_derived_name(a, top, from->parent);
	shown.f = &named;
	return sql_referenced_error(a, env, &shown, vals);
}
