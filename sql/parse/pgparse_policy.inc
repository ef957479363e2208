/* Part of pgparse.c: CREATE, ALTER, DROP and COMMENT ON POLICY. */

static char
policy_command(const char *name)
{
	static const char *const names[] = {
	    "select", "insert", "update", "delete"};

	for (size_t i = 0; i < lengthof(names); i++)
		if (strcmp(name, names[i]) == 0)
			return "rawd"[i];
	return '*';
}

static void
create_policy(struct conv *c, const CreatePolicyStmt *q, struct sql_policy *s)
{
	s->action = SQL_POLICY_CREATE;
	s->name = dup(c, q->policy_name);
	s->table = relation(c, q->table);
	s->command = policy_command(q->cmd_name);
	s->restrictive = !q->permissive;
	s->roles = grantees(c, q->roles);
	defer_expr(c, q->qual, &s->visible);
	defer_expr(c, q->with_check, &s->check);
}

static void
alter_policy(struct conv *c, const AlterPolicyStmt *q, struct sql_policy *s)
{
	s->action = SQL_POLICY_ALTER;
	s->name = dup(c, q->policy_name);
	s->table = relation(c, q->table);
	s->roles = grantees(c, q->roles);
	defer_expr(c, q->qual, &s->visible);
	defer_expr(c, q->with_check, &s->check);
}

/* The grammar appends the name of a policy or rule to that of its table. */
static const char *
name_on_table(struct conv *c, const List *l, struct sql_name *table)
{
	int n = list_length(l);

	table->name = dup(c, strVal(list_nth(l, n - 2)));
	if (n > 2)
		table->schema = dup(c, strVal(list_nth(l, n - 3)));
	if (n > 3)
		table->catalog = dup(c, strVal(list_nth(l, n - 4)));
	return dup(c, strVal(llast(l)));
}

static bool
convert_policy(struct conv *c, const Node *n, struct sql_stmt *stmt)
{
	const CommentStmt *remark = (const CommentStmt *)n;
	const RenameStmt *renaming = (const RenameStmt *)n;
	const DropStmt *dropping = (const DropStmt *)n;
	struct sql_policy *s;

	if (!IsA(n, CreatePolicyStmt) && !IsA(n, AlterPolicyStmt) &&
	    !(IsA(n, RenameStmt) && renaming->renameType == OBJECT_POLICY) &&
	    !(IsA(n, DropStmt) && dropping->removeType == OBJECT_POLICY) &&
	    !(IsA(n, CommentStmt) && remark->objtype == OBJECT_POLICY))
		return false;
	stmt->kind = SQL_STMT_POLICY;
	stmt->u.policy = s = NEW(c->arena, struct sql_policy);
	if (IsA(n, CreatePolicyStmt)) {
		create_policy(c, (const CreatePolicyStmt *)n, s);
	} else if (IsA(n, AlterPolicyStmt)) {
		alter_policy(c, (const AlterPolicyStmt *)n, s);
	} else if (IsA(n, RenameStmt)) {
		s->action = SQL_POLICY_RENAME;
		s->name = dup(c, renaming->subname);
		s->table = relation(c, renaming->relation);
		s->text = dup(c, renaming->newname);
	} else if (IsA(n, DropStmt)) {
		s->action = SQL_POLICY_DROP;
		s->if_exists = dropping->missing_ok;
		s->name =
		    name_on_table(c, linitial(dropping->objects), &s->table);
	} else {
		s->action = SQL_POLICY_COMMENT;
		s->text = dup(c, remark->comment);
		s->name =
		    name_on_table(c, (const List *)remark->object, &s->table);
	}
	return true;
}
