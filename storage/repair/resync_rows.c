/* The second part of a Raft snapshot: its rows, page by page. */
#include "base/log.h"
#include "base/metrics.h"
#include "base/mutate.h"
#include "cluster/key.h"
#include "cluster/row.h"
#include "storage/engine/kv.h"
#include "storage/raft/apply.h"
#include "storage/raft/driver.h"
#include "storage/raft/room.h"
#include "storage/repair/clear.h"
#include "storage/repair/corrupt.h"
#include "storage/repair/inventory.h"
#include "storage/repair/misplaced.h"
#include "storage/repair/page.h"
#include "storage/repair/resync_int.h"
#include "storage/repair/throttle.h"
#include "storage/rows/remains.h"
#include "storage/rows/slice.h"
#include "storage/runtime/dropped.h"

#define APPLY_US 1000000u
/* For the rate limit, so many compared bytes count as one that is fetched. */
#define COMPARED_PER_FETCHED 16u

enum {
	INSTALL_OK,
	INSTALL_OLD,
	INSTALL_CROWDED,
	INSTALL_NOTHING /* the answer has only told what differs */
};

struct install {
	struct arena *arena; /* a root */
	struct st_gid gid;
	const struct cl_catalog *catalog;
	struct st_history *history;
	struct st_changed *changed;
	const struct cl_resync_page *page;
	const struct st_inventory *inventory; /* NULL: the old rows are gone */
	struct str after, upto;
	bool history_follows;
	bool damaged; /* the replica */
	int result;
	struct str corrupt; /* out: a key under which it has stored remains */
};

bool
st_pull_read_pass(
    struct kv *kv, struct arena *a, struct st_gid gid, struct st_pass *out)
{
	struct buf key;
	struct str v;

	buf_init(&key, a);
	st_key_pass(&key, gid);
	return kv_get(kv, KV_META, buf_view(&key), &v) &&
	       st_pass_get(arena_str(a, v), out);
}

uint64_t
st_pull_read_applied(struct kv *kv, struct arena *a, struct st_gid gid)
{
	struct st_group_record r = {.applied = 0};
	struct buf key;
	struct str v;

	buf_init(&key, a);
	st_key_group(&key, gid);
	if (kv_get(kv, KV_META, buf_view(&key), &v))
		st_group_record_get(v, &r);
	return r.applied;
}

/* Returns the page's rows, with this replica's own in place of their remains.
 */
static const struct cl_row *
restore_rows(struct st_books *b, const struct install *x)
{
	const struct cl_resync_page *page = x->page;
	struct cl_row *rows = NULL;

	for (uint32_t i = 0; i < page->n_rows; i++) {
		const struct cl_row *r = &page->rows[i];
		struct cur table = cur_of(r->key);

		if (!st_is_remains(r->value) || !st_books_owns(b, r->key))
			continue;
		if (!rows)
			rows = arena_dup(
			    x->arena, page->rows, page->n_rows * sizeof *rows);
		b->kv->inspects = true;
		rows[i].value =
		    st_remains_restore(b->kv, x->arena, r->key, r->value);
		if (!x->inventory &&
		    st_slice_has(x->catalog, x->gid, cur_be32(&table)))
			st_clear_spared(b, r->key);
	}
	return rows ? rows : page->rows;
}

static void
put_rows(struct st_books *b, struct install *x, const struct cl_row *rows)
{
	uint32_t table, last = 0;
	uint16_t slot;
	struct str rest;
	bool ours = false;

	st_books_expect(b, x->page->n_rows);
	for (uint32_t i = 0; i < x->page->n_rows && !kv_failed(b->kv); i++) {
		const struct cl_row *r = &rows[i];

		cl_key_split(r->key, &table, &slot, &rest);
		if (table != last)
			ours = st_slice_has(x->catalog, x->gid, table);
		last = table;
		/* A table that is dropped here already is swept here. */
		if (!ours)
			continue;
		/* The clearing has passed a row whose slot is corrupt. The page
		 * may also have rows of a group that has split off here. */
		if (x->damaged && !x->inventory && slot != CL_SLOT_ORDERED &&
		    (st_books_owns(b, r->key) ||
			mutate("split_off_rows_removed")))
			kv_del(b->kv, KV_ROWS, r->key);
		if (!st_is_remains(r->value)) {
			st_books_put(b, r->key, r->value);
		} else if (st_books_owns(b, r->key)) {
			st_remains_put(b, r->key, r->value);
			x->corrupt = r->key;
		}
	}
}

