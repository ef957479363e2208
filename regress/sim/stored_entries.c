#include "regress/sim/stored_entries.h"

#include "base/map.h"
#include "cluster/key.h"
#include "storage/rows/folded.h"

struct walk {
	struct st_fold fold;
	struct map *stored; /* keys */
	struct buf room;
	bool (*fn)(void *arg, struct str key, struct str val);
	void *arg;
	bool folded;
};

static bool
take_record(void *arg, struct str key, struct str val)
{
	struct walk *w = arg;

	w->folded = str_eq(key, buf_view(&w->room)) &&
		    st_fold_get(w->room.arena, w->fold.index, val, &w->fold);
	return false;
}

/* Scans would miss an exception below `first`, so it does not count here. */
static bool
take_stored(void *arg, struct str key, struct str val)
{
	struct walk *w = arg;

	if (cl_key_cmp(key, w->fold.first) < 0)
		return true;
	map_put(w->stored, key, w);
	return str_eq(val, ST_ENTRY_NEGATIVE) || w->fn(w->arg, key, val);
}

static bool
take_entry_row(void *arg, struct str key, struct str val)
{
	struct walk *w = arg;
	struct cl_row e;

	if (cl_key_cmp(key, w->fold.bound) >= 0)
		return false;
	return !st_fold_derive(
		   &w->fold, &(struct cl_row){key, val}, &w->room, &e) ||
	       map_get(w->stored, e.key) || w->fn(w->arg, e.key, e.value);
}

void
stored_entries_each(const struct engine_mem_disk *d, struct arena *a,
    uint32_t index, bool (*fn)(void *arg, struct str key, struct str val),
    void *arg)
{
	struct walk w = {.fold.index = index, .fn = fn, .arg = arg};
	struct buf from;

	buf_init(&from, a);
	buf_be32(&from, index);
	buf_init(&w.room, a);
	st_fold_key(&w.room, index);
	engine_mem_each(d, KV_META, buf_view(&w.room), take_record, &w);
	if (!w.folded) {
		engine_mem_each(d, KV_INDEX, buf_view(&from), fn, arg);
		return;
	}
	w.stored = map_new(a);
	engine_mem_each(d, KV_INDEX, buf_view(&from), take_stored, &w);
	engine_mem_each(d, KV_ROWS, buf_view(&from), take_entry_row, &w);
}
