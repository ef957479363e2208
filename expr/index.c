#include "expr/index.h"

#include "base/arena_room.h"
#include "base/guard_offload.h"
#include "base/not_zeroed.h"
#include "cluster/entry_table.h"
#include "cluster/msg.h"
#include "cluster/row.h"
#include "expr/exclusion/footprint.h"
#include "expr/func.h"
#include "expr/index_cover.h"
#include "expr/index_stored.h"
#include "expr/inverted/gist.h"
#include "expr/property.h"
#include "expr/range/range.h"
#include "expr/table.h"
#include "expr/text/collation.h"
#include "expr/text/compiled_rules.h"
#include "expr/text/equality.h"

_Static_assert(EX_INDEX_KEY_MAX + 64 <= CL_KEY_MAX, "a key travels");
/* Unicode's longest expansion, repeated in a citext, stays below this in ICU's
 * orders. In the built-in order 2,500 of them do, and any text. */
#define SORT_KEYS_MAX (CL_SCAN_KEY_MAX - 3 * CL_KEY_MAX)

/* What the index looks at, by `ids`: first the inputs of its trees, in the
 * order in which they count them, then its plain columns. */
struct ex_index {
	const struct cl_table *table;
	const struct cl_index *index;
	uint32_t n_ids;
	uint32_t *ids;
	uint32_t *places;    /* of each id, in table->columns */
	struct expr **trees; /* by column of the index; NULL: the next plain */
	struct expr *where;  /* NULL: all rows */
	bool may_fail;       /* its trees may, also on short values */
	/* By column, if the key is just stored columns; otherwise NULL. */
	const struct ex_type **stored_types;
};

/* Up to this size, a text makes a valid tsvector. */
#define SHORT_BYTES (32u << 10)

static struct err *
malformed(struct arena *a, const struct cl_index *index)
{
	return ERR(a, ERRCODE_DATA_CORRUPTED,
	    "definition of index \"%.*s\" is malformed", STR_FMT(index->name));
}

static struct err *
add_id(struct arena *a, struct ex_index *x, uint32_t id)
{
	const struct cl_column *c = cl_table_column_id(x->table, id);

	if (!c)
		return malformed(a, x->index);
	x->places[x->n_ids] = (uint32_t)(c - x->table->columns);
	x->ids[x->n_ids++] = id;
	return NULL;
}

/* Columns that a tree looks at are among the inputs. */
static bool
inputs_suffice(const struct expr *e, uint32_t n_inputs)
{
	if (e->node == EX_COLUMN && e->u.col >= n_inputs)
		return false;
	for (uint32_t i = 0; i < e->n_args; i++)
		if (!inputs_suffice(e->args[i], n_inputs))
			return false;
	return true;
}

static struct err *
decode_tree(struct arena *a, const struct cl_index *index, struct str tree,
    uint32_t type, struct expr **out)
{
	TRY(ex_decode(a, tree, out));
	if ((*out)->type != type || !inputs_suffice(*out, index->n_inputs))
		return malformed(a, index);
	return NULL;
}

static bool
can_order(
    struct arena *a, const struct cl_table *t, const struct cl_index_column *c)
{
	const struct cl_column *of = cl_table_column_id(t, c->column);

	return !t->open && !c->locale.len && ex_order_key_suits(c->type) &&
	       (!of || ex_order_key_suits(of->type)) &&
	       !ex_locale_version(a, c->order_locale, &(struct str){0});
}

static struct err *
decode_trees(struct arena *a, struct ex_index *x)
{
	const struct cl_index *index = x->index;

	for (uint32_t i = 0; i < index->n_columns; i++) {
		const struct cl_index_column *c = &index->columns[i];
		const struct ex_type *type = ex_type(c->type);

		if (!x->table->open &&
		    (!type || (!type->key_enc && !index->inverted)))
			return malformed(a, index);
		if (c->order_locale.len && !can_order(a, x->table, c))
			return malformed(a, index);
		if (index->exclusion && !ex_exclusion_op(c->excludes, c->type))
			return malformed(a, index);
		if (c->expr.len)
			TRY(decode_tree(
			    a, index, c->expr, c->type, &x->trees[i]));
		/* Other infallible calls can make a long value of a short one.
		 */
		x->may_fail |=
		    x->trees[i] &&
		    !ex_tree_is(x->trees[i], EX_LEAKPROOF | EX_LENGTH_LIMIT);
	}
	if (index->where.len)
		TRY(decode_tree(a, index, index->where, EX_BOOL, &x->where));
	return NULL;
}

