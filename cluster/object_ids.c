#include "cluster/object_ids.h"

#include "base/mutate.h"
#include "base/order.h"

#define RANGE_BYTES 8u

/* ---- lists of ranges ---- */

static struct cl_id_range
range_at(struct str ranges, size_t i)
{
	struct cur c = cur_of(str_skip(ranges, i * RANGE_BYTES));
	struct cl_id_range r = {.first = cur_be32(&c)};

	r.end = cur_be32(&c);
	return r;
}

void
cl_id_ranges_put(struct buf *ranges, struct cl_id_range r)
{
	buf_be32(ranges, r.first);
	buf_be32(ranges, r.end);
}

bool
cl_id_ranges_next(struct str ranges, uint32_t id, struct cl_id_range *out)
{
	size_t n = ranges.len / RANGE_BYTES, at;

	BISECT(at, n, range_at(ranges, at).end <= id);
	if (at == n)
		return false;
	*out = range_at(ranges, at);
	if (out->first < id)
		out->first = id;
	return true;
}

bool
cl_id_ranges_have(struct str ranges, uint32_t id)
{
	struct cl_id_range r;

	return cl_id_ranges_next(ranges, id, &r) && r.first == id;
}

static bool
ranges_are_valid(struct str ranges)
{
	size_t n = ranges.len / RANGE_BYTES;
	uint32_t lowest = CL_ID_FIRST;

	if (ranges.len % RANGE_BYTES || n > CL_LAP_RANGES_MAX)
		return false;
	for (size_t i = 0; i < n; i++) {
		struct cl_id_range r = range_at(ranges, i);

		if (r.first < lowest || r.end <= r.first || r.end > CL_ID_TEMP)
			return false;
		lowest = r.end + 1;
	}
	return true;
}

bool
cl_id_reuse_is_valid(const struct cl_id_reuse *r)
{
	return r->state <= CL_LAP_CLEARED &&
	       (r->lap || r->state == CL_LAP_READY) &&
	       ranges_are_valid(r->newest.ranges) &&
	       ranges_are_valid(r->previous.ranges);
}

/* ---- laps ---- */

const struct cl_id_reuse *
cl_id_reuse_of(const struct cl_catalog *c)
{
	static const struct cl_id_reuse none;
	const struct cl_cluster *cluster = cl_catalog_cluster(c);

	return cluster ? &cluster->reuse : &none;
}

static const struct cl_counter *
counter_of(const struct cl_catalog *c)
{
	static const struct cl_counter none;
	const struct cl_object *o = cl_find(c, CL_COUNTER, 0);

	return o ? &o->u.counter : &none;
}

/* Lap 0 and the laps that the catalog no longer stores have an empty list. */
static struct cl_id_list
list_of(const struct cl_id_reuse *r, uint32_t lap)
{
	if (lap && lap == r->lap)
		return r->newest;
	return lap && lap + 1 == r->lap ? r->previous : (struct cl_id_list){0};
}

static bool
has_reached(const struct cl_id_reuse *r, uint32_t lap, enum cl_lap_state state)
{
	if (lap != r->lap)
		return lap < r->lap;
	return r->state == CL_LAP_READY ||
	       (state != CL_LAP_READY && r->state >= state);
}

/* Finds the lowest ids of the counter's lap that it has not passed, from `id`
 * on. */
static bool
next_in_lap(const struct cl_counter *k, const struct cl_id_reuse *r,
    uint32_t id, struct cl_id_range *out)
{
	if (k->lap)
		return cl_id_ranges_next(list_of(r, k->lap).ranges,
		    id > k->lap_next ? id : k->lap_next, out);
	*out =
	    (struct cl_id_range){id > k->next_id ? id : k->next_id, CL_ID_TEMP};
	return out->first < out->end;
}

static void
pass(struct cl_counter *k, uint32_t end)
{
	*(k->lap ? &k->lap_next : &k->next_id) = end;
}

/* Moves the counter to the next lap if that has reached the state. The rest of
 * its former lap then counts as assigned. */
static bool
next_lap(
    struct cl_counter *k, const struct cl_id_reuse *r, enum cl_lap_state state)
{
	if (!has_reached(r, k->lap + 1, state))
		return false;
	k->lap++;
	k->lap_next = 0;
	if (k->next_id < CL_ID_TEMP)
		k->next_id = CL_ID_TEMP;
	return true;
}

/* ---- assigning ---- */

