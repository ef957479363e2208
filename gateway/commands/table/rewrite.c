/* The steps of a table rewrite: create, copy, hold, catch up, swap.  All run in
 * one transaction of schema changes (pending.h), which undoes them on failure.
 */
#include "base/mutate.h"
#include "base/probe.h"
#include "cluster/hierarchy.h"
#include "cluster/oid.h"
#include "cluster/publication.h"
#include "gateway/analyze/analyze.h"
#include "gateway/commands/index/index_create.h"
#include "gateway/commands/inherit/inherit.h"
#include "gateway/commands/table/alter.h"
#include "gateway/commands/table/rewrite_load_key.h"
#include "gateway/kv/snapshot_schema.h"
#include "gateway/kv/source.h"
#include "gateway/lock/rowlocks.h"
#include "gateway/routine/maintenance.h"
#include "gateway/schema/empty.h"
#include "gateway/schema/pending_int.h"
#include "gateway/schema/pending_read.h"
#include "gateway/schema/renumber.h"
#include "gateway/session/context.h"
#include "gateway/task/index_texts.h"
#include "gateway/txn/conflict.h"
#include "gateway/txn/temp.h"
#include "sql/bind/new_refusal.h"
#include "sql/constraint/exclusion.h"
#include "sql/constraint/foreign.h"
#include "sql/constraint/foreign_route.h"
#include "sql/define/computed.h"
#include "sql/partition/tree.h"

struct id_list {
	uint32_t *ids;
	uint32_t n, cap;
};

struct running {
	struct gw_stmt *stmt;
	struct gw_task *task;
	struct gw_rewrite *r;
	bool created;            /* the new table */
	bool empty;              /* the first change has done all */
	bool in_place;           /* the rows need no copy */
	bool online;             /* writers go on during the first pass */
	bool newer_rows;         /* by compare_with_snapshot */
	struct id_list held;     /* tables whose writers wait */
	struct id_list partners; /* by foreign keys whose values stay */
	struct sql_env env;      /* with the catalog after the last change */
	struct gw_pinned_table pin;
};

static struct err *
take_catalog(struct running *x)
{
	struct cl_catalog *now =
	    gw_catalog_retain(gw_temp_newest(x->stmt), x->r->arena);

	x->stmt->catalog = x->env.catalog = now;
	x->created = x->r->id != 0;
	return x->created && !cl_catalog_table(now, x->r->id)
		   ? gw_pending_lost(x->r->arena)
		   : NULL;
}

static struct err *
change(struct running *x, struct err *(*decide)(struct gw_change *, void *))
{
	TRY(gw_change_run(x->stmt, x->r->arena, decide, x));
	return take_catalog(x);
}

/* The foreign keys of the table, then those that reference it. */
struct foreign_keys {
	uint32_t table;
	size_t of, to;
};

static const struct cl_foreign *
next_foreign(const struct cl_catalog *c, struct foreign_keys *it)
{
	const struct cl_foreign *f = cl_foreign_of(c, it->table, &it->of);

	while (!f && (f = cl_foreign_to_rows(c, it->table, &it->to)))
		if (f->table == it->table)
			f = NULL;
	return f;
}

/* ---- hold ---- */

static struct err *
find_old(
    struct gw_change *ch, const struct gw_rewrite *r, struct cl_object *out)
{
	const struct cl_object *o =
	    cl_find(ch->catalog, CL_TABLE, r->bound->id);

	if (o) {
		*out = *o;
		return NULL;
	}
	ch->stmt->stale = cl_table_replaced(ch->catalog, r->bound);
	return ERR(ch->arena,
	    ch->stmt->stale ? ERRCODE_SERIALIZATION_FAILURE
			    : ERRCODE_UNDEFINED_TABLE,
	    "the table was %s while the statement ran",
	    ch->stmt->stale ? "changed" : "dropped");
}

/* Returns false if the list has the id already. */
static bool
add_id(struct arena *a, struct id_list *l, uint32_t id)
{
	if (cl_ids_have(l->ids, l->n, id))
		return false;
	l->ids = arena_more(a, l->ids, l->n, &l->cap, sizeof id);
	l->ids[l->n++] = id;
	return true;
}

