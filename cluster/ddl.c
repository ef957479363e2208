#include "cluster/ddl.h"

#include "base/map.h"
#include "base/mutate.h"
#include "base/utf8.h"
#include "cluster/adoption.h"
#include "cluster/catalog_kind.h"
#include "cluster/catalog_link.h"
#include "cluster/event_log.h"
#include "cluster/marks.h"
#include "cluster/object_ids.h"
#include "cluster/roles.h"
#include "cluster/row.h"
#include "cluster/shape.h"

#define WRITE_BYTES 32u /* the framing of a write and of its condition */
/* More than a table and all its sequences take. */
#define STAND_INS_MAX (2 * CL_COLUMNS_MAX)

/* No change raises a counter by so much that it would wrap from here. */
#define COUNTER_END 0xff000000u

struct cl_ddl {
	struct arena *arena;
	const struct cl_catalog *catalog;
	struct map *conds;     /* key -> struct cl_cond */
	struct map *writes;    /* key -> struct cl_write */
	struct map *objects;   /* object key -> struct cl_object, as written */
	struct map *temp_keys; /* of temporary objects and their names */
	struct cl_catalog *outcome; /* cached until the next write, or NULL */
	struct cl_id_range *temp_ids;
	size_t bytes;
	struct cl_counter counter;
	bool counted; /* the counter is among the writes */
	bool lacks_object_ids;
	uint32_t stand_ins[2]; /* the last shared and temporary ones, or 0 */
	const char *exhausted; /* what other ids there are no more of */
	struct str predefined; /* a predefined role that it tried to change */
};

struct cl_ddl *
cl_ddl_new(struct arena *a, struct cl_catalog *c)
{
	struct cl_ddl *d = NEW(a, struct cl_ddl);

	d->arena = a;
	d->catalog = cl_catalog_ref(c);
	arena_cleanup(a, cl_catalog_unref_ev, c);
	d->conds = map_new(a);
	d->writes = map_new(a);
	d->objects = map_new(a);
	d->temp_keys = map_new(a);
	return d;
}

/* ---- conditions and writes ---- */

static struct str
object_key(struct cl_ddl *d, enum cl_kind kind, uint32_t id)
{
	struct buf b;

	buf_init(&b, d->arena);
	cl_object_key(&b, kind, id);
	if (cl_id_is_temp(id))
		map_put(d->temp_keys, buf_view(&b), d);
	return buf_view(&b);
}

static struct str
name_key(struct cl_ddl *d, enum cl_kind kind, uint32_t parent, struct str name)
{
	struct buf b;

	buf_init(&b, d->arena);
	cl_name_key(&b, kind, parent, name);
	if (cl_id_is_temp(parent))
		map_put(d->temp_keys, buf_view(&b), d);
	return buf_view(&b);
}

/* A key that this change already writes is covered by the condition that came
 * with the first write. */
static void
add_cond(struct cl_ddl *d, enum cl_cond_kind kind, struct str key, cl_stamp s)
{
	struct cl_cond *c;

	if (map_get(d->conds, key) || map_get(d->writes, key))
		return;
	c = NEW(d->arena, struct cl_cond);
	*c = (struct cl_cond){(uint8_t)kind, key, s};
	map_put(d->conds, key, c);
}

static void
add_write(
    struct cl_ddl *d, enum cl_write_kind kind, struct str key, struct str value)
{
	struct cl_write *w = NEW(d->arena, struct cl_write);
	const struct cl_write *old = map_get(d->writes, key);

	d->outcome = NULL;
	d->bytes += value.len;
	if (old)
		d->bytes -= old->value.len;
	else
		d->bytes += WRITE_BYTES + 2 * key.len;
	*w = (struct cl_write){(uint8_t)kind, key, value};
	map_put(d->writes, key, w);
}

/* What this change itself brought in was never there. */
static void
delete_key(struct cl_ddl *d, struct str key)
{
	const struct cl_cond *c = map_get(d->conds, key);

	d->outcome = NULL;
	map_del(d->objects, key);
	if (c && c->kind == CL_COND_ABSENT) {
		map_del(d->conds, key);
		map_del(d->writes, key);
		return;
	}
	add_write(d, CL_WRITE_DELETE, key, STR_NONE);
}

