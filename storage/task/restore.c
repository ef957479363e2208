/* Each key must be absent, or have the same value from another attempt. So a
 * page may run twice. The gateway raises the table's schema version before the
 * commit if one may still be running. */
#include "storage/task/restore.h"

#include "base/map.h"
#include "base/mutate.h"
#include "cluster/backup/excerpt.h"
#include "cluster/chunk.h"
#include "expr/guarded.h"
#include "expr/pushdown/import.h"
#include "expr/pushdown/sandboxed.h"
#include "storage/raft/link.h"
#include "storage/runtime/catalog.h"
#include "storage/runtime/yield.h"
#include "storage/txn/inserts.h"

/* Of the rows that are read and then written together. */
#define BATCH_BYTES    (3u << 20)
#define BATCH_ROWS     32768u
#define YIELDING_BYTES (256u << 10) /* if clients are active */
/* A node learns of its clients only while it works, so batches start small. */
#define FIRST_BYTES (64u << 10)
#define GROWTH      4u
/* Batches stop growing once a read takes this share of a page. */
#define SLOW_DIVISOR 4u
/* Batches grow within a page. So it is longer than those of other kinds, and
 * pauses between its batches. */
#define PAGE_DIVISOR 6u /* of storage.statement_timeout_secs */
#define OUTPUT_BYTES (1u << 20)
#define ROW_US       60000000u

#define OPEN_MAX 16u /* pieces that wait for their next page */
#define OPEN_US  60000000u

/* A reader cannot seek, so it stays open between the pages of its piece. A page
 * that finds none reads the piece from its start, and skips to the position. */
struct open_piece {
	struct st_node *node;
	struct st_scratch *memory;
	struct cl_excerpt *source;
	struct str key, value; /* a row that was read but not used, or empty */
	struct buf name;       /* in node->open_pieces, between pages */
	struct timer expiry;
};

struct page {
	struct st_task_page *task;
	struct st_node *node;
	struct arena *arena, *batch, *scratch; /* below a root */
	struct str address, changes, excerpt;
	struct open_piece *piece;
	struct ex_import import;
	struct st_inserts inserts;
	struct ex_env env;
	bool suspect; /* expressions run in the sandbox */
	uint64_t row_begun_us;

	size_t batch_bytes;
	struct cl_row *rows; /* of the batch */
	uint32_t n_rows, next;
	struct buf last, output;
	uint64_t copied, bytes;
	bool ended, full, slow;
	struct err *error;
};

/* ---- open pieces ---- */

static struct str
piece_name(struct buf *b, const struct cl_task_page *m, struct str position)
{
	b->len = 0;
	buf_le64(b, m->task);
	buf_lenstr(b, m->input);
	buf_str(b, position);
	return buf_view(b);
}

static void
clear_expiry_ev(void *arg)
{
	struct open_piece *x = arg;

	timer_clear(x->node->world, &x->expiry);
}

static void
expire_ev(void *arg)
{
	struct open_piece *x = arg;

	(void)map_del(x->node->open_pieces, buf_view(&x->name));
	st_scratch_free(x->memory);
}

static struct open_piece *
take_piece(struct page *p)
{
	const struct cl_task_page *m = p->task->m;
	struct st_node *n = p->node;
	struct open_piece *x;
	struct st_scratch *s;
	struct buf name;

	if (!n->open_pieces)
		n->open_pieces = map_new(n->arena);
	buf_init(&name, p->arena);
	x = map_del(n->open_pieces, piece_name(&name, m, m->position));
	if (x) {
		clear_expiry_ev(x);
		return x;
	}
	s = st_scratch_new(n, "open piece");
	x = NEW(s->arena, struct open_piece);
	*x = (struct open_piece){.node = n, .memory = s};
	buf_init(&x->name, s->arena);
	arena_cleanup(s->arena, clear_expiry_ev, x);
	return x;
}

