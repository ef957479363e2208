/* Each key must be vacant as of the snapshot (CL_COND_VACANT). The gateway
 * leaves a tombstone when it removes a copy, so a page that runs late writes
 * nothing that is outdated. A page reports no error of a row, but leaves that
 * row to the gateway, which knows whether the error still applies. */
#include "storage/task/rewrite.h"

#include <stdlib.h>

#include "base/mutate.h"
#include "cluster/rewritten.h"
#include "cluster/row.h"
#include "cluster/shards.h"
#include "expr/guarded.h"
#include "expr/index.h"
#include "expr/large.h"
#include "expr/pushdown/conversion.h"
#include "expr/pushdown/trial.h"
#include "expr/table.h"
#include "storage/raft/catalog.h"
#include "storage/runtime/yield.h"
#include "storage/txn/propose.h"
#include "storage/txn/reach.h"

/* Of the keys and values in one proposal, which its group applies at once. */
#define PROPOSAL_BYTES (1u << 20)
#define PROPOSAL_ROWS  8192u
#define YIELDING_ROWS  1024u /* if clients are active */
#define IN_FLIGHT_MAX  16u
/* Converted rows in memory, before they are written. */
#define BATCH_BYTES (4u << 20)
/* A page begins no further read after this time, or after so many. */
#define PAGE_US    100000u
#define PAGE_READS 8u
#define ROW_US     60000000u

struct row {
	struct str key;
	struct str new_key; /* empty: it is not in the new table */
	bool declined, presumed;
};

/* A row of the new table, or an entry. */
struct item {
	struct row *row;
	struct str key, value;
	uint16_t group;
	bool is_row;
};

struct items {
	struct item *list;
	uint32_t n, cap;
};

/* The rows of one read. */
struct copy {
	struct st_scratch *root;
	bool running;
	struct cond finished;
	struct st_task_page *page;
	struct st_node *node;
	struct arena *arena, *batch, *scratch; /* below a root */
	cl_stamp as_of;
	struct ex_env env;
	struct ex_converter converter;
	const struct cl_placement *placement;
	uint32_t slots;
	bool suspect; /* expressions get trial runs */
	uint64_t row_begun_us;

	const struct cl_row *source;
	struct row *rows;
	uint32_t n_rows, next;
	struct items new_rows, entries;
	size_t bytes;
	struct err *error;

	/* Of the items that are being written. */
	struct item **sorted;
	uint32_t n_sorted, taken, fibers;
	struct cond ended;
};

/* ---- converting, in an engine thread ---- */

static void
add_item(struct copy *c, struct items *to, const struct cl_table *t,
    struct row *row, struct cl_row pair)
{
	struct item *x;
	struct buf key;

	buf_init(&key, c->scratch);
	ex_table_row_key(&key, t,
	    ex_table_key_slot(t, c->placement, c->slots, pair.key), pair.key);
	to->list =
	    arena_more(c->batch, to->list, to->n, &to->cap, sizeof *to->list);
	x = &to->list[to->n++];
	*x = (struct item){row, arena_str(c->batch, buf_view(&key)),
	    arena_str(c->batch, pair.value),
	    cl_key_group(c->converter.catalog, c->placement, buf_view(&key)),
	    to == &c->new_rows};
	c->bytes += x->key.len + x->value.len;
}

static struct err *
add_entries(
    struct copy *c, struct row *row, const struct val *vals, struct str pk)
{
	for (uint32_t i = 0; i < c->converter.n_indexes; i++) {
		const struct ex_index *x = c->converter.indexes[i];
		const struct cl_table *t = ex_index_definition(x)->entries;
		struct ex_entry entry = {.in = false};
		struct buf value;

		if (t)
			TRY(ex_index_entry(c->scratch, x, vals, pk, &entry));
		if (!entry.in)
			continue;
		buf_init(&value, c->scratch);
		TRY(ex_table_row(c->scratch, t, entry.vals,
		    c->converter.def->row_max, &value));
		add_item(c, &c->entries, t, row,
		    (struct cl_row){entry.key, buf_view(&value)});
	}
	return NULL;
}

