/* What the process uses of its machine. Simulated worlds never sample it, so
 * these metrics stay 0 there. */
#ifndef BASE_RESOURCES_H
#define BASE_RESOURCES_H

/* Updates the metrics skaidb_process_*. Any thread may call it. */
void resources_sample(void);

#endif
