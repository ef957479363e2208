/* The broadcast join. It returns no row before it has read all sides, so it can
 * still change to the ordinary plan. A row that the source returns as it is
 * gets joined here, by the code that the nodes use. */
#include <float.h>

#include "expr/pushdown/keymap.h"
#include "expr/pushdown/sides.h"
#include "sql/exec/broadcast.h"
#include "sql/exec/build.h"
#include "sql/exec/join.h"
#include "sql/plan/push_choice.h"

/* The parts of a spatial side may take this share of the statement's memory. */
#define MEMORY_SHARE 8u

/* The distinct values of one key, as the arguments of IN. */
struct key_list {
	struct ex_keymap *seen; /* NULL: they are too many */
	struct val *vals;
	uint32_t n, cap;
};

/* The rows of a spatial side that one pass sends. */
struct part {
	struct buf rows;
	uint32_t n_rows;
	struct sql_operands
	    tests; /* the join's term for each, if it searches */
};

struct broadcast {
	struct sql_node node;
	struct sql_broadcast spec;
	enum { UNSTARTED, AT_NODES, ORDINARY, EMPTY } state;
	struct sql_node **inputs; /* of the sides */
	struct arena *arena;
	struct sql_conjs conjs; /* of the scan */
	size_t bytes;           /* of the sides that have been read */
	struct buf value;
	struct ex_sides *local;
	struct part *parts; /* none unless there may be several */
	uint32_t n_parts, parts_cap, next_part;
	struct sql_exec *run; /* of the current pass */
	struct sql_node *scan;
	bool joining; /* a row of the scan, here */
	bool computed;
	bool has_leftovers; /* in the base row, of a row that was joined here */
};

/* ---- reading the sides ---- */

static void
note_key(struct arena *a, struct key_list *l, uint32_t max, struct val v)
{
	if (!l->seen || ex_keymap_add(l->seen, &v) < l->n)
		return;
	l->vals = arena_more(a, l->vals, l->n, &l->cap, sizeof v);
	l->vals[l->n++] = val_copy(a, v);
	if (l->n > max)
		l->seen = NULL;
}

static void
add_key_condition(
    struct broadcast *b, struct expr *key, const struct key_list *l)
{
	struct sql_exec *x = b->node.x;
	struct expr **args = NEW_N(b->arena, struct expr *, l->n + 1);

	args[0] = key;
	for (uint32_t i = 0; i < l->n; i++)
		args[i + 1] = ex_const(b->arena, l->vals[i]);
	sql_conjs_add(x, &b->conjs,
	    (struct sql_conj){.rels = b->spec.table->rels,
		.e = sql_fold_condition(
		    x, ex_op(b->arena, EX_IN, EX_BOOL, args, l->n + 1))});
}

static void
put_columns(struct broadcast *b, const struct ex_program_side *side,
    const struct val *row, struct buf *rows)
{
	for (uint32_t k = 0; k < side->n_columns; k++)
		ex_side_put(rows, &b->value, row[side->positions[k]]);
}

/* Moves the only row in `rows` to a part with room for it. */
static struct part *
add_to_part(struct broadcast *b, struct buf *rows)
{
	struct part *last = b->n_parts ? &b->parts[b->n_parts - 1] : NULL;
	size_t memory = b->node.x->env->memory_max;

	if (!last || last->rows.len + rows->len > EX_PROGRAM_SIDE_BYTES ||
	    (b->spec.searches && last->n_rows == SQL_SEARCHING_PASS_ROWS)) {
		b->parts = arena_more(b->arena, b->parts, b->n_parts,
		    &b->parts_cap, sizeof *last);
		last = &b->parts[b->n_parts++];
		buf_init(&last->rows, b->arena);
	}
	if (rows->len > EX_PROGRAM_SIDE_BYTES ||
	    b->n_parts > b->spec.passes_max ||
	    arena_bytes(b->arena) >
		(memory ? memory : SQL_MEMORY_DEFAULT) / MEMORY_SHARE)
		b->state = ORDINARY;
	else
		buf_str(&last->rows, buf_view(rows));
	last->n_rows++;
	rows->len = 0;
	return last;
}

/* A row that is near nothing is left out. */
static struct err *
add_spatial_row(
    struct broadcast *b, uint32_t i, const struct ex_ctx *ctx, struct buf *rows)
{
	const struct sql_join_term *t = b->spec.sides[i].near;
	struct ex_program_side *side = &b->spec.program.sides[i];
	struct arena *a = b->arena;
	struct val v, distance;
	struct ex_rects rects;
	struct part *part;

