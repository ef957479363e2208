/* Foreign keys, when a statement has written all its rows, as PostgreSQL's
 * triggers do: cascades first, whose rows may bring more to look at, then keys
 * that must not have children any more, then parents.
 *
 * All of it is as the transaction sees its tables.  That it is still so when it
 * is committed is the source's to see to: it relies on parents that were found
 * (sql_lock_req.stays), and looks for children again once it has locked the
 * keys that go. */
#include "base/order.h"
#include "cluster/oid.h"
#include "sql/constraint/action.h"
#include "sql/constraint/foreign_loose.h"
#include "sql/constraint/foreign_route.h"
#include "sql/constraint/lock_order.h"
#include "sql/exec/constraint/ties_int.h"
#include "sql/trigger/fire.h"

/* ---- parents ---- */

/* Another foreign key may have taken the children away since. */
static struct err *
is_needed(struct sql_exec *x, const struct sql_foreign *k, struct arena *a,
    const struct str *key, bool *needed)
{
	struct sql_children_req req = {.keys = key, .n_keys = 1, .fresh = true};

	*needed = true;
	return x->family->any_gone
		   ? (k->equality ? sql_children_unequal : sql_children_any)(
			 k, x->src, a, &req, needed)
		   : NULL;
}

/* Its items are needs of one foreign key. */
struct parent_search {
	struct sql_lock_batch batch;
	const struct sql_foreign *k;
	const struct sql_need *needs;
	bool *found;
	/* The needs before this one have been looked up, and the parents that
	 * were found are locked. */
	uint32_t end;
};

/* Looks up the parents of those of n needs that are `kept`, or of the others.
 */
static struct err *
find_parents(
    const struct parent_search *s, size_t from, size_t n, bool kept, bool *busy)
{
	struct sql_source *src = s->batch.src;
	struct arena *a = s->batch.arena;
	struct str *keys = NEW_N(a, struct str, n + 1);
	bool *there = NEW_N(a, bool, n + 1);
	uint32_t count = 0;

	for (size_t i = from; i < from + n; i++)
		if (s->needs[i].kept == kept)
			keys[count++] = s->needs[i].key;
	if (!count)
		return NULL;
	TRY(kept ? sql_foreign_kept_parents(s->k, src, a, keys, count, there)
		 : sql_foreign_lock_parents(
		       s->k, src, a, keys, count, busy, there));
	for (size_t i = from + n; i-- > from;)
		if (s->needs[i].kept == kept)
			s->found[i] = there[--count];
	return NULL;
}

/* A missing parent is reported before a later one is awaited. A search that
 * backs off has released the earlier parents for its wait, so it goes on. */
static struct err *
lock_parents(struct sql_lock_batch *b, size_t from, size_t n, bool *busy)
{
	struct parent_search *s = CONTAINER(b, struct parent_search, batch);

	TRY(find_parents(s, from, n, false, busy));
	TRY(find_parents(s, from, n, true, NULL));
	if (!busy && b->order == SQL_BACKING_OFF)
		return NULL;
	for (size_t i = from; i < from + n; i++)
		b->stop |= !s->found[i];
	if (b->stop)
		s->end = (uint32_t)(from + n);
	return NULL;
}

/* Checks some of the needs from *at on, and advances *at. Sets *out to the
 * first that is not met. One without a key never is. */
static struct err *
first_of_batch(struct sql_exec *x, const struct sql_tie *t, struct arena *a,
    uint32_t *at, const struct sql_need **out)
{
	const struct sql_need *needs = &t->needs[*at];
	bool *found = NEW_N(a, bool, SQL_GET_BATCH);
	struct parent_search s = {.k = t->k, .needs = needs, .found = found};
	uint32_t n, left = t->n - *at;

	while (s.end < left && s.end < SQL_GET_BATCH && needs[s.end].key.len)
		s.end++;
	s.batch = (struct sql_lock_batch){.src = x->src,
	    .arena = a,
	    .how = {.strength = SQL_ROW_KEY_SHARE, .stays = true},
	    .order = t->order,
	    .n = s.end,
	    .lock = lock_parents};
	TRY(sql_lock_in_order(&s.batch));
	n = s.end;
	*at += n;
	if (t->k->equality) {
		const struct val **rows = NEW_N(a, const struct val *, n + 1);

		for (uint32_t i = 0; i < n; i++)
			rows[i] = needs[i].row;
		TRY(sql_foreign_recheck(t->k, x->src, a, rows, n, found));
	}
	for (uint32_t i = 0; i < n && !*out; i++) {
		bool needed = false;

		if (!found[i])
			TRY(is_needed(x, t->k, a, &needs[i].key, &needed));
		if (needed)
			*out = &needs[i];
	}
	if (!*out && n < left && !needs[n].key.len)
		*out = &needs[n];
	return NULL;
}

