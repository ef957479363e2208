/* Binds UPDATE and DELETE. */
#include "cluster/oid.h"
#include "cluster/publication.h"
#include "sql/bind/change.h"
#include "sql/bind/modify/rule.h"
#include "sql/bind/privilege.h"
#include "sql/bind/stored.h"
#include "sql/bind/system_column.h"
#include "sql/bind/trace.h"
#include "sql/constraint/foreign.h"
#include "sql/constraint/unique.h"
#include "sql/partition/tree.h"
#include "sql/rewrite/row_check.h"
#include "sql/rewrite/target.h"
#include "sql/routine/trigger_fields.h"

struct err *
sql_bind_target(struct sql_bind *b, struct sql_change *ch,
    const struct sql_name *name, const char *alias)
{
	TRY(sql_open_target(b, name, ch));
	TRY(sql_target_rows(b, ch, alias));
	sql_trace_column(
	    b, name->position, ch->query, ch->query->items.list[0], NULL);
	return NULL;
}

struct err *
sql_expand_target(struct sql_bind *b, struct sql_change *ch, bool only)
{
	struct sql_rel *r = ch->query->rels[0];

	if (ch->views ? ch->views->only : only)
		return NULL;
	TRY(sql_part_expand(b, r));
	if (r->partitions)
		ch->table = r->table;
	return NULL;
}

/* ---- the columns that a change reads ---- */

static void
mark_columns(const struct expr *e, bool *used)
{
	if (e)
		sql_mark_columns(e, used);
}

/* Whether a trigger may read the rows that are deleted from t. A partition can
 * have triggers of its own. */
static bool
may_trigger_on_delete(const struct cl_catalog *c, const struct cl_table *t)
{
	const struct cl_trigger *trigger;
	size_t at = 0;

	while ((trigger = cl_trigger_each(c, cl_table_oid(t), &at)))
		if (trigger->type & CL_TRIGGER_DELETE)
			return true;
	at = 0;
	return cl_partition_each(c, cl_table_oid(t), &at) != NULL;
}

/* Adds ctid, which contains xmin, to the base row if a trigger needs it.
 * Otherwise returns NULL. */
static const struct expr *
ctid_for_triggers(struct sql_bind *b, const struct sql_change *ch)
{
	struct sql_rel *r = ch->query->rels[0];
	struct sql_need *need = r->need;
	const struct expr *ctid;

	if (!sql_triggers_need_xmin(b->arena, b->env, ch->table))
		return NULL;
	/* What a trigger reads does not require the SELECT privilege. */
	r->need = NULL;
	ctid = sql_system_slot(b, ch->query, r, CL_COLUMN_CTID);
	r->need = need;
	return ctid;
}

/* Returns which positions of the base row `condition`, RETURNING, and the
 * constraints and triggers of the target read. */
static bool *
needed_columns(struct sql_bind *b, const struct sql_change *ch,
    const struct expr *condition)
{
	const struct cl_table *t = ch->table;
	const struct expr *ctid = ctid_for_triggers(b, ch);
	bool *used = NEW_N(b->arena, bool, ch->query->width + 1);

	if (may_trigger_on_delete(b->env->catalog, t))
		memset(used, true, t->n_columns);
	/* A routine may add a foreign key that refers to the rows. */
	for (uint32_t i = 0; b->calls_routines && i < t->n_columns; i++)
		used[i] |= sql_column_visible(&t->columns[i]) &&
			   cl_ids_have(t->pkey, t->n_pkey, t->columns[i].id);
	mark_columns(condition, used);
	mark_columns(ctid, used);
	for (uint32_t i = 0; i < ch->n_returning; i++)
		mark_columns(ch->returning[i].expr, used);
	for (uint32_t i = 0; i < t->n_columns; i++)
		used[i] |=
		    t->partitioning.strategy ||
		    sql_unique_needs(b->env->catalog, t, t->columns[i].id) ||
		    sql_foreign_needs(b->env->catalog, t, t->columns[i].id);
	return used;
}

static void
read_only_these(struct sql_rel *r, const bool *used)
{
	uint32_t n = 0;

	for (uint32_t i = 0; i < r->n_used; i++) {
		struct sql_rel_col *col = &r->cols[r->used[i]];

		if (used[col->pos - 1])
			r->used[n++] = r->used[i];
		else
			col->pos = 0;
	}
	r->n_used = n;
}

static void
mark_action(const struct sql_action *a, bool *used)
{
	const struct sql_change *ch = a->change;

	mark_columns(a->condition, used);
	for (uint32_t i = 0; i < ch->n_set; i++)
		if (ch->set[i].source != SQL_ASSIGN_FIELD)
			mark_columns(ch->set[i].expr, used);
	if (a->kind == SQL_ACTION_UPDATE || ch->row_checks)
		memset(used, true, ch->table->n_columns);
}

