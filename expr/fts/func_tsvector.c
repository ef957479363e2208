/* Functions that take a tsvector apart or change it. */
#include "expr/array/array.h"
#include "expr/fts/fts_int.h"

#define ZERO_LENGTH_STRING "2200F"

static struct ts_vector
vector_of(const struct ex_ctx *ctx, struct val v)
{
	return ex_ts_vector(ctx->arena, v.u.s);
}

static struct err *
give(const struct ex_ctx *ctx, const struct ts_vector *v, struct val *out)
{
	ex_set_str(out, ex_ts_vector_bytes(ctx->arena, v));
	return NULL;
}

/* Marks the lexemes that a text, or an array of texts, names. */
static bool *
named(const struct ex_ctx *ctx, const struct ts_vector *v, struct val names)
{
	bool *marks = NEW_N(ctx->arena, bool, v->n + 1);
	struct val *list = &names;
	uint32_t n = 1;

	if (names.type != EX_TEXT)
		list = ex_array_values(ctx->arena, names, &n);
	for (uint32_t i = 0; i < n; i++) {
		uint32_t at = list[i].null ? v->n : ex_ts_seek(v, list[i].u.s);

		if (at < v->n && str_eq(v->lexemes[at].word, list[i].u.s))
			marks[at] = true;
	}
	return marks;
}

static struct err *
weight_of(const struct ex_ctx *ctx, struct val v, bool listed, unsigned *out)
{
	int c = ts_byte(v.u.s, 0);

	*out = (unsigned)('d' - (c | 32));
	if (ts_is_one_of(c, "abcdABCD"))
		return NULL;
	if (listed)
		return ERR(ctx->arena, ERRCODE_INVALID_PARAMETER_VALUE,
		    "unrecognized weight: \"%c\"", c < 128 ? c : '?');
	return ERR(ctx->arena, ERRCODE_INVALID_PARAMETER_VALUE,
	    "unrecognized weight: %d", c);
}

BODY(length)
{
	UNUSED(n);
	ex_set_int(out, vector_of(ctx, args[0]).n);
	return NULL;
}

BODY(strip)
{
	struct ts_vector v = vector_of(ctx, args[0]);

	UNUSED(n);
	for (uint32_t i = 0; i < v.n; i++)
		v.lexemes[i].n = 0;
	return give(ctx, &v, out);
}

BODY(setweight)
{
	struct ts_vector v = vector_of(ctx, args[0]);
	const bool *marks = n > 2 ? named(ctx, &v, args[2]) : NULL;
	char *copy = arena_dup(ctx->arena, args[0].u.s.p, args[0].u.s.len);
	unsigned weight;

	TRY(weight_of(ctx, args[1], false, &weight));
	for (uint32_t i = 0; i < v.n; i++) {
		const struct ts_lexeme *l = &v.lexemes[i];
		char *p = copy + ((const char *)l->positions - args[0].u.s.p);

		for (size_t j = 0; j < l->n && (!marks || marks[i]); j++)
			p[2 * j] =
			    (char)((l->positions[2 * j] & 63u) | weight << 6);
	}
	ex_set_str(out, str_of(copy, args[0].u.s.len));
	return NULL;
}

BODY(delete_lexemes)
{
	struct ts_vector v = vector_of(ctx, args[0]);
	const bool *marks = named(ctx, &v, args[1]);
	uint32_t kept = 0;

	UNUSED(n);
	for (uint32_t i = 0; i < v.n; i++)
		if (!marks[i])
			v.lexemes[kept++] = v.lexemes[i];
	v.n = kept;
	return give(ctx, &v, out);
}

BODY(filter)
{
	struct ts_vector v = vector_of(ctx, args[0]);
	struct ex_array weights = ex_array_open(args[1]);
	struct ts_builder b = {.arena = ctx->arena};
	unsigned wanted = 0, weight;

	UNUSED(n);
	for (struct val w; ex_array_next(&weights, &w);) {
		if (w.null)
			return ERR(ctx->arena, ERRCODE_NULL_VALUE_NOT_ALLOWED,
			    "weight array may not contain nulls");
		TRY(weight_of(ctx, w, true, &weight));
		wanted |= 1u << weight;
	}
	for (const struct ts_lexeme *l = v.lexemes; l < v.lexemes + v.n; l++)
		for (uint32_t i = 0; i < l->n; i++)
			if (wanted >> TS_WEIGHT(ts_position_at(l, i)) & 1)
				ex_ts_add(&b, l->word, ts_position_at(l, i));
	out->null = false;
	return ex_ts_finish(&b, &out->u.s);
}

/* Appends the positions of `more`, moved by `shift`, to those of *l. */
static void
append_positions(struct arena *a, struct ts_lexeme *l,
    const struct ts_lexeme *more, uint32_t shift)
{
	uint8_t *p = arena_alloc_raw(a, 2 * ((size_t)l->n + more->n) + 1);

	if (l->n)
		memcpy(p, l->positions, 2 * (size_t)l->n);
	l->positions = p;
	for (uint32_t i = 0; i < more->n && l->n < TS_POSITIONS_MAX; i++) {
		uint32_t old = ts_position_at(more, i);
		uint32_t moved =
		    TS_WEIGHT(old) << 14 | ts_clamp(TS_POSITION(old) + shift);

		if (l->n &&
		    TS_POSITION(ts_position_at(l, l->n - 1)) == TS_POSITION_MAX)
			break;
		p[2 * (size_t)l->n] = (uint8_t)(moved >> 8);
		p[2 * (size_t)l->n++ + 1] = (uint8_t)moved;
	}
}

