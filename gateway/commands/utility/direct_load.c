#include "gateway/commands/utility/direct_load.h"

#include "base/arena_room.h"
#include "base/conf.h"
#include "base/probe.h"
#include "cluster/hierarchy.h"
#include "cluster/oid.h"
#include "cluster/publication.h"
#include "cluster/transfer.h"
#include "expr/table.h"
#include "gateway/commands/table/rewrite.h"
#include "gateway/kv/snapshot.h"
#include "gateway/kv/source.h"
#include "gateway/lock/rowlocks.h"
#include "gateway/lock/tablelock.h"
#include "gateway/schema/ddl_grant.h"
#include "gateway/schema/pending_int.h"
#include "gateway/session/context.h"
#include "gateway/session/txn/txn_xid.h"
#include "gateway/settings/settings.h"
#include "gateway/txn/capture.h"
#include "gateway/txn/departure.h"
#include "gateway/txn/direct.h"
#include "gateway/txn/stream.h"
#include "gateway/txn/temp.h"
#include "gateway/worker/worker.h"
#include "sql/access/need.h"
#include "sql/bind/change.h"
#include "sql/bind/new_refusal.h"
#include "sql/constraint/foreign.h"
#include "sql/constraint/foreign_route.h"
#include "sql/constraint/unique.h"
#include "sql/exec/modify/load.h"
#include "sql/routine/effects.h"

/* A load that nobody can tell from a buffered one starts after this fraction of
 * a slice, before a stream would. */
#define EARLY_SLICE_DIVISOR 4u
/* The memory for one more buffered batch and for the direct load. */
#define RESERVE_BATCHES 12u
/* The load waits so long for other writers, and then goes on buffering. */
#define WRITERS_US 1000000u
#define WALK_ROWS  8192u

struct gw_direct_load {
	struct sql_load base;
	struct gw_portal *p;
	const struct sql_env *planned;
	const struct cl_table *table;
	bool is_copy;
	/* The statement has given the table its id, so that no cursor, deferred
	 * check or outer statement knows that id. */
	bool is_fresh;
	bool judged;               /* the first batch has come */
	struct gw_overlay *buffer; /* NULL: the load cannot become direct */
	struct gw_overlay_mark start;
	uint64_t start_seq; /* later changes are the statement's */
	/* The table and its foreign key partners, as far as others see them. */
	const struct cl_table **shared;
	uint32_t n_shared, cap_shared;
	bool has_passing; /* a partner that is left out of those */
	/* Of the buffer, for the next attempt. 0: only without room. */
	size_t due_bytes;
	size_t excess; /* gw_overlay_excess at the last step */
	/* The load's own. The query's scans go on with the portal's. */
	struct gw_stmt stmt;
	struct sql_env env; /* once the direct load has begun */
};

/* ---- which loads ---- */

static bool
is_published(const struct cl_catalog *c, const struct cl_table *t)
{
	const struct cl_object *pub;
	struct cl_coverage how;

	for (size_t at = 0; (pub = cl_each(c, CL_PUBLICATION, &at));)
		if (cl_publishes(c, pub, t, &how))
			return true;
	return false;
}

/* The other kinds read the table while they are maintained, or may be redefined
 * by a rewrite. */
static bool
has_plain_indexes(const struct cl_catalog *c, const struct cl_table *t)
{
	const struct cl_index *x;

	for (size_t at = 0; (x = cl_index_each(c, t->id, &at));) {
		if (x->state != CL_INDEX_PUBLIC || x->deferrable ||
		    x->exclusion)
			return false;
		for (uint32_t i = 0; i < x->n_references; i++)
			if (x->references[i].kind == CL_ROUTINE)
				return false;
	}
	return true;
}

static bool
suits(const struct cl_catalog *c, const struct cl_table *t)
{
	return !t->open && !t->series.window_us && !t->partitioning.strategy &&
	       !t->goes_to && !cl_id_is_temp(t->id) &&
	       has_plain_indexes(c, t) && !is_published(c, t);
}

/* Notes a table whose writers the rewrite would stop. Returns false if it has
 * partitions, which would be stopped too. */
static bool
add_shared(struct gw_direct_load *c, uint32_t id)
{
	const struct cl_table *t = cl_catalog_table(c->planned->catalog, id);

	if (!t || t->partitioning.strategy)
		return false;
	if (gw_pending_is_new(&c->p->stmt, id))
		return true;
	for (uint32_t i = 0; i < c->n_shared; i++)
		if (c->shared[i] == t)
			return true;
	c->shared = arena_more(c->p->arena, c->shared, c->n_shared,
	    &c->cap_shared, sizeof(const struct cl_table *));
	c->shared[c->n_shared++] = t;
	return true;
}

