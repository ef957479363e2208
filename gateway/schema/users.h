/* How a schema change waits for the users of its relations on all gateways,
 * from CL_FEATURE_TABLE_USERS on. See doc/internals/table-users.md. */
#ifndef GATEWAY_SCHEMA_USERS_H
#define GATEWAY_SCHEMA_USERS_H

#include "base/map.h"
#include "gateway/lock/rules.h"
#include "gateway/lock/uses.h"

/* A closed gate, which keeps new users out. */
struct gw_gate;
struct gw_snapshot;

struct gw_user_wait {
	struct gw_stmt *stmt;
	struct arena *arena;
	struct cl_relation_uses *relations;
	uint32_t n, cap;
	/* A user that waits for this transaction is overtaken if it has at most
	 * this stake. Otherwise the two are deadlocked. */
	enum gw_stake overtakes;
	/* But a block that would see two definitions is not (exclusive.h). */
	bool keeps_order;
	/* Nor is a writer that no barrier would then protect. */
	bool keeps_writers;
	/* Tables that get barriers, and a lock of `mode` at the lock manager.
	 */
	const struct cl_table *const *tables;
	uint32_t n_tables;
	enum cl_table_mode mode;
	/* NULL, or by table: it gets no barriers, which row locks would meet,
	 * and a lock of `spared_mode`. */
	const bool *spared;
	enum cl_table_mode spared_mode;
	bool counts_searches; /* as users_get.searches */
	uint64_t until_us;  /* then the wait ends in spite of users; 0: never */
	uint64_t answer_us; /* for gw_gate_keep's letter; 0: a catalog lease */
};

/* Adds the party of a relation's users that the rule waits for or stops. */
void gw_users_add(struct gw_user_wait *w, uint32_t oid, enum gw_rule rule,
    enum gw_party party);
/* Adds the sessions whose temporary tables store the type with this id. */
void gw_users_add_type(struct gw_user_wait *w, uint32_t id);
/* Leaves out the users that count only for their snapshots. */
void gw_users_pass_snapshots(struct gw_user_wait *w);
/* Returns whether a worker reports a user; false if any worker is slow to
 * answer. Yields. */
bool gw_users_any(struct gw_user_wait *w);
/* The same, but waits until each worker has answered or has left the roster.
 * Fails with 57014 or 57P03. */
struct err *gw_users_ask_all(struct gw_user_wait *w, bool *any);
/* Returns whether it is certain that no other transaction above READ COMMITTED
 * uses the relations, or has used them and follows the block's snapshot.
 * Yields.
 */
bool gw_users_none_since(
    struct gw_user_wait *w, const struct gw_snapshot *block);
/* Waits for the present users, while new ones come and go. Fails with 55P03,
 * 40P01, 57014 or 57P03. */
struct err *gw_users_await(struct gw_user_wait *w);
/* Waits likewise until there is no user, and returns the gate that keeps it so.
 * *out is NULL after an error, at until_us, and without relations. */
struct err *gw_users_exclude(struct gw_user_wait *w, struct gw_gate **out);

/* Returns whether the gate keeps out all the users that `w` names. */
bool gw_gate_covers(const struct gw_gate *g, const struct gw_user_wait *w);
/* Extends a lasting gate, or with NULL in *g makes one. The relations of `w`
 * have newcomers. Yields; a worker that does not answer gets the
 * gate with a renewal. Returns true only if all workers have it, and have no
 * writes left to report (gw_rowlocks_serve_gate). */
bool gw_gate_keep(struct gw_gate **g, struct gw_user_wait *w);
/* Undoes the extensions since a savepoint of row locks. `g` may be NULL. */
void gw_gate_back(struct gw_gate *g, uint32_t savepoint);
/* Returns the tables whose rows the lasting gate, or NULL, guards. The keys are
 * their OIDs. */
struct map *gw_gate_guarded(const struct gw_gate *g, struct arena *a);
/* Returns whether the lasting gate, or NULL, keeps blocks from a relation's old
 * definition. The second function returns each such OID, and then 0. */
bool gw_gate_stops_blocks(const struct gw_gate *g, uint32_t oid);
uint32_t gw_gate_each_redefined(const struct gw_gate *g, size_t *at);
/* Lets new users in at each worker that has this worker's catalog version, and
 * clears *g, which may be NULL already. Does not yield. */
void gw_gate_open(struct gw_gate **g);

#endif
