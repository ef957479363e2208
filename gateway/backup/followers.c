#include "gateway/backup/followers.h"

#include "base/metrics.h"

/* Passes between two looks at an archive without standbys. */
#define IDLE_PASSES 4u

struct reading {
	struct filestore *store;
	cl_stamp end, lowest;
	char note[CL_STANDBYS_MAX * GW_REPORT_BYTES];
	size_t len;
};

static struct err *
read_reports(void *arg, struct arena *a)
{
	struct cl_standby_reports all;
	struct reading *r = arg;
	struct buf note;

	TRY(cl_standby_reports_read(r->store, a, r->end, &all));
	buf_init(&note, a);
	for (uint32_t i = 0; i < all.n; i++) {
		cl_standby_report_put(&note, &all.items[i]);
		r->lowest = cl_stamp_min(r->lowest, all.items[i].position);
	}
	ASSERT(note.len <= sizeof r->note);
	if (note.len)
		memcpy(r->note, note.p, note.len);
	r->len = note.len;
	return NULL;
}

void
gw_followers_refresh(struct gw_followers *f, struct gw_job *j, struct arena *a,
    struct filestore *store, cl_stamp end)
{
	struct reading r = {store, end, .lowest = UINT64_MAX};
	struct err *e;

	if (!gw_has_level(j->stmt, CL_FEATURE_STANDBY)) {
		f->needs_from = UINT64_MAX;
		return;
	}
	if (f->due && f->due--)
		return;
	e = gw_job_offload(j, a, read_reports, &r);
	f->due = e || !r.len ? IDLE_PASSES : 0;
	f->needs_from = e ? 0 : r.lowest;
	if (e) {
		gw_job_log_error(j, "standbys_unread", e);
		return;
	}
	memcpy(f->note, r.note, r.len);
	j->status.standbys = str_of(f->note, r.len);
	metric_set(M_GW_STANDBY_LAG,
	    r.lowest < end ? (int64_t)(CL_STAMP_MS(end - r.lowest) / 1000) : 0);
}

void
gw_followers_forget(struct gw_followers *f, struct gw_job *j)
{
	f->due = 0;
	j->status.standbys = STR_NONE;
	metric_set(M_GW_STANDBY_LAG, 0);
}
