#include "expr/pushdown/sides.h"

#include "expr/pushdown/filter.h"
#include "expr/pushdown/keymap.h"

#define END        UINT32_MAX
#define RECT_BYTES 32u
/* Integer keys index an array if it has no more entries for each row. */
#define DIRECT_PER_ROW 4u

struct chain {
	uint32_t first, length;
};

struct side {
	const struct ex_program_side *def;
	uint32_t *positions;
	/* Numbers the keys. Without it there is one integer key, whose number
	 * is its distance from `min`. */
	struct ex_keymap *map;
	uint64_t min, n_chains;
	struct chain *chains; /* by that number */
	uint32_t longest;
	/* Of a spatial side, in place of those. A row may have `longest` hits.
	 */
	const struct ex_rect_index *rects;
	struct ex_rect_hits hits; /* that are left */
	uint32_t *next;           /* by row */
	struct val *vals;         /* the columns of all rows */
	const struct ex_filter *cond, *filter;
	/* Of the present row. */
	struct val *keys;
	uint32_t at;
	bool started, matched;
};

struct ex_sides {
	struct side *list;
	uint32_t n;
	uint32_t depth; /* the sides that may have more matches */
};

void
ex_side_put(struct buf *rows, struct buf *scratch, struct val v)
{
	scratch->len = 0;
	if (!v.null)
		ex_type(v.type)->row_enc(scratch, v);
	buf_varint(rows, v.null ? 0 : scratch->len + 1);
	buf_str(rows, buf_view(scratch));
}

void
ex_side_put_rects(struct buf *rows, const struct ex_rects *r)
{
	buf_varint(rows, r->n * RECT_BYTES + 1);
	for (uint32_t i = 0; i < r->n; i++) {
		buf_double(rows, r->items[i].low.x);
		buf_double(rows, r->items[i].low.y);
		buf_double(rows, r->items[i].high.x);
		buf_double(rows, r->items[i].high.y);
	}
}

static bool
get_rects(struct cur *c, struct ex_rects *r)
{
	uint32_t size = cur_at_most(c, 2 * RECT_BYTES + 1);

	r->n = size / RECT_BYTES;
	for (uint32_t i = 0; i < r->n; i++) {
		r->items[i].low.x = cur_double(c);
		r->items[i].low.y = cur_double(c);
		r->items[i].high.x = cur_double(c);
		r->items[i].high.y = cur_double(c);
	}
	return cur_ok(c) && r->n && size % RECT_BYTES == 1;
}

static bool
get_values(struct arena *a, struct cur *c, const uint32_t *types, uint32_t n,
    struct val *out)
{
	for (uint32_t i = 0; i < n; i++) {
		uint64_t size = cur_varint(c);
		struct str body = cur_bytes(c, size ? size - 1 : 0);

		out[i] = (struct val){.type = types[i], .null = !size};
		if (!cur_ok(c) ||
		    (size && !ex_type(types[i])->row_dec(a, body, &out[i])))
			return false;
	}
	return true;
}

static bool
stops_at_match(const struct ex_program_side *d)
{
	return d->kind == EX_SIDE_SEMI || d->kind == EX_SIDE_ANTI;
}

/* Replaces the values of an integer key by their numbers. */
static void
number_integers(struct arena *a, struct side *s, int64_t *keys, uint32_t n)
{
	int64_t min = keys[0], max = min;

	for (uint32_t i = 1; i < n; i++) {
		min = keys[i] < min ? keys[i] : min;
		max = keys[i] > max ? keys[i] : max;
	}
	s->min = (uint64_t)min;
	if (((uint64_t)max - s->min) / DIRECT_PER_ROW > n)
		s->map = ex_keymap_new(a, &s->def->keys[0]->type, 1, n);
	else
		s->n_chains = (uint64_t)max - s->min + 1;
	for (uint32_t i = 0; i < n; i++)
		keys[i] = s->map ? ex_keymap_add(
				       s->map, &(struct val){.u.i = keys[i]})
				 : keys[i] - min;
}

