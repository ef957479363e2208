/* Reads ahead on the rows of a table source. Each is held as a base row that is
 * followed by its keys, its stamp and its stored values. */
#include "sql/exec/batch/lookahead.h"
#include "sql/exec/join.h"

enum { KEY, ORDER, STAMP, STORED };

struct sql_scan_ahead {
	struct sql_node node; /* returns the source's rows in that form */
	struct sql_node *ahead;
	struct sql_scan_input in;
	struct val *row, *tail, *vals;
	uint32_t n_stored;
};

static struct err *
source_next(struct sql_node *n, struct val **row)
{
	struct sql_scan_ahead *s = CONTAINER(n, struct sql_scan_ahead, node);
	const struct sql_row *from = s->in.row;
	bool more = false;

	TRY(s->in.next(s->in.scan, &more));
	*row = more ? s->row : NULL;
	if (!more)
		return NULL;
	ASSERT(!from->computed);
	for (uint32_t i = 0; i < s->in.n; i++)
		s->row[s->in.pos[i]] = from->vals[i];
	for (uint32_t i = 0; i < s->n_stored; i++)
		s->tail[STORED + i] = from->stored[i];
	s->tail[KEY] = val_str(EX_BYTEA, from->key);
	s->tail[ORDER] =
	    val_str(EX_BYTEA, s->in.by_index ? from->order : STR_NONE);
	s->tail[STAMP] = val_int(EX_INT8, (int64_t)from->stamp);
	return NULL;
}

struct err *
sql_scan_ahead_next(struct sql_scan_ahead *s, bool *more)
{
	struct val *row;

	TRY(sql_pull(s->ahead, &row));
	*more = row != NULL;
	if (!row)
		return NULL;
	for (uint32_t i = 0; i < s->in.n; i++)
		s->vals[i] = row[s->in.pos[i]];
	*s->in.row = (struct sql_row){.key = s->tail[KEY].u.s,
	    .order = s->tail[ORDER].u.s,
	    .stamp = (cl_stamp)s->tail[STAMP].u.i,
	    .vals = s->vals,
	    .stored = s->n_stored ? s->tail + STORED : s->vals};
	return NULL;
}

/* Only an open table stores other values than it shows. */
static bool
has_open_table(const struct sql_query *q)
{
	for (uint32_t i = 0; i < q->n_rels; i++)
		if (q->rels[i]->table && q->rels[i]->table->open)
			return true;
	return false;
}

struct sql_scan_ahead *
sql_scan_ahead_new(const struct sql_scan_input *in, const struct sql_query *q,
    struct expr *filter)
{
	struct sql_exec *x = in->scan->x;
	struct sql_side side = {0};
	struct sql_lookahead spec = {.query = q,
	    .side = &side,
	    .width = q->width,
	    .sites = sql_sites_add(x, NULL, filter)};
	struct sql_scan_ahead *s;
	uint32_t *cols;

	if (!spec.sites)
		return NULL;
	s = sql_node_new(x, sizeof *s, NULL, source_next);
	s->in = *in;
	s->n_stored = has_open_table(q) ? in->n : 0;
	s->vals = NEW_N(x->arena, struct val, in->n + 1);
	s->row = NEW_N(x->arena, struct val, q->width + STORED + in->n);
	s->tail = s->row + q->width;
	side.cols = cols = NEW_N(x->arena, uint32_t, STORED + 2 * in->n);
	for (uint32_t i = 0; i < in->n; i++)
		cols[side.n++] = in->pos[i];
	for (uint32_t i = 0; i < STORED + s->n_stored; i++)
		cols[side.n++] = q->width + i;
	spec.row = s->row;
	s->ahead = sql_lookahead_node(&s->node, &spec);
	return s->ahead == &s->node ? NULL : s;
}
