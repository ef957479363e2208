#include "storage/read/scan_series.h"

#include "base/mutate.h"
#include "expr/pushdown/groups.h"
#include "expr/series/aggregate.h"
#include "storage/read/series_cursor.h"
#include "storage/runtime/clock.h"

#define DEPTH_MAX     8u /* of the expressions that are analyzed */
#define RESET_SAMPLES 16u

/* A column whose value changes within a run. */
struct vector {
	struct val *val;
	const struct ex_chunk_column *column; /* NULL: the time */
	const struct ex_type *type;
};

struct st_scan_series {
	struct st_series_view view;
	bool by_runs;
	/* All samples of a series within view.times agree on the filter. */
	bool steady_filter;
	/* Two samples of a series with equal group keys have these in common
	 * with all samples between them. */
	bool ordered_keys;
	uint32_t one_by_one; /* samples before runs are tried again */
	struct vector *vectors;
	uint32_t n_vectors;
	struct ex_numbers *args; /* of each aggregate */
	struct val *keys;        /* of the present group */
	uint32_t group_size;     /* the samples of the last one */
};

/* ---- analysis ---- */

static bool
is_time(const struct st_scan *s, uint32_t position)
{
	const struct cl_table *t = s->table;
	uint32_t id = t->pkey[t->n_pkey - 1];

	return position < s->wanted.n && s->wanted.ids[position] == id &&
	       s->wanted.types[position] == cl_table_column_id(t, id)->type;
}

/* Whether the expression has one value for all samples of a series. */
static bool
is_steady(const struct st_scan *s, const struct expr *e, unsigned depth)
{
	const struct cl_table *t = s->table;

	if (e->node == EX_COLUMN) {
		uint32_t id = s->wanted.ids[e->u.col];

		return cl_table_in_key(t, id) && id != t->pkey[t->n_pkey - 1] &&
		       ex_type(e->type)->key_exact;
	}
	for (uint32_t i = 0; i < e->n_args; i++)
		if (depth == DEPTH_MAX ||
		    (e->args[i] && !is_steady(s, e->args[i], depth + 1)))
			return false;
	return true;
}

/* Whether the expression rounds the time down, without a time zone. */
static bool
is_bucket(const struct st_scan *s, const struct expr *e)
{
	const char *name = e->node == EX_CALL ? e->u.func->name : "";
	bool truncates = strcmp(name, "date_trunc") == 0 && e->n_args == 2;

	if ((!truncates && strcmp(name, "time_bucket") != 0 &&
		strcmp(name, "date_bin") != 0) ||
	    e->n_args < 2 || e->args[1]->node != EX_COLUMN ||
	    !is_time(s, e->args[1]->u.col) || e->type != e->args[1]->type)
		return false;
	for (uint32_t i = 0; i < e->n_args; i++)
		if (i != 1 && (e->args[i]->node != EX_CONST ||
				  (e->args[i]->type == EX_TEXT && !truncates)))
			return false;
	return true;
}

static void
read_condition(struct st_scan *s, const struct expr *e, unsigned depth)
{
	struct ex_times *times = &s->series->view.times, range;
	uint32_t column;

	if (e->node == EX_AND && depth < DEPTH_MAX) {
		for (uint32_t i = 0; i < e->n_args; i++)
			read_condition(s, e->args[i], depth + 1);
	} else if (ex_filter_range(e, &column, &range.first, &range.last) &&
		   is_time(s, column)) {
		if (range.first > times->first)
			times->first = range.first;
		if (range.last < times->last)
			times->last = range.last;
	} else if (!is_steady(s, e, 0)) {
		s->series->steady_filter = false;
	}
}

static bool
groups(const struct st_scan *s)
{
	return s->program && s->program->kind == EX_PROGRAM_GROUP;
}

static bool
counts(const struct st_scan *s)
{
	return (s->m->flags & (CL_SCAN_COUNT | CL_SCAN_DIGEST)) ==
		   CL_SCAN_COUNT &&
	       !s->m->limit;
}

static bool
wants_slot(const void *arg, uint16_t slot)
{
	return st_scan_asks_for(arg, slot);
}

