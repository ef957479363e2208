#include "gateway/system/skaidb/virtual_int.h"

#include <string.h>

#include "expr/datetime/datetime.h"
#include "gateway/worker/worker.h"

static const struct sql_virtual *const all[] = {&gw_virtual_backups,
    &gw_virtual_groups, &gw_virtual_maintenance, &gw_virtual_ranges,
    &gw_virtual_repairs, &gw_virtual_standbys, &gw_virtual_transactions,
    &gw_virtual_transitions, &gw_virtual_txnlog};

static bool
same(const char *a, const char *b)
{
	return a && b ? strcmp(a, b) == 0 : a == b;
}

const struct sql_virtual *
gw_virtual_find(
    struct arena *a, const struct sql_env *env, const struct sql_name *name)
{
	for (size_t i = 0; i < sizeof all / sizeof *all; i++)
		if (same(all[i]->schema, name->schema) &&
		    same(all[i]->name, name->name))
			return all[i];
	return gw_virtual_fkref(a, env, name);
}

struct val
gw_virtual_time(uint64_t unix_us)
{
	return unix_us ? val_int(EX_TIMESTAMPTZ,
			     (int64_t)unix_us - DT_UNIX_DAYS * DT_DAY)
		       : val_null(EX_TIMESTAMPTZ);
}

struct val
gw_virtual_age(const struct gw_stmt *s, cl_stamp since)
{
	struct gw_worker *w = s->worker;
	cl_stamp now =
	    gw_clock_now(gw_peers_clock(w->peers), world_mono_us(w->world));

	if (!since)
		return val_null(EX_INT8);
	return val_count(now > since ? CL_STAMP_MS(now - since) : 0);
}
