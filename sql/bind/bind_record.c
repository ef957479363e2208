/* ROW(...), field selection and casts of rows. */
#include "expr/record/record.h"
#include "sql/bind/collate.h"
#include "sql/bind/column_use.h"
#include "sql/bind/domain_input.h"
#include "sql/bind/locale.h"
#include "sql/bind/simplified_type.h"
#include "sql/bind/stored_fields.h"
#include "sql/bind/user_cast.h"
#include "sql/bind/value.h"
#include "sql/routine/domains.h"

#define EXPANDED_NODES_MAX (1u << 22)

/* ---- making records ---- */

/* Whether e's arguments are its fields. */
static bool
is_constructor(const struct expr *e)
{
	return e->node == EX_CALL &&
	       (e->u.func->id == EX_FN_ROW || e->u.func->id == EX_FN_NAMED_ROW);
}

bool
sql_is_row(const struct expr *e)
{
	return e->node == EX_CALL && e->u.func->id == EX_FN_ROW &&
	       e->type == EX_RECORD;
}

struct err *
sql_make_record(struct sql_bind *b, uint32_t type, struct expr *const *args,
    const char *const *names, uint32_t n, int position, struct expr **out)
{
	struct ex_field *fields = NEW_N(b->arena, struct ex_field, n + 1);
	uint32_t *collations = NEW_N(b->arena, uint32_t, n + 1);
	struct ex_shape shape = {n, fields, collations};

	if (n > EX_FIELDS_MAX)
		return err_at(ERR(b->arena, ERRCODE_TOO_MANY_COLUMNS,
				  "ROW expressions can have at most %d entries",
				  EX_FIELDS_MAX),
		    position);
	*out = sql_call_of(b,
	    names && type == EX_RECORD ? EX_FN_NAMED_ROW : EX_FN_ROW, type,
	    args, n, position);
	for (uint32_t i = 0; i < n; i++)
		collations[i] =
		    sql_collation_pack(args[i]->type, args[i]->collation);
	if (type == EX_RECORD)
		sql_note_field_collations(b, *out);
	if (!names && type != EX_RECORD)
		return NULL;
	for (uint32_t i = 0; i < n; i++)
		fields[i] = (struct ex_field){
		    names ? names[i] : arena_printf(b->arena, "f%u", i + 1),
		    args[i]->type, args[i]->typmod};
	(*out)->shape = arena_dup(b->arena, &shape, sizeof shape);
	return NULL;
}

static bool
spend(const struct expr *e, void *arg)
{
	uint32_t *left = arg;

	(void)e;
	return (*left)-- == 0;
}

/* The fields of a record that is about to be expanded. Each field repeats the
 * expression, so nested expansions grow exponentially and need a limit. */
static struct err *
need_shape(
    struct sql_bind *b, const struct expr *e, const struct ex_shape **out)
{
	bool direct = is_constructor(e);
	uint32_t left;

	*out = sql_seen_shape(b, e);
	if (*out) {
		left = EXPANDED_NODES_MAX / ((*out)->n + 1);
		if (direct || !sql_expr_any(e, spend, &left))
			return NULL;
		return ERR(b->arena, ERRCODE_STATEMENT_TOO_COMPLEX,
		    "expression is too large to be expanded by \"*\"");
	}
	if (e->type == EX_RECORD)
		return ERR(b->arena, ERRCODE_WRONG_OBJECT_TYPE,
		    "record type has not been registered");
	return ERR(b->arena, ERRCODE_WRONG_OBJECT_TYPE,
	    "type %s is not composite", ex_type_format(b->arena, e->type, -1));
}

bool
sql_is_field_star(const struct sql_expr *e)
{
	return e->kind == SQL_E_FIELD && !e->u.text;
}

