#include "gateway/txn/capture.h"

#include "base/arena_evict.h"
#include "base/mutate.h"
#include "cluster/entry_table.h"
#include "cluster/key_name.h"
#include "cluster/shape.h"
#include "expr/outcome_row.h"
#include "gateway/kv/commit_path.h"
#include "gateway/kv/snapshot.h"
#include "gateway/kv/xmin.h"
#include "gateway/txn/commit.h"
#include "gateway/worker/router.h"
#include "gateway/worker/view.h"
#include "gateway/worker/worker.h"

#define BLOCK_BYTES (32u << 10) /* each becomes one piece */
#define FIRST_BYTES 512u
/* The log is written and read in sequence, so little of it stays in memory. */
#define MEMORY_BYTES (1u << 20)
#define EVICT_BYTES  (4u << 20)
/* Changes that are examined for a group that can take the pieces. */
#define CANDIDATES 64u
#define NO_GROUP   UINT32_MAX

/* ---- the log ---- */

static struct gw_capture_length
length_of(const struct gw_overlay *o)
{
	const struct gw_row_change *c =
	    gw_overlay_get(o, ex_outcomes.id, CL_JOURNAL_FROM);
	struct gw_capture_length length = {0};

	if (c)
		memcpy(&length, c->value.p, sizeof length);
	return length;
}

static void
open_log(struct gw_capture *log, const struct gw_stmt *s, struct arena *parent)
{
	log->arena = arena_new(parent, "journal record");
	log->spill = s->worker->conf->spill;
	if (log->spill.memory > MEMORY_BYTES)
		log->spill.memory = MEMORY_BYTES;
	arena_spill(log->arena, &log->spill);
	log->first_size = FIRST_BYTES;
	log->blocks = NULL;
	log->n_blocks = log->cap_blocks = 0;
}

static void
page_in(struct gw_capture *log, size_t bytes)
{
	log->paged_in += bytes;
	if (log->paged_in < EVICT_BYTES)
		return;
	log->paged_in = 0;
	arena_evict(log->arena);
}

/* Returns room for n bytes at an offset, all within one block. */
static char *
room_at(struct gw_capture *log, uint64_t at, size_t n)
{
	size_t block = at / BLOCK_BYTES, offset = at % BLOCK_BYTES;

	if (block == log->n_blocks) {
		log->blocks = arena_more(log->arena, log->blocks, log->n_blocks,
		    &log->cap_blocks, sizeof *log->blocks);
		log->blocks[log->n_blocks++] = arena_alloc_raw(
		    log->arena, block ? BLOCK_BYTES : FIRST_BYTES);
	}
	if (!block && offset + n > log->first_size) {
		char *small = log->blocks[0];

		while (offset + n > log->first_size)
			log->first_size *= 4;
		log->blocks[0] = arena_alloc_raw(log->arena, log->first_size);
		memcpy(log->blocks[0], small, offset);
	}
	return log->blocks[block] + offset;
}

static void
append(struct gw_capturing *x, struct str bytes)
{
	struct gw_capture *log = x->log;

	while (bytes.len) {
		size_t n = BLOCK_BYTES - x->length.bytes % BLOCK_BYTES;

		if (n > bytes.len)
			n = bytes.len;
		memcpy(room_at(log, x->length.bytes, n), bytes.p, n);
		x->length.bytes += n;
		bytes = str_skip(bytes, n);
		page_in(log, n);
	}
}

static struct err *
put(struct gw_stmt *s, struct gw_overlay *o, struct gw_row_change c)
{
	c.table = gw_overlay_table(o, ex_outcomes.id);
	if (!c.table)
		c.table = gw_overlay_add_table(
		    o, &ex_outcomes, gw_catalog_now(s->worker->catalog));
	return gw_overlay_put(o, &c);
}

/* ---- entries ---- */

void
gw_capture_add(struct gw_capturing *x, const struct cl_journal_entry *e)
{
	struct str parts[CL_JOURNAL_PARTS];

	cl_journal_entry_parts(x->scratch, e, parts);
	for (uint32_t i = 0; i < CL_JOURNAL_PARTS; i++)
		append(x, parts[i]);
	x->length.changes += e->kind != CL_JOURNAL_DEFINITION;
}

void
gw_capture_define(struct gw_capturing *x, enum cl_kind kind, uint32_t id,
    const struct cl_catalog *from)
{
	const struct cl_object *o = cl_find(from, kind, id);
	struct buf body;

	buf_init(&body, x->scratch);
	if (o)
		cl_object_encode(&body, o);
	gw_capture_add(
	    x, &(struct cl_journal_entry){.kind = CL_JOURNAL_DEFINITION,
		   .flags = (uint8_t)kind,
		   .id = id,
		   .object = buf_view(&body)});
}

/* ROLLBACK TO writes the earlier holds back, so they are recorded again. Roles
 * and subscriptions have secrets. They have no bearing on changes, and neither
 * has the name of a key. */
