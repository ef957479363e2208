/* ORDER BY, DISTINCT, DISTINCT ON and LIMIT. */
#include "expr/extension/extension.h"
#include "expr/extension/vector/vector.h"
#include "sql/bind/bind_int.h"
#include "sql/bind/equality.h"
#include "sql/bind/operator.h"
#include "sql/bind/user_cast.h"
#include "sql/routine/resolve.h"

#define NONE UINT32_MAX

/* ---- sort keys ---- */

struct err *
sql_check_equality(struct arena *a, const struct expr *e, int position)
{
	if (sql_can_sort(e->type))
		return NULL;
	return err_at(ERR(a, ERRCODE_UNDEFINED_FUNCTION,
			  "could not identify an equality operator for type %s",
			  ex_type_format(a, e->type, -1)),
	    position);
}

static struct err *
bind_using(struct sql_bind *b, const char *op, uint32_t type, bool *desc)
{
	const struct sql_declared types[] = {{type, -1, 0}, {type, -1, 0}};
	struct arena *a = b->arena;
	struct sql_operator found;

	TRY(sql_operator_find(
	    a, b->env, (struct sql_op){NULL, op}, types, &found));
	*desc = strcmp(op, ">") == 0 || strcmp(op, "~>~") == 0 ||
		strcmp(op, "#>#") == 0;
	if (ex_is_extension_type(type) && !ex_type_elem(type) &&
	    found.args[0] != type)
		return sql_unsupported_at(
		    a, 0, "ordering operators of another type");
	if (!found.user && (strcmp(op, "*<") == 0 || strcmp(op, "*>") == 0))
		return sql_unsupported_at(
		    a, 0, "ordering operators that compare record images");
	if (!found.user && sql_can_sort(type) &&
	    (*desc || strcmp(op, "<") == 0 || strcmp(op, "~<~") == 0 ||
		strcmp(op, "#<#") == 0))
		return NULL;
	return err_hint(ERR(a, ERRCODE_WRONG_OBJECT_TYPE,
			    "operator %s is not a valid ordering operator", op),
	    "Ordering operators must be \"<\" or \">\" members of btree "
	    "operator families.");
}

struct err *
sql_bind_sort_key(struct sql_ectx *c, const struct sql_order *o,
    const struct expr *e, struct sql_sort_key *k)
{
	struct arena *a = c->b->arena;
	struct err *r = NULL;

	k->position = sql_expr_position(o->expr);
	k->desc = o->desc;
	if (o->using_op)
		r = bind_using(c->b, o->using_op, e->type, &k->desc);
	else if (!sql_can_sort(e->type))
		r = err_hint(
		    ERR(a, ERRCODE_UNDEFINED_FUNCTION,
			"could not identify an ordering operator for type %s",
			ex_type_format(a, e->type, -1)),
		    "Use an explicit ordering operator or modify the query.");
	k->nulls_first = o->nulls == SQL_NULLS_DEFAULT
			     ? k->desc
			     : o->nulls == SQL_NULLS_FIRST;
	return r ? err_at(r, o->using_op ? o->position : k->position) : NULL;
}

bool
sql_sorts_by(const struct sql_sort_key *keys, uint32_t n, uint32_t out)
{
	for (uint32_t i = 0; i < n; i++)
		if (keys[i].out == out)
			return true;
	return false;
}

bool
sql_same_keys(
    const struct sql_sort_key *x, const struct sql_sort_key *y, uint32_t n)
{
	for (uint32_t i = 0; i < n; i++)
		if (x[i].out != y[i].out || x[i].desc != y[i].desc ||
		    x[i].nulls_first != y[i].nulls_first)
			return false;
	return true;
}

/* ---- references to the select list ---- */

static struct err *
by_name(struct sql_ectx *c, const struct sql_query *q, const struct sql_expr *e,
    uint32_t *out)
{
	const char *name = e->u.column.parts[0];

	for (uint32_t i = 0; i < q->n_visible; i++) {
		if (strcmp(q->outs[i].name, name) != 0)
			continue;
		if (*out == NONE)
			*out = i;
		else if (!ex_equal(q->outs[*out].expr, q->outs[i].expr))
			return err_at(
			    ERR(c->b->arena, ERRCODE_AMBIGUOUS_COLUMN,
				"%s \"%s\" is ambiguous", c->clause, name),
			    e->position);
	}
	return NULL;
}

