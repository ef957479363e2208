/* Finds the routines that a statement may run without naming them. */
#include "sql/access/need.h"
#include "sql/bind/user_type.h"
#include "sql/routine/resolve.h"

static bool
any_routine(const struct cl_reference *references, uint32_t n)
{
	for (uint32_t i = 0; i < n; i++)
		if (references[i].kind == CL_ROUTINE)
			return true;
	return false;
}

static bool
checks_call(const struct cl_check *checks, uint32_t n)
{
	for (uint32_t i = 0; i < n; i++)
		if (any_routine(checks[i].condition.references,
			checks[i].condition.n_references))
			return true;
	return false;
}

static bool
column_calls(const struct cl_column *c)
{
	return any_routine(c->default_types, c->n_default_types) ||
	       (c->generated && any_routine(c->generated->references,
				    c->generated->n_references));
}

static bool
has_routines(const struct cl_catalog *c)
{
	size_t at = 0;

	return cl_each(c, CL_ROUTINE, &at) != NULL;
}

/* A domain is also checked inside composite types, arrays and other domains,
 * so any user type is taken to reach any domain. */
static bool
any_domain_calls(const struct cl_catalog *c)
{
	const struct cl_object *o;
	size_t at = 0;

	while ((o = cl_each(c, CL_TYPE, &at)))
		if (checks_call(o->u.type.checks, o->u.type.n_checks) ||
		    column_calls(&o->u.type.base))
			return true;
	return false;
}

bool
sql_type_calls_routines(const struct cl_catalog *c, uint32_t type)
{
	return ex_type_kind(type) > EX_KIND_ENUM && any_domain_calls(c);
}

bool
sql_table_calls_routines(const struct cl_catalog *c, const struct cl_table *t)
{
	bool user_types = false;

	for (uint32_t i = 0; i < t->n_columns; i++) {
		const struct cl_column *col = &t->columns[i];

		if (column_calls(col))
			return true;
		user_types |=
		    col->domain || ex_type_kind(col->type) > EX_KIND_ENUM;
	}
	return checks_call(t->checks, t->n_checks) ||
	       (user_types && any_domain_calls(c));
}

/* Whether writing the table may run a routine, also by a foreign key action. */
static bool
write_calls(const struct cl_catalog *c, uint32_t table)
{
	const struct cl_object *o = cl_find(c, CL_TABLE, table);
	size_t at = 0;

	if (o && sql_table_calls_routines(c, &o->u.table))
		return true;
	if (!cl_foreign_to(c, table, &at))
		return false;
	for (at = 0; (o = cl_each(c, CL_TABLE, &at));) {
		size_t first = 0;

		if (cl_foreign_of(c, o->id, &first) &&
		    sql_table_calls_routines(c, &o->u.table))
			return true;
	}
	return false;
}

bool
sql_calls_indirectly(const struct sql_bind *b)
{
	const struct cl_catalog *c = b->env->catalog;

	if (!has_routines(c))
		return false;
	for (const struct sql_need *n = b->needs; n; n = n->next)
		if (n->kind == CL_TABLE && n->privileges & ~CL_SELECT &&
		    write_calls(c, n->id))
			return true;
	return any_domain_calls(c);
}
