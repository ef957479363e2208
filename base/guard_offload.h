/* Long calls into libraries that cannot poll. The call runs in a thread of its
 * own while the caller polls, so the caller's thread serves its other fibers.
 * Where no poll would yield, as in the simulator, the call runs in place. */
#ifndef BASE_GUARD_OFFLOAD_H
#define BASE_GUARD_OFFLOAD_H

#include "base/guard.h"

/* For a call that ends within a second, and allocates in no arena. It always
 * runs to its end. Meanwhile the fiber's ambient check yields; its errors, in
 * `a`, are left for the statement's next check to find again. */
void guard_offload(struct arena *a, void (*fn)(void *arg), void *arg);
/* Runs the fiber's ambient check, if it has one. Can yield. */
struct err *guard_check_ambient(struct arena *a) MUST_USE;

/* For a call of any length, whose result the caller awaits with guard_pause. It
 * continues if the region is abandoned, so `arg` must outlive the region. */
void guard_detach(void *(*fn)(void *arg), void *arg);
/* Whether a poll can yield or abandon the region. */
bool guard_may_pause(void);
/* Blocks the thread for a fraction of a millisecond, and then polls. */
void guard_pause(void);

#endif
