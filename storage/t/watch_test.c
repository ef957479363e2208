/* The tokens of WATCH, and LOCK_ALL. */
#include "regress/lib/cu.h"
#include "storage/t/node_rig.h"
#include "storage/txn/watch.h"

#define SECOND 1000000u
#define PARENT 1

static const struct cl_table *table;
static bool slow; /* flushes are */

static struct node_rig *
start(struct rig *r)
{
	struct node_rig *nr = nr_of(r);

	nr_node(nr);
	table = nr_table(nr, "t");
	CHECK(NR_DO(nr, .table = table, .id = PARENT, .v = "p") == CL_APPLIED);
	return nr;
}

static uint64_t
soon(const struct node_rig *nr)
{
	return world_mono_us(nr->node->world) + SECOND;
}

static struct cl_proposed
watch(struct node_rig *nr)
{
	struct cl_write key = {.kind = CL_WRITE_LOCK};
	struct cl_watch m = {.placement = CL_PLACEMENT_DEFAULT,
	    .epoch = 1,
	    .keys = &key,
	    .n_keys = 1};
	struct cl_proposed out;

	key.key = nr_key(nr, table, PARENT, &m.slot);
	st_watch_serve(nr->node, &m, 0, soon(nr), &out);
	return out;
}

static uint8_t
delete_parent(struct node_rig *nr, uint64_t token)
{
	return NR_DO(nr, .table = table, .id = PARENT, .cond = CL_COND_WATCHED,
	    .arg = token);
}

/* What a child's transaction asks of the parent's group. */
static void
rely(void *nr)
{
	CHECK(NR_DO(nr, .table = table, .id = PARENT, .cond = CL_COND_PRESENT,
		  .no_write = true) == CL_APPLIED);
}

static void
marks_body(struct rig *r)
{
	struct node_rig *nr = start(r);
	uint64_t token = watch(nr).stamp;

	rely(nr);
	CHECK(delete_parent(nr, token) == CL_FALSE);
	token = watch(nr).stamp;
	/* A token that the leader has not issued. */
	CHECK(delete_parent(nr, token + 1) == CL_FALSE);
	CHECK(nr_get(nr, table, PARENT) != NULL);
	CHECK(NR_DO(nr, .table = table, .id = 2, .v = "other") == CL_APPLIED);
	CHECK(delete_parent(nr, token) == CL_APPLIED);
	CHECK(nr_get(nr, table, PARENT) == NULL);
	nr_node_stop(nr);
}

static void
a_write_that_relies_on_the_key_invalidates_the_token(void)
{
	struct node_rig nr;

	nr_run(&nr, 1, marks_body);
}

static void
announcement_body(struct rig *r)
{
	struct node_rig *nr = start(r);
	uint64_t token = watch(nr).stamp;

	CHECK(
	    nr_announce(nr, table, 0, CL_AFTER_REMOVALS).outcome == CL_APPLIED);
	CHECK(delete_parent(nr, token) == CL_FALSE);
	token = watch(nr).stamp;
	CHECK(nr_announce(nr, table, 0, CL_AFTER_WRITES).outcome == CL_APPLIED);
	CHECK(delete_parent(nr, token) == CL_APPLIED);
	nr_node_stop(nr);
}

static void
an_announcement_can_invalidate_all_tokens(void)
{
	struct node_rig nr;

	nr_run(&nr, 1, announcement_body);
}

static uint64_t
slow_flush(void *arg, enum engine_mem_step step, uint64_t lane)
{
	(void)arg;
	(void)lane;
	return slow && step == ENGINE_MEM_FLUSH ? SECOND : 0;
}

static void
in_flight_body(struct rig *r)
{
	struct node_rig *nr;
	const struct st_group *g;
	struct world *w;
	uint16_t slot;

	r->hooks.delay_us = slow_flush;
	nr = start(r);
	w = nr->node->world;
	slow = true;
	(void)nr_key(nr, table, PARENT, &slot);
	g = st_group_find(nr->node, CL_PLACEMENT_DEFAULT, slot);
	for (int i = 0; i < 3; i++)
		fiber_spawn(w, "child", FIBER_STACK_NODE, rely, nr);
	fiber_sleep(w, world_mono_us(w) + SECOND / 2);
	/* Children of one parent do not wait for each other's flush. */
	CHECK(g->raft->last == g->raft->applied + 3);
	CHECK(watch(nr).reason == CL_REFUSE_BUSY);
	slow = false;
	fiber_sleep(w, world_mono_us(w) + 5ull * SECOND);
	CHECK(watch(nr).outcome == CL_APPLIED);
	nr_node_stop(nr);
}

