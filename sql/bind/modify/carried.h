/* The columns whose old values an UPDATE does not look at. Their large values
 * need not be fetched (sql_scan_req.carried). */
#ifndef SQL_BIND_MODIFY_CARRIED_H
#define SQL_BIND_MODIFY_CARRIED_H

#include "sql/bind/change.h"

/* Returns their ids, in `a`. */
const uint32_t *sql_carried_columns(struct arena *a, const struct sql_env *env,
    const struct sql_change *ch, uint32_t *n);

#endif
