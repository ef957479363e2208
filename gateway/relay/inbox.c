#include "gateway/relay/inbox.h"

#include "base/mutate.h"
#include "base/probe.h"
#include "gateway/relay/channels.h"
#include "gateway/relay/marker.h"

/* A sender that is not in the roster is forgotten after this long. */
#define SENDER_US (600u * 1000000u)
/* A session waits for a held transaction until this long after its arrival. */
#define HELD_US 1000000u

/* The commits of one sender, up to this number. */
struct announced {
	uint64_t sender, number;
};

/* The notifications of one transaction, or of a batch without markers. */
struct gw_batch {
	struct list link;
	struct arena *arena;
	uint32_t readers; /* listeners for which it is the next one */
	struct cl_notification *items;
	uint32_t n, cap;
	cl_stamp stamp;
	uint64_t arrived_us;
	/* The commits that were in progress when it arrived. Only these can be
	 * earlier than its own. */
	struct announced *concurrent;
	uint32_t n_concurrent;
};

/* Another worker, or this one, as a source of notifications. */
struct sender {
	uint64_t id;
	uint64_t sequence; /* of its last batch */
	uint64_t heard_us;
	bool open;
	uint64_t begun, ended;    /* from its last GW_MARKER_PROGRESS */
	struct gw_batch *partial; /* a transaction whose end is to come */
	bool followed;            /* the inbox knows its open commits */
	/* The commits up to this number may have been open while the inbox did
	 * not know of them, and so held nothing back for them. */
	uint64_t unseen;
	/* From its last batch: the channels of its open commits up to number
	 * `listed`. Without items, they are unknown. */
	struct gw_channels channels;
	struct arena *channels_arena; /* NULL without items */
	uint64_t listed;
};

struct gw_inbox {
	struct world *world;
	struct arena *arena; /* the parent of all batches */
	struct list batches; /* that listeners may read */
	struct list held;    /* those that follow, in commit order */
	struct cond released;
	bool surveyed;   /* since it last had no listener */
	cl_stamp newest; /* of the transactions that have arrived since then */
	struct list listeners;
	struct sender *senders;
	uint32_t n_senders, cap_senders;
};

struct gw_inbox *
gw_inbox_new(struct world *w)
{
	struct gw_inbox *in = NEW(w->arena, struct gw_inbox);

	in->world = w;
	in->arena = arena_new(w->arena, "notification queue");
	list_init(&in->batches);
	list_init(&in->held);
	cond_init(&in->released, w);
	list_init(&in->listeners);
	return in;
}

size_t
gw_inbox_bytes(const struct gw_inbox *in)
{
	return list_empty(&in->batches) && list_empty(&in->held)
		   ? 0
		   : arena_bytes(in->arena);
}

static struct gw_batch *
batch_at(struct gw_inbox *in, struct list *n)
{
	return n == &in->batches ? NULL : LIST_ENTRY(n, struct gw_batch, link);
}

static void
trim(struct gw_inbox *in)
{
	struct gw_batch *b;

	while ((b = batch_at(in, in->batches.next)) && !b->readers) {
		list_del(&b->link);
		arena_free(b->arena);
	}
}

static void
seek(struct gw_listener *l, struct gw_batch *to)
{
	if (l->next)
		l->next->readers--;
	l->next = to;
	if (to)
		to->readers++;
}

static void
forget_channels(struct sender *s)
{
	if (s->channels_arena)
		arena_free(s->channels_arena);
	s->channels_arena = NULL;
	s->channels = (struct gw_channels){0};
}

static void
forget_commits(struct sender *s)
{
	forget_channels(s);
	if (s->partial)
		arena_free(s->partial->arena);
	s->partial = NULL;
	s->open = s->followed = false;
	s->ended = s->begun = s->unseen = 0;
}

/* A worker without listeners does not follow the senders. */
static void
forget_unreleased(struct gw_inbox *in)
{
	struct list *n;

	ASSERT(list_empty(&in->listeners));
	in->surveyed = false;
	in->newest = 0;
	for (uint32_t i = 0; i < in->n_senders; i++)
		forget_commits(&in->senders[i]);
	while ((n = list_pop(&in->held)))
		arena_free(LIST_ENTRY(n, struct gw_batch, link)->arena);
	cond_broadcast(&in->released);
}