void
st_scan_series_open(struct st_scan *s, const struct expr *filter)
{
	const struct ex_program *p = s->program;
	struct st_scan_series *x;
	cl_stamp now;

	if (!ex_is_series(s->table))
		return;
	now = s->as_of.stamp ? s->as_of.stamp : st_now(s->node);
	if (s->m->since > now && !mutate("series_expiry_by_write"))
		now = s->m->since;
	now = st_calendar_of(s->node, now);
	x = s->series = NEW(s->arena, struct st_scan_series);
	x->view = (struct st_series_view){.table = s->table,
	    .times = {ex_series_oldest(s->table, ex_series_time_of(now)),
		INT64_MAX},
	    .wanted = s->m->flags & CL_SCAN_SOME ? s->wanted.bits : NULL,
	    .upto = UINT64_MAX,
	    .wants_slot = wants_slot,
	    .arg = s};
	s->n_candidates = 0;
	x->steady_filter = true;
	if (filter)
		read_condition(s, filter, 0);
	x->by_runs = groups(s) || counts(s) || (filter && x->steady_filter);
	x->vectors = NEW_N(s->arena, struct vector, s->wanted.n + 1);
	if (!groups(s))
		return;
	x->keys = NEW_N(s->arena, struct val, p->n_keys + 1);
	x->args = NEW_N(s->arena, struct ex_numbers, p->n_aggs + 1);
	x->ordered_keys = true;
	for (uint32_t i = 0; i < p->n_keys; i++)
		x->ordered_keys &=
		    is_bucket(s, p->keys[i].e) || is_steady(s, p->keys[i].e, 0);
}

struct kv_cur *
st_scan_series_cursor(struct kv *kv, struct st_scan_slice *sl)
{
	return st_series_open(kv, sl->arena, &sl->scan->series->view);
}

static struct err *
malformed(const struct st_scan *s, struct arena *a)
{
	return ERR(a, ERRCODE_DATA_CORRUPTED,
	    "a chunk of time-series table \"%.*s\" is malformed",
	    STR_FMT(s->table->name));
}

void
st_scan_series_check(struct st_scan *s)
{
	if (s->series->view.corrupt && !s->err && !s->as_of.why)
		s->err = malformed(s, s->job);
	/* Once a snapshot is refused, its view hides newer chunks, also listed
	 * ones. If the engine runs the job again, that must not count. */
	s->series->view.corrupt = false;
}

/* ---- runs ---- */

struct taking {
	struct st_scan *scan;
	struct st_series_run run;
	struct ex_ctx ctx; /* its arena is emptied every few samples */
	uint32_t taken;    /* 0: the run is to be taken row by row */
};

/* Decodes the run's first sample into s->vals. Returns false if a value has an
 * unexpected type. */
static bool
read_first(struct st_scan *s, const struct st_scan_range *r)
{
	const struct st_scan_wanted *w = &s->wanted;
	struct str pk = str_skip(r->key, CL_KEY_PREFIX);

	if (s->table->open
		? ex_table_read_stored(
		      s->row, s->table, pk, r->value, w->ids, w->n, s->vals)
		: ex_reader_read(s->reader, s->row, pk, r->value, s->vals))
		return false;
	for (uint32_t i = 0; i < w->n; i++)
		if (w->types[i] && s->vals[i].type != w->types[i])
			return false;
	return true;
}

/* Finds the chunk's vectors for the columns that expressions use. Returns false
 * if one needs the general row decoder. */
static bool
bind_vectors(struct st_scan *s, const struct ex_chunk *chunk)
{
	struct st_scan_series *x = s->series;
	const struct st_scan_wanted *w = &s->wanted;

	x->n_vectors = 0;
	for (uint32_t i = 0; i < w->n; i++) {
		struct vector v = {&s->vals[i], NULL, ex_type(w->types[i])};

		for (uint32_t k = 0; w->types[i] && k < chunk->n_columns; k++) {
			const struct ex_chunk_column *c = &chunk->columns[k];

			if (c->id != w->ids[i])
				continue;
			if (c->tag != v.type->tag ||
			    (c->bitmap &&
				(cl_table_in_key(s->table, c->id) ||
				    cl_table_column_id(s->table, c->id)
					->missing.len)))
				return false;
			v.column = c;
		}
		if (v.column || is_time(s, i))
			x->vectors[x->n_vectors++] = v;
	}
	return true;
}

