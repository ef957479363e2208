/* The SQL functions and operators on regular expressions that return a single
 * value, and SIMILAR TO. */
#include "base/ascii.h"
#include "base/guard.h"
#include "expr/text/regexp_int.h"
#include "expr/text/text_int.h"

static struct err *
bad_option(const struct ex_ctx *ctx, struct str rest)
{
	return ERR(ctx->arena, ERRCODE_INVALID_PARAMETER_VALUE,
	    "invalid regular expression option: \"%.*s\"",
	    (int)ex_char_len(rest), rest.p);
}

static struct err *
refuse_global(const struct ex_ctx *ctx)
{
	const char *name = ctx->call->u.func->name;
	struct err *err;

	if (ex_is_unicode_call(ctx))
		name += strlen(EX_UNICODE_PREFIX);
	err = ERR(ctx->arena, ERRCODE_INVALID_PARAMETER_VALUE,
	    "%s() does not support the \"global\" option", name);
	if (strcmp(name, "regexp_match") == 0)
		err_hint(err, "Use the regexp_matches function instead.");
	return err;
}

struct err *
ex_regexp_options(
    const struct ex_ctx *ctx, struct str letters, unsigned *flags, bool *global)
{
	bool g = false;

	*flags = ex_regexp_classes(ctx->call->u.func);
	for (size_t i = 0; i < letters.len; i++) {
		char c = letters.p[i];

		/* As an argument, e selects the basic form in PostgreSQL. */
		if (c == 'g')
			g = true;
		else if (!ex_are_option(c == 'e' ? 'b' : c, flags))
			return bad_option(ctx, str_skip(letters, i));
	}
	if (global)
		*global = g;
	return g && !global ? refuse_global(ctx) : NULL;
}

struct err *
ex_regexp_walk(const struct ex_ctx *ctx, struct ex_regexp_walk *w)
{
	const struct ex_span *m;
	struct ex_are *re;
	struct err *err = NULL;
	size_t at = w->from;

	TRY(ex_are_open(ctx, w->pattern, w->flags, w->text, &re));
	w->n_groups = ex_are_groups(re);
	while (!err && !w->done && at <= w->text.len) {
		err = ex_are_find(re, at, w->groups, &m);
		if (!m)
			break;
		w->count++;
		if (w->visit)
			err = w->visit(ctx, w, m);
		at = m->to;
		if (m->from == at)
			at += at < w->text.len
				  ? ex_char_len(str_skip(w->text, at))
				  : 1;
	}
	ex_are_close(re);
	return err;
}

/* ---- testing ---- */

static struct err *
test(const struct ex_ctx *ctx, const struct val *args, struct str letters,
    bool expected, struct val *out)
{
	unsigned flags;
	bool found;

	TRY(ex_regexp_options(ctx, letters, &flags, NULL));
	TRY(ex_are_test(ctx, args[1].u.s, flags, args[0].u.s, &found));
	ex_set_bool(out, found == expected);
	return NULL;
}

BODY(matches)
{
	return test(ctx, args, n > 2 ? args[2].u.s : STR(""), true, out);
}

BODY(differs)
{
	UNUSED(n);
	return test(ctx, args, STR(""), false, out);
}

BODY(matches_icase)
{
	UNUSED(n);
	return test(ctx, args, STR("i"), true, out);
}

BODY(differs_icase)
{
	UNUSED(n);
	return test(ctx, args, STR("i"), false, out);
}

/* ---- finding one match ---- */

/* The optional arguments of a call, read from left to right. */
struct optionals {
	const struct ex_ctx *ctx;
	const struct val *next, *end;
	struct err *err;
};

static int64_t
next_int(struct optionals *o, const char *name, int64_t min, int64_t absent)
{
	int64_t v = o->next < o->end ? o->next++->u.i : absent;

	if (!o->err && (v < min || (v > 1 && strcmp(name, "endoption") == 0)))
		o->err = ERR(o->ctx->arena, ERRCODE_INVALID_PARAMETER_VALUE,
		    "invalid value for parameter \"%s\": %d", name, (int)v);
	return v;
}

