/* The statistics of lists of columns and expressions: of indexes, and of
 * CREATE STATISTICS. */
#include "base/order.h"
#include "sql/analyze/analyze_int.h"

#include <math.h>

#include "base/guard.h"
#include "base/map.h"
#include "expr/inverted/gist.h"
#include "expr/inverted/inverted.h"
#include "expr/inverted/opclass.h"

#define COMPUTED_BYTES   (16u << 20) /* of the values of all expressions */
#define TERM_ROWS        4000u
#define TERM_BYTES       (8u << 20)
#define TERM_WIDTH       16u /* a typical one */
#define TERMS_PER_TARGET 10u
/* A prime above any number of rows, so that its multiples permute them. */
#define SHUFFLE 2654435761u

struct keys {
	const struct sql_analysis *x;
	struct arena *arena;
	struct cl_index def;
	struct ex_index *index;
	struct sql_vector *vectors;
	const struct sql_distribution **expressions;
	uint32_t n; /* rows in the vectors; 0: none could be computed */
	double fraction;
};

static const struct sql_vector *
column_of(const struct sql_analysis *x, uint32_t id)
{
	return &x->columns[cl_table_column_id(x->table, id) -
			   x->table->columns];
}

static bool
open_keys(struct keys *k, const struct sql_analysis *x, struct arena *a,
    const struct cl_index *def)
{
	*k = (struct keys){x, a, *def, .fraction = 1};
	k->def.table = x->table->id;
	if (!def->inverted)
		k->def.method = STR_NONE;
	k->vectors = NEW_N(a, struct sql_vector, def->n_columns + 1);
	k->expressions = NEW_N(
	    x->arena, const struct sql_distribution *, def->n_columns + 1);
	return !ex_index_open(a, x->table, &k->def, &k->index);
}

/* Returns NULL if the sample lacks one of the row's inputs. */
static const struct val *
inputs_of(const struct keys *k, struct arena *a, uint32_t row)
{
	uint32_t n;
	const uint32_t *ids = ex_index_inputs(k->index, &n);
	struct val *inputs = NEW_N(a, struct val, n + 1);

	guard_poll();
	for (uint32_t i = 0; i < n; i++) {
		const struct sql_vector *v = column_of(k->x, ids[i]);

		if (!v->n || v->values[row].type == EX_SAMPLE_OMITTED)
			return NULL;
		inputs[i] = v->values[row];
	}
	return inputs;
}

/* ---- the values of the keys ---- */

static void
add_row(struct keys *k, const struct val *values)
{
	size_t widest = COMPUTED_BYTES / k->def.n_columns / k->x->n;

	for (uint32_t i = 0; i < k->def.n_columns; i++) {
		struct val v = values[i];

		if (!k->def.columns[i].column && !v.null &&
		    val_has_bytes(v.type))
			v = v.u.s.len > widest
				? val_int(EX_SAMPLE_OMITTED, (int64_t)v.u.s.len)
				: val_copy(k->arena, v);
		k->vectors[i].values[k->n] = v;
	}
	k->n++;
}

/* A row on which an expression fails is left out. */
static struct err *
evaluate(struct keys *k)
{
	const struct sql_analysis *x = k->x;
	struct arena *a = arena_new(k->arena, "row");
	struct val values[CL_INDEX_COLUMNS_MAX];
	uint32_t known = 0;

	for (uint32_t i = 0; i < k->def.n_columns; i++)
		k->vectors[i].values = NEW_N(k->arena, struct val, x->n);
	for (uint32_t row = 0; row < x->n; row++, arena_reset(a)) {
		const struct val *inputs = inputs_of(k, a, row);
		bool in;

		if (!inputs ||
		    ex_index_values(a, k->index, inputs, values, &in)) {
			TRY(x->how->check(x->how->arg, a));
			continue;
		}
		known++;
		if (in)
			add_row(k, values);
	}
	if (known)
		k->fraction = (double)k->n / known;
	return NULL;
}

