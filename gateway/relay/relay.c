#include "gateway/relay/relay.h"

#include "base/mutate.h"
#include "cluster/leases.h"
#include "gateway/relay/outage.h"
#include "gateway/worker/renewal.h"
#include "gateway/worker/retry.h"

/* How long the relay holds a poll, and how much later its reply may come. The
 * sum is less than the time for which a new relay waits for a known worker. */
#define POLL_US  3000000u
#define GRACE_US 1500000u
/* How long an outage delays statements that can do without the lease. */
#define PATIENCE_US 300000u
/* A catalog version that is this late is requested from another node. */
#define FETCH_US 200000u
/* Between passes over the catalog's replicas that found no relay. */
#define PAUSE_US 50000u
/* Between checks of the feature level, while it is too low. */
#define LEVEL_US 1000000u
/* How long the first session waits for the worker's number. */
#define NUMBER_US 1000000u
/* Without a relay for this long, listeners may have missed notifications. */
#define CUT_OFF_US 30000000u
/* One attempt to send; the relay waits for silent workers for half of it. */
#define SEND_US 10000000u

struct gw_relay {
	struct gw_worker *w;
	struct gw_relay_events events;
	uint64_t id;
	bool stop;
	bool tried;     /* the first attempt to attach has ended */
	bool interrupt; /* the poll in flight is outdated */
	struct gw_renewal renewal;
	struct cond changed; /* a poll has ended */

	struct gw_peer *peer; /* the relay; NULL while not attached */
	struct gw_aim aim;
	uint64_t heard_us;
	uint64_t polls;
	/* From the newest RELAY_MAIL. */
	uint64_t epoch, roster, missed, seen, completed;
	uint64_t rosters; /* gw_relay_roster_number */
	struct arena *roster_arena;
	struct cl_relay_worker *known;
	uint32_t n_known;
	/* Repeated in every poll until one succeeds. */
	struct arena *answers_arena;
	struct cl_relay_answer *answers;
	uint32_t n_answers;

	/* Every change that is acknowledged before `lease_us` is in the catalog
	 * of version `required`. */
	uint64_t lease_us, required;
	uint64_t lapsed_us; /* when a statement first had to wait, or 0 */
	struct gw_outage *outage;

	uint32_t listeners;
	bool registered; /* the relay forwards notifications here */
};

static uint64_t
now_us(const struct gw_relay *r)
{
	return world_mono_us(r->w->world);
}

uint64_t
gw_relay_id(const struct gw_relay *r)
{
	return r->id;
}

bool
gw_relay_in_roster(const struct gw_relay *r, uint64_t worker)
{
	for (uint32_t i = 0; i < r->n_known; i++)
		if (r->known[i].id == worker)
			return true;
	return false;
}

uint64_t
gw_relay_roster_number(const struct gw_relay *r)
{
	return r->rosters;
}

uint32_t
gw_relay_roster_size(const struct gw_relay *r)
{
	return r->n_known;
}

bool
gw_relay_possible(const struct gw_relay *r)
{
	return gw_level(r->w) >= CL_FEATURE_RELAY;
}

bool
gw_relay_is_strict(const struct gw_relay *r)
{
	return gw_level(r->w) >= CL_FEATURE_ORDERED_NOTIFY &&
	       !cl_catalog_is_mirror(gw_catalog_now(r->w->catalog));
}

bool
gw_relay_lists_channels(const struct gw_relay *r)
{
	return gw_relay_is_strict(r) &&
	       gw_level(r->w) >= CL_FEATURE_ANNOUNCED_CHANNELS;
}

struct err *
gw_relay_unreached(struct gw_stmt *s, struct arena *a)
{
	return gw_stmt_unreached(s, a,
	    "The catalog leader, which relays messages between gateways, did "
	    "not answer.");
}

static struct err *
take_answer(struct arena *a, const struct cl_relay_answer *answer,
    uint16_t kind, void (*take)(void *arg, void *msg), void *arg)
{
	void *msg;

	TRY(cl_msg_decode(a, kind, answer->body, &msg));
	take(arg, msg);
	return NULL;
}

/* The relay omits the answers that do not fit its reply, so their workers are
 * asked again one by one. */
