/* A client connection: to the publisher of a subscription, or in memory to a
 * session of this worker. All calls are made in one fiber. */
#ifndef GATEWAY_REPLICATION_CLIENT_H
#define GATEWAY_REPLICATION_CLIENT_H

#include "base/stream.h"
#include "gateway/worker/worker.h"
#include "wire/client.h"

struct gw_client {
	struct gw_worker *worker;
	struct arena *arena;
	struct buf
	    out; /* the caller appends messages; gw_client_send sends them */
	/* Called about once a second during a wait, which its error ends. */
	struct err *(*waiting)(void *arg, struct arena *a);
	void *arg;
	uint64_t silence_max_us; /* of the server during a wait */
	bool refused;            /* out: an ErrorResponse has been read */

	/* The rest belongs to client.c and client_login.c. */
	struct stream *stream;
	bool local;
	uint32_t pid, secret;
	struct arena *in_arena;
	struct buf in;
	size_t in_used;
	uint64_t heard_us, waited_us;
	bool role_given; /* by the connection string */
};

/* The client lives in a child of `a`. Before it logs in, it has no stream. */
struct gw_client *gw_client_new(struct gw_worker *w, struct arena *a);
/* Opens a replication connection. `name` is the default application_name, and
 * `user` the default user. No error reveals the password. */
struct err *gw_client_connect(struct gw_client *l, struct arena *a,
    struct str conninfo, struct str name, struct str user);
/* Opens the session in which a subscription's changes are applied. */
struct err *gw_client_open_local(struct gw_client *l, struct arena *a,
    struct str user, struct str database, bool run_as_owner);
/* Opens the session in which the upgrader verifies a table. */
struct err *gw_client_open_upgrade(
    struct gw_client *l, struct arena *a, struct str user, struct str database);
/* Opens the session that continues a stored task. */
struct err *gw_client_open_task(struct gw_client *l, struct arena *a,
    struct str user, struct str database, uint32_t task, uint32_t term);
/* Open a session of the launcher of pg_cron, and that of one of its jobs. */
struct gw_term;
struct err *gw_client_open_launcher(struct gw_client *l, struct arena *a,
    struct str user, struct str database, const struct gw_term *term);
struct err *gw_client_open_job(struct gw_client *l, struct arena *a,
    struct str user, struct str database, const struct gw_term *term);
/* Waits a moment for the server to end its session. `l` may be NULL. */
void gw_client_close(struct gw_client *l);

/* Starts to send l->out. */
void gw_client_send(struct gw_client *l);
/* The same, and waits while the server is far behind. */
struct err *gw_client_push(struct gw_client *l, struct arena *a);
/* Waits for a message other than a notice. The body is valid until the next
 * call. An ErrorResponse is returned as an error, and ends the client's use. */
struct err *gw_client_read(
    struct gw_client *l, struct arena *a, uint8_t *type, struct str *body);
/* Whether more input has arrived. */
bool gw_client_has_input(const struct gw_client *l);
/* Skips messages until one of this type; 08P01 if ReadyForQuery comes first. */
struct err *gw_client_await(struct gw_client *l, struct arena *a, uint8_t type);

/* The values of row i are at values[i * width], in `a`. */
struct gw_client_rows {
	uint32_t width, n, cap;
	struct str *values;
};
/* Runs a simple query. The caller has set rows->width, unless `rows` is NULL.
 */
struct err *gw_client_query(struct gw_client *l, struct arena *a,
    const char *sql, struct gw_client_rows *rows);

#endif
