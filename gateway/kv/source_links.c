/* Asks one node for the keys along a chain of rows (storage/read/links.h).
 * After any failure there is no prediction, and the rows are read one by one.
 */
#include "gateway/kv/source_int.h"

#include "cluster/feature.h"
#include "gateway/worker/leaders.h"
#include "gateway/worker/worker.h"

void
gw_source_follow(struct sql_source *s, struct arena *a, struct sql_links *l)
{
	struct gw_stmt *stmt = gw_source_of(s)->stmt;
	struct gw_worker *w = stmt->worker;
	const struct cl_catalog *now = gw_catalog_now(w->catalog);
	uint64_t until = world_mono_us(w->world) + w->conf->answer_us;
	struct cl_links_get m = {.table = l->table->id,
	    .column = l->column,
	    .most = l->most < CL_LINKS_MAX ? l->most : CL_LINKS_MAX,
	    .from = NEW_N(a, struct cl_link_key, l->n_from),
	    .n_from = l->n_from};
	struct cond answered;
	struct gw_call call = {.arena = a, .wake = &answered};
	const struct cl_links *reply;
	struct gw_peer *peer;
	struct gw_route to;

	ASSERT(l->n_from && l->n_from <= CL_LINKS_MAX);
	l->n_keys = 0;
	if (!gw_has_level(stmt, CL_FEATURE_LINKS) ||
	    !gw_route_row(now, l->table, l->from[0], &to))
		return;
	peer = gw_peers_member(w->peers, now, gw_leaders_find(w->leaders, &to));
	if (!peer || gw_peer_lost(peer, CL_MSG_LINKS_GET))
		return;
	for (uint32_t i = 0; i < l->n_from; i++)
		m.from[i].key = l->from[i];
	cond_init(&answered, w->world);
	gw_stmt_progress(stmt);
	++*s->round_trips;
	gw_call_begin(peer, &call, CL_MSG_LINKS_GET, &m);
	if (gw_call_wait(
		&call, until < stmt->deadline_us ? until : stmt->deadline_us) !=
		GW_OK ||
	    call.reply_kind != CL_MSG_LINKS)
		return;
	reply = call.reply;
	for (uint32_t i = 0; i < reply->n_keys && i < l->most; i++)
		if (reply->keys[i].key.len)
			l->keys[l->n_keys++] = reply->keys[i].key;
}
