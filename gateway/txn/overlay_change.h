/* The overlay source's changes_rows and change_row (sql/source.h). */
#ifndef GATEWAY_TXN_OVERLAY_CHANGE_H
#define GATEWAY_TXN_OVERLAY_CHANGE_H

#include "sql/source.h"

bool gw_overlay_changes_rows(struct sql_source *s, const struct cl_table *t);
struct err *gw_overlay_change_row(
    struct sql_source *s, struct arena *a, struct sql_row_change *c);

#endif
