/* A sequence's row may be older than the values that it has issued. It moves
 * past those that tables have, and then skips a gap for those that are lost. */
#include <inttypes.h>

#include "base/mutate.h"
#include "cluster/chunk.h"
#include "cluster/needs.h"
#include "cluster/oid.h"
#include "expr/seq_row.h"
#include "storage/recover/check.h"

/* The gap takes at most this fraction of the values that are left. */
#define GAP_DIVISOR 4u

struct advance {
	const struct cl_sequence *sequence;
	uint64_t gap;
	uint32_t column;
	int64_t furthest; /* in any column */
};

static struct err *
note_value(struct st_rc_walk *w, struct str key, struct str row)
{
	const struct advance *x = w->arg;
	const struct cl_sequence *q = x->sequence;
	struct val v;
	int64_t n;

	/* A value that is no integer has not come from the sequence as it is.
	 */
	if (cl_key_is_chunk(key) ||
	    st_rc_read(w, key, row, &x->column, 1, &v) || v.null)
		return NULL;
	if (ex_type(v.type)->tag == CL_TAG_INT)
		n = v.u.i;
	else if (ex_table_as_text(w->arena, &v) || !str_i64(v.u.s, &n))
		return NULL;
	if (n >= q->min && n <= q->max)
		st_rc_note(w, n);
	return NULL;
}

static struct err *
scan_column(struct st_rc_check *c, struct advance *x, const struct cl_table *t,
    struct str name)
{
	struct st_rc_walk w = {
	    .check = c, .table = t, .steps = {note_value}, .arg = x};
	const struct cl_column *column = cl_table_column(t, name);
	const struct cl_table *part;
	size_t at = 0;

	if (!column)
		return NULL;
	x->column = column->id;
	TRY(st_rc_walk(&w));
	if (x->sequence->increment > 0 && w.found.highest > x->furthest)
		x->furthest = w.found.highest;
	if (x->sequence->increment < 0 && w.found.lowest < x->furthest)
		x->furthest = w.found.lowest;
	while ((part = cl_partition_each(c->catalog, cl_table_oid(t), &at)))
		TRY(scan_column(c, x, part, name));
	return NULL;
}

/* Children may have the keys of parents that are lost. */
static struct err *
scan_with_children(struct st_rc_check *c, struct advance *x,
    const struct cl_table *t, const struct cl_column *column)
{
	const struct cl_foreign *f;

	for (size_t at = 0; (f = cl_foreign_to(c->catalog, t->id, &at));) {
		const struct cl_table *child =
		    cl_catalog_table(c->catalog, f->table);

		for (uint32_t i = 0; child && i < f->n_columns; i++) {
			const struct cl_column *own =
			    cl_table_column_id(child, f->columns[i]);

			if (own && f->refs[i] == column->id)
				TRY(scan_column(c, x, child, own->name));
		}
	}
	return scan_column(c, x, t, column->name);
}

static bool
draws_from(const struct cl_column *column, const struct cl_object *sequence)
{
	size_t at = 0, from;
	uint32_t oid;

	while ((oid = cl_default_next_oid(column->default_sql, &at, &from)))
		if (oid == cl_object_oid(sequence))
			return true;
	return false;
}

static struct err *
scan_users(
    struct st_rc_check *c, struct advance *x, const struct cl_object *seq)
{
	const struct cl_table *owner =
	    cl_catalog_table(c->catalog, x->sequence->table);
	const struct cl_column *owned =
	    owner ? cl_table_column_id(owner, x->sequence->column) : NULL;
	const struct cl_object *o;

	if (owned)
		TRY(scan_with_children(c, x, owner, owned));
	for (size_t at = 0; (o = cl_next_dependent(c->catalog, seq, &at));) {
		const struct cl_table *t = &o->u.table;

		for (uint32_t i = 0; o->kind == CL_TABLE && i < t->n_columns;
		     i++)
			if (&t->columns[i] != owned &&
			    draws_from(&t->columns[i], seq))
				TRY(scan_with_children(
				    c, x, t, &t->columns[i]));
	}
	return NULL;
}

/* Moves in whole increments, since interleaved sequences rely on them. */
static int64_t
next_position(const struct advance *x, int64_t last)
{
	const struct cl_sequence *q = x->sequence;
	struct cl_sequence used = *q;
	uint64_t most;

	used.min = used.max = x->furthest;
	last = ex_seq_step(q, last, ex_seq_steps_left(&used, last));
	most = ex_seq_steps_left(q, last) / GAP_DIVISOR;
	return ex_seq_step(q, last, x->gap < most ? x->gap : most);
}

static struct err *
write_position(struct st_rc_walk *w, struct str key, struct str row)
{
	const struct advance *x = w->arg;
	const struct cl_sequence *q = x->sequence;
	struct val vals[EX_SEQ_COLUMNS];
	struct buf pk;
	int64_t last;

	buf_init(&pk, w->arena);
	ex_seq_vals(q->id, (struct ex_seq_state){q->first, false}, vals);
	TRY(ex_table_key(w->arena, w->table, vals, &pk));
	key = st_rc_row_key(w, w->table, buf_view(&pk));
	if (!st_rc_is_here(w, key))
		return NULL;
	row = st_rc_get(w, key);
	if (row.len)
		TRY(st_rc_read(
		    w, key, row, ex_seq_columns, EX_SEQ_COLUMNS, vals));
	last = next_position(x, ex_seq_state_of(vals).last);
	st_rc_note(w, last);
	ex_seq_vals(q->id, (struct ex_seq_state){last, true}, vals);
	return st_rc_put_values(w, w->table, key, vals);
}

struct err *
st_rc_advance_sequences(struct st_rc_check *c, uint64_t gap)
{
	const struct cl_object *o;

	for (size_t at = 0; (o = cl_each(c->catalog, CL_SEQUENCE, &at));) {
		const struct cl_sequence *q = &o->u.sequence;
		const struct cl_table table = ex_seq_table(q);
		struct advance x = {.sequence = q,
		    .gap = gap,
		    .furthest = q->increment > 0 ? q->min : q->max};
		struct st_rc_walk w = {.check = c,
		    .table = &table,
		    .steps = {write_position},
		    .arg = &x,
		    .once = true};

		if (st_rc_nothing_lost(st_rc_loss_of(c->recovery, q->id)))
			continue;
		/* In a cycle the furthest value is not the latest. */
		if (!q->cycle && !mutate("recover_sequence_unscanned"))
			TRY(scan_users(c, &x, o));
		TRY(st_rc_walk(&w));
		if (w.problem.len)
			return ERR(c->recovery->arena, ERRCODE_DATA_CORRUPTED,
			    "could not advance sequence %s: %s",
			    st_rc_name(c->recovery, q->id),
			    buf_cstr(&w.problem));
		buf_printf(c->report,
		    "  Sequence %s continues after %" PRId64 ".\n",
		    st_rc_name(c->recovery, q->id), w.found.highest);
	}
	return NULL;
}
