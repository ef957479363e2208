/* The table of requests: what runs for each kind of message. */
#include "storage/serve.h"
#include "base/log.h"
#include "base/metrics.h"
#include "cluster/secret_list.h"
#include "expr/text/compiled_rules.h"
#include "storage/detour.h"
#include "storage/exchange/exchange.h"
#include "storage/facts.h"
#include "storage/id_reuse.h"
#include "storage/index/build.h"
#include "storage/index/entry_tables.h"
#include "storage/index/progress.h"
#include "storage/member/bootstrap.h"
#include "storage/member/catalog.h"
#include "storage/member/invite.h"
#include "storage/member/join.h"
#include "storage/member/mirrored.h"
#include "storage/member/roll_call.h"
#include "storage/member/successor.h"
#include "storage/member/time_sync.h"
#include "storage/placement/adopt.h"
#include "storage/placement/census.h"
#include "storage/placement/grow.h"
#include "storage/placement/health_report.h"
#include "storage/placement/leave.h"
#include "storage/placement/move.h"
#include "storage/placement/past_drops.h"
#include "storage/placement/retire.h"
#include "storage/placement/rounds.h"
#include "storage/placement/shard_stats.h"
#include "storage/placement/split.h"
#include "storage/raft/apply.h"
#include "storage/raft/delay.h"
#include "storage/raft/elect.h"
#include "storage/raft/follow.h"
#include "storage/raft/link.h"
#include "storage/raft/sickness.h"
#include "storage/raft/torn.h"
#include "storage/read/changed_tables.h"
#include "storage/read/links.h"
#include "storage/read/read.h"
#include "storage/read/sample.h"
#include "storage/read/snapshot.h"
#include "storage/recover/survivor.h"
#include "storage/relay.h"
#include "storage/repair/index_check.h"
#include "storage/repair/pages.h"
#include "storage/repair/reclaim.h"
#include "storage/repair/scrub.h"
#include "storage/repair/shed.h"
#include "storage/repair/source.h"
#include "storage/repair/values.h"
#include "storage/runtime/analyses.h"
#include "storage/runtime/callback.h"
#include "storage/runtime/clock.h"
#include "storage/runtime/conn.h"
#include "storage/runtime/holds.h"
#include "storage/runtime/minutes.h"
#include "storage/runtime/peer.h"
#include "storage/runtime/tallies.h"
#include "storage/runtime/yield.h"
#include "storage/serve_read.h"
#include "storage/settings.h"
#include "storage/status.h"
#include "storage/task/page.h"
#include "storage/tasks.h"
#include "storage/txn/change_row.h"
#include "storage/txn/coordinate.h"
#include "storage/txn/decide.h"
#include "storage/txn/draw.h"
#include "storage/txn/drivers.h"
#include "storage/txn/exclusion.h"
#include "storage/txn/key_leases.h"
#include "storage/txn/lock_transfer.h"
#include "storage/txn/locklist.h"
#include "storage/txn/lockmgr.h"
#include "storage/txn/notify.h"
#include "storage/txn/precompute.h"
#include "storage/txn/prepare.h"
#include "storage/txn/propose.h"
#include "storage/txn/reach.h"
#include "storage/txn/rowlocks.h"
#include "storage/txn/staged.h"
#include "storage/txn/tablelocks.h"
#include "storage/txn/watch.h"

static struct err *
serve_secrets(struct st_request *r, void *msg)
{
	struct cl_secret_list list;

	(void)msg;
	cl_secret_list_init(&list, r->arena, st_keyring(r->node), true);
	st_conns_count_keys(r->node, &list);
	st_reply(r, CL_MSG_SECRETS, &list.msg);
	return NULL;
}

static struct err *
serve_ping(struct st_request *r, void *msg)
{
	const struct cl_ping *m = msg;
	struct cl_pong out = {.sent = m->sent};

	st_reply(r, CL_MSG_PONG, &out);
	return NULL;
}

static struct err *
serve_join(struct st_request *r, void *msg)
{
	struct cl_joined out = {.member = 0};

	TRY(st_join_serve(r->node, r->arena, msg, &out));
	st_reply(r, CL_MSG_JOINED, &out);
	return NULL;
}

static struct err *
serve_mirrored(struct st_request *r, void *msg)
{
	struct cl_mirrored out = {r->node->mirrored.upto};

	(void)msg;
	st_reply(r, CL_MSG_MIRRORED, &out);
	return NULL;
}

