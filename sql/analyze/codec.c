/* The stored form of statistics. Format 1 (golden vectors in
 * sql/t/analyze_test.c) is a format byte and the fields in the order of the put
 * functions below. Counts and ids are varints, other numbers are IEEE 754 in
 * little-endian order, and a value is an item of an array (expr/array/item.h).
 */
#include "sql/analyze/analyze.h"

#include <float.h>

#include "expr/array/item.h"

#define FORMAT 1u

struct reader {
	struct arena *arena;
	struct cur c;
};

/* ---- writing ---- */

/* A flag tells whether the list is there. */
static void
put_counts(struct buf *b, const double *counts, uint32_t n)
{
	buf_u8(b, counts != NULL);
	for (uint32_t i = 0; counts && i < n; i++)
		buf_double(b, counts[i]);
}

static void
put_frequencies(struct buf *b, const float *f, uint32_t n)
{
	for (uint32_t i = 0, bits; i < n; i++) {
		memcpy(&bits, &f[i], sizeof bits);
		buf_le32(b, bits);
	}
}

static void
put_values(struct buf *b, const struct val *values, uint32_t n)
{
	buf_varint(b, n);
	for (uint32_t i = 0; i < n; i++)
		ex_item_put(b, values[i]);
}

/* Type 0 stands for none. */
static void
put_distribution(struct buf *b, const struct sql_distribution *d)
{
	buf_varint(b, d ? d->type : 0);
	if (!d)
		return;
	buf_varint(b, d->collation);
	buf_varint(b, d->width);
	buf_double(b, d->nulls);
	buf_double(b, d->distinct);
	buf_double(b, d->correlation);
	put_values(b, d->common, d->n_common);
	put_frequencies(b, d->frequencies, d->n_common);
	put_values(b, d->bounds, d->n_bounds);
	if (!ex_type_elem(d->type))
		return;
	put_values(b, d->elements, d->n_elements);
	put_frequencies(b, d->element_frequencies, d->n_elements);
	buf_double(b, d->elements_per_row);
}

static void
put_index(struct buf *b, const struct sql_index_statistics *x)
{
	buf_varint(b, x->index);
	buf_double(b, x->fraction);
	buf_varint(b, x->n_columns);
	for (uint32_t i = 0; i < x->n_columns; i++)
		put_distribution(b, x->expressions[i]);
	put_counts(b, x->prefixes, x->n_columns);
	buf_varint(b, x->n_terms);
	for (uint32_t i = 0; i < x->n_terms; i++)
		buf_lenstr(b, x->terms[i]);
	put_frequencies(b, x->term_frequencies, x->n_terms);
	buf_double(b, x->other_term);
	buf_double(b, x->terms_per_row);
}

static void
put_extended(struct buf *b, const struct sql_extended_statistics *x)
{
	buf_varint(b, x->id);
	buf_varint(b, x->n_keys);
	buf_varint(b, x->n_common);
	for (uint32_t k = 0; k < x->n_keys; k++) {
		buf_varint(b, x->keys[k].column);
		buf_lenstr(b, x->keys[k].expr);
		put_distribution(b, x->keys[k].values);
		buf_varint(b, x->n_common ? x->common[k].type : 0);
		for (uint32_t i = 0; i < x->n_common; i++)
			ex_item_put(b, x->common[i * x->n_keys + k]);
	}
	put_frequencies(b, x->frequencies, x->n_common);
	put_frequencies(b, x->base_frequencies, x->n_common);
	buf_varint(b, x->n_inputs);
	for (uint32_t i = 0; i < x->n_inputs; i++)
		buf_varint(b, x->inputs[i]);
	put_counts(b, x->distinct, 1u << x->n_keys);
	buf_varint(b, x->n_dependencies);
	for (uint32_t i = 0; i < x->n_dependencies; i++) {
		buf_varint(b, x->dependencies[i].from);
		buf_varint(b, x->dependencies[i].to);
		buf_double(b, x->dependencies[i].degree);
	}
}

