/* What a transaction is like: its isolation, whether it writes, and what SET
 * says of either. */
#include "gateway/session/session_int.h"
#include "gateway/settings/settings_info.h"

#include <strings.h>

static const char *const isolation_names[] = {
    [SQL_READ_UNCOMMITTED] = "read uncommitted",
    [SQL_READ_COMMITTED] = "read committed",
    [SQL_REPEATABLE_READ] = "repeatable read",
    [SQL_SERIALIZABLE] = "serializable",
};

/* What was read before would not be held to it, or was written in a transaction
 * that says it does not write. */
static struct err *
too_late(struct gw_session *s, struct arena *a, const char *name)
{
	bool isolation = strcasecmp(name, "transaction_isolation") == 0;

	if (!isolation && gw_settings_derived(s->settings)->read_only)
		return NULL;
	if (s->queried)
		return ERR(a, ERRCODE_ACTIVE_SQL_TRANSACTION,
		    isolation ? "SET TRANSACTION ISOLATION LEVEL must be "
				"called before any query"
			      : "transaction read-write mode must be set "
				"before any query");
	if (s->n_savepoints)
		return ERR(a, ERRCODE_ACTIVE_SQL_TRANSACTION,
		    isolation ? "SET TRANSACTION ISOLATION LEVEL must not be "
				"called in a subtransaction"
			      : "cannot set transaction read-write mode inside "
				"a read-only transaction");
	return NULL;
}

struct err *
gw_txn_property(
    struct gw_session *s, struct arena *a, const char *name, const char *value)
{
	const char *was = arena_strdup(a, gw_setting_get(s->settings, name));
	struct err *e;

	TRY(gw_setting_set(s->settings, a, name, value, GW_SET_LOCAL));
	gw_setting_note_mode(s->settings, name);
	if (strcasecmp(name, "transaction_deferrable") == 0 ||
	    strcmp(gw_setting_get(s->settings, name), was) == 0)
		return NULL;
	e = too_late(s, a, name);
	if (e)
		TRY(gw_setting_set(s->settings, a, name, was, GW_SET_LOCAL));
	if (e && !value)
		return ERR(a, ERRCODE_FEATURE_NOT_SUPPORTED,
		    "parameter \"%s\" cannot be reset", name);
	return e;
}

bool
gw_txn_is_property(const char *name)
{
	return strcasecmp(name, "transaction_isolation") == 0 ||
	       strcasecmp(name, "transaction_read_only") == 0 ||
	       strcasecmp(name, "transaction_deferrable") == 0;
}

struct err *
gw_txn_modes(
    struct gw_session *s, struct arena *a, const struct sql_txn_modes *m)
{
	if (m->isolation != SQL_ISOLATION_DEFAULT)
		TRY(gw_txn_property(s, a, "transaction_isolation",
		    isolation_names[m->isolation]));
	if (m->access != SQL_ACCESS_DEFAULT)
		TRY(gw_txn_property(s, a, "transaction_read_only",
		    m->access == SQL_READ_ONLY ? "on" : "off"));
	if (m->deferrable || m->not_deferrable)
		TRY(gw_txn_property(s, a, "transaction_deferrable",
		    m->deferrable ? "on" : "off"));
	return NULL;
}

/* SET TRANSACTION and SET SESSION CHARACTERISTICS. */
struct err *
gw_txn_set(struct gw_session *s, struct gw_portal *p)
{
	const struct sql_set *set = &p->st->stmt->u.set;
	const struct sql_txn_modes *m = &set->modes;
	struct arena *a = p->arena;

	if (set->kind == SQL_SET_TRANSACTION) {
		if (s->txn == GW_TXN_IDLE) {
			gw_session_warn(s, a, ERRCODE_NO_ACTIVE_SQL_TRANSACTION,
			    "SET TRANSACTION can only be used in transaction "
			    "blocks");
			return NULL;
		}
		TRY(gw_txn_modes(s, a, m));
		return NULL;
	}
	if (m->isolation != SQL_ISOLATION_DEFAULT)
		TRY(gw_setting_set(s->settings, a,
		    "default_transaction_isolation",
		    isolation_names[m->isolation], GW_SET_SESSION));
	if (m->access != SQL_ACCESS_DEFAULT)
		TRY(gw_setting_set(s->settings, a,
		    "default_transaction_read_only",
		    m->access == SQL_READ_ONLY ? "on" : "off", GW_SET_SESSION));
	if (m->deferrable || m->not_deferrable)
		TRY(gw_setting_set(s->settings, a,
		    "default_transaction_deferrable",
		    m->deferrable ? "on" : "off", GW_SET_SESSION));
	return NULL;
}
