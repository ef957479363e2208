/* Part of pgparse.c: the statements of ast_define.h. */

static const ObjectType define_types[SQL_DEF_KINDS] = {
    [SQL_DEF_OPERATOR] = OBJECT_OPERATOR,
    [SQL_DEF_CAST] = OBJECT_CAST,
    [SQL_DEF_EVENT_TRIGGER] = OBJECT_EVENT_TRIGGER,
    [SQL_DEF_COLLATION] = OBJECT_COLLATION,
    [SQL_DEF_TS_CONFIG] = OBJECT_TSCONFIGURATION,
    [SQL_DEF_TS_DICTIONARY] = OBJECT_TSDICTIONARY,
    [SQL_DEF_LARGE_OBJECT] = OBJECT_LARGEOBJECT,
    [SQL_DEF_ACCESS_METHOD] = OBJECT_ACCESS_METHOD,
    [SQL_DEF_CONVERSION] = OBJECT_CONVERSION,
    [SQL_DEF_FOREIGN_TABLE] = OBJECT_FOREIGN_TABLE,
    [SQL_DEF_LANGUAGE] = OBJECT_LANGUAGE,
    [SQL_DEF_OPCLASS] = OBJECT_OPCLASS,
    [SQL_DEF_OPFAMILY] = OBJECT_OPFAMILY,
    [SQL_DEF_PUBLICATION] = OBJECT_PUBLICATION,
    [SQL_DEF_RULE] = OBJECT_RULE,
    [SQL_DEF_SERVER] = OBJECT_FOREIGN_SERVER,
    [SQL_DEF_SUBSCRIPTION] = OBJECT_SUBSCRIPTION,
    [SQL_DEF_TABLESPACE] = OBJECT_TABLESPACE,
    [SQL_DEF_TRANSFORM] = OBJECT_TRANSFORM,
    [SQL_DEF_TS_PARSER] = OBJECT_TSPARSER,
    [SQL_DEF_TS_TEMPLATE] = OBJECT_TSTEMPLATE,
    [SQL_DEF_USER_MAPPING] = OBJECT_USER_MAPPING,
    [SQL_DEF_WRAPPER] = OBJECT_FDW,
};

/* The grammar puts a name and a further word into one list. */
static void
split_word(struct conv *c, const List *list, bool word_first,
    struct sql_define_object *o)
{
	List rest = {.type = T_List,
	    .length = list->length - 1,
	    .elements = list->elements + word_first};

	o->word = dup(c, strVal(word_first ? linitial(list) : llast(list)));
	o->name = name_of(c, &rest, -1);
}

static struct sql_define_object
define_object(struct conv *c, enum sql_define_kind kind, const void *node)
{
	struct sql_define_object o = {.word = NULL};
	const List *list = node, *types = NULL;

	if (kind == SQL_DEF_CAST) {
		types = list;
	} else if (kind == SQL_DEF_TRANSFORM) {
		o.types[0] = type_of(c, linitial(list));
		o.name = object_name(c, lsecond(list));
	} else if (kind == SQL_DEF_RULE || kind == SQL_DEF_OPCLASS ||
		   kind == SQL_DEF_OPFAMILY) {
		split_word(c, list, kind != SQL_DEF_RULE, &o);
	} else {
		o.name = object_name(c, node);
		if (IsA(node, ObjectWithArgs))
			types = ((const ObjectWithArgs *)node)->objargs;
	}
	for (int i = 0; types && i < 2; i++)
		o.types[i] = type_of(c, list_nth(types, i));
	return o;
}

/* Returns NULL if another tree describes the statement. If `object` is NULL,
 * the caller fills it in. */
static struct sql_define *
new_define(struct conv *c, ObjectType type, enum sql_define_action action,
    const void *object)
{
	size_t end =
	    action == SQL_DEFINE_DROP ? SQL_DEF_KINDS : SQL_DEF_DROP_ONLY;
	const char *verb = action == SQL_DEFINE_CREATE ? "CREATE"
			   : action == SQL_DEFINE_DROP ? "DROP"
						       : "ALTER";
	struct sql_define *d;
	size_t kind = 0;

	while (kind < end && define_types[kind] != type)
		kind++;
	if (kind == end)
		return NULL;
	d = NEW(c->arena, struct sql_define);
	d->kind = (enum sql_define_kind)kind;
	d->action = action;
	d->tag = action == SQL_DEFINE_COMMENT ? "COMMENT"
					      : feature_of(c, verb, type);
	d->objects = NEW(c->arena, struct sql_define_object);
	d->n_objects = 1;
	if (object)
		*d->objects = define_object(c, d->kind, object);
	return d;
}

