/* Indexes: making them, which takes until every member has filled its own in,
 * and changing their names. */
#include "gateway/commands/index/ddl_index.h"
#include "base/fiber.h"
#include "cluster/catalog_link.h"
#include "cluster/oid.h"
#include "expr/index_libraries.h"
#include "expr/inverted/gist.h"
#include "expr/inverted/inverted.h"
#include "gateway/commands/index/index_create.h"
#include "gateway/lock/rowlocks.h"
#include "gateway/lock/tablelock.h"
#include "gateway/schema/checks.h"
#include "gateway/schema/ddl_int.h"
#include "gateway/schema/ddl_object.h"
#include "gateway/schema/event_log.h"
#include "gateway/schema/pending.h"
#include "gateway/schema/presplit.h"
#include "gateway/task/index_texts.h"
#include "gateway/task/task.h"
#include "gateway/worker/view.h"
#include "sql/bind/locale.h"
#include "sql/bind/text_object.h"

/* ---- CREATE ---- */

/* An expression has its locale from the binder, and a restored index from the
 * backup. */
static void
define_locales(
    struct gw_change *ch, const struct cl_table *t, struct cl_index *x)
{
	struct cl_index_column *columns =
	    arena_dup(ch->arena, x->columns, x->n_columns * sizeof *columns);

	for (struct cl_index_column *c = columns; c < columns + x->n_columns;
	     c++) {
		const struct cl_column *of = cl_table_column_id(t, c->column);

		if (of && !cl_index_column_collates(c) && !c->locale.len)
			c->locale = sql_equality_locale(
			    ch->arena, ch->catalog, of->collation);
	}
	x->columns = columns;
}

void
gw_index_define_terms(
    struct gw_change *ch, const struct cl_table *t, struct cl_index *x)
{
	if (cl_has_level(ch->catalog, CL_FEATURE_INVERTED_INDEXES))
		ex_inverted_define(ch->arena, t, x);
	ex_gist_define(ch->arena, t, cl_catalog_cluster(ch->catalog)->level, x);
	if (ex_index_is_stored(x))
		define_locales(ch, t, x);
	if (cl_has_level(ch->catalog, CL_FEATURE_INDEX_LIBRARIES) &&
	    ex_index_is_stored(x))
		ex_index_set_libraries(ch->arena, x);
}

void
gw_index_follow_collations(
    struct gw_change *ch, const struct cl_table *t, struct cl_index *x)
{
	struct cl_index_column *columns =
	    arena_dup(ch->arena, x->columns, x->n_columns * sizeof *columns);

	for (struct cl_index_column *c = columns; c < columns + x->n_columns;
	     c++) {
		const struct cl_column *of = cl_table_column_id(t, c->column);

		if (x->exclusion || (of && !c->order_locale.len))
			c->order_locale = sql_index_order_locale(ch->arena,
			    ch->catalog, t, x, c,
			    cl_index_column_collates(c) || !of ? c->collation
							       : of->collation);
	}
	x->columns = columns;
}

bool
gw_index_for_pkey_order(
    struct gw_change *ch, const struct cl_table *t, struct cl_index *out)
{
	struct cl_index_column *columns =
	    NEW_N(ch->arena, struct cl_index_column, t->n_pkey + 1);
	bool collated = false;

	if (t->partitioning.strategy || t->series.window_us)
		return false;
	for (uint32_t i = 0; i < t->n_pkey; i++) {
		columns[i].column = t->pkey[i];
		columns[i].type = cl_table_column_id(t, t->pkey[i])->type;
	}
	*out = (struct cl_index){.schema = t->schema,
	    .state = CL_INDEX_PUBLIC,
	    .columns = columns,
	    .n_columns = t->n_pkey,
	    .sorts_pkey = true};
	gw_index_follow_collations(ch, t, out);
	for (uint32_t i = 0; i < t->n_pkey; i++)
		collated |= out->columns[i].order_locale.len > 0;
	if (collated)
		out->name = gw_pkey_order_name(ch, t->schema, t->name);
	return collated;
}

