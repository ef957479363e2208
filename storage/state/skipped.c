#include "storage/state/skipped.h"

#include "cluster/adoption.h"
#include "cluster/feature.h"
#include "cluster/shape.h"

#define FORMAT 1u

cl_stamp
st_skipped_get(struct str value)
{
	struct cur c = cur_of(value);
	unsigned format = cur_u8(&c);
	cl_stamp stamp = cur_le64(&c);

	return format == FORMAT && cur_done(&c) ? stamp : 0;
}

/* Whether the replica may have applied an Adopt of the table whose arrival the
 * catalog lacks. */
static bool
may_have_adopted(const struct cl_catalog *c, const struct cl_placement *p,
    const struct st_owned *o, const struct cl_table *t)
{
	const struct cl_table *coming = cl_adoption_table(c, p);

	return o->adopted > p->adoptions.begun ||
	       (o->adopted == p->adoptions.begun && coming &&
		   coming->id == (t->index ? t->index->table : t->id));
}

bool
st_skip_is_harmless(const struct cl_catalog *c, struct st_gid gid,
    const struct st_owned *o, struct str key)
{
	struct cur id = cur_of(key);
	const struct cl_table *t = cl_catalog_table(c, cur_be32(&id));
	const struct cl_placement *p = cl_catalog_placement(c, gid.placement);

	if (!cl_has_level(c, CL_FEATURE_LOGGED_RANGES))
		return true;
	/* The table is dropped, has no such keys, or a witness omits it. */
	if (!t || t->ordered != cl_key_is_ordered(key) ||
	    t->placement == CL_PLACEMENT_NOWHERE)
		return true;
	/* The group is retired or replaced. */
	if (!p || gid.slot >= p->n_slots ||
	    p->slots[gid.slot].epoch != gid.epoch)
		return true;
	if (t->placement != p->id)
		return !may_have_adopted(c, p, o, t);
	if (!t->ordered)
		return o->groups < cl_hash_groups(p);
	/* A cluster that is built from a witness forgets its transfers. */
	if (p->slots[gid.slot].n == 1 && !p->slots[gid.slot].sent)
		return o->frozen < p->adoptions.begun;
	/* A Freeze is ahead, or the table has returned with other shards. */
	return o->frozen < p->slots[gid.slot].sent ||
	       o->adopted < p->adoptions.done;
}

/* A split and a transfer change the placement; a departure changes the table.
 */
static const struct cl_object *
cause_of(const struct cl_catalog *c, struct st_gid gid, uint32_t table)
{
	const struct cl_table *t = cl_catalog_table(c, table);

	if (t && t->placement != gid.placement)
		return cl_find(c, CL_TABLE, t->index ? t->index->table : table);
	return cl_find(c, CL_PLACEMENT, gid.placement);
}

void
st_skipped_note(struct kv *kv, struct arena *a, const struct cl_catalog *c,
    struct st_gid gid, uint32_t table)
{
	const struct cl_object *cause = cause_of(c, gid, table);
	struct buf key, value;
	struct str old;

	if (!cause || !cause->stamp ||
	    !cl_has_level(c, CL_FEATURE_ORDERED_SHARDS))
		return;
	buf_init(&key, a);
	buf_u8(&key, ST_SKIPPED_RECORD);
	buf_be32(&key, table);
	st_gid_put(&key, gid);
	if (kv_get(kv, KV_META, buf_view(&key), &old) &&
	    st_skipped_get(old) >= cause->stamp)
		return;
	buf_init(&value, a);
	buf_u8(&value, FORMAT);
	buf_le64(&value, cause->stamp);
	kv_put(kv, KV_META, buf_view(&key), buf_view(&value));
}