	TRY(ex_eval(ctx, t->written[SQL_OUTER], &v));
	TRY(ex_rects_around(ctx, &t->near, v, &rects));
	if (!rects.n)
		return NULL;
	ex_side_put_rects(rows, &rects);
	put_columns(b, side, ctx->row, rows);
	side->n_rows++;
	if (b->spec.passes_max == 1)
		return NULL;
	part = add_to_part(b, rows);
	if (!b->spec.searches)
		return NULL;
	if (t->near.distance)
		TRY(ex_eval(ctx, t->near.distance, &distance));
	sql_operands_add(a, &part->tests,
	    sql_near_term_for(a, t, ex_const(a, val_copy(a, v)),
		t->near.distance ? ex_const(a, distance) : NULL));
	return NULL;
}

/* A row whose key can equal nothing is left out. */
static struct err *
add_row(struct broadcast *b, uint32_t i, const struct val *row,
    struct key_list *lists, struct buf *rows)
{
	const struct sql_broadcast_side *own = &b->spec.sides[i];
	struct ex_program_side *side = &b->spec.program.sides[i];
	struct ex_ctx ctx =
	    sql_ctx(b->node.x, b->node.scratch, row, b->spec.planning.q->width);
	struct val keys[CL_KEY_COLUMNS_MAX];

	arena_reset(ctx.arena);
	if (side->spatial) {
		struct err *e = add_spatial_row(b, i, &ctx, rows);

		/* The join condition may never evaluate the failing part. */
		if (e && !sql_is_data_error(e))
			return e;
		b->state = e ? ORDINARY : b->state;
		return sql_tick(b->node.x);
	}
	TRY(sql_eval_all(&ctx, own->keys, side->n_keys, keys));
	for (uint32_t k = 0; k < side->n_keys; k++)
		if (!sql_value_as(side->keys[k]->type, &keys[k]))
			return NULL;
	for (uint32_t k = 0; k < side->n_keys; k++) {
		ex_side_put(rows, &b->value, keys[k]);
		note_key(b->arena, &lists[k], own->list_max[k], keys[k]);
	}
	put_columns(b, side, row, rows);
	side->n_rows++;
	return sql_tick(b->node.x);
}

static bool
needs_match(const struct ex_program_side *side)
{
	return side->kind == EX_SIDE_INNER || side->kind == EX_SIDE_SEMI;
}

/* An empty side may save reading the others. So the next one is that which is
 * cheap, and has few rows. */
static uint32_t
next_side(const struct broadcast *b, const bool *is_read)
{
	uint32_t best = UINT32_MAX;
	double least = 0;

	for (uint32_t i = 0; i < b->spec.program.n_sides; i++) {
		const struct sql_path *path = b->spec.sides[i].path;
		double rank = needs_match(&b->spec.program.sides[i])
				  ? path->cost * path->rows
				  : DBL_MAX;

		if (!is_read[i] && (best == UINT32_MAX || rank < least)) {
			best = i;
			least = rank;
		}
	}
	return best;
}

static struct err *
read_side(struct broadcast *b, uint32_t i)
{
	struct ex_program_side *side = &b->spec.program.sides[i];
	struct key_list *lists = NEW_N(b->arena, struct key_list, side->n_keys);
	struct val *row;
	struct buf rows;

	buf_init(&rows, b->arena);
	for (uint32_t k = 0; k < side->n_keys; k++)
		if (b->spec.sides[i].list_max[k])
			lists[k].seen =
			    ex_keymap_new(b->arena, &side->keys[k]->type, 1, 0);
	do {
		TRY(sql_pull(b->inputs[i], &row));
		if (row)
			TRY(add_row(b, i, row, lists, &rows));
	} while (row && b->state == AT_NODES &&
		 b->bytes + rows.len <= EX_PROGRAM_SIDE_BYTES);
	side->rows = buf_view(&rows);
	b->bytes += rows.len;
	if (row)
		b->state = ORDINARY;
	else if (!side->n_rows && needs_match(side))
		b->state = EMPTY;
	for (uint32_t k = 0; b->state == AT_NODES && k < side->n_keys; k++)
		if (lists[k].seen)
			add_key_condition(b, side->keys[k], &lists[k]);
	return NULL;
}

/* ---- starting ---- */

static struct err *
open_ordinary(struct broadcast *b)
{
	struct sql_plan_node *plan;

	TRY(sql_build_from(&b->spec.planning, &(struct sql_part){0},
	    b->spec.ordinary, (struct sql_driver){0}, &plan));
	return sql_build(b->node.x, plan, &b->node.left);
}