static void
hold(struct gw_change *ch, struct running *x, struct cl_object table)
{
	if (!add_id(x->r->arena, &x->held, table.id))
		return;
	table.u.table.version++;
	cl_ddl_replace(ch->ddl, &table);
}

/* Whether the new rows have the old values in the columns of the foreign key. A
 * partition has other column ids than the parent that the key names. */
static bool
keeps_values(const struct cl_catalog *c, const struct gw_rewrite *r,
    const struct cl_foreign *f)
{
	bool is_child = f->table == r->bound->id;
	const struct cl_table *named =
	    cl_catalog_table(c, is_child ? f->table : f->parent);

	for (uint32_t i = 0; i < f->n_columns; i++) {
		const struct cl_column *column = cl_table_column_id(
		    named, is_child ? f->columns[i] : f->refs[i]);
		struct gw_rewrite_value v;

		column =
		    column ? cl_table_column(r->bound, column->name) : NULL;
		if (!column)
			return false;
		v = gw_rewrite_value_of(r, column->id);
		if (v.expr || v.requested)
			return false;
	}
	return true;
}

/* The writers of parents and children must not check a foreign key against the
 * old rows once the new ones can change. If the key's values stay, gw_claims_of
 * gives those tables weaker holds (schema/partners.h). */
static void
hold_writers(
    struct gw_change *ch, struct running *x, const struct cl_object *old)
{
	struct foreign_keys it = {.table = old->id};
	const struct cl_foreign *f;

	ch->rewritten = old->id;
	ch->copy = x->r->id;
	x->held.n = x->partners.n = 0;
	hold(ch, x, *old);
	while ((f = next_foreign(ch->catalog, &it))) {
		uint32_t n, other = f->table == old->id ? f->parent : f->table;
		const struct cl_table **all = sql_part_tables(ch->own,
		    ch->catalog, cl_catalog_table(ch->catalog, other), &n);
		bool spared = gw_has_level(x->stmt, CL_FEATURE_KEY_HOLDS) &&
			      !cl_id_is_temp(old->id) &&
			      keeps_values(ch->catalog, x->r, f);

		for (uint32_t i = 0; i < n; i++)
			if (spared)
				(void)add_id(
				    x->r->arena, &x->partners, all[i]->id);
			else
				hold(ch, x,
				    *cl_find(
					ch->catalog, CL_TABLE, all[i]->id));
	}
}

static struct err *
decide_hold(struct gw_change *ch, void *arg)
{
	struct running *x = arg;
	struct cl_object old;

	TRY(find_old(ch, x->r, &old));
	hold_writers(ch, x, &old);
	return NULL;
}

/* ---- copy ---- */

static struct err *
await_partners(struct running *x)
{
	return gw_await_partners(x->stmt, x->r->arena, x->r->bound->id,
	    x->partners.ids, x->partners.n);
}

static struct err *
await_writes(struct running *x)
{
	if (mutate("rewrite_unannounced"))
		return NULL;
	TRY(gw_await_writes_of(x->stmt, x->r->arena, x->held.ids, x->held.n));
	return await_partners(x);
}

static struct err *
stop_writers(struct running *x)
{
	x->task->info.phase = STR("waiting for writers");
	if (x->online)
		TRY(change(x, decide_hold));
	return await_writes(x);
}

static struct err *
decide_indexes(struct gw_change *ch, void *arg)
{
	const struct running *x = arg;

	ch->online = x->online;
	return gw_rewrite_create_waiting(ch, x->r);
}

/* Writers of the old table go on, and the catch-up maintains the indexes. */
static struct err *
build_indexes(struct running *x, struct gw_copier *c)
{
	struct gw_stmt *s = x->stmt;
	struct err *e;

	if (!x->r->n_waiting)
		return NULL;
	x->task->info.phase = STR("building indexes");
	gw_stmt_progress(s);
	TRY(change(x, decide_indexes));
	e = gw_rewrite_await_indexes(s, x->r);
	/* An index also vanishes if the transaction has been undone. */
	TRY(take_catalog(x));
	return e ? e : gw_copier_reopen(c);
}

/* Whether a snapshot has all rows, and the history has their changes. */
static bool
suits_snapshots(const struct running *x)
{
	const struct cl_table *t = x->r->bound;

	return gw_has_level(x->stmt, CL_FEATURE_TASKS) && !t->open &&
	       !cl_id_is_temp(t->id) && !t->series.window_us &&
	       !x->r->open_checks && !gw_pending_has_written(x->stmt, t->id);
}