void
gw_inbox_add(struct gw_inbox *in, struct gw_listener *l)
{
	if (list_empty(&in->listeners))
		forget_unreleased(in);
	list_push(&in->listeners, &l->link);
}

void
gw_inbox_remove(struct gw_inbox *in, struct gw_listener *l)
{
	list_del(&l->link);
	seek(l, NULL);
	trim(in);
}

bool
gw_inbox_read(struct gw_inbox *in, struct gw_listener *l,
    void (*take)(struct gw_listener *l, const struct cl_notification *n))
{
	struct gw_batch *b = l->next;

	if (!b)
		return false;
	for (uint32_t i = 0; i < b->n; i++)
		if (l->wants(l, b->items[i].database, b->items[i].channel))
			take(l, &b->items[i]);
	seek(l, batch_at(in, b->link.next));
	trim(in);
	return true;
}

/* ---- listeners that may have missed notifications ---- */

static void
drop(struct gw_inbox *in, struct gw_listener *l, const char *why)
{
	gw_inbox_remove(in, l);
	l->dropped(l, why);
}

/* `of` limits it to the listeners of one notification; NULL means all. */
static void
drop_all(struct gw_inbox *in, const struct cl_notification *of, const char *why)
{
	LIST_FOREACH_SAFE(n, &in->listeners)
	{
		struct gw_listener *l = LIST_ENTRY(n, struct gw_listener, link);

		if (!of || l->wants(l, of->database, of->channel))
			drop(in, l, why);
	}
}

static void
drop_slowest(struct gw_inbox *in)
{
	LIST_FOREACH_SAFE(n, &in->listeners)
	{
		struct gw_listener *l = LIST_ENTRY(n, struct gw_listener, link);

		if (gw_inbox_bytes(in) > GW_INBOX_BYTES && l->next &&
		    l->next == batch_at(in, in->batches.next))
			drop(in, l,
			    "The notification queue is full, because this "
			    "session is in a long transaction or does not read "
			    "its notifications.");
	}
}

void
gw_inbox_missed(struct gw_inbox *in)
{
	drop_all(in, NULL,
	    "The gateway lost contact with the catalog leader, which relays "
	    "notifications.");
}

static void release(struct gw_inbox *in);

/* The sender has left the roster with open commits. If it returns, their
 * notifications count as unseen. */
static void
give_up_sender(struct gw_inbox *in, struct sender *s)
{
	static const char why[] = "A gateway failed while it was committing a "
				  "transaction with notifications.";

	if (!s->channels.n || s->begun > s->listed)
		drop_all(in, NULL, why);
	for (uint32_t i = 0;
	     i < s->channels.n && !mutate("notify_ignores_listed_channels");
	     i++)
		drop_all(in, &s->channels.items[i], why);
	forget_commits(s);
	LIST_FOREACH(n, &in->held)
	{
		struct gw_batch *b = LIST_ENTRY(n, struct gw_batch, link);

		for (uint32_t i = 0; i < b->n_concurrent; i++)
			if (b->concurrent[i].sender == s->id)
				b->concurrent[i].number = 0;
	}
	release(in);
}

void
gw_inbox_roster(struct gw_inbox *in, const struct gw_relay *r)
{
	uint64_t now = world_mono_us(in->world);
	uint32_t kept = 0;

	for (uint32_t i = 0; i < in->n_senders; i++) {
		struct sender *s = &in->senders[i];

		if (gw_relay_in_roster(r, s->id))
			s->heard_us = now;
		else if (s->open && !mutate("notify_ignores_dead_sender"))
			give_up_sender(in, s);
	}
	for (uint32_t i = 0; i < in->n_senders; i++)
		if (now - in->senders[i].heard_us < SENDER_US)
			in->senders[kept++] = in->senders[i];
		else
			forget_commits(&in->senders[i]);
	in->n_senders = kept;
}

/* ---- arrival ---- */

static struct sender *
sender_of(struct gw_inbox *in, uint64_t id)
{
	for (uint32_t i = 0; i < in->n_senders; i++)
		if (in->senders[i].id == id)
			return &in->senders[i];
	in->senders = arena_more(in->world->arena, in->senders, in->n_senders,
	    &in->cap_senders, sizeof *in->senders);
	in->senders[in->n_senders] =
	    (struct sender){.id = id, .heard_us = world_mono_us(in->world)};
	return &in->senders[in->n_senders++];
}

