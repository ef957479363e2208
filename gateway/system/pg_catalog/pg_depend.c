/* pg_depend and pg_shdepend. pg_depend shows the needs that DROP follows
 * (cluster/needs.h), and ties each object to those of its parts that are
 * objects in PostgreSQL. A dependency on a built-in object has no row. */
#include "base/map.h"
#include "cluster/catalog_kind.h"
#include "cluster/catalog_link.h"
#include "cluster/privilege.h"
#include "cluster/temporal.h"
#include "expr/fts/config.h"
#include "expr/inverted/opclass.h"
#include "expr/scalar/reg.h"
#include "gateway/largeobject/object.h"
#include "gateway/schema/depend.h"
#include "gateway/session/context.h"
#include "gateway/system/acl.h"
#include "gateway/system/objects.h"
#include "gateway/system/pg_catalog/class.h"
#include "gateway/system/pg_catalog/triggers.h"
#include "sql/bind/extension.h"
#include "sql/bind/text_object.h"
#include "sql/bind/user_type.h"
#include "sql/define/definition.h"
#include "sql/partition/tree.h"
#include "sql/print/print.h"

enum {
	NORMAL = 'n',
	AUTOMATIC = 'a',
	INTERNAL = 'i',
	EXTENSION = 'e',
	PARTITION = 'P',
	PARTITION_TABLE = 'S'
};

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

/* Binding stored SQL is slow, and is skipped if its rows are not wanted. */
static bool
is_wanted(const struct gw_fill *f, struct address x)
{
	uint32_t key;

	if (gw_key_oid(f, "classid", &key))
		return key == x.catalog;
	return !gw_key_oid(f, "objid", &key) || key == x.oid;
}

/* The rows of one catalog object. */
struct listing {
	struct gw_fill *f;
	struct arena *arena;
	struct sql_env env; /* checks no privileges */
	const struct cl_object *o;
	struct map *listed;
	struct sql_column_use *uses; /* by its query, if it is a view */
	uint32_t n_uses;
	struct err *err; /* the first one; no row follows it */
};

static void
add(struct listing *l, struct address x, struct address on, char kind)
{
	const struct address row[] = {x, on, {.catalog = (uint32_t)kind}};

	if (l->err || !is_wanted(l->f, x) || map_get(l->listed, MAP_KEY(&row)))
		return;
	map_put(l->listed, MAP_KEY(&row), l);
	l->err = depend(l->f, x, on, kind);
}

/* `column` is an id, or 0 for the whole object. */
static struct address
address_of(const struct cl_object *o, uint32_t column)
{
	if (!column)
		return object(cl_kinds[o->kind].catalog,
		    o->kind == CL_TYPE ? sql_type_oid(o) : cl_object_oid(o));
	return relation(cl_object_oid(o),
	    o->kind == CL_TABLE ? gw_attnum(&o->u.table, column) : column);
}

/* The OID is 0 for a default that pg_attrdef does not show. */
static struct address
part_address(const struct cl_object *o, enum cl_subobject part, uint32_t i)
{
	uint32_t n;
	const struct cl_column *c = cl_object_columns(o, &n);
	struct address x;

	if (part == CL_SUB_CHECK)
		return object(GW_PG_CONSTRAINT, sql_check_oid(o, i));
	x = address_of(o, o->kind == CL_TABLE ? c[i].id : i + 1);
	if (part == CL_SUB_COLUMN)
		return x;
	return object(GW_PG_ATTRDEF,
	    gw_has_default(&c[i]) ? sql_default_oid(x.oid, x.attnum) : 0);
}

/* ---- needs ---- */

/* A view's rule has its query, and a constraint has its index's columns. */
static struct address
dependent(const struct cl_object *o, const struct cl_need *need)
{
	if (need->part != CL_SUB_WHOLE)
		return part_address(o, need->part, need->index);
	if (need->reference && (o->kind == CL_VIEW || gw_is_matview(o)))
		return object(GW_PG_REWRITE, sql_rule_oid(cl_object_oid(o)));
	if (o->kind == CL_INDEX && o->u.index.constraint && need->column)
		return object(GW_PG_CONSTRAINT, sql_key_oid(cl_object_oid(o)));
	return address_of(o, 0);
}

