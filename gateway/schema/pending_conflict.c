/* Which schema changes must wait for an uncommitted one.  A change conflicts
 * with another transaction if both take one name or change one object, or if
 * one changes an object that the other needs.  Without conflicts, publishing a
 * transaction cannot fail. */
#include "base/mutate.h"
#include "cluster/catalog_kind.h"
#include "cluster/catalog_link.h"
#include "cluster/hierarchy.h"
#include "cluster/key_name.h"
#include "cluster/oid.h"
#include "cluster/privilege.h"
#include "cluster/publication.h"
#include "gateway/schema/checks.h"
#include "gateway/schema/ddl_grant.h"
#include "gateway/schema/minor.h"
#include "gateway/schema/not_null.h"
#include "gateway/schema/partners.h"
#include "gateway/worker/worker.h"

/* ---- what a change claims ---- */

static struct gw_claim *
claim(struct arena *a, struct gw_claims *all, const struct cl_object *o)
{
	all->items =
	    arena_more(a, all->items, all->n, &all->cap, sizeof *all->items);
	all->items[all->n] = (struct gw_claim){.after = o};
	return &all->items[all->n++];
}

/* `seen` has the position of each claim, from 1. Returns NULL if the table
 * needs none. */
static struct gw_claim *
claim_table(
    struct gw_change *ch, struct gw_claims *all, struct map *seen, uint32_t id)
{
	const struct cl_object *o = cl_find(ch->catalog, CL_TABLE, id);
	uintptr_t at = (uintptr_t)map_get(seen, MAP_KEY(&id));

	if (!o || cl_id_is_temp(id))
		return NULL;
	if (!at) {
		(void)claim(ch->own, all, o);
		at = all->n;
		map_put(seen, MAP_KEY(&id), (void *)at);
	}
	all->items[at - 1].linked = true;
	return &all->items[at - 1];
}

/* The writers of all partitions of a parent search for its children. `replaced`
 * is a child that gets a new table or index, or 0. */
static void
claim_parent(struct gw_change *ch, struct gw_claims *all, struct map *seen,
    uint32_t id, uint32_t replaced)
{
	const struct cl_table *t = cl_catalog_table(ch->catalog, id), *part;
	struct gw_claim *c = claim_table(ch, all, seen, id);

	if (c && replaced) {
		c->keeps_keys = true;
		c->replaced_child = replaced;
	}
	for (size_t at = 0; t && t->partitioning.strategy &&
			    (part = cl_child_each(ch->catalog, t, &at));)
		claim_parent(ch, all, seen, part->id, replaced);
}

static void
claim_child(struct gw_change *ch, struct gw_claims *all, struct map *seen,
    uint32_t id, bool of_replaced)
{
	struct gw_claim *c = claim_table(ch, all, seen, id);

	if (c)
		c->awaits_parent |= of_replaced;
}

/* Whether the change sets only an index's name, comment or parameters. The name
 * of a constraint must also differ from those of the table's checks. */
static bool
annotates_index(const struct gw_change *ch, const struct cl_object *o)
{
	const struct cl_object *was = cl_find(ch->base, CL_INDEX, o->id);
	struct cl_object is = *o;

	if (!was || o->deleted || o->kind != CL_INDEX ||
	    !gw_has_level(ch->stmt, CL_FEATURE_LOCK_RULES))
		return false;
	is.comment = was->comment;
	is.u.index.options = was->u.index.options;
	is.u.index.constraint_comment = was->u.index.constraint_comment;
	if (!is.u.index.constraint)
		is.u.index.name = was->u.index.name;
	return gw_same_object(ch->own, was, &is) &&
	       !gw_same_object(ch->own, was, o);
}

static void
claim_tables_of(struct gw_change *ch, struct gw_claims *all, struct map *seen,
    const struct cl_object *o, enum gw_key_side partner)
{
	if (!o || o->deleted)
		return;
	if (o->kind == CL_INDEX)
		claim_table(ch, all, seen, o->u.index.table);
	if (o->kind == CL_FOREIGN && partner != GW_CHILD_SIDE)
		claim_table(ch, all, seen, o->u.foreign.table);
	if (o->kind == CL_FOREIGN && partner != GW_PARENT_SIDE)
		claim_parent(ch, all, seen, o->u.foreign.parent, 0);
}

