/* ALTER CLUSTER and ALTER NODE. */
#include "base/conf.h"
#include "cluster/dead_nodes.h"
#include "cluster/entry_table.h"
#include "cluster/postgres_version.h"
#include "cluster/zones.h"
#include "gateway/commands/cluster/cluster.h"
#include "gateway/commands/cluster/declare_lost.h"
#include "gateway/kv/source_int.h"
#include "gateway/schema/ddl.h"
#include "gateway/schema/sharding.h"
#include "gateway/schema/table_options.h"
#include "gateway/schema/version.h"
#include "gateway/standby/requests.h"
#include "gateway/worker/retry.h"
#include "gateway/worker/worker.h"
#include "upgrade/gateway/upgrade.h"

/* ---- SET ---- */

#define SECOND_US 1000000

static struct err *
read_switch(struct arena *a, const struct sql_option *o, enum gw_flag *out)
{
	bool on;

	TRY(sql_option_bool(a, o, &on));
	*out = on ? GW_SET : GW_CLEAR;
	return NULL;
}

#define MAX_LAG_MIN_S 2
#define MAX_LAG_MAX_S 3600

/* Returns false unless the value is off, which gives 0, or within the bounds.
 */
static bool
read_seconds(struct arena *a, const struct sql_option *o, int64_t least,
    int64_t most, uint32_t *seconds)
{
	struct str text = STR("");
	int64_t us = 0;

	if (o->kind == SQL_OPT_STRING || o->kind == SQL_OPT_IDENT)
		text = str_c(o->text);
	else if (o->kind == SQL_OPT_INT)
		text = str_c(arena_printf(a, "%lld", (long long)o->integer));
	if (!str_ieq(text, STR("off")) &&
	    (!conf_parse_duration(text, SECOND_US, &us) ||
		us < least * SECOND_US || us / SECOND_US > most))
		return false;
	*seconds = (uint32_t)(us / SECOND_US);
	return true;
}

static struct err *
read_repair_after(
    struct arena *a, const struct sql_option *o, uint32_t *seconds)
{
	if (!read_seconds(a, o, 1, CL_REPAIR_AFTER_MAX_S, seconds))
		return err_hint(GW_OPTION_ERR(a, o,
				    "repair_after must be off, or a time "
				    "between 1 second and 365 days"),
		    "Use a whole number and one of the units s, min, h and d, "
		    "as in '10min'.");
	return NULL;
}

static struct err *
set_max_lag(struct gw_portal *p, const struct sql_options *options,
    const struct sql_option *o)
{
	uint32_t seconds;

	if (options->n > 1)
		return GW_OPTION_ERR(p->arena, o,
		    "archive_max_lag must be set in a statement of its own");
	if (!read_seconds(p->arena, o, MAX_LAG_MIN_S, MAX_LAG_MAX_S, &seconds))
		return GW_OPTION_ERR(p->arena, o,
		    "archive_max_lag must be off, or a time between 2 seconds "
		    "and 1 hour");
	return gw_request_max_lag(&p->stmt, p->arena, seconds * 1000);
}

static struct err *
read_local_index_nodes(
    struct arena *a, const struct sql_option *o, uint32_t *stored)
{
	int64_t nodes;

	TRY(sql_option_int(a, o, &nodes));
	if (nodes < 0 || nodes > CL_LOCAL_INDEX_NODES_MAX)
		return GW_OPTION_ERR(a, o,
		    "local_index_nodes must be between 0 and %u",
		    CL_LOCAL_INDEX_NODES_MAX);
	*stored = (uint32_t)nodes + 1;
	return NULL;
}

static struct err *
read_version(struct arena *a, const struct sql_option *o, uint32_t *out)
{
	int64_t version;

	TRY(sql_option_int(a, o, &version));
	if (!cl_is_postgres_version(version))
		return GW_OPTION_ERR(
		    a, o, "postgres_version must be " CL_POSTGRES_VERSIONS);
	*out = (uint32_t)version;
	return NULL;
}

static struct err *
read_option(struct arena *a, const struct sql_option *o,
    struct gw_cluster_change *change)
{
	const char *name = o->space ? "" : o->name;

