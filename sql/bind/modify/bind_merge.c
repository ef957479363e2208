/* Binds MERGE. */
#include "sql/bind/change.h"
#include "sql/bind/privilege.h"
#include "sql/partition/tree.h"
#include "sql/rewrite/row_check.h"

static struct err *
check_reachable(struct sql_bind *b, const struct sql_merge *s)
{
	bool ended[2] = {false, false};

	for (const struct sql_when *w = s->whens; w < s->whens + s->n_whens;
	     w++) {
		if (ended[w->matched])
			return ERR(b->arena, ERRCODE_SYNTAX_ERROR,
			    "unreachable WHEN clause specified after "
			    "unconditional WHEN clause");
		ended[w->matched] = !w->condition;
	}
	return NULL;
}

static struct err *
bind_source(struct sql_bind *b, struct sql_query *q, const struct sql_merge *s)
{
	struct sql_scope scope = {.query = q};
	const struct sql_from *f = s->source;
	const char *name = f->alias.name;

	if (!name && f->kind == SQL_FROM_TABLE)
		name = f->u.table.name.name;
	if (name && strcmp(name, q->rels[0]->name) == 0)
		return err_detail(
		    ERR(b->arena, ERRCODE_DUPLICATE_ALIAS,
			"name \"%s\" specified more than once", name),
		    "The name is used both as MERGE target table and data "
		    "source.");
	return sql_bind_from(b, &scope, &s->source, 1);
}

static struct err *
bind_action(struct sql_bind *b, const struct sql_change *ch,
    const struct sql_when *w, struct sql_action *out)
{
	/* NOT MATCHED does not see the target, which is the first item. */
	struct sql_scope scope = {.query = ch->query, .first = !w->matched};
	struct sql_ectx c = {
	    .b = b, .scope = &scope, .clause = "MERGE WHEN conditions"};

	*out = (struct sql_action){.kind = w->action,
	    .matched = w->matched,
	    .change = NEW(b->arena, struct sql_change)};
	out->change->table = ch->table;
	if (w->condition) {
		TRY(sql_bind_expr(&c, w->condition, &out->condition));
		TRY(sql_coerce_bool(
		    b, out->condition, "WHEN", &out->condition));
	}
	if (w->action == SQL_ACTION_DELETE)
		sql_target_need(&scope)->privileges |= CL_DELETE;
	else if (w->action != SQL_ACTION_UPDATE &&
		 w->action != SQL_ACTION_INSERT)
		sql_target_need(&scope)->privileges |= CL_SELECT;
	c.clause = w->matched ? "UPDATE" : "VALUES";
	if (w->action == SQL_ACTION_UPDATE)
		return sql_bind_set(&c, out->change, &w->set);
	return w->action == SQL_ACTION_INSERT
		   ? sql_bind_merge_insert(&c, w, out->change)
		   : NULL;
}

/* Source rows without a target row are needed only for an INSERT. */
static void
join_source(struct sql_query *q, const struct sql_joining *j)
{
	struct sql_join_node *top = q->from, *target = top->left;

	top->on = j->match;
	for (uint32_t i = 0; i < j->n_actions; i++)
		if (j->actions[i].kind == SQL_ACTION_INSERT)
			top->kind = SQL_FROM_LEFT;
	top->left = top->right;
	top->right = target;
}

struct err *
sql_bind_merge(
    struct sql_bind *b, const struct sql_merge *s, struct sql_change **out)
{
	struct sql_joining *j = NEW(b->arena, struct sql_joining);
	struct sql_scope scope = {0};
	struct sql_ectx c = {
	    .b = b, .scope = &scope, .clause = "JOIN conditions"};

	if (s->with && s->with->recursive)
		return ERR(b->arena, ERRCODE_SYNTAX_ERROR,
		    "WITH RECURSIVE is not supported for MERGE statement");
	TRY(sql_with_open(b, s->with));
	TRY(check_reachable(b, s));
	TRY(sql_bind_target(b, SQL_STMT_MERGE, &s->table, s->alias, out));
	TRY(sql_expand_target(b, *out, s->only));
	scope.query = (*out)->query;
	(*out)->joining = j;
	j->repeats = true;
	TRY(bind_source(b, scope.query, s));
	TRY(sql_bind_expr(&c, s->on, &j->match));
	TRY(sql_coerce_bool(b, j->match, "JOIN/ON", &j->match));
	j->actions = NEW_N(b->arena, struct sql_action, s->n_whens);
	for (; j->n_actions < s->n_whens; j->n_actions++)
		TRY(bind_action(b, *out, &s->whens[j->n_actions],
		    &j->actions[j->n_actions]));
	join_source(scope.query, j);
	TRY(sql_restrict_change(b, *out));
	return sql_settle_joining(b, *out);
}
