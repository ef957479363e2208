/* Follows the publisher's stream. While more of it is waiting, several of its
 * transactions share one local transaction. None is ever divided. */
#include "base/log.h"
#include "base/mutate.h"
#include "gateway/replication/apply_int.h"
#include "wire/replication.h"

#define SHARE_US   200000u /* how long transactions are gathered at most */
#define SILENCE_US 60000000u

void
gw_apply_send_status(struct gw_apply *x, bool wants_reply)
{
	uint64_t done =
	    mutate("apply_confirms_received") ? x->status->sent : x->done_lsn;

	wire_stream_put(&x->remote->out,
	    &(struct wire_stream_message){.type = WIRE_STREAM_STATUS,
		.lsn = x->status->sent,
		.flushed = done,
		.applied = done,
		.time_us = world_wall_us(x->worker->world),
		.wants_reply = wants_reply});
	gw_client_send(x->remote);
}

static void
note_lag(struct gw_apply *x, uint64_t since_us)
{
	uint64_t now = world_wall_us(x->worker->world);

	x->status->lag_us = now > since_us ? now - since_us : 0;
}

static void
note_done(struct gw_apply *x, uint64_t lsn, uint64_t as_of_us)
{
	if (lsn > x->done_lsn)
		x->done_lsn = lsn;
	x->status->applied = x->status->flushed = x->done_lsn;
	if (x->done_lsn <= x->status->failed_lsn)
		return;
	x->status->current_us = as_of_us;
	note_lag(x, as_of_us);
	gw_apply_recovered(x);
	gw_apply_show(x, GW_STREAM_STREAMING);
}

/* ---- transactions ---- */

static bool
skips(const struct gw_apply *x)
{
	return x->commit_lsn == x->subscription->skip_lsn;
}

/* Transactions without a change for these tables need no commit. */
static struct err *
settle(struct gw_apply *x, struct arena *a)
{
	uint64_t skip = x->subscription->skip_lsn;
	bool has_skipped = skip && skip <= x->seen_lsn;

	TRY(gw_apply_flush(x, a));
	TRY(x->in_block || has_skipped ? gw_apply_commit(x, a)
				       : gw_apply_check(x, a));
	x->block_us = 0;
	note_done(x, x->progress.lsn, x->commit_us);
	gw_apply_send_status(x, false);
	return has_skipped ? gw_apply_clear_skip(x, a) : NULL;
}

static struct err *
out_of_order(struct arena *a)
{
	return ERR(a, ERRCODE_PROTOCOL_VIOLATION,
	    "the publisher sent a logical replication message out of order");
}

static struct err *
take_begin(struct gw_apply *x, struct arena *a, const struct wire_logical *m)
{
	if (x->commit_lsn || !m->commit_lsn || m->commit_lsn < x->progress.lsn)
		return out_of_order(a);
	x->seen_lsn = x->commit_lsn = m->commit_lsn;
	x->commit_us = m->commit_us;
	x->has_origin = false;
	if (!x->block_us) {
		x->block_us = world_mono_us(x->worker->world) | 1;
		note_lag(x, m->commit_us);
	}
	if (skips(x))
		LOG(x->worker->world, LOG_INFO, "replication", "skipping",
		    "subscription=%u lsn=%X/%X", x->id,
		    WIRE_LSN(m->commit_lsn));
	return NULL;
}

static struct err *
take_commit(struct gw_apply *x, struct arena *a, const struct wire_logical *m)
{
	if (m->commit_lsn != x->commit_lsn || m->end_lsn <= m->commit_lsn)
		return out_of_order(a);
	x->commit_lsn = 0;
	x->progress.lsn = m->end_lsn;
	x->status->transactions++;
	return m->commit_lsn <= x->careful_lsn ? settle(x, a) : NULL;
}

