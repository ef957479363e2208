/* Rows above all keys of earlier batches are sent at once. The others are
 * *held* in a sort, and sent when no earlier batch is in flight. So of the rows
 * with one key, the first of the input is the one that is applied. */
#include "gateway/txn/direct.h"

#include <stdlib.h>

#include "cluster/carriers.h"
#include "expr/large.h"
#include "expr/table.h"
#include "gateway/kv/load_batch.h"
#include "gateway/kv/load_sort.h"
#include "gateway/kv/source_int.h"
#include "gateway/kv/xmin.h"
#include "gateway/txn/overlay_source.h"
#include "gateway/worker/worker.h"
#include "sql/access/usage.h"
#include "sql/constraint/unique.h"

/* With two batches in flight, a leader logs one while it applies the other. */
#define SENDERS 2u
/* Moves are considered stuck if no shard arrives for so long. */
#define STUCK_US 60000000u
#define POLL_US  500000u
/* So small a share of the rows costs little without a sort. Sending them early
 * finds a duplicate in ordered input soon. */
#define FEW_HELD 256u

/* The tag of a held row. */
struct origin {
	const struct cl_table *table;
	uint64_t position; /* in the input */
};

struct row {
	struct origin from;
	struct str pk, value;
};

/* Sends one batch at a time, in a fiber and a session of its own. */
struct sender {
	struct direct *load;
	struct fiber *fiber; /* NULL while it is idle */
	struct gw_ops ops;
	struct gw_stmt stmt;
	struct arena *arena; /* of the batch, and of `err` */
	struct row *given;
	uint32_t n, cap;
	struct gw_load_batch sent; /* the same rows, once they are sent */
	struct err *err;
};

struct direct {
	struct sql_source base;
	struct sql_source *below; /* commits a row together with its chunks */
	struct gw_stmt *stmt;
	const struct sql_env *env;
	struct sender senders[SENDERS];
	uint32_t next; /* the sender with the oldest batch */
	struct cond sent;
	bool failed; /* an error of a batch or of the sort has been reported */
	struct gw_load_sort *held;
	uint64_t position,
	    round_position; /* now, and when the sort was empty */
	uint32_t batches;
	struct arena *duplicate_arena;
	struct row duplicate; /* the first one so far, if it has a table */
	/* The latest transfer that has arrived, and since when batches have met
	 * travelling shards without a later one. 0: they have met none. */
	uint32_t arrival;
	uint64_t waiting_since_us;
};

static struct direct *
direct_of(struct sql_source *s)
{
	return CONTAINER(s, struct direct, base);
}

/* ---- the senders ---- */

/* Returns the placement if a row's shard is on its way to another group. */
static const struct cl_placement *
travel_of(const struct sender *x, const struct cl_catalog *c)
{
	const struct cl_shards *m = NULL;
	bool travels = false;

	for (const struct gw_batch_row *r = x->sent.rows;
	     r < x->sent.rows + x->n; r++) {
		const struct cl_shard *s;

		if (!m || r->table != r[-1].table) {
			m = cl_shards_of(c, r->table->id);
			travels = cl_shards_travel(m);
		}
		s = travels ? &m->list[cl_shard_at(m, r->pk)] : NULL;
		if (s && s->group != s->target)
			return cl_catalog_placement(c, m->placement);
	}
	return NULL;
}

static bool
must_wait(const struct sender *x)
{
	struct gw_worker *w = x->stmt.worker;
	const struct cl_placement *p = travel_of(x, gw_catalog_now(w->catalog));
	uint64_t now = world_mono_us(w->world);
	struct direct *d = x->load;
	uint32_t arrival = 0;

	if (!p) {
		d->waiting_since_us = 0;
		return false;
	}
	for (uint32_t i = 0; i < p->n_slots; i++)
		if (p->slots[i].received > arrival)
			arrival = p->slots[i].received;
	if (!d->waiting_since_us || arrival != d->arrival)
		d->waiting_since_us = now;
	d->arrival = arrival;
	return now - d->waiting_since_us < STUCK_US;
}

/* A load is faster than a move. If it went on writing to a travelling shard, it
 * would fill the nodes that the shard is to relieve. */
static void
await_shards(struct sender *x)
{
	struct gw_worker *w = x->stmt.worker;

	while (!gw_stmt_cancelled(&x->stmt) && !w->stopping && must_wait(x))
		(void)gw_catalog_wait(w->catalog,
		    gw_catalog_version(w->catalog) + 1,
		    world_mono_us(w->world) + POLL_US);
}

