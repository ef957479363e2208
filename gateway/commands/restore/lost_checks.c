/* Rows from a backup or a lagging replica may be older than their table's
 * constraints. Such rows stay, and are reported. */
#include <inttypes.h>

#include "gateway/commands/restore/lost.h"
#include "gateway/schema/checks.h"
#include "sql/bind/check.h"
#include "sql/bind/user_type.h"

#define MEND_HINT "Change or delete those rows."

struct checking {
	struct gw_portal *portal;
	const struct cl_table *table;
	uint64_t *nulls; /* by column */
	const struct cl_check **passed;
	uint32_t n_passed;
};

static void
warn(const struct checking *x, struct err *e, const char *hint)
{
	e->severity = ERR_WARNING;
	gw_session_notice(x->portal->session, err_hint(e, "%s", hint));
}

/* Returns NULL for 0, and for an array of a domain. */
static const struct cl_type *
domain_of(const struct checking *x, uint32_t oid)
{
	const struct cl_object *o =
	    oid & EX_USER_ARRAY ? NULL
				: sql_type_object(x->portal->env.catalog, oid);

	return o ? &o->u.type : NULL;
}

/* ---- NOT NULL ---- */

static bool
forbids_null(const struct checking *x, const struct cl_column *c)
{
	const struct cl_type *domain;

	if (!sql_column_visible(c) || cl_table_in_key(x->table, c->id))
		return false;
	while (
	    !(c->flags & CL_COL_NOT_NULL) && (domain = domain_of(x, c->domain)))
		c = &domain->base;
	return c->flags & CL_COL_NOT_NULL;
}

static struct err *
count_nulls(void *arg, const struct ex_ctx *row)
{
	struct checking *x = arg;

	for (uint32_t i = 0; i < x->table->n_columns; i++)
		x->nulls[i] += row->row[i].null;
	return NULL;
}

static struct err *
check_nulls(struct checking *x)
{
	const struct cl_table *t = x->table;
	const struct sql_validation all = {
	    .table = t, .visit = count_nulls, .arg = x};
	struct gw_portal *p = x->portal;
	bool unused;

	for (uint32_t i = 0; i < t->n_columns; i++) {
		if (!forbids_null(x, &t->columns[i]))
			continue;
		if (!x->nulls) {
			x->nulls = NEW_N(p->arena, uint64_t, t->n_columns);
			TRY(gw_validate_rows(
			    &p->stmt, p->arena, &p->env, &all, &unused));
		}
		if (x->nulls[i])
			warn(x,
			    ERR(p->arena, ERRCODE_NOT_NULL_VIOLATION,
				"column \"%.*s\" of relation \"%.*s\" contains "
				"%" PRIu64 " null values",
				STR_FMT(t->columns[i].name), STR_FMT(t->name),
				x->nulls[i]),
			    MEND_HINT);
	}
	return NULL;
}

/* ---- CHECK ---- */

/* `over` is the table, or stands for the value of `column`. Only immutable
 * built-in functions may run, because the session is a superuser's. */
static bool
check_holds(const struct checking *x, const struct cl_table *over,
    const struct cl_column *column, const struct cl_check *check)
{
	struct sql_validation v = {.table = x->table, .column = column};
	struct gw_portal *p = x->portal;
	struct ex_env ex = *p->env.ex;
	struct sql_env env = p->env;
	bool tested, violated = false;
	struct expr *condition = NULL;

	ex.routines = NULL;
	env.ex = &ex;
	tested = !sql_check_bind(p->arena, &env, over, check, &condition) &&
		 gw_check_is_portable(check, condition);
	v.condition = condition;
	tested = tested &&
		 !gw_validate_rows(&p->stmt, p->arena, &env, &v, &violated);
	gw_stmt_progress(&p->stmt);
	if (tested && !violated)
		return true;
	warn(x,
	    ERR(p->arena, ERRCODE_CHECK_VIOLATION,
		"rows of relation \"%.*s\" %s check constraint \"%.*s\"",
		STR_FMT(x->table->name), tested ? "violate" : "may violate",
		STR_FMT(check->name)),
	    MEND_HINT " Then run VALIDATE CONSTRAINT.");
	return false;
}

static void
check_domains(const struct checking *x, const struct cl_column *column)
{
	for (const struct cl_type *d = domain_of(x, column->domain); d;
	     d = domain_of(x, d->base.domain))
		for (uint32_t i = 0; i < d->n_checks; i++)
			if (d->checks[i].validated)
				(void)check_holds(x,
				    sql_domain_table(
					x->portal->arena, &d->base),
				    column, &d->checks[i]);
}

static struct err *
mark_valid(struct gw_change *ch, void *arg)
{
	const struct checking *x = arg;
	const struct cl_object *now =
	    cl_find(ch->catalog, CL_TABLE, x->table->id);
	struct cl_object o;

	ch->nothing = !now;
	if (!now)
		return NULL;
	o = *now;
	for (uint32_t i = 0; i < x->n_passed; i++) {
		struct cl_table *t = &o.u.table;
		const struct cl_check *found =
		    gw_checks_find(t->checks, t->n_checks, x->passed[i]->name);
		struct cl_check valid;

		if (!found || !str_eq(found->condition.text,
				  x->passed[i]->condition.text))
			continue;
		valid = *found;
		valid.validated = true;
		gw_checks_put(ch->own, &t->checks, &t->n_checks, &valid);
	}
	cl_ddl_replace(ch->ddl, &o);
	return NULL;
}

struct err *
gw_check_restored_rows(struct gw_portal *p, const struct cl_table *was)
{
	const struct cl_table *t = cl_catalog_table(p->env.catalog, was->id);
	struct checking x = {p, t,
	    .passed =
		NEW_N(p->arena, const struct cl_check *, was->n_checks + 1)};

	if (!t)
		return NULL;
	TRY(check_nulls(&x));
	for (uint32_t i = 0; i < t->n_columns; i++)
		if (sql_column_visible(&t->columns[i]))
			check_domains(&x, &t->columns[i]);
	for (uint32_t i = 0; i < was->n_checks; i++)
		if (was->checks[i].validated &&
		    check_holds(&x, t, NULL, &was->checks[i]))
			x.passed[x.n_passed++] = &was->checks[i];
	TRY(gw_stmt_check(&p->stmt, p->arena));
	return x.n_passed ? gw_change_run(&p->stmt, p->arena, mark_valid, &x)
			  : NULL;
}
