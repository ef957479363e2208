/* Window functions. The node stores one partition at a time, and then computes
 * the calls row by row. If the calls only number or rank the rows, it stores
 * nothing.
 *
 * An aggregate follows the frame: it adds the rows that enter and removes the
 * rows that leave. It starts over if it cannot remove a row, and for each frame
 * that EXCLUDE splits. */
#include "expr/agg/partitionwise.h"
#include "expr/array/array.h"
#include "sql/exec/build.h"
#include "sql/exec/frame.h"
#include "sql/exec/spill/sorter.h"
#include "sql/routine/aggregate.h"

struct call {
	const struct sql_window_call *bound;
	uint32_t result; /* its place in the window row */
	struct sql_reader *ahead, *behind;
	struct val buckets; /* of ntile, from the first row that has a value */
	uint64_t buckets_from;
	struct expr *on_demand[EX_AGG_ARGS_MAX];
	/* Aggregates: */
	bool is_volatile; /* so a row cannot be removed */
	struct ex_agg_ctx ctx;
	void *state; /* NULL: it has to start over */
	struct sql_span held;
	struct arena *value_arena;
	struct val value;        /* for `held` */
	struct ex_array results; /* of a partitionwise function, still unread */
};

struct window {
	struct sql_node node;
	const struct sql_window_spec *spec;
	uint32_t width;
	struct call *calls;
	uint32_t n_calls;
	bool needs_frame;
	struct arena *arena; /* NULL: not started */
	bool done;
	struct sql_partition partition;
	struct val *next_row; /* of the child, and not stored yet */
	bool continues;       /* that row belongs to the current partition */
	struct buf keys[2];   /* of this row and the one before it */
	size_t partition_len; /* of keys[0] */
};

/* ---- reading a partition ---- */

/* Compares the row with the one before it. */
static struct err *
compare_keys(
    struct window *w, const struct val *row, bool *same_partition, bool *peer)
{
	const struct sql_window_spec *s = w->spec;
	struct buf *key = &w->keys[0], before = w->keys[0];
	size_t before_len = w->partition_len;

	w->keys[0] = w->keys[1];
	w->keys[1] = before;
	key->len = 0;
	TRY(sql_sort_key_put(key, s->keys, s->n_partition, row));
	w->partition_len = key->len;
	*same_partition = str_eq(buf_view(key), str_of(before.p, before_len));
	TRY(sql_sort_key_put(key, s->keys + s->n_partition, s->n_order, row));
	*peer = str_eq(buf_view(key), buf_view(&before));
	return NULL;
}

/* Stores the rows that the calls need for the row at `position`. It stores
 * whole peer groups, because frame.c takes the last row for the end of one. */
static struct err *
read_rows(struct window *w, uint64_t position)
{
	struct sql_partition *p = &w->partition;
	bool peer = false;

	while (w->continues &&
	       (peer || p->n_rows - position <= w->node.plan->u.window.reach)) {
		TRY(sql_partition_add(p, w->next_row, peer));
		TRY(sql_pull(w->node.left, &w->next_row));
		w->continues = false;
		if (w->next_row)
			TRY(compare_keys(w, w->next_row, &w->continues, &peer));
		TRY(sql_tick(w->node.x));
	}
	return NULL;
}

static struct err *
read_partition(struct window *w)
{
	sql_partition_clear(&w->partition);
	for (struct call *c = w->calls; c < w->calls + w->n_calls; c++) {
		c->state = NULL;
		c->buckets = val_null(EX_INT4);
	}
	w->continues = true;
	return read_rows(w, 0);
}

/* ---- aggregates ---- */

static inline struct err *
input_of(struct window *w, const struct call *c, uint32_t i,
    const struct val *row, struct val *out)
{
	struct ex_ctx ctx;

	*out = row[c->bound->inputs[i]];
	if (i == EX_AGG_ARGS_MAX || !c->on_demand[i])
		return NULL;
	ctx = sql_ctx(w->node.x, w->node.scratch, row, w->width);
	return ex_eval(&ctx, c->on_demand[i], out);
}

/* Reads the arguments from the next row; *pass is the result of FILTER. */
static struct err *
read_args(struct window *w, const struct call *c, struct sql_reader *r,
    struct val *args, bool *pass)
{
	const struct sql_window_call *b = c->bound;
	struct val *row, filter = val_bool(true);

