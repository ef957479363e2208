#include "gateway/standby/definitions.h"

#include "base/mutate.h"
#include "cluster/pending.h"
#include "gateway/relay/relay.h"
#include "gateway/schema/affected.h"
#include "gateway/schema/ddl_int.h"
#include "gateway/standby/origins.h"
#include "gateway/txn/outcome.h"

/* Beyond so much, a change that is not one entry of the primary is divided. */
#define ENTRY_BYTES (1u << 20)
#define AWAIT_US    1000000u

struct applying {
	struct gw_driver *d;
	const struct gw_definitions *defs;
	struct cl_object *objects;
	size_t n;

	/* Of the last try. */
	bool partial; /* further entries have to follow */
	bool awaits;  /* the nodes have yet to finish some work */
	uint32_t *indexed, n_indexed, cap_indexed; /* see note_index */

	struct gw_gate *gate;
	bool has_waited; /* for queries */
};

static struct err *
decode(struct applying *p, struct arena *a)
{
	p->objects = NEW_N(a, struct cl_object, p->defs->n + 1);
	for (size_t i = 0; i < p->defs->n; i++) {
		const struct gw_version *v = &p->defs->versions[i];
		struct cl_object *o = &p->objects[p->n];
		struct str key = gw_version_key(v);

		/* Names follow from the objects. */
		if (cl_key_table(key) != CL_TABLE_OBJECTS)
			continue;
		if (!cl_object_key_read(key, &o->kind, &o->id))
			return err_hint(ERR(a, ERRCODE_FEATURE_NOT_SUPPORTED,
					    "the archive has an object of an "
					    "unknown kind"),
			    "Upgrade the standby to the primary's release.");
		if (cl_kind_is_local(o->kind) && o->kind != CL_PLACEMENT)
			continue;
		o->deleted = !v->value_len;
		if (!o->deleted)
			TRY(cl_object_row_read(a, key, gw_version_value(v), o));
		p->n++;
	}
	return NULL;
}

/* ---- objects with ids ---- */

static bool
is_ordinary(const struct cl_object *o)
{
	return o->kind != CL_COUNTER && o->kind != CL_CLUSTER &&
	       o->kind != CL_PLACEMENT;
}

static bool
is_full(struct applying *p, const struct gw_site_change *x)
{
	p->partial |= (p->defs->whole || p->defs->ahead) &&
		      cl_ddl_bytes(x->ch.ddl) > ENTRY_BYTES;
	return p->partial;
}

static bool
loses_name(const struct cl_object *old, const struct cl_object *o)
{
	uint32_t old_parent, parent;
	struct str old_name, name;

	if (!cl_object_name(old, &old_parent, &old_name))
		return false;
	return !cl_object_name(o, &parent, &name) || parent != old_parent ||
	       !str_eq(name, old_name);
}

/* Frees all names before any object takes one. */
static void
vacate(struct applying *p, struct gw_site_change *x)
{
	for (size_t i = 0; i < p->n && !is_full(p, x); i++) {
		const struct cl_object *o = &p->objects[i];
		const struct cl_object *old =
		    cl_find(x->ch.stored, o->kind, o->id);
		struct cl_object unnamed;

		if (!old || !is_ordinary(o))
			continue;
		if (o->deleted) {
			cl_ddl_drop(x->ch.ddl, o->kind, o->id);
		} else if (loses_name(old, o)) {
			unnamed = *old;
			unnamed.unnamed = true;
			cl_ddl_replace(x->ch.ddl, &unnamed);
		}
	}
}

/* Queries use a public index at once, so the leaders must have built it. One
 * that is public from its start needs its table's version in the groups' logs.
 */
static void
note_index(struct applying *p, struct gw_site_change *x, struct cl_index *index,
    const struct cl_object *old)
{
	const struct cl_index *was = old ? &old->u.index : NULL;
	bool built = was && was->built_here && was->version == index->version;

	index->built_here = built && index->state == CL_INDEX_BUILDING;
	if (index->state != CL_INDEX_PUBLIC)
		return;
	if (was) {
		p->awaits |=
		    was->state == CL_INDEX_BUILDING && !was->built_here;
	} else if (index->version) {
		p->indexed = arena_more(x->ch.arena, p->indexed, p->n_indexed,
		    &p->cap_indexed, sizeof *p->indexed);
		p->indexed[p->n_indexed++] = index->table;
	}
}

