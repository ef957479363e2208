/* Part of pgparse.c: SELECT, INSERT, UPDATE, DELETE. */

static struct sql_targets
targets(struct conv *c, const List *list)
{
	struct sql_targets ts = {.n = (uint32_t)list_length(list)};
	const ListCell *lc;
	size_t i = 0;

	ts.items = NEW_N(c->arena, struct sql_target, ts.n);
	foreach(lc, list)
	{
		const ResTarget *r = lfirst_node(ResTarget, lc);
		struct sql_target *t = &ts.items[i++];

		t->alias = dup(c, r->name);
		t->position = at(c, r->location);
		defer_expr(c, r->val, &t->expr);
	}
	return ts;
}

static void
alias(struct conv *c, const Alias *al, struct sql_alias *out)
{
	if (!al)
		return;
	out->name = dup(c, al->aliasname);
	out->columns = strings(c, al->colnames, &out->n_columns);
}

static struct sql_from **
from_list(struct conv *c, const List *list, uint32_t *n)
{
	struct sql_from **f =
	    NEW_N(c->arena, struct sql_from *, (size_t)list_length(list));
	const ListCell *lc;

	*n = 0;
	foreach(lc, list) defer(c, TASK_FROM, lfirst(lc), &f[(*n)++]);
	return f;
}

static void
from_join(struct conv *c, const JoinExpr *j, struct sql_from *f)
{
	static const enum sql_join joins[] = {
	    [JOIN_INNER] = SQL_JOIN_INNER,
	    [JOIN_LEFT] = SQL_JOIN_LEFT,
	    [JOIN_RIGHT] = SQL_JOIN_RIGHT,
	    [JOIN_FULL] = SQL_JOIN_FULL,
	};

	ASSERT((size_t)j->jointype < lengthof(joins));
	f->kind = SQL_FROM_JOIN;
	f->u.join.join = joins[j->jointype];
	f->u.join.natural = j->isNatural;
	f->u.join.using_columns =
	    strings(c, j->usingClause, &f->u.join.n_using);
	if (j->join_using_alias)
		f->u.join.using_alias = dup(c, j->join_using_alias->aliasname);
	defer_expr(c, j->quals, &f->u.join.on);
	defer(c, TASK_FROM, j->rarg, &f->u.join.right);
	defer(c, TASK_FROM, j->larg, &f->u.join.left);
	alias(c, j->alias, &f->alias);
}

static struct sql_field_defs
field_defs(struct conv *c, const List *list)
{
	struct sql_field_defs defs = {
	    NEW_N(c->arena, struct sql_field_def, (size_t)list_length(list)),
	    0};
	const ListCell *lc;

	foreach(lc, list)
	{
		const ColumnDef *d = lfirst_node(ColumnDef, lc);

		defs.items[defs.n++] =
		    (struct sql_field_def){dup(c, d->colname),
			type_of(c, d->typeName), at(c, d->location), NULL};
		if (d->collClause)
			defs.items[defs.n - 1].collation = name_ptr(c,
			    d->collClause->collname, d->collClause->location);
	}
	return defs;
}

static void
from_function(struct conv *c, const RangeFunction *r, struct sql_from *f)
{
	const ListCell *lc;

	f->kind = SQL_FROM_FUNCTION;
	f->lateral = r->lateral;
	f->u.function.ordinality = r->ordinality;
	f->u.function.rows_from = r->is_rowsfrom;
	f->u.function.defs = field_defs(c, r->coldeflist);
	f->u.function.calls = NEW_N(
	    c->arena, struct sql_from_call, (size_t)list_length(r->functions));
	foreach(lc, r->functions)
	{
		const List *pair = lfirst_node(List, lc);
		struct sql_from_call *call =
		    &f->u.function.calls[f->u.function.n_calls++];

		defer_expr(c, linitial(pair), &call->call);
		call->defs = field_defs(c, lsecond(pair));
	}
	alias(c, r->alias, &f->alias);
}

static struct sql_table_sample *
table_sample(struct conv *c, const RangeTableSample *r)
{
	struct sql_table_sample *s = NEW(c->arena, struct sql_table_sample);

	s->method = name_of(c, r->method, r->location);
	s->args = exprs(c, r->args);
	defer_expr(c, r->repeatable, &s->seed);
	return s;
}

