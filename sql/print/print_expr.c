/* Expressions. Arguments are printed before the node that has them, from an
 * explicit stack, so that the depth of an expression costs no C stack. */
#include "expr/extension/extension.h"
#include "sql/bind/stored.h"
#include "sql/bind/stored_fields.h"
#include "sql/bind/text_object.h"
#include "sql/bind/value.h"
#include "sql/print/print_int.h"

static struct sql_traced_type
type_of(const struct sql_printer *p, const struct sql_expr *e)
{
	const struct sql_traced_type *t = sql_traced_type(p->trace, e);

	return t ? *t : (struct sql_traced_type){.typmod = -1};
}

void
sql_phrases_add(
    struct sql_printer *p, struct sql_phrases *to, struct sql_phrase *x)
{
	to->items = arena_more(
	    p->arena, to->items, to->n, &to->cap, sizeof(struct sql_phrase *));
	to->items[to->n++] = x;
}

bool
sql_print_may_nest(struct sql_printer *p)
{
	if (!p->failure)
		p->failure = sql_check_stack(p->arena, 0);
	return !p->failure;
}

/* ---- columns and fields ---- */

static struct sql_phrase *
column(struct sql_printer *p, const struct sql_expr *e)
{
	const struct sql_traced_column *c = sql_traced_columns(p->trace, e);
	uint32_t n = e->u.column.n;
	struct sql_phrase *x;

	if (c)
		return sql_print_column(p, c);
	if (n == 1 && !p->table &&
	    strcmp(e->u.column.parts[0], "system_user") == 0)
		return sql_phrase(p, SQL_FORM_ATOM, "SYSTEM_USER");
	/* A system column. */
	x = sql_phrase(p, SQL_FORM_COLUMN, "");
	if (n > 1 && (!p->table || p->n_scope > 1))
		sql_phrase_add(p, x, "%i.",
		    sql_print_item_name(p, e->u.column.parts[n - 2]));
	x->name = n ? e->u.column.parts[n - 1] : "";
	sql_phrase_add(p, x, "%i", x->name);
	x->reads_columns = true;
	return x;
}

/* x.f is printed as the call that it means, so that f can be qualified. */
static struct sql_phrase *
postfix_call(struct sql_printer *p, const char *name, struct sql_phrase *x)
{
	struct sql_call call = {.name.name = name};
	struct sql_expr operand = {.kind = SQL_E_COLUMN}, *operands = &operand;
	struct sql_expr e = {.kind = SQL_E_CALL,
	    .args = &operands,
	    .n_args = 1,
	    .u.call = &call};

	return sql_print_call(p, &e, (struct sql_phrase *[]){x, NULL});
}

/* The trace has t.f, where it means f(t), as a reference to the whole row. */
static struct sql_phrase *
reference(struct sql_printer *p, const struct sql_expr *e)
{
	struct sql_phrase *x = column(p, e);

	if (x->form != SQL_FORM_WHOLE_ROW || e->u.column.star ||
	    e->u.column.n == 1)
		return x;
	return postfix_call(p, e->u.column.parts[e->u.column.n - 1], x);
}

static struct sql_phrase *
field_of(struct sql_printer *p, struct sql_phrase *record, const char *name)
{
	bool bare = record->form == SQL_FORM_FIELD ||
		    record->form == SQL_FORM_SUBSCRIPT;

	return sql_phrase(
	    p, SQL_FORM_FIELD, bare ? "%p.%i" : "(%p).%i", record, name);
}

/* The shape has the stored text's names, not the type's. */
static struct sql_phrase *
field_at(struct sql_printer *p, struct sql_phrase *record,
    const struct ex_shape *shape, uint32_t i)
{
	struct ex_user_type now;

	if (ex_user_type(p->arena, record->value.type, &now) && i < now.shape.n)
		shape = &now.shape;
	return field_of(p, record, shape->fields[i].name);
}

struct sql_phrase *
sql_print_field(struct sql_printer *p, const struct sql_expr *e,
    struct sql_phrase *x, const char *name)
{
	const struct sql_traced_column *c =
	    e->kind == SQL_E_COLUMN && x->form == SQL_FORM_WHOLE_ROW
		? sql_traced_columns(p->trace, e)
		: NULL;
	const struct ex_shape *shape;

