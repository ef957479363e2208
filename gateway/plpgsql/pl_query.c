/* Runs the SQL statements of a program. */
#include "base/arena_room.h"
#include "base/mutate.h"
#include "gateway/plpgsql/frame.h"
#include "gateway/session/statement_log.h"
#include "sql/access/need.h"
#include "sql/bind/new_refusal.h"
#include "sql/exec/row_key.h"
#include "sql/routine/call.h"

#define NO_DATA_FOUND "P0002"
#define TOO_MANY_ROWS "P0003"
/* A query with fewer rows never stays open for a loop that may end early.
 * These fit the first batch of a join that starts fast. */
#define TRIED_ROWS 60u

/* ---- results ---- */

struct pl_rows
gw_pl_rows(const struct gw_session *s, struct arena *a)
{
	struct pl_rows r = {.arena = arena_new(a, "PL/pgSQL rows")};

	arena_spill(r.arena, &gw_session_worker(s)->conf->spill);
	return r;
}

static struct err *
gw_pl_rows_add(
    struct pl_rows *r, struct arena *a, const struct val *vals, uint32_t n)
{
	struct pl_row *row = NEW(r->arena, struct pl_row);
	struct err *e;

	row->vals = NEW_N(r->arena, struct val, n + 1);
	for (uint32_t i = 0; i < n; i++)
		row->vals[i] = val_copy(r->arena, vals[i]);
	*(r->last ? &r->last->next : &r->first) = row;
	r->last = row;
	e = arena_check(r->arena);
	return e ? err_copy(a, e) : NULL;
}

static struct err *
row_ev(void *arg, struct arena *a, const struct gw_plan *plan,
    const struct val *vals)
{
	struct pl_rows *r = arg;

	r->n++;
	if (r->discard || (r->limit && r->n > r->limit))
		return NULL;
	return gw_pl_rows_add(r, a, vals, plan->n_columns);
}

static void
retract_ev(void *arg)
{
	struct pl_rows *r = arg;

	r->n = 0;
	r->first = r->last = NULL;
}

struct ex_shape
gw_pl_shape(struct arena *a, const struct gw_plan *plan)
{
	const uint32_t *collations = plan->prepared->collations;
	struct ex_field *fields =
	    NEW_N(a, struct ex_field, plan->n_columns + 1);

	for (uint32_t i = 0; i < plan->n_columns; i++)
		fields[i] =
		    (struct ex_field){arena_strdup(a, plan->columns[i].name),
			plan->columns[i].type, plan->columns[i].typmod};
	if (collations)
		collations = arena_dup(
		    a, collations, plan->n_columns * sizeof *collations);
	return (struct ex_shape){plan->n_columns, fields, collations};
}

const uint32_t *
gw_pl_domains(struct arena *a, const struct gw_plan *plan)
{
	uint32_t *domains = NULL;

	for (uint32_t i = 0; i < plan->n_columns; i++) {
		if (!domains && plan->columns[i].domain)
			domains = NEW_N(a, uint32_t, plan->n_columns);
		if (domains)
			domains[i] = plan->columns[i].domain;
	}
	return domains;
}

static void
describe(struct pl_rows *r, const struct gw_portal *p)
{
	const char *count = p->done ? strrchr(p->tag, ' ') : NULL;

	r->has_columns = p->plan->columns != NULL;
	r->shape = gw_pl_shape(r->arena, p->plan);
	r->domains = gw_pl_domains(r->arena, p->plan);
	if (!count || !str_u64(str_c(count + 1), &r->processed))
		r->processed = r->n;
}

/* ---- nested statements ---- */

static const char *
verb_of(const struct gw_statement *st)
{
	const char *verb = st->plan->prepared->verb;

	return verb ? verb : sql_tag(st->stmt);
}

