/* Completes a statement that writes: WITH queries that nothing has read,
 * foreign keys, AFTER triggers, and the end of its writes. */
#include "expr/guarded.h"
#include "expr/numeric/currency.h"
#include "sql/constraint/published.h"
#include "sql/exec/modify/modify.h"
#include "sql/exec/nested.h"
#include "sql/exec/spill/store.h"
#include "sql/explain/explain_plan.h"
#include "sql/partition/tree.h"
#include "sql/rewrite/target.h"
#include "sql/trigger/instead.h"

static struct err *
build_change(
    struct sql_exec *x, const struct sql_change *ch, struct sql_node **out)
{
	if (sql_change_is_instead(ch))
		return sql_instead_node(x, ch, out);
	if (ch->kind == SQL_STMT_UPDATE || ch->kind == SQL_STMT_DELETE ||
	    ch->n_set)
		TRY(sql_check_published(x->arena, x->env->catalog, ch->table,
		    ch->kind == SQL_STMT_DELETE));
	return ch->kind == SQL_STMT_INSERT ? sql_insert_node(x, ch, out)
					   : sql_modify_node(x, ch, out);
}

struct err *
sql_change_node(
    struct sql_exec *x, const struct sql_change *ch, struct sql_node **out)
{
	/* Foreign keys and locks are kept by the outermost run. */
	ASSERT(!x->parent);
	TRY(build_change(x, ch, out));
	if (x->plan->explain)
		sql_explain_change(*out, ch);
	return NULL;
}

bool
sql_also_reads(const struct sql_exec *x, const struct cl_table *t)
{
	struct map *tables = x->plan->nested.tables;

	if (tables && (t->partitioning.strategy || t->n_parents))
		return true;
	for (; tables && t; t = sql_part_parent(x->env->catalog, t))
		if (map_get(tables, MAP_KEY(&t->id)))
			return true;
	return false;
}

/* The client's encoding may lack a character, and lc_monetary a format. */
static bool
output_may_fail(const struct sql_env *env)
{
	return env->client_charset ||
	       (env->ex->currency && !env->ex->currency->symbol);
}

/* Anything but a column may fail, or read the table, and so must come before
 * the commit. So must output that may fail. */
static bool
returns_safely(const struct sql_exec *x, const struct sql_change *ch)
{
	for (uint32_t i = 0; i < ch->n_returning; i++) {
		const struct expr *e = ch->returning[i].expr;

		if (output_may_fail(x->env) ||
		    (e->node != EX_COLUMN && e->node != EX_CONST))
			return false;
	}
	return true;
}

bool
sql_change_ends_writes(const struct sql_exec *x)
{
	const struct sql_change *ch = x->plan->change;

	return ch && !x->plan->writing_ctes && !ch->joining &&
	       !sql_change_is_instead(ch) && !x->plan->triggers_run_sql &&
	       returns_safely(x, ch);
}

static bool
pauses(const struct sql_exec *x, const struct sql_returning *r)
{
	return x->plan->writing_ctes && x->src->stepwise && r->rows &&
	       sql_reader_position(r->reader) < sql_store_count(r->rows);
}

struct err *
sql_change_next(struct sql_node *n, struct sql_steps *s,
    struct sql_returning *r, struct val **row)
{
	*row = NULL;
	if (!s->begun) {
		s->begun = true;
		TRY(s->begin(n));
	}
	while (!s->ended && !pauses(n->x, r))
		TRY(s->step(n));
	return sql_next_returned(r, row);
}

struct statement {
	struct sql_node node;
	uint32_t width;
	struct sql_reader *result; /* NULL before the first pull */
};

static bool
is_binary(const struct sql_env *env, uint32_t column)
{
	uint32_t i = env->n_formats == 1 ? 0 : column;

	return i < env->n_formats && env->formats[i];
}

/* Binary output converts the same strings as text does, but has no currency. */
static struct err *
check_output(struct statement *s, const struct val *row)
{
	const struct sql_env *env = s->node.x->env;
	struct arena *a = s->node.scratch;

	for (uint32_t i = 0; output_may_fail(env) && i < s->width; i++) {
		struct ex_env ex = *env->ex;
		struct str sent;
		struct buf b;

		if (row[i].null)
			continue;
		if (is_binary(env, i))
			ex.currency = NULL;
		arena_reset(a);
		buf_init(&b, a);
		TRY(ex_output(&b, a, &ex, row[i], false));
		if (env->client_charset)
			TRY(ex_charset_encode(
			    a, env->client_charset, buf_view(&b), &sent));
	}
	return NULL;
}

static struct err *
run_root(struct statement *s, struct sql_store *rows)
{
	for (;;) {
		struct val *row;

		TRY(sql_pull(s->node.left, &row));
		if (!row)
			return NULL;
		TRY(check_output(s, row));
		TRY(sql_store_add(rows, row));
	}
}

/* As in PostgreSQL, the last WITH query runs first; it may pull earlier ones.
 */
static struct err *
run_unread(struct sql_exec *x)
{
	const struct sql_nested *nested = &x->plan->nested;

	for (uint32_t i = nested->n_ctes; i-- > 0;)
		if (nested->ctes[i]->change)
			TRY(sql_finish_cte(x, nested->ctes[i]));
	return NULL;
}

static struct err *
statement_next(struct sql_node *n, struct val **row)
{
	struct statement *s = (struct statement *)(void *)n;
	struct sql_exec *x = n->x;

	if (!s->result) {
		struct sql_store *rows =
		    sql_store_new(sql_temp_of(x), x->work, s->width);

		TRY(run_root(s, rows));
		TRY(run_unread(x));
		TRY(sql_end_writes(x));
		s->result = sql_reader_new(rows);
	}
	return sql_reader_next(s->result, row);
}

struct sql_node *
sql_statement_node(struct sql_exec *x, struct sql_node *root)
{
	const struct sql_plan *p = x->plan;
	struct statement *s;

	if ((!p->change && !p->writing_ctes) || sql_change_ends_writes(x))
		return root;
	s = sql_node_new(x, sizeof *s, NULL, statement_next);
	s->node.left = root;
	s->node.changed = root->changed;
	s->width = p->change ? p->change->n_returning : p->query->n_visible;
	return &s->node;
}
