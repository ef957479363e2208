/* Functions that cut a text into pieces and return them as an array or as rows.
 * All pieces are found at once, so no pattern stays open between rows. */
#include "base/ascii.h"
#include "base/guard.h"
#include "expr/array/array.h"
#include "expr/text/regexp_int.h"
#include "expr/text/text_int.h"

struct pieces {
	struct arena *arena;
	struct val *p;
	uint32_t n, cap, next;
	size_t end; /* of the last separator */
	bool global;
};

static struct pieces *
new_pieces(const struct ex_ctx *ctx)
{
	struct pieces *l = NEW(ctx->arena, struct pieces);

	l->arena = ctx->arena;
	return l;
}

static struct err *
add(struct pieces *l, struct val v)
{
	l->p = arena_more(l->arena, l->p, l->n, &l->cap, sizeof v);
	l->p[l->n++] = v;
	return arena_check(l->arena);
}

SET_NEXT(next_piece)
{
	struct pieces *l = state;

	UNUSED(ctx);
	*done = l->next == l->n;
	if (!*done)
		*out = l->p[l->next++];
	return NULL;
}

/* ---- regexp_match, regexp_matches ---- */

/* Adds the array of the groups, or of the match if the pattern has none. */
static struct err *
visit_groups(
    const struct ex_ctx *ctx, struct ex_regexp_walk *w, const struct ex_span *m)
{
	struct pieces *l = w->arg;
	struct ex_array_builder b;
	struct val array;

	w->done = !l->global;
	ex_array_begin(&b, ctx->arena, EX_TEXT);
	for (uint32_t g = w->n_groups > 0; g <= w->n_groups; g++)
		TRY(ex_array_add(
		    &b, m[g].from == SIZE_MAX
			    ? val_null(EX_TEXT)
			    : val_str(EX_TEXT, ex_span_of(w->text, m[g]))));
	TRY(ex_array_finish(&b, ctx->arena, NULL, &array));
	return add(l, array);
}

SET_OPEN(open_matches)
{
	struct pieces *l = new_pieces(ctx);
	struct ex_regexp_walk w = {.text = args[0].u.s,
	    .pattern = args[1].u.s,
	    .groups = true,
	    .visit = visit_groups,
	    .arg = l};

	*state = l;
	TRY(ex_regexp_options(ctx, n > 2 ? args[2].u.s : STR(""), &w.flags,
	    ctx->call->u.func->set ? &l->global : NULL));
	return ex_regexp_walk(ctx, &w);
}

BODY(regexp_match)
{
	void *state;
	bool done;

	TRY(open_matches(ctx, args, n, &state));
	return next_piece(ctx, state, out, &done);
}

/* ---- regexp_split_to_array, regexp_split_to_table ---- */

/* An empty match separates nothing at either end, or right after another. */
static struct err *
visit_separator(
    const struct ex_ctx *ctx, struct ex_regexp_walk *w, const struct ex_span *m)
{
	struct pieces *l = w->arg;
	struct ex_span piece = {l->end, m->from};

	UNUSED(ctx);
	if (m->from == w->text.len || m->to == l->end)
		return NULL;
	l->end = m->to;
	return add(l, val_str(EX_TEXT, ex_span_of(w->text, piece)));
}

SET_OPEN(open_split)
{
	struct pieces *l = new_pieces(ctx);
	struct ex_regexp_walk w = {.text = args[0].u.s,
	    .pattern = args[1].u.s,
	    .visit = visit_separator,
	    .arg = l};

	*state = l;
	TRY(ex_regexp_options(
	    ctx, n > 2 ? args[2].u.s : STR(""), &w.flags, NULL));
	TRY(ex_regexp_walk(ctx, &w));
	return add(l, val_str(EX_TEXT, str_skip(w.text, l->end)));
}

BODY(split_to_array)
{
	const struct pieces *l;
	void *state;

	TRY(open_split(ctx, args, n, &state));
	l = state;
	return ex_array_make(ctx->arena, EX_TEXT, l->p, l->n, out);
}

/* ---- parse_ident ---- */

static struct str
skip_space(struct str s)
{
	while (s.len && strchr(" \t\n\r\f", s.p[0]))
		s = str_skip(s, 1);
	return s;
}