/* Other indexes are only recorded. */
static bool
is_evaluated(const struct cl_index *x)
{
	return ex_index_is_stored(x) || x->inverted || x->exclusion;
}

/* Returns the type of the index's column `i` if its key needs nothing but the
 * decoded value from the row, and otherwise NULL. */
static const struct ex_type *
stored_type(const struct ex_index *x, uint32_t i)
{
	const struct cl_index_column *key = &x->index->columns[i];
	const struct cl_column *c = cl_table_column_id(x->table, key->column);
	const struct ex_type *type = c ? ex_type(c->type) : NULL;

	if (!type || !type->key_enc || c->type == EX_UNKNOWN || x->trees[i] ||
	    key->locale.len || key->order_locale.len || c->layouts.len ||
	    c->flags & (CL_COL_MIXED | CL_COL_DROPPED))
		return NULL;
	for (uint32_t k = 0; k < x->table->n_pkey; k++)
		if (x->table->pkey[k] == c->id)
			return NULL;
	return type;
}

static void
find_stored_types(struct arena *a, struct ex_index *x)
{
	const struct ex_type **types;

	if (x->table->open || x->index->inverted || x->index->n_inputs ||
	    x->where || !ex_index_is_stored(x->index))
		return;
	types = NEW_N(a, const struct ex_type *, x->index->n_columns);
	for (uint32_t i = 0; i < x->index->n_columns; i++)
		if (!(types[i] = stored_type(x, i)))
			return;
	x->stored_types = types;
}

struct err *
ex_index_open(struct arena *a, const struct cl_table *t,
    const struct cl_index *index, struct ex_index **out)
{
	struct ex_index *x = NEW(a, struct ex_index);
	uint32_t n = index->n_inputs + index->n_columns;

	*out = NULL;
	x->table = t;
	x->index = index;
	x->ids = NEW_N(a, uint32_t, n);
	x->places = NEW_N(a, uint32_t, n);
	x->trees = NEW_N(a, struct expr *, index->n_columns);
	if (index->table != t->id)
		return malformed(a, index);
	if (!is_evaluated(index)) {
		*out = x;
		return NULL;
	}
	for (uint32_t i = 0; i < index->n_inputs; i++)
		TRY(add_id(a, x, index->inputs[i]));
	for (uint32_t i = 0; i < index->n_columns; i++)
		if (index->columns[i].column)
			TRY(add_id(a, x, index->columns[i].column));
	TRY(decode_trees(a, x));
	find_stored_types(a, x);
	*out = x;
	return NULL;
}

static struct cl_key_order
order_of(const struct cl_index_column *c)
{
	return (struct cl_key_order){c->desc, c->nulls_first};
}

/* Returns how many of the bytes are a sort key, or SIZE_MAX if the value is too
 * long to have one. It then writes the empty text, which is no order key. */
static size_t
put_column(struct buf *out, const struct cl_table *t,
    const struct cl_index *index, uint32_t i, struct val v)
{
	const struct cl_index_column *c = &index->columns[i];
	enum cl_tag tag = CL_TAG_NONE;
	size_t added = 0;

	if (t->open && !v.null)
		tag = ex_type(v.type)->tag;
	if (c->order_locale.len && !index->ordered && !v.null) {
		struct val text = ex_without_padding(v);

		if (ex_index_order_key(out->arena, c->order_locale, text, &v)) {
			added = v.u.s.len - text.u.s.len;
		} else {
			v.u.s = STR("");
			added = SIZE_MAX;
		}
	}
	ex_key_put(out, tag, order_of(c), v);
	return added;
}

void
ex_index_put(struct buf *out, const struct cl_table *t,
    const struct cl_index *index, uint32_t i, struct val v)
{
	ASSERT(i < index->n_columns);
	(void)put_column(out, t, index, i, v);
}