/* Adds the columns or fields of `on` that the needing part uses. */
static bool
on_used_columns(struct listing *l, struct address x, const struct cl_need *need,
    const struct cl_object *on)
{
	uint32_t n;
	const struct cl_column *columns = cl_object_columns(on, &n);
	bool any = false;

	for (const struct cl_definition *d = n ? cl_definitions(l->arena, l->o)
					       : NULL;
	     d; d = d->next) {
		const uint8_t *uses;

		if (d->part != need->part || d->index != need->index)
			continue;
		uses = sql_definition_uses(l->arena, &l->env, d, on);
		for (uint32_t i = 0; i < n; i++)
			if (uses[i] && sql_column_visible(&columns[i])) {
				add(l, x, address_of(on, columns[i].id),
				    NORMAL);
				any = true;
			}
	}
	return any;
}

/* Adds the columns of `on` that stored SQL reads. Returns whether they replace
 * the row for the whole relation. */
static bool
on_read_columns(struct listing *l, struct address x, const struct cl_need *need,
    const struct cl_object *on)
{
	bool any = false;

	if (x.catalog == GW_PG_REWRITE && l->o->kind != CL_RULE) {
		for (uint32_t i = 0; i < l->n_uses; i++)
			if (l->uses[i].relation == on->id) {
				add(l, x, address_of(on, l->uses[i].column),
				    NORMAL);
				any = true;
			}
		return any;
	}
	if (on->kind == CL_TABLE || l->o->kind == CL_RULE)
		any = on_used_columns(l, x, need, on);
	return any || cl_object_relation(l->f->catalog, l->o) == on;
}

static char
dependency_type(const struct cl_object *o, const struct cl_need *need)
{
	if (need->flags & CL_NEED_MEMBER)
		return EXTENSION;
	if (!(need->flags & CL_NEED_OWNED))
		return NORMAL;
	if (o->kind == CL_SEQUENCE && o->u.sequence.identity)
		return INTERNAL;
	return o->kind == need->kind && o->kind != CL_TABLE ? PARTITION
							    : AUTOMATIC;
}

static void
of_need(void *arg, const struct cl_need *need)
{
	struct listing *l = arg;
	const struct cl_object *on = gw_need_target(l->f->catalog, need);
	struct address x = dependent(l->o, need);

	if (!on || on->kind == CL_DATABASE || !x.oid || !is_wanted(l->f, x))
		return;
	if (need->flags & CL_NEED_MEMBER && l->env.postgres >= 17)
		for (enum cl_derived_type d = 0; d < CL_DERIVED_TYPES; d++)
			if (sql_derived_type(l->o, d))
				add(l,
				    object(
					GW_PG_TYPE, sql_derived_type(l->o, d)),
				    address_of(on, 0), EXTENSION);
	if (need->reference && cl_reference_is_fields(need->reference) &&
	    on_used_columns(l, x, need, on))
		return;
	if (need->kind == CL_TYPE)
		add(l, x, object(GW_PG_TYPE, *need->number), NORMAL);
	else if (!need->reference || need->part != CL_SUB_WHOLE ||
		 !on_read_columns(l, x, need, on))
		add(l, x, address_of(on, need->column),
		    dependency_type(l->o, need));
}

/* ---- parts ---- */

/* On the columns of its own table that an expression reads. */
static void
on_own_columns(
    struct listing *l, struct address x, const struct cl_stored_sql *sql)
{
	bool check = x.catalog == GW_PG_CONSTRAINT;
	uint32_t *attnums = NULL, n = 0, table = cl_object_oid(l->o);

	if (!sql || !is_wanted(l->f, x))
		return;
	if (l->o->kind == CL_TABLE)
		n = gw_used_columns(
		    l->arena, &l->env, &l->o->u.table, sql, &attnums);
	if (check && !n)
		add(l, x, address_of(l->o, 0), AUTOMATIC);
	for (uint32_t i = 0; i < n; i++) {
		if (check)
			add(l, x, relation(table, attnums[i]), AUTOMATIC);
		add(l, x, relation(table, attnums[i]), NORMAL);
	}
}