static struct err *
compute_keys(struct keys *k, uint32_t target)
{
	const struct sql_analysis *x = k->x;
	bool plain = !k->def.where.len, ordered = true;

	for (uint32_t i = 0; i < k->def.n_columns; i++)
		plain = plain && k->def.columns[i].column;
	if (plain)
		k->n = x->n;
	else
		TRY(evaluate(k));
	for (uint32_t i = 0; k->n && i < k->def.n_columns; i++) {
		const struct cl_index_column *c = &k->def.columns[i];
		const struct sql_vector *whole =
		    c->column ? column_of(x, c->column) : NULL;
		struct sql_distribution *d =
		    NEW(x->arena, struct sql_distribution);
		struct sql_vector *v = &k->vectors[i];

		if (whole && k->n == x->n) {
			*v = *whole;
		} else {
			v->type = whole ? whole->type : c->type;
			v->collation = c->collation;
			v->n = k->n;
			v->total = round(x->total * k->fraction);
			TRY(sql_analyze_vector(x, k->arena, v,
			    whole           ? 0
			    : c->statistics ? c->statistics - 1
					    : target,
			    d));
		}
		k->expressions[i] = whole ? NULL : d;
		ordered = ordered && v->classes.of;
	}
	if (!ordered)
		k->n = 0;
	return NULL;
}

/* Makes the classes of the pairs of two vectors' values, and counts them. */
static struct sql_vector
combine(struct arena *a, const struct sql_vector *p, const struct sql_vector *q)
{
	struct arena *scratch = arena_new(a, "pairs");
	struct sql_vector out = {.n = p->n, .total = p->total};
	const uint32_t *left = p->classes.of, *right = q->classes.of;
	uint32_t size = 2 * p->n, *slots = NEW_N(scratch, uint32_t, size);
	uint32_t *of = out.classes.of = NEW_N(a, uint32_t, p->n);

	guard_poll();
	for (uint32_t row = 0; row < p->n; row++) {
		uint64_t hash =
		    ((uint64_t)left[row] * q->classes.n + right[row]) *
		    UINT64_C(0x9e3779b97f4a7c15);
		uint32_t at = (uint32_t)((hash >> 32) * size >> 32), seen;

		while ((seen = slots[at]) && (left[seen - 1] != left[row] ||
						 right[seen - 1] != right[row]))
			at = (at + 1) % size;
		of[row] = seen ? of[seen - 1] : out.classes.n++;
		slots[at] = row + 1;
	}
	out.distinct =
	    sql_extrapolate(sql_tally_classes(scratch, out.classes, out.n),
		out.classes.n, out.total);
	out.distinct = fmax(fmin(out.distinct, p->distinct * q->distinct),
	    fmax(p->distinct, q->distinct));
	arena_free(scratch);
	return out;
}

/* ---- indexes ---- */

struct term {
	struct str key; /* first, as the sort key */
	uint32_t count;
};

static int
by_count(const void *left, const void *right)
{
	const struct term *x = left, *y = right;

	return (x->count < y->count) - (x->count > y->count);
}

/* Counts the rows of each term in a part of the sample, and returns the size of
 * that part. */
static uint32_t
count_terms(struct keys *k, struct map *counts)
{
	struct arena *a = arena_new(k->arena, "row");
	uint32_t known = 0, in = 0;

	for (uint64_t i = 0;
	     i < k->x->n && i < TERM_ROWS && arena_bytes(k->arena) < TERM_BYTES;
	     i++, arena_reset(a)) {
		const struct val *inputs =
		    inputs_of(k, a, (uint32_t)(i * SHUFFLE % k->x->n));
		struct ex_postings p;

		if (!inputs || ex_postings_of(a, k->index, inputs, &p))
			continue;
		known++;
		in += p.in;
		for (uint32_t j = 0; j < p.n; j++) {
			uint32_t *count = map_get(counts, p.list[j].key);

			if (!count) {
				count = NEW(k->arena, uint32_t);
				map_put(counts, p.list[j].key, count);
			}
			*count += *count < known;
		}
	}
	if (known)
		k->fraction = (double)in / known;
	return known;
}

