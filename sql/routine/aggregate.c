/* Calls of aggregates that users define. The gateway computes them: it has no
 * partial states to get from the nodes. */
#include "sql/routine/aggregate.h"

#include "cluster/options.h"
#include "sql/bind/check.h"
#include "sql/bind/user_type.h"
#include "sql/routine/literal_input.h"

/* A call of a support function over the row (state, arguments...). */
struct step {
	struct expr *call; /* NULL: the aggregate has no such function */
	bool strict;
};

struct aggregate {
	struct ex_agg agg;
	const struct cl_routine *routine;
	struct val initial;
	struct step add, remove, finish;
	const struct aggregate *moving; /* or NULL */
};

struct state {
	bool started;
	bool has_value; /* false until a strict step has taken an input */
	uint64_t n_rows;
	struct val value;
	void *bytes;
	size_t cap;
};

/* ---- the definition ---- */

struct str
sql_aggregate_option(const struct cl_routine *r, const char *name)
{
	struct str list = r->options, key, value;

	while (cl_options_next(&list, &key, &value))
		if (str_eq(key, str_c(name)))
			return value.len ? value : STR("");
	return STR_NONE;
}

uint32_t
sql_aggregate_number(const struct cl_routine *r, const char *name)
{
	struct str text = sql_aggregate_option(r, name);
	uint32_t n = 0;

	for (size_t i = 0; i < text.len; i++)
		n = n * 10 + (uint32_t)(text.p[i] - '0');
	return n;
}

/* ---- running ---- */

static const struct aggregate *
aggregate_of(const struct ex_agg *g)
{
	return (const struct aggregate *)(const void *)g;
}

/* v may point into the bytes of the state. */
static void
keep(const struct ex_agg_ctx *c, struct state *s, struct val v)
{
	s->value = v;
	s->has_value = true;
	if (v.null || !val_has_bytes(v.type))
		return;
	if (v.u.s.len >= s->cap) {
		s->cap = s->cap ? 2 * v.u.s.len : v.u.s.len + 1;
		s->bytes = arena_alloc_raw(c->keep, s->cap);
	}
	if (v.u.s.len)
		memmove(s->bytes, v.u.s.p, v.u.s.len);
	s->value.u.s.p = s->bytes;
}

static struct err *
run(const struct ex_agg_ctx *c, const struct step *step, struct val state,
    const struct val *args, struct val *out)
{
	struct val row[EX_AGG_ARGS_MAX + 1] = {state};
	struct ex_ctx ctx = c->ex;

	ctx.row = row;
	ctx.n_row = 1;
	for (uint32_t i = 0; args && i < c->agg->n_args; i++)
		row[ctx.n_row++] = args[i];
	return ex_eval(&ctx, step->call, out);
}

static bool
skips(
    const struct aggregate *g, const struct step *step, const struct val *args)
{
	for (uint32_t i = 0; step->strict && i < g->agg.n_args; i++)
		if (args[i].null)
			return true;
	return false;
}

static struct err *
add_ev(const struct ex_agg_ctx *c, void *state, const struct val *args)
{
	const struct aggregate *g = aggregate_of(c->agg);
	struct state *s = state;
	struct val v;

	if (skips(g, &g->add, args))
		return NULL;
	if (!s->started) {
		s->started = true;
		s->value = g->initial;
		s->has_value = !g->initial.null;
	}
	s->n_rows++;
	if (g->add.strict && !s->has_value) {
		v = args[0];
		v.type = g->initial.type;
	} else {
		TRY(run(c, &g->add, s->value, args, &v));
	}
	if (v.null && g->remove.call)
		return ERR(c->ex.arena, ERRCODE_NULL_VALUE_NOT_ALLOWED,
		    "moving-aggregate transition function must not return "
		    "null");
	keep(c, s, v);
	return NULL;
}

static struct err *
remove_ev(
    const struct ex_agg_ctx *c, void *state, const struct val *args, bool *done)
{
	const struct aggregate *g = aggregate_of(c->agg);
	struct state *s = state;
	struct val v;

	*done = g->remove.call != NULL;
	if (!*done || skips(g, &g->remove, args))
		return NULL;
	if (--s->n_rows == 0) {
		s->started = false;
		return NULL;
	}
	TRY(run(c, &g->remove, s->value, args, &v));
	*done = !v.null;
	keep(c, s, v);
	return NULL;
}

static struct err *
finish_ev(const struct ex_agg_ctx *c, const void *state, struct val *out)
{
	const struct aggregate *g = aggregate_of(c->agg);
	const struct state *s = state;

	*out = s->started ? s->value : g->initial;
	if (g->finish.call)
		TRY(run(c, &g->finish, *out, NULL, out));
	*out = val_copy(c->ex.arena, *out);
	return NULL;
}

static const struct ex_agg_ops ops = {.size = sizeof(struct state),
    .add = add_ev,
    .remove = remove_ev,
    .finish = finish_ev};

const struct cl_routine *
sql_aggregate_routine(const struct ex_agg *g)
{
	return g->ops == &ops ? aggregate_of(g)->routine : NULL;
}

const struct ex_agg *
sql_aggregate_moving(const struct ex_agg *g)
{
	return g->ops == &ops && aggregate_of(g)->moving
		   ? &aggregate_of(g)->moving->agg
		   : g;
}

/* ---- binding ---- */