static struct err *
serve_committed(struct st_request *r, void *msg)
{
	struct cl_committed out;

	st_committed_serve(r->node, r->arena, msg, r->deadline_us, &out);
	st_reply(r, CL_MSG_COMMITTED, &out);
	return NULL;
}

static struct err *
serve_reclaim(struct st_request *r, void *msg)
{
	struct cl_reclaimed out = {.groups = 0};

	st_reclaim(r->node, msg, r->deadline_us, &out);
	st_reply(r, CL_MSG_RECLAIMED, &out);
	return NULL;
}

static struct err *
serve_invite(struct st_request *r, void *msg)
{
	struct cl_joined out = {.member = 0};

	TRY(st_invite_serve(r->node, r->arena, msg, r->deadline_us, &out));
	st_reply(r, CL_MSG_JOINED, &out);
	return NULL;
}

static struct err *
serve_catalog(struct st_request *r, void *msg)
{
	struct cl_catalog_page out;

	TRY(st_catalog_get(
	    r->node, r->arena, msg, st_request_member(r) != 0, &out));
	st_reply(r, CL_MSG_CATALOG, &out);
	return NULL;
}

static void
reply_with_draw(struct st_request *r, struct cl_proposed *out,
    const struct cl_proposed *draw)
{
	if (draw->drawn) {
		out->drawn = draw->drawn;
		out->first_drawn = draw->first_drawn;
		out->logged = draw->logged;
	}
	st_reply(r, CL_MSG_PROPOSED, out);
}

static struct err *
serve_propose(struct st_request *r, void *msg)
{
	const struct cl_propose *m = msg;
	struct cl_proposed draw, out;

	TRY(st_draw_attached(r, m->n_draws ? m->draws : NULL, &draw));
	if (!draw.outcome)
		TRY(st_propose(r->node, r->arena, m, r->frame.catalog, &out));
	reply_with_draw(r, draw.outcome ? &draw : &out, &draw);
	return NULL;
}

static struct err *
serve_change_row(struct st_request *r, void *msg)
{
	struct cl_proposed out;

	TRY(st_change_row(r->node, r->arena, msg, r->frame.catalog, &out));
	st_reply(r, CL_MSG_PROPOSED, &out);
	return NULL;
}

static struct err *
serve_draw(struct st_request *r, void *msg)
{
	struct cl_proposed out;

	TRY(st_draw(
	    r->node, r->arena, msg, r->frame.catalog, r->deadline_us, &out));
	st_reply(r, CL_MSG_PROPOSED, &out);
	return NULL;
}

static struct err *
serve_newest(struct st_request *r, void *msg)
{
	const struct st_node *n = r->node;
	const struct cl_newest_get *m = msg;
	/* First, because a part may be resolved while this waits. */
	bool exceeds = m->scope && st_snapshot_exceeds(r->node, r->arena,
				       m->scope, r->frame.catalog);
	struct cl_newest out = {n->newest_write, n->conf.history_retention_us,
	    n->catalog.snap ? cl_catalog_version(n->catalog.snap) : 0,
	    st_logged_catalog(r->node), exceeds, 0, 0, 0};

	if (m->n_ages)
		st_snapshot_look_back(
		    n, r->arena, m, st_request_alone_us(r), &out);
	st_reply(r, CL_MSG_NEWEST, &out);
	return NULL;
}

static struct err *
serve_hold(struct st_request *r, void *msg)
{
	struct cl_pong out = {0};

	st_hold_serve(r->node, msg);
	st_reply(r, CL_MSG_PONG, &out);
	return NULL;
}

static struct err *
serve_holds(struct st_request *r, void *msg)
{
	struct cl_holds out;

	(void)msg;
	st_holds_list(r->node, r->arena, &out);
	st_reply(r, CL_MSG_HOLDS, &out);
	return NULL;
}

static struct err *
serve_counts(struct st_request *r, void *msg)
{
	const struct cl_counts_get *m = msg;
	struct cl_counts out = {.n_tables = 0};

	TRY(st_counts(r->node, r->arena, m->table, (uint32_t)m->after, &out));
	if (m->for_planner && m->table && out.n_tables)
		out.uncached = st_uncached_percent(r->node, out.tables);
	st_reply(r, CL_MSG_COUNTS, &out);
	return NULL;
}

static struct err *
serve_status(struct st_request *r, void *msg)
{
	const struct cl_status_get *m = msg;
	struct cl_status out;
	struct buf b;

	buf_init(&b, r->arena);
	(m->brief ? st_status_brief : st_node_status)(r->node, &b);
	out.json = buf_view(&b);
	st_reply(r, CL_MSG_STATUS, &out);
	return NULL;
}

