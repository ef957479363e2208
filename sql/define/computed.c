#include "sql/define/computed.h"

#include "expr/by_host.h"
#include "expr/index.h"
#include "expr/property.h"
#include "sql/bind/bind_int.h"
#include "sql/bind/new_refusal.h"
#include "sql/constraint/author.h"
#include "sql/define/column_expr.h"

#define VACANT (CL_COL_HIDDEN | CL_COL_DROPPED)

/* ---- definitions ---- */

/* One computed expression of an index. */
struct part {
	struct str sql;
	uint32_t input; /* the position of its column in cl_index.inputs */
	uint32_t type;
	struct expr *plain, *bound; /* the second runs as the index's author */
};

/* The predicate comes first. */
struct parts {
	struct part items[CL_INDEX_COLUMNS_MAX + 1];
	uint32_t n;
};

bool
sql_index_is_computed(const struct cl_index *x)
{
	for (uint32_t i = 0; i < x->n_columns; i++)
		if (x->columns[i].computed)
			return true;
	return x->where_computed;
}

bool
sql_table_has_computed(const struct cl_table *t)
{
	for (uint32_t i = 0; i < t->n_columns; i++)
		if (sql_column_is_computed(t, &t->columns[i]))
			return true;
	return false;
}

static bool
reads_zone_rules(struct arena *a, struct str tree)
{
	struct expr *e;

	return tree.len && !ex_decode(a, tree, &e) && ex_reads_zone_rules(e);
}

bool
sql_index_should_be_computed(
    struct arena *a, const struct sql_env *env, const struct cl_index *x)
{
	bool reads = reads_zone_rules(a, x->where);

	for (uint32_t i = 0; i < x->n_columns && !reads; i++)
		reads = reads_zone_rules(a, x->columns[i].expr);
	return reads && !sql_session_is_for_11(a, env);
}

static struct err *
add_part(struct arena *a, const struct cl_index *x, struct str tree,
    struct str sql, struct parts *out)
{
	struct expr *e;

	TRY(ex_decode(a, tree, &e));
	if (e->node != EX_COLUMN || e->u.col >= x->n_inputs)
		return ERR(a, ERRCODE_DATA_CORRUPTED,
		    "definition of index \"%.*s\" is malformed",
		    STR_FMT(x->name));
	out->items[out->n++] =
	    (struct part){sql, e->u.col, e->type, NULL, NULL};
	return NULL;
}

static struct err *
parts_of(struct arena *a, const struct cl_index *x, struct parts *out)
{
	out->n = 0;
	if (x->where_computed)
		TRY(add_part(a, x, x->where, x->where_sql, out));
	for (uint32_t i = 0; i < x->n_columns; i++)
		if (x->columns[i].computed)
			TRY(add_part(a, x, x->columns[i].expr,
			    x->columns[i].expr_sql, out));
	return NULL;
}

/* No row has a value for a vacant column, so its id can be used again. */
struct err *
sql_computed_attach(struct arena *a, struct cl_table *t, struct cl_index *x)
{
	struct cl_column *columns;
	struct parts parts;
	uint32_t *inputs, at = 0;

	TRY(parts_of(a, x, &parts));
	if (!parts.n)
		return NULL;
	columns = NEW_N(a, struct cl_column, t->n_columns + parts.n);
	t->columns =
	    memcpy(columns, t->columns, t->n_columns * sizeof *columns);
	x->inputs = inputs = arena_dup(a, x->inputs, x->n_inputs * sizeof at);
	for (const struct part *p = parts.items; p < parts.items + parts.n;
	     p++) {
		while (at < t->n_columns && columns[at].flags != VACANT)
			at++;
		if (at == t->n_columns)
			columns[t->n_columns++].id = t->next_column++;
		inputs[p->input] = columns[at].id;
		columns[at] = (struct cl_column){.id = columns[at].id,
		    .name = str_c(arena_printf(a, "__index%u", columns[at].id)),
		    .type = p->type,
		    .typmod = -1,
		    .flags = CL_COL_HIDDEN};
	}
	if (t->n_columns <= CL_COLUMNS_MAX)
		return NULL;
	return err_detail(
	    ERR(a, ERRCODE_TOO_MANY_COLUMNS,
		"tables can have at most %d columns", CL_COLUMNS_MAX),
	    "Each index expression that the gateway computes counts as "
	    "one.");
}

