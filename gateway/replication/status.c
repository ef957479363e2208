#include "gateway/replication/status.h"

#include "base/utf8.h"
#include "gateway/kv/holds.h"

#define NOTE_MAGIC  'R'
#define NOTE_FORMAT 1u
#define LATE_US     1500000u
#define LASTS_US    (UINT64_C(24) * 3600 * 1000000)
/* The high half of a hold's id. A successor replaces the report. */
#define HOLD_IDS (UINT64_C(0x5245504c) << 32)

/* clang-format off */
#define NUMBERS(X)                                                             \
	X(object) X(state) X(pid) X(sent) X(written) X(flushed) X(applied)     \
	X(sent_us) X(heard_us) X(current_us) X(lag_us) X(transactions) X(rows) \
	X(bytes) X(apply_errors) X(sync_errors) X(failed_lsn)
/* clang-format on */
#define PUT(field) buf_varint(b, s->field);
#define GET(field) out->field = cur_varint(&c);

void
gw_stream_status_encode(struct buf *b, const struct gw_stream_status *s)
{
	buf_u8(b, NOTE_MAGIC);
	buf_u8(b, NOTE_FORMAT);
	NUMBERS(PUT)
	buf_lenstr(b, utf8_clip(s->gateway, CL_NOTE_MAX / 8));
	buf_lenstr(b, utf8_clip(s->error, CL_NOTE_MAX / 2));
}

bool
gw_stream_status_decode(struct str note, struct gw_stream_status *out)
{
	struct cur c = cur_of(note);

	*out = (struct gw_stream_status){0};
	if (cur_u8(&c) != NOTE_MAGIC || cur_u8(&c) != NOTE_FORMAT)
		return false;
	NUMBERS(GET)
	out->gateway = cur_lenstr(&c);
	out->error = cur_lenstr(&c);
	return cur_done(&c) && out->state <= GW_STREAM_FAILED &&
	       str_utf8(out->gateway, NULL) && str_utf8(out->error, NULL);
}

bool
gw_stream_is_active(const struct gw_stream_status *s)
{
	return s->state != GW_STREAM_STOPPED && s->state != GW_STREAM_FAILED &&
	       s->age_us < CL_STREAM_SILENT_US;
}

uint64_t
gw_stream_lag_us(const struct gw_stream_status *s, uint64_t wall_us)
{
	if (s->age_us < LATE_US && s->state == GW_STREAM_STREAMING)
		return s->lag_us;
	return s->current_us && wall_us > s->current_us
		   ? wall_us - s->current_us
		   : 0;
}

struct gw_stream_reports
gw_stream_reports(struct gw_worker *w, struct arena *a)
{
	struct gw_stream_reports all = {0};
	struct cl_holds holds;

	(void)gw_holds_list(w, a, &holds);
	all.items = NEW_N(a, struct gw_stream_status, holds.n_holds + 1);
	for (uint32_t i = 0; i < holds.n_holds; i++)
		if (gw_stream_status_decode(
			holds.holds[i].note, &all.items[all.n]))
			all.items[all.n++].age_us = holds.holds[i].age_us;
	return all;
}

struct gw_stream_status
gw_stream_report(const struct gw_stream_reports *all, uint32_t object)
{
	for (uint32_t i = 0; i < all->n; i++)
		if (all->items[i].object == object)
			return all->items[i];
	return (struct gw_stream_status){0};
}

static void
describe(void *status, struct buf *note)
{
	gw_stream_status_encode(note, status);
}

struct gw_job *
gw_stream_job_start(
    struct gw_worker *w, struct arena *a, struct gw_stream_status *s)
{
	struct gw_job *j = gw_job_start(w, a, "", true, LASTS_US);

	s->gateway = j->status.gateway;
	j->hold_id = HOLD_IDS | s->object;
	j->describe = describe;
	j->describe_arg = s;
	return j;
}