static struct err *
check_kind(struct arena *a, const struct sql_stmt *stmt)
{
	const char *alone = gw_txn_runs_alone(stmt);

	if (alone)
		return ERR(a, ERRCODE_ACTIVE_SQL_TRANSACTION,
		    "%s cannot be executed from a function", alone);
	switch (stmt->kind) {
	case SQL_STMT_TRANSACTION:
	case SQL_STMT_COPY:
	case SQL_STMT_USE:
		return ERR(a, ERRCODE_FEATURE_NOT_SUPPORTED,
		    "%s is not supported in PL/pgSQL", sql_tag(stmt));
	default:
		return NULL;
	}
}

struct err *
gw_pl_check_writes(
    struct pl_frame *f, struct arena *a, const struct gw_statement *st)
{
	const struct sql_prepared *pr = st->plan->prepared;
	enum sql_stmt_kind kind = st->stmt->kind;
	bool reads = kind == SQL_STMT_SHOW || kind == SQL_STMT_FETCH ||
		     kind == SQL_STMT_CLOSE || (!pr->utility && !pr->writes);

	if (!f->function->read_only || (reads && !pr->locks))
		return NULL;
	return ERR(a, ERRCODE_FEATURE_NOT_SUPPORTED,
	    "%s is not allowed in a non-volatile function", verb_of(st));
}

enum reading {
	READ_ALL,
	READ_IN_BATCHES,
	READ_FIRST_ROWS, /* of READ_ON_DEMAND, which follows if there are more
			  */
	READ_ON_DEMAND
};

/* The body of a loop may change what a system table has. A rewrite waits for an
 * open query, which programs of 0.5.0 do not expect. */
static bool
may_read_on_demand(struct pl_frame *f, const struct sql_prepared *pr)
{
	struct gw_env env;

	for (const struct sql_need *n = pr->needs; n; n = n->next)
		if (n->system)
			return false;
	gw_env_now(f->session, &env);
	return !pr->calls_routines && !pr->as_of &&
	       !sql_session_is_for_11(f->scratch, &env.sql);
}

/* An open query costs a snapshot and ends speculation, which a short one must
 * not. So the first rows are read twice, if no routine can notice that. */
static enum reading
reading_of(struct pl_frame *f, const struct gw_plan *plan, struct pl_rows *rows)
{
	const struct sql_prepared *pr = plan->prepared;

	if (!rows->rest || pr->writes || pr->utility ||
	    pr->stmt->kind != SQL_STMT_SELECT)
		return READ_ALL;
	if (gw_pl_loop_observes(f, rows, plan))
		return READ_IN_BATCHES;
	return rows->loop->ends_early && may_read_on_demand(f, pr) &&
		       !mutate("loop_reads_all")
		   ? READ_FIRST_ROWS
		   : READ_ALL;
}

struct err *
gw_pl_read_on(struct pl_frame *f, struct arena *a, struct pl_rows *rows)
{
	struct gw_sink sink = {row_ev, rows, NULL};
	struct gw_portal *p = rows->rest->portal;
	struct err *e;

	arena_reset(rows->arena);
	rows->first = rows->last = NULL;
	rows->shape = gw_pl_shape(rows->arena, p->plan);
	rows->domains = gw_pl_domains(rows->arena, p->plan);
	e = gw_portal_run_nested(f->session, p, rows->batch, &sink);
	gw_pl_invalidate(f);
	return e ? err_copy(a, e) : NULL;
}

/* Takes over the reference. A loop converts each row when it assigns it. */
static struct err *
take_layout(struct pl_frame *f, struct arena *a, struct pl_rows *rows,
    struct cl_catalog *layout)
{
	struct err *e = NULL;

	if (rows->rest) {
		rows->layout = layout;
		return NULL;
	}
	for (struct pl_row *row = rows->first; layout != f->layout && row && !e;
	     row = row->next)
		e = gw_pl_import_row(
		    f, rows->arena, layout, rows->shape.n, &row->vals);
	cl_catalog_unref(layout);
	return e ? err_copy(a, e) : NULL;
}

