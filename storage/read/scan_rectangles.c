/* A best-first search in the tree that the Z-order curve implies.
 *
 * A *cell* is the terms of one size class whose corners share their first bits
 * on the curve, so it is a range of keys. A queue holds cells and entries by
 * their gaps. A cell that leaves it is replaced by its entries if these are
 * few, and otherwise by smaller cells. */
#include "storage/read/scan_rectangles.h"

#include "base/heap.h"
#include "base/map.h"
#include "base/order.h"
#include "cluster/key.h"
#include "storage/read/scan_postings.h"

/* A cell with more entries is split. The limit grows with the rows that a
 * search has asked for, since it then needs whole cells anyway. */
#define CELL_ENTRIES_MIN 12u
#define CELL_ENTRIES_MAX 40u
#define CURVE_BITS       128u
/* A cell is halved so often before the search looks at the index again. */
#define HALVINGS_MIN 2u
#define HALVINGS_MAX 12u
/* The edge of a cell that faces an origin outside it is often empty. */
#define HALVINGS_OUTSIDE 4u
#define SPARSE_BITS      8u
/* The steps of one slice, on the node's loop and in a thread. A search that
 * moves to a thread starts again, so it gives up the loop early. */
#define STEPS_LOOP   2048u
#define STEPS_THREAD (1u << 19)
#define STEPS_A_SEEK 6u

struct cell {
	unsigned scale;
	unsigned bits;            /* that its corners share */
	struct ex_window corners; /* their extents */
};

struct item {
	double gap;
	struct str pk; /* of an entry; empty for a cell */
	uint16_t slot;
	struct cell cell; /* of an entry: only the class */
};

struct entry {
	unsigned scale;
	struct ex_window rectangle;
	struct str pk;
	uint16_t slot;
};

struct st_rectangles {
	struct st_scan_slice *slice;
	const struct ex_proximity *how;
	const struct st_selection *omitted;
	struct kv_cur *cur;
	struct buf term, key;
	struct str column; /* what the keys of the column begin with */
	uint64_t classes;  /* a bit for each that has entries */
	uint64_t steps;
	struct entry *entries; /* room for those of a cell */
	/* Of one search: */
	struct arena *arena;
	const struct ex_rect *origin;
	double bound;
	uint64_t wanted; /* rows so far */
	struct heap queue;
	struct map *seen; /* on the sphere, a row may have two entries */
};

/* ---- cells ---- */

/* Returns the cell of the first bits of a rectangle's corner. */
static struct cell
cell_around(unsigned scale, const struct ex_window *r, unsigned bits)
{
	struct cell c = {.scale = scale, .bits = bits};

	for (unsigned d = 0; d < 2; d++) {
		unsigned fixed = (bits + 1 - d) / 2;
		uint64_t open = fixed < 64 ? UINT64_MAX >> fixed : 0;

		c.corners.axes[d] = (struct ex_extent){
		    r->axes[d].min & ~open, r->axes[d].min | open};
	}
	return c;
}

static unsigned
common_bits(const struct ex_window *p, const struct ex_window *q)
{
	uint64_t x = p->axes[0].min ^ q->axes[0].min;
	uint64_t y = p->axes[1].min ^ q->axes[1].min;

	return (unsigned)u64_min(
	    x ? 2 * (unsigned)__builtin_clzll(x) : CURVE_BITS,
	    y ? 2 * (unsigned)__builtin_clzll(y) + 1 : CURVE_BITS);
}

static struct ex_window
last_corner(const struct cell *c)
{
	struct ex_window w = c->corners;

	for (int d = 0; d < 2; d++)
		w.axes[d].min = w.axes[d].max;
	return w;
}

/* ---- entries ---- */

static struct str
key_at(struct st_rectangles *r, unsigned scale, const struct ex_window *corner)
{
	r->term.len = 0;
	ex_window_put_corner(&r->term, scale, corner);
	r->key.len = CL_KEY_PREFIX;
	ex_term_key(&r->key, &(struct ex_term_query){EX_TERM_PREFIX,
				 r->how->column, .term = buf_view(&r->term)});
	r->steps += STEPS_A_SEEK;
	return buf_view(&r->key);
}

/* Returns false if the key is not of the column. */
static bool
read_entry(const struct st_rectangles *r, struct str key, struct entry *out)
{
	uint8_t room[EX_TERM_BYTES_MAX];
	struct cur rest;

	if (key.len <= r->column.len ||
	    !st_scan_same_walk(r->slice->scan, key, r->column) ||
	    key.p[CL_KEY_PREFIX] != r->column.p[CL_KEY_PREFIX])
		return false;
	rest = cur_of(str_skip(key, r->column.len));
	out->scale =
	    ex_window_get_term(ex_term_unescape(&rest, room), &out->rectangle);
	out->pk = str_of(rest.p, rest.left);
	out->slot = cl_key_slot_of(key);
	return out->scale <= EX_BOX_CLASS_MAX;
}

