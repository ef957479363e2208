/* JSON_TABLE. The rows of a nested path are left-joined to the row of their
 * parent, and sibling paths follow each other. The parser's limit on NESTED
 * PATH bounds the recursion. */
#include "expr/func_define.h"
#include "expr/json/jsonpath.h"
#include "expr/json/sql_json.h"
#include "expr/record/record.h"

/* The progress of one path. */
struct scan {
	const struct ex_json_rows *rows;
	struct scan *nested, *next;
	struct arena *items_arena, *row_arena;
	struct jp_items items;
	uint32_t taken;
	bool on_row;         /* the current item may have more rows */
	bool joined;         /* a nested path has had a row for that item */
	struct scan *active; /* the nested path that is being read */
};

struct table {
	const struct ex_json_table *def;
	struct expr *const *defaults;
	struct jp_query query; /* with the variables */
	struct val *row;
	struct scan *top;
};

static struct scan *
new_scan(struct arena *a, const struct ex_json_rows *rows)
{
	struct scan *s = NEW(a, struct scan), **last = &s->nested;

	s->rows = rows;
	s->items_arena = arena_new(a, "JSON_TABLE items");
	s->row_arena = arena_new(a, "JSON_TABLE row");
	for (rows = rows->nested; rows; rows = rows->next) {
		*last = new_scan(a, rows);
		last = &(*last)->next;
	}
	return s;
}

/* `s` may be NULL. */
static struct err *
start(const struct ex_ctx *ctx, const struct table *t, struct scan *s,
    struct str document)
{
	struct ex_ctx own = *ctx;
	struct jp_query q = t->query;
	struct err *e;

	if (!s)
		return NULL;
	own.arena = s->items_arena;
	arena_reset(own.arena);
	q.path = s->rows->path;
	q.target = document;
	q.silent = !t->def->fails;
	q.uses_zone = true;
	e = ex_jsonpath_run(&own, &q);
	s->items = q.failed ? (struct jp_items){0} : q.found;
	s->taken = 0;
	return e ? err_copy(ctx->arena, e) : NULL;
}

/* Gives the path's own columns the values of `item`, or NULL if item.p is. */
static struct err *
fill_columns(
    const struct ex_ctx *ctx, struct table *t, struct scan *s, struct str item)
{
	struct ex_ctx own = *ctx;
	struct jp_query q = t->query;

	own.arena = s->row_arena;
	arena_reset(own.arena);
	q.target = item;
	for (uint32_t k = 0; k < s->rows->n_columns; k++) {
		uint32_t i = s->rows->first + k;
		const struct ex_json_column *c = &t->def->columns[i];
		struct err *e = NULL;

		q.path = c->path;
		if (!item.p)
			t->row[i] = val_null(c->output.field.type);
		else if (!c->path)
			t->row[i] = val_int(EX_INT4, s->taken);
		else
			e = ex_json_extract(&own, &c->output, q,
			    t->defaults + 2 * (size_t)i, &t->row[i]);
		if (e)
			return err_copy(ctx->arena, e);
	}
	return NULL;
}

/* Puts the next row of the path into t->row. After the last one, the columns of
 * the path are NULL. */
static struct err *
advance(const struct ex_ctx *ctx, struct table *t, struct scan *s, bool *found)
{
	for (;;) {
		struct str item =
		    s->taken ? s->items.p[s->taken - 1].json : STR_NONE;

		while (s->active) {
			TRY(advance(ctx, t, s->active, found));
			s->joined |= *found;
			if (*found)
				return NULL;
			s->active = s->active->next;
			TRY(start(ctx, t, s->active, item));
		}
		*found = s->on_row && !s->joined;
		s->on_row = false;
		if (*found)
			return NULL;
		if (s->taken == s->items.n)
			return fill_columns(ctx, t, s, STR_NONE);
		item = s->items.p[s->taken++].json;
		TRY(fill_columns(ctx, t, s, item));
		s->on_row = true;
		s->joined = false;
		s->active = s->nested;
		TRY(start(ctx, t, s->active, item));
	}
}

SET_OPEN(table_open)
{
	const struct ex_shape *shape = ctx->call->shape;
	struct table *t = *state = NEW(ctx->arena, struct table);
	uint32_t first = 1 + 2 * shape->n, n_pairs = ctx->call->n_args - first;
	struct val *pairs = NEW_N(ctx->arena, struct val, n_pairs);

	UNUSED(n);
	t->def = (const void *)ctx->call->u.func;
	t->defaults = ctx->call->args + 1;
	t->top = new_scan(ctx->arena, &t->def->rows);
	t->row = NEW_N(ctx->arena, struct val, shape->n);
	for (uint32_t i = 0; i < shape->n; i++)
		t->row[i] = val_null(shape->fields[i].type);
	if (args[0].null)
		return NULL;
	for (uint32_t i = 0; i < n_pairs; i++)
		TRY(ex_eval(ctx, ctx->call->args[first + i], &pairs[i]));
	TRY(ex_json_pass(ctx, pairs, n_pairs, &t->query));
	return start(ctx, t, t->top, args[0].u.s);
}

SET_NEXT(table_next)
{
	struct table *t = state;
	bool found;

	TRY(advance(ctx, t, t->top, &found));
	*done = !found;
	return found ? ex_record_make(ctx->arena, EX_RECORD, NULL, t->row,
			   ctx->call->shape->n, out)
		     : NULL;
}

static const struct ex_set rows = {table_open, table_next, NULL};

const struct ex_func ex_json_table_func = {
    FN_HEAD(EX_FN_JSON_TABLE, "json_table", EX_RECORD, EX_JSONB, EX_ANY),
    .variadic = true, .volatility = EX_STABLE, .set = &rows,
    .properties = EX_LAZY_AFTER_FIRST};
