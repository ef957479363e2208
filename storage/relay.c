#include "storage/relay.h"

#include "base/log.h"
#include "base/mutate.h"
#include "base/probe.h"
#include "cluster/ddl.h"
#include "cluster/leases.h"
#include "storage/relay_gates.h"
#include "storage/runtime/catalog.h"
#include "storage/serving/serving.h"
#include "storage/txn/propose.h"

/* A worker leaves the roster this long after its connection was closed. */
#define CLOSED_US 1000000u
_Static_assert(CLOSED_US >= CL_CATALOG_LEASE_US,
    "a worker must stay in the roster while its lease lasts");
/* A relay that has inherited no roster gives workers this long to attach. */
#define SETTLE_US 300000u
/* How often a waiting request checks leadership and the roster. */
#define TICK_US     250000u
#define WAIT_MAX_US 10000000u
/* How long a request waits for an election, or to verify leadership. */
#define LEADER_US 1000000u
/* Letters or answers of one reply, in bytes. */
#define REPLY_BYTES (2u * CL_RELAY_BODY_MAX)
#define SENDS_MAX   1024u
#define SENDERS_MAX 1024u

struct worker {
	struct list link;
	struct arena *arena;
	uint64_t id;
	uint16_t number;
	bool attached; /* false: known only from an inherited roster */
	bool listening;
	uint64_t poll;       /* its newest; an older one that waits gives way */
	uint64_t expires_us; /* by world_watch_us; never while a poll waits */
	/* It has every notification up to `had` (0: it needs no old ones), and
	 * is sent those after `joined`. */
	uint64_t had, joined;
	uint64_t missed;
	struct list mailbox; /* struct delivery, by serial */
	struct cond wake;
};

/* One RELAY_SEND, in its request's arena. */
struct send {
	struct arena *arena;
	struct cl_relay_letter letter;
	uint32_t pending; /* deliveries */
	struct cl_relay_answer *answers;
	uint32_t n_answers, cap_answers;
	size_t bytes;
	struct cond done;
};

struct delivery {
	struct list link;
	struct send *send;
};

/* The last batch of notifications that a worker has completed here. */
struct sender {
	uint64_t id, sequence, serial;
};

struct st_relay {
	struct st_node *node;
	struct raft_term ballot;
	uint64_t epoch; /* 0: this node is not the relay */
	uint64_t settled_us;
	uint64_t old_leases_us; /* when those of earlier relays have ended */
	uint64_t swept_us;
	struct list workers;
	uint32_t n_workers;
	uint64_t roster; /* changes with `workers` */
	uint64_t serial;
	uint64_t completed;
	/* A listener outside the roster has no notification above this serial.
	 */
	uint64_t absent_have;
	uint32_t sends;
	/* These outlast the roster: a delayed copy can outlive its sender. */
	struct sender senders[SENDERS_MAX];
	uint32_t n_senders;
	struct st_relay_gates *gates;
};

/* ---- the roster ---- */

static struct worker *
find_worker(struct st_relay *y, uint64_t id)
{
	LIST_FOREACH(n, &y->workers)
	{
		struct worker *w = LIST_ENTRY(n, struct worker, link);

		if (w->id == id)
			return w;
	}
	return NULL;
}

static bool
number_is_free(struct st_relay *y, uint16_t number)
{
	LIST_FOREACH(n, &y->workers)
	{
		if (LIST_ENTRY(n, struct worker, link)->number == number)
			return false;
	}
	return number > 0 && number < CL_RELAY_NUMBERS;
}

static void
roster_changed(struct st_relay *y)
{
	y->roster++;
	LIST_FOREACH(n, &y->workers)
	{
		cond_broadcast(&LIST_ENTRY(n, struct worker, link)->wake);
	}
}