static uint64_t
no_id(void *arg)
{
	(void)arg;
	return 0;
}

static struct err *
no_chunks(void *arg, struct str pk, struct str row)
{
	(void)pk;
	(void)row;
	return ERR(arg, ERRCODE_FEATURE_NOT_SUPPORTED,
	    "only gateways write the chunks of large values");
}

static struct err *
convert_row(struct copy *c, struct row *row, struct str stored)
{
	const struct ex_converter *v = &c->converter;
	struct arena *a = c->scratch;
	struct val *old = NEW_N(a, struct val, v->n_reads), *vals;
	struct cl_row new;

	TRY(ex_table_read_stored(
	    a, v->from, row->key, stored, v->reads, v->n_reads, old));
	TRY(ex_convert_values(v, a, old, &vals));
	TRY(ex_convert_check(v, a, vals));
	TRY(ex_convert_encode(v, a, vals, &new.key, &new.value));
	if (new.value.len > ex_large_target(v->to) ||
	    new.value.len > v->def->row_max)
		TRY(ex_large_pack(
		    &(struct ex_packing){a, v->to, v->def->row_max, new.key,
			STR_NONE, no_id, no_chunks, a},
		    new.value, &new.value));
	TRY(add_entries(c, row, vals, new.key));
	add_item(c, &c->new_rows, v->to, row, new);
	return NULL;
}

static struct err *
convert_rows(void *arg)
{
	struct copy *c = arg;

	for (; c->next < c->n_rows && c->bytes < BATCH_BYTES; c->next++) {
		const struct cl_row *old = &c->source[c->next];
		struct row *row = &c->rows[c->next];

		if (cl_key_is_chunk(old->key))
			continue;
		arena_reset(c->scratch);
		c->row_begun_us = 0;
		row->key = str_skip(old->key, CL_KEY_PREFIX);
		row->declined = convert_row(c, row, old->value) != NULL;
		if (ex_trials && ex_trials->failure)
			return ex_trials->failure;
	}
	return NULL;
}

static struct err *
check_time(void *arg, struct arena *a)
{
	struct copy *c = arg;
	uint64_t now = world_mono_us(c->node->world);

	if (!c->row_begun_us)
		c->row_begun_us = now;
	return now - c->row_begun_us < ROW_US
		   ? NULL
		   : ERR(a, ERRCODE_PROGRAM_LIMIT_EXCEEDED,
			 "the conversion of one row takes more than a minute");
}

/* It reads nothing, so the engine never runs it twice. */
static void
convert_job(struct kv *kv, void *arg)
{
	struct copy *c = arg;
	struct ex_trials trials = {.arena = c->arena};

	(void)kv;
	ex_trials = c->suspect ? &trials : NULL;
	c->error = ex_guarded(c->arena, &c->env, convert_rows, c);
	ex_trials = NULL;
}

/* ---- writing ---- */

static struct err *
unavailable(struct arena *a)
{
	return ERR(a, ERRCODE_CANNOT_CONNECT_NOW,
	    "a shard of the new table did not take the copied rows");
}

static void
settle(struct item *x, bool written)
{
	if (!written)
		x->row->declined = true;
	else if (x->is_row)
		x->row->new_key = str_skip(x->key, CL_KEY_PREFIX);
}

/* An entry names its row, so an equal one is certainly this row's. An equal row
 * may also be the copy of a duplicate, which the gateway finds by counting. */
static void
settle_taken(const struct copy *c, struct item *x, struct str there)
{
	bool same = there.len == x->value.len &&
		    str_eq(str_skip(there, CL_ROW_HEADER),
			str_skip(x->value, CL_ROW_HEADER)) &&
		    c->page->m->flags & CL_PAGE_REPEATED;

	x->row->presumed |= same && x->is_row;
	settle(x, same);
}

