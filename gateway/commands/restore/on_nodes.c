#include "gateway/commands/restore/on_nodes.h"

#include "base/log.h"
#include "base/log_text.h"
#include "base/mutate.h"
#include "cluster/backup/excerpt.h"
#include "cluster/chunk.h"
#include "expr/pushdown/import.h"
#include "gateway/kv/source.h"
#include "gateway/schema/pending.h"
#include "gateway/task/phase.h"
#include "gateway/worker/worker.h"
#include "sql/exec/spill/store.h"

/* The gateway reads a smaller table faster than it could hand it out. */
#define SMALL_BYTES (1u << 20)
/* Errors of the store in a row, after which a node gets no more pieces. */
#define STRIKES_MAX 3u
#define LOOKUP_KEYS 16u /* of large rows, at once */
#define LOGGED_MAX  300u

struct table {
	struct gw_importer *importer;
	uint32_t from;
	struct ex_import import; /* without a table, the rows are converted */
	uint64_t *rows, bytes;
	bool for_nodes;
	struct sql_store *postponed; /* primary keys; may be NULL */
};

/* A piece that the nodes were given, or that a predecessor has loaded. */
struct piece {
	struct table *table;
	uint64_t rows; /* of its accepted pages */
	uint32_t number;
	bool done;
	bool
	    returned; /* some of its rows or keys are in the gateway's memory */
};

struct gw_importer {
	struct gw_restore *r;
	struct gw_stmt *stmt;
	struct arena *arena, *scratch;
	struct gw_input_pass *pass;
	struct gw_writer *writer;
	struct sql_temp *temp;
	struct map *tables; /* by id in the backup */
	struct map *pieces; /* by address of their struct cl_piece */

	struct gw_phase_def def;
	struct gw_phase *phase;
	struct map *strikes; /* by node that has served a page */
	bool abandoned;      /* too few nodes can read the files */
	bool advanced;       /* a piece was loaded since the last checkpoint */
	uint32_t passed; /* the gateway has read all pieces before this one */
};

/* ---- tables ---- */

static struct err *
put(void *arg, const struct cl_table *to, struct str pk, struct str value)
{
	const struct table *t = arg;

	return gw_writer_put(t->importer->writer, to, pk, value);
}

static struct err *
postpone(void *arg, struct str pk)
{
	struct table *t = arg;
	struct gw_importer *x = t->importer;

	if (!t->postponed)
		t->postponed = sql_store_new(x->temp, x->arena, 1);
	return sql_store_add_bytes(t->postponed, pk);
}

struct gw_importer *
gw_importer_new(
    struct gw_restore *r, struct gw_input_pass *pass, struct gw_writer *writer)
{
	struct arena *a = r->arena;
	struct gw_importer *x = NEW(a, struct gw_importer);

	*x = (struct gw_importer){.r = r,
	    .stmt = &r->portal->stmt,
	    .arena = a,
	    .scratch = arena_new(a, "imported row"),
	    .pass = pass,
	    .writer = writer,
	    .temp = sql_temp_new(a, &r->portal->env),
	    .tables = map_new(a),
	    .pieces = map_new(a),
	    .strikes = map_new(a)};
	return x;
}

struct err *
gw_importer_add(struct gw_importer *x, uint32_t from, const struct cl_table *to,
    uint64_t *rows)
{
	struct table *t = NEW(x->arena, struct table);

	*t = (struct table){.importer = x,
	    .from = from,
	    .import = {.put = put, .postpone = postpone, .arg = t}};
	t->rows = rows;
	map_put(x->tables, MAP_KEY(&from), t);
	return to ? ex_import_open(
			x->arena, x->r->portal->env.catalog, to, &t->import)
		  : NULL;
}

static struct table *
table_of(const struct gw_importer *x, uint32_t from)
{
	return map_get(x->tables, MAP_KEY(&from));
}

/* ---- checkpoints ---- */

static struct piece *
add_piece(struct gw_importer *x, const struct cl_piece *p, uint32_t number)
{
	struct piece *piece = NEW(x->arena, struct piece);
	uintptr_t address = (uintptr_t)p;

	*piece =
	    (struct piece){.table = table_of(x, p->table), .number = number};
	map_put(x->pieces, MAP_KEY(&address), piece);
	return piece;
}

static void
skip_loaded(struct gw_importer *x)
{
	const struct cl_piece *p;

	for (uint32_t i = 0; (p = cl_cut_piece(gw_input_cut(x->r->input), i));
	     i++) {
		const struct table *t = table_of(x, p->table);
		uint64_t rows = cl_key_is_chunk(p->first) ? 0 : p->rows;

		if (!t || !gw_restore_is_loaded(x->r, i))
			continue;
		add_piece(x, p, i)->done = true;
		*t->rows += rows;
		x->r->task->info.rows += rows;
	}
}

