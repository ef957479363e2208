/* A session's login: shared by session_auth.c, which runs the handshake,
 * login_method.c and login_limits.c. */
#ifndef GATEWAY_SESSION_LOGIN_H
#define GATEWAY_SESSION_LOGIN_H

#include "gateway/auth/auth.h"
#include "gateway/session/session_int.h"
#include "gateway/txn/term.h"

/* What a client may send before it has logged in. */
#define GW_HANDSHAKE_BYTES (64u * 1024)

struct gw_login {
	struct gw_auth *auth;
	bool http;            /* a request of the admin API */
	bool local;           /* in memory, and without authentication */
	bool launches;        /* it belongs to the launcher of pg_cron */
	bool applies;         /* the local session of an apply worker */
	bool upgrades;        /* that of the upgrader; `applies` is set too */
	bool replicates;      /* it accepts replication commands */
	bool encrypted;       /* by TLS or HTTPS */
	bool only_plans;      /* as in struct gw_http_client */
	bool internal;        /* see GW_INTERNAL_SESSION */
	bool as_table_owners; /* it applies changes without run_as_owner */
	struct str user;
	struct gw_term term; /* of a scheduled job or its launcher */

	/* Only during the handshake. */
	struct gw_handshake handshake;
	uint64_t deadline_us;
	size_t bytes_left;
	struct arena *arena;
	const char *reason; /* of a failure: for the log, not for the client */
	bool only_asks; /* for the identity provider, so it has not failed */

	/* How the client has authenticated. */
	uint32_t role; /* 0: not yet */
	struct gw_hba_rule
	    rule; /* without its lists of names, `ldap` and `oauth` */
	struct str directory;    /* those two, as one text */
	const char *system_user; /* method:identity; NULL under trust */
	struct gw_occupant occupant;
	/* The highest log_statement of the other databases that it has used,
	 * and whether the running query has raised that (statement_log.h). */
	uint8_t visited_log_class;
	bool log_class_rose;
	/* What those databases audit (audit.h), and the state of audit_line.c,
	 * which may be NULL. */
	unsigned visited_audit_classes;
	struct gw_audit_role *visited_audit_roles;
	struct map *audit_visits; /* may be NULL */
	struct gw_audit_state *audit;
	bool fatal_logged; /* failure_log.c has the error that ends it */
};

/* The admin API must be able to end a drain, and the launcher of pg_cron ends
 * its sessions itself. */
static inline bool
gw_login_outlasts_drain(const struct gw_login *l)
{
	return l->http || l->term.use != GW_TERM_NONE;
}

/* ---- session_auth.c ---- */
/* Prepares s->login; `http` is NULL for a SQL client. */
void gw_login_new(struct gw_session *s, const struct gw_http_client *http);
/* Reads the client's next authentication message. */
struct err *gw_login_read(struct gw_session *s, struct str *body);

/* ---- login_method.c ---- */
/* Authenticates the client as login->user, by the first rule that matches. */
struct err *gw_login_authenticate(struct gw_session *s);
/* Whether the client needs neither a rule nor a password. */
bool gw_login_trusted(const struct gw_session *s);
/* 28000 unless the rules admit the client to this other database by the
 * authentication that it has passed. */
struct err *gw_login_recheck(
    struct gw_session *s, struct arena *a, struct str database);

/* ---- login_limits.c ---- */
/* Sets s->database, if the login role may connect to s->database_name. */
struct err *gw_login_choose_database(struct gw_session *s);
/* Checks that the login role may connect to the database, and counts the
 * session against the limits. Lists the session, if it is not listed yet. */
struct err *gw_login_enter(
    struct gw_session *s, struct arena *a, struct str database);
/* sql_env.may_visit: applies the rule file and ALLOW_CONNECTIONS. */
struct err *gw_login_may_visit(
    void *session, struct arena *a, const struct cl_database *db);
/* For USE: runs the checks of a login, and moves the session. */
struct err *gw_login_use(
    struct gw_session *s, struct arena *a, struct str database);

/* Applies the gateway's configuration and the defaults that are stored for the
 * session's database and role. The startup packet's values come after these. */
void gw_settings_login(struct gw_session *s);
/* Returns the stored default that a session of this login would have in the
 * database, or STR_NONE. */
struct str gw_login_default(const struct gw_session *s, struct arena *a,
    uint32_t database, const char *name);
/* Between transactions: takes up changes of ALTER SYSTEM and of the options. */
void gw_settings_follow(struct gw_session *s);

#endif
