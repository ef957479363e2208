/* The NOT NULL constraints of a new table (gateway/schema/not_null.h). */
#include "cluster/publication.h"
#include "gateway/commands/table/create_int.h"
#include "gateway/schema/checks.h"
#include "gateway/schema/ddl_int.h"
#include "gateway/schema/not_null.h"

static void
declare(struct making *m, struct cl_column *col)
{
	gw_not_null_set(m->a, col, GW_NOT_NULL_DECLARED, GW_NOT_NULL_YES);
}

static void
note_not_null_check(
    struct making *m, const struct cl_column *col, struct sql_constraint c)
{
	c = gw_not_null_as_check(m->a, c, arena_cstr(m->a, col->name));
	m->checks[m->n_checks++] = arena_dup(m->a, &c, sizeof c);
}

/* Earlier versions ignore the name. */
struct err *
gw_making_not_null(
    struct making *m, struct cl_column *col, const struct sql_constraint *c)
{
	const struct str name = gw_not_null_detail(col, GW_NOT_NULL_NAME);

	if (c->no_inherit) {
		note_not_null_check(m, col, *c);
		return NULL;
	}
	col->flags |= CL_COL_NOT_NULL;
	if (m->p->env.postgres < 18)
		return NULL;
	if (c->name && name.len && !str_eq(name, str_c(c->name)) &&
	    !m->ct->n_likes)
		return ERR(m->a, ERRCODE_SYNTAX_ERROR,
		    "conflicting not-null constraint names \"%.*s\" and \"%s\"",
		    STR_FMT(name), c->name);
	if (c->name)
		gw_not_null_set(m->a, col, GW_NOT_NULL_NAME, str_c(c->name));
	declare(m, col);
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

/* A partition derives the names from its parent, and a copy keeps them. */
const struct cl_column *
gw_making_like_columns(struct making *m, const struct gw_like *like)
{
	const struct cl_table *t =
	    cl_catalog_table(m->p->env.catalog, like->id);
	struct cl_column *columns =
	    NEW_N(m->a, struct cl_column, like->n_columns + 1);

	for (uint32_t i = 0; i < like->n_columns; i++)
		columns[i] = like->columns[i];
	if (t && !m->ct->partition_of) {
		struct cl_table source = *t;

		source.columns = columns;
		source.n_columns = like->n_columns;
		gw_not_null_keep_names(m->a, &m->p->env, &source, columns);
	}
	for (struct cl_column *c = columns; c < columns + like->n_columns;
	     c++) {
		if (m->ct->partition_of)
			c->not_null = STR_NONE;
		gw_not_null_set(m->a, c, GW_NOT_NULL_INHERITED, STR_NONE);
		if (!like->clause->comments)
			gw_not_null_set(m->a, c, GW_NOT_NULL_COMMENT, STR_NONE);
	}
	return columns;
}

/* Before the check is added, so that its name is not among the table's. */
struct str
gw_making_check_name(
    struct making *m, struct str column, const struct cl_check *check)
{
	const struct cl_table shape = {.schema = m->t->schema,
	    .name = m->t->name,
	    .checks = m->t->checks,
	    .n_checks = m->t->n_checks};

	return check->not_null ? gw_not_null_new_name(
				     m->a, m->p->env.catalog, &shape, column)
			       : gw_checks_name(m->a, shape.checks,
				     shape.n_checks, shape.name, column, check);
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

/* A primary key, a serial and an identity declare a NOT NULL too. */
static void
declare_implied(struct making *m)
{
	for (uint32_t i = 0; i < m->t->n_columns; i++)
		if (m->columns[i].flags & CL_COL_NOT_NULL &&
		    cl_column_is_visible(&m->columns[i]) &&
		    !m->ct->partition_of &&
		    (!m->t->n_parents ||
			cl_ids_have(m->t->pkey, m->t->n_pkey, i + 1)))
			declare(m, &m->columns[i]);
	for (uint32_t i = 0; i < m->t->n_sequences; i++)
		declare(m, &m->columns[m->sequences[i].column]);
}

/* Once the table has all its columns and checks. */
struct err *
gw_making_name_not_nulls(struct making *m)
{
	const struct cl_table shape = {.schema = m->t->schema,
	    .name = m->t->name,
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
	declare_implied(m);
	gw_not_null_name_declared(m->a, m->p->env.catalog, &shape, m->columns);
	if (m->t->n_parents)
		gw_not_null_keep_names(m->a, &m->p->env, &shape, m->columns);
	return NULL;
}
