/* Copies the rows of a table rewrite at the gateway: those that rewrite_nodes.c
 * passes on, or all rows of a table that it cannot take.
 *
 * No other session sees the new table, so rows and index entries are written
 * directly, in batches of single-group proposals.  The condition that a key is
 * absent finds duplicates.  The rows are sorted by slot and new key, and their
 * entries separately.  A *window* has the outcomes of the rows until both sorts
 * are empty.
 *
 * If an old row does not lead to the key of its copy, rewrite_nodes.c cannot
 * catch up.  The online pass then logs the key and timestamp of each old row in
 * key order, and the catch-up merges that log with a scan of the keys.  It
 * first removes the copy of each row that differs and only then copies the
 * current rows, so that a duplicate which it finds is a real one. */
#include "base/arena_evict.h"
#include "base/mutate.h"
#include "cluster/row.h"
#include "expr/large.h"
#include "expr/level.h"
#include "expr/table.h"
#include "gateway/commands/index/index_create.h"
#include "gateway/commands/table/rewrite_int.h"
#include "gateway/kv/load_batch.h"
#include "gateway/kv/load_sort.h"
#include "gateway/kv/source.h"
#include "gateway/kv/source_int.h"
#include "gateway/task/pause.h"
#include "gateway/txn/overlay_source.h"
#include "gateway/txn/temp.h"
#include "gateway/worker/worker.h"
#include "sql/access/usage.h"
#include "sql/exec/spill/store.h"

/* After so many rows that cannot be copied the statement will most likely
 * fail, and the online pass stops. */
#define FAILURES_MAX     1000u
#define LOOKUP_ROWS      GW_REWRITE_LOOKUP
#define SORTED_VALUE_MAX (64u << 10)
#define RESIDENT_ROWS    131072u /* of a window on disk */

/* A record of the log. */
struct copied {
	struct str key;     /* in the old table; p NULL: the log has ended */
	cl_stamp stamp;     /* 0: the row is not, or not completely, copied */
	struct str new_key; /* empty: nothing of it was written */
};

/* A row of the window. */
struct converted {
	struct copied record;
	struct converted *next; /* in the order of the scan */
};

/* The tag of a sorted row or entry. */
struct origin {
	struct copied *row;
	const struct cl_table *table;
	/* The value of a large row stays in the window, to save copies. */
	const struct str *large;
};

struct gw_copier {
	struct gw_task *task;
	const struct gw_rewrite *rewrite;
	struct gw_stmt *stmt;
	struct arena *arena;
	const struct sql_env *env;
	struct sql_source *source, *target;
	const struct cl_table *to;
	struct gw_converter *converter;
	struct sql_scan_req request;
	bool online; /* a row that fails is logged and is no error */
	void (*missing)(void *arg, struct str key, struct str new_key);
	void *missing_arg;
	int64_t n_rows;
	bool yields, sorts_all;
	uint64_t working_since_us;

	uint32_t *columns; /* the ids of all columns of `to` */

	struct arena *window;
	struct spill room; /* of the window */
	struct converted *first, **end;
	size_t large_bytes;
	uint32_t visits; /* of its rows */
	struct gw_load_sort *new_rows, *entries;
	uint32_t n_slots;

	struct arena *batch;
	struct sql_write *writes;
	struct copied **rows; /* the owner of each insertion */
	uint32_t n_writes, writes_cap, rows_cap;
	size_t batch_bytes; /* of its large rows */
	/* Its *plain* rows, which are sent as they were converted. */
	struct gw_load_batch plain;
	struct copied **plain_rows;
	uint32_t plain_rows_cap;
	size_t
	    plain_max; /* the bytes of such a row's value; 0: there are none */

	struct sql_temp *temp;
	struct sql_store *log;
	uint64_t digest; /* of the versions in the log */
	uint32_t failures;
};

