#include "gateway/schema/minor.h"

#include "base/mutate.h"
#include "cluster/catalog_kind.h"
#include "cluster/oid.h"
#include "cluster/publication.h"
#include "gateway/schema/ddl_grant.h"
#include "gateway/worker/worker.h"

static bool
adds_labels(const struct cl_object *from, const struct cl_object *to)
{
	const struct cl_type *was = &from->u.type, *is = &to->u.type;
	uint32_t kept = 0;

	if (to->kind != CL_TYPE || is->n_labels <= was->n_labels)
		return false;
	for (uint32_t i = 0; i < is->n_labels && kept < was->n_labels; i++)
		kept += str_eq(is->labels[i].name, was->labels[kept].name) &&
			str_eq(is->labels[i].rank, was->labels[kept].rank);
	return kept == was->n_labels;
}

/* Dependents name a type or a routine by its id, and a new one finds the
 * committed name, as in PostgreSQL. It waits for the new name of a relation. */
static bool
has_incidental_name(enum cl_kind kind)
{
	return kind == CL_TYPE || kind == CL_ROUTINE;
}

static bool
is_renamed(const struct cl_object *was, const struct cl_object *is)
{
	return has_incidental_name(is->kind) &&
	       (cl_object_parent_id(was) != cl_object_parent_id(is) ||
		   !str_eq(cl_object_label(was), cl_object_label(is)));
}

/* Returns a copy without the fields that a minor change may set. */
static const struct cl_object *
essentials(struct arena *a, const struct cl_object *whole, bool with_labels)
{
	struct cl_object *o = arena_dup(a, whole, sizeof *o);
	uint32_t n;
	const struct cl_column *all = cl_object_columns(o, &n);
	struct cl_column *columns = NEW_N(a, struct cl_column, n + 1);

	for (uint32_t i = 0; i < n; i++) {
		columns[i] = all[i];
		columns[i].acl = columns[i].comment = STR_NONE;
		columns[i].options = STR_NONE;
		columns[i].statistics = 0;
	}
	if (n)
		CL_FIELD(const struct cl_column *, o, columns.items) = columns;
	if (cl_kinds[o->kind].acl_at)
		CL_FIELD(struct str, o, acl_at) = STR_NONE;
	o->comment = STR_NONE;
	if (has_incidental_name(o->kind)) {
		CL_FIELD(struct str, o, name_at) = STR_NONE;
		CL_FIELD(uint32_t, o, parent_at) = 0;
		if (cl_kinds[o->kind].key_at)
			CL_FIELD(struct str, o, key_at) = STR_NONE;
	}
	if (!with_labels)
		o->u.type.n_labels = 0;
	if (o->kind == CL_TABLE) {
		struct cl_table *t = &o->u.table;

		t->version = t->cluster_index = 0;
		t->was_inherited = false;
		t->options = t->pkey_comment = t->pkey_index_comment = STR_NONE;
	}
	return o;
}

static bool
is_attachment(enum cl_kind kind)
{
	return kind == CL_INDEX || kind == CL_FOREIGN || kind == CL_TRIGGER ||
	       kind == CL_STATISTICS;
}

/* A statement of several steps may begin by holding an object unchanged, to
 * keep new dependents away. So a change is minor only if that is its evident
 * purpose.
 */
static bool
is_minor(struct gw_change *ch, const struct gw_claims *claims)
{
	enum gw_ddl_manner manner = ch->stmt->pending->manner;
	bool evident = manner == GW_DDL_PASSIVE || manner == GW_DDL_UNLOCKED;

	for (uint32_t i = 0; i < claims->n; i++) {
		const struct cl_object *is = claims->items[i].after;
		const struct cl_object *was =
		    cl_find(ch->base, is->kind, is->id);
		bool grows;

		if (is->deleted || (!was && !is_attachment(is->kind)))
			return false;
		grows = is_attachment(is->kind) || adds_labels(was, is);
		evident |= grows || is_renamed(was, is);
		if (!is_attachment(is->kind) &&
		    !gw_same_object(ch->own, essentials(ch->own, was, !grows),
			essentials(ch->own, is, !grows)))
			return false;
	}
	return evident;
}