struct str
sql_statistics_encode(struct arena *a, const struct sql_statistics *s)
{
	struct buf b;

	buf_init(&b, a);
	buf_u8(&b, FORMAT);
	buf_varint(&b, s->rows);
	buf_varint(&b, s->sampled);
	buf_varint(&b, s->n_sample);
	buf_varint(&b, s->n_columns);
	for (uint32_t i = 0; i < s->n_columns; i++) {
		const struct sql_column_statistics *c = &s->columns[i];

		buf_varint(&b, c->column);
		put_distribution(&b, &c->values);
		put_values(&b, c->sample, c->sample ? s->n_sample : 0);
	}
	buf_varint(&b, s->n_indexes);
	for (uint32_t i = 0; i < s->n_indexes; i++)
		put_index(&b, &s->indexes[i]);
	buf_varint(&b, s->n_extended);
	for (uint32_t i = 0; i < s->n_extended; i++)
		put_extended(&b, &s->extended[i]);
	return buf_view(&b);
}

/* ---- reading ---- */

static bool
require(struct reader *r, bool condition)
{
	r->c.bad |= !condition;
	return cur_ok(&r->c);
}

static uint32_t
get_number(struct reader *r, uint64_t max)
{
	uint64_t n = cur_varint(&r->c);

	return require(r, n <= max && n <= UINT32_MAX) ? (uint32_t)n : 0;
}

/* The length of a list whose items take at least so many bytes each. */
static uint32_t
get_length(struct reader *r, size_t item_bytes)
{
	return get_number(r, r->c.left / item_bytes);
}

static double
get_double(struct reader *r, double min, double max)
{
	uint64_t bits = cur_le64(&r->c);
	double d;

	memcpy(&d, &bits, sizeof d);
	return require(r, d >= min && d <= max) ? d : 0;
}

static const double *
get_counts(struct reader *r, uint32_t n)
{
	double *counts =
	    get_number(r, 1) ? NEW_N(r->arena, double, n + 1) : NULL;

	for (uint32_t i = 0; counts && i < n; i++)
		counts[i] = get_double(r, -1, DBL_MAX);
	return counts;
}

static const float *
get_frequencies(struct reader *r, uint32_t n)
{
	float *f = NEW_N(r->arena, float, n + 1);

	for (uint32_t i = 0; i < n; i++) {
		uint32_t bits = cur_le32(&r->c);

		memcpy(&f[i], &bits, sizeof bits);
		require(r, f[i] >= 0 && f[i] <= 1);
	}
	return f;
}

static void
get_value(struct reader *r, uint32_t type, struct val *v)
{
	if (require(r, ex_item_type(type) != NULL))
		require(r, ex_item_check(&r->c, r->arena, type, v));
}

static const struct val *
get_values(struct reader *r, uint32_t type, bool nulls, uint32_t *n)
{
	struct val *values;

	*n = get_length(r, 1);
	values = *n ? NEW_N(r->arena, struct val, *n) : NULL;
	for (uint32_t i = 0; values && i < *n; i++) {
		get_value(r, type, &values[i]);
		require(r, nulls || !values[i].null);
	}
	return values;
}

static const struct sql_distribution *
get_distribution(struct reader *r)
{
	uint32_t type = get_number(r, UINT32_MAX);
	struct sql_distribution *d;

	if (!type || !require(r, ex_item_type(type) != NULL))
		return NULL;
	d = NEW(r->arena, struct sql_distribution);
	d->type = type;
	d->collation = get_number(r, UINT32_MAX);
	d->width = get_number(r, INT32_MAX);
	d->nulls = get_double(r, 0, 1);
	d->distinct = get_double(r, -1, DBL_MAX);
	d->correlation = get_double(r, -1, 1);
	d->common = get_values(r, type, false, &d->n_common);
	d->frequencies = get_frequencies(r, d->n_common);
	d->bounds = get_values(r, type, false, &d->n_bounds);
	require(r, d->n_bounds != 1);
	require(r, ex_type(type)->cmp || !(d->n_common + d->n_bounds));
	if (!ex_type_elem(type))
		return d;
	d->elements = get_values(r, ex_type_elem(type), false, &d->n_elements);
	d->element_frequencies = get_frequencies(r, d->n_elements);
	d->elements_per_row = get_double(r, 0, DBL_MAX);
	return d;
}

static void
get_column(struct reader *r, uint32_t n_sample, struct sql_column_statistics *c)
{
	const struct sql_distribution *d;
	uint32_t n;

	c->column = get_number(r, UINT32_MAX);
	d = get_distribution(r);
	if (d)
		c->values = *d;
	c->sample = get_values(r, c->values.type, true, &n);
	require(r, d && (!n || n == n_sample));
}

