/* Merges the runs of buffered_runs.h. The records of its sources say where a
 * merge goes, so any job can go on with it, also after a restart.
 *
 * The sources are neighbours in age, and their target takes the place of the
 * oldest. A merge into the file takes all runs. So no record passes a newer one
 * with its key. */
#include <inttypes.h>

#include "base/log.h"
#include "base/metrics.h"
#include "base/mutate.h"
#include "base/probe.h"
#include "storage/engine/packs.h"
#include "storage/engine/run_store.h"

#define MERGE_LANE (UINT64_MAX - 7)
/* So many runs of about one size become one. */
#define FAN_IN        8u
#define WATCH_RECORDS 16u
/* A job gives up after a conflict. Each one halves the next jobs, and from the
 * third on they make no packs, so that a merge cannot starve. */
#define SETBACKS_MAX    9u
#define SETBACKS_PACKED 2u

struct merge {
	const struct st_run_limits *limits;
	uint64_t idle_below;
	uint64_t from; /* file << 32 | id */
	uint32_t setbacks;
	/* The job's results. */
	uint32_t attempts;
	uint64_t next;
	bool found_runs, worked, met_damage;
	uint32_t entries; /* that have reached their index */
};

/* ---- choosing ---- */

static struct st_buffered_run *
run_numbered(struct st_run_set *s, uint64_t number)
{
	for (uint32_t i = 0; i < s->n; i++)
		if (s->list[i].number == number)
			return &s->list[i];
	return NULL;
}

/* Returns the position after the last run that takes part in a merge. */
static uint32_t
first_free(struct st_run_set *s)
{
	uint32_t first = 0;

	for (uint32_t i = 0; i < s->n; i++) {
		const struct st_buffered_run *target =
		    run_numbered(s, s->list[i].into);
		uint32_t at = target ? (uint32_t)(target - s->list) : 0;

		if (s->list[i].into && first <= (at > i ? at : i))
			first = (at > i ? at : i) + 1;
	}
	return first;
}

/* Returns the position from which the newest runs should become one, or s->n.
 * None has over a quarter of the result, so a record is rarely copied. */
static uint32_t
first_of_tier(const struct st_run_set *s, uint32_t lowest)
{
	uint64_t sum = 0, largest = 0;
	uint32_t first = s->n;

	if (s->n - lowest >= ST_RUNS_MAX * 2 / 3)
		return lowest;
	for (uint32_t i = s->n; i-- > lowest;) {
		sum += s->list[i].bytes;
		if (largest < s->list[i].bytes)
			largest = s->list[i].bytes;
		if (s->n - i >= FAN_IN && largest <= sum / (FAN_IN / 2))
			first = i;
	}
	return first;
}

static bool
is_due(const struct st_run_set *s, const struct merge *m)
{
	uint64_t bytes = 0;
	bool idle = true;

	for (uint32_t i = 0; i < s->n; i++) {
		bytes += s->list[i].bytes;
		idle &= s->list[i].newest < m->idle_below;
	}
	return idle || bytes >= m->limits->bytes || s->slots == UINT64_MAX;
}

static uint64_t
assign(struct st_run_set *s, uint32_t first, uint64_t into)
{
	for (uint32_t i = first; i < s->n; i++)
		s->list[i].into = into;
	return into;
}

static uint64_t
begin_tier(struct kv *kv, struct st_run_set *s, uint32_t first,
    struct st_run_writer *w)
{
	st_run_create(kv, w, s);
	if (!mutate("merged_run_is_newest"))
		w->run.oldest = s->list[first].oldest;
	w->run.newest = w->run.oldest;
	for (uint32_t i = first; i < s->n; i++)
		if (w->run.newest < s->list[i].newest)
			w->run.newest = s->list[i].newest;
	return assign(s, first, w->run.number);
}

/* The newest merge is the shortest. It goes first, so that the runs stay few.
 * If the target's record was damaged, its sources are released. */
