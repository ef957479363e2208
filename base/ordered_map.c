#include "base/ordered_map.h"

#include <xxhash.h>

struct ordered_item *
ordered_from(struct ordered_item *map, struct str key)
{
	struct ordered_item *found = NULL;

	while (map) {
		bool below = str_cmp(map->key, key) < 0;

		found = below ? found : map;
		map = below ? map->right : map->left;
	}
	return found;
}

/* Divides a subtree between the two sides of its new root. */
static void
split(struct ordered_item *rest, struct ordered_item *root)
{
	struct ordered_item **left = &root->left, **right = &root->right;

	while (rest) {
		if (str_cmp(rest->key, root->key) < 0) {
			*left = rest;
			left = &rest->right;
			rest = *left;
		} else {
			*right = rest;
			right = &rest->left;
			rest = *right;
		}
	}
	*left = *right = NULL;
}

void
ordered_link(struct ordered_item **map, struct ordered_item *item)
{
	item->priority = XXH3_64bits(item->key.p, item->key.len);
	while (*map && (*map)->priority > item->priority)
		map = str_cmp(item->key, (*map)->key) < 0 ? &(*map)->left
							  : &(*map)->right;
	split(*map, item);
	*map = item;
}

void
ordered_unlink(struct ordered_item **map, struct ordered_item *item)
{
	struct ordered_item *left = item->left, *right = item->right;

	while (*map != item)
		map = str_cmp(item->key, (*map)->key) < 0 ? &(*map)->left
							  : &(*map)->right;
	while (left && right) {
		if (left->priority > right->priority) {
			*map = left;
			map = &left->right;
			left = *map;
		} else {
			*map = right;
			map = &right->left;
			right = *map;
		}
	}
	*map = left ? left : right;
}

struct ordered_item *
ordered_put(struct ordered_item **map, struct arena *a, struct str key)
{
	struct ordered_item *item = ordered_from(*map, key);

	if (item && str_eq(item->key, key))
		return item;
	item = NEW(a, struct ordered_item);
	item->key = arena_str(a, key);
	ordered_link(map, item);
	return item;
}
