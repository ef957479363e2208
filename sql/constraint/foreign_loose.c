#include "sql/constraint/foreign_loose.h"

#include "base/map.h"
#include "cluster/hierarchy.h"
#include "expr/text/collation.h"
#include "expr/text/equality.h"
#include "sql/constraint/foreign_locale.h"
#include "sql/constraint/foreign_route.h"

struct err *
sql_foreign_class_values(struct arena *a, const struct sql_foreign *k,
    struct str key, struct val *vals)
{
	TRY(sql_foreign_values(a, k, key, vals));
	for (uint32_t i = 0; k->loose && i < k->f->n_columns; i++)
		if (!vals[i].null && !sql_foreign_locale(k, i).len)
			TRY(ex_equality_key(a, k->loose[i], &vals[i]));
	return NULL;
}

struct err *
sql_foreign_class(struct arena *a, const struct sql_foreign *k, struct str *key)
{
	struct val *vals;
	struct buf name;

	if (!k->loose || !key->len)
		return NULL;
	vals = NEW_N(a, struct val, k->f->n_columns);
	TRY(sql_foreign_class_values(a, k, *key, vals));
	buf_init(&name, a);
	for (uint32_t i = 0; i < k->f->n_columns; i++)
		ex_key_put(&name, CL_TAG_NONE, CL_KEY_ASC, vals[i]);
	*key = buf_view(&name);
	return NULL;
}

/* Removes the classes that it finds from `missing`. */
static struct err *
scan_classes(const struct sql_foreign *k, struct sql_source *src,
    struct arena *scratch, const struct sql_get_req *what,
    struct sql_scan *scan, struct map *missing)
{
	while (map_count(missing)) {
		struct sql_row row, now;
		struct str name;
		bool more, there = false;

		arena_reset(scratch);
		TRY(src->ops->check(src, scratch));
		TRY(src->ops->scan_next(scan, scratch, &row, &more));
		if (!more)
			break;
		name = row.key;
		TRY(sql_foreign_class(scratch, k, &name));
		if (map_get(missing, name))
			TRY(src->ops->get(
			    src, scratch, what, &row.key, 1, &now, &there));
		if (there)
			map_del(missing, name);
	}
	return NULL;
}

struct err *
sql_foreign_find_equal(const struct sql_foreign *k, struct sql_source *src,
    struct arena *a, const struct sql_get_req *what, const struct str *keys,
    uint32_t n, bool *found)
{
	const struct sql_scan_req all = {
	    .table = k->key, .fresh = what->fresh, .anywhere = what->anywhere};
	struct str *names = arena_dup(a, keys, n * sizeof *keys);
	struct map *missing = map_new(a);
	struct sql_scan *scan;
	struct err *e;

	for (uint32_t i = 0; i < n; i++) {
		if (found[i])
			continue;
		TRY(sql_foreign_class(a, k, &names[i]));
		map_put(missing, names[i], missing);
	}
	if (!map_count(missing))
		return NULL;
	TRY(src->ops->scan_open(src, a, &all, &scan));
	e = scan_classes(k, src, arena_new(a, "row"), what, scan, missing);
	e = e ? err_copy(a, e) : NULL;
	src->ops->scan_close(scan);
	for (uint32_t i = 0; !e && i < n; i++)
		found[i] = found[i] || !map_get(missing, names[i]);
	return e;
}

/* Children come first, because only the search for other keys needs a scan. */
static struct err *
any_unreplaced(const struct sql_foreign *k, const struct sql_foreign *by,
    struct sql_source *src, struct arena *a, const struct str *parents,
    const struct sql_children_req *req, bool *found)
{
	struct sql_children_req rest = *req;
	struct str *keys;
	bool *replaced;

	TRY(sql_children_any(by, src, a, req, found));
	if (!*found || !by->loose)
		return NULL;
	replaced = NEW_N(a, bool, req->n_keys);
	TRY(sql_foreign_parents(
	    k, src, a, parents, req->n_keys, true, replaced));
	rest.keys = keys = NEW_N(a, struct str, req->n_keys);
	rest.n_keys = 0;
	for (uint32_t i = 0; i < req->n_keys; i++)
		if (!replaced[i])
			keys[rest.n_keys++] = req->keys[i];
	*found = false;
	return rest.n_keys ? sql_children_any(by, src, a, &rest, found) : NULL;
}

struct err *
sql_children_orphaned(const struct sql_foreign *k, struct sql_source *src,
    struct arena *a, const struct sql_children_req *req, bool *found)
{
	return any_unreplaced(k, k, src, a, req->keys, req, found);
}

