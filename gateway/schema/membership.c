#include "gateway/schema/membership.h"

#include "cluster/catalog_kind.h"
#include "cluster/oid.h"
#include "cluster/privilege.h"
#include "gateway/schema/ddl_int.h"
#include "gateway/txn/temp.h"
#include "sql/bind/large_object.h"
#include "sql/print/print_object.h"

/* Finds the object in another catalog. A rewrite changes a relation's id. */
static const struct cl_object *
same_in(const struct cl_catalog *c, const struct cl_object *o)
{
	const struct cl_object *found =
	    cl_kinds[o->kind].is_relation
		? cl_relation_by_oid(c, cl_object_oid(o))
		: cl_find(c, o->kind, o->id);

	return found && !found->unnamed ? found : NULL;
}

static const char *
describe(struct arena *a, const struct cl_catalog *c, const struct cl_object *o)
{
	return sql_describe_object(a, c, NULL, o);
}

static struct err *
not_a_member(struct arena *a, const struct cl_catalog *c,
    const struct cl_object *o, uint32_t extension)
{
	return ERR(a, ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE,
	    "%s is not a member of extension \"%.*s\"", describe(a, c, o),
	    STR_FMT(cl_find(c, CL_EXTENSION, extension)->u.extension.name));
}

static struct err *
find_extension(struct gw_change *ch, uint32_t id, struct cl_object *copy)
{
	const struct cl_object *o = cl_find(ch->catalog, CL_EXTENSION, id);

	if (!o)
		return ERR(ch->arena, ERRCODE_UNDEFINED_OBJECT,
		    "the extension was dropped while the statement ran");
	*copy = *o;
	return NULL;
}

/* ---- objects that a script creates ---- */

/* A session also publishes the changes of other transactions, without a view,
 * and creates the storage of large objects on first use. A name with a database
 * qualifier can create an object in another database. */
void
gw_membership_adopt(struct gw_change *ch)
{
	const uint32_t extension = gw_script_extension(ch->stmt);
	const struct cl_object **changed, *x;
	struct cl_catalog *after;
	size_t n;

	if (!extension || !ch->stmt->view || ch->unchecked ||
	    !(x = cl_find(ch->base, CL_EXTENSION, extension)))
		return;
	changed = cl_ddl_objects(ch->ddl, &n);
	after = cl_ddl_outcome(ch->ddl);
	for (size_t i = 0; i < n; i++) {
		struct cl_object o = *changed[i];

		if (o.deleted || o.unnamed || cl_id_is_temp(o.id) ||
		    !cl_can_join_extension(o.kind) || same_in(ch->base, &o) ||
		    cl_object_database(after, &o) != x->u.extension.database ||
		    sql_schema_is_hidden(&o) ||
		    sql_schema_is_hidden(cl_object_parent(after, &o)))
			continue;
		o.extension = extension;
		cl_ddl_replace(ch->ddl, &o);
	}
}

static bool
is_foreign_to_script(const struct gw_stmt *s, const struct cl_catalog *c,
    const struct cl_object *o)
{
	const uint32_t extension = gw_script_extension(s);

	return cl_find(c, CL_EXTENSION, extension) &&
	       cl_object_extension(o) != extension;
}

struct err *
gw_membership_may_replace(
    const struct gw_change *ch, const struct cl_object *old)
{
	if (cl_id_is_temp(old->id) ||
	    !is_foreign_to_script(ch->stmt, ch->catalog, old))
		return NULL;
	return err_detail(not_a_member(ch->arena, ch->catalog, old,
			      gw_script_extension(ch->stmt)),
	    "An extension may replace only its own objects.");
}

struct err *
gw_membership_may_skip(struct gw_stmt *s, struct arena *a, enum cl_kind kind,
    uint32_t parent, struct str name)
{
	const struct cl_catalog *c;
	const struct cl_object *o;

	if (!gw_script_extension(s))
		return NULL;
	c = gw_temp_newest(s);
	o = cl_kinds[kind].is_relation ? cl_find_relation(c, parent, name)
				       : cl_find_name(c, kind, parent, name);
	if (!o || !is_foreign_to_script(s, c, o))
		return NULL;
	return err_detail(not_a_member(a, c, o, gw_script_extension(s)),
	    "An extension may skip only its own objects with IF NOT EXISTS.");
}