static void
put_object(struct cl_ddl *d, struct str key, const struct cl_object *o)
{
	struct cl_object *copy = NEW(d->arena, struct cl_object);
	struct cl_object_change change;
	struct buf b;
	struct err *e;

	cl_change_of(d->arena, o, &change);
	e = cl_change_object(d->arena, &change, copy);
	ASSERT(!e);
	map_put(d->objects, key, copy);
	buf_init(&b, d->arena);
	cl_object_row(&b, copy);
	add_write(d, CL_WRITE_PUT, key, buf_view(&b));
}

static void
put_name(struct cl_ddl *d, const struct cl_object *o)
{
	uint32_t parent;
	struct str name, key;
	struct buf b;

	if (!cl_object_name(o, &parent, &name))
		return;
	key = name_key(d, o->kind, parent, name);
	add_cond(d, CL_COND_ABSENT, key, 0);
	buf_init(&b, d->arena);
	cl_name_row(&b, o->id);
	add_write(d, CL_WRITE_PUT, key, buf_view(&b));
}

static void
delete_name(struct cl_ddl *d, const struct cl_object *o)
{
	uint32_t parent;
	struct str name;

	if (cl_object_name(o, &parent, &name))
		delete_key(d, name_key(d, o->kind, parent, name));
}

static bool
same_name(const struct cl_object *a, const struct cl_object *b)
{
	uint32_t pa, pb;
	struct str na, nb;

	(void)cl_object_name(a, &pa, &na);
	(void)cl_object_name(b, &pb, &nb);
	return pa == pb && str_eq(na, nb);
}

/* As this change has it so far, else as the snapshot has it. */
static const struct cl_object *
current(struct cl_ddl *d, struct str key, enum cl_kind kind, uint32_t id)
{
	const struct cl_object *o = map_get(d->objects, key);

	if (!o)
		o = cl_find(d->catalog, kind, id);
	ASSERT(o);
	return o;
}

/* ---- the statements ---- */

void
cl_ddl_require(struct cl_ddl *d, enum cl_kind kind, uint32_t id)
{
	struct str key = object_key(d, kind, id);

	if (kind == CL_ROLE && cl_predefined_role(id))
		return;
	add_cond(d, CL_COND_STAMP, key, current(d, key, kind, id)->stamp);
}

void
cl_ddl_create(struct cl_ddl *d, const struct cl_object *o)
{
	struct str key = object_key(d, o->kind, o->id);

	ASSERT(!cl_find(d->catalog, o->kind, o->id));
	add_cond(d, CL_COND_ABSENT, key, 0);
	put_object(d, key, o);
	put_name(d, o);
}

void
cl_ddl_replace(struct cl_ddl *d, const struct cl_object *o)
{
	struct str key = object_key(d, o->kind, o->id);
	const struct cl_object *old = current(d, key, o->kind, o->id);
	bool renamed = !same_name(old, o);

	if (o->kind == CL_ROLE && cl_predefined_role(o->id)) {
		d->predefined = old->u.role.name;
		return;
	}
	add_cond(d, CL_COND_STAMP, key, old->stamp);
	if (renamed)
		delete_name(d, old);
	put_object(d, key, o);
	if (renamed)
		put_name(d, o);
}

void
cl_ddl_drop(struct cl_ddl *d, enum cl_kind kind, uint32_t id)
{
	struct str key = object_key(d, kind, id);
	const struct cl_object *old = current(d, key, kind, id);

	if (kind == CL_DATABASE || kind == CL_SCHEMA || kind == CL_ROLE ||
	    kind == CL_SEQUENCE)
		cl_ddl_require(d, CL_COUNTER, 0);
	add_cond(d, CL_COND_STAMP, key, old->stamp);
	/* Nobody else is to come there. */
	if (kind == CL_TABLE && old->u.table.goes_to &&
	    !cl_table_is_adopted(d->catalog, &old->u.table))
		cl_ddl_drop(d, CL_PLACEMENT, old->u.table.goes_to);
	delete_key(d, key);
	delete_name(d, old);
}

