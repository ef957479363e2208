#include "sql/constraint/unique.h"

#include "sql/access/need.h"

#include "base/mutate.h"
#include "cluster/entry_table.h"
#include "cluster/feature.h"
#include "cluster/oid.h"
#include "expr/exclusion/search.h"
#include "expr/index.h"
#include "expr/index_libraries.h"
#include "sql/access/usage.h"
#include "sql/constraint/backfilled.h"
#include "sql/constraint/exclusion.h"

/* During a build, one in so many updates still writes a missing entry. */
#define CATCH_UP_ONE_IN 16u

struct sql_unique {
	uint32_t n;
	const struct cl_table **entries;
	struct ex_index **items;
};

/* The next one that is kept: one that failed is to be dropped. */
static const struct cl_index *
next_unique(const struct cl_catalog *c, uint32_t table, size_t *at)
{
	const struct cl_index *x;

	while ((x = cl_index_each(c, table, at)) != NULL)
		if (x->entries)
			return x;
	return NULL;
}

struct err *
sql_unique_open(struct arena *a, const struct cl_catalog *c,
    const struct cl_table *t, struct sql_unique **out)
{
	const struct cl_index *x;
	struct sql_unique *u;
	uint32_t n = 0;
	size_t at = 0;

	*out = NULL;
	while (next_unique(c, t->id, &at))
		n++;
	if (!n)
		return NULL;
	u = NEW(a, struct sql_unique);
	u->entries = NEW_N(a, const struct cl_table *, n);
	u->items = NEW_N(a, struct ex_index *, n);
	at = 0;
	while ((x = next_unique(c, t->id, &at)) != NULL) {
		u->entries[u->n] = x->entries;
		TRY(ex_index_open(a, t, x, &u->items[u->n++]));
	}
	*out = u;
	return NULL;
}

bool
sql_unique_needs(
    const struct cl_catalog *c, const struct cl_table *t, uint32_t column)
{
	const struct cl_index *x;
	size_t at = 0;

	while ((x = next_unique(c, t->id, &at)) != NULL)
		if (cl_index_reads(x, column))
			return true;
	return false;
}

/* ---- writes ---- */

static void
add(struct arena *a, struct sql_writes *out, enum sql_write_kind kind,
    const struct cl_table *entries, const struct ex_entry *e)
{
	out->items =
	    arena_more(a, out->items, out->n, &out->cap, sizeof *out->items);
	out->items[out->n++] = (struct sql_write){.kind = kind,
	    .table = entries,
	    .key = e->key,
	    .vals = kind == SQL_DELETE ? NULL : e->vals};
}

/* The row has no entry to give back or to keep. Its own value is no news: when
 * another row has that, it is for the build to say so. */
static void
add_unheld(struct arena *a, struct sql_writes *out,
    const struct cl_table *entries, struct ex_entry *taken, enum sql_held held)
{
	if (held == SQL_HELD_BY_NONE) {
		add(a, out, SQL_INSERT, entries, taken);
		/* If it is there by now, somebody was faster. */
		out->items[out->n - 1].looked = true;
	}
	taken->in = false;
}

static void
add_guard(struct arena *a, struct sql_writes *out,
    const struct cl_table *entries, const struct ex_entry *e, cl_stamp seen)
{
	if (entries->index->state != CL_INDEX_BUILDING ||
	    mutate("unique_unguarded"))
		return;
	add(a, out, SQL_DELETE, entries, e);
	out->items[out->n - 1].looked = true;
	out->items[out->n - 1].stamp = seen;
}

static struct err *
entry_of(const struct sql_unique *u, uint32_t i, struct arena *a,
    const struct sql_unique_row *row, struct ex_entry *out)
{
	*out = (struct ex_entry){.in = false};
	return row->vals
		   ? ex_index_entry(a, u->items[i], row->vals, row->key, out)
		   : NULL;
}

/* With other libraries than the index was built with, a row's entry cannot be
 * computed. Only an update that cannot affect the entry is allowed. */
static struct err *
check_libraries(const struct sql_unique *u, uint32_t i, struct arena *a,
    const struct sql_unique_row *was, const struct sql_unique_row *is)
{
	struct err *e = ex_index_check_entries(a, u->entries[i]->index);

	return e && was->vals && is->vals && str_eq(was->key, is->key) &&
		       ex_index_same_rows(a, u->items[i], was->vals, is->vals)
		   ? NULL
		   : e;
}

