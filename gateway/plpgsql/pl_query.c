/* Runs the expressions and SQL statements of a program. */
#include "gateway/plpgsql/frame.h"

#define NO_DATA_FOUND "P0002"
#define TOO_MANY_ROWS "P0003"

/* ---- results ---- */

struct pl_rows
gw_pl_rows(const struct gw_session *s, struct arena *a)
{
	struct pl_rows r = {.arena = arena_new(a, "PL/pgSQL rows")};

	arena_spill(r.arena, &s->w->conf->spill);
	return r;
}

struct err *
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
describe(struct pl_rows *r, const struct gw_portal *p)
{
	const struct gw_plan *plan = p->plan;
	struct ex_field *fields =
	    NEW_N(r->arena, struct ex_field, plan->n_columns + 1);
	const char *count = p->done ? strrchr(p->tag, ' ') : NULL;

	for (uint32_t i = 0; i < plan->n_columns; i++)
		fields[i] = (struct ex_field){
		    arena_strdup(r->arena, plan->columns[i].name),
		    plan->columns[i].type, plan->columns[i].typmod};
	r->has_columns = plan->columns != NULL;
	r->shape = (struct ex_shape){plan->n_columns, fields};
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
	case SQL_STMT_DECLARE:
	case SQL_STMT_FETCH:
	case SQL_STMT_CLOSE:
	case SQL_STMT_USE:
		return ERR(a, ERRCODE_FEATURE_NOT_SUPPORTED,
		    "%s is not supported in PL/pgSQL", sql_tag(stmt));
	default:
		return NULL;
	}
}

/* A statement that is changing rows checks keys against the write buffer as it
 * was at its start, so nothing else may write until it ends. */
static struct err *
check_writes(struct pl_frame *f, struct arena *a, const struct gw_statement *st)
{
	const struct sql_prepared *pr = st->plan->prepared;
	bool reads =
	    st->stmt->kind == SQL_STMT_SHOW || (!pr->utility && !pr->writes);

	if (f->function->read_only && (!reads || pr->locks))
		return ERR(a, ERRCODE_FEATURE_NOT_SUPPORTED,
		    "%s is not allowed in a non-volatile function",
		    verb_of(st));
	if (f->session->writer_waits && !reads)
		return ERR(a, ERRCODE_FEATURE_NOT_SUPPORTED,
		    "%s is not supported in a function that is called by a "
		    "data-modifying statement",
		    verb_of(st));
	return NULL;
}

static struct err *
run(struct pl_frame *f, struct arena *a, struct gw_statement *st,
    struct val *params, struct pl_rows *rows)
{
	struct gw_session *s = f->session;
	struct gw_sink sink = {row_ev, rows};
	const struct sql_prepared *pr;
	struct gw_portal *p;
	struct err *e;

	TRY(check_kind(a, st->stmt));
	TRY(gw_statement_plan(s, st, a));
	TRY(check_writes(f, a, st));
	pr = st->plan->prepared;
	p = gw_portal_new(s, st);
	p->params = params;
	p->n_params = st->n_given;
	/* A statement that writes runs to its end, however few rows matter. */
	e = gw_portal_run_nested(
	    s, p, pr->writes || pr->utility ? 0 : rows->limit, &sink);
	if (e)
		e = err_copy(a, e);
	else
		describe(rows, p);
	gw_portal_free(p);
	return e;
}

static struct err *
in_statement(struct err *e, const char *text, bool is_expression)
{
	if (!e)
		return NULL;
	/* The position counts in this text, which the client has not sent. */
	e->position = 0;
	return gw_pl_context(
	    e, arena_printf(e->arena, "SQL %s \"%s\"",
		   is_expression ? "expression" : "statement", text));
}

static struct gw_statement *
statement_new(struct pl_frame *f, const struct sql_stmt *stmt,
    const struct val *params, uint32_t n)
{
	struct gw_statement *st = gw_statement_new(f->session);

	st->stmt = stmt;
	st->no_params = stmt->kind != SQL_STMT_PREPARE;
	st->n_given = n;
	st->given = NEW_N(st->arena, uint32_t, n + 1);
	for (uint32_t i = 0; i < n; i++)
		st->given[i] = params[i].type;
	return st;
}

static struct err *
run_static(struct pl_frame *f, struct arena *a, const struct pl_sql *sql,
    struct pl_rows *rows)
{
	struct pl_cached *c = &f->cached[sql->index];
	struct val *params = NEW_N(a, struct val, sql->n_params + 1);
	uint64_t versions = 0;

	for (uint32_t i = 0; i < sql->n_params; i++) {
		const struct pl_param *param = &sql->params[i];
		const struct pl_slot *slot = &f->slots[param->var->index];

		/* SQLSTATE and SQLERRM have no value outside their handler. */
		params[i] = slot->type.type ? slot->value : val_null(EX_TEXT);
		param->binding->typmod = slot->type.typmod;
		param->binding->shape = slot->shape;
		versions += slot->version;
	}
	if (!c->statement || c->versions != versions) {
		gw_statement_unref(c->statement);
		c->statement =
		    statement_new(f, sql->stmt, params, sql->n_params);
		c->versions = versions;
	}
	return in_statement(run(f, a, c->statement, params, rows), sql->text,
	    sql->is_expression);
}

