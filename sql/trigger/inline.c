/* Inlines a simple PL/pgSQL trigger into a statement that changes many rows.
 *
 * Assignments to NEW, IF and RETURN become steps over the row's columns, so no
 * record is built and no function is called. The steps have no side effects. If
 * one fails, or the row reaches another kind of statement, the interpreter
 * starts again with the unchanged row, and reports errors with their context.
 */
#include "expr/property.h"
#include "expr/record/record.h"
#include "expr/routines.h"
#include "sql/bind/bind_int.h"
#include "sql/bind/version.h"
#include "sql/constraint/author.h"
#include "sql/plpgsql/program.h"
#include "sql/routine/effects.h"
#include "sql/trigger/trigger_int.h"

/* Inlining costs about as much as it saves on this many rows. */
#define CALLS_BEFORE_INLINING 32u

enum step_kind { STEP_INTERPRET, STEP_ASSIGN, STEP_TEST, STEP_KEEP, STEP_SKIP };

/* Expressions read the table's columns twice: those of OLD, then of NEW. */
struct sql_inline_step {
	enum step_kind kind;
	struct expr *expr;
	uint32_t column;
	bool converts; /* expr lacks the cast to the column's type */
	const struct sql_inline_step *next;
	const struct sql_inline_step *chosen; /* follows a test that is true */
};

static const struct sql_inline_step interpret = {.kind = STEP_INTERPRET};
static const struct sql_inline_step keep_row = {.kind = STEP_KEEP};
static const struct sql_inline_step skip_row = {.kind = STEP_SKIP};

struct inliner {
	const struct sql_env *env;
	const struct sql_triggers *ts;
	struct arena *arena;
	uint32_t first_var; /* the index of NEW */
	uint32_t n_steps;
};

/* Bounds the recursion of compile(). */
#define STEPS_MAX 100u

/* ---- expressions ---- */

static bool
is_variable(
    const struct inliner *in, const struct expr *e, enum pl_trigger_var var)
{
	return e->node == EX_COLUMN && e->u.col == in->first_var + var;
}

static struct expr *
column_of_field(const struct inliner *in, const struct expr *field)
{
	const struct sql_triggers *ts = in->ts;
	struct expr *e = arena_dup(in->arena, field, sizeof *field);
	int64_t i = field->args[1]->u.con.u.i;

	ASSERT(i >= 0 && i < ts->n_fields);
	e->node = EX_COLUMN;
	e->u.col = ts->fields[i];
	if (is_variable(in, field->args[0], PL_NEW))
		e->u.col += ts->table->n_columns;
	e->n_args = 0;
	e->args = NULL;
	e->site = NULL;
	return e;
}

static struct err *
replace_variables_ev(struct expr *e, void *arg, struct expr **out)
{
	const struct inliner *in = arg;
	bool inserts = in->ts->data.event == CL_TRIGGER_INSERT;

	*out = NULL;
	if (e->node == EX_CALL && e->u.func->id == EX_FN_FIELD &&
	    (is_variable(in, e->args[0], PL_NEW) ||
		is_variable(in, e->args[0], PL_OLD)))
		*out = column_of_field(in, e);
	else if (is_variable(in, e, PL_TG_OP))
		*out = ex_const(in->arena,
		    val_str(EX_TEXT, inserts ? STR("INSERT") : STR("UPDATE")));
	else if (e->node == EX_COLUMN)
		return ERR(in->arena, ERRCODE_FEATURE_NOT_SUPPORTED,
		    "the variable cannot be inlined");
	return NULL;
}

static bool
is_nextval_ev(const struct expr *e, void *arg)
{
	(void)arg;
	return e->node == EX_CALL && e->u.func->properties & EX_DRAWS;
}

/* The expression over the function's variables; NULL if it is not simple, or if
 * a second evaluation could be noticed. */