static bool
is_bare_name(const struct sql_expr *e)
{
	return e->kind == SQL_E_COLUMN && e->u.column.n == 1 &&
	       !e->u.column.star;
}

struct err *
sql_find_output(struct sql_ectx *c, const struct sql_query *q,
    const struct sql_expr *e, bool columns_first, uint32_t *out)
{
	struct arena *a = c->b->arena;

	*out = NONE;
	if (is_bare_name(e))
		return columns_first &&
			       sql_scope_has(c->scope, e->u.column.parts[0])
			   ? NULL
			   : by_name(c, q, e, out);
	if (e->kind > SQL_E_BITS)
		return NULL;
	if (e->kind != SQL_E_INT)
		return err_at(ERR(a, ERRCODE_SYNTAX_ERROR,
				  "non-integer constant in %s", c->clause),
		    e->position);
	if (e->u.integer < 1 || e->u.integer > q->n_visible)
		return err_at(ERR(a, ERRCODE_INVALID_COLUMN_REFERENCE,
				  "%s position %lld is not in select list",
				  c->clause, (long long)e->u.integer),
		    e->position);
	*out = (uint32_t)e->u.integer - 1;
	return NULL;
}

static struct err *
not_a_result_column(struct arena *a, const struct sql_expr *e)
{
	struct err *r;

	if (is_bare_name(e))
		return err_at(
		    ERR(a, ERRCODE_UNDEFINED_COLUMN,
			"column \"%s\" does not exist", e->u.column.parts[0]),
		    e->position);
	r = ERR(a, ERRCODE_FEATURE_NOT_SUPPORTED,
	    "invalid UNION/INTERSECT/EXCEPT ORDER BY clause");
	err_detail(r, "Only result column names can be used, not expressions "
		      "or functions.");
	err_hint(r, "Add the expression/function to every SELECT, or move the "
		    "UNION into a FROM clause.");
	return err_at(r, sql_expr_position(e));
}

/* The output that an item names or computes. Adds a hidden one if there is
 * none; q->outs has room for it. *bound is the item with its own collation. */
static struct err *
find_or_add_output(struct sql_ectx *c, struct sql_query *q,
    const struct sql_expr *e, uint32_t *out, struct expr **bound)
{
	struct expr *x;

	TRY(sql_find_output(c, q, e, false, out));
	if (*out != NONE) {
		*bound = q->outs[*out].expr;
		return NULL;
	}
	if (q->kind != SQL_SELECT_PLAIN && q->kind != SQL_SELECT_VALUES)
		return not_a_result_column(c->b->arena, e);
	TRY(sql_bind_expr(c, e, &x));
	*bound = x;
	for (*out = 0; *out < q->n_outs; ++*out)
		if (ex_equal(q->outs[*out].expr, x))
			return NULL;
	if (q->distinct)
		return err_at(ERR(c->b->arena, ERRCODE_INVALID_COLUMN_REFERENCE,
				  "for SELECT DISTINCT, ORDER BY expressions "
				  "must appear in select list"),
		    sql_expr_position(e));
	TRY(sql_settle_text(c->b, x, &x));
	q->outs[q->n_outs++] = (struct sql_out){
	    .expr = x, .name = "?sort?", .position = e->position};
	return sql_check_targets(c->b, q->n_outs);
}

/* A volatile output must not be computed again for its key. The output itself
 * stays as written until the query is bound, since other clauses refer to it.
 */
static struct err *
key_in_place(struct sql_bind *b, struct sql_query *q, const struct expr *x,
    struct expr *key, uint32_t out)
{
	/* The earlier order leaves only equal values. */
	if (sql_sorts_by(q->sort, q->n_sort, out))
		return NULL;
	if (key->type != x->type || sql_needs_equality_key(b, x))
		return sql_unsupported_at(b->arena, x->position,
		    "this collation on a volatile output column in ORDER BY");
	q->outs[out].key = key;
	return NULL;
}

