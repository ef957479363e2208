#include "storage/state/overtaken.h"

#include <stdlib.h>

#include "base/mutate.h"
#include "base/order.h"
#include "cluster/chunk.h"

struct taken_range {
	uint32_t table;
	struct cl_key_range keys;
};

struct st_overtaken {
	struct arena *arena;
	uint32_t since;           /* the replica's last Freeze or Adopt */
	struct taken_range *list; /* by table and start */
	uint32_t n, cap;
};

static const struct cl_placement *
placement_with(const struct cl_catalog *c, struct st_gid gid)
{
	const struct cl_placement *p = cl_catalog_placement(c, gid.placement);

	return p && gid.slot < p->n_slots &&
		       p->slots[gid.slot].epoch == gid.epoch
		   ? p
		   : NULL;
}

bool
st_lags_behind_transfer(
    const struct cl_catalog *c, struct st_gid gid, const struct st_owned *o)
{
	const struct cl_placement *p = placement_with(c, gid);

	return p && (o->frozen < p->slots[gid.slot].sent ||
			o->adopted < p->slots[gid.slot].received);
}

/* Returns false if the group may have adopted any key. One that replaces a lost
 * group has rows that no Adopt has brought. */
static bool
add_adopted(struct st_overtaken *x, struct kv *kv, struct st_gid gid)
{
	const struct st_owned owned = st_owned_read(kv, x->arena, gid);
	const struct st_passages *p =
	    &st_passed_read(kv, x->arena, gid, &owned)->adopted;
	struct taken_range r;

	for (uint32_t i = p->n; i-- > 0 && p->list[i].number > x->since;)
		for (struct cur c = cur_of(p->list[i].ranges);
		     st_ranges_next(&c, &r.table, &r.keys);) {
			x->list = arena_more(
			    x->arena, x->list, x->n, &x->cap, sizeof r);
			x->list[x->n++] = r;
		}
	return p->unlisted <= x->since && gid.epoch <= CL_EPOCH_CONTINUED;
}

static int
taken_cmp(const void *a, const void *b)
{
	const struct taken_range *x = a, *y = b;

	if (x->table != y->table)
		return x->table < y->table ? -1 : 1;
	return str_cmp(x->keys.start, y->keys.start);
}

static bool
reaches_past(const struct taken_range *r, uint32_t table, struct str pk)
{
	return r->table == table &&
	       (!r->keys.end.len || str_cmp(pk, r->keys.end) < 0);
}

/* A range within an earlier one gets that one's end, so a search needs only the
 * last range that starts at or before its key. */
static void
sort_ranges(struct st_overtaken *x)
{
	if (x->n)
		qsort(x->list, x->n, sizeof *x->list, taken_cmp);
	for (uint32_t i = 1; i < x->n; i++) {
		struct taken_range *r = &x->list[i];

		if (r->keys.end.len &&
		    reaches_past(r - 1, r->table, r->keys.end))
			r->keys.end = r[-1].keys.end;
	}
}

struct st_overtaken *
st_overtaken_read(struct kv *kv, struct arena *a, const struct cl_catalog *c,
    struct st_gid gid, const struct st_owned *o)
{
	const struct cl_placement *p = placement_with(c, gid);
	const uint32_t since = o->frozen > o->adopted ? o->frozen : o->adopted;
	struct st_overtaken *x;

	/* A table that has returned was in groups with other numbers. */
	if (!p || p->slots[gid.slot].sent <= since ||
	    p->adoptions.done > since || mutate("skipped_by_catalog"))
		return NULL;
	x = NEW(a, struct st_overtaken);
	*x = (struct st_overtaken){.arena = a, .since = since};
	for (uint32_t i = 0; i < p->n_slots; i++) {
		const struct st_gid other = {
		    p->id, (uint16_t)i, p->slots[i].epoch};

		if (p->slots[i].received > since &&
		    !mutate("overtaken_keys_written") &&
		    !add_adopted(x, kv, other))
			return NULL;
	}
	sort_ranges(x);
	return x;
}

bool
st_overtaken_has(const struct st_overtaken *x, uint32_t table, struct str pk)
{
	const struct taken_range key = {.table = table,
	    .keys.start = cl_is_chunk(pk) ? cl_chunk_owner(pk) : pk};
	uint32_t at;

	BISECT(at, x->n, taken_cmp(&x->list[at], &key) <= 0);
	return at && reaches_past(&x->list[at - 1], table, key.keys.start);
}
