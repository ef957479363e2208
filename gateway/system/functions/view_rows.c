/* The functions on which PostgreSQL builds its system views. Tools call them
 * directly, so here they return the rows of those views. */
#include "expr/scalar/system_types.h"
#include "gateway/kv/source.h"
#include "gateway/system/caller.h"
#include "sql/exec/virtual_rows.h"

struct reading {
	const struct sql_virtual *view;
	struct ex_shape result;
	struct val **rows;
	uint32_t n, next;
};

static struct err *
read_view(const struct ex_ctx *ctx, const char *name, struct reading *r)
{
	struct gw_caller call;
	struct gw_session *s;

	TRY(gw_running_session(ctx, &s));
	TRY(gw_caller_of(ctx, &call));
	r->view = &gw_system_by_name(SQL_SCHEMA_CATALOG, str_c(name))->table;
	ASSERT(!r->view->query);
	return sql_virtual_read(ctx->arena, &call.env,
	    gw_source_new(ctx->arena, gw_session_stmt(s)), r->view, &r->rows,
	    &r->n);
}

static struct val
value_of(const struct reading *r, uint32_t row, const char *column)
{
	for (uint32_t i = 0; i < r->view->n_columns; i++)
		if (strcmp(r->view->columns[i].name, column) == 0)
			return r->rows[row][i];
	UNREACHABLE();
}

SET_NEXT(next_row)
{
	struct reading *r = state;

	UNUSED(ctx);
	*done = r->next == r->n;
	for (uint32_t i = 0; !*done && i < r->result.n; i++)
		out[i] = value_of(r, r->next, r->result.fields[i].name);
	r->next += !*done;
	return NULL;
}

/* ---- functions that return some columns of one view ---- */

/* clang-format off */
#define C(name, type) {#name, EX_##type, -1}
#define VIEW_FUNCTIONS(X)                                                      \
	X(3082, pg_available_extensions, "pg_available_extensions",            \
	    C(name, NAME), C(default_version, TEXT), C(comment, TEXT))         \
	X(3083, pg_available_extension_versions,                               \
	    "pg_available_extension_versions", C(name, NAME),                  \
	    C(version, TEXT), C(superuser, BOOL), C(trusted, BOOL),            \
	    C(relocatable, BOOL), C(schema, NAME), C(requires, NAME_ARRAY),    \
	    C(comment, TEXT))                                                  \
	X(3400, pg_config, "pg_config", C(name, TEXT), C(setting, TEXT))       \
	X(2511, pg_cursor, "pg_cursors", C(name, TEXT), C(statement, TEXT),    \
	    C(is_holdable, BOOL), C(is_binary, BOOL), C(is_scrollable, BOOL),  \
	    C(creation_time, TIMESTAMPTZ))                                     \
	X(1371, pg_lock_status, "pg_locks", C(locktype, TEXT),                 \
	    C(database, OID), C(relation, OID), C(page, INT4), C(tuple, INT2), \
	    C(virtualxid, TEXT), C(transactionid, XID), C(classid, OID),       \
	    C(objid, OID), C(objsubid, INT2), C(virtualtransaction, TEXT),     \
	    C(pid, INT4), C(mode, TEXT), C(granted, BOOL), C(fastpath, BOOL),  \
	    C(waitstart, TIMESTAMPTZ))                                         \
	X(2599, pg_timezone_abbrevs, "pg_timezone_abbrevs", C(abbrev, TEXT),   \
	    C(utc_offset, INTERVAL), C(is_dst, BOOL))                          \
	X(2856, pg_timezone_names, "pg_timezone_names", C(name, TEXT),         \
	    C(abbrev, TEXT), C(utc_offset, INTERVAL), C(is_dst, BOOL))

