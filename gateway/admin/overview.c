/* GET /cluster: the rows of SHOW CLUSTER, the nodes' disks and resources, and
 * what an operator should know about them. It needs no quorum. */
#include "gateway/admin/call.h"

#include <jansson.h>

#include "base/metrics.h"
#include "cluster/redundancy.h"
#include "cluster/roles.h"
#include "cluster/site.h"
#include "gateway/kv/holds.h"
#include "gateway/kv/snapshot.h"
#include "gateway/system/skaidb/backup_status.h"
#include "gateway/system/skaidb/facts.h"

/* SHOW CLUSTER has just waited for the nodes that are down. */
#define WAIT_US          1000000u
#define WAIT_DOWN_US     200000u
#define DISK_LOW_PERCENT 10

static void
release(void *arg)
{
	json_decref(arg);
}

/* The value lives as long as the arena. */
static json_t *
parse(struct arena *a, struct str text)
{
	json_t *j = text.len ? json_loadb(text.p, text.len, 0, NULL) : NULL;

	arena_cleanup(a, release, j);
	return j;
}

static json_int_t
number_of(const json_t *object, const char *key)
{
	return json_integer_value(json_object_get(object, key));
}

static const char *
text_of(const json_t *object, const char *key)
{
	const char *s = json_string_value(json_object_get(object, key));

	return s ? s : "";
}

static bool
is_down(const json_t *member)
{
	return strcmp(text_of(member, "state"), "down") == 0;
}

/* How long to wait for the nodes' answers. */
static uint64_t
wait_us(const json_t *members)
{
	for (size_t i = 0; i < json_array_size(members); i++)
		if (is_down(json_array_get(members, i)))
			return WAIT_DOWN_US;
	return WAIT_US;
}

static void
copy_member(json_t *to, const json_t *from, const char *key)
{
	json_t *value = json_object_get(from, key);

	json_object_set(to, key, value ? value : json_null());
}

static void
add_statuses(struct gw_admin_call *c, json_t *members)
{
	struct gw_worker *w = c->host->worker;
	struct gw_member_fact *facts;
	json_t *m;
	uint32_t n;
	size_t i;

	gw_facts_members(w, c->arena,
	    world_mono_us(w->world) + wait_us(members), &facts, &n);
	json_array_foreach(members, i, m)
	{
		const json_t *status = NULL;

		for (uint32_t k = 0; k < n; k++)
			if (facts[k].member == number_of(m, "id"))
				status = parse(c->arena, facts[k].json);
		copy_member(m, status, "disk");
		copy_member(m, status, "resources");
	}
}

/* ---- warnings ---- */

static void
warn(struct gw_admin_call *c, const char *code, const char *message,
    const char *hint)
{
	gw_admin_comma(c);
	buf_printf(&c->out, "{\"code\":\"%s\",\"message\":", code);
	http_json_string(&c->out, str_c(message));
	buf_str(&c->out, STR(",\"hint\":"));
	http_json_string(&c->out, str_c(hint));
	buf_u8(&c->out, '}');
}

static void
warn_of_member(struct gw_admin_call *c, const json_t *m)
{
	const json_t *disk = json_object_get(m, "disk");
	const char *name = text_of(m, "alias"),
		   *problem = text_of(m, "problem");

	/* A full disk has a warning of its own. */
	if (*problem && strcmp(problem, "disk full") != 0 &&
	    strcmp(problem, "recovering") != 0)
		warn(c, "node_sick",
		    arena_printf(
			c->arena, "Node %s has a problem: %s.", name, problem),
		    "Repair the machine or its network. The node recovers by "
		    "itself.");
	if (is_down(m))
		warn(c, "node_down",
		    arena_printf(c->arena, "Node %s does not answer.", name),
		    *problem ? "Remove the cause of its problem."
			     : "Restart the node. If it is lost, add a new "
			       "node and then "
			       "remove the lost one.");
	else if (json_is_false(json_object_get(disk, "writable")))
		warn(c, "disk_full",
		    arena_printf(c->arena,
			"Node %s is out of disk space and refuses new data.",
			name),
		    "Free space with DROP, TRUNCATE or DELETE, or enlarge the "
		    "disk.");
	else if (number_of(disk, "free_bytes") <
		 number_of(disk, "total_bytes") / 100 * DISK_LOW_PERCENT)
		warn(c, "disk_low",
		    arena_printf(c->arena,
			"Less than %d %% of the disk of node %s is free.",
			DISK_LOW_PERCENT, name),
		    "Run RECLAIM, add a node, or enlarge the disk.");
}

