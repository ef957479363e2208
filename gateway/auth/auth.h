/* What all workers of a gateway share to admit clients: the settings, the rules
 * in effect, and the list of sessions that count against connection limits.
 * All functions are thread-safe. */
#ifndef GATEWAY_AUTH_AUTH_H
#define GATEWAY_AUTH_AUTH_H

#include "base/conf.h"
#include "base/world.h"
#include "gateway/auth/hba.h"
#include "gateway/auth/ident.h"

struct gw_auth;

struct gw_auth_conf {
	const char *hba_file, *ident_file; /* "": none */
	bool trust_local;
	bool log_connections;
	uint64_t timeout_us;
	uint32_t connections_max, reserved;
	uint32_t handshakes_max; /* connections that have not logged in yet */
	uint32_t
	    sockets_max; /* above which handshakes make room for each other */
	uint32_t http_connections_max;
};

/* With the default settings, and no files. It lives as long as `a`. */
struct gw_auth *gw_auth_new(struct arena *a);
/* With the settings of GW_AUTH_ITEMS. Fails if a file has an error. SIGHUP
 * reloads the files. */
struct err *gw_auth_open(struct world *w, struct arena *a, const struct conf *c,
    struct gw_auth **out);
/* Takes the options that can change while the gateway runs. */
void gw_auth_configure(struct gw_auth *auth, const struct conf *c);
/* The result stays valid, but does not follow later changes. */
const struct gw_auth_conf *gw_auth_conf(const struct gw_auth *auth);

/* ---- rules ---- */

struct gw_rules {
	struct gw_hba hba;
	struct gw_ident ident;
};

/* Why the rule cannot be loaded with these settings, or NULL. */
const char *gw_auth_rule_error(
    const struct gw_auth_conf *c, const struct gw_hba_rule *r);
/* The wall clock at the end of the last reload of the process; 0: none yet. */
uint64_t gw_auth_reloaded_us(struct gw_auth *auth);
/* The rules in effect, which stay valid until `a` is reset or freed. Returns
 * NULL if there is no rule file. */
const struct gw_rules *gw_auth_rules(struct gw_auth *auth, struct arena *a);

/* ---- connection limits ---- */

struct gw_occupant {
	uint32_t role, database;
	bool superuser;
	struct list link;
};

struct gw_limits {
	int32_t role, database; /* -1: none */
};

enum gw_vacancy {
	GW_VACANT,
	GW_FULL_GATEWAY,
	GW_FULL_RESERVED, /* the remaining slots are for superusers */
	GW_FULL_ROLE,
	GW_FULL_DATABASE
};

/* Counts the session, unless that would exceed a limit. A session that is
 * counted already moves to `database`. */
enum gw_vacancy gw_auth_enter(struct gw_auth *auth, struct gw_occupant *o,
    uint32_t database, struct gw_limits limits);
/* Does nothing if the session is not counted. */
void gw_auth_leave(struct gw_auth *auth, struct gw_occupant *o);

#endif