#define AS_SET(id, name, view, ...)                                            \
	SET_OPEN(name##_open)                                                  \
	{                                                                      \
		struct reading *r = *state = NEW(ctx->arena, struct reading);  \
		UNUSED(args);                                                  \
		UNUSED(n);                                                     \
		r->result = ex_func(id)->columns;                              \
		return read_view(ctx, view, r);                                \
	}                                                                      \
	static const struct ex_set name = {name##_open, next_row, NULL};
#define AS_FUNCTION(id, name, view, ...)                                       \
	{FN_HEAD(id, #name, EX_RECORD), .set = &name, .strict = true,          \
	    .volatility = EX_STABLE, FN_COLUMNS(__VA_ARGS__)},
/* clang-format on */

VIEW_FUNCTIONS(AS_SET)

/* ---- pg_stat_get_activity ---- */

#define FN_ACTIVITY 2022u
enum { FIRST_TLS = 18, GSS_AUTH = 25, GSS_PRINCIPAL, GSS_ENCRYPTED };

struct activity {
	struct reading sessions, tls; /* both by pid */
	struct val pid;
};

SET_OPEN(activity_open)
{
	struct activity *x = *state = NEW(ctx->arena, struct activity);

	UNUSED(n);
	x->pid = args[0];
	TRY(read_view(ctx, "pg_stat_activity", &x->sessions));
	return read_view(ctx, "pg_stat_ssl", &x->tls);
}

/* Advances to the row of a session, and returns whether there is one. */
static bool
seek_pid(struct reading *r, int64_t pid)
{
	while (r->next < r->n && value_of(r, r->next, "pid").u.i < pid)
		r->next++;
	return r->next < r->n && value_of(r, r->next, "pid").u.i == pid;
}

SET_NEXT(activity_next)
{
	const struct ex_shape *result = &ex_func(FN_ACTIVITY)->columns;
	struct activity *x = state;
	struct reading *r = &x->sessions;

	UNUSED(ctx);
	*done = x->pid.null ? r->next == r->n : !seek_pid(r, x->pid.u.i);
	if (*done)
		return NULL;
	for (uint32_t i = 0; i < result->n; i++)
		out[i] = i >= FIRST_TLS && i <= GSS_ENCRYPTED
			     ? val_null(result->fields[i].type)
			     : value_of(r, r->next, result->fields[i].name);
	if (!seek_pid(&x->tls, value_of(r, r->next++, "pid").u.i))
		return NULL;
	memcpy(out + FIRST_TLS, x->tls.rows[x->tls.next] + 1,
	    (GSS_AUTH - FIRST_TLS) * sizeof *out);
	out[GSS_AUTH] = out[GSS_ENCRYPTED] = val_bool(false);
	return NULL;
}

static const struct ex_set activity = {activity_open, activity_next, NULL};

/* ---- pg_stat_get_backend_*: a backend id is a row of pg_stat_activity ---- */

SET_OPEN(backends_open)
{
	UNUSED(args);
	UNUSED(n);
	*state = NEW(ctx->arena, struct reading);
	return read_view(ctx, "pg_stat_activity", *state);
}

SET_NEXT(backends_next)
{
	struct reading *r = state;

	UNUSED(ctx);
	*done = r->next == r->n;
	if (!*done)
		*out = val_int(EX_INT4, ++r->next);
	return NULL;
}

static const struct ex_set backends = {backends_open, backends_next, NULL};

static struct err *
backend_value(
    const struct ex_ctx *ctx, int64_t id, const char *column, struct val *out)
{
	struct reading r = {0};

	TRY(read_view(ctx, "pg_stat_activity", &r));
	if (id >= 1 && id <= r.n)
		*out = value_of(&r, (uint32_t)id - 1, column);
	return NULL;
}

#define BACKEND_FUNCTIONS(X)                                                   \
	X(1937, pid, "pid", EX_INT4)                                           \
	X(1938, dbid, "datid", EX_OID)                                         \
	X(1939, userid, "usesysid", EX_OID)                                    \
	X(1940, activity, "query", EX_TEXT)                                    \
	X(1391, start, "backend_start", EX_TIMESTAMPTZ)                        \
	X(1392, client_addr, "client_addr", EX_INET)                           \
	X(1393, client_port, "client_port", EX_INT4)                           \
	X(2094, activity_start, "query_start", EX_TIMESTAMPTZ)                 \
	X(2857, xact_start, "xact_start", EX_TIMESTAMPTZ)                      \
	X(2788, wait_event_type, "wait_event_type", EX_TEXT)                   \
	X(2853, wait_event, "wait_event", EX_TEXT)
#define AS_BODY(id, name, column, type)                                        \
	BODY(backend_##name)                                                   \
	{                                                                      \
		UNUSED(n);                                                     \
		return backend_value(ctx, args[0].u.i, column, out);           \
	}
#define AS_BACKEND_FUNCTION(id, name, column, type)                            \
	FN_STABLE(                                                             \
	    id, "pg_stat_get_backend_" #name, backend_##name, type, EX_INT4),

BACKEND_FUNCTIONS(AS_BODY)

static const struct ex_func funcs[] = {
    {FN_HEAD(FN_ACTIVITY, "pg_stat_get_activity", EX_RECORD, EX_INT4),
	.set = &activity, .volatility = EX_STABLE, FN_NAMES("pid"),
	FN_COLUMNS(C(datid, OID), C(pid, INT4), C(usesysid, OID),
	    C(application_name, TEXT), C(state, TEXT), C(query, TEXT),
	    C(wait_event_type, TEXT), C(wait_event, TEXT),
	    C(xact_start, TIMESTAMPTZ), C(query_start, TIMESTAMPTZ),
	    C(backend_start, TIMESTAMPTZ), C(state_change, TIMESTAMPTZ),
	    C(client_addr, INET), C(client_hostname, TEXT),
	    C(client_port, INT4), C(backend_xid, XID), C(backend_xmin, XID),
	    C(backend_type, TEXT), C(ssl, BOOL), C(sslversion, TEXT),
	    C(sslcipher, TEXT), C(sslbits, INT4), C(ssl_client_dn, TEXT),
	    C(ssl_client_serial, NUMERIC), C(ssl_issuer_dn, TEXT),
	    C(gss_auth, BOOL), C(gss_princ, TEXT), C(gss_enc, BOOL),
	    C(leader_pid, INT4), C(query_id, INT8))},
    {FN_HEAD(1936, "pg_stat_get_backend_idset", EX_INT4), .set = &backends,
	.strict = true, .volatility = EX_STABLE},
    BACKEND_FUNCTIONS(AS_BACKEND_FUNCTION) VIEW_FUNCTIONS(AS_FUNCTION)};
GW_FUNCTIONS(view_rows);