static struct err *
serve_member(struct st_request *r, void *msg)
{
	struct cl_member_info out;

	(void)msg;
	TRY(st_facts_member(r->node, r->arena, &out));
	st_reply(r, CL_MSG_MEMBER_INFO, &out);
	return NULL;
}

static struct err *
serve_groups(struct st_request *r, void *msg)
{
	struct cl_groups out;

	st_facts_groups(r->node, r->arena, msg, &out);
	st_reply(r, CL_MSG_GROUPS, &out);
	return NULL;
}

static struct err *
serve_health(struct st_request *r, void *msg)
{
	st_reply(r, CL_MSG_HEALTH, st_health_report(r->node, r->arena, msg));
	return NULL;
}

static struct err *
serve_remnants(struct st_request *r, void *msg)
{
	st_reply(r, CL_MSG_REMNANTS,
	    st_remnants(r->node, r->arena, msg, r->frame.catalog));
	return NULL;
}

static struct err *
serve_txns(struct st_request *r, void *msg)
{
	struct cl_txns out;

	st_facts_txns(r->node, r->arena, msg, &out);
	st_reply(r, CL_MSG_TXNS, &out);
	return NULL;
}

static struct err *
serve_locks(struct st_request *r, void *msg)
{
	struct cl_locks out;

	st_facts_locks(r->node, r->arena, msg, &out);
	st_reply(r, CL_MSG_LOCKS, &out);
	return NULL;
}

/* What only members may ask. */
static struct err *
member(struct st_request *r, uint32_t *id)
{
	*id = st_request_member(r);
	return *id && *id != r->node->id.member
		   ? NULL
		   : ERR(r->arena, ERRCODE_PROTOCOL_VIOLATION,
			 "only nodes of the cluster may send this request");
}

static struct err *
serve_batch(struct st_request *r, void *msg)
{
	const struct cl_batch *m = msg;
	uint32_t from;

	TRY(member(r, &from));
	metric_inc(M_NODE_BATCHES);
	metric_add(M_NODE_BATCHED, m->n_requests);
	for (uint32_t i = 0; i < m->n_requests; i++) {
		if (m->requests[i].kind == CL_MSG_BATCH)
			return ERR(r->arena, ERRCODE_PROTOCOL_VIOLATION,
			    "a batch within a batch");
		st_request_unpack(r, &m->requests[i]);
	}
	return NULL;
}

static struct err *
serve_vote(struct st_request *r, void *msg)
{
	struct cl_voted out;
	uint32_t from;

	TRY(member(r, &from));
	TRY(st_vote_serve(r->node, r->arena, from, msg, false, &out));
	st_reply(r, CL_MSG_VOTED, &out);
	return NULL;
}

static struct err *
serve_canvass(struct st_request *r, void *msg)
{
	const struct cl_canvass *m = msg;
	struct cl_voted out;
	uint32_t from;
	void *vote;

	TRY(member(r, &from));
	TRY(cl_msg_decode(r->arena, CL_MSG_VOTE, m->vote, &vote));
	TRY(st_vote_serve(r->node, r->arena, from, vote, true, &out));
	st_reply(r, CL_MSG_VOTED, &out);
	return NULL;
}

static struct err *
serve_lead(struct st_request *r, void *msg)
{
	struct cl_pong out = {0};
	uint32_t from;

	TRY(member(r, &from));
	if (!st_lead_serve(r->node, from, msg))
		return ERR(r->arena, ERRCODE_CANNOT_CONNECT_NOW,
		    "this node does not know the shard yet");
	st_reply(r, CL_MSG_PONG, &out);
	return NULL;
}

static struct err *
serve_append(struct st_request *r, void *msg)
{
	struct cl_appended out;
	uint32_t from;

	TRY(member(r, &from));
	TRY(st_append_serve(
	    r->node, r->arena, from, msg, r->frame.catalog, &out));
	st_reply(r, CL_MSG_APPENDED, &out);
	return NULL;
}

static struct err *
serve_beat(struct st_request *r, void *msg)
{
	struct cl_beaten out;
	uint32_t from;

	TRY(member(r, &from));
	TRY(st_beat_serve(r->node, r->arena, from, msg, &out));
	st_time_report(r->node, &out);
	st_reply(r, CL_MSG_BEATEN, &out);
	return NULL;
}