/* Returns NULL if the roster is full. */
static struct worker *
add_worker(struct st_relay *y, uint64_t id, uint16_t number)
{
	struct world *world = y->node->world;
	struct arena *a;
	struct worker *w;

	if (y->n_workers == CL_RELAY_WORKERS_MAX)
		return NULL;
	while (!number_is_free(y, number))
		number = (uint16_t)world_random_below(world, CL_RELAY_NUMBERS);
	a = arena_new(y->node->arena, "relay worker");
	w = NEW(a, struct worker);
	*w = (struct worker){.arena = a,
	    .id = id,
	    .number = number,
	    .listening = true,
	    .expires_us = world_watch_us(world) + CL_RELAY_SILENT_US,
	    .joined = y->serial};
	list_init(&w->mailbox);
	cond_init(&w->wake, world);
	list_push(&y->workers, &w->link);
	y->n_workers++;
	roster_changed(y);
	return w;
}

static void
end_delivery(struct delivery *d)
{
	list_del(&d->link);
	if (--d->send->pending == 0)
		cond_broadcast(&d->send->done);
}

static void
remove_worker(struct st_relay *y, struct worker *w)
{
	LIST_FOREACH_SAFE(n, &w->mailbox)
	{
		end_delivery(LIST_ENTRY(n, struct delivery, link));
	}
	cond_broadcast(&w->wake);
	list_del(&w->link);
	y->n_workers--;
	arena_free(w->arena);
}

/* The sender of notification `serial` was told that all listeners have it.
 * `inherited`: an earlier relay told it so. */
static void
note_completed(struct st_relay *y, uint64_t serial, bool inherited)
{
	if (serial > y->completed)
		y->completed = serial;
	if (mutate("relay_hides_missed"))
		return;
	LIST_FOREACH(n, &y->workers)
	{
		struct worker *w = LIST_ENTRY(n, struct worker, link);

		if (!w->had || serial <= w->had || serial <= w->missed ||
		    (!inherited && serial > w->joined))
			continue;
		w->missed = serial;
		cond_broadcast(&w->wake);
	}
}

static void
remove_silent(struct st_relay *y)
{
	uint64_t now = world_watch_us(y->node->world);

	if (now - y->swept_us < TICK_US / 2)
		return;
	y->swept_us = now;
	LIST_FOREACH_SAFE(n, &y->workers)
	{
		struct worker *w = LIST_ENTRY(n, struct worker, link);

		if (now < w->expires_us)
			continue;
		LOG(y->node->world, LOG_INFO, "relay", "worker_left",
		    "number=%u", w->number);
		/* It may have been the only one to know of a notification that
		 * the previous relay completed. */
		if (!w->attached)
			note_completed(y, ++y->serial, true);
		if (w->listening)
			y->absent_have = y->serial;
		remove_worker(y, w);
		roster_changed(y);
	}
}

/* ---- the stored serial ---- */

static uint64_t
stored_serial(const struct st_node *n)
{
	const struct cl_object *o = cl_find(n->catalog.snap, CL_COUNTER, 0);

	return o && !n->witness ? o->u.counter.notified : 0;
}

/* The relay and all workers that know of a notification may fail together. So
 * before one completes without a listener, the catalog gets a serial that this
 * listener lacks. Can wait. Returns false if that has failed. */
static bool
store_serial(struct st_relay *y, struct arena *a, uint64_t serial)
{
	struct st_node *n = y->node;
	uint64_t stored = stored_serial(n);
	struct cl_object counter;
	struct cl_ddl *d;

	if (stored >= serial || stored > y->absent_have || n->witness ||
	    !cl_has_level(n->catalog.snap, CL_FEATURE_STORED_SERIAL) ||
	    mutate("relay_serial_unstored"))
		return true;
	d = cl_ddl_new(a, st_catalog_pin(n, a));
	counter = *cl_ddl_find(d, CL_COUNTER, 0);
	counter.u.counter.notified = serial;
	cl_ddl_replace(d, &counter);
	return st_propose_ddl(n, a, d);
}

/* ---- being the relay ---- */

static void
end_epoch(struct st_relay *y)
{
	y->epoch = 0;
	y->n_senders = 0;
	LIST_FOREACH_SAFE(n, &y->workers)
	{
		remove_worker(y, LIST_ENTRY(n, struct worker, link));
	}
}

void
st_relay_stop(struct st_node *n)
{
	if (n->relay)
		end_epoch(n->relay);
}

