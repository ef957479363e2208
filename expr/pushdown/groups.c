#include "expr/pushdown/groups.h"

#include "expr/guarded.h"
#include "expr/pushdown/batch.h"
#include "expr/pushdown/keymap.h"
#include "expr/series/aggregate.h"

/* Of a computed row: a key that points to no bytes, and the framing. */
#define KEY_BYTES 12u
#define ROW_BYTES 8u
/* A page has room for so many small groups. */
#define NARROW_KEYS 32768u
/* Setting up batches pays only after so many rows. */
#define UNQUEUED_ROWS 128u
#define QUEUE_BYTES   (64u << 10)

struct call {
	const struct ex_program_agg *def;
	struct ex_agg_ctx ctx;
	size_t offset;   /* of its state */
	uint32_t column; /* 1 + its only argument, if a column and no FILTER */
	const struct val *batch_args;
};

struct ex_groups {
	struct arena *parent;
	struct arena *arena; /* of what keys and states point to */
	struct arena *table; /* its child, of the rest */
	const struct ex_program *p;
	struct call *calls;
	size_t states_size;
	struct ex_keymap *map;
	uint8_t **groups; /* each has its states, then its key values */
	uint32_t n, cap;
	struct val *keys; /* of the present row */
	struct val args[EX_AGG_ARGS_MAX];
	uint8_t *states;  /* of the last row's group */
	uint64_t returns; /* rows that went to another group than the newest */
	bool has_bytes;   /* a key may point to some */
	/* If the only key is an integer: its bounds, and the groups that were
	 * created between them. */
	bool by_integer;
	int64_t min, max;
	uint32_t between;
	const struct val **batch_keys; /* NULL until batches are considered */
	struct ex_batch *batch;        /* NULL: they are not possible */
	struct arena *queue; /* of the queued rows; NULL: none are queued yet */
	uint32_t n_queued;
	uint64_t n_unqueued;
};

struct ex_groups *
ex_groups_new(struct arena *parent, const struct ex_program *p)
{
	struct arena *a = arena_new(parent, "partial groups");
	struct ex_groups *g = NEW(a, struct ex_groups);
	uint32_t *types = NEW_N(parent, uint32_t, p->n_keys + 1);

	ASSERT(p->kind == EX_PROGRAM_GROUP);
	g->parent = parent;
	g->arena = a;
	g->table = arena_new(a, "partial groups");
	g->p = p;
	g->calls = NEW_N(parent, struct call, p->n_aggs + 1);
	for (uint32_t i = 0; i < p->n_aggs; i++) {
		g->calls[i] = (struct call){.def = &p->aggs[i],
		    .ctx = {.agg = p->aggs[i].agg,
			.type = p->aggs[i].type,
			.keep = a},
		    .offset = g->states_size};
		if (p->aggs[i].n_args == 1 && !p->aggs[i].filter &&
		    p->aggs[i].args[0]->node == EX_COLUMN)
			g->calls[i].column = p->aggs[i].args[0]->u.col + 1;
		g->states_size += ex_agg_size(p->aggs[i].agg);
	}
	for (uint32_t i = 0; i < p->n_keys; i++) {
		types[i] = p->keys[i].e->type;
		g->has_bytes |= val_has_bytes(types[i]);
	}
	g->by_integer = p->n_keys == 1 && ex_is_int_ordered(types[0]);
	g->min = INT64_MAX;
	g->max = INT64_MIN;
	g->map = ex_keymap_new(g->table, types, p->n_keys, 0);
	g->keys = NEW_N(parent, struct val, p->n_keys + 1);
	return g;
}

static struct val *
keys_of(const struct ex_groups *g, uint32_t i)
{
	return (void *)(g->groups[i] + g->states_size);
}

static uint8_t *
find_group(struct ex_groups *g)
{
	uint32_t i = ex_keymap_add(g->map, g->keys), n_keys = g->p->n_keys;

	g->returns += i + 1 < g->n;
	if (i < g->n)
		return g->groups[i];
	if (g->by_integer && !g->keys->null) {
		int64_t key = g->keys->u.i;

		g->between += key > g->min && key < g->max;
		g->min = key < g->min ? key : g->min;
		g->max = key > g->max ? key : g->max;
	}
	g->groups =
	    arena_more(g->table, g->groups, i, &g->cap, sizeof *g->groups);
	g->groups[i] =
	    arena_alloc(g->table, g->states_size + n_keys * sizeof *g->keys);
	for (uint32_t k = 0; k < n_keys; k++)
		keys_of(g, i)[k] =
		    g->has_bytes ? val_copy(g->arena, g->keys[k]) : g->keys[k];
	return g->groups[g->n++];
}

