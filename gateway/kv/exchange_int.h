/* The state of an exchange, shared by exchange.c (its nodes and its lease),
 * exchange_stream.c (adding rows), exchange_run.c (steps) and exchange_read.c
 * (results). */
#ifndef GATEWAY_KV_EXCHANGE_INT_H
#define GATEWAY_KV_EXCHANGE_INT_H

#include "cluster/exchange.h"
#include "gateway/kv/exchange.h"
#include "gateway/kv/source_int.h"
#include "sql/exchange.h"

struct gw_exchange {
	struct sql_exchange base;
	struct gw_source *src;
	struct arena *arena;
	struct gw_exchange_lease *lease; /* NULL once it is closed */
	uint64_t id;
	uint32_t *members; /* base.n_nodes that have opened it */
	uint32_t n_streams, n_attempts;
	struct cond wake;
	/* The first node that has lost its part, as the lease found; or 0. */
	uint32_t broken;
	struct list calls; /* all that may be in flight */
};

/* One request at a time, and the memory for it and its reply. */
struct gw_exchange_call {
	struct list link;
	struct gw_call call;
	uint32_t member;
	bool busy; /* from gw_exchange_send until gw_exchange_reply */
};

struct gw_stream_part {
	uint64_t bytes;
	uint32_t runs;
};

struct gw_exchange_stream {
	struct ex_stream base;
	struct gw_exchange *x;
	const struct ex_program *program;
	struct cl_exchange_target target;
	struct gw_stream_part *parts; /* by node */
	/* The pages that were requested and not accepted, in ascending order.
	 */
	struct cl_exchange_attempt *voided;
	uint32_t n_voided, cap_voided;
	bool sorted;
	struct gw_stream_upload *upload; /* NULL before the first row */
	struct gw_stream_reader *reader; /* the same */
};

static inline struct gw_exchange_stream *
gw_exchange_stream_of(struct ex_stream *s)
{
	return CONTAINER(s, struct gw_exchange_stream, base);
}

/* Sets `lost`, and returns the error for it. `member` may be 0. */
struct err *gw_exchange_lose(
    struct gw_exchange *x, struct arena *a, uint32_t member, const char *why);
struct gw_exchange_call *gw_exchange_call_new(struct gw_exchange *x);
/* Sends a request to x->members[node]. `msg` must stay in place. */
void gw_exchange_send(struct gw_exchange *x, struct gw_exchange_call *c,
    uint32_t node, uint16_t kind, const void *msg);
/* Waits a while for any reply. A node that answers pings may take any time. */
struct err *gw_exchange_wait(struct gw_exchange *x, struct arena *a);
/* Waits for the reply, which is valid until the next request. */
struct err *gw_exchange_reply(struct gw_exchange *x, struct arena *a,
    struct gw_exchange_call *c, uint16_t kind);

/* Of sql_exchange_ops. */
struct ex_stream *gw_exchange_stream(
    struct sql_exchange *base, const struct ex_program *p, uint32_t n_keys);
struct err *gw_exchange_put(
    struct ex_stream *base, struct arena *a, const struct val *row);
struct err *gw_exchange_run(struct sql_exchange *base, struct arena *a,
    const struct ex_step *step, struct ex_stream *const inputs[2],
    struct ex_stream *out);
struct err *gw_exchange_next(
    struct ex_stream *base, struct arena *a, struct val *row, bool *more);

#endif
