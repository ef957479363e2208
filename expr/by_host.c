#include "expr/by_host.h"

#include "expr/datetime/zone_abbrev.h"
#include "expr/datetime/zone_rules.h"
#include "expr/extension/extension.h"
#include "expr/func.h"
#include "expr/property.h"

static bool
has_property_ev(const struct expr *e, void *arg)
{
	return e->node == EX_CALL &&
	       e->u.func->properties & *(const unsigned *)arg;
}

static bool
holds_geography(uint32_t type)
{
	return type == EX_GEOGRAPHY || ex_type_elem(type) == EX_GEOGRAPHY;
}

/* Trigonometry computes the box of a new geography. The casts from text and
 * between arrays serve all types, so they cannot have the property. */
static bool
by_host_ev(const struct expr *e, void *arg)
{
	(void)arg;
	return has_property_ev(e, &(unsigned){EX_BY_HOST | EX_SANDBOXED}) ||
	       (e->node == EX_CALL && e->n_args == 1 &&
		   holds_geography(e->type) &&
		   !holds_geography(e->args[0]->type));
}

bool
ex_is_by_host(const struct expr *e)
{
	return e && ex_any_node(e, by_host_ev, NULL);
}

bool
ex_is_sandboxed(const struct expr *e)
{
	return e && ex_any_node(e, has_property_ev, &(unsigned){EX_SANDBOXED});
}

/* The immutable functions that take the name of a zone. */
static const struct {
	uint32_t func, arg;
} zone_arguments[] = {
    {1159, 0}, /* timezone(text, timestamptz) */
    {2069, 0}, /* timezone(text, timestamp) */
    {6222, 2}, /* date_add */
    {6273, 2}, /* date_subtract */
};

/* The answer must not depend on this host's files. */
static bool
is_fixed_zone(struct str name)
{
	const struct dt_abbrev *abbrev = dt_abbrev_find(name);
	struct dt_posix rule = {0};

	if (abbrev)
		return !abbrev->zone;
	if (memchr(name.p, '/', name.len))
		return str_ieq(name, STR("Etc/UTC"));
	return dt_posix_parse(name, &rule) && !rule.has_daylight;
}

static bool
reads_rules_ev(const struct expr *e, void *arg)
{
	const size_t n = sizeof zone_arguments / sizeof *zone_arguments;

	(void)arg;
	for (size_t i = 0; e->node == EX_CALL && i < n; i++) {
		const struct expr *zone;

		if (e->u.func->stored ||
		    e->u.func->id != zone_arguments[i].func)
			continue;
		zone = e->args[zone_arguments[i].arg];
		return zone->node != EX_CONST ||
		       !(zone->u.con.null || !zone->u.con.u.s.len ||
			   is_fixed_zone(zone->u.con.u.s));
	}
	return false;
}

bool
ex_reads_zone_rules(const struct expr *e)
{
	return e && ex_any_node(e, reads_rules_ev, NULL);
}
