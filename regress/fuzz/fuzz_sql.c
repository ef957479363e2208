/* Statement text: the grammar, the pre-pass, and expressions back to text; then
 * names and types against a fixed database, and a plan. What parses has texts
 * and positions inside what was given, and its expressions parse to themselves;
 * what binds says of which types its parameters and results are. */
#include "base/coro.h"
#include "base/fiber.h"
#include "sql/parse/normalize.h"
#include "sql/parse/outline.h"
#include "sql/parse/parse.h"
#include "sql/parse/redact.h"
#include "sql/t/fixture.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

/* Those without queries in them, whose text stands for them. */
static void
round_trip(struct arena *a, const struct sql_expr *e)
{
	char *text = sql_deparse(a, e);
	char *sql;
	struct sql_stmt *s;
	size_t n;

	ASSERT(sql_figure_colname(e));
	if (!sql_expr_equal(e, e) || strstr(text, "(SELECT ...)"))
		return;
	sql = arena_printf(a, "SELECT %s", text);
	/* Parentheses nest deeper than what they came from. */
	struct err *err = sql_parse(a, str_c(sql), &s, &n);

	if (err && err_is(err, ERRCODE_STATEMENT_TOO_COMPLEX))
		return;
	ASSERT(!err && n == 1 && s->kind == SQL_STMT_SELECT);
	ASSERT(sql_expr_equal(e, s->u.select->targets.items[0].expr));
}

/* ---- the database ---- */

static const char tables[] =
    "CREATE TABLE t (a int PRIMARY KEY, b text, c boolean NOT NULL,"
    " d numeric(10,2) DEFAULT 1.5, e timestamptz DEFAULT now());"
    "CREATE TABLE u (a bigint, b varchar(9), c char(3), d smallint, e real,"
    " f double precision, g bytea, h uuid, i date, j time, k timestamp,"
    " l interval, m json, n jsonb, PRIMARY KEY (a, b));"
    "CREATE TABLE v (a int, t_a int);"
    "CREATE TABLE o (PRIMARY KEY (a));"
    "INSERT INTO o (a, b) VALUES (1, 'x'), ('y', 2.5);"
    "CREATE INDEX t_b ON t (b, c DESC);"
    "CREATE UNIQUE INDEX t_lower ON t (lower(b)) WHERE a > 5;"
    "CREATE UNIQUE INDEX u_i ON u (i, d);"
    "CREATE INDEX o_b ON o (b)";

/* Made for the first input; no input changes it. */
static struct fixture *
database(void)
{
	static struct fixture f;

	if (!f.arena) {
		fixture_init(&f);
		ASSERT(!strstr(fixture_run(&f, tables), "ERROR"));
		fixture_refer(&f, "v", "t_a", "t", CL_NO_ACTION);
	}
	return &f;
}

/* ---- what was given ---- */

static void
check_error(const struct err *e, struct str text)
{
	ASSERT(strlen(e->sqlstate) == 5 && e->message);
	ASSERT(!err_is(e, ERRCODE_INTERNAL_ERROR));
	ASSERT(e->position >= 0 && (size_t)e->position <= text.len + 1);
}

/* All that EXPLAIN says. */
static void
explain(struct arena *a, struct fixture *f, const struct sql_stmt *s)
{
	struct sql_stmt e = {.kind = SQL_STMT_EXPLAIN,
	    .text = s->text,
	    .n_params = s->n_params,
	    .u.explain = {.stmt = arena_dup(a, s, sizeof *s)}};
	struct sql_prepared *p;
	struct sql_cursor *c;
	struct val *params, *row;

	ASSERT(!sql_prepare(a, &f->env, &e, NULL, 0, &p));
	params = NEW_N(a, struct val, p->n_params + 1);
	for (uint32_t i = 0; i < p->n_params; i++)
		params[i] = val_null(p->params[i]);
	if (sql_open(a, &f->env, p, params, p->n_params, &f->mem.source, &c))
		return;
	while (!sql_next(c, a, &row) && row)
		ASSERT(!row[0].null);
	sql_close(c);
}

