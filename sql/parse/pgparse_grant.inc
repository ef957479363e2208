/* Part of pgparse.c: GRANT and REVOKE on objects, ALTER DEFAULT PRIVILEGES. */

static struct sql_grantee
grantee(struct conv *c, const RoleSpec *r)
{
	static const enum sql_grantee_kind kinds[] = {
	    [ROLESPEC_CSTRING] = SQL_GRANTEE_NAME,
	    [ROLESPEC_CURRENT_ROLE] = SQL_GRANTEE_CURRENT_USER,
	    [ROLESPEC_CURRENT_USER] = SQL_GRANTEE_CURRENT_USER,
	    [ROLESPEC_SESSION_USER] = SQL_GRANTEE_SESSION_USER,
	    [ROLESPEC_PUBLIC] = SQL_GRANTEE_PUBLIC,
	};

	return (struct sql_grantee){kinds[r->roletype], role_name(c, r)};
}

static struct sql_grantees
grantees(struct conv *c, const List *list)
{
	struct sql_grantees gs = {
	    NEW_N(c->arena, struct sql_grantee, (size_t)list_length(list)), 0};
	const ListCell *lc;

	foreach (lc, list)
		gs.items[gs.n++] = grantee(c, lfirst_node(RoleSpec, lc));
	return gs;
}

static struct sql_names
granted_names(struct conv *c, const List *list)
{
	struct sql_names ns = {
	    NEW_N(c->arena, struct sql_name, (size_t)list_length(list)), 0};
	const ListCell *lc;

	foreach (lc, list)
		ns.items[ns.n++] = object_name(c, lfirst(lc));
	return ns;
}

static void
granted_kind(struct conv *c, const GrantStmt *q, struct sql_grant *s)
{
	const char *verb = q->is_grant ? "GRANT ON" : "REVOKE ON";

	s->object = object_kind(q->objtype)->object;
	s->routine = q->objtype == OBJECT_FUNCTION    ? "function"
		     : q->objtype == OBJECT_PROCEDURE ? "procedure"
		     : q->objtype == OBJECT_ROUTINE   ? "routine"
						      : NULL;
	if (s->routine)
		s->object = SQL_OBJ_FUNCTION;
	if (q->objtype == OBJECT_PARAMETER_ACL)
		refuse(c, -1, arena_printf(c->arena, "%s PARAMETER", verb));
	if (s->routine)
		s->routines = routine_list(c, q->objtype,
		    q->targtype == ACL_TARGET_OBJECT ? q->objects : NULL);
	if (s->object == SQL_OBJ_OTHER && q->objtype != OBJECT_LARGEOBJECT)
		refuse(c, -1, feature_of(c, verb, q->objtype));
}

static struct sql_grant *
grant_on_objects(struct conv *c, const GrantStmt *q)
{
	struct sql_grant *s = NEW(c->arena, struct sql_grant);
	const ListCell *lc;

	s->revoke = !q->is_grant;
	s->target = q->targtype == ACL_TARGET_OBJECT ? SQL_GRANT_OBJECTS
		    : q->targtype == ACL_TARGET_ALL_IN_SCHEMA
			? SQL_GRANT_ALL_IN_SCHEMA
			: SQL_GRANT_DEFAULTS;
	granted_kind(c, q, s);
	s->names = granted_names(c, q->objects);
	s->privileges = NEW_N(
	    c->arena, struct sql_privilege, (size_t)list_length(q->privileges));
	foreach (lc, q->privileges) {
		const AccessPriv *from = lfirst_node(AccessPriv, lc);
		struct sql_privilege *to = &s->privileges[s->n_privileges++];

		to->name = dup(c, from->priv_name);
		to->columns = strings(c, from->cols, &to->n_columns);
	}
	s->grantees = grantees(c, q->grantees);
	if (q->grantor) {
		s->grantor.items = NEW(c->arena, struct sql_grantee);
		s->grantor.items[s->grantor.n++] = grantee(c, q->grantor);
	}
	s->grant_option = q->grant_option;
	s->cascade = q->behavior == DROP_CASCADE;
	return s;
}

static struct sql_grant *
default_privileges(struct conv *c, const AlterDefaultPrivilegesStmt *q)
{
	struct sql_grant *s = grant_on_objects(c, q->action);
	const ListCell *lc;

	foreach (lc, q->options) {
		const DefElem *d = lfirst_node(DefElem, lc);
		bool schemas = strcmp(d->defname, "schemas") == 0;

		if (schemas ? s->names.n : s->for_roles.n)
			fail(c, d->location, SYNTAX_ERROR,
			    "conflicting or redundant options");
		if (schemas)
			s->names = granted_names(c, castNode(List, d->arg));
		else
			s->for_roles = grantees(c, castNode(List, d->arg));
	}
	return s;
}

static bool
convert_grant(struct conv *c, const Node *n, struct sql_stmt *s)
{
	if (IsA(n, GrantStmt))
		s->u.grant = grant_on_objects(c, (const GrantStmt *)n);
	else if (IsA(n, AlterDefaultPrivilegesStmt))
		s->u.grant = default_privileges(
		    c, (const AlterDefaultPrivilegesStmt *)n);
	else
		return false;
	s->kind = SQL_STMT_GRANT;
	return true;
}
