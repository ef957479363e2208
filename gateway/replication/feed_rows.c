/* Turns an entry of the journal, or the two versions of a row, into an event:
 * it reads the values, and applies the row filters. */
#include "expr/large.h"
#include "expr/table.h"
#include "gateway/replication/feed_int.h"
#include "sql/rewrite/policy.h"

struct reader {
	struct gw_feed_pass *pass;
	const struct gw_feed_change *change;
	cl_stamp stamp; /* as of which the chunks exist */
	struct buf *value;
};

/* ---- values ---- */

/* The chunks of a value are in one slot, so they arrive in order. */
static struct err *
take_chunks(void *arg, struct arena *a, const struct gw_raw_page *page)
{
	const struct reader *r = arg;
	struct str bytes;

	for (uint32_t i = 0; i < page->n_rows; i++) {
		if (!cl_chunk_bytes(page->rows[i].value, &bytes) ||
		    r->value->len + bytes.len > 2 * (size_t)EX_LARGE_MAX)
			return ERR(a, ERRCODE_DATA_CORRUPTED,
			    "a node sent a malformed chunk");
		buf_str(r->value, bytes);
	}
	return NULL;
}

static struct err *
read_chunks(void *arg, struct str pk, const struct ex_large *v, struct buf *out,
    bool *whole)
{
	struct reader *r = arg;
	size_t before = out->len;
	struct buf start, end;

	buf_init(&start, out->arena);
	buf_init(&end, out->arena);
	cl_chunk_key(&start, pk, v->id, 0);
	cl_chunk_key(&end, pk, v->id, ex_large_chunks(v));
	r->value = out;
	TRY(gw_feed_read(r->pass, out->arena, r->change->table,
	    &(struct gw_copy){.until = r->stamp,
		.start = buf_view(&start),
		.end = buf_view(&end)},
	    take_chunks, r));
	*whole = out->len - before == v->stored;
	return NULL;
}

/* Gives the values by position in the table that is shown. */
static struct err *
decode(const struct gw_feed_table *t, struct arena *a, struct str pk,
    struct str row, struct val **out)
{
	const struct cl_table *as = t->shown.table;
	struct val *read = NEW_N(a, struct val, t->n_ids + 1);
	struct val *vals = *out = NEW_N(a, struct val, as->n_columns + 1);

	TRY(ex_table_read(a, t->stored, pk, row, t->ids, t->n_ids, read));
	for (uint32_t i = 0; i < as->n_columns; i++)
		vals[i] = val_null(as->columns[i].type);
	for (uint32_t i = 0; i < t->n_ids; i++)
		vals[t->positions[i]] = read[i];
	return NULL;
}

/* Large values outside `wanted`, which is by position, come back as NULL. */
static struct err *
read_values(struct reader *r, struct arena *a, struct str row,
    const bool *wanted, const struct val **out)
{
	const struct gw_feed_table *t = r->change->table;
	struct val *vals;

	if (cl_row_is_large(row)) {
		uint32_t *ids = NEW_N(a, uint32_t, t->n_ids + 1), n = 0;

		for (uint32_t i = 0; i < t->n_ids; i++)
			if (t->filtered || wanted[t->positions[i]])
				ids[n++] = t->ids[i];
		TRY(ex_large_fill(a, &(struct ex_chunk_reader){read_chunks, r},
		    r->change->pk, row, ids, n, &row));
		if (!row.len)
			return ERR(a, ERRCODE_DATA_CORRUPTED,
			    "a chunk of a large value in table \"%.*s\" is "
			    "missing",
			    STR_FMT(t->stored->name));
	}
	TRY(decode(t, a, r->change->pk, row, &vals));
	*out = vals;
	return NULL;
}

/* The pointer to the chunks of a column; empty if it has none. */
static struct str
pointer_of(struct str row, uint32_t id)
{
	struct cl_row_cur it = cl_row_columns(row);
	struct cl_row_col col;
	struct ex_large v;

	while (cl_row_next(&it, &col))
		if (col.id == id)
			return ex_large_pointer(&col, &v) ? col.v : STR_NONE;
	return STR_NONE;
}

