#include "gateway/schema/ddl_object.h"

#include "cluster/catalog_kind.h"
#include "cluster/catalog_link.h"
#include "cluster/catalog_text.h"
#include "cluster/extension_member.h"
#include "cluster/oid.h"
#include "cluster/privilege.h"
#include "cluster/roles.h"
#include "expr/name_settings.h"
#include "expr/new_names.h"
#include "gateway/schema/checks.h"
#include "gateway/schema/ddl_int.h"
#include "gateway/schema/journal.h"
#include "gateway/schema/not_null.h"
#include "gateway/schema/version.h"
#include "gateway/worker/access.h"
#include "sql/bind/extension.h"
#include "sql/bind/member_conflict.h"
#include "sql/bind/system.h"
#include "sql/bind/user_type.h"
#include "sql/define/definition.h"

/* A change of one object: `apply` edits a copy of its newest definition. */
struct edit {
	struct gw_target target;
	struct err *(*apply)(
	    struct gw_change *ch, struct cl_object *o, const struct edit *e);
	struct str text;           /* a name or a comment */
	uint32_t id;               /* a schema or a role */
	const struct sql_env *env; /* to rename a table, or to move an object */
};

static struct err *
dropped(struct gw_change *ch, const char *what)
{
	return ERR(ch->arena, ERRCODE_UNDEFINED_OBJECT,
	    "the %s was dropped while the statement ran", what);
}

static struct err *
decide(struct gw_change *ch, void *arg)
{
	const struct edit *e = arg;
	const struct cl_object *named = e->target.object;
	const struct cl_object *old =
	    cl_find(ch->catalog, named->kind, named->id);
	struct cl_object o;

	if (!old)
		return dropped(ch, cl_kind_name(named->kind));
	o = *old;
	gw_journal_subject(ch->stmt, &e->target);
	TRY(e->apply(ch, &o, e));
	if (cl_object_parent_id(&o) != cl_object_parent_id(old) ||
	    !str_eq(cl_object_label(&o), cl_object_label(old)))
		TRY(sql_member_name_free(ch->arena, e->env, ch->catalog, &o));
	if (!ch->nothing)
		cl_ddl_replace(ch->ddl, &o);
	return NULL;
}

/* ---- RENAME ---- */

static struct err *
check_name(struct gw_change *ch, const struct cl_object *o, struct str name)
{
	uint32_t parent = cl_object_parent_id(o);

	if (cl_kinds[o->kind].is_relation)
		return gw_name_taken(ch, parent, name)
			   ? gw_taken_error(ch, name)
			   : gw_row_type_name_free(ch, parent, name);
	if (o->kind == CL_TYPE
		? !sql_type_in_schema(ch->catalog, parent, name)
		: !cl_find_name(ch->catalog, o->kind, parent, name))
		return NULL;
	if (cl_is_text_object(o->kind))
		return ERR(ch->arena, ERRCODE_DUPLICATE_OBJECT,
		    "%s \"%.*s\" already exists in schema \"%.*s\"",
		    cl_kind_name(o->kind), STR_FMT(name),
		    STR_FMT(sql_schema_name(ch->catalog, parent)));
	return ERR(ch->arena,
	    o->kind == CL_SCHEMA     ? ERRCODE_DUPLICATE_SCHEMA
	    : o->kind == CL_DATABASE ? ERRCODE_DUPLICATE_DATABASE
	    : o->kind == CL_ROUTINE  ? ERRCODE_DUPLICATE_FUNCTION
				     : ERRCODE_DUPLICATE_OBJECT,
	    "%s \"%.*s\" already exists", cl_kind_name(o->kind), STR_FMT(name));
}

static struct err *
rename_in_keys(struct gw_change *ch, const struct sql_env *env,
    const struct cl_object *old, const struct cl_table *t)
{
	struct cl_object *o = cl_object_copy(ch->own, old);
	bool changed;

	TRY(sql_definitions_rename(ch->arena, env, o, t, &changed));
	if (changed)
		cl_ddl_replace(ch->ddl, o);
	return NULL;
}

