#include "gateway/kv/source_int.h"

#include "base/mutate.h"
#include "base/not_zeroed.h"
#include "cluster/catalog_kind.h"
#include "cluster/chunk.h"
#include "cluster/row.h"
#include "expr/load_key.h"
#include "expr/record/layout.h"
#include "expr/record/record.h"
#include "expr/record/stored.h"
#include "expr/table.h"
#include "gateway/analyze/analyze.h"
#include "gateway/kv/early_rows.h"
#include "gateway/kv/exchange.h"
#include "gateway/kv/forward.h"
#include "gateway/kv/load_claim.h"
#include "gateway/kv/propose.h"
#include "gateway/kv/snapshot.h"
#include "gateway/kv/snapshot_schema.h"
#include "gateway/kv/source_entries.h"
#include "gateway/kv/source_large.h"
#include "gateway/kv/source_network.h"
#include "gateway/kv/staged.h"
#include "gateway/lock/rowlocks.h"
#include "gateway/lock/uses.h"
#include "gateway/worker/stats.h"
#include "gateway/worker/view.h"
#include "gateway/worker/worker.h"
#include "sql/bind/user_type.h"
#include "sql/sql.h"

struct gw_source *
gw_source_of(struct sql_source *s)
{
	return TAKE(struct gw_source, CONTAINER(s, struct gw_source, base),
	    GW_SOURCE_MAGIC);
}

struct err *
gw_source_failure(struct arena *a, const struct cl_fail *f)
{
	const char *state = f->sqlstate.len == 5 ? arena_cstr(a, f->sqlstate)
						 : ERRCODE_INTERNAL_ERROR;
	struct err *e = ERR(a, state, "%.*s", STR_FMT(f->message));

	if (f->detail.len)
		e = err_detail(e, "%.*s", STR_FMT(f->detail));
	return f->hint.len ? err_hint(e, "%.*s", STR_FMT(f->hint)) : e;
}

struct err *
gw_source_stale(struct gw_source *src, struct arena *a)
{
	return gw_propose_stale(src->stmt, a);
}

struct err *
gw_source_dropped(
    struct gw_source *src, struct arena *a, const struct cl_table *t)
{
	struct gw_stmt *stmt = src->stmt;

	/* The node knows more than this gateway. */
	(void)gw_catalog_confirm(stmt->worker->catalog, stmt->deadline_us);
	/* The table that the statement names may outlive a partition. */
	if (t->partitioning.parent || t->n_parents ||
	    cl_table_replaced(gw_catalog_now(stmt->worker->catalog), t))
		return gw_source_stale(src, a);
	stmt->stale = true;
	return ERR(a, ERRCODE_UNDEFINED_TABLE,
	    "the table was dropped while the statement ran");
}

/* Whether lost shards of the table have returned since the statement began. */
static bool
was_repaired(const struct gw_stmt *s, const struct cl_catalog *now, uint32_t id)
{
	const struct cl_table *t, *then;

	if (!s->snapshot || !s->catalog || s->catalog == now)
		return false;
	t = cl_catalog_table(now, id);
	then = t && t->losses ? cl_catalog_table(s->catalog, id) : NULL;
	return then && then->losses < t->losses;
}

struct err *
gw_source_there(
    struct gw_source *src, struct arena *a, const struct cl_table *t)
{
	const struct cl_catalog *now =
	    gw_catalog_now(src->stmt->worker->catalog);

	if (was_repaired(src->stmt, now, t->id))
		return gw_snapshot_before_repair(a, t);
	return cl_placement_gone(now, gw_route_placement(now, t))
		   ? gw_source_dropped(src, a, t)
		   : NULL;
}

struct err *
gw_source_fresh(
    struct gw_source *src, struct arena *a, const struct cl_table *t)
{
	const struct cl_object *now = cl_find(
	    gw_catalog_now(src->stmt->worker->catalog), CL_TABLE, t->id);
	const struct cl_object *then =
	    cl_find(src->stmt->catalog, CL_TABLE, t->id);

	if (now && then && now->version == then->version)
		return NULL;
	/* Entry rows keep their meaning as long as they exist. */
	if (t->index && t->ordered &&
	    cl_catalog_table(gw_catalog_now(src->stmt->worker->catalog), t->id))
		return NULL;
	return gw_source_stale(src, a);
}

struct err *
gw_source_columns_there(
    struct gw_source *src, struct arena *a, const struct sql_read *what)
{
	const struct cl_table *now = cl_catalog_table(
	    gw_catalog_now(src->stmt->worker->catalog), what->table->id);

	if (!now || now->version == what->table->version)
		return NULL;
	for (uint32_t i = 0; i < what->n_columns; i++) {
		const struct cl_column *is =
		    cl_table_column_id(now, what->columns[i]);
		const struct cl_column *was =
		    cl_table_column_id(what->table, what->columns[i]);

		if (is && was && is->flags & ~was->flags & CL_COL_DROPPED)
			return gw_source_stale(src, a);
	}
	return NULL;
}

