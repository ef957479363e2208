/* Which log tails and outcomes a recovery takes from two survivors. */
#include "cluster/row.h"
#include "expr/table.h"
#include "regress/lib/cu.h"
#include "storage/engine/checksums.h"
#include "storage/recover/saved_catalog.h"
#include "storage/recover/state.h"
#include "storage/t/rig.h"

static const struct st_gid coordinator = {1, 0, 1}, participant = {1, 1, 1};
static struct engine_mem_disk *disks[2];

/* Gives a survivor a log with one entry for each digit, which is its term. The
 * last entry is `last`, if that is given. */
static void
add_log(struct rig *r, uint32_t survivor, struct st_gid gid, const char *terms,
    uint32_t applied, const struct st_entry *last)
{
	struct st_group_record record = {.applied = applied, .stamp = applied};
	struct buf key, value;

	if (!disks[survivor])
		disks[survivor] = engine_mem_disk_new(r->arena);
	buf_init(&key, r->arena);
	buf_init(&value, r->arena);
	for (uint32_t i = 1; terms[i - 1]; i++) {
		struct st_entry e = {.kind = ST_ENTRY_EMPTY};

		if (last && !terms[i])
			e = *last;
		e.index = e.stamp = i;
		e.ballot =
		    (struct raft_term){(uint64_t)(terms[i - 1] - '0'), 1, 1};
		if (i == applied)
			record.ballot = e.ballot;
		st_key_log(&key, gid, i);
		st_entry_encode(&value, &e);
		engine_mem_add(
		    disks[survivor], KV_LOG, buf_view(&key), buf_view(&value));
		key.len = value.len = 0;
	}
	st_key_group(&key, gid);
	st_group_record_put(&value, &record);
	engine_mem_add(
	    disks[survivor], KV_META, buf_view(&key), buf_view(&value));
}

/* `majorities` has a bit for each group with a surviving majority. */
static struct st_recovery *
open_with(struct rig *r, uint32_t majorities)
{
	struct st_recovery *x = NEW(r->arena, struct st_recovery);
	struct cl_catalog *none = cl_catalog_new();
	struct st_rc_group *g;
	struct st_conf conf;

	st_conf_defaults(&conf);
	cl_catalog_keep(none, r->arena);
	*x = (struct st_recovery){.arena = r->arena,
	    .client = st_node_new(r->world, &conf),
	    .survivors = NEW_N(r->arena, struct st_survivor, 2),
	    .n = 2,
	    .groups = map_new(r->arena),
	    .doubted = map_new(r->arena),
	    .catalog = none};
	for (uint32_t i = 0; i < 2; i++) {
		x->survivors[i].client = x->client;
		MUST(!engine_mem_open(r->world, r->arena, disks[i], NULL,
		    &x->survivors[i].engine));
		disks[i] = NULL;
	}
	MUST(!st_rc_replicas_load(x));
	for (size_t at = 0; (g = st_rc_group_next(x, &at));)
		g->has_quorum = majorities >> g->gid.slot & 1;
	MUST(!st_rc_outcomes_settle(x));
	return x;
}

static struct st_recovery *
load_with(struct rig *r, uint32_t majorities)
{
	struct st_recovery *x = open_with(r, majorities);

	st_recovery_close(x);
	return x;
}

static struct st_recovery *
load(struct rig *r)
{
	return load_with(r, 0);
}

static void
tails(struct rig *r)
{
	static const struct {
		const char *terms;
		uint32_t applied, kept;
	} cases[][2] = {
	    {{"1111", 1, 3}, {"11", 1, 1}},
	    {{"11111", 1, 1}, {"112", 1, 2}}, /* a deposed leader */
	    {{"111", 1, 0}, {"1222", 4, 0}},
	    {{"122", 2, 1}, {"13", 1, 0}}, /* figure 8 of the Raft paper */
	};

	for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
		const struct st_rc_group *g;

		for (uint32_t s = 0; s < 2; s++)
			add_log(r, s, coordinator, cases[i][s].terms,
			    cases[i][s].applied, NULL);
		g = st_rc_group_find(load(r), 1, 0);
		for (uint32_t s = 0; s < 2; s++)
			CHECK(g->replicas[s]->n_tail == cases[i][s].kept);
	}
}

/* A part is prepared. The coordinator's tail may have a Decide, and a third
 * group's a Resolve. */
