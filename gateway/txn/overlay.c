/* Changes are written once and never altered. The tree over them copies a node
 * when a view or a mark may hold it, so a statement of many rows copies each
 * node once at most. */
#include "gateway/txn/overlay.h"

#include "base/arena_evict.h"
#include "base/guard.h"
#include "base/guard_copy.h"
#include "base/map.h"
#include "base/mutate.h"
#include "base/spill.h"
#include "cluster/chunk.h"
#include "expr/series/layout.h"
#include "gateway/txn/capture.h"
#include "gateway/txn/departure.h"
#include "gateway/txn/overlay_tree.h"

/* What a write takes in a proposal besides its keys and value. */
#define CHANGE_BYTES 64u
/* Below this much memory nothing is tidied. */
#define TIDY_MIN (1u << 20)
/* What a key takes here besides CHANGE_BYTES, generously. */
#define KEY_OVERHEAD 256u
/* Pages on disk are evicted after this many bytes of traffic, or this fraction
 * of the whole, which bounds the cost of mapping them again. */
#define EVICT_MIN      (32u << 20)
#define EVICT_FRACTION 16u
/* The tree's pages go too, if there was at most one search in so many bytes of
 * traffic. Each search may have to map a page again. */
#define BYTES_PER_SEARCH (16u << 10)
#define SEQUENCE_BYTES   (64u + CHANGE_BYTES)
#define FEW_TABLES       8u

struct gw_overlay {
	struct arena *arena;
	struct arena *changes; /* with their keys and values */
	struct arena *nodes;   /* NULL: they are with the changes, as yet */
	struct arena *index_arena;
	uint32_t refs;
	struct gw_overlay_table *tables;
	uint32_t n_tables;
	struct map *table_index; /* by id; NULL while they are few */
	struct gw_overlay_node *root;
	const struct gw_row_change *newest;
	/* No change is above this key, which a cut may have removed. */
	uint32_t top_table;
	struct str top_key;
	size_t checked_bytes; /* of `arena`, when it last passed arena_check */
	struct gw_overlay_index *indexes;
	uint64_t turn; /* raised whenever a caller keeps the root */
	uint64_t seq;
	struct ex_chunk_id chunks;
	size_t paged_in; /* bytes since the last eviction */
	size_t searches; /* changes since then that were not appended */
	const struct spill *spill;
	bool has_large, ordered, has_departures;
	struct gw_tables_read tables_read;
	struct gw_keys_off keys_off;
	struct gw_overlay_sent sent;
	struct gw_capture capture;
	struct map *own_versions; /* by table id; may be NULL */
	uint64_t follows;
};

/* A change in memory. Its key and value follow. */
struct stored {
	struct gw_row_change change;
	const struct gw_departure *departures; /* from its key, newest first */
};

static struct arena *
pool_new(const struct gw_overlay *o)
{
	struct arena *pool = arena_new(o->arena, "write set");

	arena_spill(pool, o->spill);
	return pool;
}

struct gw_overlay *
gw_overlay_new(struct arena *parent, const struct spill *spill)
{
	struct arena *a = arena_new(parent, "transaction");
	struct gw_overlay *o = NEW(a, struct gw_overlay);

	o->arena = a;
	o->spill = spill;
	o->changes = pool_new(o);
	o->refs = 1;
	return o;
}

void
gw_overlay_ref(struct gw_overlay *o)
{
	o->refs++;
}

void
gw_overlay_unref(struct gw_overlay *o)
{
	if (!o)
		return;
	ASSERT(o->refs > 0);
	if (--o->refs == 0)
		arena_free(o->arena);
}

void
gw_overlay_unref_ev(void *overlay)
{
	gw_overlay_unref(overlay);
}

struct str
gw_row_name(struct arena *a, uint32_t table, struct str key)
{
	struct buf b;

	buf_init(&b, a);
	buf_be32(&b, table);
	buf_str(&b, key);
	return buf_view(&b);
}

struct arena *
gw_overlay_arena(struct gw_overlay *o)
{
	return o->arena;
}

/* ---- tables ---- */

static struct gw_overlay_table *
find_table(const struct gw_overlay *o, uint32_t id)
{
	struct gw_overlay_table *t = o->tables;

	if (o->table_index)
		return map_get(o->table_index, MAP_KEY(&id));
	while (t && t->t->id != id)
		t = t->next;
	return t;
}

const struct gw_overlay_table *
gw_overlay_table(const struct gw_overlay *o, uint32_t id)
{
	return find_table(o, id);
}

