/* ON CONFLICT: the rows that proposed ones meet, and what becomes of these. */
#include "base/map.h"
#include "cluster/feature.h"
#include "sql/access/usage.h"
#include "sql/bind/compatibility.h"
#include "sql/constraint/lock_order.h"
#include "sql/define/computed.h"
#include "sql/exec/batch/lookahead.h"
#include "sql/exec/constraint/exec_check.h"
#include "sql/exec/modify/exec_computed.h"
#include "sql/exec/modify/modify.h"
#include "sql/exec/modify/strength.h"
#include "sql/exec/modify/system_values.h"
#include "sql/exec/nested.h"
#include "sql/exec/partition/route.h"
#include "sql/trigger/fire.h"

/* DO UPDATE: what becomes of the row that is there; *wanted false when WHERE
 * or a trigger says no. */
static struct err *
update_row(struct sql_batch *b, struct sql_edit *v, bool *wanted)
{
	struct sql_exec *x = b->x;
	const struct sql_change *ch = b->ch;
	uint32_t n = ch->table->n_columns;
	uint32_t width =
	    ch->conflict_system ? ch->conflict_system->width : 2 * n;
	struct val *base = NEW_N(b->arena, struct val, width + 1);
	struct ex_ctx ctx = sql_ctx(x, b->arena, base, width);
	struct val *old, *given;

	*wanted = true;
	TRY(sql_row_shown(b->arena, ch->table, v->old, &old));
	TRY(sql_row_shown(b->arena, ch->table, v->given, &given));
	memcpy(base, old, n * sizeof *base);
	memcpy(base + n, given, n * sizeof *base);
	sql_system_fill_old(
	    x, b->arena, ch->table, ch->conflict_system, v, base);
	v->next = v->old;
	v->next_key = v->key;
	TRY(sql_check_conflicting(x, ch, b->arena, v->old));
	if (b->where)
		TRY(ex_test(&ctx, b->where, wanted));
	if (!*wanted)
		return NULL;
	TRY(sql_apply_set(&ctx, ch, b->set, v));
	TRY(sql_fire_before_row(b->on_update, b->arena, v, wanted));
	TRY(sql_route_triggers(x, ch, b->arena, v, wanted));
	if (!*wanted) {
		v->next = v->old;
		return NULL;
	}
	return sql_check_update(x, ch, &b->indexes, b->arena, v);
}

/* How conflicts are looked for: rows that will be updated are locked, ... */
static const struct sql_get_req to_update = {
    .lock.strength = SQL_ROW_NO_KEY_UPDATE};
/* ... those that make an INSERT do nothing are not. They are compared with the
 * block's snapshot only after the wait for their writers. */
static const struct sql_get_req to_see = {
    .lock.admits_newer = true, .rewrites = true};
/* A lookup of entries with this request enters the read set. */
static const struct sql_get_req to_rely_on;
/* This one does not find a key that is locked FOR UPDATE. */
static const struct sql_get_req to_peek = {.lock.strength = SQL_ROW_KEY_SHARE,
    .lock.wait = SQL_ROW_PEEK,
    .lock.always = true};

static struct err *
look_up(struct sql_exec *x, const struct cl_table *t, struct arena *a,
    struct sql_edit **es, uint32_t n, const struct sql_get_req *entries,
    const struct sql_get_req *how)
{
	const struct sql_arbiters *on = es[0]->on;
	struct sql_unique_row *rows = NEW_N(a, struct sql_unique_row, n);
	struct sql_edit **met = NEW_N(a, struct sql_edit *, n + 1);
	struct str *owners = NEW_N(a, struct str, n + 1);
	const struct sql_unique *u;
	uint32_t k = 0;

	for (uint32_t i = 0; i < n; i++) {
		es[i]->old = NULL;
		es[i]->key = es[i]->next_key = es[i]->given_key;
		es[i]->next = es[i]->given;
	}
	if (t->partitioning.strategy)
		return sql_route_find_met(x, t, a, es, n, how);
	if (!on->pkey)
		TRY(sql_compute_edits(x, t, a, es, n));
	if (on->all || on->pkey) {
		TRY(sql_read_edits(x, t, a, es, n, how));
		sql_count_searches(x->src, t, n, 0);
	}
	TRY(sql_unique_of(x, t, &u));
	for (uint32_t i = 0; i < n; i++)
		rows[i] = (struct sql_unique_row){
		    .vals = es[i]->old ? NULL : es[i]->given,
		    .key = es[i]->key};
	TRY(sql_unique_owners(u, x->src, a, on, rows, n, entries, owners));
	for (uint32_t i = 0; i < n; i++) {
		if (!owners[i].len)
			continue;
		es[i]->key = owners[i];
		/* For DO NOTHING it is enough that there is one. */
		es[i]->old = es[i]->given;
		if (es[i]->upsert)
			met[k++] = es[i];
	}
	return sql_read_edits(x, t, a, met, k, how);
}

