/* Part of pgparse.c: roles, role membership, REASSIGN OWNED and DROP OWNED. */

static struct sql_role_lists *
role_lists(struct conv *c, const List *role_options)
{
	struct sql_role_lists *s = NEW(c->arena, struct sql_role_lists);
	const ListCell *lc;

	foreach(lc, role_options)
	{
		const DefElem *d = lfirst_node(DefElem, lc);

		if (strcmp(d->defname, "addroleto") == 0)
			s->in_roles = grantees(c, castNode(List, d->arg));
		else if (strcmp(d->defname, "rolemembers") == 0)
			s->members = grantees(c, castNode(List, d->arg));
		else if (strcmp(d->defname, "adminmembers") == 0)
			s->admins = grantees(c, castNode(List, d->arg));
	}
	return s;
}

static void
create_role(struct conv *c, const CreateRoleStmt *q, struct sql_role *s)
{
	s->word = q->stmt_type == ROLESTMT_USER    ? SQL_ROLE_USER
		  : q->stmt_type == ROLESTMT_GROUP ? SQL_ROLE_GROUP
						   : SQL_ROLE;
	s->name = dup(c, q->role);
	s->options = options(c, q->options);
	s->lists = role_lists(c, q->options);
}

static void
alter_role(struct conv *c, const AlterRoleStmt *q, struct sql_role *s)
{
	s->name = role_name(c, q->role);
	s->special = is_session_role(q->role);
	s->options = options(c, q->options);
	s->lists = role_lists(c, q->options);
	s->lists->drop_members = q->action < 0;
}

static struct sql_grant_role *
grant_role(struct conv *c, const GrantRoleStmt *q)
{
	struct sql_grant_role *s = NEW(c->arena, struct sql_grant_role);
	const ListCell *lc;

	s->revoke = !q->is_grant;
	s->options = options(c, q->opt);
	s->cascade = q->behavior == DROP_CASCADE;
	s->roles = NEW_N(
	    c->arena, const char *, (size_t)list_length(q->granted_roles));
	foreach(lc, q->granted_roles)
	{
		const AccessPriv *role = lfirst_node(AccessPriv, lc);

		if (!role->priv_name || role->cols)
			fail(c, -1, "0LP01",
			    "column names cannot be included in GRANT/REVOKE "
			    "ROLE");
		s->roles[s->n_roles++] = dup(c, role->priv_name);
	}
	s->members = grantees(c, q->grantee_roles);
	s->grantor.kind = SQL_GRANTEE_CURRENT_USER;
	s->has_grantor = q->grantor != NULL;
	if (q->grantor)
		s->grantor = grantee(c, q->grantor);
	return s;
}

static struct sql_owned *
owned(struct conv *c, const Node *n)
{
	struct sql_owned *s = NEW(c->arena, struct sql_owned);

	s->reassign = IsA(n, ReassignOwnedStmt);
	if (s->reassign) {
		s->roles = grantees(c, ((const ReassignOwnedStmt *)n)->roles);
		s->to = grantee(c, ((const ReassignOwnedStmt *)n)->newrole);
	} else {
		s->roles = grantees(c, ((const DropOwnedStmt *)n)->roles);
		s->cascade =
		    ((const DropOwnedStmt *)n)->behavior == DROP_CASCADE;
	}
	return s;
}

static bool
convert_role(struct conv *c, const Node *n, struct sql_stmt *s)
{
	if (IsA(n, GrantRoleStmt)) {
		s->kind = SQL_STMT_GRANT_ROLE;
		s->u.grant_role = grant_role(c, (const GrantRoleStmt *)n);
	} else if (IsA(n, ReassignOwnedStmt) || IsA(n, DropOwnedStmt)) {
		s->kind = SQL_STMT_OWNED;
		s->u.owned = owned(c, n);
	} else {
		return false;
	}
	return true;
}
