/* Decodes a sample, and assembles the statistics of its table. */
#include "sql/analyze/analyze_int.h"

#include <stdlib.h>

#include "base/guard.h"
#include "cluster/catalog_link.h"
#include "cluster/oid.h"
#include "cluster/options.h"
#include "expr/pushdown/reader.h"
#include "sql/sql.h"

#define ROWS_PER_TARGET  300u
#define ROWS_MAX         150000u
#define VALUES_MAX       1000000u /* rows times columns */
#define KEPT_ROWS        300u
#define KEPT_BYTES       (64u << 10) /* of one column */
#define LISTS_PER_COLUMN 3u

struct run {
	struct sql_analysis x;
	struct arena *arena;
	struct ex_row_sample *sample;
	struct str stored;
};

double
sql_storage_number(struct str options, const char *name, double absent)
{
	struct str key, value;

	while (cl_options_next(&options, &key, &value)) {
		char text[64] = "", *end;
		double number;

		if (!str_eq(key, str_c(name)) || value.len >= sizeof text)
			continue;
		memcpy(text, value.p, value.len);
		number = strtod(text, &end);
		if (end == text)
			return strchr("tTyY", *text) ||
			       str_ieq(value, STR("on"));
		return number;
	}
	return absent;
}

/* As ex_table_read presents the values. */
static uint32_t
type_of(const struct cl_column *c)
{
	return c->flags & CL_COL_MIXED || c->type == EX_UNKNOWN ? EX_TEXT
								: c->type;
}

static bool
is_wanted(const struct sql_analyze *how, const struct cl_column *c)
{
	bool listed = !how->n_columns;

	if (!c || !sql_column_visible(c) || c->is_virtual)
		return false;
	for (uint32_t i = 0; i < how->n_columns; i++)
		listed |= str_eq(c->name, str_c(how->columns[i]));
	return listed && sql_target_of(how, c->statistics);
}

uint32_t
sql_analyze_rows(const struct sql_analyze *how, const struct cl_table *t)
{
	uint32_t target = 1, most = VALUES_MAX / (t->n_columns + 1);
	const struct cl_statistics *def;
	const struct cl_index *x;

	for (uint32_t i = 0; i < t->n_columns; i++)
		if (is_wanted(how, &t->columns[i]) &&
		    sql_target_of(how, t->columns[i].statistics) > target)
			target = sql_target_of(how, t->columns[i].statistics);
	for (size_t at = 0;
	     (def = cl_statistics_each(how->catalog, cl_table_oid(t), &at));)
		if (sql_target_of(how, def->target) > target)
			target = sql_target_of(how, def->target);
	for (size_t at = 0; (x = cl_index_each(how->catalog, t->id, &at));)
		for (uint32_t i = 0; i < x->n_columns; i++)
			if (x->columns[i].statistics > target)
				target = x->columns[i].statistics - 1;
	most = most < ROWS_MAX ? most : ROWS_MAX;
	return target <= most / ROWS_PER_TARGET ? target * ROWS_PER_TARGET
						: most;
}

/* ---- decoding ---- */

static int
by_key(const void *left, const void *right)
{
	const struct ex_sampled *x = left, *y = right;

	if (x->table != y->table)
		return x->table->id < y->table->id ? -1 : 1;
	return str_cmp(x->row.key, y->row.key);
}

/* Lists the ids that the visible columns of t have in t or in a partition.
 * Returns 0 while ALTER TABLE has changed only one of the two. */
static uint32_t
list_ids(const struct cl_table *t, const struct cl_table *from, uint32_t *ids)
{
	uint32_t n = 0;

	for (uint32_t i = 0; i < t->n_columns; i++) {
		const struct cl_column *c = &t->columns[i];

		if (!sql_column_visible(c))
			continue;
		if (from != t)
			c = cl_table_column(from, c->name);
		if (!c || c->type != t->columns[i].type)
			return 0;
		ids[n++] = c->id;
	}
	return n;
}

/* Leaves out rows that were sampled twice, and unreadable ones. */
static void
decode_rows(struct run *r)
{
	const struct cl_table *t = r->x.table;
	uint32_t *ids = NEW_N(r->arena, uint32_t, t->n_columns + 1), n = 0;
	struct val *vals = NEW_N(r->arena, struct val, t->n_columns + 1);
	struct ex_sampled *rows = r->sample->rows;
	const struct ex_reader *reader = NULL;

	if (r->sample->n)
		guard_sort(rows, r->sample->n, sizeof *rows, by_key);
	for (uint32_t i = 0; i < r->sample->n; i++) {
		guard_poll();
		if (!i || rows[i].table != rows[i - 1].table) {
			n = list_ids(t, rows[i].table, ids);
			reader = t->open ? NULL
					 : ex_reader_new(r->arena,
					       rows[i].table, ids, n, NULL);
		}
		if (!n || (i && !by_key(&rows[i], &rows[i - 1])) ||
		    ex_sample_read(r->arena, &rows[i], reader, ids, n, vals))
			continue;
		for (uint32_t c = 0, k = 0; c < t->n_columns; c++) {
			struct sql_vector *v = &r->x.columns[c];

			if (v->values)
				v->values[v->n++] = vals[k++];
		}
		r->x.n++;
	}
}

