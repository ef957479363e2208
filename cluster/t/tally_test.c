#include "cluster/tally.h"

#include "cluster/t/vec.h"

static void
the_stored_form_is_fixed(void)
{
	struct cl_tally t = {5, {[CL_N_SEQ_SCANS] = 1, [CL_N_INSERTED] = 300}},
			back;
	struct arena *a = vec_arena();
	struct buf b;

	buf_init(&b, a);
	buf_str(&b, cl_tally_encode(a, &t));
	GOLDEN(&b, "01 05 01 00 00 00 ac02");
	back = cl_tally_decode(buf_view(&b));
	CHECK(memcmp(&t, &back, sizeof t) == 0);
	CHECK(cl_tally_decode(str_of(b.p, b.len - 1)).since == 0);
	CHECK(cl_tally_decode(vec_unhex("0205")).since == 0);
}

static void
a_merge_keeps_the_maximum_since_the_last_reset(void)
{
	struct cl_tally t = {0, {7, 1}}, old = {0, {3, 9}}, reset = {4, {2}};

	CHECK(cl_tally_merge(&t, &old) && t.n[0] == 7 && t.n[1] == 9);
	CHECK(!cl_tally_merge(&t, &old));
	CHECK(cl_tally_merge(&t, &reset));
	CHECK(!cl_tally_merge(&t, &old));
	CHECK(memcmp(&t, &reset, sizeof t) == 0);
}

static void
the_time_of_vacuum_is_not_summed(void)
{
	struct cl_tally t = {0, {[CL_N_VACUUMS] = 1, [CL_N_VACUUM_US] = 9}};
	struct buf b;

	cl_tally_add(&t,
	    &(struct cl_tally){0, {[CL_N_VACUUMS] = 2, [CL_N_VACUUM_US] = 7}});
	cl_tally_add(&t, &(struct cl_tally){0});
	buf_init(&b, vec_arena());
	buf_str(&b, cl_tally_encode(b.arena, &t));
	GOLDEN(&b, "01 00 00000000000000000000000000000000000000000000 03 09");
}

CU_MAIN("tally", {"the_stored_form_is_fixed", the_stored_form_is_fixed},
    {"the_time_of_vacuum_is_not_summed", the_time_of_vacuum_is_not_summed},
    {"a_merge_keeps_the_maximum_since_the_last_reset",
	a_merge_keeps_the_maximum_since_the_last_reset})
