#include "storage/index/folding.h"

#include "base/log.h"
#include "base/order.h"
#include "base/probe.h"
#include "cluster/catalog_link.h"
#include "cluster/entry_table.h"
#include "storage/index/index_health.h"
#include "storage/raft/group.h"
#include "storage/rows/counts.h"
#include "storage/rows/folded.h"
#include "storage/rows/index.h"
#include "storage/runtime/catalog.h"

#define INDEXES_PER_SWEEP 64u
/* A step reads this fraction of a Raft snapshot's page. */
#define STEP_FRACTION 16u
/* Between two urgent steps, so that other lanes can get the record. */
#define PAUSE_US    1000u
#define FILLERS_MAX 16u
/* Scans that read so many entries without their rows are notably slower in a
 * folded index. They may read WALKED_MAX of them in a minute. */
#define LONG_WALK  256u
#define WALKED_MAX 1000000u
#define MINUTE_US  60000000u
/* Such scans wake a unit at most this often. */
#define REST_US 500000u
/* After too many fillers or long walks; an hour by default. */
#define BARRED_SWEEPS 720u
/* An index that was built folded stays so, unless it shrinks below this. */
#define KEPT_BYTES_MIN (64u << 10)

struct unit {
	uint64_t barred_until_us;
	uint64_t walked, minute_ends_us;
	uint64_t bytes; /* of the entry rows, at the start of the turn */
	bool stalled;   /* entry rows and entries differ at the bound */
};

enum action { NOTHING, BEGIN, FOLD, UNFOLD };

struct step {
	struct arena *arena; /* a root, during a job */
	const struct cl_index *def;
	struct st_gid gid; /* of the table's first shard */
	enum action action;
	size_t bytes_max;
	bool counts;
	/* Results of a job. */
	uint64_t bytes;
	bool filled, folded, complete, stalled;
};

static struct unit *
unit_of(struct st_resident *u)
{
	if (!u->state)
		u->state = NEW(u->arena, struct unit);
	return u->state;
}

/* ---- jobs ---- */

static void
look(struct kv *kv, struct step *s)
{
	struct st_index_record r;
	struct st_fold f;

	st_index_read(kv, s->arena, s->def->id, s->gid.slot, &r);
	s->filled = r.state == ST_INDEX_WHOLE;
	s->folded = st_fold_read(kv, s->arena, s->def->id, &f);
	s->complete = s->folded && st_fold_is_complete(&f);
}

static void
look_job(struct kv *kv, void *arg)
{
	const struct cl_key_range all = {STR_NONE, STR_NONE};
	struct step *s = arg;
	int64_t bytes =
	    s->counts ? st_count_range(kv, s->arena, s->def->id, all).bytes : 0;

	s->bytes = bytes > 0 ? (uint64_t)bytes : 0;
	look(kv, s);
}

/* A new fold would hide what an abandoned one has left to be cleared. */
static bool
is_rebuilding(struct kv *kv, struct step *s)
{
	struct buf key;
	struct str pass;

	look(kv, s);
	buf_init(&key, s->arena);
	st_key_pass(&key, s->gid);
	return !s->filled || kv_get(kv, KV_META, buf_view(&key), &pass);
}

static void
step_job(struct kv *kv, void *arg)
{
	struct step *s = arg;

	s->stalled = false;
	if (s->action == UNFOLD)
		st_unfold_step(kv, s->arena, s->def->id, s->bytes_max);
	else if (is_rebuilding(kv, s))
		s->stalled = true;
	else if (s->action == BEGIN)
		st_fold_begin(kv, s->arena, s->def);
	else
		s->stalled =
		    !st_fold_step(kv, s->arena, s->def->id, s->bytes_max);
	look(kv, s);
}

static bool
run_job(struct st_node *n, struct step *s, enum engine_kind kind)
{
	struct st_scratch *scratch = st_scratch_new(n, "folding");
	enum engine_result r;

	s->arena = scratch->arena;
	r = kind == ENGINE_READ
		? engine_run(n->engine, ENGINE_LANE_POOL, kind, look_job, s)
		: engine_run(
		      n->engine, st_group_lane(s->gid), kind, step_job, s);
	st_scratch_free(scratch);
	return r == ENGINE_OK;
}

struct err *
st_folding_page(struct st_task_page *p)
{
	struct st_node *n = p->node;
	struct step *s = p->arg;

	if (engine_room(n->engine) >= ENGINE_ROOM_TIGHT ||
	    !run_job(n, s, ENGINE_WRITE))
		return ERR(p->arena, ERRCODE_DISK_FULL,
		    "could not write index entries");
	st_index_health_note(n, s->def->id);
	if (s->action == BEGIN)
		st_groups_await_writers(n, p->arena);
	unit_of(p->unit)->stalled = s->stalled;
	if (p->urgent)
		p->unit->not_before_us = world_mono_us(n->world) + PAUSE_US;
	CODE_PROBE("unfolded_for_transfer", p->urgent && !s->folded);
	if (s->action == UNFOLD ? !s->folded : s->complete)
		LOG(n->world, LOG_INFO, "index",
		    s->folded ? "folded" : "unfolded", "index=%u name=\"%.*s\"",
		    s->def->id, STR_FMT(s->def->name));
	return NULL;
}

/* ---- decisions ---- */

/* No transfer waits for a witness to unfold. */
bool
st_folding_is_enabled(struct st_node *n)
{
	return n->conf.fold_percent >= 0 && !n->witness &&
	       st_catalog_has_level(n, CL_FEATURE_FOLDED_INDEXES);
}

