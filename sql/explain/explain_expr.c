/* Bound expressions as text, the way EXPLAIN shows them. */
#include "expr/array/syntax.h"
#include "expr/corrected.h"
#include "expr/extension/extension.h"
#include "expr/guarded.h"
#include "expr/null_on_error.h"
#include "expr/op.h"
#include "expr/record/record.h"
#include "expr/text/order_key.h"
#include "expr/text/tailoring.h"
#include "sql/exec/exec_int.h"
#include "sql/explain/explain_search.h"

/* Deeper parts are shown as "...". */
#define SHOWN_DEPTH 60
/* So is the rest of a long text: shared values can make it exponential. */
#define SHOWN_BYTES (1u << 20)
/* A longer list that the query does not spell out is only counted. */
#define SHOWN_ITEMS 4u

/* An enclosing EX_LET, EX_ANY_OF or EX_ALL_OF. */
struct scope {
	const struct expr *e;
	const struct scope *up;
};

struct shown {
	struct arena *arena;
	const struct sql_query *q;
	bool grouped;
	int depth;
	const struct scope *scope;
};

static void show(struct buf *b, struct shown *s, const struct expr *e);

static void
list(struct buf *b, struct shown *s, const struct expr *e, uint32_t from,
    const char *between)
{
	for (uint32_t i = from; i < e->n_args; i++) {
		if (i > from)
			buf_str(b, str_c(between));
		show(b, s, e->args[i]);
	}
}

static void
show_const(struct buf *b, struct shown *s, struct val v)
{
	const char *type = ex_type_format(s->arena, v.type, -1);
	struct buf text;

	if (v.null) {
		buf_printf(b, "NULL::%s", type);
		return;
	}
	buf_init(&text, s->arena);
	ex_out_in_message(&text, &ex_env_default, v);
	switch (v.type) {
	case EX_BOOL:
		buf_str(b, v.u.b ? STR("true") : STR("false"));
		return;
	case EX_INT4:
		buf_str(b, buf_view(&text));
		return;
	default:
		break;
	}
	buf_u8(b, '\'');
	for (size_t i = 0; i < text.len; i++) {
		if (text.p[i] == '\'')
			buf_u8(b, '\'');
		buf_u8(b, text.p[i]);
	}
	buf_printf(b, "'::%s", type);
}

static void
show_base_column(struct buf *b, struct shown *s, uint32_t pos)
{
	const struct sql_rel *r;
	const struct sql_rel_col *col;

	if (!s->q || !sql_query_column(s->q, pos, &r, &col)) {
		if (s->q && s->q->kind != SQL_SELECT_PLAIN &&
		    pos < s->q->n_outs)
			buf_str(b, str_c(s->q->outs[pos].name));
		else
			buf_printf(b, "column%u", pos + 1);
		return;
	}
	if (s->q->n_rels > 1)
		buf_printf(b, "%s.", r->name);
	buf_str(b, str_c(col->name));
}

static void
show_agg(struct buf *b, struct shown *s, const struct sql_agg_call *c)
{
	bool plain = c->agg->kind == EX_AGG_PLAIN, grouped = s->grouped;
	struct expr args = {.n_args = plain ? c->agg->n_args : c->n_direct,
	    .args = plain ? c->args : c->direct};

	s->grouped = !plain;
	buf_printf(b, "%s(%s", ex_member_name(c->agg->name),
	    c->distinct ? "DISTINCT " : "");
	if (c->agg->id == EX_AGG_COUNT_STAR)
		buf_u8(b, '*');
	list(b, s, &args, 0, ", ");
	s->grouped = false;
	for (uint32_t i = 0; !c->distinct && i < c->n_order; i++) {
		buf_str(b, i       ? STR(", ")
			   : plain ? STR(" ORDER BY ")
				   : STR(") WITHIN GROUP (ORDER BY "));
		show(b, s, c->args[c->order[i].out]);
		if (c->order[i].desc)
			buf_str(b, STR(" DESC"));
	}
	buf_u8(b, ')');
	if (c->filter) {
		buf_str(b, STR(" FILTER (WHERE "));
		show(b, s, c->filter);
		buf_u8(b, ')');
	}
	s->grouped = grouped;
}

