/* Runs a scan's program over the rows of one page.
 *
 * A page's groups cover exactly the rows between its first position and its
 * resume key, and nothing is kept between pages. So a page that is requested
 * twice, or from another replica, is computed again and counted once. */
#include "base/mutate.h"
#include "cluster/row.h"
#include "expr/pushdown/groups.h"
#include "expr/pushdown/sides.h"
#include "expr/pushdown/top.h"
#include "storage/read/scan_series.h"

/* In multiples of the page size: the memory of groups, and the size of their
 * result. The last two hold while rows keep returning to earlier groups. */
#define GROUP_MEMORY_FACTOR     4u
#define RECURRING_MEMORY_FACTOR 48u
#define RECURRING_RESULT_FACTOR 9u
#define TOP_RESULT_FACTOR       6u
/* It leaves room for the matches of the last row. */
#define RECURRING_ROWS_FULL (CL_PAGE_ROWS_MAX - 2 * EX_SIDES_FANOUT_MAX)

struct st_scan_sink {
	struct ex_groups *groups;
	struct ex_top *top;
	struct val *keys; /* ROWS */
};

void
st_scan_program_begin(struct st_scan *s)
{
	const struct ex_program *p = s->program;

	s->sink = NEW(s->job, struct st_scan_sink);
	if (p->kind == EX_PROGRAM_GROUP)
		s->sink->groups = ex_groups_new(s->job, p);
	else if (p->kind == EX_PROGRAM_TOP)
		s->sink->top = ex_top_new(s->job, p);
	else
		s->sink->keys = NEW_N(s->job, struct val, p->n_keys + 1);
}

bool
st_scan_program_is_large(const struct st_scan *s)
{
	if (s->sink->top && s->program->n_group_keys)
		return ex_top_bytes(s->sink->top) > s->bytes_max / 4;
	return s->sink->groups &&
	       ex_groups_bytes(s->sink->groups) > 2 * (size_t)s->bytes_max;
}

const struct ex_top *
st_scan_program_top(const struct st_scan *s)
{
	return s->sink->top;
}

static struct err *
add_computed(struct st_scan *s, const struct ex_ctx *ctx)
{
	const struct ex_program *p = s->program;
	struct buf b;

	for (uint32_t i = 0; i < p->n_keys; i++)
		TRY(ex_program_eval(ctx, p->keys[i].e, &s->sink->keys[i]));
	buf_init(&b, s->row);
	ex_program_put_keys(&b, p, s->sink->keys);
	st_scan_add(
	    s, (struct cl_row){STR_NONE, arena_str(s->job, buf_view(&b))});
	return NULL;
}

bool
st_scan_program_is_full(const struct st_scan *s)
{
	const struct ex_groups *g = s->sink->groups;
	size_t page = s->bytes_max, result;

	if (ex_groups_bytes(g) < page * GROUP_MEMORY_FACTOR)
		return false;
	result = s->bytes + ex_groups_result_bytes(g);
	return !ex_groups_recur(g) ||
	       ex_groups_bytes(g) >= page * RECURRING_MEMORY_FACTOR ||
	       result >= page * RECURRING_RESULT_FACTOR ||
	       result >= ST_SCAN_BYTES_MAX / 4 * 3 ||
	       s->n_rows + ex_groups_count(g) >= RECURRING_ROWS_FULL;
}

struct err *
st_scan_program_row(struct st_scan *s, const struct val *row, uint32_t n)
{
	struct ex_ctx ctx = {
	    .arena = s->row, .env = s->env, .row = row, .n_row = n};
	struct ex_groups *g = s->sink->groups;
	uint32_t before;

	if (st_scan_is_dry(s)) {
		ex_sandbox_note_outputs(&ctx, s->program);
		return NULL;
	}
	s->joined++;
	if (!g)
		return add_computed(s, &ctx);
	before = ex_groups_count(g);
	/* A batch calls functions directly. Runs of samples refer to the
	 * present row. */
	TRY(s->program_calls & s->sandboxed || s->series
		? ex_groups_add(g, &ctx)
		: ex_groups_queue(g, &ctx));
	if (ex_groups_count(g) != before || s->scanned % 16 == 0)
		s->full |= st_scan_program_is_full(s);
	return NULL;
}

void
st_scan_program_flush(struct st_scan *s)
{
	struct ex_ctx ctx = {.arena = s->row, .env = s->env};
	struct err *e =
	    s->sink->groups ? ex_groups_flush(s->sink->groups, &ctx) : NULL;

	if (e)
		s->err = err_copy(s->job, e);
}

