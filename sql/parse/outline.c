#include "sql/parse/outline.h"

#include "sql/parse/lex.h"

static bool
begins_query(struct str text, struct sql_token t)
{
	static const char *const words[] = {"select", "insert", "update",
	    "delete", "merge", "with", "values", "table"};

	for (size_t i = 0; i < sizeof words / sizeof *words; i++)
		if (sql_token_is_word(text, t, words[i]))
			return true;
	return sql_token_is_char(text, t, '(');
}

/* Whether the tokens from `t` on may be the inside of a string. That is so
 * after an unescaped apostrophe, and after 'a\' if the client meant the
 * backslash as an escape. */
static bool
may_be_in_string(struct str text, struct sql_token last, struct sql_token t)
{
	if (t.kind == SQL_TOK_BROKEN)
		return true;
	if (!sql_token_is_string(last))
		return false;
	return (t.start == last.end && t.kind != SQL_TOK_CHAR) ||
	       (last.kind == SQL_TOK_STRING && text.p[last.end - 2] == '\\');
}

void
sql_outline(struct buf *out, struct str text)
{
	struct sql_lexer lexer = {.text = text};
	struct sql_token t, last = {.kind = SQL_TOK_END};
	bool first = true, shown = true;

	for (; (t = sql_lex_next(&lexer)).kind != SQL_TOK_END; last = t) {
		bool ends = sql_token_is_char(text, t, ';');

		if (may_be_in_string(text, last, t)) {
			buf_str(out, shown ? STR(" ...") : STR(""));
			return;
		}
		if (!shown && !ends)
			continue;
		if (last.kind != SQL_TOK_END && t.start > last.end)
			buf_u8(out, ' ');
		if (sql_token_is_string(t) || t.kind == SQL_TOK_NUMBER)
			buf_u8(out, '?');
		else
			buf_put(out, text.p + t.start, t.end - t.start);
		shown = ends || !first || begins_query(text, t);
		if (!shown)
			buf_str(out, STR(" ..."));
		first = ends;
	}
}
