/* Part of pgparse.c: CREATE, ALTER, DROP. */

/* ---- objects ---- */

static const struct object_kind {
	ObjectType type;
	enum sql_object object;
	const char *words;
} object_kinds[] = {
    {OBJECT_TABLE, SQL_OBJ_TABLE, "TABLE"},
    {OBJECT_INDEX, SQL_OBJ_INDEX, "INDEX"},
    {OBJECT_SCHEMA, SQL_OBJ_SCHEMA, "SCHEMA"},
    {OBJECT_DATABASE, SQL_OBJ_DATABASE, "DATABASE"},
    {OBJECT_ROLE, SQL_OBJ_ROLE, "ROLE"},
    {OBJECT_COLUMN, SQL_OBJ_COLUMN, "COLUMN"},
    {OBJECT_TABCONSTRAINT, SQL_OBJ_CONSTRAINT, "CONSTRAINT"},
    {OBJECT_VIEW, SQL_OBJ_VIEW, "VIEW"},
    {OBJECT_MATVIEW, SQL_OBJ_MATERIALIZED_VIEW, "MATERIALIZED VIEW"},
    {OBJECT_SEQUENCE, SQL_OBJ_SEQUENCE, "SEQUENCE"},
    {OBJECT_TYPE, SQL_OBJ_TYPE, "TYPE"},
    {OBJECT_DOMAIN, SQL_OBJ_DOMAIN, "DOMAIN"},
    {OBJECT_FUNCTION, SQL_OBJ_FUNCTION, "FUNCTION"},
    {OBJECT_EXTENSION, SQL_OBJ_EXTENSION, "EXTENSION"},
    {OBJECT_ACCESS_METHOD, SQL_OBJ_OTHER, "ACCESS METHOD"},
    {OBJECT_AGGREGATE, SQL_OBJ_OTHER, "AGGREGATE"},
    {OBJECT_ATTRIBUTE, SQL_OBJ_OTHER, "ATTRIBUTE"},
    {OBJECT_CAST, SQL_OBJ_OTHER, "CAST"},
    {OBJECT_COLLATION, SQL_OBJ_OTHER, "COLLATION"},
    {OBJECT_CONVERSION, SQL_OBJ_OTHER, "CONVERSION"},
    {OBJECT_DOMCONSTRAINT, SQL_OBJ_OTHER, "DOMAIN CONSTRAINT"},
    {OBJECT_EVENT_TRIGGER, SQL_OBJ_OTHER, "EVENT TRIGGER"},
    {OBJECT_FDW, SQL_OBJ_OTHER, "FOREIGN DATA WRAPPER"},
    {OBJECT_FOREIGN_SERVER, SQL_OBJ_OTHER, "SERVER"},
    {OBJECT_FOREIGN_TABLE, SQL_OBJ_OTHER, "FOREIGN TABLE"},
    {OBJECT_LANGUAGE, SQL_OBJ_OTHER, "LANGUAGE"},
    {OBJECT_LARGEOBJECT, SQL_OBJ_OTHER, "LARGE OBJECT"},
    {OBJECT_OPCLASS, SQL_OBJ_OTHER, "OPERATOR CLASS"},
    {OBJECT_OPERATOR, SQL_OBJ_OTHER, "OPERATOR"},
    {OBJECT_OPFAMILY, SQL_OBJ_OTHER, "OPERATOR FAMILY"},
    {OBJECT_POLICY, SQL_OBJ_OTHER, "POLICY"},
    {OBJECT_PROCEDURE, SQL_OBJ_OTHER, "PROCEDURE"},
    {OBJECT_PUBLICATION, SQL_OBJ_OTHER, "PUBLICATION"},
    {OBJECT_ROUTINE, SQL_OBJ_OTHER, "ROUTINE"},
    {OBJECT_RULE, SQL_OBJ_OTHER, "RULE"},
    {OBJECT_STATISTIC_EXT, SQL_OBJ_OTHER, "STATISTICS"},
    {OBJECT_SUBSCRIPTION, SQL_OBJ_OTHER, "SUBSCRIPTION"},
    {OBJECT_TABLESPACE, SQL_OBJ_OTHER, "TABLESPACE"},
    {OBJECT_TRANSFORM, SQL_OBJ_OTHER, "TRANSFORM"},
    {OBJECT_TRIGGER, SQL_OBJ_TRIGGER, "TRIGGER"},
    {OBJECT_TSCONFIGURATION, SQL_OBJ_OTHER, "TEXT SEARCH CONFIGURATION"},
    {OBJECT_TSDICTIONARY, SQL_OBJ_OTHER, "TEXT SEARCH DICTIONARY"},
    {OBJECT_TSPARSER, SQL_OBJ_OTHER, "TEXT SEARCH PARSER"},
    {OBJECT_TSTEMPLATE, SQL_OBJ_OTHER, "TEXT SEARCH TEMPLATE"},
    {OBJECT_USER_MAPPING, SQL_OBJ_OTHER, "USER MAPPING"},
};

static const struct object_kind *
object_kind(ObjectType t)
{
	static const struct object_kind other = {
	    OBJECT_TABLE, SQL_OBJ_OTHER, "OBJECT"};

	for (size_t i = 0; i < lengthof(object_kinds); i++)
		if (object_kinds[i].type == t)
			return &object_kinds[i];
	return &other;
}

/* "DROP" of "VIEW" as a feature. */
static const char *
feature_of(struct conv *c, const char *verb, ObjectType t)
{
	return arena_printf(c->arena, "%s %s", verb, object_kind(t)->words);
}

