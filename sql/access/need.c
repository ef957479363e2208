#include "sql/access/need.h"

#include "cluster/options.h"
#include "cluster/roles.h"
#include "cluster/system_column.h"
#include "sql/access/member.h"

#define OF_COLUMNS (CL_SELECT | CL_INSERT | CL_UPDATE | CL_REFERENCES)

struct sql_need *
sql_need_new(
    struct arena *a, const struct cl_catalog *c, enum cl_kind kind, uint32_t id)
{
	const struct cl_object *o = cl_find(c, kind, id);
	struct sql_need *need = NEW(a, struct sql_need);

	need->kind = kind;
	need->id = id;
	if (o && kind == CL_TABLE)
		need->n_columns = o->u.table.next_column;
	else if (o && kind == CL_VIEW)
		need->n_columns = o->u.view.n_columns + 1;
	need->columns = NEW_N(a, uint8_t, need->n_columns + 1);
	return need;
}

void
sql_need_column(struct sql_need *need, uint32_t column, uint32_t privilege)
{
	ASSERT(privilege & OF_COLUMNS);
	if (!need)
		return;
	need->privileges |= privilege;
	need->xmin |= column == CL_COLUMN_XMIN;
	if (column && column < need->n_columns)
		need->columns[column] |= (uint8_t)privilege;
	else
		need->whole |= privilege;
}

void
sql_need_key(
    struct sql_need *need, const struct cl_table *t, const struct cl_index *x)
{
	for (uint32_t i = 0; i < (x ? x->n_columns : t->n_pkey); i++)
		sql_need_column(
		    need, x ? x->columns[i].column : t->pkey[i], CL_SELECT);
}

/* ---- checks ---- */

/* `missing` are the privileges that the role lacks on the relation. One for
 * which the statement names no column must be held on some column. */
static bool
columns_suffice(const struct sql_need *need, const struct cl_securable *s,
    uint32_t role, uint32_t missing)
{
	uint32_t anywhere = 0;

	if (missing & (need->whole | ~OF_COLUMNS))
		return false;
	for (uint32_t i = 0; i < s->n_columns; i++) {
		const struct cl_column *col = &s->columns[i];
		uint32_t rights = cl_column_rights(s, col, role);

		anywhere |= rights;
		if (col->id < need->n_columns &&
		    need->columns[col->id] & missing & ~rights)
			return false;
	}
	return !(missing & ~anywhere);
}

struct err *
sql_require_virtual(struct arena *a, const struct cl_catalog *c, uint32_t role,
    const struct sql_virtual *v)
{
	const struct cl_object *o;

	if (!role)
		return NULL;
	o = cl_find(c, CL_ROLE, role);
	if (o && o->u.role.superuser)
		return NULL;
	return ERR(a, ERRCODE_INSUFFICIENT_PRIVILEGE,
	    "permission denied for %s %s", v->is_table ? "table" : "view",
	    v->name);
}

static struct err *
check_populated(struct arena *a, const struct cl_table *t)
{
	struct err *e;

	if (!t || !t->unpopulated)
		return NULL;
	e = err_hint(ERR(a, ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE,
			 "materialized view \"%.*s\" has not been populated",
			 STR_FMT(t->name)),
	    "Use the REFRESH MATERIALIZED VIEW command.");
	return err_because(e, ERR_REASON_UNPOPULATED);
}

bool
sql_is_unpopulated(const struct err *e)
{
	return err_has_reason(e, ERR_REASON_UNPOPULATED);
}

struct err *
sql_needs_check(
    struct arena *a, const struct sql_env *env, const struct sql_need *needs)
{
	for (const struct sql_need *n = needs; n; n = n->next) {
		uint32_t role = n->role ? n->role : env->role, missing;
		const struct cl_object *o;
		struct cl_securable s;

		if (n->system)
			TRY(sql_require_virtual(
			    a, env->catalog, role, n->system));
		if (!role || !n->privileges)
			continue;
		o = cl_find(env->catalog, n->kind, n->id);
		if (o && n->kind == CL_EXTENSION) {
			TRY(sql_member_require(a, env, o, n->function));
			continue;
		}
		if (!o || !cl_securable_of(env->catalog, o, &s))
			return cl_require(a, env->catalog, role, n->kind, n->id,
			    n->privileges);
		/* An owner may have revoked its own privileges, so that only
		 * the subscription writes to the table. */
		if (env->applies && o->kind == CL_TABLE &&
		    o->u.table.owner == env->role && !n->role)
			continue;
		missing = n->privileges & ~cl_securable_rights(&s, role);
		if (missing && !columns_suffice(n, &s, role, missing))
			return cl_denied(a, &s);
	}
	for (const struct sql_need *n = needs; n; n = n->next)
		if (n->kind == CL_TABLE)
			TRY(check_populated(
			    a, cl_catalog_table(env->catalog, n->id)));
	return NULL;
}