/* ---- what a dump needs ---- */

struct recording {
	struct gw_change *ch;
	const struct cl_catalog *before;
	uint32_t extension;
};

/* `column` is an id, or 0 for the whole object. */
static struct str
acl_of(const struct cl_object *o, uint32_t column)
{
	uint32_t n;
	const struct cl_column *columns = cl_object_columns(o, &n);

	for (uint32_t i = 0; column && i < n; i++)
		if (columns[i].id == column)
			return columns[i].acl;
	return column ? STR_NONE : cl_object_acl(o);
}

/* Whether the member's present ACL counts as its initial one. As in PostgreSQL,
 * the default privileges of its creator do not. */
static bool
is_set_now(const struct recording *r, const struct cl_object *o,
    const struct cl_securable *s, uint32_t column)
{
	const struct cl_object *was = same_in(r->before, o);
	struct str usual = STR_NONE;

	if (was && was->extension != r->extension)
		return true;
	if (was)
		usual = acl_of(was, column);
	else if (!column)
		usual = cl_acl_initial(r->ch->own, r->ch->catalog, s->kind,
		    s->context.owner, s->context.database,
		    o->kind == CL_SCHEMA ? 0 : cl_object_parent_id(o));
	return !str_eq(usual, acl_of(o, column));
}

static void
append_acls(
    const struct recording *r, const struct cl_object *o, struct buf *list)
{
	struct cl_securable s;

	if (!cl_securable_of(r->ch->catalog, o, &s))
		return;
	for (uint32_t i = 0; i <= s.n_columns; i++) {
		const struct cl_initial_acl x = {cl_object_oid(o),
		    i ? s.columns[i - 1].id : 0, i ? CL_ACL_COLUMN : s.kind,
		    i ? s.columns[i - 1].acl : s.stored};

		if (!cl_acl_is_default(x.acl) && is_set_now(r, o, &s, x.column))
			cl_initial_acl_append(list, &x);
	}
}

static struct str
initial_acls(const struct recording *r, const struct cl_object *extension)
{
	const struct cl_catalog *c = r->ch->catalog;
	const struct cl_object *o;
	struct cl_initial_acl x;
	struct cl_securable s;
	struct buf list;

	buf_init(&list, r->ch->own);
	for (size_t at = 0; cl_initial_acl_next(
		 extension->u.extension.initial_acls, &at, &x);) {
		o = cl_initial_acl_object(c, &x);
		if (cl_object_extension(o) == r->extension &&
		    cl_securable_of(c, o, &s) &&
		    !is_set_now(r, o, &s, x.column))
			cl_initial_acl_append(&list, &x);
	}
	for (size_t at = 0; (o = cl_extension_next_member(c, extension, &at));)
		append_acls(r, o, &list);
	return buf_view(&list);
}

static struct str
remaining_config(const struct recording *r, struct str old)
{
	struct str condition;
	struct buf list;
	uint32_t oid;

	buf_init(&list, r->ch->own);
	while (cl_config_next(&old, &oid, &condition))
		if (cl_object_extension(cl_relation_by_oid(
			r->ch->catalog, oid)) == r->extension)
			cl_config_append(&list, oid, condition);
	return buf_view(&list);
}

static struct err *
decide_record(struct gw_change *ch, void *arg)
{
	struct recording *r = arg;
	struct cl_object o = {0};

	r->ch = ch;
	TRY(find_extension(ch, r->extension, &o));
	o.u.extension.initial_acls = initial_acls(r, &o);
	o.u.extension.config = remaining_config(r, o.u.extension.config);
	cl_ddl_replace(ch->ddl, &o);
	return NULL;
}

struct err *
gw_membership_record(struct gw_stmt *s, struct arena *a, uint32_t extension,
    const struct cl_catalog *before)
{
	return gw_change_run(s, a, decide_record,
	    &(struct recording){.before = before, .extension = extension});
}

struct dumped {
	uint32_t oid;
	struct str condition;
};