static void
of_array(struct listing *l, struct address type)
{
	add(l, object(GW_PG_TYPE, type.oid | EX_USER_ARRAY), type, INTERNAL);
}

/* A view whose query cannot be bound depends on whole relations. */
static void
of_rule(struct listing *l, const struct cl_view *v)
{
	const struct sql_print how = {l->arena, &l->env, false};
	struct address x = object(GW_PG_REWRITE, sql_rule_oid(v->id));
	uint32_t *tables = NULL;
	uint32_t n = gw_grouping_keys(l->arena, &l->env, l->o, &tables);

	add(l, x, address_of(l->o, 0), INTERNAL);
	if (sql_view_usage(&how, v, &l->uses, &l->n_uses))
		l->n_uses = 0;
	for (uint32_t i = 0; i < n; i++) {
		const struct cl_table *t =
		    cl_catalog_table(l->f->catalog, tables[i]);
		struct cl_primary key;

		if (t && cl_declared_primary(l->f->catalog, t, &key))
			add(l, x,
			    object(GW_PG_CONSTRAINT,
				sql_key_oid(
				    key.index ? cl_index_oid(key.index)
					      : sql_pkey_oid(cl_table_oid(t)))),
			    NORMAL);
	}
}

static void
of_relation(struct listing *l)
{
	uint32_t n;
	const struct cl_column *columns = cl_object_columns(l->o, &n);
	struct address type = object(GW_PG_TYPE, sql_type_oid(l->o));
	struct cl_view v;

	add(l, type, address_of(l->o, 0), INTERNAL);
	of_array(l, type);
	for (uint32_t i = 0; i < n; i++) {
		struct address x = part_address(l->o, CL_SUB_DEFAULT, i);

		if (!x.oid)
			continue;
		add(l, x, part_address(l->o, CL_SUB_COLUMN, i),
		    columns[i].generated ? INTERNAL : AUTOMATIC);
		on_own_columns(l, x, columns[i].generated);
	}
	if (is_wanted(l->f,
		object(GW_PG_REWRITE, sql_rule_oid(cl_object_oid(l->o)))) &&
	    gw_as_view(l->arena, l->o, &v))
		of_rule(l, &v);
}

static void
of_type(struct listing *l, struct address x, const struct cl_type *t)
{
	struct address multi = object(GW_PG_TYPE, ex_range_multirange(x.oid));

	of_array(l, x);
	if (multi.oid) {
		add(l, multi, x, INTERNAL);
		of_array(l, multi);
	}
	if (t->form == CL_COMPOSITE)
		add(l, relation(t->id, 0), x, INTERNAL);
}

static void
of_partition_key(struct listing *l, const struct cl_table *t)
{
	for (uint32_t i = 0; t->partitioning.strategy && i < t->n_columns; i++)
		if (sql_column_visible(&t->columns[i]) &&
		    sql_part_key_reads(
			l->arena, t, arena_cstr(l->arena, t->columns[i].name)))
			add(l, address_of(l->o, t->columns[i].id),
			    address_of(l->o, 0), INTERNAL);
}

static void
of_parts(struct listing *l, const struct cl_object *o)
{
	struct address x = address_of(o, 0);
	uint32_t n;
	const struct cl_check *checks = cl_object_checks(o, &n);

	for (uint32_t i = 0; i < n; i++)
		on_own_columns(
		    l, part_address(o, CL_SUB_CHECK, i), &checks[i].condition);
	if (o->kind == CL_TABLE || o->kind == CL_VIEW)
		of_relation(l);
	if (o->kind == CL_TABLE && is_wanted(l->f, x))
		of_partition_key(l, &o->u.table);
	if (o->kind == CL_INDEX && o->u.index.inherited_from)
		add(l, x,
		    address_of(
			cl_find(l->f->catalog, CL_TABLE, o->u.index.table), 0),
		    PARTITION_TABLE);
	if (o->kind == CL_TYPE)
		of_type(l, x, &o->u.type);
	if (o->kind == CL_INDEX && o->u.index.constraint)
		add(l, x, object(GW_PG_CONSTRAINT, sql_key_oid(x.oid)),
		    INTERNAL);
	if (o->kind == CL_FOREIGN)
		add(l, x,
		    relation(
			gw_referenced_index(l->f->catalog, &o->u.foreign), 0),
		    NORMAL);
	if (o->kind == CL_ROUTINE &&
	    o->u.routine.language == CL_LANGUAGE_PLPGSQL)
		add(l, x, object(GW_PG_LANGUAGE, GW_PLPGSQL_LANGUAGE), NORMAL);
	if (o->kind == CL_TRIGGER && o->u.trigger.constraint)
		add(l,
		    object(GW_PG_CONSTRAINT,
			gw_trigger_constraint_oid(&o->u.trigger)),
		    x, INTERNAL);
}