/* Returns the call `key` with another value. */
static struct expr *
key_for(struct arena *a, const struct expr *key, struct expr *value)
{
	struct expr *call = arena_dup(a, key, sizeof *key);

	call->args = arena_dup(a, key->args, key->n_args * sizeof *key->args);
	call->args[0] = value;
	return call;
}

static struct expr *
value_of_key(struct sql_bind *b, struct expr *key, const struct expr *like)
{
	struct expr *value = sql_collated_value(b, key);

	value->typmod = like->typmod;
	value->domain = like->domain;
	value->shape = like->shape;
	value->collation = like->collation;
	return value;
}

struct err *
sql_unkey_outputs(struct sql_bind *b, struct sql_query **query)
{
	struct sql_query *q = *query;
	struct sql_out *written = NULL;

	for (uint32_t i = 0; i < q->n_visible; i++) {
		struct sql_out *o = &q->outs[i];

		if (!o->key)
			continue;
		if (!written)
			written = arena_dup(
			    b->arena, q->outs, q->n_visible * sizeof *written);
		o->expr = key_for(b->arena, o->key, o->expr);
		o->key = NULL;
	}
	TRY(sql_key_query(b, query));
	if (!written)
		return NULL;
	TRY(sql_wrap_query(b, query));
	for (uint32_t i = 0; i < q->n_visible; i++) {
		struct expr *column = (*query)->outs[i].expr;

		written[i].expr = written[i].key
				      ? value_of_key(b, column, written[i].expr)
				      : column;
		written[i].key = NULL;
		(*query)->outs[i] = written[i];
	}
	return NULL;
}

/* If x sorts by a collation key, makes *out a hidden output with that key. The
 * key is unique to the value, so it can stand for it in DISTINCT ON too. */
static struct err *
collate_output(struct sql_bind *b, struct sql_query *q,
    const struct sql_order *o, struct expr *x, uint32_t *out)
{
	struct expr *key = x;

	if (q->outs[*out].key)
		return NULL;
	TRY(sql_collated_key(b, o, &key));
	if (key == x)
		return NULL;
	if (*out < q->n_visible && sql_expr_volatile(x))
		return key_in_place(b, q, x, key, *out);
	for (*out = 0; *out < q->n_outs; ++*out)
		if (ex_equal(q->outs[*out].expr, key))
			return NULL;
	q->outs[q->n_outs++] = (struct sql_out){
	    .expr = key, .name = "?sort?", .position = x->position};
	return sql_check_targets(b, q->n_outs);
}

/* ---- ORDER BY and DISTINCT ---- */

struct err *
sql_bind_order(
    struct sql_ectx *c, struct sql_query *q, const struct sql_select *s)
{
	uint32_t room = s->order.n + s->distinct_on.n;
	struct sql_ectx order = *c;
	struct sql_out *outs;

	if (room == 0)
		return NULL;
	TRY(sql_check_targets(c->b, room));
	outs = NEW_N(c->b->arena, struct sql_out, q->n_outs + 2 * room);
	if (q->n_outs)
		memcpy(outs, q->outs, q->n_outs * sizeof *outs);
	q->outs = outs;
	q->sort = NEW_N(c->b->arena, struct sql_sort_key, room);
	order.clause = "ORDER BY";
	for (uint32_t i = 0; i < s->order.n; i++) {
		const struct sql_order *o = &s->order.items[i];
		struct sql_sort_key *k = &q->sort[q->n_sort];
		struct expr *x;

		TRY(find_or_add_output(&order, q, o->expr, &k->out, &x));
		TRY(sql_bind_sort_key(c, o, q->outs[k->out].expr, k));
		TRY(collate_output(c->b, q, o, x, &k->out));
		/* An index may serve it, as it does a condition. */
		if (ex_vec_is_distance(q->outs[k->out].expr))
			sql_routines_in_condition(q->outs[k->out].expr, 0);
		if (!sql_sorts_by(q->sort, q->n_sort, k->out))
			q->n_sort++;
	}
	q->n_ties = s->with_ties ? q->n_sort : 0;
	return NULL;
}

