/* The tables to copy follow from the catalog's own rows and versions. The
 * worker's catalog is of another time: it may lack a table that has just been
 * dropped or truncated. */
#include "gateway/backup/copy.h"

#include <stdlib.h>

#include "base/map.h"
#include "base/mutate.h"
#include "base/order.h"
#include "cluster/catalog_link.h"
#include "gateway/backup/changed.h"
#include "gateway/backup/copy_catalog.h"
#include "gateway/worker/worker.h"

/* ---- the list ---- */

static const enum cl_kind kinds_with_rows[] = {CL_TABLE, CL_SEQUENCE, CL_INDEX};
#define KINDS (sizeof kinds_with_rows / sizeof *kinds_with_rows)

struct listing {
	struct gw_copy *copy;
	struct arena *arena, *scratch;
	struct map *tables; /* struct gw_raw_table by id */
};

/* Lists the id if copy->catalog has rows under it. One that is listed already
 * gets its later placement. Index entries get the name of their table. */
static void
add_id(struct listing *l, uint32_t id)
{
	const struct cl_catalog *c = l->copy->catalog;
	struct gw_raw_table now, *listed = map_get(l->tables, MAP_KEY(&id));
	char *name;

	if (!gw_raw_table_of(c, id, &now))
		return;
	if (listed) {
		*listed = now;
		return;
	}
	map_put(
	    l->tables, MAP_KEY(&id), arena_dup(l->scratch, &now, sizeof now));
	if (l->copy->since && (name = gw_copy_table_name(l->arena, c, id)))
		map_put(l->copy->names, MAP_KEY(&id), name);
}

/* The entry rows of an index move and go with its table. */
static void
add_object(struct listing *l, const struct cl_object *o)
{
	const struct cl_index *x;

	for (size_t i = 0; i < KINDS; i++)
		if (o->kind == kinds_with_rows[i])
			add_id(l, o->id);
	for (size_t at = 0; o->kind == CL_TABLE &&
			    (x = cl_index_each(l->copy->catalog, o->id, &at));)
		add_id(l, x->id);
}

/* Lists the tables of copy->catalog, except those that `but` has, if given. */
static void
add_all(struct listing *l, const struct cl_catalog *but)
{
	uint32_t id = CL_TABLE_NAMES, placement;

	while (cl_catalog_rows_next(l->copy->catalog, &id, &placement))
		if (!but || !cl_catalog_rows_of(but, id, &placement))
			add_id(l, id);
}

static void
add_linked(struct listing *l, const struct cl_catalog *c, enum cl_link link,
    uint32_t key)
{
	const struct cl_object *o;

	for (size_t at = 0; (o = cl_linked(c, link, key, &at));)
		add_object(l, o);
}

static void
add_placement(struct listing *l, const struct cl_catalog *c, uint32_t placement)
{
	const struct cl_object *o;

	add_linked(l, c, CL_LINK_PLACED_TABLES, placement);
	if (placement != CL_PLACEMENT_DEFAULT)
		return;
	add_id(l, CL_TABLE_OUTCOMES);
	for (size_t at = 0; (o = cl_each(c, CL_SEQUENCE, &at));)
		add_id(l, o->id);
}

/* Returns a version of `c` after which the id's object has changed, or 0. */
static uint64_t
before_change(const struct cl_catalog *c, uint32_t id)
{
	for (size_t i = 0; i < KINDS; i++) {
		const struct cl_object *o = cl_catalog_next_change(
		    c, kinds_with_rows[i], 0, &(size_t){id});

		if (o && o->id == id)
			return o->version - 1;
	}
	return 0;
}

/* The leaders answer only for the tables of the worker's catalog `now`. Those
 * that it lacks, because they were dropped after the interval, are found among
 * its changes after copy->compared. This keeps that true for the next plan. */
static void
advance_comparison(struct listing *l, const struct cl_catalog *now)
{
	struct gw_copy *c = l->copy;
	uint32_t placement;
	void *v;

	c->compared = cl_catalog_version(now);
	for (size_t at = 0; map_next(l->tables, &at, NULL, &v);) {
		uint32_t id = ((const struct gw_raw_table *)v)->id;

		if (cl_catalog_rows_of(c->catalog, id, &placement) &&
		    !cl_catalog_rows_of(now, id, &placement) &&
		    before_change(now, id) < c->compared)
			c->compared = before_change(now, id);
	}
}

