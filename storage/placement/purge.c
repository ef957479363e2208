#include "storage/placement/purge.h"

#include "base/metrics.h"
#include "base/mutate.h"
#include "cluster/entry_table.h"
#include "cluster/tally.h"
#include "storage/engine/kv.h"
#include "storage/placement/past_drops.h"
#include "storage/placement/retire.h"
#include "storage/raft/catalog.h"
#include "storage/rows/books.h"
#include "storage/rows/remains.h"
#include "storage/runtime/dropped.h"
#include "storage/runtime/holds.h"
#include "storage/runtime/tallies.h"
#include "storage/state/skipped.h"

#define SLICE_IDS   1000u
#define SLICE_ROWS  4000u
#define SLICE_BYTES (4u << 20)
#define PURGE_EVERY 4u /* sweeps */

/* What is kept under ids of one kind of thing, in one file. */
struct leavings {
	enum kv_file file;
	char letter; /* of the keys; 0: they begin with the id */
	bool (*is_dropped)(const struct cl_catalog *c, uint32_t id);
	char record; /* of KV_META, kept per thing and slot: goes with it; or 0
		      */
	char mark;   /* of KV_META, left in its place; or 0 */
};

struct purge {
	struct arena *arena; /* a root */
	const struct cl_catalog *catalog;
	struct st_kept kept; /* of the tables that this catalog lacks */
	const struct leavings *what;
	struct str from;
	struct str next; /* where to go on */
	bool done;
	uint32_t removed;
	size_t bytes;
};

/* One that this node has yet to hear of is not in its catalog either. */
static bool
was_made(const struct cl_catalog *c, uint32_t id)
{
	const struct cl_object *counter = cl_find(c, CL_COUNTER, 0);

	return counter && id >= CL_ID_FIRST && id < counter->u.counter.next_id;
}

static bool
table_dropped(const struct cl_catalog *c, uint32_t id)
{
	uint32_t placement;

	return was_made(c, id) && !cl_catalog_rows_of(c, id, &placement);
}

/* One that failed is kept up to date no more, and read by nobody. */
static bool
index_dropped(const struct cl_catalog *c, uint32_t id)
{
	const struct cl_index *x = cl_catalog_index(c, id);

	return was_made(c, id) && (!x || x->state == CL_INDEX_FAILED ||
				      !cl_catalog_table(c, x->table));
}

static bool
backfill_over(const struct cl_catalog *c, uint32_t id)
{
	return was_made(c, id) && !cl_backfill_of(c, id);
}

static bool
tally_dropped(const struct cl_catalog *c, uint32_t id)
{
	return was_made(c, id & ~CL_TALLY_KEY) && !cl_tally_has_object(c, id);
}

static const struct leavings leavings[] = {
    {KV_ROWS, 0, table_dropped, 'C', 0},
    {KV_INDEX, 0, index_dropped, 'X', 0},
    /* Of an index without entries. */
    {KV_META, 'X', index_dropped, 0, 0},
    {KV_META, 'C', table_dropped, 0, 0}, /* of a table without rows here */
    {KV_META, 'U', backfill_over, 0, 0},
    {KV_META, 'F', table_dropped, 0, 0},
    {KV_META, ST_SKIPPED_RECORD, table_dropped, 0, 0},
    {KV_META, ST_UNCOUNTED_RECORD, table_dropped, 0, 0},
    {KV_META, ST_TALLY_RECORD, tally_dropped, 0, 0},
};

/* Whether it stays as long as a dropped table is kept. */
static bool
is_of_rows(const struct leavings *what)
{
	return what->file == KV_ROWS || what->letter == 'C';
}

static struct str
id_prefix(struct arena *a, char letter, uint32_t id)
{
	struct buf b;

	buf_init(&b, a);
	if (letter)
		buf_u8(&b, (uint8_t)letter);
	buf_be32(&b, id);
	return buf_view(&b);
}

/* The id that a key begins with; false behind the last such key. */
static bool
id_of(const struct leavings *what, struct str k, uint32_t *id)
{
	struct cur c = cur_of(k);

	if (what->letter && cur_u8(&c) != (uint8_t)what->letter)
		return false;
	*id = cur_be32(&c);
	return cur_ok(&c);
}