static const struct st_recovery *
settled(struct rig *r, uint8_t decided, uint8_t resolved, uint32_t parts)
{
	struct st_entry e = {.kind = ST_ENTRY_PREPARE,
	    .txn = {coordinator, 1, 1},
	    .decides = coordinator,
	    .deadline = 100,
	    .participants = &participant,
	    .parts = &parts,
	    .n_participants = 1};

	add_log(r, 0, participant, "11", 1, &e);
	e.kind = ST_ENTRY_DECIDE;
	e.outcome = decided;
	add_log(r, 1, coordinator, "111", 1, decided ? &e : NULL);
	e.kind = ST_ENTRY_RESOLVE;
	e.outcome = resolved;
	if (resolved)
		add_log(r, 1, (struct st_gid){1, 2, 1}, "11", 2, &e);
	return load(r);
}

static void
outcomes(struct rig *r)
{
	const struct st_recovery *x = settled(r, CL_COMMIT, 0, 1);

	CHECK(x->committed == 1 && !x->n_doubts);
	x = settled(r, CL_COMMIT, 0, 2);
	CHECK(x->committed == 1 && x->n_doubts == 1);
	x = settled(r, 0, CL_COMMIT, 1);
	CHECK(x->committed == 1 && x->n_doubts == 1);
	x = settled(r, CL_COMMIT, CL_ABORT, 1);
	CHECK(x->aborted == 1 && !x->n_doubts);
	x = settled(r, CL_ABORT, 0, 1);
	CHECK(x->aborted == 1 && x->n_doubts == 1);
	x = settled(r, 0, 0, 1);
	CHECK(x->aborted == 1 && x->n_doubts == 1);
	/* The participant is past the Decide, and may have aborted its part. */
	add_log(r, 1, participant, "1111", 4, NULL);
	CHECK(settled(r, CL_COMMIT, 0, 1)->n_doubts == 1);
}

/* The coordinator has a commit record, and the participant's log ends with an
 * entry of that kind. */
static const struct st_recovery *
parallel(struct rig *r, enum st_entry_kind kind, uint32_t majorities)
{
	struct st_entry e = {.kind = ST_ENTRY_PREPARE,
	    .txn = {coordinator, 1, 1},
	    .decides = coordinator,
	    .deadline = 100,
	    .parallel = true,
	    .op.outcome = CL_APPLIED,
	    .participants = &participant,
	    .n_participants = 1};

	add_log(r, 1, coordinator, "11", 1, &e);
	e.kind = kind;
	e.n_participants = 0;
	add_log(r, 0, participant, "111", 1, &e);
	return load_with(r, majorities);
}

static void
parallel_outcomes(struct rig *r)
{
	const struct st_recovery *x = parallel(r, ST_ENTRY_PREPARE, 3);

	CHECK(x->committed == 1 && !x->n_doubts);
	x = parallel(r, ST_ENTRY_PREPARE, 1);
	CHECK(x->committed == 1 && !x->n_doubts);
	/* An abort may be lost. */
	x = parallel(r, ST_ENTRY_PREPARE, 2);
	CHECK(x->aborted == 1 && x->n_doubts == 1);
	x = parallel(r, ST_ENTRY_EMPTY, 3);
	CHECK(x->aborted == 1 && !x->n_doubts);
	/* The part may be lost, also where a deposed leader has a veto. */
	x = parallel(r, ST_ENTRY_EMPTY, 1);
	CHECK(x->aborted == 1 && x->n_doubts == 1);
	x = parallel(r, ST_ENTRY_RESOLVE, 1);
	CHECK(x->aborted == 1 && x->n_doubts == 1);
}

enum { TABLE = CL_ID_FIRST };

/* Group 1 has received shards by transfer 3. Transfer 5 is in progress, and
 * takes the second of its two shards. */
static const struct cl_catalog *
catalog_in_transfer(struct arena *a)
{
	static const uint32_t one = 1;
	static const struct cl_slot_map groups[] = {
	    {1, 1, .members = {1}}, {1, 1, .members = {1}, .received = 3}};
	const struct cl_shard shards[] = {
	    {.group = 1, .goes_to = 1, .target = 1}, {STR("m"), .group = 1}};
	const struct cl_column key = {1, STR("k"), EX_INT4, .typmod = -1};
	const struct cl_object placement = {.kind = CL_PLACEMENT,
	    .id = 1,
	    .u.placement = {.id = 1,
		.kind = CL_PLACE_CLUSTER,
		.ranged = true,
		.n_slots = 2,
		.slots = groups,
		.n_slotless = 1,
		.slotless = &one,
		.adoptions = {.begun = 5, .source = 2}}};
	const struct cl_object table = {.kind = CL_TABLE,
	    .id = TABLE,
	    .u.table = {.id = TABLE,
		.name = STR("t"),
		.version = 1,
		.placement = 1,
		.ordered = true,
		.n_columns = 1,
		.columns = &key,
		.next_column = 2,
		.n_pkey = 1,
		.pkey = &one}};
	const struct cl_object list = {.kind = CL_SHARDS,
	    .id = TABLE,
	    .u.shards = {.placement = 1, .n = 2, .list = shards}};
	const struct cl_object *all[] = {&placement, &table, &list};
	struct cl_catalog *none = cl_catalog_new();
	struct cl_catalog *c = cl_catalog_apply(none, 1, all, 3);

	cl_catalog_unref(none);
	cl_catalog_keep(c, a);
	return c;
}