	/* A field of a whole row is a column, which may have a new name. */
	for (uint32_t i = 0; c && i < c->item->n_cols; i++)
		if (strcmp(c->item->cols[i].name, name) == 0)
			return sql_print_column(
			    p, &(struct sql_traced_column){.query = c->query,
				   .item = c->item,
				   .col = &c->item->cols[i]});
	if (!x->value.bound)
		return field_of(p, x, name);
	shape = sql_seen_shape(&p->bind, x->value.bound);
	for (uint32_t i = 0; shape && i < shape->n; i++)
		if (strcmp(shape->fields[i].name, name) == 0)
			return field_at(p, x, shape, i);
	return NULL;
}

/* (x).* stays x until sql_print_expanded replaces it. */
static struct sql_phrase *
field(struct sql_printer *p, const struct sql_expr *e, struct sql_phrase **args)
{
	struct sql_phrase *x =
	    e->u.text ? sql_print_field(p, e->args[0], args[0], e->u.text)
		      : args[0];

	return x ? x : postfix_call(p, e->u.text, args[0]);
}

static void
expand_fields(
    struct sql_printer *p, struct sql_phrase *record, struct sql_phrases *to)
{
	const struct ex_shape *shape =
	    record->value.bound ? sql_seen_shape(&p->bind, record->value.bound)
				: NULL;

	if (!shape) {
		sql_phrases_add(
		    p, to, sql_phrase(p, SQL_FORM_FIELD, "(%p).*", record));
		return;
	}
	for (uint32_t i = 0; i < shape->n; i++)
		sql_phrases_add(p, to, field_at(p, record, shape, i));
}

static void
expand_star(struct sql_printer *p, const struct sql_traced_column *c,
    struct sql_phrases *to)
{
	for (; c && c->col; c = c->next)
		sql_phrases_add(p, to, sql_print_column(p, c));
	for (uint32_t i = 0; c && i < c->item->n_cols; i++)
		sql_phrases_add(p, to,
		    sql_print_column(
			p, &(struct sql_traced_column){.query = c->query,
			       .item = c->item,
			       .col = &c->item->cols[i]}));
}

void
sql_print_expanded(struct sql_printer *p, const struct sql_expr *e,
    struct sql_phrase *x, struct sql_phrases *to)
{
	if (e->kind == SQL_E_COLUMN && e->u.column.star &&
	    sql_print_argument(p, e))
		expand_fields(p, x, to);
	else if (e->kind == SQL_E_COLUMN && e->u.column.star)
		expand_star(p, sql_traced_columns(p->trace, e), to);
	else if (sql_is_field_star(e) && x->form == SQL_FORM_WHOLE_ROW &&
		 e->args[0]->kind == SQL_E_COLUMN)
		expand_star(p, sql_traced_columns(p->trace, e->args[0]), to);
	else if (sql_is_field_star(e))
		expand_fields(p, x, to);
	else if (x->form == SQL_FORM_WHOLE_ROW)
		/* Without the cast it would be expanded when it is read. */
		sql_phrases_add(p, to, sql_print_cast(p, x, x->value));
	else
		sql_phrases_add(p, to, x);
}

static struct sql_phrase *
subscript(
    struct sql_printer *p, const struct sql_expr *e, struct sql_phrase **args)
{
	bool bare = e->u.continued || args[0]->form == SQL_FORM_COLUMN ||
		    args[0]->form == SQL_FORM_FIELD;
	struct sql_phrase *x =
	    sql_phrase(p, SQL_FORM_SUBSCRIPT, bare ? "%p[" : "(%p)[", args[0]);
	const struct ex_subscript *own = ex_subscript_of(args[0]->value.type);

	if (own)
		args[1] =
		    sql_print_settled(p, args[1], ex_func(own->fetch)->args[1]);
	for (uint32_t i = 1; i < e->n_args; i++) {
		sql_phrase_add(p, x, i > 1 ? ":" : "");
		if (e->kind == SQL_E_INDEX || e->args[i]->kind != SQL_E_NULL ||
		    e->args[i]->position)
			sql_phrase_add(p, x, "%p", args[i]);
	}
	sql_phrase_add(p, x, "]");
	return x;
}