/* Returns false if the inventory is outdated. */
static bool
write_page(struct kv *kv, struct install *x)
{
	const struct cl_row *rows;
	struct st_books b;

	st_books_open(&b, kv, x->arena, x->catalog, x->gid);
	st_books_history(&b, x->history, 0);
	b.history_follows = x->history_follows;
	b.changed = mutate("installed_rows_unnoted") ? NULL : x->changed;
	x->corrupt = STR_NONE;
	rows = restore_rows(&b, x);
	if (x->inventory &&
	    !st_inventory_install(x->inventory, &b, x->page, x->after, x->upto))
		return false;
	put_rows(&b, x, rows);
	if (x->corrupt.len)
		st_corrupt_store(kv, x->gid, x->corrupt);
	st_books_close(&b);
	return true;
}

/* A page and the place up to which there are pages, at once: whole, or not. */
static void
install_job(struct kv *kv, void *arg)
{
	struct install *x = arg;
	uint64_t applied = st_pull_read_applied(kv, x->arena, x->gid);
	const struct raft_position at = {
	    {x->page->round, x->page->member, x->page->incarnation},
	    x->page->index};
	struct st_pass pass;
	struct buf key, value;

	x->result = INSTALL_OLD;
	if (!st_pull_read_pass(kv, x->arena, x->gid, &pass) ||
	    !str_eq(st_pass_end(&pass), x->after) ||
	    (applied > at.index && !mutate("resync_page_any_index"))) {
		kv_abort(kv);
		return;
	}
	if (!st_pass_add(&pass, x->upto, at, applied)) {
		x->result = INSTALL_CROWDED;
		kv_abort(kv);
		return;
	}
	ASSERT(cl_key_cmp(x->upto, x->after) > 0);
	if (!write_page(kv, x)) {
		kv_abort(kv);
		return;
	}
	pass.lacks_history |=
	    x->history_follows && !mutate("history_not_awaited");
	buf_init(&key, x->arena);
	buf_init(&value, x->arena);
	st_key_pass(&key, x->gid);
	st_pass_put(&value, &pass);
	kv_put(kv, KV_META, buf_view(&key), buf_view(&value));
	x->result = INSTALL_OK;
}

/* Bytes from a socket: rows of this slot, in order, in the page's range. */
static bool
is_page(const struct cl_resync_page *page, struct st_gid gid, struct str after)
{
	struct str last = after, rest;
	struct cl_row_head h;
	uint32_t table;
	uint16_t slot;

	for (uint32_t i = 0; i < page->n_rows; i++) {
		const struct cl_row *r = &page->rows[i];

		if (!cl_key_split(r->key, &table, &slot, &rest) ||
		    (slot != gid.slot && !(slot & CL_SLOT_INTERLEAVED)) ||
		    cl_key_cmp(r->key, last) <= 0 ||
		    (!cl_row_head(r->value, &h) && !st_is_remains(r->value)))
			return false;
		last = r->key;
	}
	return page->done || (cl_key_cmp(page->upto, after) > 0 &&
				 cl_key_cmp(page->upto, last) >= 0 &&
				 str_cmp(page->upto, ST_PASS_END) < 0);
}

/* Removes this replica's rows after one key and up to the page's end. Before
 * the first page that includes the history and the index entries. */
