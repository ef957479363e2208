#include "gateway/txn/exclusion.h"

#include "base/map.h"
#include "base/mutate.h"
#include "expr/exclusion/search.h"
#include "gateway/kv/conflicts.h"
#include "gateway/lock/rowlocks.h"
#include "gateway/lock/writers.h"
#include "gateway/txn/conflict.h"
#include "gateway/txn/large.h"
#include "gateway/txn/overlay_int.h"
#include "gateway/txn/overlay_tree.h"
#include "sql/constraint/exclusion.h"

/* An entry stops looking for an earlier conflict after this many later ones.
 * The last of the conflicting entries has only earlier ones, so none is missed.
 */
#define LATER_MAX     64u
#define BREATHE_ROWS  256u
#define DIAGNOSE_KEYS 4096u
#define PASSED_MAX    8u /* conflicts that are examined before a wait */

/* ---- the transaction's own entries ---- */

struct own_entries {
	struct gw_overlay_view view;
	uint32_t table;
	bool deleted_too;
	const struct gw_row_change *at;
	struct ex_conflict_search search;
};

static bool
seek_change(void *arg, struct str from, struct str *key)
{
	struct own_entries *o = arg;

	o->at = (o->deleted_too ? gw_overlay_from : gw_overlay_row_from)(
	    o->view, o->table, from, false);
	if (o->at)
		*key = o->at->key;
	return o->at != NULL;
}

static void
own_begin(struct own_entries *o, struct arena *a, const struct cl_table *t,
    struct str key)
{
	if (!o->table)
		ex_conflict_init(&o->search, a, 0);
	o->table = t->id;
	ex_conflict_begin(&o->search, key);
}

static const struct gw_row_change *
own_next(struct own_entries *o)
{
	struct str key;

	return ex_conflict_next(&o->search, seek_change, o, &key) ? o->at
								  : NULL;
}

/* ---- committed entries ---- */

struct committed {
	struct gw_stmt *stmt;
	struct gw_overlay_view view;
	struct gw_duplicates owners;
	unsigned passed;
};

static bool
is_replaced_ev(void *arg, uint32_t table, struct str key)
{
	return gw_overlay_find(((struct committed *)arg)->view, table, key);
}

/* Whether some transaction may still remove the entry. An error recurs in the
 * wait that follows. */
static bool
may_go_ev(void *arg, uint32_t table, struct str key)
{
	struct committed *x = arg;
	struct gw_duplicates d = x->owners;
	const struct str owner = ex_conflict_owner(d.arena, key);
	bool busy = false;

	d.busy = &busy;
	if (!is_replaced_ev(x, table, key) &&
	    !gw_duplicates_await_owners(&d, &owner, 1) && !busy)
		return false;
	return ++x->passed < PASSED_MAX;
}

/* A key that conflicts with a row without a writer fails whatever becomes of
 * its other conflicts. */
static struct err *
find_lasting_ev(const struct gw_conflicts *c, size_t i)
{
	struct committed *x = c->arg;
	struct sql_row row;
	bool found = false;

	if (!gw_duplicates_have_owners(&x->owners))
		return NULL;
	x->passed = 0;
	TRY(gw_conflicts_find(x->stmt, x->owners.arena,
	    &(struct gw_conflicts){c->entries, &c->keys[i], 1,
		CL_CONFLICTS_READ, .ignores = may_go_ev, .arg = x, .rows = &row,
		.found = &found}));
	c->found[i] = found && x->passed < PASSED_MAX;
	if (c->found[i])
		c->rows[i] = row;
	return NULL;
}

static struct err *
search_committed(struct committed x, struct gw_conflicts c)
{
	x.owners.table = c.entries;
	c.ignores = is_replaced_ev;
	c.before_wait = find_lasting_ev;
	c.arg = &x;
	return gw_conflicts_find(x.stmt, x.owners.arena, &c);
}

/* The ATOMIC forms wait for other transactions only at COMMIT. */
static enum cl_conflict_mode
waiting_mode(const struct gw_stmt *s)
{
	return s->locks || s->alone ? CL_CONFLICTS_WAIT : CL_CONFLICTS_READ;
}

/* A serializable transaction may act on a conflict, so it has read that entry.
 */
static struct err *
find_committed(
    struct gw_overlay_source *os, struct arena *a, struct gw_conflicts c)
{
	const struct committed x = {os->src.stmt, gw_overlay_now(os->overlay),
	    .owners = {.src = os->cluster, .arena = a, .env = os->env}};

