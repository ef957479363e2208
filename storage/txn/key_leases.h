/* Leases on parent keys, which spare a child's commit the parent's group as a
 * participant (doc/internals/foreign-keys.md; regress/model/key_lease.pml).
 *
 * A lease says that a key exists, and ends at a timestamp. A child's entry
 * needs a timestamp up to that (CL_COND_LEASED). A transaction that removes the
 * key learns a bound for the ends of its leases, and its search for children
 * makes their groups stamp all later entries above that bound. */
#ifndef STORAGE_TXN_KEY_LEASES_H
#define STORAGE_TXN_KEY_LEASES_H

#include "storage/txn/propose_int.h"

struct st_key_leases *st_key_leases_new(struct arena *a);

/* KEY_LEASE; may yield. */
struct err *st_key_lease_serve(struct st_node *n, struct arena *a,
    const struct cl_key_lease *m, uint64_t catalog, struct cl_proposed *out);

/* No lease on these keys, of any term, ends after the result. The caller has
 * made sure that none will be granted. */
cl_stamp st_key_leases_end(
    const struct st_group *g, const struct cl_write *keys, uint32_t n);
/* The same for all keys of a table. */
cl_stamp st_key_leases_table_end(const struct st_group *g, uint32_t table);
/* What a reply may say of that result. */
cl_stamp st_key_leases_report(const struct st_node *n, cl_stamp end);
/* In a fiber: does both, and waits for the end, which an adoption may have
 * raised since the keys were locked. */
cl_stamp st_key_leases_outlast(
    const struct st_group *g, const struct cl_write *keys, uint32_t n);
/* In a fiber, with the key locked: waits for the leases that this node has
 * granted. */
void st_key_leases_await(struct st_node *n, struct str key);
/* The same for all keys of a table that is locked. */
void st_key_leases_await_table(struct st_node *n, uint32_t table);
/* Whether a lease on the key may have been valid during the last CL_KEY_LEASE.
 */
bool st_key_leases_recent(struct st_node *n, struct str key);
/* Advances *table to the next id, modulo a constant, that has leases. Returns
 * their end, or 0 if there is no such id. */
cl_stamp st_key_leases_next(const struct st_node *n, uint32_t *table);
/* Makes st_key_leases_await wait for such leases of another node too. */
void st_key_leases_inherit(struct st_node *n, uint32_t table, cl_stamp end);

/* Whether the part locks parent keys that its transaction removes. */
bool st_locks_parent_keys(const struct cl_propose *m);
/* In a fiber, under the proposal's locks: waits for the leases on the keys that
 * it removes. Then returns whether its own leases have time left, and sets
 * p->stamp_max. */
bool st_key_leases_hold(struct st_prop *p);

#endif
