/* The collators of tailored locales (tailoring.h), which a process compiles
 * once for all its threads.
 *
 * Code that can poll awaits the compilation, which then runs in a thread of its
 * own. Other code, such as the apply of a Raft entry, blocks for it. That code
 * sees only rules from the catalog, whose cost their definition has bounded. */
#ifndef EXPR_TEXT_COMPILED_RULES_H
#define EXPR_TEXT_COMPILED_RULES_H

#include "expr/text/tailoring.h"

/* Returns a collator that the caller closes. It never yields, and blocks the
 * thread unless the rules are compiled. */
UCollator *ex_rules_open(struct str tailored, UErrorCode *status);
bool ex_rules_are_compiled(struct str tailored);
/* Polls until the rules are compiled. Does nothing if a poll has no effect. */
void ex_rules_await(struct str tailored);
/* For a definition: awaits the locale's rules, if it has any. If `limited`, it
 * fails with 0A000 for rules that take too long. Can yield. */
struct err *ex_rules_admit(struct arena *a, struct str locale, bool limited);

#endif