static void
reset_batch(struct gw_copier *c)
{
	arena_reset(c->batch);
	c->rows = NULL;
	c->writes = NULL;
	c->batch_bytes = 0;
	c->rows_cap = c->n_writes = c->writes_cap = 0;
	c->plain = (struct gw_load_batch){.rows = NULL};
	c->plain_rows = NULL;
	c->plain_rows_cap = 0;
}

static void
reset_window(struct gw_copier *c)
{
	arena_reset(c->window);
	c->room = gw_load_sort_room(c->stmt);
	arena_spill(c->window, &c->room);
	c->large_bytes = 0;
	c->first = NULL;
	c->end = &c->first;
}

/* The target applies each call by itself. It takes the rows that need chunks,
 * an xmin, or the session's temporary storage. */
static void
open_target(struct gw_copier *c)
{
	const struct gw_overlay_rules rules = {
	    .applied = GW_BATCH_BY_BATCH, .validate = true};
	struct gw_stmt *s = c->stmt;
	struct arena *a = c->arena;
	const struct cl_table *t =
	    cl_catalog_table(c->env->catalog, c->rewrite->id);

	c->to = t;
	c->target = gw_temp_source(a, s,
	    gw_overlay_source_new(a, s,
		gw_overlay_new(a, &s->worker->conf->spill), &rules, c->env),
	    c->env);
	c->plain_max =
	    ex_large_target(t) < s->row_max ? ex_large_target(t) : s->row_max;
	if (s->ops->stores_xmin || cl_id_is_temp(t->id) || t->open ||
	    t->series.window_us)
		c->plain_max = 0;
}

struct err *
gw_copier_new(struct gw_task *task, const struct gw_rewrite *r,
    const struct sql_env *env, struct sql_source *source,
    struct gw_copier **out)
{
	struct gw_stmt *s = task->stmt;
	struct arena *a = r->arena;
	struct gw_copier *c = *out = NEW(a, struct gw_copier);
	const struct cl_placement *p;

	*c = (struct gw_copier){.task = task,
	    .rewrite = r,
	    .stmt = s,
	    .arena = a,
	    .env = env,
	    .source = source,
	    .window = arena_new(a, "rewritten rows"),
	    .new_rows = gw_load_sort_new(a, s, sizeof(struct origin)),
	    .entries = gw_load_sort_new(a, s, sizeof(struct origin)),
	    .batch = arena_new(a, "batch"),
	    .temp = sql_temp_new(a, env)};
	open_target(c);
	p = cl_catalog_placement(env->catalog, c->to->placement);
	c->n_slots = p && !p->ranged ? p->n_slots : 1;
	c->columns = NEW_N(a, uint32_t, c->to->n_columns);
	for (uint32_t i = 0; i < c->to->n_columns; i++)
		c->columns[i] = c->to->columns[i].id;
	reset_window(c);
	TRY(gw_converter_new(r, a, env, c->target, &c->converter));
	c->request = gw_converter_request(c->converter);
	return r->added ? gw_computed_try(a, env, r->bound, r->added->index)
			: NULL;
}

struct err *
gw_copier_reopen(struct gw_copier *c)
{
	ASSERT(!c->first);
	open_target(c);
	return gw_converter_reopen(c->converter, c->arena);
}

struct gw_converter *
gw_copier_converter(const struct gw_copier *c)
{
	return c->converter;
}

int64_t
gw_copier_rows(const struct gw_copier *c)
{
	return c->n_rows;
}

void
gw_copier_tolerate(struct gw_copier *c,
    void (*missing)(void *arg, struct str key, struct str new_key), void *arg)
{
	c->missing = missing;
	c->missing_arg = arg;
	c->failures = 0;
}

void
gw_copier_yield(struct gw_copier *c, bool yields)
{
	c->yields = yields;
}

void
gw_copier_sort_all(struct gw_copier *c)
{
	c->sorts_all = true;
}

static struct err *
yield(struct gw_copier *c)
{
	return c->yields
		   ? gw_task_pause(c->task, c->arena, &c->working_since_us)
		   : NULL;
}

/* Counts a row that cannot be copied, and returns whether that is no error. */
static bool
tolerates(struct gw_copier *c)
{
	c->failures++;
	return c->online || (c->missing && c->failures <= FAILURES_MAX);
}

