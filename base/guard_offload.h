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

/* For a call of any length in a guard. It may touch only `own`, an arena
 * without a parent. If the region is abandoned, *abandoned becomes true, and
 * the thread frees `own` when fn has returned. Each library has a static count
 * of such calls, so that they delay only further calls of that library. */
void guard_offload_owned(atomic_int *n_abandoned, struct arena *own,
    void (*fn)(void *arg, const atomic_bool *abandoned), void *arg);

#endif
