#include "gateway/worker/threads.h"

#include "regress/lib/cu.h"

static void
a_machine_of_its_own_gives_a_worker_to_each_processor(void)
{
	CHECK(gw_threads_automatic(1, "db1:7433") == 1);
	CHECK(gw_threads_automatic(2, "10.127.0.1:7433,db2:7433") == 2);
	CHECK(gw_threads_automatic(6, "localhost.example.org:7433") == 6);
	CHECK(gw_threads_automatic(64, "db1:7433") == 8);
}

static void
a_local_node_gets_half_of_the_processors(void)
{
	CHECK(gw_threads_automatic(1, "unix:/data/node.sock") == 1);
	CHECK(gw_threads_automatic(2, "127.0.0.1:7433") == 1);
	CHECK(gw_threads_automatic(4, "db1:7433, localhost:7433") == 2);
	CHECK(gw_threads_automatic(7, "[::1]:7433") == 3);
	CHECK(gw_threads_automatic(64, "127.0.0.1:7433") == 8);
}

CU_MAIN("threads",
    {"a_machine_of_its_own_gives_a_worker_to_each_processor",
	a_machine_of_its_own_gives_a_worker_to_each_processor},
    {"a_local_node_gets_half_of_the_processors",
	a_local_node_gets_half_of_the_processors})
