/* The survivors' Raft groups: their applied states and their log tails. */
#include "base/mutate.h"
#include "storage/recover/state.h"
#include "storage/state/logrun.h"
#include "storage/state/skipped.h"

struct err *
st_rc_malformed(
    struct st_recovery *r, const struct st_survivor *s, const char *what)
{
	return err_hint(
	    ERR(r->arena, ERRCODE_DATA_CORRUPTED,
		"survivor \"%s\" has a malformed %s", s->name, what),
	    "Recover from the other survivors, or restore a backup.");
}

struct err *
st_rc_each_record(
    struct st_recovery *r, char letter, st_rc_record_visit *visit, void *arg)
{
	struct arena *a = arena_new(r->arena, "records");
	const char end = (char)(letter + 1);

	for (uint32_t i = 0; i < r->n; i++) {
		struct st_rc_reader in;

		TRY(st_rc_reader_open(&in, &r->survivors[i], a, KV_META,
		    str_of(&letter, 1), str_of(&end, 1)));
		while (in.key.len) {
			struct cur key = cur_of(str_skip(in.key, 1));

			TRY(visit(arg, in.survivor, &key, in.value));
			if (!cur_ok(&key))
				return st_rc_malformed(r, in.survivor, "key");
			TRY(st_rc_reader_next(&in));
		}
	}
	arena_free(a);
	return NULL;
}

struct err *
st_rc_each_entry(struct st_recovery *r, struct st_rc_replica *x, uint64_t first,
    uint64_t last, st_rc_entry_visit *visit, void *arg)
{
	struct arena *a = arena_new(r->arena, "log");
	struct st_run run = {.index = 0};
	struct st_rc_reader in;
	struct buf from, to;

	buf_init(&from, a);
	buf_init(&to, a);
	st_key_log(&from, x->group->gid, first);
	st_key_log(&to, x->group->gid, UINT64_MAX);
	TRY(st_rc_reader_open(
	    &in, x->survivor, a, KV_LOG, buf_view(&from), buf_view(&to)));
	while (in.key.len && run.index <= last) {
		struct cur index = cur_of(str_skip(in.key, ST_GID_LEN));
		struct str bytes;

		if (!st_run_open(&run, cur_be64(&index), in.value))
			return st_rc_malformed(r, x->survivor, "log record");
		while (run.index <= last && st_run_next(&run, &bytes))
			if (run.index > first)
				TRY(visit(arg, x, bytes));
		TRY(st_rc_reader_next(&in));
	}
	arena_free(a);
	return NULL;
}

struct st_rc_group *
st_rc_group_find(const struct st_recovery *r, uint32_t placement, uint16_t slot)
{
	uint64_t id = st_group_lane((struct st_gid){placement, slot, 0});

	return map_get(r->groups, MAP_KEY(&id));
}

struct st_rc_group *
st_rc_group_next(const struct st_recovery *r, size_t *at)
{
	void *g;

	return map_next(r->groups, at, NULL, &g) ? g : NULL;
}

struct st_rc_replica *
st_rc_replica_of(
    struct st_recovery *r, struct st_survivor *s, struct st_gid gid)
{
	struct st_rc_group *g = st_rc_group_find(r, gid.placement, gid.slot);
	uint64_t id = st_group_lane(gid);
	struct st_rc_replica **x;

	if (!g) {
		g = NEW(r->arena, struct st_rc_group);
		g->gid = gid;
		g->replicas = NEW_N(r->arena, struct st_rc_replica *, r->n);
		map_put(r->groups, MAP_KEY(&id), g);
	}
	x = &g->replicas[s - r->survivors];
	if (!*x) {
		*x = NEW(r->arena, struct st_rc_replica);
		**x = (struct st_rc_replica){.group = g,
		    .survivor = s,
		    .schemas = map_new(r->arena),
		    .skipped = map_new(r->arena)};
	}
	return *x;
}

bool
st_rc_is_complete(const struct st_rc_replica *x)
{
	return x && (!x->resyncing || mutate("recover_trusts_resync")) &&
	       (x->record.applied || x->group->gid.epoch < CL_EPOCH_CONTINUED);
}

bool
st_rc_stands_in(
    const struct st_rc_replica *x, const struct st_rc_replica *other)
{
	return st_rc_is_complete(x) && !x->corrupt &&
	       x->group == other->group &&
	       x->record.applied + x->n_tail >= other->record.applied;
}