static struct err *
add_computed(struct ex_groups *g, const struct call *c,
    const struct ex_ctx *ctx, void *state)
{
	bool yes = true;

	if (c->def->filter)
		TRY(ex_test(ctx, c->def->filter, &yes));
	if (!yes)
		return NULL;
	for (uint32_t k = 0; k < c->def->n_args; k++)
		TRY(ex_program_eval(ctx, c->def->args[k], &g->args[k]));
	return ex_agg_add(&c->ctx, state, g->args);
}

static inline struct err *
add_to_states(struct ex_groups *g, const struct ex_ctx *ctx)
{
	const struct call *end = g->calls + g->p->n_aggs;
	uint8_t *states = g->states;

	for (struct call *c = g->calls; c < end; c++) {
		if (c->ctx.ex.arena != ctx->arena)
			c->ctx.ex = (struct ex_ctx){
			    .arena = ctx->arena, .env = ctx->env};
		TRY(c->column ? ex_agg_add(&c->ctx, states + c->offset,
				    &ctx->row[c->column - 1])
			      : add_computed(g, c, ctx, states + c->offset));
	}
	return NULL;
}

struct err *
ex_groups_add(struct ex_groups *g, const struct ex_ctx *ctx)
{
	const struct ex_program *p = g->p;

	for (uint32_t i = 0; i < p->n_keys; i++)
		TRY(ex_program_eval(ctx, p->keys[i].e, &g->keys[i]));
	if (p->n_keys || !g->n)
		g->states = find_group(g);
	return add_to_states(g, ctx);
}

struct err *
ex_groups_add_again(struct ex_groups *g, const struct ex_ctx *ctx)
{
	return add_to_states(g, ctx);
}

struct err *
ex_groups_add_numbers(struct ex_groups *g, const struct ex_numbers *args)
{
	for (uint32_t i = 0; i < g->p->n_aggs; i++)
		TRY(ex_agg_add_numbers(&g->calls[i].ctx,
		    g->states + g->calls[i].offset, &args[i]));
	return NULL;
}

bool
ex_groups_take_batches(struct ex_groups *g)
{
	const struct ex_program *p = g->p;
	struct ex_batch *b;

	if (g->batch_keys)
		return g->batch != NULL;
	g->batch_keys = NEW_N(g->parent, const struct val *, p->n_keys + 1);
	b = ex_batch_new(g->parent);
	for (uint32_t i = 0; i < p->n_keys; i++)
		if (!(g->batch_keys[i] = ex_batch_add(b, p->keys[i].e)))
			return false;
	for (struct call *c = g->calls; c < g->calls + p->n_aggs; c++)
		if (c->def->filter || c->def->n_args > 1 ||
		    (c->def->n_args &&
			!(c->batch_args = ex_batch_add(b, c->def->args[0]))))
			return false;
	g->batch = b;
	return true;
}

struct err *
ex_groups_add_batch(struct ex_groups *g, const struct ex_ctx *ctx,
    const struct ex_selection *rows)
{
	uint32_t n = rows->n, n_keys = g->p->n_keys;
	uint8_t *states[EX_BATCH_ROWS];

	if (rows->columns)
		TRY(ex_groups_flush(g, ctx));
	TRY(ex_batch_run(g->batch, ctx, rows));
	for (uint32_t i = 0; i < n; i++) {
		for (uint32_t k = 0; k < n_keys; k++)
			g->keys[k] = g->batch_keys[k][i];
		if (n_keys || !g->n)
			g->states = find_group(g);
		states[i] = g->states;
		__builtin_prefetch(states[i]);
	}
	for (struct call *c = g->calls; c < g->calls + g->p->n_aggs; c++) {
		const struct ex_agg_ops *ops = c->ctx.agg->ops;
		const struct val *arg = c->batch_args ? c->batch_args : g->args;
		bool strict = c->batch_args && ops->strict;

		c->ctx.ex =
		    (struct ex_ctx){.arena = ctx->arena, .env = ctx->env};
		for (uint32_t i = 0; i < n; i++, arg += c->def->n_args)
			if (!strict || !arg->null)
				TRY(ops->add(
				    &c->ctx, states[i] + c->offset, arg));
	}
	return NULL;
}

