#include "gateway/system/address.h"

#include "base/utf8.h"
#include "cluster/catalog_kind.h"
#include "cluster/publication.h"
#include "expr/array/array.h"
#include "gateway/system/pg_catalog/triggers.h"
#include "sql/bind/extension.h"
#include "sql/bind/user_type.h"

#define ARRAY_STEM_MAX 62 /* bytes of a name after the underscore */

struct listing {
	struct arena *a;
	const struct sql_env *env;
	struct gw_addresses list;
};

/* ---- names ---- */

static struct str
schema_name(const struct listing *l, uint32_t schema)
{
	return schema == CL_SCHEMA_TEMP
		   ? STR("pg_temp")
		   : sql_schema_name(l->env->catalog, schema);
}

static const char *
qualified(const struct listing *l, struct str schema, struct str name)
{
	if (!schema.len)
		return sql_print_ident(l->a, name);
	return arena_printf(l->a, "%s.%s", sql_print_ident(l->a, schema),
	    sql_print_ident(l->a, name));
}

/* Makes an array of the names that are not empty. */
static struct val
text_array(struct arena *a, const struct str *names, size_t n)
{
	struct val v = val_null(EX_TEXT_ARRAY);
	struct ex_array_builder b;
	struct err *e = NULL;

	ex_array_begin(&b, a, EX_TEXT);
	for (size_t i = 0; i < n && !e; i++)
		if (names[i].len)
			e = ex_array_add(&b, val_str(EX_TEXT, names[i]));
	return e || ex_array_finish(&b, a, NULL, &v) ? val_null(EX_TEXT_ARRAY)
						     : v;
}

/* The result is valid until the next call. */
static struct gw_address *
add(struct listing *l, uint32_t catalog, uint32_t oid, const char *type,
    struct str schema, struct str name)
{
	struct gw_addresses *list = &l->list;

	list->items = arena_more(
	    l->a, list->items, list->n, &list->cap, sizeof *list->items);
	list->items[list->n] = (struct gw_address){catalog, oid, 0, type,
	    qualified(l, schema, name), schema, name, .unique = true,
	    .names = text_array(l->a, (struct str[]){schema, name}, 2),
	    .args = text_array(l->a, NULL, 0)};
	return &list->items[list->n++];
}

/* Adds an object whose name is unique within `owner`. */
static struct gw_address *
add_on(struct listing *l, uint32_t catalog, uint32_t oid, const char *type,
    const struct cl_object *owner, struct str name)
{
	const struct str path[] = {schema_name(l, cl_object_parent_id(owner)),
	    cl_object_label(owner), name};
	struct gw_address *x = add(l, catalog, oid, type, path[0], name);
	const char *on = qualified(l, path[0], path[1]),
		   *own = sql_print_ident(l->a, name);

	x->unique = false;
	x->names = text_array(l->a, path, 3);
	if (catalog == GW_PG_CLASS || catalog == GW_PG_ATTRDEF)
		x->identity = arena_printf(l->a, "%s%s.%s",
		    catalog == GW_PG_ATTRDEF ? "for " : "", on, own);
	else
		x->identity = arena_printf(l->a, "%s on %s", own, on);
	if (catalog == GW_PG_CONSTRAINT && owner->kind == CL_TYPE) {
		x->names = text_array(l->a, (struct str[]){str_c(on)}, 1);
		x->args = text_array(l->a, &name, 1);
	}
	return x;
}

static struct gw_address *
add_constraint(struct listing *l, uint32_t oid, const struct cl_object *owner,
    struct str name)
{
	return add_on(l, GW_PG_CONSTRAINT, oid,
	    owner->kind == CL_TYPE ? "domain constraint" : "table constraint",
	    owner, name);
}

/* ---- types ---- */

/* The types that SQL spells with keywords are never qualified. */
static bool
is_keyword_type(const struct ex_type *t)
{
	return t->oid == EX_BIT || t->oid == EX_NUMERIC ||
	       t->oid == EX_INTERVAL ||
	       (t->sql_name[0] != '"' && strcmp(t->name, t->sql_name) != 0);
}