static struct err *
take_object(struct applying *p, struct gw_site_change *x, struct cl_object o)
{
	const struct cl_object *old = cl_find(x->ch.stored, o.kind, o.id);

	if (o.kind == CL_TABLE)
		TRY(gw_origins_place(x, &o, old, !p->defs->whole));
	if (o.kind == CL_INDEX)
		note_index(p, x, &o.u.index, old);
	if (!old)
		cl_ddl_create(x->ch.ddl, &o);
	else if (cl_site_differs(x->ch.own, old, &o) ||
		 (o.kind == CL_TABLE &&
		     o.u.table.origin != old->u.table.origin))
		cl_ddl_replace(x->ch.ddl, &o);
	return NULL;
}

/* ---- the cluster and its counter ---- */

static uint32_t
steps_of(const struct cl_id_reuse *r)
{
	return r->lap * 4 + (r->state == CL_LAP_READY ? 4 : r->state);
}

/* Each step of a lap has its local time, and waits for the local nodes. */
static struct err *
follow_lap(struct applying *p, struct gw_site_change *x, struct cl_id_reuse *r)
{
	const struct cl_id_reuse *was = &x->cluster.u.cluster.reuse;
	struct gw_worker *w = p->d->worker;
	cl_stamp now = cl_stamp_max(x->cluster.stamp,
	    gw_clock_now(gw_peers_clock(w->peers), world_mono_us(w->world)));

	if (steps_of(r) == steps_of(was))
		return NULL;
	if (steps_of(r) != steps_of(was) + 1)
		return err_hint(ERR(x->ch.arena, ERRCODE_SNAPSHOT_TOO_OLD,
				    "the archive lacks a step of the reuse of "
				    "object ids"),
		    "Restore the standby again.");
	p->awaits |= was->state >= CL_LAP_CLEARING &&
		     x->site->checked_lap != cl_site_lap_step(was);
	if (r->state == CL_LAP_LISTED)
		r->previous.since = was->newest.since;
	if (r->state == CL_LAP_LISTED || r->state == CL_LAP_CLEARING)
		r->newest.since = (int64_t)now;
	if (r->state == CL_LAP_CLEARED)
		r->horizon = (int64_t)x->cluster.version;
	return NULL;
}

static struct err *
take_cluster(struct applying *p, struct gw_site_change *x, struct cl_object o)
{
	uint32_t level = o.u.cluster.level,
		 lag_ms = o.u.cluster.site.max_lag_ms;
	struct str behind = STR_NONE,
		   settings = cl_site_settings(x->ch.own, o.u.cluster.settings,
		       x->cluster.u.cluster.settings);

	if (level > x->cluster.u.cluster.level)
		behind = cl_ddl_lagging(x->ch.ddl, level);
	if (behind.len || level > CL_FEATURE_LEVEL)
		return err_hint(
		    ERR(x->ch.arena, ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE,
			"the primary is at feature level %u, which this "
			"standby does not support",
			level),
		    "Upgrade the standby's nodes and gateways.");
	cl_site_keep_local(&o, &x->cluster);
	TRY(follow_lap(p, x, &o.u.cluster.reuse));
	x->cluster.u.cluster = o.u.cluster;
	x->cluster.u.cluster.settings = settings;
	if (!mutate("standby_forgets_max_lag"))
		x->site->max_lag_ms = lag_ms;
	return NULL;
}

/* ---- one entry ---- */

/* Nodes take an assigned id without an object for a dropped table. So the
 * counter is in the last entry. */