static struct str
next_letters(struct optionals *o)
{
	return o->next < o->end ? o->next++->u.s : STR("");
}

/* A walk over args[0] for the pattern args[1] from the next argument on. */
static struct ex_regexp_walk
walk_from(const struct val *args, struct optionals *o)
{
	struct ex_regexp_walk w = {.text = args[0].u.s, .pattern = args[1].u.s};
	int64_t start = next_int(o, "start", 1, 1);

	if (start > 1) {
		w.from = ex_char_offset(w.text, (size_t)start - 1);
		w.from += ex_char_offset(w.text, (size_t)start - 2) == w.from;
	}
	return w;
}

/* A group of the nth match. Without groups, group 1 is the whole match. */
struct wanted {
	int64_t nth, group;
	struct ex_span found;
};

static struct err *
visit_wanted(
    const struct ex_ctx *ctx, struct ex_regexp_walk *w, const struct ex_span *m)
{
	struct wanted *x = w->arg;

	UNUSED(ctx);
	w->done = w->count == x->nth;
	if (w->done && x->group <= w->n_groups)
		x->found = m[x->group];
	else if (w->done && x->group == 1)
		x->found = m[0];
	return NULL;
}

/* Reads the arguments `flags` and `subexpr`, and searches. */
static struct err *
find_wanted(struct optionals *o, struct ex_regexp_walk *w, struct wanted *x)
{
	struct str letters = next_letters(o);

	x->group = next_int(o, "subexpr", 0, x->group);
	x->found.from = SIZE_MAX;
	TRY(o->err);
	TRY(ex_regexp_options(o->ctx, letters, &w->flags, NULL));
	w->groups = x->group > 0;
	w->visit = visit_wanted;
	w->arg = x;
	return ex_regexp_walk(o->ctx, w);
}

static struct err *
extract(
    const struct val *args, struct optionals *o, int64_t group, struct val *out)
{
	struct ex_regexp_walk w = walk_from(args, o);
	struct wanted x = {.nth = next_int(o, "n", 1, 1), .group = group};

	TRY(find_wanted(o, &w, &x));
	if (x.found.from != SIZE_MAX)
		ex_set_str(out, ex_span_of(w.text, x.found));
	return NULL;
}

BODY(regexp_substr)
{
	struct optionals o = {ctx, args + 2, args + n, NULL};

	return extract(args, &o, 0, out);
}

BODY(substring)
{
	struct optionals o = {.ctx = ctx};

	UNUSED(n);
	return extract(args, &o, 1, out);
}

BODY(regexp_instr)
{
	struct optionals o = {ctx, args + 2, args + n, NULL};
	struct ex_regexp_walk w = walk_from(args, &o);
	struct wanted x = {.nth = next_int(&o, "n", 1, 1)};
	bool after = next_int(&o, "endoption", 0, 0) == 1;

	TRY(find_wanted(&o, &w, &x));
	ex_set_int(out, 0);
	if (x.found.from != SIZE_MAX)
		out->u.i = 1 + (int64_t)ex_char_count(str_of(w.text.p,
				   after ? x.found.to : x.found.from));
	return NULL;
}

BODY(regexp_count)
{
	struct optionals o = {ctx, args + 2, args + n, NULL};
	struct ex_regexp_walk w = walk_from(args, &o);

	TRY(o.err);
	TRY(ex_regexp_options(ctx, next_letters(&o), &w.flags, NULL));
	TRY(ex_regexp_walk(ctx, &w));
	ex_set_int(out, w.count);
	return NULL;
}

/* ---- replacing ---- */

struct replacing {
	struct str with;
	int64_t nth;   /* 0: all */
	size_t copied; /* bytes of the text that are dealt with */
	struct buf result;
};

