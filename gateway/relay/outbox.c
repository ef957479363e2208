#include "gateway/relay/outbox.h"

#include "gateway/relay/marker.h"

#define BATCH_BYTES (CL_RELAY_BODY_MAX / 2)
#define ITEM_BYTES  ((size_t)64) /* besides channel and payload */
/* Channels that a batch lists. They fit beside BATCH_BYTES of notifications. */
#define LISTED_MAX 2048u
/* A batch is encoded again after this long, which frees failed attempts. */
#define ATTEMPT_US 10000000u

/* The notifications of one transaction. */
struct parcel {
	struct list link;
	struct arena *arena;
	uint64_t ticket;
	struct cl_notification *items;
	uint32_t n, taken;
	struct gw_marker commit;
	struct gw_channels channels;
};

struct gw_outbox {
	struct world *world;
	struct gw_relay *relay;
	bool running, stop;
	struct list parcels;
	size_t bytes;
	uint64_t tickets, done; /* the last one given out, and sent */
	uint64_t sequence;
	struct list open; /* struct gw_opening, by number */
	uint64_t opened;  /* the last number */
	struct cond work, progress;
};

size_t
gw_notification_bytes(const struct cl_notification *n)
{
	return ITEM_BYTES + n->channel.len + n->payload.len;
}

size_t
gw_outbox_bytes(const struct gw_outbox *o)
{
	return o->bytes;
}

static void
add_item(struct arena *a, struct cl_notify *m, uint32_t *cap,
    struct cl_notification item)
{
	m->items = arena_more(a, m->items, m->n_items, cap, sizeof *m->items);
	m->items[m->n_items++] = item;
}

/* `filled`: the present batch counts as delivered. */
static struct gw_marker
progress(struct gw_outbox *o, bool filled)
{
	uint64_t oldest =
	    list_empty(&o->open)
		? o->opened + 1
		: LIST_ENTRY(o->open.next, struct gw_opening, link)->number;

	LIST_FOREACH(n, &o->parcels)
	{
		const struct parcel *p = LIST_ENTRY(n, struct parcel, link);

		if ((!filled || p->taken < p->n) && p->commit.number &&
		    p->commit.number < oldest)
			oldest = p->commit.number;
	}
	return (struct gw_marker){GW_MARKER_PROGRESS, o->opened, oldest - 1};
}

/* Fills the next batch, and returns the last ticket that it completes. */
static uint64_t
fill_batch(
    struct gw_outbox *o, struct arena *a, struct cl_notify *m, uint32_t *cap)
{
	size_t bytes = 0;

	*m = (struct cl_notify){.worker = gw_relay_id(o->relay),
	    .sequence = ++o->sequence,
	    .open = true};
	LIST_FOREACH(n, &o->parcels)
	{
		struct parcel *p = LIST_ENTRY(n, struct parcel, link);

		/* Only a parcel above half a batch is ever split. */
		if (bytes >= BATCH_BYTES / 2)
			return p->ticket - 1;
		for (; p->taken < p->n; p->taken++) {
			if (bytes >= BATCH_BYTES)
				return p->ticket - 1;
			add_item(a, m, cap, p->items[p->taken]);
			bytes += gw_notification_bytes(&p->items[p->taken]);
		}
		if (gw_relay_is_strict(o->relay))
			add_item(a, m, cap, gw_marker_item(a, p->commit));
	}
	m->open = !list_empty(&o->open);
	return o->tickets;
}

static void
add_channels(
    struct gw_channels *all, struct arena *a, const struct gw_channels *more)
{
	for (uint32_t i = 0; i < more->n; i++)
		(void)gw_channels_add(all, a, &more->items[i], LISTED_MAX / 2);
}

/* Lists the channels of the transactions that the filled batch does not end. */
static void
list_channels(
    struct gw_outbox *o, struct arena *a, struct cl_notify *m, uint32_t *cap)
{
	struct gw_channels all = {0};

	LIST_FOREACH(n, &o->open)
	{
		add_channels(
		    &all, a, &LIST_ENTRY(n, struct gw_opening, link)->channels);
	}
	LIST_FOREACH(n, &o->parcels)
	{
		const struct parcel *p = LIST_ENTRY(n, struct parcel, link);

		if (p->taken < p->n)
			add_channels(&all, a, &p->channels);
	}
	for (uint32_t i = 0; all.n <= LISTED_MAX && i < all.n; i++) {
		struct cl_notification item =
		    gw_marker_item(a, (struct gw_marker){GW_MARKER_CHANNEL,
					  all.items[i].database, 0});

		item.channel = all.items[i].channel;
		add_item(a, m, cap, item);
	}
}