	if (strcmp(name, "auto_join") == 0)
		return read_switch(a, o, &change->joins);
	if (strcmp(name, "maintenance") == 0)
		return read_switch(a, o, &change->maintenance);
	if (strcmp(name, "repair_after") == 0) {
		change->sets_repair_after = true;
		return read_repair_after(a, o, &change->repair_after_s);
	}
	if (strcmp(name, "local_index_nodes") == 0)
		return read_local_index_nodes(a, o, &change->local_index_nodes);
	if (strcmp(name, "postgres_version") == 0)
		return read_version(a, o, &change->postgres);
	if (strcmp(name, "sharding") == 0)
		return gw_sharding_read(a, o, &change->sharding);
	if (strcmp(name, "replication") != 0)
		return gw_option_unknown(a, o);
	TRY(gw_option_count(a, o, &change->replication));
	if (change->replication > CL_COPIES_MAX)
		return GW_OPTION_ERR(
		    a, o, "replication must be at most %d", CL_COPIES_MAX);
	return NULL;
}

static struct err *
set_options(struct gw_portal *p, const struct sql_options *options)
{
	struct gw_cluster_change change = {.replication = 0};

	for (uint32_t i = 0; i < options->n; i++) {
		const struct sql_option *o = &options->items[i];

		for (uint32_t k = 0; k < i; k++)
			if (strcmp(o->name, options->items[k].name) == 0)
				return gw_option_repeated(p->arena, o);
		if (!o->space && strcmp(o->name, "archive_max_lag") == 0)
			return set_max_lag(p, options, o);
		TRY(read_option(p->arena, o, &change));
	}
	if (change.postgres)
		gw_warn_of_version(
		    &p->stmt, p->arena, p->env.catalog, 0, change.postgres);
	return gw_ddl_cluster(&p->stmt, p->arena, &change);
}

/* ---- ADD NODE ---- */

/* By way of a member. */
static enum gw_result
invite_by(struct gw_portal *p, struct gw_peer *member,
    const struct cl_invite *m, struct err **out)
{
	struct cond wake;
	struct gw_call call = {.arena = p->arena, .wake = &wake};

	cond_init(&wake, p->stmt.worker->world);
	gw_call_begin(member, &call, CL_MSG_INVITE, m);
	if (gw_call_wait(&call, p->stmt.deadline_us) == GW_FAILED)
		*out = gw_source_failure(p->arena, call.failure);
	return call.result;
}

static bool
is_answer(enum gw_result r)
{
	return r == GW_OK || r == GW_FAILED;
}

/* Repeats the request for a moment, because a node that has just started may be
 * changing its address, and a failed connection pauses before it is retried. */
static struct err *
invite(struct gw_portal *p, const struct cl_invite *m)
{
	struct gw_worker *w = p->stmt.worker;
	uint64_t begun_us = world_mono_us(w->world);
	enum gw_result r = GW_NOT_SENT;
	struct err *e = NULL;
	bool passed_on = false; /* perhaps */
	unsigned tries = 0;

	do {
		struct cl_catalog *c =
		    gw_catalog_retain_now(w->catalog, p->arena);
		const struct cl_object *o;
		size_t at = 0;

		while (!is_answer(r) && (o = cl_each(c, CL_MEMBER, &at))) {
			r = invite_by(
			    p, gw_peers_member(w->peers, c, o->id), m, &e);
			passed_on |= r == GW_UNKNOWN;
		}
	} while (!is_answer(r) && !gw_retry_briefly(&p->stmt, p->arena, ++tries,
				      begun_us, "No node is reachable."));
	TRY(gw_stmt_check(&p->stmt, p->arena));
	if (r == GW_OK ||
	    (passed_on && e && err_is(e, ERRCODE_DUPLICATE_OBJECT)))
		return NULL;
	return e ? e
		 : ERR(p->arena, ERRCODE_CANNOT_CONNECT_NOW,
		       "no node of the cluster is reachable");
}

/* True if a node at this address is being removed, and a new node that waits
 * there was added. */
static bool
replaces(struct gw_portal *p, const struct cl_invite *m)
{
	const struct cl_catalog *c = gw_catalog_now(p->stmt.worker->catalog);
	const struct cl_object *o;
	size_t at = 0;

	while ((o = cl_each(c, CL_MEMBER, &at)))
		if (o->u.member.leaves && str_eq(o->u.member.addr, m->addr))
			return !invite(p, m);
	return false;
}

