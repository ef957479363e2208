/* Parses a body: blocks, conditionals and loops, by recursive descent. */
#include "expr/scalar/system_types.h"
#include "sql/plpgsql/parser.h"
#include "sql/routine/trigger_fields.h"

static struct err *statement(struct pl_parser *p, struct pl_stmt **out);

static struct err *
statements(struct pl_parser *p, struct pl_stmt **out)
{
	while (!sql_pl_at(p, "end else elsif elseif when exception")) {
		if (p->token.kind == SQL_TOK_END)
			return sql_pl_error(p, "syntax error");
		TRY(statement(p, out));
		TRY(sql_pl_expect(p, ";"));
		out = &(*out)->next;
	}
	return NULL;
}

static struct err *
end_label(struct pl_parser *p)
{
	const char *label = p->scope->label, *given;

	if (!sql_pl_at_name(p))
		return NULL;
	TRY(sql_pl_name(p, &given));
	if (!label)
		return ERR(p->arena, ERRCODE_SYNTAX_ERROR,
		    "end label \"%s\" specified for unlabeled block", given);
	if (strcmp(label, given) == 0)
		return NULL;
	return ERR(p->arena, ERRCODE_SYNTAX_ERROR,
	    "end label \"%s\" differs from block's label \"%s\"", given, label);
}

/* ---- blocks ---- */

static struct err *
handler(struct pl_parser *p, struct pl_branch *h)
{
	uint32_t cap = 0;

	do {
		const char *name = "others";

		if (!sql_pl_accept(p, name))
			TRY(sql_pl_condition_name(p, &name));
		h->conditions = arena_more(p->arena, h->conditions,
		    h->n_conditions, &cap, sizeof *h->conditions);
		h->conditions[h->n_conditions++] = name;
	} while (sql_pl_accept(p, "or"));
	TRY(sql_pl_expect(p, "then"));
	return statements(p, &h->body);
}

static struct err *
handlers(struct pl_parser *p, struct pl_stmt *s)
{
	struct pl_branch **h = &s->branches;

	TRY(sql_pl_declare(p, "sqlstate", EX_TEXT, &s->var));
	TRY(sql_pl_declare(p, "sqlerrm", EX_TEXT, &s->var->next));
	s->var->constant = s->var->next->constant = true;
	do {
		TRY(sql_pl_expect(p, "when"));
		*h = NEW(p->arena, struct pl_branch);
		TRY(handler(p, *h));
		h = &(*h)->next;
	} while (sql_pl_at(p, "when"));
	return NULL;
}

static struct err *
block(struct pl_parser *p, struct pl_stmt *s)
{
	s->kind = PL_BLOCK;
	if (sql_pl_at(p, "declare"))
		TRY(sql_pl_declarations(p, &s->vars));
	s->line = sql_pl_line(p);
	TRY(sql_pl_expect(p, "begin"));
	TRY(statements(p, &s->body));
	if (sql_pl_accept(p, "exception"))
		TRY(handlers(p, s));
	TRY(sql_pl_expect(p, "end"));
	return end_label(p);
}

/* ---- conditionals ---- */

/* With an operand, WHEN a, b is the test `operand IN (a, b)`. */
static struct err *
branch(struct pl_parser *p, const struct pl_stmt *s, struct pl_branch **out)
{
	struct str test;

	*out = NEW(p->arena, struct pl_branch);
	TRY(sql_pl_text(p, "then", &test));
	if (s->var)
		test = str_c(arena_printf(
		    p->arena, "\"%s\" IN (%.*s)", s->var->name, STR_FMT(test)));
	TRY(sql_pl_fragment(p, test, true, &(*out)->test));
	sql_pl_advance(p);
	return statements(p, &(*out)->body);
}

