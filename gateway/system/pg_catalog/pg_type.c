/* pg_type, pg_enum and pg_range. */
#include "base/utf8.h"
#include "expr/array/delimiter.h"
#include "expr/geometry/shape.h"
#include "expr/record/composite.h"
#include "gateway/system/acl.h"
#include "gateway/system/pg_catalog/class.h"
#include "gateway/system/pg_catalog/typmod_io.h"
#include "sql/bind/extension.h"
#include "sql/bind/locale.h"
#include "sql/bind/standard_domain.h"
#include "sql/bind/system_row.h"
#include "sql/bind/user_type.h"
#include "sql/constraint/opclass.h"

#define NAME_MAX_BYTES 63u

/* ---- pg_type ---- */

struct type_row {
	uint32_t oid, schema, owner;
	struct str name;
	char kind, category;
	uint32_t like; /* the type whose values it has */
	uint32_t relation, element, array;
	uint32_t collation;
	const struct cl_type *domain;
	struct str acl;
};

static void
set_domain(struct gw_fill *f, const struct cl_type *t)
{
	const struct cl_column *base = &t->base;

	gw_set_int(f, "typinput", GW_FN_DOMAIN_IN);
	gw_set_int(f, "typreceive", GW_FN_DOMAIN_RECV);
	gw_set_bool(f, "typnotnull", base->flags & CL_COL_NOT_NULL);
	gw_set_int(f, "typbasetype", base->domain ? base->domain : base->type);
	gw_set_int(f, "typtypmod", base->domain ? -1 : base->typmod);
	gw_set_int(f, "typndims", ex_type_elem(base->type) != 0);
	if (!base->default_sql.len)
		return;
	gw_set_tree(f, "typdefaultbin", "DEFAULT", t->id, 0);
	gw_set_str(f, "typdefault",
	    sql_default_shown(f->scratch, f->env, base->default_sql));
}

static bool
is_wanted(const struct gw_fill *f, const struct type_row *r)
{
	struct str text;
	uint32_t oid;

	if (gw_key_name(f, "typname", &text))
		return str_eq(text, r->name);
	if (gw_key_oid(f, "typelem", &oid))
		return oid == r->element;
	return gw_wants_schema(f, r->schema);
}

static uint32_t
subscript_handler(const struct type_row *r, int16_t length)
{
	if (r->element)
		return length < 0 ? GW_FN_ARRAY_SUBSCRIPTS
				  : GW_FN_RAW_SUBSCRIPTS;
	return r->oid == EX_JSONB ? GW_FN_JSONB_SUBSCRIPTS : 0;
}

static struct err *
emit_type(struct gw_fill *f, const struct type_row *r)
{
	const struct ex_type *t;
	struct gw_type_form form;

	if (!is_wanted(f, r))
		return NULL;
	t = ex_type(r->oid);
	form = gw_type_form(r->like);
	gw_set_int(f, "oid", r->oid);
	gw_set_str(f, "typname", r->name);
	gw_set_int(f, "typnamespace", r->schema);
	gw_set_int(f, "typowner", r->owner);
	gw_set_int(f, "typlen", form.length);
	gw_set_bool(f, "typbyval", form.by_value);
	gw_set_char(f, "typtype", r->kind);
	gw_set_char(f, "typcategory", r->category);
	gw_set_bool(f, "typispreferred", t && t->preferred);
	gw_set_bool(f, "typisdefined", true);
	gw_set_char(f, "typdelim",
	    ex_array_delimiter(
		ex_type_elem(r->like) ? ex_type_elem(r->like) : r->like));
	gw_set_int(f, "typrelid", r->relation);
	gw_set_int(f, "typsubscript", subscript_handler(r, form.length));
	gw_set_int(f, "typelem", r->element);
	gw_set_int(f, "typarray", r->array);
	gw_set_int(f, "typinput", form.input);
	gw_set_int(f, "typoutput", form.output);
	gw_set_int(f, "typreceive", form.receive);
	gw_set_int(f, "typsend", form.send);
	gw_set_typmod_functions(f, r->oid);
	gw_set_char(f, "typalign", form.align);
	gw_set_char(f, "typstorage", form.storage);
	gw_set_int(f, "typtypmod", -1);
	gw_set_int(f, "typcollation", gw_collation_oid(r->like, r->collation));
	if (r->domain)
		set_domain(f, r->domain);
	TRY(gw_set_acl(f, "typacl", r->acl));
	return gw_emit(f);
}

