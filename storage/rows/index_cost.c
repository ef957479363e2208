#include "storage/rows/index_cost.h"

#include "base/guard.h"
#include "cluster/entry_table.h"
#include "cluster/feature.h"
#include "cluster/key.h"
#include "cluster/locale.h"
#include "cluster/msg.h"
#include "expr/large.h"
#include "expr/pushdown/trust.h"
#include "expr/text/collation.h"
#include "expr/text/compiled_rules.h"
#include "storage/engine/kv.h"
#include "storage/rows/derive.h"

#define LONG_BYTES (32u << 10)
/* LZ4 expands its input at most this many times. */
#define EXPANSION_MAX 256u
/* Costly text of n bytes takes as long as n * n / SQUARE_DIVISOR other ones. */
#define SQUARE_DIVISOR 8u
#define TABLE_CLASSES  4093u

/* By table id. Tables that share an entry are only precomputed needlessly. */
static atomic_bool had_costly_text[TABLE_CLASSES];

/* Whether the time and the result of a call are proportional to its input. The
 * list needs only the functions that are common in indexes. */
static bool
is_linear(const struct expr *call)
{
	static const char *const names[] = {"lower", "upper", "md5", "btrim",
	    "left", "right", "substr", "substring", "reverse", "length",
	    "textcat", "date_trunc", "date_part", "extract", "timezone",
	    "to_tsvector", "skaidb_to_tsvector", "tsvector_concat", "setweight",
	    "jsonb_object_field", "jsonb_object_field_text",
	    "jsonb_extract_path", "jsonb_extract_path_text",
	    "json_object_field_text", "int4range", "int8range", "daterange",
	    "tsrange", "tstzrange"};
	bool has_bytes = val_has_bytes(call->type);

	for (size_t i = 0; i < sizeof names / sizeof *names; i++)
		if (strcmp(call->u.func->name, names[i]) == 0)
			return true;
	for (uint32_t i = 0; i < call->n_args; i++)
		has_bytes |= val_has_bytes(call->args[i]->type);
	return !has_bytes || ex_call_is_elementary(call);
}

static bool
has_costly_call(const struct expr *e)
{
	for (uint32_t i = 0; i < e->n_args; i++)
		if (has_costly_call(e->args[i]))
			return true;
	return e->node == EX_CALL && !is_linear(e);
}

static bool
handles_bytes(const struct expr *e)
{
	for (uint32_t i = 0; i < e->n_args; i++)
		if (handles_bytes(e->args[i]))
			return true;
	return val_has_bytes(e->type);
}

static enum st_index_cost
cost_of_expr(const struct expr *e)
{
	if (ex_untrusted_calls(e))
		return has_costly_call(e) ? ST_COST_ANY : ST_COST_BY_SIZE;
	return handles_bytes(e) ? ST_COST_READING : ST_COST_NONE;
}

static enum st_index_cost
higher(enum st_index_cost x, enum st_index_cost y)
{
	return x > y ? x : y;
}

static enum st_index_cost
cost_of_tree(struct str tree)
{
	enum st_index_cost cost = ST_COST_NONE;
	struct arena *a;
	struct expr *e;

	if (!tree.len)
		return cost;
	a = guard_arena("index cost");
	if (!ex_decode(a, tree, &e))
		cost = cost_of_expr(e);
	arena_free(a);
	return cost;
}

/* A column has at most one of the two. */
static struct str
locale_of(const struct cl_index_column *c)
{
	return c->order_locale.len ? c->order_locale : c->locale;
}

static bool
has_rules(const struct cl_index *x)
{
	for (uint32_t i = 0; i < x->n_columns; i++)
		if (ex_tailored_rules(locale_of(&x->columns[i])).len)
			return true;
	return false;
}

enum st_index_cost
st_index_cost(const struct cl_index *x)
{
	enum st_index_cost cost = x->inverted ? ST_COST_BY_SIZE : ST_COST_NONE;

	if (x->state == CL_INDEX_FAILED ||
	    !(x->inverted || ex_index_is_stored(x)))
		return ST_COST_NONE;
	/* Each sandbox compiles the rules for itself. */
	if (has_rules(x) &&
	    (st_index_lacks_rules(x) || st_index_is_computed(x)))
		return ST_COST_ANY;
	if (str_eq(x->method, STR("hash")))
		cost = higher(cost, ST_COST_READING);
	for (uint32_t i = 0; i < x->n_columns; i++) {
		cost = higher(cost, cost_of_tree(x->columns[i].expr));
		/* A text of any length can have a short equality key. */
		if (x->columns[i].locale.len)
			cost = higher(cost, ST_COST_BY_SIZE);
	}
	return higher(cost, cost_of_tree(x->where));
}

enum st_index_cost
st_table_index_cost(const struct cl_catalog *c, uint32_t table)
{
	enum st_index_cost cost = ST_COST_NONE;
	const struct cl_index *x;

	for (size_t at = 0; (x = cl_index_each(c, table, &at));)
		cost = higher(cost, st_index_cost(x));
	return cost;
}

bool
st_row_is_long(struct str row)
{
	size_t size = row.len;
	struct cl_row_cur it;
	struct cl_row_col col;
	struct ex_large v;

	if ((size < LONG_BYTES / EXPANSION_MAX && !cl_row_is_large(row)) ||
	    !cl_row_open(row, &it))
		return false;
	while (cl_row_next(&it, &col))
		if (col.tag == CL_TAG_LARGE && ex_large_get(col.v, &v))
			size += v.size;
	return size >= LONG_BYTES;
}

/* ---- collated text ---- */

