#include "sql/partition/representatives.h"

#include "base/map.h"
#include "cluster/oid.h"
#include "sql/partition/tree.h"
#include "sql/routine/computed_column.h"

static void
put_routines(struct buf *b, const struct cl_reference *references, uint32_t n)
{
	for (uint32_t i = 0; i < n; i++)
		if (references[i].kind == CL_ROUTINE)
			buf_le32(b, references[i].id);
}

static void
put_called(struct buf *b, const struct cl_stored_sql *sql)
{
	if (sql)
		put_routines(b, sql->references, sql->n_references);
}

/* Writes all that the predictions read of a partition. No id is 0, so 0 ends a
 * list. A partition that a foreign key names is a kind of its own. */
static void
put_kind(struct buf *b, const struct cl_catalog *c, const struct cl_table *t)
{
	bool computed = false, user_types = false;
	const struct cl_trigger *g;

	for (uint32_t i = 0; i < t->n_columns; i++) {
		const struct cl_column *col = &t->columns[i];

		put_routines(b, col->default_types, col->n_default_types);
		computed |= sql_column_is_computed(t, col);
		user_types |=
		    col->domain || ex_type_kind(col->type) > EX_KIND_ENUM;
	}
	buf_le32(b, 0);
	for (uint32_t i = 0; i < t->n_columns; i++)
		put_called(b, t->columns[i].generated);
	buf_le32(b, 0);
	for (uint32_t i = 0; i < t->n_checks; i++)
		put_called(b, &t->checks[i].condition);
	buf_le32(b, 0);
	buf_le32(b, cl_foreign_to(c, t->id, &(size_t){0}) ? t->id : 0);
	buf_u8(b, computed);
	buf_u8(b, user_types);
	buf_u8(b, t->open || t->series.window_us);
	for (size_t at = 0; (g = cl_trigger_each(c, cl_table_oid(t), &at));) {
		buf_le32(b, g->routine);
		buf_le32(b, g->type);
		buf_le32(b, g->enabled);
		put_called(b, g->when);
		buf_le32(b, 0);
	}
}

const struct cl_table **
sql_part_find_representatives(struct arena *a, const struct cl_catalog *c,
    const struct cl_table *t, uint32_t *n)
{
	struct arena *own = arena_new(a, "kinds of partition");
	struct map *seen = map_new(own);
	uint32_t count;
	const struct cl_table **all = sql_part_tables(own, c, t, &count);
	struct buf kind;

	buf_init(&kind, own);
	*n = 1;
	for (uint32_t i = 1; i < count; i++) {
		kind.len = 0;
		put_kind(&kind, c, all[i]);
		if (map_get(seen, buf_view(&kind)))
			continue;
		map_put(seen, buf_view(&kind), seen);
		all[(*n)++] = all[i];
	}
	all = arena_dup(a, all, *n * sizeof *all);
	arena_free(own);
	return all;
}