const struct cl_object *
cl_ddl_find(struct cl_ddl *d, enum cl_kind kind, uint32_t id)
{
	struct str key = object_key(d, kind, id);

	return map_get(d->writes, key) ? map_get(d->objects, key)
				       : cl_find(d->catalog, kind, id);
}

bool
cl_ddl_named(struct cl_ddl *d, uint32_t schema, struct str name)
{
	const struct cl_write *w =
	    map_get(d->writes, name_key(d, CL_TABLE, schema, name));

	return w ? w->kind == CL_WRITE_PUT
		 : cl_find_relation(d->catalog, schema, name) != NULL;
}

/* ---- the outcome ---- */

/* What the change writes or deletes: everything, or the temporary part. */
static const struct cl_object **
changed_objects(struct cl_ddl *d, bool only_temp, size_t *n)
{
	const struct cl_object **changed =
	    NEW_N(d->arena, const struct cl_object *, map_count(d->writes) + 1);
	size_t at = 0;
	struct str key;
	void *v;

	*n = 0;
	while (map_next(d->writes, &at, &key, &v)) {
		const struct cl_write *w = v;
		const struct cl_object *o = map_get(d->objects, key);
		struct cl_object *gone;

		if (only_temp && !map_get(d->temp_keys, key))
			continue;
		if (!o && w->kind == CL_WRITE_DELETE) {
			o = gone = NEW(d->arena, struct cl_object);
			gone->deleted = true;
			if (!cl_object_key_read(key, &gone->kind, &gone->id))
				continue;
		}
		if (o)
			changed[(*n)++] = o;
	}
	return changed;
}

struct cl_catalog *
cl_ddl_outcome(struct cl_ddl *d)
{
	const struct cl_object **changed;
	size_t n;

	if (d->outcome)
		return d->outcome;
	changed = changed_objects(d, false, &n);
	d->outcome = cl_catalog_apply(
	    d->catalog, cl_catalog_version(d->catalog), changed, n);
	arena_cleanup(d->arena, cl_catalog_unref_ev, d->outcome);
	return d->outcome;
}

const struct cl_object **
cl_ddl_objects(struct cl_ddl *d, size_t *n)
{
	return changed_objects(d, false, n);
}

const struct cl_object **
cl_ddl_temp_objects(struct cl_ddl *d, size_t *n)
{
	return changed_objects(d, true, n);
}

bool
cl_ddl_only_temp(const struct cl_ddl *d)
{
	size_t at = 0;
	struct str key;
	void *v;

	while (map_next(d->writes, &at, &key, &v))
		if (!map_get(d->temp_keys, key))
			return false;
	return map_count(d->writes) > 0;
}

/* ---- copies ---- */

bool
cl_ddl_follow(struct cl_ddl *d)
{
	const struct cl_catalog *c = cl_ddl_outcome(d);
	const struct cl_object *now;
	bool moves = false;
	size_t at = 0;

	if (!cl_has_level(c, CL_FEATURE_MOVES))
		return false;
	/* A table that is about to leave needs the members where it is, and
	 * takes a placement's id. */
	cl_ddl_require(d, CL_COUNTER, 0);
	cl_ddl_require(d, CL_CLUSTER, 0);
	while ((now = cl_each(c, CL_PLACEMENT, &at))) {
		struct cl_object o = *now;

		/* Its choice depends on where the older ones are going. */
		if (!cl_placement_follow(
			d->arena, cl_ddl_outcome(d), &o.u.placement))
			continue;
		cl_ddl_replace(d, &o);
		moves = true;
	}
	return moves;
}

bool
cl_ddl_split(
    struct cl_ddl *d, const struct cl_object *placement, uint32_t groups)
{
	struct cl_object o = *placement;

	if (!cl_placement_want_groups(
		cl_ddl_outcome(d), &o.u.placement, groups))
		return false;
	/* A table that starts to leave the placement takes an id. */
	cl_ddl_require(d, CL_COUNTER, 0);
	cl_ddl_replace(d, &o);
	return true;
}