/* ---- objects ---- */

/* The key that orders a table's rows is no catalog object. */
static void
of_primary_key(struct listing *l, uint32_t table)
{
	struct address key =
	    object(GW_PG_CONSTRAINT, sql_key_oid(sql_pkey_oid(table)));
	struct gw_pg_class c;

	if (!gw_class_by_oid(&l->env, sql_pkey_oid(table), &c))
		return;
	add(l, relation(c.oid, 0), key, INTERNAL);
	for (uint32_t i = 0; i < gw_index_n_columns(&c); i++)
		add(l, key, relation(table, gw_index_column(&c, i).attnum),
		    AUTOMATIC);
}

static struct err *
of_object(struct gw_fill *f, const struct cl_object *o)
{
	struct listing l = {.f = f, .env = *f->env, .o = o};
	struct gw_pg_class shown;

	if (o->kind == CL_INDEX &&
	    !gw_class_by_oid(f->env, cl_object_oid(o), &shown))
		return NULL;
	l.arena = arena_new(f->arena, "dependencies");
	l.listed = map_new(l.arena);
	l.env.role = 0;
	of_parts(&l, o);
	if (o->kind == CL_TABLE)
		of_primary_key(&l, cl_object_oid(o));
	cl_each_need(o, of_need, &l);
	arena_free(l.arena);
	return l.err;
}

/* Visits the named objects below a database, schema or relation. */
static struct err *
each_below(struct gw_fill *f, uint32_t parent,
    struct err *(*visit)(struct gw_fill *, const struct cl_object *))
{
	const struct cl_object *o;

	for (size_t at = 0;
	     (o = cl_linked(f->catalog, CL_LINK_CHILDREN, parent, &at));) {
		if (sql_schema_is_hidden(o))
			continue;
		TRY(visit(f, o));
		TRY(each_below(f, o->id, visit));
		if (cl_object_oid(o) != o->id)
			TRY(each_below(f, cl_object_oid(o), visit));
	}
	return NULL;
}

/* The objects that may have rows with one OID. */
struct lookup {
	struct gw_fill *f;
	struct arena *arena;
	bool referenced; /* the OID is a refobjid */
	const struct cl_object **objects;
	uint32_t n, cap;
};

static void
note(struct lookup *k, const struct cl_object *o)
{
	if (!cl_object_shown_in(k->f->catalog, o, k->f->env->database))
		return;
	k->objects = arena_more(
	    k->arena, k->objects, k->n, &k->cap, sizeof(struct cl_object *));
	k->objects[k->n++] = o;
}

/* `o`, which may be NULL, has the OID or a part with it. A view that groups by
 * a primary key is a dependent of the key's table. */
static void
note_owner(struct lookup *k, const struct cl_object *o)
{
	const struct cl_catalog *c = k->f->catalog;
	const struct cl_object *next;

	note(k, o);
	if (!o || !k->referenced)
		return;
	for (size_t at = 0; (next = cl_next_dependent(c, o, &at));)
		note(k, next);
	if (o->kind == CL_INDEX &&
	    (o->u.index.primary || o->u.index.temporal == 'p'))
		note_owner(k, cl_find(c, CL_TABLE, o->u.index.table));
}

