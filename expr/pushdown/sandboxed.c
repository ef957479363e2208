/* The messages, with items as in expr/array/item.h:
 *
 *   request  length { length expression } { expression's number { item } }
 *   reply    { error, or none and an item }
 *
 * A reply may answer only the first evaluations of its request. It comes from a
 * process that may have overwritten its memory, so each value is checked. */
#include "expr/pushdown/sandboxed.h"

#include "base/crash.h"
#include "base/map.h"
#include "base/sandbox.h"
#include "expr/array/item.h"
#include "expr/property.h"

/* Each may be exceeded by one evaluation, or by one reply. */
#define REPLY_BYTES (1u << 20)
#define CACHE_BYTES (4u << 20)
#define KEPT_BYTES  (16u << 20)
#define DRY_RUNS    16u

/* An expression, and the distinct columns that it reads. */
struct formula {
	struct arena *arena;
	const struct expr *tree; /* NULL: the node evaluates it */
	uint32_t number;
	const struct expr **columns;
	uint32_t n_columns, cap_columns;
	uint32_t width;
};

struct result {
	struct result *next;
	size_t from, to; /* in the cache's `inputs` */
	bool known;
	struct val value; /* has its type from the start */
	struct err *error;
};

struct ex_sandbox_cache {
	struct arena *arena;
	struct map *formulas; /* by the address of the tree */
	const struct expr *last_tree;
	const struct formula *last_formula;
	struct buf encoded;
	uint32_t n_encoded;

	struct arena *batch; /* has all below */
	struct map *results; /* by their inputs */
	struct buf inputs;
	struct result *first, **end;
	bool singly; /* a request has failed, for an unknown row */
};

_Thread_local struct ex_sandbox *ex_sandbox;

static bool
note_column(const struct expr *e, void *arg)
{
	struct formula *f = arg;

	if (e->node != EX_COLUMN)
		return false;
	for (uint32_t i = 0; i < f->n_columns; i++)
		if (f->columns[i]->u.col == e->u.col)
			return false;
	f->columns = arena_more(f->arena, f->columns, f->n_columns,
	    &f->cap_columns, sizeof(struct expr *));
	f->columns[f->n_columns++] = e;
	if (f->width <= e->u.col)
		f->width = e->u.col + 1;
	return false;
}

static struct formula
formula_of(struct arena *a, const struct expr *tree)
{
	struct formula f = {.arena = a, .tree = tree};

	(void)ex_any_node(tree, note_column, &f);
	return f;
}

/* Any other error may have abandoned a call halfway, or taken long. */
static bool
is_ordinary(const struct err *e)
{
	return !e || memcmp(e->sqlstate, "22", 2) == 0;
}

/* ---- in the sandbox ---- */

struct decoded {
	struct arena *arena; /* a root */
	struct str bytes;
	struct formula *list;
	uint32_t n, cap;
	uint32_t width;
};

static void
drop_decoded(struct decoded *d)
{
	if (d->arena)
		arena_free(d->arena);
	*d = (struct decoded){.arena = NULL};
}

static struct err *
decode(struct decoded *d, struct str bytes)
{
	struct cur c = cur_of(bytes);

	if (d->arena && str_eq(d->bytes, bytes))
		return NULL;
	drop_decoded(d);
	d->arena = arena_new(NULL, "expressions");
	d->bytes = arena_str(d->arena, bytes);
	for (; c.left; d->n++) {
		struct expr *tree;

		TRY(ex_decode(d->arena, cur_lenstr(&c), &tree));
		d->list = arena_more(
		    d->arena, d->list, d->n, &d->cap, sizeof *d->list);
		d->list[d->n] = formula_of(d->arena, tree);
		if (d->width < d->list[d->n].width)
			d->width = d->list[d->n].width;
	}
	return NULL;
}

/* Returns an error that is not ordinary, and then leaves it to the caller. */
static struct err *
evaluate_inputs(
    struct arena *a, const struct decoded *d, struct cur *c, struct buf *reply)
{
	struct val *row = NEW_N(a, struct val, d->width + 1);
	struct ex_ctx ctx = {.arena = arena_new(a, "row"),
	    .env = &ex_env_default,
	    .row = row,
	    .n_row = d->width};

	do {
		const struct formula *f = &d->list[cur_varint(c)];
		struct err *e;
		struct val v;

		for (uint32_t i = 0; i < f->n_columns; i++)
			ex_item_get(
			    c, f->columns[i]->type, &row[f->columns[i]->u.col]);
		arena_reset(ctx.arena);
		e = ex_eval(&ctx, f->tree, &v);
		if (!is_ordinary(e))
			return e;
		sandbox_put_error(reply, e);
		if (!e)
			ex_item_put(reply, v);
	} while (
	    c->left && reply->len < REPLY_BYTES && !sandbox_reply_is_due());
	return NULL;
}

