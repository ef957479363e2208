/* Operators, and the constructs that PostgreSQL prints in terms of them. */
#include "sql/bind/operator.h"
#include "sql/print/print_int.h"

static struct sql_phrase *
boolean(struct sql_phrase *x)
{
	x->value = (struct sql_traced_type){.type = EX_BOOL, .typmod = -1};
	return x;
}

/* Replaces `types` by those that the operator takes. The first is 0 for a
 * prefix operator. */
static struct sql_shown_op
resolve(struct sql_printer *p, struct sql_op name, struct sql_declared types[2])
{
	struct sql_shown_op shown = {name.name, 0};
	const struct sql_declared given[2] = {types[0], types[1]};
	struct sql_operator op, seen;
	struct arena *a = p->arena;

	if (!types[1].type ||
	    sql_operator_find(a, p->bind.env, name, types, &op) ||
	    sql_operator_types(a, p->bind.env, &op, types, &shown.result))
		return (struct sql_shown_op){name.name, 0};
	/* A domain over a composite type fits `record` as it is. */
	for (int i = 0; i < 2 && !op.user; i++)
		if (given[i].domain && ex_type_is_record(types[i].type))
			types[i] = given[i];
	name.schema = NULL;
	if (sql_operator_find(a, p->session, name, types, &seen) ||
	    sql_operator_oid(&seen) != sql_operator_oid(&op))
		shown.text = arena_printf(a, "OPERATOR(%s)",
		    sql_operator_qualified(a, p->session, &op));
	/* PostgreSQL has no operators for regtype, and compares the OIDs. */
	if (!op.user && given[0].type == EX_REGTYPE &&
	    given[1].type == EX_REGTYPE)
		types[0] = types[1] = (struct sql_declared){EX_OID, -1, 0};
	return shown;
}

static struct sql_declared
type_of(const struct sql_phrase *x)
{
	return x ? (struct sql_declared){x->value.type, -1, x->value.domain}
		 : (struct sql_declared){0};
}

static struct sql_phrase *
coerced(struct sql_printer *p, struct sql_phrase *x, struct sql_declared to)
{
	return to.domain
		   ? sql_print_cast(p, x,
			 (struct sql_traced_type){to.type, -1, to.domain, NULL})
		   : sql_print_coerced(p, x, to.type);
}

struct sql_shown_op
sql_print_resolve(
    struct sql_printer *p, struct sql_op op, struct sql_phrase *pair[2])
{
	struct sql_declared types[2] = {type_of(pair[0]), type_of(pair[1])};
	struct sql_shown_op shown = {op.name, 0};
	uint32_t domain = sql_print_array_below(p, types[0].domain);

	if (!pair[0] || types[0].type)
		shown = resolve(p, op, types);
	/* Two arrays of one domain fit anyarray as they are. */
	if (domain &&
	    domain == sql_print_array_below(p, pair[1]->value.domain) &&
	    types[0].type == pair[0]->value.type &&
	    types[1].type == types[0].type)
		types[0].domain = types[1].domain = domain;
	for (int i = 0; shown.result && i < 2; i++)
		if (pair[i])
			pair[i] = coerced(p, pair[i], types[i]);
	return shown;
}

struct sql_phrase *
sql_print_logic(struct sql_printer *p, enum sql_form form,
    struct sql_phrase *const *args, uint32_t n)
{
	const char *word = form == SQL_FORM_AND ? " AND " : " OR ";
	struct sql_phrase *x;

	if (n == 1 && form != SQL_FORM_NOT)
		return args[0];
	x = sql_phrase(p, form, form == SQL_FORM_NOT ? "NOT " : "");
	for (uint32_t i = 0; i < n; i++)
		sql_phrase_add(p, x, "%s%p", i ? word : "",
		    sql_phrase_operand(
			p, sql_print_settled(p, args[i], EX_BOOL), form, 0));
	return boolean(sql_phrase_enclosed(p, x));
}

static struct sql_phrase *
both(struct sql_printer *p, enum sql_form form, struct sql_phrase *x,
    struct sql_phrase *y)
{
	return sql_print_logic(p, form, (struct sql_phrase *[]){x, y}, 2);
}

/* ---- operators ---- */

static int
precedence_of(const char *op)
{
	if (op[1])
		return 0;
	return strchr("*/%", op[0]) ? 2 : strchr("+-", op[0]) ? 1 : 0;
}

static struct sql_phrase *
scalar_operator(struct sql_printer *p, struct sql_op op,
    struct sql_phrase *left, struct sql_phrase *right)
{
	struct sql_phrase *pair[2] = {left, right};
	struct sql_shown_op shown = sql_print_resolve(p, op, pair);
	int precedence = left ? precedence_of(shown.text) : 0;
	struct sql_phrase *x = sql_phrase(p, SQL_FORM_OPERATOR, "");

