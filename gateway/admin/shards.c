/* The views of the shards of tables and of their indexes. */
#include <math.h>

#include "cluster/catalog_kind.h"
#include "cluster/loss.h"
#include "cluster/shard_survey.h"
#include "expr/shard_bound.h"
#include "gateway/admin/placements.h"
#include "gateway/schema/bound_access.h"
#include "gateway/schema/sharding.h"
#include "gateway/session/context.h"
#include "gateway/system/skaidb/facts.h"
#include "gateway/system/skaidb/survey.h"

#define SURVEY_US 3000000u

/* ---- bounds ---- */

static void
set_bound(struct gw_fill *f, const char *column, const struct cl_table *t,
    struct str key)
{
	struct buf b;

	if (!key.len || !gw_wants(f, column))
		return;
	buf_init(&b, f->scratch);
	ex_shard_bound_text(&b, f->scratch, f->env->ex, f->catalog, t, key);
	gw_set_str(f, column, buf_view(&b));
}

static void
set_hash_bounds(struct gw_fill *f, struct cl_span span)
{
	uint32_t slots = cl_catalog_cluster(f->catalog)->slots;
	uint32_t start = cl_slot_number(span.first, slots),
		 end = cl_slot_number(span.last, slots) + 1u;

	if (start)
		gw_set_str(f, "start_key",
		    str_c(arena_printf(f->scratch, "%u", start)));
	if (end < slots)
		gw_set_str(
		    f, "end_key", str_c(arena_printf(f->scratch, "%u", end)));
}

/* ---- rows ---- */

static void
set_nodes(struct gw_fill *f, const struct cl_slot_map *g)
{
	uint32_t ids[CL_COPIES_MAX], n = cl_slot_from(g, ids);
	struct str aliases[CL_COPIES_MAX];

	for (uint32_t i = 0; i < n; i++)
		aliases[i] = gw_node_alias(f->catalog, ids[i]);
	gw_set_strs(f, "nodes", aliases, n);
}

static struct err *
emit_shards(struct gw_fill *f, struct cl_shard_survey *survey,
    struct gw_bound_access *access, const struct cl_table *t)
{
	const struct cl_table *owner =
	    t->index ? cl_catalog_table(f->catalog, t->index->table) : t;
	const struct cl_placement *p =
	    cl_catalog_placement(f->catalog, t->placement);
	struct cl_owners o = cl_owners_of(f->catalog, p, t);
	const uint32_t *order = cl_surveyed_order(f->arena, o);
	bool readable = !gw_hides_bounds(access, t);

	for (uint32_t i = 0; i < o.n && owner && gw_set_table_name(f, owner);
	     i++) {
		uint16_t group = cl_owner_at(o, order[i]);
		const struct cl_shard hashed = {
		    .group = group, .target = group};
		const struct cl_shard *s =
		    o.shards ? &o.shards->list[i] : &hashed;
		struct cl_key_range keys =
		    cl_surveyed_keys(f->scratch, o, order[i]);
		const struct cl_shard_fact *fact =
		    cl_shard_fact(survey, t->id, keys);

		if (t->index)
			gw_set_str(f, "index", t->index->name);
		gw_set_int(f, "shard", i);
		gw_set_str(f, "sharding", gw_sharding_name(t));
		if (!t->ordered) {
			set_hash_bounds(f, cl_group_span(p, group));
		} else if (readable) {
			set_bound(f, "start_key", t, keys.start);
			set_bound(f, "end_key", t, keys.end);
		}
		if (fact->member) {
			gw_set_int(f, "rows", (int64_t)fact->rows);
			gw_set_int(f, "bytes", (int64_t)fact->bytes);
			gw_set(f, "load",
			    val_double(EX_FLOAT8,
				floor((double)fact->load * 100 / 60) / 100));
		}
		gw_set_int(f, "placement", p->id);
		gw_set_int(f, "slot", s->group);
		if (s->group < p->n_slots)
			set_nodes(f, &p->slots[s->group]);
		if (s->target != s->group)
			gw_set_int(f, "moving_to", s->target);
		gw_set_bool(f, "kept", s->kept);
		TRY(gw_emit(f));
	}
	return NULL;
}