/* The state of all archivers, or of all schedules of backups. */
struct backup_health {
	bool failing, partial;
	bool silent, alive; /* some job's gateway is */
};

static void
note_job(struct backup_health *h, const struct gw_backup_status *s, bool silent)
{
	h->silent |= silent;
	if (silent || s->state == GW_BACKUP_STOPPED)
		return;
	h->alive = true;
	h->failing |= s->state == GW_BACKUP_RETRYING;
	h->partial |= s->state == GW_BACKUP_PARTIAL;
}

/* Any role sees this, so the store and its error are not named. */
static void
warn_of_jobs(struct gw_admin_call *c, const char *code, const char *subject,
    const struct backup_health *h)
{
	const char *problem = h->failing   ? "cannot be written"
			      : h->partial ? "lacks unreachable tables"
			      : h->silent && !h->alive
				  ? "has lost the gateway that writes it"
				  : NULL;

	if (problem)
		warn(c, code,
		    arena_printf(c->arena, "%s %s.", subject, problem),
		    "The view skaidb.backups shows the gateway and the error.");
}

static void
warn_of_backups(struct gw_admin_call *c, const json_t *members)
{
	struct backup_health archive = {0}, schedule = {0}, standby = {0};
	struct gw_worker *w = c->host->worker;
	uint32_t role = cl_site_of(gw_catalog_now(w->catalog))->role;
	struct cl_holds all = {.n_holds = 0};
	bool listed = gw_snapshots_possible(w) &&
		      gw_holds_list_within(w, c->arena, wait_us(members), &all);

	for (uint32_t i = 0; i < all.n_holds; i++) {
		struct gw_backup_status s;

		if (gw_backup_status_decode(all.holds[i].note, &s) &&
		    (s.archive || s.schedule.len))
			note_job(s.schedule.len   ? &schedule
				 : s.activity.len ? &standby
						  : &archive,
			    &s, gw_backup_is_silent(&s, all.holds[i].age_us));
	}
	warn_of_jobs(c, "archive_failing", "The archive", &archive);
	warn_of_jobs(c, "backup_failing", "The scheduled backup", &schedule);
	if (standby.failing ||
	    (role == CL_SITE_STANDBY && listed && !standby.alive))
		warn(c, "standby_failing",
		    "This standby does not apply the archive.",
		    "A gateway needs the setting archive. The view "
		    "skaidb.backups shows its error.");
	if (role == CL_SITE_DISPLACED)
		warn(c, "displaced",
		    "This cluster is read-only, because another one has been "
		    "promoted.",
		    "ALTER CLUSTER REJOIN ACCEPT DATA LOSS makes it a "
		    "standby.");
}

static bool
catalog_has_quorum(const struct cl_catalog *catalog, const json_t *members)
{
	const struct cl_placement *p = cl_catalog_placement(catalog, 0);
	uint32_t up = 0;
	json_t *m;
	size_t i;

	if (!p || !p->n_slots)
		return true;
	json_array_foreach(members, i, m)
	{
		up += !is_down(m) &&
		      cl_slot_has(&p->slots[0], (uint32_t)number_of(m, "id"));
	}
	return up * 2 > p->slots[0].n;
}

