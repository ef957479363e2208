/* Expressions whose results depend on what is installed on the host. Replicas
 * would disagree if each derived stored data from one, so a gateway computes
 * such data (doc/internals/indexes.md). In all of these, e may be NULL. */
#ifndef EXPR_BY_HOST_H
#define EXPR_BY_HOST_H

#include "expr/expr.h"

/* Whether e calls a function that is EX_BY_HOST, or casts to geography. */
bool ex_is_by_host(const struct expr *e);
/* Whether e calls a function that is EX_SANDBOXED. */
bool ex_is_sandboxed(const struct expr *e);
/* Whether an immutable call in e can read a zone's rules from tzdata. UTC and
 * constant fixed offsets need none. */
bool ex_reads_zone_rules(const struct expr *e);

#endif
