/* Writes the rows of lost shards. Only these writes pass the marks, so nothing
 * else changes the rows, and an interrupted run can be repeated. */
#include <inttypes.h>

#include "base/mutate.h"
#include "cluster/chunk.h"
#include "cluster/loss.h"
#include "cluster/shards.h"
#include "expr/seq_row.h"
#include "expr/table.h"
#include "gateway/commands/restore/lost.h"
#include "gateway/kv/batch.h"
#include "gateway/kv/snapshot.h"
#include "gateway/kv/source_versions.h"
#include "gateway/task/pause.h"

#define BATCH_ROWS 1024u
/* A sequence skips so many values, but at most this part of those left. */
#define SEQUENCE_GAP 1000000u
#define GAP_DIVISOR  4u

struct target {
	/* Without a version: the rows are stored ones, and need no schema. */
	struct cl_table table;
	const struct cl_placement *placement;
	const struct cl_sequence *sequence; /* or NULL */
	int64_t furthest;                   /* of its known values */
	bool has_rows;                      /* before the restore */
};

struct refill {
	struct gw_restore *restore;
	struct gw_stmt *stmt;
	const struct cl_catalog *catalog;
	struct map *targets; /* by id; each begins with its struct cl_table */
	struct gw_input_pass *pass;
	cl_stamp newest;   /* of the surviving rows; restored ones are later */
	uint64_t since_us; /* for gw_task_pause */

	struct arena *batch;
	struct gw_batch_row rows[BATCH_ROWS];
	uint32_t n;
	size_t bytes;
};

static struct err *
flush_rows(struct refill *x)
{
	TRY(gw_stmt_breathe(x->stmt, x->batch));
	if (!x->n)
		return NULL;
	TRY(gw_batch_rows_write(x->stmt, x->batch, x->rows, x->n));
	for (uint32_t i = 0; i < x->n; i++)
		if (x->rows[i].state != GW_ROW_APPLIED)
			return gw_stmt_unreached(x->stmt, x->batch,
			    "A shard's leader did not write the restored "
			    "rows.");
	x->bytes = x->n = 0;
	arena_reset(x->batch);
	x->restore->task->info.rows = x->restore->rows;
	return gw_task_pause(x->restore->task, x->batch, &x->since_us);
}

/* An empty value deletes the row. */
static struct err *
write_row(
    struct refill *x, const struct target *t, struct str pk, struct str value)
{
	struct gw_batch_row *row = &x->rows[x->n++];

	*row = (struct gw_batch_row){.table = &t->table,
	    .pk = arena_str(x->batch, pk),
	    .value = arena_str(x->batch, value),
	    .cond = CL_COND_LOST};
	x->bytes += gw_batch_row_bytes(row);
	return x->n == BATCH_ROWS ||
		       x->bytes >= x->stmt->worker->conf->staged_bytes
		   ? flush_rows(x)
		   : NULL;
}

/* Returns NULL unless the row key lies in a lost shard. */
static struct target *
target_of(const struct refill *x, struct str key)
{
	uint32_t id = cl_key_table(key);
	struct target *t = map_get(x->targets, MAP_KEY(&id));

	return t && cl_is_lost(t->placement, id,
			cl_key_group(x->catalog, t->placement, key))
		   ? t
		   : NULL;
}

/* ---- sequences ---- */

static struct err *
note_position(struct arena *a, struct target *t, struct str key, struct str row)
{
	const struct cl_sequence *q = t->sequence;
	struct val vals[EX_SEQ_COLUMNS];
	int64_t last;

	TRY(ex_table_read(a, &t->table, str_skip(key, CL_KEY_PREFIX), row,
	    ex_seq_columns, EX_SEQ_COLUMNS, vals));
	last = ex_seq_state_of(vals).last;
	if (last >= q->min && last <= q->max &&
	    (q->increment > 0) == (last > t->furthest))
		t->furthest = last;
	return NULL;
}

