/* Priorities of fibers, which keep short requests fast on an overloaded loop.
 *
 * 1. A fiber that has computed for a few milliseconds moves to the background.
 *    Background fibers run in rotation, in short slices, at the end of a turn.
 *    So other fibers wait for about one slice, however many long ones there
 *    are. The background keeps a quarter of a busy loop's time.
 * 2. Once a turn overruns, new work waits in a queue for a permit. Work that
 *    ends leaves a permit. A turn that falls behind halves the unused permits,
 *    and otherwise time adds to them. So turns stay short, and admitted work
 *    cannot keep the work that it waits for from starting.
 *
 * Both depend on the time that passes while code runs. In the simulator none
 * does, so all of its fibers have one priority. */
#ifndef BASE_PRIORITY_H
#define BASE_PRIORITY_H

#include "base/world.h"

/* A long computation calls this often, with the monotonic time. Returns whether
 * it has yielded. */
bool priority_poll(uint64_t now_us);
/* Returns the calling fiber to the foreground, for its next piece of work. */
void priority_reset(void);
/* Returns when the calling fiber may start new work, and so ends its previous
 * work. It ignores a cancel. */
void priority_admit(void);
/* The calling fiber's admitted work, if it has any, has ended. */
void priority_release(void);

#endif
