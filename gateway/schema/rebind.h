/* A utility statement binds its names and expressions before its change is
 * decided, perhaps before a long wait. If another session has changed those
 * objects or their dependents since, the statement restarts, provided that it
 * has done nothing yet. If a name has changed, it may also undo its first steps
 * for that. */
#ifndef GATEWAY_SCHEMA_REBIND_H
#define GATEWAY_SCHEMA_REBIND_H

#include "cluster/locks.h"
#include "cluster/pending.h"
#include "gateway/worker/stmt.h"

struct gw_change;
struct gw_claims;
struct gw_user_wait;

/* One attempt of the statement. */
struct gw_rebind {
	const struct gw_stmt *stmt;
	const bool *spent;   /* it has had an effect outside the catalog */
	bool undoable;       /* its steps so far have only stored holds */
	bool only_helped;    /* it has changed the catalog only for a blocker */
	struct arena *arena; /* outlasts the attempt */
	bool wanted;         /* out: its error asks for a restart */
	struct gw_user_wait *first; /* out: gw_rebind_give_way */
};

/* Makes `r`, or NULL, the session's innermost attempt. Returns the previous
 * one.
 */
struct gw_rebind *gw_rebind_enter(struct gw_pending *p, struct gw_rebind *r);
/* As gw_pending_await, which may publish or undo the other transaction. That is
 * no step of this statement. */
struct err *gw_rebind_await(struct gw_change *ch, struct cl_blocker by);
/* The statement has made a change that takes effect at once. */
void gw_rebind_note_final(const struct gw_stmt *s);
/* Returns an error if the statement has to restart. */
struct err *gw_rebind_check(
    struct gw_change *ch, const struct gw_claims *claims);
/* For a step that finds its table as wanted. An uncommitted change may undo
 * that, so this waits for it, and returns the error to decide again. */
struct err *gw_rebind_unchanged(struct gw_change *ch, uint32_t table);
/* Returns whether the statement's block has left the object without a hold. */
bool gw_rebind_left_unheld(struct gw_stmt *s, struct arena *a, uint32_t id);
/* Locks a relation or type of the statement's snapshot against the schema
 * changes that conflict with `mode`. Writers continue. Returns an error if the
 * statement has to restart. */
struct err *gw_rebind_lock(struct gw_stmt *s, struct arena *a,
    const struct cl_object *o, enum cl_table_mode mode);
/* The wait has ended in a deadlock. Outside a block, a statement that can undo
 * its earlier steps then restarts, because the user may need only their holds.
 */
void gw_rebind_give_way(const struct gw_stmt *s, const struct gw_user_wait *w);
/* Before such a restart, and after the undo: waits for those users. Fails if
 * the deadlock persists. */
struct err *gw_rebind_await_users(const struct gw_rebind *r);
/* For a change that was valid before a wait, and now fails with `e`. Returns
 * that, or the error that restarts the statement. */
struct err *gw_rebind_failed(struct gw_change *ch, struct err *e);

#endif