static struct err *
skip_ahead(struct refill *x, const struct target *t)
{
	const struct cl_sequence *q = t->sequence;
	uint64_t most = ex_seq_steps_left(q, t->furthest) / GAP_DIVISOR;
	int64_t last = ex_seq_step(
	    q, t->furthest, most < SEQUENCE_GAP ? most : SEQUENCE_GAP);
	struct arena *a = x->restore->arena;
	struct val vals[EX_SEQ_COLUMNS];
	struct buf pk, row;

	buf_init(&pk, a);
	buf_init(&row, a);
	ex_seq_vals(q->id, (struct ex_seq_state){last, true}, vals);
	TRY(ex_table_key(a, &t->table, vals, &pk));
	TRY(ex_table_row(a, &t->table, vals, CL_VALUE_MAX, &row));
	gw_session_warn(x->restore->portal->session, a, ERRCODE_WARNING,
	    "sequence \"%.*s\" continues after %" PRId64, STR_FMT(q->name),
	    last);
	return write_row(x, t, buf_view(&pk), buf_view(&row));
}

/* ---- the backup's rows ---- */

static bool
wants_piece(void *arg, const struct cl_piece *piece)
{
	const struct refill *x = arg;
	const struct target *t = map_get(x->targets, MAP_KEY(&piece->table));
	const struct cl_shards *m = cl_shards_of(x->catalog, piece->table);

	if (!t || !t->table.ordered || piece->first.len < CL_KEY_PREFIX ||
	    piece->last.len < CL_KEY_PREFIX ||
	    cl_key_is_chunk(piece->first) != cl_key_is_chunk(piece->last))
		return t != NULL;
	for (uint32_t i = cl_shard_at(m, str_skip(piece->first, CL_KEY_PREFIX));
	     i <= cl_shard_at(m, str_skip(piece->last, CL_KEY_PREFIX)); i++)
		if (cl_is_lost(t->placement, piece->table, m->list[i].group))
			return true;
	return false;
}

static struct err *
take_base_row(void *arg, struct str key, struct str value)
{
	const struct refill *x = arg;

	return target_of(x, key) ? gw_input_take(x->pass, key, value) : NULL;
}

static struct err *
restore_row(void *arg, struct str key, struct str value)
{
	struct refill *x = arg;
	struct target *t = target_of(x, key);

	if (!t)
		return NULL;
	if (t->sequence)
		return note_position(x->restore->arena, t, key, value);
	x->restore->rows += !cl_key_is_chunk(key);
	return write_row(x, t, str_skip(key, CL_KEY_PREFIX), value);
}

static struct err *
restore_rows(struct refill *x)
{
	TRY(gw_input_begin(
	    x->restore->input, x->targets, restore_row, x, &x->pass));
	gw_input_keep_chunks(x->pass);
	TRY(gw_input_base(x->pass, wants_piece, take_base_row, x));
	TRY(gw_input_end(x->pass));
	return flush_rows(x);
}

/* ---- the surviving rows ---- */

/* The statement's later writes are above *out. The nodes keep that snapshot for
 * as long as `a` lives. */
static struct err *
take_stamp(struct refill *x, struct arena *a, cl_stamp *out)
{
	struct gw_snapshot *snap = gw_snapshot_new(a, x->stmt->worker);

	snap->uncapped = true;
	TRY(gw_snapshot_take(snap, x->stmt, a, x->stmt->ops->seen));
	*out = snap->kept.stamp;
	gw_stmt_saw(x->stmt, *out);
	return NULL;
}

typedef struct err *survivor_fn(
    struct refill *x, struct target *t, const struct cl_row *row);

static struct err *
note_survivor(struct refill *x, struct target *t, const struct cl_row *row)
{
	struct cl_row_head head;

	if (t->sequence)
		return note_position(
		    x->restore->arena, t, row->key, row->value);
	if (cl_row_head(row->value, &head))
		x->newest = cl_stamp_max(x->newest, head.stamp);
	t->has_rows = true;
	return NULL;
}

