/* An external sort brings together the versions of a row, newest first, and
 * then its chunks. Most rows of the base bypass the sort: the segments are read
 * first, and a Bloom filter of their keys shows which rows have no other
 * version. */
#include "gateway/commands/restore/input.h"

#include "base/mutate.h"
#include "cluster/holders.h"
#include "cluster/shards.h"
#include "expr/large.h"
#include "expr/pushdown/import.h"
#include "expr/series/layout.h"

#define PAGE_BYTES (1u << 20) /* read between two checks for a cancel */

/* What is omitted of a relation whose other rows are read. */
struct gap {
	const struct cl_placement *placement;
	struct cl_group_set groups;
	bool lacks_rows;
};

struct gw_backup_input {
	struct gw_portal *portal;
	struct arena *files; /* a root, since another thread uses it */
	const char *address;
	uint64_t us;
	cl_stamp exact;
	struct cl_cut *cut;
	const struct cl_catalog *catalog; /* of the backup, for `gaps` */
	struct map *gaps;                 /* struct gap, by id; may be NULL */

	const struct map *tables;
	struct buf page; /* of keys and values */
	bool ended;
	struct err *error;
};

struct gw_input_pass {
	struct gw_backup_input *in;
	struct arena *arena;
	gw_input_visit *visit;
	void *arg;
	uint8_t *filter; /* of the changed rows */
	size_t filter_bytes;
	uint64_t versions;
	struct map *changed;  /* the ids of the tables that have any */
	struct map *deferred; /* and of those that have rows in the sort */
	struct sql_sorter *sorter;
	struct buf key, record;

	struct arena *large; /* of the row that waits for its chunks */
	struct str large_key, large_value;
	struct map *chunks; /* primary key -> struct str */
	bool keeps_chunks;
};

struct err *
gw_input_malformed(struct arena *a, const struct cl_table *t)
{
	return ERR(a, ERRCODE_DATA_CORRUPTED,
	    "the backup has a malformed or incomplete row of \"%.*s\"",
	    STR_FMT(t->name));
}

struct sql_sorter *
gw_input_sorter(struct gw_portal *p, struct arena *a)
{
	return sql_sorter_standalone(a, &p->env, gw_source_new(a, &p->stmt), 1);
}

static const struct cl_table *
table_of(const struct gw_backup_input *in, struct str key)
{
	uint32_t id = cl_key_table(key);

	return map_get(in->tables, MAP_KEY(&id));
}

/* The reader of the files has checked the header. */
static struct cl_row_head
header_of(struct str value)
{
	struct cl_row_head h = {0};

	(void)cl_row_head(value, &h);
	return h;
}

/* ---- file work, on another thread ---- */

static void
open_files(void *arg)
{
	struct gw_backup_input *in = arg;
	struct filestore *store = in->portal->stmt.worker->simulated_store;

	if (!store)
		in->error =
		    filestore_open(in->files, in->address, false, &store);
	if (!in->error)
		in->error = in->exact ? cl_cut_reopen_unmerged(store, in->files,
					    in->exact, &in->cut)
				      : cl_cut_open_unmerged(
					    store, in->files, in->us, &in->cut);
}

static void
read_page(void *arg)
{
	struct gw_backup_input *in = arg;
	cl_stamp until = cl_cut_source(in->cut)->stamp;
	struct str key, value;

	in->page.len = 0;
	for (size_t n = 0; n < PAGE_BYTES; n += key.len + value.len) {
		in->error = cl_cut_next_version(in->cut, &key, &value);
		in->ended = in->error || !key.len;
		if (in->ended)
			return;
		if (!table_of(in, key) || header_of(value).stamp > until)
			continue;
		buf_lenstr(&in->page, key);
		buf_lenstr(&in->page, value);
	}
}

static struct err *
offload(struct gw_backup_input *in, void (*fn)(void *arg))
{
	struct gw_portal *p = in->portal;

	filestore_offload(p->stmt.worker->world, p->stmt.end_us, fn, in);
	TRY(gw_stmt_breathe(&p->stmt, p->arena));
	return in->error ? err_copy(p->arena, in->error) : NULL;
}