/* An earlier change of the transaction may have given the partner a passive
 * hold that suffices. The writers that have passed it may be waiting for the
 * table, so there would be no moment without them. */
static bool
add_partner(struct gw_direct_load *c, uint32_t id, bool is_parent)
{
	const struct gw_stmt *s = &c->p->stmt;
	const struct cl_table *t = cl_catalog_table(c->planned->catalog, id);
	struct cl_hold h;

	if (!t || t->partitioning.strategy ||
	    !cl_hold_read(c->p->arena,
		cl_find(gw_catalog_now(s->worker->catalog), CL_HOLD, id), &h) ||
	    h.txn != s->view->txn ||
	    !(is_parent ? h.keeps_keys : h.awaits_parent))
		return add_shared(c, id);
	return c->has_passing = true;
}

/* A foreign key is checked for the whole table when the load ends, so it must
 * be due then, and hold for the old rows. */
static bool
add_tables(struct gw_direct_load *c)
{
	const struct sql_env *env = c->planned;
	const struct cl_foreign *f;
	uint32_t id = c->table->id;
	bool replica =
	    gw_settings_derived(gw_session_settings(c->p->session))->replica;

	if (!add_shared(c, id))
		return false;
	for (size_t at = 0; (f = cl_foreign_of(env->catalog, id, &at));)
		if (f->deferrable || !f->validated || f->child_disabled ||
		    replica || !add_partner(c, f->parent, true))
			return false;
	for (size_t at = 0; (f = cl_foreign_to_rows(env->catalog, id, &at));)
		if (!add_partner(c, f->table, false))
			return false;
	return true;
}

static bool
has_foreign_keys(const struct gw_direct_load *c)
{
	size_t of = 0, to = 0;

	return cl_foreign_of(c->planned->catalog, c->table->id, &of) ||
	       cl_foreign_to_rows(c->planned->catalog, c->table->id, &to);
}

/* Programs of level 11 expect a direct load only of COPY, and by default only
 * after TRUNCATE. Any other would give them new waits, other values of xmin,
 * and tables that an older snapshot cannot read without the catalog's leader.
 */
static bool
is_for_11(const struct gw_direct_load *c)
{
	return sql_session_is_for_11(c->p->arena, c->planned);
}

/* Whether the load has no effect on other sessions that its transaction has not
 * had already. With foreign keys, an error could name another row, and a slot
 * could get the children before their parents. */
static bool
goes_unnoticed(const struct gw_direct_load *c)
{
	const struct gw_stmt *s = &c->p->stmt;
	const struct cl_table *t = c->table;

	if (c->n_shared || has_foreign_keys(c) ||
	    !gw_pending_is_new(s, cl_table_generation(t)))
		return false;
	if (cl_table_generation(t) != cl_table_oid(t))
		return true; /* TRUNCATE or REFRESH */
	/* Below this level, older snapshots would not find a new table empty.
	 */
	return gw_has_level(s, CL_FEATURE_DIRECT_QUERIES) && !t->n_parents &&
	       !gw_txn_reads(c->p->session) && !is_for_11(c);
}

static struct gw_overlay *
buffer_of(const struct gw_direct_load *c)
{
	struct gw_session *s = c->p->session;
	const struct gw_stmt *stmt = &c->p->stmt;

	if (c->is_copy)
		return gw_has_level(stmt, CL_FEATURE_TASKS)
			   ? gw_txn_load_buffer(s)
			   : NULL;
	/* COMMIT validates the reads only if it has rows to write. */
	if (!gw_has_level(stmt, CL_FEATURE_DIRECT_QUERIES) || gw_txn_reads(s) ||
	    stmt->ops->guesses)
		return NULL;
	if (!c->is_fresh)
		return gw_txn_load_buffer(s);
	return stmt->atomic_locks || gw_settings_derived(gw_session_settings(s))
					 ->statement_bytes
		   ? NULL
		   : stmt->pending->block;
}

/* Decides whether and when the load may become direct. Most statements have
 * only one batch, and never come here. */
