/* Sequences that a block has set anew: where such a one stands is a row of the
 * block's write set, from which the block draws.  COMMIT applies it with the
 * rest. Each ALTER puts a new row, which a rollback drops. Draws overwrite the
 * newest row, so a rollback undoes them only together with its ALTER. The row
 * is locked, so other sessions wait for the block before they draw. */
#include "expr/table.h"
#include "gateway/kv/source.h"
#include "gateway/lock/rowlocks.h"
#include "gateway/sequence/sequence_int.h"
#include "gateway/txn/overlay.h"
#include "gateway/worker/worker.h"

static struct err *
encode(struct arena *a, const struct gw_seq_row *r, struct gw_seq_value v,
    struct str *out)
{
	struct val vals[EX_SEQ_COLUMNS];
	struct buf value;

	gw_sequence_vals(r, v, vals);
	buf_init(&value, a);
	TRY(ex_table_row(a, &r->table, vals, SIZE_MAX, &value));
	*out = buf_view(&value);
	return NULL;
}

static struct err *
put(struct arena *a, struct gw_overlay *o, const struct gw_seq_row *r,
    struct gw_seq_value v)
{
	struct gw_row_change c = {.table = gw_overlay_table(o, r->table.id),
	    .key = r->key,
	    .cond = GW_IF_ANY};

	TRY(encode(a, r, v, &c.value));
	return gw_overlay_put(o, &c);
}

static struct err *
overwrite(struct arena *a, struct gw_overlay *o, const struct gw_seq_row *r,
    struct gw_seq_value v)
{
	struct str value;

	TRY(encode(a, r, v, &value));
	gw_overlay_overwrite(gw_overlay_get(o, r->table.id, r->key), value);
	return NULL;
}

struct err *
gw_sequence_lock(
    const struct gw_stmt *s, struct arena *a, const struct cl_sequence *q)
{
	struct gw_stmt own = *s;
	struct sql_source *src = gw_source_new(a, &own);
	struct gw_seq_row r;
	struct sql_get_req req = {
	    .table = &r.table, .lock.strength = SQL_ROW_UPDATE};
	struct sql_row row = {0};
	bool found;

	own.as_role = 0;
	TRY(gw_sequence_row(a, q, &r));
	return src->ops->get(src, a, &req, &r.key, 1, &row, &found);
}

struct err *
gw_sequence_own_begin(struct gw_stmt *s, struct arena *a, struct gw_overlay *o,
    const struct cl_sequence *q, struct gw_seq_value to)
{
	struct gw_seq_row r;
	struct cl_table *t;

	if (cl_id_is_temp(q->id))
		return gw_sequence_set(s, a, q->id, to);
	TRY(gw_sequence_lock(s, a, q));
	TRY(gw_sequence_row(a, q, &r));
	if (!gw_overlay_table(o, q->id)) {
		t = arena_dup(gw_overlay_arena(o), &r.table, sizeof r.table);
		t->name = arena_str(gw_overlay_arena(o), q->name);
		gw_overlay_add_table(o, t, gw_catalog_now(s->worker->catalog))
		    ->is_sequence = true;
	}
	return put(a, o, &r, to);
}

/* Where the block has it; *own false: it has not set it. */
static struct err *
value_of(struct arena *a, struct gw_overlay *o, const struct gw_seq_row *r,
    struct gw_seq_value *v, bool *own)
{
	const struct gw_row_change *c =
	    o ? gw_overlay_get(o, r->table.id, r->key) : NULL;
	struct val vals[EX_SEQ_COLUMNS];

	*own = c != NULL;
	if (!c)
		return NULL;
	TRY(ex_table_read(a, &r->table, c->key, c->value, ex_seq_columns,
	    EX_SEQ_COLUMNS, vals));
	*v = gw_sequence_value(vals);
	return NULL;
}

struct err *
gw_sequence_own_take(struct gw_stmt *s, struct arena *a, struct gw_overlay *o,
    const struct cl_sequence *q)
{
	struct gw_seq_value v = {0, false};
	struct gw_seq_row r;
	bool own;

	TRY(gw_sequence_row(a, q, &r));
	TRY(value_of(a, o, &r, &v, &own));
	if (own)
		return put(a, o, &r, v);
	/* The value is read once the row is locked. */
	TRY(gw_sequence_own_begin(s, a, o, q, v));
	TRY(gw_sequence_get(s, a, q->id, &v));
	return put(a, o, &r, v);
}

struct err *
gw_sequence_own_get(struct arena *a, struct gw_overlay *o,
    const struct cl_sequence *q, struct gw_seq_value *out, bool *own)
{
	struct gw_seq_row r;

	TRY(gw_sequence_row(a, q, &r));
	return value_of(a, o, &r, out, own);
}

struct err *
gw_sequence_own_set(struct arena *a, struct gw_overlay *o,
    const struct cl_sequence *q, struct gw_seq_value to, bool *own)
{
	struct gw_seq_value before;
	struct gw_seq_row r;

	TRY(gw_sequence_row(a, q, &r));
	TRY(value_of(a, o, &r, &before, own));
	return *own ? overwrite(a, o, &r, to) : NULL;
}

struct err *
gw_sequence_own_draw(struct arena *a, struct gw_overlay *o,
    const struct cl_sequence *q, uint64_t want, struct gw_draw *out, bool *own)
{
	struct gw_seq_value v;
	struct gw_seq_row r;

	TRY(gw_sequence_row(a, q, &r));
	TRY(value_of(a, o, &r, &v, own));
	if (!*own)
		return NULL;
	if (!gw_sequence_take(q, &v, want, out))
		return gw_sequence_limit(a, q);
	return overwrite(a, o, &r, v);
}

void
gw_sequence_note_use(
    struct gw_stmt *s, struct arena *a, const struct cl_sequence *q)
{
	struct gw_seq_row r;

	if (s->locks && !gw_rowlocks_in_table(s->locks, q->id) &&
	    !gw_sequence_row(a, q, &r))
		gw_rowlocks_note_insert(s, &r.table, r.key);
}
