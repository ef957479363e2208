/* Part of pgparse.c: session statements, and which statement goes where. */

/* ---- SET, transactions ---- */

static const struct {
	const char *words;
	enum sql_isolation isolation;
} isolations[] = {
    {"read uncommitted", SQL_READ_UNCOMMITTED},
    {"read committed", SQL_READ_COMMITTED},
    {"repeatable read", SQL_REPEATABLE_READ},
    {"serializable", SQL_SERIALIZABLE},
};

static void
txn_modes(const List *list, struct sql_txn_modes *m)
{
	const ListCell *lc;

	foreach(lc, list)
	{
		const DefElem *d = lfirst_node(DefElem, lc);
		const A_Const *k = castNode(A_Const, d->arg);

		if (strcmp(d->defname, "transaction_isolation") == 0) {
			for (size_t i = 0; i < lengthof(isolations); i++)
				if (strcmp(k->val.sval.sval,
					isolations[i].words) == 0)
					m->isolation = isolations[i].isolation;
		} else if (strcmp(d->defname, "transaction_read_only") == 0) {
			m->access =
			    k->val.ival.ival ? SQL_READ_ONLY : SQL_READ_WRITE;
		} else {
			m->deferrable = k->val.ival.ival;
			m->not_deferrable = !k->val.ival.ival;
		}
	}
}

static const char *
setting_name(struct conv *c, const char *name)
{
	return name && strcmp(name, "consistency") == 0 ? "skaidb.consistency"
							: dup(c, name);
}

static void
set_multi(struct conv *c, const VariableSetStmt *q, struct sql_set *s)
{
	if (strcmp(q->name, "TRANSACTION SNAPSHOT") == 0) {
		s->kind = SQL_SET_SNAPSHOT;
		s->args = exprs(c, q->args);
		return;
	}
	s->kind = strcmp(q->name, "TRANSACTION") == 0
		      ? SQL_SET_TRANSACTION
		      : SQL_SET_SESSION_TRANSACTION;
	txn_modes(q->args, &s->modes);
}

static void
set(struct conv *c, const VariableSetStmt *q, struct sql_set *s)
{
	static const enum sql_set_kind kinds[] = {
	    [VAR_SET_VALUE] = SQL_SET_VALUE,
	    [VAR_SET_DEFAULT] = SQL_SET_DEFAULT,
	    [VAR_SET_CURRENT] = SQL_SET_CURRENT,
	    [VAR_RESET] = SQL_SET_RESET,
	    [VAR_RESET_ALL] = SQL_SET_RESET_ALL,
	};

	s->is_local = q->is_local;
	if (q->kind == VAR_SET_MULTI) {
		set_multi(c, q, s);
		return;
	}
	s->kind = kinds[q->kind];
	s->name = setting_name(c, q->name);
	s->args = exprs(c, q->args);
}

static void
show(struct conv *c, const VariableShowStmt *q, struct sql_stmt *s)
{
	static const char *const lists[] = {
	    [SQL_SHOW_TABLES] = "tables",
	    [SQL_SHOW_INDEXES] = "indexes",
	    [SQL_SHOW_CLUSTER] = "cluster",
	    [SQL_SHOW_DATABASES] = "databases",
	};

	s->kind = SQL_STMT_SHOW;
	for (size_t i = 0; i < lengthof(lists); i++) {
		if (strcmp(q->name, lists[i]) == 0) {
			s->kind = SQL_STMT_SHOW_LIST;
			s->u.show_list = (enum sql_show_list)i;
			return;
		}
	}
	s->u.show.name = setting_name(c, q->name);
}

static void
transaction(struct conv *c, const TransactionStmt *q, struct sql_transaction *s)
{
	static const enum sql_txn_kind kinds[] = {
	    [TRANS_STMT_BEGIN] = SQL_TXN_BEGIN,
	    [TRANS_STMT_START] = SQL_TXN_START,
	    [TRANS_STMT_COMMIT] = SQL_TXN_COMMIT,
	    [TRANS_STMT_ROLLBACK] = SQL_TXN_ROLLBACK,
	    [TRANS_STMT_SAVEPOINT] = SQL_TXN_SAVEPOINT,
	    [TRANS_STMT_RELEASE] = SQL_TXN_RELEASE,
	    [TRANS_STMT_ROLLBACK_TO] = SQL_TXN_ROLLBACK_TO,
	    [TRANS_STMT_PREPARE] = SQL_TXN_PREPARE,
	    [TRANS_STMT_COMMIT_PREPARED] = SQL_TXN_COMMIT_PREPARED,
	    [TRANS_STMT_ROLLBACK_PREPARED] = SQL_TXN_ROLLBACK_PREPARED,
	};

	s->kind = kinds[q->kind];
	txn_modes(q->options, &s->modes);
	s->chain = q->chain;
	s->name = dup(c, q->savepoint_name);
	s->gid = dup(c, q->gid);
}