/* Each chain has its rows in their order. */
static void
link_rows(struct arena *a, struct side *s, const int64_t *numbers)
{
	const struct ex_program_side *d = s->def;

	s->chains = NEW_N(a, struct chain, s->n_chains + 1);
	s->next = NEW_N(a, uint32_t, d->n_rows + 1);
	s->longest = 1;
	for (uint32_t i = d->n_rows; i-- > 0;) {
		struct chain *k = &s->chains[numbers[i]];

		s->next[i] = k->length++ ? k->first : END;
		k->first = i;
		if (k->length > s->longest && (d->cond || !stops_at_match(d)))
			s->longest = k->length;
	}
}

static bool
hash_rows(struct arena *a, struct side *s)
{
	const struct ex_program_side *d = s->def;
	uint32_t *types = NEW_N(a, uint32_t, d->n_keys);
	struct cur c = cur_of(d->rows);
	int64_t *numbers;

	for (uint32_t i = 0; i < d->n_keys; i++)
		types[i] = d->keys[i]->type;
	if (d->n_keys > 1 || !ex_is_int_ordered(*types))
		s->map = ex_keymap_new(a, types, d->n_keys, d->n_rows);
	s->n_chains = d->n_rows;
	numbers = NEW_N(a, int64_t, d->n_rows + 1);
	for (uint32_t i = 0; i < d->n_rows; i++) {
		if (!get_values(a, &c, types, d->n_keys, s->keys) ||
		    !get_values(a, &c, d->types, d->n_columns,
			s->vals + i * d->n_columns))
			return false;
		numbers[i] =
		    s->map ? ex_keymap_add(s->map, s->keys) : s->keys->u.i;
	}
	if (!s->map)
		number_integers(a, s, numbers, d->n_rows);
	link_rows(a, s, numbers);
	return cur_done(&c);
}

static bool
index_rows(struct arena *a, struct side *s)
{
	const struct ex_program_side *d = s->def;
	struct ex_rect_index *index = ex_rect_index_new(a);
	struct cur c = cur_of(d->rows);
	struct ex_rects r;

	for (uint32_t i = 0; i < d->n_rows; i++) {
		if (!get_rects(&c, &r) ||
		    !get_values(a, &c, d->types, d->n_columns,
			s->vals + i * d->n_columns))
			return false;
		ex_rect_index_add(index, &r);
	}
	ex_rect_index_finish(index);
	s->rects = index;
	s->longest = 1;
	return cur_done(&c);
}

static bool
read_rows(struct arena *a, struct side *s)
{
	const struct ex_program_side *d = s->def;

	/* A value takes at least one byte. */
	if ((uint64_t)d->n_rows * (d->n_keys + d->n_columns) > d->rows.len)
		return false;
	s->vals = NEW_N(a, struct val, d->n_rows * d->n_columns + 1);
	return d->spatial ? index_rows(a, s) : hash_rows(a, s);
}

static struct err *
too_many_matches(struct arena *a)
{
	return ERR(a, ERRCODE_FEATURE_NOT_SUPPORTED,
	    "a row has too many matches to be joined at a storage node");
}

/* The first spatial side gets the fanout that the hashed ones leave. At the
 * gateway no page has to end. */
static void
limit_hits(struct ex_sides *all, uint64_t fanout)
{
	for (struct side *s = all->list; s < all->list + all->n; s++) {
		if (!s->rects)
			continue;
		s->longest = s->def->positions
				 ? UINT32_MAX
				 : (uint32_t)(EX_SIDES_FANOUT_MAX / fanout);
		fanout = EX_SIDES_FANOUT_MAX;
	}
}

/* Sets what threads cannot share. */
static void
open_side(struct arena *a, struct side *s, const struct ex_program_side *d)
{
	s->def = d;
	s->cond = d->cond ? ex_filter_new(a, d->cond) : NULL;
	s->filter = d->filter ? ex_filter_new(a, d->filter) : NULL;
	s->keys = NEW_N(a, struct val, d->n_keys);
	s->hits = (struct ex_rect_hits){.arena = a};
}

struct err *
ex_sides_new(struct arena *a, const struct ex_program *p, uint32_t first,
    struct ex_sides **out)
{
	struct ex_sides *all = NEW(a, struct ex_sides);
	uint64_t fanout = 1;