static void
judge(struct gw_direct_load *c)
{
	struct gw_portal *p = c->p;
	const struct gw_settings *settings = gw_session_settings(p->session);
	const char *wanted =
	    gw_setting_get(settings, "skaidb.direct_load_size");
	size_t early = p->stmt.worker->conf->staged_bytes / EARLY_SLICE_DIVISOR;
	struct gw_overlay *buffer = buffer_of(c);
	int64_t size = 0;

	c->judged = true;
	if (*wanted != '-') {
		(void)conf_parse_bytes(str_c(wanted), &size);
		if (!size)
			return;
	}
	if (!buffer || !suits(c->planned->catalog, c->table) || !add_tables(c))
		return;
	/* The new table would have rows that the snapshot must not see. */
	if ((c->n_shared || c->has_passing) &&
	    gw_settings_derived(settings)->serializable)
		return;
	c->due_bytes = (size_t)size;
	/* A direct load cannot follow a routine that gains effects, so with
	 * routines it must be asked for, or be the only way to succeed. */
	if (goes_unnoticed(c) &&
	    (size ? early < c->due_bytes : !c->base.calls_routines))
		c->due_bytes = early;
	if (!c->is_copy && is_for_11(c))
		c->due_bytes = 0;
	c->buffer = buffer;
	c->start = gw_overlay_mark(buffer);
	c->start_seq = gw_overlay_next_seq(buffer) - 1;
}

/* ---- whether to start now ---- */

/* Whether the buffer gets no more disk space, and has nearly filled the memory
 * instead. The statement is then about to fail with 53200. */
static bool
runs_out_of_room(struct gw_direct_load *c)
{
	const struct gw_conf *conf = c->p->stmt.worker->conf;
	size_t before = c->excess;
	size_t reserve = RESERVE_BATCHES * conf->insert_batch;
	struct arena *a;
	bool full;

	c->excess = gw_overlay_excess(c->buffer);
	if (!before || c->excess <= before)
		return false;
	if (reserve < conf->spill.memory)
		reserve = conf->spill.memory;
	if (reserve > conf->session_memory / 2)
		reserve = conf->session_memory / 2;
	a = arena_new(gw_overlay_arena(c->buffer), "reserve");
	full = arena_room(a, reserve) != NULL;
	arena_free(a);
	return full;
}

static bool
is_due(struct gw_direct_load *c, size_t coming)
{
	size_t bytes = gw_overlay_bytes(c->buffer) + coming;

	if (!c->due_bytes || bytes < c->start.bytes + c->due_bytes)
		return runs_out_of_room(c);
	c->due_bytes = 2 * (bytes - c->start.bytes);
	return true;
}

/* The rewrite copies the old rows, which pays only if they are fewer. */
static struct err *
is_mostly_new(
    struct gw_direct_load *c, struct arena *a, uint32_t coming, bool *out)
{
	struct sql_source *src = gw_source_new(a, &c->stmt);
	uint32_t id = c->table->id;
	size_t own = gw_overlay_count(c->start.view, id, STR_NONE, STR_NONE);
	size_t all = coming + gw_overlay_count(gw_overlay_now(c->buffer), id,
				  STR_NONE, STR_NONE);
	const struct sql_scan_req req = {.table = c->table, .limit = all};
	uint64_t stored;

	TRY(src->ops->scan_sample(src, a, &req, &stored));
	*out = stored + own < all - own;
	return NULL;
}

/* The statement goes on making records with the fields of its plan. */
static bool
keeps_layouts(const struct gw_direct_load *c, const struct cl_table *t)
{
	for (uint32_t i = 0; i < t->n_columns; i++) {
		const struct cl_column *planned =
		    cl_table_column_id(c->table, t->columns[i].id);

		if (planned && !str_eq(planned->layouts, t->columns[i].layouts))
			return false;
	}
	return true;
}

/* Whether no other transaction has changed the tables, or is doing so. */
static bool
is_undisturbed(const struct gw_direct_load *c)
{
	const struct gw_stmt *s = &c->p->stmt;
	const struct cl_catalog *now = gw_view_now(s->view, s->worker);
	const struct cl_table *t = cl_catalog_table(now, c->table->id);

	for (uint32_t i = 0; i < c->n_shared; i++) {
		uint32_t id = c->shared[i]->id;
		const struct cl_table *shared = cl_catalog_table(now, id);
		uint32_t holder =
		    cl_transfer_blocker(gw_catalog_now(s->worker->catalog), id);

		if (!shared || shared->version != c->shared[i]->version ||
		    (holder && holder != s->view->txn))
			return false;
	}
	return t && suits(now, t) && keeps_layouts(c, t);
}