/* ---- COPY, cursors, prepared statements, the rest ---- */

static void
copy(struct conv *c, const CopyStmt *q, struct sql_copy *s)
{
	const ListCell *lc;

	s->from = q->is_from;
	s->is_program = q->is_program;
	s->file = dup(c, q->filename);
	if (q->relation)
		s->table = relation(c, q->relation);
	s->columns = NEW_N(
	    c->arena, struct sql_column_name, (size_t)list_length(q->attlist));
	foreach(lc, q->attlist) s->columns[s->n_columns++].name =
	    dup(c, strVal(lfirst(lc)));
	if (q->query && IsA(q->query, SelectStmt) &&
	    leftmost_select(q->query)->intoClause)
		fail(c, -1, NOT_SUPPORTED,
		    "COPY (SELECT INTO) is not supported");
	if (q->query)
		s->query = inner(c, q->query);
	s->options = options(c, q->options);
	defer_expr(c, q->whereClause, &s->where);
}

static void
prepare(struct conv *c, const PrepareStmt *q, struct sql_prepare_stmt *s)
{
	const ListCell *lc;

	s->name = dup(c, q->name);
	s->types = NEW_N(
	    c->arena, struct sql_typename, (size_t)list_length(q->argtypes));
	foreach(lc, q->argtypes)
	    type_into(c, lfirst_node(TypeName, lc), &s->types[s->n_types++]);
	s->stmt = inner(c, q->query);
}

static void
declare(struct conv *c, const DeclareCursorStmt *q, struct sql_declare *s)
{
	s->name = dup(c, q->portalname);
	s->binary = q->options & CURSOR_OPT_BINARY;
	s->scroll = q->options & CURSOR_OPT_SCROLL;
	s->no_scroll = q->options & CURSOR_OPT_NO_SCROLL;
	s->insensitive = q->options & CURSOR_OPT_INSENSITIVE;
	s->hold = q->options & CURSOR_OPT_HOLD;
	defer_select(c, q->query, &s->query);
}

static void
fetch(struct conv *c, const FetchStmt *q, struct sql_fetch *s)
{
	static const enum sql_fetch_dir dirs[] = {
	    [FETCH_FORWARD] = SQL_FETCH_FORWARD,
	    [FETCH_BACKWARD] = SQL_FETCH_BACKWARD,
	    [FETCH_ABSOLUTE] = SQL_FETCH_ABSOLUTE,
	    [FETCH_RELATIVE] = SQL_FETCH_RELATIVE,
	};

	s->cursor = dup(c, q->portalname);
	s->dir = dirs[q->direction];
	s->count = q->howMany == FETCH_ALL ? SQL_FETCH_ALL : q->howMany;
	s->move = q->ismove;
}

static void
cluster_stmt(struct conv *c, const ClusterStmt *q, struct sql_vacuum *s)
{
	s->cluster = true;
	s->options = options(c, q->params);
	s->index = dup(c, q->indexname);
	s->tables.items = NEW(c->arena, struct sql_name);
	if (q->relation)
		s->tables.items[s->tables.n++] = relation(c, q->relation);
}

static void
vacuum(struct conv *c, const VacuumStmt *q, struct sql_vacuum *s)
{
	const ListCell *lc;

	s->analyze_only = !q->is_vacuumcmd;
	s->options = options(c, q->options);
	s->tables.items =
	    NEW_N(c->arena, struct sql_name, (size_t)list_length(q->rels));
	s->columns = NEW_N(
	    c->arena, struct sql_vacuum_columns, (size_t)list_length(q->rels));
	foreach(lc, q->rels)
	{
		const VacuumRelation *r = lfirst_node(VacuumRelation, lc);
		struct sql_vacuum_columns *columns = &s->columns[s->tables.n];

		columns->names = strings(c, r->va_cols, &columns->n);
		columns->only =
		    r->relation && sql_note_take(&c->notes, SQL_NOTE_ONLY,
				       r->relation->location);
		if (r->relation)
			s->tables.items[s->tables.n++] =
			    relation(c, r->relation);
	}
}

