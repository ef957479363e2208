#include "sql/access/usage.h"

#include "cluster/oid.h"

#define REUSED_MAX 32u

void
sql_usage_init(struct sql_usage *u, struct arena *parent)
{
	*u = (struct sql_usage){.arena = arena_new(parent, "counters")};
}

void
sql_usage_clear(struct sql_usage *u)
{
	for (struct sql_used *x = u->used; x; x = x->next) {
		x->listed = false;
		x->tally = (struct cl_tally){0};
	}
	u->database = (struct cl_tally){0};
	u->used = u->latest = NULL;
	if (u->by_oid && map_count(u->by_oid) > REUSED_MAX) {
		arena_reset(u->arena);
		u->by_oid = NULL;
	}
}

struct sql_usage_mark {
	struct cl_tally database;
	const struct sql_used *used; /* later ones come before it */
	struct cl_tally *tallies;    /* of that one and its successors */
};

struct sql_usage_mark *
sql_usage_mark(const struct sql_usage *u, struct arena *a)
{
	struct sql_usage_mark *m = NEW(a, struct sql_usage_mark);
	uint32_t n = 0, cap = 0;

	if (!u)
		return m;
	m->database = u->database;
	m->used = u->used;
	for (const struct sql_used *x = u->used; x; x = x->next) {
		m->tallies =
		    arena_more(a, m->tallies, n, &cap, sizeof *m->tallies);
		m->tallies[n++] = x->tally;
	}
	return m;
}

void
sql_usage_cut(struct sql_usage *u, const struct sql_usage_mark *m)
{
	uint32_t n = 0;

	if (!u)
		return;
	u->database = m->database;
	u->latest = NULL;
	for (; u->used != m->used; u->used = u->used->next) {
		u->used->listed = false;
		u->used->tally = (struct cl_tally){0};
	}
	for (struct sql_used *x = u->used; x; x = x->next)
		x->tally = m->tallies[n++];
}

static uint64_t *
counters_of(struct sql_usage *u, uint32_t oid)
{
	struct sql_used *x = u->latest;

	if (x && x->oid == oid)
		return x->tally.n;
	if (!u->by_oid)
		u->by_oid = map_new(u->arena);
	x = map_get(u->by_oid, MAP_KEY(&oid));
	if (!x) {
		x = NEW(u->arena, struct sql_used);
		x->oid = oid;
		map_put(u->by_oid, MAP_KEY(&oid), x);
	}
	if (!x->listed) {
		x->listed = true;
		x->next = u->used;
		u->used = x;
	}
	u->latest = x;
	return x->tally.n;
}

static uint32_t
key_oid(const struct cl_table *t)
{
	return t->index ? cl_index_original(t->index)
			: CL_TALLY_KEY | cl_table_oid(t);
}

/* A request names these indexes by id. */
static uint32_t
candidate_oid(
    const struct sql_source *s, const struct sql_scan_req *what, uint32_t i)
{
	const struct cl_index *x = cl_catalog_index(
	    s->usage->catalog(s->usage), what->candidates[i].index);

	return x ? cl_index_original(x) : key_oid(what->table);
}

/* The index that the rows are attributed to; 0 for a sequential scan. */
static uint32_t
main_index(const struct sql_source *s, const struct sql_scan_req *what)
{
	if (what->index || what->inverted)
		return cl_index_original(
		    what->index ? what->index : what->inverted);
	if (what->n_candidates)
		return candidate_oid(s, what, 0);
	if (!what->start.len && !what->end.len && !what->n_among &&
	    !what->ordered)
		return 0;
	return cl_table_has_key(what->table) ? key_oid(what->table) : 0;
}

bool
sql_count_scan(struct sql_source *s, const struct sql_scan_req *what)
{
	uint32_t index;

	if (!s->usage)
		return false;
	for (uint32_t i = 0; i < what->n_candidates; i++)
		counters_of(
		    s->usage, candidate_oid(s, what, i))[CL_N_INDEX_SCANS]++;
	index = main_index(s, what);
	if (!index)
		counters_of(
		    s->usage, cl_table_oid(what->table))[CL_N_SEQ_SCANS]++;
	else if (!what->n_candidates || what->index || what->inverted)
		counters_of(s->usage, index)[CL_N_INDEX_SCANS] +=
		    what->n_among ? what->n_among : 1;
	return true;
}

void
sql_count_rows(
    struct sql_source *s, const struct sql_scan_req *what, uint64_t n)
{
	uint32_t index;

	if (!s->usage || !what->counted || !n)
		return;
	index = main_index(s, what);
	counters_of(s->usage,
	    index
		? index
		: cl_table_oid(
		      what->table))[index ? CL_N_INDEX_ROWS : CL_N_SEQ_ROWS] +=
	    n;
}

void
sql_count_searches(struct sql_source *s, const struct cl_table *t,
    uint64_t searches, uint64_t rows)
{
	uint64_t *n;

	if (!s->usage)
		return;
	n = counters_of(s->usage, key_oid(t));
	n[CL_N_INDEX_SCANS] += searches;
	n[CL_N_INDEX_ROWS] += rows;
}

void
sql_count_found(
    struct sql_source *s, const struct cl_table *t, const bool *found, size_t n)
{
	uint64_t rows = 0;

	for (size_t i = 0; i < n; i++)
		rows += found[i];
	sql_count_searches(s, t, n, rows);
}

void
sql_count_change(
    struct sql_source *s, const struct cl_table *t, enum cl_count_kind kind)
{
	s->wrote = true;
	if (s->usage)
		counters_of(s->usage, cl_table_oid(t))[kind]++;
}

void
sql_count_write(struct sql_source *s, size_t bytes)
{
	if (!s->usage)
		return;
	s->usage->database.n[CL_N_WRITES]++;
	s->usage->database.n[CL_N_WRITTEN_BYTES] += bytes;
}

void
sql_count_vacuum(struct sql_usage *u, const struct cl_table *t, uint64_t now_us)
{
	uint64_t *n;

	if (!u)
		return;
	n = counters_of(u, cl_table_oid(t));
	n[CL_N_VACUUMS]++;
	n[CL_N_VACUUM_US] = now_us;
}
