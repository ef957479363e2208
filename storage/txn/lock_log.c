#include "storage/txn/lock_log.h"

#include "base/mutate.h"
#include "cluster/row.h"
#include "storage/runtime/clock.h"
#include "storage/txn/propose.h"

#define FORMAT      1u
#define SESSION_LEN 16u
#define BUCKETS     1024u
#define BATCH_ROWS  128u
/* A session that takes a lock again within this time needs no log write. */
#define DELAY_US 50000u

struct row {
	struct list bucket;
	struct list queue; /* st_lock_log.queued or .spare, or neither */
	uint8_t session[SESSION_LEN];
	bool
	    uncertain; /* the write of `record` is in progress, or has failed */
	struct st_lock_record record;
};

struct st_lock_log {
	struct st_node *node;
	struct st_lock_log_owner owner;
	struct raft_term term;
	uint64_t resets;
	bool loaded;
	/* A fiber is reading or writing rows. With one write at a time, two
	 * versions of a row cannot reach the log in the wrong order. */
	bool busy;
	struct cond idle;
	bool delaying; /* delay_fiber runs */
	struct list buckets[BUCKETS], queued, spare;
	struct st_op op; /* of the last entry */
};

/* ---- records ---- */

bool
st_object_locks_valid(const struct cl_object_lock *locks, uint32_t n)
{
	for (uint32_t i = 0; i < n; i++)
		if (locks[i].kind < CL_LOCK_ON_TABLE ||
		    locks[i].kind > CL_LOCK_ON_PAIR ||
		    locks[i].mode < CL_ACCESS_SHARE ||
		    locks[i].mode > CL_MODE_MAX)
			return false;
	return true;
}

struct str
st_lock_record_encode(struct arena *a, const struct st_lock_record *r)
{
	struct buf b, row;

	buf_init(&b, a);
	buf_u8(&b, FORMAT);
	buf_u8(&b, r->incomplete);
	buf_le64(&b, r->age);
	for (uint32_t i = 0; i < r->n; i++) {
		buf_u8(&b, r->locks[i].kind);
		buf_u8(&b, r->locks[i].mode);
		buf_le32(&b, r->locks[i].database);
		buf_le64(&b, r->locks[i].id);
	}
	buf_init(&row, a);
	cl_row_begin(&row, 0);
	cl_row_col(&row, 1, CL_TAG_BYTEA, buf_view(&b));
	return buf_view(&row);
}

static bool
decode_column(struct cur c, struct st_lock_record *r)
{
	if (cur_u8(&c) != FORMAT)
		return false;
	r->incomplete = cur_u8(&c);
	r->age = cur_le64(&c);
	for (r->n = 0; cur_ok(&c) && c.left && r->n < ST_LOGGED_LOCKS_MAX;
	     r->n++) {
		r->locks[r->n].kind = cur_u8(&c);
		r->locks[r->n].mode = cur_u8(&c);
		r->locks[r->n].database = cur_le32(&c);
		r->locks[r->n].id = cur_le64(&c);
	}
	return cur_ok(&c) && !c.left && st_object_locks_valid(r->locks, r->n);
}

void
st_lock_record_decode(struct str row, struct st_lock_record *out)
{
	struct cl_row_cur it;
	struct cl_row_col col;

	if (!cl_row_open(row, &it) || !cl_row_next(&it, &col) ||
	    !decode_column(cur_of(col.v), out))
		*out = (struct st_lock_record){.incomplete = true};
}

static bool
same_lock(const struct cl_object_lock *a, const struct cl_object_lock *b)
{
	return a->id == b->id && a->kind == b->kind && a->mode == b->mode &&
	       a->database == b->database;
}

static bool
same_locks(const struct st_lock_record *a, const struct st_lock_record *b)
{
	if (a->n != b->n || a->incomplete != b->incomplete)
		return false;
	for (uint32_t i = 0; i < a->n; i++)
		if (!same_lock(&a->locks[i], &b->locks[i]))
			return false;
	return true;
}

/* ---- the rows in memory ---- */

static uint32_t
bucket_of(const uint8_t *session)
{
	return (uint32_t)(session[0] << 8 | session[1]) % BUCKETS;
}

static struct row *
row_find(const struct st_lock_log *l, const uint8_t *session)
{
	LIST_FOREACH(at, &l->buckets[bucket_of(session)])
	{
		struct row *r = LIST_ENTRY(at, struct row, bucket);

		if (memcmp(r->session, session, SESSION_LEN) == 0)
			return r;
	}
	return NULL;
}

static struct row *
row_add(struct st_lock_log *l, const uint8_t *session)
{
	struct list *spare = list_pop(&l->spare);
	struct row *r = spare ? LIST_ENTRY(spare, struct row, queue)
			      : NEW(l->node->arena, struct row);

	memset(r, 0, sizeof *r);
	memcpy(r->session, session, SESSION_LEN);
	list_push(&l->buckets[bucket_of(session)], &r->bucket);
	return r;
}

