/* Shards that end at different times can disagree. Whatever follows from the
 * rows is repaired. A conflict between rows is left to the operator. */
#include "storage/recover/check.h"

#include <inttypes.h>

#include "base/mutate.h"
#include "cluster/system_column.h"
#include "expr/exclusion/search.h"
#include "expr/index.h"
#include "expr/series/chunk.h"
#include "storage/rows/chunks.h"

/* A row that cannot be checked must not cost the operator all others. */
struct err *
st_rc_run(struct st_rc_walk *w, const char *subject)
{
	TRY(st_rc_walk(w));
	if (!w->problem.len)
		return NULL;
	buf_printf(w->check->report, "  %s could not be checked: %s\n", subject,
	    buf_cstr(&w->problem));
	w->check->unmended++;
	return NULL;
}

void
st_rc_report_violations(struct st_rc_walk *w, const char *subject,
    const char *problem, const char *remedy)
{
	if (!w->found.violations)
		return;
	buf_printf(w->check->report, "  %s: %s: %" PRIu64 "\n%s%s    %s\n",
	    subject, problem, w->found.violations, buf_cstr(&w->examples),
	    w->found.violations > ST_RC_LISTED_MAX ? "      ...\n" : "",
	    remedy);
	w->check->unmended++;
}

static struct err *
put_object(struct st_rc_walk *w, struct str no_key, struct str no_row)
{
	const struct cl_object *o = w->arg;
	struct buf key, row;

	(void)no_key;
	(void)no_row;
	buf_init(&key, w->arena);
	buf_init(&row, w->arena);
	cl_object_key(&key, o->kind, o->id);
	cl_object_row(&row, o);
	st_rc_put(w, buf_view(&key), buf_view(&row));
	return NULL;
}

struct err *
st_rc_replace_object(struct st_rc_check *c, struct cl_object *o)
{
	return st_rc_walk(&(struct st_rc_walk){
	    .check = c, .steps = {put_object}, .arg = o, .once = true});
}

/* ---- rows and their chunks ---- */

static bool
has_owner(struct st_rc_walk *w, struct str key)
{
	const struct str pk = str_skip(key, CL_KEY_PREFIX);
	struct cl_row_col col;
	struct cl_row_cur it;
	struct ex_large v;

	if (!cl_row_open(
		st_rc_get(w, st_rc_row_key(w, w->table, cl_chunk_owner(pk))),
		&it))
		return false;
	while (cl_row_next(&it, &col))
		if (ex_large_pointer(&col, &v) && v.id == cl_chunk_value_id(pk))
			return true;
	return false;
}

static bool
has_chunks(struct st_rc_walk *w, struct str key, const struct ex_large *v)
{
	struct buf chunk;
	struct str row;

	buf_init(&chunk, w->arena);
	buf_put(&chunk, key.p, CL_KEY_PREFIX);
	for (uint32_t i = 0; i < ex_large_chunks(v); i++) {
		chunk.len = CL_KEY_PREFIX;
		cl_chunk_key(&chunk, str_skip(key, CL_KEY_PREFIX), v->id, i);
		if (!kv_get(w->kv, KV_ROWS, buf_view(&chunk), &row))
			return false;
	}
	return true;
}

struct err *
st_rc_list_row(struct st_rc_walk *w, struct str key, struct str row)
{
	const struct cl_table *t = w->table;
	struct val pk[CL_KEY_COLUMNS_MAX];

	TRY(st_rc_read(w, key, row, t->pkey, t->n_pkey, pk));
	st_rc_violation(w, t, t->pkey, pk, t->n_pkey);
	return NULL;
}

/* Chunks come after their rows, and so see them repaired. */
static struct err *
visit_row(struct st_rc_walk *w, struct str key, struct str row)
{
	struct cl_row_cur it = cl_row_columns(row);
	bool torn = false, required = false;
	struct cl_row_col col;
	struct buf out;

	if (cl_key_is_chunk(key)) {
		if (!has_owner(w, key))
			st_rc_put(w, key, STR_NONE);
		return NULL;
	}
	buf_init(&out, w->arena);
	cl_row_begin(&out, 0);
	while (cl_row_next(&it, &col)) {
		const struct cl_column *c;
		struct ex_large v;
		bool large = ex_large_pointer(&col, &v);

		/* Its definition is lost, and a new column will get its id. */
		if (col.id >= w->table->next_column &&
		    col.id != EX_CHUNK_COLUMN && col.id != CL_STORED_XMIN)
			continue;
		if (!large || has_chunks(w, key, &v)) {
			cl_row_col(&out, col.id, col.tag, col.v);
			out.p[1] |= large ? CL_ROW_LARGE : 0;
			continue;
		}
		c = cl_table_column_id(w->table, col.id);
		if (!c || c->flags & CL_COL_DROPPED)
			continue;
		torn = true;
		required |= (c->flags & CL_COL_NOT_NULL) != 0;
		if (c->missing.len)
			cl_row_col(&out, col.id, CL_TAG_NONE, STR_NONE);
	}
	if (cl_row_ok(&it) && out.len != row.len)
		st_rc_put(w, key, required ? STR_NONE : buf_view(&out));
	return torn ? st_rc_list_row(w, key, buf_view(&out)) : NULL;
}