/* Makes s->vals the run's sample i. */
static inline struct err *
load(const struct taking *t, uint32_t i)
{
	const struct st_scan_series *x = t->scan->series;
	uint32_t at;

	i += t->run.from;
	for (uint32_t k = 0; k < x->n_vectors; k++) {
		const struct ex_chunk_column *c = x->vectors[k].column;
		struct val *v = x->vectors[k].val;

		v->null = c && !ex_chunk_find(c, i, &at);
		if (v->null)
			continue;
		if (!c)
			v->u.i = t->run.chunk->times[i];
		else if (c->numbers && c->tag == CL_TAG_REAL)
			v->u.d = ex_chunk_float(c->tag, c->numbers[at]);
		else if (c->numbers) /* an integer, or the bits of a double */
			v->u.i = c->numbers[at];
		else if (!x->vectors[k].type->row_dec(
			     t->ctx.arena, c->bytes[at], v))
			return malformed(t->scan, t->ctx.arena);
	}
	return NULL;
}

/* Compares the buckets of sample i with the present group's, or with `same`
 * NULL makes them the present group's. */
static struct err *
read_buckets(const struct taking *t, uint32_t i, bool *same)
{
	const struct ex_program *p = t->scan->program;
	struct val *keys = t->scan->series->keys, v;

	TRY(load(t, i));
	for (uint32_t k = 0; k < p->n_keys; k++) {
		if (p->keys[k].e->node != EX_CALL ||
		    !ex_is_int_ordered(p->keys[k].e->type))
			continue;
		TRY(ex_eval(&t->ctx, p->keys[k].e, &v));
		if (!same)
			keys[k] = v;
		else if (v.null != keys[k].null ||
			 (!v.null && v.u.i != keys[k].u.i))
			*same = false;
	}
	return NULL;
}

/* Returns the end of the samples that are in the group of sample `from`. The
 * search begins with the size of the last group. A bucket that cannot be
 * computed ends the group, since the filter may reject its sample. */
static uint32_t
group_end(const struct taking *t, uint32_t from)
{
	struct st_scan_series *x = t->scan->series;
	uint32_t lo = from + 1, hi = t->run.n, guess = from + x->group_size;

	if (read_buckets(t, from, NULL))
		return lo;
	while (lo < hi) {
		uint32_t probe = guess > lo && guess <= hi ? guess - 1
				 : guess == lo             ? lo
							   : (lo + hi) / 2;
		bool same = true;

		if (!read_buckets(t, probe, &same) && same)
			lo = probe + 1;
		else
			hi = probe;
	}
	if (lo < t->run.n && from)
		x->group_size = lo - from;
	return lo;
}

/* Sets each aggregate's array to the run's samples in [from, end). Returns
 * false if an aggregate takes anything but a column of numbers without NULLs.
 */
static bool
bind_arguments(const struct taking *t, uint32_t from, uint32_t end)
{
	const struct st_scan *s = t->scan;
	const struct st_scan_series *x = s->series;

	for (uint32_t i = 0; i < s->program->n_aggs; i++) {
		const struct ex_program_agg *call = &s->program->aggs[i];
		const struct vector *v = x->vectors, *past = v + x->n_vectors;

		x->args[i] = (struct ex_numbers){.n = end - from};
		if (call->filter || call->n_args > 1 ||
		    (call->n_args && call->args[0]->node != EX_COLUMN))
			return false;
		if (!call->n_args)
			continue;
		while (v < past && v->val != &s->vals[call->args[0]->u.col])
			v++;
		if (v == past ||
		    (v->column && (v->column->bitmap || !v->column->numbers)))
			return false;
		x->args[i].type = call->args[0]->type;
		x->args[i].p =
		    (v->column ? v->column->numbers : t->run.chunk->times) +
		    t->run.from + from;
	}
	return true;
}

struct ahead {
	const struct taking *taking;
	uint32_t from;
};

static void
dry_run(void *arg)
{
	const struct ahead *x = arg;
	const struct taking *t = x->taking;
	const struct st_scan *s = t->scan;

	for (uint32_t i = x->from;
	     i < t->run.n && i < x->from + EX_PREFETCH_ROWS; i++) {
		bool yes = true;

		arena_reset(t->ctx.arena);
		if (load(t, i) || (s->filter && !s->series->steady_filter &&
				      ex_filter_test(s->filter, &t->ctx, &yes)))
			return;
		if (yes && s->program)
			ex_sandbox_note_outputs(&t->ctx, s->program);
	}
}