static enum action
choose_action(struct st_node *n, const struct step *s, const struct unit *u)
{
	uint64_t least =
	    n->conf.cache_bytes / 100 * (uint64_t)n->conf.fold_percent;
	const struct st_group *g = st_group_exactly(n, s->gid);
	uint64_t kept = st_catalog_has_level(n, CL_FEATURE_SORTED_BUILDS)
			    ? u64_min(least / 2, KEPT_BYTES_MIN)
			    : least / 2;

	/* A build may be about to complete the fold (fold_build.h). */
	if (!s->filled || s->def->state != CL_INDEX_PUBLIC)
		return NOTHING;
	if (u->bytes < (s->complete ? kept : s->folded ? least / 2 : least))
		return s->folded ? UNFOLD : NOTHING;
	if (s->complete || u->stalled || !g || !st_group_complete(g) ||
	    !st_catalog_is_member(n, s->gid))
		return NOTHING;
	return s->folded ? FOLD : BEGIN;
}

/* Returns the table, or NULL if the index is gone. */
static const struct cl_table *
find_index(struct step *s, const struct cl_catalog *c, uint32_t index)
{
	const struct cl_placement *p;
	const struct cl_table *t;
	uint16_t group;

	s->def = cl_catalog_index(c, index);
	t = s->def ? cl_catalog_table(c, s->def->table) : NULL;
	p = t ? cl_catalog_placement(c, t->placement) : NULL;
	if (!p || !p->n_slots || !st_index_may_fold(s->def))
		return NULL;
	group = cl_owner_at(cl_owners_of(c, p, t), 0);
	s->gid = (struct st_gid){p->id, group, p->slots[group].epoch};
	return t;
}

static enum st_unit_plan
plan(struct st_task_page *p)
{
	struct st_node *n = p->node;
	const struct cl_catalog *c = st_catalog_pin(n, p->arena);
	struct step *s = p->arg = NEW(p->arena, struct step);
	const struct cl_table *t = find_index(s, c, p->unit->id);
	struct unit *u = unit_of(p->unit);
	bool barred = world_mono_us(n->world) < u->barred_until_us, suits;

	if (!t)
		return ST_UNIT_ENDED;
	p->urgent = !st_index_is_colocated(c, s->def);
	suits = st_folding_is_enabled(n) && !barred && !p->urgent &&
		s->def->state != CL_INDEX_FAILED &&
		cl_index_entries_in_order(t, s->def);
	s->counts = suits && p->begins_turn;
	s->bytes_max = n->conf.resync_page / STEP_FRACTION + 1;
	(void)run_job(n, s, ENGINE_READ);
	if (s->counts)
		u->bytes = s->bytes;
	if (suits)
		s->action = choose_action(n, s, u);
	else if (s->folded)
		s->action = UNFOLD;
	u->stalled = false;
	if (s->action != NOTHING)
		return ST_UNIT_PAGE;
	if (u->walked)
		p->unit->not_before_us = world_mono_us(n->world) + REST_US;
	p->unit->wake_us = barred ? u->barred_until_us : u->minute_ends_us;
	return p->unit->wake_us > world_mono_us(n->world) ? ST_UNIT_IDLE
							  : ST_UNIT_ENDED;
}

const struct st_resident_def st_folding_units = {"folding", NULL, plan};

/* ---- events ---- */

/* As of the last sweep. */
static bool
has_folds(const struct st_node *n)
{
	return n->index_health && n->index_health->has_folds;
}

static bool
may_have_work(struct st_node *n)
{
	return st_folding_is_enabled(n) || has_folds(n);
}

static void
reconsider(struct st_node *n, const struct cl_index *def)
{
	if (def && st_index_may_fold(def))
		(void)st_resident_add(n, ST_INDEX_FOLDING, def->id, false);
}

/* Many indexes take turns. */
void
st_folding_sweep(struct st_node *n)
{
	for (uint32_t i = 0; i < INDEXES_PER_SWEEP && may_have_work(n); i++) {
		const struct cl_object *o =
		    cl_each(n->catalog.snap, CL_INDEX, &n->folding_next);

		if (!o) {
			n->folding_next = 0;
			return;
		}
		reconsider(n, &o->u.index);
	}
}

void
st_folding_survey(struct st_node *n, uint64_t since)
{
	const struct cl_catalog *c = n->catalog.snap;
	const struct cl_object *o;
	const struct cl_index *def;
	size_t at = 0;

	if (!may_have_work(n))
		return;
	while ((o = cl_catalog_next_change(c, CL_SHARDS, since, &at))) {
		reconsider(n, cl_catalog_index(c, o->id));
		for (size_t i = 0; (def = cl_index_each(c, o->id, &i));)
			reconsider(n, def);
	}
}

static void
bar(const struct st_node *n, struct unit *u)
{
	u->barred_until_us =
	    world_mono_us(n->world) + BARRED_SWEEPS * n->conf.sweep_interval_us;
}

void
st_folding_note_fillers(struct st_node *n, uint32_t index, uint32_t count)
{
	if (count >= FILLERS_MAX)
		bar(n, unit_of(
			   st_resident_add(n, ST_INDEX_FOLDING, index, false)));
}

void
st_folding_note_walk(
    struct st_node *n, const struct cl_index *def, uint64_t entries)
{
	struct unit *u;

	if (entries < LONG_WALK || !st_index_may_fold(def) || !has_folds(n))
		return;
	u = unit_of(st_resident_add(n, ST_INDEX_FOLDING, def->id, false));
	if (world_mono_us(n->world) >= u->minute_ends_us) {
		u->minute_ends_us = world_mono_us(n->world) + MINUTE_US;
		u->walked = 0;
	}
	u->walked += entries;
	if (u->walked > WALKED_MAX)
		bar(n, u);
}