/* The name of an object, in whichever node the grammar puts it. */
static struct sql_name
object_name(struct conv *c, const Node *n)
{
	switch (nodeTag(n)) {
	case T_List:
		/* Not only names: casts and operators have types in them. */
		if (IsA(linitial((const List *)n), String))
			return name_of(c, (const List *)n, -1);
		break;
	case T_String:
		return (struct sql_name){.name = dup(c, strVal(n))};
	case T_Integer: /* the OID of a large object */
		return (struct sql_name){
		    .name = arena_printf(c->arena, "%d", intVal(n))};
	case T_Float:
		return (struct sql_name){
		    .name = dup(c, ((const Float *)n)->fval)};
	case T_TypeName:
		return name_of(c, ((const TypeName *)n)->names,
		    ((const TypeName *)n)->location);
	case T_ObjectWithArgs:
		return name_of(c, ((const ObjectWithArgs *)n)->objname, -1);
	case T_RangeVar:
		return relation(c, (const RangeVar *)n);
	default:
		break;
	}
	return (struct sql_name){.name = "?"};
}

static bool
is_session_role(const RoleSpec *r)
{
	return r && r->roletype != ROLESPEC_CSTRING &&
	       r->roletype != ROLESPEC_PUBLIC;
}

static void
drop(struct conv *c, const DropStmt *q, struct sql_drop *s)
{
	const struct object_kind *k = object_kind(q->removeType);
	const ListCell *lc;

	s->object = k->object;
	s->other = k->words;
	s->if_exists = q->missing_ok;
	s->cascade = q->behavior == DROP_CASCADE;
	s->concurrently = q->concurrent;
	s->names.items =
	    NEW_N(c->arena, struct sql_name, (size_t)list_length(q->objects));
	foreach(lc, q->objects) s->names.items[s->names.n++] =
	    object_name(c, lfirst(lc));
}

static void
drop_role(struct conv *c, const DropRoleStmt *q, struct sql_drop *s)
{
	const ListCell *lc;

	s->object = SQL_OBJ_ROLE;
	s->other = "ROLE";
	s->if_exists = q->missing_ok;
	s->names.items =
	    NEW_N(c->arena, struct sql_name, (size_t)list_length(q->roles));
	foreach(lc, q->roles)
	{
		const RoleSpec *r = lfirst_node(RoleSpec, lc);

		if (r->roletype != ROLESPEC_CSTRING)
			fail(c, -1, "22023",
			    "cannot use special role specifier in DROP ROLE");
		s->names.items[s->names.n++] = (struct sql_name){
		    .name = role_name(c, r), .position = at(c, r->location)};
	}
}

static void
drop_database(struct conv *c, const DropdbStmt *q, struct sql_drop *s)
{
	s->object = SQL_OBJ_DATABASE;
	s->other = "DATABASE";
	s->if_exists = q->missing_ok;
	s->force = q->options;
	s->names.n = 1;
	s->names.items = NEW(c->arena, struct sql_name);
	s->names.items->name = dup(c, q->dbname);
}

/* Column and constraint: the last part of the list is the part. */
static void
comment(struct conv *c, const CommentStmt *q, struct sql_comment *s)
{
	const List *l = (const List *)q->object;

	s->object = object_kind(q->objtype)->object;
	s->text = dup(c, q->comment);
	if (q->objtype == OBJECT_DOMCONSTRAINT) {
		s->object = SQL_OBJ_CONSTRAINT;
		s->of_domain = true;
		s->name = object_name(c, linitial(l));
		s->part = dup(c, strVal(llast(l)));
		return;
	}
	if (q->objtype != OBJECT_COLUMN && q->objtype != OBJECT_TABCONSTRAINT) {
		if (s->object == SQL_OBJ_OTHER)
			refuse(c, -1, feature_of(c, "COMMENT ON", q->objtype));
		s->name = object_name(c, q->object);
		s->array = IsA(q->object, TypeName) &&
			   ((const TypeName *)q->object)->arrayBounds;
		return;
	}
	s->part = dup(c, strVal(llast(l)));
	if (list_length(l) < 2) {
		fail(c, -1, SYNTAX_ERROR, "column name must be qualified");
		return;
	}
	s->name.name = dup(c, strVal(list_nth(l, list_length(l) - 2)));
	if (list_length(l) > 2)
		s->name.schema =
		    dup(c, strVal(list_nth(l, list_length(l) - 3)));
	if (list_length(l) > 3)
		s->name.catalog =
		    dup(c, strVal(list_nth(l, list_length(l) - 4)));
}

static void
rename_object(struct conv *c, const RenameStmt *q, struct sql_rename *s)
{
	s->object = object_kind(q->renameType)->object;
	s->to = dup(c, q->newname);
	s->if_exists = q->missing_ok;
	if (q->renameType == OBJECT_ATTRIBUTE)
		s->object = SQL_OBJ_COLUMN;
	if (s->object == SQL_OBJ_COLUMN) {
		s->holder = object_kind(q->relationType)->object;
		if (s->holder != SQL_OBJ_TABLE && s->holder != SQL_OBJ_VIEW &&
		    s->holder != SQL_OBJ_TYPE &&
		    s->holder != SQL_OBJ_MATERIALIZED_VIEW)
			refuse(c, -1, feature_of(c, "ALTER", q->relationType));
	}
	if (s->object == SQL_OBJ_OTHER)
		refuse(c, -1, feature_of(c, "ALTER", q->renameType));
	if (q->relation)
		s->name = relation(c, q->relation);
	else if (q->object)
		s->name = object_name(c, q->object);
	else
		s->name.name = dup(c, q->subname);
	s->only = q->relation && !q->relation->inh;
	if (q->relation && q->subname)
		s->part = dup(c, q->subname);
}

