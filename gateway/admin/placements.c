/* The view skaidb.placements: the tables of all databases that the current role
 * may connect to, and the nodes that hold them. GET /tables returns it.
 * skaidb.survival has the fault tolerance of the same tables. */
#include "gateway/admin/placements.h"
#include "base/http.h"
#include "base/map.h"
#include "cluster/move_phase.h"
#include "cluster/survival.h"
#include "cluster/zones.h"
#include "gateway/session/context.h"
#include "gateway/system/relation.h"
#include "gateway/system/skaidb/counts.h"
#include "gateway/system/skaidb/index_status.h"
#include "gateway/system/skaidb/survey.h"
#include "gateway/system/skaidb/transition.h"
#include "gateway/worker/access.h"
#include "sql/bind/modify/series_rules.h"

struct listing {
	struct gw_fill *fill;
	const struct cl_catalog *catalog;
	struct gw_group_facts groups; /* only asked for if rows are moving */
	struct map *counts;           /* by table id */
	struct map *layouts;          /* by placement and shard list */
	struct cl_survival *survival; /* NULL if the query does not need it */
};

/* What the tables in the same groups have in common. */
struct layout {
	struct str replicas; /* JSON */
	struct str *pins, *missing;
	uint32_t n_missing, copies_missing;
};

struct str
gw_node_alias(const struct cl_catalog *c, uint32_t member)
{
	const struct cl_object *o = cl_find(c, CL_MEMBER, member);

	return o ? o->u.member.alias : STR("");
}

static void
put_replica(struct buf *b, struct cl_owners owners, const struct cl_member *m)
{
	uint32_t held = 0, target = 0;

	for (uint32_t i = 0; i < owners.n; i++) {
		const struct cl_slot_map *s =
		    &owners.placement->slots[cl_owner_at(owners, i)];

		for (unsigned k = 0; k < s->n; k++) {
			if (s->members[k] != m->id)
				continue;
			held += !s->to || (s->from >> k & 1);
			target += !s->to || (s->to >> k & 1);
		}
	}
	if (!held && !target)
		return;
	buf_printf(b, "%s{\"id\":%u,\"node\":", b->len > 1 ? "," : "", m->id);
	http_json_string(b, m->alias);
	buf_printf(b, ",\"share\":%.12g,\"target_share\":%.12g}",
	    (double)held / owners.n, (double)target / owners.n);
}

static void
add_missing(struct listing *l, const struct cl_placement *p, struct layout *out)
{
	struct arena *a = l->fill->arena;
	struct gw_transition t = gw_transition_of(a, l->catalog, p, &l->groups);
	uint32_t cap = 0;
	struct str name;

	out->copies_missing = t.missing;
	while ((name = str_next_item(&t.incomplete)).len) {
		out->missing = arena_more(
		    a, out->missing, out->n_missing, &cap, sizeof name);
		out->missing[out->n_missing++] = name;
	}
}

static const struct layout *
layout_of(
    struct listing *l, const struct cl_placement *p, const struct cl_table *t)
{
	struct cl_owners owners = cl_owners_of(l->catalog, p, t);
	const void *key[] = {p, owners.shards};
	struct layout *out = map_get(l->layouts, MAP_KEY(&key));
	struct arena *a = l->fill->arena;
	const struct cl_object *o;
	size_t at = 0;
	struct buf b;

	if (out)
		return out;
	out = NEW(a, struct layout);
	buf_init(&b, a);
	buf_u8(&b, '[');
	while ((o = cl_each(l->catalog, CL_MEMBER, &at)))
		put_replica(&b, owners, &o->u.member);
	buf_u8(&b, ']');
	out->replicas = buf_view(&b);
	out->pins = NEW_N(a, struct str, p->n_pins + 1);
	for (uint32_t i = 0; i < p->n_pins; i++)
		out->pins[i] = gw_node_alias(l->catalog, p->pins[i]);
	if (cl_placement_moves_tables(p))
		add_missing(l, p, out);
	map_put(l->layouts, MAP_KEY(&key), out);
	return out;
}

static void
set_columns(struct gw_fill *f, const char *column, const struct cl_table *t,
    const uint32_t *ids, uint32_t n)
{
	struct buf b;

	buf_init(&b, f->scratch);
	for (uint32_t i = 0; i < n; i++)
		buf_printf(&b, "%s%.*s", i ? ", " : "",
		    STR_FMT(cl_table_column_id(t, ids[i])->name));
	if (n)
		gw_set_str(f, column, buf_view(&b));
}

