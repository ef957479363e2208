#include "storage/txn/unchanged.h"

#include "base/metrics.h"
#include "base/mutate.h"
#include "cluster/chunk.h"
#include "cluster/read_set.h"
#include "expr/digest.h"
#include "expr/index.h"
#include "expr/key_prefix.h"
#include "expr/table.h"
#include "storage/raft/riders.h"
#include "storage/rows/history.h"
#include "storage/serving/ownership.h"
#include "storage/state/txns.h"
#include "storage/txn/journal.h"

/* The loop's work on one read set is limited to so many comparisons of a read
 * with a write. Decoding a row counts as many of them. */
#define STEPS_MAX    200000
#define DECODE_STEPS 200

struct st_reads {
	struct cl_read_item *items;
	uint32_t n;
	cl_stamp since;
	uint64_t valid_at; /* the end of the log when it last held */
};

struct check {
	const struct st_reads *reads;
	const struct cl_catalog *catalog;
	struct arena *arena;
	int64_t steps; /* that are left */
};

struct err *
st_unchanged_take(struct st_prop *p)
{
	const struct cl_cond *last;
	struct cl_propose *rest;

	if (!p->m->n_conds ||
	    p->m->conds[p->m->n_conds - 1].kind != CL_COND_UNCHANGED)
		return NULL;
	rest = arena_dup(p->arena, p->m, sizeof *rest);
	last = &rest->conds[--rest->n_conds];
	p->m = rest;
	p->reads = NEW(p->arena, struct st_reads);
	p->reads->since = last->arg;
	if (rest->placement == CL_PLACEMENT_CATALOG ||
	    !cl_read_set_decode(
		p->arena, last->key, &p->reads->items, &p->reads->n))
		return ERR(p->arena, ERRCODE_PROTOCOL_VIOLATION,
		    "malformed proposal: invalid read set");
	return NULL;
}

/* ---- one read and one write ---- */

static bool
in_range(const struct cl_read_item *r, struct str key)
{
	return str_cmp(key, r->start) >= 0 &&
	       (!r->end.len || str_cmp(key, r->end) < 0);
}

static bool
has_whole_row(const struct cl_write *w)
{
	return w->kind == CL_WRITE_PUT && w->value.len &&
	       !cl_row_is_large(w->value);
}

static bool
keeps_values(
    struct check *c, const struct cl_read_item *r, const struct cl_write *w)
{
	const struct cl_table *t = cl_catalog_table(c->catalog, r->table);
	uint32_t ids[64], n = 0;
	struct val vals[64];
	uint64_t digest = 0;

	if (w->kind == CL_WRITE_TOUCH || w->kind == CL_WRITE_RESTAMP)
		return true;
	for (uint32_t id = 0; id < 64; id++)
		if (r->columns >> id & 1) {
			if (!cl_table_column_id(t, id))
				return false;
			ids[n++] = id;
		}
	c->steps -= DECODE_STEPS;
	if (!has_whole_row(w) ||
	    ex_table_read(c->arena, t, r->start, w->value, ids, n, vals))
		return false;
	for (uint32_t i = 0; i < n; i++)
		if (!ex_value_digest(c->arena, ids[i], vals[i], &digest))
			return false;
	return digest == r->digest || mutate("read_values_uncompared");
}

/* The loop evaluates no expression and no collation. */
static bool
has_plain_keys(const struct cl_index *x)
{
	for (uint32_t i = 0; i < x->n_columns; i++)
		if (!x->columns[i].column ||
		    cl_index_column_is_keyed(&x->columns[i]))
			return false;
	return ex_index_is_stored(x) && !x->where.len && !x->exclusion;
}

/* Only rows that enter the range matter here. The read set names those that
 * were in it. */
static bool
stays_outside(
    struct check *c, const struct cl_read_item *r, const struct cl_write *w)
{
	const struct cl_index *def = cl_catalog_index(c->catalog, r->index);
	struct ex_index *index;
	struct buf key;
	bool indexed;

	if (w->kind != CL_WRITE_PUT || mutate("index_phantoms_ignored"))
		return true;
	c->steps -= DECODE_STEPS;
	buf_init(&key, c->arena);
	return has_whole_row(w) && def && def->table == r->table &&
	       has_plain_keys(def) &&
	       !ex_index_open(c->arena, cl_catalog_table(c->catalog, r->table),
		   def, &index) &&
	       !ex_index_row_key(c->arena, index,
		   str_skip(w->key, CL_KEY_PREFIX), w->value, &key, &indexed) &&
	       !(indexed && in_range(r, buf_view(&key)));
}

static bool
is_unaffected(
    struct check *c, const struct cl_read_item *r, const struct cl_write *w)
{
	struct str pk = str_skip(w->key, CL_KEY_PREFIX);

