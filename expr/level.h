/* The feature level, for operations that earlier releases refused.
 *
 * Only a session knows the level. Elsewhere every feature counts as available,
 * so that replicas compute the same results whatever their catalogs say. */
#ifndef EXPR_LEVEL_H
#define EXPR_LEVEL_H

#include "base/err.h"
#include "cluster/feature.h"

bool ex_has_level(uint32_t level);
/* Returns 55000 below the level; `what` names the feature. */
struct err *ex_need_level(struct arena *a, uint32_t level, const char *what);

/* The same two for the rules of values, which a session or a routine can keep
 * at a lower level (upgrade/compat.h). */
bool ex_values_have(uint32_t level);
struct err *ex_values_need(struct arena *a, uint32_t level, const char *what);
/* Whether the text of a number may have underscores, or another base. */
struct ex_env;
bool ex_has_number_forms(const struct ex_env *env);

#endif