/* A schema change aborts the open writers of its tables, so this one needs a
 * moment without any, as CONCURRENTLY does. Without that moment the statement
 * goes on as before, for which it must stay without row locks. */
static struct err *
lock_shared(struct gw_direct_load *c, struct arena *a, bool *locked)
{
	struct gw_stmt own = c->stmt;
	uint32_t before = gw_rowlocks_savepoint(gw_rowlocks_of(&own));

	own.lock_timeout_us = WRITERS_US;
	*locked = !gw_pending_announce(&own, a) &&
		  !gw_tables_lock_when_idle(
		      &own, a, c->shared, c->n_shared, CL_SCHEMA_CHANGE) &&
		  is_undisturbed(c);
	if (!*locked)
		gw_rowlocks_back(own.locks, before);
	gw_stmt_progress(&c->p->stmt);
	return gw_stmt_check(&c->p->stmt, a);
}

static struct err *
may_start(struct gw_direct_load *c, struct arena *a, uint32_t coming, bool *out)
{
	/* The rows of a direct load would reach no slot. */
	*out = is_undisturbed(c) &&
	       !cl_slots_cover(
		   gw_view_now(c->p->stmt.view, c->p->stmt.worker), c->table);
	if (*out)
		TRY(is_mostly_new(c, a, coming, out));
	if (!*out)
		return NULL;
	/* Schema changes wait for prepared parts. */
	gw_stream_stop(c->buffer);
	return c->n_shared ? lock_shared(c, a, out) : NULL;
}

/* ---- the start ---- */

/* A walk over the changes that the statement has made so far. */
struct walk {
	struct gw_direct_load *load;
	const struct gw_row_change *changes[WALK_ROWS];
	uint32_t n;
	size_t at, bytes;
	bool keeps_idle;
};

static bool
collect_ev(void *arg, const struct gw_row_change *change)
{
	struct walk *w = arg;

	w->at++;
	if (change->seq > w->load->start_seq &&
	    (!change->idle || w->keeps_idle)) {
		w->changes[w->n++] = change;
		w->bytes += gw_change_bytes(change);
	}
	return w->n < WALK_ROWS &&
	       w->bytes < w->load->p->stmt.worker->conf->insert_batch;
}

/* Passes the statement's changes of one table to `take`, in batches. */
static struct err *
walk_table(struct walk *w, struct gw_overlay_view v, uint32_t table,
    struct err *(*take)(const struct walk *w, struct arena *a))
{
	struct gw_portal *p = w->load->p;
	struct arena *a = arena_new(p->arena, "buffered rows");
	size_t end = gw_overlay_rank(v, table + 1, STR_NONE);

	for (w->at = gw_overlay_rank(v, table, STR_NONE); w->at < end;) {
		w->n = 0;
		w->bytes = 0;
		gw_overlay_walk(v, w->at, end, collect_ev, w);
		TRY(take(w, a));
		gw_overlay_paged_in(w->load->buffer, w->bytes);
		TRY(gw_stmt_breathe(&p->stmt, a));
		arena_reset(a);
	}
	arena_free(a);
	return NULL;
}

static struct err *
put_back(const struct walk *w, struct arena *a)
{
	(void)a;
	for (uint32_t i = 0; i < w->n; i++)
		TRY(gw_overlay_put_as(w->load->buffer, w->changes[i]));
	return NULL;
}

/* Removes the loaded rows and their entries from the buffer; `v` keeps them.
 * Other changes stay, such as draws from the transaction's own sequences. The
 * preconditions on parents go, since the load validates its foreign keys. */
static struct err *
unbuffer(struct walk *w, struct gw_overlay_view v)
{
	const struct gw_direct_load *c = w->load;
	const struct cl_table *t;

	gw_overlay_cut(c->buffer, c->start);
	w->keeps_idle = !has_foreign_keys(c);
	for (size_t at = 0; at < gw_overlay_size(v);
	     at = gw_overlay_rank(v, t->id + 1, STR_NONE)) {
		t = gw_overlay_at(v, at)->table->t;
		if ((t->index ? t->index->table : t->id) != c->table->id)
			TRY(walk_table(w, v, t->id, put_back));
	}
	w->keeps_idle = false;
	return NULL;
}

