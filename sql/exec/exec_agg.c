/* GROUP BY, grouping sets and aggregates.
 *
 * Each input row becomes a tuple: the group values, then each aggregate's
 * arguments and FILTER. The tuple goes to one group per grouping set, in one of
 * three ways:
 *
 *   single  there is only one group
 *   hashed  all groups are built at once, in a hash table that spills
 *   sorted  the tuples are sorted by group, and one group is built at a time;
 *           for aggregates that sort their input or that grow with it
 *
 * If the input is sorted by some of the group values, the node does this for
 * one run of equal values at a time. */
#include <stdlib.h>

#include "base/order.h"
#include "sql/exec/batch/lookahead.h"
#include "sql/exec/build.h"
#include "sql/exec/row_key.h"
#include "sql/exec/spill/hasher.h"
#include "sql/exec/spill/sorter.h"
#include "sql/exec/spill/temp.h"
#include "sql/plan/methods.h"
#include "sql/plan/pushdown.h"

enum strategy { SINGLE, HASHED, SORTED };

struct group {
	struct val *vals; /* of q->groups */
	uint32_t set;
	uint32_t number; /* in agg.listed */
	_Alignas(16) char states[];
};

struct listed {
	struct str key; /* first, as the sort key */
	struct group *group;
};

struct call {
	const struct sql_agg_call *bound;
	struct ex_agg_ctx ctx;
	struct expr **args, *filter, **direct; /* folded */
	uint32_t at;                           /* of its values in the tuple */
	size_t offset;                         /* of its state in the group */
	struct sql_sorter *sorter;             /* with ORDER BY or DISTINCT */
	bool hashes; /* DISTINCT by agg.seen, without a sorter */
};

struct agg {
	struct sql_node node;
	const struct sql_query *query;
	enum strategy strategy;
	bool combines; /* the child returns tuples of partial states */
	uint32_t child_width, width;
	struct expr **groups;
	const struct sql_grouping_set *sets;
	uint32_t n_sets;
	struct call *calls;
	size_t group_size;
	struct val *tuple, *row;
	struct buf key, previous;
	struct arena *arena;  /* everything below */
	struct arena *memory; /* of `current` */
	struct group *current;
	struct sql_hasher *hasher;
	struct sql_sorter *sorter;
	struct str next_key; /* sorted: the first tuple of the next group */
	struct val *next_tuple;
	bool started, drained, any_input;
	uint32_t next_empty; /* the next set to report if there was no input */
	/* The values of DISTINCT calls, by group and call; may be NULL. */
	struct sql_hasher *seen;
	struct buf seen_key;
	struct listed *listed; /* with `seen`: the groups in the hash table */
	uint32_t n_listed, listed_cap, next_listed;
	/* Presorted input. */
	struct expr **run_keys;
	uint32_t n_run_keys;
	struct buf run;
	struct val *next_run; /* its first row, which the child has returned */
};

/* ---- adding tuples ---- */

static inline struct err *
eval(const struct ex_ctx *ctx, const struct expr *e, struct val *out)
{
	if (e->node != EX_COLUMN || ctx->row[e->u.col].type != e->type)
		return ex_eval(ctx, e, out);
	*out = ctx->row[e->u.col];
	return NULL;
}

static struct err *
make_tuple(struct agg *g, const struct ex_ctx *ctx)
{
	const struct sql_query *q = g->query;

	for (uint32_t i = 0; i < q->n_groups; i++)
		TRY(eval(ctx, g->groups[i], &g->tuple[i]));
	for (struct call *c = g->calls; c < g->calls + q->n_aggs; c++) {
		struct val *args = &g->tuple[c->at];
		uint32_t n = c->bound->n_args;
		bool pass = true;

		if (c->filter) {
			TRY(ex_test(ctx, c->filter, &pass));
			args[n] = val_bool(pass);
		}
		for (uint32_t i = 0; i < n; i++)
			if (pass)
				TRY(eval(ctx, c->args[i], &args[i]));
			else
				args[i] = val_null(c->args[i]->type);
	}
	return NULL;
}

static struct err *
add_to_sorter(struct agg *g, struct call *c, const struct val *args)
{
	if (ex_agg_skips(c->ctx.agg, args))
		return NULL;
	g->key.len = 0;
	TRY(sql_sort_key_put(
	    &g->key, c->bound->order, c->bound->n_order, args));
	return sql_sorter_add(c->sorter, buf_view(&g->key), args);
}

