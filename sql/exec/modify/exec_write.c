/* Edits: rows on their way from what they were to what they are to be, written
 * together.  Who is told that somebody else was faster reads the rows again,
 * judges them again, and writes what is left. */
#include "base/map.h"
#include "base/ordered_map.h"
#include "cluster/locks.h"
#include "expr/exclusion/footprint.h"
#include "expr/exclusion/search.h"
#include "expr/scalar/tid.h"
#include "expr/table.h"
#include "sql/access/usage.h"
#include "sql/constraint/backfilled.h"
#include "sql/constraint/exclusion.h"
#include "sql/constraint/lock_order.h"
#include "sql/constraint/published.h"
#include "sql/exec/constraint/ties_int.h"
#include "sql/exec/modify/exec_computed.h"
#include "sql/exec/modify/load.h"
#include "sql/exec/modify/modify.h"
#include "sql/exec/partition/route.h"
#include "sql/routine/effects.h"
#include "sql/trigger/fire.h"

/* ---- rows as they are now ---- */

struct err *
sql_any_written(struct sql_exec *x, const struct cl_table *t, struct arena *a,
    struct sql_edit *const *es, uint32_t n, bool fresh, bool *out)
{
	struct sql_get_req req = {.table = t, .fresh = true, .untouched = true};
	struct sql_row *rows = NEW_N(a, struct sql_row, n + 1);
	struct str *keys = NEW_N(a, struct str, n + 1);
	cl_stamp *stamps = NEW_N(a, cl_stamp, n + 1);
	bool *found = NEW_N(a, bool, n + 1);
	uint32_t k = 0, missing = 0;

	*out = false;
	for (uint32_t i = 0; i < n; i++)
		if (es[i]->old) {
			keys[k] = es[i]->key;
			stamps[k++] = es[i]->stamp;
		}
	if (k)
		TRY(sql_get_rows(x, a, &req, keys, k, rows, found));
	for (uint32_t i = 0; i < k; i++)
		if (!found[i]) {
			keys[missing] = keys[i];
			stamps[missing++] = stamps[i];
		}
	/* Another transaction may have deleted these instead. */
	req = (struct sql_get_req){.table = t, .fresh = fresh};
	if (missing)
		TRY(sql_get_rows(x, a, &req, keys, missing, rows, found));
	for (uint32_t i = 0; i < missing; i++)
		*out |= found[i] && rows[i].stamp == stamps[i];
	return NULL;
}

/* ---- writing them ---- */

/* Writes, and whose each one is. */
struct gathered {
	struct sql_write *w;
	struct sql_edit **of;
	uint32_t n, cap, of_cap;
};

/* A table that the statement changes, and what goes with its rows. */
struct sql_changed {
	const struct cl_table *table;
	bool opened; /* the next three are set */
	struct sql_unique *unique;
	struct sql_ties *ties;
	struct sql_computed *computed;
	struct sql_load *load;    /* may be NULL */
	struct sql_exec *loading; /* the run that writes to the load's copy */
	struct sql_changed *next;
};

struct writing {
	struct sql_exec *x;
	const struct cl_table *table;
	const struct sql_unique *unique;
	const struct sql_ties *ties;
	struct arena *arena;
	/* What may take a key or a value comes after who gives it up or keeps
	 * it. */
	struct gathered first, then;
	struct gathered all; /* both, in that order */
	/* What ON CONFLICT's rows touch in this call; of others, the values
	 * that they take while an index is being built. */
	struct map *claims;
	/* The same for DO NOTHING on a table with an exclusion constraint. */
	bool excludes;
	struct ordered_item *accepted;
	struct ex_conflict_search search;
	struct sql_unique_row *was; /* by edit */
	uint32_t edit; /* the number of the one that is being added */
};

static inline void
add(struct writing *wr, struct gathered *g, struct sql_edit *e,
    const struct sql_write *w)
{
	if (g->n == g->cap) {
		g->w = arena_more(wr->arena, g->w, g->n, &g->cap, sizeof *g->w);
		g->of = arena_more(wr->arena, g->of, g->n, &g->of_cap,
		    sizeof(struct sql_edit *));
	}
	g->w[g->n] = *w;
	/* A row and its values, or its old place and its new one; and what is
	 * known of its parents and children is known of the row as read. */
	g->w[g->n].tied =
	    wr->unique || wr->ties || sql_edit_changes_key(e) || e->leaves;
	g->w[g->n].whole = wr->ties != NULL;
	g->w[g->n].edit = wr->edit;
	g->w[g->n].order = e->order;
	g->w[g->n].yields = e->on && !e->upsert;
	g->of[g->n++] = e;
}

