#include "storage/rows/part_record.h"

#include "storage/state/logrun.h"
#include "storage/state/part.h"

static struct str
logged_entry(struct kv *kv, struct arena *a, struct st_gid gid, uint64_t index)
{
	struct kv_cur *c = kv_open(kv, KV_LOG);
	struct str k, v, entry, found = STR_NONE;
	struct st_run run;
	struct buf from;

	buf_init(&from, a);
	st_key_log(&from, gid, index);
	if (kv_seek(c, buf_view(&from), &k, &v) && k.len == from.len &&
	    !memcmp(k.p, from.p, ST_GID_LEN)) {
		struct cur last = cur_of(str_skip(k, ST_GID_LEN));
		bool more = st_run_open(&run, cur_be64(&last), v);

		while (more && run.index <= index &&
		       (more = st_run_next(&run, &entry)))
			if (run.index == index + 1)
				found = arena_str(a, entry);
	}
	kv_close(c);
	return found;
}

struct str
st_part_record_entry(
    struct kv *kv, struct arena *a, struct str key, struct str value)
{
	struct cur group = cur_of(str_skip(key, 1));
	struct st_gid gid;
	uint64_t index;

	if (!st_part_reference_get(value, &index))
		return arena_str(a, value);
	return st_gid_get(&group, &gid) ? logged_entry(kv, a, gid, index)
					: STR_NONE;
}

bool
st_part_record_read(
    struct kv *kv, struct arena *a, struct str key, struct str *entry)
{
	if (!kv_get(kv, KV_META, key, entry))
		return false;
	*entry = st_part_record_entry(kv, a, key, *entry);
	return !kv_failed(kv);
}

void
st_part_record_detach(struct kv *kv, struct arena *a, struct str key)
{
	struct str entry;

	if (st_part_record_read(kv, a, key, &entry) && entry.len)
		kv_put(kv, KV_META, key, entry);
}
