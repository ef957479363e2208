#include "expr/pushdown/top.h"

#include "base/order.h"

#include <stdlib.h>

#include "expr/pushdown/filter.h"
#include "expr/pushdown/ranked.h"
#include "expr/text/collation.h"

/* Replaced rows are garbage until this much has gathered. */
#define GARBAGE_MAX (256u << 10)
/* A page that ends early returns its groups again with the next one. So groups
 * may fill so many pages with their rows, and so many with their memory. */
#define GROUP_PAGES        3u
#define GROUP_MEMORY_PAGES 24u
#define LOSER_BYTES_MAX    256u
#define ROW_OVERHEAD       8u

struct entry {
	/* order_str compares the first field. */
	struct str order; /* the keys and the arrival, comparable as bytes */
	struct val first; /* the first key, unless it has bytes */
	struct cl_row row;
};

struct ex_top {
	struct arena *arena;
	struct arena *rows; /* what the entries point to */
	const struct ex_program *p;
	bool int_first;
	struct entry *heap; /* the last row in the order is at the root */
	uint32_t n, cap;
	size_t bytes, garbage;
	uint32_t arrivals;
	struct buf order; /* of the row that was admitted last */
	struct val first;
	/* The first key of a row that was not admitted; NULL: none yet.
	 * `compare` is set if comparing with it is cheaper than encoding a key.
	 */
	struct val loser;
	char loser_bytes[LOSER_BYTES_MAX];
	int (*compare)(struct val x, struct val y);
	/* The text whose order key is the first key, if `compare` is set. */
	const struct expr *collated;
	struct str locale, loser_text;
	/* With groups or ties, in place of the heap. */
	struct ex_ranked *ranked;
	const struct cl_row *ranked_rows;
};

static bool
compares_quickly(uint32_t type)
{
	return ex_is_int_ordered(type) || type == EX_NUMERIC ||
	       type == EX_TEXT || type == EX_VARCHAR || type == EX_FLOAT8 ||
	       type == EX_FLOAT4;
}

struct ex_top *
ex_top_new(struct arena *a, const struct ex_program *p)
{
	struct ex_top *t = NEW(a, struct ex_top);

	ASSERT(p->kind == EX_PROGRAM_TOP && p->n_keys && p->limit);
	t->arena = a;
	t->rows = arena_new(a, "top rows");
	t->p = p;
	t->int_first = ex_is_int_ordered(p->keys[0].e->type);
	buf_init(&t->order, a);
	t->loser.null = true;
	if (!p->n_group_keys && compares_quickly(p->keys[0].e->type))
		t->compare = ex_type(p->keys[0].e->type)->cmp;
	if (t->compare && ex_order_key_suits(p->keys[0].e->type))
		t->collated = ex_order_key_operand(p->keys[0].e, &t->locale);
	if (p->n_group_keys || p->ties)
		t->ranked = ex_ranked_new(t->rows, p->limit, p->ties);
	return t;
}

/* Most rows lose by their first key alone. */
static bool
loses_at_once(const struct ex_top *t)
{
	const struct val *last;

	if (!t->int_first || t->n < t->p->limit)
		return false;
	last = &t->heap[0].first;
	return !t->first.null && !last->null &&
	       (t->p->keys[0].order.desc ? t->first.u.i < last->u.i
					 : t->first.u.i > last->u.i);
}

static bool
follows_loser(const struct ex_top *t)
{
	int order;

	if (t->loser.null)
		return false;
	if (t->first.null)
		return !t->p->keys[0].order.nulls_first;
	order = t->compare(t->first, t->loser);
	return t->p->keys[0].order.desc ? order < 0 : order > 0;
}

/* Two texts mostly differ in their first letters, so comparing them is much
 * cheaper than making a key. */
static struct err *
text_follows_loser(struct ex_top *t, const struct ex_ctx *ctx, bool *yes)
{
	struct val v;
	int order = 0;

	TRY(ex_program_eval(ctx, t->collated, &v));
	if (!v.null && v.type == t->loser.type && v.u.s.len <= LOSER_BYTES_MAX)
		order = ex_collated_compare(t->locale, v.u.s, t->loser_text);
	*yes = t->p->keys[0].order.desc ? order < 0 : order > 0;
	return NULL;
}

static void
note_loser(struct ex_top *t)
{
	bool bytes;

	if (!t->compare || t->first.null)
		return;
	bytes = val_has_bytes(t->first.type);
	if (bytes && (!t->first.u.s.len || t->first.u.s.len > LOSER_BYTES_MAX))
		return;
	t->loser = t->first;
	if (bytes)
		t->loser.u.s.p =
		    memcpy(t->loser_bytes, t->first.u.s.p, t->first.u.s.len);
	if (t->collated)
		t->loser_text = ex_order_key_text(t->loser.u.s);
}