static void
no_token_is_issued_during_a_write(void)
{
	struct node_rig nr;

	nr_run(&nr, 1, in_flight_body);
}

static void
term_body(struct rig *r)
{
	struct node_rig *nr = start(r);
	uint64_t token = watch(nr).stamp;
	uint16_t slot;

	(void)nr_key(nr, table, PARENT, &slot);
	st_group_step_down(st_group_find(nr->node, CL_PLACEMENT_DEFAULT, slot));
	CHECK(delete_parent(nr, token) == CL_FALSE);
	rig_sleep(r, SECOND); /* past any key lease of the earlier term */
	CHECK(delete_parent(nr, watch(nr).stamp) == CL_APPLIED);
	nr_node_stop(nr);
}

static void
a_token_ends_with_its_term(void)
{
	struct node_rig nr;

	nr_run(&nr, 1, term_body);
}

/* Session `name` locks rows 1 and 2 with these strengths. */
static struct err *
lock_all(
    struct node_rig *nr, char name, struct str strengths, struct cl_rows *out)
{
	char session[16] = {name};
	struct cl_point points[2];
	struct cl_lock_all m = {.session = str_of(session, sizeof session),
	    .age = (uint64_t)name,
	    .strengths = strengths,
	    .points = points,
	    .n_points = 2};

	for (int i = 0; i < 2; i++) {
		points[i] = (struct cl_point){
		    .placement = CL_PLACEMENT_DEFAULT, .epoch = 1};
		points[i].key = nr_key(nr, table, i + 1, &points[i].slot);
	}
	return st_lock_all_serve(nr->node, nr->r.arena, &m, 0, soon(nr), out);
}

static void
lock_all_body(struct rig *r)
{
	static const uint8_t first[16] = {'a'};
	struct node_rig *nr = start(r);
	struct cl_rows out;

	/* With CL_LOCK_IF_ABSENT; only the first key has a row. */
	CHECK(!lock_all(nr, 'd', STR("\x83\3"), &out));
	CHECK(out.reason == CL_REFUSE_LOCKED && !st_rowlocks_count(nr->node));
	CHECK(!lock_all(nr, 'e', STR("\0\x83"), &out) && !out.reason);
	CHECK(st_rowlocks_committed(nr->node, (uint8_t[16]){'e'}, 'e'));
	CHECK(!lock_all(nr, 'a', STR("\0\3"), &out) && !out.reason);
	CHECK(
	    out.n_rows == 2 && out.rows[0].value.len && !out.rows[1].value.len);
	CHECK(!lock_all(nr, 'b', STR("\2\0"), &out));
	CHECK(out.reason == CL_REFUSE_LOCKED);
	CHECK(st_rowlocks_count(nr->node) == 2);
	CHECK(!st_rowlocks_committed(nr->node, first, 'b'));
	CHECK(st_rowlocks_committed(nr->node, first, 'a'));
	CHECK(st_rowlocks_count(nr->node) == 0);
	CHECK(!lock_all(nr, 'b', STR("\2\0"), &out) && !out.reason);
	CHECK(err_is(
	    lock_all(nr, 'c', STR("\0"), &out), ERRCODE_PROTOCOL_VIOLATION));
	CHECK(err_is(
	    lock_all(nr, 'c', STR("\0\4"), &out), ERRCODE_PROTOCOL_VIOLATION));
	nr_node_stop(nr);
}

static void
lock_all_takes_all_locks_or_none(void)
{
	struct node_rig nr;

	nr_run(&nr, 1, lock_all_body);
}

CU_MAIN("watch",
    {"a_write_that_relies_on_the_key_invalidates_the_token",
	a_write_that_relies_on_the_key_invalidates_the_token},
    {"no_token_is_issued_during_a_write", no_token_is_issued_during_a_write},
    {"a_token_ends_with_its_term", a_token_ends_with_its_term},
    {"lock_all_takes_all_locks_or_none", lock_all_takes_all_locks_or_none},
    {"an_announcement_can_invalidate_all_tokens",
	an_announcement_can_invalidate_all_tokens})