static struct err *
look_up(struct gw_fill *f, uint32_t oid, bool referenced)
{
	struct lookup k = {.f = f,
	    .arena = arena_new(f->arena, "lookup"),
	    .referenced = referenced};
	const struct cl_catalog *c = f->catalog;
	uint32_t at = 0, owner, number;
	struct err *e = NULL;

	CL_EACH_KIND (kind) {
		if (cl_kinds[kind].parent)
			note_owner(&k, cl_find(c, kind, oid));
	}
	note_owner(&k, cl_relation_by_oid(c, oid));
	note_owner(&k, cl_relation_by_oid(c, sql_pkey_table(oid)));
	note_owner(&k, cl_relation_by_oid(c, sql_implied_by(oid)));
	note_owner(&k, sql_type_object(c, oid));
	if (ex_extension_of_type(oid))
		note_owner(&k,
		    sql_extension_installed(f->env, ex_extension_of_type(oid)));
	note(&k, gw_foreign_by_oid(c, oid));
	note(&k, cl_find(c, CL_TRIGGER, oid - 1)); /* its constraint */
	while (!referenced && sql_part_each(oid, &at, &owner, &number)) {
		note(&k, cl_relation_by_oid(c, owner));
		note(&k, cl_find(c, CL_TYPE, owner));
	}
	k.n = gw_sort_objects(k.objects, k.n);
	for (uint32_t i = 0; !e && i < k.n; i++)
		e = of_object(f, k.objects[i]);
	arena_free(k.arena);
	return e;
}

/* ---- the members of extensions ---- */

enum { PG_OPCLASS = 2616, PG_OPFAMILY = 2753 };

static struct err *
member(struct gw_fill *f, const struct cl_object *extension, uint32_t catalog,
    uint32_t oid)
{
	struct address x = object(catalog, oid);
	uint32_t key;

	if (!is_wanted(f, x) ||
	    (gw_key_oid(f, "refobjid", &key) && key != extension->id))
		return NULL;
	return depend(f, x, address_of(extension, 0), EXTENSION);
}

static struct err *
members_in(
    struct gw_fill *f, const struct cl_object *o, const struct ex_funcs *area)
{
	for (size_t i = 0; i < area->n_ops; i++)
		TRY(member(f, o, GW_PG_OPERATOR,
		    EX_OPERATOR_BASE + area->ops[i].func));
	for (size_t i = 0; i < area->n_types; i++) {
		const struct ex_type *t = area->types[i];

		TRY(member(f, o, GW_PG_TYPE, t->oid));
		TRY(depend(f, object(GW_PG_TYPE, t->array),
		    object(GW_PG_TYPE, t->oid), INTERNAL));
	}
	return NULL;
}

/* A join asks for one key at a time, which must not scan all functions. */
static struct err *
member_functions(
    struct gw_fill *f, const struct cl_object *o, const struct ex_extension *x)
{
	const struct ex_func *func;
	uint32_t key;

	if ((gw_key_oid(f, "refobjid", &key) && key != o->id) ||
	    (gw_key_oid(f, "objid", &key) && !ex_func(key)))
		return NULL;
	for (size_t i = 0; (func = ex_func_at(i)); i++)
		if (sql_extension_of(func) == x)
			TRY(member(f, o, GW_PG_PROC, func->id));
	return NULL;
}

static struct err *
of_extension(struct gw_fill *f, const struct ex_extension *x)
{
	const struct cl_object *o = sql_extension_installed(f->env, x);
	const struct ex_cast *cast;

	if (!o)
		return NULL;
	TRY(member_functions(f, o, x));
	for (size_t i = 0; i < x->n_areas; i++)
		TRY(members_in(f, o, x->areas[i]));
	for (size_t i = 0; i < x->n_aggs; i++)
		TRY(member(f, o, GW_PG_PROC, x->aggs[i].id));
	for (size_t i = 0; i < x->n_opclasses; i++) {
		TRY(member(f, o, PG_OPCLASS, x->opclasses[i].oid));
		TRY(member(f, o, PG_OPFAMILY, x->opclasses[i].oid));
	}
	for (uint32_t i = 0; (cast = ex_cast_at(i)); i++)
		if (ex_extension_of_cast(cast) == x)
			TRY(member(
			    f, o, GW_PG_CAST, EX_EXTENSION_CAST_BASE + i));
	return NULL;
}

