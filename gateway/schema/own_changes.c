#include "gateway/schema/own_changes.h"

#include "cluster/needs.h"
#include "cluster/oid.h"
#include "gateway/schema/ddl_grant.h"
#include "gateway/schema/pending_change.h"

/* An object in which the two catalogs differ. One version may be NULL. */
struct difference {
	const struct cl_object *past, *present;
	bool taken; /* the result has the present version */
	struct difference *next, *next_queued;
};

/* An id, OID or name, with the differences that bear it and that need it. */
struct label {
	struct entry {
		struct entry *next;
		struct difference *of;
	} * bearers, *users;
};

struct merging {
	struct arena *arena;
	struct map *labels;
	struct difference *all, *queue, *current;
	uint32_t n;
	void (*visit)(struct merging *m, struct label *l, bool bears);
};

/* ---- labels ---- */

static void
visit_label(struct merging *m, struct str key, bool bears)
{
	struct label *l = map_get(m->labels, key);

	if (!l)
		map_put(m->labels, key, l = NEW(m->arena, struct label));
	m->visit(m, l, bears);
}

/* All extensions share the number 0, since a type's OID does not name one. */
static void
visit_need(void *arg, const struct cl_need *need)
{
	uint32_t number = *need->number;

	if (need->kind == CL_TYPE)
		number =
		    cl_is_extension_type(number) ? 0 : number & CL_TYPE_ID_MASK;
	visit_label(arg, MAP_KEY(&number), false);
}

static void
visit_number(struct merging *m, uint32_t number)
{
	visit_label(m, MAP_KEY(&number), true);
}

static void
visit_object(struct merging *m, const struct cl_object *o)
{
	uint32_t parent;
	struct str name;
	struct buf key;

	if (!o)
		return;
	visit_number(m, o->id);
	visit_number(m, o->kind == CL_EXTENSION ? 0 : cl_object_oid(o));
	if (o->kind == CL_TABLE)
		visit_number(m, cl_table_row_type(&o->u.table));
	cl_each_need(o, visit_need, m);
	if (!cl_object_name(o, &parent, &name))
		return;
	buf_init(&key, m->arena);
	cl_name_key(&key, cl_name_kind(o->kind), parent, name);
	visit_label(m, buf_view(&key), true);
}

static void
visit_difference(struct merging *m, struct difference *d)
{
	m->current = d;
	visit_object(m, d->past);
	visit_object(m, d->present);
}

static void
enter(struct merging *m, struct label *l, bool bears)
{
	struct entry **list = bears ? &l->bearers : &l->users;

	*list = arena_dup(
	    m->arena, &(struct entry){*list, m->current}, sizeof **list);
}

/* ---- the closure of the transaction's own objects ---- */

static void
take(struct merging *m, struct difference *d)
{
	if (d->taken)
		return;
	d->taken = true;
	d->next_queued = m->queue;
	m->queue = d;
}

static void
take_tied(struct merging *m, struct label *l, bool bears)
{
	for (; l->bearers; l->bearers = l->bearers->next)
		take(m, l->bearers->of);
	for (; bears && l->users; l->users = l->users->next)
		take(m, l->users->of);
}

static void
compare(struct merging *m, const struct cl_object *past,
    const struct cl_object *present, const struct map *own)
{
	const struct cl_object *o = past ? past : present;
	struct difference *d;

	if (past == present ||
	    (past && present && gw_same_object(m->arena, past, present)))
		return;
	d = NEW(m->arena, struct difference);
	*d = (struct difference){past, present, .next = m->all};
	m->all = d;
	m->n++;
	/* Tables of either catalog must find their placements. */
	if (!gw_is_transactional(o->kind) || o->kind == CL_PENDING ||
	    o->kind == CL_HOLD) {
		d->taken = present != NULL;
		return;
	}
	visit_difference(m, d);
	if (cl_id_is_temp(o->id) || map_get(own, MAP_KEY(&o->id)))
		take(m, d);
}

static struct cl_catalog *
revert_others(struct merging *m, const struct cl_catalog *present)
{
	const struct cl_object **changes =
	    NEW_N(m->arena, const struct cl_object *, m->n + 1);
	uint32_t n = 0;

	for (const struct difference *d = m->all; d; d = d->next) {
		struct cl_object *o;

		if (d->taken)
			continue;
		o = arena_dup(
		    m->arena, d->past ? d->past : d->present, sizeof *o);
		o->deleted = !d->past;
		changes[n++] = o;
	}
	return cl_catalog_apply(
	    present, cl_catalog_version(present), changes, n);
}

struct cl_catalog *
gw_with_own_changes(struct arena *a, const struct cl_catalog *past,
    const struct cl_catalog *present, const struct map *own)
{
	struct merging m = {.arena = a, .labels = map_new(a), .visit = enter};
	const struct cl_object *o;
	struct difference *d;

	for (enum cl_kind kind = CL_COUNTER; kind <= CL_KIND_MAX; kind++) {
		for (size_t at = 0; (o = cl_each(past, kind, &at));)
			compare(&m, o, cl_find(present, kind, o->id), own);
		for (size_t at = 0; (o = cl_each(present, kind, &at));)
			if (!cl_find(past, kind, o->id))
				compare(&m, NULL, o, own);
	}
	m.visit = take_tied;
	while ((d = m.queue)) {
		m.queue = d->next_queued;
		visit_difference(&m, d);
	}
	return revert_others(&m, present);
}
