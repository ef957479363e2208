/* How a catalog change (ddl_int.h) meets uncommitted schema changes. */
#ifndef GATEWAY_SCHEMA_PENDING_CHANGE_H
#define GATEWAY_SCHEMA_PENDING_CHANGE_H

#include "gateway/schema/ddl_int.h"
#include "gateway/schema/pending_int.h"

/* The objects that a change takes hold of. */
struct gw_claim {
	const struct cl_object *after; /* may be a deleted one */
	bool changed; /* false: a table whose index or foreign key changes */
	bool passive; /* a table whose writers the change does not concern */
	bool minor, local; /* minor.h */
	bool linked; /* a table that the change of another object claims too */
	bool lockable; /* as in struct cl_hold */
	/* A foreign key begins to reference it, and nothing else changes it. */
	bool referenced;
	bool copied; /* a rewrite copies the table's definition and indexes */
	/* It claims only the new name of the table's primary key, for a name
	 * hold (cluster/key_name.h). */
	bool names_key;
	bool spared; /* the change does not wait for its row locks */
	/* It is claimed only because a foreign key links it to a changed table
	 * (partners.h). */
	bool partner;
	bool keeps_keys, awaits_parent; /* as in struct cl_hold */
	uint32_t replaced_child;        /* with keeps_keys: one such table */
};
struct gw_claims {
	struct gw_claim *items;
	uint32_t n, cap;
	struct map *dropped; /* the ids of the deleted ones */
	bool rewrites;       /* the change is a step of a rewrite */
	bool large; /* the holds are stored in batches, under a reservation */
};

/* ---- change.c ---- */

/* Waits until this worker knows the change that came after `version`. */
struct err *gw_change_await_winner(
    struct gw_stmt *s, struct arena *a, unsigned tries, uint64_t version);

/* ---- pending_conflict.c ---- */

struct gw_claims gw_claims_of(struct gw_change *ch);
/* Adds the names that an object takes and the objects that it needs. `c` is the
 * outcome of the change. */
void gw_hold_note(const struct gw_change *ch, const struct cl_catalog *c,
    const struct gw_claim *claim, struct cl_hold *h);
/* Whether the change names the key of a table that has a hold. Its view of that
 * table is not the stored one, so it needs a name hold even outside a block. */
bool gw_claims_name_held_key(
    const struct gw_change *ch, const struct gw_claims *claims);
/* Another transaction that is in the way of the change, if any. */
struct cl_blocker gw_claims_blocker(
    struct gw_change *ch, const struct gw_claims *claims);

/* ---- pending_stage.c ---- */

/* Whether gw_pending_stage is to take the change. */
bool gw_pending_takes(struct gw_change *ch, const struct gw_claims *claims);
/* Whether the change needs a reservation: it does not fit one entry, or it
 * takes so long to decide that it is `losing` its races. */
bool gw_pending_is_large(
    struct gw_change *ch, const struct gw_claims *claims, bool losing);
/* Whether other sessions would go on writing under the change's holds. */
bool gw_pending_exposes(struct gw_change *ch, const struct gw_claims *claims);
/* Records the change as pending. *again: another change came first, or a table
 * that it took for empty has rows. */
struct err *gw_pending_stage(struct gw_change *ch, const struct cl_propose *as,
    const struct gw_claims *claims, bool *again);

/* ---- pending_store.c: changes of the stored catalog ---- */

/* Writes a hold, and the object as the nodes need it. `d` changes the stored
 * catalog of `ch`. */
void gw_hold_store(const struct gw_change *ch, struct cl_ddl *d,
    const struct cl_hold *h, bool is_undo);
/* These remove a hold, and leave the old or the new definition. */
void gw_hold_undo(struct gw_change *ch, const struct cl_hold *h);
void gw_hold_publish(struct gw_change *ch, const struct cl_hold *h);
/* The other object that has the name of `o` in the catalog, or NULL. */
const struct cl_object *gw_namesake(
    const struct cl_catalog *c, const struct cl_object *o);

/* The size of a batch of holds, in bytes; unlimited below CL_FEATURE_LARGE_DDL.
 */
#define GW_BATCH_BYTES_MIN 2048u
size_t gw_batch_bytes(const struct gw_stmt *s);
/* Whether the hold belongs in the next batch. A batch takes at least one. */
bool gw_batch_is_full(
    const struct cl_ddl *d, size_t limit, const struct cl_hold *next);

/* Objects of the other kinds take effect at once, and survive a rollback. */
static inline bool
gw_is_transactional(enum cl_kind kind)
{
	return kind >= CL_ROLE && kind != CL_SHARDS && kind != CL_TASK;
}

#endif