/* Sets rows->on_demand, and returns no rows, if READ_FIRST_ROWS finds too many.
 */
static struct err *
run_portal(struct pl_frame *f, struct arena *a, struct gw_statement *st,
    struct val *params, enum reading how, struct pl_rows *rows)
{
	struct gw_session *s = f->session;
	struct gw_sink sink = {row_ev, rows, rows->n ? NULL : retract_ev};
	const struct sql_prepared *pr = st->plan->prepared;
	bool pauses = how == READ_IN_BATCHES || how == READ_ON_DEMAND;
	struct gw_portal *p;
	struct cl_catalog *layout = NULL;
	uint64_t limit = how == READ_ALL          ? rows->limit
			 : how == READ_IN_BATCHES ? rows->batch
						  : TRIED_ROWS;
	struct err *e;

	if (pauses)
		TRY(arena_room(a, sql_row_bytes(params, st->n_given)));
	p = gw_portal_new(s, st);
	p->params = params;
	p->n_params = st->n_given;
	p->on_demand = how >= READ_FIRST_ROWS;
	gw_layout_of_params(p, f->layout, true);
	if (pauses) {
		sink.retract = NULL;
		p->pauses = p->for_loop = true;
		p->ends_early = pr->locks && rows->loop->ends_early &&
				!mutate("locking_loop_sorts_all");
		/* The loop may assign the variables. */
		gw_portal_bind(p, params, st->n_given);
	}
	/* PostgreSQL fetches a loop's rows from a cursor, so the context of an
	 * error has the query only while it is planned. */
	if (rows->loop)
		f->running.text = NULL;
	/* A statement that writes runs to its end, however few rows matter. */
	e = gw_portal_run_nested(
	    s, p, pr->writes || pr->utility ? 0 : limit, &sink);
	if (!e && how == READ_FIRST_ROWS && !p->done) {
		retract_ev(rows);
		rows->on_demand = true;
		gw_portal_free(p);
		return NULL;
	}
	if (e)
		e = err_copy(a, e);
	else
		describe(rows, p);
	if (!e && rows->rest && !p->done)
		e = gw_pl_walk_adopt(f, a, p, rows->rest);
	if (!e && gw_plan_layout(p->plan))
		layout = cl_catalog_ref(p->plan->catalog);
	gw_portal_free(p);
	gw_pl_invalidate(f);
	return e ? e : take_layout(f, a, rows, layout);
}

struct err *
gw_pl_run_statement(struct pl_frame *f, struct arena *a,
    struct gw_statement *st, struct val *params, struct pl_rows *rows)
{
	struct gw_session *s = f->session;

	TRY(check_kind(a, st->stmt));
	TRY(gw_pl_enter(f, a));
	TRY(gw_stmt_breathe(gw_session_stmt(s), a));
	TRY(gw_statement_plan(s, st, a));
	TRY(gw_pl_check_writes(f, a, st));
	TRY(run_portal(f, a, st, params, reading_of(f, st->plan, rows), rows));
	if (!rows->on_demand)
		return NULL;
	TRY(gw_statement_plan(s, st, a));
	return run_portal(f, a, st, params, READ_ON_DEMAND, rows);
}

static struct err *
end_running(struct pl_frame *f, struct err *e)
{
	if (f->running.text)
		e = gw_pl_in_sql(e, f->running);
	f->running.text = NULL;
	return e;
}

struct err *
gw_pl_run_static(struct pl_frame *f, struct arena *a, const struct pl_sql *sql,
    struct pl_rows *rows)
{
	struct pl_running running = {sql->text, sql->is_expression};
	const char *cursor;
	struct err *e;

	if (sql->cursor) {
		TRY(gw_pl_cursor_name(f, a, sql->cursor, &cursor));
		memcpy(sql->cursor_name, cursor, strlen(cursor) + 1);
	}
	f->running = running;
	e = gw_pl_run_statement(
	    f, a, gw_pl_statement(f, a, sql), gw_pl_params(f, a, sql), rows);
	return end_running(f, e);
}

