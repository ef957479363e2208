#include "cluster/site.h"
#include "cluster/options.h"
#include "cluster/settings.h"

#define NAME_MAX_BYTES 63u

const struct cl_site *
cl_site_of(const struct cl_catalog *c)
{
	static const struct cl_site none;
	const struct cl_cluster *cluster = c ? cl_catalog_cluster(c) : NULL;

	return cluster ? &cluster->site : &none;
}

const char *
cl_site_role_name(uint32_t role)
{
	static const char *const names[CL_SITE_ROLES] = {
	    [CL_SITE_PRIMARY] = "primary",
	    [CL_SITE_STANDBY] = "standby",
	    [CL_SITE_DEMOTING] = "demoting",
	    [CL_SITE_PROMOTING] = "promoting",
	    [CL_SITE_DISPLACED] = "displaced",
	    [CL_SITE_REJOINING] = "rejoining"};

	ASSERT(role < CL_SITE_ROLES);
	return names[role];
}

bool
cl_catalog_is_read_only(const struct cl_catalog *c)
{
	return cl_site_of(c)->role != CL_SITE_PRIMARY ||
	       cl_catalog_is_mirror(c);
}

const uint8_t *
cl_site_archive_id(const struct cl_cluster *cluster)
{
	return cluster->site.archive.len
		   ? (const uint8_t *)cluster->site.archive.p
		   : cluster->id;
}

bool
cl_site_name_is_valid(struct str name)
{
	for (size_t i = 0; i < name.len; i++)
		if (!name.p[i] ||
		    !strchr(
			"abcdefghijklmnopqrstuvwxyz0123456789-_", name.p[i]))
			return false;
	return name.len > 0 && name.len <= NAME_MAX_BYTES;
}

bool
cl_site_is_valid(const struct cl_site *s)
{
	struct cur list = cur_of(s->origins);
	struct cl_origin o;

	while (cl_origin_next(&list, &o))
		continue;
	return cur_done(&list) && s->role < CL_SITE_ROLES &&
	       s->era < CL_SCHEMA_DROPPED && s->position >= 0 &&
	       s->boundary >= 0 && s->promoted_at >= 0 &&
	       (!s->archive.len || s->archive.len == 16) &&
	       (!s->name.len || cl_site_name_is_valid(s->name)) &&
	       s->moves.len % sizeof(uint32_t) == 0 &&
	       (!s->outcome.len || s->outcome.len >= 5);
}

/* ---- the era as a precondition ---- */

struct cl_cond
cl_site_cond(uint32_t era)
{
	static const uint8_t key[] = {0, 0, 0, CL_MARK_SITE};

	return (struct cl_cond){CL_COND_SCHEMA, str_of(key, sizeof key), era};
}

bool
cl_cond_is_site(const struct cl_cond *c)
{
	return c->kind == CL_COND_SCHEMA && str_eq(c->key, cl_site_cond(0).key);
}

const struct cl_cond *
cl_propose_site_cond(const struct cl_propose *m)
{
	return m->n_conds && cl_cond_is_site(m->conds) ? m->conds : NULL;
}

/* ---- shared and local parts of the catalog ---- */

bool
cl_kind_is_local(enum cl_kind kind)
{
	return kind == CL_MEMBER || kind == CL_PLACEMENT || kind == CL_SHARDS ||
	       kind == CL_ENTRY_TABLE || kind == CL_REPLICATION_SLOT;
}

/* A new field of the cluster is local unless it is listed here. */
static void
keep_local_cluster(struct cl_cluster *c, const struct cl_cluster *local)
{
	const struct cl_cluster shared = *c;

	*c = *local;
	c->slots = shared.slots;
	c->level = shared.level;
	c->converting_from = shared.converting_from;
	c->shows_17 = shared.shows_17;
	c->shows_18 = shared.shows_18;
	c->ordered = shared.ordered;
	c->mock_secret = shared.mock_secret;
	c->reuse = shared.reuse;
	c->reuse.horizon = local->reuse.horizon;
	c->reuse.newest.since = local->reuse.newest.since;
	c->reuse.previous.since = local->reuse.previous.since;
}