static void
convert_from(struct conv *c, const Node *n, struct sql_from **out)
{
	struct sql_from *f = NEW(c->arena, struct sql_from);

	*out = f;
	if (IsA(n, RangeTableSample)) {
		const RangeTableSample *r = (const RangeTableSample *)n;

		f->u.table.sample = table_sample(c, r);
		n = r->relation;
	}
	switch (nodeTag(n)) {
	case T_RangeVar: {
		const RangeVar *r = (const RangeVar *)n;

		f->kind = SQL_FROM_TABLE;
		f->u.table.name = relation(c, r);
		f->u.table.only = !r->inh;
		f->position = f->u.table.name.position;
		alias(c, r->alias, &f->alias);
		break;
	}
	case T_RangeSubselect: {
		const RangeSubselect *r = (const RangeSubselect *)n;

		f->kind = SQL_FROM_SUBQUERY;
		f->lateral = r->lateral;
		defer_select(c, r->subquery, &f->u.subquery);
		c->newer_syntax |= !r->alias;
		alias(c, r->alias, &f->alias);
		break;
	}
	case T_RangeTableFunc:
		xml_table(c, (const RangeTableFunc *)n, f);
		alias(c, ((const RangeTableFunc *)n)->alias, &f->alias);
		break;
	case T_JsonTable:
		json_table(c, (const JsonTable *)n, f);
		alias(c, ((const JsonTable *)n)->alias, &f->alias);
		break;
	case T_RangeFunction:
		from_function(c, (const RangeFunction *)n, f);
		break;
	case T_JoinExpr:
		from_join(c, (const JoinExpr *)n, f);
		break;
	default:
		refuse(c, -1, "FROM items of this kind");
	}
}

static struct sql_search *
cte_search(struct conv *c, const CTESearchClause *x)
{
	struct sql_search *s = NEW(c->arena, struct sql_search);

	s->columns = strings(c, x->search_col_list, &s->n_columns);
	s->breadth_first = x->search_breadth_first;
	s->sequence = dup(c, x->search_seq_column);
	s->position = at(c, x->location);
	return s;
}

static struct sql_cycle *
cte_cycle(struct conv *c, const CTECycleClause *x)
{
	struct sql_cycle *s = NEW(c->arena, struct sql_cycle);

	s->columns = strings(c, x->cycle_col_list, &s->n_columns);
	s->mark = dup(c, x->cycle_mark_column);
	s->path = dup(c, x->cycle_path_column);
	defer_expr(c, x->cycle_mark_value, &s->value);
	defer_expr(c, x->cycle_mark_default, &s->otherwise);
	s->position = at(c, x->location);
	return s;
}

static void
cte(struct conv *c, const CommonTableExpr *x, struct sql_cte *out)
{
	out->name = dup(c, x->ctename);
	out->position = at(c, x->location);
	out->columns = strings(c, x->aliascolnames, &out->n_columns);
	out->query = NEW(c->arena, struct sql_stmt);
	if (x->search_clause)
		out->search = cte_search(c, x->search_clause);
	if (x->cycle_clause)
		out->cycle = cte_cycle(c, x->cycle_clause);
	out->materialized = x->ctematerialized == CTEMaterializeAlways;
	out->not_materialized = x->ctematerialized == CTEMaterializeNever;
	defer(c, TASK_STMT, x->ctequery, out->query);
}

static struct sql_with *
with(struct conv *c, const WithClause *w)
{
	struct sql_with *out;
	const ListCell *lc;

	if (!w)
		return NULL;
	out = NEW(c->arena, struct sql_with);
	out->recursive = w->recursive;
	out->position = at(c, w->location);
	out->items =
	    NEW_N(c->arena, struct sql_cte, (size_t)list_length(w->ctes));
	foreach(lc, w->ctes)
	    cte(c, lfirst_node(CommonTableExpr, lc), &out->items[out->n++]);
	return out;
}

