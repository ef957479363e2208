/* Statements that PostgreSQL's grammar does not begin to know. */
#include "sql/ast/ast_restore.h"
#include "sql/parse/as_of.h"
#include "sql/parse/lex.h"
#include "sql/parse/prepass.h"

struct own {
	struct arena *arena;
	const struct sql_piece *piece;
	struct sql_lexer lexer; /* over the text up to the piece's end */
	struct sql_token tok;   /* not consumed yet */
};

static void
advance(struct own *o)
{
	o->tok = sql_lex_next(&o->lexer);
}

static int
position(const struct own *o, struct sql_token t)
{
	return sql_text_position(o->piece->text, t.start);
}

struct err *
sql_piece_error(struct arena *a, const struct sql_piece *p, struct sql_token t)
{
	struct err *e;

	if (t.kind == SQL_TOK_END && p->semicolon)
		e = ERR(
		    a, ERRCODE_SYNTAX_ERROR, "syntax error at or near \";\"");
	else if (t.kind == SQL_TOK_END)
		e = ERR(
		    a, ERRCODE_SYNTAX_ERROR, "syntax error at end of input");
	else
		e = ERR(a, ERRCODE_SYNTAX_ERROR, "%s at or near \"%.*s\"",
		    t.kind == SQL_TOK_BROKEN ? "unterminated quoted string"
					     : "syntax error",
		    (int)(t.end - t.start), p->text->text.p + t.start);
	return err_at(e, sql_text_position(p->text, t.start));
}

/* At the token not consumed yet. */
static struct err *
syntax_error(const struct own *o)
{
	return sql_piece_error(o->arena, o->piece, o->tok);
}

static bool
at_word(const struct own *o, const char *word)
{
	return sql_token_is_word(o->lexer.text, o->tok, word);
}

static bool
accept_word(struct own *o, const char *word)
{
	if (!at_word(o, word))
		return false;
	advance(o);
	return true;
}

static bool
accept_char(struct own *o, char c)
{
	if (!sql_token_is_char(o->lexer.text, o->tok, c))
		return false;
	advance(o);
	return true;
}

static struct err *
expect_word(struct own *o, const char *word)
{
	return accept_word(o, word) ? NULL : syntax_error(o);
}

static struct err *
expect_char(struct own *o, char c)
{
	return accept_char(o, c) ? NULL : syntax_error(o);
}

static struct err *
expect_end(struct own *o)
{
	return o->tok.kind == SQL_TOK_END ? NULL : syntax_error(o);
}

static struct err *
expect_name(struct own *o, const char **name)
{
	struct str raw =
	    str_of(o->lexer.text.p + o->tok.start, o->tok.end - o->tok.start);

	if (str_eq(raw, STR("\"\"")))
		return err_at(ERR(o->arena, ERRCODE_SYNTAX_ERROR,
				  "zero-length delimited identifier at or near "
				  "\"\"\"\""),
		    position(o, o->tok));
	/* U&"..." may have escapes: refused here. */
	if ((o->tok.kind != SQL_TOK_WORD && o->tok.kind != SQL_TOK_QUOTED) ||
	    raw.p[raw.len > 1] == '&')
		return syntax_error(o);
	*name = sql_token_name(o->arena, o->lexer.text, o->tok);
	advance(o);
	return NULL;
}

static struct err *
expect_string(struct own *o, const char **s, int *at)
{
	if (o->tok.kind != SQL_TOK_STRING)
		return syntax_error(o);
	*s = sql_token_string(o->arena, o->lexer.text, o->tok);
	*at = position(o, o->tok);
	advance(o);
	return NULL;
}

/* [[a.]b.]c */
static struct err *
expect_relation(struct own *o, struct sql_name *n)
{
	*n = (struct sql_name){.position = position(o, o->tok)};
	TRY(expect_name(o, &n->name));
	while (accept_char(o, '.')) {
		if (n->catalog)
			return err_at(ERR(o->arena, ERRCODE_SYNTAX_ERROR,
					  "improper qualified name (too many "
					  "dotted names)"),
			    n->position);
		n->catalog = n->schema;
		n->schema = n->name;
		TRY(expect_name(o, &n->name));
	}
	return NULL;
}

