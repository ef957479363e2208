/* Logical replication slots (doc/internals/logical-replication.md).
 *
 * A slot's position is a stamp, and the cluster keeps the changes above it. The
 * last commit with stamp S has the LSN S and ends at S + 1, so the LSN of a
 * position is one above it. A position between two multiples of CL_STAMP_STEP
 * has passed some of the commits that share the higher one. */
#ifndef GATEWAY_REPLICATION_SLOT_H
#define GATEWAY_REPLICATION_SLOT_H

#include "gateway/replication/owner.h"
#include "gateway/session/context.h"

#define GW_SLOTS_MAX 100u /* max_replication_slots */
static inline uint64_t
gw_lsn_after(cl_stamp position)
{
	return position + 1;
}

/* The position after the commits up to a stamp, and before all later ones. */
cl_stamp gw_position_at(const struct gw_worker *w, cl_stamp stamp);

/* A slot that a session has to itself. */
struct gw_slot_use {
	struct arena *arena;
	struct gw_session *session;
	struct gw_slot_use *next; /* among the session's temporary slots */
	struct gw_owner owner;
	uint32_t id;
	struct cl_replication_slot slot; /* as stored */
	cl_stamp confirmed;              /* at or above slot.position */
	struct gw_stream_status status;
};

/* 42602 or 42622 unless a slot may have this name. */
struct err *gw_slot_check_name(struct arena *a, struct str name);
/* 42501 unless the role is a superuser or has REPLICATION. */
struct err *gw_slot_check_role(struct arena *a, const struct cl_catalog *c,
    uint32_t role, const char *action);
/* Whether the option net_change_slots keeps this slot from the journal. */
bool gw_slot_wants_net_changes(const struct gw_worker *w, struct str name);
/* The position of a slot, with the confirmations that are not stored yet. */
cl_stamp gw_slot_confirmed(const struct cl_replication_slot *slot,
    const struct gw_stream_status *report);

/* Every commit that begins after this call is above *position. A snapshot at
 * that stamp has all the other commits. The first slot of a database waits for
 * its open writers. */
struct err *gw_slot_create(struct gw_session *s, struct arena *a,
    struct str name, struct str plugin, bool temporary, cl_stamp *position);
struct err *gw_slot_drop(
    struct gw_session *s, struct arena *a, struct str name, bool wait);

/* 55006 if another session uses the slot, and 55000 if it is lost or of another
 * database. It waits for the lock of a session whose gateway has died. */
struct err *gw_slot_acquire(struct gw_session *s, struct arena *a,
    struct str name, struct gw_slot_use **out);
/* An error if the slot has been lost, dropped or taken over since. Updates
 * u->slot.journal_from. */
struct err *gw_slot_check(struct gw_slot_use *u, struct arena *a);
/* Afterwards no commit gets a stamp at or below this one. */
struct err *gw_slot_seal(
    struct gw_slot_use *u, struct arena *a, cl_stamp stamp);
/* The same for the commits that write to the journal. */
struct err *gw_journal_seal(struct gw_job *j, struct arena *a, cl_stamp stamp);
/* Writes u->confirmed to the catalog, so that older changes can be removed. */
struct err *gw_slot_store(struct gw_slot_use *u, struct arena *a);
/* For a reader that cannot read on from *position: invalidates the slot, and
 * returns the error that says so. But a late write of the previous reader may
 * have stored a higher position, and so released the changes between. Then the
 * slot stays valid, and *position rises to the stored one. */
struct err *gw_slot_lose(struct gw_slot_use *u, struct arena *a,
    cl_stamp *position, const char *why);
void gw_slot_release(struct gw_slot_use *u);
/* Keeps the row versions for the snapshot of a new slot, in place of those of
 * the session's previous one. 0 keeps none. */
void gw_slot_keep_snapshot(struct gw_session *s, cl_stamp stamp);
/* Drops the temporary slots of a session that ends. */
void gw_slots_end_session(struct gw_session *s);

/* For the keeper. They do nothing if the slot is gone. */
struct err *gw_slot_store_position(
    struct gw_owner *o, struct arena *a, uint32_t id, cl_stamp confirmed);
/* It also does nothing if the stored position is above `position`. */
struct err *gw_slot_invalidate(struct gw_owner *o, struct arena *a, uint32_t id,
    cl_stamp position, const char *why);
struct err *gw_slot_remove(struct gw_owner *o, struct arena *a, uint32_t id);

#endif
