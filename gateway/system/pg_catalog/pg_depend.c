/* pg_depend and pg_shdepend. As in PostgreSQL, a dependency on a built-in
 * object has no row. */
#include "cluster/privilege.h"
#include "expr/scalar/crypto.h"
#include "gateway/system/pg_catalog/class.h"
#include "gateway/system/pg_catalog/stored_routines.h"
#include "gateway/system/pg_catalog/triggers.h"
#include "sql/bind/extension.h"
#include "sql/bind/user_type.h"
#include "sql/bind/view.h"
#include "sql/print/print.h"

enum { NORMAL = 'n', AUTOMATIC = 'a', INTERNAL = 'i', EXTENSION = 'e' };

struct address {
	uint32_t catalog, oid, attnum;
};

static struct address
relation(uint32_t oid, uint32_t attnum)
{
	return (struct address){GW_PG_CLASS, oid, attnum};
}

static struct address
object(uint32_t catalog, uint32_t oid)
{
	return (struct address){catalog, oid, 0};
}

static struct err *
depend(struct gw_fill *f, struct address x, struct address on, char kind)
{
	gw_set_int(f, "classid", x.catalog);
	gw_set_int(f, "objid", x.oid);
	gw_set_int(f, "objsubid", x.attnum);
	gw_set_int(f, "refclassid", on.catalog);
	gw_set_int(f, "refobjid", on.oid);
	gw_set_int(f, "refobjsubid", on.attnum);
	gw_set_char(f, "deptype", kind);
	return gw_emit(f);
}

/* ---- what columns and expressions need ---- */

static struct err *
on_type(struct gw_fill *f, struct address x, uint32_t type)
{
	if (ex_type_kind(type) == EX_KIND_BUILTIN)
		return NULL;
	return depend(f, x, object(GW_PG_TYPE, type), NORMAL);
}

static struct err *
on_column_type(struct gw_fill *f, struct address x, const struct cl_column *c)
{
	return on_type(f, x, c->domain ? c->domain : c->type);
}

/* On the columns of t that an expression reads. */
static struct err *
on_columns(struct gw_fill *f, struct address x, const struct cl_table *t,
    const struct cl_stored_sql *sql)
{
	uint32_t *attnums,
	    n = gw_used_columns(f->arena, f->env, t, sql, &attnums);
	bool check = x.catalog == GW_PG_CONSTRAINT;

	if (check && !n)
		return depend(f, x, relation(cl_table_oid(t), 0), AUTOMATIC);
	for (uint32_t i = 0; i < n; i++) {
		struct address column = relation(cl_table_oid(t), attnums[i]);

		if (check)
			TRY(depend(f, x, column, AUTOMATIC));
		TRY(depend(f, x, column, NORMAL));
	}
	return NULL;
}

static struct err *
on_references(struct gw_fill *f, struct address x,
    const struct cl_reference *references, uint32_t n)
{
	for (uint32_t i = 0; i < n; i++) {
		const struct cl_reference *r = &references[i];
		const struct cl_object *o =
		    cl_relation_by_id(f->catalog, r->id);

		if (r->kind == CL_TYPE && !cl_reference_is_label(r))
			TRY(on_type(f, x, r->id));
		else if (r->kind == CL_ROUTINE)
			TRY(depend(f, x, object(GW_PG_PROC, r->id), NORMAL));
		else if (r->kind == CL_EXTENSION)
			TRY(depend(
			    f, x, object(GW_PG_EXTENSION, r->id), NORMAL));
		else if (r->kind != CL_TYPE && o)
			TRY(depend(
			    f, x, relation(cl_object_oid(o), 0), NORMAL));
	}
	return NULL;
}

static struct err *
on_stored(struct gw_fill *f, struct address x, const struct cl_stored_sql *s)
{
	return on_references(f, x, s->references, s->n_references);
}

