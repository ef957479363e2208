/* GET /tables, /shards, /load, /transitions, /sessions, /events, /backups,
 * /replication and /config. */
#include "gateway/admin/call.h"

#include "base/conf_list.h"
#include "cluster/roles.h"
#include "gateway/worker/worker.h"
#include "sql/parse/redact.h"

/* $1 is the argument "db". */
static struct err *
list(struct gw_admin_call *c, const char *name, const char *sql)
{
	buf_printf(&c->out, "\"%s\":[", name);
	TRY(gw_admin_objects(c, &c->out, sql, &c->in.db));
	buf_u8(&c->out, ']');
	return NULL;
}

struct err *
gw_admin_tables(struct gw_admin_call *c)
{
	return list(c, "tables",
	    "SELECT * FROM skaidb.placements "
	    "WHERE $1::text IS NULL OR database = $1 ORDER BY 1, 2, 3");
}

struct err *
gw_admin_transitions(struct gw_admin_call *c)
{
	return list(c, "transitions",
	    "SELECT *, slots_done::float8 / greatest(slots, 1) AS progress "
	    "FROM skaidb.transitions "
	    "WHERE $1::text IS NULL OR database = $1 ORDER BY 1, 2, 3");
}

struct err *
gw_admin_shards(struct gw_admin_call *c)
{
	return list(c, "shards",
	    "SELECT * FROM skaidb.shards "
	    "WHERE $1::text IS NULL OR database = $1 "
	    "ORDER BY 1, 2, 3, 4 NULLS FIRST, 5");
}

/* One statement, so that both lists come from one survey of the nodes. */
struct err *
gw_admin_load(struct gw_admin_call *c)
{
	struct buf row;

	buf_init(&row, c->arena);
	TRY(gw_admin_objects(c, &row,
	    "WITH s AS MATERIALIZED (SELECT * FROM skaidb.shards "
	    "WHERE $1::text IS NULL OR database = $1) "
	    "SELECT (SELECT coalesce(sum(load), 0) FROM s) AS load, "
	    "(SELECT coalesce(json_agg(t ORDER BY t.load DESC), '[]') FROM ("
	    "SELECT database, schema, name, sum(load) AS load, "
	    "count(*) AS shards FROM s GROUP BY 1, 2, 3 HAVING sum(load) > 0 "
	    "ORDER BY 4 DESC LIMIT 16) t) AS tables, "
	    "(SELECT coalesce(json_agg(t ORDER BY t.load DESC), '[]') FROM ("
	    "SELECT s.*, g.leader FROM s LEFT JOIN skaidb.groups g "
	    "USING (placement, slot) WHERE load > 0 "
	    "ORDER BY load DESC LIMIT 16) t) AS shards",
	    &c->in.db));
	/* The members of the row, without its braces. */
	ASSERT(row.len > 2);
	buf_put(&c->out, row.p + 1, row.len - 2);
	return NULL;
}

/* The catalog leader collects the sessions, and there may be no leader. */
struct err *
gw_admin_sessions(struct gw_admin_call *c)
{
	struct err *e;

	TRY(gw_admin_objects(c, &c->out, "SET statement_timeout = '5s'", NULL));
	e = list(c, "sessions",
	    "SELECT pid, datname AS database, usename AS \"user\", "
	    "application_name, client_addr, client_port, "
	    "to_json(backend_start) AS backend_start, "
	    "to_json(xact_start) AS xact_start, "
	    "to_json(query_start) AS query_start, "
	    "state, wait_event_type, wait_event, query FROM pg_stat_activity "
	    "WHERE $1::text IS NULL OR datname = $1 ORDER BY pid");
	if (e && err_is(e, ERRCODE_QUERY_CANCELED))
		return err_hint(ERR(c->arena, ERRCODE_CANNOT_CONNECT_NOW,
				    "the sessions could not be listed in time"),
		    "Listing them needs a quorum of the catalog's replicas.");
	return e;
}

struct err *
gw_admin_events(struct gw_admin_call *c)
{
	return list(c, "events",
	    "SELECT id, to_json(time) AS time, "
	    "to_json(restore_to) AS restore_to, category, command, objects, "
	    "statement, usename AS \"user\", rolname AS role, "
	    "datname AS database, client, application_name, pid "
	    "FROM skaidb.events WHERE $1::text IS NULL OR datname = $1 "
	    "ORDER BY id DESC LIMIT 1000");
}

struct err *
gw_admin_backups(struct gw_admin_call *c)
{
	buf_str(&c->out, STR("\"backups\":["));
	TRY(gw_admin_objects(c, &c->out,
	    "SELECT kind, state, gateway, directory, "
	    "to_json(started) AS started, to_json(finished) AS finished, "
	    "to_json(as_of) AS as_of, b.rows, bytes, progress, error, "
	    "schedule, to_json(due) AS due "
	    "FROM skaidb.backups b ORDER BY kind, b.started DESC",
	    NULL));
	buf_u8(&c->out, ']');
	return NULL;
}

struct err *
gw_admin_replication(struct gw_admin_call *c)
{
	buf_str(&c->out, STR("\"streams\":["));
	TRY(gw_admin_objects(c, &c->out,
	    "SELECT 'subscription' AS kind, name, database, state, gateway, "
	    "transactions, s.rows, tables, tables_copied, "
	    "date_part('epoch', lag) AS lag_seconds, error "
	    "FROM skaidb.subscriptions s UNION ALL "
	    "SELECT 'slot', name, database, state, gateway, transactions, "
	    "s.rows, NULL, NULL, date_part('epoch', lag), error "
	    "FROM skaidb.replication_slots s ORDER BY 1 DESC, 3, 2",
	    NULL));
	buf_u8(&c->out, ']');
	return NULL;
}

static bool
is_masked(const struct gw_admin_call *c, const struct conf_entry *e)
{
	return conf_entry_is_secret(e) ||
	       (c->hides_values && e->item->kind == CONF_TEXT && e->value &&
		   sql_is_sensitive(str_c(e->value)));
}

static void
put_member(struct gw_admin_call *c, const char *name, const char *value)
{
	gw_admin_comma(c);
	buf_printf(&c->out, "\"%s\":", name);
	http_json_string(&c->out, str_c(value));
}

struct err *
gw_admin_config(struct gw_admin_call *c)
{
	struct conf_entry e;

	if (!gw_admin_has_role(c, CL_ROLE_READ_ALL_SETTINGS))
		return ERR(c->arena, ERRCODE_INSUFFICIENT_PRIVILEGE,
		    "must be superuser or have privileges of "
		    "pg_read_all_settings to read the gateway's settings");
	buf_str(&c->out, STR("\"settings\":["));
	for (size_t i = 0; conf_entry_at(c->host->worker->settings, i, &e);
	     i++) {
		buf_str(&c->out, i ? STR(",\n{") : STR("{"));
		put_member(c, "name", e.item->name);
		put_member(c, "value", is_masked(c, &e) ? CONF_MASK : e.value);
		put_member(c, "default", e.item->dflt);
		put_member(c, "source", e.source);
		put_member(c, "description", e.item->help);
		buf_u8(&c->out, '}');
	}
	buf_u8(&c->out, ']');
	return NULL;
}
