/* The representation of a catalog snapshot. */
#ifndef CLUSTER_CATALOG_INT_H
#define CLUSTER_CATALOG_INT_H

#include "base/tree.h"
#include "cluster/catalog_link.h"

/* Its allocation also has the encoding, and the lists that the object points
 * to.
 */
struct cl_catalog_entry {
	struct tree_item item;
	struct arena_detached
	    *memory; /* for lists that are too long for that */
	struct cl_object o;
	const struct cl_acl_index *acls; /* acl_index.h */
};

/* Every tree holds struct cl_catalog_entry. An object is in `live` or in
 * `deleted`, never both, and the links lead only to entries of `live`. */
struct cl_catalog {
	uint32_t magic;
	size_t refs;
	struct arena *arena;
	uint64_t version;
	uint64_t floor;
	struct tree *live[CL_KIND_MAX + 1]; /* by id */
	struct tree *deleted;               /* by kind and id */
	struct tree *links[CL_LINKS];       /* by key and id */
	uint64_t stamps[CL_KIND_MAX + 1];   /* catalog_stamp.h */
};

static inline uint64_t
cl_pair_key(uint32_t first, uint32_t id)
{
	return (uint64_t)first << 32 | id;
}

static inline const struct cl_object *
cl_item_object(const struct tree_item *item)
{
	return item ? &((const struct cl_catalog_entry *)item)->o : NULL;
}

/* Adds or removes the links of an entry, in a snapshot that is being made. A
 * link that the entry's successor has taken over stays. */
void cl_links_update(struct cl_catalog *c, struct tree_item *item, bool add);
/* Renews the stamps that the addition or removal of an object affects. */
void cl_stamps_update(
    struct cl_catalog *c, const struct cl_object *o, bool add);
/* The key of CL_LINK_NAME. The overloads of a routine share one. */
uint32_t cl_name_hash(enum cl_kind kind, uint32_t parent, struct str name);

#endif