static void
show_column(struct buf *b, struct shown *s, const struct expr *e)
{
	const struct sql_query *q = s->q;
	uint32_t i = e->u.col;

	if (!s->grouped || !q || i >= q->n_aggs + q->n_groups) {
		show_base_column(b, s, i);
	} else if (i < q->n_aggs) {
		show_agg(b, s, &q->aggs[i]);
	} else {
		s->grouped = false;
		show(b, s, q->groups[i - q->n_aggs]);
		s->grouped = true;
	}
}

static void
show_cast(struct buf *b, struct shown *s, const struct expr *e)
{
	buf_u8(b, '(');
	show(b, s, e->args[0]);
	buf_printf(b, ")::%s",
	    ex_type_format(s->arena, e->type,
		e->typmod == EX_TYPMOD_NULL_ON_ERROR ? -1 : e->typmod));
}

static const char *
prefix_name(const struct ex_func *f)
{
	const struct ex_op *op;

	for (size_t i = 0; (op = ex_op_at(i)) != NULL; i++)
		if (op->func == f->id && !op->left)
			return op->name;
	return NULL;
}

/* A constant that is compared with an order key is one too. */
static void
show_operand(struct buf *b, struct shown *s, const struct expr *e,
    const struct expr *other)
{
	struct expr plain = *e;

	if (e->node != EX_CONST || e->u.con.null ||
	    !ex_order_key_suits(e->type) ||
	    !ex_order_key_operand(other, &(struct str){0})) {
		show(b, s, e);
		return;
	}
	plain.u.con.u.s = ex_order_key_text(e->u.con.u.s);
	show(b, s, &plain);
}

static void
show_call(struct buf *b, struct shown *s, const struct expr *e)
{
	const struct ex_op *infix = e->n_args == 2 && e->u.func->n_args == 2
					? ex_op_of(ex_form_15(e->u.func))
					: NULL;
	const char *op = infix            ? infix->name
			 : e->n_args == 1 ? prefix_name(e->u.func)
					  : NULL;
	const struct expr *search = sql_search_as_written(s->arena, e);
	const struct ex_func *cast;
	struct str locale;

	if (op) {
		buf_u8(b, '(');
		if (e->n_args == 2) {
			show_operand(b, s, e->args[0], e->args[1]);
			buf_u8(b, ' ');
		}
		buf_printf(b, "%s ", op);
		show_operand(b, s, e->args[e->n_args - 1], e->args[0]);
		buf_u8(b, ')');
		return;
	}
	if (ex_order_key_operand(e, &locale)) {
		buf_u8(b, '(');
		show(b, s, e->args[0]);
		buf_printf(b, " COLLATE \"%.*s\")",
		    STR_FMT(ex_tailored_locale(locale)));
		return;
	}
	if (e->n_args > 0 &&
	    ex_find_cast(e->args[0]->type, e->type, EX_EXPLICIT, &cast) &&
	    cast == e->u.func) {
		show_cast(b, s, e);
		return;
	}
	if (search)
		e = search;
	buf_printf(b, "%s(", ex_member_name(ex_form_15(e->u.func)->name));
	list(b, s, e, 0, ", ");
	buf_u8(b, ')');
}

static void
show_case(struct buf *b, struct shown *s, const struct expr *e)
{
	buf_str(b, STR("CASE"));
	for (uint32_t i = 0; i + 1 < e->n_args; i += 2) {
		buf_str(b, STR(" WHEN "));
		show(b, s, e->args[i]);
		buf_str(b, STR(" THEN "));
		show(b, s, e->args[i + 1]);
	}
	if (e->n_args % 2) {
		buf_str(b, STR(" ELSE "));
		show(b, s, e->args[e->n_args - 1]);
	}
	buf_str(b, STR(" END"));
}

/* (a <between> b <between> ...)<after> */
static void
show_parts(struct buf *b, struct shown *s, const struct expr *e,
    const char *between, const char *after)
{
	buf_u8(b, '(');
	list(b, s, e, 0, between);
	buf_printf(b, "%s)", after);
}

