/* Variables: their types, and assignment. */
#include "expr/record/record.h"
#include "gateway/plpgsql/frame.h"
#include "sql/bind/user_type.h"

void
gw_pl_env(const struct pl_frame *f, struct pl_env *env)
{
	gw_session_env(f->session, gw_txn_catalog(f->session), &env->ex,
	    env->path, &env->sql);
}

/* Conversions may wait for the catalog, so they get no catalog snapshot. */
static const struct ex_env *
settings(const struct pl_frame *f, struct arena *a)
{
	struct pl_env *env = NEW(a, struct pl_env);

	gw_pl_env(f, env);
	return &env->ex;
}

struct err *
gw_pl_type(const struct pl_frame *f, struct arena *a, uint32_t oid,
    struct sql_declared *out)
{
	*out = sql_type_declared(gw_txn_catalog(f->session), oid);
	if (out->type)
		return NULL;
	return ERR(a, ERRCODE_UNDEFINED_OBJECT,
	    "type with OID %u does not exist", oid);
}

struct err *
gw_pl_convert(
    const struct pl_frame *f, struct arena *a, uint32_t oid, struct val *v)
{
	struct sql_declared to;

	if (v->type == oid)
		return NULL;
	TRY(gw_pl_type(f, a, oid, &to));
	return sql_pl_convert(a, settings(f, a), *v, to, v);
}

const char *
gw_pl_text(
    const struct pl_frame *f, struct arena *a, struct val v, const char *null)
{
	struct buf text;

	if (v.null)
		return null;
	buf_init(&text, a);
	ex_out(&text, settings(f, a), v);
	return buf_cstr(&text);
}

/* ---- declarations ---- */

static struct err *
type_of_relation(struct pl_frame *f, struct arena *a, const struct pl_var *var,
    struct sql_declared *out)
{
	struct sql_typename name = {.name = var->table};
	struct ex_user_type row;
	struct pl_env env;
	uint32_t oid;

	gw_pl_env(f, &env);
	TRY(sql_user_type_find(a, &env.sql, &name.name, &oid));
	if (!ex_type_is_record(oid))
		return ERR(a, ERRCODE_UNDEFINED_TABLE,
		    "relation \"%s\" does not exist", var->table.name);
	TRY(sql_type_find(a, &env.sql, &name, out));
	if (var->kind == PL_TYPE_ROW)
		return NULL;
	TRY(ex_user_type_get(a, oid, &row));
	for (uint32_t i = 0; i < row.shape.n; i++) {
		const struct ex_field *c = &row.shape.fields[i];

		*out = (struct sql_declared){
		    c->type, c->typmod, row.domains ? row.domains[i] : 0};
		if (strcmp(c->name, var->column) == 0)
			return NULL;
	}
	return ERR(a, ERRCODE_UNDEFINED_COLUMN,
	    "column \"%s\" of relation \"%s\" does not exist", var->column,
	    var->table.name);
}

static struct err *
resolve_type(struct pl_frame *f, struct arena *a, const struct pl_var *var,
    struct sql_declared *out)
{
	struct pl_env env;

	switch (var->kind) {
	case PL_TYPE_NAMED:
		gw_pl_env(f, &env);
		return sql_type_find(a, &env.sql, var->type_name, out);
	case PL_TYPE_VARIABLE:
		*out = f->slots[var->like->index].type;
		return NULL;
	case PL_TYPE_COLUMN:
	case PL_TYPE_ROW:
		return type_of_relation(f, a, var, out);
	default:
		return gw_pl_type(f, a, var->oid, out);
	}
}

struct err *
gw_pl_declare(struct pl_frame *f, struct arena *a, const struct pl_var *var)
{
	struct pl_slot *slot = &f->slots[var->index];
	struct sql_declared type;
	struct err *e = resolve_type(f, a, var, &type);

	/* Another gateway may have just created the type. */
	if (e) {
		TRY(gw_session_missing(f->session, a, e,
		    cl_catalog_version(gw_txn_catalog(f->session))));
		TRY(resolve_type(f, a, var, &type));
	}
	if (ex_type_is_polymorphic(type.type) || type.type == EX_VOID ||
	    type.type == EX_UNKNOWN)
		return ERR(a, ERRCODE_FEATURE_NOT_SUPPORTED,
		    "variable \"%s\" has pseudo-type %s", var->name,
		    ex_type_format(a, type.type, -1));
	slot->version += slot->shape || type.type != slot->type.type ||
			 type.typmod != slot->type.typmod;
	slot->type = type;
	slot->shape = NULL;
	slot->value = val_null(type.type);
	return NULL;
}

/* ---- assignment ---- */

static bool
same_shape(const struct ex_shape *x, const struct ex_shape *y)
{
	if (!x || x->n != y->n)
		return false;
	for (uint32_t i = 0; i < x->n; i++)
		if (x->fields[i].type != y->fields[i].type ||
		    strcmp(x->fields[i].name, y->fields[i].name) != 0)
			return false;
	return true;
}

/* Cached plans point to the old shape, so it stays allocated. */
static void
set_shape(struct pl_frame *f, struct pl_slot *slot, struct ex_shape shape)
{
	struct ex_field *fields;

	if (same_shape(slot->shape, &shape))
		return;
	fields = NEW_N(f->arena, struct ex_field, shape.n + 1);
	for (uint32_t i = 0; i < shape.n; i++)
		fields[i] = (struct ex_field){
		    arena_strdup(f->arena, shape.fields[i].name),
		    shape.fields[i].type, -1};
	shape.fields = fields;
	slot->shape = arena_dup(f->arena, &shape, sizeof shape);
	slot->version++;
}