/* ---- conditions ---- */

static struct sql_phrase *
logic(struct sql_printer *p, const struct sql_expr *e, struct sql_phrase **args)
{
	return sql_print_logic(p,
	    e->kind == SQL_E_AND  ? SQL_FORM_AND
	    : e->kind == SQL_E_OR ? SQL_FORM_OR
				  : SQL_FORM_NOT,
	    args, e->n_args);
}

static struct sql_phrase *
test(struct sql_printer *p, const struct sql_expr *e, struct sql_phrase **args)
{
	static const char *const words[] = {
	    [SQL_IS_NULL] = "NULL",
	    [SQL_IS_NOT_NULL] = "NOT NULL",
	    [SQL_IS_TRUE] = "TRUE",
	    [SQL_IS_NOT_TRUE] = "NOT TRUE",
	    [SQL_IS_FALSE] = "FALSE",
	    [SQL_IS_NOT_FALSE] = "NOT FALSE",
	    [SQL_IS_UNKNOWN] = "UNKNOWN",
	    [SQL_IS_NOT_UNKNOWN] = "NOT UNKNOWN",
	};

	if (e->u.is > SQL_IS_NOT_NULL)
		args[0] = sql_print_settled(p, args[0], EX_BOOL);
	return sql_phrase_enclosed(
	    p, sql_phrase(p, SQL_FORM_TEST, "%p IS %s",
		   sql_phrase_operand(p, args[0], SQL_FORM_TEST, 0),
		   words[e->u.is]));
}

/* ---- choices and constructors ---- */

/* A value of a domain keeps it if the whole choice has that domain. */
static struct sql_phrase *
branch(struct sql_printer *p, struct sql_phrase *x, struct sql_traced_type of)
{
	if (x->untyped && of.domain & EX_USER_ARRAY)
		return sql_print_cast(p, x, of);
	return of.domain ? x : sql_print_coerced(p, x, of.type);
}

static struct sql_phrase *
when(struct sql_printer *p, struct sql_phrase *operand, struct sql_phrase *x)
{
	struct sql_phrase *pair[2] = {operand, x};

	if (!operand)
		return sql_print_settled(p, x, EX_BOOL);
	(void)sql_print_resolve(p, sql_bare_op("="), pair);
	return x->untyped || x->collated ? pair[1] : x;
}

static struct sql_phrase *
cases(struct sql_printer *p, const struct sql_expr *e, struct sql_phrase **args)
{
	static const struct sql_expr null = {.kind = SQL_E_NULL};
	struct sql_phrase *x = sql_phrase(p, SQL_FORM_ATOM, ""),
			  *operand = NULL;
	struct sql_traced_type type = type_of(p, e);
	uint32_t i = 0;

	sql_phrase_break(p, x, 0);
	sql_phrase_add(p, x, "CASE");
	if (e->u.cases.operand) {
		operand = sql_print_settled(p, args[i++], EX_TEXT);
		sql_phrase_add(p, x, " %p", operand);
	}
	sql_phrase_indent(p, x, 4);
	for (; i + 1 < e->n_args; i += 2) {
		sql_phrase_break(p, x, 0);
		sql_phrase_add(p, x, "WHEN %p THEN %p",
		    when(p, operand, args[i]), branch(p, args[i + 1], type));
	}
	sql_phrase_break(p, x, 0);
	sql_phrase_add(p, x, "ELSE %p",
	    branch(p, e->u.cases.other ? args[i] : sql_print_constant(p, &null),
		type));
	sql_phrase_indent(p, x, -4);
	sql_phrase_break(p, x, 0);
	sql_phrase_add(p, x, "END");
	return x;
}