static void
put_index(struct buf *b, const struct cl_index *x, enum cl_index_state state)
{
	buf_printf(b, "%s{\"name\":", b->len > 1 ? "," : "");
	http_json_string(b, x->name);
	buf_printf(b, ",\"method\":");
	http_json_string(b, x->method.len ? x->method : STR("btree"));
	buf_printf(b, ",\"unique\":%s,\"primary\":%s,\"state\":\"%s\"}",
	    x->unique ? "true" : "false", x->primary ? "true" : "false",
	    gw_index_state_name(state));
}

static void
set_indexes(struct listing *l, const struct cl_table *t)
{
	const struct gw_worker *w = gw_session_stmt(l->fill->session)->worker;
	const struct cl_index *x;
	size_t at = 0;
	struct buf b;

	buf_init(&b, l->fill->scratch);
	buf_u8(&b, '[');
	if (cl_table_has_key(t))
		put_index(&b,
		    &(struct cl_index){
			.name = t->pkey_name, .unique = true, .primary = true},
		    CL_INDEX_PUBLIC);
	while ((x = cl_index_each(l->catalog, t->id, &at)))
		put_index(&b, x, gw_index_status(w, b.arena, x).state);
	buf_u8(&b, ']');
	gw_set(l->fill, "indexes", val_str(EX_JSON, buf_view(&b)));
}

static void
set_zones(struct gw_fill *f, const struct cl_placement *p)
{
	struct str list = p->zones, zones[CL_ZONES_MAX];
	uint32_t n = 0;

	while (n < CL_ZONES_MAX && cl_zones_next(&list, &zones[n]))
		n++;
	if (n)
		gw_set_strs(f, "zones", zones, n);
	if (p->leader_zone.len)
		gw_set_str(f, "leader_zone", p->leader_zone);
}

static void
set_placement(struct listing *l, const struct cl_table *t)
{
	const struct cl_placement *now =
	    cl_catalog_placement(l->catalog, t->placement);
	const struct cl_placement *wanted = cl_table_destination(l->catalog, t);
	const struct layout *layout = layout_of(l, now, t);
	uint32_t members[CL_COPIES_MAX];
	struct gw_fill *f = l->fill;

	if (wanted->kind == CL_PLACE_PINS) {
		gw_set_text(f, "placement", "nodes");
		gw_set_int(f, "replication", wanted->n_pins);
		gw_set_strs(
		    f, "nodes", layout_of(l, wanted, t)->pins, wanted->n_pins);
	} else if (wanted->kind == CL_PLACE_REPLICATION) {
		gw_set_text(f, "placement", "replication");
		gw_set_int(f, "replication", wanted->replication);
	} else {
		gw_set_text(f, "placement", "cluster");
		gw_set_int(f, "replication",
		    cl_catalog_cluster(l->catalog)->replication);
	}
	set_zones(f, wanted);
	gw_set_int(f, "copies",
	    now->n_slots ? cl_slot_to(&now->slots[0], members) : 0);
	gw_set(f, "replicas", val_str(EX_JSON, layout->replicas));
	gw_set_bool(f, "transition",
	    t->goes_to || (cl_placement_moves_tables(now) && !now->finalized));
	gw_set_bool(f, "placement_finalized",
	    cl_placement_moves(now) && now->finalized);
	gw_set_int(f, "copies_missing", layout->copies_missing);
	gw_set_strs(f, "missing", layout->missing, layout->n_missing);
}

bool
gw_set_table_name(struct gw_fill *f, const struct cl_table *t)
{
	const struct cl_object *db =
	    cl_find(f->catalog, CL_DATABASE, t->database);
	const struct cl_object *schema =
	    cl_find(f->catalog, CL_SCHEMA, t->schema);
	uint32_t role = gw_session_stmt(f->session)->as_role;

	if (t->placement == CL_PLACEMENT_NOWHERE || cl_id_is_temp(t->id) ||
	    !db || !schema ||
	    (role &&
		gw_may_connect(f->scratch, f->catalog, role, &db->u.database)))
		return false;
	gw_set_str(f, "database", db->u.database.name);
	gw_set_str(f, "schema", schema->u.schema.name);
	gw_set_str(f, "name", t->name);
	return true;
}

static void
set_tolerance(struct gw_fill *f, struct cl_tolerance t)
{
	gw_set_text(f, "survives", cl_survives_name(t.actual));
	gw_set_text(f, "intended", cl_survives_name(t.intended));
}