/* ---- the statements; the first word is consumed ---- */

static struct err *
parse_use(struct own *o, struct sql_stmt *s)
{
	s->kind = SQL_STMT_USE;
	return expect_name(o, &s->u.use);
}

static struct err *
parse_describe(struct own *o, struct sql_stmt *s)
{
	s->kind = SQL_STMT_DESCRIBE;
	return expect_relation(o, &s->u.describe);
}

static struct err *
parse_repair(struct own *o, struct sql_stmt *s)
{
	s->kind = SQL_STMT_REPAIR_CLUSTER;
	return expect_word(o, "cluster");
}

static struct err *
parse_reclaim(struct own *o, struct sql_stmt *s)
{
	s->kind = SQL_STMT_RECLAIM;
	if (o->tok.kind == SQL_TOK_END)
		return NULL;
	TRY(expect_word(o, "table"));
	return expect_relation(o, &s->u.reclaim);
}

/* [DATABASE name] TO 'address' [INCREMENTAL FROM 'address'] */
static struct err *
parse_backup(struct own *o, struct sql_stmt *s)
{
	struct sql_backup *b = &s->u.backup;
	int at;

	s->kind = SQL_STMT_BACKUP;
	if (accept_word(o, "database"))
		TRY(expect_name(o, &b->database));
	TRY(expect_word(o, "to"));
	TRY(expect_string(o, &b->directory, &b->position));
	if (!accept_word(o, "incremental"))
		return NULL;
	TRY(expect_word(o, "from"));
	return expect_string(o, &b->parent, &at);
}

static struct err *
expect_restored(struct own *o, bool database, struct sql_name *n)
{
	return database ? expect_name(o, &n->name) : expect_relation(o, n);
}

static void
accept_as_of(struct own *o, const struct sql_as_of *clause)
{
	if (!clause->found || o->tok.start != clause->start)
		return;
	o->lexer.at = clause->end;
	advance(o);
}

/* DATABASE | TABLE name FROM 'address' [AS OF SYSTEM TIME x] [AS name]; the
 * last two come in any order. Or LOST SHARDS [OF name], and then either
 * FROM 'address' [AS OF SYSTEM TIME x] or ACCEPT DATA LOSS. */
static struct err *
parse_restore(struct own *o, struct sql_stmt *s)
{
	struct sql_restore *r = s->u.restore =
	    NEW(o->arena, struct sql_restore);
	struct sql_as_of clause;
	int at;

	s->kind = SQL_STMT_RESTORE;
	r->lost = accept_word(o, "lost");
	r->database = !r->lost && accept_word(o, "database");
	if (!r->database)
		TRY(expect_word(o, r->lost ? "shards" : "table"));
	if (!r->lost || accept_word(o, "of"))
		TRY(expect_restored(o, r->database, &r->source));
	if (r->lost && accept_word(o, "accept")) {
		TRY(expect_word(o, "data"));
		return expect_word(o, "loss");
	}
	TRY(expect_word(o, "from"));
	TRY(expect_string(o, &r->address, &at));
	TRY(sql_as_of_find(o->arena, o->piece, &clause));
	s->as_of = clause.time;
	s->n_params = clause.n_params;
	accept_as_of(o, &clause);
	if (!r->lost && accept_word(o, "as"))
		TRY(expect_restored(o, r->database, &r->target));
	accept_as_of(o, &clause);
	return NULL;
}

/* SET [SESSION | LOCAL] CONSISTENCY [TO | =] ONE | QUORUM | ALL | DEFAULT */
static struct err *
parse_consistency(struct own *o, struct sql_stmt *s)
{
	struct sql_expr *value = NEW(o->arena, struct sql_expr);

	s->kind = SQL_STMT_SET;
	s->u.set.kind = SQL_SET_VALUE;
	s->u.set.name = "skaidb.consistency";
	if (accept_word(o, "local"))
		s->u.set.is_local = true;
	else
		accept_word(o, "session");
	TRY(expect_word(o, "consistency"));
	if (!accept_char(o, '='))
		accept_word(o, "to");
	if (accept_word(o, "default")) {
		s->u.set.kind = SQL_SET_DEFAULT;
		return NULL;
	}
	value->kind = SQL_E_STRING;
	value->position = position(o, o->tok);
	if (o->tok.kind == SQL_TOK_STRING)
		TRY(expect_string(o, &value->u.text, &value->position));
	else
		TRY(expect_name(o, &value->u.text));
	s->u.set.args.n = 1;
	s->u.set.args.items = NEW(o->arena, struct sql_expr *);
	s->u.set.args.items[0] = value;
	return NULL;
}

