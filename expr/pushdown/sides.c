#include "expr/pushdown/sides.h"

#include "expr/pushdown/filter.h"
#include "expr/pushdown/keymap.h"

#define END UINT32_MAX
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
	uint32_t *next;   /* by row */
	struct val *vals; /* the columns of all rows */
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

	/* A value takes at least one byte. */
	if ((uint64_t)d->n_rows * (d->n_keys + d->n_columns) > d->rows.len)
		return false;
	for (uint32_t i = 0; i < d->n_keys; i++)
		types[i] = d->keys[i]->type;
	if (d->n_keys > 1 || !ex_is_int_ordered(*types))
		s->map = ex_keymap_new(a, types, d->n_keys, d->n_rows);
	s->n_chains = d->n_rows;
	s->vals = NEW_N(a, struct val, d->n_rows * d->n_columns + 1);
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

/* Sets what threads cannot share. */
static void
open_side(struct arena *a, struct side *s, const struct ex_program_side *d)
{
	s->def = d;
	s->cond = d->cond ? ex_filter_new(a, d->cond) : NULL;
	s->filter = d->filter ? ex_filter_new(a, d->filter) : NULL;
	s->keys = NEW_N(a, struct val, d->n_keys);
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
		if (!hash_rows(a, s))
			return ERR(a, ERRCODE_PROTOCOL_VIOLATION,
			    "malformed rows in a scan program");
		fanout *= s->longest;
		if (fanout > EX_SIDES_FANOUT_MAX)
			return ERR(a, ERRCODE_FEATURE_NOT_SUPPORTED,
			    "a row has too many matches to be joined at a "
			    "storage node");
	}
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
		s->at = s->next[s->at];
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