static struct err *
check_rows(struct st_rc_check *c, const struct cl_table *t)
{
	struct st_rc_walk w = {
	    .check = c, .table = t, .steps = {visit_row}, .repairs = true};
	const char *subject = arena_printf(
	    c->recovery->arena, "Table %s", st_rc_name(c->recovery, t->id));

	TRY(st_rc_run(&w, subject));
	st_rc_report_violations(&w, subject,
	    "rows that have lost a large value",
	    "The value is now NULL. If its column is NOT NULL, the row was "
	    "removed.");
	return NULL;
}

/* ---- entries of unique and global indexes ---- */

struct index_check {
	const struct cl_index *def;
	const struct cl_table *table;
	struct ex_index *index;
};

static struct err *
entry_of(struct st_rc_walk *w, struct str key, struct str row,
    struct ex_entry *entry)
{
	const struct index_check *x = w->arg;
	const struct cl_row in = {str_skip(key, CL_KEY_PREFIX), row};

	entry->in = false;
	if (!row.len || cl_key_is_chunk(key))
		return NULL;
	TRY(st_chunks_for_index(
	    w->kv, w->arena, x->def, cl_key_slot_of(key), &in, &row));
	return ex_index_row_entry(w->arena, x->index, in.key, row, entry);
}

/* Returns the primary key of the row that an entry names. */
static struct err *
owner_of(struct st_rc_walk *w, struct str key, struct str row, struct str *pk)
{
	const struct index_check *x = w->arg;
	const struct cl_table *entries = x->def->entries;
	struct val v;

	TRY(ex_table_read_stored(w->arena, entries,
	    str_skip(key, CL_KEY_PREFIX), row, &entries->n_columns, 1, &v));
	*pk = v.null ? STR_NONE : v.u.s;
	return NULL;
}

static struct err *
ask_owner(struct st_rc_walk *w, struct str key, struct str row)
{
	const struct index_check *x = w->arg;
	struct str owner;

	TRY(owner_of(w, key, row, &owner));
	return st_rc_ask(w, st_rc_row_key(w, x->table, owner), key);
}

static struct err *
compare_with_owner(struct st_rc_walk *w, struct str owner, struct str key)
{
	struct ex_entry entry;

	TRY(entry_of(w, owner, st_rc_get(w, owner), &entry));
	if (entry.in && key.len >= CL_KEY_PREFIX &&
	    str_eq(entry.key, str_skip(key, CL_KEY_PREFIX)))
		return NULL;
	return st_rc_tell(w, key, STR_NONE);
}

static struct err *
remove_entry(struct st_rc_walk *w, struct str key, struct str nothing)
{
	(void)nothing;
	st_rc_put(w, key, STR_NONE);
	return NULL;
}

static struct err *
send_entry(struct st_rc_walk *w, struct str key, struct str row)
{
	const struct index_check *x = w->arg;
	const struct cl_table *entries = x->def->entries;
	struct ex_entry entry;
	struct buf wanted;

	TRY(entry_of(w, key, row, &entry));
	if (!entry.in)
		return NULL;
	buf_init(&wanted, w->arena);
	TRY(ex_table_row(w->arena, entries, entry.vals, CL_VALUE_MAX, &wanted));
	return st_rc_tell(
	    w, st_rc_row_key(w, entries, entry.key), buf_view(&wanted));
}

static struct err *
add_missing_entry(struct st_rc_walk *w, struct str key, struct str wanted)
{
	const struct index_check *x = w->arg;
	const struct str stored = st_rc_get(w, key);
	struct str owner, other;

	TRY(owner_of(w, key, wanted, &owner));
	if (!stored.len) {
		st_rc_put(w, key, wanted);
		return NULL;
	}
	TRY(owner_of(w, key, stored, &other));
	return str_eq(owner, other)
		   ? NULL
		   : st_rc_ask(w, st_rc_row_key(w, x->table, owner), STR_NONE);
}

