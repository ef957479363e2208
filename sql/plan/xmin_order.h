/* The 32 bits of a row's xmin wrap within seconds, so their order means
 * nothing. The type xid has no order, but programs get one by a cast through
 * text. */
#ifndef SQL_PLAN_XMIN_ORDER_H
#define SQL_PLAN_XMIN_ORDER_H

#include "sql/bind/bind_int.h"

/* Returns 0A000 if a query of b depends on that order. Call it before the
 * queries are rewritten. */
struct err *sql_check_xmin_order(
    const struct sql_bind *b, const struct sql_plan *plan);

#endif
