/* The leader's progress of each follower, and its commit index. */
#include "raft/raft_int.h"

/* ---- the set of followers ---- */

uint32_t
raft_slot(const struct raft *r, uint32_t member)
{
	uint32_t slot = 0;

	while (slot < r->s.n_followers && r->s.followers[slot].member != member)
		slot++;
	return slot;
}

static struct raft_follower *
follower(struct raft *r, uint32_t member)
{
	uint32_t slot = raft_slot(r, member);

	return slot < r->s.n_followers ? &r->s.followers[slot] : NULL;
}

static void
emit(struct raft *r, enum raft_action_kind kind, const struct raft_follower *f)
{
	raft_emit_for(r, kind, (uint32_t)(f - r->s.followers));
}

static void
add_follower(struct raft *r, uint32_t member, bool learner)
{
	struct raft_status *s = &r->s;

	ASSERT(s->role == RAFT_LEADER && s->n_followers < RAFT_FOLLOWERS_MAX);
	s->followers[s->n_followers] = (struct raft_follower){.member = member,
	    .learner = learner,
	    .probing = true,
	    .next = s->last + 1};
	raft_emit_for(r, RAFT_FOLLOWER_ADDED, s->n_followers++);
}

static void
remove_follower(struct raft *r, uint32_t slot)
{
	raft_emit_for(r, RAFT_FOLLOWER_REMOVED, slot);
	r->s.followers[slot] = r->s.followers[--r->s.n_followers];
}

void
raft_update_followers(struct raft *r)
{
	struct raft_status *s = &r->s;

	/* A removed voter would keep the log from being compacted. */
	for (uint32_t i = s->n_followers; i-- > 0;) {
		bool votes = raft_is_voter(r, s->followers[i].member);

		if (!votes && !s->followers[i].learner)
			remove_follower(r, i);
		else
			s->followers[i].learner = !votes;
	}
	for (uint32_t i = 0; i < s->n_members; i++)
		if (s->members[i] != r->member && !follower(r, s->members[i]))
			add_follower(r, s->members[i], false);
}

void
raft_add_learner(struct raft *r, uint32_t member)
{
	if (follower(r, member))
		return;
	add_follower(r, member, true);
	raft_emit_for(r, RAFT_SEND, r->s.n_followers - 1);
	raft_check(r);
}

void
raft_remove_learner(struct raft *r, uint32_t slot)
{
	ASSERT(slot < r->s.n_followers);
	remove_follower(r, slot);
	raft_check(r);
}

/* ---- the commit index ---- */

void
raft_commit(struct raft *r, uint64_t index)
{
	r->s.committed = index;
	if (r->s.role == RAFT_LEADER)
		raft_emit(r, RAFT_COMMITTED);
	raft_emit(r, RAFT_APPLY);
}

/* The highest index that a quorum has flushed. */
static uint64_t
quorum_index(struct raft *r)
{
	uint64_t sorted[RAFT_VOTERS_MAX] = {0};

	for (uint32_t i = 0; i < r->s.n_members; i++) {
		const struct raft_follower *f = follower(r, r->s.members[i]);
		uint64_t match = f ? f->match : 0;
		uint32_t at = i;

		if (r->s.members[i] == r->member)
			match = r->s.flushed;
		for (; at > 0 && sorted[at - 1] < match; at--)
			sorted[at] = sorted[at - 1];
		sorted[at] = match;
	}
	return sorted[r->s.n_members / 2];
}

/* A later leader can still replace an entry of an earlier term that a quorum
 * has. So only an entry of this term commits, with all before it. */
void
raft_advance_commit(struct raft *r)
{
	uint64_t index = quorum_index(r);

	if (index > r->s.committed &&
	    (index >= r->s.term_start || mutate("commit_any_term")))
		raft_commit(r, index);
}

/* ---- sending ---- */

enum raft_supply
raft_to_send(const struct raft *r, uint32_t slot)
{
	const struct raft_status *s = &r->s;
	const struct raft_follower *f = &s->followers[slot];

	ASSERT(slot < s->n_followers);
	if (f->probing && f->probe_out)
		return RAFT_NOTHING;
	/* The message also needs the term of the entry before `next`. Of the
	 * compacted entries, only the newest applied one has a known term. */
	if (s->compacted && f->next <= s->compacted + 1 &&
	    f->next <= s->applied)
		return RAFT_SNAPSHOT;
	return RAFT_ENTRIES;
}

void
raft_send(struct raft *r, uint32_t slot, struct raft_append *m)
{
	struct raft_status *s = &r->s;
	struct raft_follower *f = &s->followers[slot];

	ASSERT(slot < s->n_followers);
	if (m->behind) {
		m->prev = (struct raft_position){.index = s->compacted};
	} else {
		ASSERT(m->prev.index + 1 == f->next);
		f->next += m->count;
	}
	m->term = s->term;
	m->commit = s->committed;
	m->replicated = raft_replicated(r);
	m->confirm = f->confirm_sent = s->confirm;
	m->applied = f->applied < s->want_all ? s->want_all : 0;
	f->probe_out = true;
	if (f->next <= s->last && !f->probing && !m->behind)
		emit(r, RAFT_SEND, f);
	raft_check(r);
}

/* ---- replies ---- */

static void
note_applied(struct raft *r, struct raft_follower *f, uint64_t applied)
{
	if (applied <= f->applied)
		return;
	f->applied = applied;
	emit(r, RAFT_FOLLOWER_APPLIED, f);
}

