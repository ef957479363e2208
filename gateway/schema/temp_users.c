#include "gateway/schema/temp_users.h"

#include "base/mutate.h"
#include "gateway/schema/users.h"
#include "gateway/worker/worker.h"
#include "sql/bind/new_refusal.h"
#include "sql/bind/user_type.h"
#include "sql/print/print_object.h"

/* A program of release 0.5.0 would only get a warning, which is not worth a
 * wait in each change of a table, or a wait for a silent worker. A change of a
 * table does not wait for that worker here, because skaidb.ddl_wait and
 * lock_timeout limit its waits. */
struct err *
gw_temp_users_find(struct gw_stmt *s, struct arena *a,
    const struct sql_env *env, const struct cl_object *const *objects,
    uint32_t n, bool *found)
{
	struct gw_user_wait w = {.stmt = s, .arena = a};
	bool refuses, waits = false;

	*found = false;
	if (!s->worker->relay || !gw_has_level(s, CL_FEATURE_TEMP_TYPE_USERS) ||
	    mutate("temp_users_unasked"))
		return NULL;
	refuses = !sql_session_is_for_11(a, env);
	for (uint32_t i = 0; i < n; i++) {
		enum cl_kind kind = objects[i]->kind;

		if (kind == CL_TYPE ||
		    (refuses && (kind == CL_TABLE || kind == CL_VIEW)))
			gw_users_add_type(
			    &w, ex_user_type_id(sql_type_oid(objects[i])));
		waits |= refuses && kind == CL_TYPE;
	}
	if (w.n && waits && !mutate("temp_users_asked_briefly"))
		return gw_users_ask_all(&w, found);
	*found = gw_users_any(&w);
	return NULL;
}

struct err *
gw_temp_users_check_retype(struct gw_stmt *s, struct arena *a,
    const struct sql_env *env, const struct cl_object *o)
{
	bool found;

	TRY(gw_temp_users_find(s, a, env, &o, 1, &found));
	if (!found)
		return NULL;
	return sql_refuse_or_warn(a, env,
	    err_detail(ERR(a, ERRCODE_FEATURE_NOT_SUPPORTED,
			   "cannot alter %s because a column uses it",
			   sql_describe_object(a, env->catalog, env, o)),
		GW_TEMP_USER_DETAIL));
}
