#include "storage/rows/index_cost.h"

#include "base/guard.h"
#include "expr/func.h"
#include "expr/large.h"
#include "expr/pushdown/trust.h"
#include "storage/rows/derive.h"

#define LONG_BYTES (32u << 10)
/* LZ4 expands its input at most this many times. */
#define EXPANSION_MAX 256u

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

enum st_index_cost
st_index_cost(const struct cl_index *x)
{
	enum st_index_cost cost = x->inverted ? ST_COST_BY_SIZE : ST_COST_NONE;

	if (x->state == CL_INDEX_FAILED ||
	    !(x->inverted || ex_index_is_stored(x)))
		return ST_COST_NONE;
	if (str_eq(x->method, STR("hash")))
		cost = higher(cost, ST_COST_READING);
	for (uint32_t i = 0; i < x->n_columns; i++)
		cost = higher(cost, cost_of_tree(x->columns[i].expr));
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
