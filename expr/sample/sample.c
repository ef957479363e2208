/* A sampled row is a stored row in which each omitted value is a column of the
 * tag CL_TAG_LARGE with its size in four bytes. Such a row has CL_ROW_LARGE. */
#include "expr/sample/sample.h"

#include <math.h>
#include <xxhash.h>

#include "expr/pushdown/reader.h"

/* Expressions and inverted indexes make short values of long ones. */
#define INDEXED_WIDTH_MAX (16u << 10)
#define ROW_BYTES_MAX     (64u << 10)
#define WEIGHT_UNIT       16.0
#define WEIGHT_MAX        1e9
#define SCRATCH_MAX       (256u << 10)

static void
mark(bool *flags, uint32_t column)
{
	if (column < EX_SKETCH_COLUMNS)
		flags[column] = true;
}

struct ex_row_sample *
ex_sample_new(struct arena *a, const struct cl_catalog *c,
    const struct cl_table *t, uint32_t rows_max, size_t bytes_max)
{
	struct ex_row_sample *s = NEW(a, struct ex_row_sample);
	const struct cl_index *x;

	s->table = t;
	s->threshold = UINT64_MAX;
	s->arena = a;
	s->kept = arena_new(a, "sample");
	s->scratch = arena_new(a, "sampled row");
	s->rows_max = rows_max;
	s->bytes_max = bytes_max;
	for (uint32_t i = 0; i < t->n_pkey; i++)
		mark(s->in_key, t->pkey[i]);
	for (size_t at = 0; (x = cl_index_each(c, t->id, &at));) {
		for (uint32_t i = 0; i < x->n_inputs; i++)
			mark(s->indexed, x->inputs[i]);
		for (uint32_t i = 0; i < x->n_columns; i++)
			mark(s->indexed, x->columns[i].column);
	}
	return s;
}

/* ---- rows ---- */

static void
append(struct ex_row_sample *s, struct ex_sampled r)
{
	if (r.row.priority > s->threshold)
		return;
	r.row.key = arena_str(s->kept, r.row.key);
	r.row.value = arena_str(s->kept, r.row.value);
	s->rows = arena_more(s->arena, s->rows, s->n, &s->cap, sizeof r);
	s->rows[s->n++] = r;
	s->bytes += sizeof r + r.row.key.len + r.row.value.len;
}

void
ex_sample_lower(struct ex_row_sample *s, uint64_t threshold)
{
	struct arena *old = s->kept;
	uint32_t n = s->n;

	if (threshold >= s->threshold)
		return;
	s->threshold = threshold;
	s->kept = arena_new(s->arena, "sample");
	s->bytes = s->n = 0;
	for (uint32_t i = 0; i < n; i++)
		append(s, s->rows[i]);
	arena_free(old);
}

static void
keep(struct ex_row_sample *s, struct ex_sampled r)
{
	if (s->threshold)
		append(s, r);
	while (s->threshold && (s->n > s->rows_max || s->bytes > s->bytes_max))
		ex_sample_lower(s, s->threshold / 4 * 3);
}

static struct str
narrowed(struct ex_row_sample *s, struct str row)
{
	struct cl_row_cur it = cl_row_columns(row);
	struct cl_row_col col;
	struct buf out, size;

	buf_init(&out, s->scratch);
	buf_reserve(&out, row.len < ROW_BYTES_MAX ? row.len : ROW_BYTES_MAX);
	buf_init(&size, s->scratch);
	cl_row_begin(&out, 0);
	while (cl_row_step(&it, &col)) {
		struct ex_large large = {.size = (uint32_t)col.v.len};
		bool indexed = col.id < EX_SKETCH_COLUMNS && s->indexed[col.id];

		if (col.tag == CL_TAG_LARGE)
			(void)ex_large_get(col.v, &large);
		if (out.len < ROW_BYTES_MAX &&
		    large.size <=
			(indexed ? INDEXED_WIDTH_MAX : EX_SAMPLE_WIDTH_MAX) &&
		    (col.tag != CL_TAG_LARGE ||
			!ex_large_expand(s->scratch, &col))) {
			cl_row_col(&out, col.id, col.tag, col.v);
			continue;
		}
		size.len = 0;
		buf_le32(&size, large.size);
		cl_row_col(&out, col.id, CL_TAG_LARGE, buf_view(&size));
		out.p[1] |= CL_ROW_LARGE;
	}
	return buf_view(&out);
}

