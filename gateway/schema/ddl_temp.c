/* What the nodes and the commit protocol do for permanent tables, and the
 * session has to do for its temporary ones: building indexes, and ON COMMIT. */
#include "expr/index.h"
#include "expr/table.h"
#include "gateway/schema/checks.h"
#include "gateway/schema/ddl_int.h"
#include "gateway/txn/temp.h"
#include "gateway/worker/catalog.h"

/* ---- building an index ---- */

struct build {
	struct gw_stmt *stmt;
	struct arena *row; /* reset for each row */
	const struct cl_table *table;
	const struct cl_index *index;
	struct ex_index *keys;
};

/* A primary key that is added has just made its columns NOT NULL. */
static struct err *
check_not_null(const struct build *b, const struct gw_temp_row *row)
{
	for (uint32_t i = 0; i < b->index->n_columns; i++) {
		const struct cl_column *c =
		    cl_table_column_id(b->table, b->index->columns[i].column);
		struct val v;

		if (!c || !(c->flags & CL_COL_NOT_NULL))
			continue;
		TRY(ex_table_read(
		    b->row, b->table, row->key, row->value, &c->id, 1, &v));
		if (v.null)
			return gw_column_has_nulls(b->row, b->table, c);
	}
	return NULL;
}

/* Scans compute index keys as they need them; only entries are stored. */
static struct err *
index_row(const struct build *b, const struct gw_temp_row *row)
{
	struct gw_temp *temp = b->stmt->temp;
	struct ex_entry entry;
	struct buf key, value;
	bool in;

	TRY(gw_stmt_breathe(b->stmt, b->row));
	buf_init(&key, b->row);
	TRY(ex_index_row_key(b->row, b->keys, row->key, row->value, &key, &in));
	if (!b->index->entries)
		return NULL;
	TRY(check_not_null(b, row));
	TRY(ex_index_row_entry(b->row, b->keys, row->key, row->value, &entry));
	if (!entry.in)
		return NULL;
	if (gw_temp_has(temp, b->index->id, entry.key))
		return gw_index_duplicate(b->row, b->index, entry.vals);
	buf_init(&value, b->row);
	TRY(ex_table_row(
	    b->row, b->index->entries, entry.vals, SIZE_MAX, &value));
	return gw_temp_put(temp, b->index->id, entry.key, buf_view(&value));
}

struct err *
gw_temp_index_build(struct gw_stmt *s, struct arena *a, uint32_t id)
{
	struct cl_catalog *c = gw_catalog_retain(gw_temp_newest(s), a);
	struct cl_object built = *cl_find(c, CL_INDEX, id);
	const struct cl_object *list = &built;
	struct build b = {.stmt = s,
	    .row = arena_new(a, "row"),
	    .table = cl_catalog_table(c, built.u.index.table),
	    .index = cl_catalog_index(c, id)};
	struct gw_temp_cursor rows = gw_temp_cursor(s->temp, b.table->id);
	struct gw_temp_row row;

	TRY(ex_index_open(a, b.table, b.index, &b.keys));
	while (gw_temp_next(&rows, &row)) {
		arena_reset(b.row);
		TRY(index_row(&b, &row));
	}
	built.u.index.state = CL_INDEX_PUBLIC;
	gw_temp_apply(s->temp, &list, 1);
	return NULL;
}

/* ---- ON COMMIT ---- */

static struct err *
delete_rows(struct gw_temp *temp, uint32_t table)
{
	struct gw_temp_cursor rows = gw_temp_cursor(temp, table);
	struct gw_temp_row row;

	while (gw_temp_next(&rows, &row))
		TRY(gw_temp_put(temp, table, row.key, STR_NONE));
	return NULL;
}

static struct err *
check_children(
    struct arena *a, const struct cl_catalog *c, const struct cl_table *t)
{
	const struct cl_foreign *f;
	size_t at = 0;

	while ((f = cl_foreign_to(c, t->id, &at))) {
		const struct cl_table *child = cl_catalog_table(c, f->table);

		if (child->on_commit != CL_DELETE_ROWS)
			return err_detail(
			    ERR(a, ERRCODE_FEATURE_NOT_SUPPORTED,
				"unsupported ON COMMIT and foreign key "
				"combination"),
			    "Table \"%.*s\" references \"%.*s\", but they do "
			    "not have the same ON COMMIT setting.",
			    STR_FMT(child->name), STR_FMT(t->name));
	}
	return NULL;
}

static struct err *
empty_table(struct gw_stmt *s, struct arena *a, const struct cl_table *t)
{
	const struct cl_catalog *c = gw_temp_newest(s);
	const struct cl_index *x;
	size_t at = 0;

	TRY(check_children(a, c, t));
	TRY(delete_rows(s->temp, t->id));
	while ((x = cl_index_each(c, t->id, &at)))
		TRY(delete_rows(s->temp, x->id));
	return NULL;
}

/* Whatever depends on a temporary table is temporary too, so the change needs
 * no proposal and cannot conflict. */
static struct err *
drop_table(struct gw_stmt *s, struct arena *a, const struct cl_table *t)
{
	uint32_t id = t->id;
	struct str name = arena_str(a, t->name);
	const struct gw_drop drop = {.kind = CL_TABLE,
	    .ids = &id,
	    .names = &name,
	    .n = 1,
	    .cascade = true};

	return gw_ddl_drop(s, a, &drop);
}

struct err *
gw_ddl_on_commit(struct gw_stmt *s, struct arena *a)
{
	const struct cl_table *t;
	size_t at = 0;

	while ((t = gw_temp_each_on_commit(s->temp, CL_DELETE_ROWS, &at)))
		TRY(empty_table(s, a, t));
	for (at = 0; (t = gw_temp_each_on_commit(s->temp, CL_DROP_TABLE, &at));
	     at = 0)
		TRY(drop_table(s, a, t));
	return NULL;
}
