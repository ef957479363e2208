#include "gateway/backup/copy.h"

#include <stdio.h>

#include "base/map.h"
#include "base/mutate.h"
#include "cluster/catalog_kind.h"
#include "cluster/feature.h"
#include "gateway/worker/worker.h"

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

/* ---- unreachable tables ---- */

void
gw_copy_allow_partial(struct gw_job *j, struct arena *a, struct gw_copy *c)
{
	if (gw_has_level(j->stmt, CL_FEATURE_PARTIAL_BACKUPS))
		c->reach = gw_reach_new(j, a, c->until);
}

static bool
may_omit(const struct gw_copy *c, struct gw_raw_table t)
{
	return c->reach && t.placement != CL_PLACEMENT_CATALOG &&
	       (!c->may_omit || cl_omissions_find(c->may_omit, t.id, c->until));
}

static const char *
full_name(struct arena *a, const struct gw_copy *c, uint32_t id)
{
	const struct cl_object *o = cl_relation_by_id(c->catalog, id);
	const char *name = o ? arena_cstr(a, cl_object_label(o))
			     : map_get(c->names, MAP_KEY(&id));

	if (!name)
		return id == CL_TABLE_OUTCOMES ? "transaction outcomes"
					       : "a dropped relation";
	while (o && (o = cl_object_parent(c->catalog, o)))
		name = arena_printf(
		    a, "%.*s.%s", STR_FMT(cl_object_label(o)), name);
	return name;
}

static void
omit(struct arena *a, struct gw_copy *c, struct gw_raw_table t)
{
	const struct cl_index *index = cl_catalog_index(c->catalog, t.id);
	struct cl_omission o = {.id = t.id,
	    .owner = index ? index->table : t.id,
	    .placement = t.placement,
	    .after = c->since,
	    .until = CL_OMISSION_OPEN};
	size_t bad;

	(void)snprintf(o.name, sizeof o.name, "%s", full_name(a, c, o.owner));
	if (!str_utf8(str_c(o.name), &bad))
		o.name[bad] = '\0';
	if (!mutate("omission_unrecorded"))
		cl_omissions_add(&c->omitted, a, &o);
}

bool
gw_copy_skips(struct arena *a, struct gw_copy *c, struct gw_raw_table t)
{
	if (!may_omit(c, t) || gw_reach_expects(c->reach, t))
		return false;
	omit(a, c, t);
	return true;
}

/* Returns a scan's error, unless it omits the table. */
static struct err *
scan_failed(
    struct arena *a, struct gw_copy *c, struct gw_raw_table t, struct err *e)
{
	if (!may_omit(c, t) || !gw_reach_explains(c->reach, t, e))
		return name_table(c, t.id, e);
	omit(a, c, t);
	return NULL;
}

static struct err *
too_old(struct arena *a, const char *why)
{
	return err_detail(ERR(a, ERRCODE_SNAPSHOT_TOO_OLD, "snapshot too old"),
	    "The rows cannot be read because %s.", why);
}

struct err *
gw_copy_failed(struct gw_job *j, struct arena *a, struct gw_copy *c,
    struct gw_raw_table t, struct err *e)
{
	const struct cl_catalog *now = gw_catalog_now(j->worker->catalog);
	uint32_t placement;

	if (!cl_catalog_rows_of(now, t.id, &placement))
		placement = t.placement;
	if (err_is(e, ERRCODE_UNDEFINED_TABLE))
		return too_old(a, e->message);
	if (err_is(e, ERRCODE_CANNOT_CONNECT_NOW) &&
	    gw_raw_is_abandoned(now, cl_catalog_placement(now, placement)))
		return too_old(a, "the nodes of a dropped table are lost");
	return scan_failed(a, c, t, e);
}

/* ---- scans ---- */

/* *out is NULL if the table is omitted. */
static struct err *
open_scan(struct gw_job *j, struct arena *a, struct gw_copy *c,
    struct gw_raw_table table, struct gw_raw_scan **out)
{
	const struct gw_raw_request req = {.table = table,
	    .until = c->until,
	    .since = c->since,
	    .changes = c->changes,
	    .start = c->start,
	    .end = c->end};
	struct err *e;

	*out = NULL;
	if (gw_copy_skips(a, c, table))
		return NULL;
	e = gw_raw_open(j->stmt, a, &req, out);
	return e ? scan_failed(a, c, table, e) : NULL;
}

static struct err *
drain(struct gw_job *j, struct arena *a, struct gw_copy *c,
    struct gw_raw_table table, struct gw_raw_scan *scan, gw_copy_fn *fn,
    void *arg)
{
	struct gw_raw_page page;

	if (!scan || gw_copy_skips(a, c, table))
		return NULL;
	do {
		struct err *e;

		TRY(gw_stmt_breathe(j->stmt, a));
		e = gw_raw_next(scan, a, &page);
		if (e)
			return scan_failed(a, c, table, e);
		if (page.status == GW_RAW_ROWS)
			TRY(fn(arg, a, &page));
	} while (page.status == GW_RAW_ROWS);
	if (page.status == GW_RAW_TOO_MANY)
		return ERR(a, GW_COPY_TOO_MANY,
		    "a row has too many versions for one archive segment");
	c->too_old = page.status == GW_RAW_LOST && page.too_old;
	if (page.status == GW_RAW_LOST)
		return too_old(a, page.why);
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
			e = open_scan(j, a, c, c->tables[opened],
			    &scans[opened % SCANS_MAX]);
			opened += !e;
			continue;
		}
		e = drain(j, a, c, c->tables[closed], scans[closed % SCANS_MAX],
		    fn, arg);
		gw_raw_close(scans[closed++ % SCANS_MAX]);
	}
	while (closed < opened)
		gw_raw_close(scans[closed++ % SCANS_MAX]);
	/* A cancel also fails a probe. */
	return e || !c->omitted.n ? e : gw_stmt_breathe(j->stmt, a);
}
