/* Runs a step (expr/pushdown/step.h). The request's fiber fetches the inputs
 * and stores the blocks, and all computing happens in engine threads. */
#include "base/mutate.h"
#include "expr/pushdown/sandboxed.h"
#include "expr/pushdown/step.h"
#include "storage/exchange/exchange.h"
#include "storage/exchange/store.h"
#include "storage/runtime/peer.h"
#include "storage/runtime/suspects.h"

/* Pieces share a connection with Raft's appends, so they stay small. */
#define PIECE_BYTES (256u << 10)
#define FETCH_US    10000000u
#define TURN_MIN_US 5000000u

struct cursor {
	uint32_t source; /* in m->sources */
	uint64_t position;
};

struct running {
	struct st_request *r;
	const struct cl_exchange_run *m;
	struct st_exchange *x;
	struct arena *arena; /* a root, since engine threads use it */
	struct ex_env env;
	struct ex_step *step;
	struct ex_step_limits limits;
	struct ex_step_run *run;
	struct ex_step_state state;
	struct cursor cursors[2];
	uint64_t calls;
	struct ex_sandbox *sandbox; /* or NULL */
	bool advanced;
	struct err *error;
	uint32_t bucket; /* of the present sorted run */
	struct cl_exchange_ran out;
};

static struct err *
check_open(void *arg, struct arena *a)
{
	return st_exchange_check(arg, a);
}

/* The engine may run a job again, which must not skip a block. */
static void
advance_job(struct kv *kv, void *arg)
{
	struct running *s = arg;

	(void)kv;
	if (s->advanced)
		return;
	s->advanced = true;
	ex_sandbox = s->sandbox;
	s->error = ex_step_advance(s->run, &s->state);
	ex_sandbox = NULL;
}

static struct err *
fetch_piece(struct running *s, struct arena *a, const struct cursor *c,
    struct cl_exchange_rows *out)
{
	const struct cl_exchange_run *m = s->m;
	const struct cl_exchange_source *from = &m->sources[c->source];
	struct st_node *n = s->r->node;
	struct cl_exchange_get get = {.exchange = m->exchange,
	    .stream = from->stream,
	    .first = m->first,
	    .end = m->end,
	    .voided = m->voided,
	    .n_voided = m->n_voided,
	    .position = c->position,
	    .bytes = (uint32_t)s->limits.block_bytes};
	struct st_reply_msg reply;
	struct err *e;

	if (from->member == n->id.member)
		return st_exchange_read(s->x, a, &get, out);
	e = st_member_call(n, a, from->member, CL_MSG_EXCHANGE_GET, &get,
	    world_mono_us(n->world) + FETCH_US, &reply);
	if (e && mutate("lost_source_is_empty")) {
		*out = (struct cl_exchange_rows){.done = 1};
		return NULL;
	}
	if (e || reply.kind != CL_MSG_EXCHANGE_ROWS)
		return ERR(a, ERRCODE_CANNOT_CONNECT_NOW,
		    "could not fetch rows from node %u: %s", from->member,
		    e ? e->message : "it sent a reply of an unexpected type");
	*out = *(struct cl_exchange_rows *)reply.msg;
	return NULL;
}

/* The rows of one source end with a whole record, so the sources of an input
 * can follow each other as one sequence of bytes. */
static struct err *
feed(struct running *s, struct arena *a)
{
	const struct cl_exchange_run *m = s->m;
	struct cursor *c = &s->cursors[s->state.input];
	size_t fed = 0;

	if (s->state.rewind)
		*c = (struct cursor){0};
	while (c->source < m->n_sources && fed < s->limits.block_bytes / 2) {
		struct cl_exchange_rows piece = {.done = 1};

		arena_reset(a);
		TRY(st_exchange_check(s->x, a));
		if (m->sources[c->source].input == s->state.input)
			TRY(fetch_piece(s, a, c, &piece));
		ex_step_feed(s->run, piece.records, false);
		fed += piece.records.len;
		c->position = piece.done ? 0 : piece.position;
		c->source += piece.done != 0;
	}
	ex_step_feed(s->run, STR_NONE, c->source == m->n_sources);
	return NULL;
}

