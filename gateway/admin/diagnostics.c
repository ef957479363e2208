/* GET /diagnostics: a tar archive of the cluster's state, to be sent to people
 * who may not see its data.
 *
 * It has figures and names, but no value of a row and no secret. So each query
 * names its columns, and leaves out keys, shard bounds, directories and error
 * messages. A column named "query" is reduced to its outline. */
#include "gateway/admin/call.h"

#include <stdio.h>

#include <jansson.h>

#include "base/metrics.h"
#include "base/resources.h"
#include "cluster/roles.h"
#include "gateway/system/skaidb/facts.h"

#define TAR           "application/x-tar"
#define TAR_BLOCK     512u
#define NODES_WAIT_US 2000000u

/* ---- the files ---- */

/* Why an index failed may quote a row. */
static void
put_status(struct gw_admin_call *c, struct str text)
{
	json_t *status = json_loadb(text.p, text.len, 0, NULL);
	json_t *indexes = json_object_get(status, "unusable_indexes");
	size_t len;

	for (size_t i = 0; i < json_array_size(indexes); i++)
		(void)json_object_del(json_array_get(indexes, i), "failure");
	len = status ? json_dumpb(status, NULL, 0, JSON_COMPACT) : 0;
	if (len) {
		gw_admin_comma(c);
		buf_reserve(&c->out, len);
		c->out.len += json_dumpb(
		    status, (char *)c->out.p + c->out.len, len, JSON_COMPACT);
	}
	json_decref(status);
}

static struct err *
put_nodes(struct gw_admin_call *c)
{
	struct gw_member_fact *facts;
	uint32_t n;

	gw_facts_members_in_full(c->host->worker, c->arena,
	    world_mono_us(c->host->world) + NODES_WAIT_US, &facts, &n);
	buf_str(&c->out, STR("\"nodes\":["));
	for (uint32_t i = 0; i < n; i++)
		if (facts[i].up)
			put_status(c, facts[i].json);
	buf_u8(&c->out, ']');
	return NULL;
}

static struct err *
put_rows(struct gw_admin_call *c, const char *name, const char *sql)
{
	buf_printf(&c->out, "\"%s\":[", name);
	TRY(gw_admin_objects(c, &c->out, sql, NULL));
	buf_u8(&c->out, ']');
	return NULL;
}

/* pg_locks omits the nodes that do not answer. Without the catalog leader,
 * which is the lock manager, an empty list would prove nothing. */
static struct err *
put_lock_waits(struct gw_admin_call *c)
{
	if (!gw_catalog_confirm(c->host->worker->catalog,
		world_mono_us(c->host->world) + NODES_WAIT_US))
		return ERR(c->arena, ERRCODE_CANNOT_CONNECT_NOW,
		    "could not reach the catalog leader to list lock waits");
	return put_rows(c, "lock_waits",
	    "SELECT *, pg_blocking_pids(pid) AS blockers FROM (SELECT pid, "
	    "locktype, mode, database, relation, waitstart FROM pg_locks "
	    "WHERE NOT granted ORDER BY waitstart LIMIT 50) l");
}

static const struct file {
	const char *name;
	struct err *(*put)(struct gw_admin_call *c);
	const char *sql; /* if there is no function */
} files[] = {
    {"cluster", gw_admin_cluster, NULL},
    {"nodes", put_nodes, NULL},
    {"settings", gw_admin_config, NULL},
    {"tables", NULL,
	"SELECT database, schema, name, kind, primary_key, distribute_by, "
	"p.rows, bytes, indexes, placement, replication, copies, nodes, "
	"replicas, transition, copies_missing, zones, survives "
	"FROM skaidb.placements p ORDER BY bytes DESC NULLS LAST LIMIT 10000"},
    {"shards", NULL,
	"SELECT database, schema, name, index, shard, sharding, s.rows, bytes, "
	"load, placement, slot, nodes, moving_to FROM skaidb.shards s "
	"ORDER BY load DESC NULLS LAST, bytes DESC NULLS LAST LIMIT 10000"},
    {"groups", NULL,
	"SELECT placement, slot, epoch, leader, members, round, last_index, "
	"commit_index, applied_index, lag, incomplete, age_ms "
	"FROM skaidb.groups ORDER BY lag DESC LIMIT 10000"},
    {"jobs", NULL,
	"SELECT id, kind, pid, datname, relname, phase, progress, rows_done, "
	"rows_total, retries, started, gateway FROM skaidb.jobs"},
    {"backups", NULL,
	"SELECT kind, state, gateway, started, finished, as_of, b.rows, bytes, "
	"progress, error IS NOT NULL AS has_error, schedule, due "
	"FROM skaidb.backups b"},
    {"replication", NULL,
	"SELECT 'subscription' AS kind, name, database, state, gateway, lag, "
	"error IS NOT NULL AS has_error FROM skaidb.subscriptions UNION ALL "
	"SELECT 'slot', name, database, state, gateway, lag, "
	"error IS NOT NULL FROM skaidb.replication_slots"},
    /* The last text of a session in another state may have a syntax error. */
    {"sessions", NULL,
	"SELECT pid, datname, usename, backend_start, xact_start, query_start, "
	"state, wait_event_type, wait_event, "
	"CASE WHEN state IN ('active', 'idle in transaction') THEN query END "
	"AS query FROM pg_stat_activity ORDER BY xact_start LIMIT 10000"},
    {"lock_waits", put_lock_waits, NULL},
    {"statements", NULL,
	"SELECT datname, calls, total_exec_time, mean_exec_time, "
	"max_exec_time, s.rows, query FROM pg_stat_statements s "
	"LEFT JOIN pg_database d ON d.oid = s.dbid "
	"ORDER BY total_exec_time DESC LIMIT 500"},
    {"events", NULL,
	"SELECT id, time, restore_to, category, command, objects, usename, "
	"rolname, datname FROM skaidb.events ORDER BY id DESC LIMIT 1000"},
};