static struct err *
emit_with_array(struct gw_fill *f, const struct type_row *r)
{
	struct type_row array = {.oid = r->array,
	    .schema = r->schema,
	    .owner = r->owner,
	    .kind = 'b',
	    .category = 'A',
	    .like = ex_type_elem(r->like) ? r->like : ex_type_array(r->like),
	    .element = r->oid,
	    .collation = r->collation};
	size_t len = utf8_clip(r->name, NAME_MAX_BYTES - 1).len;

	TRY(emit_type(f, r));
	array.name =
	    str_c(arena_printf(f->scratch, "_%.*s", (int)len, r->name.p));
	return r->array ? emit_type(f, &array) : NULL;
}

static struct err *
emit_builtin(struct gw_fill *f, const struct ex_type *t)
{
	struct type_row r = {.oid = t->oid,
	    .schema = sql_base_type_schema(f->env, t->oid),
	    .owner = CL_ROLE_POSTGRES,
	    .name = str_c(t->name),
	    .kind = t->category == 'P' || t->category == 'X' ? 'p'
		    : t->category == 'C'                     ? 'c'
		    : t->tag == CL_TAG_RANGE                 ? 'r'
		    : t->tag == CL_TAG_MULTIRANGE            ? 'm'
							     : 'b',
	    .category = t->category,
	    .like = t->oid,
	    .relation = t->category == 'C' ? t->oid + EX_COMPOSITE_RELATION : 0,
	    .element = t->oid == EX_NAME    ? EX_CHAR
		       : t->oid == EX_POINT ? EX_FLOAT8
		       : t->oid == EX_BOX   ? EX_POINT
					    : ex_type_elem(t->oid),
	    .array = ex_type_array(t->oid)};

	return r.schema ? emit_type(f, &r) : NULL;
}

static struct err *
emit_system(struct gw_fill *f, const struct gw_system *s)
{
	struct type_row r = {.oid = s->row_type,
	    .schema = s->schema,
	    .owner = CL_ROLE_POSTGRES,
	    .name = str_c(s->def->name),
	    .kind = 'c',
	    .category = 'C',
	    .like = EX_RECORD,
	    .relation = s->def->oid,
	    .array = s->array_type};

	return r.oid && r.schema ? emit_with_array(f, &r) : NULL;
}

static void
describe_defined(const struct cl_type *t, struct type_row *r)
{
	r->owner = t->owner;
	r->acl = t->acl;
	if (t->form == CL_COMPOSITE)
		return;
	r->relation = 0;
	r->kind = t->form == CL_ENUM ? 'e' : t->form == CL_RANGE ? 'r' : 'd';
	if (t->form == CL_DOMAIN) {
		r->like = t->base.type;
		r->collation = sql_column_packed_collation(&t->base);
		r->domain = t;
	}
	r->category = ex_type(r->like)->category;
}

/* The types that a table, a view or a type object defines. */
static struct err *
emit_object(struct gw_fill *f, const struct cl_object *o)
{
	struct type_row r = {.oid = sql_type_oid(o),
	    .owner = o->kind == CL_TABLE ? o->u.table.owner : o->u.view.owner,
	    .kind = 'c',
	    .category = 'C',
	    .like = sql_type_oid(o),
	    .relation = cl_object_oid(o),
	    .array = sql_type_oid(o) | EX_USER_ARRAY};

	if (!cl_object_name(o, &r.schema, &r.name) ||
	    !(gw_schema_is_local(f->env, r.schema) ||
		sql_builtin_type_object(r.oid)))
		return NULL;
	if (o->kind == CL_TYPE)
		describe_defined(&o->u.type, &r);
	TRY(emit_with_array(f, &r));
	if (r.kind != 'r')
		return NULL;
	r.oid = r.like = ex_range_multirange(r.oid);
	r.array = r.oid | EX_USER_ARRAY;
	r.name = o->u.type.multirange;
	r.kind = 'm';
	r.acl = STR_NONE;
	return emit_with_array(f, &r);
}

/* Tables and views define only composite types and their arrays. */
static struct gw_candidates
defining_objects(struct gw_fill *f)
{
	struct str kind;
	uint32_t element;

	if (gw_key_name(f, "typtype", &kind))
		return f->schemas || str_eq(kind, STR("c")) ||
			       str_eq(kind, STR("b"))
			   ? gw_in_database(f)
			   : gw_of_kind(f, CL_TYPE);
	if (!gw_key_oid(f, "typelem", &element))
		return gw_candidates(f);
	/* fill_type lists the built-in types by itself. */
	if (sql_builtin_type_object(element))
		return (struct gw_candidates){0};
	return element ? gw_with_oid(f, element) : gw_in_database(f);
}