static struct sql_define *
with_attributes(struct conv *c, struct sql_define *d, const List *list)
{
	const ListCell *lc;

	d->attributes =
	    NEW_N(c->arena, struct sql_attribute, (size_t)list_length(list));
	foreach (lc, list) {
		const DefElem *e = lfirst(lc);
		struct sql_attribute *x = &d->attributes[d->n_attributes++];

		*x = aggregate_attribute(c, e);
		if (e->arg && IsA(e->arg, List))
			x->name = sort_operator(c, e->arg);
	}
	return d;
}

static struct sql_define *
with_text(struct conv *c, struct sql_define *d, const char *word)
{
	if (d)
		d->text = dup(c, word);
	return d;
}

static struct sql_define *
create_defined(struct conv *c, const DefineStmt *q)
{
	struct sql_define *d =
	    new_define(c, q->kind, SQL_DEFINE_CREATE, q->defnames);

	if (!d)
		return NULL;
	d->if_exists = q->if_not_exists;
	return with_attributes(c, d, q->definition);
}

static struct sql_define *
create_cast(struct conv *c, const CreateCastStmt *q)
{
	struct sql_define *d =
	    new_define(c, OBJECT_CAST, SQL_DEFINE_CREATE, NULL);

	d->objects->types[0] = type_of(c, q->sourcetype);
	d->objects->types[1] = type_of(c, q->targettype);
	d->method = q->func ? 'f' : q->inout ? 'i' : 'b';
	d->context = q->context == COERCION_IMPLICIT     ? 'i'
		     : q->context == COERCION_ASSIGNMENT ? 'a'
							 : 'e';
	if (q->func) {
		signature(
		    c, q->func->objname, q->func->objfuncargs, &d->function);
		d->function.any_args = q->func->args_unspecified;
	}
	return d;
}

static struct sql_define *
create_event_trigger(struct conv *c, const CreateEventTrigStmt *q)
{
	struct sql_define *d =
	    new_define(c, OBJECT_EVENT_TRIGGER, SQL_DEFINE_CREATE, NULL);

	d->objects->name.name = dup(c, q->trigname);
	d->event = dup(c, q->eventname);
	d->filters = options(c, q->whenclause);
	d->function.name = name_of(c, q->funcname, -1);
	return d;
}

static struct sql_define *
enable_event_trigger(struct conv *c, const AlterEventTrigStmt *q)
{
	struct sql_define *d =
	    new_define(c, OBJECT_EVENT_TRIGGER, SQL_DEFINE_ALTER, NULL);

	d->objects->name.name = dup(c, q->trigname);
	d->enabled = q->tgenabled;
	return d;
}

static struct sql_define *
alter_mapping(struct conv *c, const AlterTSConfigurationStmt *q)
{
	struct sql_define *d =
	    new_define(c, OBJECT_TSCONFIGURATION, SQL_DEFINE_ALTER, q->cfgname);
	struct sql_ts_mapping *m = &d->mapping;
	const ListCell *lc;

	m->action = q->replace    ? SQL_MAPPING_REPLACE
		    : q->override ? SQL_MAPPING_ALTER
		    : q->dicts    ? SQL_MAPPING_ADD
				  : SQL_MAPPING_DROP;
	m->if_exists = q->missing_ok;
	m->tokens =
	    NEW_N(c->arena, const char *, (size_t)list_length(q->tokentype));
	foreach (lc, q->tokentype)
		m->tokens[m->n_tokens++] = dup(c, strVal(lfirst(lc)));
	m->dictionaries =
	    NEW_N(c->arena, struct sql_name, (size_t)list_length(q->dicts));
	foreach (lc, q->dicts)
		m->dictionaries[m->n_dictionaries++] =
		    name_of(c, lfirst(lc), -1);
	return d;
}

static struct sql_define *
alter_dictionary(struct conv *c, const AlterTSDictionaryStmt *q)
{
	return with_attributes(c,
	    new_define(c, OBJECT_TSDICTIONARY, SQL_DEFINE_ALTER, q->dictname),
	    q->options);
}