static struct cl_propose
proposal_of(struct copy *c, struct arena *a, struct item **run, uint32_t n)
{
	const struct cl_table *t = c->converter.to;
	struct cl_propose m = {.placement = c->placement->id,
	    .slot = run[0]->group,
	    .epoch = c->placement->slots[run[0]->group].epoch,
	    .conds = NEW_N(a, struct cl_cond, n + 1),
	    .writes = NEW_N(a, struct cl_write, n),
	    .after = c->as_of};
	struct buf id;

	st_propose_own(c->node, a, &m);
	buf_init(&id, a);
	buf_be32(&id, t->id);
	m.conds[m.n_conds++] =
	    (struct cl_cond){CL_COND_SCHEMA, buf_view(&id), t->version};
	for (uint32_t i = 0; i < n; i++) {
		m.conds[m.n_conds++] = (struct cl_cond){
		    mutate("rewrite_page_unfenced") ? CL_COND_ABSENT
						    : CL_COND_VACANT,
		    run[i]->key, c->as_of};
		m.writes[m.n_writes++] =
		    (struct cl_write){CL_WRITE_PUT, run[i]->key, run[i]->value};
	}
	return m;
}

/* Proposes items of one group, and returns how many are left. A false answer
 * names some of the keys that are not vacant. */
static uint32_t
propose(struct copy *c, struct arena *a, struct item **run, uint32_t n)
{
	struct cl_propose m = proposal_of(c, a, run, n);
	const struct cl_proposed *answer = NULL;
	uint32_t named = 0, left = 0;
	struct st_reached got;

	if (st_reach(c->node, a, (struct st_gid){m.placement, m.slot, m.epoch},
		CL_MSG_PROPOSE, &m, st_mono_of(c->node, m.deadline), &got) &&
	    got.kind == CL_MSG_PROPOSED)
		answer = got.msg;
	for (uint32_t i = 0; answer && i < n; i++)
		if (answer->outcome == CL_APPLIED)
			settle(run[i], true);
		else if (answer->outcome == CL_FALSE &&
			 named < answer->n_rows &&
			 str_eq(answer->rows[named].key, run[i]->key))
			settle_taken(c, run[i], answer->rows[named++].value);
		else
			run[left++] = run[i];
	if (answer && left < n)
		return left;
	c->error = answer && answer->reason == CL_REFUSE_FULL
		       ? ERR(c->arena, ERRCODE_DISK_FULL,
			     "a storage node has no disk space for the copy of "
			     "the table")
		       : unavailable(c->arena);
	return 0;
}

static void
writer(void *arg)
{
	struct copy *c = arg;

	while (c->taken < c->n_sorted && !c->error) {
		struct arena *a = arena_new(c->page->arena, "proposal");
		struct item **run = &c->sorted[c->taken];
		uint32_t most =
		    st_yield_is_wanted(c->node) ? YIELDING_ROWS : PROPOSAL_ROWS;
		size_t bytes = 0;
		uint32_t n = 0;

		for (; c->taken < c->n_sorted && n < most &&
		       bytes < PROPOSAL_BYTES && run[n]->group == run[0]->group;
		     c->taken++, n++)
			bytes += 2 * run[n]->key.len + run[n]->value.len;
		while (n) {
			n = propose(c, a, run, n);
			arena_reset(a);
		}
		arena_free(a);
	}
	if (--c->fibers == 0)
		cond_signal(&c->ended);
}

/* Equal keys stay in the order of their rows. */
static int
by_group_and_key(const void *left, const void *right)
{
	const struct item *x = *(struct item *const *)left;
	const struct item *y = *(struct item *const *)right;
	int order = x->group != y->group ? x->group - y->group
					 : cl_key_cmp(x->key, y->key);

	return order ? order : (x > y) - (x < y);
}