static struct err *
fill_type(struct gw_fill *f)
{
	static const enum cl_kind kinds[] = {CL_TYPE, CL_TABLE, CL_VIEW};
	const struct cl_object *o;
	const struct gw_system *s;
	const struct ex_type *t;
	struct gw_candidates list;
	uint32_t oid;
	bool keyed = gw_key_oid(f, "oid", &oid);

	if (keyed && ex_type_kind(oid) != EX_KIND_BUILTIN) {
		o = sql_type_object(f->catalog, oid);
		return o ? emit_object(f, o) : NULL;
	}
	for (size_t i = 0; (t = ex_type_at(i)); i++)
		if (!keyed || t->oid == oid)
			TRY(emit_builtin(f, t));
	for (size_t i = 0; (s = gw_system_at(i)); i++)
		if (gw_system_as(s, f->env->postgres) &&
		    (!keyed || s->row_type == oid || s->array_type == oid))
			TRY(emit_system(f, s));
	if (keyed)
		return NULL;
	for (size_t i = 0; (o = sql_standard_domain_at(i)); i++)
		TRY(emit_object(f, o));
	list = defining_objects(f);
	for (size_t i = 0; i < sizeof kinds / sizeof *kinds; i++)
		for (size_t at = 0;
		     (o = gw_next_candidate(&list, kinds[i], &at));)
			TRY(emit_object(f, o));
	return NULL;
}

/* ---- pg_enum, pg_range ---- */

static bool
is_shown(struct gw_fill *f, const struct cl_object *o, enum cl_type_form form)
{
	return o->kind == CL_TYPE && o->u.type.form == form && !o->unnamed &&
	       gw_schema_is_local(f->env, o->u.type.schema);
}

static const struct cl_object *
next_type(struct gw_fill *f, enum cl_type_form form, size_t *at)
{
	const struct cl_object *o;

	while ((o = cl_each(f->catalog, CL_TYPE, at)))
		if (is_shown(f, o, form))
			break;
	return o;
}

/* Numbers the labels that existed before label `number` was added. */
static void
renumber(const struct cl_type *t, uint32_t number, float *orders)
{
	for (uint32_t i = 0, n = 0; i < t->n_labels; i++)
		if (t->labels[i].number < number)
			orders[i] = (float)++n;
}

/* Puts an added label between its older neighbors; false if there is no room.
 */
static bool
place_label(const struct cl_type *t, uint32_t at, float *orders)
{
	uint32_t low = at, high = at, number = t->labels[at].number;

	while (low && t->labels[low - 1].number >= number)
		low--;
	while (high < t->n_labels && t->labels[high].number >= number)
		high++;
	if (high == t->n_labels)
		orders[at] = low ? orders[low - 1] + 1 : 1;
	else
		orders[at] = low ? (orders[low - 1] + orders[high]) / 2
				 : orders[high] - 1;
	return !low || high == t->n_labels ||
	       (orders[low - 1] < orders[at] && orders[at] < orders[high]);
}

/* enumsortorder is not stored, so this replays each ADD VALUE. */
static float *
sort_orders(struct arena *a, const struct cl_type *t)
{
	uint32_t *added =
	    NEW_N(a, uint32_t, t->n_labels + 1); /* position + 1 */
	float *orders = NEW_N(a, float, t->n_labels + 1);

	for (uint32_t i = 0; i < t->n_labels; i++)
		if (t->labels[i].number <= t->n_labels)
			added[t->labels[i].number] = i + 1;
	renumber(t, 1, orders);
	for (uint32_t k = 1; k <= t->n_labels; k++)
		if (added[k] && !place_label(t, added[k] - 1, orders)) {
			renumber(t, k, orders);
			(void)place_label(t, added[k] - 1, orders);
		}
	return orders;
}

static struct err *
emit_labels(struct gw_fill *f, const struct cl_object *o)
{
	const struct cl_type *t = &o->u.type;
	const float *orders = sort_orders(f->arena, t);

	for (uint32_t i = 0; i < t->n_labels; i++) {
		if (gw_wants(f, "oid"))
			gw_set_int(f, "oid", sql_label_oid(t, i));
		gw_set_int(f, "enumtypid", sql_type_oid(o));
		gw_set(f, "enumsortorder", val_double(EX_FLOAT4, orders[i]));
		gw_set_str(f, "enumlabel", t->labels[i].name);
		TRY(gw_emit(f));
	}
	return NULL;
}

static struct err *
fill_enum(struct gw_fill *f)
{
	const struct cl_object *o;
	uint32_t oid;

	if (gw_key_oid(f, "enumtypid", &oid)) {
		o = sql_type_object(f->catalog, oid);
		return o && is_shown(f, o, CL_ENUM) ? emit_labels(f, o) : NULL;
	}
	for (size_t at = 0; (o = next_type(f, CL_ENUM, &at));)
		TRY(emit_labels(f, o));
	return NULL;
}

