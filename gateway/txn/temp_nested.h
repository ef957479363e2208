/* Temporary tables under statements that run inside other statements. */
#ifndef GATEWAY_TXN_TEMP_NESTED_H
#define GATEWAY_TXN_TEMP_NESTED_H

#include "gateway/txn/temp.h"

/* For a source of gw_temp_source, before its first use. `depth` is as in
 * gw_overlay_rules. Unless `caller` is NULL, it reads what that source reads.
 */
void gw_temp_source_nest(
    struct sql_source *s, uint16_t depth, struct sql_source *caller);
/* gw_temp_put by a statement of that depth. */
struct err *gw_temp_put_at(struct gw_temp *t, uint32_t table, struct str key,
    struct str value, uint16_t depth);
/* Whether the source sees other temporary rows than there were at the mark. */
struct gw_temp_mark;
bool gw_temp_source_differs(struct sql_source *s, const struct gw_temp_mark *m);

#endif
