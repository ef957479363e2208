/* The relations of the system schemas. The tables here are
 * written before main and then only read. */
#include <stdlib.h>

#include "base/order.h"
#include "gateway/session/context.h"
#include "gateway/system/relation.h"
#include "gateway/system/skaidb/virtual.h"
#include "gateway/system/versions.h"
#include "sql/bind/extension.h"
#include "sql/bind/new_names.h"
#include "sql/bind/stored.h"
#include "sql/bind/system_row.h"

#define SYSTEM_MAX     320
#define FORMS_MAX      64
#define COLUMNS_MAX    6144
#define NAME_BYTES_MAX (COLUMNS_MAX * 20)

static struct gw_system systems[SYSTEM_MAX]; /* by OID */
static const struct gw_system *by_name[SYSTEM_MAX];
static size_t n_systems;
static struct gw_system forms[FORMS_MAX];
static size_t n_forms;
static struct sql_virtual_column columns[COLUMNS_MAX];
static size_t n_columns;
static char names[NAME_BYTES_MAX];
static size_t name_bytes;

/* ---- building ---- */

static uint32_t
type_named(struct str name)
{
	const struct ex_type *t;

	for (size_t i = 0; (t = ex_type_at(i)); i++)
		if (str_eq(name, str_c(t->name)))
			return t->oid;
	return 0;
}

/* Reads one column of gw_relation.columns and returns the rest. */
static const char *
add_column(struct gw_system *s, const char *p)
{
	struct sql_virtual_column *c = &columns[n_columns++];
	uint32_t i = s->table.n_columns++;
	uint64_t bit = i < 64 ? (uint64_t)1 << i : 0;
	size_t len = strcspn(p, " ");

	ASSERT(n_columns < COLUMNS_MAX && name_bytes + len < NAME_BYTES_MAX);
	c->name = memcpy(names + name_bytes, p, len);
	name_bytes += len + 1;
	p += len + strspn(p + len, " ");
	len = strcspn(p, "[!*+@, ");
	c->type = type_named(str_of(p, len));
	for (p += len; *p && *p != ','; p++) {
		if (*p == '[')
			c->type = ex_type_array(c->type);
		s->not_null |= *p == '!' ? bit : 0;
		s->table.keys |= *p == '*' ? bit : 0;
		s->table.coarse_keys |= *p == '+' ? bit : 0;
		s->table.schema_keys |= *p == '@' ? bit : 0;
	}
	ASSERT(c->type);
	return p + strspn(p, ", ");
}

static void
add_columns(struct gw_system *s, const char *list)
{
	while (*list)
		list = add_column(s, list);
}

static void
add_relation(const struct gw_relation *def)
{
	struct gw_system *s = &systems[n_systems++];

	ASSERT(n_systems < SYSTEM_MAX && def->oid && def->oid < CL_ID_FIRST);
	s->def = def;
	s->version = def->since ? def->since : 15;
	s->table = (struct sql_virtual){
	    .schema = def->schema ? def->schema : "pg_catalog",
	    .name = def->name,
	    .columns = &columns[n_columns],
	    .fill = gw_system_fill,
	    .oid = def->oid,
	    .is_table = def->is_table,
	    .restricted = def->restricted,
	    .secret = def->secret,
	    .query = def->query,
	    .visibility = def->visibility,
	    .of_roles = def->of_roles,
	    .rows = def->fill ? def->rows : 1};
	if (strcmp(s->table.schema, "pg_catalog") == 0)
		s->schema = SQL_SCHEMA_CATALOG;
	if (strcmp(s->table.schema, "information_schema") == 0)
		s->schema = SQL_SCHEMA_INFORMATION;
	add_columns(s, def->columns);
	s->row_type = def->row_type;
	s->array_type = def->array_type;
	if (s->schema && !s->row_type) {
		s->row_type = sql_system_row_define(
		    &s->table, s->schema, def->since != 0);
		s->array_type = s->row_type | EX_USER_ARRAY;
	}
}

static void
copy_column(struct gw_system *s, const struct gw_system *old, uint32_t from)
{
	const uint32_t to = s->table.n_columns++;

	ASSERT(n_columns + 1 < COLUMNS_MAX);
	columns[n_columns++] = old->table.columns[from];
	if (from >= 64 || to >= 64)
		return;
	s->not_null |= (old->not_null >> from & 1) << to;
	s->table.keys |= (old->table.keys >> from & 1) << to;
	s->table.coarse_keys |= (old->table.coarse_keys >> from & 1) << to;
	s->table.schema_keys |= (old->table.schema_keys >> from & 1) << to;
}