/* Sorts the items that are to be written, and leaves out duplicates. */
static void
sort_items(struct copy *c, struct items *items)
{
	struct item **all = NEW_N(c->batch, struct item *, items->n + 1);
	bool in_order = true;
	uint32_t n = 0;

	for (struct item *x = items->list; x < items->list + items->n; x++) {
		if (!x->is_row && !x->row->new_key.len)
			continue;
		all[n++] = x;
		in_order &=
		    n == 1 || by_group_and_key(&all[n - 2], &all[n - 1]) < 0;
	}
	if (!in_order)
		qsort(all, n, sizeof(struct item *), by_group_and_key);
	c->sorted = all;
	c->n_sorted = c->taken = 0;
	for (uint32_t i = 0; i < n; i++)
		if (c->n_sorted &&
		    str_eq(all[i]->key, all[c->n_sorted - 1]->key))
			settle(all[i], false);
		else
			all[c->n_sorted++] = all[i];
}

static struct err *
write_items(struct copy *c, struct items *items)
{
	uint32_t groups = 0;

	sort_items(c, items);
	for (uint32_t i = 0; i < c->n_sorted; i++) {
		if (c->sorted[i]->group >= c->placement->n_slots)
			return unavailable(c->arena);
		groups += !i || c->sorted[i]->group != c->sorted[i - 1]->group;
	}
	c->fibers = groups < IN_FLIGHT_MAX ? groups : IN_FLIGHT_MAX;
	for (uint32_t i = c->fibers; i > 0; i--)
		fiber_spawn(
		    c->node->world, "rewrite", FIBER_STACK_NODE, writer, c);
	while (c->fibers)
		cond_wait_hard(&c->ended);
	return c->error;
}

/* ---- the page ---- */

static bool
calls_untrusted(const struct ex_converter *v)
{
	uint64_t calls = 0;

	for (uint32_t i = 0; i < v->def->n_columns; i++)
		calls |= ex_untrusted_calls(v->def->columns[i].e);
	for (uint32_t i = 0; i < v->def->n_checks; i++)
		calls |= ex_untrusted_calls(v->def->checks[i]);
	for (uint32_t i = 0; i < v->n_indexes; i++)
		calls |= ex_index_untrusted_calls(
		    ex_index_definition(v->indexes[i]));
	return calls != 0;
}

static struct err *
prepare(struct copy *c)
{
	const struct cl_catalog *catalog = st_catalog_pin(c->node, c->arena);
	const struct cl_task_page *m = c->page->m;
	const struct cl_scan *scan;
	struct ex_conversion *def;
	void *msg;

	TRY(ex_conversion_decode(c->arena, m->args, &def));
	TRY(cl_msg_decode(c->arena, CL_MSG_SCAN, m->scan, &msg));
	scan = msg;
	if (!cl_catalog_table(catalog, def->from) ||
	    !cl_catalog_table(catalog, def->to))
		return ERR(c->arena, ERRCODE_UNDEFINED_TABLE,
		    "the table was dropped while the statement ran");
	TRY(ex_converter_open(c->arena, catalog, &c->env, def, &c->converter));
	c->placement =
	    cl_catalog_placement(catalog, c->converter.to->placement);
	if (scan->table != def->from || scan->since || !c->placement ||
	    c->converter.adds_hidden_key)
		return ERR(c->arena, ERRCODE_PROTOCOL_VIOLATION,
		    "malformed page of a table rewrite");
	c->as_of = scan->snapshot;
	c->slots = cl_catalog_cluster(catalog)->slots;
	/* The first attempt may have ended its node. */
	c->suspect =
	    m->flags & CL_PAGE_REPEATED && calls_untrusted(&c->converter);
	return NULL;
}