/* Binding stored SQL is slow, and is skipped if its rows are not wanted. */
static bool
is_wanted(const struct gw_fill *f, uint32_t catalog)
{
	uint32_t key;

	return !gw_key_oid(f, "classid", &key) || key == catalog;
}

static struct err *
on_default(struct gw_fill *f, struct address x, const struct cl_column *c)
{
	size_t at = 0;
	uint32_t oid;

	while ((oid = sql_default_next_sequence(c->default_sql, &at)))
		TRY(depend(f, x, relation(oid, 0), NORMAL));
	if (c->generated)
		return on_stored(f, x, c->generated);
	return on_references(f, x, c->default_types, c->n_default_types);
}

/* ---- relations ---- */

static struct err *
of_columns(struct gw_fill *f, const struct gw_pg_class *c)
{
	uint32_t attnum = 0;

	for (uint32_t i = 0; i < c->n_columns; i++) {
		const struct cl_column *column = &c->columns[i];
		struct address value;

		attnum += !(column->flags & CL_COL_HIDDEN);
		if (column->flags & (CL_COL_HIDDEN | CL_COL_DROPPED))
			continue;
		TRY(on_column_type(f, relation(c->oid, attnum), column));
		if (!gw_has_default(column))
			continue;
		value = object(GW_PG_ATTRDEF, sql_part_oid(c->oid, attnum));
		TRY(depend(f, value, relation(c->oid, attnum),
		    column->generated ? INTERNAL : AUTOMATIC));
		TRY(on_default(f, value, column));
		if (column->generated && is_wanted(f, GW_PG_ATTRDEF))
			TRY(on_columns(f, value, c->table, column->generated));
	}
	return NULL;
}

static struct err *
of_checks(struct gw_fill *f, const struct cl_object *o,
    const struct cl_check *checks, uint32_t n)
{
	for (uint32_t i = 0; i < n && is_wanted(f, GW_PG_CONSTRAINT); i++) {
		struct address x =
		    object(GW_PG_CONSTRAINT, sql_check_oid(o, i));

		if (o->kind == CL_TABLE)
			TRY(on_columns(
			    f, x, &o->u.table, &checks[i].condition));
		else
			TRY(depend(f, x, object(GW_PG_TYPE, sql_type_oid(o)),
			    AUTOMATIC));
		TRY(on_stored(f, x, &checks[i].condition));
	}
	return NULL;
}

/* The index of a constraint is part of it, and the constraint has the columns.
 */
static struct err *
of_index(struct gw_fill *f, const struct gw_pg_class *c)
{
	struct address x = relation(c->oid, 0);
	uint32_t table = cl_table_oid(c->table);
	bool whole = false;

	if (!c->index || c->index->constraint) {
		TRY(depend(f, x, object(GW_PG_CONSTRAINT, c->oid), INTERNAL));
		x.catalog = GW_PG_CONSTRAINT;
	}
	for (uint32_t i = 0; i < gw_index_n_columns(c); i++) {
		uint32_t attnum = gw_index_column(c, i).attnum;

		if (attnum || !whole)
			TRY(depend(f, x, relation(table, attnum), AUTOMATIC));
		whole |= !attnum;
	}
	return c->index ? on_references(f, x, c->index->references,
			      c->index->n_references)
			: NULL;
}

static struct err *
of_sequence(struct gw_fill *f, uint32_t oid, const struct cl_sequence *q)
{
	const struct cl_table *t = cl_catalog_table(f->catalog, q->table);

	if (!t)
		return NULL;
	return depend(f, relation(oid, 0),
	    relation(cl_table_oid(t), gw_attnum(t, q->column)),
	    q->identity ? INTERNAL : AUTOMATIC);
}