/* A filter may turn an update into an insert, which needs every value. */
static struct err *
read_after(struct reader *r, struct arena *a, struct gw_row_event *e)
{
	const struct gw_feed_change *c = r->change;
	const struct gw_feed_table *t = c->table;
	size_t width = t->shown.table->n_columns + 1;
	bool *unchanged = NEW_N(a, bool, width);
	bool *wanted = arena_dup(a, t->shown.listed, width * sizeof(bool));

	for (uint32_t i = 0; cl_row_is_large(c->before) && i < t->n_ids; i++) {
		struct str pointer = pointer_of(c->after, t->ids[i]);
		uint32_t at = t->positions[i];

		unchanged[at] =
		    pointer.len && !t->filtered && !t->shown.is_key[at] &&
		    str_eq(pointer, pointer_of(c->before, t->ids[i]));
		wanted[at] &= !unchanged[at];
	}
	e->unchanged = unchanged;
	r->stamp = c->stamp;
	return read_values(r, a, c->after, wanted, &e->after);
}

static bool
key_differs(struct arena *a, const struct gw_row_event *e)
{
	struct buf x, y;

	buf_init(&x, a);
	buf_init(&y, a);
	for (uint32_t i = 0; i < e->shown->table->n_columns; i++) {
		if (!e->shown->is_key[i] ||
		    (e->before[i].null && e->after[i].null))
			continue;
		if (e->before[i].null || e->after[i].null)
			return true;
		x.len = y.len = 0;
		ex_send(&x, e->before[i]);
		ex_send(&y, e->after[i]);
		if (!str_eq(buf_view(&x), buf_view(&y)))
			return true;
	}
	return false;
}

/* ---- filters ---- */

/* A row passes if any publication with that operation lets it. */
static struct err *
passes(struct gw_feed_table *t, struct arena *a, uint32_t operation,
    const struct val *row, bool *out)
{
	const struct ex_ctx ctx = {.arena = a,
	    .env = t->shown.env->ex,
	    .row = row,
	    .n_row = t->shown.table->n_columns};

	*out = false;
	for (uint32_t i = 0; row && !*out && i < t->n_filters; i++) {
		struct gw_feed_filter *f = &t->filters[i];

		if (!(f->operations & operation))
			continue;
		*out = !f->sql;
		if (f->sql && !f->bound)
			TRY(sql_policy_bind(t->arena, t->shown.env,
			    t->shown.table, f->sql, &f->bound));
		if (f->sql)
			TRY(ex_test(&ctx, f->bound, out));
	}
	return NULL;
}

static struct err *
apply_filters(struct gw_feed_table *t, struct arena *a, uint32_t operation,
    struct gw_row_event *e)
{
	bool was, is;

	TRY(passes(t, a, operation, e->before, &was));
	TRY(passes(t, a, operation, e->after, &is));
	if (!was)
		e->before = NULL;
	if (!is)
		e->after = NULL;
	return NULL;
}

/* ---- events ---- */

struct err *
gw_feed_begin(struct gw_feed_state *feed, struct arena *a)
{
	struct gw_output *o = &feed->f.output;

	if (feed->f.in_transaction)
		return NULL;
	feed->f.in_transaction = true;
	return o->plugin->begin(o, a);
}

struct err *
gw_feed_commit(struct gw_feed_state *feed, struct arena *a)
{
	struct gw_feed *f = &feed->f;

	if (f->in_transaction) {
		TRY(f->output.plugin->commit(&f->output, a));
		feed->use->status.transactions++;
	}
	f->in_transaction = false;
	f->position = cl_stamp_max(f->position, f->output.commit_lsn);
	return NULL;
}

/* Sends what the filters have left of the event. */
static struct err *
deliver(struct gw_feed_state *feed, struct arena *a,
    const struct gw_feed_epoch *epoch, struct gw_row_event *e)
{
	struct gw_output *o = &feed->f.output;

	if (!e->before && !e->after)
		return NULL;
	e->kind = !e->before  ? GW_EVENT_INSERT
		  : !e->after ? GW_EVENT_DELETE
			      : GW_EVENT_UPDATE;
	e->key_changed = e->kind == GW_EVENT_UPDATE && e->before != e->after &&
			 !e->shown->full_identity && key_differs(a, e);
	TRY(gw_feed_begin(feed, a));
	TRY(o->plugin->change(o, a, e));
	feed->use->status.rows++;
	/* The consumer discards the transaction, because COMMIT never follows.
	 */
	return epoch->lost_label
		   ? ERR(a, ERRCODE_DATA_CORRUPTED,
			 "a value of the enum with OID %u has no label",
			 epoch->lost_label)
		   : NULL;
}