static void
object_to_alter(
    struct conv *c, ObjectType type, const Node *n, struct sql_alter_object *s)
{
	s->object = object_kind(type)->object;
	s->name = object_name(c, n);
	if (s->object == SQL_OBJ_OTHER)
		refuse(c, -1, feature_of(c, "ALTER", type));
}

static void
alter_object(struct conv *c, const Node *n, struct sql_alter_object *s)
{
	const AlterObjectSchemaStmt *move = (const AlterObjectSchemaStmt *)n;
	const AlterOwnerStmt *give = (const AlterOwnerStmt *)n;
	const AlterDatabaseStmt *db = (const AlterDatabaseStmt *)n;

	if (IsA(n, AlterObjectSchemaStmt)) {
		object_to_alter(c, move->objectType,
		    move->relation ? (const Node *)move->relation
				   : move->object,
		    s);
		s->action = SQL_OBJECT_SCHEMA;
		s->to = dup(c, move->newschema);
		s->if_exists = move->missing_ok;
	} else if (IsA(n, AlterOwnerStmt)) {
		object_to_alter(c, give->objectType, give->object, s);
		s->action = SQL_OBJECT_OWNER;
		s->to = role_name(c, give->newowner);
		s->special = is_session_role(give->newowner);
	} else if (IsA(n, AlterDatabaseRefreshCollStmt)) {
		s->object = SQL_OBJ_DATABASE;
		s->action = SQL_OBJECT_REFRESH;
		s->name.name =
		    dup(c, ((const AlterDatabaseRefreshCollStmt *)n)->dbname);
	} else {
		s->object = SQL_OBJ_DATABASE;
		s->action = SQL_OBJECT_OPTIONS;
		s->name.name = dup(c, db->dbname);
		s->options = options(c, db->options);
	}
}

/* ---- constraints ---- */

static enum sql_fk_action
fk_action(char a)
{
	switch (a) {
	case FKCONSTR_ACTION_RESTRICT:
		return SQL_FK_RESTRICT;
	case FKCONSTR_ACTION_CASCADE:
		return SQL_FK_CASCADE;
	case FKCONSTR_ACTION_SETNULL:
		return SQL_FK_SET_NULL;
	case FKCONSTR_ACTION_SETDEFAULT:
		return SQL_FK_SET_DEFAULT;
	default:
		return SQL_FK_NO_ACTION;
	}
}

static void
foreign_key(struct conv *c, const Constraint *q, struct sql_constraint *s)
{
	if (!q->pktable) /* ALTER CONSTRAINT */
		return;
	s->columns = strings(c, q->fk_attrs, &s->n_columns);
	s->ref_table = relation(c, q->pktable);
	s->ref_columns = strings(c, q->pk_attrs, &s->n_ref_columns);
	s->match = q->fk_matchtype == FKCONSTR_MATCH_FULL      ? SQL_FK_FULL
		   : q->fk_matchtype == FKCONSTR_MATCH_PARTIAL ? SQL_FK_PARTIAL
							       : SQL_FK_SIMPLE;
	s->on_delete = fk_action(q->fk_del_action);
	s->on_update = fk_action(q->fk_upd_action);
	s->delete_columns =
	    strings(c, q->fk_del_set_cols, &s->n_delete_columns);
}

static void
exclusion(struct conv *c, const Constraint *q, struct sql_constraint *s)
{
	struct sql_create_index *x = NEW(c->arena, struct sql_create_index);
	uint32_t n = (uint32_t)list_length(q->exclusions);

	s->index = x;
	s->operators = NEW_N(c->arena, const struct sql_name *, n);
	x->method = dup(c, q->access_method);
	x->options = s->options;
	x->columns = NEW_N(c->arena, struct sql_index_elem, n);
	x->n_columns = n;
	for (uint32_t i = 0; i < n; i++) {
		const List *pair = list_nth(q->exclusions, (int)i);

		index_elem(c, linitial(pair), &x->columns[i]);
		s->operators[i] = name_ptr(c, lsecond(pair), -1);
	}
	x->n_including = s->n_including;
	x->including =
	    NEW_N(c->arena, struct sql_index_elem, s->n_including + 1);
	for (uint32_t i = 0; i < s->n_including; i++)
		x->including[i].column = s->including[i];
	defer_expr(c, q->where_clause, &x->where);
}

