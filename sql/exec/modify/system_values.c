#include "sql/exec/modify/system_values.h"

#include "expr/scalar/tid.h"
#include "sql/exec/modify/modify.h"
#include "sql/exec/partition/route.h"

#define FUNC_TXID_CURRENT    2943u
#define FUNC_CURRENT_XACT_ID 5059u

static uint32_t
place_of(const struct sql_system_places *p, uint32_t id)
{
	return p ? p->pos[id - CL_COLUMN_CTID] : 0;
}

static bool
returns(const struct sql_change *ch, uint32_t id)
{
	uint32_t pos = place_of(ch->system, id);

	for (uint32_t i = 0; pos && i < ch->n_returning; i++)
		if (sql_reads_position(ch->returning[i].expr, pos - 1))
			return true;
	return false;
}

struct err *
sql_system_assign_xid(struct sql_exec *x)
{
	struct ex_ctx ctx = sql_ctx(x, x->arena, NULL, 0);
	struct val id;

	if (x->explain || !ex_row_ids())
		return NULL;
	return ex_eval(&ctx,
	    ex_call(x->arena, ex_func(FUNC_CURRENT_XACT_ID), NULL, 0), &id);
}

static bool
is_xid_call_ev(const struct expr *e, void *arg)
{
	(void)arg;
	return e->node == EX_CALL && !e->u.func->stored &&
	       (e->u.func->id == FUNC_TXID_CURRENT ||
		   e->u.func->id == FUNC_CURRENT_XACT_ID);
}

void
sql_system_prepare(struct sql_exec *x, const struct sql_change *ch)
{
	const struct ex_row_ids *ids = ch->system ? ex_row_ids() : NULL;

	if (ids && ch->kind != SQL_STMT_DELETE &&
	    (returns(ch, CL_COLUMN_CTID) || returns(ch, CL_COLUMN_XMIN)))
		ids->store_xmin(ids->arg);
	/* As in constant folding, the call itself reports any error later. */
	for (uint32_t i = 0; ids && i < ch->n_returning; i++)
		if (sql_expr_any(ch->returning[i].expr, is_xid_call_ev, NULL))
			(void)sql_system_assign_xid(x);
}

void
sql_system_read_version(
    const struct sql_change *ch, const struct val *row, struct sql_edit *e)
{
	uint32_t ctid = place_of(ch->system, CL_COLUMN_CTID);
	uint32_t xmin = place_of(ch->system, CL_COLUMN_XMIN);
	struct ex_row_id id;

	if (ctid && !row[ctid - 1].null && ex_tid_row(row[ctid - 1], &id)) {
		e->xmin = id.xmin;
		e->revision = id.revision;
	} else if (xmin && !row[xmin - 1].null) {
		e->xmin = (uint64_t)row[xmin - 1].u.i;
	}
}

void
sql_system_fill_old(struct sql_exec *x, struct arena *a,
    const struct cl_table *t, const struct sql_system_places *p,
    const struct sql_edit *e, struct val *row)
{
	struct str key = e->key;

	if (!p)
		return;
	if (t->partitioning.strategy) {
		t = cl_catalog_table(x->env->catalog, sql_routed_table(key));
		key = sql_routed_rest(key);
	}
	ASSERT(t);
	for (uint32_t id = CL_COLUMN_CTID; id <= CL_COLUMN_LAST; id++)
		if (place_of(p, id))
			row[place_of(p, id) - 1] = ex_system_value(
			    a, t, id, key, e->xmin, e->revision);
}

void
sql_system_fill_written(struct sql_exec *x, struct arena *a,
    const struct sql_change *ch, const struct sql_edit *e, struct val *row)
{
	const struct ex_row_ids *ids = ch->system ? ex_row_ids() : NULL;
	uint32_t xmax = place_of(ch->system, CL_COLUMN_XMAX);
	struct sql_edit version = {.key = e->next_key,
	    .revision = e->next_revision,
	    .xmin = ids ? ids->xmin(ids->arg) : 0};

	sql_system_fill_old(
	    x, a, ch->table, ch->system, e->next ? &version : e, row);
	/* PostgreSQL shows the deletion, or the lock that ON CONFLICT took. */
	if (xmax && (!e->next || (ch->kind == SQL_STMT_INSERT && e->old)))
		row[xmax - 1].u.i = (uint32_t)version.xmin;
}

struct val *
sql_system_widen(
    struct arena *a, const struct sql_change *ch, const struct val *row)
{
	struct val *wide = NEW_N(a, struct val, ch->system->width);

	return memcpy(wide, row, ch->table->n_columns * sizeof *row);
}
