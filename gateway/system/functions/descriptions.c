/* obj_description, col_description and shobj_description. */
#include "cluster/catalog_kind.h"
#include "gateway/largeobject/object.h"
#include "gateway/schema/not_null.h"
#include "gateway/system/describing.h"
#include "gateway/system/objects.h"
#include "gateway/system/pg_catalog/triggers.h"
#include "sql/bind/user_type.h"

static struct str
comment_of(const struct cl_object *o)
{
	return o ? o->comment : STR_NONE;
}

static struct str
of_class(struct arena *a, const struct sql_env *env, uint32_t oid)
{
	struct gw_class c = gw_class_of(a, env, oid);

	if (c.kind == 'i' && sql_pkey_table(oid))
		return c.table->pkey_index_comment;
	return c.kind == 'c' ? STR_NONE : comment_of(c.object);
}

static struct str
of_constraint(struct arena *a, const struct sql_env *env, uint32_t oid)
{
	uint32_t index = sql_key_index(env->catalog, oid);
	struct gw_class c = gw_class_of(a, env, index);
	const struct cl_object *owner;
	const struct gw_not_null *not_null;
	const struct cl_check *check;

	if (c.kind == 'i')
		return sql_pkey_table(index) ? c.table->pkey_comment
					     : c.index->constraint_comment;
	owner = cl_find(env->catalog, CL_TRIGGER, oid - 1);
	if (owner && gw_trigger_constraint_oid(&owner->u.trigger) == oid)
		return owner->u.trigger.constraint_comment;
	if ((not_null = gw_table_not_null_by_oid(a, env, oid, &c.table)))
		return not_null->comment;
	check = sql_check_by_oid(env->catalog, oid, &owner);
	return check ? check->comment
		     : comment_of(gw_foreign_by_oid(env->catalog, oid));
}

static struct str
of_type(const struct sql_env *env, uint32_t oid)
{
	const struct cl_object *o = sql_type_object(env->catalog, oid);

	for (enum cl_derived_type d = 0; o && d < CL_DERIVED_TYPES; d++)
		if (sql_derived_type(o, d) == oid)
			return cl_type_comment(o, d);
	return o && o->kind == CL_TYPE && sql_type_oid(o) == oid ? o->comment
								 : STR_NONE;
}

/* Three catalogs also have rows that are no objects of their own. */
static struct str
of_kind(
    struct arena *a, const struct sql_env *env, enum cl_kind kind, uint32_t oid)
{
	if (kind == CL_TABLE)
		return of_class(a, env, oid);
	if (kind == CL_FOREIGN)
		return of_constraint(a, env, oid);
	return kind == CL_TYPE ? of_type(env, oid)
			       : comment_of(cl_find(env->catalog, kind, oid));
}

/* Without a second argument, any catalog may have the OID. */
static struct err *
describe(const struct ex_ctx *ctx, const struct val *args, uint32_t n,
    bool shared, struct val *out)
{
	uint32_t oid = (uint32_t)args[0].u.i;
	struct gw_caller call;

	TRY(gw_caller_of(ctx, &call));
	if (!shared && n == 2 && str_eq(args[1].u.s, STR("pg_largeobject")))
		return gw_lo_get_comment(call.session, ctx->arena, oid, out);
	CL_EACH_KIND (kind) {
		const struct cl_kind_info *k = &cl_kinds[kind];
		struct str text;

		if (!out->null || !k->catalog || cl_name_kind(kind) != kind ||
		    shared != !k->parent ||
		    (n == 2 && !str_eq(args[1].u.s, str_c(k->catalog_name))))
			continue;
		text = of_kind(ctx->arena, &call.env, kind, oid);
		if (text.len)
			ex_set_str(out, arena_str(ctx->arena, text));
	}
	return NULL;
}

SNAPSHOT_BODY(obj_description)
{
	return describe(ctx, args, n, false, out);
}

SNAPSHOT_BODY(shobj_description)
{
	return describe(ctx, args, n, true, out);
}

SNAPSHOT_BODY(col_description)
{
	uint32_t oid = (uint32_t)args[0].u.i;
	const struct cl_column *column;
	struct gw_caller call;
	struct gw_class c;
	struct str text;

	UNUSED(n);
	TRY(gw_caller_of(ctx, &call));
	c = gw_class_of(ctx->arena, &call.env, oid);
	column = gw_class_column(&c, args[1].u.i);
	text = column        ? column->comment
	       : args[1].u.i ? STR_NONE
			     : of_class(ctx->arena, &call.env, oid);
	if (text.len)
		ex_set_str(out, arena_str(ctx->arena, text));
	return NULL;
}

static const struct ex_func funcs[] = {
    FN_STABLE(
	1215, "obj_description", obj_description, EX_TEXT, EX_OID, EX_NAME),
    FN_STABLE(1348, "obj_description", obj_description, EX_TEXT, EX_OID),
    FN_STABLE(
	1993, "shobj_description", shobj_description, EX_TEXT, EX_OID, EX_NAME),
    FN_STABLE(
	1216, "col_description", col_description, EX_TEXT, EX_OID, EX_INT4),
};
GW_FUNCTIONS(descriptions);
