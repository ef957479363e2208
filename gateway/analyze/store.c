/* Statistics are written to the nodes that have rows of the table. They are
 * read from all nodes, so that they follow a table that has moved. */
#include "gateway/analyze/analyze_int.h"

#include "gateway/worker/latency.h"

#define ANSWER_US    2000000u
#define STRAGGLER_US 250000u /* once every shard has an answer */

static const struct cl_placement *
placement_of(const struct gw_store *st, uint32_t i)
{
	const struct cl_placement *p = cl_catalog_placement(
	    st->catalog, gw_route_placement(st->catalog, st->tables[i]));

	return p && p->n_slots ? p : NULL;
}

const struct cl_placement *
gw_store_placement(const struct gw_store *st)
{
	return placement_of(st, 0);
}

void
gw_store_refresh(struct gw_store *st, struct arena *a)
{
	struct cl_catalog *c = gw_catalog_retain_now(st->worker->catalog, a);

	st->catalog = c;
	st->owners = cl_owners_of(c, placement_of(st, 0), st->tables[0]);
	st->shares = cl_owners_by_group(a, st->owners);
}

static bool
is_holder(const struct gw_store *st, const struct gw_store_node *node)
{
	const struct cl_placement *p = placement_of(st, 0);

	return node->heads && (!p || cl_placement_has(p, node->member));
}

static bool
has_replied(const struct gw_call *c, uint16_t kind)
{
	return c->state == GW_CALL_DONE && c->result == GW_OK &&
	       c->reply_kind == kind;
}

static void
send_to(struct gw_store *st, struct gw_store_node *node, uint16_t kind,
    const void *msg)
{
	struct gw_peer *peer =
	    gw_peers_member(st->worker->peers, st->catalog, node->member);

	if (peer && !gw_peer_lost(peer, kind))
		gw_call_begin(peer, &node->call, kind, msg);
}

static void
clear_calls(struct gw_store *st, struct arena *a)
{
	struct cond *wake = NEW(a, struct cond);

	cond_init(wake, st->worker->world);
	for (uint32_t i = 0; i < st->n_nodes; i++)
		st->nodes[i].call = (struct gw_call){.arena = a, .wake = wake};
}

/* Whether a replica of each shard of the first table has replied. */
static bool
covers_shards(const struct gw_store *st, uint16_t kind)
{
	const struct cl_placement *p = placement_of(st, 0);
	bool found = true;

	for (uint32_t slot = 0; p && found && slot < p->n_slots; slot++) {
		found = !st->shares[slot];
		for (uint32_t i = 0; i < st->n_nodes && !found; i++)
			found =
			    has_replied(&st->nodes[i].call, kind) &&
			    cl_placement_counts(p, slot, st->nodes[i].member);
	}
	return found;
}

/* Ends all calls, and returns whether any got a reply of that kind. */
static bool
await_calls(struct gw_store *st, uint16_t kind, uint64_t deadline_us)
{
	struct world *w = st->worker->world;
	bool any = false;

	for (;;) {
		struct cond *wake = NULL;
		bool enough, expected = false;
		uint64_t limit;

		for (uint32_t i = 0; i < st->n_nodes; i++) {
			const struct gw_call *c = &st->nodes[i].call;

			any |= has_replied(c, kind);
			if (c->state == GW_CALL_NEW || c->state == GW_CALL_DONE)
				continue;
			wake = c->wake;
			expected |= !gw_call_is_overdue(c);
		}
		enough = any && covers_shards(st, kind);
		limit = world_mono_us(w) + (enough ? STRAGGLER_US : ANSWER_US);
		deadline_us = limit < deadline_us ? limit : deadline_us;
		if (!wake || (enough && !expected) ||
		    cond_wait(wake, deadline_us) != WAKE_EVENT)
			break;
	}
	for (uint32_t i = 0; i < st->n_nodes; i++)
		gw_call_time_out(&st->nodes[i].call);
	return any;
}

/* A node counts the changes of all its replicas. Followers may be behind, so
 * each node contributes for the groups that it leads. */
static double
led_share(const struct gw_store *st, const struct cl_placement *p,
    const uint32_t *shares, uint32_t member)
{
	uint32_t held = 0, led = 0;
	struct gw_route r;

	if (!p)
		return 1.0 / st->n_nodes;
	for (uint32_t slot = 0; slot < p->n_slots; slot++)
		if (cl_slot_has(&p->slots[slot], member) &&
		    gw_route_slot(st->catalog, p->id, (uint16_t)slot, &r)) {
			held += shares[slot];
			if (gw_leaders_find(st->worker->leaders, &r) == member)
				led += shares[slot];
		}
	return held ? (double)led / held : 0;
}