static void
reindex(struct conv *c, const ReindexStmt *q, struct sql_reindex *s)
{
	static const enum sql_object objects[] = {
	    [REINDEX_OBJECT_INDEX] = SQL_OBJ_INDEX,
	    [REINDEX_OBJECT_TABLE] = SQL_OBJ_TABLE,
	    [REINDEX_OBJECT_SCHEMA] = SQL_OBJ_SCHEMA,
	    [REINDEX_OBJECT_SYSTEM] = SQL_OBJ_DATABASE,
	    [REINDEX_OBJECT_DATABASE] = SQL_OBJ_DATABASE,
	};

	s->object = objects[q->kind];
	s->system = q->kind == REINDEX_OBJECT_SYSTEM;
	if (q->relation)
		s->name = relation(c, q->relation);
	else
		s->name.name = dup(c, q->name);
	s->options = options(c, q->params);
}

static void
extension(struct conv *c, const Node *n, struct sql_extension *s)
{
	const CreateExtensionStmt *create = (const CreateExtensionStmt *)n;
	const AlterExtensionStmt *alter = (const AlterExtensionStmt *)n;

	s->update = IsA(n, AlterExtensionStmt);
	s->name = dup(c, s->update ? alter->extname : create->extname);
	s->if_not_exists = !s->update && create->if_not_exists;
	s->options = options(c, s->update ? alter->options : create->options);
}

static void convert_stmt(struct conv *c, const Node *n, struct sql_stmt *s);

/* COMMENT ON names objects of all kinds in the same way. */
static void
extension_member(struct conv *c, const AlterExtensionContentsStmt *q,
    struct sql_extension *s)
{
	const CommentStmt remark = {
	    .type = T_CommentStmt, .objtype = q->objtype, .object = q->object};
	struct sql_stmt *member = NEW(c->arena, struct sql_stmt);

	s->name = dup(c, q->extname);
	s->add = q->action > 0;
	s->member = member;
	if (object_kind(q->objtype)->object == SQL_OBJ_OTHER &&
	    !is_routine(q->objtype) && !define_of(c, &remark))
		refuse(c, -1,
		    feature_of(c,
			s->add ? "ALTER EXTENSION ... ADD"
			       : "ALTER EXTENSION ... DROP",
			q->objtype));
	else
		convert_stmt(c, (const Node *)&remark, member);
}

static void
alter_role_set(
    struct conv *c, const AlterRoleSetStmt *q, struct sql_alter_set *s)
{
	s->role = role_name(c, q->role);
	s->special = is_session_role(q->role);
	s->database = dup(c, q->database);
	set(c, q->setstmt, &s->set);
}

/* ---- what is only known by name ---- */

static const struct {
	NodeTag tag;
	const char *feature;
} unsupported[] = {
    {T_AlterTypeStmt, "ALTER TYPE ... SET (...)"},
    {T_CreatePLangStmt, "CREATE LANGUAGE"},
    {T_CreateConversionStmt, "CREATE CONVERSION"},
    {T_CreateOpClassStmt, "CREATE OPERATOR CLASS"},
    {T_CreateOpFamilyStmt, "CREATE OPERATOR FAMILY"},
    {T_AlterOpFamilyStmt, "ALTER OPERATOR FAMILY"},
    {T_CreateTransformStmt, "CREATE TRANSFORM"},
    {T_CreateAmStmt, "CREATE ACCESS METHOD"},
    {T_CreateTableSpaceStmt, "CREATE TABLESPACE"},
    {T_AlterTableSpaceOptionsStmt, "ALTER TABLESPACE"},
    {T_AlterTableMoveAllStmt, "ALTER TABLE ALL IN TABLESPACE"},
    {T_CreateFdwStmt, "CREATE FOREIGN DATA WRAPPER"},
    {T_AlterFdwStmt, "ALTER FOREIGN DATA WRAPPER"},
    {T_CreateForeignServerStmt, "CREATE SERVER"},
    {T_AlterForeignServerStmt, "ALTER SERVER"},
    {T_CreateForeignTableStmt, "CREATE FOREIGN TABLE"},
    {T_CreateUserMappingStmt, "CREATE USER MAPPING"},
    {T_AlterUserMappingStmt, "ALTER USER MAPPING"},
    {T_ImportForeignSchemaStmt, "IMPORT FOREIGN SCHEMA"},
    {T_CreatePolicyStmt, "CREATE POLICY"},
    {T_AlterPolicyStmt, "ALTER POLICY"},
    {T_SecLabelStmt, "SECURITY LABEL"},
    {T_AlterObjectDependsStmt, "ALTER ... DEPENDS ON EXTENSION"},
    {T_LoadStmt, "LOAD"},
};