	if (left)
		sql_phrase_add(p, x, "%p ",
		    sql_phrase_operand(
			p, pair[0], SQL_FORM_OPERATOR, precedence));
	/* These operators associate to the left. */
	sql_phrase_add(p, x, "%s %p", shown.text,
	    sql_phrase_operand(p, pair[1], SQL_FORM_OPERATOR,
		precedence ? precedence + 1 : 0));
	x = sql_phrase_enclosed(p, x);
	x->precedence = precedence;
	x->value.type = shown.result;
	return x;
}

static bool
are_rows(const struct sql_phrase *x, const struct sql_phrase *y)
{
	return x && x->n_fields && x->n_fields == y->n_fields;
}

static struct sql_phrase *
compare(struct sql_printer *p, struct sql_op op, struct sql_phrase *left,
    struct sql_phrase *right)
{
	bool by_field = !strcmp(op.name, "=") || !strcmp(op.name, "<>");
	const char *text = NULL;
	uint32_t n = right->n_fields;
	struct sql_phrase **x, **y;

	if (!are_rows(left, right))
		return scalar_operator(p, op, left, right);
	x = NEW_N(p->arena, struct sql_phrase *, 2 * n);
	y = x + n;
	/* Fields that are rows compare as values, in which NULL equals NULL. */
	for (uint32_t i = 0; i < n; i++)
		by_field =
		    by_field && !are_rows(left->fields[i], right->fields[i]);
	for (uint32_t i = 0; i < n; i++) {
		struct sql_phrase *pair[2] = {
		    left->fields[i], right->fields[i]};
		struct sql_shown_op shown = sql_print_resolve(p, op, pair);

		text = text ? text : shown.text;
		x[i] = by_field ? scalar_operator(p, op, pair[0], pair[1])
				: pair[0];
		y[i] = pair[1];
	}
	if (by_field)
		return sql_print_logic(
		    p, op.name[0] == '=' ? SQL_FORM_AND : SQL_FORM_OR, x, n);
	return boolean(sql_phrase(
	    p, SQL_FORM_OTHER, "(ROW(%l) %s ROW(%l))", x, n, text, y, n));
}

struct sql_phrase *
sql_print_operator(
    struct sql_printer *p, const struct sql_expr *e, struct sql_phrase **args)
{
	if (e->n_args == 2 && sql_print_passes_domain(p, e, args[0]))
		args[0]->value.domain = args[1]->value.domain = 0;
	return compare(
	    p, e->u.op, e->n_args == 2 ? args[0] : NULL, args[e->n_args - 1]);
}

struct sql_phrase *
sql_print_nullif(
    struct sql_printer *p, const struct sql_expr *e, struct sql_phrase **args)
{
	/* The cast of a regtype would change the type of the result. */
	if (args[0]->value.type != EX_REGTYPE ||
	    args[1]->value.type != EX_REGTYPE)
		(void)sql_print_resolve(p, sql_bare_op("="), args);
	return sql_phrase(p, SQL_FORM_CALL, "NULLIF(%l)", args, e->n_args);
}

struct sql_phrase *
sql_print_distinct(
    struct sql_printer *p, const struct sql_expr *e, struct sql_phrase **args)
{
	struct sql_phrase *x;

	for (int i = 0; i < 2; i++)
		if (e->args[i]->kind == SQL_E_NULL &&
		    !ex_type_is_record(args[1 - i]->value.type))
			return sql_phrase_enclosed(
			    p, sql_phrase(p, SQL_FORM_TEST, "%p IS %sNULL",
				   sql_phrase_operand(
				       p, args[1 - i], SQL_FORM_TEST, 0),
				   e->u.negated ? "" : "NOT "));
	if (e->args[0]->kind != SQL_E_NULL && e->args[1]->kind != SQL_E_NULL)
		(void)sql_print_resolve(p, sql_bare_op("="), args);
	for (int i = 0; i < 2; i++)
		args[i] =
		    args[i]->untyped && !args[i]->literal
			? sql_phrase(p, SQL_FORM_ATOM, "NULL")
			: sql_phrase_operand(p, args[i], SQL_FORM_TEST, 0);
	x = sql_phrase_enclosed(
	    p, sql_phrase(p, SQL_FORM_TEST, "%p IS DISTINCT FROM %p", args[0],
		   args[1]));
	return e->u.negated ? sql_print_logic(p, SQL_FORM_NOT, &x, 1) : x;
}

/* ---- BETWEEN ---- */

static struct sql_phrase *
within(struct sql_printer *p, bool negated, struct sql_phrase *x,
    struct sql_phrase *low, struct sql_phrase *high)
{
	return both(p, negated ? SQL_FORM_OR : SQL_FORM_AND,
	    compare(p, sql_bare_op(negated ? "<" : ">="), x, low),
	    compare(p, sql_bare_op(negated ? ">" : "<="), x, high));
}

