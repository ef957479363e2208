#include "gateway/schema/partners.h"

#include "gateway/schema/affected.h"
#include "gateway/worker/worker.h"

/* The precondition on an index entry has no schema version of its table. So
 * only the child's own version stops a writer that checks a replaced entry. One
 * such key decides for all, or a later change would have to wait for the
 * writers that have passed. */
bool
gw_child_can_pass(const struct cl_catalog *c, uint32_t table)
{
	const struct cl_foreign *f;

	for (size_t at = 0; (f = cl_foreign_of(c, table, &at));)
		if (f->key)
			return false;
	return true;
}

static bool
keeps_child(const struct cl_foreign *was, const struct cl_foreign *is)
{
	return was->table == is->table && was->index == is->index &&
	       was->child_disabled == is->child_disabled &&
	       was->deferrable == is->deferrable &&
	       was->initially_deferred == is->initially_deferred &&
	       str_eq(was->name, is->name);
}

static bool
keeps_parent(const struct cl_foreign *was, const struct cl_foreign *is)
{
	return was->parent == is->parent && was->key == is->key &&
	       was->parent_disabled == is->parent_disabled;
}

enum gw_key_side
gw_partner_side(
    const struct gw_change *ch, const struct cl_object *after, bool *replaces)
{
	const struct cl_object *old =
	    after->kind == CL_FOREIGN ? cl_find(ch->base, CL_FOREIGN, after->id)
				      : NULL;
	const struct cl_foreign *is = &after->u.foreign,
				*was = old ? &old->u.foreign : NULL;

	/* To the parent, a dropped partition is like a truncated one. */
	*replaces = was && after->deleted && was->inherited_from &&
		    !cl_ddl_find(ch->ddl, CL_TABLE, was->table);
	if (*replaces)
		return GW_PARENT_SIDE;
	if (!was || after->deleted ||
	    was->inherited_from != is->inherited_from ||
	    was->validated != is->validated ||
	    keeps_child(was, is) == keeps_parent(was, is))
		return GW_NO_SIDE;
	if (keeps_parent(was, is)) {
		*replaces = was->table != is->table || was->index != is->index;
		return GW_PARENT_SIDE;
	}
	*replaces = was->parent != is->parent || was->key != is->key;
	return !*replaces || gw_child_can_pass(ch->base, was->table)
		   ? GW_CHILD_SIDE
		   : GW_NO_SIDE;
}

/* The change conflicts with no other transaction, so any hold is its own. */
static bool
own_hold(
    const struct gw_change *ch, const struct gw_claim *c, struct cl_hold *h)
{
	return cl_hold_read(
	    ch->own, cl_find(ch->stored, CL_HOLD, c->after->id), h);
}

static bool
covers(const struct cl_hold *h, const struct gw_claim *c)
{
	return h->keeps_keys >= c->keeps_keys &&
	       h->awaits_parent >= c->awaits_parent;
}

/* The writers that have passed a hold may be waiting for this transaction, so
 * any later change leaves that hold passive if it can. */
void
gw_partners_mark(
    const struct gw_change *ch, struct gw_claims *claims, bool hides)
{
	struct cl_hold h;

	for (struct gw_claim *c = claims->items; c < claims->items + claims->n;
	     c++) {
		if (!c->partner || c->passive)
			continue;
		c->passive =
		    gw_has_level(ch->stmt, CL_FEATURE_KEY_HOLDS) &&
		    (own_hold(ch, c, &h) ? h.passive && (hides || covers(&h, c))
					 : hides);
		c->partner = c->passive;
	}
}

void
gw_partners_add_users(const struct gw_change *ch,
    const struct gw_claims *claims, struct gw_user_wait *w)
{
	for (const struct gw_claim *c = claims->items;
	     c < claims->items + claims->n; c++) {
		struct cl_hold h = {0};

		if (!c->partner)
			continue;
		(void)own_hold(ch, c, &h);
		if (!covers(&h, c))
			gw_affected_partner(w, ch->stored, &c->after->u.table,
			    cl_catalog_table(ch->stored, c->replaced_child));
	}
}