static struct err *
bind_step(struct sql_bind *b, uint32_t id, struct expr **args, uint32_t n,
    struct step *out)
{
	const struct cl_object *o = cl_find(b->env->catalog, CL_ROUTINE, id);
	uint32_t at[EX_AGG_ARGS_MAX + 1], declared[EX_AGG_ARGS_MAX + 1], i = 0;
	struct sql_match m = {.at = at, .declared = declared};

	if (!id)
		return NULL;
	if (!o && !ex_func(id))
		return ERR(b->arena, ERRCODE_UNDEFINED_FUNCTION,
		    "function with OID %u does not exist", id);
	if (!o) {
		out->strict = ex_func(id)->strict;
		return sql_make_call(b, ex_func(id), args, n, 0, &out->call);
	}
	m.routine = &o->u.routine;
	for (uint32_t k = 0; k < m.routine->n_args && i < n; k++) {
		if (!cl_arg_is_input(&m.routine->args[k]))
			continue;
		at[i] = k;
		declared[i++] = m.routine->args[k].type;
	}
	out->strict = m.routine->strict;
	TRY(sql_routine_call(b, &m, args, n, 0, &out->call));
	out->call = sql_routine_planned(b, out->call);
	return NULL;
}

static struct err *
state_type(struct sql_bind *b, const struct expr *call, uint32_t *type)
{
	const struct cl_routine *r = sql_callable_of(call)->routine;
	uint32_t declared[EX_AGG_ARGS_MAX], actual[EX_AGG_ARGS_MAX];

	for (uint32_t i = 0; i < call->n_args; i++) {
		declared[i] = r->args[i].type;
		actual[i] = call->args[i]->type;
	}
	*type = sql_type_declared(b->env->catalog, *type).type;
	return ex_polymorphic_resolve(
	    b->arena, declared, actual, call->n_args, type);
}

static uint32_t
number(struct arena *a, const struct cl_routine *r, const char *prefix,
    const char *name)
{
	return sql_aggregate_number(r, arena_printf(a, "%s%s", prefix, name));
}

/* `m` is the prefix of the options: "m" for the moving implementation. */
static struct err *
bind_steps(struct sql_bind *b, const struct expr *call, const char *m,
    struct aggregate *g)
{
	struct arena *a = b->arena;
	const struct cl_routine *r = sql_callable_of(call)->routine;
	struct str initial =
	    sql_aggregate_option(r, *m ? "minitcond" : "initcond");
	uint32_t type = number(a, r, m, "stype"), n = call->n_args + 1;
	struct expr *row[EX_AGG_ARGS_MAX + 1];

	g->routine = r;
	g->agg = (struct ex_agg){.id = call->u.func->id,
	    .name = call->u.func->name,
	    .ops = &ops,
	    .ret = call->type,
	    .n_args = (uint8_t)call->n_args};
	TRY(state_type(b, call, &type));
	g->initial = val_null(type);
	if (initial.p)
		TRY(sql_literal_read(b, type, -1, initial, &g->initial));
	row[0] = ex_column(a, 0, type, -1);
	for (uint32_t i = 1; i < n; i++)
		row[i] = ex_column(a, i, call->args[i - 1]->type, -1);
	TRY(bind_step(b, number(a, r, m, "sfunc"), row, n, &g->add));
	TRY(bind_step(b, number(a, r, m, "invfunc"), row, n, &g->remove));
	for (uint32_t i = 1; i < n; i++)
		row[i] = ex_const(a, val_null(row[i]->type));
	return bind_step(b, number(a, r, m, "finalfunc"), row,
	    number(a, r, m, "finalfunc_extra") ? n : 1, &g->finish);
}

/* As in PostgreSQL, volatile inputs rule out the moving implementation. */
static bool
may_move(struct sql_ectx *c, const struct sql_expr *e, const struct expr *call)
{
	const struct cl_routine *r = sql_callable_of(call)->routine;
	struct expr *filter;

	if (!e->u.call->over || !sql_aggregate_number(r, "minvfunc"))
		return false;
	for (uint32_t i = 0; i < call->n_args; i++)
		if (sql_expr_volatile(call->args[i]))
			return false;
	return !e->u.call->filter ||
	       (!sql_check_self_contained(c->b->arena, e->u.call->filter, "") &&
		   !sql_bind_expr(c, e->u.call->filter, &filter) &&
		   !sql_expr_volatile(filter));
}

struct err *
sql_bind_stored_aggregate(struct sql_ectx *c, const struct sql_expr *e,
    const struct sql_match *m, struct expr **args, uint32_t n,
    struct expr **out)
{
	struct sql_bind *b = c->b;
	struct aggregate *g = NEW(b->arena, struct aggregate), *moving;
	struct expr *call;

	if (e->u.call->arg_names && !e->u.call->over)
		return err_at(ERR(b->arena, ERRCODE_FEATURE_NOT_SUPPORTED,
				  "aggregates cannot use named arguments"),
		    e->position);
	TRY(sql_routine_call(b, m, args, n, e->position, &call));
	if (call->n_args > EX_AGG_ARGS_MAX)
		return sql_unsupported_at(b->arena, e->position,
		    "aggregates with this many arguments");
	TRY(bind_steps(b, call, "", g));
	if (may_move(c, e, call)) {
		g->moving = moving = NEW(b->arena, struct aggregate);
		TRY(bind_steps(b, call, "m", moving));
	}
	return sql_bind_aggregate_of(c, e, &g->agg, call, out);
}
