/* POST /explain: the plan of a statement, which is never executed. */
#include "gateway/admin/call.h"

#include "sql/parse/lex.h"

/* After a list of options, the grammar allows no ANALYZE. */
#define EXPLAIN "EXPLAIN (GENERIC_PLAN, FORMAT JSON) "

static bool
has_second_statement(struct str sql)
{
	struct sql_lexer lexer = {.text = sql};
	struct sql_token t;
	bool ended = false;

	while ((t = sql_lex_next(&lexer)).kind != SQL_TOK_END) {
		if (sql_token_is_char(sql, t, ';'))
			ended = true;
		else if (ended)
			return true;
	}
	return false;
}

static void
put_plan(void *arg, const struct gw_admin_column *columns,
    const struct str *values, uint32_t n)
{
	struct buf *out = arg;

	(void)columns;
	ASSERT(n == 1);
	buf_str(out, STR("\"plan\":"));
	buf_str(out, values[0]);
}

struct err *
gw_admin_explain(struct gw_admin_call *c)
{
	struct gw_admin_sink sink = {.row = put_plan, .arg = &c->out};
	const int prefix = (int)strlen(EXPLAIN);
	struct err *e;

	if (has_second_statement(c->in.sql))
		return ERR(c->arena, ERRCODE_SYNTAX_ERROR,
		    "only one statement can be explained at a time");
	c->client.cancels = true;
	c->client.writes = false;
	TRY(gw_admin_objects(
	    c, &c->out, "SET statement_timeout = '10s'", NULL));
	/* The session runs no routines (gw_http_client.only_plans); this is a
	 * second barrier. The transaction ends with the session. */
	TRY(gw_admin_objects(c, &c->out, "BEGIN READ ONLY", NULL));
	e = gw_admin_run(&c->client,
	    str_c(arena_printf(c->arena, EXPLAIN "%s", c->in.sql.p)), NULL, 0,
	    &sink);
	if (e)
		e->position = e->position > prefix ? e->position - prefix : 0;
	return e;
}
