/* Parses the DECLARE section of a block. */
#include "sql/plpgsql/parser.h"

static void
add_name(struct pl_parser *p, const char *name, const struct pl_var *v)
{
	struct pl_name n = {name, v, p->scope->names};

	p->scope->names = arena_dup(p->arena, &n, sizeof n);
}

struct err *
sql_pl_declare(
    struct pl_parser *p, const char *name, uint32_t type, struct pl_var **out)
{
	struct pl_program *program = p->program;
	struct pl_var *v = *out = NEW(p->arena, struct pl_var);

	if (program->n_vars == PL_VARS_MAX)
		return ERR(p->arena, ERRCODE_PROGRAM_LIMIT_EXCEEDED,
		    "a PL/pgSQL body can have at most %u variables",
		    PL_VARS_MAX);
	*v = (struct pl_var){.name = name,
	    .index = program->n_vars,
	    .line = sql_pl_line(p),
	    .oid = type};
	program->vars = arena_more(p->arena, program->vars, program->n_vars,
	    &p->vars_cap, sizeof(struct pl_var *));
	program->vars[program->n_vars++] = v;
	if (name)
		add_name(p, name, v);
	return NULL;
}

/* As in SQL, the number and the sizes of the dimensions are ignored. */
static struct err *
array_bounds(struct pl_parser *p, struct pl_var *v)
{
	v->is_array = sql_pl_accept(p, "array");
	while (sql_pl_accept(p, "[")) {
		v->is_array = true;
		if (p->token.kind == SQL_TOK_NUMBER)
			sql_pl_advance(p);
		TRY(sql_pl_expect(p, "]"));
	}
	return NULL;
}

/* Parses name%TYPE or name%ROWTYPE; consumes nothing if neither follows. */
static struct err *
copied_type(struct pl_parser *p, struct pl_var *v)
{
	struct pl_parser start = *p;
	const char *names[3];
	uint32_t n = 0, used = 0;

	do {
		if (sql_pl_name(p, &names[n++]))
			break;
	} while (n < 3 && sql_pl_accept(p, "."));
	if (!sql_pl_accept(p, "%")) {
		*p = start;
		return NULL;
	}
	v->kind = sql_pl_at(p, "rowtype") ? PL_TYPE_ROW : PL_TYPE_COLUMN;
	TRY(sql_pl_expect(p, "type rowtype"));
	TRY(array_bounds(p, v));
	if (v->kind == PL_TYPE_COLUMN) {
		v->like = sql_pl_lookup(p, names, n, &used);
		if (v->like && used == n) {
			v->collation = v->like->collation;
			v->kind = PL_TYPE_VARIABLE;
			return NULL;
		}
		v->column = names[--n];
	}
	if (n == 0 || n == 3)
		return ERR(p->arena, ERRCODE_SYNTAX_ERROR,
		    "invalid type name \"%s%%%s\"", names[0],
		    v->column ? "TYPE" : "ROWTYPE");
	v->table.name = names[n - 1];
	v->table.schema = n > 1 ? names[0] : NULL;
	return NULL;
}

struct err *
sql_pl_type(struct pl_parser *p, const char *until, struct pl_var *v)
{
	const struct sql_expr *e;
	struct pl_sql *cast;
	struct str text;

	TRY(copied_type(p, v));
	if (v->kind != PL_TYPE_KNOWN)
		return NULL;
	if (sql_pl_at(p, "record") && sql_pl_second_is(p, until)) {
		v->oid = EX_RECORD;
		sql_pl_advance(p);
		return NULL;
	}
	TRY(sql_pl_text(p, until, &text));
	TRY(sql_pl_fragment(p,
	    str_c(arena_printf(p->arena, "CAST(NULL AS %.*s)", STR_FMT(text))),
	    true, &cast));
	if (cast->stmt->kind == SQL_STMT_UNSUPPORTED)
		return cast->stmt->u.unsupported.error;
	e = sql_pl_only_target(cast);
	if (!e || e->kind != SQL_E_CAST)
		return sql_pl_error(p, "syntax error");
	v->kind = PL_TYPE_NAMED;
	v->type_name = e->u.type;
	return NULL;
}

static struct err *
alias(struct pl_parser *p, const char *name)
{
	const struct pl_var *v;
	const char *old;
	uint32_t used;

	TRY(sql_pl_expect(p, "for"));
	TRY(sql_pl_name(p, &old));
	v = sql_pl_lookup(p, &old, 1, &used);
	if (!v)
		return ERR(p->arena, ERRCODE_UNDEFINED_OBJECT,
		    "variable \"%s\" does not exist", old);
	add_name(p, name, v);
	return NULL;
}

static struct err *
collation(struct pl_parser *p, struct pl_var *v)
{
	struct sql_name *n = NEW(p->arena, struct sql_name);

	v->collation = n;
	TRY(sql_pl_name(p, &n->name));
	if (!sql_pl_accept(p, "."))
		return NULL;
	n->schema = n->name;
	return sql_pl_name(p, &n->name);
}

/* The variable becomes visible after its initial value. */
static struct err *
variable(struct pl_parser *p, const char *name, struct pl_var **out)
{
	struct pl_var *v;
	uint32_t used;

	TRY(sql_pl_declare(p, NULL, 0, out));
	v = *out;
	v->shadows = sql_pl_lookup(p, &name, 1, &used) != NULL;
	v->name = name;
	if (sql_pl_at(p, "cursor scroll no")) {
		TRY(sql_pl_cursor_definition(p, v));
		add_name(p, name, v);
		return NULL;
	}
	v->constant = sql_pl_accept(p, "constant");
	TRY(sql_pl_type(p, "; collate not := = default", v));
	if (sql_pl_accept(p, "collate"))
		TRY(collation(p, v));
	v->not_null = sql_pl_accept(p, "not");
	if (v->not_null)
		TRY(sql_pl_expect(p, "null"));
	if (sql_pl_accept(p, ":= = default"))
		TRY(sql_pl_expr(p, ";", &v->initial));
	if (v->not_null && !v->initial)
		return ERR(p->arena, ERRCODE_NULL_VALUE_NOT_ALLOWED,
		    "variable \"%s\" must have a default value, since it's "
		    "declared NOT NULL",
		    name);
	add_name(p, name, v);
	return NULL;
}

struct err *
sql_pl_declarations(struct pl_parser *p, struct pl_var **out)
{
	uint32_t count = 0;

	while (!sql_pl_at(p, "begin")) {
		struct pl_parser at_name = *p;
		const char *name;

		if (sql_pl_accept(p, "declare"))
			continue;
		if (++count > PL_VARS_MAX)
			return ERR(p->arena, ERRCODE_PROGRAM_LIMIT_EXCEEDED,
			    "a block can have at most %u declarations",
			    PL_VARS_MAX);
		TRY(sql_pl_name(p, &name));
		for (const struct pl_name *n = p->scope->names; n; n = n->next)
			if (strcmp(n->name, name) == 0)
				return sql_pl_error(
				    &at_name, "duplicate declaration");
		if (sql_pl_accept(p, "alias")) {
			TRY(alias(p, name));
		} else {
			TRY(variable(p, name, out));
			out = &(*out)->next;
		}
		TRY(sql_pl_expect(p, ";"));
	}
	return NULL;
}