static void
gather(struct gw_inbox *in, struct sender *s, struct cl_notification item)
{
	struct gw_batch *b = s->partial;

	if (!b) {
		struct arena *a = arena_new(in->arena, "notifications");

		b = s->partial = NEW(a, struct gw_batch);
		b->arena = a;
	}
	item.channel = arena_str(b->arena, item.channel);
	item.payload = arena_str(b->arena, item.payload);
	b->items = arena_more(b->arena, b->items, b->n, &b->cap, sizeof item);
	b->items[b->n++] = item;
}

static void
note_channel(struct gw_inbox *in, struct sender *s, uint32_t database,
    struct str channel)
{
	if (!s->channels_arena)
		s->channels_arena = arena_new(in->world->arena, "channels");
	(void)gw_channels_add(&s->channels, s->channels_arena,
	    &(struct cl_notification){.database = database, .channel = channel},
	    UINT32_MAX);
}

static bool
was_concurrent(const struct gw_batch *b, uint64_t sender, uint64_t number)
{
	for (uint32_t i = 0; number && i < b->n_concurrent; i++)
		if (b->concurrent[i].sender == sender)
			return number <= b->concurrent[i].number;
	return false;
}

/* A sender that was outside the roster did not answer the survey. Its next
 * batch is the first to show the commits that it had announced before. */
static void
note_unseen(struct gw_inbox *in, struct sender *s, const struct cl_notify *m)
{
	if (in->surveyed && !s->followed && m->sequence > 1 && m->n_items)
		s->unseen = gw_marker_of(&m->items[m->n_items - 1]).number;
}

/* Listeners may already have read transactions that committed after `b`. */
static void
drop_overtaken(struct gw_inbox *in, const struct gw_batch *b)
{
	CODE_PROBE("notification_overtaken", b->stamp < in->newest && b->n);
	if (b->stamp >= in->newest || mutate("notify_delivers_overtaken"))
		return;
	for (uint32_t i = 0; i < b->n; i++)
		drop_all(in, &b->items[i],
		    "The notifications of a gateway that was unreachable "
		    "arrived too late to be delivered in commit order.");
}

/* Puts the sender's transaction into commit order. It never passes one that
 * arrived before it was announced, whatever the clocks say. */
static void
hold(struct gw_inbox *in, struct sender *s, struct gw_marker commit)
{
	struct gw_batch *b = s->partial;
	struct list *before = &in->held;
	uint32_t cap = 0;

	if (!b)
		return;
	s->partial = NULL;
	b->stamp = commit.value;
	if (commit.number && commit.number <= s->unseen)
		drop_overtaken(in, b);
	in->newest = b->stamp > in->newest ? b->stamp : in->newest;
	b->arrived_us = world_mono_us(in->world);
	for (uint32_t i = 0; i < in->n_senders; i++) {
		const struct sender *other = &in->senders[i];

		if (other->ended >= other->begun)
			continue;
		b->concurrent = arena_more(b->arena, b->concurrent,
		    b->n_concurrent, &cap, sizeof *b->concurrent);
		b->concurrent[b->n_concurrent++] =
		    (struct announced){other->id, other->begun};
	}
	for (struct list *n = in->held.prev; n != &in->held; n = n->prev) {
		const struct gw_batch *x = LIST_ENTRY(n, struct gw_batch, link);

		if (!was_concurrent(x, s->id, commit.number))
			break;
		if (x->stamp > b->stamp)
			before = n;
	}
	list_push(before, &b->link);
}

static bool
wants_any(struct gw_listener *l, const struct gw_batch *b)
{
	for (uint32_t i = 0; i < b->n; i++)
		if (l->wants(l, b->items[i].database, b->items[i].channel))
			return true;
	return false;
}

static bool
may_be_passed(const struct gw_inbox *in, const struct gw_batch *b)
{
	for (uint32_t i = 0; i < in->n_senders; i++)
		if (was_concurrent(
			b, in->senders[i].id, in->senders[i].ended + 1))
			return !mutate("notify_in_arrival_order");
	return false;
}

