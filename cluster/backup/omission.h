/* Omissions: the tables that a backup or a chain of an archive lacks, because
 * they were unreachable (doc/internals/backup.md). The files may have some rows
 * of what is omitted, which readers must not use. No function here blocks. */
#ifndef CLUSTER_BACKUP_OMISSION_H
#define CLUSTER_BACKUP_OMISSION_H

#include "base/buf.h"
#include "cluster/group_set.h"
#include "cluster/stamp.h"

#define CL_OMISSION_OPEN UINT64_MAX
#define CL_OMISSION_NAME 200u

struct cl_omission {
	/* The id under which the rows are stored. 0: nothing is missing, but
	 * versions above `after` come as late as the segment that ends at
	 * `until`. */
	uint32_t id;
	uint32_t owner; /* the same, or the table of an index */
	uint32_t
	    placement; /* the last known one; 0: no catch-up will be tried */
	/* The rows are unknown at the stamps between these, both excluded.
	 * `after` is 0 if the base lacks them. */
	cl_stamp after, until;
	char name[CL_OMISSION_NAME]; /* database.schema.table */
	/* Unless it is empty, only the keys of these groups are missing. They
	 * have had the same keys throughout, so the catalog of any time between
	 * the stamps says which. An id can have several omissions. */
	struct cl_group_set groups;
	/* The sum over an id's omissions is a fingerprint of those keys. */
	uint64_t keys;
};

struct cl_omissions {
	struct cl_omission *items;
	uint32_t n, cap;
};

void cl_omissions_add(
    struct cl_omissions *all, struct arena *a, const struct cl_omission *o);
/* Replaces the items of `to`, and reuses its memory. */
void cl_omissions_copy(
    struct cl_omissions *to, struct arena *a, const struct cl_omissions *from);
/* Returns those whose rows are unknown at the stamp. */
struct cl_omissions cl_omissions_at(
    const struct cl_omissions *all, struct arena *a, cl_stamp stamp);
/* Returns the omission by which that id's rows are unknown at the stamp, or
 * NULL. */
const struct cl_omission *cl_omissions_find(
    const struct cl_omissions *all, uint32_t id, cl_stamp stamp);
/* Returns the groups whose rows of that id are unknown at the stamp. */
struct cl_group_set cl_omissions_groups(
    const struct cl_omissions *all, uint32_t id, cl_stamp stamp);
/* Whether `later` may lack some rows from its base on that `earlier` has.
 * Then retention must keep the earlier files. `earlier` may be NULL, for none.
 */
bool cl_omissions_grow(
    const struct cl_omissions *earlier, const struct cl_omissions *later);

/* Returns the highest stamp up to this one at which nothing is missing, or 0.
 */
cl_stamp cl_omissions_last_whole(
    const struct cl_omissions *all, cl_stamp stamp);
/* Returns the end of the last segment that the state at the stamp needs. */
cl_stamp cl_omissions_read_until(
    const struct cl_omissions *all, cl_stamp stamp);
/* Returns a stamp below all versions of a segment that starts at `from`. */
cl_stamp cl_omissions_segment_floor(
    const struct cl_omissions *all, cl_stamp from);

/* Lists the first few names, for a message. */
const char *cl_omissions_text(const struct cl_omissions *all, struct arena *a);

void cl_omissions_put(struct buf *b, const struct cl_omissions *all);
/* Marks the cursor as bad if the bytes are malformed. */
struct cl_omissions cl_omissions_get(struct cur *c, struct arena *a);

#endif