static struct err *
take_all(struct applying *p, struct gw_site_change *x)
{
	if (p->defs->whole)
		x->site->origins = STR_NONE;
	for (size_t i = 0; i < p->n; i++)
		if (p->objects[i].kind == CL_PLACEMENT)
			gw_origins_take(x, &p->objects[i], !p->defs->whole);
	vacate(p, x);
	for (size_t i = 0; i < p->n && !is_full(p, x); i++)
		if (is_ordinary(&p->objects[i]) && !p->objects[i].deleted)
			TRY(take_object(p, x, p->objects[i]));
	for (size_t i = 0; i < p->n && !p->partial; i++) {
		const struct cl_object *o = &p->objects[i];

		if (o->kind == CL_CLUSTER && !o->deleted)
			TRY(take_cluster(p, x, *o));
		if (o->kind == CL_COUNTER && !o->deleted &&
		    cl_site_differs(
			x->ch.own, o, cl_find(x->ch.stored, CL_COUNTER, 0)))
			cl_ddl_follow_ids(x->ch.ddl, &o->u.counter);
	}
	return NULL;
}

static bool
changes_anything(struct gw_site_change *x)
{
	const struct cl_object *stored = cl_find(x->ch.stored, CL_CLUSTER, 0);
	const struct cl_site *was = &stored->u.cluster.site;

	return cl_ddl_has_writes(x->ch.ddl) ||
	       !str_eq(x->site->origins, was->origins) ||
	       !str_eq(x->site->moves, was->moves) ||
	       x->site->max_lag_ms != was->max_lag_ms ||
	       cl_site_differs(x->ch.own, &x->cluster, stored);
}

static struct err *
plan(struct applying *p, struct gw_site_change *x)
{
	struct gw_driver *d = p->d;

	p->partial = p->awaits = false;
	p->n_indexed = 0;
	x->replays = x->ch.nothing = true;
	TRY(gw_site_expect(x, d->position.era, x->site->role));
	if ((cl_stamp)x->site->position >= p->defs->stamp)
		return NULL;
	TRY(take_all(p, x));
	x->ch.nothing = !changes_anything(x);
	if (!p->partial)
		x->site->position = (int64_t)p->defs->stamp;
	x->site->inconsistent |= p->defs->ahead;
	return NULL;
}

/* A published record changes the view of all that it holds. */
static void
add_readers(struct gw_user_wait *w, struct gw_site_change *x)
{
	struct gw_change *ch = &x->ch;
	struct cl_catalog *from = cl_pending_view(ch->stored, 0);
	struct cl_catalog *to = cl_pending_view(cl_ddl_outcome(ch->ddl), 0);
	size_t n;
	const struct cl_object **changed = cl_ddl_objects(ch->ddl, &n);

	cl_catalog_keep(from, ch->own);
	cl_catalog_keep(to, ch->own);
	for (size_t i = 0; i < n; i++) {
		struct cl_hold_cursor cursor = {0};
		struct cl_hold h;

		if (changed[i]->id >= CL_ID_FIRST &&
		    !cl_kind_is_local(changed[i]->kind))
			gw_affected_readers(w, from, to, changed[i]->id);
		while (changed[i]->kind == CL_PENDING &&
		       cl_hold_next(
			   ch->own, ch->stored, changed[i]->id, &cursor, &h))
			gw_affected_readers(w, from, to, h.id);
	}
}

/* Queries that outlast the delay get an error if they need what is gone. A
 * promotion does not wait for them. */
static struct err *
await_queries(struct applying *p, struct gw_site_change *x)
{
	struct gw_driver *d = p->d;
	struct gw_user_wait w = {.stmt = &d->stmt, .arena = x->ch.own};

	if (p->has_waited || x->site->role != CL_SITE_STANDBY)
		return NULL;
	add_readers(&w, x);
	if (!w.n)
		return NULL;
	if (!d->impatient_us)
		d->impatient_us =
		    world_mono_us(d->worker->world) + d->conf.query_delay_us;
	w.until_us = d->impatient_us;
	p->has_waited = true;
	return gw_users_exclude(&w, &p->gate);
}

static struct err *
decide(struct gw_site_change *x, void *arg)
{
	struct applying *p = arg;

	TRY(plan(p, x));
	x->ch.nothing |= p->awaits;
	return x->ch.nothing ? NULL : await_queries(p, x);
}

