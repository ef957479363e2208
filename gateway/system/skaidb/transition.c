#include "gateway/system/skaidb/transition.h"

#include "base/map.h"

static struct str
name_of(const struct cl_catalog *c, uint32_t member)
{
	const struct cl_object *o = cl_find(c, CL_MEMBER, member);

	return o ? o->u.member.alias : STR_NONE;
}

/* The member at that place of the slot. */
static bool
is_complete(
    const struct cl_slot_map *s, unsigned place, const struct gw_group_fact *f)
{
	struct cur ids;

	if (!f)
		return s->from >> place & 1;
	ids = cur_of(f->info.complete);
	while (ids.left >= sizeof(uint32_t))
		if (cur_le32(&ids) == s->members[place])
			return true;
	return false;
}

bool
gw_transition_is_done(
    const struct cl_slot_map *s, const struct gw_group_fact *f)
{
	for (unsigned i = 0; i < s->n; i++)
		if ((s->to >> i & 1) && !is_complete(s, i, f))
			return false;
	return f && !f->info.moves;
}

/* `lacking` is a set of members. */
static void
count_slot(struct gw_transition *t, const struct cl_slot_map *s,
    const struct gw_group_fact *f, struct map *lacking)
{
	uint32_t owners = 0, missing = 0;

	for (unsigned i = 0; i < s->n; i++) {
		if (!(s->to >> i & 1))
			continue;
		owners++;
		if (is_complete(s, i, f))
			continue;
		missing++;
		map_put(lacking, MAP_KEY(&s->members[i]), lacking);
	}
	t->slots++;
	t->done += gw_transition_is_done(s, f);
	t->minorities += missing * 2 >= owners;
	t->missing += missing;
}

static struct str
names_of(struct arena *a, const struct cl_catalog *c, const struct map *members)
{
	const struct cl_object *o;
	struct buf b;
	size_t at = 0;

	buf_init(&b, a);
	while ((o = cl_each(c, CL_MEMBER, &at)))
		if (map_get(members, MAP_KEY(&o->id)))
			buf_printf(&b, "%s%.*s", b.len ? ", " : "",
			    STR_FMT(o->u.member.alias));
	return buf_view(&b);
}

struct gw_transition
gw_transition_of(struct arena *a, const struct cl_catalog *c,
    const struct cl_placement *p, const struct gw_group_facts *groups)
{
	struct gw_transition t = {.slots = 0};
	struct map *lacking = map_new(a);
	uint32_t down = 0;

	for (uint32_t i = 0; i < p->n_slots; i++) {
		const struct gw_group_fact *f =
		    gw_facts_group(groups, p->id, (uint16_t)i);

		if (!p->slots[i].to)
			continue;
		count_slot(&t, &p->slots[i], f, lacking);
		if (f && f->info.waits_for)
			down = f->info.waits_for;
	}
	if (p->splits_to)
		t.slots = p->splits_to;
	t.incomplete = names_of(a, c, lacking);
	t.waits_for = arena_str(a, name_of(c, down));
	return t;
}