static struct gw_address *
add_type(struct listing *l, uint32_t oid)
{
	const struct cl_object *o = sql_type_object(l->env->catalog, oid);
	const struct ex_type *t =
	    ex_type_kind(oid) == EX_KIND_BUILTIN ? ex_type(oid) : NULL;
	bool array = t ? t->elem && ex_type_array(t->elem) == oid
		       : (oid & EX_USER_ARRAY) != 0;
	struct str name = str_c(oid == EX_ANY ? "any" : "???");
	uint32_t schema =
	    o ? cl_object_parent_id(o)
	      : sql_member_schema(l->env, ex_extension_of_type(oid));
	struct gw_address *x;

	if (t && array)
		t = ex_type(t->elem);
	if (t)
		name = str_c(t->name);
	else if (o)
		name = ex_type_kind(oid) == EX_KIND_MULTIRANGE
			   ? o->u.type.multirange
			   : cl_object_label(o);
	x = add(l, GW_PG_TYPE, oid, "type", schema_name(l, schema), name);
	if (t && is_keyword_type(t))
		x->identity = t->sql_name;
	if (array) {
		x->identity = arena_printf(l->a, "%s[]", x->identity);
		x->label = str_c(arena_printf(
		    l->a, "_%.*s", STR_FMT(utf8_clip(name, ARRAY_STEM_MAX))));
	}
	x->names = text_array(l->a, (struct str[]){str_c(x->identity)}, 1);
	return x;
}

static struct str
type_name(const struct listing *l, uint32_t oid)
{
	return str_c(
	    add_type(&(struct listing){l->a, l->env, {0}}, oid)->identity);
}

static void
set_arguments(const struct listing *l, struct gw_address *x,
    const uint32_t *types, uint32_t n)
{
	struct str *names = NEW_N(l->a, struct str, n + 1);
	struct buf b;

	buf_init(&b, l->a);
	for (uint32_t i = 0; i < n; i++) {
		names[i] = types[i] ? type_name(l, types[i]) : STR_NONE;
		buf_str(&b, str_c(i ? "," : ""));
		buf_str(&b, types[i] ? names[i] : STR("NONE"));
	}
	x->identity = arena_printf(l->a, "%s(%s)", x->identity, buf_cstr(&b));
	x->args = text_array(l->a, names, n);
	x->unique = false;
}

/* ---- objects ---- */

static void
name_routine(
    const struct listing *l, struct gw_address *x, const struct cl_routine *r)
{
	uint32_t types[CL_ROUTINE_ARGS_MAX], n = 0;

	for (uint32_t i = 0; i < r->n_args; i++)
		if (cl_arg_is_input(&r->args[i]))
			types[n++] = r->args[i].type;
	set_arguments(l, x, types, n);
	if (r->form != CL_FUNCTION)
		x->type = r->form == CL_PROCEDURE ? "procedure" : "aggregate";
}

static void
name_cast(
    const struct listing *l, struct gw_address *x, const struct cl_cast *k)
{
	struct str from = type_name(l, k->source), to = type_name(l, k->target);

	x->identity =
	    arena_printf(l->a, "(%.*s AS %.*s)", STR_FMT(from), STR_FMT(to));
	x->names = text_array(l->a, &from, 1);
	x->args = text_array(l->a, &to, 1);
	x->unique = false;
}

static struct gw_address *
add_published(struct listing *l, const struct cl_object *o,
    const struct cl_object *publication)
{
	const struct cl_object *t = cl_publication_target(l->env->catalog, o);
	struct str name = publication->u.publication.name;
	struct gw_address *x =
	    add(l, cl_kinds[o->kind].catalog, o->id, cl_object_noun(o),
		t && t->kind == CL_TABLE ? schema_name(l, t->u.table.schema)
					 : STR_NONE,
		t ? cl_object_label(t) : STR_NONE);

	x->identity = arena_printf(
	    l->a, "%s in publication %.*s", x->identity, STR_FMT(name));
	x->args = text_array(l->a, &name, 1);
	x->schema = STR_NONE;
	x->unique = false;
	return x;
}

