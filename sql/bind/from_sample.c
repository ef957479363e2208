#include "sql/bind/from_sample.h"

#include "cluster/hierarchy.h"
#include "cluster/oid.h"
#include "expr/sample/table_sample.h"
#include "expr/scalar/integer.h"
#include "expr/scalar/tid.h"
#include "sql/bind/compatibility.h"
#include "sql/bind/extension.h"
#include "sql/bind/stored.h"
#include "sql/bind/system_column.h"
#include "sql/bind/value.h"

static bool
has_method(const struct sql_table_sample *sample, const char *name)
{
	return strcmp(sample->method.name, name) == 0;
}

const struct ex_extension *
sql_sample_extension(const struct sql_table_sample *sample)
{
	if (has_method(sample, "system_rows"))
		return ex_extension_named(STR("tsm_system_rows"));
	return has_method(sample, "system_time")
		   ? ex_extension_named(STR("tsm_system_time"))
		   : NULL;
}

uint32_t
sql_sample_argument_type(const struct sql_table_sample *sample)
{
	return has_method(sample, "system_rows")   ? EX_INT8
	       : has_method(sample, "system_time") ? EX_FLOAT8
						   : EX_FLOAT4;
}

static bool
method_exists(const struct sql_env *env, const struct sql_table_sample *sample)
{
	const struct ex_extension *x = sql_sample_extension(sample);
	const struct sql_name *m = &sample->method;

	if (x)
		return sql_member_rank(env, x, m->schema);
	return (!m->schema || strcmp(m->schema, "pg_catalog") == 0) &&
	       (strcmp(m->name, "system") == 0 ||
		   strcmp(m->name, "bernoulli") == 0);
}

static struct err *
check_method(struct arena *a, const struct sql_env *env,
    const struct sql_table_sample *sample)
{
	const struct sql_name *m = &sample->method;

	if (!method_exists(env, sample))
		return err_at(
		    ERR(a, ERRCODE_UNDEFINED_OBJECT,
			"tablesample method %s does not exist", m->name),
		    m->position);
	if (sample->args.n != 1)
		return err_at(
		    ERR(a, ERRCODE_INVALID_TABLESAMPLE_ARGUMENT,
			"tablesample method %s requires 1 argument, not %u",
			m->name, sample->args.n),
		    m->position);
	if (!sql_sample_extension(sample))
		return NULL;
	if (sample->seed)
		return err_at(
		    ERR(a, ERRCODE_FEATURE_NOT_SUPPORTED,
			"tablesample method %s does not support REPEATABLE",
			m->name),
		    m->position);
	return sql_member_use(a, env, sql_sample_extension(sample), m->schema);
}

/* Binds (SELECT e), which is evaluated once rather than for each row. Without e
 * the value is random. */
static struct err *
bind_once(struct sql_ectx *c, struct sql_expr *e, struct expr **out)
{
	const struct sql_expr *tree;
	struct sql_expr *once;

	TRY(sql_stored_expr(
	    c->b->arena, STR("(SELECT pg_catalog.random())"), &tree));
	once = arena_dup(c->b->arena, tree, sizeof *tree);
	once->u.query.tokens = NULL; /* it equals no other subquery */
	if (e)
		once->u.query.select->targets.items[0].expr = e;
	return sql_bind_expr(c, once, out);
}

static struct err *
bind_argument(
    struct sql_ectx *c, struct sql_expr *e, uint32_t check, struct expr **out)
{
	uint32_t type = ex_func(check)->args[0];
	struct arena *a = c->b->arena;
	struct expr *given = NULL, *value;
	struct err *failed;

	if (e)
		TRY(sql_bind_expr(c, e, &given));
	if (!given || sql_expr_volatile(given))
		TRY(bind_once(c, e, &given));
	failed = sql_coerce(c->b, given, type, -1, EX_ASSIGNMENT, &value);
	if (err_is(failed, ERRCODE_CANNOT_COERCE))
		return err_at(ERR(a, ERRCODE_DATATYPE_MISMATCH,
				  "argument of %s must be type %s, not type %s",
				  check == EX_FN_SAMPLE_SEED ? "REPEATABLE"
							     : "TABLESAMPLE",
				  ex_type_format(a, type, -1),
				  ex_type_format(a, given->type, -1)),
		    sql_leftmost(given));
	TRY(failed);
	*out = sql_call_of(c->b, check, EX_FLOAT8, &value, 1, 0);
	return NULL;
}

/* Binds what decides whether a row is in the sample. There are no pages, so
 * SYSTEM chooses blocks of an integer key, or else single rows as BERNOULLI
 * does. */