static void
add_row(struct writing *wr, struct sql_edit *e, bool key_stays)
{
	struct sql_write w = {
	    .table = wr->table, .key = e->key, .stamp = e->stamp};

	if (e->old && (!e->next || sql_edit_changes_key(e))) {
		struct sql_write gone = w;

		gone.kind = SQL_DELETE;
		gone.leaves = e->leaves;
		gone.moves_to = e->next ? e->next_key : STR_NONE;
		add(wr, &wr->first, e, &gone);
	}
	if (!e->next)
		return;
	w.vals = e->next;
	w.old = e->old;
	w.kind = SQL_UPDATE;
	w.key_stays = key_stays;
	if (!e->old || sql_edit_changes_key(e)) {
		w.kind = SQL_INSERT;
		w.key = e->next_key;
		w.stamp = 0;
		/* Where DO UPDATE moves a row to, nobody has looked. */
		w.looked = !e->old && e->on && (e->on->all || e->on->pkey);
		w.upsert = !e->old && e->upsert;
		w.distinct = !e->old;
	}
	add(wr, w.kind == SQL_INSERT ? &wr->then : &wr->first, e, &w);
}

/* Returns false if an earlier row has the key. */
static bool
claim(struct writing *wr, const struct cl_table *t, struct str key)
{
	if (!wr->claims)
		wr->claims = map_new(wr->arena);
	key = sql_routed_key(wr->arena, t, key);
	if (map_get(wr->claims, key))
		return false;
	map_put(wr->claims, key, wr);
	return true;
}

/* A row of DO NOTHING that conflicts with an earlier one will not be inserted.
 * So it holds up no later row, and a chain of overlaps takes only two rounds.
 */
static bool
meets_accepted(
    struct writing *wr, const struct sql_edit *e, const struct sql_writes *ws)
{
	struct str *keys = NEW_N(wr->arena, struct str, ws->n + 1), found;

	if (!wr->accepted)
		ex_conflict_init(&wr->search, wr->arena, sizeof wr->table->id);
	for (uint32_t i = 0; i <= ws->n; i++) {
		const struct cl_table *t =
		    i < ws->n ? ws->items[i].table : wr->table;

		keys[i] = sql_routed_key(
		    wr->arena, t, i < ws->n ? ws->items[i].key : e->key);
		if (ex_seek_ordered(wr->accepted, keys[i], &found) &&
		    str_eq(found, keys[i]))
			return true;
		if (!ex_is_exclusion(t))
			continue;
		ex_conflict_begin(&wr->search, keys[i]);
		if (ex_conflict_next(
			&wr->search, ex_seek_ordered, wr->accepted, &found))
			return true;
	}
	for (uint32_t i = 0; i <= ws->n; i++)
		(void)ordered_put(&wr->accepted, wr->arena, keys[i]);
	return false;
}

/* Rows of ON CONFLICT are judged one after the other, as far as they have to do
 * with each other: the same row, or one value. The second waits until the first
 * is written, and so does who meets the second. */
static bool
meets_other(
    struct writing *wr, const struct sql_edit *e, const struct sql_writes *ws)
{
	bool alone;

	if (wr->excludes && !e->upsert)
		return meets_accepted(wr, e, ws);
	alone = claim(wr, wr->table, e->key);
	if (sql_edit_changes_key(e))
		alone &= claim(wr, wr->table, e->next_key);
	for (uint32_t i = 0; i < ws->n; i++)
		if (!sql_unique_is_guard(&ws->items[i]))
			alone &=
			    claim(wr, ws->items[i].table, ws->items[i].key);
	return !alone;
}

/* A row that a build has not reached takes the entry of the value that it keeps
 * only if that is free. When a row before it in this call has taken it, reading
 * again would not help: it goes without, and the build finds the duplicate. */
static bool
goes_without(struct writing *wr, const struct sql_write *w)
{
	return !claim(wr, w->table, w->key) && w->looked;
}

static bool
keeps_keys(const struct sql_writes *ws)
{
	for (uint32_t i = 0; i < ws->n; i++)
		if (cl_index_is_key(ws->items[i].table->index))
			return false;
	return true;
}

