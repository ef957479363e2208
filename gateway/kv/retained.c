#include "gateway/kv/retained.h"

#include "base/map.h"
#include "cluster/system_column.h"
#include "gateway/kv/snapshot.h"

#define RETAINED_BYTES (4u << 20)
/* What a row takes besides its key and value, with its entry in the map. */
#define ROW_OVERHEAD 96u

struct gw_retained {
	struct arena *arena;
	const struct gw_stmt *stmt;
	struct gw_retained_rows *tables;
	size_t bytes;
	bool whole;
};

/* The key and the value follow. */
struct row {
	struct row *next; /* in the order of the scans */
	uint32_t key_len, value_len;
	char bytes[];
};

struct gw_retained_rows {
	struct gw_retained *owner;
	struct gw_retained_rows *next;
	const struct cl_table *table;
	cl_stamp snapshot; /* 0 before the first row */
	bool whole;
	uint32_t *columns; /* that the rows have, unless they are whole */
	uint32_t n_columns;
	struct row *first, **end;
	/* Lookups mostly come in the order of the scan. The map is filled only
	 * when one does not. */
	struct row **expected, **unmapped;
	struct map *by_key;
};

void
gw_retained_enable(struct gw_source *src, bool whole)
{
	src->retained = NEW(src->arena, struct gw_retained);
	*src->retained = (struct gw_retained){
	    .arena = src->arena, .stmt = src->stmt, .whole = whole};
}

static bool
is_sent(const struct sql_scan_req *what, uint32_t id)
{
	for (uint32_t i = 0; i < what->n_columns; i++)
		if (what->columns[i] == id &&
		    (i >= 64 || !(what->unsent >> i & 1)))
			return true;
	return false;
}

static struct gw_retained_rows *
rows_of(const struct gw_retained *all, const struct cl_table *t)
{
	struct gw_retained_rows *r = all ? all->tables : NULL;

	while (r && r->table != t)
		r = r->next;
	return r;
}

static struct gw_retained_rows *
rows_new(struct gw_retained *all, const struct sql_scan_req *what)
{
	struct gw_retained_rows *r = NEW(all->arena, struct gw_retained_rows);

	*r = (struct gw_retained_rows){.owner = all,
	    .next = all->tables,
	    .table = what->table,
	    .whole = all->whole && !what->program && (what->limit || what->few),
	    .columns = NEW_N(all->arena, uint32_t, what->n_columns)};
	r->end = r->expected = r->unmapped = &r->first;
	for (uint32_t i = 0; i < what->n_columns; i++)
		if (is_sent(what, what->columns[i]))
			r->columns[r->n_columns++] = what->columns[i];
	return all->tables = r;
}

/* The first scan of a table decides which columns its retained rows have. */
struct gw_retained_rows *
gw_retained_for_scan(
    struct gw_source *src, const struct sql_scan_req *what, bool *whole)
{
	struct gw_retained *all = src->retained;
	struct gw_retained_rows *r;

	*whole = false;
	if (!all || all->bytes >= RETAINED_BYTES || !what->in_snapshot ||
	    !src->stmt->snapshot || what->count_only ||
	    what->table->series.window_us || !is_sent(what, CL_COLUMN_CTID))
		return NULL;
	r = rows_of(all, what->table);
	if (!r)
		r = rows_new(all, what);
	if (r->whole) {
		*whole = !what->program && (what->limit || what->few);
		return *whole ? r : NULL;
	}
	for (uint32_t i = 0; i < r->n_columns; i++)
		if (!is_sent(what, r->columns[i]))
			return NULL;
	return r;
}

bool
gw_retained_add(struct gw_retained_rows *r, struct str *key, struct str *value)
{
	struct gw_retained *all = r->owner;
	const struct gw_snapshot *snap = all->stmt->snapshot;
	struct row *row;

	all->bytes += key->len + value->len + ROW_OVERHEAD;
	if (all->bytes > RETAINED_BYTES || !snap || !key->len || !value->len ||
	    (r->first && r->snapshot != snap->kept.stamp))
		return false;
	r->snapshot = snap->kept.stamp;
	row = arena_alloc_raw(all->arena, sizeof *row + key->len + value->len);
	*row = (struct row){NULL, (uint32_t)key->len, (uint32_t)value->len};
	key->p = memcpy(row->bytes, key->p, key->len);
	value->p = memcpy(row->bytes + key->len, value->p, value->len);
	*r->end = row;
	r->end = &row->next;
	return true;
}

static bool
has_column(const struct gw_retained_rows *r, uint32_t id)
{
	if (r->whole || cl_is_system_column(id))
		return true;
	for (uint32_t i = 0; i < r->n_columns; i++)
		if (r->columns[i] == id)
			return true;
	return cl_table_in_key(r->table, id) &&
	       ex_type(cl_table_column_id(r->table, id)->type)->key_exact;
}

struct gw_retained_rows *
gw_retained_for_get(
    const struct gw_source *src, const struct sql_read *what, cl_stamp snapshot)
{
	struct gw_retained_rows *r = rows_of(src->retained, what->table);

	if (!r || !snapshot || r->snapshot != snapshot)
		return NULL;
	for (uint32_t i = 0; i < what->n_columns; i++)
		if (!has_column(r, what->columns[i]))
			return NULL;
	return r;
}

static struct str
key_of(const struct row *row)
{
	return str_of(row->bytes, row->key_len);
}

static struct row *
search(struct gw_retained_rows *r, struct str key)
{
	if (!r->by_key)
		r->by_key = map_new(r->owner->arena);
	for (; *r->unmapped; r->unmapped = &(*r->unmapped)->next)
		map_put(r->by_key, key_of(*r->unmapped), *r->unmapped);
	return map_get(r->by_key, key);
}

struct str
gw_retained_find(struct gw_retained_rows *r, struct str key)
{
	struct row *row = *r->expected;

	if (!row || !str_eq(key_of(row), key))
		row = search(r, key);
	if (!row)
		return STR_NONE;
	r->expected = &row->next;
	return str_of(row->bytes + row->key_len, row->value_len);
}
