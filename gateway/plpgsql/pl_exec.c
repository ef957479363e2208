/* Control flow: blocks, exception handlers, conditionals and loops. */
#include "expr/array/array.h"
#include "expr/record/record.h"
#include "gateway/plpgsql/frame.h"

#define CASE_NOT_FOUND "20000"
/* A nested SQL statement needs this much stack for itself. */
#define STACK_RESERVE (FIBER_STACK_GATEWAY / 2)

/* Says where in the program an error arose, once for each frame. */
static struct err *
locate(struct pl_frame *f, struct err *e, int line, const char *place)
{
	if (!e || f->located)
		return e;
	f->located = true;
	e->position = 0;
	return gw_pl_context(
	    e, arena_printf(e->arena, "PL/pgSQL function %s line %d %s",
		   gw_pl_signature(e->arena, f->function), line, place));
}

/* ---- blocks ---- */

static struct err *
initialize(struct pl_frame *f, struct arena *a, const struct pl_var *var)
{
	struct val v = val_null(EX_TEXT);

	TRY(gw_pl_declare(f, a, var));
	if (var->initial)
		TRY(gw_pl_eval(f, a, var->initial, 0, &v));
	return gw_pl_set(f, a, var, v);
}

static struct err *
bind_value(
    struct pl_frame *f, struct arena *a, const struct pl_var *var, struct val v)
{
	if (!f->slots[var->index].type.type)
		TRY(gw_pl_declare(f, a, var));
	return gw_pl_set(f, a, var, v);
}

/* After a cancel or a timeout no further statement can run, so no handler is
 * tried. */
static const struct pl_branch *
find_handler(struct pl_frame *f, struct arena *a, const struct pl_stmt *s,
    const struct err *e)
{
	if (e->severity != ERR_ERROR || f->session->broken ||
	    gw_stmt_breathe(f->session->stmt, a))
		return NULL;
	for (const struct pl_branch *h = s->branches; h; h = h->next)
		for (uint32_t i = 0; i < h->n_conditions; i++)
			if (sql_pl_catches(h->conditions[i], e->sqlstate))
				return h;
	return NULL;
}

static struct err *
guarded(struct pl_frame *f, struct arena *a, const struct pl_stmt *s)
{
	const struct err *outer = f->handled;
	const struct pl_branch *handler;
	struct err *e, *ending;

	TRY(gw_subtxn_begin(f->session, a));
	e = gw_pl_run(f, a, s->body);
	ending = gw_subtxn_end(f->session, a, !e);
	if (!e)
		return ending;
	/* Without the rollback the error must end the whole statement. */
	f->broken |= ending != NULL;
	handler = f->broken ? NULL : find_handler(f, a, s, e);
	if (!handler)
		return e;
	f->located = false;
	f->flow = PL_FLOW_NEXT;
	TRY(bind_value(f, a, s->var, val_str(EX_TEXT, str_c(e->sqlstate))));
	TRY(bind_value(
	    f, a, s->var->next, val_str(EX_TEXT, str_c(e->message))));
	f->handled = e;
	e = gw_pl_run(f, a, handler->body);
	f->handled = outer;
	return e;
}

static struct err *
block(struct pl_frame *f, struct arena *a, const struct pl_stmt *s)
{
	for (const struct pl_var *var = s->vars; var; var = var->next)
		TRY(locate(f, initialize(f, a, var), var->line,
		    "during statement block local variable initialization"));
	return s->branches ? guarded(f, a, s) : gw_pl_run(f, a, s->body);
}

/* ---- simple statements ---- */

static struct err *
conditional(struct pl_frame *f, struct arena *a, const struct pl_stmt *s)
{
	struct val operand;

	if (s->var) {
		TRY(gw_pl_eval(f, a, s->sql, 0, &operand));
		TRY(bind_value(f, a, s->var, operand));
	}
	for (const struct pl_branch *b = s->branches; b; b = b->next) {
		bool chosen = true;

		if (b->test)
			TRY(gw_pl_test(f, a, b->test, &chosen));
		if (chosen)
			return gw_pl_run(f, a, b->body);
	}
	if (s->kind == PL_IF)
		return NULL;
	return err_hint(ERR(a, CASE_NOT_FOUND, "case not found"),
	    "CASE statement is missing ELSE part.");
}

static struct err *
assign(struct pl_frame *f, struct arena *a, const struct pl_stmt *s)
{
	struct val v;

	TRY(gw_pl_eval(f, a, s->sql, 0, &v));
	return gw_pl_assign(f, a, s->targets, v);
}