struct err *
gw_pl_set(
    struct pl_frame *f, struct arena *a, const struct pl_var *var, struct val v)
{
	struct pl_slot *slot = &f->slots[var->index];
	struct arena *old = slot->arena;

	if (var->kind == PL_TYPE_ANY) {
		slot->version += slot->type.type != v.type;
		slot->type = (struct sql_declared){v.type, -1, 0};
	}
	if (slot->type.type == EX_RECORD && !v.null &&
	    !ex_type_is_record(v.type))
		return ERR(a, ERRCODE_DATATYPE_MISMATCH,
		    "cannot assign non-composite value to a record variable");
	TRY(sql_pl_convert(a, settings(f, a), v, slot->type, &v));
	if (v.null && var->not_null)
		return ERR(a, ERRCODE_NULL_VALUE_NOT_ALLOWED,
		    "null value cannot be assigned to variable \"%s\" declared "
		    "NOT NULL",
		    var->name);
	if (v.type == EX_RECORD && !v.null)
		set_shape(f, slot, ex_record_shape(a, v));
	slot->arena = NULL;
	if (!v.null && val_has_bytes(v.type)) {
		slot->arena = arena_new(f->arena, "variable");
		v = val_copy(slot->arena, v);
	}
	slot->value = v;
	arena_free(old);
	return NULL;
}

void
gw_pl_set_found(struct pl_frame *f, bool found)
{
	f->slots[f->program->found->index].value = val_bool(found);
}

/* Replaces *old by v, or its element if the target has subscripts. */
static struct err *
replace(struct pl_frame *f, struct arena *a, const struct pl_target *t,
    struct val v, struct val *old)
{
	uint32_t n = t->subscripts.n;
	struct val *subscripts;
	struct pl_env env;

	if (!n) {
		*old = v;
		return NULL;
	}
	subscripts = NEW_N(a, struct val, n);
	for (uint32_t i = 0; i < n; i++)
		TRY(gw_pl_eval(
		    f, a, t->subscripts.items[i], 0, &subscripts[i]));
	gw_pl_env(f, &env);
	return sql_pl_set_element(a, &env.sql, old, subscripts, n, v);
}

static struct err *
assign_field(struct pl_frame *f, struct arena *a, const struct pl_target *t,
    struct val v)
{
	const struct pl_slot *slot = &f->slots[t->var->index];
	uint32_t type = slot->type.type, i = 0;
	struct ex_user_type row = {0};
	struct val *fields;

	if (!ex_type_is_record(type))
		return ERR(a, ERRCODE_SYNTAX_ERROR,
		    "\"%s.%s\" is not a known variable", t->var->name,
		    t->field);
	if (type != EX_RECORD)
		TRY(ex_user_type_get(a, type, &row));
	else if (slot->shape)
		row.shape = *slot->shape;
	else
		return ERR(a, ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE,
		    "record \"%s\" is not assigned yet", t->var->name);
	while (
	    i < row.shape.n && strcmp(row.shape.fields[i].name, t->field) != 0)
		i++;
	if (i == row.shape.n)
		return ERR(a, ERRCODE_UNDEFINED_COLUMN,
		    "record \"%s\" has no field \"%s\"", t->var->name,
		    t->field);
	fields = NEW_N(a, struct val, row.shape.n);
	TRY(ex_record_spread(a, slot->value, &row.shape, fields));
	TRY(replace(f, a, t, v, &fields[i]));
	TRY(sql_pl_convert(a, settings(f, a), fields[i],
	    (struct sql_declared){row.shape.fields[i].type,
		row.shape.fields[i].typmod, row.domains ? row.domains[i] : 0},
	    &fields[i]));
	TRY(ex_record_make(a, type, &row.shape, fields, row.shape.n, &v));
	return gw_pl_set(f, a, t->var, v);
}

struct err *
gw_pl_assign(struct pl_frame *f, struct arena *a, const struct pl_target *t,
    struct val v)
{
	struct val value = f->slots[t->var->index].value;

	if (t->field)
		return assign_field(f, a, t, v);
	TRY(replace(f, a, t, v, &value));
	return gw_pl_set(f, a, t->var, value);
}

struct err *
gw_pl_assign_row(struct pl_frame *f, struct arena *a, const struct pl_target *t,
    const struct ex_shape *shape, const struct val *vals)
{
	struct val row;

	if (!vals) {
		struct val *nulls = NEW_N(a, struct val, shape->n + 1);

		for (uint32_t i = 0; i < shape->n; i++)
			nulls[i] = val_null(shape->fields[i].type);
		vals = nulls;
	}
	if (!t->field && !t->next &&
	    ex_type_is_record(f->slots[t->var->index].type.type)) {
		TRY(ex_record_make(a, EX_RECORD, shape, vals, shape->n, &row));
		return gw_pl_set(f, a, t->var, row);
	}
	for (uint32_t i = 0; t; t = t->next, i++)
		TRY(gw_pl_assign(
		    f, a, t, i < shape->n ? vals[i] : val_null(EX_TEXT)));
	return NULL;
}