static void
locking(struct conv *c, const List *list, struct sql_select *s)
{
	static const enum sql_lock_strength strengths[] = {
	    [LCS_FORKEYSHARE] = SQL_LOCK_KEY_SHARE,
	    [LCS_FORSHARE] = SQL_LOCK_SHARE,
	    [LCS_FORNOKEYUPDATE] = SQL_LOCK_NO_KEY_UPDATE,
	    [LCS_FORUPDATE] = SQL_LOCK_UPDATE,
	};
	static const enum sql_lock_wait waits[] = {
	    [LockWaitBlock] = SQL_LOCK_BLOCK,
	    [LockWaitSkip] = SQL_LOCK_SKIP,
	    [LockWaitError] = SQL_LOCK_NOWAIT,
	};
	const ListCell *lc;

	s->locking =
	    NEW_N(c->arena, struct sql_locking, (size_t)list_length(list));
	foreach(lc, list)
	{
		const LockingClause *l = lfirst_node(LockingClause, lc);
		struct sql_locking *out = &s->locking[s->n_locking++];

		out->strength = strengths[l->strength];
		out->wait = waits[l->waitPolicy];
		out->of = relations(c, l->lockedRels);
	}
}

static void
values(struct conv *c, const List *lists, struct sql_select *s)
{
	const ListCell *lc;

	s->kind = SQL_SELECT_VALUES;
	s->values =
	    NEW_N(c->arena, struct sql_exprs, (size_t)list_length(lists));
	foreach(lc, lists) s->values[s->n_values++] =
	    exprs(c, lfirst_node(List, lc));
}

static void
plain_select(struct conv *c, const SelectStmt *q, struct sql_select *s)
{
	/* SELECT DISTINCT without ON is a list of one NULL. */
	if (q->distinctClause && linitial(q->distinctClause) == NULL)
		s->distinct = true;
	else if (q->distinctClause)
		s->distinct_on = exprs(c, q->distinctClause);
	if (q->intoClause)
		fail(c, q->intoClause->rel->location, SYNTAX_ERROR,
		    "SELECT ... INTO is not allowed here");
	window_clause(c, q->windowClause, s);
	defer_expr(c, q->havingClause, &s->having);
	s->group = exprs(c, q->groupClause);
	s->group_distinct = q->groupDistinct;
	defer_expr(c, q->whereClause, &s->where);
	s->from = from_list(c, q->fromClause, &s->n_from);
	s->targets = targets(c, q->targetList);
	if (s->targets.n)
		s->position = s->targets.items[0].position;
}

static void
set_operation(struct conv *c, const SelectStmt *q, struct sql_select *s)
{
	static const enum sql_select_kind kinds[] = {
	    [SETOP_UNION] = SQL_SELECT_UNION,
	    [SETOP_INTERSECT] = SQL_SELECT_INTERSECT,
	    [SETOP_EXCEPT] = SQL_SELECT_EXCEPT,
	};

	s->kind = kinds[q->op];
	s->all = q->all;
	defer_select(c, q->rarg, &s->right);
	defer_select(c, q->larg, &s->left);
}

/* LIMIT ALL comes as a NULL constant. */
static bool
is_null_const(const Node *n)
{
	return n && IsA(n, A_Const) && ((const A_Const *)n)->isnull;
}

static void
convert_select(struct conv *c, const Node *n, struct sql_select **out)
{
	const SelectStmt *q = (const SelectStmt *)n;
	struct sql_select *s;

	*out = NULL;
	if (!IsA(n, SelectStmt)) {
		refuse(c, -1, "queries of this kind");
		return;
	}
	s = *out = NEW(c->arena, struct sql_select);
	s->with = with(c, q->withClause);
	if (q->valuesLists)
		values(c, q->valuesLists, s);
	else if (q->op == SETOP_NONE)
		plain_select(c, q, s);
	else
		set_operation(c, q, s);
	s->order = orders(c, q->sortClause);
	if (!is_null_const(q->limitCount))
		defer_expr(c, q->limitCount, &s->limit);
	defer_expr(c, q->limitOffset, &s->offset);
	s->with_ties = q->limitOption == LIMIT_OPTION_WITH_TIES;
	locking(c, q->lockingClause, s);
}
