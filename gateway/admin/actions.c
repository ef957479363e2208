/* POST /admin/..., and GET /may-stop. */
#include "gateway/admin/call.h"

#include "base/log.h"
#include "gateway/worker/worker.h"

/* The session has standard_conforming_strings on, so buf_quoted suffices for
 * the literals that callers append. */
static struct buf
statement(struct gw_admin_call *c, const char *start)
{
	struct buf sql;

	buf_init(&sql, c->arena);
	buf_str(&sql, str_c(start));
	return sql;
}

/* The statement returns one row at most. */
static struct err *
run(struct gw_admin_call *c, struct buf *sql)
{
	struct buf row;
	struct err *e;

	buf_init(&row, c->arena);
	e = gw_admin_objects(c, &row, buf_cstr(sql), NULL);
	if (e) {
		e->position = 0; /* the client has not seen the text */
		return e;
	}
	buf_str(&c->out, STR("\"ok\":true"));
	if (row.len) {
		buf_str(&c->out, STR(",\"result\":"));
		buf_str(&c->out, buf_view(&row));
	}
	return NULL;
}

struct err *
gw_admin_repair(struct gw_admin_call *c)
{
	struct buf sql = statement(c, "REPAIR CLUSTER");

	return run(c, &sql);
}

struct err *
gw_admin_reclaim(struct gw_admin_call *c)
{
	struct buf sql = statement(c, "RECLAIM");

	if (c->in.schema.p && !c->in.table.p)
		return ERR(c->arena, ERRCODE_INVALID_PARAMETER_VALUE,
		    "argument \"schema\" requires argument \"table\"");
	if (c->in.table.p) {
		buf_str(&sql, STR(" TABLE "));
		buf_quoted(
		    &sql, c->in.schema.p ? c->in.schema : STR("public"), '"');
		buf_u8(&sql, '.');
		buf_quoted(&sql, c->in.table, '"');
	}
	return run(c, &sql);
}

struct err *
gw_admin_add_node(struct gw_admin_call *c)
{
	struct buf sql = statement(c, "ALTER CLUSTER ADD NODE ");

	if (c->in.alias.p) {
		buf_quoted(&sql, c->in.alias, '\'');
		buf_str(&sql, STR(" ("));
	}
	buf_quoted(&sql, c->in.address, '\'');
	if (c->in.alias.p)
		buf_u8(&sql, ')');
	return run(c, &sql);
}

struct err *
gw_admin_remove_node(struct gw_admin_call *c)
{
	struct buf sql = statement(c, "ALTER CLUSTER REMOVE NODE ");

	if (!c->in.node.p == !c->in.alias.p)
		return ERR(c->arena, ERRCODE_INVALID_PARAMETER_VALUE,
		    "exactly one of the arguments \"node\" and \"alias\" is "
		    "required");
	buf_quoted(&sql, c->in.node.p ? c->in.node : c->in.alias, '\'');
	return run(c, &sql);
}

/* The status carries the answer, so that a script need not parse the body. */
struct err *
gw_admin_may_stop(struct gw_admin_call *c)
{
	const char *node = arena_cstr(c->arena, c->in.node);
	struct buf row;

	buf_init(&row, c->arena);
	TRY(gw_admin_objects(c, &row,
	    "SELECT may_stop, reason, groups_waiting, groups_unprotected "
	    "FROM skaidb.maintenance WHERE $1 IN (alias, address, id::text) "
	    "ORDER BY alias = $1 DESC, id DESC LIMIT 1",
	    &c->in.node));
	if (!row.len) {
		c->status = 404;
		return ERR(c->arena, ERRCODE_UNDEFINED_OBJECT,
		    "node \"%s\" does not exist", node);
	}
	buf_u8(&row, '\n');
	http_reply(c->exchange,
	    str_has_prefix(buf_view(&row), STR("{\"may_stop\":true")) ? 200
								      : 409,
	    HTTP_JSON, buf_view(&row));
	c->answered = true;
	return NULL;
}

struct err *
gw_admin_drain(struct gw_admin_call *c)
{
	if (!c->client.superuser)
		return ERR(c->arena, ERRCODE_INSUFFICIENT_PRIVILEGE,
		    "must be superuser to drain or resume a gateway");
	if (c->in.resume && c->host->stopping)
		return ERR(c->arena, ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE,
		    "cannot resume a gateway that is shutting down");
	LOG(c->host->worker->world, LOG_INFO, "http",
	    c->in.resume ? "resume-requested" : "drain-requested", "peer=%s",
	    http_request_of(c->exchange)->peer);
	c->host->drain(c->host->arg, !c->in.resume);
	buf_printf(&c->out, "\"ok\":true,\"draining\":%s",
	    c->in.resume ? "false" : "true");
	return NULL;
}

struct err *
gw_admin_cancel(struct gw_admin_call *c)
{
	struct str pid = str_c(arena_printf(c->arena, "%d", c->in.pid));
	struct buf found;

	buf_init(&found, c->arena);
	TRY(gw_admin_objects(c, &found,
	    c->in.terminate ? "SELECT pg_terminate_backend($1) AS found"
			    : "SELECT pg_cancel_backend($1) AS found",
	    &pid));
	if (!str_eq(buf_view(&found), STR("{\"found\":true}"))) {
		c->status = 404;
		return ERR(c->arena, ERRCODE_UNDEFINED_OBJECT,
		    "there is no session with PID %d", c->in.pid);
	}
	buf_str(&c->out, STR("\"ok\":true"));
	return NULL;
}
