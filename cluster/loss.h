/* The marks of lost rows (doc/internals/lost-groups.md). Pure functions.
 *
 * A *mark* says that a group's rows under one id may be incomplete. Nodes serve
 * such rows only to backups and to RESTORE LOST SHARDS, and they stay in their
 * group. A placement stores its marks in rising order, as
 *
 *   id 4 | group 2      (big-endian)
 *
 * A mark whose id has been dropped means nothing. */
#ifndef CLUSTER_LOSS_H
#define CLUSTER_LOSS_H

#include "cluster/ddl.h"

/* In a mark: every group. In a question: any group. */
#define CL_LOST_ANYWHERE UINT16_MAX

struct cl_loss {
	uint32_t id;
	uint16_t group;
};

bool cl_losses_are_valid(struct str marks);
/* `p` may be NULL. */
bool cl_is_lost(const struct cl_placement *p, uint32_t id, uint16_t group);
/* Whether the id has any mark. */
bool cl_rows_are_lost(const struct cl_catalog *c, uint32_t id);
/* The same for a table or a sequence, or the entries of any of its indexes. */
bool cl_relation_has_loss(const struct cl_catalog *c, uint32_t id);
bool cl_placement_has_loss(
    const struct cl_catalog *c, const struct cl_placement *p);
bool cl_catalog_has_loss(const struct cl_catalog *c);
/* The table or sequence that the rows under an id belong to, or NULL. */
const struct cl_object *cl_loss_relation(
    const struct cl_catalog *c, uint32_t id);

/* The error for a read of such rows (XX001). */
struct err *cl_loss_error(
    struct arena *a, const struct cl_catalog *c, uint32_t id);
#define CL_LOSS_HINT                                                           \
	"The view skaidb.lost_shards lists them. A superuser can run RESTORE " \
	"LOST SHARDS."

/* Appends a mark to a list in any order. */
void cl_loss_put(struct buf *marks, struct cl_loss mark);
/* Adds such a list to p->lost, and removes the marks of `cleared`, or of no id
 * if that is 0. */
void cl_losses_edit(struct arena *a, const struct cl_catalog *c,
    struct cl_placement *p, struct str added, uint32_t cleared);
/* Returns the marks for a restored placement, whose groups are others. */
struct str cl_losses_anywhere(
    struct arena *a, const struct cl_catalog *c, const struct cl_placement *p);

/* Moves the marks of `t`, a table of `c`, to the placement in which `d` lets it
 * arrive. */
void cl_losses_follow_table(struct arena *a, struct cl_ddl *d,
    const struct cl_catalog *c, const struct cl_table *t);

/* Marks the table's checks NOT VALID, since its rows may be older than they. */
void cl_loss_distrust_checks(struct arena *a, struct cl_table *t);
/* Invalidates the replication slots of a database, or with 0 of all. */
void cl_loss_invalidate_slots(
    struct cl_ddl *d, const struct cl_catalog *c, uint32_t database);

#endif
