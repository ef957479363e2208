/* Sends many calls of libraries (sandbox_call_library) in one round trip.
 *
 * In a *dry run* a call only notes its request, and fails. One message then
 * carries all noted requests, and the batch keeps the replies for the real
 * calls. A reply depends on its request alone, and a failed message is
 * discarded, so a batch changes only the time that calls take. */
#ifndef BASE_SANDBOX_BATCH_H
#define BASE_SANDBOX_BATCH_H

#include "base/sandbox.h"

struct sandbox_batch;

/* As sandbox_call_library with the request `common` followed by `own`, but it
 * looks in the calling fiber's batch first. A batch stores and sends each
 * `common` part once. */
struct err *sandbox_call_batched(struct arena *a, sandbox_fn *fn,
    struct str common, struct str own, struct str *reply) MUST_USE;

/* The batch ends with the arena, and belongs to the calling thread. */
struct sandbox_batch *sandbox_batch_new(struct arena *a);
/* Makes b the batch of the calling fiber. Returns whether a call that suits a
 * batch has made a round trip of its own since b was last entered. */
bool sandbox_batch_enter(struct sandbox_batch *b);
/* Drops the replies. */
void sandbox_batch_clear(struct sandbox_batch *b);

struct sandbox_fill {
	uint32_t noted, answered; /* requests; the first ones are answered */
	bool paid; /* it cost less than the round trips that it saves */
};
/* Calls step(arg, &more) as a dry run while it sets `more` and the batch has
 * room and time, and then sends the noted requests. The child gets a fraction
 * of a second, since the real calls may never come. Returns only an error of
 * `step` or of the guard's check. Can yield. */
struct err *sandbox_batch_fill(struct sandbox_batch *b,
    struct err *(*step)(void *arg, bool *more), void *arg,
    struct sandbox_fill *out) MUST_USE;

#endif
