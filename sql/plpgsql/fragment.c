/* The SQL inside a program, and references to variables. */
#include "sql/parse/pgparse.h"
#include "sql/plpgsql/parser.h"
#include "sql/routine/trigger_fields.h"

static const struct pl_var *
in_scope(const struct pl_scope *s, const char *name)
{
	for (const struct pl_name *n = s->names; n; n = n->next)
		if (strcmp(n->name, name) == 0)
			return n->var;
	return NULL;
}

const struct pl_var *
sql_pl_lookup(const struct pl_parser *p, const char *const *names, uint32_t n,
    uint32_t *used)
{
	const struct pl_var *v;

	for (const struct pl_scope *s = p->scope; s; s = s->outer) {
		*used = 2;
		if (n > 1 && s->label && strcmp(s->label, names[0]) == 0 &&
		    (v = in_scope(s, names[1])))
			return v;
		*used = 1;
		if ((v = in_scope(s, names[0])))
			return v;
	}
	return NULL;
}

static struct sql_variable *
add_param(struct pl_parser *p, struct pl_sql *sql, const struct pl_var *v,
    uint32_t *cap)
{
	struct sql_variable *binding = NEW(p->arena, struct sql_variable);

	sql->params = arena_more(
	    p->arena, sql->params, sql->n_params, cap, sizeof *sql->params);
	sql->params[sql->n_params++] = (struct pl_param){v, binding};
	binding->param = sql->n_params;
	binding->conflict = p->conflict;
	binding->collation = v->collation;
	binding->call_collation = p->function->collation;
	return binding;
}

/* Returns the variable that holds this system column of OLD or NEW, or NULL. */
static const struct pl_var *
system_field(
    const struct pl_parser *p, const struct pl_var *record, const char *name)
{
	uint32_t first = p->program->found->index + 1;
	uint32_t which = record->index - first;

	if (which != PL_NEW && which != PL_OLD)
		return NULL;
	first += PL_TRIGGER_VARS + which * CL_SYSTEM_COLUMNS;
	for (uint32_t id = CL_COLUMN_CTID; id <= CL_COLUMN_LAST; id++)
		if (p->function->system_fields & SQL_SYSTEM_FIELD(id) &&
		    str_eq(cl_system_column(id)->name, str_c(name)))
			return p->program->vars[first + id - CL_COLUMN_CTID];
	return NULL;
}

static void
mark_variable(
    struct pl_parser *p, struct pl_sql *sql, struct sql_expr *e, uint32_t *cap)
{
	uint32_t n = e->u.column.n, used = 0;
	const struct pl_var *v =
	    n ? sql_pl_lookup(p, e->u.column.parts, n, &used) : NULL;
	const struct pl_var *field;

	if (!v || n + e->u.column.star > used + 1)
		return;
	if (n > used && (field = system_field(p, v, e->u.column.parts[used]))) {
		v = field;
		used++;
	}
	e->u.column.variable_parts = (uint8_t)used;
	for (uint32_t i = 0; i < sql->n_params; i++)
		if (sql->params[i].var == v)
			e->u.column.variable = sql->params[i].binding;
	if (!e->u.column.variable)
		e->u.column.variable = add_param(p, sql, v, cap);
}

/* Makes $n a reference to its variable, which has the call's collation, and the
 * argument's domain or fields. */
static void
name_parameter(struct pl_parser *p, struct pl_sql *sql, struct sql_expr *e)
{
	const char **name = NEW(p->arena, const char *);
	uint32_t n = e->u.param;

	*name = arena_printf(p->arena, "$%u", n);
	*e = (struct sql_expr){.kind = SQL_E_COLUMN,
	    .position = e->position,
	    .u.column = {.parts = name,
		.n = 1,
		.variable = sql->params[n - 1].binding,
		.variable_parts = 1}};
}

/* Other statements store their expressions or have none. */
static bool
takes_variables(const struct sql_stmt *s)
{
	return s->kind <= SQL_STMT_EXPLAIN || s->kind == SQL_STMT_CALL ||
	       (s->kind == SQL_STMT_CREATE_TABLE && s->u.create_table->as);
}

static void
bind_current_of(struct pl_parser *p, struct pl_sql *sql, struct sql_stmt *s)
{
	const char **name = s->kind == SQL_STMT_UPDATE
				? &s->u.update->current_of
			    : s->kind == SQL_STMT_DELETE ? &s->u.del->current_of
							 : NULL;
	uint32_t used;

	if (name && *name && (sql->cursor = sql_pl_lookup(p, name, 1, &used)))
		*name = sql->cursor_name = arena_alloc(p->arena, PL_NAME_SIZE);
}

