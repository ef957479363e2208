/* skaidb.groups: a row per group, as its leader sees it. */
#include "cluster/shape.h"
#include "gateway/kv/source_int.h"
#include "gateway/system/skaidb/facts.h"
#include "gateway/system/skaidb/virtual_int.h"

/* Only ever appended. */
enum {
	PLACEMENT,
	SLOT,
	EPOCH,
	LEADER,
	MEMBERS,
	ROUND,
	LAST_INDEX,
	COMMIT_INDEX,
	APPLIED_INDEX,
	LAG,
	INCOMPLETE,
	AGE_MS
};

static const struct sql_virtual_column groups_columns[] = {
    [PLACEMENT] = {"placement", EX_INT8},
    [SLOT] = {"slot", EX_INT8},
    [EPOCH] = {"epoch", EX_INT8},
    [LEADER] = {"leader", EX_INT8},
    [MEMBERS] = {"members", EX_TEXT},
    [ROUND] = {"round", EX_INT8},
    [LAST_INDEX] = {"last_index", EX_INT8},
    [COMMIT_INDEX] = {"commit_index", EX_INT8},
    [APPLIED_INDEX] = {"applied_index", EX_INT8},
    [LAG] = {"lag", EX_INT8},
    [INCOMPLETE] = {"incomplete", EX_INT8},
    [AGE_MS] = {"age_ms", EX_INT8},
};

static struct val
members_text(struct arena *a, const struct cl_slot_map *g)
{
	struct buf b;

	buf_init(&b, a);
	for (unsigned i = 0; i < g->n; i++)
		buf_printf(&b, "%s%u", i ? "," : "", g->members[i]);
	return val_str(EX_TEXT, buf_view(&b));
}

/* What the leader says; of two that say so, the one with the higher ballot is,
 * and the other does not know yet. */
static void
led_by(struct val *v, const struct gw_group_fact *f)
{
	const struct cl_group_info *g = &f->info;

	v[LEADER] = val_count(f->leader);
	v[ROUND] = val_count(g->round);
	v[LAST_INDEX] = val_count(g->last);
	v[COMMIT_INDEX] = val_count(g->commit);
	v[APPLIED_INDEX] = val_count(g->applied);
	v[LAG] = val_count(g->commit - g->least);
	v[INCOMPLETE] = val_count(g->incomplete);
	v[AGE_MS] = val_count(g->lag_us / 1000);
}

static struct err *
fill_groups(const struct sql_virtual *t, const struct sql_env *env,
    struct sql_source *s, struct arena *a, struct sql_virtual_rows *out)
{
	struct gw_stmt *stmt = gw_source_of(s)->stmt;
	struct gw_group_facts facts;
	const struct cl_object *o;
	size_t at = 0;

	(void)t;
	(void)env;
	gw_facts_groups(stmt->worker, a, gw_facts_deadline(stmt), &facts);
	TRY(gw_stmt_check(stmt, a));
	while ((o = cl_each(stmt->catalog, CL_PLACEMENT, &at)))
		for (uint32_t i = 0; i < o->u.placement.n_slots; i++) {
			const struct cl_slot_map *g = &o->u.placement.slots[i];
			const struct gw_group_fact *f =
			    gw_facts_group(&facts, o->id, (uint16_t)i);
			struct val *v = sql_virtual_add(out);

			v[PLACEMENT] = val_count(o->id);
			v[SLOT] = val_count(i);
			v[EPOCH] = val_count(g->epoch);
			v[MEMBERS] = members_text(a, g);
			if (f && f->info.epoch == g->epoch)
				led_by(v, f);
		}
	return NULL;
}

const struct sql_virtual gw_virtual_groups = {
    "skaidb", "groups", GW_COLUMNS(groups_columns), fill_groups};

/* ---- skaidb.ranges ---- */

static const struct sql_virtual_column ranges_columns[] = {
    {"placement", EX_INT8},
    {"slot", EX_INT8},
    {"first_hash_slot", EX_INT8},
    {"last_hash_slot", EX_INT8},
    {"can_split", EX_BOOL},
};

static struct err *
fill_ranges(const struct sql_virtual *t, const struct sql_env *env,
    struct sql_source *s, struct arena *a, struct sql_virtual_rows *out)
{
	const struct cl_catalog *c = gw_source_of(s)->stmt->catalog;
	uint32_t slots = cl_catalog_cluster(c)->slots;
	const struct cl_object *o;
	size_t at = 0;

	(void)t;
	(void)env;
	(void)a;
	while ((o = cl_each(c, CL_PLACEMENT, &at)))
		for (uint32_t i = 0; i < cl_hash_groups(&o->u.placement); i++) {
			uint16_t group =
			    cl_group_at(&o->u.placement, (uint16_t)i);
			struct cl_span span =
			    cl_group_span(&o->u.placement, group);
			uint16_t first = cl_slot_number(span.first, slots);
			uint16_t last = cl_slot_number(span.last, slots);
			struct val *v = sql_virtual_add(out);

			v[0] = val_count(o->id);
			v[1] = val_count(group);
			v[2] = val_count(first);
			v[3] = val_count(last);
			v[4] = val_bool(first < last);
		}
	return NULL;
}

const struct sql_virtual gw_virtual_ranges = {
    "skaidb", "ranges", GW_COLUMNS(ranges_columns), fill_ranges};