void
gw_index_add(struct gw_change *ch, struct cl_table *t, struct cl_index *x)
{
	struct cl_object o = {.kind = CL_INDEX};

	x->id = cl_ddl_ids_in(ch->ddl, t->id, GW_INDEX_IDS(x));
	gw_index_define_terms(ch, t, x);
	x->schema = t->schema;
	x->table = t->id;
	/* Of one that is made with its table every writer knows. */
	x->version = x->state == CL_INDEX_PUBLIC ? 0 : t->version;
	o.id = x->id;
	o.u.index = *x;
	cl_ddl_create(ch->ddl, &o);
	gw_presplit_index(ch, t, x);
}

struct err *
gw_index_choose_name(struct gw_change *ch, const struct cl_table *t,
    const struct gw_index_def *def, struct str *out)
{
	const struct cl_index *x = def->index;
	uint32_t n = x->n_columns + x->n_include;

	*out = def->name;
	if (x->copy_of)
		*out = gw_relation_name(
		    ch, t->schema, x->name, STR_NONE, "ccnew", NULL);
	else if (!def->name.len && x->temporal == 'p')
		*out = gw_constraint_name(ch, t, STR_NONE, "pkey");
	else if (!def->name.len && x->exclusion)
		*out = gw_constraint_name(ch, t,
		    gw_columns_name(ch->own, def->parts, n),
		    x->temporal ? "key" : "excl");
	else if (!def->name.len)
		*out = gw_relation_name(ch, t->schema, t->name,
		    gw_columns_name(ch->own, def->parts, n), "idx", NULL);
	else if (gw_name_taken(ch, t->schema, def->name))
		return gw_taken_error(ch, def->name);
	return x->exclusion ? gw_constraint_name_free(ch, t, *out) : NULL;
}

/* From its new version on, writers of the table know the index. */
static struct err *
make(struct gw_change *ch, const struct cl_object *table,
    const struct gw_index_def *def, struct gw_index_build *c)
{
	struct cl_object t = *table;
	struct cl_index x = *def->index;

	/* A table with rows gets computed columns by a rewrite. */
	ASSERT(t.u.table.partitioning.strategy || !sql_index_is_computed(&x));
	TRY(sql_computed_attach(ch->arena, &t.u.table, &x));
	t.u.table.version++;
	cl_ddl_replace(ch->ddl, &t);
	x.state = CL_INDEX_BUILDING;
	TRY(gw_index_choose_name(ch, &t.u.table, def, &x.name));
	gw_index_follow_collations(ch, &t.u.table, &x);
	gw_index_add(ch, &t.u.table, &x);
	c->id = x.id;
	c->name = arena_str(ch->arena, x.name);
	return NULL;
}

static struct err *
decide_create(struct gw_change *ch, void *arg)
{
	struct gw_index_build *c = arg;
	const struct gw_index_def *def = c->def;
	const struct cl_object *t =
	    cl_find(ch->catalog, CL_TABLE, def->index->table);
	const struct cl_object *same;

	c->id = c->other = 0;
	if (!t)
		return ERR(ch->arena, ERRCODE_UNDEFINED_TABLE,
		    "the table was dropped while the statement ran");
	same =
	    cl_find_name(ch->catalog, CL_INDEX, t->u.table.schema, def->name);
	if (same && same->u.index.state != CL_INDEX_PUBLIC) {
		c->other = same->id;
		ch->nothing = true;
		return NULL;
	}
	if (def->name.len && gw_name_taken(ch, t->u.table.schema, def->name)) {
		ch->nothing = def->if_not_exists;
		return ch->nothing ? NULL : gw_taken_error(ch, def->name);
	}
	if (def->index->n_inputs)
		TRY(gw_check_same_names(ch, &t->u.table));
	TRY(gw_place_await(ch, &t->u.table));
	if (cl_index_has_entries(def->index))
		TRY(gw_place_check(ch, &t->u.table));
	return make(ch, t, def, c);
}

/* ---- waiting until it is built ---- */

/* "22012 division by zero": what a member met in a row; a second line is the
 * detail. */