/* A child keeps the expressions, with their compiled patterns and lists. */
static void
serve(struct arena *a, struct str request, struct buf *reply)
{
	static _Thread_local struct decoded kept;
	struct cur c = cur_of(request);
	struct err *e = decode(&kept, cur_lenstr(&c));

	if (!e)
		e = evaluate_inputs(a, &kept, &c, reply);
	if (e)
		sandbox_put_error(reply, e);
	if (e || !sandbox_is_child() || arena_bytes(kept.arena) > KEPT_BYTES)
		drop_decoded(&kept);
}

/* ---- requests ---- */

static struct err *
take_reply(struct ex_sandbox_cache *c, struct result *r,
    const struct result *last, struct str reply)
{
	struct cur in = cur_of(reply);

	for (;; r = r->next) {
		struct err *e = sandbox_get_error(c->batch, &in);
		struct val v = r->value;

		if (!e && !ex_item_check(&in, c->batch, r->value.type, &v))
			return crash_error(c->batch, 0);
		if (!cur_ok(&in) || (r == last && in.left))
			return crash_error(c->batch, 0);
		r->known = true;
		r->value = v;
		r->error = e;
		c->singly |= !is_ordinary(e);
		if (!in.left)
			return NULL;
	}
}

static struct err *
request(struct ex_sandbox *box, struct result *first, const struct result *last)
{
	struct ex_sandbox_cache *c = box->cache;
	struct str reply;
	struct err *e;
	struct buf b;

	if (box->env)
		TRY(box->env->breathe(box->env->arg, c->batch));
	buf_init(&b, arena_new(c->batch, "request"));
	buf_lenstr(&b, buf_view(&c->encoded));
	buf_put(&b, c->inputs.p + first->from, last->to - first->from);
	/* Without a child, `serve` runs in this thread. */
	ex_sandbox = NULL;
	e = (box->brief ? sandbox_call_brief : sandbox_call)(
	    b.arena, serve, buf_view(&b), &reply);
	ex_sandbox = box;
	e = e ? err_copy(c->batch, e)
	      : take_reply(c, first, last, arena_str(c->batch, reply));
	arena_free(b.arena);
	return e;
}

/* Asks for a result and for the unknown ones that follow it. A failed request
 * is held against an evaluation only if it had no other. */
static void
compute(struct ex_sandbox *box, struct result *first)
{
	struct ex_sandbox_cache *c = box->cache;
	struct result *last = first;
	struct err *e;

	while (!c->singly && last->next && !last->next->known)
		last = last->next;
	e = request(box, first, last);
	if (!e)
		return;
	c->singly = true;
	box->brief &= !crash_is_error(e);
	if (first == last) {
		first->known = true;
		first->error = e;
	}
}

/* ---- the cache ---- */

static void
forget(struct ex_sandbox_cache *c)
{
	arena_reset(c->batch);
	c->results = map_new(c->batch);
	buf_init(&c->inputs, c->batch);
	c->first = NULL;
	c->end = &c->first;
	c->singly = false;
}

static bool
is_full(const struct ex_sandbox_cache *c)
{
	return arena_bytes(c->batch) > CACHE_BYTES;
}

struct ex_sandbox *
ex_sandbox_new(struct arena *a, uint64_t calls)
{
	struct ex_sandbox_cache *c;
	struct ex_sandbox *box;

	if (!calls)
		return NULL;
	box = NEW(a, struct ex_sandbox);
	box->calls = calls;
	box->cache = c = NEW(a, struct ex_sandbox_cache);
	c->arena = a;
	c->formulas = map_new(a);
	buf_init(&c->encoded, a);
	c->batch = arena_new(a, "sandboxed values");
	forget(c);
	return box;
}

static const struct formula *
find_formula(const struct ex_sandbox *box, const struct expr *tree)
{
	struct ex_sandbox_cache *c = box->cache;
	uintptr_t address = (uintptr_t)tree;
	struct formula *f = map_get(c->formulas, MAP_KEY(&address));
	struct buf bytes;

	if (f)
		return f;
	f = NEW(c->arena, struct formula);
	if (ex_untrusted_calls(tree) & box->calls) {
		*f = formula_of(c->arena, tree);
		buf_init(&bytes, arena_new(c->arena, "expression"));
		ex_encode(&bytes, tree);
		buf_lenstr(&c->encoded, buf_view(&bytes));
		arena_free(bytes.arena);
		f->number = c->n_encoded++;
	}
	map_put(c->formulas, MAP_KEY(&address), f);
	return f;
}