static void
note_loaded(struct gw_importer *x, uint32_t number)
{
	x->advanced |= !gw_restore_is_loaded(x->r, number);
	gw_restore_set_loaded(x->r, number);
}

/* The gateway reads the rows of its pieces in key order. */
static void
note_passed(struct gw_importer *x, struct str key)
{
	const struct cl_piece *p;

	for (; (p = cl_cut_piece(gw_input_cut(x->r->input), x->passed)) &&
	       cl_key_cmp(p->last, key) < 0;
	     x->passed++) {
		const struct table *t = table_of(x, p->table);

		if (t && !t->postponed &&
		    !gw_input_has_deferred(x->pass, t->from))
			note_loaded(x, x->passed);
	}
}

static struct err *
checkpoint(struct gw_importer *x, struct arena *a)
{
	if (!x->advanced || !x->r->stored || !gw_stored_is_due(x->r->stored))
		return NULL;
	x->advanced = false;
	TRY(gw_writer_flush(x->writer));
	return gw_restore_checkpoint(x->r, a);
}

/* ---- on the nodes ---- */

static bool
is_row_of(const struct table *t, struct str key, struct str value)
{
	struct cl_row_head head;

	return key.len >= CL_KEY_PREFIX && cl_key_table(key) == t->from &&
	       cl_row_head(value, &head);
}

static struct err *
take_output(struct table *t, struct arena *a, struct str output)
{
	struct cur c = cur_of(output);

	c.bad |= cur_u8(&c) != EX_IMPORT_FORMAT;
	while (cur_ok(&c) && c.left) {
		bool changed = cur_u8(&c) == EX_IMPORT_CHANGED;
		struct str key = cur_lenstr(&c);
		struct str value = changed ? cur_lenstr(&c) : STR_NONE;

		c.bad |= changed && !is_row_of(t, key, value);
		if (cur_ok(&c))
			TRY(changed
				? gw_input_defer(t->importer->pass, key, value)
				: postpone(t, key));
	}
	return cur_ok(&c) ? NULL
			  : ERR(a, ERRCODE_PROTOCOL_VIOLATION,
				"a node sent a malformed page of a restore");
}

static struct err *
take_page(void *arg, struct arena *a, struct gw_unit *u,
    const struct cl_task_paged *page)
{
	struct gw_importer *x = arg;
	struct piece *piece = u->tag;
	unsigned *strikes = map_get(x->strikes, MAP_KEY(&u->member));

	if (strikes)
		*strikes = 0;
	else
		map_put(
		    x->strikes, MAP_KEY(&u->member), NEW(x->arena, unsigned));
	piece->rows += page->rows;
	piece->done = page->done;
	piece->returned |=
	    page->output.len > 1 && !mutate("restore_saves_returned_rows");
	if (piece->done && !piece->returned)
		note_loaded(x, piece->number);
	if (piece->done)
		*piece->table->rows += piece->rows;
	return take_output(piece->table, a, page->output);
}

static void
log_failure(struct gw_importer *x, uint32_t member, const struct err *e)
{
	struct buf why;

	buf_init(&why, x->scratch);
	log_put_text(&why, "why", str_c(e->message), LOGGED_MAX);
	LOG(x->stmt->worker->world, LOG_WARN, "restore", "node_left_out",
	    "node=%u sqlstate=%s%s", member, e->sqlstate, buf_cstr(&why));
	arena_reset(x->scratch);
}

/* An error may be the node's own, such as a directory that it lacks. If it is
 * not, the gateway meets it again in the end, and reports it. */
static struct err *
unit_failed(void *arg, struct gw_unit *u, struct err *e)
{
	struct gw_importer *x = arg;
	unsigned *strikes = map_get(x->strikes, MAP_KEY(&u->member));

	TRY(gw_pending_check(x->stmt->pending, x->arena));
	if (err_is(e, ERRCODE_CANNOT_CONNECT_NOW) ||
	    err_is(e, ERRCODE_DISK_FULL) || err_is(e, ERRCODE_UNIQUE_VIOLATION))
		return e;
	if (!strikes || !err_is(e, ERRCODE_IO_ERROR) ||
	    ++*strikes >= STRIKES_MAX) {
		log_failure(x, u->member, e);
		x->abandoned = !gw_phase_shun(x->phase, u->member);
	}
	return x->abandoned ? e : gw_phase_resume(x->phase, u);
}

static struct err *
tick(void *arg, struct arena *a)
{
	struct gw_importer *x = arg;

	TRY(gw_pending_check(x->stmt->pending, a));
	return checkpoint(x, a);
}

