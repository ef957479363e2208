/* A set of object ids, collected in any order and then sorted. */
#ifndef STORAGE_STATE_ID_SET_H
#define STORAGE_STATE_ID_SET_H

#include "base/arena.h"

/* The owner sets `arena`. Until it is sorted, `ids` may have duplicates. */
struct st_id_set {
	struct arena *arena;
	uint32_t *ids;
	uint32_t n, cap;
};

/* Memory grows with the distinct ids, however often they are added. */
void st_id_set_add(struct st_id_set *s, uint32_t id);
void st_id_set_add_all(struct st_id_set *s, const struct st_id_set *more);
/* Puts the ids in rising order, without duplicates. */
void st_id_set_sort(struct st_id_set *s);
/* In a sorted set: the position of the first id that is not below `id`. */
uint32_t st_id_set_position(const struct st_id_set *s, uint32_t id);

#endif
