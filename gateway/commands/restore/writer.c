#include "gateway/commands/restore/writer.h"

#include <stdlib.h>

#include "base/mutate.h"
#include "expr/table.h"
#include "gateway/kv/propose.h"
#include "gateway/schema/pending_int.h"
#include "gateway/worker/route.h"
#include "gateway/worker/worker.h"

#define FRAMING_BYTES 96u /* of a write, its precondition and its table */
/* Other writers of a Raft group wait while it applies a batch. */
#define BATCH_ROWS 4096u
_Static_assert(2 * BATCH_ROWS <= CL_CONDS_MAX, "a batch fits one proposal");

struct row {
	const struct cl_table *table;
	struct str pk, value;
	uint32_t placement;
	uint16_t group, key_slot;
};

struct gw_writer {
	struct gw_stmt *stmt;
	struct arena *batch;
	struct row rows[BATCH_ROWS];
	uint32_t n;
	size_t bytes;
};

struct gw_writer *
gw_writer_new(struct gw_stmt *s, struct arena *a)
{
	struct gw_writer *w = NEW(a, struct gw_writer);

	w->stmt = s;
	w->batch = arena_new(a, "restored rows");
	return w;
}

static size_t
size_of(const struct row *row)
{
	return 2 * row->pk.len + row->value.len + FRAMING_BYTES;
}

static uint64_t
group_of(const struct row *row)
{
	return (uint64_t)row->placement << 16 | row->group;
}

static int
by_group_and_key(const void *left, const void *right)
{
	const struct row *x = left, *y = right;

	if (group_of(x) != group_of(y))
		return group_of(x) < group_of(y) ? -1 : 1;
	if (x->table->id != y->table->id)
		return x->table->id < y->table->id ? -1 : 1;
	return str_cmp(x->pk, y->pk);
}

static struct err *
duplicate(struct arena *a)
{
	return err_detail(
	    ERR(a, ERRCODE_UNIQUE_VIOLATION,
		"the restored rows violate a primary key or unique index"),
	    "Keys that differed in the backup are equal in this cluster.");
}

static struct err *
route_rows(struct gw_writer *w, struct arena *a)
{
	const struct cl_catalog *now = gw_catalog_now(w->stmt->worker->catalog);

	TRY(gw_pending_check(w->stmt->pending, a));
	for (struct row *row = w->rows; row < w->rows + w->n; row++) {
		struct gw_route to;

		if (!gw_route_row(now, row->table, row->pk, &to))
			return gw_pending_lost(a);
		row->placement = to.placement;
		row->group = to.slot;
		row->key_slot = to.key_slot;
	}
	qsort(w->rows, w->n, sizeof *w->rows, by_group_and_key);
	for (uint32_t i = 1; i < w->n; i++)
		if (!by_group_and_key(&w->rows[i - 1], &w->rows[i]))
			return duplicate(a);
	return NULL;
}

/* Takes rows of one group, starting with w->rows[from]. */
static struct cl_propose
make_proposal(const struct gw_writer *w, struct arena *a, uint32_t from)
{
	const struct row *rows = &w->rows[from];
	struct cl_propose m = {
	    .placement = rows->placement, .slot = rows->group};
	size_t bytes = size_of(rows);
	uint32_t n = 1;

	while (
	    from + n < w->n && group_of(&rows[n]) == group_of(rows) &&
	    bytes + size_of(&rows[n]) <= w->stmt->worker->conf->proposal_bytes)
		bytes += size_of(&rows[n++]);
	m.conds = NEW_N(a, struct cl_cond, 2 * (size_t)n);
	m.writes = NEW_N(a, struct cl_write, n);
	for (uint32_t i = 0; i < n; i++) {
		const struct cl_table *t = rows[i].table;
		struct buf key;

		buf_init(&key, a);
		ex_table_row_key(&key, t, rows[i].key_slot, rows[i].pk);
		if (t->version && (!i || t != rows[i - 1].table))
			m.conds[m.n_conds++] = (struct cl_cond){CL_COND_SCHEMA,
			    str_of(key.p, sizeof t->id), t->version};
		m.conds[m.n_conds++] =
		    (struct cl_cond){CL_COND_ABSENT, buf_view(&key), 0};
		m.writes[m.n_writes++] = (struct cl_write){
		    CL_WRITE_PUT, buf_view(&key), rows[i].value};
	}
	return m;
}

/* A lost reply is a plain failure, because the tables are then dropped. */
static struct err *
failure_of(struct gw_writer *w, struct arena *a, const struct gw_proposal *p)
{
	if (p->outcome == GW_END_FALSE)
		return duplicate(a);
	if (p->outcome == GW_END_LOST)
		return gw_stmt_unreached(w->stmt, a,
		    "A shard's leader did not confirm the restored rows.");
	return p->outcome == GW_END_FAILED ? p->err : NULL;
}

/* Keeps the rows that went to a group which no longer has their shard. */
static struct err *
write_round(struct gw_writer *w, struct arena *a)
{
	struct gw_proposal *all = NULL;
	uint32_t n = 0, cap = 0, at;

	TRY(route_rows(w, a));
	for (at = 0; at < w->n; at += all[n++].msg.n_writes) {
		all = arena_more(a, all, n, &cap, sizeof *all);
		all[n].msg = make_proposal(w, a, at);
	}
	gw_propose_run(w->stmt, a, all, n);
	w->stmt->stale = false;
	w->n = at = 0;
	for (uint32_t i = 0; i < n; at += all[i++].msg.n_writes) {
		TRY(failure_of(w, a, &all[i]));
		if (all[i].outcome == GW_END_APPLIED ||
		    mutate("restore_loses_moved_rows"))
			continue;
		memmove(&w->rows[w->n], &w->rows[at],
		    all[i].msg.n_writes * sizeof *w->rows);
		w->n += all[i].msg.n_writes;
	}
	return NULL;
}

struct err *
gw_writer_flush(struct gw_writer *w)
{
	TRY(gw_stmt_breathe(w->stmt, w->batch));
	for (unsigned tries = 0; w->n; tries++) {
		struct arena *a = arena_new(w->batch, "proposals");

		if (tries && !gw_stmt_backoff(w->stmt, tries))
			return gw_stmt_unreached(w->stmt, a,
			    "The nodes kept refusing the restored rows.");
		TRY(write_round(w, a));
		arena_free(a);
	}
	arena_reset(w->batch);
	w->bytes = 0;
	return NULL;
}

struct err *
gw_writer_put(struct gw_writer *w, const struct cl_table *t, struct str pk,
    struct str value)
{
	struct row *row = &w->rows[w->n++];

	*row = (struct row){.table = t,
	    .pk = arena_str(w->batch, pk),
	    .value = arena_str(w->batch, value)};
	w->bytes += size_of(row);
	return w->n == BATCH_ROWS ||
		       w->bytes >= w->stmt->worker->conf->staged_bytes
		   ? gw_writer_flush(w)
		   : NULL;
}