void
sql_computed_detach(
    struct arena *a, struct cl_table *t, const struct cl_index *x)
{
	struct cl_column *columns =
	    arena_dup(a, t->columns, t->n_columns * sizeof *columns);

	t->columns = columns;
	for (uint32_t i = 0; i < x->n_inputs; i++) {
		const struct cl_column *c = cl_table_column_id(t, x->inputs[i]);

		if (c && sql_column_is_computed(t, c))
			columns[c - columns] = (struct cl_column){.id = c->id,
			    .type = EX_BYTEA,
			    .typmod = -1,
			    .flags = VACANT};
	}
}

struct err *
sql_computed_refuse(struct arena *a, const struct cl_index *keys)
{
	if (!sql_index_is_computed(keys))
		return NULL;
	return err_hint(ERR(a, ERRCODE_FEATURE_NOT_SUPPORTED,
			    "this stored function is not supported in a "
			    "statistics expression"),
	    "Create an index on the expression instead.");
}

/* ---- binding ---- */

static struct err *
bind_part(struct arena *a, const struct sql_env *env, const struct cl_table *t,
    const struct cl_index *x, struct part *p)
{
	const struct cl_stored_sql sql = {.text = p->sql,
	    .references = x->references,
	    .n_references = x->n_references};
	const struct cl_column column = {
	    .name = x->name, .type = p->type, .typmod = -1, .generated = &sql};
	uint32_t author = sql_index_author(env, x);
	struct ex_role_switch *entered = sql_author_enter(a, env->ex, author);
	struct err *e = sql_generated_bind(
	    a, sql_author_env(a, env, author), t, &column, &p->plain);

	sql_author_leave(env->ex, entered);
	if (!e)
		p->bound = sql_authored(a, p->plain, t->n_columns, author);
	return e;
}

struct err *
sql_computed_bind(struct arena *a, const struct sql_env *env,
    const struct cl_table *t, uint32_t column, struct expr **out)
{
	const struct cl_column *c = cl_table_column_id(t, column);
	const struct cl_index *x;
	struct parts parts;

	*out = NULL;
	if (!c || !sql_column_is_computed(t, c))
		return NULL;
	for (size_t at = 0; (x = cl_index_each(env->catalog, t->id, &at));) {
		TRY(parts_of(a, x, &parts));
		for (uint32_t i = 0; i < parts.n; i++) {
			if (x->inputs[parts.items[i].input] != column)
				continue;
			TRY(bind_part(a, env, t, x, &parts.items[i]));
			*out = parts.items[i].bound;
		}
	}
	return NULL;
}

/* ---- calls with constant arguments ---- */

/* Whether a constant can keep a part of e from ever being evaluated. */
static bool
may_guard_ev(const struct expr *e, void *arg)
{
	for (uint32_t i = 0; i < e->n_args; i++)
		if ((e->node == EX_AND || e->node == EX_OR) &&
		    !ex_any_node(e->args[i], sql_is_variable, arg))
			return true;
	return e->node == EX_CASE || e->node == EX_COALESCE;
}

struct trial {
	struct ex_ctx ctx;
	uint32_t author;
	struct err *failure;
};

static bool
call_fails_ev(const struct expr *e, void *arg)
{
	struct trial *x = arg;
	struct arena *a = x->ctx.arena;
	struct val ignored;

	if (e->node == EX_CALL && e->u.func->stored &&
	    !ex_any_node(e, sql_is_variable, NULL))
		x->failure = ex_eval(&x->ctx,
		    sql_authored(a, arena_dup(a, e, sizeof *e), 0, x->author),
		    &ignored);
	return x->failure != NULL;
}

