/* The metrics of a node's busiest tables and shards. They come from the same
 * samples as the column `load` of skaidb.shards. */
#ifndef STORAGE_PLACEMENT_BUSIEST_H
#define STORAGE_PLACEMENT_BUSIEST_H

struct st_node;

/* Does not yield. */
void st_busiest_measure(struct st_node *n);

#endif
