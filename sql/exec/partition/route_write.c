/* Writes edits of a partitioned table as edits of its partitions. A row that
 * moves is deleted first, and inserted only if that has succeeded. */
#include "cluster/hierarchy.h"
#include "cluster/oid.h"
#include "sql/constraint/ahead.h"
#include "sql/constraint/lock_order.h"
#include "sql/constraint/vanished.h"
#include "sql/exec/modify/modify.h"
#include "sql/exec/partition/route_int.h"
#include "sql/trigger/fire.h"

/* Rows of several partitions that are locked together. */
#define ANNOUNCED_MAX 256u

/* The edits of one partition. */
struct group {
	struct sql_leaf *leaf;
	struct sql_edit **es;
	uint32_t n, cap;
	struct group *next;
};

struct groups {
	struct sql_exec *x;
	const struct cl_table *root;
	struct arena *arena;
	struct map *by_table;
	struct group *first, *last;
};

/* What an edit is in one partition; `leaf` is NULL if it is nothing. */
struct piece {
	struct sql_edit edit;
	const struct sql_leaf *leaf;
};

/* ---- arbiters ---- */

/* The partition may lack a key that was added with ONLY, and has nothing below
 * the copy that REINDEX makes of a parent's index. It needs one arbiter. */
static struct err *
map_arbiters(
    struct sql_exec *x, const struct sql_arbiters *on, struct sql_leaf *l)
{
	const struct cl_catalog *c = x->env->catalog;
	struct sql_arbiters *own = &l->arbiters;
	const struct cl_table *t = l->table;
	bool same_key = cl_table_has_key(t) && t->n_pkey == l->root->n_pkey;

	if (l->on == on)
		return NULL;
	for (uint32_t i = 0; same_key && i < t->n_pkey; i++)
		same_key = sql_part_column(l->root, l->root->pkey[i], t) ==
			   cl_table_column_id(t, t->pkey[i]);
	*own = (struct sql_arbiters){on->all, on->pkey,
	    NEW_N(x->arena, const struct cl_index *, on->n + 1), 0};
	for (uint32_t i = 0; i < on->n; i++) {
		const struct cl_index *index =
		    cl_index_below(c, t, cl_index_oid(on->indexes[i]));

		if (index)
			own->indexes[own->n++] = index;
	}
	if (!on->all && ((on->n && !own->n) || (on->pkey && !same_key)))
		return ERR(x->arena, ERRCODE_INVALID_COLUMN_REFERENCE,
		    "there is no unique or exclusion constraint matching the "
		    "ON CONFLICT specification");
	l->on = on;
	return NULL;
}

/* ---- groups ---- */

static struct str
rest_of(struct str routed)
{
	return routed.len ? sql_routed_rest(routed) : routed;
}

/* Adds e to the group of its key, as *out. */
static struct err *
add_piece(struct groups *gs, const struct sql_edit *e, struct piece *out)
{
	struct arena *a = gs->arena;
	uint32_t id = sql_routed_table(e->key);
	struct group *g = map_get(gs->by_table, MAP_KEY(&id));

	if (!g) {
		g = NEW(a, struct group);
		TRY(sql_leaf_of_key(gs->x, gs->root, e->key, &g->leaf));
		map_put(gs->by_table, MAP_KEY(&id), g);
		*(gs->last ? &gs->last->next : &gs->first) = g;
		gs->last = g;
	}
	if (e->on)
		TRY(map_arbiters(gs->x, e->on, g->leaf));
	out->leaf = g->leaf;
	out->edit = *e;
	out->edit.key = rest_of(e->key);
	out->edit.next_key = rest_of(e->next_key);
	out->edit.given_key = rest_of(e->given_key);
	out->edit.old =
	    e->member ? e->member->old : sql_row_to_leaf(a, g->leaf, e->old);
	out->edit.next =
	    e->member ? e->member->next : sql_row_to_leaf(a, g->leaf, e->next);
	out->edit.moved = sql_row_to_leaf(a, g->leaf, e->moved);
	out->edit.given = e->given == e->next
			      ? out->edit.next
			      : sql_row_to_leaf(a, g->leaf, e->given);
	out->edit.on = e->on ? &g->leaf->arbiters : NULL;
	g->es = arena_more(a, g->es, g->n, &g->cap, sizeof e);
	g->es[g->n++] = &out->edit;
	return NULL;
}

/* ---- ON CONFLICT ---- */