static struct err *
survey(struct gw_fill *f, uint64_t deadline_us, struct cl_survival **out)
{
	struct gw_stmt *stmt = gw_session_stmt(f->session);

	*out = cl_survival_new(f->arena,
	    gw_survey(stmt->worker, f->arena, f->catalog, deadline_us));
	return gw_stmt_check(stmt, f->arena);
}

static struct err *
emit_table(struct listing *l, const struct cl_table *t)
{
	const struct gw_table_count *count =
	    map_get(l->counts, MAP_KEY(&t->id));
	struct gw_fill *f = l->fill;
	struct cl_primary key;

	if (!gw_set_table_name(f, t))
		return NULL;
	(void)cl_table_primary(l->catalog, t, &key);
	gw_set_text(f, "kind", sql_table_kind(t));
	if (t->series.window_us)
		set_columns(f, "series_key", t, t->pkey, t->n_pkey - 1);
	if (t->series.retention_us)
		gw_set_text(f, "retention",
		    sql_series_duration(f->scratch, t->series.retention_us));
	set_columns(f, "primary_key", t, key.columns, key.n);
	set_columns(f, "distribute_by", t, t->pkey, t->n_distribute);
	gw_set_int(f, "rows", count ? (int64_t)count->rows : 0);
	gw_set_int(f, "bytes", count ? (int64_t)count->bytes : 0);
	set_indexes(l, t);
	set_placement(l, t);
	if (l->survival)
		set_tolerance(f, cl_table_tolerance(l->survival, t));
	return gw_emit(f);
}

static struct err *
fill_placements(struct gw_fill *f)
{
	struct listing l = {.fill = f,
	    .catalog = f->catalog,
	    .counts = map_new(f->arena),
	    .layouts = map_new(f->arena)};
	struct gw_stmt *stmt = gw_session_stmt(f->session);
	struct gw_table_count *counts;
	const struct cl_object *o;
	uint32_t n, silent;
	size_t at = 0;

	TRY(gw_counts_by(
	    stmt, f->arena, gw_facts_deadline(stmt), &counts, &n, &silent));
	if (silent)
		gw_session_warn(f->session, f->arena, ERRCODE_WARNING,
		    "row and byte counts omit %u unreachable node%s", silent,
		    silent == 1 ? "" : "s");
	for (uint32_t i = 0; i < n; i++)
		map_put(l.counts, MAP_KEY(&counts[i].table), &counts[i]);
	if (cl_catalog_moves_tables(l.catalog))
		gw_facts_groups(
		    stmt->worker, f->arena, gw_facts_deadline(stmt), &l.groups);
	if (gw_wants(f, "survives") || gw_wants(f, "intended"))
		TRY(survey(f,
		    silent ? world_mono_us(stmt->worker->world) +
				 GW_SURVEY_SHORT_US
			   : gw_facts_deadline(stmt),
		    &l.survival));
	while ((o = cl_each(l.catalog, CL_TABLE, &at)))
		TRY(emit_table(&l, &o->u.table));
	return NULL;
}

static struct err *
fill_survival(struct gw_fill *f)
{
	struct cl_survival *survival;
	const struct cl_object *o;

	TRY(survey(
	    f, gw_facts_deadline(gw_session_stmt(f->session)), &survival));
	for (size_t at = 0; (o = cl_each(f->catalog, CL_TABLE, &at));) {
		struct cl_tolerance t;

		if (!gw_set_table_name(f, &o->u.table))
			continue;
		t = cl_table_tolerance(survival, &o->u.table);
		set_tolerance(f, t);
		gw_set_bool(f, "available", t.actual != CL_UNAVAILABLE);
		if (t.limited_by)
			gw_set_text(f, "limited_by", t.limited_by);
		TRY(gw_emit(f));
	}
	return NULL;
}

static const struct gw_relation relations[] = {
    {.oid = 14739,
	.schema = "skaidb",
	.name = "placements",
	.columns = "database text, schema text, name text, kind text, "
		   "primary_key text, distribute_by text, rows int8, "
		   "bytes int8, indexes json, placement text, "
		   "replication int8, nodes text[], copies int8, "
		   "replicas json, transition bool, placement_finalized bool, "
		   "copies_missing int8, missing text[], series_key text, "
		   "retention text, zones text[], leader_zone text, "
		   "survives text, intended text",
	.fill = fill_placements},
    {.oid = 14738,
	.schema = "skaidb",
	.name = "survival",
	.columns = "database text, schema text, name text, survives text, "
		   "intended text, available bool, limited_by text",
	.fill = fill_survival},
};
GW_RELATIONS(placements);
