#include "gateway/commands/utility/copy_direct.h"

#include "base/arena_room.h"
#include "base/conf.h"
#include "cluster/hierarchy.h"
#include "cluster/oid.h"
#include "cluster/publication.h"
#include "cluster/transfer.h"
#include "expr/table.h"
#include "gateway/commands/table/rewrite.h"
#include "gateway/kv/source.h"
#include "gateway/lock/rowlocks.h"
#include "gateway/lock/tablelock.h"
#include "gateway/schema/ddl_grant.h"
#include "gateway/schema/pending_int.h"
#include "gateway/session/context.h"
#include "gateway/settings/settings.h"
#include "gateway/txn/capture.h"
#include "gateway/txn/departure.h"
#include "gateway/txn/direct.h"
#include "gateway/txn/stream.h"
#include "gateway/txn/temp.h"
#include "gateway/worker/worker.h"
#include "sql/constraint/foreign.h"
#include "sql/constraint/foreign_route.h"
#include "sql/constraint/unique.h"
#include "sql/exec/prediction.h"

/* A load that nobody can tell from a buffered one starts after this fraction of
 * a slice, before a stream would. */
#define EARLY_SLICE_DIVISOR 4u
/* The memory for one more buffered batch and for the direct load. */
#define RESERVE_BATCHES 12u
/* The load waits so long for other writers, and then goes on buffering. */
#define WRITERS_US 1000000u
#define WALK_ROWS  8192u

