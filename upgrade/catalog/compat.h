/* Routines whose results depend on the feature level, and the SET clause that
 * fixes their level (doc/internals/level-raise.md). */
#ifndef UPGRADE_CATALOG_COMPAT_H
#define UPGRADE_CATALOG_COMPAT_H

#include "cluster/catalog.h"

#define EX_COMPAT_SETTING "skaidb.compatibility_level"
/* The last level whose rules for values differ from the present ones. */
#define EX_FORMER_VALUES CL_LEVEL_9

/* Whether a session's level, or 0 for the cluster's, can change the result of
 * an immutable function. Later levels differ only in statements that write. */
#define EX_CHANGES_RESULTS(level) ((level) && (level) <= CL_LEVEL_10)

/* Takes the next word off *text, also out of a string or comment. Returns an
 * empty one at the end. */
struct str ex_next_word(struct str *text);
/* Whether SQL text may itself give one result at EX_FORMER_VALUES, and another
 * one now. An error that becomes a result counts only if the text catches it.
 */
bool ex_text_depends_on_level(struct str text);

/* The level in the routine's SET clause, or 0. */
uint32_t ex_routine_level(const struct cl_routine *f);
/* Whether its body depends on the level, and no SET clause fixes that. */
bool ex_routine_follows_level(const struct cl_routine *f);
void ex_routine_set_level(
    struct arena *a, struct cl_routine *f, uint32_t level);

#endif