bool
ex_index_convert_key(struct buf *out, const struct cl_table *t,
    const struct cl_index *index, bool to_plain, struct str *key)
{
	struct cur c = cur_of(*key);
	struct buf again;

	buf_init(&again, out->arena);
	for (uint32_t i = 0, n = cl_index_collated_width(index); i < n; i++) {
		const struct cl_index_column *col = &index->columns[i];
		size_t from = key->len - c.left;
		struct str bytes;
		struct val v;

		if (!ex_key_get(&c, order_of(col), out->arena, col->type, &v))
			return false;
		bytes = str_of(key->p + from, key->len - c.left - from);
		v.type = col->type;
		if (!col->order_locale.len || v.null) {
			buf_str(out, bytes);
		} else if (!to_plain) {
			ex_index_put(out, t, index, i, v);
		} else {
			v.u.s = ex_order_key_text(v.u.s);
			again.len = 0;
			ex_index_put(&again, t, index, i, v);
			if (!str_eq(buf_view(&again), bytes))
				return false;
			ex_key_put(out, CL_TAG_NONE, order_of(col), v);
		}
	}
	*key = str_skip(*key, key->len - c.left);
	return true;
}

bool
ex_index_pk(struct arena *scratch, const struct cl_table *t,
    const struct cl_index *index, struct str key, struct str *pk)
{
	struct cur c = cur_of(key);

	*pk = STR_NONE;
	for (uint32_t i = 0; i < index->n_columns; i++) {
		const struct cl_index_column *col = &index->columns[i];
		struct val v;

		if (!ex_key_get(&c, order_of(col), scratch,
			t->open ? 0 : col->type, &v))
			return false;
	}
	*pk = str_of(key.p + (key.len - c.left), c.left);
	return true;
}

/* An open table takes values of any type, an index only ordered ones. */
static struct err *
no_order(struct arena *a, const struct ex_index *x, const struct ex_type *type)
{
	struct err *e = ERR(a, ERRCODE_FEATURE_NOT_SUPPORTED,
	    "a value of type %s has no order and cannot be in index \"%.*s\"",
	    type->sql_name, STR_FMT(x->index->name));

	e->table = arena_cstr(a, x->table->name);
	return e;
}

static struct err *
too_long(struct arena *a, const struct ex_index *x, size_t size)
{
	struct err *e = ERR(a, ERRCODE_PROGRAM_LIMIT_EXCEEDED,
	    "index row size %zu exceeds maximum %u for index \"%.*s\"", size,
	    EX_INDEX_KEY_MAX, STR_FMT(x->index->name));

	e->table = arena_cstr(a, x->table->name);
	return err_hint(e, "Consider an index of an MD5 hash of the value.");
}

/* The values of the index' columns. */
static struct err *
eval_columns(struct arena *a, const struct ex_index *x,
    const struct ex_ctx *ctx, struct val *out)
{
	uint32_t plain = x->index->n_inputs;

	for (uint32_t i = 0; i < x->index->n_columns; i++) {
		if (x->trees[i])
			TRY(ex_eval(ctx, x->trees[i], &out[i]));
		else
			out[i] = ctx->row[plain++];
		if (x->index->inverted)
			continue;
		if (!out[i].null && !ex_type(out[i].type)->key_enc)
			return no_order(a, x, ex_type(out[i].type));
		if (!out[i].null)
			TRY(ex_table_check_open_key(a, x->table, out[i].type));
	}
	return NULL;
}

struct evaluation {
	const struct ex_index *x;
	struct ex_ctx ctx;
	struct val *out;
	bool *in;
};

static struct err *
evaluate(void *arg)
{
	const struct evaluation *v = arg;
	struct val in;

	/* Not ex_test: all versions have to refuse the same rows. */
	if (v->x->where) {
		*v->in = false;
		TRY(ex_eval(&v->ctx, v->x->where, &in));
		*v->in = !in.null && in.u.b;
	}
	return *v->in ? eval_columns(v->ctx.arena, v->x, &v->ctx, v->out)
		      : NULL;
}

struct err *
ex_index_values(struct arena *a, const struct ex_index *x,
    const struct val *inputs, struct val *out, bool *in)
{
	struct evaluation v = {x,
	    {.arena = a,
		.env = &ex_env_default,
		.row = inputs,
		.n_row = x->n_ids},
	    out, in};

	*in = is_evaluated(x->index);
	return guard_run_ambient(a, evaluate, &v);
}

