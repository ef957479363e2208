/* skaidb.transitions: tables whose rows are on their way to other nodes. */
#include "base/map.h"
#include "cluster/move_phase.h"
#include "gateway/kv/source_int.h"
#include "gateway/system/skaidb/counts.h"
#include "gateway/system/skaidb/survey.h"
#include "gateway/system/skaidb/transition.h"
#include "gateway/system/skaidb/virtual_int.h"

/* A smaller part of the work says too little about the rate. */
#define ETA_FROM 0.05

/* Only ever appended. */
enum {
	DATABASE,
	SCHEMA,
	NAME,
	PHASE,
	SLOTS,
	SLOTS_DONE,
	COPIES_MISSING,
	WAITS_FOR,
	ROWS,
	BYTES,
	ETA,
	INCOMPLETE
};

static const struct sql_virtual_column columns[] = {
    [DATABASE] = {"database", EX_TEXT},
    [SCHEMA] = {"schema", EX_TEXT},
    [NAME] = {"name", EX_TEXT},
    [PHASE] = {"phase", EX_TEXT},
    [SLOTS] = {"slots", EX_INT8},
    [SLOTS_DONE] = {"slots_done", EX_INT8},
    [COPIES_MISSING] = {"copies_missing", EX_INT8},
    [WAITS_FOR] = {"waits_for", EX_TEXT},
    [ROWS] = {"rows", EX_INT8},
    [BYTES] = {"bytes", EX_INT8},
    [ETA] = {"eta_seconds", EX_INT8},
    [INCOMPLETE] = {"incomplete", EX_TEXT},
};

/* What is asked once for all tables. */
struct known {
	const struct cl_catalog *catalog;
	struct gw_group_facts groups;
	struct gw_table_count *counts;
	uint32_t n_counts;
	uint64_t now_ms;
	struct map *work; /* a struct work, by placement */
};

/* The bytes of a placement's moving groups, and of those that have arrived. */
struct work {
	double all, done;
	bool unknown; /* no node has reported the size of a shard that has yet
			 to arrive */
};

static void
add_work(struct arena *a, const struct known *k, struct cl_shard_survey *sizes,
    const struct cl_table *t)
{
	const struct cl_placement *p =
	    cl_catalog_placement(k->catalog, t->placement);
	const struct cl_owners o = cl_owners_of(k->catalog, p, t);
	struct work *w = map_get(k->work, MAP_KEY(&t->placement));

	if (!w) {
		w = NEW(a, struct work);
		map_put(k->work, MAP_KEY(&t->placement), w);
	}
	for (uint32_t i = 0; p && i < o.n; i++) {
		const uint16_t group = cl_owner_at(o, i);
		const struct cl_shard_fact *size;

		if (group >= p->n_slots || !p->slots[group].to)
			continue;
		size = cl_shard_fact(sizes, t->id, cl_surveyed_keys(a, o, i));
		w->all += (double)size->bytes;
		if (gw_transition_is_done(&p->slots[group],
			gw_facts_group(&k->groups, p->id, group)))
			w->done += (double)size->bytes;
		else
			w->unknown |= !size->member;
	}
}

static void
measure_work(struct gw_stmt *stmt, struct arena *a, struct known *k)
{
	struct cl_shard_survey *sizes = cl_shard_survey_new(a);
	const struct cl_table *t;

	k->work = map_new(a);
	if (!gw_has_level(stmt, CL_FEATURE_ORDERED_SHARDS))
		return;
	gw_survey_shards(stmt->worker, a, gw_facts_deadline(stmt), sizes);
	for (uint32_t id = 0; (t = cl_sharded_next(k->catalog, &id));)
		add_work(a, k, sizes, t);
}

/* The remaining bytes take as long as those that have arrived. Each group
 * counts one more, so that empty groups weigh equally. */
static struct val
eta(const struct known *k, const struct cl_object *placement, uint64_t slots,
    uint64_t slots_done)
{
	const struct work *w = map_get(k->work, MAP_KEY(&placement->id));
	const double all = (double)slots + (w ? w->all : 0);
	const double done = (double)slots_done + (w ? w->done : 0);
	const uint64_t begun = CL_STAMP_MS(placement->stamp);

	if (!slots_done || done < all * ETA_FROM || done > all ||
	    (w && w->unknown) || k->now_ms < begun)
		return val_null(EX_INT8);
	return val_count((uint64_t)((double)(k->now_ms - begun) * (all - done) /
				    done / 1000));
}

static struct val
text_or_null(struct str s)
{
	return s.len ? val_str(EX_TEXT, s) : val_null(EX_TEXT);
}

static void
count_slots(struct val *v, struct arena *a, const struct known *k,
    const struct cl_placement *p)
{
	struct gw_transition t = gw_transition_of(a, k->catalog, p, &k->groups);

	v[SLOTS] = val_count(t.slots);
	v[SLOTS_DONE] = val_count(t.done);
	v[COPIES_MISSING] = val_count(t.missing);
	v[WAITS_FOR] = text_or_null(t.waits_for);
	v[INCOMPLETE] = text_or_null(t.incomplete);
	v[ETA] = t.waits_for.len
		     ? val_null(EX_INT8)
		     : eta(k, cl_find(k->catalog, CL_PLACEMENT, p->id), t.slots,
			   t.done);
}

static void
count_rows(struct val *v, const struct known *k, uint32_t table)
{
	struct gw_table_count c = gw_counts_find(k->counts, k->n_counts, table);

	v[ROWS] = val_count(c.rows);
	v[BYTES] = val_count(c.bytes);
}

static void
add_table(struct sql_virtual_rows *out, struct arena *a, const struct known *k,
    const struct cl_table *t)
{
	const struct cl_catalog *c = k->catalog;
	const struct cl_placement *p = cl_table_destination(c, t);
	const char *phase = cl_table_move_phase(c, t);
	struct val *v;

	if (!phase)
		return;
	v = sql_virtual_add(out);
	v[DATABASE] = val_str(EX_TEXT,
	    arena_str(
		a, cl_find(c, CL_DATABASE, t->database)->u.database.name));
	v[SCHEMA] = val_str(EX_TEXT,
	    arena_str(a, cl_find(c, CL_SCHEMA, t->schema)->u.schema.name));
	v[NAME] = val_str(EX_TEXT, arena_str(a, t->name));
	v[PHASE] = val_str(EX_TEXT, str_c(phase));
	count_slots(v, a, k, p);
	count_rows(v, k, t->id);
}

static struct err *
fill(const struct sql_virtual *t, const struct sql_env *env,
    struct sql_source *s, struct arena *a, struct sql_virtual_rows *out)
{
	struct gw_stmt *stmt = gw_source_of(s)->stmt;
	struct known k = {.catalog = stmt->catalog,
	    .now_ms = world_wall_us(stmt->worker->world) / 1000};
	const struct cl_object *o;
	uint32_t missing;
	size_t at = 0;

	(void)t;
	(void)env;
	if (!cl_catalog_moves_tables(stmt->catalog))
		return NULL;
	gw_facts_groups(stmt->worker, a, gw_facts_deadline(stmt), &k.groups);
	measure_work(stmt, a, &k);
	TRY(gw_stmt_check(stmt, a));
	TRY(gw_counts(stmt, a, &k.counts, &k.n_counts, &missing));
	while ((o = cl_each(stmt->catalog, CL_TABLE, &at)))
		add_table(out, a, &k, &o->u.table);
	return NULL;
}

const struct sql_virtual gw_virtual_transitions = {
    "skaidb", "transitions", GW_COLUMNS(columns), fill};