void
cl_site_keep_local(struct cl_object *o, const struct cl_object *local)
{
	ASSERT(o->kind == local->kind);
	if (o->kind == CL_COUNTER) {
		o->u.counter.next_member = local->u.counter.next_member;
		o->u.counter.next_placement = local->u.counter.next_placement;
		o->u.counter.last_event = local->u.counter.last_event;
		o->u.counter.notified = local->u.counter.notified;
	} else if (o->kind == CL_CLUSTER) {
		keep_local_cluster(&o->u.cluster, &local->u.cluster);
	} else if (o->kind == CL_TABLE) {
		o->u.table.placement = local->u.table.placement;
		o->u.table.goes_to = local->u.table.goes_to;
		o->u.table.origin = local->u.table.origin;
		o->u.table.losses = local->u.table.losses;
	} else if (o->kind == CL_INDEX) {
		o->u.index.built_here = local->u.index.built_here;
	}
}

/* Appends the session parameters of ALTER SYSTEM, or else all other entries. */
static void
put_settings(struct buf *b, struct str list, bool parameters)
{
	struct str rest = list, name, value;

	for (; cl_options_next(&rest, &name, &value); list = rest)
		if (parameters == (!str_has_prefix(name, STR(CL_FORMER_MARK)) &&
				      !conf_rule_find(cl_option_rules,
					  arena_cstr(b->arena, name))))
			buf_put(b, list.p, list.len - rest.len);
}

struct str
cl_site_settings(struct arena *a, struct str primary, struct str local)
{
	struct buf b;

	buf_init(&b, a);
	put_settings(&b, primary, true);
	put_settings(&b, local, false);
	return buf_view(&b);
}

bool
cl_site_differs(
    struct arena *a, const struct cl_object *x, const struct cl_object *y)
{
	struct cl_object aligned;
	struct buf left, right;

	x = x && !x->deleted && !cl_kind_is_local(x->kind) ? x : NULL;
	y = y && !y->deleted && !cl_kind_is_local(y->kind) ? y : NULL;
	if (!x || !y)
		return x != y;
	if (x->kind == CL_CLUSTER &&
	    !str_eq(cl_site_settings(a, x->u.cluster.settings, STR_NONE),
		cl_site_settings(a, y->u.cluster.settings, STR_NONE)))
		return true;
	aligned = *x;
	cl_site_keep_local(&aligned, y);
	buf_init(&left, a);
	buf_init(&right, a);
	cl_object_encode(&left, &aligned);
	cl_object_encode(&right, y);
	return !str_eq(buf_view(&left), buf_view(&right));
}

/* ---- the primary's placements ---- */

struct cl_origin
cl_origin_of(const struct cl_placement *p)
{
	return (struct cl_origin){.id = p->id,
	    .replication = p->kind == CL_PLACE_PINS          ? p->n_pins
			   : p->kind == CL_PLACE_REPLICATION ? p->replication
							     : 0,
	    .plain = p->n_slots && !p->ranged,
	    .zones = p->zones,
	    .leader_zone = p->leader_zone};
}

bool
cl_origins_equal(const struct cl_origin *x, const struct cl_origin *y)
{
	return x->replication == y->replication && x->plain == y->plain &&
	       str_eq(x->zones, y->zones) &&
	       str_eq(x->leader_zone, y->leader_zone);
}

void
cl_origin_put(struct buf *list, const struct cl_origin *o)
{
	buf_le32(list, o->id);
	buf_u8(list, (uint8_t)o->replication);
	buf_u8(list, o->plain);
	buf_lenstr(list, o->zones);
	buf_lenstr(list, o->leader_zone);
}

bool
cl_origin_next(struct cur *list, struct cl_origin *out)
{
	if (!list->left)
		return false;
	out->id = cur_le32(list);
	out->replication = cur_u8(list);
	out->plain = cur_u8(list) != 0;
	out->zones = cur_lenstr(list);
	out->leader_zone = cur_lenstr(list);
	list->bad |= out->replication > CL_COPIES_MAX;
	return cur_ok(list);
}

bool
cl_origin_find(struct str list, uint32_t id, struct cl_origin *out)
{
	for (struct cur c = cur_of(list); cl_origin_next(&c, out);)
		if (out->id == id)
			return true;
	return false;
}
