#include "raft/t/cluster.h"

#include "regress/lib/cu.h"

static bool
same(const struct raft_term *a, const struct raft_term *b)
{
	return raft_term_cmp(a, b) == 0;
}

static bool
leads(const struct node *n)
{
	return n->s->role == RAFT_LEADER;
}

static bool
serves(const struct node *n)
{
	return leads(n) && n->s->applied >= n->s->term_start;
}

static void
post(struct cluster *c, const struct mail *m)
{
	if (c->n_mail < MAIL_MAX)
		c->mail[c->n_mail++] = *m;
}

/* ---- the log ---- */

static unsigned
voters_at(const struct cluster *c, const struct entry *log, uint64_t index)
{
	while (index && !log[index].voters)
		index--;
	return index ? log[index].voters : c->first_voters;
}

static void
set_members(const struct cluster *c, struct node *n)
{
	unsigned voters = voters_at(c, n->log, n->s->last);
	uint32_t ids[NODES], count = 0;

	for (uint32_t id = 1; id <= NODES; id++)
		if (voters >> id & 1)
			ids[count++] = id;
	raft_set_members(n->raft, ids, count);
}

static void
append(const struct cluster *c, struct node *n, struct entry e)
{
	uint64_t index = n->s->last + 1;

	MUST(index <= LOG_MAX);
	n->log[index] = e;
	raft_append(n->raft, (struct raft_position){e.term, index});
	if (e.voters)
		set_members(c, n);
}

/* ---- safety ---- */

static bool
is_stored_by_quorum(const struct cluster *c, uint64_t index, unsigned voters)
{
	int have = 0;

	for (uint32_t id = 1; id <= NODES; id++) {
		const struct disk *d = &c->nodes[id].disk;

		have += (voters >> id & 1) && d->last >= index &&
			same(&d->log[index].term, &c->committed[index].term);
	}
	return have * 2 > __builtin_popcount(voters);
}

/* All nodes commit the same entries, and only once a quorum has flushed them.
 */
static void
check_committed(struct cluster *c, const struct node *n)
{
	for (uint64_t i = 1; i <= n->s->committed; i++) {
		if (i > c->n_committed) {
			c->committed[++c->n_committed] = n->log[i];
			MUST(is_stored_by_quorum(
			    c, i, voters_at(c, n->log, n->s->last)));
		}
		MUST(same(&n->log[i].term, &c->committed[i].term));
	}
}

/* A read sees every entry that was committed before it began. */
static void
finish_read(struct cluster *c, struct node *n)
{
	if (!n->read.round || !leads(n) || !same(&n->s->term, &n->read.term) ||
	    !raft_confirmed(n->raft, n->read.round))
		return;
	MUST(n->read.index >= n->read.least);
	n->read.round = 0;
	c->reads++;
}

/* ---- actions ---- */

static void
send_append(struct cluster *c, struct node *n, uint32_t slot)
{
	const struct raft_follower *f = &n->s->followers[slot];
	enum raft_supply supply = raft_to_send(n->raft, slot);
	struct mail m = {
	    APPEND, n->id, f->member, .incarnation = n->incarnation};
	struct raft_append *a = &m.append;

	if (supply == RAFT_NOTHING)
		return;
	a->behind = supply == RAFT_SNAPSHOT;
	a->prev = (struct raft_position){n->log[f->next - 1].term, f->next - 1};
	for (;
	     !a->behind && a->count < BATCH && f->next + a->count <= n->s->last;
	     a->count++)
		m.entries[a->count] = n->log[f->next + a->count];
	raft_send(n->raft, slot, a);
	post(c, &m);
}

static void
send_to_all(struct cluster *c, struct node *n)
{
	for (uint32_t slot = 0; slot < n->s->n_followers; slot++)
		send_append(c, n, slot);
}