static void
constraint(struct conv *c, const Constraint *q, struct sql_constraint *s)
{
	static const enum sql_constraint_kind kinds[] = {
	    [CONSTR_NULL] = SQL_CON_NULL,
	    [CONSTR_NOTNULL] = SQL_CON_NOT_NULL,
	    [CONSTR_DEFAULT] = SQL_CON_DEFAULT,
	    [CONSTR_IDENTITY] = SQL_CON_IDENTITY,
	    [CONSTR_GENERATED] = SQL_CON_GENERATED,
	    [CONSTR_CHECK] = SQL_CON_CHECK,
	    [CONSTR_PRIMARY] = SQL_CON_PRIMARY_KEY,
	    [CONSTR_UNIQUE] = SQL_CON_UNIQUE,
	    [CONSTR_EXCLUSION] = SQL_CON_EXCLUDE,
	    [CONSTR_FOREIGN] = SQL_CON_FOREIGN_KEY,
	};

	ASSERT((size_t)q->contype < lengthof(kinds));
	s->kind = kinds[q->contype];
	s->name = dup(c, q->conname);
	s->position = at(c, q->location);
	defer_expr(c, q->raw_expr, &s->expr);
	s->always = q->generated_when == 'a';
	s->no_inherit = q->is_no_inherit;
	s->not_valid = q->skip_validation;
	s->deferrable = q->deferrable;
	s->deferred = q->initdeferred;
	s->nulls_not_distinct = q->nulls_not_distinct;
	s->columns = strings(c, q->keys, &s->n_columns);
	s->including = strings(c, q->including, &s->n_including);
	s->using_index = dup(c, q->indexname);
	s->tablespace = dup(c, q->indexspace);
	s->options = options(c, q->options);
	if (q->contype == CONSTR_FOREIGN)
		foreign_key(c, q, s);
	if (q->contype == CONSTR_EXCLUSION)
		exclusion(c, q, s);
}

/* Among a column's constraints, DEFERRABLE and its like speak of the one
 * before them. */
struct attributes {
	struct sql_constraint *of;     /* NULL: of nothing */
	bool deferrability, initially; /* said already */
};

/* What is wrong with one more; NULL: nothing. */
static const char *
add_attribute(struct attributes *x, ConstrType type)
{
	bool deferred = type == CONSTR_ATTR_DEFERRED;
	bool initially = deferred || type == CONSTR_ATTR_IMMEDIATE;
	bool *said = initially ? &x->initially : &x->deferrability;
	struct sql_constraint *s = x->of;

	if (!s ||
	    (s->kind != SQL_CON_FOREIGN_KEY && s->kind != SQL_CON_PRIMARY_KEY &&
		s->kind != SQL_CON_UNIQUE))
		return type == CONSTR_ATTR_DEFERRABLE
			   ? "misplaced DEFERRABLE clause"
		       : type == CONSTR_ATTR_NOT_DEFERRABLE
			   ? "misplaced NOT DEFERRABLE clause"
		       : deferred ? "misplaced INITIALLY DEFERRED clause"
				  : "misplaced INITIALLY IMMEDIATE clause";
	if (*said)
		return initially ? "multiple INITIALLY IMMEDIATE/DEFERRED "
				   "clauses not allowed"
				 : "multiple DEFERRABLE/NOT DEFERRABLE clauses "
				   "not allowed";
	*said = true;
	s->deferred |= deferred;
	/* INITIALLY DEFERRED alone says DEFERRABLE. */
	if (!initially || (deferred && !x->deferrability))
		s->deferrable = type != CONSTR_ATTR_NOT_DEFERRABLE;
	return s->deferred && !s->deferrable
		   ? "constraint declared INITIALLY DEFERRED must be DEFERRABLE"
		   : NULL;
}

static struct sql_constraints
constraints(struct conv *c, const List *list)
{
	struct sql_constraints cs = {NULL, 0};
	struct attributes said = {0};
	const ListCell *lc;

	cs.items =
	    NEW_N(c->arena, struct sql_constraint, (size_t)list_length(list));
	foreach(lc, list)
	{
		const Constraint *q = lfirst_node(Constraint, lc);
		const char *wrong;

		if (q->contype < CONSTR_ATTR_DEFERRABLE) {
			said = (struct attributes){.of = &cs.items[cs.n++]};
			constraint(c, q, said.of);
			continue;
		}
		wrong = add_attribute(&said, q->contype);
		if (wrong)
			fail(c, q->location, SYNTAX_ERROR, wrong);
	}
	return cs;
}

/* ---- tables ---- */

static void
column_def(struct conv *c, const ColumnDef *q, struct sql_column_def *s)
{
	s->name = dup(c, q->colname);
	s->position = at(c, q->location);
	s->type = q->typeName ? type_of(c, q->typeName) : NULL;
	if (q->collClause)
		s->collation = name_ptr(
		    c, q->collClause->collname, q->collClause->location);
	s->compression = dup(c, q->compression);
	s->storage = dup(c, q->storage_name);
	s->constraints = constraints(c, q->constraints);
	if (q->fdwoptions)
		refuse(c, q->location, "options of foreign columns");
}

static struct sql_like
like_clause(struct conv *c, const TableLikeClause *q, uint32_t before)
{
	return (struct sql_like){.table = relation(c, q->relation),
	    .before = before,
	    .constraints = q->options & CREATE_TABLE_LIKE_CONSTRAINTS,
	    .defaults = q->options & CREATE_TABLE_LIKE_DEFAULTS,
	    .identity = q->options & CREATE_TABLE_LIKE_IDENTITY,
	    .indexes = q->options & CREATE_TABLE_LIKE_INDEXES,
	    .generated = q->options & CREATE_TABLE_LIKE_GENERATED,
	    .comments = q->options & CREATE_TABLE_LIKE_COMMENTS,
	    .statistics = q->options & CREATE_TABLE_LIKE_STATISTICS,
	    .storage = q->options & CREATE_TABLE_LIKE_STORAGE,
	    .compression = q->options & CREATE_TABLE_LIKE_COMPRESSION};
}

