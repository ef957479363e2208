#include "gateway/txn/commit.h"

#include "base/mutate.h"
#include "cluster/entry_table.h"
#include "cluster/key.h"
#include "expr/table.h"
#include "gateway/kv/assumed_draw.h"
#include "gateway/kv/commit_path.h"
#include "gateway/kv/source.h"
#include "gateway/kv/xmin.h"
#include "gateway/lock/parent_uses.h"
#include "gateway/lock/rowlocks.h"
#include "gateway/lock/writers.h"
#include "gateway/txn/capture.h"
#include "gateway/txn/chunking.h"
#include "gateway/txn/entry_writes.h"
#include "gateway/txn/exclusion.h"
#include "gateway/txn/fence.h"
#include "gateway/txn/key_leases.h"
#include "gateway/txn/large.h"
#include "gateway/txn/later_index.h"
#include "gateway/txn/overwrite.h"
#include "gateway/txn/reads_schema.h"
#include "gateway/txn/rekey.h"
#include "gateway/txn/series_write.h"
#include "gateway/worker/stats.h"
#include "gateway/worker/worker.h"
#include "sql/constraint/unique.h"

#include <stdlib.h>

/* Validating a sample takes about as long as writing this many bytes. */
#define SAMPLE_BYTES 100u

/* ---- sharing out ---- */

struct sharing {
	struct gw_stmt *stmt;
	struct gw_grouping by;
	/* The table of the last change, and what follows from it. */
	const struct gw_overlay_table *table;
	const struct cl_table *newest; /* NULL if it was dropped */
	bool skips;
	uint32_t n_tables; /* changes come by table */
	bool unshared;     /* a change has a second condition */
	struct err *err;
	uint32_t entry_tables; /* as in struct gw_commit */
	uint64_t sent_seq;     /* likewise */
};

/* The groups of a table that was dropped may be gone, too. */
static struct err *
unplaced(struct sharing *sh, const struct cl_table *t)
{
	if (!cl_placement_gone(sh->by.now, t->placement))
		return gw_stmt_unreached(sh->stmt, sh->by.arena,
		    "The catalog assigns no shard to a row.");
	return ERR(sh->by.arena, ERRCODE_UNDEFINED_TABLE,
	    "table \"%.*s\" was dropped after the transaction wrote to it",
	    STR_FMT(t->name));
}

/* The rows go where the table lies now; those of a dropped one, which the nodes
 * will report, where it lay. */
static void
share_ev(void *arg, const struct gw_row_change *c)
{
	struct sharing *sh = arg;
	const struct cl_table *t = c->table->t;

	if (sh->sent_seq && c->seq <= sh->sent_seq)
		return;
	if (c->table != sh->table) {
		sh->table = c->table;
		sh->newest = cl_catalog_table(sh->by.now, t->id);
		sh->skips = gw_entries_abandoned(sh->stmt, c->table->held, t);
		sh->n_tables++;
	}
	sh->unshared |= c->unshared;
	if (!sh->err && !sh->skips &&
	    !gw_grouping_add(&sh->by, sh->newest ? sh->newest : t, c->key, c))
		sh->err = unplaced(sh, t);
}

static const struct gw_row_change *
change_at(const struct gw_group *g, uint32_t i)
{
	return g->rows[i].row;
}

/* Appends the key to a buffer that has room for it. */
static struct str
row_key(struct buf *keys, const struct gw_group *g, uint32_t i)
{
	const struct gw_row_change *c = change_at(g, i);
	size_t at = keys->len;

	ex_table_row_key(keys, c->table->t, g->rows[i].key_slot, c->key);
	return str_skip(buf_view(keys), at);
}

static struct gw_parent_names
parent_names(const struct sharing *sh, const struct gw_group *g)
{
	struct gw_parent_names names = {0};

	for (uint32_t i = 0; i < g->n; i++)
		if (!i || change_at(g, i - 1)->table != change_at(g, i)->table)
			gw_parent_names_add(sh->stmt, sh->by.arena,
			    change_at(g, i)->table->t, &names);
	return names;
}

/* The name of a parent counts as a further condition of the first table. */
static void
part_schemas(const struct sharing *sh, const struct gw_group *g,
    const struct gw_parent_names *names, struct gw_commit_part *p)
{
	for (uint32_t i = 0; i < g->n; i++) {
		const struct gw_overlay_table *t = change_at(g, i)->table;
		struct buf b;

		/* A table that is not in the catalog has no version. */
		if (!t->t->version || (i && change_at(g, i - 1)->table == t))
			continue;
		buf_init(&b, sh->by.arena);
		buf_be32(&b, t->t->id);
		p->tables[p->msg.n_conds] = t;
		p->msg.conds[p->msg.n_conds++] = (struct cl_cond){
		    CL_COND_SCHEMA, buf_view(&b),
		    cl_schema_arg(t->t->version,
			gw_capture_duties(sh->by.now, t, sh->entry_tables))};
	}
	for (uint32_t i = 0; i < names->n; i++) {
		p->tables[p->msg.n_conds] = p->tables[0];
		p->msg.conds[p->msg.n_conds++] = names->conds[i];
	}
	p->n_schemas = p->msg.n_conds;
}

