#include "sql/parse/duration.h"

#include "base/buf.h"

#define DURATION_BYTES_MAX 64u

static bool
is_unit(struct str s)
{
	return s.len == 1 ? strchr("smhdwy", s.p[0]) != NULL
			  : str_eq(s, STR("ms")) || str_eq(s, STR("us"));
}

/* Takes the leading bytes between `low` and `high` off *s. */
static struct str
take_run(struct str *s, char low, char high)
{
	struct str run = str_of(s->p, 0);

	while (
	    run.len < s->len && s->p[run.len] >= low && s->p[run.len] <= high)
		run.len++;
	*s = str_skip(*s, run.len);
	return run;
}

const char *
sql_duration_read(struct arena *a, struct sql_lexer *x, struct sql_token t)
{
	struct sql_lexer ahead = *x;
	struct sql_token word;
	struct str rest;
	struct buf b;

	if (t.kind != SQL_TOK_NUMBER)
		return NULL;
	word = sql_lex_next(&ahead);
	rest = str_of(x->text.p + t.start, word.end - t.start);
	if (word.kind != SQL_TOK_WORD || word.start != t.end ||
	    rest.len > DURATION_BYTES_MAX)
		return NULL;
	buf_init(&b, a);
	while (rest.len) {
		struct str number = take_run(&rest, '.', '9');
		struct str unit = take_run(&rest, 'a', 'z');

		if (!number.len || !is_unit(unit))
			return NULL;
		buf_printf(&b, "%s%.*s %.*s", b.len ? " " : "", STR_FMT(number),
		    STR_FMT(unit));
	}
	*x = ahead;
	return buf_cstr(&b);
}

const char *
sql_durations_lift(struct arena *a, const char *sql, struct sql_durations *out)
{
	struct sql_lexer x = {str_c(sql), 0};
	char *copy = NULL;
	uint32_t cap = 0;

	*out = (struct sql_durations){.text_len = x.text.len};
	for (struct sql_token t; (t = sql_lex_next(&x)).kind != SQL_TOK_END;) {
		const char *text = sql_duration_read(a, &x, t);

		if (!text)
			continue;
		if (!copy)
			copy = arena_strdup(a, sql);
		memset(copy + t.start, ' ', x.at - t.start);
		copy[t.start] = copy[t.start + 1] = '\'';
		out->items =
		    arena_more(a, out->items, out->n, &cap, sizeof *out->items);
		out->items[out->n++] =
		    (struct sql_duration){.offset = t.start, .text = text};
	}
	return copy;
}

const char *
sql_durations_take(struct sql_durations *all, size_t offset)
{
	uint32_t low = 0, high = all->n;

	while (low < high) {
		uint32_t middle = low + (high - low) / 2;
		struct sql_duration *d = &all->items[middle];

		if (d->offset == offset) {
			d->used = true;
			return d->text;
		}
		if (d->offset < offset)
			low = middle + 1;
		else
			high = middle;
	}
	return NULL;
}
