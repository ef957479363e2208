/* Ends a process that does not stop in time, as when a disk hangs. It depends
 * on no event loop, because any of them may be what hangs. Real world only. */
#ifndef BASE_STOP_TIMEOUT_H
#define BASE_STOP_TIMEOUT_H

#include <stdint.h>

/* The process exits with status 1 about `us` after SIGTERM or SIGINT, not
 * counting seconds in which it writes megabytes. Call this once, after the
 * handlers of both signals have been installed. */
void stop_timeout_start(uint64_t us);

#endif
