#include "gateway/backup/copy.h"

#include <stdio.h>
#include <xxhash.h>

#include "base/map.h"
#include "base/mutate.h"
#include "cluster/adoption.h"
#include "cluster/catalog_kind.h"
#include "cluster/feature.h"
#include "cluster/shape.h"
#include "gateway/worker/worker.h"

/* Scans that are open at once. Small tables then cost no round trip each. */
#define SCANS_MAX 8u

char *
gw_copy_table_name(struct arena *a, const struct cl_catalog *c, uint32_t id)
{
	const struct cl_table *t = c ? cl_catalog_table(c, id) : NULL;

	if (t && t->index)
		t = cl_catalog_table(c, t->index->table);
	return t ? arena_cstr(a, t->name) : NULL;
}

/* A scan cannot name a table that has been dropped or truncated. */
static struct err *
name_table(const struct gw_copy *c, uint32_t id, struct err *e)
{
	const char *name =
	    e && c->names ? map_get(c->names, MAP_KEY(&id)) : NULL;

	if (e && !name)
		name = gw_copy_table_name(e->arena, c->catalog, id);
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
		c->reach = gw_reach_new(j, a, c->until, c->since != 0);
	c->by_group = cl_has_level(c->catalog, CL_FEATURE_OMITTED_GROUPS) &&
		      gw_has_level(j->stmt, CL_FEATURE_OMITTED_GROUPS);
}

struct cl_group_set *
gw_copy_find_skipped(const struct gw_copy *c, uint32_t id)
{
	return c->skipped ? map_get(c->skipped, MAP_KEY(&id)) : NULL;
}

struct cl_group_set *
gw_copy_skipped(struct arena *a, struct gw_copy *c, uint32_t id)
{
	struct cl_group_set *groups = gw_copy_find_skipped(c, id);

	if (groups)
		return groups;
	if (!c->skipped)
		c->skipped = map_new(a);
	groups = NEW(a, struct cl_group_set);
	map_put(c->skipped, MAP_KEY(&id), groups);
	return groups;
}

/* Transfers and adoptions have rising numbers, and a span only shrinks. So a
 * group that is equal in two catalogs has had the same keys between them. */
static bool
has_same_keys(
    const struct cl_placement *p, const struct cl_placement *q, uint16_t group)
{
	return group < p->n_slots && group < q->n_slots &&
	       p->slots[group].sent == q->slots[group].sent &&
	       cl_adoption_last(p, group) == cl_adoption_last(q, group) &&
	       (cl_group_position(p, group) == CL_NO_POSITION ||
		   cl_group_span(p, group).last ==
		       cl_group_span(q, group).last);
}

/* Hashes what has_same_keys compares. A sum does not depend on how the groups
 * are divided among omissions. */
static uint64_t
fingerprint_keys(struct arena *a, const struct cl_placement *p,
    const struct cl_group_set *groups)
{
	uint64_t sum = 0;

	for (uint16_t i = 0; p && i < p->n_slots; i++) {
		struct buf b;

		if (!cl_group_set_has(groups, i))
			continue;
		buf_init(&b, a);
		buf_le32(&b, i);
		buf_le32(&b, p->slots[i].sent);
		buf_le32(&b, cl_adoption_last(p, i));
		if (cl_group_position(p, i) != CL_NO_POSITION)
			buf_le32(&b, cl_group_span(p, i).last);
		sum += XXH3_64bits_withSeed(buf_view(&b).p, b.len, p->id);
	}
	return sum;
}

static bool
omits_same_keys(const struct cl_omission *o, const struct cl_placement *p,
    const struct cl_catalog *other)
{
	const struct cl_placement *q =
	    cl_catalog_placement(other, o->placement);
	uint32_t placement;

	if (!p || !q ||
	    (cl_catalog_rows_of(other, o->id, &placement) &&
		placement != p->id))
		return false;
	for (uint16_t i = 0; i < CL_SLOTS_MAX; i++)
		if (cl_group_set_has(&o->groups, i) && !has_same_keys(p, q, i))
			return false;
	return true;
}

