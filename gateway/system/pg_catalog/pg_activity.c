/* pg_stat_activity and the other views of sessions, signals, and the functions
 * about the session's own connection. */
#include "base/stream.h"
#include "cluster/roles.h"
#include "gateway/session/activity.h"
#include "gateway/session/counting.h"
#include "gateway/session/identity.h"
#include "gateway/session/nested.h"
#include "gateway/system/caller.h"
#include "gateway/system/pg_catalog/pg_counters.h"
#include "gateway/system/skaidb/cache_use.h"

/* ---- addresses ---- */

struct address {
	struct val host; /* inet; NULL for a Unix socket */
	int64_t port;    /* -1 for a Unix socket */
};

/* `text` is "host:port", "[host]:port", or the name of a Unix socket. */
static struct address
address_of(struct arena *a, struct str text)
{
	struct address none = {val_null(EX_INET), -1}, out = none;
	struct str host = text;
	const char *scope;

	while (host.len && host.p[host.len - 1] != ':')
		host.len--;
	if (host.len < 3 ||
	    !str_i64(str_of(text.p + host.len, text.len - host.len), &out.port))
		return none;
	host.len--;
	if (host.p[0] == '[')
		host = str_of(host.p + 1, host.len - 2);
	scope = memchr(host.p, '%', host.len);
	if (scope)
		host.len = (size_t)(scope - host.p);
	return ex_in(a, &ex_env_default, EX_INET, -1, host, &out.host) ? none
								       : out;
}

static struct err *
own_address(const struct ex_ctx *ctx, bool server, bool port, struct val *out)
{
	struct gw_caller call;
	const struct stream *stream;
	struct address at;

	TRY(gw_caller_of(ctx, &call));
	stream = gw_session_info(call.session).stream;
	at = address_of(ctx->arena,
	    str_c(server ? stream_own_addr(stream) : stream_peer(stream)));
	if (!port)
		*out = at.host;
	else
		*out = at.host.null ? val_null(EX_INT4)
				    : val_int(EX_INT4, at.port);
	return NULL;
}

#define ADDRESS_BODY(name, server, port)                                       \
	BODY(name)                                                             \
	{                                                                      \
		UNUSED(args);                                                  \
		UNUSED(n);                                                     \
		return own_address(ctx, server, port, out);                    \
	}
ADDRESS_BODY(client_addr, false, false)
ADDRESS_BODY(client_port, false, true)
ADDRESS_BODY(server_addr, true, false)
ADDRESS_BODY(server_port, true, true)

/* ---- views ---- */

static void
set_details(struct gw_fill *f, const struct cl_session_info *x)
{
	static const char *const states[] = {"idle", "active",
	    "idle in transaction", "idle in transaction (aborted)"};
	struct address client = address_of(f->scratch, x->client);

	gw_set(f, "client_addr", client.host);
	gw_set_int(f, "client_port", client.port);
	gw_set_time(f, "backend_start", x->started);
	gw_set_time(f, "xact_start", x->txn_started);
	gw_set_time(f, "query_start", x->query_started);
	gw_set_time(f, "state_change", x->state_changed);
	if (x->wait_type.len) {
		gw_set_str(f, "wait_event_type", x->wait_type);
		gw_set_str(f, "wait_event", x->wait_event);
	}
	if (x->state < sizeof states / sizeof *states)
		gw_set_text(f, "state", states[x->state]);
	gw_set_str(f, "query", x->query);
	gw_set_text(f, "backend_type", "client backend");
}

static bool
may_see(const struct gw_fill *f, const struct cl_session_info *x)
{
	return gw_identity_has(f->session, x->role) ||
	       gw_identity_has(f->session, CL_ROLE_READ_ALL_STATS);
}

static struct err *
fill_activity(struct gw_fill *f)
{
	struct gw_sessions all;

	TRY(gw_activity_snapshot(f->session, f->arena,
	    gw_wants(f, "wait_event") || gw_wants(f, "wait_event_type"), &all));
	for (uint32_t i = 0; i < all.n; i++) {
		const struct cl_session_info *x = &all.items[i];
		const struct cl_object *database =
		    cl_find(f->catalog, CL_DATABASE, x->database);
		const struct cl_object *role =
		    cl_find(f->catalog, CL_ROLE, x->role);

		gw_set_int(f, "datid", x->database);
		if (database)
			gw_set_str(f, "datname", database->u.database.name);
		gw_set_int(f, "pid", x->pid);
		gw_set_int(f, "usesysid", x->role);
		if (role)
			gw_set_str(f, "usename", role->u.role.name);
		gw_set_str(f, "application_name", x->application);
		if (may_see(f, x))
			set_details(f, x);
		else
			gw_set_text(f, "query", "<insufficient privilege>");
		TRY(gw_emit(f));
	}
	return NULL;
}