static struct expr *
bind(const struct inliner *in, const struct pl_sql *sql)
{
	const struct sql_env *env = in->env;
	uint32_t *types = NEW_N(in->arena, uint32_t, sql->n_params + 1);
	struct sql_prepared *prepared;
	struct pl_simple simple;

	for (uint32_t i = 0; i < sql->n_params; i++) {
		uint32_t var = sql->params[i].var->index - in->first_var;

		if (var != PL_NEW && var != PL_OLD && var != PL_TG_OP)
			return NULL;
		types[i] = var == PL_TG_OP ? EX_TEXT : in->ts->data.row_type;
		sql->params[i].binding->typmod = -1;
	}
	if (sql_prepare(
		in->arena, env, sql->stmt, types, sql->n_params, &prepared) ||
	    prepared->needs)
		return NULL;
	simple = sql_pl_simplify(in->arena, env->ex, sql, prepared);
	if (!simple.expr || simple.has_effects ||
	    sql_expr_any(simple.expr, is_nextval_ev, NULL))
		return NULL;
	return simple.expr;
}

/* The expression over the table's columns; NULL if there is no such form. */
static struct expr *
bind_to_row(struct inliner *in, const struct pl_sql *sql)
{
	struct sql_rewrite how = {replace_variables_ev, NULL, in};
	struct expr *e = bind(in, sql);

	return e && !sql_expr_rewrite(in->arena, e, &how, &e) ? e : NULL;
}

/* ---- statements ---- */

static const struct sql_inline_step *compile(struct inliner *in,
    const struct pl_stmt *s, const struct sql_inline_step *then);

static const struct sql_inline_step *
compile_assignment(struct inliner *in, const struct pl_stmt *s,
    const struct sql_inline_step *then)
{
	const struct cl_table *t = in->ts->table;
	const struct pl_step *path = s->targets->path;
	struct sql_inline_step step = {.kind = STEP_ASSIGN, .next = then};
	const struct cl_column *c;
	struct expr *cast;

	if (s->targets->var->index != in->first_var + PL_NEW || !path ||
	    !path->field || path->next)
		return &interpret;
	c = cl_table_column(t, str_c(path->field));
	if (!c || !sql_column_visible(c) || c->domain ||
	    (c->type == EX_INTERVAL && c->typmod >= 0))
		return &interpret;
	step.column = (uint32_t)(c - t->columns);
	step.expr = bind_to_row(in, s->sql);
	if (!step.expr || ex_type_is_record(c->type))
		return &interpret;
	cast = sql_pl_cast(in->arena, in->ts->x->env->ex, step.expr,
	    (struct sql_declared){c->type, c->typmod, 0});
	step.converts = !cast;
	if (cast)
		step.expr = cast;
	return arena_dup(in->arena, &step, sizeof step);
}

static const struct sql_inline_step *
compile_branches(struct inliner *in, const struct pl_branch *b,
    const struct sql_inline_step *then)
{
	struct sql_inline_step step = {.kind = STEP_TEST};

	if (!b || !b->test)
		return b ? compile(in, b->body, then) : then;
	if (++in->n_steps > STEPS_MAX)
		return &interpret;
	step.expr = bind_to_row(in, b->test);
	if (!step.expr || step.expr->type != EX_BOOL)
		return &interpret;
	step.chosen = compile(in, b->body, then);
	step.next = compile_branches(in, b->next, then);
	return arena_dup(in->arena, &step, sizeof step);
}

static const struct sql_inline_step *
compile_return(const struct inliner *in, const struct pl_stmt *s)
{
	const struct expr *e = s->sql ? bind(in, s->sql) : NULL;

	if (e && is_variable(in, e, PL_NEW))
		return &keep_row;
	return e && e->node == EX_CONST && e->u.con.null ? &skip_row
							 : &interpret;
}

/* The steps of s and of the statements that follow it. `then` runs after them.
 */
static const struct sql_inline_step *
compile(struct inliner *in, const struct pl_stmt *s,
    const struct sql_inline_step *then)
{
	if (!s)
		return then;
	if (++in->n_steps > STEPS_MAX)
		return &interpret;
	switch (s->kind) {
	case PL_ASSIGN:
		return compile_assignment(in, s, compile(in, s->next, then));
	case PL_IF:
		return compile_branches(
		    in, s->branches, compile(in, s->next, then));
	case PL_RETURN:
		return compile_return(in, s);
	case PL_NULL:
		return compile(in, s->next, then);
	default:
		return &interpret;
	}
}

struct inside {
	struct ex_routines routines; /* first */
	struct ex_env ex;
	struct sql_env env;
	const struct cl_routine *routine;
};