struct gw_direct_copy {
	struct gw_portal *p;
	const struct cl_table *table;
	struct gw_overlay *buffer;
	struct gw_overlay_mark start;
	uint64_t start_seq; /* later changes are the statement's */
	/* The table and its foreign key partners, as far as others see them. */
	const struct cl_table **shared;
	uint32_t n_shared, cap_shared;
	bool has_passing; /* a partner that is left out of those */
	/* Of the buffer, for the next attempt. 0: only without room. */
	size_t due_bytes;
	size_t excess; /* gw_overlay_excess at the last step */
	/* Once the direct load has begun. */
	struct sql_env env;
	const struct cl_table *to;
	struct sql_source *source;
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
add_shared(struct gw_direct_copy *c, uint32_t id)
{
	const struct cl_table *t = cl_catalog_table(c->p->env.catalog, id);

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
add_partner(struct gw_direct_copy *c, uint32_t id, bool is_parent)
{
	const struct gw_stmt *s = &c->p->stmt;
	const struct cl_table *t = cl_catalog_table(c->p->env.catalog, id);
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
add_tables(struct gw_direct_copy *c)
{
	const struct sql_env *env = &c->p->env;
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

/* Whether the transaction has truncated the table, which has had all effects of
 * a direct load on other sessions. CREATE TABLE has not: older snapshots find
 * that table empty. With foreign keys, an error could name another row, and a
 * slot could get the children before their parents. */
static bool
goes_unnoticed(const struct gw_direct_copy *c)
{
	const struct cl_catalog *catalog = c->p->env.catalog;
	const struct cl_table *t = c->table;
	size_t of = 0, to = 0;

	return !c->n_shared && t->id != cl_table_oid(t) &&
	       cl_table_generation(t) != cl_table_oid(t) &&
	       gw_pending_is_new(&c->p->stmt, cl_table_generation(t)) &&
	       !cl_foreign_of(catalog, t->id, &of) &&
	       !cl_foreign_to_rows(catalog, t->id, &to);
}

struct gw_direct_copy *
gw_direct_copy_new(struct gw_portal *p, const struct cl_table *t,
    const struct sql_inserter *in)
{
	const struct gw_settings *settings = gw_session_settings(p->session);
	const char *wanted =
	    gw_setting_get(settings, "skaidb.direct_load_size");
	struct gw_direct_copy *c = NEW(p->arena, struct gw_direct_copy);
	size_t early = p->stmt.worker->conf->staged_bytes / EARLY_SLICE_DIVISOR;
	int64_t size = 0;

	if (*wanted != '-') {
		(void)conf_parse_bytes(str_c(wanted), &size);
		if (!size)
			return NULL;
	}
	*c = (struct gw_direct_copy){.p = p,
	    .table = t,
	    .buffer = gw_txn_load_buffer(p->session),
	    .due_bytes = (size_t)size};
	if (!c->buffer || !gw_has_level(&p->stmt, CL_FEATURE_TASKS) ||
	    !sql_insert_is_plain(in) || !suits(p->env.catalog, t) ||
	    !add_tables(c))
		return NULL;
	/* The new table would have rows that the snapshot must not see. */
	if ((c->n_shared || c->has_passing) &&
	    gw_settings_derived(settings)->serializable)
		return NULL;
	/* A direct load cannot follow a routine that gains effects, so with
	 * routines it must be asked for, or be the only way to succeed. */
	if (goes_unnoticed(c) &&
	    (size ? early < c->due_bytes : !sql_copy_calls_routines(in)))
		c->due_bytes = early;
	c->start = gw_overlay_mark(c->buffer);
	c->start_seq = gw_overlay_next_seq(c->buffer) - 1;
	return c;
}

/* ---- whether to start now ---- */

/* Whether the buffer gets no more disk space, and has nearly filled the memory
 * instead. The COPY is then about to fail with 53200. */
static bool
runs_out_of_room(struct gw_direct_copy *c)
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
is_due(struct gw_direct_copy *c)
{
	size_t bytes = gw_overlay_bytes(c->buffer);

	if (!c->due_bytes || bytes < c->start.bytes + c->due_bytes)
		return runs_out_of_room(c);
	c->due_bytes = 2 * (bytes - c->start.bytes);
	return true;
}

/* The rewrite copies the old rows, which pays only if they are fewer. */
static struct err *
is_mostly_new(struct gw_direct_copy *c, struct arena *a, bool *out)
{
	struct sql_source *src = gw_source_new(a, &c->p->stmt);
	uint32_t id = c->table->id;
	size_t own = gw_overlay_count(c->start.view, id, STR_NONE, STR_NONE);
	size_t all =
	    gw_overlay_count(gw_overlay_now(c->buffer), id, STR_NONE, STR_NONE);
	const struct sql_scan_req req = {.table = c->table, .limit = all};
	uint64_t stored;

	TRY(src->ops->scan_sample(src, a, &req, &stored));
	*out = stored + own < all - own;
	return NULL;
}

/* The COPY goes on reading records with the fields of its plan. */
static bool
keeps_layouts(const struct gw_direct_copy *c, const struct cl_table *t)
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
is_undisturbed(const struct gw_direct_copy *c)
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
 * moment without any, as CONCURRENTLY does. Without that moment the COPY goes
 * on as before, for which its statement must stay without row locks. */
static struct err *
lock_shared(struct gw_direct_copy *c, struct arena *a, bool *locked)
{
	struct gw_stmt own = c->p->stmt;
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
may_start(struct gw_direct_copy *c, struct arena *a, bool *out)
{
	/* The rows of a direct load would reach no slot. */
	*out = is_undisturbed(c) &&
	       !cl_slots_cover(
		   gw_view_now(c->p->stmt.view, c->p->stmt.worker), c->table);
	if (*out)
		TRY(is_mostly_new(c, a, out));
	if (!*out)
		return NULL;
	/* Schema changes wait for prepared parts. */
	gw_stream_stop(c->buffer);
	return c->n_shared ? lock_shared(c, a, out) : NULL;
}

/* ---- the start ---- */

/* A walk over the changes that the statement has made so far. */
struct walk {
	struct gw_direct_copy *copy;
	const struct gw_row_change *changes[WALK_ROWS];
	uint32_t n;
	size_t at, bytes;
};

static bool
collect_ev(void *arg, const struct gw_row_change *change)
{
	struct walk *w = arg;

	w->at++;
	if (change->seq > w->copy->start_seq && !change->idle) {
		w->changes[w->n++] = change;
		w->bytes += gw_change_bytes(change);
	}
	return w->n < WALK_ROWS &&
	       w->bytes < w->copy->p->stmt.worker->conf->insert_batch;
}

/* Passes the statement's changes of one table to `take`, in batches. */
static struct err *
walk_table(struct walk *w, struct gw_overlay_view v, uint32_t table,
    struct err *(*take)(const struct walk *w, struct arena *a))
{
	struct gw_portal *p = w->copy->p;
	struct arena *a = arena_new(p->arena, "buffered rows");
	size_t end = gw_overlay_rank(v, table + 1, STR_NONE);

	for (w->at = gw_overlay_rank(v, table, STR_NONE); w->at < end;) {
		w->n = 0;
		w->bytes = 0;
		gw_overlay_walk(v, w->at, end, collect_ev, w);
		TRY(take(w, a));
		gw_overlay_paged_in(w->copy->buffer, w->bytes);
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
		TRY(gw_overlay_put_as(w->copy->buffer, w->changes[i]));
	return NULL;
}

/* Removes the loaded rows and their entries from the buffer; `v` keeps them.
 * Other changes stay, such as draws from the transaction's own sequences. */
static struct err *
unbuffer(struct walk *w, struct gw_overlay_view v)
{
	const struct gw_direct_copy *c = w->copy;
	const struct cl_table *t;

	gw_overlay_cut(c->buffer, c->start);
	for (size_t at = 0; at < gw_overlay_size(v);
	     at = gw_overlay_rank(v, t->id + 1, STR_NONE)) {
		t = gw_overlay_at(v, at)->table->t;
		if ((t->index ? t->index->table : t->id) != c->table->id)
			TRY(walk_table(w, v, t->id, put_back));
	}
	return NULL;
}

/* Inserts buffered rows into the new table, with entries for its indexes. */
static struct err *
load_rows(const struct walk *w, struct arena *a)
{
	const struct gw_direct_copy *c = w->copy;
	const struct cl_table *t = c->to;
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
	return c->source->ops->write(c->source, a, all.items, all.n);
}

/* The load binds the table's expressions again. They must keep the routines
 * whose effects allowed a direct load. */
static const struct cl_catalog *
with_planned_routines(struct gw_portal *p, struct cl_catalog *now)
{
	const struct cl_object **replaced = NULL, *o;
	uint32_t n = 0, cap = 0;

	for (size_t at = 0; (o = cl_each(p->env.catalog, CL_ROUTINE, &at));) {
		const struct cl_object *newest =
		    cl_find(now, CL_ROUTINE, o->id);

		if (!newest || newest == o ||
		    gw_same_object(p->arena, newest, o))
			continue;
		replaced = arena_more(p->arena, replaced, n, &cap,
		    sizeof(const struct cl_object *));
		replaced[n++] = o;
	}
	if (!n)
		return now;
	now = cl_catalog_apply(now, cl_catalog_version(now), replaced, n);
	cl_catalog_keep(now, p->arena);
	return now;
}

static struct err *
replace_table(struct gw_direct_copy *c)
{
	struct gw_portal *p = c->p;
	struct sql_env *owners = arena_dup(p->arena, &p->env, sizeof p->env);
	struct gw_rewrite *r = gw_rewrite_new(p->arena, owners, c->table);
	struct cl_catalog *now;
	struct err *e;
	uint32_t id;

	owners->role = c->table->owner;
	gw_rewrite_for_load(r);
	p->stmt.pending->begins_load = true;
	e = gw_rewrite_run(&p->stmt, r, &id);
	p->stmt.pending->begins_load = false;
	TRY(e);
	now = gw_catalog_retain(gw_temp_newest(&p->stmt), p->arena);
	c->env = p->env;
	p->stmt.catalog = c->env.catalog = with_planned_routines(p, now);
	c->to = cl_catalog_table(c->env.catalog, id);
	if (c->to && !keeps_layouts(c, c->to))
		return ERR(p->arena, ERRCODE_SERIALIZATION_FAILURE,
		    "a row type was changed while the statement ran");
	return c->to ? NULL : gw_pending_lost(p->arena);
}

static struct err *
start(struct gw_direct_copy *c, struct sql_inserter **in)
{
	struct gw_portal *p = c->p;
	struct walk *w = NEW(p->arena, struct walk);
	struct gw_overlay_view loaded = gw_overlay_now(c->buffer);

	w->copy = c;
	if (cl_is_publishable(p->env.catalog, c->table)) {
		gw_capture_miss(c->buffer, c->table->database);
		gw_overlay_capture(c->buffer)->beyond_versions = true;
		gw_pending_note_load(p->stmt.pending);
	}
	TRY(unbuffer(w, loaded));
	TRY(replace_table(c));
	c->source = gw_direct_source(p->arena, &p->stmt, &c->env);
	TRY(walk_table(w, loaded, c->table->id, load_rows));
	TRY(sql_insert_redirect(in, &c->env, c->to, c->source));
	/* The session verifies predictions against the run of this source. */
	p->source->run = c->source->run;
	gw_overlay_tidy(c->buffer);
	return NULL;
}

struct err *
gw_direct_copy_step(struct gw_direct_copy *c, struct sql_inserter **in)
{
	struct gw_stmt *s;
	uint32_t role;
	bool starts;
	struct err *e;

	if (!c || c->source || !is_due(c) || !sql_insert_is_plain(*in))
		return NULL;
	s = &c->p->stmt;
	role = s->as_role;
	TRY(sql_insert_flush(*in));
	s->as_role = 0; /* the role may write without being allowed to read */
	e = may_start(c, c->p->arena, &starts);
	s->as_role = role;
	return e || !starts ? e : start(c, in);
}

/* ---- the end ---- */

/* The rewrite holds the parents' keys, so none can go before the commit. */
static struct err *
check_foreign_keys(struct gw_direct_copy *c)
{
	struct arena *a = c->p->arena;
	const struct cl_foreign *f;

	for (size_t at = 0;
	     (f = cl_foreign_of(c->env.catalog, c->to->id, &at));) {
		struct sql_foreign *k;

		TRY(sql_foreign_open(a, c->env.ex, c->env.catalog, f, &k));
		sql_foreign_choose_equality(a, c->env.catalog, k);
		TRY(sql_foreign_validate(a, &c->env, k,
		    gw_stmt_source(&c->p->stmt, a, &c->env), NULL));
	}
	return NULL;
}

struct err *
gw_direct_copy_end(struct gw_direct_copy *c, struct err *e)
{
	uint32_t role;

	if (!c || !c->source)
		return e;
	c->p->source->run = NULL;
	e = gw_direct_close(c->source, c->p->arena, e);
	if (e)
		return e;
	role = c->p->stmt.as_role;
	c->p->stmt.as_role = 0;
	e = check_foreign_keys(c);
	c->p->stmt.as_role = role;
	return e;
}
