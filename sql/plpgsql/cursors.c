/* Parses cursor declarations, OPEN, FETCH, MOVE, CLOSE and FOR over a cursor.
 */
#include "sql/plpgsql/parser.h"

static struct err *
scroll_option(struct pl_parser *p, enum pl_scroll *out)
{
	*out = PL_SCROLL_DEFAULT;
	if (sql_pl_accept(p, "scroll"))
		*out = PL_SCROLL;
	else if (sql_pl_accept(p, "no"))
		*out = PL_NO_SCROLL;
	return *out == PL_NO_SCROLL ? sql_pl_expect(p, "scroll") : NULL;
}

static struct err *
declare_arguments(struct pl_parser *p, struct pl_cursor *c)
{
	struct pl_var **arg = &c->args;

	do {
		const char *name;
		bool shadows;

		TRY(sql_pl_name(p, &name));
		shadows = sql_pl_lookup(p, &name, 1, &(uint32_t){0}) != NULL;
		TRY(sql_pl_declare(p, name, 0, arg));
		(*arg)->shadows = shadows;
		TRY(sql_pl_type(p, ", )", *arg));
		arg = &(*arg)->next;
		c->n_args++;
	} while (sql_pl_accept(p, ","));
	return sql_pl_expect(p, ")");
}

static struct err *
definition(struct pl_parser *p, struct pl_cursor *c)
{
	struct str text;

	TRY(scroll_option(p, &c->scroll));
	TRY(sql_pl_expect(p, "cursor"));
	if (sql_pl_accept(p, "("))
		TRY(declare_arguments(p, c));
	TRY(sql_pl_expect(p, "for is"));
	TRY(sql_pl_text(p, ";", &text));
	return sql_pl_fragment(p, text, false, &c->query);
}

struct err *
sql_pl_cursor_definition(struct pl_parser *p, struct pl_var *v)
{
	struct pl_scope scope = {.label = v->name, .outer = p->scope};
	struct err *e;

	v->oid = EX_REFCURSOR;
	v->cursor = NEW(p->arena, struct pl_cursor);
	p->scope = &scope;
	e = definition(p, v->cursor);
	p->scope = scope.outer;
	return e;
}

/* ---- opening ---- */

static struct err *
cursor_variable(struct pl_parser *p, struct pl_stmt *s)
{
	const char *names[2];
	uint32_t n = 0, used = 0;

	do
		TRY(sql_pl_name(p, &names[n++]));
	while (n < 2 && sql_pl_accept(p, "."));
	s->cursor = sql_pl_lookup(p, names, n, &used);
	sql_pl_note_assigned(p, s->cursor);
	if (!s->cursor)
		return ERR(p->arena, ERRCODE_SYNTAX_ERROR,
		    "\"%s\" is not a known variable", names[0]);
	if (used == n)
		return NULL;
	return ERR(p->arena, ERRCODE_DATATYPE_MISMATCH,
	    "cursor variable must be a simple variable");
}

/* Consumes `name :=` or `name =>`, and sets *at to that argument's place. */
static struct err *
argument_name(struct pl_parser *p, const struct pl_var *cursor, uint32_t *at)
{
	const char *name;

	if (!sql_pl_at_name(p) || !sql_pl_second_is(p, ":= =>"))
		return NULL;
	TRY(sql_pl_name(p, &name));
	sql_pl_advance(p);
	*at = 0;
	for (const struct pl_var *v = cursor->cursor->args; v; v = v->next) {
		if (strcmp(v->name, name) == 0)
			return NULL;
		++*at;
	}
	return ERR(p->arena, ERRCODE_SYNTAX_ERROR,
	    "cursor \"%s\" has no argument named \"%s\"", cursor->name, name);
}

static struct err *
argument(struct pl_parser *p, struct pl_stmt *s, uint32_t at)
{
	const struct pl_var *v = s->cursor->cursor->args;

	TRY(argument_name(p, s->cursor, &at));
	if (!s->args.items[at])
		return sql_pl_expr(p, ", )", &s->args.items[at]);
	while (at--)
		v = v->next;
	return ERR(p->arena, ERRCODE_SYNTAX_ERROR,
	    "value for parameter \"%s\" of cursor \"%s\" specified more than "
	    "once",
	    v->name, s->cursor->name);
}