static struct err *
serve_resync_get(struct st_request *r, void *msg)
{
	struct cl_resync_page out;
	uint32_t from;

	TRY(member(r, &from));
	TRY(st_source_serve(
	    r->node, r->arena, from, msg, r->frame.catalog, &out));
	st_reply(r, CL_MSG_RESYNC_PAGE, &out);
	return NULL;
}

static struct err *
serve_history_get(struct st_request *r, void *msg)
{
	struct cl_history_page out;
	uint32_t from;

	TRY(member(r, &from));
	st_source_history(r->node, r->arena, from, msg, r->frame.catalog, &out);
	st_reply(r, CL_MSG_HISTORY_PAGE, &out);
	return NULL;
}

static struct err *
serve_expiry(struct st_request *r, void *msg)
{
	const struct cl_expiry_get *m = msg;
	struct cl_expiry out = {cl_stamp_us(st_expiry_now(r->node, m->age_us))};

	st_reply(r, CL_MSG_EXPIRY, &out);
	return NULL;
}

static struct err *
serve_lowest_hold(struct st_request *r, void *msg)
{
	struct cl_lowest_hold out = st_holds_placed(r->node);

	(void)msg;
	st_reply(r, CL_MSG_LOWEST_HOLD, &out);
	return NULL;
}

static struct err *
serve_past_drops(struct st_request *r, void *msg)
{
	const struct cl_past_drops_get *m = msg;
	struct cl_past_drops out;
	uint32_t from;

	TRY(member(r, &from));
	st_past_drops_serve(r->node, r->arena, m->since, &out);
	st_reply(r, CL_MSG_PAST_DROPS, &out);
	return NULL;
}

static struct err *
serve_digest_get(struct st_request *r, void *msg)
{
	struct cl_digests out;
	uint32_t from;

	TRY(member(r, &from));
	TRY(st_digest_serve(r->node, r->arena, msg, r->frame.catalog, &out));
	st_reply(r, CL_MSG_DIGESTS, &out);
	return NULL;
}

static struct err *
serve_log_end_get(struct st_request *r, void *msg)
{
	struct cl_log_end out;
	uint32_t from;

	TRY(member(r, &from));
	TRY(st_log_end_serve(r->node, r->arena, msg, &out));
	st_reply(r, CL_MSG_LOG_END, &out);
	return NULL;
}

static struct err *
serve_values_get(struct st_request *r, void *msg)
{
	struct cl_values out;
	uint32_t from;

	TRY(member(r, &from));
	TRY(st_values_serve(r->node, r->arena, msg, r->frame.catalog, &out));
	st_reply(r, CL_MSG_VALUES, &out);
	return NULL;
}

static struct err *
serve_resync_ask(struct st_request *r, void *msg)
{
	struct cl_pong out = {0};
	uint32_t from;

	TRY(member(r, &from));
	st_resync_ask_serve(r->node, msg);
	st_reply(r, CL_MSG_PONG, &out);
	return NULL;
}

static struct err *
serve_slots(struct st_request *r, const void *msg, st_slots_serve *serve)
{
	struct cl_progress out;
	uint32_t from;

	TRY(member(r, &from));
	serve(r->node, r->arena, msg, r->frame.catalog, r->deadline_us, &out);
	st_reply(r, CL_MSG_PROGRESS, &out);
	return NULL;
}

static struct err *
serve_index_build(struct st_request *r, void *msg)
{
	return serve_slots(r, msg, st_build_serve);
}

static struct err *
serve_entry_fence(struct st_request *r, void *msg)
{
	return serve_slots(r, msg, st_entry_fence_serve);
}

static struct err *
serve_move(struct st_request *r, void *msg)
{
	return serve_slots(r, msg, st_move_serve);
}

static struct err *
serve_leave(struct st_request *r, void *msg)
{
	return serve_slots(r, msg, st_leave_serve);
}

static struct err *
serve_split(struct st_request *r, void *msg)
{
	return serve_slots(r, msg, st_split_serve);
}

static struct err *
serve_shard_stats(struct st_request *r, void *msg)
{
	st_reply(r, CL_MSG_SHARD_STATS,
	    st_shard_stats(
		r->node, r->arena, msg, r->frame.catalog, r->deadline_us));
	return NULL;
}

static struct err *
serve_shard_cuts(struct st_request *r, void *msg)
{
	uint32_t from;

	TRY(member(r, &from));
	st_reply(r, CL_MSG_SHARD_CUTS, st_shard_cuts(r->node, r->arena, msg));
	return NULL;
}