static bool
has_lost_value(
    const struct sql_unique *u, struct arena *a, const struct sql_edit *e)
{
	return e->old &&
	       !sql_unique_collide(u, a, e->on,
		   &(struct sql_unique_row){.vals = e->old, .key = e->key},
		   &(struct sql_unique_row){
		       .vals = e->given, .key = e->given_key});
}

/* ---- DO NOTHING ---- */

/* Requests the columns that t's unique indexes read. */
static void
want_unique_columns(
    struct sql_exec *x, struct arena *a, struct sql_get_req *req)
{
	const struct cl_table *t = req->table;
	uint32_t *ids = NEW_N(a, uint32_t, t->n_columns);

	for (uint32_t i = 0; i < t->n_columns; i++)
		if (sql_column_visible(&t->columns[i]) &&
		    sql_unique_needs(x->env->catalog, t, t->columns[i].id))
			ids[req->n_columns++] = t->columns[i].id;
	req->columns = ids;
}

/* Returns the row by table column. Those that `req` omits are NULL. */
static struct val *
row_of(struct arena *a, const struct sql_get_req *req, const struct sql_row *r)
{
	const struct cl_table *t = req->table;
	struct val *vals = NEW_N(a, struct val, t->n_columns + 1);

	for (uint32_t i = 0, k = 0; i < t->n_columns; i++)
		vals[i] =
		    k < req->n_columns && req->columns[k] == t->columns[i].id
			? r->stored[k++]
			: val_null(t->columns[i].type);
	return vals;
}

struct edit_list {
	struct sql_edit **es;
	uint32_t n;
	bool *busy; /* as in sql_lock_req */
};

static struct edit_list
empty_list(struct arena *a, uint32_t room, bool *busy)
{
	return (struct edit_list){NEW_N(a, struct sql_edit *, room), 0, busy};
}

static bool
is_met_by_key(const struct sql_edit *e)
{
	return (e->on->all || e->on->pkey) && str_eq(e->key, e->given_key);
}

/* Waits for the writers of the rows that were met by their primary keys, or
 * else of those met by entries. Adds an edit to `doubtful` unless its row still
 * conflicts. The read set gets the entry, and not the row that has it. */
static struct err *
await_writers(struct sql_exec *x, const struct cl_table *t, struct arena *a,
    struct edit_list met, bool by_key, struct edit_list *doubtful)
{
	struct sql_get_req req = {.table = t,
	    .fresh = true,
	    .anywhere = !by_key,
	    .rewrites = by_key,
	    .lock = {SQL_ROW_SHARE, SQL_ROW_WRITERS, .unrecorded = !by_key,
		.busy = met.busy}};
	struct sql_edit **es = NEW_N(a, struct sql_edit *, met.n);
	struct str *keys = NEW_N(a, struct str, met.n);
	const struct sql_unique *u;
	struct sql_row *rows;
	uint32_t n = 0;
	bool *found;

