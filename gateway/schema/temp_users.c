#include "gateway/schema/temp_users.h"

#include "gateway/schema/users.h"
#include "gateway/worker/worker.h"
#include "sql/bind/new_refusal.h"
#include "sql/bind/user_type.h"
#include "sql/print/print_object.h"

/* A program of release 0.5.0 would only get a warning, which is not worth a
 * wait in each change of a table. */
bool
gw_temp_users_any(struct gw_stmt *s, struct arena *a, const struct sql_env *env,
    const struct cl_object *const *objects, uint32_t n)
{
	struct gw_user_wait w = {.stmt = s, .arena = a};
	bool relations;

	if (!s->worker->relay || !gw_has_level(s, CL_FEATURE_TEMP_TYPE_USERS))
		return false;
	relations = !sql_session_is_for_11(a, env);
	for (uint32_t i = 0; i < n; i++) {
		enum cl_kind kind = objects[i]->kind;

		if (kind == CL_TYPE ||
		    (relations && (kind == CL_TABLE || kind == CL_VIEW)))
			gw_users_add(&w,
			    ex_user_type_id(sql_type_oid(objects[i])),
			    GW_STORES_TYPE);
	}
	return gw_users_any(&w);
}

struct err *
gw_temp_users_check_retype(struct gw_stmt *s, struct arena *a,
    const struct sql_env *env, const struct cl_object *o)
{
	if (!gw_temp_users_any(s, a, env, &o, 1))
		return NULL;
	return sql_refuse_or_warn(a, env,
	    err_detail(ERR(a, ERRCODE_FEATURE_NOT_SUPPORTED,
			   "cannot alter %s because a column uses it",
			   sql_describe_object(a, env->catalog, env, o)),
		GW_TEMP_USER_DETAIL));
}