/* A rewrite holds its partners before it changes any foreign key. */
static void
claim_children_of_rewritten(
    struct gw_change *ch, struct gw_claims *all, struct map *seen, bool passing)
{
	const struct cl_foreign *f;

	for (size_t at = 0; ch->rewritten && (f = cl_foreign_to_rows(ch->base,
						  ch->rewritten, &at));)
		if (gw_child_can_pass(ch->base, f->table) == passing)
			claim_child(ch, all, seen, f->table, true);
}

/* Comes last, so that a table is a partner only if nothing else claims it. The
 * first `direct` claims are the changed objects. */
static void
claim_partners(struct gw_change *ch, struct gw_claims *all, struct map *seen,
    uint32_t direct)
{
	uint32_t first = all->n;
	const struct cl_foreign *f;

	for (uint32_t i = 0; i < direct; i++) {
		const struct cl_object *o = all->items[i].after;
		bool replaces;
		enum gw_key_side side = gw_partner_side(ch, o, &replaces);

		f = side ? &cl_find(ch->base, CL_FOREIGN, o->id)->u.foreign
			 : NULL;
		if (side == GW_PARENT_SIDE)
			claim_parent(
			    ch, all, seen, f->parent, replaces ? f->table : 0);
		else if (side == GW_CHILD_SIDE)
			claim_child(ch, all, seen, f->table, replaces);
	}
	for (size_t at = 0; ch->rewritten &&
			    (f = cl_foreign_of(ch->base, ch->rewritten, &at));)
		claim_parent(ch, all, seen, f->parent, ch->rewritten);
	claim_children_of_rewritten(ch, all, seen, true);
	for (uint32_t i = first; i < all->n; i++)
		all->items[i].partner = true;
}

/* A block that renames a parent and then copies it must not miss later writes
 * through the old name. In release 0.5.0 those stated no name, and so met only
 * the holds of the tables that got their rows. */
static void
claim_below_renamed(struct gw_change *ch, struct gw_claims *all,
    struct map *seen, const struct cl_object *o)
{
	const struct cl_table *was, **tree;
	uint32_t n;

	if (o->kind != CL_TABLE || o->deleted ||
	    !gw_pending_in_block(ch->stmt) ||
	    !gw_pending_awaits_users(ch->stmt) ||
	    (ch->stmt->pending->is_strict &&
		!gw_pending_is_new(ch->stmt, o->id) &&
		gw_has_level(ch->stmt, CL_FEATURE_LOCK_RULES)))
		return;
	was = cl_catalog_table(ch->base, o->id);
	if (!was || cl_find(ch->base, CL_TABLE, o->id)->unnamed ||
	    (was->schema == o->u.table.schema &&
		str_eq(was->name, o->u.table.name)))
		return;
	for (tree = cl_descendants(ch->own, ch->base, was, &n); n--;)
		claim_table(ch, all, seen, tree[n]->id);
}

/* A new foreign key, or one that a partition inherits or keeps as its own. */
static bool
begins_reference(const struct gw_change *ch, const struct cl_object *o)
{
	const struct cl_object *was;

	if (o->kind != CL_FOREIGN || o->deleted)
		return false;
	was = cl_find(ch->base, CL_FOREIGN, o->id);
	return !was ||
	       was->u.foreign.inherited_from != o->u.foreign.inherited_from;
}

static void
mark_referenced(struct gw_change *ch, struct gw_claims *all,
    const struct map *seen, const struct cl_foreign *f)
{
	const struct cl_table *t = cl_catalog_table(ch->base, f->parent),
			      **tree;
	uint32_t n = 0;

	if (!t || f->parent == f->table)
		return;
	for (tree = cl_descendants(ch->own, ch->base, t, &n); n--;) {
		uintptr_t at = (uintptr_t)map_get(seen, MAP_KEY(&tree[n]->id));
		struct cl_object is;

		if (!at || all->items[at - 1].after->deleted)
			continue;
		is = *all->items[at - 1].after;
		is.u.table.version = tree[n]->version;
		all->items[at - 1].referenced = gw_same_object(
		    ch->own, cl_find(ch->base, CL_TABLE, is.id), &is);
	}
}

