#include "cluster/sickness.h"

#include "cluster/t/vec.h"

#define MB (UINT64_C(1) << 20)
#define NODE(causes, flush_ms, free_mb)                                        \
	(&(struct cl_condition){CL_SICK_REPORTED | (causes),                   \
	    (flush_ms)*UINT64_C(1000), (free_mb)*MB,                           \
	    (flush_ms)*UINT64_C(1000)})

static void
only_a_clear_difference_counts(void)
{
	CHECK(cl_is_fitter(NODE(0, 2, 900), NODE(CL_SICK_DISK_SLOW, 400, 900)));
	CHECK(!cl_is_fitter(
	    NODE(0, 250, 900), NODE(CL_SICK_DISK_SLOW, 400, 900)));
	CHECK(!cl_is_fitter(
	    NODE(0, 2900, 900), NODE(CL_SICK_DISK_STALLED, 3000, 900)));
	CHECK(cl_is_fitter(NODE(0, 2, 900), NODE(CL_SICK_DISK_FULL, 2, 60)));
	CHECK(!cl_is_fitter(NODE(0, 2, 70), NODE(CL_SICK_DISK_FULL, 2, 60)));
	CHECK(cl_is_fitter(
	    NODE(CL_SICK_DISK_FULL, 900, 0), NODE(CL_SICK_NO_INBOUND, 2, 900)));
	CHECK(!cl_is_fitter(NODE(0, 2, 900), NODE(CL_SICK_RECOVERING, 90, 90)));
}

static void
a_recovering_node_relieves_only_a_node_without_progress(void)
{
	const struct cl_condition *recovering =
	    NODE(CL_SICK_RECOVERING, 2, 900);

	CHECK(cl_is_fitter(NODE(0, 2, 900), NODE(CL_SICK_SLOW, 80, 900)));
	CHECK(!cl_is_fitter(NODE(0, 30, 900), NODE(CL_SICK_SLOW, 80, 900)));
	CHECK(!cl_is_fitter(NODE(0, 0, 900), NODE(CL_SICK_SLOW, 80, 900)));
	CHECK(!cl_is_fitter(recovering, NODE(CL_SICK_SLOW, 80, 900)));
	CHECK(cl_is_fitter(recovering, NODE(CL_SICK_NO_PROGRESS, 60000, 900)));
}

static void
a_node_without_a_report_is_not_fitter(void)
{
	CHECK(!cl_is_fitter(
	    &(struct cl_condition){0}, NODE(CL_SICK_DISK_STALLED, 9000, 0)));
}

static void
two_nodes_never_yield_to_each_other(void)
{
	for (unsigned x = 0; x <= CL_SICK_CAUSES; x++)
		for (unsigned y = 0; y <= CL_SICK_CAUSES; y++)
			MUST(!cl_is_fitter(NODE(x, 1, 1), NODE(y, 900, 900)) ||
			     !cl_is_fitter(NODE(y, 900, 900), NODE(x, 1, 1)));
}

static void
flags_have_their_vectors(void)
{
	struct buf b;

	buf_init(&b, vec_arena());
	cl_sickness_describe(&b, 0xe0e);
	CHECK(str_eq(buf_view(&b),
	    STR("disk stalled, disk full, incoming connections blocked")));
	buf_init(&b, vec_arena());
	cl_sickness_describe(&b, 0x131);
	CHECK(str_eq(buf_view(&b), STR("disk slow, outgoing connections "
				       "blocked, clock wrong, recovering")));
	buf_init(&b, vec_arena());
	cl_sickness_describe(&b, 0xc0);
	CHECK(str_eq(buf_view(&b), STR("no progress, slow")));
}

CU_MAIN("sickness",
    {"only_a_clear_difference_counts", only_a_clear_difference_counts},
    {"a_recovering_node_relieves_only_a_node_without_progress",
	a_recovering_node_relieves_only_a_node_without_progress},
    {"a_node_without_a_report_is_not_fitter",
	a_node_without_a_report_is_not_fitter},
    {"two_nodes_never_yield_to_each_other",
	two_nodes_never_yield_to_each_other},
    {"flags_have_their_vectors", flags_have_their_vectors})
