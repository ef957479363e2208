/* A node that is alone visits a message as soon as it is sent. Otherwise each
 * job stores its messages in the new directory, as one record for each
 * receiver:
 *
 *   0xff 0xff 0xff 0xff | step (1) | node (4) | job (8) -> keys and messages
 *
 * A round of the team ends the step, and the receivers then fetch their records
 * in the order of the senders. The records are deleted after the last round. */
#include "base/mutate.h"
#include "storage/read/series_cursor.h"
#include "storage/recover/check.h"
#include "storage/rows/slice.h"

#define JOB_ROWS    1024u
#define JOB_BYTES   (1u << 20)
#define JOB_RECORDS 64u /* that one job deletes */
#define PROBLEM_MAX 1000u
#define OUTBOX_FILE KV_LOG
#define OUTBOX      STR("\xff\xff\xff\xff") /* the id of no placement */

struct pass {
	struct st_rc_walk *walk;
	struct st_recovery *recovery;
	struct arena *arena; /* of a job */
	uint32_t step;
	uint64_t job;
	struct buf from;     /* the next row of the first step */
	struct str messages; /* for a job of a later step */
	/* Before the job: */
	struct st_rc_found found;
	size_t listed, problem;
	struct str last; /* the job's last key; empty: it found none */
};

/* ---- messages ---- */

/* Returns NULL if the key's placement has no groups, and so no rows. */
static const struct cl_slot_map *
replicas_of(const struct st_rc_walk *w, struct str key)
{
	const struct cl_catalog *c = w->check->catalog;
	struct st_gid gid;

	if (!st_slice_group_of(c, key, &gid))
		return NULL;
	return &cl_catalog_placement(c, gid.placement)->slots[gid.slot];
}

bool
st_rc_is_here(const struct st_rc_walk *w, struct str key)
{
	const struct cl_slot_map *m = replicas_of(w, key);

	return !m || cl_slot_has(m, w->check->recovery->nodes->own);
}

static bool
is_first_replica(const struct st_rc_walk *w, struct str key)
{
	const struct st_restore_nodes *nodes = w->check->recovery->nodes;
	const struct cl_slot_map *m = nodes->n > 1 ? replicas_of(w, key) : NULL;

	return !m || m->members[0] == nodes->own;
}

static struct err *
send(struct st_rc_walk *w, struct str key, struct str message, bool to_all)
{
	const struct cl_slot_map *m;
	struct err *e;

	if (!w->counts || key.len < CL_KEY_PREFIX)
		return NULL;
	m = w->outboxes ? replicas_of(w, key) : NULL;
	if (!m) {
		e = w->steps[++w->step](w, key, message);
		w->step--;
		return e;
	}
	for (uint32_t i = 0; i < (to_all ? m->n : 1u); i++) {
		struct buf *out =
		    &w->outboxes[(m->members[i] - 1) * ST_RC_STEPS + w->step +
				 1];

		buf_lenstr(out, key);
		buf_lenstr(out, message);
	}
	return NULL;
}

struct err *
st_rc_ask(struct st_rc_walk *w, struct str key, struct str message)
{
	return send(w, key, message, false);
}

struct err *
st_rc_tell(struct st_rc_walk *w, struct str key, struct str message)
{
	return send(w, key, message, !mutate("recover_repairs_one_replica"));
}

static struct str
outbox_key(struct arena *a, uint32_t step, uint32_t node, uint64_t job)
{
	struct buf key;

	buf_init(&key, a);
	buf_str(&key, OUTBOX);
	buf_u8(&key, (uint8_t)step);
	buf_be32(&key, node);
	buf_be64(&key, job);
	return buf_view(&key);
}

static void
clear_job(struct kv *kv, void *arg)
{
	struct pass *p = arg;
	struct kv_cur *c = kv_open(kv, OUTBOX_FILE);
	struct str keys[JOB_RECORDS], k, v;
	uint32_t n = 0;

	arena_reset(p->arena);
	for (bool found = kv_seek(c, buf_view(&p->from), &k, &v);
	     found && n < JOB_RECORDS; found = kv_next(c, &k, &v))
		keys[n++] = arena_str(p->arena, k);
	kv_close(c);
	for (uint32_t i = 0; i < n; i++)
		kv_del(kv, OUTBOX_FILE, keys[i]);
	p->last = n ? keys[n - 1] : STR_NONE;
}

/* ---- jobs ---- */