static struct err *
serve_split_wanted(struct st_request *r, void *msg)
{
	struct cl_pong out = {0};
	uint32_t from;

	TRY(member(r, &from));
	st_grow_serve(r->node, r->arena, msg);
	st_reply(r, CL_MSG_PONG, &out);
	return NULL;
}

static struct err *
serve_adopt(struct st_request *r, void *msg)
{
	return serve_slots(r, msg, st_adopt_serve);
}

static struct err *
serve_retire(struct st_request *r, void *msg)
{
	return serve_slots(r, msg, st_retire_serve);
}

static struct err *
repair_page(struct st_task_page *p)
{
	struct st_request *r = p->request;
	struct cl_repaired out;

	TRY(st_repair_serve(
	    r->node, r->arena, p->arg, r->frame.catalog, r->deadline_us, &out));
	st_reply(r, CL_MSG_REPAIRED, &out);
	return NULL;
}

static struct err *
serve_repair(struct st_request *r, void *msg)
{
	return st_page_serve(r, msg, repair_page);
}

static struct err *
serve_commit(struct st_request *r, void *msg)
{
	const struct cl_commit *m = msg;
	struct cl_proposed draw, out;

	TRY(st_draw_attached(r, m->n_draws ? m->draws : NULL, &draw));
	if (!draw.outcome)
		TRY(st_commit(r->node, r->arena, m, r->frame.catalog, &out));
	reply_with_draw(r, draw.outcome ? &draw : &out, &draw);
	return NULL;
}

static struct err *
serve_lock(struct st_request *r, void *msg)
{
	struct cl_rows out;

	TRY(st_lock_serve(
	    r->node, r->arena, msg, r->frame.catalog, r->deadline_us, &out));
	st_reply(r, CL_MSG_ROWS, &out);
	return NULL;
}

static struct err *
serve_lock_all(struct st_request *r, void *msg)
{
	struct cl_rows out;

	TRY(st_lock_all_serve(
	    r->node, r->arena, msg, r->frame.catalog, r->deadline_us, &out));
	st_reply(r, CL_MSG_ROWS, &out);
	return NULL;
}

static struct err *
serve_conflicts(struct st_request *r, void *msg)
{
	struct cl_proposed out;

	TRY(st_conflicts_serve(
	    r->node, r->arena, msg, r->frame.catalog, r->deadline_us, &out));
	st_reply(r, CL_MSG_PROPOSED, &out);
	return NULL;
}

static struct err *
serve_watch(struct st_request *r, void *msg)
{
	struct cl_proposed out;

	st_watch_serve(r->node, msg, r->frame.catalog, r->deadline_us, &out);
	st_reply(r, CL_MSG_PROPOSED, &out);
	return NULL;
}

static struct err *
serve_key_lease(struct st_request *r, void *msg)
{
	struct cl_proposed out;

	TRY(st_key_lease_serve(r->node, r->arena, msg, r->frame.catalog, &out));
	st_reply(r, CL_MSG_PROPOSED, &out);
	return NULL;
}

static struct err *
serve_unlock(struct st_request *r, void *msg)
{
	const struct cl_unlock *m = msg;
	struct cl_pong out = {.heirs = st_lock_heirs(r->node, m->age)};

	st_unlock_serve(r->node, m);
	st_reply(r, CL_MSG_PONG, &out);
	return NULL;
}

static struct err *
serve_waits(struct st_request *r, void *msg)
{
	struct cl_waits out;

	st_waits_serve(r->node, r->arena, msg, &out);
	st_reply(r, CL_MSG_WAITS, &out);
	return NULL;
}

static struct err *
serve_objects_lock(struct st_request *r, void *msg)
{
	struct cl_objects_locked out;

	TRY(st_lockmgr_serve(
	    r->node, r->arena, msg, r->frame.catalog, r->deadline_us, &out));
	st_reply(r, CL_MSG_OBJECTS_LOCKED, &out);
	return NULL;
}

static struct err *
serve_table_lock(struct st_request *r, void *msg)
{
	struct cl_objects_locked out;

	TRY(st_table_lock_serve(r->node, r->arena, msg, &out));
	st_reply(r, CL_MSG_OBJECTS_LOCKED, &out);
	return NULL;
}

static struct err *
serve_barriers(struct st_request *r, void *msg)
{
	struct cl_barriers out;
	uint32_t from;

	TRY(member(r, &from));
	st_lockmgr_barriers(r->node, r->arena, msg, r->deadline_us, &out);
	st_reply(r, CL_MSG_BARRIERS, &out);
	return NULL;
}