static bool
may_keep_piece(const struct page *p)
{
	return map_count(p->node->open_pieces) < OPEN_MAX;
}

static void
keep_piece(struct page *p)
{
	struct open_piece *x = p->piece;
	struct st_node *n = p->node;
	struct str name = piece_name(&x->name, p->task->m, buf_view(&p->last));

	if (!may_keep_piece(p) || map_get(n->open_pieces, name))
		return;
	map_put(n->open_pieces, name, x);
	timer_set(n->world, &x->expiry, world_mono_us(n->world) + OPEN_US,
	    expire_ev, x);
	p->piece = NULL;
}

/* ---- reading, beside the loop ---- */

static struct err *
open_source(struct page *p)
{
	struct arena *a = p->piece->memory->arena;
	struct filestore *store;

	TRY(filestore_open(a, arena_cstr(a, p->address), false, &store));
	return cl_excerpt_open(
	    store, a, arena_str(a, p->excerpt), &p->piece->source);
}

static struct err *
next_row(struct open_piece *x, struct str *key, struct str *value)
{
	*key = x->key;
	*value = x->value;
	x->key = STR_NONE;
	return key->len ? NULL : cl_excerpt_next(x->source, key, value);
}

/* Returns false if the output has no room for the row. */
static bool
hand_back(struct page *p, struct str key, struct str value)
{
	if (p->output.len > 1 && p->output.len + value.len > OUTPUT_BYTES)
		return false;
	buf_u8(&p->output, EX_IMPORT_CHANGED);
	buf_lenstr(&p->output, key);
	buf_lenstr(&p->output, value);
	return true;
}

/* The key of each row may go into the output, if its entries are postponed. */
static struct err *
read_rows(struct page *p)
{
	struct str key, value, after = p->task->m->position;
	size_t bytes = 0, skipped = 0, keys = 0;
	uint32_t cap = 0;

	if (!p->piece->source)
		TRY(open_source(p));
	while (bytes + skipped < p->batch_bytes && p->n_rows < BATCH_ROWS &&
	       keys < OUTPUT_BYTES / 2) {
		TRY(next_row(p->piece, &key, &value));
		if ((p->ended = !key.len))
			break;
		if (after.len && cl_key_cmp(key, after) <= 0) {
			skipped += key.len + value.len;
			continue;
		}
		after = STR_NONE;
		if (!ex_changes_have(p->changes, key) ||
		    mutate("restore_copies_changed_rows")) {
			p->rows = arena_more(p->batch, p->rows, p->n_rows, &cap,
			    sizeof *p->rows);
			p->rows[p->n_rows++] = (struct cl_row){
			    arena_str(p->batch, str_skip(key, CL_KEY_PREFIX)),
			    arena_str(p->batch, value)};
			keys += cl_row_is_large(value) ? key.len : 0;
		} else if ((p->full = !hand_back(p, key, value))) {
			p->piece->key = key;
			p->piece->value = value;
			break;
		}
		bytes += key.len + value.len;
		buf_set(&p->last, key);
	}
	p->bytes += bytes;
	return NULL;
}

static void
read_batch(void *arg)
{
	struct page *p = arg;

	p->error = read_rows(p);
}

/* ---- entries, in an engine thread ---- */

static struct err *
put(void *arg, const struct cl_table *t, struct str pk, struct str value)
{
	struct page *p = arg;

	(void)st_inserts_add(
	    &p->inserts, t, pk, t->index ? arena_str(p->batch, value) : value);
	return NULL;
}

static struct err *
postpone(void *arg, struct str pk)
{
	struct page *p = arg;

	buf_u8(&p->output, EX_IMPORT_POSTPONED);
	buf_lenstr(&p->output, pk);
	return NULL;
}

