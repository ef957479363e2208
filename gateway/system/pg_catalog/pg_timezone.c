/* pg_timezone_names and pg_timezone_abbrevs, as of the transaction's start. */
#include "base/clock_zone.h"
#include "expr/datetime/zone_abbrev.h"
#include "gateway/system/relation.h"

static struct err *
emit_zone(struct gw_fill *f, const struct dt_zone *z, bool is_dst)
{
	int64_t now = f->env->ex->now_us;
	struct val offset = val_null(EX_INTERVAL);
	char abbrev[DT_ABBREV_SIZE];
	bool dst = false;

	dt_zone_abbrev(z, now, abbrev);
	ex_set_interval(&offset,
	    (struct ex_interval){
		.us = (int64_t)dt_zone_offset(z, now, &dst) * 1000000});
	gw_set_text(f, "abbrev", abbrev);
	gw_set(f, "utc_offset", offset);
	gw_set_bool(f, "is_dst", is_dst || dst);
	return gw_emit(f);
}

static struct err *
fill_names(struct gw_fill *f)
{
	struct str *names;
	uint32_t n = clock_zone_list(f->arena, &names);

	for (uint32_t i = 0; i < n; i++) {
		struct dt_zone z;

		if (!dt_zone_named(names[i], &z))
			continue;
		gw_set_str(f, "name", names[i]);
		TRY(emit_zone(f, &z, false));
	}
	return NULL;
}

static struct err *
fill_abbrevs(struct gw_fill *f)
{
	for (size_t i = 0; i < dt_abbrevs_n; i++) {
		struct dt_zone z = dt_zone_of_abbrev(&dt_abbrevs[i]);

		TRY(emit_zone(f, &z, dt_abbrevs[i].dst));
	}
	return NULL;
}

static const struct gw_relation relations[] = {
    {.oid = 12122,
	.name = "pg_timezone_abbrevs",
	.columns = "abbrev text, utc_offset interval, is_dst bool",
	.fill = fill_abbrevs,
	.rows = 200},
    {.oid = 12126,
	.name = "pg_timezone_names",
	.columns = "name text, abbrev text, utc_offset interval, is_dst bool",
	.fill = fill_names,
	.rows = 600},
};
GW_RELATIONS(timezone);
