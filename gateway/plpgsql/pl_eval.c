/* Prepares the SQL of a program, and evaluates its expressions. */
#include "expr/array/array.h"
#include "expr/array/syntax.h"
#include "expr/func.h"
#include "gateway/plpgsql/frame.h"
#include "sql/access/need.h"

void
gw_pl_invalidate(struct pl_frame *f)
{
	const struct gw_session *s = f->session;
	struct pl_instance *in = f->in;
	/* Each of these only grows. */
	uint64_t names = gw_catalog_version(gw_session_worker(s)->catalog) +
			 gw_session_names_version(s);

	f->has_settings = false;
	if (in->epoch && in->names == names &&
	    in->role == gw_session_info(s).role &&
	    in->statement_role == gw_session_stmt(s)->as_role)
		return;
	in->names = names;
	in->role = gw_session_info(s).role;
	in->statement_role = gw_session_stmt(s)->as_role;
	in->epoch++;
	if (f->layout)
		gw_pl_follow_layout(f);
}

void
gw_pl_forget_plan(struct pl_cached *c)
{
	gw_statement_unref(c->statement);
	gw_plan_unref(c->plan);
	*c = (struct pl_cached){.seen = c->seen};
}

struct gw_statement *
gw_pl_statement_new(
    struct pl_frame *f, const struct val *params, uint32_t n_params)
{
	struct gw_statement *st = gw_statement_new(f->session);

	st->no_params = true;
	st->n_given = n_params;
	st->given = NEW_N(st->arena, uint32_t, n_params + 1);
	for (uint32_t i = 0; i < n_params; i++)
		st->given[i] = params[i].type;
	return st;
}

struct val *
gw_pl_params(struct pl_frame *f, struct arena *a, const struct pl_sql *sql)
{
	struct val *params = NEW_N(a, struct val, sql->n_params + 1);

	for (uint32_t i = 0; i < sql->n_params; i++)
		params[i] = f->values[sql->params[i].var->index];
	return params;
}

/* Tells the binder of the variables' types. Returns whether any has changed. */
static bool
note_types(struct pl_frame *f, const struct pl_sql *sql, struct pl_cached *c)
{
	bool changed = false;

	if (!c->seen)
		c->seen = NEW_N(f->in->arena, uint32_t, sql->n_params + 1);
	for (uint32_t i = 0; i < sql->n_params; i++) {
		struct sql_variable *b = sql->params[i].binding;
		uint32_t index = sql->params[i].var->index;
		const struct pl_slot *slot = &f->slots[index];

		changed |= c->seen[i] != f->values[index].type ||
			   b->typmod != slot->type.typmod ||
			   b->domain != slot->type.domain ||
			   b->shape != slot->shape || b->former;
		b->former = gw_pl_former_fields(f, index);
		changed |= b->former != NULL;
		c->seen[i] = f->values[index].type;
		b->typmod = slot->type.typmod;
		b->domain = slot->type.domain;
		b->shape = slot->shape;
		if (!b->call_collation)
			b->call_collation = slot->collation;
	}
	return changed;
}

struct gw_statement *
gw_pl_statement(struct pl_frame *f, struct arena *a, const struct pl_sql *sql)
{
	struct pl_cached *c = &f->in->cached[sql->index];

	if (c->types_version != f->in->types_version && note_types(f, sql, c))
		gw_pl_forget_plan(c);
	c->types_version = f->in->types_version;
	if (!c->statement) {
		c->statement = gw_pl_statement_new(
		    f, gw_pl_params(f, a, sql), sql->n_params);
		c->statement->stmt = sql->stmt;
		c->statement->no_params = sql->stmt->kind != SQL_STMT_PREPARE;
		f->in->resized = true;
	}
	return c->statement;
}

/* ---- expressions ---- */

/* Whether the waiting statement can stand in for one of the expression's own.
 * A portal reports missing privileges, after it has asked for a newer catalog.
 */
static bool
may_evaluate(struct pl_frame *f, struct arena *a, const struct pl_cached *c)
{
	const struct gw_session *s = f->session;
	uint32_t role =
	    gw_session_info(s).superuser ? 0 : gw_session_info(s).role;
	const struct sql_need *needs = c->plan->prepared->needs;

	if (!c->simple.expr ||
	    (c->simple.mutable && gw_session_stmt(s)->as_role != role) ||
	    (c->simple.needs_snapshot && !f->function->read_only))
		return false;
	return !needs ||
	       !sql_needs_check(a,
		   &(struct sql_env){.catalog = c->plan->catalog, .role = role},
		   needs);
}

static struct err *
revalidate(struct pl_frame *f, struct arena *a, const struct pl_sql *sql)
{
	struct pl_cached *c = &f->in->cached[sql->index];
	struct gw_statement *st;
	uint64_t epoch;

	/* The plan and the variables must have the same layout. */
	do {
		epoch = f->in->epoch;
		st = gw_pl_statement(f, a, sql);
		c->epoch = 0;
		TRY(gw_pl_in_sql(gw_statement_plan(f->session, st, a),
		    (struct pl_running){sql->text, true}));
		gw_pl_invalidate(f);
	} while (epoch != f->in->epoch);
	if (c->plan != st->plan) {
		gw_plan_unref(c->plan);
		c->plan = gw_plan_ref(st->plan);
		c->simple = sql_pl_simplify(
		    c->plan->arena, gw_pl_settings(f), sql, c->plan->prepared);
		c->cast_to.type = 0;
		f->in->resized = true;
	}
	c->direct = may_evaluate(f, a, c);
	c->epoch = f->in->epoch;
	return NULL;
}

