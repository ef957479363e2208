/* What a group knows of transactions: what each entry does, in whatever order
 * they come, and what is kept and forgotten. */
#include "storage/state/txns.h"

#include "base/map.h"
#include "base/mutate.h"
#include "cluster/row.h"
#include "regress/lib/cu.h"

#define RETENTION 1000u
#define SMALL     1000u

static struct arena *arena;
static struct st_locks locks;
static struct st_txns *txns;
static uint64_t applied; /* index */
static cl_stamp stamp;
static uint64_t memory;
static const struct st_txns_conf conf = {.locks = &locks,
    .retention = RETENTION,
    .grain = 1,
    .small = SMALL,
    .memory = &memory};

static const struct st_gid here = {1, 7, 1};
static const struct st_gid others[] = {{1, 8, 1}, {1, 9, 1}};
static const struct st_txn t1 = {{1, 7, 1}, 5, 2};

static void
begin(void)
{
	arena = arena_new(NULL, "transactions");
	st_locks_init(&locks, arena);
	memory = 0;
	txns = st_txns_new(arena, &conf);
	applied = 0;
	stamp = 10;
}

static void
check_count(void)
{
	struct st_decision *d = NULL;
	struct st_txn id;
	size_t n = 0;

	while ((d = st_txns_unsettled(txns, d, &id)))
		n++;
	CHECK(st_txns_n_unsettled(txns) == n);
}

static void
end(void)
{
	check_count();
	st_txns_abandon(txns);
	CHECK(locks.n_reqs == 0);
	st_txns_free(txns);
	CHECK(memory == 0);
	arena_free(arena);
}

static struct st_entry
prepare(uint32_t part)
{
	static uint8_t row[CL_ROW_HEADER];
	static struct cl_write w[2];
	static const struct str shared[] = {{"s", 1}};

	memset(row, 0, sizeof row);
	row[0] = CL_ROW_FORMAT;
	w[0] =
	    (struct cl_write){CL_WRITE_PUT, STR("p"), str_of(row, sizeof row)};
	w[1] = (struct cl_write){CL_WRITE_DELETE, STR("q"), STR_NONE};
	return (struct st_entry){.kind = ST_ENTRY_PREPARE,
	    .txn = t1,
	    .part = part,
	    .age = 3,
	    .deadline = 100,
	    .decides = t1.gid,
	    .shared = shared,
	    .n_shared = 1,
	    .writes = w,
	    .n_writes = 2};
}

static struct st_entry
decide(uint8_t outcome)
{
	return (struct st_entry){.kind = ST_ENTRY_DECIDE,
	    .txn = t1,
	    .outcome = outcome,
	    .deadline = 100,
	    .participants = others,
	    .n_participants = outcome == CL_COMMIT ? 2 : 0};
}

static struct st_entry
resolve(uint8_t outcome)
{
	return (struct st_entry){.kind = ST_ENTRY_RESOLVE,
	    .txn = t1,
	    .outcome = outcome,
	    .deadline = 100};
}

static struct st_effect
take(struct st_entry e)
{
	struct st_effect f;

	e.index = applied + 1;
	e.stamp = stamp++;
	st_txns_take(txns, arena, here, &e, &f);
	st_txns_applied(txns, ++applied);
	check_count();
	return f;
}

static void
append(struct st_entry e, uint64_t index)
{
	e.index = index;
	e.stamp = stamp + index;
	st_txns_lock(txns); /* as at any leader */
	st_txns_begin(txns, &e);
}

static void
a_commit_writes_the_prepared_rows(void)
{
	struct cl_row_head h;
	struct st_effect f;

	begin();
	f = take(prepare(1));
	CHECK(f.n_rows == 0 && f.n_ops == 1 && f.ops[0].key.p[0] == 'Y');
	CHECK(st_txns_part(txns, &t1, 1) != NULL);
	CHECK(st_txns_in_range(txns, STR("p"), STR("pp"), NULL, 0) != NULL);
	CHECK(st_txns_in_range(txns, STR("q"), STR_NONE, NULL, 0) != NULL);
	CHECK(st_txns_in_range(txns, STR("r"), STR_NONE, NULL, 0) == NULL);
	f = take(resolve(CL_COMMIT));
	MUST(f.n_rows == 1 && f.rows[0].n_writes == 2);
	CHECK(cl_row_head(f.rows[0].writes[0].value, &h));
	CHECK(h.stamp == stamp - 1);
	CHECK(f.rows[0].writes[1].kind == CL_WRITE_DELETE);
	CHECK(f.n_ops == 2 && f.ops[0].del && f.ops[0].key.p[0] == 'Y');
	CHECK(f.ops[1].key.p[0] == 'E');
	CHECK(st_txns_part(txns, &t1, 1) == NULL);
	end();
}

