#include "expr/pushdown/groups.h"

#include <xxhash.h>

#include "expr/pushdown/filter.h"
#include "expr/series/aggregate.h"

#define BUCKETS_MIN 64u
#define HASH_NULL   UINT64_C(0x8000000000000001)

struct group {
	uint64_t hash;
	struct str key; /* comparable as bytes; not with int_key */
	struct val *keys;
	uint8_t *states;
};

struct call {
	const struct ex_program_agg *def;
	struct ex_agg_ctx ctx;
	size_t offset;   /* of its state */
	uint32_t column; /* 1 + its only argument, if a column and no FILTER */
};

struct ex_groups {
	struct arena *arena;
	const struct ex_program *p;
	struct call *calls;
	size_t states_size;
	/* There is one key, and the hash function is a bijection on it. */
	bool int_key;
	struct group *groups;
	uint32_t n, cap;
	uint32_t *buckets; /* 1 + index of a group; 0: empty */
	uint32_t mask;
	struct val *keys; /* of the present row */
	struct val args[EX_AGG_ARGS_MAX];
	struct buf key;
	uint8_t *states; /* of the last row's group */
};

struct ex_groups *
ex_groups_new(struct arena *parent, const struct ex_program *p)
{
	struct arena *a = arena_new(parent, "partial groups");
	struct ex_groups *g = NEW(a, struct ex_groups);

	ASSERT(p->kind == EX_PROGRAM_GROUP);
	g->arena = a;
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
	g->int_key = p->n_keys == 1 && ex_is_int_ordered(p->keys[0].e->type);
	g->buckets = NEW_N(a, uint32_t, BUCKETS_MIN);
	g->mask = BUCKETS_MIN - 1;
	g->keys = NEW_N(parent, struct val, p->n_keys + 1);
	buf_init(&g->key, a);
	return g;
}

static uint32_t
first_bucket(const struct ex_groups *g, uint64_t hash)
{
	return (uint32_t)(hash >> 32) & g->mask;
}

static void
link_group(struct ex_groups *g, uint32_t i)
{
	uint32_t at = first_bucket(g, g->groups[i].hash);

	while (g->buckets[at])
		at = (at + 1) & g->mask;
	g->buckets[at] = i + 1;
}

static struct group *
new_group(struct ex_groups *g, uint64_t hash)
{
	struct group *made;

	if (g->n > g->mask / 4) {
		g->mask = g->mask * 2 + 1;
		g->buckets = NEW_N(g->arena, uint32_t, g->mask + 1);
		for (uint32_t i = 0; i < g->n; i++)
			link_group(g, i);
	}
	g->groups =
	    arena_more(g->arena, g->groups, g->n, &g->cap, sizeof *made);
	made = &g->groups[g->n];
	made->hash = hash;
	made->key =
	    g->key.len ? arena_str(g->arena, buf_view(&g->key)) : STR_NONE;
	made->keys = NEW_N(g->arena, struct val, g->p->n_keys);
	for (uint32_t i = 0; i < g->p->n_keys; i++)
		made->keys[i] = val_copy(g->arena, g->keys[i]);
	made->states = arena_alloc(g->arena, g->states_size);
	link_group(g, g->n++);
	return made;
}

static uint64_t
hash_keys(struct ex_groups *g)
{
	if (g->int_key) {
		uint64_t u = (uint64_t)g->keys[0].u.i;

		return g->keys[0].null
			   ? HASH_NULL
			   : (u ^ u >> 32) * UINT64_C(0x9e3779b97f4a7c15);
	}
	g->key.len = 0;
	for (uint32_t i = 0; i < g->p->n_keys; i++)
		ex_key_put(&g->key, CL_TAG_NONE, CL_KEY_ASC, g->keys[i]);
	return XXH3_64bits(g->key.p, g->key.len);
}

static struct group *
find_group(struct ex_groups *g)
{
	uint64_t hash = hash_keys(g);

	for (uint32_t at = first_bucket(g, hash); g->buckets[at];
	     at = (at + 1) & g->mask) {
		struct group *found = &g->groups[g->buckets[at] - 1];

		if (found->hash == hash &&
		    (g->int_key ? hash != HASH_NULL ||
				      found->keys[0].null == g->keys[0].null
				: str_eq(found->key, buf_view(&g->key))))
			return found;
	}
	return new_group(g, hash);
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
	g->states = (!p->n_keys && g->n ? g->groups : find_group(g))->states;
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

	ASSERT(i < g->n);
	buf_init(&state, out->arena);
	ex_program_put_keys(out, g->p, g->groups[i].keys);
	for (uint32_t k = 0; k < g->p->n_aggs; k++) {
		struct ex_agg_ctx ctx = g->calls[k].ctx;

		ctx.ex = (struct ex_ctx){
		    .arena = out->arena, .env = &ex_env_default};
		state.len = 0;
		TRY(ex_agg_encode(
		    &ctx, g->groups[i].states + g->calls[k].offset, &state));
		buf_lenstr(out, buf_view(&state));
	}
	return NULL;
}
