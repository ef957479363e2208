#include "storage/index/unique.h"

#include "base/log.h"
#include "base/map.h"
#include "base/mutate.h"
#include "cluster/row.h"
#include "expr/enum.h"
#include "expr/table.h"
#include "storage/index/unique_int.h"
#include "storage/raft/catalog.h"
#include "storage/state/txns.h"
#include "storage/txn/settle.h"

#define LOOK_ROWS    1000u
#define LATER_US     50000u
#define PAUSE_MAX_US 100000u

/* One slot of an index. */
struct walk {
	struct arena *arena;
	uint32_t index;
	struct st_gid gid;
	bool wanted; /* asked for, and nobody is at it */
	enum st_index_state state;
	uint64_t fence;  /* parts prepared up to this entry go first; 0: not
			  * known */
	bool clear;      /* they went */
	struct buf upto; /* the last row that is done, its whole key */
	bool again;      /* the next one was tried in vain */
	struct str why;
	uint8_t session[16];
	uint64_t sequence;
};

void
st_unique_init(struct st_node *n)
{
	n->unique.walks = map_new(n->arena);
	cond_init(&n->unique.wake, n->world);
}

void
st_unique_wake(struct st_node *n)
{
	cond_signal(&n->unique.wake);
}

static struct walk *
walk_of(struct st_node *n, uint32_t index, struct st_gid gid)
{
	struct {
		uint32_t index, slot;
	} key = {index, gid.slot};
	struct walk *w = map_get(n->unique.walks, MAP_KEY(&key));
	struct arena *a;

	if (w)
		return w;
	a = arena_new(n->arena, "unique");
	w = NEW(a, struct walk);
	w->arena = a;
	w->index = index;
	w->state = ST_INDEX_FILL;
	buf_init(&w->upto, a);
	world_random(n->world, w->session, sizeof w->session);
	map_put(n->unique.walks, MAP_KEY(&key), w);
	return w;
}

enum st_index_state
st_unique_ask(struct st_node *n, const struct cl_index *def, struct st_gid gid,
    struct str *why)
{
	struct walk *w = walk_of(n, def->id, gid);

	*why = w->why;
	w->gid = gid;
	if (w->state != ST_INDEX_FILL)
		return w->state;
	w->wanted = true;
	st_unique_wake(n);
	return ST_INDEX_FILL;
}

/* ---- reading rows ---- */

struct batch {
	struct st_claims claims; /* the arena is a root */
	struct str from;         /* behind this key */
	uint32_t n_slots;
	struct str upto; /* looked at so far */
	struct map *values;
	size_t bytes;
	bool end;
	struct str why; /* a row has no key */
};

/* A column became NOT NULL with the index, for a primary key: writers that know
 * the one know the other, and what was there before is looked at here. */
static struct err *
check_nulls(const struct st_claims *c, const struct val *vals)
{
	const struct cl_index *x = c->def;

	for (uint32_t i = 0; i < x->n_columns; i++) {
		const struct cl_column *col =
		    cl_table_column_id(c->table, x->columns[i].column);

		if (vals[i].null && col && (col->flags & CL_COL_NOT_NULL))
			return ERR(c->arena, ERRCODE_NOT_NULL_VIOLATION,
			    "column \"%.*s\" of relation \"%.*s\" contains "
			    "null values",
			    STR_FMT(col->name), STR_FMT(c->table->name));
	}
	return NULL;
}

/* *fits false: the batch ends before this row. */
static struct err *
add_row(struct batch *b, const struct ex_index *x, struct str key,
    struct str row, bool *fits)
{
	struct st_claims *c = &b->claims;
	struct st_claim k = {.key = arena_str(c->arena, key)};
	const struct cl_table *entries = c->def->entries;
	struct cl_row_head h;
	struct ex_entry e;
	struct buf out;

	*fits = true;
	if (!cl_row_head(row, &h) || (h.flags & CL_ROW_TOMBSTONE))
		return NULL;
	k.stamp = h.stamp;
	k.pk = str_skip(k.key, CL_KEY_PREFIX);
	TRY(ex_index_row_entry(
	    c->arena, x, k.pk, arena_str(c->arena, row), &e));
	if (!e.in)
		return check_nulls(c, e.vals);
	k.vals = e.vals;
	k.slot = ex_table_slot(entries, b->n_slots, e.key);
	buf_init(&out, c->arena);
	ex_table_row_key(&out, entries, k.slot, e.key);
	k.entry_key = buf_view(&out);
	/* One whose value a row before it has: another batch finds out. */
	*fits =
	    !map_get(b->values, k.entry_key) || mutate("unique_batch_unlooked");
	if (!*fits)
		return NULL;
	map_put(b->values, k.entry_key, b);
	buf_init(&out, c->arena);
	TRY(ex_table_row(c->arena, entries, e.vals, CL_VALUE_MAX, &out));
	k.entry = buf_view(&out);
	b->bytes += k.key.len + k.entry_key.len + k.entry.len;
	c->list[c->n++] = k;
	return NULL;
}

