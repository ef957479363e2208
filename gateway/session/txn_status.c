/* skaidb.txn_id() and skaidb.txn_status(): what became of a transaction whose
 * COMMIT was not answered.
 *
 * A transaction that asks for its id commits one more row, under that id, into
 * a table that only these functions know: it is there if and only if the
 * transaction was applied.  Its key is locked meanwhile, so that others see it
 * is under way.  Who asks later and finds neither row nor lock puts a row there
 * that says "aborted": a COMMIT that is still on its way then finds its key
 * taken, and applies nothing.
 *
 * CREATE, ALTER and DROP commit what a block has written before.  The row has
 * no value then, and gets one with the rest: if that never comes, nobody can
 * say that all of it was committed, nor that nothing was. */
#include "expr/table.h"
#include "gateway/ddl/ddl.h"
#include "gateway/kv/rowlocks.h"
#include "gateway/session/session_int.h"
#include "gateway/txn/overlay.h"

/* Outcomes are kept at least as long (transaction_status_retention of the
 * nodes). Of an older transaction the row may be gone: none says nothing. */
#define RETENTION_MS (24u * 3600000u)

static const struct cl_column columns[] = {
    {.id = 1, .type = EX_UUID, .typmod = -1, .flags = CL_COL_NOT_NULL},
    {.id = 2, .type = EX_BOOL, .typmod = -1}};
static const uint32_t key_columns[] = {1};
static const uint32_t value_columns[] = {2};
static const struct cl_table outcomes = {.id = CL_TABLE_OUTCOMES,
    .name = {"outcomes", 8},
    .placement = CL_PLACEMENT_DEFAULT,
    .n_columns = 2,
    .columns = columns,
    .n_pkey = 1,
    .pkey = key_columns,
    .next_column = 3};

static struct err *
key_of(struct arena *a, const uint8_t id[16], struct str *out)
{
	struct val v = val_str(EX_UUID, arena_str(a, str_of(id, 16)));
	struct buf b;

	buf_init(&b, a);
	TRY(ex_table_key(a, &outcomes, &v, &b));
	*out = buf_view(&b);
	return NULL;
}

/* The id begins with the time, in milliseconds, as a UUID of version 7. */
static void
new_id(struct gw_session *s, uint8_t id[16])
{
	uint64_t ms = world_wall_us(s->world) / 1000;

	world_random(s->world, id, 16);
	for (int i = 0; i < 6; i++)
		id[i] = (uint8_t)(ms >> (40 - 8 * i));
	id[6] = (uint8_t)((id[6] & 0x0f) | 0x70);
	id[8] = (uint8_t)((id[8] & 0x3f) | 0x80);
}

static uint64_t
ms_of(const uint8_t id[16])
{
	uint64_t ms = 0;

	for (int i = 0; i < 6; i++)
		ms = ms << 8 | id[i];
	return ms;
}

/* What there is of a transaction's row. */
enum outcome {
	OUTCOME_NONE,
	OUTCOME_PART, /* a change of definitions committed its first part */
	OUTCOME_COMMITTED,
	OUTCOME_ABORTED
};

/* Reads it, with a lock on its key if one is asked for: 55P03 when somebody has
 * that and is not waited for. */
static struct err *
look(struct gw_stmt *s, struct arena *a, struct str key, enum sql_row_lock lock,
    enum sql_row_wait wait, enum outcome *out)
{
	struct sql_source *src = gw_source_new(a, s);
	struct sql_scan_req what = {.table = &outcomes,
	    .columns = value_columns,
	    .n_columns = 1,
	    .lock = lock,
	    .lock_wait = wait};
	struct sql_row row = {.vals = NULL};
	bool found;

	TRY(src->ops->get(src, a, &what, &key, 1, &row, &found));
	*out = !found             ? OUTCOME_NONE
	       : row.vals[0].null ? OUTCOME_PART
	       : row.vals[0].u.b  ? OUTCOME_COMMITTED
				  : OUTCOME_ABORTED;
	return NULL;
}