/* The table of a tombstone may have gone on in other groups. */
static void
keep_tombstones(
    struct kv *kv, struct purge *p, struct str record, struct str value)
{
	struct cur c = cur_of(arena_str(p->arena, record));
	struct st_forget left[ST_TOMBSTONE_LIST_KEYS];
	uint32_t n = 1;
	cl_stamp stamp;

	(void)cur_bytes(&c, 1 + ST_GID_LEN);
	stamp = cur_be64(&c);
	if (!cur_ok(&c))
		return;
	left->key = cur_bytes(&c, c.left);
	if (p->what->letter == ST_TOMBSTONE_LIST) {
		n = st_tombstones_left(
		    kv, p->arena, &(struct cl_row){record, value}, left);
		p->removed += n; /* bounds the slice */
	}
	for (uint32_t i = 0; i < n; i++)
		st_books_refile(kv, p->arena, p->catalog, left[i].key, stamp);
}

/* Removes the keys of a dropped id from `k`, where the cursor is, up to the end
 * of the slice. One range lets the engine drop whole pages, with one record in
 * its log. */
static void
remove_some(struct kv *kv, struct purge *p, struct kv_cur *c, uint32_t id,
    struct str k, struct str v)
{
	const struct leavings *what = p->what;
	struct str first = arena_str(p->arena, k);
	struct str end = id_prefix(p->arena, what->letter, id + 1);
	bool more;

	/* No row goes that a statement or a backup may read. */
	ASSERT(!is_of_rows(what) ||
	       (table_dropped(p->catalog, id) && !st_kept_has(p->kept, id)));
	do {
		if (what->letter == 'T' || what->letter == ST_TOMBSTONE_LIST)
			keep_tombstones(kv, p, k, v);
		p->removed++;
		p->bytes += k.len + v.len;
		more = kv_next(c, &k, &v) && str_cmp(k, end) < 0;
	} while (more && p->removed < SLICE_ROWS && p->bytes < SLICE_BYTES);
	p->next = more ? arena_str(p->arena, k) : end;
	kv_close(c);
	kv_del_range(kv, what->file, first, p->next);
	kv->dropped += p->bytes;
	if (what->file != KV_META)
		kv_freed(kv);
	if (what->record)
		kv_del_range(kv, KV_META, id_prefix(p->arena, what->record, id),
		    id_prefix(p->arena, what->record, id + 1));
	if (what->mark)
		kv_put(
		    kv, KV_META, id_prefix(p->arena, what->mark, id), STR("1"));
}

/* One slice: skips what exists, and removes some of the first thing that does
 * not. */
static void
purge_job(struct kv *kv, void *arg)
{
	struct purge *p = arg;
	const struct leavings *what = p->what;
	struct kv_cur *c = kv_open(kv, what->file);
	struct str k, v;
	uint32_t id = 0;

	p->removed = 0;
	p->bytes = 0;
	p->next = p->from;
	for (uint32_t skipped = 0; skipped < SLICE_IDS; skipped++) {
		p->done = !kv_seek(c, p->next, &k, &v) ||
			  !id_of(what, k, &id) || id == UINT32_MAX;
		if (p->done)
			return;
		if (what->is_dropped(p->catalog, id) &&
		    !(is_of_rows(what) && st_kept_has(p->kept, id))) {
			remove_some(kv, p, c, id, k, v);
			return;
		}
		p->next = id_prefix(p->arena, what->letter, id + 1);
	}
}

/* The index of tombstones (books.h) is ordered by group and time, so this reads
 * a slice of it, and removes the entries of dropped tables. */
static void
tombstones_job(struct kv *kv, void *arg)
{
	struct purge *p = arg;
	struct kv_cur *c = kv_open(kv, KV_META);
	struct str k, v;
	bool more = kv_seek(c, p->from, &k, &v);

	for (uint32_t i = 0;
	     more && k.p[0] == p->what->letter && i < SLICE_ROWS; i++) {
		struct cur at = cur_of(str_skip(k, 1));
		struct st_gid gid;
		uint32_t table;

		(void)st_gid_get(&at, &gid);
		(void)cur_be64(&at);
		table = cur_be32(&at);
		if (cur_ok(&at) && table_dropped(p->catalog, table) &&
		    !st_kept_has(p->kept, table)) {
			kv->dropped += k.len;
			kv_del(kv, KV_META, arena_str(p->arena, k));
		}
		more = kv_next(c, &k, &v);
	}
	p->done = !more || k.p[0] != p->what->letter;
	if (!p->done)
		p->next = arena_str(p->arena, k);
}