static struct err *
arguments(struct pl_parser *p, struct pl_stmt *s)
{
	uint32_t n = s->cursor->cursor->n_args;

	if (sql_pl_accept(p, "(") != (n > 0))
		return ERR(p->arena, ERRCODE_SYNTAX_ERROR,
		    "cursor \"%s\" has %sarguments", s->cursor->name,
		    n ? "" : "no ");
	s->args =
	    (struct pl_exprs){NEW_N(p->arena, struct pl_sql *, n + 1), n, n};
	for (uint32_t i = 0; i < n; i++) {
		TRY(argument(p, s, i));
		if (!sql_pl_accept(p, i + 1 < n ? "," : ")"))
			return ERR(p->arena, ERRCODE_SYNTAX_ERROR,
			    "%s arguments for cursor \"%s\"",
			    i + 1 < n ? "not enough" : "too many",
			    s->cursor->name);
	}
	return NULL;
}

static struct err *
open_statement(struct pl_parser *p, struct pl_stmt *s)
{
	s->kind = PL_OPEN;
	TRY(cursor_variable(p, s));
	if (s->cursor->cursor)
		return arguments(p, s);
	TRY(scroll_option(p, &s->scroll));
	if (!sql_pl_accept(p, "for"))
		return sql_pl_error(p, "syntax error, expected \"FOR\"");
	return sql_pl_query(p, ";", s);
}

bool
sql_pl_at_cursor_loop(const struct pl_parser *p)
{
	struct pl_parser ahead = *p;
	struct pl_stmt s = {0};
	const char *name;

	return !sql_pl_name(&ahead, &name) && sql_pl_accept(&ahead, "in") &&
	       !cursor_variable(&ahead, &s) &&
	       (s.cursor->cursor || sql_pl_at(&ahead, "loop"));
}

struct err *
sql_pl_cursor_loop(struct pl_parser *p, struct pl_stmt *s)
{
	const char *name;

	s->kind = PL_FOR_CURSOR;
	TRY(sql_pl_name(p, &name));
	sql_pl_advance(p);
	TRY(cursor_variable(p, s));
	if (!s->cursor->cursor)
		return ERR(p->arena, ERRCODE_SYNTAX_ERROR,
		    "cursor FOR loop must use a bound cursor variable");
	TRY(arguments(p, s));
	TRY(sql_pl_declare(p, name, EX_RECORD, &s->var));
	s->targets = NEW(p->arena, struct pl_target);
	s->targets->var = s->var;
	return NULL;
}

/* ---- fetching ---- */

/* Sets *many if the direction may select several rows. */
static struct err *
direction(struct pl_parser *p, struct pl_stmt *s, bool *many)
{
	struct sql_fetch *f = s->fetch;
	struct pl_parser ahead = *p;

	if (sql_pl_at(p, "from in") ||
	    (!sql_pl_at(p, "next prior first last forward backward") &&
		!cursor_variable(&ahead, s) && sql_pl_at(&ahead, "into ;")))
		return NULL;
	f->dir = sql_pl_at(p, "first last absolute") ? SQL_FETCH_ABSOLUTE
		 : sql_pl_at(p, "prior backward")    ? SQL_FETCH_BACKWARD
		 : sql_pl_at(p, "relative")          ? SQL_FETCH_RELATIVE
						     : SQL_FETCH_FORWARD;
	if (sql_pl_at(p, "last"))
		f->count = -1;
	if (sql_pl_accept(p, "next prior first last"))
		return NULL;
	if (sql_pl_accept(p, "absolute relative"))
		return sql_pl_expr(p, "from in", &s->sql);
	if (sql_pl_accept(p, "forward backward") && sql_pl_at(p, "from in"))
		return NULL;
	*many = true;
	if (!sql_pl_accept(p, "all"))
		return sql_pl_expr(p, "from in", &s->sql);
	f->count = SQL_FETCH_ALL;
	return NULL;
}

static struct err *
fetch_statement(struct pl_parser *p, struct pl_stmt *s)
{
	bool many = false;

	s->kind = PL_FETCH;
	s->fetch = NEW(p->arena, struct sql_fetch);
	*s->fetch =
	    (struct sql_fetch){.count = 1, .move = sql_pl_at(p, "move")};
	sql_pl_advance(p);
	TRY(direction(p, s, &many));
	(void)sql_pl_accept(p, "from in");
	TRY(cursor_variable(p, s));
	if (s->fetch->move)
		return NULL;
	TRY(sql_pl_expect(p, "into"));
	TRY(sql_pl_targets(p, &s->targets));
	return many ? ERR(p->arena, ERRCODE_FEATURE_NOT_SUPPORTED,
			  "FETCH statement cannot return multiple rows")
		    : NULL;
}

struct err *
sql_pl_cursor_statement(struct pl_parser *p, struct pl_stmt *s)
{
	if (sql_pl_accept(p, "open"))
		return open_statement(p, s);
	if (!sql_pl_accept(p, "close"))
		return fetch_statement(p, s);
	s->kind = PL_CLOSE;
	return cursor_variable(p, s);
}
