/* The tokens of PL/pgSQL: those of SQL, and a few symbols of two characters. */
#include "sql/plpgsql/parser.h"

static bool
in_list(struct str word, const char *list)
{
	while (*list) {
		size_t len = strcspn(list, " ");

		if (str_ieq(word, str_of(list, len)))
			return true;
		list += len + (list[len] == ' ');
	}
	return false;
}

void
sql_pl_advance(struct pl_parser *p)
{
	struct sql_token *t = &p->token;

	p->consumed = t->end;
	*t = sql_lex_next(&p->lexer);
	if (t->kind == SQL_TOK_CHAR && t->end < p->lexer.text.len &&
	    in_list(str_of(p->lexer.text.p + t->start, 2), ":= => .. << >> ::"))
		p->lexer.at = ++t->end;
}

bool
sql_pl_at(const struct pl_parser *p, const char *list)
{
	return (p->token.kind == SQL_TOK_WORD ||
		   p->token.kind == SQL_TOK_CHAR) &&
	       in_list(sql_token_text(p->lexer.text, p->token), list);
}

bool
sql_pl_accept(struct pl_parser *p, const char *list)
{
	if (!sql_pl_at(p, list))
		return false;
	sql_pl_advance(p);
	return true;
}

struct err *
sql_pl_expect(struct pl_parser *p, const char *list)
{
	return sql_pl_accept(p, list) ? NULL : sql_pl_error(p, "syntax error");
}

bool
sql_pl_second_is(const struct pl_parser *p, const char *list)
{
	struct pl_parser ahead = *p;

	sql_pl_advance(&ahead);
	return sql_pl_at(&ahead, list);
}

bool
sql_pl_at_name(const struct pl_parser *p)
{
	if (p->token.kind == SQL_TOK_QUOTED)
		return sql_token_text(p->lexer.text, p->token).p[0] == '"';
	return p->token.kind == SQL_TOK_PARAM ||
	       (p->token.kind == SQL_TOK_WORD &&
		   !sql_pl_at(p, "all begin by case declare else end execute "
				 "for foreach from if in into loop not null or "
				 "strict then to using when while"));
}

struct err *
sql_pl_name(struct pl_parser *p, const char **out)
{
	*out = "";
	if (!sql_pl_at_name(p))
		return sql_pl_error(p, "syntax error");
	*out = sql_token_name(p->arena, p->lexer.text, p->token);
	sql_pl_advance(p);
	return NULL;
}

/* The SQL parser decodes the escapes and joins continued strings. */
struct err *
sql_pl_string(struct pl_parser *p, const char **out)
{
	size_t start = p->token.start;
	const struct sql_expr *e;
	struct pl_sql *sql;

	*out = "";
	while (
	    p->token.kind == SQL_TOK_STRING || p->token.kind == SQL_TOK_LITERAL)
		sql_pl_advance(p);
	if (p->token.start == start)
		return sql_pl_error(p, "syntax error");
	TRY(sql_pl_fragment(p,
	    str_of(p->lexer.text.p + start, p->consumed - start), true, &sql));
	e = sql_pl_only_target(sql);
	if (!e || e->kind != SQL_E_STRING)
		return sql_pl_error(p, "syntax error");
	*out = e->u.text;
	return NULL;
}

int
sql_pl_line(struct pl_parser *p)
{
	for (; p->line_at < p->token.start; p->line_at++)
		p->line += p->lexer.text.p[p->line_at] == '\n';
	return p->line;
}

struct err *
sql_pl_error(const struct pl_parser *p, const char *message)
{
	if (p->token.kind == SQL_TOK_END)
		return ERR(p->arena, ERRCODE_SYNTAX_ERROR, "%s at end of input",
		    message);
	return ERR(p->arena, ERRCODE_SYNTAX_ERROR, "%s at or near \"%.*s\"",
	    message, STR_FMT(sql_token_text(p->lexer.text, p->token)));
}

static struct err *
missing(const struct pl_parser *p, const char *until)
{
	char *word = arena_cstr(p->arena, str_of(until, strcspn(until, " ")));

	for (char *c = word; *c; c++)
		if (*c >= 'a' && *c <= 'z')
			*c = (char)(*c - 'a' + 'A');
	return ERR(p->arena, ERRCODE_SYNTAX_ERROR,
	    "missing \"%s\" at end of SQL expression", word);
}

struct err *
sql_pl_text(struct pl_parser *p, const char *until, struct str *out)
{
	size_t start = p->token.start, depth = 0;
	bool after_dot = false; /* r.loop is a field */

	*out = STR_NONE;
	while (depth || after_dot || !sql_pl_at(p, until)) {
		if (p->token.kind == SQL_TOK_BROKEN)
			return sql_pl_error(p, "unterminated quoted string");
		if (p->token.kind == SQL_TOK_END)
			return sql_pl_error(p, "syntax error");
		if (sql_pl_at(p, depth ? ";" : ") ]"))
			return sql_pl_error(p, "mismatched parentheses");
		if (sql_pl_at(p, ";"))
			return missing(p, until);
		depth += sql_pl_at(p, "( [");
		depth -= sql_pl_at(p, ") ]");
		after_dot = sql_pl_at(p, ".") && !sql_pl_second_is(p, ";");
		sql_pl_advance(p);
	}
	if (p->token.start == start)
		return sql_pl_error(p, "missing expression");
	*out = str_of(p->lexer.text.p + start, p->consumed - start);
	return NULL;
}
