/* TRUNCATE outside of transaction blocks: each table goes on under a new id,
 * and so do its indexes; the names, and what refers to them, follow.  Rows,
 * entries and messages name what they belong to by id, and no id is reused
 * while they exist: so a statement that still uses the old rows cannot touch
 * the new table, and the nodes sweep those rows as they do those of a dropped
 * one. */
#include "base/mutate.h"
#include "cluster/catalog_link.h"
#include "cluster/hierarchy.h"
#include "cluster/journal.h"
#include "cluster/oid.h"
#include "gateway/commands/table/rewrite_int.h"
#include "gateway/schema/depend.h"
#include "gateway/schema/pending.h"
#include "gateway/schema/renumber.h"
#include "gateway/worker/access.h"
#include "gateway/worker/worker.h"
#include "sql/bind/system.h"
#include "sql/define/computed.h"
#include "sql/partition/tree.h"

/* ---- which tables ---- */

struct listing {
	struct gw_stmt *stmt;
	struct arena *arena;
	const struct cl_catalog *catalog;
	struct gw_truncated *out;
	uint32_t cap;
	bool owned; /* the caller has required ownership instead */
};

static bool
is_listed(const struct gw_truncated *l, uint32_t id)
{
	for (uint32_t i = 0; i < l->n; i++)
		if (l->tables[i]->id == id)
			return true;
	return false;
}

static void
add_tree(struct listing *l, const struct cl_table *t, bool only)
{
	struct gw_truncated *out = l->out;
	uint32_t n = 1;
	const struct cl_table **all =
	    only ? &t : cl_descendants(l->arena, l->catalog, t, &n);

	for (uint32_t i = 0; i < n; i++) {
		if (is_listed(out, all[i]->id) ||
		    sql_part_is_pending_below(l->catalog, t, all[i]))
			continue;
		out->tables = arena_more(l->arena, out->tables, out->n, &l->cap,
		    sizeof(const struct cl_table *));
		out->tables[out->n++] = all[i];
	}
}

/* The privilege on a table covers its partitions and children. */
static struct err *
list(struct listing *l, const struct cl_table *t, bool only)
{
	TRY(cl_require(l->arena, l->catalog, l->owned ? 0 : l->stmt->as_role,
	    CL_TABLE, t->id, CL_TRUNCATE));
	add_tree(l, t, only);
	return NULL;
}

static struct err *
list_named(struct listing *l, const struct gw_truncate *t)
{
	struct sql_env env = *t->env;

	env.catalog = l->catalog;
	for (uint32_t i = 0; i < t->tables->n; i++) {
		const struct sql_name *name = &t->tables->items[i];
		const struct cl_object *o;
		struct err *e =
		    sql_find_command_relation(l->arena, &env, name, false, &o);

		if (e) {
			e->position = 0;
			return e;
		}
		if (o->kind != CL_TABLE || gw_is_matview(o) != t->refresh)
			return ERR(l->arena, ERRCODE_WRONG_OBJECT_TYPE,
			    "\"%s\" is not a table", name->name);
		if (t->only && t->only[i] && o->u.table.partitioning.strategy)
			return err_hint(
			    ERR(l->arena, ERRCODE_WRONG_OBJECT_TYPE,
				"cannot truncate only a partitioned table"),
			    "Do not specify the ONLY keyword, or use TRUNCATE "
			    "ONLY on the partitions directly.");
		TRY(list(l, &o->u.table, t->only && t->only[i]));
	}
	return NULL;
}

static struct err *
referenced(struct arena *a, struct str child, struct str parent)
{
	return err_hint(
	    err_detail(ERR(a, ERRCODE_FEATURE_NOT_SUPPORTED,
			   "cannot truncate a table referenced in a foreign "
			   "key constraint"),
		"Table \"%.*s\" references \"%.*s\".", STR_FMT(child),
		STR_FMT(parent)),
	    "Truncate table \"%.*s\" at the same time, or use TRUNCATE ... "
	    "CASCADE.",
	    STR_FMT(child));
}

static void
notice(struct gw_stmt *s, struct arena *a, const struct cl_table *t)
{
	struct err *e = ERR(a, ERRCODE_SUCCESSFUL_COMPLETION,
	    "truncate cascades to table \"%.*s\"", STR_FMT(t->name));

	gw_stmt_notice(s, ERR_NOTICE, e);
}

