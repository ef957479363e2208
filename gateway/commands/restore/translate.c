/* Translates the backup's ids and OIDs, also inside values and expressions. */
#include "expr/array/array.h"
#include "expr/range/range.h"
#include "expr/record/record.h"
#include "gateway/commands/restore/plan.h"
#include "sql/bind/system.h"
#include "sql/bind/user_type.h"

/* ---- numbers ---- */

static uint32_t
id_of(const struct cl_object *o)
{
	return o->id;
}

static uint32_t
type_id_of(const struct cl_object *o)
{
	return o->kind == CL_TABLE ? cl_table_row_type(&o->u.table) : o->id;
}

/* A copy's id is also its OID and the id of its row type. */
static uint32_t
number_of(struct gw_restore *r, const struct cl_object *o,
    uint32_t (*number)(const struct cl_object *))
{
	const struct gw_restore_item *item = gw_restore_item(r, o);

	if (item->copied)
		return item->id;
	if (r->large_object && !item->existing) {
		r->lacks_role = true;
		return CL_ROLE_POSTGRES;
	}
	r->dangling |= !item->existing;
	return number(item->existing ? item->existing : o);
}

uint32_t
gw_restore_id(struct gw_restore *r, enum cl_kind kind, uint32_t id)
{
	const struct cl_object *o = cl_find(r->source, kind, id);

	return o ? number_of(r, o, id_of) : id;
}

/* The index of a primary key and a composite type are relations too. */
uint32_t
gw_restore_oid(struct gw_restore *r, uint32_t relation)
{
	const struct cl_object *o = cl_relation_by_oid(r->source, relation);

	if (sql_pkey_table(relation))
		return sql_pkey_oid(
		    gw_restore_oid(r, sql_pkey_table(relation)));
	return o ? number_of(r, o, cl_object_oid)
		 : gw_restore_id(r, CL_TYPE, relation);
}

uint32_t
gw_restore_type(struct gw_restore *r, uint32_t type)
{
	const struct cl_object *o = sql_type_object(r->source, type);

	return o ? (type & ~EX_USER_ID_MAX) | number_of(r, o, type_id_of)
		 : type;
}

uint32_t
gw_restore_source_type(struct gw_restore *r, uint32_t type)
{
	for (uint32_t i = 0;
	     ex_type_kind(type) != EX_KIND_BUILTIN && i < r->n_work; i++) {
		const struct gw_restore_item *item = r->work[i];

		if ((item->existing ? type_id_of(item->existing) : item->id) ==
		    ex_user_type_id(type))
			return (type & ~EX_USER_ID_MAX) |
			       type_id_of(&item->def);
	}
	return type;
}

struct str
gw_restore_rank(struct gw_restore *r, uint32_t type, struct str rank)
{
	const struct cl_object *o = sql_type_object(r->source, type);
	const struct map *ranks = o ? gw_restore_item(r, o)->ranks : NULL;
	const struct str *now = ranks ? map_get(ranks, rank) : NULL;

	return now ? *now : rank;
}

/* ---- values ---- */

/* The kind of object that the values of a reg* type name, or 0. */
static enum cl_kind
named_kind(uint32_t type)
{
	switch (type) {
	case EX_REGCLASS:
		return CL_TABLE;
	case EX_REGTYPE:
		return CL_TYPE;
	case EX_REGPROC:
	case EX_REGPROCEDURE:
		return CL_ROUTINE;
	case EX_REGOPER:
	case EX_REGOPERATOR:
		return CL_OPERATOR;
	case EX_REGNAMESPACE:
		return CL_SCHEMA;
	case EX_REGCOLLATION:
		return CL_COLLATION;
	case EX_REGCONFIG:
		return CL_TS_CONFIG;
	case EX_REGDICTIONARY:
		return CL_TS_DICTIONARY;
	case EX_REGROLE:
		return CL_ROLE;
	default:
		return 0;
	}
}

bool
gw_restore_translates(uint32_t type)
{
	return ex_type_kind(type) != EX_KIND_BUILTIN || type == EX_RECORD ||
	       type == EX_RECORD_ARRAY || named_kind(type) ||
	       named_kind(ex_type_elem(type));
}

/* An enum's value is its rank, and names no type. */
bool
gw_restore_keeps(struct gw_restore *r, const struct cl_column *c)
{
	const struct cl_object *o;

	if (c->flags & CL_COL_DROPPED || !gw_restore_translates(c->type))
		return true;
	o = sql_type_object(r->source, c->type);
	return o && ex_type(c->type)->tag == CL_TAG_ENUM &&
	       !gw_restore_item(r, o)->ranks;
}

uint32_t
gw_restore_reg(struct gw_restore *r, uint32_t reg, uint32_t number)
{
	enum cl_kind kind = named_kind(reg);

	if (kind == CL_TABLE)
		return gw_restore_oid(r, number);
	return kind == CL_TYPE ? gw_restore_type(r, number)
			       : gw_restore_id(r, kind, number);
}

static struct err *
translate_array(struct gw_restore *r, struct arena *a, struct val *v)
{
	struct ex_array in = ex_array_open(*v);
	struct arena *each = arena_new(a, "element");
	struct ex_array_builder out;
	struct val element;

	ex_array_begin(&out, a, gw_restore_type(r, in.elem));
	while (ex_array_next(&in, &element)) {
		TRY(gw_restore_value(r, each, &element));
		TRY(ex_array_add(&out, element));
		TRY(gw_stmt_breathe(&r->portal->stmt, a));
		arena_reset(each);
	}
	arena_free(each);
	return ex_array_finish(&out, a, &in.dims, v);
}