/* ADD NODE ['alias'] ('host:port') | ADD NODE 'host:port' */
static struct err *
parse_add_node(struct own *o, struct sql_alter_cluster *s)
{
	s->action = SQL_CLUSTER_ADD_NODE;
	TRY(expect_word(o, "node"));
	if (o->tok.kind == SQL_TOK_STRING) {
		TRY(expect_string(o, &s->ref, &s->ref_position));
		if (o->tok.kind == SQL_TOK_END) {
			s->address = s->ref;
			s->address_position = s->ref_position;
			s->ref = NULL;
			s->ref_position = 0;
			return NULL;
		}
	}
	TRY(expect_char(o, '('));
	TRY(expect_string(o, &s->address, &s->address_position));
	return expect_char(o, ')');
}

static struct err *
expect_number(struct own *o, uint32_t *out)
{
	struct str digits =
	    str_of(o->lexer.text.p + o->tok.start, o->tok.end - o->tok.start);
	uint64_t n;

	if (o->tok.kind != SQL_TOK_NUMBER || !str_u64(digits, &n) ||
	    n > UINT32_MAX)
		return syntax_error(o);
	*out = (uint32_t)n;
	advance(o);
	return NULL;
}

static struct err *
parse_feature_level(struct own *o, struct sql_alter_cluster *s)
{
	s->action = SQL_CLUSTER_FEATURE_LEVEL;
	TRY(expect_word(o, "feature"));
	TRY(expect_word(o, "level"));
	return expect_number(o, &s->level);
}

/* LOST GROUPS | LOST GROUP (placement, slot) */
static struct err *
parse_declare_lost(struct own *o, struct sql_alter_cluster *s)
{
	s->action = SQL_CLUSTER_DECLARE_LOST;
	TRY(expect_word(o, "lost"));
	s->all_groups = accept_word(o, "groups");
	if (s->all_groups)
		return NULL;
	TRY(expect_word(o, "group"));
	TRY(expect_char(o, '('));
	TRY(expect_number(o, &s->placement));
	TRY(expect_char(o, ','));
	TRY(expect_number(o, &s->group));
	return expect_char(o, ')');
}

static struct err *
expect_data_loss(struct own *o)
{
	TRY(expect_word(o, "data"));
	return expect_word(o, "loss");
}

/* [ACCEPT DATA LOSS | WITHOUT ARCHIVE] */
static struct err *
parse_promote(struct own *o, struct sql_alter_cluster *s)
{
	s->action = SQL_CLUSTER_PROMOTE;
	if (accept_word(o, "accept")) {
		s->action = SQL_CLUSTER_PROMOTE_WITH_LOSS;
		return expect_data_loss(o);
	}
	if (!accept_word(o, "without"))
		return NULL;
	s->action = SQL_CLUSTER_PROMOTE_WITHOUT_ARCHIVE;
	return expect_word(o, "archive");
}

static struct err *
parse_alter_cluster(struct own *o, struct sql_stmt *s)
{
	struct sql_alter_cluster *c = &s->u.alter_cluster;

	s->kind = SQL_STMT_ALTER_CLUSTER;
	if (accept_word(o, "add"))
		return parse_add_node(o, c);
	if (accept_word(o, "declare"))
		return parse_declare_lost(o, c);
	if (accept_word(o, "promote"))
		return parse_promote(o, c);
	if (accept_word(o, "demote")) {
		c->action = SQL_CLUSTER_DEMOTE;
		return NULL;
	}
	if (accept_word(o, "rejoin")) {
		c->action = SQL_CLUSTER_REJOIN;
		TRY(expect_word(o, "accept"));
		return expect_data_loss(o);
	}
	if (accept_word(o, "remove")) {
		c->action = SQL_CLUSTER_REMOVE_NODE;
		TRY(expect_word(o, "node"));
		return expect_string(o, &c->ref, &c->ref_position);
	}
	TRY(expect_word(o, "set"));
	return parse_feature_level(o, c);
}

