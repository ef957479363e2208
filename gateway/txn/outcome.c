#include "gateway/txn/outcome.h"

#include "base/fiber.h"
#include "cluster/row.h"
#include "expr/outcome_row.h"
#include "gateway/kv/source.h"
#include "gateway/kv/source_large.h"
#include "gateway/lock/rowlocks.h"
#include "gateway/txn/overlay.h"
#include "gateway/worker/worker.h"

#define NOTE_COLUMN 4u

static const uint32_t value_columns[] = {2};

void
gw_outcome_id(struct gw_worker *w, uint8_t id[16])
{
	uint64_t ms = gw_peers_time_us(w->peers) / 1000;

	world_random(w->world, id, 16);
	for (int i = 0; i < 6; i++)
		id[i] = (uint8_t)(ms >> (40 - 8 * i));
	id[6] = (uint8_t)((id[6] & 0x0f) | 0x70);
	id[8] = (uint8_t)((id[8] & 0x3f) | 0x80);
}

uint64_t
gw_outcome_ms(const uint8_t id[16])
{
	uint64_t ms = 0;

	for (int i = 0; i < 6; i++)
		ms = ms << 8 | id[i];
	return ms;
}

struct gw_stmt
gw_outcome_stmt(const struct gw_stmt *s, struct gw_rowlocks *locks)
{
	struct gw_stmt own = *s;

	own.locks = locks;
	own.alone = false;
	own.as_role = 0;
	own.consistency = CL_QUORUM;
	return own;
}

/* Reads a row, and locks its key if `lock` says so. Without waiting, a key that
 * is locked gives 55P03. */
static struct err *
look(struct gw_stmt *s, struct arena *a, struct str key, enum sql_row_lock lock,
    enum sql_row_wait wait, enum gw_outcome *out)
{
	struct sql_source *src = gw_source_new(a, s);
	struct sql_get_req what = {.table = &ex_outcomes,
	    .columns = value_columns,
	    .n_columns = 1,
	    .lock.strength = lock,
	    .lock.wait = wait};
	struct sql_row row = {.vals = NULL};
	bool found;

	TRY(src->ops->get(src, a, &what, &key, 1, &row, &found));
	*out = !found             ? GW_OUTCOME_NONE
	       : row.vals[0].null ? GW_OUTCOME_PART
	       : row.vals[0].u.b  ? GW_OUTCOME_COMMITTED
				  : GW_OUTCOME_ABORTED;
	return NULL;
}

/* ---- the transaction itself ---- */

const struct gw_overlay_table *
gw_outcome_table(struct gw_worker *w, struct gw_overlay *o)
{
	const struct gw_overlay_table *t = gw_overlay_table(o, ex_outcomes.id);

	return t ? t
		 : gw_overlay_add_table(
		       o, &ex_outcomes, gw_catalog_now(w->catalog));
}

struct err *
gw_outcome_put(struct gw_worker *w, struct arena *a, struct gw_overlay *o,
    const uint8_t id[16], bool is_new, struct val value)
{
	struct gw_row_change c = {.table = gw_outcome_table(w, o),
	    .cond = is_new ? GW_IF_STILL_ABSENT : GW_IF_ANY};
	struct buf row;

	TRY(ex_outcome_key(a, id, &c.key));
	buf_init(&row, a);
	TRY(ex_outcome_row(a, id, value, &row));
	c.value = buf_view(&row);
	return gw_overlay_put(o, &c);
}

struct err *
gw_outcome_lock_row(const struct gw_stmt *s, struct arena *a,
    struct gw_rowlocks *locks, const uint8_t id[16], cl_stamp *stamp)
{
	const struct sql_get_req what = {
	    .table = &ex_outcomes, .lock.strength = SQL_ROW_UPDATE};
	struct gw_stmt own = gw_outcome_stmt(s, locks);
	struct sql_source *src = gw_source_new(a, &own);
	struct sql_row there;
	struct cl_point row;
	bool found;
	struct gw_route to;
	uint32_t savepoint;
	struct str key;
	struct err *e;
	struct buf b;

	TRY(ex_outcome_key(a, id, &key));
	savepoint = gw_rowlocks_apart(locks, 0);
	e = src->ops->get(src, a, &what, &key, 1, &there, &found);
	(void)gw_rowlocks_apart(locks, savepoint);
	TRY(e);
	*stamp = found ? there.stamp : 0;
	if (!gw_route_row(
		gw_catalog_now(s->worker->catalog), &ex_outcomes, key, &to))
		return NULL;
	buf_init(&b, a);
	ex_table_row_key(&b, &ex_outcomes, to.key_slot, key);
	row = (struct cl_point){to.placement, to.slot, to.epoch, buf_view(&b)};
	gw_rowlocks_watch(locks, &to, &row);
	return NULL;
}

struct err *
gw_outcome_lock(const struct gw_stmt *s, struct arena *a,
    struct gw_rowlocks *locks, const uint8_t id[16])
{
	cl_stamp stamp;

	return gw_outcome_lock_row(s, a, locks, id, &stamp);
}

/* ---- other sessions ---- */

/* A transaction that has just ended holds its lock for another moment. */
#define LOOKS   5
#define LOOK_US 20000u

struct err *
gw_outcome_read(const struct gw_stmt *s, struct arena *a, const uint8_t id[16],
    enum gw_outcome *out)
{
	struct gw_stmt own = gw_outcome_stmt(s, NULL);
	struct str key;

	TRY(ex_outcome_key(a, id, &key));
	return look(&own, a, key, SQL_ROW_FREE, SQL_ROW_WAIT, out);
}

