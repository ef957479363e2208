#include "storage/member/rebuild.h"

#include "base/log.h"
#include "base/mutate.h"
#include "cluster/ddl.h"
#include "cluster/key.h"
#include "storage/member/witness.h"
#include "storage/raft/apply.h"
#include "storage/raft/config.h"
#include "storage/raft/elect.h"
#include "storage/raft/logfile.h"
#include "storage/runtime/catalog.h"
#include "storage/runtime/identity.h"
#include "storage/runtime/record.h"
#include "storage/txn/propose.h"

#define SLICE_GROUPS      256u
#define SLICE_OBJECTS     256u
#define ADOPTIONS_SKIPPED 1000000u
#define LEAD_US           60000000u
/* What the catalog lacks may have used as many ids, and rows under them: none
 * of these is given out again. */
#define IDS_SKIPPED 65536u

/* ---- records ---- */

struct slice {
	struct arena *arena; /* a root */
	struct str from;     /* of KV_META */
	struct str next;     /* demote_job: where to continue */
	struct st_members alone;
	bool done;
};

static struct str
record_key(struct arena *a, void (*name)(struct buf *b, struct st_gid g),
    struct st_gid g)
{
	struct buf b;

	buf_init(&b, a);
	name(&b, g);
	return buf_view(&b);
}

static struct st_group_record
read_group(struct kv *kv, struct arena *a, struct st_gid gid)
{
	struct st_group_record r = {.applied = 0};
	struct str v;

	if (kv_get(kv, KV_META, record_key(a, st_key_group, gid), &v))
		st_group_record_get(v, &r);
	return r;
}

/* Its log ends with what is applied, and it has one member. */
static void
cut_group(struct kv *kv, struct slice *s, struct st_gid gid)
{
	const struct st_group_record r = read_group(kv, s->arena, gid);
	struct buf members;

	st_logfile_truncate(kv, s->arena, gid, r.applied + 1);
	/* Nobody is there to complete it. */
	kv_del(kv, KV_META, record_key(s->arena, st_key_pass, gid));
	/* Who votes about the catalog is said there. */
	if (gid.placement == CL_PLACEMENT_CATALOG)
		return;
	buf_init(&members, s->arena);
	st_members_put(&members, &s->alone);
	kv_put(kv, KV_META, record_key(s->arena, st_key_members, gid),
	    buf_view(&members));
}

/* Groups that have a record under a letter, some at a time. */
static void
slice_job(struct kv *kv, void *arg)
{
	struct slice *s = arg;
	struct st_gid gids[SLICE_GROUPS];
	struct kv_cur *c = kv_open(kv, KV_META);
	struct str k, v, letter = {s->from.p, 1};
	uint32_t n = 0;
	bool more = kv_seek(c, s->from, &k, &v);

	while (more && n < SLICE_GROUPS && str_has_prefix(k, letter)) {
		struct cur at = cur_of(str_skip(k, 1));

		if (st_gid_get(&at, &gids[n]))
			n++;
		more = kv_next(c, &k, &v);
	}
	s->done = !more || !str_has_prefix(k, letter);
	if (!s->done)
		s->from = arena_str(s->arena, k);
	kv_close(c);
	for (uint32_t i = 0; i < n; i++)
		cut_group(kv, s, gids[i]);
}

static struct err *
run_job(struct st_node *n, struct arena *a,
    void (*job)(struct kv *kv, void *arg), void *arg)
{
	return engine_run(n->engine, ST_LANE_META, ENGINE_WRITE, job, arg) ==
		       ENGINE_OK
		   ? NULL
		   : ERR(a, ERRCODE_DISK_FULL,
			 "the data directory's disk is full");
}

/* Those that have applied something, and those that were only voted about. */
static struct err *
cut_groups(struct st_node *n, struct arena *a)
{
	for (const char *letter = "GP"; *letter; letter++) {
		struct str from = arena_str(a, str_of(letter, 1));
		bool done = false;

		while (!done) {
			struct st_scratch *x = st_scratch_new(n, "rebuild");
			struct slice s = {.arena = x->arena,
			    .from = from,
			    .alone = {1, {n->id.member}}};
			struct err *e = run_job(n, a, slice_job, &s);

			from = arena_str(a, s.from);
			done = s.done;
			st_scratch_free(x);
			TRY(e);
		}
	}
	return NULL;
}

/* The lost cluster may have aborted a parallel commit whose parts are all here.
 * So its commit record becomes a plain Prepare, which is aborted unless there
 * is a Decide. One job handles one prepared part. */
static void
demote_job(struct kv *kv, void *arg)
{
	struct slice *s = arg;
	struct kv_cur *c = kv_open(kv, KV_META);
	struct st_entry e = {.kind = ST_ENTRY_EMPTY};
	struct buf next, plain;
	struct str k, v;

	s->done = !kv_seek(c, s->from, &k, &v) || !str_has_prefix(k, STR("Y"));
	if (!s->done) {
		k = arena_str(s->arena, k);
		v = arena_str(s->arena, v);
	}
	kv_close(c);
	if (s->done)
		return;
	buf_init(&next, s->arena);
	buf_put(&next, k.p, k.len);
	buf_u8(&next, 0);
	s->next = buf_view(&next);
	if (st_entry_decode(s->arena, v, &e) || !st_entry_is_commit_record(&e))
		return;
	e.parallel = false;
	buf_init(&plain, s->arena);
	st_entry_encode(&plain, &e);
	kv_put(kv, KV_META, k, buf_view(&plain));
}