static void
batch_sent(struct gw_outbox *o, const struct cl_notify *m, uint64_t ticket)
{
	for (uint32_t i = 0; i < m->n_items; i++)
		if (!gw_marker_of(&m->items[i]).kind)
			o->bytes -= gw_notification_bytes(&m->items[i]);
	LIST_FOREACH_SAFE(n, &o->parcels)
	{
		struct parcel *p = LIST_ENTRY(n, struct parcel, link);

		if (p->ticket > ticket)
			break;
		list_del(n);
		arena_free(p->arena);
	}
	o->done = ticket;
	cond_broadcast(&o->progress);
}

static void
send_batch(struct gw_outbox *o, struct arena *a)
{
	struct arena *attempt = arena_new(a, "attempt");
	struct cl_notify m;
	struct gw_letter letter = {.kind = CL_MSG_NOTIFY, .msg = &m};
	uint32_t cap = 0;
	uint64_t ticket = fill_batch(o, a, &m, &cap);

	if (gw_relay_lists_channels(o->relay))
		list_channels(o, a, &m, &cap);
	if (gw_relay_is_strict(o->relay))
		add_item(a, &m, &cap, gw_marker_item(a, progress(o, true)));
	while (!o->stop) {
		arena_reset(attempt);
		letter.deadline_us = world_mono_us(o->world) + ATTEMPT_US;
		if (gw_relay_send(o->relay, attempt, &letter)) {
			batch_sent(o, &m, ticket);
			return;
		}
	}
}

static void
outbox_fiber(void *arg)
{
	struct gw_outbox *o = arg;
	struct arena *a = arena_new(o->world->arena, "notification batch");

	while (!o->stop) {
		if (o->done < o->tickets)
			send_batch(o, a);
		else
			(void)cond_wait(&o->work, WORLD_FOREVER);
		arena_reset(a);
	}
	arena_free(a);
}

/* Asks for a batch that is filled after this call. */
static uint64_t
next_ticket(struct gw_outbox *o)
{
	if (!o->running)
		(void)fiber_spawn(
		    o->world, "outbox", FIBER_STACK_GATEWAY, outbox_fiber, o);
	o->running = true;
	cond_broadcast(&o->work);
	return ++o->tickets;
}

struct gw_outbox *
gw_outbox_new(struct world *w, struct gw_relay *r)
{
	struct gw_outbox *o = NEW(w->arena, struct gw_outbox);

	o->world = w;
	o->relay = r;
	list_init(&o->parcels);
	list_init(&o->open);
	cond_init(&o->work, w);
	cond_init(&o->progress, w);
	return o;
}

void
gw_outbox_stop(struct gw_outbox *o)
{
	o->stop = true;
	cond_broadcast(&o->work);
	cond_broadcast(&o->progress);
}

uint64_t
gw_outbox_open(struct gw_outbox *o, struct gw_opening *commit)
{
	ASSERT(!commit->number);
	commit->number = ++o->opened;
	list_push(&o->open, &commit->link);
	return next_ticket(o);
}

uint64_t
gw_outbox_announce(struct gw_outbox *o)
{
	return next_ticket(o);
}

void
gw_outbox_close(struct gw_outbox *o, struct gw_opening *commit)
{
	if (!commit->number)
		return;
	if (o->open.next == &commit->link)
		(void)next_ticket(o);
	list_del(&commit->link);
	commit->number = 0;
}

uint64_t
gw_outbox_add(struct gw_outbox *o, const struct gw_opening *commit,
    cl_stamp stamp, const struct cl_notification *items, uint32_t n)
{
	struct arena *a = arena_new(o->world->arena, "notifications");
	struct parcel *p = NEW(a, struct parcel);

	p->arena = a;
	p->items = arena_dup(a, items, n * sizeof *items);
	p->n = n;
	p->commit = (struct gw_marker){GW_MARKER_COMMIT, commit->number, stamp};
	for (uint32_t i = 0; i < n; i++) {
		p->items[i].channel = arena_str(a, items[i].channel);
		p->items[i].payload = arena_str(a, items[i].payload);
		o->bytes += gw_notification_bytes(&items[i]);
		(void)gw_channels_add(
		    &p->channels, a, &items[i], GW_COMMIT_CHANNELS_MAX);
	}
	list_push(&o->parcels, &p->link);
	p->ticket = next_ticket(o);
	return p->ticket;
}

bool
gw_outbox_wait(struct gw_outbox *o, uint64_t ticket, uint64_t deadline_us)
{
	while (o->done < ticket && !o->stop &&
	       cond_wait(&o->progress, deadline_us) == WAKE_EVENT)
		;
	return o->done >= ticket;
}

void
gw_outbox_report(struct gw_outbox *o, struct buf *answer)
{
	struct gw_marker now = progress(o, false);

	/* An inbox recognizes a worker's first batch by its number. */
	if (!o->tickets)
		return;
	buf_str(answer, gw_marker_item(answer->arena, now).payload);
	/* The batch in flight may not reach the worker that asks. */
	if (now.value < now.number)
		(void)next_ticket(o);
}
