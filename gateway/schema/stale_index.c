#include "gateway/schema/stale_index.h"

#include "cluster/definition.h"
#include "cluster/oid.h"
#include "cluster/publication.h"
#include "sql/ast/columns.h"
#include "sql/bind/compatibility.h"
#include "sql/bind/expr_rewrite.h"
#include "sql/bind/stored.h"

void
gw_stale_add(
    struct gw_stale *s, const struct cl_catalog *c, const struct cl_index *x)
{
	uint32_t oid = cl_table_oid(cl_catalog_table(c, x->table));

	if (cl_ids_have(s->tables, s->n, oid))
		return;
	s->tables = arena_more(s->arena, s->tables, s->n, &s->cap, sizeof oid);
	s->tables[s->n++] = oid;
}

/* The canonical form has no other star (sql/bind/canonical.h). */
static bool
has_whole_row(struct arena *a, struct str text)
{
	const struct sql_expr *e;

	return text.len && !sql_stored_expr(a, text, &e) &&
	       sql_expr_has_star(a, e);
}

bool
gw_index_has_whole_row(struct arena *a, const struct cl_index *x)
{
	for (uint32_t i = 0; i < x->n_columns; i++)
		if (has_whole_row(a, x->columns[i].expr_sql))
			return true;
	return has_whole_row(a, x->where_sql);
}

static struct str
null_tree(struct arena *a, uint32_t type)
{
	struct buf b;

	buf_init(&b, a);
	ex_encode(&b, ex_const(a, val_null(type)));
	return buf_view(&b);
}

void
gw_index_suspend(struct arena *a, const struct cl_table *t, struct cl_index *x)
{
	struct cl_index_column *keys =
	    arena_dup(a, x->columns, x->n_columns * sizeof *keys);

	for (uint32_t i = 0; i < x->n_columns; i++) {
		keys[i].computed = false;
		if (keys[i].column)
			keys[i].type =
			    cl_table_column_id(t, keys[i].column)->type;
		else
			keys[i].expr = null_tree(a, keys[i].type);
	}
	x->columns = keys;
	x->n_inputs = 0;
	if (x->where.len)
		x->where = null_tree(a, EX_BOOL);
	x->where_computed = false;
}

bool
gw_index_outlives_column(
    struct arena *a, const struct sql_env *env, const struct gw_dependency *d)
{
	const struct cl_index *x = &d->object->u.index;
	const struct cl_table *t = &d->on->u.table;

	if (d->object->kind != CL_INDEX || x->table != d->on->id ||
	    cl_ids_have(x->include, x->n_include, d->on_column))
		return false;
	/* The rebuild of a constraint can fail, where 0.4.0 dropped it. */
	if ((x->unique || x->exclusion) &&
	    sql_written_for(a, env, SQL_RELEASE_10))
		return false;
	for (uint32_t i = 0; i < x->n_columns; i++)
		if (x->columns[i].column == d->on_column ||
		    (ex_type_is_record(x->columns[i].type) &&
			!cl_definitions_are_bound(env->catalog, d->on)))
			return false;
	return cl_ids_have(x->inputs, x->n_inputs, d->on_column) &&
	       !gw_reads_column(a, env, d->object, d->on,
		   (uint32_t)(cl_table_column_id(t, d->on_column) -
			      t->columns));
}

static struct err *
drop_input_ev(struct expr *e, void *arg, struct expr **out)
{
	uint32_t input = *(const uint32_t *)arg;

	*out = NULL;
	if (e->node == EX_COLUMN && e->u.col == input) {
		e->node = EX_CONST;
		e->u.con = val_null(e->type);
	} else if (e->node == EX_COLUMN && e->u.col > input) {
		e->u.col--;
	}
	return NULL;
}

/* Makes an encoded tree read NULL in place of an input. */
static struct err *
drop_input(struct arena *a, struct str *tree, uint32_t input)
{
	const struct sql_rewrite how = {.before = drop_input_ev, .arg = &input};
	struct expr *e;
	struct buf b;

	if (!tree->len)
		return NULL;
	TRY(ex_decode(a, *tree, &e));
	TRY(sql_expr_rewrite(a, e, &how, &e));
	buf_init(&b, a);
	ex_encode(&b, e);
	*tree = buf_view(&b);
	return NULL;
}

struct err *
gw_index_detach_column(struct gw_change *ch, const struct gw_dependency *d)
{
	struct cl_object o = *cl_ddl_find(ch->ddl, CL_INDEX, d->object->id);
	struct cl_index *x = &o.u.index;
	struct arena *a = ch->arena;
	struct cl_index_column *keys =
	    arena_dup(a, x->columns, x->n_columns * sizeof *keys);
	uint32_t *inputs = NEW_N(a, uint32_t, x->n_inputs + 1), n = 0, at = 0;

	for (uint32_t i = 0; i < x->n_inputs; i++)
		if (x->inputs[i] == d->on_column)
			at = i;
		else
			inputs[n++] = x->inputs[i];
	ASSERT(n + 1 == x->n_inputs);
	for (uint32_t i = 0; i < x->n_columns; i++)
		TRY(drop_input(a, &keys[i].expr, at));
	TRY(drop_input(a, &x->where, at));
	x->columns = keys;
	x->inputs = inputs;
	x->n_inputs = n;
	cl_ddl_replace(ch->ddl, &o);
	return NULL;
}
