/* Open tables have no list of columns: writes bring them along.
 *
 * Whoever writes a new column outside of blocks has it registered first, for
 * all to see.  In a block only its id is taken, so that rows can be written
 * with it: the column is hidden until COMMIT registers it.  Who rolls back
 * leaves it hidden, and the next one to write a column of that name takes it
 * over. */
#include "gateway/schema/ddl_int.h"
#include "gateway/worker/view.h"

#define OPEN_COLUMNS_MAX CL_COLUMNS_MAX

enum how {
	FOR_ALL,
	ITS_ID, /* hidden */
};

struct registration {
	const struct sql_new_column *columns;
	uint32_t n;
	enum how how;
};

/* A table as it will be, its columns copied so that they can change. */
struct growing {
	struct arena *arena;
	struct cl_object object;
	struct cl_column *columns;
	bool changed;
};

/* Whether a write to that name means the column. A hidden one is waiting to be
 * seen, unless it is the hidden key of a table whose primary key was dropped.
 */
static bool
answers_to(const struct cl_column *c, const char *name)
{
	return !(c->flags & CL_COL_DROPPED) &&
	       (c->flags & CL_COL_SEEN || !(c->flags & CL_COL_HIDDEN)) &&
	       str_eq(c->name, str_c(name));
}

static struct cl_column *
growing_find(struct growing *g, const char *name)
{
	for (uint32_t i = 0; i < g->object.u.table.n_columns; i++) {
		struct cl_column *c = &g->columns[i];

		if (answers_to(c, name))
			return c;
	}
	return NULL;
}

/* The column is seen with this type, too; the first one counts that all see. */
static struct err *
column_seen(struct growing *g, struct cl_column *c, uint32_t type)
{
	bool hidden = c->flags & CL_COL_HIDDEN;

	if (!hidden && (c->flags & CL_COL_MIXED || c->type == type))
		return NULL;
	g->changed = true;
	if (hidden || !c->type || c->type == EX_UNKNOWN) {
		c->flags &= ~CL_COL_HIDDEN;
		c->type = type;
		return NULL;
	}
	if (g->object.u.table.series.window_us)
		return err_hint(ERR(g->arena, ERRCODE_SERIALIZATION_FAILURE,
				    "a concurrent transaction gave column "
				    "\"%.*s\" the type "
				    "%s",
				    STR_FMT(c->name),
				    ex_type_format(g->arena, c->type, -1)),
		    "Retry the transaction.");
	c->flags |= CL_COL_MIXED;
	c->type = EX_TEXT;
	c->typmod = -1;
	return NULL;
}

static struct err *
column_add(struct growing *g, const struct sql_new_column *col, enum how how)
{
	struct cl_table *t = &g->object.u.table;
	struct cl_column *c = growing_find(g, col->name);

	if (c)
		return how == FOR_ALL ? column_seen(g, c, col->type) : NULL;
	if (t->next_column > OPEN_COLUMNS_MAX)
		return err_hint(
		    ERR(g->arena, ERRCODE_TOO_MANY_COLUMNS,
			"table \"%.*s\" cannot have more than %d columns",
			STR_FMT(t->name), OPEN_COLUMNS_MAX),
		    "Store the varying attributes in a jsonb column.");
	g->columns[t->n_columns++] = (struct cl_column){.id = t->next_column++,
	    .name = str_c(col->name),
	    .type = col->type,
	    .typmod = -1,
	    .flags = CL_COL_SEEN | (how == ITS_ID ? CL_COL_HIDDEN : 0u)};
	g->changed = true;
	return NULL;
}

/* The table `o` with all columns that the registration has of it. */
static struct err *
grow(struct growing *g, struct arena *a, const struct cl_object *o,
    const struct registration *r)
{
	*g = (struct growing){.arena = a, .object = *o};
	g->columns =
	    NEW_N(a, struct cl_column, (size_t)o->u.table.n_columns + r->n);
	memcpy(g->columns, o->u.table.columns,
	    o->u.table.n_columns * sizeof *g->columns);
	g->object.u.table.columns = g->columns;
	for (uint32_t i = 0; i < r->n; i++)
		if (r->columns[i].table == o->id)
			TRY(column_add(g, &r->columns[i], r->how));
	return NULL;
}

/* Is the i-th column the first one of its table? */
static bool
is_first(const struct registration *r, uint32_t i)
{
	for (uint32_t k = 0; k < i; k++)
		if (r->columns[k].table == r->columns[i].table)
			return false;
	return true;
}

static struct err *
decide_register(struct gw_change *ch, void *arg)
{
	const struct registration *r = arg;

	ch->nothing = ch->apart = true;
	for (uint32_t i = 0; i < r->n; i++) {
		const struct cl_object *o =
		    cl_find(ch->catalog, CL_TABLE, r->columns[i].table);
		struct growing g;
		struct err *e;

		/* Of a table that is gone the statement itself says so. */
		if (!o || !is_first(r, i))
			continue;
		e = grow(&g, ch->own, o, r);
		if (e)
			return err_copy(ch->arena, e);
		if (!g.changed)
			continue;
		cl_ddl_replace(ch->ddl, &g.object);
		ch->nothing = false;
	}
	return NULL;
}

struct err *
gw_ddl_register(struct gw_stmt *s, struct arena *a,
    const struct sql_new_column *columns, uint32_t n)
{
	struct registration r = {columns, n, FOR_ALL};

	return gw_change_run(s, a, decide_register, &r);
}

static bool
has_id(const struct cl_catalog *c, const struct sql_new_column *col)
{
	const struct cl_object *o = cl_find(c, CL_TABLE, col->table);

	for (uint32_t i = 0; o && i < o->u.table.n_columns; i++)
		if (answers_to(&o->u.table.columns[i], col->name))
			return true;
	return false;
}

struct err *
gw_ddl_reserve(struct gw_stmt *s, struct arena *a,
    const struct sql_new_column *columns, uint32_t n)
{
	const struct cl_catalog *now = gw_view_now(s->view, s->worker);
	struct registration r = {columns, n, ITS_ID};

	for (uint32_t i = 0; i < n; i++)
		if (!has_id(now, &columns[i]))
			return gw_change_run(s, a, decide_register, &r);
	return NULL;
}

struct cl_catalog *
gw_ddl_with_columns(const struct cl_catalog *c,
    const struct sql_new_column *columns, uint32_t n)
{
	struct arena *a = arena_new(NULL, "tables with new columns");
	struct registration r = {columns, n, FOR_ALL};
	struct growing *tables = NEW_N(a, struct growing, n + 1);
	const struct cl_object **objects =
	    NEW_N(a, const struct cl_object *, n + 1);
	struct cl_catalog *out;
	size_t k = 0;

	for (uint32_t i = 0; i < n; i++) {
		const struct cl_object *o =
		    cl_find(c, CL_TABLE, columns[i].table);

		if (!o || !is_first(&r, i) || grow(&tables[k], a, o, &r))
			continue;
		objects[k] = &tables[k].object;
		k++;
	}
	out = cl_catalog_apply(c, cl_catalog_version(c), objects, k);
	arena_free(a);
	return out;
}
