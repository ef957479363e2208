/* The view skaidb.events. */
#include "cluster/event_log.h"
#include "cluster/roles.h"
#include "cluster/row.h"
#include "gateway/kv/catalog_read.h"
#include "gateway/session/identity.h"
#include "gateway/system/caller.h"

#define PAGE_EVENTS 500u

static struct err *
emit(struct gw_fill *f, int64_t number, struct str row)
{
	struct cl_logged_event e;
	struct cl_row_head head;
	cl_stamp written;

	if (!row.len ||
	    (cl_row_head(row, &head) && head.flags & CL_ROW_TOMBSTONE))
		return NULL;
	if (!cl_event_row_read(row, &e, &written))
		return ERR(f->arena, ERRCODE_DATA_CORRUPTED,
		    "event %lld of the event log is malformed",
		    (long long)number);
	gw_set_int(f, "id", number);
	gw_set_int(f, "time", gw_timestamp_of(cl_stamp_us(written)));
	gw_set_int(
	    f, "restore_to", gw_timestamp_of(cl_event_before_us(&e, written)));
	gw_set_text(f, "category", cl_event_category_name(e.category));
	gw_set_str(f, "command", e.command);
	gw_set_nonempty(f, "objects", e.objects);
	gw_set_nonempty(f, "statement", e.statement);
	gw_set_nonempty(f, "usename", e.user);
	gw_set_nonempty(f, "rolname", e.role);
	gw_set_nonempty(f, "datname", e.database);
	gw_set_nonempty(f, "client", e.client);
	gw_set_nonempty(f, "application_name", e.application);
	if (e.pid)
		gw_set_int(f, "pid", e.pid);
	return gw_emit(f);
}

/* The worker's catalog may lack the newest events. */
static struct err *
read_last_number(struct gw_stmt *s, struct arena *a, int64_t *last)
{
	struct gw_catalog_read r = {0};
	struct cl_object counter;
	struct buf key;

	buf_init(&key, a);
	cl_object_key(&key, CL_COUNTER, 0);
	r.key = buf_view(&key);
	TRY(gw_read_catalog(s, a, &r));
	if (r.reply->reason)
		return gw_stmt_unreached(
		    s, a, "The catalog could not be read.");
	TRY(cl_object_row_read(a, r.key, r.reply->rows[0].value, &counter));
	*last = counter.u.counter.last_event;
	return NULL;
}

/* Emits some events from *next on, and advances it. */
static struct err *
emit_page(struct gw_fill *f, struct arena *a, int64_t *next, int64_t last)
{
	struct gw_stmt *s = gw_session_stmt(f->session);
	struct str *keys = NEW_N(a, struct str, PAGE_EVENTS);
	struct gw_catalog_read r = {.keys = keys};

	for (; r.n_keys < PAGE_EVENTS && *next + r.n_keys <= last; r.n_keys++) {
		struct buf key;

		buf_init(&key, a);
		cl_event_key(&key, *next + r.n_keys);
		keys[r.n_keys] = buf_view(&key);
	}
	TRY(gw_read_catalog(s, a, &r));
	if (r.reply->reason)
		return gw_stmt_unreached(
		    s, a, "The catalog could not be read.");
	for (uint32_t i = 0; i < r.reply->n_rows; i++)
		TRY(emit(f, (*next)++, r.reply->rows[i].value));
	gw_stmt_progress(s);
	return NULL;
}

static struct err *
fill_events(struct gw_fill *f)
{
	struct gw_stmt *s = gw_session_stmt(f->session);
	int64_t last = 0, next;
	struct err *e = NULL;

	if (!gw_session_info(f->session).superuser &&
	    !gw_identity_has(f->session, CL_ROLE_READ_ALL_STATS))
		return err_detail(ERR(f->arena, ERRCODE_INSUFFICIENT_PRIVILEGE,
				      "permission denied for view events"),
		    "Only superusers and roles with the privileges of "
		    "pg_read_all_stats may read the event log.");
	TRY(gw_need(s->worker, f->arena, GW_NEED_EVENT_LOG));
	TRY(read_last_number(s, f->arena, &last));
	next = last > CL_EVENTS_KEPT ? last - CL_EVENTS_KEPT + 1 : 1;
	while (!e && next <= last) {
		struct arena *page = arena_new(f->arena, "events");

		e = emit_page(f, page, &next, last);
		e = e ? err_copy(f->arena, e) : NULL;
		arena_free(page);
	}
	return e;
}

static const struct gw_relation relations[] = {
    {.oid = 14780,
	.schema = "skaidb",
	.name = "events",
	.fill = fill_events,
	.columns = "id int8, time timestamptz, restore_to timestamptz, "
		   "category text, command text, objects text, "
		   "statement text, usename text, rolname text, datname text, "
		   "client text, application_name text, pid int4"},
};
GW_RELATIONS(event_log);
