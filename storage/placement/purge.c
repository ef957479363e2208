#include "storage/placement/purge.h"

#include "base/metrics.h"
#include "base/mutate.h"
#include "cluster/entry_table.h"
#include "cluster/object_ids.h"
#include "cluster/row.h"
#include "cluster/tally.h"
#include "storage/engine/kv.h"
#include "storage/engine/range_tombstones.h"
#include "storage/placement/past_drops.h"
#include "storage/placement/retire.h"
#include "storage/rows/books.h"
#include "storage/rows/history.h"
#include "storage/rows/index_cost.h"
#include "storage/rows/remains.h"
#include "storage/runtime/catalog.h"
#include "storage/runtime/dropped.h"
#include "storage/runtime/holds.h"
#include "storage/runtime/record.h"
#include "storage/runtime/tallies.h"
#include "storage/state/skipped.h"

#define SLICE_IDS   1000u
#define SLICE_ROWS  4000u
#define SLICE_BYTES (4u << 20)
#define PURGE_EVERY 4u /* sweeps */
/* The ids of each kind that take their turn in one purge. */
#define TURNS 256u
/* In KV_META. Its value: format, catalog version (8). */
#define REQUIRED_KEY    STR("e")
#define REQUIRED_FORMAT 1u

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
	const struct st_id_set *only; /* sorted; NULL: all ids */
	uint32_t turns; /* it ends after passing so many ids; 0: no limit */
	struct str from;
	struct str next; /* where to go on */
	uint32_t next_id, passed;
	bool done;
	bool had_tombstones; /* among the removed rows */
	uint32_t removed;
	size_t bytes;
};

/* One that this node has yet to hear of is not in its catalog either. */
static bool
was_made(const struct cl_catalog *c, uint32_t id)
{
	return id >= CL_ID_FIRST && cl_id_is_assigned(c, id);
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
    {KV_META, ST_COSTLY_TEXT_RECORD, table_dropped, 0, 0},
    {KV_META, ST_TALLY_RECORD, tally_dropped, 0, 0},
};

#define KINDS (sizeof leavings / sizeof *leavings)

struct st_purger {
	uint64_t version; /* of the catalog, by which rows were purged */
	uint32_t skipped; /* sweeps since */
	bool lost_track;  /* any id may have been dropped */
	struct st_id_set suspects; /* ids that may have something to purge */
	uint32_t next_turn[KINDS];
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
	struct cl_row_head head;
	bool more;

