/* Prepares the servers for new collation rules (expr/text/compiled_rules.h). */
#ifndef GATEWAY_KV_RULES_H
#define GATEWAY_KV_RULES_H

#include "gateway/worker/stmt.h"

/* Precedes a definition with this locale, and fails if its rules are invalid.
 * Waits until this gateway and the voting nodes that answer have compiled them,
 * so that no replica has to wait for ICU when it applies a write. */
struct err *gw_rules_prepare(
    struct gw_stmt *s, struct arena *a, struct str locale);

#endif
