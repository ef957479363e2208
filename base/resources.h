/* What the process uses of its machine. Simulated worlds never sample it, so
 * these metrics stay 0 there. */
#ifndef BASE_RESOURCES_H
#define BASE_RESOURCES_H

#include <stdint.h>

/* Updates the metrics skaidb_process_*. Any thread may call it. */
void resources_sample(void);

/* The processor time of the last sample, and when that was taken by the
 * machine's monotonic clock. Both are 0 before the first sample. */
struct resources_cpu {
	uint64_t used_us, sampled_us;
};
struct resources_cpu resources_cpu(void);

#endif
