#include "storage/exchange/store.h"

#include <errno.h>
#include <stdlib.h>

#include "base/metrics.h"
#include "base/mutate.h"
#include "base/order.h"
#include "base/probe.h"
#include "base/spill.h"
#include "cluster/exchange.h"
#include "storage/runtime/conn.h"

#define EXCHANGES_MAX   256u
#define WATCH_US        250000u
#define BLOCKS_PER_READ 4096u
/* The engine measures the free space only now and then. */
#define DISK_MARGIN (32u << 20)

struct stored {
	uint32_t attempt, first, n_buckets;
	const char *bytes; /* NULL: they are in the file */
	uint64_t at;
};

struct stream {
	struct list link;
	struct st_exchanges *all;
	struct arena *arena; /* NULL once its blocks are freed */
	uint32_t id, users, runs;
	bool dropped;
	struct stored *blocks; /* only appended to, so positions stay valid */
	uint32_t n, cap;
	int fd;
	uint64_t memory, disk;
};

/* ---- streams ---- */

static void
forget_blocks_ev(void *arg)
{
	struct stream *s = arg;

	if (s->fd >= 0)
		spill_close(s->fd);
	metric_move(M_NODE_EXCHANGE_MEMORY, -(int64_t)s->memory);
	metric_move(M_NODE_EXCHANGE_DISK, -(int64_t)s->disk);
}

static struct stream *
stream_of(struct st_exchange *x, uint32_t id)
{
	struct stream *s;

	LIST_FOREACH(at, &x->streams)
	{
		s = LIST_ENTRY(at, struct stream, link);
		if (s->id == id)
			return s;
	}
	s = NEW(x->arena, struct stream);
	*s = (struct stream){.all = x->node->exchanges,
	    .arena = arena_new(x->arena, "repartitioned rows"),
	    .id = id,
	    .fd = -1};
	arena_cleanup(s->arena, forget_blocks_ev, s);
	list_push(&x->streams, &s->link);
	return s;
}

static struct err *
not_open(struct arena *a)
{
	return ERR(a, ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE,
	    "the node no longer has the repartitioned rows");
}

static void
close_job(struct kv *kv, void *arg)
{
	struct stream *s = arg;

	(void)kv;
	if (s->fd >= 0)
		spill_close(s->fd);
	s->fd = -1;
}

/* Closing a large file takes long, so the loop does not do it. */
static void
free_blocks(struct st_node *n, struct stream *s)
{
	if (s->fd >= 0)
		engine_run_slow(
		    n->engine, ENGINE_LANE_POOL, ENGINE_READ, close_job, s);
	s->all->memory -= s->memory;
	s->all->disk -= s->disk;
	arena_free(s->arena);
	s->arena = NULL;
}

/* ---- the life of an exchange ---- */

static bool
is_orphaned(const struct st_exchange *x)
{
	struct st_node *n = x->node;

	if (n->state > ST_NODE_SERVING)
		return true;
	return !mutate("exchange_outlives_gateway") &&
	       (world_mono_us(n->world) >= x->expires_us ||
		   (x->gateway && !st_gateway_heard_us(n, x->gateway)));
}

static void
keeper(void *arg)
{
	struct st_exchange *x = arg;
	struct st_node *n = x->node;

	for (bool last = false; !last;) {
		cond_wait(&x->changed, world_mono_us(n->world) + WATCH_US);
		if (!x->closed && is_orphaned(x)) {
			CODE_PROBE("exchange_orphaned", true);
			st_exchange_close(x);
		}
		last = x->closed && !x->users;
		LIST_FOREACH(at, &x->streams)
		{
			struct stream *s = LIST_ENTRY(at, struct stream, link);

			if (s->arena && !s->users && (s->dropped || last))
				free_blocks(n, s);
		}
	}
	list_del(&x->link);
	arena_free(x->arena);
	st_background_end(n);
}

static void
uncount_ev(void *arg)
{
	(void)arg;
	metric_move(M_NODE_EXCHANGES, -1);
}

struct err *
st_exchange_open(
    struct st_node *n, struct arena *a, uint64_t id, uint32_t gateway)
{
	struct st_exchange *x;
	struct arena *own;
	uint32_t count = 0;

	if (!n->exchanges) {
		n->exchanges = NEW(n->arena, struct st_exchanges);
		list_init(&n->exchanges->all);
		cond_init(&n->exchanges->step_ended, n->world);
	}
	LIST_FOREACH(at, &n->exchanges->all)
	{
		if (LIST_ENTRY(at, struct st_exchange, link)->id == id)
			return NULL;
		count++;
	}
	if (n->state != ST_NODE_SERVING || count >= EXCHANGES_MAX)
		return ERR(a, ERRCODE_CANNOT_CONNECT_NOW,
		    "the node is starting, stopping or has too many exchanges");
	own = arena_new(n->arena, "exchange");
	x = NEW(own, struct st_exchange);
	x->node = n;
	x->arena = own;
	x->id = id;
	x->gateway = gateway;
	x->opened_us = world_mono_us(n->world);
	x->expires_us = x->opened_us + CL_EXCHANGE_LEASE_US;
	x->attempts = map_new(own);
	cond_init(&x->changed, n->world);
	list_init(&x->streams);
	list_push(&n->exchanges->all, &x->link);
	metric_move(M_NODE_EXCHANGES, 1);
	arena_cleanup(own, uncount_ev, NULL);
	st_background(n, "exchange", keeper, x);
	return NULL;
}