static struct err *
failure_error(struct arena *a, const struct cl_index *x)
{
	struct str text = x->failure;
	bool coded = text.len > 6 && text.p[5] == ' ';
	char state[6] = ERRCODE_DATA_EXCEPTION;
	const char *line;
	struct err *e;

	for (size_t i = 0; coded && i < 5; i++)
		coded = (text.p[i] >= '0' && text.p[i] <= '9') ||
			(text.p[i] >= 'A' && text.p[i] <= 'Z');
	if (coded) {
		memcpy(state, text.p, 5);
		text = str_skip(text, 6);
	}
	line = memchr(text.p, '\n', text.len);
	if (!line)
		return ERR(a, arena_strdup(a, state), "%.*s", STR_FMT(text));
	e = ERR(
	    a, arena_strdup(a, state), "%.*s", (int)(line - text.p), text.p);
	return err_detail(
	    e, "%.*s", STR_FMT(str_skip(text, (size_t)(line - text.p) + 1)));
}

#define SLICE_US 500000u

/* The members are at work for as long as the catalog is heard of: that they
 * have nothing to show yet does not end the statement. */
static void
wait_news(struct gw_stmt *s, uint64_t version)
{
	struct gw_catalog *c = s->worker->catalog;
	uint64_t until = world_mono_us(s->worker->world) + SLICE_US;

	if (until > s->deadline_us)
		until = s->deadline_us;
	(void)gw_catalog_wait(c, version + 1, until);
	if (gw_catalog_age_us(c) < s->worker->conf->statement_timeout_us)
		gw_stmt_progress(s);
}

/* The backfill of entry rows waits for the writers' row locks, at the nodes and
 * without a session. So the statement waits for the table's writers meanwhile,
 * long enough for deadlock detection. Under a lockable hold it passes the
 * locks. */
static struct err *
show_wait(struct gw_stmt *s, struct arena *a, uint32_t index)
{
	const struct cl_index *x =
	    cl_catalog_index(gw_catalog_now(s->worker->catalog), index);
	struct gw_stmt own = *s;

	if (!x || x->state != CL_INDEX_BUILDING || !cl_index_has_entries(x))
		return NULL;
	if (gw_has_level(s, CL_FEATURE_LOCK_RULES) &&
	    gw_view_holder(s->worker->view, s->worker, a, x->table) &&
	    !gw_view_bars_locks(s->worker->view, s->worker, x->table) &&
	    !(x->deferrable && x->copy_of))
		return NULL;
	own.lock_timeout_us = 0;
	return (x->deferrable && x->copy_of ? gw_table_await_writers
					    : gw_table_await_changers)(
	    &own, a, x->table, CL_LOCK_RENEW_US + CL_LOCK_RENEW_US / 10);
}

/* The statement that builds an index holds this lock, and statements that need
 * the outcome of the build wait for it. */
static struct err *
lock_build(struct gw_stmt *s, struct arena *a, uint32_t id)
{
	return gw_has_level(s, CL_FEATURE_ONLINE_DDL)
		   ? gw_relation_lock(s, a, id, STR_NONE, CL_MAINTENANCE, false)
		   : NULL;
}

static bool
is_building(const struct gw_stmt *s, uint32_t id)
{
	const struct cl_index *x =
	    cl_catalog_index(gw_catalog_now(s->worker->catalog), id);

	return x && x->state == CL_INDEX_BUILDING;
}

static void
describe(struct gw_task *task, struct arena *a, const struct cl_catalog *c,
    const struct cl_index *x)
{
	const struct cl_table *t = x ? cl_catalog_table(c, x->table) : NULL;

	if (!t || task->info.relation)
		return;
	task->info.database = t->database;
	task->info.relation = cl_table_oid(t);
	task->info.detail = arena_str(a, x->name);
}

static struct err *
await_outcome(
    struct gw_stmt *s, struct gw_task *task, struct arena *a, uint32_t id)
{
	struct gw_catalog *c = s->worker->catalog;