static void
refuse_stmt(struct conv *c, const Node *n)
{
	if (IsA(n, DefineStmt)) {
		refuse(c, -1,
		    feature_of(c, "CREATE", ((const DefineStmt *)n)->kind));
		return;
	}
	for (size_t i = 0; i < lengthof(unsupported); i++)
		if (unsupported[i].tag == nodeTag(n))
			refuse(c, -1, unsupported[i].feature);
	refuse(c, -1, "STATEMENT OF THIS KIND");
}

/* ---- which goes where ---- */

static bool
convert_query(struct conv *c, const Node *n, struct sql_stmt *s)
{
	switch (nodeTag(n)) {
	case T_SelectStmt:
		s->kind = SQL_STMT_SELECT;
		defer_select(c, n, &s->u.select);
		return true;
	case T_InsertStmt:
		s->kind = SQL_STMT_INSERT;
		s->u.insert = insert(c, (const InsertStmt *)n);
		return true;
	case T_UpdateStmt:
		s->kind = SQL_STMT_UPDATE;
		s->u.update = update(c, (const UpdateStmt *)n);
		return true;
	case T_DeleteStmt:
		s->kind = SQL_STMT_DELETE;
		s->u.del = delete (c, (const DeleteStmt *)n);
		return true;
	case T_MergeStmt:
		s->kind = SQL_STMT_MERGE;
		s->u.merge = merge(c, (const MergeStmt *)n);
		return true;
	case T_CallStmt:
		s->kind = SQL_STMT_CALL;
		defer_expr(c, (const Node *)((const CallStmt *)n)->funccall,
		    &s->u.call);
		return true;
	case T_ExplainStmt:
		s->kind = SQL_STMT_EXPLAIN;
		s->u.explain.options =
		    options(c, ((const ExplainStmt *)n)->options);
		s->u.explain.stmt = inner(c, ((const ExplainStmt *)n)->query);
		return true;
	default:
		return false;
	}
}

static bool
convert_create(struct conv *c, const Node *n, struct sql_stmt *s)
{
	switch (nodeTag(n)) {
	case T_CreateStmt:
		s->kind = SQL_STMT_CREATE_TABLE;
		s->u.create_table = create_table(c, (const CreateStmt *)n);
		return true;
	case T_IndexStmt:
		s->kind = SQL_STMT_CREATE_INDEX;
		s->u.create_index = create_index(c, (const IndexStmt *)n);
		return true;
	case T_CreatedbStmt:
		s->kind = SQL_STMT_CREATE_DATABASE;
		s->u.create_database.name =
		    dup(c, ((const CreatedbStmt *)n)->dbname);
		s->u.create_database.options =
		    options(c, ((const CreatedbStmt *)n)->options);
		return true;
	case T_CreateSchemaStmt:
		s->kind = SQL_STMT_CREATE_SCHEMA;
		create_schema(
		    c, (const CreateSchemaStmt *)n, &s->u.create_schema);
		return true;
	case T_CreateSeqStmt:
		s->kind = SQL_STMT_CREATE_SEQUENCE;
		create_sequence(c, (const CreateSeqStmt *)n, &s->u.sequence);
		return true;
	case T_CreateExtensionStmt:
	case T_AlterExtensionStmt:
		s->kind = SQL_STMT_EXTENSION;
		extension(c, n, &s->u.extension);
		return true;
	case T_CreateRoleStmt:
		s->kind = SQL_STMT_CREATE_ROLE;
		create_role(c, (const CreateRoleStmt *)n, &s->u.role);
		return true;
	case T_CommentStmt:
		s->kind = SQL_STMT_COMMENT;
		comment(c, (const CommentStmt *)n, &s->u.comment);
		return true;
	default:
		return false;
	}
}

