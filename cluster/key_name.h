/* The uncommitted name of a primary key (doc/internals/schema-changes.md).
 *
 * The name is a field of its table, but PostgreSQL renames the key's index
 * beside other changes of that table. So from CL_FEATURE_LOCK_RULES on, a new
 * name has a hold of its own, the *name hold*. It has a new id, which no object
 * bears. The stored table keeps the committed name, and the holds of the table
 * follow it. */
#ifndef CLUSTER_KEY_NAME_H
#define CLUSTER_KEY_NAME_H

#include "cluster/pending.h"

struct cl_key_name {
	uint32_t table;
	struct str name;
};

/* Makes `h` a name hold. The caller sets its id and its transaction. */
void cl_key_name_put(
    struct arena *a, struct cl_hold *h, const struct cl_key_name *k);
/* Returns false for any other hold, and for a malformed one. */
bool cl_key_name_read(const struct cl_hold *h, struct cl_key_name *out);

/* Returns the entry of cl_hold.names that every name hold of this table has.
 * So do the holds of the changes that must not run beside one. */
struct str cl_key_name_claim(struct arena *a, uint32_t table);
/* Finds the transaction's name hold for a table. */
bool cl_key_name_find(struct arena *a, const struct cl_catalog *c, uint32_t txn,
    uint32_t table, struct cl_hold *out);

/* Returns whether this hold of a table leaves the key's name to name holds. One
 * from a lower feature level may have a new name itself. */
bool cl_key_name_is_kept(struct arena *a, const struct cl_hold *h);
/* Gives `t`, which was decoded from `h`, the committed name of its key. */
void cl_key_name_follow(struct arena *a, const struct cl_catalog *stored,
    const struct cl_hold *h, struct cl_table *t);

static inline void
cl_key_name_copy(struct cl_table *to, const struct cl_table *from)
{
	to->pkey_name = from->pkey_name;
	to->pkey_alias = from->pkey_alias;
}

static inline void
cl_key_name_set(struct cl_table *t, struct str name)
{
	t->pkey_name = name;
	t->pkey_alias = STR_NONE;
}

#endif
