#include "gateway/commands/table/rewrite_load_key.h"

#include "expr/func.h"
#include "expr/load_key.h"
#include "expr/table.h"
#include "gateway/kv/source.h"
#include "gateway/schema/renumber.h"

/* The ids of the equality functions. */
enum { INT4EQ = 65, INT8EQ = 467, INT84EQ = 474, INT82EQ = 1856 };
enum { UUID_EQ = 2956 };

static bool
names_load_column(const struct gw_rewrite *r, const struct cl_table *t)
{
	const struct cl_column *c = ex_load_column(t);

	return c && c->id == t->load_key && r->key.n_columns == 1 &&
	       str_eq(r->key.columns[0], c->name);
}

/* This spares writers the hold when the table has had later inserts. */
static bool
has_ordinary_keys(struct gw_stmt *s, struct arena *a, const struct cl_table *t)
{
	struct val first = ex_block_value(
	    a, cl_table_column_id(t, t->pkey[0])->type, EX_FIRST_BLOCK);
	struct sql_scan_req what = {.table = t, .limit = 1};
	struct sql_source *source = gw_source_new(a, s);
	struct buf start = {.arena = a};
	uint64_t rows;

	ex_table_key_prefix(&start, t, &first, 1);
	what.start = buf_view(&start);
	return source->ops->scan_sample(source, a, &what, &rows) || rows;
}

bool
gw_load_key_is_wanted(struct gw_stmt *s, const struct gw_rewrite *r)
{
	return r->keys_added == 1 && !r->key_index && !r->computes &&
	       !r->forced && !r->distributes && !r->reshards && !r->added &&
	       names_load_column(r, r->bound) &&
	       !has_ordinary_keys(s, r->arena, r->bound);
}

/* ---- the definition ---- */

/* Entry rows begin with the table's key if their index has it. A node omits the
 * key from a projection, which a gateway with the old definition would need. */
static bool
keeps_entries(
    struct arena *a, const struct cl_table *keyed, const struct cl_index *x)
{
	const struct cl_table *was = x->entries, *is;

	if (x->covering)
		return false;
	if (!was)
		return true;
	is = cl_index_entries(a, keyed, x);
	return is && is->ordered == was->ordered && is->n_pkey == was->n_pkey &&
	       memcmp(is->pkey, was->pkey, is->n_pkey * sizeof *is->pkey) ==
		   0 &&
	       (is->ordered || is->n_distribute == was->n_distribute);
}

/* The nodes have the columns of both definitions until COMMIT, and expressions
 * name columns by position. So the hidden ones stay, as dropped columns. */
static void
keep_positions(struct arena *a, struct cl_table *t, const struct cl_table *old)
{
	struct cl_column *columns = NEW_N(a, struct cl_column, old->n_columns);

	for (uint32_t i = 0; i < old->n_columns; i++) {
		const struct cl_column *c = &old->columns[i];

		columns[i] = cl_table_in_key(old, c->id)
				 ? (struct cl_column){.id = c->id,
				       .type = c->type,
				       .typmod = -1,
				       .flags = CL_COL_HIDDEN | CL_COL_DROPPED}
				 : *cl_table_column_id(t, c->id);
	}
	t->columns = columns;
	t->n_columns = old->n_columns;
}

struct err *
gw_load_key_define(struct gw_change *ch, struct gw_rewrite *r,
    const struct cl_object *old, struct cl_object *out, bool *fits)
{
	struct cl_table *t = &out->u.table;
	struct cl_column *columns;
	const struct cl_index *x;

	*out = *old;
	*fits = names_load_column(r, t);
	if (!*fits)
		return NULL;
	t->columns = columns =
	    arena_dup(ch->own, t->columns, t->n_columns * sizeof *columns);
	TRY(gw_rewrite_key(ch, r, t, columns));
	TRY(gw_sharding_set(ch, gw_sharding_of(ch->catalog, &old->u.table), t));
	TRY(gw_renumber_check(ch, t, "rewrite"));
	keep_positions(ch->own, t, &old->u.table);
	t->pkey_name = r->key_name;
	*fits = t->ordered;
	for (size_t at = 0; (x = cl_index_each(ch->catalog, t->id, &at));)
		*fits = *fits && keeps_entries(ch->own, t, x);
	return NULL;
}

void
gw_load_key_adopt(
    struct gw_change *ch, const struct gw_rewrite *r, struct cl_object *table)
{
	const struct cl_index *x;

	table->u.table.version++;
	cl_ddl_replace(ch->ddl, table);
	for (size_t at = 0; (x = cl_index_each(ch->catalog, table->id, &at));) {
		struct cl_object o = *cl_find(ch->catalog, CL_INDEX, x->id);

		o.u.index.precedes_pkey = gw_rewrite_precedes_key(ch, r, x);
		if (o.u.index.precedes_pkey != x->precedes_pkey)
			cl_ddl_replace(ch->ddl, &o);
	}
}

/* ---- the scan ---- */

static struct expr *
equality(struct arena *a, uint32_t function, struct expr *x, struct expr *y)
{
	struct expr *args[] = {x, y};

	return ex_call(
	    a, ex_func(function), arena_dup(a, args, sizeof args), 2);
}

/* Over the block, the counter and the load column. */
static struct expr *
has_other_key(struct arena *a, uint32_t type)
{
	uint32_t same = type == EX_UUID   ? UUID_EQ
			: type == EX_INT8 ? INT8EQ
			: type == EX_INT4 ? INT84EQ
					  : INT82EQ;
	struct expr **args = NEW_N(a, struct expr *, 3);

	args[0] = equality(a, same,
	    ex_column(a, 0, type == EX_UUID ? EX_UUID : EX_INT8, -1),
	    ex_column(a, 2, type, -1));
	args[1] = equality(a, INT4EQ, ex_column(a, 1, EX_INT4, -1),
	    ex_const(a, val_int(EX_INT4, EX_NO_COUNTER)));
	args[2] = ex_op(a, EX_AND, EX_BOOL, args, 2);
	return ex_op(a, EX_IS_NOT_TRUE, EX_BOOL, args + 2, 1);
}

struct err *
gw_load_key_verify(struct sql_source *source, struct arena *a,
    const struct cl_table *t, bool *all)
{
	const uint32_t columns[] = {t->pkey[0], t->pkey[1], t->load_key};
	const struct sql_scan_req what = {.table = t,
	    .columns = columns,
	    .n_columns = sizeof columns / sizeof *columns,
	    .filter = has_other_key(a, ex_load_column(t)->type),
	    .limit = 1,
	    .all_at_once = true};
	struct sql_scan *scan;
	struct sql_row row;
	bool found = true;
	struct err *e;

	TRY(source->ops->scan_open(source, a, &what, &scan));
	e = source->ops->scan_next(scan, a, &row, &found);
	if (e)
		e = err_copy(a, e);
	source->ops->scan_close(scan);
	*all = !found;
	return e;
}
