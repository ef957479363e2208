/* UNIQUE and FOREIGN KEY as they are written, in CREATE TABLE and ALTER
 * TABLE. */
#include "gateway/commands/index/index.h"
#include "gateway/commands/table/table.h"
#include "gateway/schema/ddl.h"
#include "gateway/session/identity.h"
#include "sql/bind/compatibility.h"
#include "sql/bind/system.h"

static struct err *
unsupported(
    struct arena *a, const struct sql_constraint *c, const char *feature)
{
	return err_at(ERR(a, ERRCODE_FEATURE_NOT_SUPPORTED,
			  "%s is not supported yet", feature),
	    c->position);
}

struct err *
gw_check_key(struct arena *a, const struct sql_constraint *c)
{
	return gw_check_index(a, &c->options, c->tablespace);
}

struct err *
gw_unique_read(struct arena *a, const struct sql_constraint *c,
    const char *column, struct gw_unique_def *out)
{
	const char *const *names = column ? &column : c->columns;
	uint32_t n = column ? 1 : c->n_columns;
	struct str *columns = NEW_N(a, struct str, n + 1);

	*out = (struct gw_unique_def){.name = str_c(c->name),
	    .columns = columns,
	    .n_columns = n,
	    .nulls_not_distinct = c->nulls_not_distinct,
	    .deferrable = c->deferrable,
	    .initially_deferred = c->deferred,
	    .primary = c->kind == SQL_CON_PRIMARY_KEY};
	TRY(gw_check_key(a, c));
	TRY(gw_key_clauses_read(a, c, n, &out->clauses));
	for (uint32_t i = 0; i < n; i++) {
		columns[i] = str_c(names[i]);
		for (uint32_t k = 0; k < i; k++)
			if (str_eq(columns[k], columns[i]))
				return err_at(
				    ERR(a, ERRCODE_DUPLICATE_COLUMN,
					"column \"%s\" appears twice in "
					"%s constraint",
					names[i],
					out->primary ? "primary key"
						     : "unique"),
				    c->position);
	}
	return NULL;
}

/* ---- the same twice ---- */

static bool
include_same(const struct gw_key_clauses *x, const struct gw_key_clauses *y)
{
	for (uint32_t i = 0; i < x->n_include && i < y->n_include; i++)
		if (!str_eq(x->include[i], y->include[i]))
			return false;
	return x->n_include == y->n_include;
}

static bool
is_key(const struct gw_table_def *t, const struct gw_unique_def *u)
{
	if (u->n_columns != t->n_pkey || u->nulls_not_distinct || u->deferrable)
		return false;
	for (uint32_t i = 0; i < t->n_pkey; i++)
		if (!str_eq(u->columns[i], t->columns[t->pkey[i] - 1].name))
			return false;
	return include_same(&u->clauses, &t->pkey_clauses);
}

static bool
is_same(const struct gw_unique_def *x, const struct gw_unique_def *y)
{
	if (x->n_columns != y->n_columns || x->deferrable != y->deferrable ||
	    x->initially_deferred != y->initially_deferred ||
	    x->nulls_not_distinct != y->nulls_not_distinct)
		return false;
	for (uint32_t i = 0; i < x->n_columns; i++)
		if (!str_eq(x->columns[i], y->columns[i]))
			return false;
	return include_same(&x->clauses, &y->clauses);
}

static void
name_as(struct str *name, const struct gw_unique_def *u)
{
	if (!name->len)
		*name = u->name;
}

void
gw_uniques_add(struct gw_table_def *t, struct gw_unique_def *list,
    const struct gw_unique_def *u)
{
	uint32_t i = 0;

	if (is_key(t, u)) {
		name_as(&t->pkey_name, u);
		return;
	}
	while (i < t->n_uniques && !is_same(&list[i], u))
		i++;
	if (i < t->n_uniques)
		name_as(&list[i].name, u);
	else
		list[t->n_uniques++] = *u;
}

/* ---- FOREIGN KEY ---- */

static const enum cl_action actions[] = {
    [SQL_FK_NO_ACTION] = CL_NO_ACTION,
    [SQL_FK_RESTRICT] = CL_RESTRICT,
    [SQL_FK_CASCADE] = CL_CASCADE,
    [SQL_FK_SET_NULL] = CL_SET_NULL,
    [SQL_FK_SET_DEFAULT] = CL_SET_DEFAULT,
};