static struct err *
order_mismatch(struct arena *a, int position)
{
	return err_at(ERR(a, ERRCODE_INVALID_COLUMN_REFERENCE,
			  "SELECT DISTINCT ON expressions must match initial "
			  "ORDER BY expressions"),
	    position);
}

/* The keys of DISTINCT ON become the leading sort keys. */
static struct err *
bind_distinct_on(
    struct sql_ectx *c, struct sql_query *q, const struct sql_exprs *on)
{
	struct arena *a = c->b->arena;
	struct sql_sort_key *keys = NEW_N(a, struct sql_sort_key, on->n);
	struct sql_ectx distinct = *c;

	distinct.clause = "DISTINCT ON";
	for (uint32_t i = 0; i < on->n; i++) {
		keys[i].implied = true;
		struct expr *x;

		keys[i].position = sql_expr_position(on->items[i]);
		TRY(find_or_add_output(
		    &distinct, q, on->items[i], &keys[i].out, &x));
		TRY(collate_output(c->b, q, NULL, x, &keys[i].out));
	}
	while (q->n_distinct_on < q->n_sort &&
	       sql_sorts_by(keys, on->n, q->sort[q->n_distinct_on].out))
		q->n_distinct_on++;
	for (const struct sql_sort_key *k = keys; k < keys + on->n; k++) {
		if (sql_sorts_by(q->sort, q->n_distinct_on, k->out))
			continue;
		if (q->n_distinct_on < q->n_sort)
			return order_mismatch(a, k->position);
		TRY(sql_check_equality(a, q->outs[k->out].expr, k->position));
		q->sort[q->n_sort++] = *k;
		q->n_distinct_on++;
	}
	return NULL;
}

struct err *
sql_bind_distinct(
    struct sql_ectx *c, struct sql_query *q, const struct sql_select *s)
{
	for (uint32_t i = 0; q->distinct && i < q->n_visible; i++)
		TRY(sql_check_equality(
		    c->b->arena, q->outs[i].expr, q->outs[i].position));
	return s->distinct_on.n ? bind_distinct_on(c, q, &s->distinct_on)
				: NULL;
}

/* ---- LIMIT ---- */

struct err *
sql_bind_constant(const struct sql_ectx *c, const struct sql_expr *e,
    const char *clause, const char *keyword, struct expr **out)
{
	struct sql_ectx constant = {.b = c->b,
	    .scope = c->scope,
	    .clause = clause,
	    .no_columns = arena_printf(c->b->arena,
		"argument of %s must not contain variables", keyword),
	    .no_columns_state = ERRCODE_INVALID_COLUMN_REFERENCE};

	return sql_bind_expr(&constant, e, out);
}

struct err *
sql_coerce_count(struct sql_bind *b, const char *keyword, struct expr **e)
{
	uint32_t type = (*e)->type;

	if (type != EX_UNKNOWN && type != EX_INT8 &&
	    !sql_can_cast(b->env, type, EX_INT8, EX_ASSIGNMENT))
		return err_at(
		    ERR(b->arena, ERRCODE_DATATYPE_MISMATCH,
			"argument of %s must be type bigint, not type %s",
			keyword, ex_type_format(b->arena, type, -1)),
		    sql_leftmost(*e));
	return sql_coerce(b, *e, EX_INT8, -1, EX_ASSIGNMENT, e);
}

static struct err *
bind_count(struct sql_ectx *c, const struct sql_expr *e, const char *keyword,
    struct expr **out)
{
	if (!e)
		return NULL;
	TRY(sql_bind_constant(c, e, keyword, keyword, out));
	return sql_coerce_count(c->b, keyword, out);
}

struct err *
sql_bind_limit(
    struct sql_ectx *c, struct sql_query *q, const struct sql_select *s)
{
	if (s->with_ties && !s->limit)
		return ERR(c->b->arena,
		    ERRCODE_INVALID_ROW_COUNT_IN_LIMIT_CLAUSE,
		    "row count cannot be null in FETCH FIRST ... WITH TIES "
		    "clause");
	TRY(bind_count(c, s->offset, "OFFSET", &q->offset));
	return bind_count(c, s->limit, "LIMIT", &q->limit);
}