/* Shows listeners the transactions whose place in the order is final. */
static void
release(struct gw_inbox *in)
{
	while (!list_empty(&in->held)) {
		struct gw_batch *b =
		    LIST_ENTRY(in->held.next, struct gw_batch, link);

		if (may_be_passed(in, b))
			break;
		list_del(&b->link);
		list_push(&in->batches, &b->link);
		LIST_FOREACH(n, &in->listeners)
		{
			struct gw_listener *l =
			    LIST_ENTRY(n, struct gw_listener, link);

			if (l->next || !wants_any(l, b))
				continue;
			seek(l, b);
			l->wake(l);
		}
	}
	cond_broadcast(&in->released);
	trim(in);
}

static void
limit_memory(struct gw_inbox *in)
{
	while (arena_bytes(in->arena) > GW_INBOX_BYTES &&
	       !list_empty(&in->batches))
		drop_slowest(in);
	if (arena_bytes(in->arena) > GW_INBOX_BYTES)
		drop_all(in, NULL,
		    "The notification queue is full, because an earlier commit "
		    "has not finished.");
	if (list_empty(&in->listeners))
		forget_unreleased(in);
}

/* A survey's answer and a batch can overtake each other. */
static void
note_progress(struct sender *s, struct gw_marker m)
{
	s->followed = true;
	s->begun = m.number > s->begun ? m.number : s->begun;
	s->ended = m.value > s->ended ? m.value : s->ended;
	s->open |= s->ended < s->begun;
}

bool
gw_inbox_survey(struct gw_inbox *in, struct gw_relay *r, struct arena *a,
    uint64_t deadline_us)
{
	const struct gw_letter letter = {.kind = GW_LETTER_SURVEY,
	    .msg = &(struct cl_pong){0},
	    .deadline_us = deadline_us};
	const struct cl_relay_sent *sent;

	if (in->surveyed)
		return true;
	sent = gw_relay_send(r, a, &letter);
	if (!sent)
		return false;
	for (uint32_t i = 0; i < sent->n_answers; i++)
		note_progress(sender_of(in, sent->answers[i].id),
		    gw_marker_of(&(struct cl_notification){
			.payload = sent->answers[i].body}));
	in->surveyed = true;
	return true;
}

void
gw_inbox_receive(struct gw_inbox *in, const struct cl_notify *m)
{
	struct sender *s = sender_of(in, m->worker);
	struct gw_marker last = {0};

	if (m->sequence <= s->sequence && !mutate("notify_keeps_retries"))
		return;
	note_unseen(in, s, m);
	s->sequence = m->sequence;
	s->open = m->open;
	s->heard_us = world_mono_us(in->world);
	forget_channels(s);
	for (uint32_t i = 0; i < m->n_items; i++) {
		last = gw_marker_of(&m->items[i]);
		if (last.kind == GW_MARKER_COMMIT)
			hold(in, s, last);
		else if (last.kind == GW_MARKER_CHANNEL)
			note_channel(
			    in, s, (uint32_t)last.number, m->items[i].channel);
		else if (m->items[i].in_doubt)
			drop_all(in, &m->items[i],
			    "The outcome of a transaction with notifications "
			    "is unknown.");
		else if (!last.kind)
			gather(in, s, m->items[i]);
	}
	if (last.kind == GW_MARKER_PROGRESS) {
		note_progress(s, last);
		s->listed = last.number;
	} else {
		s->open |= s->ended < s->begun;
		hold(in, s, (struct gw_marker){0});
	}
	release(in);
	limit_memory(in);
}

/* Until when to wait for what had arrived by `start_us`; 0: not at all. */
static uint64_t
held_until(struct gw_inbox *in, struct gw_listener *l, uint64_t start_us)
{
	uint64_t now = world_mono_us(in->world);

	for (struct list *n = in->held.prev; n != &in->held; n = n->prev) {
		const struct gw_batch *b = LIST_ENTRY(n, struct gw_batch, link);

		if (b->arrived_us <= start_us &&
		    now < b->arrived_us + HELD_US && (!l || wants_any(l, b)))
			return b->arrived_us + HELD_US;
	}
	return 0;
}

void
gw_inbox_await_held(struct gw_inbox *in, struct gw_listener *l)
{
	uint64_t start = world_mono_us(in->world), until;

	while ((until = held_until(in, l, start)) &&
	       cond_wait(&in->released, until) == WAKE_EVENT)
		;
}
