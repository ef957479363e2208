/* The tables of unique and global indexes' entries.  They are made of index and
 * table whenever a snapshot has another one of either, and are nowhere stored:
 * so placement and schema version cannot part from the table's. */
#include "cluster/entry_table.h"

/* PostgreSQL's OIDs. */
#define TYPE_BYTEA   17u
#define TYPE_NAME    19u
#define TYPE_TEXT    25u
#define TYPE_BPCHAR  1042u
#define TYPE_VARCHAR 1043u
#define TYPE_INT8    20u

/* The place of a table's column among the index' columns, or n_columns. */
static uint32_t
place_of(const struct cl_index *x, uint32_t column)
{
	uint32_t i = 0;

	while (i < x->n_columns &&
	       (x->columns[i].column != column || x->columns[i].locale.len))
		i++;
	return i;
}

/* Key columns: those that place the table's rows, if all are there, then the
 * others. Ids are places, from 1. */
static void
choose_key(struct arena *a, const struct cl_table *t, const struct cl_index *x,
    struct cl_table *out)
{
	uint32_t *key = NEW_N(a, uint32_t, x->n_columns + 1);
	uint32_t n = cl_table_placing(t), k = 0;

	for (uint32_t i = 0; i < n; i++)
		if (place_of(x, t->pkey[i]) == x->n_columns)
			n = 0;
	for (uint32_t i = 0; i < n; i++)
		key[k++] = place_of(x, t->pkey[i]) + 1;
	for (uint32_t id = 1; id <= x->n_columns; id++) {
		uint32_t at = 0;

		while (at < n && key[at] != id)
			at++;
		if (at == n)
			key[k++] = id;
	}
	/* Rows of one value have an entry each, together. */
	if (x->global) {
		key[k++] = x->n_columns + 1;
		n = n ? n : x->n_columns;
	}
	out->pkey = key;
	out->n_pkey = k;
	out->n_distribute = n < k ? n : 0;
}

/* As the table's column, for a value of it; false when it has none such. */
static bool
describe_column(const struct cl_table *t, const struct cl_index_column *c,
    struct cl_column *out)
{
	const struct cl_column *of = cl_table_column_id(t, c->column);

	out->typmod = -1;
	out->type = c->type;
	out->name = c->expr_sql;
	if (!c->column)
		return true;
	if (!of)
		return false;
	out->type = of->type;
	out->typmod = of->typmod;
	out->name = of->name;
	out->flags = of->flags & CL_COL_MIXED;
	return true;
}

/* See expr/exclusion/footprint.h. */
static const struct cl_table *
describe_exclusion(struct cl_table *out)
{
	static const uint32_t key[] = {1, 2, 3};
	static const struct cl_column columns[] = {
	    {1, {"bucket", 6}, TYPE_INT8, .typmod = -1},
	    {2, {"footprint", 9}, TYPE_BYTEA, .typmod = -1},
	    {3, {"primary key", 11}, TYPE_BYTEA, .typmod = -1}};

	out->columns = columns;
	out->pkey = key;
	out->n_columns = out->n_pkey = sizeof key / sizeof *key;
	out->next_column = out->n_columns + 1;
	out->n_distribute = 1;
	return out;
}

/* The keys of an entry table are those of its index, which only expr/index.h
 * decodes. Its rows are empty, or have a projection (expr/index_cover.h). Their
 * meaning never changes. */
static const struct cl_table *
describe_entry_table(struct cl_table *out)
{
	static const uint32_t key[] = {1};
	static const struct cl_column columns[] = {
	    {1, {"index key", 9}, TYPE_BYTEA, .typmod = -1},
	    {CL_PROJECTION_COLUMN, {"projection", 10}, TYPE_BYTEA,
		.typmod = -1}};

	out->columns = columns;
	out->pkey = key;
	out->n_pkey = out->version = 1;
	out->n_columns = out->index->covering ? 2 : 1;
	out->next_column = out->n_columns + 1;
	out->n_distribute = 0;
	out->open = false;
	return out;
}

/* Error messages need the value, which an equality key does not give back. The
 * type bpchar has the same key form, and is also stored in the row. */
static void
keep_in_row(struct cl_column *c)
{
	if (c->type == TYPE_TEXT || c->type == TYPE_VARCHAR ||
	    c->type == TYPE_NAME)
		c->type = TYPE_BPCHAR;
}

const struct cl_table *
cl_index_entries(
    struct arena *a, const struct cl_table *t, const struct cl_index *x)
{
	struct cl_table *out = NEW(a, struct cl_table);
	uint32_t n = x->n_columns;
	struct cl_column *columns = NEW_N(a, struct cl_column, n + 1);

	ASSERT(cl_index_has_entries(x) && x->table == t->id);
	*out = *t;
	out->id = x->id;
	out->oid = x->oid;
	out->pkey_name = x->name;
	out->index = x;
	out->load_key = 0;
	out->ordered = (t->ordered || x->ordered) && !x->exclusion;
	if (x->ordered)
		return describe_entry_table(out);
	for (uint32_t i = 0; i < n; i++) {
		columns[i].id = i + 1;
		if (!describe_column(t, &x->columns[i], &columns[i]))
			return NULL;
		if (x->columns[i].locale.len)
			keep_in_row(&columns[i]);
	}
	if (x->exclusion)
		return describe_exclusion(out);
	columns[n] = (struct cl_column){.id = n + 1,
	    .name = STR("primary key"),
	    .type = TYPE_BYTEA,
	    .typmod = -1};
	out->columns = columns;
	out->n_columns = n + 1;
	out->next_column = n + 2;
	choose_key(a, t, x, out);
	return out;
}