static void
on_ok(struct raft *r, struct raft_follower *f, const struct raft_ack *ack)
{
	uint64_t last =
	    mutate("ack_past_log") ? ack->last : raft_min(ack->last, r->s.last);

	f->probing = f->resyncing = false;
	if (f->next <= last)
		f->next = last + 1;
	if (last > f->match) {
		f->match = last;
		if (!f->learner)
			raft_advance_commit(r);
	}
	note_applied(r, f, ack->applied.index);
}

/* The follower names its commit index, which is old after a restart. So the
 * leader tries its oldest entry before it resorts to a snapshot. */
static void
on_gap(const struct raft *r, struct raft_follower *f, uint64_t prev,
    const struct raft_ack *ack)
{
	uint64_t next = ack->last + 1;
	uint64_t oldest = r->s.compacted ? r->s.compacted + 2 : 1;

	/* It lacks an entry that it has acknowledged, so it runs on a copy of
	 * its disk that was too recent to be refused. */
	if (prev <= f->match)
		f->match = 0;
	if (next <= f->match)
		next = f->match + 1;
	if (next < oldest && prev >= oldest && oldest <= r->s.last)
		next = oldest;
	f->next = raft_min(next, f->next);
	f->probing = true;
}

static void
begin_resync(const struct raft *r, struct raft_follower *f, uint64_t last)
{
	f->resyncing = f->probing = true;
	f->match = 0;
	f->next = raft_min(last, r->s.last) + 1;
}

/* Returns whether the follower can take a message before its next heartbeat. */
static bool
take_result(struct raft *r, struct raft_follower *f,
    const struct raft_append *sent, const struct raft_ack *ack)
{
	switch (ack->result) {
	case RAFT_OK:
		on_ok(r, f, ack);
		return true;
	case RAFT_GAP:
		on_gap(r, f, sent->prev.index, ack);
		return true;
	case RAFT_RESYNC:
		begin_resync(r, f, ack->last);
		/* The quorum for that entry may need this very follower. */
		raft_learn_commit(r, ack->applied);
		return f->next <= r->s.last && ack->last >= sent->prev.index +
								sent->count +
								sent->behind;
	case RAFT_PENDING:
	case RAFT_STALE:
	case RAFT_REFUSED:
		break;
	}
	f->probing = true;
	return false;
}

static bool
is_current(const struct raft *r, const struct raft_append *sent)
{
	return r->s.role == RAFT_LEADER &&
	       (raft_term_eq(&sent->term, &r->s.term) ||
		   mutate("ack_of_any_term"));
}

bool
raft_acked(struct raft *r, uint32_t from, const struct raft_append *sent,
    const struct raft_ack *ack, uint64_t now_us)
{
	struct raft_follower *f = follower(r, from);
	int order = raft_term_cmp(&ack->vote, &r->s.term);

	if (!is_current(r, sent))
		return false;
	if (order > 0)
		raft_term_seen(r, &ack->vote);
	if (order > 0 || !f)
		return false;
	f->probe_out = false;
	if (order == 0 && !f->acked_us)
		f->acked_us = now_us;
	if (order == 0 && ack->confirm > f->confirm) {
		f->confirm = ack->confirm;
		raft_emit(r, RAFT_CHANGED);
	}
	if (take_result(r, f, sent, ack))
		emit(r,
		    f->confirm_sent < r->s.confirm || f->applied < r->s.want_all
			? RAFT_SEND
			: RAFT_ANSWERED,
		    f);
	raft_check(r);
	return true;
}

/* The message may or may not have arrived. */
bool
raft_lost(struct raft *r, uint32_t to, const struct raft_append *sent)
{
	struct raft_follower *f = follower(r, to);

	if (!is_current(r, sent) || !f)
		return false;
	f->probing = true;
	f->probe_out = false;
	f->next = raft_min(f->next, f->match + 1);
	emit(r, RAFT_SEND, f);
	raft_check(r);
	return true;
}

/* ---- other news of a follower ---- */

void
raft_heartbeat_replied(struct raft *r, uint32_t from, uint64_t applied)
{
	struct raft_follower *f = follower(r, from);

	if (!f)
		return;
	if (applied <= r->s.applied)
		note_applied(r, f, applied);
	/* It does not follow this term, as after a restart. */
	if (applied == 0)
		f->probing = true;
	raft_check(r);
}

/* Its new process has granted no lease in this term, and may have lost its
 * commit index and what it had applied. */
void
raft_follower_restarted(struct raft *r, uint32_t member)
{
	struct raft_follower *f = follower(r, member);

	if (!f)
		return;
	f->acked_us = f->applied = 0;
	f->probing = true;
	raft_check(r);
}

void
raft_follower_lags(struct raft *r, uint32_t member, uint64_t applied)
{
	struct raft_follower *f = follower(r, member);

	if (!f || applied >= f->applied)
		return;
	f->applied = applied;
	f->probing = true;
	emit(r, RAFT_SEND, f);
	raft_check(r);
}

void
raft_snapshot_sent(struct raft *r, uint32_t member, uint64_t index)
{
	struct raft_follower *f = follower(r, member);

	if (f)
		begin_resync(r, f, index);
	raft_check(r);
}

void
raft_want_applied(struct raft *r, uint64_t index)
{
	struct raft_status *s = &r->s;

	if (s->want_all >= index)
		return;
	for (uint32_t i = 0; i < s->n_followers; i++) {
		const struct raft_follower *f = &s->followers[i];

		if (f->learner || (f->applied >= index && !f->resyncing))
			continue;
		s->want_all = index;
		emit(r, RAFT_SEND, f);
	}
	raft_check(r);
}
