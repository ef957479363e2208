/* CREATE INDEX, and ALTER INDEX ... RENAME. */
#include "gateway/commands/create.h"
#include "gateway/worker/access.h"

/* ---- CREATE ---- */

/* What the grammar takes and this release does not. */
static struct err *
refuse_features(struct gw_portal *p, const struct sql_create_index *ci)
{
	if (ci->n_including)
		return err_at(ERR(p->arena, ERRCODE_FEATURE_NOT_SUPPORTED,
				  "INCLUDE is not supported yet"),
		    ci->table.position);
	TRY(gw_check_method(p->arena, ci->method, "INDEX"));
	return gw_check_index(p->arena, &ci->options, ci->tablespace);
}

static struct err *
find_table(
    struct gw_portal *p, const struct sql_name *n, const struct cl_table **out)
{
	const struct cl_object *o;
	struct err *e = sql_find_relation(p->arena, &p->env, n, &o);

	*out = NULL;
	if (e) {
		e->position = 0;
		return e;
	}
	if (o->kind != CL_TABLE)
		return err_detail(
		    ERR(p->arena, ERRCODE_WRONG_OBJECT_TYPE,
			"cannot create index on relation \"%s\"", n->name),
		    "This operation is not supported for %s.",
		    gw_kind_plural(o->kind));
	*out = &o->u.table;
	return gw_must_own(
	    &p->stmt, p->arena, (*out)->owner, "table", (*out)->name);
}

struct err *
gw_util_index(struct gw_session *s, struct gw_portal *p)
{
	const struct sql_create_index *ci = p->st->stmt->u.create_index;
	struct cl_index index = {.id = 0};
	struct gw_index_def def = {
	    .index = &index, .if_not_exists = ci->if_not_exists};
	const struct cl_table *t;
	struct str *parts;
	bool created;

	(void)s;
	TRY(find_table(p, &ci->table, &t));
	TRY(refuse_features(p, ci));
	TRY(sql_bind_index(p->arena, &p->env, t, ci, &index, &parts));
	def.parts = parts;
	def.name = ci->name ? str_c(ci->name) : STR_NONE;
	TRY(gw_ddl_create_index(&p->stmt, p->arena, &def, &created));
	if (!created)
		gw_util_notice(p, ERRCODE_DUPLICATE_TABLE,
		    "relation \"%s\" already exists, skipping", ci->name);
	return NULL;
}

/* ---- RENAME ---- */

struct err *
gw_util_rename_index(struct gw_portal *p)
{
	const struct sql_rename *r = &p->st->stmt->u.rename;
	const struct cl_object *o;
	const struct cl_table *t;

	TRY(gw_util_find(p, &r->name, r->if_exists, &o));
	if (!o)
		return NULL;
	if (o->kind != CL_INDEX)
		return ERR(p->arena, ERRCODE_WRONG_OBJECT_TYPE,
		    "\"%s\" is not an index", r->name.name);
	t = cl_catalog_table(p->env.catalog, o->u.index.table);
	TRY(gw_must_own(
	    &p->stmt, p->arena, t ? t->owner : 0, "index", o->u.index.name));
	return gw_ddl_rename_index(&p->stmt, p->arena, o->id, str_c(r->to));
}
