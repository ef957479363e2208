/* The distribution of one column or expression. */
#include "sql/analyze/analyze_int.h"

#include <math.h>

#include "base/guard.h"
#include "base/key_sort.h"
#include "expr/array/array.h"
#include "expr/array/item.h"
#include "expr/expr.h"
#include "expr/text/collation.h"

#define ELEMENTS_MAX        100000u /* that are sorted */
#define ELEMENTS_PER_TARGET 10u
/* A count above this part of the rows is assumed to grow with the table. */
#define GROWING 0.1
/* A sketch of unique values counts at least this part of them. */
#define NEARLY_UNIQUE 0.9
/* Standard deviations by which a common value exceeds the others. */
#define SIGNIFICANT 2.5

/* The values that are neither NULL nor wide, ascending and then by row. */
struct sorted {
	struct sort_item *items; /* the payload is the row */
	uint32_t n;
	struct sql_tally *tallies; /* of equal items */
	uint32_t n_tallies;
};

uint32_t
sql_value_width(struct val v)
{
	if (v.null)
		return 0;
	if (v.type == EX_SAMPLE_OMITTED)
		return (uint32_t)v.u.i;
	if (ex_type(v.type)->len > 0)
		return (uint32_t)ex_type(v.type)->len;
	if (!val_has_bytes(v.type))
		return sizeof v.u.i;
	return (uint32_t)v.u.s.len + (v.u.s.len < 127 ? 1 : 4);
}

bool
sql_value_is_wide(struct val v)
{
	return !v.null &&
	       (v.type == EX_SAMPLE_OMITTED ||
		   (val_has_bytes(v.type) && v.u.s.len > EX_SAMPLE_WIDTH_MAX));
}

uint32_t
sql_list_length(const struct sql_analysis *x, uint32_t target, uint32_t width)
{
	size_t fit =
	    x->budget /
	    (sizeof(float) +
		(width < EX_SAMPLE_WIDTH_MAX ? width : EX_SAMPLE_WIDTH_MAX));

	return fit < target ? (uint32_t)fit : target;
}

/* ---- sorting ---- */

static struct err *
put_key(struct arena *a, uint32_t collation, struct val v, struct buf *key)
{
	/* The planner does not use the histogram of a collated column, so that
	 * of a user's collation stays in byte order. */
	if (!ex_collation_orders_bytes(collation) &&
	    !cl_collation_id(collation) && ex_type_is_collatable(v.type)) {
		struct ex_ctx ctx = {.arena = a, .env = &ex_env_default};
		struct val args[] = {v, val_int(EX_INT4, collation)};

		TRY(ex_func(EX_FN_COLLATION_KEY)->fn(&ctx, args, 2, &v));
		v.type = args[0].type;
	}
	key->len = 0;
	ex_item_key_put(key, v);
	return NULL;
}

static struct err *
poll_guard(void *arg)
{
	(void)arg;
	guard_poll();
	return NULL;
}

static struct err *
sort_values(struct arena *a, const struct sql_vector *v, struct sorted *s)
{
	struct buf key;

	*s = (struct sorted){.items = NEW_N(a, struct sort_item, v->n + 1),
	    .tallies = NEW_N(a, struct sql_tally, v->n + 1)};
	buf_init(&key, a);
	for (uint32_t row = 0; row < v->n; row++) {
		guard_poll();
		if (v->values[row].null || sql_value_is_wide(v->values[row]))
			continue;
		TRY(put_key(a, v->collation, v->values[row], &key));
		s->items[s->n++] = (struct sort_item){
		    0, arena_dup(a, key.p, key.len), (uint32_t)key.len, row};
	}
	TRY(key_sort(a, s->items, s->n, poll_guard, NULL));
	for (uint32_t i = 0; i < s->n; i++) {
		if (!i || !str_eq(sort_item_key(&s->items[i - 1]),
			      sort_item_key(&s->items[i]))) {
			s->tallies[s->n_tallies] = (struct sql_tally){
			    s->n_tallies, 0, s->items[i].payload};
			s->n_tallies++;
		}
		s->tallies[s->n_tallies - 1].count++;
	}
	return NULL;
}