/* Nodes write no xmin, and compute values with the default settings. */
static bool
suits_nodes(const struct running *x)
{
	if (x->r->computes &&
	    (x->env.no_pushdown || x->env.ex->extra_float_digits <= 0))
		return false;
	return !x->stmt->ops->stores_xmin;
}

static struct err *
copy_at_nodes(
    struct running *x, struct gw_copier *c, const struct gw_node_copy_def *def)
{
	struct gw_node_copy *copy;

	TRY(gw_node_copy_run(x->task, c, def, &copy));
	TRY(build_indexes(x, c));
	if (!x->online)
		return NULL;
	TRY(gw_node_copy_approach(copy));
	TRY(stop_writers(x));
	return gw_node_copy_finish(copy);
}

/* The online pass reads no snapshot, so a backfill could find a value twice. */
static struct err *
copy_at_gateway(struct running *x, struct gw_copier *c)
{
	if (x->online)
		TRY(build_indexes(x, c));
	x->task->info.phase = STR("copying rows at the gateway");
	if (!x->online) {
		TRY(gw_copy_all(c));
		return build_indexes(x, c);
	}
	TRY(gw_copy_online(c));
	TRY(stop_writers(x));
	x->task->info.phase = STR("catching up, writers wait");
	return gw_copy_catch_up(c);
}

static struct err *
copy(struct running *x)
{
	struct gw_stmt *s = x->stmt;
	struct arena *a = x->r->arena;
	struct gw_node_copy_def def = {.env = &x->env,
	    .to = cl_catalog_table(x->env.catalog, x->r->id),
	    .online = x->online};
	struct sql_source *source;
	struct buf conversion;
	struct gw_copier *c;
	struct err *e;

	if (!x->online)
		TRY(stop_writers(x));
	source =
	    x->online ? gw_source_new(a, s) : gw_stmt_source(s, a, &x->env);
	if (source->ops->table_rows)
		x->task->info.rows_total =
		    source->ops->table_rows(source, x->r->bound);
	TRY(gw_copier_new(x->task, x->r, &x->env, source, &c));
	buf_init(&conversion, a);
	if (!suits_snapshots(x))
		return copy_at_gateway(x, c);
	if (suits_nodes(x) &&
	    gw_converter_encode(gw_copier_converter(c), &conversion) &&
	    conversion.len <= CL_EXPR_MAX)
		def.conversion = buf_view(&conversion);
	else if (!x->online || !gw_rewrite_keeps_keys(x->r, def.to))
		return copy_at_gateway(x, c);
	def.sorts = def.conversion.len &&
		    gw_rewrite_scatters(x->task, x->r, gw_copier_converter(c));
	if (def.sorts)
		gw_copier_sort_all(c);
	if (def.sorts && !x->online)
		return copy_at_gateway(x, c);
	def.arena = arena_new(a, "copy at nodes");
	e = copy_at_nodes(x, c, &def);
	if (e)
		e = err_copy(a, e);
	arena_free(def.arena);
	return e;
}

/* ---- swap ---- */

/* Foreign keys that referenced the index reference the primary key instead. */
static void
drop_key_index(struct gw_change *ch, const struct gw_rewrite *r)
{
	const struct cl_foreign *f;
	size_t at = 0;

	while ((f = cl_foreign_to(ch->catalog, r->bound->id, &at))) {
		struct cl_object o = *cl_find(ch->catalog, CL_FOREIGN, f->id);

		if (f->key != r->key_index)
			continue;
		o.u.foreign.key = 0;
		cl_ddl_replace(ch->ddl, &o);
	}
	cl_ddl_drop(ch->ddl, CL_INDEX, r->key_index);
	gw_change_see(ch);
}

/* The new table has its own index for the order of its primary key. */
static void
drop_pkey_order(struct gw_change *ch, const struct gw_rewrite *r)
{
	const struct cl_index *x;

	for (size_t at = 0;
	     (x = cl_index_each(ch->catalog, r->bound->id, &at));)
		if (x->sorts_pkey)
			cl_ddl_drop(ch->ddl, CL_INDEX, x->id);
	gw_change_see(ch);
}