static struct err *
bind_unit(struct sql_bind *b, struct sql_query *q, struct sql_rel *r,
    const char *method, struct expr **out)
{
	const struct cl_table *t = r->table;
	bool blocks = strcmp(method, "bernoulli") != 0 && t->n_pkey == 1 &&
		      !t->open && !cl_is_hierarchy(t) &&
		      !sql_written_for(b->arena, b->env, SQL_RELEASE_9);

	for (uint32_t i = 0; blocks && i < r->n_cols; i++)
		if (r->cols[i].id == t->pkey[0] &&
		    ex_is_integer(r->cols[i].type))
			return sql_coerce(b, sql_rel_expr(b, q, r, i, 0),
			    EX_INT8, -1, EX_ASSIGNMENT, out);
	return sql_system_expr(b, q, r, CL_COLUMN_CTID, 0, out);
}

/* The argument stands in place of the zero. */
#define CHOSEN_ROWS                                                            \
	"(tableoid, ctid) IN (SELECT tableoid, ctid FROM t ORDER BY "          \
	"pg_catalog.random() LIMIT skaidb.sample_size(0))"

/* SYSTEM_ROWS keeps the rows that a subquery of the same table has drawn. */
static struct err *
bind_rows(struct sql_bind *b, const struct sql_scope *s,
    const struct sql_from *f, struct sql_rel *r)
{
	const struct sql_table_sample *sample = f->u.table.sample;
	struct sql_scope own = {.outer = s->outer,
	    .query = s->query,
	    .first = s->query->items.n - 1};
	struct sql_ectx c = {
	    .b = b, .scope = &own, .clause = "functions in FROM"};
	const struct sql_expr *tree;
	struct sql_select *draw;
	struct expr *chosen;

	TRY(sql_stored_expr(b->arena, STR(CHOSEN_ROWS), &tree));
	draw = tree->u.query.select;
	draw->from[0]->u.table.name = f->u.table.name;
	draw->from[0]->u.table.only = f->u.table.only;
	draw->limit->args[0] = sample->args.items[0];
	TRY(sql_bind_expr(
	    &c, arena_dup(b->arena, tree, sizeof *tree), &chosen));
	r->security = sql_both(b->arena, chosen, r->security);
	return NULL;
}

/* SYSTEM_TIME is SYSTEM, with the percentage that such a time would read. */
static struct err *
percentage_of_time(
    struct arena *a, const struct cl_table *t, struct sql_expr **argument)
{
	const struct sql_expr *tree;

	TRY(sql_stored_expr(a,
	    str_c(arena_printf(a,
		"skaidb.sample_time(0, pg_catalog.pg_stat_get_live_tuples(%u))",
		cl_table_oid(t))),
	    &tree));
	tree->args[0] = *argument;
	*argument = arena_dup(a, tree, sizeof *tree);
	return NULL;
}

struct err *
sql_bind_sample(struct sql_bind *b, const struct sql_scope *s,
    const struct sql_from *f, struct sql_rel *r)
{
	const struct sql_table_sample *sample = f->u.table.sample;
	struct sql_scope outer_only = {
	    .outer = s->outer, .query = s->query, .first = s->query->items.n};
	struct sql_ectx c = {
	    .b = b, .scope = &outer_only, .clause = "functions in FROM"};
	struct sql_need *need = r->need;
	struct sql_expr *size;
	struct expr *args[3];
	struct err *e;

	if (r->kind != SQL_REL_TABLE)
		return err_at(ERR(b->arena, ERRCODE_FEATURE_NOT_SUPPORTED,
				  "TABLESAMPLE clause can only be applied to "
				  "tables and materialized views"),
		    f->position);
	if (!sql_system_column_id(r, "ctid"))
		return sql_unsupported_at(
		    b->arena, f->position, "samples of time-series tables");
	TRY(check_method(b->arena, b->env, sample));
	if (has_method(sample, "system_rows"))
		return bind_rows(b, s, f, r);
	size = sample->args.items[0];
	if (has_method(sample, "system_time"))
		TRY(percentage_of_time(b->arena, r->table, &size));
	TRY(bind_argument(&c, size, EX_FN_SAMPLE_FRACTION, &args[1]));
	TRY(bind_argument(&c, sample->seed, EX_FN_SAMPLE_SEED, &args[2]));
	/* Reading the key for this purpose needs no privilege. */
	r->need = NULL;
	e = bind_unit(b, s->query, r, sample->method.name, &args[0]);
	r->need = need;
	TRY(e);
	r->security = sql_both(b->arena,
	    sql_call_of(b,
		args[0]->type == EX_TID ? EX_FN_IN_SAMPLE
					: EX_FN_IN_BLOCK_SAMPLE,
		EX_BOOL, args, 3, 0),
	    r->security);
	return NULL;
}