static struct err *
delete_unrestored(struct refill *x, struct target *t, const struct cl_row *row)
{
	struct cl_row_head head;

	if (!cl_row_head(row->value, &head) || head.stamp > x->newest ||
	    mutate("restore_keeps_survivors"))
		return NULL;
	return write_row(x, t, str_skip(row->key, CL_KEY_PREFIX), STR_NONE);
}

static struct err *
scan_range(struct refill *x, struct target *t, struct cl_key_range keys,
    survivor_fn *visit)
{
	struct arena *a = arena_new(x->restore->arena, "survivors");
	struct gw_raw_request req = {{t->table.id, t->table.placement},
	    .start = keys.start, .end = keys.end};
	struct gw_raw_scan *scan;
	struct gw_raw_page page;

	TRY(take_stamp(x, a, &req.until));
	TRY(gw_raw_open(x->stmt, a, &req, &scan));
	do {
		TRY(gw_stmt_breathe(x->stmt, a));
		TRY(gw_raw_next(scan, a, &page));
		for (uint32_t i = 0;
		     page.status == GW_RAW_ROWS && i < page.n_rows; i++)
			if (target_of(x, page.rows[i].key))
				TRY(visit(x, t, &page.rows[i]));
	} while (page.status == GW_RAW_ROWS);
	if (page.status != GW_RAW_END)
		return err_hint(
		    ERR(a, ERRCODE_SNAPSHOT_TOO_OLD, "snapshot too old"),
		    "Retry the statement.");
	arena_free(a);
	return NULL;
}

static struct err *
scan_survivors(struct refill *x, struct target *t, survivor_fn *visit)
{
	const struct cl_shards *m = cl_shards_of(x->catalog, t->table.id);

	if (!t->table.ordered)
		return scan_range(
		    x, t, (struct cl_key_range){STR_NONE, STR_NONE}, visit);
	for (uint32_t i = 0; i < m->n; i++) {
		struct cl_key_range rows = cl_shard_keys(m, i);

		if (!cl_is_lost(t->placement, t->table.id, m->list[i].group))
			continue;
		TRY(scan_range(x, t,
		    (struct cl_key_range){
			rows.start, rows.end.len ? rows.end : CL_CHUNKS_FROM},
		    visit));
		TRY(scan_range(
		    x, t, cl_shard_chunks(x->restore->arena, rows), visit));
	}
	return NULL;
}

static void
add_target(struct refill *x, const struct cl_object *o)
{
	struct target *t = NEW(x->restore->arena, struct target);

	if (o->kind == CL_SEQUENCE) {
		t->sequence = &o->u.sequence;
		t->furthest = t->sequence->first;
	}
	t->table = t->sequence ? ex_seq_table(t->sequence) : o->u.table;
	t->table.version = 0;
	t->placement = cl_catalog_placement(x->catalog, t->table.placement);
	map_put(x->targets, MAP_KEY(&o->id), t);
}

/* Surviving rows are deleted only after the backup has been read to its end. */
struct err *
gw_refill_lost_rows(struct gw_restore *r, const struct cl_catalog *c,
    const struct cl_object *const *relations, uint32_t n)
{
	struct refill *x = NEW(r->arena, struct refill);
	void *found;

	x->restore = r;
	x->stmt = &r->portal->stmt;
	x->catalog = c;
	x->targets = map_new(r->arena);
	x->batch = arena_new(r->arena, "lost rows");
	for (uint32_t i = 0; i < n; i++)
		if (cl_rows_are_lost(c, relations[i]->id) &&
		    (r->input || relations[i]->kind == CL_SEQUENCE))
			add_target(x, relations[i]);
	for (size_t at = 0; map_next(x->targets, &at, NULL, &found);)
		TRY(scan_survivors(x, found, note_survivor));
	if (r->input && map_count(x->targets))
		TRY(restore_rows(x));
	for (size_t at = 0; map_next(x->targets, &at, NULL, &found);) {
		struct target *t = found;

		if (t->has_rows)
			TRY(scan_survivors(x, t, delete_unrestored));
		if (t->sequence)
			TRY(skip_ahead(x, t));
	}
	return flush_rows(x);
}