	for (uint32_t i = 0; i < met.n; i++) {
		struct sql_edit *e = met.es[i];

		if (by_key != is_met_by_key(e))
			continue;
		keys[n] = e->key;
		es[n++] = e;
	}
	if (!n)
		return NULL;
	if (!by_key)
		want_unique_columns(x, a, &req);
	rows = NEW_N(a, struct sql_row, n);
	found = NEW_N(a, bool, n);
	TRY(x->src->ops->get(x->src, a, &req, keys, n, rows, found));
	TRY(sql_unique_of(x, t, &u));
	for (uint32_t i = 0; i < n; i++) {
		if (found[i] && !by_key)
			es[i]->old = row_of(a, &req, &rows[i]);
		if (!found[i] || (!by_key && (x->src->repeatable ||
						 sql_table_has_computed(t) ||
						 has_lost_value(u, a, es[i]))))
			doubtful->es[doubtful->n++] = es[i];
	}
	return NULL;
}

/* A row that still conflicts must be as in the block's snapshot. */
static struct err *
check_unchanged(struct sql_exec *x, const struct cl_table *t, struct arena *a,
    struct edit_list l)
{
	const struct sql_get_req req = {.table = t,
	    .fresh = true,
	    .anywhere = true,
	    .rewrites = true,
	    .lock.unrecorded = true};
	struct str *keys = NEW_N(a, struct str, l.n);
	uint32_t n = 0;

	for (; x->src->repeatable && n < l.n; n++)
		keys[n] = l.es[n]->key;
	return n ? x->src->ops->get(x->src, a, &req, keys, n,
		       NEW_N(a, struct sql_row, n), NEW_N(a, bool, n))
		 : NULL;
}

/* Release 0.5.0 waits only if the conflicting key itself is locked FOR UPDATE,
 * and its programs may keep any other update open. Leaves the edits with such
 * keys in `met`. If the cluster cannot tell a writer from a locker, these count
 * as new instead, so that their INSERT waits for the lock. */
static struct err *
pass_lasting_keys(struct sql_exec *x, const struct cl_table *t, struct arena *a,
    struct edit_list *met)
{
	bool can_await = cl_has_level(x->env->catalog, CL_FEATURE_ROW_HOLDERS);
	struct edit_list by_entry = empty_list(a, met->n, NULL);
	struct sql_edit *before;
	uint32_t n = met->n;

	if (can_await && !sql_written_for(a, x->env, SQL_RELEASE_11))
		return NULL;
	before = NEW_N(a, struct sql_edit, n);
	for (uint32_t i = 0; i < n; i++)
		before[i] = *met->es[i];
	TRY(look_up(x, t, a, met->es, n, &to_peek, &to_peek));
	met->n = 0;
	for (uint32_t i = 0; i < n; i++) {
		struct sql_edit *e = met->es[i];

		if (e->old && !is_met_by_key(e)) {
			by_entry.es[by_entry.n++] = e;
		} else if (!e->old && can_await) {
			*e = before[i];
			met->es[met->n++] = e;
		}
	}
	return check_unchanged(x, t, a, by_entry);
}

/* Leaves in `met` the edits that conflict with another row after the wait. A
 * row that still has its entry is not awaited again, so that later writers
 * cannot starve the statement. */
static struct err *
confirm_met(struct sql_exec *x, const struct cl_table *t, struct arena *a,
    struct edit_list *met)
{
	struct edit_list doubtful = empty_list(a, met->n, NULL);
	struct edit_list same = empty_list(a, met->n, NULL);
	struct str *awaited = NEW_N(a, struct str, met->n);

	TRY(await_writers(x, t, a, *met, true, &doubtful));
	TRY(await_writers(x, t, a, *met, false, &doubtful));
	met->n = 0;
	if (!doubtful.n)
		return NULL;
	for (uint32_t i = 0; i < doubtful.n; i++)
		awaited[i] = doubtful.es[i]->key;
	TRY(look_up(x, t, a, doubtful.es, doubtful.n, &to_rely_on, &to_see));
	for (uint32_t i = 0; i < doubtful.n; i++) {
		struct sql_edit *e = doubtful.es[i];
		struct edit_list *to = str_eq(e->key, awaited[i]) ? &same : met;

		if (e->old)
			to->es[to->n++] = e;
	}
	return check_unchanged(x, t, a, same);
}

/* A row is a conflict only once no open transaction has written it, because
 * that one may yet delete it or change its key. */