static struct err *
emit_range(struct gw_fill *f, uint32_t oid, const struct cl_column *of)
{
	const struct sql_opclass *order =
	    sql_default_opclass(sql_index_method(STR_NONE), of->type);

	gw_set_int(f, "rngtypid", oid);
	gw_set_int(f, "rngsubtype", of->domain ? of->domain : of->type);
	gw_set_int(f, "rngmultitypid", ex_range_multirange(oid));
	gw_set_int(
	    f, "rngcollation", gw_collation_oid(of->type, of->collation));
	gw_set_int(f, "rngsubopc", order ? order->oid : 0);
	return gw_emit(f);
}

/* The support functions of a built-in range type are named after it. */
static uint32_t
support_function(struct arena *a, const struct ex_type *t, const char *suffix)
{
	const char *name = arena_printf(a, "%s_%s", t->name, suffix);
	const struct ex_func *func;

	for (size_t i = 0; (func = ex_func_at(i)); i++)
		if (strcmp(func->name, name) == 0)
			return func->id;
	return 0;
}

static struct err *
emit_builtin_range(struct gw_fill *f, const struct ex_type *t)
{
	if (gw_wants(f, "rngcanonical"))
		gw_set_int(f, "rngcanonical",
		    support_function(f->scratch, t, "canonical"));
	if (gw_wants(f, "rngsubdiff"))
		gw_set_int(f, "rngsubdiff",
		    support_function(f->scratch, t, "subdiff"));
	return emit_range(f, t->oid, &(struct cl_column){.type = t->elem});
}

static struct err *
emit_defined_range(struct gw_fill *f, const struct cl_object *o)
{
	gw_set_int(f, "rngsubdiff", o->u.type.subtype_diff);
	return emit_range(f, sql_type_oid(o), &o->u.type.base);
}

static struct err *
fill_range(struct gw_fill *f)
{
	const struct cl_object *o;
	const struct ex_type *t;
	uint32_t oid;

	if (gw_key_oid(f, "rngtypid", &oid)) {
		o = sql_type_object(f->catalog, oid);
		if (o && is_shown(f, o, CL_RANGE))
			return emit_defined_range(f, o);
		t = ex_type_kind(oid) == EX_KIND_BUILTIN ? ex_type(oid) : NULL;
		return t && t->tag == CL_TAG_RANGE ? emit_builtin_range(f, t)
						   : NULL;
	}
	for (size_t i = 0; (t = ex_type_at(i)); i++)
		if (t->tag == CL_TAG_RANGE)
			TRY(emit_builtin_range(f, t));
	for (size_t at = 0; (o = next_type(f, CL_RANGE, &at));)
		TRY(emit_defined_range(f, o));
	return NULL;
}

static const struct gw_relation relations[] = {
    {GW_TABLE(1247, "pg_type", 71, 210), .fill = fill_type, .rows = 2000,
	.visibility = GW_FN_TYPE_IS_VISIBLE,
	.columns = "oid oid!*, typname name!*, typnamespace oid!@, "
		   "typowner oid!, typlen int2!, typbyval bool!, "
		   "typtype char!+, typcategory char!, typispreferred bool!, "
		   "typisdefined bool!, typdelim char!, typrelid oid!, "
		   "typsubscript regproc!, typelem oid!*, typarray oid!, "
		   "typinput regproc!, typoutput regproc!, "
		   "typreceive regproc!, typsend regproc!, "
		   "typmodin regproc!, typmodout regproc!, "
		   "typanalyze regproc!, typalign char!, typstorage char!, "
		   "typnotnull bool!, typbasetype oid!, typtypmod int4!, "
		   "typndims int4!, typcollation oid!, "
		   "typdefaultbin pg_node_tree, typdefault text, "
		   "typacl aclitem[]"},
    {GW_TABLE(3501, "pg_enum", 10045, 10044), .fill = fill_enum, .rows = 100,
	.columns = "oid oid!, enumtypid oid!*, enumsortorder float4!, "
		   "enumlabel name!"},
    {GW_TABLE(3541, "pg_range", 10101, 10100), .fill = fill_range, .rows = 8,
	.columns = "rngtypid oid!*, rngsubtype oid!, rngmultitypid oid!, "
		   "rngcollation oid!, rngsubopc oid!, "
		   "rngcanonical regproc!, rngsubdiff regproc!"},
};
GW_RELATIONS(type);
