#include "expr/agg/agg_series.h"

#include "base/guard.h"
#include "expr/agg/agg_int.h"
#include "expr/datetime/datetime.h"

/* ---- first and last ---- */

struct pick {
	struct val value; /* type 0: none yet */
	int64_t time;
	void *bytes; /* reused for each new value */
	size_t cap;
};

/* An order for any two values of a type, so that a tie in time has one result.
 */
static int
compare_values(struct arena *a, struct val x, struct val y)
{
	const struct ex_type *t = ex_type(x.type);
	struct buf bx, by;

	if (t->cmp && !ex_type_elem(x.type) && !ex_type_is_record(x.type))
		return ex_cmp(x, y);
	if (val_has_bytes(x.type))
		return str_cmp(x.u.s, y.u.s);
	if (!t->row_enc)
		return 0;
	buf_init(&bx, a);
	buf_init(&by, a);
	t->row_enc(&bx, x);
	t->row_enc(&by, y);
	return str_cmp(buf_view(&bx), buf_view(&by));
}

AGG_ADD(pick_add)
{
	struct pick *s = state;
	int64_t time = args[1].u.i;
	struct val v = args[0];

	if (s->value.type) {
		int order = time != s->time
				? (time > s->time) - (time < s->time)
				: compare_values(c->ex.arena, v, s->value);

		if (c->agg->variant == EX_MIN ? order >= 0 : order <= 0)
			return NULL;
	}
	s->time = time;
	s->value = v;
	keep_bytes(c, &s->value, &s->bytes, &s->cap);
	return NULL;
}

/* present (1), and if so: time (8), the value's row form. */
AGG_ENCODE(pick_encode)
{
	const struct pick *s = state;

	buf_u8(b, s->value.type != 0);
	if (!s->value.type)
		return NULL;
	buf_be64(b, (uint64_t)s->time);
	ex_type(c->type)->row_enc(b, s->value);
	return NULL;
}

AGG_COMBINE(pick_combine)
{
	struct val args[2] = {{.type = c->type}, {.type = EX_INT8}};

	if (!cur_u8(in))
		return NULL;
	args[1].u.i = (int64_t)cur_be64(in);
	if (in->bad || !ex_type(c->type)->row_dec(
			   c->ex.arena, cur_bytes(in, in->left), &args[0])) {
		in->bad = true;
		return NULL;
	}
	args[0].type = c->type;
	return pick_add(c, state, args);
}

AGG_FINISH(pick_finish)
{
	const struct pick *s = state;

	if (s->value.type)
		*out = val_copy(c->ex.arena, s->value);
	return NULL;
}

static const struct ex_agg_ops picks = {sizeof(struct pick), 2, pick_add, NULL,
    pick_encode, pick_combine, pick_finish, NULL};

bool
ex_agg_picks_by_time(const struct ex_agg *g)
{
	return g->ops == &picks;
}

/* ---- rate, increase and delta ---- */

enum change { RATE, INCREASE, DELTA };

struct sample {
	int64_t time;
	double value;
};

struct run {
	struct str series;
	struct sample first, last;
	double lost; /* the sum of the values before each counter reset */
};

struct runs {
	struct run *items;
	uint32_t n, cap;
};

static void
append_run(const struct ex_agg_ctx *c, struct runs *s, struct run r)
{
	r.series = s->n && str_eq(s->items[s->n - 1].series, r.series)
		       ? s->items[s->n - 1].series
		       : arena_str(c->keep, r.series);
	if (!s->cap) { /* most groups have one series */
		s->items = NEW(c->keep, struct run);
		s->cap = 1;
	}
	s->items = arena_more(c->keep, s->items, s->n, &s->cap, sizeof r);
	s->items[s->n++] = r;
}

/* `next` follows `r` directly. */
static void
extend(struct run *r, const struct run *next)
{
	if (next->first.value < r->last.value)
		r->lost += r->last.value;
	r->lost += next->lost;
	r->last = next->last;
}

AGG_ADD(runs_add)
{
	struct runs *s = state;
	struct run *last = s->n ? &s->items[s->n - 1] : NULL;
	struct sample sample = {args[1].u.i, args[0].u.d};
	struct run one = {args[2].u.s, sample, sample, 0};

	if (last && sample.time >= last->last.time &&
	    str_eq(last->series, one.series))
		extend(last, &one);
	else
		append_run(c, s, one);
	return NULL;
}

