/* The number of worker threads when the setting `threads` is 0. */
#ifndef GATEWAY_WORKER_THREADS_H
#define GATEWAY_WORKER_THREADS_H

#include <stdbool.h>
#include <stdint.h>

/* What the process may use. A limit of 0 means that none is known. */
struct gw_machine {
	uint32_t cpus;
	uint64_t cpu_quota, memory_bytes, files;
};

struct gw_machine gw_this_machine(void);
/* Whether a thread can poll while the sender of its message runs. */
bool gw_has_spare_processor(struct gw_machine m);
/* `seeds` are the addresses of nodes, separated by commas. */
uint32_t gw_threads_automatic(struct gw_machine m, const char *seeds);

#endif
