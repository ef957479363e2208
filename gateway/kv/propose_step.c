#include "gateway/kv/propose.h"

#include "base/mutate.h"

/* No send can have been proposed. */
static bool
op_nothing_out(const struct gw_op *op)
{
	ASSERT(op->refused <= op->sends);
	if (op->stage || mutate("refused_is_failed"))
		return true;
	return op->refused == op->sends;
}

void
gw_op_sent(struct gw_op *op)
{
	op->sends++;
}

/* An end for which nothing may be out: otherwise the next send, which finds
 * the earlier one's result, has to tell. */
static enum gw_action
step_end(struct gw_op *op, enum gw_action end)
{
	return op_nothing_out(op) ? end : GW_DO_PAUSE;
}

static enum gw_action
step_refused(struct gw_op *op, const struct gw_event *ev)
{
	op->refused++;
	switch (ev->reason) {
	case CL_REFUSE_DEADLINE:
		/* Refused by every later send too. */
		return op_nothing_out(op) ? GW_END_FAILED : GW_END_LOST;
	case CL_REFUSE_ANSWERED:
	case CL_REFUSE_FULL:
	case CL_REFUSE_CORRUPT:
	case CL_REFUSE_MEMORY:
	case CL_REFUSE_LOST:
	case CL_REFUSE_MISPREDICTED:
	case CL_REFUSE_READ_ONLY:
	case CL_REFUSE_LOCKED: /* gw_proposal_held */
		return step_end(op, GW_END_FAILED);
	case CL_REFUSE_DROPPED:
		/* By every later send too. */
		return op_nothing_out(op) ? GW_END_STALE : GW_END_LOST;
	case CL_REFUSE_CATALOG:
		if (ev->stale)
			return step_end(op, GW_END_STALE);
		break;
	case CL_REFUSE_LEFT:
		/* This says that no earlier send was applied either. */
		op->refused = op->sends;
		if (ev->stale)
			return GW_END_STALE;
		/* Until the catalog says where the table is, which cannot leave
		 * while it has parts of a transaction. */
		if (op->stage)
			return GW_END_FAILED;
		break;
	case CL_REFUSE_BUSY:
		/* Its transaction has to give way. */
		if (op->stage)
			return GW_END_FAILED;
		break;
	case CL_REFUSE_NONE:
	case CL_REFUSE_EPOCH:
	case CL_REFUSE_LEADER:
	case CL_REFUSE_CLOCK:
	case CL_REFUSE_STOPPING:
	case CL_REFUSE_UNARCHIVED:
	case CL_REFUSE_INDEX: /* of scans */
	case CL_REFUSE_OLDER:
	case CL_REFUSE_UNCERTAIN:
	case CL_REFUSE_TOO_OLD:  /* of reads */
	case CL_REFUSE_DEADLOCK: /* of row locks */
		break;
	}
	return GW_DO_PAUSE;
}

static enum gw_action
step_fail(struct gw_op *op, bool proposed)
{
	if (proposed)
		return GW_DO_PAUSE;
	op->refused++;
	return step_end(op, GW_END_FAILED);
}

enum gw_action
gw_propose_step(struct gw_op *op, const struct gw_event *ev)
{
	switch (ev->kind) {
	case GW_EVENT_START:
		return GW_DO_SEND;
	case GW_EVENT_NOT_SENT:
		ASSERT(op->sends > op->refused);
		op->sends--;
		/* Its placement is gone, so no later send can leave either. */
		if (ev->stale)
			return op_nothing_out(op) ? GW_END_STALE : GW_END_LOST;
		return GW_DO_PAUSE;
	case GW_EVENT_LOST:
	case GW_EVENT_UNKNOWN:
		return GW_DO_PAUSE;
	case GW_EVENT_APPLIED:
		return GW_END_APPLIED;
	case GW_EVENT_FALSE:
		/* Of the last send, since answers to earlier ones are not
		 * listened to: an entry, if there were earlier ones. */
		return GW_END_FALSE;
	case GW_EVENT_REFUSED:
		return step_refused(op, ev);
	case GW_EVENT_FAIL:
		return step_fail(op, ev->proposed);
	case GW_EVENT_DEADLINE:
	case GW_EVENT_CANCEL:
		return op_nothing_out(op) ? GW_END_FAILED : GW_END_LOST;
	}
	UNREACHABLE();
}

const char *
gw_refusal_text(enum cl_refusal r)
{
	switch (r) {
	case CL_REFUSE_NONE:
		return "refused without a reason";
	case CL_REFUSE_EPOCH:
		return "holds no current replica of this shard";
	case CL_REFUSE_LEADER:
		return "is not the leader of this shard";
	case CL_REFUSE_CATALOG:
		return "has a newer catalog";
	case CL_REFUSE_DEADLINE:
		return "received the request after its deadline";
	case CL_REFUSE_CLOCK:
		return "has a clock that differs too much from the cluster's";
	case CL_REFUSE_FULL:
		return "is out of disk space";
	case CL_REFUSE_BUSY:
		return "is overloaded";
	case CL_REFUSE_STOPPING:
		return "is stopping";
	case CL_REFUSE_ANSWERED:
		return "received a retry of a write that has already ended";
	case CL_REFUSE_DROPPED:
		return "no longer has this table";
	case CL_REFUSE_LOST:
		return "has shards of the relation that were declared lost";
	case CL_REFUSE_MISPREDICTED:
		return "did not draw the predicted sequence values";
	case CL_REFUSE_READ_ONLY:
		return "accepts no writes, because the cluster is not the "
		       "primary";
	case CL_REFUSE_UNARCHIVED:
		return "accepts no writes, because the archive is more than "
		       "archive_max_lag behind";
	case CL_REFUSE_INDEX:
		return "has not finished building the index";
	case CL_REFUSE_LOCKED:
		return "has the row locked for another transaction";
	case CL_REFUSE_UNCERTAIN:
		return "has rows that are newer than the snapshot";
	case CL_REFUSE_TOO_OLD:
		return "no longer has the row versions of the snapshot";
	case CL_REFUSE_DEADLOCK:
		return "detected a deadlock";
	case CL_REFUSE_CORRUPT:
		return "stores a row that does not match its checksum";
	case CL_REFUSE_MEMORY:
		return "has reached storage.lock_memory, its limit for the "
		       "rows of committing transactions";
	case CL_REFUSE_LEFT:
		return "no longer holds this table, which has moved";
	case CL_REFUSE_OLDER:
		return "has the row locked for an older transaction that is "
		       "committing";
	}
	return "refused for a reason unknown to this version";
}
