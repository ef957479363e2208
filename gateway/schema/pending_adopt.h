/* The transaction of schema changes that belongs to a stored task. */
#ifndef GATEWAY_SCHEMA_PENDING_ADOPT_H
#define GATEWAY_SCHEMA_PENDING_ADOPT_H

#include "gateway/task/stored.h"

/* Makes the transaction of a claimed task that of the task's statement. The
 * predecessor can then neither change, commit nor undo it. *adopted is false if
 * the transaction has ended. */
struct err *gw_pending_adopt(
    struct gw_stored *x, struct arena *a, bool *adopted);

#endif
