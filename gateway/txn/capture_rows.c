/* Changes are recorded in the executor's order, with one exception. The rows of
 * a call may pass keys and unique values to each other, but a subscriber checks
 * them after every row. So a row that takes a value follows the one that gives
 * it up. A cycle has no such order, and is refused. For a program of an earlier
 * release, one of its updates is split into a delete and an insert. */
#include "gateway/txn/capture_rows.h"

#include "base/map.h"
#include "cluster/chunk.h"
#include "cluster/publication.h"
#include "expr/index.h"
#include "expr/table.h"
#include "gateway/txn/capture.h"
#include "gateway/txn/capture_large.h"
#include "gateway/worker/worker.h"
#include "sql/bind/compatibility.h"
#include "sql/constraint/published.h"
#include "sql/constraint/unique.h"

struct need {
	struct edit *giver;
	struct need *next;
};

/* One row's change. A change of its key has both writes. */
struct edit {
	const struct sql_write *deletion, *write;
	struct str row, old_row;
	struct need *needs;
	struct edit *caller; /* it waits for this one */
	enum { UNSEEN, FOLLOWED, SPLIT, DONE } state;
};

struct gw_captured {
	struct gw_overlay_source *os;
	struct arena *arena;
	const struct cl_table *table;
	const struct sql_write *w;
	size_t n;
	struct edit *edits;
	uint32_t n_edits;
	struct str empty_row;
	struct cl_replica_identity identity;
	struct gw_capturing out;
	bool has_cycle;
};

bool
gw_captures(const struct gw_overlay_source *os, const struct cl_table *t)
{
	return os->rules.captures &&
	       cl_journal_is_on(gw_catalog_now(os->src.stmt->worker->catalog),
		   t->database) &&
	       cl_is_publishable(os->env->catalog, t);
}

/* ---- old rows ---- */

/* Encodes the present rows, with only the columns of `id`. One that is gone
 * stays empty. */
static struct err *
read_rows(struct gw_captured *x, const struct cl_replica_identity *id,
    const struct str *keys, size_t n, struct str *out)
{
	const struct cl_table *t = x->table;
	struct sql_source *src = &x->os->src.base;
	struct gw_stmt *s = x->os->src.stmt;
	uint32_t *ids = NEW_N(x->arena, uint32_t, t->n_columns + 1);
	uint32_t *at = NEW_N(x->arena, uint32_t, t->n_columns + 1);
	struct val *vals = NEW_N(x->arena, struct val, t->n_columns + 1);
	struct sql_get_req what = {
	    .table = t, .columns = ids, .fresh = true, .anywhere = true};
	struct sql_row *rows = NEW_N(x->arena, struct sql_row, n);
	bool *found = NEW_N(x->arena, bool, n);
	enum cl_consistency consistency = s->consistency;
	uint32_t role = s->as_role;
	struct err *e;

	for (uint32_t i = 0; i < t->n_columns; i++) {
		vals[i] = val_null(t->columns[i].type);
		if (id->full
			? sql_column_visible(&t->columns[i])
			: cl_ids_have(id->columns, id->n, t->columns[i].id)) {
			ids[what.n_columns] = t->columns[i].id;
			at[what.n_columns++] = i;
		}
	}
	s->as_role = 0; /* the role may write without being allowed to read */
	s->consistency = CL_QUORUM;
	e = src->ops->get(src, x->arena, &what, keys, n, rows, found);
	s->as_role = role;
	s->consistency = consistency;
	/* Another writer has replaced the chunks. Without the journal, the
	 * commit would have found that, and the statement would run again. */
	if (err_is(e, ERRCODE_SERIALIZATION_FAILURE) &&
	    x->os->rules.applied == GW_AT_ITS_END)
		s->again = true;
	for (size_t i = 0; i < n && !e; i++) {
		struct buf b;

		if (!found[i])
			continue;
		for (uint32_t k = 0; k < what.n_columns; k++)
			vals[at[k]] =
			    (t->open ? rows[i].stored : rows[i].vals)[k];
		buf_init(&b, x->arena);
		e = ex_table_row(x->arena, t, vals, SIZE_MAX, &b);
		out[i] = buf_view(&b);
	}
	return e;
}

static const struct sql_write *
replaced(const struct edit *e)
{
	if (e->deletion)
		return e->deletion;
	return e->write && e->write->kind != SQL_INSERT ? e->write : NULL;
}

/* An equal value with other bytes, such as 1.5 for 1.50, is a change too. */
static bool
changes_identity(const struct gw_captured *x, const struct sql_write *w)
{
	const struct cl_table *t = x->table;

	for (uint32_t i = 0; w->old && i < x->identity.n; i++) {
		ptrdiff_t at =
		    cl_table_column_id(t, x->identity.columns[i]) - t->columns;

		if (!ex_index_same_value(&w->old[at], &w->vals[at]))
			return true;
	}
	return false;
}

/* pgoutput omits generated columns, so the whole row stands in for an identity
 * that has one. */
