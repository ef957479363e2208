/* The last step of a handshake between two members. Each sends its lineage, its
 * address, and the other's last process that it has seen. Both then reach the
 * same two verdicts (doc/internals/node-identity.md). */
#ifndef STORAGE_RUNTIME_INTRODUCTION_H
#define STORAGE_RUNTIME_INTRODUCTION_H

#include "storage/runtime/node_int.h"

/* Whether a handshake with this member, whose build has `level`, includes
 * introductions. */
bool st_introduces(const struct st_node *n, uint32_t member, uint32_t level);
struct cl_introduce st_introduction(
    const struct st_node *n, struct arena *a, uint32_t to);
/* Takes the introduction of a member that has proved the cluster key. Returns
 * NULL if the connection may open, 57P03 if either node is in its roll call,
 * and 55000 if either has an outdated directory. May refuse this node. */
struct err *st_introduction_take(struct st_node *n, struct arena *a,
    uint32_t member, const struct cl_introduce *m);
/* Checks an authenticated WELCOME from `addr` for a second process of this very
 * member. May refuse this node. */
struct err *st_twin_check(struct st_node *n, struct arena *a, struct str addr,
    const struct cl_welcome *w);
/* Whether the data directory has moved, and the introductions so far leave open
 * that it is an old copy. */
bool st_is_in_doubt(const struct st_node *n);

/* The address that the member has announced, or the catalog's if that is newer.
 * Empty if the catalog lacks the member. */
struct str st_member_addr(const struct st_node *n, uint32_t member);
/* The addresses that members have announced since this node started. With
 * `tentative`, also those of members that are still in their roll call. */
struct cl_addresses st_announced(
    const struct st_node *n, struct arena *a, bool tentative);
void st_announced_note(struct st_node *n, const struct cl_member_address *m);
/* This node's address when it last ran; empty if that is unknown. */
struct str st_former_addr(const struct st_node *n);
/* The other members' addresses at that time, separated by commas. */
struct str st_former_peers(const struct st_node *n, struct arena *a);

#endif
