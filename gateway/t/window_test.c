#include "gateway/worker/window.h"

#include "cluster/msg.h"
#include "regress/lib/cu.h"

/* 100 reads are in flight when the node reports overload. */
static struct gw_window
congested(void)
{
	struct gw_window w = {.busy = true};

	for (int i = 0; i < 100; i++)
		gw_window_sent(&w, CL_MSG_READ);
	CHECK(!gw_window_is_full(&w));
	gw_window_adjust(&w, 100);
	CHECK(w.size == 50 && gw_window_is_full(&w));
	return w;
}

static void
replies_make_room(void)
{
	struct gw_window w = congested();

	for (uint64_t request = 1; request <= 50; request++)
		gw_window_ended(&w, CL_MSG_READ, request);
	CHECK(gw_window_is_full(&w));
	gw_window_ended(&w, CL_MSG_READ, 51);
	gw_window_sent(&w, CL_MSG_UNLOCK);
	CHECK(!gw_window_is_full(&w));
}

static void
blocked_requests_stop_counting(void)
{
	struct gw_window w = congested();

	for (int i = 0; i < 3; i++) {
		w.busy = true;
		gw_window_adjust(&w, 100);
		CHECK(!gw_window_is_full(&w));
	}
	gw_window_ended(&w, CL_MSG_READ, 100);
	CHECK(w.size == GW_WINDOW_MIN && !gw_window_is_full(&w));
}

static void
calm_lifts_the_limit(void)
{
	struct gw_window w = congested();

	for (int i = 0; i < 12; i++)
		gw_window_adjust(&w, 100);
	CHECK(w.size == 0);
}

CU_MAIN("window", {"replies_make_room", replies_make_room},
    {"blocked_requests_stop_counting", blocked_requests_stop_counting},
    {"calm_lifts_the_limit", calm_lifts_the_limit})