static struct err *
import_rows(void *arg)
{
	struct page *p = arg;

	for (; p->next < p->n_rows; p->next++) {
		const struct cl_row *row = &p->rows[p->next];

		arena_reset(p->scratch);
		p->row_begun_us = 0;
		TRY(ex_import_row(
		    &p->import, p->scratch, row->key, row->value));
		if (ex_sandbox && ex_sandbox->failure)
			return ex_sandbox->failure;
		p->copied += !cl_is_chunk(row->key);
	}
	return NULL;
}

static struct err *
check_time(void *arg, struct arena *a)
{
	struct page *p = arg;
	uint64_t now = world_mono_us(p->node->world);

	if (!p->row_begun_us)
		p->row_begun_us = now;
	return now - p->row_begun_us < ROW_US
		   ? NULL
		   : ERR(a, ERRCODE_PROGRAM_LIMIT_EXCEEDED,
			 "the index keys of one row take more than a minute");
}

/* The engine may run it again, and it then does nothing. */
static void
import_job(struct kv *kv, void *arg)
{
	struct page *p = arg;

	(void)kv;
	if (p->error)
		return;
	ex_sandbox = ex_sandbox_new(p->arena, p->suspect ? EX_ALL_CALLS : 0);
	p->error = ex_guarded(p->arena, &p->env, import_rows, p);
	ex_sandbox = NULL;
}

/* ---- in the request's fiber ---- */

static struct err *
stopping(struct arena *a)
{
	return ERR(a, ERRCODE_CANNOT_CONNECT_NOW, "the node is stopping");
}

static uint64_t
page_us(const struct page *p)
{
	return p->node->conf.statement_timeout_us / PAGE_DIVISOR;
}

static size_t
next_batch_bytes(const struct page *p)
{
	size_t most =
	    st_yield_is_wanted(p->node) ? YIELDING_BYTES : BATCH_BYTES;
	size_t grown = p->batch_bytes ? (p->slow ? 1 : GROWTH) * p->batch_bytes
				      : FIRST_BYTES;

	return grown < most ? grown : most;
}

static struct err *
copy_batch(struct page *p)
{
	struct st_inserts *x = &p->inserts;
	uint64_t begun_us = world_mono_us(p->node->world);

	arena_reset(p->batch);
	p->rows = NULL;
	x->list = NULL;
	p->n_rows = p->next = x->n = x->cap = 0;
	p->batch_bytes = next_batch_bytes(p);
	filestore_offload(p->node->world, WORLD_FOREVER, read_batch, p);
	p->slow |= world_mono_us(p->node->world) - begun_us >
		   page_us(p) / SLOW_DIVISOR;
	if (p->node->state != ST_NODE_SERVING ||
	    (p->error && err_is(p->error, ERRCODE_QUERY_CANCELED)))
		return stopping(p->arena);
	TRY(p->error);
	engine_run_slow(
	    p->node->engine, ENGINE_LANE_POOL, ENGINE_READ, import_job, p);
	TRY(p->error);
	TRY(st_inserts_write(x, p->arena));
	for (uint32_t i = 0; i < x->n; i++)
		if (x->list[i].outcome == ST_INSERT_TAKEN)
			return ex_import_duplicate(p->arena);
	return NULL;
}

static bool
decode(struct page *p)
{
	struct cur args = cur_of(p->task->m->args);
	struct cur input = cur_of(p->task->m->input);
	uint64_t table = cur_varint(&input), version = cur_varint(&input);
	bool filtered = cur_varint(&input);

	args.bad |= cur_u8(&args) != EX_IMPORT_FORMAT;
	p->address = cur_lenstr(&args);
	p->changes = cur_lenstr(&args);
	p->excerpt = cur_lenstr(&input);
	p->inserts.table = (uint32_t)table;
	p->inserts.version = (uint32_t)version;
	if (!filtered)
		p->changes = STR_NONE;
	return cur_done(&args) && cur_done(&input) && table <= UINT32_MAX &&
	       version <= UINT32_MAX &&
	       !(p->changes.len & (p->changes.len ? p->changes.len - 1 : 0));
}