/* In the replacement \1 to \9 are groups, \& the match and \\ a backslash. */
static struct err *
visit_replacing(
    const struct ex_ctx *ctx, struct ex_regexp_walk *w, const struct ex_span *m)
{
	struct replacing *r = w->arg;
	struct str rest = r->with;
	size_t at;

	if (r->nth && w->count < r->nth)
		return NULL;
	w->done = r->nth != 0;
	buf_str(&r->result,
	    ex_span_of(w->text, (struct ex_span){r->copied, m->from}));
	r->copied = m->to;
	while ((at = ex_find(rest, STR("\\"), 0)) != SIZE_MAX &&
	       at + 1 < rest.len) {
		char c = rest.p[at + 1];
		uint32_t g = c == '&' ? 0 : (uint32_t)(c - '0');

		guard_poll();
		buf_put(&r->result, rest.p, at);
		if (c == '0' || g > 9)
			buf_put(&r->result, rest.p + at, c == '\\' ? 1 : 2);
		else if (g <= w->n_groups)
			buf_str(&r->result, ex_span_of(w->text, m[g]));
		rest = str_skip(rest, at + 2);
		TRY(ex_room(ctx, r->result.len));
	}
	buf_str(&r->result, rest);
	return ex_room(ctx, r->result.len);
}

/* (text, pattern, replacement [, start [, n]] [, flags]) */
BODY(regexp_replace)
{
	bool positioned = n > 3 && args[3].type == EX_INT4;
	struct optionals o = {ctx, args + 3, args + (positioned ? n : 3), NULL};
	struct ex_regexp_walk w = walk_from(args, &o);
	struct replacing r = {args[2].u.s, next_int(&o, "n", 0, 1), 0, {0}};
	struct str letters =
	    n > 3 && !positioned ? args[3].u.s : next_letters(&o);
	bool global;

	TRY(o.err);
	if (!positioned && letters.len && ascii_is_digit(letters.p[0]))
		return err_hint(bad_option(ctx, letters),
		    "If you meant to use regexp_replace() with a start "
		    "parameter, cast the fourth argument to integer "
		    "explicitly.");
	TRY(ex_regexp_options(ctx, letters, &w.flags, &global));
	if (global && !positioned)
		r.nth = 0;
	buf_init(&r.result, ctx->arena);
	w.groups = ex_find(r.with, STR("\\"), 0) != SIZE_MAX;
	w.visit = visit_replacing;
	w.arg = &r;
	TRY(ex_regexp_walk(ctx, &w));
	buf_str(&r.result, str_skip(w.text, r.copied));
	ex_set_str(out, buf_view(&r.result));
	return ex_room(ctx, r.result.len);
}

/* ---- SIMILAR TO ---- */

struct similar {
	struct buf out;
	int separators; /* escaped double quotes so far */
	int brackets;   /* depth inside a bracket expression */
	int opening;    /* 1 after "[" and 2 after "[^", where "]" is literal */
};

static void
put_in_brackets(struct similar *s, struct str c)
{
	if (c.p[0] == '\\')
		buf_u8(&s->out, '\\');
	buf_str(&s->out, c);
	if (c.p[0] == '[')
		s->brackets++;
	else if (c.p[0] == ']' && !s->opening)
		s->brackets--;
	s->opening = c.p[0] == '^' && s->opening == 1 ? 2 : 0;
}

static void
put_unescaped(struct similar *s, struct str c)
{
	if (s->brackets) {
		put_in_brackets(s, c);
		return;
	}
	if (c.p[0] == '[')
		s->brackets = s->opening = 1;
	else if (strchr("\\.^$", c.p[0]))
		buf_u8(&s->out, '\\');
	buf_str(&s->out, c.p[0] == '%'   ? STR(".*")
			 : c.p[0] == '_' ? STR(".")
			 : c.p[0] == '(' ? STR("(?:")
					 : c);
}

/* The separators cut the pattern into three parts. The first is to match as
 * little as it can and the second, which is captured, as much. */
static struct err *
put_escaped(struct similar *s, struct str c)
{
	if (c.p[0] != '"' || s->brackets) {
		buf_u8(&s->out, '\\');
		buf_str(&s->out, c);
		s->opening = 0;
		return NULL;
	}
	if (++s->separators > 2)
		return ERR(s->out.arena,
		    ERRCODE_INVALID_USE_OF_ESCAPE_CHARACTER,
		    "SQL regular expression may not contain more than two "
		    "escape-double-quote separators");
	buf_str(
	    &s->out, s->separators == 1 ? STR("){1,1}?(") : STR("){1,1}(?:"));
	return NULL;
}

