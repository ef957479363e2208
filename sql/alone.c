/* Expressions that stand alone, and rows that come without a statement. */
#include "expr/val_set.h"
#include "sql/access/need.h"
#include "sql/bind/domain_input.h"
#include "sql/bind/modify/exact_cast.h"
#include "sql/bind/privilege.h"
#include "sql/exec/constraint/exec_check.h"
#include "sql/exec/modify/load.h"
#include "sql/exec/modify/modify.h"
#include "sql/exec/prediction.h"
#include "sql/routine/call.h"
#include "sql/routine/effects.h"
#include "sql/trigger/fire.h"

struct err *
sql_eval_argument(struct arena *a, const struct sql_env *env,
    const struct sql_expr *e, const struct sql_prepared *p, uint32_t i,
    struct val *out)
{
	struct sql_declared to = sql_param_type(p, i);
	struct sql_bind b = {.arena = a, .env = env};
	struct sql_ectx c = {.b = &b,
	    .clause = "DEFAULT expressions",
	    .no_columns = "cannot use column reference in DEFAULT expression",
	    .no_columns_state = ERRCODE_FEATURE_NOT_SUPPORTED};
	struct ex_ctx ctx = {.arena = a, .env = env->ex};
	struct expr *x;

	*out = val_null(to.type);
	TRY(sql_bind_expr(&c, e, &x));
	if (b.n_subs)
		return err_at(ERR(a, ERRCODE_FEATURE_NOT_SUPPORTED,
				  "cannot use subquery in DEFAULT expression"),
		    e->position);
	sql_domain_input(&b, x, to.domain);
	x = sql_require_exact_value(&b, sql_exact_param(p, i), x);
	TRY(sql_coerce(&b, x, to.type, to.typmod, EX_ASSIGNMENT, &x));
	return ex_eval(&ctx, x, out);
}

/* ---- COPY ---- */

static struct err *
copy_column(struct arena *a, const struct cl_table *t,
    const struct sql_column_name *name, const uint32_t *ids, uint32_t n,
    uint32_t *id)
{
	const struct cl_column *c = cl_table_column(t, str_c(name->name));

	if (!c)
		return err_at(
		    ERR(a, ERRCODE_UNDEFINED_COLUMN,
			"column \"%s\" of relation \"%.*s\" does not exist",
			name->name, STR_FMT(t->name)),
		    name->position);
	if (c->generated)
		return err_detail(
		    ERR(a, ERRCODE_INVALID_COLUMN_REFERENCE,
			"column \"%s\" is a generated column", name->name),
		    "Generated columns cannot be used in COPY.");
	for (uint32_t i = 0; i < n; i++)
		if (ids[i] == c->id)
			return err_at(
			    ERR(a, ERRCODE_DUPLICATE_COLUMN,
				"column \"%s\" specified more than once",
				name->name),
			    name->position);
	*id = c->id;
	return NULL;
}

struct err *
sql_copy_columns(struct arena *a, const struct cl_table *t,
    const struct sql_copy *copy, uint32_t **ids, uint32_t *n)
{
	*n = 0;
	*ids = NEW_N(a, uint32_t,
	    (copy->n_columns ? copy->n_columns : t->n_columns) + 1);
	for (uint32_t i = 0; i < copy->n_columns; i++) {
		TRY(copy_column(
		    a, t, &copy->columns[i], *ids, *n, &(*ids)[*n]));
		(*n)++;
	}
	for (uint32_t i = 0; copy->n_columns == 0 && i < t->n_columns; i++)
		if (sql_column_visible(&t->columns[i]) &&
		    !t->columns[i].generated)
			(*ids)[(*n)++] = t->columns[i].id;
	return NULL;
}

struct sql_inserter {
	uint64_t excluded; /* rows, by `where` */
	struct arena *arena;
	struct sql_exec *exec;
	struct sql_plan plan;
	struct sql_change change;
	struct sql_batch batch;
	uint32_t n;
	uint32_t *at;                 /* where each value goes */
	struct expr **given_defaults; /* by value; NULL: none */
	struct arena *scratch;
	struct val *row;
	struct expr *where; /* may be NULL */
	bool begun;
	bool instead; /* the table stands for a view with INSTEAD OF triggers */
};

