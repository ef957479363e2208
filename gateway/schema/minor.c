#include "gateway/schema/minor.h"

#include "cluster/catalog_kind.h"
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

/* A hold never becomes minor again, because ROLLBACK TO may restore any of its
 * earlier definitions. */
void
gw_claims_mark_minor(struct gw_change *ch, struct gw_claims *claims)
{
	struct cl_hold h;

	if (!ch->stmt->pending || ch->rewritten ||
	    !gw_has_level(ch->stmt, CL_FEATURE_TABLE_USERS) ||
	    !is_minor(ch, claims))
		return;
	for (uint32_t i = 0; i < claims->n; i++) {
		const struct cl_object *o = claims->items[i].after;

		claims->items[i].minor =
		    !is_attachment(o->kind) &&
		    (!cl_hold_read(
			 ch->own, cl_find(ch->stored, CL_HOLD, o->id), &h) ||
			h.minor);
	}
}

/* Other dependents of a table, such as partitions, copy or use its attachments.
 */
bool
gw_tolerates_minor(enum cl_kind dependent, enum cl_kind needed)
{
	return needed != CL_TABLE || dependent == CL_VIEW ||
	       dependent == CL_ROUTINE || dependent == CL_POLICY ||
	       dependent == CL_TYPE;
}