static void
sender_fiber(void *arg)
{
	struct sender *x = arg;

	await_shards(x);
	x->err = gw_load_batch_send(&x->sent, &x->stmt, x->arena);
	x->fiber = NULL;
	cond_broadcast(&x->load->sent);
}

/* ---- errors ---- */

static struct err *
duplicate(const struct direct *d, struct arena *a)
{
	const struct row *r = &d->duplicate;
	const struct cl_table *t = r->from.table;
	uint32_t *ids = NEW_N(a, uint32_t, t->n_columns);
	struct val *vals = NEW_N(a, struct val, t->n_columns);

	for (uint32_t i = 0; i < t->n_columns; i++)
		ids[i] = t->columns[i].id;
	TRY(ex_table_read_stored(
	    a, t, r->pk, r->value, ids, t->n_columns, vals));
	return t->index ? sql_unique_error(a, d->env, t, vals)
			: sql_duplicate_error(a, d->env, t, vals);
}

static bool
follows_duplicate(const struct direct *d, const struct row *r)
{
	return d->duplicate.from.table &&
	       r->from.position > d->duplicate.from.position;
}

static void
note_duplicate(struct direct *d, const struct row *r)
{
	struct arena *a = d->duplicate_arena;

	if (follows_duplicate(d, r))
		return;
	arena_reset(a);
	d->duplicate =
	    (struct row){r->from, arena_str(a, r->pk), arena_str(a, r->value)};
}

static struct err *
await_idle(struct direct *d, struct arena *a, const struct sender *x)
{
	while (x->fiber) {
		gw_stmt_progress(d->stmt);
		TRY(gw_stmt_check(d->stmt, a));
		(void)cond_wait(&d->sent, d->stmt->end_us);
	}
	gw_stmt_progress(d->stmt);
	return x->err ? err_copy(a, x->err) : NULL;
}

/* If the sender's batch was sent, waits for the outcome and empties it. */
static struct err *
collect(struct direct *d, struct arena *a, struct sender *x)
{
	struct gw_stmt *s = d->stmt;

	if (!x->sent.n)
		return NULL;
	TRY(await_idle(d, a, x));
	s->ops->seen = cl_stamp_max(s->ops->seen, x->ops.seen);
	for (size_t i = 0; i < x->n; i++)
		if (x->sent.rows[i].state != GW_ROW_APPLIED)
			note_duplicate(d, &x->given[i]);
	x->n = x->cap = 0;
	x->given = NULL;
	x->sent = (struct gw_load_batch){.rows = NULL};
	arena_reset(x->arena);
	return NULL;
}

static struct err *
collect_all(struct direct *d, struct arena *a)
{
	for (uint32_t i = 0; i < SENDERS; i++)
		TRY(collect(d, a, &d->senders[(d->next + i) % SENDERS]));
	return NULL;
}

/* ---- batches ---- */

static int
by_key(const void *left, const void *right)
{
	const struct row *x = left, *y = right;
	int order = str_cmp(x->pk, y->pk);

	return order ? order
		     : (x->from.position > y->from.position) -
			   (x->from.position < y->from.position);
}

static bool
same_key(const struct row *x, const struct row *y)
{
	return x->from.table == y->from.table && str_eq(x->pk, y->pk);
}

static void
add_row(struct sender *x, const struct row *r)
{
	x->given =
	    arena_more(x->arena, x->given, x->n, &x->cap, sizeof *x->given);
	x->given[x->n++] = (struct row){
	    r->from, arena_str(x->arena, r->pk), arena_str(x->arena, r->value)};
}

static bool
ascends(const struct row *rows, uint32_t n)
{
	for (uint32_t i = 1; i < n; i++)
		if (by_key(&rows[i - 1], &rows[i]) > 0)
			return false;
	return true;
}

/* Rows alternate with their entries, and each table's keys often ascend. So
 * this takes the tables one by one, and sorts only those that need it. */
static void
sort_batch(struct sender *x)
{
	struct row *others = NULL;

	for (uint32_t from = 0, to; from < x->n; from = to) {
		const struct cl_table *t = x->given[from].from.table;
		uint32_t n_others = 0;

		to = from;
		for (uint32_t i = from; i < x->n; i++) {
			if (x->given[i].from.table == t) {
				x->given[to++] = x->given[i];
				continue;
			}
			if (!others)
				others = arena_alloc_raw(
				    x->arena, (x->n - i) * sizeof *others);
			others[n_others++] = x->given[i];
		}
		if (n_others)
			memcpy(
			    x->given + to, others, n_others * sizeof *others);
		if (!ascends(x->given + from, to - from))
			qsort(x->given + from, to - from, sizeof *x->given,
			    by_key);
	}
}

