#include "sql/constraint/vanished.h"

static struct err *
failure(struct arena *a, enum err_reason reason, bool restart, const char *text)
{
	struct err *e = ERR(a, ERRCODE_SERIALIZATION_FAILURE, "%s", text);

	return err_hint(restart ? err_because(e, reason) : e,
	    "Retry the transaction.%s",
	    restart ? " A new snapshot shows the row where it is now." : "");
}

struct err *
sql_vanished_error(struct arena *a, bool restart)
{
	return failure(a, ERR_REASON_ROW_VANISHED, restart,
	    "could not serialize access due to concurrent update of a key");
}

struct err *
sql_moved_error(struct arena *a, bool restart)
{
	/* Clients know this text from PostgreSQL. */
	return failure(a, ERR_REASON_ROW_MOVED, restart,
	    "tuple to be locked was already moved to another partition due to "
	    "concurrent update");
}

bool
sql_is_vanished(const struct err *e)
{
	return err_has_reason(e, ERR_REASON_ROW_VANISHED) || sql_is_moved(e);
}

bool
sql_is_moved(const struct err *e)
{
	return err_has_reason(e, ERR_REASON_ROW_MOVED);
}

/* Cardinality and data exceptions, violations of constraints, check options and
 * policies, and RAISE. */
bool
sql_is_about_row(const struct err *e)
{
	static const char *const classes[] = {"21", "22", "23", "44", "P0"};

	for (size_t i = 0; i < sizeof classes / sizeof *classes; i++)
		if (!strncmp(e->sqlstate, classes[i], 2))
			return true;
	return err_is(e, ERRCODE_INSUFFICIENT_PRIVILEGE);
}

struct err *
sql_lost_race(struct arena *a)
{
	return err_hint(ERR(a, ERRCODE_SERIALIZATION_FAILURE,
			    "could not serialize access due to concurrent "
			    "update"),
	    "Concurrent transactions kept changing the row. Retry the "
	    "statement.");
}

struct err *
sql_check_unshadowed(struct arena *a, cl_stamp stamp)
{
	if (stamp != SQL_STAMP_SHADOWED)
		return NULL;
	return err_hint(
	    ERR(a, ERRCODE_SERIALIZATION_FAILURE,
		"could not serialize access due to concurrent delete"),
	    "Retry the transaction.");
}