/* On the columns of one relation that a view reads, or else on the relation. */
static struct err *
on_used(struct gw_fill *f, struct address x, const struct cl_object *o,
    const struct sql_column_use *uses, uint32_t n)
{
	bool any = false;

	for (uint32_t i = 0; i < n; i++) {
		uint32_t attnum = uses[i].column;

		if (uses[i].relation != o->id)
			continue;
		if (o->kind == CL_TABLE)
			attnum = gw_attnum(&o->u.table, attnum);
		TRY(depend(f, x, relation(cl_object_oid(o), attnum), NORMAL));
		any = true;
	}
	return any ? NULL : depend(f, x, relation(cl_object_oid(o), 0), NORMAL);
}

static struct err *
of_references(struct gw_fill *f, const struct cl_view *v,
    const struct sql_column_use *uses, uint32_t n)
{
	const struct cl_reference *all = v->definition.references;
	struct address x = object(GW_PG_REWRITE, v->id);

	for (uint32_t i = 0; i < v->definition.n_references; i++) {
		const struct cl_object *o =
		    cl_relation_by_id(f->catalog, all[i].id);
		bool skip = cl_reference_is_label(&all[i]);

		for (uint32_t k = 0; k < i; k++)
			skip |= all[k].id == all[i].id &&
				!cl_reference_is_label(&all[k]);
		if (skip)
			continue;
		if (o && all[i].kind != CL_TYPE)
			TRY(on_used(f, x, o, uses, n));
		else
			TRY(on_references(f, x, &all[i], 1));
	}
	return NULL;
}

/* On each primary key that makes the view's GROUP BY valid. */
static struct err *
of_grouping(
    struct gw_fill *f, const struct sql_print *how, const struct cl_view *v)
{
	uint32_t *tables = NULL, n;

	if (!sql_text_names(how->arena, v->definition.text, STR("group")) ||
	    sql_view_keys(how, v, &tables, &n))
		return NULL;
	for (uint32_t i = 0; i < n; i++) {
		const struct cl_table *t =
		    cl_catalog_table(f->catalog, tables[i]);
		struct cl_primary key;

		if (t && cl_table_primary(f->catalog, t, &key))
			TRY(depend(f, object(GW_PG_REWRITE, v->id),
			    object(GW_PG_CONSTRAINT,
				key.index ? cl_index_oid(key.index)
					  : sql_pkey_oid(cl_table_oid(t))),
			    NORMAL));
	}
	return NULL;
}

/* A view whose query cannot be bound depends on whole relations. */
static struct err *
of_rule(struct gw_fill *f, const struct cl_view *v)
{
	struct sql_print how = {arena_new(f->arena, "view"), f->env, false};
	struct sql_column_use *uses = NULL;
	struct err *e;
	uint32_t n;

	if (sql_view_usage(&how, v, &uses, &n))
		n = 0;
	e = of_references(f, v, uses, n);
	if (!e)
		e = of_grouping(f, &how, v);
	arena_free(how.arena);
	return e;
}

static struct err *
of_array(struct gw_fill *f, uint32_t type)
{
	return depend(f, object(GW_PG_TYPE, type | EX_USER_ARRAY),
	    object(GW_PG_TYPE, type), INTERNAL);
}

static struct err *
of_class(struct gw_fill *f, const struct gw_pg_class *c)
{
	struct address x = relation(c->oid, 0), type;
	struct cl_view view;

	if (c->system)
		return NULL;
	if (c->kind == 'i')
		return of_index(f, c);
	if (c->kind != 'c')
		TRY(depend(f, x, object(GW_PG_NAMESPACE, c->schema), NORMAL));
	if (c->kind == 'S')
		return of_sequence(f, c->oid, &c->object->u.sequence);
	type = object(GW_PG_TYPE, sql_type_oid(c->object));
	TRY(of_columns(f, c));
	if (c->kind == 'c')
		return depend(f, x, type, INTERNAL);
	TRY(depend(f, type, x, INTERNAL));
	TRY(of_array(f, type.oid));
	if (c->table && !c->table->query)
		return of_checks(
		    f, c->object, c->table->checks, c->table->n_checks);
	if (!is_wanted(f, GW_PG_REWRITE))
		return NULL;
	TRY(depend(f, object(GW_PG_REWRITE, c->oid), x, INTERNAL));
	view = c->table ? sql_matview_as_view(f->arena, c->table)
			: c->object->u.view;
	return of_rule(f, &view);
}