/* The start of a key in agg.seen. */
struct seen_head {
	uint32_t group, call;
};

static struct err *
add_unless_seen(struct agg *g, struct call *c, struct group *r, struct str key,
    const struct val *arg)
{
	void *entry;
	bool added;

	TRY(sql_hasher_find(g->seen, key, arg, &entry, &added));
	return added ? ex_agg_add(&c->ctx, r->states + c->offset, arg) : NULL;
}

static struct err *
add_distinct(
    struct agg *g, struct call *c, struct group *r, const struct val *arg)
{
	struct seen_head head = {r->number, (uint32_t)(c - g->calls)};

	if (ex_agg_skips(c->ctx.agg, arg))
		return NULL;
	g->seen_key.len = 0;
	buf_put(&g->seen_key, &head, sizeof head);
	TRY(sql_hash_key(&g->seen_key, arg, 1));
	return add_unless_seen(g, c, r, buf_view(&g->seen_key), arg);
}

static struct err *
add_tuple(struct agg *g, struct group *r, const struct val *tuple)
{
	for (struct call *c = g->calls; c < g->calls + g->query->n_aggs; c++) {
		const struct val *args = &tuple[c->at];
		void *state = r->states + c->offset;

		if (g->combines)
			TRY(ex_agg_combine(&c->ctx, state, args->u.s));
		else if (c->filter && !args[c->bound->n_args].u.b)
			continue;
		else if (c->hashes)
			TRY(add_distinct(g, c, r, args));
		else if (c->sorter)
			TRY(add_to_sorter(g, c, args));
		else if (c->ctx.agg->ops)
			TRY(ex_agg_add(&c->ctx, state, args));
	}
	return NULL;
}

/* The key of a group starts with the number of its set, if there are several.
 */
/* Fills g->key. */
static struct err *
group_key(struct agg *g, uint32_t set, const struct val *tuple)
{
	const struct sql_grouping_set *s = &g->sets[set];

	g->key.len = 0;
	if (g->n_sets > 1)
		buf_be32(&g->key, set);
	for (uint32_t i = 0; i < s->n; i++)
		TRY(sql_hash_key(&g->key, &tuple[s->groups[i]], 1));
	return NULL;
}

static uint32_t
set_of_key(const struct agg *g, struct str key)
{
	struct cur c = cur_of(key);

	return g->n_sets > 1 ? cur_be32(&c) % g->n_sets : 0;
}

static void
list_group(struct agg *g, struct group *r, struct str key)
{
	g->listed = arena_more(g->arena, g->listed, g->n_listed, &g->listed_cap,
	    sizeof *g->listed);
	r->number = g->n_listed++;
	g->listed[r->number] =
	    (struct listed){arena_str(sql_hasher_arena(g->hasher), key), r};
}

static struct err *
add_hashed(struct agg *g, struct str key, const struct val *tuple)
{
	struct group *r;
	void *entry;
	bool added;

	TRY(sql_hasher_find(g->hasher, key, tuple, &entry, &added));
	r = entry;
	if (added) {
		r->set = set_of_key(g, key);
		r->vals = sql_row_copy(
		    sql_hasher_arena(g->hasher), tuple, g->query->n_groups);
		if (g->seen)
			list_group(g, r, key);
	}
	return r ? add_tuple(g, r, tuple) : NULL;
}

/* Ends the work on one tuple. */
static struct err *
breathe(struct agg *g)
{
	struct sql_exec *x = g->node.x;

	arena_reset(g->node.scratch);
	TRY(sql_tick(x));
	return x->ticks % 64 ? NULL : sql_temp_check(sql_temp_of(x), g->arena);
}

static struct err *
add_deferred(struct agg *g, struct str key, const struct val *arg)
{
	struct seen_head head = {.call = UINT32_MAX};

	if (key.len >= sizeof head)
		memcpy(&head, key.p, sizeof head);
	if (head.call >= g->query->n_aggs ||
	    (g->hasher && head.group >= g->n_listed))
		return sql_temp_corrupt(sql_temp_of(g->node.x));
	TRY(add_unless_seen(g, &g->calls[head.call],
	    g->hasher ? g->listed[head.group].group : g->current, key, arg));
	return breathe(g);
}

/* Completes the DISTINCT calls of the groups in memory with the values that
 * have spilled. The groups are then returned in order, as if they had been
 * sorted, because queries with such calls often omit ORDER BY. */
