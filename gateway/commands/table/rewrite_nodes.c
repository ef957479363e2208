/* A table rewrite that copies a snapshot. The nodes do that
 * (storage/task/rewrite.h), but for the rows that only a gateway can convert.
 *
 * The new table always stands for one snapshot of the old one: each row of that
 * snapshot has its exact copy, or is *missing* because it has an error or is a
 * duplicate. A catch-up passes to a later snapshot. It first removes the copies
 * of all changed and missing rows, and then copies those rows again, so that an
 * error or a duplicate is true of that snapshot. */
#include "base/mutate.h"
#include "cluster/chunk.h"
#include "cluster/publication.h"
#include "cluster/rewritten.h"
#include "gateway/commands/table/rewrite_int.h"
#include "gateway/kv/snapshot.h"
#include "gateway/kv/source.h"
#include "gateway/task/phase.h"
#include "gateway/worker/retry.h"
#include "sql/exec/spill/store.h"

/* Writers are stopped after a pass that was this short, or after one that was
 * hardly shorter than the pass before. */
#define SHORT_PASS_US 200000u

struct missing {
	struct str new_key; /* of a copy that lacks an entry, or empty */
	bool changed;
};

struct gw_node_copy {
	struct gw_task *task;
	struct gw_stmt *stmt;
	struct arena *arena, *scratch;
	struct gw_copier *copier;
	struct gw_converter *converter;
	struct sql_source *source;
	struct sql_temp *temp;
	struct sql_scan_req request;
	struct gw_raw_table table;
	bool at_gateway; /* it converts all rows, which keep their keys */

	struct gw_snapshot *snapshot;
	struct arena *missing_arena;
	struct map *missing;       /* by primary key */
	uint64_t copied, presumed; /* by the nodes */
	uint64_t begun_us;         /* of the last pass */

	struct str keys[GW_REWRITE_LOOKUP];
	struct sql_row rows[GW_REWRITE_LOOKUP];
	bool found[GW_REWRITE_LOOKUP];
	struct str copies[GW_REWRITE_LOOKUP]; /* to remove */
	uint32_t n_keys, n_copies;
};

static uint64_t
now_us(const struct gw_node_copy *c)
{
	return world_mono_us(c->stmt->worker->world);
}

/* ---- snapshots ---- */

static bool
covers_table(const struct gw_node_copy *c, const struct gw_snapshot *snap)
{
	uint32_t placement = gw_route_placement(
	    gw_catalog_now(c->stmt->worker->catalog), c->request.table);

	return !cl_ids_have(snap->uncovered, snap->n_uncovered, placement);
}

/* The snapshot has every acknowledged write of the table, and holds the history
 * until it is released. */
static struct err *
take_snapshot(struct gw_node_copy *c, struct gw_snapshot **out)
{
	struct gw_stmt *s = c->stmt;
	uint64_t deadline_us;

	gw_stmt_progress(s);
	deadline_us = s->deadline_us;
	for (unsigned n = 1;; n++) {
		*out = gw_snapshot_new(c->arena, s->worker);
		(*out)->uncapped = true;
		TRY(gw_snapshot_take(*out, s, c->arena, s->ops->seen));
		if (covers_table(c, *out))
			break;
		gw_snapshot_unref(*out);
		s->deadline_us = deadline_us;
		TRY(gw_retry(s, c->arena, n,
		    "Most replicas of a Raft group do not answer."));
	}
	gw_snapshot_fix(*out, (*out)->kept.stamp);
	gw_stmt_saw(s, (*out)->kept.stamp);
	return NULL;
}

/* Ordinary snapshots get their hold within seconds, and a short retention may
 * not last that long. So the hold comes first here, and the snapshot is above
 * all history that a node can have pruned before it arrived. */
static struct err *
take_first_snapshot(struct gw_node_copy *c)
{
	struct gw_worker *w = c->stmt->worker;
	struct gw_snapshot *early = gw_snapshot_new(c->arena, w);

	gw_snapshot_fix(early, early->created);
	gw_hold_keep_now(w, &early->kept);
	gw_stmt_saw(c->stmt, gw_clock_now(gw_peers_clock(w->peers), now_us(c)));
	TRY(take_snapshot(c, &c->snapshot));
	c->snapshot->kept.since_us = 0;
	gw_snapshot_unref(early);
	return NULL;
}

/* ---- batches of keys ---- */

static struct err *
read_keys(struct gw_node_copy *c)
{
	struct sql_get_req what = {.read = c->request.read};
	struct gw_snapshot *own = c->stmt->snapshot;
	struct err *e;

	if (!c->n_keys)
		return NULL;
	what.in_snapshot = true;
	c->stmt->snapshot = c->snapshot;
	gw_stmt_progress(c->stmt);
	e = c->source->ops->get(c->source, c->scratch, &what, c->keys,
	    c->n_keys, c->rows, c->found);
	c->stmt->snapshot = own;
	return e;
}