static uint64_t
resume(struct kv *kv, struct st_run_set *s, struct st_run_writer *w)
{
	uint32_t i = s->n;
	const struct st_buffered_run *target;
	uint64_t into;

	while (!s->list[--i].into)
		continue;
	into = s->list[i].into;
	if (into == ST_RUN_INTO_FILE)
		return into;
	if ((target = run_numbered(s, into))) {
		st_run_resume(kv, w, s, target);
		return into;
	}
	s->list[i].into = 0;
	st_run_store(kv, s, &s->list[i]);
	return 0;
}

/* Returns the `into` of the runs to merge now, or 0. */
static uint64_t
choose(struct kv *kv, struct st_run_set *s, struct merge *m,
    struct st_run_writer *w)
{
	uint32_t busy = first_free(s), first = first_of_tier(s, busy);

	if (!s->n)
		return 0;
	if (!busy && is_due(s, m))
		return assign(s, mutate("newer_runs_merged_first") && s->n > 1,
		    ST_RUN_INTO_FILE);
	if (first < s->n && s->slots != UINT64_MAX)
		return begin_tier(kv, s, first, w);
	m->worked |= busy > 0;
	return busy ? resume(kv, s, w) : 0;
}

/* ---- merging ---- */

static void
write_to_file(struct kv *kv, enum kv_file f, struct str key, struct str value)
{
	const struct kv_ops *ops = kv->buffered.runs.below;

	if (value.len)
		ops->put(kv, f, key, value);
	else if (!mutate("run_removal_not_merged"))
		ops->del(kv, f, key);
	kv->freed |= !value.len;
}

/* A job keeps each page that it changes in the cache until it commits. */
static bool
must_stop(struct kv *kv, const struct merge *m, uint32_t records, uint64_t read)
{
	if (!records || records % WATCH_RECORDS)
		return kv_failed(kv);
	return records >= m->limits->job_records >> m->setbacks ||
	       atomic_load(m->limits->pauses) ||
	       kv->ops->bytes_read(kv) - read > m->limits->job_read;
}

static void
move_records(struct kv *kv, struct merge *m, const struct st_run_set *s,
    struct st_run_reader *sources, uint32_t n, struct st_run_writer *w)
{
	uint64_t read = kv->ops->bytes_read(kv);
	const struct st_run_reader *r;
	uint32_t records = 0;
	struct buf key;

	buf_init(&key, kv_scratch(kv));
	if (!w->set && s->file == KV_INDEX && m->setbacks <= SETBACKS_PACKED)
		st_packer_keep_packs(kv, KV_INDEX);
	for (; (r = st_run_nearest(sources, n, true)) &&
	       !must_stop(kv, m, records, read);
	     records++) {
		buf_set(&key, st_run_key(r));
		if (w->set)
			st_run_append(kv, w, buf_view(&key), st_run_value(r));
		else
			write_to_file(
			    kv, s->file, buf_view(&key), st_run_value(r));
		st_run_pass(kv, sources, n, buf_view(&key), true);
	}
	m->entries = !w->set && s->file == KV_INDEX ? records : 0;
}

static void
save_source(struct kv *kv, const struct st_run_set *s, struct st_run_reader *r)
{
	struct st_buffered_run rest = *r->run;

	if (!r->valid) {
		st_run_drop(kv, s, rest.slot);
		return;
	}
	rest.first = st_run_key(r);
	st_run_store(kv, s, &rest);
	if (!mutate("merged_block_kept"))
		st_run_cut(kv, r, 0, r->at);
}

static void
drop_damaged(struct kv *kv, struct st_run_set *s, struct merge *m)
{
	uint64_t damaged = s->slots;

	for (uint32_t i = 0; i < s->n; i++)
		damaged &= ~(UINT64_C(1) << s->list[i].slot);
	m->worked |= damaged != 0;
	for (; damaged; damaged &= damaged - 1)
		st_run_drop(kv, s, (uint8_t)__builtin_ctzll(damaged));
}