static void
add_skipped(struct rig *r)
{
	struct buf key;

	buf_init(&key, r->arena);
	buf_u8(&key, 'k');
	buf_be32(&key, TABLE);
	st_gid_put(&key, participant);
	engine_mem_add(
	    disks[0], KV_META, buf_view(&key), STR("\1\2\1\0\0\0\0\0\0"));
}

static struct st_recovery *
load_in_transfer(struct rig *r)
{
	struct st_recovery *x = load(r);

	x->catalog = catalog_in_transfer(r->arena);
	x->survivors[0].id.member = 1;
	x->counts = map_new(r->arena);
	x->tail_placements = map_new(r->arena);
	return x;
}

/* A log's tail has an entry for a part of the second shard. The last is in
 * another group of the same survivor. */
static void
listed_ranges(struct rig *r)
{
	struct st_entry entries[] = {{.kind = ST_ENTRY_FREEZE, .version = 6},
	    {.kind = ST_ENTRY_ADOPT,
		.version = 3,
		.adopted = &(struct st_schema){TABLE, 1},
		.n_adopted = 1},
	    {.kind = ST_ENTRY_ADOPT,
		.version = 6,
		.adopted = &(struct st_schema){TABLE, 1},
		.n_adopted = 1}};
	struct buf ranges;

	buf_init(&ranges, r->arena);
	st_ranges_add(
	    &ranges, TABLE, (struct cl_key_range){STR("m"), STR("p")});
	for (struct st_entry *e = entries; e < entries + 3; e++) {
		const bool own = e != &entries[2];
		struct st_recovery *x;
		struct st_rc_loss loss;

		e->ranges = buf_view(&ranges);
		add_log(r, 0, participant, "111", 2, own ? e : NULL);
		add_log(r, 0, coordinator, "11", 1, own ? NULL : e);
		add_log(r, 1, coordinator, "1", 1, NULL);
		x = load_in_transfer(r);
		if (e->version == 6)
			st_rc_group_find(x, 1, 1)->best->owned.adopted = 3;
		loss = st_rc_loss_of(x, TABLE);
		CHECK(loss.slots_moving == 1 && loss.slots_behind == 1 &&
		      loss.since == 2);
		CHECK(!st_rc_authority(
		    x, (struct st_rc_shard){TABLE, CL_SLOT_ORDERED, 1}));
	}
}

/* Stores a row of the first shard with the stamp 1. */
static void
add_row(struct rig *r, uint32_t survivor, struct str pk, bool corrupt)
{
	struct buf key, row, stored;

	buf_init(&key, r->arena);
	buf_init(&row, r->arena);
	buf_init(&stored, r->arena);
	cl_key_prefix(&key, TABLE, CL_SLOT_INTERLEAVED);
	buf_str(&key, pk);
	cl_row_begin(&row, 0);
	cl_row_set_stamp(row.p, 1);
	buf_be16(&stored, CL_SLOT_ORDERED);
	buf_le32(&stored,
	    st_checksum(buf_view(&key), CL_SLOT_ORDERED, buf_view(&row)));
	buf_str(&stored, buf_view(&row));
	stored.p[stored.len - 1] ^= corrupt;
	engine_mem_add(
	    disks[survivor], KV_ROWS, buf_view(&key), buf_view(&stored));
}