	for (;;) {
		uint64_t version = gw_catalog_version(c);
		const struct cl_index *x =
		    cl_catalog_index(gw_catalog_now(c), id);

		describe(task, a, gw_catalog_now(c), x);
		if (x && x->state == CL_INDEX_PUBLIC)
			return NULL;
		if (x && x->state == CL_INDEX_FAILED)
			return failure_error(a, x);
		/* The first wait may end before its own change is seen. */
		TRY(gw_stmt_check(s, a));
		if (!x && gw_catalog_confirm(c, s->deadline_us) &&
		    !cl_catalog_index(gw_catalog_now(c), id)) {
			/* A retry would create the index again. */
			s->remains = true;
			return err_detail(ERR(a, ERRCODE_UNDEFINED_OBJECT,
					      "the index was dropped while it "
					      "was being built"),
			    "Another session dropped it, or the build failed "
			    "while this gateway could not reach the catalog "
			    "leader.");
		}
		wait_news(s, version);
		/* A short build needs no lock, and a block's index is hidden.
		 */
		if (s->alone && is_building(s, id)) {
			struct gw_stmt own = *s;

			own.lock_timeout_us = 0;
			TRY(lock_build(&own, a, id));
		}
		if (gw_catalog_version(c) == version)
			TRY(show_wait(s, a, id));
	}
}

/* The builds for the partitions of a table are the units of one task. */
static struct err *
wait_in_task(struct gw_stmt *s, struct arena *a, uint32_t id, struct str phase)
{
	struct gw_task *all, *task;
	struct err *e;

	if (cl_id_is_temp(id))
		return gw_temp_index_build(s, a, id);
	all = gw_task_current(s->worker, CL_TASK_INDEX);
	task = all ? all : gw_task_begin(s, a, CL_TASK_INDEX);
	task->info.index = id;
	task->info.phase = phase;
	e = await_outcome(s, task, a, id);
	if (!all)
		gw_task_end(task, e);
	else if (all->info.units_done < all->info.units)
		all->info.units_done++;
	task->info.index = 0;
	return e;
}

struct err *
gw_index_wait(struct gw_stmt *s, struct arena *a, uint32_t id)
{
	return wait_in_task(s, a, id, GW_BUILDING);
}

/* ---- the statement ---- */

static struct err *
drop_index(struct gw_change *ch, const struct cl_index *x)
{
	const struct gw_drop d = {.kind = CL_INDEX,
	    .ids = &x->id,
	    .names = &x->name,
	    .n = 1,
	    .constraints = true};

	return gw_drop_objects(ch, &d);
}

/* The change is proposed even if it is empty: it takes its turn, so a creation
 * that is still in flight can no longer be applied. If the outcome of the
 * creation is unknown, the id may belong to the index of another session. */
static struct err *
decide_undo(struct gw_change *ch, void *arg)
{
	struct gw_index_build *c = arg;
	const struct cl_index *x = cl_catalog_index(ch->catalog, c->id);

	ch->unlogged = true;
	/* A cancel comes too late once the build has ended. Open writers rely
	 * on a public index, and could not commit without it. */
	c->finished = c->interrupted && x && x->state == CL_INDEX_PUBLIC;
	if (c->finished)
		return NULL;
	/* A copy gets an OID when it takes the place of the original. */
	if (!x || (c->def->index->copy_of && x->oid))
		return NULL;
	if (c->unknown &&
	    (x->table != c->def->index->table || !str_eq(x->name, c->name)))
		return NULL;
	if (c->unknown && x->state == CL_INDEX_PUBLIC)
		return ERR(ch->arena, ERRCODE_OBJECT_IN_USE,
		    "the index is already in use");
	if (!c->unknown)
		gw_event_withdraw(ch);
	return drop_index(ch, x);
}

struct err *
gw_index_undo(
    struct gw_stmt *s, struct arena *a, struct gw_index_build *c, struct err *e)
{
	struct gw_stmt undo = *s;
	bool cancelled = fiber_cancelled(fiber_self());
	struct err *stays;

	if (gw_pending_active(s))
		return e;
	undo.cancel = NULL;
	undo.settle = NULL;
	undo.pending = NULL; /* so that it does not wait for open writers */
	gw_stmt_end_by(&undo, gw_change_grace(s));
	fiber_uncancel(fiber_self());
	stays = gw_change_run(&undo, a, decide_undo, c);
	if (cancelled)
		fiber_cancel(fiber_self());
	c->interrupted = false;
	if (c->finished)
		return NULL;
	if (!stays && c->unknown) {
		struct err *why = gw_stmt_check(s, a);

		return why ? why : e;
	}
	if (!stays)
		return e;
	s->remains = true;
	err_detail(e, "Index \"%.*s\" could not be removed: %s.",
	    STR_FMT(c->name), stays->message);
	return err_hint(
	    e, "Use DROP INDEX IF EXISTS %.*s to remove it.", STR_FMT(c->name));
}

