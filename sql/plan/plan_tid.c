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

/* The key is the end of its value, so the other fields lie before it. */
bool
sql_tid_matches(struct str key, struct val ctid)
{
	size_t before = ctid.u.s.len - key.len;

	return memcmp(key.p - before, ctid.u.s.p, before) == 0;
}

bool
sql_may_change_by_tid(const struct sql_plan *p, bool *whole)
{
	const struct sql_change *ch = p->change;
	const struct sql_rel *r;

	*whole = true;
	if (!p->nested.system_columns)
		return false;
	if (p->writing_ctes || !ch || ch->kind == SQL_STMT_INSERT)
		return p->writing_ctes;
	if (ch->kind != SQL_STMT_DELETE || !ch->query->n_rels)
		return true;
	r = ch->query->rels[0];
	*whole = false;
	for (uint32_t i = 0; i < r->n_used; i++) {
		uint32_t id = r->cols[r->used[i]].id;

		*whole |=
		    !cl_is_system_column(id) && !cl_table_in_key(ch->table, id);
	}
	return true;
}
