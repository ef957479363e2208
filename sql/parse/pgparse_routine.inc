/* Part of pgparse.c: DO, and the commands on functions and procedures. */

static void set(struct conv *c, const VariableSetStmt *q, struct sql_set *s);

static void
routine_option(struct conv *c, const DefElem *d, struct sql_routine *r)
{
	const char *name = d->defname;

	if (strcmp(name, "as") == 0 && IsA(d->arg, String)) {
		r->body = dup(c, strVal(d->arg));
	} else if (strcmp(name, "as") == 0) {
		r->body = dup(c, strVal(linitial((List *)d->arg)));
		r->two_bodies = list_length((List *)d->arg) > 1;
	} else if (strcmp(name, "language") == 0) {
		r->language = dup(c, strVal(d->arg));
	} else if (strcmp(name, "set") == 0) {
		set(c, (const VariableSetStmt *)d->arg, &r->sets[r->n_sets++]);
	} else if (strcmp(name, "transform") == 0 ||
		   strcmp(name, "support") == 0) {
		refuse(c, d->location, "function options of this kind");
	} else {
		r->options.items[r->options.n++] = option(c, d);
	}
}

static void
routine_options(struct conv *c, const List *list, struct sql_routine *r)
{
	size_t n = (size_t)list_length(list);

	r->options.items = NEW_N(c->arena, struct sql_option, n);
	r->sets = NEW_N(c->arena, struct sql_set, n);
	for (int i = 0; i < list_length(list) && !c->err; i++) {
		const DefElem *d = list_nth(list, i);

		for (int k = 0; k < i && strcmp(d->defname, "set") != 0; k++)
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
		struct sql_routine_arg *arg = &s->args[s->n_args++];

		arg->name = dup(c, p->name);
		arg->type = type_of(c, p->argType);
		arg->variadic = p->mode == FUNC_PARAM_VARIADIC;
		arg->table = p->mode == FUNC_PARAM_TABLE;
		arg->in = p->mode != FUNC_PARAM_OUT && !arg->table;
		arg->out = !arg->in || p->mode == FUNC_PARAM_INOUT;
		arg->explicit_mode = p->mode != FUNC_PARAM_DEFAULT;
		defer_expr(c, p->defexpr, &arg->default_value);
	}
}

static bool
is_routine(ObjectType type)
{
	return type == OBJECT_FUNCTION || type == OBJECT_PROCEDURE ||
	       type == OBJECT_ROUTINE || type == OBJECT_AGGREGATE;
}

/* A command on n existing routines, which add_routine lists. */
static struct sql_routine *
new_routines(struct conv *c, ObjectType type, int n)
{
	struct sql_routine *r = NEW(c->arena, struct sql_routine);

	r->word = type == OBJECT_FUNCTION    ? SQL_WORD_FUNCTION
		  : type == OBJECT_PROCEDURE ? SQL_WORD_PROCEDURE
		  : type == OBJECT_ROUTINE   ? SQL_WORD_ROUTINE
					     : SQL_WORD_AGGREGATE;
	r->signatures = NEW_N(c->arena, struct sql_signature, (size_t)n);
	return r;
}

static void
add_routine(struct conv *c, const void *object, struct sql_routine *r)
{
	const ObjectWithArgs *o = object;
	struct sql_signature *s = &r->signatures[r->n_signatures++];

	signature(c, o->objname, o->objfuncargs, s);
	s->any_args = o->args_unspecified;
}

static struct sql_routine *
routine_list(struct conv *c, ObjectType type, const List *objects)
{
	struct sql_routine *r = new_routines(c, type, list_length(objects));
	const ListCell *lc;

	foreach (lc, objects)
		add_routine(c, lfirst(lc), r);
	return r;
}

static struct sql_routine *
create_function(struct conv *c, const CreateFunctionStmt *q)
{
	struct sql_routine *r = new_routines(
	    c, q->is_procedure ? OBJECT_PROCEDURE : OBJECT_FUNCTION, 1);

	r->replace = q->replace;
	r->n_signatures = 1;
	signature(c, q->funcname, q->parameters, r->signatures);
	r->returns = type_of(c, q->returnType);
	routine_options(c, q->options, r);
	r->standard_body = q->sql_body;
	return r;
}

/* NULL unless the argument is an operator or a string. */
static struct sql_typename *
sort_operator(struct conv *c, Node *arg)
{
	struct sql_typename *op = NEW(c->arena, struct sql_typename);

	if (arg && IsA(arg, List)) {
		const List *names = (const List *)arg;
		int n = list_length(names);

		if (n > 1)
			op->name.schema =
			    dup(c, strVal(list_nth(names, n - 2)));
		arg = llast(names);
	}
	if (!arg || !IsA(arg, String))
		return NULL;
	op->name.name = dup(c, strVal(arg));
	return op;
}