static struct err *
serve_wait_list(struct st_request *r, void *msg)
{
	struct cl_wait_list out;

	st_wait_list_serve(r->node, r->arena, msg, &out);
	st_reply(r, CL_MSG_WAIT_LIST, &out);
	return NULL;
}

static struct err *
serve_waits_end(struct st_request *r, void *msg)
{
	st_waits_end(r->node, msg);
	st_reply(r, CL_MSG_WAIT_LIST, &(struct cl_wait_list){.next = 0});
	return NULL;
}

static struct err *
serve_lock_list(struct st_request *r, void *msg)
{
	struct cl_lock_list out;

	st_lock_list_serve(r->node, r->arena, msg, &out);
	st_reply(r, CL_MSG_LOCK_LIST, &out);
	return NULL;
}

static struct err *
serve_prepare(struct st_request *r, void *msg)
{
	const struct cl_prepare *m = msg;
	struct cl_proposed draw, out;

	TRY(st_draw_attached(r, m->n_draws ? m->draws : NULL, &draw));
	if (!draw.outcome)
		TRY(st_prepare_serve(
		    r->node, r->arena, m, r->frame.catalog, &out));
	reply_with_draw(r, draw.outcome ? &draw : &out, &draw);
	return NULL;
}

static struct err *
serve_precompute(struct st_request *r, void *msg)
{
	uint32_t from;

	TRY(member(r, &from));
	TRY(st_precompute_serve(
	    r->node, r->arena, msg, r->frame.catalog, r->deadline_us));
	st_reply(r, CL_MSG_PONG, &(struct cl_pong){0});
	return NULL;
}

static struct err *
serve_rules(struct st_request *r, void *msg)
{
	const struct cl_rules_compile *m = msg;
	struct cl_rules_state out = {ex_rules_request(m->locale)};

	st_reply(r, CL_MSG_RULES_STATE, &out);
	return NULL;
}

static struct err *
serve_resolve(struct st_request *r, void *msg)
{
	const struct cl_resolve *m = msg;
	struct cl_resolved out;
	uint32_t from;

	TRY(member(r, &from));
	if (m->outcome > CL_ABORT)
		return ERR(r->arena, ERRCODE_PROTOCOL_VIOLATION,
		    "malformed outcome of a transaction");
	st_resolve_serve(r->node, m, r->frame.catalog, &out);
	st_reply(r, CL_MSG_RESOLVED, &out);
	return NULL;
}

static struct err *
serve_resolve_all(struct st_request *r, void *msg)
{
	struct cl_resolved_all out;
	uint32_t from;

	TRY(member(r, &from));
	st_resolve_all_serve(r->node, r->arena, msg, &out);
	st_reply(r, CL_MSG_RESOLVED_ALL, &out);
	return NULL;
}

static struct err *
serve_outcome(struct st_request *r, void *msg)
{
	struct cl_told out;
	uint32_t from;

	TRY(member(r, &from));
	st_outcome_serve(r->node, msg, r->frame.catalog, &out);
	st_reply(r, CL_MSG_OUTCOME, &out);
	return NULL;
}

static struct err *
serve_txn_open(struct st_request *r, void *msg)
{
	struct cl_txn_opened out;

	TRY(st_txn_open_serve(r->node, r->arena, msg, r->frame.catalog, &out));
	st_drivers_note(r, &out);
	st_reply(r, CL_MSG_TXN_OPENED, &out);
	return NULL;
}

static struct err *
serve_txn_commit(struct st_request *r, void *msg)
{
	struct cl_proposed out;

	TRY(st_txn_commit_serve(
	    r->node, r->arena, msg, r->frame.catalog, &out));
	st_reply(r, CL_MSG_PROPOSED, &out);
	return NULL;
}

static struct err *
serve_txn_abort(struct st_request *r, void *msg)
{
	struct cl_told out;

	TRY(st_txn_abort_serve(r->node, r->arena, msg, r->frame.catalog, &out));
	st_reply(r, CL_MSG_OUTCOME, &out);
	return NULL;
}

