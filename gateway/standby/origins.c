#include "gateway/standby/origins.h"

#include "gateway/schema/ddl_int.h"

#define RETRY_US (5u * 1000000u)
#define PLACE_ALL                                                              \
	(GW_PLACE_REPLICATION | GW_PLACE_NODES | GW_PLACE_ZONES |              \
	    GW_PLACE_LEADER_ZONE)

/* An unknown origin has the cluster's options. */
static struct cl_origin
origin_of(const struct cl_site *site, const struct cl_table *t)
{
	struct cl_origin o;

	return cl_origin_find(site->origins, cl_origin_placement(t->origin), &o)
		   ? o
		   : (struct cl_origin){.id = CL_PLACEMENT_DEFAULT};
}

/* This site may lack the zones. */
static struct gw_placing
placing_of(const struct cl_origin *o)
{
	return (struct gw_placing){.replication = o->replication,
	    .zones = o->zones,
	    .leader_zone = o->leader_zone,
	    .reset = PLACE_ALL,
	    .inherited = GW_PLACE_ZONES | GW_PLACE_LEADER_ZONE};
}

static void
add_move(struct gw_site_change *x, uint32_t table)
{
	struct buf moves;

	for (struct cur c = cur_of(x->site->moves); c.left;)
		if (cur_be32(&c) == table)
			return;
	buf_init(&moves, x->ch.own);
	buf_str(&moves, x->site->moves);
	buf_be32(&moves, table);
	x->site->moves = buf_view(&moves);
}

static void
move_tables_of(struct gw_site_change *x, uint32_t placement)
{
	const struct cl_object *o;

	for (size_t at = 0; (o = cl_each(x->ch.stored, CL_TABLE, &at));)
		if (cl_origin_placement(o->u.table.origin) == placement)
			add_move(x, o->id);
}

void
gw_origins_take(
    struct gw_site_change *x, const struct cl_object *placement, bool moves)
{
	struct cl_origin old, each, now = cl_origin_of(&placement->u.placement);
	bool known = cl_origin_find(x->site->origins, placement->id, &old);
	struct buf list;

	if (placement->id == CL_PLACEMENT_CATALOG ||
	    (placement->deleted ? !known
				: known && cl_origins_equal(&old, &now)))
		return;
	buf_init(&list, x->ch.own);
	for (struct cur c = cur_of(x->site->origins);
	     cl_origin_next(&c, &each);)
		if (each.id != placement->id)
			cl_origin_put(&list, &each);
	now.id = placement->id;
	if (!placement->deleted)
		cl_origin_put(&list, &now);
	x->site->origins = buf_view(&list);
	if (moves && known && !placement->deleted)
		move_tables_of(x, placement->id);
}

/* Both sites must give a row the same key, which depends on the layout. */
static struct err *
place_new(struct gw_site_change *x, struct cl_table *t)
{
	struct cl_origin o = origin_of(x->site, t);
	struct gw_placing how = placing_of(&o);
	const struct cl_placement *known;

	t->goes_to = t->losses = 0;
	TRY(o.plain ? gw_place_plain(&x->ch, &how, &t->placement)
		    : gw_place(&x->ch, &how, &t->placement));
	known = cl_catalog_placement(x->ch.catalog, t->placement);
	if (!known || !known->n_slots)
		gw_change_see(&x->ch);
	return NULL;
}

struct err *
gw_origins_place(struct gw_site_change *x, struct cl_object *table,
    const struct cl_object *old, bool moves)
{
	struct cl_table *t = &table->u.table;
	uint32_t origin = cl_origin_number(t);
	struct cl_origin was, now;

	if (old)
		cl_site_keep_local(table, old);
	t->origin = origin;
	if (!old)
		return place_new(x, t);
	was = origin_of(cl_site_of(x->ch.stored), &old->u.table);
	now = origin_of(x->site, t);
	if (moves && origin != old->u.table.origin &&
	    !cl_origins_equal(&was, &now))
		add_move(x, table->id);
	return NULL;
}

/* ---- moves ---- */

static void
remove_move(struct gw_site_change *x, uint32_t table)
{
	struct buf rest;

	buf_init(&rest, x->ch.own);
	for (struct cur c = cur_of(x->site->moves); c.left;) {
		uint32_t id = cur_be32(&c);

		if (id != table)
			buf_be32(&rest, id);
	}
	x->site->moves = buf_view(&rest);
}

/* As ALTER TABLE, but without a new schema version, which is the primary's to
 * give. */
static struct err *
decide_move(struct gw_site_change *x, void *arg)
{
	uint32_t id = *(const uint32_t *)arg;
	const struct cl_object *stored = cl_find(x->ch.stored, CL_TABLE, id);
	struct gw_altering altering = {.ch = &x->ch};
	struct gw_placing how;
	struct cl_origin origin;
	struct cl_object o;

	remove_move(x, id);
	if (!stored)
		return NULL;
	o = *stored;
	altering.table = &o.u.table;
	origin = origin_of(x->site, &o.u.table);
	how = placing_of(&origin);
	TRY(gw_alter_place.change(&altering, &how));
	if (altering.changed)
		cl_ddl_replace(x->ch.ddl, &o);
	return NULL;
}

void
gw_origins_move_tables(struct gw_driver *d, struct arena *a)
{
	struct world *w = d->worker->world;

	if (world_mono_us(w) < d->next_move_us)
		return;
	for (struct cur c = cur_of(d->cluster->site.moves); c.left;) {
		uint32_t id = cur_be32(&c);

		if (!gw_site_change_run(&d->stmt, a, decide_move, &id))
			continue;
		d->next_move_us = world_mono_us(w) + RETRY_US;
	}
}