static struct err *
settle_joining(struct sql_bind *b, struct sql_change *ch)
{
	struct sql_joining *j = ch->joining;
	struct sql_query *q = ch->query;
	bool *used = needed_columns(b, ch, j->match);

	mark_columns(j->has_source, used);
	for (uint32_t i = 0; i < j->n_actions; i++)
		mark_action(&j->actions[i], used);
	j->target = q->rels[0];
	j->width = q->n_outs = q->n_visible = q->width;
	q->outs = NEW_N(b->arena, struct sql_out, q->width);
	j->of_source = NEW_N(b->arena, bool, q->width + 1);
	for (uint32_t i = 0; i < q->width; i++) {
		const struct sql_rel *r;
		const struct sql_rel_col *col;
		uint32_t type = i < ch->table->n_columns
				    ? ch->table->columns[i].type
				    : EX_TEXT;

		q->outs[i].name = "?column?";
		q->outs[i].expr =
		    used[i] && sql_query_column(q, i, &r, &col)
			? ex_column(b->arena, i, col->type, col->typmod)
			: ex_const(b->arena, val_null(type));
		j->of_source[i] = j->has_source && used[i] &&
				  sql_query_column(q, i, &r, &col) &&
				  r != j->target;
	}
	read_only_these(j->target, used);
	ch->system = sql_system_places_of(b, q);
	/* A subquery that locks rows must not become part of this query. */
	return sql_query_locks(q) ? NULL : sql_query_bound(b, q);
}

struct err *
sql_return_base_row(struct sql_bind *b, struct sql_query *q)
{
	q->n_outs = q->n_visible = q->width;
	q->outs = NEW_N(b->arena, struct sql_out, q->width + 1);
	for (uint32_t i = 0; i < q->width; i++) {
		const struct sql_rel *r;
		const struct sql_rel_col *col;

		q->outs[i].name = "?column?";
		q->outs[i].expr =
		    sql_query_column(q, i, &r, &col)
			? ex_column(b->arena, i, col->type, col->typmod)
			: ex_const(b->arena, val_null(EX_TEXT));
	}
	return sql_query_bound(b, q);
}

/* INSTEAD OF triggers and rules get whole rows. The query then returns its base
 * row, over which SET and RETURNING are bound. */
struct err *
sql_settle_change(struct sql_bind *b, struct sql_change *ch)
{
	TRY(sql_rule_conditions(b, ch));
	TRY(sql_restrict_change(b, ch));
	if (sql_change_only_reads(ch))
		return sql_return_base_row(b, ch->query);
	if (ch->joining)
		return settle_joining(b, ch);
	if (ch->kind == SQL_STMT_DELETE)
		read_only_these(ch->query->rels[0],
		    needed_columns(b, ch, ch->query->where));
	else
		(void)ctid_for_triggers(b, ch);
	ch->system = sql_system_places_of(b, ch->query);
	return NULL;
}

/* ---- WHERE ---- */

/* Whether the planner may turn this condition into a semi or anti join. */
static bool
may_become_join(const struct sql_expr *e)
{
	const struct sql_select *s;

	if (e->kind == SQL_E_NOT && e->args[0]->kind == SQL_E_EXISTS)
		e = e->args[0];
	if (e->kind != SQL_E_EXISTS && e->kind != SQL_E_IN_SUBQUERY &&
	    e->kind != SQL_E_ANY_SUBQUERY)
		return false;
	s = e->u.query.select;
	return !s->n_locking && (!s->limit || e->kind == SQL_E_EXISTS);
}

static struct sql_exprs
conjuncts(struct sql_bind *b, struct sql_expr *where)
{
	if (where && where->kind == SQL_E_AND)
		return (struct sql_exprs){where->args, where->n_args};
	return (struct sql_exprs){
	    arena_dup(b->arena, &where, sizeof where), where != NULL};
}

static struct expr *
all_of(struct sql_bind *b, struct expr **es, uint32_t n)
{
	return n > 1 ? ex_op(b->arena, EX_AND, EX_BOOL, es, n) : es[0];
}

/* A subquery that becomes a join is dissolved in it, so `match` gets its own.
 */
