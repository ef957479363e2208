#include "gateway/session/internal.h"

#include "cluster/catalog_kind.h"
#include "cluster/hierarchy.h"
#include "cluster/oid.h"
#include "cluster/roles.h"
#include "gateway/schema/checks.h"
#include "gateway/session/identity.h"
#include "gateway/session/login.h"
#include "sql/bind/system.h"
#include "sql/define/computed.h"

bool
gw_session_upgrades(const struct gw_session *s)
{
	return s->login && s->login->upgrades;
}

uint32_t
gw_applying_role(
    const struct gw_session *s, const struct cl_catalog *c, uint32_t owner)
{
	return s->login && s->login->as_table_owners && !s->nesting.routine &&
		       !cl_role_is_superuser(c, owner)
		   ? owner
		   : 0;
}

static const struct sql_name *
target_of(const struct sql_stmt *stmt)
{
	switch (stmt->kind) {
	case SQL_STMT_INSERT:
		return &stmt->u.insert->table;
	case SQL_STMT_UPDATE:
		return &stmt->u.update->table;
	case SQL_STMT_DELETE:
		return &stmt->u.del->table;
	case SQL_STMT_COPY:
		return &stmt->u.copy.table;
	default:
		return NULL;
	}
}

/* For an immutable expression, whose built-in functions are harmless. */
static bool
may_call_routines(const struct cl_stored_sql *sql)
{
	for (uint32_t i = 0; sql && i < sql->n_references; i++)
		if (sql->references[i].kind != CL_TABLE)
			return true;
	return false;
}

/* Whether applying a row to partition t may run code of its owner's choice. */
static bool
has_own_code(const struct cl_catalog *c, const struct cl_table *root,
    const struct cl_table *t)
{
	const struct cl_trigger *g;

	for (size_t at = 0; (g = cl_trigger_each(c, cl_table_oid(t), &at));)
		if (g->enabled == 'A' || g->enabled == 'R') {
			const struct cl_object *o =
			    cl_find(c, CL_TRIGGER, g->inherited_from);

			if (!o || o->u.trigger.relation != cl_table_oid(root))
				return true;
		}
	for (uint32_t i = 0; i < t->n_checks; i++)
		if (!gw_checks_find(
			root->checks, root->n_checks, t->checks[i].name))
			return true;
	for (uint32_t i = 0; i < t->n_columns; i++)
		if (may_call_routines(t->columns[i].generated))
			return true;
	return may_call_routines(t->partitioning.key) ||
	       sql_table_has_computed(t);
}

/* One statement writes all partitions, as the owner of `root`. */
static struct err *
check_partitions(
    struct arena *a, const struct cl_catalog *c, const struct cl_table *root)
{
	uint32_t n;
	const struct cl_table **all = cl_descendants(a, c, root, &n);

	for (uint32_t i = 1; i < n; i++)
		if (!cl_role_is_member(c, all[i]->owner, root->owner) &&
		    has_own_code(c, root, all[i]))
			return err_hint(
			    ERR(a, ERRCODE_INSUFFICIENT_PRIVILEGE,
				"cannot run the code of partition \"%.*s\" as "
				"the owner of table \"%.*s\"",
				STR_FMT(all[i]->name), STR_FMT(root->name)),
			    "Give both the same owner.");
	return NULL;
}

/* The owner comes from the catalog that the statement is bound with. The worker
 * could not name it: the table may be replaced while the statement waits. */
struct err *
gw_follow_applied_table(
    struct gw_session *s, struct arena *a, const struct gw_statement *st)
{
	const struct gw_portal *p = s->nesting.portal;
	const struct sql_name *name;
	uint32_t role = 0;

	if (!s->login || !s->login->as_table_owners || !st->stmt ||
	    s->nesting.routine || (p && (p->st != st || p->run->outer)))
		return NULL;
	if ((name = target_of(st->stmt)) != NULL) {
		const struct cl_catalog *c = gw_txn_catalog(s);
		const struct cl_object *o = cl_find_relation(c,
		    sql_schema_id(c, s->database, str_c(name->schema)),
		    str_c(name->name));

		if (o && o->kind == CL_TABLE &&
		    o->u.table.partitioning.strategy)
			TRY(check_partitions(a, c, &o->u.table));
		role = o ? gw_applying_role(s, c, cl_object_owner(c, o)) : 0;
	}
	if (role == gw_identity_definer(s))
		return NULL;
	/* One owner's settings must not reach the code of the next. */
	if (gw_identity_set_definer(s, role))
		gw_settings_reset_all(s->settings);
	gw_identity_set_context(s, role ? GW_RESTRICTED : 0);
	return NULL;
}

/* A subscription is unrestricted only for a superuser's table, or on request.
 */
struct err *
gw_internal_check(
    struct gw_session *s, struct arena *a, const struct cl_routine *r)
{
	if (!s->login || !s->login->internal || s->login->applies ||
	    gw_identity_context(s) & GW_RESTRICTED)
		return NULL;
	return ERR(a, ERRCODE_INSUFFICIENT_PRIVILEGE,
	    "cannot call function \"%.*s\" in an internal session",
	    STR_FMT(r->name));
}
