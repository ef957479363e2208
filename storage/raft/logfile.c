#include "storage/raft/logfile.h"

#include "base/mutate.h"
#include "storage/state/logrun.h"

struct str
st_logfile_key(struct arena *a, struct st_gid gid, uint64_t index)
{
	struct buf b;

	buf_init(&b, a);
	st_key_log(&b, gid, index);
	return buf_view(&b);
}

/* The index in a key of that group; false for a key of another group. */
static bool
index_of(struct str key, struct st_gid gid, uint64_t *index)
{
	struct cur c = cur_of(key);
	struct st_gid its;

	if (!st_gid_get(&c, &its) || !st_gid_eq(its, gid))
		return false;
	*index = cur_be64(&c);
	return true;
}

bool
st_logfile_read(struct kv *kv, struct arena *a, struct st_gid gid,
    uint64_t from, bool (*fn)(void *arg, uint64_t index, struct str bytes),
    void *arg)
{
	struct kv_cur *c = kv_open(kv, KV_LOG);
	struct str k, v, entry;
	bool more = kv_seek(c, st_logfile_key(a, gid, from), &k, &v),
	     sound = true;
	struct st_run run;
	uint64_t last;

	while (more && index_of(k, gid, &last)) {
		more = sound = st_run_open(&run, last, v);
		while (more && st_run_next(&run, &entry))
			more =
			    run.index <= from || fn(arg, run.index - 1, entry);
		more = more && kv_next(c, &k, &v);
	}
	kv_close(c);
	return sound;
}

static bool
note_first(void *arg, uint64_t index, struct str bytes)
{
	(void)bytes;
	*(uint64_t *)arg = index;
	return false;
}

uint64_t
st_logfile_first(struct kv *kv, struct arena *a, struct st_gid gid)
{
	uint64_t first = 0;

	st_logfile_read(kv, a, gid, 0, note_first, &first);
	return first;
}

/* The entries below `from` in the record that holds `from`, as a record; empty
 * if there are none. */
static struct str
head_of_run(struct kv *kv, struct arena *a, struct st_gid gid, uint64_t from)
{
	struct kv_cur *c = kv_open(kv, KV_LOG);
	struct str k, v, entry;
	struct st_run run;
	struct buf head;
	uint64_t last;

	buf_init(&head, a);
	if (kv_seek(c, st_logfile_key(a, gid, from), &k, &v) &&
	    index_of(k, gid, &last) && st_run_open(&run, last, v) &&
	    run.index < from) {
		st_run_begin(&head, from - run.index);
		while (run.index < from && st_run_next(&run, &entry))
			st_run_add(&head, entry);
	}
	kv_close(c);
	return buf_view(&head);
}

void
st_logfile_truncate(
    struct kv *kv, struct arena *a, struct st_gid gid, uint64_t from)
{
	struct str head = head_of_run(kv, a, gid, from);

	kv_del_range(kv, KV_LOG, st_logfile_key(a, gid, from),
	    st_logfile_key(a, gid, UINT64_MAX));
	if (head.len && !mutate("run_truncated_whole"))
		kv_put(kv, KV_LOG, st_logfile_key(a, gid, from - 1), head);
}
