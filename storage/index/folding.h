/* Decides which unique indexes this node keeps folded (rows/folded.h), and
 * moves their bounds. No result depends on these decisions. */
#ifndef STORAGE_INDEX_FOLDING_H
#define STORAGE_INDEX_FOLDING_H

#include "storage/task/resident.h"

/* ST_INDEX_FOLDING: a unit is an index. */
extern const struct st_resident_def st_folding_units;
struct err *st_folding_page(struct st_task_page *p);

/* None of these yields. */

bool st_folding_is_enabled(struct st_node *n);

/* Reconsiders some of the indexes; called periodically. */
void st_folding_sweep(struct st_node *n);
/* Reconsiders those whose shards have changed since that catalog version. */
void st_folding_survey(struct st_node *n, uint64_t since);
/* A page of a scan has passed so many fillers. If they are many, the index is
 * unfolded, and stays so for a while. */
void st_folding_note_fillers(struct st_node *n, uint32_t index, uint32_t count);
/* Likewise for entries that a page has read without needing all their rows. */
void st_folding_note_walk(
    struct st_node *n, const struct cl_index *def, uint64_t entries);

#endif
