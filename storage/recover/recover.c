#include <stdlib.h>

#include "base/mutate.h"
#include "cluster/identity.h"
#include "storage/recover/check.h"
#include "storage/runtime/peer.h"

/* ---- planning ---- */

static int
survivor_cmp(const void *a, const void *b)
{
	const struct st_survivor *x = a, *y = b;

	return (x->id.member > y->id.member) - (x->id.member < y->id.member);
}

static struct err *
open_survivors(struct st_recovery *r, struct str list)
{
	struct arena *a = r->arena;
	struct st_survivor *s;
	struct str name;

	while ((name = str_next_item(&list)).len) {
		r->survivors =
		    arena_more(a, r->survivors, r->n, &r->cap, sizeof *s);
		s = &r->survivors[r->n++];
		s->client = r->client;
		s->name = arena_cstr(a, name);
		TRY(st_survivor_open(s, a));
	}
	if (!r->n)
		return ERR(a, ERRCODE_CONFIG_FILE_ERROR,
		    "--recover names no survivor");
	qsort(r->survivors, r->n, sizeof *s, survivor_cmp);
	for (s = r->survivors; s + 1 < r->survivors + r->n; s++) {
		bool strangers =
		    memcmp(s->id.cluster, s[1].id.cluster, CL_CLUSTER_ID) != 0;

		if (strangers || s->id.member == s[1].id.member)
			return ERR(a, ERRCODE_CONFIG_FILE_ERROR,
			    "survivors \"%s\" and \"%s\" %s", s->name,
			    s[1].name,
			    strangers ? "belong to different clusters"
				      : "are the same node");
	}
	return NULL;
}

struct err *
st_recovery_open(struct st_node *client, struct arena *a, const char *survivors,
    struct st_recovery **out)
{
	struct st_recovery *r = *out = NEW(a, struct st_recovery);

	*r = (struct st_recovery){.arena = a,
	    .client = client,
	    .nodes = st_restore_alone(a, &client->conf),
	    .groups = map_new(a),
	    .counts = map_new(a),
	    .doubted = map_new(a),
	    .newest = cl_stamp_of_us(world_wall_us(client->world))};
	r->merge = st_rc_merge_new(r);
	TRY(open_survivors(r, str_c(survivors)));
	TRY(st_rc_replicas_load(r));
	TRY(st_rc_catalog_load(r));
	TRY(st_rc_check_laps(r));
	TRY(st_rc_coverage_load(r));
	return st_rc_outcomes_settle(r);
}

void
st_recovery_fork(struct st_recovery *r)
{
	r->forks = true;
}

void
st_recovery_share(struct st_recovery *r, const struct st_restore_nodes *nodes)
{
	r->nodes = nodes;
}

void
st_recovery_close(struct st_recovery *r)
{
	st_rc_team_leave(r->team);
	st_peers_close(r->client);
	for (uint32_t i = 0; i < r->n; i++)
		st_survivor_close(&r->survivors[i]);
}

/* ---- writing the new directory ---- */

/* A new directory passes these in order. A fork ends after the checks. */
enum phase { PLANNED, MET, AGREED, CHECKED, FLUSHED, FENCED };

struct run {
	struct st_recovery *recovery;
	uint32_t next_catalog_row;
	enum phase phase;
	uint64_t sequence_gap;
	struct buf *report;
};

static void
enter(struct run *run, enum phase phase)
{
	ASSERT(phase == run->phase + 1);
	run->phase = phase;
}

static struct err *
wait_for_all(struct st_recovery *r)
{
	struct str *all;

	return st_rc_team_round(r->team, r->arena, STR_NONE, &all);
}

/* The nodes agree on the timestamp of the recovery, and on a label for the new
 * cluster's id that no other attempt has. */
static struct err *
meet(struct run *run, struct str *label)
{
	struct st_recovery *r = run->recovery;
	struct buf own, joint;
	struct str *all;

	buf_init(&own, r->arena);
	buf_le64(&own, r->newest);
	buf_le64(&own, world_random_u64(r->client->world));
	TRY(st_rc_team_round(r->team, r->arena, buf_view(&own), &all));
	buf_init(&joint, r->arena);
	buf_lenstr(&joint, str_c(r->code));
	buf_le64(&joint, run->sequence_gap);
	for (uint32_t i = 0; i < r->nodes->n; i++) {
		struct cur c = cur_of(all[i]);
		const cl_stamp newest = cur_le64(&c);

		if (newest > r->newest && !mutate("recover_own_stamp"))
			r->newest = newest;
		buf_lenstr(&joint, all[i]);
	}
	*label = buf_view(&joint);
	enter(run, MET);
	return NULL;
}