/* An open table has taken another column or type since the statement was
 * planned: the catalog that says so exists, and is worth a short wait. */
#define NEWS_US 1000000u
static struct err *
outgrown(struct gw_source *src, struct arena *a)
{
	struct gw_worker *w = src->stmt->worker;

	gw_catalog_refresh(w->catalog);
	(void)gw_catalog_wait(w->catalog,
	    cl_catalog_version(src->stmt->catalog) + 1,
	    world_mono_us(w->world) + NEWS_US);
	return gw_source_stale(src, a);
}

static bool
types_known(const struct sql_read *what, const struct val *vals)
{
	for (uint32_t i = 0; i < what->n_columns; i++) {
		const struct cl_column *c =
		    cl_table_column_id(what->table, what->columns[i]);

		if (!vals[i].null && vals[i].type != c->type &&
		    !(c->flags & CL_COL_MIXED))
			return false;
	}
	return true;
}

static bool
columns_known(const struct cl_table *t, struct str value)
{
	struct cl_row_cur it;
	struct cl_row_col col;

	if (!cl_row_open(value, &it))
		return false;
	while (cl_row_next(&it, &col)) {
		const struct cl_column *c = cl_table_column_id(t, col.id);

		if (!c || c->flags & CL_COL_HIDDEN)
			return false;
	}
	return true;
}

struct field_count {
	const struct cl_catalog *catalog;
	bool *exceeded;
};

static void
count_fields_ev(const void *arg, struct arena *a, uint32_t type,
    struct val **fields, uint32_t *n)
{
	const struct field_count *x = arg;
	const struct cl_object *o = sql_type_object(x->catalog, type);
	uint32_t n_columns = 0, known = 0;
	const struct cl_column *columns =
	    o ? cl_object_columns(o, &n_columns) : NULL;

	(void)a;
	for (uint32_t i = 0; i < n_columns; i++)
		known += sql_column_visible(&columns[i]);
	for (uint32_t i = known; o && i < *n; i++)
		*x->exceeded |= !(*fields)[i].null;
}

/* Without layouts, a restart would read the same fields. A held table may be
 * about to get them. */
static bool
may_have_layouts(struct gw_stmt *s, uint32_t table)
{
	const struct cl_catalog *now;
	const struct cl_table *t;

	(void)gw_catalog_confirm(s->worker->catalog, s->deadline_us);
	now = gw_catalog_now(s->worker->catalog);
	t = cl_catalog_table(now, table);
	return (t && ex_table_has_layouts(t)) || cl_find(now, CL_HOLD, table);
}

/* A schema change reads rows by their former definition. A plain read only
 * shows a later field, so it is not worth an error (may_follow_fields). */
static bool
needs_all_fields(const struct gw_stmt *s, const struct gw_row_in *in)
{
	if (s->needs &&
	    (!in->what->in_snapshot || in->what->rewrites || in->locked))
		return true;
	return s->view && s->view->uses &&
	       !cl_id_is_temp(in->what->table->id) &&
	       gw_uses_can_restart(s->view->uses) &&
	       !mutate("query_shows_later_field");
}

/* A query that cannot restart goes on with its plan, and converts the whole
 * values that it shows or passes on. */
static bool
may_follow_fields(const struct gw_source *src, const struct gw_row_in *in)
{
	const struct gw_stmt *s = src->stmt;

	return !src->follows_fields && s->view && s->view->uses &&
	       !cl_id_is_temp(in->what->table->id);
}

/* A row that is newer than the statement can have a value in a field that its
 * type has gained since. The statement could lose that value, as in a routine's
 * variable, or show it in the wrong place. */
static struct err *
check_fields(struct gw_source *src, struct arena *a, const struct gw_row_in *in,
    const struct val *vals)
{
	const struct sql_read *what = in->what;
	bool exceeded = false;

	for (uint32_t i = 0; i < what->n_columns; i++) {
		struct val v NOT_ZEROED;

		if (!ex_may_hold_records(vals[i].type) || vals[i].null ||
		    in->own ||
		    !(may_follow_fields(src, in) ||
			needs_all_fields(src->stmt, in)))
			continue;
		v = vals[i];
		TRY(ex_records_edit(a, count_fields_ev,
		    &(struct field_count){src->stmt->catalog, &exceeded}, &v));
	}
	if (!exceeded || mutate("later_field_unnoticed"))
		return NULL;
	if (needs_all_fields(src->stmt, in))
		return may_have_layouts(src->stmt, what->table->id)
			   ? outgrown(src, a)
			   : NULL;
	src->follows_fields = true;
	(void)gw_catalog_confirm(
	    src->stmt->worker->catalog, src->stmt->deadline_us);
	gw_uses_follow_fields(src->stmt->view->uses);
	return NULL;
}