/* ---- other objects ---- */

static struct err *
of_foreign(struct gw_fill *f, const struct cl_object *o)
{
	const struct cl_foreign *k = &o->u.foreign;
	const struct cl_table *child = gw_shown_table(f->env, k->table);
	const struct cl_table *parent = cl_catalog_table(f->catalog, k->parent);
	struct address x = object(GW_PG_CONSTRAINT, cl_object_oid(o));

	if (o->unnamed || !child || !parent)
		return NULL;
	for (uint32_t i = 0; i < k->n_columns; i++) {
		TRY(depend(f, x,
		    relation(
			cl_table_oid(child), gw_attnum(child, k->columns[i])),
		    AUTOMATIC));
		TRY(depend(f, x,
		    relation(
			cl_table_oid(parent), gw_attnum(parent, k->refs[i])),
		    NORMAL));
	}
	return depend(
	    f, x, relation(gw_referenced_index(f->catalog, k), 0), NORMAL);
}

static struct err *
of_type(struct gw_fill *f, const struct cl_object *o)
{
	const struct cl_type *t = &o->u.type;
	struct address x = object(GW_PG_TYPE, sql_type_oid(o));
	uint32_t multirange = ex_range_multirange(x.oid);

	if (o->unnamed || !gw_schema_is_local(f->env, t->schema))
		return NULL;
	TRY(depend(f, x, object(GW_PG_NAMESPACE, t->schema), NORMAL));
	TRY(of_array(f, x.oid));
	if (multirange) {
		TRY(depend(f, object(GW_PG_TYPE, multirange), x, INTERNAL));
		TRY(of_array(f, multirange));
	}
	if (t->subtype_diff >= CL_ID_FIRST)
		TRY(depend(f, x, object(GW_PG_PROC, t->subtype_diff), NORMAL));
	TRY(on_column_type(f, x, &t->base));
	TRY(on_default(f, x, &t->base));
	return of_checks(f, o, t->checks, t->n_checks);
}

/* The first reference of a condition is to the policy's own table. */
static struct err *
of_policy(struct gw_fill *f, const struct cl_object *o)
{
	const struct cl_stored_sql *parts[] = {
	    o->u.policy.visible, o->u.policy.check};
	struct address x = object(GW_PG_POLICY, o->id);

	if (!gw_policy_table(f->env, o))
		return NULL;
	for (size_t i = 0; i < 2; i++)
		if (parts[i] && parts[i]->n_references)
			TRY(on_references(f, x, parts[i]->references + 1,
			    parts[i]->n_references - 1));
	return depend(f, x, relation(o->u.policy.table, 0), AUTOMATIC);
}

/* On the columns of a table that a standard body reads. */
static struct err *
on_read_columns(
    struct gw_fill *f, const struct cl_routine *r, const struct cl_table *t)
{
	for (uint32_t i = 0; t && i < t->n_columns; i++)
		if (sql_column_visible(&t->columns[i]) &&
		    sql_body_reads_column(
			f->arena, f->env, r, t->id, t->columns[i].id))
			TRY(depend(f, object(GW_PG_PROC, r->id),
			    relation(cl_table_oid(t),
				gw_attnum(t, t->columns[i].id)),
			    NORMAL));
	return NULL;
}