static const struct str *
names_of(struct arena *a, const char *const *names, uint32_t n)
{
	struct str *out = NEW_N(a, struct str, n + 1);

	for (uint32_t i = 0; i < n; i++)
		out[i] = str_c(names[i]);
	return out;
}

static bool
has_relation(const struct sql_env *env, uint32_t schema, struct str name)
{
	const struct cl_object *o =
	    cl_find_name(env->catalog, CL_TYPE, schema, name);

	return cl_find_relation(env->catalog, schema, name) ||
	       (o && o->u.type.form == CL_COMPOSITE);
}

bool
gw_names_new_relation(struct gw_portal *p, const struct sql_name *n,
    const struct gw_made_name *made)
{
	struct sql_env env = p->env;
	struct sql_schemas path;

	/* The first temporary table creates its schema. */
	if (made->schema == CL_SCHEMA_TEMP) {
		env.catalog = gw_txn_catalog(p->session);
		gw_identity_renew_path(p->session, &env);
	}
	path = sql_schemas_for(&env, n->schema);
	for (uint32_t i = 0; i < path.n; i++) {
		const uint32_t schema = sql_schema_at(&path, i);

		if (schema == made->schema)
			return true;
		if (sql_schema_is_system(schema)
			? sql_find_virtual(p->arena, &env, n) != NULL
			: has_relation(&env, schema, str_c(n->name)))
			return false;
	}
	return false;
}

/* *id 0: the table that is being made. */
static struct err *
find_parent(struct gw_portal *p, const struct sql_name *n,
    const struct gw_made_name *made, uint32_t *id)
{
	const bool namesake = made && strcmp(n->name, made->name) == 0;
	const struct cl_object *o;
	struct err *e;

	*id = 0;
	TRY(gw_without_position(sql_check_database(p->arena, &p->env, n)));
	if (namesake && gw_names_new_relation(p, n, made))
		return NULL;
	e = sql_find_command_relation(p->arena, &p->env, n, false, &o);
	/* Earlier releases also found a new table that is not on the path. */
	if (namesake && !n->schema && err_is(e, ERRCODE_UNDEFINED_TABLE)) {
		if (sql_written_for(p->arena, &p->env, SQL_RELEASE_11))
			return NULL;
		sql_hint_release_11(
		    err_hint(e, "The new table's schema is not on the search "
				"path, so qualify its name."));
	}
	if (e) {
		e->position = 0;
		return e;
	}
	if (o->kind != CL_TABLE || o->u.table.query)
		return ERR(p->arena, ERRCODE_WRONG_OBJECT_TYPE,
		    "referenced relation \"%s\" is not a table", n->name);
	*id = o->id;
	return NULL;
}

struct err *
gw_foreign_read(struct gw_portal *p, const struct sql_constraint *c,
    const char *column, const struct gw_made_name *made,
    struct gw_foreign_def *out)
{
	const char **one = NEW(p->arena, const char *);
	struct arena *a = p->arena;

	*one = column;
	if (c->match == SQL_FK_PARTIAL)
		return unsupported(a, c, "MATCH PARTIAL");
	if (c->n_ref_columns && c->period != c->ref_period)
		return ERR(a, ERRCODE_INVALID_FOREIGN_KEY,
		    "foreign key uses PERIOD on the %s table but not the %s "
		    "table",
		    c->period ? "referencing" : "referenced",
		    c->period ? "referenced" : "referencing");
	*out = (struct gw_foreign_def){.name = str_c(c->name),
	    .columns = column ? names_of(a, one, 1)
			      : names_of(a, c->columns, c->n_columns),
	    .n_columns = column ? 1 : c->n_columns,
	    .refs = names_of(a, c->ref_columns, c->n_ref_columns),
	    .n_refs = c->n_ref_columns,
	    .full = c->match == SQL_FK_FULL,
	    .on_delete = actions[c->on_delete],
	    .on_update = actions[c->on_update],
	    .by_index = sql_written_for(a, &p->env, SQL_RELEASE_10),
	    .set = names_of(a, c->delete_columns, c->n_delete_columns),
	    .n_set = c->n_delete_columns,
	    .deferrable = c->deferrable,
	    .initially_deferred = c->deferred,
	    .not_valid = c->not_valid,
	    .unenforced = c->enforcement == SQL_NOT_ENFORCED,
	    .period = c->period,
	    .comment = str_c(c->comment)};
	return find_parent(p, &c->ref_table, made, &out->parent);
}