/* For t.* and (x).* the operand is the whole record. */
struct err *
sql_bind_row(struct sql_ectx *c, const struct sql_expr *e, struct expr **args,
    uint32_t n, struct expr **out)
{
	struct sql_bind *b = c->b;
	struct expr **fields = NULL;
	uint32_t count = 0, cap = 0;

	for (uint32_t i = 0; i < n && count <= EX_FIELDS_MAX; i++) {
		const struct sql_expr *x = e->args[i];
		const struct ex_shape *shape = NULL;

		/* The whole row of a function of single values is the value. */
		if (sql_is_field_star(x) ||
		    (x->kind == SQL_E_COLUMN && x->u.column.star &&
			ex_type_is_record(args[i]->type)))
			TRY(need_shape(b, args[i], &shape));
		for (uint32_t k = 0; k < (shape ? shape->n : 1); k++) {
			fields = arena_more(
			    b->arena, fields, count, &cap, sizeof *fields);
			fields[count++] =
			    shape ? sql_field_at(b, args[i], shape, k)
				  : args[i];
		}
	}
	return sql_make_record(
	    b, EX_RECORD, fields, NULL, count, e->position, out);
}

static struct err *
cannot_cast(struct sql_bind *b, const struct ex_user_type *t, int position)
{
	return err_at(ERR(b->arena, ERRCODE_CANNOT_COERCE,
			  "cannot cast type record to %s", t->name),
	    position);
}

struct err *
sql_coerce_row(struct sql_bind *b, struct expr *e, uint32_t type,
    enum ex_coercion how, struct expr **out)
{
	int position = e->position;
	struct ex_user_type t;
	struct expr **fields;
	const bool *dropped;
	uint32_t written;

	TRY(ex_user_type_get(b->arena, type, &t));
	fields = NEW_N(b->arena, struct expr *, t.shape.n + 1);
	written = t.shape.n;
	dropped = sql_written_fields(b->arena, b->env->stored, type, &written);
	if (e->n_args != written)
		return err_detail(cannot_cast(b, &t, position),
		    "Input has too %s columns.",
		    e->n_args < written ? "few" : "many");
	for (uint32_t i = 0, k = 0; i < written && k < t.shape.n; i++)
		if (!dropped || !dropped[i])
			fields[k++] = e->args[i];
	for (uint32_t i = 0; i < t.shape.n; i++) {
		const struct ex_field *f = &t.shape.fields[i];
		struct expr *x = fields[i]
				     ? fields[i]
				     : ex_const(b->arena, val_null(f->type));

		if (x->type != EX_UNKNOWN &&
		    !sql_can_cast(b->env, x->type, f->type, how))
			return err_detail(cannot_cast(b, &t, sql_leftmost(x)),
			    "Cannot cast type %s to %s in column %u.",
			    ex_type_format(b->arena, x->type, -1),
			    ex_type_format(b->arena, f->type, -1), i + 1);
		sql_domain_input(b, x, t.domains ? t.domains[i] : 0);
		TRY(sql_coerce(b, x, f->type, f->typmod, how, &fields[i]));
	}
	TRY(sql_make_record(b, type, fields, NULL, t.shape.n, position, out));
	if (t.domains) /* this cast tests their constraints */
		*out =
		    sql_call_of(b, EX_FN_CAST_RECORD, type, out, 1, position);
	return NULL;
}

/* ---- fields ---- */

const struct ex_shape *
sql_shape_of(struct sql_bind *b, const struct expr *e)
{
	struct ex_user_type t;

	if (!ex_type_is_record(e->type))
		return NULL;
	if (e->shape || !ex_user_type(b->arena, e->type, &t))
		return e->shape;
	return arena_dup(b->arena, &t.shape, sizeof t.shape);
}

struct expr *
sql_field_at(struct sql_bind *b, struct expr *e, const struct ex_shape *shape,
    uint32_t i)
{
	struct expr *args[2] = {e, ex_const(b->arena, val_int(EX_INT4, i))};
	const struct cl_column *declared;
	struct expr *field;

	sql_note_field(b->env, e->type, i, SQL_USE_FIELD);
	if (is_constructor(e) && b->env->simplified) {
		field = arena_dup(b->arena, e->args[i], sizeof *field);
		sql_set_simplified_typmod(field, -1);
		return field;
	}
	if (is_constructor(e))
		return e->args[i];
	declared = sql_field_column(b->env->catalog, e->type, i);
	field = sql_call_of(
	    b, EX_FN_FIELD, shape->fields[i].type, args, 2, e->position);
	field->typmod = shape->fields[i].typmod;
	field->domain = sql_field_domain(b, e->type, i);
	field->collation = sql_column_collation(declared);
	if (e->type == EX_RECORD && shape->collations)
		field->collation = sql_collation_unpack(shape->collations[i]);
	return field;
}