static struct err *
leave(struct pl_frame *f, struct arena *a, const struct pl_stmt *s)
{
	bool due = true;

	if (s->sql)
		TRY(gw_pl_test(f, a, s->sql, &due));
	if (due) {
		f->flow = s->kind == PL_EXIT ? PL_FLOW_EXIT : PL_FLOW_CONTINUE;
		f->leaves = s->leaves;
	}
	return NULL;
}

static struct err *
return_value(struct pl_frame *f, struct arena *a, const struct pl_stmt *s)
{
	if (s->sql || s->kind == PL_RETURN_NEXT)
		TRY(gw_pl_return(f, a, s->sql));
	if (s->kind == PL_RETURN)
		f->flow = PL_FLOW_RETURN;
	return NULL;
}

/* ---- loops ---- */

struct loop {
	const struct pl_stmt *stmt;
	int64_t at, end, step; /* FOR over integers */
	struct pl_rows rows;   /* FOR over a query */
	struct ex_array array; /* FOREACH */
};

static struct err *
open_range(struct pl_frame *f, struct arena *a, struct loop *l)
{
	static const char *const names[] = {
	    "lower bound", "upper bound", "BY value"};
	const struct pl_stmt *s = l->stmt;
	int64_t values[] = {0, 0, 1};

	for (uint32_t i = 0; i < s->args.n && i < 3; i++) {
		struct val v;

		TRY(gw_pl_eval(f, a, s->args.items[i], EX_INT4, &v));
		if (v.null)
			return ERR(a, ERRCODE_NULL_VALUE_NOT_ALLOWED,
			    "%s of FOR loop cannot be null", names[i]);
		values[i] = v.u.i;
	}
	if (values[2] <= 0)
		return ERR(a, ERRCODE_INVALID_PARAMETER_VALUE,
		    "BY value of FOR loop must be greater than zero");
	l->at = values[0];
	l->end = values[1];
	l->step = s->reverse ? -values[2] : values[2];
	return NULL;
}

/* The rows are read before the first iteration, so the body's writes do not
 * show in them. */
static struct err *
open_query(struct pl_frame *f, struct arena *a, struct loop *l)
{
	l->rows = gw_pl_rows(f->session, a);
	TRY(gw_pl_query(f, a, l->stmt, &l->rows));
	if (!l->rows.has_columns)
		return ERR(a, "42P11",
		    "cannot open a query that returns no data as cursor");
	if (l->rows.n)
		return NULL;
	return gw_pl_assign_row(f, a, l->stmt->targets, &l->rows.shape, NULL);
}

static struct err *
open_array(struct pl_frame *f, struct arena *a, struct loop *l)
{
	struct val v;

	TRY(gw_pl_eval(f, a, l->stmt->sql, 0, &v));
	if (v.null)
		return ERR(a, ERRCODE_NULL_VALUE_NOT_ALLOWED,
		    "FOREACH expression must not be null");
	if (!ex_type_elem(v.type))
		return ERR(a, ERRCODE_DATATYPE_MISMATCH,
		    "FOREACH expression must yield an array, not type %s",
		    ex_type_format(a, v.type, -1));
	l->array = ex_array_open(v);
	return NULL;
}

static struct err *
assign_element(struct pl_frame *f, struct arena *a, const struct pl_target *t,
    struct val v)
{
	struct ex_shape shape = {0};
	const struct val *fields = NULL;

	if (!t->next)
		return gw_pl_assign(f, a, t, v);
	if (!ex_type_is_record(v.type))
		return ERR(a, ERRCODE_DATATYPE_MISMATCH,
		    "cannot assign non-composite value to a row variable");
	if (!v.null)
		fields = ex_record_values(a, v, &shape.n);
	return gw_pl_assign_row(f, a, t, &shape, fields);
}

/* Sets the loop's variables for the next iteration, if there is one. */
static struct err *
advance(struct pl_frame *f, struct arena *a, struct loop *l, bool *more)
{
	const struct pl_stmt *s = l->stmt;
	const struct pl_row *row = l->rows.first;
	struct val v = val_int(EX_INT4, l->at);

	switch (s->kind) {
	case PL_FOR_INTEGER:
		*more = s->reverse ? l->at >= l->end : l->at <= l->end;
		l->at += l->step;
		return *more ? bind_value(f, a, s->var, v) : NULL;
	case PL_FOR_QUERY:
		*more = row != NULL;
		if (!row)
			return NULL;
		l->rows.first = row->next;
		return gw_pl_assign_row(
		    f, a, s->targets, &l->rows.shape, row->vals);
	case PL_FOREACH:
		*more = ex_array_next(&l->array, &v);
		return *more ? assign_element(f, a, s->targets, v) : NULL;
	default:
		*more = true;
		return s->sql ? gw_pl_test(f, a, s->sql, more) : NULL;
	}
}