uint32_t
cl_ids_take(struct cl_counter *k, const struct cl_id_reuse *r, uint32_t n)
{
	struct cl_counter at = *k;
	struct cl_id_range free;

	do
		for (uint32_t id = 0; next_in_lap(&at, r, id, &free);
		     id = free.end) {
			if (free.end - free.first < n)
				continue;
			pass(&at, free.first + n);
			*k = at;
			return free.first;
		}
	while (next_lap(&at, r, CL_LAP_READY));
	return 0;
}

uint32_t
cl_ids_skip(struct cl_counter *k, const struct cl_id_reuse *r, uint32_t n)
{
	struct cl_id_range free;
	uint32_t skipped = 0;

	if (n && !next_in_lap(k, r, 0, &free))
		(void)next_lap(k, r, CL_LAP_READY);
	while (skipped < n && next_in_lap(k, r, 0, &free)) {
		uint32_t step = free.end - free.first;

		if (step > n - skipped)
			step = n - skipped;
		pass(k, free.first + step);
		skipped += step;
	}
	return skipped;
}

uint32_t
cl_ids_left(const struct cl_catalog *c)
{
	const struct cl_id_reuse *r = cl_id_reuse_of(c);
	struct cl_counter k = *counter_of(c);
	uint32_t left = 0, more;

	while ((more = cl_ids_skip(&k, r, UINT32_MAX)))
		left += more;
	return left;
}

/* ---- what a catalog says about an id ---- */

bool
cl_ids_next_unassigned(
    const struct cl_catalog *c, uint32_t id, struct cl_id_range *out)
{
	const struct cl_id_reuse *r = cl_id_reuse_of(c);
	struct cl_counter k = *counter_of(c);
	bool found = next_in_lap(&k, r, id, out);
	struct cl_id_range later;

	if (!next_lap(&k, r, CL_LAP_CLEARED) || !next_in_lap(&k, r, id, &later))
		return found;
	if (!found || later.first < out->first)
		*out = later;
	return true;
}

bool
cl_id_is_assigned(const struct cl_catalog *c, uint32_t id)
{
	struct cl_id_range free;

	if (mutate("listed_id_counts_as_dropped"))
		return id < counter_of(c)->next_id && !cl_id_is_temp(id);
	return !cl_id_is_temp(id) &&
	       !(cl_ids_next_unassigned(c, id, &free) && free.first == id);
}

/* Returns the id's lap if the catalog still has its list, and otherwise 0. */
static uint32_t
lap_of(const struct cl_id_reuse *r, uint32_t id)
{
	if (has_reached(r, r->lap, CL_LAP_CLEARED) &&
	    cl_id_ranges_have(r->newest.ranges, id))
		return r->lap;
	return cl_id_ranges_have(r->previous.ranges, id) ? r->lap - 1 : 0;
}

bool
cl_id_precedes(const struct cl_catalog *c, uint32_t a, uint32_t b)
{
	const struct cl_id_reuse *r = cl_id_reuse_of(c);
	uint32_t lap_a = lap_of(r, a), lap_b = lap_of(r, b);

	if (lap_a != lap_b)
		return lap_a < lap_b;
	/* From lap 3 on, ids without a list may be of several laps. */
	return a < b && (lap_a || r->lap < 3);
}

bool
cl_id_is_listed_since(const struct cl_catalog *c, uint32_t lap, uint32_t id)
{
	const struct cl_id_reuse *r = cl_id_reuse_of(c);

	if (id < CL_ID_FIRST || cl_id_is_temp(id) || lap > r->lap)
		return false;
	return lap + 1 < r->lap || cl_id_ranges_have(r->newest.ranges, id) ||
	       cl_id_ranges_have(list_of(r, lap).ranges, id);
}

uint32_t
cl_ids_lap(const struct cl_catalog *c)
{
	return counter_of(c)->lap;
}

uint32_t
cl_ids_cleared_lap(const struct cl_catalog *c)
{
	const struct cl_id_reuse *r = cl_id_reuse_of(c);

	return r->state == CL_LAP_LISTED ? r->lap - 1 : r->lap;
}

cl_stamp
cl_ids_lap_since(const struct cl_catalog *c, uint32_t lap)
{
	return (cl_stamp)list_of(cl_id_reuse_of(c), lap).since;
}

bool
cl_catalog_has_fence(const struct cl_catalog *c, uint32_t fence)
{
	return !fence || fence < counter_of(c)->next_id;
}