/* *taken: another session inserted the row first. */
static struct err *
write_aborted(struct gw_stmt *s, struct arena *a, const uint8_t id[16],
    struct str key, bool *taken)
{
	struct sql_source *src = gw_source_new(a, s);
	struct val vals[2] = {
	    val_str(EX_UUID, str_of(id, 16)), val_bool(false)};
	struct sql_write w = {.kind = SQL_INSERT,
	    .table = &ex_outcomes,
	    .key = key,
	    .vals = vals};

	TRY(src->ops->finish(src, a, &w, 1));
	*taken = w.result != SQL_WRITE_DONE;
	return NULL;
}

/* Leaves the key locked if it finds no final outcome and no owner. The probe
 * conflicts only with the owner's lock, and not with that of a session that has
 * waited for the owner and whose UNLOCK was lost. */
static struct err *
probe(struct gw_stmt *s, struct arena *a, struct str key, enum gw_outcome *out)
{
	struct world *w = s->worker->world;

	for (int i = 0; i < LOOKS; i++) {
		struct err *e;

		TRY(look(s, a, key, SQL_ROW_FREE, SQL_ROW_WAIT, out));
		if (*out == GW_OUTCOME_COMMITTED || *out == GW_OUTCOME_ABORTED)
			return NULL;
		e = look(s, a, key, SQL_ROW_KEY_SHARE, SQL_ROW_NOWAIT, out);
		if (!e || !err_is(e, ERRCODE_LOCK_NOT_AVAILABLE))
			return e;
		if (fiber_sleep(w, world_mono_us(w) + LOOK_US) == WAKE_CANCEL)
			break;
	}
	*out = GW_OUTCOME_RUNNING;
	return NULL;
}

static struct err *
ask(struct gw_stmt *s, struct arena *a, const uint8_t id[16], bool may_abort,
    enum gw_outcome *out)
{
	struct str key;
	bool taken;

	TRY(ex_outcome_key(a, id, &key));
	do {
		TRY(probe(s, a, key, out));
		if (*out != GW_OUTCOME_NONE || !may_abort)
			return NULL;
		TRY(write_aborted(s, a, id, key, &taken));
	} while (taken);
	*out = GW_OUTCOME_ABORTED;
	return NULL;
}

struct err *
gw_outcome_ask(const struct gw_stmt *s, struct arena *a, const uint8_t id[16],
    bool may_abort, enum gw_outcome *out)
{
	struct gw_stmt own;
	struct gw_ops ops;
	struct err *e;

	gw_ops_init(&ops, s->worker);
	own = gw_outcome_stmt(s, gw_rowlocks_new(s->worker, &ops));
	own.ops = &ops;
	e = ask(&own, a, id, may_abort, out);
	gw_rowlocks_end(own.locks);
	return e;
}

struct err *
gw_outcome_await(struct gw_stmt *s, struct arena *a, const uint8_t id[16])
{
	struct gw_rowlocks *locks = gw_rowlocks_of(s);
	enum gw_outcome there;
	struct gw_stmt own;
	struct gw_ops ops;
	uint32_t before;
	struct str key;
	struct err *e;

	TRY(ex_outcome_key(a, id, &key));
	own = gw_outcome_stmt(s, locks);
	/* The ATOMIC forms have no locks, so they cannot be in a deadlock. */
	if (!locks) {
		gw_ops_init(&ops, s->worker);
		own.ops = &ops;
		own.locks = gw_rowlocks_new(s->worker, &ops);
	}
	before = gw_rowlocks_savepoint(own.locks);
	e = look(&own, a, key, SQL_ROW_KEY_SHARE, SQL_ROW_WAIT, &there);
	gw_rowlocks_back(own.locks, before);
	if (!locks)
		gw_rowlocks_end(own.locks);
	gw_stmt_progress(s);
	return e;
}

/* ---- notes ---- */

struct err *
gw_outcome_read_note(const struct gw_stmt *s, struct arena *a,
    const uint8_t id[16], struct gw_outcome_note *out)
{
	struct gw_stmt own = gw_outcome_stmt(s, NULL);
	struct cl_row_head head;
	struct cl_row_cur it;
	struct cl_row_col col;
	struct str row;

	*out = (struct gw_outcome_note){.bytes = STR("")};
	own.snapshot = NULL;
	TRY(ex_outcome_key(a, id, &out->key));
	TRY(gw_get_stored(&own, a, &ex_outcomes, false, &out->key, 1, &row));
	if (!cl_row_head(row, &head))
		return NULL;
	out->stamp = head.stamp;
	for (it = cl_row_columns(row); cl_row_next(&it, &col);)
		if (col.id == NOTE_COLUMN)
			out->bytes = col.v;
	return NULL;
}

struct err *
gw_outcome_note_row(
    struct arena *a, const uint8_t id[16], struct str bytes, struct buf *row)
{
	TRY(ex_outcome_row(a, id, val_bool(true), row));
	cl_row_col(row, NOTE_COLUMN, CL_TAG_BYTEA, bytes);
	return NULL;
}

struct err *
gw_outcome_put_note(struct gw_worker *w, struct arena *a, struct gw_overlay *o,
    const uint8_t id[16], struct str bytes, cl_stamp stamp)
{
	struct gw_row_change c = {.table = gw_outcome_table(w, o)};
	struct buf row;

	if (stamp != GW_OUTCOME_ANY) {
		c.cond = stamp ? GW_IF_STAMP : GW_IF_STILL_ABSENT;
		c.stamp = stamp;
	}
	TRY(ex_outcome_key(a, id, &c.key));
	buf_init(&row, a);
	TRY(gw_outcome_note_row(a, id, bytes, &row));
	c.value = buf_view(&row);
	return gw_overlay_put(o, &c);
}