/* Of all of the foreign key; NULL: all are met. */
static struct err *
first_unmet(struct sql_exec *x, struct sql_tie *t, const struct sql_need **out)
{
	struct arena *a = arena_new(x->arena, "parents");
	struct err *e = NULL;

	*out = NULL;
	for (uint32_t at = 0; at < t->n && !*out && !e;) {
		bool is_first = !at;

		arena_reset(a);
		e = first_of_batch(x, t, a, &at, out);
		if (!e && !is_first && x->src->ops->check)
			e = x->src->ops->check(x->src, a);
	}
	if (e)
		e = err_copy(x->arena, e);
	arena_free(a);
	return e;
}

static uint32_t
needs_before(const struct sql_tie *t, uint64_t seq)
{
	uint32_t at;

	BISECT(at, t->n, t->needs[at].seq < seq);
	return at;
}

/* Of the needs of all foreign keys with `seq` in [from, end). */
static struct err *
first_among(struct sql_exec *x, uint64_t from, uint64_t end,
    const struct sql_need **first, const struct sql_foreign **k)
{
	for (const struct sql_tie *t = x->family->ties; t; t = t->next) {
		uint32_t skipped = needs_before(t, from);
		struct sql_tie part = *t;
		const struct sql_need *unmet;

		part.n = needs_before(t, end) - skipped;
		if (!part.n)
			continue;
		part.needs += skipped;
		TRY(first_unmet(x, &part, &unmet));
		if (unmet && (!*first || unmet->seq < (*first)->seq)) {
			*first = unmet;
			*k = t->k;
		}
	}
	return NULL;
}

/* A parent is missing only after the triggers of all earlier rows have fired.
 * They may insert each parent, so the checks then go on in growing steps. */
static struct err *
check_needs(struct sql_exec *x)
{
	uint64_t from = 0, step = x->family->n_needs;

	while (from < x->family->n_needs) {
		const struct sql_need *first = NULL;
		const struct sql_foreign *k = NULL;

		TRY(first_among(x, from, from + step, &first, &k));
		if (first && sql_need_position(x, first) <= sql_events_fired(x))
			return sql_missing_parent_error(
			    x->arena, x->env, k, x->src, first->row);
		from = first ? first->seq : from + step;
		step = first ? 1 : 2 * step;
		if (first)
			TRY(sql_fire_until(x, sql_need_position(x, first)));
	}
	return NULL;
}

/* ---- children ---- */

/* Those keys that no other row of the parent has taken. */
static struct err *
still_gone(struct sql_exec *x, const struct sql_foreign *k, struct arena *a,
    struct sql_children_req *req)
{
	struct str *keys = NEW_N(a, struct str, req->n_keys);
	bool *there = NEW_N(a, bool, req->n_keys);
	uint32_t n = 0;

	TRY(sql_foreign_parents(
	    k, x->src, a, req->keys, req->n_keys, false, there));
	for (uint32_t i = 0; i < req->n_keys; i++)
		if (!there[i])
			keys[n++] = req->keys[i];
	req->keys = keys;
	req->n_keys = n;
	return NULL;
}

static enum cl_action
action_of(const struct sql_gone *g)
{
	return g->next ? g->tie->k->f->on_update : g->tie->k->f->on_delete;
}

/* A child that has followed its parent to another spelling still matches the
 * old key, so a cascade is not checked in this way. */
static struct err *
find_matching(struct sql_exec *x, struct arena *a, const struct sql_gone *g,
    uint32_t n, bool at_once, bool *left)
{
	const struct sql_foreign *k = g->tie->k;
	struct sql_gone *checked = NEW_N(a, struct sql_gone, n);
	struct sql_children_req req = {.fresh = true};

	for (uint32_t i = 0; i < n; i++)
		if (action_of(&g[i]) != CL_CASCADE &&
		    action_of(&g[i]) != CL_SET_NULL)
			checked[req.n_keys++] = g[i];
	if (!req.n_keys)
		return NULL;
	TRY(sql_gone_sought(a, checked, req.n_keys, &req.keys));
	return at_once ? sql_children_any(k->matching, x->src, a, &req, left)
		       : sql_children_matching(k, x->src, a,
			     sql_gone_keys(a, checked, req.n_keys), &req, left);
}