static void
get_index(struct reader *r, struct sql_index_statistics *x)
{
	const struct sql_distribution **expressions;
	struct str *terms;

	x->index = get_number(r, UINT32_MAX);
	x->fraction = get_double(r, 0, 1);
	x->n_columns = get_number(r, CL_INDEX_COLUMNS_MAX);
	x->expressions = expressions =
	    NEW_N(r->arena, const struct sql_distribution *, x->n_columns + 1);
	for (uint32_t i = 0; i < x->n_columns; i++)
		expressions[i] = get_distribution(r);
	x->prefixes = get_counts(r, x->n_columns);
	x->n_terms = get_length(r, sizeof(float));
	x->terms = terms = NEW_N(r->arena, struct str, x->n_terms + 1);
	for (uint32_t i = 0; i < x->n_terms; i++)
		terms[i] = cur_lenstr(&r->c);
	x->term_frequencies = get_frequencies(r, x->n_terms);
	x->other_term = get_double(r, 0, 1);
	x->terms_per_row = get_double(r, 0, DBL_MAX);
}

static void
get_extended(struct reader *r, struct sql_extended_statistics *x)
{
	struct sql_dependency *d;
	struct sql_extended_key *keys;
	struct val *common;
	uint32_t *inputs, n;

	x->id = get_number(r, UINT32_MAX);
	x->n_keys = n = get_number(r, SQL_EXTENDED_KEYS_MAX);
	if (!require(r, n > 0))
		return;
	x->n_common = get_length(r, n + 2 * sizeof(float));
	x->keys = keys = NEW_N(r->arena, struct sql_extended_key, n);
	x->common = common = NEW_N(r->arena, struct val, x->n_common * n + 1);
	for (uint32_t k = 0, type; k < n; k++) {
		keys[k].column = get_number(r, UINT32_MAX);
		keys[k].expr = cur_lenstr(&r->c);
		keys[k].values = get_distribution(r);
		require(r, !keys[k].column != !keys[k].values);
		type = get_number(r, x->n_common ? UINT32_MAX : 0);
		for (uint32_t i = 0; i < x->n_common; i++)
			get_value(r, type, &common[i * n + k]);
	}
	x->frequencies = get_frequencies(r, x->n_common);
	x->base_frequencies = get_frequencies(r, x->n_common);
	x->n_inputs = get_length(r, 1);
	x->inputs = inputs = NEW_N(r->arena, uint32_t, x->n_inputs + 1);
	for (uint32_t i = 0; i < x->n_inputs; i++)
		inputs[i] = get_number(r, UINT32_MAX);
	x->distinct = get_counts(r, 1u << n);
	x->n_dependencies = get_length(r, sizeof(double));
	x->dependencies = d =
	    NEW_N(r->arena, struct sql_dependency, x->n_dependencies + 1);
	for (uint32_t i = 0; i < x->n_dependencies; i++) {
		d[i].from = get_number(r, (1u << n) - 1);
		d[i].to = get_number(r, n - 1);
		d[i].degree = get_double(r, 0, 1);
	}
}

const struct sql_statistics *
sql_statistics_decode(struct arena *a, struct str bytes)
{
	struct sql_statistics *s = NEW(a, struct sql_statistics);
	struct reader r = {a, cur_of(bytes)};
	struct sql_column_statistics *columns;
	struct sql_index_statistics *indexes;
	struct sql_extended_statistics *extended;

	require(&r, cur_u8(&r.c) == FORMAT);
	s->rows = cur_varint(&r.c);
	s->sampled = get_number(&r, s->rows);
	s->n_sample = get_number(&r, s->sampled);
	s->n_columns = get_length(&r, 3 * sizeof(double));
	s->columns = columns =
	    NEW_N(a, struct sql_column_statistics, s->n_columns + 1);
	for (uint32_t i = 0; i < s->n_columns; i++)
		get_column(&r, s->n_sample, &columns[i]);
	s->n_indexes = get_length(&r, 3 * sizeof(double));
	s->indexes = indexes =
	    NEW_N(a, struct sql_index_statistics, s->n_indexes + 1);
	for (uint32_t i = 0; i < s->n_indexes; i++)
		get_index(&r, &indexes[i]);
	s->n_extended = get_length(&r, sizeof(double));
	s->extended = extended =
	    NEW_N(a, struct sql_extended_statistics, s->n_extended + 1);
	for (uint32_t i = 0; i < s->n_extended; i++)
		get_extended(&r, &extended[i]);
	return cur_done(&r.c) ? s : NULL;
}