/* The authority has deleted "a" and dropped its tombstone. */
static void
corrupt_rows(struct rig *r)
{
	for (uint32_t own = 0; own < 2; own++) {
		struct st_rc_replica *authority;
		struct buf report;
		struct st_recovery *x;
		struct str key, row;

		add_log(r, own, participant, "111", 3, NULL);
		add_log(r, !own, participant, "1", 1, NULL);
		add_row(r, !own, STR("a"), false);
		add_row(r, own, STR("b"), true);
		add_row(r, !own, STR("b"), false);
		add_row(r, own, STR("c"), true);
		x = open_with(r, 0);
		x->catalog = catalog_in_transfer(r->arena);
		x->catalog_exact = true;
		x->tail_placements = map_new(r->arena);
		authority = st_rc_group_find(x, 1, 1)->replicas[own];
		authority->owned.adopted = 3;
		authority->record.floor = 2;
		x->merge = st_rc_merge_new(x);
		MUST(!st_rc_merge_next(x->merge, &key, &row));
		CHECK(
		    key.len && str_eq(str_skip(key, CL_KEY_PREFIX), STR("b")));
		MUST(!st_rc_merge_next(x->merge, &key, &row) && !key.len);
		buf_init(&report, r->arena);
		CHECK(st_rc_merge_report(x->merge, &report) == 2);
		CHECK(strstr(buf_cstr(&report), "may be outdated") &&
		      strstr(buf_cstr(&report), "LOST"));
		st_recovery_close(x);
	}
}

/* The marked replica has applied most, and has the key "a" in place of "b". The
 * other one's log reaches as far, or does not. */
static void
marked_replica(struct rig *r)
{
	for (uint32_t reaches = 0; reaches < 2; reaches++) {
		struct st_recovery *x;
		struct str key, row;
		struct buf mark;

		add_log(r, 0, participant, "111", 3, NULL);
		add_log(r, 1, participant, reaches ? "111" : "11", 2, NULL);
		add_row(r, 0, STR("a"), false);
		add_row(r, 1, STR("b"), false);
		buf_init(&mark, r->arena);
		st_key_corrupt(&mark, participant);
		engine_mem_add(disks[0], KV_META, buf_view(&mark), STR("\1"));
		x = open_with(r, 0);
		x->catalog = catalog_in_transfer(r->arena);
		x->catalog_exact = true;
		x->tail_placements = map_new(r->arena);
		x->merge = st_rc_merge_new(x);
		x->counts = map_new(r->arena);
		for (uint32_t i = 0; i < 2; i++)
			st_rc_group_find(x, 1, 1)->replicas[i]->owned.adopted =
			    3;
		CHECK(
		    st_rc_loss_of(x, TABLE).slots_corrupt == (reaches ? 0 : 2));
		MUST(!st_rc_merge_next(x->merge, &key, &row) && key.len);
		CHECK(key.p[CL_KEY_PREFIX] == (reaches ? 'b' : 'a'));
		st_recovery_close(x);
	}
}

static void
transfers(struct rig *r)
{
	static struct {
		uint32_t adopted, frozen; /* by the replica */
		uint32_t ended; /* before the catalog's tail; 0: it has none */
		bool exact;
		uint32_t lost;
		cl_stamp
		    catalog; /* not 0: a change at 258 made it skip writes */
	} cases[] = {
	    {3, 4, 0, false, 0, 0},
	    {2, 0, 0, true, 2, 0}, /* the replica lacks the arrival */
	    {3, 5, 0, true, 0, 0},
	    {3, 5, 0, false, 1, 0}, /* the transfer may have arrived */
	    {3, 6, 0, false, 2, 0}, /* the catalog lacks the intent */
	    {3, 5, 4, false, 2, 0}, /* the intent is in the tail */
	    {3, 0, 2, false, 2, 0}, /* the arrival is in the tail */
	    {3, 4, 0, false, 2, 257},
	    {3, 4, 0, false, 0, 258},
	    {3, 4, 0, true, 0, 257},
	};

	for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
		struct st_recovery *x;
		struct st_rc_replica *replica;

		add_log(r, 0, participant, "1", 1, NULL);
		add_log(r, 1, coordinator, "1", 1, NULL);
		if (cases[i].catalog)
			add_skipped(r);
		x = load_in_transfer(r);
		x->catalog_exact = cases[i].exact;
		x->catalog_stamp = cases[i].catalog;
		if (cases[i].ended)
			map_put(x->tail_placements,
			    MAP_KEY(&participant.placement), &cases[i].ended);
		replica = st_rc_group_find(x, 1, 1)->best;
		replica->owned.adopted = cases[i].adopted;
		replica->owned.frozen = cases[i].frozen;
		st_passed_get(STR_NONE, &replica->owned, &replica->passed);
		CHECK(st_rc_loss_of(x, TABLE).slots_lost == cases[i].lost);
		/* Skipped writes are a loss; a transfer is only a doubt. */
		CHECK(st_rc_loss_of(x, TABLE).slots_moving ==
		      (cases[i].catalog ? 0 : cases[i].lost));
	}
}