static struct err *
list_duplicate(struct st_rc_walk *w, struct str key, struct str nothing)
{
	const struct index_check *x = w->arg;
	uint32_t ids[CL_INDEX_COLUMNS_MAX];
	struct ex_entry entry;

	(void)nothing;
	TRY(entry_of(w, key, st_rc_get(w, key), &entry));
	for (uint32_t i = 0; i < x->def->n_columns; i++)
		ids[i] = i + 1;
	if (entry.in)
		st_rc_violation(
		    w, x->def->entries, ids, entry.vals, x->def->n_columns);
	return NULL;
}

static bool
seek_entry(void *cursor, struct str from, struct str *key)
{
	struct str value;

	return kv_seek(cursor, from, key, &value);
}

static struct err *
send_entry_key(struct st_rc_walk *w, struct str key, struct str row)
{
	const struct index_check *x = w->arg;
	struct ex_entry entry;

	TRY(entry_of(w, key, row, &entry));
	if (!entry.in)
		return NULL;
	return st_rc_ask(w, st_rc_row_key(w, x->def->entries, entry.key), key);
}

/* All entries that can conflict are in one Raft group. */
static struct err *
find_conflict(struct st_rc_walk *w, struct str key, struct str owner)
{
	struct kv_cur *cursor = kv_open(w->kv, KV_ROWS);
	struct ex_conflict_search search;
	struct str other;
	bool found = false;

	ex_conflict_init(&search, w->arena, CL_KEY_PREFIX);
	ex_conflict_begin(&search, key);
	while (!found && ex_conflict_next(&search, seek_entry, cursor, &other))
		found = st_rc_get(w, other).len > 0;
	kv_close(cursor);
	return found ? st_rc_ask(w, owner, STR_NONE) : NULL;
}

static struct err *
list_owner(struct st_rc_walk *w, struct str key, struct str nothing)
{
	(void)nothing;
	return st_rc_list_row(w, key, st_rc_get(w, key));
}

static struct err *
check_index(struct st_rc_check *c, const struct cl_index *def)
{
	struct arena *a = c->recovery->arena;
	struct index_check x = {
	    .def = def, .table = cl_catalog_table(c->catalog, def->table)};
	struct st_rc_walk stale = {.check = c,
	    .table = def->entries,
	    .steps = {ask_owner, compare_with_owner, remove_entry},
	    .arg = &x};
	struct st_rc_walk missing = {.check = c,
	    .table = x.table,
	    .steps = {send_entry, add_missing_entry, list_duplicate},
	    .arg = &x};
	struct st_rc_walk conflicts = {.check = c,
	    .table = x.table,
	    .steps = {send_entry_key, find_conflict, list_owner},
	    .arg = &x};
	const char *name = st_rc_name(c->recovery, def->id);
	const char *subject = arena_printf(a, "Index %s", name);

	TRY(ex_index_open(a, x.table, def, &x.index));
	if (!mutate("recover_keeps_stale_entries"))
		TRY(st_rc_run(&stale, subject));
	/* An interrupted backfill starts again. */
	if ((def->state == CL_INDEX_PUBLIC || def->entries_supplied) &&
	    !mutate("recover_adds_no_entries"))
		TRY(st_rc_run(&missing, subject));
	if (stale.found.repaired || missing.found.repaired)
		buf_printf(c->report,
		    "  %s: repaired; entries added: %" PRIu64
		    ", removed: %" PRIu64 "\n",
		    subject, missing.found.repaired, stale.found.repaired);
	if (def->exclusion && def->state == CL_INDEX_PUBLIC)
		TRY(st_rc_run(&conflicts, subject));
	st_rc_report_violations(
	    &conflicts, subject, "conflicting rows", "Delete or change them.");
	st_rc_report_violations(&missing, subject, "duplicate rows",
	    arena_printf(
		a, "Delete or change them, then run: REINDEX INDEX %s;", name));
	return NULL;
}

/* ---- foreign keys ---- */

struct foreign_check {
	const struct cl_object *object;
	const struct cl_table *keys; /* the parent, or its index's entries */
	uint32_t columns[CL_KEY_COLUMNS_MAX]; /* the child's, in key order */
};

/* Returns false if the lookup of a parent needs a cast, a PERIOD or partition
 * routing, which only gateways have. */
