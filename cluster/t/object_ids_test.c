/* Laps of object ids, and the census of unused ones. */
#include "cluster/ddl.h"
#include "cluster/definition.h"
#include "cluster/id_census.h"
#include "cluster/marks.h"
#include "cluster/t/vec.h"

#define A (CL_ID_FIRST + 1000)

static struct arena *
arena(void)
{
	static struct arena *a;

	return a ? a : (a = vec_arena());
}

/* The bounds end with a zero. */
static struct str
ranges(const uint32_t *bounds)
{
	struct buf b;

	buf_init(&b, arena());
	for (; *bounds; bounds += 2)
		cl_id_ranges_put(
		    &b, (struct cl_id_range){bounds[0], bounds[1]});
	return buf_view(&b);
}

#define RANGES(...) ranges((const uint32_t[]){__VA_ARGS__, 0})

static struct cl_catalog *
with(struct cl_catalog *c, struct cl_object o)
{
	const struct cl_object *list = &o;

	c = cl_catalog_apply(c, 1, &list, 1);
	cl_catalog_keep(c, arena());
	return c;
}

static struct cl_object
cluster(struct cl_id_reuse reuse)
{
	return (struct cl_object){.kind = CL_CLUSTER,
	    .u.cluster = {.slots = 1,
		.replication = 1,
		.level = CL_FEATURE_ID_REUSE,
		.reuse = reuse}};
}

static struct cl_catalog *
catalog(struct cl_counter k, struct cl_id_reuse reuse)
{
	struct cl_catalog *empty = cl_catalog_new();

	cl_catalog_keep(empty, arena());
	return with(with(empty, cluster(reuse)),
	    (struct cl_object){.kind = CL_COUNTER, .u.counter = k});
}

static void
a_lap_is_unassigned_before_it_is_taken(void)
{
	const struct cl_counter end = {.next_id = CL_ID_TEMP - 2};
	struct cl_id_reuse r = {.lap = 1, .newest = {RANGES(A, A + 10)}};

	for (r.state = 0; r.state <= CL_LAP_CLEARED; r.state++) {
		const struct cl_catalog *c = catalog(end, r);
		bool ready = r.state == CL_LAP_READY;
		struct cl_counter k = end;

		CHECK(cl_id_is_assigned(c, A) ==
		      !(ready || r.state == CL_LAP_CLEARED));
		CHECK(cl_id_is_assigned(c, A + 10));
		CHECK(!cl_id_is_assigned(c, CL_ID_TEMP - 2));
		CHECK(cl_ids_left(c) == (ready ? 12u : 2u));
		CHECK(cl_ids_take(&k, &r, 4) == (ready ? A : 0));
		CHECK(k.next_id == (ready ? CL_ID_TEMP : end.next_id));
	}
}

static void
ids_that_are_passed_count_as_dropped(void)
{
	const struct cl_id_reuse r = {.lap = 2,
	    .previous = {RANGES(A, A + 3, A + 10, A + 15)},
	    .newest = {RANGES(A - 50, A - 40)}};
	struct cl_counter k = {.next_id = CL_ID_TEMP, .lap = 1};

	CHECK(cl_ids_take(&k, &r, 4) == A + 10);
	CHECK(cl_id_is_assigned(catalog(k, r), A));
	CHECK(!cl_id_is_assigned(catalog(k, r), A + 14));
	CHECK(!cl_ids_take(&k, &r, 11) && k.lap == 1);
	CHECK(cl_ids_take(&k, &r, 2) == A - 50 && k.lap == 2);
	CHECK(cl_id_is_assigned(catalog(k, r), A + 14));
	CHECK(cl_id_precedes(catalog(k, r), A + 10, A - 50));
	CHECK(!cl_id_precedes(catalog(k, r), A - 50, A + 10));
	CHECK(cl_ids_skip(&k, &r, 100) == 8 && !cl_ids_take(&k, &r, 1));
}

static void
fences_outlast_the_ids(void)
{
	struct cl_counter k = {.next_id = CL_ID_TEMP};
	struct cl_ddl *d =
	    cl_ddl_new(arena(), catalog(k, (struct cl_id_reuse){0}));
	struct cl_propose m;

	CHECK(cl_ddl_fences(d, 1) == CL_ID_TEMP && !cl_ddl_propose(d, &m));
	CHECK(cl_ddl_ids(d, 1) != cl_ddl_ids(d, 1));
	CHECK(err_is(cl_ddl_propose(d, &m), ERRCODE_PROGRAM_LIMIT_EXCEEDED));
}

