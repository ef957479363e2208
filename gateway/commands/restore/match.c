/* Finds the cluster's object that stands for one of the backup. */
#include "cluster/object_ids.h"
#include "cluster/roles.h"
#include "gateway/commands/restore/plan.h"
#include "sql/bind/user_type.h"

/* ---- by name ---- */

static bool
is_same_type(struct gw_restore *r, uint32_t then, uint32_t now)
{
	const struct cl_object *o = sql_type_object(r->source, then);

	return (!o || gw_restore_item(r, o)->existing) &&
	       gw_restore_type(r, then) == now;
}

static bool
has_same_inputs(struct gw_restore *r, const struct cl_routine *then,
    const struct cl_routine *now)
{
	for (uint32_t i = 0, k = 0;; i++, k++) {
		while (i < then->n_args && !cl_arg_is_input(&then->args[i]))
			i++;
		while (k < now->n_args && !cl_arg_is_input(&now->args[k]))
			k++;
		if (i == then->n_args || k == now->n_args)
			return i == then->n_args && k == now->n_args;
		if (!is_same_type(r, then->args[i].type, now->args[k].type))
			return false;
	}
}

/* Finds an operator or a cast, whose identity includes two types. */
static const struct cl_object *
find_by_types(struct gw_restore *r, const struct cl_object *o, uint32_t parent)
{
	struct cl_operator op =
	    o->kind == CL_OPERATOR
		? o->u.op
		: (struct cl_operator){
		      .args = {o->u.cast.source, o->u.cast.target}};

	for (int i = 0; i < 2; i++) {
		const struct cl_object *type =
		    sql_type_object(r->source, op.args[i]);

		if (type && !gw_restore_item(r, type)->existing)
			return NULL;
		op.args[i] = gw_restore_type(r, op.args[i]);
	}
	if (o->kind == CL_CAST)
		return cl_find_cast(r->target, parent, op.args[0], op.args[1]);
	cl_operator_sign(r->arena, &op);
	return cl_find_name(r->target, CL_OPERATOR, parent, op.signature);
}

/* Whether no other object can have got the id since the backup. */
static bool
keeps_meaning(const struct gw_restore *r, uint32_t id)
{
	return r->same_cluster &&
	       !cl_id_is_listed_since(r->target, cl_ids_lap(r->source) + 1, id);
}

static const struct cl_object *
find_existing(struct gw_restore *r, const struct cl_object *o)
{
	const struct cl_object *parent = cl_object_parent(r->source, o), *found;
	struct str name = cl_object_label(o);
	const struct cl_routine *f;

	if (!cl_find(r->source, o->kind, o->id))
		return o; /* a built-in domain */
	/* A role or node that was renamed is still the same. */
	if ((o->kind == CL_ROLE ? keeps_meaning(r, o->id)
				: o->kind == CL_MEMBER && r->same_cluster) &&
	    (found = cl_find(r->target, o->kind, o->id)))
		return found;
	if (!parent)
		return cl_find_name(r->target, o->kind, 0, name);
	parent = gw_restore_item(r, parent)->existing;
	if (!parent)
		return NULL;
	if (o->kind == CL_OPERATOR || o->kind == CL_CAST)
		return find_by_types(r, o, parent->id);
	if (o->kind != CL_ROUTINE) {
		found = cl_find_name(r->target, o->kind, parent->id, name);
		return found && found->kind == o->kind ? found : NULL;
	}
	for (size_t at = 0;
	     (f = cl_routine_each(r->target, parent->id, name, &at));)
		if (has_same_inputs(r, &o->u.routine, f))
			return cl_find(r->target, CL_ROUTINE, f->id);
	return NULL;
}

/* Whether the existing object is a later state of the backup's. */
static bool
is_original(const struct gw_restore *r, const struct gw_restore_item *item)
{
	uint32_t oid = cl_object_oid(&item->def);

	return oid == cl_object_oid(item->existing) && keeps_meaning(r, oid);
}

/* The owner of an object can make the copy's users run its code, and can drop
 * the copy or its columns. A role must not gain that by taking a free name. The
 * caller has chosen the database, and an extension's code is built in. */
static bool
has_trusted_owner(struct gw_restore *r, const struct gw_restore_item *item)
{
	const struct cl_object *o = item->existing, *role;
	uint32_t then = cl_object_owner(r->source, &item->def);
	uint32_t now = cl_object_owner(r->target, o);

	if (o->kind == CL_DATABASE || o->kind == CL_EXTENSION ||
	    o->kind == CL_CAST || is_original(r, item) ||
	    cl_role_is_superuser(r->target, now))
		return true;
	if (o->kind == CL_SCHEMA && now == CL_ROLE_DATABASE_OWNER &&
	    str_eq(cl_object_label(o), STR("public")))
		return true;
	role = cl_find(r->source, CL_ROLE, then);
	if (!role)
		return then == now; /* a predefined role */
	role = gw_restore_item(r, role)->existing;
	return role && role->id == now;
}

struct gw_restore_item *
gw_restore_item(struct gw_restore *r, const struct cl_object *o)
{
	const uint32_t key[] = {o->kind, o->id};
	struct gw_restore_item *item = map_get(r->items, MAP_KEY(&key));

	if (item)
		return item;
	item = NEW(r->arena, struct gw_restore_item);
	item->def = *o;
	map_put(r->items, MAP_KEY(&key), item);
	item->existing = find_existing(r, o);
	if (item->existing && !has_trusted_owner(r, item)) {
		item->namesake = item->existing;
		item->existing = NULL;
	}
	return item;
}