static struct err *
end_batch(struct gw_node_copy *c)
{
	c->n_keys = c->n_copies = 0;
	arena_reset(c->scratch);
	return gw_stmt_breathe(c->stmt, c->arena);
}

static void
add_key(struct gw_node_copy *c, struct str key)
{
	c->keys[c->n_keys++] = arena_str(c->scratch, key);
}

static void
add_copy(struct gw_node_copy *c, struct str new_key)
{
	if (new_key.len)
		c->copies[c->n_copies++] = arena_str(c->scratch, new_key);
}

static void
note_missing(void *arg, struct str key, struct str new_key)
{
	struct gw_node_copy *c = arg;
	struct missing *m = NEW(c->missing_arena, struct missing);

	m->new_key = arena_str(c->missing_arena, new_key);
	map_put(c->missing, key, m);
}

static void
reset_missing(struct gw_node_copy *c, bool tolerant)
{
	arena_reset(c->missing_arena);
	c->missing = map_new(c->missing_arena);
	gw_copier_tolerate(c->copier, tolerant ? note_missing : NULL, c);
}

/* Removes c->copies, and copies the rows c->keys. */
static struct err *
copy_batch(struct gw_node_copy *c)
{
	TRY(gw_copy_remove(c->copier, c->copies, c->n_copies));
	TRY(read_keys(c));
	for (uint32_t i = 0; i < c->n_keys; i++)
		if (c->found[i])
			TRY(gw_copy_row(c->copier, &c->rows[i]));
	return end_batch(c);
}

static struct err *
each_batch(struct gw_node_copy *c, struct sql_store *keys,
    struct err *(*take)(struct gw_node_copy *c))
{
	struct sql_reader *reader = sql_reader_new(keys);
	struct str key;

	do {
		TRY(sql_reader_bytes(reader, &key));
		if (key.p)
			add_key(c, key);
		if (c->n_keys == GW_REWRITE_LOOKUP || !key.p)
			TRY(take(c));
	} while (key.p);
	return NULL;
}

/* ---- the first pass ---- */

static struct err *
accept(void *arg, struct arena *a, struct gw_unit *u,
    const struct cl_task_paged *page)
{
	struct gw_node_copy *c = arg;
	struct cur in = cur_of(page->output);

	(void)u;
	in.bad |= cur_u8(&in) != CL_REWRITTEN_FORMAT;
	c->copied += cur_varint(&in);
	c->presumed += cur_varint(&in);
	while (cur_ok(&in) && in.left) {
		struct str key = cur_lenstr(&in), new_key = cur_lenstr(&in);

		if (!cur_ok(&in))
			break;
		add_key(c, key);
		add_copy(c, new_key);
		if (c->n_keys == GW_REWRITE_LOOKUP || !in.left)
			TRY(copy_batch(c));
	}
	return cur_ok(&in) ? NULL
			   : ERR(a, ERRCODE_PROTOCOL_VIOLATION,
				 "a node sent a malformed page of a rewrite");
}

/* A repeated page cannot tell its own copy of a row from that of an equal row
 * with another key. The new table then has fewer rows than the pages report. */
static struct err *
check_presumed(struct gw_node_copy *c, const struct cl_table *to)
{
	const struct sql_scan_req all = {.table = to, .count_only = true};
	uint64_t rows;

	if (!c->presumed || mutate("rewrite_presumes_rows"))
		return NULL;
	TRY(c->source->ops->scan_count(c->source, c->arena, &all, &rows));
	return rows == c->copied + (uint64_t)gw_copier_rows(c->copier)
		   ? NULL
		   : gw_converter_duplicate(c->converter, c->arena, NULL);
}

static struct err *
copy_pages(struct gw_node_copy *c, const struct gw_node_copy_def *def)
{
	const struct gw_phase_def pages = {.name = "copying rows",
	    .kind = CL_PAGE_REWRITE,
	    .args = def->conversion,
	    .urgent = !def->online,
	    .arg = c,
	    .accept = accept};
	struct gw_phase *phase = gw_phase_new(c->task, c->arena, &pages);
	struct err *e;

	gw_phase_add_rows(phase, &(struct gw_raw_request){c->table,
				     .until = c->snapshot->kept.stamp});
	e = gw_phase_run(phase);
	/* A page declines a row that fails, so this is about one of the tables.
	 */
	if (e && err_is(e, ERRCODE_UNDEFINED_TABLE))
		c->task->stmt->stale = true;
	return e ? e : gw_copy_flush(c->copier);
}

typedef struct err *row_taker(
    struct gw_node_copy *c, const struct sql_row *row, void *arg);