	arena_reset(w->node.scratch);
	TRY(sql_tick(w->node.x));
	TRY(sql_reader_next(r, &row));
	if (b->has_filter)
		TRY(input_of(w, c, b->n_args, row, &filter));
	*pass = !filter.null && filter.u.b;
	for (uint32_t i = 0; *pass && i < b->n_args; i++)
		TRY(input_of(w, c, i, row, &args[i]));
	return NULL;
}

static struct err *
add_rows(struct window *w, struct call *c, uint64_t start, uint64_t end)
{
	struct val args[EX_AGG_ARGS_MAX];
	bool pass;

	sql_reader_seek(c->ahead, start);
	for (; start < end; start++) {
		TRY(read_args(w, c, c->ahead, args, &pass));
		if (pass)
			TRY(ex_agg_add(&c->ctx, c->state, args));
	}
	return NULL;
}

/* Removes the rows before `start`, or else drops the state. */
static struct err *
remove_rows(struct window *w, struct call *c, uint64_t start)
{
	struct val args[EX_AGG_ARGS_MAX];
	bool pass, done = true;

	sql_reader_seek(c->behind, c->held.start);
	for (; c->held.start < start && done; c->held.start++) {
		TRY(read_args(w, c, c->behind, args, &pass));
		if (pass)
			TRY(ex_agg_remove(&c->ctx, c->state, args, &done));
	}
	if (!done)
		c->state = NULL;
	return NULL;
}

static struct err *
aggregate(struct window *w, struct call *c, struct val *out)
{
	const struct sql_partition *p = &w->partition;
	struct sql_span frame =
	    p->n_spans ? p->frame[0] : (struct sql_span){0, 0};
	struct ex_agg_ctx ctx = c->ctx;

	if (p->n_spans > 1 ||
	    (c->is_volatile &&
		(frame.start != c->held.start || w->spec->frame.exclude)))
		c->state = NULL;
	*out = c->value;
	if (c->state && frame.start == c->held.start &&
	    frame.end == c->held.end)
		return NULL;
	if (frame.start < c->held.start || frame.start >= c->held.end ||
	    frame.end < c->held.end)
		c->state = NULL;
	if (c->state)
		TRY(remove_rows(w, c, frame.start));
	if (!c->state) {
		arena_reset(c->ctx.keep);
		c->state = arena_alloc(c->ctx.keep, ex_agg_size(c->ctx.agg));
		c->held.end = frame.start;
	}
	TRY(add_rows(w, c, c->held.end, frame.end));
	c->held = frame;
	for (uint32_t i = 1; i < p->n_spans; i++)
		TRY(add_rows(w, c, p->frame[i].start, p->frame[i].end));
	arena_reset(c->value_arena);
	ctx.ex.arena = c->value_arena;
	TRY(ex_agg_finish(&ctx, c->state, &c->value));
	*out = c->value;
	if (p->n_spans > 1)
		c->state = NULL;
	return NULL;
}

/* ---- window functions ---- */

static struct val
argument(const struct window *w, const struct call *c, uint32_t i)
{
	return w->partition.row[c->bound->inputs[i]];
}

/* For an argument that may be computed on demand. */
static struct err *
argument_in(struct window *w, struct call *c, uint32_t i, const struct val *row,
    struct val *out)
{
	struct ex_ctx ctx;

	if (!c->on_demand[i]) {
		*out = row[c->bound->inputs[i]];
		return NULL;
	}
	arena_reset(c->value_arena);
	ctx = sql_ctx(w->node.x, c->value_arena, row, w->width);
	return ex_eval(&ctx, c->on_demand[i], out);
}

/* The first argument, in another row of the partition. */
static struct err *
value_at(struct window *w, struct call *c, uint64_t position, struct val *out)
{
	struct val *row;

	sql_reader_seek(c->ahead, position);
	TRY(sql_reader_next(c->ahead, &row));
	return argument_in(w, c, 0, row, out);
}

static struct err *
lead_or_lag(struct window *w, struct call *c, bool lead, struct val *out)
{
	const struct sql_partition *p = &w->partition;
	struct val offset =
	    c->bound->n_args > 1 ? argument(w, c, 1) : val_int(EX_INT4, 1);
	int64_t at;

	if (offset.null)
		return NULL;
	at = (int64_t)p->position + (lead ? offset.u.i : -offset.u.i);
	if (at >= 0 && (uint64_t)at < p->n_rows)
		return value_at(w, c, (uint64_t)at, out);
	if (c->bound->n_args > 2)
		return argument_in(w, c, 2, p->row, out);
	return NULL;
}