/* Makes c->out the file's JSON object. That reports a failure, because the
 * other files matter most when some cannot be had. */
static void
fill(struct gw_admin_call *c, const struct file *f)
{
	struct err *e;

	c->out.len = 1;
	e = f->put ? f->put(c) : put_rows(c, f->name, f->sql);
	if (e) {
		c->out.len = 1;
		http_json_error(&c->out, e);
	}
	buf_str(&c->out, STR("}\n"));
}

/* ---- the archive, in POSIX's ustar format ---- */

struct tar_header {
	char name[100], mode[8], uid[8], gid[8], size[12], mtime[12];
	char checksum[8], type, link[100], magic[6], version[2], unused[247];
};
_Static_assert(sizeof(struct tar_header) == TAR_BLOCK, "a header is a block");

static const char zeros[2 * TAR_BLOCK];

/* Fills all but the last byte of a field. */
static void
set_octal(char *field, size_t size, uint64_t n)
{
	for (size_t i = size - 1; i-- > 0; n /= 8)
		field[i] = (char)('0' + n % 8);
}

static void
send_file(struct gw_admin_call *c, const char *name, const char *extension)
{
	struct tar_header h = {.mode = "0000644",
	    .uid = "0000000",
	    .gid = "0000000",
	    .type = '0',
	    .magic = "ustar",
	    .version = {'0', '0'}};
	uint64_t sum = 0;

	(void)snprintf(
	    h.name, sizeof h.name, "skaidb-diagnostics/%s.%s", name, extension);
	set_octal(h.size, sizeof h.size, c->out.len);
	set_octal(
	    h.mtime, sizeof h.mtime, world_wall_us(c->host->world) / 1000000);
	memset(h.checksum, ' ', sizeof h.checksum);
	for (size_t i = 0; i < sizeof h; i++)
		sum += ((const uint8_t *)&h)[i];
	set_octal(h.checksum, sizeof h.checksum, sum);
	buf_put(
	    &c->out, zeros, (TAR_BLOCK - c->out.len % TAR_BLOCK) % TAR_BLOCK);
	http_stream(c->exchange, TAR, str_of(&h, sizeof h));
	http_stream(c->exchange, TAR, buf_view(&c->out));
}

struct err *
gw_admin_diagnostics(struct gw_admin_call *c)
{
	if (!gw_admin_has_role(c, CL_ROLE_MONITOR))
		return ERR(c->arena, ERRCODE_INSUFFICIENT_PRIVILEGE,
		    "must be superuser or have privileges of pg_monitor to "
		    "read the diagnostics");
	/* Some views wait for a quorum. */
	TRY(gw_admin_objects(c, &c->out, "SET statement_timeout = '5s'", NULL));
	c->answered = c->hides_values = true;
	http_header(c->exchange, "Content-Disposition",
	    "attachment; filename=\"skaidb-diagnostics.tar\"");
	for (size_t i = 0; i < sizeof files / sizeof *files; i++) {
		fill(c, &files[i]);
		send_file(c, files[i].name, "json");
	}
	c->out.len = 0;
	resources_sample();
	metrics_print(&c->out);
	send_file(c, "metrics", "txt");
	http_stream(c->exchange, TAR, str_of(zeros, sizeof zeros));
	return NULL;
}
