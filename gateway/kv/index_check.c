#include "gateway/kv/index_check.h"

#include <inttypes.h>
#include <xxhash.h>

#include "base/mutate.h"
#include "cluster/entry_table.h"
#include "cluster/oid.h"
#include "cluster/shape.h"
#include "expr/index.h"
#include "expr/index_cover.h"
#include "expr/table.h"
#include "gateway/kv/committed.h"
#include "gateway/kv/snapshot.h"
#include "gateway/worker/retry.h"

#define ATTEMPTS_MAX 5u

/* One attempt. */
struct check {
	struct gw_committed read;
	struct str name;
	const struct cl_table *table;
	const struct cl_index *index;
};

static struct err *
damaged(const struct check *c, struct arena *a)
{
	return ERR(a, ERRCODE_INDEX_CORRUPTED,
	    "index \"%.*s\" does not match its table", STR_FMT(c->name));
}

static struct err *
unable(const struct check *c, const char *why)
{
	return err_detail(
	    ERR(c->read.arena, ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE,
		"cannot check index \"%.*s\"", STR_FMT(c->name)),
	    "%s", why);
}

/* ---- local entries ---- */

struct asked {
	const struct cl_member *member;
	struct gw_call call;
};

static void
ask(struct check *c, struct asked *n, const struct cl_index_check *request)
{
	struct gw_stmt *s = &c->read.stmt;

	gw_call_begin(
	    gw_peers_member(s->worker->peers, s->catalog, n->member->id),
	    &n->call, CL_MSG_INDEX_CHECK, request);
}

/* A node answers after it has read all its rows, so only the end of the
 * statement limits the wait. A failed request is repeated, because a node that
 * has restarted serves before each of this gateway's connections is back. */
static struct err *
await_reply(
    struct check *c, struct asked *n, const struct cl_index_check *request)
{
	struct gw_stmt *s = &c->read.stmt;
	struct arena *a = c->read.arena;
	uint64_t failed_us = 0;

	for (unsigned tries = 1;; tries++) {
		gw_call_wait(&n->call, gw_stmt_cancelled(s) ? 0 : s->end_us);
		if (n->call.result == GW_OK &&
		    n->call.reply_kind == CL_MSG_INDEX_CHECKED)
			return NULL;
		if (tries == 1) {
			failed_us = world_mono_us(s->worker->world);
			gw_stmt_progress(s);
		}
		TRY(gw_retry_briefly(s, a, tries, failed_us,
		    arena_printf(a,
			"Node \"%.*s\" has not checked its entries.",
			STR_FMT(n->member->alias))));
		ask(c, n, request);
	}
}

static struct err *
verdict(struct check *c, struct asked *n, const struct cl_index_check *request)
{
	const struct cl_index_checked *out;
	struct arena *a = c->read.arena;

	TRY(await_reply(c, n, request));
	out = n->call.reply;
	if (out->wrong)
		return err_hint(
		    err_detail(damaged(c, a),
			"The entries on node \"%.*s\" differ from its rows in "
			"%u of the table's Raft groups.",
			STR_FMT(n->member->alias), out->wrong),
		    "Run REPAIR CLUSTER, or REINDEX the index.");
	return out->changed ? unable(c, "Its shards are changing.") : NULL;
}

static struct err *
check_nodes(struct check *c)
{
	struct gw_stmt *s = &c->read.stmt;
	const struct cl_placement *p =
	    cl_catalog_placement(s->catalog, c->table->placement);
	const struct cl_index_check request = {c->index->id};
	struct asked *nodes = NULL;
	const struct cl_object *o;
	struct err *first = NULL;
	uint32_t n = 0, cap = 0;
	struct cond wake;

	cond_init(&wake, s->worker->world);
	for (size_t at = 0; (o = cl_each(s->catalog, CL_MEMBER, &at));) {
		if (!p || !cl_placement_has(p, o->id))
			continue;
		nodes =
		    arena_more(c->read.arena, nodes, n, &cap, sizeof *nodes);
		nodes[n++] = (struct asked){
		    &o->u.member, {.arena = c->read.arena, .wake = &wake}};
	}
	for (uint32_t i = 0; i < n; i++)
		ask(c, &nodes[i], &request);
	for (uint32_t i = 0; i < n; i++) {
		struct err *e = verdict(c, &nodes[i], &request);

		if (!first || err_is(e, ERRCODE_INDEX_CORRUPTED))
			first = e;
	}
	gw_stmt_progress(s);
	return first;
}

/* ---- entry rows ---- */

/* A checksum of a set of entries, which does not depend on their order. */
struct tally {
	uint64_t count, sum;
};

/* Any entry may lack its projection. So they are summed by a hash of the key,
 * and a bin with such an entry is not compared. */