/* ---- loading ---- */

static void
note_stamp(struct st_recovery *r, cl_stamp stamp)
{
	if (stamp > r->newest)
		r->newest = stamp;
}

/* The rows of the earlier epoch would replace those that were restored. */
static struct err *
two_epochs(
    struct st_recovery *r, const struct st_survivor *s, struct st_gid gid)
{
	return err_hint(
	    err_detail(ERR(r->arena, ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE,
			   "the survivors have group (%u, %u) from before and "
			   "from after it was declared lost",
			   gid.placement, gid.slot),
		"Survivor \"%s\" has epoch %u.", s->name, gid.epoch),
	    "Leave out the nodes that were lost at that time.");
}

struct loading {
	struct st_recovery *recovery;
	char letter;
};

static struct err *
take_record(void *arg, struct st_survivor *s, struct cur *key, struct str value)
{
	const struct loading *l = arg;
	struct st_recovery *r = l->recovery;
	struct cur c = cur_of(value);
	struct st_gid gid;
	bool ok = st_gid_get(key, &gid);
	struct st_rc_replica *x = st_rc_replica_of(r, s, gid);

	if (ok && !st_gid_eq(gid, x->group->gid))
		return two_epochs(r, s, gid);
	if (l->letter == 'G') {
		ok = ok && st_group_record_get(value, &x->record);
		note_stamp(r, x->record.stamp);
	} else if (l->letter == 'M') {
		ok = ok && st_members_get(&c, &x->members);
	} else if (l->letter == 'R') {
		x->resyncing = true;
	} else if (l->letter == ST_PASSED_RECORD) {
		x->passed_record = arena_str(r->arena, value);
	} else if (l->letter == 'V') {
		uint32_t table = cur_be32(key), version = cur_le32(&c);

		if (!st_owned_load(
			&x->owned, gid, (struct st_schema){table, version}))
			map_put(x->schemas, MAP_KEY(&table),
			    arena_dup(r->arena, &version, sizeof version));
	}
	return ok && cur_ok(&c) ? NULL : st_rc_malformed(r, s, "Raft state");
}

/* The record can outlive its group. */
static struct err *
take_skipped(
    void *arg, struct st_survivor *s, struct cur *key, struct str value)
{
	struct st_recovery *r = arg;
	const uint32_t table = cur_be32(key);
	const cl_stamp stamp = st_skipped_get(value);
	const struct st_rc_group *g;
	struct st_gid gid;

	if (!st_gid_get(key, &gid) || !stamp)
		return st_rc_malformed(r, s, "Raft state");
	g = st_rc_group_find(r, gid.placement, gid.slot);
	if (g && g->replicas[s - r->survivors])
		map_put(g->replicas[s - r->survivors]->skipped, MAP_KEY(&table),
		    arena_dup(r->arena, &stamp, sizeof stamp));
	return NULL;
}

/* So can this one. */
static struct err *
take_corrupt(
    void *arg, struct st_survivor *s, struct cur *key, struct str value)
{
	struct st_recovery *r = arg;
	const struct st_rc_group *g;
	struct st_gid gid;

	(void)value;
	if (!st_gid_get(key, &gid))
		return st_rc_malformed(r, s, "Raft state");
	g = st_rc_group_find(r, gid.placement, gid.slot);
	if (g && st_gid_eq(gid, g->gid) && g->replicas[s - r->survivors])
		g->replicas[s - r->survivors]->corrupt =
		    !mutate("recover_ignores_mark");
	return NULL;
}

static struct err *
take_clock_bound(
    void *arg, struct st_survivor *s, struct cur *key, struct str value)
{
	struct cur c = cur_of(value);

	(void)s;
	if (!key->left)
		note_stamp(arg, cur_le64(&c));
	return NULL;
}

static struct err *
take_entry(void *arg, struct st_rc_replica *x, struct str bytes)
{
	struct st_recovery *r = arg;
	struct st_entry *e;

	x->tail =
	    arena_more(r->arena, x->tail, x->n_tail, &x->cap_tail, sizeof *e);
	e = &x->tail[x->n_tail++];
	TRY(st_entry_decode(r->arena, arena_str(r->arena, bytes), e));
	if (e->index != x->record.applied + x->n_tail)
		return st_rc_malformed(r, x->survivor, "log");
	note_stamp(r, e->stamp);
	note_stamp(r, e->committed);
	return NULL;
}