struct err *
gw_change_names(
    struct gw_change *ch, const struct sql_env *env, struct cl_table *t)
{
	const struct cl_catalog *c = ch->catalog;
	struct cl_object *o =
	    cl_object_copy(ch->own, cl_find(c, CL_TABLE, t->id));
	struct cl_column *columns =
	    arena_dup(ch->own, t->columns, t->n_columns * sizeof *columns);
	const struct cl_statistics *def;
	struct sql_env before = *env;
	const struct cl_index *x;

	before.catalog = c;
	for (size_t at = 0; (x = cl_index_each(c, t->id, &at));)
		TRY(rename_in_keys(
		    ch, &before, cl_find(c, CL_INDEX, x->id), t));
	for (size_t at = 0;
	     (def = cl_statistics_each(c, cl_table_oid(t), &at));)
		TRY(rename_in_keys(
		    ch, &before, cl_find(c, CL_STATISTICS, def->id), t));
	TRY(sql_definitions_rename(ch->arena, &before, o, t, &(bool){false}));
	for (uint32_t i = 0; i < t->n_columns; i++)
		columns[i].generated = o->u.table.columns[i].generated;
	t->columns = columns;
	t->checks = o->u.table.checks;
	t->partitioning.key = o->u.table.partitioning.key;
	return NULL;
}

struct err *
gw_check_same_names(struct gw_change *ch, const struct cl_table *t)
{
	const struct cl_table *was =
	    ch->stmt->catalog ? cl_catalog_table(ch->stmt->catalog, t->id)
			      : NULL;

	for (uint32_t i = 0; was && i < was->n_columns; i++) {
		const struct cl_column *c =
		    cl_table_column_id(t, was->columns[i].id);

		if (!c || !sql_column_visible(c) ||
		    str_eq(c->name, was->columns[i].name))
			continue;
		ch->stmt->stale = true;
		return ERR(ch->arena, ERRCODE_SERIALIZATION_FAILURE,
		    "the table was changed while the statement ran");
	}
	return NULL;
}

/* Gives t columns that may be changed. */
static struct cl_column *
copy_columns(struct gw_change *ch, struct cl_table *t)
{
	struct cl_column *columns =
	    arena_dup(ch->own, t->columns, t->n_columns * sizeof *columns);

	t->columns = columns;
	return columns;
}

static struct err *
apply_name(struct gw_change *ch, struct cl_object *o, const struct edit *e)
{
	struct err *taken = check_name(ch, o, e->text);

	if (taken && o->kind == CL_TABLE)
		taken->hint = NULL;
	TRY(taken);
	if (o->kind == CL_TABLE) {
		struct cl_column *columns = copy_columns(ch, &o->u.table);

		gw_not_null_keep_names(ch->own, e->env, &o->u.table, columns);
	}
	CL_FIELD(struct str, o, name_at) = e->text;
	return o->kind == CL_TABLE ? gw_change_names(ch, e->env, &o->u.table)
				   : NULL;
}

struct err *
gw_ddl_rename_relation(struct gw_stmt *s, struct arena *a,
    const struct sql_env *env, const struct cl_object *o, struct str name)
{
	struct edit e = {
	    .target.object = o, .apply = apply_name, .text = name, .env = env};

	return gw_change_run(s, a, decide, &e);
}

struct err *
gw_ddl_rename(struct gw_stmt *s, struct arena *a, const struct cl_object *o,
    struct str name)
{
	ASSERT(o->kind != CL_TABLE && o->kind != CL_ROUTINE);
	return gw_ddl_rename_relation(s, a, NULL, o, name);
}

/* ---- SET SCHEMA ---- */

static struct err *
taken_there(struct gw_change *ch, bool type, struct str name,
    const struct cl_schema *to)
{
	return ERR(ch->arena,
	    type ? ERRCODE_DUPLICATE_OBJECT : ERRCODE_DUPLICATE_TABLE,
	    "%s \"%.*s\" already exists in schema \"%.*s\"",
	    type ? "type" : "relation", STR_FMT(name), STR_FMT(to->name));
}

