/* The public indexes that this node cannot use. Each replica derives its own
 * index entries, so the catalog does not know of them. Gateways learn of them
 * from the node's status. */
#ifndef STORAGE_INDEX_INDEX_HEALTH_H
#define STORAGE_INDEX_INDEX_HEALTH_H

#include "storage/raft/group.h"

struct st_unusable_index {
	uint32_t index;
	/* Empty: a group that this node leads is being backfilled again. */
	struct str failure;
};

struct st_index_health {
	struct arena *arena;
	struct st_id_set watched; /* indexes that each check includes */
	struct st_unusable_index *list;
	uint32_t n;
	bool has_folds; /* some index is folded (rows/folded.h) */
};

/* In a fiber: reads the records of all indexes, and sets n->index_health. */
void st_index_health_check(struct st_node *n);
/* In a fiber: updates it for that index, if the index is listed. */
void st_index_health_recheck(struct st_node *n, uint32_t index);
/* In the sweeper: updates it for the indexes that have changed or been noted,
 * those of the `written` tables, and a few others in turn. */
void st_index_health_sweep(struct st_node *n, const struct st_id_set *written);
/* Has the next check include an index whose records have changed. */
void st_index_health_note(struct st_node *n, uint32_t index);

#endif