bool
cl_ddl_spread(struct cl_ddl *d)
{
	const struct cl_catalog *c = cl_ddl_outcome(d);
	const struct cl_object *o;
	bool some = false;
	size_t at = 0;

	while ((o = cl_each(c, CL_PLACEMENT, &at))) {
		uint32_t groups =
		    o->u.placement.ranged
			? cl_placement_groups_needed(c, &o->u.placement)
			: 0;

		if (groups > cl_hash_groups(&o->u.placement))
			some |= cl_ddl_split(d, o, groups);
	}
	return some;
}

void
cl_ddl_members(struct cl_ddl *d)
{
	const struct cl_object *now = cl_find(cl_ddl_outcome(d), CL_CLUSTER, 0);

	cl_ddl_replace(d, now);
}

/* ---- ids ---- */

/* A mutation: the first id behind all that are taken now. */
static uint32_t
reused_id(const struct cl_catalog *c)
{
	uint32_t id = CL_ID_FIRST;

	for (enum cl_kind k = CL_ROLE; k <= CL_TYPE; k++) {
		const struct cl_object *o;
		size_t at = 0;

		/* A table's id is followed by those of its types and key. */
		while ((o = cl_each(c, k, &at)) != NULL)
			id = o->id >= id ? o->id + 4 : id;
	}
	return id;
}

static struct cl_counter *
counter(struct cl_ddl *d)
{
	if (!d->counted) {
		const struct cl_object *o = cl_find(d->catalog, CL_COUNTER, 0);

		ASSERT(o);
		d->counter = o->u.counter;
		if (mutate("ids_reused"))
			d->counter.next_id = reused_id(d->catalog);
		d->counted = true;
		cl_ddl_require(d, CL_COUNTER, 0);
	}
	return &d->counter;
}

void
cl_ddl_in_turn(struct cl_ddl *d)
{
	(void)counter(d);
}

void
cl_ddl_out_of_turn(struct cl_ddl *d)
{
	ASSERT(!d->counted);
	map_del(d->conds, object_key(d, CL_COUNTER, 0));
}

static uint32_t
take(struct cl_ddl *d, uint32_t *next, uint32_t end, uint32_t n,
    const char *what)
{
	uint32_t first = *next;

	if (first > end || n > end - first) {
		d->exhausted = what;
		return 0;
	}
	*next = first + n;
	return first;
}

static bool
is_in_use(struct cl_ddl *d, uint32_t id)
{
	size_t at = 0, row_at = 0;

	CL_EACH_KIND (kind)
		if (cl_ddl_find(d, kind, id))
			return true;
	return cl_linked(d->catalog, CL_LINK_OID, id, &at) ||
	       cl_linked(d->catalog, CL_LINK_ROW_TYPE, id, &row_at);
}

/* Returns n ids that no object has, for a change that is going to fail. */
static uint32_t
stand_ins(struct cl_ddl *d, bool temporary, uint32_t n)
{
	uint32_t *last = &d->stand_ins[temporary];

	if (n > STAND_INS_MAX)
		return 0;
	if (!*last)
		*last = temporary ? CL_SCHEMA_TEMP : CL_ID_FIRST;
	for (uint32_t found = 0; found < n;)
		found = is_in_use(d, ++*last) ? 0 : found + 1;
	return *last - n + 1;
}

uint32_t
cl_ddl_ids(struct cl_ddl *d, uint32_t n)
{
	struct cl_counter *k = counter(d);
	uint32_t first =
	    n ? cl_ids_take(k, cl_id_reuse_of(d->catalog), n) : k->next_id;

	d->lacks_object_ids |= !first;
	return first ? first : stand_ins(d, false, n);
}

uint32_t
cl_ddl_lap(struct cl_ddl *d)
{
	return counter(d)->lap;
}

uint32_t
cl_ddl_skip_ids(struct cl_ddl *d, uint32_t n)
{
	return cl_ids_skip(counter(d), cl_id_reuse_of(d->catalog), n);
}

