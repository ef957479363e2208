#include "sql/parse/parse.h"
#include "expr/text/charset.h"
#include "sql/parse/annotation.h"
#include "sql/parse/lex.h"
#include "sql/parse/long_text.h"
#include "sql/parse/pgparse.h"
#include "sql/parse/prepass.h"
#include "sql/sql.h"

static struct err *
parse_text(struct arena *a, struct str text, struct sql_stmt **stmts, size_t *n)
{
	struct sql_text t;
	struct sql_pg_input in = {.text = &t};
	struct err *e;

	*stmts = NULL;
	*n = 0;
	if (text.len > SQL_TEXT_MAX)
		return ERR(a, ERRCODE_PROGRAM_LIMIT_EXCEEDED,
		    "statement text is longer than %u bytes", SQL_TEXT_MAX);
	TRY(ex_charset_decode(a, ex_charset_find(STR("UTF8")), text, &text));
	sql_text_init(&t, a, text);
	if (text.len > SQL_PART_BYTES)
		return sql_parse_long(a, &t, stmts, n);
	in.sql = t.text.p;
	e = sql_pg_parse(a, &in, stmts, n);
	/* Only what the grammar refuses is looked at for our own syntax: plain
	 * SQL pays nothing and keeps its meaning. */
	return e && err_is(e, ERRCODE_SYNTAX_ERROR)
		   ? sql_prepass(a, &t, e, stmts, n)
		   : e;
}

struct err *
sql_parse(struct arena *a, struct str text, struct sql_stmt **stmts, size_t *n)
{
	struct err *e = parse_text(a, text, stmts, n);

	for (size_t i = 0; !e && i < *n; i++)
		e = sql_annotation_apply(a, &(*stmts)[i]);
	if (e)
		*n = 0;
	return e;
}

bool
sql_has_newer_syntax(const struct sql_stmt *s)
{
	struct sql_lexer x = {s->text, 0};
	bool after_matched = false;

	/* The tree keeps neither the spelling of numbers nor BY TARGET. */
	for (struct sql_token t; (t = sql_lex_next(&x)).kind != SQL_TOK_END;) {
		for (size_t i = t.start; t.kind == SQL_TOK_NUMBER && i < t.end;
		     i++)
			if (strchr("_xXoObB", s->text.p[i]))
				return true;
		if (after_matched && sql_token_is_word(s->text, t, "by"))
			return true;
		after_matched = sql_token_is_word(s->text, t, "matched");
	}
	return s->newer_syntax;
}

struct err *
sql_parser_selftest(struct arena *a)
{
	/* One of each kind of node that most statements are made of. */
	static const struct {
		const char *sql;
		const char *shape;
	} cases[] = {
	    {"SELECT a + 1, 'x'::text, f($1) FROM t WHERE b IS NULL",
		"(a + 1)|'x'::text|f($1)|"},
	    {"SELECT CASE WHEN x AND NOT y THEN 1.5 END, b IN (1, 2)",
		"CASE WHEN (x AND (NOT y)) THEN 1.5 END|(b IN (1, 2))|"},
	};

	for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
		struct sql_stmt *s;
		struct buf b;
		size_t n;

		TRY(sql_parse(a, str_c(cases[i].sql), &s, &n));
		buf_init(&b, a);
		for (uint32_t j = 0; n == 1 && s->kind == SQL_STMT_SELECT &&
				     j < s->u.select->targets.n;
		     j++)
			buf_printf(&b, "%s|",
			    sql_deparse(a, s->u.select->targets.items[j].expr));
		if (strcmp(buf_cstr(&b), cases[i].shape) != 0)
			return ERR(a, ERRCODE_INTERNAL_ERROR,
			    "the installed libpg_query is not the version that "
			    "this program was built with");
	}
	return NULL;
}
