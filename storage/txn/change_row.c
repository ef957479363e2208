/* Row changes share the key's lock with each other, and exclude every other
 * writer. Each one evaluates and appends without yielding in between, so their
 * order is that of the log. The newest one whose entry is not applied yet is
 * the row's *head*, and the next change is evaluated on the head's row. */
#include "storage/txn/change_row.h"

#include "base/crash.h"
#include "base/metrics.h"
#include "base/mutate.h"
#include "cluster/entry_table.h"
#include "cluster/journal.h"
#include "cluster/row.h"
#include "expr/guarded.h"
#include "expr/index.h"
#include "expr/pushdown/change.h"
#include "expr/pushdown/sandboxed.h"
#include "expr/record/stored.h"
#include "storage/raft/lease.h"
#include "storage/rows/index_cost.h"
#include "storage/runtime/catalog.h"
#include "storage/runtime/suspects.h"
#include "storage/serving/demand.h"
#include "storage/txn/propose_int.h"
#include "storage/txn/warm.h"

#define BUCKETS 512u
/* The evaluation holds up the node's event loop. */
#define EVALUATE_US 10000u

/* All row changes lock in the name of this transaction, which does not exist.
 */
static const struct st_txn sharing = {.stamp = 1};

struct bucket {
	struct list heads; /* struct changing */
	uint64_t appends;  /* by changes of the bucket's keys, ever */
};

struct st_row_heads {
	struct bucket buckets[BUCKETS];
};

struct changing {
	struct st_prop p;
	const struct cl_change_row *m;
	struct ex_change *change; /* NULL: this build cannot evaluate it */
	uint32_t table;
	struct str pk;

	/* The equivalent proposal, for locks and checks. */
	struct cl_propose as;
	struct cl_cond conds[2];
	struct cl_write write;

	struct bucket *bucket;
	struct str stored;  /* the applied row; current while ... */
	uint64_t stored_at; /* ... bucket->appends + 1 is this */
	bool warmed;
	bool crashed;      /* in its trial run */
	uint64_t begun_us; /* of the evaluation */

	struct list link; /* bucket.heads */
	struct st_pending *pending;
};

/* ---- the newest version of the row ---- */

static struct bucket *
bucket_of(struct st_node *n, uint64_t hash)
{
	if (!n->row_heads) {
		n->row_heads = NEW(n->arena, struct st_row_heads);
		for (size_t i = 0; i < BUCKETS; i++)
			list_init(&n->row_heads->buckets[i].heads);
	}
	return &n->row_heads->buckets[hash % BUCKETS];
}

/* Returns NULL if the newest version of the row is the applied one. */
static struct changing *
head_of(const struct changing *c)
{
	if (mutate("change_on_applied"))
		return NULL;
	LIST_FOREACH(at, &c->bucket->heads)
	{
		struct changing *x = LIST_ENTRY(at, struct changing, link);

		if (x->p.group == c->p.group &&
		    x->pending->fate == ST_UNDER_WAY &&
		    str_eq(x->m->key, c->m->key))
			return x;
	}
	return NULL;
}

/* Returns the row's head, or else NULL with the newest row in c->stored. May
 * yield. Another change can be appended and applied during the read. */
static struct changing *
find_newest(struct changing *c)
{
	struct changing *head;

	while (!(head = head_of(c)) && c->stored_at != c->bucket->appends + 1) {
		c->stored_at = c->bucket->appends + 1;
		c->stored = st_prop_read(&c->p, c->m->key);
	}
	return head;
}

/* ---- evaluating ---- */

static struct err *
check_time(void *arg, struct arena *a)
{
	struct changing *c = arg;
	uint64_t now = world_mono_us(c->p.node->world);

	if (!c->begun_us)
		c->begun_us = now;
	if (now - c->begun_us < EVALUATE_US)
		return NULL;
	c->p.node->no_changes_until_us = now + 2 * (now - c->begun_us);
	return ERR(a, ERRCODE_FEATURE_NOT_SUPPORTED,
	    "the expression takes too long to evaluate on a storage node");
}

/* Whether it can change the keys, or with `projected` any part of the entries.
 */
static bool
changes_index(const struct ex_change *change, const struct cl_table *t,
    const struct cl_index *x, bool projected)
{
	for (uint32_t i = 0; i < change->n_sets; i++) {
		uint32_t id = t->columns[change->sets[i].column].id;

		if (cl_index_reads(x, id) ||
		    (projected && cl_index_projects(x, id)))
			return true;
	}
	return false;
}

