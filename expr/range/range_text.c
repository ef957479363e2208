/* The text forms: "[1,5)" or "empty" for a range, "{[1,2),[4,)}" for a
 * multirange. */
#include <ctype.h>

#include "base/guard.h"
#include "expr/array/item.h"
#include "expr/input.h"
#include "expr/range/range.h"
#include "expr/type_impl.h"

struct parser {
	struct arena *arena;
	const struct ex_env *env;
	struct ex_spans spans;
};

static struct err *
malformed(
    struct arena *a, const char *kind, struct str text, const char *detail)
{
	return err_detail(
	    ERR(a, ERRCODE_INVALID_TEXT_REPRESENTATION,
		"malformed %s literal: \"%.*s\"", kind, STR_FMT(text)),
	    "%s", detail);
}

/* Consumes and returns the first character if it is in the set; else '\0'. */
static char
take(struct str *s, const char *set)
{
	char c = s->len ? s->p[0] : '\0';

	if (!c || !strchr(set, c))
		return '\0';
	*s = str_skip(*s, 1);
	return c;
}

static void
skip_spaces(struct str *s)
{
	while (s->len && isspace((unsigned char)s->p[0]))
		*s = str_skip(*s, 1);
}

static bool
take_empty(struct str *s)
{
	if (s->len < 5 || !str_ieq(str_of(s->p, 5), STR("empty")))
		return false;
	*s = str_skip(*s, 5);
	return true;
}

/* Advances to the next character of `ends` outside quotes, and appends the
 * unquoted text to b unless b is NULL.  False if the text ends first. */
static bool
unquote(struct str *s, const char *ends, struct buf *b)
{
	bool quoted = false;

	while (s->len && (quoted || !strchr(ends, s->p[0]))) {
		char c = s->p[0];

		guard_poll();
		*s = str_skip(*s, 1);
		if (c == '"' && !(quoted && take(s, "\""))) {
			quoted = !quoted;
			continue;
		}
		if (c == '\\' && s->len) {
			c = s->p[0];
			*s = str_skip(*s, 1);
		}
		if (b)
			buf_u8(b, (uint8_t)c);
	}
	return s->len > 0;
}

/* Splits a range; a bound that is left out gets a NULL pointer.  Returns what
 * is wrong with the text, or NULL. */
static const char *
split(struct arena *a, struct str s, struct str *bounds, struct ex_span *span)
{
	char bracket = take(&s, "[(");

	if (!bracket)
		return "Missing left parenthesis or bracket.";
	span->lower.inclusive = bracket == '[';
	for (int i = 0; i < 2; i++) {
		size_t before = s.len;
		struct buf b;

		buf_init(&b, a);
		if (!unquote(&s, ",)]", &b))
			return "Unexpected end of input.";
		bounds[i] = s.len == before ? STR_NONE : str_c(buf_cstr(&b));
		if (!i && !take(&s, ","))
			return "Missing comma after lower bound.";
	}
	bracket = take(&s, "])");
	if (!bracket)
		return "Too many commas.";
	span->upper.inclusive = bracket == ']';
	return ex_trim(s).len ? "Junk after right parenthesis or bracket."
			      : NULL;
}

static struct err *
read_bound(const struct parser *p, struct str text, struct ex_bound *out)
{
	out->v = val_null(p->spans.subtype);
	if (!text.p)
		return NULL;
	TRY(ex_in(p->arena, p->env, p->spans.subtype,
	    ex_input_typmod(
		p->spans.subtype, ex_bound_typmod(p->arena, p->spans.type)),
	    text, &out->v));
	return ex_bound_check(p->arena, p->spans.type, &out->v);
}

static struct err *
read_range(struct parser *p, struct str text)
{
	struct str s = text, bounds[2] = {STR_NONE, STR_NONE};
	struct ex_span span = {0};
	const char *wrong;

	skip_spaces(&s);
	if (take_empty(&s)) {
		if (!ex_trim(s).len)
			return NULL;
		wrong = "Junk after \"empty\" key word.";
	} else {
		wrong = split(p->arena, s, bounds, &span);
	}
	if (wrong)
		return malformed(p->arena, "range", text, wrong);
	TRY(read_bound(p, bounds[0], &span.lower));
	TRY(read_bound(p, bounds[1], &span.upper));
	return ex_spans_add_given(p->arena, &p->spans, span);
}

static struct err *
read_multirange(struct parser *p, struct str text)
{
	struct str s = text;
	const char *wrong = NULL;

	char next = 0;

	skip_spaces(&s);
	if (!take(&s, "{"))
		return malformed(
		    p->arena, "multirange", text, "Missing left brace.");
	skip_spaces(&s);
	if (take(&s, "}"))
		next = '}';
	while (next != '}' && !wrong) {
		const char *start;

		guard_poll();
		skip_spaces(&s);
		start = s.p;
		if (!take_empty(&s)) {
			wrong = "Expected range start.";
			if (!take(&s, "[(") || !unquote(&s, ")]", NULL))
				break;
			s = str_skip(s, 1);
			TRY(read_range(
			    p, str_of(start, (size_t)(s.p - start))));
		}
		skip_spaces(&s);
		next = take(&s, ",}");
		wrong = next ? NULL : "Expected comma or end of multirange.";
	}
	if (wrong && !s.len)
		wrong = "Unexpected end of input.";
	if (!wrong && ex_trim(s).len)
		wrong = "Junk after closing right brace.";
	return wrong ? malformed(p->arena, "multirange", text, wrong) : NULL;
}

struct err *
ex_range_in(struct arena *a, const struct ex_env *env, struct str text,
    int32_t typmod, struct val *out)
{
	struct parser p = {.arena = a, .env = env};

	(void)typmod;
	TRY(ex_check_utf8(a, text));
	TRY(ex_spans_begin(a, out->type, &p.spans));
	TRY(ex_is_multirange(out->type) ? read_multirange(&p, text)
					: read_range(&p, text));
	ex_spans_merge(&p.spans);
	return ex_spans_finish(a, &p.spans, out);
}

static void
put_bound(struct buf *b, const struct ex_env *env, struct val v)
{
	size_t at = b->len;
	struct str text;

	if (v.null)
		return;
	ex_out(b, env, v);
	text = str_skip(buf_view(b), at);
	if (ex_item_needs_quotes(text, "()") ||
	    ex_item_needs_quotes(text, "[]"))
		ex_item_quote(b, at, true);
}

void
ex_range_out(struct buf *b, const struct ex_env *env, struct val v)
{
	struct ex_span_reader r = ex_span_open(v);
	bool multi = ex_is_multirange(v.type);
	struct ex_span span;

	if (multi)
		buf_u8(b, '{');
	else if (!r.rest.left)
		buf_str(b, STR("empty"));
	while (ex_span_next(&r, &span)) {
		buf_u8(b, span.lower.inclusive ? '[' : '(');
		put_bound(b, env, span.lower.v);
		buf_u8(b, ',');
		put_bound(b, env, span.upper.v);
		buf_u8(b, span.upper.inclusive ? ']' : ')');
		if (r.rest.left)
			buf_u8(b, ',');
	}
	if (multi)
		buf_u8(b, '}');
}