struct err *
gw_relay_gather(struct gw_stmt *s, struct arena *a, struct gw_letter letter,
    uint16_t answer_kind, void (*take)(void *arg, void *msg), void *arg)
{
	struct gw_relay *r = s->worker->relay;
	const struct cl_relay_sent *all;

	letter.deadline_us = s->deadline_us;
	if (!(all = gw_relay_send(r, a, &letter)))
		return gw_relay_unreached(s, a);
	for (uint32_t i = 0; i < all->n_answers; i++) {
		const struct cl_relay_answer *answer = &all->answers[i];

		if (answer->omitted) {
			const struct cl_relay_sent *one;

			letter.to = answer->id;
			if (!(one = gw_relay_send(r, a, &letter)))
				return gw_relay_unreached(s, a);
			if (!one->n_answers || one->answers[0].omitted)
				continue;
			answer = &one->answers[0];
		}
		TRY(take_answer(a, answer, answer_kind, take, arg));
	}
	return NULL;
}

/* ---- receiving ---- */

/* Returns the serial up to which all letters were handled. The relay sends the
 * others again. */
static uint64_t
answer_letters(
    struct gw_relay *r, struct arena *a, const struct cl_relay_mail *mail)
{
	size_t bytes = 0;

	arena_reset(r->answers_arena);
	r->answers = NEW_N(
	    r->answers_arena, struct cl_relay_answer, mail->n_letters + 1);
	r->n_answers = 0;
	for (uint32_t i = 0; i < mail->n_letters; i++) {
		const struct cl_relay_letter *letter = &mail->letters[i];
		struct buf answer;
		void *msg;

		if (bytes > CL_RELAY_BODY_MAX)
			return letter->serial <= mail->serial
				   ? letter->serial - 1
				   : mail->serial;
		buf_init(&answer, r->answers_arena);
		/* A kind of letter from a later release gets no answer. */
		if (!cl_msg_decode(a, letter->kind, letter->body, &msg))
			r->events.letter(
			    r->events.arg, letter->kind, msg, &answer);
		r->answers[r->n_answers++] = (struct cl_relay_answer){
		    .id = letter->serial, .body = buf_view(&answer)};
		bytes += answer.len;
	}
	return mail->serial;
}

static void
take_mail(struct gw_relay *r, struct arena *a, const struct cl_relay_poll *poll,
    const struct cl_relay_mail *mail)
{
	uint64_t handled;

	/* Before the letters: no listener is to read past a gap. */
	if (mail->missed > r->missed) {
		r->missed = mail->missed;
		r->events.missed(r->events.arg);
	}
	handled = answer_letters(r, a, mail);
	if (poll->listening) {
		r->seen = handled > r->seen ? handled : r->seen;
		r->registered = true;
	}
	if (mail->completed > r->completed)
		r->completed = mail->completed;
	if (mail->number < CL_RELAY_NUMBERS)
		r->w->number = mail->number;
	r->rosters += r->epoch != mail->epoch || r->roster != mail->roster;
	r->epoch = mail->epoch;
	r->roster = mail->roster;
	r->heard_us = world_watch_us(r->w->world);
	if (mail->n_workers) {
		arena_reset(r->roster_arena);
		r->known = arena_dup(r->roster_arena, mail->workers,
		    mail->n_workers * sizeof *r->known);
		r->n_known = mail->n_workers;
	}
	r->events.roster(r->events.arg);
}

static uint64_t
hold_us(const struct gw_relay *r)
{
	if (!gw_relay_is_strict(r))
		return POLL_US;
	return now_us(r) + CL_CATALOG_RENEW_US + PAUSE_US < r->lease_us
		   ? CL_CATALOG_RENEW_US
		   : 0;
}

/* A cache that lacks what this reply has shown is verified only as of the
 * previous poll, which may be from before an outage. */
static void
renew_lease(struct gw_relay *r, uint64_t sent_us)
{
	uint64_t version = gw_catalog_version(r->w->catalog);
	uint64_t shown = gw_catalog_shown(r->w->catalog);

	if (version >= r->required) {
		r->lapsed_us = 0;
		if (version >= shown || mutate("outage_ends_before_fetch"))
			gw_outage_end(r->outage, sent_us);
		else if (r->lease_us)
			gw_outage_end(
			    r->outage, r->lease_us - CL_CATALOG_TRUST_US);
	}
	r->lease_us = sent_us + CL_CATALOG_TRUST_US;
	r->required = shown;
}