struct evaluation {
	const struct ex_change *change;
	const struct ex_ctx *ctx;
	const struct cl_catalog *catalog;
	const struct cl_table *table;
	struct str pk, old;
	struct ex_changed to;
	enum ex_change_result result;
	struct ex_sandbox *sandbox; /* of a trial run */
};

/* An updated row without a key in a local index would make that index fail. */
static bool
has_index_keys(const struct evaluation *v)
{
	const struct cl_table *t = v->table;
	struct arena *a = v->ctx->arena;
	const struct cl_index *x;
	size_t at = 0;

	while ((x = cl_index_each(v->catalog, t->id, &at))) {
		struct ex_index *open;

		if (x->state == CL_INDEX_FAILED ||
		    !changes_index(v->change, t, x, false))
			continue;
		/* Keys are made from converted records. */
		if (x->entries || ex_table_has_layouts(t) ||
		    ex_index_open(a, t, x, &open) ||
		    ex_index_check_row(a, open, v->to.vals, v->pk))
			return false;
	}
	return true;
}

/* Such a change is left to a proposal, which is precomputed (precompute.h). */
static bool
is_costly_to_index(const struct evaluation *v)
{
	const struct cl_index *x;

	for (size_t at = 0;
	     (x = cl_index_each(v->catalog, v->table->id, &at));) {
		enum st_index_cost cost;

		if (v->old.len && v->to.row.len &&
		    !changes_index(v->change, v->table, x, true))
			continue;
		cost = st_index_cost(x);
		if (cost == ST_COST_ANY || st_index_may_have_costly_text(x) ||
		    (cost == ST_COST_BY_SIZE && st_row_is_long(v->to.row)))
			return true;
	}
	return false;
}

/* Only a gateway writes those, and the journal. */
static bool
changes_entry_tables(const struct evaluation *v)
{
	const struct cl_entry_table *e;
	size_t at = 0;

	while ((e = cl_entry_table_each(v->catalog, v->table->id, &at)))
		if (!v->old.len || !v->to.row.len ||
		    changes_index(v->change, v->table, &e->def, true))
			return true;
	return false;
}

static struct err *
compute_row(void *arg)
{
	struct evaluation *v = arg;

	v->result = ex_change_run(v->ctx, v->change,
	    ex_table_unconverted(v->ctx->arena, v->table), v->pk, v->old,
	    &v->to);
	if (v->result == EX_CHANGE_WRITES &&
	    (v->to.returned.len > ST_REPLY_MAX || is_costly_to_index(v) ||
		changes_entry_tables(v) ||
		cl_journal_fence_of(v->catalog, v->table->id, UINT32_MAX) ||
		(v->old.len && v->to.row.len && !has_index_keys(v))))
		v->result = EX_CHANGE_DECLINED;
	return NULL;
}

/* The flag lets the gateway count an upsert as an insert. */
static struct str
insert_reply(const struct evaluation *v)
{
	struct buf b;

	if (!cl_has_level(v->catalog, CL_FEATURE_SYSTEM_COLUMNS))
		return v->to.returned;
	buf_init(&b, v->ctx->arena);
	cl_row_begin(&b, CL_ROW_NEWCOMER);
	if (v->to.returned.len)
		buf_str(&b, str_skip(v->to.returned, CL_ROW_HEADER));
	return buf_view(&b);
}

/* Does not yield. With EX_CHANGE_WRITES the proposal has the new row. On a full
 * disk only the gateway's proposal can show that a row does not grow. */
static enum ex_change_result
evaluate(struct changing *c, struct str old)
{
	const struct cl_table *t =
	    cl_catalog_table(c->p.node->catalog.snap, c->table);
	struct ex_env env = ex_env_default;
	struct ex_ctx ctx = {.arena = c->p.arena, .env = &env};
	struct evaluation v = {.change = c->change,
	    .pk = c->pk,
	    .catalog = c->p.node->catalog.snap,
	    .ctx = &ctx,
	    .table = t,
	    .old = old};

	if (c->crashed)
		return EX_CHANGE_CRASHED;
	if (!c->change || !t ||
	    world_mono_us(c->p.node->world) < c->p.node->no_changes_until_us ||
	    (!c->change->deletes && !engine_writable(c->p.node->engine)))
		return EX_CHANGE_DECLINED;
	env.breathe = check_time;
	env.arg = c;
	c->begun_us = 0;
	arena_limit(ctx.arena, c->p.node->conf.request_memory);
	if (ex_guarded(ctx.arena, &env, compute_row, &v))
		return EX_CHANGE_DECLINED;
	if (v.result == EX_CHANGE_WRITES) {
		c->write.value = v.to.row;
		c->p.reply = v.old.len ? v.to.returned : insert_reply(&v);
	}
	return v.result;
}

