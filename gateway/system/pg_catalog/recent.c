/* What has happened lately: the views skaidb.failed_statements and
 * skaidb.metrics_history, and skaidb.decrypt_log() for the server log. */
#include "base/utf8.h"
#include "cluster/roles.h"
#include "gateway/session/identity.h"
#include "gateway/session/log_cipher.h"
#include "gateway/stats/failures.h"
#include "gateway/stats/history.h"
#include "gateway/system/caller.h"
#include "gateway/worker/peer_renewal.h"

static bool
reads_all(struct gw_session *s)
{
	return gw_session_info(s).superuser ||
	       gw_identity_has(s, CL_ROLE_READ_ALL_STATS);
}

static void
set_name(struct gw_fill *f, const char *column, enum cl_kind kind, uint32_t id)
{
	const struct cl_object *o = cl_find(f->catalog, kind, id);

	if (o)
		gw_set_str(f, column,
		    kind == CL_ROLE ? o->u.role.name : o->u.database.name);
}

static struct err *
fill_failures(struct gw_fill *f)
{
	struct cl_failures all;

	TRY(gw_need(gw_session_worker(f->session), f->arena, GW_NEED_FAILURES));
	TRY(gw_failures_collect(gw_session_stmt(f->session), f->arena, &all));
	for (uint32_t i = 0; i < all.n_items; i++) {
		const struct cl_failure *x = &all.items[i];

		if (!reads_all(f->session) &&
		    !gw_identity_has(f->session, x->role))
			continue;
		set_name(f, "rolname", CL_ROLE, x->role);
		set_name(f, "datname", CL_DATABASE, x->database);
		gw_set_str(f, "statement", x->statement);
		gw_set_str(f, "sqlstate", x->sqlstate);
		gw_set_str(f, "message", x->message);
		gw_set_int(f, "calls", (int64_t)x->calls);
		gw_set_int(f, "first_time", gw_timestamp_of(x->first));
		gw_set_int(f, "last_time", gw_timestamp_of(x->last));
		TRY(gw_emit(f));
	}
	return NULL;
}

static void
set_ratio(struct gw_fill *f, const char *column, uint64_t part, double whole)
{
	if (part && whole > 0)
		gw_set(f, column, val_double(EX_FLOAT8, (double)part / whole));
}

static struct err *
fill_history(struct gw_fill *f)
{
	struct cl_minutes day;

	if (!reads_all(f->session))
		return err_detail(
		    ERR(f->arena, ERRCODE_INSUFFICIENT_PRIVILEGE,
			"permission denied for view metrics_history"),
		    "Only superusers and roles with the privileges of "
		    "pg_read_all_stats may read it.");
	TRY(gw_history_read(gw_session_stmt(f->session), f->arena, &day));
	for (uint32_t i = 0; i < day.n_items; i++) {
		const struct cl_minute *x = &day.items[i];

		gw_set_int(
		    f, "time", gw_timestamp_of(x->number * UINT64_C(60000000)));
		gw_set_int(f, "gateways", x->gateways);
		gw_set_int(f, "statements", (int64_t)x->statements);
		set_ratio(f, "mean_ms", x->statement_us,
		    (double)x->statements * 1000);
		gw_set_int(f, "errors", (int64_t)x->errors);
		gw_set_int(f, "sessions", x->sessions);
		gw_set_int(f, "nodes_down", x->nodes_down);
		set_ratio(f, "cpu", x->cpu_us, 1e6);
		set_ratio(f, "flush_ms", x->flush_us, 1000);
		if (x->disk_bytes)
			gw_set_int(f, "disk_bytes", (int64_t)x->disk_bytes);
		TRY(gw_emit(f));
	}
	return NULL;
}

static const struct gw_relation relations[] = {
    {.oid = 14781,
	.schema = "skaidb",
	.name = "failed_statements",
	.fill = fill_failures,
	.rows = 100,
	.columns = "rolname name, datname name, statement text, sqlstate text, "
		   "message text, calls int8, first_time timestamptz, "
		   "last_time timestamptz"},
    {.oid = 14782,
	.schema = "skaidb",
	.name = "metrics_history",
	.fill = fill_history,
	.rows = CL_MINUTES_KEPT,
	.columns = "time timestamptz, gateways int4, statements int8, "
		   "mean_ms float8, errors int8, sessions int4, "
		   "nodes_down int4, cpu float8, flush_ms float8, "
		   "disk_bytes int8"},
};
GW_RELATIONS(recent);

/* During a change of the key, the gateways write lines under both keys. */
static struct err *
decrypt_with(struct arena *a, const struct cl_keyring *keyring, struct str in,
    struct str *text)
{
	const struct cl_cluster_keys *keys = cl_keyring_keys(keyring);
	struct err *e =
	    gw_log_decrypt(a, str_c(keys->current->log_secret), in, text);

	if (e && keys->previous)
		e = gw_log_decrypt(
		    a, str_c(keys->previous->log_secret), in, text);
	return e;
}

BODY(decrypt_log)
{
	const struct cl_keyring *keyring;
	struct gw_caller call;
	struct str text;

	TRY(gw_caller_of(ctx, &call));
	if (!gw_session_info(call.session).superuser)
		return ERR(ctx->arena, ERRCODE_INSUFFICIENT_PRIVILEGE,
		    "must be superuser to decrypt the log");
	if (n > 1 && args[1].u.s.len < CL_KEY_MIN)
		return ERR(ctx->arena, ERRCODE_INVALID_PARAMETER_VALUE,
		    "a cluster key has at least %d bytes", CL_KEY_MIN);
	if (n > 1)
		keyring = cl_keyring_new(
		    ctx->arena, (struct cl_key_file){.current = args[1].u.s});
	else
		keyring =
		    gw_peers_keyring(gw_session_worker(call.session)->peers);
	TRY(decrypt_with(ctx->arena, keyring, args[0].u.s, &text));
	*out = val_str(
	    EX_TEXT, utf8_repair(arena_cstr(ctx->arena, text), text.len));
	return NULL;
}

static const struct ex_func funcs[] = {
    FN_STABLE(1000490, "skaidb.decrypt_log", decrypt_log, EX_TEXT, EX_TEXT),
    FN_STABLE(
	1000491, "skaidb.decrypt_log", decrypt_log, EX_TEXT, EX_TEXT, EX_BYTEA),
};
GW_FUNCTIONS(recent);