struct sql_phrase *
sql_print_between(
    struct sql_printer *p, const struct sql_expr *e, struct sql_phrase **args)
{
	bool negated = e->u.negated;
	struct sql_phrase *x = within(p, negated, args[0], args[1], args[2]);

	if (e->kind == SQL_E_BETWEEN)
		return x;
	return both(p, negated ? SQL_FORM_AND : SQL_FORM_OR, x,
	    within(p, negated, args[0], args[2], args[1]));
}

/* ---- ANY, ALL and IN ---- */

static struct sql_phrase *
quantified(struct sql_printer *p, struct sql_op op, bool all,
    struct sql_phrase *left, struct sql_phrase *array)
{
	const uint32_t domain = array->value.domain;
	struct sql_declared types[2] = {type_of(left),
	    {array->untyped || array->collated
		    ? EX_UNKNOWN
		    : ex_type_elem(array->value.type),
		-1, domain & EX_USER_ARRAY ? domain & ~EX_USER_ARRAY : 0}};
	struct sql_shown_op shown = {op.name, 0};

	if (types[0].type)
		shown = resolve(p, op, types);
	if (shown.result) {
		types[1].type = ex_type_array(types[1].type);
		types[1].domain |= types[1].domain ? EX_USER_ARRAY : 0;
		left = coerced(p, left, types[0]);
		array = coerced(p, array, types[1]);
	}
	/* Without a cast, ANY would range over the rows of the subquery. */
	if (array->form == SQL_FORM_SUBQUERY)
		array = sql_phrase(p, SQL_FORM_CAST, "%p::%s", array,
		    sql_print_type(p->arena, array->value.type, -1));
	return boolean(sql_phrase_enclosed(
	    p, sql_phrase(p, SQL_FORM_OTHER, "%p %s %s (%p)",
		   sql_phrase_operand(p, left, SQL_FORM_OTHER, 0), shown.text,
		   all ? "ALL" : "ANY",
		   sql_phrase_operand(p, array, SQL_FORM_OTHER, 0))));
}

struct sql_phrase *
sql_print_any(
    struct sql_printer *p, const struct sql_expr *e, struct sql_phrase **args)
{
	return quantified(p, e->u.op, e->kind == SQL_E_ALL, args[0], args[1]);
}

/* The items of an IN list that read no column, as an array of the type that
 * they have in common with the left side. NULL if they do not form one. */
static struct sql_phrase *
constant_items(struct sql_printer *p, struct sql_phrase **args, uint32_t n)
{
	uint32_t *types = NEW_N(p->arena, uint32_t, n), type;
	struct sql_phrases items = {0};
	uint32_t domain = args[0]->value.domain;
	struct sql_phrase *array;

	types[0] = args[0]->value.type;
	for (uint32_t i = 1; i < n; i++) {
		if (args[i]->reads_columns)
			continue;
		sql_phrases_add(p, &items, args[i]);
		types[items.n] = args[i]->value.type;
		if (args[i]->value.domain != domain)
			domain = 0;
	}
	if (items.n < 2 ||
	    ex_common_type(p->arena, types, items.n + 1, "IN", &type) ||
	    type == EX_RECORD || !ex_type_array(type) || ex_type_elem(type))
		return NULL;
	for (uint32_t i = 0; !domain && i < items.n; i++)
		items.items[i] = sql_print_coerced(p, items.items[i], type);
	array = sql_phrase(p, SQL_FORM_ATOM, "ARRAY[%l]", items.items, items.n);
	array->value.type = ex_type_array(type);
	array->value.domain = domain ? domain | EX_USER_ARRAY : 0;
	return array;
}

struct sql_phrase *
sql_print_in(
    struct sql_printer *p, const struct sql_expr *e, struct sql_phrase **args)
{
	struct sql_op op = sql_bare_op(e->u.negated ? "<>" : "=");
	struct sql_phrase *array = constant_items(p, args, e->n_args);
	struct sql_phrases tests = {0};

	/* On a mixed key, IN finds every form of a number, but OR does not. */
	if (args[0]->mixed)
		return sql_phrase_enclosed(p,
		    sql_phrase(p, SQL_FORM_OTHER, "%p %sIN (%l)", args[0],
			e->u.negated ? "NOT " : "", args + 1, e->n_args - 1));
	if (array)
		sql_phrases_add(
		    p, &tests, quantified(p, op, e->u.negated, args[0], array));
	for (uint32_t i = 1; i < e->n_args; i++)
		if (!array || args[i]->reads_columns)
			sql_phrases_add(
			    p, &tests, compare(p, op, args[0], args[i]));
	for (uint32_t i = 1; i < tests.n; i++)
		tests.items[0] =
		    both(p, e->u.negated ? SQL_FORM_AND : SQL_FORM_OR,
			tests.items[0], tests.items[i]);
	ASSERT(tests.n);
	return tests.items[0];
}