/* ---- the trial run (expr/pushdown/sandboxed.h) ---- */

static uint64_t
untrusted_calls(const struct changing *c)
{
	const struct ex_change *change = c->change;
	uint64_t calls = ex_untrusted_calls(change->where);
	const struct cl_index *x;
	size_t at = 0;

	for (uint32_t i = 0; i < change->n_sets; i++)
		calls |= ex_untrusted_calls(change->sets[i].e);
	for (uint32_t i = 0; i < change->n_checks; i++)
		calls |= ex_untrusted_calls(change->checks[i]);
	while ((x = cl_index_each(c->p.node->catalog.snap, c->table, &at)))
		calls |= ex_index_untrusted_calls(x);
	return calls;
}

static void
trial_job(struct kv *kv, void *arg)
{
	struct evaluation *v = arg;

	(void)kv;
	ex_sandbox = v->sandbox;
	if (ex_guarded(v->ctx->arena, NULL, compute_row, v))
		v->result = EX_CHANGE_DECLINED;
	ex_sandbox = NULL;
}

/* The job gets its own copy of the change, whose call sites allocate. */
static void
run_trial(struct changing *c, uint64_t calls)
{
	struct st_node *n = c->p.node;
	const struct changing *head = find_newest(c);
	struct st_scratch *s = st_scratch_new(n, "trial run");
	struct ex_ctx ctx = {.arena = s->arena, .env = &ex_env_default};
	struct evaluation v = {.ctx = &ctx,
	    .catalog = st_catalog_pin(n, s->arena),
	    .pk = c->pk,
	    .old = arena_str(s->arena, head ? head->write.value : c->stored),
	    .sandbox = ex_sandbox_new(s->arena, EX_ALL_CALLS)};
	struct ex_change *copy;

	v.table = cl_catalog_table(v.catalog, c->table);
	if (v.table && v.table->version == c->m->version &&
	    !ex_change_decode(s->arena, c->m->program, &copy)) {
		v.change = copy;
		engine_run_slow(
		    n->engine, ENGINE_LANE_POOL, ENGINE_READ, trial_job, &v);
	}
	c->crashed = crash_is_error(v.sandbox->failure);
	st_suspects_note(n, v.sandbox->failure, c->table, calls);
	st_scratch_free(s);
}

/* Every retry is suspect: the first attempt may have ended the last leader. */
static void
try_if_suspect(struct changing *c)
{
	uint64_t suspects = c->m->send > 1 && !mutate("change_retry_trusted")
				? UINT64_MAX
				: st_suspects(c->p.node);
	uint64_t calls = suspects && c->change ? untrusted_calls(c) : 0;

	if (calls & suspects)
		run_trial(c, calls);
}

/* ---- answering ---- */

/* A first attempt that writes nothing needs no entry. "No row" rests on the
 * version that was evaluated, which must be committed and the newest one. */
static void
answer_unlogged(
    struct changing *c, enum ex_change_result result, struct changing *head)
{
	struct st_prop *p = &c->p;
	bool holds = true;

	if (result == EX_CHANGE_NO_ROW) {
		if (head && !mutate("no_row_uncommitted")) {
			head->pending->refs++;
			holds = st_pending_wait(head->pending) == ST_APPLIED;
		}
		holds = holds && (mutate("false_unconfirmed") ||
				     st_group_confirm(
					 p->group, &p->ballot, p->deadline_us));
	}
	if (!holds) {
		st_prop_refuse(p, CL_REFUSE_LEADER);
		return;
	}
	p->out->outcome = CL_FALSE;
	p->out->failed = result;
}

static void
await_as_head(struct changing *c, struct changing *previous)
{
	metric_inc(M_NODE_ROW_CHANGES);
	if (previous) {
		metric_inc(M_NODE_ROW_CHANGES_CHAINED);
		list_del(&previous->link);
	}
	list_push(&c->bucket->heads, &c->link);
	c->bucket->appends++;
	st_prop_await(&c->p, c->pending);
	list_del(&c->link);
}

/* Returns whether it has yielded. Reading the row has loaded its own page. */
static bool
warm_entries(struct changing *c)
{
	const struct cl_catalog *catalog = c->p.node->catalog.snap;
	const struct cl_index *x;

	if (c->warmed || !engine_is_disk_bound(c->p.node->engine))
		return false;
	c->warmed = true;
	for (size_t at = 0; (x = cl_index_each(catalog, c->table, &at));)
		if (c->change->deletes || !c->stored.len ||
		    changes_index(c->change,
			cl_catalog_table(catalog, c->table), x, false))
			return st_warm_proposal(c->p.group, c->p.m);
	return false;
}