static struct err *
decide_drop_failed(struct gw_change *ch, void *arg)
{
	const struct cl_index *x =
	    cl_catalog_index(ch->catalog, *(const uint32_t *)arg);

	ch->nothing = !x || x->state != CL_INDEX_FAILED;
	ch->unlogged = true;
	return ch->nothing ? NULL : drop_index(ch, x);
}

struct err *
gw_index_await_build(struct gw_stmt *s, struct arena *a, uint32_t id)
{
	struct gw_rowlocks *locks = gw_rowlocks_of(s);

	while (is_building(s, id)) {
		uint64_t version = gw_catalog_version(s->worker->catalog);
		uint32_t before = locks ? gw_rowlocks_savepoint(locks) : 0;

		TRY(lock_build(s, a, id));
		if (locks)
			gw_rowlocks_back(locks, before);
		/* The builder has not taken its lock yet, or is gone. */
		wait_news(s, version);
		TRY(gw_stmt_check(s, a));
		TRY(show_wait(s, a, id));
	}
	return NULL;
}

/* Waits until another statement's index is public or gone. Only then may its
 * name be reported as taken: the client relies on the index being enforced. */
static struct err *
await_other(struct gw_stmt *s, struct arena *a, uint32_t id)
{
	TRY(gw_index_await_build(s, a, id));
	return gw_change_run(s, a, decide_drop_failed, &id);
}

/* statement_timeout does not interrupt the change, whose outcome would then be
 * unknown. */
static struct err *
propose_create(struct gw_stmt *s, struct arena *a, struct gw_index_build *c)
{
	uint64_t end = s->end_us;
	struct err *e;

	TRY(gw_stmt_check(s, a));
	gw_stmt_end_by(s, end > gw_change_grace(s) ? end : gw_change_grace(s));
	e = gw_change_run(s, a, decide_create, c);
	gw_stmt_end_by(s, end);
	c->unknown = e && err_is(e, ERRCODE_STATEMENT_COMPLETION_UNKNOWN);
	return c->unknown && c->id ? gw_index_undo(s, a, c, e) : e;
}

struct err *
gw_index_build(struct gw_stmt *s, struct arena *a, struct gw_index_build *c)
{
	struct err *e = NULL;

	TRY(propose_create(s, a, c));
	while (c->other) {
		TRY(await_other(s, a, c->other));
		TRY(propose_create(s, a, c));
	}
	if (c->id)
		e = wait_in_task(s, a, c->id,
		    c->concurrently ? GW_BUILDING_CONCURRENTLY : GW_BUILDING);
	c->interrupted = e != NULL;
	return e ? gw_index_undo(s, a, c, e) : NULL;
}

struct err *
gw_ddl_create_index(struct gw_stmt *s, struct arena *a,
    const struct gw_index_def *def, bool *created)
{
	struct gw_index_build c = {.def = def};
	struct err *e = gw_index_build(s, a, &c);

	*created = c.id != 0;
	return e;
}

/* ---- RENAME ---- */

struct rename {
	uint32_t id;
	struct str name;
};

static struct err *
decide_rename(struct gw_change *ch, void *arg)
{
	const struct rename *r = arg;
	const struct cl_object *old = cl_find(ch->catalog, CL_INDEX, r->id);
	const struct cl_table *t =
	    old ? cl_catalog_table(ch->catalog, old->u.index.table) : NULL;
	struct cl_object o;

	if (!t)
		return ERR(ch->arena, ERRCODE_UNDEFINED_TABLE,
		    "the index was dropped while the statement ran");
	if (gw_name_taken(ch, old->u.index.schema, r->name))
		return gw_taken_error(ch, r->name);
	if (old->u.index.constraint)
		TRY(gw_constraint_name_free(ch, t, r->name));
	o = *old;
	o.u.index.name = r->name;
	cl_ddl_replace(ch->ddl, &o);
	return NULL;
}

struct err *
gw_ddl_rename_index(
    struct gw_stmt *s, struct arena *a, uint32_t id, struct str name)
{
	struct rename r = {id, name};

	return gw_change_run(s, a, decide_rename, &r);
}