static struct err *
inserter_defaults(struct sql_inserter *in, const struct sql_env *env)
{
	struct sql_bind b = {.arena = in->arena, .env = env};
	const struct cl_table *t = in->change.table;

	in->change.defaults = NEW_N(in->arena, struct expr *, t->n_columns + 1);
	for (uint32_t i = 0; i < t->n_columns; i++)
		if (sql_column_visible(&t->columns[i]))
			TRY(sql_bind_default(
			    &b, t, i, &in->change.defaults[i]));
	in->given_defaults = NEW_N(in->arena, struct expr *, in->n + 1);
	for (uint32_t i = 0; i < in->n; i++) {
		in->given_defaults[i] = in->change.defaults[in->at[i]];
		in->change.defaults[in->at[i]] = NULL;
	}
	return NULL;
}

struct err *
sql_insert_begin(struct arena *a, const struct sql_env *env,
    const struct cl_table *t, const uint32_t *ids, uint32_t n,
    struct sql_source *src, struct sql_inserter **out)
{
	struct sql_inserter *in = NEW(a, struct sql_inserter);
	struct sql_need *target = NEW(a, struct sql_need);

	*out = NULL;
	in->instead = cl_find(env->catalog, CL_VIEW, t->id) != NULL;
	if (src && src->ops->reach && !in->instead)
		TRY(src->ops->reach(src, a, &(struct sql_bounds){.table = t}));
	in->arena = a;
	in->n = n;
	in->at = NEW_N(a, uint32_t, n + 1);
	in->change.table = t;
	for (uint32_t i = 0; i < n; i++) {
		const struct cl_column *c = cl_table_column_id(t, ids[i]);

		ASSERT(c != NULL);
		in->at[i] = (uint32_t)(c - t->columns);
	}
	TRY(inserter_defaults(in, env));
	in->plan.kind = SQL_STMT_INSERT;
	in->plan.change = &in->change;
	in->plan.triggers_run_sql =
	    sql_triggers_run_sql(a, env, t, CL_TRIGGER_INSERT);
	*target = (struct sql_need){
	    .kind = CL_TABLE, .id = t->id, .privileges = CL_INSERT};
	in->plan.effects = sql_routine_effects(a, env, target);
	in->plan.settings_vary = true;
	TRY(sql_exec_new(a, env, &in->plan, NULL, src, &in->exec));
	sql_prediction_watch(in->exec, target);
	in->scratch = arena_new(in->exec->arena, "row");
	in->row = NEW_N(a, struct val, t->n_columns + 1);
	sql_batch_init(&in->batch, in->exec, &in->change);
	TRY(sql_batch_triggers(&in->batch));
	*out = in;
	return NULL;
}

void
sql_insert_in_domains(struct sql_inserter *in)
{
	in->change.in_domains = true;
}

struct err *
sql_insert_where(struct sql_inserter *in, const struct sql_expr *where)
{
	struct sql_bind b = {.arena = in->arena, .env = in->exec->env};
	struct sql_scope scope = {0};
	struct sql_ectx c = {
	    .b = &b, .scope = &scope, .clause = "COPY FROM WHERE conditions"};

	TRY(sql_query_of_table(&b, in->change.table, NULL, &scope.query));
	TRY(sql_bind_expr(&c, where, &in->where));
	if (b.n_subs)
		return err_at(
		    ERR(in->arena, ERRCODE_FEATURE_NOT_SUPPORTED,
			"cannot use subquery in COPY FROM WHERE condition"),
		    where->position);
	if (b.n_params)
		return ERR(in->arena, ERRCODE_UNDEFINED_PARAMETER,
		    "there is no parameter $%u", b.n_params);
	for (uint32_t i = 0; i < in->change.table->n_columns; i++)
		if (in->change.table->columns[i].generated &&
		    sql_expr_reads(in->where, i))
			return err_detail(
			    ERR(in->arena, ERRCODE_INVALID_COLUMN_REFERENCE,
				"generated columns are not supported in COPY "
				"FROM WHERE conditions"),
			    "Column \"%.*s\" is a generated column.",
			    STR_FMT(in->change.table->columns[i].name));
	TRY(sql_coerce_bool(&b, in->where, "WHERE", &in->where));
	sql_bind_need(&b, CL_TABLE, in->change.table->id, CL_INSERT);
	in->plan.effects |=
	    b.effects | sql_routine_effects(in->arena, b.env, b.needs);
	in->plan.calls_routines = sql_expr_calls_routines(in->where);
	if (in->plan.effects & SQL_TOUCHES_TARGET)
		in->exec->src->stepwise = true;
	in->where = sql_fold(in->exec, in->where);
	return NULL;
}

static struct err *
passes(struct sql_inserter *in, bool *out)
{
	const struct cl_table *t = in->change.table;
	struct ex_ctx ctx;
	struct val *row;

	*out = true;
	if (!in->where)
		return NULL;
	TRY(sql_row_shown(in->scratch, t, in->row, &row));
	ctx = sql_ctx(in->exec, in->scratch, row, t->n_columns);
	return ex_test(&ctx, in->where, out);
}