/* ---- the log ---- */

static struct err *
log_row(struct gw_copier *c, struct buf *b, const struct copied *row)
{
	b->len = 0;
	buf_lenstr(b, row->key);
	buf_varint(b, row->stamp);
	buf_lenstr(b, row->new_key);
	c->digest += cl_row_digest(row->key, 0, row->stamp);
	return sql_store_add_bytes(c->log, buf_view(b));
}

static struct err *
log_next(struct gw_copier *c, struct sql_reader *log, struct copied *row)
{
	struct str bytes;
	struct cur in;

	*row = (struct copied){.stamp = 0};
	TRY(sql_reader_bytes(log, &bytes));
	if (!bytes.p)
		return NULL;
	in = cur_of(bytes);
	row->key = cur_lenstr(&in);
	row->stamp = cur_varint(&in);
	row->new_key = cur_lenstr(&in);
	return cur_ok(&in) ? NULL : sql_temp_corrupt(c->temp);
}

/* ---- writing a batch ---- */

static struct err *
write_target(struct gw_copier *c, struct sql_write *w, uint32_t n)
{
	return n ? gw_load_error(c->stmt, c->batch,
		       c->target->ops->write(c->target, c->batch, w, n))
		 : NULL;
}

static struct err *
duplicate(struct gw_copier *c, const struct sql_write *w, struct copied *row)
{
	row->stamp = 0;
	return tolerates(c) && !mutate("rewrite_fails_early")
		   ? NULL
		   : gw_converter_duplicate(c->converter, c->batch, w);
}

/* Only a row that is in the new table gets entries, so that each entry can be
 * found again from its row. */
static struct err *
add_entries(struct gw_copier *c, const struct sql_write *w, struct copied *row,
    struct sql_writes *entries, struct buf *packed)
{
	entries->n = 0;
	TRY(gw_convert_entries(
	    c->converter, c->batch, w->key, w->vals, entries));
	if (c->rewrite->open_checks)
		TRY(gw_rewrite_defer(
		    c->rewrite, c->batch, row->key, w->key, entries));
	for (uint32_t i = 0; i < entries->n; i++) {
		const struct sql_write *e = &entries->items[i];

		packed->len = 0;
		sql_row_pack(packed, e->vals, e->table->n_columns);
		TRY(gw_load_sort_add(c->entries, e->table->id, e->key,
		    buf_view(packed), &(struct origin){row, e->table, NULL}));
	}
	return NULL;
}

static struct err *
take_result(struct gw_copier *c, const struct sql_write *w, struct copied *row,
    struct sql_writes *entries, struct buf *packed)
{
	if (w->result != SQL_WRITE_DONE) {
		if (w->table == c->to)
			row->new_key = STR_NONE;
		return duplicate(c, w, row);
	}
	if (w->table != c->to)
		return NULL;
	c->n_rows++;
	return add_entries(c, w, row, entries, packed);
}

/* A plain row is decoded only for its entries, its checks or an error. */
static struct err *
write_plain(struct gw_copier *c, struct sql_writes *entries, struct buf *packed)
{
	const struct cl_table *t = c->to;
	struct val *vals = NEW_N(c->batch, struct val, t->n_columns);
	bool decodes =
	    c->rewrite->open_checks || gw_converter_has_entries(c->converter);

	TRY(gw_load_batch_send(&c->plain, c->stmt, c->batch));
	for (uint32_t i = 0; i < c->plain.n; i++) {
		const struct gw_batch_row *x = &c->plain.rows[i];
		bool applied = x->state == GW_ROW_APPLIED;

		if (applied && !decodes) {
			c->n_rows++;
			continue;
		}
		TRY(ex_table_read_stored(c->batch, t, x->pk, x->value,
		    c->columns, t->n_columns, vals));
		TRY(take_result(c,
		    &(struct sql_write){.kind = SQL_INSERT,
			.table = t,
			.key = x->pk,
			.vals = vals,
			.result = applied ? SQL_WRITE_DONE : SQL_WRITE_EXISTS},
		    c->plain_rows[i], entries, packed));
	}
	return NULL;
}