/* Returns the form for the version, which is `old` if nothing differs. */
static struct gw_system *
derive_form(struct gw_system *old, uint32_t version)
{
	const struct sql_virtual *was = &old->table;
	struct gw_system *s = &forms[n_forms];
	uint32_t i = 0;

	while (i < was->n_columns &&
	       !gw_column_change(version, was->name, was->columns[i].name))
		i++;
	if (i == was->n_columns)
		return old;
	n_forms++;
	ASSERT(n_forms < FORMS_MAX);
	*s = *old;
	s->version = version;
	old->newer = s;
	s->table.columns = &columns[n_columns];
	s->table.n_columns = 0;
	s->not_null = s->table.keys = s->table.coarse_keys = 0;
	s->table.schema_keys = 0;
	for (i = 0; i < was->n_columns; i++) {
		const struct gw_column_change *c =
		    gw_column_change(version, was->name, was->columns[i].name);

		if (c && c->edit != GW_ADD_AFTER)
			add_columns(s, c->columns);
		if (!c || c->edit < GW_REPLACE)
			copy_column(s, old, i);
		if (c && c->edit == GW_ADD_AFTER)
			add_columns(s, c->columns);
	}
	return s;
}

void
gw_system_add(const struct gw_relations *list)
{
	for (size_t i = 0; i < list->n; i++)
		add_relation(&list->p[i]);
}

static int
order_oids(const void *x, const void *y)
{
	const struct gw_system *p = x, *q = y;

	return (p->table.oid > q->table.oid) - (p->table.oid < q->table.oid);
}

static int
order_name(const struct gw_system *s, uint32_t schema, struct str name)
{
	if (s->schema != schema)
		return s->schema < schema ? -1 : 1;
	return str_cmp(str_c(s->table.name), name);
}

static int
order_names(const void *x, const void *y)
{
	const struct gw_system *const *p = x, *const *q = y;

	return order_name(*p, (*q)->schema, str_c((*q)->table.name));
}

void
gw_system_index(void)
{
	qsort(systems, n_systems, sizeof *systems, order_oids);
	for (size_t i = 0; i < n_systems; i++) {
		by_name[i] = &systems[i];
		(void)derive_form(derive_form(&systems[i], 17), 18);
	}
	qsort(by_name, n_systems, sizeof *by_name, order_names);
	for (size_t i = 1; i < n_systems; i++)
		ASSERT(order_oids(&systems[i - 1], &systems[i]) &&
		       order_names(&by_name[i - 1], &by_name[i]));
}

/* ---- finding ---- */

const struct gw_system *
gw_system_as(const struct gw_system *s, uint32_t version)
{
	if (!s || s->def->since > version)
		return NULL;
	while (s->newer && s->newer->version <= version)
		s = s->newer;
	return s;
}

const struct gw_system *
gw_system_at(size_t n)
{
	return n < n_systems ? &systems[n] : NULL;
}

const struct gw_system *
gw_system_by_oid(uint32_t oid)
{
	const struct gw_system key = {.table.oid = oid};

	return bsearch(&key, systems, n_systems, sizeof *systems, order_oids);
}

const struct gw_system *
gw_system_by_name(uint32_t schema, struct str name)
{
	size_t at;

	BISECT(at, n_systems, order_name(by_name[at], schema, name) < 0);
	return at < n_systems && !order_name(by_name[at], schema, name)
		   ? by_name[at]
		   : NULL;
}

const struct gw_system *
gw_system_visible(const struct sql_env *env, struct str name)
{
	const struct gw_system *s = gw_system_by_name(SQL_SCHEMA_CATALOG, name);
	const struct gw_system *yielding = NULL;
	struct sql_schemas path;

	if (!s)
		s = gw_system_by_name(SQL_SCHEMA_INFORMATION, name);
	/* Stored SQL has a note on each name that meant a user's relation. */
	if (!s || (env->stored && !env->stored->recording))
		return s;
	path = sql_schemas_for(env, NULL);
	for (uint32_t i = 0; i < path.n; i++) {
		const uint32_t schema = sql_schema_at(&path, i);

		if (schema == s->schema && !sql_type_yields(env, name))
			return s;
		if (schema == s->schema)
			yielding = s;
		else if (!(yielding && schema == CL_SCHEMA_TEMP) &&
			 cl_find_relation(env->catalog, schema, name))
			return NULL;
	}
	return yielding;
}

/* The other views of schema skaidb are left out, because they must answer
 * quickly in an outage. */
static bool
shows_objects(const struct gw_system *s)
{
	const char *name = s->table.name;

	if (s->table.is_table || s->table.query ||
	    s->schema == SQL_SCHEMA_INFORMATION)
		return true;
	return !s->schema &&
	       (strcmp(name, "tables") == 0 || strcmp(name, "indexes") == 0 ||
		   strcmp(name, "databases") == 0);
}

const struct sql_virtual *
gw_system_find(
    struct arena *a, const struct sql_env *env, const struct sql_name *name)
{
	const struct gw_system *s = NULL;
	uint32_t schema;

	if (!name->schema) {
		s = gw_system_visible(env, str_c(name->name));
	} else {
		schema = sql_schema_id(
		    env->catalog, env->database, str_c(name->schema));
		if (sql_extension_aliases(env, name))
			schema = SQL_SCHEMA_CATALOG;
		if (schema || strcmp(name->schema, "skaidb") == 0)
			s = gw_system_by_name(schema, str_c(name->name));
	}
	if (s && (s->newer || s->def->since))
		s = gw_system_as(s, sql_catalogs_version(env));
	if (!s)
		return gw_virtual_find(a, env, name);
	if (shows_objects(s))
		gw_session_reads_catalog(gw_session_of(env->ex->arg));
	return &s->table;
}