static enum sql_on_commit
on_commit(OnCommitAction action)
{
	static const enum sql_on_commit actions[] = {
	    [ONCOMMIT_NOOP] = SQL_ON_COMMIT_NONE,
	    [ONCOMMIT_PRESERVE_ROWS] = SQL_ON_COMMIT_PRESERVE,
	    [ONCOMMIT_DELETE_ROWS] = SQL_ON_COMMIT_DELETE,
	    [ONCOMMIT_DROP] = SQL_ON_COMMIT_DROP,
	};

	return actions[action];
}

static void
table_elements(struct conv *c, const List *list, struct sql_create_table *s)
{
	size_t n = (size_t)list_length(list);
	const ListCell *lc;

	s->columns = NEW_N(c->arena, struct sql_column_def, n);
	s->constraints.items = NEW_N(c->arena, struct sql_constraint, n);
	s->likes = NEW_N(c->arena, struct sql_like, n);
	foreach(lc, list)
	{
		const Node *e = lfirst(lc);

		if (IsA(e, ColumnDef))
			column_def(c, (const ColumnDef *)e,
			    &s->columns[s->n_columns++]);
		else if (IsA(e, Constraint))
			constraint(c, (const Constraint *)e,
			    &s->constraints.items[s->constraints.n++]);
		else
			s->likes[s->n_likes++] = like_clause(
			    c, (const TableLikeClause *)e, s->n_columns);
	}
}

static struct sql_create_table *
create_table(struct conv *c, const CreateStmt *q)
{
	struct sql_create_table *s = NEW(c->arena, struct sql_create_table);

	s->table = relation(c, q->relation);
	s->if_not_exists = q->if_not_exists;
	table_elements(c, q->tableElts, s);
	s->options = options(c, q->options);
	s->temporary = q->relation->relpersistence == 't';
	s->unlogged = q->relation->relpersistence == 'u';
	if (q->partbound)
		s->partition_of =
		    partition_of(c, linitial(q->inhRelations), q->partbound);
	else
		s->inherits = relations(c, q->inhRelations);
	if (q->partspec)
		s->partition_by = partition_by(c, q->partspec);
	s->of_type = q->ofTypename;
	s->on_commit = on_commit(q->oncommit);
	s->access_method = dup(c, q->accessMethod);
	s->tablespace = dup(c, q->tablespacename);
	s->open = !s->n_columns && !s->n_likes && !s->inherits.n &&
		  !s->partition_of && !s->of_type;
	return s;
}

/* CREATE TABLE AS and SELECT INTO; the caller fills in the query. */
static struct sql_create_table *
table_into(struct conv *c, const IntoClause *into, struct sql_table_as *as)
{
	struct sql_create_table *s = NEW(c->arena, struct sql_create_table);

	s->table = relation(c, into->rel);
	s->options = options(c, into->options);
	s->temporary = into->rel->relpersistence == 't';
	s->unlogged = into->rel->relpersistence == 'u';
	s->on_commit = on_commit(into->onCommit);
	s->access_method = dup(c, into->accessMethod);
	s->tablespace = dup(c, into->tableSpaceName);
	as->columns = strings(c, into->colNames, &as->n_columns);
	as->no_data = into->skipData;
	s->as = as;
	return s;
}

/* The part of a query that has its INTO clause, if there is one. */
static SelectStmt *
leftmost_select(const Node *n)
{
	SelectStmt *q = (SelectStmt *)(uintptr_t)n;

	while (q->op != SETOP_NONE)
		q = q->larg;
	return q;
}

/* ---- views ---- */

static struct sql_create_view *
create_view(struct conv *c, const ViewStmt *q)
{
	struct sql_create_view *s = NEW(c->arena, struct sql_create_view);

	s->name = relation(c, q->view);
	s->columns = strings(c, q->aliases, &s->n_columns);
	s->options = options(c, q->options);
	s->replace = q->replace;
	s->temporary = q->view->relpersistence == 't';
	s->unlogged = q->view->relpersistence == 'u';
	if (q->withCheckOption != NO_CHECK_OPTION)
		s->check_option = q->withCheckOption == LOCAL_CHECK_OPTION
				      ? "local"
				      : "cascaded";
	if (leftmost_select(q->query)->intoClause)
		fail(
		    c, -1, NOT_SUPPORTED, "views must not contain SELECT INTO");
	defer_select(c, q->query, &s->query);
	return s;
}

/* ---- types and domains ---- */

static void
composite_type(
    struct conv *c, const CompositeTypeStmt *q, struct sql_create_type *s)
{
	const ListCell *lc;

	s->form = SQL_TYPE_COMPOSITE;
	s->name = relation(c, q->typevar);
	s->fields = NEW_N(c->arena, struct sql_column_def,
	    (size_t)list_length(q->coldeflist));
	foreach(lc, q->coldeflist) column_def(
	    c, lfirst_node(ColumnDef, lc), &s->fields[s->n_fields++]);
}

static void
range_type(struct conv *c, const CreateRangeStmt *q, struct sql_create_type *s)
{
	const ListCell *lc;

	s->form = SQL_TYPE_RANGE;
	s->name = name_of(c, q->typeName, -1);
	s->options = options(c, q->params);
	foreach(lc, q->params)
	{
		const DefElem *d = lfirst_node(DefElem, lc);

		if (strcmp(d->defname, "subtype") == 0 && d->arg &&
		    IsA(d->arg, TypeName))
			s->base = type_of(c, (const TypeName *)d->arg);
	}
}