static struct err *
add_edit(
    struct writing *wr, struct sql_edit *e, const struct sql_unique_row *was)
{
	struct sql_unique_row is = {.vals = e->next, .key = e->next_key};
	struct sql_source *src = wr->x->src;
	struct sql_writes ws = {0};

	if (wr->unique)
		TRY(sql_unique_writes(wr->unique, wr->arena, was, &is, &ws));
	e->met = false;
	e->rewrites = e->old && e->next && wr->ties && wr->ties->n_up &&
		      src->ops->wrote_row &&
		      src->ops->wrote_row(src, wr->table, e->key);
	e->done = !(e->on && meets_other(wr, e, &ws));
	if (!e->done)
		return NULL;
	add_row(wr, e, keeps_keys(&ws));
	for (uint32_t i = 0; i < ws.n; i++) {
		struct sql_write *w = &ws.items[i];
		bool takes = w->kind == SQL_INSERT;

		if (takes && was->held && !e->on && goes_without(wr, w))
			continue;
		w->looked |= takes && !e->old && e->on &&
			     sql_is_arbiter(e->on, w->table->index);
		add(wr, takes ? &wr->then : &wr->first, e, w);
	}
	return NULL;
}

static void
reserve(struct writing *wr, struct gathered *g, uint32_t n)
{
	if (!n)
		return;
	g->w = arena_alloc_raw(wr->arena, n * sizeof *g->w);
	g->of = arena_alloc_raw(wr->arena, n * sizeof(struct sql_edit *));
	g->cap = g->of_cap = n;
}

static struct err *
look_up_entries(struct writing *wr, struct sql_edit *const *es, uint32_t n)
{
	struct sql_unique_row *next =
	    NEW_N(wr->arena, struct sql_unique_row, n + 1);

	for (uint32_t i = 0; i < n; i++) {
		next[i].vals = es[i]->next;
		next[i].key = es[i]->next_key;
	}
	return sql_unique_held_for(
	    wr->unique, wr->x->env, wr->x->src, wr->arena, wr->was, next, n);
}

static struct err *
add_edits(struct writing *wr, struct sql_edit *const *es, uint32_t n)
{
	struct sql_unique_row *was = wr->was =
	    NEW_N(wr->arena, struct sql_unique_row, n + 1);
	uint32_t existing = 0;

	for (uint32_t i = 0; i < n; i++) {
		was[i].vals = es[i]->old;
		was[i].key = es[i]->key;
		existing += es[i]->old != NULL;
	}
	if (!wr->unique) {
		reserve(wr, &wr->first, existing);
		reserve(wr, &wr->then, n - existing);
	}
	if (wr->unique)
		TRY(look_up_entries(wr, es, n));
	for (wr->edit = 0; wr->edit < n; wr->edit++)
		TRY(add_edit(wr, es[wr->edit], &was[wr->edit]));
	return NULL;
}

static void
gather(struct writing *wr)
{
	uint32_t n = wr->first.n + wr->then.n;
	struct gathered *all = &wr->all;

	if (!wr->first.n || !wr->then.n) {
		*all = wr->first.n ? wr->first : wr->then;
		return;
	}
	*all = (struct gathered){.n = n,
	    .w = NEW_N(wr->arena, struct sql_write, n),
	    .of = NEW_N(wr->arena, struct sql_edit *, n)};
	for (uint32_t i = 0; i < n; i++) {
		bool first = i < wr->first.n;
		const struct gathered *g = first ? &wr->first : &wr->then;
		uint32_t k = first ? i : i - wr->first.n;

		all->w[i] = g->w[k];
		all->of[i] = g->of[k];
	}
}

/* `last`: the parents are looked up right before or after the writes. */
static void
announce(struct writing *wr, struct sql_edit *const *es, uint32_t n, bool last,
    bool retries)
{
	struct sql_ahead next = {.writes = wr->all.w, .n_writes = wr->all.n};
	struct sql_source *src = wr->x->src;

	if (!src->ops->ahead)
		return;
	if (last && wr->ties)
		next.retries = sql_ties_parents(
				   wr->x, wr->ties, wr->arena, es, n, &next) &&
			       retries;
	src->ops->ahead(src, wr->arena, &next);
}

