/* skaidb.secrets: the keys and certificates of all nodes and gateways. */
#include <inttypes.h>

#include "base/map.h"
#include "cluster/roles.h"
#include "gateway/relay/relay.h"
#include "gateway/session/context.h"
#include "gateway/session/identity.h"
#include "gateway/system/relation.h"
#include "gateway/system/skaidb/facts.h"
#include "gateway/worker/secrets.h"

/* `column` is "node" or "gateway". */
static struct err *
emit_process(struct gw_fill *f, const char *column, struct str name,
    const struct cl_secrets *m)
{
	for (uint32_t i = 0; i < m->n_items; i++) {
		const struct cl_secret *s = &m->items[i];

		gw_set_str(f, column, name);
		gw_set_str(f, "secret", s->kind);
		gw_set_str(f, "state", s->state);
		gw_set_text(f, "fingerprint",
		    arena_printf(f->scratch, "%016" PRIx64, s->fingerprint));
		if (s->subject.len)
			gw_set_str(f, "subject", s->subject);
		if (s->counted)
			gw_set_int(f, "connections", s->connections);
		TRY(gw_emit(f));
	}
	return NULL;
}

static struct err *
emit_nodes(struct gw_fill *f, struct gw_stmt *stmt)
{
	struct cl_catalog *c =
	    gw_catalog_retain_now(stmt->worker->catalog, f->arena);
	struct cl_secrets_get get = {0};
	struct gw_question q = {
	    CL_MSG_SECRETS_GET, CL_MSG_SECRETS, &get, gw_facts_deadline(stmt)};
	const struct gw_asked *all;
	uint32_t n;

	all = gw_facts_ask(stmt->worker, f->arena, &q, &n);
	for (uint32_t i = 0; i < n; i++) {
		struct str alias =
		    cl_find(c, CL_MEMBER, all[i].member)->u.member.alias;

		if (gw_facts_answered(&all[i], &q)) {
			TRY(emit_process(f, "node", alias, all[i].call.reply));
			continue;
		}
		gw_set_str(f, "node", alias);
		gw_set_text(f, "state", "unreachable");
		TRY(gw_emit(f));
	}
	return NULL;
}

/* Each worker of a gateway answers for the whole process. `seen` has the
 * processes that are listed. */
static struct err *
emit_gateway(struct gw_fill *f, struct str answer, struct map *seen)
{
	struct cl_secrets *m;
	void *msg;

	TRY(cl_msg_decode(f->arena, CL_MSG_SECRETS, answer, &msg));
	m = msg;
	if (map_get(seen, MAP_KEY(&m->process)))
		return NULL;
	map_put(seen, MAP_KEY(&m->process), m);
	return emit_process(f, "gateway", m->gateway, m);
}

static struct err *
emit_gateways(struct gw_fill *f, struct gw_stmt *stmt)
{
	struct gw_relay *relay = stmt->worker->relay;
	struct cl_secrets_get get = {0};
	struct gw_letter letter = {.kind = CL_MSG_SECRETS_GET,
	    .msg = &get,
	    .deadline_us = stmt->deadline_us};
	const struct cl_relay_sent *all =
	    gw_relay_send(relay, f->arena, &letter);
	struct map *seen = map_new(f->arena);
	struct buf own;

	if (!all)
		return gw_relay_unreached(stmt, f->arena);
	/* A slow worker can leave the roster before it answers, even this one.
	 */
	buf_init(&own, f->arena);
	gw_secrets_serve(stmt->worker, &own);
	TRY(emit_gateway(f, buf_view(&own), seen));
	for (uint32_t i = 0; i < all->n_answers; i++) {
		const struct cl_relay_sent *one;

		if (!all->answers[i].omitted) {
			TRY(emit_gateway(f, all->answers[i].body, seen));
			continue;
		}
		letter.to = all->answers[i].id;
		one = gw_relay_send(relay, f->arena, &letter);
		if (!one)
			return gw_relay_unreached(stmt, f->arena);
		if (one->n_answers)
			TRY(emit_gateway(f, one->answers[0].body, seen));
	}
	return NULL;
}

static struct err *
fill_secrets(struct gw_fill *f)
{
	struct gw_stmt *stmt = gw_session_stmt(f->session);

	if (!gw_identity_has(f->session, CL_ROLE_READ_ALL_SETTINGS))
		return err_detail(ERR(f->arena, ERRCODE_INSUFFICIENT_PRIVILEGE,
				      "permission denied for view secrets"),
		    "Only superusers and roles with the privileges of "
		    "pg_read_all_settings may list the keys and certificates.");
	if (!stmt)
		return NULL;
	TRY(gw_need(stmt->worker, f->arena, GW_NEED_SECRETS));
	TRY(emit_nodes(f, stmt));
	return emit_gateways(f, stmt);
}

static const struct gw_relation relations[] = {
    {.oid = 14783,
	.schema = "skaidb",
	.name = "secrets",
	.columns = "node text, gateway text, secret text, state text, "
		   "fingerprint text, subject text, connections int8",
	.fill = fill_secrets,
	.rows = 20},
};
GW_RELATIONS(secrets);
