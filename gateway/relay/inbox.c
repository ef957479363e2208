#include "gateway/relay/inbox.h"

#include "base/mutate.h"

/* A sender that is not in the roster is forgotten after this long. */
#define SENDER_US (600u * 1000000u)

struct gw_batch {
	struct list link;
	struct arena *arena;
	uint32_t readers; /* listeners for which it is the next one */
	struct cl_notification *items;
	uint32_t n;
};

/* Another worker, or this one, as a source of notifications. */
struct sender {
	uint64_t id;
	uint64_t sequence; /* of its last batch */
	uint64_t heard_us;
	bool open;
};

struct gw_inbox {
	struct world *world;
	struct arena *arena; /* the parent of all batches */
	struct list batches;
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
	list_init(&in->listeners);
	return in;
}

size_t
gw_inbox_bytes(const struct gw_inbox *in)
{
	return list_empty(&in->batches) ? 0 : arena_bytes(in->arena);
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

void
gw_inbox_add(struct gw_inbox *in, struct gw_listener *l)
{
	/* The worker has not followed the senders while nobody listened. */
	if (list_empty(&in->listeners))
		for (uint32_t i = 0; i < in->n_senders; i++)
			in->senders[i].open = false;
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

		if (gw_inbox_bytes(in) > GW_INBOX_BYTES &&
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

void
gw_inbox_roster(struct gw_inbox *in, const struct gw_relay *r)
{
	uint64_t now = world_mono_us(in->world);
	uint32_t kept = 0;

	for (uint32_t i = 0; i < in->n_senders; i++) {
		struct sender *s = &in->senders[i];

		if (gw_relay_in_roster(r, s->id)) {
			s->heard_us = now;
		} else if (s->open && !mutate("notify_ignores_dead_sender")) {
			s->open = false;
			drop_all(in, NULL,
			    "A gateway failed while it was committing a "
			    "transaction with notifications.");
		}
		if (now - s->heard_us < SENDER_US)
			in->senders[kept++] = *s;
	}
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
	in->senders[in->n_senders] = (struct sender){.id = id};
	return &in->senders[in->n_senders++];
}

static struct gw_batch *
append(struct gw_inbox *in, const struct cl_notify *m)
{
	struct arena *a = arena_new(in->arena, "notifications");
	struct gw_batch *b = NEW(a, struct gw_batch);

	b->arena = a;
	b->items = NEW_N(a, struct cl_notification, m->n_items);
	for (uint32_t i = 0; i < m->n_items; i++) {
		struct cl_notification item = m->items[i];

		if (item.in_doubt) {
			drop_all(in, &item,
			    "The outcome of a transaction with notifications "
			    "is unknown.");
			continue;
		}
		item.channel = arena_str(a, item.channel);
		item.payload = arena_str(a, item.payload);
		b->items[b->n++] = item;
	}
	list_push(&in->batches, &b->link);
	return b;
}

static bool
wants_any(struct gw_listener *l, const struct gw_batch *b)
{
	for (uint32_t i = 0; i < b->n; i++)
		if (l->wants(l, b->items[i].database, b->items[i].channel))
			return true;
	return false;
}

void
gw_inbox_receive(struct gw_inbox *in, const struct cl_notify *m)
{
	struct sender *s = sender_of(in, m->worker);
	struct gw_batch *b;

	if (m->sequence <= s->sequence && !mutate("notify_keeps_retries"))
		return;
	s->sequence = m->sequence;
	s->open = m->open;
	s->heard_us = world_mono_us(in->world);
	if (!m->n_items)
		return;
	b = append(in, m);
	LIST_FOREACH(n, &in->listeners)
	{
		struct gw_listener *l = LIST_ENTRY(n, struct gw_listener, link);

		if (l->next || !wants_any(l, b))
			continue;
		seek(l, b);
		l->wake(l);
	}
	trim(in);
	while (gw_inbox_bytes(in) > GW_INBOX_BYTES)
		drop_slowest(in);
}
