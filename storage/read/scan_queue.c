/* A scan whose expressions run in the sandbox (expr/pushdown/sandboxed.h)
 * queues the rows that it finds. It prefetches their values, and then takes the
 * rows in, in their order, until one fails or the limit is reached.
 *
 * The walk has already passed the queued rows. So a full page takes them too,
 * and the queue is empty at the end of each slice. */
#include "base/mutate.h"
#include "cluster/chunk.h"
#include "storage/read/scan_int.h"

#define FIRST_ROWS 16u
#define GROWTH     4u
/* A smaller page may grow to this size. */
#define PAGE_BYTES_MIN (64u << 10)
/* A batch should not take longer, nor add more rows to the page. */
#define BATCH_US     50000u
#define BATCH_OUTPUT 4096u

struct queued {
	struct st_scan_found found;
	enum { UNTESTED, PASSED, REJECTED, CONFIRMED } state;
	bool prefetched;
};

struct st_scan_queue {
	struct arena *arena; /* of the rows */
	struct kv *kv;
	struct queued rows[EX_PREFETCH_ROWS];
	uint32_t n, max;
	size_t bytes;
	bool overran; /* the slice has failed at a row that it may not need */
	bool singly;
};

void
st_scan_queue_open(struct st_scan *s)
{
	s->sandbox = ex_sandbox_new(s->job, s->sandboxed);
	s->sandbox->env = s->env;
	/* A suspect expression must not be left to the gateway. */
	s->sandbox->brief = s->sandboxed != EX_ALL_CALLS;
	s->queue = NEW(s->job, struct st_scan_queue);
	s->queue->arena = arena_new(s->job, "queued rows");
	s->queue->max = s->sandbox->brief ? FIRST_ROWS : 1;
}

/* An error is left to the real evaluation, which may not get as far. */
static void
dry_run_row(struct st_scan *s, struct queued *r)
{
	uint64_t guesses = s->sandbox->guesses;
	struct kv *kv = s->queue->kv;
	bool passes = true;

	if (st_scan_decode(s, kv, &r->found) || s->mismatch)
		return;
	if (r->state == UNTESTED) {
		if (st_scan_test(s, &passes) || guesses != s->sandbox->guesses)
			return;
		r->state = passes ? PASSED : REJECTED;
	}
	if (passes && s->program_calls & s->sandboxed && !s->tentative)
		st_scan_program_dry_run(s, kv, &r->found);
}

static void
dry_run(void *arg)
{
	struct st_scan *s = arg;
	struct st_scan_queue *q = s->queue;

	for (struct queued *r = q->rows; r < q->rows + q->n; r++) {
		uint64_t guesses = s->sandbox->guesses;

		if (r->prefetched)
			continue;
		arena_reset(s->row);
		dry_run_row(s, r);
		s->mismatch = false;
		r->prefetched = guesses == s->sandbox->guesses;
	}
}

static struct err *
take(struct st_scan *s, const struct queued *r)
{
	struct kv *kv = s->queue->kv;
	bool passes = r->state != REJECTED;

	if (passes)
		arena_reset(s->row);
	if (r->state == UNTESTED || (passes && s->program))
		TRY(st_scan_decode(s, kv, &r->found));
	if (s->mismatch)
		return NULL;
	if (r->state == CONFIRMED)
		return st_scan_program_take(s, kv, &r->found);
	if (r->state == UNTESTED)
		TRY(st_scan_test(s, &passes));
	s->removed += !passes;
	return passes ? st_scan_accept(s, kv, &r->found) : NULL;
}

static void
take_all(struct st_scan *s)
{
	struct st_scan_queue *q = s->queue;

	if (q->n > 1 || s->join || s->sides)
		ex_sandbox_prefetch(dry_run, s);
	for (uint32_t i = 0; i < q->n && !s->mismatch; i++) {
		struct err *e;

		if (s->end && !mutate("queue_taken_past_limit"))
			return;
		e = take(s, &q->rows[i]);
		if (e) {
			s->err = err_copy(s->job, e);
			q->overran = s->full || s->m->skip;
			return;
		}
		st_scan_check_full(s);
	}
}

void
st_scan_drain(struct st_scan *s)
{
	struct st_scan_queue *q = s->queue;
	uint64_t begun_us, bytes = s->bytes;
	uint32_t n_rows = s->n_rows;

	if (!q || !q->n)
		return;
	begun_us = world_mono_us(s->node->world);
	if (s->err)
		q->overran = true;
	else if (!s->mismatch && !kv_failed(q->kv))
		take_all(s);
	s->slow_rows = world_mono_us(s->node->world) - begun_us > BATCH_US;
	if (s->slow_rows || s->n_rows - n_rows > BATCH_OUTPUT ||
	    s->bytes - bytes > s->bytes_max + PAGE_BYTES_MIN)
		q->max = q->n / GROWTH + 1;
	else if (q->n == q->max)
		q->max *= GROWTH;
	if (q->max > EX_PREFETCH_ROWS)
		q->max = EX_PREFETCH_ROWS;
	q->n = 0;
	q->bytes = 0;
	arena_reset(q->arena);
}

void
st_scan_enqueue(struct st_scan *s, struct kv *kv, const struct st_scan_found *f,
    bool confirmed)
{
	struct st_scan_queue *q = s->queue;
	size_t size = f->key.len + f->pk.len + f->value.len;
	char *key = arena_alloc_raw(q->arena, size);
	char *pk = mempcpy(key, f->key.p, f->key.len);
	char *value = mempcpy(pk, f->pk.p, f->pk.len);
	/* Its chunks are not worth reading again to save a round trip. */
	bool large = cl_row_is_large(f->value);

	memcpy(value, f->value.p, f->value.len);
	q->kv = kv;
	q->rows[q->n++] =
	    (struct queued){{str_of(key, f->key.len), str_of(pk, f->pk.len),
				str_of(value, f->value.len)},
		confirmed ? CONFIRMED : UNTESTED, large};
	q->bytes += size;
	if (q->n >= q->max || q->singly || large ||
	    (s->bytes + q->bytes >= s->bytes_max &&
		s->bytes + q->bytes >= PAGE_BYTES_MIN))
		st_scan_drain(s);
	st_scan_check_full(s);
}

void
st_scan_queue_restart(struct st_scan *s)
{
	st_scan_drain(s);
	if (s->queue)
		s->queue->max = 1;
}

/* A program cannot be rolled back. It has no limit either. */
bool
st_scan_queue_overran(struct st_scan *s)
{
	struct st_scan_queue *q = s->queue;

	if (!q || !s->err || !q->overran || q->singly || s->program ||
	    s->list->divided)
		return false;
	q->singly = true;
	return true;
}
