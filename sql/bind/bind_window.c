/* Window definitions, calls over them, and the layout of the window row.
 *
 * A call registers its OVER clause unbound. The definitions are bound after the
 * rest of the query, in order, since each may copy an earlier one. */
#include "expr/agg/in_range.h"
#include "expr/extension/vector/vector.h"
#include "expr/set.h"
#include "sql/bind/bind_int.h"
#include "sql/bind/collate.h"
#include "sql/bind/equality.h"

#define NONE UINT32_MAX

/* ---- inputs ---- */

static uint32_t
find_input(const struct sql_windows *w, const struct expr *e)
{
	for (uint32_t i = 0; i < w->n_inputs; i++)
		if (ex_equal(w->inputs[i], e))
			return i;
	return NONE;
}

/* Equal expressions share an input, unless they are volatile. */
static struct err *
add_input(
    struct sql_bind *b, struct sql_windows *w, struct expr *e, uint32_t *out)
{
	*out = sql_expr_volatile(e) ? NONE : find_input(w, e);
	if (*out != NONE)
		return NULL;
	TRY(sql_check_targets(b, w->n_inputs + 1));
	w->inputs = arena_more(b->arena, w->inputs, w->n_inputs, &w->inputs_cap,
	    sizeof *w->inputs);
	w->inputs[w->n_inputs] = e;
	*out = w->n_inputs++;
	return NULL;
}

/* ---- calls ---- */

static struct err *
add_spec(struct sql_bind *b, struct sql_query *q, const struct sql_window *def)
{
	struct sql_windows *w;

	if (!q->windows)
		q->windows = NEW(b->arena, struct sql_windows);
	w = q->windows;
	w->specs = arena_more(
	    b->arena, w->specs, w->n_specs, &w->specs_cap, sizeof *w->specs);
	w->specs[w->n_specs++].def = def;
	return sql_check_targets(b, w->n_specs);
}

struct err *
sql_declare_windows(
    struct sql_bind *b, struct sql_query *q, const struct sql_select *s)
{
	for (uint32_t i = 0; i < s->n_windows; i++)
		TRY(add_spec(b, q, &s->windows[i]));
	return NULL;
}

/* Searches the first n windows. */
static uint32_t
find_named(const struct sql_windows *w, uint32_t n, const char *name)
{
	for (uint32_t i = 0; i < n; i++)
		if (w->specs[i].def->name &&
		    strcmp(w->specs[i].def->name, name) == 0)
			return i;
	return NONE;
}

static struct err *
no_such_window(struct arena *a, const char *name, int position)
{
	return err_at(ERR(a, ERRCODE_UNDEFINED_OBJECT,
			  "window \"%s\" does not exist", name),
	    position);
}

static struct err *
find_spec(struct sql_bind *b, struct sql_query *q,
    const struct sql_window *over, uint32_t *out)
{
	uint32_t n = q->windows ? q->windows->n_specs : 0;

	if (over->name) {
		*out = find_named(q->windows, n, over->name);
		return *out == NONE ? no_such_window(
					  b->arena, over->name, over->position)
				    : NULL;
	}
	for (*out = 0; *out < n; ++*out)
		if (sql_window_equal(q->windows->specs[*out].def, over))
			return NULL;
	return add_spec(b, q, over);
}

static struct err *
check_call(struct sql_ectx *c, const struct sql_agg_call *call)
{
	struct arena *a = c->b->arena;

	for (uint32_t i = 0; i < call->n_args; i++) {
		const struct expr *inner = sql_find_window_call(call->args[i]);

		TRY(sql_check_no_set(a, call->args[i], "window"));
		if (inner)
			return err_at(
			    ERR(a, ERRCODE_WINDOWING_ERROR,
				"window function calls cannot be nested"),
			    inner->position);
	}
	if (c->aggs && c->windows)
		return NULL;
	return sql_window_not_allowed(a,
	    c->aggs && c->sets ? "window definitions" : c->clause,
	    call->position);
}

/* An argument is not evaluated for rows that FILTER rejects. */
static struct expr *
filtered(struct arena *a, struct expr *arg, struct expr *filter)
{
	struct expr *pair[2] = {filter, arg};

	if (!filter || arg->n_args == 0 || sql_expr_volatile(filter))
		return arg;
	return ex_op(a, EX_CASE, arg->type, arena_dup(a, pair, sizeof pair), 2);
}

