/* The indexes and terms of a replica's log, and the events of its storage. */
#include "raft/raft_int.h"

#include <string.h>

bool
raft_log_covers(struct raft_position a, struct raft_position b)
{
	int order = raft_term_cmp(&a.term, &b.term);

	return order > 0 || (order == 0 && a.index >= b.index);
}

const struct raft_term *
raft_term_at(const struct raft *r, uint64_t index)
{
	uint32_t i = r->n_runs;

	ASSERT(index >= r->s.applied && index <= r->s.last);
	if (index == r->s.applied)
		return &r->s.applied_term;
	while (r->runs[--i].first > index)
		continue;
	return &r->runs[i].term;
}

bool
raft_is_pending(const struct raft *r, const struct raft_position *at)
{
	return at->index > r->s.applied && at->index <= r->s.last &&
	       raft_term_eq(raft_term_at(r, at->index), &at->term);
}

void
raft_append(struct raft *r, struct raft_position at)
{
	struct raft_status *s = &r->s;
	bool new_term = !raft_term_eq(&at.term, &s->last_term);

	ASSERT(at.index == s->last + 1);
	ASSERT(s->role != RAFT_LEADER || raft_term_eq(&at.term, &s->term));
	if (new_term)
		s->term_start = at.index;
	if (new_term || !r->n_runs) {
		r->runs = arena_more(r->arena, r->runs, r->n_runs, &r->cap_runs,
		    sizeof *r->runs);
		r->runs[r->n_runs++] = (struct raft_run){at.term, at.index};
	}
	s->last = at.index;
	s->last_term = at.term;
	raft_check(r);
}

void
raft_drop_from(struct raft *r, uint64_t index)
{
	struct raft_status *s = &r->s;
	bool is_uncommitted = index > s->committed;

	ASSERT(is_uncommitted && index <= s->last);
	ASSERT(s->role < RAFT_CANDIDATE && s->flushed == s->last);
	raft_emit(r, RAFT_TRUNCATE)->number = s->last;
	s->last_term = *raft_term_at(r, index - 1);
	s->last = s->flushed = index - 1;
	s->matched = raft_min(s->matched, s->last);
	while (r->n_runs && (r->runs[r->n_runs - 1].first > s->last ||
				s->last == s->applied))
		r->n_runs--;
}

void
raft_flushed(struct raft *r, uint64_t index)
{
	if (index <= r->s.flushed)
		return;
	r->s.flushed = index;
	if (r->s.role == RAFT_LEADER)
		raft_advance_commit(r);
	else
		raft_emit(r, RAFT_CHANGED);
	raft_emit(r, RAFT_APPLY);
	raft_check(r);
}

void
raft_applied(struct raft *r, uint64_t index)
{
	uint32_t done = 0;

	r->s.applied_term = *raft_term_at(r, index);
	r->s.applied = index;
	while (done + 1 < r->n_runs && r->runs[done + 1].first <= index + 1)
		done++;
	r->n_runs = index == r->s.last ? 0 : r->n_runs - done;
	if (done)
		memmove(r->runs, r->runs + done, r->n_runs * sizeof *r->runs);
	raft_check(r);
}

uint64_t
raft_replicated(const struct raft *r)
{
	uint64_t index = r->s.last;

	if (r->s.role != RAFT_LEADER)
		return r->s.replicated;
	for (uint32_t i = 0; i < r->s.n_followers; i++)
		index = raft_min(index, r->s.followers[i].match);
	return index;
}

void
raft_compacted(struct raft *r, uint64_t index)
{
	ASSERT(index >= r->s.compacted);
	r->s.compacted = index;
	raft_check(r);
}

void
raft_install(struct raft *r, struct raft_position snapshot)
{
	struct raft_status *s = &r->s;

	ASSERT(s->role == RAFT_FOLLOWER && s->flushed == s->last);
	s->compacted = s->applied = s->committed = snapshot.index;
	s->matched = s->flushed = s->last = snapshot.index;
	s->applied_term = s->last_term = snapshot.term;
	r->n_runs = 0;
	/* The snapshot may be older than entries that were committed here and
	 * not yet applied. The leader sends those again. */
	r->checked.committed = 0;
	raft_check(r);
}

void
raft_learn_commit(struct raft *r, struct raft_position at)
{
	/* By the log matching property, all earlier entries are equal too. */
	if (at.index <= r->s.committed || at.index > r->s.last ||
	    (!raft_is_pending(r, &at) && !mutate("commit_of_another_log")))
		return;
	raft_commit(r, at.index);
	raft_check(r);
}

void
raft_force_commit(struct raft *r)
{
	ASSERT(r->s.role == RAFT_FOLLOWER);
	r->s.committed = r->s.want_all = r->s.last;
	raft_emit(r, RAFT_APPLY);
	raft_check(r);
}
