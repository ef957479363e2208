/* The collators of tailored locales (tailoring.h), which a process compiles
 * once for all its threads.
 *
 * ICU can take minutes for that, and cannot be interrupted. So a statement
 * awaits the compilation, which runs in a thread of its own. A node compiles in
 * a slow job before it applies a write (storage/rows/index_cost.h). */
#ifndef EXPR_TEXT_COMPILED_RULES_H
#define EXPR_TEXT_COMPILED_RULES_H

#include "expr/text/tailoring.h"

/* Returns a collator that the caller closes. It never yields, and blocks the
 * thread unless the rules are compiled. */
UCollator *ex_rules_open(struct str tailored, UErrorCode *status);
/* The error for its failure. */
struct err *ex_rules_error(
    struct arena *a, struct str tailored, UErrorCode status);
/* Whether the locale has rules for which ex_rules_open would block. */
bool ex_rules_are_pending(struct str locale);
/* Yields until they are compiled, or fails when the statement is interrupted.
 * Outside statements and guards with a check, it does nothing. */
struct err *ex_rules_await(struct arena *a, struct str locale);
/* For a definition: fails if the locale has invalid rules. Can yield. */
struct err *ex_rules_check(struct arena *a, struct str locale);

#endif