/* Groups store a fence among their schema versions. */
uint32_t
cl_ddl_fences(struct cl_ddl *d, uint32_t n)
{
	return take(d, &counter(d)->next_id, CL_SCHEMA_DROPPED, n, "fence");
}

void
cl_ddl_take_as(struct cl_ddl *d, const struct cl_counter *to)
{
	const struct cl_counter *from =
	    &cl_find(d->catalog, CL_COUNTER, 0)->u.counter;
	struct cl_counter *k = counter(d);

	ASSERT(to->next_member == from->next_member);
	ASSERT(k->lap == from->lap && k->lap_next == from->lap_next);
	k->next_id = to->next_id;
	k->lap = to->lap;
	k->lap_next = to->lap_next;
	k->next_placement = to->next_placement;
}

void
cl_ddl_follow_ids(struct cl_ddl *d, const struct cl_counter *to)
{
	struct cl_counter *k = counter(d);

	k->next_id = to->next_id;
	k->lap = to->lap;
	k->lap_next = to->lap_next;
}

bool
cl_ddl_has_writes(const struct cl_ddl *d)
{
	return d->counted || map_count(d->writes) > 0;
}

void
cl_ddl_allow_temp(struct cl_ddl *d, struct cl_id_range *free)
{
	d->temp_ids = free;
}

uint32_t
cl_ddl_ids_in(struct cl_ddl *d, uint32_t parent, uint32_t n)
{
	uint32_t first;

	if (!cl_id_is_temp(parent))
		return cl_ddl_ids(d, n);
	ASSERT(d->temp_ids);
	first = take(
	    d, &d->temp_ids->first, d->temp_ids->end, n, "temporary object");
	return first ? first : stand_ins(d, true, n);
}

uint32_t
cl_ddl_member_id(struct cl_ddl *d)
{
	return take(d, &counter(d)->next_member, CL_ID_TEMP, 1, "member");
}

uint32_t
cl_ddl_placement_ids(struct cl_ddl *d, uint32_t n)
{
	return take(d, &counter(d)->next_placement, CL_ID_TEMP, n, "placement");
}

/* ---- the event log ---- */

static struct str
event_key(struct cl_ddl *d, int64_t number)
{
	struct buf b;

	buf_init(&b, d->arena);
	cl_event_key(&b, number);
	return buf_view(&b);
}

void
cl_ddl_unlog(struct cl_ddl *d, int64_t number)
{
	add_write(d, CL_WRITE_DELETE, event_key(d, number), STR_NONE);
}

/* The level cannot be lowered again, so no condition needs to protect it. */
int64_t
cl_ddl_log(struct cl_ddl *d, const struct cl_logged_event *e)
{
	const struct cl_object *cluster = cl_ddl_find(d, CL_CLUSTER, 0);
	int64_t number;
	struct buf row;

	if (!cluster || cluster->u.cluster.level < CL_FEATURE_EVENT_LOG)
		return 0;
	number = ++counter(d)->last_event;
	buf_init(&row, d->arena);
	cl_event_row(&row, e);
	add_write(d, CL_WRITE_PUT, event_key(d, number), buf_view(&row));
	if (number > CL_EVENTS_KEPT)
		cl_ddl_unlog(d, number - CL_EVENTS_KEPT);
	return number;
}

static const char *
member_change(const struct cl_object *old, const struct cl_object *o)
{
	if (!old)
		return "NODE JOINED";
	if (o->deleted)
		return "NODE REMOVED";
	if (o->u.member.dead == old->u.member.dead)
		return NULL;
	return o->u.member.dead ? "NODE DEAD" : "NODE RETURNED";
}

