/* Rows cannot be read without the catalog, which has at most five voters. So
 * from CL_FEATURE_SAVED_CATALOGS on, a node without a complete voting replica
 * saves its snapshot in KV_META. Only a recovery reads it.
 *
 *   c                  -> format (1) catalog version (8, little-endian)
 *   c kind (1) id (4)  -> the object's row
 *
 * The first record is absent while the others are of mixed versions. */
#ifndef STORAGE_RECOVER_SAVED_CATALOG_H
#define STORAGE_RECOVER_SAVED_CATALOG_H

#include "storage/runtime/node_int.h"

#define ST_SAVED_HEAD STR("c")
#define ST_SAVED_FROM STR("c\0")
#define ST_SAVED_END  STR("d")

void st_saved_catalog_start(struct st_node *n);

void st_saved_key_put(struct buf *b, enum cl_kind kind, uint32_t id);
void st_saved_head_put(struct buf *b, uint64_t version);
/* Returns the version, or 0 if the record is absent or malformed. */
uint64_t st_saved_head_get(struct str bytes);

#endif
