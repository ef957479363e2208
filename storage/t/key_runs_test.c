/* Escalated locks, compared with the keys that they stand for. */
#include "storage/state/part.h"

#include "cluster/key.h"
#include "regress/lib/cu.h"

#define TABLE 16384u
#define KEYS  3000u
#define PARTS 12u

static uint64_t seed;

static uint32_t
below(uint32_t n)
{
	seed = seed * UINT64_C(6364136223846793005) + 1442695040888963407u;
	return (uint32_t)(seed >> 33) % n;
}

/* The slot does not follow the key's order. */
static struct str
key_of(struct arena *a, uint32_t k)
{
	struct buf b;

	buf_init(&b, a);
	cl_key_prefix(&b, TABLE, (uint16_t)(CL_SLOT_INTERLEAVED | k * 7 % 256));
	buf_be32(&b, k);
	return buf_view(&b);
}

/* Deletes the keys from `first` to `last` that belong to its number, and shares
 * the key after them. */
static struct st_part *
part_new(struct arena *a, uint32_t number, uint32_t first, uint32_t last,
    enum st_part_form form)
{
	struct cl_write *writes = NEW_N(a, struct cl_write, KEYS);
	struct str shared = key_of(a, last + 1);
	struct st_entry e = {.kind = ST_ENTRY_PREPARE,
	    .txn = {.stamp = 100 + number},
	    .age = 100 + number,
	    .shared = &shared,
	    .n_shared = 1,
	    .writes = writes};

	for (uint32_t k = first; k <= last; k++)
		if (k % PARTS == number)
			writes[e.n_writes++] = (struct cl_write){
			    CL_WRITE_DELETE, key_of(a, k), STR_NONE};
	return st_part_new(a, &e, form);
}

static void
fingerprints_find_exactly_the_written_keys(void)
{
	struct arena *a = arena_new(NULL, "test");
	struct st_part *parts[PARTS] = {NULL};
	uint32_t first[PARTS], last[PARTS];
	struct st_locks l;

	seed = cu_seed();
	st_locks_init(&l, a);
	for (int round = 0; round < 60; round++) {
		uint32_t i = below(PARTS);

		if (parts[i]) {
			st_locks_release(&l, &parts[i]->locks);
			arena_free(parts[i]->arena);
			parts[i] = NULL;
		} else {
			first[i] = below(KEYS);
			last[i] = first[i] + below(KEYS - first[i]);
			parts[i] = part_new(
			    a, i, first[i], last[i], ST_PART_FINGERPRINTS);
			st_part_written(parts[i]);
			CHECK(st_locks_acquire(&l, &parts[i]->locks));
		}
		for (uint32_t k = 0; k < KEYS; k++) {
			uint32_t o = k % PARTS;
			bool in = parts[o] && first[o] <= k && k <= last[o];

			CHECK(st_locks_prepared(&l, key_of(a, k)) ==
			      (in ? &parts[o]->locks : NULL));
		}
	}
	arena_free(a);
}

static void
granted_ev(struct st_lock_req *req)
{
	*(bool *)req->owner = true;
}

static struct st_lock_req *
request(struct arena *a, uint32_t k, enum cl_row_lock lock, uint64_t age)
{
	struct st_lock_req *r = NEW(a, struct st_lock_req);
	struct st_lock_want *w = NEW(a, struct st_lock_want);

	*w = (struct st_lock_want){.key = key_of(a, k), .lock = lock};
	st_lock_req_init(r, w, 1);
	r->age = age;
	r->granted = granted_ev;
	r->owner = NEW(a, bool);
	return r;
}

static void
a_run_is_waited_for_like_its_keys(void)
{
	struct arena *a = arena_new(NULL, "test");
	struct st_part *p = part_new(a, 0, 120, 1200, ST_PART_FINGERPRINTS);
	struct st_lock_req *plain = request(a, 240, CL_ROW_UPDATE, 0);
	struct st_lock_req *older = request(a, 360, CL_ROW_KEY_SHARE, 50);
	struct st_locks l;

	st_locks_init(&l, a);
	CHECK(p->memory < sizeof *p + 200 + 5 * (size_t)p->n_keys);
	CHECK(st_locks_acquire(&l, &p->locks));
	CHECK(!st_locks_acquire(&l, plain));
	CHECK(st_locks_ahead(&l, plain) == &p->locks);
	CHECK(st_locks_acquire_aged(&l, older) == ST_LOCKS_WAITS);
	CHECK(st_locks_acquire_aged(&l, request(a, 480, CL_ROW_UPDATE, 200)) ==
	      ST_LOCKS_BUSY);
	CHECK(st_locks_acquire(&l, request(a, 241, CL_ROW_UPDATE, 0)));
	CHECK(st_locks_free(&l, NULL, key_of(a, 1201), CL_ROW_KEY_SHARE));
	CHECK(!st_locks_free(&l, NULL, key_of(a, 1201), CL_ROW_UPDATE));
	CHECK(st_part_writes(p, key_of(a, 1200), key_of(a, 1300)));
	CHECK(!st_part_writes(p, key_of(a, 0), key_of(a, 120)));
	st_locks_release(&l, &p->locks);
	CHECK(*(bool *)plain->owner && *(bool *)older->owner);
	arena_free(a);
}

static void
without_fingerprints_the_whole_range_is_locked(void)
{
	struct arena *a = arena_new(NULL, "test");
	struct st_part *p = part_new(a, 0, 120, 2400, ST_PART_RANGES);
	struct st_locks l;

	st_locks_init(&l, a);
	CHECK(p->memory < sizeof *p + 200);
	CHECK(st_locks_acquire(&l, &p->locks));
	for (uint32_t k = 0; k < KEYS; k++)
		CHECK(st_locks_free(&l, NULL, key_of(a, k), CL_ROW_UPDATE) ==
		      (k < 120 || k > 2401));
	arena_free(a);
}

CU_MAIN("key_runs",
    {"fingerprints_find_exactly_the_written_keys",
	fingerprints_find_exactly_the_written_keys},
    {"a_run_is_waited_for_like_its_keys", a_run_is_waited_for_like_its_keys},
    {"without_fingerprints_the_whole_range_is_locked",
	without_fingerprints_the_whole_range_is_locked})
