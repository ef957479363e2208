/* Reads the output of the last step, one piece ahead, and merges sorted runs.
 */
#include "base/heap.h"
#include "gateway/kv/exchange_int.h"

/* All sources share this memory. Each has two pieces. */
#define PIECES_BYTES    (16u << 20)
#define PIECE_BYTES_MIN (4u << 10)
#define PIECE_BYTES_MAX (256u << 10)
#define OPENED_AT_ONCE  64u

/* A sorted run, or else all rows on one node. */
struct source {
	uint32_t node;
	struct gw_exchange_call *call;
	struct cl_exchange_get msg;
	struct ex_records records;
	struct str key, row;
};

struct gw_stream_reader {
	struct source *sources;
	uint32_t n;
	struct heap heap;
};

static bool
comes_first(const void *x, const void *y)
{
	return str_cmp(((const struct source *)x)->key,
		   ((const struct source *)y)->key) < 0;
}

static void
request_piece(struct gw_exchange *x, struct source *from)
{
	gw_exchange_send(
	    x, from->call, from->node, CL_MSG_EXCHANGE_GET, &from->msg);
}

/* Moves to the next row. *left is NULL if there is none, else `from`. */
static struct err *
advance(struct gw_exchange_stream *s, struct arena *a, struct source *from,
    struct source **left)
{
	*left = NULL;
	while (!ex_records_next(&from->records, &from->row)) {
		const struct cl_exchange_rows *piece;

		if (!from->call->busy)
			return ex_records_end(&from->records, a);
		TRY(gw_exchange_reply(
		    s->x, a, from->call, CL_MSG_EXCHANGE_ROWS));
		piece = from->call->call.reply;
		ex_records_add(&from->records, piece->records);
		TRY(arena_check(a));
		from->msg.position = piece->position;
		if (!piece->done)
			request_piece(s->x, from);
	}
	if (s->sorted) {
		struct cur c = cur_of(from->row);

		from->key = cur_lenstr(&c);
		from->row = cur_bytes(&c, c.left);
		if (!cur_ok(&c))
			return ERR(a, ERRCODE_PROTOCOL_VIOLATION,
			    "a node sent a sorted row without a key");
	}
	*left = from;
	return NULL;
}

static void
list_sources(struct gw_exchange_stream *s, struct gw_stream_reader *r)
{
	struct gw_exchange *x = s->x;
	uint32_t cap = 0, bytes;

	for (uint32_t i = 0; i < x->base.n_nodes; i++) {
		uint32_t n =
		    s->sorted ? s->parts[i].runs : s->parts[i].bytes > 0;

		for (uint32_t k = 0; k < n; k++) {
			r->sources = arena_more(x->arena, r->sources, r->n,
			    &cap, sizeof *r->sources);
			r->sources[r->n++] = (struct source){i,
			    gw_exchange_call_new(x),
			    {x->id, s->target.stream, .first = k, .end = k + 1},
			    .records.bytes.arena = x->arena};
		}
	}
	bytes = PIECES_BYTES / 2 / (r->n + 1);
	bytes = bytes < PIECE_BYTES_MIN   ? PIECE_BYTES_MIN
		: bytes > PIECE_BYTES_MAX ? PIECE_BYTES_MAX
					  : bytes;
	for (uint32_t i = 0; i < r->n; i++)
		r->sources[i].msg.bytes = bytes;
}

static struct err *
begin_reading(struct gw_exchange_stream *s, struct arena *a)
{
	struct gw_stream_reader *r = NEW(s->x->arena, struct gw_stream_reader);
	uint32_t opened = 0;

	s->reader = r;
	list_sources(s, r);
	heap_init(&r->heap, s->x->arena, r->n + 1);
	for (uint32_t i = 0; i < r->n; i++) {
		struct source *left;

		while (opened < r->n && opened < i + OPENED_AT_ONCE)
			request_piece(s->x, &r->sources[opened++]);
		TRY(advance(s, a, &r->sources[i], &left));
		if (left)
			heap_push(&r->heap, left, comes_first);
	}
	return NULL;
}

struct err *
gw_exchange_next(
    struct ex_stream *base, struct arena *a, struct val *row, bool *more)
{
	struct gw_exchange_stream *s = gw_exchange_stream_of(base);
	struct source *top = s->reader ? heap_top(&s->reader->heap) : NULL;

	if (!s->reader) {
		TRY(begin_reading(s, a));
	} else if (top) {
		TRY(advance(s, a, top, &top));
		heap_replace_top(&s->reader->heap, top, comes_first);
	}
	top = heap_top(&s->reader->heap);
	*more = top != NULL;
	return top ? ex_program_get_row(a, s->program, top->row, row) : NULL;
}