/* The value in row n of the frame, counted from 0; NULL beyond its end. */
static struct err *
frame_value(struct window *w, struct call *c, uint64_t n, struct val *out)
{
	const struct sql_partition *p = &w->partition;

	for (uint32_t i = 0; i < p->n_spans; i++) {
		uint64_t length = p->frame[i].end - p->frame[i].start;

		if (n < length)
			return value_at(w, c, p->frame[i].start + n, out);
		n -= length;
	}
	return NULL;
}

static struct err *
last_value(struct window *w, struct call *c, struct val *out)
{
	const struct sql_partition *p = &w->partition;

	return p->n_spans
		   ? value_at(w, c, p->frame[p->n_spans - 1].end - 1, out)
		   : NULL;
}

static struct err *
nth_value(struct window *w, struct call *c, struct val *out)
{
	struct val n = argument(w, c, 1);

	if (n.null)
		return NULL;
	if (n.u.i <= 0)
		return ERR(w->node.scratch,
		    ERRCODE_INVALID_ARGUMENT_FOR_NTH_VALUE,
		    "argument of nth_value must be greater than zero");
	return frame_value(w, c, (uint64_t)n.u.i - 1, out);
}

/* The first n_rows % buckets buckets have one row more than the others. */
static struct err *
ntile(struct window *w, struct call *c, struct val *out)
{
	const struct sql_partition *p = &w->partition;
	uint64_t size, larger, at;

	if (c->buckets.null) {
		TRY(argument_in(w, c, 0, p->row, &c->buckets));
		c->buckets_from = p->position;
	}
	if (c->buckets.null)
		return NULL;
	if (c->buckets.u.i <= 0)
		return ERR(w->node.scratch, ERRCODE_INVALID_ARGUMENT_FOR_NTILE,
		    "argument of ntile must be greater than zero");
	size = p->n_rows / (uint64_t)c->buckets.u.i;
	larger = p->n_rows % (uint64_t)c->buckets.u.i;
	at = p->position - c->buckets_from;
	at = at < larger * (size + 1) ? at / (size + 1) : (at - larger) / size;
	*out = val_int(EX_INT4, (int64_t)at + 1);
	return NULL;
}

static struct err *
partitionwise(struct window *w, struct call *c, struct val *out)
{
	struct ex_agg_ctx ctx = c->ctx;

	if (!c->state) {
		arena_reset(c->ctx.keep);
		arena_reset(c->value_arena);
		c->state = arena_alloc(c->ctx.keep, ex_agg_size(c->ctx.agg));
		TRY(add_rows(w, c, 0, w->partition.n_rows));
		ctx.ex.arena = c->value_arena;
		ctx.type = ex_type_array(c->bound->type);
		TRY(ex_agg_finish(&ctx, c->state, &c->value));
		c->results = ex_array_open(c->value);
	}
	(void)ex_array_next(&c->results, out);
	return NULL;
}

static struct err *
window_function(struct window *w, struct call *c, struct val *out)
{
	const struct sql_partition *p = &w->partition;
	enum ex_window_func f = (enum ex_window_func)c->bound->agg->variant;

	*out = val_null(c->bound->type);
	if (ex_partitionwise(c->bound->agg))
		return partitionwise(w, c, out);
	switch (f) {
	case EX_ROW_NUMBER:
		*out = val_int(EX_INT8, (int64_t)p->position + 1);
		return NULL;
	case EX_RANK:
		*out = val_int(EX_INT8, (int64_t)p->peers.start + 1);
		return NULL;
	case EX_DENSE_RANK:
		*out = val_int(EX_INT8, (int64_t)p->group + 1);
		return NULL;
	case EX_PERCENT_RANK:
		*out = val_double(EX_FLOAT8,
		    p->n_rows > 1
			? (double)p->peers.start / (double)(p->n_rows - 1)
			: 0);
		return NULL;
	case EX_CUME_DIST:
		*out = val_double(
		    EX_FLOAT8, (double)p->peers.end / (double)p->n_rows);
		return NULL;
	case EX_NTILE:
		return ntile(w, c, out);
	case EX_LAG:
	case EX_LEAD:
		return lead_or_lag(w, c, f == EX_LEAD, out);
	case EX_FIRST_VALUE:
		return frame_value(w, c, 0, out);
	case EX_LAST_VALUE:
		return last_value(w, c, out);
	case EX_NTH_VALUE:
		return nth_value(w, c, out);
	}
	UNREACHABLE();
}

/* ---- the node ---- */