/* ---- choosing among logs ---- */

/* The position in the log that is nearest to `index`, from `applied` on. */
static struct raft_position
place_near(const struct st_rc_replica *x, uint64_t index)
{
	uint64_t n = index > x->record.applied ? index - x->record.applied : 0;

	if (n > x->n_tail)
		n = x->n_tail;
	return (struct raft_position){
	    n ? x->tail[n - 1].ballot : x->record.ballot,
	    x->record.applied + n};
}

/* The replica that would win an election. */
static struct st_rc_replica *
best_log(
    const struct st_recovery *r, const struct st_rc_group *g, bool complete)
{
	struct st_rc_replica *best = NULL;

	for (uint32_t i = 0; i < r->n; i++) {
		struct st_rc_replica *x = g->replicas[i];

		if (x && (!complete || st_rc_is_complete(x)) &&
		    (!best || !raft_log_covers(place_near(best, UINT64_MAX),
				  place_near(x, UINT64_MAX))))
			best = x;
	}
	return best;
}

/* Terms never fall along a log, and applied entries are final. */
static bool
contradicts_applied(const struct st_entry *e, const struct st_rc_replica *other)
{
	return e->index <= other->record.applied &&
	       raft_term_cmp(&e->ballot, &other->record.ballot) > 0;
}

/* An entry before the winner's applied state cannot be compared. It is only
 * worth the risk if the winner lacks rows. */
static bool
diverges(const struct st_entry *e, const struct st_rc_replica *winner)
{
	struct raft_position at = place_near(winner, e->index);

	return raft_term_cmp(&e->ballot, &at.term) != 0 &&
	       (e->index >= at.index || st_rc_is_complete(winner)) &&
	       !mutate("recover_divergent_tail");
}

static void
cut_tails(const struct st_recovery *r, const struct st_rc_replica *by,
    bool (*cuts)(const struct st_entry *e, const struct st_rc_replica *by),
    bool only_complete)
{
	for (uint32_t i = 0; by && i < r->n; i++) {
		struct st_rc_replica *x = by->group->replicas[i];
		uint32_t kept = 0;

		if (!x || (only_complete && !st_rc_is_complete(x)))
			continue;
		while (kept < x->n_tail && !cuts(&x->tail[kept], by))
			kept++;
		x->n_tail = kept;
	}
}

static void
list_ranges(struct st_rc_replica *x)
{
	st_passed_get(x->passed_record, &x->owned, &x->passed);
	for (uint32_t i = 0; i < x->n_tail; i++)
		st_passed_take(&x->passed, &x->tail[i]);
}

static struct err *
load_tails(struct st_recovery *r, struct st_rc_group *g)
{
	for (uint32_t i = 0; i < r->n; i++) {
		struct st_rc_replica *x = g->replicas[i];

		if (x && !mutate("recover_without_tail"))
			TRY(st_rc_each_entry(r, x, x->record.applied + 1,
			    UINT64_MAX, take_entry, r));
	}
	for (uint32_t i = 0; i < r->n; i++)
		cut_tails(r, g->replicas[i], contradicts_applied, false);
	cut_tails(r, best_log(r, g, false), diverges, false);
	g->best = best_log(r, g, true);
	cut_tails(r, g->best, diverges, true);
	for (uint32_t i = 0; i < r->n; i++)
		if (g->replicas[i])
			list_ranges(g->replicas[i]);
	return NULL;
}

struct err *
st_rc_replicas_load(struct st_recovery *r)
{
	struct st_rc_group *g;
	size_t at = 0;

	/* A replica that has applied nothing yet has only its vote ('P'). */
	for (const char *letter = "GMPRVo"; *letter; letter++)
		TRY(st_rc_each_record(
		    r, *letter, take_record, &(struct loading){r, *letter}));
	TRY(st_rc_each_record(r, ST_SKIPPED_RECORD, take_skipped, r));
	TRY(st_rc_each_record(r, 'x', take_corrupt, r));
	TRY(st_rc_each_record(r, 'B', take_clock_bound, r));
	while ((g = st_rc_group_next(r, &at)))
		TRY(load_tails(r, g));
	return NULL;
}
