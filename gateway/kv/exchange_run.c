/* Has the nodes run a step. The buckets are divided into *shares*, each of
 * which is one request. A node gets its next share when it has finished one, so
 * a slow node or a heavy key holds up no others. No share is tried twice. */
#include <stdlib.h>

#include "base/order.h"
#include "gateway/kv/exchange_int.h"

#define SHARES_IN_FLIGHT 2u /* at each node */
/* Of the first input, which a node hashes, and of both. */
#define SHARE_HASHED_BYTES (1u << 20)
#define SHARE_BYTES        (8u << 20)

struct slot {
	struct gw_exchange_call *call;
	struct cl_exchange_run msg;
	struct cl_exchange_target target;
	struct cl_exchange_source own;
	struct cl_exchange_hold drop;
};

struct stage {
	struct gw_exchange *x;
	struct gw_exchange_stream *inputs[2], *out;
	struct cl_exchange_run msg; /* what all requests have */
	/* Without keys, share i is all rows on node i. */
	bool local;
	uint32_t n_shares, next, in_flight;
	struct slot *slots; /* slot i belongs to node i % n_nodes */
	uint32_t n_slots;
};

static void
describe_inputs(struct stage *g)
{
	struct gw_exchange *x = g->x;
	struct cl_exchange_run *m = &g->msg;
	uint32_t cap = 0;

	m->sources =
	    NEW_N(x->arena, struct cl_exchange_source, 2 * x->base.n_nodes);
	for (uint8_t i = 0; i < 2 && g->inputs[i]; i++) {
		const struct gw_exchange_stream *s = g->inputs[i];

		for (uint32_t k = 0; k < x->base.n_nodes; k++)
			if (s->parts[k].bytes)
				m->sources[m->n_sources++] =
				    (struct cl_exchange_source){
					i, x->members[k], s->target.stream};
		for (uint32_t k = 0; k < s->n_voided; k++) {
			m->voided = arena_more(x->arena, m->voided, m->n_voided,
			    &cap, sizeof *m->voided);
			m->voided[m->n_voided++] = s->voided[k];
		}
	}
	if (m->n_voided)
		qsort(m->voided, m->n_voided, sizeof *m->voided, order_u32);
}

static uint32_t
count_shares(const struct stage *g)
{
	uint64_t nodes = g->x->base.n_nodes, hashed = g->inputs[0]->base.bytes;
	uint64_t all = hashed + (g->inputs[1] ? g->inputs[1]->base.bytes : 0);
	uint64_t n = hashed / SHARE_HASHED_BYTES;

	if (n < all / SHARE_BYTES)
		n = all / SHARE_BYTES;
	n = (n / nodes + 1) * nodes;
	return n < EX_BUCKETS_MAX ? (uint32_t)n : EX_BUCKETS_MAX;
}

static void
start_share(struct stage *g, uint32_t slot)
{
	struct gw_exchange *x = g->x;
	struct slot *s = &g->slots[slot];
	uint32_t node = slot % x->base.n_nodes, share = g->next++;

	s->msg = g->msg;
	s->target = g->out->target;
	s->target.attempt = ++x->n_attempts;
	s->msg.target = &s->target;
	if (g->local) {
		s->own = (struct cl_exchange_source){
		    0, x->members[node], g->inputs[0]->target.stream};
		s->msg.sources = &s->own;
		s->msg.n_sources = s->msg.end = 1;
	} else {
		s->msg.first = share * EX_BUCKETS_MAX / g->n_shares;
		s->msg.end = (share + 1) * EX_BUCKETS_MAX / g->n_shares;
	}
	gw_exchange_send(x, s->call, node, CL_MSG_EXCHANGE_RUN, &s->msg);
	g->in_flight++;
}

static struct err *
finish_share(struct stage *g, struct arena *a, uint32_t slot)
{
	struct gw_stream_part *part = &g->out->parts[slot % g->x->base.n_nodes];
	struct gw_exchange_call *c = g->slots[slot].call;
	const struct cl_exchange_ran *ran;

	TRY(gw_exchange_reply(g->x, a, c, CL_MSG_EXCHANGE_RAN));
	ran = c->call.reply;
	part->bytes += ran->bytes;
	part->runs += ran->runs;
	g->out->base.bytes += ran->bytes;
	g->out->base.rows += ran->rows;
	g->in_flight--;
	return NULL;
}

static struct err *
run_shares(struct stage *g, struct arena *a)
{
	while (g->next < g->n_shares || g->in_flight) {
		bool moved = false;

		if (g->x->broken)
			return gw_exchange_lose(g->x, a, g->x->broken,
			    "has restarted or is unreachable");
		for (uint32_t i = 0; i < g->n_slots; i++) {
			const struct gw_exchange_call *c = g->slots[i].call;

			if (c->busy && c->call.state != GW_CALL_DONE)
				continue;
			if (c->busy)
				TRY(finish_share(g, a, i));
			else if (g->next < g->n_shares)
				start_share(g, i);
			else
				continue;
			moved = true;
		}
		if (!moved)
			TRY(gw_exchange_wait(g->x, a));
	}
	return NULL;
}

/* Nothing waits for the replies: closing the exchange frees the rest. */
static void
drop_inputs(struct stage *g)
{
	uint32_t nodes = g->x->base.n_nodes;

	_Static_assert(SHARES_IN_FLIGHT >= 2, "a slot for each input");
	for (uint32_t i = 0; i < 2 * nodes && g->inputs[i / nodes]; i++) {
		struct slot *s = &g->slots[i];

		s->drop = (struct cl_exchange_hold){g->x->id, CL_EXCHANGE_DROP,
		    g->inputs[i / nodes]->target.stream};
		gw_exchange_send(
		    g->x, s->call, i % nodes, CL_MSG_EXCHANGE_HOLD, &s->drop);
	}
}

struct err *
gw_exchange_run(struct sql_exchange *base, struct arena *a,
    const struct ex_step *step, struct ex_stream *const inputs[2],
    struct ex_stream *out)
{
	struct gw_exchange *x = CONTAINER(base, struct gw_exchange, base);
	struct stage g = {.x = x,
	    .inputs = {gw_exchange_stream_of(inputs[0]),
		inputs[1] ? gw_exchange_stream_of(inputs[1]) : NULL},
	    .out = gw_exchange_stream_of(out),
	    .local = !step->n_keys,
	    .n_slots = SHARES_IN_FLIGHT * base->n_nodes};
	struct buf b = {.arena = x->arena};

	ex_step_encode(&b, step);
	g.msg = (struct cl_exchange_run){
	    .exchange = x->id, .n_target = 1, .step = buf_view(&b)};
	describe_inputs(&g);
	g.n_shares = g.local ? base->n_nodes : count_shares(&g);
	g.slots = NEW_N(x->arena, struct slot, g.n_slots);
	for (uint32_t i = 0; i < g.n_slots; i++)
		g.slots[i].call = gw_exchange_call_new(x);
	g.out->sorted = step->n_order > 0;
	TRY(run_shares(&g, a));
	drop_inputs(&g);
	return NULL;
}