/* RESTART IDENTITY requires ownership of the sequences. */
static struct err *
check_sequences(const struct listing *l)
{
	const struct cl_object *o;

	for (uint32_t i = 0; l->stmt->as_role && i < l->out->n; i++)
		for (size_t at = 0;
		     (o = cl_linked(l->catalog, CL_LINK_SEQUENCES,
			  l->out->tables[i]->id, &at));)
			TRY(gw_must_own(l->stmt, l->arena, o->u.sequence.owner,
			    "sequence", o->u.sequence.name));
	return NULL;
}

struct err *
gw_truncate_list(struct gw_stmt *s, struct arena *a, const struct cl_catalog *c,
    const struct gw_truncate *t, struct gw_truncated *out)
{
	struct listing l = {s, a, c, out, 0, t->refresh};

	*out = (struct gw_truncated){.tables = NULL};
	TRY(list_named(&l, t));
	/* The list grows by those that refer to what is in it. */
	for (uint32_t i = 0; i < out->n; i++) {
		const struct cl_table *parent = out->tables[i];
		const struct cl_foreign *f;
		size_t at = 0;

		while ((f = cl_foreign_to_rows(c, parent->id, &at))) {
			const struct cl_table *child =
			    cl_catalog_table(c, f->table);
			uint32_t first = out->n;

			if (!child || is_listed(out, child->id))
				continue;
			if (!t->cascade)
				return referenced(a, child->name, parent->name);
			TRY(list(&l, child, !child->partitioning.strategy));
			while (!t->told && first < out->n)
				notice(s, a, out->tables[first++]);
		}
	}
	return t->restart ? check_sequences(&l) : NULL;
}

/* ---- new ids ---- */

static void
take_ids(struct gw_change *ch, struct gw_renumbering *m, uint32_t table)
{
	const struct cl_index *x;
	size_t at = 0;

	gw_renumber(m, cl_find(ch->catalog, CL_TABLE, table),
	    cl_ddl_ids_in(ch->ddl, table, GW_TABLE_IDS));
	while ((x = cl_index_each(ch->catalog, table, &at)))
		gw_renumber(m, cl_find(ch->catalog, CL_INDEX, x->id),
		    cl_ddl_ids_in(ch->ddl, table, GW_INDEX_IDS(x)));
}

/* A sequence has no value under its new id, so it starts again. */
static void
restart_sequences(struct gw_change *ch, struct gw_renumbering *m,
    const struct gw_truncated *list)
{
	const struct cl_object *o;

	for (uint32_t i = 0; i < list->n; i++)
		for (size_t at = 0;
		     (o = cl_linked(ch->catalog, CL_LINK_SEQUENCES,
			  list->tables[i]->id, &at));)
			gw_renumber(m, o, cl_ddl_ids_in(ch->ddl, o->id, 1));
}

/* ---- the statement ---- */

struct truncation {
	struct gw_replaced old;
	struct gw_truncate what;
	uint32_t *ids; /* the tables' new ones */
	uint32_t n;
};

/* The caller fires the triggers that its own snapshot has. */
static struct err *
check_triggers(struct gw_change *ch, const struct cl_catalog *known,
    const struct cl_table *table)
{
	const struct cl_trigger *t;
	size_t at = 0;

	while ((t = cl_trigger_each(ch->catalog, cl_table_oid(table), &at))) {
		const struct cl_object *o = cl_find(known, CL_TRIGGER, t->id);

		if (t->type & CL_TRIGGER_TRUNCATE &&
		    (!o || o->u.trigger.type != t->type ||
			o->u.trigger.enabled != t->enabled))
			return ERR(ch->arena, ERRCODE_SERIALIZATION_FAILURE,
			    "the triggers of table \"%.*s\" changed while the "
			    "statement ran",
			    STR_FMT(table->name));
	}
	return NULL;
}

/* A second run knows of the slot, and is a block. */
static struct err *
check_journal(struct gw_change *ch, const struct cl_table *t)
{
	if (gw_pending_in_block(ch->stmt) || !cl_journal_covers(ch->catalog, t))
		return NULL;
	ch->stmt->stale = true;
	return ERR(ch->arena, ERRCODE_SERIALIZATION_FAILURE,
	    "a replication slot was created while the statement ran");
}

static void
set_populated(struct gw_change *ch, uint32_t id, bool populated)
{
	struct cl_object o = *cl_ddl_find(ch->ddl, CL_TABLE, id);

	o.u.table.unpopulated = !populated;
	cl_ddl_replace(ch->ddl, &o);
}