static struct err *
read_rows(struct batch *b, struct kv_cur *cur, const struct ex_index *x)
{
	struct st_claims *c = &b->claims;
	struct buf prefix, from;
	struct str k, v;
	uint32_t looked = 0;
	bool more, fits = true;

	buf_init(&prefix, c->arena);
	cl_key_prefix(&prefix, c->table->id, c->gid.slot);
	buf_init(&from, c->arena);
	buf_str(&from, b->from.len ? b->from : buf_view(&prefix));
	if (b->from.len)
		buf_u8(&from, 0); /* behind it */
	more = kv_seek(cur, buf_view(&from), &k, &v);
	while (more && str_has_prefix(k, buf_view(&prefix)) &&
	       looked++ < LOOK_ROWS && c->n < ST_CLAIMS_MAX &&
	       b->bytes < ST_CLAIMS_BYTES) {
		struct str key = arena_str(c->arena, k);

		TRY(add_row(b, x, key, v, &fits));
		if (!fits)
			return NULL;
		b->upto = key;
		more = kv_next(cur, &k, &v);
	}
	b->end = !more || !str_has_prefix(k, buf_view(&prefix));
	return NULL;
}

static void
read_job(struct kv *kv, void *arg)
{
	struct batch *b = arg;
	struct st_claims *c = &b->claims;
	struct kv_cur *cur = kv_open(kv, KV_ROWS);
	struct ex_index *x;
	struct err *e;

	c->n = 0;
	b->end = false;
	b->upto = STR_NONE;
	b->values = map_new(c->arena);
	b->bytes = 0;
	e = ex_index_open(c->arena, c->table, c->def, &x);
	if (!e)
		e = read_rows(b, cur, x);
	b->why = e ? st_index_failure(c->arena, e) : STR_NONE;
	kv_close(cur);
}

/* ---- a batch ---- */

static void
end_walk(struct st_node *n, struct walk *w, enum st_index_state to)
{
	w->state = to;
	if (to == ST_INDEX_FAILED)
		LOG(n->world, LOG_WARN, "index", "failed",
		    "index=%u placement=%u slot=%u why=\"%.*s\"", w->index,
		    w->gid.placement, w->gid.slot, STR_FMT(w->why));
	cond_broadcast(&n->fill.done);
}

/* In PostgreSQL's words; what follows the line is the detail. */
static struct str
duplicate(struct arena *a, const struct cl_catalog *c,
    const struct cl_index *def, const struct st_claim *k)
{
	const struct ex_user_types labels = ex_enum_labels_of(c);
	struct buf b;

	buf_init(&b, a);
	buf_printf(&b, "%s could not create unique index \"%.*s\"\n",
	    ERRCODE_UNIQUE_VIOLATION, STR_FMT(def->name));
	ex_user_types_use(&labels);
	ex_entry_text(&b, &ex_env_default, def->entries, k->vals);
	ex_user_types_use(NULL);
	buf_str(&b, STR(" is duplicated."));
	return buf_view(&b);
}

/* The rows before the first one that is not done need not be read again. */
static const struct st_claim *
first_left(const struct st_claims *c, struct walk *w)
{
	uint32_t i = 0;

	while (i < c->n && c->list[i].done)
		i++;
	if (i) {
		w->upto.len = 0;
		buf_str(&w->upto, c->list[i - 1].key);
	}
	return i < c->n ? &c->list[i] : NULL;
}

/* False: a group could not be asked; the walk goes on at another time. */
static bool
take(struct st_node *n, struct walk *w, struct batch *b)
{
	struct st_claims *c = &b->claims;
	enum st_claimed got = c->n ? st_claim_all(c) : ST_CLAIMED;
	const struct st_claim *left = first_left(c, w);

	w->again = left != NULL;
	switch (got) {
	case ST_CLAIMED:
		if (b->upto.len) {
			w->upto.len = 0;
			buf_str(&w->upto, b->upto);
		}
		if (b->why.len) {
			w->why = arena_str(w->arena, b->why);
			end_walk(n, w, ST_INDEX_FAILED);
		} else if (b->end) {
			end_walk(n, w, ST_INDEX_WHOLE);
		}
		return true;
	case ST_CLAIM_TAKEN:
		w->why = duplicate(w->arena, c->catalog, c->def, left);
		end_walk(n, w, ST_INDEX_FAILED);
		return true;
	case ST_CLAIM_AGAIN:
		return true;
	case ST_CLAIM_LATER:
		return false;
	}
	UNREACHABLE();
}