static struct err *
by_query(struct pl_frame *f, struct arena *a, const struct pl_sql *sql,
    struct val *out)
{
	struct pl_rows rows = {.arena = a, .limit = 2};

	TRY(gw_pl_run_static(f, a, sql, &rows));
	if (rows.shape.n != 1)
		return ERR(a, ERRCODE_SYNTAX_ERROR, "query returned %u columns",
		    rows.shape.n);
	if (rows.n > 1)
		return ERR(a, ERRCODE_CARDINALITY_VIOLATION,
		    "query returned more than one row");
	*out =
	    rows.n ? rows.first->vals[0] : val_null(rows.shape.fields[0].type);
	return NULL;
}

static struct err *
with_effects(struct pl_frame *f, const struct ex_ctx *ctx, const struct expr *x,
    struct val *out)
{
	struct cl_catalog *before = cl_catalog_ref(f->layout);
	struct gw_layout_scope scope = {.catalog = before};
	struct err *e;

	gw_layout_enter(f->session, &scope);
	e = ex_eval(ctx, x, out);
	gw_layout_leave(f->session);
	gw_pl_invalidate(f);
	if (!e)
		e = gw_pl_import(f, ctx->arena, before, out);
	cl_catalog_unref(before);
	return e;
}

static inline struct err *
directly(struct pl_frame *f, struct arena *a, const struct pl_cached *c,
    const struct expr *x, struct val *out)
{
	struct ex_ctx ctx = {.arena = a,
	    .env = gw_pl_settings(f),
	    .row = f->values,
	    .n_row = f->program->n_vars};

	return c->simple.has_effects ? with_effects(f, &ctx, x, out)
				     : ex_eval(&ctx, x, out);
}

static inline struct err *
prepare(struct pl_frame *f, struct arena *a, const struct pl_sql *sql)
{
	const struct pl_instance *in = f->in;
	const struct pl_cached *c = &in->cached[sql->index];

	if (c->epoch == in->epoch && c->types_version == in->types_version)
		return NULL;
	return revalidate(f, a, sql);
}

struct err *
gw_pl_eval(struct pl_frame *f, struct arena *a, const struct pl_sql *sql,
    uint32_t type, struct val *out)
{
	const struct pl_cached *c = &f->in->cached[sql->index];

	*out = val_null(EX_TEXT);
	TRY(prepare(f, a, sql));
	TRY(c->direct ? directly(f, a, c, c->simple.expr, out)
		      : by_query(f, a, sql, out));
	return type && out->type != type ? gw_pl_convert(f, a, type, out)
					 : NULL;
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

/* Whether the expression is array_append(var, ...), or the same with ||. */
static bool
appends_to(const struct pl_cached *c, const struct pl_var *var)
{
	const struct expr *e = c->cast;

	return e->node == EX_CALL && !e->u.func->stored &&
	       e->u.func->id == EX_FN_ARRAY_APPEND &&
	       e->args[0]->node == EX_COLUMN &&
	       e->args[0]->u.col == var->index && !c->simple.has_effects;
}

static struct err *
append(struct pl_frame *f, struct arena *a, const struct pl_cached *c,
    const struct pl_var *var)
{
	struct ex_array array = ex_array_open(f->values[var->index]);
	int64_t next = (int64_t)array.dims.lower[0] + array.n;
	struct expr *args[2] = {c->cast->args[0]}, call = *c->cast;
	struct val v;

	TRY(directly(f, a, c, call.args[1], &v));
	if (gw_pl_put_element(f, a, var, &next, 1, v))
		return NULL;
	args[1] = ex_const(a, v);
	call.args = args;
	TRY(directly(f, a, c, &call, &v));
	return gw_pl_store(f, a, var, v);
}

struct err *
gw_pl_eval_into(struct pl_frame *f, struct arena *a, const struct pl_sql *sql,
    const struct pl_var *var)
{
	struct pl_cached *c = &f->in->cached[sql->index];
	struct sql_declared to = f->slots[var->index].type;
	uint32_t origin;
	struct val v;

	TRY(prepare(f, a, sql));
	if (c->direct && memcmp(&c->cast_to, &to, sizeof to) != 0) {
		c->cast = sql_pl_cast(
		    c->plan->arena, gw_pl_settings(f), c->simple.expr, to);
		c->cast_to = to;
	}
	if (c->direct && c->cast && appends_to(c, var) &&
	    gw_pl_owns_array(f, var))
		return append(f, a, c, var);
	if (c->direct && c->cast) {
		TRY(directly(f, a, c, c->cast, &v));
		return gw_pl_store(f, a, var, v);
	}
	TRY(gw_pl_eval(f, a, sql, 0, &v));
	if (v.type != EX_RECORD || to.type != EX_RECORD || !c->direct ||
	    c->simple.expr->node != EX_COLUMN)
		return gw_pl_set(f, a, var, v);
	/* The copy of a `record` variable has the same row type. */
	origin = f->slots[c->simple.expr->u.col].origin;
	TRY(gw_pl_set(f, a, var, v));
	f->slots[var->index].origin = origin;
	return NULL;
}
