#include "sql/exec/constraint/exec_check.h"

#include "base/guard.h"
#include "base/not_zeroed.h"
#include "expr/domain.h"
#include "expr/index.h"
#include "expr/record/layout.h"
#include "expr/scalar/lsn.h"
#include "expr/scalar/reg.h"
#include "sql/bind/check.h"
#include "sql/bind/compatibility.h"
#include "sql/constraint/position.h"
#include "sql/define/column_expr.h"
#include "sql/exec/exec_int.h"
#include "sql/exec/modify/adopt.h"
#include "sql/routine/computed_column.h"

/* ---- rows that are written ---- */

struct generation {
	struct expr *value;   /* NULL: not bound yet */
	const bool *assigned; /* of the UPDATE that `due` applies to */
	bool due;
};

/* The bound checks of one table, for the run of a statement. */
struct sql_table_checks {
	const struct cl_table *table;
	struct expr **conditions; /* NULL: not bound yet */
	struct arena *scratch;    /* reset for each row */
	struct sql_table_checks *next;
	struct generation *generated; /* by column; or NULL */
	bool plain_columns;
};

static bool
has_plain_columns(const struct cl_table *t)
{
	for (uint32_t i = 0; i < t->n_columns; i++) {
		const struct cl_column *c = &t->columns[i];

		if (c->generated || c->domain || c->type == EX_PG_LSN ||
		    sql_column_is_computed(t, c) ||
		    ex_may_hold_records(c->type))
			return false;
	}
	return !t->open;
}

static struct sql_table_checks *
state_of(struct sql_exec *x, const struct cl_table *t)
{
	struct sql_table_checks *c = x->checks;

	while (c && c->table != t)
		c = c->next;
	if (!c) {
		c = NEW(x->arena, struct sql_table_checks);
		*c = (struct sql_table_checks){t, .next = x->checks};
		c->plain_columns = has_plain_columns(t);
		x->checks = c;
	}
	return c;
}

/* A statement may write to so many partitions that finding the answer would
 * cost more than it saves. */
bool
sql_has_plain_columns(struct sql_exec *x, const struct cl_table *t)
{
	return !t->partitioning.parent && state_of(x, t)->plain_columns;
}

static struct err *
checks_of(
    struct sql_exec *x, const struct cl_table *t, struct sql_table_checks **out)
{
	struct sql_table_checks *c = *out = state_of(x, t);

	if (!c->conditions) {
		struct expr **all =
		    NEW_N(x->arena, struct expr *, t->n_checks + 1);

		for (uint32_t i = 0; i < t->n_checks; i++) {
			TRY(sql_check_bind(
			    x->arena, x->env, t, &t->checks[i], &all[i]));
			TRY(sql_check_whole_rows(x, t, all[i]));
		}
		c->conditions = all;
		c->scratch = arena_new(x->arena, "checks");
	}
	arena_reset(c->scratch);
	return NULL;
}

/* Room for an environment in which copies of LSNs subtract as plain numbers. */
struct storing {
	struct ex_names names;
	struct ex_env env;
};

/* A stored value, and whether it is valid, must not depend on the LSNs that the
 * session has read. The result points into *room. */
static struct ex_ctx
storing_ctx(struct ex_ctx ctx, struct storing *room)
{
	if (ctx.env && ctx.env->names) {
		room->env = *ctx.env;
		room->names = *ctx.env->names;
		room->names.copied_lsn_bytes = NULL;
		room->env.names = &room->names;
		ctx.env = &room->env;
	}
	return ctx;
}

static struct err *
generate(struct ex_ctx ctx, const struct expr *e, struct val *out)
{
	struct storing room NOT_ZEROED;

	ctx = storing_ctx(ctx, &room);
	return ex_eval(&ctx, e, out);
}

/* Any UPDATE repairs a value that a raise of the feature level has outdated. */
static bool
regenerates_all(struct sql_exec *x, const struct cl_table *t)
{
	return (t->outdated | t->unverified) & CL_RESULT_GENERATED ||
	       sql_written_for(x->arena, x->env, SQL_RELEASE_10);
}

struct err *
sql_generation_of(struct sql_exec *x, const struct cl_table *t,
    const bool *assigned, uint32_t column, struct expr **out)
{
	const struct cl_column *def = &t->columns[column];
	struct sql_table_checks *c = state_of(x, t);
	struct generation *g;

	if (!c->generated)
		c->generated = NEW_N(x->arena, struct generation, t->n_columns);
	g = &c->generated[column];
	if (!g->value) {
		TRY(sql_generated_bind(x->arena, x->env, t, def, out));
		g->value = *out;
	}
	if (assigned && g->assigned != assigned) {
		g->assigned = assigned;
		g->due = sql_is_regenerated(x->arena, x->env->catalog, t, def,
			     g->value, assigned) ||
			 regenerates_all(x, t);
	}
	*out = !assigned || g->due ? g->value : NULL;
	return NULL;
}