static struct err *
row_values(struct gw_source *src, struct arena *a, const struct gw_row_in *in,
    struct sql_row *out)
{
	const struct sql_read *what = in->what;
	const struct cl_table *t = what->table;
	uint32_t n = what->n_columns;
	struct err *e;

	out->vals = out->stored =
	    arena_alloc_raw(a, (n + 1) * sizeof *out->vals);
	if (in->reader)
		return ex_reader_read(
		    in->reader, a, in->key, in->value, out->vals);
	if (!t->open)
		return ex_table_read(
		    a, t, in->key, in->value, what->columns, n, out->vals);
	TRY(ex_table_read_stored(
	    a, t, in->key, in->value, what->columns, n, out->stored));
	if (what->rewrites &&
	    !(types_known(what, out->stored) && columns_known(t, in->value)))
		return outgrown(src, a);
	e = ex_table_present(a, t, what->columns, n, out->stored, &out->vals);
	if (e && !err_is(e, ERRCODE_SERIALIZATION_FAILURE))
		return e;
	return e || !types_known(what, out->vals) ? outgrown(src, a) : NULL;
}

/* A filter is immutable and needs no session, but it may take long. */
static struct err *
test_filter(struct gw_source *src, struct arena *a, const struct gw_row_in *in,
    const struct val *vals, bool *passes)
{
	struct ex_env env = ex_env_default;
	struct ex_ctx ctx = {
	    .arena = a, .env = &env, .row = vals, .n_row = in->what->n_columns};

	env.breathe = gw_stmt_breathe_ev;
	env.arg = src->stmt;
	TRY(ex_test(&ctx, in->filter, passes));
	src->base.unreturned->removed += !*passes;
	return NULL;
}

static struct err *
large_row(struct gw_source *src, struct arena *a, const struct gw_row_in *in,
    struct sql_row *out, bool *found)
{
	struct gw_row_in filled = *in;
	struct str stored;

	TRY(gw_large_fill(src, a, &filled, &stored));
	TRY(gw_source_row(src, a, &filled, out, found));
	if (*found && in->what->n_carried)
		gw_large_carry(in->what, stored, out->vals);
	return NULL;
}

struct err *
gw_source_row(struct gw_source *src, struct arena *a,
    const struct gw_row_in *in, struct sql_row *out, bool *found)
{
	struct cl_row_head head;

	*found = false;
	if (!in->value.len)
		return NULL;
	if (!cl_row_head(in->value, &head))
		return ERR(a, ERRCODE_DATA_CORRUPTED,
		    "a node sent a row in an unknown format");
	if (head.flags & CL_ROW_TOMBSTONE)
		return NULL;
	if (gw_wants_stored(in->what)) {
		out->key = in->key;
		out->stamp = 0;
		out->computed = false;
		out->vals = out->stored = NEW(a, struct val);
		*out->vals = val_str(EX_BYTEA, in->value);
		*found = true;
		return NULL;
	}
	if (cl_row_is_large(in->value))
		return large_row(src, a, in, out, found);
	out->key = in->key;
	out->computed = false;
	out->stamp = head.stamp;
	gw_stmt_saw(src->stmt, head.stamp);
	TRY(row_values(src, a, in, out));
	TRY(check_fields(src, a, in, out->vals));
	*found = true;
	return in->filter ? test_filter(src, a, in, out->vals, found) : NULL;
}

void
gw_source_call(struct gw_stmt *s, struct gw_peer *peer, struct gw_call *call,
    uint16_t kind, const void *msg)
{
	const struct gw_staged *t = s->within;
	struct cl_read_within *m;
	struct buf read;

	if (!t && !s->names_session && !gw_rowlocks_blocks_reads(s->locks)) {
		gw_call_begin(peer, call, kind, msg);
		return;
	}
	buf_init(&read, call->arena);
	cl_msg_encode(&read, (enum cl_msg_kind)kind, msg);
	if (!t) {
		struct cl_read_as *as = NEW(call->arena, struct cl_read_as);

		*as = (struct cl_read_as){
		    str_of(s->ops->session, sizeof s->ops->session), kind,
		    buf_view(&read)};
		gw_call_begin(peer, call, CL_MSG_READ_AS, as);
		return;
	}
	m = NEW(call->arena, struct cl_read_within);
	*m = (struct cl_read_within){.txn_placement = t->id.decides.placement,
	    .txn_slot = t->id.decides.slot,
	    .txn_epoch = t->id.decides.epoch,
	    .txn_stamp = t->id.opened.stamp,
	    .txn_member = t->id.opened.member,
	    .age = t->age,
	    .kind = kind,
	    .read = buf_view(&read),
	    .fence = t->leased};
	gw_call_begin(peer, call, CL_MSG_READ_WITHIN, m);
}