/* Adds the tables that gw_changed does not rule out. */
static void
add_changed(struct listing *l, const struct gw_changed *found)
{
	const struct cl_catalog *now = found->catalog;
	const struct cl_omissions *lagging = l->copy->lagging;
	uint64_t from = l->copy->compared;
	const struct cl_object *o;

	for (uint32_t i = 0; i < found->n_tables; i++)
		add_id(l, found->tables[i]);
	for (uint32_t i = 0; i < found->n_placements; i++)
		add_placement(l, now, found->placements[i]);
	add_linked(l, now, CL_LINK_MOVING_TABLES, 0);
	for (uint32_t i = 0; lagging && i < lagging->n; i++)
		if (lagging->items[i].until == CL_OMISSION_OPEN)
			add_id(l, lagging->items[i].id);
	if (!from || from < cl_catalog_floor(now) || from > found->asked) {
		add_all(l, now);
		from = found->asked;
	}
	for (size_t i = 0; i < KINDS; i++)
		for (size_t at = 0; (o = cl_catalog_next_change(
					 now, kinds_with_rows[i], from, &at));)
			add_object(l, o);
	advance_comparison(l, now);
}

static void
finish_list(struct listing *l)
{
	struct gw_copy *c = l->copy;
	void *t;

	c->n_tables = 0;
	c->tables = NEW_N(l->arena, struct gw_raw_table, map_count(l->tables));
	for (size_t at = 0; map_next(l->tables, &at, NULL, &t);)
		c->tables[c->n_tables++] = *(struct gw_raw_table *)t;
	qsort(c->tables, c->n_tables, sizeof *c->tables, order_u32);
}

/* ---- the plan ---- */

static struct err *
check_level(struct arena *a, const struct cl_catalog *c)
{
	if (cl_has_level(c, CL_FEATURE_SNAPSHOTS))
		return NULL;
	return err_detail(ERR(a, ERRCODE_SNAPSHOT_TOO_OLD, "snapshot too old"),
	    "The cluster's feature level was below %u.",
	    CL_RELEASED_LEVEL(CL_FEATURE_SNAPSHOTS));
}

/* Applies the versions in the order of their stamps, and lists the tables that
 * they change. States below `exact_from` are unknown, and are skipped. */
static struct err *
replay(struct gw_job *j, struct arena *a, const struct gw_catalog_versions *v,
    struct listing *l)
{
	struct gw_copy *c = l->copy;
	struct arena *holder = NULL;

	for (uint32_t first = 0, end; first < v->n; first = end) {
		cl_stamp stamp = v->items[first]->stamp;

		if (stamp < c->exact_from)
			stamp = c->exact_from;
		/* A table that is dropped here keeps its last placement. */
		for (end = first; end < v->n && v->items[end]->stamp <= stamp;)
			add_object(l, v->items[end++]);
		c->catalog = cl_catalog_apply(
		    c->catalog, stamp, v->items + first, end - first);
		arena_free(holder);
		holder = arena_new(a, "catalog");
		cl_catalog_keep(c->catalog, holder);
		TRY(check_level(a, c->catalog));
		for (uint32_t i = first; i < end; i++)
			add_object(l, v->items[i]);
		TRY(gw_stmt_breathe(j->stmt, a));
	}
	return NULL;
}

/* Brings c->catalog to c->until. */
static struct err *
read_catalog(struct gw_job *j, struct arena *scratch, struct listing *l)
{
	struct gw_copy *c = l->copy;
	struct gw_catalog_versions v;

	if (!c->since) {
		TRY(gw_copy_catalog(j, l->arena, c));
		return check_level(l->arena, c->catalog);
	}
	TRY(gw_copy_catalog_versions(j, l->arena, c, scratch, &v));
	TRY(replay(j, l->arena, &v, l));
	c->catalog = gw_copy_share_catalog(j, c->catalog);
	cl_catalog_keep(c->catalog, l->arena);
	return NULL;
}

static struct err *
plan(
    struct gw_job *j, struct arena *a, struct arena *scratch, struct gw_copy *c)
{
	struct listing l = {c, a, scratch, map_new(scratch)};
	const struct gw_changed *found = NULL;

	TRY(read_catalog(j, scratch, &l));
	add_id(&l, CL_TABLE_OBJECTS);
	add_id(&l, CL_TABLE_NAMES);
	if (c->since)
		found = gw_changed_find(j, scratch, c->since, c->until);
	if (found) {
		add_changed(&l, found);
	} else {
		add_all(&l, NULL);
		c->compared = 0;
	}
	finish_list(&l);
	if (c->since && mutate("archive_skips_dropped"))
		c->tables = gw_raw_tables(a, c->catalog, &c->n_tables);
	if (!c->since && mutate("backup_current_catalog"))
		c->tables = gw_raw_tables(
		    a, gw_catalog_now(j->worker->catalog), &c->n_tables);
	return NULL;
}

struct err *
gw_copy_plan(struct gw_job *j, struct arena *a, struct cl_catalog *before,
    struct gw_copy *c)
{
	struct arena *scratch = arena_new(a, "catalog versions");
	struct err *e;

	ASSERT(!before == !c->since);
	c->before = before;
	c->catalog = before ? cl_catalog_ref(before) : cl_catalog_new();
	cl_catalog_keep(c->catalog, a);
	e = plan(j, a, scratch, c);
	arena_free(scratch);
	return e;
}