static struct err *
translate_record(struct gw_restore *r, struct arena *a, struct val *v)
{
	bool named = ex_record_open(*v).named;
	struct ex_shape names =
	    named ? ex_record_shape(a, *v) : (struct ex_shape){0};
	uint32_t n;
	struct val *fields = ex_record_values(a, *v, &n);

	for (uint32_t i = 0; i < n; i++)
		TRY(gw_restore_value(r, a, &fields[i]));
	return ex_record_make(a, gw_restore_type(r, v->type),
	    named ? &names : NULL, fields, n, v);
}

static struct err *
translate_spans(struct gw_restore *r, struct arena *a, struct val *v)
{
	struct ex_spans in = ex_spans_of(a, *v);
	struct ex_spans out = {.type = gw_restore_type(r, in.type),
	    .subtype = gw_restore_type(r, in.subtype)};

	for (uint32_t i = 0; i < in.n; i++) {
		TRY(gw_restore_value(r, a, &in.p[i].lower.v));
		TRY(gw_restore_value(r, a, &in.p[i].upper.v));
		TRY(ex_spans_add_given(a, &out, in.p[i]));
	}
	ex_spans_merge(&out);
	return ex_spans_finish(a, &out, v);
}

/* The decoder of the value has limited its nesting. */
struct err *
gw_restore_value(struct gw_restore *r, struct arena *a, struct val *v)
{
	if (!gw_restore_translates(v->type))
		return NULL;
	switch (v->null ? CL_TAG_NONE : ex_type(v->type)->tag) {
	case CL_TAG_NONE:
		break;
	case CL_TAG_ARRAY:
		return translate_array(r, a, v);
	case CL_TAG_RECORD:
		return translate_record(r, a, v);
	case CL_TAG_RANGE:
	case CL_TAG_MULTIRANGE:
		return translate_spans(r, a, v);
	case CL_TAG_ENUM:
		v->u.s = gw_restore_rank(r, v->type, v->u.s);
		break;
	default:
		v->u.i = gw_restore_reg(r, v->type, (uint32_t)v->u.i);
	}
	v->type = gw_restore_type(r, v->type);
	return NULL;
}

/* ---- what a successor must translate alike ---- */

/* Returns a bit for each kind of object that a value of the type can name,
 * apart from the fields of user-defined types. */
static uint64_t
kinds_in(uint32_t type)
{
	enum cl_kind kind =
	    named_kind(ex_type_elem(type) ? ex_type_elem(type) : type);

	ASSERT(kind < 64);
	if (kind == CL_TABLE || kind == CL_TYPE)
		return UINT64_C(1) << CL_TABLE | UINT64_C(1) << CL_TYPE |
		       UINT64_C(1) << CL_INDEX | UINT64_C(1) << CL_VIEW |
		       UINT64_C(1) << CL_SEQUENCE;
	return kind ? UINT64_C(1) << kind : 0;
}

static struct err *
list_numbers(struct gw_restore *r, enum cl_kind kind, struct buf *out)
{
	const struct cl_object *o;

	for (size_t at = 0; (o = cl_each(r->source, kind, &at));) {
		const struct gw_restore_item *item = gw_restore_item(r, o);

		buf_le32(out, number_of(r, o, cl_object_oid));
		if (kind == CL_TABLE)
			buf_le32(out, number_of(r, o, type_id_of));
		if (kind == CL_ROLE) /* for large objects */
			buf_u8(out, item->copied || item->existing);
		TRY(gw_stmt_breathe(&r->portal->stmt, r->arena));
	}
	return NULL;
}

/* The plan has every type that a copy's values contain. */
struct err *
gw_restore_list_translations(struct gw_restore *r, struct buf *out)
{
	uint64_t kinds = 0;

	for (uint32_t i = 0; i < r->n_work; i++) {
		const struct gw_restore_item *item = r->work[i];
		const struct cl_type *t = &item->def.u.type;
		uint32_t n;
		const struct cl_column *c = cl_object_columns(&item->def, &n);

		while (n--)
			kinds |= kinds_in(c[n].type);
		if (item->def.kind == CL_TYPE)
			kinds |= kinds_in(t->base.type);
		for (uint32_t k = 0; item->ranks && k < t->n_labels; k++)
			buf_lenstr(out, *(const struct str *)map_get(
					    item->ranks, t->labels[k].rank));
	}
	for (enum cl_kind kind = 0; kinds; kind++, kinds >>= 1)
		if (kinds & 1)
			TRY(list_numbers(r, kind, out));
	return NULL;
}

/* ---- expressions ---- */

/* ex_decode has limited the depth. */
static struct err *
translate_tree(struct gw_restore *r, struct arena *a, struct expr *e)
{
	e->type = gw_restore_type(r, e->type);
	for (uint32_t i = 0; i < e->n_args; i++)
		TRY(translate_tree(r, a, e->args[i]));
	return e->node == EX_CONST ? gw_restore_value(r, a, &e->u.con) : NULL;
}

struct err *
gw_restore_expr(struct gw_restore *r, struct arena *a, struct str *encoded)
{
	struct expr *tree;
	struct buf b;

	if (!encoded->len)
		return NULL;
	TRY(ex_decode(a, *encoded, &tree));
	TRY(translate_tree(r, a, tree));
	buf_init(&b, a);
	ex_encode(&b, tree);
	*encoded = buf_view(&b);
	return NULL;
}