struct err *
sql_route_find_met(struct sql_exec *x, const struct cl_table *t,
    struct arena *a, struct sql_edit **es, uint32_t n,
    const struct sql_get_req *how)
{
	struct groups gs = {x, t, a, .by_table = map_new(a)};
	struct piece *pieces = NEW_N(a, struct piece, n);

	for (uint32_t i = 0; i < n; i++)
		TRY(add_piece(&gs, es[i], &pieces[i]));
	for (const struct group *g = gs.first; g; g = g->next)
		TRY(sql_find_met(x, g->leaf->table, a, g->es, g->n, how));
	for (uint32_t i = 0; i < n; i++) {
		const struct piece *p = &pieces[i];

		es[i]->key = sql_routed_key(a, p->leaf->table, p->edit.key);
		es[i]->stamp = p->edit.stamp;
		es[i]->xmin = p->edit.xmin;
		es[i]->revision = p->edit.revision;
		if (!p->edit.old)
			continue;
		es[i]->old = NEW_N(a, struct val, t->n_columns + 1);
		sql_row_from_leaf(p->leaf, p->edit.old, es[i]->old);
	}
	return NULL;
}

/* ---- writing ---- */

static bool
changes_partition(const struct sql_edit *e)
{
	return e->old && e->next &&
	       sql_routed_table(e->key) != sql_routed_table(e->next_key);
}

/* The source relies on the inserts of one call having distinct keys. */
static struct err *
check_distinct(const struct groups *gs, const struct group *g)
{
	struct map *keys = map_new(gs->arena);

	for (uint32_t i = 0; i < g->n; i++) {
		struct sql_edit *e = g->es[i];

		if (e->old || e->on)
			continue;
		if (map_get(keys, e->key))
			return sql_duplicate_error(
			    gs->x->arena, gs->x->env, g->leaf->table, e->next);
		map_put(keys, e->key, e);
	}
	return NULL;
}

/* The lock that an update needs depends on the unique keys that it changes. */
static bool
has_unique_index(const struct cl_catalog *c, const struct cl_table *t)
{
	const struct cl_index *index;
	size_t at = 0;

	while ((index = cl_index_each(c, t->id, &at)) && !index->unique)
		continue;
	return index != NULL;
}

/* Lets the source lock the rows of g and the next groups with one request.
 * Returns the first group that it leaves out. */
static const struct group *
announce(const struct groups *gs, const struct group *g)
{
	struct sql_source *src = gs->x->src;
	struct sql_write *writes = NULL;
	uint32_t n = 0, cap = 0;

	if (!src->ops->ahead || !g->next || g->n + g->next->n > ANNOUNCED_MAX)
		return g->next;
	for (; g && n + g->n <= ANNOUNCED_MAX; g = g->next) {
		const struct cl_table *t = g->leaf->table;
		bool unique = has_unique_index(gs->x->env->catalog, t);

		for (uint32_t i = 0; i < g->n; i++) {
			const struct sql_edit *e = g->es[i];

			if (e->on || sql_edit_changes_key(e) ||
			    (unique && e->next))
				continue;
			writes = arena_more(
			    gs->arena, writes, n, &cap, sizeof *writes);
			writes[n++] =
			    (struct sql_write){.kind = !e->old   ? SQL_INSERT
						       : e->next ? SQL_UPDATE
								 : SQL_DELETE,
				.table = t,
				.key = e->old ? e->key : e->next_key,
				.vals = e->next,
				.stamp = e->old ? e->stamp : 0,
				.key_stays = true};
		}
	}
	if (n)
		src->ops->ahead(src, gs->arena,
		    &(struct sql_ahead){.writes = writes, .n_writes = n});
	return g;
}

/* Returns the writes of the groups' new rows, numbered as `pieces`. */
static struct err *
new_row_writes(
    const struct groups *gs, const struct piece *pieces, struct sql_writes *out)
{
	*out = (struct sql_writes){0};
	for (const struct group *g = gs->first; g; g = g->next) {
		struct sql_writes own;

		TRY(sql_new_row_writes(
		    gs->x, g->leaf->table, gs->arena, g->es, g->n, &own));
		for (uint32_t i = 0; i < own.n; i++) {
			struct sql_write w = own.items[i];

			w.edit = (uint32_t)(CONTAINER(g->es[w.edit],
						struct piece, edit) -
					    pieces);
			out->items = arena_more(gs->arena, out->items, out->n,
			    &out->cap, sizeof *out->items);
			out->items[out->n++] = w;
		}
	}
	return NULL;
}