static struct err *
store(struct running *s, struct arena *a)
{
	struct ex_block block = s->state.block;

	if (s->step->n_order && block.first == s->out.runs) {
		s->bucket = st_exchange_new_run(s->x, s->m->target->stream);
		s->out.runs++;
	}
	block.first = s->bucket;
	s->out.rows = s->state.rows;
	s->out.bytes += block.bytes.len;
	return st_exchange_store(s->x, a, s->m->target, &block);
}

static struct err *
prepare(struct running *s)
{
	const struct cl_exchange_run *m = s->m;
	struct st_node *n = s->r->node;
	size_t memory = n->conf.exchange_memory / 2 / ST_EXCHANGE_STEPS;
	size_t piece = memory / 32 < PIECE_BYTES ? memory / 32 : PIECE_BYTES;

	TRY(ex_step_decode(s->arena, m->step, &s->step));
	s->calls = ex_step_untrusted_calls(s->arena, s->step);
	s->sandbox = ex_sandbox_new(
	    s->arena, st_sandboxed_calls(n, s->calls, false, true));
	if (s->sandbox) {
		s->sandbox->env = &s->env;
		s->sandbox->brief = s->sandbox->calls != EX_ALL_CALLS;
	}
	s->env = ex_env_default;
	s->env.breathe = check_open;
	s->env.arg = s->x;
	/* The rest is for the buffers of the inputs and of the output. */
	s->limits = (struct ex_step_limits){
	    memory / 4 * 3, piece, m->target->keys, m->target->buckets};
	return ex_step_begin(s->arena, &s->env, s->step, &s->limits, &s->run);
}

static struct err *
run_step(struct running *s)
{
	struct st_node *n = s->r->node;
	struct arena *a = arena_new(s->r->arena, "piece");

	TRY(prepare(s));
	while (s->state.need != EX_NEEDS_NO_MORE) {
		/* The gateway cannot learn the outcome, and so gives up. */
		if (st_request_abandoned(s->r))
			st_exchange_close(s->x);
		TRY(st_exchange_check(s->x, a));
		s->advanced = false;
		engine_run_slow(n->engine, ENGINE_LANE_BACKGROUND, ENGINE_READ,
		    advance_job, s);
		st_suspects_note(n, s->error, 0, s->calls);
		TRY(s->error);
		if (s->state.need == EX_NEEDS_INPUT)
			TRY(feed(s, a));
		else if (s->state.need == EX_NEEDS_STORING)
			TRY(store(s, a));
	}
	return NULL;
}

/* A running step waits only for reads, which need no turn. So steps cannot
 * deadlock. But those of other statements may run for hours, so the gateway
 * takes over once the wait has lasted as long as the work that is then lost. */
static struct err *
await_turn(struct st_exchange *x, struct arena *a)
{
	struct st_exchanges *all = x->node->exchanges;
	uint64_t now = world_mono_us(x->node->world), age = now - x->opened_us;
	uint64_t until_us = now + (age > TURN_MIN_US ? age : TURN_MIN_US);

	while (all->steps == ST_EXCHANGE_STEPS && !x->closed)
		if (cond_wait(&all->step_ended, until_us) != WAKE_EVENT)
			return ERR(a, ERRCODE_CANNOT_CONNECT_NOW,
			    "the node is busy with other repartitioned "
			    "queries");
	return st_exchange_check(x, a);
}

static struct err *
run_in_turn(struct running *s)
{
	struct st_exchanges *all = s->r->node->exchanges;
	struct st_scratch *scratch;
	struct err *e;

	TRY(st_exchange_admit(s->x, s->r->arena, s->m->target->attempt));
	TRY(await_turn(s->x, s->r->arena));
	all->steps++;
	scratch = st_scratch_new(s->r->node, "step");
	s->arena = scratch->arena;
	e = run_step(s);
	if (e)
		e = err_copy(s->r->arena, e);
	st_scratch_free(scratch);
	all->steps--;
	cond_broadcast(&all->step_ended);
	return e;
}

struct err *
st_exchange_serve_run(struct st_request *r, void *msg)
{
	struct running s = {.r = r, .m = msg};
	struct err *e;

	if (!s.m->n_target)
		return ERR(r->arena, ERRCODE_PROTOCOL_VIOLATION,
		    "a step has no target");
	TRY(st_exchange_use(r->node, r->arena, s.m->exchange, &s.x));
	e = run_in_turn(&s);
	st_exchange_release(s.x);
	TRY(e);
	st_reply(r, CL_MSG_EXCHANGE_RAN, &s.out);
	return NULL;
}