/* Counts or aggregates the samples of the run, until the page is full. */
static struct err *
take_samples(struct taking *t)
{
	struct st_scan *s = t->scan;
	const struct st_scan_series *x = s->series;
	struct ex_groups *g = s->program ? st_scan_program_groups(s) : NULL;
	bool tests = s->filter && !x->steady_filter, yes = true;
	uint32_t i, end = 0, removed = 0;

	for (i = 0; i < t->run.n && !s->full; i++) {
		if (s->sandbox && i && s->sandbox->missed)
			ex_sandbox_prefetch(dry_run, &(struct ahead){t, i});
		if (i % RESET_SAMPLES == 0)
			arena_reset(t->ctx.arena);
		TRY(load(t, i));
		if (tests)
			TRY(ex_filter_test(s->filter, &t->ctx, &yes));
		removed += !yes;
		if (!yes)
			continue;
		if (!g) {
			s->count++;
			continue;
		}
		if (i < end) {
			TRY(ex_groups_add_again(g, &t->ctx));
			continue;
		}
		TRY(ex_groups_add(g, &t->ctx));
		s->full |= st_scan_program_is_full(s);
		if (x->ordered_keys)
			end = group_end(t, i);
		if (!tests && end > i + 1 && bind_arguments(t, i + 1, end)) {
			TRY(ex_groups_add_numbers(g, x->args));
			i = end - 1;
		}
	}
	t->taken = i;
	s->removed += removed;
	s->taken += g ? i - removed : 0;
	return NULL;
}

static struct err *
take_run(struct taking *t, const struct st_scan_range *r)
{
	struct st_scan *s = t->scan;
	bool tests = s->filter && !s->series->steady_filter, yes = true;

	if (s->reader && !read_first(s, r))
		return NULL;
	if (s->filter && !tests)
		TRY(ex_filter_test(s->filter, &t->ctx, &yes));
	if (!yes) {
		t->taken = t->run.n;
		s->removed += t->taken;
	} else if (counts(s) && !tests) {
		t->taken = t->run.n;
		s->count += t->taken;
	} else if ((counts(s) || groups(s)) && bind_vectors(s, t->run.chunk)) {
		return take_samples(t);
	}
	return NULL;
}

/* The end of the scan's key range in which the cursor stands. */
static struct str
range_end(const struct st_scan *s, const struct st_scan_range *r)
{
	uint32_t i =
	    cl_ranges_at(s->among, s->n_among, str_skip(r->key, CL_KEY_PREFIX));

	return i < s->n_among && s->among[i].end.len &&
		       (!s->m->end.len ||
			   str_cmp(s->among[i].end, s->m->end) < 0)
		   ? s->among[i].end
		   : s->m->end;
}

bool
st_scan_series_take(
    struct st_scan_slice *sl, struct st_scan_range *r, uint64_t *looked)
{
	struct st_scan *s = sl->scan;
	struct st_scan_series *x = s->series;
	struct taking t = {.scan = s};
	struct err *e;

	if (!x->by_runs || (x->one_by_one && --x->one_by_one))
		return false;
	t.run = st_series_run(r->cur, range_end(s, r));
	if (t.run.n < 2)
		return false;
	st_scan_drain(s);
	if (s->queue && st_scan_page_ends(s))
		return false;
	arena_reset(s->row);
	t.ctx = (struct ex_ctx){.arena = arena_new(s->row, "samples"),
	    .env = s->env,
	    .row = s->vals,
	    .n_row = s->wanted.n};
	e = take_run(&t, r);
	if (e) {
		s->err = err_copy(s->job, e);
		return true;
	}
	if (!t.taken) {
		x->one_by_one = t.run.n;
		return false;
	}
	st_series_pass(r->cur, t.taken, &r->key, &r->value);
	s->scanned += t.taken;
	*looked += t.taken - 1;
	if (world_mono_us(s->node->world) >= sl->until_us)
		sl->rows_max = 0;
	return true;
}
