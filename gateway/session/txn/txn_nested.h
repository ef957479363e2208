/* What portals and transactions need of nested statements
 * (gateway/session/nested.c). */
#ifndef GATEWAY_SESSION_TXN_TXN_NESTED_H
#define GATEWAY_SESSION_TXN_TXN_NESTED_H

#include "gateway/session/nested.h"

/* Begins a block for the running statement, unless it is in one. */
struct err *gw_nested_block(struct gw_session *s, struct arena *a);
/* Also does so for a statement that cannot run in a block, before or after its
 * work. */
struct err *gw_nested_block_beside(struct gw_session *s, struct arena *a);
/* Commits that block. It has ended afterwards, also after an error. */
struct err *gw_nested_commit(struct gw_session *s, struct arena *a);
/* Sends a routine's notice. While a retry would repeat it, it may be held back
 * in the output buffer. Can yield. */
struct err *gw_nested_notice(
    struct gw_session *s, struct arena *a, struct err *notice);
/* Sends those that were held back. */
struct err *gw_nested_flush(struct gw_session *s, struct arena *a);
/* Whether the portal is in the middle of a step, so that a routine which it has
 * called must neither run it nor read its rows. */
bool gw_nested_is_active(const struct gw_portal *p);
/* 55000 if it is. */
struct err *gw_nested_check_idle(const struct gw_portal *p, struct arena *a);
/* Whether a statement that p runs inside reads or writes the table. */
bool gw_nested_uses_table(struct gw_portal *p, uint32_t table);
/* The statement whose snapshot p has to read, or NULL. */
const struct gw_portal *gw_nested_reads_as(
    const struct gw_session *s, const struct gw_portal *p);

/* In txn.c: begins a block with the writes and locks that the running
 * statement has so far. */
struct err *gw_txn_promote(struct gw_session *s, struct gw_portal *p);

/* Like gw_nested_notice, for the level DEBUG if `debug`, else for LOG. */
struct err *gw_nested_log(
    struct gw_session *s, struct arena *a, const struct err *e, bool debug);
/* Buffers a notice with that level, regardless of client_min_messages. */
void gw_session_notice_as(struct gw_session *s, struct arena *a,
    const struct err *e, const char *level);

#endif
