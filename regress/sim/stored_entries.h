/* The local entries of an index on a disk, whether or not it is folded. */
#ifndef REGRESS_SIM_STORED_ENTRIES_H
#define REGRESS_SIM_STORED_ENTRIES_H

#include "regress/sim/engine_mem.h"

/* As engine_mem_each from the index's first key on, but the entries of a folded
 * index come in no order. */
void stored_entries_each(const struct engine_mem_disk *d, struct arena *a,
    uint32_t index, bool (*fn)(void *arg, struct str key, struct str val),
    void *arg);

#endif