void
cl_ddl_log_members(struct cl_ddl *d)
{
	size_t n;
	const struct cl_object **changed = cl_ddl_objects(d, &n);

	for (size_t i = 0; i < n; i++) {
		const struct cl_object *o = changed[i], *old;
		struct cl_logged_event e = {.category = CL_EVENT_MEMBERSHIP};
		const struct cl_member *m;
		const char *change;
		char *name;

		if (o->kind != CL_MEMBER)
			continue;
		old = cl_find(d->catalog, CL_MEMBER, o->id);
		change = member_change(old, o);
		if (!change)
			continue;
		m = &(old ? old : o)->u.member;
		name = arena_printf(d->arena, "node %.*s at %.*s",
		    STR_FMT(m->alias), STR_FMT(m->addr));
		e.command = str_c(change);
		e.objects = utf8_clip(
		    utf8_repair(name, strlen(name)), CL_EVENT_TEXT_MAX);
		(void)cl_ddl_log(d, &e);
	}
}

/* ---- the proposal ---- */

size_t
cl_ddl_bytes(const struct cl_ddl *d)
{
	return d->bytes;
}

static void
put_counter(struct cl_ddl *d)
{
	struct cl_object o = {.kind = CL_COUNTER};

	if (!d->counted)
		return;
	o.u.counter = d->counter;
	put_object(d, object_key(d, CL_COUNTER, 0), &o);
}

/* Epoch of the catalog group; 1 in a snapshot that does not say. */
static uint32_t
catalog_epoch(const struct cl_catalog *c)
{
	const struct cl_placement *p =
	    cl_catalog_placement(c, CL_PLACEMENT_CATALOG);

	return p && p->n_slots ? p->slots[0].epoch : 1;
}

struct str
cl_ddl_lagging(struct cl_ddl *d, uint32_t level)
{
	const struct cl_object *o;
	struct buf b;
	size_t at = 0;

	buf_init(&b, d->arena);
	while ((o = cl_each(d->catalog, CL_MEMBER, &at))) {
		cl_ddl_require(d, CL_MEMBER, o->id);
		if (o->u.member.level < level)
			buf_printf(&b, "%s\"%.*s\"", b.len ? ", " : "",
			    STR_FMT(o->u.member.alias));
	}
	return buf_view(&b);
}

/* Members whose build is too old, or how to go on without any. */
static struct err *
level_error(struct cl_ddl *d, uint32_t need, uint32_t level)
{
	struct err *e = ERR(d->arena, ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE,
	    "this needs feature level %u, and the cluster is at level %u", need,
	    level);
	struct str old = cl_ddl_lagging(d, CL_FEATURE_LEVEL);

	if (!old.len)
		return err_hint(e, "Use ALTER CLUSTER SET FEATURE LEVEL %d.",
		    CL_FEATURE_LEVEL);
	return err_hint(err_detail(e, "These nodes run an older release: %.*s.",
			    STR_FMT(old)),
	    "Upgrade those nodes, and then use ALTER CLUSTER SET FEATURE LEVEL "
	    "%d.",
	    CL_FEATURE_LEVEL);
}

struct err *
cl_ddl_need(struct cl_ddl *d, uint32_t level)
{
	const struct cl_cluster *c = cl_catalog_cluster(d->catalog);

	cl_ddl_require(d, CL_CLUSTER, 0);
	/* The change itself may raise the level. */
	if (cl_ddl_find(d, CL_CLUSTER, 0)->u.cluster.level >= level)
		return NULL;
	return c->level < level
		   ? level_error(d, CL_RELEASED_LEVEL(level), c->level)
		   : NULL;
}

/* Whoever lowers the level looks at all objects. */
static struct err *
check_level(struct cl_ddl *d)
{
	const struct cl_object *cluster = cl_find(d->catalog, CL_CLUSTER, 0);
	struct str key;
	size_t at = 0;
	void *v;

	while (cluster && map_next(d->objects, &at, &key, &v)) {
		const struct cl_object *o = v;
		/* cl_ddl_log has checked the level for the counter, and a lap
		 * needs the cluster's. */
		uint32_t need = o->kind == CL_COUNTER ? 1 : cl_object_level(o);

		if (need > 1 && !map_get(d->temp_keys, key))
			TRY(cl_ddl_need(d, need));
	}
	return NULL;
}

/* Returns the name of a counter of the object that has reached its end, or
 * NULL. */
