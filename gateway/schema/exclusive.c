#include "gateway/schema/exclusive.h"

#include "base/mutate.h"
#include "cluster/hierarchy.h"
#include "cluster/oid.h"
#include "cluster/publication.h"
#include "gateway/schema/affected.h"
#include "gateway/schema/pending_change.h"
#include "gateway/worker/worker.h"
#include "sql/exec/modify/adopt.h"

void
gw_exclusive_enter(struct gw_pending *p, bool exclusive, bool strict)
{
	p->is_exclusive = exclusive;
	p->is_strict = strict;
}

static bool
awaits_blocks(const struct gw_stmt *s)
{
	return s->pending->is_strict &&
	       gw_has_level(s, CL_FEATURE_LOCK_RULES) &&
	       !mutate("open_blocks_ignored");
}

struct search {
	const struct gw_change *change;
	const struct cl_catalog *committed, *outcome;
	struct gw_user_wait *present, *later;
};

/* The blocks behind an earlier step's gate are left to COMMIT. A statement
 * whose holds are exposed has no gate, and waits only at its first step. */
static bool
has_waited(const struct search *x, const struct cl_object *o)
{
	const struct gw_stmt *s = x->change->stmt;

	return x->later ? gw_gate_stops_blocks(
			      s->pending->lasting_gate, cl_object_oid(o))
			: gw_view_holder(s->worker->view, s->worker,
			      x->change->own, o->id) != 0;
}

static void
exclude(struct search *x, uint32_t oid, enum gw_rule rule)
{
	const struct cl_object *o = cl_relation_by_oid(x->committed, oid);

	if (!o)
		return;
	if (awaits_blocks(x->change->stmt) && !has_waited(x, o)) {
		gw_affected_blocks(x->present, x->committed, o);
		x->present->keeps_order = gw_pending_in_block(x->change->stmt);
	}
	if (x->later)
		gw_users_add(x->later, oid, rule, GW_NEWCOMERS);
}

static void
exclude_table(struct search *x, uint32_t id)
{
	const struct cl_table *t = cl_catalog_table(x->change->base, id);

	if (t)
		exclude(x, cl_table_oid(t), GW_RULE_ALTERS);
}

/* The query of a materialized view follows the changes of its tables. */
static bool
redefines_table(const struct search *x, const struct cl_table *was)
{
	const struct gw_change *ch = x->change;

	if (was->id == ch->rewritten || was->id == ch->altered ||
	    !cl_catalog_table(x->outcome, was->id))
		return true;
	return !was->query &&
	       !sql_table_is_unchanged(ch->own, ch->base, x->outcome, was->id);
}

static bool
is_same_text(const struct cl_stored_sql *a, const struct cl_stored_sql *b)
{
	return a && b ? str_eq(a->text, b->text) && a->now_us == b->now_us
		      : a == b;
}

/* A policy also follows the tables in its subqueries. */
static bool
redefines_policy(const struct cl_policy *was, const struct cl_policy *is)
{
	for (uint32_t i = 0; i < is->n_roles; i++)
		if (!cl_ids_have(was->roles, was->n_roles, is->roles[i]))
			return true;
	return was->n_roles != is->n_roles ||
	       !is_same_text(was->visible, is->visible) ||
	       !is_same_text(was->check, is->check);
}

/* So does a rule, whose name decides its turn. */
static bool
redefines_rule(const struct cl_object *was, const struct cl_object *is)
{
	return !was || is->deleted ||
	       !is_same_text(&was->u.rule.definition, &is->u.rule.definition) ||
	       !str_eq(was->u.rule.name, is->u.rule.name) ||
	       was->u.rule.enabled != is->u.rule.enabled;
}

/* A statement on a parent first holds it unchanged. If it waited only at a
 * later step, a block that went on to change the table would deadlock with it.
 */
static bool
begins_on_parent(const struct gw_change *ch, const struct gw_claim *c,
    const struct cl_table *was)
{
	return c->changed && !ch->stmt->pending->stays_local &&
	       (was->partitioning.strategy || cl_has_inheritors(ch->base, was));
}

/* The readers of a parent meet the gate of an inheritance child when they reach
 * it. A partition also changes its parent, unless it has left that already. */