static struct err *
write_all(struct writing *wr, bool last)
{
	struct sql_source *src = wr->x->src;
	const struct ex_row_ids *ids = ex_row_ids();
	uint32_t revision;

	if (!wr->all.n && !last)
		return NULL;
	revision = ids ? ids->next_revision(ids->arg, wr->table) : 0;
	for (uint32_t i = 0; revision && i < wr->all.n; i++)
		wr->all.of[i]->next_revision = revision;
	return (last ? src->ops->finish : src->ops->write)(
	    src, wr->arena, wr->all.w, wr->all.n);
}

/* The error for the i-th write. The source has not kept the rows of this call.
 */
static struct err *
violation(const struct writing *wr, uint32_t i)
{
	const struct gathered *all = &wr->all;
	const struct sql_write *w = &all->w[i];
	const struct sql_exec *x = wr->x;
	struct sql_exclusion_pair pair = {w->table->index,
	    {w->key, sql_conflict_of(w)}, .rows = {all->of[i]->next}};

	if (!pair.index)
		return sql_duplicate_error(x->arena, x->env, w->table, w->vals);
	if (!pair.index->exclusion)
		return sql_unique_error(x->arena, x->env, w->table, w->vals);
	for (uint32_t k = 0; k < all->n; k++)
		if (all->w[k].table == w->table &&
		    str_eq(all->w[k].key, pair.keys[1]))
			pair.rows[1] = all->of[k]->next;
	return sql_exclusion_error(x->arena, x->env, x->src, &pair);
}

/* Those that were not done stay in the list, in their order. */
static struct err *
settle(struct writing *wr, struct sql_edit **es, uint32_t *n)
{
	const struct gathered *all = &wr->all;
	uint32_t left = 0;

	/* What ON CONFLICT is about comes before other keys. */
	for (uint32_t i = 0; i < all->n; i++)
		if (all->w[i].result == SQL_WRITE_EXISTS && all->w[i].looked)
			all->of[i]->met = true;
	for (uint32_t i = 0; i < all->n; i++) {
		const struct sql_write *w = &all->w[i];

		if (w->result == SQL_WRITE_EXISTS && !w->looked &&
		    !all->of[i]->met)
			return violation(wr, i);
		if (w->result != SQL_WRITE_DONE)
			all->of[i]->done = false;
	}
	for (uint32_t i = 0; i < *n; i++)
		if (!es[i]->done)
			es[left++] = es[i];
		else if (es[i]->old || es[i]->next)
			sql_count_change(wr->x->src, wr->table,
			    !es[i]->old   ? CL_N_INSERTED
			    : es[i]->next ? CL_N_UPDATED
					  : CL_N_DELETED);
	*n = left;
	return NULL;
}

static struct sql_changed *
find_changed(struct sql_exec *x, const struct cl_table *t)
{
	struct sql_changed *c = x->changed;

	while (c && c->table != t)
		c = c->next;
	if (!c) {
		c = NEW(x->arena, struct sql_changed);
		*c = (struct sql_changed){.table = t, .next = x->changed};
		x->changed = c;
	}
	return c;
}

static struct err *
changed_of(
    struct sql_exec *x, const struct cl_table *t, struct sql_changed **out)
{
	struct sql_changed *c = *out = find_changed(x, t);

	if (c->opened)
		return NULL;
	TRY(sql_unique_open(x->arena, x->env->catalog, t, &c->unique));
	TRY(sql_computed_open(x->arena, x->env, t, &c->computed));
	if (!x->no_ties)
		TRY(sql_ties_open(x, t, &c->ties));
	c->opened = true;
	return NULL;
}

struct err *
sql_unique_of(
    struct sql_exec *x, const struct cl_table *t, const struct sql_unique **out)
{
	struct sql_changed *c;

	TRY(changed_of(x, t, &c));
	*out = c->unique;
	return NULL;
}

struct err *
sql_computed_of(struct sql_exec *x, const struct cl_table *t,
    const struct sql_computed **out)
{
	struct sql_changed *c;

	TRY(changed_of(x, t, &c));
	*out = c->computed;
	return NULL;
}

struct err *
sql_ties_of(
    struct sql_exec *x, const struct cl_table *t, const struct sql_ties **out)
{
	struct sql_changed *c;

	TRY(changed_of(x, t, &c));
	*out = c->ties;
	return NULL;
}

/* Finds the writes of new rows, without a request. */
static struct err *
foresee(struct writing *wr, struct sql_edit *const *es, uint32_t n,
    struct sql_ahead *out)
{
	struct sql_changed *c;