/* The backfill may have read the row before this transaction took the value
 * away. A tombstone keeps it from loading the entry (storage/index/load.c). */
static bool
blocks_backfill(const struct gw_row_change *c)
{
	const struct cl_index *x = c->table->t->index;

	return c->cond == GW_IF_NEVER_THERE && x &&
	       x->state == CL_INDEX_BUILDING &&
	       !mutate("guard_without_tombstone");
}

/* A lock on an absent row needs no check: only an insert can conflict with it.
 */
static uint32_t
lock_tokens(const struct gw_stmt *s, const struct gw_row_change *c,
    uint64_t tokens[GW_ROW_TOKENS])
{
	if (!s->locks || (c->cond != GW_IF_STAMP && c->cond != GW_IF_PRESENT) ||
	    ex_is_exclusion(c->table->t) || mutate("locks_unverified"))
		return 0;
	return gw_rowlocks_tokens(s->locks, c->table->t->id, c->key, tokens);
}

/* The commit locks the key of a row that was only locked for update, so that
 * the next holder waits for it even after a failover. Without a token, the row
 * also gets a new timestamp, by which a second holder fails. It keeps its xmin.
 */
static uint8_t
touch_kind(const struct gw_stmt *s, const struct gw_row_change *c)
{
	uint64_t tokens[GW_ROW_TOKENS];

	if (gw_has_level(s, CL_FEATURE_LOCK_RULES) && c->cond == GW_IF_STAMP &&
	    lock_tokens(s, c, tokens) && !mutate("lock_changes_version"))
		return CL_WRITE_LOCK;
	return gw_has_level(s, CL_FEATURE_SYSTEM_COLUMNS) &&
		       gw_table_has_xmin(c->table->t)
		   ? CL_WRITE_RESTAMP
		   : CL_WRITE_TOUCH;
}

static void
part_locks(const struct gw_stmt *s, struct gw_commit_part *p,
    const struct gw_row_change *c, struct str key)
{
	uint64_t tokens[GW_ROW_TOKENS];

	for (uint32_t i = lock_tokens(s, c, tokens); i-- > 0;) {
		p->asked[p->msg.n_conds - p->n_schemas] = c;
		p->msg.conds[p->msg.n_conds++] =
		    (struct cl_cond){CL_COND_LOCKED, key, tokens[i]};
	}
}

/* The token of a KEY SHARE lock proves that the row has kept its unique values.
 * Without a token, only the row's version does. */
static struct cl_cond
condition_of(
    const struct gw_stmt *s, const struct gw_row_change *c, struct str key)
{
	uint64_t tokens[GW_ROW_TOKENS];

	if (c->cond != GW_IF_STAMP && c->cond != GW_IF_PRESENT)
		return (struct cl_cond){CL_COND_ABSENT, key, c->stamp};
	if (c->cond == GW_IF_STAMP || (c->stamp && !lock_tokens(s, c, tokens)))
		return (struct cl_cond){CL_COND_STAMP, key, c->stamp};
	return (struct cl_cond){
	    CL_COND_PRESENT, key, c->unlocked ? CL_PRESENT_UNLOCKED : 0};
}

static void
part_change(const struct gw_stmt *s, struct arena *a, struct gw_commit_part *p,
    const struct gw_row_change *c, struct str key)
{
	struct gw_part *m = &p->msg;
	bool asks = c->cond != GW_IF_ANY ||
		    (c->value.len && ex_is_exclusion(c->table->t));

	if (c->cond == GW_IF_ABSENT && mutate("insert_condition_forgotten"))
		asks = false;
	if (c->cond == GW_IF_STAMP && mutate("stamp_condition_forgotten"))
		asks = false;
	if (c->cond == GW_IF_PRESENT &&
	    (mutate("parent_lock_forgotten") ||
		(c->unlocked && mutate("kept_parent_forgotten"))))
		asks = false;
	p->relies |= c->cond == GW_IF_PRESENT;
	if (asks) {
		p->asked[m->n_conds - p->n_schemas] = c;
		m->conds[m->n_conds++] = condition_of(s, c, key);
		part_locks(s, p, c, key);
	}
	if (c->unshared) {
		p->asked[m->n_conds - p->n_schemas] = c;
		m->conds[m->n_conds++] =
		    (struct cl_cond){CL_COND_UNSHARED, key, 0};
	}
	if (c->idle && !blocks_backfill(c)) {
		if (c->locked)
			m->writes[m->n_writes++] =
			    (struct cl_write){touch_kind(s, c), key, STR_NONE};
		return;
	}
	m->writes[m->n_writes++] =
	    (struct cl_write){c->value.len ? CL_WRITE_PUT : CL_WRITE_DELETE,
		key, gw_xmin_for_commit(s, a, c->table->t, c->key, c->value)};
}

