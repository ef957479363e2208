/* Binds the system columns that differ from row to row. They are appended to a
 * relation's columns at their first use, and have no names in its item. */
#include "sql/bind/system_column.h"

#include "expr/scalar/system_types.h"

uint32_t
sql_system_column_id(const struct sql_rel *r, const char *name)
{
	if (!r->table || r->unstored || r->table->series.window_us)
		return 0;
	if (strcmp(name, "tableoid") == 0)
		return r->table->partitioning.strategy == 'i'
			   ? CL_COLUMN_TABLEOID
			   : 0;
	for (uint32_t id = CL_COLUMN_CTID; id <= CL_COLUMN_LAST; id++)
		if (str_eq(cl_system_column(id)->name, str_c(name)))
			return id;
	return 0;
}

static uint32_t
index_of(struct arena *a, struct sql_rel *r, uint32_t id)
{
	const struct cl_column *c = cl_system_column(id);
	struct sql_rel_col *cols;

	for (uint32_t i = 0; i < r->n_cols; i++)
		if (r->cols[i].id == id)
			return i;
	cols = NEW_N(a, struct sql_rel_col, r->n_cols + 2);
	r->cols = memcpy(cols, r->cols, r->n_cols * sizeof *cols);
	cols[r->n_cols] = (struct sql_rel_col){
	    .name = c->name.p, .type = c->type, .typmod = -1, .id = id};
	return r->n_cols++;
}

struct expr *
sql_system_slot(
    struct sql_bind *b, struct sql_query *q, struct sql_rel *r, uint32_t id)
{
	b->nest.found.system_columns = true;
	return sql_rel_expr(b, q, r, index_of(b->arena, r, id), 0);
}

struct err *
sql_system_expr(struct sql_bind *b, struct sql_query *q, struct sql_rel *r,
    uint32_t id, int position, struct expr **out)
{
	if (!cl_has_level(b->env->catalog, CL_FEATURE_SYSTEM_COLUMNS))
		return err_at(
		    ERR(b->arena, ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE,
			"system column \"%s\" needs feature level %u",
			cl_system_column(id)->name.p,
			CL_FEATURE_SYSTEM_COLUMNS),
		    position);
	*out = sql_system_slot(b, q, r, id);
	(*out)->position = position;
	if (id == CL_COLUMN_XMIN)
		TRY(sql_coerce(b, *out, EX_XID, -1, EX_EXPLICIT, out));
	(*out)->position = position;
	return NULL;
}

void
sql_system_reserve(struct sql_bind *b, struct sql_query *q)
{
	struct sql_rel *r = q->rels[0];

	r->unstored = false;
	for (uint32_t id = CL_COLUMN_CTID; id <= CL_COLUMN_LAST; id++) {
		uint32_t i = index_of(b->arena, r, id);

		r->cols[i].pos = ++q->width;
	}
}

const struct sql_system_places *
sql_system_places_of(struct sql_bind *b, const struct sql_query *q)
{
	const struct sql_rel *r = q->rels[0];
	struct sql_system_places *p = NULL;

	if (!b->nest.found.system_columns || !r->table)
		return NULL;
	for (uint32_t i = 0; i < r->n_cols; i++) {
		if (!cl_is_system_column(r->cols[i].id))
			continue;
		if (!p)
			p = NEW(b->arena, struct sql_system_places);
		p->width = q->width;
		p->pos[r->cols[i].id - CL_COLUMN_CTID] = r->cols[i].pos;
	}
	return p;
}

bool
sql_reads_position(const struct expr *e, uint32_t pos)
{
	return e && sql_expr_reads(e, pos);
}
