/* One API request on its worker thread, and the functions of the routes. */
#ifndef GATEWAY_ADMIN_CALL_H
#define GATEWAY_ADMIN_CALL_H

#include "gateway/admin/admin.h"
#include "gateway/admin/client.h"

struct cl_catalog;
struct gw_hba_rule;
struct gw_rules;

struct gw_admin_call {
	const struct gw_admin_host *host;
	struct http_exchange *exchange;
	struct arena *arena;
	struct gw_admin_input in;
	struct http_login login;
	struct str database;
	struct gw_admin_client client; /* logged in */

	/* The members of the reply's object, after its opening brace. */
	struct buf out;
	bool streaming;     /* a part of the reply has been sent */
	bool answered;      /* the route sends a reply that is not JSON */
	bool hides_values;  /* the reply is for people who may see no data */
	uint32_t completed; /* statements, before an error */
	int status;         /* of an error; 0: by its SQLSTATE */
};

/* Appends a comma, unless a member or an element would be the first. */
void gw_admin_comma(struct gw_admin_call *c);
/* Sends the reply so far, once it is large. May wait for the client. */
void gw_admin_stream(struct gw_admin_call *c);
/* Runs a statement and appends its rows to `b` as JSON objects, separated by
 * commas. `param` is $1, or NULL if there are no parameters. With
 * c->hides_values, a column named "query" is reduced to its outline. */
struct err *gw_admin_objects(struct gw_admin_call *c, struct buf *b,
    const char *sql, const struct str *param);
/* Whether the role is a superuser or has the privileges of this one. */
bool gw_admin_has_role(const struct gw_admin_call *c, uint32_t role);
/* The database of a request that names none. */
struct str gw_admin_default_database(
    struct arena *a, const struct cl_catalog *catalog, struct str user);
/* The rule for such a request of this role, or NULL. `rules` may be NULL. */
const struct gw_hba_rule *gw_admin_rule(struct gw_worker *w, struct arena *a,
    const struct gw_rules *rules, const struct http_request *r,
    struct str user);

/* The routes. Each appends members to c->out. After an error of a streaming
 * reply, c->out must be ready for further members. */
struct err *gw_admin_query(struct gw_admin_call *c);
struct err *gw_admin_explain(struct gw_admin_call *c);
struct err *gw_admin_diagnostics(struct gw_admin_call *c);
struct err *gw_admin_load(struct gw_admin_call *c);
struct err *gw_admin_cluster(struct gw_admin_call *c);
struct err *gw_admin_tables(struct gw_admin_call *c);
struct err *gw_admin_transitions(struct gw_admin_call *c);
struct err *gw_admin_sessions(struct gw_admin_call *c);
struct err *gw_admin_events(struct gw_admin_call *c);
struct err *gw_admin_backups(struct gw_admin_call *c);
struct err *gw_admin_shards(struct gw_admin_call *c);
struct err *gw_admin_replication(struct gw_admin_call *c);
struct err *gw_admin_config(struct gw_admin_call *c);
struct err *gw_admin_repair(struct gw_admin_call *c);
struct err *gw_admin_reclaim(struct gw_admin_call *c);
struct err *gw_admin_add_node(struct gw_admin_call *c);
struct err *gw_admin_remove_node(struct gw_admin_call *c);
struct err *gw_admin_may_stop(struct gw_admin_call *c);
struct err *gw_admin_drain(struct gw_admin_call *c);
struct err *gw_admin_cancel(struct gw_admin_call *c);

#endif