static struct err *
of_routine(struct gw_fill *f, const struct cl_routine *r)
{
	struct address x = object(GW_PG_PROC, r->id);

	TRY(depend(f, x, object(GW_PG_NAMESPACE, r->schema), NORMAL));
	if (r->language == CL_LANGUAGE_PLPGSQL)
		TRY(depend(
		    f, x, object(GW_PG_LANGUAGE, GW_PLPGSQL_LANGUAGE), NORMAL));
	TRY(on_type(f, x, r->returns));
	for (uint32_t i = 0; i < r->n_args; i++) {
		TRY(on_type(f, x, r->args[i].type));
		if (r->args[i].default_value)
			TRY(on_stored(f, x, r->args[i].default_value));
	}
	for (uint32_t i = 0; i < r->body.n_references; i++)
		if (r->body.references[i].kind == CL_TABLE &&
		    is_wanted(f, GW_PG_PROC))
			TRY(on_read_columns(f, r,
			    cl_catalog_table(
				f->catalog, r->body.references[i].id)));
	return on_stored(f, x, &r->body);
}

static struct err *
of_extension_functions(struct gw_fill *f)
{
	const struct ex_func *func;

	for (size_t i = 0; (func = ex_extension_func_at(i)); i++) {
		const struct cl_object *o =
		    sql_extension_installed(f->env, sql_extension_of(func));

		if (o)
			TRY(depend(f, object(GW_PG_PROC, func->id),
			    object(GW_PG_EXTENSION, o->id), EXTENSION));
	}
	return NULL;
}

static struct err *
of_trigger(struct gw_fill *f, const struct cl_object *o)
{
	const struct cl_trigger *t = &o->u.trigger;
	struct address x = object(GW_PG_TRIGGER, o->id);

	if (!gw_trigger_relation(f->env, o))
		return NULL;
	if (t->routine >= CL_ID_FIRST)
		TRY(depend(f, x, object(GW_PG_PROC, t->routine), NORMAL));
	if (t->constraint)
		TRY(depend(f,
		    object(GW_PG_CONSTRAINT, gw_trigger_constraint_oid(t)), x,
		    INTERNAL));
	if (t->inherited_from)
		TRY(depend(
		    f, x, object(GW_PG_TRIGGER, t->inherited_from), 'P'));
	return depend(f, x, relation(t->relation, 0), AUTOMATIC);
}

static struct err *
fill_depend(struct gw_fill *f)
{
	const struct cl_object *o;

	TRY(of_extension_functions(f));
	TRY(depend(f, object(GW_PG_LANGUAGE, GW_PLPGSQL_LANGUAGE),
	    object(GW_PG_EXTENSION, GW_PLPGSQL_EXTENSION), EXTENSION));
	for (size_t at = 0; (o = cl_each(f->catalog, CL_EXTENSION, &at));)
		if (!o->unnamed &&
		    gw_schema_is_local(f->env, o->u.extension.schema))
			TRY(depend(f, object(GW_PG_EXTENSION, o->id),
			    object(GW_PG_NAMESPACE, o->u.extension.schema),
			    NORMAL));
	for (size_t at = 0; (o = cl_each(f->catalog, CL_TYPE, &at));)
		TRY(of_type(f, o));
	for (size_t at = 0; (o = gw_each_stored_routine(f->env, &at));)
		TRY(of_routine(f, &o->u.routine));
	for (size_t at = 0; (o = cl_each(f->catalog, CL_FOREIGN, &at));)
		TRY(of_foreign(f, o));
	for (size_t at = 0; (o = cl_each(f->catalog, CL_POLICY, &at));)
		TRY(of_policy(f, o));
	for (size_t at = 0; (o = cl_each(f->catalog, CL_TRIGGER, &at));)
		TRY(of_trigger(f, o));
	return gw_each_class(f, NULL, of_class);
}

/* ---- pg_shdepend: owners, and the roles in ACLs ---- */