static void
row_remove(struct st_lock_log *l, struct row *r)
{
	list_del(&r->bucket);
	list_del(&r->queue);
	list_push(&l->spare, &r->queue);
}

static bool
is_empty(const struct row *r)
{
	return !r->record.n && !r->record.incomplete;
}

static struct str
key_of(struct arena *a, struct str session)
{
	return st_key_of(a, CL_TABLE_LOCK_LOG, 0, session);
}

struct st_lock_log *
st_lock_log_new(struct st_node *n, struct st_lock_log_owner owner)
{
	struct st_lock_log *l = NEW(n->arena, struct st_lock_log);

	l->node = n;
	l->owner = owner;
	cond_init(&l->idle, n->world);
	for (uint32_t i = 0; i < BUCKETS; i++)
		list_init(&l->buckets[i]);
	list_init(&l->queued);
	list_init(&l->spare);
	return l;
}

void
st_lock_log_reset(struct st_lock_log *l, struct raft_term term)
{
	for (uint32_t i = 0; l->loaded && i < BUCKETS; i++)
		LIST_FOREACH_SAFE(at, &l->buckets[i])
		{
			row_remove(l, LIST_ENTRY(at, struct row, bucket));
		}
	l->term = term;
	l->resets++;
	l->loaded = false;
}

bool
st_lock_log_covers(const struct st_lock_log *l, const uint8_t *session,
    const struct cl_object_lock *lock)
{
	const struct row *r = row_find(l, session);

	if (!r || (r->uncertain && !mutate("lock_log_uncommitted")))
		return false;
	for (uint32_t i = 0; i < r->record.n; i++)
		if (same_lock(&r->record.locks[i], lock))
			return true;
	return r->record.incomplete;
}

bool
st_lock_log_is_pending(const struct st_lock_log *l, const uint8_t *session)
{
	const struct row *r = row_find(l, session);

	return r && (r->uncertain || list_linked(&r->queue));
}

/* ---- loading ---- */

struct stored {
	struct arena *arena;
	struct cl_row *rows;
	uint32_t n, cap;
};

static void
load_job(struct kv *kv, void *arg)
{
	struct stored *s = arg;
	struct str prefix = key_of(s->arena, STR("")), k, v;
	struct kv_cur *c = kv_open(kv, KV_ROWS);
	struct cl_row_head head;

	s->n = 0;
	for (bool more = kv_seek(c, prefix, &k, &v);
	     more && str_has_prefix(k, prefix); more = kv_next(c, &k, &v)) {
		if (k.len != prefix.len + SESSION_LEN ||
		    (cl_row_head(v, &head) && head.flags & CL_ROW_TOMBSTONE))
			continue;
		s->rows = arena_more(
		    s->arena, s->rows, s->n, &s->cap, sizeof *s->rows);
		s->rows[s->n++] = (struct cl_row){
		    arena_str(s->arena, str_skip(k, prefix.len)),
		    arena_str(s->arena, v)};
	}
	kv_close(c);
}

static void
end_turn(struct st_lock_log *l)
{
	l->busy = false;
	cond_broadcast(&l->idle);
}

bool
st_lock_log_load(struct st_lock_log *l)
{
	uint64_t resets = l->resets;
	struct st_scratch *scratch;
	struct stored s;
	bool read;

	while (!l->loaded && l->busy)
		if (cond_wait(&l->idle, WORLD_FOREVER) == WAKE_CANCEL)
			return false;
	if (l->loaded || resets != l->resets)
		return resets == l->resets;
	l->busy = true;
	scratch = st_scratch_new(l->node, "lock log");
	s = (struct stored){.arena = scratch->arena};
	read = engine_run(l->node->engine, ENGINE_LANE_ANY, ENGINE_READ,
		   load_job, &s) == ENGINE_OK;
	l->loaded = read && resets == l->resets;
	for (uint32_t i = 0; l->loaded && i < s.n; i++) {
		struct row *r = row_add(l, (const uint8_t *)s.rows[i].key.p);

		st_lock_record_decode(s.rows[i].value, &r->record);
		l->owner.restore(l->owner.arg, r->session, &r->record);
	}
	st_scratch_free(scratch);
	end_turn(l);
	return l->loaded;
}

/* ---- writing ---- */

bool
st_lock_log_is_writable(const struct st_lock_log *l)
{
	return cl_has_level(l->node->catalog.snap, CL_FEATURE_LOCK_RECOVERY) &&
	       engine_room(l->node->engine) != ENGINE_ROOM_NONE;
}

