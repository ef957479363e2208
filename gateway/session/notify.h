/* LISTEN, UNLISTEN and NOTIFY of one session. They are recorded until the
 * transaction ends, and take effect in their order if it commits. For a session
 * that uses none of them, every hook here returns at once. */
#ifndef GATEWAY_SESSION_NOTIFY_H
#define GATEWAY_SESSION_NOTIFY_H

#include "base/err.h"
#include "base/map.h"

struct gw_session;

/* Each is called by a running statement. An empty channel to unlisten: all. */
struct err *gw_notify_unlisten(
    struct gw_session *s, struct arena *a, struct str channel);
struct err *gw_notify_send(struct gw_session *s, struct arena *a,
    struct str channel, struct str payload);
/* The channels that it listens on, as keys; may be NULL. */
const struct map *gw_notify_channels(const struct gw_session *s);

/* For savepoints and failed statements. */
uint32_t gw_notify_mark(const struct gw_session *s);
void gw_notify_cut(struct gw_session *s, uint32_t mark);
/* Before the transaction's writes are committed. After an error it must not
 * commit. Can wait. */
struct err *gw_notify_prepare(struct gw_session *s, struct arena *a);
/* The commit has failed, and the transaction goes on. */
void gw_notify_retract(struct gw_session *s);
/* The transaction has ended; `e` is the error of its commit, or NULL. Waits
 * until the notifications have reached all listening workers. */
void gw_notify_end(struct gw_session *s, bool committed, const struct err *e);

/* Between transactions: writes the notifications that have arrived. */
void gw_notify_deliver(struct gw_session *s);
/* Brackets the wait for the client's next message. During it, a notification
 * wakes an idle session by cancelling its fiber. The second call takes that
 * cancel back, and returns true if there was one. `message`: one has arrived.
 */
void gw_notify_sleep(struct gw_session *s);
bool gw_notify_awake(struct gw_session *s, bool message);
/* The session ends. */
void gw_notify_close(struct gw_session *s);

#endif