/* The first step of a rewrite creates the copy, which has no name. */
static void
mark_copied(const struct gw_change *ch, struct gw_claims *all)
{
	all->rewrites = ch->rewritten != 0;
	for (uint32_t i = 0; i < all->n; i++)
		all->rewrites |= all->items[i].after->kind == CL_TABLE &&
				 all->items[i].after->unnamed;
	for (struct gw_claim *c = all->items; c < all->items + all->n; c++)
		c->copied = all->rewrites && c->changed &&
			    c->after->kind == CL_TABLE && !c->after->unnamed;
}

/* Returns the former definition of a table whose key can have a name hold, or
 * NULL. */
static const struct cl_object *
keyed_table(const struct gw_change *ch, const struct cl_object *o)
{
	const struct cl_object *was =
	    o->kind == CL_TABLE ? cl_find(ch->base, CL_TABLE, o->id) : NULL;

	return was && !was->unnamed && cl_table_has_key(&was->u.table) &&
		       cl_has_level(ch->stored, CL_FEATURE_LOCK_RULES) &&
		       ch->stmt->pending && !gw_pending_is_new(ch->stmt, o->id)
		   ? was
		   : NULL;
}

/* ALTER INDEX claims only the new name of a primary key. RENAME CONSTRAINT
 * claims the table too, as it locks the table in PostgreSQL. */
static void
claim_key_name(struct gw_change *ch, struct gw_claims *all, uint32_t i)
{
	const struct cl_object *o = all->items[i].after;
	const struct cl_object *was = o->deleted ? NULL : keyed_table(ch, o);
	struct cl_object rest = *o;
	struct gw_claim *c = &all->items[i];

	if (!was || str_eq(was->u.table.pkey_name, o->u.table.pkey_name))
		return;
	cl_key_name_copy(&rest.u.table, &was->u.table);
	if (ch->stmt->pending->manner != GW_DDL_UNLOCKED ||
	    !gw_same_object(ch->own, was, &rest))
		c = claim(ch->own, all, o);
	c->names_key = c->passive = c->changed = true;
}

bool
gw_claims_name_held_key(
    const struct gw_change *ch, const struct gw_claims *claims)
{
	for (uint32_t i = 0; i < claims->n; i++)
		if (claims->items[i].names_key &&
		    cl_find(ch->stored, CL_HOLD, claims->items[i].after->id))
			return true;
	return false;
}

struct gw_claims
gw_claims_of(struct gw_change *ch)
{
	size_t n;
	const struct cl_object **changed = cl_ddl_objects(ch->ddl, &n);
	struct map *seen = map_new(ch->own);
	struct gw_claims all = {.dropped = map_new(ch->own)};
	uint32_t direct;

	for (size_t i = 0; i < n; i++) {
		if (!gw_is_transactional(changed[i]->kind) ||
		    cl_id_is_temp(changed[i]->id))
			continue;
		claim(ch->own, &all, changed[i])->changed = true;
		if (changed[i]->deleted)
			map_put(all.dropped, MAP_KEY(&changed[i]->id), ch);
		map_put(
		    seen, MAP_KEY(&changed[i]->id), (void *)(uintptr_t)all.n);
	}
	direct = all.n;
	for (uint32_t i = 0; i < direct; i++) {
		const struct cl_object *o = all.items[i].after;
		enum gw_key_side partner =
		    gw_partner_side(ch, o, &(bool){false});

		if (annotates_index(ch, o))
			continue;
		claim_below_renamed(ch, &all, seen, o);
		claim_tables_of(ch, &all, seen, o, partner);
		/* After gw_change_see, ch->catalog lacks a dropped object. */
		claim_tables_of(ch, &all, seen,
		    cl_find(ch->stored, o->kind, o->id), partner);
	}
	claim_children_of_rewritten(ch, &all, seen, false);
	claim_partners(ch, &all, seen, direct);
	for (uint32_t i = 0; i < direct; i++)
		if (gw_has_level(ch->stmt, CL_FEATURE_LOCK_RULES) &&
		    begins_reference(ch, all.items[i].after))
			mark_referenced(
			    ch, &all, seen, &all.items[i].after->u.foreign);
	mark_copied(ch, &all);
	gw_claims_mark_minor(ch, &all);
	for (uint32_t i = 0; i < direct; i++)
		claim_key_name(ch, &all, i);
	return all;
}

/* ---- names and needs ---- */