/* Nodes may refuse gateways that lack what was awaited. */
static struct err *
await_nodes(struct gw_driver *d, struct arena *a, uint64_t version)
{
	struct gw_worker *w = d->worker;

	if (gw_catalog_wait(
		w->catalog, version + 1, world_mono_us(w->world) + AWAIT_US))
		gw_relay_announce_catalog(w->relay);
	gw_stmt_progress(&d->stmt);
	return gw_stmt_check(&d->stmt, a);
}

static struct err *
apply(struct applying *p, struct arena *a)
{
	struct gw_stmt *s = &p->d->stmt;

	TRY(decode(p, a));
	do {
		uint64_t version = gw_catalog_version(s->worker->catalog);

		TRY(gw_site_change_run(s, a, decide, p));
		if (p->awaits)
			TRY(await_nodes(p->d, a, version));
		else if (p->n_indexed)
			TRY(gw_tell_groups(s, a, p->indexed, p->n_indexed));
	} while (p->partial || p->awaits);
	return NULL;
}

struct err *
gw_definitions_apply(
    struct gw_driver *d, struct arena *a, const struct gw_definitions *defs)
{
	struct applying p = {d, .defs = defs};
	struct arena *own = arena_new(a, "definitions");
	struct err *e = apply(&p, own);

	gw_gate_open(&p.gate);
	e = e ? err_copy(a, e) : NULL;
	arena_free(own);
	return e;
}

struct err *
gw_definitions_matter(struct gw_driver *d, struct arena *a,
    const struct gw_definitions *defs, bool *matter)
{
	struct applying p = {d, .defs = defs};
	struct arena *own = arena_new(a, "definitions");
	struct gw_site_change x;
	struct err *e = decode(&p, own);

	gw_site_change_begin(&x, &d->stmt, own);
	if (!e)
		e = plan(&p, &x);
	*matter = !x.ch.nothing;
	e = e ? err_copy(a, e) : NULL;
	arena_free(own);
	return e;
}

/* ---- after the rows ---- */

static struct err *
decide_settled(struct gw_site_change *x, void *arg)
{
	const struct gw_site_position *at = arg;

	x->ch.nothing = !x->site->inconsistent || x->site->era != at->era ||
			at->stamp < (cl_stamp)x->site->position;
	x->site->inconsistent = false;
	return NULL;
}

struct err *
gw_definitions_settle(struct gw_driver *d, struct arena *a)
{
	if (!cl_site_of(gw_catalog_now(d->worker->catalog))->inconsistent)
		return NULL;
	return gw_site_change_run(&d->stmt, a, decide_settled, &d->position);
}

struct publishing {
	uint32_t era;
	struct cl_pending record;
};

static struct err *
decide_published(struct gw_site_change *x, void *arg)
{
	struct publishing *p = arg;
	struct cl_pending now;
	struct cl_object o;

	TRY(gw_site_expect(x, p->era, x->site->role));
	x->replays = true;
	x->ch.nothing =
	    !cl_pending_find(x->ch.stored, p->record.outcome, &now) ||
	    now.decision;
	if (x->ch.nothing)
		return NULL;
	now.decision = CL_PUBLISHED;
	o = cl_pending_object(x->ch.own, &now);
	cl_ddl_replace(x->ch.ddl, &o);
	return NULL;
}

struct err *
gw_definitions_publish(struct gw_driver *d, struct arena *a)
{
	const struct cl_catalog *c =
	    gw_catalog_retain_now(d->worker->catalog, a);
	struct publishing p = {.era = d->position.era};
	const struct cl_object *o;
	enum gw_outcome outcome;

	for (size_t at = 0; (o = cl_each(c, CL_PENDING, &at));) {
		if (!cl_pending_read(o, &p.record) || !p.record.committing ||
		    p.record.decision)
			continue;
		TRY(gw_outcome_read(&d->stmt, a, p.record.outcome, &outcome));
		if (outcome == GW_OUTCOME_COMMITTED)
			TRY(gw_site_change_run(
			    &d->stmt, a, decide_published, &p));
	}
	return NULL;
}
