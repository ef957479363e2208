/* Entering and leaving programs: DO, calls of functions, and their results. */
#include "expr/func.h"
#include "expr/record/record.h"
#include "gateway/plpgsql/frame.h"
#include "gateway/plpgsql/plpgsql.h"
#include "gateway/txn/temp_functions.h"
#include "sql/bind/user_type.h"

#define NO_RETURN "2F005"
/* Volatile calls never go to a node, so all of them share one function id. */
#define FN_TEMPORARY 1475000u

/* A function as the binder and the evaluator see it; it lives in a plan. */
struct callable {
	struct ex_func func;
	struct pl_function function;
	const struct gw_plan *plan;
};

const char *
gw_pl_signature(struct arena *a, const struct pl_function *fn)
{
	const char *comma = "";
	struct buf b;

	if (!fn->name)
		return "inline_code_block";
	buf_init(&b, a);
	buf_str(&b, STR("pg_temp."));
	ex_put_ident(&b, str_c(fn->name));
	buf_u8(&b, '(');
	for (uint32_t i = 0; i < fn->n_args; i++) {
		if (!fn->args[i].in)
			continue;
		buf_printf(
		    &b, "%s%s", comma, ex_type_format(a, fn->args[i].type, -1));
		comma = ",";
	}
	buf_u8(&b, ')');
	return buf_cstr(&b);
}

/* ---- results ---- */

static struct ex_shape
output_shape(
    struct arena *a, const struct cl_catalog *c, const struct pl_function *fn)
{
	struct ex_field *fields = NEW_N(a, struct ex_field, fn->n_args + 1);
	uint32_t n = 0;

	for (uint32_t i = 0; i < fn->n_args; i++) {
		const struct pl_arg *arg = &fn->args[i];

		if (!arg->out)
			continue;
		fields[n] = (struct ex_field){
		    arg->name ? arg->name : arena_printf(a, "column%u", n + 1),
		    sql_type_declared(c, arg->type).type, -1};
		n++;
	}
	return (struct ex_shape){n, fields};
}

static struct err *
outputs(struct pl_frame *f, struct arena *a, struct val *out)
{
	const struct pl_function *fn = f->function;
	struct ex_shape shape = output_shape(a, gw_txn_catalog(f->session), fn);
	struct val *vals = NEW_N(a, struct val, fn->n_args + 1);
	uint32_t n = 0;

	for (uint32_t i = 0; i < fn->n_args; i++)
		if (fn->args[i].out)
			vals[n++] = f->slots[i].value;
	*out = n ? vals[0] : val_str(EX_VOID, STR(""));
	return n > 1 ? ex_record_make(a, EX_RECORD, &shape, vals, n, out)
		     : NULL;
}

struct err *
gw_pl_return(struct pl_frame *f, struct arena *a, const struct pl_sql *sql)
{
	uint32_t type = f->function->returns;
	struct val v;

	TRY(sql ? gw_pl_eval(f, a, sql, 0, &v) : outputs(f, a, &v));
	if (ex_type_is_record(type) && !v.null && !ex_type_is_record(v.type))
		return ERR(a, ERRCODE_DATATYPE_MISMATCH,
		    "cannot return non-composite value from function returning "
		    "composite type");
	TRY(gw_pl_convert(f, a, type, &v));
	/* A block's cleanup may fail after RETURN, and its handler return
	 * again.
	 */
	if (!f->function->returns_set)
		f->results->first = f->results->last = NULL;
	return gw_pl_rows_add(f->results, a, &v, 1);
}

/* The columns that the query of RETURN QUERY must have. */
static struct err *
result_shape(struct pl_frame *f, struct arena *a, const struct ex_shape *given,
    struct ex_shape *out)
{
	const struct pl_function *fn = f->function;
	struct sql_declared type;
	struct ex_user_type row;

	*out = output_shape(a, gw_txn_catalog(f->session), fn);
	if (out->n > 1)
		return NULL;
	TRY(gw_pl_type(f, a, fn->returns, &type));
	if (type.type == EX_RECORD) {
		*out = *given;
	} else if (ex_type_is_record(type.type)) {
		TRY(ex_user_type_get(a, type.type, &row));
		*out = row.shape;
	} else {
		struct ex_field one = {"", type.type, -1};

		*out = (struct ex_shape){1, arena_dup(a, &one, sizeof one)};
	}
	return NULL;
}