static void
perform(struct cluster *c, struct node *n, const struct raft_action *a)
{
	uint32_t slot = raft_slot(n->raft, a->member);
	uint64_t ready =
	    n->s->committed < n->s->flushed ? n->s->committed : n->s->flushed;

	if (a->kind == RAFT_STORE_VOTE) {
		n->unflushed_vote = a->number;
	} else if (a->kind == RAFT_TRUNCATE) {
		c->truncations++;
		set_members(c, n);
	} else if (a->kind == RAFT_APPLY && ready > n->s->applied) {
		raft_applied(n->raft, ready);
	} else if (a->kind == RAFT_ELECTED) {
		c->elections++;
		MUST(same(&n->disk.vote, &n->s->term));
		append(c, n, (struct entry){.term = n->s->term});
	} else if (slot < n->s->n_followers &&
		   (a->kind == RAFT_SEND || a->kind == RAFT_FOLLOWER_ADDED ||
		       (a->kind == RAFT_ANSWERED &&
			   !n->s->followers[slot].resyncing &&
			   n->s->followers[slot].next <= n->s->last))) {
		send_append(c, n, slot);
	}
}

static void
drive(struct cluster *c, struct node *n)
{
	struct raft_action a;

	while (raft_next(n->raft, &a))
		perform(c, n, &a);
	check_committed(c, n);
	finish_read(c, n);
}

/* ---- elections ---- */

static bool
campaigns(const struct node *n)
{
	return n->s->role == RAFT_PRE_CANDIDATE || n->s->role == RAFT_CANDIDATE;
}

static void
continue_campaign(struct cluster *c, struct node *n)
{
	struct mail m = {VOTE, n->id, .incarnation = n->incarnation};

	while (campaigns(n) && raft_vote_request(n->raft, &m.request)) {
		for (uint32_t i = 0; !n->asked && i < n->s->n_members; i++) {
			m.to = n->s->members[i];
			if (m.to != n->id)
				post(c, &m);
		}
		n->asked = true;
		if (!raft_round_won(n->raft))
			return;
		n->asked = false;
		raft_end_round(n->raft);
		drive(c, n);
	}
}

void
campaign(struct cluster *c, uint32_t id)
{
	struct node *n = &c->nodes[id];
	/* A voter that an uncommitted entry removes may have the only log that
	 * is long enough. */
	unsigned voters = voters_at(c, n->log, n->s->last) |
			  voters_at(c, n->log, n->s->committed);

	if (n->s->role != RAFT_FOLLOWER || !(voters >> id & 1) ||
	    n->s->last >= LOG_MAX)
		return;
	n->asked = false;
	raft_campaign(n->raft);
	continue_campaign(c, n);
}

void
time_out(struct cluster *c, uint32_t id)
{
	struct node *n = &c->nodes[id];

	if (!campaigns(n) || !n->asked)
		return;
	raft_end_round(n->raft);
	drive(c, n);
}

static void
reply(struct cluster *c, struct mail m, enum mail_kind kind)
{
	uint32_t to = m.from;

	m.kind = kind;
	m.from = m.to;
	m.to = to;
	post(c, &m);
}

/* These two return false while the reply must wait for a flush. */
static bool
take_vote_request(struct cluster *c, struct node *n, struct mail *m)
{
	const struct raft_term *term = &m->request.term;

	if (!m->accepted) {
		m->accepted = raft_vote_asked(
		    n->raft, &m->request, &(struct raft_voter){0});
		if (m->accepted && !m->request.pre)
			raft_vote(n->raft, term);
		drive(c, n);
	}
	m->reply = (struct raft_vote_reply){m->accepted, n->s->vote, 0};
	if (m->accepted && !m->request.pre) {
		m->reply.granted = raft_has_voted(n->raft, term);
		if (!m->reply.granted && same(term, &n->s->vote))
			return false;
		MUST(!m->reply.granted || same(&n->disk.vote, term));
	}
	reply(c, *m, VOTED);
	return true;
}

/* ---- appends ---- */

/* The snapshot stands for the transfer that a real driver starts here. */
static void
install_snapshot(struct cluster *c, struct node *n, uint64_t index)
{
	if (index <= n->s->committed || n->s->flushed < n->s->last ||
	    n->unflushed_vote ||
	    raft_is_pending(n->raft,
		&(struct raft_position){c->committed[index].term, index}))
		return;
	memcpy(n->log, c->committed, sizeof n->log);
	memcpy(n->disk.log, c->committed, sizeof n->log);
	n->disk.last = n->disk.applied = n->disk.compacted = index;
	raft_install(
	    n->raft, (struct raft_position){n->log[index].term, index});
	set_members(c, n);
	c->snapshots++;
}

