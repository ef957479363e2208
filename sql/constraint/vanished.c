#include "sql/constraint/vanished.h"

#define VANISHED "could not serialize access due to concurrent update of a key"
/* Clients know this text from PostgreSQL. */
#define MOVED                                                                  \
	"tuple to be locked was already moved to another partition due to "    \
	"concurrent update"
#define RESTART_HINT                                                           \
	"Retry the transaction. A new snapshot shows the row where it is now."

static struct err *
failure(struct arena *a, const char *message, bool restart)
{
	return err_hint(ERR(a, ERRCODE_SERIALIZATION_FAILURE, "%s", message),
	    "%s", restart ? RESTART_HINT : "Retry the transaction.");
}

struct err *
sql_vanished_error(struct arena *a, bool restart)
{
	return failure(a, VANISHED, restart);
}

struct err *
sql_moved_error(struct arena *a, bool restart)
{
	return failure(a, MOVED, restart);
}

bool
sql_is_vanished(const struct err *e)
{
	return err_is(e, ERRCODE_SERIALIZATION_FAILURE) && e->hint &&
	       !strcmp(e->hint, RESTART_HINT);
}

bool
sql_is_moved(const struct err *e)
{
	return sql_is_vanished(e) && !strcmp(e->message, MOVED);
}