struct ex_groups *
st_scan_program_groups(const struct st_scan *s)
{
	return s->sink->groups;
}

/* If the first rows do not fit into a page, every page ends before it has
 * discarded a row. So wide rows, such as embeddings, get more room. */
static size_t
top_bytes_max(const struct st_scan *s)
{
	size_t most = (size_t)s->bytes_max * TOP_RESULT_FACTOR;

	if (s->program->n_group_keys || s->program->ties)
		return s->bytes_max;
	return most < ST_SCAN_BYTES_MAX / 2 ? most : ST_SCAN_BYTES_MAX / 2;
}

static struct err *
offer_top(struct st_scan *s, const struct st_scan_found *f)
{
	struct ex_ctx ctx = {.arena = s->row,
	    .env = s->env,
	    .row = s->vals,
	    .n_row = s->wanted.n};
	bool admitted;

	if (st_scan_is_dry(s)) {
		uint64_t guesses = s->sandbox->guesses;

		TRY(ex_top_may_admit(s->sink->top, &ctx, &admitted));
		if (admitted && guesses == s->sandbox->guesses)
			ex_sandbox_note_outputs(&ctx, s->program);
		return NULL;
	}
	TRY(ex_top_admits(s->sink->top, &ctx, &admitted));
	if (!admitted)
		return NULL;
	ex_top_keep(s->sink->top, st_scan_page_row(s, s->row, f));
	s->full |= ex_top_bytes(s->sink->top) >= top_bytes_max(s);
	return NULL;
}

static struct err *
join_sides(struct st_scan *s)
{
	struct ex_ctx ctx = {
	    .arena = s->row, .env = s->env, .row = s->vals, .n_row = s->width};
	bool found;

	ex_sides_begin(s->sides);
	/* st_scan_program_end refuses a page that has grown beyond this. */
	while (s->bytes <= ST_SCAN_BYTES_MAX) {
		TRY(ex_sides_next(s->sides, &ctx, s->vals, &found));
		if (!found)
			break;
		TRY(st_scan_program_row(s, s->vals, s->width));
	}
	return NULL;
}

static inline struct err *
run_program(struct st_scan *s, struct kv *kv, const struct st_scan_found *f)
{
	if (s->sink->top)
		return offer_top(s, f);
	if (s->sides)
		return join_sides(s);
	if (s->join)
		return st_scan_join(s, kv, f);
	return st_scan_program_row(s, s->vals, s->wanted.n);
}

struct err *
st_scan_program_take(
    struct st_scan *s, struct kv *kv, const struct st_scan_found *f)
{
	s->taken++;
	if (s->program->n_plain && ex_program_leaves_plain(s->program, f->pk) &&
	    !mutate("written_row_computed")) {
		st_scan_add(s, st_scan_page_row(s, s->job, f));
		return NULL;
	}
	return run_program(s, kv, f);
}

void
st_scan_program_dry_run(
    struct st_scan *s, struct kv *kv, const struct st_scan_found *f)
{
	uint64_t scanned = s->scanned;

	if (!s->program->n_plain || !ex_program_leaves_plain(s->program, f->pk))
		(void)run_program(s, kv, f);
	s->scanned = scanned;
}

static struct err *
add_group(struct st_scan *s, uint32_t i)
{
	struct err *e;
	struct buf b;

	arena_reset(s->row);
	buf_init(&b, s->row);
	e = ex_groups_put(s->sink->groups, i, &b);
	if (e)
		return err_copy(s->arena, e);
	st_scan_add(
	    s, (struct cl_row){STR_NONE, arena_str(s->job, buf_view(&b))});
	return NULL;
}

struct err *
st_scan_program_end(struct st_scan *s)
{
	const struct st_scan_sink *k = s->sink;

	if (k->top)
		ex_top_finish(k->top);
	for (uint32_t i = 0; k->top && i < ex_top_count(k->top); i++)
		st_scan_add(s, ex_top_row(k->top, i));
	for (uint32_t i = 0; k->groups && i < ex_groups_count(k->groups); i++)
		TRY(add_group(s, i));
	if (s->bytes <= ST_SCAN_BYTES_MAX && s->n_rows <= CL_PAGE_ROWS_MAX)
		return NULL;
	return ERR(s->arena, ERRCODE_FEATURE_NOT_SUPPORTED,
	    "the rows that a storage node computed are too large to send to "
	    "the gateway");
}
