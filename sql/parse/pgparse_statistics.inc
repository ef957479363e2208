/* Part of pgparse.c: CREATE, ALTER, DROP and COMMENT ON STATISTICS. */

static struct sql_statistics_stmt *
statistics_stmt(struct conv *c, enum sql_statistics_action action,
    const void *name, const char *word)
{
	struct sql_statistics_stmt *s =
	    NEW(c->arena, struct sql_statistics_stmt);

	s->action = action;
	s->text = dup(c, word);
	s->names.items = NEW(c->arena, struct sql_name);
	if (name)
		s->names.items[s->names.n++] = name_of(c, name, -1);
	return s;
}

static struct sql_statistics_stmt *
create_statistics(struct conv *c, const CreateStatsStmt *q)
{
	struct sql_statistics_stmt *s =
	    statistics_stmt(c, SQL_STATISTICS_CREATE, q->defnames, NULL);
	const ListCell *lc;

	if (list_length(q->relations) == 1 &&
	    IsA(linitial(q->relations), RangeVar))
		s->table = relation(c, linitial(q->relations));
	s->if_exists = q->if_not_exists;
	s->kinds = strings(c, q->stat_types, &s->n_kinds);
	s->keys = NEW_N(
	    c->arena, struct sql_index_elem, (size_t)list_length(q->exprs));
	foreach(lc, q->exprs)
	{
		const StatsElem *key = lfirst_node(StatsElem, lc);

		s->keys[s->n_keys].column = dup(c, key->name);
		defer_expr(c, key->expr, &s->keys[s->n_keys++].expr);
	}
	return s;
}

static struct sql_statistics_stmt *
drop_statistics(struct conv *c, const DropStmt *q)
{
	struct sql_statistics_stmt *s =
	    statistics_stmt(c, SQL_STATISTICS_DROP, NULL, NULL);
	const ListCell *lc;

	s->if_exists = q->missing_ok;
	s->names.items =
	    NEW_N(c->arena, struct sql_name, (size_t)list_length(q->objects));
	foreach(lc, q->objects) s->names.items[s->names.n++] =
	    name_of(c, lfirst(lc), -1);
	return s;
}

static struct sql_statistics_stmt *
set_statistics_target(struct conv *c, const AlterStatsStmt *q)
{
	struct sql_statistics_stmt *s =
	    statistics_stmt(c, SQL_STATISTICS_TARGET, q->defnames, NULL);

	s->if_exists = q->missing_ok;
	s->target = q->stxstattarget ? intVal(q->stxstattarget) : -1;
	return s;
}

static bool
convert_statistics(struct conv *c, const Node *n, struct sql_stmt *stmt)
{
	const AlterObjectSchemaStmt *moving = (const AlterObjectSchemaStmt *)n;
	const AlterOwnerStmt *giving = (const AlterOwnerStmt *)n;
	const RenameStmt *renaming = (const RenameStmt *)n;
	const CommentStmt *remark = (const CommentStmt *)n;
	const DropStmt *dropping = (const DropStmt *)n;
	const ObjectType kind = OBJECT_STATISTIC_EXT;
	struct sql_statistics_stmt *s;

	if (IsA(n, CreateStatsStmt))
		s = create_statistics(c, (const CreateStatsStmt *)n);
	else if (IsA(n, AlterStatsStmt))
		s = set_statistics_target(c, (const AlterStatsStmt *)n);
	else if (IsA(n, DropStmt) && dropping->removeType == kind)
		s = drop_statistics(c, dropping);
	else if (IsA(n, CommentStmt) && remark->objtype == kind)
		s = statistics_stmt(
		    c, SQL_STATISTICS_COMMENT, remark->object, remark->comment);
	else if (IsA(n, RenameStmt) && renaming->renameType == kind)
		s = statistics_stmt(c, SQL_STATISTICS_RENAME, renaming->object,
		    renaming->newname);
	else if (IsA(n, AlterObjectSchemaStmt) && moving->objectType == kind)
		s = statistics_stmt(c, SQL_STATISTICS_SCHEMA, moving->object,
		    moving->newschema);
	else if (IsA(n, AlterOwnerStmt) && giving->objectType == kind)
		s = statistics_stmt(c, SQL_STATISTICS_OWNER, giving->object,
		    role_name(c, giving->newowner));
	else
		return false;
	s->special = IsA(n, AlterOwnerStmt) &&
		     giving->newowner->roletype != ROLESPEC_CSTRING;
	stmt->kind = SQL_STMT_STATISTICS;
	stmt->u.statistics = s;
	return true;
}
