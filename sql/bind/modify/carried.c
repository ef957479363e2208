#include "sql/bind/modify/carried.h"

#include "sql/bind/check.h"
#include "sql/constraint/foreign.h"
#include "sql/define/column_expr.h"
#include "sql/define/computed.h"

struct uses {
	const struct cl_table *table;
	bool *read; /* by position */
};

static bool
note_ev(const struct expr *e, void *arg)
{
	struct uses *u = arg;

	if (e->node == EX_COLUMN && e->u.col < u->table->n_columns)
		u->read[e->u.col] = true;
	return false;
}

static void
note_expr(struct uses *u, const struct expr *e)
{
	if (e)
		(void)sql_expr_any(e, note_ev, u);
}

static void
note_id(struct uses *u, uint32_t id)
{
	const struct cl_column *c = cl_table_column_id(u->table, id);

	if (c)
		u->read[c - u->table->columns] = true;
}

static struct err *
note_table(struct uses *u, struct arena *a, const struct sql_env *env)
{
	const struct cl_table *t = u->table;
	const struct cl_index *x;
	struct expr *e;
	size_t at = 0;

	while ((x = cl_index_each(env->catalog, t->id, &at))) {
		for (uint32_t i = 0; i < x->n_columns; i++)
			note_id(u, x->columns[i].column);
		for (uint32_t i = 0; i < x->n_inputs; i++)
			note_id(u, x->inputs[i]);
	}
	for (uint32_t i = 0; i < t->n_checks; i++) {
		TRY(sql_check_bind(a, env, t, &t->checks[i], &e));
		note_expr(u, e);
	}
	for (uint32_t i = 0; i < t->n_columns; i++) {
		if (sql_column_is_computed(t, &t->columns[i])) {
			TRY(sql_computed_bind(a, env, t, t->columns[i].id, &e));
			note_expr(u, e);
		}
		if (!t->columns[i].generated)
			continue;
		TRY(sql_generated_bind(a, env, t, &t->columns[i], &e));
		note_expr(u, e);
	}
	return NULL;
}

const uint32_t *
sql_carried_columns(struct arena *a, const struct sql_env *env,
    const struct sql_change *ch, uint32_t *n)
{
	const struct cl_table *t = ch->table;
	struct uses u = {t, NEW_N(a, bool, t->n_columns + 1)};
	uint32_t *ids = NEW_N(a, uint32_t, t->n_columns + 1);
	bool has_bytes = false;

	*n = 0;
	for (uint32_t i = 0; i < t->n_columns && !has_bytes; i++)
		has_bytes = val_has_bytes(t->columns[i].type);
	/* Chunks are found by their row's key. An error in binding is reported
	 * with the first row. */
	if (!has_bytes || ch->key_set || t->open || ch->row_checks ||
	    note_table(&u, a, env))
		return ids;
	note_expr(&u, ch->query->where);
	for (uint32_t i = 0; i < ch->n_set; i++)
		note_expr(&u, ch->set[i].expr);
	for (uint32_t i = 0; i < ch->n_returning; i++)
		note_expr(&u, ch->returning[i].expr);
	for (uint32_t i = 0; i < t->n_columns; i++) {
		const struct cl_column *c = &t->columns[i];

		if (!u.read[i] && !c->domain && val_has_bytes(c->type) &&
		    !sql_foreign_needs(env->catalog, t, c->id))
			ids[(*n)++] = c->id;
	}
	return ids;
}

static bool
is_set(const struct sql_change *ch, uint32_t id)
{
	for (uint32_t i = 0; i < ch->n_set; i++)
		if (ch->set[i].source != SQL_ASSIGN_RECORD &&
		    ch->table->columns[ch->set[i].index].id == id)
			return true;
	return false;
}

bool
sql_index_is_set(const struct cl_index *index, const struct sql_change *ch)
{
	for (uint32_t i = 0; i < index->n_columns; i++)
		if (is_set(ch, index->columns[i].column))
			return true;
	for (uint32_t i = 0; i < index->n_inputs; i++)
		if (is_set(ch, index->inputs[i]))
			return true;
	return false;
}

/* Whether SET names every column that changes. */
static bool
changes_only_set(const struct sql_plan *p)
{
	const struct sql_change *ch = p->change;

	if (!ch || ch->kind != SQL_STMT_UPDATE || p->writing_ctes ||
	    ch->joining || ch->key_set || ch->table->open ||
	    ch->table->partitioning.strategy ||
	    ch->table->partitioning.parent || sql_table_has_computed(ch->table))
		return false;
	for (uint32_t i = 0; i < ch->table->n_columns; i++)
		if (ch->table->columns[i].generated)
			return false;
	return true;
}

void
sql_note_kept_columns(const struct cl_catalog *c, struct sql_prepared *p)
{
	struct sql_plan *plan = p->plan;
	const struct sql_change *ch = plan->change;
	const struct cl_index *x;
	size_t at = 0;

	if (p->fires_triggers || !changes_only_set(plan))
		return;
	plan->keeps_references = plan->keeps_indexes = true;
	for (uint32_t i = 0; i < ch->n_set; i++)
		if (ch->set[i].source != SQL_ASSIGN_RECORD &&
		    sql_foreign_needs(
			c, ch->table, ch->table->columns[ch->set[i].index].id))
			plan->keeps_references = false;
	/* An index that is being built may not have seen the row yet. */
	while ((x = cl_index_each(c, ch->table->id, &at)))
		if (x->state != CL_INDEX_PUBLIC || sql_index_is_set(x, ch))
			plan->keeps_indexes = false;
}
