#include "cluster/succession.h"

#include "base/mutate.h"

static struct str
former_name(struct arena *a, const struct cl_catalog *c,
    const struct cl_member *m, const char *fate)
{
	for (uint32_t number = m->id;; number++) {
		struct str name = str_c(arena_printf(
		    a, "%.*s_%s_%u", STR_FMT(m->alias), fate, number));

		if (!cl_member_named(name))
			name = str_c(arena_printf(a, "%s_%u", fate, number));
		if (!cl_find_name(c, CL_MEMBER, 0, name))
			return name;
	}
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
	size_t at = 0;

	successor->u.member.alias = old.u.member.alias;
	successor->u.member.witness = old.u.member.witness;
	old.u.member.alias = former_name(a, c, &old.u.member, fate);
	old.u.member.leaves = true;
	cl_ddl_replace(d, &old);
	cl_ddl_create(d, successor);
	/* The pins of the catalog's placement are its Raft voters. */
	while ((o = cl_each(c, CL_PLACEMENT, &at)))
		if (o->id != CL_PLACEMENT_CATALOG && !mutate("pins_not_passed"))
			pass_pins(d, a, o, predecessor, successor->id);
}