static struct err *
end_distinct(struct agg *g)
{
	for (bool found = g->seen != NULL; found;) {
		struct str key;
		struct val *arg;

		TRY(sql_hasher_next_partition(g->seen, &found));
		while (found) {
			TRY(sql_hasher_next_row(g->seen, &key, &arg));
			if (!arg)
				break;
			TRY(add_deferred(g, key, arg));
		}
	}
	if (g->n_listed > 1)
		qsort(g->listed, g->n_listed, sizeof *g->listed, order_str);
	return NULL;
}

/* Returns the next input row of the current run, or *row NULL. */
static struct err *
pull_in_run(struct agg *g, struct ex_ctx *ctx, struct val **row)
{
	*row = g->next_run;
	g->next_run = NULL;
	if (*row)
		return NULL;
	TRY(sql_pull(g->node.left, row));
	if (!*row)
		return NULL;
	ctx->row = *row;
	g->key.len = 0;
	for (uint32_t i = 0; i < g->n_run_keys; i++) {
		struct val v;

		TRY(eval(ctx, g->run_keys[i], &v));
		TRY(sql_hash_key(&g->key, &v, 1));
	}
	if (str_eq(buf_view(&g->key), buf_view(&g->run)))
		return NULL;
	buf_set(&g->run, buf_view(&g->key));
	if (g->any_input) {
		g->next_run = *row;
		*row = NULL;
	}
	return NULL;
}

static struct err *
read_input(struct agg *g)
{
	struct sql_node *n = &g->node;
	struct ex_ctx ctx = sql_ctx(n->x, n->scratch, NULL, g->child_width);

	for (;;) {
		struct val *tuple;

		TRY(g->n_run_keys ? pull_in_run(g, &ctx, &tuple)
				  : sql_pull(n->left, &tuple));
		if (!tuple)
			return NULL;
		g->any_input = true;
		if (!g->combines) {
			ctx.row = tuple;
			TRY(make_tuple(g, &ctx));
			tuple = g->tuple;
		}
		if (g->n_run_keys && g->strategy == SINGLE && !g->current->vals)
			g->current->vals =
			    sql_row_copy(g->memory, tuple, g->query->n_groups);
		for (uint32_t i = 0; i < g->n_sets; i++) {
			if (g->strategy != SINGLE)
				TRY(group_key(g, i, tuple));
			if (g->strategy == SINGLE)
				TRY(add_tuple(g, g->current, tuple));
			else if (g->strategy == HASHED)
				TRY(add_hashed(g, buf_view(&g->key), tuple));
			else
				TRY(sql_sorter_add(
				    g->sorter, buf_view(&g->key), tuple));
			if (i % 16 == 15)
				TRY(sql_tick(n->x));
		}
		TRY(breathe(g));
	}
}

/* ---- results of a group ---- */

/* Feeds an aggregate its sorted rows, without duplicates for DISTINCT. */
static struct err *
add_in_order(struct agg *g, struct call *c, void *state)
{
	struct ex_agg_ctx ctx = c->ctx;

	ctx.ex.arena = arena_new(g->node.scratch, "aggregate input");
	for (bool first = true;; first = false) {
		struct str key;
		struct val *args;

		TRY(sql_sorter_next(c->sorter, &key, &args));
		if (!args)
			return NULL;
		TRY(sql_tick(g->node.x));
		if (c->bound->distinct) {
			if (!first && str_eq(key, buf_view(&g->key)))
				continue;
			buf_set(&g->key, key);
		}
		arena_reset(ctx.ex.arena);
		TRY(ex_agg_add(&ctx, state, args));
	}
}

struct sorted_input {
	struct ex_agg_input in;
	struct sql_exec *x;
	struct sql_sorter *sorter;
	struct buf direct_key, previous;
};

static struct err *
sorted_next(struct ex_agg_input *in)
{
	struct sorted_input *s = CONTAINER(in, struct sorted_input, in);
	struct str key;
	struct val *row;

	TRY(sql_sorter_next(s->sorter, &key, &row));
	ASSERT(row);
	in->value = row[0];
	in->peer = str_eq(key, buf_view(&s->previous));
	in->order = str_cmp(key, buf_view(&s->direct_key));
	buf_set(&s->previous, key);
	return sql_tick(s->x);
}