static void
domain_type(
    struct conv *c, const CreateDomainStmt *q, struct sql_create_type *s)
{
	s->form = SQL_TYPE_DOMAIN;
	s->name = name_of(c, q->domainname, -1);
	s->base = type_of(c, q->typeName);
	if (q->collClause)
		s->collation = name_ptr(
		    c, q->collClause->collname, q->collClause->location);
	s->constraints = constraints(c, q->constraints);
}

static struct sql_create_type *
create_type(struct conv *c, const Node *n)
{
	struct sql_create_type *s = NEW(c->arena, struct sql_create_type);
	const CreateEnumStmt *q = (const CreateEnumStmt *)n;

	if (IsA(n, CompositeTypeStmt)) {
		composite_type(c, (const CompositeTypeStmt *)n, s);
	} else if (IsA(n, CreateRangeStmt)) {
		range_type(c, (const CreateRangeStmt *)n, s);
	} else if (IsA(n, CreateDomainStmt)) {
		domain_type(c, (const CreateDomainStmt *)n, s);
	} else {
		s->form = SQL_TYPE_ENUM;
		s->name = name_of(c, q->typeName, -1);
		s->labels = strings(c, q->vals, &s->n_labels);
	}
	return s;
}

static struct sql_alter_type *
alter_enum(struct conv *c, const AlterEnumStmt *q)
{
	struct sql_alter_type *s = NEW(c->arena, struct sql_alter_type);

	s->action = q->oldVal ? SQL_TYPE_RENAME_VALUE : SQL_TYPE_ADD_VALUE;
	s->name = name_of(c, q->typeName, -1);
	s->label = dup(c, q->newVal);
	s->other = dup(c, q->oldVal ? q->oldVal : q->newValNeighbor);
	s->after = q->newValIsAfter;
	s->if_exists = q->skipIfNewValExists;
	return s;
}

static struct sql_alter_type *
alter_domain(struct conv *c, const AlterDomainStmt *q)
{
	struct sql_alter_type *s = NEW(c->arena, struct sql_alter_type);

	s->name = name_of(c, q->typeName, -1);
	s->label = dup(c, q->name);
	s->if_exists = q->missing_ok;
	switch (q->subtype) {
	case 'T':
		s->action = SQL_DOMAIN_DEFAULT;
		defer_expr(c, q->def, &s->expr);
		break;
	case 'O':
		s->action = SQL_DOMAIN_SET_NOT_NULL;
		break;
	case 'N':
		s->action = SQL_DOMAIN_DROP_NOT_NULL;
		break;
	case 'C':
		if (castNode(Constraint, q->def)->contype == CONSTR_NOTNULL) {
			s->action = SQL_DOMAIN_SET_NOT_NULL;
			s->label =
			    dup(c, castNode(Constraint, q->def)->conname);
			break;
		}
		s->action = SQL_DOMAIN_ADD_CONSTRAINT;
		s->constraint = NEW(c->arena, struct sql_constraint);
		constraint(c, castNode(Constraint, q->def), s->constraint);
		break;
	case 'X':
		s->action = SQL_DOMAIN_DROP_CONSTRAINT;
		break;
	default:
		s->action = SQL_DOMAIN_VALIDATE;
	}
	return s;
}

static struct sql_alter_type *
rename_domain_constraint(struct conv *c, const RenameStmt *q)
{
	struct sql_alter_type *s = NEW(c->arena, struct sql_alter_type);

	s->action = SQL_DOMAIN_RENAME_CONSTRAINT;
	s->name = object_name(c, q->object);
	s->label = dup(c, q->newname);
	s->other = dup(c, q->subname);
	return s;
}

/* ---- indexes ---- */

/* WITH (global = true) is another spelling of CREATE GLOBAL INDEX. */
static void
global_option(struct conv *c, struct sql_create_index *s)
{
	const struct sql_option *o = sql_option_find(&s->options, "global");
	size_t after;

	if (!o || c->err)
		return;
	c->err = sql_option_bool(c->arena, o, &s->global);
	if (!c->err && s->unique && !s->global)
		c->err = err_at(ERR(c->arena, BAD_VALUE,
				    "unique indexes are always global"),
		    o->position);
	after = (size_t)(s->options.items + s->options.n - (o + 1));
	memmove(s->options.items + (o - s->options.items), o + 1,
	    after * sizeof *o);
	s->options.n--;
}

static struct sql_create_index *
create_index(struct conv *c, const IndexStmt *q)
{
	struct sql_create_index *s = NEW(c->arena, struct sql_create_index);

	s->name = dup(c, q->idxname);
	s->table = relation(c, q->relation);
	s->only = !q->relation->inh;
	s->unique = q->unique;
	s->concurrently = q->concurrent;
	s->if_not_exists = q->if_not_exists;
	s->nulls_not_distinct = q->nulls_not_distinct;
	s->method = dup(c, q->accessMethod);
	s->columns = index_elems(c, q->indexParams, &s->n_columns);
	s->including = index_elems(c, q->indexIncludingParams, &s->n_including);
	defer_expr(c, q->whereClause, &s->where);
	s->options = options(c, q->options);
	global_option(c, s);
	s->tablespace = dup(c, q->tableSpace);
	return s;
}

