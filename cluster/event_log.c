/* The stored form of events, and their lines in the server log. */
#include "cluster/event_log.h"

#include <inttypes.h>

#include "base/log_queue.h"
#include "cluster/key.h"
#include "cluster/row.h"

#define FORMAT   1u
#define COL_BODY 1

/* The texts of an event in their stored order. */
#define TEXTS(e)                                                               \
	{                                                                      \
		&(e)->command, &(e)->objects, &(e)->statement, &(e)->user,     \
		    &(e)->role, &(e)->database, &(e)->client,                  \
		    &(e)->application                                          \
	}

const char *
cl_event_category_name(enum cl_event_category category)
{
	static const char *const names[] = {[CL_EVENT_DDL] = "ddl",
	    [CL_EVENT_ROLE] = "role",
	    [CL_EVENT_PRIVILEGE] = "privilege",
	    [CL_EVENT_SETTING] = "setting",
	    [CL_EVENT_MEMBERSHIP] = "membership",
	    [CL_EVENT_JOB] = "job"};

	return names[category];
}

void
cl_event_put(struct buf *b, const struct cl_logged_event *e)
{
	const struct str *const texts[] = TEXTS(e);

	buf_u8(b, FORMAT);
	buf_u8(b, (uint8_t)e->category);
	buf_varint(b, e->pid);
	buf_varint(b, e->committed);
	for (size_t i = 0; i < sizeof texts / sizeof *texts; i++) {
		ASSERT(texts[i]->len <= CL_EVENT_TEXT_MAX);
		buf_lenstr(b, *texts[i]);
	}
}

bool
cl_event_read(struct cur *c, struct cl_logged_event *out)
{
	struct str *const texts[] = TEXTS(out);
	uint8_t format = cur_u8(c), category = cur_u8(c);
	uint64_t pid = cur_varint(c);
	size_t bad;

	if (format != FORMAT || !category || category > CL_EVENT_JOB ||
	    pid > UINT32_MAX)
		return false;
	out->category = (enum cl_event_category)category;
	out->pid = (uint32_t)pid;
	out->committed = cur_varint(c);
	for (size_t i = 0; i < sizeof texts / sizeof *texts; i++) {
		*texts[i] = cur_lenstr(c);
		if (texts[i]->len > CL_EVENT_TEXT_MAX ||
		    !str_utf8(*texts[i], &bad))
			return false;
	}
	return cur_ok(c);
}

void
cl_event_key(struct buf *b, int64_t number)
{
	cl_key_prefix(b, CL_TABLE_EVENTS, 0);
	cl_key_int(b, CL_TAG_NONE, CL_KEY_ASC, number);
}

void
cl_event_row(struct buf *b, const struct cl_logged_event *e)
{
	struct buf body;

	buf_init(&body, b->arena);
	cl_event_put(&body, e);
	cl_row_begin(b, 0);
	cl_row_col(b, COL_BODY, CL_TAG_BYTEA, buf_view(&body));
}

bool
cl_event_row_read(
    struct str row, struct cl_logged_event *out, cl_stamp *written)
{
	struct cl_row_head head;
	struct cl_row_cur columns;
	struct cl_row_col col;
	struct cur body;

	if (!cl_row_head(row, &head) || !cl_row_open(row, &columns) ||
	    !cl_row_next(&columns, &col) || col.id != COL_BODY ||
	    col.tag != CL_TAG_BYTEA)
		return false;
	*written = head.stamp;
	body = cur_of(col.v);
	return cl_event_read(&body, out) && cur_done(&body);
}

uint64_t
cl_event_before_us(const struct cl_logged_event *e, cl_stamp written)
{
	return cl_stamp_us(e->committed ? e->committed : written) - 1;
}

/* A microsecond has many timestamps, and AS OF SYSTEM TIME reads at its first
 * one. So a whole microsecond must begin after `earlier`. */
cl_stamp
cl_event_floor(cl_stamp earlier)
{
	return cl_stamp_of_us(cl_stamp_us(earlier) + 2) - 1;
}

/* The source is the role that logged in, so a flood of its events displaces no
 * others if the reader of the log falls far behind. */
static void
to_log(struct world *w, int64_t number, const struct cl_logged_event *e,
    uint64_t before_us)
{
	static const char *const keys[] = {"command", "objects", "statement",
	    "login", "user", "database", "client", "application"};
	const struct str *const texts[] = TEXTS(e);
	struct buf source, fields;

	if (!log_enabled(LOG_WARN))
		return;
	buf_init(&source, arena_new(NULL, "log line"));
	buf_str(&source, STR(" kind=events"));
	log_put_text(&source, "login", e->user, CL_EVENT_TEXT_MAX);
	buf_init(&fields, source.arena);
	buf_printf(&fields, " id=%" PRId64, number);
	log_put_time(&fields, "restore_to", before_us);
	buf_printf(
	    &fields, " category=%s", cl_event_category_name(e->category));
	for (size_t i = 0; i < sizeof texts / sizeof *texts; i++)
		if (texts[i]->len)
			log_put_text(&fields, keys[i], *texts[i],
			    texts[i]->len * LOG_ESCAPED_MAX);
	if (e->pid)
		buf_printf(&fields, " pid=%u", e->pid);
	log_queue(
	    w, LOG_INFO, "events", "recorded", buf_view(&source), &fields);
	arena_free(source.arena);
}

void
cl_event_row_to_log(struct world *w, struct str key, struct str row)
{
	struct cl_logged_event e;
	struct cl_key_head head;
	cl_stamp written;
	int64_t number;
	uint32_t table;
	uint16_t slot;
	struct cur c;

	if (!cl_key_split(key, &table, &slot, &key) || table != CL_TABLE_EVENTS)
		return;
	c = cur_of(key);
	if (cl_key_read_head(&c, CL_KEY_ASC, &head) && !head.null &&
	    cl_key_read_int(&c, CL_KEY_ASC, &number) &&
	    cl_event_row_read(row, &e, &written))
		to_log(w, number, &e, cl_event_before_us(&e, written));
}
