/* Equal texts can differ in length, so a search tries every end for every
 * start. It polls before each comparison. */
#include "expr/text/collated_search.h"

#include "base/guard.h"
#include "expr/func_int.h"
#include "expr/text/collation.h"

/* One comparison cannot be interrupted, and is quadratic in such a run. */
#define MARKS_MAX 256

struct search {
	struct str text, locale;
};

static struct err *
begin(const struct ex_ctx *ctx, const struct val *args, uint32_t n,
    struct search *out)
{
	struct str version;

	*out = (struct search){args[0].u.s, args[n - 1].u.s};
	if (ex_has_more_marks(args[0].u.s, MARKS_MAX) ||
	    ex_has_more_marks(args[1].u.s, MARKS_MAX))
		return ERR(ctx->arena, ERRCODE_PROGRAM_LIMIT_EXCEEDED,
		    "cannot search in a character with more than %d combining "
		    "marks",
		    MARKS_MAX);
	return ex_locale_version(ctx->arena, out->locale, &version);
}

static bool
is_boundary(struct str s, size_t at)
{
	return at >= s.len || ((uint8_t)s.p[at] & 0xc0) != 0x80;
}

/* Whether the text between two boundaries equals `sought`. */
static bool
equals(const struct search *s, size_t from, size_t to, struct str sought)
{
	guard_poll();
	ex_await_collator(val_str(EX_TEXT, s->locale));
	return !ex_collated_compare(
	    s->locale, str_of(s->text.p + from, to - from), sought);
}

/* ---- substrings ---- */

/* Moves *from to the first match, and sets *to to the end of the longest one
 * that starts there. */
static bool
find(const struct search *s, struct str sought, size_t *from, size_t *to)
{
	for (; sought.len && *from < s->text.len; ++*from)
		for (*to = s->text.len;
		     is_boundary(s->text, *from) && *to > *from; --*to)
			if (is_boundary(s->text, *to) &&
			    equals(s, *from, *to, sought))
				return true;
	return false;
}

BODY(position)
{
	size_t from = 0, to;
	struct search s;

	TRY(begin(ctx, args, n, &s));
	ex_set_int(out, !args[1].u.s.len || find(&s, args[1].u.s, &from, &to));
	for (size_t i = 0; out->u.i && i < from; i++)
		out->u.i += is_boundary(s.text, i);
	return NULL;
}

BODY(replace)
{
	size_t done = 0, to;
	struct search s;
	struct buf b;

	TRY(begin(ctx, args, n, &s));
	buf_init(&b, ctx->arena);
	for (size_t from = 0; find(&s, args[1].u.s, &from, &to);
	     done = from = to) {
		TRY(ex_room(ctx, b.len + s.text.len + args[2].u.s.len));
		buf_put(&b, s.text.p + done, from - done);
		buf_str(&b, args[2].u.s);
	}
	buf_str(&b, str_skip(s.text, done));
	ex_set_str(out, buf_view(&b));
	return NULL;
}

BODY(split_part)
{
	int64_t wanted = args[2].u.i;
	size_t from = 0, to, start = 0;
	struct search s;

	if (!wanted)
		return ERR(ctx->arena, ERRCODE_INVALID_PARAMETER_VALUE,
		    "field position must not be zero");
	TRY(begin(ctx, args, n, &s));
	if (wanted < 0)
		for (wanted += 2; find(&s, args[1].u.s, &from, &to); from = to)
			wanted++;
	ex_set_str(out, STR(""));
	for (from = 0; wanted > 0; start = from = to, wanted--) {
		bool more = find(&s, args[1].u.s, &from, &to);

		if (wanted == 1)
			out->u.s = str_of(s.text.p + start,
			    (more ? from : s.text.len) - start);
		if (!more)
			break;
	}
	return NULL;
}

/* ---- LIKE ---- */

/* Takes the characters before the next wildcard from *pattern. */
static struct err *
take_literal(struct arena *a, struct str *pattern, struct buf *out)
{
	out->len = 0;
	while (pattern->len && *pattern->p != '%' && *pattern->p != '_') {
		*pattern = str_skip(*pattern, *pattern->p == '\\');
		if (!pattern->len)
			return ERR(a, ERRCODE_INVALID_ESCAPE_SEQUENCE,
			    "LIKE pattern must not end with escape character");
		buf_u8(out, (uint8_t)*pattern->p);
		*pattern = str_skip(*pattern, 1);
	}
	return NULL;
}

/* ends[i] says that the pattern so far matches the first i bytes. These add a
 * wildcard or a literal, from the back, so that one array is enough. */
static void
add_wildcard(const struct search *s, char wildcard, bool *ends)
{
	bool reached = false;

	for (size_t i = 0; i <= s->text.len; i++) {
		bool here = ends[i];

		guard_poll();
		if (!is_boundary(s->text, i))
			continue;
		ends[i] = reached || (here && wildcard == '%');
		reached = wildcard == '%' ? ends[i] : here;
	}
}

static void
add_literal(const struct search *s, struct str literal, bool last, bool *ends)
{
	for (size_t to = s->text.len + 1; to--;) {
		bool wanted =
		    last ? to == s->text.len : is_boundary(s->text, to);
		bool found = false;

		guard_poll();
		for (size_t from = to + 1; wanted && !found && from--;)
			found = ends[from] && equals(s, from, to, literal);
		ends[to] = found;
	}
}

BODY(like)
{
	struct str pattern = args[1].u.s;
	struct buf literal;
	struct search s;
	bool *ends;

	TRY(begin(ctx, args, n, &s));
	ends = NEW_N(ctx->arena, bool, s.text.len + 1);
	ends[0] = true;
	buf_init(&literal, ctx->arena);
	while (pattern.len) {
		TRY(take_literal(ctx->arena, &pattern, &literal));
		if (literal.len)
			add_literal(&s, buf_view(&literal), !pattern.len, ends);
		if (pattern.len) {
			add_wildcard(&s, *pattern.p, ends);
			pattern = str_skip(pattern, 1);
		}
	}
	ex_set_bool(out, ends[s.text.len]);
	return NULL;
}

BODY(not_like)
{
	TRY(like(ctx, args, n, out));
	out->u.b = !out->u.b;
	return NULL;
}

#define TXT EX_TEXT

static const struct ex_func funcs[] = {
    FN(EX_FN_COLLATED_LIKE, "skaidb.collated_like", like, EX_BOOL, TXT, TXT,
	TXT),
    FN(EX_FN_COLLATED_NOT_LIKE, "skaidb.collated_not_like", not_like, EX_BOOL,
	TXT, TXT, TXT),
    FN(EX_FN_COLLATED_POSITION, "skaidb.collated_position", position, EX_INT4,
	TXT, TXT, TXT),
    FN(EX_FN_COLLATED_REPLACE, "skaidb.collated_replace", replace, TXT, TXT,
	TXT, TXT, TXT),
    FN(EX_FN_COLLATED_SPLIT_PART, "skaidb.collated_split_part", split_part, TXT,
	TXT, TXT, EX_INT4, TXT),
};
EX_FUNCS(ex_funcs_collated_search);