	if (cl_id_is_temp(c.entries->id))
		return NULL;
	TRY(search_committed(x, c));
	for (size_t i = 0; os->rules.reads && i < c.n; i++) {
		if (!c.found[i] || !c.rows[i].stamp)
			continue;
		TRY(gw_conflict_unseen(os, a, c.entries, c.rows[i].stamp));
		TRY(gw_reads_row(os->rules.reads, a, c.entries, c.rows[i].key,
		    c.rows[i].stamp));
	}
	return NULL;
}

struct err *
gw_exclusion_get(struct gw_overlay_source *os, struct arena *a,
    const struct cl_table *t, const struct str *keys, size_t n,
    struct sql_row *rows, bool *found)
{
	struct own_entries own = {.view = gw_overlay_now(os->overlay)};

	for (size_t i = 0; i < n; i++) {
		own_begin(&own, a, t, keys[i]);
		found[i] = own_next(&own) != NULL;
		if (found[i])
			rows[i] =
			    (struct sql_row){.key = arena_str(a, own.at->key)};
		if ((i + 1) % BREATHE_ROWS == 0)
			TRY(gw_stmt_breathe(os->src.stmt, a));
	}
	return find_committed(os, a,
	    (struct gw_conflicts){t, keys, n, waiting_mode(os->src.stmt),
		.rows = rows, .found = found});
}

/* A conflict counts once no other transaction has written the entry's owner.
 * Waits for that, unless it is the one in *awaited. Sets *again if the caller
 * has to look for conflicts once more. */
static struct err *
await_owner(const struct gw_duplicates *d, struct str entry,
    struct str *awaited, bool *again)
{
	struct str owner = ex_conflict_owner(d->arena, entry);

	*again = !str_eq(owner, *awaited) && gw_duplicates_have_owners(d);
	*awaited = owner;
	return *again ? gw_duplicates_await_owners(d, &owner, 1) : NULL;
}

/* ---- writes ---- */

struct checking {
	struct gw_overlay_source *os;
	struct arena *arena;
	struct sql_write *w;
	size_t end; /* the first write that conflicts, or their number */
	struct str conflict;
};

static struct err *
check_own(struct checking *x)
{
	struct own_entries own = {.view = gw_overlay_now(x->os->overlay)};

	for (size_t i = 0; i < x->end; i++) {
		const struct sql_write *w = &x->w[i];

		if ((i + 1) % BREATHE_ROWS == 0)
			TRY(gw_stmt_breathe(x->os->src.stmt, x->arena));
		if (!gw_adds_exclusion(w))
			continue;
		own_begin(&own, x->arena, w->table, w->key);
		for (unsigned k = 0; k < LATER_MAX && own_next(&own); k++) {
			const struct gw_row_change *c =
			    gw_overlay_find(own.view, own.table, w->key);

			if (!c || own.at->seq > c->seq)
				continue;
			x->end = i;
			x->conflict = own.at->key;
			return NULL;
		}
	}
	return NULL;
}

static struct err *
check_committed(struct checking *x, const struct cl_table *t)
{
	const struct gw_stmt *s = x->os->src.stmt;
	struct str *keys = NEW_N(x->arena, struct str, x->end);
	size_t *at = NEW_N(x->arena, size_t, x->end);
	struct gw_conflicts c = {t, keys, 0,
	    s->locks ? CL_CONFLICTS_CLAIM : waiting_mode(s),
	    .rows = NEW_N(x->arena, struct sql_row, x->end),
	    .found = NEW_N(x->arena, bool, x->end)};

	for (size_t i = 0; i < x->end; i++)
		if (x->w[i].table == t && gw_adds_exclusion(&x->w[i]) &&
		    !(c.n && ex_conflict_alike(
				 x->arena, keys[c.n - 1], x->w[i].key))) {
			keys[c.n] = x->w[i].key;
			at[c.n++] = i;
		}
	TRY(find_committed(x->os, x->arena, c));
	for (size_t i = 0; i < c.n && at[i] < x->end; i++)
		if (c.found[i]) {
			x->end = at[i];
			x->conflict = c.rows[i].key;
		}
	return NULL;
}

static struct err *
check_all(struct checking *x, bool ask)
{
	struct gw_rowlocks *locks = ask ? x->os->src.stmt->locks : NULL;
	uint32_t savepoint = locks ? gw_rowlocks_savepoint(locks) : 0;
	struct map *asked = ask ? map_new(x->arena) : NULL;

	TRY(check_own(x));
	for (size_t i = 0; ask && i < x->end; i++) {
		const struct cl_table *t = x->w[i].table;

		if (!gw_adds_exclusion(&x->w[i]) ||
		    map_get(asked, MAP_KEY(&t->id)))
			continue;
		map_put(asked, MAP_KEY(&t->id), x);
		TRY(check_committed(x, t));
	}
	if (locks && x->conflict.len)
		gw_rowlocks_back(locks, savepoint);
	return NULL;
}

