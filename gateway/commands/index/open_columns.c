#include "gateway/commands/index/open_columns.h"

/* Another transaction may have reserved the name and written rows under its id,
 * so a hidden column is taken over. */
static struct err *
add_untyped(struct gw_edit *e)
{
	struct cl_table *t = e->table;
	struct str name = *(struct str *)e->arg;
	struct cl_column *c = e->columns, *end = c + t->n_columns;

	e->cosmetic = true;
	e->unchanged = cl_table_column(t, name) != NULL;
	if (e->unchanged)
		return NULL;
	while (
	    c < end && (c->flags & CL_COL_DROPPED ||
			   !(c->flags & CL_COL_SEEN) || !str_eq(c->name, name)))
		c++;
	if (c == end && t->next_column > CL_COLUMNS_MAX)
		return ERR(e->a, ERRCODE_TOO_MANY_COLUMNS,
		    "tables can have at most %d columns", CL_COLUMNS_MAX);
	t->n_columns += c == end;
	*c = (struct cl_column){.id = c == end ? t->next_column++ : c->id,
	    .name = name,
	    .type = EX_UNKNOWN,
	    .typmod = -1,
	    .flags = CL_COL_SEEN};
	return NULL;
}

/* Whether the statement adds or drops the column itself. */
static bool
is_altered(const struct gw_alter_run *x, const char *name)
{
	for (uint32_t i = 0; i < x->n_cmds; i++)
		if ((x->cmds[i]->kind == SQL_ALTER_ADD_COLUMN ||
			x->cmds[i]->kind == SQL_ALTER_DROP_COLUMN) &&
		    strcmp(x->cmds[i]->name, name) == 0)
			return true;
	return false;
}

/* With `atomic`, a failure of the statement removes the column again. */
static struct err *
register_column(struct gw_alter_run *x, const char *name, bool atomic)
{
	struct str arg = str_c(name);

	if (!x->t->open || !name || cl_table_column(x->t, arg) ||
	    is_altered(x, name) || strcmp(name, "tableoid") == 0)
		return NULL;
	if (atomic)
		TRY(gw_alter_atomic(x));
	return gw_alter_edit(x, NULL, add_untyped, &arg);
}

struct err *
gw_register_index_columns(struct gw_portal *p,
    const struct sql_create_index *ci, const struct cl_table **t)
{
	struct gw_alter_run x = {.p = p, .a = p->arena, .t = *t};

	if (ci->name &&
	    cl_find_relation(p->env.catalog, x.t->schema, str_c(ci->name)))
		return NULL;
	for (uint32_t i = 0; i < ci->n_columns; i++)
		TRY(register_column(
		    &x, ci->columns[i].column, !ci->concurrently));
	for (uint32_t i = 0; i < ci->n_including; i++)
		TRY(register_column(
		    &x, ci->including[i].column, !ci->concurrently));
	*t = x.t;
	return NULL;
}

struct err *
gw_register_unique_columns(struct gw_alter_run *x)
{
	for (uint32_t i = 0; i < x->n_cmds; i++) {
		const struct sql_constraint *c = x->cmds[i]->constraint;

		if (x->cmds[i]->kind != SQL_ALTER_ADD_CONSTRAINT ||
		    c->kind != SQL_CON_UNIQUE)
			continue;
		for (uint32_t k = 0; k < c->n_columns; k++)
			TRY(register_column(x, c->columns[k], true));
		for (uint32_t k = 0; k < c->n_including; k++)
			TRY(register_column(x, c->including[k], true));
	}
	return NULL;
}