struct err *
sql_computed_try_constants(struct arena *a, const struct sql_env *env,
    const struct cl_table *t, const struct cl_index *x)
{
	struct trial trial = {
	    {.arena = a, .env = env->ex}, sql_index_author(env, x), NULL};
	struct parts parts;

	TRY(parts_of(a, x, &parts));
	for (uint32_t i = 0; i < parts.n && !trial.failure; i++) {
		struct part *p = &parts.items[i];

		TRY(bind_part(a, env, t, x, p));
		if (!ex_any_node(p->plain, may_guard_ev, NULL))
			(void)ex_any_node(p->plain, call_fails_ev, &trial);
	}
	return trial.failure;
}

/* ---- evaluation ---- */

struct sql_computed {
	const struct cl_table *table;
	struct ex_index *index;
	struct parts parts;
	struct sql_computed *next;
};

struct err *
sql_computed_open_index(struct arena *a, const struct sql_env *env,
    const struct cl_table *t, const struct cl_index *x,
    struct sql_computed **out)
{
	struct sql_computed *c = NEW(a, struct sql_computed);

	c->table = t;
	TRY(ex_index_open(a, t, x, &c->index));
	TRY(parts_of(a, x, &c->parts));
	for (uint32_t i = 0; i < c->parts.n; i++)
		TRY(bind_part(a, env, t, x, &c->parts.items[i]));
	*out = c;
	return NULL;
}

struct err *
sql_computed_open(struct arena *a, const struct sql_env *env,
    const struct cl_table *t, struct sql_computed **out)
{
	const struct cl_index *x;

	*out = NULL;
	for (size_t at = 0; (x = cl_index_each(env->catalog, t->id, &at));) {
		if (!sql_index_is_computed(x))
			continue;
		TRY(sql_computed_open_index(a, env, t, x, out));
		out = &(*out)->next;
	}
	return NULL;
}

static struct val *
value_of(const struct sql_computed *c, struct val *row, uint32_t id)
{
	return &row[cl_table_column_id(c->table, id) - c->table->columns];
}

static struct err *
is_indexed(
    const struct sql_computed *c, struct arena *a, struct val *row, bool *in)
{
	uint32_t n;
	const uint32_t *ids = ex_index_inputs(c->index, &n);
	struct val *inputs = NEW_N(a, struct val, n + 1);
	struct val columns[CL_INDEX_COLUMNS_MAX];

	for (uint32_t i = 0; i < n; i++)
		inputs[i] = *value_of(c, row, ids[i]);
	return ex_index_values(a, c->index, inputs, columns, in);
}

/* The expressions may fail for a row that the predicate leaves out. */
static struct err *
fill_index(
    const struct sql_computed *c, const struct ex_ctx *ctx, struct val *row)
{
	const struct cl_index *x = ex_index_definition(c->index);
	const struct part *parts = c->parts.items;
	bool in = true;

	for (uint32_t i = 0; i < c->parts.n; i++)
		*value_of(c, row, x->inputs[parts[i].input]) =
		    val_null(parts[i].type);
	for (uint32_t i = 0; i < c->parts.n; i++) {
		if (x->where.len && i == x->where_computed)
			TRY(is_indexed(c, ctx->arena, row, &in));
		if (in)
			TRY(ex_eval(ctx, parts[i].bound,
			    value_of(c, row, x->inputs[parts[i].input])));
	}
	return NULL;
}

struct err *
sql_computed_fill(const struct sql_computed *c, struct ex_ctx ctx,
    struct val *row, struct str pk)
{
	for (; c; c = c->next) {
		struct buf key;
		bool in;

		ctx.row = row;
		ctx.n_row = c->table->n_columns;
		TRY(fill_index(c, &ctx, row));
		buf_init(&key, ctx.arena);
		TRY(ex_index_key(ctx.arena, c->index, row, pk, &key, &in));
	}
	return NULL;
}
