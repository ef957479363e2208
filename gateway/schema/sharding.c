#include "gateway/schema/sharding.h"

#include <strings.h>

#include "gateway/schema/ddl_int.h"
#include "gateway/schema/table_options.h"

struct err *
gw_sharding_read(
    struct arena *a, const struct sql_option *o, enum gw_sharding *out)
{
	const char *text;

	if (*out != GW_SHARDING_DEFAULT)
		return gw_option_repeated(a, o);
	TRY(sql_option_text(a, o, &text));
	if (strcasecmp(text, "hash") == 0)
		*out = GW_SHARDING_HASH;
	else if (strcasecmp(text, "range") == 0)
		*out = GW_SHARDING_RANGE;
	else
		return GW_OPTION_ERR(
		    a, o, "option \"sharding\" must be 'hash' or 'range'");
	return NULL;
}

/* Returns the kind of table that cannot be ordered, or NULL. */
static const char *
never_ordered(const struct cl_table *t)
{
	bool distributed = t->n_distribute > 0;

	if (t->placement == CL_PLACEMENT_SESSION)
		return "a temporary table";
	if (t->series.window_us)
		return "a time-series table";
	if (t->open)
		return "an open table";
	for (uint32_t i = 0; i < t->n_columns; i++)
		distributed |= (t->columns[i].flags &
				   (CL_COL_DISTRIBUTES | CL_COL_DROPPED)) ==
			       CL_COL_DISTRIBUTES;
	return distributed ? "a table with distribute_by" : NULL;
}

static bool
ordered_by_default(const struct cl_catalog *c, const struct cl_table *t)
{
	return cl_catalog_cluster(c)->ordered && !never_ordered(t);
}

struct err *
gw_sharding_set(
    struct gw_change *ch, enum gw_sharding wanted, struct cl_table *t)
{
	t->ordered = wanted == GW_SHARDING_DEFAULT
			 ? ordered_by_default(ch->catalog, t)
			 : wanted == GW_SHARDING_RANGE;
	if (!t->ordered)
		return NULL;
	if (never_ordered(t))
		return ERR(ch->arena, ERRCODE_FEATURE_NOT_SUPPORTED,
		    "sharding = 'range' is not supported for %s",
		    never_ordered(t));
	return gw_need(ch->stmt->worker, ch->arena, GW_NEED_RANGE_SHARDING);
}

enum gw_sharding
gw_sharding_of(const struct cl_catalog *c, const struct cl_table *t)
{
	if (t->ordered == ordered_by_default(c, t))
		return GW_SHARDING_DEFAULT;
	return t->ordered ? GW_SHARDING_RANGE : GW_SHARDING_HASH;
}

struct str
gw_sharding_name(const struct cl_table *t)
{
	return t->ordered ? STR("range") : STR("hash");
}
