#include "cluster/zones.h"

#include "base/mutate.h"

bool
cl_zones_next(struct str *list, struct str *name)
{
	if (!list->len)
		return false;
	*name = str_of(list->p, strnlen(list->p, list->len));
	*list = str_skip(*list, name->len + (name->len < list->len));
	return true;
}

bool
cl_zones_have(struct str list, struct str name)
{
	for (struct str zone; cl_zones_next(&list, &zone);)
		if (str_eq(zone, name))
			return true;
	return false;
}

struct str
cl_zones_add(struct arena *a, struct str list, struct str name)
{
	struct str rest = list, zone;
	size_t before = 0;
	struct buf b;

	ASSERT(name.len && !cl_zones_have(list, name));
	while (cl_zones_next(&rest, &zone) && str_cmp(zone, name) < 0)
		before = list.len - rest.len;
	buf_init(&b, a);
	buf_str(&b, str_of(list.p, before));
	buf_str(&b, name);
	buf_u8(&b, 0);
	if (before < list.len)
		buf_str(&b, str_skip(list, before));
	return buf_view(&b);
}

struct str
cl_zones_text(struct arena *a, struct str list)
{
	struct buf b;

	buf_init(&b, a);
	for (struct str zone; cl_zones_next(&list, &zone);)
		buf_printf(&b, "%s%.*s", b.len ? "," : "", STR_FMT(zone));
	return buf_view(&b);
}

/* A Raft group may still list a node that the catalog has removed. */
static const struct cl_member *
member_of(const struct cl_catalog *c, uint32_t id)
{
	static const struct cl_member removed = {.leaves = true, .dead = true};
	const struct cl_object *o = cl_find(c, CL_MEMBER, id);

	return o ? &o->u.member : &removed;
}

uint32_t
cl_zones_nodes(const struct cl_catalog *c, struct str list)
{
	const struct cl_object *o;
	uint32_t n = 0;
	size_t at = 0;

	while ((o = cl_each(c, CL_MEMBER, &at)))
		n += cl_member_stays(&o->u.member) &&
		     cl_zones_have(list, o->u.member.zone);
	return n;
}

bool
cl_zones_are_elsewhere(const struct cl_catalog *c, struct str list)
{
	const struct cl_object *o;

	if (!list.len || cl_zones_nodes(c, list))
		return false;
	for (size_t at = 0; (o = cl_each(c, CL_MEMBER, &at));)
		if (cl_member_stays(&o->u.member) && o->u.member.zone.len)
			return true;
	return false;
}

bool
cl_placement_is_stranded(
    const struct cl_catalog *c, const struct cl_placement *p)
{
	return p->zones.len && !cl_zones_nodes(c, p->zones);
}

/* Stranded rows spread no further. Only a placement that has no node to stay
 * on, such as a new one, takes any. */
static bool
may_strand_on(
    const struct cl_catalog *c, const struct cl_placement *p, uint32_t member)
{
	bool has_node = false;

	for (uint32_t s = 0; p->slots && s < p->n_slots; s++)
		for (unsigned i = 0; i < p->slots[s].n; i++) {
			uint32_t holder = p->slots[s].members[i];

			if (holder == member)
				return true;
			has_node |= cl_member_stays(member_of(c, holder));
		}
	return !has_node;
}

bool
cl_placement_may_use(
    const struct cl_catalog *c, const struct cl_placement *p, uint32_t member)
{
	const struct cl_member *m = member_of(c, member);
	bool listed = p->kind != CL_PLACE_PINS;

	for (uint32_t i = 0; i < p->n_pins; i++)
		listed |= p->pins[i] == member;
	return listed && cl_member_stays(m) &&
	       (!p->zones.len || cl_zones_have(p->zones, m->zone) ||
		   (cl_placement_is_stranded(c, p) &&
		       may_strand_on(c, p, member)) ||
		   mutate("zones_not_confined"));
}

uint32_t
cl_placement_nodes(const struct cl_catalog *c, const struct cl_placement *p)
{
	const struct cl_object *o;
	uint32_t n = 0;
	size_t at = 0;

	while ((o = cl_each(c, CL_MEMBER, &at)))
		n += cl_placement_may_use(c, p, o->id);
	return n;
}

bool
cl_in_leader_zone(
    const struct cl_catalog *c, const struct cl_placement *p, uint32_t member)
{
	return p->leader_zone.len &&
	       str_eq(member_of(c, member)->zone, p->leader_zone) &&
	       !mutate("leader_zone_ignored");
}

uint32_t
cl_zone_peers(const struct cl_catalog *c, const uint32_t *ids, uint32_t n,
    uint32_t member)
{
	struct str zone = member_of(c, member)->zone;
	uint32_t peers = 0;

	for (uint32_t i = 0; zone.len && i < n; i++) {
		const struct cl_member *m = member_of(c, ids[i]);

		peers += ids[i] != member && !m->dead && str_eq(m->zone, zone);
	}
	return peers;
}

bool
cl_quorum_outlasts_zone(
    const struct cl_catalog *c, const uint32_t *ids, uint32_t n)
{
	uint32_t live = 0, largest = 0;

	for (uint32_t i = 0; i < n; i++) {
		uint32_t size = 1 + cl_zone_peers(c, ids, n, ids[i]);

		if (member_of(c, ids[i])->dead)
			continue;
		live++;
		if (size > largest)
			largest = size;
	}
	return (live - largest) * 2 > n;
}