static struct err *
copy_rows(struct copy *c)
{
	TRY(prepare(c));
	c->rows = NEW_N(c->arena, struct row, c->n_rows + 1);
	while (c->next < c->n_rows) {
		uint32_t first = c->next;

		arena_reset(c->batch);
		c->new_rows = c->entries = (struct items){.n = 0};
		c->bytes = 0;
		engine_run_slow(c->node->engine, ENGINE_LANE_POOL, ENGINE_READ,
		    convert_job, c);
		TRY(c->error);
		TRY(write_items(c, &c->new_rows));
		TRY(write_items(c, &c->entries));
		/* Of the other rows only the length is needed from here on. */
		for (struct row *r = c->rows + first; r < c->rows + c->next;
		     r++)
			if (r->declined)
				r->new_key = arena_str(c->arena, r->new_key);
	}
	return NULL;
}

static void
copier(void *arg)
{
	struct copy *c = arg;

	c->error = copy_rows(c);
	c->running = false;
	cond_signal(&c->finished);
}

/* Reads the unit's next rows, and copies them in another fiber. */
static struct copy *
begin_copy(struct st_task_page *p)
{
	struct st_scratch *s = st_scratch_new(p->node, "rewrite");
	struct copy *c = NEW(s->arena, struct copy);

	*c = (struct copy){.root = s,
	    .page = p,
	    .node = p->node,
	    .arena = s->arena,
	    .batch = arena_new(s->arena, "batch"),
	    .scratch = arena_new(s->arena, "row"),
	    .env = ex_env_default};
	c->env.breathe = check_time;
	c->env.arg = c;
	cond_init(&c->ended, p->node->world);
	cond_init(&c->finished, p->node->world);
	arena_limit(c->scratch, p->node->conf.request_memory);
	c->error = st_task_read(p, c->arena, &c->source, &c->n_rows);
	p->stopped |= c->error != NULL;
	c->running = !p->stopped;
	if (c->running)
		fiber_spawn(
		    p->node->world, "rewrite", FIBER_STACK_NODE, copier, c);
	return c;
}

struct tally {
	uint64_t rows, copied, presumed;
	struct buf declined;
	struct err *error;
};

/* Waits for the copy, which may be NULL, and frees it. */
static void
end_copy(struct copy *c, struct tally *t)
{
	if (!c)
		return;
	while (c->running)
		cond_wait_hard(&c->finished);
	if (c->error && !t->error)
		t->error = err_copy(c->page->arena, c->error);
	for (uint32_t i = 0; i < c->n_rows && !t->error; i++) {
		const struct row *r = &c->rows[i];

		t->rows += r->key.len > 0;
		t->copied += r->new_key.len > 0;
		t->presumed += r->presumed;
		if (!r->declined)
			continue;
		buf_lenstr(&t->declined, r->key);
		buf_lenstr(&t->declined, r->new_key);
	}
	st_scratch_free(c->root);
}

static struct err *
report(struct st_task_page *p, const struct tally *t)
{
	struct buf b;

	buf_init(&b, p->arena);
	buf_u8(&b, CL_REWRITTEN_FORMAT);
	buf_varint(&b, t->copied);
	buf_varint(&b, t->presumed);
	buf_str(&b, buf_view(&t->declined));
	p->out.rows = t->rows;
	p->out.output = buf_view(&b);
	return b.len <= CL_VALUE_MAX
		   ? NULL
		   : ERR(p->arena, ERRCODE_UNIQUE_VIOLATION,
			 "could not create unique index: too many rows have "
			 "duplicate values");
}

/* Two reads are in flight, so that one is converted while the other is
 * replicated and applied. */
struct err *
st_rewrite_page(struct st_task_page *p)
{
	uint64_t until_us = world_mono_us(p->node->world) + PAGE_US;
	struct tally t = {.rows = 0};
	struct copy *before = NULL;

	buf_init(&t.declined, p->arena);
	do {
		struct copy *c = begin_copy(p);

		end_copy(before, &t);
		before = c;
	} while (st_task_has_rows(p) && !t.error && !t.declined.len &&
		 p->reads < PAGE_READS &&
		 world_mono_us(p->node->world) < until_us &&
		 !st_yield_is_wanted(p->node));
	end_copy(before, &t);
	TRY(t.error);
	return p->out.reason ? NULL : report(p, &t);
}