struct err *
sql_field_named(struct sql_bind *b, struct expr *e, const char *name,
    int position, struct expr **out)
{
	const struct ex_shape *shape = sql_seen_shape(b, e);

	*out = NULL;
	for (uint32_t i = 0; shape && i < shape->n; i++) {
		if (strcmp(shape->fields[i].name, name) != 0)
			continue;
		if (*out)
			return err_at(
			    ERR(b->arena, ERRCODE_AMBIGUOUS_COLUMN,
				"column reference \"%s\" is ambiguous", name),
			    position);
		*out = sql_field_at(b, e, shape, i);
	}
	return NULL;
}

static struct err *
no_field(struct arena *a, const char *name, uint32_t type)
{
	if (type == EX_RECORD)
		return ERR(a, ERRCODE_UNDEFINED_COLUMN,
		    "could not identify column \"%s\" in record data type",
		    name);
	if (ex_type_is_record(type))
		return ERR(a, ERRCODE_UNDEFINED_COLUMN,
		    "column \"%s\" not found in data type %s", name,
		    ex_type_format(a, type, -1));
	return ERR(a, ERRCODE_WRONG_OBJECT_TYPE,
	    "column notation .%s applied to type %s, which is not a composite "
	    "type",
	    name, ex_type_format(a, type, -1));
}

/* (x).name is a field, or else the call name(x). */
struct err *
sql_bind_field(struct sql_ectx *c, const struct sql_expr *e, struct expr **args,
    uint32_t n, struct expr **out)
{
	struct sql_call call = {.name = {.name = e->u.text}};
	struct sql_expr as_call = {.kind = SQL_E_CALL,
	    .position = sql_expr_position(e),
	    .args = e->args,
	    .n_args = n,
	    .u.call = &call};
	uint32_t type = args[0]->type;
	struct err *r;

	if (!e->u.text)
		return err_at(
		    ERR(c->b->arena, ERRCODE_FEATURE_NOT_SUPPORTED,
			"row expansion via \"*\" is not supported here"),
		    as_call.position);
	TRY(sql_field_named(c->b, args[0], e->u.text, as_call.position, out));
	if (*out)
		return NULL;
	r = sql_bind_call(c, &as_call, args, n, out);
	if (!r || !err_is(r, ERRCODE_UNDEFINED_FUNCTION))
		return r;
	return err_at(no_field(c->b->arena, e->u.text, type), as_call.position);
}

struct err *
sql_expand_field_star(struct sql_ectx *c, const struct sql_expr *e,
    struct sql_out **outs, uint32_t *n, uint32_t *cap)
{
	const struct ex_shape *shape;
	struct expr *record;

	TRY(sql_bind_expr(c, e->args[0], &record));
	TRY(need_shape(c->b, record, &shape));
	for (uint32_t i = 0; i < shape->n; i++) {
		*outs = arena_more(c->b->arena, *outs, *n, cap, sizeof **outs);
		(*outs)[(*n)++] = (struct sql_out){
		    .expr = sql_field_at(c->b, record, shape, i),
		    .name = shape->fields[i].name,
		    .position = sql_expr_position(e),
		};
	}
	return NULL;
}

struct expr *
sql_null_test(struct sql_bind *b, struct expr *e, bool is_null, int position)
{
	if (ex_type_is_record(e->type))
		return sql_call_of(b,
		    is_null ? EX_FN_ROW_IS_NULL : EX_FN_ROW_IS_NOT_NULL,
		    EX_BOOL, &e, 1, position);
	return sql_node_of(
	    b, is_null ? EX_IS_NULL : EX_IS_NOT_NULL, EX_BOOL, &e, 1, position);
}