static struct err *
conditional(struct pl_parser *p, struct pl_stmt *s)
{
	bool is_case = sql_pl_at(p, "case");
	struct pl_branch **b = &s->branches;

	s->kind = is_case ? PL_CASE : PL_IF;
	sql_pl_advance(p);
	if (is_case && !sql_pl_accept(p, "when")) {
		TRY(sql_pl_expr(p, "when", &s->sql));
		TRY(sql_pl_declare(p, "CASE operand", EX_TEXT, &s->var));
		s->var->kind = PL_TYPE_ANY;
		sql_pl_advance(p);
	}
	do {
		TRY(branch(p, s, b));
		b = &(*b)->next;
	} while (sql_pl_accept(p, is_case ? "when" : "elsif elseif"));
	if (sql_pl_accept(p, "else")) {
		*b = NEW(p->arena, struct pl_branch);
		TRY(statements(p, &(*b)->body));
	}
	TRY(sql_pl_expect(p, "end"));
	return sql_pl_expect(p, is_case ? "case" : "if");
}

/* ---- loops ---- */

static struct err *
for_integer(struct pl_parser *p, struct pl_stmt *s)
{
	const char *name;

	s->kind = PL_FOR_INTEGER;
	TRY(sql_pl_name(p, &name));
	TRY(sql_pl_expect(p, "in"));
	s->reverse = sql_pl_accept(p, "reverse");
	TRY(sql_pl_add_expr(p, "..", &s->args));
	sql_pl_advance(p);
	TRY(sql_pl_add_expr(p, "loop by", &s->args));
	if (sql_pl_accept(p, "by"))
		TRY(sql_pl_add_expr(p, "loop", &s->args));
	return sql_pl_declare(p, name, EX_INT4, &s->var);
}

static struct err *
for_head(struct pl_parser *p, struct pl_stmt *s)
{
	struct pl_parser ahead = *p;
	struct str head;
	struct err *e;

	TRY(sql_pl_text(&ahead, "loop ..", &head));
	if (sql_pl_at(&ahead, ".."))
		return for_integer(p, s);
	if (sql_pl_at_cursor_loop(p))
		return sql_pl_cursor_loop(p, s);
	s->kind = PL_FOR_QUERY;
	e = sql_pl_targets(p, &s->targets);
	if (e && !s->targets->var)
		return ERR(p->arena, ERRCODE_SYNTAX_ERROR,
		    "loop variable of loop over rows must be a record variable "
		    "or list of scalar variables");
	TRY(e);
	TRY(sql_pl_expect(p, "in"));
	return sql_pl_query(p, "loop", s);
}

static struct err *
foreach_head(struct pl_parser *p, struct pl_stmt *s)
{
	s->kind = PL_FOREACH;
	TRY(sql_pl_targets(p, &s->targets));
	if (sql_pl_accept(p, "slice")) {
		uint64_t n;

		if (!str_u64(str_of(p->lexer.text.p + p->token.start,
				 p->token.end - p->token.start),
			&n) ||
		    n > INT32_MAX)
			return sql_pl_error(p, "syntax error");
		s->slice = (uint32_t)n;
		sql_pl_advance(p);
	}
	TRY(sql_pl_expect(p, "in"));
	TRY(sql_pl_expect(p, "array"));
	return sql_pl_expr(p, "loop", &s->sql);
}

static struct err *
loop(struct pl_parser *p, struct pl_stmt *s)
{
	size_t start;

	s->kind = PL_LOOP;
	if (sql_pl_accept(p, "while"))
		TRY(sql_pl_expr(p, "loop", &s->sql));
	else if (sql_pl_accept(p, "for"))
		TRY(for_head(p, s));
	else if (sql_pl_accept(p, "foreach"))
		TRY(foreach_head(p, s));
	TRY(sql_pl_expect(p, "loop"));
	start = p->consumed;
	TRY(statements(p, &s->body));
	s->body_text = str_of(p->lexer.text.p + start, p->consumed - start);
	TRY(sql_pl_expect(p, "end"));
	TRY(sql_pl_expect(p, "loop"));
	return end_label(p);
}

/* ---- statements ---- */

