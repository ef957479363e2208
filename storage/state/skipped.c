#include "storage/state/skipped.h"

#include "cluster/feature.h"

#define FORMAT 1u

cl_stamp
st_skipped_get(struct str value)
{
	struct cur c = cur_of(value);
	unsigned format = cur_u8(&c);
	cl_stamp stamp = cur_le64(&c);

	return format == FORMAT && cur_done(&c) ? stamp : 0;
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
	const struct cl_cluster *cluster = cl_catalog_cluster(c);
	const struct cl_object *cause = cause_of(c, gid, table);
	struct buf key, value;
	struct str old;

	if (!cause || !cause->stamp || !cluster ||
	    cluster->level < CL_FEATURE_ORDERED_SHARDS)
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
