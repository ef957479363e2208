/* The statistics of a search index. They are the sums of two scans, one for the
 * totals and one for the terms, whose pages hold counts. */
#include "expr/inverted/inverted.h"
#include "expr/inverted/request.h"
#include "expr/inverted/statistics.h"
#include "gateway/kv/scan_int.h"

struct counting {
	struct sql_source *source;
	struct arena *arena;
	const struct sql_scan_req *what;
	struct ex_term_request request;
	uint64_t *counts;
	uint32_t n;
	struct ex_index *index; /* NULL: the nodes count */
};

static struct err *
add_row(const struct counting *c, struct arena *a, const struct sql_row *row)
{
	struct cur counts = cur_of(row->key);
	struct ex_postings p;

	if (c->index) {
		TRY(ex_postings_of(a, c->index, row->stored, &p));
		ex_postings_tally(a, &p, &c->request, c->counts, c->n);
		return NULL;
	}
	for (uint32_t i = 0; i < c->n; i++)
		c->counts[i] += cur_varint(&counts);
	return row->computed && cur_done(&counts)
		   ? NULL
		   : ERR(a, ERRCODE_PROTOCOL_VIOLATION,
			 "a node sent malformed statistics of a search index");
}

/* Closes the scan. */
static struct err *
add_rows(const struct counting *c, struct sql_scan *sc)
{
	struct arena *a = arena_new(c->arena, "row");
	struct err *e = NULL;
	struct sql_row row;

	memset(c->counts, 0, c->n * sizeof *c->counts);
	for (bool more = true; more && !e;) {
		arena_reset(a);
		e = c->source->ops->scan_next(sc, a, &row, &more);
		if (!e && more)
			e = add_row(c, a, &row);
	}
	e = e ? err_copy(c->arena, e) : NULL;
	c->source->ops->scan_close(sc);
	arena_free(a);
	return e;
}

static struct err *
count_here(struct counting *c)
{
	struct sql_scan_req req = {
	    .table = c->what->table, .in_snapshot = c->what->in_snapshot};
	struct sql_scan *sc;

	TRY(ex_index_open(c->arena, req.table, c->what->inverted, &c->index));
	req.columns = ex_index_inputs(c->index, &req.n_columns);
	TRY(c->source->ops->scan_open(c->source, c->arena, &req, &sc));
	return add_rows(c, sc);
}

/* Nodes do not know an index that an open transaction has made. */
static struct err *
count_at_nodes(struct counting *c)
{
	const struct sql_scan_req req = {.table = c->what->table,
	    .inverted = c->what->inverted,
	    .in_snapshot = c->what->in_snapshot};
	struct sql_scan *sc;
	struct err *e;
	struct buf b;

	TRY(gw_scan_open(c->source, c->arena, &req, &sc));
	buf_init(&b, sc->arena);
	ex_term_request_encode(&b, &c->request);
	sc->term_request = buf_view(&b);
	sc->statistics = true;
	sc->size = SIZE_OTHER;
	e = add_rows(c, sc);
	return e && err_is(e, ERRCODE_FEATURE_NOT_SUPPORTED) ? count_here(c)
							     : e;
}

static struct err *
gather(struct counting c, struct sql_term_statistics *stats,
    struct err *(*count)(struct counting *c))
{
	uint64_t totals[1 + CL_INDEX_COLUMNS_MAX];
	struct ex_term_query *terms =
	    NEW_N(c.arena, struct ex_term_query, stats->n_terms + 1);

	ASSERT(stats->n_terms < EX_TERM_NODES_MAX);
	c.request = (struct ex_term_request){
	    EX_TERM_TOTALS, stats->from_rows, {.op = EX_TERM_ANY}};
	c.counts = totals;
	c.n = 1 + c.what->inverted->n_columns;
	TRY(count(&c));
	stats->rows = totals[0];
	memcpy(stats->lengths, totals + 1, (c.n - 1) * sizeof *totals);
	stats->term_rows = NEW_N(c.arena, uint64_t, stats->n_terms + 1);
	if (!stats->n_terms)
		return NULL;
	memcpy(terms, stats->terms, stats->n_terms * sizeof *terms);
	c.request.kind = EX_TERM_ROWS;
	c.request.query = (struct ex_term_query){
	    EX_TERM_OR, .args = terms, .n_args = stats->n_terms};
	c.counts = stats->term_rows;
	c.n = stats->n_terms;
	c.index = NULL;
	return count(&c);
}

struct err *
gw_source_statistics_here(struct sql_source *s, struct arena *a,
    const struct sql_scan_req *what, struct sql_term_statistics *stats)
{
	return gather(
	    (struct counting){s, a, what, .index = NULL}, stats, count_here);
}

struct err *
gw_source_statistics(struct sql_source *s, struct arena *a,
    const struct sql_scan_req *what, struct sql_term_statistics *stats)
{
	struct gw_source *src = gw_source_of(s);
	struct sql_source *committed = gw_source_new(a, src->stmt);

	committed->round_trips = s->round_trips;
	return gather((struct counting){committed, a, what, .index = NULL},
	    stats, count_at_nodes);
}