static bool
is_domain_or_record(const struct pl_function *f, uint32_t param)
{
	uint32_t type =
	    param && param <= f->n_args ? f->args[param - 1].type : 0;

	return type == EX_RECORD ||
	       ex_type_kind(type & ~EX_USER_ARRAY) == EX_KIND_DOMAIN;
}

static struct err *
bind_variables(
    struct pl_parser *p, struct pl_sql *sql, const struct sql_exprs *columns)
{
	uint32_t cap = 0;

	if (sql->stmt->n_params > p->function->n_args)
		return ERR(p->arena, ERRCODE_UNDEFINED_PARAMETER,
		    "there is no parameter $%u", sql->stmt->n_params);
	for (uint32_t i = 0; i < sql->stmt->n_params; i++)
		(void)add_param(p, sql, p->program->vars[i], &cap);
	for (uint32_t i = 0; i < columns->n; i++)
		if (columns->items[i]->kind != SQL_E_PARAM)
			mark_variable(p, sql, columns->items[i], &cap);
		else if (p->function->collation ||
			 is_domain_or_record(
			     p->function, columns->items[i]->u.param))
			name_parameter(p, sql, columns->items[i]);
	for (uint32_t i = 0;
	     sql->stmt->kind == SQL_STMT_CALL && i < sql->n_params; i++)
		sql_pl_note_assigned(p, sql->params[i].var);
	return NULL;
}

struct err *
sql_pl_fragment(
    struct pl_parser *p, struct str text, bool is_expr, struct pl_sql **out)
{
	struct pl_sql *sql = *out = NEW(p->arena, struct pl_sql);
	struct sql_exprs columns = {0};
	struct sql_text source;
	struct sql_pg_input in = {.text = &source, .columns = &columns};
	struct sql_stmt *stmts;
	size_t n = 0;

	TRY(arena_check(p->arena));
	sql->index = p->program->n_sql++;
	sql->text = arena_cstr(p->arena, text);
	sql->is_expression = is_expr;
	if (is_expr)
		text = str_c(arena_printf(p->arena, "SELECT %s", sql->text));
	sql_text_init(&source, p->arena, text);
	in.sql = source.text.p;
	if (!sql_pg_parse(p->arena, &in, &stmts, &n) && n == 1 &&
	    takes_variables(stmts)) {
		sql->stmt = stmts;
		bind_current_of(p, sql, stmts);
		return bind_variables(p, sql, &columns);
	}
	/* This also knows skaidb's own syntax. */
	TRY(sql_parse(p->arena, source.text, &stmts, &n));
	sql->stmt = stmts;
	return n == 1 ? NULL : sql_pl_error(p, "syntax error");
}

const struct sql_expr *
sql_pl_only_target(const struct pl_sql *sql)
{
	const struct sql_stmt *s = sql->stmt;

	return s->kind == SQL_STMT_SELECT && s->u.select->targets.n == 1
		   ? s->u.select->targets.items[0].expr
		   : NULL;
}

struct err *
sql_pl_expr(struct pl_parser *p, const char *until, struct pl_sql **out)
{
	struct str text;

	TRY(sql_pl_text(p, until, &text));
	return sql_pl_fragment(p, text, true, out);
}

struct err *
sql_pl_add_expr(struct pl_parser *p, const char *until, struct pl_exprs *list)
{
	list->items = arena_more(p->arena, list->items, list->n, &list->cap,
	    sizeof(struct pl_sql *));
	return sql_pl_expr(p, until, &list->items[list->n++]);
}

struct err *
sql_pl_target(struct pl_parser *p, struct pl_target **out)
{
	struct pl_target *t = *out = NEW(p->arena, struct pl_target);
	const char *names[3];
	uint32_t n = 0, used = 0;

	do
		TRY(sql_pl_name(p, &names[n++]));
	while (n < 3 && sql_pl_accept(p, "."));
	t->var = sql_pl_lookup(p, names, n, &used);
	if (!t->var)
		return ERR(p->arena, ERRCODE_SYNTAX_ERROR,
		    "\"%s%s%s\" is not a known variable", names[0],
		    n > 1 ? "." : "", n > 1 ? names[1] : "");
	if (t->var->constant)
		return ERR(p->arena, "22005",
		    "variable \"%s\" is declared CONSTANT", t->var->name);
	sql_pl_note_assigned(p, t->var);
	while (n > used) {
		struct pl_step step = {.field = names[--n], .next = t->path};

		t->path = arena_dup(p->arena, &step, sizeof step);
	}
	return arena_check(p->arena);
}

struct err *
sql_pl_targets(struct pl_parser *p, struct pl_target **out)
{
	do {
		TRY(sql_pl_target(p, out));
		out = &(*out)->next;
	} while (sql_pl_accept(p, ","));
	return NULL;
}