/* Subcommands whose only fields are a name, or that are refused by name. */
static const struct alter_name {
	AlterTableType type;
	enum sql_alter_kind kind;
	const char *feature;
} alter_names[] = {
    {AT_AddColumn, SQL_ALTER_ADD_COLUMN, NULL},
    {AT_DropColumn, SQL_ALTER_DROP_COLUMN, NULL},
    {AT_AlterColumnType, SQL_ALTER_COLUMN_TYPE, NULL},
    {AT_SetNotNull, SQL_ALTER_SET_NOT_NULL, NULL},
    {AT_DropNotNull, SQL_ALTER_DROP_NOT_NULL, NULL},
    {AT_AddConstraint, SQL_ALTER_ADD_CONSTRAINT, NULL},
    {AT_DropConstraint, SQL_ALTER_DROP_CONSTRAINT, NULL},
    {AT_ValidateConstraint, SQL_ALTER_VALIDATE, NULL},
    {AT_SetRelOptions, SQL_ALTER_SET_OPTIONS, NULL},
    {AT_ResetRelOptions, SQL_ALTER_RESET_OPTIONS, NULL},
    {AT_ChangeOwner, SQL_ALTER_OWNER, NULL},
    {AT_DropExpression, SQL_ALTER_DROP_EXPRESSION, NULL},
    {AT_SetExpression, SQL_ALTER_SET_EXPRESSION, NULL},
    {AT_SetStatistics, SQL_ALTER_STATISTICS, NULL},
    {AT_SetOptions, SQL_ALTER_COLUMN_SET, NULL},
    {AT_ResetOptions, SQL_ALTER_COLUMN_RESET, NULL},
    {AT_SetStorage, SQL_ALTER_STORAGE, NULL},
    {AT_SetCompression, SQL_ALTER_COMPRESSION, NULL},
    {AT_AlterConstraint, SQL_ALTER_CONSTRAINT, NULL},
    {AT_ClusterOn, SQL_ALTER_CLUSTER_ON, NULL},
    {AT_DropCluster, SQL_ALTER_CLUSTER_ON, NULL},
    {AT_SetLogged, SQL_ALTER_SET_LOGGED, NULL},
    {AT_SetUnLogged, SQL_ALTER_SET_UNLOGGED, NULL},
    {AT_DropOids, SQL_ALTER_NOTHING, NULL},
    {AT_SetAccessMethod, SQL_ALTER_ACCESS_METHOD, NULL},
    {AT_SetTableSpace, SQL_ALTER_TABLESPACE, NULL},
    {AT_EnableTrig, SQL_ALTER_ENABLE_TRIGGER, NULL},
    {AT_EnableAlwaysTrig, SQL_ALTER_ENABLE_TRIGGER, NULL},
    {AT_EnableReplicaTrig, SQL_ALTER_ENABLE_TRIGGER, NULL},
    {AT_EnableTrigAll, SQL_ALTER_ENABLE_TRIGGER, NULL},
    {AT_EnableTrigUser, SQL_ALTER_ENABLE_TRIGGER, NULL},
    {AT_DisableTrig, SQL_ALTER_DISABLE_TRIGGER, NULL},
    {AT_DisableTrigAll, SQL_ALTER_DISABLE_TRIGGER, NULL},
    {AT_DisableTrigUser, SQL_ALTER_DISABLE_TRIGGER, NULL},
    {AT_EnableRule, SQL_ALTER_SWITCH_RULE, NULL},
    {AT_EnableAlwaysRule, SQL_ALTER_SWITCH_RULE, NULL},
    {AT_EnableReplicaRule, SQL_ALTER_SWITCH_RULE, NULL},
    {AT_DisableRule, SQL_ALTER_SWITCH_RULE, NULL},
    {AT_AddOf, SQL_ALTER_OTHER, "OF"},
    {AT_AddInherit, SQL_ALTER_INHERIT, NULL},
    {AT_DropInherit, SQL_ALTER_NO_INHERIT, NULL},
    {AT_ReplicaIdentity, SQL_ALTER_REPLICA_IDENTITY, NULL},
    {AT_EnableRowSecurity, SQL_ALTER_ENABLE_ROW_SECURITY, NULL},
    {AT_DisableRowSecurity, SQL_ALTER_DISABLE_ROW_SECURITY, NULL},
    {AT_ForceRowSecurity, SQL_ALTER_FORCE_ROW_SECURITY, NULL},
    {AT_NoForceRowSecurity, SQL_ALTER_NO_FORCE_ROW_SECURITY, NULL},
    {AT_AttachPartition, SQL_ALTER_ATTACH, NULL},
    {AT_DetachPartition, SQL_ALTER_DETACH, NULL},
    {AT_DetachPartitionFinalize, SQL_ALTER_DETACH, NULL},
    {AT_AddIdentity, SQL_ALTER_ADD_IDENTITY, NULL},
    {AT_SetIdentity, SQL_ALTER_SET_IDENTITY, NULL},
    {AT_DropIdentity, SQL_ALTER_DROP_IDENTITY, NULL},
};

static void
alter_kind(struct conv *c, const AlterTableCmd *q, struct sql_alter_cmd *s)
{
	if (q->subtype == AT_ColumnDefault) {
		s->kind =
		    q->def ? SQL_ALTER_SET_DEFAULT : SQL_ALTER_DROP_DEFAULT;
		return;
	}
	s->kind = SQL_ALTER_OTHER;
	s->name = "with this action";
	for (size_t i = 0; i < lengthof(alter_names); i++) {
		if (alter_names[i].type != q->subtype)
			continue;
		s->kind = alter_names[i].kind;
		s->name = alter_names[i].feature;
		if (s->kind != SQL_ALTER_OTHER)
			s->name = dup(c, q->name);
	}
}

