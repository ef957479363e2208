/* The change buffer and its runs on a simulated disk, for checks that read the
 * disk without a job. */
#ifndef REGRESS_SIM_MEM_BUFFER_H
#define REGRESS_SIM_MEM_BUFFER_H

#include "base/engine.h"
#include "regress/sim/mem_map.h"

/* Returns the first of the file's buffered changes from the stored key on, or
 * NULL. The list is in `a`, and has the values of change_buffer.h but no stops.
 */
const struct mem_node *mem_buffered_from(struct arena *a,
    const struct mem_map *meta, enum kv_file f, struct str from);

#endif