static struct err *
compute_column(struct sql_exec *x, const struct cl_table *t,
    const bool *assigned, struct arena *a, struct val *vals, uint32_t column)
{
	struct expr *value;
	struct val v;
	struct err *e;

	TRY(sql_generation_of(x, t, assigned, column, &value));
	if (!value)
		return NULL;
	e = generate(sql_ctx(x, a, vals, t->n_columns), value, &v);
	if (e)
		return err_copy(x->arena, e);
	vals[column] = v;
	return NULL;
}

struct err *
sql_compute_generated(struct sql_exec *x, const struct cl_table *t,
    const bool *assigned, struct arena *a, struct val *vals)
{
	/* Generated columns, checks and indexes see the values as stored. */
	for (uint32_t i = 0; i < t->n_columns; i++)
		if (t->columns[i].type == EX_PG_LSN)
			vals[i] = ex_plain_lsn(vals[i]);
	for (uint32_t i = 0; i < t->n_columns; i++) {
		/* It gets its value when the row is written. */
		if (sql_column_is_computed(t, &t->columns[i]))
			vals[i] = val_null(t->columns[i].type);
		if (t->columns[i].generated)
			TRY(compute_column(x, t, assigned, a, vals, i));
	}
	return NULL;
}

/* Returns the expression that the change gives to a column, or NULL. */
static const struct expr *
assigned_to(const struct sql_change *ch, bool updates, uint32_t column)
{
	if (!updates && ch->targets) {
		for (uint32_t i = ch->n_targets; ch->values && i-- > 0;)
			if (ch->targets[i] == column)
				return ch->values[i];
		return NULL;
	}
	for (uint32_t i = 0; i < ch->n_set; i++)
		if (ch->set[i].index == column && !ch->set[i].implied)
			return ch->set[i].expr;
	return NULL;
}

static bool
enters_domain(const struct sql_exec *x, const struct sql_change *ch,
    const struct val *old, const struct val *vals, uint32_t i)
{
	const struct cl_column *c = &ch->table->columns[i];
	const struct expr *e;

	/* Only the partition computes a generated column. */
	if (!c->domain || (c->generated ? ch->table->partitioning.strategy != 0
					: ch->in_domains))
		return false;
	e = assigned_to(ch, old != NULL, i);
	if (e && (e->node != EX_COLUMN || e->domain != c->domain))
		return true;
	if (old && ex_index_same_value(&old[i], &vals[i]))
		return false;
	/* A trigger may have replaced the copy, and an operator may have added
	 * elements to an array. */
	return !e || x->firing || c->domain & EX_USER_ARRAY;
}

struct err *
sql_check_domains(struct sql_exec *x, const struct sql_change *ch,
    const struct val *old, const struct val *vals)
{
	const struct cl_table *t = ch->table;

	for (uint32_t i = 0; i < t->n_columns; i++) {
		struct sql_table_checks *c;
		struct err *e;

		if (!enters_domain(x, ch, old, vals, i))
			continue;
		TRY(checks_of(x, t, &c));
		e = ex_domain_check(c->scratch, t->columns[i].domain, vals[i]);
		if (e)
			return err_copy(x->arena, e);
	}
	return NULL;
}

struct err *
sql_check_conditions(struct sql_exec *x, const struct cl_table *t,
    const struct val *vals, const struct cl_check **violated)
{
	struct sql_table_checks *c;
	struct storing room NOT_ZEROED;
	struct ex_ctx ctx NOT_ZEROED;

	*violated = NULL;
	if (!t->n_checks)
		return NULL;
	TRY(checks_of(x, t, &c));
	ctx = storing_ctx(sql_ctx(x, c->scratch, vals, t->n_columns), &room);
	for (uint32_t i = 0; !*violated && i < t->n_checks; i++) {
		bool fails;
		struct err *e = sql_check_test(&ctx, c->conditions[i], &fails);

		if (e)
			return err_copy(x->arena, e);
		if (fails)
			*violated = &t->checks[i];
	}
	return NULL;
}

/* ---- policies and check options ---- */

/* *failed is the first test that is not true for the row, or NULL. */
static struct err *
first_failure(struct sql_exec *x, const struct cl_table *t,
    const struct sql_policy_tests *tests, struct arena *a, struct val *row,
    const struct sql_policy_test **failed)
{
	struct ex_ctx ctx;

	*failed = NULL;
	if (!tests->n)
		return NULL;
	TRY(sql_row_shown(a, t, row, &row));
	ctx = sql_ctx(x, a, row, t->n_columns);
	for (uint32_t i = 0; !*failed && i < tests->n; i++) {
		bool passes;

		TRY(ex_test(&ctx, tests->items[i].condition, &passes));
		if (!passes)
			*failed = &tests->items[i];
	}
	return NULL;
}