static void
name_pkey_order(struct gw_change *ch, const struct gw_rewrite *r)
{
	for (uint32_t i = 0; i < r->n_indexes; i++) {
		struct cl_object o =
		    *cl_find(ch->catalog, CL_INDEX, r->indexes[i].id);

		if (!o.u.index.sorts_pkey)
			continue;
		o.u.index.name = gw_pkey_order_name(ch, o.u.index.schema,
		    cl_catalog_table(ch->catalog, r->id)->name);
		o.unnamed = false;
		cl_ddl_replace(ch->ddl, &o);
	}
}

static struct err *
name_key(struct gw_change *ch, const struct gw_rewrite *r)
{
	struct cl_object o = *cl_find(ch->catalog, CL_TABLE, r->id);

	if (r->keys_added)
		TRY(gw_key_name_free(ch, &o.u.table, r->key_name));
	o.u.table.pkey_name = r->key_name;
	cl_ddl_replace(ch->ddl, &o);
	return NULL;
}

static struct err *
name_added(struct gw_change *ch, const struct gw_rewrite *r)
{
	struct cl_object o =
	    *cl_find(ch->catalog, CL_INDEX, r->indexes[r->n_indexes - 1].id);

	TRY(gw_index_choose_name(ch, cl_catalog_table(ch->catalog, r->id),
	    r->added, &o.u.index.name));
	o.unnamed = false;
	o.u.index.constraint = o.u.index.exclusion;
	cl_ddl_replace(ch->ddl, &o);
	return NULL;
}

/* A function of the copy may have created a view or another object that relies
 * on a column's old type. */
static struct err *
check_new_users(
    struct gw_change *ch, const struct running *x, const struct cl_object *old)
{
	struct sql_env env = x->env;

	env.catalog = ch->catalog;
	for (uint32_t i = 0; i < x->r->bound->n_columns; i++) {
		const struct cl_column *was = &x->r->bound->columns[i];
		const struct cl_column *is = &x->r->columns[i];

		if (was->type != is->type || was->typmod != is->typmod ||
		    was->domain != is->domain ||
		    was->collation != is->collation)
			TRY(gw_check_type_users(ch->arena, &env, old, i));
	}
	return NULL;
}

static struct err *
decide_swap(struct gw_change *ch, void *arg)
{
	const struct running *x = arg;
	const struct gw_rewrite *r = x->r;
	struct gw_renumbering *m = gw_renumbering_new(ch);
	struct cl_object old;

	TRY(find_old(ch, r, &old));
	if (x->pin.nested_ddl)
		TRY(check_new_users(ch, x, &old));
	if (r->key_index)
		drop_key_index(ch, r);
	drop_pkey_order(ch, r);
	gw_renumber(m, &old, r->id);
	for (uint32_t i = 0; i < r->n_indexes && r->indexes[i].old; i++)
		gw_renumber(m,
		    cl_find(ch->catalog, CL_INDEX, r->indexes[i].old),
		    r->indexes[i].id);
	gw_renumber_apply(m);
	gw_change_see(ch);
	name_pkey_order(ch, r);
	TRY(name_key(ch, r));
	if (!r->added)
		return NULL;
	gw_change_see(ch);
	return name_added(ch, r);
}

/* ---- create ---- */

/* A load still has rows to write, and a new index tries its expressions. */
static bool
has_no_rows(struct gw_change *ch, const struct gw_rewrite *r)
{
	return r->id && !r->loads && !r->added && !r->n_waiting &&
	       !cl_id_is_temp(r->bound->id) &&
	       gw_assume_empty(ch, r->bound->id);
}

/* The converter is only opened, for the errors that need no row. */
static struct err *
swap_at_once(struct gw_change *ch, struct running *x)
{
	struct sql_env env = x->env;
	struct gw_converter *unused;

	gw_change_see(ch);
	env.catalog = ch->catalog;
	TRY(gw_converter_new(x->r, ch->arena, &env, NULL, &unused));
	return decide_swap(ch, x);
}

