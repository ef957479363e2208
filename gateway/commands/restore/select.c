/* Chooses the objects to copy: those that were requested and those that they
 * need, without those whose needs cannot be met. */
#include <stdlib.h>

#include "cluster/definition.h"
#include "expr/extension/extension.h"
#include "gateway/commands/inherit/inherit.h"
#include "gateway/commands/restore/plan.h"
#include "gateway/schema/depend.h"
#include "gateway/system/functions/definitions.h"
#include "sql/bind/text_object.h"
#include "sql/print/print_object.h"

struct walk {
	struct gw_restore *r;
	struct gw_restore_item *item;
	const struct cl_object *lacking;
};

struct gw_restore_item *
gw_restore_next(const struct gw_restore *r, uint32_t *at)
{
	while (*at < r->n_work)
		if (r->work[(*at)++]->copied)
			return r->work[*at - 1];
	return NULL;
}

/* ---- reports ---- */

struct err *
gw_restore_report(struct gw_restore *r, bool warning, const char *fmt, ...)
{
	struct err *e;
	va_list ap;

	va_start(ap, fmt);
	e = ERR(r->arena,
	    warning ? ERRCODE_WARNING : ERRCODE_SUCCESSFUL_COMPLETION, "%s",
	    arena_vprintf(r->arena, fmt, ap));
	va_end(ap);
	e->severity = warning ? ERR_WARNING : ERR_NOTICE;
	r->reports = arena_more(r->arena, r->reports, r->n_reports,
	    &r->reports_cap, sizeof(struct err *));
	return r->reports[r->n_reports++] = e;
}

/* It has no search path, so all names are qualified. */
static struct sql_env
source_env(const struct gw_restore *r)
{
	return (struct sql_env){.catalog = r->source, .ex = r->portal->env.ex};
}

const char *
gw_restore_describe(const struct gw_restore *r, const struct cl_object *o)
{
	const struct sql_env env = source_env(r);

	return sql_describe_object(r->arena, r->source, &env, o);
}

static void
report_left_out(
    struct gw_restore *r, const struct cl_object *o, const char *why)
{
	const struct sql_env env = source_env(r);
	struct err *e = gw_restore_report(
	    r, true, "%s was not restored", gw_restore_describe(r, o));
	struct buf b;

	err_detail(e, "%s", why);
	if (o->kind != CL_FOREIGN)
		return;
	buf_init(&b, r->arena);
	gw_put_foreign_key(
	    &(struct sql_print){r->arena, &env, false}, &b, &o->u.foreign);
	err_hint(e, "Its definition was: %s", buf_cstr(&b));
}

static void
leave_out(struct gw_restore *r, struct gw_restore_item *item, const char *why)
{
	item->copied = false;
	report_left_out(r, &item->def, why);
}

/* These are what a DROP ... CASCADE of the table would have removed too. */
static void
report_dependents(struct gw_restore *r)
{
	struct gw_depend_walk *w = gw_depend_walk(r->arena, r->source, r->root);
	const struct gw_dependency *d;

	while ((d = gw_depend_next(w))) {
		const struct gw_restore_item *item =
		    gw_restore_item(r, d->object);
		bool ours = item->requested || item->copied;

		if (d->part != CL_SUB_WHOLE && !ours)
			gw_restore_report(r, true,
			    "a column or constraint of %s depended on %s, and "
			    "was not restored",
			    gw_restore_describe(r, d->object),
			    gw_restore_describe(r, d->on));
		else if (gw_depend_follow(w, d->object) && !ours)
			report_left_out(r, d->object,
			    arena_printf(r->arena,
				"It depended on %s, but is not a part of the "
				"restored table.",
				gw_restore_describe(r, d->on)));
	}
}

/* ---- what was requested ---- */

static void
enqueue(struct gw_restore *r, struct gw_restore_item *item)
{
	r->work = arena_more(r->arena, r->work, r->n_work, &r->work_cap,
	    sizeof(struct gw_restore_item *));
	r->work[r->n_work++] = item;
}

static void
request(struct gw_restore *r, const struct cl_object *o)
{
	struct gw_restore_item *item = gw_restore_item(r, o);

	/* A copy of a subscription would take changes away from the original,
	 * and a single table is restored without its publications. */
	if (item->requested || o->unnamed || o->kind == CL_SUBSCRIPTION ||
	    (o->kind == CL_PUBLICATION_TABLE && r->root->kind == CL_TABLE))
		return;
	item->requested = item->copied = true;
	item->existing = item->namesake = NULL;
	enqueue(r, item);
}

static void
request_database(struct gw_restore *r)
{
	const struct cl_object *o;

	request(r, r->root);
	CL_EACH_KIND (kind)
		for (size_t at = 0; (o = cl_each(r->source, kind, &at));)
			if (cl_object_shown_in(r->source, o, r->root->id))
				request(r, o);
}