static struct err *
finish_ordered_set(struct agg *g, struct call *c, struct val *out)
{
	const struct sql_agg_call *b = c->bound;
	struct arena *a = g->node.scratch;
	struct val *direct = NEW_N(a, struct val, b->n_direct + 1);
	struct ex_ctx ctx = sql_ctx(
	    g->node.x, a, g->row, g->query->n_aggs + g->query->n_groups);
	struct sorted_input s = {.x = g->node.x,
	    .sorter = c->sorter,
	    .in = {.direct = direct,
		.n_rows = sql_sorter_count(c->sorter),
		.next = sorted_next}};

	buf_init(&s.direct_key, a);
	buf_init(&s.previous, a);
	TRY(sql_eval_all(&ctx, c->direct, b->n_direct, direct));
	if (b->agg->kind == EX_AGG_HYPOTHETICAL)
		TRY(sql_sort_key_put(
		    &s.direct_key, b->order, b->n_order, direct));
	*out = val_null(b->type);
	TRY(ex_agg_finish_sorted(&c->ctx, &s.in, out));
	out->type = b->type;
	return NULL;
}

static bool
set_has(const struct agg *g, uint32_t set, uint32_t group)
{
	return group >= g->query->n_groups - g->query->n_dependent ||
	       sql_set_has_group(&g->sets[set], group);
}

/* One bit per argument, set if the grouping set lacks that argument. */
static struct val
grouping_bits(const struct agg *g, const struct call *c, uint32_t set)
{
	int64_t bits = 0;

	for (uint32_t i = 0; i < c->bound->n_direct; i++)
		bits = bits << 1 |
		       !set_has(g, set,
			   c->bound->direct[i]->u.col - g->query->n_aggs);
	return val_int(EX_INT4, bits);
}

static struct err *
finish_group(struct agg *g, struct group *r)
{
	const struct sql_query *q = g->query;

	for (uint32_t i = 0; i < q->n_groups; i++)
		g->row[q->n_aggs + i] =
		    r->vals && (!q->n_sets || set_has(g, r->set, i))
			? r->vals[i]
			: val_null(q->groups[i]->type);
	for (uint32_t i = 0; i < q->n_aggs; i++) {
		struct call *c = &g->calls[i];
		void *state = r->states + c->offset;

		if (c->ctx.agg->kind == EX_AGG_GROUPING) {
			g->row[i] = grouping_bits(g, c, r->set);
		} else if (c->ctx.agg->kind != EX_AGG_PLAIN) {
			TRY(finish_ordered_set(g, c, &g->row[i]));
		} else {
			if (c->sorter)
				TRY(add_in_order(g, c, state));
			TRY(ex_agg_finish(&c->ctx, state, &g->row[i]));
		}
	}
	return NULL;
}

/* ---- the next group ---- */

/* Makes g->current an empty group. */
static void
begin_group(struct agg *g, uint32_t set)
{
	arena_reset(g->memory);
	g->current = arena_alloc(g->memory, g->group_size);
	g->current->set = set;
	for (struct call *c = g->calls; c < g->calls + g->query->n_aggs; c++) {
		c->ctx.keep = g->memory;
		if (c->sorter)
			sql_sorter_reset(c->sorter);
	}
}

static struct group *
next_in_table(struct agg *g)
{
	if (!g->seen)
		return sql_hasher_next_entry(g->hasher);
	if (g->next_listed < g->n_listed)
		return g->listed[g->next_listed++].group;
	g->next_listed = g->n_listed = 0;
	return NULL;
}

static struct err *
next_hashed(struct agg *g, struct group **out)
{
	while (!(*out = next_in_table(g))) {
		struct str key;
		struct val *tuple;
		bool found;

		TRY(sql_hasher_next_partition(g->hasher, &found));
		if (!found)
			return NULL;
		for (;;) {
			TRY(sql_hasher_next_row(g->hasher, &key, &tuple));
			if (!tuple)
				break;
			TRY(add_hashed(g, key, tuple));
			TRY(breathe(g));
		}
		TRY(end_distinct(g));
	}
	return NULL;
}

static struct err *
next_sorted(struct agg *g, struct group **out)
{
	*out = NULL;
	if (!g->next_tuple)
		return NULL;
	begin_group(g, set_of_key(g, g->next_key));
	g->current->vals =
	    sql_row_copy(g->memory, g->next_tuple, g->query->n_groups);
	buf_set(&g->previous, g->next_key);
	do {
		TRY(add_tuple(g, g->current, g->next_tuple));
		TRY(breathe(g));
		TRY(sql_sorter_next(g->sorter, &g->next_key, &g->next_tuple));
	} while (g->next_tuple && str_eq(g->next_key, buf_view(&g->previous)));
	*out = g->current;
	return NULL;
}