/* An online change holds the old table against other schema changes only. */
static struct err *
decide_create(struct gw_change *ch, void *arg)
{
	struct running *x = arg;
	struct cl_object old;

	TRY(find_old(ch, x->r, &old));
	TRY(gw_inherit_check_known(ch, &old.u.table));
	x->r->n_waiting = 0;
	TRY(gw_rewrite_create(ch, x->r, &old));
	x->empty = has_no_rows(ch, x->r);
	ch->online = x->online && !x->empty;
	if (ch->online || !x->r->id)
		cl_ddl_replace(ch->ddl, &old);
	else
		hold_writers(ch, x, &old);
	return x->empty ? swap_at_once(ch, x) : NULL;
}

/* ---- the block's snapshot ---- */

static struct gw_snapshot *
snapshot_of_block(const struct running *x)
{
	return gw_pending_in_block(x->stmt) && !cl_id_is_temp(x->r->bound->id)
		   ? gw_txn_info(gw_session_of(x->env.ex->arg)).snapshot
		   : NULL;
}

/* A block reads the newest rows of a table that it has rewritten, so they must
 * be those of its snapshot. Release 0.5.0 demanded that only for indexes. Call
 * it when the writers have stopped. */
static struct err *
compare_with_snapshot(struct running *x)
{
	struct gw_snapshot *snap = snapshot_of_block(x);
	const struct gw_rewrite *r = x->r;
	struct gw_stmt *s = x->stmt;
	struct err *e;

	if (!snap || r->renews_rows)
		return NULL;
	if (!r->for_index && !gw_snapshot_copy_is_newer(snap, r->bound->id) &&
	    sql_session_is_for_11(r->arena, &x->env))
		return NULL;
	s->catalog = r->env->catalog;
	e = gw_conflict_table(s, r->arena, snap, r->bound);
	s->catalog = x->env.catalog;
	x->newer_rows =
	    !s->stale && (err_is(e, ERRCODE_SERIALIZATION_FAILURE) ||
			     err_is(e, ERRCODE_SNAPSHOT_TOO_OLD));
	return x->newer_rows ? NULL : e;
}

/* ---- a primary key without a copy ---- */

static struct err *
define_in_place(struct gw_change *ch, struct running *x, struct cl_object *old,
    struct cl_object *keyed)
{
	TRY(find_old(ch, x->r, old));
	TRY(gw_inherit_check_known(ch, &old->u.table));
	TRY(gw_load_key_define(ch, x->r, old, keyed, &x->in_place));
	ch->nothing = !x->in_place;
	return NULL;
}

/* The rows stay where they are, so foreign key partners need no hold. */
static struct err *
decide_hold_in_place(struct gw_change *ch, void *arg)
{
	struct running *x = arg;
	struct cl_object old, keyed;

	x->held.n = 0;
	TRY(define_in_place(ch, x, &old, &keyed));
	if (!x->in_place)
		return NULL;
	ch->rewritten = ch->copy = old.id;
	hold(ch, x, old);
	return NULL;
}

static struct err *
decide_adopt(struct gw_change *ch, void *arg)
{
	struct running *x = arg;
	struct cl_object old, keyed;

	TRY(define_in_place(ch, x, &old, &keyed));
	if (x->in_place)
		gw_load_key_adopt(ch, x->r, &keyed);
	return NULL;
}

static struct err *
verify_keys(struct running *x)
{
	struct arena *a = x->r->arena;

	x->task->info.phase = STR("waiting for writers");
	TRY(await_writes(x));
	x->task->info.phase = STR("checking keys");
	if (mutate("load_key_unverified"))
		return NULL;
	return gw_load_key_verify(gw_stmt_source(x->stmt, a, &x->env), a,
	    cl_catalog_table(x->env.catalog, x->r->bound->id), &x->in_place);
}

/* Sets x->in_place if it has added the key. Otherwise the rewrite follows, and
 * an online one lets the writers return first. */
static struct err *
add_key_in_place(struct running *x)
{
	struct gw_stmt *s = x->stmt;
	uint32_t mark, savepoint;

	/* Earlier programs expect writers to continue, whichever session has
	 * loaded the table. */
	if ((x->online && sql_session_is_for_11(x->r->arena, &x->env)) ||
	    !gw_load_key_is_wanted(s, x->r))
		return NULL;
	mark = gw_pending_mark(s->pending);
	savepoint = s->locks ? gw_rowlocks_savepoint(s->locks) : 0;
	TRY(change(x, decide_hold_in_place));
	if (!x->in_place)
		return NULL;
	TRY(verify_keys(x));
	CODE_PROBE("load_keys_adopted", x->in_place);
	CODE_PROBE("load_keys_refuted", !x->in_place);
	if (x->in_place) {
		TRY(compare_with_snapshot(x));
		return change(x, decide_adopt);
	}
	if (!x->online)
		return NULL;
	TRY(gw_pending_cut(s->pending, x->r->arena, mark));
	gw_pending_unlock_readers(s->pending, savepoint);
	return NULL;
}

