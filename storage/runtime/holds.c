#include "storage/runtime/holds.h"

#include "base/mutate.h"
#include "cluster/feature.h"
#include "cluster/publication.h"
#include "storage/runtime/clock.h"
#include "storage/runtime/peer.h"
#include "storage/runtime/record.h"

#define HOLDS_MAX    8192u
#define LASTS_MAX_US (UINT64_C(24) * 3600 * 1000000)
/* A node that is short of disk space keeps history for so long. */
#define FULL_AGE CL_STAMP_OF_MS(2000)
/* After a restart, gateways get the retention to renew, but no more than this.
 */
#define RESTART_MAX_US (UINT64_C(15) * 60 * 1000000)
#define RESTART_ID     0u /* of that hold */
#define CALL_US        6000000u
#define POLL_US        100000u
/* The last answer of a silent voter counts for so long, because the others may
 * have restarted. */
#define ANSWER_AGE CL_STAMP_OF_MS(30000)
/* A hold of this length is meant to outlast its gateway, and is stored. */
#define LONG_US (UINT64_C(10) * 60 * 1000000)
/* In KV_META. Its value: format (1), then for each hold its id (8), stamp (8)
 * and remaining microseconds (8). */
#define STORED_KEY    STR("a")
#define STORED_FORMAT 1u
#define STORED_BYTES  24u

struct hold {
	struct list link;
	struct arena *arena;
	struct cl_history_hold m;
	uint64_t renewed_us;
	bool is_long;
};

struct voter {
	struct st_node *node;
	uint32_t member;
	bool busy;
	cl_stamp asked; /* when the last answer was requested; 0: none yet */
	struct cl_lowest_hold lowest;
};

struct st_holds {
	struct list all; /* by the time of their renewal */
	uint32_t n, n_notes;
	struct voter voters[CL_COPIES_MAX]; /* in the order of the catalog */
	uint32_t n_busy;
	struct cond answered;
	bool has_stored;       /* the record on disk may list holds */
	cl_stamp writes_until; /* the highest that an archiver has sent */
	uint64_t stores;       /* writes of that record that have begun */
};

static void
end_hold(struct st_holds *all, struct hold *h)
{
	all->n--;
	all->n_notes -= h->m.note.len > 0;
	list_del(&h->link);
	arena_free(h->arena);
}

/* Returns the holds that have not expired. */
static struct st_holds *
holds_of(struct st_node *n)
{
	uint64_t now = world_mono_us(n->world);

	if (!n->holds) {
		n->holds = NEW(n->arena, struct st_holds);
		list_init(&n->holds->all);
		cond_init(&n->holds->answered, n->world);
	}
	LIST_FOREACH_SAFE(at, &n->holds->all)
	{
		struct hold *h = LIST_ENTRY(at, struct hold, link);

		if (now - h->renewed_us >= h->m.lasts_us)
			end_hold(n->holds, h);
	}
	return n->holds;
}

/* Ends the hold that m replaces. At a limit the oldest one ends too, and first
 * one that keeps nothing. */
static void
make_room(struct st_holds *all, const struct cl_history_hold *m)
{
	LIST_FOREACH_SAFE(at, &all->all)
	{
		struct hold *h = LIST_ENTRY(at, struct hold, link);

		if (h->m.id == m->id)
			end_hold(all, h);
	}
	for (int keeping = 0; keeping < 2; keeping++) {
		LIST_FOREACH_SAFE(at, &all->all)
		{
			struct hold *h = LIST_ENTRY(at, struct hold, link);

			if ((keeping || !h->m.stamp) &&
			    (all->n == HOLDS_MAX ||
				(m->note.len && h->m.note.len &&
				    all->n_notes == CL_NOTES_MAX)))
				end_hold(all, h);
		}
	}
}

static void
place(struct st_node *n, const struct cl_history_hold *m, bool is_long)
{
	struct st_holds *all = holds_of(n);
	struct arena *a;
	struct hold *h;

	make_room(all, m);
	if (!m->lasts_us)
		return;
	a = arena_new(n->arena, "hold");
	h = NEW(a, struct hold);
	*h = (struct hold){
	    .arena = a, .m = *m, .renewed_us = world_mono_us(n->world)};
	h->is_long = is_long;
	h->m.note = arena_str(a, m->note);
	if (h->m.lasts_us > LASTS_MAX_US)
		h->m.lasts_us = LASTS_MAX_US;
	list_push(&all->all, &h->link);
	all->n++;
	all->n_notes += m->note.len > 0;
}

static bool
has_long_hold(struct st_node *n, uint64_t id)
{
	const struct st_holds *all = holds_of(n);

	LIST_FOREACH(at, &all->all)
	{
		const struct hold *h = LIST_ENTRY(at, struct hold, link);

		if (h->m.id == id)
			return h->is_long;
	}
	return false;
}

/* The end of a long hold is stored at once, which yields. Nobody would end it
 * again if a restart brought it back. */