/* ---- txn_id() ---- */

/* With the transaction's writes. `is_new`: it must not be there, or somebody
 * has taken the transaction for dead. */
static struct err *
write_row(
    struct gw_session *s, struct arena *a, bool is_new, struct val outcome)
{
	struct gw_overlay *o = s->overlay;
	const struct gw_overlay_table *t = gw_overlay_table(o, outcomes.id);
	struct val vals[2] = {
	    val_str(EX_UUID, str_of(s->txn_id, sizeof s->txn_id)), outcome};
	struct gw_change c = {.cond = is_new ? GW_IF_STILL_ABSENT : GW_IF_ANY};
	struct buf value;

	if (!t)
		t = gw_overlay_add_table(
		    o, &outcomes, gw_catalog_now(s->w->catalog));
	c.table = t;
	TRY(key_of(a, s->txn_id, &c.key));
	buf_init(&value, a);
	TRY(ex_table_row(a, &outcomes, vals, SIZE_MAX, &value));
	c.value = buf_view(&value);
	return gw_overlay_put(o, &c);
}

/* It stays so after ROLLBACK TO, and whoever leads. */
static struct err *
lock_row(struct gw_session *s, struct gw_stmt *stmt, struct arena *a)
{
	struct gw_stmt own = *stmt;
	struct cl_point row = {.placement = 0};
	enum outcome there;
	struct gw_route to;
	uint32_t savepoint;
	struct str key;
	struct err *e;
	struct buf b;

	own.locks = s->locks;
	own.as_role = 0;
	TRY(key_of(a, s->txn_id, &key));
	savepoint = gw_rowlocks_apart(s->locks, 0);
	e = look(&own, a, key, SQL_ROW_UPDATE, SQL_ROW_WAIT, &there);
	(void)gw_rowlocks_apart(s->locks, savepoint);
	TRY(e);
	if (!gw_route_row(gw_catalog_now(s->w->catalog), &outcomes, key, &to))
		return NULL;
	buf_init(&b, a);
	ex_table_row_key(&b, &outcomes, to.slot, key);
	row = (struct cl_point){to.placement, to.slot, to.epoch, buf_view(&b)};
	gw_rowlocks_watch(s->locks, &to, &row);
	return NULL;
}

struct err *
gw_session_txn_id(void *arg, struct arena *a, uint8_t id[16])
{
	struct gw_session *s = TAKE(struct gw_session, arg, GW_SESSION_MAGIC);

	if (!s->overlay || !s->stmt)
		return ERR(a, ERRCODE_NO_ACTIVE_SQL_TRANSACTION,
		    "skaidb.txn_id() can only be used in transaction blocks");
	if (s->txn_named == GW_TXN_UNNAMED) {
		TRY(gw_ddl_default_slots(s->stmt, a));
		new_id(s, s->txn_id);
		TRY(lock_row(s, s->stmt, a));
		s->txn_named = GW_TXN_NAMED;
	}
	memcpy(id, s->txn_id, sizeof s->txn_id);
	return NULL;
}

struct err *
gw_txn_name_whole(struct gw_session *s, struct arena *a)
{
	if (s->txn_named == GW_TXN_UNNAMED)
		return NULL;
	return write_row(s, a, s->txn_named == GW_TXN_NAMED, val_bool(true));
}

struct err *
gw_txn_name_part(struct gw_session *s, struct arena *a)
{
	if (s->txn_named == GW_TXN_UNNAMED)
		return NULL;
	return write_row(s, a, s->txn_named == GW_TXN_NAMED, val_null(EX_BOOL));
}

struct err *
gw_txn_name_again(struct gw_session *s, struct gw_stmt *stmt, struct arena *a)
{
	if (s->txn_named == GW_TXN_UNNAMED)
		return NULL;
	s->txn_named = GW_TXN_NAMED_PART;
	return lock_row(s, stmt, a);
}