struct err *
sql_add_window_call(struct sql_ectx *c, const struct sql_window *over,
    const struct sql_agg_call *call, struct expr **out)
{
	struct sql_window_call new = {.agg = call->agg,
	    .type = call->type,
	    .n_args = call->n_args,
	    .has_filter = call->filter != NULL};
	struct sql_bind *b = c->b;
	struct sql_windows *w;
	uint32_t k;

	TRY(check_call(c, call));
	TRY(find_spec(b, c->scope->query, over, &new.spec));
	w = c->scope->query->windows;
	for (uint32_t i = 0; i < call->n_args; i++)
		TRY(add_input(b, w,
		    filtered(b->arena, call->args[i], call->filter),
		    &new.inputs[i]));
	if (call->filter)
		TRY(add_input(b, w, call->filter, &new.inputs[call->n_args]));
	for (k = 0; k < w->n_calls; k++)
		if (w->calls[k].agg == new.agg &&
		    w->calls[k].spec == new.spec &&
		    w->calls[k].has_filter == new.has_filter &&
		    !memcmp(w->calls[k].inputs, new.inputs, sizeof new.inputs))
			break;
	if (k == w->n_calls) {
		TRY(sql_check_targets(b, k + 1));
		w->calls = arena_more(
		    b->arena, w->calls, k, &w->calls_cap, sizeof *w->calls);
		w->calls[w->n_calls++] = new;
	}
	*out = sql_call_result(b->arena, SQL_WINDOW_COL + k, call);
	return NULL;
}

struct err *
sql_window_not_allowed(struct arena *a, const char *clause, int position)
{
	return err_at(ERR(a, ERRCODE_WINDOWING_ERROR,
			  "window functions are not allowed in %s", clause),
	    position);
}

/* ---- definitions ---- */

/* Binds the keys that a definition has itself: PARTITION BY, then ORDER BY. */
static struct err *
bind_keys(struct sql_ectx *c, struct sql_windows *w, struct sql_window_spec *s)
{
	const struct sql_window *def = s->def;
	struct sql_ectx key = *c;
	struct expr *e;

	key.windows = false;
	s->keys = NEW_N(c->b->arena, struct sql_sort_key,
	    def->partition.n + def->order.n + 1);
	s->n_partition = def->partition.n;
	s->n_order = def->order.n;
	for (uint32_t i = 0; i < s->n_order; i++) {
		struct sql_sort_key *k = &s->keys[s->n_partition + i];

		TRY(sql_bind_expr(&key, def->order.items[i].expr, &e));
		TRY(sql_settle_text(c->b, e, &e));
		TRY(sql_bind_sort_key(c, &def->order.items[i], e, k));
		TRY(sql_collated_key(c->b, &def->order.items[i], &e));
		TRY(add_input(c->b, w, e, &k->out));
	}
	for (uint32_t i = 0; i < s->n_partition; i++) {
		TRY(sql_bind_expr(&key, def->partition.items[i], &e));
		TRY(sql_settle_text(c->b, e, &e));
		TRY(sql_check_equality(c->b->arena, e,
		    sql_expr_position(def->partition.items[i])));
		TRY(sql_equality_key(c->b, &e));
		TRY(add_input(c->b, w, e, &s->keys[i].out));
	}
	return NULL;
}

static struct err *
copy_base(struct arena *a, const struct sql_window_spec *base,
    struct sql_window_spec *s)
{
	const struct sql_window *def = s->def;
	const struct sql_window_spec *ordered = s->n_order ? s : base;
	struct sql_sort_key *keys;

