#include "gateway/kv/batch.h"

#include "cluster/entry_table.h"
#include "cluster/parent_name.h"
#include "cluster/row.h"
#include "expr/table.h"
#include "gateway/kv/parts.h"
#include "gateway/kv/propose.h"
#include "gateway/kv/transact.h"
#include "gateway/lock/awaited.h"
#include "gateway/lock/parent_uses.h"
#include "gateway/worker/worker.h"

#define FRAMING_BYTES 64u

struct round {
	struct gw_stmt *stmt;
	struct gw_awaited *awaited;
	struct gw_grouping by;
	struct gw_batch_row *rows;
	struct gw_proposal *proposals; /* in the order of the grouped rows */
	uint32_t n, cap;
};

/* The key is in the precondition and in the write. */
size_t
gw_batch_row_bytes(const struct gw_batch_row *row)
{
	return 2 * (CL_KEY_PREFIX + row->pk.len) + row->value.len +
	       FRAMING_BYTES;
}

static struct gw_batch_row *
row_of(const struct round *r, const struct gw_routed *x)
{
	return &r->rows[(const struct gw_batch_row *)x->row - r->rows];
}

/* A round is bounded, because a group applies its log in order, and other
 * writers wait for all that is in flight. */
static struct err *
route(struct round *r, size_t n)
{
	size_t most = r->stmt->worker->conf->staged_bytes, bytes = 0;

	for (size_t i = 0; i < n && bytes < most; i++) {
		const struct gw_batch_row *row = &r->rows[i];

		if (row->state != GW_ROW_PENDING)
			continue;
		bytes += gw_batch_row_bytes(row);
		if (gw_grouping_add(&r->by, row->table, row->pk, row))
			continue;
		return cl_placement_gone(r->by.now, row->table->placement)
			   ? gw_propose_stale(r->stmt, r->by.arena)
			   : gw_stmt_unreached(r->stmt, r->by.arena,
				 "The catalog assigns no shard to a row.");
	}
	return NULL;
}

static const struct cl_table *
schema_of(const struct gw_batch_row *row)
{
	return row->indexed ? row->indexed : row->table;
}

static struct cl_cond
schema_condition(struct arena *a, const struct cl_table *t)
{
	struct buf id;

	buf_init(&id, a);
	buf_be32(&id, t->id);
	return (struct cl_cond){CL_COND_SCHEMA, buf_view(&id), t->version};
}

/* The table of a sequence has no version. */
static bool
needs_schema(const struct round *r, const struct gw_routed *rows, uint32_t i)
{
	const struct cl_table *t = schema_of(row_of(r, &rows[i]));

	return t->version && (!i || t != schema_of(row_of(r, &rows[i - 1])));
}

/* Takes as many of the group's rows from `first` on as fit. */
static struct cl_propose
make_proposal(const struct round *r, const struct gw_group *g, uint32_t first,
    struct buf *keys)
{
	const struct gw_routed *rows = &g->rows[first];
	struct cl_propose m = {.placement = g->placement, .slot = g->slot};
	size_t most = r->stmt->worker->conf->proposal_bytes;
	struct gw_parent_names names = {0};
	size_t bytes = 0, tables = 0;
	uint32_t n;

	for (n = 0; first + n < g->n && n < CL_CONDS_MAX / 2; n++) {
		const struct gw_batch_row *row = row_of(r, &rows[n]);

		bytes += row->alone ? most : gw_batch_row_bytes(row);
		if (n && bytes > most)
			break;
		if (!needs_schema(r, rows, n))
			continue;
		tables++;
		gw_parent_names_add(r->stmt, r->by.arena, row->table, &names);
	}
	m.conds = NEW_N(r->by.arena, struct cl_cond, n + tables + names.n);
	for (; m.n_conds < names.n; m.n_conds++)
		m.conds[m.n_conds] = names.conds[m.n_conds];
	m.writes = NEW_N(r->by.arena, struct cl_write, n);
	for (uint32_t i = 0; i < n; i++) {
		const struct gw_batch_row *row = row_of(r, &rows[i]);
		const struct cl_table *t = row->table;
		size_t at = keys->len;
		struct str key;

		ex_table_row_key(keys, t, rows[i].key_slot, row->pk);
		key = str_skip(buf_view(keys), at);
		if (needs_schema(r, rows, i))
			m.conds[m.n_conds++] =
			    schema_condition(r->by.arena, schema_of(row));
		if (row->cond)
			m.conds[m.n_conds++] =
			    (struct cl_cond){row->cond, key, row->stamp};
		m.writes[m.n_writes++] = (struct cl_write){
		    row->value.len ? CL_WRITE_PUT : CL_WRITE_DELETE, key,
		    row->value};
	}
	return m;
}

static void
add_proposals(struct round *r, const struct gw_group *g)
{
	struct buf keys;

	buf_init(&keys, r->by.arena);
	buf_reserve(&keys, g->key_bytes);
	for (uint32_t at = 0; at < g->n;
	     at += r->proposals[r->n++].msg.n_writes) {
		r->proposals = arena_more(r->by.arena, r->proposals, r->n,
		    &r->cap, sizeof *r->proposals);
		r->proposals[r->n] =
		    (struct gw_proposal){.msg = make_proposal(r, g, at, &keys)};
	}
}

/* The proposal has applied nothing, and its other rows stay pending. The reply
 * to a retry may name no row; each is then proposed alone, and one that must be
 * compared is proposed until a reply shows the stored row. */