/* ---- txn_status() ---- */

/* Others may look at the same time, who have its lock for a moment. */
#define LOOKS   5
#define LOOK_US 20000u

/* With the key locked and no row there: now there is one. *taken: somebody was
 * faster. */
static struct err *
write_aborted(struct gw_stmt *s, struct arena *a, const uint8_t id[16],
    struct str key, bool *taken)
{
	struct sql_source *src = gw_source_new(a, s);
	struct val vals[2] = {
	    val_str(EX_UUID, str_of(id, 16)), val_bool(false)};
	struct sql_write w = {
	    .kind = SQL_INSERT, .table = &outcomes, .key = key, .vals = vals};

	TRY(src->ops->finish(src, a, &w, 1));
	*taken = w.result != SQL_WRITE_DONE;
	return NULL;
}

/* *lives: somebody has the row's lock. */
static struct err *
look_twice(struct gw_stmt *s, struct arena *a, struct str key, bool *lives,
    enum outcome *out)
{
	struct world *w = s->worker->world;
	struct err *e;

	for (int i = 0; i < LOOKS; i++) {
		*lives = false;
		TRY(look(s, a, key, SQL_ROW_FREE, SQL_ROW_WAIT, out));
		if (*out == OUTCOME_COMMITTED || *out == OUTCOME_ABORTED)
			return NULL;
		e = look(s, a, key, SQL_ROW_UPDATE, SQL_ROW_NOWAIT, out);
		if (!e || !err_is(e, ERRCODE_LOCK_NOT_AVAILABLE))
			return e;
		*lives = true;
		if (fiber_sleep(w, world_mono_us(w) + LOOK_US) == WAKE_CANCEL)
			break;
	}
	return NULL;
}

static struct err *
status(struct gw_stmt *s, struct arena *a, const uint8_t id[16], bool last,
    const char **out)
{
	static const char *const names[] = {[OUTCOME_NONE] = "aborted",
	    [OUTCOME_PART] = "unknown",
	    [OUTCOME_COMMITTED] = "committed",
	    [OUTCOME_ABORTED] = "aborted"};
	bool lives, taken;
	enum outcome there;
	struct str key;

	TRY(key_of(a, id, &key));
	do {
		taken = false;
		TRY(look_twice(s, a, key, &lives, &there));
		if (!lives && there == OUTCOME_NONE && last)
			return NULL;
		*out = lives ? "in progress" : names[there];
		if (!lives && there == OUTCOME_NONE)
			TRY(write_aborted(s, a, id, key, &taken));
	} while (taken);
	return NULL;
}

struct err *
gw_session_txn_status(
    void *arg, struct arena *a, const uint8_t id[16], const char **out)
{
	struct gw_session *s = TAKE(struct gw_session, arg, GW_SESSION_MAGIC);
	uint64_t now = world_wall_us(s->world) / 1000, begun = ms_of(id);
	bool standby = gw_settings_derived(s->settings)->standby;
	struct gw_route to;
	struct gw_stmt own;
	struct gw_ops ops;
	struct err *e;

	*out = "unknown";
	if (!s->stmt || begun > now + 60000)
		return NULL;
	/* Before the first id there may be no place for outcomes. */
	if (!standby)
		TRY(gw_ddl_default_slots(s->stmt, a));
	else if (!gw_route_slot(
		     gw_catalog_now(s->w->catalog), outcomes.placement, 0, &to))
		return NULL;
	/* A session of its own: the one that asks may be in that transaction.
	 */
	gw_ops_init(&ops, s->w);
	own = *s->stmt;
	own.ops = &ops;
	own.as_role = 0;
	own.consistency = CL_QUORUM;
	own.locks = gw_rowlocks_new(s->w, &ops);
	e = status(&own, a, id, begun + RETENTION_MS < now || standby, out);
	gw_rowlocks_end(own.locks);
	return e;
}