static struct err *
set_tls(struct gw_fill *f, const struct cl_session_tls *x)
{
	struct val serial;

	gw_set_str(f, "version", x->version);
	gw_set_str(f, "cipher", x->cipher);
	gw_set_int(f, "bits", x->bits);
	if (!x->client_serial.len)
		return NULL;
	gw_set_str(f, "client_dn", x->client_dn);
	TRY(ex_in(f->arena, &ex_env_default, EX_NUMERIC, -1, x->client_serial,
	    &serial));
	gw_set(f, "client_serial", serial);
	gw_set_str(f, "issuer_dn", x->issuer_dn);
	return NULL;
}

static struct err *
fill_ssl(struct gw_fill *f)
{
	struct gw_sessions all;
	struct map *by_pid;

	TRY(gw_activity_snapshot(f->session, f->arena, false, &all));
	TRY(gw_activity_list_tls(f->session, f->arena, &by_pid));
	for (uint32_t i = 0; i < all.n; i++) {
		const uint32_t *pid = &all.items[i].pid;
		const struct cl_session_tls *x =
		    map_get(by_pid, str_of(pid, sizeof *pid));

		/* A session that is missing has ended, unless its gateway is
		 * too old for TLS. */
		if (!may_see(f, &all.items[i]) ||
		    (!x && cl_has_level(f->catalog, CL_FEATURE_PRIVILEGES)))
			continue;
		gw_set_int(f, "pid", *pid);
		gw_set_bool(f, "ssl", x && x->version.len);
		if (x && x->version.len)
			TRY(set_tls(f, x));
		TRY(gw_emit(f));
	}
	return NULL;
}

static struct err *
fill_gssapi(struct gw_fill *f)
{
	struct gw_sessions all;

	TRY(gw_activity_snapshot(f->session, f->arena, false, &all));
	for (uint32_t i = 0; i < all.n; i++) {
		if (!may_see(f, &all.items[i]))
			continue;
		gw_set_int(f, "pid", all.items[i].pid);
		gw_set_bool(f, "gss_authenticated", false);
		gw_set_bool(f, "encrypted", false);
		TRY(gw_emit(f));
	}
	return NULL;
}

static struct err *
fill_databases(
    struct gw_fill *f, const struct gw_sessions *sessions, bool counters)
{
	const struct cl_object *o;
	struct gw_cache_use cache = {0};
	size_t at = 0;

	if (counters && gw_session_stmt(f->session) &&
	    (gw_wants(f, "blks_hit") || gw_wants(f, "blks_read")))
		TRY(gw_cache_use_read(
		    gw_session_stmt(f->session), f->arena, &cache));
	while ((o = cl_each(f->catalog, CL_DATABASE, &at))) {
		int64_t connected = 0;

		gw_set_int(f, "datid", o->id);
		gw_set_str(f, "datname", o->u.database.name);
		for (uint32_t i = 0; sessions && i < sessions->n; i++)
			connected += sessions->items[i].database == o->id;
		if (sessions)
			gw_set_int(f, "numbackends", connected);
		/* All databases share the engine's pages. */
		if (cache.known) {
			gw_set_int(f, "blks_hit", cache.hits);
			gw_set_int(f, "blks_read", cache.misses);
		}
		if (counters)
			TRY(gw_set_database_counters(f, o->id));
		else
			gw_set_zeros(f);
		TRY(gw_emit(f));
	}
	return NULL;
}

static struct err *
fill_database(struct gw_fill *f)
{
	struct gw_sessions all;

	if (!gw_wants(f, "numbackends"))
		return fill_databases(f, NULL, true);
	TRY(gw_activity_snapshot(f->session, f->arena, false, &all));
	return fill_databases(f, &all, true);
}

static struct err *
fill_conflicts(struct gw_fill *f)
{
	return fill_databases(f, NULL, false);
}

static void
set_copy_details(struct gw_fill *f, const struct cl_copy_progress *x)
{
	gw_set_int(f, "relid", x->relation);
	gw_set_text(f, "command", x->from ? "COPY FROM" : "COPY TO");
	gw_set_text(f, "type", "PIPE");
	gw_set_int(f, "bytes_processed", (int64_t)x->bytes);
	gw_set_int(f, "bytes_total", 0);
	gw_set_int(f, "tuples_processed", (int64_t)x->rows);
	gw_set_int(f, "tuples_excluded", (int64_t)x->excluded);
	gw_set_int(f, "tuples_skipped", (int64_t)x->skipped);
}

