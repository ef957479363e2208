#include "storage/member/restore_catalog.h"

#include <xxhash.h>

#include "base/log_text.h"
#include "cluster/key.h"
#include "cluster/loss.h"
#include "cluster/row.h"
#include "cluster/site.h"
#include "storage/member/restore_layout.h"

#define LOGGED_MAX 1100u /* bytes of a name or a list of aliases */

static bool
is_standby(const struct st_restored_catalog *r)
{
	return r->conf->standby && *r->conf->standby;
}

/* Aliases of the old nodes, and the tokens with which they joined. A standby
 * leaves out the primary's slots too. */
static bool
is_dropped_name(const struct st_restored_catalog *r, struct str key)
{
	struct cur c = cur_of(str_skip(key, CL_KEY_PREFIX));
	struct cl_key_head head;
	int64_t kind;

	return cl_key_read_head(&c, CL_KEY_ASC, &head) && !head.null &&
	       cl_key_read_int(&c, CL_KEY_ASC, &kind) &&
	       (kind == CL_MEMBER ||
		   (kind == CL_REPLICATION_SLOT && is_standby(r)));
}

static void
add_row(struct st_restored_catalog *r, struct str key, struct str value)
{
	r->rows = arena_more(
	    r->arena, r->rows, r->n_rows, &r->cap_rows, sizeof *r->rows);
	r->rows[r->n_rows++] = (struct cl_row){.key = arena_str(r->arena, key),
	    .value = arena_str(r->arena, value)};
}

static void
add_object(struct st_restored_catalog *r, const struct cl_object *o)
{
	struct cl_object *own = arena_dup(r->arena, o, sizeof *o);

	own->version = ST_RESTORED_INDEX;
	r->objects = arena_more(
	    r->arena, r->objects, r->n, &r->cap, sizeof(struct cl_object *));
	r->objects[r->n++] = own;
}

struct err *
st_restored_catalog_add(
    struct st_restored_catalog *r, struct str key, struct str value)
{
	struct cur prefix = cur_of(key);
	struct cl_object o = {0};

	if (cur_be32(&prefix) == CL_TABLE_OBJECTS) {
		TRY(cl_object_row_read(r->arena, key, value, &o));
		add_object(r, &o);
	} else if (!is_dropped_name(r, key)) {
		add_row(r, key, value);
	}
	return NULL;
}

/* Applies the collected objects to `base`, and starts a new collection. */
static const struct cl_catalog *
apply(struct st_restored_catalog *r, const struct cl_catalog *base)
{
	struct cl_catalog *c =
	    cl_catalog_apply(base, ST_RESTORED_INDEX, r->objects, r->n);

	cl_catalog_keep(c, r->arena);
	r->objects = NULL;
	r->n = r->cap = 0;
	return c;
}

static void
replace(struct st_restored_catalog *r, struct cl_object o)
{
	o.stamp = r->stamp;
	add_object(r, &o);
}

static void
drop(struct st_restored_catalog *r, const struct cl_object *o)
{
	replace(r,
	    (struct cl_object){.kind = o->kind, .id = o->id, .deleted = true});
}

/* ---- the cluster and its nodes ---- */

static void
replace_members(struct st_restored_catalog *r, const struct cl_catalog *old)
{
	struct cl_object counter = *cl_find(old, CL_COUNTER, 0);
	const struct cl_object *o;
	size_t at = 0;

	counter.u.counter.next_member = r->nodes->n + 1;
	replace(r, counter);
	while ((o = cl_each(old, CL_MEMBER, &at)))
		if (o->id > r->nodes->n)
			drop(r, o);
	for (uint32_t i = 0; i < r->nodes->n; i++)
		replace(r, (struct cl_object){.kind = CL_MEMBER,
			       .id = i + 1,
			       .u.member = r->nodes->list[i]});
}

/* Nodes that differ in their input or their layout get different ids, and so
 * refuse each other. */