/* A `record` variable passes as the composite type that it was assigned, so
 * that the statement can select its fields. */
static struct err *
using_value(struct pl_frame *f, struct arena *a, const struct pl_sql *sql,
    struct val *out)
{
	const struct sql_expr *e = sql_pl_only_target(sql);
	const struct pl_var *var;

	TRY(gw_pl_eval(f, a, sql, 0, out));
	if (out->type != EX_RECORD || out->null || !e ||
	    e->kind != SQL_E_COLUMN || !e->u.column.variable ||
	    e->u.column.n != e->u.column.variable_parts ||
	    !f->in->cached[sql->index].direct)
		return NULL;
	var = sql->params[e->u.column.variable->param - 1].var;
	return gw_pl_convert(f, a, f->slots[var->index].origin, out);
}

struct err *
gw_pl_dynamic_inputs(struct pl_frame *f, struct arena *a,
    const struct pl_stmt *s, const char **text, struct val **params)
{
	struct val v;

	*params = NEW_N(a, struct val, s->args.n + 1);
	TRY(gw_pl_eval(f, a, s->sql, EX_TEXT, &v));
	if (v.null)
		return ERR(a, ERRCODE_NULL_VALUE_NOT_ALLOWED,
		    "query string argument of EXECUTE is null");
	*text = arena_cstr(a, v.u.s);
	for (uint32_t i = 0; i < s->args.n; i++) {
		struct cl_catalog *before = cl_catalog_ref(f->layout);
		struct err *e =
		    using_value(f, a, s->args.items[i], &(*params)[i]);

		for (uint32_t k = 0; !e && before != f->layout && k < i; k++)
			e = gw_pl_import(f, a, before, &(*params)[k]);
		cl_catalog_unref(before);
		TRY(e);
	}
	return NULL;
}

/* The result is that of the last statement in the string. */
static struct err *
run_dynamic(struct pl_frame *f, struct arena *a, const struct pl_stmt *s,
    struct pl_rows *rows)
{
	struct pl_running running = {0};
	struct cl_catalog *layout;
	struct pl_rows empty;
	struct sql_stmt *stmts;
	struct err *e;
	size_t n = 0;

	TRY(gw_pl_dynamic_inputs(f, a, s, &running.text, &rows->using));
	empty = *rows;
	layout = cl_catalog_ref(f->layout);
	f->running = running;
	e = gw_parse_dynamic(f->session, a, str_c(running.text), &stmts, &n);
	for (size_t i = 0; !e && i < n; i++) {
		struct gw_statement *st =
		    gw_pl_statement_new(f, rows->using, s->args.n);

		st->stmt = &stmts[i];
		st->no_params = stmts[i].kind != SQL_STMT_PREPARE;
		*rows = empty;
		rows->limit = i + 1 < n ? 0 : empty.limit;
		rows->rest = i + 1 < n ? NULL : empty.rest;
		e = gw_pl_import_row(f, a, layout, s->args.n, &rows->using);
		if (!e)
			e = gw_pl_run_statement(f, a, st, rows->using, rows);
		gw_statement_unref(st);
	}
	cl_catalog_unref(layout);
	return end_running(f, e);
}

struct err *
gw_pl_query(struct pl_frame *f, struct arena *a, const struct pl_stmt *s,
    struct pl_rows *rows)
{
	return s->dynamic ? run_dynamic(f, a, s, rows)
			  : gw_pl_run_static(f, a, s->sql, rows);
}

/* ---- CALL ---- */

/* The argument that the statement gives for parameter i; or NULL. */
static const struct sql_expr *
argument_for(const struct sql_expr *call, uint32_t i, struct str name)
{
	const char *const *names = call->u.call->arg_names;

	for (uint32_t k = 0; k < call->n_args; k++)
		if (names && names[k] ? str_eq(str_c(names[k]), name) : k == i)
			return call->args[k];
	return NULL;
}