static bool
match_columns(const struct cl_catalog *c, struct foreign_check *x)
{
	const struct cl_foreign *f = &x->object->u.foreign;
	const struct cl_table *child = cl_catalog_table(c, f->table);
	const struct cl_table *k =
	    cl_catalog_table(c, f->key ? f->key : f->parent);

	x->keys = k;
	if (!k || f->period || k->n_pkey != f->n_columns ||
	    k->partitioning.strategy || k->series.window_us ||
	    child->series.window_us)
		return false;
	for (uint32_t i = 0; i < k->n_pkey; i++) {
		uint32_t id = k->pkey[i];
		uint32_t ref = k->index ? k->index->columns[id - 1].column : id;
		const struct cl_column *own = NULL;

		for (uint32_t p = 0; p < f->n_columns; p++)
			if (f->refs[p] == ref)
				own = cl_table_column_id(child, f->columns[p]);
		if (!own || own->flags & CL_COL_MIXED ||
		    ex_type(own->type)->tag !=
			ex_type(cl_table_column_id(k, id)->type)->tag)
			return false;
		x->columns[i] = own->id;
	}
	return true;
}

static struct err *
ask_parent(struct st_rc_walk *w, struct str key, struct str row)
{
	const struct foreign_check *x = w->arg;
	const uint32_t n = x->keys->n_pkey;
	struct val vals[CL_KEY_COLUMNS_MAX];
	struct buf pk;

	if (cl_key_is_chunk(key))
		return NULL;
	TRY(st_rc_read(w, key, row, x->columns, n, vals));
	for (uint32_t i = 0; i < n; i++)
		if (vals[i].null)
			return NULL;
	buf_init(&pk, w->arena);
	TRY(ex_table_key(w->arena, x->keys, vals, &pk));
	return st_rc_ask(w, st_rc_row_key(w, x->keys, buf_view(&pk)), key);
}

static struct err *
find_parent(struct st_rc_walk *w, struct str key, struct str child)
{
	return st_rc_get(w, key).len ? NULL : st_rc_ask(w, child, STR_NONE);
}

static struct err *
list_orphan(struct st_rc_walk *w, struct str key, struct str nothing)
{
	const struct foreign_check *x = w->arg;
	const uint32_t n = x->keys->n_pkey;
	struct val vals[CL_KEY_COLUMNS_MAX];

	(void)nothing;
	TRY(st_rc_read(w, key, st_rc_get(w, key), x->columns, n, vals));
	st_rc_violation(w, w->table, x->columns, vals, n);
	return NULL;
}

static struct err *
check_foreign(struct st_rc_check *c, const struct cl_object *o)
{
	const struct cl_foreign *f = &o->u.foreign;
	struct arena *a = c->recovery->arena;
	struct foreign_check x = {.object = o};
	struct st_rc_walk w = {.check = c,
	    .table = cl_catalog_table(c->catalog, f->table),
	    .steps = {ask_parent, find_parent, list_orphan},
	    .arg = &x};
	const char *table, *name = st_rc_identifier(a, f->name), *subject,
			   *remedy;
	const uint32_t before = c->unmended;
	struct cl_object not_valid = *o;

	if (!f->validated || !w.table || w.table->partitioning.strategy)
		return NULL;
	table = st_rc_name(c->recovery, f->table);
	subject = arena_printf(a, "Foreign key %s of %s", name, table);
	remedy = arena_printf(a,
	    "Add missing parents or delete their children, then run: "
	    "ALTER TABLE %s VALIDATE CONSTRAINT %s;",
	    table, name);
	if (match_columns(c->catalog, &x)) {
		TRY(st_rc_run(&w, subject));
		st_rc_report_violations(
		    &w, subject, "rows without a parent", remedy);
	} else {
		buf_printf(c->report,
		    "  %s cannot be checked offline.\n    %s\n", subject,
		    remedy);
		c->unmended++;
	}
	not_valid.u.foreign.validated = false;
	return c->unmended > before ? st_rc_replace_object(c, &not_valid)
				    : NULL;
}

struct err *
st_rc_check_constraints(struct st_rc_check *c)
{
	const struct cl_object *o;

	for (size_t at = 0; (o = cl_each(c->catalog, CL_TABLE, &at));)
		if (!mutate("recover_keeps_torn_values"))
			TRY(check_rows(c, &o->u.table));
	TRY(st_rc_check_values(c));
	for (size_t at = 0; (o = cl_each(c->catalog, CL_INDEX, &at));)
		if (o->u.index.entries)
			TRY(check_index(c, &o->u.index));
	for (size_t at = 0; (o = cl_each(c->catalog, CL_FOREIGN, &at));)
		TRY(check_foreign(c, o));
	return NULL;
}
