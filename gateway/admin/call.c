#include "gateway/admin/call.h"

#include "cluster/roles.h"
#include "gateway/admin/values.h"
#include "gateway/worker/worker.h"
#include "sql/parse/outline.h"

/* A reply below this size is sent whole, so its status can report an error. */
#define PIECE (64u << 10)

void
gw_admin_comma(struct gw_admin_call *c)
{
	uint8_t last = c->out.p[c->out.len - 1];

	if (last != '{' && last != '[')
		buf_u8(&c->out, ',');
}

void
gw_admin_stream(struct gw_admin_call *c)
{
	if (c->out.len < PIECE)
		return;
	c->streaming = true;
	/* The last byte stays, for gw_admin_comma. */
	http_stream(c->exchange, HTTP_JSON, str_of(c->out.p, c->out.len - 1));
	c->out.p[0] = c->out.p[c->out.len - 1];
	c->out.len = 1;
}

struct objects {
	struct buf *out;
	struct buf scratch;
	bool any, outlines;
};

static void
put_object(void *arg, const struct gw_admin_column *columns,
    const struct str *values, uint32_t n)
{
	struct objects *o = arg;

	buf_str(o->out, o->any ? STR(",\n{") : STR("{"));
	o->any = true;
	for (uint32_t i = 0; i < n; i++) {
		if (i)
			buf_u8(o->out, ',');
		http_json_string(o->out, columns[i].name);
		buf_u8(o->out, ':');
		if (o->outlines && values[i].p &&
		    str_eq(columns[i].name, STR("query"))) {
			o->scratch.len = 0;
			sql_outline(&o->scratch, values[i]);
			http_json_string(o->out, buf_view(&o->scratch));
		} else {
			gw_admin_put_value(
			    o->out, &o->scratch, columns[i].type, values[i]);
		}
	}
	buf_u8(o->out, '}');
}

struct err *
gw_admin_objects(struct gw_admin_call *c, struct buf *b, const char *sql,
    const struct str *param)
{
	struct gw_admin_param first = {.text = param ? *param : STR_NONE};
	struct objects o = {.out = b, .outlines = c->hides_values};
	struct gw_admin_sink sink = {.row = put_object, .arg = &o};

	buf_init(&o.scratch, c->arena);
	return gw_admin_run(&c->client, str_c(sql), &first, !!param, &sink);
}

bool
gw_admin_has_role(const struct gw_admin_call *c, uint32_t role)
{
	const struct cl_catalog *catalog = gw_worker_catalog(c->host->worker);
	const struct cl_object *o =
	    cl_find_name(catalog, CL_ROLE, 0, c->login.user);

	return o && cl_role_has_privileges_of(catalog, o->id, role);
}