/* The leader of the rows' group need not send them to itself. */
static uint32_t
best_node(const struct gw_importer *x, const struct cl_table *t,
    const struct cl_piece *p)
{
	const struct gw_worker *w = x->stmt->worker;
	const struct cl_catalog *c = gw_catalog_now(w->catalog);
	uint16_t group = cl_shards_group(
	    cl_shards_of(c, t->id), str_skip(p->first, CL_KEY_PREFIX));
	struct gw_route to;

	return t->ordered && gw_route_slot(c, t->placement, group, &to)
		   ? gw_leaders_find(w->leaders, &to)
		   : 0;
}

static void
add_unit(struct gw_importer *x, struct table *t, const struct cl_piece *p,
    uint32_t number, struct str excerpt)
{
	const struct cl_table *to = t->import.table;
	struct gw_unit *u;
	struct buf input;

	buf_init(&input, x->scratch);
	buf_varint(&input, to->id);
	buf_varint(&input, to->version);
	buf_varint(&input, gw_input_changes(x->pass, t->from).len > 0);
	buf_lenstr(&input, excerpt);
	if (input.len > CL_EXPR_MAX)
		return;
	u = gw_phase_add_node(x->phase, 0);
	u->tag = add_piece(x, p, number);
	u->input = arena_str(x->arena, buf_view(&input));
	u->member = best_node(x, to, p);
}

static struct err *
add_units(struct gw_importer *x, struct cl_excerpts *excerpts)
{
	const struct cl_cut *cut = gw_input_cut(x->r->input);
	const struct cl_piece *p;

	for (uint32_t i = 0; (p = cl_cut_piece(cut, i)); i++) {
		struct table *t = table_of(x, p->table);
		struct buf excerpt;

		if (!t || !t->for_nodes || gw_restore_is_loaded(x->r, i))
			continue;
		buf_init(&excerpt, x->scratch);
		cl_excerpts_put(excerpts, i, &excerpt);
		add_unit(x, t, p, i, buf_view(&excerpt));
		arena_reset(x->scratch);
		TRY(gw_stmt_breathe(x->stmt, x->arena));
	}
	return NULL;
}

/* Returns the number of tables for the nodes. A relative path has no meaning
 * for them. An incremental backup's pieces do not show the size of their rows,
 * but nodes write only those of large tables. */
static uint32_t
choose_tables(struct gw_importer *x, const struct cl_excerpts *excerpts)
{
	const struct cl_cut *cut = gw_input_cut(x->r->input);
	const char *address = gw_input_address(x->r->input);
	bool may = gw_has_level(x->stmt, CL_FEATURE_TASKS) &&
		   (filestore_is_remote(address) || *address == '/');
	const struct cl_piece *p;
	uint32_t n = 0;

	for (uint32_t i = 0; (p = cl_cut_piece(cut, i)); i++) {
		struct table *t = table_of(x, p->table);

		if (!t)
			continue;
		if (!cl_key_is_chunk(p->first))
			x->r->task->info.rows_total += p->rows;
		t->bytes += p->bytes;
		if (may && t->import.table && !t->for_nodes &&
		    (t->bytes > SMALL_BYTES ||
			cl_excerpts_by_guest(excerpts, i))) {
			t->for_nodes = true;
			n++;
		}
	}
	return n;
}

/* A directory may hang for ever. Requests to S3 have their own time limits. */
static void
define_phase(struct gw_importer *x)
{
	const char *address = gw_input_address(x->r->input);
	bool directory = !filestore_is_remote(address);
	struct buf args;

	buf_init(&args, x->arena);
	buf_u8(&args, EX_IMPORT_FORMAT);
	buf_lenstr(&args, str_c(address));
	buf_lenstr(&args, gw_input_changes(x->pass, 0));
	x->def = (struct gw_phase_def){.name = "loading rows on the nodes",
	    .kind = CL_PAGE_RESTORE,
	    .args = buf_view(&args),
	    .answer_us =
		directory ? x->stmt->worker->conf->statement_timeout_us : 0,
	    .gives_up = directory,
	    .arg = x,
	    .accept = take_page,
	    .failed = unit_failed,
	    .tick = tick};
}

static struct err *
run_on_nodes(struct gw_importer *x)
{
	struct gw_restore *r = x->r;
	struct cl_excerpts *excerpts =
	    cl_excerpts_new(x->arena, gw_input_cut(r->input));
	uint32_t n = choose_tables(x, excerpts);
	uint64_t retries = r->task->info.retries;
	struct err *e;
	bool in_doubt;
	void *each;

	if (!n)
		return NULL;
	define_phase(x);
	x->phase = gw_phase_new(r->task, x->arena, &x->def);
	TRY(add_units(x, excerpts));
	e = gw_phase_run(x->phase);
	if (!x->abandoned)
		TRY(e);
	/* Whether a page may still be running. */
	in_doubt = x->abandoned || r->task->info.retries != retries;
	r->unfenced = NEW_N(x->arena, uint32_t, n);
	for (size_t at = 0; map_next(x->tables, &at, NULL, &each);) {
		const struct table *t = each;

		if (!t->for_nodes)
			continue;
		gw_writer_allow_repeats(x->writer, t->import.table->id);
		if (in_doubt)
			r->unfenced[r->n_unfenced++] = t->import.table->id;
	}
	for (size_t at = 0; map_next(x->pieces, &at, NULL, &each);) {
		const struct piece *piece = each;

		r->task->info.rows -= piece->done ? 0 : piece->rows;
	}
	return NULL;
}