static void
show_named(
    struct buf *b, struct shown *s, const struct expr *e, const char *name)
{
	buf_str(b, str_c(name));
	show_parts(b, s, e, ", ", "");
}

/* Whether e lists the values of a batch, a key filter or a subquery. */
static bool
is_long_batch(const struct expr *e, uint32_t from)
{
	if (e->n_args - from <= SHOWN_ITEMS || e->position > 0)
		return false;
	for (uint32_t i = from; e->node == EX_IN && i < e->n_args; i++)
		if (e->args[i]->node != EX_CONST || e->args[i]->position > 0)
			return false;
	return true;
}

static void
show_batch_of_arms(struct buf *b, struct shown *s, const struct expr *e)
{
	buf_u8(b, '(');
	show(b, s, e->args[0]);
	buf_printf(b, " OR %u more)", e->n_args - 1);
}

static void
show_in(struct buf *b, struct shown *s, const struct expr *e)
{
	buf_u8(b, '(');
	show(b, s, e->args[0]);
	buf_str(b, STR(" IN ("));
	if (is_long_batch(e, 1))
		buf_printf(b, "%u values", e->n_args - 1);
	else
		list(b, s, e, 1, ", ");
	buf_str(b, STR("))"));
}

static void
show_subscripts(struct buf *b, struct shown *s, const struct expr *e)
{
	bool slice = e->u.func->id == EX_FN_SLICE;

	show(b, s, e->args[0]);
	for (uint32_t i = 1; i < e->n_args; i++) {
		const struct expr *x = e->args[i];

		buf_u8(b, slice && i % 2 == 0 ? ':' : '[');
		if (x->node != EX_CONST || x->type != EX_INT8 || x->u.con.null)
			show(b, s, x);
		else if (x->u.con.u.i != EX_NO_BOUND)
			buf_printf(b, "%d", (int)x->u.con.u.i);
		if (!slice || i % 2 == 0)
			buf_u8(b, ']');
	}
}

static void
show_field(struct buf *b, struct shown *s, const struct expr *e)
{
	const struct ex_shape *shape = e->args[0]->shape;
	uint32_t i = (uint32_t)e->args[1]->u.con.u.i;
	struct ex_user_type t;

	if (!shape && ex_user_type(s->arena, e->args[0]->type, &t))
		shape = &t.shape;
	buf_u8(b, '(');
	show(b, s, e->args[0]);
	if (shape && i < shape->n)
		buf_printf(b, ").%s", shape->fields[i].name);
	else
		buf_printf(b, ").f%u", i + 1);
}

/* A call, which may stand for array or record syntax. */
static void
show_syntax(struct buf *b, struct shown *s, const struct expr *e)
{
	switch (e->u.func->id) {
	case EX_FN_ARRAY:
		buf_str(b, STR("ARRAY["));
		list(b, s, e, 0, ", ");
		buf_u8(b, ']');
		break;
	case EX_FN_ELEMENT:
	case EX_FN_SLICE:
	case EX_FN_JSONB_ELEMENT:
		show_subscripts(b, s, e);
		break;
	case EX_FN_ROW:
	case EX_FN_NAMED_ROW:
		show_named(b, s, e, "ROW");
		break;
	case EX_FN_FIELD:
		show_field(b, s, e);
		break;
	case EX_FN_ROW_IS_NULL:
		show_parts(b, s, e, "", " IS NULL");
		break;
	case EX_FN_ROW_IS_NOT_NULL:
		show_parts(b, s, e, "", " IS NOT NULL");
		break;
	default:
		show_call(b, s, e);
		break;
	}
}

/* The last argument of e, in which EX_BOUND refers to the others. */
static void
show_body(struct buf *b, struct shown *s, const struct expr *e)
{
	struct scope scope = {e, s->scope};

	s->scope = &scope;
	show(b, s, e->args[e->n_args - 1]);
	s->scope = scope.up;
}

