/* The collators of tailored locales (tailoring.h), which a process compiles
 * once for all its threads.
 *
 * ICU can take minutes for that, and cannot be interrupted. So a server
 * compiles the rules of its catalog in a thread as soon as it learns of them,
 * and a definition waits for the nodes (gateway/kv/rules.h). Work that comes
 * sooner, as after a start, awaits the result: in a gateway it yields, and in a
 * node it is a slow job (storage/rows/index_cost.h). */
#ifndef EXPR_TEXT_COMPILED_RULES_H
#define EXPR_TEXT_COMPILED_RULES_H

#include "expr/text/tailoring.h"

struct cl_catalog;
struct world;

/* Returns a collator that the caller closes. It never yields, and blocks the
 * thread unless the rules are compiled. */
UCollator *ex_rules_open(struct str tailored, UErrorCode *status);
/* The error for its failure. */
struct err *ex_rules_error(
    struct arena *a, struct str tailored, UErrorCode status);
/* Whether the locale has rules for which ex_rules_open would block. */
bool ex_rules_are_pending(struct str locale);
/* The same, but it also starts to compile them in a thread of their own. */
bool ex_rules_request(struct str locale);
/* Queues the rules of the objects that have changed after version `since`. */
void ex_rules_follow(const struct cl_catalog *c, uint64_t since);
/* Declares that every fiber of this thread may yield wherever it collates. */
void ex_rules_let_fibers_sleep(struct world *w);
/* Yields until they are compiled, or fails when the statement is interrupted.
 * Outside statements and such fibers, it does nothing. */
struct err *ex_rules_await(struct arena *a, struct str locale);
/* For a definition: fails if the locale has invalid rules. Can yield. */
struct err *ex_rules_check(struct arena *a, struct str locale);

#endif