static struct cl_relay_poll
next_poll(struct gw_relay *r)
{
	bool listening = r->listeners > 0;

	if (!listening) {
		r->registered = false;
		r->seen = 0;
	}
	r->interrupt = false;
	return (struct cl_relay_poll){.worker = r->id,
	    .number = r->w->number,
	    .poll = ++r->polls,
	    .attach = !r->peer,
	    .listening = listening,
	    .epoch = r->epoch,
	    .roster = r->roster,
	    .missed = r->missed,
	    .seen = r->seen,
	    .completed = r->completed,
	    .wait_us = r->peer && listening == r->registered ? hold_us(r) : 0,
	    .known = r->known,
	    .n_known = r->peer ? 0 : r->n_known,
	    .answers = r->answers,
	    .n_answers = r->n_answers};
}

/* Returns NULL if the poll was interrupted or got no reply. */
static const struct cl_relay_mail *
call_poll(struct gw_relay *r, struct arena *a, struct gw_peer *p,
    const struct cl_relay_poll *poll)
{
	struct gw_call call = {.arena = a, .wake = &r->renewal.wake};
	uint64_t until = now_us(r) + poll->wait_us + GRACE_US;

	gw_call_begin(p, &call, CL_MSG_RELAY_POLL, poll);
	while (call.state != GW_CALL_DONE && !r->stop &&
	       !(r->interrupt && poll->wait_us) &&
	       cond_wait(&r->renewal.wake, until) == WAKE_EVENT)
		;
	gw_call_abandon(&call, "poll abandoned");
	return call.result == GW_OK && call.reply_kind == CL_MSG_RELAY_MAIL
		   ? call.reply
		   : NULL;
}

/* One poll. Returns false if the next one is due only after a pause. */
static bool
poll_once(struct gw_relay *r, struct arena *a)
{
	struct gw_attempt t = {.worker = r->w,
	    .aim = &r->aim,
	    .kind = CL_MSG_RELAY_POLL,
	    .peer = r->peer};
	struct cl_relay_poll poll = next_poll(r);
	const struct cl_relay_mail *mail = NULL;
	uint64_t sent_us = now_us(r);
	bool at_once;

	if (gw_attempt_begin(&t))
		mail = call_poll(r, a, t.peer, &poll);
	if (r->stop)
		return false;
	if (!mail && r->interrupt && poll.wait_us)
		return true;
	at_once =
	    !poll.attach || gw_attempt_end(&t, mail, mail ? mail->reason : 0,
				mail ? mail->leader : 0);
	r->peer = mail && !mail->reason ? t.peer : NULL;
	if (r->peer) {
		renew_lease(r, sent_us);
		take_mail(r, a, &poll, mail);
	} else if (poll.attach) {
		gw_outage_begin(r->outage);
	}
	return at_once;
}

static uint64_t
renew(void *arg, struct arena *a)
{
	struct gw_relay *r = arg;
	bool possible, at_once;

	if (r->stop)
		return GW_RENEW_END;
	possible = gw_relay_possible(r);
	at_once = possible && poll_once(r, a);
	if (!possible)
		r->peer = NULL;
	if (r->registered &&
	    world_watch_us(r->w->world) - r->heard_us > CUT_OFF_US)
		r->events.missed(r->events.arg);
	r->tried |= r->peer || !at_once;
	cond_broadcast(&r->changed);
	return at_once || r->stop
		   ? GW_RENEW_NOW
		   : now_us(r) + (possible ? PAUSE_US : LEVEL_US);
}

static const struct gw_renewal_ops renewal_ops = {
    "relay", FIBER_STACK_GATEWAY, renew, NULL};

struct gw_relay *
gw_relay_start(struct gw_worker *w, const struct gw_relay_events *events)
{
	struct world *world = w->world;
	struct gw_relay *r = NEW(world->arena, struct gw_relay);

	r->w = w;
	r->events = *events;
	r->outage = gw_outage_new(w);
	r->id = world_random_u64(world) | 1;
	r->roster_arena = arena_new(world->arena, "relay roster");
	r->answers_arena = arena_new(world->arena, "relay answers");
	gw_renewal_init(&r->renewal, world, arena_new(world->arena, "relay"),
	    &renewal_ops, r);
	cond_init(&r->changed, world);
	/* Unique by chance until the relay has confirmed it. */
	w->number =
	    (uint16_t)(1 + world_random_below(world, CL_RELAY_NUMBERS - 1));
	gw_renewal_wake(&r->renewal);
	return r;
}