static struct err *
loop(struct pl_frame *f, struct arena *a, const struct pl_stmt *s)
{
	struct arena *iteration = arena_new(a, "iteration");
	struct loop l = {.stmt = s};
	bool ran = false, more;

	TRY(s->kind == PL_FOR_INTEGER ? open_range(f, a, &l)
	    : s->kind == PL_FOR_QUERY ? open_query(f, a, &l)
	    : s->kind == PL_FOREACH   ? open_array(f, a, &l)
				      : NULL);
	while (f->flow == PL_FLOW_NEXT) {
		arena_reset(iteration);
		TRY(gw_stmt_breathe(f->session->stmt, iteration));
		TRY(advance(f, iteration, &l, &more));
		if (!more)
			break;
		ran = true;
		TRY(gw_pl_run(f, iteration, s->body));
		if (f->flow == PL_FLOW_CONTINUE && f->leaves == s)
			f->flow = PL_FLOW_NEXT;
	}
	if (s->kind != PL_LOOP)
		gw_pl_set_found(f, ran);
	return NULL;
}

/* ---- dispatch ---- */

static const struct {
	struct err *(*run)(
	    struct pl_frame *f, struct arena *a, const struct pl_stmt *s);
	const char *place;
} kinds[] = {
    [PL_BLOCK] = {block, "at statement block"},
    [PL_ASSIGN] = {assign, "at assignment"},
    [PL_IF] = {conditional, "at IF"},
    [PL_CASE] = {conditional, "at CASE"},
    [PL_LOOP] = {loop, "at LOOP"},
    [PL_FOR_INTEGER] = {loop, "at FOR with integer loop variable"},
    [PL_FOR_QUERY] = {loop, "at FOR over SELECT rows"},
    [PL_FOREACH] = {loop, "at FOREACH over array"},
    [PL_EXIT] = {leave, "at EXIT"},
    [PL_CONTINUE] = {leave, "at CONTINUE"},
    [PL_RETURN] = {return_value, "at RETURN"},
    [PL_RETURN_NEXT] = {return_value, "at RETURN NEXT"},
    [PL_RETURN_QUERY] = {gw_pl_return_query, "at RETURN QUERY"},
    [PL_RAISE] = {gw_pl_raise, "at RAISE"},
    [PL_ASSERT] = {gw_pl_assert, "at ASSERT"},
    [PL_PERFORM] = {gw_pl_sql, "at PERFORM"},
    [PL_SQL] = {gw_pl_sql, "at SQL statement"},
    [PL_DIAGNOSTICS] = {gw_pl_diagnostics, "at GET DIAGNOSTICS"},
};

static const char *
place_of(const struct pl_stmt *s)
{
	if (s->kind == PL_LOOP && s->sql)
		return "at WHILE";
	if (s->kind == PL_SQL && s->dynamic)
		return "at EXECUTE";
	if (s->kind == PL_FOR_QUERY && s->dynamic)
		return "at FOR over EXECUTE statement";
	return kinds[s->kind].place;
}

static struct err *
step(struct pl_frame *f, struct arena *a, const struct pl_stmt *s)
{
	if (fiber_stack_left() < STACK_RESERVE)
		return ERR(a, ERRCODE_STATEMENT_TOO_COMPLEX,
		    "stack depth limit exceeded");
	TRY(gw_stmt_breathe(f->session->stmt, a));
	TRY(arena_check(a));
	TRY(kinds[s->kind].run(f, a, s));
	if (f->flow == PL_FLOW_EXIT && f->leaves == s)
		f->flow = PL_FLOW_NEXT;
	return NULL;
}

struct err *
gw_pl_run(struct pl_frame *f, struct arena *a, const struct pl_stmt *s)
{
	struct arena *scratch = arena_new(a, "PL/pgSQL statement");
	struct err *e = NULL;

	for (; s && !e && f->flow == PL_FLOW_NEXT; s = s->next) {
		if (s->kind == PL_NULL)
			continue;
		arena_reset(scratch);
		e = locate(f, step(f, scratch, s), s->line, place_of(s));
	}
	if (e)
		e = err_copy(a, e);
	arena_free(scratch);
	return e;
}