struct err *
ex_sample_read(struct arena *a, const struct ex_sampled *r,
    const struct ex_reader *reader, const uint32_t *ids, uint32_t n,
    struct val *vals)
{
	struct str row = r->row.value;
	struct cl_row_head head;
	struct cl_row_cur it;
	struct cl_row_col col;
	struct buf rest;

	if (reader && cl_row_head(row, &head) && !head.flags)
		return ex_reader_read(reader, a, r->row.key, row, vals);
	if (!cl_row_is_large(row))
		return ex_table_read(
		    a, r->table, r->row.key, row, ids, n, vals);
	buf_init(&rest, a);
	buf_reserve(&rest, row.len);
	cl_row_begin(&rest, 0);
	for (it = cl_row_columns(row); cl_row_step(&it, &col);)
		if (col.tag != CL_TAG_LARGE)
			cl_row_col(&rest, col.id, col.tag, col.v);
	TRY(ex_table_read(
	    a, r->table, r->row.key, buf_view(&rest), ids, n, vals));
	for (it = cl_row_columns(row); cl_row_step(&it, &col);)
		for (uint32_t i = 0; col.tag == CL_TAG_LARGE && i < n; i++) {
			struct cur size = cur_of(col.v);

			if (ids[i] == col.id)
				vals[i] =
				    val_int(EX_SAMPLE_OMITTED, cur_le32(&size));
		}
	return NULL;
}

/* ---- sketches ---- */

static inline struct ex_sketch *
sketch_of(struct ex_row_sample *s, uint32_t column)
{
	if (!s->sketches[column])
		s->sketches[column] = NEW(s->arena, struct ex_sketch);
	return s->sketches[column];
}

static inline void
sketch(struct ex_row_sample *s, uint32_t column, struct str bytes)
{
	struct ex_sketch *k = sketch_of(s, column);
	uint64_t hash = XXH3_64bits(bytes.p, bytes.len);
	uint8_t *reg = &k->registers[hash % EX_SKETCH_REGISTERS];
	uint8_t rank =
	    (uint8_t)(1 + __builtin_clzll(hash | EX_SKETCH_REGISTERS));

	k->repeats += (hash == k->previous) * s->last_weight;
	k->previous = hash;
	if (rank > *reg)
		*reg = rank;
}

static void
sketch_key(struct ex_row_sample *s, struct str pk)
{
	const struct cl_table *t = s->table;

	for (uint32_t i = 0; i < t->n_pkey; i++) {
		const struct cl_column *c = cl_table_column_id(t, t->pkey[i]);
		struct cur rest = cur_of(pk);
		struct val v;

		if (!c || c->flags & CL_COL_HIDDEN)
			return;
		if (i + 1 == t->n_pkey)
			rest.left = 0;
		else if (!ex_key_get(&rest, CL_KEY_ASC, s->scratch,
			     t->open ? 0 : c->type, &v))
			return;
		if (c->id < EX_SKETCH_COLUMNS)
			sketch(s, c->id, str_of(pk.p, pk.len - rest.left));
		pk = str_skip(pk, pk.len - rest.left);
	}
}

/* Flajolet's estimator, and linear counting while many registers are empty. */
double
ex_sketch_count(const struct ex_sketch *k)
{
	const double m = EX_SKETCH_REGISTERS;
	double sum = 0, empty = 0, estimate;

	for (uint32_t i = 0; i < EX_SKETCH_REGISTERS; i++) {
		sum += ldexp(1, -k->registers[i]);
		empty += !k->registers[i];
	}
	estimate = m * m / (2 * M_LN2 * sum);
	return estimate < 3 * m && empty > 0 ? m * log(m / empty) : estimate;
}