static struct sql_define *
give_defined(struct conv *c, const AlterOwnerStmt *q)
{
	struct sql_define *d =
	    new_define(c, q->objectType, SQL_DEFINE_OWNER, q->object);

	if (!d)
		return NULL;
	d->special = is_session_role(q->newowner);
	return with_text(c, d, role_name(c, q->newowner));
}

static struct sql_define *
drop_defined(struct conv *c, const DropStmt *q)
{
	struct sql_define *d =
	    new_define(c, q->removeType, SQL_DEFINE_DROP, NULL);

	if (!d)
		return NULL;
	d->if_exists = q->missing_ok;
	d->cascade = q->behavior == DROP_CASCADE;
	d->n_objects = (uint32_t)list_length(q->objects);
	d->objects = NEW_N(c->arena, struct sql_define_object, d->n_objects);
	for (int i = 0; i < list_length(q->objects); i++)
		d->objects[i] =
		    define_object(c, d->kind, list_nth(q->objects, i));
	return d;
}

static struct sql_define *
drop_named(struct conv *c, ObjectType type, const char *name, bool if_exists)
{
	struct sql_define *d = new_define(c, type, SQL_DEFINE_DROP, NULL);

	d->objects->name.name = dup(c, name);
	d->if_exists = if_exists;
	return d;
}

/* ---- publications and subscriptions ---- */

static struct sql_define *
new_replication(struct conv *c, ObjectType type, enum sql_define_action action,
    const char *name, const List *with)
{
	struct sql_define *d = new_define(c, type, action, NULL);

	d->objects->name.name = dup(c, name);
	d->replication.options = options(c, with);
	return d;
}

static struct sql_define *
with_published(struct conv *c, struct sql_define *d, const List *list)
{
	struct sql_replication *r = &d->replication;
	const ListCell *lc;

	r->objects = NEW_N(c->arena, struct sql_published, (size_t)list_length(list));
	foreach (lc, list) {
		const PublicationObjSpec *spec = lfirst(lc);
		const PublicationTable *t = spec->pubtable;
		struct sql_published *x = &r->objects[r->n_objects++];

		x->is_schema = spec->pubobjtype != PUBLICATIONOBJ_TABLE;
		if (x->is_schema) {
			x->name.name = dup(c, spec->name);
			continue;
		}
		x->name = relation(c, t->relation);
		x->only = !t->relation->inh;
		x->columns = strings(c, t->columns, &x->n_columns);
		defer_expr(c, t->whereClause, &x->filter);
	}
	return d;
}

static struct sql_define *
create_publication(struct conv *c, const CreatePublicationStmt *q)
{
	struct sql_define *d = new_replication(
	    c, OBJECT_PUBLICATION, SQL_DEFINE_CREATE, q->pubname, q->options);

	d->replication.form = SQL_REPLICATION_ADD;
	d->replication.all_tables = q->for_all_tables;
	return with_published(c, d, q->pubobjects);
}

static struct sql_define *
alter_publication(struct conv *c, const AlterPublicationStmt *q)
{
	struct sql_define *d = new_replication(
	    c, OBJECT_PUBLICATION, SQL_DEFINE_ALTER, q->pubname, q->options);

	d->replication.form = q->options                   ? SQL_REPLICATION_OPTIONS
			      : q->action == AP_AddObjects  ? SQL_REPLICATION_ADD
			      : q->action == AP_DropObjects ? SQL_REPLICATION_DROP
							    : SQL_REPLICATION_SET;
	return with_published(c, d, q->pubobjects);
}

static struct sql_define *
with_publisher(struct conv *c, struct sql_define *d, const char *conninfo,
    const List *publications)
{
	struct sql_replication *r = &d->replication;

	r->conninfo = dup(c, conninfo);
	r->publications = strings(c, publications, &r->n_publications);
	return d;
}

static struct sql_define *
create_subscription(struct conv *c, const CreateSubscriptionStmt *q)
{
	return with_publisher(c,
	    new_replication(c, OBJECT_SUBSCRIPTION, SQL_DEFINE_CREATE, q->subname, q->options),
	    q->conninfo, q->publication);
}