static struct err *
open_scan(struct broadcast *b)
{
	struct sql_plan_node *plan;

	TRY(sql_plan_receiver(&b->spec, b->node.x, &b->conjs, &plan));
	TRY(sql_build(b->node.x, plan, &b->node.left));
	b->scan = b->node.left;
	return NULL;
}

static struct err *
end_pass(struct broadcast *b, struct err *e)
{
	struct sql_exec *run = b->run;

	b->run = NULL;
	return sql_nested_end(run, b->scan, &b->node.left, e);
}

static void
broadcast_close(struct sql_node *n)
{
	end_pass(CONTAINER(n, struct broadcast, node), NULL);
}

/* Each pass has a run of its own, which frees its memory. The tests of its rows
 * only select the candidates, since the program tests each pair. */
static struct err *
open_pass(struct broadcast *b)
{
	struct ex_program_side *side = b->spec.program.sides;
	struct part *part = &b->parts[b->next_part++];
	struct sql_conjs conjs = {0};
	struct sql_plan_node *plan;

	side->rows = buf_view(&part->rows);
	side->n_rows = part->n_rows;
	b->scan = NULL;
	b->run = sql_nested_open(b->node.x, NULL, NULL);
	TRY(ex_sides_new(b->run->arena, &b->spec.program, 0, &b->local));
	for (uint32_t i = 0; i < b->conjs.n; i++)
		sql_conjs_add(b->run, &conjs, b->conjs.items[i]);
	if (b->spec.searches) {
		struct expr *hint = ex_op(b->run->arena, EX_OR, EX_BOOL,
		    part->tests.items, part->tests.n);

		hint->position = SQL_HINT_POSITION;
		sql_conjs_add(b->run, &conjs,
		    (struct sql_conj){.e = hint, .rels = b->spec.table->rels});
	}
	TRY(sql_plan_receiver(&b->spec, b->run, &conjs, &plan));
	return sql_build(b->run, plan, &b->scan);
}

/* Returns the rows of all passes. */
static struct err *
pull_scan(struct broadcast *b, struct val **row)
{
	struct err *e = NULL;

	*row = NULL;
	if (!b->n_parts)
		return sql_pull(b->scan, row);
	while (!e && (b->run || b->next_part < b->n_parts)) {
		e = b->run ? NULL : open_pass(b);
		if (!e)
			e = sql_pull(b->scan, row);
		if (!e && *row)
			return NULL;
		e = end_pass(b, e);
		sql_clear_row(&b->spec.planning);
	}
	return e;
}

static struct err *
start(struct broadcast *b)
{
	bool is_read[EX_PROGRAM_SIDES_MAX] = {false};

	b->state = AT_NODES;
	for (uint32_t i = 0;
	     i < b->spec.program.n_sides && b->state == AT_NODES; i++) {
		uint32_t side = next_side(b, is_read);

		is_read[side] = true;
		TRY(read_side(b, side));
	}
	sql_clear_row(&b->spec.planning);
	if (b->state == AT_NODES && b->n_parts && b->node.x->plan->explain)
		sql_node_prop(&b->node, "Passes",
		    arena_printf(b->node.x->arena, "%u", b->n_parts));
	if (b->state == EMPTY || (b->state == AT_NODES && b->n_parts))
		return NULL;
	if (b->state == AT_NODES &&
	    !ex_sides_new(b->arena, &b->spec.program, 0, &b->local))
		return open_scan(b);
	if (b->node.x->plan->explain)
		sql_node_prop(&b->node, "Joined At Gateway",
		    b->state == ORDINARY ? "a side is too large"
					 : "a key has too many rows");
	b->state = ORDINARY;
	arena_reset(b->arena);
	return open_ordinary(b);
}

/* ---- rows ---- */

static struct err *
next_joined(struct broadcast *b, struct val **row)
{
	const struct ex_program *p = &b->spec.program;
	struct val *flat = b->spec.planning.flat;
	struct sql_node *n = &b->node;

	for (;;) {
		if (b->joining) {
			struct ex_ctx ctx = sql_ctx(
			    n->x, n->scratch, flat, b->spec.planning.q->width);

			arena_reset(n->scratch);
			TRY(sql_tick(n->x));
			TRY(ex_sides_next(b->local, &ctx, flat, &b->joining));
		}
		if (b->joining)
			break;
		TRY(pull_scan(b, row));
		b->computed = *row && sql_scan_row(b->scan)->computed;
		if (!*row || (b->computed && p->kind == EX_PROGRAM_GROUP))
			return NULL;
		if (b->computed)
			break;
		ASSERT(*row == flat);
		ex_sides_begin(b->local);
		b->joining = b->has_leftovers = true;
	}
	/* A reader may copy the whole row, with values of rows that are gone.
	 */
	if (b->computed && b->has_leftovers)
		sql_clear_row(&b->spec.planning);
	b->has_leftovers &= !b->computed;
	for (uint32_t i = 0; b->computed && i < p->n_keys; i++)
		flat[p->keys[i].e->u.col] = (*row)[i];
	b->computed = false;
	*row = flat;
	return NULL;
}