static const char *
spent_counter(const struct cl_object *o)
{
	const struct cl_placement *p = &o->u.placement;

	if (o->kind == CL_SUBSCRIPTION)
		return o->u.subscription.last_serial >= COUNTER_END
			   ? "serials for its tables"
			   : NULL;
	if (o->kind != CL_PLACEMENT)
		return NULL;
	for (uint32_t i = 0; i < p->n_slots; i++)
		if (p->slots[i].epoch >= COUNTER_END)
			return "epochs for a group";
	return p->adoptions.begun >= COUNTER_END ? "transfer numbers" : NULL;
}

/* Groups give the higher schema versions other meanings (marks.h). */
static struct err *
check_counters(struct cl_ddl *d)
{
	struct str key;
	void *v;

	for (size_t at = 0; map_next(d->objects, &at, &key, &v);) {
		const struct cl_object *o = v;
		const char *spent = spent_counter(o);

		if (spent)
			return ERR(d->arena, ERRCODE_PROGRAM_LIMIT_EXCEEDED,
			    "%s %u has no %s left",
			    o->kind == CL_PLACEMENT ? "placement"
						    : "subscription",
			    o->id, spent);
		if (o->kind == CL_TABLE &&
		    o->u.table.version >= CL_SCHEMA_DROPPED)
			return err_hint(
			    ERR(d->arena, ERRCODE_PROGRAM_LIMIT_EXCEEDED,
				"table \"%.*s\" has had too many schema "
				"changes",
				STR_FMT(o->u.table.name)),
			    "Copy its rows into a new table.");
	}
	return NULL;
}

static struct err *
no_ids_error(struct arena *a, const struct cl_catalog *c)
{
	const struct cl_cluster *cluster = cl_catalog_cluster(c);
	struct err *e = ERR(a, ERRCODE_PROGRAM_LIMIT_EXCEEDED,
	    "the cluster has no object ids left");

	if (cluster && cluster->level < CL_FEATURE_ID_REUSE)
		return err_hint(e,
		    "From feature level %u on, the ids of dropped objects are "
		    "reused. Use ALTER CLUSTER SET FEATURE LEVEL.",
		    CL_FEATURE_ID_REUSE);
	return err_hint(e,
	    "The ids of dropped objects are being prepared for reuse. Retry "
	    "later. The log of the catalog leader says what it waits for.");
}

struct err *
cl_ddl_propose(struct cl_ddl *d, struct cl_propose *p)
{
	struct str key;
	size_t at = 0;
	void *v;

	if (d->lacks_object_ids)
		return no_ids_error(d->arena, d->catalog);
	if (d->exhausted)
		return ERR(d->arena, ERRCODE_PROGRAM_LIMIT_EXCEEDED,
		    "the cluster has no %s ids left", d->exhausted);
	if (d->predefined.len)
		return ERR(d->arena, ERRCODE_FEATURE_NOT_SUPPORTED,
		    "changing the predefined role \"%.*s\" is not supported",
		    STR_FMT(d->predefined));
	TRY(check_counters(d));
	TRY(check_level(d));
	put_counter(d);
	p->placement = CL_PLACEMENT_CATALOG;
	p->slot = 0;
	p->epoch = catalog_epoch(d->catalog);
	p->n_conds = p->n_writes = 0;
	p->conds = NEW_N(d->arena, struct cl_cond, map_count(d->conds) + 1);
	p->writes = NEW_N(d->arena, struct cl_write, map_count(d->writes) + 1);
	while (map_next(d->conds, &at, &key, &v))
		if (!map_get(d->temp_keys, key))
			p->conds[p->n_conds++] = *(struct cl_cond *)v;
	at = 0;
	while (map_next(d->writes, &at, &key, &v)) {
		const struct cl_write *w = v;

		if (!map_get(d->temp_keys, key))
			p->writes[p->n_writes++] = *w;
		if (w->value.len > CL_VALUE_MAX || w->key.len > CL_KEY_MAX)
			return ERR(d->arena, ERRCODE_PROGRAM_LIMIT_EXCEEDED,
			    "a catalog object of %zu bytes is larger than %u",
			    w->value.len, CL_VALUE_MAX);
	}
	return NULL;
}