/* Has one of the keys, which are of one foreign key, children? */
static struct err *
find_left(struct sql_exec *x, const struct sql_gone *g, uint32_t n,
    bool at_once, bool *left)
{
	const struct sql_foreign *k = g->tie->k;
	struct arena *a = arena_new(x->arena, "children");
	struct sql_children_req req = {
	    .keys = sql_gone_keys(a, g, n), .n_keys = n, .fresh = true};
	const struct sql_children_req all = req;
	struct err *e = at_once ? NULL : still_gone(x, k, a, &req);

	*left = false;
	if (!e && req.n_keys)
		e = (at_once ? sql_children_any : sql_children_orphaned)(
		    k, x->src, a, &req, left);
	if (!e && !*left && k->equality && req.n_keys < n)
		e = sql_children_unequal(k, x->src, a, &all, left);
	if (!e && !*left && k->matching)
		e = find_matching(x, a, g, n, at_once, left);
	if (e)
		e = err_copy(x->arena, e);
	arena_free(a);
	return e;
}

/* Since version 18, RESTRICT has an error of its own. */
static struct err *
as_restriction(struct err *e)
{
	const char *rest = strstr(e->message, "violates foreign key");

	if (!rest || !err_is(e, ERRCODE_FOREIGN_KEY_VIOLATION))
		return e;
	memcpy(e->sqlstate, ERRCODE_RESTRICT_VIOLATION, sizeof e->sqlstate);
	e->message = arena_printf(e->arena,
	    "%.*sviolates RESTRICT setting of%s", (int)(rest - e->message),
	    e->message, rest + strlen("violates"));
	return e;
}

/* 23503 for the first of the keys that has some. */
static struct err *
refuse_first(
    struct sql_exec *x, const struct sql_gone *g, uint32_t n, bool at_once)
{
	for (uint32_t i = 0; i < n; i++) {
		struct err *e;
		bool left;

		TRY(find_left(x, &g[i], 1, at_once, &left));
		if (!left)
			continue;
		e = sql_still_referenced(
		    x->arena, x->env, g[i].tie->k, g[i].key, g[i].to, g[i].was);
		return at_once && x->env->postgres >= 18 ? as_restriction(e)
							 : e;
	}
	return NULL;
}

/* ---- the end of the statement ---- */

/* No child may be left in the end. */
static void
note_left(struct sql_exec *x, const struct sql_gone *g)
{
	struct sql_family *f = x->family;

	f->left = arena_more(
	    f->arena, f->left, f->n_left, &f->cap_left, sizeof *f->left);
	f->left[f->n_left++] = *g;
}

/* 23503 if the statement gave one of the keys a child before the key went. */
static struct err *
check_new_children(struct sql_exec *x, const struct sql_gone *g, uint32_t n)
{
	for (uint32_t i = 0; i < n; i++) {
		bool left = false;

		if (g[i].new_child)
			TRY(find_left(x, &g[i], 1, false, &left));
		if (left)
			return sql_orphan_error(
			    x->arena, x->env, g[i].tie->k, g[i].new_child);
	}
	return NULL;
}

static struct err *
defer_keys(struct sql_exec *x, const struct sql_gone *g, uint32_t n)
{
	for (uint32_t i = 0; i < n; i++)
		TRY(sql_tie_defer(x, g[i].tie, SQL_CHECK_CHILDREN, g[i].key));
	return NULL;
}

static struct err *
run_action_ev(void *arg)
{
	const struct sql_foreign_action *a = arg;

	return a->run(a->arg);
}

/* A partition inherits code from the table that declares the key, so the owner
 * of that table counts. */
struct err *
sql_as_child_owner(struct sql_exec *x, const struct sql_tie *t, bool on_update,
    struct err *(*action)(void *arg), void *arg)
{
	struct sql_foreign_action a = {
	    sql_foreign_declared(x->env->catalog, t->k->f), on_update, action,
	    arg};
	uint32_t owner = cl_catalog_table(x->env->catalog, a.key->table)->owner;

	return x->env->cascade_as
		   ? x->env->cascade_as(x->env, owner, run_action_ev, &a)
		   : action(arg);
}