static void
add_name(struct arena *a, struct cl_hold *h, struct str key)
{
	struct str *names;

	for (uint32_t i = 0; i < h->n_names; i++)
		if (str_eq(h->names[i], key))
			return;
	names = NEW_N(a, struct str, h->n_names + 1);
	for (uint32_t i = 0; i < h->n_names; i++)
		names[i] = h->names[i];
	names[h->n_names++] = key;
	h->names = names;
}

/* Relations and types of a schema count as one set of names, since a table's
 * row type has the table's name. */
static void
note_name(struct arena *a, struct cl_hold *h, uint32_t parent, struct str name)
{
	add_name(a, h,
	    str_c(arena_printf(a, "%u:%.*s",
		parent ? parent : (uint32_t)h->kind, STR_FMT(name))));
}

/* The name must also differ from those of the table's other constraints. A
 * foreign key is named under the table's id, and a trigger under its OID. */
static void
note_key_name(struct arena *a, struct cl_hold *h, const struct cl_table *t)
{
	add_name(a, h, cl_key_name_claim(a, t->id));
	note_name(a, h, t->schema, t->pkey_name);
	note_name(a, h, t->id, t->pkey_name);
	note_name(a, h, cl_table_oid(t), t->pkey_name);
}

static void
note_new_constraints(struct arena *a, struct cl_hold *h,
    const struct cl_table *was, const struct cl_table *is)
{
	for (uint32_t i = 0; i < is->n_checks; i++)
		if (!gw_checks_find(
			was->checks, was->n_checks, is->checks[i].name))
			note_name(a, h, is->id, is->checks[i].name);
	for (uint32_t i = 0; i < is->n_columns; i++) {
		struct str name =
		    gw_not_null_detail(&is->columns[i], GW_NOT_NULL_NAME);
		const struct cl_column *old =
		    name.len ? cl_table_column_id(was, is->columns[i].id)
			     : NULL;

		if (name.len && (!old || !str_eq(name, gw_not_null_detail(old,
							   GW_NOT_NULL_NAME))))
			note_name(a, h, is->id, name);
	}
}

/* Notes the names by which the change of a table meets a name hold: it drops,
 * copies or moves the key's index, or names another constraint. */
static void
note_key(
    const struct gw_change *ch, const struct gw_claim *c, struct cl_hold *h)
{
	const struct cl_object *o = c->after, *was = keyed_table(ch, o);
	const struct cl_table *t = &o->u.table;
	bool moves = was && !o->deleted && was->u.table.schema != t->schema;

	if (was && (o->deleted || c->copied || moves))
		add_name(ch->own, h, cl_key_name_claim(ch->own, o->id));
	if (o->deleted || o->unnamed)
		return;
	if (was)
		note_new_constraints(ch->own, h, &was->u.table, t);
	if ((!was || moves) && cl_table_has_key(t))
		note_name(ch->own, h, t->schema, t->pkey_name);
}

static void
note_use(struct arena *a, struct cl_hold *h, uint32_t id)
{
	uint32_t *uses;

	if (cl_ids_have(h->uses, h->n_uses, id))
		return;
	uses = NEW_N(a, uint32_t, h->n_uses + 1);
	for (uint32_t i = 0; i < h->n_uses; i++)
		uses[i] = h->uses[i];
	uses[h->n_uses++] = id;
	h->uses = uses;
}

static void
note_acl(struct arena *a, struct cl_hold *h, struct str acl)
{
	struct cl_grant g;

	for (uint32_t i = 0; cl_acl_entry(acl, i, &g); i++) {
		note_use(a, h, g.grantor);
		if (g.grantee != CL_PUBLIC)
			note_use(a, h, g.grantee);
	}
}

/* An object needs the roles that its ACLs name. */
static void
note_acls(struct arena *a, const struct cl_catalog *c,
    const struct cl_object *o, struct cl_hold *h)
{
	struct cl_default_acl d;
	struct cl_securable s;
	size_t at = 0;

	while (o->kind == CL_ROLE &&
	       cl_defaults_next(o->u.role.default_acl, &at, &d))
		note_acl(a, h, d.acl);
	if (!cl_securable_of(c, o, &s))
		return;
	note_acl(a, h, s.stored);
	for (uint32_t i = 0; i < s.n_columns; i++)
		note_acl(a, h, s.columns[i].acl);
}