/* The id covers the report, the options and the layout. */
static struct err *
begin(void *arg, const struct cl_catalog *catalog)
{
	struct run *run = arg;
	struct st_recovery *r = run->recovery;
	const struct str id =
	    str_of(cl_catalog_cluster(catalog)->id, CL_CLUSTER_ID);
	struct str *all;

	TRY(st_rc_team_round(r->team, r->arena, id, &all));
	for (uint32_t i = 0; i < r->nodes->n; i++) {
		if (str_eq(all[i], id))
			continue;
		st_rc_team_linger(r->team);
		return err_hint(ERR(r->arena, ERRCODE_CONFIG_FILE_ERROR,
				    "node %.*s has planned another recovery",
				    STR_FMT(r->nodes->list[i].addr)),
		    "All new nodes need the same release, survivors, list of "
		    "nodes, --sequence-gap, storage.spread_size and "
		    "storage.shard_size. Repeat the command on all of them.");
	}
	if (r->nodes->n > 1)
		st_rc_select_share(r, catalog);
	enter(run, AGREED);
	return NULL;
}

static struct err *
next_row(void *arg, struct str *key, struct str *value)
{
	struct run *run = arg;
	const struct st_recovery *r = run->recovery;

	ASSERT(run->phase == MET || run->phase == AGREED);
	if (run->phase == AGREED) {
		TRY(st_rc_team_watch(r->team, r->arena));
		return st_rc_merge_next(r->merge, key, value);
	}
	*key = *value = STR_NONE;
	if (run->next_catalog_row == r->n_catalog_rows)
		return NULL;
	*key = r->catalog_rows[run->next_catalog_row].key;
	*value = r->catalog_rows[run->next_catalog_row++].value;
	return NULL;
}

static void
predecessor_job(struct kv *kv, void *arg)
{
	kv_put(kv, KV_META, ST_KEY_PREDECESSOR, str_of(arg, CL_CLUSTER_ID));
}

/* The first node fences the survivors once all nodes have their data on disk,
 * and the others wait for that. */
static struct err *
fence(struct run *run, const struct st_restored *target, const uint8_t *id)
{
	struct st_recovery *r = run->recovery;
	const bool fences = r->nodes->own == 1 && !mutate("recover_unfenced");

	if (engine_run(target->engine, ST_LANE_META, ENGINE_WRITE,
		predecessor_job, r->survivors->id.cluster) != ENGINE_OK)
		return ERR(r->arena, ERRCODE_DISK_FULL,
		    "not enough disk space for the recovery");
	engine_sync(target->engine);
	TRY(wait_for_all(r));
	enter(run, FLUSHED);
	for (uint32_t i = 0; fences && i < r->n; i++)
		TRY(st_survivor_fence(
		    &r->survivors[i], r->arena, str_of(id, CL_CLUSTER_ID)));
	if (!mutate("recover_ends_before_fence"))
		TRY(wait_for_all(r));
	enter(run, FENCED);
	return NULL;
}

/* The fences come after all that is likely to fail, and before the identity:
 * once a new node can start, no survivor can. */
static struct err *
check_and_fence(struct run *run, const struct st_restored *target)
{
	struct st_recovery *r = run->recovery;
	const uint8_t *id = cl_catalog_cluster(target->catalog)->id;
	struct st_rc_check c = {.recovery = r,
	    .target = target,
	    .catalog = target->catalog,
	    .report = run->report};

	buf_printf(c.report, "\nChecks:\n");
	c.unmended += st_rc_merge_report(r->merge, c.report);
	TRY(st_rc_check_constraints(&c));
	TRY(st_rc_advance_sequences(&c, run->sequence_gap));
	enter(run, CHECKED);
	if (!r->forks)
		TRY(fence(run, target, id));
	buf_printf(c.report,
	    "  Findings that need your attention: %u.\n\n"
	    "The new cluster's id is %s.\n",
	    c.unmended, cl_cluster_id_text(r->arena, id));
	if (!mutate("recover_ends_before_fence"))
		st_rc_team_linger(r->team);
	return NULL;
}

static struct err *
finish(void *arg, const struct st_restored *target)
{
	struct run *run = arg;
	struct err *e;

	st_rc_team_offer(run->recovery->team, target->engine);
	e = check_and_fence(run, target);
	/* The directory gets its identity next. */
	ASSERT(e || run->phase == (run->recovery->forks ? CHECKED : FENCED));
	st_rc_team_leave(run->recovery->team);
	return e;
}

struct err *
st_recovery_run(struct st_recovery *r, st_bulk_opener *open_bulk,
    uint64_t sequence_gap, struct buf *out)
{
	struct run run = {
	    .recovery = r, .sequence_gap = sequence_gap, .report = out};
	struct st_restore_nodes nodes = *r->nodes;
	struct st_restore_input input = {.cluster = r->survivors->id.cluster,
	    .next = next_row,
	    .begin = begin,
	    .finish = finish,
	    .arg = &run,
	    .nodes = &nodes};

	/* The operator confirms a report, and the plan runs once. */
	ASSERT(r->code && !r->team);
	TRY(st_rc_team_open(r->client, r->arena, r->nodes, &r->team));
	TRY(meet(&run, &nodes.label));
	input.stamp = r->newest;
	input.pieces = st_rc_pieces(r, &input.n_pieces);
	return st_restore_rows(
	    r->client->world, r->arena, &r->client->conf, &input, open_bulk);
}
