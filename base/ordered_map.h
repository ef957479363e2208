/* A map from byte strings to pointers that can be searched in key order: a
 * treap. Items live as long as their arena. NULL is the empty map. */
#ifndef BASE_ORDERED_MAP_H
#define BASE_ORDERED_MAP_H

#include "base/arena.h"

struct ordered_item {
	struct str key;
	void *value;
	struct ordered_item *left, *right;
	uint64_t priority;
};

/* Returns the item of the key. A new one has a copy of the key and no value. */
struct ordered_item *ordered_put(
    struct ordered_item **map, struct arena *a, struct str key);
/* Returns the first item at or above the key, or NULL. */
struct ordered_item *ordered_from(struct ordered_item *map, struct str key);

/* For items that the caller allocates, with keys that the map does not have. */
void ordered_link(struct ordered_item **map, struct ordered_item *item);
void ordered_unlink(struct ordered_item **map, struct ordered_item *item);

#endif
