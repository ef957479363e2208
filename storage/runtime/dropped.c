#include "storage/runtime/dropped.h"

#include <stdlib.h>

#include "base/mutate.h"
#include "storage/rows/slice.h"

/* Further drops are not recorded, so their rows are purged at once. */
#define RECORDS_MAX 65536u
/* Of a table that was created and dropped between two versions. */
#define ANY_PLACEMENT CL_PLACEMENT_NOWHERE

struct record {
	uint32_t table;
	uint32_t placement;
	cl_stamp seen;   /* not below the stamp of the drop */
	uint64_t number; /* of drops that were noted up to this one */
	bool moving;     /* its last rows may be in another placement */
};

/* Slots in which the rows of the first `upto` drops may be incomplete. */
struct spoiled {
	uint32_t placement;
	struct cl_span span;
	uint64_t upto;
};

struct st_dropped {
	struct record *records; /* by table */
	uint32_t n, cap;
	uint64_t drops;
	/* At most one for each range that a group has had. */
	struct spoiled *spoiled;
	uint32_t n_spoiled, cap_spoiled;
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
	r.number = ++d->drops;
	at = position(d, r.table);
	d->records = arena_more(n->arena, d->records, d->n, &d->cap, sizeof r);
	memmove(d->records + at + 1, d->records + at, (d->n++ - at) * sizeof r);
	d->records[at] = r;
	return true;
}

static void
note_if_dropped(struct st_node *n, const struct cl_catalog *before,
    const struct cl_catalog *after, uint32_t id)
{
	const struct cl_table *t = cl_catalog_table(before, id);
	struct record r = {.table = id, .moving = t && t->goes_to};
	uint32_t placement;

	if (cl_catalog_rows_of(before, id, &r.placement) &&
	    !cl_catalog_rows_of(after, id, &placement))
		(void)add(n, r);
}

/* A snapshot that was fetched whole does not know what was deleted. */
static void
note_kind(struct st_node *n, const struct cl_catalog *before,
    const struct cl_catalog *after, enum cl_kind kind)
{
	uint64_t since = cl_catalog_version(before);
	const struct cl_object *o;
	size_t at = 0;

	while ((o = since < cl_catalog_floor(after)
			? cl_each(before, kind, &at)
			: cl_catalog_next_change(after, kind, since, &at)))
		note_if_dropped(n, before, after, o->id);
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
		    !add(n, (struct record){
				.table = id, .placement = ANY_PLACEMENT}))
			break;
}

void
st_dropped_spoil(struct st_node *n, struct st_gid gid)
{
	struct st_dropped *d = n->dropped;
	struct cl_span span;
	uint32_t i = 0;

	if (!d || !d->n || gid.placement == CL_PLACEMENT_CATALOG ||
	    mutate("dropped_read_after_resync"))
		return;
	span = st_slice_span(n->catalog.snap, gid);
	if (span.first > span.last) /* the catalog lacks the group */
		span = (struct cl_span){0, UINT16_MAX};
	while (i < d->n_spoiled && (d->spoiled[i].placement != gid.placement ||
				       d->spoiled[i].span.first != span.first ||
				       d->spoiled[i].span.last != span.last))
		i++;
	if (i == d->n_spoiled)
		d->spoiled = arena_more(n->arena, d->spoiled, d->n_spoiled++,
		    &d->cap_spoiled, sizeof *d->spoiled);
	d->spoiled[i] = (struct spoiled){gid.placement, span, d->drops};
}

/* Forgets the ranges that concern no record any more. */
static void
release_spoiled(struct st_dropped *d)
{
	uint64_t oldest = UINT64_MAX;
	uint32_t kept = 0;

	for (uint32_t i = 0; i < d->n; i++)
		if (d->records[i].number < oldest)
			oldest = d->records[i].number;
	for (uint32_t i = 0; i < d->n_spoiled; i++)
		if (d->spoiled[i].upto >= oldest)
			d->spoiled[kept++] = d->spoiled[i];
	d->n_spoiled = kept;
}

bool
st_dropped_release(struct st_node *n, cl_stamp upto)
{
	struct st_dropped *d = n->dropped;
	uint32_t had = d ? d->n : 0, kept = 0;

	for (uint32_t i = 0; i < had; i++)
		if (d->records[i].seen > upto)
			d->records[kept++] = d->records[i];
	if (kept == had)
		return false;
	d->n = kept;
	release_spoiled(d);
	return true;
}

bool
st_dropped_is_kept(const struct st_node *n, uint32_t table)
{
	return find(n, table) != NULL;
}

static bool
spoils(const struct spoiled *x, const struct record *r, struct cl_span span)
{
	return x->upto >= r->number && (r->placement == ANY_PLACEMENT ||
					   (x->placement == r->placement &&
					       x->span.first <= span.last &&
					       span.first <= x->span.last));
}

bool
st_dropped_is_complete(const struct st_node *n, uint32_t table,
    uint32_t placement, struct cl_span span)
{
	const struct record *r = find(n, table);

	if (!r)
		return mutate("dropped_read_after_purge");
	if (r->moving || placement == CL_PLACEMENT_CATALOG ||
	    (r->placement != placement && r->placement != ANY_PLACEMENT))
		return false;
	for (uint32_t i = 0; i < n->dropped->n_spoiled; i++)
		if (spoils(&n->dropped->spoiled[i], r, span))
			return false;
	return true;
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