static struct err *
start(struct window *w)
{
	struct sql_exec *x = w->node.x;
	struct arena *a = w->arena = arena_new(x->work, "window");
	bool same, peer;

	TRY(sql_check_stack(x->arena, 0));
	TRY(sql_partition_init(
	    &w->partition, x, w->spec, w->width, a, w->node.scratch));
	for (struct call *c = w->calls; c < w->calls + w->n_calls; c++) {
		c->ahead = sql_reader_new(w->partition.rows);
		c->value_arena = arena_new(a, "window value");
		for (uint32_t i = 0; i < EX_AGG_ARGS_MAX; i++) {
			if (!c->bound->on_demand[i])
				continue;
			c->on_demand[i] = sql_fold(x, c->bound->on_demand[i]);
			c->is_volatile = true;
		}
		if (c->bound->agg->kind == EX_AGG_WINDOW &&
		    !ex_partitionwise(c->bound->agg))
			continue;
		c->behind = sql_reader_new(w->partition.rows);
		c->ctx = (struct ex_agg_ctx){c->bound->agg, c->bound->type,
		    arena_new(a, "window aggregate"),
		    sql_ctx(x, w->node.scratch, NULL, 0)};
		if (w->spec->frame.bounds[0] != SQL_BOUND_UNBOUNDED &&
		    !c->is_volatile)
			c->ctx.agg = sql_aggregate_moving(c->ctx.agg);
	}
	TRY(sql_work_check(x));
	TRY(sql_pull(w->node.left, &w->next_row));
	if (w->next_row)
		TRY(compare_keys(w, w->next_row, &same, &peer));
	return NULL;
}

static struct err *
window_next(struct sql_node *n, struct val **row)
{
	struct window *w = (struct window *)(void *)n;
	struct sql_partition *p = &w->partition;

	*row = NULL;
	if (w->done)
		return NULL;
	if (!w->arena)
		TRY(start(w));
	if (w->continues)
		TRY(read_rows(w, p->position + 1));
	TRY(sql_partition_next(p));
	if (!p->row && !w->next_row) {
		w->done = true;
		arena_free(w->arena);
		return NULL;
	}
	if (!p->row) {
		TRY(read_partition(w));
		TRY(sql_partition_next(p));
	}
	if (w->needs_frame)
		TRY(sql_partition_frame(p));
	for (struct call *c = w->calls; c < w->calls + w->n_calls; c++)
		if (c->bound->agg->kind == EX_AGG_WINDOW)
			TRY(window_function(w, c, &p->row[c->result]));
		else
			TRY(aggregate(w, c, &p->row[c->result]));
	*row = p->row;
	return sql_tick(n->x);
}

/* Keeps only the position of the row in w->partition. */
static struct err *
stream_next(struct sql_node *n, struct val **row)
{
	struct window *w = (struct window *)(void *)n;
	struct sql_partition *p = &w->partition;
	bool same, peer;

	TRY(sql_check_stack(n->x->arena, 0));
	TRY(sql_pull_some(n->left, n->wanted, row));
	if (!*row)
		return NULL;
	TRY(compare_keys(w, *row, &same, &peer));
	if (!same)
		p->n_rows = p->n_groups = 0;
	p->position = p->n_rows++;
	if (!peer || p->position == 0) {
		p->peers.start = p->position;
		p->group = p->n_groups++;
	}
	for (struct call *c = w->calls; c < w->calls + w->n_calls; c++)
		TRY(window_function(w, c, &(*row)[c->result]));
	return NULL;
}

struct sql_node *
sql_build_window(const struct sql_plan_node *plan, struct sql_node *child)
{
	const struct sql_windows *all = plan->query->windows;
	uint32_t window = plan->u.window.number;
	struct sql_exec *x = child->x;
	struct window *w =
	    sql_node_above(plan, child, sizeof *w, "WindowAgg", window_next);
	bool streams = true;
	uint32_t cap = 0;

	buf_init(&w->keys[0], x->arena);
	buf_init(&w->keys[1], x->arena);
	w->spec = &all->specs[window];
	w->width = all->n_inputs + all->n_calls;
	for (uint32_t i = 0; i < all->n_calls; i++) {
		const struct sql_window_call *b = &all->calls[i];

		if (b->spec != window)
			continue;
		w->calls = arena_more(
		    x->arena, w->calls, w->n_calls, &cap, sizeof *w->calls);
		w->calls[w->n_calls++] =
		    (struct call){.bound = b, .result = all->n_inputs + i};
		w->needs_frame |= b->agg->kind != EX_AGG_WINDOW ||
				  b->agg->variant >= EX_FIRST_VALUE;
		streams &= !w->needs_frame && b->agg->variant <= EX_DENSE_RANK;
	}
	if (streams)
		w->node.next = stream_next;
	return &w->node;
}