struct err *
sql_require_columns(struct arena *a, const struct sql_env *env, uint32_t table,
    const uint32_t *columns, uint32_t n, uint32_t privilege)
{
	struct sql_need *need = sql_need_new(a, env->catalog,
	    cl_find(env->catalog, CL_VIEW, table) ? CL_VIEW : CL_TABLE, table);

	need->privileges = privilege;
	for (uint32_t i = 0; i < n; i++)
		sql_need_column(need, columns[i], privilege);
	return sql_needs_check(a, env, need);
}

bool
sql_row_security_active(
    const struct cl_catalog *c, uint32_t role, const struct cl_table *t)
{
	const struct cl_role *r;

	if (!t->row_security || cl_role_is_superuser(c, role))
		return false;
	r = cl_catalog_role(c, role);
	return !(r && r->bypassrls) &&
	       (t->force_row_security ||
		   !cl_role_has_privileges_in(c, t->database, role, t->owner));
}

bool
sql_may_see(const struct sql_env *env, uint32_t table, const uint32_t *columns,
    uint32_t n)
{
	const struct cl_object *o = cl_find(env->catalog, CL_TABLE, table);
	struct cl_securable s;

	if (o && sql_row_security_active(env->catalog, env->role, &o->u.table))
		return false;
	if (cl_may(env->catalog, env->role, CL_TABLE, table, CL_SELECT))
		return true;
	if (!o || !cl_securable_of(env->catalog, o, &s))
		return false;
	for (uint32_t i = 0; i < n; i++) {
		const struct cl_column *col =
		    cl_table_column_id(&o->u.table, columns[i]);

		if (!col || !(cl_column_rights(&s, col, env->role) & CL_SELECT))
			return false;
	}
	return n > 0;
}

bool
sql_may_see_key(const struct sql_env *env, const struct cl_index *x)
{
	uint32_t columns[CL_INDEX_COLUMNS_MAX];

	ASSERT(x->n_columns <= CL_INDEX_COLUMNS_MAX);
	for (uint32_t i = 0; i < x->n_columns; i++)
		columns[i] = x->columns[i].column;
	return sql_may_see(env, x->table, columns, x->n_columns);
}

struct err *
sql_require_database(
    struct arena *a, const struct sql_env *env, const struct cl_database *db)
{
	TRY(cl_require(
	    a, env->catalog, env->role, CL_DATABASE, db->id, CL_CONNECT));
	return env->may_visit ? env->may_visit(env->ex->arg, a, db) : NULL;
}

struct err *
sql_require_schema(struct arena *a, const struct sql_env *env, uint32_t schema)
{
	/* The system schemas are not in the catalog, and are open to all. A
	 * subscription finds its tables even where their owners could not. */
	if (!env->role || (env->applies && !env->body) ||
	    !cl_find(env->catalog, CL_SCHEMA, schema))
		return NULL;
	return cl_require(
	    a, env->catalog, env->role, CL_SCHEMA, schema, CL_USAGE);
}

bool
sql_view_has_option(const struct cl_view *v, struct str option)
{
	struct str list = v->options, name, value;

	while (cl_options_next(&list, &name, &value))
		if (str_eq(name, option))
			return str_eq(value, STR("true"));
	return false;
}

uint32_t
sql_view_definer(const struct cl_catalog *c, const struct cl_view *v)
{
	if (!cl_has_level(c, CL_FEATURE_PRIVILEGES) ||
	    sql_view_has_option(v, STR("security_invoker")))
		return 0;
	return v->owner;
}