static struct err *
fill_copies(struct gw_fill *f)
{
	struct cl_copies all;

	TRY(gw_activity_list_copies(f->session, f->arena, &all));
	for (uint32_t i = 0; i < all.n_items; i++) {
		const struct cl_copy_progress *x = &all.items[i];
		const struct cl_object *database =
		    cl_find(f->catalog, CL_DATABASE, x->database);

		gw_set_int(f, "pid", x->pid);
		gw_set_int(f, "datid", x->database);
		if (database)
			gw_set_str(f, "datname", database->u.database.name);
		if (may_see(f, &(struct cl_session_info){.role = x->role}))
			set_copy_details(f, x);
		TRY(gw_emit(f));
	}
	return NULL;
}

static const struct gw_relation relations[] = {
    {.oid = 12222,
	.name = "pg_stat_activity",
	.columns = "datid oid, datname name, pid int4, leader_pid int4, "
		   "usesysid oid, usename name, application_name text, "
		   "client_addr inet, client_hostname text, client_port int4, "
		   "backend_start timestamptz, xact_start timestamptz, "
		   "query_start timestamptz, state_change timestamptz, "
		   "wait_event_type text, wait_event text, state text, "
		   "backend_xid xid, backend_xmin xid, query_id int8, "
		   "query text, backend_type text",
	.fill = fill_activity,
	.rows = 100},
    {.oid = 12249,
	.name = "pg_stat_ssl",
	.columns = "pid int4, ssl bool, version text, cipher text, bits int4, "
		   "client_dn text, client_serial numeric, issuer_dn text",
	.fill = fill_ssl,
	.rows = 100},
    {.oid = 12253,
	.name = "pg_stat_gssapi",
	.columns = "pid int4, gss_authenticated bool, principal text, "
		   "encrypted bool",
	.fill = fill_gssapi,
	.rows = 100},
    {.oid = 12322,
	.name = "pg_stat_progress_copy",
	.columns = "pid int4, datid oid, datname name, relid oid, "
		   "command text, type text, bytes_processed int8, "
		   "bytes_total int8, tuples_processed int8, "
		   "tuples_excluded int8",
	.fill = fill_copies,
	.rows = 8},
    {.oid = 12266,
	.name = "pg_stat_database",
	.columns = "datid oid, datname name, numbackends int4, "
		   "xact_commit int8, xact_rollback int8, blks_read int8, "
		   "blks_hit int8, tup_returned int8, tup_fetched int8, "
		   "tup_inserted int8, tup_updated int8, tup_deleted int8, "
		   "conflicts int8, temp_files int8, temp_bytes int8, "
		   "deadlocks int8, checksum_failures int8, "
		   "checksum_last_failure timestamptz, blk_read_time float8, "
		   "blk_write_time float8, session_time float8, "
		   "active_time float8, idle_in_transaction_time float8, "
		   "sessions int8, sessions_abandoned int8, "
		   "sessions_fatal int8, sessions_killed int8, "
		   "stats_reset timestamptz",
	.fill = fill_database,
	.rows = 8},
    {.oid = 12271,
	.name = "pg_stat_database_conflicts",
	.columns = "datid oid, datname name, confl_tablespace int8, "
		   "confl_lock int8, confl_snapshot int8, "
		   "confl_bufferpin int8, confl_deadlock int8",
	.fill = fill_conflicts,
	.rows = 8},
};
GW_RELATIONS(activity);

/* ---- signals ---- */

static struct err *
signal_backend(struct gw_session *s, struct arena *a, enum gw_signal action,
    int64_t pid, struct val *out)
{
	struct gw_sessions found = {0};

	/* Another current role may lack the right, even for its own session. */
	if (pid == gw_session_info(s).pid && gw_session_info(s).superuser) {
		ex_set_bool(out, true);
		return gw_activity_signal(s, a, action, gw_session_info(s).pid);
	}
	if (pid > 0)
		TRY(gw_activity_list(s, a, 0, (uint32_t)pid, &found));
	ex_set_bool(out, found.n > 0);
	if (!found.n) {
		gw_session_warn(s, a, ERRCODE_WARNING,

		    "PID %lld is not a PostgreSQL backend process",
		    (long long)pid);
		return NULL;
	}
	TRY(gw_activity_may_signal(s, a, &found.items[0], action));
	return gw_activity_signal(s, a, action, (uint32_t)pid);
}

