#include "gateway/txn/overlay_skip.h"

#include "base/mutate.h"
#include "cluster/key.h"
#include "cluster/skip.h"

#define SPARE_FIRST  16u
#define SPARE_FACTOR 16u
/* Beyond this, a guess would take more memory than it is worth. */
#define SPARE_MAX 65536u

struct gw_skip_guess {
	struct arena *arena;
	const struct sql_scan_req *what;
	size_t spare, hidden_max;
	uint64_t n_visible, n_hidden;
	uint32_t range; /* of the last row */
	/* A ring with n_visible at each of the last `spare` hidden rows; NULL
	 * if the spare rows are surely enough. */
	uint64_t *visible_before;
	struct str restart; /* empty: there was none */
};

static void
set_spare(struct gw_skip_guess *g, size_t spare)
{
	bool safe = spare >= g->hidden_max || spare > SPARE_MAX;

	g->spare = safe ? g->hidden_max : spare;
	g->visible_before = safe ? NULL : NEW_N(g->arena, uint64_t, spare);
	g->n_visible = g->n_hidden = 0;
}

struct gw_skip_guess *
gw_skip_guess_new(
    struct arena *a, const struct sql_scan_req *what, size_t hidden_max)
{
	struct gw_skip_guess *g;

	if (!what->skip || !what->ordered || what->limit || what->program ||
	    hidden_max <= SPARE_FIRST || mutate("all_writes_widen_skip"))
		return NULL;
	g = NEW(a, struct gw_skip_guess);
	*g = (struct gw_skip_guess){a, what, .hidden_max = hidden_max};
	set_spare(g, SPARE_FIRST);
	return g;
}

uint64_t
gw_skip_guess_field(const struct gw_skip_guess *g)
{
	return cl_skip_widen(g->what->skip, g->spare);
}

/* Counts a hidden row. A prefix runs short only if its first rows include
 * spare + 1 hidden ones, with fewer than the wanted rows between these. */
static bool
may_run_short(struct gw_skip_guess *g)
{
	uint64_t *oldest = &g->visible_before[g->n_hidden % g->spare];
	uint64_t between = g->n_visible - *oldest;

	*oldest = g->n_visible;
	return g->n_hidden++ >= g->spare &&
	       between < cl_skip_unpack(g->what->skip).rows &&
	       !mutate("skip_guess_is_trusted");
}

static bool
is_passed(const struct gw_skip_guess *g, struct str order)
{
	int r = str_cmp(order, g->restart);

	return g->restart.len && (g->what->reverse ? r >= 0 : r <= 0);
}

/* Returns 0 unless each range is a prefix. */
static uint32_t
range_of(const struct gw_skip_guess *g, struct str order)
{
	return cl_skip_unpack(g->what->skip).columns
		   ? 0
		   : cl_ranges_at(g->what->among, g->what->n_among, order);
}

enum gw_skip_verdict
gw_skip_guess_note(struct gw_skip_guess *g, struct str order, bool hidden)
{
	bool passed = is_passed(g, order);
	uint32_t range = range_of(g, order);

	if (range != g->range)
		g->n_hidden = 0;
	g->range = range;
	g->n_visible += !hidden;
	/* The ranges before that of the restart have had their rows. */
	if (hidden && g->visible_before &&
	    (!passed || range == range_of(g, g->restart)) && may_run_short(g))
		return GW_SKIP_DOUBT;
	return passed ? GW_SKIP_PASSED : GW_SKIP_NEW;
}

void
gw_skip_guess_widen(struct gw_skip_guess *g, struct str order)
{
	if (!is_passed(g, order))
		g->restart = arena_str(g->arena, order);
	set_spare(g, g->spare * SPARE_FACTOR);
}
