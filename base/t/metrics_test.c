#include "base/metrics.h"

#include <stdio.h>

#include "base/resources.h"
#include "base/world_real.h"
#include "regress/lib/cu.h"

static void
counters_add_up(void)
{
	uint64_t before = metric_total(M_NET_FRAMES_IN);

	metric_inc(M_NET_FRAMES_IN);
	metric_add(M_NET_FRAMES_IN, 41);
	CHECK(metric_total(M_NET_FRAMES_IN) == before + 42);
}

static void
other_thread(void *arg)
{
	(void)arg;
	metric_add(M_NET_FRAMES_OUT, 5);
	metric_move(M_FIBERS, 3);
	metric_peak(M_FIBER_STACK_HIGH, 777777);
}

static void
an_ended_thread_leaves_counts_but_no_gauges(void)
{
	uint64_t out = metric_total(M_NET_FRAMES_OUT);
	void *thread;

	world_real_thread("other", other_thread, NULL, &thread);
	world_real_join(thread);
	CHECK(metric_total(M_NET_FRAMES_OUT) == out + 5);
	CHECK((int64_t)metric_total(M_FIBERS) == 0);
	CHECK(metric_total(M_FIBER_STACK_HIGH) == 777777);
	metric_peak(M_FIBER_STACK_HIGH, 5);
	CHECK(metric_total(M_FIBER_STACK_HIGH) == 777777);
}

static void
gauges_move_both_ways(void)
{
	metric_set(M_FIBERS, -3);
	metric_move(M_FIBERS, 5);
	metric_move(M_FIBERS, -1);
	CHECK(metric_total(M_FIBERS) == 1);
	metric_set(M_FIBERS, 0);
}

static bool
has(const char *text, const char *line)
{
	bool found = strstr(text, line) != NULL;

	if (!found)
		printf("lacks: %s\n", line);
	return found;
}

static void
the_text_is_prometheus(void)
{
	struct arena *a = arena_new(NULL, "t");
	const char *text;
	struct buf b;

	metric_add(M_NET_FRAMES_IN, 3);
	metric_set(M_FIBERS, -2);
	metric_time(M_LOOP_TURN, 0);
	metric_time(M_LOOP_TURN, 1);
	metric_time(M_LOOP_TURN, 2);
	metric_time(M_LOOP_TURN, 3);
	metric_time(M_LOOP_TURN, UINT64_C(1) << 40);
	buf_init(&b, a);
	metrics_print(&b);
	metric_set(M_FIBERS, 0);
	text = buf_cstr(&b);
	CHECK(has(text, "# HELP skaidb_net_frames_in_total Cluster protocol"));
	CHECK(has(text, "# TYPE skaidb_net_frames_in_total counter\n"
			"skaidb_net_frames_in_total 3\n"));
	CHECK(has(text, "# TYPE skaidb_fibers gauge\nskaidb_fibers -2\n"));
	CHECK(
	    has(text, "# TYPE skaidb_loop_turn_seconds histogram\n"
		      "skaidb_loop_turn_seconds_bucket{le=\"0.000001\"} 2\n"
		      "skaidb_loop_turn_seconds_bucket{le=\"0.000002\"} 3\n"
		      "skaidb_loop_turn_seconds_bucket{le=\"0.000004\"} 4\n"));
	CHECK(has(text, "_bucket{le=\"67.108864\"} 4\n"
			"skaidb_loop_turn_seconds_bucket{le=\"+Inf\"} 5\n"
			"skaidb_loop_turn_seconds_sum 1099511.627782\n"
			"skaidb_loop_turn_seconds_count 5\n"));
	arena_free(a);
}

static void
members_have_a_line_each(void)
{
	struct arena *a = arena_new(NULL, "t");
	const char *text;
	struct buf b;

	metric_set_member(M_NODE_LAG, 3, 7);
	metric_set_member(M_NODE_LAG, 2, 5);
	metric_set_member(M_NODE_LAG, 3, 0);
	buf_init(&b, a);
	metrics_print(&b);
	text = buf_cstr(&b);
	CHECK(has(text, "# TYPE skaidb_node_member_lag_entries gauge\n"
			"skaidb_node_member_lag_entries{member=\"3\"} 0\n"
			"skaidb_node_member_lag_entries{member=\"2\"} 5\n"));
	arena_free(a);
}

static void
set_value(void *arg)
{
	metric_set(M_TLS_CERT_EXPIRY, *(int64_t *)arg);
}

static void
a_value_belongs_to_the_process(void)
{
	int64_t v = 9;
	void *thread;

	metric_set(M_TLS_CERT_EXPIRY, 5);
	world_real_thread("other", set_value, &v, &thread);
	world_real_join(thread);
	CHECK(metric_total(M_TLS_CERT_EXPIRY) == 9);
}