struct err *
gw_input_open(struct gw_portal *p, const char *address, uint64_t us,
    cl_stamp exact, struct gw_backup_input **out)
{
	struct gw_backup_input *in = *out =
	    NEW(p->arena, struct gw_backup_input);

	*in = (struct gw_backup_input){.portal = p,
	    .files = arena_new(NULL, "backup files"),
	    .address = address,
	    .us = us,
	    .exact = exact};
	arena_cleanup(p->arena, arena_free_ev, in->files);
	buf_init(&in->page, in->files);
	return offload(in, open_files);
}

const struct cl_backup_source *
gw_input_source(const struct gw_backup_input *in)
{
	return cl_cut_source(in->cut);
}

const struct cl_cut *
gw_input_cut(const struct gw_backup_input *in)
{
	return in->cut;
}

const char *
gw_input_address(const struct gw_backup_input *in)
{
	return in->address;
}

/* ---- omitted groups ---- */

static const struct gap *
gap_of(const struct gw_backup_input *in, uint32_t id)
{
	return in->gaps ? map_get(in->gaps, MAP_KEY(&id)) : NULL;
}

bool
gw_input_lacks_rows(const struct gw_backup_input *in, uint32_t id)
{
	const struct gap *g = in ? gap_of(in, id) : NULL;

	return g && g->lacks_rows;
}

static bool
is_omitted(const struct gw_backup_input *in, struct str key)
{
	const struct gap *g = gap_of(in, cl_key_table(key));

	return g &&
	       cl_group_set_has(
		   &g->groups, cl_key_group(in->catalog, g->placement, key)) &&
	       !mutate("omitted_rows_restored");
}

/* Returns whether the backup has any shard of the relation. */
static bool
measure_gap(const struct gw_backup_input *in, uint32_t id, struct gap *g)
{
	bool *held = NEW_N(in->portal->arena, bool, g->placement->n_slots + 1),
	     any = false;

	g->groups = cl_omissions_groups(
	    cl_cut_omitted(in->cut), id, cl_cut_source(in->cut)->stamp);
	cl_holders_of_rows(in->catalog, g->placement, id, held);
	for (uint32_t i = 0; i < g->placement->n_slots; i++) {
		g->lacks_rows |= held[i] && cl_group_set_has(&g->groups, i);
		any |= held[i] && !cl_group_set_has(&g->groups, i);
	}
	return any;
}

/* A missing sequence must not keep the rest of its table from being restored.
 */
void
gw_input_allow_gaps(struct gw_backup_input *in, const struct cl_catalog *c,
    const struct map *tables)
{
	const struct cl_omissions *all = cl_cut_omitted(in->cut);
	struct map *gaps = map_new(in->portal->arena);

	in->catalog = c;
	for (uint32_t i = 0; i < all->n; i++) {
		uint32_t id = all->items[i].id, placement;
		struct gap g = {.placement = NULL};

		if (map_get(tables, MAP_KEY(&id)) &&
		    cl_catalog_rows_of(c, id, &placement))
			g.placement = cl_catalog_placement(c, placement);
		if (!g.placement || !g.placement->n_slots)
			continue;
		if (measure_gap(in, id, &g))
			in->gaps = gaps;
		else if (!cl_catalog_sequence(c, id))
			continue;
		map_put(gaps, MAP_KEY(&id),
		    arena_dup(in->portal->arena, &g, sizeof g));
	}
}

/* ---- before the sort ---- */

struct err *
gw_input_defer(struct gw_input_pass *x, struct str key, struct str value)
{
	struct str pk = str_skip(key, CL_KEY_PREFIX);
	bool chunk = cl_is_chunk(pk);
	struct str owner = chunk ? cl_chunk_owner(pk) : pk;
	uint32_t table = cl_key_table(key);
	struct val record;

	map_put(x->deferred, MAP_KEY(&table), x);
	x->key.len = x->record.len = 0;
	buf_be32(&x->key, table);
	cl_key_bytes(&x->key, CL_TAG_NONE, CL_KEY_ASC, owner);
	buf_u8(&x->key, chunk);
	if (chunk)
		buf_str(&x->key, str_skip(pk, 1 + owner.len));
	buf_be64(&x->key, ~header_of(value).stamp);
	buf_lenstr(&x->record, key);
	buf_lenstr(&x->record, value);
	record = val_str(EX_BYTEA, buf_view(&x->record));
	return sql_sorter_add(x->sorter, buf_view(&x->key), &record);
}