static void
common_terms(struct keys *k, struct sql_index_statistics *out)
{
	const struct sql_analysis *x = k->x;
	struct map *counts = map_new(k->arena);
	uint32_t rows = count_terms(k, counts), n = 0, common = 0;
	uint32_t most =
	    sql_list_length(x, x->how->target * TERMS_PER_TARGET, TERM_WIDTH);
	struct term *all = NEW_N(k->arena, struct term, map_count(counts) + 1);
	struct sql_tally *rest =
	    NEW_N(k->arena, struct sql_tally, map_count(counts) + 1);
	double others = 0;
	struct str *terms;
	float *frequencies;
	void *count;

	for (size_t at = 0; map_next(counts, &at, &all[n].key, &count); n++) {
		all[n].count = *(uint32_t *)count;
		out->terms_per_row += (double)all[n].count / rows;
	}
	guard_sort(all, n, sizeof *all, by_count);
	while (common < most && all[common].count > 2)
		common++;
	for (uint32_t i = common; i < n; i++) {
		rest[i - common].count = all[i].count;
		others += (double)all[i].count / rows;
	}
	out->other_term =
	    common < n ? fmin(1, others / sql_extrapolate(rest, n - common,
					      others * x->total))
		       : 1 / x->total;
	guard_sort(all, common, sizeof *all, order_str);
	out->n_terms = common;
	out->terms = terms = NEW_N(x->arena, struct str, common + 1);
	out->term_frequencies = frequencies =
	    NEW_N(x->arena, float, common + 1);
	for (uint32_t i = 0; i < common; i++) {
		terms[i] = arena_str(x->arena, all[i].key);
		frequencies[i] = (float)all[i].count / (float)rows;
	}
}

struct err *
sql_analyze_index(const struct sql_analysis *x, struct arena *scratch,
    const struct cl_index *index, struct sql_index_statistics *out)
{
	struct keys k;
	bool usable = open_keys(&k, x, scratch, index);
	struct sql_vector prefix;
	double *prefixes;

	*out = (struct sql_index_statistics){
	    index->id, 1, index->n_columns, .expressions = k.expressions};
	if (usable && index->inverted &&
	    (!ex_index_is_gist(index) || ex_index_has_opclass(index)))
		common_terms(&k, out);
	else if (usable)
		TRY(compute_keys(&k, x->how->target));
	out->fraction = k.fraction;
	if (index->inverted)
		return NULL;
	out->prefixes = prefixes =
	    NEW_N(x->arena, double, index->n_columns + 1);
	prefix = k.vectors[0];
	for (uint32_t i = 0; k.n && i < index->n_columns; i++) {
		if (i)
			prefix = combine(scratch, &prefix, &k.vectors[i]);
		prefixes[i] = sql_distinct_form(prefix.distinct, prefix.total);
	}
	return NULL;
}

/* ---- extended statistics ---- */

struct extending {
	struct keys keys;
	uint32_t kinds, target;
	double *distinct;
	struct sql_dependency *dependencies;
	struct sql_extended_statistics *out;
};

/* Returns the fraction of the rows whose class has only one value of `to`. */
static double
degree_of(struct arena *a, const struct sql_vector *from,
    const struct sql_tally *tallies, const uint32_t *to)
{
	bool *mixed = NEW_N(a, bool, from->classes.n);
	uint32_t rows = from->n;

	for (uint32_t row = 0; row < from->n; row++) {
		const struct sql_tally *t = &tallies[from->classes.of[row]];

		if (to[row] != to[t->row] && !mixed[t->id]) {
			mixed[t->id] = true;
			rows -= t->count;
		}
	}
	return (double)rows / from->n;
}

