/* Both ends of a frame only move forward within a partition, so finding all
 * frames takes linear time. */
#include "sql/exec/frame.h"

#include "expr/agg/in_range.h"

enum { START, END };

static struct err *
eval_offset(struct sql_partition *p, int side)
{
	struct sql_exec *x = p->x;
	struct ex_ctx ctx = sql_ctx(x, x->arena, NULL, 0);
	const char *which = side == START ? "starting" : "ending";
	struct val *v = &p->offsets[side];

	if (!p->spec->offsets[side])
		return NULL;
	TRY(ex_eval(&ctx, sql_fold(x, p->spec->offsets[side]), v));
	if (v->null)
		return ERR(x->arena, ERRCODE_NULL_VALUE_NOT_ALLOWED,
		    "frame %s offset must not be null", which);
	if (p->spec->frame.unit != SQL_FRAME_RANGE && v->u.i < 0)
		return ERR(x->arena,
		    ERRCODE_INVALID_PRECEDING_OR_FOLLOWING_SIZE,
		    "frame %s offset must not be negative", which);
	return NULL;
}

struct err *
sql_partition_init(struct sql_partition *p, struct sql_exec *x,
    const struct sql_window_spec *spec, uint32_t width, struct arena *a,
    struct arena *scratch)
{
	*p = (struct sql_partition){.x = x, .spec = spec, .scratch = scratch};
	p->rows = sql_store_new(sql_temp_of(x), a, width);
	p->groups = sql_store_new(sql_temp_of(x), a, 1);
	p->reader = sql_reader_new(p->rows);
	p->group_reader = sql_reader_new(p->groups);
	for (int side = START; side <= END; side++) {
		p->bound_readers[side] = sql_reader_new(
		    spec->frame.unit == SQL_FRAME_GROUPS ? p->groups : p->rows);
		TRY(eval_offset(p, side));
	}
	return NULL;
}

void
sql_partition_clear(struct sql_partition *p)
{
	sql_store_clear(p->rows);
	sql_store_clear(p->groups);
	p->n_rows = p->n_groups = 0;
	p->peers = (struct sql_span){0, 0};
	p->bounds[START] = p->bounds[END] = 0;
	p->row = NULL;
}

struct err *
sql_partition_add(struct sql_partition *p, const struct val *row, bool peer)
{
	struct val first = val_int(EX_INT8, (int64_t)p->n_rows++);

	if (!peer) {
		p->n_groups++;
		TRY(sql_store_add(p->groups, &first));
	}
	return sql_store_add(p->rows, row);
}

/* The first row of a peer group; n_rows beyond the last group. */
static struct err *
group_start(struct sql_partition *p, struct sql_reader *r, uint64_t group,
    uint64_t *out)
{
	struct val *first;

	sql_reader_seek(r, group);
	TRY(sql_reader_next(r, &first));
	*out = first ? (uint64_t)first->u.i : p->n_rows;
	return NULL;
}

struct err *
sql_partition_next(struct sql_partition *p)
{
	p->position = sql_reader_position(p->reader);
	TRY(sql_reader_next(p->reader, &p->row));
	if (!p->row || p->position < p->peers.end)
		return NULL;
	p->group = p->position ? p->group + 1 : 0;
	p->peers.start = p->position;
	return group_start(p, p->group_reader, p->group + 1, &p->peers.end);
}

/* ---- frames ---- */

/* The bound of a ROWS or GROUPS frame, as the number of a row or group. */
static uint64_t
shifted(const struct sql_partition *p, int side, uint64_t from, uint64_t count)
{
	uint64_t offset = (uint64_t)p->offsets[side].u.i;

	from += side == END;
	if (p->spec->frame.bounds[side] == SQL_BOUND_PRECEDING)
		return offset < from ? from - offset : 0;
	return offset < count - from ? from + offset : count;
}

/* Whether a row with this sort key lies before a bound of a RANGE frame. */
static struct err *
precedes_bound(struct sql_partition *p, int side, struct val v, bool *out)
{
	const struct sql_sort_key *k = &p->spec->keys[p->spec->n_partition];
	struct ex_ctx ctx = sql_ctx(p->x, p->scratch, NULL, 0);
	struct val base = p->row[k->out];
	bool preceding = p->spec->frame.bounds[side] == SQL_BOUND_PRECEDING;
	int order;

	if (v.null || base.null) {
		order = v.null == base.null        ? 0
			: v.null == k->nulls_first ? -1
						   : 1;
	} else {
		TRY(ex_compare_to_offset(&ctx, v, base, p->offsets[side],
		    preceding != k->desc, &order));
		order = k->desc ? -order : order;
	}
	*out = side == START ? order < 0 : order <= 0;
	return NULL;
}

static struct err *
advance_range_bound(struct sql_partition *p, int side)
{
	struct sql_reader *r = p->bound_readers[side];
	uint32_t key = p->spec->keys[p->spec->n_partition].out;

	if (p->position > p->peers.start)
		return NULL; /* peers have the same frame */
	sql_reader_seek(r, p->bounds[side]);
	for (;; p->bounds[side]++) {
		struct val *row;
		bool before;

		TRY(sql_reader_next(r, &row));
		if (!row)
			return NULL;
		arena_reset(p->scratch);
		TRY(precedes_bound(p, side, row[key], &before));
		if (!before)
			return NULL;
		TRY(sql_tick(p->x));
	}
}

static struct err *
find_bound(struct sql_partition *p, int side)
{
	enum sql_frame_unit unit = p->spec->frame.unit;
	enum sql_frame_bound bound = p->spec->frame.bounds[side];
	uint64_t *out = &p->bounds[side];

	if (bound == SQL_BOUND_UNBOUNDED)
		*out = side == START ? 0 : p->n_rows;
	else if (bound == SQL_BOUND_CURRENT && unit == SQL_FRAME_ROWS)
		*out = p->position + (side == END);
	else if (bound == SQL_BOUND_CURRENT)
		*out = side == START ? p->peers.start : p->peers.end;
	else if (unit == SQL_FRAME_ROWS)
		*out = shifted(p, side, p->position, p->n_rows);
	else if (unit == SQL_FRAME_GROUPS)
		return group_start(p, p->bound_readers[side],
		    shifted(p, side, p->group, p->n_groups), out);
	else
		return advance_range_bound(p, side);
	return NULL;
}

/* Adds to the frame the part of a span that lies between the bounds. */
static void
add_span(struct sql_partition *p, uint64_t start, uint64_t end)
{
	start = start > p->bounds[START] ? start : p->bounds[START];
	end = end < p->bounds[END] ? end : p->bounds[END];
	if (start >= end)
		return;
	if (p->n_spans && p->frame[p->n_spans - 1].end == start)
		p->frame[p->n_spans - 1].end = end;
	else
		p->frame[p->n_spans++] = (struct sql_span){start, end};
}

struct err *
sql_partition_frame(struct sql_partition *p)
{
	enum sql_frame_exclude exclude = p->spec->frame.exclude;
	struct sql_span gap = p->peers;

	TRY(find_bound(p, START));
	TRY(find_bound(p, END));
	if (exclude == SQL_EXCLUDE_NONE)
		gap = (struct sql_span){0, 0};
	if (exclude == SQL_EXCLUDE_ROW)
		gap = (struct sql_span){p->position, p->position + 1};
	p->n_spans = 0;
	add_span(p, 0, gap.start);
	if (exclude == SQL_EXCLUDE_TIES)
		add_span(p, p->position, p->position + 1);
	add_span(p, gap.end, p->n_rows);
	return NULL;
}