	if (r->kind == CL_READ_RANGE)
		return r->index ? stays_outside(c, r, w) : !in_range(r, pk);
	return !str_eq(pk, r->start) ||
	       (r->kind == CL_READ_VALUES && keeps_values(c, r, w));
}

/* A chunk changes only together with its row. */
static bool
is_harmless(void *arg, const struct cl_write *w)
{
	struct check *c = arg;
	struct cur key = cur_of(w->key);
	uint32_t table = cur_be32(&key);

	c->steps -= c->reads->n;
	if (w->kind == CL_WRITE_LOCK || cl_key_is_chunk(w->key))
		return c->steps > 0;
	for (uint32_t i = 0; i < c->reads->n && c->steps > 0; i++)
		if (c->reads->items[i].table == table &&
		    !is_unaffected(c, &c->reads->items[i], w))
			return false;
	return c->steps > 0;
}

/* ---- all writes that may precede the entry ---- */

static bool
is_harmless_entry(struct check *c, const struct st_entry *e)
{
	for (uint32_t i = 0; i < e->n_writes; i++)
		if (!is_harmless(c, &e->writes[i]))
			return false;
	return --c->steps > 0;
}

static bool
unapplied_are_harmless(struct check *c, const struct st_group *g)
{
	if (mutate("unapplied_writes_ignored"))
		return true;
	/* Such an entry may bring or take rows that no write names. */
	if (g->moved_at > g->raft->applied)
		return false;
	for (uint64_t i = g->raft->applied + 1; i <= g->raft->last; i++)
		if (!is_harmless_entry(c, &st_group_pending(g, i)->entry))
			return false;
	return true;
}

/* A prepared transaction may get a lower timestamp than this entry. */
static bool
prepared_are_harmless(struct check *c, struct st_group *g)
{
	if (!g->txns || mutate("prepared_writes_ignored"))
		return true;
	LIST_FOREACH(at, st_txns_parts(g->txns))
	{
		const struct st_part *p = LIST_ENTRY(at, struct st_part, link);

		if (p->locks.committed && p->locks.committed <= c->reads->since)
			continue;
		if (!p->rows || !is_harmless_entry(c, &p->e)) {
			st_riders_note_contention(g);
			return false;
		}
	}
	return true;
}

static bool
owns_rows(const struct st_prop *p, const struct cl_table *t,
    const struct cl_read_item *r)
{
	if (!t->ordered)
		return st_prop_has_rows(p, t->id, r->slots);
	/* Every span covers this one, so only the table's state is checked. */
	return st_prop_has_rows(p, t->id, (struct cl_span){UINT16_MAX, 0}) &&
	       !st_owns_range(p->group, t->id,
		   ex_read_row_bounds(p->arena, p->node->catalog.snap, t, r));
}

/* Whether the group has the rows of the read, by the same definition, and knows
 * all their applied writes. The journal has those above `floor`. */
static bool
is_covered(
    const struct st_prop *p, const struct cl_read_item *r, cl_stamp floor)
{
	const struct cl_table *t =
	    cl_catalog_table(p->node->catalog.snap, r->table);
	cl_stamp since = p->reads->since;

	return t && t->version == r->version && !t->open &&
	       !t->series.window_us &&
	       st_group_schema(p->group, r->table) <= r->version &&
	       owns_rows(p, t, r) &&
	       (floor <= since ||
		   st_history_newest(p->node->history, r->table) <= since);
}

static bool
evaluate(struct st_prop *p)
{
	struct st_group *g = p->group;
	struct check c = {p->reads, p->node->catalog.snap, NULL, STEPS_MAX};
	cl_stamp floor = st_journal_want(g);
	bool holds;

	for (uint32_t i = 0; i < p->reads->n; i++)
		if (!is_covered(p, &p->reads->items[i], floor))
			return false;
	c.arena = arena_new(p->arena, "read set");
	holds = unapplied_are_harmless(&c, g) && prepared_are_harmless(&c, g) &&
		st_journal_each(g, p->reads->since, is_harmless, &c);
	arena_free(c.arena);
	return holds;
}

bool
st_unchanged_holds(struct st_prop *p)
{
	struct st_reads *r = p->reads;

	if (!r)
		return true;
	if (!st_group_leads(p->group, &p->ballot))
		return false;
	if (r->valid_at == p->group->raft->last)
		return true;
	if (!evaluate(p)) {
		metric_inc(M_NODE_READ_SETS_FAILED);
		return false;
	}
	metric_add(M_NODE_READ_SETS, !r->valid_at);
	r->valid_at = p->group->raft->last;
	return true;
}
