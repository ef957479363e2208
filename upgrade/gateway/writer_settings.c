/* Lists the settings under which a table's writers may have called its
 * functions. The upgrader accepts one only if it reproduces all stored results,
 * so a wrong one costs only time.
 *
 * The functions run as the table's owner. So a search path gets only schemas in
 * which no role could gain privileges by that. */
#include "upgrade/gateway/upgrade.h"

#include "base/map.h"
#include "cluster/catalog_kind.h"
#include "cluster/options.h"
#include "cluster/privilege.h"
#include "cluster/roles.h"
#include "expr/func.h"
#include "gateway/schema/ddl_settings.h"
#include "upgrade/catalog/reach.h"

#define VARIANTS_MAX 8u /* of paths, and of stored defaults */

struct search {
	struct arena *arena;
	const struct cl_catalog *catalog;
	const struct cl_table *table;
	/* The table's owner, and those of the functions that it calls. */
	uint32_t *authors, n_authors, cap_authors;
	struct map *unsafe; /* the ids of schemas */
};

struct variants {
	struct str items[VARIANTS_MAX];
	uint32_t n;
};

static void
add_variant(struct variants *v, struct str text)
{
	for (uint32_t i = 0; i < v->n; i++)
		if (str_eq(v->items[i], text))
			return;
	if (v->n < VARIANTS_MAX)
		v->items[v->n++] = text;
}

/* ---- safe schemas ---- */

static void
add_author(struct search *x, uint32_t role)
{
	x->authors = arena_more(
	    x->arena, x->authors, x->n_authors, &x->cap_authors, sizeof role);
	x->authors[x->n_authors++] = role;
}

static void
add_owners(struct search *x, const struct cl_reference *list, uint32_t n)
{
	const struct cl_object *o;

	for (uint32_t i = 0; i < n; i++)
		if (list[i].kind == CL_ROUTINE &&
		    (o = cl_find(x->catalog, CL_ROUTINE, list[i].id)))
			add_author(x, o->u.routine.owner);
}

static void
find_authors(struct search *x)
{
	const struct cl_stored_sql *key = x->table->partitioning.key;
	const struct cl_index *index;

	add_author(x, x->table->owner);
	if (key)
		add_owners(x, key->references, key->n_references);
	for (size_t at = 0;
	     (index = cl_index_each(x->catalog, x->table->id, &at));)
		add_owners(x, index->references, index->n_references);
}

static bool
is_author(const struct search *x, uint32_t role)
{
	if (role == CL_ROLE_DATABASE_OWNER)
		role = cl_object_owner(x->catalog,
		    cl_find(x->catalog, CL_DATABASE, x->table->database));
	for (uint32_t i = 0; i < x->n_authors; i++)
		if (cl_role_is_member(x->catalog, role, x->authors[i]))
			return true;
	return false;
}

/* A role keeps its objects when it loses CREATE on their schema. */
static void
find_foreign_objects(struct search *x)
{
	static const enum cl_kind kinds[] = {
	    CL_TABLE, CL_VIEW, CL_TYPE, CL_ROUTINE, CL_OPERATOR};
	const struct cl_object *o;

	for (size_t i = 0; i < sizeof kinds / sizeof *kinds; i++)
		for (size_t at = 0; (o = cl_each(x->catalog, kinds[i], &at));) {
			uint32_t schema = cl_object_parent_id(o);

			if (!is_author(x, cl_object_owner(x->catalog, o)))
				map_put(x->unsafe,
				    arena_str(x->arena, MAP_KEY(&schema)), x);
		}
}

static bool
is_safe(const struct search *x, const struct cl_object *schema)
{
	const struct cl_catalog *c = x->catalog;
	const struct cl_object *role;

	if (!schema || cl_object_database(c, schema) != x->table->database ||
	    map_get(x->unsafe, MAP_KEY(&schema->id)) ||
	    !is_author(x, cl_object_owner(c, schema)))
		return false;
	for (size_t at = 0; (role = cl_each(c, CL_ROLE, &at));)
		if (cl_may(c, role->id, CL_SCHEMA, schema->id, CL_CREATE) &&
		    !is_author(x, role->id))
			return false;
	return true;
}

/* ---- the variants ---- */

/* Each path has all safe schemas. Because names may repeat, a schema with a
 * routine that stored results use comes first in one of them. */
static void
list_paths(const struct search *x, const struct ex_reach *reach,
    const char *base, struct variants *out)
{
	struct map *safe = map_new(x->arena);
	const struct cl_object *o;
	struct buf all, name;

	buf_init(&all, x->arena);
	buf_str(&all, str_c(base));
	for (size_t at = 0; (o = cl_each(x->catalog, CL_SCHEMA, &at));) {
		char *quoted;

		if (!is_safe(x, o))
			continue;
		buf_init(&name, x->arena);
		ex_quote_ident(&name, cl_object_label(o), true);
		quoted = arena_strdup(x->arena, buf_cstr(&name));
		map_put(safe, MAP_KEY(&o->id), quoted);
		buf_printf(&all, ", %s", quoted);
	}
	add_variant(out, str_c(buf_cstr(&all)));
	for (size_t at = 0; out->n < VARIANTS_MAX &&
			    (o = cl_each(x->catalog, CL_ROUTINE, &at));) {
		const char *first =
		    map_get(safe, MAP_KEY(&o->u.routine.schema));

		if (first && ex_reach_uses(reach, o->id))
			add_variant(out,
			    str_c(arena_printf(x->arena, "pg_catalog, %s, %s",
				first, buf_cstr(&all))));
	}
}

static bool
is_format(struct str name)
{
	static const char *const names[] = {"DateStyle", "IntervalStyle",
	    "TimeZone", "bytea_output", "default_text_search_config",
	    "extra_float_digits", "lc_monetary", "lc_numeric", "lc_time"};

	for (size_t i = 0; i < sizeof names / sizeof *names; i++)
		if (str_ieq(name, str_c(names[i])))
			return true;
	return false;
}

static struct str
formats_of(const struct search *x, uint32_t role)
{
	const struct gw_defaults_key keys[] = {
	    {x->table->database, 0}, {0, role}, {x->table->database, role}};
	struct str all = STR(""), list, name, value;

	for (size_t i = 0; i < sizeof keys / sizeof *keys; i++)
		for (list = gw_defaults_of(x->arena, x->catalog, keys[i]);
		     cl_options_next(&list, &name, &value);)
			if (is_format(name))
				all =
				    cl_options_set(x->arena, all, name, value);
	return all;
}

const struct str *
gw_upgrade_writer_settings(struct arena *a, const struct cl_catalog *c,
    const struct ex_reach *reach, const struct cl_table *t, const char *path,
    uint32_t *n)
{
	struct search x = {a, c, t, .unsafe = map_new(a)};
	struct variants paths = {0}, formats = {0};
	const struct cl_object *role;
	struct str *all;

	find_authors(&x);
	find_foreign_objects(&x);
	list_paths(&x, reach, path, &paths);
	add_variant(&formats, formats_of(&x, t->owner));
	for (size_t at = 0; (role = cl_each(c, CL_ROLE, &at));)
		if (cl_may(c, role->id, CL_TABLE, t->id, CL_INSERT))
			add_variant(&formats, formats_of(&x, role->id));
	*n = paths.n * formats.n;
	all = NEW_N(a, struct str, *n);
	for (uint32_t i = 0; i < *n; i++)
		all[i] = cl_options_set(a, formats.items[i % formats.n],
		    STR("search_path"), paths.items[i / formats.n]);
	return all;
}