static void
index_tables(struct gw_overlay *o)
{
	struct map *index = map_new(o->arena);

	for (const struct gw_overlay_table *t = o->tables; t; t = t->next)
		map_put(index, MAP_KEY(&t->t->id), find_table(o, t->t->id));
	o->table_index = index;
}

static void
release_table(void *arg)
{
	struct gw_overlay_table *t = arg;

	cl_catalog_unref(t->held);
}

struct gw_overlay_table *
gw_overlay_add_table(
    struct gw_overlay *o, const struct cl_table *t, struct cl_catalog *held)
{
	struct gw_overlay_table *mine = NEW(o->arena, struct gw_overlay_table);

	mine->t = t;
	mine->owner = o;
	mine->held = cl_catalog_ref(held);
	arena_cleanup(o->arena, release_table, mine);
	mine->next = o->tables;
	o->tables = mine;
	if (o->table_index)
		map_put(o->table_index, MAP_KEY(&t->id), mine);
	else if (++o->n_tables > FEW_TABLES)
		index_tables(o);
	return mine;
}

const struct gw_own_versions *
gw_overlay_own_versions(const struct gw_overlay *o, uint32_t table)
{
	return o->own_versions ? map_get(o->own_versions, MAP_KEY(&table))
			       : NULL;
}

uint64_t
gw_overlay_follows(const struct gw_overlay *o)
{
	return o->follows;
}

static void
note_version(
    struct gw_overlay *o, const struct cl_table *then, uint64_t version)
{
	struct gw_own_versions *v;

	if (!o->own_versions)
		o->own_versions = map_new(o->arena);
	v = map_get(o->own_versions, MAP_KEY(&then->id));
	if (!v) {
		v = NEW(o->arena, struct gw_own_versions);
		map_put(o->own_versions, MAP_KEY(&then->id), v);
	}
	if (v->last != then->version)
		v->before = then->version;
	v->last = version;
	v->time = ++o->follows;
}

void
gw_overlay_follow(struct gw_overlay *o, uint32_t table,
    const struct cl_catalog *from, struct cl_catalog *to)
{
	struct gw_overlay_table *t = find_table(o, table);
	const struct cl_table *then = cl_catalog_table(from, table);
	const struct cl_table *now = cl_catalog_table(to, table);

	if (then && now && then->version != now->version)
		note_version(o, then, now->version);
	if (!t || !then || !now || now == then ||
	    then->version != t->t->version)
		return;
	cl_catalog_unref(t->held);
	t->held = cl_catalog_ref(to);
	t->t = now;
}

void
gw_overlay_follow_table(
    const struct gw_overlay_table *which, struct cl_catalog *to)
{
	struct gw_overlay_table *t = which->owner->tables;

	while (t != which)
		t = t->next;
	/* A commit in progress may still point into the old definition. */
	cl_catalog_keep(t->held, t->owner->arena);
	t->held = cl_catalog_ref(to);
	t->t = cl_catalog_table(to, t->t->id);
}

/* ---- putting ---- */

size_t
gw_change_bytes(const struct gw_row_change *c)
{
	if (!c->value.len && cl_is_chunk(c->key))
		return CL_CHUNK_DELETION_BYTES;
	/* The tree's totals must not change with an overwritten value. */
	if (c->table->is_sequence)
		return SEQUENCE_BYTES;
	/* The key stands in the condition and in the write. */
	return c->idle && !c->restamps
		   ? 0
		   : 2 * c->key.len + c->value.len + CHANGE_BYTES;
}

void
gw_overlay_paged_in(struct gw_overlay *o, size_t bytes)
{
	o->paged_in += bytes;
	if (o->paged_in < EVICT_MIN ||
	    o->paged_in < arena_spilled(o->changes) / EVICT_FRACTION)
		return;
	arena_evict(o->changes);
	if (o->nodes && o->searches <= o->paged_in / BYTES_PER_SEARCH)
		arena_evict(o->nodes);
	o->paged_in = o->searches = 0;
}

static struct stored *
stored_of(const struct gw_row_change *c)
{
	return (struct stored *)(uintptr_t)c;
}

/* Bulk writes mostly ascend, and then need no search. */
static bool
is_beyond(const struct gw_overlay *o, uint32_t table, struct str key)
{
	return table != o->top_table ? table > o->top_table
				     : str_cmp(key, o->top_key) > 0;
}

static const struct gw_departure *
departures_from(const struct gw_overlay *o, uint32_t table, struct str key)
{
	const struct gw_row_change *c =
	    o->has_departures ? gw_overlay_any(o, table, key) : NULL;

	return c ? stored_of(c)->departures : NULL;
}