/* ---- at the gateway ---- */

/* Runs beside the loop. */
static bool
is_left(void *arg, const struct cl_piece *p)
{
	const struct gw_importer *x = arg;
	uintptr_t address = (uintptr_t)p;
	const struct piece *piece = map_get(x->pieces, MAP_KEY(&address));

	if (piece && mutate("restore_drops_unread_pieces"))
		return false;
	return piece ? !piece->done : table_of(x, p->table) != NULL;
}

static struct err *
take_row(void *arg, struct str key, struct str value)
{
	struct gw_importer *x = arg;
	struct table *t = table_of(x, cl_key_table(key));
	bool is_row = !cl_key_is_chunk(key);

	note_passed(x, key);
	TRY(checkpoint(x, x->arena));
	x->r->task->info.bytes += key.len + value.len;
	if (!t->import.table)
		return gw_input_take(x->pass, key, value);
	if (ex_changes_have(gw_input_changes(x->pass, t->from), key))
		return gw_input_defer(x->pass, key, value);
	*t->rows += is_row;
	x->r->task->info.rows += is_row;
	arena_reset(x->scratch);
	return ex_import_row(
	    &t->import, x->scratch, str_skip(key, CL_KEY_PREFIX), value);
}

/* ---- entries that depend on large values ---- */

static struct sql_get_req
request_for(struct arena *a, const struct ex_import *import)
{
	const struct cl_table *t = import->table;
	uint32_t *ids = NEW_N(a, uint32_t, t->n_columns);
	struct sql_get_req what = {.table = t, .columns = ids};

	for (uint32_t i = 0; i < t->n_columns; i++)
		if (ex_import_reads(import, t->columns[i].id))
			ids[what.n_columns++] = t->columns[i].id;
	return what;
}

static struct err *
index_rows(const struct table *t, struct sql_source *source,
    const struct str *keys, uint32_t n)
{
	const struct cl_table *to = t->import.table;
	struct arena *a = t->importer->scratch;
	const struct sql_get_req what = request_for(a, &t->import);
	struct val *vals = NEW_N(a, struct val, to->n_columns);
	struct sql_row rows[LOOKUP_KEYS];
	bool found[LOOKUP_KEYS];

	TRY(source->ops->get(source, a, &what, keys, n, rows, found));
	for (uint32_t i = 0; i < n; i++) {
		if (!found[i])
			return gw_input_malformed(a, to);
		for (uint32_t k = 0; k < what.n_columns; k++)
			vals[cl_table_column_id(to, what.columns[k]) -
			     to->columns] = rows[i].stored[k];
		TRY(ex_import_entries(&t->import, a, keys[i], vals));
	}
	return NULL;
}

/* The rows are read back from the copy, where they have their chunks. */
static struct err *
index_postponed(struct gw_importer *x, const struct table *t)
{
	struct sql_reader *reader = sql_reader_new(t->postponed);
	struct gw_stmt *own = arena_dup(x->arena, x->stmt, sizeof *own);
	struct str keys[LOOKUP_KEYS], key;
	struct sql_source *source;
	uint32_t n = 0;

	own->consistency = CL_QUORUM;
	own->snapshot = NULL;
	source = gw_source_new(x->arena, own);
	TRY(gw_writer_flush(x->writer));
	do {
		TRY(sql_reader_bytes(reader, &key));
		if (key.p)
			keys[n++] = arena_str(x->scratch, key);
		if (n < LOOKUP_KEYS && (key.p || !n))
			continue;
		gw_stmt_progress(own);
		TRY(index_rows(t, source, keys, n));
		arena_reset(x->scratch);
		n = 0;
	} while (key.p);
	sql_store_free(t->postponed);
	return NULL;
}

struct err *
gw_importer_run(struct gw_importer *x)
{
	struct cl_task_info *info = &x->r->task->info;
	void *each;

	skip_loaded(x);
	TRY(run_on_nodes(x));
	info->phase = STR("loading rows at the gateway");
	info->units = info->units_done = 0;
	TRY(gw_input_base(x->pass, is_left, take_row, x));
	for (size_t at = 0; map_next(x->tables, &at, NULL, &each);)
		if (((struct table *)each)->postponed)
			TRY(index_postponed(x, each));
	return NULL;
}
