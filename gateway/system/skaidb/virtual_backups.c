/* skaidb.backups: running and recent backups, archivers and schedulers. */
#include "gateway/system/skaidb/virtual_int.h"

#include "gateway/kv/snapshot.h"
#include "gateway/kv/source_int.h"
#include "gateway/system/skaidb/backup_status.h"
#include "gateway/worker/access.h"
#include "gateway/worker/retry.h"

/* Only ever appended. */
enum {
	KIND,
	STATE,
	GATEWAY,
	DIRECTORY,
	STARTED,
	FINISHED,
	AS_OF,
	ROWS,
	BYTES,
	PROGRESS,
	ERROR,
	SCHEDULE,
	DUE
};

static const struct sql_virtual_column columns[] = {
    [KIND] = {"kind", EX_TEXT},
    [STATE] = {"state", EX_TEXT},
    [GATEWAY] = {"gateway", EX_TEXT},
    [DIRECTORY] = {"directory", EX_TEXT},
    [STARTED] = {"started", EX_TIMESTAMPTZ},
    [FINISHED] = {"finished", EX_TIMESTAMPTZ},
    [AS_OF] = {"as_of", EX_TIMESTAMPTZ},
    [ROWS] = {"rows", EX_INT8},
    [BYTES] = {"bytes", EX_INT8},
    [PROGRESS] = {"progress", EX_FLOAT8},
    [ERROR] = {"error", EX_TEXT},
    [SCHEDULE] = {"schedule", EX_TEXT},
    [DUE] = {"due", EX_TIMESTAMPTZ},
};

static const char *const states[] = {
    [GW_BACKUP_RUNNING] = "running",
    [GW_BACKUP_COMPLETED] = "completed",
    [GW_BACKUP_FAILED] = "failed",
    [GW_BACKUP_ARCHIVING] = "archiving",
    [GW_BACKUP_RETRYING] = "retrying",
    [GW_BACKUP_STANDBY] = "standby",
    [GW_BACKUP_STOPPED] = "stopped",
    [GW_BACKUP_WAITING] = "waiting",
    [GW_BACKUP_PARTIAL] = "partial",
};

static void
add_row(
    struct sql_virtual_rows *out, const struct gw_backup_status *s, bool silent)
{
	struct val *v = sql_virtual_add(out);

	v[KIND] = val_str(EX_TEXT, str_c(s->archive ? "archive" : "backup"));
	v[STATE] =
	    val_str(EX_TEXT, str_c(silent ? "unreachable" : states[s->state]));
	v[GATEWAY] = val_str(EX_TEXT, s->gateway);
	v[DIRECTORY] = val_str(EX_TEXT, s->directory);
	v[STARTED] = gw_virtual_time(s->started_us);
	v[FINISHED] = gw_virtual_time(s->finished_us);
	v[AS_OF] = gw_virtual_time(cl_stamp_us(s->as_of));
	v[ROWS] = val_count(s->rows);
	v[BYTES] = val_count(s->bytes);
	v[PROGRESS] = val_null(EX_FLOAT8);
	if (s->state == GW_BACKUP_RUNNING)
		v[PROGRESS] = val_double(EX_FLOAT8, s->permille / 1000.0);
	if (s->state == GW_BACKUP_COMPLETED)
		v[PROGRESS] = val_double(EX_FLOAT8, 1);
	v[ERROR] =
	    s->error.len ? val_str(EX_TEXT, s->error) : val_null(EX_TEXT);
	v[SCHEDULE] = val_null(EX_TEXT);
	v[DUE] = gw_virtual_time(s->due_us);
	if (s->activity.len) {
		v[KIND] = val_str(EX_TEXT, STR("standby"));
		v[PROGRESS] = val_null(EX_FLOAT8);
		if (!silent && s->state == GW_BACKUP_RUNNING)
			v[STATE] = val_str(EX_TEXT, s->activity);
	}
	if (s->schedule.len) {
		v[KIND] = val_str(EX_TEXT, STR("schedule"));
		v[SCHEDULE] = val_str(EX_TEXT, s->schedule);
	}
}

static struct err *
fill(const struct sql_virtual *t, const struct sql_env *env,
    struct sql_source *s, struct arena *a, struct sql_virtual_rows *out)
{
	struct gw_stmt *stmt = gw_source_of(s)->stmt;
	uint64_t begun_us = world_mono_us(stmt->worker->world);
	struct cl_holds all;

	(void)env;
	TRY(gw_may_look(stmt, a, t->name));
	if (!gw_snapshots_possible(stmt->worker))
		return NULL;
	for (unsigned n = 1; !gw_holds_list(stmt->worker, a, &all); n++)
		TRY(gw_retry_briefly(
		    stmt, a, n, begun_us, "No node answered."));
	TRY(gw_stmt_check(stmt, a));
	for (uint32_t i = 0; i < all.n_holds; i++) {
		const struct cl_held *h = &all.holds[i];
		struct gw_backup_status status;

		if (gw_backup_status_decode(h->note, &status))
			add_row(out, &status,
			    gw_backup_is_silent(&status, h->age_us));
	}
	return NULL;
}

const struct sql_virtual gw_virtual_backups = {
    "skaidb", "backups", GW_COLUMNS(columns), fill};
