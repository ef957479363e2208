#include "gateway/schema/placing.h"

#include "cluster/zones.h"
#include "gateway/schema/ddl_int.h"
#include "gateway/worker/worker.h"

/* Whether the zone has a node that the table can use. */
static bool
has_node(struct arena *a, const struct cl_catalog *c,
    const struct gw_placing *how, struct str zone)
{
	for (uint32_t i = 0; i < how->n_nodes; i++) {
		const struct cl_object *m = gw_member_find(c, how->nodes[i]);

		if (m && str_eq(m->u.member.zone, zone))
			return true;
	}
	return !how->n_nodes &&
	       cl_zones_nodes(c, cl_zones_add(a, STR(""), zone));
}

static struct err *
check_zone(struct arena *a, const struct cl_catalog *c,
    const struct gw_placing *how, struct str zone)
{
	if (has_node(a, c, how, zone))
		return NULL;
	if (how->n_nodes)
		return ERR(a, ERRCODE_INVALID_PARAMETER_VALUE,
		    "none of the table's nodes is in zone \"%.*s\"",
		    STR_FMT(zone));
	return err_hint(ERR(a, ERRCODE_UNDEFINED_OBJECT,
			    "zone \"%.*s\" has no nodes", STR_FMT(zone)),
	    "SHOW CLUSTER lists the nodes' zones. Witnesses and nodes that are "
	    "being removed do not count.");
}

struct err *
gw_placing_check_zones(
    struct arena *a, const struct cl_catalog *c, const struct gw_placing *how)
{
	unsigned own = gw_placing_given(how) & ~how->inherited;
	struct str list = how->zones, zone;

	while ((own & GW_PLACE_ZONES) && cl_zones_next(&list, &zone))
		TRY(check_zone(a, c, how, zone));
	if (own & GW_PLACE_LEADER_ZONE)
		TRY(check_zone(a, c, how, how->leader_zone));
	if (how->zones.len && how->leader_zone.len &&
	    !cl_zones_have(how->zones, how->leader_zone))
		return err_hint(
		    ERR(a, ERRCODE_INVALID_PARAMETER_VALUE,
			"leader zone \"%.*s\" is not one of the table's zones",
			STR_FMT(how->leader_zone)),
		    "Change both options together, or reset one of them.");
	return NULL;
}

static void
warn(struct gw_stmt *s, struct err *e, const char *detail)
{
	e->severity = ERR_WARNING;
	if (s->ops->notice)
		s->ops->notice(s->ops->notice_arg, err_detail(e, "%s", detail));
}

void
gw_placing_warn(struct gw_stmt *s, struct arena *a, struct str table,
    const struct gw_placing *how)
{
	const struct cl_catalog *c = gw_catalog_now(s->worker->catalog);
	uint32_t nodes = cl_zones_nodes(c, how->zones);
	uint32_t wanted = how->replication ? how->replication
					   : cl_catalog_cluster(c)->replication;
	bool leads =
	    !how->leader_zone.len || has_node(a, c, how, how->leader_zone);

	if (how->zones.len && !nodes)
		warn(s,
		    ERR(a, ERRCODE_WARNING,
			"the zones of table \"%.*s\" have no nodes",
			STR_FMT(table)),
		    "The table is stored outside its zones until a node joins "
		    "them.");
	else if (how->zones.len && nodes < wanted)
		warn(s,
		    ERR(a, ERRCODE_WARNING,
			"table \"%.*s\" gets only %u of %u replicas",
			STR_FMT(table), nodes, wanted),
		    "Its zones have no more nodes.");
	if (!leads)
		warn(s,
		    ERR(a, ERRCODE_WARNING,
			"table \"%.*s\" has no node in its leader zone "
			"\"%.*s\"",
			STR_FMT(table), STR_FMT(how->leader_zone)),
		    "Its leaders are in other zones.");
}