static void
labels_and_former_names(void)
{
	struct arena *a = arena_new(NULL, "t");
	const char *text;
	struct buf b;

	metric_time(M_GW_INSERT_TIME, 2);
	metric_count_sqlstate(M_GW_ERRORS, "42P01");
	metric_count_sqlstate(M_GW_ERRORS, "ZZ123");
	metric_set(M_NODE_GROUP_AGE, 1500);
	metric_set_member(M_NODE_LAG_TIME, 2, 25);
	buf_init(&b, a);
	metrics_print_as(&b, METRICS_DEPRECATED);
	text = buf_cstr(&b);
	CHECK(
	    has(text, "_seconds_bucket{kind=\"insert\",le=\"0.000002\"} 1\n"));
	CHECK(has(text, "_seconds_count{kind=\"insert\"} 1\n"));
	CHECK(has(text, "_errors_total{class=\"42\"} 1\n"));
	CHECK(has(text, "_errors_total{class=\"other\"} 1\n"));
	CHECK(metric_total(M_GW_ERRORS) == 2);
	CHECK(has(text, "\nskaidb_node_group_age_seconds 1.500\n"));
	CHECK(has(text, "\nskaidb_node_group_age_milliseconds 1500\n"));
	CHECK(has(text, "_lag_seconds{member=\"2\"} 0.025\n"));
	CHECK(has(text, "_lag_milliseconds{member=\"2\"} 25\n"));
	arena_free(a);
}

static void
objects_are_escaped_and_bounded(void)
{
	const enum metric m = M_NODE_INDEX_FAULT_TIME;
	struct arena *a = arena_new(NULL, "t");
	const char *text;
	struct buf b;

	for (unsigned i = 0; i <= METRIC_OBJECTS_MAX; i++) {
		metric_note_object(m, 0, STR("a\"b\\c\nd"), STR("s\xff"),
		    str_c(arena_printf(a, "%062d\xc3\xa9", 7)));
		metric_note_object(m, i * UINT64_C(1000000), STR("d"), STR_NONE,
		    str_c(arena_printf(a, "i%u", i)));
	}
	buf_init(&b, a);
	metrics_print(&b);
	text = buf_cstr(&b);
	CHECK(
	    has(text, "{database=\"a\\\"b\\\\c\\nd\",schema=\"s\",name=\"00"));
	CHECK(has(text, "0007\"} "));
	CHECK(!has(text, "name=\"i1\""));
	CHECK(has(text, "{database=\"d\",schema=\"\",name=\"i2\"} 2\n"));
	CHECK(has(text, "\nskaidb_node_request_crash_timestamp_seconds 0\n"));
	arena_free(a);
}

static void
a_ranking_keeps_the_highest(void)
{
	struct arena *a = arena_new(NULL, "t");
	struct metric_ranked items[METRIC_OBJECTS_MAX + 2];
	const size_t n = sizeof items / sizeof *items;
	struct buf b;

	for (size_t i = 0; i < n; i++)
		items[i] = (struct metric_ranked){STR("d"), STR("s"), STR("t"),
		    .shard = str_c(arena_printf(a, "%zu", i)),
		    .value = (double)i + 0.75};
	items[n - 1].shard = STR("0");
	metric_set_ranking(M_NODE_BUSIEST_SHARDS, items, n);
	buf_init(&b, a);
	metrics_print(&b);
	CHECK(has(buf_cstr(&b), "name=\"t\",shard=\"0\"} 18.50\n"));
	CHECK(has(buf_cstr(&b), "shard=\"2\"} 2.75\n"));
	CHECK(!has(buf_cstr(&b), "shard=\"1\""));
	buf_init(&b, a);
	metrics_print_as(&b, METRICS_ANONYMOUS);
	CHECK(has(buf_cstr(&b), "_shard_requests_per_second 18.50\n"));
	CHECK(!has(buf_cstr(&b), "shard=\""));
	metric_set_ranking(M_NODE_BUSIEST_SHARDS, items, 0);
	buf_init(&b, a);
	metrics_print(&b);
	CHECK(!has(buf_cstr(&b), "shard=\""));
	arena_free(a);
}

static void
totals_of_the_process_are_counters(void)
{
	struct arena *a = arena_new(NULL, "t");
	const char *text;
	struct buf b;

	resources_sample();
	CHECK(metric_total(M_PROCESS_RESIDENT) > 100000);
	metric_set(M_ENGINE_READ_TIME, 2500001);
	metric_set(M_ENGINE_CACHE_MISSES, 7);
	buf_init(&b, a);
	metrics_print(&b);
	text = buf_cstr(&b);
	CHECK(
	    has(text, " counter\nskaidb_engine_read_seconds_total 2.500001\n"));
	CHECK(has(text, " counter\nskaidb_engine_cache_misses_total 7\n"));
	arena_free(a);
}

/* The first needs counters at zero. */
CU_MAIN("metrics", {"the_text_is_prometheus", the_text_is_prometheus},
    {"counters_add_up", counters_add_up},
    {"an_ended_thread_leaves_counts_but_no_gauges",
	an_ended_thread_leaves_counts_but_no_gauges},
    {"a_value_belongs_to_the_process", a_value_belongs_to_the_process},
    {"labels_and_former_names", labels_and_former_names},
    {"objects_are_escaped_and_bounded", objects_are_escaped_and_bounded},
    {"a_ranking_keeps_the_highest", a_ranking_keeps_the_highest},
    {"totals_of_the_process_are_counters", totals_of_the_process_are_counters},
    {"gauges_move_both_ways", gauges_move_both_ways},
    {"members_have_a_line_each", members_have_a_line_each})