	if (s->n_partition || (s->n_order && base->n_order))
		return ERR(a, ERRCODE_WINDOWING_ERROR,
		    "cannot override %s clause of window \"%s\"",
		    s->n_partition ? "PARTITION BY" : "ORDER BY", def->base);
	if (base->def->has_frame) {
		struct err *e = ERR(a, ERRCODE_WINDOWING_ERROR,
		    "cannot copy window \"%s\" because it has a frame clause",
		    def->base);

		if (!def->name && !s->n_order && !def->has_frame)
			err_hint(
			    e, "Omit the parentheses in this OVER clause.");
		return e;
	}
	keys = NEW_N(
	    a, struct sql_sort_key, base->n_partition + ordered->n_order + 1);
	memcpy(keys, base->keys, base->n_partition * sizeof *keys);
	memcpy(keys + base->n_partition, ordered->keys + ordered->n_partition,
	    ordered->n_order * sizeof *keys);
	s->keys = keys;
	s->n_partition = base->n_partition;
	s->n_order = ordered->n_order;
	return NULL;
}

static struct err *
coerce_range_offset(struct sql_bind *b, uint32_t key, struct expr **offset)
{
	struct arena *a = b->arena;
	uint32_t have = (*offset)->type, want = ex_offset_type(key, have);
	const char *name = ex_type_format(a, key, -1);
	const struct ex_func *cast;
	struct err *e;

	if (want && (have == want || have == EX_UNKNOWN ||
			ex_find_cast(have, want, EX_IMPLICIT, &cast)))
		return sql_coerce(b, *offset, want, -1, EX_IMPLICIT, offset);
	e = ERR(a, ERRCODE_FEATURE_NOT_SUPPORTED,
	    "RANGE with offset PRECEDING/FOLLOWING is not supported for column "
	    "type %s%s%s",
	    key == EX_VARCHAR ? "text" : name, want ? " and offset type " : "",
	    want ? ex_type_format(a, have, -1) : "");
	if (want)
		err_hint(e, "Cast the offset value to an appropriate type.");
	return err_at(e, sql_leftmost(*offset));
}

static struct err *
bind_frame(struct sql_ectx *c, struct sql_windows *w, struct sql_window_spec *s)
{
	static const char *const units[] = {[SQL_FRAME_RANGE] = "RANGE",
	    [SQL_FRAME_ROWS] = "ROWS",
	    [SQL_FRAME_GROUPS] = "GROUPS"};
	const struct sql_window *def = s->def;
	struct arena *a = c->b->arena;
	const char *unit = units[def->frame.unit];
	bool range = def->frame.unit == SQL_FRAME_RANGE;

	s->frame = def->frame;
	if (range && (def->offsets[0] || def->offsets[1]) && s->n_order != 1)
		return err_at(ERR(a, ERRCODE_WINDOWING_ERROR,
				  "RANGE with offset PRECEDING/FOLLOWING "
				  "requires exactly one ORDER BY column"),
		    def->position);
	if (def->frame.unit == SQL_FRAME_GROUPS && s->n_order == 0)
		return err_at(ERR(a, ERRCODE_WINDOWING_ERROR,
				  "GROUPS mode requires an ORDER BY clause"),
		    def->position);
	for (int i = 0; i < 2; i++) {
		if (!def->offsets[i])
			continue;
		TRY(sql_bind_constant(c, def->offsets[i],
		    arena_printf(a, "window %s", unit), unit, &s->offsets[i]));
		if (range)
			TRY(coerce_range_offset(c->b,
			    w->inputs[s->keys[s->n_partition].out]->type,
			    &s->offsets[i]));
		else
			TRY(sql_coerce_count(c->b, unit, &s->offsets[i]));
	}
	return NULL;
}

static struct err *
bind_spec(struct sql_ectx *c, struct sql_windows *w, uint32_t i)
{
	struct sql_window_spec *s = &w->specs[i];
	const struct sql_window *def = s->def;
	struct arena *a = c->b->arena;
	uint32_t base = def->base ? find_named(w, i, def->base) : NONE;
	struct err *e;

	if (def->name && find_named(w, i, def->name) != NONE)
		return err_at(
		    ERR(a, ERRCODE_WINDOWING_ERROR,
			"window \"%s\" is already defined", def->name),
		    def->position);
	if (def->base && base == NONE)
		return no_such_window(a, def->base, def->position);
	TRY(bind_keys(c, w, s));
	e = def->base ? copy_base(a, &w->specs[base], s) : NULL;
	return e ? err_at(e, def->position) : bind_frame(c, w, s);
}

