/* What a node says about itself, as JSON. Fields are only ever added. */
#include <inttypes.h>

#include <jansson.h>

#include "base/fiber.h"
#include "base/http.h"
#include "base/metrics.h"
#include "base/resources.h"
#include "cluster/monitor_login.h"
#include "cluster/move_phase.h"
#include "storage/facts.h"
#include "storage/index/index_health.h"
#include "storage/member/join.h"
#include "storage/raft/group.h"
#include "storage/raft/link.h"
#include "storage/raft/sickness.h"
#include "storage/runtime/node_int.h"
#include "storage/status.h"

static const char *const states[] = {
    "starting", "serving", "draining", "stopped", "failed"};

static json_t *
text(struct str s)
{
	/* Always with a length: names are no C strings. */
	json_t *j = json_stringn(s.p ? s.p : "", s.len);

	/* A name of bytes that are no text is shown as none. */
	return j ? j : json_stringn("", 0);
}

static json_t *
hex(const uint8_t *p, size_t n)
{
	static const char digits[] = "0123456789abcdef";
	char out[64];

	ASSERT(2 * n <= sizeof out);
	for (size_t i = 0; i < n; i++) {
		out[2 * i] = digits[p[i] >> 4];
		out[2 * i + 1] = digits[p[i] & 15];
	}
	return json_stringn(out, 2 * n);
}

/* Of the others: is it heard of, and what does it lack of what this node
 * leads? */
static void
add_seen(struct st_node *n, json_t *j, const struct cl_member_seen *m)
{
	bool heard = m->heard_us != UINT64_MAX;

	json_object_set_new(
	    j, "alive", json_boolean(st_link_alive(n, m->member)));
	json_object_set_new(j, "heard_ms",
	    heard ? json_integer((json_int_t)(m->heard_us / 1000))
		  : json_null());
	json_object_set_new(j, "follows", json_integer(m->follows));
	json_object_set_new(j, "incomplete", json_integer(m->incomplete));
	json_object_set_new(j, "lag_entries", json_integer((json_int_t)m->lag));
	json_object_set_new(
	    j, "lag_ms", json_integer((json_int_t)(m->lag_us / 1000)));
}

static json_t *
members(struct st_node *n, struct arena *a)
{
	json_t *list = json_array();
	struct cl_member_seen *seen;
	const struct cl_object *o;
	uint32_t n_seen;
	size_t at = 0;

	st_facts_others(n, a, &seen, &n_seen);

	while ((o = cl_each(n->catalog.snap, CL_MEMBER, &at))) {
		const struct cl_member *m = &o->u.member;
		json_t *j = json_object();

		json_object_set_new(j, "id", json_integer(m->id));
		json_object_set_new(j, "alias", text(m->alias));
		json_object_set_new(j, "address", text(m->addr));
		json_object_set_new(j, "zone", text(m->zone));
		json_object_set_new(j, "level", json_integer(m->level));
		for (uint32_t i = 0; i < n_seen; i++)
			if (seen[i].member == m->id)
				add_seen(n, j, &seen[i]);
		json_array_append_new(list, j);
	}
	return list;
}

static json_t *
groups(const struct st_node *n)
{
	json_t *j = json_object();
	uint64_t entries = 0, proposals = 0;
	size_t at = 0;
	void *v;

	while (map_next(n->groups, &at, NULL, &v)) {
		const struct st_group *g =
		    TAKE(struct st_group, v, ST_GROUP_MAGIC);

		if (g->state != ST_GROUP_LEADING)
			continue;
		entries += g->raft->last - g->raft->compacted;
		proposals += g->n_proposals;
	}
	json_object_set_new(
	    j, "known", json_integer((json_int_t)map_count(n->groups)));
	json_object_set_new(j, "leading", json_integer(n->n_leading));
	json_object_set_new(
	    j, "log_entries", json_integer((json_int_t)entries));
	json_object_set_new(
	    j, "proposals", json_integer((json_int_t)proposals));
	json_object_set_new(j, "incomplete", json_integer(n->n_incomplete));
	json_object_set_new(j, "held", json_integer(st_facts_held(n)));
	return j;
}