static struct err *
read_old_rows(struct gw_captured *x)
{
	const struct cl_table *t = x->table;
	struct cl_replica_identity id =
	    cl_replica_identity(x->os->env->catalog, t);
	bool in_key = true, exact = !t->open;
	struct str *keys, *rows;
	uint32_t *at, n = 0;

	for (uint32_t i = 0; i < id.n; i++) {
		const struct cl_column *c =
		    cl_table_column_id(t, id.columns[i]);

		id.full |= c->generated != NULL;
		in_key &= cl_table_in_key(t, c->id);
		exact &= ex_type(c->type)->key_exact;
	}
	x->identity = id;
	if (!id.full && (!id.n || (in_key && exact)))
		return NULL;
	keys = NEW_N(x->arena, struct str, x->n_edits);
	rows = NEW_N(x->arena, struct str, x->n_edits);
	at = NEW_N(x->arena, uint32_t, x->n_edits);
	for (uint32_t i = 0; i < x->n_edits; i++) {
		const struct sql_write *w = replaced(&x->edits[i]);

		if (w && (id.full || !in_key || x->edits[i].deletion ||
			     changes_identity(x, w))) {
			keys[n] = w->key;
			at[n++] = i;
		}
	}
	if (n)
		TRY(read_rows(x, &id, keys, n, rows));
	for (uint32_t i = 0; i < n; i++)
		x->edits[at[i]].old_row = rows[i];
	return NULL;
}

static struct err *
check_key_changes(struct gw_overlay_source *os, struct arena *a,
    const struct sql_write *w, size_t n)
{
	const struct gw_stmt *s = os->src.stmt;

	for (size_t i = 0; i < n; i++)
		if (w[i].moves_to.len && !w[i].table->index)
			return gw_capture_require(s, os->overlay,
			    w[i].table->database,
			    sql_check_published_key(a, s->catalog, w[i].table));
	return NULL;
}

/* A call has the rows of one table, and their index entries. */
struct err *
gw_capture_prepare(struct gw_overlay_source *os, struct arena *a,
    const struct sql_write *w, size_t n, struct gw_captured **out)
{
	const struct cl_table *t = NULL;
	struct gw_captured *x;
	struct buf empty;

	*out = NULL;
	for (size_t i = 0; i < n && !t; i++)
		if (!w[i].table->index)
			t = w[i].table;
	if (!t || !os->rules.captures)
		return NULL;
	TRY(check_key_changes(os, a, w, n));
	if (!cl_journal_is_on(
		gw_catalog_now(os->src.stmt->worker->catalog), t->database))
		gw_capture_miss(os->overlay, t->database);
	if (!gw_captures(os, t))
		return NULL;
	buf_init(&empty, a);
	cl_row_begin(&empty, 0);
	*out = x = NEW(a, struct gw_captured);
	*x =
	    (struct gw_captured){os, a, t, w, n, .empty_row = buf_view(&empty)};
	for (size_t i = 0; i < n; i++)
		if (w[i].edit >= x->n_edits)
			x->n_edits = w[i].edit + 1;
	x->edits = NEW_N(a, struct edit, x->n_edits);
	for (size_t i = 0; i < n; i++) {
		struct edit *e = &x->edits[w[i].edit];
		const struct sql_write **half =
		    w[i].kind == SQL_DELETE ? &e->deletion : &e->write;

		if (w[i].table->index)
			continue;
		ASSERT(w[i].table == t && !*half);
		*half = &w[i];
	}
	return read_old_rows(x);
}

void
gw_capture_row(struct gw_captured *x, const struct sql_write *w, struct str row)
{
	if (x->edits[w->edit].write == w)
		x->edits[w->edit].row = row;
}

/* ---- the order ---- */

static bool
is_checked_at_once(const struct sql_write *w)
{
	const struct cl_index *index = w->table->index;

	return w->result == SQL_WRITE_DONE && !sql_unique_is_guard(w) &&
	       (!index || (index->unique && !index->deferrable));
}

static struct str
value_of(struct arena *a, const struct sql_write *w)
{
	return gw_row_name(a, w->table->id, w->key);
}

/* The executor puts all deletions of a call before its inserts. */
static void
find_needs(struct gw_captured *x)
{
	struct map *givers = NULL;

	if (x->n_edits < 2 || x->w[x->n - 1].kind != SQL_INSERT)
		return;
	for (const struct sql_write *w = x->w; w < x->w + x->n; w++) {
		struct edit *e = &x->edits[w->edit], *giver;
		struct need *need;

		if (!is_checked_at_once(w))
			continue;
		if (w->kind == SQL_DELETE) {
			if (!givers)
				givers = map_new(x->arena);
			map_put(givers, value_of(x->arena, w), e);
		}
		if (w->kind != SQL_INSERT || !givers)
			continue;
		giver = map_get(givers, value_of(x->arena, w));
		if (!giver || giver == e)
			continue;
		need = NEW(x->arena, struct need);
		*need = (struct need){giver, e->needs};
		e->needs = need;
	}
}

/* ---- entries ---- */