/* Runs slices until one is the last. Returns whether they removed anything. */
static bool
run_slices(struct st_node *n, void (*job)(struct kv *, void *),
    const struct purge *like)
{
	struct arena *a = arena_new(n->arena, "purge");
	struct str from = id_prefix(a, like->what->letter, 0);
	bool done = false, any = false;

	while (!done && n->state == ST_NODE_SERVING) {
		struct st_scratch *s = st_scratch_new(n, "purge");
		struct purge p = *like;

		p.arena = s->arena;
		p.from = from;
		/* It makes room, but needs some first: with a full disk it
		 * waits for the next round. */
		done = engine_run(n->engine, ST_LANE_META, ENGINE_WRITE, job,
			   &p) != ENGINE_OK ||
		       p.done;
		metric_add(M_NODE_PURGED, p.removed);
		any |= p.removed > 0;
		if (!done)
			from = arena_str(a, p.next);
		st_scratch_free(s);
	}
	arena_free(a);
	return any;
}

static void
purge_kind(struct st_node *n, struct purge like, const struct leavings *what)
{
	static const struct leavings tombstones = {
	    .file = KV_META, .letter = 'T'};
	static const struct leavings lists = {
	    .file = KV_META, .letter = ST_TOMBSTONE_LIST};

	like.what = what;
	if (!run_slices(n, purge_job, &like) || what->file != KV_ROWS)
		return;
	like.what = &tombstones;
	(void)run_slices(n, tombstones_job, &like);
	like.what = &lists;
	(void)run_slices(n, tombstones_job, &like);
}

/* Promises go, too. The mark keeps a process that starts with an older catalog
 * from voting there as if it had never given any (load.c). */
static void
purge_groups(struct st_node *n, struct purge like)
{
	struct leavings what = {
	    .file = KV_LOG, .is_dropped = cl_placement_gone, .mark = 'Z'};

	purge_kind(n, like, &what);
	what.file = KV_META;
	for (const char *letter = ST_GROUP_RECORDS; *letter; letter++) {
		what.letter = *letter;
		purge_kind(n, like, &what);
	}
}

static void
purge_dropped(struct st_node *n, struct arena *a, const struct cl_catalog *c)
{
	struct purge like = {.catalog = c, .kept = st_dropped_kept(n, a)};
	bool covered = st_dropped_covers(n, cl_catalog_version(c));

	if (st_retire_groups(n))
		purge_groups(n, like);
	for (size_t i = 0; i < sizeof leavings / sizeof *leavings; i++)
		if (covered || !is_of_rows(&leavings[i]))
			purge_kind(n, like, &leavings[i]);
}

/* After a change, and now and then: a member that is behind, or a part that was
 * prepared before the table went, may still bring rows of it. To look costs one
 * step for each thing that is there. */
void
st_purge(struct st_node *n, struct arena *a)
{
	const struct cl_catalog *c = st_catalog_pin(n, a);
	uint64_t version = cl_catalog_version(c);
	bool has_room = engine_writable(n->engine);
	bool released;

	/* A full disk must not have to wait for the catalog's nodes. */
	if (!st_past_drops_learn(n, version) && !has_room)
		st_dropped_give_up(n, ST_DROPS_ALL);
	released = st_dropped_release(
	    n, has_room && !mutate("dropped_purged_under_hold")
		   ? st_holds_keep_dropped(n)
		   : UINT64_MAX);
	st_dropped_store(n);
	if (!released && n->purge_version == version &&
	    ++n->purge_skipped < PURGE_EVERY && has_room)
		return;
	n->purge_version = version;
	n->purge_skipped = 0;
	purge_dropped(n, a, c);
}