/* Whether a row that lacks its i-th entry may take it at once. In a deferrable
 * index it must have passed its check, which the original of a copy shows. */
static bool
may_catch_up(const struct sql_unique *u, uint32_t i, const enum sql_held *held)
{
	const struct cl_index *x = u->entries[i]->index;

	if (!sql_unique_is_late(x))
		return true;
	for (uint32_t k = 0; k < u->n; k++)
		if (cl_index_oid(u->entries[k]->index) == x->copy_of)
			return held[k] == SQL_HELD;
	return false;
}

struct err *
sql_unique_writes(const struct sql_unique *u, struct arena *a,
    const struct sql_unique_row *was, const struct sql_unique_row *is,
    struct sql_writes *out)
{
	bool moves = was->vals && is->vals && !str_eq(was->key, is->key);
	struct ex_entry *taken = NEW_N(a, struct ex_entry, u->n);

	for (uint32_t i = 0; i < u->n; i++) {
		enum sql_held held = was->held ? was->held[i] : SQL_HELD;
		struct ex_entry old;
		bool same;

		TRY(check_libraries(u, i, a, was, is));
		TRY(entry_of(u, i, a, was, &old));
		TRY(entry_of(u, i, a, is, &taken[i]));
		same = old.in && taken[i].in && str_eq(old.key, taken[i].key);
		if (old.in && held != SQL_HELD) {
			if (!same || moves)
				add_guard(
				    a, out, u->entries[i], &old, was->seen[i]);
			else if (may_catch_up(u, i, was->held))
				add_unheld(
				    a, out, u->entries[i], &taken[i], held);
			continue;
		}
		if (same && moves)
			add(a, out, SQL_UPSERT, u->entries[i], &taken[i]);
		else if (old.in && !same)
			add(a, out, SQL_DELETE, u->entries[i], &old);
		taken[i].in = taken[i].in && !same;
	}
	/* An entry that names its row is nobody else's: if it is there, the row
	 * has changed meanwhile, and its own condition says so. */
	for (uint32_t i = 0; i < u->n; i++)
		if (taken[i].in && !sql_unique_is_late(u->entries[i]->index))
			add(a, out,
			    u->entries[i]->index->global ? SQL_UPSERT
							 : SQL_INSERT,
			    u->entries[i], &taken[i]);
	return NULL;
}

/* ---- conflicts ---- */

struct err *
sql_unique_error(struct arena *a, const struct sql_env *env,
    const struct cl_table *entries, const struct val *vals)
{
	struct str name = entries->index->name;
	const struct cl_object *schema =
	    cl_find(env->catalog, CL_SCHEMA, entries->schema);
	struct err *e = ERR(a, ERRCODE_UNIQUE_VIOLATION,
	    "duplicate key value violates unique constraint \"%.*s\"",
	    STR_FMT(name));
	struct buf b;

	buf_init(&b, a);
	ex_entry_text(&b, env->ex, entries, vals);
	if (schema)
		e->schema = arena_cstr(a, schema->u.schema.name);
	e->table = arena_cstr(a, entries->name);
	e->constraint = arena_cstr(a, name);
	if (sql_may_see_key(env, entries->index))
		err_detail(e, "%s already exists.", buf_cstr(&b));
	return e;
}

bool
sql_is_arbiter(const struct sql_arbiters *on, const struct cl_index *x)
{
	for (uint32_t i = 0; i < on->n; i++)
		if (on->indexes[i]->id == x->id)
			return true;
	return on->all && (x->unique || x->exclusion);
}

/* In the i-th index, of rows that have met none yet. `seen`, if given, gets the
 * versions of the entries, by row and index. */