/* Returns RAFT_OK once all entries are in the log. */
static enum raft_result
take_entries(struct cluster *c, struct node *n, struct mail *m)
{
	const struct raft_append *a = &m->append;

	for (; m->taken < a->count; m->taken++) {
		struct entry e = m->entries[m->taken];
		struct raft_position at = {
		    e.term, a->prev.index + 1 + m->taken};
		enum raft_offer offer =
		    m->rival.index ? RAFT_CONFLICTS
				   : raft_offer(n->raft, at, &m->rival);

		if (offer == RAFT_CONFLICTS) {
			enum raft_result result =
			    raft_truncate(n->raft, a, &m->rival);

			if (result != RAFT_OK)
				return result;
			m->rival.index = 0;
			drive(c, n);
		}
		if (offer != RAFT_IS_STORED)
			append(c, n, e);
	}
	return RAFT_OK;
}

static enum raft_result
follow(struct cluster *c, struct node *n, struct mail *m)
{
	const struct raft_append *a = &m->append;
	enum raft_result result = RAFT_PENDING;

	if (!m->accepted && !m->rival.index) {
		result = raft_follow(n->raft, a);
		drive(c, n);
		if (result == RAFT_PENDING)
			result = raft_match(n->raft, a);
		if (result == RAFT_RESYNC)
			install_snapshot(c, n,
			    a->prev.index + 1 <= c->n_committed
				? a->prev.index + 1
				: a->prev.index);
		if (result != RAFT_PENDING)
			return result;
	}
	if (!m->accepted) {
		result = take_entries(c, n, m);
		if (result != RAFT_OK)
			return result;
		m->accepted = true;
		m->upto =
		    a->behind ? n->s->committed : a->prev.index + a->count;
		raft_accept(n->raft, a, m->upto);
		drive(c, n);
	}
	return raft_acknowledge(n->raft, a, m->upto, false);
}

static bool
take_append(struct cluster *c, struct node *n, struct mail *m)
{
	enum raft_result result = follow(c, n, m);

	if (result == RAFT_PENDING)
		return false;
	m->ack = raft_reply(n->raft, &m->append, result, m->upto);
	reply(c, *m, ACK);
	return true;
}

/* ---- the network ---- */

static void
receive(struct cluster *c, struct mail *m)
{
	struct node *n = &c->nodes[m->to];
	bool done = true;

	c->now_us++;
	if ((m->kind == VOTED || m->kind == ACK) &&
	    m->incarnation != n->incarnation)
		return;
	if (m->kind == VOTE)
		done = take_vote_request(c, n, m);
	else if (m->kind == APPEND)
		done = take_append(c, n, m);
	else if (m->kind == VOTED)
		raft_vote_replied(
		    n->raft, m->from, &m->request, &m->reply, c->now_us);
	else if (m->kind == ACK)
		raft_acked(n->raft, m->from, &m->append, &m->ack, c->now_us);
	else
		raft_heartbeat(n->raft, &m->append.term, m->append.commit);
	if (!done && n->n_waiting < MAIL_MAX)
		n->waiting[n->n_waiting++] = *m;
	drive(c, n);
	continue_campaign(c, n);
}

static struct mail
take_mail(struct cluster *c, uint32_t at)
{
	struct mail m = c->mail[at];

	memmove(c->mail + at, c->mail + at + 1, (--c->n_mail - at) * sizeof m);
	return m;
}

void
deliver(struct cluster *c, uint32_t at)
{
	struct mail m = take_mail(c, at);

	if (!c->nodes[m.from].isolated && !c->nodes[m.to].isolated)
		receive(c, &m);
}

void
lose(struct cluster *c, uint32_t at)
{
	struct mail m = take_mail(c, at);
	struct node *n = &c->nodes[m.from];

	if (m.kind == APPEND && raft_lost(n->raft, m.to, &m.append))
		drive(c, n);
}

void
duplicate(struct cluster *c, uint32_t at)
{
	post(c, &c->mail[at]);
}

/* ---- a leader's work ---- */

static void
propose_entry(struct cluster *c, struct node *n, unsigned voters)
{
	/* The rest of the log is left for the first entries of later terms. */
	if (!serves(n) || n->s->last >= LOG_MAX / 2)
		return;
	append(c, n, (struct entry){n->s->term, voters});
	drive(c, n);
	send_to_all(c, n);
	drive(c, n);
}

void
propose(struct cluster *c, uint32_t id)
{
	propose_entry(c, &c->nodes[id], 0);
}