static struct err *
find_lasting(struct sql_exec *x, const struct cl_table *t, struct arena *a,
    struct sql_edit **es, uint32_t n, bool *busy)
{
	struct edit_list met = empty_list(a, n, busy);

	TRY(look_up(x, t, a, es, n, &to_see, &to_see));
	for (uint32_t i = 0; i < n; i++)
		if (es[i]->old)
			met.es[met.n++] = es[i];
	for (int tries = 0; met.n; tries++) {
		if (tries == SQL_RETRY_MAX)
			return sql_lost_race(x->arena);
		TRY(pass_lasting_keys(x, t, a, &met));
		if (met.n)
			TRY(confirm_met(x, t, a, &met));
	}
	return NULL;
}

/* ---- DO UPDATE ---- */

/* The lookup by a unique index locks an entry before its row, but the holder of
 * the row may yet need the entry. So it waits for a row without that lock,
 * which it no longer needs once it has the row. */
static struct err *
lock_met(struct sql_exec *x, const struct cl_table *t, struct arena *a,
    struct sql_edit **es, uint32_t n, const struct sql_get_req *how)
{
	struct sql_get_req at_once = *how, unlocked = *how;
	struct sql_lock_mark mark = {0};
	const struct sql_unique *u;
	bool busy;

	if (n == 1 && !how->lock.busy)
		mark = es[0]->lock_mark ? *es[0]->lock_mark
					: sql_lock_mark(x->src, a, &how->lock);
	es[0]->lock_mark = NULL;
	if (!mark.savepoint)
		return look_up(x, t, a, es, n, how, how);
	TRY(sql_unique_of(x, t, &u));
	at_once.lock.busy = &busy;
	unlocked.lock.strength = SQL_ROW_FREE;
	for (int tries = 0; tries < SQL_RETRY_MAX; tries++) {
		struct err *e;

		busy = false;
		e = look_up(x, t, a, es, 1, how, &at_once);
		if (!busy)
			return e;
		sql_unlock_since(x->src, mark);
		TRY(look_up(x, t, a, es, 1, &unlocked, how));
		if (es[0]->old && !has_lost_value(u, a, es[0]))
			return NULL;
		sql_unlock_since(x->src, mark);
	}
	return sql_lost_race(x->arena);
}

/* An entry and its row are read one after the other, and the commit checks only
 * the row. So DO UPDATE looks again if the row has another value by then. If
 * that finds the same version of the row, the entry does belong to it. */
struct err *
sql_find_met(struct sql_exec *x, const struct cl_table *t, struct arena *a,
    struct sql_edit **es, uint32_t n, const struct sql_get_req *how)
{
	const struct sql_unique *u;

	if (!es[0]->upsert && !t->partitioning.strategy)
		return find_lasting(x, t, a, es, n, how->lock.busy);
	if (es[0]->on->pkey || es[0]->on->all || t->partitioning.strategy)
		return look_up(x, t, a, es, n, how, how);
	TRY(lock_met(x, t, a, es, n, how));
	TRY(sql_unique_of(x, t, &u));
	for (int tries = 0; n; tries++) {
		struct sql_edit **again = NEW_N(a, struct sql_edit *, n);
		struct sql_edit *before;
		uint32_t k = 0;

		for (uint32_t i = 0; i < n; i++)
			if (has_lost_value(u, a, es[i]))
				again[k++] = es[i];
		if (!k)
			break;
		if (tries == SQL_RETRY_MAX)
			return sql_lost_race(x->arena);
		before = NEW_N(a, struct sql_edit, k);
		for (uint32_t i = 0; i < k; i++)
			before[i] = *again[i];
		TRY(lock_met(x, t, a, again, k, how));
		es = again;
		n = 0;
		for (uint32_t i = 0; i < k; i++)
			if (es[i]->stamp != before[i].stamp ||
			    !str_eq(es[i]->key, before[i].key))
				es[n++] = es[i];
	}
	return NULL;
}

struct sql_get_req
sql_conflict_lookup(const struct sql_batch *b)
{
	struct sql_get_req locking = to_update;

	if (b->ch->conflict != SQL_DO_UPDATE)
		return to_see;
	/* The row is locked before its new values are known. */
	if (sql_sets_key(b->x, b->ch))
		locking.lock.strength = SQL_ROW_UPDATE;
	/* No write would wait for a row that WHERE or a trigger rejects. */
	locking.lock.always =
	    b->contended || b->where || sql_fires_before_row(b->on_update);
	return locking;
}