/* Takes the first queued rows that have changed, and returns their number. */
static uint32_t
take_batch(struct st_lock_log *l, struct arena *a, struct row **rows,
    struct cl_write *writes)
{
	struct st_lock_record *now = NEW(a, struct st_lock_record);
	struct list *next;
	uint32_t n = 0;

	while (n < BATCH_ROWS && (next = list_pop(&l->queued))) {
		struct row *r = LIST_ENTRY(next, struct row, queue);

		now->n = 0;
		now->incomplete = false;
		l->owner.collect(l->owner.arg, r->session, now);
		if (!r->uncertain && same_locks(now, &r->record)) {
			if (is_empty(r))
				row_remove(l, r);
			continue;
		}
		r->record = *now;
		r->uncertain = true;
		writes[n] = (struct cl_write){.kind = CL_WRITE_DELETE,
		    .key = key_of(a, str_of(r->session, SESSION_LEN))};
		if (!is_empty(r)) {
			writes[n].kind = CL_WRITE_PUT;
			writes[n].value = st_lock_record_encode(a, now);
		}
		rows[n++] = r;
	}
	return n;
}

/* Returns the entry for the next batch, which may have no writes. */
static struct st_entry
next_entry(struct st_lock_log *l, struct arena *a, struct row **rows)
{
	struct cl_write *writes = NEW_N(a, struct cl_write, BATCH_ROWS);
	struct st_entry e = {.kind = ST_ENTRY_PROPOSAL, .writes = writes};

	e.n_writes = take_batch(l, a, rows, writes);
	if (!e.n_writes)
		return e;
	if (!l->op.sequence)
		world_random(l->node->world, l->op.session, SESSION_LEN);
	l->op.answered = ++l->op.sequence;
	l->op.outcome = CL_APPLIED;
	e.op = l->op;
	return e;
}

static bool
write_batch(struct st_lock_log *l, struct arena *a, struct st_group *g)
{
	struct row **rows = NEW_N(a, struct row *, BATCH_ROWS);
	struct st_entry e = next_entry(l, a, rows);
	uint64_t resets = l->resets;
	bool written;

	if (!e.n_writes)
		return true;
	written = st_propose_entry(g, &e);
	for (uint32_t i = 0; i < e.n_writes && resets == l->resets; i++) {
		rows[i]->uncertain = !written;
		if (list_linked(&rows[i]->queue))
			continue;
		if (!written)
			list_push(&l->queued, &rows[i]->queue);
		else if (is_empty(rows[i]))
			row_remove(l, rows[i]);
	}
	return written;
}

/* Returns the catalog's group, or NULL if this node cannot write to it. */
static struct st_group *
writable_group(const struct st_lock_log *l)
{
	struct st_group *g = st_group_find(l->node, CL_PLACEMENT_CATALOG, 0);

	return g && st_group_leads(g, &l->term) && st_lock_log_is_writable(l)
		   ? g
		   : NULL;
}

bool
st_lock_log_flush(struct st_lock_log *l)
{
	struct st_group *g = writable_group(l);
	struct arena *a;
	bool written;

	if (l->busy)
		return cond_wait(&l->idle, WORLD_FOREVER) != WAKE_CANCEL;
	if (!g)
		return false;
	l->busy = true;
	a = arena_new(l->node->arena, "lock log");
	written = write_batch(l, a, g);
	arena_free(a);
	end_turn(l);
	return written;
}

void
st_lock_log_stop(struct st_lock_log *l)
{
	struct st_group *g = writable_group(l);
	struct arena *a = arena_new(l->node->arena, "lock log");
	struct row **rows = NEW_N(a, struct row *, BATCH_ROWS);
	enum cl_clock_state why;

	while (g && !l->busy && !list_empty(&l->queued)) {
		struct st_entry e = next_entry(l, a, rows);

		e.stamp = st_clock_next(l->node, g->last_stamp, &why);
		if (e.n_writes && e.stamp)
			st_pending_unref(st_group_append(g, &e));
	}
	arena_free(a);
}

static void
delay_fiber(void *arg)
{
	struct st_lock_log *l = arg;
	struct st_node *n = l->node;

	do
		st_rest_until(n, world_mono_us(n->world) + DELAY_US);
	while (!list_empty(&l->queued) && st_lock_log_flush(l));
	l->delaying = false;
	st_background_end(n);
}

void
st_lock_log_touch(struct st_lock_log *l, const uint8_t *session, bool create)
{
	struct row *r = row_find(l, session);

	if (!r && !create)
		return;
	ASSERT(l->loaded);
	r = r ? r : row_add(l, session);
	if (!list_linked(&r->queue))
		list_push(&l->queued, &r->queue);
	if (!l->delaying && l->node->state <= ST_NODE_SERVING) {
		l->delaying = true;
		st_background(l->node, "lock log", delay_fiber, l);
	}
}
