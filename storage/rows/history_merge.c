#include "storage/rows/history_merge.h"

#include "base/probe.h"
#include "storage/rows/history_int.h"

#define FAN_IN      4u
#define JOB_RECORDS 1000u
#define JOB_BYTES   (256u << 10)

/* A snapshot within a block has to pass the entries that were removed before
 * it. So a block waits until it is a quarter of its length old. */
uint32_t
st_merge_block_end(uint32_t epoch, uint32_t now)
{
	uint32_t found = 0;

	for (uint64_t size = FAN_IN;; size *= FAN_IN) {
		uint64_t end = (epoch / size + 1) * size;

		if (end + size / FAN_IN > now)
			return found;
		found = (uint32_t)end;
	}
}

/* Single deletions, because the recovery of a range deletion could also remove
 * what a late write has added. That write makes a new run, or conflicts. */
static void
move_record(struct kv *kv, const struct st_entry_merge *m, struct buf *to,
    struct str key, struct str value)
{
	st_history_head(to, m->index, m->target, ST_HISTORY_ENTRY);
	buf_str(to, str_skip(key, ST_HISTORY_HEAD));
	st_history_put_later(kv, buf_view(to), value);
	kv_del(kv, KV_HISTORY, key);
}

bool
st_merge_entries(struct kv *kv, struct st_entry_merge *m)
{
	struct kv_cur *c = kv_open(kv, KV_HISTORY);
	uint32_t records = 0, epoch = m->first;
	size_t bytes = 0;
	struct buf head, to;
	struct str k, v;

	buf_init(&head, m->arena);
	buf_init(&to, m->arena);
	m->next = STR_NONE;
	if (m->from.len) {
		struct cur at = cur_of(str_skip(m->from, sizeof m->index));

		epoch = cur_be32(&at);
	} else {
		m->target = 0;
		for (uint32_t e = epoch; (e = st_history_next_run(c, &head,
					      m->index, e, m->end)) < m->end;
		     e++)
			m->target = e;
	}
	for (; !m->next.len && epoch < m->target && !kv_failed(kv); epoch++) {
		bool resumes = m->from.len && !head.len;

		if (!resumes)
			epoch = st_history_next_run(
			    c, &head, m->index, epoch, m->target);
		if (epoch >= m->target)
			break;
		st_history_head(&head, m->index, epoch, ST_HISTORY_ENTRY);
		for (bool more = kv_seek(
			 c, resumes ? m->from : buf_view(&head), &k, &v);
		     more && str_has_prefix(k, buf_view(&head));
		     more = kv_next(c, &k, &v)) {
			k = arena_str(m->arena, k);
			if (records == JOB_RECORDS || bytes >= JOB_BYTES) {
				m->next = k;
				break;
			}
			records++;
			bytes += k.len + v.len;
			move_record(kv, m, &to, k, arena_str(m->arena, v));
		}
	}
	kv_close(c);
	CODE_PROBE("entry_runs_merged", records > 0);
	return records > 0;
}