struct err *
sql_bind_windows(struct sql_ectx *c, struct sql_query *q)
{
	for (uint32_t i = 0; q->windows && i < q->windows->n_specs; i++)
		TRY(bind_spec(c, q->windows, i));
	return NULL;
}

/* ---- the window row ---- */

struct layout {
	struct sql_bind *b;
	struct sql_windows *w;
};

/* Stores only what an argument reads, so that its branches stay lazy. */
static struct err *
store_leaf(struct expr *e, void *arg, struct expr **out)
{
	struct layout *l = arg;
	uint32_t i;

	*out = NULL;
	if (e->node != EX_COLUMN && e->node != EX_PARAM)
		return NULL;
	TRY(add_input(l->b, l->w, e, &i));
	*out = sql_column_for(l->b->arena, i, e);
	return NULL;
}

/* Whether the call needs input i exactly once for each row. */
static bool
is_needed_once(
    const struct sql_windows *w, const struct sql_window_call *c, uint32_t i)
{
	const struct sql_window_spec *s = &w->specs[c->spec];

	if (c->agg->kind == EX_AGG_WINDOW)
		return i == 1;
	return s->frame.bounds[0] == SQL_BOUND_UNBOUNDED && !s->frame.exclude &&
	       !(c->has_filter &&
		   sql_expr_volatile(w->inputs[c->inputs[c->n_args]]));
}

/* A call evaluates an argument each time that it needs the value. Storing it
 * with the row has the same result, unless it is volatile. */
static struct err *
postpone_arguments(struct layout *l, struct sql_window_call *c)
{
	struct sql_rewrite how = {.before = store_leaf, .arg = l};

	for (uint32_t i = 0;
	     i < c->n_args + c->has_filter && i < EX_AGG_ARGS_MAX; i++) {
		struct expr *e = l->w->inputs[c->inputs[i]], *pair[2];

		if (!sql_expr_volatile(e) || is_needed_once(l->w, c, i))
			continue;
		TRY(sql_expr_rewrite(l->b->arena, e, &how, &c->on_demand[i]));
		/* The planner finds volatile calls among the inputs. */
		pair[0] = ex_const(l->b->arena, val_bool(false));
		pair[1] = e;
		l->w->inputs[c->inputs[i]] =
		    sql_node_of(l->b, EX_CASE, e->type, pair, 2, e->position);
	}
	return NULL;
}

/* Columns pass through the window row, and so do set-returning calls and
 * distances that a window sorts by. */
static struct err *
to_input(struct expr *e, void *arg, struct expr **out)
{
	struct layout *l = arg;
	uint32_t i =
	    ex_is_set(e) || (ex_vec_is_distance(e) && !sql_expr_volatile(e))
		? find_input(l->w, e)
		: NONE;

	*out = NULL;
	if (e->node == EX_COLUMN && e->u.col < SQL_WINDOW_COL)
		TRY(add_input(l->b, l->w, e, &i));
	if (i != NONE)
		*out = sql_column_for(l->b->arena, i, e);
	return NULL;
}

static struct err *
to_result(struct expr *e, void *arg, struct expr **out)
{
	struct layout *l = arg;

	*out = NULL;
	if (e->node == EX_COLUMN && e->u.col >= SQL_WINDOW_COL)
		*out = sql_column_for(
		    l->b->arena, l->w->n_inputs + e->u.col - SQL_WINDOW_COL, e);
	return NULL;
}

struct err *
sql_settle_windows(struct sql_bind *b, struct sql_query *q)
{
	struct layout l = {.b = b, .w = q->windows};
	struct sql_rewrite passes[2] = {
	    {.before = to_input, .arg = &l}, {.before = to_result, .arg = &l}};

	if (q->windows && q->windows->n_calls == 0)
		q->windows = NULL;
	for (uint32_t i = 0; q->windows && i < q->windows->n_calls; i++)
		TRY(postpone_arguments(&l, &q->windows->calls[i]));
	for (int pass = 0; q->windows && pass < 2; pass++)
		for (uint32_t i = 0; i < q->n_outs; i++)
			TRY(sql_expr_rewrite(b->arena, q->outs[i].expr,
			    &passes[pass], &q->outs[i].expr));
	return NULL;
}
