/* The lock manager's protocol: leases, recovery, and delayed, malformed or
 * arbitrary requests. */
#include "regress/lib/cu.h"
#include "storage/t/node_rig.h"
#include "storage/txn/lock_log.h"
#include "storage/txn/locklist.h"
#include "storage/txn/lockmgr.h"
#include "storage/txn/tablelocks.h"

#define MALFORMED (-1)

static struct node_rig nr;
static uint64_t challenge; /* of the last answer that had one */
static struct cl_object_lock key = {CL_LOCK_ON_BIGINT, CL_EXCLUSIVE, 1, 7};

static uint64_t
now(void)
{
	return world_mono_us(nr.r.world);
}

static void
pass(uint64_t us)
{
	(void)fiber_sleep(nr.r.world, now() + us);
}

/* Returns the state that the manager answers, or MALFORMED. */
static int
ask(uint8_t who, struct cl_objects_lock m)
{
	uint8_t session[16] = {who};
	struct cl_objects_locked out;

	m.session = str_of(session, sizeof session);
	if (st_lockmgr_serve(
		nr.node, nr.r.arena, &m, 0, now() + CL_LOCK_LEASE_US, &out))
		return MALFORMED;
	CHECK(out.reason == CL_REFUSE_NONE);
	challenge = out.challenge ? out.challenge : challenge;
	return out.state;
}

static int
want(uint8_t who, uint64_t sequence)
{
	return ask(
	    who, (struct cl_objects_lock){
		     .sequence = sequence, .wanted = &key, .n_wanted = 1});
}

static int
report(uint8_t who, uint64_t sequence, uint32_t n_held)
{
	return ask(
	    who, (struct cl_objects_lock){
		     .sequence = sequence, .held = &key, .n_held = n_held});
}

static void
restart(void)
{
	nr_node_stop(&nr);
	nr_node(&nr);
}

static void
leases(struct rig *r)
{
	(void)r;
	nr_node(&nr);
	CHECK(want(1, 2) == CL_LOCKS_OK);
	/* An overtaken request releases nothing. */
	CHECK(report(1, 1, 0) == CL_LOCKS_RESEND);
	CHECK(want(2, 1) == CL_LOCKS_WAITING);
	pass(CL_LOCK_LEASE_US - CL_LOCK_RENEW_US);
	CHECK(want(2, 2) == CL_LOCKS_WAITING);
	pass(2 * CL_LOCK_RENEW_US);
	CHECK(want(2, 3) == CL_LOCKS_OK);
	CHECK(report(1, 3, 1) == CL_LOCKS_LOST);
	/* Without locks in use, a new leader grants at once. */
	CHECK(report(2, 4, 0) == CL_LOCKS_OK);
	st_lockmgr_sweep(nr.node);
	restart();
	CHECK(want(3, 1) == CL_LOCKS_OK);
	nr_node_stop(&nr);
}

static void
a_lock_lasts_for_its_lease(void)
{
	nr_run(&nr, 1, leases);
}

static void
recovery(struct rig *r)
{
	(void)r;
	nr.conf.level = CL_LEVEL_8;
	nr_node(&nr);
	CHECK(want(1, 1) == CL_LOCKS_OK);
	CHECK(report(1, 3, 0) == CL_LOCKS_OK);
	CHECK(want(2, 1) == CL_LOCKS_OK);
	restart();
	CHECK(want(3, 1) == CL_LOCKS_RECOVERING);
	CHECK(report(2, 2, 1) == CL_LOCKS_OK);
	/* Session 1 sent this before it unlocked. */
	CHECK(report(1, 2, 1) == CL_LOCKS_OK);
	CHECK(want(1, 4) == CL_LOCKS_WAITING);
	nr_node_stop(&nr);
}

static void
a_delayed_report_grants_no_lock(void)
{
	nr_run(&nr, 1, recovery);
}

static int
want_key(uint8_t who, uint64_t sequence, uint64_t base, uint64_t id)
{
	struct cl_object_lock l = {CL_LOCK_ON_BIGINT, CL_EXCLUSIVE, 1, id};

	return ask(who, (struct cl_objects_lock){.sequence = sequence,
			    .base = base,
			    .wanted = &l,
			    .n_wanted = 1});
}

static void
release_restored(uint8_t who, uint64_t sequence)
{
	CHECK(report(who, sequence, 0) == CL_LOCKS_RESEND);
	CHECK(ask(who, (struct cl_objects_lock){.sequence = sequence + 1,
			   .challenge = challenge}) == CL_LOCKS_OK);
}

