#include "expr/index_cover.h"

#include "cluster/entry_table.h"
#include "cluster/feature.h"
#include "expr/large.h"

bool
ex_index_may_cover(const struct cl_catalog *c, const struct cl_table *t,
    const struct cl_index *index)
{
	return index->n_include && !index->method.len && !t->open &&
	       !t->series.window_us &&
	       cl_has_level(c, CL_FEATURE_COVERING_INDEXES);
}

static bool
has_exact_key(const struct cl_table *t, uint32_t column)
{
	const struct cl_column *c = cl_table_column_id(t, column);
	const struct ex_type *type = c && !t->open ? ex_type(c->type) : NULL;

	return type && type->key_exact;
}

bool
ex_index_key_has(
    const struct cl_table *t, const struct cl_index *index, uint32_t column)
{
	if (!has_exact_key(t, column))
		return false;
	for (uint32_t i = 0; i < index->n_columns; i++)
		if (index->columns[i].column == column &&
		    !index->columns[i].locale.len)
			return true;
	return cl_table_in_key(t, column);
}

bool
ex_projection_has(
    const struct cl_table *t, const struct cl_index *index, uint32_t column)
{
	return index->covering && !t->open &&
	       (cl_index_projects(index, column) ||
		   (cl_table_in_key(t, column) && has_exact_key(t, column)));
}

bool
ex_index_covers(
    const struct cl_table *t, const struct cl_index *index, uint32_t column)
{
	return ex_index_key_has(t, index, column) ||
	       ex_projection_has(t, index, column);
}

/* ex_large_fill puts a NULL in the place of a pointer that it does not follow.
 * Other NULLs are stored only for a column that was added with a default. */
static bool
may_be_in_chunks(const struct cl_row_col *col)
{
	struct ex_large large;

	return col->tag == CL_TAG_NONE || ex_large_pointer(col, &large);
}

struct str
ex_index_projection(
    struct arena *a, const struct cl_index *index, struct str row)
{
	struct cl_row_cur it;
	struct cl_row_col col;
	struct buf b;

	if (!index->covering || !cl_row_open(row, &it))
		return STR_NONE;
	buf_init(&b, a);
	buf_u8(&b, CL_ROW_FORMAT);
	while (cl_row_step(&it, &col)) {
		if (!cl_index_projects(index, col.id))
			continue;
		if (b.len + col.v.len > EX_PROJECTION_MAX ||
		    may_be_in_chunks(&col))
			return STR_NONE;
		cl_row_col(&b, col.id, col.tag, col.v);
	}
	return cl_row_ok(&it) ? buf_view(&b) : STR_NONE;
}

struct str
ex_projection_row(struct arena *a, struct str projection)
{
	size_t len = CL_ROW_HEADER + projection.len - 1;
	char *row = arena_alloc(a, len);

	row[0] = projection.p[0];
	memcpy(row + CL_ROW_HEADER, projection.p + 1, projection.len - 1);
	return str_of(row, len);
}