static struct gw_address *
add_whole(struct listing *l, const struct cl_object *o)
{
	const struct cl_kind_info *kind = &cl_kinds[o->kind];
	const struct cl_object *parent = cl_object_parent(l->env->catalog, o);
	const uint32_t oid = cl_object_oid(o);
	struct str name = cl_object_label(o);
	struct gw_address *x;

	if (o->kind == CL_TYPE)
		return add_type(l, sql_type_oid(o));
	if (o->kind == CL_FOREIGN)
		return add_constraint(l, oid, parent, name);
	if (kind->attached)
		return add_on(l, kind->catalog, oid, kind->name, parent, name);
	if (kind->parent == CL_PUBLICATION)
		return add_published(l, o, parent);
	x = add(l, kind->catalog, oid, cl_object_noun(o),
	    kind->parent == CL_SCHEMA ? schema_name(l, parent->id) : STR_NONE,
	    name);
	if (o->kind == CL_ROUTINE)
		name_routine(l, x, &o->u.routine);
	if (o->kind == CL_CAST)
		name_cast(l, x, &o->u.cast);
	if (o->kind == CL_OPERATOR) {
		x->identity = arena_printf(l->a, "%s.%.*s",
		    sql_print_ident(l->a, x->schema), STR_FMT(name));
		set_arguments(l, x, o->u.op.args, 2);
	}
	x->internal = o->kind == CL_INDEX && o->u.index.constraint;
	return x;
}

static struct gw_address *
as_part(struct gw_address *x, enum cl_subobject part, uint32_t index)
{
	x->part = part;
	x->index = index;
	return x;
}

static void
add_columns(struct listing *l, const struct cl_object *o)
{
	const char *type = arena_printf(l->a, "%s column",
	    o->kind == CL_TYPE ? "composite type" : cl_object_noun(o));
	uint32_t oid = cl_object_oid(o), attnum = 0, n;
	const struct cl_column *c = cl_object_columns(o, &n);

	for (uint32_t i = 0; i < n; i++, c++) {
		attnum += !(c->flags & CL_COL_HIDDEN);
		if (!sql_column_visible(c))
			continue;
		as_part(add_on(l, GW_PG_CLASS, oid, type, o, c->name),
		    CL_SUB_COLUMN, i)
		    ->attnum = attnum;
		if (gw_has_default(c))
			as_part(add_on(l, GW_PG_ATTRDEF,
				    sql_default_oid(oid, attnum),
				    "default value", o, c->name),
			    CL_SUB_DEFAULT, i);
	}
}

static void
add_implied(struct listing *l, const struct cl_object *o, struct str schema)
{
	const struct cl_table *t = o->kind == CL_TABLE ? &o->u.table : NULL;
	const uint32_t oid = cl_object_oid(o);

	for (enum cl_derived_type d = 0; d < CL_DERIVED_TYPES; d++)
		if (sql_derived_type(o, d))
			add_type(l, sql_derived_type(o, d))->internal = true;
	if (o->kind == CL_TYPE && o->u.type.form == CL_COMPOSITE)
		add(l, GW_PG_CLASS, oid, "composite type", schema,
		    o->u.type.name)
		    ->internal = true;
	if (o->kind == CL_VIEW || (t && t->query)) {
		struct gw_address *x = add_on(l, GW_PG_REWRITE,
		    sql_rule_oid(oid), "rule", o, STR("_RETURN"));

		x->schema = STR_NONE;
		x->internal = true;
	}
	if (t && cl_table_has_key(t)) {
		add(l, GW_PG_CLASS, sql_pkey_oid(oid), "index", schema,
		    t->pkey_name)
		    ->internal = true;
		add_constraint(
		    l, sql_key_oid(sql_pkey_oid(oid)), o, t->pkey_name);
	}
}

struct gw_addresses
gw_addresses_of(
    struct arena *a, const struct sql_env *env, const struct cl_object *o)
{
	const struct cl_catalog *c = env->catalog;
	struct listing l = {a, env, {0}};
	const struct cl_check *checks;
	struct gw_pg_class shown;
	struct str schema;
	uint32_t n;

