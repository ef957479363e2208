/* obj_description, col_description and shobj_description. */
#include "gateway/system/objects.h"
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
	struct gw_class c = gw_class_of(a, env, oid);
	const struct cl_object *owner;
	const struct cl_check *check;

	if (c.kind == 'i')
		return sql_pkey_table(oid) ? c.table->pkey_comment
					   : c.index->constraint_comment;
	check = sql_check_by_oid(env->catalog, oid, &owner);
	return check ? check->comment
		     : comment_of(gw_foreign_by_oid(env->catalog, oid));
}

static struct str
of_type(struct arena *a, const struct sql_env *env, uint32_t oid)
{
	const struct cl_object *o = sql_type_object(env->catalog, oid);

	(void)a;
	return o && o->kind == CL_TYPE && sql_type_oid(o) == oid ? o->comment
								 : STR_NONE;
}

static const struct source {
	const char *catalog;
	bool shared;
	enum cl_kind kind; /* of an object whose id is its OID, or: */
	struct str (*find)(struct arena *, const struct sql_env *, uint32_t);
} sources[] = {
    {"pg_class", .find = of_class},
    {"pg_constraint", .find = of_constraint},
    {"pg_type", .find = of_type},
    {"pg_proc", .kind = CL_ROUTINE},
    {"pg_namespace", .kind = CL_SCHEMA},
    {"pg_extension", .kind = CL_EXTENSION},
    {"pg_policy", .kind = CL_POLICY},
    {"pg_trigger", .kind = CL_TRIGGER},
    {"pg_database", true, CL_DATABASE, NULL},
    {"pg_authid", true, CL_ROLE, NULL},
};

/* Without a second argument, any catalog may have the OID. */
static struct err *
describe(const struct ex_ctx *ctx, const struct val *args, uint32_t n,
    bool shared, struct val *out)
{
	uint32_t oid = (uint32_t)args[0].u.i;
	struct gw_caller call;

	TRY(gw_caller_of(ctx, &call));
	for (size_t i = 0; out->null && i < sizeof sources / sizeof *sources;
	     i++) {
		const struct source *s = &sources[i];
		struct str text;

		if (s->shared != shared ||
		    (n == 2 && !str_eq(args[1].u.s, str_c(s->catalog))))
			continue;
		text = s->find
			   ? s->find(ctx->arena, &call.env, oid)
			   : comment_of(cl_find(call.catalog, s->kind, oid));
		if (text.len)
			ex_set_str(out, arena_str(ctx->arena, text));
	}
	return NULL;
}

BODY(obj_description)
{
	return describe(ctx, args, n, false, out);
}

BODY(shobj_description)
{
	return describe(ctx, args, n, true, out);
}

BODY(col_description)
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