static struct err *
check_shape(
    struct arena *a, const struct ex_shape *given, const struct ex_shape *want)
{
	struct err *e = ERR(a, ERRCODE_DATATYPE_MISMATCH,
	    "structure of query does not match function result type");

	if (given->n != want->n)
		return err_detail(e,
		    "Number of returned columns (%u) does not match expected "
		    "column count (%u).",
		    given->n, want->n);
	for (uint32_t i = 0; i < want->n; i++)
		if (given->fields[i].type != want->fields[i].type)
			return err_detail(e,
			    "Returned type %s does not match expected type %s "
			    "in column %u.",
			    ex_type_format(a, given->fields[i].type, -1),
			    ex_type_format(a, want->fields[i].type, -1), i + 1);
	return NULL;
}

struct err *
gw_pl_return_query(struct pl_frame *f, struct arena *a, const struct pl_stmt *s)
{
	struct pl_rows rows = gw_pl_rows(f->session, a);
	struct arena *scratch = arena_new(a, "row");
	struct sql_declared type;
	struct ex_shape shape;

	TRY(gw_pl_query(f, a, s, &rows));
	TRY(gw_pl_type(f, a, f->function->returns, &type));
	TRY(result_shape(f, a, &rows.shape, &shape));
	TRY(check_shape(a, &rows.shape, &shape));
	for (const struct pl_row *row = rows.first; row; row = row->next) {
		struct val v = row->vals[0];

		arena_reset(scratch);
		TRY(gw_stmt_breathe(f->session->stmt, scratch));
		if (ex_type_is_record(type.type))
			TRY(ex_record_make(scratch, type.type, &shape,
			    row->vals, shape.n, &v));
		TRY(gw_pl_convert(f, scratch, f->function->returns, &v));
		TRY(gw_pl_rows_add(f->results, scratch, &v, 1));
	}
	f->row_count = rows.n;
	gw_pl_set_found(f, rows.n > 0);
	return NULL;
}

/* ---- running ---- */

static struct err *
run_body(struct pl_frame *f, const struct val *args)
{
	const struct pl_function *fn = f->function;
	struct arena *a = f->arena;

	for (uint32_t i = 0; i < fn->n_args; i++) {
		TRY(gw_pl_declare(f, a, f->program->vars[i]));
		if (fn->args[i].in && args)
			TRY(gw_pl_set(f, a, f->program->vars[i], *args++));
	}
	TRY(gw_pl_declare(f, a, f->program->found));
	gw_pl_set_found(f, false);
	TRY(gw_pl_run(f, a, f->program->block));
	if (fn->returns_set || f->results->first)
		return NULL;
	if (fn->returns == EX_VOID || sql_pl_count_outputs(fn))
		return gw_pl_return(f, a, NULL);
	return err_context(
	    ERR(a, NO_RETURN, "control reached end of function without RETURN"),
	    "PL/pgSQL function %s", gw_pl_signature(a, fn));
}

static struct err *
run_program(struct pl_frame *f, const struct val *args)
{
	struct gw_session *s = f->session;
	struct arena *a = f->arena;
	struct err *e, *ending;

	if (s->txn != GW_TXN_BLOCK || !s->running)
		return ERR(a, ERRCODE_FEATURE_NOT_SUPPORTED,
		    "PL/pgSQL is not supported in this statement");
	if (!gw_pending_possible(s->stmt))
		return ERR(a, ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE,
		    "PL/pgSQL needs feature level %u",
		    (unsigned)CL_LEVEL_QUERY);
	TRY(sql_pl_parse(a, f->function, &f->program));
	f->slots = NEW_N(a, struct pl_slot, f->program->n_vars);
	f->cached = NEW_N(a, struct pl_cached, f->program->n_sql + 1);
	TRY(gw_subtxn_begin(s, a));
	e = run_body(f, args);
	gw_pl_forget_plans(f);
	ending = gw_subtxn_end(s, a, !e);
	return e ? e : ending;
}

/* Runs fn, and leaves its results or its error in `a`. */
static struct err *
invoke(struct gw_session *s, struct arena *a, const struct pl_function *fn,
    const struct val *args, bool caller_writes, struct pl_rows *results)
{
	struct pl_frame f = {.arena = arena_new(s->arena, "PL/pgSQL"),
	    .session = s,
	    .function = fn,
	    .results = results};
	bool waited = s->writer_waits;
	struct err *e;

	*results =
	    fn->returns_set ? gw_pl_rows(s, a) : (struct pl_rows){.arena = a};
	s->writer_waits |= caller_writes;
	e = run_program(&f, args);
	s->writer_waits = waited;
	if (e)
		e = err_copy(a, e);
	arena_free(f.arena);
	return e;
}