static struct err *
check_lasting(struct checking *x, bool ask)
{
	struct gw_duplicates d = {
	    .src = x->os->cluster, .arena = x->arena, .env = x->os->env};
	struct str awaited = STR_NONE;
	const size_t n = x->end;

	for (bool again = true; again;) {
		x->end = n;
		x->conflict = STR_NONE;
		TRY(check_all(x, ask));
		if (x->end == n)
			break;
		d.table = x->w[x->end].table;
		if (gw_overlay_get(x->os->overlay, d.table->id, x->conflict))
			break;
		TRY(await_owner(&d, x->conflict, &awaited, &again));
	}
	return NULL;
}

struct err *
gw_exclusion_check(struct gw_overlay_source *os, struct arena *a,
    struct sql_write *w, size_t n, bool ask)
{
	struct checking x = {.os = os, .w = w, .end = n};
	bool any = false;
	struct err *e;

	for (size_t i = 0; i < n; i++) {
		if (w[i].result != SQL_WRITE_DONE)
			return NULL;
		any |= gw_adds_exclusion(&w[i]) && w[i].tied;
	}
	if (!any)
		return NULL;
	x.arena = arena_new(a, "exclusion");
	e = check_lasting(&x, ask);
	if (!e && x.end < n) {
		x.conflict = arena_str(a, x.conflict);
		w[x.end].conflict =
		    arena_dup(a, &x.conflict, sizeof x.conflict);
		w[x.end].result = SQL_WRITE_EXISTS;
	}
	e = e ? err_copy(a, e) : NULL;
	arena_free(x.arena);
	return e;
}

struct err *
gw_exclusion_outdated(struct gw_overlay_source *os, struct arena *a,
    const struct sql_write *w, bool *out)
{
	struct sql_source *src = gw_source_new(a, os->src.stmt);

	for (unsigned i = 0; i < 2; i++) {
		const struct gw_row_change *c =
		    gw_overlay_get(os->overlay, w->table->index->table,
			ex_conflict_owner(a, i ? *w->conflict : w->key));
		struct sql_row row;
		bool found;

		if (!c || c->cond != GW_IF_STAMP)
			continue;
		TRY(src->ops->get(src, a,
		    &(struct sql_get_req){.table = c->table->t, .fresh = true},
		    &c->key, 1, &row, &found));
		*out |= !found || row.stamp != c->stamp;
	}
	return NULL;
}

/* ---- COMMIT ---- */

/* The entries that the transaction deletes are still there when the leader
 * counts. If one is not, its row fails its own precondition. */
void
gw_exclusion_conditions(
    struct arena *a, struct gw_overlay_view v, struct gw_commit_part *p)
{
	struct own_entries own = {.view = v, .deleted_too = true};
	bool deletes = gw_tree_count(v.root, GW_TREE_WRITES) >
		       gw_tree_count(v.root, GW_TREE_ROWS);
	const struct gw_row_change *counted = NULL;

	for (uint32_t i = p->n_schemas; i < p->msg.n_conds; i++) {
		const struct gw_row_change *c = p->asked[i - p->n_schemas];
		struct cl_cond *cond = &p->msg.conds[i];

		if (!c->value.len || !ex_is_exclusion(c->table->t))
			continue;
		/* With <>, many similar entries may replace as many others. One
		 * count covers them all. */
		if (counted && counted->table == c->table &&
		    c->cond == GW_IF_ABSENT &&
		    ex_conflict_alike(a, counted->key, c->key))
			continue;
		*cond = (struct cl_cond){CL_COND_EXCLUDES, cond->key, 0};
		if (!deletes)
			continue;
		own_begin(&own, a, c->table->t, c->key);
		while (own_next(&own))
			cond->arg += gw_change_deletes(own.at);
		counted = cond->arg ? c : NULL;
		if (cond->arg && mutate("exclusion_deletions_uncounted"))
			cond->arg = UINT32_MAX;
	}
}

struct diagnosis {
	const struct gw_row_change **changes; /* of one table */
	struct str *keys;
	size_t n, most;
	size_t rank;                       /* of the next change */
	const struct gw_row_change *first; /* that conflicts */
	struct str conflict;
};

static bool
collect_ev(void *arg, const struct gw_row_change *c)
{
	struct diagnosis *d = arg;

	if (d->n == d->most || (d->n && d->changes[0]->table != c->table))
		return false;
	d->rank++;
	if (c->value.len && ex_is_exclusion(c->table->t) &&
	    (!d->first || c->seq < d->first->seq ||
		c->cond == GW_IF_STILL_ABSENT)) {
		d->keys[d->n] = c->key;
		d->changes[d->n++] = c;
	}
	return true;
}