	if (!o ||
	    (cl_kinds[o->kind].parent &&
		!cl_object_shown_in(c, o, env->database)) ||
	    (o->kind == CL_INDEX &&
		!gw_class_by_oid(env, cl_object_oid(o), &shown)))
		return l.list;
	schema = add_whole(&l, o)->schema;
	if (cl_kinds[o->kind].columns.items) {
		add_columns(&l, o);
		add_implied(&l, o, schema);
	}
	checks = cl_object_checks(o, &n);
	for (uint32_t i = 0; i < n; i++)
		as_part(
		    add_constraint(&l, sql_check_oid(o, i), o, checks[i].name),
		    CL_SUB_CHECK, i);
	if (o->kind == CL_INDEX && o->u.index.constraint)
		add_constraint(&l, sql_key_oid(cl_object_oid(o)),
		    cl_find(c, CL_TABLE, o->u.index.table), o->u.index.name);
	if (o->kind == CL_TRIGGER && o->u.trigger.constraint)
		add_constraint(&l, gw_trigger_constraint_oid(&o->u.trigger),
		    cl_object_parent(c, o), o->u.trigger.name)
		    ->internal = true;
	return l.list;
}

struct str
gw_address_schema(const struct gw_address *x)
{
	CL_EACH_KIND (k)
		if (cl_kinds[k].attached && cl_kinds[k].catalog == x->catalog)
			return STR_NONE;
	return x->catalog == GW_PG_ATTRDEF ? STR_NONE : x->schema;
}

/* ---- lookup ---- */

const struct cl_object *
gw_object_by_oid(const struct cl_catalog *c, enum cl_kind kind, uint32_t oid)
{
	if (cl_kinds[kind].is_relation)
		return cl_relation_by_oid(c, oid);
	return kind == CL_FOREIGN ? gw_foreign_by_oid(c, oid)
				  : cl_find(c, kind, oid);
}

const struct gw_address *
gw_address_in(
    struct gw_addresses list, uint32_t catalog, uint32_t oid, uint32_t attnum)
{
	for (uint32_t i = 0; i < list.n; i++) {
		const struct gw_address *x = &list.items[i];

		if (x->catalog == catalog && x->oid == oid &&
		    x->attnum == attnum)
			return x;
	}
	return NULL;
}

/* Returns the catalog object that may have the address. */
const struct cl_object *
gw_address_owner(const struct cl_catalog *c, uint32_t catalog, uint32_t oid)
{
	const struct cl_object *o = NULL;
	uint32_t at = 0, table, attnum;

	if (catalog == GW_PG_TYPE)
		return sql_type_object(c, oid);
	if (catalog == GW_PG_CONSTRAINT && sql_check_by_oid(c, oid, &o))
		return o;
	while (catalog == GW_PG_ATTRDEF &&
	       sql_part_each(oid, &at, &table, &attnum))
		if ((o = cl_relation_by_oid(c, table)))
			return o;
	if (sql_implied_by(oid))
		return cl_relation_by_oid(c, sql_implied_by(oid));
	if (sql_pkey_table(oid))
		return cl_relation_by_oid(c, sql_pkey_table(oid));
	CL_EACH_KIND (k)
		if (cl_kinds[k].catalog && (o = gw_object_by_oid(c, k, oid)))
			return o;
	return cl_find(c, CL_TRIGGER, oid - 1);
}

const struct gw_address *
gw_address_find(struct arena *a, const struct sql_env *env, uint32_t catalog,
    uint32_t oid, uint32_t attnum)
{
	struct listing l = {a, env,
	    gw_addresses_of(
		a, env, gw_address_owner(env->catalog, catalog, oid))};
	const struct gw_system *s =
	    catalog == GW_PG_CLASS ? gw_system_by_oid(oid) : NULL;
	const struct ex_func *f = catalog == GW_PG_PROC ? ex_func(oid) : NULL;

	if (catalog == GW_PG_TYPE && ex_type_kind(oid) == EX_KIND_BUILTIN &&
	    ex_type(oid))
		add_type(&l, oid);
	if (catalog == GW_PG_NAMESPACE && sql_schema_is_system(oid))
		add(&l, catalog, oid, "schema", STR_NONE, schema_name(&l, oid));
	if (s)
		add(&l, catalog, oid, s->table.is_table ? "table" : "view",
		    schema_name(&l, s->schema), str_c(s->table.name));
	if (f)
		set_arguments(&l,
		    add(&l, catalog, oid, "function",
			schema_name(
			    &l, sql_member_schema(env, sql_extension_of(f))),
			str_c(ex_member_name(f->name))),
		    f->args, f->n_args);
	return gw_address_in(l.list, catalog, oid, attnum);
}