static struct err *
decide_dump_rows(struct gw_change *ch, void *arg)
{
	const struct dumped *d = arg;
	const struct cl_object *table = cl_relation_by_oid(ch->catalog, d->oid);
	struct str old, condition;
	struct cl_object o = {0};
	bool listed = false;
	struct buf list;
	uint32_t oid;

	TRY(find_extension(ch, gw_script_extension(ch->stmt), &o));
	if (!table)
		return ERR(ch->arena, ERRCODE_UNDEFINED_TABLE,
		    "OID %u does not refer to a table", d->oid);
	if (cl_object_extension(table) != o.id)
		return ERR(ch->arena, ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE,
		    "table \"%.*s\" is not a member of the extension being "
		    "created",
		    STR_FMT(cl_object_label(table)));
	buf_init(&list, ch->own);
	for (old = o.u.extension.config;
	     cl_config_next(&old, &oid, &condition);) {
		listed |= oid == d->oid;
		cl_config_append(
		    &list, oid, oid == d->oid ? d->condition : condition);
	}
	if (!listed)
		cl_config_append(&list, d->oid, d->condition);
	o.u.extension.config = buf_view(&list);
	cl_ddl_replace(ch->ddl, &o);
	return NULL;
}

struct err *
gw_membership_dump_rows(
    struct gw_stmt *s, struct arena *a, uint32_t oid, struct str condition)
{
	if (!gw_script_extension(s))
		return ERR(a, ERRCODE_FEATURE_NOT_SUPPORTED,
		    "pg_extension_config_dump() can only be called from an SQL "
		    "script executed by CREATE EXTENSION");
	return gw_change_run(
	    s, a, decide_dump_rows, &(struct dumped){oid, condition});
}

/* ---- ADD and DROP ---- */

struct joining {
	uint32_t extension;
	const struct cl_object *object;
	bool add;
};

static struct err *
may_join(struct gw_change *ch, const struct cl_object *o,
    const struct cl_extension *x)
{
	const struct cl_object *other =
	    cl_find(ch->catalog, CL_EXTENSION, o->extension);

	/* Dropping the extension's database would drop the member. */
	if (cl_object_database(ch->catalog, o) != x->database)
		return ERR(ch->arena, ERRCODE_FEATURE_NOT_SUPPORTED,
		    "cannot add %s to extension \"%.*s\" because it is in "
		    "another database",
		    describe(ch->own, ch->catalog, o), STR_FMT(x->name));
	if (other)
		return ERR(ch->arena, ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE,
		    "%s is already a member of extension \"%.*s\"",
		    describe(ch->own, ch->catalog, o),
		    STR_FMT(other->u.extension.name));
	if (o->kind == CL_SCHEMA && o->id == x->schema)
		return ERR(ch->arena, ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE,
		    "cannot add schema \"%.*s\" to extension \"%.*s\" because "
		    "the schema contains the extension",
		    STR_FMT(o->u.schema.name), STR_FMT(x->name));
	return NULL;
}

static struct err *
decide_set(struct gw_change *ch, void *arg)
{
	const struct joining *j = arg;
	const struct cl_object *old = same_in(ch->catalog, j->object);
	struct cl_object extension = {0}, o;

	TRY(cl_ddl_need(ch->ddl, CL_FEATURE_SQL_EXTENSIONS));
	TRY(find_extension(ch, j->extension, &extension));
	if (!old)
		return ERR(ch->arena, ERRCODE_UNDEFINED_OBJECT,
		    "the %s was dropped while the statement ran",
		    cl_kind_name(j->object->kind));
	if (j->add)
		TRY(may_join(ch, old, &extension.u.extension));
	else if (old->extension != j->extension)
		return not_a_member(ch->arena, ch->catalog, old, j->extension);
	o = *old;
	o.extension = j->add ? j->extension : 0;
	cl_ddl_replace(ch->ddl, &o);
	gw_change_see(ch);
	return decide_record(ch,
	    &(struct recording){.before = ch->base, .extension = j->extension});
}

struct err *
gw_membership_set(struct gw_stmt *s, struct arena *a,
    const struct cl_object *extension, const struct cl_object *o, bool add)
{
	ASSERT(cl_can_join_extension(o->kind) && !cl_id_is_temp(o->id));
	return gw_change_run(
	    s, a, decide_set, &(struct joining){extension->id, o, add});
}