/* count { series, first time and value, last time and value, lost } */
AGG_ENCODE(runs_encode)
{
	const struct runs *s = state;

	UNUSED(c);
	buf_varint(b, s->n);
	for (uint32_t i = 0; i < s->n; i++) {
		const struct run *r = &s->items[i];

		buf_lenstr(b, r->series);
		buf_be64(b, (uint64_t)r->first.time);
		buf_double(b, r->first.value);
		buf_be64(b, (uint64_t)r->last.time);
		buf_double(b, r->last.value);
		buf_double(b, r->lost);
	}
	return NULL;
}

AGG_COMBINE(runs_combine)
{
	for (uint64_t n = cur_varint(in); n && !in->bad; n--) {
		struct run r = {.series = cur_lenstr(in)};

		r.first.time = (int64_t)cur_be64(in);
		r.first.value = cur_double(in);
		r.last.time = (int64_t)cur_be64(in);
		r.last.value = cur_double(in);
		r.lost = cur_double(in);
		in->bad |= r.first.time > r.last.time;
		if (!in->bad)
			append_run(c, state, r);
	}
	return NULL;
}

static int
compare_runs(const void *px, const void *py)
{
	const struct run *x = px, *y = py;
	int order = str_cmp(x->series, y->series);

	return order ? order
		     : (x->first.time > y->first.time) -
			   (x->first.time < y->first.time);
}

/* The result for a whole series, which has samples at two times or more. */
static double
change_of(enum change kind, const struct run *r)
{
	double change = r->last.value - r->first.value;
	uint64_t us = (uint64_t)r->last.time - (uint64_t)r->first.time;

	if (kind != DELTA)
		change += r->lost;
	return kind == RATE ? change / ((double)us / (double)DT_SEC) : change;
}

AGG_FINISH(runs_finish)
{
	const struct runs *s = state;
	struct run *all;
	double sum = 0;

	if (!s->n)
		return NULL;
	all = arena_dup(c->ex.arena, s->items, s->n * sizeof *all);
	guard_sort(all, s->n, sizeof *all, compare_runs);
	for (uint32_t i = 0; i < s->n;) {
		struct run *r = &all[i++];

		for (; i < s->n && str_eq(all[i].series, r->series); i++) {
			if (all[i].first.time <= r->last.time)
				return ERR(c->ex.arena, ERRCODE_INTERNAL_ERROR,
				    "aggregate %s received the samples of a "
				    "series out of order",
				    c->agg->name);
			extend(r, &all[i]);
		}
		if (r->first.time == r->last.time)
			continue;
		sum += change_of((enum change)c->agg->variant, r);
		ex_set_double(out, sum);
	}
	return NULL;
}

static const struct ex_agg_ops changes = {sizeof(struct runs), 3, runs_add,
    NULL, runs_encode, runs_combine, runs_finish, NULL};

bool
ex_agg_follows_series(const struct ex_agg *g)
{
	return g->ops == &changes;
}

#define PICKS(id, time)                                                        \
	AGG(id, "first", picks, EX_MIN, EX_ANYELEMENT, EX_ANYELEMENT, time),   \
	    AGG((id) + 1, "last", picks, EX_MAX, EX_ANYELEMENT, EX_ANYELEMENT, \
		time)
#define CHANGE(id, name, kind, time)                                           \
	AGG(id, name, changes, kind, EX_FLOAT8, EX_FLOAT8, time, EX_BYTEA)

static const struct ex_agg aggs[] = {
    PICKS(1720020, EX_TIMESTAMPTZ),
    PICKS(1720022, EX_TIMESTAMP),
    PICKS(1720024, EX_DATE),
    PICKS(1720026, EX_INT8),
    CHANGE(1720030, "rate", RATE, EX_TIMESTAMPTZ),
    CHANGE(1720031, "rate", RATE, EX_TIMESTAMP),
    CHANGE(1720032, "increase", INCREASE, EX_TIMESTAMPTZ),
    CHANGE(1720033, "increase", INCREASE, EX_TIMESTAMP),
    CHANGE(1720034, "delta", DELTA, EX_TIMESTAMPTZ),
    CHANGE(1720035, "delta", DELTA, EX_TIMESTAMP),
};
EX_AGGS(ex_aggs_series);