/* A shared value is shown at each use. */
static void
show_bound(struct buf *b, struct shown *s, const struct expr *e)
{
	const struct scope *scope = s->scope;
	bool each = scope->e->node != EX_LET && e->u.col == 1;

	if (each)
		buf_str(b,
		    scope->e->node == EX_ANY_OF ? STR("ANY (") : STR("ALL ("));
	s->scope = scope->up;
	show(b, s, scope->e->args[e->u.col]);
	s->scope = scope;
	if (each)
		buf_u8(b, ')');
}

static void
show_test(struct buf *b, struct shown *s, const struct expr *e)
{
	switch (e->node) {
	case EX_IS_NULL:
		show_parts(b, s, e, "", " IS NULL");
		break;
	case EX_IS_NOT_NULL:
		show_parts(b, s, e, "", " IS NOT NULL");
		break;
	case EX_IS_TRUE:
		show_parts(b, s, e, "", " IS TRUE");
		break;
	case EX_IS_NOT_TRUE:
		show_parts(b, s, e, "", " IS NOT TRUE");
		break;
	case EX_IS_FALSE:
		show_parts(b, s, e, "", " IS FALSE");
		break;
	case EX_IS_NOT_FALSE:
		show_parts(b, s, e, "", " IS NOT FALSE");
		break;
	case EX_DISTINCT:
		show_parts(b, s, e, " IS DISTINCT FROM ", "");
		break;
	default:
		show_parts(b, s, e, " IS NOT DISTINCT FROM ", "");
		break;
	}
}

static void
show_node(struct buf *b, struct shown *s, const struct expr *e)
{
	/* A sample (nested.h) stands for a value that is not known yet. */
	if (e->position < 0 && e->n_args == 0) {
		if (e->position == -1)
			buf_u8(b, '?');
		else
			buf_printf(b, "$%d", -1 - e->position);
		return;
	}
	if (sql_sub_of(e)) {
		buf_printf(b, "(SubPlan %u)", sql_sub_of(e)->number + 1);
		return;
	}
	switch (e->node) {
	case EX_CONST:
		show_const(b, s, e->u.con);
		break;
	case EX_COLUMN:
		show_column(b, s, e);
		break;
	case EX_PARAM:
		buf_printf(b, "$%u", e->u.param);
		break;
	case EX_CALL:
		show_syntax(b, s, e);
		break;
	case EX_SPREAD:
		buf_str(b, STR("VARIADIC "));
		show(b, s, e->args[0]);
		break;
	case EX_LET:
	case EX_ANY_OF:
	case EX_ALL_OF:
		show_body(b, s, e);
		break;
	case EX_BOUND:
		show_bound(b, s, e);
		break;
	case EX_AND:
		show_parts(b, s, e, " AND ", "");
		break;
	case EX_OR:
		if (is_long_batch(e, 0))
			show_batch_of_arms(b, s, e);
		else
			show_parts(b, s, e, " OR ", "");
		break;
	case EX_NOT:
		buf_str(b, STR("(NOT "));
		list(b, s, e, 0, "");
		buf_u8(b, ')');
		break;
	case EX_CASE:
		show_case(b, s, e);
		break;
	case EX_COALESCE:
		show_named(b, s, e, "COALESCE");
		break;
	case EX_NULLIF:
		show_named(b, s, e, "NULLIF");
		break;
	case EX_GREATEST:
		show_named(b, s, e, "GREATEST");
		break;
	case EX_LEAST:
		show_named(b, s, e, "LEAST");
		break;
	case EX_IN:
		show_in(b, s, e);
		break;
	case EX_TYPMOD:
		show_cast(b, s, e);
		break;
	default:
		show_test(b, s, e);
		break;
	}
}

static void
show(struct buf *b, struct shown *s, const struct expr *e)
{
	if (s->depth >= SHOWN_DEPTH || b->len > SHOWN_BYTES) {
		buf_str(b, STR("..."));
		return;
	}
	s->depth++;
	show_node(b, s, e);
	s->depth--;
}

const char *
sql_expr_text(struct arena *a, const struct sql_query *q, const struct expr *e,
    bool grouped)
{
	struct shown s = {.arena = a, .q = q, .grouped = grouped};
	struct buf b;

	buf_init(&b, a);
	show(&b, &s, e);
	return buf_cstr(&b);
}
