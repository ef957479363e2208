/* XMLTABLE. One request finds the texts of all rows. Each is converted to its
 * column's type when the row is read. */
#include "expr/domain.h"
#include "expr/func_define.h"
#include "expr/guarded.h"
#include "expr/input.h"
#include "expr/property.h"
#include "expr/record/record.h"
#include "expr/xml/request.h"

enum { DOCUMENT, ROW_PATH, NAMESPACES };
enum { PATH, DEFAULT, PER_COLUMN };

struct scan {
	struct arena *arena;
	const struct ex_xml_table *table;
	struct ex_xml_request request;
	struct cur items;
	int64_t ordinality;
};

static uint32_t
column_arg(const struct scan *s, uint32_t column)
{
	return NAMESPACES + s->table->n_namespaces + PER_COLUMN * column;
}

/* A subquery's result lasts only until its next run. */
static struct err *
argument(const struct ex_ctx *ctx, uint32_t i, struct val *out)
{
	TRY(ex_eval(ctx, ctx->call->args[i], out));
	*out = val_copy(ctx->arena, *out);
	return NULL;
}

/* `column` is NULL for the path of the rows. */
static struct err *
read_path(
    const struct ex_ctx *ctx, uint32_t i, const char *column, struct str *out)
{
	const char *what = column ? "column" : "row";
	struct val v;

	TRY(argument(ctx, i, &v));
	if (v.null) {
		struct err *e = ERR(ctx->arena, ERRCODE_NULL_VALUE_NOT_ALLOWED,
		    "%s filter expression must not be null", what);

		return column ? err_detail(e,
				    "Filter for column \"%s\" is null.", column)
			      : e;
	}
	if (!v.u.s.len)
		return ERR(ctx->arena, ERRCODE_DATA_EXCEPTION,
		    "%s path filter must not be empty string", what);
	*out = v.u.s;
	return NULL;
}

static struct err *
read_namespaces(const struct ex_ctx *ctx, struct scan *s)
{
	uint32_t n = s->request.n_namespaces = s->table->n_namespaces;
	struct str *to = s->request.namespaces =
	    NEW_N(ctx->arena, struct str, 2 * n + 1);

	for (uint32_t i = 0; i < n; i++) {
		struct val uri;

		TRY(argument(ctx, NAMESPACES + i, &uri));
		if (uri.null)
			return ERR(ctx->arena, ERRCODE_NULL_VALUE_NOT_ALLOWED,
			    "namespace URI must not be null");
		*to++ = str_c(s->table->prefixes[i]);
		*to++ = uri.u.s;
	}
	return NULL;
}

static struct err *
run_request(void *arg)
{
	struct scan *s = arg;

	return ex_xml_run(s->arena, &s->request, &s->items);
}

SET_OPEN(table_open)
{
	const struct ex_shape *shape = ctx->call->shape;
	struct scan *s = *state = NEW(ctx->arena, struct scan);
	struct ex_xml_request *r = &s->request;

	UNUSED(n);
	s->arena = ctx->arena;
	s->table = (const void *)ctx->call->u.func;
	*r = (struct ex_xml_request){.task = EX_XML_ROWS,
	    .text = args[DOCUMENT].u.s,
	    .n_columns = shape->n,
	    .columns = NEW_N(ctx->arena, struct ex_xml_column, shape->n)};
	if (args[DOCUMENT].null)
		return NULL;
	TRY(read_namespaces(ctx, s));
	TRY(read_path(ctx, ROW_PATH, NULL, &r->path));
	for (uint32_t i = 0; i < shape->n; i++) {
		const struct ex_field *f = &shape->fields[i];
		const struct ex_xml_table_column *c = &s->table->columns[i];

		r->columns[i].is_xml = f->type == EX_XML && !c->domain;
		r->columns[i].is_number = ex_type(f->type)->category == 'N';
		if (!c->ordinality)
			TRY(read_path(ctx, column_arg(s, i) + PATH, f->name,
			    &r->columns[i].path));
	}
	return ex_guarded(ctx->arena, ctx->env, run_request, s);
}

static struct err *
convert(const struct ex_ctx *ctx, const struct ex_field *f, uint32_t domain,
    struct val *v)
{
	struct arena *a = ctx->arena;

	TRY(ex_in_field(a, ctx->env, f, EX_FORMER_ARRAYS, v->u.s, v));
	return domain
		   ? ex_eval(ctx, ex_domain_cast(a, ex_const(a, *v), domain), v)
		   : NULL;
}

SET_NEXT(table_next)
{
	const struct ex_shape *shape = ctx->call->shape;
	struct val *row = NEW_N(ctx->arena, struct val, shape->n);
	struct scan *s = state;

	if ((*done = !s->items.left))
		return NULL;
	s->ordinality++;
	for (uint32_t i = 0; i < shape->n; i++) {
		const struct ex_xml_table_column *c = &s->table->columns[i];

		row[i] = ex_xml_next_item(&s->items);
		if (c->ordinality)
			row[i] = val_int(EX_INT4, s->ordinality);
		else if (row[i].null)
			TRY(argument(ctx, column_arg(s, i) + DEFAULT, &row[i]));
		else
			TRY(convert(
			    ctx, &shape->fields[i], c->domain, &row[i]));
		if (row[i].null && c->not_null)
			return ERR(ctx->arena, ERRCODE_NULL_VALUE_NOT_ALLOWED,
			    "null is not allowed in column \"%s\"",
			    shape->fields[i].name);
	}
	return ex_record_make(ctx->arena, EX_RECORD, NULL, row, shape->n, out);
}

static const struct ex_set rows = {table_open, table_next, NULL};

const struct ex_func ex_xml_table_func = {
    FN_HEAD(EX_FN_XML_TABLE, "xmltable", EX_RECORD, EX_XML, EX_ANY),
    .variadic = true, .volatility = EX_STABLE, .set = &rows,
    .properties = EX_LAZY_AFTER_FIRST};