static struct sql_attribute
aggregate_attribute(struct conv *c, const DefElem *d)
{
	struct sql_attribute x = {.option = {.name = dup(c, d->defname)}};
	struct sql_typename *quoted;

	if (strcmp(d->defname, "sortop") == 0) {
		x.name = sort_operator(c, d->arg);
		return x;
	}
	/* The argument list after a function's name is ignored. */
	if (d->arg && IsA(d->arg, TypeName) && strstr(d->defname, "func"))
		((TypeName *)d->arg)->typmods = NIL;
	x.option = option(c, d);
	if (d->arg && IsA(d->arg, TypeName)) {
		x.name = type_of(c, (const TypeName *)d->arg);
	} else if (d->arg && IsA(d->arg, String)) {
		x.name = quoted = NEW(c->arena, struct sql_typename);
		quoted->name.name = dup(c, strVal(d->arg));
	}
	return x;
}

static struct sql_routine *
create_aggregate(struct conv *c, const DefineStmt *q)
{
	struct sql_routine *r = new_routines(c, OBJECT_AGGREGATE, 1);
	const ListCell *lc;

	if (!q->oldstyle && intVal(lsecond(q->args)) >= 0)
		refuse(c, -1, "user-defined ordered-set aggregates");
	r->replace = q->replace;
	r->n_signatures = 1;
	signature(c, q->defnames, q->oldstyle ? NIL : linitial(q->args),
	    r->signatures);
	r->signatures->any_args = q->oldstyle;
	r->attributes = NEW_N(
	    c->arena, struct sql_attribute, (size_t)list_length(q->definition));
	foreach (lc, q->definition)
		r->attributes[r->n_attributes++] =
		    aggregate_attribute(c, lfirst(lc));
	return r;
}

/* NULL if the object is no routine. */
static struct sql_routine *
altered_routine(struct conv *c, ObjectType type, const void *object,
    enum sql_routine_action action, const char *to)
{
	struct sql_routine *r;

	if (!is_routine(type))
		return NULL;
	r = new_routines(c, type, 1);
	add_routine(c, object, r);
	r->action = action;
	r->to = dup(c, to);
	return r;
}

static struct sql_routine *
alter_routine(struct conv *c, const Node *n)
{
	const AlterObjectSchemaStmt *move = (const AlterObjectSchemaStmt *)n;
	const AlterFunctionStmt *alter = (const AlterFunctionStmt *)n;
	const AlterOwnerStmt *give = (const AlterOwnerStmt *)n;
	const RenameStmt *rename = (const RenameStmt *)n;
	const CommentStmt *note = (const CommentStmt *)n;
	struct sql_routine *r;

	switch (nodeTag(n)) {
	case T_AlterFunctionStmt:
		r = altered_routine(
		    c, alter->objtype, alter->func, SQL_ROUTINE_OPTIONS, NULL);
		if (r)
			routine_options(c, alter->actions, r);
		return r;
	case T_RenameStmt:
		return altered_routine(c, rename->renameType, rename->object,
		    SQL_ROUTINE_RENAME, rename->newname);
	case T_AlterObjectSchemaStmt:
		return altered_routine(c, move->objectType, move->object,
		    SQL_ROUTINE_SCHEMA, move->newschema);
	case T_AlterOwnerStmt:
		r = altered_routine(c, give->objectType, give->object,
		    SQL_ROUTINE_OWNER, role_name(c, give->newowner));
		if (r)
			r->special = is_session_role(give->newowner);
		return r;
	case T_CommentStmt:
		return altered_routine(c, note->objtype, note->object,
		    SQL_ROUTINE_COMMENT, note->comment);
	default:
		return NULL;
	}
}

static bool
convert_routine(struct conv *c, const Node *n, struct sql_stmt *s)
{
	const DropStmt *drop = (const DropStmt *)n;
	struct sql_routine *r = alter_routine(c, n);

	if (r) {
		s->kind = SQL_STMT_ALTER_FUNCTION;
	} else if (IsA(n, DoStmt)) {
		s->kind = SQL_STMT_DO;
		r = NEW(c->arena, struct sql_routine);
		routine_options(c, ((const DoStmt *)n)->args, r);
	} else if (IsA(n, CreateFunctionStmt)) {
		s->kind = SQL_STMT_CREATE_FUNCTION;
		r = create_function(c, (const CreateFunctionStmt *)n);
	} else if (IsA(n, DefineStmt) &&
		   ((const DefineStmt *)n)->kind == OBJECT_AGGREGATE) {
		s->kind = SQL_STMT_CREATE_FUNCTION;
		r = create_aggregate(c, (const DefineStmt *)n);
	} else if (IsA(n, DropStmt) && is_routine(drop->removeType)) {
		s->kind = SQL_STMT_DROP_FUNCTION;
		r = routine_list(c, drop->removeType, drop->objects);
		r->if_exists = drop->missing_ok;
		r->cascade = drop->behavior == DROP_CASCADE;
	} else {
		return false;
	}
	s->u.routine = r;
	return true;
}