void
st_hold_serve(struct st_node *n, const struct cl_history_hold *m)
{
	bool is_long =
	    m->id != RESTART_ID && m->keeps_dropped && m->lasts_us >= LONG_US;
	bool ends_long = !is_long && has_long_hold(n, m->id);

	holds_of(n)->writes_until =
	    cl_stamp_max(holds_of(n)->writes_until, m->writes_until);
	place(n, m, is_long);
	if (ends_long) {
		struct arena *a = arena_new(n->arena, "stored holds");

		st_holds_store(n, a);
		arena_free(a);
	}
}

cl_stamp
st_holds_writes_until(struct st_node *n)
{
	return holds_of(n)->writes_until;
}

void
st_holds_store(struct st_node *n, struct arena *a)
{
	uint64_t now = world_mono_us(n->world);
	struct st_holds *all = holds_of(n);
	uint64_t number;
	struct buf b;

	if (!cl_has_level(n->catalog.snap, CL_FEATURE_STORED_HOLDS))
		return;
	buf_init(&b, a);
	buf_u8(&b, STORED_FORMAT);
	LIST_FOREACH(at, &all->all)
	{
		const struct hold *h = LIST_ENTRY(at, struct hold, link);

		if (!h->is_long)
			continue;
		buf_le64(&b, h->m.id);
		buf_le64(&b, h->m.stamp);
		buf_le64(&b, h->renewed_us + h->m.lasts_us - now);
	}
	if (b.len == 1 && !all->has_stored)
		return;
	/* Calls may overlap. Their writes reach the disk in this order. */
	all->has_stored = true;
	number = ++all->stores;
	if (st_record_put(n, STORED_KEY, buf_view(&b)) == ENGINE_OK &&
	    number == all->stores)
		all->has_stored = b.len > 1;
}

void
st_holds_load(struct st_node *n, struct arena *a)
{
	struct str v;
	struct cur c;

	if (!st_record_get(n, STORED_KEY, a, &v))
		return;
	c = cur_of(v);
	if (cur_u8(&c) != STORED_FORMAT)
		return;
	for (size_t i = 0; i < (v.len - 1) / STORED_BYTES; i++) {
		struct cl_history_hold m = {.keeps_dropped = true};

		m.id = cur_le64(&c);
		m.stamp = cur_le64(&c);
		m.lasts_us = cur_le64(&c);
		place(n, &m, true);
		n->holds->has_stored = true;
	}
}

void
st_holds_restarted(struct st_node *n, bool keeps_dropped)
{
	uint64_t us = n->conf.history_retention_us < RESTART_MAX_US
			  ? n->conf.history_retention_us
			  : RESTART_MAX_US;

	st_hold_serve(n, &(struct cl_history_hold){.id = RESTART_ID,
			     .stamp = 1,
			     .keeps_dropped = keeps_dropped,
			     .lasts_us = us + n->conf.history_grace_us});
}

void
st_holds_list(struct st_node *n, struct arena *a, struct cl_holds *out)
{
	const struct st_holds *all = holds_of(n);

	*out = (struct cl_holds){NEW_N(a, struct cl_held, all->n_notes + 1), 0};
	LIST_FOREACH(at, &all->all)
	{
		const struct hold *h = LIST_ENTRY(at, struct hold, link);

		if (h->m.note.len)
			out->holds[out->n_holds++] = (struct cl_held){h->m.id,
			    h->m.stamp, world_mono_us(n->world) - h->renewed_us,
			    arena_str(a, h->m.note)};
	}
}

/* ---- the holds at other nodes ---- */

bool
st_shares_history(const struct st_node *n)
{
	return cl_has_level(n->catalog.snap, CL_FEATURE_SHARED_HOLDS) &&
	       !n->witness;
}

/* Returns NULL if only this node's own holds count. */
static const struct cl_slot_map *
voters_of(const struct st_node *n)
{
	const struct cl_placement *p =
	    cl_catalog_placement(n->catalog.snap, CL_PLACEMENT_CATALOG);

	return p && p->n_slots && st_shares_history(n) ? p->slots : NULL;
}

static void
ask_fiber(void *arg)
{
	struct voter *v = arg;
	struct st_node *n = v->node;
	struct arena *a = arena_new(n->arena, "holds");
	cl_stamp asked = st_now(n);
	struct st_reply_msg reply;

	if (n->state == ST_NODE_SERVING &&
	    !st_member_call(n, a, v->member, CL_MSG_LOWEST_HOLD_GET,
		&(struct cl_lowest_hold_get){0},
		world_mono_us(n->world) + CALL_US, &reply) &&
	    reply.kind == CL_MSG_LOWEST_HOLD) {
		v->lowest = *(const struct cl_lowest_hold *)reply.msg;
		v->asked = asked;
	}
	v->busy = false;
	if (!--n->holds->n_busy)
		cond_broadcast(&n->holds->answered);
	arena_free(a);
	st_background_end(n);
}

void
st_holds_poll(struct st_node *n)
{
	const struct cl_slot_map *voters = voters_of(n);
	struct st_holds *all = holds_of(n);

	for (uint32_t i = 0; voters && i < voters->n; i++) {
		struct voter *v = &all->voters[i];

		if (v->busy || voters->members[i] == n->id.member)
			continue;
		if (v->member != voters->members[i])
			*v = (struct voter){
			    .node = n, .member = voters->members[i]};
		v->busy = true;
		all->n_busy++;
		st_background(n, "holds", ask_fiber, v);
	}
	if (all->n_busy)
		(void)cond_wait(
		    &all->answered, world_mono_us(n->world) + POLL_US);
}