bool
st_index_is_collated(const struct cl_index *x)
{
	for (uint32_t i = 0; i < x->n_columns; i++) {
		struct str locale = locale_of(&x->columns[i]);

		if (locale.len && !cl_order_is_built_in(locale))
			return x->state != CL_INDEX_FAILED;
	}
	return false;
}

bool
st_table_is_collated(const struct cl_catalog *c, uint32_t table)
{
	const struct cl_index *x;

	for (size_t at = 0; (x = cl_index_each(c, table, &at));)
		if (st_index_is_collated(x))
			return true;
	return false;
}

static bool
is_collated_input(const struct cl_catalog *c, uint32_t table, uint32_t column)
{
	const struct cl_index *x;

	for (size_t at = 0; (x = cl_index_each(c, table, &at));)
		if (st_index_is_collated(x) && cl_index_reads(x, column))
			return true;
	return false;
}

static size_t
cost_of_length(size_t bytes)
{
	bytes = bytes < CL_KEY_MAX ? bytes : CL_KEY_MAX;
	return bytes * bytes / SQUARE_DIVISOR;
}

static size_t
cost_of_text(struct str text)
{
	return ex_has_more_marks(text, EX_USUAL_MARKS)
		   ? cost_of_length(text.len)
		   : 0;
}

/* A long value is precomputed for its size, or is no whole key. A shorter one
 * in chunks is not at hand, and counts as costly. */
static size_t
cost_of_large(struct cl_row_col col)
{
	struct ex_large v;
	struct arena *a;
	size_t cost;

	if (!ex_large_get(col.v, &v) || v.size >= LONG_BYTES)
		return 0;
	if (v.chunk)
		return cost_of_length(v.size);
	a = guard_arena("collation cost");
	cost = ex_large_expand(a, &col) ? 0 : cost_of_text(col.v);
	arena_free(a);
	return cost;
}

size_t
st_collation_cost(const struct cl_catalog *c, struct str key, struct str row)
{
	struct cl_row_cur it;
	struct cl_row_col col;
	bool has_columns = row.len && cl_row_open(row, &it);
	uint32_t table;
	uint16_t slot;
	struct str pk;
	size_t cost;

	if (!cl_key_split(key, &table, &slot, &pk))
		return 0;
	cost = cost_of_text(pk);
	while (has_columns && cl_row_next(&it, &col)) {
		bool large = col.tag == CL_TAG_LARGE;

		if ((large || cost_of_text(col.v)) &&
		    is_collated_input(c, table, col.id))
			cost +=
			    large ? cost_of_large(col) : cost_of_text(col.v);
	}
	if (cost)
		had_costly_text[table % TABLE_CLASSES] = true;
	return cost;
}

bool
st_row_is_costly_to_collate(const struct cl_catalog *c,
    const struct cl_index *x, struct str key, struct str row)
{
	return st_collation_cost(c, key, row) ||
	       (st_row_is_long(row) && st_index_cost(x) >= ST_COST_BY_SIZE);
}

bool
st_index_may_have_costly_text(const struct cl_index *x)
{
	return (x->state == CL_INDEX_BUILDING ||
		   had_costly_text[x->table % TABLE_CLASSES]) &&
	       st_index_is_collated(x);
}

bool
st_table_may_have_costly_text(const struct cl_catalog *c, uint32_t table)
{
	const struct cl_index *x;

	for (size_t at = 0; (x = cl_index_each(c, table, &at));)
		if (st_index_may_have_costly_text(x))
			return true;
	return false;
}

void
st_costly_text_store(struct kv *kv, const struct cl_catalog *c, uint32_t table)
{
	struct buf key;
	struct str none;

	if (!had_costly_text[table % TABLE_CLASSES] || !cl_catalog_cluster(c) ||
	    !cl_has_level(c, CL_FEATURE_PRECOMPUTE))
		return;
	buf_init(&key, kv_scratch(kv));
	buf_u8(&key, ST_COSTLY_TEXT_RECORD);
	buf_be32(&key, table);
	if (!kv_get(kv, KV_META, buf_view(&key), &none))
		kv_put(kv, KV_META, buf_view(&key), STR_NONE);
}

static void
load_job(struct kv *kv, void *arg)
{
	static const char letter = ST_COSTLY_TEXT_RECORD;
	const struct str prefix = str_of(&letter, 1);
	struct kv_cur *c = kv_open(kv, KV_META);
	struct str k, v;

	(void)arg;
	for (bool more = kv_seek(c, prefix, &k, &v);
	     more && str_has_prefix(k, prefix); more = kv_next(c, &k, &v)) {
		struct cur table = cur_of(str_skip(k, 1));

		had_costly_text[cur_be32(&table) % TABLE_CLASSES] = true;
	}
	kv_close(c);
}

void
st_costly_text_load(struct engine *e)
{
	engine_run(e, ENGINE_LANE_ANY, ENGINE_READ, load_job, NULL);
}

bool
st_index_lacks_rules(const struct cl_index *x)
{
	for (uint32_t i = 0; i < x->n_columns; i++)
		if (ex_rules_are_pending(locale_of(&x->columns[i])))
			return x->state != CL_INDEX_FAILED;
	return false;
}

void
st_index_compile_rules(const struct cl_index *x)
{
	for (uint32_t i = 0; i < x->n_columns; i++) {
		struct str locale = locale_of(&x->columns[i]);
		UCollator *icu =
		    ex_rules_are_pending(locale)
			? ex_rules_open(locale, &(UErrorCode){U_ZERO_ERROR})
			: NULL;

		if (icu)
			ucol_close(icu);
	}
}

bool
st_index_is_slow(const struct cl_index *x)
{
	return st_index_is_computed(x) || st_index_lacks_rules(x) ||
	       st_index_may_have_costly_text(x);
}