static struct err *
take_rows(
    struct gw_node_copy *c, struct sql_scan *scan, row_taker *take, void *arg)
{
	for (;;) {
		struct sql_row row;
		bool more;

		arena_reset(c->scratch);
		TRY(c->source->ops->check(c->source, c->scratch));
		TRY(c->source->ops->scan_next(scan, c->scratch, &row, &more));
		if (!more)
			return NULL;
		TRY(take(c, &row, arg));
	}
}

static struct err *
scan_snapshot(struct gw_node_copy *c, struct sql_scan_req what, row_taker *take,
    void *arg)
{
	struct gw_snapshot *own = c->stmt->snapshot;
	struct sql_scan *scan;
	struct err *e;

	what.in_snapshot = true;
	c->stmt->snapshot = c->snapshot;
	gw_stmt_progress(c->stmt);
	if (!(e = c->source->ops->scan_open(
		  c->source, c->arena, &what, &scan))) {
		if ((e = take_rows(c, scan, take, arg)))
			e = err_copy(c->arena, e);
		c->source->ops->scan_close(scan);
	}
	c->stmt->snapshot = own;
	return e;
}

static struct err *
store_key(struct gw_node_copy *c, const struct sql_row *row, void *keys)
{
	(void)c;
	return sql_store_add_bytes(keys, row->key);
}

static struct err *
copy_counted(struct gw_node_copy *c)
{
	c->task->info.rows += c->n_keys;
	return copy_batch(c);
}

/* The conversion may run SQL with the statement's own snapshot. So no row is
 * converted while the scan is open. It goes in key order, since a sequence may
 * number the rows. */
static struct err *
copy_by_keys(struct gw_node_copy *c)
{
	const struct sql_scan_req all = {
	    .table = c->request.table, .ordered = true};
	struct sql_store *keys = sql_store_new(c->temp, c->arena, 1);

	TRY(scan_snapshot(c, all, store_key, keys));
	TRY(each_batch(c, keys, copy_counted));
	sql_store_free(keys);
	return NULL;
}

/* The copier's writes do not belong to the snapshot. */
static struct err *
copy_scanned(struct gw_node_copy *c, const struct sql_row *row, void *own)
{
	struct err *e;

	c->stmt->snapshot = own;
	e = gw_copy_row(c->copier, row);
	c->stmt->snapshot = c->snapshot;
	c->task->info.rows++;
	return e;
}

/* A conversion that nodes could do runs no SQL. */
static struct err *
copy_at_gateway(struct gw_node_copy *c)
{
	c->task->info.phase = STR("copying rows at the gateway");
	gw_copier_yield(c->copier, true);
	TRY(c->at_gateway ? copy_by_keys(c)
			  : scan_snapshot(c, c->request, copy_scanned,
				c->stmt->snapshot));
	TRY(gw_copy_flush(c->copier));
	gw_copier_yield(c->copier, false);
	return NULL;
}

struct err *
gw_node_copy_run(struct gw_task *task, struct gw_copier *copier,
    const struct gw_node_copy_def *def, struct gw_node_copy **out)
{
	struct arena *a = def->arena;
	struct gw_node_copy *c = *out = NEW(a, struct gw_node_copy);

	c->task = task;
	c->stmt = task->stmt;
	c->arena = a;
	c->scratch = arena_new(a, "rows");
	c->missing_arena = arena_new(a, "missing rows");
	c->copier = copier;
	c->converter = gw_copier_converter(copier);
	c->source = gw_source_new(a, c->stmt);
	c->temp = sql_temp_new(a, def->env);
	c->request = gw_converter_request(c->converter);
	c->table = (struct gw_raw_table){
	    c->request.table->id, c->request.table->placement};
	c->at_gateway = !def->conversion.len;
	c->begun_us = now_us(c);
	reset_missing(c, def->online);
	TRY(mutate("rewrite_holds_late") ? take_snapshot(c, &c->snapshot)
					 : take_first_snapshot(c));
	TRY(c->at_gateway || def->sorts ? copy_at_gateway(c)
					: copy_pages(c, def));
	return check_presumed(c, def->to);
}

/* ---- catching up ---- */

static struct err *
add_changed(const struct gw_raw_page *page, struct sql_store *keys)
{
	for (uint32_t i = 0; i < page->n_rows; i++) {
		struct str key = page->rows[i].key;

		if (!cl_key_is_chunk(key) &&
		    !(i && str_eq(key, page->rows[i - 1].key)))
			TRY(sql_store_add_bytes(
			    keys, str_skip(key, CL_KEY_PREFIX)));
	}
	return NULL;
}

/* Lists the keys that were written up to `until`. *keys is NULL if a row has
 * too many versions in that time. */