static bool
is_name_char(char c, bool first)
{
	c = ex_lower(c);
	return (c >= 'a' && c <= 'z') || c == '_' || (c & 0x80) ||
	       (!first && (ascii_is_digit(c) || c == '$'));
}

/* Takes a name off *s. Returns NULL, or why there is none ("" for no reason
 * worth a detail). */
static const char *
take_name(struct str *s, struct buf *name, bool after_dot)
{
	if (!str_has_prefix(*s, STR("\""))) {
		for (; s->len && is_name_char(s->p[0], !name->len);
		     *s = str_skip(*s, 1)) {
			guard_poll();
			buf_u8(name, (uint8_t)ex_lower(s->p[0]));
		}
		if (name->len)
			return NULL;
		if (str_has_prefix(*s, STR(".")))
			return "No valid identifier before \".\".";
		return after_dot ? "No valid identifier after \".\"." : "";
	}
	for (;;) {
		size_t end = ex_find(*s, STR("\""), 1);

		guard_poll();
		if (end == SIZE_MAX)
			return "String has unclosed double quotes.";
		buf_put(name, s->p + 1, end - 1);
		*s = str_skip(*s, end + 1);
		if (!str_has_prefix(*s, STR("\"")))
			break;
		buf_u8(name, '"');
	}
	return name->len ? NULL : "Quoted identifier must not be empty.";
}

BODY(parse_ident)
{
	struct pieces *l = new_pieces(ctx);
	struct str s = args[0].u.s;
	const char *why;
	struct err *err;

	UNUSED(n);
	for (;; s = str_skip(s, 1)) {
		struct buf name;

		guard_poll();
		buf_init(&name, ctx->arena);
		s = skip_space(s);
		why = take_name(&s, &name, l->n > 0);
		if (why)
			break;
		TRY(add(l, val_str(EX_TEXT, buf_view(&name))));
		s = skip_space(s);
		if (!str_has_prefix(s, STR(".")))
			break;
	}
	if (!why && (!s.len || !args[1].u.b))
		return ex_array_make(ctx->arena, EX_TEXT, l->p, l->n, out);
	err = ERR(ctx->arena, ERRCODE_INVALID_PARAMETER_VALUE,
	    "string is not a valid identifier: \"%.*s\"", STR_FMT(args[0].u.s));
	return why && *why ? err_detail(err, "%s", why) : err;
}

static const struct ex_set matches = {open_matches, next_piece, NULL};
static const struct ex_set split = {open_split, next_piece, NULL};

#define TXT  EX_TEXT
#define TXTS EX_TEXT_ARRAY

static const char *const names[] = {"string", "pattern", "flags"};

static const struct ex_func funcs[] = {
    FN_NAMED_PAIR(
	names, 3396, 40, "regexp_match", .fn = regexp_match, TXTS, TXT, TXT),
    FN_NAMED_PAIR(names, 3397, 41, "regexp_match", .fn = regexp_match, TXTS,
	TXT, TXT, TXT),
    FN_NAMED_PAIR(
	names, 2763, 42, "regexp_matches", .set = &matches, TXTS, TXT, TXT),
    FN_NAMED_PAIR(names, 2764, 43, "regexp_matches", .set = &matches, TXTS, TXT,
	TXT, TXT),
    FN_NAMED_PAIR(
	names, 2765, 44, "regexp_split_to_table", .set = &split, TXT, TXT, TXT),
    FN_NAMED_PAIR(names, 2766, 45, "regexp_split_to_table", .set = &split, TXT,
	TXT, TXT, TXT),
    FN_NAMED_PAIR(names, 2767, 46, "regexp_split_to_array",
	.fn = split_to_array, TXTS, TXT, TXT),
    FN_NAMED_PAIR(names, 2768, 47, "regexp_split_to_array",
	.fn = split_to_array, TXTS, TXT, TXT, TXT),
    {FN_HEAD(1268, "parse_ident", TXTS, TXT, EX_BOOL), .fn = parse_ident,
	.strict = true, FN_NAMES("str", "strict"), FN_DEFAULTS("true")},
};
EX_FUNCS(ex_funcs_split);
