/* Which process of each member was met last, kept on disk: a member that comes
 * as an earlier one has an older copy of its data directory, lacks what it
 * acknowledged since, and may not come back under its id (CONSENSUS 1).
 *
 * A process is known by its incarnation, raised on disk at each start, and by a
 * random number: a directory that was put back comes with an incarnation that
 * was used before. */
#ifndef STORAGE_RUNTIME_LIFE_H
#define STORAGE_RUNTIME_LIFE_H

#include "storage/runtime/node_int.h"

struct st_lives *st_lives_new(struct arena *a);
/* In the start fiber: what was met before. */
void st_lives_load(struct st_node *n);
/* Adds this process to the lineage, in memory. It advertises `addr`. */
void st_life_begin(struct st_node *n, struct str addr);
bool st_life_begun(const struct st_node *n);
/* 55000 if the member was removed. */
struct err *st_life_check_member(
    const struct st_node *n, struct arena *a, uint32_t member, struct str life);
/* For a handshake without introductions (introduction.h).
 * 55000 when that process cannot be; NULL also for who was never met. */
struct err *st_life_check(struct st_node *n, struct arena *a, uint32_t member,
    uint32_t incarnation, struct str life);
/* It proved that it knows the cluster key. Does not wait. */
void st_life_met(
    struct st_node *n, uint32_t member, uint32_t incarnation, struct str life);
/* It was a member once, by the catalog that this node has. */
bool st_life_removed(const struct st_node *n, uint32_t member);
/* Now and then: whether this member is still one. */
void st_life_look(struct st_node *n);
/* This node cannot be a member any more, as another one says, or the catalog.
 * It stops, or does not start. */
void st_life_refused(struct st_node *n, const char *why);
/* Occurs in every refusal of a copied directory. */
#define ST_LIFE_COPY "copy of its data directory"
/* Ends the refusal that a recovered cluster sends to its old members. */
#define ST_LIFE_REPLACED "was replaced by a recovery"

/* Format 1, golden vector in t/group_test.c. */
void st_life_put(struct buf *b, uint32_t incarnation, struct str life);
bool st_life_get(struct str bytes, uint32_t *incarnation, uint8_t *life);

#endif
