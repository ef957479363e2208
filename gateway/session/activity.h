/* What each session is doing, as pg_stat_activity shows it, and signals to
 * sessions anywhere in the cluster. A session only updates its own record;
 * messages are sent when a statement asks. */
#ifndef GATEWAY_SESSION_ACTIVITY_H
#define GATEWAY_SESSION_ACTIVITY_H

#include "gateway/session/services.h"

struct gw_session;

/* The values of both are on the wire. */
enum gw_activity_state {
	GW_ACTIVITY_IDLE = 0,
	GW_ACTIVITY_ACTIVE = 1,
	GW_ACTIVITY_IN_TXN = 2,
	GW_ACTIVITY_IN_FAILED_TXN = 3
};
enum gw_signal {
	GW_SIGNAL_CANCEL = 1,
	GW_SIGNAL_TERMINATE = 2,
	GW_SIGNAL_REQUEST = 3, /* a CancelRequest: checks the secret */
	GW_SIGNAL_DATABASE = 4 /* terminates all sessions of a database */
};

/* ---- the session's own record ---- */

/* Gives the session its pid and lists it. Can wait. */
void gw_activity_start(struct gw_session *s);
void gw_activity_end(struct gw_session *s);
/* The session works on this text from now on. */
void gw_activity_query(struct gw_session *s, struct str text);
/* Lends the client's whole query string to current_query(), until the next
 * call. STR_NONE: no query runs. */
void gw_activity_lend_query(struct gw_session *s, struct str text);
struct str gw_activity_lent_query(const struct gw_session *s);
/* Returns true once for each lent query. */
bool gw_activity_first_mention(struct gw_session *s);
/* The session has sent ReadyForQuery. */
void gw_activity_ready(struct gw_session *s);
/* Starts or stops the timer of transaction_timeout. As in PostgreSQL, a change
 * to another value than 0 leaves a running timer as it is. */
void gw_activity_limit(struct gw_session *s);
/* Ends the session, as soon as its fiber runs, with a FATAL error. The strings
 * are literals; `detail` may be NULL. */
void gw_activity_terminate(struct gw_session *s, const char *sqlstate,
    const char *message, const char *detail);
/* That error, or NULL. */
struct err *gw_activity_ending(const struct gw_session *s);
/* Whether the session is between a query's first message and ReadyForQuery. */
bool gw_activity_is_active(const struct gw_session *s);
/* Returns the worker's session after `s`, or with NULL its first one. */
struct gw_session *gw_activity_next(
    struct gw_services *v, const struct gw_session *s);

/* The transaction's id below CL_FEATURE_SYSTEM_COLUMNS: unique in the cluster,
 * and rising with cluster time. It is given out at the first call with
 * `assign`; 0 before.
 */
uint64_t gw_activity_xid(struct gw_session *s, bool assign);

/* The counters of the session's COPY, which the statement keeps up to date
 * until it passes NULL. */
void gw_activity_copy(struct gw_session *s, struct cl_copy_progress *progress);

/* Where row_counts.c keeps its cache. */
struct gw_counts_cache **gw_activity_counts(struct gw_session *s);

/* ---- other sessions ---- */

struct gw_sessions {
	struct cl_session_info *items; /* by pid */
	uint32_t n, cap;
};
/* Lists the sessions on all gateways; 0 matches any database or pid. Needs
 * CL_FEATURE_RELAY. */
struct err *gw_activity_list(struct gw_session *s, struct arena *a,
    uint32_t database, uint32_t pid, struct gw_sessions *out);
/* Lists all sessions as they were at the transaction's first call, but with
 * their present wait events if `waits`. The list is valid until the transaction
 * ends or gw_activity_clear_snapshot is called. */
struct err *gw_activity_snapshot(
    struct gw_session *s, struct arena *a, bool waits, struct gw_sessions *out);
void gw_activity_clear_snapshot(struct gw_session *s);
/* Lists the encryption of the sessions on all gateways, as a map from the bytes
 * of a pid to its struct cl_session_tls. At feature level 2, gateways of an
 * older release may be missing. */
struct map;
struct err *gw_activity_list_tls(
    struct gw_session *s, struct arena *a, struct map **out);
/* Lists the COPY statements on all gateways; none below
 * CL_FEATURE_COPY_PROGRESS. */
struct err *gw_activity_list_copies(
    struct gw_session *s, struct arena *a, struct cl_copies *out);
/* Checks the session's right to cancel or terminate `target` (42501). */
struct err *gw_activity_may_signal(struct gw_session *s, struct arena *a,
    const struct cl_session_info *target, enum gw_signal action);
struct err *gw_activity_signal(struct gw_session *s, struct arena *a,
    enum gw_signal action, uint32_t target);
/* Waits until gw_activity_list finds no other session; *left is their number
 * when the time is up. */
struct err *gw_activity_await_exit(struct gw_session *s, struct arena *a,
    uint32_t database, uint32_t pid, uint64_t timeout_us, uint32_t *left);
/* Before DROP DATABASE or RENAME: 55006 if other sessions stay connected to the
 * database. `force` terminates them first. */
struct err *gw_activity_vacate(struct gw_session *s, struct arena *a,
    const struct cl_object *database, bool force);
/* After DROP DATABASE: terminates the sessions that connected since then. */
void gw_activity_evict(
    struct gw_session *s, struct arena *a, uint32_t database);

/* Handlers of the relay's letters. */
void gw_activity_serve_list(
    struct gw_services *v, const struct cl_sessions_get *m, struct buf *answer);
void gw_activity_serve_tls(struct gw_services *v,
    const struct cl_sessions_tls_get *m, struct buf *answer);
void gw_activity_serve_copies(
    struct gw_services *v, const struct cl_copies_get *m, struct buf *answer);
void gw_activity_serve_signal(struct gw_services *v, const struct cl_signal *m);
void gw_activity_serve_sequence(struct gw_services *v,
    const struct cl_sequence_users *m, struct buf *answer);
/* Lists the sessions that have locked the rows (gateway/lock/writers.h). */
void gw_activity_serve_holders(struct gw_services *v,
    const struct cl_row_holders_get *m, struct buf *answer);
/* Answers GW_LETTER_JOURNAL unless all writers of the slot's database record
 * their changes. */
void gw_activity_serve_journal(
    struct gw_services *v, const struct cl_entry_fence *m, struct buf *answer);
/* Whether the transaction has made a change that a new slot, with or without
 * the journal, could not send. */
bool gw_txn_eludes_slot(const struct gw_session *s, bool journaled);
/* Returns whether the session's transaction is a user that the letter asks for,
 * and if so registers it with a node as a writer of that OID. Does not yield.
 */
bool gw_session_register_sequence(
    struct gw_session *s, const struct cl_sequence_users *m);

#endif
