#include "sql/bind/generation.h"

#include "sql/bind/bind_int.h"
#include "sql/bind/domain_input.h"
#include "sql/bind/stored.h"
#include "sql/constraint/author.h"

struct err *
sql_bind_over_row(struct sql_bind *b, const struct cl_table *t,
    const struct sql_expr *e, const char *clause, struct expr **out)
{
	struct sql_scope scope = {0};
	struct sql_ectx c = {.b = b, .scope = &scope, .clause = clause};

	TRY(sql_query_of_table(b, t, NULL, &scope.query));
	return sql_bind_expr(&c, e, out);
}

struct err *
sql_cast_to_column(
    struct sql_bind *b, const struct cl_column *column, struct expr **e)
{
	sql_domain_input(b, *e, column->domain);
	return sql_coerce(
	    b, *e, column->type, column->typmod, EX_ASSIGNMENT, e);
}

struct err *
sql_bind_generation_text(struct sql_bind *b, const struct cl_table *t,
    const struct cl_stored_sql *s, struct expr **out)
{
	const struct sql_expr *tree;

	TRY(sql_stored_expr(b->arena, s->text, &tree));
	b->env = sql_relation_env(b->arena, b->env, t->schema, s);
	return sql_bind_over_row(b, t, tree, SQL_GENERATION_CLAUSE, out);
}

struct err *
sql_generation_bind(struct arena *a, const struct sql_env *env,
    const struct cl_table *t, const struct cl_column *column, struct expr **out)
{
	uint32_t author = sql_generated_author(env, t, column);
	struct sql_bind b = {.arena = a, .env = sql_author_env(a, env, author)};
	struct ex_role_switch *entered = sql_author_enter(a, env->ex, author);
	struct err *e = sql_bind_generation_text(&b, t, column->generated, out);

	if (!e)
		e = sql_cast_to_column(&b, column, out);
	sql_author_leave(env->ex, entered);
	if (e)
		e->position = 0;
	else
		*out = sql_authored(a, *out, t->n_columns, author);
	return e;
}