#define BINS 4096u
struct projections {
	const uint32_t *ids; /* the projected columns, after the key's inputs */
	uint32_t n;
	uint64_t balance[BINS];
	bool incomplete[BINS];
};

struct comparison {
	const struct cl_table *table;
	struct ex_index *keys;
	const uint32_t *inputs;
	uint32_t n_inputs;
	bool has_owner; /* the last column of an entry is its row's primary key
			 */
	struct tally wanted, found;
	struct projections *projections; /* or NULL */
};

static void
count_entry(struct tally *t, struct str key, struct str owner)
{
	if (mutate("amcheck_ignores_owners"))
		owner = STR("");
	t->count++;
	t->sum += XXH3_64bits_withSeed(
	    key.p, key.len, XXH3_64bits(owner.p, owner.len));
}

static size_t
bin_of(struct str key)
{
	return XXH3_64bits(key.p, key.len) % BINS;
}

/* Equal values can be stored in several forms, so they are encoded again. */
static struct err *
count_projection(struct comparison *x, struct arena *a, struct str key,
    const struct val *projected, bool wanted)
{
	const struct cl_table *t = x->table;
	struct projections *p = x->projections;
	struct val *vals = NEW_N(a, struct val, t->n_columns);
	struct buf row;
	uint64_t hash;

	for (uint32_t i = 0; i < t->n_columns; i++)
		vals[i] = val_null(t->columns[i].type);
	for (uint32_t i = 0; i < p->n; i++)
		vals[cl_table_column_id(t, p->ids[i]) - t->columns] =
		    projected[i];
	buf_init(&row, a);
	TRY(ex_table_row(a, t, vals, SIZE_MAX, &row));
	hash =
	    XXH3_64bits_withSeed(row.p, row.len, XXH3_64bits(key.p, key.len));
	p->balance[bin_of(key)] += wanted ? hash : -hash;
	return NULL;
}

static struct err *
count_wanted(void *arg, struct arena *a, const struct sql_row *row)
{
	struct comparison *x = arg;
	const struct cl_table *t = x->table;
	struct val *vals = NEW_N(a, struct val, t->n_columns + 1);
	struct ex_entry entry;

	for (uint32_t i = 0; i < x->n_inputs; i++)
		vals[cl_table_column_id(t, x->inputs[i]) - t->columns] =
		    row->stored[i];
	TRY(ex_index_entry(a, x->keys, vals, row->key, &entry));
	if (!entry.in)
		return NULL;
	count_entry(&x->wanted, entry.key, x->has_owner ? row->key : STR(""));
	return x->projections ? count_projection(x, a, entry.key,
				    row->vals + x->n_inputs, true)
			      : NULL;
}

static struct err *
count_found(void *arg, struct arena *a, const struct sql_row *row)
{
	struct comparison *x = arg;
	struct projections *p = x->projections;
	struct val *vals;
	struct str pk;

	count_entry(&x->found, row->key,
	    x->has_owner && !row->vals->null ? row->vals->u.s : STR(""));
	if (!p)
		return NULL;
	vals = NEW_N(a, struct val, p->n);
	if (row->vals->null || !row->vals->u.s.len ||
	    !ex_index_pk(
		a, x->table, ex_index_definition(x->keys), row->key, &pk)) {
		p->incomplete[bin_of(row->key)] = true;
		return NULL;
	}
	TRY(ex_table_read(a, x->table, pk, ex_projection_row(a, row->vals->u.s),
	    p->ids, p->n, vals));
	return count_projection(x, a, row->key, vals, false);
}

/* Adds the projected columns to the request for the table's rows. */
static struct projections *
projections_new(
    struct arena *a, const struct cl_index *def, struct sql_scan_req *rows)
{
	struct projections *p = NEW(a, struct projections);
	uint32_t *ids =
	    NEW_N(a, uint32_t, rows->n_columns + rows->table->n_columns);

	memcpy(ids, rows->columns, rows->n_columns * sizeof *ids);
	p->ids = ids + rows->n_columns;
	for (uint32_t i = 0; i < rows->table->n_columns; i++)
		if (cl_index_projects(def, rows->table->columns[i].id))
			ids[rows->n_columns + p->n++] =
			    rows->table->columns[i].id;
	rows->columns = ids;
	rows->n_columns += p->n;
	return p;
}

static bool
projections_agree(const struct projections *p)
{
	for (size_t i = 0; p && i < BINS; i++)
		if (p->balance[i] && !p->incomplete[i])
			return false;
	return true;
}

