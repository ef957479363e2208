#include "gateway/system/pg_catalog/user_operators.h"

#include "cluster/catalog_kind.h"
#include "gateway/system/objects.h"
#include "sql/bind/operator.h"

static void
set_link(struct gw_fill *f, const char *column, uint32_t oid)
{
	struct sql_operator other;

	if (sql_operator_by_oid(f->env, oid, &other))
		gw_set_int(f, column, oid);
}

struct err *
gw_fill_user_operators(struct gw_fill *f)
{
	const struct cl_object *o;

	for (size_t at = 0; (o = cl_each(f->catalog, CL_OPERATOR, &at));) {
		const struct cl_operator *op = &o->u.op;

		if (!cl_object_shown_in(f->catalog, o, f->env->database))
			continue;
		gw_set_int(f, "oid", o->id);
		gw_set_str(f, "oprname", op->name);
		gw_set_int(f, "oprnamespace", op->schema);
		gw_set_int(f, "oprowner", op->owner);
		gw_set_char(f, "oprkind", op->args[0] ? 'b' : 'l');
		gw_set_bool(f, "oprcanmerge", op->merges);
		gw_set_bool(f, "oprcanhash", op->hashes);
		gw_set_int(f, "oprleft", op->args[0]);
		gw_set_int(f, "oprright", op->args[1]);
		gw_set_int(f, "oprresult", op->result);
		set_link(f, "oprcom", op->commutator);
		set_link(f, "oprnegate", op->negator);
		gw_set_int(f, "oprcode", cl_callee_oid(&op->function));
		gw_set_int(f, "oprrest", op->restriction);
		gw_set_int(f, "oprjoin", op->join);
		TRY(gw_emit(f));
	}
	return NULL;
}

struct err *
gw_fill_user_casts(struct gw_fill *f)
{
	const struct cl_object *o;

	for (size_t at = 0; (o = cl_each(f->catalog, CL_CAST, &at));) {
		const struct cl_cast *k = &o->u.cast;

		if (!cl_object_shown_in(f->catalog, o, f->env->database))
			continue;
		gw_set_int(f, "oid", o->id);
		gw_set_int(f, "castsource", k->source);
		gw_set_int(f, "casttarget", k->target);
		gw_set_int(f, "castfunc", cl_callee_oid(&k->function));
		gw_set_char(f, "castcontext", (char)k->context);
		gw_set_char(f, "castmethod", (char)k->method);
		TRY(gw_emit(f));
	}
	return NULL;
}

BODY(operator_is_visible)
{
	struct sql_operator op;
	struct gw_caller call;

	UNUSED(n);
	TRY(gw_caller_of(ctx, &call));
	if (sql_operator_by_oid(&call.env, (uint32_t)args[0].u.i, &op))
		ex_set_bool(out,
		    sql_operator_is_visible(ctx->arena, &call.env, &op, true));
	return NULL;
}

/* RESTRICT and JOIN of an operator name these selectivity estimators. SQL
 * cannot call them, because it has no values of type internal. */
#define ESTIMATORS(stem, id, join_id)                                          \
	FN_STABLE(id, stem "sel", gw_no_such_object, EX_FLOAT8, EX_INTERNAL,   \
	    EX_OID, EX_INTERNAL, EX_INT4),                                     \
	    FN_STABLE(join_id, stem "joinsel", gw_no_such_object, EX_FLOAT8,   \
		EX_INTERNAL, EX_OID, EX_INTERNAL, EX_INT2, EX_INTERNAL)

static const struct ex_func funcs[] = {
    FN_STABLE(
	2082, "pg_operator_is_visible", operator_is_visible, EX_BOOL, EX_OID),
    ESTIMATORS("eq", 101, 105),
    ESTIMATORS("neq", 102, 106),
    ESTIMATORS("scalarlt", 103, 107),
    ESTIMATORS("scalargt", 104, 108),
    ESTIMATORS("area", 139, 140),
    ESTIMATORS("scalarle", 336, 386),
    ESTIMATORS("scalarge", 337, 398),
    ESTIMATORS("position", 1300, 1301),
    ESTIMATORS("cont", 1302, 1303),
    ESTIMATORS("iclike", 1814, 1816),
    ESTIMATORS("icnlike", 1815, 1817),
    ESTIMATORS("regexeq", 1818, 1824),
    ESTIMATORS("like", 1819, 1825),
    ESTIMATORS("icregexeq", 1820, 1826),
    ESTIMATORS("regexne", 1821, 1827),
    ESTIMATORS("nlike", 1822, 1828),
    ESTIMATORS("icregexne", 1823, 1829),
    ESTIMATORS("prefix", 3437, 3438),
    ESTIMATORS("network", 3560, 3561),
    ESTIMATORS("tsmatch", 3686, 3687),
    ESTIMATORS("arraycont", 3817, 3818),
    ESTIMATORS("matching", 5040, 5041),
};
GW_FUNCTIONS(user_operators);
