/* Row locks that arrive from another node or an earlier term. */
#include "storage/txn/lock_copy.h"

#include "storage/raft/elect.h"
#include "storage/t/transfer_scene.h"
#include "storage/txn/rowlocks_int.h"

/* Locks a row for a session whose id begins with the byte `id`. */
static bool
gets_lock(struct arena *a, uint8_t id, int64_t row, uint8_t mode)
{
	const uint8_t session[16] = {id};
	struct cl_point point = {
	    .placement = CL_PLACEMENT_DEFAULT, .epoch = 1, .key = key_of(row)};
	const struct cl_lock lock = {.session = str_of(session, sizeof session),
	    .age = 1,
	    .strength = CL_ROW_UPDATE,
	    .mode = mode,
	    .points = &point,
	    .n_points = 1};
	struct cl_rows rows;

	MUST(!st_lock_serve(nr.node, a, &lock, 0, soon(), &rows));
	return !rows.reason;
}

/* The hash of a locked row arrives from another node. */
static void
receive_hash(struct arena *a, uint8_t id)
{
	const struct st_lock_owner by = {.session = {id}, .age = 1};
	struct st_copies all = {.arena = a};
	struct cl_lock_copy y =
	    st_copy_for(&all, &by, ST_COPY_HASHES, CL_ROW_UPDATE);
	struct buf key;

	buf_init(&key, a);
	buf_put(&key, key_of(STAYS).p, sizeof(uint32_t));
	buf_be64(&key, id);
	y.key = buf_view(&key);
	y.token = 1;
	st_copies_add(&all, y);
	st_copies_install(&all, st_tenure_of(x.leader[HOME]));
}

static void
without_room(struct rig *r)
{
	enum { EARLIER = 101, FIRST, SECOND, LATER };
	struct arena *a = r->arena;
	uint64_t memory;

	begin_scene();
	CHECK(gets_lock(a, EARLIER, STAYS, 0));
	memory = nr.node->conf.lock_memory;
	nr.node->conf.lock_memory = 0;
	receive_hash(a, FIRST);
	receive_hash(a, SECOND);
	nr.node->conf.lock_memory = memory;
	CHECK(!nr.node->rowlocks->n_hashes);
	CHECK(!gets_lock(a, LATER, INT64_MIN, 0));
	CHECK(!gets_lock(a, LATER, INT64_MAX, 0));
	CHECK(gets_lock(a, EARLIER, STAYS, CL_LOCK_EVERY_ROW));
	CHECK(!gets_lock(a, FIRST, STAYS, 0));
	/* Overlapping ranges let writes pass, but not FOR UPDATE. */
	CHECK(!gets_lock(a, FIRST, MOVES, CL_LOCK_EVERY_ROW));
	CHECK(gets_lock(a, FIRST, MOVES, 0));
	CHECK(!gets_lock(a, SECOND, MOVES, 0));
	for (int id = FIRST; id <= SECOND; id++) {
		CHECK(!gets_lock(a, LATER, MOVES, 0));
		st_holder_end(nr.node,
		    st_holder_find(nr.node, (uint8_t[16]){(uint8_t)id}));
	}
	CHECK(gets_lock(a, LATER, MOVES, 0));
	for (int id = EARLIER; id <= LATER; id += LATER - EARLIER)
		st_holder_end(nr.node,
		    st_holder_find(nr.node, (uint8_t[16]){(uint8_t)id}));
	end_scene();
}

static void
hashes_without_room_lock_the_whole_table(void)
{
	on_cluster(without_room);
}

/* A candidate has fetched the locks, has stopped before its first entry, and
 * has left them here under its own term. */
static void
after_an_empty_term(struct rig *r)
{
	enum { HOLDER = 101 };
	struct st_copies valid = {.arena = r->arena};
	struct st_tenure *t;

	begin_scene();
	MUST(gets_lock(r->arena, HOLDER, STAYS, 0));
	t = st_tenure_of(x.leader[HOME]);
	st_group_step_down(x.leader[HOME]);
	t->term.incarnation++;
	AWAIT(first_leads(x.leader[HOME]->gid));
	st_copies_of_rows(&valid, t, NULL);
	CHECK(valid.n == 1 && !t->lost);
	st_holder_end(nr.node, st_holder_find(nr.node, (uint8_t[16]){HOLDER}));
	end_scene();
}

static void
locks_outlast_a_term_without_entries(void)
{
	on_cluster(after_an_empty_term);
}

/* A wait at a barrier leaves a holder without locks, which gets no renewals. */
static void
after_a_wait(struct rig *r)
{
	enum { HOLDER = 101 };
	const uint8_t session[16] = {HOLDER};
	struct st_holder *h;

	begin_scene();
	h = st_holder_enter(nr.node, session, 1);
	h->turn.until_us = UINT64_MAX;
	st_holder_leave(nr.node, h);
	h->heard_us = 0;
	receive_hash(r->arena, HOLDER);
	CHECK(h->heard_us > 0);
	/* Now the gateway owes renewals, and a copy does not replace them. */
	h->heard_us = 0;
	receive_hash(r->arena, HOLDER);
	CHECK(h->heard_us == 0);
	st_holder_end(nr.node, h);
	end_scene();
}

static void
silence_counts_from_the_first_lock(void)
{
	on_cluster(after_a_wait);
}

static void
of_a_silent_holder(struct rig *r)
{
	enum { HOLDER = 101 };
	const uint8_t session[16] = {HOLDER};
	struct st_copies copies = {.arena = r->arena};
	struct st_tenure *t;

	begin_scene();
	t = st_tenure_of(x.leader[HOME]);
	AWAIT(world_watch_us(nr.node->world) > CL_ROWS_SILENT_US);
	MUST(gets_lock(r->arena, HOLDER, STAYS, 0));
	st_holder_find(nr.node, session)->heard_us = 0;
	st_copies_of_rows(&copies, t, NULL);
	st_copies_of_silence(&copies, nr.node);
	st_holder_end(nr.node, st_holder_find(nr.node, session));
	st_copies_install(&copies, t);
	CHECK(st_holder_find(nr.node, session)->heard_us <=
	      world_watch_us(nr.node->world) - CL_ROWS_SILENT_US / 2);
	st_holder_end(nr.node, st_holder_find(nr.node, session));
	end_scene();
}

static void
a_copy_brings_the_silence_of_its_holder(void)
{
	on_cluster(of_a_silent_holder);
}

CU_MAIN("lock_copy",
    {"hashes_without_room_lock_the_whole_table",
	hashes_without_room_lock_the_whole_table},
    {"locks_outlast_a_term_without_entries",
	locks_outlast_a_term_without_entries},
    {"silence_counts_from_the_first_lock", silence_counts_from_the_first_lock},
    {"a_copy_brings_the_silence_of_its_holder",
	a_copy_brings_the_silence_of_its_holder})