static void
summarize(struct gw_store *st, struct arena *a, uint32_t i)
{
	const struct cl_placement *p = placement_of(st, i);
	const uint32_t *shares =
	    cl_owners_by_group(a, cl_owners_of(st->catalog, p, st->tables[i]));
	const struct gw_store_node *end = st->nodes + st->n_nodes, *node;
	struct cl_analysis *newest = &st->newest[i];
	double changes = 0;

	for (node = st->nodes; node < end; node++)
		if (node->heads && node->heads[i].version > newest->version)
			*newest = node->heads[i];
	for (node = st->nodes; node < end; node++)
		if (node->heads && node->heads[i].changes &&
		    node->heads[i].version == newest->version)
			changes += (uint32_t)node->heads[i].changes *
				   led_share(st, p, shares, node->member);
	newest->table = st->tables[i]->id;
	newest->changes = (uint64_t)(changes + 0.5);
}

struct gw_store *
gw_store_survey(struct gw_stmt *s, struct arena *a,
    const struct cl_table *const *tables, uint32_t n)
{
	const struct cl_catalog *c = gw_catalog_now(s->worker->catalog);
	struct cl_analyses_get m = {
	    NEW_N(a, struct cl_table_ref, n), n, UINT64_MAX, 0};
	struct gw_store *st = NEW(a, struct gw_store);
	const struct cl_object *o;

	if (!gw_has_level(s, CL_FEATURE_STATISTICS))
		return NULL;
	*st = (struct gw_store){s->worker, c,
	    arena_dup(a, tables, n * sizeof *tables),
	    NEW_N(a, struct gw_store_node, cl_kind_count(c, CL_MEMBER) + 1), 0,
	    NEW_N(a, struct cl_analysis, n), .shares = NULL};
	gw_store_refresh(st, a);
	for (size_t at = 0; (o = cl_each(c, CL_MEMBER, &at));)
		if (o->u.member.witness == cl_catalog_is_mirror(c))
			st->nodes[st->n_nodes++].member = o->id;
	for (uint32_t i = 0; i < n; i++)
		m.tables[i].id = tables[i]->id;
	clear_calls(st, a);
	for (uint32_t i = 0; i < st->n_nodes; i++)
		send_to(st, &st->nodes[i], CL_MSG_ANALYSES_GET, &m);
	if (!await_calls(st, CL_MSG_ANALYSES, s->end_us))
		return NULL;
	for (uint32_t i = 0; i < st->n_nodes; i++) {
		const struct cl_analyses *in = st->nodes[i].call.reply;

		if (has_replied(&st->nodes[i].call, CL_MSG_ANALYSES) &&
		    in->n_tables == n)
			st->nodes[i].heads = in->tables;
	}
	for (uint32_t i = 0; i < n; i++)
		summarize(st, a, i);
	return st;
}

static const struct cl_analyses *
ask(struct gw_store *st, struct arena *a, struct gw_store_node *node,
    uint64_t known, uint64_t claim_us)
{
	struct cl_analyses_get m = {
	    &(struct cl_table_ref){st->newest->table}, 1, known, claim_us};

	clear_calls(st, a);
	send_to(st, node, CL_MSG_ANALYSES_GET, &m);
	return await_calls(st, CL_MSG_ANALYSES, WORLD_FOREVER)
		   ? node->call.reply
		   : NULL;
}

struct str
gw_store_fetch(struct gw_store *st, struct arena *a)
{
	uint64_t version = st->newest->version;

	for (uint32_t i = 0; version && i < st->n_nodes; i++) {
		struct gw_store_node *node = &st->nodes[i];
		const struct cl_analyses *in =
		    node->heads && node->heads->version == version
			? ask(st, a, node, version - 1, 0)
			: NULL;

		if (!in || !in->n_tables || !in->body.len)
			continue;
		if (in->tables->version > version)
			*st->newest = *in->tables;
		return in->body;
	}
	return STR_NONE;
}

bool
gw_store_put(struct gw_store *st, struct arena *a, struct str body)
{
	struct cl_analysis_put m = {st->newest, 1, body};

	clear_calls(st, a);
	for (uint32_t i = 0; i < st->n_nodes; i++)
		if (is_holder(st, &st->nodes[i]) &&
		    st->nodes[i].heads->version < st->newest->version)
			send_to(st, &st->nodes[i], CL_MSG_ANALYSIS_PUT, &m);
	return await_calls(st, CL_MSG_PONG, WORLD_FOREVER);
}

bool
gw_store_claim(struct gw_store *st, struct arena *a, uint64_t for_us)
{
	for (uint32_t i = 0; i < st->n_nodes; i++) {
		const struct cl_analyses *in =
		    is_holder(st, &st->nodes[i])
			? ask(st, a, &st->nodes[i], st->newest->version, for_us)
			: NULL;

		if (in)
			return in->claimed;
	}
	return true;
}