	TRY(changed_of(wr->x, wr->table, &c));
	wr->unique = c->unique;
	wr->ties = c->ties;
	for (; wr->edit < n; wr->edit++)
		TRY(add_edit(wr, es[wr->edit],
		    &(struct sql_unique_row){.key = es[wr->edit]->key}));
	gather(wr);
	out->writes = wr->all.w;
	out->n_writes = wr->all.n;
	return NULL;
}

bool
sql_foresee_writes(struct sql_exec *x, const struct cl_table *t,
    struct arena *a, struct sql_edit *const *es, uint32_t n, bool last,
    struct sql_ahead *out)
{
	struct writing wr = {.x = x, .table = t, .arena = a};
	struct sql_changed *c;

	if (changed_of(x, t, &c) || c->computed || foresee(&wr, es, n, out))
		return false;
	if (last && wr.ties)
		(void)sql_ties_parents(x, wr.ties, a, es, n, out);
	return true;
}

struct err *
sql_new_row_writes(struct sql_exec *x, const struct cl_table *t,
    struct arena *a, struct sql_edit *const *es, uint32_t n,
    struct sql_writes *out)
{
	struct writing wr = {.x = x,
	    .table = t,
	    .arena = a,
	    .excludes = es[0]->on && sql_has_exclusion(x->env->catalog, t)};

	*out = (struct sql_writes){0};
	if (t->series.window_us)
		return NULL;
	TRY(sql_compute_edits(x, t, a, es, n));
	TRY(foresee(&wr, es, n, &(struct sql_ahead){0}));
	for (uint32_t i = 0; i < n; i++)
		es[i]->done = false;
	*out = (struct sql_writes){wr.all.w, wr.all.n, wr.all.cap};
	return NULL;
}

struct err *
sql_lock_writes(struct sql_source *src, struct arena *a, struct sql_writes ws,
    bool *busy, bool *all)
{
	if (!ws.n || !src->ops->lock_writes)
		return NULL;
	if (src->ops->ahead)
		src->ops->ahead(src, a,
		    &(struct sql_ahead){.writes = ws.items, .n_writes = ws.n});
	return src->ops->lock_writes(src, a, ws.items, ws.n, busy, all);
}

static struct err *
note_done(struct writing *wr, struct sql_edit *const *es, uint32_t n)
{
	for (uint32_t i = 0; i < n; i++)
		if (es[i]->done)
			TRY(sql_ties_note(wr->x, wr->arena, wr->ties, es[i]));
	return NULL;
}

/* Writes what has been added; *taken: the source took it. With foreign keys it
 * takes all or nothing. */
static struct err *
write_tied(struct writing *wr, struct sql_edit **es, uint32_t *n, bool last,
    bool *taken)
{
	TRY(write_all(wr, last));
	*taken = true;
	for (uint32_t i = 0; i < wr->all.n; i++)
		*taken = *taken && wr->all.w[i].result == SQL_WRITE_DONE;
	return settle(wr, es, n);
}

/* Parents are looked for before the rows are written, which saves a look at
 * these: that keys are taken is then told by the commit. */
static struct err *
parents_first(struct writing *wr, struct sql_edit **es, uint32_t *n)
{
	struct err *e = note_done(wr, es, *n);
	bool taken;

	if (!e)
		e = sql_ties_end(wr->x);
	if (e && !err_is(e, ERRCODE_FOREIGN_KEY_VIOLATION))
		return e;
	/* A duplicate is to be told first. */
	TRY(write_tied(wr, es, n, !e, &taken));
	if (taken)
		return e;
	/* The rows are judged again, and may have other parents then. */
	sql_ties_forget(wr->x);
	return NULL;
}

/* All has been written, and is applied. What is done alone may find that it
 * came too late, as when a parent has got another child: then nothing of it
 * was, and it is all to be looked at again. */
static struct err *
apply(struct writing *wr, struct sql_edit *const *given, uint32_t count,
    struct sql_edit **es, uint32_t *n)
{
	struct sql_source *src = wr->x->src;
	struct err *e = src->ops->finish(src, wr->arena, NULL, 0);

	if (!e || !wr->x->alone || !err_is(e, ERRCODE_SERIALIZATION_FAILURE))
		return e;
	for (uint32_t i = 0; i < count; i++) {
		es[i] = given[i];
		es[i]->done = false;
	}
	*n = count;
	return NULL;
}