static struct err *
bind_where(struct sql_ectx *c, struct sql_change *ch, struct sql_exprs parts)
{
	struct sql_bind *b = c->b;
	struct expr **plan = NEW_N(b->arena, struct expr *, parts.n + 1);
	struct expr **match = NEW_N(b->arena, struct expr *, parts.n + 1);
	const char *what = parts.n > 1 ? "AND" : "WHERE";

	c->clause = "WHERE";
	for (uint32_t i = 0; i < parts.n; i++) {
		TRY(sql_bind_expr(c, parts.items[i], &plan[i]));
		TRY(sql_coerce_bool(b, plan[i], what, &plan[i]));
		match[i] = plan[i];
		/* A trace describes one binding, which never runs. */
		if (may_become_join(parts.items[i]) &&
		    !(b->env->stored && b->env->stored->trace))
			TRY(sql_bind_expr(c, parts.items[i], &match[i]));
	}
	ch->query->where = all_of(b, plan, parts.n);
	if (ch->joining)
		ch->joining->match = all_of(b, match, parts.n);
	return NULL;
}

/* ---- the statements ---- */

static void
join_if_needed(struct sql_bind *b, struct sql_change *ch,
    enum sql_action_kind kind, struct sql_exprs where)
{
	bool from = ch->query->n_rels > 1, joins = from;
	struct sql_action action = {
	    .kind = kind, .matched = true, .change = ch};

	for (uint32_t i = 0; i < where.n; i++)
		joins = joins || may_become_join(where.items[i]);
	/* Only a join tells the partition of each row. */
	joins |= ch->query->rels[0]->partitions && !ch->current_of;
	if (!joins || sql_change_only_reads(ch))
		return;
	ch->joining = NEW(b->arena, struct sql_joining);
	ch->joining->actions = arena_dup(b->arena, &action, sizeof action);
	ch->joining->n_actions = 1;
	ch->joining->repeats = from;
}

/* All but SET; DELETE is an UPDATE without it. */
static struct err *
bind_rows(struct sql_ectx *c, const struct sql_update *s,
    enum sql_action_kind kind, struct sql_change *ch)
{
	struct sql_bind *b = c->b;
	struct sql_exprs where = conjuncts(b, s->where);
	struct sql_rule_rows *rows = ch->rewriting ? ch->rewriting->rows : NULL;

	if (s->current_of && (ch->is_source || rows))
		return sql_unsupported_at(b->arena, s->table.position,
		    "WHERE CURRENT OF clauses with rules");
	if (s->current_of && s->n_from)
		return sql_unsupported_at(b->arena, s->table.position,
		    "WHERE CURRENT OF clauses with FROM or USING");
	TRY(sql_with_open(b, s->with));
	TRY(sql_bind_target(b, ch, &s->table, s->alias));
	if (s->current_of && ch->views)
		return ERR(b->arena, ERRCODE_FEATURE_NOT_SUPPORTED,
		    "WHERE CURRENT OF on a view is not implemented");
	TRY(sql_expand_target(b, ch, s->only));
	ch->current_of = s->current_of;
	c->scope->query = ch->query;
	if (rows)
		sql_join_rule_rows(b, ch->query, rows);
	TRY(sql_bind_from(b, c->scope, s->from, s->n_from));
	join_if_needed(b, ch, kind, where);
	ch->query->written_where = s->where;
	TRY(bind_where(c, ch, where));
	TRY(sql_bind_returning_over(b, ch, ch->query, &s->returning));
	return sql_rule_returning(b, ch);
}

struct err *
sql_bind_update(
    struct sql_bind *b, const struct sql_update *s, struct sql_change *ch)
{
	struct sql_scope scope = {0};
	struct sql_ectx c = {.b = b, .scope = &scope};

	TRY(bind_rows(&c, s, SQL_ACTION_UPDATE, ch));
	c.clause = "UPDATE";
	TRY(sql_bind_set(&c, ch, &s->set));
	return sql_settle_change(b, ch);
}

struct err *
sql_bind_delete(
    struct sql_bind *b, const struct sql_delete *s, struct sql_change *ch)
{
	struct sql_scope scope = {0};
	struct sql_ectx c = {.b = b, .scope = &scope};
	struct sql_update rows = {.with = s->with,
	    .table = s->table,
	    .alias = s->alias,
	    .only = s->only,
	    .from = s->from,
	    .n_from = s->n_from,
	    .where = s->where,
	    .current_of = s->current_of,
	    .returning = s->returning};

	TRY(bind_rows(&c, &rows, SQL_ACTION_DELETE, ch));
	return sql_settle_change(b, ch);
}

struct err *
sql_bind_delete_all(
    struct sql_bind *b, const struct cl_table *t, struct sql_change **out)
{
	struct sql_change *ch = *out = NEW(b->arena, struct sql_change);

	ch->kind = SQL_STMT_DELETE;
	ch->table = t;
	TRY(sql_query_of_table(b, t, NULL, &ch->query));
	read_only_these(ch->query->rels[0], needed_columns(b, ch, NULL));
	return NULL;
}
