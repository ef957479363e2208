/* Outlines (expr/outline.h) of long values that a statement searches again and
 * again, as a[i] does for each row of generate_subscripts(a, 1). No owner tells
 * how long such bytes stay the same. So each search compares them with a copy,
 * which is many times faster than passing their parts. */
#ifndef GATEWAY_SESSION_RECENT_VALUES_H
#define GATEWAY_SESSION_RECENT_VALUES_H

#include "expr/outline.h"

struct gw_recent_values;

struct gw_recent_values *gw_recent_values_new(struct arena *a);
/* Returns NULL until the bytes have been searched several times. The outline
 * stays valid across searches of their parts, and of one other value. */
struct ex_outline *gw_recent_outline(
    struct gw_recent_values *r, struct str bytes);
/* Frees all copies. No outline may be in use. */
void gw_recent_values_forget(struct gw_recent_values *r);

#endif
