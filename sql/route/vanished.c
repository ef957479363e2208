#include "sql/route/vanished.h"

#include "base/mutate.h"
#include "sql/route/route.h"

#define MESSAGE                                                                \
	"row was deleted or moved to another partition by a concurrent "       \
	"transaction"

struct err *
sql_check_vanished(struct sql_exec *x, struct arena *a,
    const struct cl_table *t, struct str key, cl_stamp stamp)
{
	const struct sql_scan_req without_own_writes = {.table = t};
	struct sql_row row;
	bool found;

	if (!t->partitioning.strategy || mutate("moved_row_skipped"))
		return NULL;
	TRY(sql_get_rows(x, a, &without_own_writes, &key, 1, &row, &found));
	if (found && row.stamp == stamp)
		return NULL;
	return err_hint(ERR(x->arena, ERRCODE_SERIALIZATION_FAILURE, MESSAGE),
	    "Retry the transaction.");
}

bool
sql_is_vanished(const struct err *e)
{
	return err_is(e, ERRCODE_SERIALIZATION_FAILURE) &&
	       !strcmp(e->message, MESSAGE);
}
