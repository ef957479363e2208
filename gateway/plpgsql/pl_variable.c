/* Variables: their types, and assignment. */
#include "base/guard.h"
#include "cluster/catalog_kind.h"
#include "expr/array/array.h"
#include "expr/guarded.h"
#include "expr/input.h"
#include "expr/record/record.h"
#include "expr/text/collation.h"
#include "gateway/plpgsql/frame.h"
#include "sql/bind/collate.h"
#include "sql/bind/locale.h"
#include "sql/bind/system_row.h"
#include "sql/bind/user_type.h"

/* How many of the latest shapes of records are searched for an equal one. */
#define SHAPES_SEARCHED 64u
#define BUFFER_MIN      512u

/* Plans point to shapes, so these last as long as their instance. */
struct pl_shape {
	struct ex_shape shape;
	struct pl_shape *next;
};

void
gw_pl_load_settings(struct pl_frame *f)
{
	const struct ex_env *caller = f->call->env;
	struct gw_env env;

	gw_env_now(f->session, &env);
	f->ex = env.ex;
	f->has_settings = true;
	/* The name is in the catalog, which a wait may replace. */
	if (!str_eq(f->in->schema, env.ex.schema)) {
		f->in->schema = arena_str(f->in->arena, env.ex.schema);
		f->in->resized = true;
	}
	if (env.ex.schema.p)
		f->ex.schema = f->in->schema;
	if (caller)
		f->ex.statement_us = caller->statement_us;
	if (caller && !gw_txn_info(f->session).in_block)
		f->ex.now_us = caller->now_us;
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
gw_pl_convert(struct pl_frame *f, struct arena *a, uint32_t oid, struct val *v)
{
	struct sql_declared to;

	if (v->type == oid)
		return NULL;
	TRY(gw_pl_type(f, a, oid, &to));
	return sql_pl_convert(a, gw_pl_settings(f), *v, to, v);
}

const char *
gw_pl_text(struct pl_frame *f, struct arena *a, struct val v, const char *null)
{
	struct buf text;

	if (v.null)
		return null;
	buf_init(&text, a);
	ex_out_in_message(&text, gw_pl_settings(f), v);
	return buf_cstr(&text);
}

/* ---- declarations ---- */

/* A system table has no row type. */
static struct err *
type_without_row(struct arena *a, const struct sql_env *env,
    const struct pl_var *var, struct sql_declared *out)
{
	const struct sql_virtual *system =
	    sql_find_virtual(a, env, &var->table);

	if (!system)
		return ERR(a, ERRCODE_UNDEFINED_TABLE,
		    "relation \"%s\" does not exist", var->table.name);
	if (var->kind == PL_TYPE_ROW)
		return err_hint(
		    ERR(a, ERRCODE_FEATURE_NOT_SUPPORTED,
			"%%ROWTYPE is not supported for system table \"%s\"",
			var->table.name),
		    "Declare the variable as record.");
	*out = (struct sql_declared){.typmod = -1};
	return sql_system_column_type(a, system, var->column, &out->type);
}

static struct err *
type_of_relation(struct pl_frame *f, struct arena *a, const struct pl_var *var,
    struct sql_declared *out)
{
	struct ex_user_type row;
	struct gw_env env;
	uint32_t oid;

	gw_env_now(f->session, &env);
	TRY(sql_user_type_find(a, &env.sql, &var->table, &oid));
	if (!ex_type_is_record(oid))
		return type_without_row(a, &env.sql, var, out);
	*out = sql_type_declared(env.sql.catalog, oid);
	if (var->kind == PL_TYPE_ROW)
		return NULL;
	TRY(ex_user_type_get(a, oid, &row));
	f->slots[var->index].collation = sql_collation_pack(
	    EX_NAME, sql_declared_collation(&(struct sql_bind){.env = &env.sql},
			 oid, var->column));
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
written_type(struct pl_frame *f, struct arena *a, const struct pl_var *var,
    struct sql_declared *out)
{
	struct gw_env env;

	switch (var->kind) {
	case PL_TYPE_NAMED:
		gw_env_now(f->session, &env);
		return sql_type_find(a, &env.sql, var->type_name, out);
	case PL_TYPE_VARIABLE:
		*out = f->slots[var->like->index].type;
		f->slots[var->index].collation =
		    f->slots[var->like->index].collation;
		return NULL;
	case PL_TYPE_COLUMN:
	case PL_TYPE_ROW:
		return type_of_relation(f, a, var, out);
	default:
		return gw_pl_type(f, a, var->oid, out);
	}
}

static struct err *
resolve_type(struct pl_frame *f, struct arena *a, const struct pl_var *var,
    struct sql_declared *out)
{
	struct sql_declared array;
	uint32_t element;

	TRY(written_type(f, a, var, out));
	if (!var->is_array || (ex_type_elem(out->type) && !out->domain) ||
	    out->domain & EX_USER_ARRAY)
		return NULL;
	element = out->domain ? out->domain : out->type;
	if (element == EX_RECORD)
		return ERR(a, ERRCODE_FEATURE_NOT_SUPPORTED,
		    "variable \"%s\" has pseudo-type record[]", var->name);
	if (!ex_type_array(element))
		return ERR(a, ERRCODE_UNDEFINED_OBJECT,
		    "could not find array type for data type %s",
		    ex_type_format(a, element, -1));
	array = sql_type_declared(
	    gw_txn_catalog(f->session), ex_type_array(element));
	if (!array.type)
		return ERR(a, ERRCODE_FEATURE_NOT_SUPPORTED,
		    "arrays of domains over arrays are not supported");
	if (!out->domain)
		array.typmod = out->typmod;
	*out = array;
	return NULL;
}

static void
set_type(struct pl_frame *f, struct pl_slot *slot, struct sql_declared type)
{
	f->in->types_version += memcmp(&type, &slot->type, sizeof type) != 0;
	if (type.type != slot->type.type)
		slot->row_epoch = 0;
	slot->type = type;
}

static bool
has_collatable_input(const struct pl_function *fn, const struct cl_catalog *c)
{
	for (uint32_t i = 0; i < fn->n_args; i++)
		if (fn->args[i].in &&
		    ex_type_is_collatable(
			sql_type_declared(c, fn->args[i].type).type))
			return true;
	return false;
}

/* A variable has the collation of the call, even if that is the default. In a
 * call without one, it has that of its type. */
static void
choose_collation(struct pl_frame *f, struct arena *a, const struct pl_var *var,
    struct sql_declared type)
{
	uint32_t *collation = &f->slots[var->index].collation;
	struct ex_collation own;
	struct gw_env *env;

	if ((!type.domain && !sql_is_name_type(type.type)) ||
	    !ex_type_is_collatable(type.type) ||
	    var->kind == PL_TYPE_VARIABLE || ex_has_former_rules(NULL))
		return;
	env = NEW(a, struct gw_env);
	gw_env_now(f->session, env);
	if (var->kind == PL_TYPE_COLUMN)
		own = sql_collation_unpack(*collation);
	else if (has_collatable_input(f->function, env->sql.catalog))
		own = sql_collation_unpack(SQL_FORCED_DEFAULT);
	else
		own = sql_declared_collation(
		    &(struct sql_bind){.env = &env->sql}, type.domain, NULL);
	*collation = sql_collation_pack(
	    EX_NAME, sql_type_collation(&env->sql, type.type, own));
}

static struct err *
find_type(struct pl_frame *f, struct arena *a, const struct pl_var *var)
{
	struct sql_declared type;
	struct err *e = resolve_type(f, a, var, &type);

	/* Another gateway may have just created the type. */
	if (e) {
		TRY(gw_session_missing(f->session, a, e,
		    cl_catalog_version(gw_txn_catalog(f->session))));
		TRY(resolve_type(f, a, var, &type));
	}
	if (ex_type_is_polymorphic(type.type) || type.type == EX_VOID ||
	    type.type == EX_UNKNOWN || type.type == EX_TRIGGER)
		return ERR(a, ERRCODE_FEATURE_NOT_SUPPORTED,
		    "variable \"%s\" has pseudo-type %s", var->name,
		    ex_type_format(a, type.type, -1));
	if (var->kind != PL_TYPE_VARIABLE && var->collation) {
		struct gw_env *env = NEW(a, struct gw_env);

		gw_env_now(f->session, env);
		TRY(sql_check_collation(
		    a, &env->sql, var->collation, type.type, &(uint32_t){0}));
	}
	choose_collation(f, a, var, type);
	set_type(f, &f->slots[var->index], type);
	return NULL;
}

static struct err *
refresh_type(struct pl_frame *f, struct arena *a, const struct pl_var *var)
{
	struct pl_slot *slot = &f->slots[var->index];

	if (slot->epoch == f->in->epoch && var->kind != PL_TYPE_VARIABLE &&
	    var->kind != PL_TYPE_ANY)
		return NULL;
	TRY(find_type(f, a, var));
	slot->epoch = f->in->epoch;
	return NULL;
}

struct err *
gw_pl_declare(struct pl_frame *f, struct arena *a, const struct pl_var *var)
{
	struct pl_slot *slot = &f->slots[var->index];

	TRY(refresh_type(f, a, var));
	f->in->types_version += slot->shape != NULL;
	slot->shape = NULL;
	if (f->former)
		gw_pl_set_former(f, var->index, (struct pl_former){0});
	f->values[var->index] = val_null(slot->type.type);
	return NULL;
}

struct err *
gw_pl_lend(
    struct pl_frame *f, struct arena *a, const struct pl_var *var, struct val v)
{
	const struct sql_declared *type = &f->slots[var->index].type;

	TRY(gw_pl_declare(f, a, var));
	if (v.null && !type->domain)
		return NULL;
	if (f->call->layout != f->layout)
		TRY(gw_pl_import(f, a, f->call->layout, &v));
	if (v.type != type->type || v.type == EX_RECORD || type->domain)
		return gw_pl_set(f, a, var, v);
	f->values[var->index] = v;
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
		    (x->collations ? x->collations[i] : 0) !=
			(y->collations ? y->collations[i] : 0) ||
		    strcmp(x->fields[i].name, y->fields[i].name) != 0)
			return false;
	return true;
}

static const struct ex_shape *
intern(struct pl_instance *in, struct ex_shape shape)
{
	struct pl_shape *known = in->shapes;
	struct ex_field *fields;

	for (uint32_t i = 0; known && i < SHAPES_SEARCHED; i++) {
		if (same_shape(&known->shape, &shape))
			return &known->shape;
		known = known->next;
	}
	fields = NEW_N(in->arena, struct ex_field, shape.n + 1);
	for (uint32_t i = 0; i < shape.n; i++)
		fields[i] = (struct ex_field){
		    arena_strdup(in->arena, shape.fields[i].name),
		    shape.fields[i].type, -1};
	known = NEW(in->arena, struct pl_shape);
	if (shape.collations)
		shape.collations = arena_dup(in->arena, shape.collations,
		    shape.n * sizeof *shape.collations);
	*known =
	    (struct pl_shape){{shape.n, fields, shape.collations}, in->shapes};
	in->shapes = known;
	in->resized = true;
	return &known->shape;
}

static void
set_shape(struct pl_frame *f, struct pl_slot *slot, struct ex_shape shape)
{
	if (same_shape(slot->shape, &shape))
		return;
	slot->shape = intern(f->in, shape);
	f->in->types_version++;
}

/* Copies the bytes, which may lie in the slot's buffer, to that buffer. */
static struct str
keep_bytes(struct pl_frame *f, struct pl_slot *slot, struct str bytes)
{
	struct arena *old = NULL;

	gw_pl_forget_outlines(f, (uint32_t)(slot - f->slots));
	guard_count(bytes.len / BUFFER_MIN);
	if (!slot->arena || bytes.len > slot->room ||
	    slot->room / 4 > bytes.len + BUFFER_MIN) {
		old = slot->arena;
		slot->arena = arena_new(f->in->arena, "variable");
		slot->room = BUFFER_MIN + bytes.len + bytes.len / 8;
		slot->bytes = arena_alloc_raw(slot->arena, slot->room);
		f->in->resized = true;
	}
	if (bytes.len)
		memmove(slot->bytes, bytes.p, bytes.len);
	arena_free(old);
	return str_of(slot->bytes, bytes.len);
}

struct err *
gw_pl_store(
    struct pl_frame *f, struct arena *a, const struct pl_var *var, struct val v)
{
	if (v.null && var->not_null)
		return ERR(a, ERRCODE_NULL_VALUE_NOT_ALLOWED,
		    "null value cannot be assigned to variable \"%s\" declared "
		    "NOT NULL",
		    var->name);
	f->slots[var->index].unassigned = false;
	if (f->former)
		gw_pl_set_former(f, var->index, (struct pl_former){0});
	if (v.null || !val_has_bytes(v.type)) {
		f->values[var->index] = v;
		return NULL;
	}
	v.u.s = keep_bytes(f, &f->slots[var->index], v.u.s);
	f->values[var->index] = v;
	return v.u.s.len > BUFFER_MIN ? arena_check(a) : NULL;
}

void
gw_pl_reset_variable(
    struct pl_frame *f, uint32_t i, const struct pl_slot *was, struct val v)
{
	struct pl_slot *slot = &f->slots[i];

	/* A variable without a type is declared before it is read. */
	if (was->type.type)
		set_type(f, slot, was->type);
	f->in->types_version +=
	    slot->shape != was->shape || f->values[i].type != v.type;
	slot->shape = was->shape;
	slot->origin = was->origin;
	slot->unassigned = was->unassigned;
	/* A value that has not changed keeps its outlines. */
	if (was->arena)
		v.u.s = gw_pl_is_in_buffer(slot, f->values[i]) &&
				str_eq(f->values[i].u.s, v.u.s)
			    ? f->values[i].u.s
			    : keep_bytes(f, slot, v.u.s);
	f->values[i] = v;
}

/* The collations of the first n fields of a composite or row type. */
static const uint32_t *
field_collations(struct pl_frame *f, struct arena *a, uint32_t type, uint32_t n)
{
	const struct cl_object *o =
	    sql_type_object(gw_txn_catalog(f->session), type);
	uint32_t *out = NEW_N(a, uint32_t, n + 1), n_columns = 0;
	const struct cl_column *columns =
	    o ? cl_object_columns(o, &n_columns) : NULL;

	for (uint32_t i = 0, k = 0; i < n_columns && k < n; i++)
		if (sql_column_visible(&columns[i]))
			out[k++] = sql_column_packed_collation(&columns[i]);
	return out;
}

void
gw_pl_reshape(struct pl_frame *f, struct arena *a, uint32_t i, struct val v,
    const uint32_t *collations)
{
	struct pl_slot *slot = &f->slots[i];
	struct ex_shape shape = ex_record_shape(a, v);

	shape.collations = slot->origin == EX_RECORD
			       ? collations
			       : field_collations(f, a, slot->origin, shape.n);
	set_shape(f, slot, shape);
}

static struct err *
set_collated(struct pl_frame *f, struct arena *a, const struct pl_var *var,
    struct val v, const uint32_t *collations)
{
	struct pl_slot *slot = &f->slots[var->index];

	if (var->kind == PL_TYPE_ANY)
		set_type(f, slot, (struct sql_declared){v.type, -1, 0});
	if (slot->type.type == EX_RECORD && !v.null &&
	    !ex_type_is_record(v.type))
		return ERR(a, ERRCODE_DATATYPE_MISMATCH,
		    "cannot assign non-composite value to a record variable");
	slot->origin = v.type;
	TRY(sql_pl_convert(a, gw_pl_settings(f), v, slot->type, &v));
	if (v.type == EX_RECORD && !v.null)
		gw_pl_reshape(f, a, var->index, v, collations);
	return gw_pl_store(f, a, var, v);
}

struct err *
gw_pl_set(
    struct pl_frame *f, struct arena *a, const struct pl_var *var, struct val v)
{
	return set_collated(f, a, var, v, NULL);
}

void
gw_pl_set_found(struct pl_frame *f, bool found)
{
	f->values[f->program->found->index] = val_bool(found);
}

/* ---- parts of variables ---- */

struct assignment {
	struct pl_frame *f;
	struct arena *a;
	const struct pl_target *target;
	struct val value;
	bool *
	    in_place; /* is set if that has changed the variable; may be NULL */
};

static struct err *replace(const struct assignment *s,
    const struct pl_step *step, struct sql_declared to, struct val *old);

/* Assigns one element without copying the variable's array, if it can. */
static struct err *
put_in_place(const struct assignment *s, const struct pl_step *step,
    const struct val *bounds, struct sql_declared element, struct val *part)
{
	const struct pl_var *var = s->target->var;
	uint32_t n = step->bounds.n / 2;
	int64_t subscripts[EX_DIMS_MAX];
	struct val v;

	if (step != s->target->path || step->colons || n > EX_DIMS_MAX ||
	    !gw_pl_owns_array(s->f, var))
		return NULL;
	for (uint32_t i = 0; i < n; i++) {
		v = bounds[2 * i + 1];
		if (v.null || (v.type != EX_INT2 && v.type != EX_INT4 &&
				  v.type != EX_INT8))
			return NULL;
		subscripts[i] = v.u.i;
	}
	/* The caller goes on from *part, so a user's cast runs only once. */
	TRY(sql_pl_convert(s->a, gw_pl_settings(s->f), *part,
	    (struct sql_declared){element.type, -1, 0}, part));
	TRY(sql_pl_convert(s->a, gw_pl_settings(s->f), *part, element, &v));
	*s->in_place = gw_pl_put_element(s->f, s->a, var, subscripts, n, v);
	return NULL;
}

static struct err *
replace_element(const struct assignment *s, const struct pl_step *step,
    struct sql_declared to, struct val *old)
{
	struct val *bounds = NEW_N(s->a, struct val, step->bounds.n), part;
	struct sql_env env = {0};

	for (uint32_t i = 0; i < step->bounds.n; i++)
		if (step->bounds.items[i])
			TRY(gw_pl_eval(
			    s->f, s->a, step->bounds.items[i], 0, &bounds[i]));
	env.ex = gw_pl_settings(s->f);
	env.catalog = gw_txn_catalog(s->f->session);
	if (step->next)
		TRY(sql_pl_subscript(
		    s->a, &env, step, bounds, false, old, &part));
	if (!step->colons)
		to.type = ex_type_elem(to.type);
	TRY(replace(s, step->next, to, &part));
	if (s->in_place)
		TRY(put_in_place(s, step, bounds, to, &part));
	if (s->in_place && *s->in_place)
		return NULL;
	env.ex = gw_pl_settings(s->f);
	env.catalog = gw_txn_catalog(s->f->session);
	return sql_pl_subscript(s->a, &env, step, bounds, true, old, &part);
}

/* Row triggers assign to the fields of NEW, and describing a type is slow. */
static struct err *
describe_variable(struct pl_frame *f, struct arena *a, struct pl_slot *slot,
    struct ex_user_type *row)
{
	if (slot->row_epoch != f->in->epoch) {
		struct err *e;

		arena_free(slot->row_arena);
		slot->row_arena = arena_new(f->in->arena, "row type");
		f->in->resized = true;
		e = ex_user_type_get(
		    slot->row_arena, slot->type.type, &slot->row);
		if (e)
			return err_copy(a, e);
		slot->row_epoch = f->in->epoch;
	}
	*row = slot->row;
	return NULL;
}

static struct err *
fields_of(const struct assignment *s, const struct pl_step *step,
    struct val old, struct ex_user_type *row)
{
	const struct pl_var *var = s->target->var;
	const struct ex_shape *shape = s->f->slots[var->index].shape;
	bool top = step == s->target->path;

	*row = (struct ex_user_type){0};
	if (!ex_type_is_record(old.type) && top)
		return ERR(s->a, ERRCODE_SYNTAX_ERROR,
		    "\"%s.%s\" is not a known variable", var->name,
		    step->field);
	if (!ex_type_is_record(old.type))
		return ERR(s->a, ERRCODE_DATATYPE_MISMATCH,
		    "cannot assign to field \"%s\" of column \"%s\" because "
		    "its "
		    "type %s is not a composite type",
		    step->field, var->name, ex_type_format(s->a, old.type, -1));
	if (old.type != EX_RECORD && top)
		return describe_variable(
		    s->f, s->a, &s->f->slots[var->index], row);
	if (old.type != EX_RECORD)
		return ex_user_type_fields(s->a, old.type, row);
	if (top ? !shape : old.null)
		return ERR(s->a, ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE,
		    "record \"%s\" is not assigned yet", var->name);
	row->shape = top ? *shape : ex_record_shape(s->a, old);
	return NULL;
}

static struct err *
replace_field(
    const struct assignment *s, const struct pl_step *step, struct val *old)
{
	struct sql_declared to;
	struct arena *a = s->a;
	struct ex_user_type row;
	struct val *fields;
	uint32_t i = 0;

	TRY(fields_of(s, step, *old, &row));
	while (i < row.shape.n &&
	       strcmp(row.shape.fields[i].name, step->field) != 0)
		i++;
	if (i == row.shape.n)
		return ERR(a, ERRCODE_UNDEFINED_COLUMN,
		    "record \"%s\" has no field \"%s\"", s->target->var->name,
		    step->field);
	fields = NEW_N(a, struct val, row.shape.n);
	TRY(ex_record_spread(a, *old, &row.shape, fields));
	to = (struct sql_declared){row.shape.fields[i].type,
	    row.shape.fields[i].typmod, row.domains ? row.domains[i] : 0};
	TRY(replace(s, step->next, to, &fields[i]));
	TRY(sql_pl_convert(a, gw_pl_settings(s->f), fields[i], to, &fields[i]));
	return ex_record_make(
	    a, old->type, &row.shape, fields, row.shape.n, old);
}

/* Replaces the part of *old, whose type is `to`, that the steps lead to. */
static struct err *
replace(const struct assignment *s, const struct pl_step *step,
    struct sql_declared to, struct val *old)
{
	if (step)
		return step->field ? replace_field(s, step, old)
				   : replace_element(s, step, to, old);
	*old = s->value;
	if (old->type != EX_UNKNOWN || old->null)
		return NULL;
	/* The fields of an interval decide what a literal means. */
	old->type = EX_TEXT;
	if (ex_input_typmod(to.type, to.typmod) >= 0 &&
	    (to.type == EX_INTERVAL || to.domain & EX_USER_ARRAY) &&
	    !ex_has_former_rules(NULL))
		return ex_in(s->a, gw_pl_settings(s->f), to.type, to.typmod,
		    s->value.u.s, old);
	return NULL;
}

static struct err *
assign(struct pl_frame *f, struct arena *a, const struct pl_target *t,
    struct val v)
{
	bool in_place = false;
	struct assignment s = {f, a, t, v, &in_place};
	struct val whole = f->values[t->var->index];
	const struct ex_shape *shape = f->slots[t->var->index].shape;
	uint32_t origin = f->slots[t->var->index].origin;

	TRY(replace(&s, t->path, f->slots[t->var->index].type, &whole));
	if (in_place)
		return NULL;
	TRY(set_collated(
	    f, a, t->var, whole, t->path && shape ? shape->collations : NULL));
	if (t->path)
		f->slots[t->var->index].origin = origin;
	return NULL;
}

static bool
has_field(struct arena *a, struct val record, const char *name)
{
	const struct ex_shape shape = ex_record_shape(a, record);

	for (uint32_t i = 0; i < shape.n; i++)
		if (strcmp(shape.fields[i].name, name) == 0)
			return true;
	return false;
}

static struct err *
assign_beside_former(struct pl_frame *f, struct arena *a,
    const struct pl_target *t, struct val v)
{
	uint32_t i = t->var->index;
	struct pl_former was = gw_pl_former_copy(a, f->former[i]);
	bool lost = !has_field(a, f->values[i], t->path->field);
	/* Without a path, the names come from the value. */
	const struct pl_target bare = {.var = t->var};

	TRY(lost ? replace(&(struct assignment){f, a, &bare, v, NULL}, t->path,
		       (struct sql_declared){.typmod = -1}, &was.named)
		 : assign(f, a, t, v));
	return gw_pl_merge_former(f, a, i, was, lost);
}

struct err *
gw_pl_assign(struct pl_frame *f, struct arena *a, const struct pl_target *t,
    struct val v)
{
	if (f->former && t->path && t->path->field &&
	    !f->values[t->var->index].null &&
	    gw_pl_former_fields(f, t->var->index))
		return assign_beside_former(f, a, t, v);
	return assign(f, a, t, v);
}

/* `type` is that of the only target if it takes the whole row, else 0. */
static struct err *
check_count(struct pl_frame *f, struct arena *a, const struct pl_target *t,
    uint32_t type, uint32_t given)
{
	struct ex_user_type row = {0};

	if (type == EX_RECORD)
		return NULL;
	if (type)
		TRY(ex_user_type_get(a, type, &row));
	for (; t && !type; t = t->next)
		row.shape.n++;
	if (row.shape.n == given)
		return NULL;
	return gw_pl_extra_check(f, "strict_multi_assignment",
	    err_hint(ERR(a, ERRCODE_DATATYPE_MISMATCH,
			 "number of source and target fields in assignment "
			 "does not match"),
		"Make sure the query returns the exact list of columns."));
}

/* Sets a composite variable. A field's domain is not checked if there is no
 * row, or if the column has that domain already: an outer join may have made it
 * NULL. */
static struct err *
set_fields(struct pl_frame *f, struct arena *a, const struct pl_var *var,
    uint32_t n, const uint32_t *domains, const struct val *vals)
{
	uint32_t type = f->slots[var->index].type.type;
	struct ex_user_type row;
	struct val *fields, whole;

	TRY(ex_user_type_get(a, type, &row));
	fields = NEW_N(a, struct val, row.shape.n + 1);
	for (uint32_t i = 0; i < row.shape.n; i++) {
		struct sql_declared to = {
		    row.shape.fields[i].type, row.shape.fields[i].typmod, 0};

		if (vals && row.domains &&
		    (i >= n || domains[i] != row.domains[i]))
			to.domain = row.domains[i];
		TRY(sql_pl_convert(a, gw_pl_settings(f),
		    vals && i < n ? vals[i] : val_null(to.type), to,
		    &fields[i]));
	}
	TRY(ex_record_make(a, type, NULL, fields, row.shape.n, &whole));
	return gw_pl_set(f, a, var, whole);
}

struct err *
gw_pl_assign_row(struct pl_frame *f, struct arena *a, const struct pl_target *t,
    const struct ex_shape *shape, const uint32_t *domains,
    const struct val *vals)
{
	uint32_t type = f->slots[t->var->index].type.type;
	bool whole = !t->path && !t->next && ex_type_is_record(type);
	struct val row;

	if (vals)
		TRY(check_count(f, a, t, whole ? type : 0, shape->n));
	if (whole && type != EX_RECORD && (!vals || domains))
		return set_fields(f, a, t->var, shape->n, domains, vals);
	if (!vals) {
		struct val *nulls = NEW_N(a, struct val, shape->n + 1);

		for (uint32_t i = 0; i < shape->n; i++)
			nulls[i] = val_null(shape->fields[i].type);
		vals = nulls;
	}
	if (whole) {
		TRY(ex_record_make(a, EX_RECORD, shape, vals, shape->n, &row));
		return set_collated(f, a, t->var, row, shape->collations);
	}
	for (uint32_t i = 0; t; t = t->next, i++)
		TRY(gw_pl_assign(
		    f, a, t, i < shape->n ? vals[i] : val_null(EX_TEXT)));
	return NULL;
}