/* The rows are copied first, because visitors write to the table. */
static struct str
read_rows(struct kv *kv, const struct pass *p)
{
	const struct str table = str_of(p->from.p, sizeof(uint32_t));
	struct st_series_view all = {.table = p->walk->table,
	    .times = {INT64_MIN, INT64_MAX},
	    .upto = UINT64_MAX};
	struct kv_cur *c = p->walk->samples ? st_series_open(kv, p->arena, &all)
					    : kv_open(kv, KV_ROWS);
	struct buf rows;
	struct str k, v;
	bool more = kv_seek(c, buf_view(&p->from), &k, &v);

	buf_init(&rows, p->arena);
	for (uint32_t n = 0; more && str_has_prefix(k, table) && n < JOB_ROWS &&
			     rows.len < JOB_BYTES;
	     n++, more = kv_next(c, &k, &v)) {
		buf_lenstr(&rows, k);
		buf_lenstr(&rows, v);
	}
	kv_close(c);
	if (all.corrupt && !p->walk->problem.len)
		buf_printf(
		    &p->walk->problem, "a chunk of samples is malformed");
	return buf_view(&rows);
}

/* An error must not end the walk, or replicas would get different repairs. */
static void
visit(struct st_rc_walk *w, struct str key, struct str value)
{
	const struct err *e;

	arena_reset(w->arena);
	e = w->steps[w->step](w, key, value);
	if (e && !w->problem.len)
		buf_printf(&w->problem, "%.*s", (int)PROBLEM_MAX, e->message);
}

static void
visit_all(struct pass *p, struct str pairs)
{
	struct st_rc_walk *w = p->walk;

	for (struct cur c = cur_of(pairs); c.left && !kv_failed(w->kv);) {
		const struct str key = cur_lenstr(&c), value = cur_lenstr(&c);

		p->last = key;
		w->counts = is_first_replica(w, key);
		if (w->counts || w->repairs || p->step)
			visit(w, key, value);
	}
}

static void
visit_job(struct kv *kv, void *arg)
{
	struct pass *p = arg;
	struct st_rc_walk *w = p->walk;
	const uint32_t nodes = p->recovery->nodes->n;
	const uint32_t boxes = nodes > 1 ? nodes * ST_RC_STEPS : 0;

	arena_reset(p->arena);
	w->kv = kv;
	w->arena = arena_new(p->arena, "row");
	w->step = p->step;
	w->found = p->found;
	w->examples.len = p->listed;
	w->problem.len = p->problem;
	w->outboxes = boxes ? NEW_N(p->arena, struct buf, boxes) : NULL;
	for (uint32_t i = 0; i < boxes; i++)
		buf_init(&w->outboxes[i], p->arena);
	p->last = STR_NONE;
	if (w->once)
		visit(w, STR_NONE, STR_NONE);
	else
		visit_all(p, p->step ? p->messages : read_rows(kv, p));
	for (uint32_t i = 0; i < boxes; i++)
		if (w->outboxes[i].len)
			kv_put(kv, OUTBOX_FILE,
			    outbox_key(p->arena, i % ST_RC_STEPS,
				i / ST_RC_STEPS + 1, p->job),
			    buf_view(&w->outboxes[i]));
}

static struct err *
run_job(struct pass *p, void (*job)(struct kv *kv, void *arg))
{
	const struct st_rc_walk *w = p->walk;
	struct st_recovery *r = p->recovery;

	p->job++;
	p->found = w->found;
	p->listed = w->examples.len;
	p->problem = w->problem.len;
	if (engine_run_slow(w->check->target->engine, ST_LANE_META,
		ENGINE_WRITE, job, p) != ENGINE_OK)
		return ERR(r->arena, ERRCODE_DISK_FULL,
		    "not enough disk space for the recovery");
	return st_rc_team_watch(r->team, r->arena);
}

/* Repeats the job from p->from on, until it finds no key. */
static struct err *
run_jobs(struct pass *p, void (*job)(struct kv *kv, void *arg))
{
	do {
		TRY(run_job(p, job));
		buf_set(&p->from, cl_key_after(p->arena, p->last));
	} while (p->last.len);
	return NULL;
}

static struct err *
malformed(struct arena *a, const struct st_survivor *node)
{
	return ERR(a, ERRCODE_PROTOCOL_VIOLATION,
	    "node %s sent malformed data for a check", node->name);
}

static bool
are_messages(struct str bytes)
{
	for (struct cur c = cur_of(bytes); c.left;) {
		const struct str key = cur_lenstr(&c);

		(void)cur_lenstr(&c);
		if (!cur_ok(&c) || key.len < CL_KEY_PREFIX)
			return false;
	}
	return true;
}

