/* Part of pgparse.c: INSERT, UPDATE, DELETE and MERGE. */

/* The subscripts and fields after an assigned column's name, or NULL. */
static struct sql_expr *
assigned_part(struct conv *c, const ResTarget *r)
{
	A_Indirection path = {.indirection = r->indirection};
	struct sql_expr *e = NULL;

	if (r->indirection)
		indirection(c, &path, &e);
	return e;
}

static bool
has_star(const RowExpr *row)
{
	const ListCell *lc;

	foreach(lc, row->args)
	{
		const Node *n = lfirst(lc);
		const List *parts =
		    IsA(n, ColumnRef) ? ((const ColumnRef *)n)->fields
		    : IsA(n, A_Indirection)
			? ((const A_Indirection *)n)->indirection
			: NIL;

		if (parts && IsA(llast(parts), A_Star))
			return true;
	}
	return false;
}

/* One column of SET (a, b) = source. */
static void
assign_of_row(struct conv *c, const MultiAssignRef *m, struct sql_assign *a)
{
	const RowExpr *row = (const void *)m->source;

	if (!IsA(row, RowExpr) || has_star(row)) {
		a->row_size = (uint32_t)m->ncolumns;
		if (m->colno == 1)
			defer_expr(c, m->source, &a->expr);
	} else if (list_length(row->args) == m->ncolumns) {
		defer_expr(c, list_nth(row->args, m->colno - 1), &a->expr);
	} else {
		fail(c, row->location, SYNTAX_ERROR,
		    "number of columns does not match number of values");
	}
}

static struct sql_assigns
assigns(struct conv *c, const List *list)
{
	struct sql_assigns as = {NULL, (uint32_t)list_length(list)};
	const ListCell *lc;
	size_t i = 0;

	as.items = NEW_N(c->arena, struct sql_assign, as.n);
	foreach(lc, list)
	{
		const ResTarget *r = lfirst_node(ResTarget, lc);
		struct sql_assign *a = &as.items[i++];

		a->column = dup(c, r->name);
		a->position = at(c, r->location);
		a->part = assigned_part(c, r);
		if (IsA(r->val, MultiAssignRef))
			assign_of_row(c, (const void *)r->val, a);
		else
			defer_expr(c, r->val, &a->expr);
	}
	return as;
}

static void
insert_target(struct conv *c, const List *columns, OverridingKind kind,
    struct sql_insert *s)
{
	static const enum sql_overriding overriding[] = {
	    [OVERRIDING_NOT_SET] = SQL_OVERRIDING_NONE,
	    [OVERRIDING_USER_VALUE] = SQL_OVERRIDING_USER,
	    [OVERRIDING_SYSTEM_VALUE] = SQL_OVERRIDING_SYSTEM,
	};
	const ListCell *lc;

	s->columns = NEW_N(
	    c->arena, struct sql_column_name, (size_t)list_length(columns));
	foreach(lc, columns)
	{
		const ResTarget *r = lfirst_node(ResTarget, lc);

		s->columns[s->n_columns++] = (struct sql_column_name){
		    dup(c, r->name), at(c, r->location), assigned_part(c, r)};
	}
	s->overriding = overriding[kind];
}

static void
on_conflict(
    struct conv *c, const OnConflictClause *x, struct sql_on_conflict *out)
{
	if (!x)
		return;
	out->action = x->action == ONCONFLICT_UPDATE ? SQL_CONFLICT_UPDATE
						     : SQL_CONFLICT_NOTHING;
	out->position = at(c, x->location);
	if (x->infer) {
		out->target_position = at(c, x->infer->location);
		out->target =
		    index_elems(c, x->infer->indexElems, &out->n_target);
		defer_expr(c, x->infer->whereClause, &out->target_where);
		out->constraint = dup(c, x->infer->conname);
	}
	out->set = assigns(c, x->targetList);
	defer_expr(c, x->whereClause, &out->where);
}

static const char *
row_name(struct conv *c, enum sql_note_kind kind, int location)
{
	const struct sql_note *n = sql_note_take(&c->notes, kind, location);

	return n ? n->name : NULL;
}

