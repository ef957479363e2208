/* Boundaries between nested queries, and the values that cross them. */
#include "base/fiber.h"
#include "base/map.h"
#include "sql/bind/bind_int.h"
#include "sql/rewrite/replace.h"

/* An expression gets as much stack as it has at a node. */
#define STACK_RESERVE FIBER_STACK_NODE

struct err *
sql_check_stack(struct arena *a, int position)
{
	if (fiber_stack_left() >= STACK_RESERVE)
		return NULL;
	return err_at(err_hint(ERR(a, ERRCODE_STATEMENT_TOO_COMPLEX,
				   "stack depth limit exceeded"),
			  "The statement nests too many queries and joins."),
	    position);
}

void
sql_note_volatile(struct sql_bind *b)
{
	b->calls_volatile = true;
	if (b->nest.boundary)
		b->nest.boundary->volatile_ = true;
}

struct sql_boundary *
sql_boundary_open(struct sql_bind *b, const struct sql_ectx *c)
{
	struct sql_boundary *x = NEW(b->arena, struct sql_boundary);

	x->up = b->nest.boundary;
	x->depth = x->up ? x->up->depth + 1 : 1;
	if (c && c->scope) {
		x->outer = c->scope->query;
		x->clause = c->clause;
		x->aggs = c->aggs;
	}
	b->nest.boundary = x;
	return x;
}

void
sql_boundary_close(struct sql_bind *b)
{
	struct sql_boundary *x = b->nest.boundary;
	uint32_t n = 0;

	for (uint32_t i = 0; i < x->n_captures; i++)
		if (x->captures[i].uses)
			x->captures[n++] = x->captures[i];
	x->n_captures = n;
	if (x->up)
		x->up->volatile_ |= x->volatile_;
	b->nest.boundary = x->up;
}

void
sql_boundary_need(struct sql_bind *b, struct sql_boundary *on)
{
	if (!on)
		return;
	for (struct sql_boundary *x = b->nest.boundary; x != on; x = x->up) {
		ASSERT(x != NULL);
		on->needed = true;
		if (!x->needs || x->needs->depth < on->depth)
			x->needs = on;
	}
}

struct expr *
sql_capture(struct sql_bind *b, struct sql_boundary *exit, struct expr *e)
{
	struct expr *param = arena_dup(b->arena, e, sizeof *e);
	uint32_t i = 0;

	while (i < exit->n_captures && !ex_equal(exit->captures[i].expr, e))
		i++;
	if (i == exit->n_captures) {
		exit->captures = arena_more(b->arena, exit->captures, i,
		    &exit->captures_cap, sizeof *exit->captures);
		exit->captures[exit->n_captures++] = (struct sql_capture){
		    .slot = b->n_params + ++b->nest.found.n_slots};
	}
	/* Errors about the column point at its first use that remains. */
	if (exit->captures[i].uses++ == 0)
		exit->captures[i].expr = e;
	sql_boundary_need(b, exit);
	param->node = EX_PARAM;
	param->u.param = exit->captures[i].slot;
	param->args = NULL;
	param->n_args = 0;
	return param;
}

/* Returns the index of the capture that e reads, or n_captures. */
static uint32_t
capture_of(const struct sql_boundary *x, const struct expr *e)
{
	uint32_t i = e->node == EX_PARAM ? 0 : x->n_captures;

	while (i < x->n_captures && x->captures[i].slot != e->u.param)
		i++;
	return i;
}

struct filling {
	const struct sql_boundary *from;
	struct expr *const *args;
};

static bool
is_slot(const struct expr *e, void *arg)
{
	const struct filling *f = arg;

	return capture_of(f->from, e) < f->from->n_captures;
}

bool
sql_reads_slots(const struct sql_boundary *from, const struct expr *e)
{
	struct filling f = {.from = from};

	return sql_expr_any(e, is_slot, &f);
}

static struct err *
fill_slot(struct expr *e, void *arg, struct expr **out)
{
	const struct filling *f = arg;
	uint32_t i = capture_of(f->from, e);

	*out = i < f->from->n_captures ? f->args[i] : NULL;
	return NULL;
}

struct expr *
sql_fill_slots(struct arena *a, const struct sql_boundary *from,
    struct expr *const *args, struct expr *e)
{
	struct filling f = {from, args};
	struct sql_rewrite how = {.before = fill_slot, .arg = &f};

	return sql_rewritten(a, e, &how);
}

/* ---- aggregates of an outer query ---- */

struct release {
	struct sql_boundary *from;
	struct map *seen;
};