static struct err *
prepare(struct page *p)
{
	const struct cl_catalog *c = st_catalog_pin(p->node, p->task->arena);
	struct st_inserts *x = &p->inserts;
	const struct cl_table *t;

	*x = (struct st_inserts){.node = p->node,
	    .catalog = c,
	    .cond = CL_COND_ABSENT,
	    .arena = p->batch};
	if (!decode(p))
		return ERR(p->arena, ERRCODE_PROTOCOL_VIOLATION,
		    "malformed page of a restore");
	t = cl_catalog_table(c, x->table);
	x->placement = t ? cl_catalog_placement(c, t->placement) : NULL;
	if (!x->placement || !x->placement->n_slots || t->index)
		return ERR(p->arena, ERRCODE_UNDEFINED_TABLE,
		    "the table was dropped while the statement ran");
	p->import =
	    (struct ex_import){.put = put, .postpone = postpone, .arg = p};
	TRY(ex_import_open(p->arena, c, t, &p->import));
	/* The first attempt may have ended its node. */
	for (uint32_t i = 0; i < p->import.n_indexes; i++)
		p->suspect |= p->task->m->flags & CL_PAGE_REPEATED &&
			      ex_index_untrusted_calls(
				  ex_index_definition(p->import.indexes[i]));
	return NULL;
}

static struct err *
run(struct page *p)
{
	struct st_task_page *task = p->task;
	uint64_t end_us = world_mono_us(p->node->world) + page_us(p);

	TRY(prepare(p));
	p->piece = take_piece(p);
	buf_init(&p->last, p->arena);
	buf_init(&p->output, p->arena);
	buf_str(&p->last, task->m->position);
	buf_u8(&p->output, EX_IMPORT_FORMAT);
	for (;;) {
		TRY(copy_batch(p));
		if (p->ended || p->full || p->output.len > OUTPUT_BYTES ||
		    (world_mono_us(p->node->world) >= end_us &&
			may_keep_piece(p)))
			break;
		st_task_pause(task);
	}
	if (p->output.len > CL_VALUE_MAX)
		return ERR(p->arena, ERRCODE_PROGRAM_LIMIT_EXCEEDED,
		    "a changed row is too large to be returned");
	if (!p->ended)
		keep_piece(p);
	task->out.done = p->ended;
	task->out.position = arena_str(task->arena, buf_view(&p->last));
	task->out.rows = p->copied;
	task->out.bytes = p->bytes;
	task->out.output = arena_str(task->arena, buf_view(&p->output));
	return NULL;
}

struct err *
st_restore_page(struct st_task_page *task)
{
	struct st_scratch *s = st_scratch_new(task->node, "restore");
	struct page p = {task, task->node, s->arena,
	    arena_new(s->arena, "batch"), arena_new(s->arena, "row"),
	    .env = ex_env_default};
	struct err *e;

	p.env.breathe = check_time;
	p.env.arg = &p;
	arena_limit(p.scratch, task->node->conf.request_memory);
	e = run(&p);
	if (e)
		e = err_copy(task->arena, e);
	if (p.piece)
		st_scratch_free(p.piece->memory);
	st_scratch_free(s);
	return e;
}

struct err *
st_limits_page(struct st_task_page *p)
{
	struct st_node *n = p->node;
	const struct cl_object *o;
	struct buf b;

	buf_init(&b, p->arena);
	buf_varint(&b, n->conf.shard_bytes);
	buf_varint(&b, n->conf.spread_bytes);
	for (size_t at = 0; (o = cl_each(n->catalog.snap, CL_MEMBER, &at));)
		if (o->id != n->id.member && !o->u.member.witness &&
		    !st_link_alive(n, o->id))
			buf_varint(&b, o->id);
	p->out.output = buf_view(&b);
	p->out.done = true;
	return NULL;
}