static struct err *
demote_commit_records(struct st_node *n, struct arena *a)
{
	struct slice s = {.next = STR("Y")};
	struct err *e = NULL;

	while (!e && !s.done && !mutate("rebuild_recovers_commits")) {
		struct st_scratch *x = st_scratch_new(n, "rebuild");

		s.arena = x->arena;
		s.from = s.next;
		e = run_job(n, a, demote_job, &s);
		s.next = arena_str(a, s.next);
		st_scratch_free(x);
	}
	return e;
}

static void
incomplete_job(struct kv *kv, void *arg)
{
	uint32_t *n = arg;
	struct kv_cur *c = kv_open(kv, KV_META);
	struct str k, v;
	bool more = kv_seek(c, STR("R"), &k, &v);

	for (*n = 0; more && str_has_prefix(k, STR("R")); ++*n)
		more = kv_next(c, &k, &v);
	kv_close(c);
}

/* Is all there, as far as this witness knows, and does it fit together? */
static struct err *
check_whole(struct st_node *n, struct arena *a)
{
	uint32_t incomplete;
	struct err *e = NULL;
	struct str v;

	engine_run(
	    n->engine, ST_LANE_META, ENGINE_READ, incomplete_job, &incomplete);
	if (incomplete)
		e = err_detail(ERR(a, ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE,
				   "this witness had not finished its initial "
				   "copy of the data"),
		    "Its replicas of %u shards are incomplete.", incomplete);
	else if (st_record_get(n, STR("H"), a, &v))
		e = err_detail(
		    ERR(a, ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE,
			"this witness had not caught up with the cluster"),
		    "Rows may be missing, and transactions may be partial.");
	return e ? err_hint(e, "If no better copy of the data exists, start it "
			       "with --rebuild-anyway.")
		 : NULL;
}

struct err *
st_rebuild(struct st_node *n, struct arena *a)
{
	struct str v;

	if (!n->id.rebuilds) {
		if (!n->id.known || !st_record_get(n, STR("W"), a, &v))
			return err_hint(
			    ERR(a, ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE,
				"this is not the data directory of a witness"),
			    "Start without --rebuild.");
		if (!n->conf.rebuild_anyway)
			TRY(check_whole(n, a));
		/* First: from now on it belongs to no other cluster, whatever
		 * becomes of this start. */
		world_random(n->world, n->id.cluster, sizeof n->id.cluster);
		n->id.rebuilds = true;
		TRY(st_identity_save(n, a));
		st_addrs_save(n, STR(""));
	}
	TRY(demote_commit_records(n, a));
	return cut_groups(n, a);
}

/* ---- the catalog ---- */

struct begin {
	struct arena *arena; /* a root */
	const struct cl_catalog *catalog;
	cl_stamp stamp;
};

/* The Adopt of shards that have arrived may be among the entries that were cut
 * off. It would have raised the target's timestamp and tombstone floor. */
static void
raise_targets(struct kv *kv, struct arena *a, const struct cl_placement *p)
{
	cl_stamp stamp = 0, floor = 0;

	for (uint16_t i = 0; i < p->n_slots; i++) {
		const struct st_group_record r = read_group(
		    kv, a, (struct st_gid){p->id, i, p->slots[i].epoch});

		stamp = r.stamp > stamp ? r.stamp : stamp;
		floor = r.floor > floor ? r.floor : floor;
	}
	for (uint16_t i = 0; i < p->n_slots; i++) {
		const struct st_gid gid = {p->id, i, p->slots[i].epoch};
		struct st_group_record r;
		struct buf record;

		if (!p->slots[i].received || mutate("rebuilt_below_source"))
			continue;
		r = read_group(kv, a, gid);
		r.stamp = stamp;
		r.floor = floor;
		buf_init(&record, a);
		st_group_record_put(&record, &r);
		kv_put(kv, KV_META, record_key(a, st_key_group, gid),
		    buf_view(&record));
	}
}

/* Groups that went on with a table begin with something, or cannot be led
 * (leave.h). This witness has nothing of those whose tables it did not mirror.
 */
static void
begin_job(struct kv *kv, void *arg)
{
	struct begin *b = arg;
	const struct st_group_record first = {.applied = 1, .stamp = b->stamp};
	const struct cl_object *o;
	struct buf record;
	size_t at = 0;

	buf_init(&record, b->arena);
	st_group_record_put(&record, &first);
	while ((o = cl_each(b->catalog, CL_PLACEMENT, &at))) {
		const struct cl_placement *p = &o->u.placement;

		for (uint32_t i = 0; i < p->n_slots && !p->waits; i++) {
			struct st_gid gid = {
			    p->id, (uint16_t)i, p->slots[i].epoch};
			struct str key, v;

			if (gid.epoch < CL_EPOCH_CONTINUED)
				continue;
			key = record_key(b->arena, st_key_group, gid);
			if (!kv_get(kv, KV_META, key, &v))
				kv_put(kv, KV_META, key, buf_view(&record));
		}
		raise_targets(kv, b->arena, p);
	}
}