static st_handler *const requests[] = {
    [CL_MSG_PROPOSE] = serve_propose,
    [CL_MSG_CHANGE_ROW] = serve_change_row,
    [CL_MSG_DRAW] = serve_draw,
    [CL_MSG_READ] = st_serve_read,
    [CL_MSG_SCAN] = st_serve_scan,
    [CL_MSG_SCAN_MORE] = st_serve_scan_more,
    [CL_MSG_SCAN_INDEX] = st_serve_scan_index,
    [CL_MSG_SCAN_AMONG] = st_serve_scan_among,
    [CL_MSG_SCAN_PLAN] = st_serve_scan_plan,
    [CL_MSG_SCAN_TERMS] = st_serve_scan_terms,
    [CL_MSG_READ_WITHIN] = st_serve_within,
    [CL_MSG_NEWEST_GET] = serve_newest,
    [CL_MSG_HOLD] = serve_hold,
    [CL_MSG_HOLDS_GET] = serve_holds,
    [CL_MSG_CATALOG_GET] = serve_catalog,
    [CL_MSG_RELAY_POLL] = st_relay_poll,
    [CL_MSG_RELAY_SEND] = st_relay_send,
    [CL_MSG_COUNTS_GET] = serve_counts,
    [CL_MSG_STATUS_GET] = serve_status,
    [CL_MSG_OPTIONS_GET] = st_settings_serve,
    [CL_MSG_SECRETS_GET] = serve_secrets,
    [CL_MSG_MEMBER_GET] = serve_member,
    [CL_MSG_GROUPS_GET] = serve_groups,
    [CL_MSG_HEALTH_GET] = serve_health,
    [CL_MSG_REMNANTS_GET] = serve_remnants,
    [CL_MSG_TXNS_GET] = serve_txns,
    [CL_MSG_LOCKS_GET] = serve_locks,
    [CL_MSG_LINKS_GET] = st_links_serve,
    [CL_MSG_SAMPLE_GET] = st_sample_serve,
    [CL_MSG_ANALYSES_GET] = st_analyses_get,
    [CL_MSG_ANALYSIS_PUT] = st_analyses_put,
    [CL_MSG_COUNTERS_PUT] = st_tallies_put,
    [CL_MSG_MINUTES_ADD] = st_minutes_add,
    [CL_MSG_MINUTES_GET] = st_minutes_get,
    [CL_MSG_PING] = serve_ping,
    [CL_MSG_JOIN] = serve_join,
    [CL_MSG_ADDRESSES_GET] = st_addresses_serve,
    [CL_MSG_INVITE] = serve_invite,
    [CL_MSG_CONSENT_GET] = st_consent_serve,
    [CL_MSG_VOTE] = serve_vote,
    [CL_MSG_CANVASS] = serve_canvass,
    [CL_MSG_LOG_END_GET] = serve_log_end_get,
    [CL_MSG_LEAD] = serve_lead,
    [CL_MSG_APPEND] = serve_append,
    [CL_MSG_BEAT] = serve_beat,
    [CL_MSG_FORWARD] = st_forward_serve,
    [CL_MSG_CALLBACK] = st_callback_serve,
    [CL_MSG_PROBLEMS_GET] = st_problems_serve,
    [CL_MSG_PROBE] = st_delay_serve_probe,
    [CL_MSG_RESYNC_GET] = serve_resync_get,
    [CL_MSG_HISTORY_GET] = serve_history_get,
    [CL_MSG_LOWEST_HOLD_GET] = serve_lowest_hold,
    [CL_MSG_EXPIRY_GET] = serve_expiry,
    [CL_MSG_STEPS_GET] = st_time_serve_steps,
    [CL_MSG_FOLLOWER_SCAN] = st_serve_follower_scan,
    [CL_MSG_CHANGED_GET] = st_changed_tables_serve,
    [CL_MSG_PAST_DROPS_GET] = serve_past_drops,
    [CL_MSG_DIGEST_GET] = serve_digest_get,
    [CL_MSG_VALUES_GET] = serve_values_get,
    [CL_MSG_REPLICA_SIZE_GET] = st_shed_serve_size,
    [CL_MSG_RESYNC_ASK] = serve_resync_ask,
    [CL_MSG_REPAIR] = serve_repair,
    [CL_MSG_PAGES_CHECK] = st_pages_serve,
    [CL_MSG_INDEX_CHECK] = st_index_check_serve,
    [CL_MSG_TASK_PAGE] = st_task_serve,
    [CL_MSG_EXCHANGE_HOLD] = st_exchange_serve_hold,
    [CL_MSG_EXCHANGE_PUT] = st_exchange_serve_put,
    [CL_MSG_EXCHANGE_RUN] = st_exchange_serve_run,
    [CL_MSG_EXCHANGE_GET] = st_exchange_serve_get,
    [CL_MSG_BACKFILL_GET] = st_backfill_serve,
    [CL_MSG_REJOIN] = st_rejoin_serve,
    [CL_MSG_REDUNDANCY_CHECK] = st_redundancy_serve,
    [CL_MSG_RECLAIM] = serve_reclaim,
    [CL_MSG_MIRRORED_GET] = serve_mirrored,
    [CL_MSG_COMMITTED_GET] = serve_committed,
    [CL_MSG_INDEX_BUILD] = serve_index_build,
    [CL_MSG_ENTRY_FENCE] = serve_entry_fence,
    [CL_MSG_LAP_CHECK] = st_lap_check_serve,
    [CL_MSG_MOVE] = serve_move,
    [CL_MSG_LEAVE] = serve_leave,
    [CL_MSG_SPLIT] = serve_split,
    [CL_MSG_SHARD_STATS_GET] = serve_shard_stats,
    [CL_MSG_SHARD_CUTS_GET] = serve_shard_cuts,
    [CL_MSG_SPLIT_WANTED] = serve_split_wanted,
    [CL_MSG_ADOPT] = serve_adopt,
    [CL_MSG_RETIRE] = serve_retire,
    [CL_MSG_BATCH] = serve_batch,
    [CL_MSG_COMMIT] = serve_commit,
    [CL_MSG_PREPARE] = serve_prepare,
    [CL_MSG_PRECOMPUTE] = serve_precompute,
    [CL_MSG_RULES_COMPILE] = serve_rules,
    [CL_MSG_RESOLVE] = serve_resolve,
    [CL_MSG_RESOLVE_ALL] = serve_resolve_all,
    [CL_MSG_OUTCOME_GET] = serve_outcome,
    [CL_MSG_LOCK] = serve_lock,
    [CL_MSG_LOCK_ALL] = serve_lock_all,
    [CL_MSG_WATCH] = serve_watch,
    [CL_MSG_KEY_LEASE] = serve_key_lease,
    [CL_MSG_CONFLICTS_GET] = serve_conflicts,
    [CL_MSG_UNLOCK] = serve_unlock,
    [CL_MSG_ROW_LOCKS_GET] = st_row_locks_serve,
    [CL_MSG_ROW_LOCKS_OFFER] = st_row_locks_offer_serve,
    [CL_MSG_WAITS_GET] = serve_waits,
    [CL_MSG_WAIT_LIST_GET] = serve_wait_list,
    [CL_MSG_WAITS_END] = serve_waits_end,
    [CL_MSG_OBJECTS_LOCK] = serve_objects_lock,
    [CL_MSG_TABLE_LOCK] = serve_table_lock,
    [CL_MSG_BARRIERS_GET] = serve_barriers,
    [CL_MSG_READ_AS] = st_serve_read_as,
    [CL_MSG_LOCK_LIST_GET] = serve_lock_list,
    [CL_MSG_TXN_OPEN] = serve_txn_open,
    [CL_MSG_TXN_COMMIT] = serve_txn_commit,
    [CL_MSG_TXN_ABORT] = serve_txn_abort,
};