static struct err *
relation_fits(struct gw_change *ch, struct str name, const struct cl_schema *to)
{
	uint32_t type = sql_type_in_schema(ch->catalog, to->id, name);

	if (gw_name_taken(ch, to->id, name) ||
	    (type && ex_type_kind(type) == EX_KIND_COMPOSITE))
		return taken_there(ch, false, name, to);
	return NULL;
}

static struct err *
type_fits(struct gw_change *ch, struct str name, const struct cl_schema *to)
{
	return sql_type_in_schema(ch->catalog, to->id, name)
		   ? taken_there(ch, true, name, to)
		   : NULL;
}

static struct err *
move_linked(struct gw_change *ch, enum cl_link link, uint32_t table,
    const struct cl_schema *to)
{
	const struct cl_object *old;

	for (size_t at = 0; (old = cl_linked(ch->catalog, link, table, &at));) {
		struct cl_object o = *old;

		/* Users do not see this name, so it must not be in their way.
		 */
		if (o.kind == CL_INDEX && o.u.index.sorts_pkey)
			o.u.index.name = gw_pkey_order_name(ch, to->id,
			    cl_catalog_table(ch->catalog, table)->name);
		TRY(relation_fits(ch, cl_object_label(&o), to));
		CL_FIELD(uint32_t, &o, parent_at) = to->id;
		cl_ddl_replace(ch->ddl, &o);
	}
	return NULL;
}

static struct err *
user_type_fits(
    struct gw_change *ch, const struct cl_type *t, const struct cl_schema *to)
{
	TRY(type_fits(ch, t->name, to));
	if (t->form == CL_COMPOSITE)
		TRY(relation_fits(ch, t->name, to));
	if (t->form == CL_RANGE)
		TRY(type_fits(ch, t->multirange, to));
	return NULL;
}

static struct err *
apply_schema(struct gw_change *ch, struct cl_object *o, const struct edit *e)
{
	const struct cl_object *schema = cl_find(ch->catalog, CL_SCHEMA, e->id);
	const struct cl_schema *to;
	struct str name;
	uint32_t from;

	if (!schema || !cl_object_name(o, &from, &name))
		return dropped(ch, schema ? cl_kind_name(o->kind) : "schema");
	to = &schema->u.schema;
	ch->nothing = from == to->id;
	if (ch->nothing)
		return NULL;
	cl_ddl_require(ch->ddl, CL_SCHEMA, to->id);
	CL_FIELD(uint32_t, o, parent_at) = to->id;
	if (o->kind == CL_TYPE)
		return user_type_fits(ch, &o->u.type, to);
	if (!cl_kinds[o->kind].is_relation)
		return check_name(ch, o, name);
	TRY(relation_fits(ch, name, to));
	if (o->kind != CL_SEQUENCE)
		TRY(type_fits(ch, name, to));
	if (o->kind == CL_TABLE && cl_table_has_key(&o->u.table))
		TRY(relation_fits(ch, o->u.table.pkey_name, to));
	TRY(move_linked(ch, CL_LINK_INDEXES, o->id, to));
	return move_linked(ch, CL_LINK_SEQUENCES, o->id, to);
}

static struct err *
not_relocatable(struct gw_change *ch, const struct cl_extension *x)
{
	return ERR(ch->arena, ERRCODE_FEATURE_NOT_SUPPORTED,
	    "extension \"%.*s\" does not support SET SCHEMA", STR_FMT(x->name));
}

static struct err *
check_relocatable(struct gw_change *ch, const struct cl_extension *x)
{
	const struct cl_object *o;

	if (!cl_extension_is_built_in(x) && !x->relocatable)
		return not_relocatable(ch, x);
	for (size_t at = 0;
	     (o = cl_linked(ch->catalog, CL_LINK_DEPENDENTS, x->id, &at));)
		for (uint32_t i = 0;
		     o->kind == CL_EXTENSION && i < o->u.extension.n_unmovable;
		     i++)
			if (o->u.extension.unmovable[i] == x->id)
				return err_detail(not_relocatable(ch, x),
				    "Extension \"%.*s\" lists it in "
				    "no_relocate.",
				    STR_FMT(o->u.extension.name));
	return NULL;
}

