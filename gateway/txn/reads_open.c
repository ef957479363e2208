/* What is read of an open table without any row: that it has no other columns,
 * and no other types in them, than the statement was bound with.  A column that
 * nobody wrote is NULL before anything is asked, and a key is looked for in the
 * types that it is known to have; so no row or range says what was missed.
 *
 * Whoever writes has the catalog told first.  If that has no news of the table
 * there is no row that could have been missed.  If it has, they may be the
 * transaction's own, or of a write that failed: the rows decide. */
#include "gateway/txn/reads_int.h"

/* In the place of a type: there was no such column; it had several. */
#define NO_TYPE  0u
#define ANY_TYPE UINT32_MAX

static uint32_t
type_of(const struct cl_column *c)
{
	if (c->flags & (CL_COL_HIDDEN | CL_COL_DROPPED))
		return NO_TYPE;
	return c->flags & CL_COL_MIXED ? ANY_TYPE : c->type;
}

/* What statements that knew the one and the other have all reckoned with. */
static uint32_t
narrower(uint32_t x, uint32_t y)
{
	if (x == y || y == ANY_TYPE)
		return x;
	return x == ANY_TYPE ? y : NO_TYPE;
}

void
gw_reads_shape(struct gw_reads *r, const struct cl_table *t)
{
	struct gw_read_shape *x = map_get(r->shapes, MAP_KEY(&t->id));

	ASSERT(t->open);
	if (!x) {
		x = NEW(r->arena, struct gw_read_shape);
		x->table = t->id;
		x->n = t->next_column;
		x->types = NEW_N(r->arena, uint32_t, x->n);
		for (uint32_t id = 0; id < x->n; id++)
			x->types[id] = ANY_TYPE;
		map_put(r->shapes, MAP_KEY(&t->id), x);
	}
	for (uint32_t id = 0; id < x->n; id++) {
		const struct cl_column *c = cl_table_column_id(t, id);

		x->types[id] = narrower(x->types[id], c ? type_of(c) : NO_TYPE);
	}
}

static bool
foresees(const struct gw_read_shape *x, uint32_t column, uint32_t type)
{
	uint32_t known = column < x->n ? x->types[column] : NO_TYPE;

	return type == NO_TYPE || known == ANY_TYPE || known == type;
}

struct sql_scan_req
gw_shape_news(
    const struct gw_read_shape *x, struct arena *a, const struct cl_table *now)
{
	uint32_t *ids = NEW_N(a, uint32_t, now->n_columns + 1);
	struct sql_scan_req news = {.table = now, .columns = ids};

	ASSERT(now->id == x->table);
	for (uint32_t i = 0; i < now->n_columns; i++)
		if (!foresees(x, now->columns[i].id, type_of(&now->columns[i])))
			ids[news.n_columns++] = now->columns[i].id;
	return news;
}

static bool
row_fits(const struct gw_read_shape *x, const struct sql_scan_req *news,
    const struct sql_row *row)
{
	for (uint32_t i = 0; i < news->n_columns; i++)
		if (!row->stored[i].null &&
		    !foresees(x, news->columns[i], row->stored[i].type))
			return false;
	return true;
}

struct err *
gw_shape_fits(const struct gw_read_shape *x, struct sql_source *src,
    struct arena *a, const struct sql_scan_req *news, bool *fits)
{
	struct arena *row_arena = arena_new(a, "row");
	struct sql_scan *sc;
	struct err *e = NULL;
	bool more = true;

	*fits = true;
	TRY(src->ops->scan_open(src, a, news, &sc));
	for (uint64_t n = 1; !e && more && *fits; n++) {
		struct sql_row row;

		arena_reset(row_arena);
		e = src->ops->scan_next(sc, row_arena, &row, &more);
		if (!e && more)
			*fits = n < news->limit && row_fits(x, news, &row);
	}
	if (e)
		e = err_copy(a, e);
	src->ops->scan_close(sc);
	arena_free(row_arena);
	return e;
}