/* A node that waits for a cluster serves only the request that brings one. */
static bool
comes_too_early(const struct st_node *n, uint16_t kind)
{
	if (n->waits)
		return kind != CL_MSG_INVITE;
	return n->conf.bootstrap && !n->introduced &&
	       kind != CL_MSG_CONSENT_GET;
}

static struct err *
dispatch(struct st_request *r)
{
	const uint16_t kind = r->frame.kind;

	if (r->node->conf.offer)
		return st_offer_serve(r);
	if (comes_too_early(r->node, kind))
		return ERR(r->arena, ERRCODE_CANNOT_CONNECT_NOW,
		    "this node is not yet part of a cluster");
	TRY(st_sickness_admit(r));
	TRY(st_id_reuse_admit(r));
	if (kind >= sizeof requests / sizeof *requests || !requests[kind])
		return ERR(r->arena, ERRCODE_PROTOCOL_VIOLATION,
		    "message of kind %u is no request", kind);
	if (!r->msg)
		TRY(cl_msg_decode(r->arena, kind, r->frame.body, &r->msg));
	return st_yield_serve(r, r->msg, requests[kind]);
}

/* A request that is malformed costs its sender the connection: what else it
 * sends can't be trusted either. */
void
st_serve(struct st_request *r)
{
	struct err *e = dispatch(r);

	if (!e)
		return;
	LOG(r->node->world, LOG_TRACE, "serve", "failed",
	    "kind=%u code=%s message=\"%s\"", r->frame.kind, e->sqlstate,
	    e->message);
	st_reply_err(r, e);
	if (err_is(e, ERRCODE_PROTOCOL_VIOLATION))
		st_conn_malformed(r, e->message);
}