BODY(concat)
{
	struct ts_vector x = vector_of(ctx, args[0]),
			 y = vector_of(ctx, args[1]);
	struct ts_vector v = {
	    NEW_N(ctx->arena, struct ts_lexeme, (size_t)x.n + y.n + 1), 0};
	uint32_t shift = 0;

	UNUSED(n);
	for (const struct ts_lexeme *l = x.lexemes; l < x.lexemes + x.n; l++)
		if (l->n && TS_POSITION(ts_position_at(l, l->n - 1)) > shift)
			shift = TS_POSITION(ts_position_at(l, l->n - 1));
	for (uint32_t i = 0, j = 0; i < x.n || j < y.n; v.n++) {
		int order = i == x.n ? 1
			    : j == y.n
				? -1
				: str_cmp(x.lexemes[i].word, y.lexemes[j].word);

		if (order <= 0)
			v.lexemes[v.n] = x.lexemes[i++];
		else
			v.lexemes[v.n].word = y.lexemes[j].word;
		if (order >= 0)
			append_positions(ctx->arena, &v.lexemes[v.n],
			    &y.lexemes[j++], shift);
	}
	TRY(ex_ts_check_size(ctx->arena, &v));
	return give(ctx, &v, out);
}

BODY(to_array)
{
	struct ts_vector v = vector_of(ctx, args[0]);
	struct ex_array_builder b;

	UNUSED(n);
	ex_array_begin(&b, ctx->arena, EX_TEXT);
	for (uint32_t i = 0; i < v.n; i++)
		TRY(ex_array_add(&b, val_str(EX_TEXT, v.lexemes[i].word)));
	return ex_array_finish(&b, ctx->arena, NULL, out);
}

BODY(from_array)
{
	struct ex_array words = ex_array_open(args[0]);
	struct ts_builder b = {.arena = ctx->arena};

	UNUSED(n);
	for (struct val w;
	     b.bytes <= TS_BYTES_MAX && ex_array_next(&words, &w);) {
		if (w.null)
			return ERR(ctx->arena, ERRCODE_NULL_VALUE_NOT_ALLOWED,
			    "lexeme array may not contain nulls");
		if (!w.u.s.len)
			return ERR(ctx->arena, ZERO_LENGTH_STRING,
			    "lexeme array may not contain empty strings");
		TRY(ex_ts_check_word(ctx->arena, w.u.s));
		ex_ts_add(&b, w.u.s, 0);
	}
	out->null = false;
	return ex_ts_finish(&b, &out->u.s);
}

SET_OPEN(unnest_open)
{
	struct ts_vector *v = *state = NEW(ctx->arena, struct ts_vector);

	UNUSED(n);
	*v = vector_of(ctx, args[0]);
	return NULL;
}

SET_NEXT(unnest_next)
{
	struct ts_vector *rest = state;
	const struct ts_lexeme *l = rest->lexemes;
	struct ex_array_builder positions, weights;

	if ((*done = !rest->n))
		return NULL;
	rest->lexemes++;
	rest->n--;
	ex_set_str(&out[0], l->word);
	if (!l->n)
		return NULL;
	ex_array_begin(&positions, ctx->arena, EX_INT2);
	ex_array_begin(&weights, ctx->arena, EX_TEXT);
	for (uint32_t i = 0; i < l->n; i++) {
		uint32_t p = ts_position_at(l, i);

		TRY(ex_array_add(&positions, val_int(EX_INT2, TS_POSITION(p))));
		TRY(ex_array_add(&weights,
		    val_str(EX_TEXT, str_of(&"DCBA"[TS_WEIGHT(p)], 1))));
	}
	TRY(ex_array_finish(&positions, ctx->arena, NULL, &out[1]));
	return ex_array_finish(&weights, ctx->arena, NULL, &out[2]);
}

static const struct ex_set unnest = {unnest_open, unnest_next, NULL};

#define V EX_TSVECTOR
static const struct ex_func funcs[] = {
    FN_ROBUST(3711, "length", length, EX_INT4, V),
    FN(3623, "strip", strip, V, V),
    FN(3624, "setweight", setweight, V, V, EX_CHAR),
    FN(3320, "setweight", setweight, V, V, EX_CHAR, EX_TEXT_ARRAY),
    FN(3321, "ts_delete", delete_lexemes, V, V, EX_TEXT),
    FN(3323, "ts_delete", delete_lexemes, V, V, EX_TEXT_ARRAY),
    FN(3319, "ts_filter", filter, V, V, EX_CHAR_ARRAY),
    FN_IS(EX_LENGTH_LIMIT, 3625, "tsvector_concat", concat, V, V, V),
    FN(3326, "tsvector_to_array", to_array, EX_TEXT_ARRAY, V),
    FN(3327, "array_to_tsvector", from_array, V, EX_TEXT_ARRAY),
    {FN_HEAD(3322, "unnest", EX_RECORD, V), .properties = EX_ROBUST,
	.set = &unnest, .strict = true, FN_NAMES("tsvector"),
	FN_COLUMNS({"lexeme", EX_TEXT, -1}, {"positions", EX_INT2_ARRAY, -1},
	    {"weights", EX_TEXT_ARRAY, -1})},
};
static const struct ex_op ops[] = {{"||", V, V, 3625}};
EX_AREA(ex_funcs_tsvector, EX_WITH(ops));
