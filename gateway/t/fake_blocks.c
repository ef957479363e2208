/* The fake node's handling of write blocks. */
#include "cluster/write_block.h"
#include "gateway/t/fake_node.h"

static struct cl_write_set
expanded(struct arena *a, struct cl_write_set set)
{
	struct str block;
	struct err *e = cl_block_expand(a, &set, &block);

	ASSERT(!e);
	return set;
}

const struct cl_propose *
fake_whole_proposal(struct arena *a, const struct cl_propose *m)
{
	struct cl_propose *whole = arena_dup(a, m, sizeof *m);
	struct cl_write_set set = expanded(a, CL_WRITE_SET(m));

	CL_SET_WRITES(whole, set);
	return whole;
}

const struct cl_prepare *
fake_whole_part(struct arena *a, const struct cl_prepare *m)
{
	struct cl_prepare *whole = arena_dup(a, m, sizeof *m);
	struct cl_write_set set = expanded(a, CL_WRITE_SET(m));

	CL_SET_WRITES(whole, set);
	return whole;
}
