#include "cluster/role_set.h"

#include "base/order.h"

#include <stdlib.h>

#include "cluster/catalog_stamp.h"

#define CACHED_MAX 32u
/* Extends enum cl_role_links. */
#define ADMINISTERED (CL_SETTABLE_ROLES + 1u)

struct cached {
	struct arena *arena; /* NULL: the entry is unused */
	uint64_t stamp, used;
	uint32_t member, by, n;
	uint32_t *ids;
};

static _Thread_local struct cached cache[CACHED_MAX];
static _Thread_local uint64_t tick;

uint32_t
cl_role_set_seek(const struct cl_role_set *s, uint32_t id)
{
	return order_rank(&id, s->ids, s->n, sizeof *s->ids, order_u32);
}

bool
cl_role_set_has(const struct cl_role_set *s, uint32_t id)
{
	uint32_t at = cl_role_set_seek(s, id);

	return at < s->n && s->ids[at] == id;
}

/* Adds a role and those that it belongs to. Returns false if that takes more
 * than *budget memberships. */
static bool
add_few(const struct cl_catalog *c, uint32_t id, enum cl_role_links by,
    uint32_t *budget, struct cl_role_set *s)
{
	const struct cl_role *r = cl_catalog_role(c, id);
	uint32_t at = cl_role_set_seek(s, id);

	if (!r || (at < s->n && s->ids[at] == id))
		return true;
	if (r->n_member_of > *budget)
		return false;
	*budget -= r->n_member_of;
	ASSERT(s->n < CL_ROLE_SET_FEW);
	memmove(s->few + at + 1, s->few + at, (s->n++ - at) * sizeof id);
	s->few[at] = id;
	for (uint32_t i = 0; i < r->n_member_of; i++)
		if (cl_membership_links(r, &r->member_of[i], by) &&
		    !add_few(c, r->member_of[i].role, by, budget, s))
			return false;
	return true;
}

static const uint32_t *
list_administered(
    struct arena *a, const struct cl_catalog *c, uint32_t member, uint32_t *n)
{
	uint32_t n_all, cap = 0, *ids = NULL;
	const uint32_t *all =
	    cl_role_closure(a, c, member, CL_ALL_ROLES, &n_all);

	*n = 0;
	for (uint32_t i = 0; i < n_all; i++) {
		const struct cl_role *r = cl_catalog_role(c, all[i]);

		for (uint32_t k = 0; k < r->n_member_of; k++) {
			if (!r->member_of[k].admin)
				continue;
			ids = arena_more(a, ids, *n, &cap, sizeof *ids);
			ids[(*n)++] = r->member_of[k].role;
		}
	}
	return ids;
}

static void
compute(const struct cl_catalog *c, struct cached *e)
{
	struct arena *scratch = arena_new(NULL, "role membership");
	const uint32_t *ids =
	    e->by == ADMINISTERED
		? list_administered(scratch, c, e->member, &e->n)
		: cl_role_closure(
		      scratch, c, e->member, (enum cl_role_links)e->by, &e->n);

	e->arena = arena_new(NULL, "role set");
	e->ids = NEW_N(e->arena, uint32_t, e->n + 1);
	if (e->n)
		memcpy(e->ids, ids, e->n * sizeof *ids);
	qsort(e->ids, e->n, sizeof *ids, order_u32);
	arena_free(scratch);
}

static void
find_cached(const struct cl_catalog *c, uint32_t member, uint32_t by,
    struct cl_role_set *out)
{
	uint64_t stamp = cl_kind_stamp(c, CL_ROLE);
	struct cached *e, *oldest = cache;

	for (e = cache; e < cache + CACHED_MAX; e++) {
		if (e->arena && e->member == member && e->by == by &&
		    e->stamp == stamp)
			break;
		if (e->used < oldest->used)
			oldest = e;
	}
	if (e == cache + CACHED_MAX) {
		e = oldest;
		arena_free(e->arena);
		*e =
		    (struct cached){.stamp = stamp, .member = member, .by = by};
		compute(c, e);
	}
	e->used = ++tick;
	out->ids = e->ids;
	out->n = e->n;
}

void
cl_role_set_of(const struct cl_catalog *c, uint32_t member,
    enum cl_role_links by, struct cl_role_set *out)
{
	uint32_t budget = CL_ROLE_SET_FEW - 1;

	out->ids = out->few;
	out->n = 0;
	if (!add_few(c, member, by, &budget, out))
		find_cached(c, member, by, out);
}

void
cl_role_set_administered(
    const struct cl_catalog *c, uint32_t member, struct cl_role_set *out)
{
	find_cached(c, member, ADMINISTERED, out);
}

void
cl_role_sets_fini(void)
{
	for (uint32_t i = 0; i < CACHED_MAX; i++) {
		arena_free(cache[i].arena);
		cache[i] = (struct cached){0};
	}
}
