/* Crashes inside guards (guard.h). One that gives no sign of overwritten memory
 * abandons the region, as a failed assertion does. Any other ends the process.
 */
#ifndef BASE_CRASH_H
#define BASE_CRASH_H

#include "base/err.h"

/* Installs the signal handlers. A server calls it before it starts threads. */
void crash_catch(void);
/* Runs a thread's main function with the stack and mask that they need. */
void crash_run_thread(void (*fn)(void *arg), void *arg);

/* XX000 for a crash with that signal; 0: it is not known. */
struct err *crash_error(struct arena *a, int signal_number);
bool crash_is_error(const struct err *e);

#endif
