/* The NOT NULL constraints of a new table (gateway/schema/not_null.h). */
#include "gateway/commands/table/create_int.h"
#include "gateway/schema/checks.h"
#include "gateway/schema/ddl_int.h"
#include "gateway/schema/not_null.h"

static void
note_not_null_check(
    struct making *m, const struct cl_column *col, struct sql_constraint c)
{
	c = gw_not_null_as_check(m->a, c, arena_cstr(m->a, col->name));
	m->checks[m->n_checks++] = arena_dup(m->a, &c, sizeof c);
}

/* Earlier versions ignore the name. The statement's own constraint gets one in
 * any case, which also marks it as local. */
struct err *
gw_making_not_null(
    struct making *m, struct cl_column *col, const struct sql_constraint *c)
{
	struct str name = gw_not_null_detail(col, GW_NOT_NULL_NAME);
	const struct str derived = gw_object_name(
	    m->a, str_c(m->ct->table.name), col->name, GW_NOT_NULL_LABEL);

	if (c->no_inherit) {
		note_not_null_check(m, col, *c);
		return NULL;
	}
	col->flags |= CL_COL_NOT_NULL;
	if (m->p->env.postgres < 18)
		return NULL;
	if (c->name && name.len && !str_eq(name, str_c(c->name)) &&
	    !str_eq(name, derived) && !m->ct->n_likes)
		return ERR(m->a, ERRCODE_SYNTAX_ERROR,
		    "conflicting not-null constraint names \"%.*s\" and \"%s\"",
		    STR_FMT(name), c->name);
	if (c->name || (!name.len && m->t->n_parents))
		gw_not_null_set(m->a, col, GW_NOT_NULL_NAME,
		    c->name ? str_c(c->name) : derived);
	return NULL;
}

struct err *
gw_making_not_null_named(
    struct making *m, const char *name, const struct sql_constraint *c)
{
	const uint32_t i = find_column(m, name);

	if (i == UINT32_MAX)
		return ERR(m->a, ERRCODE_UNDEFINED_COLUMN,
		    "column \"%s\" of relation \"%s\" does not exist", name,
		    m->ct->table.name);
	return gw_making_not_null(m, &m->columns[i], c);
}

/* Rows store NULL for a virtual column, so its NOT NULL becomes a check. */
void
gw_making_virtual_not_nulls(struct making *m)
{
	for (struct cl_column *c = m->columns; c < m->columns + m->t->n_columns;
	     c++) {
		const struct str name = gw_not_null_detail(c, GW_NOT_NULL_NAME);

		if (!c->is_virtual || !(c->flags & CL_COL_NOT_NULL))
			continue;
		note_not_null_check(m, c,
		    (struct sql_constraint){
			.name = name.len ? arena_cstr(m->a, name) : NULL});
		c->flags &= ~CL_COL_NOT_NULL;
		c->not_null = STR_NONE;
	}
}

/* Once the table has all its columns and checks. */
struct err *
gw_making_name_not_nulls(struct making *m)
{
	const struct cl_table shape = {.name = m->t->name,
	    .pkey_name = m->t->pkey_name,
	    .columns = m->columns,
	    .n_columns = m->t->n_columns,
	    .checks = m->t->checks,
	    .n_checks = m->t->n_checks,
	    .parents = m->t->parents,
	    .n_parents = m->t->n_parents};
	struct gw_not_nulls all;

	if (m->p->env.postgres < 18)
		return NULL;
	all = gw_not_nulls_of(m->a, m->p->env.catalog, &shape);
	for (const struct gw_not_null *x = all.items; x < all.items + all.n;
	     x++) {
		const struct str name =
		    gw_not_null_detail(x->column, GW_NOT_NULL_NAME);

		if (x->check && x->check->no_inherit &&
		    (x->column->flags & CL_COL_NOT_NULL || x->n_parents))
			return ERR(m->a, ERRCODE_SYNTAX_ERROR,
			    "conflicting NO INHERIT declarations for not-null "
			    "constraints on column \"%.*s\"",
			    STR_FMT(x->column->name));
		if (!x->check && name.len && !str_eq(name, x->name))
			return ERR(m->a, ERRCODE_DUPLICATE_OBJECT,
			    "constraint \"%.*s\" for relation \"%.*s\" already "
			    "exists",
			    STR_FMT(name), STR_FMT(shape.name));
	}
	if (!m->ct->partition_of)
		gw_not_null_keep_names(m->a, &m->p->env, &shape, m->columns);
	return NULL;
}