static void
merge_set(struct kv *kv, struct st_run_set *s, struct merge *m)
{
	struct st_run_writer *w = NEW(kv_scratch(kv), struct st_run_writer);
	uint64_t into = choose(kv, s, m, w);
	struct st_run_reader *sources;
	uint32_t n = 0;

	drop_damaged(kv, s, m);
	if (!into)
		return;
	m->worked = true;
	sources = st_run_readers(kv, s->n);
	for (uint32_t i = 0; i < s->n; i++) {
		if (s->list[i].into != into)
			continue;
		st_run_reader_open(&sources[n], &s->list[i]);
		sources[n].consumes = true;
		st_run_seek(kv, &sources[n++], STR_NONE, true);
	}
	move_records(kv, m, s, sources, n, w);
	CODE_PROBE("runs_became_one", w->set != NULL);
	if (w->set)
		st_run_close(kv, w);
	for (uint32_t i = 0; i < n; i++)
		save_source(kv, s, &sources[i]);
}

/* Finds the first set from *at on, in either file. */
static bool
next_set(struct kv *kv, uint64_t *at)
{
	uint32_t id = (uint32_t)*at;

	for (uint64_t f = *at >> 32; f < KV_FILES; f++, id = 0)
		if ((f == KV_INDEX || f == KV_HISTORY) &&
		    st_run_next_id(kv, (enum kv_file)f, &id, true)) {
			*at = f << 32 | id;
			return true;
		}
	return false;
}

static void
merge_some_set(struct kv *kv, struct merge *m, uint64_t from, uint64_t to)
{
	for (uint64_t at = from;
	     !m->worked && !kv_failed(kv) && next_set(kv, &at) && at < to;
	     m->next = ++at) {
		m->found_runs = true;
		merge_set(kv,
		    st_run_set_read(kv, (enum kv_file)(at >> 32), (uint32_t)at),
		    m);
	}
}

/* The sets take turns. After a conflict of its own the job counts as retrying,
 * and does nothing. */
static void
merge_job(struct kv *kv, void *arg)
{
	struct merge *m = arg;

	m->attempts++;
	m->worked = false;
	m->entries = 0;
	m->found_runs = atomic_load(m->limits->pauses);
	if (!m->found_runs && kv->buffered.runs.below) {
		merge_some_set(kv, m, m->from, UINT64_MAX);
		merge_some_set(kv, m, 0, m->from);
	}
	m->met_damage = kv->corrupt;
	if (!m->worked && !kv_failed(kv))
		kv_abort(kv);
}

void
st_runs_age(struct st_runs *r)
{
	atomic_store(&r->idle_below, r->aged_at);
	r->aged_at = atomic_load(&r->next_number);
}

bool
st_runs_merge(
    struct st_runs *r, struct engine *e, const struct st_run_limits *limits)
{
	struct merge m = {.limits = limits,
	    .idle_below = atomic_load(&r->idle_below),
	    .from = r->next_set,
	    .setbacks = r->setbacks};
	enum engine_result result;

	if (!st_runs_are_used(r))
		return false;
	st_presence_begin_pass(&r->presence);
	result = engine_run_slow(e, MERGE_LANE, ENGINE_WRITE, merge_job, &m);
	if (result == ENGINE_ABORT && !m.found_runs)
		st_presence_end_pass(&r->presence);
	if (m.next)
		r->next_set = m.next;
	if (m.attempts > 1)
		r->setbacks += r->setbacks < SETBACKS_MAX;
	else if (result == ENGINE_OK)
		r->setbacks -= r->setbacks > 0;
	if (result != ENGINE_OK)
		return false;
	if (m.met_damage)
		LOG(NULL, LOG_ERROR, "engine", "run_damaged",
		    "id=%" PRIu32 " hint=\"run REPAIR CLUSTER\"",
		    (uint32_t)(m.next - 1));
	metric_add(M_ENGINE_ENTRIES_MERGED, m.entries);
	return true;
}
