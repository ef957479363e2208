#include "expr/pushdown/conversion.h"

#include "expr/by_host.h"
#include "expr/domain.h"
#include "expr/index.h"
#include "expr/large.h"
#include "expr/pushdown/change.h"
#include "expr/table.h"

#define FORMAT  1
#define NOWHERE UINT32_MAX

/* ---- the encoding ---- */

bool
ex_conversion_encode(struct buf *b, const struct ex_conversion *c)
{
	buf_u8(b, FORMAT);
	buf_varint(b, c->from);
	buf_varint(b, c->to);
	buf_varint(b, c->row_max);
	buf_varint(b, c->n_columns);
	for (const struct ex_new_column *x = c->columns;
	     x < c->columns + c->n_columns; x++) {
		buf_varint(b, x->id);
		buf_varint(b, x->type);
		buf_u8(b, x->generated);
		/* Another leader may repeat a page, and must get equal rows. */
		if (x->domain || ex_is_by_host(x->e) ||
		    !ex_change_put_expr(b, x->e))
			return false;
	}
	buf_varint(b, c->n_checks);
	for (uint32_t i = 0; i < c->n_checks; i++)
		if (!ex_change_put_expr(b, c->checks[i]))
			return false;
	return true;
}

static struct err *
malformed(struct arena *a)
{
	return ERR(
	    a, ERRCODE_PROTOCOL_VIOLATION, "malformed conversion of rows");
}

static struct err *
get_expr(struct arena *a, struct cur *c, const struct expr **out)
{
	struct expr *e;

	TRY(ex_decode_optional(a, c, &e));
	*out = e;
	return NULL;
}

struct err *
ex_conversion_decode(
    struct arena *a, struct str bytes, struct ex_conversion **out)
{
	struct ex_conversion *x = *out = NEW(a, struct ex_conversion);
	struct cur c = cur_of(bytes);

	if (cur_u8(&c) != FORMAT)
		return malformed(a);
	x->from = cur_at_most(&c, UINT32_MAX);
	x->to = cur_at_most(&c, UINT32_MAX);
	x->row_max = cur_varint(&c);
	x->n_columns = cur_at_most(&c, c.left);
	x->columns = NEW_N(a, struct ex_new_column, x->n_columns + 1);
	for (uint32_t i = 0; i < x->n_columns; i++) {
		x->columns[i].id = cur_at_most(&c, UINT32_MAX);
		x->columns[i].type = cur_at_most(&c, UINT32_MAX);
		x->columns[i].generated = cur_at_most(&c, 1);
		TRY(get_expr(a, &c, &x->columns[i].e));
	}
	x->n_checks = cur_at_most(&c, c.left);
	x->checks = NEW_N(a, const struct expr *, x->n_checks + 1);
	for (uint32_t i = 0; i < x->n_checks; i++) {
		TRY(get_expr(a, &c, &x->checks[i]));
		c.bad |= x->checks[i] && x->checks[i]->type != EX_BOOL;
	}
	return cur_done(&c) ? NULL : malformed(a);
}

/* ---- preparation ---- */

static uint32_t
origin_of(const struct ex_converter *c, uint32_t id)
{
	const struct ex_conversion *def = c->def;
	const struct cl_column *old = cl_table_column_id(c->from, id);

	for (uint32_t i = 0; i < def->n_columns; i++)
		if (def->columns[i].id == id)
			return i;
	return old && !def->n_columns ? (uint32_t)(old - c->from->columns)
				      : NOWHERE;
}

static struct err *
open_indexes(struct arena *a, struct ex_converter *c)
{
	const struct cl_index *x;
	uint32_t cap = 0;

	for (size_t at = 0; (x = cl_index_each(c->catalog, c->to->id, &at));) {
		c->indexes = arena_more(a, c->indexes, c->n_indexes, &cap,
		    sizeof(struct ex_index *));
		TRY(ex_index_open(a, c->to, x, &c->indexes[c->n_indexes++]));
	}
	return NULL;
}

struct err *
ex_converter_open(struct arena *a, const struct cl_catalog *catalog,
    const struct ex_env *env, const struct ex_conversion *def,
    struct ex_converter *c)
{
	const struct cl_table *from = cl_catalog_table(catalog, def->from);
	const struct cl_table *to = cl_catalog_table(catalog, def->to);

	if (!from || !to || !to->n_pkey || def->n_checks > to->n_checks ||
	    (def->n_columns && def->n_columns < from->n_columns))
		return malformed(a);
	*c = (struct ex_converter){def, catalog, env, from, to,
	    .reads = NEW_N(a, uint32_t, from->n_columns),
	    .origin = NEW_N(a, uint32_t, to->n_columns)};
	for (uint32_t i = 0; i < from->n_columns; i++)
		if (!(from->columns[i].flags & CL_COL_DROPPED))
			c->reads[c->n_reads++] = from->columns[i].id;
	for (uint32_t i = 0; i < to->n_columns; i++)
		c->origin[i] = to->columns[i].flags & CL_COL_DROPPED
				   ? NOWHERE
				   : origin_of(c, to->columns[i].id);
	for (uint32_t i = 0; i < to->n_pkey; i++)
		c->key_at[i] = (uint32_t)(cl_table_column_id(to, to->pkey[i]) -
					  to->columns);
	c->adds_hidden_key = c->origin[c->key_at[0]] == NOWHERE;
	return open_indexes(a, c);
}

