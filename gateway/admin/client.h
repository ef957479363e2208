/* A client of PostgreSQL's protocol, connected in memory to a session on the
 * same worker. Runs in a fiber. */
#ifndef GATEWAY_ADMIN_CLIENT_H
#define GATEWAY_ADMIN_CLIENT_H

#include "base/http.h"
#include "gateway/admin/input.h"

struct gw_worker;

struct gw_admin_client {
	/* Set by the caller before gw_admin_connect. */
	struct gw_worker *worker;
	struct arena *arena;
	struct http_exchange *exchange;
	/* A statement is cancelled when the HTTP client goes away. */
	bool cancels;
	/* Statements may change something, so losing the session in the middle
	 * of one leaves its outcome unknown. */
	bool writes;
	bool only_plans; /* as in struct gw_http_client */

	bool superuser;
	bool in_transaction; /* after the last statement */
	struct buf notices;  /* JSON objects, separated by commas */

	/* The rest belongs to client.c. */
	struct stream *stream;
	struct buf in, out;
	size_t in_used;
	uint32_t pid, secret, n_notices;
	uint64_t next_cancel_us;
};

struct gw_admin_column {
	struct str name;
	uint32_t type;
	int32_t typmod;
	bool binary; /* its values are passed on as the text of a bytea */
};

/* Receives the results. What a callback gets is valid during the call, and the
 * columns until `done`. A callback may wait. */
struct gw_admin_sink {
	/* May be NULL, as may `done`. */
	void (*columns)(void *arg, const struct gw_admin_column *c, uint32_t n);
	/* A value with p NULL is NULL. */
	void (*row)(void *arg, const struct gw_admin_column *c,
	    const struct str *values, uint32_t n);
	void (*done)(void *arg, struct str tag);
	void *arg;
};

/* Logs in. `settings` holds names and values in turn, and ends with NULL. Call
 * gw_admin_disconnect afterwards, also after an error. */
struct err *gw_admin_connect(struct gw_admin_client *c,
    const struct http_login *login, struct str database,
    const char *const *settings);
/* Runs one statement, or without parameters several. The output of COPY TO
 * STDOUT arrives as rows of one column, and COPY FROM STDIN is refused. */
struct err *gw_admin_run(struct gw_admin_client *c, struct str sql,
    const struct gw_admin_param *params, uint32_t n_params,
    const struct gw_admin_sink *sink);
/* Returns when the session has ended and has released its locks. */
void gw_admin_disconnect(struct gw_admin_client *c);

#endif