static bool
convert_alter(struct conv *c, const Node *n, struct sql_stmt *s)
{
	switch (nodeTag(n)) {
	case T_AlterTableStmt:
		s->kind = SQL_STMT_ALTER_TABLE;
		alter_table(c, (const AlterTableStmt *)n, &s->u.alter_table);
		return true;
	case T_RenameStmt:
		s->kind = SQL_STMT_RENAME;
		rename_object(c, (const RenameStmt *)n, &s->u.rename);
		return true;
	case T_AlterObjectSchemaStmt:
	case T_AlterOwnerStmt:
	case T_AlterDatabaseStmt:
	case T_AlterDatabaseRefreshCollStmt:
		s->kind = SQL_STMT_ALTER_OBJECT;
		alter_object(c, n, &s->u.alter_object);
		return true;
	case T_AlterExtensionContentsStmt:
		s->kind = SQL_STMT_EXTENSION;
		extension_member(
		    c, (const AlterExtensionContentsStmt *)n, &s->u.extension);
		return true;
	case T_AlterSeqStmt:
		s->kind = SQL_STMT_ALTER_SEQUENCE;
		alter_sequence(c, (const AlterSeqStmt *)n, &s->u.sequence);
		return true;
	case T_AlterRoleStmt:
		s->kind = SQL_STMT_ALTER_ROLE;
		alter_role(c, (const AlterRoleStmt *)n, &s->u.role);
		return true;
	case T_AlterRoleSetStmt:
		s->kind = SQL_STMT_ALTER_ROLE_SET;
		alter_role_set(c, (const AlterRoleSetStmt *)n, &s->u.alter_set);
		return true;
	case T_AlterSystemStmt:
		s->kind = SQL_STMT_ALTER_SYSTEM;
		set(c, ((const AlterSystemStmt *)n)->setstmt, &s->u.set);
		return true;
	case T_AlterDatabaseSetStmt:
		s->kind = SQL_STMT_ALTER_DATABASE_SET;
		s->u.alter_set.database =
		    dup(c, ((const AlterDatabaseSetStmt *)n)->dbname);
		set(c, ((const AlterDatabaseSetStmt *)n)->setstmt,
		    &s->u.alter_set.set);
		return true;
	default:
		return false;
	}
}

static bool
convert_drop(struct conv *c, const Node *n, struct sql_stmt *s)
{
	s->kind = SQL_STMT_DROP;
	switch (nodeTag(n)) {
	case T_DropStmt:
		drop(c, (const DropStmt *)n, &s->u.drop);
		return true;
	case T_DropRoleStmt:
		drop_role(c, (const DropRoleStmt *)n, &s->u.drop);
		return true;
	case T_DropdbStmt:
		drop_database(c, (const DropdbStmt *)n, &s->u.drop);
		return true;
	case T_TruncateStmt:
		s->kind = SQL_STMT_TRUNCATE;
		s->u.truncate.tables =
		    relations(c, ((const TruncateStmt *)n)->relations);
		s->u.truncate.only =
		    only_flags(c, ((const TruncateStmt *)n)->relations);
		s->u.truncate.restart = ((const TruncateStmt *)n)->restart_seqs;
		s->u.truncate.cascade =
		    ((const TruncateStmt *)n)->behavior == DROP_CASCADE;
		return true;
	default:
		return false;
	}
}

