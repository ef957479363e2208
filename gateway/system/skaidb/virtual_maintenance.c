/* skaidb.maintenance: whether each node may stop now. */
#include "cluster/may_stop.h"
#include "gateway/kv/source_int.h"
#include "gateway/system/skaidb/facts.h"
#include "gateway/system/skaidb/survey.h"
#include "gateway/system/skaidb/virtual_int.h"

/* Only ever appended. */
enum { ID, ALIAS, ADDRESS, MAY_STOP, REASON, WAITING, UNPROTECTED };

static const struct sql_virtual_column columns[] = {
    [ID] = {"id", EX_INT8},
    [ALIAS] = {"alias", EX_TEXT},
    [ADDRESS] = {"address", EX_TEXT},
    [MAY_STOP] = {"may_stop", EX_BOOL},
    [REASON] = {"reason", EX_TEXT},
    [WAITING] = {"groups_waiting", EX_INT8},
    [UNPROTECTED] = {"groups_unprotected", EX_INT8},
};

static struct err *
fill(const struct sql_virtual *t, const struct sql_env *env,
    struct sql_source *s, struct arena *a, struct sql_virtual_rows *out)
{
	struct gw_stmt *stmt = gw_source_of(s)->stmt;
	const struct cl_survey *survey =
	    gw_survey(stmt->worker, a, stmt->catalog, gw_facts_deadline(stmt));
	const struct cl_object *o;

	(void)t;
	(void)env;
	for (size_t at = 0; (o = cl_each(stmt->catalog, CL_MEMBER, &at));) {
		struct cl_stop_verdict verdict = cl_may_stop(a, survey, o->id);
		struct val *v = sql_virtual_add(out);

		v[ID] = val_count(o->id);
		v[ALIAS] = val_str(EX_TEXT, arena_str(a, o->u.member.alias));
		v[ADDRESS] = val_str(EX_TEXT, arena_str(a, o->u.member.addr));
		v[MAY_STOP] = val_bool(!verdict.reason);
		if (verdict.reason)
			v[REASON] = val_str(EX_TEXT, str_c(verdict.reason));
		v[WAITING] = val_count(verdict.waiting);
		v[UNPROTECTED] = val_count(verdict.unprotected);
		TRY(gw_stmt_breathe(stmt, a));
	}
	return NULL;
}

const struct sql_virtual gw_virtual_maintenance = {
    "skaidb", "maintenance", GW_COLUMNS(columns), fill};