static int
by_pk(const void *pk, const void *candidate)
{
	const struct st_candidate *c = candidate;

	return str_cmp(
	    *(const struct str *)pk, str_skip(c->key, CL_KEY_PREFIX));
}

static bool
is_wanted(const struct st_rectangles *r, const struct entry *e)
{
	const struct st_scan *s = r->slice->scan;
	const struct st_selection *omitted = r->omitted;

	return e->pk.len && st_scan_asks_for(s, e->slot) &&
	       st_scan_owns(s, e->pk) &&
	       (!s->at.begun || str_cmp(e->pk, s->at.key) > 0) &&
	       st_scan_in_ranges(s, e->pk) &&
	       !(omitted->n && bsearch(&e->pk, omitted->list, omitted->n,
				   sizeof *omitted->list, by_pk));
}

/* ---- the queue ---- */

static bool
is_nearer(const void *x, const void *y)
{
	const struct item *p = x, *q = y;

	return p->gap != q->gap ? p->gap < q->gap : p->pk.len > q->pk.len;
}

static bool
windows_meet(const struct ex_window *p, const struct ex_window *q)
{
	for (int d = 0; d < 2; d++)
		if (p->axes[d].min > q->axes[d].max ||
		    p->axes[d].max < q->axes[d].min)
			return false;
	return true;
}

/* Returns NaN if the search has no use for anything in w. */
static double
gap_of(const struct st_rectangles *r, const struct ex_window *w)
{
	struct ex_rect bounds = ex_window_bounds(w);
	bool meets = !r->how->n_windows;
	double gap;

	for (uint32_t i = 0; i < r->how->n_windows; i++)
		meets |= windows_meet(w, &r->how->windows[i]);
	gap = ex_gap(r->how->metric, r->origin, &bounds, r->bound);
	return meets && gap <= r->bound ? gap : (double)NAN;
}

static struct item
item_of(const struct st_rectangles *r, struct cell c)
{
	uint64_t size = ex_box_longest(c.scale);
	struct ex_window reach = c.corners;

	for (int d = 0; d < 2; d++)
		reach.axes[d].max +=
		    u64_min(size, UINT64_MAX - reach.axes[d].max);
	return (struct item){gap_of(r, &reach), .cell = c};
}

static void
push(struct st_rectangles *r, const struct item *x)
{
	struct heap *q = &r->queue;

	if (isnan(x->gap))
		return;
	q->items =
	    arena_more(r->arena, q->items, q->n, &q->cap, sizeof *q->items);
	heap_push(q, arena_dup(r->arena, x, sizeof *x), is_nearer);
}

static void
push_entry(struct st_rectangles *r, const struct entry *e)
{
	struct item x = {.slot = e->slot, .cell.scale = e->scale};

	x.gap = is_wanted(r, e) ? gap_of(r, &e->rectangle) : (double)NAN;
	x.pk = e->pk;
	push(r, &x);
}

/* ---- the search ---- */

static bool
has_time(const struct st_rectangles *r)
{
	return r->steps <= (r->slice->scan->pooled ? STEPS_THREAD : STEPS_LOOP);
}

static uint32_t
cell_entries(const struct st_rectangles *r)
{
	return (uint32_t)u64_min(
	    CELL_ENTRIES_MIN + r->wanted / 2, CELL_ENTRIES_MAX);
}

/* Halves the cell again and again towards the origin, and queues all parts. */
static void
divide(struct st_rectangles *r, struct item nearest, unsigned halvings)
{
	unsigned scale = nearest.cell.scale;

	for (;
	     halvings && nearest.cell.bits < CURVE_BITS && !isnan(nearest.gap);
	     halvings--) {
		struct ex_window last = last_corner(&nearest.cell);
		unsigned bits = nearest.cell.bits + 1;
		struct item halves[2] = {
		    item_of(r, cell_around(scale, &nearest.cell.corners, bits)),
		    item_of(r, cell_around(scale, &last, bits))};
		bool upper =
		    isnan(halves[0].gap) || halves[1].gap < halves[0].gap;

		nearest = halves[upper];
		push(r, &halves[!upper]);
	}
	push(r, &nearest);
}

/* How closely the first entries of a full cell lie together suggests how small
 * its parts should be. If they are very close, the rest of the cell may be
 * empty, so it first shrinks to its last entry. */