static void
add_definitions(struct gw_capturing *x)
{
	struct gw_stmt *s = x->stmt;
	const struct cl_catalog *stored = gw_catalog_now(s->worker->catalog);
	const struct cl_object *o;
	struct cl_hold h;

	if (!s->view || !s->view->txn ||
	    x->length.catalog == cl_catalog_version(stored) ||
	    mutate("journal_omits_definitions"))
		return;
	for (size_t at = 0; (o = cl_catalog_next_change(
				 stored, CL_HOLD, x->length.catalog, &at));)
		if (!o->deleted && cl_hold_read(x->scratch, o, &h) &&
		    h.txn == s->view->txn && h.kind > CL_ROLE &&
		    h.kind != CL_SUBSCRIPTION &&
		    !cl_key_name_read(&h, &(struct cl_key_name){0}))
			gw_capture_define(
			    x, h.kind, h.id, gw_view_now(s->view, s->worker));
	x->length.catalog = cl_catalog_version(stored);
}

struct gw_capturing
gw_capture_begin(
    struct gw_stmt *s, struct arena *a, struct gw_overlay *o, uint32_t database)
{
	struct gw_capture *log = gw_overlay_capture(o);
	struct gw_capturing x = {s, o, a, length_of(o), log};

	log->database = database;
	if (!log->arena)
		open_log(log, s, gw_overlay_arena(o));
	add_definitions(&x);
	return x;
}

struct err *
gw_capture_end(struct gw_capturing *x, uint16_t depth)
{
	TRY(arena_check(x->log->arena));
	return put(x->stmt, x->overlay,
	    (struct gw_row_change){.key = CL_JOURNAL_FROM,
		.value = str_of(&x->length, sizeof x->length),
		.depth = depth});
}

/* ---- COMMIT ---- */

void
gw_capture_miss(struct gw_overlay *o, uint32_t database)
{
	struct gw_capture *log = gw_overlay_capture(o);

	log->database = database;
	log->missed = true;
}

struct err *
gw_capture_require(const struct gw_stmt *s, struct gw_overlay *o,
    uint32_t database, struct err *refusal)
{
	if (!refusal || cl_journal_is_missing(
			    gw_catalog_now(s->worker->catalog), database, true))
		return refusal;
	gw_overlay_capture(o)->database = database;
	gw_overlay_capture(o)->beyond_versions = true;
	return NULL;
}

/* Without a publication only a direct load sets the flag, and no fence covers
 * its table. */
uint32_t
gw_capture_duties(const struct cl_catalog *c, const struct gw_overlay_table *t,
    uint32_t below)
{
	uint32_t duties = cl_schema_duties(c, t->t->id, below);

	if (duties || !cl_kind_count(c, CL_PUBLICATION) ||
	    !gw_overlay_capture(t->owner)->beyond_versions ||
	    mutate("net_slot_unfenced"))
		return duties;
	duties = cl_net_fence_of(c, t->t->id, below);
	return duties ? duties : CL_FENCE_LOWEST;
}

struct err *
gw_capture_check(const struct gw_stmt *s, struct arena *a, struct gw_overlay *o)
{
	const struct gw_capture *log = gw_overlay_capture(o);
	const struct cl_catalog *now = gw_catalog_now(s->worker->catalog);

	if (!(log->missed &&
		cl_journal_fence(now, log->database, UINT32_MAX)) &&
	    !(log->beyond_versions && !mutate("net_slot_commit_unchecked") &&
		cl_journal_is_missing(now, log->database, false)))
		return NULL;
	return gw_commit_retry(a,
	    "a replication slot was created after the transaction's first "
	    "write",
	    NULL);
}

struct choice {
	const struct cl_catalog *catalog;
	uint32_t left, group;
};

/* A group that has only ordered shards can have no piece. */
static bool
choose_ev(void *arg, const struct gw_row_change *c)
{
	struct choice *x = arg;
	const struct cl_table *t =
	    cl_catalog_table(x->catalog, c->table->t->id);
	struct gw_route to;

	if (!c->idle &&
	    gw_route_row(x->catalog, t ? t : c->table->t, c->key, &to) &&
	    to.placement == CL_PLACEMENT_DEFAULT) {
		struct cl_span span = cl_group_span(
		    cl_catalog_placement(x->catalog, to.placement), to.slot);

		if (span.first <= span.last)
			x->group = to.slot;
	}
	return x->group == NO_GROUP && --x->left;
}

static struct str
key_in_group(struct arena *a, const struct cl_catalog *now,
    struct cl_journal_key k, uint32_t group)
{
	struct gw_router router;
	uint16_t key_slot;
	struct buf b;

	buf_init(&b, a);
	cl_journal_key_put(&b, &k);
	if (group == NO_GROUP || !gw_router_init(&router, now, &ex_outcomes))
		return buf_view(&b);
	while (gw_router_slot(&router, buf_view(&b), &key_slot) != group &&
	       ++k.nonce) {
		b.len = 0;
		cl_journal_key_put(&b, &k);
	}
	return buf_view(&b);
}