/* The nodes of a large tree get pages of their own, because only they are
 * accessed at random. */
static void
store(struct gw_overlay *o, const struct gw_row_change *c, uint64_t seq)
{
	size_t size = sizeof(struct stored) + c->key.len + c->value.len;
	struct stored *s = arena_alloc_raw(o->changes, size);
	struct gw_row_change *mine = &s->change;
	char *key = (char *)(s + 1), *value = key + c->key.len;
	bool beyond = is_beyond(o, c->table->t->id, c->key);
	size_t keys = gw_tree_count(o->root, GW_TREE_ALL);

	s->departures =
	    beyond ? NULL : departures_from(o, c->table->t->id, c->key);
	*mine = *c;
	if (c->key.len)
		memcpy(key, c->key.p, c->key.len);
	mine->key = str_of(key, c->key.len);
	mine->value = guard_copy(value, c->value);
	mine->seq = seq;
	mine->older = o->newest;
	o->newest = mine;
	o->has_large |= c->large;
	if (!o->nodes && arena_bytes(o->changes) >= TIDY_MIN)
		o->nodes = pool_new(o);
	o->searches += !beyond;
	if (beyond) {
		o->top_table = c->table->t->id;
		o->top_key = str_of(key, c->key.len);
	}
	o->root = (beyond ? gw_tree_append : gw_tree_put)(
	    o->nodes ? o->nodes : o->changes, o->turn, o->root, mine);
	if (c->table->sent && keys == gw_tree_count(o->root, GW_TREE_ALL) &&
	    !mutate("sent_row_replaced"))
		o->sent.intact = false;
	gw_overlay_paged_in(o, size);
}

static struct err *
check_growth(struct gw_overlay *o)
{
	size_t bytes = arena_bytes(o->arena);

	if (bytes != o->checked_bytes)
		TRY(arena_check(o->changes));
	o->checked_bytes = bytes;
	return NULL;
}

struct err *
gw_overlay_put(struct gw_overlay *o, const struct gw_row_change *c)
{
	ASSERT(!(c->idle && c->value.len));
	store(o, c, ++o->seq);
	return check_growth(o);
}

struct err *
gw_overlay_put_as(struct gw_overlay *o, const struct gw_row_change *c)
{
	store(o, c, c->seq);
	return check_growth(o);
}

void
gw_overlay_overwrite(const struct gw_row_change *c, struct str value)
{
	struct gw_overlay *o = c->table->owner;
	char *room = value.len <= c->value.len
			 ? (char *)(uintptr_t)c->value.p
			 : arena_alloc_raw(o->changes, value.len);

	ASSERT(c->table->is_sequence || cl_id_is_temp(c->table->t->id));
	ASSERT(c->value.len && value.len);
	stored_of(c)->change.value = guard_copy(room, value);
	o->sent.intact &= !c->table->sent;
}

bool
gw_overlay_has_large(const struct gw_overlay *o)
{
	return o->has_large;
}

const struct gw_row_change *
gw_overlay_get(const struct gw_overlay *o, uint32_t table, struct str key)
{
	const struct gw_row_change *c = gw_overlay_any(o, table, key);

	return c && !c->idle ? c : NULL;
}

size_t
gw_overlay_bytes(const struct gw_overlay *o)
{
	return gw_tree_bytes(o->root);
}

size_t
gw_overlay_view_bytes(struct gw_overlay_view v)
{
	return gw_tree_bytes(v.root);
}

size_t
gw_overlay_excess(const struct gw_overlay *o)
{
	size_t bytes = arena_bytes(o->changes);

	return o->spill && bytes > o->spill->memory ? bytes - o->spill->memory
						    : 0;
}

/* ---- departures ---- */

uint64_t
gw_overlay_next_seq(const struct gw_overlay *o)
{
	return o->seq + 1;
}

static void
add_departure(
    struct gw_overlay *o, uint64_t time, enum sql_fate fate, struct str to)
{
	struct stored *s = stored_of(o->newest);
	struct gw_departure *d = arena_alloc_raw(o->changes, sizeof *d);

	*d = (struct gw_departure){time, fate,
	    to.len ? arena_str(o->changes, to) : STR_NONE, s->departures};
	s->departures = d;
	o->has_departures = true;
	gw_overlay_paged_in(o, sizeof *d + to.len);
}