/* ---- foreign keys on changed columns ---- */

static bool
is_affected(const struct gw_rewrite *r, const struct cl_foreign *f)
{
	for (uint32_t i = 0; i < f->n_columns; i++)
		if ((f->table == r->id &&
			gw_rewrite_value_of(r, f->columns[i]).requested) ||
		    (f->parent == r->id &&
			gw_rewrite_value_of(r, f->refs[i]).requested))
			return true;
	return false;
}

static struct err *
check_types(
    struct arena *a, const struct cl_catalog *c, const struct cl_foreign *f)
{
	for (uint32_t i = 0; i < f->n_columns; i++) {
		const struct cl_column *child = cl_table_column_id(
		    cl_catalog_table(c, f->table), f->columns[i]);
		const struct cl_column *parent = cl_table_column_id(
		    cl_catalog_table(c, f->parent), f->refs[i]);

		if (sql_foreign_types(child->type, parent->type) !=
		    SQL_INCOMPARABLE)
			continue;
		return err_detail(
		    ERR(a, ERRCODE_DATATYPE_MISMATCH,
			"foreign key constraint \"%.*s\" cannot be implemented",
			STR_FMT(f->name)),
		    "Key columns \"%.*s\" and \"%.*s\" are of incompatible "
		    "types: %s and %s.",
		    STR_FMT(child->name), STR_FMT(parent->name),
		    ex_type_format(a, child->type, -1),
		    ex_type_format(a, parent->type, -1));
	}
	return NULL;
}

static struct err *
check_foreign_keys(struct running *x)
{
	const struct cl_catalog *c = x->env.catalog;
	struct foreign_keys it = {.table = x->r->id};
	struct arena *a = x->r->arena;
	const struct cl_foreign *f;

	while ((f = next_foreign(c, &it))) {
		struct sql_foreign *k;

		if (!is_affected(x->r, f))
			continue;
		TRY(check_types(a, c, f));
		if (!f->validated)
			continue;
		TRY(sql_foreign_open(a, x->env.ex, c, f, &k));
		sql_foreign_choose_equality(a, c, k);
		/* gw_referenced_validate runs once all partitions have changed.
		 */
		if (k->routes && cl_descends_from(c,
				     cl_catalog_table(c, x->r->id), k->parent))
			continue;
		TRY(sql_foreign_validate(
		    a, &x->env, k, gw_stmt_source(x->stmt, a, &x->env), NULL));
	}
	return NULL;
}

/* The copy adds entries without comparing them. */
static struct err *
check_exclusions(struct running *x)
{
	struct arena *a = x->r->arena;
	const struct cl_index *index;
	size_t at = 0;

	while ((index = cl_index_each(x->env.catalog, x->r->id, &at)))
		if (index->exclusion)
			TRY(sql_exclusion_validate(a, &x->env,
			    gw_stmt_source(x->stmt, a, &x->env), index));
	return NULL;
}

/* ---- all of it ---- */

/* A dump of version 18 imports statistics before it adds the primary keys. */
static void
keep_statistics(struct running *x)
{
	const struct cl_table *to = cl_catalog_table(x->env.catalog, x->r->id);

	if (to && x->env.postgres >= 18 && x->r->keys_added && !x->r->computes)
		gw_statistics_pass_on(x->stmt, x->r->arena, x->r->bound, to);
}

static struct err *
copy_and_swap(struct running *x)
{
	TRY(gw_rewrite_find_checks(x->r));
	TRY(copy(x));
	x->task->info.phase = STR("swapping tables");
	TRY(change(x, decide_swap));
	keep_statistics(x);
	return check_exclusions(x);
}