static void
make_vectors(struct run *r)
{
	const struct ex_row_sample *s = r->sample;
	const struct cl_table *t = s->table;

	r->x.total = (double)(s->total > s->n ? s->total : s->n);
	r->x.columns = NEW_N(r->arena, struct sql_vector, t->n_columns + 1);
	for (uint32_t i = 0; i < t->n_columns; i++) {
		const struct cl_column *c = &t->columns[i];

		if (sql_column_visible(c))
			r->x.columns[i] =
			    (struct sql_vector){type_of(c), c->collation,
				arena_alloc_raw(
				    r->arena, (s->n + 1) * sizeof(struct val)),
				.total = r->x.total,
				.sketch = c->id < EX_SKETCH_COLUMNS
					      ? s->sketches[c->id]
					      : NULL};
	}
	decode_rows(r);
}

/* ---- assembling ---- */

/* Takes one row from each of n equal stretches, the same for all columns. */
static const struct val *
keep_rows(const struct sql_analysis *x, const struct sql_vector *v, uint32_t n)
{
	struct val *kept = NEW_N(x->arena, struct val, n);
	size_t bytes = 0;

	for (uint64_t i = 0; i < n; i++) {
		uint64_t from = i * v->n / n, to = (i + 1) * v->n / n;
		uint64_t random = x->sample->rows[from].row.priority >> 12;

		kept[i] = v->values[from + random % (to - from)];
		bytes += 1 + sql_value_width(kept[i]);
		if (kept[i].type == EX_SAMPLE_OMITTED || bytes > x->budget ||
		    bytes > KEPT_BYTES)
			return NULL;
	}
	return kept;
}

static struct err *
add_columns(const struct sql_analysis *x, struct sql_statistics *s)
{
	const struct cl_table *t = x->table;
	const char *option =
	    t->partitioning.strategy ? "n_distinct_inherited" : "n_distinct";
	struct sql_column_statistics *list =
	    NEW_N(x->arena, struct sql_column_statistics, t->n_columns + 1);

	s->columns = list;
	for (uint32_t i = 0; i < t->n_columns; i++) {
		const struct cl_column *c = &t->columns[i];
		const struct sql_column_statistics *old =
		    sql_statistics_column(x->how->previous, c->id);
		struct sql_column_statistics *out = &list[s->n_columns];
		double declared = sql_storage_number(c->options, option, 0);

		if (is_wanted(x->how, c))
			TRY(sql_analyze_vector(x, x->arena, &x->columns[i],
			    sql_target_of(x->how, c->statistics),
			    &out->values));
		else if (old)
			out->values = old->values;
		else
			continue;
		if (declared >= -1 && declared != 0)
			out->values.distinct = declared;
		out->column = c->id;
		out->sample = keep_rows(x, &x->columns[i], s->n_sample);
		s->n_columns++;
	}
	return NULL;
}

static struct err *
add_indexes(const struct sql_analysis *x, struct sql_statistics *s)
{
	const struct cl_catalog *c = x->how->catalog;
	struct arena *scratch = arena_new(x->arena, "index");
	struct sql_index_statistics *list =
	    NEW_N(x->arena, struct sql_index_statistics,
		cl_linked_count(c, CL_LINK_INDEXES, x->table->id) + 1);
	const struct cl_index *index;

	s->indexes = list;
	for (size_t at = 0; (index = cl_index_each(c, x->table->id, &at));) {
		const struct sql_index_statistics *old =
		    sql_statistics_index(x->how->previous, index->id);

		if (old)
			list[s->n_indexes++] = *old;
		else if (!x->how->n_columns && index->state != CL_INDEX_FAILED)
			TRY(sql_analyze_index(
			    x, scratch, index, &list[s->n_indexes++]));
		arena_reset(scratch);
	}
	return NULL;
}

