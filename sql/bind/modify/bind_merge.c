/* Binds MERGE. */
#include "cluster/feature.h"
#include "sql/bind/change.h"
#include "sql/bind/privilege.h"
#include "sql/bind/stored.h"
#include "sql/partition/tree.h"
#include "sql/rewrite/target.h"

static const struct {
	uint32_t event, privilege;
} effects[] = {[SQL_ACTION_NOTHING] = {0, CL_SELECT},
    [SQL_ACTION_INSERT] = {CL_TRIGGER_INSERT, CL_INSERT},
    [SQL_ACTION_UPDATE] = {CL_TRIGGER_UPDATE, CL_UPDATE},
    [SQL_ACTION_DELETE] = {CL_TRIGGER_DELETE, CL_DELETE}};

static struct err *
check_reachable(struct sql_bind *b, const struct sql_merge *s)
{
	bool ended[3] = {false};

	for (const struct sql_when *w = s->whens; w < s->whens + s->n_whens;
	     w++) {
		if (ended[w->matched + w->lacks_source])
			return ERR(b->arena, ERRCODE_SYNTAX_ERROR,
			    "unreachable WHEN clause specified after "
			    "unconditional WHEN clause");
		ended[w->matched + w->lacks_source] = !w->condition;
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
	if (name && strcmp(name, q->items.list[0]->name) == 0)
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
	    .lacks_source = w->lacks_source,
	    .change = NEW(b->arena, struct sql_change)};
	out->change->kind = SQL_STMT_MERGE;
	out->change->table = ch->table;
	out->change->views = ch->views;
	out->change->assigned = ch->assigned;
	if (w->condition) {
		TRY(sql_bind_expr(&c, w->condition, &out->condition));
		TRY(sql_coerce_bool(
		    b, out->condition, "WHEN", &out->condition));
	}
	sql_target_requires(ch, effects[w->action].privilege);
	c.clause = w->matched ? "UPDATE" : "VALUES";
	if (w->action == SQL_ACTION_UPDATE)
		return sql_bind_set(&c, out->change, &w->set);
	return w->action == SQL_ACTION_INSERT
		   ? sql_bind_merge_insert(&c, w, out->change)
		   : NULL;
}

static struct err *
bind_actions(
    struct sql_bind *b, const struct sql_change *ch, const struct sql_merge *s)
{
	struct sql_joining *j = ch->joining;
	struct sql_items *items = &ch->query->items;
	uint32_t n_items = items->n;

	j->actions = NEW_N(b->arena, struct sql_action, s->n_whens);
	for (; j->n_actions < s->n_whens; j->n_actions++) {
		const struct sql_when *w = &s->whens[j->n_actions];

		/* NOT MATCHED BY SOURCE sees only the target. */
		items->n = w->lacks_source ? 1 : n_items;
		TRY(bind_action(b, ch, w, &j->actions[j->n_actions]));
	}
	items->n = n_items;
	return NULL;
}

/* The join keeps the rows without a partner that an action may apply to. */
static void
join_source(struct sql_bind *b, const struct sql_change *ch)
{
	struct sql_joining *j = ch->joining;
	struct sql_query *q = ch->query;
	struct sql_join_node *top = q->from, *target = top->left;
	bool all_sources = ch->events & CL_TRIGGER_INSERT, all_targets = false;

	for (uint32_t i = 0; i < j->n_actions; i++)
		all_targets |= j->actions[i].lacks_source;
	top->on = j->match;
	if (all_sources || all_targets)
		top->kind =
		    all_sources && all_targets ? SQL_FROM_FULL : SQL_FROM_LEFT;
	if (sql_change_is_instead(ch))
		j->has_target =
		    sql_item_has_row(b, q, &(struct sql_item){.n_rels = 1});
	if (!all_targets) {
		top->left = top->right;
		top->right = target;
		return;
	}
	j->has_source = sql_item_has_row(b, q, q->items.list[q->items.n - 1]);
	for (uint32_t i = 1; i < q->items.n; i++)
		q->items.list[i]->nullable = true;
}

/* RETURNING * lists the columns of the source before those of the target. */
static struct err *
bind_returning(
    struct sql_bind *b, struct sql_change *ch, const struct sql_targets *t)
{
	struct sql_query *q = ch->query;
	struct sql_items written = q->items;

	q->items = (struct sql_items){0};
	for (uint32_t i = 1; i <= written.n; i++)
		sql_item_add(b, q, written.list[i % written.n]);
	q->merge = ch->joining;
	TRY(sql_bind_returning_over(b, ch, q, t));
	q->merge = NULL;
	q->items = written;
	return NULL;
}

struct err *
sql_bind_merge(
    struct sql_bind *b, const struct sql_merge *s, struct sql_change **out)
{
	struct sql_change *ch = *out = NEW(b->arena, struct sql_change);
	struct sql_joining *j = NEW(b->arena, struct sql_joining);
	struct sql_scope scope = {0};
	struct sql_ectx c = {
	    .b = b, .scope = &scope, .clause = "JOIN conditions"};

	if (s->with && s->with->recursive)
		return ERR(b->arena, ERRCODE_SYNTAX_ERROR,
		    "WITH RECURSIVE is not supported for MERGE statement");
	TRY(sql_with_open(b, s->with));
	TRY(check_reachable(b, s));
	ch->kind = SQL_STMT_MERGE;
	for (uint32_t i = 0; i < s->n_whens; i++)
		ch->events |= effects[s->whens[i].action].event;
	TRY(sql_bind_target(b, ch, &s->table, s->alias));
	if (ch->views)
		TRY(sql_stored_need_level(b->arena, b->env,
		    CL_FEATURE_GRAMMAR_17, s->table.position));
	TRY(sql_expand_target(b, ch, s->only));
	scope.query = ch->query;
	ch->joining = j;
	j->repeats = true;
	ch->assigned = NEW_N(b->arena, bool, ch->table->n_columns + 1);
	TRY(bind_source(b, scope.query, s));
	TRY(sql_bind_expr(&c, s->on, &j->match));
	TRY(sql_coerce_bool(b, j->match, "JOIN/ON", &j->match));
	TRY(bind_actions(b, ch, s));
	join_source(b, ch);
	TRY(bind_returning(b, ch, &s->returning));
	return sql_settle_change(b, ch);
}
