/* Views: creating, replacing and renaming them. */
#include "cluster/definition.h"
#include "gateway/commands/ddl_define.h"
#include "gateway/schema/ddl_grant.h"
#include "gateway/schema/ddl_int.h"
#include "gateway/schema/depend.h"
#include "gateway/schema/membership.h"
#include "gateway/worker/access.h"
#include "sql/bind/stored.h"
#include "sql/bind/text_object.h"
#include "sql/bind/view.h"

static struct err *
view_name_free(struct gw_change *ch, uint32_t schema, struct str name)
{
	return gw_name_taken(ch, schema, name)
		   ? gw_taken_error(ch, name)
		   : gw_row_type_name_free(ch, schema, name);
}

/* ---- CREATE [OR REPLACE] ---- */

struct create {
	const struct cl_view *view;
	bool replace;
	const struct sql_env *env;
};

static const char *
type_of(struct arena *a, const struct cl_column *c)
{
	return c->domain ? ex_type_format(a, c->domain, -1)
			 : ex_type_format(a, c->type, c->typmod);
}

/* `corrected`: the same query may now derive another collation from a name. */
static struct err *
check_same_column(struct arena *a, const struct cl_catalog *c,
    const struct cl_column *old, const struct cl_column *now, bool corrected)
{
	if (!str_eq(old->name, now->name))
		return err_hint(ERR(a, ERRCODE_INVALID_TABLE_DEFINITION,
				    "cannot change name of view column "
				    "\"%.*s\" to \"%.*s\"",
				    STR_FMT(old->name), STR_FMT(now->name)),
		    "Use ALTER VIEW ... RENAME COLUMN ... to change name of "
		    "view column instead.");
	/* A view from before 0.5.0 may lack the modifier of its domain. */
	if (old->type != now->type || old->domain != now->domain ||
	    (!old->domain && old->typmod != now->typmod))
		return ERR(a, ERRCODE_INVALID_TABLE_DEFINITION,
		    "cannot change data type of view column \"%.*s\" from %s "
		    "to "
		    "%s",
		    STR_FMT(old->name), type_of(a, old), type_of(a, now));
	if (old->collation != now->collation && !corrected)
		return ERR(a, ERRCODE_INVALID_TABLE_DEFINITION,
		    "cannot change collation of view column \"%.*s\" from "
		    "\"%s\" to \"%s\"",
		    STR_FMT(old->name),
		    sql_collation_label(a, c, old->collation),
		    sql_collation_label(a, c, now->collation));
	return NULL;
}

/* Stored records of the view's row type would lack the new fields. */
static struct err *
check_row_type_unused(struct gw_change *ch, const struct cl_view *v)
{
	struct gw_dependencies all = gw_dependents(
	    ch->own, ch->catalog, cl_find(ch->catalog, CL_VIEW, v->id));

	for (uint32_t i = 0; i < all.n; i++)
		if (gw_stores_type(
			&all.items[i], cl_definitions_are_bound(
					   ch->catalog, all.items[i].on)) &&
		    all.items[i].object->kind != CL_VIEW)
			return ERR(ch->arena, ERRCODE_FEATURE_NOT_SUPPORTED,
			    "cannot add columns to view \"%.*s\" because its "
			    "row type is in use",
			    STR_FMT(v->name));
	return NULL;
}

static struct err *
check_same_columns(struct gw_change *ch, const struct sql_env *env,
    const struct cl_view *old, const struct cl_view *now)
{
	for (uint32_t i = 0; i < old->n_columns; i++) {
		const struct cl_column *was = &old->columns[i];
		struct cl_column is = now->columns[i];

		if (was->domain && !is.domain &&
		    sql_view_drops_domain(ch->arena, env, old->id, i))
			is.domain = was->domain;
		if (is.typmod != was->typmod && is.type == was->type &&
		    sql_view_former_typmod(ch->arena, env, old, i) ==
			sql_view_former_typmod(ch->arena, env, now, i))
			is.typmod = was->typmod;
		TRY(check_same_column(ch->arena, ch->catalog, was, &is,
		    sql_notes_exact_types(&now->definition) !=
			sql_notes_exact_types(&old->definition)));
	}
	return NULL;
}

static struct err *
replace_view(struct gw_change *ch, const struct sql_env *env,
    const struct cl_object *old, const struct cl_view *now)
{
	struct cl_object o = *old;
	struct cl_column *columns;

	if (old->kind != CL_VIEW)
		return ERR(ch->arena, ERRCODE_WRONG_OBJECT_TYPE,
		    "\"%.*s\" is not a view", STR_FMT(now->name));
	TRY(gw_must_own(
	    ch->stmt, ch->arena, o.u.view.owner, "view", now->name));
	TRY(gw_membership_may_replace(ch, old));
	if (now->n_columns < o.u.view.n_columns)
		return ERR(ch->arena, ERRCODE_INVALID_TABLE_DEFINITION,
		    "cannot drop columns from view");
	TRY(check_same_columns(ch, env, &o.u.view, now));
	if (now->n_columns > o.u.view.n_columns)
		TRY(check_row_type_unused(ch, &o.u.view));
	columns =
	    arena_dup(ch->own, now->columns, now->n_columns * sizeof *columns);
	for (uint32_t i = 0; i < o.u.view.n_columns; i++) {
		columns[i].comment = o.u.view.columns[i].comment;
		columns[i].acl = o.u.view.columns[i].acl;
		columns[i].default_sql = o.u.view.columns[i].default_sql;
		columns[i].default_types = o.u.view.columns[i].default_types;
		columns[i].n_default_types =
		    o.u.view.columns[i].n_default_types;
	}
	o.u.view.options = now->options;
	o.u.view.columns = columns;
	o.u.view.n_columns = now->n_columns;
	o.u.view.definition = now->definition;
	TRY(gw_dependencies_check(ch->arena, ch->catalog, &o));
	cl_ddl_replace(ch->ddl, &o);
	return NULL;
}

static struct err *
decide_create(struct gw_change *ch, void *arg)
{
	const struct create *c = arg;
	const struct cl_view *v = c->view;
	const struct cl_object *old =
	    cl_find_relation(ch->catalog, v->schema, v->name);
	struct cl_object o = {.kind = CL_VIEW, .u.view = *v};

	if (old && c->replace)
		return replace_view(ch, c->env, old, v);
	TRY(view_name_free(ch, v->schema, v->name));
	o.id = o.u.view.id = cl_ddl_ids_in(ch->ddl, v->schema, 1);
	TRY(gw_dependencies_check(ch->arena, ch->catalog, &o));
	gw_grant_initial(ch, &o);
	cl_ddl_create(ch->ddl, &o);
	return NULL;
}

struct err *
gw_ddl_create_view(struct gw_stmt *s, struct arena *a,
    const struct sql_env *env, const struct cl_view *view, bool replace)
{
	struct create c = {view, replace, env};

	return gw_change_run(s, a, decide_create, &c);
}