void
ex_sample_visit(
    struct ex_row_sample *s, struct str pk, struct str value, double weight)
{
	struct cl_row_head head;
	struct cl_row_cur it;
	struct cl_row_col col;
	uint64_t priority;

	if (!cl_row_head(value, &head) || head.flags & CL_ROW_TOMBSTONE ||
	    cl_is_chunk(pk))
		return;
	if (arena_bytes(s->scratch) > SCRATCH_MAX)
		arena_reset(s->scratch);
	sketch_key(s, pk);
	it = cl_row_columns(value);
	while (cl_row_step(&it, &col) && col.id < EX_SKETCH_COLUMNS)
		if (col.tag != CL_TAG_NONE && !s->in_key[col.id])
			sketch(s, col.id, col.v);
	s->total++;
	s->pairs += s->last_weight;
	s->last_weight =
	    (uint64_t)((weight < WEIGHT_MAX ? weight : WEIGHT_MAX) *
		       WEIGHT_UNIT);
	/* Hashed twice, because the first hash may decide the slot. */
	priority = XXH3_64bits(pk.p, pk.len);
	priority = XXH3_64bits_withSeed(&priority, sizeof priority, s->seed);
	if (weight != 1) {
		if (weight <= 0 || (double)priority / weight >= 0x1p64)
			return;
		priority = (uint64_t)((double)priority / weight);
	}
	if (priority <= s->threshold)
		keep(s, (struct ex_sampled){
			    s->table, {priority, pk, narrowed(s, value)}});
}

/* ---- messages ---- */

void
ex_sample_export(const struct ex_row_sample *s, struct cl_sample *out)
{
	*out = (struct cl_sample){.threshold = s->threshold,
	    .visited = s->total,
	    .pairs = s->pairs,
	    .rows = NEW_N(s->arena, struct cl_sampled_row, s->n + 1),
	    .n_rows = s->n,
	    .sketches =
		NEW_N(s->arena, struct cl_column_sketch, EX_SKETCH_COLUMNS)};
	for (uint32_t i = 0; i < s->n; i++)
		out->rows[i] = s->rows[i].row;
	for (uint32_t id = 0; id < EX_SKETCH_COLUMNS; id++) {
		const struct ex_sketch *k = s->sketches[id];

		if (k)
			out->sketches[out->n_sketches++] =
			    (struct cl_column_sketch){id, k->repeats,
				str_of(k->registers, sizeof k->registers)};
	}
}

static void
merge_sketch(struct ex_row_sample *s, const struct cl_table *from,
    const struct cl_column_sketch *in)
{
	const struct cl_column *c = cl_table_column_id(from, in->column);
	const uint8_t *registers = (const uint8_t *)in->registers.p;
	struct ex_sketch *k;

	if (c && from != s->table)
		c = cl_table_column(s->table, c->name);
	if (!c || c->id >= EX_SKETCH_COLUMNS ||
	    in->registers.len != EX_SKETCH_REGISTERS)
		return;
	k = sketch_of(s, c->id);
	k->repeats += in->repeats;
	for (uint32_t i = 0; i < EX_SKETCH_REGISTERS; i++)
		if (registers[i] > k->registers[i])
			k->registers[i] = registers[i];
}

void
ex_sample_merge(struct ex_row_sample *s, const struct cl_sample *in)
{
	ex_sample_lower(s, in->threshold);
	for (uint32_t i = 0; i < in->n_rows; i++)
		keep(s, (struct ex_sampled){s->table, in->rows[i]});
	for (uint32_t i = 0; i < in->n_sketches; i++)
		merge_sketch(s, s->table, &in->sketches[i]);
	s->pairs += in->pairs;
}

void
ex_sample_add_partition(
    struct ex_row_sample *s, const struct ex_row_sample *part)
{
	struct cl_sample in;

	ex_sample_export(part, &in);
	ex_sample_lower(s, part->threshold);
	for (uint32_t i = 0; i < part->n; i++)
		keep(s, part->rows[i]);
	for (uint32_t i = 0; i < in.n_sketches; i++)
		merge_sketch(s, part->table, &in.sketches[i]);
	s->pairs += part->pairs;
	s->total += part->total;
	s->partial |= part->partial;
}