static struct err *
part_of(const struct sharing *sh, const struct gw_group *g,
    struct gw_fence *fence, struct gw_commit_part *p)
{
	struct arena *a = sh->by.arena;
	size_t asked = (size_t)g->n * (sh->unshared ? 2 : 1);
	const struct gw_parent_names names = parent_names(sh, g);
	uint32_t tables = (sh->n_tables < g->n ? sh->n_tables : g->n) + names.n;
	uint64_t tokens[GW_ROW_TOKENS];
	struct buf keys;

	for (uint32_t i = 0; i < g->n; i++)
		asked += lock_tokens(sh->stmt, change_at(g, i), tokens);
	buf_init(&keys, a);
	buf_reserve(&keys, g->key_bytes);
	p->msg.placement = g->placement;
	p->msg.slot = g->slot;
	p->msg.conds = NEW_N(a, struct cl_cond, asked + tables);
	p->msg.writes = NEW_N(a, struct cl_write, g->n);
	p->asked = NEW_N(a, const struct gw_row_change *, asked);
	p->tables = NEW_N(a, const struct gw_overlay_table *, tables);
	part_schemas(sh, g, &names, p);
	for (uint32_t i = 0; i < g->n; i++) {
		struct str key = row_key(&keys, g, i);
		bool fenced;

		part_change(sh->stmt, a, p, change_at(g, i), key);
		TRY(gw_fence_add(fence, change_at(g, i), &fenced));
		if (fenced && !p->fenced)
			p->fenced = NEW_N(a, struct cl_write, g->n);
		if (fenced)
			p->fenced[p->n_fenced++] =
			    (struct cl_write){CL_WRITE_LOCK, key, STR_NONE};
	}
	return NULL;
}

/* How well the part's group would do as the one that decides. All rows of the
 * transaction stay locked while that has no majority: so one with most copies.
 * And it locks its keys before the others prepare theirs: if that is where the
 * parents are, whoever looks for children behind a lock on a parent never waits
 * for one that waits for the same lock. A contended row outranks the parents,
 * because the coordinator's keys are the first to be unlocked. */
static uint32_t
fitness(const struct gw_stmt *s, const struct gw_commit_part *p)
{
	const struct cl_catalog *c = gw_catalog_now(s->worker->catalog);
	const struct gw_contended *row = &s->ops->contended;
	bool contended = row->age && row->age == gw_commit_age(s) &&
			 row->placement == p->msg.placement &&
			 row->slot == p->msg.slot &&
			 !mutate("contention_ignored");
	const struct cl_placement *at =
	    cl_catalog_placement(c, p->msg.placement);
	uint32_t members[CL_COPIES_MAX];

	return (at ? cl_slot_to(&at->slots[p->msg.slot], members) : 0) * 4 +
	       contended * 2u + p->relies;
}

/* The first part's group decides. */
static void
choose_coordinator(struct gw_commit *c, const struct gw_stmt *s)
{
	struct gw_commit_part part;
	size_t i = 0;

	for (size_t k = 1; k < c->n; k++)
		if (fitness(s, &c->parts[k]) > fitness(s, &c->parts[i]))
			i = k;
	part = c->parts[i];
	memmove(&c->parts[1], &c->parts[0], i * sizeof part);
	c->parts[0] = part;
}

struct err *
gw_commit_share(struct gw_stmt *s, struct arena *a, size_t first, size_t end,
    struct gw_commit *c)
{
	struct sharing sh = {.stmt = s,
	    .entry_tables = c->entry_tables,
	    .sent_seq = c->sent_seq,
	    .by = {.arena = a, .now = gw_catalog_now(s->worker->catalog)}};

	c->n = 0;
	gw_overlay_each(c->view, first, end, share_ev, &sh);
	TRY(sh.err);
	c->parts = NEW_N(a, struct gw_commit_part, sh.by.n + 1);
	c->fence = gw_fence_new(s, a, c->env->ex, c->rows);
	for (; c->n < sh.by.n; c->n++) {
		TRY(part_of(
		    &sh, sh.by.groups[c->n], c->fence, &c->parts[c->n]));
		gw_exclusion_conditions(a, c->rows, &c->parts[c->n]);
	}
	choose_coordinator(c, s);
	return NULL;
}

