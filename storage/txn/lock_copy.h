/* Turns a group's row locks into a list for another node or group, and back.
 * No function here yields. */
#ifndef STORAGE_TXN_LOCK_COPY_H
#define STORAGE_TXN_LOCK_COPY_H

#include "storage/txn/tenure.h"

struct st_held;

/* These values are sent in cl_lock_copy.kind. */
enum st_copy_kind {
	ST_COPY_ROW = 0,
	/* Of a key set. `key` is a table id and hashes of 8 bytes, and `token`
	 * is 1 if their keys have rows. */
	ST_COPY_HASHES = 1,
	ST_COPY_BOUND = 2,  /* of a key set's range */
	ST_COPY_WAITER = 3, /* `token` is its wait so far, in microseconds */
	ST_COPY_RIVAL = 4,  /* st_tenure.rivals: `token` is the key's hash */
	ST_COPY_LEASE = 5, /* key leases of the table id `key` end at `token` */
	ST_COPY_COVER = 6, /* `key` is a table id and two bounds with lengths */
	ST_COPY_CLAIM = 7, /* `key` is an entry of an exclusion constraint */
	ST_COPY_SILENCE = 8 /* the session has missed a renewal */
};

struct st_copies {
	struct arena *arena;
	struct cl_lock_copy *list;
	uint32_t n, cap;
	uint64_t lost; /* st_tenure.lost */
};

/* Selects keys. A NULL filter selects all. */
struct st_key_filter {
	bool (*has)(const struct st_key_filter *f, struct str key);
	/* It treats all keys of a shard in the node's catalog alike. Only a new
	 * group may do without that, since it gets the covers of all keys. */
	bool by_shard;
};

struct cl_lock_copy st_copy_for(struct st_copies *c,
    const struct st_lock_owner *by, enum st_copy_kind kind,
    enum cl_row_lock lock);
/* The same for a session's request, which has keys or a key set. */
struct cl_lock_copy st_copy_of_held(
    struct st_copies *c, const struct st_held *x, enum st_copy_kind kind);
void st_copies_add(struct st_copies *c, struct cl_lock_copy x);
/* Lists the valid locks on the selected keys, which also stay on this node. */
void st_copies_of_rows(struct st_copies *c, const struct st_tenure *t,
    const struct st_key_filter *f);
/* Lists all key leases. The node does not know their groups. */
void st_copies_of_leases(struct st_copies *c, struct st_node *n);
/* Marks the listed sessions that have used up half of CL_ROWS_SILENT_US. The
 * heir gives them only the other half. */
void st_copies_of_silence(struct st_copies *c, struct st_node *n);
void st_copies_of_rivals(struct st_copies *c, const struct st_tenure *t);
/* Lists the waiters for the listed rows. If they are to `leave`, it refuses
 * their requests, which the gateways then repeat at the next leader. */
void st_copies_of_waiters(struct st_copies *c, struct st_node *n, bool leave);
/* Refuses all waiting requests of a node that is stopping. */
void st_dismiss_waiters(struct st_node *n);

/* Returns whether a copy from another node can be installed. */
bool st_copy_is_sound(const struct cl_lock_copy *x);
/* Grants the locks, and makes them valid for t's present generation. */
void st_copies_install(const struct st_copies *c, struct st_tenure *t);
/* The selected locks stay in the table, but no longer prove anything. */
void st_grants_invalidate(struct st_tenure *t, const struct st_key_filter *f);

/* exclusion_locks.c: the part of listing and installing that concerns claims.
 */
void st_claims_list(struct st_copies *c, const struct st_tenure *t,
    const struct st_key_filter *f);
void st_claims_install(struct st_tenure *t, struct st_holder *h,
    const struct cl_lock_copy *list, uint32_t n);

#endif
