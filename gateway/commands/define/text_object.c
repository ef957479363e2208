#include "gateway/commands/define/text_object.h"

#include "expr/fts/config.h"
#include "gateway/schema/ddl_int.h"
#include "gateway/schema/depend.h"
#include "gateway/schema/membership.h"

struct err *
gw_attribute_text(
    struct arena *a, const struct sql_attribute *x, struct str *out)
{
	*out = str_c(x->option.kind == SQL_OPT_INT
			 ? arena_printf(a, "%lld", (long long)x->option.integer)
			 : x->option.text);
	if (x->option.kind == SQL_OPT_INT || x->option.text)
		return NULL;
	return ERR(
	    a, ERRCODE_SYNTAX_ERROR, "%s requires a parameter", x->option.name);
}

struct err *
gw_attribute_name(
    struct arena *a, const struct sql_attribute *x, struct sql_name *out)
{
	struct str text;

	if (x->name) {
		*out = x->name->name;
		return NULL;
	}
	TRY(gw_attribute_text(a, x, &text));
	*out = (struct sql_name){.name = arena_cstr(a, text)};
	return NULL;
}

struct err *
gw_text_object_find(struct gw_portal *p, const struct sql_define_object *name,
    const struct cl_object **out)
{
	const struct sql_define *d = p->st->stmt->u.define;
	enum cl_kind kind = d->kind == SQL_DEF_COLLATION   ? CL_COLLATION
			    : d->kind == SQL_DEF_TS_CONFIG ? CL_TS_CONFIG
							   : CL_TS_DICTIONARY;
	struct arena *a = p->arena;
	uint32_t oid;
	struct err *e =
	    sql_text_object_find(a, &p->env, kind, &name->name, &oid);

	/* The notice does not mention a collation's encoding. */
	if (e && d->if_exists && err_is(e, ERRCODE_UNDEFINED_OBJECT))
		return cl_undefined(
		    a, kind, str_c(gw_written_name(a, &name->name)));
	TRY(e);
	if ((*out = cl_find(p->env.catalog, kind, oid)))
		return NULL;
	if (oid == TS_UNACCENT_DICTIONARY && d->action == SQL_DEFINE_DROP)
		return err_hint(
		    ERR(a, ERRCODE_DEPENDENT_OBJECTS_STILL_EXIST,
			"cannot drop text search dictionary unaccent because "
			"extension unaccent requires it"),
		    "You can drop extension unaccent instead.");
	return gw_define_built_in(
	    p, arena_printf(a, "%s %s", cl_kind_name(kind),
		   sql_text_object_name(a, &p->env, kind, oid)));
}

struct change {
	struct gw_portal *p;
	const struct cl_object *object;
	gw_text_object_edit *edit;
};

/* PostgreSQL leaves a duplicate text search object to its catalog's index. */
static struct err *
duplicate(struct arena *a, const struct cl_object *o)
{
	if (o->kind == CL_COLLATION)
		return ERR(a, ERRCODE_DUPLICATE_OBJECT,
		    "collation \"%.*s\"%s already exists",
		    STR_FMT(o->u.collation.name),
		    o->u.collation.icu ? "" : " for encoding \"UTF8\"");
	return err_detail(
	    ERR(a, ERRCODE_UNIQUE_VIOLATION,
		"duplicate key value violates unique constraint \"%s\"",
		o->kind == CL_TS_CONFIG ? "pg_ts_config_cfgname_index"
					: "pg_ts_dict_dictname_index"),
	    "Key (%s)=(%.*s, %u) already exists.",
	    o->kind == CL_TS_CONFIG ? "cfgname, cfgnamespace"
				    : "dictname, dictnamespace",
	    STR_FMT(cl_object_label(o)), cl_object_parent_id(o));
}

static struct err *
decide_create(struct gw_change *ch, void *arg)
{
	const struct change *c = arg;
	struct cl_object o = *c->object;
	uint32_t schema = cl_object_parent_id(&o);
	struct sql_env env = c->p->env;

	env.catalog = ch->catalog;
	if (sql_text_object_in(&env, o.kind, schema, cl_object_label(&o)))
		return duplicate(ch->arena, &o);
	o.id = cl_ddl_ids_in(ch->ddl, schema, 1);
	TRY(gw_dependencies_check(ch->arena, ch->catalog, &o));
	cl_ddl_create(ch->ddl, &o);
	return NULL;
}

struct err *
gw_text_object_create(struct gw_portal *p, struct cl_object *o)
{
	const struct sql_define *d = p->st->stmt->u.define;
	struct err *e;

	TRY(gw_creation_schema(
	    p, &d->objects->name, false, &CL_FIELD(uint32_t, o, parent_at)));
	CL_FIELD(struct str, o, name_at) = str_c(d->objects->name.name);
	CL_FIELD(uint32_t, o, owner_at) = gw_session_info(p->session).role;
	e = gw_change_run(
	    &p->stmt, p->arena, decide_create, &(struct change){p, o, NULL});
	if (!e || !d->if_exists || !err_is(e, ERRCODE_DUPLICATE_OBJECT))
		return e;
	TRY(gw_membership_may_skip(&p->stmt, p->arena, o->kind,
	    cl_object_parent_id(o), cl_object_label(o)));
	gw_util_notice(p, ERRCODE_DUPLICATE_OBJECT, "%s, skipping", e->message);
	return NULL;
}

static struct err *
decide_alter(struct gw_change *ch, void *arg)
{
	const struct change *c = arg;
	const struct cl_object *old =
	    cl_find(ch->catalog, c->object->kind, c->object->id);
	struct cl_object o;

	if (!old)
		return cl_undefined(
		    ch->arena, c->object->kind, cl_object_label(c->object));
	o = *old;
	TRY(c->edit(c->p, &o));
	TRY(gw_dependencies_check(ch->arena, ch->catalog, &o));
	cl_ddl_replace(ch->ddl, &o);
	return NULL;
}

struct err *
gw_text_object_alter(struct gw_portal *p, gw_text_object_edit *edit)
{
	struct change c = {.p = p, .edit = edit};

	TRY(gw_define_find(p, &c.object));
	return gw_change_run(&p->stmt, p->arena, decide_alter, &c);
}
