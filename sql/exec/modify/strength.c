#include "sql/exec/modify/strength.h"

#include <stdlib.h>

#include "cluster/locks.h"
#include "sql/bind/compatibility.h"
#include "sql/constraint/lock_order.h"
#include "sql/exec/constraint/exec_check.h"
#include "sql/exec/modify/recheck.h"
#include "sql/exec/partition/route.h"
#include "sql/plan/traits.h"

bool
sql_is_key_column(
    const struct cl_catalog *c, const struct cl_table *t, uint32_t id)
{
	const struct cl_index *x;

	for (size_t at = 0; (x = cl_index_each(c, t->id, &at));)
		for (uint32_t i = 0; cl_index_is_key(x) && i < x->n_columns;
		     i++)
			if (x->columns[i].column == id)
				return true;
	return cl_table_in_key(t, id);
}

static bool
names_key(const struct sql_exec *x, const struct sql_change *ch,
    const struct sql_set_col *s)
{
	return s->source != SQL_ASSIGN_RECORD &&
	       sql_is_key_column(
		   x->env->catalog, ch->table, ch->table->columns[s->index].id);
}

/* An error in a generated column recurs with the first row. */
bool
sql_sets_key(struct sql_exec *x, const struct sql_change *ch)
{
	for (const struct sql_set_col *s = ch->set; s < ch->set + ch->n_set;
	     s++) {
		struct expr *due;

		if (names_key(x, ch, s) &&
		    (!s->implied ||
			sql_generation_of(
			    x, ch->table, ch->assigned, s->index, &due) ||
			due))
			return true;
	}
	return false;
}

/* A trigger may keep the row or its key. Release 0.5.0 then passed the holders
 * of FOR KEY SHARE, and only the trigger's result tells whether it does. */
enum sql_row_lock
sql_trigger_strength(struct sql_exec *x, struct arena *a)
{
	return sql_written_for(a, x->env, SQL_RELEASE_11)
		   ? SQL_ROW_NO_KEY_UPDATE
		   : SQL_ROW_UPDATE;
}

static bool
differs(struct val v, struct val w)
{
	if (v.null || w.null)
		return v.null != w.null;
	return v.type != w.type || ex_type(v.type)->cmp(v, w);
}

static bool
changes_key(const struct sql_exec *x, const struct sql_change *ch,
    const struct sql_edit *e)
{
	for (uint32_t i = 0; e->next && i < ch->n_set; i++)
		if (names_key(x, ch, &ch->set[i]) &&
		    differs(
			e->old[ch->set[i].index], e->next[ch->set[i].index]))
			return true;
	return false;
}

/* Evaluates SET ahead, if that cannot be noticed. */
static bool
will_change_key(struct sql_exec *x, const struct sql_acted_row *row)
{
	const struct sql_ready_action *action = row->action;
	struct sql_edit e = *row->edit;

	if (row->made)
		return changes_key(x, action->change, &e);
	for (uint32_t i = 0; i < action->change->n_set; i++)
		if (sql_expr_traits(x, action->set[i]))
			return false;
	return row->joined &&
	       !sql_apply_set(row->joined, action->change, action->set, &e) &&
	       changes_key(x, action->change, &e);
}

struct err *
sql_action_strength(struct sql_exec *x, struct arena *a,
    const struct sql_acted_row *row, enum sql_row_lock *out)
{
	const struct sql_ready_action *action = row->action;
	bool deletes = action->bound->kind == SQL_ACTION_DELETE;
	bool fires = sql_fires_before_row(action->triggers);

	*out = SQL_ROW_NO_KEY_UPDATE;
	if (!deletes && !sql_sets_key(x, action->change))
		return NULL;
	if (!fires && action->change->table->partitioning.strategy) {
		if (row->edit->key.len)
			TRY(sql_route_fires_before_row(x, action->change,
			    row->edit->key, deletes, &fires));
		else
			fires = deletes;
	}
	if (fires)
		*out = sql_trigger_strength(x, a);
	if ((row->made || !fires) && (deletes || will_change_key(x, row)))
		*out = SQL_ROW_UPDATE;
	return NULL;
}

/* ---- rows of both strengths ---- */

struct target {
	struct sql_edit *edit;
	enum sql_row_lock strength;
};

struct rechecking {
	struct sql_lock_batch batch;
	struct sql_exec *x;
	const struct cl_table *table;
	struct sql_get_req how;
	struct target *targets; /* by key */
	struct sql_edit **room; /* for those of one get */
};

static int
by_key(const void *x, const void *y)
{
	return str_cmp(((const struct target *)x)->edit->key,
	    ((const struct target *)y)->edit->key);
}

static struct err *
recheck_some(struct sql_lock_batch *b, size_t from, size_t n, bool *busy)
{
	struct rechecking *r = CONTAINER(b, struct rechecking, batch);
	struct sql_lock_req *lock = &r->how.lock;

	lock->busy = busy;
	for (lock->strength = SQL_ROW_UPDATE;
	     lock->strength >= SQL_ROW_NO_KEY_UPDATE; lock->strength--) {
		uint32_t k = 0;

		for (size_t i = from; i < from + n; i++)
			if (r->targets[i].strength == lock->strength)
				r->room[k++] = r->targets[i].edit;
		TRY(sql_recheck_edits(
		    r->x, r->table, b->arena, r->room, k, &r->how));
	}
	return NULL;
}

struct err *
sql_recheck_by_strength(struct sql_exec *x, const struct cl_table *t,
    struct arena *a, struct sql_edit *const *es,
    const enum sql_row_lock *strengths, uint32_t n,
    const struct sql_get_req *how)
{
	struct rechecking r = {.x = x, .table = t, .how = *how};
	uint32_t alike = 0;

	while (alike < n && strengths[alike] == strengths[0])
		alike++;
	r.how.lock.strength = n ? strengths[0] : SQL_ROW_FREE;
	if (alike == n)
		return sql_recheck_edits(x, t, a, es, n, &r.how);
	r.room = NEW_N(a, struct sql_edit *, n);
	r.targets = NEW_N(a, struct target, n);
	for (uint32_t i = 0; i < n; i++)
		r.targets[i] = (struct target){es[i], strengths[i]};
	qsort(r.targets, n, sizeof *r.targets, by_key);
	r.batch = (struct sql_lock_batch){.src = x->src,
	    .arena = a,
	    .how = r.how.lock,
	    .order = SQL_IN_GIVEN_ORDER,
	    .n = n,
	    .lock = recheck_some};
	return sql_lock_in_order(&r.batch);
}