static void
other_counters_end_with_an_error(void)
{
	const struct cl_counter k = {
	    CL_SCHEMA_DROPPED - 1, CL_ID_TEMP - 1, CL_ID_TEMP - 1, .lap = 0};

	for (unsigned which = 0; which < 3; which++) {
		struct cl_ddl *d =
		    cl_ddl_new(arena(), catalog(k, (struct cl_id_reuse){0}));
		struct cl_propose m;

		for (unsigned i = 0; i < 2; i++) {
			uint32_t id = which == 0   ? cl_ddl_fences(d, 1)
				      : which == 1 ? cl_ddl_member_id(d)
						   : cl_ddl_placement_ids(d, 1);

			CHECK((id != 0) == (i == 0));
			CHECK((cl_ddl_propose(d, &m) == NULL) == (i == 0));
		}
	}
}

static void
schema_versions_end_before_the_marks(void)
{
	const struct cl_column key = {1, STR("k"), .type = 23};
	struct cl_object t = {.kind = CL_TABLE,
	    .id = A,
	    .u.table = {.id = A,
		.name = STR("t"),
		.version = CL_SCHEMA_DROPPED - 1,
		.n_columns = 1,
		.columns = &key,
		.n_pkey = 1,
		.pkey = &key.id,
		.next_column = 2}};
	struct cl_ddl *d = cl_ddl_new(
	    arena(), catalog((struct cl_counter){0}, (struct cl_id_reuse){0}));
	struct cl_propose m;

	cl_ddl_create(d, &t);
	CHECK(!cl_ddl_propose(d, &m));
	t.u.table.version++;
	cl_ddl_replace(d, &t);
	CHECK(err_is(cl_ddl_propose(d, &m), ERRCODE_PROGRAM_LIMIT_EXCEEDED));
}

static bool
is_refused(struct cl_object o)
{
	struct cl_ddl *d = cl_ddl_new(
	    arena(), catalog((struct cl_counter){0}, (struct cl_id_reuse){0}));
	struct cl_propose m;
	struct err *e;

	cl_ddl_create(d, &o);
	e = cl_ddl_propose(d, &m);
	CHECK(!e || err_is(e, ERRCODE_PROGRAM_LIMIT_EXCEEDED));
	return e != NULL;
}

static void
transfers_epochs_and_serials_end_before_they_wrap(void)
{
	const uint32_t end = 0xff000000;

	for (uint32_t n = end - 1; n <= end; n++) {
		struct cl_slot_map slot = {n, 1, .members = {1}};
		struct cl_object p = {.kind = CL_PLACEMENT,
		    .id = 1,
		    .u.placement = {
			1, CL_PLACE_CLUSTER, .n_slots = 1, .slots = &slot}};
		const struct cl_object s = {.kind = CL_SUBSCRIPTION,
		    .id = A,
		    .u.subscription = {.name = STR("s"), .last_serial = n}};

		CHECK(is_refused(p) == (n == end));
		slot.epoch = 1;
		p.u.placement.adoptions.begun = n;
		CHECK(is_refused(p) == (n == end));
		CHECK(is_refused(s) == (n == end));
	}
}

static struct str
census(const struct cl_catalog *c, struct str only, uint32_t ranges_max,
    uint32_t ids_max)
{
	struct cl_id_census *s =
	    cl_id_census_new(arena(), (struct cl_id_range){A, A + 500}, only);

	while (cl_id_census_step(s, c))
		continue;
	return cl_id_census_result(s, ranges_max, ids_max);
}

/* The grantor and the table of the mark have been dropped. */
static void
the_census_keeps_every_id_that_is_mentioned(void)
{
	static const struct cl_membership member = {
	    A + 100, .grantor = A + 200};
	static const struct cl_slot_map slot = {1, 1, .members = {1}};
	struct cl_catalog *c =
	    catalog((struct cl_counter){0}, (struct cl_id_reuse){0});
	struct buf marks;

	buf_init(&marks, arena());
	buf_be32(&marks, A + 230);
	buf_be16(&marks, 0);
	c = with(c, (struct cl_object){.kind = CL_ROLE,
			.id = A + 63,
			.u.role = {A + 63, STR("r"), .n_member_of = 1,
			    .member_of = &member}});
	c = with(c, (struct cl_object){.kind = CL_PLACEMENT,
			.id = 1,
			.u.placement = {1, CL_PLACE_CLUSTER, .n_slots = 1,
			    .slots = &slot, .lost = buf_view(&marks)}});
	CHECK(str_eq(census(c, STR_NONE, 9, 999),
	    RANGES(A, A + 63, A + 65, A + 100, A + 101, A + 200, A + 201,
		A + 230, A + 231, A + 500)));
	CHECK(str_eq(census(c, STR_NONE, 2, 100),
	    RANGES(A + 101, A + 200, A + 231, A + 232)));
	CHECK(str_eq(census(c, RANGES(A + 90, A + 110), 9, 999),
	    RANGES(A + 90, A + 100, A + 101, A + 110)));
}