	all->n = p->n_sides;
	all->list = NEW_N(a, struct side, p->n_sides);
	for (uint32_t i = 0; i < p->n_sides; i++) {
		const struct ex_program_side *d = &p->sides[i];
		struct side *s = &all->list[i];

		open_side(a, s, d);
		s->positions = NEW_N(a, uint32_t, d->n_columns + 1);
		for (uint32_t k = 0; k < d->n_columns; k++)
			s->positions[k] =
			    d->positions ? d->positions[k] : first++;
		if (!read_rows(a, s))
			return ERR(a, ERRCODE_PROTOCOL_VIOLATION,
			    "malformed rows in a scan program");
		fanout *= s->longest;
		if (fanout > EX_SIDES_FANOUT_MAX)
			return too_many_matches(a);
	}
	limit_hits(all, fanout);
	*out = all;
	return NULL;
}

struct ex_sides *
ex_sides_share(
    struct arena *a, const struct ex_sides *from, const struct ex_program *p)
{
	struct ex_sides *all = NEW(a, struct ex_sides);

	all->n = from->n;
	all->list = arena_dup(a, from->list, from->n * sizeof *from->list);
	for (uint32_t i = 0; i < all->n; i++) {
		struct side *s = &all->list[i];

		open_side(a, s, &p->sides[i]);
		if (s->map)
			s->map = ex_keymap_share(a, s->map);
	}
	return all;
}

/* ---- joining ---- */

static inline uint32_t
next_hit(struct side *s)
{
	return s->hits.n ? s->hits.items[--s->hits.n] : END;
}

static struct err *
search(struct side *s, struct arena *a)
{
	struct ex_rects probe = ex_rects_of(*s->keys);

	ex_rect_index_find(s->rects, &probe, &s->hits);
	if (s->hits.n > s->longest)
		return too_many_matches(a);
	s->at = next_hit(s);
	return NULL;
}

static inline struct err *
look_up(struct side *s, const struct ex_ctx *ctx)
{
	uint64_t key;

	s->started = true;
	s->matched = false;
	s->at = END;
	for (uint32_t i = 0; i < s->def->n_keys; i++) {
		TRY(ex_program_eval(ctx, s->def->keys[i], &s->keys[i]));
		if (s->keys[i].null)
			return NULL;
	}
	if (s->rects)
		return search(s, ctx->arena);
	key = s->map ? ex_keymap_find(s->map, ctx->arena, s->keys)
		     : (uint64_t)s->keys->u.i - s->min;
	if (key < s->n_chains && s->chains[key].length)
		s->at = s->chains[key].first;
	return NULL;
}

/* The next row of one join, before its filter. */
static inline struct err *
step(struct side *s, const struct ex_ctx *ctx, struct val *row, bool *found)
{
	const struct ex_program_side *d = s->def;

	while (s->at != END) {
		const struct val *match = s->vals + s->at * d->n_columns;

		for (uint32_t i = 0; i < d->n_columns; i++)
			row[s->positions[i]] = match[i];
		s->at = s->rects ? next_hit(s) : s->next[s->at];
		*found = true;
		if (s->cond)
			TRY(ex_filter_test(s->cond, ctx, found));
		if (!*found)
			continue;
		s->matched = true;
		if (stops_at_match(d))
			s->at = END;
		*found = d->kind != EX_SIDE_ANTI;
		return NULL;
	}
	*found =
	    !s->matched && (d->kind == EX_SIDE_LEFT || d->kind == EX_SIDE_ANTI);
	s->matched = true;
	for (uint32_t i = 0; *found && i < d->n_columns; i++)
		row[s->positions[i]] = val_null(d->types[i]);
	return NULL;
}

void
ex_sides_begin(struct ex_sides *all)
{
	all->depth = 1;
	all->list[0].started = false;
}

struct err *
ex_sides_next(struct ex_sides *all, const struct ex_ctx *ctx, struct val *row,
    bool *found)
{
	*found = false;
	while (all->depth) {
		struct side *s = &all->list[all->depth - 1];

		if (!s->started)
			TRY(look_up(s, ctx));
		TRY(step(s, ctx, row, found));
		if (!*found)
			all->depth--;
		else if (s->filter)
			TRY(ex_filter_test(s->filter, ctx, found));
		if (*found && all->depth == all->n)
			break;
		if (*found)
			all->list[all->depth++].started = false;
	}
	while (all->depth && all->list[all->depth - 1].at == END)
		all->depth--;
	return NULL;
}