static void
derive_id(struct st_restored_catalog *r)
{
	static const enum cl_kind kinds[] = {
	    CL_CLUSTER, CL_MEMBER, CL_PLACEMENT, CL_SHARDS};
	const struct cl_object *o;
	XXH128_canonical_t id;
	struct buf b;

	buf_init(&b, r->arena);
	buf_lenstr(&b, r->nodes->label);
	buf_le64(&b, r->stamp);
	if (r->cut)
		cl_omissions_put(&b, cl_cut_omitted(r->cut));
	for (size_t i = 0; i < sizeof kinds / sizeof *kinds; i++)
		for (size_t at = 0; (o = cl_each(r->catalog, kinds[i], &at));) {
			struct buf row;

			buf_init(&row, r->arena);
			cl_object_row(&row, o);
			buf_le32(&b, o->id);
			buf_lenstr(&b, buf_view(&row));
		}
	XXH128_canonicalFromHash(&id, XXH3_128bits(b.p, b.len));
	memcpy(r->cluster, id.digest, sizeof r->cluster);
}

static void
replace_id(struct st_restored_catalog *r)
{
	struct cl_object cluster = *cl_find(r->catalog, CL_CLUSTER, 0);

	if (r->nodes->n > 1)
		derive_id(r);
	else
		world_random(r->world, r->cluster, sizeof r->cluster);
	memcpy(cluster.u.cluster.id, r->cluster, sizeof r->cluster);
	cluster.u.cluster.reuse.horizon = 0; /* catalog versions start again */
	replace(r, cluster);
	r->catalog = apply(r, r->catalog);
}

/* ---- tables and placements ---- */

static void
log_unpinned(const struct st_restored_catalog *r, const struct cl_catalog *old,
    const struct cl_table *t, const struct cl_placement *p)
{
	struct buf nodes, fields;

	buf_init(&nodes, r->arena);
	buf_init(&fields, r->arena);
	for (uint32_t i = 0; i < p->n_pins; i++) {
		const struct cl_object *node =
		    cl_find(old, CL_MEMBER, p->pins[i]);

		buf_str(&nodes, i ? STR(",") : STR(""));
		buf_str(&nodes, node ? node->u.member.alias : STR("?"));
	}
	log_put_text(&fields, "table", t->name, LOGGED_MAX);
	log_put_text(&fields, "former_nodes", buf_view(&nodes), LOGGED_MAX);
	buf_printf(&fields, " replication=%u", p->n_pins);
	log_always(r->world, "restore", "table_unpinned", &fields);
}

/* A table that was passing to other groups arrives there: all rows are here. */
static struct err *
settle_tables(struct st_restored_catalog *r, const struct cl_catalog *old)
{
	const struct cl_object *o;
	size_t at = 0;

	while ((o = cl_each(old, CL_TABLE, &at))) {
		const struct cl_table *t = &o->u.table;
		const struct cl_placement *p = cl_table_destination(old, t);
		struct cl_object arrived = *o;
		uint32_t pins[CL_COPIES_MAX];

		if (!p || p->id == CL_PLACEMENT_CATALOG)
			return ERR(r->arena, ERRCODE_DATA_CORRUPTED,
			    "table \"%.*s\" of the backup has no placement",
			    STR_FMT(t->name));
		if (p->kind == CL_PLACE_PINS &&
		    !st_restore_pins(r->nodes, old, p, pins))
			log_unpinned(r, old, t, p);
		arrived.u.table.origin =
		    is_standby(r) ? cl_origin_number(t) : 0;
		if (!t->goes_to && arrived.u.table.origin == t->origin)
			continue;
		arrived.u.table.placement = p->id;
		arrived.u.table.goes_to = 0;
		replace(r, arrived);
	}
	return NULL;
}

/* Keys of a ranged placement do not depend on its groups. So it starts again
 * with the fewest groups, and splits as the new cluster needs. */
static uint32_t
groups_of(const struct cl_cluster *cluster, const struct cl_placement *p)
{
	if (!p->ranged || !p->n_slots)
		return p->n_slots;
	if (cluster->min_groups > cluster->slots)
		return cluster->slots;
	return cluster->min_groups ? cluster->min_groups : 1;
}