static struct err *
fire_instead(struct sql_inserter *in)
{
	bool keep;

	TRY(sql_batch_begin(&in->batch));
	TRY(sql_check_domains(in->exec, &in->change, NULL, in->row));
	TRY(sql_fire_before_row(in->batch.on_insert, in->scratch,
	    &(struct sql_edit){.next = in->row}, &keep));
	in->batch.done += keep;
	return NULL;
}

static struct err *
flush_rows(struct sql_inserter *in)
{
	if (!in->instead)
		return sql_batch_flush(&in->batch);
	TRY(sql_batch_begin(&in->batch));
	return sql_fire_after_statement(in->batch.on_insert);
}

struct err *
sql_insert_default(
    struct sql_inserter *in, struct arena *a, uint32_t i, struct val *out)
{
	struct ex_ctx ctx = sql_ctx(in->exec, a, NULL, 0);

	if (in->given_defaults[i])
		return ex_eval(&ctx, in->given_defaults[i], out);
	return err_detail(ERR(a, ERRCODE_BAD_COPY_FILE_FORMAT,
			      "unexpected default marker in COPY data"),
	    "Column \"%.*s\" has no default value.",
	    STR_FMT(in->change.table->columns[in->at[i]].name));
}

struct err *
sql_insert_row(struct sql_inserter *in, const struct val *vals)
{
	const struct cl_table *t = in->change.table;
	struct ex_ctx ctx = sql_ctx(in->exec, in->scratch, NULL, 0);
	bool wanted;

	/* WHERE needs every default before the row joins the batch. */
	if (!in->begun && !in->where && !in->instead)
		sql_batch_defaults(&in->batch, in->change.defaults);
	in->begun = true;
	arena_reset(in->scratch);
	for (uint32_t i = 0; i < t->n_columns; i++) {
		val_set_null(&in->row[i], t->columns[i].type);
		if (in->change.defaults[i])
			TRY(ex_eval(&ctx, in->change.defaults[i], &in->row[i]));
	}
	for (uint32_t i = 0; i < in->n; i++)
		in->row[in->at[i]] = vals[i];
	TRY(passes(in, &wanted));
	TRY(sql_tick(in->exec));
	in->excluded += !wanted;
	if (!wanted)
		return NULL;
	return in->instead ? fire_instead(in)
			   : sql_batch_add(&in->batch, in->row);
}

uint64_t
sql_insert_excluded(const struct sql_inserter *in)
{
	return in->excluded;
}

bool
sql_insert_is_plain(const struct sql_inserter *in)
{
	return !in->instead && !in->batch.on_insert &&
	       !(in->plan.effects & SQL_TOUCHES_TARGET);
}

static struct sql_inserter *
inserter_of(const struct sql_exec *x)
{
	return CONTAINER((uintptr_t)x->plan, struct sql_inserter, plan);
}

/* A direct load writes to a table that no routine sees. */
bool
sql_copy_can_go_stepwise(const struct sql_exec *x)
{
	return x->plan->change && !x->plan->change->query &&
	       !inserter_of(x)->batch.writing && !sql_load_is_direct(x);
}

struct err *
sql_copy_go_stepwise(const struct sql_exec *x)
{
	struct sql_inserter *in = inserter_of(x);

	in->plan.effects |= SQL_ANY_EFFECT;
	return sql_batch_go_stepwise(&in->batch);
}

struct err *
sql_insert_end(struct sql_inserter *in, uint64_t *rows)
{
	struct err *e = flush_rows(in);

	if (!e && (in->instead || !sql_change_ends_writes(in->exec)))
		e = sql_end_writes(in->exec);
	*rows = in->batch.done;
	if (e)
		e = err_copy(in->arena, e);
	sql_exec_close(in->exec);
	return e;
}

/* ---- TRUNCATE ---- */

struct err *
sql_delete_all(struct arena *a, const struct sql_env *env,
    const struct cl_table *t, struct sql_source *src)
{
	struct sql_bind b = {.arena = a, .env = env};
	struct sql_plan plan = {.kind = SQL_STMT_DELETE};
	struct sql_exec *x;
	struct sql_node *node;
	struct val *row;
	struct err *e;

	TRY(sql_bind_delete_all(&b, t, &plan.change));
	TRY(sql_exec_new(a, env, &plan, NULL, src, &x));
	x->no_ties = true;
	e = sql_modify_node(x, plan.change, &node);
	if (!e)
		e = sql_pull(node, &row);
	if (e)
		e = err_copy(a, e);
	sql_exec_close(x);
	return e;
}