static struct err *
owners_in(const struct sql_unique *u, uint32_t i, struct sql_source *src,
    struct arena *a, const struct sql_unique_row *rows, uint32_t n,
    const struct sql_get_req *how, struct str *owners, cl_stamp *seen)
{
	uint32_t column =
	    u->entries[i]->n_columns; /* the last: ids are places */
	struct sql_get_req what = {.table = u->entries[i],
	    .columns = &column,
	    .n_columns = 1,
	    .fresh = true,
	    .rewrites = how->rewrites && !u->entries[i]->open,
	    .lock = how->lock,
	    .conflicts = how->conflicts && u->entries[i]->index->exclusion};
	struct str *keys = NEW_N(a, struct str, n + 1);
	uint32_t *at = NEW_N(a, uint32_t, n + 1), k = 0;
	struct sql_row *got = NEW_N(a, struct sql_row, n + 1);
	bool *found = NEW_N(a, bool, n + 1);

	for (uint32_t r = 0; r < n; r++) {
		struct ex_entry e;

		TRY(entry_of(u, i, a, &rows[r], &e));
		if (!e.in || owners[r].len)
			continue;
		keys[k] = e.key;
		at[k++] = r;
	}
	if (k)
		TRY(src->ops->get(src, a, &what, keys, k, got, found));
	sql_count_found(src, what.table, found, k);
	for (uint32_t r = 0; r < k; r++)
		if (found[r]) {
			owners[at[r]] = what.conflicts
					    ? ex_conflict_owner(a, got[r].key)
					    : got[r].vals[0].u.s;
			if (seen)
				seen[at[r] * u->n + i] = got[r].stamp;
		}
	return NULL;
}

struct err *
sql_unique_owners(const struct sql_unique *u, struct sql_source *src,
    struct arena *a, const struct sql_arbiters *on,
    const struct sql_unique_row *rows, uint32_t n,
    const struct sql_get_req *how, struct str *owners)
{
	struct sql_get_req any = *how;

	any.conflicts = true;
	memset(owners, 0, n * sizeof *owners);
	for (uint32_t i = 0; u && i < u->n; i++)
		if (sql_is_arbiter(on, u->entries[i]->index))
			TRY(owners_in(
			    u, i, src, a, rows, n, &any, owners, NULL));
	return NULL;
}

bool
sql_unique_collide(const struct sql_unique *u, struct arena *a,
    const struct sql_arbiters *on, const struct sql_unique_row *x,
    const struct sql_unique_row *y)
{
	struct ex_entry of_x, of_y;

	for (uint32_t i = 0; i < u->n; i++)
		if (sql_is_arbiter(on, u->entries[i]->index) &&
		    !entry_of(u, i, a, x, &of_x) && of_x.in &&
		    !entry_of(u, i, a, y, &of_y) && of_y.in &&
		    str_eq(of_x.key, of_y.key))
			return true;
	return false;
}

/* Another row may have the value that a row should have an entry for. */
static bool
may_be_others(const struct sql_unique *u, uint32_t i)
{
	const struct cl_index *x = u->entries[i]->index;

	return sql_unique_is_late(x) ||
	       (x->unique && x->state == CL_INDEX_BUILDING &&
		   !mutate("unique_build_unlooked"));
}

bool
sql_unique_may_leave(const struct sql_env *env, const struct cl_index *x)
{
	uint8_t draw;

	if (x->state != CL_INDEX_BUILDING || !x->unique || x->deferrable ||
	    !cl_has_level(env->catalog, CL_FEATURE_TASKS) || !env->ex->random)
		return false;
	env->ex->random(env->ex->arg, &draw, sizeof draw);
	return draw % CATCH_UP_ONE_IN != 0;
}

/* Whether the backfill cannot tell this update from none at all. */
static bool
keeps_entry(const struct sql_unique *u, uint32_t i, struct arena *a,
    const struct sql_unique_row *was, const struct sql_unique_row *is)
{
	return was->vals && is->vals &&
	       (str_eq(was->key, is->key) || mutate("unique_move_left")) &&
	       (ex_index_same_rows(a, u->items[i], was->vals, is->vals) ||
		   mutate("unique_change_left"));
}

struct err *
sql_unique_held(const struct sql_unique *u, struct sql_source *src,
    struct arena *a, struct sql_unique_row *rows, uint32_t n)
{
	return sql_unique_held_for(u, NULL, src, a, rows, NULL, n);
}