/* Nodes check and insert sorted keys with one cursor. */
static void
send_batch(struct direct *d)
{
	struct sender *x = &d->senders[d->next];

	if (!x->n || x->sent.n)
		return;
	sort_batch(x);
	x->sent.cap = x->n;
	x->sent.rows = arena_alloc_raw(x->arena, x->n * sizeof *x->sent.rows);
	for (uint32_t i = 0; i < x->n; i++) {
		const struct row *r = &x->given[i];

		gw_load_batch_add(
		    &x->sent, x->arena, r->from.table, r->pk, r->value);
		if (i + 1 == x->n || r[1].from.table != r->from.table)
			gw_load_sort_pass(d->held, r->from.table->id, r->pk);
	}
	x->fiber = fiber_spawn(d->stmt->worker->world, "direct load",
	    FIBER_STACK_GATEWAY, sender_fiber, x);
	d->next = (d->next + 1) % SENDERS;
	fiber_yield(d->stmt->worker->world);
}

static bool
is_full(const struct sender *x)
{
	const struct direct *d = x->load;
	size_t most = d->env->batch_bytes ? d->env->batch_bytes
					  : d->stmt->worker->conf->insert_batch;

	return arena_bytes(x->arena) >= most / SENDERS;
}

/* Ends a round of the sort. A key is never in two batches. */
static struct err *
send_held(struct direct *d, struct arena *a)
{
	struct row r;

	send_batch(d);
	TRY(collect_all(d, a));
	d->round_position = d->position;
	for (;;) {
		struct sender *x = &d->senders[d->next];

		TRY(gw_load_sort_next(d->held, &r.pk, &r.value, &r.from));
		if (!r.pk.p)
			break;
		if (x->n && same_key(&x->given[x->n - 1], &r)) {
			note_duplicate(d, &r);
			continue;
		}
		if (x->n && is_full(x)) {
			send_batch(d);
			x = &d->senders[d->next];
			TRY(collect(d, a, x));
		}
		if (!follows_duplicate(d, &r))
			add_row(x, &r);
	}
	send_batch(d);
	return NULL;
}

static bool
ends_round_early(const struct direct *d)
{
	uint64_t held = gw_load_sort_count(d->held);

	return held && d->batches % GW_ROUND_BATCHES == 0 &&
	       held * FEW_HELD <= d->position - d->round_position;
}

/* Writes all rows so far, and reports the first duplicate of the input. */
static struct err *
complete(struct direct *d, struct arena *a)
{
	TRY(send_held(d, a));
	TRY(collect_all(d, a));
	return d->duplicate.from.table ? duplicate(d, a) : NULL;
}

/* After such an error the senders and the sort are in no defined state. */
static struct err *
fatal(struct direct *d, struct err *e)
{
	d->failed |= e != NULL;
	return e;
}

/* Adds w to the sender's batch, to the sort, or to `large` if it may need
 * chunks. */
static struct err *
add_write(struct sender *x, struct arena *a, struct arena *scratch,
    const struct sql_write *w, struct sql_writes *large)
{
	struct direct *d = x->load;
	const struct gw_stmt *s = d->stmt;
	const struct origin from = {w->table, d->position++};
	struct str value;

	ASSERT(w->kind == SQL_INSERT);
	TRY(gw_source_encode_large(gw_source_of(d->below), scratch, w, &value));
	if ((value.len > ex_large_target(w->table) || value.len > s->row_max) &&
	    ex_large_allowed(s->catalog, w->table)) {
		large->items = arena_more(a, large->items, large->n,
		    &large->cap, sizeof *large->items);
		large->items[large->n++] = (struct sql_write){.kind = w->kind,
		    .table = w->table,
		    .key = w->key,
		    .vals = w->vals};
		return NULL;
	}
	sql_count_write(&d->base, w->key.len + value.len);
	value = gw_xmin_for_write(s, scratch, w, value);
	value = gw_xmin_for_commit(s, scratch, w->table, w->key, value);
	if (gw_load_sort_is_behind(d->held, w->table->id, w->key))
		return fatal(d, gw_load_sort_add(d->held, w->table->id, w->key,
				    value, &from));
	add_row(x, &(struct row){from, w->key, value});
	return NULL;
}