static struct err *
statement(struct pl_parser *p, struct pl_stmt **out)
{
	struct pl_stmt *s = *out = NEW(p->arena, struct pl_stmt);
	struct pl_scope scope = {.stmt = s, .outer = p->scope};
	struct err *e;

	TRY(arena_check(p->arena));
	if (p->depth == PL_DEPTH_MAX)
		return err_hint(ERR(p->arena, ERRCODE_STATEMENT_TOO_COMPLEX,
				    "stack depth limit exceeded"),
		    "PL/pgSQL statements may nest %u deep.", PL_DEPTH_MAX);
	if (sql_pl_accept(p, "<<")) {
		TRY(sql_pl_name(p, &scope.label));
		TRY(sql_pl_expect(p, ">>"));
	}
	s->line = sql_pl_line(p);
	p->depth++;
	p->scope = &scope;
	if (p->depth == 1 || sql_pl_at(p, "declare begin"))
		e = block(p, s);
	else if (scope.label || sql_pl_at(p, "loop while for foreach"))
		e = loop(p, s);
	else if (sql_pl_at(p, "if case"))
		e = conditional(p, s);
	else {
		p->scope = scope.outer;
		e = sql_pl_simple(p, s);
	}
	p->scope = scope.outer;
	p->depth--;
	return e;
}

/* ---- the body ---- */

static struct err *
trigger_variables(struct pl_parser *p)
{
	static const struct {
		const char *name;
		uint32_t type; /* 0: the table's row type */
	} vars[PL_TRIGGER_VARS] = {{"new", 0}, {"old", 0}, {"tg_name", EX_NAME},
	    {"tg_when", EX_TEXT}, {"tg_level", EX_TEXT}, {"tg_op", EX_TEXT},
	    {"tg_relid", EX_OID}, {"tg_relname", EX_NAME},
	    {"tg_table_name", EX_NAME}, {"tg_table_schema", EX_NAME},
	    {"tg_nargs", EX_INT4}, {"tg_argv", EX_TEXT_ARRAY}};
	uint32_t row =
	    p->function->row_type ? p->function->row_type : EX_RECORD;
	struct pl_var *v;

	for (size_t i = 0; i < PL_TRIGGER_VARS; i++)
		TRY(sql_pl_declare(
		    p, vars[i].name, vars[i].type ? vars[i].type : row, &v));
	for (uint32_t i = 0;
	     p->function->system_fields && i < 2 * CL_SYSTEM_COLUMNS; i++) {
		const struct cl_column *c =
		    cl_system_column(CL_COLUMN_CTID + i % CL_SYSTEM_COLUMNS);
		const char *name = arena_printf(p->arena, "%s.%s",
		    vars[i / CL_SYSTEM_COLUMNS].name, c->name.p);

		TRY(sql_pl_declare(
		    p, name, c->type == EX_XID8 ? EX_XID : c->type, &v));
	}
	return NULL;
}

/* The input argument that has the name of output i; otherwise i. */
static uint32_t
input_namesake(const struct pl_function *f, uint32_t i)
{
	for (uint32_t k = 0; f->args[i].name && !f->args[i].in && k < f->n_args;
	     k++)
		if (f->args[k].in && f->args[k].name &&
		    strcmp(f->args[k].name, f->args[i].name) == 0)
			return k;
	return i;
}

static struct err *
implicit_variables(struct pl_parser *p)
{
	const struct pl_function *f = p->function;
	struct pl_var *v;

	for (uint32_t i = 0; i < f->n_args; i++) {
		TRY(sql_pl_declare(p, arena_printf(p->arena, "$%u", i + 1),
		    f->args[i].type, &v));
		if (f->args[i].name && !p->nameless[i]) {
			struct pl_name n = {
			    f->args[i].name, v, p->scope->names};

			v->name = n.name;
			p->scope->names = arena_dup(p->arena, &n, sizeof n);
		}
	}
	for (uint32_t i = 0; i < f->n_args; i++) {
		uint32_t in = input_namesake(f, i);

		if (in != i && !p->nameless[i] && (in < i || p->nameless[in]))
			p->program->vars[i]->namesake = p->program->vars[in];
	}
	if (f->polymorphic_result)
		TRY(sql_pl_declare(p, "$0", f->returns, &v));
	TRY(sql_pl_declare(p, "found", EX_BOOL, &v));
	p->program->found = v;
	if (f->returns == EX_TRIGGER)
		TRY(trigger_variables(p));
	if (f->returns == EX_EVENT_TRIGGER) {
		TRY(sql_pl_declare(p, "tg_event", EX_TEXT, &v));
		TRY(sql_pl_declare(p, "tg_tag", EX_TEXT, &v));
	}
	return NULL;
}

