#include "sql/exec/modify/exec_computed.h"

struct computing {
	struct sql_exec *x;
	struct arena *arena;
	const struct sql_computed *indexes;
	struct sql_get_req what; /* the columns that entry rows depend on */
	uint32_t *positions;     /* of those */
};

static struct err *
fill(const struct computing *c, struct val *row, struct str key)
{
	struct err *e = sql_computed_fill(
	    c->indexes, sql_ctx(c->x, c->arena, row, 0), row, key);

	return e ? err_copy(c->x->arena, e) : NULL;
}

static void
choose_columns(struct computing *c, const struct cl_table *t)
{
	uint32_t *ids = NEW_N(c->arena, uint32_t, t->n_columns);

	c->what =
	    (struct sql_get_req){.table = t, .columns = ids, .fresh = true};
	c->positions = NEW_N(c->arena, uint32_t, t->n_columns);
	for (uint32_t i = 0; i < t->n_columns; i++)
		if (sql_column_is_computed(t, &t->columns[i]) &&
		    sql_unique_needs(c->x->env->catalog, t, t->columns[i].id)) {
			ids[c->what.n_columns] = t->columns[i].id;
			c->positions[c->what.n_columns++] = i;
		}
}

/* A row that was read through its parent table has NULL in hidden columns. */
static bool
may_lack_values(const struct computing *c, const struct val *row)
{
	for (uint32_t i = 0; i < c->what.n_columns; i++)
		if (row[c->positions[i]].null)
			return true;
	return false;
}

/* The stored values are preferred, because the function may have been replaced
 * since the row was written. */
static struct err *
complete_old(const struct computing *c, struct sql_edit *const *es, uint32_t n)
{
	struct sql_edit **lacking = NEW_N(c->arena, struct sql_edit *, n);
	struct sql_row *rows = NEW_N(c->arena, struct sql_row, n);
	struct str *keys = NEW_N(c->arena, struct str, n);
	bool *found = NEW_N(c->arena, bool, n);
	uint32_t k = 0;

	for (uint32_t i = 0; i < n; i++)
		if (es[i]->old && may_lack_values(c, es[i]->old)) {
			keys[k] = es[i]->key;
			lacking[k++] = es[i];
		}
	if (k)
		TRY(c->x->src->ops->get(
		    c->x->src, c->arena, &c->what, keys, k, rows, found));
	for (uint32_t i = 0; i < k; i++) {
		struct sql_edit *e = lacking[i];
		bool same = found[i] && rows[i].stamp == e->stamp;

		for (uint32_t j = 0; same && j < c->what.n_columns; j++)
			e->old[c->positions[j]] = rows[i].vals[j];
		if (!same)
			TRY(fill(c, e->old, e->key));
	}
	return NULL;
}

struct err *
sql_compute_edits(struct sql_exec *x, const struct cl_table *t, struct arena *a,
    struct sql_edit *const *es, uint32_t n)
{
	struct computing c = {.x = x, .arena = a};

	TRY(sql_computed_of(x, t, &c.indexes));
	if (!c.indexes || !n)
		return NULL;
	for (uint32_t i = 0; i < n; i++) {
		struct sql_edit *e = es[i];

		if (!e->next)
			continue;
		if (e->next == e->old)
			e->next =
			    arena_dup(a, e->old, t->n_columns * sizeof *e->old);
		TRY(fill(&c, e->next, e->next_key));
	}
	choose_columns(&c, t);
	return complete_old(&c, es, n);
}
