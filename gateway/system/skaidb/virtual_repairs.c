/* skaidb.repairs: the state of self-repair for each node. */
#include "cluster/dead_nodes.h"
#include "gateway/kv/source_int.h"
#include "gateway/system/skaidb/facts.h"
#include "gateway/system/skaidb/survey.h"
#include "gateway/system/skaidb/virtual_int.h"

/* Only ever appended. */
enum {
	ID,
	ALIAS,
	STATE,
	REASON,
	DOWN,
	REBUILDING,
	BLOCKED,
	AFTER,
	MAINTENANCE
};

static const struct sql_virtual_column columns[] = {
    [ID] = {"id", EX_INT8},
    [ALIAS] = {"alias", EX_TEXT},
    [STATE] = {"state", EX_TEXT},
    [REASON] = {"reason", EX_TEXT},
    [DOWN] = {"down_seconds", EX_INT8},
    [REBUILDING] = {"replicas_rebuilding", EX_INT8},
    [BLOCKED] = {"replicas_blocked", EX_INT8},
    [AFTER] = {"repair_after_seconds", EX_INT8},
    [MAINTENANCE] = {"maintenance", EX_BOOL},
};

static void
add_node(struct val *v, struct arena *a, const struct cl_survey *s,
    const struct cl_member *m)
{
	const struct cl_cluster *c = cl_catalog_cluster(cl_survey_catalog(s));
	struct cl_repair_status status = cl_repair_status(a, s, m);
	uint64_t down_us = cl_survey_down_us(s, m->id);

	v[ID] = val_count(m->id);
	v[ALIAS] = val_str(EX_TEXT, arena_str(a, m->alias));
	v[STATE] = val_str(EX_TEXT, str_c(status.state));
	if (status.reason.len)
		v[REASON] = val_str(EX_TEXT, status.reason);
	if (down_us)
		v[DOWN] = val_count(down_us / 1000000);
	v[REBUILDING] = val_count(status.rebuilding);
	v[BLOCKED] = val_count(status.blocked);
	if (c->repair_after_s)
		v[AFTER] = val_count(c->repair_after_s);
	v[MAINTENANCE] = val_bool(c->maintenance);
}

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
	TRY(gw_stmt_check(stmt, a));
	for (size_t at = 0; (o = cl_each(stmt->catalog, CL_MEMBER, &at));)
		if (!o->u.member.witness)
			add_node(sql_virtual_add(out), a, survey, &o->u.member);
	return NULL;
}

const struct sql_virtual gw_virtual_repairs = {
    "skaidb", "repairs", GW_COLUMNS(columns), fill};