static void
logged(struct rig *r)
{
	(void)r;
	nr_node(&nr);
	CHECK(want(1, 5) == CL_LOCKS_OK);
	CHECK(want_key(4, 1, 0, 8) == CL_LOCKS_OK);
	CHECK(report(4, 2, 0) == CL_LOCKS_OK);
	restart();
	CHECK(want_key(2, 1, 0, 8) == CL_LOCKS_OK);
	/* Session 1 sent this before it took the lock. */
	CHECK(report(1, 4, 0) == CL_LOCKS_RESEND);
	pass(2 * CL_LOCK_RENEW_US);
	CHECK(want(3, 1) == CL_LOCKS_WAITING);
	release_restored(1, 6);
	CHECK(want(3, 2) == CL_LOCKS_OK);
	nr_node_stop(&nr);
}

static void
a_new_leader_restores_the_logged_locks(void)
{
	nr_run(&nr, 1, logged);
}

static void
overflow(struct rig *r)
{
	const uint64_t n = ST_LOGGED_LOCKS_MAX + 5;

	(void)r;
	nr_node(&nr);
	for (uint64_t i = 1; i <= n; i++)
		CHECK(want_key(1, i, i - 1, i) == CL_LOCKS_OK);
	restart();
	CHECK(want_key(2, 1, 0, n) == CL_LOCKS_RECOVERING);
	release_restored(1, n + 1);
	CHECK(want_key(2, 2, 0, n) == CL_LOCKS_OK);
	nr_node_stop(&nr);
}

static void
a_session_with_many_locks_must_report(void)
{
	nr_run(&nr, 1, overflow);
}

struct retries {
	uint64_t sent, answered, granted;
};

static void
retry_fiber(void *arg)
{
	const struct st_group *g =
	    st_group_find(nr.node, CL_PLACEMENT_CATALOG, 0);
	uint64_t before = g->raft->applied;
	struct retries *x = arg;

	if (want(1, ++x->sent) == CL_LOCKS_OK && g->raft->applied > before)
		x->granted++;
	x->answered++;
}

static void
retry_during_write(struct rig *r)
{
	struct retries x = {0};

	nr_node(&nr);
	for (int i = 0; i < 2; i++)
		fiber_spawn(r->world, "try", FIBER_STACK_NODE, retry_fiber, &x);
	while (x.answered < 2)
		pass(1000);
	CHECK(x.granted == 1);
	nr_node_stop(&nr);
}

static void
a_retry_waits_until_the_grant_is_committed(void)
{
	nr_run(&nr, 1, retry_during_write);
}

static void
records_have_golden_bytes_and_survive_damage(void)
{
	static struct st_lock_record in = {false, 9, 1, {{2, 7, 3, 4}}}, out;
	struct arena *a = arena_new(NULL, "test");
	struct str row = st_lock_record_encode(a, &in);
	char *bytes = arena_dup(a, row.p, row.len);

	CHECK(str_eq(row, STR("\1\0\0\0\0\0\0\0\0\0\1\10\30"
			      "\1\0\11\0\0\0\0\0\0\0"
			      "\2\7\3\0\0\0\4\0\0\0\0\0\0\0")));
	st_lock_record_decode(row, &out);
	CHECK(str_eq(row, st_lock_record_encode(a, &out)));
	for (size_t i = 0; i < row.len; i++) {
		st_lock_record_decode(str_of(row.p, i), &out);
		CHECK(out.incomplete);
		for (unsigned value = 0; value < 256; value++) {
			bytes[i] = (char)value;
			st_lock_record_decode(str_of(bytes, row.len), &out);
			CHECK(out.n <= 1 &&
			      st_object_locks_valid(out.locks, out.n));
		}
		bytes[i] = row.p[i];
	}
	arena_free(a);
}

static uint8_t
below(uint32_t n)
{
	static uint32_t state = 1;

	state = state * 1103515245u + 12345u;
	return (uint8_t)((state >> 16) % n);
}

static void
check_no_conflict(void)
{
	struct cl_lock_list_get from = {.skip = 0};
	struct cl_lock_list all;

	st_lock_list_serve(nr.node, nr.r.arena, &from, &all);
	for (uint32_t i = 0; i < all.n_locks; i++)
		for (uint32_t k = 0; k < i; k++) {
			const struct cl_lock_info *a = &all.locks[i];
			const struct cl_lock_info *b = &all.locks[k];

			if (a->granted && b->granted && a->pid != b->pid &&
			    a->kind == CL_LOCK_ON_BIGINT &&
			    b->kind == a->kind && a->id == b->id &&
			    cl_mode_is_leased(a->mode) &&
			    cl_mode_is_leased(b->mode))
				MUST(!(cl_mode_conflicts(a->mode) &
				       CL_MODE_BIT(b->mode)));
		}
}