/* A table that is claimed only for a foreign key, an index or a trigger,
 * perhaps beside a greater change of another one. */
static bool
is_bystander(const struct gw_change *ch, const struct gw_claim *c,
    const struct cl_object *was)
{
	return was->kind == CL_TABLE &&
	       (c->partner || c->referenced ||
		   ch->stmt->pending->manner == GW_DDL_SHARED) &&
	       gw_same_object(ch->own, essentials(ch->own, was, true),
		   essentials(ch->own, c->after, true));
}

/* Returns a copy without the fields that a local change may set. */
static const struct cl_object *
shape(struct arena *a, const struct cl_object *whole)
{
	struct cl_object *o =
	    arena_dup(a, essentials(a, whole, true), sizeof *o);
	struct cl_table *t = &o->u.table;
	struct cl_column *base = &o->u.type.base;

	CL_FIELD(uint32_t, o, owner_at) = 0;
	if (o->kind == CL_TABLE) {
		t->name = STR_NONE;
		t->schema = 0;
		t->row_security = t->force_row_security = false;
	} else {
		base->name = base->default_sql = STR_NONE;
		base->n_default_types = o->u.type.n_checks = 0;
		base->flags &= ~CL_COL_NOT_NULL;
	}
	return o;
}

static bool
is_local(const struct gw_change *ch, const struct gw_claim *c,
    const struct cl_object *was)
{
	return (was->kind == CL_TABLE || was->kind == CL_TYPE) &&
	       (c->partner || ch->stmt->pending->stays_local ||
		   mutate("every_change_local")) &&
	       gw_same_object(
		   ch->own, shape(ch->own, was), shape(ch->own, c->after));
}

/* A hold never becomes minor or local again, because ROLLBACK TO may restore
 * any of its earlier definitions. */
void
gw_claims_mark_minor(struct gw_change *ch, struct gw_claims *claims)
{
	bool all_minor;

	if (!ch->stmt->pending ||
	    !gw_has_level(ch->stmt, CL_FEATURE_TABLE_USERS))
		return;
	all_minor = !claims->rewrites && is_minor(ch, claims);
	for (struct gw_claim *c = claims->items; c < claims->items + claims->n;
	     c++) {
		const struct cl_object *o = c->after;
		const struct cl_object *was = cl_find(ch->base, o->kind, o->id);
		bool refined = (gw_has_level(ch->stmt, CL_FEATURE_LOCK_RULES) ||
				   mutate("local_hold_at_level_11")) &&
			       (c->partner || !claims->rewrites);
		struct cl_hold h;

		if (!was || o->deleted || is_attachment(o->kind))
			continue;
		if (!cl_hold_read(
			ch->own, cl_find(ch->stored, CL_HOLD, o->id), &h))
			h.minor = h.local = true;
		c->minor = h.minor &&
			   (all_minor || (refined && is_bystander(ch, c, was)));
		c->local = (h.local || mutate("hold_local_again")) && refined &&
			   is_local(ch, c, was);
	}
}

/* A statement may go on from its table to the children, and find them by their
 * ids. Publications and statistics use a table's attachments. */
bool
gw_tolerates(
    enum cl_kind dependent, bool is_child, const struct cl_hold *needed)
{
	if (needed->kind != CL_TABLE)
		return needed->minor || needed->local;
	if (is_child)
		return needed->local;
	switch (dependent) {
	case CL_POLICY:
	case CL_ROUTINE:
	case CL_RULE:
	case CL_SEQUENCE:
	case CL_TABLE:
	case CL_TYPE:
	case CL_VIEW:
		return needed->minor;
	default:
		return false;
	}
}

/* ---- needs that the former definition has too ---- */

static bool
same_sql(const struct cl_stored_sql *x, const struct cl_stored_sql *y)
{
	return x && y ? str_eq(x->text, y->text) : x == y;
}

/* The same text can name other tables at another time. */
static bool
same_query(const struct cl_stored_sql *x, const struct cl_stored_sql *y)
{
	return x && y && same_sql(x, y) && x->now_us == y->now_us;
}

