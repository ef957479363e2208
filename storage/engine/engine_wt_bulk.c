/* A bulk load of the files of rows and of index entries. WiredTiger builds the
 * pages directly, without the cache, a transaction or the log. */
#include <errno.h>

#include "storage/engine/engine_wt_int.h"
#include "storage/engine/sorter.h"

#define SORT_BYTES (32u << 20)

/* The load of one file. */
struct load {
	struct kv rising, unordered;
	struct st_wt *store;
	enum kv_file file;
	WT_CURSOR *cursor; /* has a session of its own */
	struct st_sorter *sorter;
	bool merging;
	struct str key, value; /* the sorter's next record */
};

struct st_wt_bulk {
	struct load rows, entries;
};

static void
insert(const struct load *l, struct str key, struct str val)
{
	WT_ITEM k = {.data = key.p, .size = key.len};
	WT_ITEM v = {.data = val.p, .size = val.len};
	int r;

	l->cursor->set_key(l->cursor, &k);
	l->cursor->set_value(l->cursor, &v);
	r = l->cursor->insert(l->cursor);
	if (r != 0)
		st_wt_die(l->store, "bulk insert", r);
}

static void
next_sorted(struct load *l)
{
	l->merging = true;
	if (!st_sorter_next(l->sorter, &l->key, &l->value))
		st_wt_die(l->store, "sort", errno);
}

/* Inserts the sorted records below `end`; all of them if it is empty. */
static void
insert_sorted(struct load *l, struct str end)
{
	if (!l->merging)
		next_sorted(l);
	while (l->key.len && (!end.len || str_cmp(l->key, end) < 0)) {
		insert(l, l->key, l->value);
		next_sorted(l);
	}
}

static void
put_rising(struct kv *kv, enum kv_file f, struct str key, struct str val)
{
	struct load *l = CONTAINER(kv, struct load, rising);

	ASSERT(f == l->file);
	insert_sorted(l, key);
	insert(l, key, val);
}

static void
put_unordered(struct kv *kv, enum kv_file f, struct str key, struct str val)
{
	struct load *l = CONTAINER(kv, struct load, unordered);

	ASSERT(f == l->file);
	if (!st_sorter_add(l->sorter, key, val))
		st_wt_die(l->store, "sort", errno);
}

static void
begin_load(struct load *l, struct st_wt *e, enum kv_file f)
{
	static const struct kv_ops rising = {.put = put_rising};
	static const struct kv_ops unordered = {.put = put_unordered};
	WT_SESSION *s;
	int r = e->conn->open_session(e->conn, NULL, NULL, &s);

	*l = (struct load){.rising = {.ops = &rising, .world = e->world},
	    .unordered = {.ops = &unordered, .world = e->world},
	    .store = e,
	    .file = f,
	    .sorter = st_sorter_new(e->conf.dir, SORT_BYTES)};
	if (r == 0)
		r = s->open_cursor(
		    s, st_wt_uris[f], NULL, "bulk=true", &l->cursor);
	if (r != 0)
		st_wt_die(e, "open bulk cursor", r);
}

static void
end_load(struct load *l)
{
	WT_SESSION *s = l->cursor->session;
	int r;

	insert_sorted(l, STR_NONE);
	st_sorter_free(l->sorter);
	kv_end(&l->rising);
	kv_end(&l->unordered);
	r = l->cursor->close(l->cursor);
	if (r == 0)
		r = s->checkpoint(s, NULL);
	if (r == 0)
		r = s->close(s, NULL);
	if (r != 0)
		st_wt_die(l->store, "finish bulk load", r);
}

struct st_wt_bulk *
st_wt_bulk_open(struct st_wt *e, struct arena *a, struct engine_bulk *out)
{
	struct st_wt_bulk *b = NEW(a, struct st_wt_bulk);

	begin_load(&b->rows, e, KV_ROWS);
	begin_load(&b->entries, e, KV_INDEX);
	*out = (struct engine_bulk){.unordered_rows = &b->rows.unordered,
	    .rising_rows = &b->rows.rising,
	    .entries = &b->entries.unordered};
	return b;
}

void
st_wt_bulk_close(struct st_wt_bulk *b)
{
	end_load(&b->rows);
	end_load(&b->entries);
}