/* The variable or field that e names; NULL if it is another expression. */
static struct pl_target *
target_of(struct arena *a, const struct pl_sql *sql, const struct sql_expr *e)
{
	struct pl_target *t = NEW(a, struct pl_target);

	if (e && e->kind == SQL_E_PARAM) {
		t->var = sql->params[e->u.param - 1].var;
		return t;
	}
	if (!e || e->kind != SQL_E_COLUMN || !e->u.column.variable)
		return NULL;
	t->var = sql->params[e->u.column.variable->param - 1].var;
	if (e->u.column.n > e->u.column.variable_parts) {
		t->path = NEW(a, struct pl_step);
		t->path->field = e->u.column.parts[e->u.column.n - 1];
	}
	return t;
}

static struct err *
not_writable(struct arena *a, uint32_t i, struct str name)
{
	return ERR(a, ERRCODE_SYNTAX_ERROR,
	    "procedure parameter %s is an output parameter but corresponding "
	    "argument is not writable",
	    name.len ? arena_printf(a, "\"%.*s\"", STR_FMT(name))
		     : arena_printf(a, "%u", i + 1));
}

static struct err *
output_targets(struct pl_frame *f, struct arena *a, const struct pl_sql *sql,
    struct pl_target **out)
{
	struct gw_statement *st = gw_pl_statement(f, a, sql);
	const struct cl_routine *r;

	TRY(gw_pl_in_sql(gw_statement_plan(f->session, st, a),
	    (struct pl_running){sql->text, false}));
	r = sql_callable_of(st->plan->prepared->call)->routine;
	for (uint32_t i = 0; i < r->n_args; i++) {
		struct str name = r->args[i].name;

		if (!cl_arg_is_output(&r->args[i]))
			continue;
		*out =
		    target_of(a, sql, argument_for(sql->stmt->u.call, i, name));
		if (!*out)
			return not_writable(a, i, name);
		if ((*out)->var->constant)
			return ERR(a, "22005",
			    "variable \"%s\" is declared CONSTANT",
			    (*out)->var->name);
		out = &(*out)->next;
	}
	return NULL;
}

static struct err *
call_procedure(struct pl_frame *f, struct arena *a, const struct pl_sql *sql)
{
	struct pl_rows rows = {.arena = a};
	struct pl_target *t = NULL;

	TRY(output_targets(f, a, sql, &t));
	TRY(gw_pl_run_static(f, a, sql, &rows));
	for (uint32_t i = 0; t && rows.n && i < rows.shape.n; t = t->next)
		TRY(gw_pl_assign(f, a, t, rows.first->vals[i++]));
	return NULL;
}

/* ---- other statements ---- */

static void
put_param(struct pl_frame *f, struct buf *b, const char *name, struct val v)
{
	const char *text = gw_pl_text(f, b->arena, v, NULL);

	buf_printf(
	    b, "%s%s = %s", b->len ? ", " : "", name, text ? "'" : "NULL");
	if (!text)
		return;
	for (; *text; text++) {
		if (*text == '\'')
			buf_u8(b, '\'');
		buf_u8(b, (uint8_t)*text);
	}
	buf_u8(b, '\'');
}

/* Adds the parameters as the error's detail, under print_strict_params. */
static struct err *
with_params(struct pl_frame *f, const struct pl_stmt *s,
    const struct pl_rows *rows, struct err *e)
{
	bool *used;
	struct buf b;

	if (!f->program->print_strict_params)
		return e;
	used = NEW_N(e->arena, bool, f->program->n_vars);
	buf_init(&b, e->arena);
	for (uint32_t i = 0; i < s->args.n; i++)
		put_param(f, &b, arena_printf(e->arena, "$%u", i + 1),
		    rows->using[i]);
	for (uint32_t i = 0; !s->dynamic && i < s->sql->n_params; i++)
		used[s->sql->params[i].var->index] = true;
	for (uint32_t i = 0; i < f->program->n_vars; i++)
		if (used[i])
			put_param(
			    f, &b, f->program->vars[i]->name, f->values[i]);
	return b.len ? err_detail(e, "parameters: %s", buf_cstr(&b)) : e;
}