static struct err *
list_changed(struct gw_node_copy *c, cl_stamp until, struct sql_store **keys)
{
	const struct gw_raw_request what = {
	    c->table, until, .since = c->snapshot->kept.stamp};
	struct gw_raw_page page = {.status = GW_RAW_ROWS};
	struct gw_raw_scan *scan;
	struct err *e = NULL;

	*keys = sql_store_new(c->temp, c->arena, 1);
	TRY(gw_raw_open(c->stmt, c->arena, &what, &scan));
	while (!e && page.status == GW_RAW_ROWS)
		if (!(e = gw_raw_next(scan, c->arena, &page)))
			e = add_changed(&page, *keys);
	gw_raw_close(scan);
	TRY(e);
	if (page.status == GW_RAW_LOST)
		return err_detail(
		    ERR(c->arena, ERRCODE_SNAPSHOT_TOO_OLD, "snapshot too old"),
		    "The changes during the rewrite are unknown, because %s.",
		    page.why);
	if (page.status == GW_RAW_TOO_MANY) {
		sql_store_free(*keys);
		*keys = NULL;
	}
	return NULL;
}

/* The nodes' conversion is deterministic, so a row's old version leads to its
 * copy. */
static struct err *
remove_batch(struct gw_node_copy *c)
{
	TRY(read_keys(c));
	for (uint32_t i = 0; i < c->n_keys; i++) {
		struct missing *m = map_get(c->missing, c->keys[i]);
		struct str new_key = c->keys[i], value;

		if (m)
			m->changed = true;
		if (m || !c->found[i])
			continue;
		if (!c->at_gateway)
			TRY(gw_convert_row(
			    c->converter, &c->rows[i], &new_key, &value));
		add_copy(c, new_key);
	}
	TRY(gw_copy_remove(c->copier, c->copies, c->n_copies));
	return end_batch(c);
}

/* Removes what there is of the missing rows, and lists the unchanged ones. */
static struct err *
remove_missing(struct gw_node_copy *c, struct sql_store *keys)
{
	struct str key;
	void *v;

	for (size_t at = 0; map_next(c->missing, &at, &key, &v);) {
		const struct missing *m = v;

		if (!m->changed && !mutate("rewrite_forgets_missing"))
			TRY(sql_store_add_bytes(keys, key));
		add_copy(c, m->new_key);
		if (c->n_copies == GW_REWRITE_LOOKUP)
			TRY(copy_batch(c));
	}
	return copy_batch(c);
}

static struct err *
advance(struct gw_node_copy *c, struct sql_store *changed, cl_stamp to,
    bool tolerant)
{
	struct sql_store *unchanged = sql_store_new(c->temp, c->arena, 1);

	TRY(each_batch(c, changed, remove_batch));
	TRY(remove_missing(c, unchanged));
	gw_snapshot_unref(c->snapshot);
	c->snapshot = gw_snapshot_new(c->arena, c->stmt->worker);
	gw_snapshot_fix(c->snapshot, to);
	/* The timestamp may be old by now, so no renewal may leave it out. */
	c->snapshot->kept.since_us = 0;
	reset_missing(c, tolerant);
	TRY(each_batch(c, unchanged, copy_batch));
	TRY(each_batch(c, changed, copy_batch));
	sql_store_free(unchanged);
	sql_store_free(changed);
	return gw_copy_flush(c->copier);
}

/* One page must hold all versions of a row, so this may take several steps. */
static struct err *
catch_up(struct gw_node_copy *c, bool last)
{
	struct gw_snapshot *target;
	cl_stamp end, step;

	TRY(take_snapshot(c, &target));
	end = target->kept.stamp;
	step = end - c->snapshot->kept.stamp;
	for (cl_stamp to = 0; to != end;) {
		cl_stamp from = c->snapshot->kept.stamp;
		struct sql_store *changed;

		to = step < end - from ? from + step : end;
		TRY(list_changed(c, to, &changed));
		step = changed ? 2 * (to - from) : (to - from + 1) / 2;
		if (changed)
			TRY(advance(c, changed, to, !last || to != end));
		else
			to = 0;
	}
	gw_snapshot_unref(target);
	return NULL;
}

struct err *
gw_node_copy_approach(struct gw_node_copy *c)
{
	uint64_t before_us = UINT64_MAX, pass_us = now_us(c) - c->begun_us;

	c->task->info.phase = STR("catching up");
	while (pass_us > SHORT_PASS_US && pass_us < before_us / 4 * 3) {
		before_us = pass_us;
		c->begun_us = now_us(c);
		TRY(catch_up(c, false));
		pass_us = now_us(c) - c->begun_us;
	}
	return NULL;
}

struct err *
gw_node_copy_finish(struct gw_node_copy *c)
{
	c->task->info.phase = STR("catching up, writers wait");
	return catch_up(c, true);
}
