/* The statistics tell which blocks are worth testing here. All keys outside of
 * those are read, so the sample does not depend on the statistics. */
#include "sql/plan/plan_sample.h"

#include <math.h>

#include "expr/sample/table_sample.h"
#include "expr/scalar/integer.h"
#include "sql/bind/match.h"
#include "sql/plan/condition.h"
#include "sql/plan/statistics.h"

#define SHARE_MAX  0.3
#define BLOCKS_MAX 4e6 /* that are tested, without yielding */
#define RANGES_MAX 50e3
#define KEY_MAX    0x1p62
#define GROWTH     1.2 /* of the keys' span since ANALYZE */

/* Finds the blocks from *first to before *end, which probably have all rows.
 * Returns false if the keys are too sparse. */
static bool
find_span(const struct sql_key *k, double share, int64_t *first, int64_t *end)
{
	struct sql_source *src = k->x->src;
	const struct sql_column_statistics *c = sql_statistics_column(
	    src && src->ops->statistics ? src->ops->statistics(src, k->t)
					: NULL,
	    k->t->pkey[0]);
	double most = k->cols->type == EX_INT2   ? INT16_MAX
		      : k->cols->type == EX_INT4 ? INT32_MAX
						 : KEY_MAX;
	double rows = sql_table_rows(k->x, k->t), low = 0, span = rows, blocks;

	if (c && c->values.n_bounds) {
		low = (double)c->values.bounds[0].u.i;
		span = fmax(rows,
		    (double)c->values.bounds[c->values.n_bounds - 1].u.i - low);
	}
	blocks = GROWTH * span / EX_SAMPLE_BLOCK;
	if (fabs(low) > most || blocks > rows || blocks * share > RANGES_MAX)
		return false;
	*first = ex_sample_block((int64_t)low);
	*end = ex_sample_block((int64_t)fmin(
	    most, low + fmin(blocks, BLOCKS_MAX) * EX_SAMPLE_BLOCK));
	return *first < *end;
}

static struct str
key_of(const struct sql_key *k, int64_t value)
{
	struct buf b = {.arena = k->x->arena};

	ex_key_put(&b, CL_TAG_NONE, CL_KEY_ASC, val_int(k->cols->type, value));
	return buf_view(&b);
}

/* Appends the part of a range that lies within the only range of `reach`. */
static void
add_range(const struct sql_reach *reach, struct str start, struct str end,
    struct sql_ranges *to)
{
	const struct cl_key_range *all = reach->ranges;

	if (str_cmp(start, all->start) < 0)
		start = all->start;
	if (all->end.len && (!end.len || str_cmp(end, all->end) > 0))
		end = all->end;
	if (end.len && str_cmp(start, end) >= 0)
		return;
	to->items = arena_more(reach->key->x->arena, to->items, to->n, &to->cap,
	    sizeof *to->items);
	to->items[to->n++] = (struct cl_key_range){start, end};
}

static void
narrow(struct sql_reach *reach, double share, double seed)
{
	const struct sql_key *k = reach->key;
	struct sql_ranges kept = {0};
	int64_t at, end;

	if (share > SHARE_MAX || !find_span(k, share, &at, &end))
		return;
	add_range(reach, STR_NONE, key_of(k, at), &kept);
	for (; at < end; at += EX_SAMPLE_BLOCK)
		if (ex_in_block_sample(at, share, seed))
			add_range(reach, key_of(k, at),
			    key_of(k, at + EX_SAMPLE_BLOCK), &kept);
	add_range(reach, key_of(k, end), STR_NONE, &kept);
	reach->ranges = kept.items;
	reach->n_ranges = kept.n;
	reach->empty = !kept.n;
}

static bool
is_value(const struct expr *e)
{
	return e->node == EX_CONST && !e->u.con.null;
}

void
sql_narrow_to_sample(
    const struct sql_conj *conjs, uint32_t n, struct sql_reach *reach)
{
	const struct sql_key *k = reach->key;

	if (reach->empty || reach->points || reach->n_ranges != 1 ||
	    reach->index || reach->n_candidates || reach->inverted ||
	    k->t->open || !ex_is_integer(k->cols->type) || k->x->explain)
		return;
	for (uint32_t i = 0; i < n; i++) {
		const struct expr *e = conjs[i].e;

		if (sql_is_call_of(e, EX_FN_IN_BLOCK_SAMPLE) &&
		    sql_column_id(k->rel, e->args[0]) == k->t->pkey[0] &&
		    is_value(e->args[1]) && is_value(e->args[2])) {
			narrow(reach, e->args[1]->u.con.u.d,
			    e->args[2]->u.con.u.d);
			return;
		}
	}
}
