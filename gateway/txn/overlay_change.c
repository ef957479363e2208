#include "gateway/txn/overlay_change.h"

#include "gateway/kv/change_row.h"
#include "gateway/txn/overlay_int.h"

/* The leader commits the change at once, so it must be all that the transaction
 * does. */
bool
gw_overlay_changes_rows(struct sql_source *s, const struct cl_table *t)
{
	const struct gw_overlay_source *os = gw_overlay_source_of(s);

	return os->rules.applied != GW_AT_COMMIT && !os->wrote &&
	       gw_changes_rows(os->src.stmt, t);
}

struct err *
gw_overlay_change_row(
    struct sql_source *s, struct arena *a, struct sql_row_change *c)
{
	return gw_change_row(gw_source_of(s)->stmt, a, c);
}