struct err *
gw_feed_send_row(
    struct gw_feed_pass *p, struct arena *a, const struct gw_feed_change *c)
{
	struct gw_row_event e = {.shown = &c->table->shown};
	struct reader r = {p, c, c->stamp - 1, NULL};
	uint32_t operation = c->of_update || (c->before.len && c->after.len)
				 ? CL_PUBLISH_UPDATE
			     : c->after.len ? CL_PUBLISH_INSERT
					    : CL_PUBLISH_DELETE;

	if (!(c->table->operations & operation))
		return NULL;
	if (c->before.len)
		TRY(read_values(&r, a, c->before, e.shown->is_key, &e.before));
	if (c->after.len)
		TRY(read_after(&r, a, &e));
	if (c->table->filtered)
		TRY(apply_filters(c->table, a, operation, &e));
	return deliver(p->feed, a, gw_feed_epoch_at(p, c->stamp), &e);
}

/* ---- entries of the journal ---- */

/* A pointer comes back as NULL, and sets its place in `unchanged`. */
static struct err *
read_recorded(const struct gw_feed_table *t, struct arena *a, struct str pk,
    struct str row, bool *unchanged, struct val **out)
{
	if (!cl_row_is_large(row))
		return decode(t, a, pk, row, out);
	for (uint32_t i = 0; unchanged && i < t->n_ids; i++)
		unchanged[t->positions[i]] = pointer_of(row, t->ids[i]).len > 0;
	TRY(ex_large_fill(
	    a, &(struct ex_chunk_reader){0}, pk, row, NULL, 0, &row));
	return decode(t, a, pk, row, out);
}

static void
mark_unchanged(const struct gw_feed_table *t, struct str ids, bool *unchanged)
{
	for (struct cur in = cur_of(ids); in.left;) {
		uint32_t id = cur_be32(&in);

		for (uint32_t i = 0; i < t->n_ids; i++)
			if (t->ids[i] == id &&
			    (t->shown.full_identity ||
				!t->shown.is_key[t->positions[i]]))
				unchanged[t->positions[i]] = true;
	}
}

static uint32_t
operation_of(const struct cl_journal_entry *e)
{
	if (e->kind == CL_JOURNAL_UPDATE || e->flags & CL_JOURNAL_HALF)
		return CL_PUBLISH_UPDATE;
	return e->kind == CL_JOURNAL_INSERT ? CL_PUBLISH_INSERT
					    : CL_PUBLISH_DELETE;
}

/* The old row supplies the unchanged large values of the replica identity,
 * which filters read, and which an update needs if they make it an insert. */
struct err *
gw_feed_send_entry(struct gw_feed_state *feed, struct arena *a,
    struct gw_feed_epoch *epoch, const struct cl_journal_entry *entry)
{
	struct gw_feed_table *t = gw_feed_table_of(feed, epoch, entry->id);
	uint32_t operation = operation_of(entry), width;
	struct val *before = NULL, *after = NULL;
	struct gw_row_event e;
	bool omits = cl_slot_omits_values(feed->use->id, &feed->use->slot);
	bool *unchanged;

	if (!t || !(t->operations & operation))
		return NULL;
	TRY(t->refusal);
	width = t->shown.table->n_columns;
	unchanged = NEW_N(a, bool, width + 1);
	if (entry->old_row.len)
		TRY(read_recorded(
		    t, a, entry->old_key, entry->old_row, NULL, &before));
	if (entry->row.len)
		TRY(read_recorded(
		    t, a, entry->key, entry->row, unchanged, &after));
	for (uint32_t i = 0; before && after && i < width; i++)
		if (unchanged[i] && t->shown.is_key[i])
			after[i] = before[i];
	e = (struct gw_row_event){.shown = &t->shown,
	    .before =
		!before && entry->kind == CL_JOURNAL_UPDATE ? after : before,
	    .after = after,
	    .unchanged = unchanged};
	if (t->filtered)
		TRY(apply_filters(t, a, operation, &e));
	for (uint32_t i = 0; before && !(omits && e.before) && i < width; i++)
		unchanged[i] &= !t->shown.is_key[i];
	if (omits && e.before)
		mark_unchanged(t, entry->unchanged, unchanged);
	return deliver(feed, a, epoch, &e);
}
