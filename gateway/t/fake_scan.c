/* Which rows of a fake node's store a scan finds, and in which order. */
#include <stdlib.h>

#include "cluster/shape.h"
#include "expr/expr.h"
#include "expr/index.h"
#include "expr/table.h"
#include "gateway/t/fake_node.h"

/* What a row's key is in the answer, and in *order what it is sorted by; false
 * when the index leaves it out. */
static bool
scan_key(struct fake_scan *s, const struct fake_row *row, uint16_t slot,
    struct str *key, struct str *order)
{
	struct str pk = str_skip(row->key, CL_KEY_PREFIX);
	struct ex_index *x;
	struct buf b;
	bool has;

	*key = row->key;
	*order = pk;
	if (!s->index)
		return true;
	buf_init(&b, s->arena);
	cl_key_prefix(&b, s->index->id, slot);
	if (ex_index_open(s->arena,
		cl_catalog_table(s->store->catalog, s->m->table), s->index,
		&x) ||
	    ex_index_row_key(s->arena, x, pk, row->value, &b, &has))
		abort();
	buf_be16(&b, (uint16_t)pk.len);
	*key = buf_view(&b);
	*order = str_of(b.p + CL_KEY_PREFIX, b.len - CL_KEY_PREFIX - 2);
	return has;
}

static int
by_pk(const void *x, const void *y)
{
	const struct cl_row *a = x, *b = y;

	return str_cmp(
	    str_skip(a->key, CL_KEY_PREFIX), str_skip(b->key, CL_KEY_PREFIX));
}

static bool
scan_passes(struct fake_scan *s, const struct fake_row *row)
{
	const struct cl_table *t =
	    cl_catalog_table(s->store->catalog, s->m->table);
	uint32_t *ids = NEW_N(s->arena, uint32_t, s->m->n_columns + 1);
	struct val *vals = NEW_N(s->arena, struct val, s->m->n_columns + 1);
	struct ex_ctx ctx = {.arena = s->arena, .env = &ex_env_default};
	struct expr *filter;
	bool yes = false;

	if (!s->m->filter.len)
		return true;
	for (uint32_t i = 0; i < s->m->n_columns; i++)
		ids[i] = s->m->columns[i].id;
	ctx.row = vals;
	ctx.n_row = s->m->n_columns;
	if (ex_decode(s->arena, s->m->filter, &filter) ||
	    ex_table_read(s->arena, t, str_skip(row->key, CL_KEY_PREFIX),
		row->value, ids, s->m->n_columns, vals) ||
	    ex_test(&ctx, filter, &yes))
		abort();
	return yes;
}

static bool
scan_among(const struct fake_scan *s, struct str order)
{
	const struct cl_scan_among *m = s->among;
	bool in = !m;

	for (uint32_t i = 0; m && i < m->n_ranges && !in; i++)
		in = str_cmp(order, m->ranges[i].start) >= 0 &&
		     (!m->ranges[i].end.len ||
			 str_cmp(order, m->ranges[i].end) < 0);
	return in;
}

static bool
is_ranged(const struct fake_scan *s)
{
	return s->m->n_slots && s->m->slots[0].slot & CL_SLOT_INTERLEAVED;
}

bool
fake_scan_group(const struct fake_scan *s, uint16_t range, uint16_t *group)
{
	const struct cl_placement *p =
	    cl_catalog_placement(s->store->catalog, s->m->placement);
	struct cl_span span = cl_range_span(range);

	if (!p || !p->ranged)
		return true;
	*group = cl_group_of(span.first, p->n_slots);
	return cl_span_covers(cl_group_span(p, *group), span);
}

void
fake_scan_slot(struct fake_scan *s, uint16_t range)
{
	const struct fake_store *store = s->store;

	for (size_t i = 0; i < store->n_rows; i++) {
		const struct fake_row *row = &store->rows[i];
		uint32_t table;
		uint16_t at;
		struct str pk, key, order;

		if (!cl_key_split(row->key, &table, &at, &pk) ||
		    table != s->m->table ||
		    !cl_span_has(cl_range_span(range), at) ||
		    ((is_ranged(s) || range == s->m->slots[0].slot) &&
			str_cmp(pk, s->m->after) <= 0) ||
		    !scan_key(s, row, at, &key, &order) ||
		    str_cmp(order, s->m->start) < 0 ||
		    (s->m->end.len && str_cmp(order, s->m->end) >= 0) ||
		    !scan_among(s, order) || !scan_passes(s, row))
			continue;
		s->rows[s->n++] = (struct cl_row){key, row->value};
	}
}

static int
by_indexed_pk(const void *x, const void *y)
{
	struct str pk[2];

	for (int i = 0; i < 2; i++) {
		struct str key = ((const struct cl_row *)(i ? y : x))->key;
		struct cur c = cur_of(str_skip(key, key.len - 2));
		size_t len = cur_be16(&c);

		pk[i] = str_of(key.p + key.len - 2 - len, len);
	}
	return str_cmp(pk[0], pk[1]);
}

void
fake_scan_order(struct fake_scan *s)
{
	if (!(s->m->flags & CL_SCAN_ORDERED)) {
		if (is_ranged(s))
			qsort(s->rows, s->n, sizeof *s->rows,
			    s->index ? by_indexed_pk : by_pk);
		return;
	}
	qsort(s->rows, s->n, sizeof *s->rows, by_pk);
	for (uint32_t i = 0; s->m->flags & CL_SCAN_REVERSE && i < s->n / 2;
	     i++) {
		struct cl_row r = s->rows[i];

		s->rows[i] = s->rows[s->n - 1 - i];
		s->rows[s->n - 1 - i] = r;
	}
}

void
fake_scan_page(const struct fake_scan *s, struct cl_row *rows, uint32_t n)
{
	if (!s->index || is_ranged(s) || (s->m->flags & CL_SCAN_ORDERED))
		return;
	for (uint32_t from = 0, to = 0; from < n; from = to) {
		struct str slot = str_of(rows[from].key.p, CL_KEY_PREFIX);

		while (to < n && str_has_prefix(rows[to].key, slot))
			to++;
		qsort(rows + from, to - from, sizeof *rows, by_pk);
	}
}
