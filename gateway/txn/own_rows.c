#include "gateway/txn/own_rows.h"

#include "gateway/txn/overlay_int.h"

static struct gw_overlay_view
view_of(const struct gw_own_rows *own)
{
	return ((const struct gw_buffered_rows *)own)->view;
}

static uint64_t
count(const struct gw_own_rows *own, uint32_t table)
{
	return gw_overlay_count(view_of(own), table, STR_NONE, STR_NONE);
}

static bool
replaces(const struct gw_own_rows *own, uint32_t table, struct str key)
{
	return gw_overlay_find(view_of(own), table, key) != NULL;
}

static bool
next(const struct gw_own_rows *own, uint32_t table, struct cl_row *row)
{
	const struct gw_row_change *c =
	    gw_overlay_row_from(view_of(own), table, row->key, true);

	if (!c)
		return false;
	gw_overlay_paged_in(c->table->owner, gw_change_bytes(c));
	*row = (struct cl_row){c->key, c->value};
	return true;
}

struct gw_buffered_rows
gw_buffered_rows(struct gw_overlay_view view)
{
	return (struct gw_buffered_rows){
	    {gw_overlay_size(view), count, replaces, next}, view};
}

const struct sql_statistics *
gw_overlay_statistics(struct sql_source *s, const struct cl_table *t)
{
	const struct gw_overlay_source *os = gw_overlay_source_of(s);
	struct gw_buffered_rows rows = gw_buffered_rows(os->view);

	return gw_statistics_for_plan(
	    os->src.stmt, os->src.arena, t, &rows.own);
}
