#include "gateway/session/internal.h"

#include "cluster/catalog_kind.h"
#include "cluster/roles.h"
#include "gateway/session/identity.h"
#include "gateway/session/login.h"
#include "gateway/settings/settings_info.h"
#include "sql/bind/system.h"

bool
gw_session_upgrades(const struct gw_session *s)
{
	return s->login && s->login->upgrades;
}

bool
gw_applies_as_owners(const struct gw_session *s)
{
	return s->login && s->login->as_table_owners;
}

/* ---- the roles of a subscription, and of a deferred trigger ---- */

/* Whether a table's code has issued the running statement. */
static bool
inside_code(const struct gw_session *s)
{
	return s->nesting.routine ||
	       (s->nesting.portal && s->nesting.portal->run->outer);
}

/* The subscription's owner stands for all superusers. */
static uint32_t
role_for_ev(void *arg, uint32_t owner)
{
	struct gw_session *s = gw_session_of(arg);

	if (!owner || inside_code(s))
		return s->role;
	return cl_role_is_superuser(gw_txn_catalog(s), owner)
		   ? gw_identity_login_role(s)
		   : owner;
}

/* One role's settings must not reach the code of the next. Custom parameters
 * stay, because triggers pass values to their deferred calls in them. Any other
 * session changes only its role, as for SECURITY DEFINER. */
static void
become(struct gw_session *s, uint32_t definer, unsigned context)
{
	const uint32_t was = gw_identity_set_definer(s, definer);

	if (!gw_applies_as_owners(s))
		return;
	if (was)
		gw_settings_reset_built_in(s->settings);
	gw_identity_set_context(s, context);
}

struct ex_role_switch {
	uint32_t definer, as_role;
	unsigned context;
	/* SET CONSTRAINTS has interrupted a routine, which needs its settings
	 * back. */
	bool interrupts;
	const struct gw_setting_was *settings;
};

static struct ex_role_switch *
enter_role_ev(void *arg, struct arena *a, uint32_t role)
{
	struct gw_session *s = gw_session_of(arg);
	struct ex_role_switch *was;

	if (role == s->role)
		return NULL;
	was = NEW(a, struct ex_role_switch);
	*was = (struct ex_role_switch){.definer = gw_identity_definer(s),
	    .context = gw_identity_context(s),
	    .interrupts = gw_applies_as_owners(s) && inside_code(s)};
	if (was->interrupts)
		was->settings = gw_settings_mark(s->settings);
	/* The restriction also protects the mark. */
	become(s, role,
	    was->interrupts || role != gw_identity_login_role(s) ? GW_RESTRICTED
								 : 0);
	if (s->stmt) {
		was->as_role = s->stmt->as_role;
		s->stmt->as_role = s->superuser ? 0 : role;
	}
	gw_session_settings_changed(s);
	return was;
}

static void
leave_role_ev(void *arg, struct ex_role_switch *was)
{
	struct gw_session *s = gw_session_of(arg);

	become(s, was->definer, was->context);
	if (s->stmt)
		s->stmt->as_role = was->as_role;
	if (was->interrupts)
		gw_settings_back(s->settings, was->settings);
	gw_session_settings_changed(s);
}

static struct str
user_ev(void *arg)
{
	return gw_session_of(arg)->user;
}

const struct ex_authors gw_authors = {
    role_for_ev, enter_role_ev, leave_role_ev, user_ev};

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

	if (!gw_applies_as_owners(s) || !st->stmt || inside_code(s) ||
	    (p && p->st != st))
		return;
	if ((name = target_of(st->stmt)) != NULL) {
		const struct cl_catalog *c = gw_txn_catalog(s);
		const struct cl_object *o = cl_find_relation(c,
		    sql_schema_id(c, s->database, str_c(name->schema)),
		    str_c(name->name));

		if (o && !cl_role_is_superuser(c, cl_object_owner(c, o)))
			role = cl_object_owner(c, o);
	}
	if (role != gw_identity_definer(s))
		become(s, role, role ? GW_RESTRICTED : 0);
}

/* A subscription is unrestricted only for a superuser's table, or on request.
 */
struct err *
gw_internal_check(
    struct gw_session *s, struct arena *a, const struct cl_routine *r)
{
	if (!s->login || !s->login->internal ||
	    (s->login->applies && !s->ops.resumed_task) ||
	    gw_identity_context(s) & GW_RESTRICTED)
		return NULL;
	return ERR(a, ERRCODE_INSUFFICIENT_PRIVILEGE,
	    "cannot call function \"%.*s\" in an internal session",
	    STR_FMT(r->name));
}
