/* Each key must be vacant as of the snapshot (CL_COND_VACANT). The gateway
 * leaves a tombstone when it removes a copy, so a page that runs late writes
 * nothing that is outdated. A page reports no error of a row, but leaves that
 * row to the gateway, which knows whether the error still applies. */
#include "storage/task/rewrite.h"

#include "base/mutate.h"
#include "cluster/rewritten.h"
#include "cluster/row.h"
#include "expr/guarded.h"
#include "expr/index.h"
#include "expr/large.h"
#include "expr/pushdown/conversion.h"
#include "expr/pushdown/reader.h"
#include "expr/pushdown/sandboxed.h"
#include "expr/table.h"
#include "storage/runtime/catalog.h"
#include "storage/runtime/suspects.h"
#include "storage/runtime/yield.h"
#include "storage/txn/inserts.h"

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

/* The rows of one read. */
struct copy {
	struct st_scratch *root;
	bool running;
	struct cond finished;
	struct st_task_page *page;
	struct st_node *node;
	struct arena *arena, *batch, *scratch; /* below a root */
	struct ex_env env;
	struct ex_converter converter;
	struct ex_reader *reader;
	struct ex_sandbox *sandbox; /* or NULL */
	uint64_t row_begun_us;

	const struct cl_row *source;
	struct row *rows;
	uint32_t n_rows, next;
	struct st_inserts new_rows, entries; /* their owners are rows */
	size_t bytes;
	struct err *error;
};

/* ---- converting, in an engine thread ---- */

static void
add_insert(struct copy *c, struct st_inserts *to, const struct cl_table *t,
    struct row *row, struct cl_row pair)
{
	struct st_insert *x =
	    st_inserts_add(to, t, pair.key, arena_str(c->batch, pair.value));