static struct sql_phrase *
choice(
    struct sql_printer *p, const struct sql_expr *e, struct sql_phrase **args)
{
	for (uint32_t i = 0; i < e->n_args; i++)
		args[i] = branch(p, args[i], type_of(p, e));
	return sql_phrase(p, SQL_FORM_CALL, "%s(%l)",
	    e->kind == SQL_E_COALESCE   ? "COALESCE"
	    : e->kind == SQL_E_GREATEST ? "GREATEST"
					: "LEAST",
	    args, e->n_args);
}

static struct sql_phrase *
row(struct sql_printer *p, const struct sql_expr *e, struct sql_phrase **args)
{
	struct sql_phrases fields = {0};
	struct sql_phrase *x;

	for (uint32_t i = 0; i < e->n_args; i++)
		sql_print_expanded(p, e->args[i], args[i], &fields);
	x = sql_phrase(p, SQL_FORM_ATOM, "ROW(%l)", fields.items, fields.n);
	x->fields = fields.items;
	x->n_fields = fields.n;
	return x;
}

static struct sql_phrase *
array(struct sql_printer *p, const struct sql_expr *e, struct sql_phrase **args)
{
	struct sql_traced_type whole = type_of(p, e);
	uint32_t element = ex_type_elem(whole.type);

	if (!e->n_args)
		return sql_phrase(p, SQL_FORM_ATOM, "ARRAY[]::%s",
		    sql_print_type(p->arena, whole.type, whole.typmod));
	/* One array among them makes all of them rows of the result. */
	for (uint32_t i = 0; i < e->n_args; i++)
		if (ex_type_elem(args[i]->value.type))
			element = whole.type;
	for (uint32_t i = 0; whole.type && i < e->n_args; i++) {
		struct sql_traced_type each = {
		    .type = element, .typmod = whole.typmod};

		args[i] = each.typmod < 0 || whole.domain
			      ? branch(p, args[i],
				    (struct sql_traced_type){.type = each.type,
					.domain = whole.domain})
			      : sql_print_cast(p, args[i], each);
	}
	return sql_phrase(p, SQL_FORM_ATOM, "ARRAY[%l]", args, e->n_args);
}

/* ---- the rest ---- */

static struct sql_phrase *
cast(struct sql_printer *p, const struct sql_expr *e, struct sql_phrase **args)
{
	struct sql_declared to;
	struct err *r = sql_type_find(p->arena, p->bind.env, e->u.type, &to);

	if (r) {
		p->failure = p->failure ? p->failure : r;
		return args[0];
	}
	return sql_print_cast(p, args[0],
	    (struct sql_traced_type){
		to.type, to.typmod, to.domain, type_of(p, e).bound});
}

static struct sql_phrase *
collate(
    struct sql_printer *p, const struct sql_expr *e, struct sql_phrase **args)
{
	return sql_print_collated(p, args[0],
	    sql_stored_collation_name(p->arena, p->bind.env, e->u.collation));
}

/* The left side of a comparison with the rows of a subquery. *op is qualified
 * if necessary. */
static struct sql_phrase *
compared(struct sql_printer *p, const struct sql_expr *e, const char **op,
    struct sql_phrase *left)
{
	const struct sql_query *q =
	    sql_traced_query(p->trace, e->u.query.select);
	struct sql_phrase *pair[2] = {left->n_fields ? left->fields[0] : left,
	    sql_phrase(p, SQL_FORM_ATOM, "")};

	if (q && q->n_visible) {
		pair[1]->value.type = q->outs[0].expr->type;
		pair[1]->value.domain = q->outs[0].expr->domain;
		*op = sql_print_resolve(
		    p, (struct sql_op){e->u.query.op.schema, *op}, pair)
			  .text;
	}
	if (left->n_fields > 1)
		return sql_phrase(
		    p, SQL_FORM_ATOM, "(%l)", left->fields, left->n_fields);
	return sql_phrase_operand(
	    p, left->fields ? left : pair[0], SQL_FORM_TEST, 0);
}

static struct sql_phrase *
subquery(
    struct sql_printer *p, const struct sql_expr *e, struct sql_phrase **args)
{
	struct sql_phrase *q = sql_print_query(
	    p, e->u.query.select, (struct sql_wanted){.anonymous = true});
	const char *op = e->u.query.op.name ? e->u.query.op.name : "=";

