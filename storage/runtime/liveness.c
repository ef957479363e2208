#include "storage/runtime/liveness.h"

struct st_link *
st_link_get(struct st_node *n, uint32_t member)
{
	struct st_link *l = map_get(n->links_by_member, MAP_KEY(&member));

	if (l)
		return l;
	l = NEW(n->arena, struct st_link);
	l->magic = ST_LINK_MAGIC;
	l->node = n;
	l->member = member;
	l->beat_us = n->conf.beat_us;
	cond_init(&l->turn, n->world);
	list_init(&l->dirty);
	list_init(&l->news);
	cond_init(&l->work, n->world);
	list_push(&n->links, &l->link);
	map_put(n->links_by_member, MAP_KEY(&l->member), l);
	return l;
}

bool
st_link_alive(struct st_node *n, uint32_t member)
{
	const struct st_link *l = st_link_get(n, member);

	return l->heard_us && world_mono_us(n->world) <
				  l->heard_us + ST_ALIVE_BEATS * l->beat_us;
}

bool
st_link_all_alive(struct st_node *n, const struct cl_slot_map *group)
{
	for (uint32_t i = 0; i < group->n; i++)
		if (group->members[i] != n->id.member &&
		    !st_link_alive(n, group->members[i]))
			return false;
	return true;
}

bool
st_links_all_alive(struct st_node *n)
{
	const struct cl_object *o;
	size_t at = 0;

	while ((o = cl_each(n->catalog.snap, CL_MEMBER, &at)))
		if (!o->u.member.witness && !o->u.member.dead &&
		    o->id != n->id.member && !st_link_alive(n, o->id))
			return false;
	return true;
}