static struct err *
receive(struct pass *p, struct st_survivor *sender)
{
	struct st_recovery *r = p->recovery;
	struct arena *a = arena_new(r->arena, "messages");
	struct st_rc_reader in;

	TRY(st_rc_reader_open(&in, sender, a, OUTBOX_FILE,
	    outbox_key(a, p->step, r->nodes->own, 0),
	    outbox_key(a, p->step, r->nodes->own + 1, 0)));
	while (in.key.len) {
		if (!are_messages(in.value))
			return malformed(a, sender);
		p->messages = in.value;
		TRY(run_job(p, visit_job));
		TRY(st_rc_reader_next(&in));
	}
	arena_free(a);
	return NULL;
}

/* ---- findings ---- */

static const struct st_rc_found nothing = {
    .lowest = INT64_MAX, .highest = INT64_MIN};

void
st_rc_note(struct st_rc_walk *w, int64_t value)
{
	if (value < w->found.lowest)
		w->found.lowest = value;
	if (value > w->found.highest)
		w->found.highest = value;
}

static void
begin_findings(struct st_rc_walk *w, struct arena *a)
{
	w->found = nothing;
	buf_init(&w->examples, a);
	buf_init(&w->problem, a);
}

static bool
add_findings(struct st_rc_walk *w, struct str summary)
{
	struct cur c = cur_of(summary);
	uint64_t listed = w->found.violations;
	int64_t lowest, highest;
	struct str examples, problem;

	w->found.repaired += cur_le64(&c);
	w->found.violations += cur_le64(&c);
	lowest = (int64_t)cur_le64(&c);
	highest = (int64_t)cur_le64(&c);
	examples = cur_lenstr(&c);
	problem = cur_lenstr(&c);
	if (lowest <= highest) {
		st_rc_note(w, lowest);
		st_rc_note(w, highest);
	}
	for (size_t i = 0; i < examples.len && listed < ST_RC_LISTED_MAX; i++) {
		buf_u8(&w->examples, (uint8_t)examples.p[i]);
		listed += examples.p[i] == '\n';
	}
	if (!w->problem.len)
		buf_str(&w->problem, problem);
	return cur_done(&c);
}

/* Replaces this node's findings by those of all nodes. */
static struct err *
gather(struct st_rc_walk *w)
{
	struct st_recovery *r = w->check->recovery;
	struct arena *a = arena_new(r->arena, "findings");
	struct str *all;
	struct buf own;

	buf_init(&own, a);
	buf_le64(&own, w->found.repaired);
	buf_le64(&own, w->found.violations);
	buf_le64(&own, (uint64_t)w->found.lowest);
	buf_le64(&own, (uint64_t)w->found.highest);
	buf_lenstr(&own, buf_view(&w->examples));
	buf_lenstr(&own, buf_view(&w->problem));
	TRY(st_rc_team_round(r->team, a, buf_view(&own), &all));
	begin_findings(w, r->arena);
	for (uint32_t i = 0; i < r->nodes->n; i++)
		if ((i + 1 == r->nodes->own ||
			!mutate("recover_own_findings")) &&
		    !add_findings(w, all[i]))
			return malformed(a, st_rc_team_directory(r->team, i));
	arena_free(a);
	return NULL;
}

/* ---- the walk ---- */

static struct err *
run_later_step(struct pass *p)
{
	struct st_recovery *r = p->recovery;
	struct arena *a = arena_new(r->arena, "step");
	struct str *all;

	if (!mutate("recover_steps_overlap"))
		TRY(st_rc_team_round(r->team, a, STR_NONE, &all));
	arena_free(a);
	for (uint32_t i = 0; i < r->nodes->n; i++)
		TRY(receive(p, st_rc_team_directory(r->team, i)));
	return NULL;
}

static struct err *
run_steps(struct pass *p)
{
	struct st_rc_walk *w = p->walk;
	const bool sends = p->recovery->nodes->n > 1 && w->steps[1];

	if (!w->once)
		cl_key_prefix(&p->from, w->table->id, 0);
	TRY(run_jobs(p, visit_job));
	while (sends && ++p->step < ST_RC_STEPS && w->steps[p->step])
		TRY(run_later_step(p));
	TRY(gather(w));
	buf_set(&p->from, OUTBOX);
	return sends ? run_jobs(p, clear_job) : NULL;
}

struct err *
st_rc_walk(struct st_rc_walk *w)
{
	struct st_recovery *r = w->check->recovery;
	struct st_scratch *scratch = st_scratch_new(r->client, "check");
	struct pass p = {.walk = w,
	    .recovery = r,
	    .arena = arena_new(scratch->arena, "job")};
	struct err *e;

	arena_limit(scratch->arena, 0);
	begin_findings(w, scratch->arena);
	buf_init(&p.from, scratch->arena);
	e = run_steps(&p);
	st_scratch_free(scratch);
	return e;
}