static struct err *
store_row(struct pl_frame *f, struct arena *a, const struct pl_stmt *s,
    const struct pl_rows *rows, bool single)
{
	if (!rows->has_columns)
		return ERR(a, ERRCODE_SYNTAX_ERROR,
		    "INTO used with a command that cannot return data");
	if (s->strict && !rows->n)
		return with_params(f, s, rows,
		    ERR(a, NO_DATA_FOUND, "query returned no rows"));
	if (rows->n > 1 && rows->limit > 1) {
		struct err *e = with_params(f, s, rows,
		    ERR(a, TOO_MANY_ROWS, "query returned more than one row"));

		if (!s->dynamic)
			err_hint(e, "Make sure the query returns a single row, "
				    "or use LIMIT 1.");
		TRY(single ? e : gw_pl_extra_check(f, "too_many_rows", e));
	}
	return gw_pl_assign_row(f, a, s->targets, &rows->shape, rows->domains,
	    rows->n ? rows->first->vals : NULL);
}

/* Returns whether a speculative pass does without the statement. */
static bool
is_left_out(struct pl_frame *f, struct arena *a, const struct pl_stmt *s)
{
	const struct gw_statement *st;

	if (s->dynamic || !gw_speculation_scouts(f->session))
		return false;
	st = f->in->cached[s->sql->index].statement;
	return st && st->plan &&
	       gw_speculation_scout(f->session, a, st->plan->prepared,
		   gw_pl_params(f, a, s->sql), s->sql->n_params);
}

/* Leaves the variables as a guessed answer would. Their old values could keep a
 * loop running. */
static struct err *
guess_no_row(struct pl_frame *f, struct arena *a, const struct pl_stmt *s)
{
	static const struct ex_shape none;

	f->row_count = s->sql->stmt->kind == SQL_STMT_INSERT;
	gw_pl_set_found(f, f->row_count > 0);
	return s->targets
		   ? gw_pl_assign_row(f, a, s->targets, &none, NULL, NULL)
		   : NULL;
}

struct err *
gw_pl_sql(struct pl_frame *f, struct arena *a, const struct pl_stmt *s)
{
	enum sql_stmt_kind kind = s->sql->stmt->kind;
	bool single =
	    s->strict || (kind >= SQL_STMT_INSERT && kind <= SQL_STMT_MERGE);
	struct pl_rows rows = {.arena = a, .discard = !s->targets};
	struct err *e;

	if (is_left_out(f, a, s))
		return guess_no_row(f, a, s);
	if (kind == SQL_STMT_CALL && !s->targets)
		return call_procedure(f, a, s->sql);
	if (s->targets)
		rows.limit = single || (!s->dynamic && gw_pl_has_extra_check(
							   f, "too_many_rows"))
				 ? 2
				 : 1;
	TRY(gw_pl_query(f, a, s, &rows));
	f->row_count =
	    rows.limit == 2 && !single && rows.processed ? 1 : rows.processed;
	if (!s->dynamic && kind <= SQL_STMT_MERGE)
		gw_pl_set_found(f, rows.processed > 0);
	if (s->targets)
		return store_row(f, a, s, &rows, single);
	if (!rows.has_columns || s->dynamic || s->kind == PL_PERFORM)
		return NULL;
	e = ERR(a, ERRCODE_SYNTAX_ERROR,
	    "query has no destination for result data");
	if (kind == SQL_STMT_SELECT)
		err_hint(e, "If you want to discard the results of a SELECT, "
			    "use PERFORM instead.");
	return e;
}
