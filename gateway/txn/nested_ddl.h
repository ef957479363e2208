/* DDL in a routine can give a table a new schema version while the calling
 * statement writes to it. A restart of that statement would repeat the DDL. */
#ifndef GATEWAY_TXN_NESTED_DDL_H
#define GATEWAY_TXN_NESTED_DDL_H

#include "gateway/txn/overlay_int.h"

/* If only such DDL has changed *t, replaces it by its newest version. Returns
 * 55006 if the n writes, planned with the earlier one, may not suit that. */
struct err *gw_nested_ddl_adopt(const struct gw_overlay_source *os,
    struct arena *a, const struct sql_write *w, size_t n,
    const struct cl_table **t);
/* The reverse: returns 55006 if a rewrite of t has called the routine, because
 * the new table would lack what that routine writes. */
struct err *gw_nested_ddl_check_write(
    const struct gw_stmt *s, struct arena *a, const struct cl_table *t);

#endif