static struct sql_define *
alter_subscription(struct conv *c, const AlterSubscriptionStmt *q)
{
	static const enum sql_replication_form forms[] = {
	    [ALTER_SUBSCRIPTION_OPTIONS] = SQL_REPLICATION_OPTIONS,
	    [ALTER_SUBSCRIPTION_CONNECTION] = SQL_REPLICATION_CONNECTION,
	    [ALTER_SUBSCRIPTION_SET_PUBLICATION] = SQL_REPLICATION_SET,
	    [ALTER_SUBSCRIPTION_ADD_PUBLICATION] = SQL_REPLICATION_ADD,
	    [ALTER_SUBSCRIPTION_DROP_PUBLICATION] = SQL_REPLICATION_DROP,
	    [ALTER_SUBSCRIPTION_REFRESH] = SQL_REPLICATION_REFRESH,
	    [ALTER_SUBSCRIPTION_ENABLED] = SQL_REPLICATION_ENABLE,
	    [ALTER_SUBSCRIPTION_SKIP] = SQL_REPLICATION_SKIP};
	struct sql_define *d = new_replication(
	    c, OBJECT_SUBSCRIPTION, SQL_DEFINE_ALTER, q->subname, q->options);

	d->replication.form = forms[q->kind];
	return with_publisher(c, d, q->conninfo, q->publication);
}

/* ---- all kinds ---- */

static struct sql_define *
define_of(struct conv *c, const void *n)
{
	const DropSubscriptionStmt *subscription = n;
	const DropUserMappingStmt *mapping = n;
	const AlterObjectSchemaStmt *moving = n;
	const DropTableSpaceStmt *space = n;
	const AlterOperatorStmt *op = n;
	const RenameStmt *renaming = n;
	const CommentStmt *remark = n;

	switch (nodeTag(n)) {
	case T_DefineStmt:
		return create_defined(c, n);
	case T_CreateCastStmt:
		return create_cast(c, n);
	case T_CreateEventTrigStmt:
		return create_event_trigger(c, n);
	case T_CreatePublicationStmt:
		return create_publication(c, n);
	case T_AlterPublicationStmt:
		return alter_publication(c, n);
	case T_CreateSubscriptionStmt:
		return create_subscription(c, n);
	case T_AlterSubscriptionStmt:
		return alter_subscription(c, n);
	case T_AlterEventTrigStmt:
		return enable_event_trigger(c, n);
	case T_AlterOperatorStmt:
		return with_attributes(c,
		    new_define(
			c, OBJECT_OPERATOR, SQL_DEFINE_ALTER, op->opername),
		    op->options);
	case T_AlterCollationStmt:
		return new_define(c, OBJECT_COLLATION, SQL_DEFINE_ALTER,
		    ((const AlterCollationStmt *)n)->collname);
	case T_AlterTSConfigurationStmt:
		return alter_mapping(c, n);
	case T_AlterTSDictionaryStmt:
		return alter_dictionary(c, n);
	case T_AlterOwnerStmt:
		return give_defined(c, n);
	case T_AlterObjectSchemaStmt:
		return with_text(c,
		    new_define(c, moving->objectType, SQL_DEFINE_SCHEMA,
			moving->object),
		    moving->newschema);
	case T_RenameStmt:
		return with_text(c,
		    new_define(c, renaming->renameType, SQL_DEFINE_RENAME,
			renaming->object),
		    renaming->newname);
	case T_CommentStmt:
		return with_text(c,
		    new_define(
			c, remark->objtype, SQL_DEFINE_COMMENT, remark->object),
		    remark->comment);
	case T_DropStmt:
		return drop_defined(c, n);
	case T_DropSubscriptionStmt:
		return drop_named(c, OBJECT_SUBSCRIPTION, subscription->subname,
		    subscription->missing_ok);
	case T_DropTableSpaceStmt:
		return drop_named(c, OBJECT_TABLESPACE, space->tablespacename,
		    space->missing_ok);
	case T_DropUserMappingStmt:
		return drop_named(c, OBJECT_USER_MAPPING, mapping->servername,
		    mapping->missing_ok);
	default:
		return NULL;
	}
}

static bool
convert_define(struct conv *c, const Node *n, struct sql_stmt *s)
{
	struct sql_define *d = define_of(c, n);

	if (!d)
		return false;
	s->kind = SQL_STMT_DEFINE;
	s->u.define = d;
	return true;
}
