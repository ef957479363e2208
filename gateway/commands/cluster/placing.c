#include "gateway/commands/cluster/placing.h"

#include "cluster/zones.h"
#include "gateway/commands/command.h"
#include "gateway/schema/ddl_int.h"
#include "gateway/worker/worker.h"

unsigned
gw_placing_option(const char *name)
{
	return !strcmp(name, "replication")   ? GW_PLACE_REPLICATION
	       : !strcmp(name, "nodes")       ? GW_PLACE_NODES
	       : !strcmp(name, "zones")       ? GW_PLACE_ZONES
	       : !strcmp(name, "leader_zone") ? GW_PLACE_LEADER_ZONE
					      : 0;
}

unsigned
gw_placing_given(const struct gw_placing *how)
{
	return (how->replication ? GW_PLACE_REPLICATION : 0) |
	       (how->n_nodes ? GW_PLACE_NODES : 0) |
	       (how->zones.len ? GW_PLACE_ZONES : 0) |
	       (how->leader_zone.len ? GW_PLACE_LEADER_ZONE : 0);
}

struct gw_placing
gw_placing_of(struct arena *a, const struct cl_placement *p)
{
	struct gw_placing how = {0};
	struct str *nodes;

	if (!p)
		return how;
	how.replication = p->kind == CL_PLACE_REPLICATION ? p->replication : 0;
	how.nodes = nodes = NEW_N(a, struct str, p->n_pins + 1);
	how.n_nodes = p->n_pins;
	for (uint32_t i = 0; i < p->n_pins; i++)
		nodes[i] = str_c(arena_printf(a, "%u", p->pins[i]));
	how.zones = arena_str(a, p->zones);
	how.leader_zone = arena_str(a, p->leader_zone);
	how.inherited = gw_placing_given(&how);
	return how;
}

struct gw_placing
gw_placing_of_table(
    struct arena *a, const struct cl_catalog *c, const struct cl_table *t)
{
	return gw_placing_of(
	    a, cl_catalog_placement(c, t->goes_to ? t->goes_to : t->placement));
}

struct gw_placing
gw_placing_over(struct gw_placing own, struct gw_placing base)
{
	const unsigned unpinned = GW_PLACE_REPLICATION | GW_PLACE_ZONES;
	unsigned given = gw_placing_given(&own), kept = ~(given | own.reset);

	if (given & unpinned)
		kept &= ~GW_PLACE_NODES;
	if (given & GW_PLACE_NODES)
		kept &= ~unpinned;
	if (kept & GW_PLACE_REPLICATION)
		own.replication = base.replication;
	if (kept & GW_PLACE_NODES) {
		own.nodes = base.nodes;
		own.n_nodes = base.n_nodes;
	}
	if (kept & GW_PLACE_ZONES)
		own.zones = base.zones;
	if (kept & GW_PLACE_LEADER_ZONE)
		own.leader_zone = base.leader_zone;
	own.inherited |= base.inherited & kept;
	own.reset |= base.reset;
	return own;
}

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

struct err *
gw_placing_check_restored(struct gw_portal *p, const struct cl_catalog *c,
    struct str table, struct str zones)
{
	const char *consent = gw_setting_get(
	    gw_session_settings(p->session), "skaidb.restore_outside_zones");

	if (!cl_zones_are_elsewhere(c, zones) || strcmp(consent, "on") == 0)
		return NULL;
	zones = cl_zones_text(p->arena, zones);
	return err_hint(
	    ERR(p->arena, ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE,
		"table \"%.*s\" would be restored outside its zones (%.*s)",
		STR_FMT(table), STR_FMT(zones)),
	    "Add a node to those zones, or SET skaidb.restore_outside_zones = "
	    "on.");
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
