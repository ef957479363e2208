#include "sql/plan/plan_tid.h"

#include "expr/scalar/tid.h"

struct sql_key *
sql_tid_key(struct sql_exec *x, const struct sql_rel *r, struct sql_conj *conjs,
    uint32_t n, const struct sql_lookup *lookup)
{
	struct sql_key *k;

	if (!x->plan || !x->plan->nested.system_columns)
		return NULL;
	k = NEW(x->arena, struct sql_key);
	*k = (struct sql_key){.x = x,
	    .rel = r,
	    .t = r->table,
	    .n = 1,
	    .n_all = 1,
	    .cols = NEW_N(x->arena, struct sql_key_col, 2)};
	k->cols->col = cl_system_column(CL_COLUMN_CTID);
	k->cols->type = EX_TID;
	for (uint32_t i = 0; i < n; i++)
		sql_key_note(k, &conjs[i]);
	if (lookup)
		sql_key_note_lookup(k, lookup);
	k->cols->eq_loose = true;
	return k->cols->has_eq ? k : NULL;
}

struct err *
sql_tid_reach(const struct sql_key *k, struct sql_reach *out)
{
	const struct sql_key_col *c = k->cols;
	struct arena *a = k->x->arena;
	uint32_t n = 0;

	out->key = k;
	out->points = true;
	out->keys = NEW_N(a, struct str, c->n_eq + 1);
	for (uint32_t i = 0; i < c->n_eq; i++) {
		struct ex_row_id id;

		if (!ex_tid_row(c->eq[i], &id)) {
			if (!k->x->explain)
				TRY(ex_tid_check_lookup(a, c->eq[i]));
		} else if (id.table == k->t->id) {
			out->keys[n++] = id.key;
		}
	}
	out->n_keys = sql_distinct_keys(out->keys, n);
	out->empty = k->empty || (!n && !k->x->explain);
	return NULL;
}