/* Sets *out to NULL if the result would be a new one in a full cache. */
static struct err *
find_result(struct ex_sandbox_cache *c, const struct formula *f,
    const struct ex_ctx *ctx, struct result **out)
{
	size_t from = c->inputs.len;
	bool full = is_full(c);
	struct err *e = NULL;
	struct str key;

	buf_varint(&c->inputs, f->number);
	for (uint32_t i = 0; i < f->n_columns && !e; i++) {
		struct val v;

		e = ex_eval(ctx, f->columns[i], &v);
		if (!e)
			ex_item_put(&c->inputs, v);
	}
	key = str_skip(buf_view(&c->inputs), from);
	*out = map_get(c->results, key);
	if (e || *out || full) {
		c->inputs.len = from;
		return e;
	}
	*out = *c->end = NEW(c->batch, struct result);
	**out = (struct result){.from = from,
	    .to = c->inputs.len,
	    .value = val_null(f->tree->type)};
	c->end = &(*out)->next;
	map_put(c->results, key, *out);
	return NULL;
}

static struct err *
evaluate(struct ex_sandbox *box, const struct formula *f,
    const struct ex_ctx *ctx, struct val *out)
{
	struct ex_sandbox_cache *c = box->cache;
	struct result *r;

	TRY(find_result(c, f, ctx, &r));
	if (!r || !r->known) {
		if (box->dry) {
			box->guesses++;
			return NULL;
		}
		box->missed = true;
		if (!r || (r != c->first && is_full(c))) {
			forget(c);
			TRY(find_result(c, f, ctx, &r));
			ASSERT(r);
		}
		while (!r->known)
			compute(box, r);
	}
	if (!r->error) {
		*out = box->dry ? r->value : val_copy(ctx->arena, r->value);
		return NULL;
	}
	if (!box->dry && !box->failure &&
	    (crash_is_error(r->error) ||
		err_is(r->error, ERRCODE_QUERY_CANCELED)))
		box->failure = err_copy(c->arena, r->error);
	return err_copy(ctx->arena, r->error);
}

/* Returns NULL if the node evaluates the expression itself. */
static const struct formula *
taken(const struct ex_ctx *ctx, const struct expr *e)
{
	const struct ex_sandbox *box = ex_sandbox;
	struct ex_sandbox_cache *c = box->cache;

	if (e->node <= EX_PARAM || (box->env && box->env != ctx->env))
		return NULL;
	if (c->last_tree != e)
		c->last_formula = find_formula(box, e);
	c->last_tree = e;
	return c->last_formula->tree ? c->last_formula : NULL;
}

bool
ex_sandbox_eval(const struct ex_ctx *ctx, const struct expr *e, struct val *out,
    struct err **error)
{
	const struct formula *f = taken(ctx, e);

	if (f)
		*error = evaluate(ex_sandbox, f, ctx, out);
	return f != NULL;
}

/* ---- prefetching ---- */

void
ex_sandbox_prefetch(void (*dry_run)(void *arg), void *arg)
{
	struct ex_sandbox *box = ex_sandbox;
	struct ex_sandbox_cache *c = box->cache;
	struct result **unknown = &c->first;

	forget(c);
	box->missed = false;
	for (unsigned i = 0; i < DRY_RUNS; i++) {
		box->guesses = 0;
		box->dry = true;
		dry_run(arg);
		box->dry = false;
		while (*unknown && (*unknown)->known)
			unknown = &(*unknown)->next;
		if (!*unknown)
			return;
		compute(box, *unknown);
		if (!box->guesses || c->singly || is_full(c))
			return;
	}
}

/* Nothing in the dry run depends on the value, so it makes no guess. */
static void
note(const struct ex_ctx *ctx, const struct expr *e)
{
	const struct formula *f = taken(ctx, e);
	struct result *r;

	if (f)
		(void)find_result(ex_sandbox->cache, f, ctx, &r);
}

void
ex_sandbox_note_outputs(const struct ex_ctx *ctx, const struct ex_program *p)
{
	for (uint32_t i = 0; i < p->n_keys; i++)
		note(ctx, p->keys[i].e);
	for (uint32_t i = 0; i < p->n_aggs; i++) {
		const struct ex_program_agg *call = &p->aggs[i];
		bool passes = true;

		if (call->filter && ex_test(ctx, call->filter, &passes))
			return;
		for (uint32_t k = 0; passes && k < call->n_args; k++)
			note(ctx, call->args[k]);
	}
}