struct action {
	struct sql_exec *x;
	const struct sql_gone *keys;
	uint32_t n;
};

static struct err *
action_ev(void *arg)
{
	const struct action *a = arg;

	return sql_cascade(a->x, a->keys, a->n);
}

/* Keys that were taken together. */
static struct err *
follow(struct sql_exec *x, const struct sql_gone *g, uint32_t n)
{
	const struct sql_foreign *k = g->tie->k;
	enum cl_action what = action_of(g);
	bool may_miss = sql_has_triggers(x, k->child) ||
			(k->matching && k->matching->by_value);
	bool left;

	if (what == CL_NO_ACTION && g->tie->waits)
		return defer_keys(x, g, n);
	TRY(check_new_children(x, g, n));
	/* A default may be the very key that goes, and a trigger may skip or
	 * undo an action. COMMIT would also refuse an orphan that is equal only
	 * by the index. */
	for (uint32_t i = 0; i < n; i++)
		if (what == CL_NO_ACTION || what == CL_SET_DEFAULT || may_miss)
			note_left(x, &g[i]);
	switch (what) {
	case CL_NO_ACTION:
		return NULL;
	case CL_RESTRICT:
		TRY(find_left(x, g, n, true, &left));
		return left ? refuse_first(x, g, n, true) : NULL;
	case CL_SET_DEFAULT:
	case CL_CASCADE:
	case CL_SET_NULL:
		return sql_as_child_owner(x, g->tie, g->next != NULL, action_ev,
		    &(struct action){x, g, n});
	}
	UNREACHABLE();
}

/* No key that went may have children in the end. Looking changes nothing, so
 * those of one foreign key go together, whatever is between them. */
static struct err *
check_left(struct sql_exec *x)
{
	struct sql_family *f = x->family;
	struct sql_gone *g = NEW_N(f->arena, struct sql_gone, f->n_left + 1);
	bool left = false;

	for (struct sql_tie *t = f->ties; t && !left; t = t->next) {
		struct str *keys;
		uint32_t n = 0;

		for (uint32_t i = 0; i < f->n_left; i++)
			if (f->left[i].tie == t)
				g[n++] = f->left[i];
		keys = sql_gone_keys(f->arena, g, n);
		for (uint32_t at = 0, most; at < n && !left; at += most) {
			most = sql_children_most(&keys[at], n - at);
			TRY(find_left(x, &g[at], most, false, &left));
		}
	}
	return left ? refuse_first(x, f->left, f->n_left, false) : NULL;
}

static bool
is_observed(struct sql_exec *x)
{
	struct sql_family *f = x->family;
	uint32_t *parents = NULL, n = 0, cap = 0;

	if (!x->plan || !x->plan->triggers_run_sql)
		return false;
	for (const struct sql_tie *t = f->ties; t; t = t->next) {
		if (!t->released)
			continue;
		parents =
		    arena_more(f->arena, parents, n, &cap, sizeof *parents);
		parents[n++] = t->k->parent->id;
	}
	return sql_triggers_observe_actions(x, parents, n);
}

/* Fires the triggers that precede g's action. They must not hide a violation by
 * an earlier row. */
static struct err *
fire_preceding(struct sql_exec *x, const struct sql_gone *g)
{
	if (g->position <= sql_events_fired(x))
		return NULL;
	TRY(check_left(x));
	x->family->n_left = 0;
	return sql_fire_until(x, g->position);
}

/* Children that change may be parents. Where foreign keys form a cycle that
 * need not end: then time or memory does. */
static struct err *
follow_all(struct sql_exec *x)
{
	struct sql_alike g = {0};

	x->family->alternates = is_observed(x);
	for (bool first = true;; first = false) {
		TRY(sql_gone_take(x, &g));
		if (!g.n)
			return check_left(x);
		if (x->family->alternates)
			TRY(fire_preceding(x, g.items));
		else if (first)
			TRY(sql_fire_early(x));
		TRY(follow(x, g.items, g.n));
		TRY(sql_tick(x));
	}
}

struct err *
sql_ties_end(struct sql_exec *x)
{
	struct sql_family *f = x->family;

	if (!f)
		return NULL;
	if (f->any_gone)
		TRY(follow_all(x));
	if (f->claims)
		TRY(sql_deferred_run(
		    f->claims, x->arena, x->env, x->src, 0, SQL_IN_KEY_ORDER));
	return check_needs(x);
}
