#include "gateway/txn/overlay_skip.h"

#include "base/mutate.h"
#include "cluster/key.h"
#include "cluster/skip.h"
#include "expr/key_prefix.h"

#define SPARE_FIRST  16u
#define SPARE_FACTOR 16u
/* Beyond this, a guess would take more memory than it is worth. */
#define SPARE_MAX 65536u

/* ---- groups ---- */

/* The group of the last row. */
struct group {
	struct arena *arena; /* emptied for each group */
	const struct sql_scan_req *what;
	struct cl_key_range keys;
	bool known;
};

static struct group
group_new(struct arena *a, const struct sql_scan_req *what)
{
	return (struct group){
	    .arena = arena_new(a, "skip group"), .what = what};
}

static bool
group_has(const struct group *g, struct str order)
{
	return g->known && cl_ranges_have(&g->keys, 1, order);
}

/* Copies the first n columns of a position. The result is empty if they cannot
 * be decoded. */
static struct str
leading_columns(const struct group *g, struct str order, uint32_t n)
{
	const struct cl_table *t = g->what->table;

	if (t->open || t->series.window_us)
		return STR_NONE;
	order.len = ex_key_prefix_length(g->arena, t, g->what->index, order, n);
	return arena_str(g->arena, order);
}

/* Moves to the group of a position. Returns whether that is known, and another
 * than before. */
static bool
group_enter(struct group *g, struct str order)
{
	const struct sql_scan_req *what = g->what;
	uint32_t columns = cl_skip_unpack(what->skip).columns;

	if (group_has(g, order))
		return false;
	arena_reset(g->arena);
	if (columns) {
		struct str prefix = leading_columns(g, order, columns);

		g->known = prefix.len > 0;
		if (g->known)
			g->keys = (struct cl_key_range){
			    prefix, cl_key_after_prefix(g->arena, prefix)};
	} else {
		g->known = cl_ranges_have(what->among, what->n_among, order);
		if (g->known && what->n_among)
			g->keys = what->among[cl_ranges_at(
			    what->among, what->n_among, order)];
	}
	return g->known;
}

/* ---- hidden rows ---- */

struct gw_skip_guess {
	struct arena *arena;
	const struct sql_scan_req *what;
	size_t spare, hidden_max;
	uint64_t n_visible, n_hidden;
	struct group group;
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
	*g = (struct gw_skip_guess){
	    a, what, .hidden_max = hidden_max, .group = group_new(a, what)};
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

enum gw_skip_verdict
gw_skip_guess_note(struct gw_skip_guess *g, struct str order, bool hidden)
{
	bool passed = is_passed(g, order), settled;

	if (group_enter(&g->group, order))
		g->n_hidden = 0;
	g->n_visible += !hidden;
	/* The groups before that of the restart have had their rows. */
	settled = passed && g->group.known && !group_has(&g->group, g->restart);
	if (hidden && g->visible_before && !settled && may_run_short(g))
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

/* ---- returned rows ---- */

struct gw_skip_tally {
	struct cl_skip how;
	struct group group;
	uint64_t n;     /* rows of the group */
	struct str tie; /* the tie columns of its last wanted row, if known */
};

struct gw_skip_tally *
gw_skip_tally_new(struct arena *a, const struct sql_scan_req *what)
{
	struct cl_skip how = cl_skip_unpack(what->skip);
	struct gw_skip_tally *t;

	if (!how.rows || !what->ordered)
		return NULL;
	if (how.columns || how.tie_columns
		? what->limit || what->program ||
		      mutate("own_prefixes_read_whole")
		: mutate("own_ranges_read_whole"))
		return NULL;
	t = NEW(a, struct gw_skip_tally);
	*t = (struct gw_skip_tally){.how = how, .group = group_new(a, what)};
	return t;
}

void
gw_skip_tally_add(struct gw_skip_tally *t, struct str order)
{
	if (group_enter(&t->group, order))
		t->n = 0;
	if (++t->n == t->how.rows && t->how.tie_columns)
		t->tie = leading_columns(&t->group, order, t->how.tie_columns);
}

bool
gw_skip_tally_is_full(const struct gw_skip_tally *t, struct str order)
{
	return t->n >= t->how.rows && group_has(&t->group, order);
}

const struct cl_key_range *
gw_skip_tally_finished(const struct gw_skip_tally *t, struct str order)
{
	return gw_skip_tally_is_full(t, order) &&
		       !(t->how.tie_columns && str_has_prefix(order, t->tie))
		   ? &t->group.keys
		   : NULL;
}