/* One that is being removed stays, after all. */
static struct err *
add_node(struct gw_portal *p, const struct sql_alter_cluster *c)
{
	struct cl_invite m = {
	    .addr = str_c(c->address), .alias = str_c(c->ref ? c->ref : "")};
	struct gw_catalog *catalog = p->stmt.worker->catalog;
	bool was;

	if (replaces(p, &m)) {
		(void)gw_catalog_confirm(catalog, p->stmt.deadline_us);
		return NULL;
	}
	TRY(gw_ddl_keep_node(&p->stmt, p->arena, m.addr, &was));
	if (was)
		return NULL;
	if (m.alias.len && !cl_member_named(m.alias))
		return err_at(ERR(p->arena, ERRCODE_INVALID_NAME,
				  "invalid node name \"%s\"", c->ref),
		    c->ref_position);
	if (m.addr.len > CL_NAME_MAX || !memchr(m.addr.p, ':', m.addr.len))
		return err_at(
		    ERR(p->arena, ERRCODE_INVALID_PARAMETER_VALUE,
			"invalid node address \"%s\": expected host:port",
			c->address),
		    c->address_position);
	TRY(invite(p, &m));
	/* The next statement sees it. */
	(void)gw_catalog_confirm(catalog, p->stmt.deadline_us);
	return NULL;
}

/* ---- the others ---- */

static struct err *
check_superuser(const struct gw_session *s, struct gw_portal *p)
{
	return gw_session_info(s).superuser
		   ? NULL
		   : ERR(p->arena, ERRCODE_INSUFFICIENT_PRIVILEGE,
			 "permission denied to alter the cluster");
}

static struct err *
remove_node(struct gw_portal *p, const struct sql_alter_cluster *c)
{
	TRY(gw_ddl_remove_node(&p->stmt, p->arena, str_c(c->ref)));
	gw_util_notice(p, ERRCODE_SUCCESSFUL_COMPLETION,
	    "the replicas of node \"%s\" are moving to other nodes; the "
	    "removal is complete when SHOW CLUSTER no longer lists it",
	    c->ref);
	return NULL;
}

struct err *
gw_util_cluster(struct gw_session *s, struct gw_portal *p)
{
	const struct sql_alter_cluster *c = &p->st->stmt->u.alter_cluster;

	TRY(check_superuser(s, p));
	switch (c->action) {
	case SQL_CLUSTER_SET:
		return set_options(p, &c->options);
	case SQL_CLUSTER_REMOVE_NODE:
		return remove_node(p, c);
	case SQL_CLUSTER_DECLARE_LOST:
		return gw_declare_lost(p, c);
	case SQL_CLUSTER_ADD_NODE:
		return add_node(p, c);
	case SQL_CLUSTER_FEATURE_LEVEL:
		TRY(gw_standbys_check_level(&p->stmt, p->arena, c->level));
		return gw_upgrade_raise(p, c->level);
	case SQL_CLUSTER_DEMOTE:
		return gw_request_demotion(&p->stmt, p->arena);
	case SQL_CLUSTER_PROMOTE:
	case SQL_CLUSTER_PROMOTE_WITH_LOSS:
		return gw_request_promotion(&p->stmt, p->arena,
		    c->action == SQL_CLUSTER_PROMOTE_WITH_LOSS, WORLD_FOREVER,
		    &(bool){false});
	case SQL_CLUSTER_PROMOTE_WITHOUT_ARCHIVE:
		return gw_promote_without_archive(&p->stmt, p->arena);
	case SQL_CLUSTER_REJOIN:
		return gw_request_rejoin(&p->stmt, p->arena);
	}
	UNREACHABLE();
}

struct err *
gw_util_node(struct gw_session *s, struct gw_portal *p)
{
	const struct sql_alter_node *n = &p->st->stmt->u.alter_node;

	TRY(check_superuser(s, p));
	return gw_ddl_rename_node(
	    &p->stmt, p->arena, str_c(n->ref), str_c(n->alias));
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
