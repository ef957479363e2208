/* The functions of the extension amcheck. */
#include "base/guard.h"
#include "cluster/oid.h"
#include "cluster/roles.h"
#include "expr/index.h"
#include "gateway/kv/index_check.h"
#include "gateway/system/caller.h"
#include "gateway/system/pg_catalog/class.h"

static struct err *
unsupported(struct arena *a, struct str name, const char *kind)
{
	return err_detail(ERR(a, ERRCODE_FEATURE_NOT_SUPPORTED,
			      "cannot check index \"%.*s\"", STR_FMT(name)),
	    "%s has no entries on the nodes.", kind);
}

/* `o` is the index, or the table of a primary key. */
static struct err *
check_target(struct arena *a, const struct gw_caller *call,
    const struct cl_object *o, struct str name)
{
	const struct cl_index *x = o->kind == CL_INDEX ? &o->u.index : NULL;
	const struct cl_table *t =
	    x ? cl_catalog_table(call->catalog, x->table) : &o->u.table;

	if (!cl_role_has_privileges_in(
		call->catalog, call->env.database, call->env.role, t->owner))
		return ERR(a, ERRCODE_INSUFFICIENT_PRIVILEGE,
		    "must be owner of index %.*s", STR_FMT(name));
	if (cl_id_is_temp(t->id))
		return unsupported(a, name, "An index of a temporary table");
	if (t->partitioning.strategy)
		return unsupported(a, name, "A partitioned index");
	if (x && !ex_index_is_stored(x) && !x->inverted && !x->entries)
		return unsupported(a, name, "An index of this kind");
	return NULL;
}

/* The further arguments ask for checks that are always made. */
BODY(index_check)
{
	uint32_t oid = (uint32_t)args[0].u.i, keyed = sql_pkey_table(oid);
	struct arena *a = ctx->arena;
	struct gw_pg_class relation = {0};
	struct guard_frame *guard;
	const struct cl_object *o;
	struct gw_session *s;
	struct gw_caller call;
	struct err *e;

	UNUSED(n);
	TRY(gw_running_session(ctx, &s));
	TRY(gw_caller_of(ctx, &call));
	/* pg_class hides some indexes, but they have names. */
	if (!gw_class_by_oid(&call.env, oid, &relation) && !relation.index)
		return ERR(a, ERRCODE_UNDEFINED_TABLE,
		    "could not open relation with OID %u", oid);
	o = cl_relation_by_oid(call.catalog, keyed ? keyed : oid);
	if (!o || o->kind != (keyed ? CL_TABLE : CL_INDEX))
		return ERR(a, ERRCODE_WRONG_OBJECT_TYPE,
		    "\"%.*s\" is not an index", STR_FMT(relation.name));
	TRY(check_target(a, &call, o, relation.name));
	ex_set_str(out, STR(""));
	/* Requests in flight must not be abandoned. */
	guard = guard_suspend();
	e = gw_index_check(gw_session_stmt(s), a, keyed ? keyed : oid,
	    keyed != 0, arena_str(a, relation.name));
	guard_resume(guard);
	return e;
}

#define CHECK_HEAD(id, name, ...)                                              \
	FN_HEAD(id, "amcheck." name, EX_VOID, EX_REGCLASS, ##__VA_ARGS__),     \
	    .fn = index_check, .strict = true, .volatility = EX_VOLATILE

static const struct ex_func funcs[] = {
    {CHECK_HEAD(2160000, "bt_index_check"), FN_NAMES("index")},
    {CHECK_HEAD(2160001, "bt_index_check", EX_BOOL),
	FN_NAMES("index", "heapallindexed")},
    {CHECK_HEAD(2160002, "bt_index_check", EX_BOOL, EX_BOOL),
	FN_NAMES("index", "heapallindexed", "checkunique")},
    {CHECK_HEAD(2160003, "bt_index_parent_check"), FN_NAMES("index")},
    {CHECK_HEAD(2160004, "bt_index_parent_check", EX_BOOL),
	FN_NAMES("index", "heapallindexed")},
    {CHECK_HEAD(2160005, "bt_index_parent_check", EX_BOOL, EX_BOOL),
	FN_NAMES("index", "heapallindexed", "rootdescend")},
    {CHECK_HEAD(2160006, "bt_index_parent_check", EX_BOOL, EX_BOOL, EX_BOOL),
	FN_NAMES("index", "heapallindexed", "rootdescend", "checkunique")},
};
GW_FUNCTIONS(amcheck);