/* A table owns its partitions and all that is attached to it. It also owns the
 * constraint triggers of other tables that name it, which are no part of it. */
static void
request_table(struct gw_restore *r)
{
	struct gw_depend_walk *w = gw_depend_walk(r->arena, r->source, r->root);
	const struct gw_dependency *d;

	request(r, r->root);
	while ((d = gw_depend_next(w)))
		if (d->owned &&
		    (d->object->kind != CL_TRIGGER ||
			d->object->u.trigger.relation ==
			    cl_object_oid(d->on)) &&
		    gw_depend_follow(w, d->object))
			request(r, d->object);
}

static bool
is_copied(struct gw_restore *r, enum cl_kind kind, uint32_t id)
{
	const struct cl_object *o = cl_find(r->source, kind, id);

	return o && gw_restore_item(r, o)->copied;
}

/* A partition without its parent becomes a table of its own. */
static void
detach(struct gw_restore *r, struct cl_object *o)
{
	uint32_t oid = cl_object_oid(r->root);

	if (o->kind == CL_INDEX && o->u.index.table == r->root->id)
		o->u.index.inherited_from = 0;
	if (o->kind == CL_FOREIGN && o->u.foreign.table == r->root->id)
		o->u.foreign.inherited_from = 0;
	if (o->kind == CL_TRIGGER && o->u.trigger.relation == oid)
		o->u.trigger.inherited_from = 0;
	if (o->id != r->root->id)
		return;
	o->u.table.partitioning.parent = 0;
	o->u.table.partitioning.bound = NULL;
	o->u.table.partitioning.detach_pending = false;
	gw_restore_report(r, true,
	    "%s was a partition, and its copy is not attached",
	    gw_restore_describe(r, o));
}

static void
trim(struct gw_restore *r, struct gw_restore_item *item)
{
	struct cl_object *o = &item->def;

	if (r->root->kind == CL_TABLE && r->root->u.table.partitioning.parent)
		detach(r, o);
	if (o->kind == CL_TABLE && o->id == r->root->id &&
	    o->u.table.n_parents) {
		o->u.table.n_parents = 0;
		gw_inherit_release(r->arena, r->source, &o->u.table);
		gw_restore_report(r, true,
		    "%s was an inheritance child, and its copy has no parents",
		    gw_restore_describe(r, o));
	}
	if (o->kind == CL_INDEX &&
	    (o->u.index.state != CL_INDEX_PUBLIC || o->u.index.copy_of))
		leave_out(r, item, "Its build had not finished.");
	if (o->kind == CL_FOREIGN &&
	    !is_copied(r, CL_TABLE, o->u.foreign.parent))
		leave_out(r, item,
		    "The referenced table is not restored, and its rows may "
		    "have changed.");
}

/* The hidden index of a foreign key goes with it, unless another key that stays
 * may rely on that index. */
static void
trim_foreign_index(struct gw_restore *r, const struct cl_foreign *gone)
{
	const struct cl_object *index =
	    cl_find(r->source, CL_INDEX, gone->index);
	const struct cl_foreign *f;

	for (size_t at = 0;
	     index && (f = cl_foreign_of(r->source, gone->table, &at));)
		for (uint32_t i = 0; i < f->n_columns; i++)
			if (is_copied(r, CL_FOREIGN, f->id) &&
			    f->columns[i] == index->u.index.columns[0].column)
				return;
	if (index)
		gw_restore_item(r, index)->copied = false;
}

/* ---- what that needs ---- */

static const struct cl_object *
target_of(const struct walk *w, const struct cl_need *need)
{
	if (need->kind == CL_SCHEMA && w->item->requested && w->r->schema)
		return NULL;
	/* A part of an extension is restored as an ordinary object. */
	if (need->flags & CL_NEED_MEMBER && w->r->root->kind == CL_TABLE)
		return NULL;
	/* Like a reg* value in a row, a constant may name a missing object. */
	if (need->reference && need->reference->kind == CL_CONSTANT)
		return NULL;
	return gw_need_target(w->r->source, need);
}

static bool
may_come_along(const struct gw_restore *r, const struct cl_object *o)
{
	return r->root->kind == CL_TABLE &&
	       cl_object_database(r->source, o) == r->root->u.table.database &&
	       (o->kind == CL_SEQUENCE || !cl_kinds[o->kind].is_relation);
}