/* A batch has either rows or entries. */
static struct err *
write_batch(struct gw_copier *c)
{
	struct sql_writes entries = {.items = NULL};
	struct buf packed;

	buf_init(&packed, c->batch);
	if (c->plain.n)
		TRY(write_plain(c, &entries, &packed));
	TRY(write_target(c, c->writes, c->n_writes));
	for (uint32_t i = 0; i < c->n_writes; i++)
		TRY(take_result(
		    c, &c->writes[i], c->rows[i], &entries, &packed));
	reset_batch(c);
	TRY(yield(c));
	return arena_check(c->batch);
}

static bool
is_plain(const struct gw_copier *c, const struct cl_table *t, struct str key,
    struct str value)
{
	return t == c->to && value.len && value.len <= c->plain_max &&
	       CL_KEY_PREFIX + key.len <= CL_KEY_MAX;
}

static void
add_plain(
    struct gw_copier *c, struct copied *row, struct str key, struct str value)
{
	c->plain_rows = arena_more(c->batch, c->plain_rows, c->plain.n,
	    &c->plain_rows_cap, sizeof(struct copied *));
	c->plain_rows[c->plain.n] = row;
	gw_load_batch_add(&c->plain, c->batch, c->to, arena_str(c->batch, key),
	    arena_str(c->batch, value));
	sql_count_write(c->target, key.len + value.len);
}

static struct err *
add_insertion(struct gw_copier *c, const struct origin *o, struct str key,
    struct str value)
{
	const struct cl_table *t = o->table;
	struct val *vals = NEW_N(c->batch, struct val, t->n_columns);
	uint32_t n = c->n_writes++;

	key = arena_str(c->batch, key);
	value = o->large ? *o->large : arena_str(c->batch, value);
	c->batch_bytes += o->large ? value.len : 0;
	c->rows = arena_more(
	    c->batch, c->rows, n, &c->rows_cap, sizeof(struct copied *));
	c->writes = arena_more(
	    c->batch, c->writes, n, &c->writes_cap, sizeof *c->writes);
	c->rows[n] = o->row;
	c->writes[n] = (struct sql_write){
	    .kind = SQL_INSERT, .table = t, .key = key, .vals = vals};
	if (t == c->to)
		return ex_table_read_stored(
		    c->batch, t, key, value, c->columns, t->n_columns, vals);
	return sql_row_unpack(value, vals, t->n_columns)
		   ? NULL
		   : sql_temp_corrupt(c->temp);
}

/* ---- the sorts and the window ---- */

/* Writes the next batch of a sort. */
static struct err *
write_sorted(struct gw_copier *c, struct gw_load_sort *sort)
{
	do {
		struct str key, value;
		struct origin o;

		TRY(gw_load_sort_next(sort, &key, &value, &o));
		if (!key.p)
			break;
		if (is_plain(c, o.table, key, value))
			add_plain(c, o.row, key, value);
		else
			TRY(add_insertion(c, &o, key, value));
	} while (arena_bytes(c->batch) + c->batch_bytes <
		 c->stmt->worker->conf->insert_batch);
	TRY(write_batch(c));
	return gw_stmt_breathe(c->stmt, c->batch);
}

static struct err *
write_entries(struct gw_copier *c)
{
	while (gw_load_sort_count(c->entries))
		TRY(write_sorted(c, c->entries));
	return NULL;
}

static struct err *
write_rows(struct gw_copier *c)
{
	while (gw_load_sort_count(c->new_rows)) {
		TRY(write_sorted(c, c->new_rows));
		if (gw_load_sort_lacks_room(c->entries))
			TRY(write_entries(c));
	}
	return NULL;
}

static struct err *
visit_row(struct gw_copier *c)
{
	if (++c->visits % RESIDENT_ROWS == 0)
		arena_evict(c->window);
	return c->visits % LOOKUP_ROWS ? NULL
				       : gw_stmt_breathe(c->stmt, c->arena);
}