static bool
clear(struct pull *p, struct str after, const struct cl_resync_page *page,
    enum st_pass_mode mode, struct st_emptied *out)
{
	struct st_clearing x = {.gid = p->group->gid,
	    .upto = page ? page->upto : STR_NONE,
	    .page = page,
	    .reclaims = p->group->resync.away && mode == ST_PASS_FULL,
	    .keeps_rows = mode != ST_PASS_FULL,
	    .at = {after.len ? ST_CLEAR_ROWS : ST_CLEAR_HISTORY, .key = after},
	    .done = mode == ST_PASS_TRUSTED ||
		    (mode == ST_PASS_CHECKED && after.len)};
	struct buf position;
	bool ok = true;

	buf_init(&position, p->arena);
	while (ok && !x.done) {
		struct st_scratch *s = st_scratch_new(p->node, "clear");
		struct arena *catalogs = arena_new(p->arena, "clear");
		struct pull step = *p;

		step.arena = catalogs;
		arena_limit(s->arena, 0); /* it may hold a large value */
		x.next.key = STR_NONE;
		x.arena = s->arena;
		ok = st_pull_write(&step, st_clear_job, &x, &x.catalog) &&
		     p->node->state <= ST_NODE_SERVING && !x.unknown;
		out->rows += x.rows;
		out->bytes += x.bytes;
		x.at = x.next;
		buf_set(&position, x.next.key);
		x.at.key = buf_view(&position);
		arena_free(catalogs);
		st_scratch_free(s);
	}
	if (x.unknown)
		st_misplaced_unblock(p->node);
	return ok;
}

bool
st_pull_clear(struct pull *p, struct st_emptied *out)
{
	return clear(p, STR_NONE, NULL, ST_PASS_FULL, out);
}

static void
note_page(struct pull *p, const struct cl_resync_page *page)
{
	struct st_resync *r = &p->group->resync;
	size_t bytes = st_page_bytes(page);

	r->rows += page->n_rows;
	r->bytes += bytes;
	metric_add(M_NODE_RESYNC_ROWS, page->n_rows);
	metric_add(M_NODE_RESYNC_BYTES, bytes);
	st_throttle(p->group, bytes);
}

/* How long to wait for something: others may have to do until then. */
static uint64_t
turn_us(const struct st_node *n, uint64_t alone)
{
	return list_empty(&n->resyncs) ? alone : PULL_TURN_US;
}

/* Until that much is applied, which lets ranges be told apart no longer. If
 * nothing comes others have their turn: this member may have been taken out of
 * the group. */
enum going
st_pull_await(struct st_group *g, const struct st_pass *pass, uint64_t index)
{
	uint64_t before = g->raft->applied;

	if (!mutate("given_forgotten"))
		st_group_learn_commit(g, &pass->given);
	cond_wait(&g->changed,
	    world_mono_us(g->node->world) + turn_us(g->node, APPLY_US));
	return g->raft->applied > before || g->raft->applied >= index
		   ? GOING_ON
		   : GOING_AGAIN;
}

void
st_pull_forget(struct pull_inventory *x)
{
	if (x->scratch)
		st_scratch_free(x->scratch);
	*x = (struct pull_inventory){.scratch = NULL};
}

/* Returns the inventory of the rows that follow the last page, or NULL. */
static struct st_inventory *
inventory_for(struct pull *p, const struct st_pass *pass)
{
	struct pull_inventory old = *p->inventory;
	struct st_inventory *x;
	struct st_scratch *s;

	if (old.rows && !old.rows->spent)
		return old.rows;
	s = st_scratch_new(p->node, "inventory");
	x = NEW(s->arena, struct st_inventory);
	*x = (struct st_inventory){.arena = s->arena,
	    .gid = p->group->gid,
	    .mode = pass->mode,
	    .bytes_max = st_throttle_page(p->group),
	    .after = arena_str(s->arena, st_pass_end(pass))};
	if (old.rows)
		x->counts_from = arena_str(s->arena, old.rows->counts_from);
	*p->inventory = (struct pull_inventory){s, x};
	st_pull_forget(&old);
	x->catalog = st_pull_view(p);
	if (!x->catalog)
		return NULL;
	engine_run(p->node->engine, ENGINE_LANE_POOL, ENGINE_READ,
	    st_inventory_job, x);
	st_throttle(p->group, x->bytes / COMPARED_PER_FETCHED);
	if (x->unknown)
		st_misplaced_unblock(p->node);
	return x->unknown ? NULL : x;
}