	if (e->kind == SQL_E_SUBQUERY)
		return sql_phrase(p, SQL_FORM_SUBQUERY, "(%p)", q);
	if (e->kind == SQL_E_ARRAY_SUBQUERY)
		return sql_phrase(p, SQL_FORM_TEST, "ARRAY(%p)", q);
	if (e->kind == SQL_E_EXISTS)
		return sql_phrase(p, SQL_FORM_TEST, "(EXISTS (%p))", q);
	args[0] = compared(p, e, &op, args[0]);
	if (e->kind != SQL_E_ALL_SUBQUERY && !strcmp(op, "="))
		return sql_phrase(p, SQL_FORM_TEST, "(%p IN (%p))", args[0], q);
	return sql_phrase(p, SQL_FORM_TEST, "(%p %s %s (%p))", args[0], op,
	    e->kind == SQL_E_ALL_SUBQUERY ? "ALL" : "ANY", q);
}

static struct sql_phrase *
node(struct sql_printer *p, const struct sql_expr *e, struct sql_phrase **args)
{
	static sql_print_fn *const printers[] = {
	    [SQL_E_OP] = sql_print_operator,
	    [SQL_E_AND] = logic,
	    [SQL_E_OR] = logic,
	    [SQL_E_NOT] = logic,
	    [SQL_E_IS] = test,
	    [SQL_E_DISTINCT] = sql_print_distinct,
	    [SQL_E_BETWEEN] = sql_print_between,
	    [SQL_E_BETWEEN_SYMMETRIC] = sql_print_between,
	    [SQL_E_IN] = sql_print_in,
	    [SQL_E_CASE] = cases,
	    [SQL_E_COALESCE] = choice,
	    [SQL_E_GREATEST] = choice,
	    [SQL_E_LEAST] = choice,
	    [SQL_E_NULLIF] = sql_print_nullif,
	    [SQL_E_ROW] = row,
	    [SQL_E_ARRAY] = array,
	    [SQL_E_CALL] = sql_print_call,
	    [SQL_E_CAST] = cast,
	    [SQL_E_COLLATE] = collate,
	    [SQL_E_FIELD] = field,
	    [SQL_E_INDEX] = subscript,
	    [SQL_E_SLICE] = subscript,
	    [SQL_E_ANY] = sql_print_any,
	    [SQL_E_ALL] = sql_print_any,
	};
	struct sql_phrase *x;

	if (e->kind <= SQL_E_BITS)
		return sql_print_constant(p, e);
	x = sql_print_argument(p, e);
	if (x)
		x->name = NULL;
	else if (e->kind == SQL_E_COLUMN)
		x = reference(p, e);
	else if (e->kind <= SQL_E_VALUE_FUNC)
		x = sql_phrase(
		    p, SQL_FORM_CALL, "%s", sql_deparse(p->arena, e));
	else if (e->kind >= SQL_E_SUBQUERY)
		x = subquery(p, e, args);
	else
		x = printers[e->kind](p, e, args);
	if (e->kind != SQL_E_CAST && sql_traced_type(p->trace, e))
		x->value = type_of(p, e);
	return x;
}

struct sql_phrase *
sql_print_expr(struct sql_printer *p, const struct sql_expr *e)
{
	struct frame {
		const struct sql_expr *e;
		struct sql_phrase **args;
		uint32_t next;
	} *stack = NULL;
	uint32_t n = 0, cap = 0;

	if (!sql_print_may_nest(p))
		return sql_phrase(p, SQL_FORM_ATOM, "");
	for (;;) {
		stack = arena_more(p->arena, stack, n, &cap, sizeof *stack);
		stack[n++] = (struct frame){
		    e, NEW_N(p->arena, struct sql_phrase *, e->n_args + 1), 0};
		while (stack[n - 1].next == stack[n - 1].e->n_args) {
			struct sql_phrase *x =
			    node(p, stack[n - 1].e, stack[n - 1].args);

			if (!--n)
				return x;
			stack[n - 1].args[stack[n - 1].next++] = x;
		}
		e = stack[n - 1].e->args[stack[n - 1].next];
	}
}
