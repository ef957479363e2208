/* The tables to copy follow from the catalog's own rows and versions. The
 * worker's catalog is of another time: it may lack a table that has just been
 * dropped or truncated. */
#include "gateway/backup/copy.h"

#include <stdlib.h>

#include "base/map.h"
#include "base/mutate.h"
#include "cluster/row.h"
#include "gateway/worker/worker.h"

/* Memory for the versions of one interval. */
#define VERSIONS_BYTES_MAX (256u << 20)

struct versions {
	struct arena *arena;
	bool bounded;
	const struct cl_object **items;
	uint32_t n, cap;
};

static struct err *
decode(struct arena *a, const struct cl_row *row, struct cl_object *o)
{
	struct cl_row_head head;

	if (!cl_row_head(row->value, &head) ||
	    !cl_object_key_read(row->key, &o->kind, &o->id))
		return ERR(a, ERRCODE_DATA_CORRUPTED,
		    "a row of the catalog is malformed");
	if (head.flags & CL_ROW_TOMBSTONE)
		o->deleted = true;
	else
		TRY(cl_object_row_read(
		    a, row->key, arena_str(a, row->value), o));
	o->stamp = o->version = head.stamp;
	return NULL;
}

static struct err *
collect(void *arg, struct arena *a, const struct gw_raw_page *page)
{
	struct versions *v = arg;

	for (uint32_t i = 0; i < page->n_rows; i++) {
		struct cl_object *o = NEW(v->arena, struct cl_object);
		struct err *e = decode(v->arena, &page->rows[i], o);

		if (e)
			return err_copy(a, e);
		v->items = arena_more(v->arena, v->items, v->n, &v->cap,
		    sizeof(const struct cl_object *));
		v->items[v->n++] = o;
	}
	if (v->bounded && arena_bytes(v->arena) > VERSIONS_BYTES_MAX)
		return ERR(a, GW_COPY_TOO_MANY,
		    "the catalog has too many changes for one archive segment");
	return NULL;
}

static int
by_stamp(const void *x, const void *y)
{
	const struct cl_object *a = *(const struct cl_object *const *)x;
	const struct cl_object *b = *(const struct cl_object *const *)y;

	return a->stamp < b->stamp ? -1 : a->stamp > b->stamp;
}

/* Index entries get the name of their table. */
static void
add_name(struct arena *a, struct gw_copy *c, uint32_t id)
{
	const struct cl_table *t = cl_catalog_table(c->catalog, id);

	if (t && t->index)
		t = cl_catalog_table(c->catalog, t->index->table);
	if (t)
		map_put(c->names, MAP_KEY(&id), arena_cstr(a, t->name));
}

/* A table that is listed already gets its later placement. */
static void
add_tables(struct map *tables, struct arena *a, struct gw_copy *c)
{
	struct arena *scratch = arena_new(a, "tables");
	uint32_t n;
	const struct gw_raw_table *now = gw_raw_tables(scratch, c->catalog, &n);

	for (uint32_t i = 0; i < n; i++) {
		struct gw_raw_table *t = map_get(tables, MAP_KEY(&now[i].id));

		if (!t) {
			t = NEW(a, struct gw_raw_table);
			map_put(tables, MAP_KEY(&now[i].id), t);
			add_name(a, c, now[i].id);
		}
		*t = now[i];
	}
	arena_free(scratch);
}

/* Applies the versions in the order of their stamps, and lists the tables of
 * each state. States below `exact_from` are unknown, and are skipped. */
static struct err *
replay(struct gw_job *j, struct arena *a, const struct versions *v,
    struct gw_copy *c, struct map *tables)
{
	cl_stamp exact_from = c->since ? c->exact_from : c->until;
	struct arena *holder = NULL;

	for (uint32_t first = 0, end; first < v->n; first = end) {
		cl_stamp stamp = v->items[first]->stamp;
		const struct cl_cluster *cluster;

		if (stamp < exact_from)
			stamp = exact_from;
		for (end = first; end < v->n && v->items[end]->stamp <= stamp;)
			end++;
		c->catalog = cl_catalog_apply(
		    c->catalog, stamp, v->items + first, end - first);
		arena_free(holder);
		holder = arena_new(a, "catalog");
		cl_catalog_keep(c->catalog, holder);
		cluster = cl_catalog_cluster(c->catalog);
		if (!cluster || cluster->level < CL_FEATURE_SNAPSHOTS)
			return err_detail(ERR(a, ERRCODE_SNAPSHOT_TOO_OLD,
					      "snapshot too old"),
			    "The cluster's feature level was below %u.",
			    CL_RELEASED_LEVEL(CL_FEATURE_SNAPSHOTS));
		add_tables(tables, a, c);
		TRY(gw_stmt_breathe(j->stmt, a));
	}
	return NULL;
}

static struct err *
read_versions(
    struct gw_job *j, struct arena *a, struct versions *v, struct gw_copy *c)
{
	c->tables = NEW(a, struct gw_raw_table);
	*c->tables =
	    (struct gw_raw_table){CL_TABLE_OBJECTS, CL_PLACEMENT_CATALOG};
	c->n_tables = 1;
	c->names = map_new(a);
	TRY(gw_copy_rows(j, a, c, collect, v));
	if (v->n)
		qsort(
		    v->items, v->n, sizeof(const struct cl_object *), by_stamp);
	return NULL;
}

struct err *
gw_copy_catalog(struct gw_job *j, struct arena *a, struct gw_copy *c,
    struct gw_catalog_versions *out)
{
	struct versions v = {.arena = a, .bounded = c->since != 0};
	struct err *e = read_versions(j, a, &v, c);

	*out = (struct gw_catalog_versions){v.items, v.n};
	return e;
}

static struct err *
plan(struct gw_job *j, struct arena *a, struct versions *v, struct gw_copy *c)
{
	struct map *tables = map_new(v->arena);
	struct str key;
	size_t at = 0;
	void *t;

	TRY(read_versions(j, a, v, c));
	add_tables(tables, a, c);
	TRY(replay(j, a, v, c, tables));
	c->n_tables = 0;
	c->tables = NEW_N(a, struct gw_raw_table, map_count(tables));
	while (map_next(tables, &at, &key, &t))
		c->tables[c->n_tables++] = *(struct gw_raw_table *)t;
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
	struct versions v = {.arena = arena_new(a, "catalog versions"),
	    .bounded = c->since != 0};
	struct err *e;

	ASSERT(!before == !c->since);
	c->before = before;
	c->catalog = before ? cl_catalog_ref(before) : cl_catalog_new();
	cl_catalog_keep(c->catalog, a);
	e = plan(j, a, &v, c);
	arena_free(v.arena);
	return e;
}