static struct err *
mark_false(const struct round *r, const struct gw_proposal *p,
    const struct gw_routed *rows)
{
	struct map *named = map_new(r->by.arena);
	bool found = false;

	for (uint32_t i = 0; i < p->answer->n_rows; i++)
		map_put(named, p->answer->rows[i].key, &p->answer->rows[i]);
	for (uint32_t i = 0; i < p->msg.n_writes; i++) {
		struct gw_batch_row *row = row_of(r, &rows[i]);
		const struct cl_row *there =
		    map_get(named, p->msg.writes[i].key);

		row->alone = !p->answer->n_rows;
		if (row->alone ? p->msg.n_writes == 1 && !row->compares
			       : there != NULL)
			row->state = GW_ROW_FALSE;
		row->differs =
		    there && !str_eq(str_skip(there->value, CL_ROW_HEADER),
				 str_skip(row->value, CL_ROW_HEADER));
		found |= row->alone || row->state == GW_ROW_FALSE;
	}
	if (found)
		return NULL;
	return ERR(r->by.arena, ERRCODE_PROTOCOL_VIOLATION,
	    "a node rejected a write without identifying the conflicting row");
}

/* Whether the proposal is stale only because rows are in another group now.
 * They stay pending, and the next round routes them again. A batch maintains no
 * entry table or journal, so no round could write a table that has got one. */
static bool
has_moved(const struct round *r, const struct gw_proposal *p,
    const struct gw_routed *rows)
{
	const struct cl_catalog *now = gw_catalog_now(r->stmt->worker->catalog);

	if (p->outcome != GW_END_STALE || p->sqlstate ||
	    world_mono_us(r->stmt->worker->world) >= r->stmt->deadline_us)
		return false;
	for (uint32_t i = 0; i < p->msg.n_conds; i++)
		if (cl_cond_is_name(&p->msg.conds[i]) &&
		    !cl_name_cond_table(now, &p->msg.conds[i]))
			return false;
	for (uint32_t i = 0; i < p->msg.n_writes; i++) {
		const struct gw_batch_row *row = row_of(r, &rows[i]);
		const struct cl_table *t = schema_of(row);
		const struct cl_table *current = cl_catalog_table(now, t->id);

		if (!current || current->version != t->version ||
		    (t == row->table && t->version &&
			cl_schema_duties(now, t->id, UINT32_MAX)))
			return false;
	}
	return true;
}

static struct err *
await_row(const struct round *r, const struct gw_proposal *p,
    const struct gw_routed *rows)
{
	for (uint32_t i = 0; i < p->msg.n_writes; i++) {
		struct gw_batch_row *row = row_of(r, &rows[i]);
		struct cl_cond cond = {row->cond, p->msg.writes[i].key, 0};
		bool fails = false;

		if (row->compares || !str_eq(cond.key, p->answer->rows->key))
			continue;
		TRY(gw_awaited_find_duplicate(r->awaited, p->answer,
		    &(struct gw_part){.conds = &cond, .n_conds = 1}, 1,
		    &fails));
		if (!fails)
			TRY(gw_awaited_add(r->awaited, p->answer,
			    row->cond == CL_COND_STAMP ? &fails : NULL));
		if (fails)
			row->state = GW_ROW_FALSE;
		return NULL;
	}
	return gw_awaited_add(r->awaited, p->answer, NULL);
}

static struct err *
take_outcome(const struct round *r, const struct gw_proposal *p,
    const struct gw_routed *rows)
{
	if (p->outcome == GW_END_FALSE)
		return mark_false(r, p, rows);
	if (gw_proposal_held(p))
		return await_row(r, p, rows);
	if (p->outcome != GW_END_APPLIED)
		return has_moved(r, p, rows) ? NULL : p->err;
	for (uint32_t i = 0; i < p->msg.n_writes; i++)
		row_of(r, &rows[i])->state = GW_ROW_APPLIED;
	gw_stmt_progress(r->stmt);
	return NULL;
}

/* Returns the first error, but an unknown outcome before all others. */
static struct err *
run_round(struct round *r, size_t n)
{
	const struct gw_proposal *p;
	struct err *worst = NULL;
	bool stale = r->stmt->stale;

	TRY(route(r, n));
	for (uint32_t i = 0; i < r->by.n; i++)
		add_proposals(r, r->by.groups[i]);
	gw_propose_run(r->stmt, r->by.arena, r->proposals, r->n);
	p = r->proposals;
	for (uint32_t i = 0; i < r->by.n; i++) {
		const struct gw_group *g = r->by.groups[i];

		for (uint32_t at = 0; at < g->n; at += p++->msg.n_writes) {
			struct err *e = take_outcome(r, p, &g->rows[at]);

			if (!worst || p->outcome == GW_END_LOST)
				worst = e;
		}
	}
	if (!worst)
		r->stmt->stale = stale;
	return worst;
}

struct err *
gw_batch_rows_write(
    struct gw_stmt *s, struct arena *a, struct gw_batch_row *rows, size_t n)
{
	struct gw_awaited awaited = {.stmt = s, .arena = a};
	struct err *e = NULL;

	for (size_t i = 0; i < n; i++)
		while (!e && rows[i].state == GW_ROW_PENDING) {
			struct round r = {.stmt = s,
			    .awaited = &awaited,
			    .by = {.arena = arena_new(a, "proposals"),
				.now = gw_catalog_now(s->worker->catalog)},
			    .rows = &rows[i]};

			e = run_round(&r, n - i);
			if (e)
				e = err_copy(a, e);
			arena_free(r.by.arena);
		}
	if (n > 1)
		gw_awaited_release(&awaited);
	return e;
}