/* ---- matching children ---- */

bool
sql_foreign_is_collated(const struct sql_foreign *k)
{
	for (uint32_t i = 0; i < k->f->n_columns; i++)
		if (!ex_collation_is_deterministic(
			k->child->columns[k->at[i]].collation) ||
		    !ex_collation_is_deterministic(
			k->parent->columns[k->ref_at[i]].collation))
			return true;
	return sql_foreign_has_locale(k);
}

struct err *
sql_children_matching(const struct sql_foreign *k, struct sql_source *src,
    struct arena *a, const struct str *keys,
    const struct sql_children_req *sought, bool *found)
{
	return any_unreplaced(k, k->matching, src, a, keys, sought, found);
}

/* ---- parents that the index misses ---- */

static bool
may_miss_parents(const struct sql_foreign *k)
{
	for (uint32_t i = 0;
	     k->equality && k->f->by_columns && i < k->f->n_columns; i++)
		if (k->equality[i].len &&
		    !str_eq(k->equality[i], sql_foreign_locale(k, i)))
			return true;
	return false;
}

static struct err *
find_spelling(const struct sql_foreign *k, struct sql_source *src,
    struct arena *a, struct sql_scan *scan, struct str wanted, bool *found)
{
	struct val *parent = NEW_N(a, struct val, k->parent->n_columns);
	struct arena *scratch = arena_new(a, "row");

	while (!*found) {
		struct sql_row row;
		struct buf has;
		bool more;

		arena_reset(scratch);
		TRY(src->ops->check(src, scratch));
		TRY(src->ops->scan_next(scan, scratch, &row, &more));
		if (!more)
			break;
		for (uint32_t i = 0; i < k->f->n_columns; i++)
			parent[k->ref_at[i]] = row.stored[i];
		buf_init(&has, scratch);
		TRY(sql_foreign_spelling(scratch, k, parent, k->ref_at, &has));
		*found = str_eq(buf_view(&has), wanted);
	}
	return NULL;
}

/* k->parent is not partitioned. */
static struct err *
scan_parents(const struct sql_foreign *k, struct sql_source *src,
    struct arena *a, struct str wanted, bool *found)
{
	const struct sql_scan_req all = {.table = k->parent,
	    .columns = k->f->refs,
	    .n_columns = k->f->n_columns,
	    .fresh = true,
	    .anywhere = true};
	struct sql_scan *scan;
	struct err *e;

	TRY(src->ops->scan_open(src, a, &all, &scan));
	e = find_spelling(k, src, a, scan, wanted, found);
	e = e ? err_copy(a, e) : NULL;
	src->ops->scan_close(scan);
	return e;
}

static struct err *
has_equal_parent(const struct sql_foreign *k, struct sql_source *src,
    struct arena *a, const struct val *row, bool *found)
{
	const struct cl_table *const *tables = &k->parent;
	struct buf wanted;
	struct str key;
	uint32_t n = 1;

	TRY(sql_foreign_of_child(a, k, row, &key));
	if (!key.len)
		return NULL;
	buf_init(&wanted, a);
	TRY(sql_foreign_spelling(a, k, row, k->at, &wanted));
	if (k->routes)
		tables = cl_descendants(a, k->routes->catalog, k->parent, &n);
	for (uint32_t i = 0; i < n && !*found; i++) {
		const struct sql_foreign *in;

		if (tables[i]->partitioning.strategy)
			continue;
		TRY(sql_foreign_in_partition(k, tables[i], &in));
		TRY(scan_parents(in, src, a, buf_view(&wanted), found));
	}
	return NULL;
}

struct err *
sql_missing_parent_error(struct arena *a, const struct sql_env *env,
    const struct sql_foreign *k, struct sql_source *src, const struct val *row)
{
	bool found = false;
	struct err *e;

	if (may_miss_parents(k))
		TRY(has_equal_parent(k, src, a, row, &found));
	if (!found)
		return sql_orphan_error(a, env, k, row);
	e = ERR(a, ERRCODE_FEATURE_NOT_SUPPORTED,
	    "foreign key constraint \"%.*s\" cannot refer to a key in another "
	    "spelling",
	    STR_FMT(k->f->name));
	err_detail(e,
	    "Table \"%.*s\" has an equal key, but its unique index has another "
	    "nondeterministic collation than its column.",
	    STR_FMT(k->parent->name));
	return err_hint(e,
	    "Spell the key as the referenced row does. Or create a unique "
	    "index "
	    "with the column's collation or COLLATE \"C\", and add the foreign "
	    "key again.");
}