/* As in PostgreSQL, the owner of an extension may move any of its relations,
 * but only those other members that it owns too. */
static struct err *
check_member_owner(struct gw_change *ch, const struct cl_extension *x,
    const struct cl_object *o)
{
	if (cl_kinds[o->kind].is_relation ||
	    gw_owns(ch->stmt, x->database, cl_object_owner(ch->catalog, o)))
		return NULL;
	return ERR(ch->arena, ERRCODE_INSUFFICIENT_PRIVILEGE,
	    "must be owner of %s %.*s", cl_object_noun(o),
	    STR_FMT(cl_object_label(o)));
}

/* A sequence that a column owns moves with its table. */
static struct err *
move_member(struct gw_change *ch, const struct cl_extension *x,
    const struct cl_object *member, const struct edit *e)
{
	struct cl_object o = *member;

	if (o.kind == CL_SCHEMA && o.id == e->id)
		return ERR(ch->arena, ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE,
		    "cannot move extension \"%.*s\" into schema \"%.*s\" "
		    "because "
		    "the extension contains the schema",
		    STR_FMT(x->name), STR_FMT(o.u.schema.name));
	if (cl_kinds[o.kind].parent != CL_SCHEMA ||
	    (o.kind == CL_SEQUENCE && o.u.sequence.table))
		return NULL;
	if (cl_object_parent_id(&o) != e->id)
		TRY(check_member_owner(ch, x, &o));
	if (cl_object_parent_id(&o) != x->schema)
		return err_detail(not_relocatable(ch, x),
		    "Its %s \"%.*s\" is in another schema.", cl_object_noun(&o),
		    STR_FMT(cl_object_label(&o)));
	TRY(apply_schema(ch, &o, e));
	TRY(sql_member_name_free(ch->arena, e->env, ch->catalog, &o));
	cl_ddl_replace(ch->ddl, &o);
	return NULL;
}

static struct err *
move_extension(struct gw_change *ch, struct cl_object *o, const struct edit *e)
{
	struct cl_extension *x = &o->u.extension;
	const struct cl_object *member;

	if (!cl_find(ch->catalog, CL_SCHEMA, e->id))
		return dropped(ch, "schema");
	ch->nothing = x->schema == e->id;
	if (ch->nothing)
		return NULL;
	TRY(check_relocatable(ch, x));
	for (size_t at = 0;
	     (member = cl_extension_next_member(ch->catalog, o, &at));)
		TRY(move_member(ch, x, member, e));
	x->schema = e->id;
	cl_ddl_require(ch->ddl, CL_SCHEMA, e->id);
	return sql_extension_fits(
	    ch->arena, e->env, ch->catalog, x->name, e->id);
}

struct err *
gw_ddl_set_schema(struct gw_stmt *s, struct arena *a, const struct sql_env *env,
    const struct cl_object *o, uint32_t schema)
{
	struct edit e = {.target.object = o,
	    .apply = o->kind == CL_EXTENSION ? move_extension : apply_schema,
	    .id = schema,
	    .env = env};

	return gw_change_run(s, a, decide, &e);
}

/* ---- OWNER TO ---- */

void
gw_warn_if_hidden(struct gw_change *ch, const struct cl_object *o)
{
	const struct cl_catalog *c = ch->catalog;
	const bool has_name = o->kind == CL_ROUTINE || o->kind == CL_OPERATOR ||
			      o->kind == CL_TYPE || o->kind == CL_TABLE ||
			      o->kind == CL_VIEW;
	const struct ex_new_name *x =
	    has_name && !o->unnamed && !cl_id_is_temp(o->id)
		? ex_contested_entry(o)
		: NULL;
	struct str name;
	uint32_t database;

	if (!x)
		return;
	name = ex_contested_name(o, 0, UINT32_MAX);
	database = cl_object_database(c, o);
	if (x->postgres > gw_database_version(ch->own, c, database) ||
	    ex_is_overridable(c, database, x, name))
		return;
	gw_stmt_notice(ch->stmt, ERR_WARNING,
	    err_hint(ERR(ch->arena, ERRCODE_WARNING,
			 "a built-in of the same name can now hide %s \"%.*s\"",
			 cl_object_noun(o), STR_FMT(name)),
		"Qualify the name with its schema, or list it "
		"in " EX_OVERRIDABLE_NAMES "."));
}