void
toggle_voter(struct cluster *c, uint32_t id, uint32_t member)
{
	struct node *n = &c->nodes[id];
	unsigned voters = voters_at(c, n->log, n->s->last);

	for (uint64_t i = n->s->committed + 1; i <= n->s->last; i++)
		if (n->log[i].voters)
			return;
	if (voters != 1u << member)
		propose_entry(c, n, voters ^ 1u << member);
}

void
begin_read(struct cluster *c, uint32_t id)
{
	struct node *n = &c->nodes[id];

	if (!serves(n))
		return;
	raft_confirm(n->raft);
	n->read.term = n->s->term;
	n->read.round = n->s->confirm;
	n->read.index = n->s->committed;
	n->read.least = c->n_committed;
	drive(c, n);
}

/* It also stands for the time-out of every append in flight. */
void
heartbeat(struct cluster *c, uint32_t id)
{
	struct node *n = &c->nodes[id];
	struct raft_append a = {.term = n->s->term, .commit = n->s->committed};

	for (uint32_t slot = 0; slot < n->s->n_followers; slot++) {
		uint32_t to = n->s->followers[slot].member;

		post(c, &(struct mail){HEARTBEAT, id, to, .append = a});
		raft_lost(n->raft, to, &a);
		drive(c, n);
	}
}

void
transfer(struct cluster *c, uint32_t id, uint32_t successor)
{
	struct node *n = &c->nodes[id], *next = &c->nodes[successor];
	uint32_t slot = raft_slot(n->raft, successor);
	struct raft_term term;

	if (slot == n->s->n_followers ||
	    n->s->followers[slot].match < n->s->last)
		return;
	term = raft_transfer(n->raft, successor, next->incarnation);
	drive(c, n);
	flush(c, id);
	raft_transferred(next->raft, id, term.round);
	drive(c, next);
	campaign(c, successor);
}

/* ---- the disk ---- */

void
flush(struct cluster *c, uint32_t id)
{
	struct node *n = &c->nodes[id];
	uint32_t count = n->n_waiting;

	memcpy(n->disk.log, n->log, sizeof n->log);
	n->disk.vote = n->s->vote;
	n->disk.last = n->s->last;
	n->disk.applied = n->s->applied;
	n->disk.compacted = n->s->compacted;
	if (n->unflushed_vote)
		raft_vote_flushed(n->raft, n->unflushed_vote);
	n->unflushed_vote = 0;
	raft_flushed(n->raft, n->s->last);
	drive(c, n);
	continue_campaign(c, n);
	n->n_waiting = 0;
	for (uint32_t i = 0; i < count; i++) {
		struct mail m = n->waiting[i];

		receive(c, &m);
	}
}

void
compact(struct cluster *c, uint32_t id)
{
	struct node *n = &c->nodes[id];

	if (n->disk.applied > n->s->compacted + 1)
		raft_compacted(n->raft, n->disk.applied - 1);
}

void
crash(struct cluster *c, uint32_t id)
{
	struct node *n = &c->nodes[id];
	const struct disk *d = &n->disk;

	n->raft = raft_new(c->arena);
	n->s = raft_status(n->raft);
	n->unflushed_vote = n->read.round = n->n_waiting = 0;
	memcpy(n->log, d->log, sizeof n->log);
	raft_open(n->raft, id, ++n->incarnation,
	    (struct raft_position){d->log[d->applied].term, d->applied},
	    d->compacted);
	for (uint64_t i = d->applied + 1; i <= d->last; i++)
		raft_append(n->raft, (struct raft_position){d->log[i].term, i});
	raft_start(n->raft, d->vote);
	set_members(c, n);
}

void
settle(struct cluster *c)
{
	for (int pass = 0, idle = 0; idle < 3; pass++) {
		MUST(pass < 1000);
		idle = c->n_mail ? 0 : idle + 1;
		for (uint32_t count = c->n_mail; count > 0; count--)
			deliver(c, 0);
		for (uint32_t id = 1; id <= NODES; id++)
			flush(c, id);
	}
}

struct cluster *
cluster_new(uint32_t voters)
{
	struct arena *a = arena_new(NULL, "cluster");
	struct cluster *c = NEW(a, struct cluster);

	c->arena = a;
	c->first_voters = (2u << voters) - 2;
	for (uint32_t id = 1; id <= NODES; id++) {
		c->nodes[id].id = id;
		crash(c, id);
	}
	return c;
}
