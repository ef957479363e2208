#include "gateway/extension/script_text.h"

#include "base/buf.h"
#include "base/text_file.h"
#include "expr/func.h"
#include "sql/parse/lex.h"

#define QUOTING_CHARACTERS "\"$'\\"

struct str
gw_script_without_echo(struct arena *a, struct str text)
{
	struct buf b;

	buf_init(&b, a);
	text = text_without_bom(text);
	while (text.len) {
		struct str line = text_next_line(&text);
		const char *kept = str_has_prefix(line, STR("\\echo"))
				       ? line.p + line.len
				       : line.p;

		buf_put(&b, kept, (size_t)(text.p - kept));
	}
	return buf_view(&b);
}

/* ---- code in C ---- */

static bool
names_c(struct str sql, struct sql_token t)
{
	struct str name = str_of(sql.p + t.start, t.end - t.start);

	if (t.kind == SQL_TOK_QUOTED || t.kind == SQL_TOK_STRING)
		name = str_of(name.p + 1, name.len - 2);
	return str_ieq(name, STR("c")) || str_ieq(name, STR("internal"));
}

bool
gw_script_needs_c(struct str sql)
{
	struct sql_lexer x = {.text = sql};
	bool first = true, routine = false;
	struct sql_token t;
	int depth = 0;

	while ((t = sql_lex_next(&x)).kind != SQL_TOK_END) {
		struct sql_lexer ahead = x;

		if (first && sql_token_is_word(sql, t, "load"))
			return true;
		if (first) {
			routine = sql_creates_routine(x, t);
			depth = 0;
		}
		depth += sql_token_is_char(sql, t, '(') -
			 sql_token_is_char(sql, t, ')');
		/* In a standard body, "language" may be a column. */
		routine &= !sql_token_is_word(sql, t, "atomic") || depth;
		if (routine && !depth &&
		    sql_token_is_word(sql, t, "language") &&
		    names_c(sql, sql_lex_next(&ahead)))
			return true;
		first = sql_token_is_char(sql, t, ';');
	}
	return false;
}

/* ---- placeholders ---- */

/* Quotes do not protect an identifier that stands in a comment. */
static bool
can_end_comment(struct str name)
{
	static const char *const marks[] = {"\n", "\r", "/*", "*/"};

	for (size_t i = 0; name.len && i < sizeof marks / sizeof *marks; i++)
		if (memmem(name.p, name.len, marks[i], strlen(marks[i])))
			return true;
	return false;
}

static struct err *
put_value(struct buf *b, const struct gw_placeholder *p)
{
	if (!p->noun) {
		buf_str(b, p->value);
		return NULL;
	}
	for (size_t i = 0; i < p->value.len; i++)
		if (strchr(QUOTING_CHARACTERS, p->value.p[i]))
			return ERR(b->arena,
			    ERRCODE_INVALID_TEXT_REPRESENTATION,
			    "invalid character in extension %s: must not "
			    "contain any of \"%s\"",
			    p->noun, QUOTING_CHARACTERS);
	if (can_end_comment(p->value))
		return ERR(b->arena, ERRCODE_INVALID_TEXT_REPRESENTATION,
		    "invalid character in extension %s: must not contain a "
		    "line break, \"/*\" or \"*/\"",
		    p->noun);
	ex_put_ident(b, p->value);
	return NULL;
}

static const struct gw_placeholder *
placeholder_at(struct str text, const struct gw_placeholder *list, uint32_t n)
{
	for (uint32_t i = 0; i < n; i++)
		if (text.p[0] == list[i].word[0] &&
		    str_has_prefix(text, str_c(list[i].word)))
			return &list[i];
	return NULL;
}

struct err *
gw_script_expand(struct arena *a, struct str text,
    const struct gw_placeholder *list, uint32_t n, struct str *out)
{
	struct buf b;

	buf_init(&b, a);
	while (text.len) {
		const struct gw_placeholder *p = placeholder_at(text, list, n);

		if (p)
			TRY(put_value(&b, p));
		else
			buf_u8(&b, (uint8_t)text.p[0]);
		if (b.len > 2 * (size_t)GW_SCRIPT_BYTES_MAX)
			return ERR(a, ERRCODE_PROGRAM_LIMIT_EXCEEDED,
			    "the extension script is too long after its "
			    "placeholders are replaced");
		text = str_skip(text, p ? strlen(p->word) : 1);
	}
	*out = buf_view(&b);
	return NULL;
}