struct err *
gw_pl_do(struct gw_session *s, struct gw_portal *p)
{
	const struct sql_routine *r = p->st->stmt->u.routine;
	struct pl_function fn = {.body = r->body, .returns = EX_VOID};
	struct pl_rows results;

	/* The nested statements are retried one by one, never the block. */
	p->spent = true;
	if (!r->body)
		return ERR(
		    p->arena, ERRCODE_SYNTAX_ERROR, "no inline code specified");
	if (r->language)
		TRY(gw_pl_check_language(p->arena, r->language, true));
	return invoke(s, p->arena, &fn, NULL, false, &results);
}

/* ---- functions in expressions ---- */

static struct err *
call(const struct ex_ctx *ctx, const struct val *args, struct pl_rows *results)
{
	const struct callable *c = (const void *)ctx->call->u.func;
	struct gw_session *s =
	    TAKE(struct gw_session, ctx->env->arg, GW_SESSION_MAGIC);

	if (c->function.security_definer && c->function.owner != s->role)
		return ERR(ctx->arena, ERRCODE_FEATURE_NOT_SUPPORTED,
		    "calling the SECURITY DEFINER function \"%s\" as another "
		    "role "
		    "than its owner is not supported",
		    c->function.name);
	return invoke(s, ctx->arena, &c->function, args,
	    !c->plan || c->plan->prepared->writes, results);
}

static struct err *
call_ev(const struct ex_ctx *ctx, const struct val *args, uint32_t n,
    struct val *out)
{
	struct pl_rows results;

	(void)n;
	TRY(call(ctx, args, &results));
	*out = results.first->vals[0];
	return NULL;
}

static struct err *
open_ev(
    const struct ex_ctx *ctx, const struct val *args, uint32_t n, void **state)
{
	(void)n;
	*state = NEW(ctx->arena, struct pl_rows);
	return call(ctx, args, *state);
}

static struct err *
next_ev(const struct ex_ctx *ctx, void *state, struct val *out, bool *done)
{
	const struct ex_shape *columns = &ctx->call->u.func->columns;
	struct pl_rows *results = state;
	const struct pl_row *row = results->first;

	*done = !row;
	if (!row)
		return NULL;
	results->first = row->next;
	if (columns->n > 1)
		return ex_record_spread(ctx->arena, row->vals[0], columns, out);
	*out = row->vals[0];
	return NULL;
}

static const struct ex_set set_of_rows = {open_ev, next_ev, NULL};

/* False if one of the function's types has been dropped. */
static bool
describe(struct arena *a, const struct cl_catalog *catalog, struct callable *c)
{
	const struct pl_function *fn = &c->function;

	c->func = (struct ex_func){.id = FN_TEMPORARY,
	    .name = arena_printf(a, "pg_temp.%s", fn->name),
	    .ret = sql_type_declared(catalog, fn->returns).type,
	    .strict = fn->strict,
	    .volatility = EX_VOLATILE,
	    .fn = fn->returns_set ? NULL : call_ev,
	    .set = fn->returns_set ? &set_of_rows : NULL,
	    .wants_call = true,
	    .columns = output_shape(a, catalog, fn)};
	for (uint32_t i = 0; i < fn->n_args; i++) {
		uint32_t type =
		    sql_type_declared(catalog, fn->args[i].type).type;

		if (!type)
			return false;
		if (fn->args[i].in)
			c->func.args[c->func.n_args++] = type;
		if (fn->args[i].out && !fn->args[i].name &&
		    c->func.columns.n == 1)
			c->func.columns.n = 0;
	}
	return c->func.ret != 0;
}

static const struct ex_func *
find_ev(
    struct arena *a, const struct sql_env *env, const char *name, size_t *at)
{
	struct gw_session *s =
	    TAKE(struct gw_session, env->ex->arg, GW_SESSION_MAGIC);
	const struct pl_function *fn;

	while ((fn = gw_functions_next(gw_temp_functions(s->temp), name, at))) {
		struct callable *c = NEW(a, struct callable);

		c->function = sql_pl_function_copy(a, fn);
		c->plan = env->temp_function_arg;
		if (describe(a, env->catalog, c))
			return &c->func;
	}
	return NULL;
}

void
gw_pl_allow_calls(struct sql_env *env, struct gw_plan *plan)
{
	env->temp_function = find_ev;
	env->temp_function_arg = plan;
}
