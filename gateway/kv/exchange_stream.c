/* Fills the streams of an exchange: nodes store the pages of scans, and the
 * gateway sends the rows that it has had to compute itself. */
#include "gateway/kv/exchange_int.h"

#define UPLOAD_BYTES (256u << 10)
/* A request has the voided attempts of two streams. */
#define VOIDED_MAX (CL_OBJECTS_MAX / 2)

struct gw_stream_upload {
	struct gw_exchange_call *call;
	/* The rows that are being gathered, and those of the request. */
	struct arena *gathered, *sent;
	struct cl_row *rows;
	uint32_t n, cap;
	size_t bytes;
	struct cl_exchange_put msg;
	struct cl_exchange_target target;
	struct buf program, row;
};

struct ex_stream *
gw_exchange_stream(
    struct sql_exchange *base, const struct ex_program *p, uint32_t n_keys)
{
	struct gw_exchange *x = CONTAINER(base, struct gw_exchange, base);
	struct gw_exchange_stream *s = NEW(x->arena, struct gw_exchange_stream);

	s->x = x;
	s->program = p;
	s->target = (struct cl_exchange_target){.stream = ++x->n_streams,
	    .buckets = n_keys ? EX_BUCKETS_MAX : 1,
	    .keys = (uint16_t)n_keys};
	s->parts = NEW_N(x->arena, struct gw_stream_part, base->n_nodes + 1);
	return &s->base;
}

static void
count_rows(
    struct gw_exchange_stream *s, uint32_t node, uint64_t rows, uint64_t bytes)
{
	s->parts[node].bytes += bytes;
	s->base.bytes += bytes;
	s->base.rows += rows;
}

/* ---- pages of scans ---- */

/* Returns n_nodes if the member is not among them. */
static uint32_t
node_of(const struct gw_exchange *x, uint32_t member)
{
	uint32_t i = 0;

	while (i < x->base.n_nodes && x->members[i] != member)
		i++;
	return i;
}

void
gw_exchange_offer(
    const struct ex_program *p, uint32_t member, struct cl_scan_plan *m)
{
	struct gw_exchange_stream *s;
	struct gw_exchange *x;

	if (!p->outlet || !*p->outlet)
		return;
	s = gw_exchange_stream_of(*p->outlet);
	x = s->x;
	/* The rows then come here, so the executor learns of a broken node. */
	if (x->broken || node_of(x, member) == x->base.n_nodes ||
	    s->n_voided == VOIDED_MAX)
		return;
	m->exchange = x->id;
	m->stream = s->target.stream;
	m->attempt = ++x->n_attempts;
	m->buckets = s->target.buckets;
	m->keys = s->target.keys;
	s->voided = arena_more(x->arena, s->voided, s->n_voided, &s->cap_voided,
	    sizeof *s->voided);
	s->voided[s->n_voided++].id = x->n_attempts;
}

void
gw_exchange_accept(const struct ex_program *p, uint32_t member,
    const struct cl_scan_plan *m, const struct cl_page *page)
{
	struct gw_exchange_stream *s;
	uint32_t kept = 0;

	ASSERT(p->outlet && *p->outlet);
	s = gw_exchange_stream_of(*p->outlet);
	for (uint32_t i = 0; i < s->n_voided; i++)
		if (s->voided[i].id != m->attempt)
			s->voided[kept++] = s->voided[i];
	s->n_voided = kept;
	count_rows(
	    s, node_of(s->x, member), page->count >> 32, (uint32_t)page->count);
}

/* ---- rows from the gateway ---- */

static struct gw_stream_upload *
upload_new(struct gw_exchange_stream *s)
{
	struct arena *a = s->x->arena;
	struct gw_stream_upload *u = NEW(a, struct gw_stream_upload);

	u->call = gw_exchange_call_new(s->x);
	u->gathered = arena_new(a, "rows");
	u->sent = arena_new(a, "rows");
	buf_init(&u->program, a);
	buf_init(&u->row, a);
	ex_program_encode(&u->program, s->program);
	return u;
}

static struct err *
await_upload(struct gw_exchange_stream *s, struct arena *a)
{
	struct gw_exchange_call *c = s->upload->call;

	return c->busy ? gw_exchange_reply(s->x, a, c, CL_MSG_PONG) : NULL;
}

static struct err *
send_rows(struct gw_exchange_stream *s, struct arena *a)
{
	struct gw_stream_upload *u = s->upload;
	struct arena *spare = u->sent;
	struct gw_exchange *x = s->x;
	uint32_t node;

	if (!u->n)
		return NULL;
	TRY(await_upload(s, a));
	u->target = s->target;
	u->target.attempt = ++x->n_attempts;
	u->msg = (struct cl_exchange_put){.exchange = x->id,
	    .target = &u->target,
	    .n_target = 1,
	    .program = buf_view(&u->program),
	    .rows = u->rows,
	    .n_rows = u->n};
	node = (uint32_t)world_random_below(x->wake.world, x->base.n_nodes);
	gw_exchange_send(x, u->call, node, CL_MSG_EXCHANGE_PUT, &u->msg);
	count_rows(s, node, u->n, u->bytes);
	u->sent = u->gathered;
	u->gathered = spare;
	arena_reset(spare);
	u->rows = NULL;
	u->bytes = u->n = u->cap = 0;
	return NULL;
}

struct err *
gw_exchange_put(struct ex_stream *base, struct arena *a, const struct val *row)
{
	struct gw_exchange_stream *s = gw_exchange_stream_of(base);
	const struct ex_program *p = s->program;
	struct gw_stream_upload *u;

	if (s->x->broken)
		return gw_exchange_lose(
		    s->x, a, s->x->broken, "has restarted or is unreachable");
	if (!row && !s->upload)
		return NULL;
	if (!row) {
		TRY(send_rows(s, a));
		return await_upload(s, a);
	}
	if (!s->upload)
		s->upload = upload_new(s);
	u = s->upload;
	u->row.len = 0;
	ex_program_put_keys(&u->row, p, row);
	for (uint32_t i = 0; i < p->n_aggs; i++)
		buf_lenstr(&u->row, row[p->n_keys + i].u.s);
	if (u->row.len > CL_VALUE_MAX - EX_PROGRAM_BYTES_MAX)
		return gw_exchange_lose(
		    s->x, a, 0, "A row is too large to be sent to a node.");
	if (u->bytes + u->row.len > UPLOAD_BYTES || u->n == CL_PAGE_ROWS_MAX)
		TRY(send_rows(s, a));
	u->rows =
	    arena_more(u->gathered, u->rows, u->n, &u->cap, sizeof *u->rows);
	u->rows[u->n++].value = arena_str(u->gathered, buf_view(&u->row));
	u->bytes += u->row.len + 1;
	return NULL;
}