static void
an_abort_writes_nothing(void)
{
	struct st_effect f;

	begin();
	(void)take(prepare(1));
	f = take(resolve(CL_ABORT));
	CHECK(f.n_rows == 0 && f.n_ops == 2 && f.ops[0].del);
	end();
}

/* A late one of a transaction that is over, also of one never seen here. */
static void
a_resolved_transaction_is_not_prepared_again(void)
{
	struct st_effect f;

	begin();
	(void)take(resolve(CL_ABORT));
	f = take(prepare(1));
	CHECK(f.n_ops == 0 && st_txns_part(txns, &t1, 1) == NULL);
	end();
}

static void
a_part_is_prepared_once(void)
{
	struct st_effect f;

	begin();
	(void)take(prepare(1));
	f = take(prepare(1));
	CHECK(f.n_ops == 0);
	f = take(prepare(2));
	CHECK(f.n_ops == 1);
	f = take(resolve(CL_COMMIT));
	CHECK(f.n_rows == 2 && f.n_ops == 3);
	end();
}

static void
the_first_decision_counts(void)
{
	struct st_effect f;

	begin();
	f = take(decide(CL_ABORT));
	CHECK(f.counts && f.n_ops == 1);
	f = take(decide(CL_COMMIT));
	CHECK(!f.counts && f.n_ops == 0);
	CHECK(st_txns_find(txns, &t1)->decision->outcome == CL_ABORT);
	end();
}

static void
a_resolved_id_is_kept_up_to_the_deadline(void)
{
	struct st_effect f;

	begin();
	(void)take(resolve(CL_ABORT));
	CHECK(st_txns_next_forget(txns) == 101);
	stamp = 100;
	(void)take((struct st_entry){.kind = ST_ENTRY_EMPTY});
	CHECK(st_txns_find(txns, &t1) != NULL);
	f = take((struct st_entry){.kind = ST_ENTRY_EMPTY});
	CHECK(f.n_ops == 1 && f.ops[0].del && f.ops[0].key.p[0] == 'E');
	CHECK(st_txns_find(txns, &t1) == NULL);
	end();
}

static void
a_commit_is_kept_until_everybody_knows(void)
{
	struct st_entry settled = {
	    .kind = ST_ENTRY_SETTLED, .txns = &t1, .n_txns = 1};
	struct st_effect f;
	struct st_txn id;

	begin();
	(void)take(decide(CL_COMMIT));
	stamp += 2 * RETENTION;
	(void)take((struct st_entry){.kind = ST_ENTRY_EMPTY});
	MUST(st_txns_find(txns, &t1) != NULL);
	CHECK(st_txns_unsettled(txns, NULL, &id) != NULL);
	CHECK(st_txn_eq(&id, &t1));
	/* The entry that says so is old enough itself. */
	f = take(settled);
	CHECK(f.n_ops == 2 && f.ops[1].del && f.ops[1].key.p[0] == 'D');
	CHECK(st_txns_find(txns, &t1) == NULL);
	end();
}

/* It may still be asked to commit. */
static void
an_abort_is_kept_until_the_deadline(void)
{
	struct st_entry e = decide(CL_ABORT);
	struct st_effect f;

	begin();
	e.deadline = stamp + 3 * RETENTION;
	(void)take(e);
	stamp += 2 * RETENTION;
	CHECK(st_txns_next_forget(txns) == e.deadline + 1);
	(void)take((struct st_entry){.kind = ST_ENTRY_EMPTY});
	CHECK(st_txns_find(txns, &t1) != NULL);
	stamp = e.deadline + 1;
	f = take((struct st_entry){.kind = ST_ENTRY_EMPTY});
	CHECK(f.n_ops == 1 && f.ops[0].del && f.ops[0].key.p[0] == 'D');
	CHECK(st_txns_find(txns, &t1) == NULL);
	end();
}