void
gw_relay_stop(struct gw_relay *r)
{
	r->stop = true;
	gw_outage_stop(r->outage);
	gw_renewal_wake(&r->renewal);
	cond_broadcast(&r->changed);
}

/* ---- for other fibers ---- */

static void
interrupt(struct gw_relay *r)
{
	r->interrupt = true;
	gw_renewal_wake(&r->renewal);
}

/* Waits until a poll has ended; false at the deadline, a cancel or the stop. */
static bool
await_poll(struct gw_relay *r, uint64_t deadline_us)
{
	return !r->stop && cond_wait(&r->changed, deadline_us) == WAKE_EVENT;
}

void
gw_relay_await_number(struct gw_relay *r)
{
	uint64_t until = r->tried ? 0 : now_us(r) + NUMBER_US;

	while (!r->tried && await_poll(r, until))
		;
}

bool
gw_relay_listen(struct gw_relay *r, uint64_t deadline_us)
{
	r->listeners++;
	if (!r->registered)
		interrupt(r);
	while (!r->registered || !r->peer) {
		if (await_poll(r, deadline_us))
			continue;
		r->listeners--;
		return false;
	}
	return true;
}

void
gw_relay_unlisten(struct gw_relay *r)
{
	ASSERT(r->listeners > 0);
	r->listeners--;
}

static struct cl_relay_send
request_of(struct arena *a, const struct gw_letter *letter)
{
	struct buf body;

	buf_init(&body, a);
	cl_msg_encode(&body, letter->kind, letter->msg);
	return (struct cl_relay_send){
	    .to = letter->to, .kind = letter->kind, .body = buf_view(&body)};
}

static const struct cl_relay_sent *
answers_of(const struct gw_call *call)
{
	const struct cl_relay_sent *sent = call->reply;

	return call->result == GW_OK && call->reply_kind == CL_MSG_RELAY_SENT &&
		       !sent->reason
		   ? sent
		   : NULL;
}

/* One attempt, which is abandoned as soon as the worker loses that relay. */
static const struct cl_relay_sent *
send_once(struct gw_relay *r, struct arena *a, struct cl_relay_send *m,
    uint64_t deadline_us)
{
	struct gw_call call = {.arena = a, .wake = &r->changed};
	uint64_t until = now_us(r) + SEND_US;

	m->epoch = r->epoch;
	gw_call_begin(r->peer, &call, CL_MSG_RELAY_SEND, m);
	while (call.state != GW_CALL_DONE && r->epoch == m->epoch &&
	       await_poll(r, until < deadline_us ? until : deadline_us))
		;
	gw_call_abandon(&call, "the relay has changed");
	return answers_of(&call);
}

static bool
omits_self(const struct gw_relay *r, const struct gw_letter *letter)
{
	return letter->unordered && gw_relay_is_strict(r) &&
	       gw_level(r->w) >= CL_FEATURE_OWN_LETTERS &&
	       !r->w->conf->no_shortcuts;
}

/* As send_once, but this worker handles the letter at once. The reply shows the
 * catalog version in place of the poll that would have brought the letter. */
static const struct cl_relay_sent *
send_to_others(struct gw_relay *r, struct arena *a, struct cl_relay_send m,
    const struct gw_letter *letter)
{
	const struct cl_relay_sent *others;
	struct cl_relay_sent *all;
	struct buf own;

	buf_init(&own, a);
	if (!mutate("own_letter_skipped"))
		r->events.letter(r->events.arg, m.kind, letter->msg, &own);
	m.omits = r->id;
	if (!(others = send_once(r, a, &m, letter->deadline_us)))
		return NULL;
	r->required = gw_catalog_shown(r->w->catalog);
	if (!own.len)
		return others;
	all = arena_dup(a, others, sizeof *all);
	all->answers = NEW_N(a, struct cl_relay_answer, ++all->n_answers);
	all->answers[0] =
	    (struct cl_relay_answer){.id = r->id, .body = buf_view(&own)};
	for (uint32_t i = 0; i < others->n_answers; i++)
		all->answers[i + 1] = others->answers[i];
	return all;
}

const struct cl_relay_sent *
gw_relay_send(
    struct gw_relay *r, struct arena *a, const struct gw_letter *letter)
{
	struct cl_relay_send m = request_of(a, letter);
	const struct cl_relay_sent *sent = NULL;