void
gw_pl_forget_plans(struct pl_frame *f)
{
	for (uint32_t i = 0; i < f->program->n_sql; i++)
		gw_statement_unref(f->cached[i].statement);
}

/* The result is that of the last statement in the string. */
static struct err *
run_dynamic(struct pl_frame *f, struct arena *a, const struct pl_stmt *s,
    struct pl_rows *rows)
{
	struct val text, *params = NEW_N(a, struct val, s->args.n + 1);
	const struct pl_rows empty = *rows;
	struct sql_stmt *stmts;
	struct err *e;
	size_t n = 0;

	TRY(gw_pl_eval(f, a, s->sql, EX_TEXT, &text));
	if (text.null)
		return ERR(a, ERRCODE_NULL_VALUE_NOT_ALLOWED,
		    "query string argument of EXECUTE is null");
	for (uint32_t i = 0; i < s->args.n; i++)
		TRY(gw_pl_eval(f, a, s->args.items[i], 0, &params[i]));
	e = gw_session_parse(f->session, a, text.u.s, &stmts, &n);
	for (size_t i = 0; !e && i < n; i++) {
		struct gw_statement *st =
		    statement_new(f, &stmts[i], params, s->args.n);

		*rows = empty;
		rows->limit = i + 1 < n ? 0 : empty.limit;
		e = run(f, a, st, params, rows);
		gw_statement_unref(st);
	}
	return e ? in_statement(e, arena_cstr(a, text.u.s), false) : NULL;
}

struct err *
gw_pl_query(struct pl_frame *f, struct arena *a, const struct pl_stmt *s,
    struct pl_rows *rows)
{
	return s->dynamic ? run_dynamic(f, a, s, rows)
			  : run_static(f, a, s->sql, rows);
}

/* ---- expressions ---- */

struct err *
gw_pl_eval(struct pl_frame *f, struct arena *a, const struct pl_sql *sql,
    uint32_t type, struct val *out)
{
	struct pl_rows rows = {.arena = a, .limit = 2};

	*out = val_null(EX_TEXT);
	TRY(run_static(f, a, sql, &rows));
	if (rows.shape.n != 1)
		return ERR(a, ERRCODE_SYNTAX_ERROR, "query returned %u columns",
		    rows.shape.n);
	if (rows.n > 1)
		return ERR(a, ERRCODE_CARDINALITY_VIOLATION,
		    "query returned more than one row");
	*out =
	    rows.n ? rows.first->vals[0] : val_null(rows.shape.fields[0].type);
	return type ? gw_pl_convert(f, a, type, out) : NULL;
}

struct err *
gw_pl_test(
    struct pl_frame *f, struct arena *a, const struct pl_sql *sql, bool *out)
{
	struct val v;

	*out = false;
	TRY(gw_pl_eval(f, a, sql, EX_BOOL, &v));
	*out = !v.null && v.u.b;
	return NULL;
}

/* ---- statements ---- */

static struct err *
store_row(struct pl_frame *f, struct arena *a, const struct pl_stmt *s,
    const struct pl_rows *rows)
{
	if (!rows->has_columns)
		return ERR(a, ERRCODE_SYNTAX_ERROR,
		    "INTO used with a command that cannot return data");
	if (s->strict && !rows->n)
		return ERR(a, NO_DATA_FOUND, "query returned no rows");
	if (rows->n > 1 && rows->limit > 1) {
		struct err *e =
		    ERR(a, TOO_MANY_ROWS, "query returned more than one row");

		return s->dynamic ? e
				  : err_hint(e, "Make sure the query returns a "
						"single row, or use LIMIT 1.");
	}
	return gw_pl_assign_row(
	    f, a, s->targets, &rows->shape, rows->n ? rows->first->vals : NULL);
}

struct err *
gw_pl_sql(struct pl_frame *f, struct arena *a, const struct pl_stmt *s)
{
	enum sql_stmt_kind kind = s->sql->stmt->kind;
	bool changes = kind >= SQL_STMT_INSERT && kind <= SQL_STMT_MERGE;
	struct pl_rows rows = {.arena = a, .discard = !s->targets};
	struct err *e;

	if (s->targets)
		rows.limit = s->strict || changes ? 2 : 1;
	TRY(gw_pl_query(f, a, s, &rows));
	f->row_count = rows.processed;
	if (!s->dynamic && kind <= SQL_STMT_MERGE)
		gw_pl_set_found(f, rows.processed > 0);
	if (s->targets)
		return store_row(f, a, s, &rows);
	if (!rows.has_columns || s->dynamic || s->kind == PL_PERFORM)
		return NULL;
	e = ERR(a, ERRCODE_SYNTAX_ERROR,
	    "query has no destination for result data");
	if (kind == SQL_STMT_SELECT)
		err_hint(e, "If you want to discard the results of a SELECT, "
			    "use PERFORM instead.");
	return e;
}