static void
set_owner(struct gw_change *ch, struct cl_object *o, uint32_t role)
{
	if (cl_role_is_superuser(
		ch->catalog, cl_object_owner(ch->catalog, o)) &&
	    !cl_role_is_superuser(ch->catalog, role))
		gw_warn_if_hidden(ch, o);
	cl_object_acls_give(ch->own, ch->catalog, o, role);
	CL_FIELD(uint32_t, o, owner_at) = role;
}

static struct err *
require_role(struct gw_change *ch, uint32_t role)
{
	if (!cl_find(ch->catalog, CL_ROLE, role))
		return dropped(ch, "role");
	cl_ddl_require(ch->ddl, CL_ROLE, role);
	return NULL;
}

static void
give(struct gw_change *ch, const struct cl_object *old, uint32_t role)
{
	struct cl_object o = *old;

	set_owner(ch, &o, role);
	cl_ddl_replace(ch->ddl, &o);
}

static void
give_sequences(struct gw_change *ch, uint32_t table, uint32_t role)
{
	const struct cl_object *o;
	size_t at = 0;

	while ((o = cl_linked(ch->catalog, CL_LINK_SEQUENCES, table, &at)))
		give(ch, o, role);
}

/* Only schema public passes to a database's next owner. */
static void
keep_schemas(struct gw_change *ch, const struct cl_database *db)
{
	const struct cl_object *o;
	size_t at = 0;

	while ((o = cl_linked(ch->catalog, CL_LINK_CHILDREN, db->id, &at)))
		if (o->kind == CL_SCHEMA && !o->u.schema.owner &&
		    !cl_id_is_temp(o->id) &&
		    !str_eq(o->u.schema.name, STR("public")))
			give(ch, o, db->owner);
}

static bool
needs_superuser(const struct gw_change *ch, const struct cl_object *o)
{
	const struct cl_catalog *c = ch->catalog;
	const struct cl_object *entry;

	if (o->kind != CL_PUBLICATION)
		return o->kind == CL_EVENT_TRIGGER ||
		       o->kind == CL_SUBSCRIPTION;
	/* A superuser may give any publication to any role. */
	if (!ch->stmt->as_role)
		return false;
	for (size_t at = 0;
	     (entry = cl_linked(c, CL_LINK_CHILDREN, o->id, &at));)
		if (entry->kind == CL_PUBLICATION_SCHEMA)
			return true;
	return o->u.publication.all_tables;
}

static struct err *
apply_owner(struct gw_change *ch, struct cl_object *o, const struct edit *e)
{
	ch->nothing = cl_object_owner(ch->catalog, o) == e->id;
	if (ch->nothing)
		return NULL;
	TRY(require_role(ch, e->id));
	if (needs_superuser(ch, o) && !cl_role_is_superuser(ch->catalog, e->id))
		return err_hint(
		    ERR(ch->arena, ERRCODE_INSUFFICIENT_PRIVILEGE,
			"permission denied to change owner of %s \"%.*s\"",
			cl_object_noun(o), STR_FMT(cl_object_label(o))),
		    "The owner of %s must be a superuser.",
		    o->kind == CL_EVENT_TRIGGER ? "an event trigger"
		    : o->kind == CL_SUBSCRIPTION
			? "a subscription"
			: "a publication of all tables or of a schema");
	if (o->kind == CL_TABLE)
		give_sequences(ch, o->id, e->id);
	if (o->kind == CL_DATABASE)
		keep_schemas(ch, &o->u.database);
	set_owner(ch, o, e->id);
	return NULL;
}

struct err *
gw_ddl_set_owner(struct gw_stmt *s, struct arena *a, const struct cl_object *o,
    uint32_t role)
{
	struct edit e = {.target.object = o, .apply = apply_owner, .id = role};

	return gw_change_run(s, a, decide, &e);
}