static void
put_warnings(struct gw_admin_call *c, const struct cl_catalog *catalog,
    const json_t *members)
{
	const struct cl_cluster *cluster = cl_catalog_cluster(catalog);
	uint32_t nodes = 0, level = UINT32_MAX;
	const struct cl_object *o;
	size_t at = 0;
	json_t *m;

	while ((o = cl_each(catalog, CL_MEMBER, &at))) {
		nodes += cl_member_stays(&o->u.member);
		if (o->u.member.level < level)
			level = o->u.member.level;
	}
	if (!catalog_has_quorum(catalog, members))
		warn(c, "no_quorum",
		    "No majority of the catalog's replicas answers. Schema and "
		    "membership changes wait.",
		    "Restart the nodes that are down.");
	json_array_foreach(members, at, m) warn_of_member(c, m);
	if (cl_single_replica(catalog))
		warn(c, "single_replica",
		    arena_printf(c->arena,
			"The cluster has %u nodes but keeps only one replica "
			"of each row. Losing any node loses data.",
			nodes),
		    "With three or more nodes, run " CL_SINGLE_REPLICA_FIX ".");
	if (nodes && level > cluster->level)
		warn(c, "level_behind",
		    arena_printf(c->arena,
			"The cluster runs at feature level %u, although all "
			"nodes support level %u.",
			cluster->level, level),
		    "Raise the feature level once all gateways are upgraded.");
	if (c->host->draining)
		warn(c, "draining",
		    "This gateway is draining and refuses new SQL connections.",
		    "To resume, post {\"resume\": true} to /admin/drain.");
}

/* ---- the reply ---- */

static const char *
truth(bool b)
{
	return b ? "true" : "false";
}

static void
put_summary(struct gw_admin_call *c, const struct cl_cluster *cluster)
{
	struct buf *b = &c->out;

	buf_str(b, STR("\"cluster\":\""));
	for (size_t i = 0; i < sizeof cluster->id; i++)
		buf_printf(b, "%02x", (unsigned)cluster->id[i]);
	buf_printf(b, "\",\"replication_factor\":%u,\"slots\":%u,\"level\":%u",
	    cluster->replication, cluster->slots, cluster->level);
	buf_printf(b,
	    ",\"gateway\":{\"version\":\"%s\",\"ready\":%s,\"draining\":%s,"
	    "\"sessions\":%lld}",
	    PACKAGE_VERSION, truth(c->host->ready), truth(c->host->draining),
	    (long long)metric_total(M_GW_SESSIONS));
	buf_str(b, STR(",\"user\":{\"name\":"));
	http_json_string(b, c->login.user);
	buf_printf(b, ",\"superuser\":%s,\"monitor\":%s,\"database\":",
	    truth(c->client.superuser),
	    truth(gw_admin_has_role(c, CL_ROLE_MONITOR)));
	http_json_string(b, c->database);
	buf_u8(b, '}');
}

static int
append(const char *text, size_t len, void *arg)
{
	buf_put(arg, text, len);
	return 0;
}

struct err *
gw_admin_cluster(struct gw_admin_call *c)
{
	const struct cl_catalog *catalog;
	struct buf rows;
	json_t *members;

	buf_init(&rows, c->arena);
	buf_u8(&rows, '[');
	TRY(gw_admin_objects(c, &rows, "SHOW CLUSTER", NULL));
	buf_u8(&rows, ']');
	members = parse(c->arena, buf_view(&rows));
	ASSERT(members);
	add_statuses(c, members);

	catalog = gw_worker_catalog(c->host->worker);
	put_summary(c, cl_catalog_cluster(catalog));
	buf_str(&c->out, STR(",\"members\":"));
	(void)json_dump_callback(
	    members, append, &c->out, JSON_COMPACT | JSON_REAL_PRECISION(15));
	buf_str(&c->out, STR(",\"warnings\":["));
	put_warnings(c, catalog, members);
	warn_of_backups(c, members); /* it yields, so `catalog` may go */
	buf_u8(&c->out, ']');
	return NULL;
}