/* The scans have followed the worker's catalog. */
bool
gw_copy_widen(
    const struct gw_job *j, const struct gw_copy *c, struct cl_omission *o)
{
	const struct cl_placement *p =
	    cl_catalog_placement(c->catalog, o->placement);

	if (!o->placement || !cl_group_set_any(&o->groups) ||
	    mutate("omitted_keys_unwatched") ||
	    (omits_same_keys(o, p, gw_catalog_now(j->worker->catalog)) &&
		omits_same_keys(o, p, j->stmt->catalog) &&
		(!c->before || omits_same_keys(o, p, c->before))))
		return false;
	o->groups = (struct cl_group_set){0};
	return true;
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

/* Without any groups, it omits the whole table. */
static void
omit(struct arena *a, struct gw_copy *c, struct gw_raw_table t,
    const struct cl_group_set *groups)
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
	if (c->by_group) {
		struct cl_group_set added = *groups;

		cl_group_set_subtract(&added, gw_copy_find_skipped(c, t.id));
		o.groups = *groups;
		o.keys = fingerprint_keys(
		    a, cl_catalog_placement(c->catalog, t.placement), &added);
		cl_group_set_unite(gw_copy_skipped(a, c, t.id), groups);
	}
	if (!mutate("omission_unrecorded"))
		cl_omissions_add(&c->omitted, a, &o);
}

/* Returns whether it has omitted anything. */
static bool
omit_unreachable(struct arena *a, struct gw_copy *c, struct gw_raw_table t,
    enum gw_probing when)
{
	struct cl_group_set missing;

	if (!may_omit(c, t) ||
	    !gw_reach_misses(
		c->reach, t, gw_copy_find_skipped(c, t.id), when, &missing))
		return false;
	omit(a, c, t, &missing);
	return true;
}

bool
gw_copy_skips(struct arena *a, struct gw_copy *c, struct gw_raw_table t)
{
	return omit_unreachable(a, c, t, GW_PROBE_IN_DOUBT) && !c->by_group;
}

bool
gw_copy_goes_on(const struct gw_copy *c)
{
	return c->omitted.n &&
	       cl_group_set_any(&c->omitted.items[c->omitted.n - 1].groups);
}

/* Returns a scan's error, unless it adds an omission. */
static struct err *
scan_failed(
    struct arena *a, struct gw_copy *c, struct gw_raw_table t, struct err *e)
{
	if (!may_omit(c, t) || !gw_reach_explains(c->reach, e))
		return name_table(c, t.id, e);
	if (!omit_unreachable(a, c, t, GW_PROBE_ALWAYS))
		omit(a, c, t, &(struct cl_group_set){0});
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
	struct gw_raw_request req = {.table = table,
	    .until = c->until,
	    .since = c->since,
	    .changes = c->changes,
	    .start = c->start,
	    .end = c->end};
	struct err *e;

	*out = NULL;
	if (omit_unreachable(a, c, table, GW_PROBE_NEVER) && !c->by_group)
		return NULL;
	for (;;) {
		req.skipped = gw_copy_find_skipped(c, table.id);
		e = gw_raw_open(j->stmt, a, &req, out);
		if (!e)
			return NULL;
		TRY(scan_failed(a, c, table, e));
		if (!gw_copy_goes_on(c))
			return NULL;
	}
}

static struct err *
drain(struct gw_job *j, struct arena *a, struct gw_copy *c,
    struct gw_raw_table table, struct gw_raw_scan *scan, gw_copy_fn *fn,
    void *arg)
{
	struct gw_raw_page page;

	if (!scan || omit_unreachable(a, c, table, GW_PROBE_IN_DOUBT))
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

/* Closes the scan. After an omission of some groups, it scans the others again:
 * a segment may have a version twice, and a base has pages instead. */
static struct err *
copy_table(struct gw_job *j, struct arena *a, struct gw_copy *c,
    struct gw_raw_table table, struct gw_raw_scan *scan, gw_copy_fn *fn,
    void *arg)
{
	for (;;) {
		uint32_t omitted = c->omitted.n;
		struct err *e = drain(j, a, c, table, scan, fn, arg);

		gw_raw_close(scan);
		if (e || omitted == c->omitted.n || !gw_copy_goes_on(c))
			return e;
		ASSERT(c->since);
		TRY(open_scan(j, a, c, table, &scan));
	}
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
		e = copy_table(j, a, c, c->tables[closed],
		    scans[closed % SCANS_MAX], fn, arg);
		closed++;
	}
	while (closed < opened)
		gw_raw_close(scans[closed++ % SCANS_MAX]);
	/* A cancel also fails a probe. */
	return e || !c->omitted.n ? e : gw_stmt_breathe(j->stmt, a);
}
