/* Assignment to a part of a column: SET a[1].x = 7, INSERT INTO t (a[1:2]). */
#include "expr/record/record.h"
#include "sql/bind/domain_input.h"
#include "sql/bind/stored_fields.h"
#include "sql/bind/user_cast.h"
#include "sql/bind/value.h"
#include "sql/routine/domains.h"

/* Each step takes C stack. No value nests as deep. */
#define STEPS_MAX 32

struct assignment {
	struct sql_ectx *c;
	int position;
	struct expr *value;
	const struct sql_expr *steps[STEPS_MAX]; /* the last step first */
};

/* The part of the column that a step leads to. */
struct part {
	const char *name; /* of the column or the latest field */
	bool subscripted;
	struct expr *old;
	uint32_t domain; /* of an element or slice, or 0 */
};

static struct err *assign(
    struct assignment *s, uint32_t left, struct part p, struct expr **out);

static struct err *
coerce_value(struct assignment *s, struct part p, struct expr **out)
{
	struct sql_bind *b = s->c->b;
	const char *want = ex_type_format(b->arena, p.old->type, -1);
	const char *have = ex_type_format(b->arena, s->value->type, -1);

	sql_domain_input(b, s->value, p.subscripted ? p.domain : p.old->domain);
	if (s->value->type == EX_UNKNOWN ||
	    sql_can_cast(b->env, s->value->type, p.old->type, EX_ASSIGNMENT))
		return sql_coerce(b, s->value, p.old->type, p.old->typmod,
		    EX_ASSIGNMENT, out);
	return err_at(
	    err_hint(
		ERR(b->arena, ERRCODE_DATATYPE_MISMATCH,
		    "%s \"%s\" %s type %s but expression is of type %s",
		    p.subscripted ? "subscripted assignment to" : "subfield",
		    p.name, p.subscripted ? "requires" : "is of", want, have),
		"You will need to rewrite or cast the expression."),
	    s->position);
}

static struct err *
assign_subscripts(
    struct assignment *s, uint32_t left, struct part p, struct expr **out)
{
	struct sql_bind *b = s->c->b;
	struct sql_shared shared = {0};
	struct sql_subscripts subs;
	struct expr **operands, *inner;
	uint32_t domain = sql_array_below(b->env->catalog, p.old->domain);
	uint32_t n;
	const struct sql_expr **written =
	    sql_subscript_operands(b->arena, s->steps[left - 1], &n);

	operands = NEW_N(b->arena, struct expr *, n);
	operands[0] = p.old;
	for (uint32_t i = 1; i < n; i++)
		if (written[i])
			TRY(sql_bind_expr(s->c, written[i], &operands[i]));
	TRY(sql_subscripts_of(b, operands, n, &subs));
	if (left > 1) {
		p.old = sql_share(b, &shared, p.old);
		for (uint32_t i = 0; i < subs.n; i++)
			subs.args[i] = sql_share(b, &shared, subs.args[i]);
	}
	if (subs.type != p.old->type)
		domain &= ~EX_USER_ARRAY;
	TRY(assign(s, left - 1,
	    (struct part){
		p.name, true, sql_subscript_get(b, p.old, &subs), domain},
	    &inner));
	*out = sql_with_shared(
	    b, &shared, sql_subscript_set(b, p.old, &subs, inner));
	return NULL;
}

static struct err *
no_field(struct assignment *s, const char *field, struct part p)
{
	struct arena *a = s->c->b->arena;
	const char *type = ex_type_format(a, p.old->type, -1);

	if (!field)
		return ERR(a, ERRCODE_FEATURE_NOT_SUPPORTED,
		    "row expansion via \"*\" is not supported here");
	if (!ex_type_is_record(p.old->type))
		return ERR(a, ERRCODE_DATATYPE_MISMATCH,
		    "cannot assign to field \"%s\" of column \"%s\" because "
		    "its "
		    "type %s is not a composite type",
		    field, p.name, type);
	return ERR(a, ERRCODE_UNDEFINED_COLUMN,
	    "cannot assign to field \"%s\" of column \"%s\" because there is "
	    "no "
	    "such column in data type %s",
	    field, p.name, type);
}

static struct err *
assign_field(
    struct assignment *s, uint32_t left, struct part p, struct expr **out)
{
	struct sql_bind *b = s->c->b;
	const struct ex_shape *shape = sql_seen_shape(b, p.old);
	const char *name = s->steps[left - 1]->u.text;
	struct sql_shared shared = {0};
	struct expr *args[3];
	uint32_t i = 0;

	while (name && shape && i < shape->n &&
	       strcmp(shape->fields[i].name, name) != 0)
		i++;
	if (!name || !shape || i == shape->n)
		return err_at(no_field(s, name, p), s->position);
	args[0] = left > 1 ? sql_share(b, &shared, p.old) : p.old;
	args[1] = ex_const(b->arena, val_int(EX_INT4, i));
	TRY(assign(s, left - 1,
	    (struct part){name, false, sql_field_at(b, args[0], shape, i), 0},
	    &args[2]));
	*out = sql_with_shared(b, &shared,
	    sql_call_of(b, EX_FN_SET_FIELD, p.old->type, args, 3, s->position));
	return NULL;
}

/* The new value of a part, below which `left` steps remain. */
static struct err *
assign(struct assignment *s, uint32_t left, struct part p, struct expr **out)
{
	if (left == 0)
		return coerce_value(s, p, out);
	if (s->steps[left - 1]->kind == SQL_E_FIELD)
		return assign_field(s, left, p, out);
	return assign_subscripts(s, left, p, out);
}

struct err *
sql_assign_part(struct sql_ectx *c, const char *column, int position,
    const struct sql_expr *path, struct expr *old, struct expr *value,
    struct expr **out)
{
	struct assignment s = {.c = c, .position = position, .value = value};
	struct arena *a = c->b->arena;
	uint32_t n = 0;

	for (; path; path = path->args[0]) {
		if (n == STEPS_MAX)
			return ERR(a, ERRCODE_STATEMENT_TOO_COMPLEX,
			    "stack depth limit exceeded");
		s.steps[n++] = path;
		while (path->kind != SQL_E_FIELD && path->u.continued)
			path = path->args[0];
	}
	if (!value)
		return err_at(ERR(a, ERRCODE_FEATURE_NOT_SUPPORTED,
				  "cannot set %s to DEFAULT",
				  s.steps[n - 1]->kind == SQL_E_FIELD
				      ? "a subfield"
				      : "an array element"),
		    position);
	old = arena_dup(a, old, sizeof *old);
	old->position = position;
	return assign(&s, n, (struct part){column, false, old, 0}, out);
}