struct err *
ex_top_may_admit(struct ex_top *t, const struct ex_ctx *ctx, bool *yes)
{
	bool loses = false;

	*yes = false;
	if (t->collated && !t->loser.null)
		TRY(text_follows_loser(t, ctx, &loses));
	if (loses)
		return NULL;
	TRY(ex_program_eval(ctx, t->p->keys[0].e, &t->first));
	*yes = !loses_at_once(t) && !follows_loser(t);
	return NULL;
}

struct err *
ex_top_admits(struct ex_top *t, const struct ex_ctx *ctx, bool *yes)
{
	const struct ex_program *p = t->p;
	size_t group = 0;

	TRY(ex_top_may_admit(t, ctx, yes));
	if (!*yes)
		return NULL;
	t->order.len = 0;
	for (uint32_t i = 0; i < p->n_keys; i++) {
		struct val v = t->first;

		if (i)
			TRY(ex_program_eval(ctx, p->keys[i].e, &v));
		ex_key_put(&t->order, CL_TAG_NONE, p->keys[i].order, v);
		if (i < p->n_group_keys)
			group = t->order.len;
	}
	if (t->ranked) {
		*yes = ex_ranked_admits(t->ranked, str_of(t->order.p, group),
		    str_skip(buf_view(&t->order), group));
	} else {
		buf_be32(&t->order, t->arrivals++);
		*yes = t->n < p->limit ||
		       str_cmp(buf_view(&t->order), t->heap[0].order) < 0;
	}
	if (!*yes)
		note_loser(t);
	return NULL;
}

static size_t
size_of(const struct entry *e)
{
	return e->order.len + e->row.key.len + e->row.value.len + 4;
}

static void
copy_into(struct arena *a, struct entry *e)
{
	e->order = arena_str(a, e->order);
	e->row.key = arena_str(a, e->row.key);
	e->row.value = arena_str(a, e->row.value);
}

static void
collect_garbage(struct ex_top *t)
{
	struct arena *old = t->rows;

	t->rows = arena_new(t->arena, "top rows");
	for (uint32_t i = 0; i < t->n; i++)
		copy_into(t->rows, &t->heap[i]);
	arena_free(old);
	t->garbage = 0;
}

static void
push(struct ex_top *t, const struct entry *e)
{
	uint32_t at = t->n;

	t->heap = arena_more(t->arena, t->heap, t->n++, &t->cap, sizeof *e);
	for (; at && str_cmp(t->heap[(at - 1) / 2].order, e->order) < 0;
	     at = (at - 1) / 2)
		t->heap[at] = t->heap[(at - 1) / 2];
	t->heap[at] = *e;
}

static void
replace_root(struct ex_top *t, const struct entry *e)
{
	uint32_t at = 0;

	t->bytes -= size_of(&t->heap[0]);
	t->garbage += size_of(&t->heap[0]);
	for (uint32_t kid = 1; kid < t->n; at = kid, kid = 2 * at + 1) {
		if (kid + 1 < t->n &&
		    str_cmp(t->heap[kid].order, t->heap[kid + 1].order) < 0)
			kid++;
		if (str_cmp(t->heap[kid].order, e->order) <= 0)
			break;
		t->heap[at] = t->heap[kid];
	}
	t->heap[at] = *e;
}

void
ex_top_keep(struct ex_top *t, struct cl_row row)
{
	struct entry e = {buf_view(&t->order), t->first, row};

	if (t->ranked) {
		ex_ranked_keep(t->ranked, row);
		return;
	}
	copy_into(t->rows, &e);
	t->bytes += size_of(&e);
	(t->n < t->p->limit ? push : replace_root)(t, &e);
	if (t->garbage > GARBAGE_MAX)
		collect_garbage(t);
}

size_t
ex_top_bytes(const struct ex_top *t)
{
	size_t rows, memory;

	if (!t->ranked)
		return t->bytes;
	rows = ex_ranked_bytes(t->ranked) +
	       (size_t)ROW_OVERHEAD * ex_ranked_count(t->ranked);
	rows /= GROUP_PAGES;
	memory = arena_bytes(t->rows) / GROUP_MEMORY_PAGES;
	return rows > memory ? rows : memory;
}

uint32_t
ex_top_count(const struct ex_top *t)
{
	return t->ranked ? ex_ranked_count(t->ranked) : t->n;
}

const struct val *
ex_top_last_key(const struct ex_top *t)
{
	return t->n == t->p->limit ? &t->heap[0].first : NULL;
}

void
ex_top_finish(struct ex_top *t)
{
	if (t->ranked)
		t->ranked_rows = ex_ranked_rows(t->ranked);
	else if (t->n > 1)
		qsort(t->heap, t->n, sizeof *t->heap, order_str);
}

struct cl_row
ex_top_row(const struct ex_top *t, uint32_t i)
{
	ASSERT(i < ex_top_count(t));
	return t->ranked ? t->ranked_rows[i] : t->heap[i].row;
}