static struct err *
fill_shards(struct gw_fill *f)
{
	struct cl_shard_survey *survey = cl_shard_survey_new(f->arena);
	struct gw_stmt *stmt = gw_session_stmt(f->session);
	uint64_t until = world_mono_us(stmt->worker->world) + SURVEY_US;
	struct gw_bound_access access = {
	    f->arena, f->catalog, f->env->role, NULL};
	uint32_t id = 0;
	const struct cl_table *t = cl_sharded_next(f->catalog, &id);

	if (t && gw_has_level(stmt, CL_FEATURE_ORDERED_SHARDS) &&
	    (gw_wants(f, "rows") || gw_wants(f, "bytes") ||
		gw_wants(f, "load")))
		gw_survey_shards(stmt->worker, f->arena,
		    until < stmt->deadline_us ? until : stmt->deadline_us,
		    survey);
	TRY(gw_stmt_check(stmt, f->arena));
	for (; t; t = cl_sharded_next(f->catalog, &id))
		TRY(emit_shards(f, survey, &access, t));
	return NULL;
}

/* ---- skaidb.lost_shards ---- */

static struct err *
emit_lost(struct gw_fill *f, struct gw_bound_access *access,
    const struct cl_placement *p, uint32_t id)
{
	const struct cl_object *of = cl_loss_relation(f->catalog, id);
	const struct cl_table *t = cl_catalog_table(f->catalog, id);
	struct cl_owners o = cl_owners_of(f->catalog, p, t);
	struct cl_table named = {.id = id, .placement = p->id};

	if (!of)
		return NULL;
	named.database = cl_object_database(f->catalog, of);
	named.schema = t ? of->u.table.schema : of->u.sequence.schema;
	named.name = cl_object_label(of);
	if (!t)
		return gw_set_table_name(f, &named) ? gw_emit(f) : NULL;
	for (uint32_t i = 0; i < o.n; i++) {
		if (!cl_is_lost(p, id, cl_owner_at(o, i)) ||
		    !gw_set_table_name(f, &named))
			continue;
		if (t->index)
			gw_set_str(f, "index", t->index->name);
		if (!o.shards) {
			set_hash_bounds(f, cl_group_span(p, cl_owner_at(o, i)));
		} else if (!gw_hides_bounds(access, t)) {
			set_bound(f, "start_key", t,
			    cl_shard_keys(o.shards, i).start);
			set_bound(
			    f, "end_key", t, cl_shard_keys(o.shards, i).end);
		}
		gw_set_int(f, "placement", p->id);
		gw_set_int(f, "slot", cl_owner_at(o, i));
		TRY(gw_emit(f));
	}
	return NULL;
}

static struct err *
fill_lost_shards(struct gw_fill *f)
{
	struct gw_bound_access access = {
	    f->arena, f->catalog, f->env->role, NULL};
	uint32_t placement;

	for (uint32_t id = 0;
	     cl_catalog_rows_next(f->catalog, &id, &placement);)
		if (cl_rows_are_lost(f->catalog, id))
			TRY(emit_lost(f, &access,
			    cl_catalog_placement(f->catalog, placement), id));
	return NULL;
}

static const struct gw_relation relations[] = {
    {.oid = 14737,
	.schema = "skaidb",
	.name = "shards",
	.columns = "database text, schema text, name text, index text, "
		   "shard int8, start_key text, end_key text, rows int8, "
		   "bytes int8, load float8, placement int8, slot int8, "
		   "nodes text[], moving_to int8, kept bool, sharding text",
	.fill = fill_shards},
    {.oid = 14746,
	.schema = "skaidb",
	.name = "lost_shards",
	.columns = "database text, schema text, name text, index text, "
		   "start_key text, end_key text, placement int8, slot int8",
	.fill = fill_lost_shards},
};
GW_RELATIONS(shards);