static bool
convert_session(struct conv *c, const Node *n, struct sql_stmt *s)
{
	switch (nodeTag(n)) {
	case T_VariableSetStmt:
		s->kind = SQL_STMT_SET;
		set(c, (const VariableSetStmt *)n, &s->u.set);
		return true;
	case T_VariableShowStmt:
		show(c, (const VariableShowStmt *)n, s);
		return true;
	case T_TransactionStmt:
		s->kind = SQL_STMT_TRANSACTION;
		transaction(c, (const TransactionStmt *)n, &s->u.txn);
		return true;
	case T_DiscardStmt: {
		static const enum sql_discard targets[] = {
		    [DISCARD_ALL] = SQL_DISCARD_ALL,
		    [DISCARD_PLANS] = SQL_DISCARD_PLANS,
		    [DISCARD_SEQUENCES] = SQL_DISCARD_SEQUENCES,
		    [DISCARD_TEMP] = SQL_DISCARD_TEMP,
		};

		s->kind = SQL_STMT_DISCARD;
		s->u.discard = targets[((const DiscardStmt *)n)->target];
		return true;
	}
	case T_ListenStmt:
		s->kind = SQL_STMT_LISTEN;
		s->u.notify.channel =
		    dup(c, ((const ListenStmt *)n)->conditionname);
		return true;
	case T_UnlistenStmt:
		s->kind = SQL_STMT_UNLISTEN;
		s->u.notify.channel =
		    dup(c, ((const UnlistenStmt *)n)->conditionname);
		return true;
	case T_NotifyStmt:
		s->kind = SQL_STMT_NOTIFY;
		s->u.notify.channel =
		    dup(c, ((const NotifyStmt *)n)->conditionname);
		s->u.notify.payload = dup(c, ((const NotifyStmt *)n)->payload);
		return true;
	case T_CheckPointStmt:
		s->kind = SQL_STMT_CHECKPOINT;
		return true;
	case T_ConstraintsSetStmt:
		s->kind = SQL_STMT_SET_CONSTRAINTS;
		s->u.set_constraints.names =
		    relations(c, ((const ConstraintsSetStmt *)n)->constraints);
		s->u.set_constraints.deferred =
		    ((const ConstraintsSetStmt *)n)->deferred;
		return true;
	default:
		return false;
	}
}

static bool
convert_cursor(struct conv *c, const Node *n, struct sql_stmt *s)
{
	switch (nodeTag(n)) {
	case T_PrepareStmt:
		s->kind = SQL_STMT_PREPARE;
		prepare(c, (const PrepareStmt *)n, &s->u.prepare);
		return true;
	case T_ExecuteStmt:
		s->kind = SQL_STMT_EXECUTE;
		s->u.execute.name = dup(c, ((const ExecuteStmt *)n)->name);
		s->u.execute.args = exprs(c, ((const ExecuteStmt *)n)->params);
		return true;
	case T_DeallocateStmt:
		s->kind = SQL_STMT_DEALLOCATE;
		s->u.deallocate.name =
		    dup(c, ((const DeallocateStmt *)n)->name);
		return true;
	case T_DeclareCursorStmt:
		s->kind = SQL_STMT_DECLARE;
		declare(c, (const DeclareCursorStmt *)n, &s->u.declare);
		return true;
	case T_FetchStmt:
		s->kind = SQL_STMT_FETCH;
		fetch(c, (const FetchStmt *)n, &s->u.fetch);
		return true;
	case T_ClosePortalStmt:
		s->kind = SQL_STMT_CLOSE;
		s->u.close.cursor =
		    dup(c, ((const ClosePortalStmt *)n)->portalname);
		return true;
	default:
		return false;
	}
}

static bool
convert_table(struct conv *c, const Node *n, struct sql_stmt *s)
{
	switch (nodeTag(n)) {
	case T_CopyStmt:
		s->kind = SQL_STMT_COPY;
		copy(c, (const CopyStmt *)n, &s->u.copy);
		return true;
	case T_LockStmt:
		s->kind = SQL_STMT_LOCK;
		s->u.lock.tables =
		    relations(c, ((const LockStmt *)n)->relations);
		s->u.lock.only =
		    only_flags(c, ((const LockStmt *)n)->relations);
		s->u.lock.mode = ((const LockStmt *)n)->mode;
		s->u.lock.nowait = ((const LockStmt *)n)->nowait;
		return true;
	case T_RefreshMatViewStmt:
		s->kind = SQL_STMT_REFRESH;
		s->u.refresh = (struct sql_refresh){
		    relation(c, ((const RefreshMatViewStmt *)n)->relation),
		    ((const RefreshMatViewStmt *)n)->concurrent,
		    ((const RefreshMatViewStmt *)n)->skipData};
		return true;
	case T_ReindexStmt:
		s->kind = SQL_STMT_REINDEX;
		reindex(c, (const ReindexStmt *)n, &s->u.reindex);
		return true;
	case T_ClusterStmt:
		s->kind = SQL_STMT_VACUUM;
		cluster_stmt(c, (const ClusterStmt *)n, &s->u.vacuum);
		return true;
	case T_VacuumStmt:
		s->kind = SQL_STMT_VACUUM;
		vacuum(c, (const VacuumStmt *)n, &s->u.vacuum);
		return true;
	default:
		return false;
	}
}

