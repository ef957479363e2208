/* Part of pgparse.c: windows and grouping sets. */

static enum sql_frame_bound
frame_start(int options)
{
	if (options & FRAMEOPTION_START_UNBOUNDED_PRECEDING)
		return SQL_BOUND_UNBOUNDED;
	if (options & FRAMEOPTION_START_CURRENT_ROW)
		return SQL_BOUND_CURRENT;
	return options & FRAMEOPTION_START_OFFSET_PRECEDING
		   ? SQL_BOUND_PRECEDING
		   : SQL_BOUND_FOLLOWING;
}

static enum sql_frame_bound
frame_end(int options)
{
	if (options & FRAMEOPTION_END_UNBOUNDED_FOLLOWING)
		return SQL_BOUND_UNBOUNDED;
	if (options & FRAMEOPTION_END_CURRENT_ROW)
		return SQL_BOUND_CURRENT;
	return options & FRAMEOPTION_END_OFFSET_PRECEDING ? SQL_BOUND_PRECEDING
							  : SQL_BOUND_FOLLOWING;
}

static void
window_into(struct conv *c, const WindowDef *w, struct sql_window *out)
{
	int o = w->frameOptions;

	out->name = dup(c, w->name);
	out->base = dup(c, w->refname);
	out->position = at(c, w->location);
	out->partition = exprs(c, w->partitionClause);
	out->order = orders(c, w->orderClause);
	out->has_frame = o & FRAMEOPTION_NONDEFAULT;
	out->frame = (struct sql_frame){
	    .unit = o & FRAMEOPTION_ROWS     ? SQL_FRAME_ROWS
		    : o & FRAMEOPTION_GROUPS ? SQL_FRAME_GROUPS
					     : SQL_FRAME_RANGE,
	    .bounds = {frame_start(o), frame_end(o)},
	    .exclude = o & FRAMEOPTION_EXCLUDE_CURRENT_ROW ? SQL_EXCLUDE_ROW
		       : o & FRAMEOPTION_EXCLUDE_GROUP     ? SQL_EXCLUDE_GROUP
		       : o & FRAMEOPTION_EXCLUDE_TIES      ? SQL_EXCLUDE_TIES
							   : SQL_EXCLUDE_NONE};
	defer_expr(c, w->startOffset, &out->offsets[0]);
	defer_expr(c, w->endOffset, &out->offsets[1]);
}

static const struct sql_window *
over_clause(struct conv *c, const WindowDef *w)
{
	struct sql_window *out;

	if (!w)
		return NULL;
	out = NEW(c->arena, struct sql_window);
	window_into(c, w, out);
	return out;
}

static void
window_clause(struct conv *c, const List *list, struct sql_select *s)
{
	const ListCell *lc;

	s->windows =
	    NEW_N(c->arena, struct sql_window, (size_t)list_length(list));
	foreach (lc, list)
		window_into(
		    c, lfirst_node(WindowDef, lc), &s->windows[s->n_windows++]);
}

static struct sql_expr *
grouping_call(struct conv *c, enum sql_call_form form, const char *name,
    int location, const List *args)
{
	struct sql_expr *e = new_expr(c, SQL_E_CALL, location);
	struct sql_call *k = NEW(c->arena, struct sql_call);
	struct sql_exprs es = exprs(c, args);

	k->form = form;
	k->name = (struct sql_name){.name = name, .position = e->position};
	e->args = es.items;
	e->n_args = es.n;
	e->u.call = k;
	return e;
}

/* A GroupingFunc or a GroupingSet. */
static struct sql_expr *
grouping(struct conv *c, const Node *n)
{
	const GroupingFunc *f = (const GroupingFunc *)n;
	const GroupingSet *s = (const GroupingSet *)n;

	if (IsA(n, GroupingFunc))
		return grouping_call(
		    c, SQL_CALL_GROUPING, "grouping", f->location, f->args);
	switch (s->kind) {
	case GROUPING_SET_ROLLUP:
		return grouping_call(
		    c, SQL_CALL_ROLLUP, "rollup", s->location, s->content);
	case GROUPING_SET_CUBE:
		return grouping_call(
		    c, SQL_CALL_CUBE, "cube", s->location, s->content);
	case GROUPING_SET_SETS:
		return grouping_call(
		    c, SQL_CALL_SETS, "grouping sets", s->location, s->content);
	default:
		return grouping_call(
		    c, SQL_CALL_EMPTY_SET, "", s->location, NIL);
	}
}