static struct err *
option(struct pl_parser *p)
{
	if (sql_pl_accept(p, "option"))
		return sql_pl_expect(p, "dump");
	if (sql_pl_accept(p, "print_strict_params")) {
		p->program->print_strict_params = sql_pl_at(p, "on");
		return sql_pl_expect(p, "on off");
	}
	TRY(sql_pl_expect(p, "variable_conflict"));
	p->conflict = sql_pl_at(p, "use_column")     ? SQL_NAME_COLUMN
		      : sql_pl_at(p, "use_variable") ? SQL_NAME_VARIABLE
						     : SQL_NAME_AMBIGUOUS;
	return sql_pl_expect(p, "error use_column use_variable");
}

static struct err *
body(struct pl_parser *p)
{
	TRY(implicit_variables(p));
	sql_pl_advance(p);
	p->program->print_strict_params = p->function->print_strict_params;
	while (sql_pl_accept(p, "#"))
		TRY(option(p));
	TRY(statement(p, &p->program->block));
	(void)sql_pl_accept(p, ";");
	return p->token.kind == SQL_TOK_END ? NULL
					    : sql_pl_error(p, "syntax error");
}

static struct err *
parse(struct arena *a, const struct pl_function *f, const bool *nameless,
    bool *assigned, struct pl_program **out)
{
	struct pl_scope scope = {.label = f->name};
	struct pl_parser p = {.arena = a,
	    .function = f,
	    .program = NEW(a, struct pl_program),
	    .lexer = {.text = f->version >= 17
				  ? sql_escapes_of_17(a, str_c(f->body))
				  : str_c(f->body)},
	    .line = 1,
	    .conflict = f->conflict,
	    .scope = &scope,
	    .nameless = nameless,
	    .assigned = assigned};
	struct err *e = body(&p);

	*out = p.program;
	if (!e)
		return NULL;
	/* Positions count in a fragment, which the client has not sent. */
	e->position = 0;
	return err_context(e,
	    "compilation of PL/pgSQL function \"%s\" near line %d",
	    f->name ? f->name : "inline_code_block", sql_pl_line(&p));
}

/* Earlier releases accepted an input and an output with one name. With equal
 * types, the name means the output (see pl_var.namesake). Otherwise it does so
 * only if the output comes later and the body assigns to it. */
struct err *
sql_pl_parse(
    struct arena *a, const struct pl_function *f, struct pl_program **out)
{
	bool *nameless = NEW_N(a, bool, f->n_args + 1);
	bool *assigned = NEW_N(a, bool, f->n_args + 1);
	bool again = false;

	for (uint32_t i = 0; i < f->n_args; i++) {
		uint32_t in = input_namesake(f, i);

		nameless[in] |= in != i && f->args[in].type == f->args[i].type;
	}
	TRY(parse(a, f, nameless, assigned, out));
	for (uint32_t i = 0; i < f->n_args; i++) {
		uint32_t in = input_namesake(f, i);

		if (in < i && !nameless[in] && !assigned[i])
			again = nameless[i] = true;
	}
	return again ? parse(a, f, nameless, assigned, out) : NULL;
}

struct pl_function
sql_pl_function_copy(struct arena *a, const struct pl_function *f)
{
	struct pl_function copy = *f;

	copy.name = f->name ? arena_strdup(a, f->name) : NULL;
	copy.body = arena_strdup(a, f->body);
	copy.args = NEW_N(a, struct pl_arg, f->n_args + 1);
	for (uint32_t i = 0; i < f->n_args; i++) {
		copy.args[i] = f->args[i];
		if (f->args[i].name)
			copy.args[i].name = arena_strdup(a, f->args[i].name);
	}
	return copy;
}

uint32_t
sql_pl_count_outputs(const struct pl_function *f)
{
	uint32_t n = 0;

	for (uint32_t i = 0; i < f->n_args; i++)
		n += f->args[i].out;
	return n;
}