static struct sql_targets
returning(struct conv *c, const List *list)
{
	struct sql_targets t = targets(c, list);
	const int location =
	    t.n ? linitial_node(ResTarget, list)->location : -1;

	t.old_name = row_name(c, SQL_NOTE_OLD_NAME, location);
	t.new_name = row_name(c, SQL_NOTE_NEW_NAME, location);
	c->newer_syntax |= t.old_name || t.new_name;
	return t;
}

static struct sql_insert *
insert(struct conv *c, const InsertStmt *q)
{
	struct sql_insert *s = NEW(c->arena, struct sql_insert);

	s->with = with(c, q->withClause);
	s->table = relation(c, q->relation);
	if (q->relation->alias)
		s->alias = dup(c, q->relation->alias->aliasname);
	insert_target(c, q->cols, q->override, s);
	on_conflict(c, q->onConflictClause, &s->conflict);
	s->returning = returning(c, q->returningList);
	defer_select(c, q->selectStmt, &s->source);
	return s;
}

/* WHERE, which for UPDATE and DELETE may name a cursor. */
static void
where(struct conv *c, const Node *n, struct sql_expr **out, const char **cursor)
{
	if (n && IsA(n, CurrentOfExpr))
		*cursor = dup(c, ((const CurrentOfExpr *)n)->cursor_name);
	else
		defer_expr(c, n, out);
}

static struct sql_update *
update(struct conv *c, const UpdateStmt *q)
{
	struct sql_update *s = NEW(c->arena, struct sql_update);

	s->with = with(c, q->withClause);
	s->table = relation(c, q->relation);
	s->only = !q->relation->inh;
	if (q->relation->alias)
		s->alias = dup(c, q->relation->alias->aliasname);
	s->set = assigns(c, q->targetList);
	s->from = from_list(c, q->fromClause, &s->n_from);
	where(c, q->whereClause, &s->where, &s->current_of);
	s->returning = returning(c, q->returningList);
	return s;
}

static struct sql_delete *delete (struct conv *c, const DeleteStmt *q)
{
	struct sql_delete *s = NEW(c->arena, struct sql_delete);

	s->with = with(c, q->withClause);
	s->table = relation(c, q->relation);
	s->only = !q->relation->inh;
	if (q->relation->alias)
		s->alias = dup(c, q->relation->alias->aliasname);
	s->from = from_list(c, q->usingClause, &s->n_from);
	where(c, q->whereClause, &s->where, &s->current_of);
	s->returning = returning(c, q->returningList);
	return s;
}

static void
merge_when(struct conv *c, const MergeWhenClause *w, struct sql_when *out)
{
	out->matched = w->matchKind != MERGE_WHEN_NOT_MATCHED_BY_TARGET;
	out->lacks_source = w->matchKind == MERGE_WHEN_NOT_MATCHED_BY_SOURCE;
	defer_expr(c, w->condition, &out->condition);
	if (w->commandType == CMD_UPDATE) {
		out->action = SQL_ACTION_UPDATE;
		out->set = assigns(c, w->targetList);
	} else if (w->commandType == CMD_DELETE) {
		out->action = SQL_ACTION_DELETE;
	} else if (w->commandType == CMD_INSERT) {
		out->action = SQL_ACTION_INSERT;
		out->insert = NEW(c->arena, struct sql_insert);
		insert_target(c, w->targetList, w->override, out->insert);
		out->values = exprs(c, w->values);
	}
}

static struct sql_merge *
merge(struct conv *c, const MergeStmt *q)
{
	struct sql_merge *s = NEW(c->arena, struct sql_merge);
	const ListCell *lc;

	s->with = with(c, q->withClause);
	s->only = !q->relation->inh;
	s->table = relation(c, q->relation);
	if (q->relation->alias)
		s->alias = dup(c, q->relation->alias->aliasname);
	defer(c, TASK_FROM, q->sourceRelation, &s->source);
	defer_expr(c, q->joinCondition, &s->on);
	s->whens = NEW_N(c->arena, struct sql_when,
	    (size_t)list_length(q->mergeWhenClauses));
	foreach(lc, q->mergeWhenClauses) merge_when(
	    c, lfirst_node(MergeWhenClause, lc), &s->whens[s->n_whens++]);
	s->returning = returning(c, q->returningList);
	c->newer_syntax |= s->returning.n > 0;
	for (uint32_t i = 0; i < s->n_whens; i++)
		c->newer_syntax |= s->whens[i].lacks_source;
	return s;
}
