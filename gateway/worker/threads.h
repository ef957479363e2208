/* The number of worker threads when the setting `threads` is 0. */
#ifndef GATEWAY_WORKER_THREADS_H
#define GATEWAY_WORKER_THREADS_H

#include <stdint.h>

/* `seeds` are the addresses of nodes, separated by commas. */
uint32_t gw_threads_automatic(uint32_t cpus, const char *seeds);

#endif