	x->owner = row;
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
		add_insert(c, &c->entries, t, row,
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
compute_row(
    struct copy *c, struct cl_row stored, struct val **vals, struct cl_row *new)
{
	const struct ex_converter *v = &c->converter;
	struct arena *a = c->scratch;
	struct val *old = NEW_N(a, struct val, v->n_reads);
	struct cl_row_head head;

	if (!cl_row_head(stored.value, &head))
		return ERR(a, ERRCODE_DATA_CORRUPTED, "malformed row");
	TRY(ex_reader_read(c->reader, a, stored.key, stored.value, old));
	TRY(ex_convert_values(v, a, old, vals));
	TRY(ex_convert_check(v, a, *vals));
	return ex_convert_encode(v, a, *vals, &new->key, &new->value);
}

static void
dry_run(void *arg)
{
	struct copy *c = arg;

	for (uint32_t i = c->next;
	     i < c->n_rows && i < c->next + EX_PREFETCH_ROWS; i++) {
		struct cl_row old = c->source[i], new;
		struct val *vals;

		if (cl_key_is_chunk(old.key))
			continue;
		arena_reset(c->scratch);
		c->row_begun_us = 0;
		old.key = str_skip(old.key, CL_KEY_PREFIX);
		(void)compute_row(c, old, &vals, &new);
	}
}

static struct err *
convert_row(struct copy *c, struct row *row, struct str stored)
{
	const struct ex_converter *v = &c->converter;
	struct arena *a = c->scratch;
	struct val *vals;
	struct cl_row new;

	TRY(compute_row(c, (struct cl_row){row->key, stored}, &vals, &new));
	if (new.value.len > ex_large_target(v->to) ||
	    new.value.len > v->def->row_max)
		TRY(ex_large_pack(
		    &(struct ex_packing){a, v->to, v->def->row_max, new.key,
			STR_NONE, no_id, no_chunks, a},
		    new.value, &new.value));
	TRY(add_entries(c, row, vals, new.key));
	add_insert(c, &c->new_rows, v->to, row, new);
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
		if (ex_sandbox_wants_prefetch())
			ex_sandbox_prefetch(dry_run, c);
		arena_reset(c->scratch);
		c->row_begun_us = 0;
		row->key = str_skip(old->key, CL_KEY_PREFIX);
		row->declined = convert_row(c, row, old->value) != NULL;
		if (ex_sandbox && ex_sandbox->failure)
			return ex_sandbox->failure;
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

	(void)kv;
	ex_sandbox = c->sandbox;
	c->error = ex_guarded(c->arena, &c->env, convert_rows, c);
	ex_sandbox = NULL;
}

/* ---- writing ---- */

/* Whether the insert is in the table, by this attempt or an earlier one. */
static bool
is_written(const struct copy *c, const struct st_insert *x)
{
	return x->outcome == ST_INSERT_WRITTEN ||
	       (x->outcome == ST_INSERT_EQUAL &&
		   c->page->m->flags & CL_PAGE_REPEATED);
}

/* An equal row may also be the copy of a duplicate, which the gateway finds by
 * counting. */
static struct err *
write_rows(struct copy *c)
{
	TRY(st_inserts_write(&c->new_rows, c->arena));
	for (uint32_t i = 0; i < c->new_rows.n; i++) {
		const struct st_insert *x = &c->new_rows.list[i];
		struct row *row = x->owner;

		row->declined = !is_written(c, x);
		if (row->declined)
			continue;
		row->new_key = str_skip(x->key, CL_KEY_PREFIX);
		row->presumed = x->outcome == ST_INSERT_EQUAL;
	}
	return NULL;
}

/* Only rows that are in the new table get entries. An entry names its row, so
 * an equal one is certainly this row's. */
static struct err *
write_entries(struct copy *c)
{
	struct st_inserts *all = &c->entries;
	uint32_t n = 0;

	for (uint32_t i = 0; i < all->n; i++) {
		const struct row *row = all->list[i].owner;

		if (row->new_key.len)
			all->list[n++] = all->list[i];
	}
	all->n = n;
	TRY(st_inserts_write(all, c->arena));
	for (uint32_t i = 0; i < n; i++) {
		struct row *row = all->list[i].owner;

		row->declined |= !is_written(c, &all->list[i]);
	}
	return NULL;
}

/* ---- the page ---- */

static uint64_t
untrusted_calls(const struct ex_converter *v)
{
	uint64_t calls = 0;

	for (uint32_t i = 0; i < v->def->n_columns; i++)
		calls |= ex_untrusted_calls(v->def->columns[i].e);
	for (uint32_t i = 0; i < v->def->n_checks; i++)
		calls |= ex_untrusted_calls(v->def->checks[i]);
	for (uint32_t i = 0; i < v->n_indexes; i++)
		calls |= ex_index_untrusted_calls(
		    ex_index_definition(v->indexes[i]));
	return calls;
}

/* Sets `empty` to a list without inserts. */
static struct err *
prepare(struct copy *c, struct st_inserts *empty)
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
	c->reader = ex_reader_new(c->arena, c->converter.from,
	    c->converter.reads, c->converter.n_reads, NULL);
	*empty = (struct st_inserts){.node = c->node,
	    .catalog = catalog,
	    .placement =
		cl_catalog_placement(catalog, c->converter.to->placement),
	    .table = c->converter.to->id,
	    .version = c->converter.to->version,
	    .cond = mutate("rewrite_page_unfenced") ? CL_COND_ABSENT
						    : CL_COND_VACANT,
	    .as_of = scan->snapshot,
	    .after = scan->snapshot,
	    .arena = c->batch};
	if (scan->table != def->from || scan->since || !empty->placement ||
	    c->converter.adds_hidden_key)
		return ERR(c->arena, ERRCODE_PROTOCOL_VIOLATION,
		    "malformed page of a table rewrite");
	c->sandbox = ex_sandbox_new(c->arena,
	    st_sandboxed_calls(c->node, untrusted_calls(&c->converter),
		m->flags & CL_PAGE_REPEATED, true));
	return NULL;
}

static struct err *
copy_rows(struct copy *c)
{
	struct st_inserts empty;

	TRY(prepare(c, &empty));
	c->rows = NEW_N(c->arena, struct row, c->n_rows + 1);
	while (c->next < c->n_rows) {
		uint32_t first = c->next;

		arena_reset(c->batch);
		c->new_rows = c->entries = empty;
		c->bytes = 0;
		engine_run_slow(c->node->engine, ENGINE_LANE_POOL, ENGINE_READ,
		    convert_job, c);
		TRY(c->error);
		TRY(write_rows(c));
		TRY(write_entries(c));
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
