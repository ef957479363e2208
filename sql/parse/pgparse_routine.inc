/* Part of pgparse.c: DO, CREATE FUNCTION and DROP FUNCTION. */

static void
routine_option(struct conv *c, const DefElem *d, struct sql_routine *r)
{
	const char *name = d->defname;

	if (strcmp(name, "as") == 0 && IsA(d->arg, String))
		r->body = dup(c, strVal(d->arg));
	else if (strcmp(name, "as") == 0 && list_length((List *)d->arg) == 1)
		r->body = dup(c, strVal(linitial((List *)d->arg)));
	else if (strcmp(name, "language") == 0)
		r->language = dup(c, strVal(d->arg));
	else if (strcmp(name, "strict") == 0)
		r->strict = boolVal(d->arg);
	else if (strcmp(name, "volatility") == 0)
		r->read_only = strcmp(strVal(d->arg), "volatile") != 0;
	else if (strcmp(name, "security") == 0)
		r->security_definer = boolVal(d->arg);
	/* The planner needs no hints for a temporary function. */
	else if (strcmp(name, "cost") != 0 && strcmp(name, "rows") != 0 &&
		 strcmp(name, "parallel") != 0 && strcmp(name, "leakproof") != 0)
		refuse(c, d->location, "function options of this kind");
}

static void
routine_options(struct conv *c, const List *list, struct sql_routine *r)
{
	for (int i = 0; i < list_length(list) && !c->err; i++) {
		const DefElem *d = list_nth(list, i);

		for (int k = 0; k < i; k++)
			if (strcmp(((const DefElem *)list_nth(list, k))->defname,
				d->defname) == 0)
				fail(c, d->location, SYNTAX_ERROR,
				    "conflicting or redundant options");
		routine_option(c, d, r);
	}
}

static void
signature(struct conv *c, const List *name, const List *params,
    struct sql_signature *s)
{
	const ListCell *lc;

	s->name = name_of(c, name, -1);
	s->args = NEW_N(
	    c->arena, struct sql_routine_arg, (size_t)list_length(params));
	foreach (lc, params) {
		const FunctionParameter *p = lfirst(lc);
		bool only_out =
		    p->mode == FUNC_PARAM_OUT || p->mode == FUNC_PARAM_TABLE;

		if (p->defexpr)
			refuse(c, -1, "default values of function arguments");
		s->args[s->n_args++] = (struct sql_routine_arg){dup(c, p->name),
		    type_of(c, p->argType), !only_out,
		    only_out || p->mode == FUNC_PARAM_INOUT};
	}
}

static void
create_function(
    struct conv *c, const CreateFunctionStmt *q, struct sql_routine *r)
{
	const ListCell *lc;

	if (q->is_procedure || list_length(q->funcname) != 2 ||
	    strcmp(strVal(linitial(q->funcname)), "pg_temp") != 0)
		refuse(c, -1,
		    q->is_procedure ? "CREATE PROCEDURE" : "CREATE FUNCTION");
	if (q->sql_body)
		refuse(c, -1, "functions in SQL");
	foreach (lc, q->parameters)
		if (((const FunctionParameter *)lfirst(lc))->mode ==
		    FUNC_PARAM_VARIADIC)
			refuse(c, -1, "variadic functions");
	r->replace = q->replace;
	r->signatures = NEW(c->arena, struct sql_signature);
	r->n_signatures = 1;
	signature(c, q->funcname, q->parameters, r->signatures);
	if (q->returnType)
		r->returns = type_of(c, q->returnType);
	routine_options(c, q->options, r);
}

static void
drop_function(struct conv *c, const DropStmt *q, struct sql_routine *r)
{
	const ListCell *lc;

	r->if_exists = q->missing_ok;
	r->signatures = NEW_N(
	    c->arena, struct sql_signature, (size_t)list_length(q->objects));
	foreach (lc, q->objects) {
		const ObjectWithArgs *o = lfirst(lc);
		struct sql_signature *s = &r->signatures[r->n_signatures++];

		signature(c, o->objname, o->objfuncargs, s);
		s->any_args = o->args_unspecified;
	}
}

static bool
convert_routine(struct conv *c, const Node *n, struct sql_stmt *s)
{
	if (IsA(n, DoStmt))
		s->kind = SQL_STMT_DO;
	else if (IsA(n, CreateFunctionStmt))
		s->kind = SQL_STMT_CREATE_FUNCTION;
	else if (IsA(n, DropStmt) &&
		 ((const DropStmt *)n)->removeType == OBJECT_FUNCTION)
		s->kind = SQL_STMT_DROP_FUNCTION;
	else
		return false;
	s->u.routine = NEW(c->arena, struct sql_routine);
	if (IsA(n, DoStmt))
		routine_options(c, ((const DoStmt *)n)->args, s->u.routine);
	else if (IsA(n, DropStmt))
		drop_function(c, (const DropStmt *)n, s->u.routine);
	else
		create_function(c, (const CreateFunctionStmt *)n, s->u.routine);
	return true;
}
