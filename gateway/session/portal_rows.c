/* Rows that a portal has ready, and does not look up when they are fetched. */
#include "gateway/session/session_int.h"

struct gw_rows *
gw_rows_new(struct arena *a, uint32_t n_columns)
{
	struct gw_rows *r = NEW(a, struct gw_rows);

	r->arena = a;
	r->n_columns = n_columns;
	return r;
}

struct val *
gw_rows_add(struct gw_rows *r)
{
	if (r->n == r->cap) {
		size_t cap = r->cap ? r->cap * 2 : 16;

		r->rows = arena_grow(r->arena, r->rows,
		    r->cap * sizeof *r->rows, cap * sizeof *r->rows);
		r->cap = cap;
	}
	r->rows[r->n] = NEW_N(r->arena, struct val, r->n_columns);
	return r->rows[r->n++];
}

/* ---- what a cursor has left ---- */

static struct err *
take_row(struct gw_portal *p, struct arena *row, struct gw_rows *to, bool *more)
{
	struct val *vals, *kept;

	arena_reset(row);
	TRY(gw_portal_next(p, row, &vals));
	*more = vals != NULL;
	if (!vals)
		return NULL;
	kept = gw_rows_add(to);
	for (uint32_t i = 0; i < to->n_columns; i++)
		kept[i] = val_copy(to->arena, vals[i]);
	return arena_check(to->arena);
}

struct err *
gw_portal_keep(struct gw_session *s, struct gw_portal *p)
{
	struct arena *a, *row;
	struct gw_rows *rows;
	struct err *e = NULL;

	if (p->owns_inner)
		return gw_portal_keep(s, p->inner);
	if (!p->cursor)
		return NULL;
	a = arena_new(p->arena, "kept rows");
	arena_spill(a, &s->w->conf->spill);
	row = arena_new(p->arena, "row");
	rows = gw_rows_new(a, p->plan->n_columns);
	gw_session_begin(s, p);
	for (bool more = true; more && !e;)
		e = take_row(p, row, rows, &more);
	arena_free(row);
	if (e)
		return e;
	sql_close(p->cursor);
	p->cursor = NULL;
	p->rows = rows;
	return NULL;
}

struct err *
gw_session_keep_rows(struct gw_session *s, struct gw_portal *now, bool all)
{
	struct str name;
	void *value;
	size_t at = 0;
	struct err *e = NULL;

	while (!e && map_next(s->portals, &at, &name, &value)) {
		struct gw_portal *p = value;

		if (p->kept && (all || p->hold))
			e = gw_portal_keep(s, p);
	}
	if (!e && all && s->unnamed_portal)
		e = gw_portal_keep(s, s->unnamed_portal);
	s->stmt = &now->stmt;
	return e ? err_copy(now->arena, e) : NULL;
}
