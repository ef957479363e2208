/* Replication connections: their commands, and the stream of a slot. */
#ifndef GATEWAY_REPLICATION_SENDER_H
#define GATEWAY_REPLICATION_SENDER_H

#include "gateway/session/context.h"
#include "wire/replication.h"

/* Runs the command, and leaves its replies up to CommandComplete in the
 * session's output. An error of severity FATAL ends the session. */
struct err *gw_replication_command(
    struct gw_session *s, struct arena *a, const struct wire_command *c);
/* START_REPLICATION, for the above. */
struct err *gw_send_changes(
    struct gw_session *s, struct arena *a, const struct wire_command *c);
/* The end of the newest commit, as pg_current_wal_lsn() shows it. */
struct err *gw_current_lsn(struct gw_stmt *s, struct arena *a, uint64_t *lsn);

#endif