/* Adds the rows of entry tables and of the journal, and the chunks, to c->view,
 * but not to the overlay. Index keys need the values before these go into
 * chunks. */
static struct err *
derive_stored(
    struct gw_stmt *s, struct arena *a, bool unforwarded, struct gw_commit *c)
{
	const struct cl_catalog *now = gw_catalog_now(s->worker->catalog);
	bool entries = cl_kind_count(now, CL_ENTRY_TABLE) > 0;
	struct gw_overlay_mark before;
	struct gw_overlay *o;
	struct err *e;

	if (!gw_overlay_size(c->view))
		return NULL;
	o = gw_overlay_at(c->view, 0)->table->owner;
	if (!entries && !unforwarded &&
	    !cl_kind_count(now, CL_REPLICATION_SLOT) &&
	    !gw_overlay_capture(o)->arena)
		return gw_chunking_run(s, a, &c->view);
	TRY(gw_capture_check(s, a, o));
	c->entry_tables = cl_find(now, CL_COUNTER, 0)->u.counter.next_id;
	before = gw_overlay_mark(o);
	ASSERT(before.view.root == c->view.root);
	e = gw_overwrite_store(s, a, o);
	if (!e && entries)
		e = gw_entry_writes_add(s, a, o);
	if (!e && unforwarded)
		e = gw_rekey_drop_records(s, a, o);
	c->view = gw_overlay_now(o);
	if (!e)
		e = gw_chunking_run(s, a, &c->view);
	gw_overlay_cut(o, before);
	return e;
}

struct err *
gw_commit_parts(struct gw_stmt *s, struct arena *parent,
    const struct sql_env *env, struct gw_overlay_view v, struct gw_commit *out)
{
	struct arena *a = arena_new(parent, "commit");
	bool unforwarded =
	    gw_overlay_size(v) &&
	    gw_rekey_is_cut_off(s, a, gw_overlay_at(v, 0)->table->owner);

	*out = (struct gw_commit){.stmt = s,
	    .env = env,
	    .rows = v,
	    .view = v,
	    .samples = gw_series_conditional(v)};
	TRY(derive_stored(s, a, unforwarded, out));
	out->large = gw_commit_in_slices(
	    s, gw_overlay_view_bytes(out->view), gw_overlay_size(out->view));
	if (out->large) {
		TRY(gw_confirm_assumed(s->ops, a));
		return gw_large_begin(s, a, out);
	}
	/* What was only relied on needs no commit. */
	return gw_overlay_view_bytes(v)
		   ? gw_commit_share(s, a, 0, SIZE_MAX, out)
		   : NULL;
}

static bool
stays_in_group(const struct gw_commit *c, const struct gw_reads_condition *of)
{
	return c->n == 1 && !c->large && !c->samples && !c->parts->n_fenced &&
	       c->parts->msg.placement == of->placement &&
	       c->parts->msg.slot == of->slot;
}

struct err *
gw_commit_parts_reading(struct gw_stmt *s, struct arena *a,
    const struct sql_env *env, struct gw_overlay *o, struct gw_reads *reads,
    struct gw_commit *out)
{
	struct gw_reads_condition one;
	bool look;

	if (gw_overlay_bytes(o) && !gw_reads_same_names(reads, s, a))
		return gw_reads_changed(a);
	if (gw_commit_validates(s, gw_overlay_bytes(o),
		gw_overlay_size(gw_overlay_now(o)), gw_overlay_has_large(o)) &&
	    gw_reads_as_condition(reads, s, a, &one)) {
		TRY(gw_reads_rely_newest(reads, s, a, o));
		TRY(gw_commit_parts(s, a, env, gw_overlay_now(o), out));
		if (stays_in_group(out, &one)) {
			out->reads = out->read_set = reads;
			out->unchanged = one.cond;
			return NULL;
		}
	}
	TRY(gw_reads_rely(reads, s, a, o, &look));
	TRY(gw_commit_parts(s, a, env, gw_overlay_now(o), out));
	out->reads = look ? reads : NULL;
	out->read_set = reads;
	return NULL;
}

/* ---- what came of it ---- */

#define NOTHING_HINT "Nothing was applied. Retry the transaction."

/* The key columns of the row that an INSERT would have made. */
static struct err *
duplicate(
    struct arena *a, const struct sql_env *env, const struct gw_row_change *c)
{
	const struct cl_table *t = c->table->t;
	struct val *vals = NEW_N(a, struct val, t->n_columns + 1);
	uint32_t *ids = NEW_N(a, uint32_t, t->n_columns + 1);