/* ---- one row ---- */

static struct err *
evaluate(const struct ex_conversion *def, const struct ex_ctx *ctx,
    bool generated, struct val *out)
{
	for (uint32_t i = 0; i < def->n_columns; i++) {
		const struct ex_new_column *x = &def->columns[i];

		if (x->generated != generated)
			continue;
		if (x->e)
			TRY(ex_eval(ctx, x->e, &out[i]));
		if (x->domain)
			TRY(ex_domain_check(ctx->arena, x->domain, out[i]));
	}
	return NULL;
}

/* *row is by position in c->from, and then in def->columns. */
static struct err *
compute(const struct ex_converter *c, struct arena *a, struct val **row)
{
	const struct ex_conversion *def = c->def;
	struct val *out = NEW_N(a, struct val, def->n_columns), *shown;
	struct ex_ctx ctx = {
	    .arena = a, .env = c->env, .n_row = c->from->n_columns};

	for (uint32_t i = 0; i < def->n_columns; i++)
		out[i] =
		    i < ctx.n_row ? (*row)[i] : val_null(def->columns[i].type);
	TRY(ex_table_present(a, c->from, NULL, ctx.n_row, *row, &shown));
	ctx.row = shown;
	TRY(evaluate(def, &ctx, false, out));
	ctx.row = *row = out;
	ctx.n_row = def->n_columns;
	return evaluate(def, &ctx, true, out);
}

struct err *
ex_convert_values(const struct ex_converter *c, struct arena *a,
    const struct val *stored, struct val **row)
{
	const struct cl_table *from = c->from, *to = c->to;
	struct val *old = NEW_N(a, struct val, from->n_columns);

	for (uint32_t i = 0; i < from->n_columns; i++)
		old[i] = from->columns[i].flags & CL_COL_DROPPED
			     ? val_null(from->columns[i].type)
			     : *stored++;
	if (c->def->n_columns)
		TRY(compute(c, a, &old));
	*row = NEW_N(a, struct val, to->n_columns);
	for (uint32_t i = 0; i < to->n_columns; i++)
		(*row)[i] = c->origin[i] == NOWHERE
				? val_null(to->columns[i].type)
				: old[c->origin[i]];
	return NULL;
}

struct err *
ex_converter_name_table(
    const struct ex_converter *c, struct arena *a, struct err *e)
{
	const struct cl_object *schema =
	    cl_find(c->catalog, CL_SCHEMA, c->to->schema);

	if (schema)
		e->schema = arena_cstr(a, schema->u.schema.name);
	e->table = arena_cstr(a, c->to->name);
	return e;
}

static struct err *
null_error(const struct ex_converter *c, struct arena *a,
    const struct cl_column *column)
{
	struct err *e = ERR(a, ERRCODE_NOT_NULL_VIOLATION,
	    "column \"%.*s\" of relation \"%.*s\" contains null values",
	    STR_FMT(column->name), STR_FMT(c->to->name));

	e->column = arena_cstr(a, column->name);
	return ex_converter_name_table(c, a, e);
}

static struct err *
check_error(
    const struct ex_converter *c, struct arena *a, const struct cl_check *check)
{
	struct err *e = ERR(a, ERRCODE_CHECK_VIOLATION,
	    "check constraint \"%.*s\" of relation \"%.*s\" is violated by "
	    "some row",
	    STR_FMT(check->name), STR_FMT(c->to->name));

	e->constraint = arena_cstr(a, check->name);
	return ex_converter_name_table(c, a, e);
}

struct err *
ex_convert_check(
    const struct ex_converter *c, struct arena *a, const struct val *row)
{
	const struct cl_table *t = c->to;
	const struct ex_ctx ctx = {
	    .arena = a, .env = c->env, .row = row, .n_row = t->n_columns};

	for (uint32_t i = 0; i < t->n_columns; i++)
		if (row[i].null && t->columns[i].flags & CL_COL_NOT_NULL)
			return null_error(c, a, &t->columns[i]);
	for (uint32_t i = 0; i < c->def->n_checks; i++) {
		struct val holds;

		if (!c->def->checks[i])
			continue;
		TRY(ex_eval(&ctx, c->def->checks[i], &holds));
		if (!holds.null && !holds.u.i)
			return check_error(c, a, &t->checks[i]);
	}
	return NULL;
}

/* Replicas derive the index keys, and must not meet a row that has none. */
struct err *
ex_convert_encode(const struct ex_converter *c, struct arena *a,
    const struct val *row, struct str *key, struct str *value)
{
	struct val pk[CL_KEY_COLUMNS_MAX];
	struct buf b;
	bool in;

	for (uint32_t i = 0; i < c->to->n_pkey; i++)
		pk[i] = row[c->key_at[i]];
	buf_init(&b, a);
	TRY(ex_table_key(a, c->to, pk, &b));
	*key = buf_view(&b);
	buf_init(&b, a);
	for (uint32_t i = 0; i < c->n_indexes; i++) {
		TRY(ex_index_key(a, c->indexes[i], row, *key, &b, &in));
		b.len = 0;
	}
	TRY(ex_table_row(a, c->to, row,
	    ex_large_allowed(c->catalog, c->to) ? SIZE_MAX : c->def->row_max,
	    &b));
	*value = buf_view(&b);
	return NULL;
}