struct err *
sql_unique_held_for(const struct sql_unique *u, const struct sql_env *env,
    struct sql_source *src, struct arena *a, struct sql_unique_row *rows,
    const struct sql_unique_row *next, uint32_t n)
{
	static const struct sql_get_req unlocked = {
	    .lock.strength = SQL_ROW_FREE};
	struct str *owners = NULL;
	enum sql_held *held = NULL;
	cl_stamp *seen = NULL;

	for (uint32_t i = 0; i < u->n; i++) {
		if (!may_be_others(u, i))
			continue;
		if (!held) {
			held = NEW_N(a, enum sql_held, (size_t)n * u->n + 1);
			seen = NEW_N(a, cl_stamp, (size_t)n * u->n + 1);
		}
		owners = NEW_N(a, struct str, n + 1);
		if (next && sql_unique_may_leave(env, u->entries[i]->index))
			for (uint32_t r = 0; r < n; r++)
				if (keeps_entry(u, i, a, &rows[r], &next[r]))
					owners[r] = rows[r].key;
		TRY(owners_in(u, i, src, a, rows, n, &unlocked, owners, seen));
		for (uint32_t r = 0; r < n; r++)
			held[r * u->n + i] = !owners[r].len ? SQL_HELD_BY_NONE
					     : str_eq(owners[r], rows[r].key)
						 ? SQL_HELD
						 : SQL_HELD_BY_OTHER;
	}
	for (uint32_t r = 0; held && r < n; r++) {
		rows[r].held = held + (size_t)r * u->n;
		rows[r].seen = seen + (size_t)r * u->n;
	}
	return NULL;
}

struct err *
sql_unique_backfilled(const struct sql_unique *u, struct sql_source *src,
    struct arena *a, struct sql_unique_row *rows, uint32_t n, bool *out)
{
	const enum sql_held *before = rows->held;

	TRY(sql_unique_held(u, src, a, rows, n));
	*out = false;
	for (size_t i = 0; i < (size_t)n * u->n && !*out; i++)
		*out = before[i] == SQL_HELD_BY_NONE &&
		       rows->held[i] != SQL_HELD_BY_NONE;
	return NULL;
}

/* ---- deferrable indexes ---- */

struct err *
sql_unique_claim(struct arena *a, const struct sql_env *env,
    struct sql_source *src, const struct cl_index *index, struct sql_claims *c)
{
	static const struct sql_get_req unlocked = {
	    .lock.strength = SQL_ROW_FREE};
	const struct cl_table *entries = index->entries;
	struct ex_index *open;
	const struct sql_unique u = {
	    .n = 1, .entries = &entries, .items = &open};
	struct sql_unique_row *rows = NEW_N(a, struct sql_unique_row, c->n);
	struct str *owners = NEW_N(a, struct str, c->n);
	uint32_t *row_of = NEW_N(a, uint32_t, c->n);
	struct sql_writes ws = {0};

	TRY(ex_index_open(
	    a, cl_catalog_table(env->catalog, index->table), index, &open));
	for (uint32_t i = 0; i < c->n; i++)
		rows[i] = (struct sql_unique_row){
		    .vals = c->rows[i], .key = c->keys[i]};
	TRY(owners_in(&u, 0, src, a, rows, c->n, &unlocked, owners, NULL));
	for (uint32_t i = 0; i < c->n; i++) {
		struct ex_entry e;

		TRY(entry_of(&u, 0, a, &rows[i], &e));
		if (!e.in || str_eq(owners[i], rows[i].key))
			continue;
		row_of[ws.n] = i;
		add(a, &ws, SQL_INSERT, entries, &e);
		ws.items[ws.n - 1].tied = ws.items[ws.n - 1].whole = true;
		/* The original has accepted the value. If a copy has it, the
		 * backfill has overtaken an unlocked row: that is a lost race.
		 */
		ws.items[ws.n - 1].looked = index->state == CL_INDEX_BUILDING;
	}
	if (ws.n)
		TRY(src->ops->write(src, a, ws.items, ws.n));
	/* The source takes all of them, or names one whose key is taken. */
	for (uint32_t i = 0; i < ws.n && !c->violation; i++)
		if (ws.items[i].result == SQL_WRITE_EXISTS) {
			c->violation =
			    index->exclusion
				? sql_exclusion_error(a, env, src,
				      &(struct sql_exclusion_pair){index,
					  .keys = {ws.items[i].key,
					      sql_conflict_of(&ws.items[i])}})
				: sql_unique_error(
				      a, env, entries, ws.items[i].vals);
			c->failed = row_of[i];
		}
	for (uint32_t i = 0; i < ws.n && !c->violation; i++)
		ASSERT(ws.items[i].result == SQL_WRITE_DONE);
	return NULL;
}