void
gw_overlay_note_departure(
    struct gw_overlay *o, const struct sql_write *w, uint64_t time)
{
	enum sql_fate fate = w->leaves         ? SQL_FATE_LEFT
			     : w->moves_to.len ? SQL_FATE_REKEYED
					       : SQL_FATE_DELETED;

	if (w->kind == SQL_DELETE && !w->table->index)
		add_departure(o, time, fate, w->moves_to);
}

const struct gw_departure *
gw_overlay_departure(
    const struct gw_overlay *o, uint32_t table, struct str key, uint64_t time)
{
	const struct gw_departure *d = departures_from(o, table, key);
	const struct gw_departure *first = NULL;

	for (; d && d->time > time; d = d->earlier)
		first = d;
	return first;
}

/* ---- indexes ---- */

struct ex_chunk_id *
gw_overlay_chunks(struct gw_overlay *o)
{
	return &o->chunks;
}

struct gw_capture *
gw_overlay_capture(struct gw_overlay *o)
{
	return &o->capture;
}

bool *
gw_overlay_ordered(struct gw_overlay *o)
{
	return &o->ordered;
}

const struct gw_row_change *
gw_overlay_newest(const struct gw_overlay *o)
{
	return o->newest;
}

struct gw_overlay_index *
gw_overlay_index(struct gw_overlay *o, uint32_t id, uint32_t version)
{
	struct gw_overlay_index *x = o->indexes;

	while (x && (x->id != id || x->version != version))
		x = x->next;
	if (x)
		return x;
	if (!o->index_arena)
		o->index_arena = arena_new(o->arena, "write set indexes");
	x = NEW(o->index_arena, struct gw_overlay_index);
	*x = (struct gw_overlay_index){.id = id,
	    .version = version,
	    .entries = gw_overlay_new(o->index_arena, o->spill),
	    .next = o->indexes};
	return o->indexes = x;
}

/* ---- changes that were sent early ---- */

struct gw_overlay_sent *
gw_overlay_sent(struct gw_overlay *o)
{
	return &o->sent;
}

void
gw_overlay_note_sent(struct gw_overlay *o, const struct gw_row_change *c)
{
	for (struct gw_overlay_table *t = o->tables; t; t = t->next)
		t->sent |= t->t->id == c->table->t->id;
	if (!o->sent.newest || c->seq > o->sent.newest->seq)
		o->sent.newest = c;
	o->sent.intact = true;
}

/* ---- states ---- */

struct gw_overlay_view
gw_overlay_now(struct gw_overlay *o)
{
	o->turn++;
	return (struct gw_overlay_view){o->root};
}

struct gw_overlay_mark
gw_overlay_mark(struct gw_overlay *o)
{
	return (struct gw_overlay_mark){
	    gw_overlay_now(o), gw_overlay_bytes(o), o->tables_read.n};
}

struct gw_keys_off *
gw_overlay_keys_off(struct gw_overlay *o)
{
	return &o->keys_off;
}

struct gw_tables_read *
gw_overlay_tables_read(struct gw_overlay *o)
{
	return &o->tables_read;
}

void
gw_overlay_cut(struct gw_overlay *o, struct gw_overlay_mark m)
{
	/* The tree is the overlay's own; views only keep others from
	 * changing it. */
	o->root = (struct gw_overlay_node *)(uintptr_t)m.view.root;
	if (m.tables_read < o->tables_read.n)
		o->tables_read.n = (uint32_t)m.tables_read;
	o->turn++;
	/* A state that has the newest one has the older ones too. */
	if (o->sent.intact && !mutate("sent_rows_outlive_cut"))
		o->sent.intact =
		    gw_tree_find(o->root, o->sent.newest->table->t->id,
			o->sent.newest->key) == o->sent.newest;
}

static size_t
pool_size(const struct arena *pool)
{
	return pool ? arena_bytes(pool) + arena_spilled(pool) : 0;
}

/* One departure stands for all of a key, which bounds their memory. */
static bool
copy_ev(void *arg, const struct gw_row_change *c)
{
	const struct gw_departure *d = stored_of(c)->departures;

	store(arg, c, c->seq);
	if (d)
		add_departure(arg, d->time, SQL_FATE_UNKNOWN, STR_NONE);
	return true;
}