static void
replace_members(const struct st_node *n, struct cl_ddl *d)
{
	const struct cl_object *o;
	size_t at = 0;

	while ((o = cl_each(n->catalog.snap, CL_MEMBER, &at))) {
		struct cl_object own = *o;

		own.u.member.witness = own.u.member.leaves = false;
		if (o->id == n->id.member)
			cl_ddl_replace(d, &own);
		else
			cl_ddl_drop(d, CL_MEMBER, o->id);
	}
}

/* Tables that were pinned go where the others do: their nodes are gone. */
static void
replace_placements(struct st_node *n, struct arena *a, struct cl_ddl *d)
{
	const struct cl_object *o;
	size_t at = 0;

	while ((o = cl_each(n->catalog.snap, CL_PLACEMENT, &at))) {
		struct cl_object own = *o;
		struct cl_placement *p = &own.u.placement;

		st_placement_alone(a, p, n->id.member);
		if (p->id == CL_PLACEMENT_CATALOG) {
			cl_placement_pin(p,
			    arena_dup(a, &n->id.member, sizeof n->id.member),
			    1);
		} else if (p->kind == CL_PLACE_PINS) {
			p->kind = CL_PLACE_CLUSTER;
			p->n_pins = 0;
			p->pins = NULL;
			p->paused = false;
		}
		/* No other replica is left to repair one that missed an
		 * adoption. A log may also know of adoptions that the catalog
		 * has lost. This change cancels a transfer in progress, and an
		 * adoption starts again under the new number. */
		p->adoptions.groups = 0;
		if (p->id != CL_PLACEMENT_CATALOG &&
		    cl_has_level(n->catalog.snap, CL_FEATURE_RANGED_PLACEMENTS))
			p->adoptions.begun += ADOPTIONS_SKIPPED;
		cl_ddl_replace(d, &own);
	}
}

/* The catalog may call an entry table ready while the logs here lack part of
 * its backfill. The new cluster builds those that it needs. */
static bool
drop_entry_tables(struct st_node *n, struct arena *a)
{
	while (cl_kind_count(n->catalog.snap, CL_ENTRY_TABLE)) {
		struct cl_catalog *c = st_catalog_pin(n, a);
		struct cl_ddl *d = cl_ddl_new(a, c);
		const struct cl_object *o;
		size_t at = 0;

		for (uint32_t i = 0;
		     i < SLICE_OBJECTS && (o = cl_each(c, CL_ENTRY_TABLE, &at));
		     i++)
			cl_ddl_drop(d, o->kind, o->id);
		if (!st_propose_ddl(n, a, d))
			return false;
	}
	return true;
}

static void
end_job(struct kv *kv, void *arg)
{
	(void)arg;
	kv_del(kv, KV_META, STR("W"));
	kv_del(kv, KV_META, STR("H"));
}

struct err *
st_rebuild_catalog(struct st_node *n, struct arena *a)
{
	uint64_t until = world_mono_us(n->world) + LEAD_US;
	struct st_scratch *s = st_scratch_new(n, "rebuild");
	struct begin b = {s->arena, st_catalog_pin(n, a), st_now(n)};
	struct err *e = run_job(n, a, begin_job, &b);
	struct st_refusal why;
	struct cl_object cluster;
	struct cl_ddl *d;

	st_scratch_free(s);
	TRY(e);
	if (!st_group_lead(n, st_catalog_gid, 0, until, &why))
		return ERR(a, ERRCODE_CANNOT_CONNECT_NOW,
		    "could not open this node's replica of the catalog (reason "
		    "code %u)",
		    (unsigned)why.why);
	d = cl_ddl_new(a, st_catalog_pin(n, a));
	cluster = *cl_find(n->catalog.snap, CL_CLUSTER, 0);
	memcpy(cluster.u.cluster.id, n->id.cluster, sizeof n->id.cluster);
	/* The groups have logged the era. */
	cluster.u.cluster.site =
	    (struct cl_site){.era = cluster.u.cluster.site.era};
	cl_ddl_replace(d, &cluster);
	/* The first call stops at the end of a lap. */
	(void)cl_ddl_skip_ids(d, IDS_SKIPPED - cl_ddl_skip_ids(d, IDS_SKIPPED));
	(void)cl_ddl_fences(d, IDS_SKIPPED);
	(void)cl_ddl_placement_ids(d, IDS_SKIPPED);
	replace_members(n, d);
	replace_placements(n, a, d);
	if (!st_propose_ddl(n, a, d) || !drop_entry_tables(n, a))
		return ERR(a, ERRCODE_CANNOT_CONNECT_NOW,
		    "the catalog of the new cluster could not be written");
	TRY(run_job(n, a, end_job, NULL));
	n->id.rebuilds = false;
	LOG(n->world, LOG_INFO, "node", "rebuilt", "member=%u", n->id.member);
	return st_identity_save(n, a);
}
