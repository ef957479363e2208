#include "gateway/worker/threads.h"

#include "regress/lib/cu.h"

static uint32_t
unlimited(uint32_t cpus, const char *seeds)
{
	return gw_threads_automatic((struct gw_machine){.cpus = cpus}, seeds);
}

static void
a_machine_of_its_own_gives_a_worker_to_each_processor(void)
{
	CHECK(unlimited(1, "db1:7433") == 1);
	CHECK(unlimited(2, "10.127.0.1:7433,db2:7433") == 2);
	CHECK(unlimited(6, "localhost.example.org:7433") == 6);
	CHECK(unlimited(64, "db1:7433") == 32);
}

static void
a_local_node_gets_half_of_the_processors(void)
{
	CHECK(unlimited(1, "unix:/data/node.sock") == 1);
	CHECK(unlimited(2, "127.0.0.1:7433") == 1);
	CHECK(unlimited(4, "db1:7433, localhost:7433") == 2);
	CHECK(unlimited(7, "[::1]:7433") == 3);
	CHECK(unlimited(64, "127.0.0.1:7433") == 32);
}

static void
limits_apply_above_eight_workers(void)
{
	const uint64_t gb = UINT64_C(1) << 30;
	const struct {
		struct gw_machine machine;
		uint32_t alone, beside_node;
	} cases[] = {
	    {{24, 0, 96 * gb, 65536}, 24, 12},
	    {{96, 20, 512 * gb, 65536}, 20, 10},
	    {{96, 0, 36 * gb, 65536}, 18, 9},
	    {{96, 0, 512 * gb, 10240}, 10, 10},
	    {{96, 1, 512 * gb, 65536}, 8, 8},
	    {{96, 0, gb, 65536}, 8, 8},
	    {{96, 0, 512 * gb, 256}, 8, 8},
	    {{6, 1, gb, 256}, 6, 3},
	};

	for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
		CHECK(gw_threads_automatic(cases[i].machine, "db1:7433") ==
		      cases[i].alone);
		CHECK(gw_threads_automatic(cases[i].machine, "[::1]:7433") ==
		      cases[i].beside_node);
	}
}

CU_MAIN("threads",
    {"limits_apply_above_eight_workers", limits_apply_above_eight_workers},
    {"a_machine_of_its_own_gives_a_worker_to_each_processor",
	a_machine_of_its_own_gives_a_worker_to_each_processor},
    {"a_local_node_gets_half_of_the_processors",
	a_local_node_gets_half_of_the_processors})