struct flush {
	struct ex_groups *groups;
	const struct ex_ctx *ctx;
};

static struct err *
add_queued(void *arg)
{
	const struct flush *f = arg;

	return ex_groups_add_batch(f->groups, f->ctx,
	    &(struct ex_selection){.n = f->groups->n_queued});
}

struct err *
ex_groups_flush(struct ex_groups *g, const struct ex_ctx *ctx)
{
	struct err *e;

	if (!g->n_queued)
		return NULL;
	e = ex_guarded(
	    ctx->arena, ctx->env, add_queued, &(struct flush){g, ctx});
	g->n_queued = 0;
	arena_reset(g->queue);
	return e;
}

struct err *
ex_groups_queue(struct ex_groups *g, const struct ex_ctx *ctx)
{
	if (!g->queue) {
		if (++g->n_unqueued == UNQUEUED_ROWS &&
		    ex_groups_take_batches(g) && ex_batch_has_calls(g->batch))
			g->queue = arena_new(g->parent, "queued rows");
		return ex_groups_add(g, ctx);
	}
	ex_batch_put(g->batch, g->queue, g->n_queued++, ctx->row);
	return g->n_queued == EX_BATCH_ROWS ||
		       arena_bytes(g->queue) > QUEUE_BYTES
		   ? ex_groups_flush(g, ctx)
		   : NULL;
}

struct err *
ex_groups_combine(
    struct ex_groups *g, const struct ex_ctx *ctx, const struct val *row)
{
	const struct val *state = row + g->p->n_keys;

	memcpy(g->keys, row, g->p->n_keys * sizeof *row);
	g->states = find_group(g);
	for (struct call *c = g->calls; c < g->calls + g->p->n_aggs; c++) {
		c->ctx.ex =
		    (struct ex_ctx){.arena = ctx->arena, .env = ctx->env};
		TRY(ex_agg_combine(
		    &c->ctx, g->states + c->offset, state++->u.s));
	}
	return NULL;
}

struct err *
ex_groups_finish(const struct ex_groups *g, uint32_t i,
    const struct ex_ctx *ctx, struct val *out)
{
	for (struct call *c = g->calls; c < g->calls + g->p->n_aggs; c++) {
		c->ctx.ex =
		    (struct ex_ctx){.arena = ctx->arena, .env = ctx->env};
		TRY(ex_agg_finish(&c->ctx, g->groups[i] + c->offset, out++));
	}
	memcpy(out, keys_of(g, i), g->p->n_keys * sizeof *out);
	return NULL;
}

bool
ex_groups_recur(const struct ex_groups *g)
{
	/* Keys that go round a narrow range recur only after a full round. */
	return g->returns >= g->n / 32 ||
	       (g->between > g->n / 2 &&
		   (uint64_t)g->max - (uint64_t)g->min < NARROW_KEYS);
}

size_t
ex_groups_result_bytes(const struct ex_groups *g)
{
	return arena_bytes(g->arena) - arena_bytes(g->table) +
	       g->n * (ROW_BYTES + g->p->n_keys * KEY_BYTES + g->states_size);
}

size_t
ex_groups_bytes(const struct ex_groups *g)
{
	return arena_bytes(g->arena);
}

uint32_t
ex_groups_count(const struct ex_groups *g)
{
	return g->n;
}

struct err *
ex_groups_put(const struct ex_groups *g, uint32_t i, struct buf *out)
{
	struct buf state;

	ASSERT(i < g->n && !g->n_queued);
	buf_init(&state, out->arena);
	ex_program_put_keys(out, g->p, keys_of(g, i));
	for (uint32_t k = 0; k < g->p->n_aggs; k++) {
		struct ex_agg_ctx ctx = g->calls[k].ctx;

		ctx.ex = (struct ex_ctx){
		    .arena = out->arena, .env = &ex_env_default};
		state.len = 0;
		TRY(ex_agg_encode(
		    &ctx, g->groups[i] + g->calls[k].offset, &state));
		buf_lenstr(out, buf_view(&state));
	}
	return NULL;
}
