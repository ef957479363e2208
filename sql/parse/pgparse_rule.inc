/* Part of pgparse.c: CREATE, ALTER, DROP and COMMENT ON RULE. */

static struct sql_stmt *
inner(struct conv *c, const Node *n)
{
	struct sql_stmt *s = NEW(c->arena, struct sql_stmt);

	defer(c, TASK_STMT, n, s);
	return s;
}

static void
create_rule(struct conv *c, const RuleStmt *q, struct sql_rule_stmt *s)
{
	const ListCell *lc;

	if (q->event == CMD_SELECT)
		refuse(c, -1, "CREATE RULE ... ON SELECT");
	s->command = SQL_RULE_CREATE;
	s->name = dup(c, q->rulename);
	s->relation = relation(c, q->relation);
	s->event = q->event == CMD_INSERT   ? SQL_STMT_INSERT
		   : q->event == CMD_UPDATE ? SQL_STMT_UPDATE
					    : SQL_STMT_DELETE;
	s->instead = q->instead;
	s->replace = q->replace;
	defer_expr(c, q->whereClause, &s->where);
	s->actions =
	    NEW_N(c->arena, struct sql_stmt *, list_length(q->actions) + 1);
	foreach(lc, q->actions) s->actions[s->n_actions++] =
	    inner(c, lfirst(lc));
}

static bool
convert_rule(struct conv *c, const Node *n, struct sql_stmt *stmt)
{
	const CommentStmt *remark = (const CommentStmt *)n;
	const RenameStmt *renaming = (const RenameStmt *)n;
	const DropStmt *dropping = (const DropStmt *)n;
	struct sql_rule_stmt *s;

	if (!IsA(n, RuleStmt) &&
	    !(IsA(n, RenameStmt) && renaming->renameType == OBJECT_RULE) &&
	    !(IsA(n, DropStmt) && dropping->removeType == OBJECT_RULE) &&
	    !(IsA(n, CommentStmt) && remark->objtype == OBJECT_RULE))
		return false;
	stmt->kind = SQL_STMT_RULE;
	stmt->u.rule = s = NEW(c->arena, struct sql_rule_stmt);
	if (IsA(n, RuleStmt)) {
		create_rule(c, (const RuleStmt *)n, s);
	} else if (IsA(n, RenameStmt)) {
		s->command = SQL_RULE_RENAME;
		s->name = dup(c, renaming->subname);
		s->relation = relation(c, renaming->relation);
		s->text = dup(c, renaming->newname);
	} else if (IsA(n, DropStmt)) {
		s->command = SQL_RULE_DROP;
		s->if_exists = dropping->missing_ok;
		s->name =
		    name_on_table(c, linitial(dropping->objects), &s->relation);
	} else {
		s->command = SQL_RULE_COMMENT;
		s->text = dup(c, remark->comment);
		s->name = name_on_table(
		    c, (const List *)remark->object, &s->relation);
	}
	return true;
}
