#include "cluster/succession.h"

#include "base/mutate.h"

static struct str
numbered_name(
    struct arena *a, struct str alias, const char *fate, uint32_t number)
{
	struct str name =
	    str_c(arena_printf(a, "%.*s_%s_%u", STR_FMT(alias), fate, number));

	return cl_member_named(name)
		   ? name
		   : str_c(arena_printf(a, "%s_%u", fate, number));
}

/* Returns the name of member `id` after it has released `alias`. */
static struct str
former_name(struct arena *a, const struct cl_catalog *c, uint32_t id,
    struct str alias, const char *fate)
{
	for (uint32_t number = id;; number++) {
		struct str name = numbered_name(a, alias, fate, number);
		const struct cl_object *o = cl_find_name(c, CL_MEMBER, 0, name);

		if (!o || o->id == id)
			return name;
	}
}

const struct cl_object *
cl_successor_of(struct arena *a, const struct cl_catalog *c, uint32_t member)
{
	static const char *const fates[] = {CL_FATE_LOST, CL_FATE_DAMAGED};
	const struct cl_object *old = cl_find(c, CL_MEMBER, member), *o;

	if (!old || !old->u.member.leaves)
		return NULL;
	for (size_t at = 0; (o = cl_each(c, CL_MEMBER, &at));) {
		const struct cl_member *m = &o->u.member;

		if (m->leaves || m->witness != old->u.member.witness ||
		    !str_eq(m->addr, old->u.member.addr))
			continue;
		for (size_t i = 0; i < sizeof fates / sizeof *fates; i++)
			if (str_eq(old->u.member.alias,
				former_name(a, c, member, m->alias, fates[i])))
				return o;
	}
	return NULL;
}

static bool
replace_pin(struct arena *a, struct cl_placement *p, uint32_t from, uint32_t to)
{
	for (uint32_t i = 0; i < p->n_pins; i++) {
		uint32_t *pins;

		if (p->pins[i] != from)
			continue;
		pins = arena_dup(a, p->pins, p->n_pins * sizeof *pins);
		pins[i] = to;
		cl_placement_pin(p, pins, p->n_pins);
		return true;
	}
	return false;
}

static void
pass_pins(struct cl_ddl *d, struct arena *a, const struct cl_object *placement,
    uint32_t from, uint32_t to)
{
	struct cl_object o = *placement;
	struct cl_placement *p = &o.u.placement, former;
	bool changed = replace_pin(a, p, from, to);

	/* CANCEL MOVE returns to these options. */
	if (p->former) {
		former = *p->former;
		changed |= replace_pin(a, &former, from, to);
		p->former = &former;
	}
	if (changed)
		cl_ddl_replace(d, &o);
	else /* a concurrent change may pin it */
		cl_ddl_require(d, CL_PLACEMENT, o.id);
}

void
cl_ddl_succeed(struct cl_ddl *d, struct arena *a, uint32_t predecessor,
    const char *fate, struct cl_object *successor)
{
	const struct cl_catalog *c = cl_ddl_outcome(d);
	struct cl_object old = *cl_find(c, CL_MEMBER, predecessor);
	const struct cl_object *o;
	bool returns = cl_find(c, CL_MEMBER, successor->id) != NULL;
	size_t at = 0;

	successor->u.member.leaves = false;
	successor->u.member.alias = old.u.member.alias;
	successor->u.member.witness = old.u.member.witness;
	old.u.member.alias =
	    former_name(a, c, old.id, old.u.member.alias, fate);
	old.u.member.leaves = true;
	cl_ddl_replace(d, &old);
	if (returns)
		cl_ddl_replace(d, successor);
	else
		cl_ddl_create(d, successor);
	/* The pins of the catalog's placement are its Raft voters. */
	while ((o = cl_each(c, CL_PLACEMENT, &at)))
		if (o->id != CL_PLACEMENT_CATALOG && !mutate("pins_not_passed"))
			pass_pins(d, a, o, predecessor, successor->id);
}
