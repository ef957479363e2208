#include "cluster/survey.h"

#include "base/map.h"
#include "base/mutate.h"

struct cl_survey {
	struct arena *arena;
	const struct cl_catalog *catalog;
	struct map *nodes;      /* struct node, by member */
	struct map *groups;     /* struct group, by key with member 0 */
	struct map *incomplete; /* by key */
	struct map *abstaining; /* by key */
};

struct key {
	uint32_t placement, slot, member;
};

struct node {
	const struct cl_health *reply;
	/* What the other nodes report about it, longest silence first. */
	struct cl_contact *contacts;
	uint32_t n, cap;
};

struct group {
	const struct cl_replica_state *leader;
	uint64_t bytes;
};

struct cl_survey *
cl_survey_new(struct arena *a, const struct cl_catalog *c)
{
	struct cl_survey *s = NEW(a, struct cl_survey);
	const struct cl_object *o;

	*s = (struct cl_survey){
	    a, c, map_new(a), map_new(a), map_new(a), map_new(a)};
	for (size_t at = 0; (o = cl_each(c, CL_MEMBER, &at));)
		map_put(s->nodes, MAP_KEY(&o->id), NEW(a, struct node));
	return s;
}

static void
add_contact(struct cl_survey *s, const struct cl_contact *contact)
{
	struct node *x = map_get(s->nodes, MAP_KEY(&contact->member));
	uint32_t at;

	if (!x)
		return;
	x->contacts =
	    arena_more(s->arena, x->contacts, x->n, &x->cap, sizeof *contact);
	for (at = x->n++;
	     at && x->contacts[at - 1].silent_us < contact->silent_us; at--)
		x->contacts[at] = x->contacts[at - 1];
	x->contacts[at] = *contact;
}

static void
add_replica(
    struct cl_survey *s, uint32_t member, const struct cl_replica_state *r)
{
	struct key key = {r->placement, r->slot, 0};
	struct group *g = map_get(s->groups, MAP_KEY(&key));

	if (!g) {
		g = NEW(s->arena, struct group);
		map_put(s->groups, MAP_KEY(&key), g);
	}
	if (r->voters.len && (!g->leader || r->round > g->leader->round))
		g->leader = r;
	if (r->bytes > g->bytes)
		g->bytes = r->bytes;
	key.member = member;
	if (r->incomplete == CL_REPLICA_ABSTAINS)
		map_put(s->abstaining, MAP_KEY(&key), g);
	else if (r->incomplete)
		map_put(s->incomplete, MAP_KEY(&key), g);
}

bool
cl_survey_add(struct cl_survey *s, uint32_t member,
    const struct cl_health *reply, struct cl_health_get *request)
{
	const struct cl_object *o = cl_find(s->catalog, CL_MEMBER, member);
	struct node *x = map_get(s->nodes, MAP_KEY(&member));

	if (!o)
		return false;
	/* The contacts of a dead node do not count: two that cannot reach each
	 * other would keep each other from returning. */
	if (!x->reply && !o->u.member.witness && !o->u.member.dead)
		for (uint32_t i = 0; i < reply->n_contacts; i++)
			add_contact(s, &reply->contacts[i]);
	x->reply = reply;
	for (uint32_t i = 0; i < reply->n_replicas; i++)
		add_replica(s, member, &reply->replicas[i]);
	request->placement = reply->next_placement;
	request->slot = reply->next_slot;
	return reply->more;
}

const struct cl_catalog *
cl_survey_catalog(const struct cl_survey *s)
{
	return s->catalog;
}

const struct cl_health *
cl_survey_reply(const struct cl_survey *s, uint32_t member)
{
	const struct node *x = map_get(s->nodes, MAP_KEY(&member));

	return x ? x->reply : NULL;
}

static bool
has_quorum(const struct cl_survey *s)
{
	const struct cl_slot_map *voters =
	    cl_catalog_placement(s->catalog, CL_PLACEMENT_CATALOG)->slots;
	unsigned answered = 0;

	for (unsigned i = 0; i < voters->n; i++)
		answered += cl_survey_reply(s, voters->members[i]) != NULL;
	return answered * 2 > voters->n || mutate("dead_by_minority");
}

/* A node that has restarted knows only the time since. It lowers the median,
 * but has no veto, so restarts of a minority do not postpone a repair. */
uint64_t
cl_survey_down_us(const struct cl_survey *s, uint32_t member)
{
	const struct node *x = map_get(s->nodes, MAP_KEY(&member));
	uint64_t us;

	if (!x || x->reply || !x->n || !has_quorum(s))
		return 0;
	us = x->contacts[mutate("dead_by_one") ? 0 : x->n / 2].silent_us;
	for (uint32_t i = 0; i < x->n && !mutate("dead_though_reached"); i++)
		if (x->contacts[i].ever && x->contacts[i].silent_us < us)
			us = x->contacts[i].silent_us;
	return us;
}

uint64_t
cl_survey_steady_us(const struct cl_survey *s, uint32_t member)
{
	const struct node *x = map_get(s->nodes, MAP_KEY(&member));
	uint64_t us = UINT64_MAX;

	if (!x || !x->reply || !has_quorum(s))
		return 0;
	for (uint32_t i = 0; i < x->n && !mutate("returns_at_once"); i++)
		if (x->contacts[i].steady_us < us)
			us = x->contacts[i].steady_us;
	return us;
}

/* `accepted` has a bit for each voter that the leader counts on. */
static void
mark_healthy(const struct cl_survey *s, struct key key, unsigned accepted,
    struct cl_voters *v)
{
	for (uint32_t i = 0; i < v->n; i++) {
		key.member = v->ids[i];
		v->healthy[i] = (accepted >> i & 1) &&
				cl_survey_reply(s, key.member) &&
				!map_get(s->incomplete, MAP_KEY(&key));
		v->n_healthy += v->healthy[i];
	}
}

struct cl_voters
cl_survey_voters(
    const struct cl_survey *s, const struct cl_placement *p, uint32_t slot)
{
	const struct key key = {p->id, slot, 0};
	const struct group *g = map_get(s->groups, MAP_KEY(&key));
	struct cl_voters v = {.n = 0};
	unsigned accepted = ~0u;

	if (g && g->leader) {
		struct cur ids = cur_of(g->leader->voters);

		while (ids.left >= sizeof *v.ids && v.n < CL_COPIES_MAX)
			v.ids[v.n++] = cur_le32(&ids);
		accepted = g->leader->healthy;
	} else {
		v.n = cl_slot_from(&p->slots[slot], v.ids);
	}
	mark_healthy(s, key, accepted, &v);
	return v;
}

bool
cl_survey_abstains(const struct cl_survey *s, uint32_t placement, uint32_t slot,
    uint32_t member)
{
	const struct key key = {placement, slot, member};

	return map_get(s->abstaining, MAP_KEY(&key)) != NULL;
}

uint64_t
cl_survey_bytes(const struct cl_survey *s, uint32_t placement, uint32_t slot)
{
	const struct key key = {placement, slot, 0};
	const struct group *g = map_get(s->groups, MAP_KEY(&key));

	return g ? g->bytes : 0;
}
