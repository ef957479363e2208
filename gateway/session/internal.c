#include "gateway/session/internal.h"

#include "cluster/catalog_kind.h"
#include "cluster/roles.h"
#include "gateway/session/identity.h"
#include "gateway/session/login.h"
#include "sql/bind/system.h"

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

/* The owner comes from the catalog that the statement is bound with. The worker
 * could not name it: the table may be replaced while the statement waits. */
void
gw_follow_applied_table(struct gw_session *s, const struct gw_statement *st)
{
	const struct gw_portal *p = s->nesting.portal;
	const struct sql_name *name;
	uint32_t role = 0;

	if (!s->login || !s->login->as_table_owners || !st->stmt ||
	    s->nesting.routine || (p && (p->st != st || p->run->outer)))
		return;
	if ((name = target_of(st->stmt)) != NULL) {
		const struct cl_catalog *c = gw_txn_catalog(s);
		const struct cl_object *o = cl_find_relation(c,
		    sql_schema_id(c, s->database, str_c(name->schema)),
		    str_c(name->name));

		role = o ? gw_applying_role(s, c, cl_object_owner(c, o)) : 0;
	}
	if (role == gw_identity_definer(s))
		return;
	/* One owner's settings must not reach the code of the next. */
	if (gw_identity_set_definer(s, role))
		gw_settings_reset_all(s->settings);
	gw_identity_set_context(s, role ? GW_RESTRICTED : 0);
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