struct err *
sql_check_policies(struct sql_exec *x, const struct sql_change *ch,
    enum sql_checked_row which, struct arena *a, struct val *row)
{
	const struct sql_policy_test *failed;

	if (!ch->row_checks)
		return NULL;
	TRY(first_failure(
	    x, ch->table, &ch->row_checks->policies[which], a, row, &failed));
	if (!failed)
		return NULL;
	return ERR(x->arena, ERRCODE_INSUFFICIENT_PRIVILEGE,
	    "%s row violates row-level security policy%s%s for table \"%.*s\"",
	    which == SQL_CHECK_MERGED ? "target" : "new",
	    failed->name ? arena_printf(a, " \"%s\"", failed->name) : "",
	    which >= SQL_CHECK_CONFLICTING ? " (USING expression)" : "",
	    STR_FMT(ch->table->name));
}

struct err *
sql_check_conflicting(struct sql_exec *x, const struct sql_change *ch,
    struct arena *a, struct val *row)
{
	const struct sql_policy_test *failed;

	if (!ch->row_checks)
		return NULL;
	TRY(sql_check_policies(x, ch, SQL_CHECK_CONFLICTING, a, row));
	TRY(first_failure(
	    x, ch->table, &ch->row_checks->conflicting, a, row, &failed));
	if (!failed)
		return NULL;
	return ERR(x->arena, ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE,
	    "conflicting row is not visible through view \"%s\"", failed->name);
}

struct err *
sql_check_options(struct sql_exec *x, const struct sql_change *ch,
    struct arena *a, struct val *row)
{
	const struct sql_policy_test *failed;
	struct err *e;

	if (!ch->row_checks)
		return NULL;
	TRY(first_failure(
	    x, ch->table, &ch->row_checks->views, a, row, &failed));
	if (!failed)
		return NULL;
	e = sql_with_row(x, ch->table, row,
	    ERR(x->arena, ERRCODE_WITH_CHECK_OPTION_VIOLATION,
		"new row violates check option for view \"%s\"", failed->name));
	e->schema = e->table = NULL;
	return e;
}

/* ---- rows that are there ---- */

struct validating {
	const struct sql_validation *what;
	struct sql_source *src;
	struct sql_scan_req request;
	struct sql_scan *scan;
	struct ex_ctx ctx;
	struct val *row;
};

static struct err *
validate_row(struct validating *v, const struct val *vals, bool *violated)
{
	const struct cl_table *t = v->what->table;

	if (!v->what->condition && !v->what->visit) {
		*violated = vals[0].null;
		return NULL;
	}
	for (uint32_t i = 0; i < v->request.n_columns; i++) {
		const struct cl_column *c =
		    cl_table_column_id(t, v->request.columns[i]);

		v->row[v->what->column ? 0 : c - t->columns] = vals[i];
	}
	if (v->what->visit)
		return v->what->visit(v->what->arg, &v->ctx);
	return sql_check_test(&v->ctx, v->what->condition, violated);
}

static struct err *
validate_scan(struct validating *v, bool *violated)
{
	struct sql_position *at = v->what->position;
	bool more = true;

	while (more && !*violated) {
		struct sql_row row;

		arena_reset(v->ctx.arena);
		guard_count(1);
		TRY(v->src->ops->check(v->src, v->ctx.arena));
		TRY(v->src->ops->scan_next(v->scan, v->ctx.arena, &row, &more));
		if (more)
			TRY(validate_row(v, row.vals, violated));
		if (more && at && !*violated)
			TRY(at->passed(at, v->ctx.arena, row.key, 1));
	}
	return NULL;
}

struct err *
sql_validate_rows(struct arena *a, const struct sql_env *env,
    struct sql_source *src, const struct sql_validation *what, bool *violated)
{
	const struct cl_table *t = what->table;
	uint32_t *ids = NEW_N(a, uint32_t, t->n_columns);
	struct validating v = {.what = what,
	    .src = src,
	    .request = {.table = t,
		.columns = ids,
		.in_snapshot = what->in_snapshot,
		.ordered = what->position != NULL,
		.start = what->position ? what->position->start : STR_NONE},
	    .row = NEW_N(a, struct val, t->n_columns)};
	struct err *e;

	*violated = false;
	v.ctx = (struct ex_ctx){.arena = arena_new(a, "row"),
	    .env = env->ex,
	    .row = v.row,
	    .n_row = t->n_columns};
	for (const struct cl_column *c = t->columns;
	     c < t->columns + t->n_columns; c++)
		if (what->column
			? c == what->column
			: sql_column_visible(c) ||
			      (what->visit && sql_column_is_computed(t, c)))
			ids[v.request.n_columns++] = c->id;
	TRY(src->ops->scan_open(src, a, &v.request, &v.scan));
	e = validate_scan(&v, violated);
	if (e)
		e = err_copy(a, e);
	src->ops->scan_close(v.scan);
	return e;
}