BODY(cancel_backend)
{
	struct gw_session *s;

	UNUSED(n);
	TRY(gw_running_session(ctx, &s));
	return signal_backend(
	    s, ctx->arena, GW_SIGNAL_CANCEL, args[0].u.i, out);
}

BODY(terminate_backend)
{
	int64_t pid = args[0].u.i, ms = args[1].u.i;
	struct arena *a = ctx->arena;
	struct gw_session *s;
	uint32_t left;

	UNUSED(n);
	TRY(gw_running_session(ctx, &s));
	if (ms < 0)
		return ERR(a, ERRCODE_NUMERIC_VALUE_OUT_OF_RANGE,
		    "\"timeout\" must not be negative");
	TRY(signal_backend(s, a, GW_SIGNAL_TERMINATE, pid, out));
	if (!out->u.b || !ms)
		return NULL;
	TRY(gw_activity_await_exit(s, a, 0, (uint32_t)pid,
	    (uint64_t)(ms < INT32_MAX ? ms : INT32_MAX) * 1000, &left));
	ex_set_bool(out, !left);
	if (left)
		gw_session_warn(s, a, ERRCODE_WARNING,

		    "backend with PID %lld did not terminate within %lld "
		    "millisecond%s",
		    (long long)pid, (long long)ms, ms == 1 ? "" : "s");
	return NULL;
}

/* ---- other functions ---- */

BODY(start_time)
{
	struct gw_caller call;

	UNUSED(args);
	UNUSED(n);
	TRY(gw_caller_of(ctx, &call));
	ex_set_int(
	    out, gw_timestamp_of(gw_session_worker(call.session)->started_us));
	return NULL;
}

BODY(db_numbackends)
{
	struct gw_sessions all = {0};
	struct gw_session *s;

	UNUSED(n);
	TRY(gw_running_session(ctx, &s));
	TRY(gw_activity_snapshot(s, ctx->arena, false, &all));
	ex_set_int(out, 0);
	for (uint32_t i = 0; i < all.n; i++)
		out->u.i += all.items[i].database == args[0].u.i;
	return NULL;
}

BODY(clear_snapshot)
{
	struct gw_session *s;

	UNUSED(args);
	UNUSED(n);
	TRY(gw_running_session(ctx, &s));
	gw_activity_clear_snapshot(s);
	gw_counting_forget(s);
	ex_set_str(out, STR(""));
	return NULL;
}

/* A reader of the statistics makes all workers flush them. */
BODY(force_flush)
{
	UNUSED(ctx);
	UNUSED(args);
	UNUSED(n);
	ex_set_str(out, STR(""));
	return NULL;
}

BODY(trigger_depth)
{
	const struct gw_activation *routine;
	struct gw_caller call;

	UNUSED(args);
	UNUSED(n);
	TRY(gw_caller_of(ctx, &call));
	routine = gw_nested_routine(call.session);
	*out = val_int(EX_INT4, routine ? routine->trigger_depth : 0);
	return NULL;
}

/* Nothing is compiled. */
BODY(no_jit)
{
	UNUSED(ctx);
	UNUSED(args);
	UNUSED(n);
	*out = val_bool(false);
	return NULL;
}

static const struct ex_func funcs[] = {
    FN_STABLE(2196, "inet_client_addr", client_addr, EX_INET),
    FN_STABLE(2197, "inet_client_port", client_port, EX_INT4),
    FN_STABLE(2198, "inet_server_addr", server_addr, EX_INET),
    FN_STABLE(2199, "inet_server_port", server_port, EX_INT4),
    FN_VOLATILE(2171, "pg_cancel_backend", cancel_backend, EX_BOOL, EX_INT4),
    {FN_HEAD(2096, "pg_terminate_backend", EX_BOOL, EX_INT4, EX_INT8),
	.fn = terminate_backend, .strict = true, .volatility = EX_VOLATILE,
	FN_NAMES("pid", "timeout"), FN_DEFAULTS("0")},
    FN_STABLE(2560, "pg_postmaster_start_time", start_time, EX_TIMESTAMPTZ),
    FN_STABLE(
	1941, "pg_stat_get_db_numbackends", db_numbackends, EX_INT4, EX_OID),
    FN_VOLATILE(2230, "pg_stat_clear_snapshot", clear_snapshot, EX_VOID),
    FN_VOLATILE(2137, "pg_stat_force_next_flush", force_flush, EX_VOID),
    FN_STABLE(3163, "pg_trigger_depth", trigger_depth, EX_INT4),
    FN_VOLATILE(315, "pg_jit_available", no_jit, EX_BOOL),
};
GW_FUNCTIONS(activity);