static void
common_combinations(struct extending *e, struct arena *a,
    const struct sql_vector *all, struct sql_tally *t)
{
	const struct sql_analysis *x = e->keys.x;
	const struct sql_vector *keys = e->keys.vectors;
	uint32_t n_keys = e->out->n_keys, width = 0, n = 0, most;
	float *frequencies, *bases;
	struct val *values;

	for (uint32_t i = 0; i < all->classes.n; i++) {
		bool wide = false;

		for (uint32_t k = 0; k < n_keys; k++)
			wide |= sql_value_is_wide(keys[k].values[t[i].row]);
		if (!wide)
			t[n++] = t[i];
	}
	sql_sort_tallies(t, n);
	for (uint32_t k = 0; k < n_keys; k++)
		width += sql_value_width(keys[k].values[t->row]);
	most = sql_list_length(x, e->target, width);
	if (n > most)
		n = all->n < all->total
			? sql_count_common(t, most, all->n, all->distinct)
			: most;
	e->out->n_common = n;
	e->out->common = values = NEW_N(x->arena, struct val, n * n_keys + 1);
	e->out->frequencies = frequencies = NEW_N(x->arena, float, n + 1);
	e->out->base_frequencies = bases = NEW_N(x->arena, float, n + 1);
	for (uint32_t i = 0; i < n; i++) {
		frequencies[i] = (float)((double)t[i].count / all->n);
		bases[i] = 1;
	}
	for (uint32_t k = 0; k < n_keys; k++) {
		const struct sql_vector *v = &keys[k];
		const struct sql_tally *own =
		    sql_tally_classes(a, v->classes, v->n);

		for (uint32_t i = 0; i < n; i++) {
			values[i * n_keys + k] =
			    val_copy(x->arena, v->values[t[i].row]);
			bases[i] *= (float)own[v->classes.of[t[i].row]].count /
				    (float)v->n;
		}
	}
}

/* Handles a set of keys, whose classes are `v`, and the sets that add keys from
 * `next` on. */
static void
visit_set(struct extending *e, uint32_t set, uint32_t next,
    const struct sql_vector *v)
{
	struct arena *a = arena_new(e->keys.arena, "set of keys");
	struct sql_tally *tallies = sql_tally_classes(a, v->classes, v->n);
	const struct sql_vector *keys = e->keys.vectors;
	uint32_t n_keys = e->out->n_keys;

	e->distinct[set] = sql_distinct_form(v->distinct, v->total);
	for (uint32_t to = 0;
	     e->kinds & CL_STATISTICS_DEPENDENCIES && to < n_keys; to++) {
		double degree = set >> to & 1 ? 0
					      : degree_of(a, v, tallies,
						    keys[to].classes.of);

		if (degree > 0)
			e->dependencies[e->out->n_dependencies++] =
			    (struct sql_dependency){set, to, degree};
	}
	if (e->kinds & CL_STATISTICS_COMMON && set == (1u << n_keys) - 1)
		common_combinations(e, a, v, tallies);
	for (; next < n_keys; next++) {
		struct sql_vector more;

		arena_reset(a);
		more = combine(a, v, &keys[next]);
		visit_set(e, set | 1u << next, next + 1, &more);
	}
	arena_free(a);
}

struct err *
sql_analyze_extended(const struct sql_analysis *x, struct arena *scratch,
    const struct cl_statistics *def, struct sql_extended_statistics *out)
{
	struct extending e = {.kinds = def->kinds,
	    .target = sql_target_of(x->how, def->target),
	    .out = out};
	uint32_t n = def->keys.n_columns;
	struct sql_extended_key *keys =
	    NEW_N(x->arena, struct sql_extended_key, n);

	ASSERT(n <= SQL_EXTENDED_KEYS_MAX);
	if (!e.target || !open_keys(&e.keys, x, scratch, &def->keys))
		return NULL;
	TRY(compute_keys(&e.keys, e.target));
	if (!e.keys.n)
		return NULL;
	e.distinct = NEW_N(x->arena, double, 1u << n);
	e.dependencies = NEW_N(x->arena, struct sql_dependency, n << n);
	*out = (struct sql_extended_statistics){def->id, n, keys,
	    def->keys.n_inputs, def->keys.inputs,
	    .distinct = def->kinds & CL_STATISTICS_DISTINCT ? e.distinct : NULL,
	    .dependencies = e.dependencies};
	for (uint32_t i = 0; i < n; i++) {
		keys[i] = (struct sql_extended_key){def->keys.columns[i].column,
		    def->keys.columns[i].expr, e.keys.expressions[i]};
		visit_set(&e, 1u << i, i + 1, &e.keys.vectors[i]);
	}
	return NULL;
}