static struct committed
committed_of(struct arena *a, const struct gw_commit *c)
{
	return (struct committed){c->stmt, c->rows,
	    .owners = {
		.src = gw_source_new(a, c->stmt), .arena = a, .env = c->env}};
}

/* An error recurs in the wait that follows. */
bool
gw_exclusion_is_doomed(
    void *commit, struct arena *a, const struct cl_proposed *held)
{
	const struct gw_commit *c = commit;
	struct cur key = cur_of(held->rows->key);
	uint32_t table = cur_be32(&key);
	const struct cl_table *t = cl_catalog_table(c->stmt->catalog, table);
	const struct gw_row_change *entry = NULL;
	struct str own = STR("");
	struct committed x;
	struct sql_row row;
	bool found = false;
	const struct gw_conflicts one = {.entries = t,
	    .keys = &own,
	    .n = 1,
	    .arg = &x,
	    .rows = &row,
	    .found = &found};

	if (!t || !ex_is_exclusion(t) || !c->stmt->alone)
		return false;
	x = committed_of(a, c);
	x.owners.table = t;
	for (unsigned i = 0; i < PASSED_MAX && !found; i++) {
		entry = gw_overlay_from(c->rows, table, own, i > 0);
		if (!entry)
			return false;
		own = entry->key;
		if (entry->value.len && find_lasting_ev(&one, 0))
			return false;
	}
	return found;
}

/* A conflict of an arbiter ends the search, because ON CONFLICT has to decide
 * again. */
static struct err *
diagnose(struct arena *a, const struct gw_commit *commit, struct diagnosis *d)
{
	struct arena *own = arena_new(a, "diagnosis");
	const struct gw_conflicts c = {d->changes[0]->table->t, d->keys, d->n,
	    commit->stmt->alone ? CL_CONFLICTS_WAIT : CL_CONFLICTS_READ,
	    .rows = NEW_N(own, struct sql_row, d->n),
	    .found = NEW_N(own, bool, d->n)};

	TRY(search_committed(committed_of(own, commit), c));
	for (size_t i = 0; i < d->n; i++) {
		if (c.found[i] && d->changes[i]->cond == GW_IF_STILL_ABSENT) {
			d->first = NULL;
			d->rank = SIZE_MAX;
			break;
		}
		if (!c.found[i] ||
		    (d->first && d->first->seq < d->changes[i]->seq))
			continue;
		d->first = d->changes[i];
		d->conflict = arena_str(a, c.rows[i].key);
	}
	arena_free(own);
	return NULL;
}

static struct err *
diagnose_all(struct arena *a, const struct gw_commit *c, struct diagnosis *d)
{
	d->rank = 0;
	d->first = NULL;
	while (d->rank < gw_overlay_size(c->rows)) {
		d->n = 0;
		gw_overlay_walk(c->rows, d->rank, SIZE_MAX, collect_ev, d);
		if (d->n)
			TRY(diagnose(a, c, d));
	}
	return NULL;
}

struct err *
gw_exclusion_violation(struct arena *a, struct gw_commit *c)
{
	static const struct gw_overlay_rules rules = {.applied = GW_AT_ITS_END};
	size_t size = gw_overlay_size(c->rows);
	struct diagnosis d = {
	    .most = size < DIAGNOSE_KEYS ? size : DIAGNOSE_KEYS};
	struct gw_duplicates taken = {
	    .src = gw_source_new(a, c->stmt), .arena = a, .env = c->env};
	const struct gw_overlay_table *t;
	struct str awaited = STR_NONE;
	struct sql_env env = *c->env;

	d.changes = NEW_N(a, const struct gw_row_change *, d.most + 1);
	d.keys = NEW_N(a, struct str, d.most + 1);
	for (bool again = true; again;) {
		TRY(diagnose_all(a, c, &d));
		c->moved = !d.first && awaited.len;
		if (!d.first || !c->stmt->alone)
			break;
		taken.table = d.first->table->t;
		TRY(await_owner(&taken, d.conflict, &awaited, &again));
	}
	/* The entry may conflict with a newer version of a replaced row. */
	if (!d.first || !gw_rows_unchanged(c->stmt, a, c->rows))
		return NULL;
	t = d.first->table;
	if (!cl_catalog_index(env.catalog, t->t->id))
		env.catalog = t->held;
	return sql_exclusion_error(a, &env,
	    gw_overlay_source_new(a, c->stmt, t->owner, &rules, &env),
	    &(struct sql_exclusion_pair){
		cl_catalog_index(env.catalog, t->t->id),
		.keys = {d.first->key, d.conflict}});
}