	/* Other columns may be in chunks. */
	for (uint32_t i = 0; i < t->n_columns; i++)
		ids[i] = t->index || cl_table_in_key(t, t->columns[i].id)
			     ? t->columns[i].id
			     : t->pkey[0];
	TRY(ex_table_read_stored(
	    a, t, c->key, c->value, ids, t->n_columns, vals));
	return t->index ? sql_unique_error(a, env, t, vals)
			: sql_duplicate_error(a, env, t, vals);
}

/* Rows come in the order of the conditions; *row: the next one of them. */
static const struct gw_row_change *
first_taken(const struct gw_commit_part *p, const struct cl_proposed *answer,
    uint32_t *row)
{
	for (uint32_t i = p->n_schemas;
	     i < p->msg.n_conds && *row < answer->n_rows; i++) {
		if (!str_eq(p->msg.conds[i].key, answer->rows[*row].key))
			continue;
		if (p->asked[i - p->n_schemas]->cond == GW_IF_ABSENT &&
		    !ex_is_exclusion(p->asked[i - p->n_schemas]->table->t))
			return p->asked[i - p->n_schemas];
		++*row;
	}
	return NULL;
}

/* Changes with a condition of one kind, in the order in which they were made.
 */
struct asked {
	const struct gw_row_change **items;
	size_t n;
};

static int
by_seq(const void *a, const void *b)
{
	const struct gw_row_change *const *x = a, *const *y = b;

	return (*x)->seq < (*y)->seq ? -1 : (*x)->seq > (*y)->seq;
}

static struct asked
asked_of(
    struct arena *a, const struct gw_commit *commit, enum gw_change_cond cond)
{
	struct asked in = {0};
	size_t n = 1;

	for (size_t i = 0; i < commit->n; i++)
		n += commit->parts[i].msg.n_conds - commit->parts[i].n_schemas;
	in.items = NEW_N(a, const struct gw_row_change *, n);
	for (size_t i = 0; i < commit->n; i++) {
		const struct gw_commit_part *p = &commit->parts[i];

		for (uint32_t k = 0; k < p->msg.n_conds - p->n_schemas; k++)
			if (p->asked[k]->cond == cond &&
			    (!k || p->asked[k] != p->asked[k - 1]) &&
			    !ex_is_exclusion(p->asked[k]->table->t))
				in.items[in.n++] = p->asked[k];
	}
	qsort(in.items, in.n, sizeof *in.items, by_seq);
	return in;
}

/* The first of n changes of one table whose condition is false now. */
static const struct gw_row_change *
first_of_table(struct gw_stmt *s, struct arena *a,
    const struct gw_row_change *const *c, size_t n)
{
	struct sql_source *src = gw_source_new(a, s);
	struct sql_get_req what = {.table = c[0]->table->t};
	struct sql_row *rows = NEW_N(a, struct sql_row, n);
	struct str *keys = NEW_N(a, struct str, n);
	bool *found = NEW_N(a, bool, n);
	struct err *e;

	for (size_t i = 0; i < n; i++)
		keys[i] = c[i]->key;
	e = src->ops->get(src, a, &what, keys, n, rows, found);
	/* A row that is unavailable may have changed and taken the key itself,
	 * so the commit counts as a conflict and not as a duplicate. */
	if (e)
		return c[0]->cond != GW_IF_ABSENT && gw_reads_unavailable(e) &&
			       !mutate("duplicate_unverified")
			   ? c[0]
			   : NULL;
	for (size_t i = 0; i < n; i++)
		if (c[i]->cond == GW_IF_STAMP
			? !found[i] || rows[i].stamp != c[i]->stamp
			: found[i])
			return c[i];
	return NULL;
}

/* Of all before `end`, which may be NULL. */
static const struct gw_row_change *
first_false(struct gw_stmt *s, struct arena *a, const struct asked *in,
    const struct gw_row_change *end)
{
	const struct gw_row_change *first = NULL;

	for (size_t i = 0, next; i < in->n && !first; i = next) {
		for (next = i + 1; next < in->n; next++)
			if (in->items[next]->table != in->items[i]->table)
				break;
		if (in->items[i] == end)
			break;
		first = first_of_table(s, a, &in->items[i], next - i);
	}
	return first;
}

/* The INSERT whose key is taken, or NULL. An answer names those of one group at
 * most, and none when it is the kept one of an earlier send; a client expects
 * the first that it made. Where rows were changed by others, or came where ON
 * CONFLICT had found none, nothing is called taken: it may be so by such a row.
 */
