#include "gateway/backup/copy.h"

#include "base/map.h"
#include "base/mutate.h"

/* Scans that are open at once. Small tables then cost no round trip each. */
#define SCANS_MAX 8u

/* A scan cannot name a table that has been dropped or truncated. */
static struct err *
name_table(const struct gw_copy *c, uint32_t id, struct err *e)
{
	const char *name = e ? map_get(c->names, MAP_KEY(&id)) : NULL;

	if (!name || !err_is(e, ERRCODE_CANNOT_CONNECT_NOW))
		return e;
	name = arena_printf(e->arena, "table \"%s\"", name);
	if (!strstr(e->message, name))
		e->message = arena_printf(
		    e->arena, "could not read %s: %s", name, e->message);
	return e;
}

static struct err *
drain(struct gw_job *j, struct arena *a, struct gw_copy *c, uint32_t table,
    struct gw_raw_scan *scan, gw_copy_fn *fn, void *arg)
{
	struct gw_raw_page page;

	do {
		TRY(gw_stmt_breathe(j->stmt, a));
		TRY(name_table(c, table, gw_raw_next(scan, a, &page)));
		if (page.status == GW_RAW_ROWS)
			TRY(fn(arg, a, &page));
	} while (page.status == GW_RAW_ROWS);
	if (page.status == GW_RAW_TOO_MANY)
		return ERR(a, GW_COPY_TOO_MANY,
		    "a row has too many versions for one archive segment");
	c->too_old = page.status == GW_RAW_LOST && page.too_old;
	if (page.status == GW_RAW_LOST)
		return err_detail(
		    ERR(a, ERRCODE_SNAPSHOT_TOO_OLD, "snapshot too old"),
		    "The rows cannot be read because %s.", page.why);
	if (page.exact_from > c->exact_from &&
	    !mutate("archive_ignores_inexact"))
		c->exact_from = page.exact_from;
	return NULL;
}

struct err *
gw_copy_rows(struct gw_job *j, struct arena *a, struct gw_copy *c,
    gw_copy_fn *fn, void *arg)
{
	struct gw_raw_scan *scans[SCANS_MAX];
	uint32_t opened = 0, closed = 0;
	struct err *e = NULL;

	while (!e && closed < c->n_tables) {
		if (opened < c->n_tables && opened - closed < SCANS_MAX) {
			struct gw_raw_request req = {.table = c->tables[opened],
			    .until = c->until,
			    .since = c->since,
			    .changes = c->changes,
			    .start = c->start,
			    .end = c->end};

			e = gw_raw_open(
			    j->stmt, a, &req, &scans[opened % SCANS_MAX]);
			e = name_table(c, req.table.id, e);
			opened += !e;
			continue;
		}
		e = drain(j, a, c, c->tables[closed].id,
		    scans[closed % SCANS_MAX], fn, arg);
		gw_raw_close(scans[closed++ % SCANS_MAX]);
	}
	while (closed < opened)
		gw_raw_close(scans[closed++ % SCANS_MAX]);
	return e;
}