struct shown {
	const char *name;
	enum metric metric;
};

/* Since the process started: several nodes in one add up. */
static json_t *
totals(const struct shown *shown, size_t n)
{
	json_t *j = json_object();

	for (size_t i = 0; i < n; i++)
		json_object_set_new(j, shown[i].name,
		    json_integer((json_int_t)metric_total(shown[i].metric)));
	return j;
}

static json_t *
replication(void)
{
	static const struct shown shown[] = {
	    {"entries", M_NODE_ENTRIES},
	    {"flushes", M_NODE_FLUSHES},
	    {"frames", M_NODE_APPENDS},
	    {"entries_in_frames", M_NODE_APPENDED_ENTRIES},
	    {"elections", M_NODE_ELECTIONS},
	    {"step_downs", M_NODE_STEP_DOWNS},
	    {"confirms", M_NODE_CONFIRMS},
	    {"heartbeats", M_NODE_BEATS},
	    {"heartbeats_unanswered", M_NODE_BEATS_LOST},
	};

	return totals(shown, sizeof shown / sizeof *shown);
}

/* Gateways sum these up (gateway/facts.c). */
static json_t *
transactions(void)
{
	static const struct shown shown[] = {
	    {"fk_guard_waits", M_NODE_FK_WAITS},
	    {"fk_guard_stale_resets", M_NODE_FK_STALE},
	};

	return totals(shown, sizeof shown / sizeof *shown);
}

static json_t *
unusable_indexes(const struct st_index_health *h, bool with_reasons)
{
	json_t *list = json_array();

	for (uint32_t i = 0; h && i < h->n; i++)
		json_array_append_new(
		    list, json_pack("{sIso}", "id",
			      (json_int_t)h->list[i].index, "failure",
			      text(with_reasons || !h->list[i].failure.len
				       ? h->list[i].failure
				       : STR("see SHOW INDEXES"))));
	return list;
}

/* All tables, or those whose rows are moving. */
static json_t *
tables(const struct st_node *n, bool moving)
{
	json_t *list = json_array();
	const struct cl_object *o;
	size_t at = 0;

	if (moving && !cl_catalog_moves_tables(n->catalog.snap))
		return list;
	while (json_array_size(list) < CL_STATUS_TABLES_MAX &&
	       (o = cl_each(n->catalog.snap, CL_TABLE, &at))) {
		const struct cl_table *t = &o->u.table;
		const char *phase =
		    moving ? cl_table_move_phase(n->catalog.snap, t) : NULL;
		json_t *j;

		if (moving && !phase)
			continue;
		j = json_object();
		json_object_set_new(j, "id", json_integer(t->id));
		json_object_set_new(j, "database", json_integer(t->database));
		json_object_set_new(j, "name", text(t->name));
		json_object_set_new(j, "placement", json_integer(t->placement));
		if (phase)
			json_object_set_new(j, "phase", json_string(phase));
		json_array_append_new(list, j);
	}
	return list;
}

static json_t *
cluster(const struct st_node *n)
{
	const struct cl_cluster *c = cl_catalog_cluster(n->catalog.snap);
	json_t *j = json_object();

	json_object_set_new(j, "id", hex(n->id.cluster, sizeof n->id.cluster));
	json_object_set_new(j, "slots", json_integer(c ? c->slots : 0));
	json_object_set_new(
	    j, "replication", json_integer(c ? c->replication : 0));
	json_object_set_new(j, "level", json_integer(c ? c->level : 0));
	return j;
}

static json_t *
disk(const struct st_node *n)
{
	static const struct shown shown[] = {
	    {"total_bytes", M_ENGINE_DISK_SIZE},
	    {"free_bytes", M_ENGINE_DISK_FREE},
	    {"reserve_bytes", M_ENGINE_DISK_RESERVE},
	};
	json_t *j = totals(shown, sizeof shown / sizeof *shown);

	json_object_set_new(
	    j, "writable", json_boolean(engine_writable(n->engine)));
	return j;
}

