/* The registry of aggregates, and the operations that all of them share. */
#include "expr/agg/agg_int.h"
#include "expr/agg/agg_series.h"
#include "expr/extension/extension.h"
#include "expr/guarded.h"
#include "expr/resolve_parts.h"

#define STATE_FORMAT 1

static const struct ex_aggs *const tables[] = {&ex_aggs_exact, &ex_aggs_value,
    &ex_aggs_float, &ex_aggs_collect, &ex_aggs_ordered, &ex_aggs_series};
#define N_TABLES (sizeof tables / sizeof *tables)

const struct ex_agg ex_agg_grouping = {
    .name = "GROUPING", .kind = EX_AGG_GROUPING, .ret = EX_INT4};

const struct ex_agg *
ex_agg_at(size_t n)
{
	for (size_t i = 0; i < N_TABLES; n -= tables[i++]->n)
		if (n < tables[i]->n)
			return &tables[i]->p[n];
	return ex_extension_agg_at(n);
}

const struct ex_agg *
ex_agg(uint32_t id)
{
	const struct ex_agg *g;

	for (size_t i = 0; i < N_TABLES; i++)
		for (size_t k = 0; k < tables[i]->n; k++)
			if (tables[i]->p[k].id == id)
				return &tables[i]->p[k];
	for (size_t i = 0; (g = ex_extension_agg_at(i)); i++)
		if (g->id == id)
			return g;
	return NULL;
}

static bool
is_named(const struct ex_agg *g, struct str name)
{
	return name.len && g->name[0] == name.p[0] &&
	       str_eq(str_c(g->name), name);
}

bool
ex_agg_exists(struct str name)
{
	const struct ex_extension *x;

	for (size_t i = 0; i < N_TABLES; i++)
		for (size_t k = 0; k < tables[i]->n; k++)
			if (is_named(&tables[i]->p[k], name))
				return true;
	for (size_t at = 0; (x = ex_extension_next_with(name, &at));)
		for (size_t k = 0; k < x->n_aggs; k++)
			if (str_eq(
				name, str_c(ex_member_name(x->aggs[k].name))))
				return true;
	return false;
}

static void
add_candidate(struct ex_candidates *c, const struct ex_agg *g, uint32_t n)
{
	bool variadic = g->kind == EX_AGG_HYPOTHETICAL;
	uint32_t *want;

	if (variadic ? n == 0 : g->n_args != n)
		return;
	want = ex_candidate_add(c, g);
	for (uint32_t k = 0; k < n; k++)
		want[k] = variadic ? EX_ANY : g->args[k];
}

void
ex_collect_aggs(struct ex_candidates *list, const struct ex_call_form *c)
{
	const struct ex_agg *g;

	for (size_t i = 0; (g = ex_agg_at(i)); i++)
		if (is_named(g, c->name))
			add_candidate(list, g, c->n);
}

/* One call of a member of struct ex_agg_ops, with the arguments that it takes.
 */
struct operation {
	enum { ADD, REMOVE, FINISH, FINISH_SORTED, ENCODE, COMBINE } kind;
	const struct ex_agg_ctx *c;
	union {
		void *changed;
		const void *read;
		struct ex_agg_input *sorted;
	} state;
	const struct val *args;
	union {
		bool *done;
		struct val *out;
		struct buf *to;
		struct cur *from;
	} u;
};

static struct err *
dispatch(void *arg)
{
	const struct operation *o = arg;
	const struct ex_agg_ops *ops = o->c->agg->ops;

	switch (o->kind) {
	case ADD:
		return ops->add(o->c, o->state.changed, o->args);
	case REMOVE:
		return ops->remove(o->c, o->state.changed, o->args, o->u.done);
	case FINISH:
		return ops->finish(o->c, o->state.read, o->u.out);
	case FINISH_SORTED:
		return ops->finish_sorted(o->c, o->state.sorted, o->u.out);
	case ENCODE:
		return ops->encode(o->c, o->state.read, o->u.to);
	case COMBINE:
		return ops->combine(o->c, o->state.changed, o->u.from);
	}
	UNREACHABLE();
}