static struct err *
take_truncate(struct gw_apply *x, struct arena *a, const struct wire_logical *m)
{
	struct buf sql;

	TRY(gw_apply_flush(x, a));
	buf_init(&sql, a);
	for (uint32_t i = 0; i < m->n_truncated; i++) {
		struct gw_apply_table *t;

		TRY(gw_apply_find(x, a, m->truncated[i], &t));
		if (t)
			buf_printf(&sql, "%s %s%s", sql.len ? "," : "TRUNCATE",
			    t->only, t->name);
	}
	if (!sql.len)
		return NULL;
	/* As in PostgreSQL, it does not cascade to tables that are only here.
	 */
	if (m->truncate_flags & WIRE_TRUNCATE_RESTART)
		buf_str(&sql, STR(" RESTART IDENTITY"));
	TRY(gw_apply_begin(x, a));
	return gw_client_query(x->local, a, buf_cstr(&sql), NULL);
}

static struct err *
take_data(struct gw_apply *x, struct arena *a, struct str data)
{
	struct gw_apply_table *t;
	struct wire_logical m;

	TRY(wire_logical_read(a, data, &m));
	switch (m.type) {
	case WIRE_LOGICAL_BEGIN:
		return take_begin(x, a, &m);
	case WIRE_LOGICAL_COMMIT:
		return x->commit_lsn ? take_commit(x, a, &m) : out_of_order(a);
	case WIRE_LOGICAL_RELATION:
		return gw_apply_describe(x, a, &m);
	case WIRE_LOGICAL_ORIGIN:
		x->has_origin = true;
		return NULL;
	case WIRE_LOGICAL_TYPE:
	case WIRE_LOGICAL_MESSAGE:
		return NULL;
	default:
		break;
	}
	if (!x->commit_lsn)
		return out_of_order(a);
	if (skips(x) || (x->has_origin && x->subscription->only_local))
		return NULL;
	if (m.type == WIRE_LOGICAL_TRUNCATE)
		return take_truncate(x, a, &m);
	TRY(gw_apply_find(x, a, m.relation, &t));
	return t ? gw_apply_change(x, a, t, &m) : NULL;
}

/* ---- the stream ---- */

/* With nothing in hand, all below the publisher's position is done. */
static struct err *
take_keepalive(
    struct gw_apply *x, struct arena *a, const struct wire_stream_message *m)
{
	bool advances = !x->block_us && m->lsn > x->done_lsn;

	if (advances)
		TRY(gw_apply_check(x, a));
	if (!x->block_us)
		note_done(x, m->lsn, x->status->heard_us);
	if (m->wants_reply || advances)
		gw_apply_send_status(x, false);
	return NULL;
}

static struct err *
take_message(struct gw_apply *x, struct arena *a)
{
	struct wire_stream_message m;
	struct str body;
	uint8_t type;

	TRY(gw_client_read(x->remote, a, &type, &body));
	if (type != WIRE_COPY_DATA)
		return ERR(a, ERRCODE_CONNECTION_FAILURE,
		    "the publisher has ended the stream");
	TRY(wire_stream_read(a, body, &m));
	if (m.lsn > x->status->sent)
		x->status->sent = m.lsn;
	x->status->sent_us = m.time_us;
	x->status->heard_us = world_wall_us(x->worker->world);
	x->status->bytes += body.len;
	if (m.type == WIRE_STREAM_KEEPALIVE)
		return take_keepalive(x, a, &m);
	return m.type == WIRE_STREAM_DATA ? take_data(x, a, m.data) : NULL;
}

struct err *
gw_apply_stream(struct gw_apply *x)
{
	struct arena *a = arena_new(x->arena, "message");
	struct world *w = x->worker->world;

	x->tables = map_new(x->arena);
	x->batch = arena_new(x->arena, "batch");
	x->status->sent = x->progress.lsn;
	TRY(gw_publisher_start(x->remote, a, x->subscription, x->progress.lsn));
	x->remote->silence_max_us = SILENCE_US;
	x->streaming = true;
	gw_apply_show(x, GW_STREAM_CATCHUP);
	for (;; arena_reset(a)) {
		TRY(take_message(x, a));
		if (x->block_us && !x->commit_lsn &&
		    (!gw_client_has_input(x->remote) ||
			world_mono_us(w) > x->block_us + SHARE_US))
			TRY(settle(x, a));
	}
}