/* Sets the answer, unless it had to wait and is to be called again. */
static void
try_change(struct changing *c)
{
	struct st_prop *p = &c->p;
	struct changing *head = find_newest(c);
	enum ex_change_result result;

	if (!st_prop_may(p))
		return;
	p->reply = STR_NONE;
	result = evaluate(c, head ? head->write.value : c->stored);
	if (result != EX_CHANGE_WRITES &&
	    (c->m->send == 1 || mutate("false_unrecorded"))) {
		answer_unlogged(c, result, head);
		return;
	}
	if (result == EX_CHANGE_WRITES && warm_entries(c))
		return;
	c->pending = st_prop_append(p, result == EX_CHANGE_WRITES);
	if (!c->pending)
		return;
	if (result == EX_CHANGE_WRITES) {
		await_as_head(c, head);
		return;
	}
	st_prop_await(p, c->pending);
	p->out->failed = result;
}

static void
run(struct changing *c)
{
	struct st_prop *p = &c->p;

	if (!st_prop_admit(p))
		return;
	if (st_prop_lock_or_refuse(p)) {
		/* A session that locks the row now waits for the key's lock.
		 * Keeping the row lock would make other changes take turns. */
		st_rowlocks_leave(p->node, &p->rows, false);
		c->bucket = bucket_of(p->node, p->locks.wants[0].hash);
		try_if_suspect(c);
		while (!p->out->outcome)
			try_change(c);
	}
	st_prop_unlock(p, false);
	p->group->n_proposals--;
}

/* ---- the message ---- */

/* The condition on the key is never tested. It marks the proposal as one that
 * replaces a row (full.h). */
static struct err *
take_message(struct changing *c)
{
	static const uint8_t no_columns[CL_ROW_HEADER] = {CL_ROW_FORMAT};
	const struct cl_change_row *m = c->m;
	struct arena *a = c->p.arena;
	struct err *e = ex_change_decode(a, m->program, &c->change);
	uint16_t slot;

	if (e && !err_is(e, ERRCODE_FEATURE_NOT_SUPPORTED))
		return e;
	if (e)
		c->change = NULL;
	if (!cl_key_split(m->key, &c->table, &slot, &c->pk) ||
	    m->placement == CL_PLACEMENT_CATALOG)
		return ERR(a, ERRCODE_PROTOCOL_VIOLATION,
		    "malformed row change: the key is not that of a row");
	c->conds[0] = (struct cl_cond){CL_COND_SCHEMA,
	    str_of(m->key.p, sizeof c->table),
	    cl_schema_arg(m->version, cl_schema_duties(c->p.node->catalog.snap,
					  c->table, UINT32_MAX))};
	c->conds[1] = (struct cl_cond){CL_COND_STAMP, m->key, 0};
	c->write = c->change && c->change->deletes
		       ? (struct cl_write){CL_WRITE_DELETE, m->key, STR_NONE}
		       : (struct cl_write){CL_WRITE_PUT, m->key,
			     str_of(no_columns, sizeof no_columns)};
	c->as = (struct cl_propose){.placement = m->placement,
	    .slot = m->slot,
	    .epoch = m->epoch,
	    .session = m->session,
	    .sequence = m->sequence,
	    .send = m->send,
	    .deadline = m->deadline,
	    .answered = m->sequence,
	    .after = m->after,
	    .conds = c->conds,
	    .n_conds = 2,
	    .writes = &c->write,
	    .n_writes = 1};
	return st_prop_message(a, &c->as);
}

struct err *
st_change_row(struct st_node *n, struct arena *a, const struct cl_change_row *m,
    uint64_t catalog, struct cl_proposed *out)
{
	struct changing c = {.m = m,
	    .p = {.node = n,
		.arena = a,
		.m = &c.as,
		.out = out,
		.deadline_us = st_mono_of(n, m->deadline),
		.txn = sharing}};
	uint64_t from = world_mono_us(n->world);

	memset(out, 0, sizeof *out);
	TRY(take_message(&c));
	if (!st_prop_in_time(&c.p) || !st_prop_open(&c.p, catalog))
		return NULL;
	st_demand_note_writes(c.p.group, &(struct cl_write){.key = m->key}, 1);
	run(&c);
	metric_time(M_NODE_PROPOSE_TIME, world_mono_us(n->world) - from);
	return NULL;
}