struct err *
gw_copy_flush(struct gw_copier *c)
{
	struct buf record;

	TRY(write_rows(c));
	TRY(write_entries(c));
	buf_init(&record, c->window);
	for (struct converted *row = c->first; row; row = row->next) {
		if (c->online)
			TRY(log_row(c, &record, &row->record));
		else if (c->missing && !row->record.stamp)
			c->missing(c->missing_arg, row->record.key,
			    row->record.new_key);
		TRY(visit_row(c));
	}
	reset_window(c);
	return NULL;
}

static struct err *
add_row(struct gw_copier *c, const struct sql_row *old)
{
	struct converted *row = NEW(c->window, struct converted);
	struct str key = STR_NONE, value = STR_NONE;
	struct err *e = gw_convert_row(c->converter, old, &key, &value);
	struct origin o = {&row->record, c->to, NULL};

	*c->end = row;
	c->end = &row->next;
	row->record.key = arena_str(c->window, old->key);
	if (e)
		return tolerates(c) ? NULL : e;
	row->record.stamp = old->stamp;
	row->record.new_key = arena_str(c->window, key);
	if (value.len <= c->plain_max && ex_has_level(CL_FEATURE_ROW_CHECKSUMS))
		cl_row_sign(value);
	if (value.len > SORTED_VALUE_MAX) {
		value = arena_str(c->window, value);
		o.large = arena_dup(c->window, &value, sizeof value);
		c->large_bytes += value.len;
	}
	return gw_load_sort_add(c->new_rows,
	    c->n_slots > 1 && !c->to->ordered
		? ex_table_slot(c->to, c->n_slots, key)
		: 0,
	    key, o.large ? STR_NONE : value, &o);
}

/* A window that cannot spill stays small. */
static bool
is_full(const struct gw_copier *c)
{
	const struct gw_conf *conf = c->stmt->worker->conf;
	size_t memory =
	    conf->spill.memory ? conf->spill.memory / 2 : conf->insert_batch;

	return arena_bytes(c->window) >= memory ||
	       c->large_bytes >= GW_ROUND_BATCHES * conf->insert_batch;
}

/* Scattered entries of ordered rows wait for several rounds of those. */
struct err *
gw_copy_row(struct gw_copier *c, const struct sql_row *old)
{
	TRY(add_row(c, old));
	TRY(visit_row(c));
	if (is_full(c))
		return gw_copy_flush(c);
	if (c->sorts_all ? !gw_load_sort_lacks_room(c->new_rows)
			 : !gw_load_sort_is_full(c->new_rows))
		return yield(c);
	TRY(write_rows(c));
	return !gw_load_sort_count(c->entries) ||
		       gw_load_sort_is_full(c->entries)
		   ? gw_copy_flush(c)
		   : NULL;
}

/* ---- a whole pass ---- */

static struct err *
copy_scan(struct gw_copier *c, struct sql_scan *scan, struct arena *scratch)
{
	const struct sql_source_ops *ops = c->source->ops;

	while (c->failures < FAILURES_MAX) {
		struct sql_row row;
		bool more;

		arena_reset(scratch);
		TRY(ops->check(c->source, scratch));
		TRY(ops->scan_next(scan, scratch, &row, &more));
		if (!more)
			break;
		TRY(gw_copy_row(c, &row));
		c->task->info.rows++;
	}
	return gw_copy_flush(c);
}

typedef struct err *scanner(
    struct gw_copier *c, struct sql_scan *scan, struct arena *scratch);

static struct err *
with_scan(struct gw_copier *c, const struct sql_scan_req *what, scanner *run)
{
	struct arena *own = arena_new(c->arena, "scan");
	struct sql_scan *scan;
	struct err *e = c->source->ops->scan_open(c->source, own, what, &scan);
	bool open = !e;

	if (open)
		e = run(c, scan, arena_new(own, "row"));
	if (e)
		e = err_copy(c->arena, e);
	if (open)
		c->source->ops->scan_close(scan);
	arena_free(own);
	return e;
}