/* They precede the rows that earlier rounds have postponed. */
static void
postpone(struct sql_batch *b, struct sql_edit *const *es, uint32_t n)
{
	memmove(b->postponed + n, b->postponed, b->n_postponed * sizeof *es);
	memcpy(b->postponed, es, n * sizeof *es);
	b->n_postponed += n;
}

bool
sql_postpone_wait(struct sql_batch *b, struct sql_lock_batch *batch,
    struct sql_edit *const *es, size_t at)
{
	if (!at || es[at]->order != SQL_IN_GIVEN_ORDER)
		return false;
	postpone(b, es + at, (uint32_t)(batch->n - at));
	batch->n = at;
	return true;
}

struct finding {
	struct sql_lock_batch batch;
	struct sql_batch *b;
	struct sql_edit **es;
};

/* Whether the lookup of this row locks a unique value before the primary key,
 * and the row's other keys can be locked here without a further request. A
 * write that locks them itself asks for its parents in the same one. */
static bool
locks_value_first(const struct finding *f, const struct sql_edit *e)
{
	const struct cl_table *t = f->b->table;

	return !e->on->pkey && !e->on->all && !t->partitioning.strategy &&
	       (f->batch.n > 1 ? e->order == SQL_IN_GIVEN_ORDER
			       : !cl_foreign_of(f->b->x->env->catalog, t->id,
				     &(size_t){0}));
}

/* The writer of a new row's primary key may yet need the unique value. So the
 * row waits for that key without its lock on the value, and is then looked up
 * again. Sets *done unless it has no locks to release, or keeps being
 * overtaken. */
static struct err *
find_one(struct sql_batch *b, struct sql_edit **e,
    const struct sql_get_req *how, bool *done)
{
	struct sql_source *src = b->x->src;
	struct sql_lock_mark mark =
	    e[0]->lock_mark ? *e[0]->lock_mark
			    : sql_lock_mark(src, b->arena, &how->lock);

	for (unsigned waits = 0; mark.savepoint && waits < SQL_BACK_OFFS_MAX;
	     waits++) {
		struct err *failed = NULL;
		bool busy = false;

		TRY(sql_find_met(b->x, b->table, b->arena, e, 1, how));
		if (!e[0]->old)
			failed =
			    sql_lock_new_rows(b, e, 1, &busy, &(bool){true});
		*done = !busy;
		if (*done)
			return failed;
		sql_unlock_since(src, mark);
		TRY(sql_lock_new_rows(b, e, 1, NULL, &(bool){true}));
		sql_unlock_since(src, mark);
	}
	return NULL;
}

/* If the rows are locked in their order, a new one gets its other keys here
 * too. Its write would wait for those with the locks of later rows. */
static struct err *
find_some(struct sql_lock_batch *batch, size_t from, size_t n, bool *busy)
{
	const struct finding *f = CONTAINER(batch, struct finding, batch);
	struct sql_get_req how = {.lock = batch->how};
	struct sql_edit **es = f->es + from;
	struct sql_batch *b = f->b;
	const struct sql_unique *u = NULL;
	bool done = false;

	if (!busy && sql_postpone_wait(b, batch, f->es, from))
		return NULL;
	if (!busy && n == 1 && locks_value_first(f, es[0]))
		TRY(find_one(b, es, &how, &done));
	if (done)
		return NULL;
	how.lock.busy = busy;
	TRY(sql_find_met(b->x, b->table, b->arena, es, (uint32_t)n, &how));
	if (es[0]->order != SQL_IN_GIVEN_ORDER || (!busy && n == batch->n))
		return NULL;
	if (!b->table->partitioning.strategy)
		TRY(sql_unique_of(b->x, b->table, &u));
	return u || b->table->partitioning.strategy
		   ? sql_lock_new_rows(b, es, (uint32_t)n, busy, &(bool){true})
		   : NULL;
}