struct err *
sql_route_new_row_writes(struct sql_exec *x, const struct cl_table *t,
    struct arena *a, struct sql_edit *const *es, uint32_t n,
    struct sql_writes *out)
{
	struct groups gs = {x, t, a, .by_table = map_new(a)};
	struct piece *pieces = NEW_N(a, struct piece, n);

	for (uint32_t i = 0; i < n; i++)
		TRY(add_piece(&gs, es[i], &pieces[i]));
	return new_row_writes(&gs, pieces, out);
}

static void
move_to_front(struct groups *gs, const struct sql_leaf *leaf)
{
	struct group *before = NULL, *g = gs->first;

	for (; g->leaf != leaf; g = g->next)
		before = g;
	if (!before)
		return;
	before->next = g->next;
	if (gs->last == g)
		gs->last = before;
	g->next = gs->first;
	gs->first = g;
}

/* The groups are written one after the other. So this first locks the keys of
 * an INSERT in the order of its rows. An upsert has done that in its lookup.
 * The group of the first duplicate goes ahead, so that no wait precedes the
 * error. Clears *all as sql_source_ops.lock_writes does. */
static struct err *
lock_new_rows(struct groups *gs, const struct piece *pieces, bool *all)
{
	struct sql_source *src = gs->x->src;
	uint32_t first = UINT32_MAX;
	struct sql_writes ws;

	if (gs->first == gs->last || pieces->edit.order == SQL_IN_KEY_ORDER ||
	    pieces->edit.upsert || !sql_takes_locks(src, gs->arena))
		return NULL;
	TRY(new_row_writes(gs, pieces, &ws));
	TRY(sql_lock_writes(src, gs->arena, ws, NULL, all));
	for (uint32_t i = 0; i < ws.n; i++)
		if (ws.items[i].result == SQL_WRITE_EXISTS &&
		    ws.items[i].edit < first)
			first = ws.items[i].edit;
	if (first != UINT32_MAX)
		move_to_front(gs, pieces[first].leaf);
	return NULL;
}

/* Leaves in each group the edits that were not done. */
static struct err *
write_groups(const struct groups *gs, bool last, bool *complete)
{
	const struct group *unannounced = gs->first;

	*complete = true;
	for (struct group *g = gs->first; g; g = g->next) {
		if (g == unannounced)
			unannounced = announce(gs, g);
		if (!g->n)
			continue;
		if (g->n > 1)
			TRY(check_distinct(gs, g));
		TRY(sql_write_batch(
		    gs->x, g->leaf->table, gs->arena, g->es, &g->n, last));
		*complete = *complete && !g->n;
	}
	return NULL;
}

/* Outside a block a delete is verified only by the commit. Without the lock,
 * the insert could meet the row that a concurrent move has made of this one.
 * stale[i] is set if the row of edit i has changed since it was read. A key
 * that has passed to another row does not stay locked. */
static struct err *
lock_moving(const struct groups *gs, struct sql_edit *const *es, uint32_t n,
    bool *stale)
{
	struct sql_get_req req = {.table = gs->root,
	    .fresh = true,
	    .untouched = n && !es[0]->cascaded,
	    .lock.strength = SQL_ROW_UPDATE,
	    .lock.always = true};
	struct sql_row *rows;
	struct str *keys = NULL;
	uint32_t k = 0, cap = 0;
	bool *found, versioned = req.untouched && !gs->x->src->repeatable;

	for (uint32_t i = 0; i < n; i++)
		if (sql_edit_changes_key(es[i])) {
			keys =
			    arena_more(gs->arena, keys, k, &cap, sizeof *keys);
			keys[k++] = es[i]->key;
			versioned = versioned && es[i]->stamp;
			req.lock.read =
			    cl_stamp_max(req.lock.read, es[i]->stamp);
		}
	if (!k)
		return NULL;
	if (!versioned)
		req.lock.read = 0;
	rows = NEW_N(gs->arena, struct sql_row, k);
	found = NEW_N(gs->arena, bool, k);
	TRY(sql_get_rows(gs->x, gs->arena, &req, keys, k, rows, found));
	for (uint32_t i = k = 0; i < n; i++)
		if (sql_edit_changes_key(es[i])) {
			stale[i] = !found[k] || rows[k].stamp != es[i]->stamp;
			k++;
		}
	return NULL;
}