static const struct gw_row_change *
taken(struct gw_stmt *s, struct arena *a, const struct gw_commit *commit,
    const struct cl_proposed *answer)
{
	const struct gw_row_change *named = NULL, *first;
	struct asked rows, gaps, inserts;
	uint32_t row = 0;

	if (commit->large)
		return gw_large_taken(s, a, commit->view);
	rows = asked_of(a, commit, GW_IF_STAMP);
	gaps = asked_of(a, commit, GW_IF_STILL_ABSENT);
	inserts = asked_of(a, commit, GW_IF_ABSENT);
	for (size_t i = 0; i < commit->n && !named && answer->n_rows; i++)
		named = first_taken(&commit->parts[i], answer, &row);
	if ((answer->n_rows && !named) || first_false(s, a, &rows, NULL) ||
	    first_false(s, a, &gaps, NULL))
		return NULL;
	first = first_false(s, a, &inserts, named);
	return first ? first : named;
}

static struct err *
end_false(struct gw_stmt *s, struct arena *a, struct gw_commit *commit,
    const struct cl_proposed *answer)
{
	const struct gw_row_change *c = taken(s, a, commit, answer);
	struct err *e = c ? duplicate(a, commit->env, c)
			  : gw_exclusion_violation(a, commit);

	if (e)
		return err_hint(e, NOTHING_HINT);
	commit->moved = gw_overwrite_retries(s, a, commit) ||
			(commit->read_set &&
			    gw_reads_withdraw(commit->read_set, a,
				gw_overlay_at(commit->rows, 0)->table->owner));
	return commit->moved ? NULL : gw_reads_changed(a);
}

struct err *
gw_commit_retry(struct arena *a, const char *why, const char *detail)
{
	struct err *e =
	    ERR(a, ERRCODE_SERIALIZATION_FAILURE, "could not commit: %s", why);

	if (detail)
		err_detail(e, "%s", detail);
	return err_hint(e, NOTHING_HINT);
}

/* Whether each table that nodes call dropped has a successor, or was a
 * partition. The transaction may then succeed if it runs again. */
static bool
is_replaced(struct gw_stmt *s, const struct gw_commit *c)
{
	struct gw_catalog *catalog = s->worker->catalog;
	bool replaced = false;

	/* The nodes know more than this gateway. */
	(void)gw_catalog_confirm(catalog, s->deadline_us);
	for (size_t i = 0; i < c->n; i++)
		for (uint32_t k = 0; k < c->parts[i].n_schemas; k++) {
			const struct cl_table *t = c->parts[i].tables[k]->t;
			const struct cl_catalog *now = gw_catalog_now(catalog);

			if (cl_catalog_table(now, t->id))
				continue;
			if (!t->partitioning.parent && !t->n_parents &&
			    !cl_table_replaced(now, t))
				return false;
			replaced = true;
		}
	return replaced;
}

/* Surely not applied. What only the user can mend keeps its name, and so does
 * what the user asked for. */
static struct err *
end_failed(struct gw_stmt *s, struct arena *a, const struct gw_commit *c,
    const struct err *e)
{
	if (err_is(e, ERRCODE_CANNOT_CONNECT_NOW))
		return gw_commit_retry(a, e->message, e->detail);
	if (err_is(e, ERRCODE_SERIALIZATION_FAILURE) ||
	    (err_is(e, ERRCODE_UNDEFINED_TABLE) && is_replaced(s, c)))
		return gw_commit_retry(a,
		    "a table was altered after the transaction wrote to it",
		    NULL);
	return err_hint(err_copy(a, e), "%s",
	    err_is(e, ERRCODE_LOCK_NOT_AVAILABLE) ? NOTHING_HINT
						  : "Nothing was applied.");
}

struct err *
gw_commit_unknown(struct arena *a, const struct err *e)
{
	struct err *out = ERR(a, ERRCODE_TRANSACTION_RESOLUTION_UNKNOWN,
	    "the outcome of COMMIT is unknown");

	if (e->detail)
		err_detail(out, "%s", e->detail);
	return err_hint(out, "The transaction was either fully committed or "
			     "not at all. Check the data before you retry.");
}

/* ---- carrying it out ---- */

/* Runs with all writes prepared, in a snapshot at the commit timestamp. */
static struct err *
validate(void *commit, struct arena *a, bool *fine)
{
	const struct gw_commit *c = commit;

	*fine = true;
	if (c->samples)
		TRY(gw_series_validate(c->stmt, a, c->rows, fine));
	return *fine && c->reads ? gw_reads_look(c->reads, a, fine) : NULL;
}

static struct err *
precheck(void *commit, struct arena *a)
{
	const struct gw_commit *c = commit;

	return gw_reads_precheck(c->reads, a);
}