/* The sorted values come first, then the wide ones, and NULL last. */
static void
classify(struct arena *a, struct sql_vector *v, const struct sorted *s)
{
	struct sql_classes c = {NEW_N(a, uint32_t, v->n + 1), s->n_tallies};
	const struct sort_item *it = s->items;
	bool nulls = false;

	for (uint32_t id = 0; id < s->n_tallies; id++)
		for (uint32_t i = 0; i < s->tallies[id].count; i++)
			c.of[it++->payload] = id;
	for (uint32_t row = 0; s->n < v->n && row < v->n; row++)
		if (sql_value_is_wide(v->values[row]))
			c.of[row] = c.n++;
	for (uint32_t row = 0; row < v->n; row++)
		if (v->values[row].null) {
			c.of[row] = c.n;
			nulls = true;
		}
	c.n += nulls;
	v->classes = c;
}

/* ---- distinct values ---- */

struct sql_tally *
sql_tally_classes(struct arena *a, struct sql_classes c, uint32_t rows)
{
	struct sql_tally *t = NEW_N(a, struct sql_tally, c.n + 1);

	for (uint32_t row = 0; row < rows; row++)
		t[c.of[row]] =
		    (struct sql_tally){c.of[row], t[c.of[row]].count + 1, row};
	return t;
}

/* The first-order jackknife estimator of Haas and Stokes. */
double
sql_extrapolate(const struct sql_tally *t, uint32_t n, double total)
{
	double rows = 0, singles = 0;

	for (uint32_t i = 0; i < n; i++) {
		rows += t[i].count;
		singles += t[i].count == 1;
	}
	if (!n || rows >= total)
		return n;
	return round(n / (1 - (1 - rows / total) * singles / rows));
}

double
sql_distinct_form(double count, double total)
{
	return count > GROWING * total ? -fmin(1, count / total) : count;
}

/* A sample of blocks has too many equal neighbors. So each run of equal values
 * counts once, and the nodes have measured how many runs the table has. */
static double
distinct_by_runs(const struct sql_analysis *x, const struct sql_vector *v,
    struct sql_tally *t, uint32_t classes, double total)
{
	const uint32_t *of = v->classes.of;
	double repeats =
	    (double)v->sketch->repeats / fmax(1, (double)x->sample->pairs);

	for (uint32_t row = 1; row < v->n; row++)
		t[of[row]].count -= of[row] == of[row - 1];
	return sql_extrapolate(t, classes, total - repeats * v->total);
}

static double
count_distinct(const struct sql_analysis *x, struct arena *a,
    const struct sql_vector *v, uint32_t nulls)
{
	struct sql_tally *t = sql_tally_classes(a, v->classes, v->n);
	uint32_t classes = v->classes.n - (nulls > 0);
	double total = v->total * (v->n - nulls) / v->n;
	double estimate = sql_extrapolate(t, classes, total), counted;

	if (!v->sketch || v->n >= v->total)
		return estimate;
	if (x->sample->partial)
		return distinct_by_runs(x, v, t, classes, total);
	/* Within the sketch's error, the sample knows better. */
	counted = round(ex_sketch_count(v->sketch));
	if (classes == v->n - nulls && counted > NEARLY_UNIQUE * total)
		return classes ? total : counted;
	if (estimate == classes && classes > NEARLY_UNIQUE * counted)
		return classes;
	return fmax(classes, fmin(counted, total));
}

/* ---- common values and the histogram ---- */

static int
compare_tallies(const void *left, const void *right)
{
	const struct sql_tally *x = left, *y = right;

	if (x->count != y->count)
		return x->count > y->count ? -1 : 1;
	return (x->id > y->id) - (x->id < y->id);
}