	/* No row goes that a statement or a backup may read. */
	ASSERT(!is_of_rows(what) ||
	       (table_dropped(p->catalog, id) && !st_kept_has(p->kept, id)));
	do {
		if (what->letter == 'T' || what->letter == ST_TOMBSTONE_LIST)
			keep_tombstones(kv, p, k, v);
		if (what->file == KV_ROWS &&
		    (!cl_row_head(v, &head) || head.flags & CL_ROW_TOMBSTONE))
			p->had_tombstones = true;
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

/* Returns the first id from `id` on that the purge is for, or UINT32_MAX. */
static uint32_t
first_wanted(const struct purge *p, uint32_t id)
{
	uint32_t at;

	if (!p->only)
		return id;
	at = st_id_set_position(p->only, id);
	return at < p->only->n ? p->only->ids[at] : UINT32_MAX;
}

/* One slice: skips what exists, and removes some of the first thing that does
 * not. */
static void
purge_job(struct kv *kv, void *arg)
{
	struct purge *p = arg;
	const struct leavings *what = p->what;
	struct kv_cur *c = kv_open(kv, what->file);
	uint32_t id = 0, most = p->turns ? p->turns : SLICE_IDS;
	struct str k, v;

	p->removed = 0;
	p->bytes = 0;
	p->next = p->from;
	for (p->passed = 0; p->passed < most; p->passed++) {
		p->done = !kv_seek(c, p->next, &k, &v) ||
			  !id_of(what, k, &id) ||
			  first_wanted(p, id) == UINT32_MAX;
		if (p->done)
			return;
		if (first_wanted(p, id) == id &&
		    what->is_dropped(p->catalog, id) &&
		    !(is_of_rows(what) && st_kept_has(p->kept, id))) {
			remove_some(kv, p, c, id, k, v);
			return;
		}
		p->next_id = first_wanted(p, id + 1);
		p->next = id_prefix(p->arena, what->letter, p->next_id);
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

/* Runs slices from the id *at on. Sets *at to 0 after the last one, and
 * otherwise to the id whose turn is next. Returns whether they removed
 * tombstones. */
static bool
run_slices(struct st_node *n, void (*job)(struct kv *, void *),
    struct purge like, uint32_t *at)
{
	struct arena *a = arena_new(n->arena, "purge");
	struct str from = id_prefix(a, like.what->letter, *at);
	bool done = false, any = false;

	*at = 0;
	while (!done && !*at && n->state == ST_NODE_SERVING) {
		struct st_scratch *s = st_scratch_new(n, "purge");
		struct purge p = like;

		p.arena = s->arena;
		p.from = from;
		/* It makes room, but needs some first: with a full disk it
		 * waits for the next round. */
		done = engine_run(n->engine, ST_LANE_META, ENGINE_WRITE, job,
			   &p) != ENGINE_OK ||
		       p.done;
		metric_add(M_NODE_PURGED, p.removed);
		any |= p.had_tombstones;
		if (!done)
			from = arena_str(a, p.next);
		if (!done && like.turns && !(like.turns -= p.passed))
			*at = p.next_id;
		st_scratch_free(s);
	}
	arena_free(a);
	return any;
}

static void
purge_tombstones(struct st_node *n, struct purge like)
{
	static const struct leavings tombstones = {
	    .file = KV_META, .letter = 'T'};
	static const struct leavings lists = {
	    .file = KV_META, .letter = ST_TOMBSTONE_LIST};

	like.what = &tombstones;
	(void)run_slices(n, tombstones_job, like, &(uint32_t){0});
	like.what = &lists;
	(void)run_slices(n, tombstones_job, like, &(uint32_t){0});
}

/* The turns find what no event points to, such as a dropped table's tally. In a
 * small catalog they cover every id. */
static void
purge_kind(struct st_node *n, struct purge like, size_t kind,
    const struct st_id_set *suspects)
{
	uint32_t *turn = &n->purger->next_turn[kind], first = 0;
	struct purge p = like;
	bool any;

	p.what = &leavings[kind];
	if (suspects) {
		p.turns = TURNS;
		first = *turn;
	}
	*turn = first;
	any = run_slices(n, purge_job, p, turn);
	if (suspects && suspects->n && (first || *turn) &&
	    !mutate("suspects_unpurged")) {
		p.turns = 0;
		p.only = suspects;
		any |= run_slices(n, purge_job, p, &(uint32_t){*suspects->ids});
	}
	if (any)
		purge_tombstones(n, like);
}

/* Promises go, too. The mark keeps a process that starts with an older catalog
 * from voting there as if it had never given any (load.c). */
static void
purge_groups(struct st_node *n, struct purge like)
{
	struct leavings what = {
	    .file = KV_LOG, .is_dropped = cl_placement_gone, .mark = 'Z'};

	like.what = &what;
	(void)run_slices(n, purge_job, like, &(uint32_t){0});
	what.file = KV_META;
	for (const char *letter = ST_GROUP_RECORDS; *letter; letter++) {
		what.letter = *letter;
		(void)run_slices(n, purge_job, like, &(uint32_t){0});
	}
}

/* Returns the suspects, sorted. A change of an index may also end a backfill.
 */
static struct st_id_set
take_suspects(struct st_purger *x, struct arena *a, const struct purge *like)
{
	static const enum cl_kind kinds[] = {
	    CL_TABLE, CL_SEQUENCE, CL_INDEX, CL_ENTRY_TABLE};
	const struct cl_catalog *c = like->catalog;
	struct st_id_set all = {.arena = a};
	const struct cl_object *o;

	st_id_set_add_all(&all, &x->suspects);
	x->suspects.n = 0;
	for (uint32_t i = 0; i < like->kept.n; i++)
		st_id_set_add(&all, like->kept.ids[i]);
	x->lost_track |= !x->version || x->version < cl_catalog_floor(c);
	for (size_t i = 0; x->version && i < sizeof kinds / sizeof *kinds; i++)
		for (size_t at = 0; (o = cl_catalog_next_change(
					 c, kinds[i], x->version, &at));)
			if (o->deleted || o->kind != CL_TABLE)
				st_id_set_add(&all, o->id);
	x->version = cl_catalog_version(c);
	st_id_set_sort(&all);
	return all;
}

static void
purge_dropped(struct st_node *n, struct arena *a, const struct cl_catalog *c)
{
	struct purge like = {.catalog = c, .kept = st_dropped_kept(n, a)};
	bool covered = st_dropped_covers(n, cl_catalog_version(c));
	struct st_purger *x = n->purger;
	struct st_id_set suspects = take_suspects(x, a, &like);

	if (st_retire_groups(n))
		purge_groups(n, like);
	for (size_t i = 0; i < KINDS; i++)
		if (covered || !is_of_rows(&leavings[i]))
			purge_kind(
			    n, like, i, x->lost_track ? NULL : &suspects);
	x->lost_track =
	    (x->lost_track && !covered) || !engine_writable(n->engine);
	for (uint32_t i = 0; i < suspects.n; i++) {
		uint32_t id = suspects.ids[i];

		if (!table_dropped(c, id))
			continue;
		if (!covered || st_kept_has(like.kept, id))
			st_id_set_add(&x->suspects, id);
		else if (!cl_catalog_index(c, id))
			st_changed_make_due(n->changed, id);
	}
}

/* ---- before ids are reused ---- */

struct search {
	struct arena *arena; /* a root */
	struct str ranges;
	const struct leavings *what;
	uint32_t flags; /* that its keys have beside the id */
	uint32_t found; /* a listed id with keys, or 0 */
};

/* Returns the first id from `id` on that has keys, or 0. */
static uint32_t
next_stored(struct kv *kv, const struct search *s, uint32_t id)
{
	struct kv_cur *c;
	struct str k, v;

	if (s->what->file == KV_HISTORY)
		return st_history_next_id(kv, id);
	c = kv_open(kv, s->what->file);
	if (!kv_seek(c, id_prefix(s->arena, s->what->letter, id | s->flags), &k,
		&v) ||
	    !id_of(s->what, k, &id))
		id = s->flags;
	kv_close(c);
	return id - s->flags;
}

static void
search_job(struct kv *kv, void *arg)
{
	struct search *s = arg;
	uint32_t id = CL_ID_FIRST;
	struct cl_id_range r;

	s->found = 0;
	while (id && !s->found && cl_id_ranges_next(s->ranges, id, &r)) {
		id = next_stored(kv, s, r.first);
		s->found = id < r.end ? id : 0;
	}
}

static bool
has_keys(struct st_node *n, struct str ranges, const struct leavings *what,
    uint32_t flags)
{
	struct st_scratch *scratch = st_scratch_new(n, "leavings");
	struct search s = {scratch->arena, ranges, what, flags, 0};
	bool found = engine_run(n->engine, ST_LANE_META, ENGINE_READ,
			 search_job, &s) != ENGINE_OK ||
		     s.found;

	/* Otherwise the id might have to wait for its turn. */
	if (s.found && what->file == KV_HISTORY)
		st_changed_make_due(n->changed, s.found);
	else if (s.found && n->purger)
		n->purger->lost_track = true;
	st_scratch_free(scratch);
	return found;
}

bool
st_purge_has_left(struct st_node *n, struct str ranges)
{
	/* prune.c removes these. */
	static const struct leavings history = {.file = KV_HISTORY};
	static const struct leavings deletions = {
	    .file = KV_META, .letter = ST_RANGE_RECORD};

	for (size_t i = 0; i < sizeof leavings / sizeof *leavings; i++)
		if (has_keys(n, ranges, &leavings[i], 0) ||
		    (leavings[i].letter == ST_TALLY_RECORD &&
			has_keys(n, ranges, &leavings[i], CL_TALLY_KEY)))
			return true;
	return has_keys(n, ranges, &history, 0) ||
	       has_keys(n, ranges, &deletions, 0);
}

bool
st_purge_require_catalog(struct st_node *n, struct arena *a)
{
	struct buf value;

	buf_init(&value, a);
	buf_u8(&value, REQUIRED_FORMAT);
	buf_le64(&value, cl_catalog_version(n->catalog.snap));
	return st_record_put(n, REQUIRED_KEY, buf_view(&value)) == ENGINE_OK;
}

/* After a restart, the catalog may come from a replica that is far behind. */
static bool
is_too_old(struct st_node *n, struct arena *a, uint64_t version)
{
	struct str value;
	struct cur c;

	if (n->catalog.followed || !st_record_get(n, REQUIRED_KEY, a, &value))
		return false;
	c = cur_of(value);
	return cur_u8(&c) != REQUIRED_FORMAT || version < cur_le64(&c);
}

/* ---- the sweep ---- */

/* After a change, and now and then: a member that is behind, or a part that was
 * prepared before the table went, may still bring rows of it. */
void
st_purge(struct st_node *n, struct arena *a, const struct st_id_set *written)
{
	const struct cl_catalog *c = st_catalog_pin(n, a);
	uint64_t version = cl_catalog_version(c);
	bool has_room = engine_writable(n->engine);
	struct st_purger *x = n->purger;
	bool released;

	if (!x) {
		x = n->purger = NEW(n->arena, struct st_purger);
		x->suspects.arena = n->arena;
	}
	for (uint32_t i = 0; i < written->n; i++)
		if (table_dropped(c, written->ids[i]))
			st_id_set_add(&x->suspects, written->ids[i]);
	if (is_too_old(n, a, version))
		return;
	/* A full disk must not have to wait for the catalog's nodes. */
	if (!st_past_drops_learn(n, version) && !has_room)
		st_dropped_give_up(n, ST_DROPS_ALL);
	released = st_dropped_release(
	    n, has_room && !mutate("dropped_purged_under_hold")
		   ? st_holds_keep_dropped(n)
		   : UINT64_MAX);
	st_dropped_store(n);
	if (!released && x->version == version && ++x->skipped < PURGE_EVERY &&
	    has_room)
		return;
	x->skipped = 0;
	x->lost_track |= !has_room;
	purge_dropped(n, a, c);
}