struct err *
gw_change_owner(struct gw_change *ch, const struct cl_object *o, uint32_t role)
{
	struct edit e = {.target.object = o, .apply = apply_owner, .id = role};

	return decide(ch, &e);
}

static struct err *
alter_owner(struct gw_altering *x, void *arg)
{
	struct cl_object o = {
	    .kind = CL_TABLE, .id = x->table->id, .u.table = *x->table};
	uint32_t role = *(const uint32_t *)arg;

	if (x->table->owner == role)
		return NULL;
	TRY(require_role(x->ch, role));
	if (x->ch->stmt->as_role && !cl_id_is_temp(x->table->id))
		TRY(cl_require(x->ch->arena, x->ch->catalog, role, CL_SCHEMA,
		    x->table->schema, CL_CREATE));
	give_sequences(x->ch, x->table->id, role);
	set_owner(x->ch, &o, role);
	*x->table = o.u.table;
	x->changed = true;
	return NULL;
}

const struct gw_alter_op gw_alter_owner = {.change = alter_owner};

/* ---- COMMENT ---- */

static struct err *
comment_column(struct gw_change *ch, struct cl_object *o, const struct edit *e)
{
	uint32_t n;
	const struct cl_column *list = cl_object_columns(o, &n);
	const struct cl_column *c = cl_object_column(o, e->target.name);
	struct cl_column *copy;

	if (!c)
		return dropped(ch, "column");
	copy = arena_dup(ch->own, list, n * sizeof *copy);
	copy[c - list].comment = e->text;
	CL_FIELD(const struct cl_column *, o, columns.items) = copy;
	return NULL;
}

static struct err *
comment_not_null(struct gw_change *ch, struct cl_table *t, const struct edit *e)
{
	struct cl_column *columns = copy_columns(ch, t);
	const struct gw_not_null *x = gw_not_null_named(
	    gw_not_nulls_of(ch->own, ch->catalog, t), e->target.name);

	if (!x)
		return dropped(ch, "constraint");
	gw_not_null_set(ch->own, &columns[x->column - columns],
	    GW_NOT_NULL_COMMENT, e->text);
	return NULL;
}

static struct err *
comment_check(struct gw_change *ch, struct cl_object *o, const struct edit *e)
{
	uint32_t n;
	const struct cl_check *list = cl_object_checks(o, &n);
	const struct cl_check *c = gw_checks_find(list, n, e->target.name);
	struct cl_check *copy;

	if (!c)
		return o->kind == CL_TABLE
			   ? comment_not_null(ch, &o->u.table, e)
			   : dropped(ch, "constraint");
	copy = arena_dup(ch->own, list, n * sizeof *copy);
	copy[c - list].comment = e->text;
	CL_FIELD(const struct cl_check *, o, checks.items) = copy;
	return NULL;
}

static struct err *
apply_comment(struct gw_change *ch, struct cl_object *o, const struct edit *e)
{
	struct cl_table *t = &o->u.table;

	switch (e->target.part) {
	case GW_TARGET_WHOLE:
		o->comment = e->text;
		break;
	case GW_TARGET_COLUMN:
		return comment_column(ch, o, e);
	case GW_TARGET_CHECK:
		return comment_check(ch, o, e);
	case GW_TARGET_CONSTRAINT:
		if (o->kind == CL_TRIGGER)
			o->u.trigger.constraint_comment = e->text;
		else
			o->u.index.constraint_comment = e->text;
		break;
	case GW_TARGET_TYPE:
		cl_set_type_comment(ch->own, o, e->target.derived, e->text);
		break;
	case GW_TARGET_KEY:
		t->pkey_comment = e->text;
		break;
	case GW_TARGET_KEY_INDEX:
		t->pkey_index_comment = e->text;
		break;
	}
	return NULL;
}

struct err *
gw_ddl_comment(struct gw_stmt *s, struct arena *a, const struct gw_target *t,
    struct str text)
{
	struct edit e = {.target = *t, .apply = apply_comment, .text = text};

	return gw_change_run(s, a, decide, &e);
}