/* An existing type needs only the types inside its values. */
static void
add_need(void *arg, const struct cl_need *need)
{
	const struct walk *w = arg;
	const struct cl_object *o = target_of(w, need);
	struct gw_restore_item *item;
	bool known;

	if (!o ||
	    (!w->item->copied && (need->kind != CL_TYPE || need->reference)))
		return;
	item = gw_restore_item(w->r, o);
	known = item->needed && (item->as_type || need->kind != CL_TYPE ||
				    o->kind == CL_EXTENSION);
	item->needed = true;
	item->as_type |= need->kind == CL_TYPE && o->kind != CL_EXTENSION;
	if (known || item->requested || item->copied)
		return;
	item->copied = !item->existing && may_come_along(w->r, o);
	if (o->kind == CL_SEQUENCE) {
		item->def.u.sequence.table = item->def.u.sequence.column = 0;
		item->def.u.sequence.identity = false;
	}
	enqueue(w->r, item);
}

static void
find_lacking(void *arg, const struct cl_need *need)
{
	struct walk *w = arg;
	const struct cl_object *o = target_of(w, need);
	const struct gw_restore_item *item =
	    o ? gw_restore_item(w->r, o) : NULL;

	if (item && !item->copied && !item->existing)
		w->lacking = o;
}

/* Without it, rows would be lost or shown to more roles. */
static bool
is_essential(const struct gw_restore *r, const struct cl_object *o)
{
	return o->id == r->root->id ||
	       (o->kind == CL_TABLE && !gw_is_matview(o)) ||
	       (o->kind == CL_POLICY && o->u.policy.restrictive);
}

static struct err *
leave_out_unmet(struct gw_restore *r, bool *again)
{
	struct gw_restore_item *item;

	*again = false;
	for (uint32_t at = 0; (item = gw_restore_next(r, &at));) {
		struct walk w = {r, item, NULL};
		const char *why;

		TRY(gw_stmt_breathe(&r->portal->stmt, r->arena));
		cl_each_need(&item->def, find_lacking, &w);
		if (!w.lacking)
			continue;
		why =
		    arena_printf(r->arena, "It needs %s, which does not exist.",
			gw_restore_describe(r, w.lacking));
		if (is_essential(r, &item->def))
			return err_hint(
			    err_detail(ERR(r->arena, ERRCODE_UNDEFINED_OBJECT,
					   "cannot restore %s",
					   gw_restore_describe(r, &item->def)),
				"%s", why),
			    "Restore that object first, or its whole "
			    "database.");
		leave_out(r, item, why);
		*again = true;
	}
	return NULL;
}

/* ---- ids ---- */

static int
by_oid(const void *left, const void *right)
{
	const struct gw_restore_item *const *x = left, *const *y = right;
	uint32_t a = cl_object_oid(&(*x)->def), b = cl_object_oid(&(*y)->def);

	return (a > b) - (a < b);
}

static uint32_t
ids_of(const struct cl_object *o)
{
	if (o->kind == CL_TABLE)
		return GW_TABLE_IDS;
	if (o->kind == CL_INDEX)
		return GW_INDEX_IDS(&o->u.index);
	return o->kind == CL_TRIGGER && o->u.trigger.constraint ? 2 : 1;
}

/* The copies' OIDs are in the order of the originals'. */
static struct err *
assign_ids(struct gw_restore *r, struct gw_change *ch)
{
	struct gw_restore_item *item;

	qsort(r->work, r->n_work, sizeof(struct gw_restore_item *), by_oid);
	for (uint32_t at = 0; (item = gw_restore_next(r, &at));) {
		item->id = cl_ddl_ids(ch->ddl, ids_of(&item->def));
		if (!item->requested)
			gw_restore_report(r, false,
			    "also restored %s, which the table needs",
			    gw_restore_describe(r, &item->def));
		if (item->def.extension && r->root->kind == CL_TABLE) {
			gw_restore_report(r, true,
			    "%s was a member of an extension, and its copy is "
			    "not",
			    gw_restore_describe(r, &item->def));
			item->def.extension = 0;
		}
	}
	return NULL;
}

struct err *
gw_restore_select(struct gw_restore *r, struct gw_change *ch)
{
	(r->root->kind == CL_TABLE ? request_table : request_database)(r);
	for (uint32_t i = 0; i < r->n_work; i++)
		trim(r, r->work[i]);
	for (uint32_t i = 0; i < r->n_work; i++) {
		struct walk w = {r, r->work[i], NULL};

		TRY(gw_stmt_breathe(ch->stmt, r->arena));
		if (w.item->existing || w.item->namesake)
			TRY(gw_restore_check_match(r, w.item));
		if (w.item->copied || (w.item->existing && w.item->as_type))
			cl_each_need(&w.item->def, add_need, &w);
		else if (w.item->def.kind == CL_FOREIGN)
			trim_foreign_index(r, &w.item->def.u.foreign);
	}
	for (bool again = true; again;)
		TRY(leave_out_unmet(r, &again));
	if (r->root->kind == CL_TABLE) {
		TRY(gw_restore_check_locale(r));
		report_dependents(r);
	}
	return assign_ids(r, ch);
}