static void
saved_head(struct rig *r)
{
	const struct str golden = STR("\1\2\1\0\0\0\0\0\0");
	struct buf b;

	buf_init(&b, r->arena);
	st_saved_head_put(&b, 258);
	CHECK(str_eq(buf_view(&b), golden));
	CHECK(st_saved_head_get(golden) == 258);
	CHECK(!st_saved_head_get(str_of(golden.p, 8)));
	CHECK(!st_saved_head_get(STR("\2\2\1\0\0\0\0\0\0")));
}

static struct cl_object
cluster_in(uint32_t lap, enum cl_lap_state state)
{
	return (struct cl_object){CL_CLUSTER, .version = 1,
	    .u.cluster = {.slots = 64,
		.replication = 1,
		.level = CL_FEATURE_LEVEL,
		.reuse = {lap, state}}};
}

static void
save_cluster(struct rig *r, uint32_t survivor, struct cl_object o)
{
	struct buf key, row;

	buf_init(&key, r->arena);
	buf_init(&row, r->arena);
	st_saved_key_put(&key, CL_CLUSTER, 0);
	cl_object_row(&row, &o);
	add_log(r, survivor, participant, "1", 1, NULL);
	engine_mem_add(
	    disks[survivor], KV_META, buf_view(&key), buf_view(&row));
}

/* The recovered catalog is in lap 5, so it lists the ids of laps 4 and 5. */
static void
laps(struct rig *r)
{
	static const struct {
		uint32_t lap;
		enum cl_lap_state state;
		const char *refusal;
	} cases[] = {{0, CL_LAP_READY, "older"}, {2, CL_LAP_READY, "older"},
	    {3, CL_LAP_CLEARING, "older"}, {3, CL_LAP_CLEARED, NULL},
	    {5, CL_LAP_READY, NULL}, {6, CL_LAP_CLEARING, NULL},
	    {6, CL_LAP_CLEARED, "newer"}};
	const struct cl_object newest = cluster_in(5, CL_LAP_READY);
	const struct cl_object *objects = &newest;

	for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
		struct st_recovery *x;
		struct cl_catalog *c;
		struct err *e;

		save_cluster(r, 0, newest);
		save_cluster(r, 1, cluster_in(cases[i].lap, cases[i].state));
		x = open_with(r, 0);
		x->catalog = c = cl_catalog_apply(x->catalog, 1, &objects, 1);
		x->survivors[1].name = "second";
		e = st_rc_check_laps(x);
		CHECK(cases[i].refusal
			  ? e && strstr(e->message, cases[i].refusal)
			  : !e);
		cl_catalog_unref(c);
		st_recovery_close(x);
	}
}

static void
on_rig(void (*body)(struct rig *r))
{
	struct rig r;

	rig_start(&r, RIG_MEM);
	rig_run(&r, body);
	rig_stop(&r);
}

static void
divergent_tails_are_cut(void)
{
	on_rig(tails);
}

static void
any_group_can_prove_an_outcome(void)
{
	on_rig(outcomes);
}

static void
a_parallel_commit_needs_no_decide(void)
{
	on_rig(parallel_outcomes);
}

static void
the_saved_catalog_has_its_golden_head(void)
{
	on_rig(saved_head);
}

static void
uncertain_transfers_are_reported(void)
{
	on_rig(transfers);
}

static void
the_log_names_the_shard(void)
{
	on_rig(listed_ranges);
}

static void
a_sound_row_replaces_a_corrupt_one(void)
{
	on_rig(corrupt_rows);
}

static void
a_marked_replica_is_passed_over_or_reported(void)
{
	on_rig(marked_replica);
}

static void
a_survivor_of_another_lap_is_refused(void)
{
	on_rig(laps);
}

CU_MAIN("recover",
    {"a_survivor_of_another_lap_is_refused",
	a_survivor_of_another_lap_is_refused},
    {"a_marked_replica_is_passed_over_or_reported",
	a_marked_replica_is_passed_over_or_reported},
    {"a_sound_row_replaces_a_corrupt_one", a_sound_row_replaces_a_corrupt_one},
    {"the_log_names_the_shard", the_log_names_the_shard},
    {"divergent_tails_are_cut", divergent_tails_are_cut},
    {"any_group_can_prove_an_outcome", any_group_can_prove_an_outcome},
    {"a_parallel_commit_needs_no_decide", a_parallel_commit_needs_no_decide},
    {"uncertain_transfers_are_reported", uncertain_transfers_are_reported},
    {"the_saved_catalog_has_its_golden_head",
	the_saved_catalog_has_its_golden_head})