bool
gw_input_has_deferred(const struct gw_input_pass *x, uint32_t table)
{
	return map_get(x->deferred, MAP_KEY(&table)) != NULL;
}

static struct err *
take_change(void *arg, struct str key, struct str value)
{
	struct gw_input_pass *x = arg;
	uint32_t table = cl_key_table(key);

	ex_changes_add(x->filter, x->filter_bytes, key);
	x->versions++;
	map_put(x->changed, MAP_KEY(&table), x);
	return gw_input_defer(x, key, value);
}

struct str
gw_input_changes(const struct gw_input_pass *x, uint32_t table)
{
	return !table || map_get(x->changed, MAP_KEY(&table))
		   ? str_of(x->filter, x->filter_bytes)
		   : STR_NONE;
}

struct err *
gw_input_take(struct gw_input_pass *x, struct str key, struct str value)
{
	if (ex_changes_have(gw_input_changes(x, cl_key_table(key)), key) ||
	    cl_row_is_large(value) || cl_key_is_chunk(key) ||
	    ex_is_series(table_of(x->in, key)))
		return gw_input_defer(x, key, value);
	return x->visit(x->arg, key, value);
}

static struct err *
read_files(struct gw_input_pass *x, gw_input_visit *take, void *arg)
{
	struct gw_backup_input *in = x->in;

	do {
		TRY(offload(in, read_page));
		for (struct cur c = cur_of(buf_view(&in->page)); c.left;) {
			struct str key = cur_lenstr(&c), value = cur_lenstr(&c);

			if (!is_omitted(in, key))
				TRY(take(arg, key, value));
			TRY(gw_stmt_breathe(&in->portal->stmt, x->arena));
		}
	} while (!in->ended);
	return NULL;
}

struct err *
gw_input_base(struct gw_input_pass *x, cl_piece_filter *wants,
    gw_input_visit *take, void *arg)
{
	cl_cut_select(x->in->cut, wants, arg);
	cl_cut_rewind_base(x->in->cut);
	return read_files(x, take, arg);
}

/* ---- after the sort ---- */

static struct err *
read_chunks(void *arg, struct str pk, const struct ex_large *v, struct buf *out,
    bool *whole)
{
	struct gw_input_pass *x = arg;

	for (uint32_t i = 0; *whole && i < ex_large_chunks(v); i++) {
		const struct str *row;
		struct str bytes;

		x->record.len = 0;
		cl_chunk_key(&x->record, pk, v->id, i);
		row = map_get(x->chunks, buf_view(&x->record));
		*whole = row && cl_chunk_bytes(*row, &bytes);
		if (*whole)
			buf_str(out, bytes);
	}
	return NULL;
}

static struct err *
finish_large_row(struct gw_input_pass *x)
{
	const struct ex_chunk_reader reader = {read_chunks, x};
	const struct cl_table *t = table_of(x->in, x->large_key);
	struct arena *a = arena_new(x->arena, "large row");
	struct str key = arena_str(a, x->large_key), row;
	uint32_t *ids = NEW_N(a, uint32_t, t->n_columns + 1), n = 0;

	for (uint32_t i = 0; i < t->n_columns; i++)
		if (!(t->columns[i].flags & CL_COL_DROPPED))
			ids[n++] = t->columns[i].id;
	TRY(ex_large_fill(a, &reader, str_skip(key, CL_KEY_PREFIX),
	    x->large_value, ids, n, &row));
	if (!row.len)
		return gw_input_malformed(a, t);
	arena_reset(x->large);
	x->chunks = NULL;
	TRY(x->visit(x->arg, key, row));
	arena_free(a);
	return NULL;
}

static struct err *
take_live(struct gw_input_pass *x, struct str key, struct str value)
{
	if (x->keeps_chunks)
		return x->visit(x->arg, key, value);
	if (cl_key_is_chunk(key)) {
		if (!x->chunks)
			return NULL;
		value = arena_str(x->large, value);
		map_put(x->chunks, str_skip(key, CL_KEY_PREFIX),
		    arena_dup(x->large, &value, sizeof value));
		return arena_check(x->large);
	}
	if (x->chunks)
		TRY(finish_large_row(x));
	if (!cl_row_is_large(value))
		return x->visit(x->arg, key, value);
	x->large_key = arena_str(x->large, key);
	x->large_value = arena_str(x->large, value);
	x->chunks = map_new(x->large);
	return NULL;
}