static bool
is_done(const struct edit *e)
{
	return (e->write || e->deletion) &&
	       (!e->write || e->write->result == SQL_WRITE_DONE) &&
	       (!e->deletion || e->deletion->result == SQL_WRITE_DONE);
}

static struct cl_journal_entry
entry_of(const struct gw_captured *x, const struct edit *e)
{
	const struct sql_write *old = replaced(e);
	struct cl_journal_entry out = {.kind = !old       ? CL_JOURNAL_INSERT
					       : e->write ? CL_JOURNAL_UPDATE
							  : CL_JOURNAL_DELETE,
	    .id = x->table->id,
	    .key = e->write ? e->write->key : STR_NONE,
	    .row = e->row};

	if (e->deletion || e->old_row.len) {
		out.old_key = old->key;
		out.old_row = e->old_row.len ? e->old_row : x->empty_row;
	}
	return out;
}

/* A consumer takes the two halves for different rows, and loses what it has
 * stored beside the first. */
static struct err *
admit_cycle(struct gw_captured *x)
{
	struct err *e;

	if (x->has_cycle)
		return NULL;
	x->has_cycle = true;
	if (!sql_written_for(x->arena, x->os->env, SQL_RELEASE_11))
		return sql_hint_release_11(err_hint(
		    ERR(x->arena, ERRCODE_FEATURE_NOT_SUPPORTED,
			"cannot swap unique values among rows of table "
			"\"%.*s\", because the database has a replication slot",
			STR_FMT(x->table->name)),
		    "Give one of the rows an unused value first, or make the "
		    "constraint DEFERRABLE."));
	e = ERR(x->arena, ERRCODE_WARNING,
	    "a swap of unique values in table \"%.*s\" is replicated as a "
	    "delete and an insert",
	    STR_FMT(x->table->name));
	gw_stmt_notice(x->os->src.stmt, ERR_WARNING, e);
	return NULL;
}

static void
add_first_half(struct gw_captured *x, struct edit *e)
{
	struct cl_journal_entry whole = entry_of(x, e);
	bool same = !whole.old_row.len;

	e->state = SPLIT;
	gw_capture_add(
	    &x->out, &(struct cl_journal_entry){.kind = CL_JOURNAL_DELETE,
			 .flags = CL_JOURNAL_HALF,
			 .id = whole.id,
			 .old_key = same ? whole.key : whole.old_key,
			 .old_row = same ? whole.row : whole.old_row});
}

/* An insert needs the large values that an update leaves unread. A row filter
 * can make an insert of an update that changes the replica identity. */
static struct err *
add_edit(struct gw_captured *x, struct edit *e)
{
	static const struct cl_replica_identity all = {.full = true};
	struct cl_journal_entry entry = entry_of(x, e);
	bool incomplete = false;

	if (e->state == SPLIT) {
		entry.kind = CL_JOURNAL_INSERT;
		entry.flags = CL_JOURNAL_HALF;
		entry.old_key = entry.old_row = STR_NONE;
		incomplete = cl_row_is_large(entry.row);
	} else if (entry.kind == CL_JOURNAL_UPDATE) {
		entry.unchanged =
		    gw_unchanged_columns(x->arena, e->write, &incomplete);
		incomplete |=
		    !x->identity.full && cl_row_is_large(entry.row) &&
		    (changes_identity(x, e->write) ||
			cl_journal_needs_values(x->os->env->catalog, x->table));
	}
	if (incomplete)
		TRY(read_rows(x, &all, &entry.key, 1, &entry.row));
	e->state = DONE;
	gw_capture_add(&x->out, &entry);
	return NULL;
}

/* A depth-first search, which adds each change after those that it needs. */
static struct err *
add_with_needs(struct gw_captured *x, struct edit *e)
{
	e->state = FOLLOWED;
	while (e) {
		struct edit *giver = e->needs ? e->needs->giver : NULL;

		if (!giver) {
			TRY(add_edit(x, e));
			e = e->caller;
			continue;
		}
		e->needs = e->needs->next;
		if (giver->state == FOLLOWED) {
			TRY(admit_cycle(x));
			add_first_half(x, giver);
		} else if (giver->state == UNSEEN && is_done(giver)) {
			giver->state = FOLLOWED;
			giver->caller = e;
			e = giver;
		}
	}
	return NULL;
}

struct err *
gw_capture_rows(struct gw_captured *x)
{
	struct gw_overlay_source *os = x->os;
	struct gw_stmt *s = os->src.stmt;
	const struct cl_table *t = x->table;

	find_needs(x);
	x->out = gw_capture_begin(s, x->arena, os->overlay, t->database);
	/* Columns that a block brings along are in no hold yet. */
	if (t->open && os->rules.applied == GW_AT_COMMIT &&
	    t != cl_catalog_table(gw_catalog_now(s->worker->catalog), t->id))
		gw_capture_define(&x->out, CL_TABLE, t->id, os->env->catalog);
	for (struct edit *e = x->edits; e < x->edits + x->n_edits; e++)
		if (e->state == UNSEEN && is_done(e))
			TRY(add_with_needs(x, e));
	return gw_capture_end(&x->out, os->rules.depth);
}
