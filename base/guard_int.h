/* What arenas, assertions and the programs need of guards. */
#ifndef BASE_GUARD_INT_H
#define BASE_GUARD_INT_H

#include "base/guard.h"

/* Makes guards catch failed assertions. Only the servers call it: in fuzzers,
 * unit tests and the simulator a failed assertion must end the run. */
void guard_catch_assertions(void);
/* Abandons the region. Returns only if there is none. */
void guard_assertion_failed(const char *what, const char *file, int line);

/* Notes a request for memory. If limits apply to it, returns the arena for the
 * error, which the caller passes to guard_abandon. Otherwise returns NULL. */
struct arena *guard_charge(size_t bytes);
/* The same arena in any case. There must be a region. */
struct arena *guard_error_arena(void);
_Noreturn void guard_abandon(struct guard_frame *suspended, struct err *e);
/* Whether there is a region, and its polls run a check. */
bool guard_has_check(void);
/* A poll that runs the check at once, for code that waits instead of computing.
 */
void guard_check_now(void);

/* Starts the thread that advances guard_ticks. The simulator has none, because
 * its time stands still while code computes. */
void guard_ticker_start(void);
/* Asks for the next tick. Without such requests the thread sleeps. */
void guard_ticker_request(void);

#endif