/* Translates a SIMILAR TO pattern to a regular expression. */
BODY(similar_to_escape)
{
	struct str p = args[0].u.s;
	struct str escape = n > 1 && !args[1].null ? args[1].u.s : STR("\\");
	struct similar s = {0};
	bool escaped = false;

	if (args[0].null)
		return NULL;
	if (escape.len && ex_char_len(escape) != escape.len)
		return err_hint(ERR(ctx->arena, ERRCODE_INVALID_ESCAPE_SEQUENCE,
				    "invalid escape string"),
		    "Escape string must be empty or one character.");
	TRY(ex_room(ctx, p.len * 3));
	buf_init(&s.out, ctx->arena);
	buf_str(&s.out, STR("^(?:"));
	for (; p.len; p = str_skip(p, ex_char_len(p))) {
		struct str c = str_of(p.p, ex_char_len(p));

		guard_poll();
		if (escaped)
			TRY(put_escaped(&s, c));
		else if (!str_eq(c, escape))
			put_unescaped(&s, c);
		escaped = !escaped && str_eq(c, escape);
	}
	buf_str(&s.out, STR(")$"));
	ex_set_str(out, buf_view(&s.out));
	return NULL;
}

BODY(substring_similar)
{
	struct val translated[2] = {args[0], val_null(EX_TEXT)};

	TRY(similar_to_escape(ctx, args + 1, n - 1, &translated[1]));
	return substring(ctx, translated, 2, out);
}

#define TXT EX_TEXT
#define YES EX_BOOL
#define I4  EX_INT4
/* func_match.c keeps pg_proc's OIDs of these for stored expressions. */
#define MATCH(number, name, body, ...)                                         \
	FN_PAIR_IS(EX_CHECKS_LAST, 1420000 + (number), number, name,           \
	    .fn = body, __VA_ARGS__)

#define NAMED(names, id, number, name, body, ...)                              \
	FN_NAMED_PAIR(names, id, number, name, .fn = body, __VA_ARGS__)

static const char *const of_like[] = {"string", "pattern", "flags"};
static const char *const of_count[] = {"string", "pattern", "start", "flags"};
static const char *const of_instr[] = {
    "string", "pattern", "start", "N", "endoption", "flags", "subexpr"};
static const char *const of_substr[] = {
    "string", "pattern", "start", "N", "flags", "subexpr"};
static const char *const of_replace[] = {
    "string", "pattern", "replacement", "start", "N", "flags"};
static const char *const of_replace_all[] = {
    "string", "pattern", "replacement", "flags"};

