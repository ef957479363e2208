/* Format 1 (golden vector in t/backup_status_test.c):
 *
 *   'B' format archive state                           one byte each
 *   started finished as_of rows bytes permille         varints
 *   gateway directory error                            varint length, UTF-8
 *   writing due schedule                               left out if unset
 *   activity standbys                                  likewise
 *
 * A later release may append fields. */
#include "gateway/system/skaidb/backup_status.h"

#define MAGIC  'B'
#define FORMAT 1
/* A live gateway renews its holds every second. */
#define SILENT_US (15u * 1000000u)
/* In the year 6429: later times do not fit into a stamp of 63 bits. */
#define TIME_MAX_US (CL_STAMP_MS((uint64_t)INT64_MAX) * 1000)

static void
put_text(struct buf *b, struct str text)
{
	size_t start, bad;

	if (text.len > GW_BACKUP_TEXT_MAX)
		text.len = GW_BACKUP_TEXT_MAX;
	buf_lenstr(b, text);
	start = b->len - text.len;
	while (!str_utf8(str_skip(buf_view(b), start), &bad)) {
		start += bad;
		b->p[start] = '?';
	}
}

void
gw_backup_status_encode(struct buf *b, const struct gw_backup_status *s)
{
	bool of_standbys = s->activity.len || s->standbys.len;

	buf_u8(b, MAGIC);
	buf_u8(b, FORMAT);
	buf_u8(b, s->archive);
	buf_u8(b, (uint8_t)s->state);
	buf_varint(b, s->started_us);
	buf_varint(b, s->finished_us);
	buf_varint(b, s->as_of);
	buf_varint(b, s->rows);
	buf_varint(b, s->bytes);
	buf_varint(b, s->permille);
	put_text(b, s->gateway);
	put_text(b, s->directory);
	put_text(b, s->error);
	if (!s->writing && !s->schedule.len && !of_standbys)
		return;
	buf_u8(b, s->writing);
	buf_varint(b, s->due_us);
	put_text(b, s->schedule);
	if (!of_standbys)
		return;
	put_text(b, s->activity);
	buf_lenstr(b, s->standbys);
}

static uint64_t
number(struct cur *c, uint64_t max)
{
	uint64_t n = cur_varint(c);

	c->bad |= n > max;
	return n;
}

static struct str
text(struct cur *c)
{
	struct str s = cur_lenstr(c);

	c->bad |= s.len > GW_BACKUP_TEXT_MAX || !str_utf8(s, NULL);
	return s;
}

bool
gw_backup_status_decode(struct str note, struct gw_backup_status *out)
{
	struct cur c = cur_of(note);

	if (cur_u8(&c) != MAGIC || number(&c, FORMAT) != FORMAT)
		return false;
	*out = (struct gw_backup_status){.archive = number(&c, 1)};
	out->state = (enum gw_backup_state)number(&c, GW_BACKUP_PARTIAL);
	out->started_us = number(&c, TIME_MAX_US);
	out->finished_us = number(&c, TIME_MAX_US);
	out->as_of = number(&c, INT64_MAX);
	out->rows = number(&c, INT64_MAX);
	out->bytes = number(&c, INT64_MAX);
	out->permille = (uint32_t)number(&c, 1000);
	out->gateway = text(&c);
	out->directory = text(&c);
	out->error = text(&c);
	if (c.left) {
		out->writing = number(&c, 1);
		out->due_us = number(&c, TIME_MAX_US);
		out->schedule = text(&c);
	}
	if (c.left) {
		out->activity = text(&c);
		out->standbys = cur_lenstr(&c);
	}
	return cur_ok(&c) && out->state >= GW_BACKUP_RUNNING;
}

bool
gw_backup_is_silent(const struct gw_backup_status *s, uint64_t age_us)
{
	return !s->finished_us && age_us > SILENT_US;
}