/* PostgreSQL allows SELECT INTO in EXPLAIN and PREPARE. */
static void
refuse_inner_into(struct conv *c, const Node *query)
{
	if (IsA(query, SelectStmt) && leftmost_select(query)->intoClause)
		refuse(c, -1, "SELECT INTO inside EXPLAIN or PREPARE");
}

/* CREATE TABLE AS, and SELECT INTO as a whole statement. The INTO clause is
 * taken out of the raw tree: any other one is an error. */
static bool
convert_table_as(struct conv *c, const Node *n, struct sql_stmt *s)
{
	const CreateTableAsStmt *q = (const CreateTableAsStmt *)n;
	SelectStmt *first = IsA(n, SelectStmt) ? leftmost_select(n) : NULL;
	bool select_into = first && first->intoClause && c->depth == 1;
	struct sql_table_as *as;

	if (IsA(n, ExplainStmt) || IsA(n, PrepareStmt))
		refuse_inner_into(c, IsA(n, ExplainStmt)
					 ? ((const ExplainStmt *)n)->query
					 : ((const PrepareStmt *)n)->query);
	if (!select_into && !IsA(n, CreateTableAsStmt))
		return false;
	as = NEW(c->arena, struct sql_table_as);
	as->select_into = select_into;
	as->materialized = !select_into && q->objtype == OBJECT_MATVIEW;
	as->query = inner(c, select_into ? n : q->query);
	s->kind = SQL_STMT_CREATE_TABLE;
	s->u.create_table =
	    table_into(c, select_into ? first->intoClause : q->into, as);
	if (select_into)
		first->intoClause = NULL;
	else
		s->u.create_table->if_not_exists = q->if_not_exists;
	return true;
}

static bool
convert_view_or_type(struct conv *c, const Node *n, struct sql_stmt *s)
{
	switch (nodeTag(n)) {
	case T_ViewStmt:
		s->kind = SQL_STMT_CREATE_VIEW;
		s->u.create_view = create_view(c, (const ViewStmt *)n);
		return true;
	case T_CreateEnumStmt:
	case T_CreateRangeStmt:
	case T_CompositeTypeStmt:
	case T_CreateDomainStmt:
		s->kind = SQL_STMT_CREATE_TYPE;
		s->u.create_type = create_type(c, n);
		return true;
	case T_AlterEnumStmt:
		s->kind = SQL_STMT_ALTER_TYPE;
		s->u.alter_type = alter_enum(c, (const AlterEnumStmt *)n);
		return true;
	case T_AlterDomainStmt:
		s->kind = SQL_STMT_ALTER_TYPE;
		s->u.alter_type = alter_domain(c, (const AlterDomainStmt *)n);
		return true;
	case T_RenameStmt:
		if (((const RenameStmt *)n)->renameType != OBJECT_DOMCONSTRAINT)
			return false;
		s->kind = SQL_STMT_ALTER_TYPE;
		s->u.alter_type =
		    rename_domain_constraint(c, (const RenameStmt *)n);
		return true;
	default:
		return false;
	}
}

static void
convert_stmt(struct conv *c, const Node *n, struct sql_stmt *s)
{
	if (convert_trigger(c, n, s) || convert_statistics(c, n, s) ||
	    convert_rule(c, n, s) || convert_define(c, n, s))
		return;
	if (convert_policy(c, n, s) || convert_table_as(c, n, s) ||
	    convert_view_or_type(c, n, s) || convert_grant(c, n, s) ||
	    convert_role(c, n, s) || convert_routine(c, n, s))
		return;
	if (!convert_query(c, n, s) && !convert_session(c, n, s) &&
	    !convert_cursor(c, n, s) && !convert_table(c, n, s) &&
	    !convert_create(c, n, s) && !convert_alter(c, n, s) &&
	    !convert_drop(c, n, s))
		refuse_stmt(c, n);
}
