/* CREATE, DROP and COMMENT ON TRIGGER. */

static void
trigger_transitions(
    struct conv *c, const List *list, struct sql_create_trigger *s)
{
	const ListCell *lc;

	s->transitions = NEW_N(
	    c->arena, struct sql_transition, (size_t)list_length(list) + 1);
	foreach (lc, list) {
		const TriggerTransition *t = lfirst_node(TriggerTransition, lc);

		s->transitions[s->n_transitions++] = (struct sql_transition){
		    dup(c, t->name), t->isNew, t->isTable};
	}
}

static struct sql_create_trigger *
create_trigger(struct conv *c, const CreateTrigStmt *q)
{
	struct sql_create_trigger *s = NEW(c->arena, struct sql_create_trigger);

	s->name = dup(c, q->trigname);
	s->table = relation(c, q->relation);
	s->function = name_of(c, q->funcname, -1);
	s->type =
	    (uint32_t)(q->timing | q->events) | (q->row ? CL_TRIGGER_ROW : 0);
	s->args = strings(c, q->args, &s->n_args);
	s->columns = strings(c, q->columns, &s->n_columns);
	if (q->whenClause)
		defer_expr(c, q->whenClause, &s->when);
	trigger_transitions(c, q->transitionRels, s);
	s->replace = q->replace;
	s->constraint = q->isconstraint;
	s->deferrable = q->deferrable;
	s->initially_deferred = q->initdeferred;
	if (q->constrrel)
		s->referenced = relation(c, q->constrrel);
	return s;
}

/* Splits the table's name and the trigger's, which comes last. */
static const char *
trigger_on(struct conv *c, const List *parts, struct sql_name *table)
{
	int n = list_length(parts);

	if (n > 4)
		fail(c, -1, SYNTAX_ERROR,
		    "improper relation name (too many dotted names)");
	table->name = dup(c, strVal(list_nth(parts, n - 2)));
	table->schema = n > 2 ? dup(c, strVal(list_nth(parts, n - 3))) : NULL;
	table->catalog = n > 3 ? dup(c, strVal(list_nth(parts, n - 4))) : NULL;
	return dup(c, strVal(llast(parts)));
}

static bool
convert_trigger(struct conv *c, const Node *n, struct sql_stmt *s)
{
	const CommentStmt *comment = (const CommentStmt *)n;
	const DropStmt *drop = (const DropStmt *)n;

	if (IsA(n, CreateTrigStmt)) {
		s->kind = SQL_STMT_CREATE_TRIGGER;
		s->u.create_trigger =
		    create_trigger(c, (const CreateTrigStmt *)n);
	} else if (IsA(n, DropStmt) && drop->removeType == OBJECT_TRIGGER) {
		s->kind = SQL_STMT_DROP;
		s->u.drop = (struct sql_drop){.object = SQL_OBJ_TRIGGER,
		    .names = {.items = NEW(c->arena, struct sql_name), .n = 1},
		    .if_exists = drop->missing_ok,
		    .cascade = drop->behavior == DROP_CASCADE};
		s->u.drop.trigger = trigger_on(
		    c, linitial(drop->objects), s->u.drop.names.items);
	} else if (IsA(n, CommentStmt) && comment->objtype == OBJECT_TRIGGER) {
		s->kind = SQL_STMT_COMMENT;
		s->u.comment = (struct sql_comment){.object = SQL_OBJ_TRIGGER,
		    .text = dup(c, comment->comment)};
		s->u.comment.part = trigger_on(
		    c, (const List *)comment->object, &s->u.comment.name);
	} else {
		return false;
	}
	return true;
}