/* Only the wish and the layout of keys stay; no move, split or adoption. */
static void
replace_placement(struct st_restored_catalog *r, const struct cl_catalog *old,
    const struct cl_placement *was)
{
	static const uint32_t own = ST_RESTORED_MEMBER;
	struct cl_placement p = cl_placement_options(was);
	uint32_t *pins = NEW_N(r->arena, uint32_t, CL_COPIES_MAX);
	struct cl_slot_map *slots;

	p.id = was->id;
	p.n_slots = groups_of(cl_catalog_cluster(old), was);
	p.ranged = was->ranged;
	p.lost = cl_losses_anywhere(r->arena, old, was);
	slots = NEW_N(r->arena, struct cl_slot_map, p.n_slots + 1);
	for (uint32_t i = 0; i < p.n_slots; i++)
		slots[i] =
		    (struct cl_slot_map){.epoch = 1, .n = 1, .members = {own}};
	p.slots = p.n_slots ? slots : NULL;
	if (p.kind == CL_PLACE_PINS && p.id == CL_PLACEMENT_CATALOG) {
		p.n_pins = 1;
		p.pins = &own;
	} else if (p.kind == CL_PLACE_PINS &&
		   st_restore_pins(r->nodes, old, was, pins)) {
		cl_placement_pin(&p, pins, was->n_pins);
	} else if (p.kind == CL_PLACE_PINS) {
		p.kind = CL_PLACE_REPLICATION;
		p.replication = was->n_pins;
		p.n_pins = 0;
		p.pins = NULL;
	}
	replace(r, (struct cl_object){
		       .kind = CL_PLACEMENT, .id = p.id, .u.placement = p});
}

/* `now` has the tables where they stay. */
static void
replace_placements(struct st_restored_catalog *r, const struct cl_catalog *old,
    const struct cl_catalog *now)
{
	const struct cl_object *o;
	size_t at = 0;

	while ((o = cl_each(old, CL_PLACEMENT, &at)))
		if (o->id <= CL_PLACEMENT_DEFAULT ||
		    cl_placement_tables(now, o->id))
			replace_placement(r, old, &o->u.placement);
		else
			drop(r, o);
}

static void
replace_ev(void *arg, struct cl_object o)
{
	replace(arg, o);
}

/* So far the first node has all groups. */
static void
spread(struct st_restored_catalog *r, const struct cl_catalog *old)
{
	const struct cl_catalog *alone = r->catalog;
	struct st_layout *l = st_layout_new(r, old, alone);
	const struct cl_object *o;

	for (size_t at = 0; (o = cl_each(alone, CL_PLACEMENT, &at));) {
		if (o->id == CL_PLACEMENT_CATALOG || !o->u.placement.n_slots)
			continue;
		st_layout_place(l, r->catalog, o->u.placement, replace_ev, r);
		r->catalog = apply(r, r->catalog);
	}
}

/* ---- a standby ---- */

static struct cl_site
standby_site(struct st_restored_catalog *r, const struct cl_catalog *old)
{
	const struct cl_object *o;
	struct buf origins;

	buf_init(&origins, r->arena);
	for (size_t at = 0; (o = cl_each(old, CL_PLACEMENT, &at));) {
		struct cl_origin origin = cl_origin_of(&o->u.placement);

		if (o->id != CL_PLACEMENT_CATALOG)
			cl_origin_put(&origins, &origin);
	}
	return (struct cl_site){.role = CL_SITE_STANDBY,
	    .era = 1,
	    .position = (int64_t)r->stamp,
	    .max_lag_ms = cl_site_of(old)->max_lag_ms,
	    .name = str_c(r->conf->standby),
	    .archive = str_of(cl_cut_source(r->cut)->cluster, 16),
	    .origins = buf_view(&origins)};
}