static struct err *
run_ev(void *arg)
{
	struct running *x = arg;
	const struct cl_table *t = x->r->bound;
	struct gw_ops *ops = x->stmt->ops;

	if (!cl_id_is_temp(t->id))
		TRY(gw_pending_begin(x->stmt, x->r->arena));
	/* Writers of an open table add columns, which the copy would lack. */
	x->online =
	    !gw_pending_in_block(x->stmt) && !t->open && !cl_id_is_temp(t->id);
	/* The catch-up may pass through states in which rows conflict. A load
	 * has stopped the writers already. */
	if (x->r->loads || sql_has_exclusion(x->env.catalog, t) ||
	    (x->r->added && x->r->added->index->exclusion))
		x->online = false;
	TRY(add_key_in_place(x));
	if (x->in_place)
		return NULL;
	x->r->backfills = gw_rewrite_backfills(x->stmt, x->r);
	TRY(change(x, decide_create));
	if (!x->r->id)
		return NULL;
	x->pin.copy = x->r->id;
	TRY(x->empty ? await_partners(x) : copy_and_swap(x));
	TRY(compare_with_snapshot(x));
	TRY(check_foreign_keys(x));
	if (x->r->cascaded && ops->notice)
		ops->notice(ops->notice_arg, x->r->cascaded);
	return NULL;
}

/* An inlined function may have been replaced by one that must be called. */
static bool
may_run_routines(const struct gw_rewrite *r)
{
	const struct cl_index *x;

	for (size_t at = 0;
	     (x = cl_index_each(r->env->catalog, r->bound->id, &at));)
		if (sql_index_is_computed(x) || gw_index_calls_routine(x) ||
		    (r->reindexes &&
			sql_index_should_be_computed(r->arena, r->env, x)))
			return true;
	return r->added && sql_index_is_computed(r->added->index);
}

/* Whether the statement brings no expression of its own, but an index's. */
static bool
is_maintenance(const struct gw_rewrite *r)
{
	return !r->computes && !r->rebinds &&
	       (r->added || r->reindexes || r->loads || r->forced);
}

static struct str
command_of(const struct gw_rewrite *r)
{
	return r->added                        ? GW_REWRITE_FOR_INDEX
	       : r->reindexes                  ? GW_REWRITE_FOR_REINDEX
	       : r->keys_added && !r->computes ? GW_REWRITE_FOR_KEY
	       : r->loads                      ? STR("COPY")
	       : r->forced                     ? STR("VACUUM FULL")
					       : STR("ALTER TABLE");
}

/* The rewrite reads every row, whatever the session's role and consistency
 * level.  Its writes do not count as applied: a failure discards them. */
struct err *
gw_rewrite_run(struct gw_stmt *s, struct gw_rewrite *r, uint32_t *id)
{
	struct running x = {.stmt = s, .r = r, .env = *r->env};
	const struct gw_stmt before = *s;
	struct err *e;

	x.task = gw_task_begin(s, r->arena, CL_TASK_REWRITE);
	x.task->info.database = r->bound->database;
	x.task->info.relation = cl_table_oid(r->bound);
	x.task->info.detail = command_of(r);
	x.task->info.phase = STR("initializing");
	s->as_role = 0;
	s->consistency = CL_QUORUM;
	x.pin.table = r->bound->id;
	gw_change_pin(s, &x.pin);
	if (!may_run_routines(r))
		e = run_ev(&x);
	else if (!is_maintenance(r))
		e = gw_maintain_with_caller(
		    r->arena, &x.env, r->bound, run_ev, &x);
	else
		e = gw_maintain(r->arena, &x.env, r->bound, run_ev, &x);
	gw_change_unpin(s, &x.pin);
	gw_task_end(x.task, e);
	/* Only the undoing of the transaction, by another gateway that has
	 * taken this one for dead, can drop either table. */
	if (x.created && s->stale && err_is(e, ERRCODE_UNDEFINED_TABLE))
		e = gw_pending_lost(r->arena);
	s->as_role = before.as_role;
	s->consistency = before.consistency;
	s->catalog = before.catalog;
	s->applied = before.applied;
	*id = r->id ? r->id : r->bound->id;
	if (!e && (r->id || x.in_place) && snapshot_of_block(&x))
		gw_snapshot_note_copy(snapshot_of_block(&x), *id, x.newer_rows);
	return e ? err_copy(r->arena, e) : NULL;
}