static bool
keeps_part_of_table(const struct cl_table *was, const struct gw_dependency *d)
{
	const struct cl_table *is = &d->object->u.table;
	const struct cl_column *old, *c;

	if (d->part == CL_SUB_WHOLE && is->query)
		return was->id == is->id && same_query(was->query, is->query);
	/* A bound names the labels of an enum without needing it. */
	if (d->part == CL_SUB_WHOLE ||
	    !same_sql(was->partitioning.bound, is->partitioning.bound))
		return false;
	if (d->part == CL_SUB_CHECK) {
		for (uint32_t i = 0; i < was->n_checks; i++)
			if (same_sql(&was->checks[i].condition,
				&is->checks[d->index].condition))
				return true;
		return false;
	}
	c = &is->columns[d->index];
	old = cl_table_column_id(was, c->id);
	return old && old->type == c->type && old->domain == c->domain &&
	       str_eq(old->default_sql, c->default_sql) &&
	       same_sql(old->generated, c->generated);
}

/* Whether the part that has this need is as it was. */
static bool
keeps_part(const struct cl_object *was, const struct gw_dependency *d)
{
	const struct cl_object *is = d->object;

	switch (is->kind) {
	case CL_TABLE:
		return keeps_part_of_table(&was->u.table, d);
	case CL_INDEX:
		return was->id == is->id;
	case CL_SEQUENCE:
		return was->u.sequence.column == is->u.sequence.column;
	case CL_TRIGGER:
		return same_sql(was->u.trigger.when, is->u.trigger.when) &&
		       d->on->kind == CL_ROUTINE;
	case CL_VIEW:
		return d->part == CL_SUB_WHOLE &&
		       same_query(
			   &was->u.view.definition, &is->u.view.definition);
	default:
		return false;
	}
}

/* A statement that changes a domain or a composite type may visit its tables in
 * later steps, which expect them to stay as they are. */
static bool
is_changed_in_one_step(const struct gw_dependency *d)
{
	switch (d->on->kind) {
	case CL_ROUTINE:
	case CL_SEQUENCE:
		return true;
	case CL_TYPE:
		return d->on->u.type.form == CL_ENUM;
	case CL_TABLE:
	case CL_VIEW:
		return (d->object->kind != CL_TABLE ||
			   gw_is_matview(d->object)) &&
		       !d->type;
	default:
		return false;
	}
}

/* A statement that concerns inheritance children holds all of them in its first
 * step. The hold of a rewritten table stands for that of its unnamed copy. */
static bool
keeps_inheritance(const struct cl_object *was, const struct gw_dependency *d)
{
	const struct cl_object *child = d->object->unnamed ? d->object : was;

	return child && child->kind == CL_TABLE && d->on->kind == CL_TABLE &&
	       d->part == CL_SUB_WHOLE && !d->type &&
	       cl_ids_have(child->u.table.parents, child->u.table.n_parents,
		   cl_object_oid(d->on));
}

/* A change of a needed object examines the committed dependents, and claims
 * those that it concerns. So a need that a dependent already had is safe. */
struct gw_dependencies
gw_needs_to_hold(const struct gw_change *ch, const struct cl_catalog *after,
    const struct cl_object *o)
{
	struct gw_dependencies all = gw_dependencies_needed(ch->own, after, o);
	const struct cl_object *was =
	    cl_kinds[o->kind].is_relation
		? cl_relation_by_oid(ch->base, cl_object_oid(o))
		: cl_find(ch->base, o->kind, o->id);
	struct gw_dependencies old = {0};
	struct map *needed;
	uint32_t n = 0;

	if (!gw_has_level(ch->stmt, CL_FEATURE_LOCK_RULES))
		return all;
	if (was && was->kind == o->kind)
		old = gw_dependencies_needed(ch->own, ch->base, was);
	needed = map_new(ch->own);
	for (uint32_t i = 0; i < old.n; i++)
		map_put(needed, MAP_KEY(&old.items[i].on->id), needed);
	for (uint32_t i = 0; i < all.n; i++) {
		const struct gw_dependency *d = &all.items[i];

		if ((was && mutate("new_needs_unheld")) ||
		    keeps_inheritance(was, d))
			continue;
		if (!map_get(needed, MAP_KEY(&d->on->id)) ||
		    !is_changed_in_one_step(d) || !keeps_part(was, d))
			all.items[n++] = *d;
	}
	all.n = n;
	return all;
}