static bool
without_leased(void *commit, struct arena *a, struct gw_transact *out)
{
	const struct gw_commit *c = commit;
	struct gw_commit *rest = NEW(a, struct gw_commit);

	if (!gw_key_leases_apply(c->stmt, a, c, rest))
		return false;
	choose_coordinator(rest, c->stmt);
	*out = gw_commit_transact(c->stmt, a, rest, NULL);
	return true;
}

cl_stamp
gw_commit_age(const struct gw_stmt *s)
{
	return s->locks ? gw_rowlocks_age(s->locks) : 0;
}

struct gw_transact
gw_commit_transact(const struct gw_stmt *s, struct arena *a,
    struct gw_commit *c, const char *unknown_sqlstate)
{
	struct gw_part *parts = NEW_N(a, struct gw_part, c->n + 1);
	struct gw_part *first = NEW_N(a, struct gw_part, c->n);
	uint32_t n_first = 0;

	for (size_t i = 0; i < c->n; i++) {
		const struct gw_commit_part *p = &c->parts[i];
		const struct gw_part *m = &p->msg;

		parts[i] = *m;
		if (p->n_fenced)
			first[n_first++] =
			    (struct gw_part){.placement = m->placement,
				.slot = m->slot,
				.writes = p->fenced,
				.n_writes = p->n_fenced};
	}
	return (struct gw_transact){.parts = parts,
	    .n_parts = (uint32_t)c->n,
	    .first = first,
	    .n_first = n_first,
	    .look = {gw_fence_look, c->fence},
	    .look_again = {c->reads || c->samples ? validate : NULL, c},
	    .unchanged = c->unchanged,
	    .watches = c->watches,
	    .precheck = precheck,
	    .without_leased = without_leased,
	    .arg = c,
	    .looks_at = (c->reads ? gw_reads_bytes(c->reads) : 0) +
			c->samples * SAMPLE_BYTES +
			(n_first ? gw_fence_bytes(c->fence) : 0),
	    .age = gw_commit_age(s),
	    .unknown_sqlstate = unknown_sqlstate};
}

/* The writes of one table are consecutive. */
static void
count_writes(struct gw_stmt *s, const struct gw_part *m)
{
	s->applied += m->n_writes;
	for (uint32_t from = 0, to; from < m->n_writes; from = to) {
		uint32_t table = cl_key_table(m->writes[from].key);

		for (to = from + 1; to < m->n_writes; to++)
			if (memcmp(m->writes[to].key.p, m->writes[from].key.p,
				sizeof table) != 0)
				break;
		gw_stats_wrote(s->worker->stats, table, to - from);
	}
}

static void
carry_out(struct gw_stmt *s, struct arena *a, struct gw_commit *c,
    struct gw_transact *t)
{
	if (c->large) {
		gw_large_run(s, a, c, t);
		return;
	}
	gw_transact_run(s, a, t);
	for (size_t i = 0; t->outcome == GW_END_APPLIED && i < c->n; i++)
		count_writes(s, &c->parts[i].msg);
}

/* Returns whether a table has only got new indexes, which its rows now suit. */
static bool
adopt_indexes(struct gw_stmt *s, const struct gw_commit *c)
{
	for (size_t i = 0; i < c->n; i++)
		for (uint32_t k = 0; k < c->parts[i].n_schemas; k++) {
			const struct gw_overlay_table *t =
			    c->parts[i].tables[k];
			const struct cl_table *now = cl_catalog_table(
			    gw_catalog_now(s->worker->catalog), t->t->id);

			if (now && now->version != t->t->version)
				return gw_later_index_adopt(s, t);
		}
	return false;
}

static bool
has_other_entries(const struct gw_stmt *s, const struct gw_commit *c)
{
	for (size_t i = 0; i < c->n; i++)
		for (uint32_t k = 0; k < c->parts[i].n_schemas; k++)
			if (cl_schema_lacks_entry_table(
				gw_catalog_now(s->worker->catalog),
				&c->parts[i].msg.conds[k]) ||
			    gw_entries_refused(s, c->parts[i].tables[k]->held,
				c->parts[i].tables[k]->t))
				return true;
	return false;
}

static bool
shards_changed(
    const struct cl_catalog *now, const struct cl_table *t, uint64_t since)
{
	const struct cl_object *list = cl_find(now, CL_SHARDS, t->id);

	return list && list->version > since;
}

/* Nothing was applied, and nothing is wrong with it: the tables are what they
 * were, in other groups or with other indexes. So are their children. */