/* BETWEEN and its like repeat an operand, which was counted as one use. */
static bool
release_slot(const struct expr *e, void *arg)
{
	struct release *r = arg;
	struct sql_boundary *x = r->from;
	const uint32_t i = capture_of(x, e), use[] = {i, (uint32_t)e->position};

	if (i < x->n_captures && x->captures[i].uses &&
	    !map_get(r->seen, MAP_KEY(&use))) {
		map_put(r->seen, MAP_KEY(&use), r);
		x->captures[i].uses--;
	}
	return false;
}

/* Such a subquery reads the slots by itself, where they cannot be replaced. */
static bool
reads_outer_query(const struct expr *e, void *arg)
{
	const struct sql_sub *sub = sql_sub_of(e);

	(void)arg;
	return sub && sub->boundary->needs;
}

/* Returns the boundary to the outer query that an aggregate belongs to, or
 * NULL. */
static struct sql_boundary *
level_of(struct sql_bind *b, const struct expr *inputs)
{
	struct sql_boundary *x = b->nest.boundary;

	if (!x || sql_expr_has(inputs, EX_COLUMN))
		return NULL;
	while (x && !sql_reads_slots(x, inputs))
		x = x->up;
	return x;
}

/* Rewrites n expressions over the base row of the query outside x. */
static void
lift(struct sql_bind *b, struct sql_boundary *x, struct expr **es, uint32_t n)
{
	struct expr **args = NEW_N(b->arena, struct expr *, x->n_captures);

	for (uint32_t i = 0; i < x->n_captures; i++)
		args[i] = x->captures[i].expr;
	for (uint32_t i = 0; i < n; i++)
		es[i] = sql_fill_slots(b->arena, x, args, es[i]);
}

static bool
find_aggregate(const struct expr *e, void *arg)
{
	if (e->node != EX_COLUMN || e->u.col < SQL_AGG_COL)
		return false;
	*(int *)arg = e->position;
	return true;
}

struct err *
sql_place_aggregate(struct sql_ectx *c, struct sql_agg_call *call,
    struct expr *const *written, uint32_t n, struct expr **out)
{
	struct sql_bind *b = c->b;
	struct expr inputs = {.node = EX_COALESCE,
	    .args = NEW_N(b->arena, struct expr *, call->n_args + 1)};
	struct sql_boundary *x;
	struct release release;
	int nested = 0;

	for (uint32_t i = 0; i < call->n_args; i++)
		inputs.args[inputs.n_args++] = call->args[i];
	if (call->filter)
		inputs.args[inputs.n_args++] = call->filter;
	if (!sql_expr_has(&inputs, EX_COLUMN) &&
	    sql_expr_any(&inputs, reads_outer_query, NULL))
		return sql_unsupported_at(b->arena, call->position,
		    "subqueries in an aggregate of an outer query");
	x = level_of(b, &inputs);
	if (x ? !x->aggs : !c->aggs)
		return err_at(
		    ERR(b->arena, ERRCODE_GROUPING_ERROR,
			"%s are not allowed in %s",
			call->agg == &ex_agg_grouping ? "grouping operations"
						      : "aggregate functions",
			x ? x->clause : c->clause),
		    call->position);
	if (!x)
		return sql_add_aggregate(b, c->scope->query, call, out);
	for (uint32_t i = 0; i < call->n_direct; i++)
		if (sql_expr_has(call->direct[i], EX_COLUMN))
			return err_at(
			    ERR(b->arena, ERRCODE_GROUPING_ERROR,
				"outer-level aggregate cannot contain a "
				"lower-level variable in its direct arguments"),
			    sql_leftmost(call->direct[i]));
	/* Uses were counted as written. Since then the call has merged sort
	 * keys with equal arguments, and repeated arguments in collation keys.
	 */
	release = (struct release){x, map_new(b->arena)};
	for (uint32_t i = 0; i < n; i++)
		sql_expr_any(written[i], release_slot, &release);
	if (call->filter)
		sql_expr_any(call->filter, release_slot, &release);
	lift(b, x, inputs.args, inputs.n_args);
	lift(b, x, call->direct, call->n_direct);
	if (sql_expr_any(&inputs, find_aggregate, &nested))
		return err_at(ERR(b->arena, ERRCODE_GROUPING_ERROR,
				  "aggregate function calls cannot be nested"),
		    nested);
	call->args = inputs.args;
	call->filter = inputs.args[call->n_args];
	TRY(sql_add_aggregate(b, x->outer, call, out));
	*out = sql_capture(b, x, *out);
	return NULL;
}