static cl_stamp
asked_at(struct st_node *n, const struct cl_slot_map *voters, uint32_t i)
{
	const struct voter *v = &n->holds->voters[i];

	if (voters->members[i] == n->id.member)
		return UINT64_MAX;
	return v->member == voters->members[i] ? v->asked : 0;
}

/* The time as of which a majority of the voters have reported their holds. */
static cl_stamp
known_at(struct st_node *n, const struct cl_slot_map *voters)
{
	cl_stamp best = 0;

	for (uint32_t i = 0; i < voters->n; i++) {
		cl_stamp at = asked_at(n, voters, i);
		uint32_t since = 0;

		for (uint32_t k = 0; k < voters->n; k++)
			since += asked_at(n, voters, k) >= at;
		if (since > voters->n / 2 && at > best)
			best = at;
	}
	return best;
}

/* ---- what may be removed ---- */

static struct cl_lowest_hold
lowest_here(struct st_node *n, bool with_restart)
{
	const struct st_holds *all = holds_of(n);
	/* A replication slot is a hold that needs no renewal. */
	cl_stamp slots =
	    n->witness ? UINT64_MAX : cl_slots_lowest_for_rows(n->catalog.snap);
	struct cl_lowest_hold least = {slots, slots};

	LIST_FOREACH(at, &all->all)
	{
		const struct hold *h = LIST_ENTRY(at, struct hold, link);

		if (!h->m.stamp || (h->m.id == RESTART_ID && !with_restart))
			continue;
		least.stamp = cl_stamp_min(least.stamp, h->m.stamp);
		if (h->m.keeps_dropped)
			least.dropped = cl_stamp_min(least.dropped, h->m.stamp);
	}
	return least;
}

struct cl_lowest_hold
st_holds_placed(struct st_node *n)
{
	return lowest_here(n, false);
}

cl_stamp
st_holds_of_sessions(struct st_node *n)
{
	const struct st_holds *all = holds_of(n);
	cl_stamp least = UINT64_MAX;

	LIST_FOREACH(at, &all->all)
	{
		const struct hold *h = LIST_ENTRY(at, struct hold, link);

		if (h->m.stamp && h->m.id != RESTART_ID && !h->m.keeps_dropped)
			least = cl_stamp_min(least, h->m.stamp);
	}
	return least;
}

struct knowledge {
	struct cl_lowest_hold least;
	cl_stamp at; /* later holds may be missing; UINT64_MAX: none is */
};

static struct knowledge
knowledge_of(struct st_node *n)
{
	const struct cl_slot_map *voters = voters_of(n);
	struct knowledge k = {lowest_here(n, true), UINT64_MAX};

	if (!voters)
		return k;
	k.at = known_at(n, voters);
	for (uint32_t i = 0; i < voters->n; i++) {
		const struct voter *v = &n->holds->voters[i];

		if (v->member != voters->members[i] || !v->asked ||
		    v->asked + ANSWER_AGE < k.at || mutate("only_own_holds"))
			continue;
		k.least.stamp = cl_stamp_min(k.least.stamp, v->lowest.stamp);
		k.least.dropped =
		    cl_stamp_min(k.least.dropped, v->lowest.dropped);
	}
	if (mutate("pruned_while_cut_off"))
		k.at = UINT64_MAX;
	return k;
}

bool
st_holds_do_keep_dropped(struct st_node *n)
{
	return knowledge_of(n).least.dropped != UINT64_MAX;
}

bool
st_holds_may_keep_dropped(struct st_node *n)
{
	return !knowledge_of(n).at || st_holds_do_keep_dropped(n);
}

cl_stamp
st_holds_keep_dropped(struct st_node *n)
{
	struct knowledge k = knowledge_of(n);

	return cl_stamp_min(k.least.dropped, k.at);
}

cl_stamp
st_holds_lowest(struct st_node *n)
{
	return knowledge_of(n).least.stamp;
}

cl_stamp
st_holds_of_catalog(struct st_node *n)
{
	return n->witness || engine_room(n->engine) != ENGINE_ROOM_OK
		   ? UINT64_MAX
		   : cl_slots_lowest(n->catalog.snap);
}

cl_stamp
st_holds_cut(struct st_node *n)
{
	struct knowledge k = knowledge_of(n);
	cl_stamp now = st_now(n);
	cl_stamp age = CL_STAMP_OF_MS(
	    (n->conf.history_retention_us + n->conf.history_grace_us) / 1000);

	if (!st_keeps_history(n))
		return now > FULL_AGE ? now - FULL_AGE : 0;
	/* A hold may last for days, and the other replicas honour it. */
	if (!engine_writable(n->engine))
		return now > age ? now - age : 0;
	now = cl_stamp_min(st_expiry_now(n, cl_stamp_us(age)), k.at);
	return cl_stamp_min(k.least.stamp, now > age ? now - age : 0);
}
