/* The roles that a session acts as. The login role has authenticated. The
 * session role is the login role, or that of SET SESSION AUTHORIZATION. The
 * current role is the session role, or that of SET ROLE.
 *
 * A session remembers only the ids of these roles. Their names, and whether it
 * may still act as them, come from the catalog before every statement. */
#ifndef GATEWAY_SESSION_IDENTITY_H
#define GATEWAY_SESSION_IDENTITY_H

#include "base/err.h"
#include "base/str.h"

/* A search path of up to so many schemas needs no allocation. */
#define GW_PATH_ROOM 16u

struct gw_session;
struct sql_env;
struct sql_stmt;

/* Makes s->role the login role. The session must have its settings. */
void gw_identity_start(struct gw_session *s);
/* Recomputes s->role, s->user and s->superuser before a statement. Returns
 * 42501 if the session may no longer act as its roles, and 57P03 if the gateway
 * has been cut off from the catalog for too long. Statements that end a
 * transaction or change settings always pass. It can yield. */
struct err *gw_identity_check(
    struct gw_session *s, struct arena *a, const struct sql_stmt *stmt);
/* DISCARD ALL: goes back to the roles that the session started with. */
struct err *gw_identity_reset(struct gw_session *s, struct arena *a);
/* Makes `role` the current role, without any check, until a call with 0. */
void gw_identity_act_as(struct gw_session *s, uint32_t role);

/* SECURITY DEFINER: runs as `role` with all its attributes; 0 ends that.
 * Returns the previous one. */
uint32_t gw_identity_set_definer(struct gw_session *s, uint32_t role);
uint32_t gw_identity_definer(const struct gw_session *s);
/* The current role apart from any definer. */
uint32_t gw_identity_caller(const struct gw_session *s);

/* The operations (routine/as_owner.h) that the running code is inside. */
enum gw_context { GW_IN_CASCADE = 1, GW_RESTRICTED = 2 };
unsigned gw_identity_context(const struct gw_session *s);
void gw_identity_set_context(struct gw_session *s, unsigned context);

/* Maintenance under the settings of a table's owner (routine/maintenance.h).
 * The search path then leaves out pg_temp. */
struct gw_maintenance {
	uint32_t owner, database;
	/* While this is the definer, the path is resolved for the owner. */
	uint32_t definer;
	uint64_t number; /* identifies it within the session; never 0 */
};
/* The innermost one, or NULL. */
struct gw_maintenance *gw_identity_maintenance(const struct gw_session *s);
/* Numbers a new one, and makes all cached plans bind again. */
void gw_identity_set_maintenance(
    struct gw_session *s, struct gw_maintenance *m);

uint32_t gw_identity_login_role(const struct gw_session *s);
uint32_t gw_identity_session_role(const struct gw_session *s);
/* Empty if the login role has been dropped. Valid until the fiber yields. */
struct str gw_identity_login_name(const struct gw_session *s);
struct str gw_identity_session_user(const struct gw_session *s);
/* Whether the current role has the privileges of `role`. */
bool gw_identity_has(struct gw_session *s, uint32_t role);
/* Sets env->path to the schemas of search_path in env->catalog. As in
 * PostgreSQL, it leaves out unknown names and schemas on which the current role
 * lacks USAGE. The ids are in `room` if they fit, and otherwise last as long as
 * the session. */
void gw_identity_set_path(
    struct gw_session *s, struct sql_env *env, uint32_t room[GW_PATH_ROOM]);
/* Whether the search path begins with pg_temp, which may not exist yet. */
bool gw_identity_path_is_temp(const struct gw_session *s);
/* current_schema() for the path in env. It is empty if there is none. */
struct str gw_identity_schema(
    const struct gw_session *s, const struct sql_env *env);
/* Updates env->path after a change of the role, and leaves the old ids intact.
 */
void gw_identity_renew_path(struct gw_session *s, struct sql_env *env);
/* As long as search_path is `path`, values of reg* types are written with their
 * schemas. NULL ends that. Returns the previous one. */
const char *gw_identity_qualify(struct gw_session *s, const char *path);
/* Makes `env` the environment in which such values are written. */
struct sql_env *gw_identity_for_output(
    struct gw_session *s, struct sql_env *env);

#endif
