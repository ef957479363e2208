#include "sql/constraint/exclusion.h"

#include "expr/exclusion/search.h"
#include "expr/index.h"
#include "sql/access/need.h"

#define VALIDATE_KEYS 4096u

bool
sql_has_exclusion(const struct cl_catalog *c, const struct cl_table *t)
{
	const struct cl_index *x;

	for (size_t at = 0; (x = cl_index_each(c, t->id, &at));)
		if (x->exclusion)
			return true;
	return false;
}

/* ---- errors ---- */

struct describing {
	struct arena *arena;
	const struct sql_env *env;
	struct sql_source *src;
	const struct cl_table *table;
	struct ex_index *index;
};

/* Returns the index's inputs, or NULL if the row cannot be read any more. */
static const struct val *
inputs_of(const struct describing *d, struct str entry, const struct val *row)
{
	const struct cl_table *t = d->table;
	struct sql_get_req what = {.table = t, .fresh = true, .anywhere = true};
	struct str pk = ex_conflict_owner(d->arena, entry);
	struct sql_row read;
	bool found = true;

	what.columns = ex_index_inputs(d->index, &what.n_columns);
	read.vals = NEW_N(d->arena, struct val, what.n_columns);
	for (uint32_t i = 0; row && i < what.n_columns; i++)
		read.vals[i] =
		    row[cl_table_column_id(t, what.columns[i]) - t->columns];
	if (!row &&
	    d->src->ops->get(d->src, d->arena, &what, &pk, 1, &read, &found))
		return NULL;
	return found ? read.vals : NULL;
}

/* Returns "(a, b)=(1, 2)", or NULL. */
static const char *
key_text(const struct describing *d, struct str entry, const struct val *row)
{
	const struct cl_index *x = ex_index_definition(d->index);
	const struct val *inputs = inputs_of(d, entry, row);
	struct cl_column *names =
	    NEW_N(d->arena, struct cl_column, x->n_columns);
	struct val vals[CL_INDEX_COLUMNS_MAX];
	struct buf text;
	bool in;

	if (!inputs || ex_index_values(d->arena, d->index, inputs, vals, &in) ||
	    !in)
		return NULL;
	for (uint32_t i = 0; i < x->n_columns; i++) {
		const struct cl_column *c =
		    cl_table_column_id(d->table, x->columns[i].column);

		names[i].name = c ? c->name : x->columns[i].expr_sql;
	}
	buf_init(&text, d->arena);
	ex_entry_text(&text, d->env->ex,
	    &(struct cl_table){.columns = names, .n_pkey = x->n_columns}, vals);
	return buf_cstr(&text) + strlen("Key ");
}

struct err *
sql_exclusion_error(struct arena *a, const struct sql_env *env,
    struct sql_source *src, const struct sql_exclusion_pair *pair)
{
	const struct cl_index *x = pair->index;
	const struct cl_object *schema =
	    cl_find(env->catalog, CL_SCHEMA, x->schema);
	struct describing d = {
	    a, env, src, cl_catalog_table(env->catalog, x->table), NULL};
	struct err *e = ERR(a, ERRCODE_EXCLUSION_VIOLATION,
	    "%s exclusion constraint \"%.*s\"",
	    pair->creating ? "could not create"
			   : "conflicting key value violates",
	    STR_FMT(x->name));
	const char *keys[2] = {NULL, NULL};

	if (schema)
		e->schema = arena_cstr(a, schema->u.schema.name);
	e->table = arena_cstr(a, d.table->name);
	e->constraint = arena_cstr(a, x->name);
	TRY(ex_index_open(a, d.table, x, &d.index));
	for (unsigned i = 0; i < 2 && sql_may_see_key(env, x); i++)
		keys[i] = key_text(&d, pair->keys[i], pair->rows[i]);
	if (!keys[0] || !keys[1])
		return err_detail(e, "Key conflicts %s.",
		    pair->creating ? "exist" : "with existing key");
	return err_detail(e, "Key %s conflicts with %skey %s.", keys[0],
	    pair->creating ? "" : "existing ", keys[1]);
}

/* ---- existing rows ---- */

/* Checks the next entries of the scan, and sets pair->keys to a conflict. */
static struct err *
validate_batch(struct arena *a, struct sql_source *src, struct sql_scan *scan,
    struct sql_exclusion_pair *pair, bool *more)
{
	const struct sql_get_req what = {
	    .table = pair->index->entries, .fresh = true, .conflicts = true};
	struct str *keys = NULL;
	struct sql_row row, *rows;
	uint32_t n = 0, cap = 0;
	bool *found;

	TRY(src->ops->check(src, a));
	while (n < VALIDATE_KEYS) {
		TRY(src->ops->scan_next(scan, a, &row, more));
		if (!*more)
			break;
		keys = arena_more(a, keys, n, &cap, sizeof *keys);
		keys[n++] = arena_str(a, row.key);
	}
	rows = NEW_N(a, struct sql_row, n + 1);
	found = NEW_N(a, bool, n + 1);
	TRY(src->ops->get(src, a, &what, keys, n, rows, found));
	for (uint32_t i = 0; i < n && !pair->keys[0].len; i++)
		if (found[i]) {
			pair->keys[0] = keys[i];
			pair->keys[1] = rows[i].key;
		}
	return NULL;
}

struct err *
sql_exclusion_validate(struct arena *a, const struct sql_env *env,
    struct sql_source *src, const struct cl_index *x)
{
	const struct sql_scan_req all = {
	    .table = x->entries, .fresh = true, .ordered = true};
	struct sql_exclusion_pair pair = {.index = x, .creating = true};
	struct arena *batch = arena_new(a, "entries");
	struct sql_scan *scan;
	struct err *e = NULL;
	bool more = true;

	TRY(src->ops->scan_open(src, a, &all, &scan));
	while (!e && more) {
		arena_reset(batch);
		e = validate_batch(batch, src, scan, &pair, &more);
		if (!e && pair.keys[0].len)
			e = sql_exclusion_error(a, env, src, &pair);
	}
	e = e ? err_copy(a, e) : NULL;
	src->ops->scan_close(scan);
	arena_free(batch);
	return e;
}