struct err *
gw_copy_all(struct gw_copier *c)
{
	return with_scan(c, &c->request, copy_scan);
}

struct err *
gw_copy_online(struct gw_copier *c)
{
	c->log = sql_store_new(c->temp, c->arena, 1);
	c->online = c->yields = true;
	return gw_copy_all(c);
}

/* ---- removing outdated copies ---- */

struct lookup {
	struct str keys[LOOKUP_ROWS];
	struct sql_row rows[LOOKUP_ROWS];
	bool found[LOOKUP_ROWS];
	uint32_t n;
};

static void
add_deletion(
    struct gw_copier *c, const struct cl_table *t, const struct sql_row *row)
{
	c->writes = arena_more(c->batch, c->writes, c->n_writes, &c->writes_cap,
	    sizeof *c->writes);
	c->writes[c->n_writes++] = (struct sql_write){.kind = SQL_DELETE,
	    .table = t,
	    .key = row->key,
	    .stamp = row->stamp};
}

/* Deletes the entries of one index that name these rows.  If a value was a
 * duplicate, its entry names another row and stays. */
static struct err *
remove_entries(struct gw_copier *c, const struct cl_table *index,
    const struct sql_writes *entries, const struct str *owners)
{
	uint32_t column = index->n_columns, n = 0;
	const struct sql_get_req what = {
	    .table = index, .columns = &column, .n_columns = 1};
	struct str *keys = NEW_N(c->batch, struct str, entries->n);
	struct str *wanted = NEW_N(c->batch, struct str, entries->n);
	struct sql_row *rows = NEW_N(c->batch, struct sql_row, entries->n);
	bool *found = NEW_N(c->batch, bool, entries->n);

	for (uint32_t i = 0; i < entries->n; i++)
		if (entries->items[i].table == index) {
			keys[n] = entries->items[i].key;
			wanted[n++] = owners[i];
		}
	TRY(c->target->ops->get(
	    c->target, c->batch, &what, keys, n, rows, found));
	for (uint32_t i = 0; i < n; i++)
		if (found[i] && str_eq(rows[i].vals[0].u.s, wanted[i]))
			add_deletion(c, index, &rows[i]);
	return NULL;
}

static struct err *
remove_all_entries(struct gw_copier *c, const struct lookup *l)
{
	struct sql_writes entries = {.items = NULL};
	struct map *done = map_new(c->batch);
	struct str *owners = NULL;
	uint32_t n = 0, cap = 0;

	for (uint32_t i = 0; i < l->n; i++) {
		TRY(gw_convert_entries(c->converter, c->batch, l->keys[i],
		    l->rows[i].stored, &entries));
		while (n < entries.n) {
			owners = arena_more(
			    c->batch, owners, n, &cap, sizeof *owners);
			owners[n++] = l->keys[i];
		}
	}
	for (uint32_t i = 0; i < entries.n; i++) {
		const struct cl_table *index = entries.items[i].table;

		if (map_get(done, MAP_KEY(&index->id)))
			continue;
		map_put(done, MAP_KEY(&index->id), c);
		TRY(remove_entries(c, index, &entries, owners));
	}
	return NULL;
}

/* Deletes the rows of the new table that have these keys, with their entries.
 */
static struct err *
remove_copies(struct gw_copier *c, struct lookup *l)
{
	const struct sql_get_req what = {.table = c->to,
	    .columns = c->columns,
	    .n_columns = c->to->n_columns};

	if (!l->n)
		return NULL;
	TRY(c->target->ops->get(
	    c->target, c->batch, &what, l->keys, l->n, l->rows, l->found));
	for (uint32_t i = 0; i < l->n; i++) {
		if (!l->found[i])
			return ERR(c->batch, ERRCODE_SERIALIZATION_FAILURE,
			    "the copy of table \"%.*s\" was changed while the "
			    "statement ran",
			    STR_FMT(c->to->name));
		add_deletion(c, c->to, &l->rows[i]);
	}
	if (!mutate("rewrite_keeps_entries"))
		TRY(remove_all_entries(c, l));
	TRY(write_target(c, c->writes, c->n_writes));
	c->n_rows -= l->n;
	l->n = 0;
	reset_batch(c);
	return NULL;
}