static void
arbitrary(struct rig *r)
{
	uint64_t sequence[4] = {0};
	unsigned malformed = 0, granted = 0;

	nr_node(&nr);
	for (int i = 0; i < 3000; i++) {
		uint8_t who = below(4), session[16] = {who, [15] = who};
		struct cl_object_lock l[3];
		struct cl_objects_lock m = {.session = str_of(session, 16),
		    .base = below(4) ? sequence[who] : 0,
		    .sequence = sequence[who] + below(8),
		    .held = &l[0],
		    .n_held = below(2),
		    .released = &l[1],
		    .n_released = below(2),
		    .wanted = &l[2],
		    .n_wanted = below(2),
		    .wait_us = below(2)};
		struct cl_table_lock t = {m.session, below(3), below(3),
		    below(2), below(11), below(5), below(2), below(2) * 0x103u};
		struct cl_objects_locked out;

		for (int k = 0; k < 3; k++)
			l[k] = (struct cl_object_lock){
			    below(20) ? CL_LOCK_ON_BIGINT : below(6), below(11),
			    0, below(2)};
		malformed += !!st_table_lock_serve(nr.node, r->arena, &t, &out);
		if (st_lockmgr_serve(
			nr.node, r->arena, &m, 0, now() + 1000000, &out))
			continue;
		sequence[who] = m.sequence;
		granted += m.n_wanted && out.state == CL_LOCKS_OK;
		check_no_conflict();
	}
	CHECK(malformed > 100 && granted > 100);
	CHECK(want(9, 0) == MALFORMED);
	nr_node_stop(&nr);
}

static void
arbitrary_requests_never_get_conflicting_locks(void)
{
	nr_run(&nr, 1, arbitrary);
}

#define CHANGER STR("a schema change.")

static void
barrier(struct arena *a, uint32_t savepoint, enum cl_table_step step)
{
	const struct cl_table_lock m = {.session = CHANGER,
	    .age = 1,
	    .savepoint = savepoint,
	    .table = 7,
	    .mode = CL_SCHEMA_CHANGE,
	    .step = (uint8_t)step};
	struct cl_objects_locked out;

	MUST(!st_table_lock_serve(nr.node, a, &m, &out));
	CHECK(out.state == CL_LOCKS_OK);
}

static bool
writers_wait(void)
{
	const struct st_lock_owner writer = {.age = 2};

	return st_barriers_block(
	    nr.node, &writer, STR("\0\0\0\7"), CL_ROW_UPDATE);
}

static void
lost_unlock(struct rig *r)
{
	nr_node(&nr);
	barrier(r->arena, 2, CL_BLOCK_WRITERS);
	barrier(r->arena, 2, CL_AWAIT_WRITERS); /* a delayed request */
	CHECK(writers_wait());
	barrier(r->arena, 4, CL_AWAIT_WRITERS);
	CHECK(!writers_wait());
	barrier(r->arena, 4, CL_BLOCK_WRITERS);
	CHECK(writers_wait());
	st_unlock_serve(nr.node,
	    &(struct cl_unlock){.session = CHANGER, .age = 1, .savepoint = 3});
	CHECK(!writers_wait());
	nr_node_stop(&nr);
}

static void
a_later_wait_takes_over_a_leftover_barrier(void)
{
	nr_run(&nr, 1, lost_unlock);
}

CU_MAIN("lockmgr",
    {"a_new_leader_restores_the_logged_locks",
	a_new_leader_restores_the_logged_locks},
    {"a_session_with_many_locks_must_report",
	a_session_with_many_locks_must_report},
    {"a_retry_waits_until_the_grant_is_committed",
	a_retry_waits_until_the_grant_is_committed},
    {"records_have_golden_bytes_and_survive_damage",
	records_have_golden_bytes_and_survive_damage},
    {"a_later_wait_takes_over_a_leftover_barrier",
	a_later_wait_takes_over_a_leftover_barrier},
    {"a_lock_lasts_for_its_lease", a_lock_lasts_for_its_lease},
    {"a_delayed_report_grants_no_lock", a_delayed_report_grants_no_lock},
    {"arbitrary_requests_never_get_conflicting_locks",
	arbitrary_requests_never_get_conflicting_locks})