static void
alter_cmd(struct conv *c, const AlterTableCmd *q, struct sql_alter_cmd *s)
{
	s->name = dup(c, q->name);
	alter_kind(c, q, s);
	s->if_exists = q->missing_ok;
	s->cascade = q->behavior == DROP_CASCADE;
	switch (s->kind) {
	case SQL_ALTER_ADD_COLUMN:
	case SQL_ALTER_COLUMN_TYPE:
		s->column = NEW(c->arena, struct sql_column_def);
		column_def(c, castNode(ColumnDef, q->def), s->column);
		if (!s->column->name)
			s->column->name = s->name;
		s->name = s->column->name;
		s->position = s->column->position;
		defer_expr(
		    c, ((const ColumnDef *)q->def)->raw_default, &s->expr);
		break;
	case SQL_ALTER_SET_DEFAULT:
	case SQL_ALTER_SET_EXPRESSION:
		defer_expr(c, q->def, &s->expr);
		break;
	case SQL_ALTER_ADD_CONSTRAINT:
	case SQL_ALTER_CONSTRAINT:
	case SQL_ALTER_ADD_IDENTITY:
		s->constraint = NEW(c->arena, struct sql_constraint);
		constraint(c, castNode(Constraint, q->def), s->constraint);
		s->position = s->constraint->position;
		break;
	case SQL_ALTER_SET_OPTIONS:
	case SQL_ALTER_RESET_OPTIONS:
	case SQL_ALTER_SET_IDENTITY:
	case SQL_ALTER_COLUMN_SET:
	case SQL_ALTER_COLUMN_RESET:
		s->options = options(c, castNode(List, q->def));
		break;
	case SQL_ALTER_ATTACH:
	case SQL_ALTER_DETACH:
		s->partition = partition_cmd(c, q);
		break;
	case SQL_ALTER_INHERIT:
	case SQL_ALTER_NO_INHERIT:
		s->parent = relation(c, castNode(RangeVar, q->def));
		break;
	case SQL_ALTER_STATISTICS:
		s->number = q->def ? intVal(q->def) : -1;
		s->column_number = (uint32_t)q->num;
		break;
	case SQL_ALTER_STORAGE:
	case SQL_ALTER_COMPRESSION:
		s->word = dup(c, strVal(q->def));
		break;
	case SQL_ALTER_REPLICA_IDENTITY:
		s->number =
		    castNode(ReplicaIdentityStmt, q->def)->identity_type;
		s->name = dup(c, castNode(ReplicaIdentityStmt, q->def)->name);
		break;
	case SQL_ALTER_OWNER:
		s->name = role_name(c, q->newowner);
		s->special = is_session_role(q->newowner);
		break;
	case SQL_ALTER_SWITCH_RULE:
		s->number = q->subtype == AT_DisableRule         ? 'D'
			    : q->subtype == AT_EnableAlwaysRule  ? 'A'
			    : q->subtype == AT_EnableReplicaRule ? 'R'
								 : 0;
		break;
	case SQL_ALTER_ENABLE_TRIGGER:
	case SQL_ALTER_DISABLE_TRIGGER:
		s->all_triggers = q->subtype == AT_EnableTrigAll ||
				  q->subtype == AT_DisableTrigAll;
		s->number = s->kind == SQL_ALTER_DISABLE_TRIGGER ? 'D'
			    : q->subtype == AT_EnableAlwaysTrig  ? 'A'
			    : q->subtype == AT_EnableReplicaTrig ? 'R'
								 : 0;
		break;
	default:
		break;
	}
}

static void
alter_table(struct conv *c, const AlterTableStmt *q, struct sql_alter_table *s)
{
	const ListCell *lc;

	s->object = object_kind(q->objtype)->object;
	if (s->object == SQL_OBJ_OTHER)
		refuse(c, -1, feature_of(c, "ALTER", q->objtype));
	s->table = relation(c, q->relation);
	s->only = !q->relation->inh;
	s->if_exists = q->missing_ok;
	s->cmds =
	    NEW_N(c->arena, struct sql_alter_cmd, (size_t)list_length(q->cmds));
	foreach(lc, q->cmds)
	    alter_cmd(c, lfirst_node(AlterTableCmd, lc), &s->cmds[s->n_cmds++]);
}

/* ---- sequences ---- */

static void
create_sequence(struct conv *c, const CreateSeqStmt *q, struct sql_sequence *s)
{
	s->name = relation(c, q->sequence);
	s->if_exists = q->if_not_exists;
	s->temporary = q->sequence->relpersistence == 't';
	s->unlogged = q->sequence->relpersistence == 'u';
	s->options = options(c, q->options);
}

static void
alter_sequence(struct conv *c, const AlterSeqStmt *q, struct sql_sequence *s)
{
	s->name = relation(c, q->sequence);
	s->if_exists = q->missing_ok;
	s->options = options(c, q->options);
}

/* ---- databases and schemas ---- */

static void
create_schema(
    struct conv *c, const CreateSchemaStmt *q, struct sql_create_schema *s)
{
	const ListCell *lc;

	s->name = dup(c, q->schemaname);
	s->owner = role_name(c, q->authrole);
	s->special = is_session_role(q->authrole);
	s->if_not_exists = q->if_not_exists;
	s->elements = NEW_N(
	    c->arena, struct sql_stmt *, (size_t)list_length(q->schemaElts));
	foreach(lc, q->schemaElts)
	{
		s->elements[s->n_elements] = NEW(c->arena, struct sql_stmt);
		defer(c, TASK_STMT, lfirst(lc), s->elements[s->n_elements++]);
	}
}
