/* The requests that open and close exchanges, add rows, and read them. */
#include "cluster/exchange.h"
#include "expr/guarded.h"
#include "storage/exchange/exchange.h"
#include "storage/exchange/store.h"

struct err *
st_exchange_serve_hold(struct st_request *r, void *msg)
{
	const struct cl_exchange_hold *m = msg;
	struct st_node *n = r->node;
	struct st_exchange *x;

	if (m->action < CL_EXCHANGE_OPEN || m->action > CL_EXCHANGE_CLOSE)
		return ERR(r->arena, ERRCODE_PROTOCOL_VIOLATION,
		    "malformed request about an exchange");
	if (m->action == CL_EXCHANGE_OPEN)
		TRY(st_exchange_open(
		    n, r->arena, m->exchange, st_request_gateway(r)));
	TRY(st_exchange_use(n, r->arena, m->exchange, &x));
	x->expires_us = world_mono_us(n->world) + CL_EXCHANGE_LEASE_US;
	if (m->action == CL_EXCHANGE_DROP)
		st_exchange_drop(x, m->stream);
	if (m->action == CL_EXCHANGE_CLOSE)
		st_exchange_close(x);
	st_exchange_release(x);
	st_reply(r, CL_MSG_PONG, &(struct cl_pong){0});
	return NULL;
}

struct err *
st_exchange_serve_get(struct st_request *r, void *msg)
{
	const struct cl_exchange_get *m = msg;
	struct cl_exchange_rows out;
	struct st_exchange *x;
	struct err *e;

	TRY(st_exchange_use(r->node, r->arena, m->exchange, &x));
	e = st_exchange_read(x, r->arena, m, &out);
	st_exchange_release(x);
	TRY(e);
	st_reply(r, CL_MSG_EXCHANGE_ROWS, &out);
	return NULL;
}

/* ---- adding rows ---- */

struct partitioning {
	const struct cl_exchange_put *m;
	struct arena *arena;
	struct ex_block block;
	uint32_t n_rows;
	struct err *error;
};

/* A row with a key is a table row, which the gateway has to compute. */
static struct err *
partition(void *arg)
{
	struct partitioning *p = arg;
	const struct cl_exchange_put *m = p->m;
	struct arena *row = arena_new(p->arena, "row");
	struct ex_program *program;
	struct ex_block_writer w;

	TRY(ex_program_decode(p->arena, m->program, &program));
	TRY(ex_block_writer_init(
	    &w, p->arena, program, m->target->keys, m->target->buckets));
	for (uint32_t i = 0; i < m->n_rows; i++) {
		arena_reset(row);
		if (!m->rows[i].key.len)
			TRY(ex_block_add(&w, row, m->rows[i].value));
	}
	p->n_rows = w.n_rows;
	p->block = ex_block_finish(&w, p->arena);
	return NULL;
}

static void
partition_job(struct kv *kv, void *arg)
{
	struct partitioning *p = arg;

	(void)kv;
	p->error = ex_guarded(p->arena, NULL, partition, p);
}

/* *count is as in the reply to SCAN_PLAN. */
static struct err *
put(struct st_request *r, const struct cl_exchange_put *m, uint64_t *count)
{
	struct partitioning p = {.m = m};
	struct st_scratch *scratch;
	struct st_exchange *x;
	struct err *e;

	TRY(st_exchange_use(r->node, r->arena, m->exchange, &x));
	scratch = st_scratch_new(r->node, "block");
	p.arena = scratch->arena;
	engine_run(r->node->engine, ENGINE_LANE_BACKGROUND, ENGINE_READ,
	    partition_job, &p);
	e = p.error ? err_copy(r->arena, p.error)
		    : st_exchange_admit(x, r->arena, m->target->attempt);
	if (!e && p.n_rows)
		e = st_exchange_store(x, r->arena, m->target, &p.block);
	*count = p.n_rows ? (uint64_t)p.n_rows << 32 | p.block.bytes.len : 0;
	st_scratch_free(scratch);
	st_exchange_release(x);
	return e;
}

struct err *
st_exchange_serve_put(struct st_request *r, void *msg)
{
	const struct cl_exchange_put *m = msg;
	uint64_t count;

	if (!m->n_target)
		return ERR(r->arena, ERRCODE_PROTOCOL_VIOLATION,
		    "repartitioned rows have no target");
	TRY(put(r, m, &count));
	st_reply(r, CL_MSG_PONG, &(struct cl_pong){0});
	return NULL;
}

void
st_exchange_take_page(
    struct st_request *r, const struct cl_scan_plan *m, struct cl_page *page)
{
	struct cl_exchange_target to = {(uint32_t)m->stream,
	    (uint32_t)m->attempt, (uint16_t)m->buckets, (uint16_t)m->keys};
	struct cl_exchange_put rows = {.exchange = m->exchange,
	    .target = &to,
	    .n_target = 1,
	    .program = m->program,
	    .rows = page->rows,
	    .n_rows = page->n_rows};
	uint64_t count;

	page->count = 0;
	if (page->reason || !page->n_rows || put(r, &rows, &count))
		return;
	page->count = count;
	page->n_rows = 0;
	for (uint32_t i = 0; i < rows.n_rows; i++)
		if (rows.rows[i].key.len)
			page->rows[page->n_rows++] = rows.rows[i];
}