static void
split(struct st_rectangles *r, const struct cell *c, const struct entry *first,
    const struct entry *sampled)
{
	unsigned dense = common_bits(&first->rectangle, &sampled->rectangle);
	struct ex_window corner = last_corner(c);
	unsigned bits = c->bits;
	struct entry last;
	struct item whole;
	struct str k, v;

	if (dense > bits + SPARSE_BITS &&
	    kv_seek_before(r->cur,
		cl_key_after_prefix(r->arena, key_at(r, c->scale, &corner)), &k,
		&v) &&
	    read_entry(r, k, &last))
		bits = (unsigned)u64_max(
		    bits, common_bits(&first->rectangle, &last.rectangle));
	whole = item_of(r, cell_around(c->scale, &first->rectangle, bits));
	divide(r, whole,
	    (unsigned)u64_min(u64_max(dense, bits + HALVINGS_MIN) - bits,
		whole.gap > 0 ? HALVINGS_OUTSIDE : HALVINGS_MAX));
}

static void
expand(struct st_rectangles *r, const struct cell *c)
{
	struct entry *entries = r->entries, e;
	uint32_t n = 0, most = cell_entries(r);
	struct str k, v;

	for (bool more =
		 kv_seek(r->cur, key_at(r, c->scale, &c->corners), &k, &v);
	     more && has_time(r) && read_entry(r, k, &e) &&
	     e.scale == c->scale &&
	     common_bits(&e.rectangle, &c->corners) >= c->bits;
	     more = kv_next(r->cur, &k, &v)) {
		r->steps++;
		if (n == most) {
			split(r, c, entries, &e);
			return;
		}
		e.pk = arena_str(r->arena, e.pk);
		if (c->bits < CURVE_BITS)
			entries[n++] = e;
		else
			push_entry(r, &e);
	}
	for (uint32_t i = 0; i < n; i++)
		push_entry(r, &entries[i]);
}

static bool
is_repeated(struct st_rectangles *r, struct item *x)
{
	if (r->how->metric.kind != EX_ON_SPHERE)
		return false;
	r->seen = r->seen ? r->seen : map_new(r->arena);
	if (map_get(r->seen, x->pk))
		return true;
	map_put(r->seen, x->pk, x);
	return false;
}

bool
st_rectangles_next(
    struct st_rectangles *r, uint32_t n, double bound, struct st_selection *to)
{
	struct st_scan *s = r->slice->scan;
	struct item *x;

	r->bound = bound;
	r->wanted += n;
	while (
	    n && has_time(r) && (x = heap_top(&r->queue)) && x->gap <= bound) {
		heap_replace_top(&r->queue, NULL, is_nearer);
		if (!x->pk.len) {
			expand(r, &x->cell);
		} else if (!is_repeated(r, x)) {
			st_selection_add(to, r->slice, x->slot, x->pk, x->gap);
			n--;
		}
	}
	if (has_time(r))
		return true;
	s->at.by_rows = s->pooled;
	s->pooled = true;
	return false;
}

void
st_rectangles_start(struct st_rectangles *r, const struct ex_rect *origin)
{
	arena_reset(r->arena);
	r->origin = origin;
	r->bound = HUGE_VAL;
	r->queue = (struct heap){.n = 0};
	r->seen = NULL;
	r->wanted = 0;
	for (unsigned scale = 0; scale <= EX_BOX_CLASS_MAX; scale++)
		if (r->classes >> scale & 1)
			divide(r,
			    item_of(r,
				cell_around(scale, &(struct ex_window){0}, 0)),
			    0);
}

struct st_rectangles *
st_rectangles_open(
    struct kv *kv, struct st_scan_slice *sl, const struct st_selection *omitted)
{
	const struct st_scan *s = sl->scan;
	struct st_rectangles *r = NEW(sl->arena, struct st_rectangles);
	uint8_t column = (uint8_t)s->terms->proximity->column;
	struct entry e;
	struct str k, v;

	*r = (struct st_rectangles){.slice = sl,
	    .how = s->terms->proximity,
	    .omitted = omitted,
	    .cur = kv_open(st_view_below(kv), KV_INDEX),
	    .column = st_key_of(sl->arena, s->terms->index->id,
		st_scan_walk_slot(s, s->at.slot), str_of(&column, 1)),
	    .entries = arena_alloc_raw(sl->arena, CELL_ENTRIES_MAX * sizeof e),
	    .arena = arena_new(sl->arena, "nearest rectangles")};
	buf_init(&r->term, sl->arena);
	buf_init(&r->key, sl->arena);
	buf_str(&r->key, r->column);
	for (unsigned scale = 0;
	     kv_seek(
		 r->cur, key_at(r, scale, &(struct ex_window){0}), &k, &v) &&
	     read_entry(r, k, &e) && e.scale >= scale;
	     scale = e.scale + 1)
		r->classes |= UINT64_C(1) << e.scale;
	return r;
}

void
st_rectangles_close(struct st_rectangles *r)
{
	kv_close(r->cur);
}
