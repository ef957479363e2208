/* POST /query. The first statement's result forms the top level of the reply,
 * and the results of further statements go into the array "more". */
#include "gateway/admin/call.h"

#include "expr/type.h"
#include "expr/user_type.h"
#include "gateway/admin/values.h"
#include "gateway/worker/worker.h"

struct query {
	struct gw_admin_call *call;
	struct buf scratch;
	bool as_text;
	bool in_more, in_result, in_rows; /* what is open in the reply */
};

static void
open_result(struct query *q)
{
	struct gw_admin_call *c = q->call;

	if (q->in_result)
		return;
	q->in_result = true;
	if (!c->completed)
		return;
	buf_str(&c->out, q->in_more ? STR(",{") : STR(",\"more\":[{"));
	q->in_more = true;
}

static void
close_rows(struct query *q)
{
	if (q->in_rows)
		buf_u8(&q->call->out, ']');
	q->in_rows = false;
}

static void
close_result(struct query *q)
{
	close_rows(q);
	if (q->in_result && q->in_more)
		buf_u8(&q->call->out, '}');
	q->in_result = false;
}

static const char *
type_name(struct gw_admin_call *c, struct arena *a,
    const struct gw_admin_column *column)
{
	const struct cl_object *o;

	if (ex_type_kind(column->type) == EX_KIND_BUILTIN)
		return ex_type_format(a, column->type, column->typmod);
	o = cl_find(gw_worker_catalog(c->host->worker), CL_TYPE,
	    ex_user_type_id(column->type));
	/* The row type of a table, or a type that is not committed yet. */
	if (!o)
		return "USER-DEFINED";
	return arena_printf(a, "%.*s%s", STR_FMT(o->u.type.name),
	    column->type & EX_USER_ARRAY ? "[]" : "");
}

static void
on_columns(void *arg, const struct gw_admin_column *columns, uint32_t n)
{
	struct query *q = arg;
	struct gw_admin_call *c = q->call;
	struct arena *a = arena_new(c->arena, "type names");

	open_result(q);
	buf_str(&c->out, STR("\"columns\":["));
	for (uint32_t i = 0; i < n; i++) {
		gw_admin_comma(c);
		http_json_string(&c->out, columns[i].name);
	}
	buf_str(&c->out, STR("],\"types\":["));
	for (uint32_t i = 0; i < n; i++) {
		gw_admin_comma(c);
		http_json_string(&c->out, str_c(type_name(c, a, &columns[i])));
	}
	buf_str(&c->out, STR("],\"rows\":["));
	q->in_rows = true;
	arena_free(a);
}

static void
on_row(void *arg, const struct gw_admin_column *columns,
    const struct str *values, uint32_t n)
{
	struct query *q = arg;
	struct gw_admin_call *c = q->call;

	gw_admin_comma(c);
	buf_u8(&c->out, '[');
	for (uint32_t i = 0; i < n; i++) {
		if (i)
			buf_u8(&c->out, ',');
		gw_admin_put_value(&c->out, &q->scratch,
		    q->as_text ? EX_TEXT : columns[i].type, values[i]);
	}
	buf_u8(&c->out, ']');
	gw_admin_stream(c);
}

/* The number that ends a command tag, or 0. */
static uint64_t
count_in(struct str tag)
{
	size_t start = tag.len;
	uint64_t n;

	while (start && tag.p[start - 1] != ' ')
		start--;
	return str_u64(str_skip(tag, start), &n) ? n : 0;
}

static void
on_done(void *arg, struct str tag)
{
	struct query *q = arg;
	struct gw_admin_call *c = q->call;

	open_result(q);
	close_rows(q);
	gw_admin_comma(c);
	buf_str(&c->out, STR("\"command\":"));
	http_json_string(&c->out, tag);
	buf_printf(
	    &c->out, ",\"affected\":%llu", (unsigned long long)count_in(tag));
	close_result(q);
	c->completed++;
	gw_admin_stream(c);
}

struct err *
gw_admin_query(struct gw_admin_call *c)
{
	struct query q = {
	    .call = c, .as_text = str_eq(c->in.format, STR("text"))};
	struct gw_admin_sink sink = {on_columns, on_row, on_done, &q};
	struct err *e;

	if (c->in.format.p && !q.as_text && !str_eq(c->in.format, STR("json")))
		return ERR(c->arena, ERRCODE_INVALID_PARAMETER_VALUE,
		    "argument \"format\" must be \"json\" or \"text\"");
	buf_init(&q.scratch, c->arena);
	c->client.cancels = true;
	e = gw_admin_run(
	    &c->client, c->in.sql, c->in.params, c->in.n_params, &sink);
	close_result(&q);
	if (q.in_more)
		buf_u8(&c->out, ']');
	/* With parameters, the commit follows the statement's completion. */
	if (c->in.n_params || !e)
		c->completed = 0;
	if (e || !c->client.in_transaction)
		return e;
	return err_hint(ERR(c->arena, ERRCODE_ACTIVE_SQL_TRANSACTION,
			    "the transaction was still open at the end of "
			    "the request, and was rolled back"),
	    "Each request has a session of its own. End the SQL text with "
	    "COMMIT.");
}
