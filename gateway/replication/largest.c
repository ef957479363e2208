#include "gateway/replication/largest.h"

#include "cluster/publication.h"
#include "gateway/replication/journal.h"
#include "gateway/replication/slot.h"

#define CALL_US 1000000u

struct gw_candidate {
	uint32_t slot;
	struct gw_journal_usage usage;
};

static bool
uses_journal(const struct cl_catalog *c, const struct cl_object *o)
{
	return o && o->u.slot.journal_from && !cl_slot_loss(c, &o->u.slot).len;
}

static cl_stamp
confirmed_of(const struct gw_largest_input *in, const struct cl_object *o)
{
	struct gw_stream_status s = gw_stream_report(in->reports, o->id);

	return gw_slot_confirmed(&o->u.slot, &s);
}

static void
begin(struct gw_largest *l, struct gw_worker *w,
    const struct gw_largest_input *in)
{
	cl_stamp now = cl_stamp_of_us(gw_peers_time_us(w->peers));
	const struct cl_object *o;

	l->arena = arena_new(w->world->arena, "largest slot");
	l->candidates = NEW_N(l->arena, struct gw_candidate,
	    cl_kind_count(in->catalog, CL_REPLICATION_SLOT));
	for (size_t at = 0;
	     (o = cl_each(in->catalog, CL_REPLICATION_SLOT, &at));) {
		struct gw_candidate *c = l->candidates;

		if (!uses_journal(in->catalog, o))
			continue;
		while (c < l->candidates + l->n &&
		       c->usage.database != o->u.slot.database)
			c++;
		if (c == l->candidates + l->n)
			l->candidates[l->n++].usage = (struct gw_journal_usage){
			    o->u.slot.database, UINT64_MAX, UINT64_MAX,
			    .until = cl_stamp_ceil(now)};
		c->usage.stored =
		    cl_stamp_min(c->usage.stored, o->u.slot.position);
		if (confirmed_of(in, o) < c->usage.confirmed) {
			c->usage.confirmed = confirmed_of(in, o);
			c->slot = o->id;
		}
	}
}

void
gw_largest_reset(struct gw_largest *l)
{
	if (l->arena)
		arena_free(l->arena);
	*l = (struct gw_largest){0};
}

static uint64_t
size_of(const struct gw_candidate *c)
{
	const struct gw_journal_usage *u = &c->usage;

	return u->confirmed_bytes > u->unconfirmed_bytes ? u->confirmed_bytes
							 : u->unconfirmed_bytes;
}

/* Whether a slot is gone, or has confirmed half the period that was counted. */
static bool
is_outdated(const struct gw_largest *l, const struct gw_largest_input *in,
    const struct gw_candidate *leader)
{
	const struct gw_journal_usage *u = leader ? &leader->usage : NULL;

	for (uint32_t i = 0; i < l->n; i++)
		if (!uses_journal(
			in->catalog, cl_find(in->catalog, CL_REPLICATION_SLOT,
					 l->candidates[i].slot)))
			return true;
	return u && u->newest > u->confirmed &&
	       confirmed_of(in,
		   cl_find(in->catalog, CL_REPLICATION_SLOT, leader->slot)) >
		   u->confirmed + (u->newest - u->confirmed) / 2;
}

/* Returns the candidate to count next, or NULL once *leader is certain. */
static struct gw_candidate *
next_to_count(const struct gw_largest *l, uint64_t least,
    const struct gw_candidate **leader)
{
	struct gw_candidate *largest = NULL, *next = NULL;

	for (uint32_t i = 0; i < l->n; i++)
		if (!largest || size_of(&l->candidates[i]) > size_of(largest))
			largest = &l->candidates[i];
	*leader = largest && size_of(largest) > least ? largest : NULL;
	for (struct gw_candidate *c = l->candidates; c < l->candidates + l->n;
	     c++) {
		/* No confirmed record has a key with a later time. */
		bool suffices =
		    c == *leader && c->usage.last.time > c->usage.confirmed &&
		    c->usage.unconfirmed_bytes > c->usage.confirmed_bytes;

		if (!c->usage.done && !suffices &&
		    (!next || size_of(c) < size_of(next)))
			next = c;
	}
	return next;
}

bool
gw_largest_find(struct gw_largest *l, struct gw_worker *w,
    const struct gw_largest_input *in, uint32_t *slot)
{
	uint64_t end_us = world_mono_us(w->world) + CALL_US;
	/* The counts omit the overhead of rows, which can be nearly half. */
	uint64_t least = in->journal_bytes /
			 cl_kind_count(in->catalog, CL_REPLICATION_SLOT) / 4;
	const struct gw_candidate *leader;
	struct gw_candidate *next;

	if (is_outdated(l, in, NULL))
		gw_largest_reset(l);
	if (!l->arena)
		begin(l, w, in);
	while ((next = next_to_count(l, least, &leader)))
		if (world_mono_us(w->world) >= end_us ||
		    !gw_journal_usage_step(w, l->arena, &next->usage))
			return false;
	*slot = leader && !is_outdated(l, in, leader) &&
			leader->usage.unconfirmed_bytes >=
			    leader->usage.confirmed_bytes
		    ? leader->slot
		    : 0;
	gw_largest_reset(l);
	return true;
}