static struct err *
rows_first(struct writing *wr, struct sql_edit **es, uint32_t *n, bool last)
{
	struct sql_edit **given = NEW_N(wr->arena, struct sql_edit *, *n + 1);
	uint32_t count = *n;
	bool taken;

	if (count)
		memcpy(given, es, count * sizeof *given);
	TRY(write_tied(wr, es, n, false, &taken));
	TRY(note_done(wr, given, count));
	if (!last || !taken)
		return NULL;
	TRY(sql_ties_end(wr->x));
	return apply(wr, given, count, es, n);
}

/* Whether the statement's own keys precede its parents, because it may have to
 * wait for either. A duplicate needs no parent. */
static bool
needs_keys_first(const struct writing *wr)
{
	struct sql_source *src = wr->x->src;

	if (sql_takes_locks(src, wr->arena))
		return true;
	for (uint32_t i = 0; !src->bit_by_bit && i < wr->ties->n_up; i++)
		if (sql_is_changing(src, wr->arena, wr->ties->up[i]->k->parent))
			return true;
	return false;
}

static struct err *
write_once(struct writing *wr, struct sql_edit **es, uint32_t *n, bool last)
{
	struct sql_exec *x = wr->x;
	bool early;

	TRY(add_edits(wr, es, *n));
	gather(wr);
	/* Rows that wait for others are yet to come; of those that are alone,
	 * each round is a transaction. */
	for (uint32_t i = 0; i < *n && !x->alone; i++)
		last = last && es[i]->done;
	/* What parents_first may have to forget must be about its own rows. */
	early = wr->ties && last && !needs_keys_first(wr) &&
		!sql_ties_noted(x) &&
		sql_ties_only_need(wr->ties, wr->arena, es, *n);
	announce(wr, es, *n, last, early);
	if (early)
		return parents_first(wr, es, n);
	if (wr->ties)
		return rows_first(wr, es, n, last);
	TRY(write_all(wr, last));
	return settle(wr, es, n);
}

/* The statement's own table has been checked. These may be of a partition, or
 * of a table that a foreign key's action reaches. */
static struct err *
check_published(struct sql_exec *x, const struct cl_table *t,
    struct sql_edit **es, uint32_t n)
{
	bool updates = false, deletes = false;

	if (!cl_kind_count(x->env->catalog, CL_PUBLICATION))
		return NULL;
	for (uint32_t i = 0; i < n; i++)
		if (es[i]->old)
			*(es[i]->next ? &updates : &deletes) = true;
	if (updates)
		TRY(sql_check_published(x->arena, x->env->catalog, t, false));
	return deletes ? sql_check_published(x->arena, x->env->catalog, t, true)
		       : NULL;
}

/* The backfill of an index may add the entry of a row that was just locked. The
 * same edits are then written again, so that their triggers and functions run
 * only once.
 */
struct err *
sql_write_edits(struct sql_exec *x, const struct cl_table *t, struct arena *a,
    struct sql_edit **es, uint32_t *n, bool last)
{
	uint32_t given = *n;
	struct sql_changed *c;
	bool again = true;

	TRY(check_published(x, t, es, *n));
	TRY(changed_of(x, t, &c));
	if (c->computed)
		TRY(sql_compute_edits(x, t, a, es, *n));
	for (int tries = 0; again && tries < SQL_RETRY_MAX; tries++) {
		struct writing wr = {.x = x,
		    .table = t,
		    .unique = c->unique,
		    .ties = c->ties,
		    .excludes = given && es[0]->on &&
				sql_has_exclusion(x->env->catalog, t),
		    .arena = a};

		TRY(write_once(&wr, es, n, last));
		again = false;
		if (*n == given && wr.was->held && !x->alone)
			TRY(sql_unique_backfilled(
			    c->unique, x->src, a, wr.was, given, &again));
	}
	return NULL;
}

struct err *
sql_end_writes(struct sql_exec *x)
{
	TRY(sql_ties_end(x));
	TRY(sql_fire_queued(x));
	return x->src->ops->finish(x->src, x->arena, NULL, 0);
}

struct err *
sql_write_alone(struct sql_exec *x, const struct cl_table *t, struct arena *a,
    struct sql_edit **es, uint32_t *n)
{
	struct err *e;