/* Refuses a row for which the nodes could not compute an inverted index's
 * columns. Text is not analyzed twice where that cannot fail. */
static struct err *
check_inverted(
    struct arena *a, const struct ex_index *x, const struct val *vals)
{
	struct val columns[CL_INDEX_COLUMNS_MAX];
	size_t bytes = 0;
	bool in;

	for (uint32_t i = 0; i < x->index->n_inputs; i++)
		if (!vals[i].null && val_has_bytes(vals[i].type))
			bytes += vals[i].u.s.len;
	if (!x->may_fail && !x->where && bytes <= SHORT_BYTES)
		return NULL;
	return ex_index_values(a, x, vals, columns, &in);
}

/* From the values of x->ids. */
static struct err *
put_key(struct arena *a, const struct ex_index *x, const struct val *vals,
    struct str pk, struct buf *out, bool *in)
{
	struct val columns[CL_INDEX_COLUMNS_MAX] NOT_ZEROED;
	size_t before = out->len, sort_keys = 0, size;

	memset(columns, 0, x->index->n_columns * sizeof *columns);
	if (x->index->inverted) {
		struct err *e = check_inverted(a, x, vals);

		return ex_gist_tolerates(x->index, e) ? NULL : e;
	}
	if (ex_index_is_stored(x->index))
		TRY(ex_index_values(a, x, vals, columns, in));
	if (!*in)
		return NULL;
	for (uint32_t i = 0; i < x->index->n_columns; i++)
		TRY(ex_equality_key(
		    a, x->index->columns[i].locale, &columns[i]));
	/* A key that is far too long is not worth the memory to complete it. */
	for (uint32_t i = 0; i < x->index->n_columns &&
			     out->len - before - sort_keys < ARENA_ROOM_MIN;
	     i++) {
		struct str locale = x->index->columns[i].order_locale;
		size_t added;

		/* put_column would wait too, but cannot return a cancel. */
		if (locale.len)
			TRY(ex_rules_await(a, locale));
		added = put_column(out, x->table, x->index, i, columns[i]);
		if (added > SORT_KEYS_MAX - sort_keys)
			return too_long(a, x, columns[i].u.s.len);
		sort_keys += added;
		/* A batch of such keys can take minutes. */
		if (added && ex_has_more_marks(columns[i].u.s, EX_USUAL_MARKS))
			TRY(guard_check_ambient(a));
	}
	buf_str(out, pk);
	size = out->len - before - sort_keys;
	/* The hidden index has the primary key twice, and must take every row.
	 */
	return size > (x->index->sorts_pkey ? 2 * CL_KEY_MAX : EX_INDEX_KEY_MAX)
		   ? too_long(a, x, size)
		   : NULL;
}

/* What the index looks at, of a row by position in table->columns. */
static struct val *
values_of(struct arena *a, const struct ex_index *x, const struct val *vals)
{
	struct val *mine = NEW_N(a, struct val, x->n_ids);

	for (uint32_t i = 0; i < x->n_ids; i++)
		mine[i] = vals[x->places[i]];
	return mine;
}

struct err *
ex_index_key(struct arena *a, const struct ex_index *x, const struct val *vals,
    struct str pk, struct buf *out, bool *in)
{
	*in = false;
	return put_key(a, x, values_of(a, x, vals), pk, out, in);
}

struct err *
ex_index_check_row(struct arena *a, const struct ex_index *x,
    const struct val *vals, struct str pk)
{
	struct buf key;
	bool in;

	if (x->index->inverted)
		return check_inverted(a, x, values_of(a, x, vals));
	buf_init(&key, a);
	return ex_index_key(a, x, vals, pk, &key, &in);
}

struct err *
ex_index_read(struct arena *a, const struct ex_index *x, struct str pk,
    struct str row, struct val **inputs)
{
	*inputs = NEW_N(a, struct val, x->n_ids);
	return (x->table->open ? ex_table_read_stored : ex_table_read)(
	    a, x->table, pk, row, x->ids, x->n_ids, *inputs);
}

