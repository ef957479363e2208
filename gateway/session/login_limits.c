/* Admission of an authenticated session to a database: the CONNECT privilege,
 * and the connection limits of the gateway, the role and the database.
 *
 * Each gateway counts its own sessions exactly. If a role or a database has a
 * limit, the session then lists itself as a candidate and counts the sessions
 * of all gateways. Of two candidates, only the later one counts the other. */
#include "cluster/roles.h"
#include "gateway/session/activity.h"
#include "gateway/session/audit.h"
#include "gateway/session/login.h"
#include "gateway/session/statement_log.h"
#include "gateway/worker/access.h"

/* A client that reconnects can overtake the end of its previous session, so a
 * full limit is checked a few times. */
#define TRIES    4
#define PAUSE_US 25000u
/* After this time without a count from all gateways, the local one decides. */
#define COUNT_US 1000000u

#define CANDIDATE_TYPE  "IPC"
#define CANDIDATE_EVENT "ConnectionLimit"

struct admission {
	uint32_t database;
	struct gw_limits limits;
};

static struct err *
check_open(struct arena *a, const struct cl_database *db)
{
	if (!db->no_connections)
		return NULL;
	return ERR(a, ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE,
	    "database \"%.*s\" is not currently accepting connections",
	    STR_FMT(db->name));
}

static struct err *
check_rights(struct gw_session *s, struct arena *a, struct str name,
    struct admission *out)
{
	const struct cl_catalog *c = gw_worker_catalog(s->w);
	const struct cl_object *o = cl_find_name(c, CL_DATABASE, 0, name);
	const struct cl_role *role = cl_catalog_role(c, s->login->role);

	if (!role)
		return ERR(a, ERRCODE_INVALID_AUTHORIZATION_SPECIFICATION,
		    "role \"%.*s\" does not exist", STR_FMT(s->login->user));
	if (!o)
		return ERR(a, ERRCODE_INVALID_CATALOG_NAME,
		    "database \"%.*s\" does not exist", STR_FMT(name));
	if (!s->login->upgrades)
		TRY(check_open(a, &o->u.database));
	TRY(gw_may_connect(a, c, role->id, &o->u.database));
	*out = (struct admission){o->id, {-1, -1}};
	if (role->superuser)
		return NULL;
	out->limits.database = cl_database_connection_limit(&o->u.database);
	if (!s->activity)
		out->limits.role = cl_role_connection_limit(role);
	return NULL;
}

struct err *
gw_login_choose_database(struct gw_session *s)
{
	struct admission to = {0};

	TRY(check_rights(s, s->login->arena, s->database_name, &to));
	s->database = to.database;
	return NULL;
}

static bool
precedes(const struct cl_session_info *x, const struct cl_session_info *own)
{
	if (!own || !str_eq(x->wait_event, STR(CANDIDATE_EVENT)))
		return true;
	return x->started != own->started ? x->started < own->started
					  : x->pid < own->pid;
}

static enum gw_vacancy
judge(const struct gw_session *s, const struct gw_sessions *all,
    const struct admission *to)
{
	const struct cl_session_info *own = NULL;
	int64_t of_role = 0, of_database = 0;

	for (uint32_t i = 0; i < all->n; i++)
		if (all->items[i].pid == s->pid)
			own = &all->items[i];
	for (uint32_t i = 0; i < all->n; i++) {
		const struct cl_session_info *x = &all->items[i];

		if (x == own || !precedes(x, own))
			continue;
		of_role += x->role == s->login->role;
		of_database += x->database == to->database;
	}
	if (to->limits.role >= 0 && of_role >= to->limits.role)
		return GW_FULL_ROLE;
	if (to->limits.database >= 0 && of_database >= to->limits.database)
		return GW_FULL_DATABASE;
	return GW_VACANT;
}

static enum gw_vacancy
count_everywhere(struct gw_session *s, const struct admission *to)
{
	struct arena *a = arena_new(s->arena, "connection limits");
	struct gw_stmt *running = s->stmt, counting = {0};
	enum gw_vacancy v = GW_VACANT;
	struct gw_sessions all;

	gw_stmt_begin(&counting, s->w, &s->ops, NULL, COUNT_US);
	s->stmt = &counting;
	if (!gw_activity_list(
		s, a, to->limits.role < 0 ? to->database : 0, 0, &all))
		v = judge(s, &all, to);
	s->stmt = running;
	arena_free(a);
	return v;
}

static enum gw_vacancy
try_to_enter(struct gw_session *s, const struct admission *to)
{
	struct gw_login *l = s->login;
	enum gw_vacancy v =
	    gw_auth_enter(l->auth, &l->occupant, to->database, to->limits);

	if (v != GW_VACANT)
		return v;
	s->database = to->database;
	if (!s->activity)
		gw_activity_start(s);
	if (to->limits.role < 0 && to->limits.database < 0)
		return GW_VACANT;
	if (!s->stmt)
		gw_activity_query(s, STR(""));
	s->ops.wait_type = CANDIDATE_TYPE;
	s->ops.wait_event = CANDIDATE_EVENT;
	return count_everywhere(s, to);
}

static struct err *
refusal(const struct gw_session *s, struct arena *a, enum gw_vacancy v,
    struct str database)
{
	const char *code = ERRCODE_TOO_MANY_CONNECTIONS;

	switch (v) {
	case GW_VACANT:
		return NULL;
	case GW_FULL_GATEWAY:
		return ERR(a, code, "sorry, too many clients already");
	case GW_FULL_RESERVED:
		return ERR(a, code,
		    "remaining connection slots are reserved for "
		    "non-replication superuser connections");
	case GW_FULL_ROLE:
		return ERR(a, code, "too many connections for role \"%.*s\"",
		    STR_FMT(s->login->user));
	case GW_FULL_DATABASE:
		return ERR(a, code,
		    "too many connections for database \"%.*s\"",
		    STR_FMT(database));
	}
	UNREACHABLE();
}

struct err *
gw_login_enter(struct gw_session *s, struct arena *a, struct str database)
{
	struct admission to = {0};
	enum gw_vacancy v;

	TRY(check_rights(s, a, database, &to));
	v = try_to_enter(s, &to);
	for (int i = 1; i < TRIES && v != GW_VACANT; i++) {
		if (fiber_sleep(s->world, world_mono_us(s->world) + PAUSE_US) ==
		    WAKE_CANCEL)
			break;
		v = try_to_enter(s, &to);
	}
	s->ops.wait_type = s->ops.wait_event = NULL;
	return refusal(s, a, v, database);
}

struct err *
gw_login_may_visit(void *session, struct arena *a, const struct cl_database *db)
{
	struct gw_session *s = gw_session_of(session);

	TRY(gw_login_recheck(s, a, db->name));
	gw_log_visit(s, a, db->id);
	TRY(gw_audit_visit(s, a, db->id));
	return check_open(a, db);
}

struct err *
gw_login_use(struct gw_session *s, struct arena *a, struct str database)
{
	struct gw_login *l = s->login;
	uint32_t before = s->database;
	struct err *e;

	TRY(gw_login_recheck(s, a, database));
	e = gw_login_enter(s, a, database);
	if (!e)
		e = gw_audit_visit(s, a, s->database);
	if (e) {
		s->database = before;
		(void)gw_auth_enter(
		    l->auth, &l->occupant, before, (struct gw_limits){-1, -1});
	} else {
		gw_log_visit(s, a, s->database);
	}
	return e;
}