static struct st_relay *
relay_for(struct st_node *n, const struct raft_term *ballot)
{
	struct st_relay *y = n->relay;

	if (!y) {
		y = n->relay = NEW(n->arena, struct st_relay);
		y->node = n;
		y->gates = st_relay_gates_new(n->world, n->arena);
		list_init(&y->workers);
	}
	if (y->epoch && raft_term_cmp(&y->ballot, ballot) == 0)
		return y;
	end_epoch(y);
	y->ballot = *ballot;
	y->epoch = world_random_u64(n->world) | 1;
	y->settled_us = world_mono_us(n->world) + SETTLE_US;
	y->old_leases_us = ballot->round > 1
			       ? world_mono_us(n->world) + CL_CATALOG_LEASE_US
			       : 0;
	y->serial = st_now(n) > y->serial ? st_now(n) : y->serial;
	y->completed = cl_stamp_max(y->completed, stored_serial(n));
	y->absent_have = y->serial = cl_stamp_max(y->serial, y->completed);
	return y;
}

/* A request's hold on the catalog group's leadership. */
struct turn {
	struct st_request *request;
	struct st_gid gid;
	struct st_serving serving;
	struct st_relay *relay;
	uint64_t epoch;
};

/* Returns why this node is not the relay, or CL_REFUSE_NONE. Can wait. A
 * witness is the relay of its own gateways. */
static enum cl_refusal
turn_begin(struct turn *t, struct st_request *r)
{
	struct st_node *n = r->node;
	const struct cl_placement *p =
	    cl_catalog_placement(n->catalog.snap, CL_PLACEMENT_CATALOG);
	struct raft_term none = {0};

	*t = (struct turn){.request = r};
	if (!p || !p->n_slots)
		return CL_REFUSE_LEADER;
	t->gid = (struct st_gid){CL_PLACEMENT_CATALOG, 0, p->slots[0].epoch};
	t->serving = (struct st_serving){.node = n,
	    .arena = r->arena,
	    .gids = &t->gid,
	    .n = 1,
	    .deadline_us = world_mono_us(n->world) + LEADER_US};
	if (!n->witness && !st_serving_begin(&t->serving, r->frame.catalog))
		return CL_REFUSE_LEADER;
	if (n->state > ST_NODE_SERVING)
		return CL_REFUSE_STOPPING;
	t->relay =
	    relay_for(n, t->serving.ballots ? t->serving.ballots : &none);
	t->epoch = t->relay->epoch;
	return CL_REFUSE_NONE;
}

/* After a wait: is this node still the relay, as far as it knows? */
static bool
turn_lasts(struct turn *t)
{
	struct st_relay *y = t->relay;
	const struct st_group *g = st_group_exactly(y->node, t->gid);

	if (y->epoch != t->epoch)
		return false;
	if (t->serving.ballots && !(g && st_group_leads(g, &y->ballot))) {
		end_epoch(y);
		return false;
	}
	remove_silent(y);
	return true;
}

/* The same, verified by the lease or with a quorum. Can wait. */
static bool
turn_verified(struct turn *t)
{
	if (!turn_lasts(t))
		return false;
	if (!t->serving.ballots)
		return true;
	t->serving.groups[0] = st_group_exactly(t->relay->node, t->gid);
	t->serving.deadline_us =
	    world_mono_us(t->relay->node->world) + LEADER_US;
	return st_serving_end(&t->serving) && turn_lasts(t);
}

static void
wait_tick(struct st_relay *y, struct cond *c, uint64_t until_us)
{
	uint64_t tick = world_mono_us(y->node->world) + TICK_US;

	(void)cond_wait(c, tick < until_us ? tick : until_us);
}

/* ---- RELAY_POLL ---- */

/* Takes over what a worker knows from an earlier relay. */
static void
inherit(struct st_relay *y, const struct cl_relay_poll *m)
{
	if (m->seen > y->serial)
		y->serial = m->seen;
	if (m->completed > y->serial)
		y->serial = m->completed;
	for (uint32_t i = 0; i < m->n_known; i++)
		if (!find_worker(y, m->known[i].id))
			(void)add_worker(y, m->known[i].id, m->known[i].number);
	if (m->n_known)
		y->settled_us = 0;
	note_completed(y, m->completed, true);
}