	TRY(sql_cascade_ahead(x, t, es, *n));
	ASSERT(!sql_ties_noted(x));
	x->alone = true;
	e = sql_write_edits(x, t, a, es, n, true);
	x->alone = false;
	/* All that was written has been applied, or given up. */
	sql_ties_forget(x);
	return e;
}

/* ---- direct loads ---- */

#define PORTION_ROWS 256u

const struct cl_table *
sql_load_offer(struct sql_source *src, struct sql_load *l)
{
	struct sql_exec *x = (struct sql_exec *)(uintptr_t)src->run;
	const struct sql_change *ch = x ? x->plan->change : NULL;

	if (!ch || x->plan->kind != SQL_STMT_INSERT || x->plan->products ||
	    ch->conflict != SQL_DO_ERROR || ch->n_returning ||
	    ch->table->partitioning.strategy || !sql_change_ends_writes(x) ||
	    sql_also_reads(x, ch->table))
		return NULL;
	find_changed(x, ch->table)->load = l;
	return ch->table;
}

struct sql_load *
sql_load_of(const struct sql_exec *x)
{
	for (const struct sql_changed *c = x->changed; c; c = c->next)
		if (c->load)
			return c->load;
	return NULL;
}

bool
sql_load_is_direct(const struct sql_exec *x)
{
	return x->no_ties && x->plan->kind == SQL_STMT_INSERT;
}

static size_t
stored_bytes(const struct cl_table *t, struct sql_edit *const *es, uint32_t n)
{
	size_t bytes = 0;

	for (uint32_t i = 0; i < n; i++) {
		const struct val *v = es[i]->next;

		bytes += es[i]->key.len + t->n_columns * sizeof(uint64_t);
		for (uint32_t k = 0; k < t->n_columns; k++)
			if (!v[k].null && val_has_bytes(v[k].type))
				bytes += v[k].u.s.len;
	}
	return bytes;
}

/* Asks the load whether it takes these rows and all later ones. */
static struct err *
step_load(struct sql_exec *x, struct sql_changed *c, struct sql_edit *const *es,
    uint32_t n)
{
	struct sql_load *l = c->load;
	struct sql_env cautious = *x->env;

	if (x->plan->effects & SQL_TOUCHES_TARGET || x->src->stepwise)
		return NULL;
	cautious.no_predictions = true;
	l->calls_routines = x->plan->calls_routines ||
			    sql_routine_effects(x->arena, &cautious, x->needs);
	TRY(l->step(l, n, stored_bytes(c->table, es, n)));
	if (!l->source)
		return NULL;
	if (x->family)
		sql_ties_forget(x);
	TRY(sql_exec_new(
	    x->arena, l->env, x->plan, x->params, l->source, &c->loading));
	x->no_ties = c->loading->no_ties = x->src->wrote = true;
	return NULL;
}

/* The source collects its own batches and takes every row. So the writes are
 * made in small portions, whose memory stays in the processor's cache. */
static struct err *
write_to_copy(const struct sql_changed *c, struct arena *a,
    struct sql_edit **es, uint32_t *n, bool last)
{
	struct arena *portion = arena_new(a, "loaded rows");

	do {
		uint32_t taken = *n < PORTION_ROWS ? *n : PORTION_ROWS;
		uint32_t left = taken;

		arena_reset(portion);
		*n -= taken;
		TRY(sql_write_edits(c->loading, c->load->copy, portion, es,
		    &left, last && !*n));
		ASSERT(!left);
		es += taken;
	} while (*n);
	return NULL;
}

struct err *
sql_write_batch(struct sql_exec *x, const struct cl_table *t, struct arena *a,
    struct sql_edit **es, uint32_t *n, bool last)
{
	const struct sql_ties *ties;
	struct sql_changed *c;

	if (t->partitioning.strategy)
		return sql_route_write(x, t, a, es, n, last);
	c = find_changed(x, t);
	if (c->load && !c->loading && !last)
		TRY(step_load(x, c, es, *n));
	if (c->loading)
		return write_to_copy(c, a, es, n, last);
	TRY(sql_ties_of(x, t, &ties));
	return x->src->bit_by_bit && ties && !sql_ties_noted(x) &&
		       sql_ties_let_alone(ties, es, *n)
		   ? sql_write_alone(x, t, a, es, n)
		   : sql_write_edits(x, t, a, es, n, last);
}
