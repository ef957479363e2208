#include "regress/sim/owners.h"

#include "base/map.h"
#include "cluster/transfer.h"
#include "storage/state/passed.h"

struct log_end {
	uint64_t index;
	uint32_t frozen;
};

/* The newest version of a shard list or a placement. */
struct known {
	struct arena *arena;
	struct cl_object object;
};

struct owners {
	struct arena *arena;
	struct map *logs, *lists, *placements;
};

static void
forget_catalog(struct owners *o)
{
	o->lists = map_new(o->arena);
	o->placements = map_new(o->arena);
}

struct owners *
owners_new(struct arena *a)
{
	struct owners *o = NEW(a, struct owners);

	o->arena = a;
	o->logs = map_new(a);
	forget_catalog(o);
	return o;
}

static struct log_end *
end_of(struct owners *o, struct st_gid gid)
{
	const uint32_t id[] = {gid.placement, gid.slot, gid.epoch};
	struct log_end *end = map_get(o->logs, MAP_KEY(&id));

	if (!end) {
		end = NEW(o->arena, struct log_end);
		map_put(o->logs, MAP_KEY(&id), end);
	}
	return end;
}

static const char *
take_object(struct owners *o, const struct cl_write *w)
{
	enum cl_kind kind;
	struct known *k;
	struct arena *a;
	struct map *all;
	uint32_t id;

	if (!cl_object_key_read(w->key, &kind, &id) ||
	    (kind != CL_SHARDS && kind != CL_PLACEMENT))
		return NULL;
	all = kind == CL_SHARDS ? o->lists : o->placements;
	k = map_get(all, MAP_KEY(&id));
	if (k) {
		map_del(all, MAP_KEY(&id));
		arena_free(k->arena);
	}
	if (w->kind != CL_WRITE_PUT)
		return NULL;
	a = arena_new(o->arena, "object");
	k = NEW(a, struct known);
	k->arena = a;
	if (cl_object_row_read(a, w->key, arena_str(a, w->value), &k->object))
		return "it writes a malformed catalog object";
	map_put(all, MAP_KEY(&id), k);
	return NULL;
}

static bool
is_in_progress(const struct owners *o, uint32_t placement, uint32_t number)
{
	const struct known *k = map_get(o->placements, MAP_KEY(&placement));

	return k && cl_transfer_in_progress(&k->object.u.placement) &&
	       k->object.u.placement.adoptions.begun == number;
}

static const char *
check_write(struct owners *o, struct st_gid gid, struct str key)
{
	struct cur c = cur_of(key);
	const uint32_t table = cur_be32(&c);
	const struct known *k = map_get(o->lists, MAP_KEY(&table));
	const struct cl_shards *m;
	const struct cl_shard *s;

	if (!k || !cl_key_is_ordered(key))
		return NULL;
	m = &k->object.u.shards;
	s = &m->list[cl_shard_at(m, str_skip(key, CL_KEY_PREFIX))];
	if (m->placement != gid.placement || s->group != gid.slot)
		return arena_printf(o->arena,
		    "it writes a key of table %u that group %u/%u owns", table,
		    m->placement, s->group);
	if (s->goes_to != s->group &&
	    is_in_progress(o, gid.placement, end_of(o, gid)->frozen))
		return arena_printf(
		    o->arena, "it writes a frozen key of table %u", table);
	return NULL;
}

/* The entry may also list a table that has left the placement meanwhile. */
static const char *
check_ranges(struct owners *o, struct st_gid gid, const struct st_entry *e)
{
	void *value;

	for (size_t at = 0; map_next(o->lists, &at, NULL, &value);) {
		const struct cl_object *list = &((struct known *)value)->object;
		const struct cl_shards *m = &list->u.shards;

		for (uint32_t i = 0; m->placement == gid.placement && i < m->n;
		     i++) {
			const struct cl_shard *s = &m->list[i];
			const bool passes =
			    s->goes_to != s->group &&
			    gid.slot ==
				(st_entry_is_freeze(e) ? s->group : s->goes_to);

			if (passes != st_ranges_overlap(e->ranges, list->id,
					  cl_shard_keys(m, i)))
				return arena_printf(o->arena,
				    "its ranges %s shard %u of table %u",
				    passes ? "omit" : "add", i, list->id);
		}
	}
	return NULL;
}

/* A process can die before it reports an entry. If another one reports it
 * later, the catalog of that time is gone. */
const char *
owners_take(struct owners *o, struct st_gid gid, const struct st_entry *e)
{
	const bool of_catalog = gid.placement == CL_PLACEMENT_CATALOG;
	struct log_end *end = end_of(o, gid);
	const char *wrong = NULL;

	if (e->index <= end->index)
		return NULL;
	if (of_catalog && e->index > end->index + 1)
		forget_catalog(o);
	end->index = e->index;
	if (st_entry_is_freeze(e))
		end->frozen = e->version;
	if (e->ranges.len && is_in_progress(o, gid.placement, e->version))
		return check_ranges(o, gid, e);
	if (e->kind == ST_ENTRY_PROPOSAL && e->op.outcome != CL_APPLIED)
		return NULL;
	for (uint32_t i = 0; !wrong && i < e->n_writes; i++)
		wrong = of_catalog ? take_object(o, &e->writes[i])
				   : check_write(o, gid, e->writes[i].key);
	return wrong;
}
