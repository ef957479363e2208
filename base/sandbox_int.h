/* What sandbox.c gives to sandbox_batch.c. */
#ifndef BASE_SANDBOX_INT_H
#define BASE_SANDBOX_INT_H

#include "base/sandbox.h"

/* A function that can reply in parts does so after this time. */
#define SANDBOX_DUE_MS 20u

/* Whether this process sends the calls of libraries to children. */
bool sandbox_is_parent(void);
/* A monotonic clock that is cheap enough to read for each row. */
uint64_t sandbox_coarse_ms(void);
/* The processor time of the calling thread. */
uint64_t sandbox_thread_us(void);
/* As sandbox_call_library in a parent, with the limit of sandbox_call_brief. */
struct err *sandbox_call_library_brief(struct arena *a, sandbox_fn *fn,
    struct str request, struct str *reply) MUST_USE;

#endif