static bool
one_batch(struct st_node *n, struct walk *w)
{
	struct st_scratch *s = st_scratch_new(n, "unique");
	struct batch b = {.from = buf_view(&w->upto)};
	struct st_claims *c = &b.claims;
	bool on = false;

	c->node = n;
	c->arena = s->arena;
	c->catalog = st_catalog_pin(n, s->arena);
	c->def = cl_catalog_index(c->catalog, w->index);
	c->table = c->def ? cl_catalog_table(c->catalog, c->def->table) : NULL;
	c->gid = w->gid;
	c->again = w->again;
	memcpy(c->session, w->session, sizeof c->session);
	c->sequence = &w->sequence;
	c->list = NEW_N(s->arena, struct st_claim, ST_CLAIMS_MAX);
	if (c->table && c->def->entries) {
		b.n_slots =
		    cl_catalog_placement(c->catalog, c->table->placement)
			->n_slots;
		on = engine_run(n->engine, ENGINE_LANE_ANY, ENGINE_READ,
			 read_job, &b) == ENGINE_OK &&
		     take(n, w, &b);
	}
	st_scratch_free(s);
	return on;
}

/* ---- a slot ---- */

/* By what is known now. From the schema version of the index on every writer
 * knows it, but for parts that were prepared before. */
static bool
may_begin(struct st_node *n, struct walk *w)
{
	const struct cl_index *def =
	    cl_catalog_index(n->catalog.snap, w->index);
	struct st_group *g = st_group_find(n, w->gid.placement, w->gid.slot);
	const struct list *parts;

	if (!def || !def->entries || !g || g->state != ST_GROUP_LEADING ||
	    n->state != ST_NODE_SERVING)
		return false;
	if (w->clear)
		return true;
	if (st_group_applied_schema(g, def->table) < def->version)
		return false;
	if (!w->fence)
		w->fence = g->applied;
	parts = g->txns ? st_txns_parts(g->txns) : NULL;
	w->clear =
	    !parts || list_empty(parts) ||
	    LIST_ENTRY(parts->next, struct st_part, link)->e.index > w->fence;
	if (!w->clear)
		st_settle_old(g);
	return w->clear;
}

/* As long as it leads there. It rests as long as it works, so that others get
 * something done, too. */
static void
walk_slot(struct st_node *n, struct walk *w)
{
	while (w->state == ST_INDEX_FILL && may_begin(n, w)) {
		uint64_t from = world_mono_us(n->world), now;

		if (!one_batch(n, w))
			return;
		now = world_mono_us(n->world);
		fiber_sleep(n->world, now - from < PAUSE_MAX_US
					  ? now + (now - from)
					  : now + PAUSE_MAX_US);
	}
}

/* The next one that is asked for; those of indexes that are not being built any
 * more go, and there may be as many as slots. */
static struct walk *
next_walk(struct st_node *n)
{
	struct str key;
	size_t at = 0;
	void *v;

	while (map_next(n->unique.walks, &at, &key, &v)) {
		struct walk *w = v;
		const struct cl_index *def =
		    cl_catalog_index(n->catalog.snap, w->index);

		if (def && def->state == CL_INDEX_BUILDING) {
			if (w->wanted)
				return w;
			continue;
		}
		map_del(n->unique.walks, key);
		arena_free(w->arena);
	}
	return NULL;
}

static void
filler(void *arg)
{
	struct st_node *n = TAKE(struct st_node, arg, ST_NODE_MAGIC);

	while (n->state <= ST_NODE_SERVING) {
		struct walk *w = next_walk(n);

		if (!w) {
			cond_wait(&n->unique.wake, WORLD_FOREVER);
			continue;
		}
		w->wanted = false;
		walk_slot(n, w);
		/* It is asked for again as long as it is not done. */
		if (w->state == ST_INDEX_FILL)
			fiber_sleep(
			    n->world, world_mono_us(n->world) + LATER_US);
	}
	st_background_end(n);
}

void
st_unique_start(struct st_node *n)
{
	st_background(n, "unique", filler, n);
}