static enum cl_refusal
attach(struct st_relay *y, const struct cl_relay_poll *m, struct worker **out)
{
	bool current = m->epoch == y->epoch;
	struct worker *w = find_worker(y, m->worker);

	*out = w;
	if (w && w->attached && (current || m->attach))
		return m->poll > w->poll ? CL_REFUSE_NONE : CL_REFUSE_ANSWERED;
	if (!m->attach)
		return CL_REFUSE_EPOCH;
	if (!current)
		inherit(y, m);
	w = find_worker(y, m->worker);
	if (!w)
		w = add_worker(y, m->worker, m->number);
	if (!w)
		return CL_REFUSE_BUSY;
	w->attached = true;
	w->had = m->seen;
	if (w->had && y->completed > w->had && !mutate("relay_hides_missed"))
		w->missed = y->completed;
	*out = w;
	return CL_REFUSE_NONE;
}

static void
keep_answer(struct send *s, uint64_t worker, struct str body)
{
	struct cl_relay_answer *kept;

	if (!body.len)
		return;
	s->answers = arena_more(s->arena, s->answers, s->n_answers,
	    &s->cap_answers, sizeof *s->answers);
	kept = &s->answers[s->n_answers++];
	kept->id = worker;
	kept->omitted = s->bytes + body.len > REPLY_BYTES;
	if (kept->omitted)
		return;
	kept->body = arena_str(s->arena, body);
	s->bytes += body.len;
}

/* A worker answers in the order of its letters. */
static void
take_answers(struct worker *w, const struct cl_relay_poll *m)
{
	uint32_t i = 0;

	LIST_FOREACH_SAFE(n, &w->mailbox)
	{
		struct delivery *d = LIST_ENTRY(n, struct delivery, link);
		uint64_t serial = d->send->letter.serial;

		while (i < m->n_answers && m->answers[i].id < serial)
			i++;
		if (i == m->n_answers)
			return;
		if (m->answers[i].id != serial)
			continue;
		keep_answer(d->send, w->id, m->answers[i].body);
		end_delivery(d);
	}
}

/* The serial up to which the worker may consider its notifications complete. A
 * worker of the inherited roster may still report one that it has missed. */
static uint64_t
vouched_serial(struct st_relay *y, const struct worker *w, uint64_t serial)
{
	if (!w->had || w->had >= serial || mutate("relay_vouches_early"))
		return serial;
	LIST_FOREACH(n, &y->workers)
	{
		if (!LIST_ENTRY(n, struct worker, link)->attached)
			return w->had;
	}
	return serial;
}

static void
fill_mail(struct st_relay *y, struct worker *w, struct arena *a,
    const struct cl_relay_poll *m, struct cl_relay_mail *out)
{
	uint32_t cap = 0;
	size_t bytes = 0;

	*out = (struct cl_relay_mail){.epoch = y->epoch,
	    .number = w->number,
	    .roster = y->roster,
	    .serial = y->serial,
	    .completed = y->completed,
	    .missed = w->missed};
	/* The later letters are in the mailbox. */
	if (m->attach)
		out->letters = st_relay_gates_list(
		    y->gates, a, w->joined, &out->n_letters);
	for (; cap < out->n_letters; cap++)
		bytes += out->letters[cap].body.len;
	LIST_FOREACH(n, &w->mailbox)
	{
		const struct cl_relay_letter *letter =
		    &LIST_ENTRY(n, struct delivery, link)->send->letter;

		bytes += letter->body.len;
		if (bytes > REPLY_BYTES) {
			out->serial = letter->serial - 1;
			break;
		}
		out->letters = arena_more(
		    a, out->letters, out->n_letters, &cap, sizeof *letter);
		out->letters[out->n_letters++] = *letter;
	}
	CODE_PROBE("serial_held_for_roster",
	    vouched_serial(y, w, out->serial) < out->serial);
	out->serial = vouched_serial(y, w, out->serial);
	if (m->epoch == y->epoch && m->roster == y->roster)
		return;
	out->workers = NEW_N(a, struct cl_relay_worker, y->n_workers);
	LIST_FOREACH(n, &y->workers)
	{
		const struct worker *other = LIST_ENTRY(n, struct worker, link);

		out->workers[out->n_workers++] =
		    (struct cl_relay_worker){other->id, other->number};
	}
}