void
sql_sort_tallies(struct sql_tally *t, uint32_t n)
{
	guard_sort(t, n, sizeof *t, compare_tallies);
}

uint32_t
sql_count_common(
    const struct sql_tally *t, uint32_t n, uint32_t rows, double distinct)
{
	uint32_t common = 0;

	if (n >= distinct)
		return n;
	for (uint32_t i = 0; i < n; i++) {
		rows -= t[i].count;
		if (t[i].count - SIGNIFICANT * sqrt(t[i].count) >
		    rows / fmax(1, distinct - i - 1))
			common = i + 1;
	}
	return common;
}

/* Marks the chosen values by a count of 0 in s->tallies. */
static void
choose_common(const struct sql_analysis *x, struct arena *a,
    const struct sql_vector *v, struct sorted *s, uint32_t target,
    struct sql_distribution *out)
{
	struct sql_tally *t = NEW_N(a, struct sql_tally, s->n / 2 + 1);
	struct val *values;
	float *frequencies;
	uint32_t n = 0;

	for (uint32_t i = 0; i < s->n_tallies; i++)
		if (s->tallies[i].count > 1)
			t[n++] = s->tallies[i];
	sql_sort_tallies(t, n);
	n = n < target ? n : target;
	if (v->n < v->total && s->n_tallies > target)
		n = sql_count_common(t, n, s->n, v->distinct);
	out->n_common = n;
	out->common = values = NEW_N(x->arena, struct val, n + 1);
	out->frequencies = frequencies = NEW_N(x->arena, float, n + 1);
	for (uint32_t i = 0; i < n; i++) {
		values[i] = val_copy(x->arena, v->values[t[i].row]);
		frequencies[i] = (float)((double)t[i].count / v->n);
		s->tallies[t[i].id].count = 0;
	}
}

static void
make_histogram(const struct sql_analysis *x, const struct sql_vector *v,
    const struct sorted *s, uint32_t target, struct sql_distribution *out)
{
	uint32_t n = s->n_tallies - out->n_common;
	const struct sql_tally *t = s->tallies;
	uint64_t rows = 0, passed = 0;
	struct val *bounds;

	n = n <= target ? n : target + 1;
	if (n < 2)
		return;
	for (uint32_t i = 0; i < s->n_tallies; i++)
		rows += t[i].count;
	out->n_bounds = n;
	out->bounds = bounds = NEW_N(x->arena, struct val, n);
	for (uint32_t i = 0; i < n; i++) {
		while (passed + t->count <= i * (rows - 1) / (n - 1))
			passed += t++->count;
		bounds[i] = val_copy(x->arena, v->values[t->row]);
	}
}

/* Spearman's rank correlation. */
static double
correlation(struct arena *a, const struct sql_vector *v, const struct sorted *s)
{
	uint32_t *rank = NEW_N(a, uint32_t, v->n);
	double n = 0, squares = 0;

	for (uint32_t i = 0; i < s->n; i++)
		rank[s->items[i].payload] = i + 1;
	for (uint32_t row = 0; row < v->n; row++)
		if (rank[row]) {
			n++;
			squares += (rank[row] - n) * (rank[row] - n);
		}
	return n < 2 ? 0 : fmax(-1, 1 - 6 * squares / (n * (n * n - 1)));
}

/* ---- the elements of arrays ---- */

/* Lists the elements of evenly spread rows, and the row of each in *rows.
 * Returns the number of these rows. */
static uint32_t
list_elements(struct arena *a, const struct sql_vector *v,
    struct sql_vector *all, uint32_t **rows)
{
	uint64_t total = 0, cap;
	uint32_t taken = 0, step;

