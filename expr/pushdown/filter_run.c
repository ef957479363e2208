/* Applies a filter to one row, or to vectors. The loops over vectors store each
 * row and then advance by the test's result, so that they have no branch. */
#include "expr/pushdown/filter_int.h"
#include "expr/pushdown/vector.h"

#define SHORT_STRING 64u

static inline bool
accepts(unsigned outcomes, int64_t x, int64_t y)
{
	return outcomes >> ((x >= y) + (x > y)) & 1;
}

static inline bool
in_range(const struct test *t, int64_t v)
{
	return (uint64_t)v - (uint64_t)t->min <=
	       (uint64_t)t->max - (uint64_t)t->min;
}

static inline bool
in_bitmap(const struct test *t, int64_t v)
{
	uint64_t bit = (uint64_t)v - (uint64_t)t->min;
	uint64_t outside = (uint64_t)t->max - (uint64_t)t->min + 1;

	bit = bit < outside ? bit : outside;
	return t->bits[bit / 8] >> bit % 8 & 1;
}

/* Takes the characters up to the next %, and that too. */
static inline struct str
next_piece(struct str *pattern, bool *last)
{
	struct str piece = str_of(pattern->p, 0);

	while (piece.len < pattern->len && piece.p[piece.len] != '%')
		piece.len++;
	*last = piece.len == pattern->len;
	*pattern = str_skip(*pattern, piece.len + !*last);
	return piece;
}

/* Whether one of eight positions has the first and the last byte of a piece. */
static inline bool
may_begin_in_word(const char *at, struct str piece)
{
	const uint64_t ones = UINT64_C(0x0101010101010101);
	uint64_t first, last, unequal;

	memcpy(&first, at, sizeof first);
	memcpy(&last, at + piece.len - 1, sizeof last);
	unequal = (first ^ ones * (uint8_t)piece.p[0]) |
		  (last ^ ones * (uint8_t)piece.p[piece.len - 1]);
	return (unequal - ones) & ~unequal & ones << 7;
}

/* Passes the first occurrence of a piece. memmem takes longer to start than a
 * short string takes to search. */
static inline bool
pass_piece(struct str *s, struct str piece)
{
	size_t tail = piece.len - 1;

	if (s->len > SHORT_STRING) {
		const char *at = memmem(s->p, s->len, piece.p, piece.len);

		if (at)
			*s = str_skip(*s, (size_t)(at - s->p) + piece.len);
		return at != NULL;
	}
	for (size_t i = 0; i + tail < s->len; i++)
		if (i % 8 == 0 && i + tail + 8 <= s->len &&
		    !may_begin_in_word(s->p + i, piece)) {
			i += 7;
		} else if (!((s->p[i] ^ piece.p[0]) |
			       (s->p[i + tail] ^ piece.p[tail])) &&
			   memcmp(s->p + i, piece.p, tail) == 0) {
			*s = str_skip(*s, i + piece.len);
			return true;
		}
	return false;
}

/* In UTF-8, equal bytes are equal characters. */
static bool
is_like(struct str s, struct str pattern)
{
	bool last;
	struct str piece = next_piece(&pattern, &last);

	if (last || !str_has_prefix(s, piece))
		return last && str_eq(s, piece);
	s = str_skip(s, piece.len);
	for (;;) {
		piece = next_piece(&pattern, &last);
		if (last)
			return s.len >= piece.len &&
			       str_eq(str_skip(s, s.len - piece.len), piece);
		if (piece.len && !pass_piece(&s, piece))
			return false;
	}
}

/* For the tests of one column. */
static inline bool
holds_for(const struct test *t, struct arena *scratch, const struct val *v)
{
	if (t->kind == TEST_NULL)
		return v->null != t->negated;
	if (v->null)
		return false;
	if (t->kind == TEST_RANGE)
		return in_range(t, v->u.i) != t->negated;
	if (t->kind == TEST_BITMAP)
		return in_bitmap(t, v->u.i) != t->negated;
	if (t->kind == TEST_HASHED)
		return (ex_keymap_find(t->set, scratch, v) == EX_KEYMAP_NONE) ==
		       t->negated;
	if (t->kind == TEST_LIKE)
		return is_like(v->u.s, t->constant.u.s) != t->negated;
	if (t->cmp)
		return accepts(t->accepts, t->cmp(*v, t->constant), 0);
	if (t->accepts == EQUAL)
		return str_eq(v->u.s, t->constant.u.s);
	return accepts(t->accepts, str_cmp(v->u.s, t->constant.u.s), 0);
}

/* ---- one row ---- */

