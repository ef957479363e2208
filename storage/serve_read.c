#include "storage/serve_read.h"

#include "storage/exchange/exchange.h"
#include "storage/read/read.h"
#include "storage/txn/reach.h"
#include "storage/txn/tablelocks.h"

/* Table locks do not block a transaction that has prepared, or the work of
 * other nodes. */
static bool
obeys_locks(const struct st_request *r)
{
	return !r->as && !st_request_member(r);
}

static bool
is_unreadable(const struct st_request *r, uint32_t table, uint64_t intent)
{
	return obeys_locks(r) &&
	       st_table_unreadable(r->node, r->session, table, intent);
}

struct err *
st_serve_read(struct st_request *r, void *msg)
{
	const struct cl_read *m = msg;
	struct st_read_ask ask = {r->node, r->arena, m, r->frame.catalog,
	    r->deadline_us, r->as,
	    m->n_points &&
		is_unreadable(r, cl_key_table(m->points[0].key), m->intent)};
	struct cl_rows out;

	TRY(st_read(&ask, &out));
	st_reply(r, CL_MSG_ROWS, &out);
	return NULL;
}

/* Backups and the archive pass table locks, since one open transaction would
 * stop them for all tables. */
static struct st_scan_ask
scan_ask(struct st_request *r, const struct cl_scan *m, struct str resume)
{
	return (struct st_scan_ask){.node = r->node,
	    .arena = r->arena,
	    .m = m,
	    .resume = resume,
	    .catalog = r->frame.catalog,
	    .deadline_us = r->deadline_us,
	    .as = r->as,
	    .obeys_locks = obeys_locks(r),
	    .locked = !(m->flags & CL_SCAN_VERSIONS) &&
		      is_unreadable(r, m->table, m->intent),
	    .session = r->session};
}

struct err *
st_serve_scan(struct st_request *r, void *msg)
{
	struct st_scan_ask ask = scan_ask(r, msg, STR_NONE);
	struct cl_page out;

	TRY(st_scan(&ask, &out));
	st_reply(r, CL_MSG_PAGE, &out);
	return NULL;
}

struct err *
st_serve_scan_more(struct st_request *r, void *msg)
{
	const struct cl_scan_more *m = msg;
	struct st_scan_ask ask;
	struct cl_page out;
	void *scan;

	if (!m->resume.len)
		return ERR(r->arena, ERRCODE_PROTOCOL_VIOLATION,
		    "malformed scan: no resume key");
	TRY(cl_msg_decode(r->arena, CL_MSG_SCAN, m->scan, &scan));
	ask = scan_ask(r, scan, m->resume);
	TRY(st_scan(&ask, &out));
	st_reply(r, CL_MSG_PAGE, &out);
	return NULL;
}

struct err *
st_serve_follower_scan(struct st_request *r, void *msg)
{
	const struct cl_follower_scan *m = msg;
	struct st_scan_ask ask;
	struct cl_page out;
	void *scan;

	TRY(cl_msg_decode(r->arena, CL_MSG_SCAN, m->scan, &scan));
	ask = scan_ask(r, scan, m->resume);
	ask.delegated = m;
	if (ask.m->flags != CL_SCAN_VERSIONS || ask.m->n_slots != m->n_applied)
		return ERR(r->arena, ERRCODE_PROTOCOL_VIOLATION,
		    "malformed scan: it cannot be delegated");
	TRY(st_scan(&ask, &out));
	st_reply(r, CL_MSG_PAGE, &out);
	return NULL;
}

struct err *
st_serve_scan_index(struct st_request *r, void *msg)
{
	const struct cl_scan_index *m = msg;
	struct st_scan_ask ask;
	struct cl_page out;
	void *scan;

	TRY(cl_msg_decode(r->arena, CL_MSG_SCAN, m->scan, &scan));
	ask = scan_ask(r, scan, m->resume);
	TRY(st_scan_index(&ask, m->index, &out));
	st_reply(r, CL_MSG_PAGE, &out);
	return NULL;
}

