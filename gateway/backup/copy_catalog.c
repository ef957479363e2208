#include "gateway/backup/copy_catalog.h"

#include <stdlib.h>

#include "base/map.h"
#include "cluster/catalog_build.h"
#include "cluster/catalog_rebase.h"
#include "gateway/worker/worker.h"

/* Memory for the versions of one interval. */
#define VERSIONS_BYTES_MAX (256u << 20)
/* Sharing decodes each object that differs again, without a pause. */
#define DIFFERENCES_MAX    1024u
#define OBJECTS_PER_BREATH 256u

static struct err *
decode(struct arena *a, const struct cl_row *row, struct cl_object *o)
{
	TRY(cl_object_row_read(a, row->key, arena_str(a, row->value), o));
	o->version = o->stamp;
	return NULL;
}

static struct err *
read_rows(struct gw_job *j, struct arena *a, struct gw_copy *c, gw_copy_fn *fn,
    void *arg)
{
	c->tables = NEW(a, struct gw_raw_table);
	*c->tables =
	    (struct gw_raw_table){CL_TABLE_OBJECTS, CL_PLACEMENT_CATALOG};
	c->n_tables = 1;
	c->names = map_new(a);
	return gw_copy_rows(j, a, c, fn, arg);
}

/* ---- the catalog as of a time ---- */

/* The result begins as the worker's catalog, and is corrected page by page. */
struct correction {
	struct cl_catalog *catalog;
	struct arena *scratch;
	struct map *stored[CL_KIND_MAX + 1]; /* the ids with rows, by kind */
};

/* The maps have a bit for each id, in words of 64. */
static uint64_t *
word_of(const struct correction *x, const struct cl_object *o, struct arena *a)
{
	uint32_t first = o->id / 64;
	uint64_t *word = map_get(x->stored[o->kind], MAP_KEY(&first));

	if (!word && a)
		map_put(x->stored[o->kind], MAP_KEY(&first),
		    word = NEW(a, uint64_t));
	return word;
}

static struct err *
correct_page(void *arg, struct arena *a, const struct gw_raw_page *page)
{
	struct correction *x = arg;
	struct arena *decoded = arena_new(x->scratch, "catalog page");
	const struct cl_object **other =
	    NEW_N(decoded, const struct cl_object *, page->n_rows + 1);
	uint32_t n = 0;

	for (uint32_t i = 0; i < page->n_rows; i++) {
		struct cl_object *o = NEW(decoded, struct cl_object);
		struct err *e = decode(decoded, &page->rows[i], o);

		if (e)
			return err_copy(a, e);
		if (o->deleted)
			continue;
		ASSERT((unsigned)o->kind <= CL_KIND_MAX);
		*word_of(x, o, x->scratch) |= 1ull << o->id % 64;
		if (!cl_catalog_has_same(x->catalog, o))
			other[n++] = o;
	}
	cl_catalog_add(x->catalog, other, n);
	arena_free(decoded);
	return NULL;
}

static struct err *
remove_unstored(struct gw_job *j, struct arena *a, struct correction *x)
{
	const struct cl_object *o;
	uint32_t n = 0;

	for (enum cl_kind kind = CL_COUNTER; kind <= CL_KIND_MAX; kind++)
		for (size_t at = 0; (o = cl_each(x->catalog, kind, &at));) {
			const uint64_t *word = word_of(x, o, NULL);

			if (!word || !(*word >> o->id % 64 & 1)) {
				o = &(struct cl_object){
				    .kind = kind, .id = o->id, .deleted = true};
				cl_catalog_add(x->catalog, &o, 1);
			}
			if (++n % OBJECTS_PER_BREATH == 0)
				TRY(gw_stmt_breathe(j->stmt, a));
		}
	return NULL;
}

struct err *
gw_copy_catalog(struct gw_job *j, struct arena *a, struct gw_copy *c)
{
	const struct cl_catalog *now = gw_catalog_now(j->worker->catalog);
	struct correction x = {
	    cl_catalog_derive(
		c->until < cl_catalog_version(now) ? NULL : now, c->until),
	    .scratch = arena_new(a, "stored ids")};
	struct err *e;

	ASSERT(!c->since);
	cl_catalog_keep(x.catalog, a);
	for (enum cl_kind kind = 0; kind <= CL_KIND_MAX; kind++)
		x.stored[kind] = map_new(x.scratch);
	e = read_rows(j, a, c, correct_page, &x);
	if (!e)
		e = remove_unstored(j, a, &x);
	arena_free(x.scratch);
	if (!e)
		c->catalog = x.catalog;
	return e;
}

struct cl_catalog *
gw_copy_share_catalog(const struct gw_job *j, struct cl_catalog *c)
{
	return cl_catalog_rebase(
	    c, gw_catalog_now(j->worker->catalog), DIFFERENCES_MAX);
}

/* ---- the versions of an interval ---- */

struct versions {
	struct arena *arena;
	const struct cl_object **items;
	uint32_t n, cap;
};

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
	if (arena_bytes(v->arena) > VERSIONS_BYTES_MAX)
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

struct err *
gw_copy_catalog_versions(struct gw_job *j, struct arena *a, struct gw_copy *c,
    struct arena *memory, struct gw_catalog_versions *out)
{
	struct versions v = {.arena = memory};

	TRY(read_rows(j, a, c, collect, &v));
	if (v.n)
		qsort(v.items, v.n, sizeof(const struct cl_object *), by_stamp);
	*out = (struct gw_catalog_versions){v.items, v.n};
	return NULL;
}
