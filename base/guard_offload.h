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

#endif
