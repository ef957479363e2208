/* The row locks of an open transaction block: who was asked for them, and that
 * they are heard of until the block ends.  They order writers as PostgreSQL's
 * do; what COMMIT applies rests on its own conditions, so a lock that was lost
 * with its node costs a 40001 at worst.
 *
 * A statement outside of blocks writes without any.  It has some of its own
 * when it asks for rows FOR UPDATE, and once a node has told it that a row
 * which it writes is locked: it waits for that as a block does. */
#ifndef GATEWAY_KV_ROWLOCKS_H
#define GATEWAY_KV_ROWLOCKS_H

#include "gateway/worker/route.h"
#include "gateway/worker/stmt.h"
#include "sql/source.h"

struct gw_rowlocks;

/* Of a block that begins now. */
struct gw_rowlocks *gw_rowlocks_new(struct gw_worker *w, struct gw_ops *ops);
/* The block is over, or has failed as a whole: they are given up in the
 * background. NULL is fine. */
void gw_rowlocks_end(struct gw_rowlocks *l);

/* A savepoint is set: its number, the next one is higher. */
uint32_t gw_rowlocks_savepoint(struct gw_rowlocks *l);
uint32_t gw_rowlocks_savepoint_now(const struct gw_rowlocks *l);
/* Gives up what was locked since that savepoint. In a fiber: waits until the
 * nodes have heard, but not long. */
void gw_rowlocks_back(struct gw_rowlocks *l, uint32_t savepoint);

/* What is locked next is of no savepoint, until this is called again with what
 * it has returned. */
uint32_t gw_rowlocks_apart(struct gw_rowlocks *l, uint32_t savepoint);
/* A row that others look at to see whether the block lives: it is asked for
 * again and again, since who leads its group next knows nothing of locks. */
void gw_rowlocks_watch(struct gw_rowlocks *l, const struct gw_route *to,
    const struct cl_point *row);

/* The statement's: those of its block, or its own, which last until it ends.
 * NULL: in the ATOMIC forms it has none. */
struct gw_rowlocks *gw_rowlocks_of(struct gw_stmt *s);
/* Waits until the row that is `held` (gw_proposal_held) is free, and locks it;
 * as sql_source's get. */
struct err *gw_rowlocks_await(
    struct gw_stmt *s, struct arena *a, const struct cl_proposed *held);

/* How old the transaction is. */
cl_stamp gw_rowlocks_age(const struct gw_rowlocks *l);
/* The member is asked for some. */
void gw_rowlocks_at(struct gw_rowlocks *l, uint32_t member);
/* A row is locked, by table and primary key; and how is it? */
void gw_rowlocks_have(struct gw_rowlocks *l, uint32_t table, struct str key,
    enum sql_row_lock lock);
enum sql_row_lock gw_rowlocks_has(
    const struct gw_rowlocks *l, uint32_t table, struct str key);

#endif