static struct err *
needs_role(struct gw_fill *f, struct address x, uint32_t column, uint32_t role,
    char type)
{
	/* Built-in roles cannot be dropped. */
	if (role < CL_ID_FIRST)
		return NULL;
	gw_set_int(
	    f, "dbid", x.catalog == GW_PG_DATABASE ? 0 : f->env->database);
	gw_set_int(f, "classid", x.catalog);
	gw_set_int(f, "objid", x.oid);
	gw_set_int(f, "objsubid", column);
	gw_set_int(f, "refclassid", GW_PG_AUTHID);
	gw_set_int(f, "refobjid", role);
	gw_set_char(f, "deptype", type);
	return gw_emit(f);
}

static struct err *
needs_grantees(struct gw_fill *f, struct address x, uint32_t column,
    uint32_t owner, struct str acl)
{
	const struct cl_object *o;

	for (size_t at = 0; acl.len && (o = cl_each(f->catalog, CL_ROLE, &at));)
		if (o->id != owner && cl_acl_names(acl, o->id))
			TRY(needs_role(f, x, column, o->id, 'a'));
	return NULL;
}

static struct err *
needs_roles(struct gw_fill *f, struct address x, const struct cl_object *o)
{
	struct cl_securable s;

	if (!o || !cl_securable_of(f->catalog, o, &s))
		return NULL;
	TRY(needs_role(f, x, 0, s.context.owner, 'o'));
	TRY(needs_grantees(f, x, 0, s.context.owner, s.stored));
	for (uint32_t i = 0; i < s.n_columns; i++)
		if (s.columns[i].acl.len && sql_column_visible(&s.columns[i]))
			TRY(needs_grantees(f, x,
			    o->kind == CL_VIEW
				? i + 1
				: cl_column_attnum(&o->u.table, &s.columns[i]),
			    s.context.owner, s.columns[i].acl));
	return NULL;
}

static struct err *
class_needs_roles(struct gw_fill *f, const struct gw_pg_class *c)
{
	return c->kind == 'i' || c->kind == 'c'
		   ? NULL
		   : needs_roles(f, relation(c->oid, 0), c->object);
}

static struct err *
fill_shdepend(struct gw_fill *f)
{
	const struct cl_object *o;

	for (size_t at = 0; (o = cl_each(f->catalog, CL_DATABASE, &at));)
		TRY(needs_roles(f, object(GW_PG_DATABASE, o->id), o));
	for (size_t at = 0; (o = cl_each(f->catalog, CL_SCHEMA, &at));)
		if (gw_schema_is_local(f->env, o->id) && !cl_id_is_temp(o->id))
			TRY(needs_roles(f, object(GW_PG_NAMESPACE, o->id), o));
	for (size_t at = 0; (o = cl_each(f->catalog, CL_TYPE, &at));)
		if (gw_schema_is_local(f->env, o->u.type.schema))
			TRY(needs_roles(
			    f, object(GW_PG_TYPE, sql_type_oid(o)), o));
	for (size_t at = 0; (o = gw_each_stored_routine(f->env, &at));)
		TRY(needs_roles(f, object(GW_PG_PROC, o->id), o));
	for (size_t at = 0; (o = cl_each(f->catalog, CL_POLICY, &at));)
		for (uint32_t i = 0;
		     i < o->u.policy.n_roles && gw_policy_table(f->env, o); i++)
			TRY(needs_role(f, object(GW_PG_POLICY, o->id), 0,
			    o->u.policy.roles[i], 'r'));
	return gw_each_class(f, NULL, class_needs_roles);
}

static const struct gw_relation relations[] = {
    {GW_TABLE(2608, "pg_depend", 10051, 10050), .fill = fill_depend,
	.rows = 10000,
	.columns = "classid oid!*, objid oid!, objsubid int4!, "
		   "refclassid oid!, refobjid oid!, refobjsubid int4!, "
		   "deptype char!"},
    {GW_TABLE(1214, "pg_shdepend", 10060, 10059), .fill = fill_shdepend,
	.rows = 10, .shared = true,
	.columns = "dbid oid!, classid oid!, objid oid!, objsubid int4!, "
		   "refclassid oid!, refobjid oid!, deptype char!"},
};
GW_RELATIONS(depend);