/* A set without columns has its one group even if there is no input. */
static struct group *
next_without_input(struct agg *g)
{
	while (g->next_empty < g->n_sets)
		if (g->sets[g->next_empty++].n == 0) {
			begin_group(g, g->next_empty - 1);
			return g->current;
		}
	return NULL;
}

static struct err *
read_run(struct agg *g)
{
	if (g->strategy == SINGLE)
		begin_group(g, 0);
	if (g->strategy == SORTED)
		sql_sorter_reset(g->sorter);
	TRY(read_input(g));
	return g->strategy == SORTED
		   ? sql_sorter_next(g->sorter, &g->next_key, &g->next_tuple)
		   : end_distinct(g);
}

static struct err *
next_in_run(struct agg *g, struct group **out)
{
	if (g->strategy == HASHED)
		return next_hashed(g, out);
	if (g->strategy == SORTED)
		return next_sorted(g, out);
	*out = g->current;
	g->current = NULL;
	return NULL;
}

static struct err *
start(struct agg *g)
{
	struct sql_exec *x = g->node.x;
	struct call *end = g->calls + g->query->n_aggs;

	g->started = true;
	g->arena = arena_new(x->work, "groups");
	g->memory = arena_new(g->arena, "group");
	buf_init(&g->key, g->arena);
	buf_init(&g->previous, g->arena);
	buf_init(&g->seen_key, g->arena);
	buf_init(&g->run, g->arena);
	for (struct call *c = g->calls; c < end; c++) {
		if (c->bound->n_order && !g->combines && !c->hashes)
			c->sorter = sql_sorter_new(x, c->bound->n_args, 0);
		if (c->hashes && !g->seen)
			g->seen = sql_hasher_new(x, 0, 1);
	}
	if (g->strategy == SORTED)
		g->sorter = sql_sorter_new(x, g->width, 0);
	if (g->strategy == HASHED) {
		g->hasher = sql_hasher_new(x, g->group_size, g->width);
		for (struct call *c = g->calls; c < end; c++)
			c->ctx.keep = sql_hasher_arena(g->hasher);
	}
	return read_run(g);
}

static void
release(struct agg *g)
{
	g->drained = true;
	for (uint32_t i = 0; i < g->query->n_aggs; i++)
		sql_sorter_free(g->calls[i].sorter);
	sql_sorter_free(g->sorter);
	sql_hasher_free(g->hasher);
	sql_hasher_free(g->seen);
	arena_free(g->arena);
}

static struct err *
agg_next(struct sql_node *n, struct val **row)
{
	struct agg *g = (struct agg *)(void *)n;
	struct group *r;

	*row = NULL;
	if (g->drained)
		return NULL;
	if (!g->started)
		TRY(start(g));
	TRY(breathe(g));
	if (g->any_input)
		TRY(next_in_run(g, &r));
	else
		r = next_without_input(g);
	if (!r && g->next_run) {
		TRY(read_run(g));
		TRY(next_in_run(g, &r));
	}
	if (!r) {
		release(g);
		return NULL;
	}
	TRY(finish_group(g, r));
	*row = g->row;
	return NULL;
}

/* ---- planning ---- */

static struct expr **
fold_all(struct sql_exec *x, struct expr *const *es, uint32_t n)
{
	struct expr **out = NEW_N(x->arena, struct expr *, n + 1);

	for (uint32_t i = 0; i < n; i++)
		out[i] = sql_fold(x, es[i]);
	return out;
}

static void
plan_calls(struct agg *g)
{
	struct sql_exec *x = g->node.x;
	const struct sql_query *q = g->query;
	size_t offset = 0;

	g->width = q->n_groups;
	g->calls = NEW_N(x->arena, struct call, q->n_aggs + 1);
	for (uint32_t i = 0; i < q->n_aggs; i++) {
		const struct sql_agg_call *b = &q->aggs[i];

		g->calls[i] = (struct call){.bound = b,
		    .ctx = {.agg = b->agg,
			.type = b->type,
			.ex = sql_ctx(x, g->node.scratch, NULL, 0)},
		    .args = fold_all(x, b->args, b->n_args),
		    .filter = b->filter ? sql_fold(x, b->filter) : NULL,
		    .direct = fold_all(x, b->direct, b->n_direct),
		    .at = g->width,
		    .offset = offset};
		g->width += g->combines ? 1 : b->n_args + (b->filter != NULL);
		offset += ex_agg_size(b->agg);
	}
	g->group_size = sizeof(struct group) + offset;
}