/* The poll's worker; NULL if it has left the roster or has polled again. */
static struct worker *
poller(const struct turn *t, const struct cl_relay_poll *m)
{
	struct worker *w = t->relay->epoch == t->epoch
			       ? find_worker(t->relay, m->worker)
			       : NULL;

	return w && w->poll == m->poll ? w : NULL;
}

static void
wait_for_news(struct turn *t, const struct cl_relay_poll *m)
{
	struct st_relay *y = t->relay;
	uint64_t until = world_mono_us(y->node->world) +
			 (m->wait_us < WAIT_MAX_US ? m->wait_us : WAIT_MAX_US);
	struct worker *w;

	while (turn_lasts(t) && (w = poller(t, m)) && list_empty(&w->mailbox) &&
	       m->epoch == y->epoch && m->roster == y->roster &&
	       w->missed <= m->missed && !st_request_abandoned(t->request) &&
	       world_mono_us(y->node->world) < until)
		wait_tick(y, &w->wake, until);
}

static enum cl_refusal
serve_poll(
    struct turn *t, const struct cl_relay_poll *m, struct cl_relay_mail *out)
{
	struct st_relay *y = t->relay;
	struct worker *w;
	enum cl_refusal why = attach(y, m, &w);
	bool verified;

	if (why)
		return why;
	w->poll = m->poll;
	w->expires_us = WORLD_FOREVER;
	w->listening = m->listening;
	if (!m->seen)
		w->had = w->missed = 0;
	cond_broadcast(&w->wake);
	if (m->epoch == y->epoch)
		take_answers(w, m);
	wait_for_news(t, m);
	verified = turn_verified(t);
	w = poller(t, m);
	if (!w)
		return CL_REFUSE_LEADER;
	w->expires_us = world_watch_us(y->node->world) + CL_RELAY_SILENT_US;
	if (!verified)
		return CL_REFUSE_LEADER;
	fill_mail(y, w, t->request->arena, m, out);
	return CL_REFUSE_NONE;
}

/* The request stays until the worker's next poll, to see its connection close.
 */
static void
watch_connection(struct turn *t, const struct cl_relay_poll *m)
{
	struct worker *w;
	uint64_t soon;

	while (turn_lasts(t) && (w = poller(t, m))) {
		if (!st_request_abandoned(t->request)) {
			wait_tick(t->relay, &w->wake, WORLD_FOREVER);
			continue;
		}
		soon = world_watch_us(t->relay->node->world) + CLOSED_US;
		w->expires_us = soon < w->expires_us ? soon : w->expires_us;
		return;
	}
}

struct err *
st_relay_poll(struct st_request *r, void *msg)
{
	struct cl_relay_mail out = {0};
	struct turn t;
	enum cl_refusal why = turn_begin(&t, r);

	if (!why)
		why = serve_poll(&t, msg, &out);
	out.reason = (uint8_t)why;
	if (why && t.serving.n_elsewhere)
		out.leader = t.serving.elsewhere[0].leader;
	st_reply(r, CL_MSG_RELAY_MAIL, &out);
	if (!why)
		watch_connection(&t, msg);
	return NULL;
}

/* ---- RELAY_SEND ---- */

static void
post(struct st_relay *y, const struct cl_relay_send *m, struct send *s)
{
	cl_stamp now = st_now(y->node);

	/* Serials follow the clock, so that they rise across relays. */
	y->serial = now > y->serial ? now : y->serial + 1;
	s->letter = (struct cl_relay_letter){y->serial, m->kind, m->body};
	if (!st_relay_gates_note(y->gates, &s->letter))
		return;
	LIST_FOREACH(n, &y->workers)
	{
		struct worker *w = LIST_ENTRY(n, struct worker, link);
		struct delivery *d;

		if ((m->to && m->to != w->id) || m->omits == w->id ||
		    (m->kind == CL_MSG_NOTIFY && !w->listening))
			continue;
		d = NEW(s->arena, struct delivery);
		d->send = s;
		s->pending++;
		list_push(&w->mailbox, &d->link);
		cond_broadcast(&w->wake);
	}
}