static struct err *
find_conflicts(struct sql_batch *b, struct sql_edit **es, uint32_t *n)
{
	struct finding f = {.b = b, .es = es};
	struct err *e;

	f.batch = (struct sql_lock_batch){.src = b->x->src,
	    .arena = b->arena,
	    .how = sql_conflict_lookup(b).lock,
	    .order = es[0]->order,
	    .n = *n,
	    .lock = find_some};
	e = sql_lock_in_order(&f.batch);
	*n = (uint32_t)f.batch.n;
	return e;
}

struct err *
sql_conflicts_met(struct sql_batch *b, struct sql_edit *const *es, uint32_t n)
{
	for (uint32_t i = 0; i < n; i++) {
		if (!es[i]->done || !es[i]->upsert)
			continue;
		map_put(b->touched, es[i]->next_key, b);
		TRY(sql_work_check(b->x));
	}
	return NULL;
}

/* Whether another part of the statement may have written rows of the table. */
static bool
has_other_writers(const struct sql_batch *b)
{
	return b->x->plan->writing_ctes || b->x->src->stepwise ||
	       sql_fires_stepwise(b->on_insert);
}

struct pairs {
	struct sql_edit *const *es;
	uint32_t n_columns;
	struct val *base;
};

/* Returns the base row of DO UPDATE: the existing row, then the proposed one.
 */
static const struct val *
pair_row(const void *arg, uint32_t i)
{
	const struct pairs *p = arg;
	const struct sql_edit *v = p->es[i];

	if (!v->old)
		return NULL;
	memcpy(p->base, v->old, p->n_columns * sizeof *p->base);
	memcpy(
	    p->base + p->n_columns, v->given, p->n_columns * sizeof *p->base);
	return p->base;
}

/* Leaves in the list the edits that insert or update a row. */
static struct err *
decide(struct sql_batch *b, struct sql_sites *sites, struct sql_edit **es,
    uint32_t *n)
{
	struct pairs pairs = {es, b->table->n_columns, NULL};
	struct sql_held_rows held = {pair_row, &pairs, 2 * pairs.n_columns, 0};
	struct map *changing = map_new(b->arena);
	uint32_t left = 0;

	if (sites)
		pairs.base = NEW_N(b->arena, struct val, held.width + 1);
	for (uint32_t i = 0; i < *n; i++) {
		struct sql_edit *v = es[i];
		bool wanted = !v->old;

		if (left && b->x->src->stepwise) {
			postpone(b, es + i, *n - i);
			break;
		}
		if (!v->old)
			TRY(sql_check_options(b->x, b->ch, b->arena, v->next));
		if (v->old && v->upsert) {
			if (map_get(b->touched, v->key))
				return sql_twice_error(b->x->arena);
			TRY(sql_sites_prepare(sites, &held, i, *n));
			TRY(update_row(b, v, &wanted));
			/* What WHERE says counts once the row before has
			 * changed it: for that it waits. */
			wanted |= map_get(changing, v->key) != NULL;
		}
		if (!wanted)
			continue;
		if (v->upsert)
			map_put(changing, v->key, v);
		es[left++] = v;
	}
	*n = left;
	return NULL;
}

struct err *
sql_conflicts(struct sql_batch *b, struct sql_edit **es, uint32_t *n)
{
	struct sql_exec *run;
	bool twice = false;

	if (!*n)
		return NULL;
	TRY(b->ch->conflict == SQL_DO_UPDATE ? find_conflicts(b, es, n)
					     : sql_find_skipped(b, es, n));
	if (b->ch->conflict == SQL_DO_UPDATE && has_other_writers(b))
		TRY(sql_any_written(
		    b->x, b->table, b->arena, es, *n, true, &twice));
	if (twice)
		return sql_twice_error(b->x->arena);
	if (*n < 2 || b->ch->conflict != SQL_DO_UPDATE ||
	    !sql_may_prefetch(b->x))
		return decide(b, NULL, es, n);
	run = sql_nested_open(b->x, NULL, NULL);
	return sql_nested_close(run,
	    decide(b, sql_sites_of_set(run, NULL, b->ch, b->ch->where), es, n));
}
