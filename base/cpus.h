/* The processors of the machine. */
#ifndef BASE_CPUS_H
#define BASE_CPUS_H

#include <stdint.h>

/* The number of processors that this process may run on; at least 1. */
uint32_t cpus_available(void);

#endif