/* A new sender replaces the one that has been silent longest, if need be. */
static struct sender *
sender_of(struct st_relay *y, uint64_t id)
{
	struct sender *spare = y->senders;

	for (struct sender *x = y->senders; x < y->senders + y->n_senders;
	     x++) {
		if (x->id == id)
			return x;
		if (x->serial < spare->serial)
			spare = x;
	}
	if (y->n_senders < SENDERS_MAX)
		spare = &y->senders[y->n_senders++];
	*spare = (struct sender){.id = id};
	return spare;
}

/* Returns NULL unless the letter is a valid batch of notifications. */
static const struct cl_notify *
batch_of(struct arena *a, const struct cl_relay_send *m)
{
	void *batch;

	if (m->kind != CL_MSG_NOTIFY ||
	    cl_msg_decode(a, m->kind, m->body, &batch))
		return NULL;
	return batch;
}

static enum cl_refusal
serve_send(struct turn *t, const struct cl_relay_send *m, struct send *s)
{
	struct st_relay *y = t->relay;
	/* An inherited roster may lack a worker that holds a lease. */
	const uint64_t *from_us =
	    m->kind == CL_LETTER_CATALOG ? &y->old_leases_us : &y->settled_us;
	const struct cl_notify *batch = batch_of(s->arena, m);
	struct sender *last;

	/* The cluster's gateways do not poll a witness, and know no epoch. */
	if (m->epoch != y->epoch && (m->epoch || !y->node->witness))
		return CL_REFUSE_EPOCH;
	while (turn_lasts(t) && world_mono_us(y->node->world) < *from_us)
		wait_tick(y, &s->done, *from_us);
	if (!turn_lasts(t))
		return CL_REFUSE_LEADER;
	if (y->sends == SENDS_MAX)
		return CL_REFUSE_BUSY;
	y->sends++;
	/* A worker that has begun to listen since the batch completed would
	 * take a copy for new, and deliver it out of order. */
	last = batch ? sender_of(y, batch->worker) : NULL;
	if (last && batch->sequence <= last->sequence &&
	    !mutate("relay_repeats_batch"))
		s->letter.serial = last->serial;
	else
		post(y, m, s);
	/* The end of an epoch ends all deliveries. */
	while (turn_lasts(t) && s->pending)
		wait_tick(y, &s->done, WORLD_FOREVER);
	ASSERT(!s->pending);
	y->sends--;
	if (m->kind == CL_MSG_NOTIFY && turn_lasts(t) &&
	    !store_serial(y, s->arena, s->letter.serial))
		return CL_REFUSE_BUSY;
	if (!turn_verified(t))
		return CL_REFUSE_LEADER;
	if (m->kind == CL_MSG_NOTIFY)
		note_completed(y, s->letter.serial, false);
	last = batch ? sender_of(y, batch->worker) : NULL;
	if (last && batch->sequence > last->sequence)
		*last = (struct sender){
		    batch->worker, batch->sequence, s->letter.serial};
	return CL_REFUSE_NONE;
}

struct err *
st_relay_send(struct st_request *r, void *msg)
{
	struct send s = {.arena = r->arena};
	struct cl_relay_sent out = {0};
	struct turn t;
	enum cl_refusal why = turn_begin(&t, r);

	cond_init(&s.done, r->node->world);
	if (!why)
		why = serve_send(&t, msg, &s);
	if (!why)
		out = (struct cl_relay_sent){.serial = s.letter.serial,
		    .answers = s.answers,
		    .n_answers = s.n_answers};
	out.reason = (uint8_t)why;
	st_reply(r, CL_MSG_RELAY_SENT, &out);
	return NULL;
}