void
gw_hold_note(const struct gw_change *ch, const struct cl_catalog *c,
    const struct gw_claim *claim, struct cl_hold *h)
{
	const struct cl_object *o = claim->after;
	const struct cl_index *x;
	struct arena *a = ch->own;
	struct gw_dependencies needs;
	uint32_t parent, n_roles;
	const uint32_t *roles = cl_object_roles(o, &n_roles);
	struct str name;

	if (claim->names_key) {
		note_key_name(a, h, &o->u.table);
		return;
	}
	if (o->kind == CL_TABLE)
		note_key(ch, claim, h);
	if (o->deleted)
		return;
	if (cl_object_name(o, &parent, &name))
		note_name(a, h, parent, name);
	if (cl_object_stored_owner(o))
		note_use(a, h, cl_object_stored_owner(o));
	for (uint32_t i = 0; i < n_roles; i++)
		note_use(a, h, roles[i]);
	note_acls(a, c, o, h);
	for (size_t at = 0;
	     claim->copied && (x = cl_index_each(c, o->id, &at));)
		note_use(a, h, x->id);
	/* The committed definition has the same needs, and protects them. Only
	 * the schema may be another. */
	if (h->minor && cl_kinds[o->kind].parent == CL_SCHEMA)
		note_use(a, h, cl_object_parent_id(o));
	if (h->minor)
		return;
	needs = gw_needs_to_hold(ch, c, o);
	for (uint32_t i = 0; i < needs.n; i++)
		note_use(a, h, needs.items[i].on->id);
}

/* ---- conflicts ---- */

/* What needs a role, database or schema needs only that it exists. */
static bool
disturbs_users(enum cl_kind kind, bool dropped)
{
	return dropped ||
	       (kind != CL_ROLE && kind != CL_DATABASE && kind != CL_SCHEMA);
}

/* Another transaction, whose holds are looked up and never scanned. */
struct rival {
	struct arena *arena;
	const struct cl_catalog *stored;
	struct cl_pending record;
	struct cl_hold hold; /* the last one that was looked up */
};

static bool
holds_object(struct rival *r, uint32_t id)
{
	return cl_hold_read(
		   r->arena, cl_find(r->stored, CL_HOLD, id), &r->hold) &&
	       r->hold.txn == r->record.id;
}

static struct str
argument_types(const struct cl_routine *f)
{
	return str_of(
	    f->signature.p + f->name.len, f->signature.len - f->name.len);
}

/* Objects of one schema or database can have the same name if they are in
 * different sets. The other kinds name relations, types and constraints. */
static enum cl_kind
name_set(enum cl_kind kind)
{
	const struct cl_kind_info *k = &cl_kinds[kind];
	bool has_own = (k->parent == CL_SCHEMA || k->parent == CL_DATABASE) &&
		       !k->is_relation && kind != CL_TYPE;

	return has_own ? kind : CL_TABLE;
}

/* A held name ends before a routine's argument types, which never change. */
static bool
shares_names(struct rival *r, const struct cl_object *o)
{
	const struct cl_hold *h = &r->hold;
	const struct cl_object *other;

	if (h->kind != CL_ROUTINE || o->kind != CL_ROUTINE)
		return name_set(h->kind) == name_set(o->kind);
	other = cl_hold_image(r->arena, r->stored, h, h->after);
	return !other || str_eq(argument_types(&other->u.routine),
			     argument_types(&o->u.routine));
}

static bool
holds_name(struct rival *r, const struct cl_object *o, struct str name)
{
	uint32_t key = cl_hold_name_key(r->record.id, name);
	struct cl_hold *h = &r->hold;
	size_t at = 0;

	while (cl_hold_read(
	    r->arena, cl_linked(r->stored, CL_LINK_HELD_NAMES, key, &at), h))
		for (uint32_t i = 0; i < h->n_names; i++)
			if (h->txn == r->record.id &&
			    str_eq(h->names[i], name) && shares_names(r, o))
				return !mutate("ddl_names_unheld");
	return false;
}

static bool
is_child_of(const struct cl_object *o, const struct cl_object *parent)
{
	uint32_t oid;

	if (!o || o->kind != CL_TABLE || !parent || parent->kind != CL_TABLE)
		return false;
	oid = cl_object_oid(parent);
	if (cl_ids_have(o->u.table.parents, o->u.table.n_parents, oid))
		return true;
	return o->u.table.partitioning.parent == oid;
}

/* The nodes keep a table until its drop is published. */
static bool
is_held_child(const struct rival *r, const struct cl_object *parent)
{
	return is_child_of(cl_find(r->stored, CL_TABLE, r->hold.id), parent);
}