static struct err *
add_extended(const struct sql_analysis *x, struct sql_statistics *s)
{
	const struct cl_catalog *c = x->how->catalog;
	const struct sql_statistics *old = x->how->previous;
	struct arena *scratch = arena_new(x->arena, "extended statistics");
	uint32_t oid = cl_table_oid(x->table);
	struct sql_extended_statistics *list =
	    NEW_N(x->arena, struct sql_extended_statistics,
		cl_linked_count(c, CL_LINK_ATTACHED, oid) + 1);
	const struct cl_statistics *def;

	s->extended = list;
	for (size_t at = 0; (def = cl_statistics_each(c, oid, &at));) {
		struct sql_extended_statistics *out = &list[s->n_extended];

		TRY(sql_analyze_extended(x, scratch, def, out));
		for (uint32_t i = 0; !out->id && old && i < old->n_extended;
		     i++)
			if (old->extended[i].id == def->id)
				*out = old->extended[i];
		s->n_extended += out->id != 0;
		arena_reset(scratch);
	}
	return NULL;
}

/* The budget goes by typical widths, so the result can still be too large. It
 * is then computed again with shorter lists. */
static struct err *
compute(void *arg)
{
	struct run *r = arg;
	struct sql_analysis *x = &r->x;

	make_vectors(r);
	x->budget = SQL_STATISTICS_BYTES_MAX / LISTS_PER_COLUMN /
		    (x->table->n_columns + 1);
	for (; x->budget; x->budget /= 4, arena_reset(x->arena)) {
		struct sql_statistics s = {.rows = (uint64_t)x->total,
		    .sampled = x->n,
		    .n_sample = x->n < KEPT_ROWS ? x->n : KEPT_ROWS};

		if (x->n) {
			TRY(add_columns(x, &s));
			TRY(add_indexes(x, &s));
			TRY(add_extended(x, &s));
		}
		r->stored = sql_statistics_encode(x->arena, &s);
		if (r->stored.len <= SQL_STATISTICS_BYTES_MAX)
			return x->how->check(x->how->arg, r->arena);
	}
	return ERR(r->arena, ERRCODE_PROGRAM_LIMIT_EXCEEDED,
	    "the statistics are too large");
}

struct err *
sql_analyze(struct arena *a, const struct sql_analyze *how,
    struct ex_row_sample *sample, struct str *out)
{
	struct arena *work = arena_new(a, "analysis");
	struct run r = {{arena_new(work, "statistics"), how, sample->table,
			    .sample = sample},
	    work, sample, STR_NONE};
	struct guard g = {work, how->check, how->arg, false};
	const struct guard *ambient = guard_state.ambient;
	struct err *e;

	guard_state.ambient = &g;
	e = guard_run(&g, compute, &r);
	guard_state.ambient = ambient;
	e = e ? err_copy(a, e) : NULL;
	*out = e ? STR_NONE : arena_str(a, r.stored);
	arena_free(work);
	return e;
}

/* ---- later changes of the table ---- */

static bool
column_fits(const struct cl_table *t, const struct sql_column_statistics *s)
{
	const struct cl_column *c = cl_table_column_id(t, s->column);

	return c && sql_column_visible(c) && type_of(c) == s->values.type &&
	       c->collation == s->values.collation;
}

static bool
extended_fits(const struct cl_catalog *c, const struct cl_table *t,
    const struct sql_extended_statistics *s)
{
	const struct cl_object *o = cl_find(c, CL_STATISTICS, s->id);
	bool fits = o && o->u.statistics.keys.n_columns == s->n_keys;

	for (uint32_t i = 0; fits && i < s->n_keys; i++) {
		const struct cl_column *col =
		    cl_table_column_id(t, s->keys[i].column);

		fits =
		    str_eq(s->keys[i].expr,
			o->u.statistics.keys.columns[i].expr) &&
		    (!col || !s->n_common || s->common[i].type == type_of(col));
	}
	return fits;
}

const struct sql_statistics *
sql_statistics_fit(struct arena *a, const struct sql_statistics *s,
    const struct cl_catalog *c, const struct cl_table *t)
{
	struct sql_column_statistics *columns;
	struct sql_extended_statistics *extended;
	struct sql_statistics *copy;
	bool fits = true;

	for (uint32_t i = 0; i < s->n_columns; i++)
		fits = fits && column_fits(t, &s->columns[i]);
	for (uint32_t i = 0; i < s->n_extended; i++)
		fits = fits && extended_fits(c, t, &s->extended[i]);
	if (fits)
		return s;
	copy = arena_dup(a, s, sizeof *s);
	copy->columns = columns =
	    NEW_N(a, struct sql_column_statistics, s->n_columns + 1);
	copy->extended = extended =
	    NEW_N(a, struct sql_extended_statistics, s->n_extended + 1);
	copy->n_columns = copy->n_extended = 0;
	for (uint32_t i = 0; i < s->n_columns; i++)
		if (column_fits(t, &s->columns[i]))
			columns[copy->n_columns++] = s->columns[i];
	for (uint32_t i = 0; i < s->n_extended; i++)
		if (extended_fits(c, t, &s->extended[i]))
			extended[copy->n_extended++] = s->extended[i];
	return copy;
}
