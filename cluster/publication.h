/* What the catalog says about logical replication: which tables a publication
 * covers, their replica identity, and whether slots and subscriptions are live.
 */
#ifndef CLUSTER_PUBLICATION_H
#define CLUSTER_PUBLICATION_H

#include "cluster/catalog.h"

void cl_publication_sign(struct arena *a, struct cl_publication_entry *e);
/* The entry for a table's OID or a schema's id, depending on `kind`; or NULL.
 */
const struct cl_object *cl_publication_entry(const struct cl_catalog *c,
    enum cl_kind kind, uint32_t publication, uint32_t target);
/* The table or schema of an entry, or NULL. */
const struct cl_object *cl_publication_target(
    const struct cl_catalog *c, const struct cl_object *entry);

/* Whether the changes of a table of this kind can be decoded. */
bool cl_is_publishable(const struct cl_catalog *c, const struct cl_table *t);

/* How a publication covers a table. */
struct cl_coverage {
	const struct cl_table *as; /* the table itself, or an ancestor */
	uint32_t depth;            /* of the table below `as` */
	/* With the column list and the row filter of `as`; may be NULL. */
	const struct cl_publication_entry *entry;
	bool unfiltered; /* its schema is listed too, which voids the filter */
};
bool cl_publishes(const struct cl_catalog *c, const struct cl_object *pub,
    const struct cl_table *t, struct cl_coverage *out);

/* The columns by which a subscriber finds a row. */
struct cl_replica_identity {
	bool full;
	uint32_t n; /* 0 unless a key is the identity */
	uint32_t columns[CL_KEY_COLUMNS_MAX];
};
struct cl_replica_identity cl_replica_identity(
    const struct cl_catalog *c, const struct cl_table *t);
/* `stored`: the publication has publish_generated_columns. */
static inline bool
cl_column_is_published(const struct cl_column *c, bool stored)
{
	return !c->generated || (stored && !c->is_virtual);
}

bool cl_ids_have(const uint32_t *ids, uint32_t n, uint32_t id);

/* Whether the entry, which may be NULL, publishes the column with this id. */
static inline bool
cl_entry_lists(const struct cl_publication_entry *e, uint32_t column)
{
	return !e || !e->n_columns ||
	       cl_ids_have(e->columns, e->n_columns, column);
}

static inline uint32_t
cl_table_generation(const struct cl_table *t)
{
	return t->generation ? t->generation : t->id;
}

/* Whether TRUNCATE has given the table its id, so that all its rows are newer.
 * From CL_FEATURE_LOCK_RULES on, every rewrite sets `generation`. */
static inline bool
cl_table_was_truncated(const struct cl_table *t)
{
	return !t->generation && !t->query && t->oid && t->oid != t->id;
}

/* A cluster that was restored from a backup has another tag than its origin.
 * It lacks the history of the origin's slots, and must not compete with the
 * origin for a publisher's slot. */
uint64_t cl_cluster_tag(const struct cl_catalog *c);
/* Why the slot cannot be read any more; empty if it can. */
struct str cl_slot_loss(
    const struct cl_catalog *c, const struct cl_replication_slot *s);
/* The lowest position of the valid slots; UINT64_MAX if there is none. */
cl_stamp cl_slots_lowest(const struct cl_catalog *c);
/* The same for the slots that still need old row versions. The others need only
 * those of the catalog. */
cl_stamp cl_slots_lowest_for_rows(const struct cl_catalog *c);
bool cl_subscription_runs(
    const struct cl_catalog *c, const struct cl_subscription *s);

/* A subscription's progress is a row of CL_TABLE_OUTCOMES. Its id sorts after
 * those of all transactions. */
void cl_progress_id(
    const struct cl_catalog *c, uint32_t subscription, uint8_t id[16]);
/* The subscription that such an id belongs to; 0 for any other id. */
uint32_t cl_progress_owner(const uint8_t id[16]);

#endif