struct err *
gw_source_older(struct arena *a)
{
	return ERR(a, ERRCODE_LOCK_NOT_AVAILABLE,
	    "an older transaction is changing a row");
}

bool
gw_source_elsewhere(enum cl_refusal reason)
{
	return reason == CL_REFUSE_LEADER || reason == CL_REFUSE_EPOCH ||
	       reason == CL_REFUSE_STOPPING;
}

bool
gw_source_hint(const struct cl_group_at *list, uint32_t n,
    const struct gw_route *group, uint32_t *leader)
{
	*leader = 0;
	for (uint32_t i = 0; i < n; i++) {
		if (list[i].placement != group->placement ||
		    list[i].slot != group->slot)
			continue;
		if (list[i].epoch == group->epoch)
			*leader = list[i].leader;
		return true;
	}
	return false;
}

#define BLOCK_RANDOM_BITS 11

/* Blocks ascend with the time, so a table keeps the order of its load. The keys
 * of sessions that begin a block in the same microsecond differ by the random
 * bits of the block and of its first counter. A caller asks for load keys by
 * passing EX_NO_COUNTER, which stays if they are granted. */
static void
source_hidden_key(struct sql_source *s, const struct cl_table *t,
    uint64_t *block, uint32_t *counter)
{
	struct gw_source *src = gw_source_of(s);
	struct gw_ops *ops = src->stmt->ops;

	if (*counter == (uint32_t)EX_NO_COUNTER &&
	    gw_claim_load_keys(src->stmt, t))
		return;
	if (ops->block_used >= GW_HIDDEN_BLOCK) {
		struct world *w = src->stmt->worker->world;
		uint64_t random = world_random_u64(w);
		uint64_t next = world_wall_us(w) << BLOCK_RANDOM_BITS |
				random >> (64 - BLOCK_RANDOM_BITS);

		if (next < EX_FIRST_BLOCK)
			next += EX_FIRST_BLOCK;
		ops->block = next > ops->block ? next : ops->block + 1;
		ops->block_first =
		    (uint32_t)random % (INT32_MAX - GW_HIDDEN_BLOCK);
		ops->block_used = 0;
	}
	*block = ops->block;
	*counter = ops->block_first + ops->block_used++;
}

static const struct sql_statistics *
source_statistics(struct sql_source *s, const struct cl_table *t)
{
	struct gw_source *src = gw_source_of(s);

	return gw_statistics_for_plan(src->stmt, src->arena, t, NULL);
}

static struct err *
source_check(struct sql_source *s, struct arena *a)
{
	return gw_stmt_breathe(gw_source_of(s)->stmt, a);
}

/* Reads within a prepared transaction have no message for it. */
bool
gw_source_runs_programs(struct sql_source *s, const struct cl_table *t)
{
	const struct gw_stmt *stmt = gw_source_of(s)->stmt;

	return cl_has_level(stmt->catalog, CL_FEATURE_PUSHDOWN) &&
	       !stmt->within && (!t->open || t->series.window_us);
}

uint64_t
gw_source_table_rows(struct sql_source *s, const struct cl_table *t)
{
	return gw_rows_for_plan(gw_source_of(s)->stmt, t);
}

static const struct sql_source_ops source_ops = {
    .get = gw_source_get,
    .trace = gw_forward_trace,
    .lock_mark = gw_source_lock_mark,
    .unlock_since = gw_source_unlock_since,
    .scan_open = gw_scan_open_best,
    .scan_next = gw_scan_next,
    .scan_close = gw_scan_close,
    .scan_count = gw_scan_count,
    .changes = gw_scan_changes,
    .write = gw_source_write,
    .finish = gw_source_write, /* each call is applied by itself */
    .ahead = gw_early_rows_announce,
    .hidden_key = source_hidden_key,
    .statistics = source_statistics,
    .check = source_check,
    .network = gw_source_network,
    .scan_sample = gw_scan_sample,
    .term_statistics = gw_source_statistics,
    .runs_programs = gw_source_runs_programs,
    .follow = gw_source_follow,
    .exchange = gw_exchange_open,
    .table_rows = gw_source_table_rows,
};

struct sql_source *
gw_source_new(struct arena *a, struct gw_stmt *s)
{
	struct gw_source *src = NEW(a, struct gw_source);

	src->base.ops = &source_ops;
	src->base.lags = s->consistency == CL_ONE;
	src->base.round_trips = &src->round_trips;
	src->base.unreturned = &src->unreturned;
	src->base.usage = s->ops->usage;
	src->magic = GW_SOURCE_MAGIC;
	src->arena = a;
	src->stmt = s;
	return &src->base;
}