static json_t *
resources(void)
{
	static const struct shown shown[] = {
	    {"resident_bytes", M_PROCESS_RESIDENT},
	    {"cache_size_bytes", M_ENGINE_CACHE_SIZE},
	    {"cache_used_bytes", M_ENGINE_CACHE_USED},
	    {"cache_dirty_bytes", M_ENGINE_CACHE_DIRTY},
	    {"cache_requests", M_ENGINE_CACHE_REQUESTS},
	    {"cache_misses", M_ENGINE_CACHE_MISSES},
	    {"read_us", M_ENGINE_READ_TIME},
	    {"flushes", M_ENGINE_FLUSH_TIME},
	};
	json_t *j = totals(shown, sizeof shown / sizeof *shown);
	struct resources_cpu cpu = resources_cpu();

	json_object_set_new(j, "cpu_us", json_integer((json_int_t)cpu.used_us));
	if (cpu.sampled_us)
		json_object_set_new(
		    j, "sampled_us", json_integer((json_int_t)cpu.sampled_us));
	json_object_set_new(j, "flush_us",
	    json_integer((json_int_t)metric_time_total(M_ENGINE_FLUSH_TIME)));
	return j;
}

static json_t *
problem(const struct st_node *n, struct arena *a)
{
	struct buf b;

	buf_init(&b, a);
	cl_sickness_describe(&b, st_sickness_report(n).flags);
	return b.len ? text(buf_view(&b)) : json_null();
}

static void
put_status(
    struct st_node *n, bool with_reasons, bool with_tables, struct buf *out)
{
	json_t *j = json_object();
	size_t len;

	json_object_set_new(j, "program", text(STR("skaidb-storage")));
	json_object_set_new(j, "version", text(str_c(PACKAGE_VERSION)));
	json_object_set_new(j, "state", text(str_c(states[n->state])));
	json_object_set_new(j, "problem", problem(n, out->arena));
	json_object_set_new(j, "member", json_integer(st_node_member(n)));
	json_object_set_new(j, "incarnation", json_integer(n->id.incarnation));
	json_object_set_new(j, "address", text(st_own_addr(n)));
	json_object_set_new(j, "cluster", cluster(n));
	json_object_set_new(j, "catalog",
	    json_integer((json_int_t)cl_catalog_version(n->catalog.snap)));
	json_object_set_new(j, "members", members(n, out->arena));
	json_object_set_new(
	    j, "tables", with_tables ? tables(n, false) : json_array());
	json_object_set_new(
	    j, "transitions", with_tables ? tables(n, true) : json_array());
	json_object_set_new(j, "unusable_indexes",
	    unusable_indexes(n->index_health, with_reasons));
	json_object_set_new(j, "groups", groups(n));
	json_object_set_new(j, "replication", replication());
	json_object_set_new(j, "transactions", transactions());
	json_object_set_new(j, "resources", resources());
	json_object_set_new(j, "connections", json_integer(n->n_conns));
	json_object_set_new(
	    j, "requests", json_integer((json_int_t)n->n_requests));
	json_object_set_new(j, "writable",
	    json_boolean(
		n->state <= ST_NODE_SERVING && engine_writable(n->engine)));
	if (n->state <= ST_NODE_SERVING)
		json_object_set_new(j, "disk", disk(n));
	len = json_dumpb(j, NULL, 0, JSON_COMPACT);
	buf_reserve(out, len + 1);
	out->len += json_dumpb(j, (char *)out->p + out->len, len, JSON_COMPACT);
	json_decref(j);
}

struct err *
st_status_authorize(void *node, struct arena *a, const struct http_login *login)
{
	struct st_node *n = node;

	return cl_monitor_login(
	    n->world, a, n->catalog.snap, login->user, login->password);
}

void
st_node_status(struct st_node *n, struct buf *out)
{
	put_status(n, true, true, out);
}

void
st_status_brief(struct st_node *n, struct buf *out)
{
	put_status(n, true, false, out);
}

void
st_status_page(void *node, struct buf *out)
{
	put_status(node, false, true, out);
}