static struct err *
of_unaccent(struct gw_fill *f)
{
	enum { PG_TS_DICT = 3600, PG_TS_TEMPLATE = 3764 };
	const struct cl_object *o = sql_unaccent_extension(f->env);

	if (!o)
		return NULL;
	TRY(depend(f, object(PG_TS_DICT, TS_UNACCENT_DICTIONARY),
	    address_of(o, 0), EXTENSION));
	return depend(f, object(PG_TS_TEMPLATE, TS_UNACCENT_TEMPLATE),
	    address_of(o, 0), EXTENSION);
}

static struct err *
fill_depend(struct gw_fill *f)
{
	uint32_t oid;

	for (size_t i = 0; ex_extension_at(i); i++)
		TRY(of_extension(f, ex_extension_at(i)));
	TRY(of_unaccent(f));
	TRY(depend(f, object(GW_PG_LANGUAGE, GW_PLPGSQL_LANGUAGE),
	    object(GW_PG_EXTENSION, GW_PLPGSQL_EXTENSION), EXTENSION));
	if (gw_key_oid(f, "objid", &oid))
		return look_up(f, oid, false);
	if (gw_key_oid(f, "refobjid", &oid) && oid != GW_PLPGSQL_LANGUAGE)
		return look_up(f, oid, true);
	return each_below(f, f->env->database, of_object);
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
needs_roles(struct gw_fill *f, const struct cl_object *o)
{
	struct address x = address_of(o, 0);
	struct cl_securable s;
	uint32_t n;
	const uint32_t *roles = cl_object_roles(o, &n);

	for (uint32_t i = 0; i < n; i++)
		TRY(needs_role(f, x, 0, roles[i], 'r'));
	if (o->id == CL_SCHEMA_TEMP)
		return NULL;
	if (!cl_securable_of(f->catalog, o, &s))
		return cl_kinds[o->kind].owner_at
			   ? needs_role(f, x, 0, cl_object_stored_owner(o), 'o')
			   : NULL;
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
large_object_needs(void *fill, struct arena *a, const struct val *row)
{
	const struct gw_large_object o = gw_lo_decode(a, row);
	const struct address x = {.catalog = SQL_PG_LARGEOBJECT, .oid = o.oid};

	TRY(needs_role(fill, x, 0, o.owner, 'o'));
	return needs_grantees(fill, x, 0, o.owner,
	    o.has_acl ? cl_acl_encode(a, &o.acl) : STR_NONE);
}

static struct err *
default_acl_needs(struct gw_fill *f, uint32_t oid, uint32_t role,
    const struct cl_default_acl *d)
{
	const struct address x = object(GW_PG_DEFAULT_ACL, oid);

	TRY(needs_role(f, x, 0, role, 'o'));
	return needs_grantees(f, x, 0, role, d->acl);
}

static struct err *
fill_shdepend(struct gw_fill *f)
{
	const struct cl_object *o;

	for (size_t at = 0; (o = cl_each(f->catalog, CL_DATABASE, &at));)
		TRY(needs_roles(f, o));
	TRY(each_below(f, f->env->database, needs_roles));
	TRY(gw_each_default_acl(f, default_acl_needs));
	return gw_lo_scan(f->source, f->arena,
	    sql_lo_relation(gw_session_stmt(f->session)->catalog,
		f->env->database, "objects"),
	    0, large_object_needs, f);
}

static const struct gw_relation relations[] = {
    {GW_TABLE(2608, "pg_depend", 10051, 10050), .fill = fill_depend,
	.rows = 10000,
	.columns = "classid oid!+, objid oid!*, objsubid int4!, "
		   "refclassid oid!, refobjid oid!*, refobjsubid int4!, "
		   "deptype char!"},
    {GW_TABLE(1214, "pg_shdepend", 10060, 10059), .fill = fill_shdepend,
	.rows = 10, .shared = true,
	.columns = "dbid oid!, classid oid!, objid oid!, objsubid int4!, "
		   "refclassid oid!, refobjid oid!, deptype char!"},
};
GW_RELATIONS(depend);