static void
bind(struct arena *a, const struct sql_stmt *s, struct str text)
{
	struct fixture *f = database();
	struct sql_prepared *p;
	struct err *e = sql_prepare(a, &f->env, s, NULL, 0, &p);

	if (e) {
		check_error(e, text);
		return;
	}
	for (uint32_t i = 0; i < p->n_params; i++)
		ASSERT(ex_type(p->params[i]));
	for (uint32_t i = 0; i < p->n_columns; i++)
		ASSERT(p->columns[i].name && ex_type(p->columns[i].type));
	if (!p->utility && !p->n_new && s->kind != SQL_STMT_EXPLAIN)
		explain(a, f, s);
}

static void
check_stmt(struct arena *a, const struct sql_stmt *s, struct str text)
{
	ASSERT(sql_tag(s));
	ASSERT(s->text.len <= text.len);
	ASSERT(s->position >= 0 && (size_t)s->position <= text.len + 1);
	if (s->kind == SQL_STMT_UNSUPPORTED)
		ASSERT(s->u.unsupported.feature && s->u.unsupported.error);
	bind(a, s, text);
	if (s->kind != SQL_STMT_SELECT)
		return;
	for (uint32_t i = 0; i < s->u.select->targets.n; i++)
		round_trip(a, s->u.select->targets.items[i].expr);
}

/* ---- deep texts ---- */

#define REPEAT_MARK  '\001'
#define REPEATS      20000u
#define REPEATED_MAX 24u

/* A short piece between two marks stands for many copies of itself. Mutations
 * of small inputs thus reach deep trees, on error paths too. */
static struct str
expand(struct arena *a, struct str text)
{
	struct str rest = text;
	struct buf b;

	buf_init(&b, a);
	for (int pieces = 0; pieces < 2 && rest.len; pieces++) {
		const char *end = rest.p + rest.len, *close = NULL;
		const char *open = memchr(rest.p, REPEAT_MARK, rest.len);

		if (open)
			close = memchr(
			    open + 1, REPEAT_MARK, (size_t)(end - open - 1));
		if (!close || (size_t)(close - open) > REPEATED_MAX)
			break;
		buf_put(&b, rest.p, (size_t)(open - rest.p));
		for (unsigned i = 0; i < REPEATS; i++)
			buf_put(&b, open + 1, (size_t)(close - open - 1));
		rest = str_of(close + 1, (size_t)(end - close - 1));
	}
	if (rest.p == text.p)
		return text;
	buf_str(&b, rest);
	return buf_view(&b);
}

/* Logs and statistics also show text that does not parse. */
static void
check_shown(struct arena *a, struct str text)
{
	struct err *e = ERR(a, ERRCODE_SYNTAX_ERROR, "%.*s", STR_FMT(text));
	struct buf normal;

	buf_init(&normal, a);
	ASSERT(sql_normalize(text, 0, &normal) == sql_normalize(text, 0, NULL));
	ASSERT(sql_before_password(text).len <= text.len);
	for (int kind = SQL_TEXT_VALID; kind <= SQL_TEXT_MESSAGE; kind++)
		sql_redact(&normal, text, (enum sql_text_kind)kind, 100);
	(void)sql_redact_urls(a, text);
	sql_outline(&normal, text);
	e->detail = e->hint = e->context = e->message;
	for (int sensitive = 0; sensitive < 2; sensitive++)
		(void)sql_redact_error(
		    a, e, str_of(text.p, text.len / 2 % 1024), sensitive);
}

static void
run_input(void *arg)
{
	struct arena *a = arena_new(NULL, "fuzz");
	struct str text = expand(a, *(const struct str *)arg);
	struct sql_stmt *s;
	struct err *e;
	size_t n;

	check_shown(a, text);
	e = sql_parse(a, text, &s, &n);
	if (e)
		check_error(e, text);
	for (size_t i = 0; !e && i < n; i++)
		check_stmt(a, &s[i], text);
	arena_free(a);
}

/* Every input runs on a stack as small as that of a session. */
int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	static struct coro session;
	struct str text = str_of(data, size);

	if (!session.low)
		coro_init(&session, coro_stack_map(FIBER_STACK_GATEWAY),
		    FIBER_STACK_GATEWAY);
	coro_set(&session, run_input, &text);
	coro_enter(&session);
	return 0;
}