void
gw_overlay_tidy(struct gw_overlay *o)
{
	struct gw_overlay old = *o;
	size_t used = pool_size(o->changes) + pool_size(o->nodes);
	size_t keys = gw_tree_count(o->root, GW_TREE_ALL);

	if (o->refs > 1 || o->sent.intact || used < TIDY_MIN ||
	    used < 4 * (gw_overlay_bytes(o) + keys * KEY_OVERHEAD))
		return;
	o->changes = pool_new(o);
	o->nodes = o->index_arena = NULL;
	o->root = NULL;
	o->newest = NULL;
	o->top_table = 0;
	o->top_key = STR_NONE;
	o->indexes = NULL;
	gw_tree_walk(old.root, GW_TREE_ALL, 0, keys, copy_ev, o);
	arena_free(old.changes);
	arena_free(old.nodes);
	arena_free(old.index_arena);
}

/* ---- reading ---- */

const struct gw_row_change *
gw_overlay_find(struct gw_overlay_view v, uint32_t table, struct str key)
{
	const struct gw_row_change *c = gw_tree_find(v.root, table, key);

	return c && !c->idle ? c : NULL;
}

const struct gw_row_change *
gw_overlay_any(const struct gw_overlay *o, uint32_t table, struct str key)
{
	return is_beyond(o, table, key) ? NULL
					: gw_tree_find(o->root, table, key);
}

static const struct gw_row_change *
within(uint32_t table, const struct gw_row_change *c)
{
	guard_count(1);
	return c && c->table->t->id == table ? c : NULL;
}

const struct gw_row_change *
gw_overlay_from(
    struct gw_overlay_view v, uint32_t table, struct str key, bool above)
{
	return within(
	    table, gw_tree_from(v.root, GW_TREE_WRITES, table, key, above));
}

const struct gw_row_change *
gw_overlay_row_from(
    struct gw_overlay_view v, uint32_t table, struct str key, bool above)
{
	return within(
	    table, gw_tree_from(v.root, GW_TREE_ROWS, table, key, above));
}

/* An empty upper bound is the start of the next table. */
static uint32_t
table_of_end(uint32_t table, struct str end)
{
	return end.len ? table : table + 1;
}

const struct gw_row_change *
gw_overlay_row_below(struct gw_overlay_view v, uint32_t table, struct str to)
{
	return within(table,
	    gw_tree_below(v.root, GW_TREE_ROWS, table_of_end(table, to), to));
}

size_t
gw_overlay_rank(struct gw_overlay_view v, uint32_t table, struct str key)
{
	return gw_tree_rank(v.root, table, key);
}

size_t
gw_overlay_count(
    struct gw_overlay_view v, uint32_t table, struct str start, struct str end)
{
	size_t lo = gw_tree_rank(v.root, table, start);
	size_t hi = gw_tree_rank(v.root, table_of_end(table, end), end);

	return hi > lo ? hi - lo : 0;
}

size_t
gw_overlay_size(struct gw_overlay_view v)
{
	return gw_tree_count(v.root, GW_TREE_ALL);
}

bool
gw_change_matters(const struct gw_row_change *c)
{
	return !c->idle ||
	       (c->cond != GW_IF_ABSENT && c->cond != GW_IF_STILL_ABSENT);
}

void
gw_overlay_walk(struct gw_overlay_view v, size_t first, size_t end,
    bool (*fn)(void *arg, const struct gw_row_change *c), void *arg)
{
	gw_tree_walk(v.root, GW_TREE_ALL, first, end, fn, arg);
}

static bool
take_ev(void *arg, const struct gw_row_change *c)
{
	*(const struct gw_row_change **)arg = c;
	return false;
}

const struct gw_row_change *
gw_overlay_at(struct gw_overlay_view v, size_t rank)
{
	const struct gw_row_change *c = NULL;

	gw_overlay_walk(v, rank, rank + 1, take_ev, (void *)&c);
	ASSERT(c);
	return c;
}

struct visit {
	void (*fn)(void *arg, const struct gw_row_change *c);
	void *arg;
};

static bool
visit_ev(void *arg, const struct gw_row_change *c)
{
	const struct visit *v = arg;

	if (gw_change_matters(c))
		v->fn(v->arg, c);
	return true;
}

void
gw_overlay_each(struct gw_overlay_view v, size_t first, size_t end,
    void (*fn)(void *arg, const struct gw_row_change *c), void *arg)
{
	gw_overlay_walk(v, first, end, visit_ev, &(struct visit){fn, arg});
}

void
gw_overlay_rows(struct gw_overlay_view v, uint32_t table,
    void (*fn)(void *arg, const struct gw_row_change *c), void *arg)
{
	gw_tree_walk(v.root, GW_TREE_ROWS,
	    gw_tree_rank(v.root, table, STR_NONE),
	    gw_tree_rank(v.root, table + 1, STR_NONE), visit_ev,
	    &(struct visit){fn, arg});
}