struct err *
gw_copy_remove(struct gw_copier *c, const struct str *new_keys, uint32_t n)
{
	struct arena *a = arena_new(c->arena, "copies");
	struct lookup *l = NEW(a, struct lookup);

	for (; l->n < n; l->n++)
		l->keys[l->n] = new_keys[l->n];
	TRY(remove_copies(c, l));
	arena_free(a);
	return NULL;
}

/* ---- the catch-up ---- */

static struct err *
outdate(struct gw_copier *c, struct lookup *l, const struct copied *row)
{
	if (row->new_key.len)
		l->keys[l->n++] = arena_str(c->batch, row->new_key);
	return l->n == LOOKUP_ROWS ? remove_copies(c, l) : NULL;
}

/* Removes the copies that are outdated, and replaces the log by the keys of the
 * rows that have no copy then. */
static struct err *
compare_scan(struct gw_copier *c, struct sql_scan *scan, struct arena *scratch)
{
	const struct sql_source_ops *ops = c->source->ops;
	struct sql_store *missing = sql_store_new(c->temp, c->arena, 1);
	struct sql_reader *log = sql_reader_new(c->log);
	struct lookup *l = NEW(c->arena, struct lookup);
	struct copied next;
	bool more = true;

	TRY(log_next(c, log, &next));
	while (more) {
		struct sql_row row;
		bool current = false;

		arena_reset(scratch);
		TRY(ops->scan_next(scan, scratch, &row, &more));
		while (
		    next.key.p && (!more || str_cmp(next.key, row.key) <= 0)) {
			current = more && str_eq(next.key, row.key) &&
				  (next.stamp == row.stamp ||
				      mutate("rewrite_ignores_stamps"));
			if (!current)
				TRY(outdate(c, l, &next));
			TRY(log_next(c, log, &next));
		}
		TRY(ops->check(c->source, scratch));
		if (more && !current)
			TRY(sql_store_add_bytes(missing, row.key));
	}
	sql_store_free(c->log);
	c->log = missing;
	return remove_copies(c, l);
}

static struct err *
copy_keys(struct gw_copier *c, struct arena *scratch, struct lookup *l)
{
	const struct sql_get_req what = {.read = c->request.read};

	TRY(c->source->ops->get(
	    c->source, scratch, &what, l->keys, l->n, l->rows, l->found));
	for (uint32_t i = 0; i < l->n; i++)
		if (l->found[i])
			TRY(gw_copy_row(c, &l->rows[i]));
	l->n = 0;
	return NULL;
}

static struct err *
copy_missing(struct gw_copier *c)
{
	struct arena *scratch = arena_new(c->arena, "rows");
	struct sql_reader *keys = sql_reader_new(c->log);
	struct lookup *l = NEW(c->arena, struct lookup);
	struct str key;

	do {
		TRY(sql_reader_bytes(keys, &key));
		if (key.p)
			l->keys[l->n++] = arena_str(scratch, key);
		if (l->n == LOOKUP_ROWS || (l->n && !key.p)) {
			TRY(copy_keys(c, scratch, l));
			arena_reset(scratch);
		}
	} while (key.p);
	return gw_copy_flush(c);
}

struct err *
gw_copy_catch_up(struct gw_copier *c)
{
	struct sql_scan_req keys = {.table = c->request.table};
	uint64_t digest;

	c->online = c->yields = false;
	/* The nodes compute the digest, so an idle table is not sent again. */
	if (!c->failures) {
		TRY(gw_scan_digest(gw_source_new(c->arena, c->stmt), c->arena,
		    &keys, &digest));
		if (digest == c->digest)
			return NULL;
	}
	keys.ordered = true;
	TRY(with_scan(c, &keys, compare_scan));
	return copy_missing(c);
}