/* Inserts buffered rows into the new table, with entries for its indexes. */
static struct err *
load_rows(const struct walk *w, struct arena *a)
{
	const struct gw_direct_load *c = w->load;
	const struct cl_table *t = c->base.copy;
	const struct sql_unique_row none = {.vals = NULL};
	uint32_t *ids = NEW_N(a, uint32_t, t->n_columns);
	struct sql_writes all = {.items = NULL};
	struct sql_unique *unique;

	TRY(sql_unique_open(a, c->env.catalog, t, &unique));
	for (uint32_t i = 0; i < t->n_columns; i++)
		ids[i] = t->columns[i].id;
	for (uint32_t i = 0; i < w->n; i++) {
		struct val *vals = NEW_N(a, struct val, t->n_columns);
		struct sql_unique_row row = {
		    .vals = vals, .key = w->changes[i]->key};

		TRY(ex_table_read_stored(a, t, row.key, w->changes[i]->value,
		    ids, t->n_columns, vals));
		all.items = arena_more(
		    a, all.items, all.n, &all.cap, sizeof *all.items);
		all.items[all.n++] = (struct sql_write){.kind = SQL_INSERT,
		    .table = t,
		    .key = row.key,
		    .vals = vals};
		if (unique)
			TRY(sql_unique_writes(unique, a, &none, &row, &all));
	}
	return c->base.source->ops->write(c->base.source, a, all.items, all.n);
}

/* The rewrite is no command of the client. If no other session sees the table,
 * it leaves COMMIT no further readers to wait for either. */
static struct err *
rewrite_table(struct gw_direct_load *c, uint32_t *id)
{
	struct gw_stmt *s = &c->stmt;
	struct gw_pending *pending = s->pending;
	const bool has_loaded = pending->has_loaded,
		   may_harm_readers = pending->may_harm_readers;
	struct gw_journal *journal = s->ops->journal;
	struct sql_env *owners =
	    arena_dup(c->p->arena, c->planned, sizeof *owners);
	struct gw_rewrite *r = gw_rewrite_new(c->p->arena, owners, c->table);
	struct err *e;

	owners->role = c->table->owner;
	gw_rewrite_for_load(r);
	s->ops->journal = NULL;
	pending->begins_load = true;
	e = gw_rewrite_run(s, r, id);
	pending->begins_load = false;
	s->ops->journal = journal;
	if (!c->n_shared && !c->has_passing &&
	    gw_has_level(s, CL_FEATURE_DIRECT_QUERIES)) {
		pending->has_loaded = has_loaded;
		pending->may_harm_readers = may_harm_readers;
	}
	c->p->stmt.locks = s->locks;
	return e;
}

static struct err *
replace_table(struct gw_direct_load *c)
{
	struct arena *a = c->p->arena;
	const struct cl_table *to;
	uint32_t id;

	TRY(rewrite_table(c, &id));
	c->env = *c->planned;
	c->stmt.catalog = c->env.catalog =
	    gw_catalog_retain(gw_temp_newest(&c->stmt), a);
	c->base.copy = to = cl_catalog_table(c->env.catalog, id);
	if (to && !keeps_layouts(c, to))
		return ERR(a, ERRCODE_SERIALIZATION_FAILURE,
		    "a row type was changed while the statement ran");
	return to ? NULL : gw_pending_lost(a);
}

/* Each batch has a timestamp of its own, so the rows must store their xmin. */
static struct err *
choose_xmin(struct gw_direct_load *c)
{
	if (!gw_has_level(&c->stmt, CL_FEATURE_DIRECT_QUERIES) || is_for_11(c))
		return NULL;
	TRY(gw_txn_xid_before_xmin(c->p->session, c->p->arena));
	c->stmt.ops->stores_xmin = true;
	return NULL;
}

static struct err *
start(struct gw_direct_load *c)
{
	struct gw_portal *p = c->p;
	struct walk *w = NEW(p->arena, struct walk);
	struct gw_overlay_view loaded = gw_overlay_now(c->buffer);
	bool publishable = cl_is_publishable(c->planned->catalog, c->table);

	CODE_PROBE("query_loaded_directly", !c->is_copy);
	p->spent = true;
	if (p->stmt.snapshot)
		p->stmt.snapshot->renewable = false;
	w->load = c;
	if (publishable) {
		gw_capture_miss(c->buffer, c->table->database);
		gw_overlay_capture(c->buffer)->beyond_versions = true;
	}
	if (publishable || gw_pending_in_block(&c->stmt))
		gw_pending_note_load(c->stmt.pending);
	TRY(unbuffer(w, loaded));
	TRY(replace_table(c));
	TRY(choose_xmin(c));
	c->base.env = &c->env;
	c->base.source = gw_direct_source(p->arena, &c->stmt, &c->env);
	TRY(walk_table(w, loaded, c->table->id, load_rows));
	gw_overlay_tidy(c->buffer);
	return NULL;
}