bool
ex_index_stored_key(struct arena *a, const struct ex_index *x, struct str pk,
    struct str row, struct buf *out)
{
	struct val vals[CL_INDEX_COLUMNS_MAX] NOT_ZEROED;
	size_t before = out->len, bytes = 0;
	struct cl_row_cur it;
	struct cl_row_col col;
	uint32_t found = 0;

	if (!x->stored_types || !cl_row_open(row, &it))
		return false;
	while (cl_row_step(&it, &col))
		for (uint32_t i = 0; i < x->n_ids; i++) {
			const struct ex_type *type = x->stored_types[i];

			if (x->ids[i] != col.id)
				continue;
			vals[i] = (struct val){
			    .type = x->table->columns[x->places[i]].type};
			bytes += col.v.len;
			if (col.tag != type->tag || !col.v.len ||
			    bytes > EX_INDEX_KEY_MAX ||
			    !type->row_dec(a, col.v, &vals[i]))
				return false;
			found++;
		}
	if (found < x->n_ids || !cl_row_ok(&it))
		return false;
	for (uint32_t i = 0; i < x->n_ids; i++)
		x->stored_types[i]->key_enc(
		    out, CL_TAG_NONE, order_of(&x->index->columns[i]), vals[i]);
	buf_str(out, pk);
	if (out->len - before <= EX_INDEX_KEY_MAX)
		return true;
	out->len = before;
	return false;
}

struct err *
ex_index_row_key(struct arena *a, const struct ex_index *x, struct str pk,
    struct str row, struct buf *out, bool *in)
{
	struct val *vals;

	*in = ex_index_stored_key(a, x, pk, row, out);
	if (*in)
		return NULL;
	TRY(ex_index_read(a, x, pk, row, &vals));
	return put_key(a, x, vals, pk, out, in);
}

const struct cl_index *
ex_index_definition(const struct ex_index *x)
{
	return x->index;
}

const uint32_t *
ex_index_inputs(const struct ex_index *x, uint32_t *n)
{
	*n = x->n_ids;
	return x->ids;
}

bool
ex_index_same_value(const struct val *v, const struct val *w)
{
	if (v->type != w->type || v->null != w->null)
		return false;
	if (v->null)
		return true;
	return val_has_bytes(v->type) ? str_eq(v->u.s, w->u.s)
	       : v->type == EX_BOOL
		   ? v->u.b == w->u.b
		   : v->type != EX_INTERVAL && v->type != EX_TIMETZ &&
			 v->u.i == w->u.i;
}

bool
ex_index_same_inputs(
    const struct ex_index *x, const struct val *one, const struct val *other)
{
	for (uint32_t i = 0; i < x->n_ids; i++)
		if (!ex_index_same_value(&one[i], &other[i]))
			return false;
	return true;
}

bool
ex_index_same_rows(struct arena *a, const struct ex_index *x,
    const struct val *one, const struct val *other)
{
	return ex_index_same_inputs(
	    x, values_of(a, x, one), values_of(a, x, other));
}

/* ---- entry rows ---- */

static bool
is_empty_period(struct val v)
{
	return !v.null && !ex_span_open(v).rest.left;
}

static struct err *
empty_period(struct arena *a, const struct ex_index *x)
{
	const struct cl_column *c = cl_table_column_id(
	    x->table, x->index->columns[x->index->n_columns - 1].column);

	return ERR(a, ERRCODE_CHECK_VIOLATION,
	    "empty WITHOUT OVERLAPS value found in column \"%.*s\" in relation "
	    "\"%.*s\"",
	    STR_FMT(c ? c->name : STR("?")), STR_FMT(x->table->name));
}

static struct err *
put_exclusion_entry(struct arena *a, const struct ex_index *x,
    const struct val *vals, struct str pk, struct ex_entry *out)
{
	const struct cl_table *t = x->index->entries;
	struct val columns[CL_INDEX_COLUMNS_MAX];
	struct buf key;
	bool in;

	*out = (struct ex_entry){.in = false};
	TRY(ex_index_values(a, x, vals, columns, &in));
	if (in && x->index->temporal &&
	    is_empty_period(columns[x->index->n_columns - 1]))
		return empty_period(a, x);
	for (uint32_t i = 0; in && i < x->index->n_columns; i++) {
		in = !columns[i].null;
		TRY(ex_equality_key(
		    a, x->index->columns[i].locale, &columns[i]));
	}
	if (!in || !(out->vals = ex_footprint_entry(a, x->index, columns, pk)))
		return NULL;
	buf_init(&key, a);
	ex_table_key_prefix(&key, t, out->vals, t->n_pkey);
	out->key = buf_view(&key);
	out->in = true;
	return key.len > EX_INDEX_KEY_MAX ? too_long(a, x, key.len) : NULL;
}