/* `def` is the index, or the copy in its entry table. */
static struct err *
check_entry_rows(struct check *c, const struct cl_index *def, cl_stamp since)
{
	struct comparison x = {
	    c->table, .has_owner = !def->ordered && !def->exclusion};
	const uint32_t last = def->entries->n_columns;
	struct sql_scan_req rows = {.table = c->table};
	struct arena *a = c->read.arena;

	TRY(ex_index_open(a, c->table, def, &x.keys));
	x.inputs = ex_index_inputs(x.keys, &x.n_inputs);
	rows.columns = x.inputs;
	rows.n_columns = x.n_inputs;
	if (def->ordered && def->covering)
		x.projections = projections_new(a, def, &rows);
	TRY(gw_committed_scan(&c->read, rows, since, count_wanted, &x));
	/* A backward scan reads the stored rows, not the scan cache. */
	TRY(gw_committed_scan(&c->read,
	    (struct sql_scan_req){.table = def->entries,
		.columns = &last,
		.n_columns = x.has_owner || x.projections,
		.ordered = true,
		.reverse = true},
	    since, count_found, &x));
	if (x.found.count == x.wanted.count && x.found.sum == x.wanted.sum &&
	    projections_agree(x.projections))
		return NULL;
	return err_hint(
	    err_detail(damaged(c, a),
		"Its %" PRIu64 " replicated entries are not the %" PRIu64
		" that the rows need.",
		x.found.count, x.wanted.count),
	    "REINDEX the index.");
}

static struct err *
check_secondary(struct check *c)
{
	const struct cl_entry_table *e =
	    cl_entry_table_of(c->read.stmt.catalog, c->index);
	bool ready = e && e->state == CL_ENTRIES_READY && e->def.entries;

	TRY(check_nodes(c));
	if (ready)
		TRY(check_entry_rows(c, &e->def, e->since));
	return c->index->entries ? check_entry_rows(c, c->index, 0) : NULL;
}

/* ---- the primary key, whose entries are the rows ---- */

struct ascent {
	const struct check *check;
	struct buf last;
};

static struct err *
follow_key(void *arg, struct arena *a, const struct sql_row *row)
{
	struct ascent *x = arg;

	if (str_cmp(buf_view(&x->last), row->key) >= 0)
		return err_detail(damaged(x->check, a),
		    "A primary key is repeated or out of order.");
	buf_set(&x->last, row->key);
	return NULL;
}

/* Asking for the key's columns also makes the source decode them. */
static struct err *
check_primary(struct check *c)
{
	struct ascent x = {.check = c};

	buf_init(&x.last, c->read.arena);
	return gw_committed_scan(&c->read,
	    (struct sql_scan_req){.table = c->table,
		.columns = c->table->pkey,
		.n_columns = c->table->n_pkey,
		.ordered = true},
	    0, follow_key, &x);
}

/* ---- attempts ---- */

static struct err *
attempt(struct check *c, uint32_t oid, bool primary)
{
	const struct cl_catalog *catalog = c->read.stmt.catalog;
	const struct cl_object *o = cl_relation_by_oid(catalog, oid);

	if (!o || o->kind != (primary ? CL_TABLE : CL_INDEX) ||
	    (!primary && o->u.index.state != CL_INDEX_PUBLIC))
		return unable(c, "Index is not valid.");
	c->index = primary ? NULL : &o->u.index;
	c->table =
	    primary ? &o->u.table : cl_catalog_table(catalog, c->index->table);
	if (!c->table || cl_find(catalog, CL_HOLD, c->table->id))
		return unable(c, "An open transaction is changing its table.");
	return primary ? check_primary(c) : check_secondary(c);
}

/* Nothing is locked, so a schema change or a move can overtake an attempt. For
 * that reason damage counts only if two attempts in a row find it. */
struct err *
gw_index_check(struct gw_stmt *s, struct arena *a, uint32_t oid, bool primary,
    struct str name)
{
	bool suspected = false;

	for (unsigned n = 1;; n++) {
		struct arena *own = arena_new(a, "index check");
		struct check c = {.name = name};
		bool corrupt, transient;
		struct err *e;

		gw_committed_open(&c.read, s, own);
		e = attempt(&c, oid, primary);
		e = e ? err_copy(a, e) : NULL;
		corrupt = err_is(e, ERRCODE_INDEX_CORRUPTED);
		transient = c.read.stmt.stale ||
			    c.read.stmt.snapshot->outdated ||
			    err_is(e, ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE);
		gw_committed_close(&c.read);
		arena_free(own);
		gw_stmt_progress(s);
		if (!e ||
		    (corrupt ? suspected : !transient || n >= ATTEMPTS_MAX))
			return e;
		suspected = corrupt;
		if (!gw_stmt_backoff(s, n))
			TRY(gw_stmt_check(s, a));
	}
}