/* Several parts, oldest first; the first step ends what may be prepared. */
static void
a_large_transaction_is_resolved_in_steps(void)
{
	struct st_entry some = resolve(CL_COMMIT);
	struct st_tx *x;
	struct st_effect f;
	size_t size;

	begin();
	for (uint32_t i = 1; i <= 3; i++)
		(void)take(prepare(i));
	x = st_txns_find(txns, &t1);
	size = st_txns_part(txns, &t1, 1)->size +
	       st_txns_part(txns, &t1, 1)->n_keys * (size_t)ST_KEY_WEIGHT;
	CHECK(st_txns_step(x, 3 * size) == 0);
	CHECK(st_txns_step(x, 2 * size) == 2);
	CHECK(st_txns_step(x, 1) == 1);
	some.kind = ST_ENTRY_RESOLVE_SOME;
	some.upto = 2;
	append(some, 4);
	CHECK(st_txns_is_open(x) && st_txns_step(x, 1) == 0);
	/* Whoever leads next begins with what was applied. */
	st_txns_abandon(txns);
	CHECK(st_txns_step(x, 1) == 1 && !x->resolved);
	f = take(some);
	CHECK(f.n_rows == 2 && f.n_ops == 3);
	CHECK(st_txns_is_open(x) && x->resolved == 4);
	CHECK(!st_txns_part(txns, &t1, 2) && st_txns_part(txns, &t1, 3));
	f = take(prepare(2));
	CHECK(f.n_ops == 0 && !st_txns_part(txns, &t1, 2));
	f = take(resolve(CL_COMMIT));
	CHECK(f.n_rows == 1 && !st_txns_is_open(x));
	CHECK(x->resolved == 4 && x->newest == 6);
	end();
}

static void
rows_of_a_large_part_are_read_from_its_record(void)
{
	struct st_entry e = prepare(1);
	struct cl_write w[3] = {e.writes[0], e.writes[1]};
	struct st_effect f;
	struct str record;
	uint8_t *row;

	begin();
	row = arena_alloc(arena, SMALL);
	row[0] = CL_ROW_FORMAT;
	w[2] = (struct cl_write){CL_WRITE_PUT, STR("r"), str_of(row, SMALL)};
	e.writes = w;
	e.n_writes = 3;
	f = take(e);
	MUST(f.n_ops == 1);
	record = f.ops[0].key;
	CHECK(st_txns_part(txns, &t1, 1)->rows == NULL);
	CHECK(st_txns_in_range(txns, STR("r"), STR("s"), NULL, 0) != NULL);
	CHECK(st_txns_in_range(txns, STR("ra"), STR_NONE, NULL, 0) == NULL);
	f = take(resolve(CL_COMMIT));
	MUST(f.n_rows == 1 && f.rows[0].n_writes == 0);
	CHECK(str_eq(f.rows[0].record, record));
	CHECK(f.rows[0].bytes > SMALL);
	end();
}

static void
locks_are_held_while_one_leads(void)
{
	struct st_lock_want want[1] = {
	    {.key = STR("q"), .lock = CL_ROW_UPDATE}};
	struct st_lock_req r = {0};

	begin();
	(void)take(prepare(1));
	CHECK(st_locks_prepared(&locks, STR("q")) == NULL);
	st_txns_lock(txns);
	CHECK(st_locks_prepared(&locks, STR("q")) != NULL);
	CHECK(st_locks_prepared(&locks, STR("s")) == NULL);
	st_lock_req_init(&r, want, 1);
	CHECK(!st_locks_acquire(&locks, &r));
	st_locks_release(&locks, &r);
	st_txns_abandon(txns);
	CHECK(locks.n_reqs == 0);
	CHECK(st_txns_part(txns, &t1, 1) != NULL);
	end();
}

static void
what_was_only_appended_is_forgotten(void)
{
	begin();
	append(prepare(1), 1);
	append(decide(CL_COMMIT), 2);
	append(resolve(CL_COMMIT), 3);
	CHECK(st_txns_part(txns, &t1, 1) != NULL);
	CHECK(st_txns_find(txns, &t1)->resolved == 3);
	CHECK(!st_txns_is_applied(txns, 2));
	st_txns_abandon(txns);
	CHECK(st_txns_find(txns, &t1) == NULL);
	end();
}

/* What an entry brings while it was known before is the same. */
static void
appended_entries_do_the_same_when_applied(void)
{
	struct st_effect f;

	begin();
	append(prepare(1), 1);
	append(resolve(CL_COMMIT), 2);
	f = take(prepare(1));
	CHECK(f.n_ops == 1 && f.ops[0].key.p[0] == 'Y');
	f = take(resolve(CL_COMMIT));
	CHECK(f.n_rows == 1 && f.n_ops == 2);
	end();
}

static void
records_make_the_same_state(void)
{
	struct st_txns *first;
	struct st_effect f[3];

	begin();
	f[0] = take(prepare(1));
	f[1] = take(decide(CL_COMMIT));
	f[2] = take(resolve(CL_COMMIT));
	first = txns;
	txns = st_txns_new(arena, &conf);
	for (int i = 0; i < 3; i++)
		for (uint32_t k = 0; k < f[i].n_ops; k++) {
			struct st_meta_op *op = &f[i].ops[k];
			struct buf key;

			if (op->del)
				continue;
			buf_init(&key, arena);
			buf_u8(&key, (uint8_t)op->key.p[0]);
			buf_str(&key, str_skip(op->key, 1 + ST_GID_LEN));
			CHECK(st_txns_owns(buf_view(&key)));
			CHECK(!st_txns_load(
			    arena, txns, buf_view(&key), op->value));
		}
	st_txns_loaded(txns, applied);
	/* All that was ever written: the part's record came first. */
	CHECK(st_txns_part(txns, &t1, 1) != NULL);
	CHECK(st_txns_find(txns, &t1)->decision->n_participants == 2);
	CHECK(st_txns_find(txns, &t1)->resolved == 3);
	CHECK(st_txns_load(arena, txns, STR("Dx"), STR("")) != NULL);
	st_txns_free(first);
	end();
}

