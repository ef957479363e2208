/* INCLUDE and storage parameters of indexes and keys. The parameters are only
 * recorded, because there are no pages. */
#include "expr/index_cover.h"
#include "gateway/commands/index/ddl_index.h"
#include "gateway/schema/ddl_int.h"

struct err *
gw_index_clauses(struct gw_change *ch, const struct cl_table *t,
    const struct gw_key_clauses *clauses, struct cl_index *x)
{
	uint32_t *ids = NEW_N(ch->own, uint32_t, clauses->n_include + 1);

	for (uint32_t i = 0; i < clauses->n_include; i++) {
		const struct cl_column *c =
		    cl_table_column(t, clauses->include[i]);

		if (!c)
			return ERR(ch->arena, ERRCODE_UNDEFINED_COLUMN,
			    "column \"%.*s\" named in key does not exist",
			    STR_FMT(clauses->include[i]));
		ids[i] = c->id;
	}
	x->include = ids;
	x->n_include = clauses->n_include;
	x->covering = ex_index_may_cover(ch->catalog, t, x);
	/* Earlier feature levels accept the parameters and cannot store them.
	 */
	if (cl_has_level(ch->catalog, CL_FEATURE_OPTIONAL_FIELDS))
		x->options = clauses->options;
	return NULL;
}

struct err *
gw_pkey_clauses(struct gw_change *ch, const struct gw_key_clauses *clauses,
    struct cl_table *t)
{
	struct cl_index x = {.id = 0};

	TRY(gw_index_clauses(ch, t, clauses, &x));
	t->pkey_include = x.include;
	t->n_pkey_include = x.n_include;
	t->pkey_options = x.options;
	return NULL;
}

static struct err *
decide_options(struct gw_change *ch, void *arg)
{
	const struct gw_options_change *c = arg;
	const struct cl_object *old =
	    c->index ? cl_find(ch->catalog, CL_INDEX, c->index)
		     : cl_find(ch->catalog, CL_TABLE, c->table);
	struct cl_object o;

	if (!old)
		return ERR(ch->arena, ERRCODE_UNDEFINED_TABLE,
		    "the index was dropped while the statement ran");
	o = *old;
	if (c->n_targets) {
		struct cl_index_column *columns = arena_dup(ch->own,
		    o.u.index.columns, o.u.index.n_columns * sizeof *columns);

		for (uint32_t i = 0; i < c->n_targets; i++)
			columns[c->targets[i].column].statistics =
			    c->targets[i].statistics;
		o.u.index.columns = columns;
	}
	TRY(c->edit(ch->arena,
	    c->index ? &o.u.index.options : &o.u.table.pkey_options, c->arg));
	cl_ddl_replace(ch->ddl, &o);
	return NULL;
}

struct err *
gw_ddl_index_options(
    struct gw_stmt *s, struct arena *a, const struct gw_options_change *change)
{
	struct gw_options_change c = *change;

	return gw_change_run(s, a, decide_options, &c);
}