static void
add_table(
    struct search *x, const struct gw_claim *c, const struct cl_table *was)
{
	const struct gw_change *ch = x->change;
	const struct cl_table *is =
	    cl_table_by_oid(x->outcome, cl_table_oid(was));
	bool leaves = is && !gw_keeps_parents(was, is);

	if (was->partitioning.parent &&
	    (!is || (leaves && !was->partitioning.detach_pending)))
		exclude(x, was->partitioning.parent, GW_RULE_LOSES_CHILD);
	if (leaves)
		exclude(x, cl_table_oid(was), GW_RULE_LOSES_CHILD);
	else if (ch->stmt->pending->manner == GW_DDL_EXCLUSIVE && !c->passive &&
		 (redefines_table(x, was) || begins_on_parent(ch, c, was)))
		exclude_table(x, was->id);
}

static bool
is_key_dropped(const struct search *x, const struct cl_foreign *was)
{
	const struct cl_table *t =
	    cl_catalog_table(x->change->base, was->table);
	const struct cl_foreign *f;

	t = t ? cl_table_by_oid(x->outcome, cl_table_oid(t)) : NULL;
	for (size_t at = 0; t && (f = cl_foreign_of(x->outcome, t->id, &at));)
		if (cl_foreign_oid(f) == cl_foreign_oid(was))
			return false;
	return true;
}

/* A dropped key holds its parent too. A block that has read the parent could go
 * on to wait for that hold, and so deadlock with the change. A rewrite only
 * gives the key a new id, and the key of a partition holds no parent. */
static void
add_deleted_key(struct search *x, const struct cl_foreign *was)
{
	exclude_table(x, was->table);
	if (!was->inherited_from && is_key_dropped(x, was))
		exclude_table(x, was->parent);
}

static void
add_claim(struct search *x, const struct gw_claim *c)
{
	const struct cl_object *is = c->after;
	const struct cl_object *was =
	    cl_find(x->change->base, is->kind, is->id);

	if (is->kind == CL_POLICY &&
	    (!was || is->deleted ||
		redefines_policy(&was->u.policy, &is->u.policy)))
		exclude(x, (was ? was : is)->u.policy.table, GW_RULE_ALTERS);
	else if (is->kind == CL_RULE && redefines_rule(was, is))
		exclude(x, (was ? was : is)->u.rule.relation, GW_RULE_ALTERS);
	else if (!was || was->unnamed)
		return;
	else if (is->kind == CL_TABLE)
		add_table(x, c, &was->u.table);
	else if (is->kind == CL_VIEW &&
		 gw_redirects_view(was, is->deleted ? NULL : is))
		exclude(x, cl_object_oid(was), GW_RULE_ALTERS);
	else if (!is->deleted)
		return;
	else if (is->kind == CL_TRIGGER)
		exclude(x, was->u.trigger.relation, GW_RULE_ALTERS);
	else if (is->kind == CL_FOREIGN)
		add_deleted_key(x, &was->u.foreign);
	else if (is->kind == CL_INDEX && was->u.index.state == CL_INDEX_PUBLIC)
		exclude_table(x, was->u.index.table);
}

void
gw_exclusive_add(const struct gw_change *ch, const struct gw_claims *claims,
    struct gw_user_wait *present, struct gw_user_wait *later)
{
	struct gw_worker *w = ch->stmt->worker;
	struct search x = {ch, gw_view_now(w->view, w), cl_ddl_outcome(ch->ddl),
	    present, later};

	for (uint32_t i = 0; ch->stmt->pending->is_exclusive && i < claims->n;
	     i++)
		add_claim(&x, &claims->items[i]);
}

void
gw_exclusive_add_late(
    struct gw_user_wait *w, const struct cl_catalog *committed)
{
	const struct gw_gate *gate = w->stmt->pending->lasting_gate;
	uint32_t oid;

	if (!awaits_blocks(w->stmt))
		return;
	for (size_t at = 0; (oid = gw_gate_each_redefined(gate, &at));) {
		const struct cl_object *o = cl_relation_by_oid(committed, oid);

		if (o)
			gw_affected_blocks(w, committed, o);
	}
}