static const struct cl_routine *
running_inside(const struct ex_routines *self, void *arg)
{
	(void)arg;
	return ((const struct inside *)self)->routine;
}

static uint32_t
version_inside(const struct ex_routines *self, void *arg)
{
	return sql_routine_version(running_inside(self, arg));
}

/* The function's text keeps the rules of its version (bind/version.h), and its
 * names (bind/new_names.h). */
static const struct sql_env *
env_inside(const struct sql_exec *x, const struct cl_routine *r)
{
	struct inside *in = NEW(x->arena, struct inside);

	*in = (struct inside){.ex = *x->env->ex, .env = *x->env, .routine = r};
	if (in->ex.routines)
		in->routines = *in->ex.routines;
	in->routines.running = running_inside;
	in->routines.version = version_inside;
	in->ex.routines = &in->routines;
	in->env.ex = &in->ex;
	return &in->env;
}

/* The first step of the trigger's function; NULL if inlining gains nothing. */
static const struct sql_inline_step *
inline_function(const struct sql_armed *t)
{
	const struct sql_exec *x = t->of->x;
	const struct cl_object *o =
	    cl_find(x->env->catalog, CL_ROUTINE, t->trigger->routine);
	struct inliner in = {.ts = t->of, .arena = x->arena};
	struct pl_function fn = {
	    .returns = EX_TRIGGER, .row_type = t->of->data.row_type};
	const struct sql_inline_step *first;
	struct pl_program *program;

	/* Statements of other triggers could change what the names mean. */
	if (!o || x->plan->triggers_run_sql ||
	    !sql_trigger_is_simple(
		x->arena, x->env, t->trigger, t->of->data.event))
		return NULL;
	fn.name = arena_cstr(x->arena, o->u.routine.name);
	fn.body = arena_cstr(x->arena, o->u.routine.body.text);
	fn.version = sql_routine_version(&o->u.routine);
	if (sql_pl_parse(x->arena, &fn, &program) || program->block->vars ||
	    program->block->branches)
		return NULL;
	in.env = env_inside(x, &o->u.routine);
	in.first_var = program->found->index + 1;
	first = compile(&in, program->block->body, &interpret);
	return first == &interpret ? NULL : first;
}

/* ---- running ---- */

static struct err *
assign(const struct ex_ctx *ctx, const struct cl_table *t,
    const struct sql_inline_step *step, struct val *next)
{
	const struct cl_column *c = &t->columns[step->column];
	struct val v;

	TRY(ex_eval(ctx, step->expr, &v));
	if (step->converts)
		TRY(sql_pl_convert(ctx->arena, ctx->env, v,
		    (struct sql_declared){c->type, c->typmod, 0}, &v));
	next[step->column] = v.null ? val_null(c->type) : v;
	return NULL;
}

/* Runs the steps on `both` rows, and returns the kind of the last one. */
static enum step_kind
run(const struct sql_armed *t, struct arena *a, struct val *both)
{
	const struct cl_table *table = t->of->table;
	struct ex_ctx ctx = sql_ctx(t->of->x, a, both, 2 * table->n_columns);
	const struct sql_inline_step *step = t->inlined;

	while (step->expr) {
		bool chosen = false;

		if (step->kind == STEP_TEST
			? ex_test(&ctx, step->expr, &chosen)
			: assign(&ctx, table, step, both + table->n_columns))
			return STEP_INTERPRET;
		step = chosen ? step->chosen : step->next;
	}
	return step->kind;
}

bool
sql_fire_inlined(struct sql_armed *t, struct arena *a, const struct val *old,
    struct val *next, bool *keep)
{
	uint32_t n = t->of->table->n_columns;
	enum step_kind last;
	struct val *both;

	if (next && t->calls++ == CALLS_BEFORE_INLINING &&
	    !sql_trigger_author(t->of->x->env, t->trigger))
		t->inlined = inline_function(t);
	if (!t->inlined)
		return false;
	both = sql_trigger_rows(t->of, a, old, next);
	last = run(t, a, both);
	*keep = last != STEP_SKIP;
	if (last == STEP_KEEP)
		memcpy(next, both + n, n * sizeof *next);
	return last != STEP_INTERPRET;
}