/* ---- compatibility ---- */

/* The labels must keep their order, on which ranges and partitions rely. */
static bool
match_labels(struct gw_restore *r, struct gw_restore_item *item)
{
	const struct cl_type *then = &item->def.u.type,
			     *now = &item->existing->u.type;

	if (is_original(r, item))
		return true;
	item->ranks = map_new(r->arena);
	for (uint32_t i = 0, k = 0; i < then->n_labels; i++) {
		while (k < now->n_labels &&
		       !str_eq(then->labels[i].name, now->labels[k].name))
			k++;
		if (k == now->n_labels)
			return false;
		map_put(item->ranks, then->labels[i].rank,
		    GW_MUTABLE(struct str, &now->labels[k].rank));
	}
	return true;
}

static bool
has_same_type(struct gw_restore *r, const struct cl_column *then,
    const struct cl_column *now)
{
	return is_same_type(r, then->type, now->type) &&
	       is_same_type(r, then->domain, now->domain) &&
	       then->typmod == now->typmod;
}

/* Stored SQL knows columns by id, and records by position. */
static bool
match_columns(struct gw_restore *r, const struct gw_restore_item *item)
{
	uint32_t n, m;
	const struct cl_column *then = cl_object_columns(&item->def, &n),
			       *now = cl_object_columns(item->existing, &m);

	if (item->as_type ? n != m : n > m)
		return false;
	for (uint32_t i = 0; i < n; i++)
		if (then[i].id != now[i].id ||
		    sql_column_visible(&then[i]) !=
			sql_column_visible(&now[i]) ||
		    (sql_column_visible(&then[i]) &&
			(!str_eq(then[i].name, now[i].name) ||
			    !has_same_type(r, &then[i], &now[i]))))
			return false;
	return true;
}

/* The restored values are not tested, so a domain may not have become stricter.
 */
static bool
match_constraints(const struct cl_type *then, const struct cl_type *now)
{
	for (uint32_t i = 0; i < now->n_checks; i++) {
		bool holds = !now->checks[i].validated;

		for (uint32_t k = 0; k < then->n_checks; k++)
			holds |= then->checks[k].validated &&
				 str_eq(then->checks[k].condition.text,
				     now->checks[i].condition.text);
		if (!holds)
			return false;
	}
	return !(now->base.flags & ~then->base.flags & CL_COL_NOT_NULL);
}

static bool
is_same_callee(struct gw_restore *r, const struct cl_callee *then,
    const struct cl_callee *now)
{
	const struct cl_object *o =
	    cl_find(r->source, CL_ROUTINE, then->routine);

	if (!o)
		return !now->routine && then->built_in == now->built_in;
	o = gw_restore_item(r, o)->existing;
	return o && o->id == now->routine;
}

static bool
same_collation(const struct cl_collation *x, const struct cl_collation *y)
{
	return x->icu == y->icu && x->builtin == y->builtin &&
	       x->nondeterministic == y->nondeterministic &&
	       str_eq(x->locale, y->locale) && str_eq(x->ctype, y->ctype);
}

static bool
matches(struct gw_restore *r, struct gw_restore_item *item)
{
	const struct cl_object *then = &item->def, *now = item->existing;

	switch (then->kind) {
	case CL_TYPE:
		return then->u.type.form == now->u.type.form &&
		       match_labels(r, item) && match_columns(r, item) &&
		       has_same_type(
			   r, &then->u.type.base, &now->u.type.base) &&
		       match_constraints(&then->u.type, &now->u.type);
	case CL_OPERATOR:
		return is_same_callee(
		    r, &then->u.op.function, &now->u.op.function);
	case CL_CAST:
		return then->u.cast.method == now->u.cast.method &&
		       then->u.cast.context == now->u.cast.context &&
		       is_same_callee(
			   r, &then->u.cast.function, &now->u.cast.function);
	case CL_COLLATION:
		return same_collation(&then->u.collation, &now->u.collation);
	case CL_ROUTINE:
		return then->u.routine.form == now->u.routine.form &&
		       then->u.routine.returns_set ==
			   now->u.routine.returns_set &&
		       (is_original(r, item) ||
			   is_same_type(r, then->u.routine.returns,
			       now->u.routine.returns));
	default:
		return match_columns(r, item);
	}
}

struct err *
gw_restore_check_match(struct gw_restore *r, struct gw_restore_item *item)
{
	if (item->namesake)
		return err_hint(ERR(r->arena, ERRCODE_INSUFFICIENT_PRIVILEGE,
				    "%s has another owner than in the backup",
				    gw_restore_describe(r, &item->def)),
		    "Rename or drop that object, or restore into an empty "
		    "database. If you trust it, change its owner.");
	if (matches(r, item))
		return NULL;
	return err_hint(ERR(r->arena, ERRCODE_DATATYPE_MISMATCH,
			    "%s differs from its definition in the backup",
			    gw_restore_describe(r, &item->def)),
	    "Restore into an empty database, or restore the whole database "
	    "under another name.");
}
