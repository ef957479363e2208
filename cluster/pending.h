/* Uncommitted schema changes as the catalog stores them, and the snapshots that
 * sessions see because of them (doc/internals/schema-changes.md).
 *
 * A transaction that changes definitions has one CL_PENDING record, and one
 * CL_HOLD record under the id of each object that it has created, changed or
 * dropped.  The objects themselves are what the nodes need in order to serve
 * both that transaction and all other sessions. */
#ifndef CLUSTER_PENDING_H
#define CLUSTER_PENDING_H

#include "cluster/catalog.h"

/* From CL_FEATURE_LARGE_DDL on, a transaction that is too large for one catalog
 * entry records its decision first. Later entries release its holds, and the
 * record does not change again. The numbers are on disk. */
enum cl_pending_decision {
	CL_PENDING_OPEN = 0,
	CL_PUBLISHED = 1,
	CL_UNDONE = 2
};

struct cl_pending {
	uint32_t id;
	uint8_t outcome[16]; /* the key of the transaction's outcome row */
	uint32_t database;
	bool
	    committing; /* its holds are final, and its rows may be committed */
	/* A CONCURRENTLY statement asks writers without row locks to register.
	 * From CL_FEATURE_LARGE_DDL on. */
	bool concurrent;
	/* A statement stores its holds in several entries, and other DDL waits.
	 * From CL_FEATURE_LARGE_DDL on. */
	bool reserved;
	enum cl_pending_decision decision;
	/* Of a committing transaction: the list of its events (event_log.h),
	 * for the session that publishes it. From CL_FEATURE_EVENT_LOG on. */
	struct str events;
};

struct cl_hold {
	uint32_t id;  /* of the object */
	uint32_t txn; /* of the CL_PENDING record */
	enum cl_kind kind;
	bool created, dropped;
	/* Other sessions see `after`, and may write to a table that is held so.
	 */
	bool exposed;
	/* The change does not concern the table's writers. The stored table
	 * stays as it is, and other sessions use it freely. From
	 * CL_FEATURE_LARGE_DDL on. */
	bool passive;
	bool loaded; /* a created table whose rows bypass the write set */
	/* Other definitions may rely on the object (gateway/schema/minor.h).
	 * From CL_FEATURE_TABLE_USERS on. */
	bool minor;
	/* The object's partitions, children or users may change beside
	 * it (gateway/schema/minor.h). From CL_FEATURE_LOCK_RULES on. */
	bool local;
	/* Other sessions may lock the table's rows, but not write them. From
	 * CL_FEATURE_TABLE_USERS on. */
	bool lockable;
	/* The next two only with `passive`, from CL_FEATURE_KEY_HOLDS on. The
	 * transaction replaces a table that refers to this one, so other
	 * sessions must not remove referenced keys. */
	bool keeps_keys;
	/* It replaces a table that this one refers to. */
	bool awaits_parent;
	/* A table gets another name, and its children are not held for that
	 * (parent_name.h). From CL_FEATURE_LOCK_RULES on. */
	bool renames_parent;
	/* Encoded objects. `before` is kept only for a table that existed, and
	 * `after` is empty if the object is dropped. */
	struct str before, after;
	/* Every name that the object has had in the transaction, and every
	 * object that it has needed: ROLLBACK TO may bring them back. */
	uint32_t n_names, n_uses;
	const struct str *names;
	const uint32_t *uses;
};

/* An uncommitted schema change that a statement has to wait for. */
struct cl_blocker {
	uint32_t txn;  /* 0: there is none */
	uint32_t hold; /* 0: only the end of the transaction helps */
	uint32_t strength;
};

/* The records as catalog objects, in `a`. */
struct cl_object cl_pending_object(struct arena *a, const struct cl_pending *p);
struct cl_object cl_hold_object(struct arena *a, const struct cl_hold *h);
/* These return false for NULL and for a malformed record. */
bool cl_pending_read(const struct cl_object *o, struct cl_pending *out);
bool cl_hold_read(
    struct arena *a, const struct cl_object *o, struct cl_hold *out);

bool cl_pending_any(const struct cl_catalog *c);
bool cl_pending_any_concurrent(const struct cl_catalog *c);
/* Finds a transaction's record by the key of its outcome row. */
bool cl_pending_find(const struct cl_catalog *c, const uint8_t outcome[16],
    struct cl_pending *out);

/* Whether the transaction has a record without a decision. */
bool cl_pending_is_open(const struct cl_catalog *c, uint32_t txn);

struct cl_blocker cl_hold_blocker(const struct cl_hold *h);
/* The same for the hold on an object, if it has one. */
struct cl_blocker cl_blocker_at(const struct cl_catalog *c, uint32_t id);
/* Whether ROLLBACK TO has removed or weakened the hold of a transaction that
 * goes on. */
bool cl_blocker_is_lifted(const struct cl_catalog *c, struct cl_blocker b);

/* Holds are released in ascending steps, and stored in descending ones. Every
 * stored catalog in between is then one that the nodes can serve. */
#define CL_HOLD_STEPS 12u
uint32_t cl_hold_step(const struct cl_hold *h);
/* Returns a transaction's holds by step. The cursor starts as zeros. */
struct cl_hold_cursor {
	uint32_t step;
	size_t at;
};
bool cl_hold_next(struct arena *a, const struct cl_catalog *c, uint32_t txn,
    struct cl_hold_cursor *cursor, struct cl_hold *out);
/* The keys of the links to holds. The last two are hashes, and may collide. */
uint32_t cl_hold_step_key(uint32_t txn, uint32_t step);
uint32_t cl_hold_name_key(uint32_t txn, struct str name);
uint32_t cl_hold_use_key(uint32_t txn, uint32_t id);

/* Whether nodes need objects of this kind before their transaction commits. */
bool cl_kind_reaches_nodes(enum cl_kind kind);
/* Decodes `before` or `after` of a hold, and adds what the cluster has changed
 * since, such as the state of an index, from the stored catalog `c`. Returns
 * NULL if there is no such object. */
struct cl_object *cl_hold_image(struct arena *a, const struct cl_catalog *c,
    const struct cl_hold *h, struct str image);

/* The catalog as one transaction sees it: with its own changes and the
 * published ones, and without the others. Transaction 0 has no changes. The
 * caller owns the reference. */
struct cl_catalog *cl_pending_view(struct cl_catalog *c, uint32_t txn);

/* The view of transaction 0 without exposed holds, whose constraints the rows
 * may still violate. The caller owns the reference. */
struct cl_catalog *cl_committed_view(const struct cl_catalog *c);

/* A view, and the arguments that it was made from. */
struct cl_derived {
	struct cl_catalog *view, *stored;
	uint32_t txn;
};
/* Returns the same as cl_pending_view, at the cost of the difference from an
 * earlier view. `from` may be zeros. */
struct cl_catalog *cl_pending_view_from(
    const struct cl_derived *from, struct cl_catalog *c, uint32_t txn);

#endif