/* As a disk has them: what came last under a key. */
static void
restart(const struct st_effect *f, int n)
{
	struct map *disk = map_new(arena);
	struct str key;
	size_t at = 0;
	void *value;

	for (int i = 0; i < n; i++)
		for (uint32_t k = 0; k < f[i].n_ops; k++) {
			struct st_meta_op *op = &f[i].ops[k];

			if (op->del)
				map_del(disk, op->key);
			else
				map_put(disk, op->key, op);
		}
	st_txns_free(txns);
	txns = st_txns_new(arena, &conf);
	while (map_next(disk, &at, &key, &value)) {
		const struct st_meta_op *op = value;
		struct buf b;

		buf_init(&b, arena);
		buf_u8(&b, (uint8_t)key.p[0]);
		buf_str(&b, str_skip(key, 1 + ST_GID_LEN));
		CHECK(!st_txns_load(arena, txns, buf_view(&b), op->value));
	}
	st_txns_loaded(txns, applied);
}

static void
what_a_step_left_is_still_to_be_resolved_after_a_restart(void)
{
	struct st_entry some = resolve(CL_COMMIT);
	struct st_effect f[4];
	struct st_tx *x;

	begin();
	f[0] = take(prepare(1));
	f[1] = take(prepare(2));
	some.kind = ST_ENTRY_RESOLVE_SOME;
	some.upto = 1;
	f[2] = take(some);
	restart(f, 3);
	x = st_txns_find(txns, &t1);
	CHECK(x && x->resolved == 3 && st_txns_is_open(x));
	CHECK(!st_txns_part(txns, &t1, 1) && st_txns_part(txns, &t1, 2));
	f[3] = take(resolve(CL_COMMIT));
	CHECK(f[3].n_rows == 1 && !st_txns_is_open(x));
	end();
}

static void
a_reference_names_a_log_index(void)
{
	uint64_t index = 0;
	struct buf b;

	begin();
	buf_init(&b, arena);
	st_part_reference_put(&b, 0x0102);
	CHECK(str_eq(buf_view(&b), STR("\x82\x02\x01\0\0\0\0\0\0")));
	CHECK(st_part_reference_get(buf_view(&b), &index) && index == 0x0102);
	CHECK(!st_part_reference_get(str_of(b.p, b.len - 1), &index));
	buf_u8(&b, 0);
	CHECK(!st_part_reference_get(buf_view(&b), &index));
	CHECK(!st_part_reference_get(STR_NONE, &index));
	end();
}

CU_MAIN("txns",
    {"a_reference_names_a_log_index", a_reference_names_a_log_index},
    {"a_commit_writes_the_prepared_rows", a_commit_writes_the_prepared_rows},
    {"an_abort_writes_nothing", an_abort_writes_nothing},
    {"a_resolved_transaction_is_not_prepared_again",
	a_resolved_transaction_is_not_prepared_again},
    {"a_part_is_prepared_once", a_part_is_prepared_once},
    {"the_first_decision_counts", the_first_decision_counts},
    {"a_resolved_id_is_kept_up_to_the_deadline",
	a_resolved_id_is_kept_up_to_the_deadline},
    {"a_commit_is_kept_until_everybody_knows",
	a_commit_is_kept_until_everybody_knows},
    {"an_abort_is_kept_until_the_deadline",
	an_abort_is_kept_until_the_deadline},
    {"a_large_transaction_is_resolved_in_steps",
	a_large_transaction_is_resolved_in_steps},
    {"rows_of_a_large_part_are_read_from_its_record",
	rows_of_a_large_part_are_read_from_its_record},
    {"locks_are_held_while_one_leads", locks_are_held_while_one_leads},
    {"what_was_only_appended_is_forgotten",
	what_was_only_appended_is_forgotten},
    {"appended_entries_do_the_same_when_applied",
	appended_entries_do_the_same_when_applied},
    {"what_a_step_left_is_still_to_be_resolved_after_a_restart",
	what_a_step_left_is_still_to_be_resolved_after_a_restart},
    {"records_make_the_same_state", records_make_the_same_state})