/* The row of an entry table, without its projection. */
static struct err *
put_key_entry(struct arena *a, const struct ex_index *x, const struct val *vals,
    struct str pk, struct ex_entry *out)
{
	struct buf key;

	*out = (struct ex_entry){.vals = NEW_N(a, struct val, 2)};
	out->vals[0] = out->vals[1] = val_null(EX_BYTEA);
	buf_init(&key, a);
	TRY(put_key(a, x, vals, pk, &key, &out->in));
	out->key = buf_view(&key);
	return NULL;
}

/* From the values of x->ids. */
static struct err *
put_row_entry(struct arena *a, const struct ex_index *x, const struct val *vals,
    struct str pk, struct ex_entry *out)
{
	const struct cl_table *t = x->index->entries;
	uint32_t n = x->index->n_columns;
	struct val key[CL_INDEX_COLUMNS_MAX + 1] NOT_ZEROED;
	struct buf b;

	if (x->index->exclusion)
		return put_exclusion_entry(a, x, vals, pk, out);
	if (x->index->ordered)
		return put_key_entry(a, x, vals, pk, out);
	ASSERT(t && t->n_pkey == n + x->index->global && t->n_columns == n + 1);
	*out = (struct ex_entry){.vals = NEW_N(a, struct val, n + 1)};
	TRY(ex_index_values(a, x, vals, out->vals, &out->in));
	for (uint32_t i = 0; i < n && !x->index->nulls_not_distinct; i++)
		out->in = out->in && !out->vals[i].null;
	if (!out->in)
		return NULL;
	out->vals[n] = val_str(EX_BYTEA, pk);
	for (uint32_t i = 0; i < t->n_pkey; i++) {
		uint32_t at = t->pkey[i] - 1;

		key[i] = out->vals[at];
		if (at == n || !x->index->columns[at].locale.len)
			continue;
		TRY(ex_equality_key(a, x->index->columns[at].locale, &key[i]));
		out->vals[at].type = t->columns[at].type;
	}
	buf_init(&b, a);
	ex_table_key_prefix(&b, t, key, t->n_pkey);
	out->key = buf_view(&b);
	return b.len > EX_INDEX_KEY_MAX ? too_long(a, x, b.len) : NULL;
}

struct err *
ex_index_entry(struct arena *a, const struct ex_index *x,
    const struct val *vals, struct str pk, struct ex_entry *out)
{
	return put_row_entry(a, x, values_of(a, x, vals), pk, out);
}

struct err *
ex_index_row_entry(struct arena *a, const struct ex_index *x, struct str pk,
    struct str row, struct ex_entry *out)
{
	struct val *vals;

	TRY(ex_index_read(a, x, pk, row, &vals));
	TRY(put_row_entry(a, x, vals, pk, out));
	if (x->index->ordered && out->in &&
	    (row = ex_index_projection(a, x->index, row)).len)
		out->vals[1] = val_str(EX_BYTEA, row);
	return NULL;
}

void
ex_entry_text(struct buf *out, const struct ex_env *env,
    const struct cl_table *entries, const struct val *vals)
{
	buf_str(out, STR("Key ("));
	for (uint32_t i = 0; i < entries->n_pkey; i++) {
		buf_str(out, i ? STR(", ") : STR(""));
		buf_str(out, entries->columns[i].name);
	}
	buf_str(out, STR(")=("));
	for (uint32_t i = 0; i < entries->n_pkey; i++) {
		buf_str(out, i ? STR(", ") : STR(""));
		if (vals[i].null)
			buf_str(out, STR("null"));
		else
			ex_out(out, env, vals[i]);
	}
	buf_str(out, STR(")"));
}