struct err *
st_exchange_use(
    struct st_node *n, struct arena *a, uint64_t id, struct st_exchange **out)
{
	if (!n->exchanges)
		return not_open(a);
	LIST_FOREACH(at, &n->exchanges->all)
	{
		*out = LIST_ENTRY(at, struct st_exchange, link);
		if ((*out)->id == id && !(*out)->closed) {
			(*out)->users++;
			return NULL;
		}
	}
	return not_open(a);
}

void
st_exchange_release(struct st_exchange *x)
{
	if (!--x->users && x->closed)
		cond_signal(&x->changed);
}

struct err *
st_exchange_check(struct st_exchange *x, struct arena *a)
{
	return x->closed ? not_open(a) : NULL;
}

void
st_exchange_close(struct st_exchange *x)
{
	x->closed = true;
	cond_signal(&x->changed);
	cond_broadcast(&x->node->exchanges->step_ended);
}

void
st_exchange_drop(struct st_exchange *x, uint32_t stream)
{
	stream_of(x, stream)->dropped = true;
	cond_signal(&x->changed);
}

struct err *
st_exchange_admit(struct st_exchange *x, struct arena *a, uint32_t attempt)
{
	if (map_get(x->attempts, MAP_KEY(&attempt)))
		return ERR(a, ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE,
		    "the node has received these repartitioned rows before");
	map_put(x->attempts, MAP_KEY(&attempt), x);
	return NULL;
}

uint32_t
st_exchange_new_run(struct st_exchange *x, uint32_t stream)
{
	return stream_of(x, stream)->runs++;
}

/* ---- storing ---- */

struct writing {
	const char *dir;
	int fd;
	uint64_t at;
	struct str bytes;
	int error;
};

static struct err *
file_error(struct arena *a, int error)
{
	return ERR(a, error == ENOSPC ? ERRCODE_DISK_FULL : ERRCODE_IO_ERROR,
	    "could not use a temporary file for repartitioned rows: %s",
	    strerror(error));
}

static void
open_job(struct kv *kv, void *arg)
{
	struct writing *w = arg;

	(void)kv;
	if (w->fd < 0)
		w->fd = spill_open(w->dir);
	w->error = w->fd < 0 ? errno : 0;
}

static void
write_job(struct kv *kv, void *arg)
{
	struct writing *w = arg;

	(void)kv;
	if (!spill_write(w->fd, w->at, w->bytes.p, w->bytes.len))
		w->error = errno;
}

/* The files stay out of the disk reserve, where writes fail. The last
 * measurement of the free space may not include any of them yet. */
static bool
has_room(const struct st_node *n, size_t bytes)
{
	uint64_t total = n->exchanges->disk + bytes;

	return total <= n->conf.exchange_disk && engine_writable(n->engine) &&
	       engine_surplus(n->engine) >= total + DISK_MARGIN;
}

static struct err *
write_block(struct st_node *n, struct arena *a, struct stream *s,
    struct str bytes, uint64_t *at)
{
	struct writing w = {
	    n->conf.exchange_dir ? n->conf.exchange_dir : n->conf.dir, -1,
	    s->disk, bytes, 0};

	if (!has_room(n, bytes.len))
		return ERR(a, ERRCODE_DISK_FULL,
		    "the node has no disk space for more repartitioned rows");
	CODE_PROBE("exchange_spilled", true);
	*at = s->disk;
	s->disk += bytes.len;
	s->all->disk += bytes.len;
	metric_move(M_NODE_EXCHANGE_DISK, (int64_t)bytes.len);
	if (s->fd < 0)
		engine_run_slow(
		    n->engine, ENGINE_LANE_POOL, ENGINE_READ, open_job, &w);
	/* Another request may have opened one at the same time. */
	if (s->fd < 0)
		s->fd = w.fd;
	else if (w.fd >= 0)
		spill_close(w.fd);
	w.fd = s->fd;
	if (!w.error)
		engine_run_slow(
		    n->engine, ENGINE_LANE_POOL, ENGINE_READ, write_job, &w);
	return w.error ? file_error(a, w.error) : NULL;
}