/* Within one transaction, different ids have different keys. */
static bool
needs_object(
    struct rival *r, const struct cl_object *o, const struct cl_hold *wanted)
{
	uint32_t key = cl_hold_use_key(r->record.id, o->id);
	struct cl_hold *h = &r->hold;
	size_t at = 0;

	while (cl_hold_read(
	    r->arena, cl_linked(r->stored, CL_LINK_HELD_USES, key, &at), h))
		if (h->txn == r->record.id &&
		    !gw_tolerates(h->kind, is_held_child(r, o), wanted))
			return true;
	return false;
}

/* Until the holds of a published transaction are released, the stored catalog
 * has names and contents of containers that no view shows. */
static bool
meets_remains(struct rival *r, const struct cl_object *o)
{
	const struct cl_object *other = gw_namesake(r->stored, o);

	return (other && holds_object(r, other->id)) ||
	       (o->deleted && !disturbs_users(o->kind, false));
}

static bool
holds_any_name(
    struct rival *r, const struct cl_object *o, const struct cl_hold *wanted)
{
	for (uint32_t i = 0; i < wanted->n_names; i++)
		if (holds_name(r, o, wanted->names[i]))
			return true;
	return false;
}

/* `wanted` has the names and needs of the changed object `o`. */
static bool
conflicts(
    struct rival *r, const struct cl_object *o, const struct cl_hold *wanted)
{
	bool published = r->record.decision == CL_PUBLISHED;
	const struct cl_hold *h = &r->hold;

	for (uint32_t i = 0; i < wanted->n_uses; i++)
		if (holds_object(r, wanted->uses[i]) &&
		    (published || (disturbs_users(h->kind, h->dropped) &&
				      !gw_tolerates(o->kind,
					  is_child_of(o, cl_find(r->stored,
							     CL_TABLE, h->id)),
					  h))))
			return true;
	return holds_any_name(r, o, wanted) ||
	       (disturbs_users(o->kind, o->deleted) &&
		   needs_object(r, o, wanted)) ||
	       (published && meets_remains(r, o));
}

/* `wanted` is NULL if only the claimed object itself matters. */
static bool
blocks(struct rival *r, const struct gw_claim *c, const struct cl_hold *wanted)
{
	bool held = holds_object(r, c->after->id);

	if (c->names_key && wanted)
		return (held && !cl_key_name_is_kept(r->arena, &r->hold)) ||
		       holds_any_name(r, c->after, wanted);
	return held || (wanted && c->changed && conflicts(r, c->after, wanted));
}

static struct cl_hold *
wanted_by(struct gw_change *ch, const struct gw_claims *claims)
{
	const struct cl_catalog *after = cl_ddl_outcome(ch->ddl);
	struct cl_hold *all = NEW_N(ch->own, struct cl_hold, claims->n);

	for (uint32_t i = 0; i < claims->n; i++) {
		all[i].kind = claims->items[i].after->kind;
		all[i].minor = claims->items[i].minor;
		all[i].local = claims->items[i].local;
		gw_hold_note(ch, after, &claims->items[i], &all[i]);
	}
	return all;
}

struct cl_blocker
gw_claims_blocker(struct gw_change *ch, const struct gw_claims *claims)
{
	const struct gw_pending *own = ch->stmt->pending;
	struct rival r = {.arena = ch->own, .stored = ch->stored};
	struct cl_hold *wanted = NULL;
	const struct cl_object *o;
	size_t at = 0;

	while (claims->n && (o = cl_each(ch->stored, CL_PENDING, &at))) {
		if (!cl_pending_read(o, &r.record) ||
		    (ch->stmt->view && o->id == ch->stmt->view->txn) ||
		    (own && !memcmp(own->outcome, r.record.outcome,
				sizeof own->outcome)))
			continue;
		/* New columns of an open table disturb nothing. */
		if (!wanted && !ch->apart)
			wanted = wanted_by(ch, claims);
		for (uint32_t i = 0; i < claims->n; i++)
			if (blocks(&r, &claims->items[i],
				wanted ? &wanted[i] : NULL))
				return r.record.decision
					   ? (struct cl_blocker){.txn = o->id}
					   : cl_hold_blocker(&r.hold);
	}
	return (struct cl_blocker){0};
}
