/* Partial states of aggregates: any bytes are refused or give a state that can
 * be finished and encoded. The first byte picks the aggregate. */
#include "expr/agg/agg.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void
combine(const struct ex_agg_ctx *c, struct str bytes)
{
	void *state = arena_alloc(c->keep, ex_agg_size(c->agg));
	struct buf b;
	struct val v;

	/* The second time, the state is not empty. */
	for (int i = 0; i < 2; i++)
		if (ex_agg_combine(c, state, bytes))
			return;
	buf_init(&b, c->keep);
	if (!ex_agg_finish(c, state, &v))
		ex_out(&b, &ex_env_default, v);
	b.len = 0;
	if (ex_agg_encode(c, state, &b))
		return;
	state = arena_alloc(c->keep, ex_agg_size(c->agg));
	ASSERT(!ex_agg_combine(c, state, buf_view(&b)));
}

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	const struct ex_agg *g = size ? ex_agg_at(data[0]) : NULL;
	struct arena *a;

	if (!g || !ex_agg_accepts(g, g->args, g->n_args, g->ret))
		return 0;
	a = arena_new(NULL, "fuzz");
	combine(&(struct ex_agg_ctx){g, g->ret, a,
		    {.arena = a, .env = &ex_env_default}},
	    str_of(data + 1, size - 1));
	arena_free(a);
	return 0;
}
