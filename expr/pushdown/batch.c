#include "expr/pushdown/batch.h"

#include "expr/guarded.h"
#include "expr/pushdown/vector.h"

#define STEPS_MAX 64u
#define DEPTH_MAX 8u
#define ARGS_MAX  2u

struct step {
	const struct expr *e;
	const struct val *args[ARGS_MAX];
	struct val *results;
	bool has_bytes;
};

struct ex_batch {
	struct arena *arena;
	struct step steps[STEPS_MAX]; /* arguments first */
	uint32_t n;
};

struct ex_batch *
ex_batch_new(struct arena *a)
{
	struct ex_batch *b = NEW(a, struct ex_batch);

	b->arena = a;
	return b;
}

/* Its results are small, so that a batch of them is. */
static bool
is_plain_call(const struct expr *e)
{
	const struct ex_func *f = e->u.func;

	return e->node == EX_CALL && e->n_args && e->n_args <= ARGS_MAX &&
	       f->strict && !f->variadic && !f->wants_call && !f->set &&
	       ex_only_computes(f) &&
	       (e->type == EX_NUMERIC || !val_has_bytes(e->type));
}

static const struct val *
add(struct ex_batch *b, const struct expr *e, unsigned depth)
{
	struct step s = {.e = e, .has_bytes = val_has_bytes(e->type)};

	if (depth > DEPTH_MAX ||
	    (e->node != EX_COLUMN && e->node != EX_CONST && !is_plain_call(e)))
		return NULL;
	for (uint32_t i = 0; i < e->n_args; i++) {
		const struct expr *arg = e->args[i];

		if (arg->node != EX_CONST && arg->type != EX_NUMERIC &&
		    val_has_bytes(arg->type))
			return NULL;
		s.args[i] = add(b, arg, depth + 1);
		if (!s.args[i])
			return NULL;
	}
	for (uint32_t i = 0; i < b->n; i++)
		if (ex_equal(b->steps[i].e, e))
			return b->steps[i].results;
	if (b->n == STEPS_MAX)
		return NULL;
	s.results = NEW_N(b->arena, struct val, EX_BATCH_ROWS);
	for (uint32_t i = 0; e->node == EX_CONST && i < EX_BATCH_ROWS; i++)
		s.results[i] = e->u.con;
	b->steps[b->n++] = s;
	return s.results;
}

const struct val *
ex_batch_add(struct ex_batch *b, const struct expr *e)
{
	return add(b, e, 0);
}

bool
ex_batch_has_calls(const struct ex_batch *b)
{
	for (uint32_t i = 0; i < b->n; i++)
		if (b->steps[i].e->node == EX_CALL)
			return true;
	return false;
}

void
ex_batch_put(const struct ex_batch *b, struct arena *a, uint32_t at,
    const struct val *row)
{
	for (const struct step *s = b->steps; s < b->steps + b->n; s++) {
		struct val *to = &s->results[at];
		const struct val *v;

		if (s->e->node != EX_COLUMN)
			continue;
		v = &row[s->e->u.col];
		to->type = v->type;
		to->null = v->null;
		to->u.s =
		    s->has_bytes && !v->null ? arena_str(a, v->u.s) : v->u.s;
	}
}

static struct err *
run_call(const struct step *s, const struct ex_ctx *ctx, uint32_t n_rows)
{
	const struct expr *e = s->e;
	const struct val *first = s->args[0], *last = s->args[e->n_args - 1];

	for (uint32_t i = 0; i < n_rows; i++) {
		const struct val args[ARGS_MAX] = {first[i], last[i]};
		struct val *out = &s->results[i];

		out->type = e->type;
		out->null = true;
		memset(&out->u, 0, sizeof out->u);
		if (args[0].null || args[1].null)
			continue;
		guard_poll();
		TRY(e->u.func->fn(ctx, args, e->n_args, out));
		out->type = e->type;
	}
	return NULL;
}

struct err *
ex_batch_run(const struct ex_batch *b, const struct ex_ctx *ctx,
    const struct ex_selection *rows)
{
	ASSERT(rows->n <= EX_BATCH_ROWS);
	for (const struct step *s = b->steps; s < b->steps + b->n; s++) {
		struct ex_vector column;

		if (s->e->node == EX_CALL)
			TRY(run_call(s, ctx, rows->n));
		if (s->e->node != EX_COLUMN || !rows->columns)
			continue;
		column = *rows->columns[s->e->u.col];
		for (uint32_t i = 0; i < rows->n; i++)
			ex_vector_get(&column, rows->rows[i], &s->results[i]);
		/* Strings lie within their rows, far from each other. */
		if (column.payloads && val_has_bytes(column.type))
			for (uint32_t i = 0; i < rows->n; i++)
				__builtin_prefetch(s->results[i].u.s.p);
	}
	return NULL;
}
