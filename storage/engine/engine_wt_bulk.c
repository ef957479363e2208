/* A bulk load of the file of rows. WiredTiger builds the pages directly,
 * without the cache, a transaction or the log. */
#include "storage/engine/engine_wt_int.h"

struct st_wt_bulk {
	struct kv kv;
	struct st_wt *store;
	WT_CURSOR *cursor; /* has a session of its own */
};

static void
bulk_put(struct kv *kv, enum kv_file f, struct str key, struct str val)
{
	struct st_wt_bulk *b = CONTAINER(kv, struct st_wt_bulk, kv);
	WT_ITEM k = {.data = key.p, .size = key.len};
	WT_ITEM v = {.data = val.p, .size = val.len};
	int r;

	ASSERT(f == KV_ROWS);
	b->cursor->set_key(b->cursor, &k);
	b->cursor->set_value(b->cursor, &v);
	r = b->cursor->insert(b->cursor);
	if (r != 0)
		st_wt_die(b->store, "bulk insert", r);
}

struct kv *
st_wt_bulk_open(struct st_wt *e, struct arena *a)
{
	static const struct kv_ops ops = {.put = bulk_put};
	struct st_wt_bulk *b = NEW(a, struct st_wt_bulk);
	WT_SESSION *s;
	int r = e->conn->open_session(e->conn, NULL, NULL, &s);

	if (r == 0)
		r = s->open_cursor(
		    s, st_wt_uris[KV_ROWS], NULL, "bulk=true", &b->cursor);
	if (r != 0)
		st_wt_die(e, "open bulk cursor", r);
	b->kv.ops = &ops;
	b->store = e;
	return &b->kv;
}

void
st_wt_bulk_close(struct kv *kv)
{
	struct st_wt_bulk *b = CONTAINER(kv, struct st_wt_bulk, kv);
	WT_SESSION *s = b->cursor->session;
	int r = b->cursor->close(b->cursor);

	if (r == 0)
		r = s->checkpoint(s, NULL);
	if (r == 0)
		r = s->close(s, NULL);
	if (r != 0)
		st_wt_die(b->store, "finish bulk load", r);
	kv_end(kv);
}