static struct err *
write_large(struct direct *d, struct arena *a, const struct sql_writes *large)
{
	uint64_t applied = d->stmt->applied;
	struct err *e =
	    d->below->ops->write(d->below, a, large->items, large->n);

	d->stmt->applied = applied;
	if (e)
		return gw_load_error(d->stmt, a, e);
	for (const struct sql_write *w = large->items;
	     w < large->items + large->n; w++)
		if (w->result != SQL_WRITE_DONE)
			return sql_duplicate_error(
			    a, d->env, w->table, w->vals);
	return NULL;
}

static struct err *
write_rows(struct sql_source *s, struct arena *a, struct sql_write *w, size_t n)
{
	struct direct *d = direct_of(s);
	struct sender *x = &d->senders[d->next];
	struct sql_writes large = {.items = NULL};
	struct arena *scratch;
	struct err *e = NULL;
	bool sends;

	TRY(fatal(d, collect(d, a, x)));
	if (d->duplicate.from.table)
		return fatal(d, complete(d, a));
	scratch = arena_new(a, "row");
	for (size_t i = 0; i < n && !e; i++) {
		arena_reset(scratch);
		e = add_write(x, a, scratch, &w[i], &large);
		w[i].result = SQL_WRITE_DONE;
	}
	TRY(e);
	sends = is_full(x);
	if (sends) {
		send_batch(d);
		d->batches++;
	}
	if (large.n)
		TRY(write_large(d, a, &large));
	return gw_load_sort_is_full(d->held) || (sends && ends_round_early(d))
		   ? fatal(d, send_held(d, a))
		   : NULL;
}

static struct err *
finish(struct sql_source *s, struct arena *a, struct sql_write *w, size_t n)
{
	if (n)
		TRY(write_rows(s, a, w, n));
	return fatal(direct_of(s), complete(direct_of(s), a));
}

/* ---- the source ---- */

static void
hidden_key(struct sql_source *s, const struct cl_table *t, uint64_t *block,
    uint32_t *counter)
{
	struct sql_source *below = direct_of(s)->below;

	below->ops->hidden_key(below, t, block, counter);
}

static struct err *
check(struct sql_source *s, struct arena *a)
{
	struct sql_source *below = direct_of(s)->below;

	return below->ops->check(below, a);
}

static const struct sql_source_ops direct_ops = {.write = write_rows,
    .finish = finish,
    .hidden_key = hidden_key,
    .check = check};

struct sql_source *
gw_direct_source(struct arena *a, struct gw_stmt *s, const struct sql_env *env)
{
	const struct gw_overlay_rules rules = {
	    .applied = GW_BATCH_BY_BATCH, .validate = true};
	struct gw_worker *w = s->worker;
	struct direct *d = NEW(a, struct direct);

	d->base =
	    (struct sql_source){.ops = &direct_ops, .usage = s->ops->usage};
	d->below = gw_overlay_source_new(
	    a, s, gw_overlay_new(a, &w->conf->spill), &rules, env);
	d->stmt = s;
	d->env = env;
	d->held = gw_load_sort_new(a, s, sizeof(struct origin));
	d->duplicate_arena = arena_new(a, "duplicate");
	cond_init(&d->sent, w->world);
	for (struct sender *x = d->senders; x < d->senders + SENDERS; x++) {
		x->load = d;
		x->arena = arena_new(a, "loaded rows");
		x->stmt.row_max = s->row_max;
		gw_ops_init(&x->ops, w);
		gw_stmt_begin(&x->stmt, w, &x->ops, env->catalog, 0);
	}
	return &d->base;
}

/* A lost client, a lack of resources or a cancel must not wait for held rows.
 */
static bool
ends_at_once(const struct err *e)
{
	struct str code = str_c(e->sqlstate);

	return str_has_prefix(code, STR("08")) ||
	       str_has_prefix(code, STR("53")) ||
	       str_has_prefix(code, STR("57"));
}

struct err *
gw_direct_close(struct sql_source *src, struct arena *a, struct err *e)
{
	struct direct *d = direct_of(src);
	struct err *earlier =
	    e && !d->failed && !ends_at_once(e) ? complete(d, a) : NULL;

	for (uint32_t i = 0; i < SENDERS; i++)
		if (d->senders[i].fiber)
			fiber_cancel(d->senders[i].fiber);
	for (uint32_t i = 0; i < SENDERS; i++)
		while (d->senders[i].fiber)
			cond_wait_hard(&d->sent);
	return earlier && err_is(earlier, ERRCODE_UNIQUE_VIOLATION) ? earlier
								    : e;
}