static void
the_census_keeps_a_dropped_role_with_settings(void)
{
	const struct cl_object database = {.kind = CL_DATABASE,
	    .id = CL_DB_POSTGRES,
	    .u.database = {CL_DB_POSTGRES, .name = STR("d"),
		.settings = STR("work_mem=1\0"
				"17400:work_mem=2\0")}};
	struct cl_catalog *c = with(
	    catalog((struct cl_counter){0}, (struct cl_id_reuse){0}), database);

	CHECK(str_eq(
	    census(c, STR_NONE, 9, 999), RANGES(A, 17400, 17401, A + 500)));
}

static void
laps_match_their_vectors(void)
{
	struct cl_object o = cluster((struct cl_id_reuse){2, CL_LAP_CLEARING, 5,
	    6, 7, {RANGES(0x4000, 0x4002), 8}, {RANGES(0x5000, 0x5001), 9}});
	struct buf b;

	buf_init(&b, arena());
	cl_object_encode(&b, &o);
	GOLDEN(&b, "81 00000000000000000000000000000000 01 01 0b "
		   "fe01 00 02  ff01 00 02  8002 00 05  8102 00 06  8202 00 0e "
		   "8302 00 08 0000400000004002  8402 00 10 "
		   "8502 00 08 0000500000005001  8602 00 12  00");
	CHECK(cl_object_level(&o) == CL_FEATURE_ID_REUSE);
	vec_hostile_object(CL_CLUSTER, buf_view(&b));
	o.u.cluster.reuse.newest.ranges = RANGES(A, A + 2, A + 2, A + 3);
	CHECK(!cl_id_reuse_is_valid(&o.u.cluster.reuse));
	o = (struct cl_object){.kind = CL_COUNTER,
	    .u.counter = {3, 2, 1, .lap = 4, .lap_next = 5}};
	buf_init(&b, arena());
	cl_object_encode(&b, &o);
	GOLDEN(&b, "81 03 02 01  fc01 00 04  fd01 00 05  00");
}

static void
a_reused_id_needs_a_birth_or_a_lap(void)
{
	static const struct cl_index_column column = {1, .type = 23};
	struct cl_object o = {CL_ENTRY_TABLE, A,
	    .u.entry_table = {
		.def = {A, .table = 4, .name = STR("i"),
		    .state = CL_INDEX_PUBLIC, .n_columns = 1,
		    .columns = &column, .global = true, .ordered = true},
		5,
		CL_ENTRIES_READY,
		1,
		.fence = 7,
		.birth = 6}};
	struct buf b;

	buf_init(&b, arena());
	cl_object_encode(&b, &o);
	CHECK(str_has_prefix(buf_view(&b), vec_unhex("01 05 0a 06 01 07")));
	CHECK(cl_object_copy(arena(), &o)->u.entry_table.birth == 6);
	vec_hostile_object(CL_ENTRY_TABLE, buf_view(&b));
	o = (struct cl_object){
	    CL_SUBSCRIPTION, .u.subscription = {5, 10, STR("s"), 2, .lap = 3}};
	buf_init(&b, arena());
	cl_object_encode(&b, &o);
	GOLDEN(&b, "81 05 0a 0173 0200000000000000 00 00 00 00 00  00  00 00 "
		   "8702 00 03  00");
}

CU_MAIN("object_ids",
    {"a_reused_id_needs_a_birth_or_a_lap", a_reused_id_needs_a_birth_or_a_lap},
    {"a_lap_is_unassigned_before_it_is_taken",
	a_lap_is_unassigned_before_it_is_taken},
    {"ids_that_are_passed_count_as_dropped",
	ids_that_are_passed_count_as_dropped},
    {"fences_outlast_the_ids", fences_outlast_the_ids},
    {"other_counters_end_with_an_error", other_counters_end_with_an_error},
    {"schema_versions_end_before_the_marks",
	schema_versions_end_before_the_marks},
    {"the_census_keeps_every_id_that_is_mentioned",
	the_census_keeps_every_id_that_is_mentioned},
    {"the_census_keeps_a_dropped_role_with_settings",
	the_census_keeps_a_dropped_role_with_settings},
    {"transfers_epochs_and_serials_end_before_they_wrap",
	transfers_epochs_and_serials_end_before_they_wrap},
    {"laps_match_their_vectors", laps_match_their_vectors})