struct err *
st_exchange_store(struct st_exchange *x, struct arena *a,
    const struct cl_exchange_target *to, const struct ex_block *block)
{
	struct stream *s = stream_of(x, to->stream);
	struct stored b = {
	    to->attempt, block->first, block->n_buckets, NULL, 0};
	/* The list of blocks needs room also for those in files. */
	uint64_t most = x->node->conf.exchange_memory / 2, size = 3 * sizeof b;
	struct err *e = NULL;

	if (x->closed || s->dropped)
		return not_open(a);
	if (s->all->memory + size > most)
		return ERR(a, ERRCODE_OUT_OF_MEMORY,
		    "the node has no memory for more repartitioned rows");
	if (s->all->memory + block->bytes.len <= most / 4 * 3) {
		b.bytes = arena_str(s->arena, block->bytes).p;
		size += block->bytes.len;
	} else {
		s->users++;
		e = write_block(x->node, a, s, block->bytes, &b.at);
		s->users--;
	}
	TRY(e);
	s->blocks = arena_more(s->arena, s->blocks, s->n, &s->cap, sizeof b);
	s->blocks[s->n++] = b;
	s->memory += size;
	s->all->memory += size;
	metric_move(M_NODE_EXCHANGE_MEMORY, (int64_t)size);
	return NULL;
}

/* ---- reading ----
 *
 * A position has the number of a block in its high half. The low half counts
 * the wanted bytes of that block that have been read. */

struct reading {
	const struct cl_exchange_get *m;
	const struct stored *blocks; /* a copy, from the position on */
	uint32_t n, at, offset;
	int fd;
	char *bytes;
	uint32_t len, cap;
	int error;
};

static bool
is_wanted(const struct cl_exchange_get *m, const struct stored *b)
{
	if (b->first >= m->end || b->first + b->n_buckets <= m->first)
		return false;
	if (!m->n_voided ||
	    !bsearch(&(struct cl_exchange_attempt){b->attempt}, m->voided,
		m->n_voided, sizeof *m->voided, order_u32))
		return true;
	CODE_PROBE("exchange_block_voided", true);
	return mutate("voided_block_read");
}

static void
fetch(struct reading *r, const struct stored *b, uint64_t at, void *to,
    uint32_t n)
{
	if (b->bytes)
		memcpy(to, b->bytes + at, n);
	else if (!r->error && !spill_read(r->fd, b->at + at, to, n))
		r->error = errno;
}

/* Returns whether all wanted bytes of the block have been read. */
static bool
read_block(struct reading *r, const struct stored *b)
{
	uint32_t first = r->m->first > b->first ? r->m->first - b->first : 0;
	uint32_t end = r->m->end - b->first, from = 0, to = 0, n;

	if (end > b->n_buckets)
		end = b->n_buckets;
	fetch(r, b, first * sizeof from, &from, sizeof from);
	fetch(r, b, end * sizeof to, &to, sizeof to);
	if (r->error || to <= from || to - from <= r->offset)
		return true;
	n = to - from - r->offset;
	if (n > r->cap - r->len)
		n = r->cap - r->len;
	fetch(r, b, from + r->offset, r->bytes + r->len, n);
	r->len += n;
	r->offset += n;
	return r->offset == to - from;
}

static void
read_job(struct kv *kv, void *arg)
{
	struct reading *r = arg;

	(void)kv;
	for (; r->at < r->n && !r->error; r->at++, r->offset = 0)
		if (is_wanted(r->m, &r->blocks[r->at]) &&
		    !read_block(r, &r->blocks[r->at]))
			break;
}

struct err *
st_exchange_read(struct st_exchange *x, struct arena *a,
    const struct cl_exchange_get *m, struct cl_exchange_rows *out)
{
	struct stream *s = stream_of(x, m->stream);
	uint32_t first = (uint32_t)(m->position >> 32);
	struct reading r = {
	    m, .offset = (uint32_t)m->position, .fd = s->fd, .cap = m->bytes};

	if (x->closed || s->dropped)
		return not_open(a);
	if (first > s->n || m->first >= m->end || !m->bytes ||
	    m->bytes > CL_EXCHANGE_PIECE_MAX)
		return ERR(a, ERRCODE_PROTOCOL_VIOLATION,
		    "malformed request for repartitioned rows");
	r.n = s->n - first < BLOCKS_PER_READ ? s->n - first : BLOCKS_PER_READ;
	if (r.n) {
		r.blocks =
		    arena_dup(a, s->blocks + first, r.n * sizeof *r.blocks);
		r.bytes = arena_alloc_raw(a, r.cap);
	}
	s->users++;
	if (r.fd < 0)
		read_job(NULL, &r);
	else
		engine_run_slow(x->node->engine, ENGINE_LANE_POOL, ENGINE_READ,
		    read_job, &r);
	s->users--;
	*out = (struct cl_exchange_rows){first + r.at == s->n,
	    (uint64_t)(first + r.at) << 32 | r.offset, str_of(r.bytes, r.len)};
	return r.error ? file_error(a, r.error) : NULL;
}