static inline struct err *
operate(struct operation *o)
{
	return ex_guarded(o->c->ex.arena, o->c->ex.env, dispatch, o);
}

/* Counting, adding or comparing one integer costs less than a guard. */
static inline bool
is_integer_step(const struct ex_agg *g, const struct val *args)
{
	uint32_t type = g->n_args == 1 ? args[0].type : 0;

	return g->ops->encode &&
	       (g->n_args == 0 || type == EX_INT4 || type == EX_INT8 ||
		   type == EX_INT2 || type == EX_DATE || type == EX_TIMESTAMP ||
		   type == EX_TIMESTAMPTZ);
}

struct err *
ex_agg_add_row(const struct ex_agg_ctx *c, void *state, const struct val *args)
{
	if (is_integer_step(c->agg, args))
		return c->agg->ops->add(c, state, args);
	return operate(&(struct operation){ADD, c, {state}, args, {NULL}});
}

struct err *
ex_agg_remove(
    const struct ex_agg_ctx *c, void *state, const struct val *args, bool *done)
{
	*done = true;
	if (ex_agg_skips(c->agg, args))
		return NULL;
	if (c->agg->ops->remove)
		return operate(
		    &(struct operation){REMOVE, c, {state}, args, {done}});
	*done = false;
	return NULL;
}

struct err *
ex_agg_finish(const struct ex_agg_ctx *c, const void *state, struct val *out)
{
	*out = val_null(c->type);
	TRY(operate(
	    &(struct operation){FINISH, c, {.read = state}, .u.out = out}));
	out->type = c->type;
	return NULL;
}

struct err *
ex_agg_finish_sorted(
    const struct ex_agg_ctx *c, struct ex_agg_input *in, struct val *out)
{
	return operate(&(struct operation){
	    FINISH_SORTED, c, {.sorted = in}, .u.out = out});
}

/* ---- partial states ---- */

bool
ex_agg_is_partial(const struct ex_agg *g)
{
	return g->kind == EX_AGG_PLAIN && g->ops->encode;
}

bool
ex_agg_accepts(
    const struct ex_agg *g, const uint32_t *types, uint32_t n, uint32_t type)
{
	const struct ex_type *t = ex_type(type);

	if (!ex_agg_is_partial(g) || n != g->n_args || !t)
		return false;
	if (ex_agg_extreme(g))
		return types[0] == type && t->cmp && t->row_enc && t->row_dec;
	if (g->ops == &ex_agg_any_value)
		return types[0] == type && t->row_enc && t->row_dec;
	if (ex_agg_picks_by_time(g))
		return types[0] == type && types[1] == g->args[1] &&
		       t->row_enc && t->row_dec;
	for (uint32_t i = 0; i < n; i++)
		if (g->args[i] != EX_ANY && g->args[i] != types[i])
			return false;
	return type == g->ret;
}

int64_t
ex_agg_read_count(struct cur *in, int64_t have)
{
	uint64_t n = cur_varint(in);

	if (n <= (uint64_t)(INT64_MAX / 2 - have))
		return (int64_t)n;
	in->bad = true;
	return 0;
}

struct err *
ex_agg_encode(const struct ex_agg_ctx *c, const void *state, struct buf *b)
{
	ASSERT(ex_agg_is_partial(c->agg));
	buf_u8(b, STATE_FORMAT);
	return operate(
	    &(struct operation){ENCODE, c, {.read = state}, .u.to = b});
}

struct err *
ex_agg_combine(const struct ex_agg_ctx *c, void *state, struct str bytes)
{
	struct cur in = cur_of(bytes);

	ASSERT(ex_agg_is_partial(c->agg));
	if (cur_u8(&in) == STATE_FORMAT) {
		TRY(operate(
		    &(struct operation){COMBINE, c, {state}, .u.from = &in}));
		if (cur_done(&in))
			return NULL;
	}
	return ERR(c->ex.arena, ERRCODE_PROTOCOL_VIOLATION,
	    "malformed partial state of aggregate %s", c->agg->name);
}
