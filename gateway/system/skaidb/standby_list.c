/* The list, and its view skaidb.standbys. */
#include "gateway/system/skaidb/standby_list.h"

#include "expr/scalar/lsn.h"
#include "expr/scalar/system_types.h"
#include "gateway/kv/holds.h"
#include "gateway/kv/source_int.h"
#include "gateway/system/skaidb/backup_status.h"
#include "gateway/system/skaidb/virtual_int.h"
#include "gateway/worker/retry.h"

struct err *
gw_standby_list(struct gw_stmt *s, struct arena *a, struct gw_standby_list *out)
{
	uint64_t begun_us = world_mono_us(s->worker->world);
	struct gw_backup_status status;
	struct str list = STR_NONE;
	struct cl_holds all;

	*out = (struct gw_standby_list){.archived = 0};
	if (!gw_has_level(s, CL_FEATURE_STANDBY))
		return NULL;
	for (unsigned n = 1; !gw_holds_list(s->worker, a, &all); n++)
		TRY(gw_retry_briefly(s, a, n, begun_us, "No node answered."));
	for (uint32_t i = 0; i < all.n_holds; i++)
		if (gw_backup_status_decode(all.holds[i].note, &status) &&
		    status.archive && !status.activity.len &&
		    status.as_of > out->archived) {
			out->archived = status.as_of;
			list = status.standbys;
		}
	for (struct cur c = cur_of(list);
	     c.left && out->reports.n < CL_STANDBYS_MAX;) {
		out->reports.items[out->reports.n] = cl_standby_report_get(&c);
		if (!cur_ok(&c))
			break;
		out->reports.n++;
	}
	return NULL;
}

/* Only ever appended. */
enum { NAME, REPLAYED, REPLAY_LSN, LAG, REPORTED, LEVEL };

static const struct sql_virtual_column columns[] = {
    [NAME] = {"name", EX_TEXT},
    [REPLAYED] = {"replayed", EX_TIMESTAMPTZ},
    [REPLAY_LSN] = {"replay_lsn", EX_PG_LSN},
    [LAG] = {"lag_ms", EX_INT8},
    [REPORTED] = {"reported", EX_TIMESTAMPTZ},
    [LEVEL] = {"feature_level", EX_INT4},
};

static struct err *
fill(const struct sql_virtual *t, const struct sql_env *env,
    struct sql_source *s, struct arena *a, struct sql_virtual_rows *out)
{
	struct gw_stmt *stmt = gw_source_of(s)->stmt;
	struct gw_standby_list list;

	(void)t;
	(void)env;
	TRY(gw_standby_list(stmt, a, &list));
	for (uint32_t i = 0; i < list.reports.n; i++) {
		const struct cl_standby_report *r = &list.reports.items[i];
		struct val *v = sql_virtual_add(out);

		v[NAME] = val_str(EX_TEXT, r->name);
		v[REPLAYED] = gw_virtual_time(cl_stamp_us(r->position));
		v[REPLAY_LSN] = ex_lsn(a, cl_stamp_floor(r->position) + 1);
		v[LAG] = gw_virtual_age(stmt, r->position);
		v[REPORTED] = gw_virtual_time(cl_stamp_us(r->seen_end));
		v[LEVEL] = val_int(EX_INT4, (int32_t)r->level);
	}
	return NULL;
}

const struct sql_virtual gw_virtual_standbys = {
    "skaidb", "standbys", GW_COLUMNS(columns), fill};