static bool
install(struct pull *p, struct install *x, enum st_pass_mode mode)
{
	struct st_emptied old = {.rows = 0};
	/* On a full disk the first page may need the space of all old rows. But
	 * a corrupt replica may have the last intact version of any row. */
	bool all = mode == ST_PASS_FULL && !x->after.len &&
		   (!x->damaged || mutate("full_disk_clears_intact_rows")) &&
		   !engine_writable(p->node->engine);

	x->upto = x->page->done ? ST_PASS_END : x->page->upto;
	x->history_follows = x->page->has_history && !p->node->witness;
	if (x->gid.placement != CL_PLACEMENT_CATALOG)
		st_dropped_give_up(p->node, x->page->has_history
						? x->page->drop_horizon
						: ST_DROPS_ALL);
	return clear(p, x->after, all ? NULL : x->page, mode, &old) &&
	       st_room_wait(p->group, x->page) &&
	       st_pull_write(p, install_job, x, &x->catalog);
}

/* Returns false if the page has not come, or could not be handled. */
static bool
fetch_page(struct pull *p, struct install *x, const struct st_pass *pass,
    struct st_inventory *own)
{
	struct cl_resync_get m = {.what = CL_RESYNC_ROWS,
	    .after = x->after,
	    .applied = p->group->raft->applied};
	bool fits;

	if (own)
		st_inventory_ask(own, p->arena, &m);
	x->page = st_pull_get(p, p->arena, &m);
	/* Time for entries to come between, which is seldom in so short a
	 * while. */
	if (mutate("resync_page_any_index"))
		(void)st_pull_await(p->group, pass, 0);
	if (!x->page)
		return false;
	fits = !own || st_inventory_fits(&m, x->page);
	if (fits && own && !st_inventory_note(own, &m, x->page)) {
		x->result = INSTALL_NOTHING;
		return true;
	}
	if (fits && is_page(x->page, x->gid, x->after))
		return install(p, x, pass->mode);
	LOG(p->node->world, LOG_ERROR, "resync", "malformed_page",
	    "placement=%u slot=%u from=%u", x->gid.placement, x->gid.slot,
	    p->source);
	return false;
}

enum going
st_pull_page(struct pull *p, struct st_scratch *s, const struct st_pass *pass)
{
	struct st_group *g = p->group;
	struct st_inventory *own =
	    pass->mode == ST_PASS_FULL ? NULL : inventory_for(p, pass);
	struct install x = {.arena = s->arena,
	    .history = g->node->history,
	    .changed = g->node->changed,
	    .gid = g->gid,
	    .inventory = own,
	    .damaged = g->resync.damaged,
	    .after = st_pass_end(pass),
	    .result = INSTALL_OLD};
	bool ok, nothing_applied;
	uint64_t applied;

	ASSERT(g->incomplete);
	if (!own && pass->mode != ST_PASS_FULL)
		return GOING_AGAIN;
	if (!mutate("resync_page_any_index"))
		st_group_hold(g);
	applied = g->raft->applied;
	ok = fetch_page(p, &x, pass, own);
	/* Otherwise the page could be older than the replica's other rows. */
	nothing_applied = g->raft->applied == applied;
	ASSERT(nothing_applied);
	st_resync_check(g);
	if (ok && x.result == INSTALL_OK && x.corrupt.len)
		st_corrupt_received(g, x.corrupt);
	if (!mutate("resync_page_any_index"))
		st_group_release(g);
	if (!ok || x.result == INSTALL_OLD)
		return GOING_AGAIN;
	if (x.result == INSTALL_CROWDED)
		return st_pull_await(g, pass, g->raft->applied + 1);
	if (x.result == INSTALL_NOTHING)
		return GOING_ON;
	if (own)
		st_inventory_advance(own, x.upto);
	note_page(p, x.page);
	return GOING_ON;
}