static struct str
piece(struct gw_stmt *s, struct arena *a, struct gw_capture *log,
    struct gw_capture_length length, const struct cl_journal_key *k)
{
	struct cl_journal_head head = {log->standalone, log->xid,
	    length.changes, length.bytes, log->origin};
	struct buf bytes, row;

	/* Without an id of its own, the transaction is known by its xmin. */
	if (!head.xid && s->ops->stores_xmin)
		head.xid = gw_xmin(s->worker, s->ops);
	buf_init(&bytes, a);
	if (!k->number)
		cl_journal_head_put(&bytes, &head);
	buf_str(&bytes, str_of(log->blocks[k->number], k->size));
	page_in(log, bytes.len);
	buf_init(&row, a);
	cl_journal_piece_put(&row, buf_view(&bytes));
	return buf_view(&row);
}

static struct err *
put_pieces(struct gw_stmt *s, struct arena *a, struct gw_overlay *o,
    struct gw_capture *log, struct gw_capture_length length)
{
	struct gw_worker *w = s->worker;
	struct gw_overlay_view v = gw_overlay_now(o);
	struct choice choice = {
	    gw_catalog_now(w->catalog), CANDIDATES, NO_GROUP};
	struct cl_journal_key k = {.database = log->database,
	    .time =
		gw_clock_now(gw_peers_clock(w->peers), world_mono_us(w->world)),
	    .writer = world_random_u64(w->world)};

	/* Readers rely on the commit's stamp being above the key's time. */
	gw_stmt_saw(s, k.time);
	if (!gw_commit_in_slices(s, length.bytes, 0))
		gw_overlay_walk(v, 0, SIZE_MAX, choose_ev, &choice);
	for (; (uint64_t)k.number * BLOCK_BYTES < length.bytes; k.number++) {
		uint64_t left = length.bytes - (uint64_t)k.number * BLOCK_BYTES;

		k.size = (uint16_t)(left < BLOCK_BYTES ? left : BLOCK_BYTES);
		if (k.number) {
			arena_reset(a);
			TRY(gw_stmt_breathe(s, a));
		}
		TRY(put(s, o,
		    (struct gw_row_change){
			.key = key_in_group(
			    a, gw_catalog_now(w->catalog), k, choice.group),
			.value = piece(s, a, log, length, &k)}));
	}
	return NULL;
}

/* Replaces x's log by a corrected copy in `a`. */
static struct err *
copy_log(struct gw_capturing *x, struct arena *a,
    gw_capture_correction *correct, void *arg)
{
	struct gw_capture *from = x->log;
	uint64_t left = x->length.bytes;
	struct cl_journal_entry entry;
	struct buf unread;

	x->log = arena_dup(a, from, sizeof *from);
	x->length.bytes = x->length.changes = 0;
	open_log(x->log, x->stmt, a);
	buf_init(&unread, a);
	for (uint32_t block = 0; left; block++) {
		size_t n = left < BLOCK_BYTES ? left : BLOCK_BYTES;
		struct cur in;

		buf_str(&unread, str_of(from->blocks[block], n));
		page_in(from, n);
		left -= n;
		in = cur_of(buf_view(&unread));
		while (cl_journal_entry_get(&in, &entry)) {
			bool keep = true;

			arena_reset(x->scratch);
			TRY(correct(arg, x->scratch, &entry, &keep));
			if (keep)
				gw_capture_add(x, &entry);
		}
		ASSERT(!in.bad && (left || !in.left));
		if (in.left < unread.len)
			memmove(unread.p, in.p, in.left);
		unread.len = in.left;
		TRY(arena_check(x->log->arena));
		TRY(gw_stmt_breathe(x->stmt, a));
	}
	return NULL;
}

struct err *
gw_capture_store(struct gw_stmt *s, struct arena *a, struct gw_overlay *o,
    gw_capture_correction *correct, void *arg)
{
	struct gw_capturing x = {
	    s, o, NULL, length_of(o), gw_overlay_capture(o)};
	struct arena *own;
	struct err *e;

	if (!gw_overlay_get(o, ex_outcomes.id, CL_JOURNAL_FROM))
		return NULL;
	/* COMMIT ignores an insert that was deleted again. */
	TRY(put(s, o,
	    (struct gw_row_change){
		.key = CL_JOURNAL_FROM, .cond = GW_IF_ABSENT, .idle = true}));
	if (!x.length.changes ||
	    !cl_journal_is_on(
		gw_catalog_now(s->worker->catalog), x.log->database))
		return NULL;
	own = arena_new(a, "record");
	x.scratch = correct ? arena_new(own, "piece") : own;
	e = correct ? copy_log(&x, own, correct, arg) : NULL;
	if (!e && x.length.changes)
		e = put_pieces(s, x.scratch, o, x.log, x.length);
	if (e)
		e = err_copy(a, e);
	arena_free(own);
	return e;
}