static struct err *
read_sorted(struct gw_input_pass *x)
{
	for (x->key.len = 0;;) {
		struct str order, key, value;
		struct val *record;
		struct cur c;

		TRY(gw_stmt_breathe(&x->in->portal->stmt, x->arena));
		TRY(sql_sorter_next(x->sorter, &order, &record));
		if (!record)
			return x->chunks ? finish_large_row(x) : NULL;
		order.len -= sizeof(cl_stamp);
		if (str_eq(order, buf_view(&x->key)))
			continue;
		buf_set(&x->key, order);
		c = cur_of(record->u.s);
		key = cur_lenstr(&c);
		value = cur_lenstr(&c);
		if (!(header_of(value).flags & CL_ROW_TOMBSTONE))
			TRY(take_live(x, key, value));
	}
}

static struct err *
check_omitted(const struct gw_backup_input *in, const struct map *tables)
{
	const struct cl_omissions *all = cl_cut_omitted(in->cut);
	struct arena *a = in->portal->arena;

	for (uint32_t i = 0; i < all->n; i++) {
		const struct cl_omission *o = &all->items[i];
		struct err *e;

		if (!map_get(tables, MAP_KEY(&o->id)) || gap_of(in, o->id))
			continue;
		e = ERR(a, ERRCODE_INVALID_PARAMETER_VALUE,
		    "the backup lacks \"%s\", which was unreachable at %s",
		    o->name, cl_backup_time(a, cl_cut_source(in->cut)->stamp));
		return o->after
			   ? err_hint(e, "Choose a time before %s.",
				 cl_backup_time(a, o->after))
			   : err_hint(e, "Choose an earlier time or backup.");
	}
	return NULL;
}

struct err *
gw_input_begin(struct gw_backup_input *in, const struct map *tables,
    gw_input_visit *visit, void *arg, struct gw_input_pass **out)
{
	struct arena *a = arena_new(in->portal->arena, "backup rows");
	struct gw_input_pass *x = *out = NEW(a, struct gw_input_pass);

	*x = (struct gw_input_pass){.in = in,
	    .arena = a,
	    .visit = visit,
	    .arg = arg,
	    .filter = arena_alloc(a, EX_CHANGES_MAX),
	    .filter_bytes = EX_CHANGES_MAX,
	    .changed = map_new(a),
	    .deferred = map_new(a),
	    .sorter = gw_input_sorter(in->portal, a),
	    .large = arena_new(a, "chunks")};
	TRY(check_omitted(in, tables));
	buf_init(&x->key, a);
	buf_init(&x->record, a);
	in->tables = tables;
	cl_cut_rewind(in->cut, true);
	TRY(read_files(x, take_change, x));
	x->filter_bytes =
	    ex_changes_fold(x->filter, x->filter_bytes, x->versions);
	return NULL;
}

void
gw_input_keep_chunks(struct gw_input_pass *x)
{
	x->keeps_chunks = true;
}

struct err *
gw_input_end(struct gw_input_pass *x)
{
	TRY(read_sorted(x));
	arena_free(x->arena);
	return NULL;
}

static bool
wants_piece(void *arg, const struct cl_piece *p)
{
	const struct gw_input_pass *x = arg;

	return map_get(x->in->tables, MAP_KEY(&p->table)) != NULL;
}

static struct err *
take_row(void *arg, struct str key, struct str value)
{
	return gw_input_take(arg, key, value);
}

struct err *
gw_input_rows(struct gw_backup_input *in, const struct map *tables,
    gw_input_visit *visit, void *arg)
{
	const uint32_t objects = CL_TABLE_OBJECTS;
	struct gw_input_pass *x;

	TRY(gw_input_begin(in, tables, visit, arg, &x));
	if (map_count(tables) > 1 || !map_get(tables, MAP_KEY(&objects)))
		TRY(gw_input_base(x, wants_piece, take_row, x));
	return gw_input_end(x);
}