	for (uint32_t row = 0; row < v->n; row++)
		if (!v->values[row].null && v->values[row].type == v->type)
			total += ex_array_open(v->values[row]).n;
	step = (uint32_t)(total / ELEMENTS_MAX + 1);
	cap = step > 1 ? ELEMENTS_MAX : total;
	all->values = NEW_N(a, struct val, cap + 1);
	*rows = NEW_N(a, uint32_t, cap + 1);
	for (uint32_t row = 0; row < v->n; row += step) {
		struct ex_array r;

		taken += v->values[row].type != EX_SAMPLE_OMITTED;
		if (v->values[row].null || v->values[row].type != v->type)
			continue;
		r = ex_array_open(v->values[row]);
		while (r.elem == all->type && all->n < cap &&
		       ex_array_next(&r, &all->values[all->n]))
			(*rows)[all->n++] = row;
	}
	return taken;
}

static struct err *
common_elements(const struct sql_analysis *x, struct arena *a,
    const struct sql_vector *v, uint32_t target, struct sql_distribution *out)
{
	struct sql_vector all = {.type = ex_type_elem(v->type)};
	uint32_t *rows, taken = list_elements(a, v, &all, &rows), n;
	const struct sort_item *it;
	struct val *values;
	float *frequencies;
	struct sorted s;

	TRY(sort_values(a, &all, &s));
	if (!s.n)
		return NULL;
	it = s.items;
	for (struct sql_tally *t = s.tallies; t < s.tallies + s.n_tallies;
	     t++) {
		const struct sort_item *end = it + t->count;

		while (++it < end)
			t->count -= rows[it->payload] == rows[it[-1].payload];
		out->elements_per_row += (double)t->count / taken;
	}
	sql_sort_tallies(s.tallies, s.n_tallies);
	n = sql_list_length(x, target * ELEMENTS_PER_TARGET,
	    sql_value_width(all.values[s.tallies->row]));
	out->n_elements = n = n < s.n_tallies ? n : s.n_tallies;
	out->elements = values = NEW_N(x->arena, struct val, n + 1);
	out->element_frequencies = frequencies = NEW_N(x->arena, float, n + 1);
	for (uint32_t i = 0; i < n; i++) {
		values[i] = val_copy(x->arena, all.values[s.tallies[i].row]);
		frequencies[i] = (float)((double)s.tallies[i].count / taken);
	}
	return NULL;
}

struct err *
sql_analyze_vector(const struct sql_analysis *x, struct arena *a,
    struct sql_vector *v, uint32_t target, struct sql_distribution *out)
{
	struct arena *scratch = arena_new(a, "distribution");
	const struct ex_type *type = ex_type(v->type);
	uint32_t nulls = 0, length;
	uint64_t bytes = 0;
	struct sorted s;

	ASSERT(v->n > 0);
	for (uint32_t row = 0; row < v->n; row++) {
		nulls += v->values[row].null;
		bytes += sql_value_width(v->values[row]);
	}
	*out = (struct sql_distribution){.type = v->type,
	    .collation = v->collation,
	    .nulls = (double)nulls / v->n,
	    .width = nulls < v->n    ? (uint32_t)(bytes / (v->n - nulls))
		     : type->len > 0 ? (uint32_t)type->len
				     : 0};
	if (!type->cmp)
		return NULL;
	TRY(sort_values(scratch, v, &s));
	classify(a, v, &s);
	v->distinct = count_distinct(x, scratch, v, nulls);
	out->distinct = sql_distinct_form(v->distinct, v->total);
	out->correlation = correlation(scratch, v, &s);
	length = sql_list_length(x, target, out->width);
	choose_common(x, scratch, v, &s, length, out);
	make_histogram(x, v, &s, length, out);
	v->distinct += nulls > 0;
	arena_reset(scratch);
	if (target && ex_type_elem(v->type) && type->tag == CL_TAG_ARRAY)
		TRY(common_elements(x, scratch, v, target, out));
	arena_free(scratch);
	return x->how->check(x->how->arg, a);
}