static bool
holds_in_row(const struct test *all, const struct ex_ctx *ctx)
{
	bool decides = all->kind == TEST_OR;

	for (uint32_t i = 0; i < all->n_args; i++) {
		const struct test *t = &all->args[i];
		const struct val *v = &ctx->row[t->column];
		bool holds;

		if (t->kind < TEST_PAIR)
			holds = holds_for(t, ctx->arena, v);
		else if (t->kind == TEST_PAIR)
			holds =
			    !v->null && !ctx->row[t->other].null &&
			    accepts(t->accepts, v->u.i, ctx->row[t->other].u.i);
		else
			holds = holds_in_row(t, ctx);
		if (holds == decides)
			return decides;
	}
	return !decides;
}

bool
ex_filter_is_simple(const struct ex_filter *f)
{
	return !f->n_rest;
}

struct err *
ex_filter_test_rest(
    const struct ex_filter *f, const struct ex_ctx *ctx, bool *out)
{
	*out = true;
	for (uint32_t i = 0; i < f->n_rest && *out; i++)
		TRY(ex_test(ctx, f->rest[i], out));
	return NULL;
}

struct err *
ex_filter_test(const struct ex_filter *f, const struct ex_ctx *ctx, bool *out)
{
	*out = holds_in_row(&f->simple, ctx);
	return *out && f->n_rest ? ex_filter_test_rest(f, ctx, out) : NULL;
}

/* ---- vectors ---- */

#define KEEP(s, row, condition)                                                \
	do {                                                                   \
		uint16_t *rows = (s)->rows;                                    \
		uint32_t kept = 0;                                             \
                                                                               \
		for (uint32_t at = 0, end = (s)->n; at < end; at++) {          \
			uint16_t row = rows[kept] = rows[at];                  \
                                                                               \
			kept += (condition);                                   \
		}                                                              \
		(s)->n = kept;                                                 \
	} while (0)

static void select_by(
    const struct test *t, struct arena *scratch, struct ex_selection *s);

static const int64_t *
without_nulls(struct ex_selection *s, uint32_t column)
{
	const struct ex_vector *v = s->columns[column];

	if (v->nulls)
		KEEP(s, row, !v->nulls[row]);
	return v->ints;
}

static void
select_integers(const struct test *test, struct ex_selection *s)
{
	const struct test t = *test; /* stays in registers */
	const struct ex_vector *v = s->columns[t.column];
	const int64_t *x = without_nulls(s, t.column), *y;

	if (t.kind == TEST_PAIR) {
		y = without_nulls(s, t.other);
		KEEP(s, row, accepts(t.accepts, x[row], y[row]));
	} else if (v->max < t.min || v->min > t.max) {
		s->n = t.negated ? s->n : 0;
	} else if (t.kind == TEST_BITMAP) {
		KEEP(s, row, in_bitmap(&t, x[row]) != t.negated);
	} else if (t.negated || v->min < t.min || v->max > t.max) {
		KEEP(s, row, in_range(&t, x[row]) != t.negated);
	}
}

static void
select_values(
    const struct test *t, struct arena *scratch, struct ex_selection *s)
{
	const struct ex_vector *v = s->columns[t->column];
	const uint8_t *codes = v->codes;
	bool passes[EX_DICTIONARY_MAX];
	struct val x = {0};

	if (!codes || v->n_dictionary > s->n) {
		KEEP(s, row,
		    (ex_vector_get(v, row, &x), holds_for(t, scratch, &x)));
		return;
	}
	for (uint32_t i = 0; i < v->n_dictionary; i++)
		passes[i] = holds_for(t, scratch, &v->dictionary[i]);
	KEEP(s, row, passes[codes[row]]);
}

static void
select_any(const struct test *t, struct arena *scratch, struct ex_selection *s)
{
	struct arena *a = arena_new(scratch, "selection");
	struct arena *of_arm = arena_new(a, "selection");
	bool *passed = NEW_N(a, bool, s->rows[s->n - 1] + 1u);
	struct ex_selection arm = {s->columns, NEW_N(a, uint16_t, s->n), 0};

	for (uint32_t i = 0; i < t->n_args; i++) {
		arm.n = s->n;
		memcpy(arm.rows, s->rows, s->n * sizeof *s->rows);
		arena_reset(of_arm);
		select_by(&t->args[i], of_arm, &arm);
		for (uint32_t k = 0; k < arm.n; k++)
			passed[arm.rows[k]] = true;
	}
	KEEP(s, row, passed[row]);
	arena_free(a);
}

static void
select_by(const struct test *t, struct arena *scratch, struct ex_selection *s)
{
	switch (t->kind) {
	case TEST_AND:
		for (uint32_t i = 0; i < t->n_args && s->n; i++)
			select_by(&t->args[i], scratch, s);
		break;
	case TEST_OR:
		select_any(t, scratch, s);
		break;
	case TEST_RANGE:
	case TEST_BITMAP:
	case TEST_PAIR:
		select_integers(t, s);
		break;
	default:
		select_values(t, scratch, s);
	}
}

void
ex_filter_select(
    const struct ex_filter *f, struct arena *scratch, struct ex_selection *s)
{
	select_by(&f->simple, scratch, s);
}