struct err *
st_serve_scan_plan(struct st_request *r, void *msg)
{
	const struct cl_scan_plan *m = msg;
	struct st_scan_ask ask;
	struct cl_page out;
	void *scan;

	TRY(cl_msg_decode(r->arena, CL_MSG_SCAN, m->scan, &scan));
	ask = scan_ask(r, scan, m->resume);
	ask.among = m->ranges;
	ask.n_among = m->n_ranges;
	ask.candidates = m->candidates;
	ask.n_candidates = m->n_candidates;
	ask.program = m->program;
	TRY(m->index ? st_scan_index(&ask, m->index, &out)
		     : st_scan(&ask, &out));
	if (m->exchange)
		st_exchange_take_page(r, m, &out);
	st_reply(r, CL_MSG_PAGE, &out);
	return NULL;
}

struct err *
st_serve_scan_terms(struct st_request *r, void *msg)
{
	const struct cl_scan_terms *m = msg;
	struct st_scan_ask ask;
	struct cl_page out;
	void *scan;

	TRY(cl_msg_decode(r->arena, CL_MSG_SCAN, m->scan, &scan));
	ask = scan_ask(r, scan, m->resume);
	ask.among = m->ranges;
	ask.n_among = m->n_ranges;
	ask.inverted = m->index;
	ask.term_request = m->request;
	ask.program = m->program;
	TRY(st_scan(&ask, &out));
	st_reply(r, CL_MSG_PAGE, &out);
	return NULL;
}

struct err *
st_serve_scan_among(struct st_request *r, void *msg)
{
	const struct cl_scan_among *m = msg;
	struct cl_scan_plan plan = {.index = m->index,
	    .resume = m->resume,
	    .scan = m->scan,
	    .ranges = m->ranges,
	    .n_ranges = m->n_ranges};

	return st_serve_scan_plan(r, &plan);
}

/* Serves the read that another message wraps. */
static struct err *
serve_inner(struct st_request *r, uint16_t kind, struct str body)
{
	static const struct {
		uint16_t kind;
		struct err *(*serve)(struct st_request *r, void *msg);
	} reads[] = {
	    {CL_MSG_READ, st_serve_read},
	    {CL_MSG_SCAN, st_serve_scan},
	    {CL_MSG_SCAN_MORE, st_serve_scan_more},
	    {CL_MSG_SCAN_INDEX, st_serve_scan_index},
	    {CL_MSG_SCAN_AMONG, st_serve_scan_among},
	    {CL_MSG_SCAN_PLAN, st_serve_scan_plan},
	    {CL_MSG_SCAN_TERMS, st_serve_scan_terms},
	};
	void *read;

	for (size_t i = 0; i < sizeof reads / sizeof *reads; i++) {
		if (reads[i].kind != kind ||
		    (r->as && kind == CL_MSG_SCAN_PLAN))
			continue;
		TRY(cl_msg_decode(r->arena, kind, body, &read));
		return reads[i].serve(r, read);
	}
	return ERR(r->arena, ERRCODE_PROTOCOL_VIOLATION,
	    "message of kind %u is no read", kind);
}

struct err *
st_serve_within(struct st_request *r, void *msg)
{
	const struct cl_read_within *m = msg;
	struct st_reader *as = NEW(r->arena, struct st_reader);

	*as = (struct st_reader){ST_MSG_TXN(m), m->age, m->fence};
	r->as = as;
	return serve_inner(r, m->kind, m->read);
}

struct err *
st_serve_read_as(struct st_request *r, void *msg)
{
	const struct cl_read_as *m = msg;

	if (m->session.len != 16)
		return ERR(r->arena, ERRCODE_PROTOCOL_VIOLATION,
		    "malformed read: no session");
	r->session = (const uint8_t *)m->session.p;
	return serve_inner(r, m->kind, m->read);
}