	while (!r->stop && now_us(r) < letter->deadline_us) {
		if (r->peer && gw_relay_possible(r))
			sent = omits_self(r, letter)
				   ? send_to_others(r, a, m, letter)
				   : send_once(r, a, &m, letter->deadline_us);
		if (sent)
			break;
		/* The poll finds out where the relay is now. */
		interrupt(r);
		if (fiber_sleep(r->w->world, now_us(r) + PAUSE_US / 2) ==
		    WAKE_CANCEL)
			break;
	}
	if (sent && m.kind == CL_MSG_NOTIFY && sent->serial > r->completed)
		r->completed = sent->serial;
	return sent;
}

const struct cl_relay_sent *
gw_relay_send_to_witness(struct gw_relay *r, struct arena *a, uint32_t member,
    const struct gw_letter *letter)
{
	struct gw_peer *p = r->stop
				? NULL
				: gw_peers_member(r->w->peers,
				      gw_catalog_now(r->w->catalog), member);
	const struct cl_relay_send m = request_of(a, letter);
	struct cond wake;
	struct gw_call call = {.arena = a, .wake = &wake};

	if (!p || gw_peer_lost(p, CL_MSG_RELAY_SEND))
		return NULL;
	cond_init(&wake, r->w->world);
	gw_call_begin(p, &call, CL_MSG_RELAY_SEND, &m);
	(void)gw_call_wait(&call, letter->deadline_us);
	return answers_of(&call);
}

/* ---- the catalog lease ---- */

static bool
await_version(struct gw_relay *r, uint64_t version, uint64_t deadline_us)
{
	struct gw_catalog *c = r->w->catalog;

	for (uint64_t pause = FETCH_US; gw_catalog_version(c) < version;
	     pause *= 2) {
		uint64_t until = now_us(r) + pause;

		if (now_us(r) >= deadline_us || r->stop ||
		    fiber_cancelled(fiber_self()))
			return false;
		if (!gw_catalog_wait(
			c, version, until < deadline_us ? until : deadline_us))
			gw_catalog_refresh(c);
	}
	return true;
}

static bool
await_lease(struct gw_relay *r, uint64_t deadline_us, bool or_frozen)
{
	uint64_t start = mutate("catalog_lease_endless") ? 0 : now_us(r), until;

	if ((start < r->lease_us &&
		gw_catalog_version(r->w->catalog) >= r->required) ||
	    !gw_relay_is_strict(r))
		return true;
	if (!r->lapsed_us)
		r->lapsed_us = now_us(r);
	until = deadline_us ? deadline_us : r->lapsed_us + PATIENCE_US;
	while (start >= r->lease_us) {
		if (or_frozen && gw_outage_is_frozen(r->outage))
			return true;
		if (now_us(r) >= until)
			return false;
		if (r->peer)
			interrupt(r);
		if (!await_poll(r, until))
			return false;
	}
	/* The leader has answered, so the catalog is worth a longer wait. */
	return await_version(
	    r, r->required, deadline_us ? deadline_us : until + POLL_US);
}

bool
gw_relay_await_catalog(struct gw_relay *r, uint64_t deadline_us)
{
	return await_lease(r, deadline_us, false);
}

bool
gw_relay_await_definitions(struct gw_relay *r, uint64_t deadline_us)
{
	return await_lease(r, deadline_us, true);
}

struct gw_outage *
gw_relay_outage(const struct gw_relay *r)
{
	return r->outage;
}

void
gw_relay_announce_catalog(struct gw_relay *r)
{
	struct gw_letter letter = {.kind = CL_LETTER_CATALOG,
	    .msg = &(struct cl_ping){0},
	    .deadline_us = now_us(r) + CL_CATALOG_LEASE_US,
	    .unordered = true};
	bool cancelled = false;
	struct arena *a;

	if (!gw_relay_is_strict(r) || mutate("catalog_unannounced"))
		return;
	a = arena_new(r->w->world->arena, "catalog announcement");
	while (!r->stop && now_us(r) < letter.deadline_us &&
	       !gw_relay_send(r, a, &letter)) {
		cancelled |= fiber_cancelled(fiber_self());
		fiber_uncancel(fiber_self());
	}
	arena_free(a);
	if (cancelled)
		fiber_cancel(fiber_self());
}
