/* The sandbox runs a function in a child process, so that the caller survives
 * any crash of it. Each thread starts its own child when it first needs one.
 * Outside the servers (unit tests, the simulator) the function runs in place.
 * doc/internals/crash-containment.md says what runs there. */
#ifndef BASE_SANDBOX_H
#define BASE_SANDBOX_H

#include <stdatomic.h>

#include "base/buf.h"
#include "base/err.h"

/* The processor time that a function may take between two steps. */
#define SANDBOX_STEP_SECONDS 60

/* Its reply must depend on the request alone. It may be run twice. */
typedef void sandbox_fn(struct arena *a, struct str request, struct buf *reply);

/* Blocks the thread until the reply is in `a`. Fails with a crash error
 * (crash.h) if two children in a row die, and with 57014 at the time limit. */
struct err *sandbox_call(struct arena *a, sandbox_fn *fn, struct str request,
    struct str *reply) MUST_USE;
/* The same for work that must not fail merely because this process has lower
 * limits or a slower processor than the one that admitted it. */
struct err *sandbox_call_stretched(struct arena *a, sandbox_fn *fn,
    struct str request, struct str *reply) MUST_USE;
/* The same for work that another process can take over. It fails with 0A000
 * after a fraction of a second. */
struct err *sandbox_call_brief(struct arena *a, sandbox_fn *fn,
    struct str request, struct str *reply) MUST_USE;
/* Until this is called again, those three calls of this thread fail with 55000
 * soon after another thread has set *flag, which may be NULL. */
void sandbox_abandon_on(const atomic_bool *flag);
/* For a long call into a library that cannot poll. The caller polls its guard
 * meanwhile, and the child is killed if the region is abandoned. The sandbox's
 * limits do not apply. Fails with 53200 if no child can be started. If the
 * guard has no check, the function runs in place. */
struct err *sandbox_call_cancellable(struct arena *a, sandbox_fn *fn,
    struct str request, struct str *reply) MUST_USE;
/* The same for a library that must never run in a server's process, with or
 * without a check. Fails with 53200 if the child's whole memory exceeds its
 * limit. While too many such calls run, the caller waits and polls. In a child
 * the function runs in place, under the same limit. A child serves one call at
 * a time, so the function may keep caches there (sandbox_is_child). */
struct err *sandbox_call_library(struct arena *a, sandbox_fn *fn,
    struct str request, struct str *reply) MUST_USE;
/* In the function: begins a step. */
void sandbox_step(void);
/* In a function that can reply in parts, as a cheaper way than steps: whether
 * the request has taken some milliseconds. Always false in place. */
bool sandbox_reply_is_due(void);
bool sandbox_is_inside(void);
bool sandbox_is_child(void);
/* Limits the arena that a child gives to the function. */
void sandbox_limit(size_t bytes);
/* Limits the memory of sandbox_call_library, in place of sandbox_limit. */
void sandbox_limit_libraries(size_t bytes);
/* Begins a step that may take only `us`, which is less than a second. The
 * function must call sandbox_step before it returns. */
void sandbox_short_step(uint32_t us);

/* An error, or NULL, as a part of a reply. */
void sandbox_put_error(struct buf *reply, const struct err *e);
struct err *sandbox_get_error(struct arena *a, struct cur *reply);

/* The first call of a server's main. In a child it does not return. */
void sandbox_main(int argc, char **argv);

#endif