static struct err *
broadcast_next(struct sql_node *n, struct val **row)
{
	struct broadcast *b = CONTAINER(n, struct broadcast, node);

	if (b->state == UNSTARTED)
		TRY(start(b));
	if (b->state == EMPTY)
		return NULL;
	return b->state == ORDINARY ? sql_pull(n->left, row)
				    : next_joined(b, row);
}

bool
sql_is_broadcast(const struct sql_node *n)
{
	return n->next == broadcast_next;
}

bool
sql_broadcast_computed(const struct sql_node *n)
{
	ASSERT(sql_is_broadcast(n));
	return ((const struct broadcast *)(const void *)n)->computed;
}

/* ---- the plan ---- */

static struct err *
side_next(struct sql_node *n, struct val **row)
{
	return sql_pull(n->left, row);
}

/* Returns a node that only describes side i. */
static struct sql_node *
explain_side(struct broadcast *b, uint32_t i)
{
	static const char *const titles[] = {[EX_SIDE_INNER] = "Broadcast",
	    [EX_SIDE_LEFT] = "Broadcast Left",
	    [EX_SIDE_SEMI] = "Broadcast Semi",
	    [EX_SIDE_ANTI] = "Broadcast Anti"};
	const struct ex_program_side *side = &b->spec.program.sides[i];
	const struct sql_query *q = b->spec.planning.q;
	struct arena *a = b->node.x->arena;
	struct sql_node *n =
	    sql_node_new(b->node.x, sizeof *n, titles[side->kind], side_next);
	struct buf keys;

	n->left = b->inputs[i];
	buf_init(&keys, a);
	for (uint32_t k = 0; !side->spatial && k < side->n_keys; k++)
		buf_printf(&keys, "%s(%s = %s)", k ? " AND " : "",
		    sql_expr_text(a, q, side->keys[k], false),
		    sql_expr_text(a, q, b->spec.sides[i].keys[k], false));
	if (!side->spatial)
		sql_node_prop(n, "Hash Cond", buf_cstr(&keys));
	if (side->cond)
		sql_node_prop(
		    n, "Join Filter", sql_expr_text(a, q, side->cond, false));
	if (side->filter)
		sql_node_prop(
		    n, "Filter", sql_expr_text(a, q, side->filter, false));
	return n;
}

struct err *
sql_build_broadcast(
    struct sql_exec *x, const struct sql_plan_node *plan, struct sql_node **out)
{
	const struct sql_broadcast *spec = plan->u.broadcast;
	struct broadcast *b =
	    sql_node_new(x, sizeof *b, "Broadcast Join", broadcast_next);
	struct sql_node *last = *out = &b->node;

	b->node.role = SQL_PROGRAM_JOIN;
	b->node.close = broadcast_close;
	b->spec = *spec;
	b->arena = arena_new(x->work, "broadcast join");
	buf_init(&b->value, b->arena);
	for (uint32_t i = 0; i < spec->table->filter.n; i++)
		sql_conjs_add(x, &b->conjs, spec->table->filter.items[i]);
	b->inputs = NEW_N(x->arena, struct sql_node *, spec->program.n_sides);
	for (uint32_t i = 0; i < spec->program.n_sides; i++) {
		TRY(sql_build(x, spec->sides[i].plan, &b->inputs[i]));
		if (!x->plan->explain)
			continue;
		/* Nodes without a title make the sides children of the join. */
		last->right = sql_node_new(x, sizeof *last, NULL, side_next);
		last = last->right;
		last->left = b->inputs[i] = explain_side(b, i);
	}
	if (!x->explain)
		return NULL;
	if (spec->indexed_key)
		sql_split_and(x, spec->planning.q,
		    sql_sample_condition(x, spec->indexed_key), &b->conjs);
	if (spec->searches)
		sql_split_and(x, spec->planning.q,
		    sql_sample_term(x, spec->sides->near), &b->conjs);
	return open_scan(b);
}