static const struct ex_func funcs[] = {
    MATCH(0, "textregexeq", matches, YES, TXT, TXT),
    MATCH(1, "nameregexeq", matches, YES, EX_NAME, TXT),
    MATCH(2, "bpcharregexeq", matches, YES, EX_BPCHAR, TXT),
    MATCH(3, "textregexne", differs, YES, TXT, TXT),
    MATCH(4, "nameregexne", differs, YES, EX_NAME, TXT),
    MATCH(5, "bpcharregexne", differs, YES, EX_BPCHAR, TXT),
    MATCH(6, "texticregexeq", matches_icase, YES, TXT, TXT),
    MATCH(7, "nameicregexeq", matches_icase, YES, EX_NAME, TXT),
    MATCH(8, "bpcharicregexeq", matches_icase, YES, EX_BPCHAR, TXT),
    MATCH(9, "texticregexne", differs_icase, YES, TXT, TXT),
    MATCH(10, "nameicregexne", differs_icase, YES, EX_NAME, TXT),
    MATCH(11, "bpcharicregexne", differs_icase, YES, EX_BPCHAR, TXT),
    NAMED(of_like, 1420012, 12, "regexp_like", matches, YES, TXT, TXT),
    NAMED(of_like, 1420013, 13, "regexp_like", matches, YES, TXT, TXT, TXT),
    MATCH(14, "substring", substring, TXT, TXT, TXT),
    NAMED(
	of_substr, 1420015, 15, "regexp_substr", regexp_substr, TXT, TXT, TXT),
    NAMED(of_count, 1420016, 16, "regexp_count", regexp_count, I4, TXT, TXT),
    NAMED(of_instr, 1420017, 17, "regexp_instr", regexp_instr, I4, TXT, TXT),
    NAMED(of_replace, 1420018, 18, "regexp_replace", regexp_replace, TXT, TXT,
	TXT, TXT),
    NAMED(of_replace_all, 1420019, 19, "regexp_replace", regexp_replace, TXT,
	TXT, TXT, TXT, TXT),
    NAMED(of_replace, 1420020, 20, "regexp_replace", regexp_replace, TXT, TXT,
	TXT, TXT, I4),
    NAMED(of_replace, 1420021, 21, "regexp_replace", regexp_replace, TXT, TXT,
	TXT, TXT, I4, I4),
    NAMED(of_replace, 1420022, 22, "regexp_replace", regexp_replace, TXT, TXT,
	TXT, TXT, I4, I4, TXT),
    FN(1420023, "similar_to_escape", similar_to_escape, TXT, TXT),
    FN(1420024, "similar_to_escape", similar_to_escape, TXT, TXT, TXT),
    FN_NULLS(
	1623, "similar_escape", similar_to_escape, EX_IMMUTABLE, TXT, TXT, TXT),
    FN_PAIR_IS(EX_CHECKS_LAST, 2074, 25, "substring", .fn = substring_similar,
	TXT, TXT, TXT, TXT),
    NAMED(of_count, 6255, 26, "regexp_count", regexp_count, I4, TXT, TXT, I4),
    NAMED(of_count, 6256, 27, "regexp_count", regexp_count, I4, TXT, TXT, I4,
	TXT),
    NAMED(of_instr, 6258, 28, "regexp_instr", regexp_instr, I4, TXT, TXT, I4),
    NAMED(
	of_instr, 6259, 29, "regexp_instr", regexp_instr, I4, TXT, TXT, I4, I4),
    NAMED(of_instr, 6260, 30, "regexp_instr", regexp_instr, I4, TXT, TXT, I4,
	I4, I4),
    NAMED(of_instr, 6261, 31, "regexp_instr", regexp_instr, I4, TXT, TXT, I4,
	I4, I4, TXT),
    NAMED(of_instr, 6262, 32, "regexp_instr", regexp_instr, I4, TXT, TXT, I4,
	I4, I4, TXT, I4),
    NAMED(
	of_substr, 6266, 33, "regexp_substr", regexp_substr, TXT, TXT, TXT, I4),
    NAMED(of_substr, 6267, 34, "regexp_substr", regexp_substr, TXT, TXT, TXT,
	I4, I4),
    NAMED(of_substr, 6268, 35, "regexp_substr", regexp_substr, TXT, TXT, TXT,
	I4, I4, TXT),
    NAMED(of_substr, 6269, 36, "regexp_substr", regexp_substr, TXT, TXT, TXT,
	I4, I4, TXT, I4),
};

static const struct ex_op ops[] = {
    {"~", TXT, TXT, 1420000},
    {"~", EX_NAME, TXT, 1420001},
    {"~", EX_BPCHAR, TXT, 1420002},
    {"!~", TXT, TXT, 1420003},
    {"!~", EX_NAME, TXT, 1420004},
    {"!~", EX_BPCHAR, TXT, 1420005},
    {"~*", TXT, TXT, 1420006},
    {"~*", EX_NAME, TXT, 1420007},
    {"~*", EX_BPCHAR, TXT, 1420008},
    {"!~*", TXT, TXT, 1420009},
    {"!~*", EX_NAME, TXT, 1420010},
    {"!~*", EX_BPCHAR, TXT, 1420011},
};
EX_AREA(ex_funcs_regexp, EX_WITH(ops));