static struct err *
step(struct sql_load *l, uint32_t rows, size_t bytes)
{
	struct gw_direct_load *c = CONTAINER(l, struct gw_direct_load, base);
	struct gw_portal *p = c->p;
	bool starts;

	if (!c->judged)
		judge(c);
	if (!c->buffer || !is_due(c, bytes))
		return NULL;
	/* This is the statement's last chance to restart. */
	gw_stmt_progress(&p->stmt);
	TRY(gw_snapshot_seal(&p->stmt, p->arena));
	c->stmt = p->stmt;
	c->stmt.catalog = c->planned->catalog;
	c->stmt.snapshot = NULL;
	c->stmt.needs = NULL;
	c->stmt.event = NULL;
	/* The role may write without being allowed to read. */
	c->stmt.as_role = 0;
	TRY(may_start(c, p->arena, rows, &starts));
	return starts ? start(c) : NULL;
}

/* ---- the end ---- */

/* The rewrite holds the parents' keys, so none can go before the commit. */
static struct err *
check_foreign_keys(struct gw_direct_load *c)
{
	struct arena *a = c->p->arena;
	const struct cl_foreign *f;

	for (size_t at = 0;
	     (f = cl_foreign_of(c->env.catalog, c->base.copy->id, &at));) {
		struct sql_foreign *k;

		TRY(sql_foreign_open(a, c->env.ex, c->env.catalog, f, &k));
		sql_foreign_choose_equality(a, c->env.catalog, k);
		TRY(sql_foreign_validate(
		    a, &c->env, k, gw_stmt_source(&c->stmt, a, &c->env), NULL));
	}
	return NULL;
}

struct err *
gw_direct_load_end(struct gw_direct_load *c, struct err *e)
{
	struct sql_source *source = c ? c->base.source : NULL;

	if (!source)
		return e;
	c->base.source = NULL;
	c->buffer = NULL;
	e = gw_direct_close(source, c->p->arena, e);
	if (!e)
		e = check_foreign_keys(c);
	gw_stmt_progress(&c->p->stmt);
	return e;
}

static struct err *
end_ev(struct sql_load *l, struct err *e)
{
	return gw_direct_load_end(CONTAINER(l, struct gw_direct_load, base), e);
}

/* ---- the statements ---- */

static struct gw_direct_load *
offer(struct gw_portal *p, const struct sql_env *env)
{
	struct gw_direct_load *c = NEW(p->arena, struct gw_direct_load);

	c->base = (struct sql_load){.step = step, .end = end_ev};
	c->p = p;
	c->planned = env;
	c->table = sql_load_offer(p->source, &c->base);
	return c->table ? c : NULL;
}

/* Whether the query leaves the write buffer and the new table alone. */
static bool
only_reads(const struct gw_direct_load *c, const struct sql_prepared *query)
{
	struct sql_need target = {.next = (void *)(uintptr_t)query->needs,
	    .kind = CL_TABLE,
	    .id = c->table->id,
	    .privileges = CL_INSERT};

	return !query->writes && !query->locks &&
	       !(query->calls_routines &&
		   sql_routine_effects(c->p->arena, c->planned, &target) &
		       SQL_TOUCHES_TARGET);
}

struct gw_direct_load *
gw_direct_load_offer(struct gw_portal *p, const struct sql_env *env,
    const struct sql_inserter *in, const struct sql_prepared *query)
{
	const struct sql_stmt *stmt = p->st->stmt;
	struct gw_direct_load *c;

	/* Older snapshots must go on reading a view that keeps its id. */
	if (!sql_insert_is_plain(in) ||
	    (stmt->kind == SQL_STMT_REFRESH && stmt->u.refresh.concurrently))
		return NULL;
	c = offer(p, env);
	if (c) {
		c->is_copy = !query;
		c->is_fresh = query != NULL;
		c->judged = query && !only_reads(c, query);
	}
	return c;
}

struct err *
gw_direct_load_insert(struct gw_session *s, struct gw_portal *p)
{
	const struct sql_prepared *pr = p->plan->prepared;
	const struct sql_change *ch = pr->plan->change;

	(void)s;
	if (ch && ch->query && ch->query->kind != SQL_SELECT_VALUES &&
	    !pr->fires_triggers && !pr->locks)
		(void)offer(p, &p->env);
	return NULL;
}