/* Any other restored cluster is a primary without an archive. */
static void
replace_site(struct st_restored_catalog *r, const struct cl_catalog *old)
{
	struct cl_object cluster = *cl_find(old, CL_CLUSTER, 0);
	const struct cl_object *o;

	cluster.u.cluster.site =
	    is_standby(r) ? standby_site(r, old) : (struct cl_site){0};
	replace(r, cluster);
	for (size_t at = 0;
	     is_standby(r) && (o = cl_each(old, CL_REPLICATION_SLOT, &at));)
		drop(r, o);
}

static struct err *
check_standby_level(struct st_restored_catalog *r, const struct cl_catalog *old)
{
	if (!is_standby(r) || cl_has_level(old, CL_FEATURE_STANDBY))
		return NULL;
	return err_hint(
	    ERR(r->arena, ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE,
		"a standby needs a primary at feature level %u, and the "
		"archive is at level %u",
		CL_FEATURE_STANDBY, cl_catalog_cluster(old)->level),
	    "Upgrade the primary, and use ALTER CLUSTER SET FEATURE LEVEL.");
}

/* ---- as rows ---- */

static void
put_row(struct st_restored_catalog *r, struct buf *key, struct buf *value,
    cl_stamp stamp)
{
	cl_row_set_stamp(value->p, stamp);
	add_row(r, buf_view(key), buf_view(value));
	key->len = value->len = 0;
}

static void
put_rows(struct st_restored_catalog *r)
{
	struct buf key, value;

	buf_init(&key, r->arena);
	buf_init(&value, r->arena);
	for (uint32_t i = 0; i < r->nodes->n; i++) {
		cl_name_key(&key, CL_MEMBER, 0, r->nodes->list[i].alias);
		cl_name_row(&value, r->nodes->list[i].id);
		put_row(r, &key, &value, r->stamp);
	}
	for (int kind = CL_COUNTER; kind <= CL_KIND_MAX; kind++) {
		const struct cl_object *o;
		size_t at = 0;

		while ((o = cl_each(r->catalog, (enum cl_kind)kind, &at))) {
			cl_object_key(&key, o->kind, o->id);
			cl_object_row(&value, o);
			put_row(r, &key, &value, o->stamp);
		}
	}
}

struct err *
st_restored_catalog_finish(struct st_restored_catalog *r)
{
	struct cl_catalog *none = cl_catalog_new();
	const struct cl_catalog *old = apply(r, none), *settled;
	const struct cl_object *o;

	cl_catalog_unref(none);
	if (!cl_find(old, CL_COUNTER, 0) || !cl_catalog_cluster(old) ||
	    !cl_catalog_placement(old, CL_PLACEMENT_CATALOG) ||
	    !cl_catalog_placement(old, CL_PLACEMENT_DEFAULT))
		return ERR(r->arena, ERRCODE_DATA_CORRUPTED,
		    "the backup has no complete catalog");
	if (cl_catalog_cluster(old)->level > r->conf->level)
		return err_hint(
		    ERR(r->arena, ERRCODE_FEATURE_NOT_SUPPORTED,
			"the backup is at feature level %u, this node supports "
			"level %u",
			cl_catalog_cluster(old)->level, r->conf->level),
		    "Use a newer release, and do not set feature_level.");
	TRY(check_standby_level(r, old));
	replace_members(r, old);
	replace_site(r, old);
	/* Backups lack the rows of entry tables, which are built again. */
	for (size_t at = 0; (o = cl_each(old, CL_ENTRY_TABLE, &at));)
		drop(r, o);
	/* The slotless groups go, so each ordered table is one shard again. */
	for (size_t at = 0; (o = cl_each(old, CL_SHARDS, &at));)
		drop(r, o);
	TRY(settle_tables(r, old));
	settled = apply(r, old);
	replace_placements(r, old, settled);
	r->catalog = apply(r, settled);
	if (r->nodes->n > 1 || r->pieces)
		spread(r, old);
	replace_id(r);
	put_rows(r);
	return NULL;
}

bool
st_restored_has(const struct st_restored_catalog *r, struct st_gid gid)
{
	return cl_slot_has(
	    &cl_catalog_placement(r->catalog, gid.placement)->slots[gid.slot],
	    r->nodes->own);
}