static struct err *
parse_alter_node(struct own *o, struct sql_stmt *s)
{
	struct sql_alter_node *n = &s->u.alter_node;

	s->kind = SQL_STMT_ALTER_NODE;
	TRY(expect_string(o, &n->ref, &n->ref_position));
	TRY(expect_word(o, "set"));
	TRY(expect_word(o, "name"));
	return expect_string(o, &n->alias, &n->alias_position);
}

/* [IF EXISTS] name CANCEL MOVE */
static struct err *
parse_cancel_move(struct own *o, struct sql_stmt *s, bool *ours)
{
	struct sql_alter_table *t = &s->u.alter_table;
	struct own ahead = *o;

	*t = (struct sql_alter_table){.object = SQL_OBJ_TABLE};
	t->if_exists = accept_word(&ahead, "if");
	*ours = (!t->if_exists || accept_word(&ahead, "exists")) &&
		!expect_relation(&ahead, &t->table) &&
		at_word(&ahead, "cancel");
	if (!*ours)
		return NULL;
	s->kind = SQL_STMT_ALTER_TABLE;
	t->n_cmds = 1;
	t->cmds = NEW(o->arena, struct sql_alter_cmd);
	t->cmds->kind = SQL_ALTER_CANCEL_MOVE;
	t->cmds->position = position(&ahead, ahead.tok);
	*o = ahead;
	advance(o);
	return expect_word(o, "move");
}

/* ---- which of them ---- */

typedef struct err *parse_fn(struct own *o, struct sql_stmt *s);

static const struct {
	const char *word;
	parse_fn *fn;
} by_first_word[] = {
    {"use", parse_use},
    {"describe", parse_describe},
    {"desc", parse_describe},
    {"repair", parse_repair},
    {"reclaim", parse_reclaim},
    {"backup", parse_backup},
    {"restore", parse_restore},
};

/* SET (...) of a cluster is left to the grammar: see prepass.c. */
static struct err *
parse_alter(struct own *o, struct sql_stmt *s, bool *ours)
{
	struct own ahead;

	if (accept_word(o, "node"))
		return parse_alter_node(o, s);
	if (accept_word(o, "table"))
		return parse_cancel_move(o, s, ours);
	*ours = accept_word(o, "cluster");
	if (!*ours)
		return NULL;
	ahead = *o;
	if (accept_word(&ahead, "set") && accept_char(&ahead, '(')) {
		*ours = false;
		return NULL;
	}
	return parse_alter_cluster(o, s);
}

static struct err *
parse_set(struct own *o, struct sql_stmt *s, bool *ours)
{
	struct own ahead = *o;

	if (!accept_word(&ahead, "local"))
		accept_word(&ahead, "session");
	*ours = at_word(&ahead, "consistency");
	return *ours ? parse_consistency(o, s) : NULL;
}

static struct err *
parse(struct own *o, struct sql_stmt *s, bool *ours)
{
	for (size_t i = 0; i < sizeof by_first_word / sizeof by_first_word[0];
	     i++)
		if (accept_word(o, by_first_word[i].word))
			return by_first_word[i].fn(o, s);
	if (accept_word(o, "alter"))
		return parse_alter(o, s, ours);
	if (accept_word(o, "set"))
		return parse_set(o, s, ours);
	*ours = false;
	return NULL;
}

struct err *
sql_own_parse(
    struct arena *a, const struct sql_piece *p, struct sql_stmt *s, bool *ours)
{
	struct own o = {.arena = a, .piece = p};

	*ours = true;
	o.lexer.text = str_of(p->text->text.p, p->end);
	o.lexer.at = p->start;
	advance(&o);
	s->position = position(&o, o.tok);
	s->text = str_of(p->text->text.p + p->start, p->last - p->start);
	TRY(parse(&o, s, ours));
	return *ours ? expect_end(&o) : NULL;
}
