/* Splitting text into arrays and joining arrays into text. */
#include "base/guard.h"
#include "expr/array/array.h"
#include "expr/func_int.h"
#include "expr/text/text_int.h"

struct splitter {
	struct str rest;
	bool ended;
	struct val delimiter; /* NULL: between all characters */
	struct val null_text;
};

static struct splitter
splitter_of(const struct val *args, uint32_t n)
{
	return (struct splitter){
	    .rest = args[0].null ? STR_NONE : args[0].u.s,
	    .ended = args[0].null || !args[0].u.s.len,
	    .delimiter = args[1],
	    .null_text = n > 2 ? args[2] : val_null(EX_TEXT),
	};
}

static bool
split_next(struct splitter *s, struct val *out)
{
	size_t len = 1, skip = 0;

	if (s->ended)
		return false;
	if (s->delimiter.null) {
		while (len < s->rest.len && (s->rest.p[len] & 0xc0) == 0x80)
			len++;
		s->ended = len == s->rest.len;
	} else {
		struct str d = s->delimiter.u.s;
		size_t at = d.len ? ex_find(s->rest, d, 0) : SIZE_MAX;

		len = at == SIZE_MAX ? s->rest.len : at;
		skip = d.len;
		s->ended = at == SIZE_MAX;
	}
	*out = val_str(EX_TEXT, str_of(s->rest.p, len));
	out->null = !s->null_text.null && str_eq(out->u.s, s->null_text.u.s);
	s->rest = str_skip(s->rest, len + skip);
	return true;
}

BODY(string_to_array)
{
	struct splitter s = splitter_of(args, n);
	struct ex_array_builder b;
	struct val v;

	if (args[0].null)
		return NULL;
	ex_array_begin(&b, ctx->arena, EX_TEXT);
	while (split_next(&s, &v)) {
		guard_poll();
		TRY(ex_array_add(&b, v));
	}
	return ex_array_finish(&b, ctx->arena, NULL, out);
}

SET_OPEN(table_open)
{
	struct splitter s = splitter_of(args, n);

	*state = arena_dup(ctx->arena, &s, sizeof s);
	return NULL;
}

SET_NEXT(table_next)
{
	UNUSED(ctx);
	*done = !split_next(state, out);
	return NULL;
}

BODY(array_to_string)
{
	bool first = true;
	struct ex_array r;
	struct buf b;
	struct val v;

	if (args[0].null || args[1].null)
		return NULL;
	buf_init(&b, ctx->arena);
	for (r = ex_array_open(args[0]); ex_array_next(&r, &v);) {
		if (v.null && n > 2)
			v = args[2];
		if (v.null)
			continue;
		if (!first)
			buf_str(&b, args[1].u.s);
		first = false;
		ex_out(&b, ex_env_of(ctx), v);
		TRY(ex_room(ctx, b.len));
	}
	ex_set_str(out, buf_view(&b));
	return NULL;
}

static const struct ex_set table = {table_open, table_next, NULL};

#define T EX_TEXT
static const struct ex_func funcs[] = {
    FN_NULLS(394, "string_to_array", string_to_array, EX_IMMUTABLE,
	EX_TEXT_ARRAY, T, T),
    FN_NULLS(376, "string_to_array", string_to_array, EX_IMMUTABLE,
	EX_TEXT_ARRAY, T, T, T),
    {FN_HEAD(6160, "string_to_table", T, T, T), .set = &table},
    {FN_HEAD(6161, "string_to_table", T, T, T, T), .set = &table},
    FN_STABLE(395, "array_to_string", array_to_string, T, EX_ANYARRAY, T),
    FN_NULLS(384, "array_to_string", array_to_string, EX_STABLE, T, EX_ANYARRAY,
	T, T),
};
EX_FUNCS(ex_funcs_array_string);