static struct err *
insert_moved(struct groups *gs, struct sql_edit *const *es, uint32_t n,
    struct piece *arrivals)
{
	bool complete = false;

	for (uint32_t i = 0; i < n; i++)
		if (es[i]->done && changes_partition(es[i]))
			TRY(add_piece(gs,
			    &(struct sql_edit){.key = es[i]->next_key,
				.next = es[i]->next,
				.next_key = es[i]->next_key},
			    &arrivals[i]));
	for (int tries = 0; !complete; tries++) {
		if (tries == SQL_RETRY_MAX)
			return sql_lost_race(gs->x->arena);
		TRY(write_groups(gs, false, &complete));
	}
	return NULL;
}

static struct err *
fire_after(const struct piece *p)
{
	const struct sql_edit *e = &p->edit;

	if (!p->leaf || !p->leaf->has_triggers || !e->done)
		return NULL;
	return sql_queue_after_row(!e->old   ? p->leaf->on_insert
				   : e->next ? p->leaf->on_update
					     : p->leaf->on_delete,
	    e);
}

static struct err *
write_routed(struct sql_exec *x, const struct cl_table *t, struct arena *a,
    struct sql_edit **es, uint32_t *n, bool last)
{
	struct groups gs = {x, t, a, .by_table = map_new(a)};
	struct piece *pieces = NEW_N(a, struct piece, *n + 1), *arrivals = NULL;
	uint32_t left = 0;
	bool *stale = NEW_N(a, bool, *n + 1);
	bool complete, ends, locked = true;

	TRY(lock_moving(&gs, es, *n, stale));
	for (uint32_t i = 0; i < *n; i++) {
		struct sql_edit e = *es[i];

		if (changes_partition(&e)) {
			e.destination = cl_catalog_table(
			    x->env->catalog, sql_routed_table(e.next_key));
			e.moved = e.next;
			e.next = NULL;
			e.leaves = true;
			if (!arrivals)
				arrivals = NEW_N(a, struct piece, *n);
		}
		if (!stale[i])
			TRY(add_piece(&gs, &e, &pieces[i]));
	}
	TRY(lock_new_rows(&gs, pieces, &locked));
	if (!locked)
		return NULL;
	/* The rows of one partition commit in the same round trip. */
	ends = last && gs.first && gs.first == gs.last && !arrivals &&
	       !(x->family && sql_ties_noted(x));
	TRY(write_groups(&gs, ends, &complete));
	for (uint32_t i = 0; i < *n; i++) {
		es[i]->done = pieces[i].edit.done;
		es[i]->met = pieces[i].edit.met;
	}
	gs = (struct groups){x, t, a, .by_table = map_new(a)};
	if (arrivals)
		TRY(insert_moved(&gs, es, *n, arrivals));
	for (uint32_t i = 0; i < *n; i++) {
		const struct piece *written =
		    arrivals && arrivals[i].leaf ? &arrivals[i] : &pieces[i];

		es[i]->next_revision = written->edit.next_revision;
		TRY(fire_after(&pieces[i]));
		if (arrivals)
			TRY(fire_after(&arrivals[i]));
		if (!es[i]->done)
			es[left++] = es[i];
	}
	*n = left;
	return last && !ends && !left ? sql_end_writes(x) : NULL;
}

/* Returns sql_vanished_error if another transaction has changed or deleted the
 * row of t that the statement has read with `stamp`. May yield. */
static struct err *
check_vanished(struct sql_exec *x, struct arena *a, const struct cl_table *t,
    struct str key, cl_stamp stamp)
{
	const struct sql_get_req without_own_writes = {.table = t};
	struct sql_row row;
	bool found;

	TRY(sql_get_rows(x, a, &without_own_writes, &key, 1, &row, &found));
	return found && row.stamp == stamp ? NULL
					   : sql_vanished_error(x->arena, true);
}

/* A row's lock is lost with its leader. The duplicate may then be the row
 * itself, which another transaction has moved to the same key. */
struct err *
sql_route_write(struct sql_exec *x, const struct cl_table *t, struct arena *a,
    struct sql_edit **es, uint32_t *n, bool last)
{
	struct err *e = write_routed(x, t, a, es, n, last);

	for (uint32_t i = 0; err_is(e, ERRCODE_UNIQUE_VIOLATION) && i < *n; i++)
		if (sql_edit_changes_key(es[i]) && !es[i]->on)
			TRY(check_vanished(x, a, t, es[i]->key, es[i]->stamp));
	return e;
}
