#include "gateway/standby/spool.h"

#include <stdlib.h>

#include "base/fiber.h"
#include "cluster/backup/backup.h"
#include "cluster/journal.h"
#include "cluster/row.h"
#include "gateway/kv/source_versions.h"

#define MEMORY_BYTES (64u << 20)
/* Fewer versions are sorted on the loop. */
#define OFFLOADED_MIN 2048u

struct gw_spool *
gw_spool_new(const struct gw_worker *w, struct arena *a)
{
	struct gw_spool *s = NEW(a, struct gw_spool);

	s->arena = arena_new(NULL, "archived versions");
	s->spill = (struct spill){w->conf->spill.dir, MEMORY_BYTES, SIZE_MAX};
	arena_spill(s->arena, &s->spill);
	arena_cleanup(a, arena_free_ev, s->arena);
	return s;
}

void
gw_spool_add(void *spool, struct str key, struct str value)
{
	struct gw_spool *s = spool;
	struct cl_row_head head;
	char *bytes;

	ASSERT(cl_row_head(value, &head));
	if (head.flags & CL_ROW_TOMBSTONE)
		value.len = 0;
	bytes = arena_alloc_raw(s->arena, key.len + value.len);
	memcpy(bytes, key.p, key.len);
	memcpy(bytes + key.len, value.p, value.len);
	s->items =
	    arena_more(s->arena, s->items, s->n, &s->cap, sizeof *s->items);
	s->items[s->n++] = (struct gw_version){
	    head.stamp, bytes, (uint32_t)key.len, (uint32_t)value.len};
}

struct err *
gw_spool_add_page(void *spool, struct arena *a, const struct gw_raw_page *page)
{
	(void)a;
	for (uint32_t i = 0; i < page->n_rows; i++)
		gw_spool_add(spool, page->rows[i].key, page->rows[i].value);
	return NULL;
}

bool
gw_is_local_row(struct str position_key, struct str key)
{
	struct str pk = str_skip(key, CL_KEY_PREFIX);

	return cl_key_table(key) == CL_TABLE_OUTCOMES &&
	       (str_eq(pk, position_key) ||
		   str_has_prefix(pk, CL_JOURNAL_FROM));
}

/* ---- sorting ---- */

static int
by_stamp(const void *left, const void *right)
{
	const struct gw_version *x = left, *y = right;

	if (x->stamp != y->stamp)
		return x->stamp < y->stamp ? -1 : 1;
	return cl_key_is_catalog(gw_version_key(y)) -
	       cl_key_is_catalog(gw_version_key(x));
}

static int
by_key(const void *left, const void *right)
{
	const struct gw_version *x = left, *y = right;
	int order = cl_key_cmp(gw_version_key(x), gw_version_key(y));

	return order ? order : (x->stamp < y->stamp) - (x->stamp > y->stamp);
}

struct sorting {
	struct gw_version *items;
	size_t n;
	int (*order)(const void *left, const void *right);
	bool keeps_newest;
};

static void
sort_job(void *arg)
{
	struct sorting *s = arg;
	size_t kept = 1;

	qsort(s->items, s->n, sizeof *s->items, s->order);
	if (!s->keeps_newest)
		return;
	for (size_t i = 1; i < s->n; i++)
		if (!str_eq(gw_version_key(&s->items[i]),
			gw_version_key(&s->items[kept - 1])))
			s->items[kept++] = s->items[i];
	s->n = kept;
}

static size_t
sort(struct world *w, struct sorting s)
{
	if (s.n >= OFFLOADED_MIN)
		fiber_compute(w, sort_job, &s);
	else if (s.n)
		sort_job(&s);
	return s.n;
}

void
gw_versions_sort_by_stamp(struct world *w, struct gw_version *v, size_t n)
{
	(void)sort(w, (struct sorting){v, n, by_stamp, false});
}

void
gw_versions_sort_by_key(struct world *w, struct gw_version *v, size_t n)
{
	(void)sort(w, (struct sorting){v, n, by_key, false});
}

size_t
gw_versions_keep_newest(struct world *w, struct gw_version *v, size_t n)
{
	return sort(w, (struct sorting){v, n, by_key, true});
}
