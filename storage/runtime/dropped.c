#include "storage/runtime/dropped.h"

#include <stdlib.h>

#include "base/mutate.h"

/* Further drops are not recorded, so their rows are purged at once. */
#define RECORDS_MAX 65536u
/* Of a table that was created and dropped between two versions. */
#define ANY_PLACEMENT CL_PLACEMENT_NOWHERE

struct record {
	uint32_t table;
	uint32_t placement;
	cl_stamp seen; /* not below the stamp of the drop */
	bool spoiled;  /* some of its rows may be missing here */
};

struct st_dropped {
	struct record *records; /* by table */
	uint32_t n, cap;
};

/* The index of the first record whose table is not below that one. */
static uint32_t
position(const struct st_dropped *d, uint32_t table)
{
	uint32_t lo = 0, hi = d->n;

	while (lo < hi) {
		uint32_t mid = lo + (hi - lo) / 2;

		if (d->records[mid].table < table)
			lo = mid + 1;
		else
			hi = mid;
	}
	return lo;
}

static const struct record *
find(const struct st_node *n, uint32_t table)
{
	const struct st_dropped *d = n->dropped;
	uint32_t at = d ? position(d, table) : 0;

	return d && at < d->n && d->records[at].table == table ? &d->records[at]
							       : NULL;
}

/* Returns false if there is no room. */
static bool
add(struct st_node *n, struct record r)
{
	struct st_dropped *d = n->dropped;
	uint32_t at;

	if (!d)
		d = n->dropped = NEW(n->arena, struct st_dropped);
	if (d->n == RECORDS_MAX)
		return false;
	r.seen = st_now(n) + CL_STAMP_OF_MS(CL_MAX_CLOCK_SKEW_MS);
	at = position(d, r.table);
	d->records = arena_more(n->arena, d->records, d->n, &d->cap, sizeof r);
	memmove(d->records + at + 1, d->records + at, (d->n++ - at) * sizeof r);
	d->records[at] = r;
	return true;
}

/* Versions share the objects that they have in common, so one pass over both
 * finds those that have changed. */
static void
note_kind(struct st_node *n, const struct cl_catalog *before,
    const struct cl_catalog *after, enum cl_kind kind)
{
	size_t at_before = 0, at_after = 0;
	const struct cl_object *was, *is = cl_each(after, kind, &at_after);

	while ((was = cl_each(before, kind, &at_before))) {
		struct record r = {.table = was->id};
		const struct cl_table *t;
		uint32_t placement;

		while (is && is->id < was->id)
			is = cl_each(after, kind, &at_after);
		if (is == was ||
		    !cl_catalog_rows_of(before, was->id, &r.placement) ||
		    cl_catalog_rows_of(after, was->id, &placement))
			continue;
		/* Its last rows may be in either placement. */
		t = cl_catalog_table(before, was->id);
		r.spoiled = t && t->goes_to;
		(void)add(n, r);
	}
}

static uint32_t
next_id(const struct cl_catalog *c)
{
	const struct cl_object *counter = cl_find(c, CL_COUNTER, 0);

	return counter ? counter->u.counter.next_id : 0;
}

void
st_dropped_note(struct st_node *n, const struct cl_catalog *before,
    const struct cl_catalog *after)
{
	uint32_t end = next_id(after);

	/* An earlier process may have seen the drop, and begun to purge. */
	if (n->witness || !next_id(before) || !n->catalog.followed)
		return;
	note_kind(n, before, after, CL_TABLE);
	note_kind(n, before, after, CL_INDEX);
	note_kind(n, before, after, CL_SEQUENCE);
	/* A node applies the rows of a table that it has never heard of. */
	for (uint32_t id = next_id(before); id < end; id++)
		if (!cl_relation_by_id(after, id) &&
		    !add(n, (struct record){id, ANY_PLACEMENT, 0, false}))
			break;
}

static bool
may_be_in(const struct record *r, uint32_t placement)
{
	return r->placement == placement ||
	       (r->placement == ANY_PLACEMENT &&
		   placement != CL_PLACEMENT_CATALOG);
}

void
st_dropped_spoil(struct st_node *n, uint32_t placement)
{
	struct st_dropped *d = n->dropped;

	for (uint32_t i = 0; d && i < d->n; i++)
		d->records[i].spoiled |= may_be_in(&d->records[i], placement) &&
					 !mutate("dropped_read_after_resync");
}

bool
st_dropped_release(struct st_node *n, cl_stamp upto)
{
	struct st_dropped *d = n->dropped;
	uint32_t had = d ? d->n : 0, kept = 0;

	for (uint32_t i = 0; i < had; i++)
		if (d->records[i].seen > upto)
			d->records[kept++] = d->records[i];
	if (d)
		d->n = kept;
	return kept < had;
}

bool
st_dropped_is_kept(const struct st_node *n, uint32_t table)
{
	return find(n, table) != NULL;
}

bool
st_dropped_is_complete(
    const struct st_node *n, uint32_t table, uint32_t placement)
{
	const struct record *r = find(n, table);

	return (r && !r->spoiled && may_be_in(r, placement)) ||
	       (!r && mutate("dropped_read_after_purge"));
}

bool
st_dropped_keeps_placement(const struct st_node *n, uint32_t placement)
{
	const struct st_dropped *d = n->dropped;

	for (uint32_t i = 0; d && i < d->n; i++)
		if (d->records[i].placement == placement)
			return true;
	return false;
}

struct st_kept
st_dropped_kept(const struct st_node *n, struct arena *a)
{
	const struct st_dropped *d = n->dropped;
	uint32_t count = d ? d->n : 0;
	uint32_t *ids = NEW_N(a, uint32_t, count + 1);

	for (uint32_t i = 0; i < count; i++)
		ids[i] = d->records[i].table;
	return (struct st_kept){ids, count};
}

static int
compare_ids(const void *x, const void *y)
{
	uint32_t a = *(const uint32_t *)x, b = *(const uint32_t *)y;

	return (a > b) - (a < b);
}

bool
st_kept_has(struct st_kept kept, uint32_t table)
{
	return kept.n &&
	       bsearch(&table, kept.ids, kept.n, sizeof table, compare_ids);
}