static bool
has_moved(struct gw_stmt *s, struct gw_commit *c, const struct gw_transact *t,
    uint64_t routed)
{
	const struct cl_catalog *now;
	bool moved = false;

	c->moved = false;
	if (t->outcome != GW_END_STALE ||
	    world_mono_us(s->worker->world) >= s->deadline_us)
		return false;
	/* The dropped table may be an entry table. */
	if (c->entry_tables && t->err &&
	    err_is(t->err, ERRCODE_UNDEFINED_TABLE))
		(void)gw_catalog_confirm(s->worker->catalog, s->deadline_us);
	if (has_other_entries(s, c) || adopt_indexes(s, c)) {
		s->stale = false;
		return c->moved = true;
	}
	now = gw_catalog_now(s->worker->catalog);
	for (size_t i = 0; i < c->n; i++) {
		const struct gw_commit_part *p = &c->parts[i];

		for (uint32_t k = 0; k < p->n_schemas; k++) {
			const struct cl_table *x =
			    cl_catalog_table(now, p->tables[k]->t->id);

			if (!x || x->version != p->tables[k]->t->version)
				return false;
			/* A shard may have returned since the refusal. */
			moved |= shards_changed(now, x, routed);
		}
		moved |= gw_part_moved(now, &p->msg);
	}
	c->moved = moved || gw_fence_is_outdated(c->fence);
	if (c->moved)
		s->stale = false;
	return c->moved;
}

struct err *
gw_commit_run(
    struct gw_stmt *s, struct arena *a, struct gw_commit *c, bool *open)
{
	uint64_t routed = gw_catalog_version(s->worker->catalog);
	struct gw_transact t;

	*open = true;
	if (c->n == 0)
		return NULL;
	*open = false;
	t = gw_commit_transact(s, a, c, ERRCODE_TRANSACTION_RESOLUTION_UNKNOWN);
	t.last = true;
	t.patience =
	    gw_overwrite_is_optimistic(c) ? GW_WAITS_ONCE : GW_WAITS_ALWAYS;
	carry_out(s, a, c, &t);
	if (t.gave_up) {
		gw_overwrite_use_locks(c);
		c->moved = true;
		return NULL;
	}
	if (has_moved(s, c, &t, routed))
		return NULL;
	switch (t.outcome) {
	case GW_END_APPLIED:
		return NULL;
	case GW_END_FALSE:
		TRY(t.err);
		c->moved = gw_chunking_retries(c->rows, t.answer);
		return c->moved ? NULL : end_false(s, a, c, t.answer);
	case GW_END_STALE:
	case GW_END_FAILED:
		return end_failed(s, a, c, t.err);
	case GW_END_LOST:
		return gw_commit_unknown(a, t.err);
	case GW_DO_SEND:
	case GW_DO_PAUSE:
		break;
	}
	UNREACHABLE();
}

/* The row that has a taken value may have an open writer, which can yet free
 * it. The commit is then repeated. A statement that needs an order waits only
 * after it has lost the race, and so with row locks. */
static struct err *
confirm_violation(struct gw_stmt *s, struct arena *a, struct gw_commit *c,
    const struct cl_proposed *answer, bool *lost)
{
	const struct gw_row_change *dup = taken(s, a, c, answer);
	struct gw_duplicates d = {gw_source_new(a, s), a, c->env,
	    dup ? dup->table->t : NULL,
	    c->patience == GW_WAITS_NEVER ? lost : NULL};
	bool found = true;
	struct err *e = NULL;

	if (!dup) {
		e = gw_exclusion_violation(a, c);
		*lost = !e && !c->moved;
		return e;
	}
	if (gw_duplicates_have_owners(&d))
		e = gw_duplicates_find(
		    &d, &dup->key, 1, &(struct sql_row){0}, &found);
	if (e)
		return *lost ? NULL : e;
	c->moved = !found;
	return found ? duplicate(a, c->env, dup) : NULL;
}

struct err *
gw_commit_statement(
    struct gw_stmt *s, struct arena *a, struct gw_commit *c, bool *lost)
{
	uint64_t routed = gw_catalog_version(s->worker->catalog);
	struct gw_transact t;

	*lost = false;
	if (c->n == 0)
		return NULL;
	t = gw_commit_transact(s, a, c, NULL);
	t.patience = c->patience;
	t.is_doomed = gw_exclusion_is_doomed;
	carry_out(s, a, c, &t);
	if (t.gave_up) {
		(void)gw_rowlocks_of(s);
		*lost = true;
		return NULL;
	}
	if (t.outcome == GW_END_APPLIED || has_moved(s, c, &t, routed))
		return NULL;
	if (t.outcome == GW_END_STALE && is_replaced(s, c))
		return gw_reads_changed(a); /* it is bound again */
	if (t.outcome != GW_END_FALSE)
		return err_copy(a, t.err);
	return confirm_violation(s, a, c, t.answer, lost);
}