/* The new indexes are empty, so they can take replaced function bodies. */
static struct err *
refresh_indexes(struct gw_change *ch, const struct gw_renumbering *m,
    struct sql_env env, const struct cl_table *t)
{
	const struct cl_index *old;
	size_t at = 0;

	env.catalog = ch->catalog;
	env.role = t->owner;
	while ((old = cl_index_each(ch->catalog, t->id, &at))) {
		const struct cl_object *made =
		    cl_ddl_find(ch->ddl, CL_INDEX, gw_renumbered(m, old->id));
		struct cl_object o;
		struct err *e;

		/* The table keeps its hidden columns. */
		if (!made || !old->n_references || sql_index_is_computed(old))
			continue;
		o = *made;
		e = gw_index_refresh(ch->arena, &env, t, &o.u.index, false);
		/* A body that may not be bound for this caller stays as it is.
		 */
		if (err_is(e, ERRCODE_INSUFFICIENT_PRIVILEGE))
			continue;
		TRY(e);
		if (!sql_index_is_computed(&o.u.index))
			cl_ddl_replace(ch->ddl, &o);
	}
	return NULL;
}

static struct err *
decide(struct gw_change *ch, void *arg)
{
	struct truncation *x = arg;
	struct gw_truncated list;
	struct gw_renumbering *m = gw_renumbering_new(ch);

	TRY(gw_truncate_list(
	    ch->stmt, ch->arena, ch->catalog, &x->what, &list));
	x->what.told = true;
	for (uint32_t i = 0; i < list.n; i++) {
		TRY(gw_renumber_check(ch, list.tables[i], "TRUNCATE"));
		TRY(check_journal(ch, list.tables[i]));
		TRY(check_triggers(ch, x->what.env->catalog, list.tables[i]));
		take_ids(ch, m, list.tables[i]->id);
	}
	if (x->what.restart)
		restart_sequences(ch, m, &list);
	gw_renumber_apply(m);
	for (uint32_t i = 0; i < list.n; i++)
		TRY(refresh_indexes(ch, m, *x->what.env, list.tables[i]));
	if (x->what.refresh)
		set_populated(ch, gw_renumbered(m, list.tables[0]->id),
		    !x->what.unpopulated);
	x->ids = NEW_N(ch->arena, uint32_t, list.n + 1);
	x->n = list.n;
	cl_catalog_keep(cl_catalog_ref(ch->base), ch->arena);
	x->old = (struct gw_replaced){
	    ch->base, NEW_N(ch->arena, uint32_t, list.n + 1), list.n};
	for (uint32_t i = 0; i < list.n; i++) {
		x->old.ids[i] = list.tables[i]->id;
		x->ids[i] = gw_renumbered(m, list.tables[i]->id);
	}
	return NULL;
}

/* Once the change has committed, an error can only report an unknown outcome.
 * So a shard without a quorum gets as much time as it would for a sent write.
 */
static struct err *
announce(struct gw_stmt *s, struct arena *a, const struct truncation *x)
{
	uint64_t until = s->deadline_us;

	for (unsigned n = 0;; n++) {
		struct err *e =
		    gw_tell_replacement(s, a, x->ids, x->n, &x->old);

		if (!e || gw_pending_active(s) ||
		    !err_is(e, ERRCODE_CANNOT_CONNECT_NOW) ||
		    world_mono_us(s->worker->world) >= until ||
		    !gw_stmt_backoff(s, n))
			return e;
	}
}

/* A node that has not heard of the new tables would accept writes to the old
 * ones, which no reader would find. */
struct err *
gw_ddl_truncate(struct gw_stmt *s, struct arena *a, const struct gw_truncate *t)
{
	struct truncation x = {.what = *t};
	struct err *e;

	TRY(gw_change_run(s, a, decide, &x));
	if (mutate("truncate_untold"))
		return NULL;
	e = announce(s, a, &x);
	if (!e)
		return NULL;
	if (gw_pending_active(s))
		return gw_stmt_unreached(
		    s, a, "A shard's leader did not confirm the new table.");
	return err_hint(
	    err_detail(ERR(a, ERRCODE_STATEMENT_COMPLETION_UNKNOWN,
			   "tables were truncated, but not all nodes could be "
			   "notified"),
		"Concurrent writes to these tables may be lost: %s.",
		e->detail ? e->detail : e->message),
	    "Retry the statement.");
}
