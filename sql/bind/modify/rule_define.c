/* Checks the text of a rule, apart from any statement that it rewrites. */
#include "cluster/catalog_kind.h"
#include "sql/access/need.h"
#include "sql/bind/change.h"
#include "sql/bind/modify/rule.h"
#include "sql/bind/stored.h"
#include "sql/bind/trace.h"
#include "sql/rewrite/target.h"

/* The qualifier of the note on a rule's own relation. No text can name it. */
#define OWN_RELATION "pg_rewrite"

/* OLD and NEW are columns of a query, as they are for an UPDATE. */
static struct sql_rule_rows *
placeholder_rows(struct sql_bind *b, const struct sql_rule *r)
{
	struct sql_rule_rows *rows = sql_rule_rows_new(b, r->relation);
	const uint32_t n = rows->table->n_columns;
	struct sql_query *q = rows->query = NEW(b->arena, struct sql_query);

	q->n_outs = q->n_visible = SQL_RULE_SIDES * n;
	q->outs = NEW_N(b->arena, struct sql_out, q->n_outs + 1);
	for (int side = 0; side < SQL_RULE_SIDES; side++)
		rows->values[side] = NEW_N(b->arena, struct expr *, n + 1);
	for (uint32_t i = 0; i < q->n_outs; i++) {
		const struct cl_column *c = &rows->table->columns[i % n];
		struct expr *e = ex_column(b->arena, i, c->type, c->typmod);

		e->domain = c->domain;
		rows->values[i / n][i % n] = e;
		q->outs[i] = (struct sql_out){
		    .name = arena_cstr(b->arena, c->name), .expr = e};
	}
	return rows;
}

static struct err *
invalid(struct arena *a, const char *message)
{
	return ERR(a, ERRCODE_INVALID_OBJECT_DEFINITION, "%s", message);
}

static struct err *
check_result(struct arena *a, const struct cl_column *c, const struct expr *e,
    uint32_t number)
{
	const char *trait = e->type != c->type ? "type" : "size";

	if (e->type == c->type &&
	    (e->typmod == c->typmod || e->typmod < 0 || c->typmod < 0))
		return NULL;
	return err_detail(
	    ERR(a, ERRCODE_INVALID_OBJECT_DEFINITION,
		"RETURNING list's entry %u has different %s from column "
		"\"%.*s\"",
		number, trait, STR_FMT(c->name)),
	    "RETURNING list entry has type %s, but column has type %s.",
	    ex_type_format(a, e->type, e->type == c->type ? e->typmod : -1),
	    ex_type_format(a, c->type, e->type == c->type ? c->typmod : -1));
}

/* The list stands for a row of the rule's relation. */
static struct err *
check_returning(struct arena *a, const struct sql_rule *r,
    const struct cl_table *t, const struct sql_change *ch)
{
	uint32_t k = 0;

	if (r->tree->where)
		return ERR(a, ERRCODE_FEATURE_NOT_SUPPORTED,
		    "RETURNING lists are not supported in conditional rules");
	if (!r->tree->instead)
		return ERR(a, ERRCODE_FEATURE_NOT_SUPPORTED,
		    "RETURNING lists are not supported in non-INSTEAD rules");
	for (uint32_t i = 0; i < t->n_columns; i++) {
		if (!sql_column_visible(&t->columns[i]))
			continue;
		if (k == ch->n_returning)
			return invalid(a, "RETURNING list has too few entries");
		TRY(check_result(
		    a, &t->columns[i], ch->returning[k].expr, k + 1));
		k++;
	}
	return k < ch->n_returning
		   ? invalid(a, "RETURNING list has too many entries")
		   : NULL;
}

static struct err *
bind_action(
    struct sql_bind *b, const struct sql_rule *r, const struct sql_stmt *action)
{
	struct sql_rewriting w = {.rows = placeholder_rows(b, r)};
	const enum sql_stmt_kind event = r->tree->event;
	struct sql_plan plan = {0};
	struct arena *a = b->arena;

	if (action->kind == SQL_STMT_NOTIFY)
		return r->tree->where
			   ? invalid(a, "rules with WHERE conditions can only "
					"have SELECT, INSERT, UPDATE, or "
					"DELETE actions")
			   : NULL;
	if (action->kind == SQL_STMT_SELECT &&
	    action->u.select->kind == SQL_SELECT_VALUES)
		return sql_unsupported_at(a, action->u.select->position,
		    "VALUES statements in rules");
	b->ctes = NULL;
	TRY(sql_bind_action(b, action, &w, &plan));
	if (event == SQL_STMT_INSERT && w.rows->read[SQL_OLD]->privileges)
		return invalid(a, "ON INSERT rule cannot use OLD");
	if (event == SQL_STMT_DELETE && w.rows->read[SQL_NEW]->privileges)
		return invalid(a, "ON DELETE rule cannot use NEW");
	if (!w.rows->joined && r->tree->where)
		return ERR(a, ERRCODE_FEATURE_NOT_SUPPORTED,
		    "conditional UNION/INTERSECT/EXCEPT statements are not "
		    "implemented");
	/* The relation may have gained columns since the rule was stored. */
	return b->env->stored->recording && sql_returning_of(action).n
		   ? check_returning(a, r, w.rows->table, plan.change)
		   : NULL;
}

static struct err *
bind_text(struct sql_bind *b, const struct sql_rule *r)
{
	const struct sql_rule_stmt *tree = r->tree;
	struct sql_rule_rows *rows = placeholder_rows(b, r);
	uint32_t lists = 0;
	struct expr *where;

	/* With a trace, the actions' targets need not be writable yet, and
	 * their own rules do not apply. */
	ASSERT(b->env->stored && b->env->stored->trace);
	if (tree->event != SQL_STMT_UPDATE)
		rows->values[tree->event == SQL_STMT_INSERT ? SQL_OLD
							    : SQL_NEW] = NULL;
	if (tree->where)
		TRY(sql_bind_rule_condition(b, rows, tree->where, &where));
	for (uint32_t i = 0; i < tree->n_actions; i++) {
		TRY(bind_action(b, r, tree->actions[i]));
		lists += sql_returning_of(tree->actions[i]).n > 0;
	}
	return lists > 1 ? ERR(b->arena, ERRCODE_FEATURE_NOT_SUPPORTED,
			       "cannot have multiple RETURNING lists in a rule")
			 : NULL;
}

struct err *
sql_rule_define(struct arena *a, const struct sql_env *env,
    const struct cl_object *relation, const struct sql_stmt *s,
    struct cl_rule *out)
{
	struct sql_bind b = {.arena = a, .env = sql_recording_env(a, env)};
	const struct sql_rule r = {relation, out, s->u.rule};
	const struct sql_name own = {.schema = OWN_RELATION,
	    .name = arena_cstr(a, cl_object_label(relation))};

	(void)sql_trace_start(a, b.env);
	sql_stored_note_relation(b.env, &own, relation);
	TRY(bind_text(&b, &r));
	out->event = sql_event_of(r.tree->event);
	out->instead = r.tree->instead;
	out->conditional = r.tree->where != NULL;
	out->definition = sql_recorded(b.env, s->text);
	return NULL;
}

struct err *
sql_bind_stored_rule(
    struct sql_bind *b, const struct cl_rule *stored, struct sql_rule *out)
{
	TRY(sql_parse_rule(b->arena, b->env->catalog, stored, out));
	return bind_text(b, out);
}
