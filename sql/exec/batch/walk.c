#include "sql/exec/batch/walk.h"

#include <math.h>

#include "expr/op.h"
#include "sql/exec/spill/store.h"
#include "sql/plan/estimate.h"

#define STEPS_MIN 8u /* in one direction, before a window is priced */
/* A window is meant for so many times the steps that led to it. */
#define GROWTH           4.0
#define WINDOW_STEPS_MAX 1024.0

/* The values of one key in a lookup or in a window. */
struct span {
	int64_t low, high;
};

struct track {
	struct buf context; /* the key's column, and all other keys */
	struct span last;
	int64_t first; /* `last.low`, so many steps ago */
	uint32_t steps;
	bool has_window;
	struct span window;
};

struct sql_walk {
	struct track tracks[SQL_WALK_KEYS_MAX];
};

struct sql_walk *
sql_walk_new(struct arena *a)
{
	struct sql_walk *w = NEW(a, struct sql_walk);

	for (uint32_t i = 0; i < SQL_WALK_KEYS_MAX; i++)
		buf_init(&w->tracks[i].context, a);
	return w;
}

/* Returns false unless the equality is about some integers. */
static bool
span_of(const struct expr *e, struct span *out)
{
	*out = (struct span){INT64_MAX, INT64_MIN};
	for (uint32_t i = 0; i < e->n_args; i++) {
		const struct expr *arg = e->args[i];

		if (arg->type != EX_INT2 && arg->type != EX_INT4 &&
		    arg->type != EX_INT8)
			return false;
		if (arg->node != EX_CONST || arg->u.con.null)
			continue;
		if (arg->u.con.u.i < out->low)
			out->low = arg->u.con.u.i;
		if (arg->u.con.u.i > out->high)
			out->high = arg->u.con.u.i;
	}
	return out->low <= out->high;
}

static struct str
context_of(struct arena *a, const struct sql_walk_keys *keys, uint32_t moving)
{
	struct buf b = {.arena = a};

	for (uint32_t i = 0; i < keys->n; i++) {
		const struct expr *e = keys->conjs[i].e;
		uint32_t n = i == moving ? 0 : e->n_args;

		buf_be32(&b, keys->columns[i]->u.col);
		buf_be32(&b, n);
		for (uint32_t k = 0; k < n; k++)
			if (e->args[k]->node == EX_CONST)
				sql_row_pack(&b, &e->args[k]->u.con, 1);
	}
	return buf_view(&b);
}

static void
restart(struct track *t)
{
	t->first = t->last.low;
	t->steps = 0;
}

static void
follow(struct track *t, struct str context, struct span now)
{
	bool onward =
	    now.low != t->last.low &&
	    (!t->steps || (now.low > t->last.low) == (t->last.low > t->first));

	if (!str_eq(context, buf_view(&t->context))) {
		t->context.len = 0;
		buf_str(&t->context, context);
		t->has_window = onward = false;
	}
	t->last = now;
	t->steps++;
	if (!onward)
		restart(t);
}

int
sql_walk_step(
    struct sql_walk *w, struct arena *scratch, const struct sql_walk_keys *keys)
{
	int found = -1;

	for (uint32_t i = 0; i < keys->n; i++) {
		struct track *t = &w->tracks[i];
		struct span now;

		if (!span_of(keys->conjs[i].e, &now)) {
			restart(t);
			continue;
		}
		follow(t, context_of(scratch, keys, i), now);
		if (t->has_window && now.low >= t->window.low &&
		    now.high <= t->window.high)
			found = (int)i;
	}
	return found;
}

/* Extends the last lookup by so many average steps, unless that overflows. */
static bool
predict(const struct track *t, double steps, struct span *out)
{
	int64_t *end = t->last.low > t->first ? &out->high : &out->low, moved;
	double ahead;

	*out = t->last;
	if (__builtin_sub_overflow(t->last.low, t->first, &moved))
		return false;
	ahead = (double)moved / t->steps * steps;
	return fabs(ahead) < 0x1p62 &&
	       !__builtin_add_overflow(*end, (int64_t)ahead, end);
}

static struct sql_conj
bound(struct arena *a, const struct sql_walk_keys *keys, uint32_t i,
    struct str op, int64_t value)
{
	struct expr *args[2] = {
	    keys->columns[i], ex_const(a, val_int(EX_INT8, value))};
	const struct ex_func *f;

	ASSERT(!ex_find_op(a, op, args[0]->type, EX_INT8, &f));
	return (struct sql_conj){.rels = keys->conjs[i].rels,
	    .e = ex_call(a, f, arena_dup(a, args, sizeof args), 2)};
}

/* The walk may end at any time, so half of the steps must pay for the window.
 */
static bool
pays(const struct sql_planning *p, const struct sql_rel *r,
    const struct sql_conjs *window, double steps)
{
	struct sql_estimate read;

	sql_estimate_scan(p->x, p->q, r, window->items, window->n, &read);
	return read.access != SQL_ACCESS_FULL &&
	       read.cost + SQL_COST_HASH_ROW * read.rows <
		   steps / 2 * sql_round_trip_cost(p->x, r->table);
}

int
sql_walk_advance(struct sql_walk *w, const struct sql_planning *p,
    const struct sql_rel *r, const struct sql_walk_keys *keys,
    struct sql_conjs *window)
{
	struct sql_exec *x = p->x;
	uint32_t at = 0;
	struct span ahead;
	double steps;
	bool possible;

	while (at < keys->n && w->tracks[at].steps < STEPS_MIN)
		at++;
	if (at == keys->n)
		return -1;
	steps = fmin(GROWTH * w->tracks[at].steps, WINDOW_STEPS_MAX);
	possible = predict(&w->tracks[at], steps, &ahead);
	restart(&w->tracks[at]);
	if (!possible)
		return -1;
	for (uint32_t i = 0; i < keys->n; i++)
		if (i != at)
			sql_conjs_add(x, window, keys->conjs[i]);
	sql_conjs_add(
	    x, window, bound(x->arena, keys, at, STR(">="), ahead.low));
	sql_conjs_add(
	    x, window, bound(x->arena, keys, at, STR("<="), ahead.high));
	if (!pays(p, r, window, steps))
		return -1;
	for (uint32_t i = 0; i < SQL_WALK_KEYS_MAX; i++)
		w->tracks[i].has_window = i == at;
	w->tracks[at].window = ahead;
	return (int)at;
}