static void
plan_sets(struct agg *g)
{
	const struct sql_query *q = g->query;
	struct arena *a = g->node.x->arena;
	struct sql_grouping_set *all;

	g->sets = q->sets;
	g->n_sets = q->n_sets;
	if (q->n_sets)
		return;
	all = NEW(a, struct sql_grouping_set);
	all->n = q->n_groups - q->n_dependent;
	all->groups = NEW_N(a, uint32_t, all->n + 1);
	for (uint32_t i = 0; i < all->n; i++)
		all->groups[i] = i;
	g->sets = all;
	g->n_sets = 1;
}

/* Whether the call has DISTINCT, and the order of its input does not matter. */
static bool
hashes_distinct(const struct sql_agg_call *c)
{
	return c->distinct && c->n_args == 1 && ex_agg_is_partial(c->agg) &&
	       c->type != EX_FLOAT4 && c->type != EX_FLOAT8;
}

static bool
may_hash(const struct agg *g)
{
	return !(g->node.x->env->disabled & SQL_METHOD_HASHAGG);
}

static enum strategy
choose_strategy(const struct agg *g)
{
	const struct sql_query *q = g->query;

	if (g->n_sets == 1 && q->n_groups == 0)
		return SINGLE;
	for (uint32_t i = 0; i < q->n_aggs && !g->combines; i++)
		if (q->aggs[i].agg->kind != EX_AGG_GROUPING &&
		    !sql_call_is_partial(&q->aggs[i]) &&
		    !hashes_distinct(&q->aggs[i]))
			return SORTED;
	return may_hash(g) ? HASHED : SORTED;
}

static void
explain(struct agg *g, const struct sql_query *q)
{
	struct arena *a = g->node.x->arena;
	const char **runs = NEW_N(a, const char *, g->n_run_keys + 1);

	for (uint32_t k = 0; k < g->n_sets && (q->n_groups || g->n_sets > 1);
	     k++) {
		const struct sql_grouping_set *s = &g->sets[k];
		const char **keys = NEW_N(a, const char *, s->n + 1);
		bool hashed = g->n_sets > 1 && g->strategy == HASHED && s->n;

		for (uint32_t i = 0; i < s->n; i++)
			keys[i] =
			    sql_expr_text(a, q, q->groups[s->groups[i]], false);
		sql_node_list(
		    &g->node, hashed ? "Hash Key" : "Group Key", keys, s->n);
	}
	for (uint32_t i = 0; i < g->n_run_keys; i++)
		runs[i] = sql_expr_text(a, q, g->run_keys[i], false);
	if (g->n_run_keys)
		sql_node_list(&g->node, "Presorted Key", runs, g->n_run_keys);
}

struct sql_node *
sql_build_agg(const struct sql_plan_node *plan, struct sql_node *child)
{
	const struct sql_query *q = plan->query;
	bool combines = plan->u.agg.combines;
	struct sql_exec *x = child->x;
	static const char *const titles[][2] = {
	    [SINGLE] = {"Aggregate", "Finalize Aggregate"},
	    [HASHED] = {"HashAggregate", "Finalize HashAggregate"},
	    [SORTED] = {"GroupAggregate", "Finalize GroupAggregate"}};
	struct agg *g = sql_node_new(x, sizeof *g, NULL, agg_next);

	g->query = q;
	g->combines = combines;
	g->child_width = q->width;
	g->run_keys = plan->u.agg.run_keys;
	g->n_run_keys = plan->u.agg.n_run_keys;
	if (!combines) {
		child =
		    sql_lookahead_groups(child, q, g->run_keys, g->n_run_keys);
		g->groups = fold_all(x, q->groups, q->n_groups);
		sql_expand_sets(
		    x, &child, &g->child_width, g->groups, q->n_groups);
	}
	g->node.left = child;
	plan_calls(g);
	plan_sets(g);
	g->strategy = choose_strategy(g);
	for (uint32_t i = 0; i < q->n_aggs; i++)
		g->calls[i].hashes = g->strategy != SORTED && may_hash(g) &&
				     hashes_distinct(&q->aggs[i]);
	g->node.title = titles[g->strategy][combines];
	if (plan->u.agg.complete) {
		g->strategy = SINGLE;
		g->node.title = "GroupAggregate";
	}
	g->tuple = NEW_N(x->arena, struct val, g->width + 1);
	g->row = NEW_N(x->arena, struct val, q->n_aggs + q->n_groups + 1);
	if (x->plan->explain)
		explain(g, plan->u.agg.named);
	return &g->node;
}
